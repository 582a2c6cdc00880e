/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* run_argmax.c - threads take ranges of rows. If the Choice splits rows, they take ranges of columns of one block of rows at a time. */
#include "cpu/argmax/run_argmax.h"

#include "base/cancellation.h"
#include "base/fast_paths.h"
#include "base/pool.h"
#include "cpu/argmax/argmax.h"
#include "cpu/output.h"
#include "cpu/run.h"
#include "cpu/select.h"
#include "rank/window.h"

/* The work in one item, which takes a few microseconds, and the work that a row adds to its elements. Both are in bytes of input. */
enum { ITEM_BYTES = 1 << 17, ROW_BYTES = 128 };

struct job {
    st_isa isa;
    st_argmax_rows all; /* if rows are split, the current block */
    size_t size;
    size_t share;     /* rows per item, or columns if rows are split */
    int64_t *winners; /* for each piece, the column of each row's best element within the piece */
};

int st_cpu_uses_argmax(const st_rank_request *request, const st_choice *choice) {
    const st_window window = st_window_of(request, (size_t)request->cols);
    if (window.lo != 0 || window.hi != 1) return 0;
    const st_cpu_family family = st_cpu_family_of(choice);
    return family == ST_CPU_LANES || (family == ST_CPU_BITONIC && st_cpu_batching(request, family, ST_MAX_LANES) != ST_UNBATCHED);
}

int64_t st_cpu_argmax_block(const st_rank_request *request) {
    if (request->row_stride != 1 || request->col_stride == 1 || request->rows < ST_ARGMAX_MIN_ROWS) return 1;
    return request->rows < ST_ARGMAX_TILE_ROWS ? request->rows : ST_ARGMAX_TILE_ROWS;
}

size_t st_cpu_argmax_bytes(const st_rank_request *request, const st_choice *choice) {
    const size_t pieces = (size_t)st_cpu_pieces(request, choice);
    return pieces == 1 ? 0 : (pieces * (size_t)st_cpu_argmax_block(request) * sizeof(int64_t) + 63) / 64 * 64;
}

/* At most `count` rows, from `first` on. */
static st_argmax_rows some_rows(const st_argmax_rows *all, size_t first, size_t count) {
    const ptrdiff_t size = all->order->bits / 8, row = (ptrdiff_t)first;
    st_argmax_rows some = *all;
    some.rows = count < all->rows - first ? count : all->rows - first;
    some.elements = (const char *)all->elements + row * all->row_stride * size;
    if (all->values != NULL) some.values = (char *)all->values + row * all->values_stride * size;
    if (all->indices != NULL) some.indices = (char *)all->indices + row * all->indices_stride * (ptrdiff_t)all->index_size;
    return some;
}

static void rank_rows(void *argument, int64_t item, int32_t worker) {
    const struct job *job = argument;
    const st_argmax_rows some = some_rows(&job->all, (size_t)item * job->share, job->share);
    (void)worker;
    st_argmax(job->isa, &some);
}

static const char *element_at(const struct job *job, size_t row, size_t column) {
    const ptrdiff_t offset = (ptrdiff_t)row * job->all.row_stride + (ptrdiff_t)column * job->all.col_stride;
    return (const char *)job->all.elements + offset * (ptrdiff_t)job->size;
}

static void rank_piece(void *argument, int64_t item, int32_t worker) {
    const struct job *job = argument;
    const size_t first = (size_t)item * job->share;
    st_argmax_rows piece = job->all;
    (void)worker;
    piece.elements = element_at(job, 0, first);
    piece.columns = job->share < piece.columns - first ? job->share : piece.columns - first;
    piece.values = NULL;
    piece.indices = job->winners + (size_t)item * piece.rows;
    piece.indices_stride = 1;
    piece.index_size = sizeof *job->winners;
    st_argmax(job->isa, &piece);
}

/* Writes the best of the pieces' winners for a row of the block. */
static void merge_pieces(const struct job *job, size_t row, size_t pieces) {
    const st_order *order = job->all.order;
    uint64_t least = UINT64_MAX, best = 0;
    for (size_t piece = 0; piece < pieces; piece++) {
        const size_t column = piece * job->share + (size_t)job->winners[piece * job->all.rows + row];
        const uint64_t key = st_key_of(order, st_element_bits(element_at(job, row, column), order->bits));
        best = key < least ? column : best;
        least = key < least ? key : least;
    }
    const st_argmax_rows one = some_rows(&job->all, row, 1);
    if (one.values != NULL) st_cpu_gather(one.elements, one.col_stride, job->size, &best, 1, one.values);
    if (one.indices != NULL) st_cpu_write_indices(&best, 1, one.index_size == sizeof(int32_t) ? ST_I32 : ST_I64, one.indices);
}

static st_status run_split(struct job *job, size_t most_pieces, size_t block, st_pool *pool, int32_t threads) {
    const st_argmax_rows all = job->all;
    job->share = (all.columns - 1) / most_pieces + 1;
    const size_t pieces = (all.columns - 1) / job->share + 1;
    for (size_t first = 0; first < all.rows; first += block) {
        job->all = some_rows(&all, first, block);
        if (!st_pool_run_stoppable(pool, threads, (int64_t)pieces, rank_piece, job)) return st_stopped();
        for (size_t row = 0; row < job->all.rows; row++) merge_pieces(job, row, pieces);
    }
    return ST_OK;
}

st_status st_cpu_run_argmax(st_isa isa, const st_rank_request *request, const st_choice *choice, const st_rank_buffers *buffers,
                            st_pool *pool) {
    const st_order order = st_order_of(request->dtype, st_window_of(request, (size_t)request->cols).descending, request->nan_rule);
    struct job job = {.isa = isa,
                      .size = order.bits / 8,
                      .winners = buffers->workspace,
                      .all = {.order = &order,
                              .elements = buffers->input,
                              .row_stride = (ptrdiff_t)request->row_stride,
                              .col_stride = (ptrdiff_t)request->col_stride,
                              .rows = (size_t)request->rows,
                              .columns = (size_t)request->cols,
                              .values = request->outputs & ST_OUT_VALUES ? buffers->values : NULL,
                              .indices = request->outputs & ST_OUT_INDICES ? buffers->indices : NULL,
                              .values_stride = (ptrdiff_t)buffers->values_stride,
                              .indices_stride = (ptrdiff_t)buffers->indices_stride,
                              .index_size = request->index_dtype == ST_I32 ? sizeof(int32_t) : sizeof(int64_t)}};
    const size_t pieces = (size_t)st_cpu_pieces(request, choice), block = (size_t)st_cpu_argmax_block(request);
    ST_NOTE_PATH(pieces > 1 ? "top1/split" : request->col_stride != 1 ? "top1/strided" : "top1/rows");
    if (pieces > 1) return run_split(&job, pieces, block, pool, request->threads);
    job.share = job.all.rows == 1 ? 1 : (ITEM_BYTES / job.size / (job.all.columns + ROW_BYTES / job.size) / block + 1) * block;
    if (job.all.rows <= job.share) {
        st_argmax(isa, &job.all);
        return st_is_stopped() ? st_stopped() : ST_OK;
    }
    const int64_t items = (int64_t)((job.all.rows - 1) / job.share + 1);
    return st_pool_run_stoppable(pool, request->threads, items, rank_rows, &job) ? ST_OK : st_stopped();
}
