/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* run_room.c - pieces of rows, and what the workspace holds. */
#include "cpu/run_room.h"

#include "base/code_size.h"
#include "base/checked.h"
#include "base/min_max.h"
#include "cpu/sort/byte_sort.h"
#include "cpu/topk/key_ranges.h"
#include "cpu/topk/one_rank.h"
#include "cpu/topk/row_history.h"
#include "cpu/run.h"
#include "rank/element_number.h"
#include "cpu/argmax/run_argmax.h"
#include "cpu/topk/tiny_rows.h"
#include "device/normalise.h"
#include "rank/window.h"

/* Pieces of a row are no shorter than this, but for the last. */
enum { LEAST_PIECE = 1024 };

/*
 * A split row's window is searched for by its keys where a piece would have to keep this many candidates or more, and the
 * row is long enough for what a worker needs for that to be small beside it.
 */
enum { BY_KEYS = 2048, LEAST_BY_KEYS = 1 << 15 };

int st_cpu_searches_by_keys(const st_rank_request *request, const st_choice *choice) {
    if (!st_two_passes(request, choice)) return 0;
    const st_cpu_family family = st_cpu_family_of(choice);
    const size_t cols = (size_t)request->cols, pieces = (size_t)(choice->wg > 1 ? choice->wg : 1);
    if (family != ST_CPU_FILTER && family != ST_CPU_LANES && family != ST_CPU_RADIX) return 0; /* the others keep to what they are */
    const size_t hi = st_window_kept(st_window_of(request, cols), cols), piece = (cols + pieces - 1) / pieces;
    return (hi < piece ? hi : piece) >= BY_KEYS && cols >= LEAST_BY_KEYS;
}

int st_cpu_pieces(const st_rank_request *request, const st_choice *choice) {
    if (!st_two_passes(request, choice)) return 1;
    const int64_t most = request->cols / LEAST_PIECE + 1;
    return (int)(choice->wg < most ? choice->wg : most);
}

/*
 * Fewer rows than this are ranked sooner one by one. So is a long row of which more is wanted than FEW_RANKS, since the ranks times the
 * columns exceed LONG_FEW.
 */
enum { LEAST_FEW_ROWS = 4, LONG_FEW = 1 << 19, FEW_RANKS = 32 };

/* Columns up to which vectors of more than 128 bits gain from batches, and from best blocks rather than a threshold. */
enum { LONGEST_WIDE_BATCH = 16384, LONGEST_WITH_BLOCKS = 1024, FEW_LONG_ROWS = 48, CACHED_ROW_BYTES = 32768 };

/* A narrow window of a longer row needs rows for this many batches. The first one is lost if the words of nearly equal values tie. */
enum { NARROW_BATCHES = 16 };

static st_batching batching_of(const st_rank_request *request, st_cpu_family family, size_t lanes, int has_many_rows) {
    const size_t cols = (size_t)request->cols;
    const st_window window = st_window_of(request, cols);
    if (window.lo == window.hi) return ST_UNBATCHED;
    if (family == ST_CPU_BITONIC && cols >= 2 && cols <= ST_TINY_COLUMNS) return ST_BATCH_TINY;
    if (lanes < ST_MIN_LANES || (window.lo > 0 && window.hi > cols - window.lo)) return ST_UNBATCHED; /* lanes rank from the nearer end alone */
    if (family == ST_CPU_BITONIC) {
        /* Most of a longer row is better sorted by itself, which is nearly as fast, and much faster if it is in order or tied. */
        const int may_lose_rows = st_dtype_size(request->dtype) == 8 && !st_is_float(request->dtype); /* an outlier makes their words tie */
        const int is_narrow = !ST_SAVES_CODE && !may_lose_rows && has_many_rows && st_is_narrow_middle(cols, window.lo, window.hi);
        const size_t longest = window.hi <= ST_MAX_THRESHOLD_RANKS || is_narrow ? ST_SHORT_COLUMNS : ST_SHORT_COLUMNS / 2;
        return cols <= longest ? ST_BATCH_SHORT : ST_UNBATCHED;
    }
    if (family != ST_CPU_LANES || request->rows < LEAST_FEW_ROWS) return ST_UNBATCHED;
    if (ST_SAVES_CODE && st_dtype_size(request->dtype) < 4) return ST_UNBATCHED;
    /* Narrow integers often tie, which defeats a threshold. For many ranks of a short row, it gains little over a network anyway. */
    const int is_narrow_integer = !ST_SAVES_CODE && st_dtype_size(request->dtype) < 4 && !st_is_float(request->dtype);
    if (is_narrow_integer && cols <= ST_SHORT_COLUMNS / 2 && window.hi > cols / 16) return ST_UNBATCHED;
    if (cols < ST_MIN_THRESHOLD_COLUMNS || cols > (lanes == 4 ? ST_MAX_THRESHOLD_COLUMNS : LONGEST_WIDE_BATCH)) return ST_UNBATCHED;
    /* The first batch has no threshold to share, and reads its rows twice. */
    if (lanes > 4 && request->rows < FEW_LONG_ROWS && cols * st_max((size_t)st_dtype_size(request->dtype), 4) > CACHED_ROW_BYTES) return ST_UNBATCHED;
    /* The winning blocks are few elements for the fewest ranks, and few vectors where these are wide. */
    const int has_few_winners = window.hi <= 2 || (lanes > 4 && cols <= LONGEST_WITH_BLOCKS);
    if (has_few_winners && st_dtype_size(request->dtype) >= 4 && st_best_blocks_take(cols, window.hi)) return ST_BATCH_BLOCKS;
    const size_t most = st_min(st_min(cols / 2, ST_MAX_THRESHOLD_RANKS), st_max(FEW_RANKS, LONG_FEW / cols));
    return window.hi <= most ? ST_BATCH_THRESHOLD : ST_UNBATCHED;
}

st_batching st_cpu_batching(const st_rank_request *request, st_cpu_family family, size_t lanes) {
    return batching_of(request, family, lanes, request->rows >= (int64_t)(NARROW_BATCHES * lanes));
}

int st_cpu_takes_one_row_shape(const st_rank_request *request, st_cpu_family family, size_t lanes) {
    return family == ST_CPU_BITONIC && batching_of(request, family, lanes, 1) != ST_UNBATCHED;
}

int st_cpu_suits_tournament(size_t length, st_window window) {
    return length <= ST_SHORT_COLUMNS && window.hi > 1 && window.hi <= ST_MAX_PLAYED_RANKS && window.hi <= length - window.lo;
}

int st_cpu_searches_ends(size_t cols, size_t hi) { return !ST_SAVES_CODE && cols > ST_SHORT_COLUMNS / 2 && hi > ST_MAX_THRESHOLD_RANKS; }

/*
 * All of it is sorted, or, where few are wanted, the first part alone gives a bound that hardly any of the others pass. For a narrow window
 * in the middle of a longer row, it pays to search for the ends.
 */
st_cpu_shape st_cpu_one_row(size_t cols, size_t hi) {
    enum { FEW = 3, PART = 128 };
    if (st_cpu_searches_ends(cols, hi)) return st_cpu_successor(cols);
    return (st_cpu_shape){hi <= FEW ? ST_CPU_HEAP : ST_CPU_FILTER, hi <= FEW ? PART : ST_SHORT_COLUMNS, 1};
}

int st_cpu_sorts_rows(const st_rank_request *request, st_cpu_family family) {
    const size_t cols = (size_t)request->cols;
    if (!ST_HAS_ROW_SORT || family == ST_CPU_HEAP || family == ST_CPU_BITONIC) return 0; /* these sort in their own ways */
    const size_t size = (size_t)st_dtype_size(request->dtype);
    if (size != 8 && size != 1) return 0;
    if (request->col_stride != 1 || request->order == ST_UNSORTED) return 0;
    const st_window window = st_window_of(request, cols);
    return size == 8 ? st_suits_row_sort(cols, window) : st_suits_byte_sort(cols, window);
}

static size_t row_sort_bytes(const st_rank_request *request, st_window window, int workers) {
    if (!ST_HAS_ROW_SORT) return 0;
    const size_t size = (size_t)st_dtype_size(request->dtype), cols = (size_t)request->cols;
    return size == 8 ? st_row_sort_bytes(cols, window, request->outputs, workers) : st_byte_sort_bytes(cols, workers);
}

static size_t round_up(size_t bytes, size_t unit) { return bytes > SIZE_MAX - unit ? SIZE_MAX : (bytes + unit - 1) / unit * unit; }

st_cpu_room st_cpu_room_of(const st_rank_request *request, const st_choice *choice) {
    st_cpu_room room = {.bytes = SIZE_MAX};
    const size_t cols = (size_t)request->cols;
    const st_window window = st_window_of(request, cols);
    const st_cpu_shape shape = st_cpu_shape_of(choice);
    room.hi = st_window_kept(window, cols); /* no shorter row keeps more */
    room.wide = st_cpu_is_wide(request);
    room.segments = st_cpu_pieces(request, choice);
    room.by_keys = st_cpu_searches_by_keys(request, choice);
    room.splits = room.segments > 1 || room.by_keys;
    const int64_t shares = room.splits ? room.segments : request->rows; /* what can be worked on at once */
    room.workers = (int)(request->threads < shares ? request->threads : shares);
    room.piece = room.segments == 1 ? cols : (cols + (size_t)room.segments - 1) / (size_t)room.segments;
    room.piece_hi = room.hi < room.piece ? room.hi : room.piece;
    room.sorts_rows = (room.by_keys || !room.splits) && st_cpu_sorts_rows(request, shape.family);
    size_t sort_bytes = 0;
    if (room.sorts_rows) sort_bytes = row_sort_bytes(request, window, room.splits ? room.workers : 1);
    if (room.by_keys) {
        room.split = st_cpu_split_of(room.wide, cols, window.hi - window.lo, room.workers);
        const size_t bytes = window.lo == 0 && request->order != ST_UNSORTED ? st_key_ranges_bytes(room.wide, room.hi, room.workers) : 0;
        room.by_ranges = bytes > 0;
        room.bytes = st_max(st_max(bytes, room.split.bytes), sort_bytes);
        return room;
    }
    room.scratch_bytes = st_max(round_up(st_cpu_select_bytes(&shape, room.wide, room.piece, room.piece_hi), 64), sort_bytes);
    /* The workspace serves any instruction set. The narrowest vectors batch all rows that the others do, and longer ones. */
    const st_batching batching = st_cpu_batching(request, shape.family, ST_MIN_LANES);
    if (st_cpu_takes_one_row_shape(request, shape.family, ST_MIN_LANES)) {
        const st_cpu_shape one_row = st_cpu_one_row(cols, room.hi);
        room.scratch_bytes = st_max(room.scratch_bytes, round_up(st_cpu_select_bytes(&one_row, room.wide, cols, room.hi), 64));
    }
    if (batching > ST_BATCH_TINY) room.scratch_bytes = st_max(room.scratch_bytes, st_batch_bytes(batching == ST_BATCH_SHORT, cols, window.hi));
    const size_t played = st_min(cols, shape.family == ST_CPU_LANES ? ST_SHORT_COLUMNS : ST_FEW_COLUMNS); /* of a row with its own length */
    if (cols > ST_TINY_COLUMNS || shape.family == ST_CPU_LANES)
        room.scratch_bytes = st_max(room.scratch_bytes, st_batch_bytes(1, played, ST_MAX_PLAYED_RANKS));
    size_t survivors = 0;
    if (!st_add_size(room.scratch_bytes, ST_HISTORY_BYTES, &room.scratch_bytes) ||
        !st_multiply_size(room.scratch_bytes, (size_t)room.workers, &room.survivors_at)) return room;
    if (room.segments > 1 && (!st_multiply_size(room.piece_hi, (size_t)room.segments, &survivors) ||
                              !st_multiply_size(survivors, st_cpu_entry_size(room.wide), &survivors)))
        return room;
    size_t bytes;
    if (!st_add_size(room.survivors_at, round_up(survivors, 64), &room.counts_at) ||
        !st_add_size(room.counts_at, round_up(sizeof(size_t) * (size_t)room.segments, 64), &bytes))
        return room;
    room.bytes = bytes;
    return room;
}

size_t st_cpu_in_place_bytes(const st_rank_request *request, const st_choice *choice) {
    const size_t bytes = st_cpu_room_of(request, choice).bytes; /* rows with lengths need these, whatever the kernel */
    const size_t argmax_bytes = st_cpu_uses_argmax(request, choice) ? st_cpu_argmax_bytes(request, choice) : 0;
    return bytes > argmax_bytes ? bytes : argmax_bytes;
}
