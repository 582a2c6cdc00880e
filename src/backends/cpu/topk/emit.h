/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* emit.h - the kernels that write values and indices. */
#ifndef ST_CPU_TOPK_EMIT_H
#define ST_CPU_TOPK_EMIT_H

#include "cpu/topk/count.h"

enum {
    EMITTED = 64,    /* entries that are written at a time */
    EMIT_AHEAD = 256 /* the prefetch distance in the outputs, in entries */
};

INLINE void prefetch_output(const void *to, size_t at, size_t size) {
    for (size_t byte = 0; to != NULL && byte < EMITTED * size; byte += CACHE_LINE)
        __builtin_prefetch((const void *)((uintptr_t)to + (at + EMIT_AHEAD) * size + byte), 1);
}

/* Writes EMITTED elements of 4 bytes, which follow from their keys, and their indices of 8 bytes. */
INLINE void emit_vectors(uint32_t flip, uint32_t fill, const st_narrow *entries, char *values, int64_t *indices) {
    _Pragma("GCC unroll 4") for (size_t i = 0; i < EMITTED; i += LANES) {
        const vec front = v_load(entries + i);
        const vec back = v_load(entries + i + LANES / 2);
        v_store(values + 4 * i, v_folded(4, fill, v_halves(front, back, 1) ^ v_splat(4, flip)));
        v_store(indices + i, front & v_splat(8, UINT32_MAX));
        v_store(indices + i + LANES / 2, back & v_splat(8, UINT32_MAX));
    }
}

INLINE void emit_of_size(size_t size, const st_order *order, const char *elements, ptrdiff_t stride, const st_narrow *entries, size_t count,
                         st_cpu_outputs to) {
    const uint32_t fill = (uint32_t)order->negative_fill;
    const uint32_t flip = (uint32_t)order->flip;
    const uint32_t nan_key = (uint32_t)order->nan_key;
    const int is_float = has_floats(order);
    char *restrict values = to.values;

    for (size_t at = 0; at < count; at += EMITTED) {
        const size_t end = st_min(at + EMITTED, count);
        if (at + EMIT_AHEAD < count) {
            prefetch_output(values, at, size);
            prefetch_output(to.indices, at, to.index_size);
        }

        /* Both zeros share a key, and so do all NaNs, so those must be read from the row. Other elements follow from their keys. */
        const uint64_t first = entries[at] >> 32;
        const uint64_t last = entries[end - 1] >> 32;
        const int is_ambiguous = is_float && ((first <= flip && flip <= last) || (first <= nan_key && nan_key <= last));

        /* The most common case has SIMD code. */
        if (size == 4 && end - at == EMITTED && !is_ambiguous && values != NULL && to.indices != NULL && to.index_size == 8) {
            emit_vectors(flip, fill, entries + at, values + 4 * at, (int64_t *)to.indices + at);
            continue;
        }

        if (values != NULL && is_ambiguous) {
            for (size_t i = at; i < end; i++) memcpy(values + i * size, element_at(size, elements, stride, (uint32_t)entries[i]), size);
        } else if (values != NULL) {
            for (size_t i = at; i < end; i++) {
                const uint32_t folded = (uint32_t)(entries[i] >> 32) ^ flip;
                st_store_bits(size, folded ^ (-(folded >> (8 * size - 1)) & fill), values + i * size);
            }
        }

        if (to.indices != NULL && to.index_size == 8) {
            for (size_t i = at; i < end; i++) ((int64_t *)to.indices)[i] = (uint32_t)entries[i];
        } else if (to.indices != NULL) {
            for (size_t i = at; i < end; i++) ((int32_t *)to.indices)[i] = (int32_t)(uint32_t)entries[i];
        }
    }
}

static void emit(const st_order *order, const void *elements, ptrdiff_t stride, const st_narrow *entries, size_t count,
                 const st_cpu_outputs *to) {
    if (order->bits == 32) {
        emit_of_size(4, order, elements, stride, entries, count, *to);
    } else {
        WITH_NARROW_SIZE(element_size(order), emit_of_size, order, elements, stride, entries, count, *to);
    }
}

INLINE void write_columns(size_t size, const char *elements, size_t first, const uint32_t *columns, size_t count, st_cpu_outputs to,
                          size_t at) {
    if (to.values != NULL) {
        _Pragma("GCC unroll 8") for (size_t i = 0; i < count; i++) {
            memcpy((char *)to.values + (at + i) * size, elements + columns[i] * size, size);
            KEEP_SCALAR;
        }
    }

    if (to.indices != NULL && to.index_size == 8) {
        for (size_t i = 0; i < count; i++) ((int64_t *)to.indices)[at + i] = (int64_t)(first + columns[i]);
    } else if (to.indices != NULL) {
        for (size_t i = 0; i < count; i++) ((int32_t *)to.indices)[at + i] = (int32_t)(first + columns[i]);
    }
}

/* Writes up to job->limit elements whose keys are in the job's range, in the order of the row. Returns their number. */
static size_t copy_range(const st_collection *job, const st_cpu_outputs *to) {
    enum {
        STEP = 1024,           /* elements that are scanned at a time */
        FIRST_GUESS = STEP / 4 /* the hits that are expected in the first step; later steps expect as many as the one before */
    };
    const size_t size = element_size(job->order);
    uint32_t columns[STEP + LIST_SLACK];
    st_hit_test test;
    size_t written = 0;
    if (!st_hit_test_of(job->order, job->low, job->high, &test)) return 0;

    for (size_t at = 0, found = FIRST_GUESS; at < job->count && written < job->limit; at += STEP) {
        const char *from = (const char *)job->elements + at * size;
        const size_t count = st_min(STEP, job->count - at);
        for (size_t ahead = 0; ahead < found && written + ahead < job->limit; ahead += EMITTED) {
            prefetch_output(to->values, written + ahead, size);
            prefetch_output(to->indices, written + ahead, to->index_size);
        }

        /* The scan reads MASK_BITS elements at a time, so a shorter row compares keys instead. */
        if (job->count >= MASK_BITS) {
            found = find_columns(size, &test, from, count, found * count / STEP, STEP, columns);
        } else {
            uint64_t keys[MASK_BITS];
            load_keys(job->order, from, 1, count, keys);
            found = 0;
            for (uint32_t i = 0; i < count; i++) {
                columns[found] = i;
                /* NOLINTNEXTLINE(clang-analyzer-core.UndefinedBinaryOperatorResult): load_keys writes `count` keys */
                found += keys[i] - job->low <= job->high - job->low;
            }
        }

        found = st_min(found, job->limit - written);
        WITH_SIZE(size, write_columns, from, (size_t)job->first + at, columns, found, *to, written);
        written += found;
    }
    return written;
}

#endif
