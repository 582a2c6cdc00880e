/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* calendar_unit.h - the unit in which terminals and plots show slow cycles of dated samples. */
#ifndef ST_CLI_FFT_CALENDAR_UNIT_H
#define ST_CLI_FFT_CALENDAR_UNIT_H

#include "fft/peaks.h"
#include "fft/plot_range.h"

typedef struct st_calendar_unit {
    double seconds;
    const char *name, *plural, *frequency; /* day, days, 1/day */
} st_calendar_unit;

/* Both pick days or years from the periods that are shown. They return NULL to keep the signal's unit. */
const st_calendar_unit *st_calendar_unit_of_peaks(const st_signal *signal, const st_peaks *peaks);
const st_calendar_unit *st_calendar_unit_of_transform(const st_signal *signal, int64_t length);

/* Converts --range to cycles per `unit`, with a note if it was in Hz. */
void st_calendar_convert_range(const st_signal *signal, const st_calendar_unit *unit, st_plot_range *range);

#endif
