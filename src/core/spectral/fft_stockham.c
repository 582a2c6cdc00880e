/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * fft_stockham.c - the mixed-radix Stockham autosort FFT. Each pass reads one array and writes another, so the output is in natural order
 * without a bit-reversal permutation.
 *
 * With n = radix * groups, w = exp(-2 pi i / n), input index p + groups * j and output index radix * l + m:
 *     X_(radix l + m) = sum over p of w^(radix l p) [w^(m p) sum over j of w^(groups m j) x_(p + groups j)].
 * The bracketed term, a butterfly and a twiddle, leaves one FFT of length `groups` for each m, and these are interleaved. From the second
 * pass on, all lanes of a register therefore share a twiddle. That also holds in the first pass if several lines are transformed at once. A
 * single line uses a separate first-pass kernel, `along`.
 */
#include <string.h>

#include "spectral/fft_1d.h"

/*
 * Factors a length into the radices of its passes, and returns their count. If `radix` is 4, the fours come first, followed by an 8 if the
 * number of factors of 2 is odd and at least 3. The runs of later passes then soon have four or eight numbers, which fills SIMD registers.
 * The odd primes follow in descending order, and any passes of radix 2 come last.
 */
static size_t split(size_t length, int radix, size_t *radices) {
    size_t count = 0, twos = 0, left = length;
    for (; left % 2 == 0; left /= 2) twos++;
    if (radix == 4) {
        const int eight = twos % 2 == 1 && twos >= 3;
        for (size_t i = 0; i < (twos - (eight ? 3 : 0)) / 2; i++) radices[count++] = 4;
        if (eight) radices[count++] = 8;
    }
    static const size_t primes[] = {61, 59, 53, 47, 43, 41, 37, 31, 29, 23, 19, 17, 13, 11, 7, 5, 3};
    for (size_t i = 0; i < sizeof primes / sizeof *primes; i++)
        for (; left % primes[i] == 0; left /= primes[i]) radices[count++] = primes[i];
    if (radix == 4 && twos == 1) radices[count++] = 2;
    for (size_t i = 0; radix == 2 && i < twos; i++) radices[count++] = 2;
    return count;
}

/*
 * Writes a pass's twiddles for outputs 1 to radix - 1 of every group. The table is indexed [group][output], or [output][group] for the
 * `along` kernel.
 */
static void fill_twiddles(const st_line *line, const st_exact_roots *roots, const st_line_pass *pass, int along, char *table) {
    for (size_t k = 1; k < pass->radix; k++) {
        const size_t place = along ? (k - 1) * pass->groups : k - 1;
        const st_root_table there = {.numbers = table + place * line->kernels.number_bytes,
                                     .pitch = along ? 1 : pass->radix - 1,
                                     .conjugated = line->inverse,
                                     .is_double = line->kernels.is_double};
        st_exact_roots_write(roots, k * pass->stride, pass->groups, &there);
    }
}

st_status st_line_plan_stockham(st_line *line, const st_line_request *request) {
    size_t radices[ST_LINE_MOST_PASSES], numbers = 0, stride = 1;
    line->pass_count = split(line->length, request->radix, radices);
    if (line->pass_count == 0) return ST_OK;
    for (size_t i = 0; i < line->pass_count; i++) {
        const size_t radix = radices[i], groups = line->length / stride / radix;
        line->passes[i] = (st_line_pass){.radix = radix, .groups = groups, .stride = stride};
        numbers += (radix - 1) * groups + (radix % 2 == 1 ? radix : 0);
        stride *= radix;
    }
    st_exact_roots roots;
    st_status status = st_exact_roots_create(&line->host, line->length, &roots);
    if (status == ST_OK) status = st_line_allocate(line, numbers);
    char *next = line->table;
    for (size_t i = 0; i < line->pass_count && status == ST_OK; i++) {
        st_line_pass *pass = &line->passes[i];
        const int along = i == 0 && !line->several;
        fill_twiddles(line, &roots, pass, along, next);
        pass->twiddles = along ? next : next + (pass->radix - 1) * line->kernels.number_bytes; /* the first group's are 1 */
        next += (pass->radix - 1) * pass->groups * line->kernels.number_bytes;
        if (pass->radix % 2 == 0) continue;
        pass->own = next;
        for (size_t j = 0; j < pass->radix; j++, next += line->kernels.number_bytes)
            st_exact_root_write(st_exact_root_at(&roots, j * (line->length / pass->radix)), 1, line->kernels.is_double, 0, next);
    }
    st_exact_roots_destroy(&roots);
    return status;
}

/*
 * Runs pass `number` on interleaved lines. Element k of line i is at k * pitch + i, with a separate pitch for each side. The arrays between
 * passes are contiguous, so their pitch is `lines`.
 */
static void run_pass(const st_line *line, size_t number, size_t lines, const void *from, ptrdiff_t from_pitch, void *to,
                     ptrdiff_t to_pitch) {
    const st_line_pass *pass = &line->passes[number];
    const ptrdiff_t stride = (ptrdiff_t)pass->stride, groups = (ptrdiff_t)pass->groups;
    const int merged = stride == 1 || (from_pitch == (ptrdiff_t)lines && to_pitch == (ptrdiff_t)lines);
    const st_pass arranged = {
        .radix = pass->radix,
        .groups = pass->groups,
        .runs = merged ? 1 : pass->stride,
        .length = merged ? pass->stride * lines : lines,
        .from_group = stride * from_pitch,
        .from_run = from_pitch,
        .from_step = groups * stride * from_pitch,
        .to_group = (ptrdiff_t)pass->radix * stride * to_pitch,
        .to_run = to_pitch,
        .to_step = stride * to_pitch,
        .twiddles = pass->twiddles,
        .own = pass->own,
        .scale = groups == 1 ? line->scale : 1,
        .inverse = line->inverse,
    };
    if (number == 0 && !line->several)
        st_line_kernels_within(&line->kernels, pass->groups)->along(&arranged, from, to);
    else
        st_line_kernels_within(&line->kernels, arranged.length)->across(&arranged, from, to);
}

/*
 * Copies interleaved lines, and multiplies them by `scale`. This is the entire FFT for length 1. It also copies back the result of a
 * single-pass FFT in place, which has to write to the workspace.
 */
static void copy_rows(const st_line *line, size_t lines, double scale, const char *from, ptrdiff_t from_pitch, char *to,
                      ptrdiff_t to_pitch) {
    const ptrdiff_t bytes = (ptrdiff_t)line->kernels.number_bytes;
    for (size_t row = 0; row < line->length; row++, from += from_pitch * bytes, to += to_pitch * bytes) {
        memmove(to, from, lines * (size_t)bytes);
        for (size_t i = 0; i < 2 * lines && scale != 1; i++) {
            if (line->kernels.is_double)
                ((double *)(void *)to)[i] *= scale;
            else
                ((float *)(void *)to)[i] *= (float)scale;
        }
    }
}

/*
 * Returns the destination of pass `number`. Passes alternate between the workspace and the output, so that the last one writes the output.
 * An earlier pass uses the output only if that is contiguous (to_is_free) and is not the pass's own input. Otherwise it uses the half of
 * the workspace that it is not reading.
 */
static char *pass_destination(const st_line *line, size_t number, const char *from, char *to, int to_is_free, char *const halves[2]) {
    const size_t left = line->pass_count - 1 - number;
    if (left == 0 || (left % 2 == 0 && to_is_free && from != to)) return to;
    return from == halves[0] ? halves[1] : halves[0];
}

void st_line_run_stockham(const st_line *line, size_t lines, const void *from, ptrdiff_t from_pitch, void *to, ptrdiff_t to_pitch,
                          void *workspace) {
    char *const halves[2] = {workspace, (char *)workspace + line->length * lines * line->kernels.number_bytes};
    const ptrdiff_t packed = (ptrdiff_t)lines;
    if (line->pass_count == 0) {
        copy_rows(line, lines, line->scale, from, from_pitch, to, to_pitch);
        return;
    }
    if (line->pass_count == 1 && from == to) {
        run_pass(line, 0, lines, from, from_pitch, halves[0], packed);
        copy_rows(line, lines, 1, halves[0], packed, to, to_pitch);
        return;
    }
    for (size_t i = 0; i < line->pass_count; i++) {
        char *const next = pass_destination(line, i, from, to, to_pitch == packed, halves);
        run_pass(line, i, lines, from, from_pitch, next, i + 1 == line->pass_count ? to_pitch : packed);
        from = next;
        from_pitch = packed;
    }
}
