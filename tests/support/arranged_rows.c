/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* arranged_rows.c - see arranged_rows.h. A row is drawn as levels, which a scale turns into evenly spaced keys. */
#include "arranged_rows.h"

#include "base/min_max.h"
#include "rank/element_bits.h"
#include "spiraltorch/rank.h"

uint64_t st_random_magnitude(st_random *random, uint64_t max) {
    const uint64_t high = max >> st_random_below(random, (uint64_t)(64 - __builtin_clzll(max)));
    return high - st_random_below(random, high - high / 2);
}

/* ---- Rows ---- */

typedef struct scale {
    st_dtype dtype;
    st_order order;
    uint64_t least, step, levels;
} scale;

static uint64_t element_of(st_random *random, st_dtype dtype, st_data data) {
    uint64_t element;
    st_random_fill(random, dtype, data, &element, 1);
    return st_load_bits((size_t)st_dtype_size(dtype), &element);
}

/* The keys of floats go on to -0 below zero, and to NaN beyond the infinities. */
static scale draw_scale(st_random *random, st_dtype dtype) {
    static const st_data anchors[] = {ST_DATA_NORMAL, ST_DATA_NORMAL, ST_DATA_ZEROS, ST_DATA_INFINITIES, ST_DATA_INFINITIES, ST_DATA_BITS};
    scale made = {dtype, st_order_of(dtype, 0, ST_NAN_GREATEST), .step = 1};
    const uint64_t mask = made.order.mask;
    made.levels = st_random_magnitude(random, st_random_chance(random, 1, 3) ? 8 : st_min(mask, 1 << 24));
    if (st_random_chance(random, 1, 2)) made.step = st_random_magnitude(random, mask / made.levels);
    const uint64_t anchor = st_key_of(&made.order, element_of(random, dtype, anchors[st_random_below(random, 6)]));
    const uint64_t width = (made.levels - 1) * made.step;
    const uint64_t before = made.levels * st_random_below(random, 3) / 2 * made.step;
    made.least = anchor < before ? 0 : anchor - before;
    if (made.least > mask - width) made.least = mask - width;
    return made;
}

static uint64_t bits_at(const scale *of, uint64_t level) { return st_bits_of(&of->order, of->least + level * of->step); }

typedef enum arrangement { SHUFFLED, SKEWED, CONSTANT, SORTED, NEARLY_SORTED, SAWTOOTH, ARRANGEMENTS } arrangement;

/* A level below `levels`. Sorted ones rise within each period. */
static uint64_t level_at(st_random *random, arrangement kind, uint64_t levels, uint64_t column, uint64_t period) {
    if (kind == CONSTANT) return 0;
    if (kind == SORTED || kind == SAWTOOTH) return column % period * levels / period;
    const uint64_t bits = st_random_next(random);
    if (kind == NEARLY_SORTED) return (column + bits % 32) * levels / (period + 32);
    return (bits >> 32 >> (kind == SKEWED ? bits % 16 : 0)) * levels >> 32;
}

static void fill_stretch(st_random *random, const scale *of, char *elements, size_t count) {
    const size_t size = of->order.bits / 8;
    const arrangement kind = st_random_chance(random, 1, 4) ? SHUFFLED : (arrangement)st_random_below(random, ARRANGEMENTS);
    const uint64_t lowest = st_random_chance(random, 1, 2) ? 0 : st_random_below(random, of->levels);
    const uint64_t levels = st_random_chance(random, 1, 2) ? of->levels - lowest : 1 + st_random_below(random, of->levels - lowest);
    const uint64_t period = kind == SAWTOOTH ? st_random_magnitude(random, count) : count;
    const int is_mirrored = st_random_chance(random, 1, 2);
    for (size_t i = 0; i < count; i++) {
        const uint64_t level = lowest + level_at(random, kind, levels, i, period);
        st_store_bits(size, bits_at(of, is_mirrored ? of->levels - 1 - level : level), elements + i * size);
    }
}

/* Any element, a level, or the neighbor of an element. */
static uint64_t draw_outlier(st_random *random, const scale *of, const char *element) {
    const uint64_t kind = st_random_below(random, 3);
    if (kind == 0) return element_of(random, of->dtype, (st_data)st_random_below(random, ST_DATA_COUNT));
    if (kind == 1) return bits_at(of, st_random_below(random, of->levels));
    return st_load_bits(of->order.bits / 8, element) + 2 * st_random_below(random, 2) - 1;
}

static void add_outliers(st_random *random, const scale *of, char *elements, size_t count) {
    const size_t size = of->order.bits / 8;
    const int are_equal = st_random_chance(random, 1, 2);
    const uint64_t place = st_random_below(random, 4); /* near the start, near the end, or anywhere */
    uint64_t bits = draw_outlier(random, of, elements + st_random_below(random, count) * size);
    for (uint64_t left = st_random_magnitude(random, st_min(count / 8 + 1, 300)); left > 0; left--) {
        const size_t distance = place < 2 ? st_random_magnitude(random, count) - 1 : st_random_below(random, count);
        char *const element = elements + (place == 0 ? distance : count - 1 - distance) * size;
        if (!are_equal) bits = draw_outlier(random, of, element);
        st_store_bits(size, bits, element);
    }
}

void st_random_arrange(st_random *random, st_dtype dtype, void *elements, size_t count) {
    if (count == 0) return;
    scale of = draw_scale(random, dtype);
    const size_t stretches = st_random_magnitude(random, st_random_chance(random, 1, 4) ? count / 16 + 1 : 4);
    const int has_many_scales = st_random_chance(random, 1, 4);
    for (size_t first = 0, length; first < count; first += length) {
        length = stretches == 1 ? count : 1 + st_random_below(random, 2 * count / stretches + 1);
        length = st_min(length, count - first);
        if (has_many_scales) of = draw_scale(random, dtype);
        fill_stretch(random, &of, (char *)elements + first * (of.order.bits / 8), length);
    }
    if (st_random_chance(random, 2, 3)) add_outliers(random, &of, elements, count);
}

/* ---- Ranks ---- */

size_t st_random_edge(st_random *random, const st_wide *sorted, size_t count, size_t rank) {
    const int is_upward = st_random_chance(random, 1, 2);
    while (rank > 0 && rank < count && sorted[rank - 1].key == sorted[rank].key) rank = is_upward ? rank + 1 : rank - 1;
    return st_min(st_max(rank + st_random_below(random, 3), 1) - 1, count);
}

/* ---- Samples ---- */

static st_cpu_kernels honest;

static struct {
    size_t group;  /* so many sampled keys become the least or the greatest of them, */
    size_t period; /* in one of so many groups */
    int takes_least;
    uint64_t rank_bits; /* choose another rank of a sample of pieces */
} bias;

static void biased_keys(const st_order *order, const void *elements, ptrdiff_t stride, size_t step, size_t count, uint64_t *keys) {
    honest.scattered_keys(order, elements, stride, step, count, keys);
    for (size_t first = 0; first < count; first += bias.group * bias.period) {
        const size_t end = st_min(first + bias.group, count);
        for (size_t i = first; i < end; i++) keys[first] = (keys[i] < keys[first]) == bias.takes_least ? keys[i] : keys[first];
        for (size_t i = first; i < end; i++) keys[i] = keys[first];
    }
}

static uint64_t biased_bound(const st_order *order, const st_row_sample *sample, uint64_t *room, int *is_crowded) {
    st_row_sample other = *sample;
    other.rank = bias.rank_bits % 2 == 0 ? sample->groups : 1 + bias.rank_bits / 2 % sample->rank;
    return honest.bound(order, &other, room, is_crowded);
}

const st_cpu_kernels *st_random_misled_kernels(st_random *random, const st_cpu_kernels *kernels) {
    static st_cpu_kernels misled;
    misled = honest = *kernels;
    misled.scattered_keys = biased_keys;
    misled.bound = biased_bound;
    bias.group = 1 + st_random_magnitude(random, 512);
    bias.period = st_random_magnitude(random, 15);
    bias.takes_least = st_random_chance(random, 1, 2);
    bias.rank_bits = st_random_next(random);
    return &misled;
}
