/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* keys.c - see keys.h. */
#include "keys.h"

#include <limits.h>

#include <R_ext/Memory.h>

#include "slices.h"

static int64_t item_size_of(SEXP keys) {
    switch (TYPEOF(keys)) {
        case RAWSXP: return sizeof(Rbyte);
        case REALSXP: return sizeof(double);
        case CPLXSXP: return sizeof(Rcomplex);
        case STRSXP: return sizeof(SEXP);
        default: return sizeof(int);
    }
}

/* Writes codes from 0, and returns the first index of each, from 1. */
static SEXP encode_bytes(SEXP keys, int32_t *codes) {
    const int64_t length = XLENGTH(keys);
    if (length == 0) return allocate_results(ST_F64, 0);
    const st_key_column column = {sizeof column, ST_KEYS_FIXED, length, DATAPTR_RO(keys), .item_size = item_size_of(keys)};
    const void *allocations = vmaxget();
    int64_t *first_rows = (int64_t *)R_alloc((size_t)length, sizeof *first_rows), count = 0;
    library_call call;
    st_context *context = begin_call(&call);
    end_call(&call, st_encode_keys(context, &column, 1, codes, first_rows, &count));
    SEXP result = allocate_results(ST_F64, count);
    double *first = REAL(result);
    for (int64_t i = 0; i < count; i++) first[i] = (double)first_rows[i] + 1;
    vmaxset(allocations);
    return result;
}

SEXP encode_keys(SEXP keys, SEXP number_groups) {
    const R_xlen_t length = XLENGTH(keys);
    SEXP result = PROTECT(allocate_results(ST_I32, length));
    int32_t *codes = INTEGER(result);
    SEXP first = PROTECT(encode_bytes(keys, codes));
    SEXP numbers = PROTECT(Rf_eval(PROTECT(Rf_lang2(number_groups, first)), R_BaseEnv));
    if (XLENGTH(numbers) != XLENGTH(first)) Rf_error("'by' has a class that cannot be subset as a vector; convert it with as.vector()");
    const int *groups = INTEGER_RO(numbers);
    for (R_xlen_t i = 0; i < length; i++) codes[i] = groups[codes[i]];
    UNPROTECT(4);
    return result;
}

typedef struct range {
    int lowest, highest; /* without NA; lowest > highest if there is nothing else */
} range;

static inline range widened(range found, int value) {
    const int present = value == INT_MIN ? INT_MAX : value; /* NA is INT_MIN, so it cannot raise the highest */
    found.lowest = present < found.lowest ? present : found.lowest;
    found.highest = value > found.highest ? value : found.highest;
    return found;
}

static range range_of(const int *values, R_xlen_t length) {
    enum { BLOCK = 256 }; /* compilers vectorize a loop of fixed length at -O2 */
    range found = {INT_MAX, INT_MIN};
    R_xlen_t i = 0;
    for (; i + BLOCK <= length; i += BLOCK)
        for (int j = 0; j < BLOCK; j++) found = widened(found, values[i + j]);
    for (; i < length; i++) found = widened(found, values[i]);
    return found;
}

SEXP dense_groups(SEXP keys) {
    const int *values = INTEGER_RO(keys), na = NA_INTEGER;
    const R_xlen_t length = XLENGTH(keys);
    const range found = range_of(values, length);
    const int64_t span = (int64_t)found.highest - found.lowest + 1;
    if (span < 1 || span > length || length > INT_MAX) return R_NilValue;
    /* A key's cell holds its first row, or 0 if it has none. Then it holds its group. */
    int *cells = (int *)S_alloc((long)span, sizeof *cells), count = 0;
    for (int row = (int)length; row > 0; row--)
        if (values[row - 1] != na) cells[values[row - 1] - found.lowest] = row;
    for (int i = 0; i < span; i++) count += cells[i] != 0;
    SEXP result = PROTECT(Rf_mkNamed(VECSXP, (const char *[]){"codes", "count", "first", ""}));
    int *codes = INTEGER(SET_VECTOR_ELT(result, 0, allocate_results(ST_I32, length)));
    SET_VECTOR_ELT(result, 1, Rf_ScalarInteger(count));
    int *first = INTEGER(SET_VECTOR_ELT(result, 2, allocate_results(ST_I32, count)));
    for (int i = 0, group = 0; group < count; i++) {
        first[group] = cells[i]; /* the next cell overwrites this if the key is unused */
        if (cells[i] != 0) cells[i] = ++group;
    }
    for (R_xlen_t i = 0; i < length; i++) codes[i] = values[i] == na ? na : cells[values[i] - found.lowest];
    UNPROTECT(1);
    return result;
}

SEXP check_codes(SEXP factor, SEXP level_count) {
    const range found = range_of(INTEGER_RO(factor), XLENGTH(factor));
    if (found.lowest < 1 || found.highest > Rf_asInteger(level_count))
        Rf_error("'by' is a malformed factor: the code %d has no level; rebuild it", found.lowest < 1 ? found.lowest : found.highest);
    return R_NilValue;
}
