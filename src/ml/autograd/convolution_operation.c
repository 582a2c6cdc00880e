/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * convolution_operation.c - direct 2-D convolution without im2col, vectorized across pixels.
 *
 * A band of image rows is copied once into a contiguous, zero-padded buffer. Each kernel element then reads the same buffer at a different
 * offset. For a 3 x 3 kernel and rows of 16, the second kernel row starts 16 elements later.
 *
 *   result        a b . .  c d . .            (the last positions of each row are invalid, and are dropped later)
 *   weight 0, 0   x0 x1 x2 x3  x4 x5 x6 x7    (a 2 x 2 output of a 3 x 3 kernel, in rows of 4)
 *   weight 0, 1   x1 x2 x3 x4  x5 x6 x7 x8
 *
 * A register therefore contains adjacent pixels, and is multiplied by one weight for each of several output channels. For a strided
 * convolution, each row is deinterleaved first, and the same scheme applies.
 *
 * The input gradient is a convolution of the output gradient with the flipped kernel. The weight gradient is a sum over pixels, vectorized
 * across output channels. It splits the images into GROUPS groups and adds their sums in order, so the thread count does not affect it.
 *
 * With many channels, convolution_by_outputs.c computes the result and the input gradient faster, and convolution_weight_panels.c the
 * weight gradient.
 */
#include <string.h>

#include "autograd/convolution.h"
#include "autograd/device/placement.h"
#include "autograd/higher_order.h"
#include "autograd/padded_planes.h"
#include "base/fp_env.h"
#include "tensor/pieces.h"
#include "tensor/strided_matmul_kernels.h"

enum { GROUPS = 8, BAND_BYTES = 1 << 17, MANY_PIXELS = 128 };

st_convolution st_convolution_of(const st_tape *tape, const st_value *x, const st_value *weight, const st_value *y,
                                 struct st_convolution_params params) {
    const int64_t *in = x->tensor.shape, *by = weight->tensor.shape, *out = y->tensor.shape;
    return (st_convolution){.tape = tape,
                            .kernels = st_image_kernels_for(tape->resources->isa, tape->options.dtype),
                            .images = (size_t)in[0],
                            .channels = (size_t)in[1],
                            .height = (size_t)in[2],
                            .width = (size_t)in[3],
                            .outputs = (size_t)out[1],
                            .rows = (size_t)by[2],
                            .cols = (size_t)by[3],
                            .out_height = (size_t)out[2],
                            .out_width = (size_t)out[3],
                            .stride = (size_t)params.stride,
                            .padding = (size_t)params.padding,
                            .groups = (size_t)params.groups,
                            .x_image = (size_t)(in[1] * in[2] * in[3]),
                            .y_image = (size_t)(out[1] * out[2] * out[3]),
                            .size = tape->size,
                            .x = x->tensor.elements,
                            .weight = weight->tensor.elements};
}

/* ---- filters, and the inner loop that applies them -------------------------------------------------------------------- */

/*
 * A convolution's weights, packed for the SIMD kernel. Each of the `results` output channels is a sum of `terms` products. Term t reads the
 * padded copy of the input starting at element offsets[t].
 */
typedef struct filter {
    size_t results, terms, *offsets;
    char *weights;
} filter;

/* Maps a result into planes of height x width: it starts at row `top` and column `left`, and advances by `stride`. */
typedef struct destination {
    size_t height, width, stride;
    int64_t top, left;
    int add;
    char *to;
} destination;

/*
 * Returns the first output channel of block number `block`. The `results` channels are split evenly into blocks of at most kernels->rows,
 * which is the number of channels that the SIMD kernel computes at once.
 */
static size_t block_begin(const st_convolution *c, size_t results, size_t block) {
    return st_part_begin(block, st_parts_of(results, c->kernels->rows), results);
}

/*
 * Copies the weights into by->weights in the order in which the SIMD kernel reads them: by block, then term, then output channel. The
 * weight for a term of output channel r is element r * step + at[term] of the weight tensor.
 */
static void pack_filter(const st_convolution *c, const filter *by, size_t step, const size_t *at) {
    const size_t blocks = st_parts_of(by->results, c->kernels->rows);
    char *to = by->weights;
    for (size_t block = 0; block < blocks; block++) {
        const size_t first = block_begin(c, by->results, block), end = block_begin(c, by->results, block + 1);
        for (size_t term = 0; term < by->terms; term++)
            for (size_t result = first; result < end; result++, to += c->size)
                if (c->size == sizeof(float)) /* a memcpy of a constant size is inlined */
                    memcpy(to, c->weight + (result * step + at[term]) * sizeof(float), sizeof(float));
                else
                    memcpy(to, c->weight + (result * step + at[term]) * sizeof(double), sizeof(double));
    }
}

/* NOLINTBEGIN(bugprone-macro-parentheses): a type cannot stand in parentheses. */
#define DEFINE_ADD_APART(NAME, REAL)                                                                                                       \
    static void add_apart_##NAME(size_t count, const REAL *sums, REAL *to, size_t step) {                                                  \
        for (size_t i = 0; i < count; i++) to[i * step] += sums[i];                                                                        \
    }
/* NOLINTEND(bugprone-macro-parentheses) */
DEFINE_ADD_APART(f32, float)
DEFINE_ADD_APART(f64, double)

static void write_row(const st_convolution *c, const destination *to, size_t count, const char *sums, char *line) {
    if (to->stride == 1 && !to->add)
        memcpy(line, sums, count * c->size);
    else if (to->stride == 1)
        c->tape->kernels->add_scaled(count, 1, sums, line, 1);
    else if (c->size == sizeof(float))
        add_apart_f32(count, (const void *)sums, (void *)line, to->stride);
    else
        add_apart_f64(count, (const void *)sums, (void *)line, to->stride);
}

/*
 * Writes `count` computed planes of lines x cols elements to the destination, starting at its channel `first`. In `sums`, rows are `pitch`
 * elements apart, and planes are `stride` elements apart. Elements that fall outside the destination are skipped.
 */
static void write_results(const st_convolution *c, const destination *to, size_t first, size_t count, size_t lines, size_t cols,
                          const char *sums, size_t pitch, size_t stride) {
    const size_t begin = to->left < 0 ? st_parts_of((size_t)-to->left, to->stride) : 0;
    const int64_t room = (int64_t)to->width - to->left;
    const size_t end = room > 0 ? st_min(cols, st_parts_of((size_t)room, to->stride)) : 0;
    const int64_t at = to->left + (int64_t)(begin * to->stride);
    for (size_t result = 0; begin < end && result < count; result++)
        for (size_t line = 0; line < lines; line++) {
            /* A negative row wraps around to a huge one, so a single comparison checks both bounds. */
            const uint64_t row = (uint64_t)(to->top + (int64_t)(line * to->stride));
            if (row < to->height)
                write_row(c, to, end - begin, sums + (result * stride + line * pitch + begin) * c->size,
                          to->to + (((first + result) * to->height + row) * to->width + (size_t)at) * c->size);
        }
}

/*
 * Computes lines x cols pixels of every output channel, and writes them to `to`. `from` is the padded copy of the input, whose rows are
 * `pitch` elements apart. `start` has the initial value of each channel's sums: its bias, or 0. `sums` is scratch memory.
 */
static void convolve(const st_convolution *c, const filter *by, size_t lines, size_t cols, size_t pitch, const char *from,
                     const char *start, const destination *to, char *sums) {
    const size_t tile = 2 * c->kernels->lanes, places = (lines - 1) * pitch + cols, stride = st_parts_of(places, tile) * tile;
    const size_t blocks = st_parts_of(by->results, c->kernels->rows);
    for (size_t block = 0; block < blocks; block++) {
        const size_t first = block_begin(c, by->results, block), count = block_begin(c, by->results, block + 1) - first;
        for (size_t place = 0; place < places; place += tile)
            c->kernels->convolve(count, by->terms, by->offsets, by->weights + first * by->terms * c->size, from + place * c->size,
                                 start + first * c->size, sums + place * c->size, stride);
        write_results(c, to, first, count, lines, cols, sums, pitch, stride);
    }
}

/* These return sizes in bytes, rounded up to cache lines: of a filter's index arrays and weights, and of convolve's scratch `sums`. */
static size_t filter_bytes(const st_convolution *c, size_t results, size_t terms) {
    return st_whole_lines(terms * 2 * sizeof(size_t)) + st_whole_lines(results * terms * c->size);
}
static size_t sums_bytes(const st_convolution *c, size_t lines, size_t pitch) {
    return st_whole_lines(c->kernels->rows * (lines * pitch + 2 * c->kernels->lanes) * c->size);
}

/* Returns the number of rows per band, such that `all` rows of line_bytes each split evenly into bands of up to about BAND_BYTES. */
static size_t band_of(size_t all, size_t line_bytes) { return st_parts_of(all, st_parts_of(all, BAND_BYTES / (line_bytes + 1) + 1)); }

/* ---- forward ---------------------------------------------------------------------------------------------------------- */

typedef struct forward {
    st_convolution c;
    filter by;
    /*
     * The layout of the padded copy of one phase of a band. With stride s, phase (i, j) consists of every s-th row from row i, and every
     * s-th column from column j.
     */
    st_padded_planes copy;
    size_t row_phases, col_phases, band, bands;
    const char *start;
    char *y, *workspaces;
    size_t copy_bytes, workspace;
} forward;

static void convolve_band(void *argument, int64_t item, int32_t worker) {
    const forward *f = argument;
    const st_convolution *c = &f->c;
    const size_t image = (size_t)item / f->bands, first = (size_t)item % f->bands * f->band;
    const char *x = c->x + image * c->x_image * c->size;
    char *seen = f->workspaces + (size_t)worker * f->workspace, *to = seen;
    st_padded_planes copy = f->copy;
    for (size_t i = 0; i < f->row_phases; i++)
        for (size_t j = 0; j < f->col_phases; j++, to += copy.planes * copy.lines * copy.pitch * c->size) {
            copy.top = (int64_t)(first * c->stride + i) - (int64_t)c->padding;
            copy.left = (int64_t)j - (int64_t)c->padding;
            st_copy_planes(&copy, c->size, x, to);
        }
    memset(to, 0, 2 * c->kernels->lanes * c->size);
    const destination result = {
        .height = c->out_height, .width = c->out_width, .stride = 1, .top = (int64_t)first, .to = f->y + image * c->y_image * c->size};
    convolve(c, &f->by, st_min(f->band, c->out_height - first), c->out_width, copy.pitch, seen, f->start, &result, seen + f->copy_bytes);
}

/* Builds the forward filter in `memory`. Its terms are in the weight tensor's own order: input channel, kernel row, kernel column. */
static void open_filter(forward *f, char *memory) {
    const st_convolution *c = &f->c;
    const size_t plane = f->copy.lines * f->copy.pitch;
    f->by.offsets = (size_t *)(void *)memory;
    f->by.weights = memory + st_whole_lines(f->by.terms * 2 * sizeof(size_t));
    size_t term = 0, *at = f->by.offsets + f->by.terms;
    for (size_t channel = 0; channel < c->channels; channel++)
        for (size_t i = 0; i < c->rows; i++)
            for (size_t j = 0; j < c->cols; j++, term++) {
                const size_t phase = i % c->stride * f->col_phases + j % c->stride;
                f->by.offsets[term] = (phase * c->channels + channel) * plane + i / c->stride * f->copy.pitch + j / c->stride;
                at[term] = term;
            }
    pack_filter(c, &f->by, f->by.terms, at);
}

/* A 1 x 1 convolution is a matrix product with the image as channels x pixels, and needs no copy. */
static int multiply_images(st_tape *tape, const st_convolution *c, const char *bias, char *y) {
    const size_t places = c->height * c->width;
    for (size_t plane = 0; bias != NULL && plane < c->images * c->outputs; plane++)
        tape->kernels->fill(places, st_number_at(tape, bias, plane % c->outputs),
                            y + (plane / c->outputs * c->y_image + plane % c->outputs * places) * c->size, 0);
    const st_product product = {.dtype = tape->options.dtype,
                                .add = bias != NULL,
                                .batches = c->images,
                                .rows = c->outputs,
                                .cols = places,
                                .terms = c->channels,
                                .a = {c->weight, c->channels, 1, 0},
                                .b = {c->x, places, 1, c->x_image},
                                .out = y,
                                .out_row = places,
                                .out_batch = c->y_image};
    return st_multiply(tape, "conv2d", &product);
}

int st_convolve_group(st_tape *tape, const st_convolution *c, const char *bias, char *y) {
    if (c->rows * c->cols * c->stride == 1 && c->padding == 0 && c->height * c->width >= MANY_PIXELS)
        return multiply_images(tape, c, bias, y);
    if (st_is_better_by_outputs(c)) return st_convolve_by_outputs(tape, c, bias, y);
    forward whole = {.c = *c, .y = y}, *const f = &whole;
    f->by = (filter){.results = c->outputs, .terms = c->channels * c->rows * c->cols};
    f->row_phases = st_min(c->stride, c->rows);
    f->col_phases = st_min(c->stride, c->cols);
    const size_t phases = f->row_phases * f->col_phases, pitch = c->out_width + (c->cols - 1) / c->stride;
    f->band = band_of(c->out_height, phases * c->channels * pitch * c->size);
    f->bands = st_parts_of(c->out_height, f->band);
    f->copy = (st_padded_planes){.planes = c->channels,
                                 .height = c->height,
                                 .width = c->width,
                                 .lines = f->band + (c->rows - 1) / c->stride,
                                 .pitch = pitch,
                                 .stride = c->stride,
                                 .line_run = 1,
                                 .run = 1};
    f->copy_bytes = st_whole_lines((phases * c->channels * f->copy.lines * pitch + 2 * c->kernels->lanes) * c->size);
    f->workspace = f->copy_bytes + sums_bytes(c, f->band, pitch);
    const size_t filter_size = filter_bytes(c, c->outputs, f->by.terms), start_size = st_whole_lines(c->outputs * c->size);
    char *memory = st_tape_alloc(tape, "conv2d", filter_size + start_size + (size_t)st_tape_workers(tape)->threads * f->workspace);
    if (memory == NULL) return 0;
    open_filter(f, memory);
    f->start = memory + filter_size;
    f->workspaces = memory + filter_size + start_size;
    if (bias != NULL)
        memcpy(memory + filter_size, bias, c->outputs * c->size);
    else
        memset(memory + filter_size, 0, c->outputs * c->size);
    st_resources_run(st_tape_workers(tape), (int64_t)(c->images * f->bands), convolve_band, f);
    st_tape_free(tape, memory);
    return 1;
}

/* ---- the input gradient ----------------------------------------------------------------------------------------------- */

/*
 * The state for computing the input gradient. With stride s, input row R * s + i - padding contributed to output row R through kernel row
 * i, to output row R - 1 through kernel row i + s, and so on. So for each phase i < s, the gradient of these input rows is a stride-1
 * convolution of the output gradient with kernel rows i, i + s, ... The same holds for columns. first_line is the first R for which some
 * phase falls inside the image.
 */
typedef struct to_images {
    st_convolution c;
    filter *by; /* one for each phase */
    st_padded_planes copy;
    size_t row_phases, col_phases, first_line, first_col, lines, cols, band, bands;
    const char *start; /* zeros */
    char *dx, *workspaces;
    size_t copy_bytes, workspace;
    int add;
} to_images;

static void backward_to_band(void *argument, int64_t item, int32_t worker) {
    const to_images *f = argument;
    const st_convolution *c = &f->c;
    const size_t image = (size_t)item / f->bands, first = (size_t)item % f->bands * f->band;
    char *seen = f->workspaces + (size_t)worker * f->workspace;
    st_padded_planes copy = f->copy;
    copy.top += (int64_t)first;
    st_copy_planes(&copy, c->size, c->dy + image * c->y_image * c->size, seen);
    memset(seen + copy.planes * copy.lines * copy.pitch * c->size, 0, 2 * c->kernels->lanes * c->size);
    for (size_t i = 0; i < f->row_phases; i++)
        for (size_t j = 0; j < f->col_phases; j++) {
            const destination result = {.height = c->height,
                                        .width = c->width,
                                        .stride = c->stride,
                                        .top = (int64_t)((f->first_line + first) * c->stride + i) - (int64_t)c->padding,
                                        .left = (int64_t)(f->first_col * c->stride + j) - (int64_t)c->padding,
                                        .add = f->add,
                                        .to = f->dx + image * c->x_image * c->size};
            convolve(c, &f->by[i * f->col_phases + j], st_min(f->band, f->lines - first), f->cols, copy.pitch, seen, f->start, &result,
                     seen + f->copy_bytes);
        }
}

/*
 * Builds the filter of phase (i, j) in `memory`, from kernel rows i, i + stride, ... and columns j, j + stride, ... Returns the address
 * after the filter.
 */
static char *open_phase(const to_images *f, size_t i, size_t j, char *memory) {
    const st_convolution *c = &f->c;
    const size_t rows = st_parts_of(c->rows - i, c->stride), cols = st_parts_of(c->cols - j, c->stride);
    const size_t last_row = (c->rows - 1) / c->stride, last_col = (c->cols - 1) / c->stride;
    filter *by = &f->by[i * f->col_phases + j];
    *by = (filter){.results = c->channels, .terms = c->outputs * rows * cols, .offsets = (size_t *)(void *)memory};
    by->weights = memory + st_whole_lines(by->terms * 2 * sizeof(size_t));
    size_t term = 0, *at = by->offsets + by->terms;
    for (size_t output = 0; output < c->outputs; output++)
        for (size_t row = 0; row < rows; row++)
            for (size_t col = 0; col < cols; col++, term++) {
                by->offsets[term] = (output * f->copy.lines + last_row - row) * f->copy.pitch + last_col - col;
                at[term] = (output * c->channels * c->rows + i + row * c->stride) * c->cols + j + col * c->stride;
            }
    pack_filter(c, by, c->rows * c->cols, at);
    return memory + filter_bytes(c, c->channels, by->terms);
}

void st_convolve_group_back(st_tape *tape, const st_convolution *c, char *dx, int add) {
    to_images whole = {.c = *c, .dx = dx, .add = add}, *const f = &whole;
    const size_t last_row = (c->rows - 1) / c->stride, last_col = (c->cols - 1) / c->stride;
    f->row_phases = st_min(c->stride, c->rows);
    f->col_phases = st_min(c->stride, c->cols);
    f->first_line = f->first_col = c->padding / c->stride;
    f->lines = (c->height - 1 + c->padding) / c->stride + 1 - f->first_line;
    f->cols = (c->width - 1 + c->padding) / c->stride + 1 - f->first_col;
    const size_t phases = f->row_phases * f->col_phases, pitch = f->cols + last_col;
    f->band = band_of(f->lines, c->outputs * pitch * c->size);
    f->bands = st_parts_of(f->lines, f->band);
    f->copy = (st_padded_planes){.planes = c->outputs,
                                 .height = c->out_height,
                                 .width = c->out_width,
                                 .lines = f->band + last_row,
                                 .pitch = pitch,
                                 .stride = 1,
                                 .line_run = 1,
                                 .run = 1,
                                 .top = (int64_t)f->first_line - (int64_t)last_row,
                                 .left = (int64_t)f->first_col - (int64_t)last_col};
    f->copy_bytes = st_whole_lines((c->outputs * f->copy.lines * pitch + 2 * c->kernels->lanes) * c->size);
    f->workspace = f->copy_bytes + sums_bytes(c, f->band, pitch);
    const size_t start_size = st_whole_lines(c->channels * c->size), list_size = st_whole_lines(phases * sizeof(filter));
    size_t filters = 0;
    for (size_t i = 0; i < f->row_phases; i++)
        for (size_t j = 0; j < f->col_phases; j++)
            filters += filter_bytes(c, c->channels, c->outputs * st_parts_of(c->rows - i, c->stride) * st_parts_of(c->cols - j, c->stride));
    char *memory = st_tape_alloc(tape, "conv2d", list_size + start_size + filters + (size_t)st_tape_workers(tape)->threads * f->workspace);
    if (memory == NULL) return;
    char *next = memory + list_size + start_size;
    f->by = (filter *)(void *)memory;
    f->start = memory + list_size;
    memset(memory + list_size, 0, start_size);
    for (size_t i = 0; i < f->row_phases; i++)
        for (size_t j = 0; j < f->col_phases; j++) next = open_phase(f, i, j, next);
    f->workspaces = next;
    for (size_t image = 0; c->stride > 1 && !add && image < c->images; image++)
        memset(dx + image * c->x_image * c->size, 0, c->channels * c->height * c->width * c->size);
    st_resources_run(st_tape_workers(tape), (int64_t)(c->images * f->bands), backward_to_band, f);
    st_tape_free(tape, memory);
}

/* ---- the weight gradient ---------------------------------------------------------------------------------------------- */

typedef struct to_weights {
    st_convolution c;
    const st_product_kernels *transpose_kernels;
    st_padded_planes copy;
    size_t band, bands, groups;
    size_t lanes; /* the number of output channels, rounded up to a multiple of the SIMD width */
    char *sums;   /* each group's partial weight gradient, indexed as [group][kernel row][kernel column][input channel][lane] */
    char *workspaces;
    size_t copy_bytes, workspace;
    double *bias_sums; /* each group's partial bias gradient, indexed as [group][output channel]; NULL if the bias needs no gradient */
} to_weights;

/* Transposes a matrix: to[col][row] = from[row][col]. Each row of the result is padded with zeros to to_stride elements. */
static void transpose(const to_weights *f, size_t rows, size_t cols, const char *from, size_t stride, char *to, size_t to_stride) {
    if (rows < to_stride) memset(to, 0, cols * to_stride * f->c.size);
    st_transpose_matrix(f->transpose_kernels, f->c.size, rows, cols, from, stride, to, to_stride);
}

static void correlate_band(const to_weights *f, size_t lines, const char *x, const char *dy, char *sums) {
    const st_convolution *c = &f->c;
    const size_t run = c->cols * c->channels, tiles = st_parts_of(run, c->kernels->rows), line = f->copy.pitch * c->channels;
    for (size_t lane = 0; lane < f->lanes; lane += 2 * c->kernels->lanes)
        for (size_t row = 0; row < c->rows; row++)
            for (size_t tile = 0; tile < tiles; tile++) {
                const size_t first = st_part_begin(tile, tiles, run), count = st_part_begin(tile + 1, tiles, run) - first;
                c->kernels->correlate(count, f->lanes - lane > c->kernels->lanes ? 2 : 1, lines, c->out_width,
                                      x + (row * line + first) * c->size, f->copy.line_run * line, f->copy.run * c->channels,
                                      dy + lane * c->size, f->lanes, sums + ((row * run + first) * f->lanes + lane) * c->size, f->lanes);
            }
}

static void backward_through_group(void *argument, int64_t group, int32_t worker) {
    const to_weights *f = argument;
    const st_convolution *c = &f->c;
    const size_t items = c->images * f->bands, places = c->out_height * c->out_width;
    char *copy = f->workspaces + (size_t)worker * f->workspace, *transposed = copy + f->copy_bytes,
         *dy_transposed = transposed + f->copy_bytes;
    char *sums = f->sums + (size_t)group * c->rows * c->cols * c->channels * f->lanes * c->size;
    memset(sums, 0, c->rows * c->cols * c->channels * f->lanes * c->size);
    for (size_t output = 0; f->bias_sums != NULL && output < c->outputs; output++) f->bias_sums[(size_t)group * c->outputs + output] = 0;
    for (size_t item = st_part_begin((size_t)group, f->groups, items); item < st_part_begin((size_t)group + 1, f->groups, items); item++) {
        const size_t image = item / f->bands, first = item % f->bands * f->band, lines = st_min(f->band, c->out_height - first);
        const char *dy = c->dy + (image * c->y_image + first * c->out_width) * c->size;
        st_padded_planes by = f->copy;
        by.top += (int64_t)(first * c->stride);
        st_copy_planes(&by, c->size, c->x + image * c->x_image * c->size, copy);
        if (c->channels > 1) transpose(f, c->channels, by.lines * by.pitch, copy, by.lines * by.pitch, transposed, c->channels);
        transpose(f, c->outputs, lines * c->out_width, dy, places, dy_transposed, f->lanes);
        correlate_band(f, lines, c->channels > 1 ? transposed : copy, dy_transposed, sums);
        for (size_t output = 0; f->bias_sums != NULL && output < c->outputs; output++)
            f->bias_sums[(size_t)group * c->outputs + output] +=
                c->tape->kernels->sum(lines * c->out_width, dy + output * places * c->size);
    }
}

/* Sums the groups' partial gradients, and writes or adds them to dw, in the weight tensor's layout, and to db. Either may be NULL. */
static void gather_groups(const to_weights *f, char *dw, int add_dw, char *db, int add_db) {
    const st_convolution *c = &f->c;
    const st_real_kernels *kernels = c->tape->kernels;
    const size_t squares = c->rows * c->cols, count = squares * c->channels * f->lanes;
    for (size_t group = 1; group < f->groups; group++) kernels->add_scaled(count, 1, f->sums + group * count * c->size, f->sums, 1);
    for (size_t output = 0; dw != NULL && output < c->outputs; output++)
        for (size_t channel = 0; channel < c->channels; channel++)
            for (size_t square = 0; square < squares; square++, dw += c->size) {
                const char *sum = f->sums + ((square * c->channels + channel) * f->lanes + output) * c->size;
                if (c->size == sizeof(float))
                    *(float *)(void *)dw = (add_dw ? *(float *)(void *)dw : 0) + *(const float *)(const void *)sum;
                else
                    *(double *)(void *)dw = (add_dw ? *(double *)(void *)dw : 0) + *(const double *)(const void *)sum;
            }
    for (size_t output = 0; db != NULL && output < c->outputs; output++) {
        double sum = 0;
        for (size_t group = 0; group < f->groups; group++) sum += f->bias_sums[group * c->outputs + output];
        kernels->fill(1, sum, db + output * c->size, add_db);
    }
}

void st_convolve_group_for_weights(st_tape *tape, const st_convolution *c, char *dw, int add_dw, char *db, int add_db) {
    to_weights whole = {.c = *c}, *const f = &whole;
    const size_t line_run = st_min(c->stride, c->rows), run = st_min(c->stride, c->cols), pitch = (c->out_width - 1) * run + c->cols;
    f->transpose_kernels = st_product_kernels_for(tape->resources->isa);
    f->lanes = st_parts_of(c->outputs, c->kernels->lanes) * c->kernels->lanes;
    f->band = band_of(c->out_height, (2 * c->channels * line_run * pitch + f->lanes * c->out_width) * c->size);
    f->bands = st_parts_of(c->out_height, f->band);
    f->groups = st_min(c->images * f->bands, GROUPS);
    f->copy = (st_padded_planes){.planes = c->channels,
                                 .height = c->height,
                                 .width = c->width,
                                 .lines = (f->band - 1) * line_run + c->rows,
                                 .pitch = pitch,
                                 .stride = c->stride,
                                 .line_run = line_run,
                                 .run = run,
                                 .top = -(int64_t)c->padding,
                                 .left = -(int64_t)c->padding};
    f->copy_bytes = st_whole_lines(c->channels * f->copy.lines * pitch * c->size);
    f->workspace = 2 * f->copy_bytes + st_whole_lines(f->band * c->out_width * f->lanes * c->size);
    const size_t sums = st_whole_lines(f->groups * c->rows * c->cols * c->channels * f->lanes * c->size);
    const size_t bias_sums = st_whole_lines(f->groups * c->outputs * sizeof(double));
    char *memory = st_tape_alloc(tape, "conv2d", sums + bias_sums + (size_t)st_tape_workers(tape)->threads * f->workspace);
    if (memory == NULL) return;
    f->sums = memory;
    f->bias_sums = db != NULL ? (double *)(void *)(memory + sums) : NULL;
    f->workspaces = memory + sums + bias_sums;
    st_resources_run(st_tape_workers(tape), (int64_t)f->groups, backward_through_group, f);
    gather_groups(f, dw, add_dw, db, add_db);
    st_tape_free(tape, memory);
}

/* ---- the operation ---------------------------------------------------------------------------------------------------- */

static void back_conv2d(st_value *value) {
    st_convolution c = st_convolution_of(value->tape, value->inputs[0], value->inputs[1], value, value->params.convolution);
    int add_dw, add_db, add_dx;
    c.dy = value->gradient.elements;
    char *dw = st_gradient_of(value, 1, &add_dw), *db = st_gradient_of(value, 2, &add_db);
    st_convolve_for_weights(value->tape, &c, dw, add_dw, db, add_db);
    char *dx = st_gradient_of(value, 0, &add_dx);
    if (dx != NULL) st_convolve_back(value->tape, &c, dx, add_dx);
}

static const st_operation conv2d_operation = {.name = "conv2d", .back = back_conv2d, .rule = st_conv2d_rule};

st_value *st_value_grouped_conv2d(st_value *x, st_value *weight, st_value *bias, int64_t stride, int64_t padding, int64_t groups) {
    ST_PLAIN_FLOATS;
    st_tape *tape;
    st_value *result, *const inputs[] = {x, weight, bias};
    if (!st_inputs_fused("conv2d", 2, 3, inputs, 0, &tape, &result)) return result;
    const int64_t *in = x->tensor.shape, *by = weight->tensor.shape;
    if (groups < 1 || (x->tensor.axes == 4 && weight->tensor.axes == 4 && (in[1] % groups != 0 || by[0] % groups != 0)))
        return st_tape_set_error(tape, "conv2d", ST_E_ARGUMENT, "%lld groups; their number must divide the channels and the outputs",
                                 (long long)groups);
    if (x->tensor.axes != 4 || weight->tensor.axes != 4 || in[1] / groups != by[1] || by[2] < 1 || by[3] < 1)
        return st_tape_set_error(
            tape, "conv2d", ST_E_ARGUMENT,
            "x is %s and weight %s; expected images x channels x height x width, and outputs x channels x rows x columns",
            ST_SHAPE_OF(&x->tensor), ST_SHAPE_OF(&weight->tensor));
    if (bias != NULL && (bias->tensor.axes != 1 || bias->tensor.shape[0] != by[0]))
        return st_tape_set_error(tape, "conv2d", ST_E_ARGUMENT, "bias is %s; weight has %lld outputs", ST_SHAPE_OF(&bias->tensor),
                                 (long long)by[0]);
    if (stride < 1 || padding < 0 || stride > INT32_MAX || padding > INT32_MAX)
        return st_tape_set_error(tape, "conv2d", ST_E_ARGUMENT, "stride %lld, padding %lld; a stride is at least 1, a padding at least 0",
                                 (long long)stride, (long long)padding);
    const int64_t room[] = {in[2] + 2 * padding - by[2], in[3] + 2 * padding - by[3]};
    if (room[0] < 0 || room[1] < 0)
        return st_tape_set_error(tape, "conv2d", ST_E_ARGUMENT, "the %lld x %lld kernel is larger than the padded image", (long long)by[2],
                                 (long long)by[3]);
    const int64_t shape[] = {in[0], by[0], room[0] / stride + 1, room[1] / stride + 1};
    result = st_record(tape, &conv2d_operation, 3, inputs, 0, 4, shape);
    result->reads = ST_READS_FACTORS;
    if (st_is_error_value(result) || st_count_of(result) == 0) return result;
    result->params.convolution = (struct st_convolution_params){stride, padding, groups};
    if (result->device != NULL && st_run_on_device(&st_device_conv2d, result, 3, inputs)) return st_result_or_error(result);
    const st_convolution c = st_convolution_of(tape, x, weight, result, result->params.convolution);
    return st_convolve(tape, &c, bias != NULL ? bias->tensor.elements : NULL, result->tensor.elements) ? st_finish(result)
                                                                                                       : st_abandon_result(result);
}

st_value *st_value_conv2d(st_value *x, st_value *weight, st_value *bias, int64_t stride, int64_t padding) {
    return st_value_grouped_conv2d(x, weight, bias, stride, padding, 1);
}
