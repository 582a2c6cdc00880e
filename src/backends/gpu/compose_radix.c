/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* compose_radix.c - radix selection: by one workgroup a row, or by many workgroups a digit at a time. */
#include "base/fail.h"
#include "gpu/composer.h"

/* Columns of a step of collecting: its bits and their sums have so much room. */
enum { MOST_COLLECTED = 2048 };

/* A piece of a row saves its surviving keys once they are at most this fraction of its columns. */
enum { COLUMNS_PER_CANDIDATE = 16 };

struct radix {
    st_gpu_composer *composer;
    st_gpu_numbers numbers; /* with the pieces of a row */
    st_gpu_variant last;    /* what leaves the window's entries, or the outputs */
};

/* Where the window goes from its collection: to the outputs as it comes, through workgroup memory, or through scratch. */
static void set_sink(struct radix *radix) {
    const st_gpu_composer *composer = radix->composer;
    const uint32_t width = composer->numbers.width;
    const uint32_t fits = (composer->limits->shared_bytes - ST_GPU_RADIX_BYTES) / st_gpu_entry_bytes(composer->bits);
    radix->last = st_gpu_sweep_variant(composer, ST_GPU_KERNEL_RADIX, ST_GPU_MOST_UNROLL);
    radix->last.compact = st_gpu_unroll(composer, composer->choice->ctile, ST_GPU_MOST_UNROLL);
    while (radix->last.compact > 1 && radix->last.compact * radix->last.workgroup > MOST_COLLECTED) radix->last.compact--;
    if (composer->numbers.flags & ST_GPU_NUMBERS_UNSORTED) {
        radix->last.sink = ST_GPU_SINK_INDEXED;
    } else if (width <= fits) {
        radix->last.capacity = ST_GPU_RADIX_ROOM;
        while (radix->last.capacity < width && radix->last.capacity * 2 <= fits) radix->last.capacity *= 2;
        if (radix->last.capacity < width) radix->last.capacity = fits;
    } else {
        radix->last.sink = ST_GPU_SINK_ROOM;
    }
}

static uint64_t room_entries(const struct radix *radix) {
    return radix->last.sink == ST_GPU_SINK_ROOM ? 2 * (uint64_t)radix->composer->rows * radix->numbers.width : 0;
}

static st_status compose_whole_rows(struct radix *radix) {
    st_gpu_composer *composer = radix->composer;
    st_status status = st_gpu_take_entries(composer, room_entries(radix));
    radix->numbers.plane = composer->numbers.plane;
    radix->numbers.pieces = 1;
    if (status != ST_OK) return status;
    if (radix->last.sink != ST_GPU_SINK_ROOM) return st_gpu_add_last(composer, &radix->last, &radix->numbers);
    status = st_gpu_add(composer, &radix->last, &radix->numbers, NULL);
    return status == ST_OK ? st_gpu_add_sort(composer, radix->numbers.room_base) : status;
}

/* Windows that share a pass over the row: each has two histograms in shared memory. More would leave few workgroups resident. */
static uint32_t batch_size(const st_gpu_composer *composer) {
    enum { OTHER_BYTES = 2560, WINDOW_BYTES = 2048 + 32, MAX_BATCH = 10 };
    const uint32_t fits = (composer->limits->shared_bytes - OTHER_BYTES) / WINDOW_BYTES;
    return fits < MAX_BATCH ? fits : MAX_BATCH;
}

/* Counts a digit of every piece. With several windows, one workgroup counts a piece for all of them. */
static st_status add_digits(const struct radix *radix) {
    enum { MAX_LOADS = 4 };
    st_gpu_composer *composer = radix->composer;
    st_gpu_variant variant = st_gpu_sweep_variant(composer, ST_GPU_KERNEL_WIDE_DIGITS, ST_GPU_MOST_UNROLL);
    if (composer->windows == 0) return st_gpu_add_ranges(composer, &variant, &radix->numbers);
    variant.kernel = ST_GPU_KERNEL_WIDE_WINDOWS;
    variant.capacity = batch_size(composer);
    if (variant.unroll > MAX_LOADS) variant.unroll = MAX_LOADS;
    st_gpu_numbers numbers = radix->numbers;
    numbers.rows /= composer->windows;
    const uint32_t first = composer->program->count;
    const st_status status = st_gpu_add_ranges(composer, &variant, &numbers);
    for (uint32_t i = first; i < composer->program->count; i++) composer->program->steps[i].numbers.rows = radix->numbers.rows;
    return status;
}

/* Gives the pieces of the steps from `first` on their candidate buffers. These only save reads, so they take what scratch is left. */
static st_status add_candidates(const struct radix *radix, uint32_t first) {
    st_gpu_composer *composer = radix->composer;
    st_gpu_program *program = composer->program;
    if (composer->bits <= 16) return ST_OK; /* no pass follows the one that could save them */
    const uint32_t batches = composer->windows == 0 ? 1 : (composer->windows - 1) / batch_size(composer) + 1;
    const uint64_t pieces = composer->layout->output_rows * batches * radix->numbers.all_pieces, key_words = composer->bits / 32;
    const uint64_t fits = (composer->binding - program->scratch_bytes) / 4 / key_words / pieces;
    const uint64_t wanted = radix->numbers.piece_cols / COLUMNS_PER_CANDIDATE, capacity = wanted < fits ? wanted : fits;
    uint32_t base = 0;
    const st_status status = st_gpu_take(composer, pieces * capacity * key_words, &base);
    for (uint32_t i = first; i < program->count; i++) {
        const uint32_t kernel = program->steps[i].variant.kernel;
        if (kernel != ST_GPU_KERNEL_WIDE_DIGITS && kernel != ST_GPU_KERNEL_WIDE_WINDOWS) continue;
        st_gpu_numbers *numbers = &program->steps[i].numbers;
        numbers->source_base = base;
        numbers->plane = (uint32_t)(pieces * capacity);
        numbers->extra[0] = (uint32_t)capacity;
    }
    return status;
}

/* The whole window is collected at once, after every digit has been narrowed by all pieces of the row (wide.wgsl). */
static st_status compose_wide(struct radix *radix) {
    st_gpu_composer *composer = radix->composer;
    enum { EDGE_WORDS = 6, PIECE_WORDS = 5 + 512 };
    const uint32_t first = composer->program->count;
    if (radix->last.sink == ST_GPU_SINK_OUTPUTS) radix->last.sink = ST_GPU_SINK_ROOM;
    radix->last.capacity = 0;
    st_status status = st_gpu_take_entries(composer, room_entries(radix));
    if (status != ST_OK) return status;
    radix->numbers.plane = composer->numbers.plane;
    status = st_gpu_take(composer, (uint64_t)composer->rows * (EDGE_WORDS + (uint64_t)radix->numbers.all_pieces * PIECE_WORDS),
                         &radix->numbers.sink_base);
    const st_gpu_variant narrow = st_gpu_variant_of(composer, ST_GPU_KERNEL_WIDE_NARROW);
    const st_gpu_variant count = st_gpu_variant_of(composer, ST_GPU_KERNEL_WIDE_COUNT);
    for (uint32_t digit = 0; digit < composer->bits / 8 && status == ST_OK; digit++) {
        radix->numbers.digit = digit;
        status = add_digits(radix);
        st_gpu_numbers row = radix->numbers;
        row.pieces = 1;
        if (status == ST_OK) status = st_gpu_add(composer, &narrow, &row, NULL);
    }
    radix->last.kernel = ST_GPU_KERNEL_WIDE_COLLECT;
    radix->last.unroll = 0;
    if (status == ST_OK) status = st_gpu_add(composer, &count, &radix->numbers, NULL);
    if (status == ST_OK) status = st_gpu_add_ranges(composer, &radix->last, &radix->numbers);
    if (status == ST_OK && radix->last.sink == ST_GPU_SINK_ROOM) status = st_gpu_add_sort(radix->composer, radix->numbers.room_base);
    return status == ST_OK ? add_candidates(radix, first) : status;
}

/* A row's NaNs move its window. The kernels count from a window at rank 1, which has a low edge: see quantile_narrow of digits.wgsl. */
static void set_quantile_window(st_gpu_numbers *numbers) {
    numbers->lo = 1;
    numbers->hi = 1 + numbers->width;
}

st_status st_gpu_compose_windows(st_gpu_composer *composer) {
    enum { COUNT_WORD = 4, FIRST_RANK_WORD = 8 }; /* of numbers.extra */
    const st_gpu_windows *windows = composer->layout->windows;
    st_gpu_numbers *numbers = &composer->numbers;
    if (composer->rows > UINT32_MAX / windows->count) return st_fail(ST_E_CAPACITY, "windows are limited to 32 bits on this device");
    st_gpu_set_order(composer, 0);
    numbers->rows = composer->rows * windows->count;
    if (composer->layout->quantiles != NULL) {
        set_quantile_window(numbers);
        numbers->values_stride /= windows->count;
        numbers->indices_stride /= windows->count;
    } else {
        numbers->values_stride = numbers->indices_stride = numbers->width;
        numbers->extra[COUNT_WORD] = windows->count;
        for (uint32_t i = 0; i < windows->count; i++) numbers->extra[FIRST_RANK_WORD + i] = (uint32_t)windows->first_ranks[i];
    }
    struct radix radix = {.composer = composer, .numbers = *numbers};
    st_gpu_cut_row(composer, ST_GPU_MAX_WIDE_PIECES, ST_GPU_MIN_WIDE_COLS, &radix.numbers);
    composer->rows = numbers->rows;
    composer->windows = windows->count;
    set_sink(&radix);
    return compose_wide(&radix);
}

static st_status compose(st_gpu_composer *composer) {
    /* Collecting in the order of indices, the first of equal keys come first. Rows are swept whole. */
    st_gpu_set_order(composer, 0);
    composer->numbers.chunk = composer->cols;
    if (composer->layout->quantiles != NULL) set_quantile_window(&composer->numbers);
    if (st_gpu_sorts_whole_rows(composer)) return st_gpu_compose_sort(composer);
    struct radix radix = {.composer = composer, .numbers = composer->numbers};
    set_sink(&radix);
    const int is_cut = st_gpu_cut_row(composer, ST_GPU_MAX_WIDE_PIECES, ST_GPU_MIN_WIDE_COLS, &radix.numbers);
    return is_cut ? compose_wide(&radix) : compose_whole_rows(&radix);
}

st_status st_gpu_compose_radix(st_gpu_composer *composer) {
    st_gpu_program *program = composer->program;
    const uint32_t count = program->count;
    const uint64_t scratch_bytes = program->scratch_bytes;
    st_gpu_composer retry = *composer;
    const st_status status = compose(composer);
    if (status != ST_E_CAPACITY || composer->rows > 1) return status;
    program->count = count;
    program->scratch_bytes = scratch_bytes;
    /* Each digit takes a dispatch for each binding of a row, which may be too many. Bitonic merges need only one. */
    if (retry.range_cols < retry.cols && st_gpu_bitonic_merges_pieces(&retry)) return st_gpu_compose_bitonic(&retry);
    if (!composer->choice->use_2ce) return status;
    /* One workgroup needs a little less scratch and fewer dispatches, which may just fit. */
    st_choice one_pass = *composer->choice;
    one_pass.use_2ce = 0;
    retry.choice = &one_pass;
    return compose(&retry);
}
