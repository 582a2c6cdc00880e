/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* gpu_merge.c - merges device-resident top-k results. The request is validated once, and the buffers on every run. */

#include "base/fail.h"
#include "base/fp_env.h"
#include "base/memory.h"
#include "base/struct_size.h"
#include "device/caps.h"
#include "engine/memories.h"
#include "gpu/select/merge_program.h"
#include "simt/interop.h"

struct st_gpu_merge {
    st_memory *table; /* which keeps the context, and knows the device */
    st_gpu_merging merging;
    st_simt_prepared *kernel; /* NULL on WebGPU */
};

/* Kernels count words in 32 bits. */
enum { MOST_PARTS = 4096, MOST_ELEMENTS = 1 << 28 };

static st_status check_number(const char *name, int64_t number) {
    if (number >= 0 && number <= MOST_ELEMENTS) return ST_OK;
    return st_fail(ST_E_ARGUMENT, "%s is %lld; give 0 to 2^28", name, (long long)number);
}

static st_status check_request(const st_gpu_merge_request *request) {
    if (request->kind != ST_TOPK && request->kind != ST_BOTTOMK)
        return st_fail(ST_E_ARGUMENT, "kind is %d; parts merge for ST_TOPK and ST_BOTTOMK", request->kind);
    if (st_dtype_size(request->dtype) == 0) return st_fail(ST_E_ARGUMENT, "dtype is %d, which is invalid", request->dtype);
    if (request->index_dtype != ST_I32 && request->index_dtype != ST_I64)
        return st_fail(ST_E_ARGUMENT, "index_dtype is %d; give ST_I32 or ST_I64", request->index_dtype);
    if (request->nan_rule == ST_NAN_ERROR)
        return st_fail(ST_E_UNSUPPORTED,
                       "nan_rule is error, but a merge is asynchronous: use it to select the parts, and another rule to merge");
    if (request->nan_rule != ST_NAN_GREATEST && request->nan_rule != ST_NAN_LEAST && request->nan_rule != ST_NAN_LAST)
        return st_fail(ST_E_ARGUMENT, "nan_rule is %d, which is invalid", request->nan_rule);
    if (request->parts < 1 || request->parts > MOST_PARTS)
        return st_fail(ST_E_ARGUMENT, "parts is %d; give 1 to %d", request->parts, MOST_PARTS);
    if (request->widths == NULL) return st_fail(ST_E_ARGUMENT, "widths is NULL");
    st_status status = check_number("rows", request->rows);
    if (status == ST_OK) status = check_number("k", request->k);
    if (status == ST_OK) status = check_number("rows * k", request->rows * request->k);
    if (status == ST_OK) status = check_number("row_stride", request->row_stride);
    if (status == ST_OK) status = check_number("values_block", request->values_block);
    if (status == ST_OK) status = check_number("indices_block", request->indices_block);
    for (int32_t i = 0; i < request->parts && status == ST_OK; i++) {
        status = check_number("one of widths", request->widths[i]);
        if (request->row_stride != 0 && request->row_stride < request->widths[i])
            return st_fail(ST_E_ARGUMENT, "row_stride is less than widths[%d]", i);
        if (request->first_columns != NULL && (uint64_t)request->first_columns[i] >> 62 != 0)
            return st_fail(ST_E_ARGUMENT, "first_columns[%d] is not in 0 to 2^62 - 1", i);
    }
    return status;
}

/* From the first element of a part's block to its last. */
static int64_t extent_of(const st_gpu_merge_request *request, int64_t width) {
    return width == 0 || request->rows == 0 ? 0 : (request->rows - 1) * (request->row_stride != 0 ? request->row_stride : width) + width;
}

static st_status lay_out(const st_gpu_merge_request *given, st_gpu_merging *merging) {
    const int64_t size = st_dtype_size(given->dtype), outputs = given->rows * given->k;
    *merging = (st_gpu_merging){.request = *given,
                                .elements = {0, 0, outputs, outputs, (int64_t)given->parts * ST_MERGE_TABLE_WORDS},
                                .sizes = {size, st_dtype_size(given->index_dtype), size, 8, 4}};
    int64_t *const blocks[] = {&merging->request.values_block, &merging->request.indices_block}, widest = 0;
    for (int32_t i = 0; i < given->parts; i++) {
        merging->candidates += given->widths[i];
        if (given->widths[i] > widest) widest = given->widths[i];
    }
    st_status status = check_number("the sum of widths", merging->candidates);
    for (int which = ST_MERGE_PART_VALUES; which <= ST_MERGE_PART_INDICES && status == ST_OK; which++) {
        if (*blocks[which] == 0) *blocks[which] = given->rows * (given->row_stride != 0 ? given->row_stride : widest);
        status = check_number("the number of elements in a block", *blocks[which]);
        if (*blocks[which] < extent_of(given, widest))
            return st_fail(ST_E_ARGUMENT, "%s is too small for the widest part", which == 0 ? "values_block" : "indices_block");
        for (int32_t i = 0; i < given->parts && status == ST_OK; i++)
            if (extent_of(given, given->widths[i]) > 0) merging->elements[which] = i * *blocks[which] + extent_of(given, given->widths[i]);
        if (status == ST_OK) status = check_number("the number of elements in all blocks", merging->elements[which]);
    }
    merging->request.widths = merging->request.first_columns = NULL;
    return status;
}

static st_status make_table(st_context *context, const char *device, const st_gpu_merge_request *request, st_memory **table) {
    const size_t bytes = (size_t)request->parts * ST_MERGE_TABLE_WORDS * sizeof(uint32_t);
    uint32_t *words = st_allocate(&context->resources.host, bytes), *at = words;
    if (words == NULL) return st_fail(ST_E_MEMORY, "no memory for a merge");
    for (int32_t i = 0; i < request->parts; i++) {
        const uint64_t first = request->first_columns == NULL ? 0 : (uint64_t)request->first_columns[i];
        *at++ = (uint32_t)request->widths[i];
        *at++ = (uint32_t)first;
        *at++ = (uint32_t)(first >> 32);
    }
    st_status status = st_memory_create(context, device, bytes, table);
    if (status == ST_OK) status = st_memory_upload(*table, 0, words, bytes);
    st_release(&context->resources.host, words, bytes);
    return status;
}

static const st_registered *device_of(const st_gpu_merge *merge) { return &merge->table->context->registry.items[merge->table->position]; }

static st_status load(st_gpu_merge *merge) {
    const st_registered *device = device_of(merge);
    if (!st_is_gpu(device->info.caps.backend)) return st_fail(ST_E_ARGUMENT, "device %s is not a built-in GPU device", device->info.id);
#ifdef ST_SIMT
    const st_gpu_variant variant = st_gpu_merge_variant(merge->merging.request.dtype);
    if (st_gpu_address(merge->table) != 0) return st_simt_prepare_kernel(&device->backend, &variant, &merge->kernel);
#endif
    return ST_OK;
}

st_status st_gpu_prepare_merge(st_context *context, const char *device, const st_gpu_merge_request *request, st_gpu_merge **merge) {
    ST_PLAIN_FLOATS;
    st_gpu_merge_request own;
    st_gpu_merging merging;
    if (merge == NULL) return st_fail(ST_E_ARGUMENT, "merge is NULL; give the address of a pointer");
    *merge = NULL;
    if (context == NULL || device == NULL || request == NULL) return st_fail(ST_E_ARGUMENT, "context, device or request is NULL");
    st_status status = ST_READ_STRUCT(st_gpu_merge_request, &own, request, "request");
    if (status == ST_OK) status = check_request(&own);
    if (status == ST_OK) status = lay_out(&own, &merging);
    if (status != ST_OK) return status;
    st_gpu_merge *made = st_allocate_zeroed(&context->resources.host, sizeof *made);
    if (made == NULL) return st_fail(ST_E_MEMORY, "no memory for a merge");
    made->merging = merging;
    status = make_table(context, device, &own, &made->table);
    if (status == ST_OK) status = load(made);
    if (status == ST_OK) {
        *merge = made;
        return ST_OK;
    }
    st_memory_destroy(made->table);
    st_release(&context->resources.host, made, sizeof *made);
    return status;
}

static st_status check_place(const st_gpu_merge *merge, const st_memory_place *const *given, int which, st_backend_place *checked) {
    static const char *const names[] = {"part_values", "part_indices", "values", "indices"};
    const st_memory *memory = given[which]->memory;
    const uint64_t size = (uint64_t)merge->merging.sizes[which], bytes = size * (uint64_t)merge->merging.elements[which];
    const uint64_t offset = given[which]->offset;
    if (bytes == 0) return ST_OK;
    if (memory == NULL) return st_fail(ST_E_ARGUMENT, "%s is NULL", names[which]);
    if (memory->context != merge->table->context || memory->position != merge->table->position)
        return st_fail(ST_E_ARGUMENT, "%s is memory of another device or context", names[which]);
    if (offset > memory->bytes || memory->bytes - offset < bytes)
        return st_fail(ST_E_ARGUMENT, "%s has %llu bytes from its offset on; this merge needs %llu", names[which],
                       (unsigned long long)(offset > memory->bytes ? 0 : memory->bytes - offset), (unsigned long long)bytes);
    for (int other = 0; other < which && which >= ST_MERGE_VALUES; other++)
        if (given[other]->memory == memory)
            return st_fail(ST_E_ARGUMENT, "%s is the memory of %s, too; an output needs its own", names[which], names[other]);
    *checked = (st_backend_place){memory->handle, offset};
    return ST_OK;
}

st_status st_gpu_run_merge(const st_gpu_merge *merge, const st_gpu_merge_buffers *buffers, void *stream) {
    ST_PLAIN_FLOATS;
    st_gpu_merge_buffers own;
    if (merge == NULL || buffers == NULL) return st_fail(ST_E_ARGUMENT, "merge or buffers is NULL");
    st_status status = ST_READ_STRUCT(st_gpu_merge_buffers, &own, buffers, "buffers");
    const st_memory_place *const given[] = {&own.part_values, &own.part_indices, &own.values, &own.indices};
    st_backend_place places[ST_MERGE_PLACES] = {[ST_MERGE_TABLE] = {merge->table->handle, 0}};
    for (int i = 0; i < ST_MERGE_TABLE && status == ST_OK; i++) status = check_place(merge, given, i, &places[i]);
    if (status != ST_OK || merge->merging.elements[ST_MERGE_VALUES] == 0) return status;
#ifdef ST_SIMT
    if (merge->kernel != NULL) return st_simt_launch_merge(merge->kernel, &merge->merging, places, stream);
#endif
    if (stream != NULL) return st_fail(ST_E_ARGUMENT, "stream: device %s has none; give NULL", device_of(merge)->info.id);
    return st_gpu_merge_on(device_of(merge)->backend.self, &merge->merging, places);
}

void st_gpu_merge_destroy(st_gpu_merge *merge) {
    if (merge == NULL) return;
    st_memory *table = merge->table;
#ifdef ST_SIMT
    st_simt_prepared_close(merge->kernel);
#endif
    st_release(&table->context->resources.host, merge, sizeof *merge);
    st_memory_destroy(table);
}
