/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* tones.h - the oscillations of a line, between the steps of its transform and under a drift. */
#ifndef ST_CLI_TONES_H
#define ST_CLI_TONES_H

#include "fft/peaks.h"
#include "fft/tone_fit.h"

/* Shorter lines have too few numbers for a fit. */
enum { ST_TONES_LEAST_NUMBERS = 16 };

/* What the search in one line needs. */
typedef struct st_tone_search {
    st_windowed line;
    double *rest;
    unsigned char *is_taken; /* frequencies that were tried */
    st_peak *found;
} st_tone_search;

/* For st_tone_search_close whatever the answer. Prints errors; exit status or ST_CLI_OK. */
int st_tone_search_open(st_tone_search *search, const st_signal *signal, st_context *context);
void st_tone_search_close(st_tone_search *search);

/*
 * The strongest k of numbers that are at most about 1 and have errors of `rounding`, strongest first, at search->found. The numbers are
 * written over. Adds to progress once for each fit. ST_E_MEMORY.
 */
st_status st_tone_search_run(const st_tone_search *search, double *numbers, double rounding, int64_t k, st_progress *progress,
                             int64_t *count);

#endif
