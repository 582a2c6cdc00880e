/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * next_tone.c - estimates a frequency between the bins of a spectrum.
 *
 * The periodogram is oversampled, so a parabola through three bins gives a peak. With a Hann window, a tone d bins from the strongest bin
 * gives the nearer neighbor a fraction a = (1 + d) / (2 - d) of that bin's magnitude, so d = (2a - 1) / (a + 1) (Grandke, IEEE Transactions
 * on Instrumentation and Measurement 32 (1983) 350).
 */
#include "fft/next_tone.h"

#include <math.h>

#include "fft/tone_fit.h"
#include "support/interrupt.h"

enum { MOST_RIVALS = 64 };

static const double pi = 3.14159265358979323846;

/* The closest that a fit starts to the Nyquist frequency, in cycles, unless it is exactly there. */
static const double nyquist_margin = 0.3;

/* A parabola misses the amplitude of a fringe by up to 2 %. So a peak with this share of the highest may fit better. */
static const double rival_share = 0.97;

int st_peaks_are_near(const st_peak *peaks, int64_t count, double cycles) {
    for (int64_t i = 0; i < count; i++)
        if (fabs(peaks[i].cycles - cycles) < 1) return 1;
    return 0;
}

static double highest_power(const st_saved_spectrum *of, double cycles, double radius) {
    const int64_t first = (int64_t)ceil(fmax(ST_TONE_SLOWEST, cycles - radius) * of->bins_per_cycle);
    const int64_t last = (int64_t)fmin((double)of->last, (cycles + radius) * of->bins_per_cycle);
    float highest = 0;
    for (int64_t k = first; k <= last; k++) highest = of->powers[k] > highest ? of->powers[k] : highest;
    return highest;
}

int st_is_flank(const st_first_spectra *first, st_peak tone, const st_peak *earlier, int64_t count) {
    const double plain = highest_power(&first->periodogram, tone.cycles, 0.5);
    const int is_under_leakage = tone.amplitude < 0.2 * sqrt(plain);
    if (!is_under_leakage && highest_power(&first->periodogram, tone.cycles, 2) <= plain) return 0;

    /* Only weak tones need the window. It would also confirm the strong sidelobes of a note in the middle of the row. */
    if (tone.amplitude > 0.2 * earlier[0].amplitude) return 1;

    /* The window cannot resolve a tone within the main lobe of another. */
    for (int64_t i = 0; i < count; i++)
        if (fabs(earlier[i].cycles - tone.cycles) < 2) return 1;

    /* The bins are a cycle apart. On a flank, the window leaves peaks of noise, but these are far lower than the tone. */
    const double windowed = highest_power(&first->hann, tone.cycles, 0.75);
    const int is_noise = sqrt(windowed) < 0.25 * tone.amplitude;
    return is_noise || highest_power(&first->hann, tone.cycles, 2) > windowed;
}

/* A fit may move far from its start. Starting there again, within `radius` cycles of `start`, would not help. */
static int is_new(const st_known_tones *known, st_peak tone, double start, double radius) {
    for (int64_t i = 0; i < known->count; i++) {
        if (fabs(known->fitted[i].cycles - tone.cycles) < known->distance) return 0;
        if (fabs(known->seen[i].cycles - start) < radius) return 0;
    }
    if (known->without_flanks != NULL && st_is_flank(known->without_flanks, tone, known->fitted, known->count)) return 0;
    return tone.amplitude > known->least;
}

/* The power of noise is exponentially distributed, so its highest of n bins is about log n times its mean. */
int st_power_stands_out(double power, double mean, int64_t bins) { return power > (log((double)bins) + 3) * mean; }

/* ---- the periodogram ------------------------------------------------------------------------------------------------------- */

/* The highest new peaks, in descending order. */
typedef struct rivals {
    st_peak peaks[MOST_RIVALS + 1];
    int32_t count, room;
} rivals;

static void add_rival(rivals *all, st_peak tone) {
    int32_t at = all->count;
    for (; at > 0 && all->peaks[at - 1].amplitude < tone.amplitude; at--) all->peaks[at] = all->peaks[at - 1];
    all->peaks[at] = tone;
    if (all->count < all->room) all->count++;
    while (all->peaks[all->count - 1].amplitude < rival_share * all->peaks[0].amplitude) all->count--;
}

static st_peak periodogram_peak(const st_periodogram *of, int64_t k) {
    const double span = of->sums.sampling.span, here = sqrt(of->powers[k]);
    if (k == of->sums.last) return (st_peak){span / 2, here};

    const double before = sqrt(of->powers[k - 1]), after = sqrt(of->powers[k + 1]);
    const double away = here > before ? (before - after) / (before - 2 * here + after) / 2 : 0;
    const double cycles = fmax(((double)k + away) * span / of->sums.period, ST_TONE_SLOWEST);
    return (st_peak){fmin(cycles, span / 2 - nyquist_margin), here - (before - after) * away / 4};
}

/* Aliases can differ by less than the error of a parabola, so each is fitted. */
static st_peak best_rival(const rivals *all, const st_sample_times *sampling, double rounding, const double *rest, double *scratch) {
    st_peak best = all->peaks[0];
    double least = HUGE_VAL;
    for (int32_t i = 0; i < all->count && all->count > 1; i++) {
        st_tone_fit fit = {.slowest = ST_TONE_SLOWEST};
        st_tone_fit_add(&fit, sampling, all->peaks[i].cycles);
        st_tone_fit_improve(&fit, sampling, rest, rounding, scratch);
        if (fit.squares >= least) continue;
        least = fit.squares;
        best = all->peaks[i];
    }
    return best;
}

st_next_tone st_next_tone_of_periodogram(const st_periodogram *of, const st_known_tones *known, const double *rest, double *scratch) {
    const st_sample_times *sampling = &of->sums.sampling;
    const double *powers = of->powers;
    const int64_t first = (int64_t)ceil(ST_TONE_SLOWEST * of->sums.period / sampling->span), last = of->sums.last;

    /* The emptier the span, the more aliases there are. This many fits take about as long as the transform. */
    rivals all = {.room = 1};
    if (st_sample_times_has_pauses(sampling)) all.room = (int32_t)fmin(2 * sampling->span / (double)sampling->count, MOST_RIVALS);

    double total = 0, too_low = 0;
    for (int64_t k = first; k <= last; k++) {
        total += powers[k];
        if (powers[k] <= too_low || (k > first && powers[k] <= powers[k - 1]) || (k < last && powers[k] < powers[k + 1])) continue;
        const st_peak tone = periodogram_peak(of, k);
        if (!is_new(known, tone, tone.cycles, 0.25)) continue;
        add_rival(&all, tone);
        too_low = all.peaks[0].amplitude * all.peaks[0].amplitude / 2; /* no parabola doubles the power of its bin */
    }
    if (all.count == 0) return (st_next_tone){.stands_out = 0};

    const double power = all.peaks[0].amplitude * all.peaks[0].amplitude;
    return (st_next_tone){.seen = best_rival(&all, sampling, known->least / ST_ROUNDING_MARGIN, rest, scratch),
                          .stands_out = st_power_stands_out(power, total / (double)last, last)};
}

/* ---- the Hann window ------------------------------------------------------------------------------------------------------- */

/* The tone that a peak stands for. The transform's end has one neighbor, and beyond it its mirror image. */
static st_peak hann_tone(const st_windowed *of, int64_t k) {
    const double *sizes = of->amplitudes, span = of->sums.sampling.span;
    if (fabs(2 * (double)k - span) < 1e-3) return (st_peak){span / 2, sizes[k] / 2};

    const int64_t side = k < of->sums.last && (k == 1 || sizes[k + 1] > sizes[k - 1]) ? 1 : -1;
    const double share = sizes[k + side] / sizes[k], away = fmax(0, (2 * share - 1) / (share + 1));
    const double loss = away == 0 ? 1 : sin(pi * away) / (pi * away) / (1 - away * away);
    return (st_peak){fmin((double)k + (double)side * away, span / 2 - nyquist_margin), sizes[k] / loss};
}

int st_hann_peak(const st_windowed *of, const st_known_tones *known, int64_t k, st_peak *tone) {
    const double *sizes = of->amplitudes;
    if (sizes[k] <= known->least || (k > 1 && sizes[k] <= sizes[k - 1]) || (k < of->sums.last && sizes[k] < sizes[k + 1])) return 0;
    *tone = hann_tone(of, k);
    return is_new(known, *tone, (double)k, 0.5);
}

st_next_tone st_next_tone_of_hann(const st_windowed *of, const st_known_tones *known) {
    st_next_tone next = {.stands_out = 0};
    double total = 0, highest = 0;
    for (int64_t k = 1; k <= of->sums.last; k++) {
        const double power = of->amplitudes[k] * of->amplitudes[k];
        st_peak tone;
        total += power;
        if (power <= highest || !st_hann_peak(of, known, k, &tone)) continue;
        highest = power;
        next.seen = tone;
    }
    next.stands_out = st_power_stands_out(highest, total / (double)of->sums.last, of->sums.last);
    return next;
}

/* Searches in eighths of a bin, as far as a peak of the rows alone would reach. */
double st_hann_fringe(const st_windowed *of, const st_known_tones *known, double cycles) {
    const st_sample_times *sampling = &of->sums.sampling;
    const int64_t reach = (int64_t)(8 * sampling->span / (double)sampling->count);
    double best = cycles, most = 0;
    for (int64_t eighth = -reach; eighth <= reach && !st_cli_interrupted(); eighth++) {
        const double tried = round(cycles) + (double)eighth / 8;
        if (tried < 1 || tried > sampling->span / 2 - nyquist_margin || st_peaks_are_near(known->fitted, known->count, tried)) continue;

        double re = 0, im = 0;
        for (int64_t i = 0; i < sampling->count; i++) {
            const double angle = 2 * pi * tried * sampling->places[i] / sampling->span;
            re += of->weighted[i] * cos(angle);
            im += of->weighted[i] * sin(angle);
        }
        if (hypot(re, im) > most) most = hypot(re, im), best = tried;
    }
    return best;
}
