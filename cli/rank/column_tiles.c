/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* column_tiles.c - reads slabs of a file by tiles of their columns, where a slab is more than may be held. */
#include <stdlib.h>
#include <string.h>

#include "rank/rank_job.h"
#include "support/options.h"

/* A read of its own for each slice costs about as much as copying this many bytes. */
enum { READ_COST = 4096 };

static int takes_whole_slices(const st_rank_job *job) { return job->inner * job->size <= READ_COST; }

int64_t st_job_tile_bytes(const st_rank_job *job, int64_t columns) {
    int64_t each = takes_whole_slices(job) ? job->inner : columns;
    return job->cols * each * job->size;
}

/* Columns [column, column + columns) of slices [slice, slice + slices) of slab `outer`, in a file. */
typedef struct st_job_tile {
    int64_t outer;
    int64_t slice, slices;
    int64_t column, columns;
} st_job_tile;

/* Reads a tile, packed slice by slice. scratch: room for `room` elements, which whole slices are read into. */
static int read_tile(st_rank_job *job, const st_job_tile *tile, void *to, void *scratch, int64_t room) {
    int64_t base = (tile->outer * job->cols + tile->slice) * job->inner;
    int64_t together = takes_whole_slices(job) ? room / job->inner : 1;
    char *at = to;
    int status = ST_CLI_OK;
    for (int64_t done = 0; done < tile->slices && status == ST_CLI_OK;) {
        int64_t first = base + done * job->inner;
        if (together <= 1) {
            status = st_input_read_at(&job->input, first + tile->column, tile->columns, at);
            at += tile->columns * job->size;
            done++;
            continue;
        }
        int64_t part = tile->slices - done < together ? tile->slices - done : together;
        status = st_input_read_at(&job->input, first, part * job->inner, scratch);
        const char *from = (const char *)scratch + tile->column * job->size;
        for (int64_t i = 0; i < part && status == ST_CLI_OK; i++) {
            memcpy(at, from + i * job->inner * job->size, (size_t)(tile->columns * job->size));
            at += tile->columns * job->size;
        }
        done += part;
    }
    return status;
}

int st_job_read_row(st_rank_job *job, int64_t row, int64_t first, int64_t count, void *to, void *scratch, int64_t room) {
    if (job->inner == 1) return st_input_read_at(&job->input, row * job->cols + first, count, to);
    const st_job_tile tile = {.outer = row / job->inner, .slice = first, .slices = count, .column = row % job->inner, .columns = 1};
    return read_tile(job, &tile, to, scratch, room);
}

static void start_progress(st_rank_job *job, int64_t columns) {
    int64_t tiles = (job->inner + columns - 1) / columns, bytes = 0;
    int64_t each = st_job_tile_bytes(job, columns);
    if (takes_whole_slices(job) && !__builtin_mul_overflow(tiles * job->outer, each, &bytes)) {
        st_progress_restart(&job->input.progress, job->quiet, "reading", "B", bytes);
    }
}

int st_job_tiles(st_rank_job *job, int64_t columns, st_job_visitor *take, void *argument) {
    columns = columns < job->inner ? columns : job->inner;
    int64_t room = ST_JOB_BUDGET / 4 / job->size;
    char *elements = st_job_allocate(job, job->cols * columns, job->size);
    char *scratch = elements ? st_job_allocate(job, room, job->size) : NULL;
    int status = scratch ? ST_CLI_OK : ST_CLI_FAILED;
    start_progress(job, columns);
    for (int64_t outer = 0; outer < job->outer && status == ST_CLI_OK; outer++) {
        for (int64_t from = 0; from < job->inner && status == ST_CLI_OK; from += columns) {
            st_job_tile tile = {.outer = outer, .slices = job->cols, .column = from};
            tile.columns = job->inner - from < columns ? job->inner - from : columns;
            status = read_tile(job, &tile, elements, scratch, room);
            st_job_rows rows = {.elements = elements, .rows = tile.columns, .cols = job->cols, .row_stride = 1};
            rows.col_stride = tile.columns;
            rows.first_row = outer * job->inner + from;
            if (status == ST_CLI_OK) {
                status = take(job, &rows, argument);
            }
        }
    }
    free(elements);
    free(scratch);
    return status;
}
