/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * matmul_blocks.c - the matrix product, in blocks that fit the caches, as BLIS does it (Van Zee and van de Geijn, "BLIS: A Framework
 * for Rapidly Instantiating BLAS Functionality", 2015): a block of the right matrix stays in the second-level cache, a few rows of
 * the left one in the first, and a tile of the result in registers. Both are packed, so that a kernel reads memory in order.
 *
 * An element is the sum of its terms in order, ST_MATMUL_DEPTH or somewhat fewer at a time: blocks and threads do not change it.
 */
#include "tensor/matmul_blocks.h"

#include <string.h>

#include "base/fail.h"
#include "base/memory.h"
#include "tensor/matmul_kernels.h"
#include "tensor/pieces.h"

/*
 * Columns of a block, multiples of every tile's: 768 KiB of the right matrix for one thread, half of it where there are more, so that
 * there are blocks for all. Every block packs its part of the right matrix itself, for at least so many rows that it is worth it.
 */
enum { BLOCK_COLS = 512, SHARED_BLOCK_COLS = 256, SHARED_BLOCK_ROWS = 192 };
enum { CACHE_LINE = 64 };

typedef struct product {
    const st_matmul_kernel *kernel;
    const st_tensor *a, *b;
    float *out;
    size_t out_stride;
    size_t block_rows, block_cols, row_blocks;
    float *workspaces;
    size_t workspace; /* floats for each worker */
} product;

static size_t least(size_t a, size_t b) { return a < b ? a : b; }
static size_t parts_of(size_t count, size_t most) { return (count + most - 1) / most; }

static void multiply_tile(const product *p, size_t rows, size_t cols, size_t depth, const float *left, const float *right, float *out,
                          int add) {
    if (cols >= p->kernel->cols) {
        p->kernel->tile(rows, depth, left, right, NULL, out, p->out_stride, add);
        return;
    }
    float whole[ST_MATMUL_TILE];
    p->kernel->tile(rows, depth, left, right, NULL, whole, p->kernel->cols, 0);
    for (size_t row = 0; row < rows; row++)
        for (size_t col = 0; col < cols; col++) {
            const float sum = whole[row * p->kernel->cols + col];
            float *to = out + row * p->out_stride + col;
            *to = add ? *to + sum : sum;
        }
}

static void multiply_block(void *argument, int64_t item, int32_t worker) {
    const product *p = argument;
    const st_matmul_kernel *kernel = p->kernel;
    const size_t first_row = (size_t)item % p->row_blocks * p->block_rows, rows = least(p->a->rows - first_row, p->block_rows);
    const size_t first_col = (size_t)item / p->row_blocks * p->block_cols, cols = least(p->b->cols - first_col, p->block_cols);
    const size_t terms = p->a->cols, depths = parts_of(terms, ST_MATMUL_DEPTH), tiles = parts_of(rows, kernel->rows);
    float *left = p->workspaces + (size_t)worker * p->workspace, *right = left + kernel->rows * ST_MATMUL_PITCH;
    for (size_t part = 0; part < depths; part++) {
        const size_t first_term = st_part_begin(part, depths, terms), depth = st_part_begin(part + 1, depths, terms) - first_term;
        const float *from = p->b->data + first_term * p->b->row_stride + first_col;
        for (size_t col = 0; col < cols; col += kernel->cols)
            kernel->pack(depth, least(cols - col, kernel->cols), from + col, p->b->row_stride, right + col * depth);
        for (size_t tile = 0; tile < tiles; tile++) {
            const size_t top = first_row + st_part_begin(tile, tiles, rows);
            const size_t height = first_row + st_part_begin(tile + 1, tiles, rows) - top;
            for (size_t row = 0; row < height; row++)
                memcpy(left + row * ST_MATMUL_PITCH, p->a->data + (top + row) * p->a->row_stride + first_term, depth * sizeof(float));
            float *out = p->out + top * p->out_stride + first_col;
            for (size_t col = 0; col < cols; col += kernel->cols)
                multiply_tile(p, height, cols - col, depth, left, right + col * depth, out + col, part > 0);
        }
    }
}

st_status st_matmul_blocks(const st_resources *resources, const st_tensor *a, const st_tensor *b, float *out, size_t out_stride) {
    const size_t threads = (size_t)resources->threads;
    product p = {.kernel = st_matmul_kernel_for(resources->isa), .a = a, .b = b, .out = out, .out_stride = out_stride,
                 .block_rows = a->rows, .block_cols = BLOCK_COLS};
    if (threads > 1) {
        const size_t even = parts_of(a->rows, 2 * threads);
        p.block_rows = even > SHARED_BLOCK_ROWS ? even : SHARED_BLOCK_ROWS;
        p.block_cols = SHARED_BLOCK_COLS;
    }
    p.row_blocks = parts_of(a->rows, p.block_rows);
    const size_t blocks = p.row_blocks * parts_of(b->cols, p.block_cols);

    const size_t panels = parts_of(least(b->cols, p.block_cols), p.kernel->cols);
    p.workspace = p.kernel->rows * ST_MATMUL_PITCH + panels * p.kernel->cols * least(a->cols, ST_MATMUL_DEPTH);
    const size_t bytes = least(threads, blocks) * p.workspace * sizeof(float) + CACHE_LINE;
    void *memory = st_allocate(&resources->host, bytes);
    if (memory == NULL) return st_fail(ST_E_MEMORY, "no memory for the %zu bytes that a matrix product works in", bytes);
    p.workspaces = (float *)(((uintptr_t)memory + CACHE_LINE - 1) / CACHE_LINE * CACHE_LINE);
    st_resources_run(resources, (int64_t)blocks, multiply_block, &p);
    st_release(&resources->host, memory, bytes);
    return ST_OK;
}
