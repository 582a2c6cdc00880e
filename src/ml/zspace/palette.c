/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* palette.c - palettes as paths through Oklab that are walked in equal steps. */
#include <math.h>
#include <stddef.h>

#include "base/fail.h"
#include "base/fp_env.h"
#include "spiraltorch/canvas.h"

enum { COLOURS = 256, PIECES = 4096 };

/* From t = 0 to 1 lightness and hue change evenly; chroma does too, with an arch of `bend` at its middle on top. Degrees. */
typedef struct palette_path {
    const char *name;
    double lightness[2], chroma[2], bend, hue[2];
    int closed;
} palette_path;

/* All within sRGB, or so little beyond it that a byte does not show it. */
static const palette_path paths[] = {
    {"grey", {0, 1}, {0, 0}, 0, {0, 0}, 0},
    {"aurora", {0.16, 0.95}, {0.07, 0.16}, -0.022, {300, 108}, 0},
    {"ember", {0.08, 0.98}, {0.03, 0.06}, 0.138, {280, 470}, 0},
    {"phase", {0.74, 0.74}, {0.115, 0.115}, 0, {0, 360}, 1},
};
enum { PALETTES = sizeof paths / sizeof paths[0] };

/* Oklab's L, a, b. */
static void colour_at(const palette_path *path, double t, double lab[3]) {
    const double chroma = path->chroma[0] + (path->chroma[1] - path->chroma[0]) * t + path->bend * 4 * t * (1 - t);
    const double hue = (path->hue[0] + (path->hue[1] - path->hue[0]) * t) * (3.14159265358979323846 / 180);
    lab[0] = path->lightness[0] + (path->lightness[1] - path->lightness[0]) * t;
    lab[1] = chroma * cos(hue);
    lab[2] = chroma * sin(hue);
}

/* sRGB's transfer function (IEC 61966-2-1), to a byte. */
static uint8_t encode(double linear) {
    if (!(linear > 0)) return 0;
    if (linear >= 1) return 255;
    const double encoded = linear <= 0.0031308 ? 12.92 * linear : 1.055 * pow(linear, 1 / 2.4) - 0.055;
    return (uint8_t)lround(255 * encoded);
}

/* The matrices are Ottosson's, https://bottosson.github.io/posts/oklab/ */
static void write_colour(const double lab[3], uint8_t colour[4]) {
    const double l = lab[0] + 0.3963377774 * lab[1] + 0.2158037573 * lab[2];
    const double m = lab[0] - 0.1055613458 * lab[1] - 0.0638541728 * lab[2];
    const double s = lab[0] - 0.0894841775 * lab[1] - 1.2914855480 * lab[2];
    const double l3 = l * l * l, m3 = m * m * m, s3 = s * s * s;
    colour[0] = encode(4.0767416621 * l3 - 3.3077115913 * m3 + 0.2309699292 * s3);
    colour[1] = encode(-1.2684380046 * l3 + 2.6097574011 * m3 - 0.3413193965 * s3);
    colour[2] = encode(-0.0041960863 * l3 - 0.7034186147 * m3 + 1.7076147010 * s3);
    colour[3] = 255;
}

const char *st_palette_name(int32_t palette) { return palette >= 0 && palette < PALETTES ? paths[palette].name : NULL; }

st_status st_palette_colours(int32_t palette, uint8_t colours[4 * COLOURS]) {
    ST_PLAIN_FLOATS;
    if (st_palette_name(palette) == NULL)
        return st_fail(ST_E_ARGUMENT, "palette: %d is invalid; use ST_PALETTE_GREY to ST_PALETTE_PHASE", palette);
    if (colours == NULL) return st_fail(ST_E_ARGUMENT, "colours: is NULL; give 1024 bytes");
    const palette_path *path = &paths[palette];
    double lengths[PIECES + 1] = {0}, before[3], here[3];
    colour_at(path, 0, before);
    for (int i = 1; i <= PIECES; i++) {
        colour_at(path, (double)i / PIECES, here);
        lengths[i] = lengths[i - 1] + hypot(hypot(here[0] - before[0], here[1] - before[1]), here[2] - before[2]);
        for (int c = 0; c < 3; c++) before[c] = here[c];
    }
    /* The last colour ends an open path; of a closed one it is a step before the first. */
    const double step = lengths[PIECES] / (path->closed ? COLOURS : COLOURS - 1);
    for (int colour = 0, i = 0; colour < COLOURS; colour++) {
        while (i < PIECES - 1 && lengths[i + 1] < colour * step) i++;
        colour_at(path, (i + (colour * step - lengths[i]) / (lengths[i + 1] - lengths[i])) / PIECES, here);
        write_colour(here, colours + 4 * colour);
    }
    return ST_OK;
}
