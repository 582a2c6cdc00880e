/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * radix.c - radix select, which finds the keys of two ranks digit by digit, and collects what lies between: by one workgroup per row, or
 * by many a digit at a time. On CUDA and HIP, a second method counts the digits of contiguous rows with loads of 16 bytes (digits.h).
 */
#include <stdio.h>

#include "base/fail.h"
#include "gpu_plan/methods/methods.h"

/* Of one workgroup per row, and of many. They include the turns that threads take at the same counter. */
enum {
    PER_GROUP = 400000,
    PER_THREAD = 1000,
    PER_ELEMENT = 70,
    PER_DIGIT = 15,
    PER_COLLECTED = 130,
    BARRIERS_PER_STEP = 3,
    BARRIERS_PER_DIGIT = 9
};
enum { WIDE_PER_THREAD = 200, WIDE_PER_COUNTED = 50, WIDE_PER_COLLECTED = 200, WIDE_PER_SUM = 40, WIDE_BARRIERS = 3, SUM_BARRIERS = 10 };

enum {
    FIXED_BYTES = 4096,    /* of shared memory, beside the entries, */
    MIN_ENTRIES = 64,      /* of which there are at least so many */
    MOST_COLLECTED = 2048, /* columns of a step of collecting: its bits and their sums have so much room */
    MAX_PIECES = 256,      /* one workgroup sums their histograms */
    MIN_PIECE_COLS = 8192,
    COLUMNS_PER_CANDIDATE = 16 /* a piece saves its surviving keys once they are at most this fraction of its columns */
};

/* The limits of the handwritten kernels, whose registers are scarce, and whose counters take more shared memory. */
enum { VECTOR_LOADS = 4, VECTOR_LOADS_OF_BYTES = 2, VECTOR_COMPACTED = 4, VECTOR_ENTRY_BYTES = 32 << 10 };

/* ---- kernels ---- */

static void put_counting(st_gpu_text *text) {
    st_gpu_put_selection(text);
    st_gpu_put_files(text, "histogram.wgsl quantile_ranks.wgsl digits.wgsl wide.wgsl");
}

static void put_collecting(st_gpu_text *text) {
    const uint32_t sink = text->variant->sink;
    st_gpu_put_selection_with_outputs(text);
    st_gpu_put_files(text, "histogram.wgsl collect.wgsl quantile_ranks.wgsl digits.wgsl");
    if (sink == ST_GPU_SINK_OUTPUTS)
        st_gpu_put_files(text, "buffer.wgsl sort.wgsl sink_outputs.wgsl collect_buffer.wgsl");
    else
        st_gpu_put_files(text, sink == ST_GPU_SINK_INDEXED ? "collect_outputs.wgsl" : "collect_room.wgsl");
}

static void put_vector_whole_rows(st_gpu_text *text) { st_gpu_put_files(text, "digits.h radix.h"); }

static void put_vector_counting(st_gpu_text *text) { st_gpu_put_files(text, "digits.h wide_digits.h"); }

static const st_gpu_kernel whole_rows = {.name = "radix", .write = put_collecting, .files = "radix.wgsl entry.wgsl"};
static const st_gpu_kernel vector_whole_rows = {.name = "vector_radix", .write = put_collecting, .handwritten = put_vector_whole_rows};

/* By many workgroups: histograms of one digit, of one window or of several; the keys' next digit; each piece's counts; the window. */
static const st_gpu_kernel counting = {.name = "wide_digits", .write = put_counting, .files = "wide_digits.wgsl entry.wgsl"};
static const st_gpu_kernel vector_counting = {.name = "vector_digits", .write = put_counting, .handwritten = put_vector_counting};
static const st_gpu_kernel counting_windows = {.name = "wide_windows", .write = put_counting, .files = "wide_windows.wgsl"};
static const st_gpu_kernel narrowing = {.name = "wide_narrow", .write = put_counting, .files = "wide_narrow.wgsl entry.wgsl"};
static const st_gpu_kernel totaling = {.name = "wide_count", .write = put_counting, .files = "wide_count.wgsl entry.wgsl"};
static const st_gpu_kernel collecting = {
    .name = "wide_collect", .write = put_collecting, .files = "wide.wgsl wide_collect.wgsl entry.wgsl"};

/* ---- planning ---- */

int64_t st_gpu_radix_shared_bytes(const st_gpu_call *call) { return FIXED_BYTES + MIN_ENTRIES * st_gpu_entry_size(call->request); }

bool st_gpu_is_long_for_radix(const st_rank_request *request) { return request->cols > MIN_PIECE_COLS; }

static bool splits(const st_gpu_call *call) { return st_gpu_cuts_rows(call, MAX_PIECES, MIN_PIECE_COLS); }

/* The entries of shared memory in which a window is sorted. 0 if it needs no sort, or does not fit. */
static int64_t capacity_of(const st_rank_request *request, int64_t shared_bytes) {
    const int64_t width = st_request_width(request), fits = (shared_bytes - FIXED_BYTES) / st_gpu_entry_size(request);
    if (request->order == ST_UNSORTED || width > fits) return 0;
    int64_t capacity = MIN_ENTRIES;
    while (capacity < width && capacity * 2 <= fits) capacity *= 2;
    return capacity < width ? fits : capacity;
}

static bool has_vectors(const st_gpu_call *call) {
    const st_rank_request *request = call->request;
    if (request->col_stride != 1) return false;
    return capacity_of(request, st_caps_shared_budget(call->caps)) * st_gpu_entry_size(request) <= VECTOR_ENTRY_BYTES || splits(call);
}

/* A pass for each digit, and one that collects with a prefix sum. A window that fits in shared memory is sorted there. */
static double whole_rows_ns(const st_gpu_call *call) {
    const st_rank_request *request = call->request;
    const double cols = (double)request->cols, digits = (double)st_dtype_size(request->dtype), width = (double)st_request_width(request);
    st_gpu_effort effort = st_gpu_for_each_row(call);
    const double collected = fmin(width * call->caps->lanes, cols); /* a whole subgroup steps through the stores of one lane */
    effort.instructions = PER_GROUP + effort.threads * PER_THREAD + cols * (PER_ELEMENT + digits * PER_DIGIT) + collected * PER_COLLECTED;
    effort.barriers = digits * BARRIERS_PER_DIGIT + cols / fmax(call->choice->ctile, 1) * BARRIERS_PER_STEP;
    effort.bytes += fmin(digits, 3) * st_gpu_input_bytes(request);
    if (request->order == ST_UNSORTED) return st_gpu_effort_ns(call->caps, &effort);
    if (capacity_of(request, st_caps_shared_budget(call->caps)) == 0)
        return st_gpu_effort_ns(call->caps, &effort) + st_gpu_radix_sort_ns(call);
    st_gpu_add_bitonic_sorts(1, width, &effort);
    return st_gpu_effort_ns(call->caps, &effort);
}

/*
 * On ordinary data, two or three digits read the row, and later ones only a few candidates. After each, one workgroup adds up the pieces'
 * histograms. Each element of the window makes at most one piece read its columns again.
 */
static double wide_ns(const st_gpu_call *call) {
    const st_rank_request *request = call->request;
    const st_device_caps *caps = call->caps;
    const int32_t wanted = st_clamp(st_gpu_wanted_pieces(caps->compute_units, request->rows, request->cols), 2, MAX_PIECES);
    const double pieces = (double)st_min_i64(wanted, (request->cols - 1) / MIN_PIECE_COLS + 1), threads = call->choice->wg;
    const double rows = (double)request->rows, digits = (double)st_dtype_size(request->dtype), cols = (double)request->cols / pieces;
    const double reading_digits = fmin(digits, 2.5), collectors = fmin((double)st_request_width(request), pieces);
    const st_gpu_effort brief = {
        .groups = rows * pieces, .threads = threads, .instructions = threads * WIDE_PER_THREAD, .barriers = WIDE_BARRIERS};
    st_gpu_effort count = brief, collect = brief, sum = brief;
    count.instructions += cols * WIDE_PER_COUNTED;
    count.bytes = st_gpu_input_bytes(request);
    sum.groups = rows;
    sum.instructions += pieces * threads * WIDE_PER_SUM;
    sum.barriers = SUM_BARRIERS;
    collect.groups = rows * collectors;
    collect.instructions += cols * WIDE_PER_COLLECTED;
    collect.bytes = st_gpu_input_bytes(request) * collectors / pieces + st_gpu_output_bytes(request);
    const double select_ns = reading_digits * st_gpu_effort_ns(caps, &count) +
                             (digits - reading_digits + 1) * st_gpu_effort_ns(caps, &brief) + digits * st_gpu_effort_ns(caps, &sum) +
                             st_gpu_effort_ns(caps, &collect);
    return request->order == ST_UNSORTED ? select_ns : select_ns + st_gpu_radix_sort_ns(call);
}

static double estimate(const st_gpu_call *call) {
    return call->choice->use_2ce && st_gpu_is_long_for_radix(call->request) ? wide_ns(call) : whole_rows_ns(call);
}

static void explain(const st_gpu_call *call, int32_t field, char line[96]) {
    if (field == ST_FIELD_USE_2CE && splits(call)) snprintf(line, 96, "the chunks of a long row share one histogram per digit");
    if (field == ST_FIELD_CH && !call->choice->use_2ce) snprintf(line, 96, "no effect: digits are counted over the whole row");
}

/* ---- steps ---- */

struct radix {
    st_gpu_composer *composer;
    bool has_vectors;
    st_gpu_numbers numbers; /* with the pieces of a row */
    st_gpu_variant last;    /* what leaves the window's entries, or the outputs */
};

/* Where the window goes from its collection: to the outputs as it comes, through workgroup memory, or through scratch. */
static void set_sink(struct radix *radix) {
    const st_gpu_composer *composer = radix->composer;
    radix->last = st_gpu_sweep_variant(composer, &whole_rows, ST_GPU_MOST_UNROLL);
    radix->last.compact = st_gpu_unroll(composer, composer->choice->ctile, ST_GPU_MOST_UNROLL);
    while (radix->last.compact > 1 && radix->last.compact * radix->last.workgroup > MOST_COLLECTED) radix->last.compact--;
    radix->last.capacity = (uint32_t)capacity_of(composer->request, composer->limits->shared_bytes);
    if (radix->last.capacity == 0) radix->last.sink = composer->request->order == ST_UNSORTED ? ST_GPU_SINK_INDEXED : ST_GPU_SINK_ROOM;
}

/* A variant that counts digits, or its handwritten counterpart if the method has that. */
static st_gpu_variant counting_variant(const struct radix *radix, st_gpu_variant variant, const st_gpu_kernel *handwritten) {
    if (!radix->has_vectors) return variant;
    variant.kernel = handwritten;
    variant.unroll = (uint32_t)st_min_i64(variant.unroll, variant.bits == 8 ? VECTOR_LOADS_OF_BYTES : VECTOR_LOADS);
    variant.compact = (uint32_t)st_min_i64(variant.compact, VECTOR_COMPACTED);
    return variant;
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
    const st_gpu_variant variant = counting_variant(radix, radix->last, &vector_whole_rows);
    if (variant.sink != ST_GPU_SINK_ROOM) return st_gpu_add_last(composer, &variant, &radix->numbers);
    status = st_gpu_add(composer, &variant, &radix->numbers, NULL);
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
    st_gpu_variant variant = st_gpu_sweep_variant(composer, &counting, ST_GPU_MOST_UNROLL);
    variant = counting_variant(radix, variant, &vector_counting);
    if (composer->windows == 0) return st_gpu_add_ranges(composer, &variant, &radix->numbers);
    variant.kernel = &counting_windows;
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
        const st_gpu_kernel *kernel = program->steps[i].variant.kernel;
        if (kernel != &counting && kernel != &vector_counting && kernel != &counting_windows) continue;
        st_gpu_numbers *numbers = &program->steps[i].numbers;
        numbers->source_base = base;
        numbers->plane = (uint32_t)(pieces * capacity);
        numbers->own[0] = (uint32_t)capacity; /* the only parameter of wide.wgsl */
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
    const st_gpu_variant narrow = st_gpu_variant_of(composer, &narrowing);
    const st_gpu_variant count = st_gpu_variant_of(composer, &totaling);
    for (uint32_t digit = 0; digit < composer->bits / 8 && status == ST_OK; digit++) {
        radix->numbers.digit = digit;
        status = add_digits(radix);
        st_gpu_numbers row = radix->numbers;
        row.pieces = 1;
        if (status == ST_OK) status = st_gpu_add(composer, &narrow, &row, NULL);
    }
    radix->last.kernel = &collecting;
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

static st_status compose_windows(st_gpu_composer *composer) {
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
        numbers->windows = windows->count;
        for (uint32_t i = 0; i < windows->count; i++) numbers->ranks[i] = (uint32_t)windows->first_ranks[i];
    }
    struct radix radix = {.composer = composer, .numbers = *numbers};
    st_gpu_cut_row(composer, MAX_PIECES, MIN_PIECE_COLS, &radix.numbers);
    composer->rows = numbers->rows;
    composer->windows = windows->count;
    set_sink(&radix);
    return compose_wide(&radix);
}

st_status st_gpu_compose_in_one_pass(st_gpu_composer *composer) {
    st_choice one_pass = *composer->choice;
    one_pass.use_2ce = 0;
    st_gpu_composer retry = *composer;
    retry.choice = &one_pass;
    return st_gpu_compose_as(&retry, ST_MK_RADIX);
}

static st_status compose_with(st_gpu_composer *composer, bool with_vectors) {
    const st_gpu_mark mark = st_gpu_mark_of(composer);
    st_gpu_composer attempt = *composer;
    /* Collecting in the order of indices, the first of equal keys come first. Rows are swept whole. */
    st_gpu_set_order(&attempt, 0);
    attempt.numbers.chunk = attempt.cols;
    if (attempt.layout->quantiles != NULL) set_quantile_window(&attempt.numbers);
    struct radix radix = {.composer = &attempt, .has_vectors = with_vectors, .numbers = attempt.numbers};
    set_sink(&radix);
    const st_status status =
        st_gpu_cut_row(&attempt, MAX_PIECES, MIN_PIECE_COLS, &radix.numbers) ? compose_wide(&radix) : compose_whole_rows(&radix);
    if (!st_gpu_retries(composer, mark, status)) return status;

    /* Each digit takes a dispatch for each binding of a row, which may be too many. Bitonic merges need only one. */
    if (composer->range_cols < composer->cols && st_gpu_bitonic_merges_pieces(composer)) return st_gpu_compose_as(composer, ST_MK_BITONIC);
    return composer->choice->use_2ce ? st_gpu_compose_in_one_pass(composer) : status;
}

static st_status compose(st_gpu_composer *composer) {
    return composer->layout->windows != NULL ? compose_windows(composer) : compose_with(composer, false);
}

static st_status compose_vectors(st_gpu_composer *composer) { return compose_with(composer, true); }

/* On CUDA and HIP, all but the last two run the handwritten method. */
static const st_gpu_probe_shape probes[] = {
    {"topk/radix", ST_TOPK, 8, 5003, 300, .flags = ST_CASE_DEFAULT | ST_CASE_ALL_DTYPES},
    {"topk/radix-2pass", ST_BOTTOMK, 4, 20011, 50, .flags = ST_CASE_DEFAULT | ST_PROBE_TWO_PASSES},
    {"topk/radix-unsorted", ST_TOPK, 8, 5003, 1000, .flags = ST_CASE_DEFAULT | ST_PROBE_UNSORTED},
    {"topk/radix-wide", ST_TOPK, 4, 40009, 9001, .flags = ST_CASE_DEFAULT | ST_PROBE_TWO_PASSES},
    {"topk/radix-room", ST_TOPK, 4, 5003, 4096, .flags = ST_PROBE_GPU_ONLY},
    {"median/radix", ST_MIDK, 8, 5003, 2, .flags = ST_CASE_DEFAULT},
    {"median/radix-wide", ST_MIDK, 4, 40009, 1, .flags = ST_CASE_DEFAULT | ST_CASE_ALL_DTYPES | ST_PROBE_TWO_PASSES},
    {"sort/radix", ST_TOPK, 4, 9001, 9001, .flags = ST_CASE_DEFAULT | ST_CASE_ALL_DTYPES},
    {"topk/radix-portable", ST_TOPK, 8, 5003, 300, .flags = ST_PROBE_PORTABLE},
    {"topk/radix-portable-2pass", ST_BOTTOMK, 4, 20011, 50, .flags = ST_PROBE_PORTABLE | ST_PROBE_TWO_PASSES},
    {},
};

#define RADIX                                                                                                                              \
    .mk = ST_MK_RADIX, .splits = splits, .shared_bytes = st_gpu_radix_shared_bytes, .estimate = estimate, .explain = explain,              \
    .effects = {"radix select: one histogram per digit narrows down the last rank", [ST_FIELD_CTILE] = "columns per compaction step"}

const st_gpu_method st_gpu_vector_radix_method = {.name = "vector_radix",
                                                  .backends = ST_ON_CUDA_AND_HIP,
                                                  .traits = ST_METHOD_COUNTS_NAN,
                                                  .serves = has_vectors,
                                                  .compose = compose_vectors,
                                                  RADIX};
const st_gpu_method st_gpu_radix_method = {
    .name = "radix", .traits = ST_METHOD_COUNTS_NAN | ST_METHOD_SHARES_PASSES, .compose = compose, .probes = probes, RADIX};
