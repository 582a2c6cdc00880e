/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* lost_samples.h - rows of a text file without a usable number. They are read as NaN, so that all other rows keep their positions. */
#ifndef ST_CLI_LOST_SAMPLES_H
#define ST_CLI_LOST_SAMPLES_H

#include "fft/signal.h"

/* Whether any column lacks sample `at`. */
int st_sample_is_lost(const st_signal *signal, int64_t at);

/* Whether two samples are equal in all columns. */
int st_samples_are_equal(const st_signal *signal, int64_t first, int64_t second);

/* Removes the samples for which is_removed is nonzero from all columns. Does not change signal->places. */
void st_samples_remove(st_signal *signal, const char *is_removed);

/*
 * Leaves a signal without NaN, and prints notes. Lost samples at the end are dropped. The others are interpolated linearly if needs_all is
 * set or few samples remain. Otherwise they are removed, and signal->places has the positions of the rest. `name` is the input's.
 */
int st_samples_resolve_lost(st_signal *signal, const char *name, int needs_all);

/* Prints a note for each column in which one far-off value, such as -9999, has enough energy to dominate the spectrum. */
void st_samples_note_sentinels(const st_signal *signal);

#endif
