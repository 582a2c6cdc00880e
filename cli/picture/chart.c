/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* chart.c - axes with round tick values. If several values fall on one pixel, the largest is drawn, so that no peak is lost. */
#include "chart.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { TEXT = 16, LEFT = 90, RIGHT = 40, RIGHT_OF_FIELD = 130, TOP = 48, BOTTOM = 66, COLOURS = 8 };

static const colour paper = {1, 1, 1, 1}, ink = {0.15f, 0.16f, 0.2f, 1}, grid = {0.88f, 0.89f, 0.91f, 1};
static const colour colours[COLOURS] = {{0.12f, 0.40f, 0.70f, 1}, {0.85f, 0.37f, 0.01f, 1}, {0.10f, 0.55f, 0.25f, 1},
                                        {0.80f, 0.12f, 0.20f, 1}, {0.52f, 0.30f, 0.72f, 1}, {0.00f, 0.55f, 0.58f, 1},
                                        {0.55f, 0.42f, 0.05f, 1}, {0.40f, 0.42f, 0.47f, 1}};

int chart_open(chart *picture, int64_t count, uint32_t high) {
    *picture = (chart){.high = high};
    return strokes_open(&picture->on, CHART_WIDE, (uint32_t)count * high, paper, NULL);
}

void chart_close(chart *picture) { strokes_close(&picture->on); }

int chart_has_text(const chart *picture) { return picture->on.font != NULL; }

static double share_of(const chart_axis *axis, double value) {
    const double share = axis->is_log ? log(fmax(value, axis->low) / axis->low) / log(axis->high / axis->low)
                                      : (value - axis->low) / (axis->high - axis->low);
    return fmin(1, fmax(0, share));
}

static double value_at(const chart_axis *axis, double share) {
    return axis->is_log ? axis->low * pow(axis->high / axis->low, share) : axis->low + share * (axis->high - axis->low);
}

static double x_of(const chart *picture, double x) { return picture->left + share_of(&picture->x, x) * (picture->right - picture->left); }

static double y_on(const chart *picture, const chart_axis *axis, double y) {
    return picture->bottom - share_of(axis, y) * (picture->bottom - picture->top);
}

static void line(chart *picture, const double ends[4], double width, colour shade) {
    strokes_arc(&picture->on, ends, ends + 2, ends, 0, width, shade);
}

/* side: -1 ends at x, 0 stands around it, 1 begins there. */
static void write_text(chart *picture, double x, double y, int side, const char *text, colour shade) {
    const double at[] = {x + side * strokes_text_width(&picture->on, TEXT, text) / 2, y};
    strokes_text(&picture->on, at, TEXT, text, shade, paper);
}

/* Tick `number` of a logarithmic axis: at 1, 2 and 5 times each power of ten, or only at the powers if there are many. */
static int log_tick(const chart_axis *axis, int most, int number, double *value) {
    const int per_decade = 3 * log10(axis->high / axis->low) <= most + 3 ? 3 : 1;
    for (int i = 0, passed = 0; passed <= number; i++) {
        const int decade = i / per_decade;
        *value = pow(10, floor(log10(axis->low)) + decade) * (i % per_decade == 0 ? 1 : i % per_decade == 1 ? 2 : 5);
        if (!(*value > 0 && *value <= axis->high * (1 + 1e-9))) return 0;
        passed += *value >= axis->low * (1 - 1e-9);
    }
    return 1;
}

/* Tick `number` of at most `most`, at multiples of 1, 2 or 5 times a power of ten. 0: beyond the axis. */
static int tick(const chart_axis *axis, int most, int number, double *value, char text[32]) {
    if (axis->is_log && axis->high >= 10 * axis->low) return log_tick(axis, most, number, value) && snprintf(text, 32, "%.7g", *value) > 0;
    const double least = (axis->high - axis->low) / most, power = pow(10, floor(log10(least)));
    const double step = power * (least <= power ? 1 : least <= 2 * power ? 2 : least <= 5 * power ? 5 : 10);
    *value = (ceil(axis->low / step) + number) * step + 0.0;
    snprintf(text, 32, "%.7g", *value);
    return number <= most && *value <= axis->high + 1e-9 * step;
}

void chart_begin(chart *picture, int64_t number, chart_axis x, chart_axis y, int has_grid) {
    const double top = (double)number * picture->high + TOP, bottom = (double)(number + 1) * picture->high - BOTTOM;
    const double right = CHART_WIDE - (has_grid ? RIGHT : RIGHT_OF_FIELD);
    double value;
    char text[32];
    *picture = (chart){picture->on, picture->high, LEFT, top, right, bottom, x, y, .legend = right};
    for (int i = 0; tick(&x, 12, i, &value, text); i++) {
        const double at = floor(x_of(picture, value)) + 0.5;
        if (has_grid) line(picture, (double[]){at, top, at, bottom}, 1, grid);
        line(picture, (double[]){at, bottom, at, bottom + 6}, 1, ink);
        write_text(picture, at, bottom + 20, 0, text, ink);
    }
    for (int i = 0; tick(&y, 9, i, &value, text); i++) {
        const double at = floor(y_on(picture, &y, value)) + 0.5;
        if (has_grid) line(picture, (double[]){LEFT, at, right, at}, 1, grid);
        line(picture, (double[]){LEFT - 6, at, LEFT, at}, 1, ink);
        write_text(picture, LEFT - 10, at, -1, text, ink);
    }
    line(picture, (double[]){LEFT - 0.5, top, LEFT - 0.5, bottom}, 1, ink);
    line(picture, (double[]){LEFT, bottom + 0.5, right, bottom + 0.5}, 1, ink);
    write_text(picture, (LEFT + right) / 2, bottom + 46, 0, x.title, ink);
    write_text(picture, 16, top - 26, 1, y.title, ink);
}

void chart_curve(chart *picture, const double *values, int64_t count, double step, const char *name, int64_t number) {
    colour shade = colours[number % COLOURS];
    double ends[4] = {0};
    write_text(picture, picture->legend, picture->top - 26, -1, name, shade);
    picture->legend -= strokes_text_width(&picture->on, TEXT, name) + 20;
    shade.alpha = 0.85f;
    const int64_t first = (int64_t)ceil(picture->x.low / step - 1e-9);
    count = (int64_t)fmin((double)count, floor(picture->x.high / step + 1e-9) + 1);
    for (int64_t i = first; i < count;) {
        const int is_first = i == first;
        double largest = values[i];
        ends[0] = ends[2];
        ends[1] = ends[3];
        ends[2] = x_of(picture, (double)i * step);
        for (i++; i < count && fmin(x_of(picture, (double)i * step), picture->right - 0.5) < floor(ends[2]) + 1; i++)
            largest = fmax(largest, values[i]);
        ends[3] = y_on(picture, &picture->y, largest);
        if (!is_first) line(picture, ends, 1.5, shade);
    }
}

static int is_free(const chart *picture, const double box[4]) {
    for (int32_t i = 0; i < picture->box_count; i++) {
        const double *other = picture->boxes[i];
        if (fabs(other[0] - box[0]) < (other[2] + box[2]) / 2 && fabs(other[1] - box[1]) < (other[3] + box[3]) / 2) return 0;
    }
    return box[1] > picture->top && box[0] - box[2] / 2 >= picture->left && box[0] + box[2] / 2 <= CHART_WIDE;
}

static int take_box(chart *picture, const double box[4]) {
    if (picture->box_count == CHART_MOST_BOXES) return 0;
    memcpy(picture->boxes[picture->box_count++], box, sizeof picture->boxes[0]);
    return 1;
}

void chart_dot(chart *picture, double x, double y, int64_t number) {
    const double box[] = {x_of(picture, x), y_on(picture, &picture->y, y), 10, 10};
    strokes_dot(&picture->on, box, 4, colours[number % COLOURS]);
    take_box(picture, box);
}

void chart_label(chart *picture, double x, double y, const char *text, int64_t number) {
    /* In half widths and in lines: above the dot, then to its right and left, then farther up. */
    static const double places[][2] = {{0, 1}, {1, 1}, {1, 0}, {-1, 1}, {-1, 0}, {0, 2}, {1, 2}, {-1, 2}, {0, 3}};
    const double width = strokes_text_width(&picture->on, TEXT, text) + 8;
    for (size_t i = 0; i < sizeof places / sizeof places[0]; i++) {
        const double box[] = {x_of(picture, x) + places[i][0] * (width / 2 + 6), y_on(picture, &picture->y, y) - places[i][1] * (TEXT + 3),
                              width, TEXT + 2};
        if (!is_free(picture, box) || !take_box(picture, box)) continue;
        write_text(picture, box[0], box[1], 0, text, colours[number % COLOURS]);
        return;
    }
}

/* From dark to light, so that it reads in grey, too. */
static colour heat_of(double share) {
    static const float stops[][3] = {
        {0.02f, 0.02f, 0.10f}, {0.25f, 0.10f, 0.48f}, {0.68f, 0.20f, 0.45f}, {0.97f, 0.52f, 0.25f}, {1, 0.98f, 0.75f}};
    const int low = share >= 1 ? 3 : (int)(share * 4);
    const float *a = stops[low], *b = stops[low + 1], part = (float)(share * 4 - low);
    return (colour){a[0] + part * (b[0] - a[0]), a[1] + part * (b[1] - a[1]), a[2] + part * (b[2] - a[2]), 1};
}

static void paint_scale(chart *picture, const chart_axis *scale) {
    const int64_t top = (int64_t)picture->top, bottom = (int64_t)picture->bottom, left = (int64_t)picture->right + 24;
    double value;
    char text[32];
    for (int64_t y = top; y < bottom; y++)
        for (int64_t x = left; x < left + 20; x++)
            strokes_pixel(&picture->on, x, y, heat_of((double)(bottom - y) / (double)(bottom - top)));
    for (int i = 0; tick(scale, 9, i, &value, text); i++) write_text(picture, (double)left + 28, y_on(picture, scale, value), 1, text, ink);
    write_text(picture, CHART_WIDE - 16, picture->top - 26, -1, scale->title, ink);
}

void chart_paint(chart *picture, const chart_field *field) {
    const int64_t wide = (int64_t)(picture->right - picture->left), high = (int64_t)(picture->bottom - picture->top);
    for (int64_t y = 0; y < high; y++) {
        const int64_t low = llround(value_at(&picture->y, (double)y / (double)high) / field->step);
        const int64_t above = llround(value_at(&picture->y, (double)(y + 1) / (double)high) / field->step);
        for (int64_t x = 0; x < wide; x++) {
            const int64_t first = x * field->columns / wide, end = (x + 1) * field->columns / wide;
            double largest = -HUGE_VAL;
            for (int64_t column = first; column == first || column < end; column++)
                for (int64_t row = low; row == low || row < above; row++)
                    largest = fmax(largest, field->values[column * field->rows + (row < field->rows ? row : field->rows - 1)]);
            strokes_pixel(&picture->on, (int64_t)picture->left + x, (int64_t)picture->bottom - 1 - y,
                          heat_of(share_of(&field->scale, largest)));
        }
    }
    paint_scale(picture, &field->scale);
}

int chart_write(const chart *picture, const char *path, char why[PNG_FILE_WHY]) {
    unsigned char *pixels = malloc((size_t)picture->on.width * picture->on.height * 4);
    if (pixels == NULL) {
        snprintf(why, PNG_FILE_WHY, "%s: no memory for the plot", path);
        return 0;
    }
    strokes_read(&picture->on, pixels);
    const int is_good = png_file_write(path, picture->on.width, picture->on.height, pixels, why);
    free(pixels);
    return is_good;
}
