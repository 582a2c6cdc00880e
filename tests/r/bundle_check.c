/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* bundle_check.c - prints hashes of results that must be equal for the source bundle and the full library, on every instruction set. */
#include <pthread.h>
#include <stdio.h>

#include <spiraltorch/spiraltorch.h>

enum { LENGTH = 240000, GROUPS = 50 };

static double x[LENGTH], results[LENGTH];
static int32_t codes[LENGTH];
static int64_t indices[LENGTH], integers[LENGTH];
static float image[LENGTH];

static void show(const char *name, st_status status, const void *data, int64_t count) {
    uint64_t hash = 0;
    for (int64_t i = 0; i < 8 * count; i++) hash = hash * 1099511628211U + ((const unsigned char *)data)[i];
    if (status != ST_OK) printf("error: %s\n", st_last_message());
    printf("%s %016llx\n", name, (unsigned long long)hash);
}

static void show_rows(st_context *context, int64_t rows, int64_t cols) {
    st_robust_request robust;
    st_rankdata_request ranks;
    st_rolling_request rolling;
    st_sampling sampling;
    st_sample_request sample;
    st_sampling_init(&sampling);
    sampling.temperature = 5000;
    sampling.top_p = 0.9;
    st_sample_request_init(&sample, rows, cols, &sampling);
    st_robust_request_init(&robust, ST_ROBUST_MAD, rows, cols);
    st_rankdata_request_init(&ranks, rows, cols);
    st_rolling_request_init(&rolling, rows, cols, 9, 1);
    robust.dtype = ranks.dtype = rolling.dtype = sample.dtype = ST_F64;
    rolling.min_count = 1;
    show("quantile without a context", st_quantile(NULL, ST_F64, x, rows, cols, 0.3, results), results, rows);
    show("quantile", st_quantile(context, ST_F64, x, rows, cols, 0.37, results), results, rows);
    show("top-k", st_topk(context, ST_F64, x, rows, cols, 5, NULL, indices), indices, rows * 5);
    show("MAD", st_robust_statistic(context, &robust, x, results), results, rows);
    st_robust_request_init(&robust, ST_ROBUST_TRIMMED_MEAN, rows, cols);
    robust.dtype = ST_F64;
    show("trimmed mean", st_robust_statistic(context, &robust, x, results), results, rows);
    show("median of int64", st_quantile(context, ST_I64, integers, rows, cols, 0.5, results), results, rows);
    show("filter of float32", st_median_filter(NULL, ST_F32, image, rows, cols, 5, results), results, LENGTH / 2);
    show("ranks", st_rankdata(context, &ranks, x, results), results, LENGTH);
    show("filter", st_median_filter(context, ST_F64, x, rows, cols, rows > 1 ? 5 : 31, results), results, LENGTH);
    show("tokens", st_sample(NULL, &sample, x, indices, results), indices, rows);
    show("rolling", st_rolling_quantiles(context, &rolling, x, &(double){0.3}, results), results, LENGTH);
}

static void *show_all(void *failure) {
    const st_context_options options = {.struct_size = sizeof options, .threads = 2};
    const st_chunk chunk = {.data = x, .length = LENGTH, .stride = 1};
    st_context *context;
    st_quantile_request keyed;
    uint32_t state = 1;
    if (st_context_create(&options, &context) != ST_OK) return failure;
    for (int i = 0; i < LENGTH; i++) {
        state = state * 1664525U + 1013904223U;
        x[i] = (double)(state >> 12) / 7;
        image[i] = (float)x[i];
        integers[i] = (int64_t)(state >> 4) - (1 << 26);
        codes[i] = (int32_t)(state >> 8) % GROUPS;
    }
    for (int64_t cols = 24; cols <= LENGTH; cols *= 100) show_rows(context, LENGTH / cols, cols);
    printf("medians %a %a\n", st_median(ST_DTYPE_OF(x), x, 10), st_median(ST_DTYPE_OF(x), x, LENGTH));
    st_quantile_request_init(&keyed, GROUPS, 0, 1);
    keyed.dtype = ST_F64;
    show("groups", st_keyed_quantiles(context, &keyed, &chunk, 1, codes, &(double){0.3}, results, NULL), results, GROUPS);
    st_context_destroy(context);
    return NULL;
}

/* Everything runs on the default stack of musl's threads. The large guard catches a frame that would skip a page. */
int main(void) {
    pthread_attr_t attributes;
    pthread_t thread;
    void *failure;
    pthread_attr_init(&attributes);
    pthread_attr_setstacksize(&attributes, 128 << 10);
    pthread_attr_setguardsize(&attributes, 4 << 20);
    return pthread_create(&thread, &attributes, show_all, x) != 0 || pthread_join(thread, &failure) != 0 || failure != NULL;
}
