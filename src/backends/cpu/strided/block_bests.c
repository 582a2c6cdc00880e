/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * block_bests.c - see block_bests.h. A line is one column of adjacent rows, and so contiguous. A tree of vertical minima reduces the lines
 * of a block to one line, and only that is transposed.
 *
 * The lines of a narrow table do not fill a vector. If they follow each other without gaps, several count as one longer line, since the
 * order within a block does not matter. For three rows, a block of four columns takes two levels:
 *
 *     a0 b0 c0 a1 b1 c1   ->   a02 b02 c02   ->   a0123 b0123 c0123
 *     a2 b2 c2 a3 b3 c3        a13 b13 c13
 *
 * A single row is a table of one. Any other layout is first copied into such lines, a few blocks at a time.
 */
#include "cpu/strided/block_bests.h"

#include "base/invariant.h"
#include "base/min_max.h"
#include "cpu/quantiles/quantile_kernels.h"
#include "cpu/strided/strided_kernels.h"

/* Lines are joined until they have JOINED_BYTES. More rows than fit MAX_LINE_BYTES are scanned in slices. */
enum { JOINED_BYTES = 128, MAX_LINE_BYTES = 2048 };

/* The input that goes through all levels at a time, unless a block is larger; and the blocks whose bests are transposed together. */
enum { CHUNK_BYTES = 16 << 10, TILE_BLOCKS = 64 };

static size_t level_bytes(size_t line_bytes, size_t block) {
    return st_round_up(st_max(CHUNK_BYTES, block * line_bytes), 64) + ST_MAX_VECTOR_BYTES;
}

size_t st_block_scan_bytes(size_t size, size_t rows, size_t block) {
    const size_t line_bytes = st_min(rows * size, MAX_LINE_BYTES);
    return 2 * level_bytes(line_bytes, block) + TILE_BLOCKS * line_bytes + ST_MAX_VECTOR_BYTES;
}

/* The next level of the tree, for `blocks` blocks that have `height` lines each. */
static st_line_groups level_of(const char *lines, size_t line_bytes, size_t step, size_t blocks, size_t height, size_t min_bytes) {
    st_line_groups level = {.lines = lines, .line_bytes = line_bytes, .step = step};
    /* Reaching min_bytes matters more than the fan-in, and the fan-in more than still longer lines. */
    for (; step == line_bytes && level.line_bytes < JOINED_BYTES && height > 2; height /= 2) {
        if (level.line_bytes >= min_bytes && height <= ST_MAX_FAN_IN) break;
        level.line_bytes *= 2;
        level.step *= 2;
    }
    level.fan_in = st_min(height, ST_MAX_FAN_IN);
    level.groups = blocks * height / level.fan_in;
    return level;
}

/* Writes a line for each block of a chunk. The levels alternate between two buffers. */
static void reduce_chunk(const st_block_scan *scan, st_strided_matrix chunk, char *bests) {
    const st_strided_kernels *kernels = st_strided_kernels_for(scan->isa);
    const size_t line_bytes = chunk.rows * chunk.size, blocks = chunk.cols / scan->block;
    char *const buffers[2] = {scan->scratch, scan->scratch + level_bytes(line_bytes, scan->block)};
    st_line_groups level =
        level_of(chunk.data, line_bytes, (size_t)chunk.col_stride * chunk.size, blocks, scan->block, kernels->vector_bytes);
    /* The kernel needs contiguous lines, and would read beyond the input if they were shorter than a vector. */
    if ((chunk.rows > 1 && chunk.row_stride != 1) || level.line_bytes < kernels->vector_bytes) {
        st_matrix_copy(scan->isa, chunk, (st_matrix_target){buffers[1], 1, (ptrdiff_t)chunk.rows});
        level = level_of(buffers[1], line_bytes, line_bytes, blocks, scan->block, 0);
    }
    for (size_t height = scan->block / level.fan_in, depth = 0; height > 1; height /= level.fan_in, depth++) {
        kernels->best_lines(scan->order, &level, buffers[depth % 2]);
        level = level_of(buffers[depth % 2], line_bytes, line_bytes, blocks, height, 0);
    }
    ST_INVARIANT(level.groups == blocks && level.line_bytes == line_bytes);
    kernels->best_lines(scan->order, &level, bests);
}

static void scan_slice(const st_block_scan *scan, st_strided_matrix slice, st_matrix_target to) {
    const size_t line_bytes = slice.rows * slice.size, blocks = slice.cols / scan->block;
    const size_t chunk_blocks = st_max(CHUNK_BYTES / (scan->block * line_bytes), 1);
    char *const bests = scan->scratch + 2 * level_bytes(line_bytes, scan->block);
    for (size_t first = 0; first < blocks; first += TILE_BLOCKS) {
        const size_t count = st_min(TILE_BLOCKS, blocks - first);
        for (size_t done = 0; done < count; done += chunk_blocks) {
            st_strided_matrix chunk = slice;
            chunk.data = st_matrix_at(&slice, 0, (first + done) * scan->block);
            chunk.cols = st_min(chunk_blocks, count - done) * scan->block;
            reduce_chunk(scan, chunk, bests + done * line_bytes);
        }
        const st_strided_matrix tile = {bests, slice.size, slice.rows, count, 1, (ptrdiff_t)slice.rows};
        st_matrix_copy(scan->isa, tile, (st_matrix_target){st_target_at(&to, slice.size, 0, first), to.row_stride, to.col_stride});
    }
}

void st_block_bests(const st_block_scan *scan, st_strided_matrix from, st_matrix_target to) {
    ST_INVARIANT(from.rows > 0 && from.cols > 0 && from.cols % scan->block == 0);
    /* Memory is read forward, and the results of a reversed axis are written backward. */
    if (from.row_stride < 0) st_reverse_rows(&from, &to);
    if (from.col_stride < 0) {
        from.data = st_matrix_at(&from, 0, from.cols - 1);
        from.col_stride = -from.col_stride;
        to.data = st_target_at(&to, from.size, 0, from.cols / scan->block - 1);
        to.col_stride = -to.col_stride;
    }
    const size_t slice_rows = from.row_stride < from.col_stride ? MAX_LINE_BYTES / from.size : 1;
    for (size_t row = 0; row < from.rows; row += slice_rows) {
        st_strided_matrix slice = from;
        slice.data = st_matrix_at(&from, row, 0);
        slice.rows = st_min(slice_rows, from.rows - row);
        scan_slice(scan, slice, (st_matrix_target){st_target_at(&to, from.size, row, 0), to.row_stride, to.col_stride});
    }
}
