/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * convolution_by_outputs.c - direct convolution, vectorized across output channels.
 *
 * Image rows of 7 or 14 pixels fill SIMD registers poorly, but 64 output channels fill them completely. A tile is a few pixels of one row
 * by two registers of output channels. Each term multiplies the weights of those channels by one input element per pixel. A stride only
 * changes the distance between these input elements.
 *
 * A work item is a piece of the result (a band of one image, or several whole images) for some blocks of output channels:
 *
 *   copy the piece's images with zero padding
 *   for each block of output channels
 *       for each DEPTH terms: transpose their weights to terms x outputs, and accumulate into all tiles of the piece
 *       transpose the sums (pixels x outputs) into the result
 *
 * The transposed weights stay in the L1 cache, and a piece has enough pixels to amortize the transpose. Each sum starts with the bias and
 * adds its terms in weight order, as in convolution_operation.c. Results are bit-identical for both kernels and any number of threads.
 *
 * The input gradient is such a convolution of dy, with the weight's two channel axes exchanged and its taps reversed. With a stride s, it
 * is s x s of them, the phases. Image rows i - padding, i - padding + s and so on meet only kernel rows i, i + s and so on.
 */
#include <string.h>

#include "autograd/convolution.h"
#include "autograd/padded_planes.h"
#include "autograd/prefetch_rows.h"
#include "tensor/pieces.h"
#include "tensor/strided_matmul_kernels.h"

enum { DEPTH = 144, PLACES = 800, MIN_TILE = 4, MOST_COPY_BYTES = 1 << 21 };

/* A phase of the input gradient of `whole`: its first tap, and the row and column of dy that this meets for the phase's first pixel. */
typedef struct phase {
    const st_convolution *whole;
    size_t row, col, dy_row, dy_col;
    int add;
} phase;

typedef struct work {
    const st_convolution *c;
    const phase *back; /* NULL: the forward pass */
    const st_product_kernels *turning;
    st_padded_planes copy;         /* of one image of a piece */
    size_t terms, *offsets, block; /* block: outputs of a tile */
    size_t depth;                  /* terms whose weights are transposed together */
    size_t images, band;           /* of a piece: whole images, or one and so many lines of the result */
    size_t woven;                  /* 1, or `images` if the copy interleaves them pixel by pixel */
    size_t bands, pieces, groups;  /* groups: items of a piece */
    const char *bias;
    char *y, *workspaces;
    size_t copy_bytes, weight_bytes, sums_bytes, workspace;
} work;

/* What an item works on. */
typedef struct piece {
    size_t image, images, line, lines;
    char *copy, *weights, *sums;
} piece;

static void add_terms(const work *w, const piece *p, size_t first, size_t depth, st_prefetch_rows ahead) {
    const st_convolution *c = w->c;
    const size_t width = c->out_width * w->woven, images = p->images / w->woven, pitch = w->copy.pitch * w->woven;
    const size_t tiles = st_parts_of(width, c->kernels->rows), plane = w->copy.lines * pitch;
    const size_t narrow = width / tiles, wider = width % tiles; /* so many tiles have one place more */
    const size_t rate = st_prefetch_rate(&ahead, images * p->lines * tiles);
    char *sums = p->sums;
    for (size_t image = 0; image < images; image++)
        for (size_t line = 0; line < p->lines; line++) {
            const char *from = p->copy + (image * c->channels * plane + line * c->stride * pitch) * c->size;
            for (size_t tile = 0; tile < tiles; tile++) {
                const size_t places = narrow + (tile < wider);
                st_prefetch_next(&ahead, rate);
                c->kernels->convolve_outputs(places, c->stride, depth, w->offsets + first, p->weights, from, sums);
                from += places * c->stride * c->size;
                sums += places * w->block * c->size;
            }
        }
}

/* For an input gradient, transposes the weights of `depth` terms, which are whole channels of dy, to terms x outputs. */
static void turn_exchanged(const work *w, size_t first_output, size_t outputs, size_t first, size_t depth, char *to) {
    const st_convolution *c = w->c, *whole = w->back->whole;
    const size_t taps = c->rows * c->cols, all_taps = whole->rows * whole->cols, row = w->block * c->size;
    const size_t pitch = whole->channels * all_taps * c->size;
    const char *from = c->weight + (first_output * all_taps + w->back->row * whole->cols + w->back->col) * c->size + first / taps * pitch;
    for (size_t channel = first / taps; channel < (first + depth) / taps; channel++, from += pitch) {
        if (all_taps == 1) {
            memcpy(to, from, outputs * c->size);
        } else if (taps == all_taps) {
            st_transpose_matrix(w->turning, c->size, outputs, taps, from, taps, to, w->block);
        } else {
            for (size_t i = 0; i < c->rows; i++)
                for (size_t j = 0; j < c->cols; j++)
                    st_transpose_matrix(w->turning, c->size, outputs, 1, from + (i * whole->cols + j) * whole->stride * c->size, all_taps,
                                        to + (i * c->cols + j) * row, w->block);
        }
        to += taps * row;
    }
}

/* Adds `lines` dense lines of a phase to their pixels of an image's plane. */
static void add_to_plane(const work *w, size_t lines, const char *from, char *to) {
    const st_convolution *c = w->c, *whole = w->back->whole;
    const size_t stride = whole->stride, width = c->out_width;
    if (stride == 1) {
        c->tape->kernels->add_scaled(lines * width, 1, from, to, 1);
        return;
    }
    for (size_t line = 0; line < lines; line++, from += width * c->size, to += stride * whole->width * c->size) {
        if (c->size == sizeof(float))
            for (size_t i = 0; i < width; i++) ((float *)(void *)to)[i * stride] += ((const float *)(const void *)from)[i];
        else
            for (size_t i = 0; i < width; i++) ((double *)(void *)to)[i * stride] += ((const double *)(const void *)from)[i];
    }
}

static void place_block(const work *w, const piece *p, size_t first_output, size_t outputs) {
    const st_convolution *c = w->c;
    const int adds = w->back != NULL && w->back->add;
    const size_t places = p->lines * c->out_width;
    const size_t plane = adds ? w->back->whole->height * w->back->whole->width : c->out_height * c->out_width;
    const size_t line_step = adds ? w->back->whole->stride * w->back->whole->width : c->out_width;
    char *turned = p->sums + w->sums_bytes;
    for (size_t image = 0; image < p->images; image++) {
        const char *sums = p->sums + image * (w->woven > 1 ? 1 : places) * w->block * c->size;
        char *to = w->y + ((p->image + image) * c->y_image + first_output * plane + p->line * line_step) * c->size;
        if (!adds) {
            st_transpose_matrix(w->turning, c->size, places, outputs, sums, w->woven * w->block, to, plane);
            continue;
        }
        st_transpose_matrix(w->turning, c->size, places, outputs, sums, w->woven * w->block, turned, places);
        for (size_t i = 0; i < outputs; i++) add_to_plane(w, p->lines, turned + i * places * c->size, to + i * plane * c->size);
    }
}

/* The weights that follow those of the terms before `first`: of the same block of outputs, or else of the next. */
static st_prefetch_rows next_weights(const work *w, size_t first_output, size_t first) {
    const st_convolution *c = w->c;
    if (first == w->terms) {
        first = 0;
        first_output += w->block;
    }
    if (first_output >= c->outputs) return (st_prefetch_rows){0};
    const size_t outputs = st_min(w->block, c->outputs - first_output), depth = st_min(w->depth, w->terms - first);
    if (w->back == NULL)
        return (st_prefetch_rows){.base = c->weight,
                                  .row = (first_output * w->terms + first) * c->size,
                                  .rows = outputs,
                                  .bytes = depth * c->size,
                                  .pitch = w->terms * c->size};
    const size_t taps = c->rows * c->cols, kernel = w->back->whole->rows * w->back->whole->cols * c->size;
    return (st_prefetch_rows){.base = c->weight,
                              .row = (first / taps * c->outputs + first_output) * kernel,
                              .rows = depth / taps,
                              .bytes = outputs * kernel,
                              .pitch = c->outputs * kernel};
}

static void convolve_block(const work *w, const piece *p, size_t first_output) {
    const st_convolution *c = w->c;
    const size_t outputs = st_min(w->block, c->outputs - first_output), places = p->lines * c->out_width, row = w->block * c->size;
    const size_t all = p->images * places * row;
    memset(p->sums, 0, w->bias != NULL ? row : all);
    if (w->bias != NULL) {
        memcpy(p->sums, w->bias + first_output * c->size, outputs * c->size);
        for (size_t done = row; done < all; done *= 2) memcpy(p->sums + done, p->sums, st_min(done, all - done));
    }
    if (outputs < w->block) memset(p->weights, 0, w->weight_bytes);
    for (size_t first = 0; first < w->terms; first += w->depth) {
        const size_t depth = st_min(w->depth, w->terms - first);
        if (w->back != NULL)
            turn_exchanged(w, first_output, outputs, first, depth, p->weights);
        else
            st_transpose_matrix(w->turning, c->size, outputs, depth, c->weight + (first_output * w->terms + first) * c->size, w->terms,
                                p->weights, w->block);
        add_terms(w, p, first, depth, next_weights(w, first_output, first + depth));
    }
    place_block(w, p, first_output, outputs);
}

static void convolve_item(void *argument, int64_t item, int32_t worker) {
    const work *w = argument;
    const st_convolution *c = w->c;
    const size_t number = (size_t)item / w->groups, group = (size_t)item % w->groups, blocks = st_parts_of(c->outputs, w->block);
    piece p = {.image = number / w->bands * w->images, .line = number % w->bands * w->band};
    p.images = st_min(w->images, c->images - p.image);
    p.lines = st_min(w->band, c->out_height - p.line);
    p.copy = w->workspaces + (size_t)worker * w->workspace;
    p.weights = p.copy + w->copy_bytes;
    p.sums = p.weights + w->weight_bytes;
    st_padded_planes copy = w->copy;
    copy.top += (int64_t)(p.line * c->stride);
    const size_t padded = copy.planes * copy.lines * copy.pitch;
    char *apart = w->woven > 1 ? p.copy + w->copy_bytes / 2 : p.copy;
    for (size_t image = 0; image < p.images; image++)
        st_copy_planes(&copy, c->size, c->x + (p.image + image) * c->x_image * c->size, apart + image * padded * c->size);
    if (w->woven > 1) st_transpose_matrix(w->turning, c->size, w->woven, padded, apart, padded, p.copy, w->woven);
    for (size_t block = st_part_begin(group, w->groups, blocks); block < st_part_begin(group + 1, w->groups, blocks); block++)
        convolve_block(w, &p, block * w->block);
}

/* Splits the result into even pieces of about PLACES pixels. Output blocks are split too only if there are too few pieces for the threads.
 */
static void cut_pieces(work *w, size_t threads) {
    const st_convolution *c = w->c;
    const size_t pitch = (c->out_width - 1) * c->stride + c->cols, line_bytes = c->channels * c->stride * pitch * c->size;
    const size_t lines = st_min(st_parts_of(PLACES, c->out_width), st_parts_of(MOST_COPY_BYTES, line_bytes));
    w->band = st_parts_of(c->out_height, st_parts_of(c->out_height, lines));
    w->bands = st_parts_of(c->out_height, w->band);
    w->images = lines > c->out_height ? st_parts_of(c->images, st_parts_of(c->images, lines / c->out_height)) : 1;
    /* A tile of very few pixels waits for its multiply-adds. Interleaved images make long lines of short ones, such as those of 7. */
    const int has_small_tiles = c->out_width / st_parts_of(c->out_width, c->kernels->rows) < MIN_TILE;
    w->woven = has_small_tiles && c->stride == 1 && c->images % w->images == 0 ? w->images : 1;
    w->pieces = st_parts_of(c->images, w->images) * w->bands;
    w->groups = threads == 1 ? 1 : st_min(st_parts_of(2 * threads, w->pieces), st_parts_of(c->outputs, w->block));
    w->copy = (st_padded_planes){.planes = c->channels,
                                 .height = c->height,
                                 .width = c->width,
                                 .lines = (w->band - 1) * c->stride + c->rows,
                                 .pitch = pitch,
                                 .stride = 1,
                                 .line_run = 1,
                                 .run = 1,
                                 .top = -(int64_t)c->padding,
                                 .left = -(int64_t)c->padding};
    if (w->back == NULL) return;
    w->copy.top = (int64_t)w->back->dy_row - (int64_t)(c->rows - 1);
    w->copy.left = (int64_t)w->back->dy_col - (int64_t)(c->cols - 1);
}

/* At least three quarters of the lanes have an output, and there are enough terms to pay for turning the sums. */
int st_is_better_by_outputs(const st_convolution *c) {
    const size_t block = 2 * c->kernels->lanes;
    return c->stride <= 2 && 4 * c->outputs >= 3 * st_parts_of(c->outputs, block) * block && c->channels * c->rows * c->cols >= 32;
}

static int run(st_tape *tape, const st_convolution *c, const phase *back, const void *bias, char *y) {
    const size_t taps = c->rows * c->cols;
    work w = {.c = c,
              .back = back,
              .turning = st_product_kernels_for(tape->resources->isa),
              .terms = c->channels * taps,
              .block = 2 * c->kernels->lanes,
              .depth = back != NULL ? st_parts_of(DEPTH, taps) * taps : DEPTH,
              .bias = bias,
              .y = y};
    const size_t threads = (size_t)st_tape_workers(tape)->threads, offsets_bytes = st_whole_lines(w.terms * sizeof(size_t));
    cut_pieces(&w, threads);
    w.copy_bytes = (w.woven > 1 ? 2 : 1) * st_whole_lines(w.images * c->channels * w.copy.lines * w.copy.pitch * c->size);
    w.weight_bytes = st_whole_lines(w.depth * w.block * c->size);
    w.sums_bytes = st_whole_lines(w.images * w.band * c->out_width * w.block * c->size);
    w.workspace = w.copy_bytes + w.weight_bytes + (back != NULL ? 2 : 1) * w.sums_bytes;
    char *memory = st_tape_alloc(tape, "conv2d", offsets_bytes + threads * w.workspace);
    if (memory == NULL) return 0;
    w.offsets = (size_t *)(void *)memory;
    w.workspaces = memory + offsets_bytes;
    const size_t last_tap = (c->rows - 1) * w.copy.pitch + c->cols - 1;
    for (size_t channel = 0, term = 0; channel < c->channels; channel++)
        for (size_t row = 0; row < c->rows; row++)
            for (size_t col = 0; col < c->cols; col++) {
                const size_t tap = row * w.copy.pitch + col;
                w.offsets[term++] = w.woven * (channel * w.copy.lines * w.copy.pitch + (back != NULL ? last_tap - tap : tap));
            }
    st_resources_run(st_tape_workers(tape), (int64_t)(w.pieces * w.groups), convolve_item, &w);
    st_tape_free(tape, memory);
    return 1;
}

/* For a 1 x 1 kernel, a small plane is one line, which fills the tiles. */
static st_convolution with_long_lines(const st_convolution *c) {
    st_convolution flat = *c;
    if (c->rows * c->cols * c->stride != 1 || c->padding != 0 || c->height * c->width > PLACES) return flat;
    flat.width = flat.out_width = c->height * c->width;
    flat.height = flat.out_height = 1;
    return flat;
}

int st_convolve_by_outputs(st_tape *tape, const st_convolution *c, const void *bias, char *y) {
    const st_convolution flat = with_long_lines(c);
    return run(tape, &flat, NULL, bias, y);
}

/* ---- the input gradient ----------------------------------------------------------------------------------------------- */

/* As st_is_better_by_outputs. A phase needs more terms, because its pixels are scattered one by one. */
int st_is_better_back_by_channels(const st_convolution *c) {
    const size_t block = 2 * c->kernels->lanes, phases = st_min(c->stride, c->rows) * st_min(c->stride, c->cols);
    const size_t min_terms = c->stride == 1 ? 64 : 256 * phases;
    return 4 * c->channels >= 3 * st_parts_of(c->channels, block) * block && c->outputs * c->rows * c->cols >= min_terms &&
           c->images * c->x_image > 0;
}

static int run_phase(st_tape *tape, const st_convolution *whole, size_t row, size_t col, char *dx, int add) {
    const size_t stride = whole->stride, padding = whole->padding;
    const phase back = {.whole = whole,
                        .row = row,
                        .col = col,
                        .dy_row = st_parts_of(padding - st_min(row, padding), stride),
                        .dy_col = st_parts_of(padding - st_min(col, padding), stride),
                        .add = add};
    const size_t top = back.dy_row * stride + row - padding, left = back.dy_col * stride + col - padding;
    if (top >= whole->height || left >= whole->width) return 1; /* these taps meet only padding */
    st_convolution c = *whole;
    c.x = whole->dy;
    c.channels = whole->outputs;
    c.outputs = whole->channels;
    c.x_image = whole->y_image;
    c.y_image = whole->x_image;
    c.height = whole->out_height;
    c.width = whole->out_width;
    c.out_height = st_parts_of(whole->height - top, stride);
    c.out_width = st_parts_of(whole->width - left, stride);
    c.rows = st_parts_of(whole->rows - row, stride);
    c.cols = st_parts_of(whole->cols - col, stride);
    c.stride = 1;
    return run(tape, &c, &back, NULL, dx + (top * whole->width + left) * c.size);
}

void st_convolve_back_by_channels(st_tape *tape, const st_convolution *c, char *dx, int add) {
    const st_convolution whole = with_long_lines(c);
    /* With a stride, some pixels may belong to no phase. */
    for (size_t image = 0; c->stride > 1 && !add && image < c->images; image++)
        memset(dx + image * c->x_image * c->size, 0, c->channels * c->height * c->width * c->size);
    for (size_t row = 0; row < st_min(c->stride, c->rows); row++)
        for (size_t col = 0; col < st_min(c->stride, c->cols); col++)
            if (!run_phase(tape, &whole, row, col, dx, add || c->stride > 1)) return;
}
