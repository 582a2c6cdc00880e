/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* canvas.c - a folded relation resampled to pixels and coloured. */
#include "spiraltorch/canvas.h"

#include <math.h>

#include "base/checked.h"
#include "base/fail.h"
#include "base/fp_env.h"
#include "base/memory.h"
#include "base/resources.h"
#include "zspace/fractal_scheduler.h"
#include "zspace/resample.h"

struct st_canvas {
    const st_host *host;
    st_fractal_scheduler *scheduler;
    size_t width, height, rows, cols;
    st_fractal_patch folded;
    double *line;    /* a row of the relation, or a column of pixels */
    double *shares;  /* that row as wide as the canvas */
    double *columns; /* the relation with `width` columns, one after another */
    uint8_t *pixels;
    int goes_round, has_range;
    double low, high;
    uint8_t colours[1024];
};

static size_t line_bytes(const st_canvas *canvas) {
    return (canvas->cols > canvas->height ? canvas->cols : canvas->height) * sizeof(double);
}

/* 1 where the sizes of everything can be said in bytes. */
static int sizes_fit(int64_t width, int64_t height, int64_t rows) {
    int64_t pixels = 0, elements = 0;
    return st_multiply_i64(width, height, &pixels) && st_multiply_i64(width, rows, &elements) && pixels <= PTRDIFF_MAX / 4 &&
           elements <= PTRDIFF_MAX / (int64_t)sizeof(double) && height <= PTRDIFF_MAX / (int64_t)sizeof(double);
}

st_status st_canvas_create(st_fractal_scheduler *scheduler, int64_t width, int64_t height, int32_t palette, st_canvas **out) {
    ST_PLAIN_FLOATS;
    if (out == NULL) return st_fail(ST_E_ARGUMENT, "canvas: is NULL; give the address of a pointer");
    *out = NULL;
    if (scheduler == NULL) return st_fail(ST_E_ARGUMENT, "scheduler: is NULL");
    if (width < 1 || height < 1)
        return st_fail(ST_E_ARGUMENT, "%s: %lld; a canvas has at least 1 pixel", width < 1 ? "width" : "height",
                       (long long)(width < 1 ? width : height));
    const int64_t rows = st_fractal_scheduler_rows(scheduler), cols = st_fractal_scheduler_cols(scheduler);
    if (!sizes_fit(width, height, rows))
        return st_fail(ST_E_ARGUMENT, "%lld x %lld pixels do not fit in memory", (long long)width, (long long)height);
    uint8_t colours[1024];
    st_status status = st_palette_colours(palette, colours);
    if (status != ST_OK) return status;
    st_context *context = st_fractal_scheduler_context(scheduler);
    const st_host *host = &st_resources_of(context)->host;
    st_canvas *canvas = st_allocate_zeroed(host, sizeof *canvas);
    if (canvas == NULL) return st_fail(ST_E_MEMORY, "no memory for a canvas");
    canvas->host = host;
    canvas->scheduler = scheduler;
    canvas->width = (size_t)width;
    canvas->height = (size_t)height;
    canvas->rows = (size_t)rows;
    canvas->cols = (size_t)cols;
    canvas->goes_round = palette == ST_PALETTE_PHASE;
    for (size_t i = 0; i < sizeof colours; i++) canvas->colours[i] = colours[i];
    canvas->folded.struct_size = sizeof canvas->folded;
    status = st_tensor_create(context, rows, cols, &canvas->folded.relation);
    canvas->line = st_allocate(host, line_bytes(canvas));
    canvas->shares = st_allocate(host, canvas->width * sizeof *canvas->shares);
    canvas->columns = st_allocate(host, canvas->width * canvas->rows * sizeof *canvas->columns);
    canvas->pixels = st_allocate_zeroed(host, 4 * canvas->width * canvas->height);
    if (status != ST_OK || canvas->line == NULL || canvas->shares == NULL || canvas->columns == NULL || canvas->pixels == NULL) {
        st_canvas_destroy(canvas);
        return st_fail(ST_E_MEMORY, "no memory for %lld x %lld pixels", (long long)width, (long long)height);
    }
    *out = canvas;
    return ST_OK;
}

void st_canvas_destroy(st_canvas *canvas) {
    if (canvas == NULL) return;
    st_release(canvas->host, canvas->pixels, 4 * canvas->width * canvas->height);
    st_release(canvas->host, canvas->columns, canvas->width * canvas->rows * sizeof *canvas->columns);
    st_release(canvas->host, canvas->shares, canvas->width * sizeof *canvas->shares);
    st_release(canvas->host, canvas->line, line_bytes(canvas));
    st_tensor_destroy(canvas->folded.relation);
    st_release(canvas->host, canvas, sizeof *canvas);
}

int64_t st_canvas_width(const st_canvas *canvas) { return canvas == NULL ? 0 : (int64_t)canvas->width; }
int64_t st_canvas_height(const st_canvas *canvas) { return canvas == NULL ? 0 : (int64_t)canvas->height; }

st_status st_canvas_set_range(st_canvas *canvas, float low, float high) {
    ST_PLAIN_FLOATS;
    if (canvas == NULL) return st_fail(ST_E_ARGUMENT, "canvas: is NULL");
    if (!isfinite(low) || !isfinite(high) || low >= high)
        return st_fail(ST_E_ARGUMENT, "low, high: %g and %g; give finite values, the lower one first", (double)low, (double)high);
    canvas->has_range = 1;
    canvas->low = low;
    canvas->high = high;
    return ST_OK;
}

/* ---- drawing ------------------------------------------------------------------------------------------------------ */

/* Finds the least and the greatest element where no range was set. */
static void find_range(st_canvas *canvas) {
    const float *elements = st_tensor_data(canvas->folded.relation);
    if (canvas->has_range) return;
    float least = elements[0], greatest = elements[0];
    for (size_t i = 1; i < canvas->rows * canvas->cols; i++) {
        least = elements[i] < least ? elements[i] : least;
        greatest = elements[i] > greatest ? elements[i] : greatest;
    }
    canvas->low = least;
    canvas->high = greatest;
}

/* Which of the 256 colours a value has. Doubles, so that no difference of floats is infinite. */
static size_t colour_of(const st_canvas *canvas, double value) {
    if (canvas->low == canvas->high) return 128;
    double place = (value - canvas->low) / (canvas->high - canvas->low);
    if (canvas->goes_round && canvas->has_range) place -= floor(place);
    place *= 256;
    return place <= 0 ? 0 : place >= 255 ? 255 : (size_t)place;
}

static void draw(st_canvas *canvas) {
    const float *elements = st_tensor_data(canvas->folded.relation);
    for (size_t row = 0; row < canvas->rows; row++) {
        for (size_t col = 0; col < canvas->cols; col++) canvas->line[col] = elements[row * canvas->cols + col];
        st_resample_area(canvas->line, canvas->cols, canvas->shares, canvas->width);
        for (size_t x = 0; x < canvas->width; x++) canvas->columns[x * canvas->rows + row] = canvas->shares[x];
    }
    for (size_t x = 0; x < canvas->width; x++) {
        st_resample_area(canvas->columns + x * canvas->rows, canvas->rows, canvas->line, canvas->height);
        for (size_t y = 0; y < canvas->height; y++) {
            const uint8_t *colour = canvas->colours + 4 * colour_of(canvas, canvas->line[y]);
            uint8_t *pixel = canvas->pixels + 4 * (y * canvas->width + x);
            for (int part = 0; part < 4; part++) pixel[part] = colour[part];
        }
    }
}

st_status st_canvas_refresh(st_canvas *canvas, const uint8_t **pixels) {
    ST_PLAIN_FLOATS;
    if (canvas == NULL || pixels == NULL) return st_fail(ST_E_ARGUMENT, "%s: is NULL", canvas == NULL ? "canvas" : "pixels");
    *pixels = canvas->pixels;
    const st_status status = st_fractal_fold_coherence_into(canvas->scheduler, &canvas->folded);
    if (status != ST_OK) return status;
    find_range(canvas);
    draw(canvas);
    return ST_OK;
}
