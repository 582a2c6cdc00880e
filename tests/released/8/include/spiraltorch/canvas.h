/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * canvas.h - what a fractal scheduler folds, as a picture.
 *
 * A canvas folds its scheduler's patches, resamples the relation to its own size, and colours it. A pixel is the mean of the
 * relation over the pixel's share of it, elements that lie in the share in part counting in part: smaller pictures are smooth,
 * larger ones show the elements as rectangles. Row 0 of the relation is at the top.
 */
#ifndef SPIRALTORCH_CANVAS_H
#define SPIRALTORCH_CANVAS_H

#include <stdint.h>

#include "export.h"
#include "fractal.h"
#include "status.h"

#ifdef __cplusplus
extern "C" {
#endif

/*
 * Palettes of 256 colours, each as far from its neighbours as all others are, measured in Oklab (Björn Ottosson, "A perceptual
 * color space for image processing", 2020): equal steps of a value look equal. Lightness rises all the way; but that of the phase
 * is one, and its last colour meets the first, for values that go round.
 */
enum {
    ST_PALETTE_GREY = 0,   /* black to white */
    ST_PALETTE_AURORA = 1, /* violet, blue, green, yellow */
    ST_PALETTE_EMBER = 2,  /* black, purple, red, orange, white */
    ST_PALETTE_PHASE = 3   /* the colours of one lightness */
};

/* The name of a palette, such as "aurora"; NULL where there is none of that number, as behind the last. Thread-safe. */
ST_API const char *st_palette_name(int32_t palette);

/* Writes its 256 colours: red, green, blue and alpha (255), of sRGB. ST_E_ARGUMENT. Thread-safe. */
ST_API st_status st_palette_colours(int32_t palette, uint8_t colours[1024]);

typedef struct st_canvas st_canvas;

/*
 * Makes a canvas of width x height pixels, at least 1 each. It allocates here and never again. The caller gives *canvas to
 * st_canvas_destroy, before the scheduler is destroyed. ST_E_ARGUMENT, ST_E_MEMORY.
 */
ST_API st_status st_canvas_create(st_fractal_scheduler *scheduler, int64_t width, int64_t height, int32_t palette,
                                  st_canvas **canvas);

/* Frees a canvas and its pixels. NULL is allowed. */
ST_API void st_canvas_destroy(st_canvas *canvas);

/* Its size in pixels; 0 for NULL. */
ST_API int64_t st_canvas_width(const st_canvas *canvas);
ST_API int64_t st_canvas_height(const st_canvas *canvas);

/*
 * Sets the values that get the first and the last colour; values beyond them get the nearer, but go round in the phase. Until
 * this is called they are the least and the greatest of each relation that is drawn, and a relation of equal elements has the
 * colour in the middle. ST_E_ARGUMENT: a NULL, a value that is not finite, or high not above low.
 */
ST_API st_status st_canvas_set_range(st_canvas *canvas, float low, float high);

/*
 * Folds and draws. *pixels is width * height * 4 bytes, row after row from the top, red, green, blue and alpha; the canvas's own,
 * valid until it is destroyed, and changed by its next refresh alone. ST_E_STATE: the scheduler is empty, and the pixels are as
 * they were. ST_E_ARGUMENT. One thread at a time; producers go on meanwhile.
 */
ST_API st_status st_canvas_refresh(st_canvas *canvas, const uint8_t **pixels);

#ifdef __cplusplus
}
#endif

#endif
