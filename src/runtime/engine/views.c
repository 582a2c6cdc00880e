/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* views.c - a strided view's positions, by a device and in its memory. */
#include "spiraltorch/view.h"

#include "base/fail.h"
#include "base/fp_env.h"
#include "engine/memories.h"

st_status st_view_index_on(st_context *context, const st_view *view, int64_t first, int64_t count,
                           int64_t segment_length, const st_memory_place *elements, const st_memory_place *segments) {
    ST_PLAIN_FLOATS;
    st_backend_place checked[2] = {{NULL, 0}, {NULL, 0}};
    if (context == NULL || elements == NULL || segments == NULL)
        return st_fail(ST_E_ARGUMENT, "%s is NULL",
                       context == NULL    ? "context"
                       : elements == NULL ? "elements"
                                          : "segments");
    /* With no outputs, the host's own way checks what is left. */
    st_status status = st_view_index(view, first, count, segment_length, NULL, NULL);
    const st_memory *memory = elements->memory != NULL ? elements->memory : segments->memory;
    if (status != ST_OK || memory == NULL || count == 0) return status;
    if (elements->memory == segments->memory)
        return st_fail(ST_E_ARGUMENT, "elements and segments share one buffer; give each its own");
    const int32_t position = memory->position;
    if (elements->memory != NULL)
        status = st_memory_list_check(context, position, "elements", elements, count, &checked[0]);
    if (status == ST_OK && segments->memory != NULL)
        status = st_memory_list_check(context, position, "segments", segments, count, &checked[1]);
    if (status != ST_OK) return status;
    const st_backend *backend = &context->registry.items[position].backend;
    if (backend->memory->view == NULL)
        return st_fail(ST_E_UNSUPPORTED, "device %s has no kernel for views; use st_view_index",
                       context->registry.items[position].info.id);
    return backend->memory->view(backend->self, view, first, count, segment_length, &checked[0], &checked[1]);
}
