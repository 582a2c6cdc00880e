/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* fractal_blend.c - the mean of relations, weighted by coherence. */
#include "zspace/fractal_blend.h"

#include <math.h>
#include <string.h>

#include "base/fail.h"
#include "base/resources.h"
#include "base/struct_size.h"
#include "tensor/operands.h"
#include "tensor/row_kernels.h"

void st_blend_clear(st_blend *blend) {
    memset(blend->sums, 0, blend->count * sizeof *blend->sums);
    blend->coherence = blend->tension = 0;
    blend->patches = 0;
    blend->depth = 0;
}

/*
 * A product of two floats is exact in a double and at most 2^256, so that no number of patches reaches a double's end. The mean
 * of floats, rounded to float, lies between the least and the greatest of them: the doubles' errors are far below half a float's.
 */
void st_blend_add(st_blend *blend, const float *relation, st_patch_traits traits) {
    /* Until the first coherence above 0 all patches weigh the same; from then on these weigh nothing. */
    if (traits.coherence > 0 && blend->coherence == 0 && blend->patches > 0) {
        memset(blend->sums, 0, blend->count * sizeof *blend->sums);
        blend->tension = 0;
    }
    blend->coherence += traits.coherence;
    const double weight = blend->coherence > 0 ? traits.coherence : 1;
    double *restrict sums = blend->sums;
    for (size_t i = 0; i < blend->count; i++) sums[i] += weight * relation[i];
    blend->tension += weight * traits.tension;
    if (traits.depth > blend->depth) blend->depth = traits.depth;
    blend->patches++;
}

void st_blend_read(const st_blend *blend, st_fractal_patch *patch) {
    const double weight = blend->coherence > 0 ? blend->coherence : (double)blend->patches;
    const double *sums = blend->sums;
    const size_t cols = (size_t)st_tensor_cols(patch->relation), stride = (size_t)st_tensor_row_stride(patch->relation);
    float *row = st_tensor_data(patch->relation);
    for (; sums < blend->sums + blend->count; sums += cols, row += stride)
        for (size_t col = 0; col < cols; col++) row[col] = (float)(sums[col] / weight);
    patch->coherence = (float)(blend->coherence / (double)blend->patches);
    patch->tension = (float)(blend->tension / weight);
    patch->depth = blend->depth;
}

int st_all_finite(const st_context *context, const float *elements, size_t count) {
    const uint32_t infinity = 0x7f800000;
    return st_row_kernels_for(st_resources_of(context)->isa)->largest(count, elements) < infinity;
}

void st_copy_rows(size_t rows, size_t cols, float *to, size_t to_stride, const float *from, size_t from_stride) {
    if (to_stride == cols && from_stride == cols) {
        cols *= rows;
        rows = 1;
    }
    for (size_t row = 0; row < rows; row++) memcpy(to + row * to_stride, from + row * from_stride, cols * sizeof *to);
}

st_status st_patch_check(const st_fractal_patch *patch, const char *name, size_t rows, size_t cols) {
    if (patch == NULL) return st_fail(ST_E_ARGUMENT, "%s: is NULL", name);
    if (ST_CHECK_SIZE(st_fractal_patch, patch, name) != ST_OK) return ST_E_ARGUMENT;
    if (patch->relation == NULL)
        return st_fail(ST_E_ARGUMENT, "%s.relation: is NULL; give a tensor of %zu x %zu", name, rows, cols);
    if (!st_operand_has_floats(patch->relation)) return st_operand_refused("relation", patch->relation);
    const int64_t rows_there = st_tensor_rows(patch->relation), cols_there = st_tensor_cols(patch->relation);
    if ((size_t)rows_there != rows || (size_t)cols_there != cols)
        return st_fail(ST_E_ARGUMENT, "%s.relation: is %lld x %lld; relations are %zu x %zu here", name, (long long)rows_there,
                       (long long)cols_there, rows, cols);
    return ST_OK;
}

st_status st_patch_check_traits(st_patch_traits traits, const char *name) {
    if (!(traits.coherence >= 0) || isinf(traits.coherence))
        return st_fail(ST_E_ARGUMENT, "%s.coherence: %g; a weight is finite and at least 0", name, (double)traits.coherence);
    if (!(traits.tension >= 0) || isinf(traits.tension))
        return st_fail(ST_E_ARGUMENT, "%s.tension: %g; a tension is finite and at least 0", name, (double)traits.tension);
    return ST_OK;
}

st_status st_patch_check_given(const st_fractal_patch *patch, size_t rows, size_t cols, st_patch_traits *traits) {
    const st_status status = st_patch_check(patch, "patch", rows, cols);
    if (status != ST_OK) return status;
    *traits = (st_patch_traits){patch->coherence, patch->tension, patch->depth};
    return st_patch_check_traits(*traits, "patch");
}
