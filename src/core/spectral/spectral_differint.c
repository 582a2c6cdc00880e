/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * spectral_differint.c - spectral fractional derivatives and integrals of a periodic signal. Frequency f is multiplied by (2 pi i f)^order,
 * and the mean is dropped.
 *
 * Each component's phase shifts by exactly `order` quarter turns. The Nyquist term has no phase, so it uses the real part of its factor.
 * The computation is in double precision, because integration amplifies rounding errors at low frequencies. The table contains the factors.
 */
#include <math.h>

#include "base/fail.h"
#include "spectral/fractional_1d.h"

enum { NUMBER = 16 };

static void run(const st_ordered *ordered, const void *from, void *to, void *workspace) {
    const size_t length = ordered->length;
    double *const numbers = workspace, *rest = numbers + 2 * length;
    for (size_t i = 0; i < length; i++) {
        numbers[2 * i] = ordered->is_double ? ((const double *)from)[i] : (double)((const float *)from)[i];
        numbers[2 * i + 1] = 0;
    }
    /* Back by the same transform: the inverse is the conjugate's conjugate, and the real part is all that is kept. */
    st_line_run(ordered->forward, 1, numbers, 1, numbers, 1, rest, NULL, 1);
    ordered->forward->kernels.each[0]->multiply(length, numbers, ordered->table, 1, numbers);
    st_line_run(ordered->forward, 1, numbers, 1, numbers, 1, rest, NULL, 1);
    for (size_t i = 0; i < length; i++) {
        if (ordered->is_double)
            ((double *)to)[i] = numbers[2 * i];
        else
            ((float *)to)[i] = (float)numbers[2 * i];
    }
}

static st_status fill_table(const st_ordered *ordered, double order, double step) {
    const double pi = 3.14159265358979323846, length = (double)ordered->length, angle = pi / 2 * remainder(order, 4);
    const double re = cos(angle), im = sin(angle);
    double *const table = ordered->table;
    for (size_t k = 1; k <= ordered->length / 2; k++) {
        const double size = pow(2 * pi * (double)k / length / step, order) / length;
        if (!isfinite(size)) return st_fail(ST_E_ARGUMENT, "order: %g, whose factors overflow a double; give an order closer to 0", order);
        table[2 * k] = table[2 * (ordered->length - k)] = size * re;
        table[2 * k + 1] = size * im;
        table[2 * (ordered->length - k) + 1] = 2 * k == ordered->length ? 0 : -size * im;
    }
    return ST_OK;
}

st_status st_ordered_spectral_differint(const st_host *host, st_isa isa, int is_double, size_t length, double order, double step,
                                        st_ordered **ordered) {
    st_line_kernels kernels;
    st_line_kernels_find(isa, 1, &kernels);
    st_status status = st_ordered_allocate(host, is_double, length, length * NUMBER, ordered);
    if (status != ST_OK) return status;
    st_ordered *made = *ordered;
    made->number_bytes = is_double ? sizeof(double) : sizeof(float);
    made->run = run;
    status = fill_table(made, order, step);
    if (status == ST_OK) status = st_ordered_line(made, &kernels, length, 0, 1, &made->forward);
    if (status != ST_OK) return status;
    made->workspace_bytes = (length + st_line_workspace(made->forward, 1, 1)) * NUMBER;
    return ST_OK;
}
