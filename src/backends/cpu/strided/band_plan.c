/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* band_plan.c - see band_plan.h. The constants were measured on Zen 3, with bench/selection/axes.py. */
#include "cpu/strided/band_plan.h"

#include "base/checked.h"
#include "base/min_max.h"
#include "cpu/argmax/argmax.h"
#include "cpu/argmax/run_argmax.h"
#include "cpu/cpu_backend.h"
#include "cpu/run.h"
#include "cpu/strided/block_bests.h"
#include "rank/request.h"

/* A band's copies and results should fit the L2 cache. The copies of all threads never exceed MAX_COPY_BYTES by more than their padding. */
enum { CACHED_BYTES = 128 << 10, MAX_COPY_BYTES = 64 << 20 };

/* How much of each column a band of interleaved rows reads at least. Memory delivers shorter bursts slowly. */
enum { COPIED_LINE_BYTES = 128, SCANNED_LINE_BYTES = 1024 };

/* The elements that make another thread worthwhile, and the columns from which on threads can share a band. */
enum { THREAD_ELEMENTS = 1 << 15, MIN_SHARED_COLS = 2048 };

/* ---- The method ---- */

static size_t last_rank(const st_rank_request *request) { return st_window_of(request, (size_t)request->cols).hi; }

static int is_interleaved(const st_rank_request *request) {
    return request->rows > 1 && st_stride_length((ptrdiff_t)request->row_stride) < st_stride_length((ptrdiff_t)request->col_stride);
}

/*
 * A row has cols / block bests, and hi * block elements are read again. Each of these costs as much as several bests if it has a cache line
 * of its own.
 */
static size_t block_of(const st_rank_request *request) {
    enum { MIN_BLOCK = 4, MAX_BLOCK = 512, MAX_COST = 8 };
    const size_t step = st_min(st_stride_length((ptrdiff_t)request->col_stride), 64) * (size_t)st_dtype_size(request->dtype);
    const size_t cost = st_min(step / 8 + 1, MAX_COST);
    const size_t cols_per_rank = (size_t)request->cols / last_rank(request);
    size_t block = MIN_BLOCK;
    while (block < MAX_BLOCK && block * block * cost <= cols_per_rank) block *= 2;
    return block;
}

/* The winning blocks, and the columns after the last whole block. Rows with lengths may have up to a block of those. */
static size_t candidates_of(const st_rank_request *request, size_t block, int has_lists) {
    return last_rank(request) * block + (has_lists ? block : (size_t)request->cols % block);
}

/*
 * With few bytes side by side, the scan of short blocks fills few lanes, and a copy is faster. Blocks get shorter as the ranks get more.
 * The constants are from a 2 GHz Skylake, where `python3 bench/cliffs/run.py --match topk` shows the steps that remain.
 */
static int is_too_thin(const st_rank_request *request) {
    enum { MIN_BAND_BYTES = 16, LONE_BYTES_PER_RANK = 4096, BAND_BYTES_PER_RANK = 2048 };
    const size_t size = (size_t)st_dtype_size(request->dtype), cols_per_rank = (size_t)request->cols / last_rank(request);
    if (!is_interleaved(request)) return cols_per_rank < LONE_BYTES_PER_RANK / size;

    const size_t rows = (size_t)request->rows;
    return rows < MIN_BAND_BYTES / size && cols_per_rank < BAND_BYTES_PER_RANK / (rows * size);
}

static int suits_blocks(const st_rank_request *request, const st_choice *choice) {
    enum { MIN_COLS_PER_RANK = 64, MIN_COLS = 512, MIN_ELEMENTS = 1 << 15, MIN_SEPARATE_BYTES = 64 << 10 };
    const size_t cols = (size_t)request->cols, size = (size_t)st_dtype_size(request->dtype);
    const st_cpu_family family = st_cpu_family_of(choice);
    if (family == ST_CPU_BITONIC || family == ST_CPU_RADIX) return 0; /* only the others bound their candidates */
    if (cols / MIN_COLS_PER_RANK < last_rank(request) || cols < MIN_COLS || request->rows * request->cols < MIN_ELEMENTS) return 0;
    if (!is_interleaved(request) && cols < MIN_SEPARATE_BYTES / size) return 0; /* its copy is cheap */
    if (cols <= MAX_COPY_BYTES / size && is_too_thin(request)) return 0;
    const size_t block = block_of(request);
    return st_max(cols / block, candidates_of(request, block, 1)) <= MAX_COPY_BYTES / size;
}

/* Whether the argmax kernel, which takes any strides, is faster than the blocks, or without these faster than a copy. */
static int suits_argmax(const st_rank_request *request, size_t matrix_rows, int has_blocks) {
    enum { TINY_ELEMENTS = 256, MIN_GATHERED_BYTES = 512, WIDE_BYTES = 256, MIN_LANES = 12, CALL_ELEMENTS = 512 };
    const size_t size = (size_t)st_dtype_size(request->dtype);
    if (request->rows * request->cols <= TINY_ELEMENTS) return 1;
    /* It gathers separate rows in L1. Blocks need no copy of reversed ones. */
    if (!is_interleaved(request)) return (size_t)request->cols >= MIN_GATHERED_BYTES / size && !(has_blocks && request->col_stride == -1);
    /* Adjacent rows get a lane each, in which 64-bit comparisons are slow. Each matrix takes a call. */
    if (request->row_stride != 1) return 0;
    if (has_blocks) return size < 8 && matrix_rows >= WIDE_BYTES / size;
    return matrix_rows >= MIN_LANES && matrix_rows * (size_t)request->cols >= CALL_ELEMENTS;
}

st_band_method st_band_method_of(const st_rank_request *request, const st_choice *choice, size_t matrix_rows, int has_lists) {
    if (request->col_stride == 1 || request->rows == 0 || st_request_width(request) == 0) return ST_BANDS_IN_PLACE;
    const int has_blocks = suits_blocks(request, choice);
    if (!has_lists && st_cpu_uses_argmax(request, choice) && suits_argmax(request, matrix_rows, has_blocks)) return ST_BANDS_IN_PLACE;
    if (has_blocks) return ST_BANDS_BY_BLOCKS;
    return request->cols <= MAX_COPY_BYTES / st_dtype_size(request->dtype) ? ST_BANDS_COPIED : ST_BANDS_IN_PLACE;
}

/* ---- The shape of a band ---- */

static st_rank_request contiguous_request(st_rank_request request, size_t cols) {
    request.cols = (int64_t)cols;
    request.row_stride = (int64_t)st_padded_stride(cols, (size_t)st_dtype_size(request.dtype));
    request.col_stride = 1;
    return request;
}

/* The memory that each row of a band occupies, or MAX_COPY_BYTES if that is less. */
static size_t row_bytes_of(const st_rank_request *request, const st_band_shape *shape) {
    const size_t size = (size_t)st_dtype_size(request->dtype), width = st_min((size_t)st_request_width(request), MAX_COPY_BYTES);
    size_t cols = st_min((size_t)shape->band.cols, MAX_COPY_BYTES);
    if (shape->method == ST_BANDS_BY_BLOCKS) cols = st_max(cols, (size_t)request->cols / shape->block);
    if (shape->method == ST_BANDS_IN_PLACE) cols = st_min(cols, CACHED_BYTES / ST_BATCH_ROWS / size); /* which leaves a whole batch */
    return st_min(cols * size + width * (size + sizeof(int64_t)), MAX_COPY_BYTES);
}

/* The rows of a band on one thread. */
static size_t preferred_rows(const st_rank_request *request, st_band_method method, size_t row_bytes, size_t matrix_rows) {
    const size_t size = (size_t)st_dtype_size(request->dtype);
    size_t rows = st_max(CACHED_BYTES / row_bytes, 1);
    if (rows > ST_MAX_LANES) rows = st_round_up(rows, ST_MAX_LANES);
    if (!is_interleaved(request)) return rows;
    size_t line_rows = ST_ARGMAX_TILE_ROWS;
    if (method == ST_BANDS_COPIED) line_rows = COPIED_LINE_BYTES / size;
    if (method == ST_BANDS_BY_BLOCKS) line_rows = SCANNED_LINE_BYTES / size;
    return st_max(rows, st_min(line_rows, matrix_rows));
}

st_band_shape st_band_shape_of(const st_rank_request *request, const st_choice *choice, size_t matrix_rows, int has_lists) {
    const size_t rows = (size_t)request->rows, cols = (size_t)request->cols;
    st_band_shape shape = {.method = st_band_method_of(request, choice, matrix_rows, has_lists), .band = *request};
    if (shape.method == ST_BANDS_COPIED) shape.band = contiguous_request(*request, cols);
    if (shape.method == ST_BANDS_BY_BLOCKS) {
        shape.block = block_of(request);
        shape.band = contiguous_request(*request, candidates_of(request, shape.block, has_lists));
    }
    const size_t threads = st_min((size_t)request->threads, rows * cols / THREAD_ELEMENTS + 1);
    const size_t row_bytes = row_bytes_of(request, &shape), max_rows = st_min(MAX_COPY_BYTES / row_bytes, rows);
    size_t band_rows = preferred_rows(request, shape.method, row_bytes, matrix_rows);
    /* Narrower bands would have several threads read each cache line, so long rows are divided by their columns instead. */
    const size_t min_rows = is_interleaved(request) ? st_min(band_rows, matrix_rows) : 1;
    const int lacks_bands = rows < 2 * threads * min_rows || threads * min_rows > max_rows;
    const int is_shared = lacks_bands && cols >= MIN_SHARED_COLS;
    shape.workers = is_shared ? 1 : st_max(threads, 1);
    shape.band.threads = is_shared ? (int32_t)threads : 1;
    band_rows = st_min(band_rows * (size_t)shape.band.threads, (max_rows - 1) / shape.workers + 1);
    if (band_rows > matrix_rows) /* whole matrices; only one if they are not copied, since they have no common stride */
        band_rows = shape.method == ST_BANDS_IN_PLACE ? matrix_rows : band_rows / matrix_rows * matrix_rows;
    shape.band.rows = (int64_t)band_rows;
    return shape;
}

/* ---- Memory ---- */

/* Returns the offset of `count` more items. *used stays SIZE_MAX after an overflow. */
static size_t reserve(size_t *used, size_t count, size_t item_bytes) {
    const size_t offset = *used;
    size_t bytes;
    const int fits = st_multiply_size(count, item_bytes, &bytes) && st_add_size(offset, bytes, used) && *used < SIZE_MAX - 64;
    *used = fits ? st_round_up(*used, 64) : SIZE_MAX;
    return offset;
}

/* The default configuration. A workspace must serve every instruction set, so all of them take that of AVX2. */
static st_choice default_choice(const st_rank_request *request) {
    st_choice choice = {0};
    st_cpu_fallback(request, &(st_device_caps){.lanes = 8, .max_workgroup = request->threads}, &choice);
    return choice;
}

/* Both selections have shapes of their own, for which the caller's Choice was not made. */
static void plan_blocks(st_band_plan *plan) {
    const st_window window = st_window_of(plan->request, (size_t)plan->request->cols);
    st_rank_request *of_blocks = &plan->of_blocks;
    *of_blocks = contiguous_request(plan->shape.band, (size_t)plan->request->cols / plan->shape.block);
    of_blocks->kind = window.descending ? ST_TOPK : ST_BOTTOMK;
    of_blocks->k = (int64_t)window.hi;
    of_blocks->order = ST_UNSORTED;
    of_blocks->outputs = ST_OUT_INDICES;
    of_blocks->index_dtype = ST_I64;
    plan->blocks_choice = default_choice(of_blocks);
    plan->choice = default_choice(&plan->shape.band);
}

/* Whether the kernels can write a band's results: they have one row stride, and contiguous rows. */
static int writes_directly(const st_band_plan *plan) {
    const st_row_axes *rows = plan->rows;
    if (rows->count > 1 && plan->shape.band.rows > rows->axes[0].extent) return 0;
    if (rows->axes[0].strides.values < 0 || rows->axes[0].strides.indices < 0) return 0;
    return (uint64_t)rows->values_step <= 1 && (uint64_t)rows->indices_step <= 1; /* 0: one rank, or no such output */
}

static void plan_memory(st_band_plan *plan, int has_lists) {
    const st_rank_request *band = &plan->shape.band;
    const size_t size = (size_t)st_dtype_size(band->dtype), rows = (size_t)band->rows;
    const size_t results = plan->stages_results ? rows * (size_t)st_request_width(band) : 0;
    size_t copied_cols = plan->shape.method == ST_BANDS_IN_PLACE ? 0 : (size_t)band->row_stride;
    size_t scratch_bytes = st_cpu_in_place_bytes(band, &plan->choice), used = 0;
    st_band_memory *memory = &plan->memory;
    if (plan->shape.method == ST_BANDS_BY_BLOCKS) {
        copied_cols = st_max(copied_cols, (size_t)plan->of_blocks.row_stride);
        memory->winners = reserve(&used, rows * (size_t)plan->of_blocks.k, sizeof(int64_t));
        memory->stage_lengths = reserve(&used, rows, sizeof(int64_t));
        memory->scan_bytes = st_block_scan_bytes(size, rows, plan->shape.block);
        scratch_bytes = st_max(scratch_bytes, st_cpu_in_place_bytes(&plan->of_blocks, &plan->blocks_choice));
        scratch_bytes = st_max(scratch_bytes, (size_t)band->threads * memory->scan_bytes);
    }
    memory->copies = reserve(&used, rows * copied_cols, size);
    memory->values = reserve(&used, band->outputs & ST_OUT_VALUES ? results : 0, size);
    memory->indices = reserve(&used, band->outputs & ST_OUT_INDICES ? results : 0, (size_t)st_dtype_size(band->index_dtype));
    memory->lengths = reserve(&used, has_lists ? rows : 0, sizeof(int64_t));
    memory->scratch = reserve(&used, scratch_bytes, 1);
    memory->worker_bytes = used;
    if (!st_multiply_size(used, plan->shape.workers, &plan->bytes)) plan->bytes = SIZE_MAX;
}

void st_plan_bands(const st_rank_request *request, const st_choice *choice, const st_row_axes *rows, int has_lists, st_band_plan *plan) {
    *plan = (st_band_plan){.request = request, .rows = rows, .choice = *choice};
    plan->shape = st_band_shape_of(request, choice, (size_t)rows->axes[0].extent, has_lists);
    if (plan->shape.method == ST_BANDS_BY_BLOCKS) plan_blocks(plan);
    /* Indices among the winning blocks are read back, so they must be in memory that no other thread can change. */
    plan->stages_results = plan->shape.method == ST_BANDS_BY_BLOCKS || !writes_directly(plan);
    plan_memory(plan, has_lists);
}
