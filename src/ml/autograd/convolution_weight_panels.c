/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * convolution_weight_panels.c - the weight gradient of a convolution with many channels, as a matrix product over pixels.
 *
 * convolution_operation.c gives each group of images a whole copy of the weight's sums. For a large weight, clearing and adding these
 * copies takes longer than the arithmetic. Here the threads split the weight instead. A tile is a few input channels by two registers of
 * output channels, for one tap of the kernel. Both operands are packed into panels, in which the channels of a pixel are adjacent:
 *
 *   for each piece of dy (a band of one image, or several whole images)
 *       transpose it into panels of pixels x outputs
 *       for each group of input channels, in parallel
 *           copy what the piece sees of x into panels of pixels x channels, with zero padding
 *           for each panel of dy: accumulate the group's tiles, and transpose their sums into dw
 *
 * All taps read the same panel of x at different offsets, so there is no im2col. A sum adds a piece's pixels in order, and then the pieces
 * in order. The pieces depend only on the shapes, so the thread count does not affect the result.
 */
#include <string.h>

#include "autograd/convolution.h"
#include "autograd/prefetch_rows.h"
#include "tensor/pieces.h"
#include "tensor/strided_matmul_kernels.h"

enum {
    PIECE_PIXELS = 800,
    RUN_BYTES = 1 << 14, /* of a panel of dy, which stay in the L1 cache while all taps use them */
    GROUP_TERMS = 432,   /* channels x taps of a group, which are adjacent in dw */
    MIN_WEIGHTS = 1 << 14
};

typedef struct work {
    const st_convolution *c;
    const st_product_kernels *turning;
    size_t taps, block, blocks; /* block: the outputs of a panel of dy */
    size_t tile, group, groups; /* the channels of a panel of x, and of a group */
    size_t shares;              /* items of a group, which split its outputs */
    size_t row_step, col_step;  /* from a pixel of dy to the next in a panel of x, which omits what no tap sees */
    size_t panel_lines, pitch, panel_bytes;
    size_t *offsets;                           /* for each pixel of the piece, where its first tap is in a panel of x */
    size_t image, images, line, lines, pixels; /* the piece */
    int add;
    char *dw, *dy_panels, *workspaces;
    size_t sums_bytes, workspace;
} work;

static size_t even_part(size_t count, size_t most) { return st_parts_of(count, st_parts_of(count, most)); }

/* ---- packing ---------------------------------------------------------------------------------------------------------- */

static void pack_dy(void *argument, int64_t block, int32_t worker) {
    const work *w = argument;
    const st_convolution *c = w->c;
    const size_t first = (size_t)block * w->block, outputs = st_min(w->block, c->outputs - first);
    const size_t plane = c->out_height * c->out_width, pixels = w->lines * c->out_width;
    char *panel = w->dy_panels + first * w->pixels * c->size;
    (void)worker;
    if (outputs < w->block) memset(panel, 0, w->pixels * w->block * c->size);
    for (size_t image = 0; image < w->images; image++)
        st_transpose_matrix(w->turning, c->size, outputs, pixels,
                            c->dy + ((w->image + image) * c->y_image + first * plane + w->line * c->out_width) * c->size, plane,
                            panel + image * pixels * w->block * c->size, w->block);
}

/* Copies one row of one channel to every `tile`-th element of a line of a panel. */
static void pack_line(const work *w, const char *from, char *to) {
    const st_convolution *c = w->c;
    const size_t size = c->size, step = w->tile * size;
    if (w->col_step == c->stride && size == sizeof(float)) { /* the usual case needs no test for each element */
        const size_t count = st_min(c->width, w->pitch - st_min(c->padding, w->pitch));
        _Pragma("GCC unroll 4") for (size_t col = 0; col < count; col++)
            memcpy(to + (c->padding + col) * step, from + col * sizeof(float), sizeof(float));
        return;
    }
    for (size_t first = 0, col = -c->padding; first < w->pitch; first += w->col_step, col += c->stride)
        for (size_t i = 0; i < st_min(w->col_step, w->pitch - first); i++) {
            if (col + i >= c->width) continue; /* in the padding before the image, it wraps around */
            if (size == sizeof(float))         /* a size that the compiler knows is no call */
                memcpy(to + (first + i) * step, from + (col + i) * sizeof(float), sizeof(float));
            else
                memcpy(to + (first + i) * step, from + (col + i) * sizeof(double), sizeof(double));
        }
}

static void pack_x(const work *w, size_t first_channel, size_t channels, char *panel) {
    const st_convolution *c = w->c;
    const size_t line_bytes = w->pitch * w->tile * c->size;
    memset(panel, 0, w->panel_bytes);
    for (size_t image = w->image; image < w->image + w->images; image++, panel += w->panel_lines * line_bytes)
        for (size_t channel = 0; channel < channels; channel++) {
            const char *plane = c->x + (image * c->x_image + (first_channel + channel) * c->height * c->width) * c->size;
            size_t row = w->line * c->stride - c->padding; /* above the image, it wraps around */
            for (size_t line = 0; line < w->panel_lines; row += c->stride)
                for (size_t i = 0; i < w->row_step && line < w->panel_lines; i++, line++)
                    if (row + i < c->height)
                        pack_line(w, plane + (row + i) * c->width * c->size, panel + line * line_bytes + channel * c->size);
        }
}

/* ---- the product ------------------------------------------------------------------------------------------------------ */

/* `sums` receives tiles x taps x channels of the tile x outputs. */
static void multiply_panels(const work *w, size_t channels, const char *x_panels, const char *dy_panel, char *sums,
                            st_prefetch_rows ahead) {
    const st_convolution *c = w->c;
    const size_t row = w->block * c->size, run = even_part(w->pixels, RUN_BYTES / row);
    const size_t rate = st_prefetch_rate(&ahead, st_parts_of(w->pixels, run) * st_parts_of(channels, w->tile) * w->taps);
    memset(sums, 0, channels * w->taps * row);
    for (size_t first = 0; first < w->pixels; first += run) {
        const char *panel = x_panels;
        char *to = sums;
        for (size_t channel = 0; channel < channels; channel += w->tile, panel += w->panel_bytes) {
            const size_t count = st_min(w->tile, channels - channel);
            for (size_t i = 0; i < c->rows; i++)
                for (size_t j = 0; j < c->cols; j++, to += count * row) {
                    st_prefetch_next(&ahead, rate);
                    c->kernels->convolve_outputs(count, 1, st_min(run, w->pixels - first), w->offsets + first, dy_panel + first * row,
                                                 panel + (i * w->pitch + j) * w->tile * c->size, to);
                }
        }
    }
}

/* Writes the sums of multiply_panels to `outputs` rows of dw. It overwrites them, and `ordered`, which has the same size. */
static void store_sums(const work *w, size_t channels, size_t outputs, char *sums, char *ordered, char *dw) {
    const st_convolution *c = w->c;
    const size_t row = w->block * c->size, terms = channels * w->taps, dw_row = c->channels * w->taps;
    const char *from = sums;
    for (size_t first = 0; first < channels; first += w->tile)
        for (size_t tap = 0; tap < w->taps; tap++)
            for (size_t channel = first; channel < st_min(first + w->tile, channels); channel++, from += row)
                memcpy(ordered + (channel * w->taps + tap) * row, from, row);
    if (!w->add) {
        st_transpose_matrix(w->turning, c->size, terms, outputs, ordered, w->block, dw, dw_row);
        return;
    }
    st_transpose_matrix(w->turning, c->size, terms, outputs, ordered, w->block, sums, terms);
    for (size_t output = 0; output < outputs; output++)
        c->tape->kernels->add_scaled(terms, 1, sums + output * terms * c->size, dw + output * dw_row * c->size, w->add);
}

static void multiply_group(void *argument, int64_t item, int32_t worker) {
    const work *w = argument;
    const st_convolution *c = w->c;
    const size_t first = (size_t)item / w->shares * w->group, channels = st_min(w->group, c->channels - first);
    const size_t share = (size_t)item % w->shares, end = st_part_begin(share + 1, w->shares, w->blocks);
    char *sums = w->workspaces + (size_t)worker * w->workspace, *ordered = sums + w->sums_bytes, *x_panels = ordered + w->sums_bytes;
    for (size_t channel = 0; channel < channels; channel += w->tile)
        pack_x(w, first + channel, st_min(w->tile, channels - channel), x_panels + channel / w->tile * w->panel_bytes);
    for (size_t block = st_part_begin(share, w->shares, w->blocks); block < end; block++) {
        const size_t output = block * w->block, outputs = st_min(w->block, c->outputs - output), kernel = w->taps * c->size;
        char *dw = w->dw + (output * c->channels + first) * kernel;
        const st_prefetch_rows ahead = {.base = dw, .rows = outputs, .bytes = channels * kernel, .pitch = c->channels * kernel};
        multiply_panels(w, channels, x_panels, w->dy_panels + output * w->pixels * c->size, sums, ahead);
        store_sums(w, channels, outputs, sums, ordered, dw);
    }
}

static void add_piece(st_tape *tape, work *w) {
    size_t *offset = w->offsets;
    for (size_t image = 0; image < w->images; image++)
        for (size_t line = 0; line < w->lines; line++)
            for (size_t col = 0; col < w->c->out_width; col++)
                *offset++ = ((image * w->panel_lines + line * w->row_step) * w->pitch + col * w->col_step) * w->tile;
    w->pixels = (size_t)(offset - w->offsets);
    st_resources_run(st_tape_workers(tape), (int64_t)w->blocks, pack_dy, w);
    st_resources_run(st_tape_workers(tape), (int64_t)(w->groups * w->shares), multiply_group, w);
    w->add = 1;
}

/* Sets the sizes for pieces of up to `images` x `band` lines. */
static work plan(const st_tape *tape, const st_convolution *c, size_t images, size_t band) {
    work w = {.c = c,
              .turning = st_product_kernels_for(tape->resources->isa),
              .taps = c->rows * c->cols,
              .block = 2 * c->kernels->lanes,
              .tile = c->kernels->rows,
              .row_step = st_min(c->stride, c->rows),
              .col_step = st_min(c->stride, c->cols)};
    const size_t threads = (size_t)st_tape_workers(tape)->threads;
    const size_t group_tiles = even_part(st_parts_of(c->channels, w.tile), st_parts_of(GROUP_TERMS, w.tile * w.taps));
    w.blocks = st_parts_of(c->outputs, w.block);
    w.group = group_tiles * w.tile;
    w.groups = st_parts_of(c->channels, w.group);
    /* Each share packs x again, so there are several only if the groups are too few for the threads. */
    w.shares = threads == 1 ? 1 : st_min(st_parts_of(2 * threads, w.groups), w.blocks);
    w.panel_lines = (band - 1) * w.row_step + c->rows;
    w.pitch = (c->out_width - 1) * w.col_step + c->cols;
    w.panel_bytes = st_whole_lines(images * w.panel_lines * w.pitch * w.tile * c->size);
    w.sums_bytes = st_whole_lines(w.group * w.taps * w.block * c->size);
    w.workspace = 2 * w.sums_bytes + group_tiles * w.panel_bytes;
    return w;
}

static void find_weight_gradient(st_tape *tape, const st_convolution *c, char *dw, int add) {
    const size_t lines = st_parts_of(PIECE_PIXELS, c->out_width), band = even_part(c->out_height, lines);
    const size_t images = lines > c->out_height ? even_part(c->images, lines / c->out_height) : 1, pixels = images * band * c->out_width;
    work w = plan(tape, c, images, band);
    const size_t offsets_bytes = st_whole_lines(pixels * sizeof(size_t)), dy_bytes = st_whole_lines(w.blocks * w.block * pixels * c->size);
    char *memory = st_tape_alloc(tape, "conv2d", offsets_bytes + dy_bytes + (size_t)st_tape_workers(tape)->threads * w.workspace);
    if (memory == NULL) return;
    w.offsets = (size_t *)(void *)memory;
    w.dy_panels = memory + offsets_bytes;
    w.workspaces = w.dy_panels + dy_bytes;
    w.dw = dw;
    w.add = add;
    for (w.image = 0; w.image < c->images; w.image += images)
        for (w.line = 0; w.line < c->out_height; w.line += band) {
            w.images = st_min(images, c->images - w.image);
            w.lines = st_min(band, c->out_height - w.line);
            add_piece(tape, &w);
        }
    st_tape_free(tape, memory);
}

/* ---- the bias --------------------------------------------------------------------------------------------------------- */

typedef struct bias_pass {
    const st_convolution *c;
    char *db;
    int add;
} bias_pass;

static void sum_outputs(void *argument, size_t first, size_t end) {
    const bias_pass *p = argument;
    const st_convolution *c = p->c;
    const size_t plane = c->out_height * c->out_width;
    for (size_t output = first; output < end; output++) {
        double sum = 0;
        for (size_t image = 0; image < c->images; image++)
            sum += c->tape->kernels->sum(plane, c->dy + (image * c->y_image + output * plane) * c->size);
        c->tape->kernels->fill(1, sum, p->db + output * c->size, p->add);
    }
}

int st_is_better_by_panels(const st_convolution *c) {
    return c->channels >= 32 && c->outputs >= 64 && c->channels * c->outputs * c->rows * c->cols >= MIN_WEIGHTS &&
           c->images * c->y_image > 0;
}

void st_convolve_panels_for_weights(st_tape *tape, const st_convolution *c, char *dw, int add_dw, char *db, int add_db) {
    const double cost = (double)(c->images * c->out_height * c->out_width);
    if (dw != NULL) find_weight_gradient(tape, c, dw, add_dw);
    if (db != NULL) st_tape_parallel_for(tape, c->outputs, cost, sum_outputs, &(bias_pass){c, db, add_db});
}
