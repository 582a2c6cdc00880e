/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* window_filter_kernels.inc - the kernels for one instruction set. Include a vector_*.h first. KERNELS is the table's name. */
#include "cpu/kernels/networks.h"
#include "filters/window_filter_kernels.h"
#include "rolling/rolling_job.h"

/* ---- Keys ---- */

INLINE vec recoded(size_t size, vec v, vec flip, vec negative_flip) {
    return size == 1 ? v ^ flip : v ^ flip ^ (v_less(signed_lane(size), v, v_zero()) & negative_flip);
}

/* The last vector may overlap the one before it. It is read first, in case the conversion is in place. */
INLINE int recode_vectors(size_t size, int is_float, const st_key_code *code, const char *from, char *to, size_t bytes) {
    const vec flip = is_float ? v_zero() : v_splat(size, code->flip), magnitude = is_float ? v_splat(size, sign_bit(size) - 1) : v_zero();
    const vec infinity = v_splat(size, code->infinity), last = v_load(from + bytes - VECTOR_BYTES);
    vec is_nan = v_less(signed_lane(size), infinity, last & magnitude);
#pragma GCC unroll 2
    for (size_t at = 0; at < bytes - VECTOR_BYTES; at += VECTOR_BYTES) {
        const vec v = v_load(from + at);
        is_nan |= v_less(signed_lane(size), infinity, v & magnitude);
        v_store(to + at, recoded(size, v, flip, magnitude));
    }
    v_store(to + bytes - VECTOR_BYTES, recoded(size, last, flip, magnitude));
    return is_float && v_any(is_nan);
}

static int recode_bytes(const st_key_code *code, const char *from, char *to, size_t bytes) {
    if (code->infinity == 0) {
        const uint64_t lowest_bits = code->size == 1 ? 0x0101010101010101 : code->size == 2 ? 0x0001000100010001 : 0x0000000100000001;
        const st_key_code wide = {8, code->size == 8 ? code->flip : code->flip * lowest_bits, 0};
        return recode_vectors(8, 0, &wide, from, to, bytes);
    }
    if (code->size == 2) return recode_vectors(2, 1, code, from, to, bytes);
    return code->size == 4 ? recode_vectors(4, 1, code, from, to, bytes) : recode_vectors(8, 1, code, from, to, bytes);
}

static int recode(const st_key_code *code, const char *from, char *to, size_t count) {
    const size_t bytes = count * code->size;
    if (bytes >= VECTOR_BYTES) return recode_bytes(code, from, to, bytes);
    char padded[VECTOR_BYTES] = {0};
    memcpy(padded, from, bytes);
    const int has_nan = recode_bytes(code, padded, padded, VECTOR_BYTES);
    memcpy(to, padded, bytes);
    return has_nan;
}

INLINE void mark_nan_sized(size_t size, const st_key_code *code, const char *keys, size_t words, uint64_t *marks) {
    const vec infinity = v_splat(size, code->infinity);
    for (size_t word = 0; word < words; word++) {
        vmask is_nan[64 * 8 / VECTOR_BYTES];
        UNROLL for (size_t i = 0; i < 64 * size / VECTOR_BYTES; i++) {
            const vec key = v_load(keys + word * 64 * size + i * VECTOR_BYTES);
            is_nan[i] = m_less(signed_lane(size), infinity, key ^ v_less(signed_lane(size), key, v_zero()));
        }
        marks[word] = m_bits_of_64(size, is_nan);
    }
}

static void mark_nan(const st_key_code *code, const char *keys, size_t words, uint64_t *marks) {
    switch (code->size) {
        case 2: mark_nan_sized(2, code, keys, words, marks); break;
        case 4: mark_nan_sized(4, code, keys, words, marks); break;
        default: mark_nan_sized(8, code, keys, words, marks); break;
    }
}

/* ---- Networks in registers ---- */

/* Applies the comparators among the first `length` items. For a sorting network, that is the network of this length. */
INLINE void compare_pairs(st_dtype type, vec *items, size_t length, const uint8_t (*pairs)[2], size_t count) {
#pragma GCC unroll 64
    for (size_t i = 0; i < count; i++) {
        if (pairs[i][1] >= length) continue;
        const vec a = items[pairs[i][0]], b = items[pairs[i][1]];
        items[pairs[i][0]] = v_min(type, a, b);
        items[pairs[i][1]] = v_max(type, a, b);
    }
}

#define APPLY(pairs, type, items, length) compare_pairs(type, items, length, pairs, sizeof(pairs) / sizeof *(pairs))

/* ---- Networks that were built at run time ---- */

INLINE void sort_run(size_t size, size_t length, const st_network_input *input, const char *keys, char *slots) {
#pragma GCC unroll 1
    for (size_t at = 0; at < ST_NETWORK_WIDTH; at += VECTOR_BYTES) {
        vec items[ST_NETWORK_RUN];
#pragma GCC unroll 8
        for (size_t i = 0; i < length; i++) items[i] = v_load(keys + at + input[i].source);
        APPLY(st_network_8, signed_lane(size), items, length);
#pragma GCC unroll 8
        for (size_t i = 0; i < length; i++) v_store(slots + i * ST_NETWORK_WIDTH + at, items[i]);
    }
}

INLINE void copy_block(const char *from, char *to) {
#pragma GCC unroll 8
    for (size_t at = 0; at < ST_NETWORK_WIDTH; at += VECTOR_BYTES) v_store(to + at, v_load(from + at));
}

INLINE void compare_blocks(size_t size, const st_network *network, const char *keys, char *slots) {
    for (size_t i = 0; i < network->inputs; i += network->input[i].run) {
        const st_network_input *input = network->input + i;
        char *sorted = slots + i * ST_NETWORK_WIDTH;
        switch (input->run) {
            case 1: copy_block(keys + input->source, sorted); break;
            case 2: sort_run(size, 2, input, keys, sorted); break;
            case 3: sort_run(size, 3, input, keys, sorted); break;
            case 4: sort_run(size, 4, input, keys, sorted); break;
            case 5: sort_run(size, 5, input, keys, sorted); break;
            case 6: sort_run(size, 6, input, keys, sorted); break;
            case 7: sort_run(size, 7, input, keys, sorted); break;
            default: sort_run(size, 8, input, keys, sorted); break;
        }
    }
    if (network->count == 0) return; /* the comparators may be NULL */
    const st_comparator *end = network->comparators + network->count;
    for (const st_comparator *next = network->comparators; next != end; next++) {
        const char *first = slots + next->first, *second = slots + next->second;
        char *low = slots + next->low, *high = slots + next->high;
#pragma GCC unroll 8
        for (size_t at = 0; at < ST_NETWORK_WIDTH; at += VECTOR_BYTES) {
            const vec a = v_load(first + at), b = v_load(second + at);
            v_store(low + at, v_min(signed_lane(size), a, b));
            v_store(high + at, v_max(signed_lane(size), a, b));
        }
    }
}

static void run_network(size_t size, const st_network *network, const char *keys, char *slots, char *results, size_t pitch) {
    switch (size) {
        case 1: compare_blocks(1, network, keys, slots); break;
        case 2: compare_blocks(2, network, keys, slots); break;
        case 4: compare_blocks(4, network, keys, slots); break;
        default: compare_blocks(8, network, keys, slots); break;
    }
    for (size_t i = 0; i < network->outputs; i++) copy_block(slots + network->results[i], results + i * pitch);
}

#include "filters/gather_kernel.inc"
#include "filters/histogram_kernel.inc"
#include "filters/median_kernel.inc"
#include "filters/ordinal_kernel.inc"

const st_window_filter_kernels KERNELS = {VECTOR_BYTES, gather_line, recode,          mark_nan,
                                          median_lines, run_network, slide_histogram, slide_ordinal};
