/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* plot_range.h - which frequencies a plot shows, and which peaks it labels. Levels are in decibels, one per frequency bin from 0. */
#ifndef ST_CLI_FFT_PLOT_RANGE_H
#define ST_CLI_FFT_PLOT_RANGE_H

#include <stdint.h>

/* The options of the frequency axis. */
typedef struct st_plot_range {
    const char *text; /* --range; NULL: automatic */
    int32_t is_log;
    double low, high; /* from the text; high is infinite if left open */
} st_plot_range;

/* Parses range->text. Prints errors, and returns an exit status or ST_CLI_OK. */
int st_plot_range_read(const char *command, st_plot_range *range);

/* Returns the highest bin that stands out from the noise and is within 60 dB of the strongest; or -1 if none does. */
int64_t st_last_strong_bin(const double *levels, int64_t count);

/* Whether a peak of this level at this bin of an unaveraged spectrum is too strong to be noise. */
int st_is_above_noise(const double *levels, int64_t count, int64_t bin, double level);

#endif
