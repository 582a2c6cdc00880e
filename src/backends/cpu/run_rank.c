/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* run_rank.c - a batch of rows: one worker a row, or, where the Choice splits rows, all workers on one row at a time. */
#include <string.h>

#include "base/cancellation.h"
#include "base/code_size.h"
#include "base/fast_paths.h"
#include "base/pool.h"
#include "cpu/sort/entry_sort.h"
#include "cpu/sort/byte_sort.h"
#include "cpu/topk/key_ranges.h"
#include "cpu/output.h"
#include "cpu/rank_job.h"
#include "cpu/topk/one_rank.h"
#include "cpu/topk/row_history.h"
#include "cpu/run.h"
#include "cpu/argmax/run_argmax.h"
#include "cpu/run_room.h"
#include "cpu/select.h"
#include "cpu/split.h"
#include "cpu/topk/switch_report.h"
#include "cpu/topk/tiny_rows.h"
#include "device/normalise.h"
#include "rank/request.h"
#include "rank/tracing.h"
#include "rank/window.h"

/* With fewer elements, a second thread is not worth the microseconds that waking it costs. */
enum { LEAST_SHARED = 1 << 15 };

/* Elements of an item: enough to make handing it out cheap, and few enough that no thread ends long after the others. */
enum { ITEM_ELEMENTS = 1 << 13 };

/* So few elements of a row that has a length of its own are ranked by tiny_rows.h, and so few are sorted: to select would take longer. */
enum { HANDFUL = 12, FEW = ST_FEW_COLUMNS };

/* A split row's window is sorted and written in parts of at least this many. */
enum { LEAST_PART = 1024 };

/* What one thread works with. */
struct worker {
    char *scratch;
    st_row_history *history; /* NULL: kernels are kept throughout */
};

static int is_adaptive(const struct job *job) { return job->trace == NULL || !job->trace->keeps_kernel; }

static st_row_history *history_of(const struct job *job, int32_t worker) {
    return (st_row_history *)(void *)(job->workspace + (size_t)(worker + 1) * job->room.scratch_bytes - ST_HISTORY_BYTES);
}

static struct worker worker_of(const struct job *job, int32_t worker) {
    return (struct worker){job->workspace + (size_t)worker * job->room.scratch_bytes, is_adaptive(job) ? history_of(job, worker) : NULL};
}

static char *value_at(const struct job *job, int64_t position, size_t at) {
    return (char *)job->buffers->values + ((size_t)(position * job->buffers->values_stride) + at) * job->size;
}

static char *index_at(const struct job *job, int64_t position, size_t at) {
    return (char *)job->buffers->indices + ((size_t)(position * job->buffers->indices_stride) + at) * job->index_size;
}

static st_cpu_outputs outputs_at(const struct job *job, int64_t position, size_t at) {
    const int has_values = job->request->outputs & ST_OUT_VALUES, has_indices = job->request->outputs & ST_OUT_INDICES;
    st_cpu_outputs to = {NULL, NULL, job->index_size};
    if (has_values) to.values = value_at(job, position, at);
    if (has_indices) to.indices = index_at(job, position, at);
    return to;
}

/* Writes `count` columns of the row at a position of the output, from `at` on. */
static void write_columns(const struct job *job, int64_t position, const char *first, const uint64_t *columns, size_t at, size_t count) {
    const st_rank_request *request = job->request;
    if (request->outputs & ST_OUT_VALUES)
        st_cpu_gather(first, (ptrdiff_t)request->col_stride, job->size, columns, count, value_at(job, position, at));
    if (request->outputs & ST_OUT_INDICES)
        st_cpu_write_indices(columns, count, request->index_dtype, index_at(job, position, at));
}

/* Fills `count` unused places of a row's output, from `at` on: zeros, and -1. */
static void fill_unused(const struct job *job, int64_t position, size_t at, size_t count) {
    if (count == 0) return;
    if (job->request->outputs & ST_OUT_VALUES) memset(value_at(job, position, at), 0, count * job->size);
    if (job->request->outputs & ST_OUT_INDICES) memset(index_at(job, position, at), 0xff, count * job->index_size);
}

/* Fills what a short row leaves of its output. */
static void fill_rest(const struct job *job, int64_t position, size_t count) {
    fill_unused(job, position, count, (size_t)job->width - count);
}

/* Where the row at a position of the output lies, and its length. */
static const char *find_row(const struct job *job, int64_t position, size_t *length) {
    const int64_t number = row_at(job, position);
    int64_t first;
    if (job->groups == NULL) {
        *length = length_of(job, number);
        return elements_of(job, number);
    }
    *length = (size_t)st_group_at(job->groups, number, &first);
    return (const char *)job->buffers->input + first * job->request->col_stride * (int64_t)job->size;
}

/* Sets up a row, from the nearer end; returns the elements of its window. */
static size_t open_row(const struct job *job, const char *elements, size_t length, st_cpu_row *row, size_t *lo, size_t *hi) {
    const st_rank_request *request = job->request;
    const st_window window = st_window_of(request, length);
    const int far_end = length - window.lo < window.hi;
    *lo = far_end ? length - window.hi : window.lo;
    *hi = far_end ? length - window.lo : window.hi;
    *row = (st_cpu_row){.kernels = job->kernels,
                        .order = far_end ? st_order_reversed(job->near_order) : job->near_order,
                        .elements = elements,
                        .stride = (ptrdiff_t)request->col_stride,
                        .length = length,
                        .mask = far_end ? UINT64_MAX : 0,
                        .wide = job->room.wide};
    return window.hi - window.lo;
}

/* The same for a row that one worker ranks. */
static st_cpu_selection prepare(const struct job *job, const char *elements, size_t length, st_cpu_row *row) {
    size_t lo, hi;
    open_row(job, elements, length, row, &lo, &hi);
    row->unsorted = job->request->order == ST_UNSORTED;
    row->ascending = !row->unsorted;
    return st_cpu_prepare(row, &job->shape, lo, hi);
}

static st_cpu_selection prepare_row(const struct job *job, int64_t position, st_cpu_row *row) {
    size_t length;
    const char *elements = find_row(job, position, &length);
    return prepare(job, elements, length, row);
}

/* Writes entries of a row's window that follow each other, from `at` of the output on. */
static void write_entries(const struct job *job, int64_t position, const st_cpu_row *row, void *entries, size_t at, size_t count) {
    const int unsorted = job->request->order == ST_UNSORTED, has_both = job->request->outputs == (ST_OUT_VALUES | ST_OUT_INDICES);
    const int is_direct = row->wide && row->ascending && has_both && job->size == 8 && job->index_size == 8;
    const int by_columns = unsorted || row->mask != 0 || (row->wide && !is_direct);
    const uint64_t *columns = by_columns ? st_cpu_columns(row, entries, count, unsorted) : NULL;
    if (!by_columns && !row->ascending) st_entry_sorter_of(row)->sort_narrow(row, entries, count, count, 0);
    for (size_t done = 0, some; done < count; done += some) {
        if (done > 0 && st_is_stopped()) return;
        some = count - done < ST_MANY_ENTRIES ? count - done : ST_MANY_ENTRIES;
        const st_cpu_outputs to = outputs_at(job, position, at + done);
        if (by_columns)
            write_columns(job, position, row->elements, columns + done, at + done, some);
        else if (is_direct)
            st_cpu_write_wide(row->elements, row->stride, (const st_wide *)entries + done, some, to.values, to.indices);
        else
            row->kernels->emit(&row->order, row->elements, row->stride, (const st_narrow *)entries + done, some, &to);
    }
}

static void close_row(const struct job *job, int64_t position, const st_cpu_row *row, void *window, size_t count) {
    write_entries(job, position, row, window, 0, count);
    fill_rest(job, position, count);
}

/* Ranks a row without entries, if that suits it. A split row needs the pool. Returns whether it did. */
static int sort_row(const struct job *job, int64_t position, const st_cpu_row *row, st_pool *pool, void *scratch) {
    if (!ST_HAS_ROW_SORT || !job->room.sorts_rows) return 0;
    const st_window window = st_window_of(job->request, row->length);
    const int has_bytes = job->size == 1;
    if (!(has_bytes ? st_suits_byte_sort(row->length, window) : st_suits_row_sort(row->length, window))) return 0;
    const st_row_sort whole = {.kernels = job->kernels, .order = &job->near_order, .elements = row->elements, .length = row->length,
                               .window = window, .to = outputs_at(job, position, 0), .pool = pool,
                               .workers = job->room.splits ? job->room.workers : 1, .scratch = scratch};
    if (!(has_bytes ? st_sort_byte_row(&whole) : st_sort_row(&whole))) return 0;
    ST_NOTE_PATH(has_bytes ? "rank/byte_sort" : "rank/row_sort");
    fill_rest(job, position, window.hi - window.lo);
    return 1;
}

static void rank_row(const struct job *job, int64_t position, const st_cpu_row *row, const st_cpu_selection *selection, struct worker own) {
    void *window = NULL;
    if (sort_row(job, position, row, NULL, own.scratch)) return;
    if (selection->by_copy) {
        const st_cpu_outputs to = outputs_at(job, position, 0);
        const size_t copied = st_copy_window(row, selection, own.history, own.scratch, &to);
        if (copied != SIZE_MAX) {
            ST_NOTE_PATH("rank/copied_window");
            fill_rest(job, position, copied);
            return;
        }
    }
    const size_t count = selection->hi > selection->lo ? st_cpu_select(row, selection, own.history, own.scratch, &window) : 0;
    close_row(job, position, row, window, count);
}

/* Runs a kernel of batch.h on `rows` rows of one length from `position` on. Returns those that it has left. */
static uint64_t rank_batch(const struct job *job, st_batch_kernel *kernel, int64_t position, size_t rows, const void *elements, size_t length,
                           struct worker own) {
    const st_window window = st_window_of(job->request, length);
    st_batch_history none = {0};
    return kernel(&(st_batch){&job->near_order, elements, (ptrdiff_t)job->request->row_stride, rows, length, window.lo, window.hi,
                              job->request->order == ST_UNSORTED, outputs_at(job, position, 0), (ptrdiff_t)job->buffers->values_stride,
                              (ptrdiff_t)job->buffers->indices_stride, own.history != NULL ? &own.history->batch : &none, own.scratch});
}

/* Ranks a single short row as a batch, if that suits it. Only `lanes` has the room for over FEW columns. Returns whether it did. */
static int rank_by_tournament(const struct job *job, int64_t position, const char *elements, size_t length, struct worker own) {
    const st_window window = st_window_of(job->request, length);
    if (job->kernels->batch == NULL || job->request->col_stride != 1 || window.lo == window.hi ||
        !st_cpu_suits_tournament(length, window) || rank_batch(job, job->kernels->batch->short_rows, position, 1, elements, length, own) != 0)
        return 0;
    ST_NOTE_PATH("rank/tournament");
    fill_rest(job, position, window.hi - window.lo);
    return 1;
}

/* Ranks rows from `position` on one by one while they have many ties, which a batch would read in vain. Returns the next position. */
static int64_t rank_tied_rows(const struct job *job, int64_t position, int64_t end, struct worker own) {
    if (own.history == NULL || own.history->pattern == ST_ROWS_SHUFFLED) return position;
    st_cpu_row row;
    const st_cpu_selection selection = prepare_row(job, position, &row);
    if (own.history->pattern == ST_ROWS_UNSEEN && selection.lo == 0) st_history_probe(own.history, &row, selection.hi);
    for (; position < end && own.history->pattern == ST_ROWS_TIED; position++) {
        ST_NOTE_PATH("batch/tied_rows");
        row.elements = elements_of(job, position);
        rank_row(job, position, &row, &selection, own);
    }
    if (own.history->pattern == ST_ROWS_SORTED) own.history->pattern = ST_ROWS_SHUFFLED; /* batches are as fast for these */
    return position;
}

/* Ranks one by one the rows from `position` on that have a bit in `pending`. */
static void rank_pending(const struct job *job, int64_t position, uint64_t pending, int has_failed, struct worker own) {
    st_cpu_row row;
    const st_cpu_selection selection = prepare_row(job, position, &row);
    for (; pending != 0; pending &= pending - 1) {
        const int64_t at = position + __builtin_ctzll(pending), switched = own.history != NULL ? own.history->switched_rows : 0;
        row.elements = elements_of(job, at);
        rank_row(job, at, &row, &selection, own);
        if (has_failed && own.history != NULL && own.history->switched_rows == switched)
            st_history_note_switch(own.history, &row, ST_SWITCH_UNBATCHED, 1);
    }
}

/* Rows that differ in their distribution share no threshold, and best blocks are faster for them. */
static st_batch_kernel *batch_kernel(const struct job *job, struct worker own) {
    const st_batch_kernels *batch = job->kernels->batch;
    if (job->batching == ST_BATCH_SHORT) {
        ST_NOTE_PATH("batch/short_rows");
        return batch->short_rows;
    }
    const int do_rows_differ = job->size >= 4 && own.history != NULL && own.history->batch.pause > 0;
    const int takes_blocks = job->batching == ST_BATCH_BLOCKS || (do_rows_differ && st_best_blocks_take((size_t)job->request->cols, job->room.hi));
    ST_NOTE_PATH(takes_blocks ? "batch/best_blocks" : "batch/threshold");
    return takes_blocks ? batch->best_blocks : batch->threshold;
}

/* Rows [first, end), in batches. Many ranks of a few rows would leave most lanes idle, so such last rows are ranked one by one. */
static void rank_together(const struct job *job, int64_t first, int64_t end, struct worker own) {
    const size_t cols = (size_t)job->request->cols;
    if (job->batching == ST_BATCH_TINY) {
        ST_NOTE_PATH("batch/tiny_rows");
        rank_batch(job, st_rank_tiny_rows, first, (size_t)(end - first), elements_of(job, first), cols, own);
        return;
    }
    const st_batch_kernels *batch = job->kernels->batch;
    const int may_stop = !ST_SAVES_CODE && job->batching == ST_BATCH_SHORT && own.history != NULL && st_cpu_searches_ends(cols, job->room.hi);
    for (int64_t position = first; position < end;) {
        if (job->batching != ST_BATCH_SHORT && (position = rank_tied_rows(job, position, end, own)) == end) break;
        size_t rows = end - position < ST_BATCH_ROWS ? (size_t)(end - position) : ST_BATCH_ROWS;
        const size_t rest = rows % batch->lanes;
        const int is_idle = job->batching == ST_BATCH_SHORT && job->room.hi > ST_MAX_PLAYED_RANKS && rest > 0 && rest <= batch->lanes / 2;
        if (is_idle && rows > rest) rows -= rest;
        const int has_stopped = may_stop && own.history->has_stopped_batches;
        const int is_batched = !has_stopped && (!is_idle || rows > rest);
        const uint64_t pending = is_batched ? rank_batch(job, batch_kernel(job, own), position, rows, elements_of(job, position), cols, own) : UINT64_MAX >> (64 - rows);
        if (pending != 0) rank_pending(job, position, pending, is_batched || has_stopped, own);
        position += (int64_t)rows;
        if (may_stop && (size_t)__builtin_popcountll(pending) > rows / 2 && is_batched) own.history->has_stopped_batches = 1;
    }
}

static void rank_handful(const struct job *job, int64_t position, const st_cpu_row *row, st_window window) {
    const st_cpu_outputs at = outputs_at(job, position, 0);
    const st_handful_window to = {window.lo, window.hi, job->request->order == ST_UNSORTED, at.values, at.indices, at.index_size};
    st_rank_handful(&row->order, row->elements, row->stride, row->length, &to);
    fill_rest(job, position, window.hi - window.lo);
}

/* Keys and columns fit in one integer, and are sorted together. */
static void sort_few(const struct job *job, int64_t position, const st_cpu_row *row, st_window window) {
    st_narrow entries[FEW];
    row->kernels->keys(&row->order, row->elements, row->stride, row->length, entries);
    for (size_t i = 0; i < row->length; i++) entries[i] = entries[i] << 32 | i;
    row->kernels->sort_narrow(entries, row->length);
    close_row(job, position, row, entries + window.lo, window.hi - window.lo);
}

/* They do not. So keys alone are sorted, which tells the window's first and last, and then what lies between these is collected. */
static void sort_few_wide(const struct job *job, int64_t position, const st_cpu_row *row, st_window window) {
    const size_t width = window.hi - window.lo;
    uint64_t keys[FEW];
    st_wide entries[FEW];
    size_t before = 0; /* of the elements with the first key, those that come before the window */
    row->kernels->keys(&row->order, row->elements, row->stride, row->length, keys);
    row->kernels->sort_narrow(keys, row->length);
    while (before < window.lo && keys[window.lo - before - 1] == keys[window.lo]) before++;
    const size_t found = st_cpu_collect(row, 0, row->length, keys[window.lo], keys[window.hi - 1], entries);
    st_wide_sort(entries, found);
    /* There are fewer where another thread has changed the row meanwhile. */
    close_row(job, position, row, entries + before, before + width <= found ? width : 0);
}

/* Rows [first, end), each of a length of its own. */
static void rank_uneven(const struct job *job, int64_t first, int64_t end, struct worker own) {
    const st_cpu_row alike = {.kernels = job->kernels,
                              .order = job->near_order,
                              .stride = (ptrdiff_t)job->request->col_stride,
                              .wide = job->room.wide,
                              .ascending = 1};
    st_cpu_row few = alike, row;
    for (int64_t position = first; position < end; position++) {
        few.elements = find_row(job, position, &few.length);
        if (job->groups != NULL && st_group_is_skipped(job->groups, (int64_t)few.length)) continue;
        const st_window window = st_window_of(job->request, few.length);
        if (window.lo == window.hi) {
            fill_rest(job, position, 0);
        } else if (few.length <= (few.wide ? ST_HANDFUL : HANDFUL)) {
            ST_NOTE_PATH("rank/handful");
            rank_handful(job, position, &few, window);
        } else if (few.length <= FEW) {
            const int is_selective = few.wide || (few.length > 20 && window.hi <= 8); /* otherwise, sorting is faster */
            if (is_selective && rank_by_tournament(job, position, few.elements, few.length, own)) continue;
            ST_NOTE_PATH("rank/few_sorted");
            (few.wide ? sort_few_wide : sort_few)(job, position, &few, window);
        } else {
            if (job->shape.family == ST_CPU_LANES && rank_by_tournament(job, position, few.elements, few.length, own)) continue;
            const st_cpu_selection selection = prepare(job, few.elements, few.length, &row);
            rank_row(job, position, &row, &selection, own);
        }
    }
}

static void rank_rows(void *argument, int64_t item, int32_t worker) {
    const struct job *job = argument;
    const struct worker own = worker_of(job, worker);
    const int64_t rows = job->buffers->row_list_count, even = item * job->rows_per_item;
    const int64_t first = job->groups == NULL ? even : st_group_item(job->groups, item, job->items);
    const int64_t end = job->groups != NULL               ? st_group_item(job->groups, item + 1, job->items)
                        : even + job->rows_per_item < rows ? even + job->rows_per_item
                                                           : rows;
    if (job->batching != ST_UNBATCHED) {
        rank_together(job, first, end, own);
        return;
    }
    if (job->groups != NULL || job->buffers->lengths != NULL) {
        rank_uneven(job, first, end, own);
        return;
    }
    st_cpu_row row = job->row;
    for (int64_t position = first; position < end; position++) {
        row.elements = elements_of(job, row_at(job, position));
        row.next = position + 1 < rows ? elements_of(job, row_at(job, position + 1)) : NULL;
        rank_row(job, position, &row, &job->selection, own);
    }
}

static size_t *survivor_counts(const struct job *job) { return (size_t *)(void *)(job->workspace + job->room.counts_at); }

/* The best `hi` of one piece of the row, copied to the front of the piece's own share of the survivors. */
static void rank_piece(void *argument, int64_t item, int32_t worker) {
    const struct job *job = argument;
    const size_t entry = st_cpu_entry_size(job->row.wide), from = (size_t)item * job->room.piece, length = job->row.length;
    survivor_counts(job)[item] = 0;
    if (from >= length) return;
    st_cpu_row piece = job->row;
    piece.elements = (const char *)piece.elements + (ptrdiff_t)from * piece.stride * (ptrdiff_t)(piece.order.bits / 8);
    piece.first = from;
    piece.length = length - from < job->room.piece ? length - from : job->room.piece;
    void *window = NULL;
    const size_t hi = job->hi < piece.length ? job->hi : piece.length;
    const st_cpu_selection selection = st_cpu_prepare(&piece, &job->shape, 0, hi);
    const struct worker own = worker_of(job, worker);
    const size_t count = st_cpu_select(&piece, &selection, own.history, own.scratch, &window);
    memcpy(job->workspace + job->room.survivors_at + (size_t)item * job->room.piece_hi * entry, window, count * entry);
    survivor_counts(job)[item] = count;
}

/* The window of the row that is split, from the best of its pieces; *window is in the workspace. 0 elements where the call is stopped. */
static size_t rank_pieces(struct job *job, st_pool *pool, void **window) {
    const size_t entry = st_cpu_entry_size(job->row.wide);
    char *survivors = job->workspace + job->room.survivors_at;
    if (!st_pool_run_stoppable(pool, job->room.workers, job->room.segments, rank_piece, job)) return 0;
    size_t held = 0;
    for (int item = 0; item < job->room.segments; item++) {
        const size_t found = survivor_counts(job)[item];
        memmove(survivors + held * entry, survivors + (size_t)item * job->room.piece_hi * entry, found * entry);
        held += found;
    }
    const size_t hi = job->hi < held ? job->hi : held, lo = job->lo < hi ? job->lo : hi;
    st_cpu_keep(&job->row, survivors, held, hi);
    st_cpu_keep(&job->row, survivors, hi, lo);
    *window = survivors + lo * entry;
    return hi - lo;
}

static size_t part_start(const struct job *job, int64_t part) {
    return job->count / (size_t)job->parts * (size_t)part + (part == job->parts ? job->count % (size_t)job->parts : 0);
}

static void close_part(void *argument, int64_t item, int32_t worker) {
    const struct job *job = argument;
    (void)worker;
    const size_t entry = st_cpu_entry_size(job->row.wide), from = part_start(job, item), to = part_start(job, item + 1);
    write_entries(job, job->position, &job->row, job->window + from * entry, job->row.mask == 0 ? from : job->count - to, to - from);
}

/* Moves the better entries of 2 * job->half neighboring parts to the first half of them. */
static void halve_parts(void *argument, int64_t item, int32_t worker) {
    const struct job *job = argument;
    const int64_t first = 2 * item * job->half, end = first + 2 * (int64_t)job->half;
    const size_t from = part_start(job, first), count = part_start(job, end < job->parts ? end : job->parts) - from;
    (void)worker;
    st_cpu_keep(&job->row, job->window + from * st_cpu_entry_size(job->row.wide), count, part_start(job, first + job->half) - from);
}

/* Sorts and writes the split row's window, in parts where it is long. */
static int close_split_row(struct job *job, st_pool *pool, void *window, size_t count) {
    const size_t most = count / LEAST_PART;
    job->parts = most < (size_t)job->room.workers ? (int)most : job->room.workers;
    if (job->parts < 2 || job->request->order == ST_UNSORTED) {
        close_row(job, job->position, &job->row, window, count);
        return !st_is_stopped();
    }
    ST_NOTE_PATH("split/sorted_parts");
    job->window = window;
    job->count = count;
    for (job->half = 1; 2 * job->half < job->parts;) job->half *= 2;
    for (; job->half > 0; job->half /= 2)
        if (!st_pool_run_stoppable(pool, job->room.workers, (job->parts + job->half - 1) / (2 * job->half), halve_parts, job)) return 0;
    if (!st_pool_run_stoppable(pool, job->room.workers, job->parts, close_part, job)) return 0;
    fill_rest(job, job->position, count);
    return 1;
}

static void rank_range(void *argument, int64_t item, int32_t worker) {
    const struct job *job = argument;
    const size_t start = job->ranges->starts[item], end = job->ranges->starts[item + 1];
    void *window = NULL;
    const size_t found = st_key_ranges_sort(job->ranges, (int)item, job->workspace, &window);
    (void)worker;
    write_entries(job, job->position, &job->row, window, start, found);
    fill_unused(job, job->position, start + found, end - start - found);
}

/* Returns 0 where the call is stopped. */
static int rank_split_row(struct job *job, int64_t position, st_pool *pool) {
    void *window = NULL;
    size_t length;
    const char *elements = find_row(job, position, &length);
    size_t count = open_row(job, elements, length, &job->row, &job->lo, &job->hi);
    st_key_ranges ranges;
    job->position = position;
    if (sort_row(job, position, &job->row, pool, job->workspace)) return !st_is_stopped();
    if (count > 0 && job->room.by_ranges && st_key_ranges_find(&job->row, count, pool, job->room.workers, job->workspace, &ranges)) {
        job->row.ascending = 1;
        ST_NOTE_PATH("split/key_ranges");
        job->ranges = &ranges;
        const int is_done = st_pool_run_stoppable(pool, job->room.workers, ranges.count, rank_range, job);
        job->ranges = NULL;
        fill_rest(job, position, count);
        return is_done && !st_is_stopped();
    }
    ST_NOTE_PATH(job->room.by_keys ? "split/by_keys" : "split/pieces");
    if (count > 0)
        count = job->room.by_keys
                    ? st_cpu_split_select(&job->row, &job->room.split, pool, job->lo, job->hi, job->workspace, &window)
                    : rank_pieces(job, pool, &window);
    return close_split_row(job, pool, window, count);
}

/* How the job's rows are ranked: many of them at once, where that can be, else each by itself. */
static void settle_ways(struct job *job) {
    const int are_alike = job->buffers->lengths == NULL && job->buffers->row_list == NULL && job->groups == NULL;
    if (job->room.splits) return;
    const size_t lanes = job->kernels->batch != NULL ? job->kernels->batch->lanes : 1;
    if (are_alike && job->request->col_stride == 1) job->batching = st_cpu_batching(job->request, job->shape.family, lanes);
    /* For rows that cannot share a register, or are handed back: a network is no way to rank one. */
    if (st_cpu_takes_one_row_shape(job->request, job->shape.family, lanes))
        job->shape = st_cpu_one_row((size_t)job->request->cols, job->room.hi);
}

/* Batches are whole, unless a worker's share is less. */
static int64_t rows_per_item(const struct job *job) {
    const int64_t rows = ITEM_ELEMENTS / (job->request->cols + 1) + 1;
    if (job->batching == ST_UNBATCHED) return rows;
    const int64_t whole = (rows + ST_BATCH_ROWS - 1) / ST_BATCH_ROWS * ST_BATCH_ROWS;
    const int64_t unit = job->batching <= ST_BATCH_SHORT ? ST_MAX_LANES : 1;
    const int64_t share = ((job->buffers->row_list_count - 1) / job->room.workers / unit + 1) * unit;
    return whole < share ? whole : share;
}

/* Adds what a thread has seen to the trace. */
static void report(const struct job *job, const st_row_history *history, int64_t switched_rows) {
    job->trace->switched_rows += switched_rows;
    if (ST_HAS_PATH_LOGS && switched_rows > 0 && job->trace->next_kernel[0] == 0)
        st_report_switch(history, job->request, job->kernels->isa, job->shape.family, job->trace);
}

/* Split rows count as switched in proportion to their pieces. */
static void report_all(const struct job *job) {
    const st_row_history *first = history_of(job, 0);
    int64_t switched = 0;
    for (int32_t worker = 0; worker < job->room.workers; worker++) {
        const st_row_history *history = history_of(job, worker);
        if (history->cause > first->cause) first = history;
        switched += history->switched_rows;
    }
    report(job, first, (switched + job->room.segments - 1) / job->room.segments);
}

/* The one row of a call. Setting up what threads share would take as long as a short row does. */
static void rank_alone(struct job *job) {
    ST_NOTE_PATH("rank/one_row");
    st_row_history history = {0};
    const struct worker own = {job->workspace, is_adaptive(job) ? &history : NULL};
    size_t length;
    const char *elements = find_row(job, 0, &length);
    if (job->batching != ST_UNBATCHED) {
        rank_together(job, 0, 1, own);
    } else if (job->shape.family != ST_CPU_LANES || !rank_by_tournament(job, 0, elements, length, own)) {
        const st_cpu_selection selection = prepare(job, elements, length, &job->row);
        rank_row(job, 0, &job->row, &selection, own);
    }
    if (job->trace != NULL) report(job, &history, history.switched_rows);
}

/* What threads share of rows that are not split, and how many of them are worth it. */
static int32_t share_out(struct job *job) {
    const st_rank_request *request = job->request;
    const st_group_rows *groups = job->groups;
    if (groups != NULL) {
        job->items = st_group_items(groups);
        return job->items == 1 ? 1 : job->room.workers;
    }
    job->rows_per_item = rows_per_item(job);
    job->items = (job->buffers->row_list_count - 1) / job->rows_per_item + 1;
    const int is_little = !job->room.splits && job->buffers->row_list_count <= LEAST_SHARED / (request->cols + 1) + 1;
    return is_little ? 1 : job->room.workers;
}

st_status st_cpu_run_in_place(const st_cpu_kernels *table, const st_rank_request *request, const st_choice *choice,
                              const st_group_rows *groups, const st_rank_buffers *buffers, st_pool *pool) {
    const size_t cols = (size_t)request->cols;
    const st_window whole = st_window_of(request, cols);
    struct job job = {
        .request = request, .buffers = buffers, .groups = groups, .shape = st_cpu_shape_of(choice), .workspace = buffers->workspace};
    job.near_order = st_order_of(request->dtype, whole.descending, request->nan_rule);
    job.kernels = table;
    job.width = st_request_width(request);
    job.size = job.near_order.bits / 8;
    job.index_size = request->index_dtype == ST_I32 ? sizeof(int32_t) : sizeof(int64_t);
    if (job.width == 0 || buffers->row_list_count == 0) return ST_OK;
    const int by_argmax = buffers->lengths == NULL && buffers->row_list == NULL && groups == NULL && st_cpu_uses_argmax(request, choice);
    if (by_argmax && request->nan_rule != ST_NAN_ERROR)
        return st_cpu_run_argmax(job.kernels->isa, request, choice, buffers, pool);
    job.trace = groups == NULL ? st_current_trace() : NULL;
    if (buffers->row_list_count == 1 && groups == NULL && request->nan_rule != ST_NAN_ERROR && !st_two_passes(request, choice)) {
        job.room.wide = st_cpu_is_wide(request);
        job.room.sorts_rows = (job.room.wide || job.size == 1) && st_cpu_sorts_rows(request, job.shape.family);
        job.room.hi = st_window_kept(whole, cols);
        settle_ways(&job);
        rank_alone(&job);
        return ST_OK;
    }
    job.room = st_cpu_room_of(request, choice);
    settle_ways(&job);
    const int32_t workers = share_out(&job);
    if (request->nan_rule == ST_NAN_ERROR) {
        const st_status status = st_cpu_refuse_nan(&job, pool, workers);
        if (status != ST_OK) return status;
        if (by_argmax) return st_cpu_run_argmax(job.kernels->isa, request, choice, buffers, pool);
    }
    if (!job.room.splits && job.batching == ST_UNBATCHED && buffers->lengths == NULL && groups == NULL)
        job.selection = prepare_row(&job, 0, &job.row);
    for (int32_t worker = 0; worker < job.room.workers && !job.room.by_keys; worker++) *history_of(&job, worker) = (st_row_history){0};
    int goes_on = 1;
    if (!job.room.splits)
        goes_on = st_pool_run_stoppable(pool, workers, job.items, rank_rows, &job);
    else
        for (int64_t position = 0; position < buffers->row_list_count && goes_on; position++)
            goes_on = rank_split_row(&job, position, pool);
    if (job.trace != NULL && !job.room.by_keys) report_all(&job);
    return goes_on ? ST_OK : st_stopped();
}
