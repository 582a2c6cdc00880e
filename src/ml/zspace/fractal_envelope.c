/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* fractal_envelope.c - patches blended one after another, within the bounds of a topos. */
#include <string.h>

#include "base/checked.h"
#include "base/fail.h"
#include "base/fp_env.h"
#include "base/memory.h"
#include "base/resources.h"
#include "zspace/fractal_blend.h"

struct st_fractal_envelope {
    const st_host *host;
    const st_topos *topos;
    size_t rows, cols;
    float *rewritten; /* a relation */
    st_blend blend;
};

st_status st_fractal_envelope_create(st_context *context, const st_topos *topos, int64_t rows, int64_t cols,
                                     st_fractal_envelope **out) {
    ST_PLAIN_FLOATS;
    if (out == NULL) return st_fail(ST_E_ARGUMENT, "envelope: is NULL; give the address of a pointer");
    *out = NULL;
    if (topos == NULL) return st_fail(ST_E_ARGUMENT, "topos: is NULL");
    if (rows < 1 || cols < 1)
        return st_fail(ST_E_ARGUMENT, "%s: %lld; a relation has at least 1", rows < 1 ? "rows" : "cols",
                       (long long)(rows < 1 ? rows : cols));
    int64_t count = 0;
    if (!st_multiply_i64(rows, cols, &count) || count > PTRDIFF_MAX / (int64_t)sizeof(double))
        return st_fail(ST_E_ARGUMENT, "%lld x %lld floats do not fit in memory", (long long)rows, (long long)cols);
    const st_status status = st_topos_guard_volume(topos, "relations", count);
    if (status != ST_OK) return status;
    const st_host *host = &st_resources_of(context)->host;
    st_fractal_envelope *envelope = st_allocate_zeroed(host, sizeof *envelope);
    if (envelope == NULL) return st_fail(ST_E_MEMORY, "no memory for a safety envelope");
    envelope->host = host;
    envelope->topos = topos;
    envelope->rows = (size_t)rows;
    envelope->cols = (size_t)cols;
    envelope->blend.count = (size_t)count;
    envelope->rewritten = st_allocate(host, (size_t)count * sizeof *envelope->rewritten);
    envelope->blend.sums = st_allocate_zeroed(host, (size_t)count * sizeof *envelope->blend.sums);
    if (envelope->rewritten == NULL || envelope->blend.sums == NULL) {
        st_fractal_envelope_destroy(envelope);
        return st_fail(ST_E_MEMORY, "no memory for a blend of %lld x %lld floats", (long long)rows, (long long)cols);
    }
    *out = envelope;
    return ST_OK;
}

void st_fractal_envelope_destroy(st_fractal_envelope *envelope) {
    if (envelope == NULL) return;
    st_release(envelope->host, envelope->blend.sums, envelope->blend.count * sizeof *envelope->blend.sums);
    st_release(envelope->host, envelope->rewritten, envelope->blend.count * sizeof *envelope->rewritten);
    st_release(envelope->host, envelope, sizeof *envelope);
}

st_status st_fractal_envelope_blend(st_fractal_envelope *envelope, const st_fractal_patch *patch) {
    ST_PLAIN_FLOATS;
    if (envelope == NULL) return st_fail(ST_E_ARGUMENT, "envelope: is NULL");
    st_patch_traits traits;
    st_status status = st_patch_check_given(patch, envelope->rows, envelope->cols, &traits);
    if (status == ST_OK) status = st_topos_guard_depth(envelope->topos, "patch", traits.depth);
    if (status != ST_OK) return status;
    st_copy_rows(envelope->rows, envelope->cols, envelope->rewritten, envelope->cols, st_tensor_data(patch->relation),
                 (size_t)st_tensor_row_stride(patch->relation));
    status = st_topos_rewrite_slice(envelope->topos, "patch", (int64_t)envelope->blend.count, envelope->rewritten);
    if (status == ST_OK) st_blend_add(&envelope->blend, envelope->rewritten, traits);
    return status;
}

st_status st_fractal_envelope_read(const st_fractal_envelope *envelope, st_fractal_patch *blended) {
    ST_PLAIN_FLOATS;
    if (envelope == NULL) return st_fail(ST_E_ARGUMENT, "envelope: is NULL");
    const st_status status = st_patch_check(blended, "blended", envelope->rows, envelope->cols);
    if (status != ST_OK) return status;
    if (envelope->blend.patches == 0) return st_fail(ST_E_STATE, "the envelope is empty; blend a patch before reading it");
    st_blend_read(&envelope->blend, blended);
    return ST_OK;
}

void st_fractal_envelope_clear(st_fractal_envelope *envelope) {
    if (envelope != NULL) st_blend_clear(&envelope->blend);
}
