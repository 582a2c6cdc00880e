/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* network.h - builds a min/max network that selects one rank from each of several overlapping windows. */
#ifndef ST_FILTERS_NETWORK_H
#define ST_FILTERS_NETWORK_H

#include <stddef.h>
#include <stdint.h>

#include "spiraltorch/host.h"
#include "spiraltorch/status.h"

enum {
    ST_NETWORK_WIDTH = 128, /* the bytes of a slot; each of its keys belongs to a separate problem */
    ST_NETWORK_OUTPUTS = 64,
    ST_NETWORK_RUN = 8 /* the most inputs that are sorted in registers */
};

/* Reads two slots, and writes their minimum and maximum. Slots are given by their offsets in bytes. */
typedef struct st_comparator {
    uint32_t first, second, low, high;
} st_comparator;

typedef struct st_network_input {
    uint64_t windows; /* bit j says whether the window of output j has it */
    uint32_t source;  /* where the kernel finds it */
    uint32_t run;     /* for the first input of a run, the run's length */
} st_network_input;

/* The inputs come in runs. The kernel first sorts each run into the slots with the numbers of its inputs. */
typedef struct st_network {
    size_t inputs, outputs;
    st_network_input *input;
    st_comparator *comparators;
    size_t count, bytes; /* of the comparators, and of their allocation */
    size_t slots;
    uint32_t results[ST_NETWORK_OUTPUTS]; /* the slot of each output */
} st_network;

/*
 * Completes a zeroed network in which inputs, input and outputs are set; outputs is a power of two. Reorders the inputs, which stay the
 * caller's, into runs. Every window has `count` inputs. Close the network even after an error. Errors: ST_E_MEMORY.
 */
st_status st_network_build(const st_host *host, size_t count, size_t rank, st_network *network);
void st_network_close(const st_host *host, st_network *network);

#endif
