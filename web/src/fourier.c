/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* fourier.c - WebAssembly exports for fft.js, and the sine and cosine that compute the twiddle factors. */
#include <stddef.h>

#include "exports.h"
#include "spiraltorch/spiraltorch.h"

/*
 * Creates an FFT plan. `sizes` holds the array's `dimensions` extents, followed by the `axis_count` axes to transform. For ST_FFT_REAL, the
 * extents are those of the real array, and the complex one has n / 2 + 1 elements along the last listed axis. Returns NULL on failure.
 */
WEB_EXPORT(fft_open)
st_fft *web_fft_open(st_context *context, int32_t form, int32_t inverse, int32_t norm, st_dtype dtype, int32_t dimensions,
                     int32_t axis_count, const int32_t *sizes) {
    int64_t extents[ST_VIEW_DIMENSIONS];
    st_fft_request request;
    st_fft *fft = NULL;
    for (int32_t i = 0; i < dimensions; i++) extents[i] = sizes[i];
    st_fft_request_init(&request, form, dtype, dimensions, extents);
    request.norm = norm;
    request.axis_count = axis_count;
    for (int32_t i = 0; i < axis_count; i++) request.axes[i] = sizes[dimensions + i];
    if (form == ST_FFT_REAL) {
        const int32_t halved = request.axes[axis_count - 1];
        extents[halved] = extents[halved] / 2 + 1;
        st_view_init(&request.output, dimensions, extents);
    }
    if (inverse) {
        const st_view real = request.input;
        request.inverse = 1;
        request.input = request.output;
        request.output = real;
    }
    return st_fft_create(context, &request, "cpu", NULL, &fft) == ST_OK ? fft : NULL;
}

WEB_EXPORT(fft_close) void web_fft_close(st_fft *fft) { st_fft_destroy(fft); }

WEB_EXPORT(fft_workspace) double web_fft_workspace(const st_fft *fft) { return (double)st_fft_workspace(fft); }

WEB_EXPORT(fft_run) st_status web_fft_run(const st_fft *fft, const void *input, void *output, void *workspace, double bytes) {
    return st_fft_run(fft, input, output, workspace, (uint64_t)bytes);
}

/*
 * Computes sin(angle) in *sine and 1 - cos(angle) in *rest, for angles up to 2 pi, to more than double precision. It sums the Taylor series
 * for angle / 64, and applies the double-angle formulas six times. libc's 128-bit sinl and cosl would add as much code as the whole FFT
 * planner.
 */
static void turn(long double angle, long double *sine, long double *rest) {
    const long double x = angle / 64, square = x * x;
    long double term = x, s = 0, r = 0;
    for (int i = 1; i < 20; i += 2) { /* term is x^i / i!, with the alternating sign of the sine's series */
        s += term;
        r += term * x / (long double)(i + 1);
        term *= -square / (long double)((i + 1) * (i + 2));
    }
    for (int i = 0; i < 6; i++) {
        s = 2 * s * (1 - r);
        r = 2 * r * (2 - r);
    }
    *sine = s;
    *rest = r;
}

long double web_sinl(long double angle) {
    long double sine, rest;
    turn(angle, &sine, &rest);
    return sine;
}

long double web_cosl(long double angle) {
    long double sine, rest;
    turn(angle, &sine, &rest);
    return 1 - rest;
}
