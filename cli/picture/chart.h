/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* chart.h - vertically stacked 2-D charts in one image: curves with labeled points, or heat maps. */
#ifndef CHART_H
#define CHART_H

#include <stdint.h>

#include "png_file.h"
#include "rasterizer.h"

enum { CHART_WIDE = 1280, CHART_MOST_BOXES = 256 };

/* low must be less than high, and positive on a logarithmic axis. */
typedef struct chart_axis {
    double low, high;
    const char *title;
    int is_log;
} chart_axis;

typedef struct chart {
    strokes on;
    double high;                     /* height of one chart in pixels */
    double left, top, right, bottom; /* the current chart's plot area */
    chart_axis x, y;
    double legend; /* where the next legend entry ends */
    int32_t box_count;
    double boxes[CHART_MOST_BOXES][4]; /* center, width and height of the dots and labels in the plot area */
} chart;

/* A heat map of values[column * rows + row]. Columns divide the x axis evenly. Row r is at y = r * step. */
typedef struct chart_field {
    double *values;
    int64_t columns, rows;
    double step;
    chart_axis scale; /* the color scale */
} chart_field;

/* Creates an image for `count` charts, each `high` pixels tall. Returns 0 if out of memory. */
int chart_open(chart *picture, int64_t count, uint32_t high);
void chart_close(chart *picture);

/* Returns 0 if no font is available, in which case nothing is labeled. */
int chart_has_text(const chart *picture);

/* Makes chart `number` current and draws its axes. Set has_grid for curves; otherwise space is left for a color scale. */
void chart_begin(chart *picture, int64_t number, chart_axis x, chart_axis y, int has_grid);

/* Draws values[i] at x = i * step. number is the curve's 0-based index, which selects its color. */
void chart_curve(chart *picture, const double *values, int64_t count, double step, const char *name, int64_t number);

/* Draws a dot in a curve's color. */
void chart_dot(chart *picture, double x, double y, int64_t number);

/* Labels the dot at (x, y), if there is a place nearby that covers no dot and no label. Draw all dots first. */
void chart_label(chart *picture, double x, double y, const char *text, int64_t number);

void chart_paint(chart *picture, const chart_field *field);

/* Writes a PNG atomically. Returns 1, or 0 with the reason in `why`. */
int chart_write(const chart *picture, const char *path, char why[PNG_FILE_WHY]);

#endif
