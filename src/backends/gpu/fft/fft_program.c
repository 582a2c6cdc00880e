/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * fft_program.c - builds the GPU program of an FFT: one axis at a time, with the lines (1-D slices) of each axis in batches.
 *
 * A batch takes one dispatch if its lines fit on chip. Longer lines take two or more, which pass data through scratch memory. Bluestein's
 * algorithm runs two such FFTs, forward and inverse, with a pointwise product in between.
 */
#include "gpu/fft/fft_program.h"

#include <math.h>
#include <stdlib.h>
#include <string.h>

#include "base/fail.h"
#include "gpu/fft/fft_workgroup.h"
#include "gpu_plan/kernel.h"

static void put_transform(st_gpu_text *text) {
    const st_gpu_variant *variant = text->variant;
    st_gpu_put_constant(text, "WG", variant->workgroup);
    st_gpu_put_constant(text, "UNROLL", variant->unroll);
    st_gpu_put_constant(text, "LANES", variant->lanes);
    st_gpu_put_constant(text, "WG_LEVELS", st_gpu_levels_of(variant->workgroup));
    st_gpu_put_constant(text, "LEVELS", st_gpu_levels_of(variant->unroll));
    st_gpu_put_constant(text, "LANE_LEVELS", st_gpu_levels_of(variant->lanes));
    st_gpu_put_constant(text, "HELD", variant->workgroup * variant->unroll);
    st_gpu_put_constant(text, "RADIX", variant->radix);
    st_gpu_put_constant(text, "SOURCE", variant->source);
    st_gpu_put_constant(text, "SINK", variant->sink);
    st_gpu_put_files(text, variant->packed ? "transform_numbers.wgsl transform_pairs.wgsl" : "transform_numbers.wgsl transform_words.wgsl");
    st_gpu_put_files(text, "element.wgsl transform_sides.wgsl");
}

/* Threads exchange numbers through shared memory or registers; or go factor by factor. Long real lines of even length are then unfolded. */
static const st_gpu_kernel by_memory = {
    .name = "transform", .write = put_transform, .files = "butterflies.wgsl exchange_memory.wgsl transform.wgsl"};
static const st_gpu_kernel by_lanes = {
    .name = "transform_lanes", .write = put_transform, .files = "butterflies.wgsl exchange_lanes.wgsl transform.wgsl"};
static const st_gpu_kernel by_factors = {.name = "transform_factors", .write = put_transform, .files = "factors.wgsl"};
static const st_gpu_kernel unfolding = {.name = "unfold", .write = put_transform, .files = "unfold.wgsl"};

/* The memory layout of the source or the destination of the lines along one axis. Offsets and strides count 32-bit words. */
typedef struct line_side {
    uint32_t place;                      /* ST_GPU_SIDE_* */
    uint64_t base;                       /* modulo 2^64 */
    int64_t strides[ST_VIEW_DIMENSIONS]; /* between adjacent lines, in each batch dimension */
    int64_t step, part;                  /* between a line's elements; from a real to its imaginary part (0: none) */
} line_side;

/* All lines along an axis. */
typedef struct axis_lines {
    const st_gpu_line *line;
    st_gpu_line_tables tables;
    st_gpu_team team;
    const st_choice *choice;
    int32_t dimensions; /* the number of batch dimensions, which enumerate the lines; the last has the smallest stride */
    int64_t extents[ST_VIEW_DIMENSIONS], count;
    line_side from, to;
    uint32_t read_flags, write_flags, read_count, write_count;
    int is_unfolded; /* real input is transformed as half as many complex numbers, and the spectrum is then unpacked */
    float scale;
} axis_lines;

typedef struct transform_composer {
    const st_fft_request *request;
    const st_gpu_limits *limits;
    const st_gpu_transform_layout *layout;
    st_gpu_program *program;
    /* The bytes at the start of scratch that hold the intermediate array between two axes. Scratch lines follow them. */
    uint64_t kept_bytes;
} transform_composer;

/* ---- dispatches ------------------------------------------------------------------------------------------------------- */

/* Appends a dispatch that processes `items` work items, `each` per workgroup. An `each` of 0 counts as 1. */
static st_status add_step(const transform_composer *composer, const st_gpu_variant *variant, const st_gpu_transform_numbers *numbers,
                          uint64_t items, uint32_t each) {
    const uint64_t groups = each < 2 ? items : (items + each - 1) / each, most = composer->limits->groups;
    if (items > UINT32_MAX || groups > most * most || composer->program->count == ST_GPU_MOST_STEPS)
        return st_fail(ST_E_CAPACITY, "%llu columns to transform exceed the dispatch limits", (unsigned long long)items);
    st_gpu_step *step = &composer->program->steps[composer->program->count++];
    memset(step, 0, sizeof *step);
    step->variant = *variant;
    step->groups[0] = (uint32_t)(groups < most ? groups : most);
    step->groups[1] = (uint32_t)((groups + step->groups[0] - 1) / step->groups[0]);
    /*
     * Bind only the arrays that the step accesses. Another array could be too small for one element of the type that the kernel declares.
     */
    if (variant->source == ST_GPU_SIDE_INPUT) step->input.bytes = composer->layout->input_bytes;
    if (variant->source == ST_GPU_SIDE_VALUES || variant->sink == ST_GPU_SIDE_VALUES) step->values.bytes = composer->layout->values_bytes;
    step->transform = *numbers;
    step->transform.groups_x = step->groups[0];
    step->transform.columns = (uint32_t)items;
    return ST_OK;
}

/*
 * Returns the scratch layout for the batch of lines [first, first + count). `region`, 0 or 1, selects one of two ping-pong buffers. The
 * lines are stored one after another or, if `across` is set, interleaved element by element.
 */
static line_side scratch_side(const transform_composer *composer, const axis_lines *all, uint32_t region, int64_t first, int64_t count,
                              int across) {
    const int64_t length = (int64_t)1 << all->line->levels, apart = across ? 2 : 2 * length;
    line_side made = {.place = ST_GPU_SIDE_SCRATCH, .step = across ? 2 * count : 2, .part = 1};
    made.base = composer->kept_bytes / 4 + (uint64_t)(region * 2 * length * count - first * apart);
    int64_t inner = apart;
    for (int32_t i = all->dimensions - 1; i >= 0; i--) {
        made.strides[i] = inner;
        inner *= all->extents[i];
    }
    return made;
}

static void set_sides(const axis_lines *all, const line_side *from, const line_side *to, st_gpu_transform_numbers *numbers) {
    numbers->dimensions = (uint32_t)all->dimensions;
    numbers->from_base = (uint32_t)from->base;
    numbers->from_step = (uint32_t)from->step;
    numbers->from_part = (uint32_t)from->part;
    numbers->to_base = (uint32_t)to->base;
    numbers->to_step = (uint32_t)to->step;
    numbers->to_part = (uint32_t)to->part;
    for (int32_t i = 0; i < all->dimensions; i++) {
        numbers->extra[i] = (uint32_t)all->extents[i];
        numbers->extra[ST_VIEW_DIMENSIONS + i] = (uint32_t)from->strides[i];
        numbers->extra[2 * ST_VIEW_DIMENSIONS + i] = (uint32_t)to->strides[i];
    }
}

/* Whether the stride between adjacent lines is smaller than the stride along a line, as for the columns of a row-major matrix. */
static int is_interleaved(const axis_lines *all, const line_side *side) {
    return all->dimensions > 0 && llabs(side->strides[all->dimensions - 1]) < llabs(side->step);
}

/* Whether every complex number is a (real, imaginary) pair of adjacent words that starts at an even offset. */
static int is_paired(const axis_lines *all, const line_side *side) {
    int64_t odd = (int64_t)(side->base & 1) | side->step | (side->part - 1);
    for (int32_t i = 0; i < all->dimensions; i++) odd |= side->strides[i];
    return side->part == 1 && (odd & 1) == 0;
}

static uint32_t passes_of(const st_gpu_line *line) {
    return line->levels <= line->pass_levels ? 1 : (line->levels + line->pass_levels - 1) / line->pass_levels;
}

/* Returns the number of FFT dispatches per batch. Bluestein's algorithm runs two FFTs, so it needs every pass twice. */
static uint32_t dispatches_of(const st_gpu_line *line) { return passes_of(line) * (st_gpu_is_chirp(line) ? 2 : 1); }

/*
 * Sets the pre- and post-processing of dispatch `number`. The first dispatch reads the input's format, and the last one scales the results
 * and writes the output's format. For Bluestein's algorithm, both also multiply by the chirp, and the last pass of the first FFT multiplies
 * by the filter.
 */
static void set_ends(const axis_lines *all, uint32_t number, uint32_t pass, st_gpu_transform_numbers *numbers) {
    const uint32_t passes = passes_of(all->line), last = dispatches_of(all->line) - 1;
    const int is_chirp = st_gpu_is_chirp(all->line);
    numbers->from_count = numbers->to_count = 1u << all->line->levels;
    numbers->scale = 1;
    if (number == 0) {
        numbers->from_count = all->read_count;
        numbers->flags |= all->read_flags | (is_chirp ? ST_GPU_TRANSFORM_READ_FACTORS : 0);
        numbers->from_factors = all->tables.chirp;
    }
    if (number < last && pass == passes - 1) {
        numbers->flags |= ST_GPU_TRANSFORM_WRITE_FACTORS;
        numbers->to_factors = all->tables.filter;
    }
    if (number == last) {
        numbers->to_count = all->write_count;
        numbers->scale = all->scale;
        numbers->flags |= all->write_flags | (is_chirp ? ST_GPU_TRANSFORM_WRITE_FACTORS | ST_GPU_TRANSFORM_WRITE_BACKWARDS : 0);
        numbers->to_factors = all->tables.chirp;
    }
}

static st_status add_unfolding(const transform_composer *composer, const axis_lines *all, int64_t first, int64_t count) {
    const st_gpu_variant variant = {.kernel = &unfolding,
                                    .bits = 32,
                                    .source = all->to.place,
                                    .sink = all->to.place,
                                    .workgroup = all->team.threads,
                                    .unroll = 1,
                                    .parts = 1,
                                    .packed = (uint32_t)is_paired(all, &all->to)};
    st_gpu_transform_numbers numbers = {.lines = (uint32_t)count,
                                        .first_line = (uint32_t)first,
                                        .halves = all->tables.halves,
                                        .flags = is_interleaved(all, &all->to) ? ST_GPU_TRANSFORM_LINES_ACROSS : 0,
                                        .scale = 1,
                                        .from_count = all->line->length,
                                        .to_count = all->line->length + 1};
    set_sides(all, &all->to, &all->to, &numbers);
    return add_step(composer, &variant, &numbers, (uint64_t)count * (all->line->length / 2 + 1), variant.workgroup);
}

/* Appends the dispatches that transform the batch of lines [first, first + count) by power-of-two FFTs. */
static st_status add_batch(const transform_composer *composer, const axis_lines *all, int64_t first, int64_t count) {
    const uint32_t passes = passes_of(all->line), dispatches = dispatches_of(all->line);
    const int at_once = dispatches == 1 && (all->team.lanes == 0 || all->line->levels == 0);
    const int across = passes > 1 && (is_interleaved(all, &all->to) || is_interleaved(all, &all->from));
    line_side from = all->from;
    st_status status = ST_OK;
    for (uint32_t number = 0, done = 0; number < dispatches && status == ST_OK; number++) {
        const uint32_t pass = number % passes, left = all->line->levels - done;
        const uint32_t levels = (left + passes - pass - 1) / (passes - pass), held = all->team.held;
        const line_side to = number + 1 == dispatches ? all->to : scratch_side(composer, all, number % 2, first, count, across);
        st_gpu_variant variant = {.kernel = all->team.lanes > 0 && levels > 0 ? &by_lanes : &by_memory,
                                  .bits = 32,
                                  .source = from.place,
                                  .sink = to.place,
                                  .workgroup = all->team.threads,
                                  .lanes = levels > 0 ? all->team.lanes : 0,
                                  .unroll = held >> levels > 0 ? 1u << levels : held,
                                  .parts = 1,
                                  .packed = (uint32_t)(is_paired(all, &from) && is_paired(all, &to)),
                                  .radix = (uint32_t)(all->choice->radix == 2 ? 2 : 4)};
        st_gpu_transform_numbers numbers = {.lines = (uint32_t)count,
                                            .first_line = (uint32_t)first,
                                            .levels = levels,
                                            .line_levels = all->line->levels,
                                            .done_levels = done,
                                            .root_levels = all->line->pass_levels,
                                            .roots = all->tables.roots,
                                            .fine_roots = all->tables.fine_roots,
                                            .halves = all->tables.halves};
        set_sides(all, &from, &to, &numbers);
        set_ends(all, number, pass, &numbers);
        if (all->is_unfolded && at_once) {
            numbers.flags |= ST_GPU_TRANSFORM_WRITE_UNFOLDED;
            numbers.to_count++;
        }
        if (across) numbers.flags |= ST_GPU_TRANSFORM_LINES_ACROSS;
        if (passes > 1 || is_interleaved(all, &from)) numbers.flags |= ST_GPU_TRANSFORM_READ_ACROSS;
        /* The first of several passes stores each column's results contiguously, so it needs this flag only for interleaved lines. */
        if (across || pass > 0 || (passes == 1 && is_interleaved(all, &to))) numbers.flags |= ST_GPU_TRANSFORM_WRITE_ACROSS;
        const uint64_t columns = (uint64_t)count << (all->line->levels - levels);
        status = add_step(composer, &variant, &numbers, columns, variant.workgroup * variant.unroll >> levels);
        done = pass + 1 == passes ? 0 : done + levels;
        from = to;
    }
    return status == ST_OK && all->is_unfolded && !at_once ? add_unfolding(composer, all, first, count) : status;
}

/*
 * Factors a length into radices, packs them into `packed` with four bits each, and returns their count. Pairs of twos become radix 4,
 * unless `radix` is 2.
 */
static uint32_t pack_factors(uint32_t length, int32_t radix, uint32_t packed[2]) {
    static const uint32_t factors[] = {7, 5, 4, 3, 2};
    uint32_t count = 0;
    for (size_t i = 0; i < sizeof factors / sizeof factors[0]; i++)
        for (; length % factors[i] == 0 && (factors[i] != 4 || radix != 2); length /= factors[i], count++)
            packed[count / 8] |= factors[i] << count % 8 * 4;
    return count;
}

/* Appends the single dispatch that transforms the batch of lines [first, first + count) by a mixed-radix FFT. */
static st_status add_factored(const transform_composer *composer, const axis_lines *all, int64_t first, int64_t count) {
    const st_gpu_variant variant = {.kernel = &by_factors,
                                    .bits = 32,
                                    .source = all->from.place,
                                    .sink = all->to.place,
                                    .workgroup = all->team.threads,
                                    .unroll = all->team.held,
                                    .parts = 1,
                                    .packed = (uint32_t)(is_paired(all, &all->from) && is_paired(all, &all->to))};
    st_gpu_transform_numbers numbers = {.lines = (uint32_t)count,
                                        .first_line = (uint32_t)first,
                                        .roots = all->tables.roots,
                                        .halves = all->tables.halves,
                                        .flags = all->read_flags | all->write_flags,
                                        .scale = all->scale,
                                        .from_count = all->read_count,
                                        .to_count = all->write_count + (all->is_unfolded ? 1 : 0)};
    set_sides(all, &all->from, &all->to, &numbers);
    numbers.levels = pack_factors(all->line->length, all->choice->radix, numbers.extra + 3 * ST_VIEW_DIMENSIONS);
    if (is_interleaved(all, &all->from)) numbers.flags |= ST_GPU_TRANSFORM_READ_ACROSS;
    if (is_interleaved(all, &all->to)) numbers.flags |= ST_GPU_TRANSFORM_WRITE_ACROSS;
    if (all->is_unfolded) numbers.flags |= ST_GPU_TRANSFORM_WRITE_UNFOLDED;
    uint32_t each = 1;
    while ((each + 1) * all->line->length <= variant.workgroup * variant.unroll / 2) each++;
    return add_step(composer, &variant, &numbers, (uint64_t)count, each);
}

/*
 * Splits the lines into choice->segments batches, and appends the dispatches of each. There are more batches if one would not fit in
 * scratch memory.
 */
static st_status add_lines(const transform_composer *composer, const axis_lines *all) {
    const uint32_t dispatches = dispatches_of(all->line), regions = dispatches < 3 ? dispatches - 1 : 2;
    /* The most batches per axis. The axes share the program's step limit equally, and a batch may need one extra step to unfold. */
    const int64_t most = ST_GPU_MOST_STEPS / composer->request->axis_count / (int64_t)(dispatches + 1);
    const int64_t wanted = all->choice->segments < 1 ? 1 : all->choice->segments < most ? all->choice->segments : most;
    const uint64_t line_bytes = ((uint64_t)8 << all->line->levels) * regions, bound = st_gpu_most_bound(composer->limits);
    const uint64_t room = bound > composer->kept_bytes ? bound - composer->kept_bytes : 0;
    int64_t batch = (all->count + wanted - 1) / wanted;
    if (line_bytes > 0 && (uint64_t)batch > room / line_bytes) batch = (int64_t)(room / line_bytes);
    if (batch == 0 || (all->count - 1) / batch >= most)
        return st_fail(ST_E_CAPACITY, "%lld lines of %u numbers do not fit scratch memory of %llu bytes", (long long)all->count,
                       all->line->length, (unsigned long long)room);
    const uint64_t bytes = composer->kept_bytes + (uint64_t)batch * line_bytes;
    if (bytes > composer->program->scratch_bytes) composer->program->scratch_bytes = bytes;
    st_status status = ST_OK;
    for (int64_t first = 0; first < all->count && status == ST_OK; first += batch) {
        const int64_t count = all->count - first < batch ? all->count - first : batch;
        status = all->line->by_factors ? add_factored(composer, all, first, count) : add_batch(composer, all, first, count);
    }
    return status;
}

/* ---- arrays and their axes ---------------------------------------------------------------------------------------------- */

typedef struct placed_array {
    uint32_t place;
    uint64_t base;
    int64_t strides[ST_VIEW_DIMENSIONS]; /* in words */
} placed_array;

static placed_array array_of(const st_view *view, int is_complex, uint32_t place, uint64_t base) {
    placed_array made = {.place = place, .base = base};
    for (int32_t i = 0; i < view->dimensions; i++) made.strides[i] = view->strides[i] * (is_complex ? 2 : 1);
    return made;
}

/* Returns a contiguous row-major layout in scratch for a complex array of the view's shape, and stores its size in *bytes. */
static placed_array packed_array(const st_view *view, uint64_t *bytes) {
    placed_array made = {.place = ST_GPU_SIDE_SCRATCH};
    int64_t words = 2;
    for (int32_t i = view->dimensions - 1; i >= 0; i--) {
        made.strides[i] = words;
        words *= view->extents[i];
    }
    *bytes = (uint64_t)words * 4;
    return made;
}

/*
 * Sets the base and the strides along `axis` of one side. Its elements are complex, or real (is_real), or pairs of consecutive reals that
 * are treated as one complex number (is_real and is_halved).
 */
static void set_along(const placed_array *array, int32_t axis, int is_real, int is_halved, line_side *side) {
    const int64_t stride = array->strides[axis];
    side->place = array->place;
    side->base = array->base;
    side->step = is_halved ? 2 * stride : stride;
    side->part = !is_real ? 1 : is_halved ? stride : 0;
}

/*
 * Sets the batch dimensions, which are all but `axis`, in order of decreasing absolute destination stride. Dimensions of extent 1 are
 * dropped, and two dimensions are merged if a single stride describes them on both sides.
 */
static void set_batch_dimensions(const st_view *view, int32_t axis, const placed_array *from, const placed_array *to, axis_lines *all) {
    int32_t order[ST_VIEW_DIMENSIONS], count = 0;
    all->count = 1;
    for (int32_t i = 0; i < view->dimensions; i++) {
        if (i == axis || view->extents[i] == 1) continue;
        int32_t at = count++;
        for (; at > 0 && llabs(to->strides[order[at - 1]]) < llabs(to->strides[i]); at--) order[at] = order[at - 1];
        order[at] = i;
        all->count *= view->extents[i];
    }
    for (int32_t i = 0; i < count; i++) {
        const int64_t extent = view->extents[order[i]], read = from->strides[order[i]], written = to->strides[order[i]];
        const int32_t before = all->dimensions - 1;
        if (before >= 0 && all->from.strides[before] == extent * read && all->to.strides[before] == extent * written)
            all->extents[before] *= extent;
        else
            all->extents[all->dimensions++] = extent;
        all->from.strides[all->dimensions - 1] = read;
        all->to.strides[all->dimensions - 1] = written;
    }
}

/* Returns the normalization factor for an FFT of this length: 1, 1 / length or 1 / sqrt(length). */
static float scale_of(const st_fft_request *request, int64_t length) {
    if (request->norm == ST_FFT_ORTHO) return (float)(1 / sqrt((double)length));
    return request->norm == (request->inverse ? ST_FFT_BACKWARD : ST_FFT_FORWARD) ? (float)(1 / (double)length) : 1;
}

static st_status add_axis(const transform_composer *composer, const st_gpu_transform_shape *shape, int32_t number, const st_choice *choice,
                          const placed_array *from, const placed_array *to) {
    const st_fft_request *request = composer->request;
    const int32_t axis = request->axes[number];
    const int is_real = request->form == ST_FFT_REAL && number == request->axis_count - 1;
    const int from_real = is_real && !request->inverse, to_real = is_real && request->inverse;
    const st_gpu_line *line = &shape->lines[number];
    const uint32_t length = line->length, swapped = request->inverse ? ST_GPU_TRANSFORM_READ_SWAPPED : 0;
    axis_lines all = {.line = line,
                      .tables = st_gpu_line_tables_of(shape, (uint32_t)number),
                      .team = st_gpu_team_of(choice, composer->limits),
                      .choice = choice,
                      .read_flags = swapped,
                      .write_flags = request->inverse ? ST_GPU_TRANSFORM_WRITE_SWAPPED : 0,
                      .read_count = length,
                      .write_count = from_real && !line->is_halved ? length / 2 + 1 : length,
                      .is_unfolded = from_real && line->is_halved,
                      .scale = scale_of(request, line->is_halved ? 2 * (int64_t)length : length)};
    if (from_real && line->is_halved) all.read_flags |= ST_GPU_TRANSFORM_READ_HALVED;
    if (to_real) all.read_flags |= line->is_halved ? ST_GPU_TRANSFORM_READ_FOLDED : ST_GPU_TRANSFORM_READ_MIRRORED;
    set_along(from, axis, from_real, from_real && line->is_halved, &all.from);
    set_along(to, axis, to_real, to_real && line->is_halved, &all.to);
    set_batch_dimensions(request->form == ST_FFT_REAL && !request->inverse ? &request->output : &request->input, axis, from, to, &all);
    return add_lines(composer, &all);
}

st_status st_gpu_compose_transform(const st_fft_request *request, const st_choice *choices, const st_gpu_limits *limits,
                                   const st_gpu_transform_layout *layout, st_gpu_program *program) {
    transform_composer composer = {.request = request, .limits = limits, .layout = layout, .program = program};
    const int to_real = request->form == ST_FFT_REAL && request->inverse, from_real = request->form == ST_FFT_REAL && !request->inverse;
    const uint64_t most = st_gpu_most_bound(limits),
                   bytes = layout->input_bytes > layout->values_bytes ? layout->input_bytes : layout->values_bytes;
    st_gpu_transform_shape shape;
    program->count = 0;
    program->scratch_bytes = 0;
    for (int32_t i = 0; i < request->input.dimensions; i++)
        if (request->input.extents[i] == 0) return ST_OK;
    if (bytes > most)
        return st_fail(ST_E_CAPACITY, "an array of %llu bytes does not fit a binding of %llu", (unsigned long long)bytes,
                       (unsigned long long)most);
    st_status status = st_gpu_transform_shape_of(request, choices, limits, &shape);
    const placed_array output = array_of(&request->output, !to_real, ST_GPU_SIDE_VALUES, layout->values_base);
    const placed_array input = array_of(&request->input, !from_real, layout->in_place ? ST_GPU_SIDE_VALUES : ST_GPU_SIDE_INPUT,
                                        layout->in_place ? layout->values_base : layout->input_base);
    /*
     * Intermediate results between axes normally go to the output. A real output is too small for these complex numbers, so they go to
     * scratch instead or, in place, overwrite the input.
     */
    placed_array between = output;
    if (to_real && request->axis_count > 1) between = layout->in_place ? input : packed_array(&request->input, &composer.kept_bytes);
    for (int32_t turn = 0; turn < request->axis_count && status == ST_OK; turn++) {
        const int32_t number = to_real ? turn : request->axis_count - 1 - turn;
        status = add_axis(&composer, &shape, number, &choices[number], turn == 0 ? &input : &between,
                          turn == request->axis_count - 1 ? &output : &between);
    }
    return status;
}
