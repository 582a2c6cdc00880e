/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * fft_bluestein.c - Bluestein's algorithm: an FFT whose length has a large prime factor, as a convolution of a convenient length.
 *
 * With k n = (k^2 + n^2 - (k - n)^2) / 2 and c_n = exp(-pi i n^2 / N), X_k is c_k times the sum over n of (x_n c_n) conj(c_(k - n)). See J.
 * O. Smith, Mathematics of the Discrete Fourier Transform, https://ccrma.stanford.edu/~jos/mdft/Bluestein_s_FFT_Algorithm.html.
 */
#include <string.h>

#include "base/fail.h"
#include "base/memory.h"
#include "spectral/fft_1d.h"

/* Returns the smallest fast FFT length that is at least `least`: a power of two from 16 up, times 1, 3, 5, 9, 15 or 25. */
static size_t convolution_length(size_t least) {
    static const size_t odds[] = {1, 3, 5, 9, 15, 25};
    size_t best = SIZE_MAX;
    for (size_t i = 0; i < sizeof odds / sizeof *odds; i++) {
        size_t length = odds[i] * 16;
        while (length < least) length *= 2;
        best = length < best ? length : best;
    }
    return best;
}

/* The tables that fill_chirp writes: the chirp, its conjugate (`opposite`), and the convolution filter before its FFT. */
typedef struct chirp_tables {
    int is_double;
    double direction, scale; /* 1 for a forward FFT and -1 for an inverse one; the factor applied to the filter */
    /* The length of the circular convolution. The filter's entry for -n is at padded - n. */
    size_t padded;
    void *chirp, *opposite, *filter;
} chirp_tables;

static void put_all(const chirp_tables *tables, size_t n, double re, double im) {
    const double turned = tables->direction * im, scaled = tables->scale * re, scaled_im = -tables->scale * turned;
    st_put_complex(tables->is_double, tables->chirp, n, re, turned);
    st_put_complex(tables->is_double, tables->opposite, n, re, -turned);
    st_put_complex(tables->is_double, tables->filter, n, scaled, scaled_im);
    if (n > 0) st_put_complex(tables->is_double, tables->filter, tables->padded - n, scaled, scaled_im);
}

/*
 * Fills the tables from `roots`, which have order 2 N for the length N. Only half of the chirp is computed: since (N - n)^2 = n^2 + N^2 - 2
 * N n, c_(N - n) equals c_n for even N, and -c_n for odd N.
 */
static void fill_chirp(size_t length, const st_exact_roots *roots, const chirp_tables *tables) {
    const double sign = length % 2 == 0 ? 1 : -1;
    for (size_t n = 0, square = 0; n <= length / 2; n++) {
        const st_exact_root root = st_exact_root_at(roots, square);
        const double re = (double)root.re, im = (double)root.im;
        put_all(tables, n, re, im);
        if (n > 0) put_all(tables, length - n, sign * re, sign * im);
        square += 2 * n + 1; /* (n + 1)^2 */
        if (square >= 2 * length) square -= 2 * length;
    }
}

st_status st_line_plan_bluestein(st_line *line, const st_line_request *request) {
    const size_t length = line->length, padded = convolution_length(2 * length - 1), bytes = line->kernels.number_bytes;
    st_line_request inner = *request;
    inner.length = padded;
    inner.inverse = 0;
    inner.several = 0;
    inner.is_real = 0;
    inner.scale = 1;
    st_exact_roots roots = {.table = NULL};
    st_status status = st_line_create(&line->host, &line->kernels, &inner, &line->convolution);
    if (status == ST_OK) status = st_line_allocate(line, 2 * length + padded);
    if (status == ST_OK) status = st_exact_roots_create(&line->host, 2 * length, &roots);
    if (status == ST_OK) {
        char *const chirp = line->table, *opposite = chirp + length * bytes, *filter = opposite + length * bytes;
        const chirp_tables tables = {.is_double = line->kernels.is_double,
                                     .direction = line->inverse ? -1 : 1,
                                     .scale = request->scale / (double)padded,
                                     .padded = padded,
                                     .chirp = chirp,
                                     .opposite = opposite,
                                     .filter = filter};
        fill_chirp(length, &roots, &tables);
        line->chirp = chirp;
        line->opposite = opposite;
        line->filter = filter;
        const size_t scratch_bytes = st_line_workspace(line->convolution, 1, 1) * bytes;
        void *scratch = st_allocate(&line->host, scratch_bytes);
        if (scratch == NULL)
            status = st_fail(ST_E_MEMORY, "no memory for a transform of %zu numbers", length);
        else
            st_line_run(line->convolution, 1, filter, 1, filter, 1, scratch, NULL, 1);
        st_release(&line->host, scratch, scratch_bytes);
    }
    st_exact_roots_destroy(&roots);
    return status;
}

void st_line_run_bluestein(const st_line *line, const void *from, void *to, void *workspace, st_pool *pool, int32_t threads) {
    const size_t length = line->length, padded = line->convolution->length, bytes = line->kernels.number_bytes;
    const st_pass_kernels *kernels = line->kernels.each[0];
    char *const numbers = workspace, *scratch = numbers + padded * bytes;
    const int is_odd = line->odd.length > 0;
    if (is_odd) st_odd_line_read(&line->odd, from, 0, length, numbers);
    kernels->multiply(length, is_odd ? numbers : from, line->chirp, 0, numbers);
    memset(numbers + length * bytes, 0, (padded - length) * bytes);
    st_line_run(line->convolution, 1, numbers, 1, numbers, 1, scratch, pool, threads);
    /* The inverse FFT reuses the forward plan, as ifft(x) = conj(fft(conj(x))) / padded. The filter already includes that division. */
    kernels->multiply(padded, numbers, line->filter, 1, numbers);
    st_line_run(line->convolution, 1, numbers, 1, numbers, 1, scratch, pool, threads);
    kernels->multiply(length, numbers, line->opposite, 1, is_odd ? numbers : to);
    if (is_odd) st_odd_line_write(&line->odd, numbers, 0, length, to);
}
