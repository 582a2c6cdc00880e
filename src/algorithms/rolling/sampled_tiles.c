/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* sampled_tiles.c - see sampled_tiles.h. */
#include "rolling/sampled_tiles.h"

#include "base/fail.h"
#include "base/memory.h"

/* With longer windows, offsets in a tile would exceed 32 bits. */
enum { MIN_COLS = 256, MAX_WINDOW = 1 << 26 };

enum { MIN_TILE = 1 << 13, WINDOWS_PER_TILE = 12 };

/* Before any work, up to MAX_PREVIEWS tiles are sampled, one per ELEMENTS_PER_PREVIEW. */
enum { MAX_PREVIEWS = 64, ELEMENTS_PER_PREVIEW = 1 << 14, SAMPLING_ERROR = 4 };

int st_rolling_has_tiles(const st_rolling_job *job) {
    return job->request.cols >= st_rolling_max(MIN_COLS, job->window) && job->window <= MAX_WINDOW;
}

int64_t st_cut_tiles(const st_rolling_job *job, st_finished_tiles *tiles) {
    const int64_t cols = job->request.cols;
    tiles->cols = st_rolling_parts(cols, st_rolling_parts(cols, st_rolling_max(MIN_TILE, WINDOWS_PER_TILE * job->window)));
    tiles->per_row = st_rolling_parts(cols, tiles->cols);
    return tiles->per_row * job->request.rows;
}

st_row_span st_tile_span(const st_rolling_job *job, const st_finished_tiles *tiles, int64_t number) {
    const int64_t rows = job->request.rows;
    const int is_transposed = st_rolling_is_transposed(job);
    const int64_t row = is_transposed ? number % rows : number / tiles->per_row;
    const int64_t first = (is_transposed ? number / rows : number % tiles->per_row) * tiles->cols;
    return (st_row_span){row, first, st_rolling_min(first + tiles->cols, job->request.cols)};
}

int st_preview_tiles(const st_rolling_job *job, const st_finished_tiles *tiles, int max_samples,
                     int (*suits)(const void *argument, st_row_span tile), const void *argument) {
    const st_rolling_request *request = &job->request;
    const int64_t wanted = st_rolling_min(st_rolling_parts(request->rows * request->cols, ELEMENTS_PER_PREVIEW), MAX_PREVIEWS);
    const int64_t count = tiles->per_row * request->rows, spacing = count / wanted | 1;
    int64_t previewed = 0, passed = 0;
    for (int64_t number = spacing / 2; number < count && max_samples >= 0; number += spacing, previewed++)
        passed += suits(argument, st_tile_span(job, tiles, number));
    if (passed == 0) return -1;
    return 2 * passed >= previewed ? max_samples + max_samples / 2 + SAMPLING_ERROR : max_samples / 2;
}

st_status st_allocate_tile_flags(const st_rolling_job *job, st_finished_tiles *tiles) {
    const int64_t count = tiles->per_row * job->request.rows;
    if (tiles->flags != NULL) return ST_OK;
    tiles->flags = count > PTRDIFF_MAX ? NULL : st_allocate_zeroed(&job->resources->host, (size_t)count);
    if (tiles->flags == NULL) return st_fail(ST_E_MEMORY, "no memory for %lld tiles", (long long)count);
    tiles->count = (size_t)count;
    return ST_OK;
}
