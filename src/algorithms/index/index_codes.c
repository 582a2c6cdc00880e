/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * index_codes.c - maintains the int8 codes of a block's rows (nearest/int8_codes.h), and searches with them.
 *
 * Codes are relative to a center, and prune best if that is the mean of the rows. Data may drift, so a block is divided into runs with a
 * center each. Every WINDOW rows, the center is compared with the mean of the rows there, and a new run starts if that is much better. A
 * code never changes: it is copied with its row, together with its center.
 */
#include <string.h>

#include "base/bisect.h"
#include "index/index_state.h"
#include "nearest/first_pass.h"

/* A search quantizes its queries again for each run, so the number of runs is limited to one in RUN_ROWS rows. */
enum { WINDOW = 1024, RUN_ROWS = 4096 };

int64_t st_index_most_runs(int64_t rows) { return 3 + rows / RUN_ROWS; }

st_code_source st_index_code_source(const st_row_shape *shape, const st_index_block *block) {
    return (st_code_source){shape->dtype, shape->metric, (size_t)shape->cols, block->vectors, block->squares, block->table};
}

static float *center_of(const st_row_shape *shape, const st_index_codes *codes, int64_t run) { return codes->centers + run * shape->cols; }

/* Returns the center of a block's last run, or NULL if there is none. */
static const float *last_center(const st_row_shape *shape, const st_index_block *block) {
    return block == NULL || block->codes.runs == 0 ? NULL : center_of(shape, &block->codes, block->codes.runs - 1);
}

/* Starts a run at `row`. Incrementing the count publishes it to concurrent searches. */
static void start_run(const st_row_shape *shape, st_index_codes *codes, int64_t row, const float *center) {
    memmove(center_of(shape, codes, codes->runs), center, (size_t)shape->cols * sizeof *center);
    codes->starts[codes->runs] = row;
    codes->runs++;
}

/* Chooses the center for the rows from `row` on. The block's rows end at `end`. */
static void choose_center(const st_row_shape *shape, const st_index_block *before, st_index_block *block, int64_t row, int64_t end) {
    st_index_codes *codes = &block->codes;
    if (codes->runs >= codes->run_room || codes->runs >= st_index_most_runs(row)) return;
    const st_code_source source = st_index_code_source(shape, block);
    const float *current = last_center(shape, row == 0 ? before : block);
    const int64_t last = end - row < WINDOW ? end : row + WINDOW, first = last < WINDOW ? 0 : last - WINDOW;
    float *mean = center_of(shape, codes, codes->runs); /* no search sees it yet */
    if (st_code_center(&source, first, last - first, current, mean))
        start_run(shape, codes, row, mean);
    else if (row == 0)
        start_run(shape, codes, row, current);
}

void st_index_encode(const st_row_shape *shape, const st_index_block *before, st_index_block *block, int64_t first, int64_t count) {
    const st_code_source source = st_index_code_source(shape, block);
    for (int64_t row = first; row < first + count; row++) {
        if (row % WINDOW == 0) choose_center(shape, before, block, row, first + count);
        st_code_row(&source, row, last_center(shape, block), block->codes.rows + (size_t)row * st_code_size(source.cols));
    }
}

const float *st_index_center_at(const st_row_shape *shape, const st_index_block *block, int64_t row, int64_t *end) {
    const st_index_codes *codes = &block->codes;
    const int64_t runs = codes->runs;
    const int64_t next = st_bisect(codes->starts, 1, runs, row + 1);
    if (next < runs && codes->starts[next] < *end) *end = codes->starts[next];
    return center_of(shape, codes, next - 1);
}

void st_index_copy_codes(const st_row_shape *shape, const st_index_block *source, int64_t from, int64_t count, st_index_block *target,
                         int64_t to) {
    const size_t size = st_code_size((size_t)shape->cols);
    if (target->codes.rows == NULL) return;
    if (source->codes.rows == NULL) {
        st_index_encode(shape, NULL, target, to, count);
        return;
    }
    memcpy(target->codes.rows + (size_t)to * size, source->codes.rows + (size_t)from * size, (size_t)count * size);
    for (int64_t row = from, end; row < from + count; row = end) {
        end = from + count;
        const float *center = st_index_center_at(shape, source, row, &end), *last = last_center(shape, target);
        if (last == NULL || !st_code_same_center((size_t)shape->cols, center, last))
            start_run(shape, &target->codes, to + row - from, center);
    }
}

static int is_zero_vector(const st_row_shape *shape, const st_index_block *block, int64_t row) {
    const double *vector = (const void *)st_index_vector(shape, block, row);
    int64_t col = 0;
    while (col < shape->cols && vector[col] == 0) col++;
    return col == shape->cols;
}

/*
 * Whether a span has a nonzero vector with the squared norm 0, which a file may hold after an underflow. Its norm and its code would then
 * describe a zero vector, and hide it. Searches check this, each row once, because loading must not read all rows.
 */
static int has_underflowed_norm(const st_row_shape *shape, const st_index_span *span) {
    st_index_block *block = span->block;
    if (block->squares == NULL || shape->dtype != ST_F64) return 0;

    const int64_t checked = block->checked_rows;
    int64_t row = checked;
    while (row < span->count && (block->squares[row] != 0 || is_zero_vector(shape, block, row))) row++;
    if (row > checked) block->checked_rows = row; /* if a concurrent search got further, some rows are only checked again */
    return row < span->count;
}

/* Searches rows [row, end) of a span, by their codes if they have a center. squares is the block's, or NULL. */
static st_status search_rows(st_nearest_search *search, const st_row_shape *shape, const st_index_span *span, int64_t row, int64_t end,
                             const double *squares, const float *center) {
    const st_index_block *block = span->block;
    st_stored_rows stored = {.squares = squares == NULL ? NULL : squares + row};
    if (block->table != NULL)
        stored.table = block->table + row;
    else
        stored.vectors = st_index_vector(shape, block, row);
    if (center != NULL) stored.coded = (st_coded_rows){block->codes.rows + (size_t)row * st_code_size((size_t)shape->cols), center};
    return st_nearest_add_stored(search, span->first + row, end - row, &stored);
}

st_status st_index_search_span(st_nearest_search *search, const st_index_state *state, const st_index_span *span) {
    if (has_underflowed_norm(&state->shape, span)) return search_rows(search, &state->shape, span, 0, span->count, NULL, NULL);

    const double *squares = span->block->squares;
    const int uses_codes = span->block->codes.rows != NULL && st_first_pass_pays(search, state->rows - state->gone);
    st_status status = ST_OK;
    int64_t done = 0; /* short runs are left for later, and searched together without their codes */
    for (int64_t row = 0, end; uses_codes && row < span->count && status == ST_OK; row = end) {
        end = span->count;
        const float *center = st_index_center_at(&state->shape, span->block, row, &end);
        if (end - row < ST_MIN_CODED_ROWS) continue;
        status = search_rows(search, &state->shape, span, done, row, squares, NULL);
        if (status == ST_OK) status = search_rows(search, &state->shape, span, row, end, squares, center);
        done = end;
    }
    return status == ST_OK ? search_rows(search, &state->shape, span, done, span->count, squares, NULL) : status;
}
