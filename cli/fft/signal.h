/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* signal.h - an in-memory signal and its transforms. Functions that can fail print errors, and return an exit status or ST_CLI_OK. */
#ifndef ST_CLI_SIGNAL_H
#define ST_CLI_SIGNAL_H

#include <math.h>
#include <stddef.h>
#include <stdint.h>

#include "io/input.h"
#include "support/options.h"

enum { ST_SIGNAL_COLUMNS = 64, ST_SIGNAL_NAME = 64 };

/* An array viewed as three-dimensional, with the shape (outer, cols, inner). The transforms run along the middle axis, of length cols. */
typedef struct st_signal {
    const char *command;
    int32_t quiet, needs_even_rows; /* the latter: a time column that shows lost rows is an error */
    st_dtype dtype;                 /* ST_F32 or ST_F64 */
    int32_t is_complex, dims, along;
    int64_t shape[8];
    int64_t outer, cols, inner;
    void *numbers; /* (real, imaginary) pairs if complex */
    double rate;   /* samples per unit of time; 0 if unknown */
    int32_t is_in_seconds;
    double *places;  /* the cols sample times, in steps from the first; NULL for 0, 1, 2 ... */
    double interval; /* seconds per step of a table's first column, if its header says so; otherwise 0 */
    struct {
        char name[ST_SIGNAL_NAME];
        char unit[ST_SIGNAL_NAME]; /* the rate is per this unit, if the file gives one other than seconds; otherwise empty */
        double step;               /* in the time column's unit; 0 without a time column */
        int32_t is_in_seconds;
        int32_t is_dates; /* the rate comes from a column of dates */
        int32_t falls;    /* the file has the newest row first */
    } time;
    char names[ST_SIGNAL_COLUMNS][ST_SIGNAL_NAME]; /* column names if the rows come from a table; otherwise empty */
    char units[ST_SIGNAL_COLUMNS][ST_SIGNAL_NAME]; /* the units of rows from text, if known; otherwise empty */
} st_signal;

/* ---- Reading: call one of the three readers, then st_signal_settle. Call st_signal_free even on failure. ---- */

/* Reads a whole array or column. float32 and complex64 keep their precision; other types become double. Lost samples become NaN. */
int st_signal_read(st_signal *signal, st_input *input);

/* Reads the columns listed in the options of a deferred input. Stores the detected layout in those options, for all later passes. */
int st_signal_read_table(st_signal *signal, st_input *table);

int st_signal_read_wav(st_signal *signal, const st_input *input);

/* For readers: takes ownership of malloc'ed rows of doubles. A single row gives a one-dimensional signal. */
void st_signal_take_rows(st_signal *signal, double *numbers, int64_t rows, int64_t cols);

/* Sets the axis to transform. A negative axis counts from the end. */
int st_signal_settle(st_signal *signal, const char *name, int64_t axis);

void st_signal_free(st_signal *signal);

/* ---- transforms ---- */

/* An in-place transform, with a form of st_fft_request (COMPLEX, or one after REAL). The signal becomes complex if necessary. */
typedef struct st_signal_change {
    const char *device; /* a device id; NULL for auto */
    int32_t form, inverse;
    double order, step;
} st_signal_change;

int st_signal_transform(st_signal *signal, st_context *context, const st_signal_change *change);

/* Reverses each row of a signal from text, and its places. Doing so twice restores the order. */
void st_signal_reverse(st_signal *signal);

/* Discards the imaginary parts. */
void st_signal_keep_real(st_signal *signal);

/* ---- access ---- */

static inline int64_t st_signal_rows(const st_signal *signal) { return signal->outer * signal->inner; }
static inline double st_signal_rate(const st_signal *signal) { return signal->rate > 0 ? signal->rate : 1; }

/* Returns the flat index of sample `place` of row `row`. */
static inline int64_t st_signal_place(const st_signal *signal, int64_t row, int64_t place) {
    return (row / signal->inner * signal->cols + place) * signal->inner + row % signal->inner;
}

/* Reads that sample. *imaginary is 0 for a real signal. */
void st_signal_at(const st_signal *signal, int64_t row, int64_t place, double *real, double *imaginary);

/* Copies a row of real numbers. A non-finite value is an error that names its position. */
int st_signal_line(const st_signal *signal, int64_t row, double *line);

/* The periodic Hann window, as in scipy.signal.get_window. */
static inline double st_hann(int64_t place, int64_t length) {
    return length == 1 ? 1 : 0.5 - 0.5 * cos(6.28318530717958647692 * (double)place / (double)length);
}

/* ---- messages ---- */

/* Prints a line to standard error, unless quiet. */
void st_signal_note(const st_signal *signal, const char *format, ...) __attribute__((format(printf, 2, 3)));

static inline int st_signal_no_memory(const st_signal *signal) {
    st_cli_fail(signal->command, "out of memory; a transform holds all numbers at once");
    return ST_CLI_FAILED;
}

#endif
