/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* poincare_plot.h - plots a hierarchy on the Poincare disk. */
#ifndef DISK_PICTURE_H
#define DISK_PICTURE_H

#include <stdint.h>

#include "png_file.h"
#include "spiraltorch/tensor.h"

enum { DISK_NAME = 128 };

typedef struct disk_hierarchy {
    int64_t count;                                                       /* at least 1 */
    const int64_t *parents;                                              /* one per node, without cycles; -1 for a root */
    const char *(*name)(void *user, int64_t node, char text[DISK_NAME]); /* returns a node's label; may use text as its buffer */
    void *user;
} disk_hierarchy;

/*
 * Draws a node for each row of points (count x 2), and a geodesic to its parent. The root of the largest tree is moved to the center. The
 * largest branches get colors. They, the root and the nodes between them get labels.
 * Writes a PNG atomically. Returns 1, or 0 with the reason in `why`.
 */
int disk_picture_write(const char *path, const disk_hierarchy *from, const st_tensor *points, double curvature, char why[PNG_FILE_WHY]);

#endif
