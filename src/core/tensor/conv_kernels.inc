/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * conv_kernels.inc - convolution microkernels for one type and instruction set. The including file defines:
 *   REAL            float or double
 *   F(name)         a name with the type's suffix: tile becomes tile_f32
 *   KERNELS         the name of the kernel table
 *   LANES           elements per register, as a plain number
 *   WHOLE           a signed integer type of the same size as REAL
 *   ROWS            rows of the largest tile whose accumulators and operands fit in registers
 *   EACH_ROWS(do)   do(1) to do(ROWS)
 *   MULTIPLY_ADD    (a, b, c): a * b + c
 */
typedef REAL F(vector) __attribute__((vector_size(LANES * sizeof(REAL))));
typedef REAL F(loose_vector) __attribute__((vector_size(LANES * sizeof(REAL)), aligned(sizeof(REAL))));

/* Every caller passes a constant for `rows`, so that the compiler unrolls the loops and keeps `sums` in registers. */
INLINE void F(convolve_rows)(const int rows, size_t terms, const size_t *offsets, const REAL *weights, const REAL *from, const REAL *start,
                             REAL *to, size_t to_stride) {
    F(vector) sums[ROWS][2];
#pragma GCC unroll 16
    for (int row = 0; row < rows; row++) sums[row][0] = sums[row][1] = start[row] - (F(vector)){0}; /* in all lanes */
    for (size_t term = 0; term < terms; term++, weights += rows) {
        const F(loose_vector) *const seen = (const F(loose_vector) *)(from + offsets[term]);
        const F(vector) first = seen[0], second = seen[1];
#pragma GCC unroll 16
        for (int row = 0; row < rows; row++) {
            const F(vector) weight = weights[row] - (F(vector)){0};
            sums[row][0] = MULTIPLY_ADD(weight, first, sums[row][0]);
            sums[row][1] = MULTIPLY_ADD(weight, second, sums[row][1]);
        }
    }
#pragma GCC unroll 16
    for (int row = 0; row < rows; row++, to += to_stride) {
        ((F(loose_vector) *)to)[0] = sums[row][0];
        ((F(loose_vector) *)to)[1] = sums[row][1];
    }
}

static void F(convolve)(size_t rows, size_t terms, const size_t *offsets, const void *weights, const void *from, const void *start,
                        void *to, size_t to_stride) {
    switch (rows) {
#define CASE(count)                                                                                                                        \
    case count: F(convolve_rows)(count, terms, offsets, weights, from, start, to, to_stride); break;
        EACH_ROWS(CASE)
#undef CASE
    }
}

INLINE void F(convolve_places)(const int rows, const int step, size_t terms, const size_t *offsets, const F(loose_vector) * weights,
                               const REAL *from, F(loose_vector) * to) {
    F(vector) sums[ROWS][2];
#pragma GCC unroll 16
    for (int row = 0; row < rows; row++) sums[row][0] = to[2 * row], sums[row][1] = to[2 * row + 1];
    for (size_t term = 0; term < terms; term++, weights += 2) {
        const REAL *const seen = from + offsets[term];
        const F(vector) first = weights[0], second = weights[1];
#pragma GCC unroll 16
        for (int row = 0; row < rows; row++) {
            const F(vector) number = seen[row * step] - (F(vector)){0};
            sums[row][0] = MULTIPLY_ADD(first, number, sums[row][0]);
            sums[row][1] = MULTIPLY_ADD(second, number, sums[row][1]);
        }
    }
#pragma GCC unroll 16
    for (int row = 0; row < rows; row++) to[2 * row] = sums[row][0], to[2 * row + 1] = sums[row][1];
}

static void F(convolve_outputs)(size_t rows, size_t step, size_t terms, const size_t *offsets, const void *weights, const void *from,
                                void *sums) {
    switch (rows) {
#define CASE(count)                                                                                                                        \
    case count:                                                                                                                            \
        if (step == 1)                                                                                                                     \
            F(convolve_places)(count, 1, terms, offsets, weights, from, sums);                                                             \
        else                                                                                                                               \
            F(convolve_places)(count, 2, terms, offsets, weights, from, sums);                                                             \
        break;
        EACH_ROWS(CASE)
#undef CASE
    }
}

INLINE void F(correlate_rows)(const int rows, const int vectors, size_t height, size_t width, const REAL *x, size_t x_line, size_t x_step,
                              const REAL *dy, size_t dy_step, REAL *to, size_t to_stride) {
    F(vector) sums[ROWS][2];
#pragma GCC unroll 16
    for (int row = 0; row < rows; row++)
        for (int i = 0; i < vectors; i++) sums[row][i] = ((const F(loose_vector) *)(to + (size_t)row * to_stride))[i];
    for (size_t line = 0; line < height; line++, x += x_line) {
        const REAL *place = x;
        for (size_t col = 0; col < width; col++, place += x_step, dy += dy_step) {
            F(vector) factors[2];
            for (int i = 0; i < vectors; i++) factors[i] = ((const F(loose_vector) *)dy)[i];
#pragma GCC unroll 16
            for (int row = 0; row < rows; row++) {
                const F(vector) number = place[row] - (F(vector)){0};
                for (int i = 0; i < vectors; i++) sums[row][i] = MULTIPLY_ADD(number, factors[i], sums[row][i]);
            }
        }
    }
#pragma GCC unroll 16
    for (int row = 0; row < rows; row++)
        for (int i = 0; i < vectors; i++) ((F(loose_vector) *)(to + (size_t)row * to_stride))[i] = sums[row][i];
}

static void F(correlate)(size_t rows, size_t vectors, size_t height, size_t width, const void *x, size_t x_line, size_t x_step,
                         const void *dy, size_t dy_step, void *sums, size_t sums_stride) {
    switch (rows) {
#define CASE(count)                                                                                                                        \
    case count:                                                                                                                            \
        if (vectors == 1)                                                                                                                  \
            F(correlate_rows)(count, 1, height, width, x, x_line, x_step, dy, dy_step, sums, sums_stride);                                 \
        else                                                                                                                               \
            F(correlate_rows)(count, 2, height, width, x, x_line, x_step, dy, dy_step, sums, sums_stride);                                 \
        break;
        EACH_ROWS(CASE)
#undef CASE
    }
}

/* ---- depthwise -------------------------------------------------------------------------------------------------------- */

/* One tap for `count` results of a row. The gradient of the weight has two partial sums, which hide the latency of additions. */
INLINE void F(apply_tap)(const int pass, size_t count, size_t stride, F(loose_vector) * x, F(loose_vector) * y, F(loose_vector) * tap) {
    F(vector) weight = *tap, other = {0};
    if (pass == ST_DEPTHWISE_FORWARD) {
#pragma GCC unroll 2
        for (size_t i = 0; i < count; i++) y[i] = MULTIPLY_ADD(weight, x[i * stride], y[i]);
    } else if (pass == ST_DEPTHWISE_TO_IMAGE) {
#pragma GCC unroll 2
        for (size_t i = 0; i < count; i++) x[i * stride] = MULTIPLY_ADD(weight, y[i], x[i * stride]);
    } else {
        size_t i = 0;
        for (; i + 2 <= count; i += 2) {
            weight = MULTIPLY_ADD(x[i * stride], y[i], weight);
            other = MULTIPLY_ADD(x[(i + 1) * stride], y[i + 1], other);
        }
        if (i < count) weight = MULTIPLY_ADD(x[i * stride], y[i], weight);
        *tap = weight + other;
    }
}

INLINE void F(depthwise_pass)(const int pass, const st_depthwise_band b, F(loose_vector) * image, F(loose_vector) * y,
                              F(loose_vector) * weights) {
    F(vector) bias = weights[b.rows * b.cols];
    for (size_t row = 0; row < b.out_height; row++, y += b.out_width) {
        for (size_t col = 0; pass == ST_DEPTHWISE_FORWARD && col < b.out_width; col++) y[col] = bias;
        for (size_t col = 0; pass == ST_DEPTHWISE_TO_WEIGHTS && col < b.out_width; col++) bias += y[col];
        for (size_t i = 0; i < b.rows; i++) {
            /* The image row under this window row. Above the image it is negative and wraps around, so `line < b.height` rejects it too. */
            const uint64_t line = (uint64_t)((int64_t)(row * b.stride + i) + b.top);
            for (size_t j = 0; line < b.height && j < b.cols; j++) {
                const st_tap_span span = b.spans[j];
                if (span.count == 0) continue;
                const size_t at = (size_t)line * b.width + span.first * b.stride + j - b.padding;
                F(apply_tap)(pass, span.count, b.stride, image + at, y + span.first, weights + i * b.cols + j);
            }
        }
    }
    weights[b.rows * b.cols] = bias;
}

static void F(depthwise)(int pass, const st_depthwise_band *band, void *image, void *results, void *weights) {
    if (pass == ST_DEPTHWISE_FORWARD)
        F(depthwise_pass)(ST_DEPTHWISE_FORWARD, *band, image, results, weights);
    else if (pass == ST_DEPTHWISE_TO_IMAGE)
        F(depthwise_pass)(ST_DEPTHWISE_TO_IMAGE, *band, image, results, weights);
    else
        F(depthwise_pass)(ST_DEPTHWISE_TO_WEIGHTS, *band, image, results, weights);
}

/* ---- pooling ---------------------------------------------------------------------------------------------------------- */

typedef WHOLE F(mask) __attribute__((vector_size(LANES * sizeof(REAL))));
typedef uint8_t F(bytes) __attribute__((vector_size(LANES)));

INLINE F(vector) F(choose)(F(mask) first, F(vector) a, F(vector) b) { return (F(vector))((first & (F(mask))a) | (~first & (F(mask))b)); }
/* Returns the lanes in which the later element b replaces a as the maximum: b is greater, or b is NaN and a is not. a wins ties. */
INLINE F(mask) F(replaces_max)(F(vector) b, F(vector) a) { return (b > a) | ((b != b) & (a == a)); }

INLINE void F(pool_lanes)(const REAL *above, const REAL *below, REAL *y, uint8_t *places) {
    const F(loose_vector) *const up = (const F(loose_vector) *)above, *const down = (const F(loose_vector) *)below;
    const F(vector) a = EVEN(LANES, up[0], up[1]), b = ODD(LANES, up[0], up[1]);
    const F(vector) c = EVEN(LANES, down[0], down[1]), d = ODD(LANES, down[0], down[1]);
    const F(mask) second = F(replaces_max)(b, a), fourth = F(replaces_max)(d, c);
    const F(vector) upper = F(choose)(second, b, a), lower = F(choose)(fourth, d, c);
    const F(mask) is_lower = F(replaces_max)(lower, upper);
    *(F(loose_vector) *)y = F(choose)(is_lower, lower, upper);
    const F(bytes) place = __builtin_convertvector((is_lower & (2 - fourth)) | (~is_lower & -second), F(bytes)); /* a true one is -1 */
    memcpy(places, &place, LANES);
}

/*
 * Stores full vectors even at the end of a row. The excess lands in the following rows, which overwrite it later. Near the end of the
 * output, where a full vector would overrun it, the data goes through temporary arrays.
 */
static void F(pool)(size_t rows, size_t cols, const void *from, void *to, uint8_t *places) {
    const REAL *x = from;
    REAL *y = to;
    for (size_t row = 0; row < rows; row++, x += 4 * cols, y += cols, places += cols)
        for (size_t col = 0; col < cols; col += LANES) {
            if ((rows - row) * cols - col >= LANES) {
                F(pool_lanes)(x + 2 * col, x + 2 * cols + 2 * col, y + col, places + col);
                continue;
            }
            const size_t count = cols - col < LANES ? cols - col : LANES;
            REAL above[2 * LANES] = {0}, below[2 * LANES] = {0}, most[LANES];
            uint8_t place[LANES];
            memcpy(above, x + 2 * col, 2 * count * sizeof(REAL));
            memcpy(below, x + 2 * cols + 2 * col, 2 * count * sizeof(REAL));
            F(pool_lanes)(above, below, most, place);
            memcpy(y + col, most, count * sizeof(REAL));
            memcpy(places + col, place, count);
        }
}

/*
 * Writes one image row's gradients for LANES pooling windows, two per window. An element gets the window's gradient from `from` if it was
 * the argmax, and 0 otherwise. `first` is the argmax code of the row's left element: 0 in the top row, and 2 in the bottom row.
 */
INLINE void F(unpool_lanes)(const REAL *from, const uint8_t *places, int first, REAL *dx) {
    F(bytes) bytes;
    memcpy(&bytes, places, LANES);
    const F(mask) place = __builtin_convertvector(bytes, F(mask)), dy = (F(mask)) * (const F(loose_vector) *)from;
    const F(vector) a = (F(vector))((place == first) & dy), b = (F(vector))((place == first + 1) & dy);
    ((F(loose_vector) *)dx)[0] = LOW(LANES, a, b);
    ((F(loose_vector) *)dx)[1] = HIGH(LANES, a, b);
}

static void F(unpool)(size_t rows, size_t cols, const void *from, const uint8_t *places, void *to, int add) {
    const REAL *dy = from;
    REAL *dx = to;
    for (size_t row = 0; row < rows; row++, dy += cols, places += cols, dx += 4 * cols) {
        for (size_t col = 0; add && col < cols; col++) dx[(places[col] >> 1) * 2 * cols + 2 * col + (places[col] & 1)] += dy[col];
        for (int line = 0; !add && line < 2; line++)
            for (size_t col = 0; col < cols; col += LANES) {
                REAL *const there = dx + ((size_t)line * cols + col) * 2;
                if ((rows - row) * cols - col >= LANES) {
                    F(unpool_lanes)(dy + col, places + col, 2 * line, there);
                    continue;
                }
                const size_t count = cols - col < LANES ? cols - col : LANES;
                REAL numbers[LANES] = {0}, both[2 * LANES];
                uint8_t place[LANES] = {0};
                memcpy(numbers, dy + col, count * sizeof(REAL));
                memcpy(place, places + col, count);
                F(unpool_lanes)(numbers, place, 2 * line, both);
                memcpy(there, both, 2 * count * sizeof(REAL));
            }
    }
}

const st_image_kernels KERNELS = {.rows = ROWS,
                                  .lanes = LANES,
                                  .convolve = F(convolve),
                                  .convolve_outputs = F(convolve_outputs),
                                  .correlate = F(correlate),
                                  .depthwise = F(depthwise),
                                  .pool = F(pool),
                                  .unpool = F(unpool)};

#undef REAL
#undef WHOLE
#undef F
#undef KERNELS
#undef LANES
#undef MULTIPLY_ADD
