/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* wasm_exports.c - nearest-neighbor search and index file parsing for web/src/search.js. Browser builds have no st_index. */
#include "base/fail.h"
#include "base/resources.h"
#include "index/index_format.h"
#include "nearest/row_norms.h"

#ifdef __wasm__
#define WEB_EXPORT(name) __attribute__((export_name(#name)))

/* What cosine would find out of each row in every search. */
WEB_EXPORT(measure)
st_status web_measure(st_context *context, st_dtype dtype, const void *vectors, int32_t rows, int32_t cols, double *squares) {
    return st_nearest_measure(st_resources_of(context), dtype, rows, cols, vectors, squares);
}

/* squares: of web_measure, or NULL. kept: `kept_count` rows that count; NULL: all do. */
WEB_EXPORT(nearest)
st_status web_nearest(st_context *context, int32_t metric, st_dtype dtype, const void *vectors, const double *squares, int32_t rows,
                      int32_t cols, st_dtype query_dtype, const void *queries, int32_t count, int32_t k, const int64_t *kept,
                      int32_t kept_count, int64_t *indices, double *values) {
    const st_nearest_options options = {.struct_size = sizeof options, .query_dtype = query_dtype};
    st_nearest_request request;
    st_nearest_search *search = NULL;
    st_nearest_request_init(&request, count, rows, cols, k);
    request.dtype = dtype;
    request.metric = metric;
    request.search = kept;
    request.search_count = kept_count;
    st_status status = st_nearest_open_with(context, &request, &options, queries, &search);
    if (status == ST_OK) status = st_nearest_add_measured(search, 0, rows, vectors, squares);
    if (status == ST_OK) status = st_nearest_finish(search, indices, values);
    st_nearest_close(search);
    return status;
}

/* What search.js reads of a file, and of its next part: numbers, and places from the file's first byte on. 0: there is none. */
enum { DTYPE, METRIC, COLS, END, ROWS, VECTORS, IDS, TEXT, TEXT_BYTES, REMOVED, REMOVED_COUNT };

/* Whether no more follows than a crash leaves. */
static int is_over(const char *file, uint32_t size, uint32_t at, st_part_finding found) {
    for (; found == ST_PART_HEADLESS && size - at >= ST_INDEX_ALIGNMENT; at += ST_INDEX_ALIGNMENT)
        if (st_part_is_record(file + at)) return 0;
    return found != ST_PART_DAMAGED;
}

/* Checks the part that begins at words[END], which is 0 at first, and tells of it; that stays where there is none. ST_E_FORMAT. */
WEB_EXPORT(index_part) st_status web_index_part(const char *file, uint32_t size, uint32_t *words) {
    st_index_header header;
    st_part_view part;
    const st_status status = st_index_header_read("index", file, size, &header);
    if (status != ST_OK) return status;
    const st_row_shape shape = st_row_shape_of(&header);
    const uint32_t at = words[END] == 0 ? sizeof header : words[END];
    const st_part_finding found =
        st_part_find(&shape, st_file_format_of(&header), file, size, at, ((const uint64_t *)(const void *)(file + at))[-1], &part);
    words[DTYPE] = (uint32_t)header.dtype, words[METRIC] = (uint32_t)header.metric, words[COLS] = (uint32_t)header.cols;
    if (found != ST_PART_WHOLE && (words[END] != 0 || header.dtype == 0) && is_over(file, size, at, found)) return ST_OK;
    if (found != ST_PART_WHOLE || !st_part_is_sound(&part))
        return st_fail(ST_E_FORMAT, "index: is truncated or damaged after byte %u; use another copy of it", at);
    words[END] = at + (uint32_t)part.record.size;
    words[ROWS] = (uint32_t)part.head.rows;
    words[VECTORS] = (uint32_t)(part.vectors - file);
    words[IDS] = (uint32_t)((const char *)part.ids - file);
    words[TEXT] = header.has_names ? (uint32_t)(part.text - file) : 0;
    words[TEXT_BYTES] = (uint32_t)part.head.text_bytes;
    words[REMOVED] = (uint32_t)((const char *)part.removed - file);
    words[REMOVED_COUNT] = (uint32_t)part.head.removed;
    return ST_OK;
}
#endif
