/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* gpu_source.c - a variant's WGSL: constants, then the texts that its kernel is made of. */
#include <ctype.h>
#include <stdio.h>
#include <string.h>

#include "base/fail.h"
#include "device/gpu_filter_sizes.h"
#include "gpu/fft_workgroup.h"
#include "gpu/gpu_kernels.h"
#include "gpu/gpu_program.h"
#include "gpu/wgsl_origin.h"

enum { MOST_TEXTS = 6 };

/* How a kernel's results leave it. */
enum way { WAY_OWN, WAY_OUTPUTS, WAY_BUFFER, WAY_COLLECT, WAY_QUEUE, WAY_TRANSFORM };

/* Kernels, with the texts that no other part of a variant asks for. Texts may use each other in any order. */
static const struct {
    const char *name;
    enum way way;
    const char *texts[MOST_TEXTS];
} kernels[] = {
    [ST_GPU_KERNEL_FILTER] = {"filter",
                              WAY_OUTPUTS,
                              {st_wgsl_slots, st_wgsl_buckets, st_wgsl_locate, st_wgsl_bucket_sort, st_wgsl_sampled_window, st_wgsl_entry}},
    [ST_GPU_KERNEL_HELD_ROW] = {"held_row", WAY_OUTPUTS, {st_wgsl_held_row, st_wgsl_entry}},
    [ST_GPU_KERNEL_BITONIC] = {"bitonic", WAY_BUFFER, {st_wgsl_visits, st_wgsl_sweep, st_wgsl_bitonic, st_wgsl_entry}},
    [ST_GPU_KERNEL_ROOM_BITONIC] = {"room_bitonic",
                                    WAY_OUTPUTS,
                                    {st_wgsl_histogram, st_wgsl_buffer, st_wgsl_sort, st_wgsl_room_bitonic, st_wgsl_entry}},
    [ST_GPU_KERNEL_RADIX] = {"radix", WAY_COLLECT, {st_wgsl_digits, st_wgsl_radix, st_wgsl_entry}},
    [ST_GPU_KERNEL_WIDE_DIGITS] = {"wide_digits",
                                   WAY_OWN,
                                   {st_wgsl_histogram, st_wgsl_digits, st_wgsl_wide, st_wgsl_wide_digits, st_wgsl_entry}},
    [ST_GPU_KERNEL_WIDE_WINDOWS] = {"wide_windows", WAY_OWN, {st_wgsl_histogram, st_wgsl_digits, st_wgsl_wide, st_wgsl_wide_windows}},
    [ST_GPU_KERNEL_WIDE_NARROW] = {"wide_narrow",
                                   WAY_OWN,
                                   {st_wgsl_histogram, st_wgsl_digits, st_wgsl_wide, st_wgsl_wide_narrow, st_wgsl_entry}},
    [ST_GPU_KERNEL_WIDE_COUNT] = {"wide_count",
                                  WAY_OWN,
                                  {st_wgsl_histogram, st_wgsl_digits, st_wgsl_wide, st_wgsl_wide_count, st_wgsl_entry}},
    [ST_GPU_KERNEL_WIDE_COLLECT] = {"wide_collect", WAY_COLLECT, {st_wgsl_digits, st_wgsl_wide, st_wgsl_wide_collect, st_wgsl_entry}},
    [ST_GPU_KERNEL_ROOM_SORT] = {"room_sort", WAY_OUTPUTS, {st_wgsl_histogram, st_wgsl_places, st_wgsl_room_sort, st_wgsl_entry}},
    [ST_GPU_KERNEL_SORT_COUNT] = {"sort_count", WAY_OWN, {st_wgsl_histogram, st_wgsl_wide_sort, st_wgsl_sort_count, st_wgsl_entry}},
    [ST_GPU_KERNEL_SORT_SCAN] = {"sort_scan", WAY_OWN, {st_wgsl_wide_sort, st_wgsl_sort_scan, st_wgsl_entry}},
    [ST_GPU_KERNEL_SORT_SCATTER] = {"sort_scatter",
                                    WAY_OUTPUTS,
                                    {st_wgsl_histogram, st_wgsl_places, st_wgsl_wide_sort, st_wgsl_sort_scatter, st_wgsl_entry}},
    [ST_GPU_KERNEL_NETWORK] = {"network", WAY_OUTPUTS, {st_wgsl_quantile_ranks, st_wgsl_thread_windows, st_wgsl_network}},
    [ST_GPU_KERNEL_BISECTION] = {"bisection", WAY_OUTPUTS, {st_wgsl_quantile_ranks, st_wgsl_thread_windows, st_wgsl_bisection}},
    [ST_GPU_KERNEL_PICK] = {"pick", WAY_OWN, {st_wgsl_pick, st_wgsl_entry}},
    [ST_GPU_KERNEL_QUEUE_HEAP] = {"queue_heap", WAY_QUEUE, {st_wgsl_visits, st_wgsl_queue, st_wgsl_queue_heap, st_wgsl_queue_sweep}},
    [ST_GPU_KERNEL_QUEUE_BITONIC] = {"queue_bitonic",
                                     WAY_QUEUE,
                                     {st_wgsl_visits, st_wgsl_queue, st_wgsl_queue_bitonic, st_wgsl_queue_sweep}},
    [ST_GPU_KERNEL_HEAP] = {"heap", WAY_BUFFER, {st_wgsl_visits, st_wgsl_heap, st_wgsl_entry}},
    [ST_GPU_KERNEL_KWAY] = {"kway", WAY_BUFFER, {st_wgsl_visits, st_wgsl_kway, st_wgsl_entry}},
    [ST_GPU_KERNEL_NAN_ROW] = {"nan_row", WAY_OWN, {st_wgsl_nan, st_wgsl_nan_row, st_wgsl_entry}},
    [ST_GPU_KERNEL_NAN_COLUMN] = {"nan_column", WAY_OWN, {st_wgsl_nan, st_wgsl_nan_column, st_wgsl_entry}},
    [ST_GPU_KERNEL_BAND_COUNT] = {"band_count", WAY_OWN, {st_wgsl_band, st_wgsl_band_count, st_wgsl_entry}},
    [ST_GPU_KERNEL_BAND_WRITE] = {"band_write",
                                  WAY_OWN,
                                  {st_wgsl_band, st_wgsl_band_sweep, st_wgsl_band_outputs, st_wgsl_band_write, st_wgsl_entry}},
    [ST_GPU_KERNEL_BAND_ROOM] = {"band_room", WAY_OWN, {st_wgsl_band, st_wgsl_band_sweep, st_wgsl_band_room, st_wgsl_entry}},
    [ST_GPU_KERNEL_BAND_MOVE] = {"band_move", WAY_OWN, {st_wgsl_band_outputs, st_wgsl_band_move, st_wgsl_entry}},
    [ST_GPU_KERNEL_BAND_SCAN] = {"band_scan", WAY_OWN, {st_wgsl_band_scan}},
    [ST_GPU_KERNEL_VIEW] = {"view", WAY_OWN, {st_wgsl_element, st_wgsl_view}},
    [ST_GPU_KERNEL_MERGE] = {"merge", WAY_OWN, {st_wgsl_merge}},
    [ST_GPU_KERNEL_TRANSFORM] = {"transform",
                                 WAY_TRANSFORM,
                                 {st_wgsl_transform_sides, st_wgsl_butterflies, st_wgsl_exchange_memory, st_wgsl_transform}},
    [ST_GPU_KERNEL_TRANSFORM_LANES] = {"transform_lanes",
                                       WAY_TRANSFORM,
                                       {st_wgsl_transform_sides, st_wgsl_butterflies, st_wgsl_exchange_lanes, st_wgsl_transform}},
    [ST_GPU_KERNEL_FACTORS] = {"transform_factors", WAY_TRANSFORM, {st_wgsl_transform_sides, st_wgsl_factors}},
    [ST_GPU_KERNEL_UNFOLD] = {"unfold", WAY_TRANSFORM, {st_wgsl_transform_sides, st_wgsl_unfold}},
    [ST_GPU_KERNEL_INTERPOLATE] = {"interpolate", WAY_OWN, {NULL}},
    [ST_GPU_KERNEL_STRIDED_COPY] = {"strided_copy", WAY_OWN, {NULL}},
};

const char *st_gpu_kernel_name(uint32_t kernel) { return kernels[kernel].name; }

const char *st_gpu_pass_suffix(const st_gpu_variant *variant) {
    if (kernels[variant->kernel].way == WAY_TRANSFORM) return ""; /* whose source and sink are arrays */
    if (variant->source == ST_GPU_SOURCE_ENTRIES || (variant->options & ST_GPU_FILTER_READS_LISTS)) return "_merge";
    return variant->sink == ST_GPU_SINK_ENTRIES ? "_pieces" : "";
}

/* How many of a kernel's own texts stay: a sweep written by hand stands on them, and takes the place of the others. */
static int texts_of(const st_gpu_variant *variant) {
    if (!variant->by_hand) return MOST_TEXTS;
    return variant->kernel == ST_GPU_KERNEL_QUEUE_HEAP ? 2 : variant->kernel == ST_GPU_KERNEL_WIDE_DIGITS ? 3 : 1;
}

struct writer {
    char *text;
    size_t capacity, length;
};

static void put(struct writer *writer, const char *bytes, size_t count) {
    if (writer->length + count < writer->capacity) memcpy(writer->text + writer->length, bytes, count);
    writer->length += count;
}

static void put_constant(struct writer *writer, const char *name, uint32_t value) {
    char line[64];
    const int length = snprintf(line, sizeof line, "const %s = %uu;\n", name, value);
    put(writer, line, (size_t)length);
}

static void put_flag(struct writer *writer, const char *name, uint32_t value) {
    char line[64];
    const int length = snprintf(line, sizeof line, "const %s = %s;\n", name, value != 0 ? "true" : "false");
    put(writer, line, (size_t)length);
}

static void put_number(struct writer *writer, uint32_t number) {
    char digits[16];
    put(writer, digits, (size_t)snprintf(digits, sizeof digits, "%u", number));
}

/* A line with its every $ replaced by a number, and its every $$ by that of its partner. */
static void put_numbered(struct writer *writer, const char *line, size_t length, uint32_t number, uint32_t partner) {
    for (size_t i = 0; i < length; i++)
        if (line[i] != '$') {
            put(writer, line + i, 1);
        } else if (i + 1 < length && line[i + 1] == '$') {
            put_number(writer, partner);
            i++;
        } else {
            put_number(writer, number);
        }
}

/* A line once for each comparator of Batcher's merge exchange network (Knuth, TAOCP 3, 5.2.2 M), with its two inputs as $ and $$. */
static void put_network(struct writer *writer, const char *line, size_t length, uint32_t inputs) {
    const size_t start = writer->length;
    uint32_t top = 1;
    while (2 * top < inputs) top *= 2;
    for (uint32_t p = top; p > 0; p /= 2)
        for (uint32_t q = 2 * top; q > p; q /= 2) {
            const uint32_t distance = q == 2 * top ? p : q - p, bit = q == 2 * top ? 0 : p;
            for (uint32_t i = 0; i + distance < inputs; i++) {
                if ((i & p) != bit) continue;
                if (writer->length > start) put(writer, "\t", 1);
                put_numbered(writer, line, length, i, i + distance);
            }
        }
}

/* "@apart D " or "": the D, a digit, else 0. */
static uint32_t distance_of(const char *line) {
    static const char apart[] = "@apart ";
    return strncmp(line, apart, sizeof apart - 1) == 0 ? (uint32_t)(line[sizeof apart - 1] - '0') : 0;
}

/*
 * A text line by line; a line behind "@each " is written once for each element that a thread reads in a step of a sweep, behind
 * "@compact " in a step of a compaction, behind "@queue " for each entry of a lane's queue, behind "@each 4 " a digit's times, behind
 * "@apart 2 " for each two elements, $ and $$, whose numbers differ by 2 in one bit, and behind "@network " for each comparator that
 * sorts them. WGSL has no way to ask for loads side by side, or for arrays in registers, but to write them so.
 * Repetitions begin with a tab, so that wgsl_origin.h can count the file's lines.
 */
static void put_text(struct writer *writer, const st_gpu_variant *variant, const char *text) {
    static const char each[] = "@each ", compact[] = "@compact ", queue[] = "@queue ", network[] = "@network ";
    while (*text != '\0') {
        const char *end = strchr(text, '\n');
        const size_t length = end == NULL ? strlen(text) : (size_t)(end - text) + 1, indent = strspn(text, " ");
        const char *line = text + indent;
        const uint32_t apart = distance_of(line);
        const size_t start = writer->length;
        uint32_t times = 1;
        if (apart > 0) {
            times = variant->unroll;
            line += sizeof "@apart 2 " - 1;
        } else if (strncmp(line, each, sizeof each - 1) == 0 && isdigit((unsigned char)line[sizeof each - 1])) {
            times = (uint32_t)(line[sizeof each - 1] - '0');
            line += sizeof "@each 4 " - 1;
        } else if (strncmp(line, each, sizeof each - 1) == 0) {
            times = variant->unroll;
            line += sizeof each - 1;
        } else if (strncmp(line, compact, sizeof compact - 1) == 0) {
            times = variant->compact;
            line += sizeof compact - 1;
        } else if (strncmp(line, queue, sizeof queue - 1) == 0) {
            times = variant->queue;
            line += sizeof queue - 1;
        } else if (strncmp(line, network, sizeof network - 1) == 0) {
            times = 0;
            line += sizeof network - 1;
            put_network(writer, line, (size_t)(text + length - line), variant->unroll);
        }
        for (uint32_t i = 0; i < times; i++) {
            if (apart > 0 && ((i & apart) != 0 || i + apart >= times)) continue;
            if (writer->length > start) put(writer, "\t", 1);
            put_numbered(writer, line, (size_t)(text + length - line), i, i + apart);
        }
        if (writer->length == start) put(writer, "\n", 1);
        text += length;
    }
}

/* What takes a kernel's results to where the variant's sink is. */
static void put_sink(struct writer *writer, const st_gpu_variant *variant) {
    const enum way way = kernels[variant->kernel].way;
    const int outputs = variant->sink == ST_GPU_SINK_OUTPUTS, buffer = way == WAY_BUFFER || (way == WAY_COLLECT && outputs);
    if (way != WAY_OWN && (outputs || variant->sink == ST_GPU_SINK_INDEXED)) put_text(writer, variant, st_wgsl_outputs);
    if (way == WAY_BUFFER || way == WAY_COLLECT) put_text(writer, variant, st_wgsl_histogram);
    if (buffer) {
        put_text(writer, variant, st_wgsl_buffer);
        put_text(writer, variant, st_wgsl_sort);
        put_text(writer, variant, outputs ? st_wgsl_sink_outputs : st_wgsl_sink_entries);
    }
    if (way == WAY_QUEUE) put_text(writer, variant, outputs ? st_wgsl_queue_outputs : st_wgsl_queue_entries);
    if (way == WAY_COLLECT) {
        static const char *const collectors[] = {[ST_GPU_SINK_OUTPUTS] = st_wgsl_collect_buffer,
                                                 [ST_GPU_SINK_INDEXED] = st_wgsl_collect_outputs,
                                                 [ST_GPU_SINK_ROOM] = st_wgsl_collect_room};
        put_text(writer, variant, st_wgsl_collect);
        put_text(writer, variant, collectors[variant->sink]);
    }
}

static void put_transform(struct writer *writer, const st_gpu_variant *variant) {
    put_constant(writer, "WG_LEVELS", st_gpu_levels_of(variant->workgroup));
    put_constant(writer, "LEVELS", st_gpu_levels_of(variant->unroll));
    put_constant(writer, "LANE_LEVELS", st_gpu_levels_of(variant->lanes));
    put_constant(writer, "HELD", variant->workgroup * variant->unroll);
    put_constant(writer, "RADIX", variant->radix);
    put_constant(writer, "SOURCE", variant->source);
    put_constant(writer, "SINK", variant->sink);
    put_text(writer, variant, st_wgsl_transform_numbers);
    put_text(writer, variant, variant->packed ? st_wgsl_transform_pairs : st_wgsl_transform_words);
    put_text(writer, variant, st_wgsl_element);
}

static void put_filter(struct writer *writer, const st_gpu_variant *variant) {
    put(writer, ST_WGSL_GENERATED, strlen(ST_WGSL_GENERATED));
    put_constant(writer, "BINS", variant->queue);
    put_constant(writer, "RESIDENT_THREADS", ST_GPU_FILTER_RESIDENT / (variant->options & ST_GPU_FILTER_FILLS_UNITS ? 1u : 2u));
    put_flag(writer, "SAMPLED", variant->options & ST_GPU_FILTER_SAMPLED);
    put_flag(writer, "TWO_SIDED", variant->options & ST_GPU_FILTER_TWO_SIDED);
    put_flag(writer, "LIST_SPILLS", variant->options & ST_GPU_FILTER_LIST_SPILLS);
    put_flag(writer, "SORTED_SPILLS", variant->options & ST_GPU_FILTER_SORTED_SPILLS);
    put_flag(writer, "WRITES_LISTS", variant->options & ST_GPU_FILTER_WRITES_LISTS);
    put_flag(writer, "READS_LISTS", variant->options & ST_GPU_FILTER_READS_LISTS);
    put_flag(writer, "BY_COLUMN", variant->sink == ST_GPU_SINK_INDEXED);
    put_flag(writer, "MARKED", variant->options & ST_GPU_FILTER_MARKED);
    put_flag(writer, "QUANTILES", variant->options & ST_GPU_FILTER_QUANTILES);
    put_text(writer, variant, st_wgsl_quantile_ranks);
    put_text(writer, variant, st_wgsl_filter_quantiles);
    put_text(writer, variant, st_wgsl_column_marks);
    put_text(writer, variant, st_wgsl_sample);
    put_text(writer, variant, st_wgsl_piece_lists);
    put_text(writer, variant, variant->packed ? st_wgsl_step_words : st_wgsl_step_items);
    put_text(writer, variant, variant->sink == ST_GPU_SINK_ENTRIES ? st_wgsl_deliver_entries : st_wgsl_deliver_outputs);
}

/* What a selection's keys are, and where they come from and go to. */
static void put_selection(struct writer *writer, const st_gpu_variant *variant) {
    put_constant(writer, "BITS", variant->bits);
    put_constant(writer, "CAPACITY", variant->capacity);
    put_constant(writer, "STEP", variant->unroll * variant->workgroup);
    put_constant(writer, "COMPACT", variant->compact);
    put_constant(writer, "QUEUE", variant->queue);
    put_constant(writer, "PARTS", variant->parts);
    put_flag(writer, "COUNT_READS", variant->count_reads);
    put_flag(writer, "WINDOWED", variant->windowed);
    put_text(writer, variant, st_wgsl_numbers);
    put_text(writer, variant, variant->bits == 64 ? st_wgsl_keys_two : st_wgsl_keys_one);
    put_text(writer, variant, st_wgsl_parts);
    put_text(writer, variant, variant->source == ST_GPU_SOURCE_ENTRIES ? st_wgsl_source_entries : st_wgsl_source_rows);
    put_sink(writer, variant);
    if (variant->kernel == ST_GPU_KERNEL_FILTER) put_filter(writer, variant);
    if (variant->kernel == ST_GPU_KERNEL_NETWORK)
        put_text(writer, variant, variant->capacity > 0 ? st_wgsl_network_staged : st_wgsl_network_direct);
}

st_status st_gpu_source(const st_gpu_variant *variant, char *text, size_t capacity, size_t *length) {
    struct writer writer = {text, capacity, 0};
    put_constant(&writer, "WG", variant->workgroup);
    put_constant(&writer, "UNROLL", variant->unroll);
    put_constant(&writer, "LANES", variant->lanes);
    if (kernels[variant->kernel].way == WAY_TRANSFORM)
        put_transform(&writer, variant);
    else
        put_selection(&writer, variant);
    for (int i = 0; i < texts_of(variant) && kernels[variant->kernel].texts[i] != NULL; i++) {
        const char *own = kernels[variant->kernel].texts[i];
        if (own == st_wgsl_digits) put_text(&writer, variant, st_wgsl_quantile_ranks);
        put_text(&writer, variant, own);
    }
    *length = writer.length;
    if (writer.length >= capacity)
        return st_fail(ST_E_CAPACITY, "the kernel's text has %zu bytes, the buffer %zu", writer.length, capacity);
    text[writer.length] = '\0';
    return ST_OK;
}
