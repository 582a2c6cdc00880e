/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* key_ranges.c - the ranges' ends come from a sample, and their sizes from counting. */
#include "cpu/topk/key_ranges.h"

#include <math.h>

/* If little of the row is wanted, FEW_SAMPLES tell whether its first keys tie. */
enum { SAMPLES = 1024, FEW_SAMPLES = 64 };

/* Columns that are collected at a time, and the limit of the scratch memory, which is up to three times that of the search in split.h. */
enum { BLOCK = 4096, MAX_BYTES = 1 << 30 };

static int most_ranges(int workers) { return workers < ST_MAX_KEY_RANGES ? workers : ST_MAX_KEY_RANGES; }

/* A range has room for twice its wanted entries, and a block. Narrow entries also need spare ones for sorting. */
static size_t offset_of(int wide, size_t start, int index) {
    return ((wide ? 2 : 3) * start + (size_t)index * BLOCK) * st_cpu_entry_size(wide);
}

size_t st_key_ranges_bytes(int wide, size_t k, int workers) {
    return k > MAX_BYTES / offset_of(wide, 1, 0) ? 0 : (offset_of(wide, k, most_ranges(workers)) + 63) / 64 * 64;
}

/* Sets the number of ranges and their last keys. The last range very likely reaches rank k. */
static int choose_keys(st_key_ranges *ranges, size_t k, int workers, uint64_t *keys) {
    const st_cpu_row *row = ranges->row;
    const int is_dense = st_key_ranges_suit(row->length, k);
    const size_t samples = is_dense ? SAMPLES : FEW_SAMPLES, step = row->length / samples;
    if (step == 0 || step > UINT32_MAX) return 0;
    row->kernels->scattered_keys(&row->order, row->elements, row->stride, step, samples, keys);
    row->kernels->sort_narrow(keys, samples);
    const double share = (double)k / (double)row->length, expected = share * (double)samples;
    const size_t last = (size_t)(expected + 3 * sqrt(expected * (1 - share))) + 2;
    size_t ties = 0;
    for (size_t i = 0; i < last && i + 1 < samples; i++) ties += keys[i] == keys[i + 1];
    if (!is_dense && 2 * ties <= last) return 0;
    ranges->count = is_dense ? most_ranges(workers) : 1;
    for (int i = 0; i + 1 < ranges->count; i++) ranges->last_keys[i] = keys[(size_t)(expected * (i + 1) / ranges->count)];
    ranges->last_keys[ranges->count - 1] = last < samples ? keys[last] : row->order.mask;
    return 1;
}

static void count_range(void *argument, int64_t item, int32_t worker) {
    st_key_ranges *ranges = argument;
    const st_cpu_row *row = ranges->row;
    (void)worker;
    ranges->starts[item + 1] = row->kernels->count(&row->order, row->elements, row->stride, row->length, 0, ranges->last_keys[item]);
}

int st_key_ranges_find(const st_cpu_row *row, size_t k, st_pool *pool, int workers, void *scratch, st_key_ranges *ranges) {
    *ranges = (st_key_ranges){.row = row};
    if (!choose_keys(ranges, k, workers, scratch)) return 0;
    if (ranges->count > 1 && !st_pool_run_stoppable(pool, workers, ranges->count - 1, count_range, ranges)) return 0;
    for (int i = 1; i < ranges->count; i++) {
        if (ranges->starts[i] > k) ranges->starts[i] = k;
        if (ranges->starts[i] < ranges->starts[i - 1]) ranges->starts[i] = ranges->starts[i - 1]; /* another thread changed the row */
    }
    ranges->starts[ranges->count] = k;
    return 1;
}

size_t st_key_ranges_sort(const st_key_ranges *ranges, int index, void *scratch, void **window) {
    const st_cpu_row *row = ranges->row;
    const size_t start = ranges->starts[index], wanted = ranges->starts[index + 1] - start;
    *window = (char *)scratch + offset_of(row->wide, start, index);
    if (wanted == 0 || (index > 0 && ranges->last_keys[index - 1] == row->order.mask)) return 0;
    st_cpu_range range = {.low = index > 0 ? ranges->last_keys[index - 1] + 1 : 0,
                          .high = ranges->last_keys[index],
                          .wanted = wanted,
                          .block = BLOCK,
                          .spare = row->wide ? 0 : wanted};
    const size_t found = range.low <= range.high ? st_cpu_select_range(row, &range, *window) : 0;
    if (found == wanted) return found;
    range.high = row->order.mask; /* the sample's bound was too low */
    return st_cpu_select_range(row, &range, *window);
}
