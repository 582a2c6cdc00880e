/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* statistics.c - the .Call entry points. R has checked the arguments, and gives the plain vectors that these return their attributes. */
#include <limits.h>
#include <math.h>

#include <R_ext/Memory.h>
#include <R_ext/Rdynload.h>
#include <R_ext/Visibility.h>

#include "keys.h"
#include "slices.h"

/* The fields that all requests of the library share. */
#define DESCRIBE(request, input)                                                                                                           \
    ((request).dtype = (input).dtype, (request).row_stride = (input).slice_stride, (request).col_stride = (input).element_stride)

/* `type` is as in stats::quantile, or 10 for the lower and 11 for the higher element. */
static int32_t method_of(SEXP type) {
    static const int32_t methods[] = {ST_QUANTILE_INVERTED_CDF,
                                      ST_QUANTILE_AVERAGED_INVERTED_CDF,
                                      ST_QUANTILE_CLOSEST_OBSERVATION,
                                      ST_QUANTILE_INTERPOLATED_INVERTED_CDF,
                                      ST_QUANTILE_HAZEN,
                                      ST_QUANTILE_WEIBULL,
                                      ST_QUANTILE_LINEAR,
                                      ST_QUANTILE_MEDIAN_UNBIASED,
                                      ST_QUANTILE_NORMAL_UNBIASED,
                                      ST_QUANTILE_LOWER,
                                      ST_QUANTILE_HIGHER};
    return methods[Rf_asInteger(type) - 1];
}

static int32_t nan_policy(SEXP na_rm) { return Rf_asLogical(na_rm) ? ST_QUANTILE_NAN_OMITTED : ST_QUANTILE_NAN_PROPAGATES; }

static SEXP filled(int64_t length, double value) {
    SEXP result = allocate_results(ST_F64, length);
    double *values = REAL(result);
    for (int64_t i = 0; i < length; i++) values[i] = value;
    return result;
}

/* Returns slices x probs. An empty group's result is 0 if it is an integer. */
static SEXP quantiles_of(slices input, const double *q, int64_t count, int32_t method, int32_t nan, double empty) {
    st_quantile_request request;
    st_quantile_request_init(&request, input.count / input.columns, input.length, count);
    if (input.length == 0) return filled(input.count * request.count, empty);
    DESCRIBE(request, input);
    request.method = method;
    request.nan = nan;
    request.value_row_stride = 1;
    request.value_stride = input.count;
    SEXP result = PROTECT(allocate_results(st_quantile_dtype(input.dtype, request.method), input.count * request.count));
    const st_chunk chunk = chunk_of(&input, 0);
    const st_column_block all = {sizeof all, input.dtype, &chunk, 1, input.columns, input.length, results_of(result), NULL, request.rows};
    library_call call;
    st_context *context = begin_call(&call);
    if (input.codes != NULL)
        end_call(&call, st_keyed_column_quantiles(context, &request, &all, 1, input.codes, q));
    else
        end_call(&call, st_quantiles(context, &request, input.data, q, all.values));
    mark_missing_quantiles(&input, &request, q, empty, result);
    UNPROTECT(1);
    return result;
}

static SEXP quantiles(SEXP description, SEXP probs, SEXP type, SEXP na_rm, SEXP empty) {
    return quantiles_of(read_slices(description), REAL_RO(probs), XLENGTH(probs), method_of(type), nan_policy(na_rm), Rf_asReal(empty));
}

static int64_t count_present(const slices *input) {
    int64_t count = input->length;
    for (int64_t i = 0; input->dtype == ST_F64 && i < input->length; i++) count -= isnan(((const double *)input->data)[i]) != 0;
    return count;
}

/* Gives the value and storage mode of stats::median. It checks its own arguments, and returns NULL if R must convert or reject them. */
static SEXP median(SEXP x, SEXP na_rm) {
    const int is_plain = !Rf_isObject(x) && (TYPEOF(x) == REALSXP || TYPEOF(x) == INTSXP || TYPEOF(x) == LGLSXP);
    const int is_flag = TYPEOF(na_rm) == LGLSXP && XLENGTH(na_rm) == 1 && Rf_asLogical(na_rm) != NA_LOGICAL;
    if (!is_plain || !is_flag) return R_NilValue;
    const double half = 0.5;
    const slices input = read_vector(x);
    SEXP result = PROTECT(quantiles_of(input, &half, 1, ST_QUANTILE_LINEAR, nan_policy(na_rm), NA_REAL));
    if (TYPEOF(x) != REALSXP && (isnan(REAL(result)[0]) || count_present(&input) % 2 == 1)) result = Rf_coerceVector(result, TYPEOF(x));
    UNPROTECT(1);
    return result;
}

/* `statistic` is ST_ROBUST_*. Missing values give NaN. */
static SEXP robust(SEXP description, SEXP statistic, SEXP trim, SEXP na_rm) {
    const slices input = read_slices(description);
    if (input.length == 0) return filled(input.count, R_NaN);
    st_robust_request request;
    st_robust_request_init(&request, Rf_asInteger(statistic), input.count / input.columns, input.length);
    DESCRIBE(request, input);
    request.nan = nan_policy(na_rm);
    request.proportion = Rf_asReal(trim);
    SEXP result = PROTECT(allocate_results(ST_F64, input.count));
    for (int64_t column = 0; column < input.columns; column++) {
        const st_chunk chunk = chunk_of(&input, column);
        library_call call;
        st_context *context = begin_call(&call);
        if (input.codes != NULL)
            end_call(&call, st_keyed_robust_statistic(context, &request, &chunk, 1, input.codes, REAL(result) + column * request.rows));
        else
            end_call(&call, st_robust_statistic(context, &request, input.data, REAL(result)));
    }
    UNPROTECT(1);
    return result;
}

/* `ties` is ST_TIES_*. Ranks have the layout of the input, or its transpose. Missing values get NA. */
static SEXP ranks(SEXP description, SEXP ties, SEXP transposes) {
    const slices input = read_slices(description);
    st_rankdata_request request;
    st_rankdata_request_init(&request, input.codes != NULL ? 1 : input.count, input.length);
    if (request.rows * request.cols == 0) return filled(0, 0);
    DESCRIBE(request, input);
    request.ties = Rf_asInteger(ties);
    request.nan = ST_RANKDATA_NAN_OMITTED;
    request.rank_row_stride = Rf_asLogical(transposes) ? 1 : input.slice_stride;
    request.rank_col_stride = Rf_asLogical(transposes) ? input.count : input.element_stride;
    request.groups = input.codes;
    request.group_count = input.codes != NULL ? input.count : 0;
    SEXP result = PROTECT(allocate_results(ST_F64, request.rows * request.cols));
    double *values = REAL(result);
    library_call call;
    st_context *context = begin_call(&call);
    end_call(&call, st_rankdata(context, &request, input.data, values));
    nan_to_na(result);
    UNPROTECT(1);
    return result;
}

/* Returns slices x k indices from 1, with NA where a group is too short. */
static SEXP top_indices(SEXP description, SEXP count, SEXP decreasing) {
    const slices input = read_slices(description);
    const int64_t k = (int64_t)Rf_asReal(count);
    if (input.count * k == 0) return allocate_results(ST_I32, 0);
    st_rank_request request;
    st_rank_request_init(&request, Rf_asLogical(decreasing) ? ST_TOPK : ST_BOTTOMK, input.count, input.length, k);
    DESCRIBE(request, input);
    request.nan_rule = ST_NAN_LAST;
    request.outputs = ST_OUT_INDICES;
    SEXP result = PROTECT(allocate_results(ST_F64, input.count * k));
    int64_t *indices = (int64_t *)R_alloc((size_t)(input.count * k), sizeof *indices);
    const st_rank_buffers buffers = {.struct_size = sizeof buffers, .input = input.data, .indices = indices};
    const st_chunk chunk = chunk_of(&input, 0);
    library_call call;
    st_context *context = begin_call(&call);
    if (input.codes != NULL)
        end_call(&call, st_keyed_rank(context, &request, &chunk, 1, input.codes, NULL, indices));
    else
        end_call(&call, st_rank(context, &request, &buffers));
    double *values = REAL(result);
    for (int64_t slice = 0; slice < input.count; slice++)
        for (int64_t i = 0; i < k; i++) {
            const int64_t index = indices[slice * k + i];
            values[slice + i * input.count] = index < 0 ? NA_REAL : (double)index + 1;
        }
    if (input.length <= INT_MAX) result = Rf_coerceVector(result, INTSXP);
    UNPROTECT(1);
    return result;
}

enum { ROLLING_QUANTILE, ROLLING_MAD, ROLLING_RANK };

/* Takes doubles. `window` is the width, the minimum count and whether it is centered. `method` is a quantile's type, or a rank's ties. */
static SEXP rolling(SEXP description, SEXP window, SEXP statistic, SEXP method, SEXP probs) {
    const slices input = read_slices(description);
    const int kind = Rf_asInteger(statistic), ties = Rf_asInteger(method);
    const int32_t quantile_method = kind == ROLLING_QUANTILE ? method_of(method) : 0;
    const int64_t count = XLENGTH(probs);
    const double *q = REAL_RO(probs);
    st_moving_request request;
    st_moving_request_init(&request, input.codes != NULL ? 1 : input.count, input.length, (int64_t)REAL_RO(window)[0]);
    if (request.rows * request.cols * count == 0) return filled(0, 0);
    DESCRIBE(request, input);
    request.min_count = (int64_t)REAL_RO(window)[1];
    request.center = (int32_t)REAL_RO(window)[2];
    request.groups = input.codes;
    request.group_count = input.codes != NULL ? input.count : 0;
    SEXP result = PROTECT(allocate_results(ST_F64, request.rows * request.cols * count));
    double *values = REAL(result);
    library_call call;
    st_context *context = begin_call(&call);
    if (kind == ROLLING_QUANTILE)
        end_call(&call, st_moving_quantiles(context, &request, input.data, quantile_method, q, count, values));
    else if (kind == ROLLING_MAD)
        end_call(&call, st_moving_mads(context, &request, input.data, 1, values));
    else
        end_call(&call, st_moving_ranks(context, &request, input.data, ties, 0, 0, values));
    nan_to_na(result);
    UNPROTECT(1);
    return result;
}

#define ENTRY(name, arguments) {#name, (DL_FUNC)(void (*)(void))(name), arguments}

attribute_visible void R_init_spiraltorch(DllInfo *library) {
    static const R_CallMethodDef entries[] = {ENTRY(quantiles, 5),    ENTRY(median, 2),      ENTRY(robust, 4),        ENTRY(ranks, 3),
                                              ENTRY(top_indices, 3),  ENTRY(rolling, 5),     ENTRY(few_complete, 1),  ENTRY(encode_keys, 2),
                                              ENTRY(dense_groups, 1), ENTRY(check_codes, 2), ENTRY(close_session, 0), {NULL, NULL, 0}};
    R_registerRoutines(library, NULL, entries, NULL, NULL);
    R_useDynamicSymbols(library, FALSE);
    R_forceSymbols(library, TRUE);
}
