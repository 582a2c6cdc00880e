/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* canvas.c - WebAssembly exports for canvas.js: a fractal scheduler and the renderer for its blended output. */
#include <stdlib.h>
#include <string.h>

#include "exports.h"
#include "spiraltorch/spiraltorch.h"

typedef struct web_canvas {
    st_fractal_scheduler *scheduler;
    st_fractal_patch patch; /* the next patch to push; JavaScript fills its relation matrix */
    st_canvas *canvas;
    const uint8_t *pixels;
} web_canvas;

WEB_EXPORT(canvas_free) void web_canvas_free(web_canvas *canvas) {
    st_canvas_destroy(canvas->canvas);
    st_tensor_destroy(canvas->patch.relation);
    st_fractal_scheduler_destroy(canvas->scheduler);
    free(canvas);
}

/* Creates a scheduler for rows x cols relations, and a canvas. Returns NULL if an argument is invalid or memory runs out. */
WEB_EXPORT(canvas_create)
web_canvas *web_canvas_create(int32_t capacity, int32_t rows, int32_t cols, int32_t width, int32_t height, int32_t palette) {
    web_canvas *made = calloc(1, sizeof *made);
    st_tensor *relation = NULL;
    if (made == NULL) return NULL;
    st_status status = st_fractal_scheduler_create(NULL, capacity, rows, cols, &made->scheduler);
    if (status == ST_OK) status = st_tensor_create(NULL, rows, cols, &relation);
    st_fractal_patch_init(&made->patch, relation);
    if (status == ST_OK) status = st_canvas_create(made->scheduler, width, height, palette, &made->canvas);
    if (status == ST_OK) return made;
    web_canvas_free(made);
    return NULL;
}

/* The buffer for the next relation, and its row stride in floats. */
WEB_EXPORT(canvas_relation) float *web_canvas_relation(const web_canvas *canvas) { return st_tensor_data(canvas->patch.relation); }

WEB_EXPORT(canvas_stride) int32_t web_canvas_stride(const web_canvas *canvas) {
    return (int32_t)st_tensor_row_stride(canvas->patch.relation);
}

WEB_EXPORT(canvas_push) st_status web_canvas_push(web_canvas *canvas, float coherence, float tension, int32_t depth) {
    canvas->patch.coherence = coherence;
    canvas->patch.tension = tension;
    canvas->patch.depth = (uint32_t)depth;
    return st_fractal_push(canvas->scheduler, &canvas->patch);
}

WEB_EXPORT(canvas_range) st_status web_canvas_range(const web_canvas *canvas, float low, float high) {
    return st_canvas_set_range(canvas->canvas, low, high);
}

WEB_EXPORT(canvas_refresh) st_status web_canvas_refresh(web_canvas *canvas) { return st_canvas_refresh(canvas->canvas, &canvas->pixels); }

WEB_EXPORT(canvas_pixels) const uint8_t *web_canvas_pixels(const web_canvas *canvas) { return canvas->pixels; }

WEB_EXPORT(palette_name) const char *web_palette_name(int32_t palette) { return st_palette_name(palette); }
