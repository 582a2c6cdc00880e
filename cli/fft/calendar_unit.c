/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* calendar_unit.c - see calendar_unit.h. */
#include "fft/calendar_unit.h"

#include <math.h>

/* The periods are in seconds. */
static const st_calendar_unit *unit_for(const st_signal *signal, double min_period, double max_period) {
    static const st_calendar_unit day = {86400, "day", "days", "1/day"}, year = {365.25 * 86400, "year", "years", "1/year"};
    if (!signal->time.is_dates || max_period < day.seconds / 4) return NULL;
    return min_period >= 56 * day.seconds && max_period >= 300 * day.seconds ? &year : &day;
}

const st_calendar_unit *st_calendar_unit_of_peaks(const st_signal *signal, const st_peaks *peaks) {
    double min_period = HUGE_VAL, max_period = 0;
    for (int64_t row = 0; row < st_signal_rows(signal); row++)
        for (int64_t i = 0; i < peaks->counts[row]; i++) {
            const double period = peaks->span / (peaks->peaks[row * peaks->k + i].cycles * st_signal_rate(signal));
            min_period = fmin(min_period, period);
            max_period = fmax(max_period, period);
        }
    return unit_for(signal, min_period, max_period);
}

const st_calendar_unit *st_calendar_unit_of_transform(const st_signal *signal, int64_t length) {
    const double step = 1 / st_signal_rate(signal);
    return unit_for(signal, 2 * step, step * (double)length);
}

/* --range is in Hz, as printed frequencies are in a pipe. A range that makes no sense in Hz was read from the axis. */
void st_calendar_convert_range(const st_signal *signal, const st_calendar_unit *unit, st_plot_range *range) {
    const double highest = isfinite(range->high) ? range->high : range->low;
    if (highest == 0) return;
    const double nyquist = signal->rate / 2, bin = signal->rate * unit->seconds / st_sample_times_of(signal).span;
    const int fits_the_axis = range->high - range->low >= 2 * bin;
    if (highest > 2 * nyquist && fits_the_axis) return;

    range->low *= unit->seconds;
    range->high *= unit->seconds;
    st_signal_note(signal, "--range %s was read in Hz; the plot shows cycles per %s", range->text, unit->name);
}
