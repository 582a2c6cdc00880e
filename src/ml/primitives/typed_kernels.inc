/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * typed_kernels.inc - the template of st_typed_kernels. Define one of IS_F32, IS_F64, IS_U8, IS_I64 and IS_COMPLEX, and KERNELS as the name
 * of the table. Each instance needs its own translation unit, because the entries of elementwise_list.h become functions of the type T.
 */
#include <string.h>

#include "primitives/element_conversions.h"
#include "primitives/map_macros.h"
#include "primitives/typed_kernels.h"

#if defined(IS_F32) || defined(IS_F64)
#define IS_FLOAT
#include "primitives/map_float_helpers.h"
typedef double WIDE;
#elif defined(IS_COMPLEX)
#include "primitives/map_complex_helpers.h"
typedef T WIDE;
#else
#define IS_INTEGER
#include "primitives/map_integer_helpers.h"
typedef int64_t WIDE;
#endif

#include "primitives/map_kernels.inc"

#include "primitives/conversion_kernels.inc"
#include "primitives/reduce_kernels.inc"

/* clang-format off */
const st_typed_kernels KERNELS = {
    .add = add_block,
    .add_partial = add_partial,
    .add_total = add_total,
#if defined(IS_F32)
    .has_far_angle = has_far_angle,
#endif
#if !defined(IS_COMPLEX)
    .find_in_row = {largest_in_row, smallest_in_row},
    .find_in_columns = {largest_in_columns, smallest_in_columns},
    REDUCTION_SLOTS(ST_REDUCE_MAX, largest) REDUCTION_SLOTS(ST_REDUCE_MIN, smallest)
#endif
    REDUCTION_SLOTS(ST_REDUCE_SUM, sum) REDUCTION_SLOTS(ST_REDUCE_PROD, product)
    CONVERSIONS(CONVERSION_SLOTS)
    ST_ELEMENTWISE_LIST(MAP_SLOTS)
};
/* clang-format on */
