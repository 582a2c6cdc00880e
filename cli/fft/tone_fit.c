/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * tone_fit.c - Gauss-Newton iterations. Each makes one pass over the samples, block by block, to accumulate the normal equations.
 *
 * The unknowns are the offset, the slope, and for each tone its cosine, its sine, and its cycles times its amplitude. This scales all
 * columns to about 1, so a small pivot reveals a degenerate column. Examples are the cycles of a new tone, whose amplitude is 0, and the
 * sine at the Nyquist frequency.
 */
#include "fft/tone_fit.h"

#include <math.h>
#include <string.h>

#include "support/interrupt.h"

enum { BLOCK = 128, MOST = 2 + 3 * ST_TONES_TOGETHER, USUAL_STEPS = 4, MOST_STEPS = 12 };

static const double turn = 6.28318530717958647692;

/* Products of the columns with each other, below the diagonal; the last column is what the fit leaves. */
typedef struct equations {
    int32_t size;
    double sums[MOST + 1][MOST + 1];
} equations;

/* A tone's cosines and sines in a block. */
typedef struct wave {
    double cosines[BLOCK], sines[BLOCK];
} wave;

/*
 * Uneven times need a cosine and a sine for each sample, and the C library's cannot be vectorized. So their Taylor series are summed for
 * half the angle, which is at most pi / 2. The first term that is left out is below 2e-17.
 */
static void fill_wave(const double *u, double cycles, wave *to) {
    enum { TERMS = 10 };
    double halves[BLOCK];
    for (int32_t i = 0; i < BLOCK; i++) {
        const double phase = cycles * u[i];
        halves[i] = turn / 2 * (phase - rint(phase));
        to->cosines[i] = to->sines[i] = 1;
    }

    for (int32_t term = TERMS; term > 0; term--) {
        const double even = 1.0 / ((2 * term - 1) * 2 * term), odd = 1.0 / (2 * term * (2 * term + 1));
        for (int32_t i = 0; i < BLOCK; i++) {
            const double square = halves[i] * halves[i];
            to->cosines[i] = 1 - square * even * to->cosines[i];
            to->sines[i] = 1 - square * odd * to->sines[i];
        }
    }

    for (int32_t i = 0; i < BLOCK; i++) {
        const double cosine = to->cosines[i], sine = halves[i] * to->sines[i];
        to->cosines[i] = cosine * cosine - sine * sine;
        to->sines[i] = 2 * sine * cosine;
    }
}

/* Where places are even, every block's wave is that of one from 0, turned. */
static void turn_wave(const wave *from, double phase, wave *to) {
    const double angle = turn * (phase - rint(phase)), c = cos(angle), s = sin(angle);
    for (int32_t i = 0; i < BLOCK; i++) {
        to->cosines[i] = from->cosines[i] * c - from->sines[i] * s;
        to->sines[i] = from->sines[i] * c + from->cosines[i] * s;
    }
}

/* Two doubles, which fill a vector register of every supported CPU. */
typedef double pair __attribute__((vector_size(2 * sizeof(double))));

static pair pair_at(const double *numbers) {
    pair loaded;
    memcpy(&loaded, numbers, sizeof loaded);
    return loaded;
}

/* Adds the products of three columns from `a` on with three from `b` on. Nine products share six loads. */
static void add_products(double (*columns)[BLOCK], int32_t a, int32_t b, equations *normal) {
    pair sums[3][3] = {{{0}}};
    for (int32_t i = 0; i < BLOCK; i += 2) {
        const pair b0 = pair_at(columns[b] + i), b1 = pair_at(columns[b + 1] + i), b2 = pair_at(columns[b + 2] + i);
#pragma GCC unroll 3
        for (int32_t j = 0; j < 3; j++) {
            const pair own = pair_at(columns[a + j] + i);
            sums[j][0] += own * b0;
            sums[j][1] += own * b1;
            sums[j][2] += own * b2;
        }
    }
    for (int32_t j = 0; j < 3; j++)
        for (int32_t k = 0; k < 3; k++) normal->sums[a + j][b + k] += sums[j][k][0] + sums[j][k][1];
}

/* A tone's three columns, and what it takes from the rest. */
static void add_tone(const st_tone *tone, const wave *own, const double *u, double (*columns)[BLOCK], double *rest) {
    const double amplitude = hypot(tone->cosine, tone->sine), factor = tone->is_fixed || amplitude == 0 ? 0 : turn / amplitude;
    for (int32_t i = 0; i < BLOCK; i++) {
        columns[0][i] = own->cosines[i];
        columns[1][i] = own->sines[i];
        columns[2][i] = factor * u[i] * (tone->sine * own->cosines[i] - tone->cosine * own->sines[i]);
        rest[i] -= tone->cosine * own->cosines[i] + tone->sine * own->sines[i];
    }
}

static void add_up(const st_tone_fit *fit, const st_sample_times *line, const double *numbers, double *rest, equations *normal) {
    const int32_t size = 2 + 3 * fit->count;
    double columns[MOST + 1][BLOCK], *const u = columns[1], *const left = columns[size];
    wave from_0[ST_TONES_TOGETHER], own;
    *normal = (equations){.size = size};
    for (int32_t i = 0; i < BLOCK; i++) u[i] = i / line->span;
    for (int32_t t = 0; t < fit->count && line->places == NULL; t++) fill_wave(u, fit->tones[t].cycles, &from_0[t]);
    for (int64_t first = 0; first < line->count && !st_cli_interrupted(); first += BLOCK) {
        const int32_t here = line->count - first < BLOCK ? (int32_t)(line->count - first) : BLOCK;
        for (int32_t i = 0; i < BLOCK; i++) {
            const int64_t at = first + (i < here ? i : 0);
            columns[0][i] = 1;
            u[i] = st_sample_times_place(line, at) / line->span - 0.5;
            left[i] = numbers[at] - fit->offset - fit->slope * u[i];
        }
        for (int32_t t = 0; t < fit->count; t++) {
            if (line->places == NULL)
                turn_wave(&from_0[t], fit->tones[t].cycles * u[0], &own);
            else
                fill_wave(u, fit->tones[t].cycles, &own);
            add_tone(&fit->tones[t], &own, u, columns + 2 + 3 * t, left);
        }
        memcpy(rest + first, left, (size_t)here * sizeof *rest);
        for (int32_t a = 0; a <= size && here < BLOCK; a++) memset(columns[a] + here, 0, (size_t)(BLOCK - here) * sizeof(double));
        for (int32_t a = 0; a <= size; a += 3) /* the trend and the residual are three columns, and so is each tone */
            for (int32_t b = 0; b <= a; b += 3) add_products(columns, a, b, normal);
    }
}

/* By Cholesky's factors, without the columns that are `held` or tell nothing new. Returns by how much the sum of squares should fall. */
static double solve(equations normal, uint32_t held, double *changes) {
    const int32_t size = normal.size;
    const double least = 1e-9 * normal.sums[0][0];
    double gain = 0;
    for (int32_t j = 0; j < size; j++) {
        const double inverse = held >> j & 1 || !(normal.sums[j][j] > least) ? 0 : 1 / sqrt(normal.sums[j][j]);
        for (int32_t a = j + 1; a <= size; a++) normal.sums[a][j] *= inverse;
        for (int32_t a = j + 1; a <= size; a++)
            for (int32_t b = j + 1; b <= a; b++) normal.sums[a][b] -= normal.sums[a][j] * normal.sums[b][j];
        normal.sums[j][j] = inverse;
        gain += normal.sums[size][j] * normal.sums[size][j];
    }
    for (int32_t j = size - 1; j >= 0; j--) {
        changes[j] = normal.sums[size][j];
        for (int32_t a = j + 1; a < size; a++) changes[j] -= normal.sums[a][j] * changes[a];
        changes[j] *= normal.sums[j][j];
    }
    return gain;
}

static st_tone_fit moved(st_tone_fit fit, const double *changes, double share) {
    fit.offset += share * changes[0];
    fit.slope += share * changes[1];
    for (int32_t t = 0; t < fit.count; t++) {
        st_tone *tone = &fit.tones[t];
        const double *own = changes + 2 + 3 * (size_t)t;
        if (own[2] != 0) tone->cycles += share * fmax(-0.5, fmin(0.5, own[2] / hypot(tone->cosine, tone->sine)));
        tone->cosine += share * own[0];
        tone->sine += share * own[1];
    }
    return fit;
}

/* The columns of the frequencies that have gone too far. Tones that meet would cancel each other with any amplitudes. */
static uint32_t strays(const st_tone_fit *fit, double span) {
    uint32_t found = 0;
    for (int32_t t = 0; t < fit->count; t++) {
        const double cycles = fit->tones[t].cycles;
        int is_astray = cycles < fit->slowest || cycles > span / 2 - 0.25;
        for (int32_t other = 0; other < fit->count; other++) is_astray |= other != t && fabs(cycles - fit->tones[other].cycles) < 0.5;
        found |= (uint32_t)is_astray << (4 + 3 * t);
    }
    return found;
}

static double find_step(st_tone_fit *fit, const equations *normal, double span, double *changes) {
    fit->is_held_slow = 0;
    for (uint32_t held = 0;;) {
        const double gain = solve(*normal, held, changes);
        const st_tone_fit next = moved(*fit, changes, 1);
        const uint32_t more = held | strays(&next, span);
        for (int32_t t = 0; t < next.count; t++) fit->tones[t].is_held = (int)(more >> (4 + 3 * t) & 1);
        if (more == held) return gain;
        for (int32_t t = 0; t < next.count; t++) fit->is_held_slow |= next.tones[t].cycles < fit->slowest;
        held = more;
    }
}

static void measure_overlaps(st_tone_fit *fit, const equations *normal) {
    for (int32_t t = 0; t < fit->count; t++)
        for (int32_t other = 0; other < t; other++) {
            const double *cosine = normal->sums[2 + 3 * t] + 2 + 3 * (size_t)other, *sine = normal->sums[3 + 3 * t] + 2 + 3 * (size_t)other;
            const double squares = cosine[0] * cosine[0] + cosine[1] * cosine[1] + sine[0] * sine[0] + sine[1] * sine[1];
            fit->overlaps[t][other] = fit->overlaps[other][t] = sqrt(2 * squares) / normal->sums[0][0];
        }
}

void st_tone_fit_add(st_tone_fit *fit, const st_sample_times *line, double cycles) {
    fit->tones[fit->count++] = (st_tone){.cycles = cycles, .is_fixed = cycles == line->span / 2};
}

void st_tone_fit_improve(st_tone_fit *fit, const st_sample_times *line, const double *numbers, double rounding, double *rest) {
    double changes[MOST] = {0}, share = 1;
    equations normal;
    add_up(fit, line, numbers, rest, &normal);
    double squares = normal.sums[normal.size][normal.size], gain = find_step(fit, &normal, line->span, changes);
    /* A gain of squares / count is what noise gives: the steps end at a hundredth of the error that it makes. */
    for (int32_t step = 0; step < MOST_STEPS && gain > 1e-4 * squares / (double)line->count + rounding * rounding; step++) {
        if (step >= USUAL_STEPS && gain < 1e-3 * squares) break; /* what is no tone, such as noise, would creep on */
        const st_tone_fit next = moved(*fit, changes, share);
        add_up(&next, line, numbers, rest, &normal);
        if (normal.sums[normal.size][normal.size] < squares) {
            *fit = next;
            share = 1;
            squares = normal.sums[normal.size][normal.size];
            gain = find_step(fit, &normal, line->span, changes);
        } else {
            share /= 2;
        }
    }
    if (share < 1) add_up(fit, line, numbers, rest, &normal);
    fit->squares = squares;
    measure_overlaps(fit, &normal);
}

void st_tone_fit_restore(st_tone_fit fit, const st_sample_times *line, const double *rest, double *numbers) {
    fit.offset = fit.slope = 0;
    for (int32_t t = 0; t < fit.count; t++) {
        fit.tones[t].cosine = -fit.tones[t].cosine;
        fit.tones[t].sine = -fit.tones[t].sine;
    }
    equations unused;
    add_up(&fit, line, rest, numbers, &unused);
}
