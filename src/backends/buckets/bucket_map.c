/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* bucket_map.c - chooses the map that spreads a sample most evenly over the buckets, and their pivots. Both affect only the speed. */
#include <float.h>
#include <math.h>

#include "base/sample_offset.h"
#include "buckets/bucket_select.h"
#include "rank/element_bits.h"
#include "rank/element_number.h"
#include "spiraltorch/rank.h"

enum { SAMPLE = 512, STEP = 8 };

/* The distinct finite values of a sample, ascending. */
typedef struct distinct_values {
    st_dtype dtype;
    st_order order;
    size_t size, count;
    char elements[SAMPLE * 8];
} distinct_values;

static size_t sample_chunks(const st_bucket_row *row, size_t parts, size_t first, size_t count, char *to) {
    enum { BATCH = 128 };
    const size_t part = row->count / parts, longer_parts = row->count % parts;
    uint64_t random = first;
    size_t positions[BATCH], nulls = 0;
    for (size_t done = 0; done < count; done += BATCH) {
        const size_t batch = st_min(BATCH, count - done);
        for (size_t i = 0, number = first + done; i < batch; i++, number++)
            positions[i] = number * part + st_min(number, longer_parts) + st_sample_offset(&random, part);
        nulls += st_chunked_gather(row->chunked, positions, batch, to + done * row->size);
    }
    return nulls;
}

size_t st_bucket_sample(const st_bucket_row *row, size_t parts, size_t first, size_t count, void *to) {
    if (row->chunked != NULL) return sample_chunks(row, parts, first, count, to);
    const size_t part = row->count / parts, longer_parts = row->count % parts;
    uint64_t random = first;
    for (size_t i = 0; i < count; i++) {
        const size_t index = (first + i) * part + st_min(first + i, longer_parts) + st_sample_offset(&random, part);
        if (row->size == 4)
            memcpy((char *)to + i * 4, row->elements + index * 4, 4);
        else
            memcpy((char *)to + i * 8, row->elements + index * 8, 8);
    }
    return 0;
}

/* Returns how many elements of the sample repeat an earlier number. Without any finite value, 0 stands in. */
static size_t sample_values(const st_bucket_call *call, const st_bucket_row *row, distinct_values *values) {
    const st_order *order = &values->order;
    uint64_t keys[SAMPLE];
    size_t repeats = 0;
    st_bucket_sample(row, SAMPLE, 0, SAMPLE, values->elements);
    call->cpu.keys(order, values->elements, 1, SAMPLE, keys);
    call->cpu.sort_narrow(keys, SAMPLE);
    st_store_bits(row->size, 0, values->elements);
    for (size_t i = 0; i < SAMPLE; i++) {
        const uint64_t bits = st_bits_of(order, keys[i]), magnitude = bits & order->mask >> 1;
        if (i > 0 && keys[i] == keys[i - 1])
            repeats += magnitude <= order->infinity;
        else if (magnitude < order->infinity && (row->chunked == NULL || bits != row->chunked->filler)) /* which is an outlier */
            st_store_bits(row->size, bits, values->elements + values->count++ * row->size);
    }
    values->count = st_max(values->count, 1);
    return repeats;
}

static uint64_t bits_at(const distinct_values *values, size_t index) {
    return st_load_bits(values->size, values->elements + index * values->size);
}

/* Returns a - b for the bits of two elements. Doubles would not tell large 64-bit integers apart. */
static double difference(const distinct_values *values, uint64_t a, uint64_t b) {
    if (st_is_float(values->dtype)) {
        uint64_t first, second;
        st_store_bits(values->size, a, &first);
        st_store_bits(values->size, b, &second);
        return st_element_load(values->dtype, &first) - st_element_load(values->dtype, &second);
    }
    a ^= values->order.flip;
    b ^= values->order.flip;
    return a >= b ? (double)(a - b) : -(double)(b - a);
}

/* Like the kernels' position of a value. Only the speed depends on their agreement. */
static int32_t position_of(const distinct_values *values, const st_bucket_map *map, size_t index) {
    const double d = difference(values, bits_at(values, index), map->center);
    const st_dtype dtype = values->size == 4 ? ST_F32 : ST_F64;
    uint64_t sum, width;
    st_element_store(dtype, &sum, fabs(d) + map->width);
    st_element_store(dtype, &width, map->width);
    const unsigned low_bits = 8 * (unsigned)values->size - 32;
    const int32_t distance = (int32_t)((st_load_bits(values->size, &sum) >> low_bits) - (st_load_bits(values->size, &width) >> low_bits));
    return d < 0 ? ~distance : distance;
}

/* The buckets span the sample. */
static st_bucket_map map_around(const distinct_values *values, uint64_t center, double width) {
    const double max_width = values->size == 4 ? (double)FLT_MAX / 4 : DBL_MAX / 4;
    st_bucket_map map = {values->dtype, center, fmin(width, max_width), .shift = 2};
    const int32_t low = position_of(values, &map, 0), high = position_of(values, &map, values->count - 1);
    while ((high >> map.shift) - (low >> map.shift) > ST_BUCKETS - 4) map.shift++;
    const int32_t unused = ST_BUCKETS - 2 - ((high >> map.shift) - (low >> map.shift));
    map.origin = (low >> map.shift) - unused / 2;
    return map;
}

/*
 * Estimates how many elements share a bucket with a random one, in arbitrary units, from the buckets between values that are STEP places
 * apart. *most_equal receives the most values in one bucket.
 */
static double crowding_of(const st_bucket_call *call, const distinct_values *values, const st_bucket_map *map, size_t *most_equal) {
    uint16_t buckets[SAMPLE];
    call->kernels->map(map, values->elements, values->count, buckets);
    double crowding = 0;
    for (size_t i = STEP; i < values->count; i += STEP) crowding += 1.0 / (1 + buckets[i] - buckets[i - STEP]);
    *most_equal = 1;
    for (size_t i = 1, equal = 1; i < values->count; i++) {
        equal = buckets[i] == buckets[i - 1] ? equal + 1 : 1;
        *most_equal = st_max(*most_equal, equal);
    }
    return crowding;
}

/* Of the values other than zero. */
static double least_magnitude(const distinct_values *values) {
    size_t positive = 0;
    while (positive < values->count && st_bucket_key(&values->order, bits_at(values, positive)) <= values->order.flip) positive++;
    double least = INFINITY;
    for (size_t i = positive - st_min(positive, 2); i < st_min(positive + 1, values->count); i++)
        if (bits_at(values, i) != 0) least = fmin(least, fabs(difference(values, bits_at(values, i), 0)));
    return least;
}

int st_bucket_map_fit(const st_bucket_call *call, const st_bucket_row *row, st_bucket_map *map, st_sample_traits *traits) {
    distinct_values values = {row->dtype, st_order_of(row->dtype, 0, ST_NAN_GREATEST), .size = row->size};
    traits->repeated = (double)sample_values(call, row, &values) / SAMPLE;
    const size_t count = values.count;
    const uint64_t median = bits_at(&values, count / 2);
    const double range = difference(&values, bits_at(&values, count - 1), bits_at(&values, 0));
    const double core = difference(&values, bits_at(&values, count * 3 / 4), bits_at(&values, count / 4));
    /* For light tails, for heavy ones, and for values of many orders of magnitude. */
    const st_bucket_map candidates[] = {map_around(&values, median, range), map_around(&values, median, core / 4),
                                        map_around(&values, 0, least_magnitude(&values))};
    double least = INFINITY;
    size_t most_equal = 0;
    for (size_t i = 0; i < sizeof candidates / sizeof *candidates; i++) {
        size_t equal;
        const double crowding = crowding_of(call, &values, &candidates[i], &equal);
        if (crowding >= least) continue;
        least = crowding;
        most_equal = equal;
        *map = candidates[i];
    }
    traits->clustered = most_equal > SAMPLE / 8 ? least * STEP / SAMPLE : 0;
    return most_equal <= count * 3 / 4 + 1;
}

/* By the majority vote of Boyer and Moore. A bucket without a sample gets 0, which is harmless. */
void st_bucket_pivots_choose(const st_bucket_call *call, const st_bucket_row *row, st_bucket_map *map, st_bucket_pivots *pivots) {
    enum { MAX_VOTERS = 1 << 12 };
    const size_t voters = st_round_up(st_min(row->count / 256, MAX_VOTERS), SAMPLE), size = row->size;
    uint16_t leader = 0; /* the bucket of numbers with the most votes */
    size_t repeats = 0;
    memset(pivots->elements, 0, ST_BUCKETS * size);
    memset(pivots->votes, 0, sizeof pivots->votes);
    for (size_t first = 0; first < voters; first += SAMPLE) {
        uint64_t sample[SAMPLE];
        uint16_t buckets[SAMPLE];
        st_bucket_sample(row, voters, first, SAMPLE, sample);
        call->kernels->map(map, sample, SAMPLE, buckets);
        for (size_t i = 0; i < SAMPLE; i++) {
            char *pivot = (char *)pivots->elements + st_scrambled_bucket(buckets[i]) * size;
            const char *element = (const char *)sample + i * size;
            uint16_t *votes = &pivots->votes[buckets[i]];
            const uint64_t bits = size == 4 ? st_load_bits(4, element) : st_load_bits(8, element);
            if (*votes == 0) st_store_bits(size, bits, pivot);
            const uint64_t chosen = size == 4 ? st_load_bits(4, pivot) : st_load_bits(8, pivot);
            *votes = (uint16_t)(*votes + (bits == chosen ? 1 : -1));
            if (buckets[i] == ST_NAN_BUCKET) continue;
            repeats += bits == chosen && *votes > 1;
            if (*votes > pivots->votes[leader]) leader = buckets[i];
        }
    }
    map->has_one_pivot = pivots->votes[leader] > repeats - repeats / 32;
    map->pivots = (const char *)pivots->elements + (map->has_one_pivot ? st_scrambled_bucket(leader) * size : 0);
}
