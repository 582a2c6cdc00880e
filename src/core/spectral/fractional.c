/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * fractional.c - the fast fractional Fourier transform: a chirp multiplication, a chirp convolution, and the first chirp again.
 *
 * See J. Garcia, D. Mas, R. G. Dorsch, Fractional-Fourier-transform calculation through the fast-Fourier-transform algorithm, Applied
 * Optics 35 (1996). Take angle a, N samples spaced 1 / sqrt(N) apart, and n counted from the center. The first chirp is exp(-pi i tan(a /
 * 2) n^2 / N), and the convolution multiplies frequency n by exp(-pi i sin(a) n^2 / N). Each step is unitary, so the inverse is exact up to
 * rounding.
 *
 * Each chirp shears the time-frequency plane, and whatever it pushes beyond the sampled window or band wraps around. So ordinary FFTs do
 * the nearest whole number of quarter turns, and the chirps turn by at most 45 degrees. The shears then stretch a circle by at most
 * 1 / cos(22.5 degrees), so content within 0.92 of the window and band stays inside.
 *
 * For odd N, the center falls between two frequencies, so they are shifted by half a bin and back.
 *
 * Lines stay rotated, center first, through all steps. The table has three arrays of N entries: the factors before the convolution, the
 * frequency-domain chirp, and the factors after it.
 */
#include <math.h>
#include <stdlib.h>
#include <string.h>

#include "spectral/fractional_1d.h"

static const long double pi = 3.14159265358979323846264338327950288L;

/* Returns exp(-pi i factor square / length). The phase is reduced to one period before it is multiplied by pi, for accuracy. */
static st_exact_root chirp(long double factor, long double square, size_t length) {
    const long double phase = fmodl(factor * square / (long double)length, 2);
    return (st_exact_root){cosl(pi * phase), -sinl(pi * phase)};
}

static void fill_tables(st_ordered *ordered, long double left) {
    const size_t length = ordered->length, middle = length / 2;
    const long double angle = pi * left / 2, tangent = tanl(angle / 2), sine = sinl(angle);
    const st_exact_root constant = {cosl(angle / 2), sinl(angle / 2)};
    for (size_t i = 0; i < length; i++) {
        /* Lines are rotated so that their center comes first, so index i holds the sample at the signed offset n from the center. */
        const long double n = i < length - middle ? (long double)i : (long double)i - (long double)length;
        const int odd = length % 2 == 1;
        const st_exact_root own = chirp(tangent, n * n, length), moved = odd ? chirp(1, n, length) : (st_exact_root){1, 0};
        const st_exact_root first = st_exact_product(own, moved),
                            last = st_exact_product(st_exact_product(own, (st_exact_root){moved.re, -moved.im}), constant);
        const st_exact_root frequency = odd ? chirp(sine / 4, (2 * n + 1) * (2 * n + 1), length) : chirp(sine, n * n, length);
        st_exact_root_write(first, 0, ordered->is_double, i, ordered->table);
        st_exact_root_write(frequency, 0, ordered->is_double, length + i, ordered->table);
        st_exact_root_write(last, 0, ordered->is_double, 2 * length + i, ordered->table);
    }
}

static void scale(const st_ordered *ordered, double factor, void *numbers) {
    for (size_t i = 0; i < 2 * ordered->length; i++) {
        if (ordered->is_double)
            ((double *)numbers)[i] *= factor;
        else
            ((float *)numbers)[i] = (float)((double)((float *)numbers)[i] * factor);
    }
}

/* Whole quarter turns, unitary. */
static void turn_quarters(const st_ordered *ordered, void *line, void *rest) {
    const double root = sqrt((double)ordered->length);
    for (int32_t i = 0; i < abs(ordered->quarters); i++) {
        st_line_run(ordered->quarters > 0 ? ordered->forward : ordered->back, 1, line, 1, line, 1, rest, NULL, 1);
        scale(ordered, ordered->quarters > 0 ? 1 / root : root, line); /* `back` divides by N */
    }
}

static void run(const st_ordered *ordered, const void *from, void *to, void *workspace) {
    const size_t length = ordered->length, middle = length / 2, bytes = ordered->number_bytes;
    const st_pass_kernels *kernels = ordered->forward->kernels.each[0];
    const char *const table = ordered->table;
    char *const line = workspace, *rest = line + length * bytes;
    memcpy(line, (const char *)from + middle * bytes, (length - middle) * bytes);
    memcpy(line + (length - middle) * bytes, from, middle * bytes);
    if (ordered->quarters > 0) turn_quarters(ordered, line, rest);
    if (ordered->turns) {
        kernels->multiply(length, line, table, 0, line);
        st_line_run(ordered->forward, 1, line, 1, line, 1, rest, NULL, 1);
        kernels->multiply(length, line, table + length * bytes, 0, line);
        st_line_run(ordered->back, 1, line, 1, line, 1, rest, NULL, 1);
        kernels->multiply(length, line, table + 2 * length * bytes, 0, line);
    }
    if (ordered->quarters < 0) turn_quarters(ordered, line, rest);
    memcpy((char *)to + middle * bytes, line, (length - middle) * bytes);
    memcpy(to, line + (length - middle) * bytes, middle * bytes);
}

st_status st_ordered_fractional(const st_host *host, const st_line_kernels *kernels, size_t length, double order, st_ordered **ordered) {
    st_status status = st_ordered_allocate(host, kernels->is_double, length, 3 * length * kernels->number_bytes, ordered);
    if (status != ST_OK) return status;
    st_ordered *made = *ordered;
    made->number_bytes = kernels->number_bytes;
    made->run = run;
    status = st_ordered_line(made, kernels, length, 0, 1, &made->forward);
    if (status == ST_OK) status = st_ordered_line(made, kernels, length, 1, 1 / (double)length, &made->back);
    if (status != ST_OK) return status;
    /* Exact: four quarters change nothing. */
    double left = remainder(order, 4);
    while (fabs(left) > 0.5) {
        const int32_t sign = left > 0 ? 1 : -1;
        made->quarters += sign;
        left -= sign;
    }
    made->turns = left != 0;
    fill_tables(made, left);
    made->workspace_bytes = (length + st_line_workspace(made->forward, 1, 1)) * kernels->number_bytes;
    return ST_OK;
}
