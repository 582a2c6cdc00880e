/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* unit_data.c - numbers of about unit size for every dtype: what is measured on. */
#include <math.h>

#include "base/fail.h"
#include "base/fp_env.h"
#include "base/splitmix.h"
#include "rank/element_bits.h"
#include "rank/element_number.h"
#include "spiraltorch/measure.h"

/* Offset by half of the range, so that integers with and without sign are clamped and rounded in one way. */
static uint64_t scaled_integer(double number, int width, int has_sign) {
    const double end = ldexp(1.0, width - 1), scaled = number * (end / (width == 8 ? 8 : 16));
    const uint64_t half = (uint64_t)1 << (width - 1);
    const uint64_t offset = isnan(scaled) ? half : scaled >= end ? half + (half - 1) : scaled < -end ? 0 : half + (uint64_t)(int64_t)floor(scaled);
    return has_sign ? offset ^ half : offset;
}

void st_unit_store(st_dtype dtype, double number, void *element) {
    ST_PLAIN_FLOATS;
    if (element == NULL) return;
    if (st_is_float(dtype)) {
        st_element_store(dtype, element, number);
        return;
    }
    const int64_t size = st_dtype_size(dtype);
    if (size == 0) return;
    const uint64_t bits = scaled_integer(number, 8 * (int)size, dtype == ST_I8 || dtype == ST_I16 || dtype == ST_I32 || dtype == ST_I64);
    st_store_bits((size_t)size, bits, element);
}

/* In (0, 1): never 0, so that its logarithm is finite. */
static double uniform(uint64_t *state) { return ((double)(st_random_bits(state) >> 12) + 0.5) * 0x1p-52; }

/* Box and Muller's transform, which makes two at a time. */
st_status st_unit_normal(st_dtype dtype, int64_t rows, int64_t cols, void *elements) {
    ST_PLAIN_FLOATS;
    const int64_t size = st_dtype_size(dtype);
    if (size == 0) return st_fail(ST_E_ARGUMENT, "dtype is %d, which is not a dtype", dtype);
    if (rows < 0 || cols < 0) return st_fail(ST_E_ARGUMENT, "%s is %lld; it must be at least 0", rows < 0 ? "rows" : "cols", (long long)(rows < 0 ? rows : cols));
    if (elements == NULL && rows > 0 && cols > 0) return st_fail(ST_E_ARGUMENT, "elements is NULL");
    char *element = elements;
    for (int64_t row = 0; row < rows; row++) {
        uint64_t state = (uint64_t)row * 0xd1342543de82ef95u + 1;
        double second = 0;
        for (int64_t col = 0; col < cols; col++, element += size) {
            double number = second;
            if (col % 2 == 0) {
                const double radius = sqrt(-2 * log(uniform(&state))), angle = 6.283185307179586 * uniform(&state);
                number = radius * cos(angle);
                second = radius * sin(angle);
            }
            st_unit_store(dtype, number, element);
        }
    }
    return ST_OK;
}
