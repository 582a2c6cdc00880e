/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * shared_filter.c - one sweep lists what is within a sample's bounds, and that is sorted by buckets (sampled_window.wgsl). It has three
 * programs:
 *
 *   - one dispatch, with a workgroup for each row;
 *   - two, whose pieces share a sample of the row and only list candidates, which the second one sorts (piece_lists.wgsl);
 *   - two, whose pieces select what the row keeps by themselves, which the second one merges. This is for very long rows, where a piece's
 *     own sample and sort cost little, and for rows that no binding holds.
 */
#include <stdio.h>

#include "base/fail.h"
#include "base/fast_paths.h"
#include "gpu_plan/methods/filter_sizes.h"

enum {
    MIN_BINS = 64,
    SAMPLED_BINS = 256, /* with fewer, a sample often takes a second level */
    MAX_BINS = 1024,
    MAX_HELD = 8, /* entries in a thread's registers */
    MIN_HELD = 4,
    BYTES_PER_THREAD = 96, /* of shared memory: with more, a compute unit would hold fewer threads than its registers allow */
    MIN_SHARED_BYTES = 4096,
    CAPACITY_STEP = 256, /* for the windows that exceed a workgroup's share */
    MAX_RUN = 32         /* RUN of sampled_window.wgsl */
};

/* What slots.wgsl, sample.wgsl, sampled_window.wgsl and piece_lists.wgsl read. */
struct parameters {
    uint32_t sorted_slots, list_slots, draw_bits, min_sampled, piece_bits;
};

/* One dispatch. Its slots are those of slots.wgsl. */
struct pass {
    st_gpu_variant variant;
    uint32_t sorted_slots, list_slots;
    uint32_t draws, min_sampled; /* of the sample; the shortest part that has one */
    uint32_t piece_bits;         /* of the number of pieces that share it */
};

/* ---- the kernel ---- */

static void put_filter(st_gpu_text *text) {
    const st_gpu_variant *variant = text->variant;
    st_gpu_put_selection_with_outputs(text);
    if (variant->options & ST_GPU_FILTER_READS_LISTS) text->suffix = "_merge";
    st_gpu_put(text, ST_WGSL_GENERATED);
    st_gpu_put_constant(text, "BINS", variant->queue);
    st_gpu_put_constant(text, "RESIDENT_THREADS", ST_GPU_FILTER_RESIDENT / (variant->options & ST_GPU_FILTER_FILLS_UNITS ? 1u : 2u));
    st_gpu_put_flag(text, "SAMPLED", variant->options & ST_GPU_FILTER_SAMPLED);
    st_gpu_put_flag(text, "TWO_SIDED", variant->options & ST_GPU_FILTER_TWO_SIDED);
    st_gpu_put_flag(text, "LIST_SPILLS", variant->options & ST_GPU_FILTER_LIST_SPILLS);
    st_gpu_put_flag(text, "SORTED_SPILLS", variant->options & ST_GPU_FILTER_SORTED_SPILLS);
    st_gpu_put_flag(text, "WRITES_LISTS", variant->options & ST_GPU_FILTER_WRITES_LISTS);
    st_gpu_put_flag(text, "READS_LISTS", variant->options & ST_GPU_FILTER_READS_LISTS);
    st_gpu_put_flag(text, "BY_COLUMN", variant->sink == ST_GPU_SINK_INDEXED);
    st_gpu_put_flag(text, "MARKED", variant->options & ST_GPU_FILTER_MARKED);
    st_gpu_put_flag(text, "QUANTILES", variant->options & ST_GPU_FILTER_QUANTILES);
    st_gpu_put_files(text, "quantile_ranks.wgsl filter_quantiles.wgsl column_marks.wgsl sample.wgsl piece_lists.wgsl");
    st_gpu_put_files(text, variant->packed ? "step_words.wgsl" : "step_items.wgsl");
    st_gpu_put_files(text, variant->sink == ST_GPU_SINK_ENTRIES ? "deliver_entries.wgsl" : "deliver_outputs.wgsl");
}

/* With a sample of a row, the kernel has one or two sides, and lists or none. */
static uint32_t form_of(const st_gpu_variant *variant) {
    if (!(variant->options & ST_GPU_FILTER_SAMPLED) || variant->source != ST_GPU_SOURCE_ROWS) return 0;
    return variant->options & (ST_GPU_FILTER_SAMPLED | ST_GPU_FILTER_TWO_SIDED | ST_GPU_FILTER_WRITES_LISTS | ST_GPU_FILTER_READS_LISTS);
}

static void note_paths(const st_gpu_variant *variant) {
    if (variant->sink == ST_GPU_SINK_ENTRIES) return; /* a program's last dispatch names it */
    if (variant->options & ST_GPU_FILTER_QUANTILES) ST_NOTE_PATH("gpu_filter/quantile");
    if (variant->options & ST_GPU_FILTER_READS_LISTS)
        ST_NOTE_PATH("gpu_filter/shared_sample");
    else if (variant->source == ST_GPU_SOURCE_ENTRIES)
        ST_NOTE_PATH("gpu_filter/merged_pieces");
    else
        ST_NOTE_PATH(variant->options & ST_GPU_FILTER_SAMPLED ? "gpu_filter/sampled_rows" : "gpu_filter/short_rows");
}

const st_gpu_kernel st_gpu_filter_kernel = {.name = "filter",
                                            .write = put_filter,
                                            .files = "slots.wgsl buckets.wgsl locate.wgsl bucket_sort.wgsl sampled_window.wgsl entry.wgsl",
                                            .form = form_of,
                                            .note_paths = note_paths};

/* ---- planning ---- */

/* The filter holds only the window. Of the windows that it serves by default, what exceeds 16 KiB spills to scratch. */
static int64_t shared_bytes(const st_gpu_call *call) {
    enum { WEBGPU_MINIMUM = 16 << 10 };
    const st_rank_request *request = call->request;
    const int64_t ranks = st_min_i64(st_request_width(request), INT64_MAX / 64);
    const int64_t bytes = ST_GPU_BUFFER_BYTES + st_min_i64(request->cols, ranks + ST_GPU_BUFFER_ROOM) * st_gpu_entry_size(request);
    return ranks <= ST_GPU_FILTER_RANKS ? st_min_i64(bytes, WEBGPU_MINIMUM) : bytes;
}

/*
 * Each thread of the filter pays a few hundred instructions for its barriers, so a workgroup has just enough of them for its candidates.
 * If there are few workgroups, they get more, to have enough loads under way.
 */
static void size(const st_gpu_call *call, st_choice *choice) {
    enum { MAX_THREADS = ST_GPU_FILTER_RESIDENT / 2, SAMPLED_THREADS = 128, ONE_SUBGROUP_COLS = 64, LOADS = 16 };
    const st_rank_request *request = call->request;
    const st_device_caps *caps = call->caps;
    if (st_gpu_is_empty(request)) return;
    const st_gpu_filter_sizes sizes = st_gpu_filter_row_sizes(request);
    const int64_t rows_per_unit = (request->rows - 1) / st_caps_units(caps) + 1;
    int32_t threads = caps->lanes;
    while (threads < MAX_THREADS && request->cols > ONE_SUBGROUP_COLS) {
        const int is_crowded = (int64_t)threads * MAX_HELD < sizes.candidates || (sizes.draws > 0 && threads < SAMPLED_THREADS);
        const int is_idle = threads < MAX_THREADS / rows_per_unit && 2 * (int64_t)threads < request->cols;
        if (!is_crowded && !is_idle) break;
        threads *= 2;
    }
    choice->wg = threads < caps->max_workgroup ? threads : caps->max_workgroup;
    choice->tile = choice->wg * LOADS;
    choice->ctile = choice->wg * MAX_HELD;
}

static bool splits(const st_gpu_call *call) {
    const st_gpu_filter_split split = st_gpu_filter_split_of(call->request, call->choice, call->caps->compute_units, 0);
    return split.shares_sample || (split.pieces > 1 && st_gpu_cuts_rows(call, split.pieces, st_gpu_kept(call->request)));
}

static void explain(const st_gpu_call *call, int32_t field, char line[96]) {
    const st_gpu_filter_split split = st_gpu_filter_split_of(call->request, call->choice, call->caps->compute_units, 0);
    const bool has_one_pass = !call->choice->use_2ce;
    if (field == ST_FIELD_USE_2CE && split.shares_sample)
        snprintf(line, 96, "two dispatches: %d workgroups list a row's candidates, and one sorts them", (int)split.pieces);
    if (field == ST_FIELD_CH && has_one_pass) snprintf(line, 96, "no effect: a workgroup sweeps the whole row");
    if (field == ST_FIELD_TILE && has_one_pass && st_gpu_filter_row_sizes(call->request).draws == 0)
        snprintf(line, 96, "no effect: short rows are sorted by buckets, without a scan");
}

/* ---- steps ---- */

static uint32_t smaller(uint32_t a, uint32_t b) { return a < b ? a : b; }

static uint32_t larger(uint32_t a, uint32_t b) { return a > b ? a : b; }

static uint32_t in_steps(uint32_t slots) { return (slots + CAPACITY_STEP - 1) / CAPACITY_STEP * CAPACITY_STEP; }

/* The slots in scratch that each workgroup needs. */
static uint64_t spilled_slots(const struct pass *pass) {
    const uint64_t slots = (uint64_t)pass->sorted_slots + pass->list_slots;
    return slots > pass->variant.capacity ? slots - pass->variant.capacity : 0;
}

/* The columns that neighboring threads load in a step, at most. */
static uint32_t block_of(const st_gpu_variant *variant) { return MAX_RUN * variant->unroll * (variant->packed ? 32 / variant->bits : 1); }

/* The entries that fit beside a histogram and marks. The sums take less than a seventh more, and the cells and padding 256 bytes. */
static uint32_t slots_beside(const st_gpu_composer *composer, uint32_t bytes, const st_gpu_variant *variant) {
    const uint32_t bins = variant->queue, mark_words = variant->options & ST_GPU_FILTER_MARKED ? bins + 8 : 0;
    const uint32_t fixed = (bins + bins / 7 + mark_words) * 4 + 256;
    return (bytes - smaller(bytes, fixed)) / st_gpu_entry_bytes(composer->bits);
}

/* The workgroup's size decides, unless the window is unusually wide for it. So a few kernels serve every k and every length of rows. */
static void set_memory(const st_gpu_composer *composer, struct pass *pass) {
    st_gpu_variant *variant = &pass->variant;
    const uint32_t limit = composer->limits->shared_bytes;
    const uint32_t useful_bins = st_gpu_power_from(larger(pass->sorted_slots / 4, variant->workgroup));
    const uint32_t min_bins = pass->draws > 0 ? larger(SAMPLED_BINS, 2 * st_gpu_power_from(variant->workgroup)) : MIN_BINS;
    uint32_t bins = smaller(larger(useful_bins, min_bins), MAX_BINS);
    while (bins > SAMPLED_BINS && bins * 4 > limit / 4) bins /= 2;
    variant->queue = bins; /* a power of two, because the kernel masks with it */
    /* Unsorted outputs get their places from a bitmap of the row, or else from a second sort of the window in the list. */
    if (variant->sink == ST_GPU_SINK_INDEXED && composer->cols <= 32 * bins)
        variant->options |= ST_GPU_FILTER_MARKED;
    else if (variant->sink == ST_GPU_SINK_INDEXED)
        pass->list_slots = larger(pass->list_slots, composer->numbers.width);
    /* The sort's slots are read many times, so they may take more than the workgroup's share. */
    const uint32_t share = slots_beside(composer, larger(variant->workgroup * BYTES_PER_THREAD, MIN_SHARED_BYTES), variant);
    /* Short rows have no list, and compilers shorten the loops over their slots if a thread has at most one. */
    const bool needs_little = variant->source == ST_GPU_SOURCE_ROWS && pass->sorted_slots + pass->list_slots <= variant->workgroup;
    const uint32_t slots = pass->draws == 0 && needs_little ? variant->workgroup : larger(share, in_steps(pass->sorted_slots));
    variant->capacity = smaller(slots, slots_beside(composer, limit, variant));
}

/* The pass that selects the last `width` of the row's kept ranks from `count` columns or entries. */
static struct pass pass_of(const st_gpu_composer *composer, uint32_t source, uint32_t sink, uint32_t count, uint32_t width) {
    const uint32_t hi = smaller(composer->numbers.kept, count), lo = hi - smaller(width, hi);
    const st_gpu_filter_sizes sizes = st_gpu_filter_sizes_of(count, lo, hi);
    struct pass pass = {.variant = st_gpu_variant_of(composer, &st_gpu_filter_kernel),
                        .sorted_slots = smaller(width + 2 * ST_GPU_FILTER_SLACK, count),
                        .list_slots = (uint32_t)sizes.list_slots,
                        .draws = (uint32_t)sizes.draws};
    st_gpu_variant *variant = &pass.variant;
    variant->source = source;
    variant->sink = sink;
    variant->count_reads = source == ST_GPU_SOURCE_ROWS && composer->layout->count_reads;
    variant->unroll = 1;
    variant->options = composer->layout->quantiles != NULL ? ST_GPU_FILTER_QUANTILES : 0;
    uint32_t held = pass.draws > 0 || count > MIN_HELD * variant->workgroup ? MAX_HELD : MIN_HELD;
    if (pass.draws > 0) {
        variant->options |= ST_GPU_FILTER_SAMPLED | (sizes.is_two_sided ? ST_GPU_FILTER_TWO_SIDED : 0);
        variant->packed = source == ST_GPU_SOURCE_ROWS && composer->bits <= 32 && composer->layout->col_stride == 1;
        /* A step has a bit for each of a thread's elements. */
        variant->unroll = st_gpu_unroll(composer, composer->choice->tile, variant->packed && composer->bits == 8 ? 8 : ST_GPU_MOST_UNROLL);
        pass.min_sampled = larger(pass.draws, block_of(variant));
    }
    /* Workgroups smaller than a warp are for software drivers, where each held entry adds half a second to the compilation. */
    if (variant->workgroup < MAX_RUN) held = smaller(held, 2);
    variant->compact = smaller(st_gpu_unroll(composer, composer->choice->ctile, MAX_HELD), held);
    set_memory(composer, &pass);
    return pass;
}

/* Sets the parameters, and returns the variant for these numbers. */
static st_gpu_variant finish(const st_gpu_composer *composer, const struct pass *pass, st_gpu_numbers *numbers) {
    st_gpu_variant variant = pass->variant;
    const uint32_t draw_bits = pass->draws > 0 ? (uint32_t)__builtin_ctz(pass->draws) : 0;
    const struct parameters parameters = {pass->sorted_slots, pass->list_slots, draw_bits, pass->min_sampled, pass->piece_bits};
    ST_GPU_SET_OWN(numbers, parameters);
    if (pass->sorted_slots > variant.capacity) variant.options |= ST_GPU_FILTER_SORTED_SPILLS;
    if (pass->draws > 0 || spilled_slots(pass) > 0) variant.options |= ST_GPU_FILTER_LIST_SPILLS;
    const uint64_t threads = (uint64_t)numbers->rows * numbers->pieces * variant.workgroup;
    const bool is_crowded = threads > (uint64_t)st_gpu_units(composer->limits->units) * (ST_GPU_FILTER_RESIDENT / 2);
    if (!is_crowded || variant.source == ST_GPU_SOURCE_ENTRIES) return variant; /* a merge is too brief to be worth another kernel */
    /* With half the registers, more entries beside a sweep's state would spill. */
    variant.options |= ST_GPU_FILTER_FILLS_UNITS;
    if (pass->draws > 0) variant.compact = smaller(variant.compact, MIN_HELD);
    return variant;
}

static st_status compose_whole_rows(st_gpu_composer *composer, const struct pass *pass) {
    const st_status status = st_gpu_take_entries(composer, composer->rows * spilled_slots(pass));
    const st_gpu_variant variant = finish(composer, pass, &composer->numbers);
    return status == ST_OK ? st_gpu_add(composer, &variant, &composer->numbers, NULL) : status;
}

/* `join` is the pass for whole rows. Its list moves to scratch, where the pieces fill it. */
static st_status compose_lists(st_gpu_composer *composer, struct pass join, uint32_t pieces) {
    st_gpu_numbers *numbers = &composer->numbers;
    const uint32_t block = block_of(&join.variant);
    /* The pieces take turns in short runs, so they find about equally many candidates, but for a cluster in one block. */
    const uint32_t own_cols = composer->cols / pieces + 2 * block, ample = join.list_slots / pieces * 2 + block;
    join.list_slots = pieces * smaller(smaller(join.list_slots, ample), own_cols);
    join.min_sampled = larger(join.min_sampled, pieces * block);
    join.sorted_slots = larger(join.sorted_slots, join.variant.capacity);
    join.piece_bits = (uint32_t)__builtin_ctz(pieces);
    st_status status = st_gpu_take_entries(composer, composer->rows * spilled_slots(&join));
    const uint64_t piece_counts = composer->layout->quantiles != NULL ? 7 : 5; /* PIECE_COUNTS */
    if (status == ST_OK) status = st_gpu_take(composer, piece_counts * composer->rows * pieces, &numbers->picks_base);
    if (status != ST_OK) return status;

    st_gpu_numbers piece_numbers = *numbers;
    piece_numbers.pieces = piece_numbers.all_pieces = pieces;
    piece_numbers.source_base = join.sorted_slots - join.variant.capacity; /* where the first row's list begins, */
    piece_numbers.sink_base = (uint32_t)spilled_slots(&join);              /* and how far the next one is */
    st_gpu_variant piece = finish(composer, &join, &piece_numbers);
    piece.options = (piece.options & ~(uint32_t)(ST_GPU_FILTER_SORTED_SPILLS | ST_GPU_FILTER_MARKED)) | ST_GPU_FILTER_WRITES_LISTS;
    piece.sink = ST_GPU_SINK_ENTRIES;
    piece.capacity = 1;
    const bool is_small = join.draws <= piece.workgroup; /* as in token sampling, where the sample takes a large part of the time */
    piece.queue = smaller(piece.queue, is_small ? SAMPLED_BINS : 2 * SAMPLED_BINS);
    piece.compact = smaller(piece.compact, is_small ? 1 : MIN_HELD);
    status = st_gpu_add(composer, &piece, &piece_numbers, NULL);
    join.variant.options |= ST_GPU_FILTER_READS_LISTS;
    const st_gpu_variant variant = finish(composer, &join, numbers);
    return status == ST_OK ? st_gpu_add(composer, &variant, numbers, NULL) : status;
}

/* `numbers` has the pieces. Both passes spill to the same place. */
static st_status compose_merge(st_gpu_composer *composer, uint32_t sink, st_gpu_numbers *numbers) {
    const uint64_t rows = composer->rows, merged = (uint64_t)numbers->all_pieces * numbers->kept;
    const struct pass piece = pass_of(composer, ST_GPU_SOURCE_ROWS, ST_GPU_SINK_ENTRIES, numbers->piece_cols, numbers->kept);
    const struct pass merge = pass_of(composer, ST_GPU_SOURCE_ENTRIES, sink, (uint32_t)merged, numbers->width);
    const uint64_t by_pieces = numbers->all_pieces * spilled_slots(&piece), by_merge = spilled_slots(&merge);
    st_status status = st_gpu_take_entries(composer, rows * (merged + (by_pieces > by_merge ? by_pieces : by_merge)));
    if (status != ST_OK) return status;
    numbers->plane = composer->numbers.plane;
    numbers->room_base = (uint32_t)(rows * merged);
    st_gpu_variant variant = finish(composer, &piece, numbers);
    status = st_gpu_add_ranges(composer, &variant, numbers);
    numbers->pieces = 1;
    variant = finish(composer, &merge, numbers);
    return status == ST_OK ? st_gpu_add_last(composer, &variant, numbers) : status;
}

/*
 * Omitted NaNs only lower a window's ranks, so the sizes for a row without any suffice. The pieces of a row cannot select by themselves,
 * since no piece knows these ranks. They are cut as for a window in the middle.
 */
static st_status compose_quantile(st_gpu_composer *composer) {
    st_gpu_set_order(composer, 0);
    const uint32_t width = composer->numbers.width + (composer->numbers.flags & ST_GPU_NUMBERS_FIRST_EQUAL ? 1 : 0);
    const struct pass whole = pass_of(composer, ST_GPU_SOURCE_ROWS, ST_GPU_SINK_OUTPUTS, composer->cols, width);
    st_rank_request middle = *composer->request;
    middle.rows = composer->rows;
    middle.lo = middle.cols / 2;
    middle.hi = middle.lo + 1;
    const st_gpu_filter_split split = st_gpu_filter_split_of(&middle, composer->choice, composer->limits->units, 0);
    if (composer->range_cols < composer->cols) return st_fail(ST_E_CAPACITY, "the filter's quantiles need their row in one binding");
    return split.shares_sample && whole.draws > 0 ? compose_lists(composer, whole, (uint32_t)split.pieces)
                                                  : compose_whole_rows(composer, &whole);
}

static st_status compose_passes(st_gpu_composer *composer) {
    if (composer->layout->quantiles != NULL) return compose_quantile(composer);
    const uint32_t sink = composer->numbers.flags & ST_GPU_NUMBERS_UNSORTED ? ST_GPU_SINK_INDEXED : ST_GPU_SINK_OUTPUTS;
    const struct pass whole = pass_of(composer, ST_GPU_SOURCE_ROWS, sink, composer->cols, composer->numbers.width);
    st_rank_request request = *composer->request;
    request.rows = composer->rows;
    const st_gpu_filter_split split =
        st_gpu_filter_split_of(&request, composer->choice, composer->limits->units, composer->range_cols < composer->cols);
    if (split.shares_sample) return compose_lists(composer, whole, (uint32_t)split.pieces);
    st_gpu_numbers numbers = composer->numbers;
    if (split.pieces == 1 || !st_gpu_cut_row(composer, (uint32_t)split.pieces, numbers.kept, &numbers))
        return compose_whole_rows(composer, &whole);
    /* A merge reads as many entries of each piece as the row keeps. */
    if (numbers.piece_cols < numbers.kept || numbers.kept > ST_GPU_FILTER_MAX_RANKS)
        return st_fail(ST_E_CAPACITY, "the pieces of a row cannot keep %u entries each", numbers.kept);
    return compose_merge(composer, sink, &numbers);
}

static st_status compose(st_gpu_composer *composer) {
    /* Places in a row are counted in 32 bits, and a step may reach beyond its end. */
    if (composer->cols > INT32_MAX || composer->numbers.width > ST_GPU_FILTER_MAX_RANKS) return st_gpu_compose_as(composer, ST_MK_RADIX);
    const st_gpu_mark mark = st_gpu_mark_of(composer);
    st_gpu_composer attempt = *composer;
    attempt.numbers.chunk = composer->cols;
    const st_status status = compose_passes(&attempt);
    /* Radix selection needs next to no scratch, and its pieces need not hold what the row keeps. */
    return st_gpu_retries(composer, mark, status) ? st_gpu_compose_as(composer, ST_MK_RADIX) : status;
}

static const st_gpu_probe_shape probes[] = {
    {"topk/filter", ST_TOPK, 8, 5003, 100, .flags = ST_CASE_DEFAULT | ST_CASE_ALL_DTYPES},
    {"topk/filter-2pass", ST_BOTTOMK, 8, 20011, 33, .flags = ST_CASE_DEFAULT | ST_CASE_ALL_DTYPES | ST_PROBE_TWO_PASSES},
    {"topk/filter-merged", ST_TOPK, 8, 20011, 33, .flags = ST_PROBE_TWO_PASSES | ST_PROBE_LONG_PIECES | ST_PROBE_GPU_ONLY},
    {"topk/filter-merged-short", ST_TOPK, 8, 1201, 33, .flags = ST_PROBE_TWO_PASSES | ST_PROBE_GPU_ONLY},
    {"topk/filter-unsorted", ST_TOPK, 8, 20011, 2048, .flags = ST_CASE_DEFAULT | ST_PROBE_UNSORTED},
    {"topk/filter-limits", ST_TOPK, ST_GPU_LIMIT_ROWS, ST_GPU_LIMIT_COLS, ST_GPU_LIMIT_K, .flags = ST_CASE_DEFAULT | ST_PROBE_GPU_ONLY,
     .fill = st_gpu_fill_list_limits},
    {"median/filter", ST_MIDK, 8, 1201, 1, .flags = ST_CASE_DEFAULT},
    {"median/filter-sampled", ST_MIDK, 8, 20011, 1, .flags = ST_CASE_DEFAULT},
    {"median/filter-2pass", ST_MIDK, 8, 20011, 100, .flags = ST_CASE_DEFAULT | ST_PROBE_TWO_PASSES},
    {},
};

const st_gpu_method st_gpu_filter_method = {
    .name = "shared_filter",
    .mk = ST_MK_SHARED,
    .mkd = ST_MKD_FILTER,
    .traits = ST_METHOD_COUNTS_NAN | ST_METHOD_NO_SHARED_TILE,
    .splits = splits,
    .shared_bytes = shared_bytes,
    .size = size,
    .estimate = st_gpu_filter_ns,
    .compose = compose,
    .effects = {"threshold filter: bounds from a sample, one sweep, and a bucket sort", [ST_FIELD_TILE] = "loads per scan step",
                [ST_FIELD_CTILE] = "candidates per step of the bucket sort"},
    .explain = explain,
    .probes = probes,
    .mislead = st_gpu_mislead_filter,
};
