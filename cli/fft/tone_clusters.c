/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * tone_clusters.c - a joint fit resolves close steady tones, but it also imitates an envelope, with tones that cancel each other. Their
 * amplitudes can be twice that of any frequency in the row, and the largest need not be at the peak of the spectrum.
 *
 * Steady tones let the fit converge, keep their distance, leave little nearby, and do not cancel for long. A cluster that fails one of
 * these tests is reported as the search met it: first the single sinusoid that fits best, then the peaks of what was left. Subtracting a
 * sinusoid from a short burst can raise the spectrum beside it, so those peaks are kept below the first.
 */
#include "fft/tone_clusters.h"

#include <math.h>

static const double pi = 3.14159265358979323846;

/* Tones within this many cycles per span can overlap by a tenth. After pauses, more distant ones can, too. */
static const double reach = 3, neighbor_overlap = 0.1;

/* Without pauses, tones overlap this much only if they are less than a cycle apart. */
static const double unresolved_overlap = 0.25;

typedef struct cluster {
    int32_t count;
    int32_t members[ST_TONES_TOGETHER]; /* the first was found before the others */
    double low, high;                   /* cycles */
} cluster;

/* Collects the tones that a chain of close neighbors links to `first`, and marks them. */
static cluster collect(const st_tone_fit *fit, int32_t first, int *is_collected) {
    cluster found = {.count = 1, .members = {first}, .low = HUGE_VAL, .high = 0};
    is_collected[first] = 1;
    for (int32_t i = 0; i < found.count; i++) {
        const double cycles = fit->tones[found.members[i]].cycles;
        found.low = fmin(found.low, cycles);
        found.high = fmax(found.high, cycles);
        for (int32_t t = 0; t < fit->count; t++) {
            const int is_neighbor = fabs(fit->tones[t].cycles - cycles) <= reach || fit->overlaps[found.members[i]][t] > neighbor_overlap;
            if (is_collected[t] || !is_neighbor) continue;
            is_collected[t] = 1;
            found.members[found.count++] = t;
        }
    }
    return found;
}

/* Whether the joint fit has changed the picture. If not, it is kept, since it has also removed the bias from distant tones. */
static int has_changed(const cluster *group, const st_known_tones *known, st_peak first_fit) {
    const st_peak *leader = &known->fitted[group->members[0]];
    for (int32_t i = 0; i < group->count; i++)
        if (known->fitted[group->members[i]].amplitude > 1.05 * first_fit.amplitude) return 1;
    return leader->amplitude < 0.95 * first_fit.amplitude || fabs(leader->cycles - first_fit.cycles) > 0.15;
}

/*
 * Of two unresolved tones, only the earlier is listed. It cannot stand for both if the later is stronger. An envelope also gives two of
 * nearly equal strength, but unlike a steady pair, it needs weaker tones beside them.
 */
static int has_twins(const cluster *group, const st_known_tones *known, double amplitude) {
    int32_t needed = 0;
    for (int32_t i = 0; i < group->count; i++) needed += known->fitted[group->members[i]].amplitude > 0.01 * amplitude;
    const double share = needed > 2 ? 0.7 : 1.01;

    const st_peak *leader = &known->fitted[group->members[0]];
    for (int32_t i = 1; i < group->count; i++) {
        const st_peak *tone = &known->fitted[group->members[i]];
        if (st_peaks_are_near(leader, 1, tone->cycles) && tone->amplitude > share * leader->amplitude) return 1;
    }
    return 0;
}

/* Whether the fit has pressed tones together. Two alone may be unresolved and yet steady. Traces of a tone do not count. */
static int is_crowded(const cluster *group, const st_tone_fit *fit, const st_known_tones *known, double amplitude) {
    int32_t strong[ST_TONES_TOGETHER], count = 0, unresolved = 0;
    for (int32_t i = 0; i < group->count; i++) {
        const int32_t t = group->members[i];
        if (known->fitted[t].amplitude < 0.05 * amplitude) continue;
        if (fit->tones[t].is_held) return 1;
        for (int32_t j = 0; j < count; j++) unresolved += fit->overlaps[t][strong[j]] > unresolved_overlap;
        strong[count++] = t;
    }
    return (count > 2 && unresolved > 0) || has_twins(group, known, amplitude);
}

/* Whether the residual has a peak near the cluster that is large, or neither small nor noise. */
static int leaves_much(const cluster *group, const st_tone_fit *fit, const st_periodogram *residual, double amplitude) {
    const st_fourier_sums *sums = &residual->sums;
    const double count = (double)sums->sampling.count;
    const double highest = st_periodogram_highest(residual, fmax(ST_TONE_SLOWEST, group->low - reach), group->high + reach);

    if (sqrt(highest) > 0.5 * amplitude) return 1; /* the flat spectrum of a click passes for noise */
    const double mean_power = 4 * fit->squares / (count * count);
    return sqrt(highest) > 0.1 * amplitude && st_power_stands_out(highest, mean_power, sums->last);
}

/*
 * Whether the tones cancel each other in much of the row. A burst is the Fourier series of any period that keeps its copies outside the
 * row, so resolved tones can fit it well. Two steady tones are this quiet for at most a tenth of a beat.
 */
static int is_burst(const cluster *group, const st_tone_fit *fit, const st_sample_times *sampling) {
    enum { POINTS = 64 };
    double envelope[POINTS], highest = 0;
    for (int32_t point = 0; point < POINTS; point++) {
        const double u = st_sample_times_place(sampling, point * (sampling->count - 1) / (POINTS - 1)) / sampling->span - 0.5;
        double real = 0, imaginary = 0;
        for (int32_t i = 0; i < group->count; i++) {
            const st_tone *tone = &fit->tones[group->members[i]];
            const double angle = 2 * pi * tone->cycles * u;
            real += tone->cosine * cos(angle) + tone->sine * sin(angle);
            imaginary += tone->cosine * sin(angle) - tone->sine * cos(angle);
        }
        envelope[point] = hypot(real, imaginary);
        highest = fmax(highest, envelope[point]);
    }

    int32_t quiet = 0;
    for (int32_t point = 0; point < POINTS; point++) quiet += envelope[point] < 0.15 * highest;
    return 4 * quiet > POINTS;
}

/* An envelope leaves peaks right beside the first fit. A row of steady tones that is too long for the joint fit does not. */
static int is_broad_peak(const cluster *group, const st_known_tones *known, st_peak first_fit) {
    if (st_peak_is_slow(&first_fit)) return 0; /* drift, on whose flank the tones lie */
    for (int32_t i = 1; i < group->count; i++)
        if (fabs(known->seen[group->members[i]].cycles - first_fit.cycles) < 1.5) return 1;
    return 0;
}

static void restore_first_values(const cluster *group, st_peak first_fit, st_known_tones *known) {
    known->fitted[group->members[0]] = first_fit;
    for (int32_t i = 1; i < group->count; i++) {
        const st_peak *seen = &known->seen[group->members[i]];
        known->fitted[group->members[i]] = (st_peak){seen->cycles, fmin(seen->amplitude, nextafter(first_fit.amplitude, 0))};
    }
}

static int is_steady(const cluster *group, const st_tone_fit *fit, const st_periodogram *residual, const st_known_tones *known,
                     double amplitude) {
    if (group->count == 1) return 1;
    return !is_crowded(group, fit, known, amplitude) && !leaves_much(group, fit, residual, amplitude) &&
           !is_burst(group, fit, &residual->sums.sampling);
}

int st_tone_clusters_settle(const st_tone_fit *fit, const st_peak *first_fits, const st_periodogram *residual, st_known_tones *known,
                            st_tone_role *roles) {
    int is_collected[ST_TONES_TOGETHER] = {0}, has_broad_peak = 0;
    for (int32_t first = 0; first < fit->count; first++) {
        if (is_collected[first]) continue;
        const cluster group = collect(fit, first, is_collected);
        const st_tone_role role = is_steady(&group, fit, residual, known, first_fits[first].amplitude) ? ST_TONE_STEADY : ST_TONE_UNSTEADY;
        for (int32_t i = 0; i < group.count; i++) roles[group.members[i]] = role;
        if (role == ST_TONE_STEADY) continue;

        if (has_changed(&group, known, first_fits[first])) restore_first_values(&group, first_fits[first], known);
        if (!is_broad_peak(&group, known, first_fits[first])) continue;

        has_broad_peak = 1;
        for (int32_t i = 1; i < group.count; i++) roles[group.members[i]] = ST_TONE_FOLLOWER;
    }
    return has_broad_peak;
}
