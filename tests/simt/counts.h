/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* counts.h - what the emulator counts of each launch. Bytes are those of the kernel's loads and stores, as if there were no cache. */
#ifndef ST_TEST_SIMT_COUNTS_H
#define ST_TEST_SIMT_COUNTS_H

#include <stdint.h>

enum { SIMT_MAX_COUNTED = 256 };

typedef struct simt_launch_counts {
    char name[64]; /* of the entry point */
    uint64_t blocks;
    uint64_t threads;        /* of all blocks */
    uint64_t barriers;       /* the most that a block passed; workgroupUniformLoad has two */
    uint64_t loaded, stored; /* bytes of device memory; an atomic update is both */
} simt_launch_counts;

typedef struct simt_counts {
    uint64_t launches;
    simt_launch_counts of[SIMT_MAX_COUNTED]; /* the last one includes any further launches */
} simt_counts;

#endif
