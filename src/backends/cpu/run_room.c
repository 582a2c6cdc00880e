/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* run_room.c - pieces of rows, and what the workspace holds. */
#include "cpu/run_room.h"

#include "base/checked.h"
#include "cpu/topk/key_ranges.h"
#include "cpu/topk/row_history.h"
#include "cpu/run.h"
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

int st_cpu_ranks_in_lanes(const st_rank_request *request) {
    if (request->cols > ST_LANE_COLUMNS || request->col_stride != 1) return 0;
    const st_window window = st_window_of(request, (size_t)request->cols);
    /* Lanes rank from the nearer end alone. */
    return request->order != ST_UNSORTED && (window.lo == 0 || window.hi <= (size_t)request->cols - window.lo);
}

int st_cpu_ranks_tiny(const st_rank_request *request) {
    return request->cols >= 2 && request->cols <= ST_TINY_COLUMNS && request->col_stride == 1 && request->order != ST_UNSORTED;
}

/*
 * Deciding about sixteen rows together takes hardly longer than about one: fewer rows than this are ranked sooner one by one. So is a
 * long row where more is wanted than is decided about in lanes, as all of it is read again then.
 */
enum { LEAST_FEW_ROWS = 4, LONG_FEW = 1 << 19 };

int st_cpu_ranks_few(const st_rank_request *request) {
    const size_t cols = (size_t)request->cols;
    if (cols < ST_FEW_LEAST_COLUMNS || cols > ST_FEW_COLUMNS || request->col_stride != 1 || request->rows < LEAST_FEW_ROWS) return 0;
    const st_window window = st_window_of(request, cols);
    const size_t some = LONG_FEW / cols, most = some > ST_FEW ? ST_FEW : some < ST_FEW_IN_LANES ? ST_FEW_IN_LANES : some;
    return request->order != ST_UNSORTED && window.hi <= most && window.hi <= cols - window.lo;
}

/* All of it is sorted, or, where few are wanted, the first part alone gives a bound that hardly any of the others pass. */
st_cpu_shape st_cpu_one_row(size_t hi) {
    enum { FEW = 3, PART = 128 };
    return (st_cpu_shape){hi <= FEW ? ST_CPU_HEAP : ST_CPU_FILTER, hi <= FEW ? PART : ST_LANE_COLUMNS, 1};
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
    if (room.by_keys) {
        room.split = st_cpu_split_of(room.wide, cols, window.hi - window.lo, room.workers);
        const size_t bytes = window.lo == 0 && request->order != ST_UNSORTED ? st_key_ranges_bytes(room.wide, room.hi, room.workers) : 0;
        room.by_ranges = bytes > 0;
        room.bytes = bytes > room.split.bytes ? bytes : room.split.bytes;
        return room;
    }
    room.scratch_bytes = round_up(st_cpu_select_bytes(&shape, room.wide, room.piece, room.piece_hi), 64);
    if (shape.family == ST_CPU_BITONIC && st_cpu_ranks_in_lanes(request)) {
        const st_cpu_shape one_row = st_cpu_one_row(room.hi);
        const size_t bytes = round_up(st_cpu_select_bytes(&one_row, room.wide, cols, room.hi), 64);
        if (room.scratch_bytes < bytes) room.scratch_bytes = bytes;
    }
    if (shape.family == ST_CPU_LANES && st_cpu_ranks_few(request) && room.scratch_bytes < st_few_bytes(cols, window.hi))
        room.scratch_bytes = st_few_bytes(cols, window.hi);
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

size_t st_cpu_run_bytes(const st_rank_request *request, const st_choice *choice) {
    const size_t bytes = st_cpu_room_of(request, choice).bytes; /* rows with lengths need these, whatever the kernel */
    const size_t argmax_bytes = st_cpu_uses_argmax(request, choice) ? st_cpu_argmax_bytes(request, choice) : 0;
    return bytes > argmax_bytes ? bytes : argmax_bytes;
}
