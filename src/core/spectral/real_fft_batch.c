/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* real_fft_batch.c - batched real FFTs: one real-to-complex pass followed by complex passes, or the reverse. */
#include "spectral/real_fft_batch.h"

#include "base/fail.h"
#include "base/memory.h"

struct st_real_lines {
    st_host host;
    st_line_kernels kernels;
    size_t length, radix, groups;
    int inverse;
    double scale;
    st_line *rest; /* the complex FFT of length `groups` that completes the transform; NULL if groups is 1 */
    void *table;   /* the `radix` roots of the real pass's butterfly, followed by its twiddles */
    size_t table_bytes;
};

/*
 * Returns the radix of the real pass: the largest odd prime factor, because a real butterfly saves the most work there. If the length is a
 * power of two, returns the smaller of the length and 8.
 */
static size_t radix_of(size_t length) {
    size_t best = 1, left = length;
    while (left % 2 == 0) left /= 2;
    for (size_t factor = 3; left > 1; factor += 2)
        for (; left % factor == 0; left /= factor) best = factor;
    for (size_t twos = 2; best == 1 && twos <= 8 && length % twos == 0; twos *= 2)
        if (twos == 8 || length % (2 * twos) != 0) best = twos;
    return best;
}

/*
 * Fills the butterfly's roots, and the scaled twiddles of outputs 1 to radix / 2 for every group but the first. The inverse FFT doubles
 * each twiddle whose output m also stands for its omitted conjugate, radix - m.
 */
static void fill_table(const st_real_lines *lines, const st_exact_roots *roots) {
    const size_t half = lines->radix / 2;
    const int is_double = lines->kernels.is_double;
    char *const twiddles = (char *)lines->table + lines->radix * lines->kernels.number_bytes;
    for (size_t j = 0; j < lines->radix; j++)
        st_exact_root_write(st_exact_root_at(roots, j * lines->groups), 1, is_double, j, lines->table);
    for (size_t p = 1; p < lines->groups; p++)
        for (size_t m = 1; m <= half; m++) {
            const st_exact_root root = st_exact_root_at(roots, p * m);
            const long double scale = (long double)lines->scale * (lines->inverse && 2 * m != lines->radix ? 2 : 1);
            st_exact_root_write((st_exact_root){scale * root.re, scale * root.im}, lines->inverse, is_double, (p - 1) * half + m - 1,
                                twiddles);
        }
}

st_status st_real_lines_create(const st_host *host, const st_line_kernels *kernels, const st_line_request *request, st_real_lines **lines) {
    st_exact_roots roots = {.table = NULL};
    st_real_lines *made = *lines = st_allocate_zeroed(host, sizeof *made);
    if (made == NULL) return st_fail(ST_E_MEMORY, "no memory for a transform of %zu numbers", request->length);
    made->host = *host;
    made->kernels = *kernels;
    made->length = request->length;
    made->inverse = request->inverse;
    made->scale = request->scale;
    made->radix = radix_of(request->length);
    made->groups = request->length / made->radix;
    made->table_bytes = (made->radix + (made->groups - 1) * (made->radix / 2)) * kernels->number_bytes;
    made->table = st_allocate(host, made->table_bytes);
    st_status status = made->table != NULL ? ST_OK : st_fail(ST_E_MEMORY, "no memory for a transform of %zu numbers", request->length);
    if (status == ST_OK) status = st_exact_roots_create(host, request->length, &roots);
    if (status == ST_OK) fill_table(made, &roots);
    st_exact_roots_destroy(&roots);
    if (status == ST_OK && made->groups > 1) {
        st_line_request rest = *request;
        rest.length = made->groups;
        rest.several = 1;
        rest.scale = 1;
        status = st_line_create(host, kernels, &rest, &made->rest);
    }
    return status;
}

void st_real_lines_destroy(st_real_lines *lines) {
    if (lines == NULL) return;
    const st_host host = lines->host;
    st_line_destroy(lines->rest);
    if (lines->table != NULL) st_release(&host, lines->table, lines->table_bytes);
    st_release(&host, lines, sizeof *lines);
}

static size_t between(const st_real_lines *lines, size_t count) { return lines->groups * (lines->radix / 2 + 1) * count; }

size_t st_real_lines_workspace(const st_real_lines *lines, size_t count) {
    return lines->rest == NULL ? 0 : between(lines, count) + st_line_workspace(lines->rest, (lines->radix / 2 + 1) * count, 1);
}

/*
 * Returns the row of the complex FFTs' results that holds frequency k. For k = radix * l + m with m <= radix / 2, that is row l * (radix /
 * 2 + 1) + m, and *sign is 1. Any other k is the conjugate of frequency length - k, and *sign is -1.
 */
static size_t row_of(const st_real_lines *lines, size_t k, int *sign) {
    *sign = k % lines->radix > lines->radix / 2 ? -1 : 1;
    if (*sign < 0) k = lines->length - k;
    return k / lines->radix * (lines->radix / 2 + 1) + k % lines->radix;
}

/* Copies frequencies 0 to length / 2 from the results of the complex FFTs to the output, in natural order. */
static void store_half_spectrum(const st_real_lines *lines, size_t count, const char *from, char *to, ptrdiff_t pitch) {
    const st_pass_kernels *kernels = st_line_kernels_within(&lines->kernels, count);
    const size_t bytes = lines->kernels.number_bytes;
    int sign;
    for (size_t k = 0; k <= lines->length / 2; k++, to += pitch * (ptrdiff_t)bytes) {
        const size_t row = row_of(lines, k, &sign);
        kernels->copy_row(count, from + row * count * bytes, sign, to);
    }
}

static void make_real(int is_double, size_t count, void *numbers) {
    for (size_t i = 0; i < count; i++) {
        if (is_double)
            ((double *)numbers)[2 * i + 1] = 0;
        else
            ((float *)numbers)[2 * i + 1] = 0;
    }
}

/*
 * The reverse of store_half_spectrum: expands frequencies 0 to length / 2 into the input of the complex FFTs, by conjugate symmetry. It
 * zeroes the imaginary parts of frequency 0 and, for an even length, of the Nyquist frequency.
 */
static void load_half_spectrum(const st_real_lines *lines, size_t count, const char *from, ptrdiff_t pitch, char *to) {
    const st_pass_kernels *kernels = st_line_kernels_within(&lines->kernels, count);
    const size_t bytes = lines->kernels.number_bytes, rows = lines->radix / 2 + 1;
    for (size_t l = 0; l < lines->groups; l++)
        for (size_t m = 0; m < rows; m++, to += count * bytes) {
            const size_t k = l * lines->radix + m, other = lines->length - k;
            kernels->copy_row(count, from + (ptrdiff_t)(k < other ? k : other) * pitch * (ptrdiff_t)bytes, k > other ? -1 : 1, to);
            if (k == 0 || k == other) make_real(lines->kernels.is_double, count, to);
        }
}

void st_real_lines_run(const st_real_lines *lines, size_t count, const void *from, ptrdiff_t from_pitch, void *to, ptrdiff_t to_pitch,
                       void *workspace) {
    const st_pass_kernels *kernels = st_line_kernels_within(&lines->kernels, count / 2);
    const size_t inner = (lines->radix / 2 + 1) * count;
    char *const rest = (char *)workspace + between(lines, count) * lines->kernels.number_bytes;
    const st_real_pass pass = {
        .radix = lines->radix,
        .groups = lines->groups,
        .lines = count,
        .real_pitch = lines->inverse ? to_pitch : from_pitch,
        .complex_pitch = lines->rest != NULL ? (ptrdiff_t)count
                         : lines->inverse    ? from_pitch
                                             : to_pitch,
        .twiddles = (const char *)lines->table + lines->radix * lines->kernels.number_bytes,
        .own = lines->table,
        .scale = lines->scale,
    };
    if (!lines->inverse) {
        kernels->from_reals(&pass, from, lines->rest == NULL ? to : workspace);
        if (lines->rest == NULL) return;
        st_line_run_stockham(lines->rest, inner, workspace, (ptrdiff_t)inner, workspace, (ptrdiff_t)inner, rest);
        store_half_spectrum(lines, count, workspace, to, to_pitch);
        return;
    }
    if (lines->rest != NULL) {
        load_half_spectrum(lines, count, from, from_pitch, workspace);
        st_line_run_stockham(lines->rest, inner, workspace, (ptrdiff_t)inner, workspace, (ptrdiff_t)inner, rest);
    }
    kernels->to_reals(&pass, lines->rest == NULL ? from : workspace, to);
}
