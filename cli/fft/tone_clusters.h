/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* tone_clusters.h - tells close steady tones from one tone that swells, decays or drifts. */
#ifndef ST_CLI_FFT_TONE_CLUSTERS_H
#define ST_CLI_FFT_TONE_CLUSTERS_H

#include "fft/next_tone.h"
#include "fft/tone_fit.h"

typedef enum st_tone_role {
    ST_TONE_STEADY,
    ST_TONE_UNSTEADY,
    ST_TONE_FOLLOWER, /* of the first tone of a broad peak, and so perhaps only its flank */
} st_tone_role;

/*
 * In known->fitted, replaces the values of each unsteady cluster by those that its tones had when they were found. `fit` has all known
 * tones, and `residual` is the periodogram of what it leaves. first_fits[i] is tone i as its first fit had it. Writes a role for each
 * tone. Returns whether a cluster is one broad peak.
 */
int st_tone_clusters_settle(const st_tone_fit *fit, const st_peak *first_fits, const st_periodogram *residual, st_known_tones *known,
                            st_tone_role *roles);

#endif
