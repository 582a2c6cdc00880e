/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* signal_plots.h - spectrum and spectrogram plots as PNG. Functions print errors, and return an exit status or ST_CLI_OK. */
#ifndef ST_CLI_FFT_SIGNAL_PLOTS_H
#define ST_CLI_FFT_SIGNAL_PLOTS_H

#include "fft/calendar_unit.h"
#include "fft/plot_range.h"

typedef struct st_signal_plot {
    const char *path;
    const st_signal *signal;
    st_context *context;
    const st_plot_range *range;       /* in the unit that is shown */
    int64_t segment;                  /* of the density or the spectrogram; for the latter, 0 derives it from the signal's length */
    const st_calendar_unit *calendar; /* replaces seconds; may be NULL */
    st_window window;                 /* of the amplitudes; the default is Hann's, unless that hides a peak */
} st_signal_plot;

/* Checks that plots are supported and path is writable. */
int st_signal_picture_check(const char *command, const char *path);

/* Plots amplitudes in decibels, or the result of st_signal_density if that is given. Labels the peaks that are not noise. */
int st_signal_draw_spectrum(const st_signal_plot *plot, const st_peaks *peaks, const st_signal *density);

/* Plots one spectrogram per row. */
int st_signal_draw_spectrogram(const st_signal_plot *plot);

#endif
