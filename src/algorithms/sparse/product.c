/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* product.c - st_sparse_product_topk: validates the call, and shares the rows among threads. See product_kernels.h for the algorithm. */
#include <math.h>

#include "base/checked.h"
#include "base/dispatch.h"
#include "base/fail.h"
#include "base/fp_env.h"
#include "base/memory.h"
#include "base/overlap.h"
#include "base/resources.h"
#include "base/struct_size.h"
#include "engine/default_context.h"
#include "engine/scratch.h"
#include "sparse/csr.h"
#include "sparse/product_kernels.h"

/* A listed term costs as much as scanning SCAN_RATIO columns, and a scan has a fixed cost of MIN_LISTED terms. Measured with AVX2. */
enum { SCAN_RATIO = 16, MIN_LISTED = 512 };

/* A second thread pays for its wake-up and its accumulator from about this many terms on. */
enum { MIN_SHARED = 1 << 15, ITEMS_PER_THREAD = 64 };

typedef struct job {
    const st_product *product;
    st_product_kernel *kernel;
    st_product_scratch *scratch; /* one per worker */
    int64_t rows_per_item;
    atomic_int is_invalid;
} job;

static void run_item(void *argument, int64_t item, int32_t worker) {
    job *all = argument;
    const int64_t first = item * all->rows_per_item, left = all->product->a.rows - first;
    if (atomic_load_explicit(&all->is_invalid, memory_order_relaxed)) return;
    st_product_scratch scratch = all->scratch[worker];
    if (!all->kernel(all->product, &scratch, first, first + (left < all->rows_per_item ? left : all->rows_per_item)))
        atomic_store(&all->is_invalid, 1);
    all->scratch[worker] = scratch;
}

static int32_t count_workers(const st_resources *resources, const st_product *product) {
    const st_csr *a = &product->a, *b = &product->b;
    const double terms = (double)a->stored * (1 + (double)b->stored / (double)(b->rows + 1)) + (double)a->rows * (double)product->k;
    return terms < (double)MIN_SHARED + (double)b->cols / 4 ? 1 : a->rows < resources->threads ? (int32_t)a->rows : resources->threads;
}

static uint64_t in_cache_lines(uint64_t bytes) { return (bytes + 63) / 64 * 64; }

/* The kernels only notice that a matrix is invalid. This finds the first cause, so the message does not depend on the threads. */
static st_status explain_invalid(const st_csr *a, const st_csr *b) {
    st_status status = st_csr_check_entries(a, "a", 0);
    if (status == ST_OK) status = st_csr_check_entries(b, "b", 0);
    return status == ST_OK ? st_fail(ST_E_ARGUMENT, "a or b changed during the call") : status;
}

static st_status multiply(st_context *context, st_product *product) {
    const st_resources *resources = st_resources_of(context);
    const st_product_kernels *kernels =
        ST_FOR_ISA(resources->isa, &st_product_portable, &st_product_portable, &st_product_avx2, &st_product_avx2);
    const int64_t rows = product->a.rows, cols = product->b.cols;
    if (cols > INT32_MAX - ST_PRODUCT_PADDING)
        return st_fail(ST_E_UNSUPPORTED, "b has %lld columns and too many entries; split its columns into blocks", (long long)cols);
    product->max_listed = MIN_LISTED + cols / SCAN_RATIO;

    const int32_t workers = count_workers(resources, product);
    const int64_t kept = product->k < cols ? product->k : cols;
    const uint64_t size = (uint64_t)st_dtype_size(product->b.dtype);
    const uint64_t capacity =
        (uint64_t)(product->max_listed > 2 * kept ? product->max_listed : 2 * kept) + 2 * (uint64_t)ST_PRODUCT_PADDING;
    const uint64_t sums = in_cache_lines((uint64_t)(cols + ST_PRODUCT_PADDING) * size), keys = in_cache_lines(capacity * size);
    const uint64_t search_marks = st_needs_marks(&product->search, 0) ? in_cache_lines((uint64_t)cols + 1) : 0;
    const uint64_t leave_out_marks = st_needs_marks(&product->leave_out, 1) ? in_cache_lines((uint64_t)cols + 1) : 0;
    const uint64_t before_marks = sums + 2 * keys + in_cache_lines(capacity * sizeof(st_wide));
    const uint64_t per_worker = before_marks + search_marks + leave_out_marks;
    const uint64_t bytes = (per_worker + sizeof(st_product_scratch)) * (uint64_t)workers + 63;
    st_product_scratch *scratch = bytes < SIZE_MAX / 2 ? st_scratch_acquire(context, (size_t)bytes) : NULL;
    if (scratch == NULL) return st_fail(ST_E_MEMORY, "no memory for %llu bytes of scratch per thread", (unsigned long long)per_worker);
    char *memory = (char *)(scratch + workers);
    memory += (0 - (uintptr_t)memory) % 64;
    for (int32_t i = 0; i < workers; i++, memory += per_worker) {
        scratch[i] = (st_product_scratch){
            .sums = memory, .keys = memory + sums, .columns = memory + sums + keys, .entries = (void *)(memory + sums + 2 * keys)};
        if (search_marks > 0) scratch[i].marks[0] = (uint8_t *)memory + before_marks;
        if (leave_out_marks > 0) scratch[i].marks[1] = (uint8_t *)memory + before_marks + search_marks;
    }

    job all = {product, product->b.dtype == ST_F32 ? kernels->f32 : kernels->f64, scratch, rows / workers / ITEMS_PER_THREAD + 1, 0};
    const int is_done = st_pool_run_stoppable(resources->pool, workers, (rows - 1) / all.rows_per_item + 1, run_item, &all);
    st_scratch_release(context, scratch);
    return !is_done ? st_stopped() : atomic_load(&all.is_invalid) ? explain_invalid(&product->a, &product->b) : ST_OK;
}

/* Numbers the columns that b uses from 0, in order, and writes the new `indices`. Afterward, entries[i].key is column i's old number. */
static int64_t renumber_columns(const st_csr *b, st_wide *entries, void *indices) {
    const int is_64_bit = b->index_dtype == ST_I64;
    int64_t used = 0;
    for (int64_t i = 0; i < b->stored; i++) entries[i] = (st_wide){(uint64_t)st_csr_index(b->indices, is_64_bit, i), (uint64_t)i};
    st_wide_sort(entries, (size_t)b->stored);
    for (int64_t i = 0; i < b->stored; i++) {
        if (used == 0 || entries[i].key != entries[used - 1].key) entries[used++].key = entries[i].key;
        if (is_64_bit)
            ((int64_t *)indices)[entries[i].index] = used - 1;
        else
            ((int32_t *)indices)[entries[i].index] = (int32_t)(used - 1);
    }
    return used;
}

/* Writes a filter's list in the new numbers, with -1 for the columns that b does not use, and makes the filter use it. */
static void renumber_filter(const st_wide *entries, int64_t used, st_column_filter *filter, int64_t *columns) {
    if (filter->columns == NULL) return;
    for (int64_t i = 0; i < filter->count; i++) {
        const uint64_t column = (uint64_t)filter->columns[i];
        int64_t low = 0;
        for (int64_t high = used; low < high;) {
            const int64_t middle = low + (high - low) / 2;
            if (entries[middle].key < column)
                low = middle + 1;
            else
                high = middle;
        }
        columns[i] = low < used && entries[low].key == column ? low : -1;
    }
    filter->columns = columns;
}

/* For a b with far more columns than entries, such as hashed ids, whose accumulator would be larger than the input. */
static st_status multiply_renumbered(st_context *context, st_product *product) {
    const st_host *host = &st_resources_of(context)->host;
    st_csr *b = &product->b;
    st_status status = st_csr_check_entries(b, "b", 0);
    if (status != ST_OK) return status;
    const uint64_t listed = (uint64_t)product->search.count + (uint64_t)product->leave_out.count;
    const uint64_t bytes = (uint64_t)(b->stored + 1) * (sizeof(st_wide) + sizeof(int64_t)) + listed * sizeof(int64_t);
    st_wide *entries = bytes < SIZE_MAX / 2 ? st_allocate(host, (size_t)bytes) : NULL;
    if (entries == NULL) return st_fail(ST_E_MEMORY, "no memory to renumber the columns of b's %lld entries", (long long)b->stored);
    b->cols = renumber_columns(b, entries, entries + b->stored);
    b->indices = entries + b->stored;
    int64_t *lists = (int64_t *)(void *)(entries + b->stored) + b->stored;
    renumber_filter(entries, b->cols, &product->search, lists);
    renumber_filter(entries, b->cols, &product->leave_out, lists + product->search.count);
    status = multiply(context, product);
    for (int64_t i = 0; status == ST_OK && !st_is_stopped() && i < product->a.rows; i++)
        for (int64_t *column = product->columns + i * product->k, j = 0; j < product->k && column[j] >= 0; j++)
            column[j] = (int64_t)entries[column[j]].key;
    st_release(host, entries, (size_t)bytes);
    return status;
}

static st_status check_product(const st_csr *a, const st_csr *b, int64_t k, double threshold, const void *values, const int64_t *columns) {
    int64_t count;
    st_status status = st_csr_check_fields(a, "a");
    if (status == ST_OK) status = st_csr_check_fields(b, "b");
    if (status != ST_OK) return status;
    if (a->dtype != b->dtype || (a->dtype != ST_F32 && a->dtype != ST_F64))
        return st_fail(ST_E_ARGUMENT, "a.dtype is %d and b.dtype is %d; both must be ST_F32, or both ST_F64", a->dtype, b->dtype);
    if (a->cols != b->rows)
        return st_fail(ST_E_ARGUMENT, "a has %lld columns, but b has %lld rows", (long long)a->cols, (long long)b->rows);
    if (k < 0 || k > b->cols || !st_multiply_i64(a->rows, k, &count))
        return st_fail(ST_E_ARGUMENT, "k is %lld; it must be between 0 and b's %lld columns", (long long)k, (long long)b->cols);
    if (isnan(threshold)) return st_fail(ST_E_ARGUMENT, "threshold is NaN; -INFINITY leaves out nothing");
    status = st_csr_check_outputs(a, count, values, columns);
    return status == ST_OK ? st_csr_check_outputs(b, count, values, columns) : status;
}

static st_status check_list(const st_column_filter *filter, const char *name, int64_t rows, int64_t cols) {
    for (int64_t i = 0; i < filter->count; i++)
        if (filter->columns[i] < 0 || filter->columns[i] >= cols)
            return st_fail(ST_E_ARGUMENT, "%s[%lld] is %lld; columns are numbered from 0 to %lld", name, (long long)i,
                           (long long)filter->columns[i], (long long)cols - 1);
    for (int64_t row = 0, start = 0; filter->ends != NULL && row < rows; start = filter->ends[row++])
        if (filter->ends[row] < start || filter->ends[row] > filter->count)
            return st_fail(ST_E_ARGUMENT, "%s.ends[%lld] is %lld; it must be between %lld and %lld", name, (long long)row,
                           (long long)filter->ends[row], (long long)start, (long long)filter->count);
    return ST_OK;
}

static st_status check_filter(const st_product *product, const st_column_filter *filter, const char *name) {
    const int64_t rows = product->a.rows, cols = product->b.cols;
    int64_t mask_bytes, list_bytes;
    if (filter->columns == NULL && (filter->count != 0 || filter->ends != NULL))
        return st_fail(ST_E_ARGUMENT, "%s has a count or ends, but its columns are NULL", name);
    if (filter->columns != NULL && filter->mask != NULL) return st_fail(ST_E_ARGUMENT, "%s has columns and a mask; give one of them", name);
    if (filter->count < 0 || !st_multiply_i64(filter->count, sizeof *filter->columns, &list_bytes))
        return st_fail(ST_E_ARGUMENT, "%s.count is %lld, which is impossible", name, (long long)filter->count);
    if ((filter->mask_stride != 0 && filter->mask_stride != cols) || !st_multiply_i64(rows, filter->mask_stride, &mask_bytes))
        return st_fail(ST_E_ARGUMENT, "%s.mask_stride is %lld; use 0, or b's %lld columns", name, (long long)filter->mask_stride,
                       (long long)cols);

    st_piece pieces[] = {{.name = "values"}, {.name = "columns"}, {.name = name}, {.name = name}};
    (void)st_range_of(product->values, 0, rows * product->k * st_dtype_size(product->a.dtype), &pieces[0].range);
    (void)st_range_of(product->columns, 0, rows * product->k * (int64_t)sizeof *product->columns, &pieces[1].range);
    if (filter->mask != NULL) (void)st_range_of(filter->mask, 0, filter->mask_stride == 0 ? cols : mask_bytes, &pieces[2].range);
    if (filter->columns != NULL) (void)st_range_of(filter->columns, 0, list_bytes, &pieces[2].range);
    if (filter->ends != NULL) (void)st_range_of(filter->ends, 0, rows * (int64_t)sizeof *filter->ends, &pieces[3].range);
    const st_status status = st_check_apart(pieces, 2, 4);
    return status == ST_OK && filter->columns != NULL ? check_list(filter, name, rows, cols) : status;
}

static st_status read_filters(const st_product_filters *filters, st_product *product) {
    if (ST_CHECK_SIZE(st_product_filters, filters, "filters") != ST_OK) return ST_E_ARGUMENT;
    product->search = filters->search;
    product->leave_out = filters->leave_out;
    const st_status status = check_filter(product, &product->search, "search");
    return status == ST_OK ? check_filter(product, &product->leave_out, "leave_out") : status;
}

st_status st_sparse_product_topk(st_context *context, const st_csr *a, const st_csr *b, int64_t k, double threshold, void *values,
                                 int64_t *columns) {
    ST_PLAIN_FLOATS;
    return st_sparse_product_topk_with(context, a, b, k, threshold, NULL, values, columns);
}

st_status st_sparse_product_topk_with(st_context *context, const st_csr *a, const st_csr *b, int64_t k, double threshold,
                                      const st_product_filters *filters, void *values, int64_t *columns) {
    ST_PLAIN_FLOATS;
    context = st_context_or_default(context);
    st_status status = check_product(a, b, k, threshold, values, columns);
    if (status != ST_OK) return status;
    st_product product = {.a = *a, .b = *b, .k = k, .threshold = threshold, .values = values, .columns = columns};
    if (filters != NULL) status = read_filters(filters, &product);
    if (status != ST_OK || a->rows == 0 || k == 0) return status;

    const int has_mask = product.search.mask != NULL || product.leave_out.mask != NULL; /* whose columns keep their numbers */
    const int is_mostly_unused = b->cols > (1 << 20) && b->cols / 4 > b->stored && !has_mask;
    st_stoppable call;
    st_stoppable_begin(&call, &st_resources_of(context)->stops);
    return st_stoppable_end(&call, is_mostly_unused ? multiply_renumbered(context, &product) : multiply(context, &product));
}
