/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* numbers.c - the little arithmetic that the tape itself needs for every dtype: single elements, and sums of gradients. */
#include <string.h>

#include "autograd/tape.h"
#include "primitives/strided.h"
#include "rank/element_number.h"

double st_load_number(st_dtype dtype, const void *element) {
    return st_element_load(dtype == ST_BOOL ? ST_U8 : st_real_dtype(dtype), element);
}

void st_store_number(st_dtype dtype, void *element, double number) {
    if (st_is_complex_dtype(dtype)) memset(element, 0, (size_t)st_tensor_dtype_size(dtype));
    st_element_store(st_real_dtype(dtype), element, number);
}

void st_accumulate(const st_tape *tape, st_dtype dtype, size_t count, const void *from, void *to, int add) {
    const st_dtype real = st_real_dtype(dtype);
    if (count == 0) return;
    if (!add) {
        memcpy(to, from, count * (size_t)st_tensor_dtype_size(dtype));
    } else if (real == ST_F32 || real == ST_F64) {
        tape->graph->tapes[real == ST_F64].kernels->add_scaled(real == dtype ? count : 2 * count, 1, from, to, 1);
    } else {
        const int64_t length = (int64_t)count;
        st_ndarray terms, sums;
        st_strided_contiguous(&terms, (void *)(uintptr_t)from, dtype, 1, &length);
        st_strided_contiguous(&sums, to, dtype, 1, &length);
        st_strided_map(st_tape_workers(tape), &(st_map_call){.op = ST_MAP_ADD,
                                                             .derivative = ST_FORWARD,
                                                             .type = ST_F32,
                                                             .axes = 1,
                                                             .shape = &length,
                                                             .operands = {&sums, &terms},
                                                             .out = &sums});
    }
}
