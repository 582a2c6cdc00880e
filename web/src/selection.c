/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* selection.c - WebAssembly exports for selection, band compaction and streams. */
#include <stdlib.h>

#include "exports.h"
#include "spiraltorch/spiraltorch.h"

WEB_EXPORT(allocate) void *web_allocate(uint32_t bytes) { return malloc(bytes > 0 ? bytes : 1); }

WEB_EXPORT(release) void web_release(void *memory) { free(memory); }

WEB_EXPORT(message) const char *web_message(void) { return st_last_message(); }

/* Creates a context that uses up to `threads` threads. Returns NULL on failure. */
WEB_EXPORT(open) st_context *web_open(int32_t threads) {
#ifdef __wasm_atomics__ /* the module with threads */
    const st_host *host = &web_host;
#else
    const st_host *host = NULL;
#endif
    const st_context_options options = {.struct_size = sizeof options, .threads = threads, .host = host};
    st_context *context = NULL;
    return st_context_create(&options, &context) == ST_OK ? context : NULL;
}

WEB_EXPORT(close) void web_close(st_context *context) { st_context_destroy(context); }

WEB_EXPORT(threads) int32_t web_threads(const st_context *context) { return st_context_threads(context); }

void web_request(int32_t kind, int32_t how, st_dtype dtype, int32_t rows, int32_t cols, int32_t lo, int32_t hi, st_rank_request *request) {
    st_rank_request_init(request, kind, rows, cols, hi);
    request->dtype = dtype;
    request->index_dtype = how & WEB_WIDE_INDICES ? ST_I64 : ST_I32;
    request->order = how & WEB_UNSORTED ? ST_UNSORTED : ST_SORTED;
    request->nan_rule = how >> WEB_NAN_SHIFT & WEB_NAN_MASK;
    if (kind != ST_WINDOW) return;
    request->descending = how & WEB_DESCENDING;
    request->lo = lo;
    request->hi = hi;
}

WEB_EXPORT(select)
st_status web_select(st_context *context, int32_t kind, int32_t how, st_dtype dtype, const void *input, int32_t rows, int32_t cols,
                     int32_t lo, int32_t hi, void *values, void *indices) {
    st_rank_request request;
    web_request(kind, how, dtype, rows, cols, lo, hi, &request);
    const st_rank_buffers buffers = {.struct_size = sizeof buffers, .input = input, .values = values, .indices = indices};
    return st_rank(context, &request, &buffers);
}

/*
 * Selects each row's elements between *lower and *upper, which are single elements of the dtype. `counts` receives each row's number of
 * matches. If they exceed `capacity`, it returns ST_E_CAPACITY, and the caller can retry with outputs as large as the counts' sum.
 * If `values` and `indices` are NULL, it only counts.
 */
WEB_EXPORT(compact)
st_status web_compact(st_context *context, int32_t how, st_dtype dtype, const void *input, int32_t rows, int32_t cols, const void *lower,
                      const void *upper, int64_t *counts, void *values, void *indices, int32_t capacity) {
    st_band_request request;
    st_band_request_init(&request, dtype, rows, cols, lower, upper);
    request.index_dtype = how & WEB_WIDE_INDICES ? ST_I64 : ST_I32;
    const st_band_buffers buffers = {
        .struct_size = sizeof buffers, .input = input, .counts = counts, .values = values, .indices = indices, .capacity = capacity};
    return st_band_compact(context, &request, &buffers);
}

/*
 * Opens a stream that selects the ranks [lo, hi) of a row of `length` elements, or of unknown length if that is -1. Returns NULL on
 * failure.
 */
WEB_EXPORT(stream_open) st_stream *web_stream_open(st_context *context, int32_t how, st_dtype dtype, double lo, double hi, double length) {
    st_stream_options options;
    st_stream *stream = NULL;
    st_stream_options_init(&options, dtype, (int64_t)lo, (int64_t)hi);
    options.descending = how & WEB_DESCENDING;
    options.order = how & WEB_UNSORTED ? ST_UNSORTED : ST_SORTED;
    options.nan_rule = how >> WEB_NAN_SHIFT & WEB_NAN_MASK;
    options.length = (int64_t)length;
    return st_stream_open(context, &options, &stream) == ST_OK ? stream : NULL;
}

WEB_EXPORT(stream_push) st_status web_stream_push(st_stream *stream, const void *elements, int32_t count) {
    return st_stream_push(stream, elements, count);
}

WEB_EXPORT(stream_pushed) double web_stream_pushed(const st_stream *stream) { return (double)st_stream_pushed(stream); }

WEB_EXPORT(stream_ready) int32_t web_stream_ready(const st_stream *stream) { return (int32_t)st_stream_ready(stream); }

WEB_EXPORT(stream_finish) st_status web_stream_finish(st_stream *stream, void *values, int64_t *indices, int32_t capacity) {
    return st_stream_finish(stream, values, indices, capacity);
}

WEB_EXPORT(stream_close) void web_stream_close(st_stream *stream) { st_stream_close(stream); }
