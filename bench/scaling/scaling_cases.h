/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* scaling_cases.h - the calls whose scaling is measured. They use only the public API, so that they also link with a baseline. */
#ifndef ST_BENCH_SCALING_CASES_H
#define ST_BENCH_SCALING_CASES_H

#include <stdint.h>

#include "spiraltorch/context.h"
#include "spiraltorch/dtype.h"

typedef enum value_kind { NORMAL, LOGNORMAL, WITH_NAN, HUNDRED_VALUES, HALF_ZEROS, ASCENDING } value_kind;

typedef struct scaling_case scaling_case;

/* The arrays of one case. `values` and `indices` start as zeros, and are compared between thread counts. */
typedef struct scaling_data {
    const scaling_case *of;
    int64_t length;
    void *input;
    int64_t *keys;    /* one per element, if the case has keys */
    int32_t *codes;   /* scratch for their codes */
    void *values;     /* 8 bytes per element */
    int64_t *indices; /* one per element */
} scaling_data;

struct scaling_case {
    const char *name;
    st_status (*run)(st_context *context, const scaling_data *data);
    int64_t length, test_length; /* elements in the benchmark, and where instructions are counted */
    st_dtype dtype;
    value_kind kind;
    int64_t size;  /* k, the number of quantiles, or the window at the benchmark's length */
    int64_t width; /* of a table; 0: one row */
    int64_t keys;  /* distinct keys at the benchmark's length; 0: none */
    int has_heavy_key, has_dense_keys;
    double zipf_exponent; /* above 1; 0: the keys are equally frequent */
};

extern const scaling_case scaling_cases[];
extern const int scaling_case_count;

/* Returns 0 if out of memory. Free *data with scaling_data_close in either case. */
int scaling_data_open(const scaling_case *of, int64_t length, scaling_data *data);
void scaling_data_close(scaling_data *data);

#endif
