/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* memory_places.c - what lies where in device memory: checked before a backend is told. */
#include <string.h>

#include "base/checked.h"
#include "base/fail.h"
#include "base/struct_size.h"
#include "engine/memories.h"
#include "rank/request.h"

st_status st_memory_place_check(const st_context *context, int32_t position, const char *name, const st_memory_place *place, int64_t low,
                                int64_t high, int64_t size, st_backend_place *checked) {
    const st_memory *memory = place->memory;
    if (memory == NULL) return st_fail(ST_E_ARGUMENT, "%s.memory is NULL", name);
    if (memory->context != context) return st_fail(ST_E_ARGUMENT, "%s is memory of another context; make it with this one", name);
    if (memory->position != position)
        return st_fail(ST_E_ARGUMENT, "%s is memory of %s; give memory of %s, where this runs", name,
                       context->registry.items[memory->position].info.id, context->registry.items[position].info.id);
    if (place->offset % (uint64_t)size != 0)
        return st_fail(ST_E_ARGUMENT, "%s.offset is %llu, which is not aligned to its %lld-byte element", name,
                       (unsigned long long)place->offset, (long long)size);
    const int64_t bytes = (int64_t)memory->bytes;
    if (place->offset > memory->bytes || (int64_t)place->offset < -low || high > bytes - (int64_t)place->offset)
        return st_fail(ST_E_ARGUMENT, "%s: bytes %lld to %lld from offset %llu on are outside its memory of %lld bytes", name,
                       (long long)low, (long long)high, (unsigned long long)place->offset, (long long)bytes);
    *checked = (st_backend_place){memory->handle, place->offset};
    return ST_OK;
}

static st_status check_output(const st_context *context, int32_t position, const char *name, const st_memory_place *place, int64_t stride,
                              int64_t rows, int64_t width, int64_t size, st_backend_place *checked, int64_t *resolved_stride) {
    int64_t bytes;
    *resolved_stride = stride == 0 ? width : stride;
    if (*resolved_stride < width)
        return st_fail(ST_E_ARGUMENT, "%s_stride is %lld but an output row has %lld elements; use 0 (packed) or at least that", name,
                       (long long)stride, (long long)width);
    if (!st_multiply_i64(rows - 1, *resolved_stride, &bytes) || !st_add_i64(bytes, width, &bytes) || !st_multiply_i64(bytes, size, &bytes))
        return st_fail(ST_E_ARGUMENT, "%s_stride is %lld; %lld rows of it are too large", name, (long long)stride, (long long)rows);
    return st_memory_place_check(context, position, name, place, 0, bytes, size, checked);
}

st_status st_memory_list_check(const st_context *context, int32_t position, const char *name, const st_memory_place *place, int64_t count,
                               st_backend_place *checked) {
    int64_t bytes;
    if (!st_multiply_i64(count, 4, &bytes)) return st_fail(ST_E_ARGUMENT, "%s: %lld entries are too many", name, (long long)count);
    return st_memory_place_check(context, position, name, place, 0, bytes, 4, checked);
}

/* What is written, the first places, must be alone in its memory. */
static st_status check_apart(const st_backend_place *const *places, const char *const *names, int outputs, int count) {
    for (int written = 0; written < outputs; written++)
        for (int other = written + 1; other < count; other++)
            if (places[written]->memory != NULL && places[written]->memory == places[other]->memory)
                return st_fail(ST_E_ARGUMENT, "%s and %s share one buffer; give %s its own", names[written], names[other],
                               names[written]);
    return ST_OK;
}

st_status st_memory_buffers_check(const st_context *context, int32_t position, const st_rank_request *resolved,
                                  const st_memory_buffers *buffers, st_backend_buffers *checked) {
    int64_t low, high;
    st_status status = ST_OK;
    if ((status = ST_CHECK_SIZE(st_memory_buffers, buffers, "buffers")) != ST_OK) return status;
    const int listed = buffers->row_list.memory != NULL;
    if (listed && buffers->row_list_count < 0)
        return st_fail(ST_E_ARGUMENT, "row_list_count is %lld; it must be at least 0", (long long)buffers->row_list_count);
    const int64_t width = st_request_width(resolved), size = st_dtype_size(resolved->dtype);
    memset(checked, 0, sizeof *checked);
    checked->struct_size = sizeof *checked;
    checked->output_rows = listed ? buffers->row_list_count : resolved->rows;
    if (checked->output_rows == 0 || width == 0) return ST_OK;
    if (listed && resolved->rows == 0) return st_fail(ST_E_ARGUMENT, "row_list names rows, but rows is 0");
    if (resolved->outputs & ST_OUT_VALUES)
        status = check_output(context, position, "values", &buffers->values, buffers->values_stride, checked->output_rows, width, size,
                              &checked->values, &checked->values_stride);
    if (status == ST_OK && (resolved->outputs & ST_OUT_INDICES))
        status = check_output(context, position, "indices", &buffers->indices, buffers->indices_stride, checked->output_rows, width,
                              resolved->index_dtype == ST_I32 ? 4 : 8, &checked->indices, &checked->indices_stride);
    if (status != ST_OK) return status;
    if (!st_request_extent(resolved, &low, &high)) return st_fail(ST_E_ARGUMENT, "input: the strides reach outside the address space");
    status = st_memory_place_check(context, position, "input", &buffers->input, low, high, size, &checked->input);
    if (status != ST_OK) return status;
    if (listed) status = st_memory_list_check(context, position, "row_list", &buffers->row_list, buffers->row_list_count, &checked->row_list);
    if (status == ST_OK && buffers->lengths.memory != NULL)
        status = st_memory_list_check(context, position, "lengths", &buffers->lengths, resolved->rows, &checked->lengths);
    const st_backend_place *const lie[] = {&checked->values, &checked->indices, &checked->input, &checked->row_list, &checked->lengths};
    static const char *const names[] = {"values", "indices", "input", "row_list", "lengths"};
    return status == ST_OK ? check_apart(lie, names, 2, 5) : status;
}

st_status st_band_places_check(const st_context *context, int32_t position, const st_band_request *resolved,
                               const st_band_places *places, st_backend_band *checked) {
    const int64_t elements = resolved->rows * resolved->cols, size = st_dtype_size(resolved->dtype);
    int64_t low, high;
    st_rank_request lie;
    memset(checked, 0, sizeof *checked);
    checked->struct_size = sizeof *checked;
    checked->capacity = places->capacity < elements ? places->capacity : elements;
    st_status status = st_memory_list_check(context, position, "starts", &places->starts, resolved->rows + 1, &checked->starts);
    if (status == ST_OK && checked->capacity < 0 && (places->values.memory != NULL || places->indices.memory != NULL))
        return st_fail(ST_E_ARGUMENT, "capacity is %lld; it must be at least 0", (long long)places->capacity);
    if (status == ST_OK && places->values.memory != NULL)
        status = st_memory_place_check(context, position, "values", &places->values, 0, checked->capacity * size, size, &checked->values);
    const int64_t index_size = resolved->index_dtype == ST_I32 ? 4 : 8;
    if (status == ST_OK && places->indices.memory != NULL)
        status = st_memory_place_check(context, position, "indices", &places->indices, 0, checked->capacity * index_size, index_size,
                                       &checked->indices);
    if (status != ST_OK) return status;
    st_rank_request_init(&lie, ST_BOTTOMK, resolved->rows, resolved->cols, 0);
    lie.dtype = resolved->dtype;
    lie.row_stride = resolved->row_stride;
    lie.col_stride = resolved->col_stride;
    if (!st_request_extent(&lie, &low, &high)) return st_fail(ST_E_ARGUMENT, "input: the strides reach outside the address space");
    if (elements > 0) status = st_memory_place_check(context, position, "input", &places->input, low, high, size, &checked->input);
    const st_backend_place *const apart[] = {&checked->starts, &checked->values, &checked->indices, &checked->input};
    static const char *const names[] = {"starts", "values", "indices", "input"};
    return status == ST_OK ? check_apart(apart, names, 3, 4) : status;
}
