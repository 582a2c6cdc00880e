/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * strided_matmul.c - blocked matrix multiplication, for row-major or column-major operands.
 *
 * As in BLIS (Van Zee and van de Geijn, 2015), a packed block of b stays in the L2 cache, a few packed rows of a in the L1 cache, and a
 * tile of the result in registers. An element sums its terms in order, at most ST_MATMUL_DEPTH at a time, whatever the blocks and threads.
 *
 * Packing a column-major b requires a transpose. Since (a b)^T = b^T a^T, either operand can be the packed one, and the sizes determine
 * which is cheaper. A transposed result is transposed back tile by tile. Products with few rows go to unpacked_matmul.c.
 */
#include "tensor/strided_matmul.h"

#include <string.h>

#include "base/fail.h"
#include "base/memory.h"
#include "tensor/matmul_kernels.h"
#include "tensor/pieces.h"
#include "tensor/strided_matmul_kernels.h"
#include "tensor/unpacked_kernels.h"
#include "tensor/unpacked_matmul.h"

enum {
    CACHE_LINE = 64,         /* bytes */
    BLOCK_COLS = 512,        /* the columns of a packed block of b, on one thread */
    SHARED_BLOCK_COLS = 256, /* the same with several threads */
    ROWS_AT_ONCE = 8,        /* rows that are read together, when packing b and in a matrix-vector product */
    SHORT_ROW_BYTES = 512    /* up to this row stride, b is packed a whole panel at a time */
};

/* A product with fewer multiply-adds than this runs on one thread, because waking another would take longer. */
enum { MIN_PARALLEL_WORK = 1 << 17 };

typedef struct work {
    const st_matmul_kernel *floats;
    const st_product_kernels *kernels;
    const st_unpacked_kernels *narrow;
    st_product p;
    int transposed;                    /* p is the transpose of the requested product, so out is written transposed */
    size_t tile_rows, tile_cols, size; /* size: the bytes of an element */
    size_t b_size;                     /* bytes of an element of b before it is packed */
    size_t block_rows, block_cols, row_blocks, col_blocks;
    char *workspaces;
    size_t workspace; /* bytes for each worker */
} work;

static size_t min_size(size_t a, size_t b) { return a < b ? a : b; }
static size_t parts_of(size_t count, size_t size) { return (count + size - 1) / size; }

/* ---- packing ---------------------------------------------------------------------------------------------------------- */

/* Packs `depth` rows and `cols` columns of b into a row-major panel of tile_cols columns, padded with zeros. */
static void pack_right(const work *w, size_t depth, size_t cols, const char *from, char *to) {
    const size_t width = w->tile_cols * w->size;

    /* A 16-bit b is widened to float as it is packed. Such a b is always row-major here. */
    if (w->p.b_dtype != 0) {
        if (cols < w->tile_cols) memset(to, 0, depth * width);
        w->narrow->widen(depth, cols, (st_weights){from, w->p.b.row, w->p.b_dtype}, (void *)to, w->tile_cols);
        return;
    }

    /* A row-major b is copied row by row. */
    if (w->p.b.col == 1) {
        if (w->size == sizeof(float)) {
            w->floats->pack(depth, cols, (const void *)from, w->p.b.row, (void *)to);
            return;
        }
        for (size_t term = 0; term < depth; term++) {
            memcpy(to + term * width, from + term * w->p.b.row * w->size, cols * w->size);
            memset(to + term * width + cols * w->size, 0, width - cols * w->size);
        }
        return;
    }

    /* A column-major b is transposed. */
    if (cols < w->tile_cols) memset(to, 0, depth * width);
    st_transpose_matrix(w->kernels, w->size, cols, depth, from, w->p.b.col, to, w->tile_cols);
}

/*
 * Packs a block of b into panels of tile_cols columns. Long contiguous rows are read ROWS_AT_ONCE at a time across all panels: going down
 * one panel would touch a new page for every row, which defeats the hardware prefetcher. Short rows share their pages, so they are packed a
 * whole panel at a time.
 */
static void pack_block(const work *w, size_t depth, size_t cols, const char *from, char *to) {
    const size_t step = w->p.b.col == 1 && w->p.b.row * w->b_size > SHORT_ROW_BYTES ? ROWS_AT_ONCE : depth;
    for (size_t term = 0; term < depth; term += step)
        for (size_t col = 0; col < cols; col += w->tile_cols)
            pack_right(w, min_size(step, depth - term), min_size(cols - col, w->tile_cols),
                       from + (term * w->p.b.row + col * w->p.b.col) * w->b_size, to + (col * depth + term * w->tile_cols) * w->size);
}

/* Prefetches rows [first, end) of a row-major a, which will be packed next. */
static void fetch_left(const work *w, size_t first, size_t end, size_t depth, const char *from) {
    for (size_t row = first; row < end; row++)
        for (size_t at = 0; at < depth * w->size; at += CACHE_LINE) __builtin_prefetch(from + row * w->p.a.row * w->size + at, 0, 2);
}

static void pack_left(const work *w, size_t rows, size_t depth, const char *from, char *to) {
    if (w->p.a.col == 1)
        for (size_t row = 0; row < rows; row++)
            memcpy(to + row * ST_MATMUL_PITCH * w->size, from + row * w->p.a.row * w->size, depth * w->size);
    else
        st_transpose_matrix(w->kernels, w->size, depth, rows, from, w->p.a.col, to, ST_MATMUL_PITCH);
}

/* ---- tiles ------------------------------------------------------------------------------------------------------------ */

static void tile(const work *w, size_t rows, size_t depth, const char *left, const char *right, char *out, size_t stride, int add) {
    if (w->size == sizeof(float))
        w->floats->tile(rows, depth, (const void *)left, (const void *)right, NULL, (void *)out, stride, add);
    else
        w->kernels->tile_f64(rows, depth, (const void *)left, (const void *)right, (void *)out, stride, add);
}

/* NOLINTBEGIN(bugprone-macro-parentheses): a type cannot stand in parentheses. */
#define DEFINE_PLACE(NAME, REAL)                                                                                                           \
    static void place_##NAME(const work *w, size_t rows, size_t cols, const REAL *sums, REAL *out, int add) {                              \
        const size_t row_stride = w->transposed ? 1 : w->p.out_row;                                                                        \
        const size_t col_stride = w->transposed ? w->p.out_row : 1;                                                                        \
        for (size_t col = 0; col < cols; col++)                                                                                            \
            for (size_t row = 0; row < rows; row++) {                                                                                      \
                REAL *to = out + row * row_stride + col * col_stride;                                                                      \
                *to = add ? *to + sums[row * w->tile_cols + col] : sums[row * w->tile_cols + col];                                         \
            }                                                                                                                              \
    }
/* NOLINTEND(bugprone-macro-parentheses) */
DEFINE_PLACE(f32, float)
DEFINE_PLACE(f64, double)

static void multiply_tile(const work *w, size_t rows, size_t cols, size_t depth, const char *left, const char *right, char *out, int add) {
    if (!w->transposed && cols >= w->tile_cols) {
        tile(w, rows, depth, left, right, out, w->p.out_row, add);
        return;
    }

    /* A partial or transposed tile is computed in a buffer, and then copied to the result. */
    union {
        float f32[ST_MATMUL_TILE];
        double f64[ST_DOUBLE_ROWS * ST_DOUBLE_COLS];
    } sums;
    tile(w, rows, depth, left, right, (char *)&sums, w->tile_cols, 0);
    if (w->size == sizeof(float))
        place_f32(w, rows, min_size(cols, w->tile_cols), sums.f32, (void *)out, add);
    else
        place_f64(w, rows, min_size(cols, w->tile_cols), sums.f64, (void *)out, add);
}

/* Copies a part of the bias to rows of the result. */
static void fill_with_bias(const st_product *p, size_t batch, size_t first_row, size_t rows, size_t first_col, size_t cols) {
    const size_t size = p->dtype == ST_F32 ? sizeof(float) : sizeof(double);
    for (size_t row = first_row; row < first_row + rows; row++)
        memcpy((char *)p->out + (batch * p->out_batch + row * p->out_row + first_col) * size, (const char *)p->bias + first_col * size,
               cols * size);
}

/* For the methods that do not add the bias as they go. */
static void fill_all_with_bias(const st_product *p) {
    for (size_t batch = 0; p->bias != NULL && batch < p->batches; batch++) fill_with_bias(p, batch, 0, p->rows, 0, p->cols);
}

static void multiply_block(void *argument, int64_t item, int32_t worker) {
    const work *w = argument;
    const st_product *p = &w->p;

    /* The block of the result that this work item computes. */
    const size_t batch = (size_t)item / (w->row_blocks * w->col_blocks);
    const size_t block = (size_t)item % (w->row_blocks * w->col_blocks);
    const size_t first_row = block % w->row_blocks * w->block_rows;
    const size_t rows = min_size(p->rows - first_row, w->block_rows);
    const size_t first_col = block / w->row_blocks * w->block_cols;
    const size_t cols = min_size(p->cols - first_col, w->block_cols);

    const size_t depths = parts_of(p->terms, ST_MATMUL_DEPTH);
    const size_t tiles = parts_of(rows, w->tile_rows);
    /* The columns of whole tiles of floats, whose kernel adds the bias. */
    const size_t fused = p->bias != NULL && p->dtype == ST_F32 && !w->transposed ? cols - cols % w->tile_cols : 0;
    const size_t ahead = parts_of(w->tile_rows, parts_of(cols, w->tile_cols)); /* rows of a that are fetched with each tile */

    const char *a = (const char *)p->a.numbers + batch * p->a.batch * w->size;
    const char *b = (const char *)p->b.numbers + (batch * p->b.batch + first_col * p->b.col) * w->b_size;
    char *left = w->workspaces + (size_t)worker * w->workspace;
    char *right = left + w->tile_rows * ST_MATMUL_PITCH * w->size;
    char *out = (char *)p->out + batch * p->out_batch * w->size;

    for (size_t part = 0; part < depths; part++) {
        const size_t first = st_part_begin(part, depths, p->terms);
        const size_t depth = st_part_begin(part + 1, depths, p->terms) - first;
        pack_block(w, depth, cols, b + first * p->b.row * w->b_size, right);

        for (size_t i = 0; i < tiles; i++) {
            const size_t top = first_row + st_part_begin(i, tiles, rows);
            const size_t height = first_row + st_part_begin(i + 1, tiles, rows) - top;
            pack_left(w, height, depth, a + (top * p->a.row + first * p->a.col) * w->size, left);
            if (part == 0 && p->bias != NULL && !w->transposed) fill_with_bias(p, batch, top, height, first_col + fused, cols - fused);

            /* Multiply these rows by each panel of b, and meanwhile prefetch the next rows of a. */
            const size_t next_end = p->a.col == 1 ? min_size(top + 2 * height, first_row + rows) : 0;
            for (size_t col = 0, next = top + height; col < cols; col += w->tile_cols, next += ahead) {
                if (next < next_end) fetch_left(w, next, min_size(next + ahead, next_end), depth, a + first * w->size);
                const size_t at = w->transposed ? (first_col + col) * p->out_row + top : top * p->out_row + first_col + col;
                const char *panel = right + col * depth * w->size;
                if (part == 0 && col < fused)
                    w->floats->tile(height, depth, (const void *)left, (const void *)panel, (const float *)p->bias + first_col + col,
                                    (float *)(void *)out + at, p->out_row, 1);
                else
                    multiply_tile(w, height, cols - col, depth, left, panel, out + at * w->size, p->add || part > 0);
            }
        }
    }
}

/* ---- a matrix by a vector ----------------------------------------------------------------------------------------------- */

/*
 * Whether to use the matrix-vector kernels. Iterative solvers compute hundreds of these products. Each element of the matrix is used once,
 * so it is read in place. Floats qualify only if packing would be costly, which means many long rows.
 */
static int is_by_vector(const st_product *p) {
    if (p->b_dtype != 0 || p->cols != 1 || p->batches != 1 || p->b.row != 1 || p->out_row != 1) return 0;
    if (p->dtype == ST_F64) return p->a.col == 1 || p->a.row == 1;
    return p->a.col == 1 && p->terms >= ST_MATMUL_DEPTH && p->rows >= ROWS_AT_ONCE && p->rows * p->terms >= MIN_PARALLEL_WORK;
}

static void multiply_by_vector(void *argument, int64_t item, int32_t worker) {
    const work *w = argument;
    const st_product *p = &w->p;
    const size_t first = (size_t)item * w->block_rows;
    const size_t rows = min_size(p->rows - first, w->block_rows);
    const size_t size = p->dtype == ST_F32 ? sizeof(float) : sizeof(double);
    const void *a = (const char *)p->a.numbers + first * p->a.row * size;
    void *out = (char *)p->out + first * size;
    (void)worker;

    if (!p->add) memset(out, 0, rows * size);
    if (p->dtype == ST_F32)
        w->kernels->by_rows_f32(rows, p->terms, a, p->a.row, p->b.numbers, out);
    else if (p->a.col == 1)
        w->kernels->by_rows_f64(rows, p->terms, a, p->a.row, p->b.numbers, out);
    else
        w->kernels->by_columns_f64(rows, p->terms, a, p->a.col, p->b.numbers, out);
}

static void run_by_vector(const st_resources *resources, int32_t threads, const st_product *product) {
    work w = {.kernels = st_product_kernels_for(resources->isa), .p = *product, .block_rows = product->rows};
    if (threads == 1 || product->rows * product->terms < MIN_PARALLEL_WORK) {
        multiply_by_vector(&w, 0, 0);
        return;
    }

    w.block_rows = parts_of(parts_of(product->rows, (size_t)threads), ROWS_AT_ONCE) * ROWS_AT_ONCE;
    st_resources_run(resources, (int64_t)parts_of(product->rows, w.block_rows), multiply_by_vector, &w);
}

/* ---- planning --------------------------------------------------------------------------------------------------------- */

/*
 * Estimates the cycles of a product: the tiles, including their padding columns, packing b once, and storing the result. The costs were
 * measured on AVX2 and AVX-512. The estimate only has to tell whether the product or its transpose is cheaper.
 */
static double cost_of(const work *w, size_t rows, size_t cols, size_t terms, int is_b_transposed, int transposed) {
    /* Cycles per element. */
    static const double pack_cost = 0.1;             /* of b, if it is row-major */
    static const double transposed_pack_cost = 0.6;  /* of b, if packing transposes it */
    static const double store_cost = 0.1;            /* of the result, for each ST_MATMUL_DEPTH terms */
    static const double transposed_store_cost = 1.5; /* the same, if the result is written transposed */

    const double lanes = (double)w->tile_cols;
    const double wide = (double)(parts_of(cols, w->tile_cols) * w->tile_cols);
    return (double)rows * wide * (double)terms / lanes +
           (double)terms * (double)cols * (is_b_transposed ? transposed_pack_cost : pack_cost) +
           (transposed ? transposed_store_cost : store_cost) * (double)rows * (double)cols * (double)parts_of(terms, ST_MATMUL_DEPTH);
}

static int is_parallel(const st_product *p, int32_t threads) {
    return threads > 1 && (double)p->rows * (double)p->cols * (double)p->terms * (double)p->batches >= MIN_PARALLEL_WORK;
}

static work plan(const st_resources *resources, int32_t threads, const st_product *product) {
    work w = {.floats = st_matmul_kernel_for(resources->isa), .kernels = st_product_kernels_for(resources->isa), .p = *product};
    w.size = product->dtype == ST_F32 ? sizeof(float) : sizeof(double);
    w.b_size = product->b_dtype != 0 ? sizeof(uint16_t) : w.size;
    w.narrow = st_unpacked_kernels_for(resources->isa);
    w.tile_rows = product->dtype == ST_F32 ? w.floats->rows : ST_DOUBLE_ROWS;
    w.tile_cols = product->dtype == ST_F32 ? w.floats->cols : ST_DOUBLE_COLS;

    /*
     * Packing b needs a transpose unless b is row-major. The transposed product packs a instead, which needs one unless a is column-major.
     */
    w.transposed = product->b_dtype == 0 && cost_of(&w, product->cols, product->rows, product->terms, product->a.row != 1, 1) <
                                                cost_of(&w, product->rows, product->cols, product->terms, product->b.col != 1, 0);
    if (w.transposed) {
        w.p.rows = product->cols;
        w.p.cols = product->rows;
        w.p.a = (st_strided){product->b.numbers, product->b.col, product->b.row, product->b.batch};
        w.p.b = (st_strided){product->a.numbers, product->a.col, product->a.row, product->a.batch};
    }

    w.block_rows = w.p.rows;
    w.block_cols = threads > 1 ? SHARED_BLOCK_COLS : BLOCK_COLS;
    if (is_parallel(product, threads)) {
        /* Aim for two blocks per thread, but keep each block large enough to repay the cost of packing its operands. */
        enum { BLOCKS_PER_THREAD = 2, MIN_COL_TILES = 2, MIN_ROW_TILES = 4 };
        const size_t wanted = parts_of(BLOCKS_PER_THREAD * (size_t)threads, w.p.batches);
        while (w.block_cols > MIN_COL_TILES * w.tile_cols && parts_of(w.p.cols, w.block_cols) < wanted) w.block_cols /= 2;
        const size_t parts = parts_of(wanted, parts_of(w.p.cols, w.block_cols));
        const size_t even = parts_of(w.p.rows, parts);
        w.block_rows = even > MIN_ROW_TILES * w.tile_rows ? even : min_size(w.p.rows, MIN_ROW_TILES * w.tile_rows);
    }

    /* With a single tile of rows, each panel is used only once. Pack one panel at a time, so that it is still in the L1 cache then. */
    if (w.p.rows <= w.tile_rows && w.p.b.col != 1) w.block_cols = w.tile_cols;
    w.row_blocks = parts_of(w.p.rows, w.block_rows);
    w.col_blocks = parts_of(w.p.cols, w.block_cols);

    const size_t panels = parts_of(min_size(w.p.cols, w.block_cols), w.tile_cols);
    w.workspace = (w.tile_rows * ST_MATMUL_PITCH + panels * w.tile_cols * min_size(w.p.terms, ST_MATMUL_DEPTH)) * w.size;
    w.workspace = parts_of(w.workspace, CACHE_LINE) * CACHE_LINE;
    return w;
}

size_t st_product_workspace(const st_resources *resources, int32_t threads, const st_product *product) {
    if (product->rows == 0 || product->cols == 0 || product->batches == 0 || product->terms == 0) return 0;
    if (st_unpacked_suits(product))
        return (size_t)threads * st_unpacked_workspace(product->rows, product->cols, product->terms) + CACHE_LINE;
    return (size_t)threads * plan(resources, threads, product).workspace + CACHE_LINE;
}

size_t st_product_workspace_up_to(const st_resources *resources, st_dtype dtype, size_t side) {
    const st_product product = {
        .dtype = dtype, .batches = 1, .rows = side, .cols = side, .terms = side, .a = {NULL, side, 1, 0}, .b = {NULL, side, 1, 0}};
    const size_t packed = plan(resources, 1, &product).workspace;
    const size_t unpacked = st_unpacked_workspace(side, side, side);
    return (packed > unpacked ? packed : unpacked) + CACHE_LINE;
}

static char *align_workspace(void *workspace) { return (char *)(((uintptr_t)workspace + CACHE_LINE - 1) / CACHE_LINE * CACHE_LINE); }

static size_t count_blocks(const work *w) { return w->p.batches * w->row_blocks * w->col_blocks; }

static void run_blocks(const st_resources *resources, int32_t threads, const st_product *product, work *w, void *workspace) {
    const int64_t items = (int64_t)count_blocks(w);
    w->workspaces = align_workspace(workspace);
    if (w->transposed) fill_all_with_bias(product);

    if (is_parallel(product, threads))
        st_resources_run(resources, items, multiply_block, w);
    else
        for (int64_t item = 0; item < items; item++) multiply_block(w, item, 0);
}

void st_product_run(const st_resources *resources, int32_t threads, const st_product *product, void *workspace) {
    if (product->rows == 0 || product->cols == 0 || product->batches == 0) return;
    if (product->terms == 0 || is_by_vector(product)) fill_all_with_bias(product);

    /* An empty sum is 0, so the result is cleared unless it is being added to. */
    if (product->terms == 0) {
        const size_t size = product->dtype == ST_F32 ? sizeof(float) : sizeof(double);
        for (size_t i = 0; i < product->batches * product->rows && !product->add; i++)
            memset((char *)product->out + (i / product->rows * product->out_batch + i % product->rows * product->out_row) * size, 0,
                   product->cols * size);
        return;
    }

    if (is_by_vector(product)) {
        run_by_vector(resources, threads, product);
        return;
    }
    if (st_unpacked_suits(product)) {
        st_unpacked_run(resources, threads, product, align_workspace(workspace));
        return;
    }

    work w = plan(resources, threads, product);
    run_blocks(resources, threads, product, &w, workspace);
}

st_status st_product_run_blocked(const st_resources *resources, const st_product *product) {
    work w = plan(resources, resources->threads, product);
    const size_t workers = is_parallel(product, resources->threads) ? min_size((size_t)resources->threads, count_blocks(&w)) : 1;
    const size_t bytes = workers * w.workspace + CACHE_LINE;
    void *workspace = st_allocate(&resources->host, bytes);
    if (workspace == NULL) return st_fail(ST_E_MEMORY, "no memory for the %zu bytes that a matrix product works in", bytes);

    run_blocks(resources, resources->threads, product, &w, workspace);
    st_release(&resources->host, workspace, bytes);
    return ST_OK;
}
