/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* composer.c - from a request and its Choice to a program: the constants of all steps, and the method that makes them. */
#include <string.h>

#include "gpu_plan/composer.h"
#include "base/fail.h"
#include "base/min_max.h"
#include "gpu_plan/method.h"
#include "gpu_plan/rates.h"
#include "rank/order.h"
#include "rank/request.h"
#include "rank/window.h"

/* The values of outputs whose row is cut into ranges; the lowest row with a NaN, and its column. */
static const st_gpu_kernel pick_kernel = {.name = "pick", .write = st_gpu_put_selection, .files = "pick.wgsl entry.wgsl"};
static const st_gpu_kernel nan_row = {.name = "nan_row", .write = st_gpu_put_selection, .files = "nan.wgsl nan_row.wgsl entry.wgsl"};
static const st_gpu_kernel nan_column = {.name = "nan_column", .write = st_gpu_put_selection, .files = "nan.wgsl nan_column.wgsl entry.wgsl"};

/* Places are counted in 32 bits, of elements that may be bytes. */
uint64_t st_gpu_most_bound(const st_gpu_limits *limits) {
    const uint64_t most = UINT32_MAX & ~(uint64_t)255;
    return limits->binding_bytes < most ? limits->binding_bytes : most;
}

/* Places beside each other, low word first. */
static void set_pair(uint32_t pair[2], uint64_t value) {
    pair[0] = (uint32_t)value;
    pair[1] = (uint32_t)(value >> 32);
}

static uint32_t divide_up(uint32_t a, uint32_t b) { return a / b + (a % b != 0); }

void st_gpu_tell_order(const st_order *order, st_gpu_numbers *numbers) {
    set_pair(numbers->mask, order->mask);
    set_pair(numbers->negative_fill, order->negative_fill);
    set_pair(numbers->flip, order->flip);
    set_pair(numbers->infinity, order->infinity);
    set_pair(numbers->negative_zero, order->negative_zero);
    set_pair(numbers->nan_key, order->nan_key);
}

void st_gpu_set_order(st_gpu_composer *composer, int reversed) {
    const st_window window = st_window_of(composer->request, (size_t)composer->cols);
    st_order order = st_order_of(composer->request->dtype, window.descending, composer->request->nan_rule);
    st_gpu_numbers *numbers = &composer->numbers;
    numbers->flags &= ~(uint32_t)ST_GPU_NUMBERS_REVERSED;
    numbers->kept = (uint32_t)window.hi;
    if (reversed) {
        order = st_order_reversed(order);
        numbers->flags |= ST_GPU_NUMBERS_REVERSED;
        numbers->kept = composer->cols - (uint32_t)window.lo;
    }
    st_gpu_tell_order(&order, numbers);
}

/* Users see this once a single row does not fit. */
static st_status fail_with_size(const st_gpu_composer *composer, const char *what, uint64_t bytes) {
    return st_fail(ST_E_CAPACITY, "the %s would take %llu bytes, and this GPU's kernels reach %llu; select fewer elements, or use the CPU",
                   what, (unsigned long long)bytes, (unsigned long long)composer->binding);
}

/*
 * The slice of a buffer that holds the elements [first, end): all of it where a binding can, else from the last aligned place
 * before them. *base, the place of element 0 in the slice, is counted modulo 2^32.
 */
static st_status set_slice(const st_gpu_composer *composer, const char *what, uint64_t buffer_bytes, uint64_t first, uint64_t end,
                           uint64_t size, st_gpu_slice *slice, uint32_t *base) {
    *slice = (st_gpu_slice){0, buffer_bytes};
    if (buffer_bytes > composer->binding) {
        const uint64_t alignment = composer->limits->offset_alignment < 8 ? 8 : composer->limits->offset_alignment;
        slice->offset = first * size / alignment * alignment;
        slice->bytes = (end * size - slice->offset + 3) / 4 * 4;
        if (slice->bytes > composer->binding)
            return fail_with_size(composer, what, slice->bytes);
    }
    *base = (uint32_t)(0 - slice->offset / size);
    return ST_OK;
}

/* Elements of the input from row `row`, column `col` on, that so many rows and columns reach: [*first, *end). */
static void reach(const st_gpu_layout *layout, uint64_t row, uint64_t rows, uint64_t col, uint64_t cols, uint64_t *first, uint64_t *end) {
    const int64_t origin = (int64_t)layout->input_base + (int64_t)row * layout->row_stride + (int64_t)col * layout->col_stride;
    const int64_t across = layout->row_stride * (int64_t)(rows - 1), along = layout->col_stride * (int64_t)(cols - 1);
    *first = (uint64_t)(origin + (across < 0 ? across : 0) + (along < 0 ? along : 0));
    *end = (uint64_t)(origin + (across > 0 ? across : 0) + (along > 0 ? along : 0)) + 1;
}

/* Rows of the input that a program reads: those of a list may be any that it serves. */
static uint64_t first_read(const st_gpu_layout *layout) { return layout->has_list ? layout->first_listed : layout->first_row; }

static uint64_t rows_read(const st_gpu_composer *composer) {
    const st_gpu_layout *layout = composer->layout;
    if (!layout->has_list) return composer->rows;
    return layout->listed_rows > 0 ? layout->listed_rows : (uint64_t)composer->request->rows;
}

/* The slice only marks where row 0 begins, since the kernel's offsets are signed. */
static st_status set_input_with_offsets_64(st_gpu_composer *composer) {
    const st_gpu_layout *layout = composer->layout;
    const uint64_t size = composer->bits / 8, skew = layout->input_base * size % composer->limits->offset_alignment;
    composer->has_offsets_64 = true;
    composer->input = (st_gpu_slice){layout->input_base * size - skew, (skew + size + 3) / 4 * 4};
    composer->numbers.input_base = (uint32_t)(skew / size);
    composer->numbers.row_stride_high = (uint32_t)((uint64_t)layout->row_stride >> 32);
    composer->numbers.col_stride_high = (uint32_t)((uint64_t)layout->col_stride >> 32);
    return ST_OK;
}

static st_status set_input(st_gpu_composer *composer) {
    const st_gpu_layout *layout = composer->layout;
    const uint64_t size = composer->bits / 8;
    uint64_t first, end;
    uint32_t base = 0;
    reach(layout, first_read(layout), rows_read(composer), 0, composer->cols, &first, &end);
    composer->range_cols = composer->cols;
    if (layout->has_offsets_64) return set_input_with_offsets_64(composer);
    const st_status status = set_slice(composer, "input rows", layout->input_bytes, first, end, size, &composer->input, &base);
    composer->numbers.input_base = (uint32_t)layout->input_base + base;
    if (status != ST_E_CAPACITY) return status;
    if (st_gpu_reaches_any_offset(composer->limits, layout->col_stride)) return set_input_with_offsets_64(composer);
    if (composer->rows > 1 || rows_read(composer) > 1) return status;
    composer->input = (st_gpu_slice){0, 0};
    /* One row that no binding holds: a range of columns for each. An aligned place is less than an alignment away. */
    const uint64_t stride = (uint64_t)(layout->col_stride < 0 ? -layout->col_stride : layout->col_stride);
    const uint64_t fits = (composer->binding - 2 * composer->limits->offset_alignment - 8) / (size * stride);
    composer->range_cols = fits > 0 ? (uint32_t)fits : 1; /* a single column needs no room for its stride */
    return ST_OK;
}

st_status st_gpu_set_outputs(st_gpu_composer *composer, uint64_t first_row, uint64_t rows, uint64_t width) {
    const st_gpu_layout *layout = composer->layout;
    const uint64_t last = first_row + rows - 1;
    uint32_t base = 0;
    if (composer->request->outputs & ST_OUT_VALUES) {
        const st_status status =
            set_slice(composer, "values", layout->values_bytes, layout->values_base + first_row * layout->values_stride,
                      layout->values_base + last * layout->values_stride + width, composer->bits / 8, &composer->values, &base);
        if (status != ST_OK) return status;
        composer->numbers.values_base = (uint32_t)layout->values_base + base;
        composer->numbers.values_stride = (uint32_t)layout->values_stride;
        composer->numbers.flags |= ST_GPU_NUMBERS_VALUES;
    }
    if (composer->request->outputs & ST_OUT_INDICES) {
        const int wide = composer->request->index_dtype == ST_I64;
        const st_status status =
            set_slice(composer, "indices", layout->indices_bytes, layout->indices_base + first_row * layout->indices_stride,
                      layout->indices_base + last * layout->indices_stride + width, wide ? 8 : 4, &composer->indices, &base);
        if (status != ST_OK) return status;
        composer->numbers.indices_base = (uint32_t)layout->indices_base + base;
        composer->numbers.indices_stride = (uint32_t)layout->indices_stride;
        composer->numbers.flags |= ST_GPU_NUMBERS_INDICES | (wide ? ST_GPU_NUMBERS_WIDE_INDICES : 0);
    }
    return ST_OK;
}

static void set_quantiles(const st_gpu_row_quantiles *quantiles, st_gpu_numbers *numbers) {
    numbers->flags |= ST_GPU_NUMBERS_QUANTILES | quantiles->flags;
    numbers->windows = quantiles->windows;
    for (int i = 0; i < ST_GPU_MAX_ROW_QUANTILES; i++) set_pair(&numbers->ranks[2 * i], quantiles->q[i]);
    if (quantiles->method == ST_GPU_RANKS_GIVEN) memcpy(numbers->ranks, quantiles->first_ranks, sizeof quantiles->first_ranks);
    numbers->quantile_method = quantiles->method;
    numbers->window = quantiles->window;
}

static void set_numbers(st_gpu_composer *composer) {
    const st_rank_request *request = composer->request;
    const st_gpu_layout *layout = composer->layout;
    const int32_t chunk = composer->choice->ch;
    st_gpu_numbers *numbers = &composer->numbers;
    numbers->rows = composer->rows;
    numbers->first_row = (uint32_t)layout->first_row;
    numbers->pieces = numbers->all_pieces = 1;
    numbers->cols = numbers->full_cols = numbers->piece_cols = composer->cols;
    numbers->chunk = chunk > 0 ? (uint32_t)chunk : composer->cols;
    numbers->lengths_base = (uint32_t)layout->lengths_base;
    numbers->kind = (uint32_t)request->kind;
    numbers->k = (uint32_t)request->k;
    numbers->lo = (uint32_t)request->lo;
    numbers->hi = (uint32_t)request->hi;
    numbers->width = (uint32_t)st_request_width(request);
    numbers->row_stride = (int32_t)layout->row_stride;
    numbers->col_stride = (int32_t)layout->col_stride;
    if (layout->has_list) {
        const uint64_t end = layout->first_listed + layout->listed_rows;
        numbers->flags |= ST_GPU_NUMBERS_LIST;
        numbers->first_listed = (uint32_t)layout->first_listed;
        numbers->end_listed = layout->listed_rows > 0 ? (uint32_t)end : UINT32_MAX;
    }
    if (layout->quantiles != NULL) set_quantiles(layout->quantiles, numbers);
    if (layout->has_lengths) numbers->flags |= ST_GPU_NUMBERS_LENGTHS;
    if (request->order == ST_UNSORTED) numbers->flags |= ST_GPU_NUMBERS_UNSORTED;
    const st_window window = st_window_of(request, (size_t)request->cols);
    st_gpu_set_order(composer, (int64_t)window.hi > request->cols - (int64_t)window.lo);
}

st_status st_gpu_take(st_gpu_composer *composer, uint64_t words, uint32_t *base) {
    const uint64_t taken = composer->program->scratch_bytes / 4, most = composer->binding / 4;
    if (words > most || taken + words > most) return fail_with_size(composer, "scratch memory for the result", (taken + words) * 4);
    *base = (uint32_t)taken;
    composer->program->scratch_bytes = (taken + words) * 4;
    return ST_OK;
}

st_status st_gpu_take_entries(st_gpu_composer *composer, uint64_t count) {
    uint32_t base;
    composer->numbers.plane = (uint32_t)count;
    return st_gpu_take(composer, count <= composer->binding ? count * (composer->bits == 64 ? 3 : 2) : count, &base);
}

/* What the table reads of a device's caps. */
static st_device_caps caps_of(const st_gpu_limits *limits) {
    return (st_device_caps){.backend = limits->backend,
                            .subgroup = limits->lanes > 0,
                            .lanes = (int32_t)limits->lanes,
                            .max_workgroup = (int32_t)limits->invocations,
                            .compute_units = (int32_t)limits->units,
                            .shared_mem = limits->shared_bytes,
                            .architecture = limits->architecture};
}

static st_status check_shared_bytes(const st_gpu_limits *limits, const st_gpu_variant *variant) {
    const st_device_caps caps = caps_of(limits);
    if (variant->shared_bytes <= st_gpu_max_shared_bytes(&caps)) return ST_OK;
    return st_fail(ST_E_CAPACITY, "kernel %s needs %u bytes of shared memory, more than this device has", variant->kernel->name,
                   variant->shared_bytes);
}

st_status st_gpu_add(st_gpu_composer *composer, const st_gpu_variant *variant, const st_gpu_numbers *numbers, st_gpu_step **step) {
    st_gpu_program *program = composer->program;
    const uint64_t parts = (uint64_t)numbers->rows * numbers->pieces, most = composer->limits->groups;
    const uint64_t groups = (parts + variant->parts - 1) / variant->parts;
    if (groups > most * most || parts > UINT32_MAX)
        return st_fail(ST_E_CAPACITY, "%llu workgroups are more than a dispatch can have", (unsigned long long)groups);
    if (program->count == ST_GPU_MOST_STEPS)
        return st_fail(ST_E_CAPACITY, "a row of %u columns needs more than %d dispatches on this device", composer->cols, ST_GPU_MOST_STEPS);
    if (variant->shared_bytes > 0 && check_shared_bytes(composer->limits, variant) != ST_OK) return ST_E_CAPACITY;
    st_gpu_step *added = &program->steps[program->count++];
    memset(added, 0, sizeof *added);
    added->method = composer->method;
    added->variant = *variant;
    added->groups[0] = (uint32_t)(groups < most ? groups : most);
    added->groups[1] = (uint32_t)((groups + added->groups[0] - 1) / added->groups[0]);
    added->input = composer->input;
    added->values = composer->values;
    added->indices = composer->indices;
    added->numbers = *numbers;
    added->numbers.groups_x = added->groups[0];
    if (step != NULL) *step = added;
    return ST_OK;
}

st_status st_gpu_add_ranges(st_gpu_composer *composer, const st_gpu_variant *variant, const st_gpu_numbers *numbers) {
    const uint32_t range = composer->range_cols;
    for (uint64_t from = 0; from < composer->cols; from += range) {
        st_gpu_numbers here = *numbers;
        here.first_col = (uint32_t)from;
        here.cols = (uint32_t)(composer->cols - from < range ? composer->cols - from : range);
        here.first_piece = (uint32_t)(from / numbers->piece_cols);
        here.pieces = divide_up(here.cols, numbers->piece_cols);
        st_gpu_step *step = NULL;
        st_status status = st_gpu_add(composer, variant, &here, &step);
        if (status != ST_OK) return status;
        if (range == composer->cols) continue;
        uint64_t first, end;
        uint32_t base = 0;
        reach(composer->layout, first_read(composer->layout), 1, from, here.cols, &first, &end);
        status = set_slice(composer, "columns", composer->layout->input_bytes, first, end, composer->bits / 8, &step->input, &base);
        if (status != ST_OK) return status;
        step->numbers.input_base = (uint32_t)composer->layout->input_base + base;
    }
    return ST_OK;
}

st_status st_gpu_add_last(st_gpu_composer *composer, const st_gpu_variant *variant, const st_gpu_numbers *numbers) {
    st_gpu_numbers last = *numbers;
    const int deferred = composer->range_cols < composer->cols && (numbers->flags & ST_GPU_NUMBERS_VALUES);
    if (deferred) {
        const st_status status = st_gpu_take(composer, (uint64_t)numbers->rows * numbers->width, &last.picks_base);
        if (status != ST_OK) return status;
        last.flags |= ST_GPU_NUMBERS_DEFERRED;
    }
    const st_status status = st_gpu_add(composer, variant, &last, NULL);
    if (status != ST_OK || !deferred) return status;
    st_gpu_numbers pick = composer->numbers;
    pick.picks_base = last.picks_base;
    pick.piece_cols = composer->range_cols;
    st_gpu_variant picks = st_gpu_variant_of(composer, &pick_kernel);
    picks.workgroup = variant->workgroup;
    return st_gpu_add_ranges(composer, &picks, &pick);
}

st_gpu_variant st_gpu_variant_of(const st_gpu_composer *composer, const st_gpu_kernel *kernel) {
    return (st_gpu_variant){.kernel = kernel,
                            .bits = composer->bits,
                            .workgroup = (uint32_t)composer->choice->wg,
                            .parts = 1,
                            .windowed = composer->windows > 0,
                            .offsets_64 = composer->has_offsets_64};
}

uint32_t st_gpu_power_from(uint32_t value) {
    uint32_t power = 1;
    while (power < value && power < 1u << 31) power *= 2;
    return power;
}

uint32_t st_gpu_unroll(const st_gpu_composer *composer, int32_t step, uint32_t most) {
    /* A step's elements are in registers, and so are those of the next: of 64 bits, half as many. */
    const uint32_t unroll = (uint32_t)step / (uint32_t)composer->choice->wg, fits = composer->bits == 64 ? most / 2 : most;
    return unroll < 1 ? 1 : unroll > fits ? fits : unroll;
}

st_gpu_variant st_gpu_sweep_variant(const st_gpu_composer *composer, const st_gpu_kernel *kernel, uint32_t max_unroll) {
    st_gpu_variant variant = st_gpu_variant_of(composer, kernel);
    variant.unroll = st_gpu_unroll(composer, composer->choice->tile, max_unroll);
    variant.count_reads = (uint32_t)composer->layout->count_reads;
    return variant;
}

int64_t st_gpu_wanted_pieces(int64_t units, int64_t rows, int64_t cols) {
    enum { LARGE_DEVICE_GROUPS = 1024, GROUPS_PER_UNIT = 8, LONG_PIECE = 1 << 18 };
    const int64_t groups = units > 0 ? units * GROUPS_PER_UNIT : LARGE_DEVICE_GROUPS;
    return st_max_i64((groups - 1) / rows + 1, cols / LONG_PIECE);
}

int64_t st_gpu_piece_cols(int64_t units, int64_t rows, int64_t cols, int32_t ch, int64_t most, int64_t least) {
    const int64_t pieces = st_max_i64(st_min_i64(st_gpu_wanted_pieces(units, rows, cols), most), 2);
    const int64_t piece = st_max_i64((cols + pieces - 1) / pieces, st_max_i64(least, ch));
    return piece > 64 && piece < cols ? (piece + 63) / 64 * 64 : piece;
}

int st_gpu_cut_row(st_gpu_composer *composer, uint32_t most, uint32_t least, st_gpu_numbers *numbers) {
    const uint32_t cols = composer->cols, range = composer->range_cols;
    /* A workgroup's step may reach beyond the end of its columns, which must not wrap around in 32 bits. */
    if (!composer->choice->use_2ce && range == cols && cols <= INT32_MAX) return 0;
    const int64_t wanted = st_gpu_piece_cols(composer->limits->units, composer->rows, cols, composer->choice->ch, most, least);
    uint32_t piece = (uint32_t)st_min_i64(wanted, UINT32_MAX);
    if (range < cols) {
        if (piece > range) piece = range;
        composer->range_cols = range / piece * piece;
    }
    numbers->piece_cols = piece;
    numbers->all_pieces = numbers->pieces = divide_up(cols, piece);
    return numbers->all_pieces > 1;
}

st_status st_gpu_begin(st_gpu_composer *composer) {
    const st_rank_request *request = composer->request;
    const st_gpu_layout *layout = composer->layout;
    if (request->cols >= UINT32_MAX || layout->first_row + layout->output_rows >= UINT32_MAX)
        return st_fail(ST_E_CAPACITY, "a GPU takes fewer than 2^32 - 1 rows and elements per row, not %lld x %lld; pass parts, or use the CPU",
                       (long long)request->rows, (long long)request->cols);
    composer->binding = st_gpu_most_bound(composer->limits);
    composer->rows = (uint32_t)layout->output_rows;
    composer->cols = (uint32_t)request->cols;
    composer->bits = (uint32_t)st_dtype_size(request->dtype) * 8;
    set_numbers(composer);
    return set_input(composer);
}

/* A sweep over all rows for the lowest one with a NaN, and one over that row. */
static st_status add_nan_scan(const st_gpu_composer *composer) {
    enum { LOADS = 8, LEAST_COLS = 2048 };
    const st_choice choice = {.wg = composer->choice->wg, .use_2ce = 1};
    st_gpu_composer scan = *composer;
    scan.choice = &choice;
    st_gpu_numbers numbers = scan.numbers;
    numbers.chunk = scan.cols;
    st_gpu_cut_row(&scan, UINT32_MAX, LEAST_COLS, &numbers);
    st_gpu_variant variant = st_gpu_variant_of(&scan, &nan_row);
    variant.unroll = LOADS;
    const st_status status = st_gpu_add_ranges(&scan, &variant, &numbers);
    if (status != ST_OK) return status;
    variant.kernel = &nan_column;
    return st_gpu_add_ranges(&scan, &variant, &numbers);
}

static st_status compose_by_table(st_gpu_composer *composer, const st_choice *choice) {
    const st_gpu_layout *layout = composer->layout;
    const st_device_caps caps = caps_of(composer->limits);
    st_rank_request request = *composer->request;
    request.rows = composer->rows;
    request.col_stride = layout->col_stride;
    const uint32_t needs = (layout->quantiles != NULL ? ST_METHOD_COUNTS_NAN : 0) | (layout->windows != NULL ? ST_METHOD_SHARES_PASSES : 0);
    composer->method = st_gpu_method_of(&(st_gpu_call){&request, choice, &caps, needs, composer->range_cols < composer->cols});
    return composer->method->compose(composer);
}

st_status st_gpu_compose_as(st_gpu_composer *composer, int32_t mk) {
    st_choice choice = *composer->choice;
    choice.mk = mk;
    if (choice.mkd != ST_MKD_PORTABLE) choice.mkd = ST_MKD_AUTO;
    return compose_by_table(composer, &choice);
}

st_status st_gpu_compose(const st_rank_request *request, const st_choice *choice, const st_gpu_limits *limits,
                         const st_gpu_layout *layout, st_gpu_program *program) {
    st_gpu_composer composer = {.request = request, .choice = choice, .limits = limits, .layout = layout, .program = program};
    program->count = 0;
    program->scratch_bytes = 0;
    if (layout->output_rows == 0 || st_request_width(request) == 0) return ST_OK;
    st_rank_request without_nan = *request;
    if (layout->quantiles != NULL) {
        without_nan.lo = layout->quantiles->first_ranks[layout->quantiles->window];
        without_nan.hi = without_nan.lo + st_request_width(request);
        composer.request = &without_nan;
    }
    st_status status = st_gpu_begin(&composer);
    uint64_t width = (uint64_t)st_request_width(request) * (layout->windows != NULL ? layout->windows->count : 1);
    if (layout->quantiles != NULL) width = layout->indices_stride - layout->indices_base % layout->indices_stride;
    if (status == ST_OK) status = st_gpu_set_outputs(&composer, layout->first_row, layout->output_rows, width);
    if (composer.numbers.flags & ST_GPU_NUMBERS_COUNTS) composer.numbers.flags &= ~(uint32_t)ST_GPU_NUMBERS_INDICES;
    const int is_float = (composer.numbers.negative_zero[0] | composer.numbers.negative_zero[1]) != 0;
    if (status == ST_OK && request->nan_rule == ST_NAN_ERROR && is_float) status = add_nan_scan(&composer);
    return status == ST_OK ? compose_by_table(&composer, choice) : status;
}
