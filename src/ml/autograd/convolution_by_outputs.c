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
 */
#include <string.h>

#include "autograd/convolution.h"
#include "autograd/padded_planes.h"
#include "tensor/pieces.h"
#include "tensor/strided_matmul_kernels.h"

enum { DEPTH = 144, PLACES = 800, MOST_COPY_BYTES = 1 << 21, CACHE_LINE = 64 };

typedef struct work {
    const st_convolution *c;
    const st_product_kernels *turning;
    st_padded_planes copy;         /* of one image of a piece */
    size_t terms, *offsets, block; /* block: outputs of a tile */
    size_t images, band;           /* of a piece: whole images, or one and so many lines of the result */
    size_t bands, pieces, groups;  /* groups: items of a piece */
    const char *bias;
    char *y, *workspaces;
    size_t copy_bytes, weight_bytes, workspace;
} work;

/* What an item works on. */
typedef struct piece {
    size_t image, images, line, lines;
    char *copy, *weights, *sums;
} piece;

static size_t least(size_t a, size_t b) { return a < b ? a : b; }
static size_t parts_of(size_t count, size_t most) { return (count + most - 1) / most; }
static size_t whole_lines(size_t bytes) { return parts_of(bytes, CACHE_LINE) * CACHE_LINE; }

static void add_terms(const work *w, const piece *p, size_t first, size_t depth) {
    const st_convolution *c = w->c;
    const size_t tiles = parts_of(c->out_width, c->kernels->rows), plane = w->copy.lines * w->copy.pitch;
    const size_t narrow = c->out_width / tiles, wider = c->out_width % tiles; /* so many tiles have one place more */
    char *sums = p->sums;
    for (size_t image = 0; image < p->images; image++)
        for (size_t line = 0; line < p->lines; line++) {
            const char *from = p->copy + (image * c->channels * plane + line * c->stride * w->copy.pitch) * c->size;
            for (size_t tile = 0; tile < tiles; tile++) {
                const size_t places = narrow + (tile < wider);
                c->kernels->convolve_outputs(places, c->stride, depth, w->offsets + first, p->weights, from, sums);
                from += places * c->stride * c->size;
                sums += places * w->block * c->size;
            }
        }
}

static void convolve_block(const work *w, const piece *p, size_t first_output) {
    const st_convolution *c = w->c;
    const size_t outputs = least(w->block, c->outputs - first_output), places = p->lines * c->out_width, row = w->block * c->size;
    const size_t all = p->images * places * row, depths = parts_of(w->terms, DEPTH);
    memset(p->sums, 0, w->bias != NULL ? row : all);
    if (w->bias != NULL) {
        memcpy(p->sums, w->bias + first_output * c->size, outputs * c->size);
        for (size_t done = row; done < all; done *= 2) memcpy(p->sums + done, p->sums, least(done, all - done));
    }
    if (outputs < w->block) memset(p->weights, 0, w->weight_bytes);
    for (size_t part = 0; part < depths; part++) {
        const size_t first = part * DEPTH, depth = least(DEPTH, w->terms - first);
        st_turn(w->turning, c->size, outputs, depth, c->weight + (first_output * w->terms + first) * c->size, w->terms, p->weights,
                w->block);
        add_terms(w, p, first, depth);
    }
    const size_t plane = c->out_height * c->out_width;
    for (size_t image = 0; image < p->images; image++)
        st_turn(w->turning, c->size, places, outputs, p->sums + image * places * row, w->block,
                w->y + ((p->image + image) * c->y_image + first_output * plane + p->line * c->out_width) * c->size, plane);
}

static void convolve_item(void *argument, int64_t item, int32_t worker) {
    const work *w = argument;
    const st_convolution *c = w->c;
    const size_t number = (size_t)item / w->groups, group = (size_t)item % w->groups, blocks = parts_of(c->outputs, w->block);
    piece p = {.image = number / w->bands * w->images, .line = number % w->bands * w->band};
    p.images = least(w->images, c->images - p.image);
    p.lines = least(w->band, c->out_height - p.line);
    p.copy = w->workspaces + (size_t)worker * w->workspace;
    p.weights = p.copy + w->copy_bytes;
    p.sums = p.weights + w->weight_bytes;
    st_padded_planes copy = w->copy;
    copy.top += (int64_t)(p.line * c->stride);
    for (size_t image = 0; image < p.images; image++)
        st_copy_planes(&copy, c->size, c->x + (p.image + image) * c->x_image * c->size,
                       p.copy + image * copy.planes * copy.lines * copy.pitch * c->size);
    for (size_t block = st_part_begin(group, w->groups, blocks); block < st_part_begin(group + 1, w->groups, blocks); block++)
        convolve_block(w, &p, block * w->block);
}

/* Splits the result into even pieces of about PLACES pixels. Output blocks are split too only if there are too few pieces for the threads.
 */
static void cut_pieces(work *w, size_t threads) {
    const st_convolution *c = w->c;
    const size_t pitch = (c->out_width - 1) * c->stride + c->cols, line_bytes = c->channels * c->stride * pitch * c->size;
    const size_t lines = least(parts_of(PLACES, c->out_width), parts_of(MOST_COPY_BYTES, line_bytes));
    w->band = parts_of(c->out_height, parts_of(c->out_height, lines));
    w->bands = parts_of(c->out_height, w->band);
    w->images = lines > c->out_height ? parts_of(c->images, parts_of(c->images, lines / c->out_height)) : 1;
    w->pieces = parts_of(c->images, w->images) * w->bands;
    w->groups = threads == 1 ? 1 : least(parts_of(2 * threads, w->pieces), parts_of(c->outputs, w->block));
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
}

/* At least three quarters of the lanes have an output, and there are enough terms to pay for turning the sums. */
int st_is_better_by_outputs(const st_convolution *c) {
    const size_t block = 2 * c->kernels->lanes;
    return c->stride <= 2 && 4 * c->outputs >= 3 * parts_of(c->outputs, block) * block && c->channels * c->rows * c->cols >= 32;
}

int st_convolve_by_outputs(st_tape *tape, const st_convolution *c, const void *bias, char *y) {
    work w = {.c = c,
              .turning = st_product_kernels_for(tape->resources->isa),
              .terms = c->channels * c->rows * c->cols,
              .block = 2 * c->kernels->lanes,
              .bias = bias,
              .y = y};
    const size_t threads = (size_t)st_tape_workers(tape)->threads, offsets_bytes = whole_lines(w.terms * sizeof(size_t));
    cut_pieces(&w, threads);
    w.copy_bytes = whole_lines(w.images * c->channels * w.copy.lines * w.copy.pitch * c->size);
    w.weight_bytes = whole_lines(DEPTH * w.block * c->size);
    w.workspace = w.copy_bytes + w.weight_bytes + whole_lines(w.images * w.band * c->out_width * w.block * c->size);
    char *memory = st_tape_alloc(tape, "conv2d", offsets_bytes + threads * w.workspace);
    if (memory == NULL) return 0;
    w.offsets = (size_t *)(void *)memory;
    w.workspaces = memory + offsets_bytes;
    for (size_t channel = 0, term = 0; channel < c->channels; channel++)
        for (size_t row = 0; row < c->rows; row++)
            for (size_t col = 0; col < c->cols; col++) w.offsets[term++] = (channel * w.copy.lines + row) * w.copy.pitch + col;
    st_resources_run(st_tape_workers(tape), (int64_t)(w.pieces * w.groups), convolve_item, &w);
    st_tape_free(tape, memory);
    return 1;
}
