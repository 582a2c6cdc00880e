/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* channel_kernels.inc - the loops of batch norm over one channel, for real_kernels.inc. Sums are taken in double precision. */

/* Runs a statement for the index `i` of each element, with a `lane` that depends only on the position within its run. */
#define EACH_OF_CHANNEL(c, ...)                                                                                                            \
    for (size_t run = 0; run < (c)->runs; run++) {                                                                                         \
        const size_t end = run * (c)->stride + (c)->length;                                                                                \
        size_t first = run * (c)->stride;                                                                                                  \
        for (; first + F(LANES) <= end; first += F(LANES)) _Pragma("GCC unroll 1") for (size_t lane = 0; lane < F(LANES); lane++) {        \
                const size_t i = first + lane;                                                                                             \
                __VA_ARGS__;                                                                                                               \
            }                                                                                                                              \
        for (size_t i = first, lane = F(LANES); i < end; i++) {                                                                            \
            __VA_ARGS__;                                                                                                                   \
        }                                                                                                                                  \
    }

static double F(join_lanes)(const double *sums) {
    double total = 0;
    for (size_t lane = 0; lane <= F(LANES); lane++) total += sums[lane];
    return total;
}

static void F(channel_moments)(const st_channel *c, const void *of_x, double prescale, double mean, double moments[2]) {
    const REAL *x = of_x;
    double sums[F(LANES) + 1] = {0}, squares[F(LANES) + 1] = {0};
    EACH_OF_CHANNEL(c, const double apart = (double)x[i] * prescale - mean; sums[lane] += apart; squares[lane] += apart * apart)
    moments[0] = F(join_lanes)(sums);
    moments[1] = F(join_lanes)(squares);
}

static void F(channel_slopes)(const st_channel *c, const void *of_x, const void *of_dy, double given_mean, double given_scale,
                              double slopes[2]) {
    const REAL *x = of_x, *dy = of_dy, mean = (REAL)given_mean, scale = (REAL)given_scale;
    double sums[F(LANES) + 1] = {0}, products[F(LANES) + 1] = {0};
    EACH_OF_CHANNEL(c, sums[lane] += (double)dy[i]; products[lane] += (double)(dy[i] * ((x[i] - mean) * scale)))
    slopes[0] = F(join_lanes)(sums);
    slopes[1] = F(join_lanes)(products);
}

#undef EACH_OF_CHANNEL

static void F(channel_norm)(const st_channel *c, const st_channel_norm *norm, const void *of_x, void *to_y) {
    const REAL *restrict x = of_x, mean = (REAL)norm->mean, factor = (REAL)norm->scale * (REAL)norm->weight;
    const REAL bias = (REAL)norm->bias - (REAL)norm->residual * factor;
    REAL *restrict y = to_y;
    for (size_t run = 0; run < c->runs; run++)
        for (size_t i = run * c->stride, end = i + c->length; i < end; i++) y[i] = (x[i] - mean) * factor + bias;
}

static void F(channel_norm_back)(const st_channel *c, const st_channel_norm *norm, const double means[2], const void *of_x,
                                 const void *of_dy, void *to_dx, int add) {
    const REAL *restrict x = of_x, *restrict dy = of_dy, mean = (REAL)norm->mean, factor = (REAL)norm->weight * (REAL)norm->scale;
    const REAL less = (REAL)means[0], along = (REAL)means[1] * (REAL)norm->scale;
    REAL *restrict dx = to_dx;
    for (size_t run = 0; run < c->runs; run++) {
        const size_t first = run * c->stride, end = first + c->length;
        UNSWITCH(add, for (size_t i = first; i < end; i++) dx[i] = (add ? dx[i] : 0) + factor * (dy[i] - less - (x[i] - mean) * along))
    }
}
