/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* gpu_search.c - the public calls of spiraltorch/gpu_search.h: uploading a matrix for one search, and keeping up with an index. */
#include "spiraltorch/gpu_search.h"

#include "base/fail.h"
#include "base/fork_detection.h"
#include "base/fp_env.h"
#include "base/memory.h"
#include "gpu_search/device_filter.h"
#include "index/index_search.h"
#include "nearest/nearest_request.h"

/* A slab, and the rows that it copies: those from `start` on of an index's block, to which it holds a reference, or of a matrix. */
typedef struct placed_slab {
    st_slab slab;
    st_index_block *block;
    int64_t start;
} placed_slab;

/* The slabs of a database, and the range that a search sees of each. */
typedef struct slab_list {
    placed_slab *slabs;
    st_slab_range *ranges;
    size_t count;
} slab_list;

struct st_gpu_index {
    st_device_rows rows;
    const st_index *origin;
    uint32_t forks;
    pthread_mutex_t lock; /* held for a whole search; guards the slabs */
    slab_list list;
};

static st_status open_device(st_context *context, const char *name, int32_t metric, st_accelerator **device) {
    if (name == NULL) return st_fail(ST_E_ARGUMENT, "device is NULL; give a name such as \"wgpu:0\"");
    if (metric == ST_NEAREST_HAMMING)
        return st_fail(ST_E_UNSUPPORTED, "device: the metric hamming is searched only on the CPU; leave it out");
    return st_accel_open(context, name, device);
}

static size_t slabs_for(const st_device_rows *rows, int64_t count) { return (size_t)((count - 1) / st_slab_most_rows(rows->cols) + 1); }

static void free_list(const st_device_rows *rows, slab_list *list) {
    const st_host *host = &rows->resources->host;
    for (size_t i = 0; i < list->count && list->slabs != NULL; i++) {
        st_slab_free(rows, &list->slabs[i].slab);
        st_index_block_release(host, list->slabs[i].block);
    }
    st_release(host, list->slabs, list->count * sizeof *list->slabs);
    st_release(host, list->ranges, list->count * sizeof *list->ranges);
    *list = (slab_list){0};
}

/* Returns 0 if out of memory. */
static int make_list(const st_device_rows *rows, size_t count, slab_list *list) {
    list->count = count;
    list->slabs = st_allocate_zeroed(&rows->resources->host, count * sizeof *list->slabs);
    list->ranges = st_allocate_zeroed(&rows->resources->host, count * sizeof *list->ranges);
    if (list->slabs != NULL && list->ranges != NULL) return 1;
    free_list(rows, list);
    return 0;
}

/* Uploads what slab `number` lacks. `data` is its block or matrix, which has a capacity of `room` rows. */
static st_status extend(const st_device_rows *rows, st_host_rows data, int64_t room, const slab_list *list, size_t number) {
    placed_slab *placed = &list->slabs[number];
    const int64_t most = st_slab_most_rows(rows->cols), left = room - placed->start;
    if (data.table != NULL)
        data.table += placed->start;
    else
        data.first += placed->start * rows->row_stride * st_dtype_size(rows->dtype);
    return st_slab_extend(rows, data, list->ranges[number].count, left < most ? left : most, &placed->slab);
}

/* Assigns `count` rows, numbered from `first`, to the slabs from *number on, which it advances. */
static void divide(const st_device_rows *rows, st_index_block *block, int64_t first, int64_t count, const slab_list *list, size_t *number) {
    const int64_t most = st_slab_most_rows(rows->cols);
    for (int64_t start = 0; start < count; start += most, ++*number) {
        list->slabs[*number] = (placed_slab){.block = block, .start = start};
        list->ranges[*number] = (st_slab_range){&list->slabs[*number].slab, first + start, count - start < most ? count - start : most};
    }
}

/* ---- a matrix ---- */

static st_status search_matrix(const void *database, st_context *context, const st_row_search *arguments, int64_t *indices,
                               double *values) {
    st_nearest_search *search;
    st_status status = st_row_search_open(context, arguments, &search);
    if (status == ST_OK) status = st_nearest_add(search, 0, arguments->request.rows, database);
    if (status == ST_OK) status = st_nearest_finish(search, indices, values);
    st_nearest_close(search);
    return status;
}

static st_status upload_and_search(st_context *context, const st_device_rows *rows, const st_row_search *arguments,
                                   const st_nearest_arrays *arrays, int64_t *proved) {
    const int64_t count = arguments->request.rows;
    slab_list list;
    size_t number = 0;
    st_status status = ST_OK;
    if (!make_list(rows, slabs_for(rows, count), &list)) return st_fail(ST_E_MEMORY, "no memory for the parts of a database");
    divide(rows, NULL, 0, count, &list, &number);
    for (size_t i = 0; i < number && status == ST_OK; i++) status = extend(rows, (st_host_rows){arrays->database, NULL}, count, &list, i);
    const st_mirrored database = {rows, list.ranges, list.count, search_matrix, arrays->database};
    if (status == ST_OK) status = st_mirrored_search(context, &database, arguments, arrays->indices, arrays->values, proved);
    free_list(rows, &list);
    return status;
}

st_status st_gpu_nearest(st_context *context, const char *device, const st_nearest_request *request, const st_nearest_options *options,
                         const void *queries, const void *database, int64_t *indices, double *values, int64_t *proved) {
    ST_PLAIN_FLOATS;
    const st_resources *resources = st_resources_of(context);
    st_row_search arguments = {.queries = queries};
    const st_nearest_request *own = &arguments.request;
    int64_t count = 0;
    st_status status = st_nearest_check_with(request, options, ST_NEAREST_WHOLE, queries, "queries", resources->threads, &arguments.request,
                                             &arguments.options);
    const st_nearest_arrays arrays = {queries, database, indices, values};
    st_device_rows rows = {resources, NULL, own->metric, own->dtype, own->cols, own->row_stride, own->col_stride};
    if (status == ST_OK) status = st_nearest_check_rows(own, own->rows, database, "database");
    if (status == ST_OK) status = st_nearest_check_apart(own, &arguments.options, &arrays);
    if (status == ST_OK) status = open_device(context, device, own->metric, &rows.device);
    if (status != ST_OK) return status;
    if (own->queries == 0 || own->rows == 0 || own->k == 0 || st_has_mask(&arguments.options) || arguments.options.is_product)
        status = st_nearest_with(context, request, options, queries, database, indices, values);
    else
        status = upload_and_search(context, &rows, &arguments, &arrays, &count);
    if (proved != NULL && status == ST_OK) *proved = count;
    return status;
}

/* ---- an index ---- */

/* Makes the slabs those of a state. Blocks only grow, so a slab of a block that is still in use stays valid. */
static st_status follow(st_gpu_index *copy, const st_index_state *state) {
    st_device_rows *rows = &copy->rows;
    slab_list list;
    size_t count = 0, number = 0;
    if (state->span_count == 0) return ST_OK;
    rows->dtype = state->shape.dtype;
    rows->cols = rows->row_stride = state->shape.cols;
    for (int32_t i = 0; i < state->span_count; i++) count += slabs_for(rows, state->spans[i].count);
    if (!make_list(rows, count, &list)) return st_fail(ST_E_MEMORY, "no memory for the parts of an index");
    for (int32_t i = 0; i < state->span_count; i++)
        divide(rows, state->spans[i].block, state->spans[i].first, state->spans[i].count, &list, &number);
    for (size_t i = 0; i < number; i++) atomic_fetch_add_explicit(&list.slabs[i].block->holders, 1, memory_order_relaxed);
    for (size_t i = 0; i < number; i++)
        for (placed_slab *old = copy->list.slabs; old != NULL && old < copy->list.slabs + copy->list.count; old++) {
            if (old->block != list.slabs[i].block || old->start != list.slabs[i].start) continue;
            list.slabs[i].slab = old->slab;
            old->slab = (st_slab){0};
        }
    free_list(rows, &copy->list);
    copy->list = list;
    st_status status = ST_OK;
    for (size_t i = 0; i < number && status == ST_OK; i++) {
        const st_index_block *block = list.slabs[i].block;
        status = extend(rows, (st_host_rows){block->vectors, block->table}, block->room, &list, i);
    }
    return status;
}

st_status st_gpu_index_open(st_context *context, const char *device, st_index *index, st_gpu_index **copy) {
    ST_PLAIN_FLOATS;
    if (index == NULL || copy == NULL) return st_fail(ST_E_ARGUMENT, "%s is NULL", index == NULL ? "index" : "copy");
    st_gpu_index *made = *copy = st_allocate_zeroed(&index->resources->host, sizeof *made);
    if (made == NULL) return st_fail(ST_E_MEMORY, "no memory for a copy of an index");
    st_index_state *state = st_index_hold_state(index);
    made->rows = (st_device_rows){.resources = index->resources, .metric = state->shape.metric, .col_stride = 1};
    made->origin = index->origin;
    made->forks = st_forks();
    pthread_mutex_init(&made->lock, NULL);
    st_status status = open_device(context, device, state->shape.metric, &made->rows.device);
    if (status == ST_OK) status = st_index_check_mapping(state);
    if (status == ST_OK) status = follow(made, state);
    st_index_state_release(&index->resources->host, state);
    if (status == ST_OK) return ST_OK;
    st_gpu_index_close(made);
    *copy = NULL;
    return status;
}

void st_gpu_index_close(st_gpu_index *copy) {
    if (copy == NULL) return;
    if (copy->forks == st_forks()) { /* in a forked child, the list may be half updated */
        free_list(&copy->rows, &copy->list);
        pthread_mutex_destroy(&copy->lock);
    }
    st_release(&copy->rows.resources->host, copy, sizeof *copy);
}

typedef struct index_search {
    st_gpu_index *copy;
    int64_t proved;
} index_search;

static st_status search_state(const void *state, st_context *context, const st_row_search *arguments, int64_t *rows, double *values) {
    return st_index_scan(context, state, arguments, rows, values);
}

static st_status scan(void *user, st_context *context, const st_index_state *state, const st_row_search *arguments, int64_t *rows,
                      double *values) {
    index_search *search = user;
    st_gpu_index *copy = search->copy;
    pthread_mutex_lock(&copy->lock);
    st_status status = follow(copy, state);
    const st_mirrored database = {&copy->rows, copy->list.ranges, copy->list.count, search_state, state};
    if (status == ST_OK) status = st_mirrored_search(context, &database, arguments, rows, values, &search->proved);
    pthread_mutex_unlock(&copy->lock);
    return status;
}

st_status st_gpu_index_search(st_context *context, st_gpu_index *copy, st_index *index, const st_nearest_request *request,
                              const st_index_search_options *options, const void *queries, int64_t *ids, double *values, int64_t *proved) {
    ST_PLAIN_FLOATS;
    if (copy == NULL || index == NULL) return st_fail(ST_E_ARGUMENT, "%s is NULL", copy == NULL ? "copy" : "index");
    if (index->origin != copy->origin) return st_fail(ST_E_ARGUMENT, "index is not the one that was uploaded, nor a snapshot of it");
    if (copy->forks != st_forks())
        return st_fail(ST_E_DEVICE, "the index was uploaded before this process was forked; load it in the child, or use spawn");
    index_search search = {.copy = copy};
    const st_status status = st_index_search_by(&(st_index_scanner){scan, &search}, context, index, request, options, queries, ids, values);
    if (proved != NULL && status == ST_OK) *proved = search.proved;
    return status;
}
