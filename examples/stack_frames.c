/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * stack_frames.c - the median of each pixel over separate frames, which removes hot pixels: stack_frames
 *
 * One call for a block of pixels is many times as fast as a call for each, because SIMD lanes then take one pixel each.
 */
#include <stdio.h>
#include <string.h>

#include <spiraltorch/spiraltorch.h>

enum { FRAMES = 9, PIXELS = 640 * 480, BLOCK = 4096 };

static st_status stack(const float *const frames[FRAMES], int64_t pixels, float *medians) {
    static float block[FRAMES][BLOCK];
    const double half = 0.5;
    st_status status = ST_OK;
    for (int64_t first = 0; first < pixels && status == ST_OK; first += BLOCK) {
        const int64_t count = pixels - first < BLOCK ? pixels - first : BLOCK;
        for (int i = 0; i < FRAMES; i++) memcpy(block[i], frames[i] + first, (size_t)count * sizeof(float));

        st_quantile_request request;
        st_quantile_request_init(&request, count, FRAMES, 1); /* a row for each pixel, and one quantile of it */
        request.dtype = ST_DTYPE_OF(block);                   /* for integer frames, the medians would be doubles */
        request.row_stride = 1;
        request.col_stride = BLOCK;
        status = st_quantiles(NULL, &request, block, &half, medians + first);
    }
    return status;
}

int main(void) {
    static float exposures[FRAMES][PIXELS], stacked[PIXELS];
    const float *frames[FRAMES];
    for (int i = 0; i < FRAMES; i++) {
        for (int pixel = 0; pixel < PIXELS; pixel++) exposures[i][pixel] = (float)(pixel % 1000 + i);
        exposures[i][PIXELS - 1 - i] = 65535;
        frames[i] = exposures[i];
    }
    if (stack(frames, PIXELS, stacked) != ST_OK) {
        fprintf(stderr, "stack_frames: %s\n", st_last_message());
        return 1;
    }
    printf("first pixel: %g\nlast pixel: %g, not %g\n", stacked[0], stacked[PIXELS - 1], frames[0][PIXELS - 1]);
    return 0;
}
