/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * radix_sort.c - stable radix sorts in scratch, by one workgroup per row or by many. They follow radix select, and are a method of their
 * own for long rows that are sorted whole.
 */
#include "gpu_plan/methods/methods.h"

/* For each digit. They include the turns that threads take at the same counter. */
enum { PER_THREAD = 300, PER_ENTRY = 220, BARRIERS = 6, ENTRY_BYTES = 32 };

enum {
    MAX_THREADS = 256,     /* shared memory holds a bit for each thread and value of a digit */
    COUNT_LOADS = 4,       /* per thread and step */
    SCAN_GROUPS = 16,      /* per row */
    MAX_SHORT_SORT = 4096, /* entries, up to which a row takes one workgroup */
    MAX_PIECES = 1024,
    BINS = 256,
    MARK_WORD_BYTES = 4 * BINS, /* those bits, for 32 threads */
    TABLES_BYTES = 3328         /* the histograms, sums and places in shared memory */
};

/* The parameters of wide_sort.wgsl: where the counts of digits are. */
typedef struct counts_place {
    uint32_t base, buffer;
} counts_place;
enum { IN_SCRATCH, IN_INDICES, IN_VALUES };

static const st_gpu_kernel by_one_workgroup = {
    .name = "room_sort", .write = st_gpu_put_selection_with_outputs, .files = "histogram.wgsl places.wgsl room_sort.wgsl entry.wgsl"};
static const st_gpu_kernel counting = {
    .name = "sort_count", .write = st_gpu_put_selection, .files = "histogram.wgsl wide_sort.wgsl sort_count.wgsl entry.wgsl"};
static const st_gpu_kernel scanning = {
    .name = "sort_scan", .write = st_gpu_put_selection, .files = "wide_sort.wgsl sort_scan.wgsl entry.wgsl"};
static const st_gpu_kernel scattering = {.name = "sort_scatter",
                                         .write = st_gpu_put_selection_with_outputs,
                                         .files = "histogram.wgsl places.wgsl wide_sort.wgsl sort_scatter.wgsl entry.wgsl"};

/* Pieces per row, if a sort of so many entries per row may use many workgroups. 1: it is too short for that. */
static int64_t sort_pieces(int64_t units, int64_t rows, int64_t width) {
    if (width <= MAX_SHORT_SORT) return 1;
    return st_clamp(st_min_i64(st_gpu_wanted_pieces(units, rows, width), width / (MAX_SHORT_SORT / 2)), 2, MAX_PIECES);
}

static bool serves(const st_gpu_call *call) {
    const st_rank_request *request = call->request;
    if (!call->choice->use_2ce || call->spans_bindings) return false;
    return request->order != ST_UNSORTED && st_request_width(request) == request->cols && request->cols > MAX_SHORT_SORT;
}

/* Each digit takes three dispatches if many workgroups share a row. */
double st_gpu_radix_sort_ns(const st_gpu_call *call) {
    const st_rank_request *request = call->request;
    const double width = (double)st_request_width(request), digits = (double)st_dtype_size(request->dtype);
    const double pieces =
        call->choice->use_2ce ? (double)sort_pieces(call->caps->compute_units, request->rows, st_request_width(request)) : 1;
    st_gpu_effort digit = {.groups = (double)request->rows * pieces, .threads = fmin(call->choice->wg, MAX_THREADS), .barriers = BARRIERS};
    digit.instructions = digit.threads * PER_THREAD + width / pieces * PER_ENTRY;
    digit.bytes = (double)request->rows * width * ENTRY_BYTES;
    const double launch_ns = st_gpu_rates_of(call->caps)->launch_ns, launches = pieces > 1 ? 3 * digits : 1;
    return digits * (st_gpu_effort_ns(call->caps, &digit) - launch_ns) + launches * launch_ns;
}

static st_gpu_variant variant_of(const st_gpu_composer *composer, const st_gpu_kernel *kernel) {
    st_gpu_variant variant = st_gpu_variant_of(composer, kernel);
    if (variant.workgroup > MAX_THREADS) variant.workgroup = MAX_THREADS;
    while (MARK_WORD_BYTES * ((variant.workgroup + 31) / 32) + TABLES_BYTES > composer->limits->shared_bytes) variant.workgroup /= 2;
    return variant;
}

static uint32_t pieces_of(const st_gpu_composer *composer) {
    if (!composer->choice->use_2ce) return 1;
    return (uint32_t)sort_pieces(composer->limits->units, composer->rows, composer->numbers.width);
}

/* The three dispatches of one digit. */
static st_status add_digit(st_gpu_composer *composer, const st_gpu_numbers *numbers, uint32_t source) {
    st_gpu_variant count = variant_of(composer, &counting), scatter = variant_of(composer, &scattering);
    const st_gpu_variant scan = variant_of(composer, &scanning);
    count.source = scatter.source = source;
    count.unroll = COUNT_LOADS;
    st_gpu_numbers bins = *numbers;
    bins.pieces = SCAN_GROUPS;
    st_status status = st_gpu_add(composer, &count, numbers, NULL);
    if (status == ST_OK) status = st_gpu_add(composer, &scan, &bins, NULL);
    if (status != ST_OK) return status;
    return numbers->digit == 0 ? st_gpu_add_last(composer, &scatter, numbers) : st_gpu_add(composer, &scatter, numbers, NULL);
}

/*
 * Finds room for one row's counts if its entries leave none in scratch. The outputs are free until the last pass, and one of the two
 * buffers during it. Keys of 32 bits or more have both buffers, and outputs of whole words.
 */
static counts_place borrow_counts(const st_gpu_composer *composer, const st_gpu_numbers *numbers) {
    if (numbers->digit == 0) return (counts_place){numbers->sink_base, IN_SCRATCH};
    if (!(numbers->flags & ST_GPU_NUMBERS_INDICES))
        return (counts_place){(numbers->values_base + numbers->first_row * numbers->values_stride) * (composer->bits / 32), IN_VALUES};
    const uint32_t words = numbers->flags & ST_GPU_NUMBERS_WIDE_INDICES ? 2 : 1;
    return (counts_place){(numbers->indices_base + numbers->first_row * numbers->indices_stride) * words, IN_INDICES};
}

/* The entries alternate between two buffers from room_base on. Collected entries are in the first, and the rows move there first. */
static st_status add_wide_sort(st_gpu_composer *composer, uint32_t room_base, uint32_t source) {
    st_gpu_numbers numbers = composer->numbers;
    const uint32_t pieces = pieces_of(composer), buffers[2] = {room_base, room_base + composer->rows * numbers.width};
    numbers.piece_cols = ((numbers.width - 1) / pieces / MAX_THREADS + 1) * MAX_THREADS;
    numbers.pieces = numbers.all_pieces = (numbers.width - 1) / numbers.piece_cols + 1;
    const uint64_t count_words = (uint64_t)composer->rows * (numbers.all_pieces + 1) * BINS;
    const int may_borrow = composer->rows == 1 && composer->bits >= 32 && source == ST_GPU_SOURCE_ROWS && !composer->layout->has_list;
    const int borrows = may_borrow && composer->program->scratch_bytes + 4 * count_words > composer->binding;
    counts_place counts = {.buffer = IN_SCRATCH};
    st_status status = borrows ? ST_OK : st_gpu_take(composer, count_words, &counts.base);
    uint32_t sink = source == ST_GPU_SOURCE_ROWS ? 0 : 1;
    for (numbers.digit = composer->bits / 8; numbers.digit-- > 0 && status == ST_OK; sink = 1 - sink) {
        numbers.source_base = buffers[1 - sink];
        numbers.sink_base = buffers[sink];
        if (borrows) counts = borrow_counts(composer, &numbers);
        ST_GPU_SET_OWN(&numbers, counts);
        status = add_digit(composer, &numbers, source);
        source = ST_GPU_SOURCE_ENTRIES;
    }
    return status;
}

st_status st_gpu_add_sort(st_gpu_composer *composer, uint32_t room_base) {
    if (pieces_of(composer) > 1) return add_wide_sort(composer, room_base, ST_GPU_SOURCE_ENTRIES);
    st_gpu_numbers numbers = composer->numbers;
    numbers.room_base = room_base;
    const st_gpu_variant sort = variant_of(composer, &by_one_workgroup);
    return st_gpu_add_last(composer, &sort, &numbers);
}

static st_status compose(st_gpu_composer *composer) {
    st_gpu_set_order(composer, 0);
    composer->numbers.chunk = composer->cols;
    st_gpu_composer attempt = *composer;
    const st_gpu_mark mark = st_gpu_mark_of(composer);
    const uint64_t moves = composer->bits / 8 - 1, buffers = moves < 2 ? moves : 2;
    st_status status = st_gpu_take_entries(&attempt, buffers * composer->rows * composer->cols);
    if (status == ST_OK) status = add_wide_sort(&attempt, 0, ST_GPU_SOURCE_ROWS);
    return st_gpu_retries(composer, mark, status) ? st_gpu_compose_in_one_pass(composer) : status;
}

static const st_gpu_probe_shape probes[] = {
    {"sort/radix-wide", ST_BOTTOMK, 4, 20011, 20011, .flags = ST_CASE_DEFAULT | ST_CASE_ALL_DTYPES | ST_PROBE_TWO_PASSES},
    {},
};

const st_gpu_method st_gpu_radix_sort_method = {
    .name = "radix_sort",
    .mk = ST_MK_RADIX,
    .serves = serves,
    .shared_bytes = st_gpu_radix_shared_bytes,
    .estimate = st_gpu_radix_sort_ns,
    .compose = compose,
    .effects = {"a stable radix sort of whole rows", [ST_FIELD_USE_2CE] = "three dispatches per digit, with many workgroups per row",
                ST_GPU_WITHOUT_TILES("whole rows are sorted")},
    .probes = probes,
};
