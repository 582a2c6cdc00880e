/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* csr.h - validation of sparse matrices and of the outputs of a selection from them. */
#ifndef ST_SPARSE_CSR_H
#define ST_SPARSE_CSR_H

#include "spiraltorch/sparse.h"

static inline int64_t st_csr_index(const void *array, int is_64_bit, int64_t i) {
    return is_64_bit ? ((const int64_t *)array)[i] : ((const int32_t *)array)[i];
}

/* Checks the fields in O(1). `name` is the argument's, for messages. */
st_status st_csr_check_fields(const st_csr *matrix, const char *name);

/* Checks every offset and column, and names the first invalid one. is_canonical: columns must also increase within a row. */
st_status st_csr_check_entries(const st_csr *matrix, const char *name, int is_canonical);

/* Checks that two outputs of `count` elements are aligned, and overlap neither each other nor the matrix, whose fields are valid. */
st_status st_csr_check_outputs(const st_csr *matrix, int64_t count, const void *values, const int64_t *columns);

#endif
