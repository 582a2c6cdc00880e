/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * plot_range.c - see plot_range.h.
 *
 * The power of noise in a bin is exponentially distributed, so it exceeds t times its median with probability 2^-t. Among n bins,
 * t = log2(100 n) thus gives a false alarm in one plot of a hundred. The median is only an estimate, so t is doubled.
 */
#include "fft/plot_range.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "spiraltorch/spiraltorch.h"
#include "support/options.h"
#include "text/element_numbers.h"

enum { MAX_SAMPLES = 255, MIN_REACH = 12, MAX_REACH = 64, VISIBLE_DECIBELS = 60 };

static int read_end(const char *text, size_t length, double *number) {
    char copy[64];
    if (length == 0) return 1;
    snprintf(copy, sizeof copy, "%.*s", (int)length, text);
    return length < sizeof copy && st_parse_element(copy, ST_F64, number) == ST_OK && isfinite(*number);
}

int st_plot_range_read(const char *command, st_plot_range *range) {
    range->low = 0;
    range->high = HUGE_VAL;
    if (range->text == NULL || strcmp(range->text, "all") == 0) return ST_CLI_OK;
    const char *colon = strchr(range->text, ':');
    if (colon != NULL && read_end(range->text, (size_t)(colon - range->text), &range->low) &&
        read_end(colon + 1, strlen(colon + 1), &range->high) && range->low >= 0 && range->low < range->high)
        return ST_CLI_OK;
    return st_cli_usage(command, "--range: '%s' is not a range of frequencies; give one such as 50:2000, :2000 or all", range->text);
}

/* The level that noise exceeds nowhere among `count` bins, estimated from evenly spaced samples of the bins [first, end). */
static double noise_limit(const double *levels, int64_t count, int64_t first, int64_t end) {
    double samples[MAX_SAMPLES];
    const int64_t taken = end - first < MAX_SAMPLES ? end - first : MAX_SAMPLES;
    if (taken < 1) return HUGE_VAL;
    for (int64_t i = 0; i < taken; i++) samples[i] = levels[first + i * (end - first) / taken];
    qsort(samples, (size_t)taken, sizeof *samples, st_cli_compare_doubles);
    return samples[(taken - 1) / 2] + 10 * log10(2 * log2(100 * (double)count));
}

int64_t st_last_strong_bin(const double *levels, int64_t count) {
    double least = noise_limit(levels, count, 1, count);
    for (int64_t i = 1; i < count; i++) least = fmax(least, levels[i] - VISIBLE_DECIBELS);
    int64_t last = count - 1;
    while (last > 0 && !(levels[last] > least)) last--;
    return last > 0 ? last : -1;
}

int st_is_above_noise(const double *levels, int64_t count, int64_t bin, double level) {
    const int64_t reach = bin < MIN_REACH ? MIN_REACH : bin < MAX_REACH ? bin : MAX_REACH; /* symmetric, because noise may slope */
    return level > noise_limit(levels, count, bin - reach > 1 ? bin - reach : 1, bin + reach < count ? bin + reach + 1 : count);
}
