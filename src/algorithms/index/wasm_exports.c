/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * wasm_exports.c - the index for web/src/search.js. Browser builds have no files, so it is loaded from bytes and written to JavaScript.
 *
 * Functions that return a count or an address return a negative status on failure. `ids` and `names` are those of st_index_vectors.
 */
#include <stdlib.h>

#include "base/fail.h"
#include "index/index_write.h"

#ifdef __wasm__
#define WEB_EXPORT(name) __attribute__((export_name(#name)))

/* ---- Opening and saving ---- */

/* Stands in for index_file.c. */
st_status st_index_load(const st_host *host, const st_index_options *options, int64_t large, st_index_state **state, st_index_file *file) {
    (void)host, (void)options, (void)large, (void)state, (void)file;
    return st_fail(ST_E_UNSUPPORTED, "options.path: this build has no files");
}

/* Stands in for index_save.c. */
st_status st_index_create_file(const st_host *host, const char *path, int32_t metric) {
    (void)host, (void)path, (void)metric;
    return st_fail(ST_E_UNSUPPORTED, "options.path: this build has no files");
}

WEB_EXPORT(index_open) intptr_t web_index_open(st_context *context, int32_t metric, int32_t no_first_pass) {
    const st_index_options options = {.struct_size = sizeof options, .metric = metric, .no_first_pass = no_first_pass};
    st_index *index;
    const st_status status = st_index_open(context, &options, &index);
    return status == ST_OK ? (intptr_t)index : status;
}

WEB_EXPORT(index_close) void web_index_close(st_index *index) { st_index_close(index); }

static void free_mapping(const st_host *host, st_index_mapping *mapping) {
    (void)host;
    free(mapping->bytes);
    free(mapping);
}

/* Loads a file, and verifies all its checksums. Takes ownership of `bytes`, which come from malloc; large parts are searched in place. */
WEB_EXPORT(index_load) intptr_t web_index_load(st_context *context, char *bytes, uint32_t size, int32_t no_first_pass) {
    const st_host *host = &st_resources_of(context)->host;
    const st_index_options options = {.struct_size = sizeof options, .checks = 1, .no_first_pass = no_first_pass};
    st_index_mapping *mapping = malloc(sizeof *mapping);
    st_index_state *state = NULL;
    st_index_file file;
    st_index *index = NULL;
    if (mapping == NULL) {
        free(bytes);
        return st_fail(ST_E_MEMORY, "no memory for an index");
    }
    *mapping = (st_index_mapping){.holders = 1, .bytes = bytes, .size = size, .source = {.name = "index"}, .close = free_mapping};
    st_status status = st_index_open(context, NULL, &index);
    if (status == ST_OK) status = st_index_parse(host, mapping, &options, ST_LARGE_PART, &state, &file);
    st_index_mapping_release(host, mapping);
    if (status != ST_OK) {
        st_index_close(index);
        return status;
    }
    st_index_file_forget(host, &file);
    st_index_set_state(index, state);
    return (intptr_t)index;
}

/* Defined in module.js. */
__attribute__((import_module("wasi_snapshot_preview1"), import_name("write_bytes"))) void web_write_bytes(double at, const void *bytes,
                                                                                                          uint32_t count);

static st_status write_to_javascript(void *user, int64_t at, const void *bytes, size_t count) {
    (void)user;
    web_write_bytes((double)at, bytes, count);
    return ST_OK;
}

WEB_EXPORT(index_write) st_status web_index_write(st_index *index) {
    const st_index_state *state = index->state;
    const st_index_sink sink = {.write = write_to_javascript, .name = "index"};
    const st_file_format format = {.version = ST_INDEX_VERSION, .has_codes = st_index_has_codes(&state->shape)};
    st_index_file file;
    return st_index_write_file(&index->resources->host, state, format, 0, &sink, &file);
}

/* ---- Contents ---- */

WEB_EXPORT(index_info) int32_t web_index_info(const st_index *index, int32_t field) {
    const st_index_state *state = index->state;
    const int64_t fields[] = {state->shape.metric, state->shape.dtype, state->shape.has_names, state->rows - state->gone,
                              state->shape.cols};
    return (int32_t)fields[field];
}

WEB_EXPORT(index_ids) st_status web_index_ids(st_index *index, int64_t *ids, int32_t capacity) {
    int64_t count;
    return st_index_ids(index, ids, capacity, &count);
}

WEB_EXPORT(index_name) intptr_t web_index_name(st_index *index, int64_t id) {
    const char *name = st_index_name(index, id);
    return name != NULL ? (intptr_t)name : st_fail(ST_E_FORMAT, "index: vector %lld has no name", (long long)id);
}

WEB_EXPORT(index_get) int32_t web_index_get(st_index *index, const int64_t *ids, const char *const *names, void *elements) {
    const st_status status = st_index_need_table(&index->resources->host, index->state, 0);
    return status != ST_OK ? status : st_index_get(index, ids != NULL ? ids[0] : st_index_find(index, names[0]), elements);
}

WEB_EXPORT(index_add)
st_status web_index_add(st_index *index, st_dtype dtype, const void *elements, int32_t count, int32_t cols, const int64_t *ids,
                        const char *const *names, int32_t replaces, int64_t *added) {
    const st_index_vectors vectors = {.struct_size = sizeof vectors,
                                      .dtype = dtype,
                                      .count = count,
                                      .cols = cols,
                                      .elements = elements,
                                      .ids = ids,
                                      .names = names,
                                      .replaces = replaces};
    return st_index_add(index, &vectors, added);
}

/* `found` is scratch space for the integer ids of `count` names. */
WEB_EXPORT(index_remove)
int32_t web_index_remove(st_index *index, const int64_t *ids, const char *const *names, int32_t count, int64_t *found) {
    int64_t removed = 0;
    st_status status = st_index_need_table(&index->resources->host, index->state, 0);
    for (int32_t i = 0; i < count && names != NULL; i++) found[i] = st_index_find(index, names[i]);
    if (status == ST_OK) status = st_index_remove(index, names != NULL ? found : ids, count, &removed);
    return status == ST_OK ? (int32_t)removed : status;
}

/* ---- Searching ---- */

WEB_EXPORT(filter_open) intptr_t web_filter_open(st_index *index, const int64_t *ids, const char *const *names, int32_t count) {
    st_index_filter *filter;
    const st_status status = st_index_filter_open(index, ids, names, count, &filter);
    return status == ST_OK ? (intptr_t)filter : status;
}

WEB_EXPORT(filter_close) void web_filter_close(st_index_filter *filter) { st_index_filter_close(filter); }

/* Lists the ids of the live rows whose byte in `mask` equals `wanted`, and returns their count. ids has space for all live rows. */
static int64_t list_masked(st_index *index, const uint8_t *mask, uint8_t wanted, int64_t *ids) {
    int64_t live = 0, count = 0;
    st_index_ids(index, ids, INT64_MAX, &live);
    for (int64_t i = 0; i < live; i++)
        if (mask[i] == wanted) ids[count++] = ids[i];
    return count;
}

/* The most neighbors that any query has. Padding comes last. */
static int32_t longest_result(int32_t queries, int32_t k, const int64_t *ids) {
    int32_t longest = 0;
    for (int32_t query = 0; query < queries; query++)
        while (longest < k && ids[query * k + longest] != -1) longest++;
    return longest;
}

/*
 * Shortens the k results of each query to the longest, and writes the position of each among the live rows, or -1 for padding. Returns how
 * many remain in all. `scratch` has an element for each row if any is removed.
 */
static int32_t place_results(const st_index_state *state, int32_t queries, int32_t k, int64_t *ids, double *values, int32_t *positions,
                             int64_t *scratch) {
    const int32_t width = longest_result(queries, k, ids);
    st_index_place place = {0, 0};
    for (int64_t row = 0, live = 0; state->gone > 0 && place.span < state->span_count; place.span++)
        for (place.at = 0; place.at < state->spans[place.span].count; place.at++, row++) {
            scratch[row] = live;
            live += !st_index_is_gone(state, place);
        }
    for (int32_t to = 0; to < queries * width; to++) {
        const int32_t from = to / width * k + to % width;
        ids[to] = ids[from];
        values[to] = values[from];
        positions[to] = -1;
        place = (st_index_place){0, 0};
        if (ids[to] == -1 || !st_index_find_id(state, ids[to], &place)) continue;
        const int64_t row = state->spans[place.span].first + place.at;
        positions[to] = (int32_t)(state->gone > 0 ? scratch[row] : row);
    }
    return queries * width;
}

/* mask is NULL, or has 0 or 1 for each live row. The filters may be NULL. Returns the number of results, for all queries together. */
WEB_EXPORT(index_search)
int32_t web_index_search(st_index *index, st_dtype dtype, const void *queries, int32_t count, int32_t k, const uint8_t *mask,
                         st_index_filter *search, st_index_filter *leave_out, int64_t *ids, double *values, int32_t *positions) {
    st_index_state *state = index->state;
    const st_index_search_options options = {.struct_size = sizeof options, .search = search, .leave_out = leave_out};
    int64_t *scratch = malloc((mask != NULL || state->gone > 0 ? (size_t)state->rows : 1) * sizeof *scratch);
    st_nearest_request request;
    if (scratch == NULL) return st_fail(ST_E_MEMORY, "no memory to search %lld vectors", (long long)state->rows);
    st_nearest_request_init(&request, count, 0, state->shape.cols, k);
    request.dtype = dtype;
    if (mask != NULL && search == NULL) {
        request.search = scratch;
        request.search_count = list_masked(index, mask, 1, scratch);
    } else if (mask != NULL) {
        request.leave_out = scratch;
        request.leave_out_count = list_masked(index, mask, 0, scratch);
    }
    st_status status = st_index_need_table(&index->resources->host, state, 0);
    if (status == ST_OK) status = st_index_search_with(NULL, index, &request, &options, queries, ids, values);
    const int32_t result = status == ST_OK ? place_results(state, count, k, ids, values, positions, scratch) : status;
    free(scratch);
    return result;
}
#endif
