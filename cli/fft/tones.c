/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * tones.c - finds tones one at a time: fit the strongest frequency of the residual, subtract it, and repeat.
 *
 * The search and the fit minimize the same sum of squares, in which all samples count alike. So a tone at either end of the row is found
 * as well as one in the middle. Unfitted tones bias the fitted ones, so up to eight tones above the noise are fitted even if fewer are
 * requested.
 *
 * Without a window, a peak that stays in the residual has high sidelobes, which would pass for tones. So the search removes what is left
 * at a known tone before it takes a lower peak: it fits that tone again, and fits unresolved neighbors although they are not listed.
 */
#include "fft/tones.h"

#include <math.h>
#include <stdlib.h>
#include <string.h>

#include "fft/tone_clusters.h"
#include "support/interrupt.h"
#include "support/options.h"

/* A tone this close to another is not listed, but it is fitted. It would bias that one, and its sidelobes would be listed. In cycles. */
static const double unresolved_distance = 0.6;

/* Between two fits of a tone, the amplitudes of the search must fall by this factor. That bounds the cost for tones that no fit removes. */
static const double refit_interval = 3;

/* A tone as it was subtracted from the row. */
typedef struct subtracted_tone {
    st_tone tone;
    double level; /* the amplitude that the search had reached at its last fit */
} subtracted_tone;

typedef struct findings {
    const st_tone_search *search;
    double *numbers; /* the row, without the tones that are no longer in `fit` */
    st_tone_fit fit;
    int is_one_by_one; /* the joint fit is complete */
    st_known_tones known;
    st_peak first_fits[ST_MOST_FITS]; /* each tone before later ones were fitted with it */
    subtracted_tone subtracted[ST_MOST_FITS];
} findings;

/* A tone has three unknowns. */
static int64_t most_fits(const st_sample_times *sampling) {
    return sampling->count / 6 < ST_MOST_FITS ? sampling->count / 6 : ST_MOST_FITS;
}

static int open_saved_spectrum(st_saved_spectrum *saved, const st_fourier_sums *sums, const st_signal *signal) {
    *saved = (st_saved_spectrum){.last = sums->last, .bins_per_cycle = sums->period / sums->sampling.span};
    saved->powers = malloc((size_t)(sums->last + 1) * sizeof *saved->powers);
    return saved->powers != NULL ? ST_CLI_OK : st_signal_no_memory(signal);
}

static int open_periodogram(st_tone_search *search, const st_signal *signal, st_context *context) {
    const int status = st_periodogram_open(&search->periodogram, signal, context, search->scratch);
    return status == ST_CLI_OK ? open_saved_spectrum(&search->first.periodogram, &search->periodogram.sums, signal) : status;
}

int st_tone_search_open(st_tone_search *search, const st_signal *signal, st_context *context, int64_t k, int uses_hann) {
    *search = (st_tone_search){.signal = signal, .context = context, .k = k, .uses_hann = uses_hann};
    search->sampling = st_sample_times_of(signal);
    search->rest = malloc((size_t)signal->cols * sizeof *search->rest);
    search->scratch = malloc((size_t)signal->cols * sizeof *search->scratch);
    search->found = malloc((size_t)(ST_MOST_FITS + search->sampling.span / 4 + 2) * sizeof *search->found);
    if (search->rest == NULL || search->scratch == NULL || search->found == NULL) return st_signal_no_memory(signal);
    return uses_hann ? st_windowed_open(&search->windowed, signal, context, ST_WINDOW_HANN) : open_periodogram(search, signal, context);
}

void st_tone_search_close(st_tone_search *search) {
    st_periodogram_close(&search->periodogram);
    st_windowed_close(&search->windowed);
    free(search->first.periodogram.powers);
    free(search->first.hann.powers);
    free(search->rest);
    free(search->scratch);
    free(search->found);
}

static st_status find_next(const findings *all, st_next_tone *next) {
    const st_tone_search *search = all->search;
    const st_status status =
        search->uses_hann ? st_windowed_run(&search->windowed, search->rest) : st_periodogram_run(&search->periodogram, search->rest);
    if (status != ST_OK) return status;
    *next = search->uses_hann ? st_next_tone_of_hann(&search->windowed, &all->known)
                              : st_next_tone_of_periodogram(&search->periodogram, &all->known, search->rest, search->scratch);
    return ST_OK;
}

static void improve(const findings *all, st_tone_fit *fit, double *rest) {
    st_tone_fit_improve(fit, &all->search->sampling, all->numbers, all->known.least / ST_ROUNDING_MARGIN, rest);
}

/*
 * If `fit` holds a tone at the lower limit, tries it with the limit of steady tones. The result replaces all->fit if the tone comes to
 * rest, and the sum of squares grows by at most `allowance` times the variance of the noise. Returns whether it did.
 */
static int lower_limit(findings *all, st_tone_fit fit, double allowance) {
    const st_tone_search *search = all->search;
    if (!fit.is_held_slow || fit.slowest == ST_TONE_SLOWEST_STEADY) return 0;

    const double variance = all->fit.squares / (double)search->sampling.count;
    fit.slowest = ST_TONE_SLOWEST_STEADY;
    improve(all, &fit, search->scratch);
    if (fit.is_held_slow || fit.squares > all->fit.squares + allowance * variance) return 0;

    all->fit = fit;
    memcpy(search->rest, search->scratch, (size_t)search->sampling.count * sizeof *search->rest);
    return 1;
}

static void record_fit(findings *all) {
    st_known_tones *known = &all->known;
    for (int32_t t = 0; t < all->fit.count; t++) {
        const st_tone *tone = &all->fit.tones[t];
        const int64_t number = known->count - all->fit.count + t;
        all->subtracted[number] = (subtracted_tone){*tone, known->seen[known->count - 1].amplitude};
        const st_peak fitted = {tone->cycles, hypot(tone->cosine, tone->sine)};
        /* A window is asked for to discount the ends of the row. The fit does not, so it is overruled where the window saw little. */
        const int is_at_the_ends = all->search->uses_hann && fitted.amplitude > 4 * known->seen[number].amplitude;
        known->fitted[number] = is_at_the_ends ? known->seen[number] : fitted;
    }
}

/* Fits a tone together with those before, or alone to what these have left. */
static void fit_next(findings *all, const st_next_tone *next) {
    const st_tone_search *search = all->search;
    const st_sample_times *sampling = &search->sampling;
    if (all->is_one_by_one) {
        memcpy(all->numbers, search->rest, (size_t)sampling->count * sizeof *all->numbers);
        all->fit = (st_tone_fit){.slowest = all->fit.slowest};
    }

    double cycles = next->seen.cycles;
    if (search->uses_hann && st_sample_times_has_pauses(sampling) && cycles < sampling->span / 2)
        cycles = st_hann_fringe(&search->windowed, &all->known, cycles);
    const st_tone_fit before = all->fit;
    st_tone_fit_add(&all->fit, sampling, cycles);
    improve(all, &all->fit, search->rest);

    /* A tone that was held leaves slow tones in the residual. The newest is kept only if it gains more than noise would. */
    const int is_leftover = next->stands_out && cycles < 4 && lower_limit(all, before, 2 * log((double)sampling->count));
    const int is_added = !is_leftover;
    if (is_added) all->known.seen[all->known.count++] = next->seen;
    record_fit(all);
    if (is_added) all->first_fits[all->known.count - 1] = all->known.fitted[all->known.count - 1];
}

static int can_fit(const findings *all, const st_next_tone *next) {
    return next->seen.amplitude > 0 && all->known.count < most_fits(&all->search->sampling) && !st_cli_interrupted();
}

static st_status fit_and_find_next(findings *all, st_next_tone *next, st_progress *progress) {
    fit_next(all, next);
    st_progress_add(progress, 1);
    const st_status status = find_next(all, next);

    /* Noise can hide what a held tone leaves. Then a gain of two standard errors shows that the tone is slower. */
    if (status != ST_OK || next->stands_out || !lower_limit(all, all->fit, -4)) return status;
    record_fit(all);
    return find_next(all, next);
}

/* Fills search->windowed, which most rows do not need. Returns an exit status. */
static int run_hann(st_tone_search *search, const double *numbers) {
    st_windowed *windowed = &search->windowed;
    const int is_open = windowed->amplitudes != NULL;
    const int status = is_open ? ST_CLI_OK : st_windowed_open(windowed, search->signal, search->context, ST_WINDOW_HANN);
    return status == ST_CLI_OK ? st_exit_status(search->signal->command, st_windowed_run(windowed, numbers)) : status;
}

/* Saves the spectrum of the residual together with the tones of `fit` that are not steady. Returns an exit status. */
static int save_hann_spectrum(st_tone_search *search, const st_tone_fit *fit, const st_tone_role *roles) {
    st_tone_fit unsteady = {.count = 0};
    for (int32_t t = 0; t < fit->count; t++)
        if (roles[t] != ST_TONE_STEADY) unsteady.tones[unsteady.count++] = fit->tones[t];
    st_tone_fit_restore(unsteady, &search->sampling, search->rest, search->scratch);

    st_saved_spectrum *saved = &search->first.hann;
    int status = run_hann(search, search->scratch);
    if (status == ST_CLI_OK && saved->powers == NULL) status = open_saved_spectrum(saved, &search->windowed.sums, search->signal);
    if (status != ST_CLI_OK) return status;

    const double *amplitudes = search->windowed.amplitudes;
    for (int64_t k = 0; k <= saved->last; k++) saved->powers[k] = (float)(amplitudes[k] * amplitudes[k]);
    return ST_CLI_OK;
}

/* Ends the joint fit. If a tone is not steady, the flanks of broad peaks must not crowd out the other tones. Returns an exit status. */
static int settle(st_tone_search *search, findings *all, st_next_tone *next) {
    st_known_tones *known = &all->known;
    st_tone_role roles[ST_TONES_TOGETHER];
    if (!st_tone_clusters_settle(&all->fit, all->first_fits, &search->periodogram, known, roles)) return ST_CLI_OK;

    const int status = save_hann_spectrum(search, &all->fit, roles);
    if (status != ST_CLI_OK) return status;

    const st_first_spectra *first = &search->first;
    for (int32_t t = 0; t < all->fit.count; t++)
        if (roles[t] == ST_TONE_FOLLOWER && st_is_flank(first, known->fitted[t], known->fitted, t)) known->fitted[t].amplitude = 0;
    known->without_flanks = first;
    *next = st_next_tone_of_periodogram(&search->periodogram, known, search->rest, search->scratch);
    return ST_CLI_OK;
}

/*
 * A fit is biased by the tones that are found later, and its error stays in the residual. Fits each tone again whose error is higher than
 * the next peak. This only cleans the residual: known.fitted is not changed.
 */
static st_status refit_biased(findings *all, st_next_tone *next) {
    const st_tone_search *search = all->search;
    const double level = next->seen.amplitude;
    int has_changed = 0;
    for (int64_t i = 0; i < all->known.count; i++) {
        subtracted_tone *old = &all->subtracted[i];
        const double error = sqrt(st_periodogram_highest(&search->periodogram, old->tone.cycles - 1, old->tone.cycles + 1));
        if (error <= level || refit_interval * level > old->level) continue;

        st_tone_fit fit = {.count = 1, .tones = {old->tone}, .slowest = all->fit.slowest};
        st_tone_fit_restore(fit, &search->sampling, search->rest, all->numbers);
        improve(all, &fit, search->rest);
        *old = (subtracted_tone){fit.tones[0], level};
        has_changed = 1;
    }
    return has_changed ? find_next(all, next) : ST_OK;
}

/* Writes the fitted tones to search->found, except those that an earlier one stands for. Returns their number. */
static int64_t list_fitted(const findings *all) {
    const st_known_tones *known = &all->known;
    int64_t count = 0;
    for (int64_t i = 0; i < known->count; i++)
        if (known->fitted[i].amplitude > known->least && !st_peaks_are_near(known->fitted, i, known->fitted[i].cycles))
            all->search->found[count++] = known->fitted[i];
    return count;
}

/* Appends the peaks of the residual to search->found. Without a window, the sidelobes of one would pass for others. */
static int list_unfitted(st_tone_search *search, const st_known_tones *known, int64_t *count) {
    const st_windowed *windowed = &search->windowed;
    const int status = search->uses_hann ? ST_CLI_OK : run_hann(search, search->rest);
    for (int64_t k = 1; k <= windowed->sums.last && status == ST_CLI_OK; k++)
        *count += st_hann_peak(windowed, known, k, &search->found[*count]);
    return status;
}

/*
 * Keeps the peaks from `first_late` on from displacing the strongest before them. A steady tone that is clearly stronger would have been
 * found earlier. So the excess is a burst that the window has doubled, or that earlier subtractions have raised.
 */
static void limit_late_peaks(st_peak *peaks, int64_t first_late, int64_t count) {
    double strongest = 0;
    for (int64_t i = 0; i < first_late; i++) strongest = fmax(strongest, peaks[i].amplitude);
    for (int64_t i = first_late; i < count && first_late > 0; i++)
        if (peaks[i].amplitude > 1.1 * strongest) peaks[i].amplitude = nextafter(strongest, 0);
}

static int by_amplitude(const void *a, const void *b) {
    const st_peak *first = a, *second = b;
    if (first->amplitude != second->amplitude) return first->amplitude > second->amplitude ? -1 : 1;
    return (first->cycles > second->cycles) - (first->cycles < second->cycles);
}

int st_tone_search_run(st_tone_search *search, double *numbers, double least, st_progress *progress, int64_t *count) {
    findings all = {.search = search, .numbers = numbers, .known.least = least};
    all.fit.slowest = search->uses_hann ? ST_TONE_SLOWEST_STEADY : ST_TONE_SLOWEST;
    all.known.distance = search->uses_hann ? 1 : unresolved_distance;
    st_sample_times_detrend(&search->sampling, NULL, numbers);
    memcpy(search->rest, numbers, (size_t)search->sampling.count * sizeof *numbers);

    /* The first tones are fitted together. If more are wanted, they are fitted one by one. */
    st_next_tone next = {.stands_out = 0};
    st_status status = find_next(&all, &next);
    for (int64_t k = 0; k <= search->first.periodogram.last && status == ST_OK && !search->uses_hann; k++)
        search->first.periodogram.powers[k] = (float)search->periodogram.powers[k];
    while (status == ST_OK && can_fit(&all, &next) && all.known.count < ST_TONES_TOGETHER) {
        if (!next.stands_out && list_fitted(&all) >= search->k) break;
        status = fit_and_find_next(&all, &next, progress);
    }
    const int settled = status == ST_OK && !search->uses_hann ? settle(search, &all, &next) : ST_CLI_OK;
    if (settled != ST_CLI_OK) return settled;
    const int64_t joint_count = list_fitted(&all);

    all.is_one_by_one = 1;
    while (status == ST_OK && can_fit(&all, &next) && list_fitted(&all) < search->k) {
        if (!search->uses_hann) status = refit_biased(&all, &next);
        if (status == ST_OK && can_fit(&all, &next)) status = fit_and_find_next(&all, &next, progress);
    }
    if (status != ST_OK) return st_exit_status(search->signal->command, status);
    if (st_cli_interrupted()) return ST_CLI_INTERRUPTED;

    *count = list_fitted(&all);
    all.known.distance = 1;
    const int has_more = *count < search->k && next.seen.amplitude > 0;
    const int exit_status = has_more ? list_unfitted(search, &all.known, count) : ST_CLI_OK;
    if (!search->uses_hann) limit_late_peaks(search->found, joint_count, *count);
    qsort(search->found, (size_t)*count, sizeof *search->found, by_amplitude);
    if (*count > search->k) *count = search->k;
    return exit_status;
}
