/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* counts.c - counts the blocks, threads, barriers and memory traffic of each launch. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "block.h"
#include "stand_in.h"

static simt_counts counted;
static simt_launch_counts *running = counted.of;
static unsigned long loaded; /* by the running block */

void simt_count_launch(const char *name, unsigned long blocks, unsigned threads) {
    if (counted.launches < SIMT_MAX_COUNTED) running = &counted.of[counted.launches];
    counted.launches++;
    snprintf(running->name, sizeof running->name, "%s", name);
    running->blocks += blocks;
    running->threads += (uint64_t)blocks * threads;
}

void simt_count_barriers(unsigned long barriers) {
    if (barriers > running->barriers) running->barriers = barriers;
    if (getenv("ST_SIMT_COUNTS") != NULL)
        fprintf(stderr, "simt: a block of %s: %lu barriers, %lu bytes loaded\n", running->name, barriers, loaded);
    loaded = 0;
}

void simt_count_access(size_t bytes, int how) {
    if (how & SIMT_READ) running->loaded += bytes;
    if (how & SIMT_READ) loaded += bytes;
    if (how & SIMT_WRITE) running->stored += bytes;
}

void simt_take_counts(simt_counts *counts) {
    const int refusal = enter(__func__, NOTHING);
    *counts = counted;
    memset(&counted, 0, sizeof counted);
    leave(&refusal);
}

uint64_t simt_take_bytes_moved(void) {
    simt_counts counts;
    simt_take_counts(&counts);
    uint64_t bytes = 0;
    for (int i = 0; i < SIMT_MAX_COUNTED; i++) bytes += counts.of[i].loaded + counts.of[i].stored;
    return bytes;
}
