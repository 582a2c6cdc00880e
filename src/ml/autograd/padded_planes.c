/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* padded_planes.c - zero padding: clears the buffer, then copies the rows that are inside the image. */
#include "autograd/padded_planes.h"

#include <string.h>

static size_t least(size_t a, size_t b) { return a < b ? a : b; }

static void copy_line(const st_padded_planes *by, size_t size, const char *from, char *to) {
    if (by->run == by->stride) {
        const size_t first = by->left < 0 ? least((size_t)-by->left, by->pitch) : 0;
        const int64_t end = (int64_t)by->width - by->left;
        if (end > (int64_t)first)
            memcpy(to + first * size, from + (by->left + (int64_t)first) * (int64_t)size, (least((size_t)end, by->pitch) - first) * size);
        return;
    }
    int64_t begin = by->left;
    for (size_t col = 0; col < by->pitch; col += by->run, begin += (int64_t)by->stride)
        for (size_t i = 0; i < by->run && col + i < by->pitch; i++) {
            /* A negative column wraps around to a huge one, so a single comparison skips the padding on both sides. */
            const uint64_t at = (uint64_t)(begin + (int64_t)i);
            if (at >= by->width) continue;
            if (size == sizeof(float))
                memcpy(to + (col + i) * size, from + at * size, sizeof(float));
            else
                memcpy(to + (col + i) * size, from + at * size, sizeof(double));
        }
}

void st_copy_planes(const st_padded_planes *by, size_t size, const char *from, char *to) {
    memset(to, 0, by->planes * by->lines * by->pitch * size);
    for (size_t plane = 0; plane < by->planes; plane++, from += by->height * by->width * size) {
        int64_t begin = by->top;
        for (size_t line = 0; line < by->lines; begin += (int64_t)by->stride)
            for (size_t i = 0; i < by->line_run && line < by->lines; i++, line++, to += by->pitch * size) {
                const uint64_t row = (uint64_t)(begin + (int64_t)i);
                if (row < by->height) copy_line(by, size, from + row * by->width * size, to);
            }
    }
}
