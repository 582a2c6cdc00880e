/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* slices.c - see slices.h. */
#include "slices.h"

#include <math.h>
#include <string.h>
#ifdef __linux__
#include <sys/mman.h>
#endif

#include <R_ext/Memory.h>

enum { VALUES, COUNT, LENGTH_OF_SLICE, BY_ROW, CODES, COLUMNS };

static int has_na(const int *values, R_xlen_t length) {
    enum { BLOCK = 64 }; /* compilers vectorize a loop of fixed length at -O2 */
    const int na = NA_INTEGER;
    int found = 0;
    R_xlen_t i = 0;
    for (; i + BLOCK <= length && !found; i += BLOCK)
        for (int j = 0; j < BLOCK; j++) found |= values[i + j] == na;
    for (; i < length && !found; i++) found = values[i] == na;
    return found;
}

static void read_values(SEXP x, slices *input) {
    input->dtype = ST_F64;
    if (TYPEOF(x) == REALSXP) {
        input->data = REAL_RO(x);
        return;
    }
    const R_xlen_t length = XLENGTH(x);
    const int *values = TYPEOF(x) == LGLSXP ? LOGICAL_RO(x) : INTEGER_RO(x);
    if (length > 0 && !has_na(values, length)) {
        input->dtype = ST_I32;
        input->data = values;
        return;
    }
    double *copy = (double *)R_alloc((size_t)length + 1, sizeof *copy);
    for (R_xlen_t i = 0; i < length; i++) copy[i] = values[i] == NA_INTEGER ? NA_REAL : values[i];
    input->data = copy;
}

static const int32_t *read_codes(SEXP factor) {
    const R_xlen_t length = XLENGTH(factor);
    const int *codes = INTEGER_RO(factor);
    if (!has_na(codes, length)) return codes;
    int32_t *copy = (int32_t *)R_alloc((size_t)length, sizeof *copy);
    for (R_xlen_t i = 0; i < length; i++) copy[i] = codes[i] == NA_INTEGER ? 0 : codes[i];
    return copy;
}

static slices read_shape(SEXP description) {
    slices input = {.count = (int64_t)Rf_asReal(VECTOR_ELT(description, COUNT)),
                    .length = (int64_t)Rf_asReal(VECTOR_ELT(description, LENGTH_OF_SLICE)),
                    .columns = (int64_t)Rf_asReal(VECTOR_ELT(description, COLUMNS))};
    const int by_row = Rf_asLogical(VECTOR_ELT(description, BY_ROW));
    SEXP values = VECTOR_ELT(description, VALUES), codes = VECTOR_ELT(description, CODES);
    /* A class's length() method may disagree with the storage. */
    const int is_grouped = !Rf_isNull(codes);
    if (XLENGTH(values) != input.length * (is_grouped ? input.columns : input.count) || (is_grouped && XLENGTH(codes) != input.length))
        Rf_error("'x' does not store as many numbers as its length says; convert it with as.numeric()");
    input.slice_stride = by_row ? 1 : input.length;
    input.element_stride = by_row ? input.count : 1;
    return input;
}

slices read_slices(SEXP description) {
    slices input = read_shape(description);
    SEXP codes = VECTOR_ELT(description, CODES);
    read_values(VECTOR_ELT(description, VALUES), &input);
    if (!Rf_isNull(codes)) input.codes = read_codes(codes);
    return input;
}

slices read_vector(SEXP x) {
    slices input = {.count = 1, .length = XLENGTH(x), .slice_stride = XLENGTH(x), .element_stride = 1, .columns = 1};
    read_values(x, &input);
    return input;
}

static inline int is_missing(const slices *input, int64_t slice, int64_t element) {
    const int64_t at = slice * input->slice_stride + element * input->element_stride;
    return input->dtype == ST_F64 ? isnan(((const double *)input->data)[at]) != 0 : ((const int *)input->data)[at] == NA_INTEGER;
}

/* Whether the first `length` elements of a slice are all present. */
static int starts_complete(const slices *input, int64_t slice, int64_t length) {
    for (int64_t i = 0; i < length; i++)
        if (is_missing(input, slice, i)) return 0;
    return 1;
}

/* Probes evenly spaced slices. Without missing values it stops after four, and so reads at most 1% of the matrix. */
static int seems_mostly_incomplete(const slices *input) {
    enum { PROBES = 16, MAX_COMPLETE = 3, ELEMENTS_PER_READ = 400 };
    const int64_t budget = input->count * input->length / ELEMENTS_PER_READ, length = budget < input->length ? budget : input->length;
    int complete = 0;
    for (int i = 0; i < PROBES && complete <= MAX_COMPLETE; i++) complete += starts_complete(input, i * input->count / PROBES, length);
    return complete <= MAX_COMPLETE;
}

/* Lists the slices without missing values, and returns their number. Each slice is read up to its first missing value. */
static int list_complete(slices input, int *complete) {
    const int is_contiguous = input.element_stride == 1;
    int count = 0;
    for (int slice = 0; slice < input.count; slice++)
        if (!is_contiguous || starts_complete(&input, slice, input.length)) complete[count++] = slice;
    /* Rows are filtered column by column, which follows the order of memory. */
    for (int64_t column = 0; !is_contiguous && count > 0 && column < input.length; column++) {
        const int candidates = count;
        count = 0;
        for (int i = 0; i < candidates; i++) {
            const int row = complete[i];
            complete[count] = row;
            count += !is_missing(&input, row, column);
        }
    }
    return count;
}

SEXP few_complete(SEXP description) {
    slices input = read_shape(description);
    SEXP x = VECTOR_ELT(description, VALUES);
    if (!Rf_isNull(VECTOR_ELT(description, CODES))) return R_NilValue;
    input.dtype = TYPEOF(x) == REALSXP ? ST_F64 : ST_I32;
    input.data = DATAPTR_RO(x);
    if (!seems_mostly_incomplete(&input)) return R_NilValue;
    int *complete = (int *)R_alloc((size_t)input.count, sizeof *complete);
    const int count = list_complete(input, complete);
    SEXP result = Rf_allocVector(INTSXP, count);
    for (int i = 0; i < count; i++) INTEGER(result)[i] = complete[i] + 1;
    return result;
}

st_chunk chunk_of(const slices *input, int64_t column) {
    return (st_chunk){(const char *)input->data + column * input->length * st_dtype_size(input->dtype), input->length, .stride = 1};
}

/*
 * Page faults on a new result can take as long as computing it. This asks for huge pages, and maps the small pages at both ends with one
 * call each. A kernel that knows neither hint refuses it, which is harmless.
 */
static void prepare_pages(void *memory, size_t bytes) {
#if defined(__linux__) && defined(MADV_HUGEPAGE)
    enum { PAGE = 4096, HUGE_PAGE = 2 << 20, POPULATE_WRITE = 23 /* Linux 5.14; older headers lack it */ };
    if (bytes < 2 * HUGE_PAGE) return;
    char *start = memory, *end = start + bytes;
    char *first = start + -(uintptr_t)start % HUGE_PAGE, *last = end - (uintptr_t)end % HUGE_PAGE;
    const size_t head = (size_t)(first - start) / PAGE * PAGE, tail = (size_t)(end - last) / PAGE * PAGE;
    (void)madvise(first, (size_t)(last - first), MADV_HUGEPAGE);
    (void)madvise(first - head, head, POPULATE_WRITE);
    (void)madvise(last, tail, POPULATE_WRITE);
#else
    (void)memory, (void)bytes;
#endif
}

SEXP allocate_results(st_dtype dtype, int64_t length) {
    SEXP results = PROTECT(Rf_allocVector(dtype == ST_I32 ? INTSXP : REALSXP, (R_xlen_t)length));
    prepare_pages(results_of(results), (size_t)length * (dtype == ST_I32 ? sizeof(int) : sizeof(double)));
    UNPROTECT(1);
    return results;
}

void *results_of(SEXP results) { return TYPEOF(results) == INTSXP ? (void *)INTEGER(results) : (void *)REAL(results); }

void nan_to_na(SEXP results) {
    double *values = REAL(results);
    const R_xlen_t length = XLENGTH(results);
    for (R_xlen_t i = 0; i < length; i++)
        if (isnan(values[i])) values[i] = NA_REAL;
}

/* What a slice has. Only slices with a result that is not finite are counted. */
typedef struct census {
    int64_t missing, negative_infinite, positive_infinite, finite;
} census;

static void count_element(census *counts, double value) {
    counts->missing += isnan(value) != 0;
    counts->negative_infinite += value == -INFINITY;
    counts->positive_infinite += value == INFINITY;
    counts->finite += isfinite(value) != 0;
}

/* Stops once the result is certain. */
static census census_of_row(const slices *input, int64_t row, int omits) {
    const double *values = (const double *)input->data + row * input->slice_stride;
    census counts = {0};
    for (int64_t i = 0; i < input->length && (omits ? counts.finite : counts.missing) == 0; i++)
        count_element(&counts, values[i * input->element_stride]);
    return counts;
}

static census *census_of_groups(const slices *input) {
    census *groups = memset(R_alloc((size_t)input->count, sizeof *groups), 0, (size_t)input->count * sizeof *groups);
    const double *value = input->data;
    for (census *column = groups; column < groups + input->count; column += input->count / input->columns)
        for (int64_t i = 0; i < input->length; i++) count_element(&column[input->codes[i]], *value++);
    return groups;
}

static double marked(double value, const census *counts, const st_quantile_request *request, double prob, double empty) {
    const int64_t infinite = counts->negative_infinite + counts->positive_infinite;
    int64_t below = 0, above = 0;
    double weight = 0;
    if (counts->missing > 0 && request->nan != ST_QUANTILE_NAN_OMITTED) return NA_REAL;
    if (counts->finite > 0) return value;
    if (infinite == 0) return empty;
    if (st_quantile_place(request->method, prob, infinite, &below, &above, &weight) != ST_OK) return value;
    return below < counts->negative_infinite && above >= counts->negative_infinite && weight < 1 ? R_NaN : value;
}

void mark_missing_quantiles(const slices *input, const st_quantile_request *request, const double *probs, double empty, SEXP results) {
    if (TYPEOF(results) != REALSXP) return;
    double *values = REAL(results);
    const census *groups = NULL;
    for (int64_t i = 0; i < request->count; i++)
        for (int64_t slice = 0; slice < input->count; slice++) {
            double *value = &values[slice + i * input->count];
            if (isfinite(*value) || (input->codes != NULL && slice % request->rows == 0)) continue; /* R drops the group of NA keys */
            census counts = {0}; /* only an empty group of integers gets here */
            if (input->dtype == ST_F64 && input->codes != NULL) {
                if (groups == NULL) groups = census_of_groups(input);
                counts = groups[slice];
            } else if (input->dtype == ST_F64) {
                counts = census_of_row(input, slice, request->nan == ST_QUANTILE_NAN_OMITTED);
            }
            *value = marked(*value, &counts, request, probs[i], empty);
        }
}
