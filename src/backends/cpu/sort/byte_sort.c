/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * byte_sort.c - one pass counts each value, running totals give its first rank, and a second pass moves each element there.
 *
 *     row        7  3  7  5  3        value        3  5  7
 *     ranks      3  0  4  2  1        count        2  1  2
 *                                     first rank   0  2  3
 *
 * Each thread counts a stripe of the row, and a value's ranks go to the stripes in their order, which keeps the sort stable. Both passes
 * read a copy, so they agree even if another thread changes the input.
 */
#include "cpu/sort/byte_sort.h"

#if !defined(__wasm__)
#include <string.h>

#include "base/cancellation.h"
#include "base/invariant.h"
#include "base/min_max.h"
#include "base/sample_offset.h"

enum {
    VALUES = 256,    /* of a byte */
    CHUNK = 1 << 14, /* elements between checks for cancellation */
    ALIGNMENT = 64   /* the size of the scratch memory is a multiple of this */
};

/* For each value in a stripe: first its count, and then its next rank. */
typedef uint32_t value_table[VALUES];

typedef struct counting {
    const st_row_sort *row;
    size_t stripes;
    value_table *tables;
    uint8_t *copy;
    void (*pass)(const struct counting *job, value_table table, size_t first, size_t end);
} counting;

size_t st_byte_sort_bytes(size_t length, int workers) {
    return st_byte_sort_threads(length, workers) * sizeof(value_table) + st_round_up(length, ALIGNMENT);
}

/*
 * Whether neighboring elements are often equal. Counting is then slow, because increments of one count wait for each other. Such rows are
 * sorted or have very few values, and the sort by entries handles those quickly.
 */
static int has_equal_neighbors(const uint8_t *elements, size_t length) {
    enum {
        PAIRS = 32,   /* the random pairs of neighbors that are compared */
        MAX_EQUAL = 6 /* the most equal pairs that still allow counting */
    };

    uint64_t random = 0;
    int equal = 0;
    for (int i = 0; i < PAIRS; i++) {
        const uint8_t *pair = elements + st_sample_offset(&random, length - 1);
        equal += pair[0] == pair[1];
    }
    return equal > MAX_EQUAL;
}

static void count_chunk(const counting *job, value_table counts, size_t first, size_t end) {
    uint8_t *const copy = job->copy;
    memcpy(copy + first, (const uint8_t *)job->row->elements + first, end - first);
    _Pragma("GCC unroll 4") for (size_t i = first; i < end; i++) counts[copy[i]]++;
}

/* Replaces each count with the first rank of its value and stripe: an exclusive prefix sum in the order of the keys. */
static void assign_ranks(const counting *job) {
    const uint8_t flip = (uint8_t)job->row->order->flip;
    uint32_t rank = 0;

    for (size_t key = 0; key < VALUES; key++) {
        for (size_t stripe = 0; stripe < job->stripes; stripe++) {
            const uint32_t count = job->tables[stripe][key ^ flip];
            job->tables[stripe][key ^ flip] = rank;
            rank += count;
        }
    }

    ST_INVARIANT(rank == job->row->length);
}

/* Lists the positions of the ranks below `width`, without a branch, which would be unpredictable. Returns their number. */
static size_t list_below(const uint32_t *ranks, size_t count, uint32_t width, uint8_t *positions) {
    size_t listed = 0;
    for (size_t i = 0; i < count; i++) {
        positions[listed] = (uint8_t)i;
        listed += ranks[i] < width;
    }
    return listed;
}

/* The ranks of a group are found first, so that no load of a count waits for the address of an output's store. */
static void move_chunk(const counting *job, value_table next_ranks, size_t first, size_t end) {
    enum { GROUP = 256 }; /* so that a position in a group fits a byte */
    const st_cpu_outputs to = job->row->to;
    const uint32_t lo = (uint32_t)job->row->window.lo;
    const uint32_t width = (uint32_t)job->row->window.hi - lo;
    uint32_t ranks[GROUP];
    uint8_t wanted[GROUP];

    for (; first < end; first += GROUP) {
        const uint8_t *const from = job->copy + first;
        const size_t count = st_min(GROUP, end - first);

        /* Ranks count from the start of the window, so those before it wrap around and exceed its width too. */
        _Pragma("GCC unroll 4") for (size_t i = 0; i < count; i++) ranks[i] = next_ranks[from[i]]++ - lo;
        const int wants_all = width == job->row->length;
        const size_t moved = wants_all ? count : list_below(ranks, count, width, wanted);

        for (size_t next = 0; next < moved; next++) {
            const size_t i = wants_all ? next : wanted[next];
            const size_t rank = ranks[i];
            ST_INVARIANT(rank < width);
            if (to.values != NULL) ((uint8_t *)to.values)[rank] = from[i];
            if (to.indices != NULL && to.index_size == 4) ((uint32_t *)to.indices)[rank] = (uint32_t)(first + i);
            if (to.indices != NULL && to.index_size == 8) ((uint64_t *)to.indices)[rank] = first + i;
        }
    }
}

static void run_stripe(void *argument, int64_t item, int32_t worker) {
    const counting *job = argument;
    const size_t stripe = (size_t)item;
    const size_t end = job->row->length * (stripe + 1) / job->stripes;
    (void)worker;
    for (size_t first = job->row->length * stripe / job->stripes; first < end && !st_is_stopped(); first += CHUNK)
        job->pass(job, job->tables[stripe], first, st_min(first + CHUNK, end));
}

/* Returns 0 if the call is canceled. */
static int run_pass(counting *job) {
    if (job->stripes == 1) {
        run_stripe(job, 0, 0);
    } else if (!st_pool_run_stoppable(job->row->pool, (int32_t)job->stripes, (int64_t)job->stripes, run_stripe, job)) {
        return 0;
    }
    return !st_is_stopped();
}

int st_sort_byte_row(const st_row_sort *row) {
    ST_INVARIANT(row->order->bits == 8 && st_suits_byte_sort(row->length, row->window));
    if (has_equal_neighbors(row->elements, row->length)) return 0;

    counting job = {.row = row, .stripes = st_byte_sort_threads(row->length, row->workers), .tables = row->scratch, .pass = count_chunk};
    job.copy = (uint8_t *)(job.tables + job.stripes);
    memset(job.tables, 0, job.stripes * sizeof *job.tables);
    if (!run_pass(&job)) return 1; /* canceled, so no other method should run */

    assign_ranks(&job);

    job.pass = move_chunk;
    run_pass(&job);
    return 1;
}
#endif
