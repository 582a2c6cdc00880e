/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * conversion.c - see conversion.h. An array is halved until a block fits the first-level cache, always along the axis that reaches
 * farthest in both layouts. That is a cache-oblivious transposition if the layouts differ, and a sequential pass if they agree. Each line
 * of a block is copied, and its missing elements are overwritten while it is still in the cache.
 */
#include "arrays/conversion.h"

#include <math.h>
#include <stdlib.h>
#include <string.h>

#include "common/failing.h"
#include "common/narrow.h"
#include "spiraltorch/parallel.h"

enum { BLOCK_ELEMENTS = 4096, MIN_LINE = 12, TASK_ELEMENTS = 1 << 16, TASKS_PER_THREAD = 4 };

/* ---- Lines ---- */

/* Stores an expression of `value` for each element of a line. The first loop has constant steps, so that it is vectorized. */
#define MAP_LINE(from_type, to_type, expression)                                                                                           \
    do {                                                                                                                                   \
        if (line.from_step == sizeof(from_type) && line.to_step == sizeof(to_type))                                                        \
            MAP_STEPS(from_type, to_type, expression, (int64_t)sizeof(from_type), (int64_t)sizeof(to_type))                                \
        else                                                                                                                               \
            MAP_STEPS(from_type, to_type, expression, line.from_step, line.to_step)                                                        \
    } while (0)

#define MAP_STEPS(from_type, to_type, expression, from_step, to_step)                                                                      \
    for (int64_t i = 0; i < line.length; i++) {                                                                                            \
        from_type value;                                                                                                                   \
        memcpy(&value, from + i * (from_step), sizeof value);                                                                              \
        const to_type result = (to_type)(expression);                                                                                      \
        memcpy(to + i * (to_step), &result, sizeof result);                                                                                \
    }

static void copy_line(st_py_copied_axis line, int64_t size, const char *restrict from, char *restrict to) {
    switch (size) {
        case 1: MAP_LINE(uint8_t, uint8_t, value); break;
        case 2: MAP_LINE(uint16_t, uint16_t, value); break;
        case 4: MAP_LINE(uint32_t, uint32_t, value); break;
        default: MAP_LINE(uint64_t, uint64_t, value); break;
    }
}

enum { VECTOR_BYTES = 16 };

typedef uint16_t halves __attribute__((vector_size(VECTOR_BYTES)));
typedef uint32_t words __attribute__((vector_size(VECTOR_BYTES)));
typedef uint64_t double_words __attribute__((vector_size(VECTOR_BYTES)));

/* Swaps ever larger halves by rotations, because SSE2 has no shuffle of bytes. */
static void swap_vector(int64_t size, const char *from, char *to) {
    halves v;
    memcpy(&v, from, sizeof v);
    v = v << 8 | v >> 8;
    if (size >= 4) v = (halves)((words)v << 16 | (words)v >> 16);
    if (size == 8) v = (halves)((double_words)v << 32 | (double_words)v >> 32);
    memcpy(to, &v, sizeof v);
}

static inline __attribute__((always_inline)) void swap_line(st_py_copied_axis line, int64_t size, const char *restrict from,
                                                            char *restrict to) {
    if (size > 1 && line.from_step == size && line.to_step == size) {
        const int64_t bytes = line.length * size / VECTOR_BYTES * VECTOR_BYTES;
        for (int64_t at = 0; at < bytes; at += VECTOR_BYTES) swap_vector(size, from + at, to + at);
        from += bytes;
        to += bytes;
        line.length -= bytes / size;
    }
    switch (size) {
        case 1: copy_line(line, size, from, to); break;
        case 2: MAP_LINE(uint16_t, uint16_t, __builtin_bswap16(value)); break;
        case 4: MAP_LINE(uint32_t, uint32_t, __builtin_bswap32(value)); break;
        default: MAP_LINE(uint64_t, uint64_t, __builtin_bswap64(value)); break;
    }
}

static void widen_line(st_py_copied_axis line, st_dtype dtype, const char *restrict from, char *restrict to) {
    switch (dtype) {
        case ST_I8: MAP_LINE(int8_t, double, value); break;
        case ST_U8: MAP_LINE(uint8_t, double, value); break;
        case ST_I16: MAP_LINE(int16_t, double, value); break;
        case ST_U16: MAP_LINE(uint16_t, double, value); break;
        case ST_I32: MAP_LINE(int32_t, double, value); break;
        case ST_U32: MAP_LINE(uint32_t, double, value); break;
        case ST_I64: MAP_LINE(int64_t, double, value); break;
        case ST_U64: MAP_LINE(uint64_t, double, value); break;
        case ST_F32: MAP_LINE(float, double, value); break;
        default: MAP_LINE(uint16_t, double, st_py_load(dtype, &value)); break;
    }
}

/* Returns a bit for each of up to 64 bytes of a mask. */
static uint64_t masked_bits(const uint8_t *mask, int64_t step, int64_t count) {
    const uint64_t low_bits = UINT64_C(0x7F7F7F7F7F7F7F7F), gather = UINT64_C(0x0002040810204081);
    uint64_t bits = 0;
    int64_t i = 0;
    for (; PY_LITTLE_ENDIAN && step == 1 && i + 8 <= count; i += 8) {
        uint64_t bytes;
        memcpy(&bytes, mask + i, sizeof bytes);
        const uint64_t nonzero = (((bytes & low_bits) + low_bits) | bytes) & ~low_bits; /* in the top bit of each byte */
        bits |= (nonzero * gather >> 56) << i;                                          /* the product has all eight in its top byte */
    }
    for (; i < count; i++) bits |= (uint64_t)(mask[i * step] != 0) << i;
    return bits;
}

/* Returns the complement of up to 56 bits of a bitmap, which lie in at most eight bytes. */
static uint64_t null_bits(const uint8_t *validity, int64_t first, int64_t count) {
    uint64_t bits = 0;
    for (int64_t i = 0; 8 * i < first % 8 + count; i++) bits |= (uint64_t)validity[first / 8 + i] << 8 * i;
    return (~bits >> first % 8) & ((UINT64_C(1) << count) - 1);
}

/* Visiting the set bits of a word mispredicts one branch per word, instead of one per missing element. */
static void fill_line(const st_py_conversion *block, st_py_copied_axis line, int64_t size, const uint8_t *mask, char *to) {
    enum { WORD = 56 };
    const uint64_t fill = block->fill;
    for (int64_t first = 0; first < line.length; first += WORD) {
        const int64_t count = Py_MIN(line.length - first, WORD);
        uint64_t missing = mask != NULL ? masked_bits(mask + first * line.mask_step, line.mask_step, count)
                                        : null_bits(block->validity, block->first_bit + first, count);
        for (; missing != 0; missing &= missing - 1) st_py_store_bits(to + (first + __builtin_ctzll(missing)) * line.to_step, size, fill);
    }
}

static int has_only_exact_integers(st_py_copied_axis line, const char *doubles) {
    for (int64_t i = 0; i < line.length; i++)
        if (fabs(*(const double *)(const void *)(doubles + i * line.to_step)) >= 0x1p53) return 0;
    return 1;
}

/* ---- Blocks ---- */

/* Converts the axes from `axis` on. The last one is the line. */
static int convert_lines(const st_py_conversion *block, int32_t axis, int64_t size, const char *from, const uint8_t *mask, char *to) {
    const st_py_copied_axis along = block->axes[axis];
    if (axis < block->dims - 1) {
        int is_exact = 1;
        for (int64_t i = 0; i < along.length; i++) {
            const uint8_t *own_mask = mask != NULL ? mask + i * along.mask_step : NULL;
            is_exact &= convert_lines(block, axis + 1, size, from + i * along.from_step, own_mask, to + i * along.to_step);
        }
        return is_exact;
    }
    const int widens = block->from_dtype != block->to_dtype;
    if (widens)
        widen_line(along, block->from_dtype, from, to);
    else if (block->is_swapped)
        swap_line(along, size, from, to);
    else
        copy_line(along, size, from, to);
    if (mask != NULL || block->validity != NULL) fill_line(block, along, size, mask, to);
    const int may_round = widens && (block->from_dtype == ST_I64 || block->from_dtype == ST_U64);
    return !may_round || has_only_exact_integers(along, to);
}

static int64_t element_count(const st_py_conversion *conversion) {
    int64_t count = 1;
    for (int32_t i = 0; i < conversion->dims; i++) count *= conversion->axes[i].length;
    return count;
}

static int32_t longest_axis(const st_py_conversion *block) {
    int32_t longest = 0;
    for (int32_t i = 1; i < block->dims; i++)
        if (block->axes[i].length > block->axes[longest].length) longest = i;
    return longest;
}

static int32_t axis_to_halve(const st_py_conversion *block) {
    int32_t chosen = 0;
    int64_t farthest = -1;
    for (int32_t i = 0; i < block->dims; i++) {
        const st_py_copied_axis *axis = &block->axes[i];
        const int64_t reach = axis->length * Py_MIN(llabs(axis->from_step), axis->to_step);
        if (axis->length < 2 || reach <= farthest) continue;
        chosen = i;
        farthest = reach;
    }
    return chosen;
}

/* Keeps the positions [first, end) of an axis. */
static void narrow(st_py_conversion *block, int32_t number, int64_t first, int64_t end) {
    st_py_copied_axis *axis = &block->axes[number];
    block->from += first * axis->from_step;
    block->to += first * axis->to_step;
    if (block->mask != NULL) block->mask += first * axis->mask_step;
    block->first_bit += first;
    axis->length = end - first;
}

static void swap_axes(st_py_conversion *block, int32_t a, int32_t b) {
    const st_py_copied_axis moved = block->axes[a];
    block->axes[a] = block->axes[b];
    block->axes[b] = moved;
}

/* Changes *block. */
static int convert_block(st_py_conversion *block) {
    int is_exact = 1;
    while (element_count(block) > BLOCK_ELEMENTS) {
        const int32_t axis = axis_to_halve(block);
        const int64_t length = block->axes[axis].length;
        st_py_conversion half = *block;
        narrow(&half, axis, 0, length / 2);
        narrow(block, axis, length / 2, length);
        is_exact &= convert_block(&half);
    }
    /* A short last axis, such as the channels of an image, would not pay for the call of each line. */
    if (block->axes[block->dims - 1].length < MIN_LINE) swap_axes(block, longest_axis(block), block->dims - 1);
    return convert_lines(block, 0, st_dtype_size(block->to_dtype), block->from, block->mask, block->to) && is_exact;
}

/*
 * Swaps the bytes of a few columns of a table, each of which becomes contiguous. Only the first column of a block would wait for memory,
 * which would be idle during the others. So the strips are short, and each prefetches later rows.
 */
static void swap_columns(const st_py_conversion *table) {
    enum { STRIP_ROWS = 16, ROWS_AHEAD = 64, CACHE_LINE = 64 };
    const st_py_copied_axis columns = table->axes[0], rows = table->axes[1];
    const int64_t size = st_dtype_size(table->to_dtype), last_column = (columns.length - 1) * columns.from_step;
    for (int64_t first = 0; first < rows.length; first += STRIP_ROWS) {
        const st_py_copied_axis strip = {Py_MIN(STRIP_ROWS, rows.length - first), rows.from_step, rows.to_step, 0};
        const char *from = table->from + first * rows.from_step;
        char *to = table->to + first * rows.to_step;
        for (int64_t row = ROWS_AHEAD; row < Py_MIN(ROWS_AHEAD + STRIP_ROWS, rows.length - first); row++) {
            const char *later = from + row * rows.from_step;
            __builtin_prefetch(later, 0, 2);
            for (int64_t at = last_column; at > CACHE_LINE / 2; at -= CACHE_LINE) __builtin_prefetch(later + at, 0, 2);
        }
        for (int64_t i = 0; i < columns.length; i++) swap_line(strip, size, from + i * columns.from_step, to + i * columns.to_step);
    }
}

static int is_swapped_transposition(const st_py_conversion *block) {
    if (!block->is_swapped || block->mask != NULL || block->dims != 2) return 0;
    return llabs(block->axes[0].from_step) < llabs(block->axes[1].from_step);
}

static int are_adjacent(st_py_copied_axis outer, st_py_copied_axis inner) {
    return outer.from_step == inner.from_step * inner.length && outer.to_step == inner.to_step * inner.length &&
           outer.mask_step == inner.mask_step * inner.length;
}

/* Sorts the axes in the order of the target, and merges those that are adjacent everywhere. At least one remains. */
static void simplify(st_py_conversion *whole) {
    st_py_copied_axis *axes = whole->axes;
    for (int32_t i = 1; i < whole->dims; i++)
        for (int32_t at = i; at > 0 && axes[at - 1].to_step < axes[at].to_step; at--) swap_axes(whole, at - 1, at);
    int32_t kept = 0;
    for (int32_t i = 0; i < whole->dims; i++) {
        st_py_copied_axis next = axes[i];
        if (next.length == 1) continue;
        if (kept > 0 && are_adjacent(axes[kept - 1], next)) next.length *= axes[--kept].length;
        axes[kept++] = next;
    }
    if (kept == 0) axes[kept++] = (st_py_copied_axis){.length = 1};
    whole->dims = kept;
}

/* Converts one of 2^depth parts. The bits of its number say which half to take at each level. */
static int convert_part(const st_py_conversion *conversion, int64_t part, int32_t depth) {
    st_py_conversion block = *conversion;
    if (element_count(&block) == 0) return 1;
    simplify(&block);
    while (depth-- > 0) {
        const int32_t axis = axis_to_halve(&block);
        const int64_t length = block.axes[axis].length;
        if ((part >> depth) & 1)
            narrow(&block, axis, length / 2, length);
        else
            narrow(&block, axis, 0, length / 2);
    }
    if (!is_swapped_transposition(&block)) return convert_block(&block);
    swap_columns(&block);
    return 1;
}

int st_py_convert_here(const st_py_conversion *conversion) { return convert_part(conversion, 0, 0); }

/* ---- Threads ---- */

typedef struct parallel_job {
    const st_py_conversion *conversions;
    int32_t depth; /* each conversion has 2^depth tasks */
    _Atomic int is_exact;
} parallel_job;

static void run_task(void *argument, int64_t task) {
    parallel_job *job = argument;
    if (!convert_part(&job->conversions[task >> job->depth], task, job->depth)) job->is_exact = 0;
}

int st_py_convert(st_py_state *state, const st_py_conversion *conversions, int64_t count) {
    parallel_job job = {.conversions = conversions, .is_exact = 1};
    int64_t total = 0, largest = 0;
    for (int64_t i = 0; i < count; i++) {
        total += element_count(&conversions[i]);
        largest = Py_MAX(largest, element_count(&conversions[i]));
    }
    if (total / 2 < TASK_ELEMENTS) {
        for (int64_t i = 0; i < count; i++) run_task(&job, i);
        return job.is_exact;
    }
    st_py_context *context = st_py_context_enter_here(state);
    if (context == NULL) return -1;
    st_context *engine = st_py_context_engine(context);
    const int64_t max_part = Py_MAX(total / st_context_threads(engine) / TASKS_PER_THREAD, TASK_ELEMENTS);
    while (largest >> job.depth > max_part) job.depth++;
    PyThreadState *thread = PyEval_SaveThread();
    const st_status status = st_parallel_for(engine, count << job.depth, run_task, &job);
    return st_py_end_call(state, context, thread, status) < 0 ? -1 : job.is_exact;
}

/* ---- Descriptions ---- */

st_py_conversion st_py_conversion_of(const st_py_array *array, st_dtype dtype, char *to, const int64_t *strides) {
    st_py_conversion conversion = {.from = array->data, .from_dtype = array->dtype, .to_dtype = dtype, .dims = array->dims};
    conversion.to = to;
    for (int32_t i = 0; i < array->dims; i++)
        conversion.axes[i] = (st_py_copied_axis){.length = array->shape[i],
                                                 .from_step = array->strides[i] * st_dtype_size(array->dtype),
                                                 .to_step = strides[i] * st_dtype_size(dtype)};
    return conversion;
}

void st_py_strides_like(const st_py_array *array, int64_t *strides) {
    for (int32_t i = 0; i < array->dims; i++) {
        strides[i] = 1;
        for (int32_t j = 0; j < array->dims; j++) {
            const int64_t own = llabs(array->strides[i]), other = llabs(array->strides[j]);
            if (other < own || (other == own && j > i)) strides[i] *= Py_MAX(array->shape[j], 1);
        }
    }
}

uint64_t st_py_missing_bits(st_dtype dtype) {
    switch (dtype) {
        case ST_F16: return 0x7E00;
        case ST_BF16: return 0x7FC0;
        case ST_F32: return 0x7FC00000;
        case ST_F64: return UINT64_C(0x7FF8000000000000);
        default: return UINT64_C(1) << 63;
    }
}
