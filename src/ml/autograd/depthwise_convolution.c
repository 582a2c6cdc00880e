/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * depthwise_convolution.c - convolutions in which each group has one input channel, vectorized across groups.
 *
 * A band of as many planes as a register has lanes is transposed, so that each pixel is one register. Strides and narrow images then cost
 * nothing extra, and the padding is skipped, not stored. If a group has several outputs, these take turns. Every sum has a fixed order, so
 * the number of threads does not affect the result.
 */
#include <string.h>

#include "autograd/convolution.h"
#include "tensor/strided_matmul_kernels.h"

enum { BAND_BYTES = 1 << 16, MIN_BAND = 8 };

typedef struct work {
    const st_convolution *c;
    const st_product_kernels *transposing;
    size_t multiplier, taps, blocks; /* outputs of a group; elements of a window; registers of groups */
    size_t band, bands;              /* rows of y at a time, or of dx */
    st_tap_span *spans;
    const char *bias;
    char *out, *bias_out; /* y, dx, or the gradients of weight and bias */
    int add, adds_to_bias;
    char *workspaces;
    size_t x_bytes, y_bytes, weight_bytes, workspace;
} work;

/* The transposed rows of one image, and of `count` groups from `first` on. */
typedef struct piece {
    size_t image, first, count, x_row, y_row;
    st_depthwise_band band;
    char *x, *y, *weights;
} piece;

/* The outputs o for which o * stride + shift is from `begin` to below `end`. */
static st_tap_span outputs_within(const st_convolution *c, int64_t shift, int64_t begin, int64_t end, size_t outputs) {
    const size_t first = begin > shift ? st_parts_of((size_t)(begin - shift), c->stride) : 0;
    const size_t last = end > shift ? st_min(outputs, st_parts_of((size_t)(end - shift), c->stride)) : 0;
    return (st_tap_span){first, last > first ? last - first : 0};
}

static piece piece_of(const work *w, int32_t worker, size_t image, size_t block) {
    const st_convolution *c = w->c;
    char *memory = w->workspaces + (size_t)worker * w->workspace;
    return (piece){.image = image,
                   .first = block * c->kernels->lanes,
                   .count = st_min(c->kernels->lanes, c->groups - block * c->kernels->lanes),
                   .band = {.width = c->width,
                            .out_width = c->out_width,
                            .rows = c->rows,
                            .cols = c->cols,
                            .stride = c->stride,
                            .padding = c->padding,
                            .spans = w->spans},
                   .x = memory,
                   .y = memory + w->x_bytes,
                   .weights = memory + w->x_bytes + w->y_bytes};
}

/* Gives a piece a band of y, and the rows of x that it reads. */
static void cover_outputs(const work *w, piece *p, size_t band) {
    const st_convolution *c = w->c;
    p->y_row = band * w->band;
    p->band.out_height = st_min(w->band, c->out_height - p->y_row);
    const int64_t top = (int64_t)(p->y_row * c->stride) - (int64_t)c->padding;
    const int64_t end = top + (int64_t)((p->band.out_height - 1) * c->stride + c->rows);
    p->x_row = top > 0 ? st_min((size_t)top, c->height) : 0;
    p->band.height = end > 0 ? st_min((size_t)end, c->height) - p->x_row : 0;
    p->band.top = top - (int64_t)p->x_row;
}

/* Gives a piece a band of x, and the rows of y that read it. */
static void cover_inputs(const work *w, piece *p, size_t band) {
    const st_convolution *c = w->c;
    p->x_row = band * w->band;
    p->band.height = st_min(w->band, c->height - p->x_row);
    const int64_t begin = (int64_t)p->x_row, padding = (int64_t)c->padding;
    const st_tap_span rows = outputs_within(c, -padding, begin + 1 - (int64_t)c->rows, begin + (int64_t)p->band.height, c->out_height);
    p->y_row = rows.count > 0 ? rows.first : 0;
    p->band.out_height = rows.count;
    p->band.top = (int64_t)(p->y_row * c->stride) - padding - begin;
}

/* ---- between planes, which are `stride` elements apart, and lanes ---- */

static void to_lanes(const work *w, const piece *p, size_t elements, const char *planes, size_t stride, char *lanes) {
    const st_convolution *c = w->c;
    if (p->count < c->kernels->lanes) memset(lanes, 0, elements * c->kernels->lanes * c->size);
    if (elements > 0) st_transpose_matrix(w->transposing, c->size, p->count, elements, planes, stride, lanes, c->kernels->lanes);
}

static void to_planes(const work *w, const piece *p, size_t elements, const char *lanes, char *planes, size_t stride) {
    st_transpose_matrix(w->transposing, w->c->size, elements, p->count, lanes, w->c->kernels->lanes, planes, stride);
}

static size_t x_offset(const work *w, const piece *p) {
    const st_convolution *c = w->c;
    return (p->image * c->x_image + (p->first * c->height + p->x_row) * c->width) * c->size;
}

/* `own` counts the outputs of a group. */
static size_t y_offset(const work *w, const piece *p, size_t own) {
    const st_convolution *c = w->c;
    return (p->image * c->y_image + ((p->first * w->multiplier + own) * c->out_height + p->y_row) * c->out_width) * c->size;
}

static size_t y_stride(const work *w) { return w->multiplier * w->c->out_height * w->c->out_width; }

static void load_x(const work *w, const piece *p, const char *x) {
    to_lanes(w, p, p->band.height * w->c->width, x + x_offset(w, p), w->c->height * w->c->width, p->x);
}

static void load_dy(const work *w, const piece *p, size_t own) {
    to_lanes(w, p, p->band.out_height * w->c->out_width, w->c->dy + y_offset(w, p, own), y_stride(w), p->y);
}

/* The bias follows the weights. */
static void load_weights(const work *w, const piece *p, size_t own) {
    const st_convolution *c = w->c;
    const size_t output = p->first * w->multiplier + own;
    char *bias = p->weights + w->taps * c->kernels->lanes * c->size;
    to_lanes(w, p, w->taps, c->weight + output * w->taps * c->size, w->multiplier * w->taps, p->weights);
    if (w->bias != NULL)
        to_lanes(w, p, 1, w->bias + output * c->size, w->multiplier, bias);
    else
        memset(bias, 0, c->kernels->lanes * c->size);
}

/* ---- work items ---- */

static void convolve_band(void *argument, int64_t item, int32_t worker) {
    const work *w = argument;
    piece p = piece_of(w, worker, (size_t)item / w->bands / w->blocks, (size_t)item / w->bands % w->blocks);
    cover_outputs(w, &p, (size_t)item % w->bands);
    load_x(w, &p, w->c->x);
    for (size_t own = 0; own < w->multiplier; own++) {
        load_weights(w, &p, own);
        w->c->kernels->depthwise(ST_DEPTHWISE_FORWARD, &p.band, p.x, p.y, p.weights);
        to_planes(w, &p, p.band.out_height * w->c->out_width, p.y, w->out + y_offset(w, &p, own), y_stride(w));
    }
}

static void backward_to_band(void *argument, int64_t item, int32_t worker) {
    const work *w = argument;
    const st_convolution *c = w->c;
    piece p = piece_of(w, worker, (size_t)item / w->bands / w->blocks, (size_t)item / w->bands % w->blocks);
    cover_inputs(w, &p, (size_t)item % w->bands);
    if (w->add)
        load_x(w, &p, w->out);
    else
        memset(p.x, 0, p.band.height * c->width * c->kernels->lanes * c->size);
    for (size_t own = 0; own < w->multiplier; own++) {
        load_weights(w, &p, own);
        load_dy(w, &p, own);
        c->kernels->depthwise(ST_DEPTHWISE_TO_IMAGE, &p.band, p.x, p.y, p.weights);
    }
    to_planes(w, &p, p.band.height * c->width, p.x, w->out + x_offset(w, &p), c->height * c->width);
}

/* Adds up the bands in double precision. */
static void backward_to_block(void *argument, int64_t item, int32_t worker) {
    const work *w = argument;
    const st_convolution *c = w->c;
    const size_t own = (size_t)item % w->multiplier, lanes = c->kernels->lanes, count = (w->taps + 1) * lanes;
    piece p = piece_of(w, worker, 0, (size_t)item / w->multiplier);
    double *totals = (double *)(void *)(p.weights + w->weight_bytes);
    memset(totals, 0, count * sizeof *totals);
    for (p.image = 0; p.image < c->images; p.image++)
        for (size_t band = 0; band < w->bands; band++) {
            cover_outputs(w, &p, band);
            load_x(w, &p, c->x);
            load_dy(w, &p, own);
            memset(p.weights, 0, count * c->size);
            c->kernels->depthwise(ST_DEPTHWISE_TO_WEIGHTS, &p.band, p.x, p.y, p.weights);
            for (size_t i = 0; i < count; i++)
                totals[i] += c->size == sizeof(float) ? (double)((float *)(void *)p.weights)[i] : ((double *)(void *)p.weights)[i];
        }
    for (size_t lane = 0; lane < p.count; lane++) {
        const size_t output = (p.first + lane) * w->multiplier + own;
        for (size_t tap = 0; w->out != NULL && tap < w->taps; tap++)
            c->tape->kernels->fill(1, totals[tap * lanes + lane], w->out + (output * w->taps + tap) * c->size, w->add);
        if (w->bias_out != NULL) c->tape->kernels->fill(1, totals[w->taps * lanes + lane], w->bias_out + output * c->size, w->adds_to_bias);
    }
}

/* ---- running them ---- */

/* Completes the plan, of which the caller has set the operands. Returns 0 if memory runs out. */
static int run(st_tape *tape, work *w, void (*item)(void *argument, int64_t item, int32_t worker)) {
    const st_convolution *c = w->c;
    const size_t pixel = c->kernels->lanes * c->size, is_by_inputs = item == backward_to_band;
    const size_t rows = is_by_inputs ? c->height : c->out_height;
    const size_t row_bytes = pixel * ((is_by_inputs ? 1 : c->stride) * c->width + c->out_width);
    w->transposing = st_product_kernels_for(tape->resources->isa);
    w->multiplier = c->outputs / c->groups;
    w->taps = c->rows * c->cols;
    w->blocks = st_parts_of(c->groups, c->kernels->lanes);
    w->bands = st_parts_of(rows, BAND_BYTES / row_bytes + MIN_BAND);
    if (w->bands == 0) return 1;
    w->band = st_parts_of(rows, w->bands);
    w->bands = st_parts_of(rows, w->band);
    w->x_bytes = st_whole_lines(st_min(c->height, is_by_inputs ? w->band : (w->band - 1) * c->stride + c->rows) * c->width * pixel);
    w->y_bytes = st_whole_lines((is_by_inputs ? st_parts_of(w->band + c->rows - 1, c->stride) : w->band) * c->out_width * pixel);
    w->weight_bytes = st_whole_lines((w->taps + 1) * pixel);
    w->workspace = w->x_bytes + w->y_bytes + w->weight_bytes + st_whole_lines((w->taps + 1) * c->kernels->lanes * sizeof(double));

    const size_t spans_bytes = st_whole_lines(c->cols * sizeof *w->spans);
    char *memory = st_tape_alloc(tape, "conv2d", spans_bytes + (size_t)st_tape_workers(tape)->threads * w->workspace);
    if (memory == NULL) return 0;
    w->spans = (st_tap_span *)(void *)memory;
    w->workspaces = memory + spans_bytes;
    for (size_t col = 0; col < c->cols; col++)
        w->spans[col] = outputs_within(c, (int64_t)col - (int64_t)c->padding, 0, (int64_t)c->width, c->out_width);
    const size_t items = w->blocks * (item == backward_to_block ? w->multiplier : c->images * w->bands);
    st_resources_run(st_tape_workers(tape), (int64_t)items, item, w);
    st_tape_free(tape, memory);
    return 1;
}

int st_convolve_depthwise(st_tape *tape, const st_convolution *c, const char *bias, char *y) {
    return run(tape, &(work){.c = c, .bias = bias, .out = y}, convolve_band);
}

void st_convolve_depthwise_back(st_tape *tape, const st_convolution *c, char *dx, int add) {
    run(tape, &(work){.c = c, .out = dx, .add = add}, backward_to_band);
}

void st_convolve_depthwise_for_weights(st_tape *tape, const st_convolution *c, char *dw, int add_dw, char *db, int add_db) {
    run(tape, &(work){.c = c, .out = dw, .add = add_dw, .bias_out = db, .adds_to_bias = add_db}, backward_to_block);
}
