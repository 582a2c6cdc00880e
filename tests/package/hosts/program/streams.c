/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* streams.c - selections of rows that arrive in pieces, once or several times, and their merge. */
#include "show.h"

static const int32_t row[10] = {5, 3, 9, 1, 7, 9, 2, 8, 6, 4};

static void use_merge(st_context *context) {
    const int32_t first[] = {9, 7}, second[] = {9, 8};
    const int64_t first_at[] = {2, 4}, second_at[] = {5, 7}, widths[] = {2, 2};
    const void *const values[] = {first, second};
    const int64_t *const indices[] = {first_at, second_at};
    int32_t merged[3];
    int64_t at[3];
    const st_merge_request request = {.struct_size = sizeof request,
                                      .dtype = ST_I32,
                                      .descending = 1,
                                      .parts = 2,
                                      .k = 3,
                                      .widths = widths,
                                      .values = values,
                                      .indices = indices};
    MUST(st_rank_merge(context, &request, merged, at));
    show_int("merged", at, 3);
}

void use_streams(void) {
    st_context *context = NULL;
    st_stream *stream = NULL;
    st_passes *passes = NULL;
    int32_t values[3], more = 0;
    int64_t indices[3];
    MUST(st_context_create(NULL, &context));
    st_stream_options options = {.struct_size = sizeof options, .dtype = ST_I32, .descending = 1, .lo = 0, .hi = 3, .length = -1};
    MUST(st_stream_open(context, &options, &stream));
    MUST(st_stream_push(stream, row, 6));
    MUST(st_stream_push(stream, row + 6, 4));
    const int64_t counts[] = {st_stream_pushed(stream), st_stream_ready(stream)};
    show_int("pushed and ready", counts, 2);
    MUST(st_stream_finish(stream, values, indices, 3));
    st_stream_close(stream);
    show_int("largest at", indices, 3);
    options.lo = 4;
    options.hi = 6;
    options.descending = 0;
    options.length = 10;
    MUST(st_passes_open(context, &options, 0, &passes));
    for (MUST(st_passes_next(passes, &more)); more; MUST(st_passes_next(passes, &more))) MUST(st_passes_push(passes, row, 10));
    MUST(st_passes_finish(passes, values, indices));
    st_passes_close(passes);
    show_int("middle at", indices, 2);
    use_merge(context);
    st_context_destroy(context);
}
