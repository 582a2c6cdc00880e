/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* sketch_add.c - adds elements to a sketch, and merges sketches. */
#include "base/fail.h"
#include "base/fp_env.h"
#include "base/inline.h"
#include "base/memory.h"
#include "base/tasks.h"
#include "sketch/sketch_bins.h"

enum { PIECE = 256 }; /* elements that become doubles at a time */

static float float_of_bits(uint32_t word) {
    float number;
    memcpy(&number, &word, sizeof number);
    return number;
}

/* As st_narrow_widen, which takes five times as long as counting does. */
static float float_of_half(uint16_t half) {
    const uint32_t size = half & 0x7fffu, sign = (uint32_t)(half & 0x8000u) << 16;
    if (size < 0x400) return (float)size * float_of_bits(sign | (127 - 24) << 23);
    return float_of_bits(sign | ((size << 13) + ((size < 0x7c00 ? 127u - 15 : 255u - 31) << 23)));
}

#define WIDEN(type, number)                                                                                                                \
    for (int64_t i = 0; i < count; i++) {                                                                                                  \
        const type element = ((const type *)from)[(first + i) * stride];                                                                   \
        to[i] = (double)(number);                                                                                                          \
    }                                                                                                                                      \
    break

INLINE void widen(st_dtype dtype, const void *from, int64_t first, int64_t count, int64_t stride, double *to) {
    switch (dtype) {
        case ST_F32: WIDEN(float, element);
        case ST_F64: WIDEN(double, element);
        case ST_F16: WIDEN(uint16_t, float_of_half(element));
        case ST_BF16: WIDEN(uint16_t, float_of_bits((uint32_t)element << 16));
        case ST_I8: WIDEN(int8_t, element);
        case ST_U8: WIDEN(uint8_t, element);
        case ST_I16: WIDEN(int16_t, element);
        case ST_U16: WIDEN(uint16_t, element);
        case ST_I32: WIDEN(int32_t, element);
        case ST_U32: WIDEN(uint32_t, element);
        case ST_I64: WIDEN(int64_t, element);
        default: WIDEN(uint64_t, element);
    }
}

/* Writes the next piece of elements first to end as doubles, and returns how many these are. */
static int64_t next_piece(st_dtype dtype, const void *elements, int64_t first, int64_t end, int64_t stride, double *numbers) {
    const int64_t count = end - first < PIECE ? end - first : PIECE;
    if (stride == 1)
        widen(dtype, elements, first, count, 1, numbers);
    else
        widen(dtype, elements, first, count, stride, numbers);
    return count;
}

/* Notes a number that is not between the least and the greatest so far. Returns whether it is finite, and so has a bin. */
static int note_outlier(st_sketch_totals *totals, double number) {
    if (!isfinite(number)) {
        ++*(isnan(number) ? &totals->nans : number < 0 ? &totals->minus_infinities : &totals->plus_infinities);
        return 0;
    }
    if (number == 0) number = 0; /* not -0, or the bytes would tell which zero came first */
    if (number < totals->least) totals->least = number;
    if (number > totals->greatest) totals->greatest = number;
    return 1;
}

/* Returns how many it counted: fewer where memory ran out. */
static int64_t count_numbers(st_sketch *sketch, const double *numbers, int64_t count) {
    st_sketch own = *sketch; /* no count can alias a copy, which so stays in registers */
    for (int64_t i = 0; i < count; i++) {
        const double number = numbers[i];
        if (__builtin_expect(!(number >= own.totals.least && number <= own.totals.greatest), 0)) {
            if (!note_outlier(&sketch->totals, number)) continue;
            own.totals.least = sketch->totals.least;
            own.totals.greatest = sketch->totals.greatest;
        }
        const int64_t bin = st_sketch_bin_of(number, own.bits);
        int64_t *counted = st_sketch_count_at(&own, bin);
        if (__builtin_expect(counted == NULL, 0)) {
            counted = st_sketch_make_count(sketch, bin);
            if (counted == NULL) return i;
            own = *sketch;
        }
        ++*counted;
    }
    return count;
}

/* Takes elements out of their bins again. */
static void take_back(st_sketch *sketch, st_dtype dtype, const void *elements, int64_t count, int64_t stride) {
    double numbers[PIECE];
    for (int64_t first = 0; first < count; first += PIECE) {
        const int64_t here = next_piece(dtype, elements, first, count, stride, numbers);
        for (int64_t i = 0; i < here; i++) {
            int64_t *counted = isfinite(numbers[i]) ? st_sketch_count_at(sketch, st_sketch_bin_of(numbers[i], sketch->bits)) : NULL;
            if (counted != NULL) --*counted;
        }
    }
}

static st_status check_room(const st_sketch *sketch, int64_t more) {
    if (more <= INT64_MAX - sketch->totals.count) return ST_OK;
    return st_fail(ST_E_RANGE, "the sketch has %lld elements, and cannot count %lld more", (long long)sketch->totals.count,
                   (long long)more);
}

static st_status add_serially(st_sketch *sketch, st_dtype dtype, const void *elements, int64_t count, int64_t stride) {
    const st_sketch_totals before = sketch->totals;
    double numbers[PIECE];
    for (int64_t first = 0; first < count; first += PIECE) {
        const int64_t here = next_piece(dtype, elements, first, count, stride, numbers), counted = count_numbers(sketch, numbers, here);
        if (counted == here) continue;
        take_back(sketch, dtype, elements, first + counted, stride);
        sketch->totals = before;
        return ST_E_MEMORY;
    }
    sketch->totals.count += count;
    return ST_OK;
}

/* ---- Long arrays. Each thread fills a sketch of its own ---- */

enum { ITEM = 1 << 14, MIN_SHARE = 1 << 16, SHARE_PER_OCTAVE_BIN = 128 };

typedef struct shared_array {
    const st_sketch *sketch;
    st_dtype dtype;
    const char *elements;
    int64_t count, stride;
    st_sketch **parts; /* by worker; NULL until its first item */
} shared_array;

static st_status add_item(void *argument, int64_t item, int32_t worker) {
    const shared_array *array = argument;
    const int64_t first = item * ITEM, count = array->count - first < ITEM ? array->count - first : ITEM;
    st_sketch **part = &array->parts[worker];
    if (*part == NULL && st_sketch_make(st_context_of(array->sketch->resources), array->sketch->bits, part) != ST_OK) return ST_E_MEMORY;
    return add_serially(*part, array->dtype, array->elements + first * array->stride * st_dtype_size(array->dtype), count, array->stride);
}

/* The parts are merged with each other first, so that a failure leaves the sketch as it was. */
static st_status add_in_parallel(st_sketch *sketch, shared_array *array, st_workers workers) {
    const size_t bytes = (size_t)workers.threads * sizeof(st_sketch *);
    array->parts = st_allocate_zeroed(&sketch->resources->host, bytes);
    if (array->parts == NULL) return st_fail(ST_E_MEMORY, "no memory for the sketches of %d threads", workers.threads);
    st_status status = st_run_tasks(workers, (array->count - 1) / ITEM + 1, add_item, array);
    st_sketch *sum = NULL;
    for (int32_t i = 0; i < workers.threads; i++) {
        if (sum == NULL) {
            sum = array->parts[i];
            continue;
        }
        if (status == ST_OK && array->parts[i] != NULL) status = st_sketch_merge(sum, array->parts[i]);
        st_sketch_close(array->parts[i]);
    }
    if (status == ST_OK) status = st_sketch_merge(sketch, sum);
    st_sketch_close(sum);
    st_release(&sketch->resources->host, array->parts, bytes);
    return status;
}

/* ---- The public functions ---- */

st_status st_sketch_add(st_sketch *sketch, st_dtype dtype, const void *elements, int64_t count, int64_t stride) {
    ST_PLAIN_FLOATS;
    const int64_t size = st_dtype_size(dtype);
    int64_t reach;
    if (sketch == NULL) return st_fail(ST_E_ARGUMENT, "sketch is NULL");
    if (size == 0) return st_fail(ST_E_ARGUMENT, "dtype is %d, which is not a dtype", dtype);
    if (count < 0) return st_fail(ST_E_ARGUMENT, "count is %lld; it must not be negative", (long long)count);
    if (count == 0) return ST_OK;
    if (elements == NULL || (uintptr_t)elements % (uintptr_t)size != 0)
        return st_fail(ST_E_ARGUMENT, "elements is NULL, or not aligned to its %lld bytes", (long long)size);
    if (__builtin_mul_overflow(count - 1, stride, &reach) || __builtin_mul_overflow(reach, size, &reach))
        return st_fail(ST_E_ARGUMENT, "stride is %lld; %lld such elements exceed the address space", (long long)stride, (long long)count);
    if (check_room(sketch, count) != ST_OK) return ST_E_RANGE;
    const int64_t share = (int64_t)SHARE_PER_OCTAVE_BIN << sketch->bits; /* a thread's elements must pay for its bins */
    const st_workers workers = st_workers_for(st_workers_of(sketch->resources, 0), count, share > MIN_SHARE ? share : MIN_SHARE);
    if (workers.threads == 1) return add_serially(sketch, dtype, elements, count, stride);
    return add_in_parallel(sketch, &(shared_array){sketch, dtype, elements, .count = count, .stride = stride}, workers);
}

st_status st_sketch_add_omitting_nan(st_sketch *sketch, st_dtype dtype, const void *elements, int64_t count, int64_t stride) {
    const int64_t earlier_nans = sketch == NULL ? 0 : sketch->totals.nans;
    const st_status status = st_sketch_add(sketch, dtype, elements, count, stride);
    if (sketch == NULL || status != ST_OK) return status;
    sketch->totals.count -= sketch->totals.nans - earlier_nans;
    sketch->totals.nans = earlier_nans;
    return ST_OK;
}

st_status st_sketch_merge(st_sketch *sketch, const st_sketch *other) {
    ST_PLAIN_FLOATS;
    if (sketch == NULL || other == NULL) return st_fail(ST_E_ARGUMENT, "sketch or other is NULL");
    if (other->bits != sketch->bits)
        return st_fail(ST_E_ARGUMENT, "other has an error of %g, and this sketch one of %g; create both with the same error",
                       ldexp(0.5, -other->bits), ldexp(0.5, -sketch->bits));
    const st_sketch_totals more = other->totals;
    if (check_room(sketch, more.count) != ST_OK) return ST_E_RANGE;
    /* All pages are made before a count changes, so that a failure changes none. */
    for (int64_t page = 0; page < other->page_count; page++)
        if (other->pages[page] != NULL && st_sketch_make_count(sketch, (other->first_page + page) * ST_SKETCH_PAGE) == NULL)
            return ST_E_MEMORY;
    for (int64_t page = 0; page < other->page_count; page++) {
        const int64_t *from = other->pages[page];
        if (from == NULL) continue;
        int64_t *to = sketch->pages[other->first_page + page - sketch->first_page];
        for (int64_t i = 0; i < ST_SKETCH_PAGE; i++) to[i] += from[i];
    }
    st_sketch_totals *totals = &sketch->totals;
    totals->count += more.count;
    totals->nans += more.nans;
    totals->minus_infinities += more.minus_infinities;
    totals->plus_infinities += more.plus_infinities;
    totals->least = fmin(totals->least, more.least);
    totals->greatest = fmax(totals->greatest, more.greatest);
    return ST_OK;
}
