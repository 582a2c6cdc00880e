/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* exact_rows.c - reads database rows in place, and compares them in double precision. */
#include <float.h>
#include <math.h>
#include <string.h>

#include "base/fail.h"
#include "base/inline.h"
#include "base/memory.h"
#include "base/min_max.h"
#include "nearest/row_norms.h"
#include "nearest/search_state.h"
#include "rank/element_number.h"

/* size is a constant wherever this is used. */
INLINE void gather(const size_t size, const char *from, int64_t step, size_t count, char *to) {
    for (size_t i = 0; i < count; i++) memcpy(to + i * size, from + (int64_t)i * step, size);
}

/* Copies a strided vector to `space`, and returns that. */
static const char *pack_vector(const st_nearest_search *search, int64_t size, const char *from, int64_t stride, void *space) {
    const size_t cols = search->cols;
    if (size == 8)
        gather(8, from, 8 * stride, cols, space);
    else if (size == 4)
        gather(4, from, 4 * stride, cols, space);
    else if (size == 2)
        gather(2, from, 2 * stride, cols, space);
    else
        gather(1, from, stride, cols, space);
    return space;
}

static const char *pack_row(const st_searcher *searcher, uint32_t number) {
    const st_part *part = searcher->part;
    const st_nearest_request *request = &part->search->request;
    const char *from = st_part_row(part, number, request->row_stride * part->search->element_size);
    if (request->col_stride == 1) return from;
    return pack_vector(part->search, part->search->element_size, from, request->col_stride, searcher->packed);
}

/* A row as floats, of a type that is not wide. */
static const float *narrow_row(const st_searcher *searcher, uint32_t number, float *space) {
    const st_nearest_search *search = searcher->part->search;
    const char *from = pack_row(searcher, number);
    if (search->request.dtype == ST_F32 && from != (const char *)searcher->packed) return (const float *)(const void *)from;
    search->exact->widen(search->request.dtype, search->cols, from, space);
    return space;
}

const double *st_wide_row_at(const st_searcher *searcher, uint32_t number, double *space) {
    const st_nearest_search *search = searcher->part->search;
    const char *from = pack_row(searcher, number);
    if (search->request.dtype == ST_F64 && from != (const char *)searcher->packed) return (const double *)(const void *)from;
    search->exact->widen_fully(search->request.dtype, search->cols, from, space);
    return space;
}

void st_rows_at(const st_searcher *searcher, const uint32_t *numbers, size_t count, const double *origin, const float **rows) {
    const st_part *part = searcher->part;
    const st_nearest_search *search = part->search;
    const int is_moved = origin != NULL || search->is_wide;
    if (!is_moved && search->request.dtype == ST_F32 && part->table == NULL &&
        search->request.col_stride == 1) { /* asking for each takes as long as a short row */
        for (size_t i = 0; i < count; i++) rows[i] = (const float *)(const void *)part->rows + numbers[i] * search->request.row_stride;
        return;
    }
    for (size_t i = 0; i < count; i++) {
        float *space = searcher->gathered + i * search->cols;
        rows[i] = is_moved ? space : narrow_row(searcher, numbers[i], space);
        if (is_moved)
            search->exact->move(search->cols, st_wide_row_at(searcher, numbers[i], searcher->wide), origin != NULL ? origin : part->centre,
                                (double)part->scale, space);
    }
}

double st_take_query(st_searcher *searcher, size_t query) {
    const st_nearest_search *search = searcher->part->search;
    const st_nearest_request *request = &search->request;
    const char *from = search->queries + (int64_t)query * request->query_stride * search->query_element_size;
    const void *row = searcher->query;
    double squares = 0;
    if (request->query_col_stride != 1)
        from = pack_vector(search, search->query_element_size, from, request->query_col_stride, searcher->packed);
    search->exact->widen_fully(search->query_dtype, search->cols, from, searcher->query);
    for (size_t col = search->cols; col < search->padded; col++) searcher->query[col] = 0;
    if (request->metric == ST_NEAREST_COSINE) search->exact->sums(ST_SQUARES, 1, search->cols, NULL, &row, 1, &squares);
    searcher->taken = query;
    return squares;
}

void st_offer(st_best *best, size_t k, st_wide row) {
    if (best->count < k) {
        best->rows[best->count++] = row;
        if (best->count == k && k > 1) st_wide_heap_build(best->rows, k);
    } else if (st_wide_before(row, best->rows[0])) {
        st_wide_heap_replace(best->rows, k, row);
    }
}

void st_keep_row(st_searcher *searcher, st_wide row, st_best *best) {
    const st_nearest_search *search = searcher->part->search;
    if (row.key == search->order.nan_key && !search->keeps_nan) return;
    if (st_has_own_rows(search) && !st_is_own_row(search, searcher->taken, (int64_t)row.index)) return;
    if (search->is_within)
        st_keep_found(searcher, row);
    else
        st_offer(best, search->k, row);
}

/* The largest magnitude of a vector's elements, ignoring NaN. */
static double largest_of(size_t cols, const double *vector) {
    double largest = 0;
    for (size_t col = 0; col < cols; col++)
        if (fabs(vector[col]) > largest) largest = fabs(vector[col]);
    return largest;
}

double st_squared_norm(const st_exact_kernels *exact, size_t cols, const double *vector) {
    const void *elements = vector;
    double squares;
    exact->sums(ST_SQUARES, 1, cols, NULL, &elements, 1, &squares);
    return squares == 0 && largest_of(cols, vector) > 0 ? DBL_TRUE_MIN : squares;
}

st_status st_nearest_measure(const st_resources *resources, st_dtype dtype, int64_t rows, int64_t cols, const void *vectors,
                             double *squares) {
    const st_exact_kernels *exact = st_exact_kernels_for(resources->isa);
    const int is_in_place = dtype == ST_F32 || dtype == ST_F64;
    const size_t bytes = (size_t)cols * sizeof(double);
    double *space = is_in_place ? NULL : st_allocate(&resources->host, bytes);
    if (!is_in_place && space == NULL) return st_fail(ST_E_MEMORY, "no memory for a vector of %lld numbers", (long long)cols);
    for (int64_t row = 0; row < rows; row++) {
        const void *elements = (const char *)vectors + row * cols * st_dtype_size(dtype);
        if (!is_in_place) {
            exact->widen_fully(dtype, (size_t)cols, elements, space);
            elements = space;
        }
        if (dtype == ST_F32)
            exact->sums(ST_SQUARES, 0, (size_t)cols, NULL, &elements, 1, &squares[row]);
        else
            squares[row] = st_squared_norm(exact, (size_t)cols, elements);
    }
    st_release(&resources->host, space, bytes);
    return ST_OK;
}

double st_part_element(const st_part *part, int64_t row, size_t col) {
    const st_nearest_search *search = part->search;
    const st_nearest_request *request = &search->request;
    const char *elements = st_part_row(part, (uint32_t)(row - part->first), request->row_stride * search->element_size);
    return st_element_load(request->dtype, elements + (int64_t)col * request->col_stride * search->element_size);
}

double st_bias_at(const st_part *part, uint32_t number) {
    const st_dtype dtype = part->search->request.dtype;
    double bias;
    part->search->exact->widen_fully(dtype, 1, part->bias + (int64_t)number * st_dtype_size(dtype), &bias);
    return bias;
}

/* Gets rows for the exact sums. Candidates are scattered, so all their beginnings are prefetched before the first is needed. */
static void fetch_rows(const st_searcher *searcher, const uint32_t *numbers, size_t count, const void **rows) {
    enum { CACHE_LINE = 64, PREFETCHED_BYTES = 512 };
    const st_part *part = searcher->part;
    const st_nearest_search *search = part->search;
    const st_nearest_request *request = &search->request;
    const size_t bytes = st_min(search->cols * (size_t)search->element_size, PREFETCHED_BYTES);
    for (size_t i = 0; i < count; i++) {
        const char *row = st_part_row(part, numbers[i], request->row_stride * search->element_size);
        rows[i] = row;
        if (part->has_few_rows || request->col_stride != 1) continue;
        for (size_t at = 0; at < bytes; at += CACHE_LINE) __builtin_prefetch(row + at);
        __builtin_prefetch(row + bytes - 1);
    }
    if (request->col_stride == 1 && (request->dtype == ST_F32 || request->dtype == ST_F64)) return;
    for (size_t i = 0; i < count; i++)
        rows[i] = search->is_wide ? (const void *)st_wide_row_at(searcher, numbers[i], searcher->wide + i * search->cols)
                                  : narrow_row(searcher, numbers[i], searcher->gathered + i * search->cols);
}

/* Copies a vector, scaled by the power of two that brings its largest magnitude into [0.5, 1). Returns 0 instead if it is all zeros. */
static int rescale(size_t count, const double *vector, double *to) {
    const double largest = largest_of(count, vector);
    int exponent = 0;
    if (largest == 0) return 0;
    if (isfinite(largest)) (void)frexp(largest, &exponent);
    for (size_t i = 0; i < count; i++) to[i] = ldexp(vector[i], -exponent);
    return 1;
}

/* cosine_of for squared norms that are zero, not finite, or near overflow or underflow. */
static __attribute__((noinline)) double unusual_cosine(const st_searcher *searcher, uint32_t number, double product, double query_squares,
                                                       double row_squares) {
    /* The product with a zero vector is 0, or NaN if the other vector is not finite. So is the cosine. */
    const st_nearest_search *search = searcher->part->search;
    if (isnan(query_squares) || isnan(row_squares)) return (double)NAN;
    if ((row_squares == 0 && !search->is_wide) || (query_squares == 0 && !st_is_wide(search->query_dtype))) return product;
    double *query = searcher->rescaled, *row = query + search->padded;
    if (!rescale(search->cols, st_wide_row_at(searcher, number, row), row) || !rescale(search->padded, searcher->query, query))
        return product;

    const void *rows[] = {row, query};
    double squares[2];
    search->exact->sums(ST_PRODUCTS, 1, search->cols, query, rows, 1, &product);
    search->exact->sums(ST_SQUARES, 1, search->cols, NULL, rows, 2, squares);
    return product / sqrt(squares[0] * squares[1]);
}

/* The cosine of the current query and a row, from their product and their squared norms. */
INLINE double cosine_of(const st_searcher *searcher, uint32_t number, double product, double query_squares, double row_squares) {
    const double min_squares = 0x1p-960; /* terms that underflow are negligible beside this */
    const double both = query_squares * row_squares;
    if (query_squares >= min_squares && row_squares >= min_squares && both >= DBL_MIN && both <= DBL_MAX) return product / sqrt(both);
    return unusual_cosine(searcher, number, product, query_squares, row_squares);
}

void st_compare_exactly(st_searcher *searcher, double squares, const uint32_t *numbers, size_t count, st_best *best) {
    const st_part *part = searcher->part;
    const st_nearest_search *search = part->search;
    const st_exact_kernels *exact = search->exact;
    const int32_t metric = search->request.metric;
    const void *rows[ST_FILTER_COLS];
    double values[ST_FILTER_COLS], others[ST_FILTER_COLS];
    for (size_t done = 0; done < count; done += ST_FILTER_COLS) {
        const size_t now = count - done < ST_FILTER_COLS ? count - done : ST_FILTER_COLS;
        fetch_rows(searcher, numbers + done, now, rows);
        exact->sums(metric == ST_NEAREST_L2 ? ST_SQUARED_DIFFERENCES : ST_PRODUCTS, search->is_wide, search->cols, searcher->query, rows,
                    now, values);
        if (metric == ST_NEAREST_COSINE && part->squares == NULL)
            exact->sums(ST_SQUARES, search->is_wide, search->cols, NULL, rows, now, others);
        for (size_t i = 0; i < now; i++) {
            if (part->squares != NULL) others[i] = part->squares[numbers[done + i]];
            if (metric == ST_NEAREST_COSINE) values[i] = cosine_of(searcher, numbers[done + i], values[i], squares, others[i]);
            if (part->bias != NULL) values[i] += st_bias_at(part, numbers[done + i]);
            st_keep_row(searcher, (st_wide){st_key_of_value(search, values[i]), (uint64_t)(part->first + numbers[done + i])}, best);
        }
    }
}
