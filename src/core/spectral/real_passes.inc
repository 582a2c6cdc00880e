/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * real_passes.inc - the real-to-complex pass and its inverse, with one real line per SIMD lane. Included by fft_kernels.inc, it uses that
 * file's macros and:
 *   FIRST_PAIRS(re, im), LAST_PAIRS(re, im)                 interleave the first or last halves of re and im into complex numbers
 *   REAL_PARTS(first, last), IMAGINARY_PARTS(first, last)   deinterleave them
 *
 * In both directions, elements j and radix - j have equal cosines and opposite sines.
 */

INLINE void NAME(store_pairs)(REAL *to, VECTOR re, VECTOR im) {
    STORE(to, FIRST_PAIRS(re, im));
    STORE(to + 2 * LANES, LAST_PAIRS(re, im));
}

/*
 * Runs one group's butterfly on real inputs, and stores the complex outputs 0 to radix / 2. Output 0 is multiplied by the scale, and the
 * others by their twiddles, which include it. The first group has no twiddles (NULL), so all its outputs are only scaled.
 */
INLINE void NAME(one_from_reals)(const st_real_pass *pass, const size_t radix, const REAL *twiddles, const REAL *from, REAL *to) {
    const size_t half = (radix - 1) / 2;
    const REAL *own = pass->own;
    const ptrdiff_t step = (ptrdiff_t)pass->groups * pass->real_pitch;
    VECTOR sums[ST_PASS_MAX_RADIX / 2 + 1], differences[ST_PASS_MAX_RADIX / 2 + 1];
    const VECTOR first = LOAD(from), scale = EACH((REAL)pass->scale);
    VECTOR middle = EACH(0);
    if (radix % 2 == 0) middle = LOAD(from + (ptrdiff_t)(radix / 2) * step);
    for (size_t j = 1; j <= half; j++) {
        const VECTOR a = LOAD(from + (ptrdiff_t)j * step), b = LOAD(from + (ptrdiff_t)(radix - j) * step);
        sums[j] = a + b;
        differences[j] = a - b;
    }
    for (size_t k = 0; k <= radix / 2; k++, to += 2 * pass->complex_pitch) {
        VECTOR re = k % 2 == 0 ? first + middle : first - middle, sine = EACH(0);
        for (size_t j = 1, turn = k; j <= half; j++, turn = turn + k < radix ? turn + k : turn + k - radix) { /* j * k, in turns */
            re = MULTIPLY_ADD(sums[j], EACH(own[2 * turn]), re);
            sine = MULTIPLY_ADD(differences[j], EACH(own[2 * turn + 1]), sine);
        }
        if (twiddles == NULL || k == 0) {
            NAME(store_pairs)(to, re * scale, -sine * scale);
        } else {
            const VECTOR c = EACH(twiddles[2 * k - 2]), s = EACH(twiddles[2 * k - 1]);
            NAME(store_pairs)(to, MULTIPLY_ADD(re, c, sine * s), MULTIPLY_ADD(re, s, -sine * c));
        }
    }
}

INLINE void NAME(one_to_reals)(const st_real_pass *pass, const size_t radix, const REAL *twiddles, const REAL *from, REAL *to) {
    const size_t half = (radix - 1) / 2;
    const REAL *own = pass->own;
    const ptrdiff_t step = (ptrdiff_t)pass->groups * pass->real_pitch;
    VECTOR re[ST_PASS_MAX_RADIX / 2 + 1], im[ST_PASS_MAX_RADIX / 2 + 1];
    for (size_t k = 0; k <= radix / 2; k++, from += 2 * pass->complex_pitch) {
        const VECTOR first = LOAD(from), last = LOAD(from + 2 * LANES);
        const VECTOR a = REAL_PARTS(first, last), b = IMAGINARY_PARTS(first, last);
        if (twiddles == NULL || k == 0) {
            const VECTOR scale = EACH((REAL)(k == 0 || 2 * k == radix ? pass->scale : 2 * pass->scale));
            re[k] = a * scale;
            im[k] = b * scale;
        } else {
            const VECTOR c = EACH(twiddles[2 * k - 2]), s = EACH(twiddles[2 * k - 1]);
            re[k] = MULTIPLY_ADD(a, c, -b * s);
            im[k] = MULTIPLY_ADD(a, s, b * c);
        }
    }
    for (size_t j = 0; j <= radix / 2; j++) {
        VECTOR even = re[0], odd = EACH(0);
        if (radix % 2 == 0) even = j % 2 == 0 ? even + re[radix / 2] : even - re[radix / 2];
        for (size_t k = 1, turn = j; k <= half; k++, turn = turn + j < radix ? turn + j : turn + j - radix) {
            even = MULTIPLY_ADD(re[k], EACH(own[2 * turn]), even);
            odd = MULTIPLY_ADD(im[k], EACH(own[2 * turn + 1]), odd);
        }
        STORE(to + (ptrdiff_t)j * step, even - odd);
        if (j > 0 && 2 * j < radix) STORE(to + (ptrdiff_t)(radix - j) * step, even + odd);
    }
}

/* Runs the statement RUN for every group and every vector of lines. As in group_across, the last vector may overlap the previous one. */
#define EACH_LINE(RUN, from_step, to_step)                                                                                                 \
    for (size_t group = 0; group < pass->groups; group++) {                                                                                \
        const REAL *twiddles = group == 0 ? NULL : (const REAL *)pass->twiddles + 2 * (group - 1) * (radix / 2);                           \
        const REAL *in = from + (ptrdiff_t)group * (from_step);                                                                            \
        REAL *out = to + (ptrdiff_t)group * (to_step);                                                                                     \
        for (size_t i = 0; i < pass->lines; i += 2 * LANES) {                                                                              \
            const size_t line = i + 2 * LANES <= pass->lines ? i : pass->lines - 2 * LANES;                                                \
            RUN;                                                                                                                           \
        }                                                                                                                                  \
    }

INLINE void NAME(from_reals_of)(const st_real_pass *pass, const size_t radix, const REAL *from, REAL *to) {
    EACH_LINE(NAME(one_from_reals)(pass, radix, twiddles, in + line, out + 2 * line), pass->real_pitch,
              2 * (ptrdiff_t)(radix / 2 + 1) * pass->complex_pitch);
}

INLINE void NAME(to_reals_of)(const st_real_pass *pass, const size_t radix, const REAL *from, REAL *to) {
    EACH_LINE(NAME(one_to_reals)(pass, radix, twiddles, in + 2 * line, out + line), 2 * (ptrdiff_t)(radix / 2 + 1) * pass->complex_pitch,
              pass->real_pitch);
}
#undef EACH_LINE

#define EACH_RADIX(RUN)                                                                                                                    \
    switch (pass->radix) {                                                                                                                 \
        case 3: RUN(pass, 3, from, to); break;                                                                                             \
        case 5: RUN(pass, 5, from, to); break;                                                                                             \
        case 8:                                                                                                                            \
            RUN(pass, 8, from, to);                                                                                                        \
            break;                                                                                                                         \
            GREATER_RADICES(RUN)                                                                                                           \
        default: RUN(pass, pass->radix, from, to); break;                                                                                  \
    }
static void NAME(from_reals)(const st_real_pass *pass, const void *from, void *to) { EACH_RADIX(NAME(from_reals_of)); }
static void NAME(to_reals)(const st_real_pass *pass, const void *from, void *to) { EACH_RADIX(NAME(to_reals_of)); }
#undef EACH_RADIX

#undef FIRST_PAIRS
#undef LAST_PAIRS
#undef REAL_PARTS
#undef IMAGINARY_PARTS
