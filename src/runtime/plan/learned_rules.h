/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * learned_rules.h - indexes the learned lines of a rule file separately from the hand-written program. A plan evaluates only its own
 * bucket's line, so thousands of other lines cost nothing.
 */
#ifndef ST_PLAN_LEARNED_RULES_H
#define ST_PLAN_LEARNED_RULES_H

#include <stdatomic.h>
#include <stddef.h>

#include "spiralk/learned_line.h"
#include "spiraltorch/host.h"
#include "spiraltorch/spiralk.h"
#include "spiraltorch/status.h"

/* An entry of the index: the bucket of a learned rule, without its device, and the location of the rule's line in the file. */
typedef struct st_learned_place {
    int32_t kind, bytes, threads, rows, cols, kept;
    int32_t number;         /* the 1-based line number */
    uint32_t start, length; /* in the text */
} st_learned_place;

typedef struct st_learned_index {
    st_host host;
    int32_t count;
    int32_t has_lengths;             /* 1: some line is for calls with lengths */
    st_learned_place *places;        /* sorted by bucket */
    char *text;                      /* the file's */
    _Atomic(st_spiralk *) *programs; /* one per line, compiled at first use */
    size_t places_size, text_size;
} st_learned_index;

/* Moves the learned lines of a text into a zeroed index. They are replaced by spaces, which preserves line numbers. Errors: ST_E_MEMORY. */
st_status st_learned_index_take(const st_host *host, char *text, size_t bytes, st_learned_index *rules);

void st_learned_index_clear(st_learned_index *rules);

/* Returns the first entry for a resolved request on any device, or -1 if there is none. */
int32_t st_learned_index_look(const st_learned_index *rules, const st_rank_request *resolved);

/*
 * Searches from entry `place` for the line of a device, whose key is from st_device_key (decide.h). Returns its line number and compiled
 * program, which the index owns. *program is NULL if there is none. Thread-safe. Errors: ST_E_MEMORY.
 */
st_status st_learned_index_program(const st_learned_index *rules, int32_t place, const char *key, const st_spiralk **program,
                                   int32_t *number);

#endif
