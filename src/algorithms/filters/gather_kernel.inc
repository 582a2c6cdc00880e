/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* gather_kernel.inc - packs the lines of common views. Compilers vectorize these loops with shuffles, because the strides are constants. */

INLINE void gather_elements(ptrdiff_t size, const char *restrict from, ptrdiff_t stride, ptrdiff_t count, char *restrict to) {
#pragma GCC unroll 1
    for (ptrdiff_t i = 0; i < count; i++) memcpy(to + i * size, from + i * stride * size, (size_t)size);
}

INLINE void gather_colors(ptrdiff_t size, const char *restrict from, ptrdiff_t stride, ptrdiff_t channel_stride, ptrdiff_t count,
                          char *restrict to) {
#pragma GCC unroll 1
    for (ptrdiff_t i = 0; i < count; i++) {
        memcpy(to + 3 * i * size, from + i * stride * size, (size_t)size);
        memcpy(to + (3 * i + 1) * size, from + (i * stride + channel_stride) * size, (size_t)size);
        memcpy(to + (3 * i + 2) * size, from + (i * stride + 2 * channel_stride) * size, (size_t)size);
    }
}

/* Returns whether the line has one of the common layouts. */
INLINE int gather_common(ptrdiff_t size, st_pixel_line line, char *to) {
    const int is_gray = line.channels == 1, is_color = line.channels == 3 && size <= 2;
    if (is_gray && line.stride == -1) /* a mirrored image */
        gather_elements(size, line.first, -1, line.count, to);
    else if (is_gray && line.stride == 2) /* a subsampled image, or one color of a Bayer mosaic */
        gather_elements(size, line.first, 2, line.count, to);
    else if (is_gray && line.stride == 3) /* one color of RGB */
        gather_elements(size, line.first, 3, line.count, to);
    else if (is_color && line.stride == 1) /* colors in separate planes */
        gather_colors(size, line.first, 1, line.channel_stride, line.count, to);
    else if (is_color && line.stride == 3 && line.channel_stride == -1) /* BGR viewed as RGB */
        gather_colors(size, line.first, 3, -1, line.count, to);
    else if (is_color && line.stride == -3) /* a mirrored color image */
        gather_colors(size, line.first, -3, line.channel_stride, line.count, to);
    else
        return 0;
    return 1;
}

/* Pixels of 8 bytes or more gain too little to be worth the size of such loops. */
static void gather_line(ptrdiff_t size, const st_pixel_line *line, char *to) {
    if (size == 1 && gather_common(1, *line, to)) return;
    if (size == 2 && gather_common(2, *line, to)) return;
    if (size == 4 && gather_common(4, *line, to)) return;
    for (ptrdiff_t i = 0; i < line->channels; i++)
        st_rolling_copy(size, line->count, line->first + i * line->channel_stride * size, line->stride, to + i * size, line->channels);
}
