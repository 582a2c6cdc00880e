/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * fft_kernels.inc - FFT passes for one register width and precision. The including file defines:
 *   NAME(x)                 x with the suffix of the precision
 *   REAL, VECTOR, LANES     the scalar type, the vector type, and the complex numbers per vector
 *   LOAD(p), STORE(p, v)    unaligned load and store
 *   EACH(x)                 broadcast
 *   SWAP(v), EVEN(v), ODD(v)  swap real and imaginary parts; duplicate the real parts; duplicate the imaginary parts
 *   REVERSE(v)              the complex numbers in opposite order
 *   MULTIPLY_ADD(a, b, c)   a * b + c
 *   ALTERNATE(a, b, c)      a * b - c in real parts, a * b + c in imaginary ones
 *   SIGNS                   -1 in real parts, 1 in imaginary ones; only for AArch64
 *   FIRST_PAIRS(re, im) and the other three macros of real_passes.inc
 *   LOAD_APART and STORE_APART, to enable short_kernels.inc
 *   TRANSPOSE(x)            transpose LANES vectors of complex numbers
 *   STORE_FOURS(p, x)       store x[0] to x[3] interleaved; only if LANES > 4
 *
 * Multiplication by w is ALTERNATE(a, re w, SWAP(a) * im w). Multiplication by -i is SWAP(a) * (1, -1), and by i is SWAP(a) * (-1, 1). The
 * direction is therefore just a constant vector, `quarter`, and needs no separate kernel.
 */
#include <string.h>

#include "base/inline.h"
#include "spectral/fft_kernels.h"

typedef unsigned long long NAME(bits) __attribute__((vector_size(sizeof(VECTOR))));

#if defined(__aarch64__) /* NEON has no alternating addition, so the signs go into the factor, which a loop often keeps */
INLINE VECTOR NAME(product)(VECTOR a, VECTOR re, VECTOR im) { return MULTIPLY_ADD(SWAP(a), im * SIGNS, a * re); }
#else
INLINE VECTOR NAME(product)(VECTOR a, VECTOR re, VECTOR im) { return ALTERNATE(a, re, SWAP(a) * im); }
#endif

INLINE void NAME(four)(VECTOR *a, VECTOR *b, VECTOR *c, VECTOR *d, VECTOR quarter) {
    const VECTOR ac = *a + *c, a_c = *a - *c, bd = *b + *d, b_d = SWAP(*b - *d);
    *a = ac + bd;
    *b = MULTIPLY_ADD(b_d, quarter, a_c);
    *c = ac - bd;
    *d = MULTIPLY_ADD(b_d, -quarter, a_c);
}

/*
 * The radix-8 butterfly: radix-4 butterflies of the even and of the odd inputs. Before the two are combined, result k of the odd inputs is
 * multiplied by w^k, where w = exp(-2 pi i / 8) = (1 - i) / sqrt(2), or its conjugate for an inverse FFT.
 */
INLINE void NAME(eight)(VECTOR x[8], VECTOR quarter) {
    const VECTOR half = EACH((REAL)0.70710678118654752440);
    NAME(four)(&x[0], &x[2], &x[4], &x[6], quarter);
    NAME(four)(&x[1], &x[3], &x[5], &x[7], quarter);
    const VECTOR once = MULTIPLY_ADD(SWAP(x[3]), quarter, x[3]) * half;
    const VECTOR twice = SWAP(x[5]) * quarter;
    const VECTOR thrice = (MULTIPLY_ADD(SWAP(x[7]), quarter, -x[7])) * half;
    const VECTOR e0 = x[0], e1 = x[2], e2 = x[4], e3 = x[6], o0 = x[1];
    x[0] = e0 + o0;
    x[1] = e1 + once;
    x[2] = e2 + twice;
    x[3] = e3 + thrice;
    x[4] = e0 - o0;
    x[5] = e1 - once;
    x[6] = e2 - twice;
    x[7] = e3 - thrice;
}

/*
 * The butterfly for an odd radix. Inputs j and radix - j have equal cosines and opposite sines, so only their sums and differences are
 * needed. One loop over those pairs then gives both outputs k and radix - k.
 */
INLINE void NAME(odd)(const size_t radix, VECTOR *x, VECTOR quarter, const REAL *own) {
    VECTOR sums[ST_PASS_MAX_RADIX / 2 + 1], differences[ST_PASS_MAX_RADIX / 2 + 1];
    const VECTOR first = x[0];
    VECTOR total = first;
    for (size_t j = 1; j <= radix / 2; j++) {
        sums[j] = x[j] + x[radix - j];
        differences[j] = SWAP(x[j] - x[radix - j]) * quarter;
        total = total + sums[j];
    }
    x[0] = total;
    for (size_t k = 1; k <= radix / 2; k++) {
        VECTOR even = MULTIPLY_ADD(sums[1], EACH(own[2 * k]), first), turned = differences[1] * EACH(own[2 * k + 1]);
        for (size_t j = 2, turn = k; j <= radix / 2; j++) {
            turn = turn + k < radix ? turn + k : turn + k - radix; /* j * k, in turns */
            even = MULTIPLY_ADD(sums[j], EACH(own[2 * turn]), even);
            turned = MULTIPLY_ADD(differences[j], EACH(own[2 * turn + 1]), turned);
        }
        x[k] = even + turned;
        x[radix - k] = even - turned;
    }
}

INLINE void NAME(butterfly)(const size_t radix, VECTOR *x, VECTOR quarter, const REAL *own) {
    if (radix == 2) {
        const VECTOR a = x[0], b = x[1];
        x[0] = a + b;
        x[1] = a - b;
    } else if (radix == 4) {
        NAME(four)(&x[0], &x[1], &x[2], &x[3], quarter);
    } else if (radix == 8) {
        NAME(eight)(x, quarter);
    } else {
        NAME(odd)(radix, x, quarter, own);
    }
}

INLINE VECTOR NAME(quarter_of)(const st_pass *pass) {
    REAL signs[2 * LANES];
    for (size_t i = 0; i < 2 * LANES; i++) signs[i] = (i % 2 == 0) == (pass->inverse == 0) ? 1 : -1;
    return LOAD(signs);
}

/* The step after a butterfly: none, multiplying its outputs by the group's twiddles, or multiplying them by the pass's scale. */
enum { NAME(AS_IT_IS), NAME(TWIDDLED), NAME(SCALED) };

INLINE void NAME(one_across)(const st_pass *pass, const size_t radix, const int after, const REAL *twiddles, VECTOR quarter,
                             const REAL *from, REAL *to) {
    VECTOR x[ST_PASS_MAX_RADIX];
    x[0] = LOAD(from);
    for (size_t j = 1; j < radix; j++) x[j] = LOAD(from + (ptrdiff_t)j * 2 * pass->from_step);
    NAME(butterfly)(radix, x, quarter, pass->own);
    if (after == NAME(TWIDDLED))
        for (size_t k = 1; k < radix; k++) x[k] = NAME(product)(x[k], EACH(twiddles[2 * k - 2]), EACH(twiddles[2 * k - 1]));
    if (after == NAME(SCALED))
        for (size_t k = 0; k < radix; k++) x[k] = x[k] * EACH((REAL)pass->scale);
    for (size_t k = 0; k < radix; k++) STORE(to + (ptrdiff_t)k * 2 * pass->to_step, x[k]);
}

/*
 * Runs the butterflies of one group. If a run is not a multiple of LANES, its last vector overlaps the previous one, and recomputes the
 * same results. The outer loop over i handles that last vector, because a second inlined call would add 50% to the code size and the
 * compile time.
 */
INLINE void NAME(group_across)(const st_pass *pass, const size_t radix, const int after, const REAL *twiddles, VECTOR quarter,
                               const REAL *from, REAL *to) {
#if defined(__aarch64__) /* 32 registers hold the twiddles, if stores cannot change them; and stepping pointers saves a third of the loop  \
                          */
    REAL copied[2 * 7];
    if (after == NAME(TWIDDLED) && (radix <= 5 || radix == 8)) {
        for (size_t i = 0; i < 2 * (radix - 1); i++) copied[i] = twiddles[i];
        twiddles = copied;
    }
    for (size_t run = 0; run < pass->runs; run++, from += 2 * pass->from_run, to += 2 * pass->to_run) {
        const REAL *in = from, *const end = from + 2 * pass->length;
        for (REAL *out = to; in < end; in += 2 * LANES, out += 2 * LANES) {
            if (LANES == 2 && __builtin_expect(in + 2 == end, 0)) {
                in -= 2;
                out -= 2;
            }
            NAME(one_across)(pass, radix, after, twiddles, quarter, in, out);
        }
    }
#else
    for (size_t run = 0; run < pass->runs; run++, from += 2 * pass->from_run, to += 2 * pass->to_run) {
        for (size_t i = 0;; i = pass->length - LANES) {
            for (; i + LANES <= pass->length; i += LANES) NAME(one_across)(pass, radix, after, twiddles, quarter, from + 2 * i, to + 2 * i);
            if (i == pass->length) break;
        }
    }
#endif
}

INLINE void NAME(across_of)(const st_pass *given, const size_t radix, const REAL *from, REAL *to) {
    const st_pass copy = *given, *const pass = &copy; /* which stores to `to` cannot change, so that its fields stay in registers */
    const VECTOR quarter = NAME(quarter_of)(pass);
    const int is_scaled = pass->groups == 1 && pass->scale != 1;
    if (radix > 5 && radix != 8) { /* one copy of a long butterfly, beside which a branch costs nothing */
        for (size_t group = 0; group < pass->groups; group++, from += 2 * pass->from_group, to += 2 * pass->to_group) {
            const REAL *twiddles = group == 0 ? NULL : (const REAL *)pass->twiddles + 2 * (radix - 1) * (group - 1);
            const int first_after = is_scaled ? NAME(SCALED) : NAME(AS_IT_IS);
            NAME(group_across)(pass, radix, group == 0 ? first_after : NAME(TWIDDLED), twiddles, quarter, from, to);
        }
        return;
    }
    if (is_scaled) {
        NAME(group_across)(pass, radix, NAME(SCALED), NULL, quarter, from, to);
        return;
    }
    NAME(group_across)(pass, radix, NAME(AS_IT_IS), NULL, quarter, from, to);
    const REAL *twiddles = pass->twiddles;
    for (size_t group = 1; group < pass->groups; group++, twiddles += 2 * (radix - 1)) {
        from += 2 * pass->from_group;
        to += 2 * pass->to_group;
        NAME(group_across)(pass, radix, NAME(TWIDDLED), twiddles, quarter, from, to);
    }
}

/* Loads min(count, LANES) complex numbers and zeroes the other lanes. It never reads beyond `count` numbers. */
INLINE VECTOR NAME(load_some)(const REAL *from, size_t count) {
    REAL numbers[2 * LANES] = {0};
    if (count >= LANES) return LOAD(from);
    for (size_t i = 0; i < 2 * count; i++) numbers[i] = from[i];
    return LOAD(numbers);
}

INLINE void NAME(store_some)(REAL *to, size_t count, VECTOR v) {
    REAL numbers[2 * LANES];
    STORE(numbers, v);
    for (size_t i = 0; i < 2 * count; i++) to[i] = numbers[i];
}

/* Copies `count` numbers of each of `rows` rows, which are `step` numbers apart, to whole vectors. */
static __attribute__((noinline)) void NAME(pad_rows)(size_t rows, size_t count, const REAL *from, ptrdiff_t step, REAL *restrict to) {
    for (size_t row = 0; row < rows; row++, to += 2 * LANES) {
        STORE(to, EACH(0));
        for (size_t i = 0; i + 1 < LANES; i++)
            if (i < count) memcpy(to + 2 * i, from + 2 * ((ptrdiff_t)row * step + (ptrdiff_t)i), 2 * sizeof(REAL));
    }
}

INLINE void NAME(along_of)(const st_pass *pass, const size_t radix, const REAL *from, REAL *to) {
    const VECTOR quarter = NAME(quarter_of)(pass), scale = EACH((REAL)pass->scale);
    const size_t groups = pass->groups;
    for (size_t group = 0; group < groups; group += LANES) {
        const size_t here = groups - group < LANES ? groups - group : LANES;
        VECTOR x[ST_PASS_MAX_RADIX];
        REAL padded[2 * ST_PASS_MAX_RADIX * 2 * LANES];
        const REAL *in = from + 2 * group, *twiddles = (const REAL *)pass->twiddles + 2 * group;
        ptrdiff_t in_step = pass->from_step, twiddle_step = (ptrdiff_t)groups;
        if (here < LANES) {
            NAME(pad_rows)(radix, here, in, in_step, padded);
            if (groups > 1) NAME(pad_rows)(radix - 1, here, twiddles, twiddle_step, padded + 2 * LANES * radix);
            in = padded;
            twiddles = padded + 2 * LANES * radix;
            in_step = twiddle_step = LANES;
        }
        for (size_t j = 0; j < radix; j++) x[j] = LOAD(in + (ptrdiff_t)j * 2 * in_step);
        NAME(butterfly)(radix, x, quarter, pass->own);
        for (size_t k = 1; k < radix && groups > 1; k++) {
            const VECTOR w = LOAD(twiddles + 2 * (ptrdiff_t)(k - 1) * twiddle_step);
            x[k] = NAME(product)(x[k], EVEN(w), ODD(w));
        }
        if (groups == 1)
            for (size_t k = 0; k < radix; k++) x[k] = x[k] * scale;
        REAL *next = to + 2 * radix * group;
#ifdef STORE_FOURS
        if (radix == 4 && here == LANES) {
            STORE_FOURS(next, x);
            continue;
        }
#endif
        if ((radix == 4 || radix == 8) && radix % LANES == 0 && here == LANES) {
            for (size_t k = 0; k < radix; k += LANES) {
                TRANSPOSE(x + k);
                for (size_t i = 0; i < LANES; i++) STORE(next + 2 * (i * radix + k), x[k + i]);
            }
            continue;
        }
        REAL results[ST_PASS_MAX_RADIX][2 * LANES];
        for (size_t k = 0; k < radix; k++) STORE(results[k], x[k]);
#pragma GCC unroll 1
        for (size_t i = 0; i < here; i++)
            for (size_t k = 0; k < radix; k++) memcpy(next + 2 * (i * radix + k), results[k] + 2 * i, 2 * sizeof(REAL));
    }
}

/* Radices 7, 11 and 13 get specialized code, except in WebAssembly, where they use the generic case to keep the download small. */
#ifdef __wasm__
#define GREATER_RADICES(RUN)
#else
#define GREATER_RADICES(RUN)                                                                                                               \
    case 7: RUN(pass, 7, from, to); break;                                                                                                 \
    case 11: RUN(pass, 11, from, to); break;                                                                                               \
    case 13: RUN(pass, 13, from, to); break;
#endif
#define EACH_RADIX(RUN)                                                                                                                    \
    switch (pass->radix) {                                                                                                                 \
        case 2: RUN(pass, 2, from, to); break;                                                                                             \
        case 3: RUN(pass, 3, from, to); break;                                                                                             \
        case 4: RUN(pass, 4, from, to); break;                                                                                             \
        case 5: RUN(pass, 5, from, to); break;                                                                                             \
        case 8:                                                                                                                            \
            RUN(pass, 8, from, to);                                                                                                        \
            break;                                                                                                                         \
            GREATER_RADICES(RUN)                                                                                                           \
        default: RUN(pass, pass->radix, from, to); break;                                                                                  \
    }
static void NAME(across)(const st_pass *pass, const void *from, void *to) { EACH_RADIX(NAME(across_of)) }
static void NAME(along)(const st_pass *pass, const void *from, void *to){EACH_RADIX(NAME(along_of))}
#undef EACH_RADIX

INLINE void NAME(copy_column)(size_t rows, const REAL *from, ptrdiff_t from_pitch, REAL *to) {
    for (size_t row = 0; row < rows; row++, from += 2 * from_pitch, to += 2) memcpy(to, from, 2 * sizeof(REAL));
}

/*
 * Transposes in blocks of LANES x LANES. The last block in each direction may overlap the previous one. A matrix with fewer than LANES rows
 * or columns is copied element by element.
 */
static void NAME(transpose)(size_t rows, size_t columns, const void *from, ptrdiff_t from_pitch, void *to, ptrdiff_t to_pitch) {
    const REAL *numbers = from;
    REAL *out = to;
    if (rows < LANES || columns < LANES) {
        for (size_t i = 0; i < columns; i++, numbers += 2, out += 2 * to_pitch) NAME(copy_column)(rows, numbers, from_pitch, out);
        return;
    }
    for (size_t block = 0; block < rows; block += LANES) {
        const size_t row = block + LANES <= rows ? block : rows - LANES;
        const REAL *const first = numbers + 2 * (ptrdiff_t)row * from_pitch;
        for (size_t part = 0; part < columns; part += LANES) {
            const size_t column = part + LANES <= columns ? part : columns - LANES;
            const REAL *next = first + 2 * column;
            REAL *place = out + 2 * ((ptrdiff_t)column * to_pitch + (ptrdiff_t)row);
            VECTOR x[LANES];
            for (size_t i = 0; i < LANES; i++, next += 2 * from_pitch) x[i] = LOAD(next);
            TRANSPOSE(x);
            for (size_t i = 0; i < LANES; i++, place += 2 * to_pitch) STORE(place, x[i]);
        }
    }
}

#if defined(__aarch64__)
/* `turn` for LANES rows of whole vectors. */
INLINE void NAME(twiddle_rows)(size_t columns, const REAL *from, const REAL *steps, const REAL *starts, REAL *to, size_t pitch) {
    REAL start[2 * LANES];
    memcpy(start, starts, sizeof start);
    for (size_t column = 0; column < columns; column += LANES, from += 2 * LANES, steps += 2 * LANES, to += 2 * LANES * pitch) {
        VECTOR x[LANES];
        for (size_t i = 0; i < LANES; i++) {
            const VECTOR w = NAME(product)(LOAD(steps + 2 * i * pitch), EACH(start[2 * i]), EACH(start[2 * i + 1]));
            x[i] = NAME(product)(LOAD(from + 2 * i * columns), EVEN(w), ODD(w));
        }
        TRANSPOSE(x);
        for (size_t i = 0; i < LANES; i++) STORE(to + 2 * i * pitch, x[i]);
    }
}
#endif

static void NAME(turn)(size_t rows, size_t columns, const void *from, const void *steps, const void *starts, void *to, size_t pitch) {
    const REAL *numbers = from, *step = steps, *start = starts;
    REAL *out = to;
#if defined(__aarch64__) /* a block has so few numbers that the tests for partial blocks would take half of the instructions */
    if (rows % LANES == 0 && columns % LANES == 0) {
        for (size_t row = 0; row < rows; row += LANES)
            NAME(twiddle_rows)(columns, numbers + 2 * row * columns, step + 2 * row * pitch, start + 2 * row, out + 2 * row, pitch);
        return;
    }
#endif
    for (size_t block = 0; block < rows; block += LANES)
        for (size_t part = 0; part < columns; part += LANES) {
            const size_t row = rows < LANES || block + LANES <= rows ? block : rows - LANES, high = rows < LANES ? rows : LANES;
            const size_t column = columns < LANES || part + LANES <= columns ? part : columns - LANES;
            const size_t wide = columns < LANES ? columns : LANES;
            VECTOR x[LANES];
            for (size_t i = 0; i < LANES; i++) {
                const size_t here = i < high ? row + i : row;
                const VECTOR w = NAME(product)(NAME(load_some)(step + 2 * (here * pitch + column), wide), EACH(start[2 * here]),
                                               EACH(start[2 * here + 1]));
                x[i] = NAME(product)(NAME(load_some)(numbers + 2 * (here * columns + column), wide), EVEN(w), ODD(w));
            }
            TRANSPOSE(x);
            for (size_t i = 0; i < wide; i++) {
                if (high == LANES)
                    STORE(out + 2 * ((column + i) * pitch + row), x[i]);
                else
                    NAME(store_some)(out + 2 * ((column + i) * pitch + row), high, x[i]);
            }
        }
}

/* Imaginary parts times `sign`. */
static void NAME(copy_row)(size_t count, const void *from, int sign, void *to) {
    const REAL *numbers = from;
    REAL *out = to, signs[2 * LANES];
    for (size_t i = 0; i < 2 * LANES; i++) signs[i] = i % 2 == 0 ? 1 : (REAL)sign;
    const VECTOR factor = LOAD(signs);
    size_t i = 0;
    for (; i + LANES <= count; i += LANES) STORE(out + 2 * i, LOAD(numbers + 2 * i) * factor);
    if (i < count) NAME(store_some)(out + 2 * i, count - i, NAME(load_some)(numbers + 2 * i, count - i) * factor);
}

static void NAME(multiply)(size_t count, const void *a, const void *b, int conjugated, void *to) {
    const REAL *left = a, *right = b;
    REAL *out = to;
    const REAL sign = conjugated ? -1 : 1;
    for (size_t i = 0; i < count; i++) {
        const REAL re = left[2 * i] * right[2 * i] - left[2 * i + 1] * right[2 * i + 1];
        const REAL im = left[2 * i] * right[2 * i + 1] + left[2 * i + 1] * right[2 * i];
        out[2 * i] = re;
        out[2 * i + 1] = sign * im;
    }
}

/* A finite number less itself is 0, which has no bits; any other gives NaN. */
static int NAME(are_finite)(size_t count, const void *numbers) {
    const REAL *from = numbers;
    NAME(bits) strange = {0};
    size_t i = 0;
    for (; i + 2 * LANES <= count; i += 2 * LANES) {
        const VECTOR some = LOAD(from + i);
        strange |= (NAME(bits))(some - some);
    }
    int is_finite = 1;
    for (; i < count; i++) is_finite &= from[i] - from[i] == 0;
    for (size_t j = 0; j < sizeof strange / sizeof strange[0]; j++) is_finite &= strange[j] == 0;
    return is_finite;
}

/*
 * The common part of fold and unfold (see fft_kernels.h), for indices 1 to half - 1. Outputs k and half - k are computed together, from the
 * same sum and difference of inputs. The callers handle index 0.
 */
INLINE void NAME(mirror)(size_t half, const REAL *from, const REAL *table, const REAL factor, REAL *to) {
    size_t k = 1, r = half - 1;
    REAL ones[2 * LANES];
    for (size_t i = 0; i < 2 * LANES; i++) ones[i] = i % 2 == 0 ? 1 : -1;
    const VECTOR conjugate = LOAD(ones);
    for (; k + 2 * LANES <= r + 2; k += LANES, r -= LANES) {
        const VECTOR a = LOAD(from + 2 * k), b = REVERSE(LOAD(from + 2 * (r + 1 - LANES))) * conjugate, w = LOAD(table + 2 * k);
        const VECTOR sum = (a + b) * EACH(factor), turned = NAME(product)(a - b, EVEN(w), ODD(w));
        STORE(to + 2 * k, sum + turned);
        STORE(to + 2 * (r + 1 - LANES), REVERSE((sum - turned) * conjugate));
    }
    for (; k <= r; k++, r--) {
        const REAL a = from[2 * k], b = from[2 * k + 1], c = from[2 * r], d = -from[2 * r + 1];
        const REAL re = (a - c) * table[2 * k] - (b - d) * table[2 * k + 1], im = (a - c) * table[2 * k + 1] + (b - d) * table[2 * k];
        to[2 * k] = factor * (a + c) + re;
        to[2 * k + 1] = factor * (b + d) + im;
        if (k == r) break;
        to[2 * r] = factor * (a + c) - re;
        to[2 * r + 1] = -(factor * (b + d) - im);
    }
}

static void NAME(unfold)(size_t half, const void *z, const void *table, void *results) {
    const REAL re = ((const REAL *)z)[0], im = ((const REAL *)z)[1];
    REAL *to = results;
    NAME(mirror)(half, z, table, (REAL)0.5, to);
    to[0] = re + im;
    to[1] = 0;
    to[2 * half] = re - im;
    to[2 * half + 1] = 0;
}

static void NAME(fold)(size_t half, const void *results, const void *table, void *z) {
    const REAL first = ((const REAL *)results)[0], last = ((const REAL *)results)[2 * half];
    NAME(mirror)(half, results, table, 1, z);
    ((REAL *)z)[0] = first + last;
    ((REAL *)z)[1] = first - last;
}

#include "spectral/real_passes.inc"
#if defined(LOAD_APART) && !defined(__wasm__) /* Browsers would fetch it. */
#include "spectral/short_kernels.inc"
#endif

#undef GREATER_RADICES
#undef NAME
#undef REAL
#undef VECTOR
#undef LANES
#undef LOAD
#undef STORE
#undef EACH
#undef SWAP
#undef EVEN
#undef ODD
#undef MULTIPLY_ADD
#undef ALTERNATE
#undef SIGNS
#undef REVERSE
#undef TRANSPOSE
#undef STORE_FOURS
#undef LOAD_APART
#undef STORE_APART
