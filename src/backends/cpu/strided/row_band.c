/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * row_band.c - brings a band of strided rows into a contiguous form, ranks that with the usual kernels, and scatters the results.
 *
 * Short rows are copied whole. Of a long row, only the best element of each block is kept, because the k best elements lie in the k best
 * blocks. The 2 largest of a row, with blocks of 4:
 *
 *     5 9 8 3 | 1 2 0 4 | 7 6 2 1 | 3
 *       9     |       4 | 7               The blocks' bests (block_bests.h). A top-2 of these gives the blocks 0 and 2.
 *     5 9 8 3 |           7 6 2 1 | 3     The candidates: these blocks, and what follows the last whole one.
 *       9 8                               A top-2 of the candidates, whose indices are then mapped to columns.
 *
 * Ties go to the earlier block, and the candidates keep their order, so ties go to the lowest column.
 */
#include "cpu/strided/row_band.h"

#include "base/cancellation.h"
#include "base/fast_paths.h"
#include "base/invariant.h"
#include "base/min_max.h"
#include "cpu/run.h"
#include "cpu/strided/block_bests.h"
#include "cpu/strided_copy.h"
#include "rank/element_bits.h"
#include "rank/element_number.h"
#include "rank/request.h"

enum {
    PIECE_BYTES = 256 << 10, /* a thread takes about this much of a band at a time. Cancellation is checked between pieces */
    TILE = 64                /* a piece has a multiple of this many columns, so that a transposition has whole tiles */
};

/* ---- Where the rows are ---- */

/* Returns the row at an entry of the list, and lowers *rows to the entries that count up from it. Another thread may change the list. */
static int64_t listed_run(const st_row_band *band, int64_t entry, size_t *rows) {
    const volatile int64_t *list = band->buffers->row_list + entry;
    const size_t all = (size_t)band->plan->request->rows;
    const size_t first = st_min((size_t)list[0], all - 1);

    size_t count = 1;
    while (count < st_min(*rows, all - first) && (size_t)list[count] == first + count) count++;
    *rows = count;
    return (int64_t)first;
}

st_row_run st_band_run_at(const st_row_band *band, size_t row, size_t max_rows) {
    const st_rank_request *request = band->plan->request;
    const st_row_axes *all = band->plan->rows;
    st_row_offsets at = {0};
    size_t rows = st_min(band->rows - row, max_rows);

    /* Split the row's number into a coordinate on each axis. The run ends where the first axis wraps around or the row list jumps. */
    int64_t rest = (int64_t)(band->first + row);
    for (int i = 0; i < all->count; i++) {
        const st_row_axis *axis = &all->axes[i];
        int64_t coordinate = rest;
        if (i + 1 < all->count) {
            coordinate = rest % axis->extent;
            rest /= axis->extent;
            if (i == 0) rows = st_min(rows, (size_t)(axis->extent - coordinate));
        }

        at.values += coordinate * axis->strides.values;
        at.indices += coordinate * axis->strides.indices;
        if (band->buffers->row_list != NULL) coordinate = listed_run(band, coordinate, &rows);
        at.input += coordinate * axis->strides.input;
        at.number += coordinate * axis->strides.number;
    }

    const st_strided_matrix input = {.data = (const char *)band->buffers->input + at.input * (int64_t)band->size,
                                     .size = band->size,
                                     .rows = rows,
                                     .cols = (size_t)request->cols,
                                     .row_stride = rows > 1 ? (ptrdiff_t)request->row_stride : 0,
                                     .col_stride = (ptrdiff_t)request->col_stride};
    return (st_row_run){input, at};
}

size_t st_band_length_of(const st_row_band *band, int64_t number) {
    const size_t cols = (size_t)band->plan->request->cols;
    return band->buffers->lengths == NULL ? cols : st_min((size_t)((const volatile int64_t *)band->buffers->lengths)[number], cols);
}

static int64_t *integers_at(const st_row_band *band, size_t offset) { return (int64_t *)(void *)(band->memory + offset); }

static void copy_lengths(st_row_band *band) {
    const int64_t stride = band->plan->rows->axes[0].strides.number;
    band->lengths = integers_at(band, band->plan->memory.lengths);
    band->longest = 0;

    for (size_t row = 0; row < band->rows;) {
        const st_row_run run = st_band_run_at(band, row, SIZE_MAX);
        for (size_t i = 0; i < run.input.rows; i++, row++) {
            const size_t length = st_band_length_of(band, run.offsets.number + (int64_t)i * stride);
            band->lengths[row] = (int64_t)length;
            band->longest = st_max(band->longest, length);
        }
    }
}

static size_t row_length(const st_row_band *band, size_t row) { return band->lengths != NULL ? (size_t)band->lengths[row] : band->longest; }

/*
 * The columns of a row that are read together with its neighbors, in multiples of `unit`, which is a power of two. With lengths, that is
 * never its last one: the memory may end there.
 */
static size_t shared_columns(const st_row_band *band, size_t length, size_t unit) {
    if (band->lengths != NULL && length > 0) length--;
    return length & ~(unit - 1);
}

/* ---- Passes over the columns ---- */

/* Columns [first, first + count) of the run that starts at a row of the band. */
typedef struct piece {
    st_row_run run;
    size_t row, first, count;
    int32_t thread;
} piece;

typedef struct pass {
    const st_row_band *band;
    void (*visit)(const st_row_band *band, const piece *part);
    size_t unit; /* of the input's columns; 0 for a pass over the results */
    size_t cols, piece_cols, max_rows;
} pass;

/* The columns of a run that a pass visits. */
static size_t visited_columns(const pass *job, const piece *part) {
    if (job->unit == 0 || job->band->lengths == NULL) return job->cols;
    size_t longest = 0;
    for (size_t i = 0; i < part->run.input.rows; i++) longest = st_max(longest, row_length(job->band, part->row + i));
    return shared_columns(job->band, longest, job->unit);
}

/* Visits one range of columns in every run of the band. */
static void visit_piece(void *argument, int64_t item, int32_t worker) {
    const pass *job = argument;
    for (piece part = {.first = (size_t)item * job->piece_cols, .thread = worker}; part.row < job->band->rows;
         part.row += part.run.input.rows) {
        part.run = st_band_run_at(job->band, part.row, job->max_rows);
        const size_t end = visited_columns(job, &part);
        if (end <= part.first) continue;

        part.count = st_min(job->piece_cols, end - part.first);
        job->visit(job->band, &part);
    }
}

static st_status run_pass(pass job) {
    const st_row_band *band = job.band;
    const st_rank_request *request = band->plan->request;
    const int is_interleaved = st_stride_length((ptrdiff_t)request->row_stride) < st_stride_length((ptrdiff_t)request->col_stride);

    /* Rows that share no cache lines are read in long pieces, and only up to their own lengths. */
    const size_t line_rows = is_interleaved ? st_min(band->rows, (size_t)band->plan->rows->axes[0].extent) : 1;
    job.max_rows = !is_interleaved && job.unit != 0 && band->lengths != NULL ? 1 : SIZE_MAX;
    job.cols = job.unit != 0 ? shared_columns(band, band->longest, job.unit) : (size_t)st_request_width(request);
    job.piece_cols = st_round_up(PIECE_BYTES / (line_rows * band->size) + 1, TILE * st_max(job.unit, 1));

    const size_t pieces = (job.cols + job.piece_cols - 1) / job.piece_cols;
    return st_pool_run_stoppable(band->pool, band->plan->shape.band.threads, (int64_t)pieces, visit_piece, &job) ? ST_OK : ST_E_STATE;
}

static st_strided_matrix input_of(const piece *part) {
    st_strided_matrix input = part->run.input;
    input.data = st_matrix_at(&input, 0, part->first);
    input.cols = part->count;
    return input;
}

/* The copies that a selection will read, from a row and a column on. */
static st_matrix_target copies_for(const st_row_band *band, const st_rank_request *selection, size_t row, size_t col) {
    char *data = band->memory + band->plan->memory.copies + (row * (size_t)selection->row_stride + col) * band->size;
    return (st_matrix_target){data, (ptrdiff_t)selection->row_stride, 1};
}

static void copy_piece(const st_row_band *band, const piece *part) {
    st_matrix_copy(band->kernels->isa, input_of(part), copies_for(band, &band->plan->shape.band, part->row, part->first));
}

/* Makes the band's rows contiguous. */
static st_status copy_rows(const st_row_band *band) {
    ST_NOTE_PATH("bands/copied");

    for (size_t row = 0; band->lengths != NULL && row < band->rows; row++) { /* the last columns, which are not shared */
        if (band->lengths[row] == 0) continue;
        const st_strided_matrix from = st_band_run_at(band, row, 1).input;
        const size_t last = row_length(band, row) - 1;
        st_store_bits(band->size, st_load_bits(band->size, st_matrix_at(&from, 0, last)),
                      copies_for(band, &band->plan->shape.band, row, last).data);
    }

    return run_pass((pass){band, copy_piece, .unit = 1});
}

static st_order block_order(const st_band_plan *plan) {
    const int descending = plan->of_blocks.kind == ST_TOPK;
    int32_t nan_rule = plan->request->nan_rule;
    if (nan_rule == ST_NAN_ERROR) nan_rule = descending ? ST_NAN_GREATEST : ST_NAN_LEAST; /* so that the selection of blocks sees it */
    return st_order_of(plan->request->dtype, descending, nan_rule);
}

static void scan_piece(const st_row_band *band, const piece *part) {
    const st_band_plan *plan = band->plan;
    const st_order order = block_order(plan);
    char *scratch = band->memory + plan->memory.scratch + (size_t)part->thread * plan->memory.scan_bytes;
    const st_block_scan scan = {band->kernels->isa, &order, plan->shape.block, scratch};
    st_block_bests(&scan, input_of(part), copies_for(band, &plan->of_blocks, part->row, part->first / plan->shape.block));
}

static void scatter_output(const st_row_band *band, const piece *part, size_t staged_at, size_t size, st_matrix_target to) {
    const size_t width = (size_t)st_request_width(band->plan->request);
    const char *staged = band->memory + staged_at + (part->row * width + part->first) * size;
    to.data = st_target_at(&to, size, 0, part->first);
    st_matrix_copy(band->kernels->isa, (st_strided_matrix){staged, size, part->run.input.rows, part->count, (ptrdiff_t)width, 1}, to);
}

static size_t index_size_of(const st_row_band *band) { return (size_t)st_dtype_size(band->plan->request->index_dtype); }

/* The caller's outputs for a run. */
static st_rank_buffers outputs_of(const st_row_band *band, const st_row_run *run) {
    const st_row_offsets *strides = &band->plan->rows->axes[0].strides;
    st_rank_buffers to = {.values_stride = strides->values, .indices_stride = strides->indices};
    if (band->buffers->values != NULL) to.values = (char *)band->buffers->values + run->offsets.values * (int64_t)band->size;
    if (band->buffers->indices != NULL) to.indices = (char *)band->buffers->indices + run->offsets.indices * (int64_t)index_size_of(band);
    return to;
}

static void scatter_piece(const st_row_band *band, const piece *part) {
    const st_band_plan *plan = band->plan;
    const st_rank_buffers to = outputs_of(band, &part->run);
    const st_matrix_target values = {to.values, (ptrdiff_t)to.values_stride, (ptrdiff_t)plan->rows->values_step};
    const st_matrix_target indices = {to.indices, (ptrdiff_t)to.indices_stride, (ptrdiff_t)plan->rows->indices_step};

    if (values.data != NULL) scatter_output(band, part, plan->memory.values, band->size, values);
    if (indices.data != NULL) scatter_output(band, part, plan->memory.indices, index_size_of(band), indices);
}

/* ---- Selections ---- */

static st_status run_selection(const st_row_band *band, st_rank_request request, const st_choice *choice, st_rank_buffers buffers) {
    ST_INVARIANT(band->rows <= (size_t)request.rows);
    request.rows = buffers.row_list_count = (int64_t)band->rows;
    buffers.workspace = band->memory + band->plan->memory.scratch;
    ST_INVARIANT(band->plan->memory.scratch + st_cpu_in_place_bytes(&request, choice) <= band->plan->memory.worker_bytes);
    return st_cpu_run_in_place(band->kernels, &request, choice, NULL, &buffers, band->pool);
}

/* Runs the selection that gives the band's results, on the rows themselves or on their copies. */
static st_status select_results(const st_row_band *band, const int64_t *lengths) {
    const st_band_plan *plan = band->plan;
    const st_row_run first = st_band_run_at(band, 0, SIZE_MAX);
    st_rank_buffers buffers = outputs_of(band, &first);

    /* Results that cannot be written directly go to buffers, from which they are scattered later. */
    if (plan->stages_results) {
        buffers.values = band->memory + plan->memory.values;
        buffers.indices = band->memory + plan->memory.indices;
        buffers.values_stride = buffers.indices_stride = st_request_width(plan->request);
    }

    ST_INVARIANT(plan->shape.method != ST_BANDS_IN_PLACE || first.input.rows == band->rows);
    buffers.input = plan->shape.method == ST_BANDS_IN_PLACE ? first.input.data : band->memory + plan->memory.copies;
    buffers.lengths = lengths;
    return run_selection(band, plan->shape.band, &plan->choice, buffers);
}

/* ---- The winning blocks ---- */

/* A row's candidates: its winning blocks in ascending order, and then its tail. */
typedef struct candidates {
    const int64_t *winners;
    size_t count; /* fewer than usual if the row is short */
    size_t tail_start, tail_length;
} candidates;

static candidates candidates_of(const st_row_band *band, size_t row) {
    const size_t block = band->plan->shape.block;
    const size_t wanted = (size_t)band->plan->of_blocks.k;
    const size_t length = row_length(band, row);
    const size_t blocks = shared_columns(band, length, block) >> __builtin_ctzll(block);
    return (candidates){.winners = integers_at(band, band->plan->memory.winners) + row * wanted,
                        .count = st_min(wanted, blocks),
                        .tail_start = blocks * block,
                        .tail_length = length - blocks * block};
}

INLINE void gather_row(size_t size, const char *from, ptrdiff_t stride, size_t block, candidates row, char *to) {
    enum { UNROLLED = 4 }; /* elements that are copied in one step */
    const ptrdiff_t step = stride * (ptrdiff_t)size;

    for (size_t i = 0; i < row.count; i++) {
        const size_t start = (size_t)row.winners[i] * block;
        ST_INVARIANT(start < row.tail_start && block % UNROLLED == 0);
        for (size_t col = start; col < start + block; col += UNROLLED, to += UNROLLED * size)
            st_copy_each(size, from + (ptrdiff_t)col * step, stride, UNROLLED, to, 1);
    }

    if (row.tail_length > 0) st_copy_each(size, from + (ptrdiff_t)row.tail_start * step, stride, row.tail_length, to, 1);
}

static void gather_candidates(void *argument, int64_t item, int32_t worker) {
    const st_row_band *band = argument;
    const st_strided_matrix from = st_band_run_at(band, (size_t)item, 1).input;
    const candidates row = candidates_of(band, (size_t)item);
    const size_t block = band->plan->shape.block;
    char *to = copies_for(band, &band->plan->shape.band, (size_t)item, 0).data;
    (void)worker;

    switch (band->size) {
        case 1: gather_row(1, from.data, from.col_stride, block, row, to); break;
        case 2: gather_row(2, from.data, from.col_stride, block, row, to); break;
        case 4: gather_row(4, from.data, from.col_stride, block, row, to); break;
        default: gather_row(8, from.data, from.col_stride, block, row, to); break;
    }

    integers_at(band, band->plan->memory.stage_lengths)[item] = (int64_t)(row.count * block + row.tail_length);
}

/* Turns the staged indices among the candidates into columns. */
static void restore_columns(const st_row_band *band) {
    const size_t block = band->plan->shape.block;
    const size_t size = index_size_of(band);
    const size_t width = (size_t)st_request_width(band->plan->request);

    for (size_t i = 0; i < band->rows; i++) {
        const candidates row = candidates_of(band, i);
        if (row.count * block == row.tail_start) continue; /* all elements are candidates; only such a row can have the filler -1 */

        char *index = band->memory + band->plan->memory.indices + i * width * size;
        for (size_t rank = 0; rank < width; rank++, index += size) {
            const size_t candidate = (size_t)st_load_bits(size, index);
            const size_t winner = candidate >> __builtin_ctzll(block);
            const size_t start = winner < row.count ? (size_t)row.winners[winner] * block : row.tail_start;
            st_store_bits(size, start + (candidate & (block - 1)), index);
        }
    }
}

/* Nothing beats a NaN that ranks first. If one rank is wanted, and each row has a NaN in its first few blocks, the rows end there. */
static void end_rows_at_nan(st_row_band *band) {
    enum {
        MAX_BLOCKS = 8,        /* the most blocks that are probed */
        BLOCKS_PER_PROBED = 32 /* at most one in this many of a row's blocks is probed */
    };
    const st_band_plan *plan = band->plan;
    const st_order order = block_order(plan);
    const size_t blocks = st_min((size_t)plan->of_blocks.cols / BLOCKS_PER_PROBED, MAX_BLOCKS);
    if (plan->of_blocks.k > 1 || band->lengths != NULL || blocks == 0 || !st_is_float(plan->request->dtype) || order.nan_key != 0) return;

    /* Find the best element of each of the first blocks. It is NaN if the block has one. */
    st_row_band start = *band;
    start.longest = blocks * plan->shape.block;
    if (run_pass((pass){&start, scan_piece, .unit = plan->shape.block}) != ST_OK) return;
    for (size_t row = 0; row < band->rows; row++)
        if (band->kernels->find_nan(&order, copies_for(band, &plan->of_blocks, row, 0).data, 1, blocks) == blocks) return;

    band->longest = start.longest;
    ST_NOTE_PATH("bands/early_nan");
}

static st_status select_by_blocks(st_row_band *band) {
    const st_band_plan *plan = band->plan;
    const size_t block = plan->shape.block;
    ST_NOTE_PATH("bands/blocks");
    end_rows_at_nan(band);

    /* If the rows' lengths may differ from the plan's, each row's count of blocks is passed to the selection. */
    const int needs_lengths = band->lengths != NULL || band->buffers->row_list != NULL || band->longest < (size_t)plan->request->cols;
    int64_t *lengths = needs_lengths ? integers_at(band, plan->memory.stage_lengths) : NULL;
    for (size_t row = 0; needs_lengths && row < band->rows; row++)
        lengths[row] = (int64_t)(shared_columns(band, row_length(band, row), block) / block);

    /* Find the best element of each block, and select the winning blocks by those. */
    const st_rank_buffers of_blocks = {.input = band->memory + plan->memory.copies,
                                       .lengths = lengths,
                                       .indices = band->memory + plan->memory.winners,
                                       .indices_stride = plan->of_blocks.k};
    st_status status = run_pass((pass){band, scan_piece, .unit = block});
    if (status == ST_OK) status = run_selection(band, plan->of_blocks, &plan->blocks_choice, of_blocks);
    if (status != ST_OK) return status;

    /* Gather the candidates, and select among them. A canceled selection may return ST_OK, and leave the winners unwritten. */
    if (st_is_stopped() || !st_pool_run_stoppable(band->pool, plan->shape.band.threads, (int64_t)band->rows, gather_candidates, band))
        return ST_E_STATE;
    status = select_results(band, lengths);
    if (status == ST_OK && band->buffers->indices != NULL) restore_columns(band);
    return status;
}

st_status st_band_rank(st_row_band *band) {
    const st_band_plan *plan = band->plan;
    st_status status = ST_OK;
    band->longest = (size_t)plan->request->cols;
    if (band->buffers->lengths != NULL) copy_lengths(band);

    if (plan->shape.method == ST_BANDS_COPIED) status = copy_rows(band);
    if (status == ST_OK) status = plan->shape.method == ST_BANDS_BY_BLOCKS ? select_by_blocks(band) : select_results(band, band->lengths);
    if (status == ST_OK && plan->stages_results) status = run_pass((pass){band, scatter_piece, .unit = 0});
    return status;
}
