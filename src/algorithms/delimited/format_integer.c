/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* format_integer.c - formats a (value, rest) pair of st_delimited_block, so that 64-bit integers are written exactly. */
#include <string.h>

#include "base/fp_env.h"
#include "spiraltorch/delimited.h"
#include "spiraltorch/number.h"

/*
 * Whether a value has a magnitude of at least 2^53 and fits in a 64-bit integer. The shortest text that round-trips such a double may spell
 * a different integer, which would corrupt an ID, so all of its digits are written instead.
 */
static int is_long_integer(double value) { return (value >= 0x1p53 && value < 0x1p64) || (value <= -0x1p53 && value >= -0x1p63); }

int32_t st_format_exact(double value, uint32_t rest, char text[32]) {
    ST_PLAIN_FLOATS;
    if (rest == 0 && !is_long_integer(value)) return st_format_element(ST_F64, &value, text);
    if (value < 0) {
        const int64_t whole = (int64_t)value + (int64_t)rest;
        return st_format_element(ST_I64, &whole, text);
    }
    const uint64_t whole = (uint64_t)value + rest;
    return st_format_element(ST_U64, &whole, text);
}
