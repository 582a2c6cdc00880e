/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* probe_data.c - generates one period of each kind of data, and repeats it. */
#include "tuner/probe_data.h"

#include <math.h>
#include <string.h>

#include "base/splitmix.h"
#include "spiraltorch/measure.h"

/* The period of unsorted data. It is prime, so that rows do not repeat. */
enum { PERIOD = 262147 };

const char *st_probe_data_name(st_probe_data kind) {
    static const char *const names[ST_PROBE_KINDS] = {[ST_PROBE_ASCENDING] = "ascending data",
                                                      [ST_PROBE_DESCENDING] = "descending data",
                                                      [ST_PROBE_NORMAL] = "normally distributed data",
                                                      [ST_PROBE_FEW_VALUES] = "data with four distinct values",
                                                      [ST_PROBE_SPARSE] = "data with 99% zeros",
                                                      [ST_PROBE_NAN] = "data with 20% NaN",
                                                      [ST_PROBE_CONSTANT] = "constant data"};
    return names[kind];
}

int st_probe_data_exists(st_probe_data kind, st_dtype dtype) {
    return kind != ST_PROBE_NAN || dtype == ST_F16 || dtype == ST_BF16 || dtype == ST_F32 || dtype == ST_F64;
}

static void fill_period(st_probe_data kind, st_dtype dtype, int64_t count, char *elements) {
    uint64_t random = 1;
    const int64_t size = st_dtype_size(dtype);
    if (kind == ST_PROBE_NORMAL || kind == ST_PROBE_SPARSE || kind == ST_PROBE_NAN) (void)st_unit_normal(dtype, 1, count, elements);
    for (int64_t i = 0; i < count; i++) {
        char *element = elements + i * size;
        const double ramp = 8 * (double)i / (double)count - 4;
        const uint64_t bits = st_random_bits(&random);
        if (kind == ST_PROBE_ASCENDING) st_unit_store(dtype, ramp, element);
        if (kind == ST_PROBE_DESCENDING) st_unit_store(dtype, -ramp, element);
        if (kind == ST_PROBE_FEW_VALUES) st_unit_store(dtype, (double)(bits % 4), element);
        if (kind == ST_PROBE_SPARSE && bits % 100 != 0) st_unit_store(dtype, 0, element);
        if (kind == ST_PROBE_NAN && bits % 5 == 0) st_unit_store(dtype, (double)NAN, element);
        if (kind == ST_PROBE_CONSTANT) st_unit_store(dtype, 1, element);
    }
}

void st_probe_data_fill(st_probe_data kind, st_dtype dtype, int64_t rows, int64_t cols, void *elements) {
    int64_t period = rows * cols < PERIOD ? rows * cols : PERIOD;
    if (st_probe_data_is_sorted(kind)) period = cols;
    if (kind == ST_PROBE_CONSTANT) period = 1;
    fill_period(kind, dtype, period, elements);
    const size_t size = (size_t)st_dtype_size(dtype), bytes = (size_t)(rows * cols) * size;
    for (size_t filled = (size_t)period * size; filled < bytes; filled *= 2)
        memcpy((char *)elements + filled, elements, bytes - filled < filled ? bytes - filled : filled);
}
