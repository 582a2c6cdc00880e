/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* fft_plan_cache.c - an LRU cache of FFT plans. Planning takes longer than a short transform, and programs repeat the same sizes. */
#include "common/fft_plan_cache.h"

#include <stdio.h>
#include <string.h>

/*
 * The limit on the sum of the transform lengths of all cached plans. This bounds their memory, since a plan's tables have about as many
 * entries as its length. The newest plan is always kept, however long it is.
 */
static const int64_t max_total_length = 1 << 23;

void st_py_transform_leave(st_py_transform *transform) {
    if (--transform->users > 0) return;
    st_fft_destroy(transform->fft);
    PyMem_Free(transform);
}

void st_py_transforms_clear(st_py_transforms *transforms) {
    for (int32_t i = 0; i < ST_PY_TRANSFORMS; i++) {
        if (transforms->kept[i] != NULL) st_py_transform_leave(transforms->kept[i]);
        transforms->kept[i] = NULL;
    }
}

static int64_t numbers_of(const st_fft_request *request) {
    int64_t numbers = 0;
    for (int32_t i = 0; i < request->axis_count; i++) {
        const int32_t axis = request->axes[i];
        const int64_t in = request->input.extents[axis], out = request->output.extents[axis];
        numbers += in > out ? in : out;
    }
    return numbers;
}

/* Stores a plan at the front of the cache, after shifting the first `count` entries back by one. This overwrites entry `count`. */
static void put_first(st_py_transforms *transforms, st_py_transform *transform, int32_t count) {
    for (int32_t i = count; i > 0; i--) transforms->kept[i] = transforms->kept[i - 1];
    transforms->kept[0] = transform;
}

/* Inserts a new plan as the most recently used, and evicts the oldest plans if there are too many or their total length is too large. */
static void keep(st_py_transforms *transforms, st_py_transform *transform) {
    st_py_transform **const kept = transforms->kept;
    int64_t numbers = 0;
    if (kept[ST_PY_TRANSFORMS - 1] != NULL) st_py_transform_leave(kept[ST_PY_TRANSFORMS - 1]);
    put_first(transforms, transform, ST_PY_TRANSFORMS - 1);
    for (int32_t i = 0; i < ST_PY_TRANSFORMS; i++) {
        if (kept[i] != NULL) numbers += numbers_of(&kept[i]->request);
        if (i == 0 || kept[i] == NULL || numbers <= max_total_length) continue;
        st_py_transform_leave(kept[i]);
        kept[i] = NULL;
    }
}

static st_py_transform *find(st_py_transforms *transforms, const st_fft_request *request, const char *device) {
    for (int32_t i = 0; i < ST_PY_TRANSFORMS; i++) {
        st_py_transform *const found = transforms->kept[i];
        /* NOLINTNEXTLINE(bugprone-suspicious-memory-comparison,cert-exp42-c,cert-flp37-c): -0 and 0 may each have their own. */
        if (found == NULL || memcmp(&found->request, request, sizeof *request) != 0 || strcmp(found->device, device) != 0) continue;
        put_first(transforms, found, i);
        return found;
    }
    return NULL;
}

st_py_transform *st_py_transform_enter(st_py_state *state, st_py_context *context, const st_fft_request *request, const char *device) {
    st_py_transforms *const transforms = st_py_context_transforms(context);
    st_py_transform *transform = find(transforms, request, device == NULL ? "" : device);
    if (transform == NULL) {
        st_status status;
        transform = PyMem_Calloc(1, sizeof *transform);
        if (transform == NULL) {
            PyErr_NoMemory();
            return NULL;
        }
        Py_BEGIN_ALLOW_THREADS status = st_fft_create(st_py_context_engine(context), request, device, NULL, &transform->fft);
        Py_END_ALLOW_THREADS if (status != ST_OK) {
            PyMem_Free(transform);
            st_py_raise(state, status);
            return NULL;
        }
        transform->request = *request;
        /* st_fft_create has accepted the device ID, so it is short enough to fit. */
        snprintf(transform->device, sizeof transform->device, "%s", device == NULL ? "" : device);
        transform->users = 1;
        /* Another thread may have cached the same plan while the GIL was released. The duplicate is harmless. */
        keep(transforms, transform);
    }
    transform->users++;
    return transform;
}
