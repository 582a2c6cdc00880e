/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* convolution_groups.c - runs a convolution group by group, on the channels where they are, or as a depthwise convolution. */
#include "autograd/convolution.h"

/* Where a group's channels begin, in bytes. */
typedef struct group_offsets {
    size_t x, y, weight, bias;
} group_offsets;

static st_convolution group_of(const st_convolution *c, size_t group, group_offsets *at) {
    st_convolution part = *c;
    part.groups = 1;
    part.channels /= c->groups;
    part.outputs /= c->groups;
    *at = (group_offsets){.x = group * part.channels * c->height * c->width * c->size,
                          .y = group * part.outputs * c->out_height * c->out_width * c->size,
                          .weight = group * part.outputs * part.channels * c->rows * c->cols * c->size,
                          .bias = group * part.outputs * c->size};
    if (c->x != NULL) part.x += at->x;
    if (c->dy != NULL) part.dy += at->y;
    if (c->weight != NULL) part.weight += at->weight;
    return part;
}

/* The depthwise kernel has a channel in each lane. */
static int is_depthwise(const st_convolution *c) { return c->groups == c->channels && c->groups >= c->kernels->lanes; }

int st_convolve(st_tape *tape, const st_convolution *c, const char *bias, char *y) {
    if (is_depthwise(c)) return st_convolve_depthwise(tape, c, bias, y);
    for (size_t group = 0; group < c->groups; group++) {
        group_offsets at;
        const st_convolution part = group_of(c, group, &at);
        if (!st_convolve_group(tape, &part, bias != NULL ? bias + at.bias : NULL, y + at.y)) return 0;
    }
    return 1;
}

void st_convolve_into(st_tape *tape, const st_convolution *c, char *y, int add) {
    const size_t count = c->images * c->y_image;
    char *found = add ? st_tape_alloc(tape, "conv2d", count * c->size) : y;
    if (found != NULL && st_convolve(tape, c, NULL, found) && add) tape->kernels->add_scaled(count, 1, found, y, 1);
    if (add) st_tape_free(tape, found);
}

void st_convolve_back(st_tape *tape, const st_convolution *c, char *dx, int add) {
    if (is_depthwise(c)) {
        st_convolve_depthwise_back(tape, c, dx, add);
        return;
    }
    for (size_t group = 0; group < c->groups && !st_tape_failed(tape); group++) {
        group_offsets at;
        const st_convolution part = group_of(c, group, &at);
        if (st_is_better_back_by_channels(&part))
            st_convolve_back_by_channels(tape, &part, dx + at.x, add);
        else
            st_convolve_group_back(tape, &part, dx + at.x, add);
    }
}

void st_convolve_for_weights(st_tape *tape, const st_convolution *c, char *dw, int add_dw, char *db, int add_db) {
    if (dw == NULL && db == NULL) return;
    if (is_depthwise(c)) {
        st_convolve_depthwise_for_weights(tape, c, dw, add_dw, db, add_db);
        return;
    }
    for (size_t group = 0; group < c->groups && !st_tape_failed(tape); group++) {
        group_offsets at;
        const st_convolution part = group_of(c, group, &at);
        char *own_dw = dw != NULL ? dw + at.weight : NULL, *own_db = db != NULL ? db + at.bias : NULL;
        if (st_is_better_by_panels(&part))
            st_convolve_panels_for_weights(tape, &part, own_dw, add_dw, own_db, add_db);
        else
            st_convolve_group_for_weights(tape, &part, own_dw, add_dw, own_db, add_db);
    }
}
