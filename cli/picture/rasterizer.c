/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * rasterizer.c - a pixel's coverage comes from its distance to the shape's edge. Colors are blended in linear light, not sRGB, so that thin
 * and wide lines look equally dark.
 */
#include "rasterizer.h"

#include <math.h>
#include <stdlib.h>
#include <string.h>

#include <ft2build.h>
#include FT_FREETYPE_H

static float light_of(float shade) { return powf(shade, 2.2f); }

int strokes_open(strokes *on, uint32_t width, uint32_t height, colour paper, const char *font) {
    FT_Library library = NULL;
    FT_Face face = NULL;
    *on = (strokes){.width = width, .height = height, .pixels = malloc((size_t)width * height * 3 * sizeof(float))};
    if (on->pixels == NULL) return 0;
    for (size_t i = 0; i < (size_t)width * height; i++) {
        on->pixels[3 * i] = light_of(paper.red);
        on->pixels[3 * i + 1] = light_of(paper.green);
        on->pixels[3 * i + 2] = light_of(paper.blue);
    }
    if (FT_Init_FreeType(&library) != 0) return 1;
    on->library = library;
    const char *const fonts[] = {font, "/usr/share/fonts/truetype/dejavu/DejaVuSans.ttf",
                                 "/usr/share/fonts/dejavu-sans-fonts/DejaVuSans.ttf", "/usr/share/fonts/TTF/DejaVuSans.ttf",
                                 "/System/Library/Fonts/Helvetica.ttc"};
    for (size_t i = font == NULL; i < sizeof fonts / sizeof *fonts && on->font == NULL; i++)
        if (FT_New_Face(library, fonts[i], 0, &face) == 0) on->font = face;
    return 1;
}

void strokes_close(strokes *on) {
    if (on->font != NULL) FT_Done_Face(on->font);
    if (on->library != NULL) FT_Done_FreeType(on->library);
    free(on->pixels);
    memset(on, 0, sizeof *on);
}

static void cover(strokes *on, int64_t x, int64_t y, double coverage, colour ink) {
    if (coverage <= 0 || x < 0 || y < 0 || x >= on->width || y >= on->height) return;
    const float share = (float)(coverage < 1 ? coverage : 1) * ink.alpha;
    const float light[3] = {light_of(ink.red), light_of(ink.green), light_of(ink.blue)};
    float *pixel = on->pixels + 3 * ((size_t)y * on->width + (size_t)x);
    for (int i = 0; i < 3; i++) pixel[i] += share * (light[i] - pixel[i]);
}

void strokes_pixel(strokes *on, int64_t x, int64_t y, colour ink) { cover(on, x, y, 1, ink); }

/* Returns the cross product (q - o) x (p - o). Its sign tells on which side of the line from o through q the point p is. */
static double side(const double o[2], const double q[2], const double p[2]) {
    return (q[0] - o[0]) * (p[1] - o[1]) - (q[1] - o[1]) * (p[0] - o[0]);
}

static double distance_to_line(const double a[2], const double b[2], const double p[2]) {
    const double way[2] = {b[0] - a[0], b[1] - a[1]}, square = way[0] * way[0] + way[1] * way[1];
    double along = square > 0 ? ((p[0] - a[0]) * way[0] + (p[1] - a[1]) * way[1]) / square : 0;
    along = along < 0 ? 0 : along > 1 ? 1 : along;
    return hypot(p[0] - a[0] - along * way[0], p[1] - a[1] - along * way[1]);
}

void strokes_arc(strokes *on, const double a[2], const double b[2], const double centre[2], double radius, double width, colour ink) {
    const double half = hypot(a[0] - b[0], a[1] - b[1]) / 2;
    const double bulge = radius > half ? radius - sqrt(radius * radius - half * half) : radius; /* from the chord */
    const double margin = width / 2 + 1 + bulge, turn = radius > 0 ? side(centre, a, b) : 0;
    const int64_t left = (int64_t)floor(fmin(a[0], b[0]) - margin), right = (int64_t)ceil(fmax(a[0], b[0]) + margin);
    const int64_t top = (int64_t)floor(fmin(a[1], b[1]) - margin), bottom = (int64_t)ceil(fmax(a[1], b[1]) + margin);
    for (int64_t y = top; y <= bottom; y++)
        for (int64_t x = left; x <= right; x++) {
            const double p[2] = {(double)x + 0.5, (double)y + 0.5};
            double distance;
            if (radius <= 0)
                distance = distance_to_line(a, b, p);
            else if (side(centre, a, p) * turn >= 0 && side(centre, p, b) * turn >= 0)
                distance = fabs(hypot(p[0] - centre[0], p[1] - centre[1]) - radius);
            else
                distance = fmin(hypot(p[0] - a[0], p[1] - a[1]), hypot(p[0] - b[0], p[1] - b[1]));
            cover(on, x, y, fmin(width, width / 2 + 0.5 - distance), ink);
            /* The distance decreases by at most 1 per pixel, so skip the next pixels that must still be outside the stroke. */
            x += (int64_t)fmax(distance - width / 2 - 0.5, 0);
        }
}

void strokes_dot(strokes *on, const double at[2], double radius, colour ink) {
    const double none[2] = {0, 0};
    strokes_arc(on, at, at, none, 0, 2 * radius, ink);
}

/* Decodes the next UTF-8 character, and advances *text past it. If the sequence is malformed, consumes and returns only its first byte. */
static FT_ULong next_character(const char **text) {
    const unsigned char *at = (const unsigned char *)*text;
    const int more = at[0] >= 0xf0 ? 3 : at[0] >= 0xe0 ? 2 : at[0] >= 0xc0 ? 1 : 0;
    FT_ULong character = more > 0 ? at[0] & (0x3fu >> more) : at[0];
    for (int i = 1; i <= more; i++) {
        if ((at[i] & 0xc0) != 0x80) {
            ++*text;
            return at[0];
        }
        character = character << 6 | (at[i] & 0x3f);
    }
    *text += more + 1;
    return character;
}

/* Draws text starting at x, on the baseline y. If ink is NULL, only measures it. Returns the x coordinate at which the text ends. */
static double set_text(strokes *on, double x, double y, double height, const char *text, const colour *ink) {
    FT_Face face = on->font;
    if (face == NULL || FT_Set_Char_Size(face, 0, (FT_F26Dot6)(height * 64), 72, 72) != 0) return x;
    while (*text != 0) {
        const FT_ULong character = next_character(&text);
        FT_Vector shift = {(FT_Pos)((x - floor(x)) * 64), 0};
        FT_Set_Transform(face, NULL, &shift);
        if (FT_Load_Char(face, character, ink == NULL ? FT_LOAD_NO_HINTING : FT_LOAD_RENDER | FT_LOAD_NO_HINTING) != 0) continue;
        const FT_GlyphSlot glyph = face->glyph;
        for (unsigned row = 0; ink != NULL && row < glyph->bitmap.rows; row++)
            for (unsigned col = 0; col < glyph->bitmap.width; col++)
                cover(on, (int64_t)floor(x) + glyph->bitmap_left + col, (int64_t)floor(y) - glyph->bitmap_top + row,
                      glyph->bitmap.buffer[(int64_t)row * glyph->bitmap.pitch + col] / 255.0, *ink);
        x += (double)glyph->linearHoriAdvance / 65536;
    }
    return x;
}

double strokes_text_width(strokes *on, double height, const char *text) { return set_text(on, 0, 0, height, text, NULL); }

void strokes_text(strokes *on, const double at[2], double height, const char *text, colour ink, colour halo) {
    const double x = at[0] - strokes_text_width(on, height, text) / 2, y = at[1] + 0.35 * height;
    for (int i = 0; i < 16; i++) set_text(on, x + 2.2 * cos(i * 0.3927), y + 2.2 * sin(i * 0.3927), height, text, &halo);
    set_text(on, x, y, height, text, &ink);
}

void strokes_read(const strokes *on, unsigned char *rgba) {
    for (size_t i = 0; i < (size_t)on->width * on->height; i++) {
        for (size_t j = 0; j < 3; j++) rgba[4 * i + j] = (unsigned char)lrintf(255 * powf(on->pixels[3 * i + j], 1 / 2.2f));
        rgba[4 * i + 3] = 255;
    }
}
