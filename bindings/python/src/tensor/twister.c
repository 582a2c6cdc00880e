/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * twister.c - fills buffers with the numbers that PyTorch's CPU generator gives for the same state.
 *
 * Every loop works on a block, so that compilers vectorize it. The logarithm, sine and cosine are series in plain arithmetic: unlike those
 * of a C library, they give the same bits on every platform. Where PyTorch's builds for AVX2 fuse a product and a sum, so does this file.
 *
 * On x86-64, the loops are compiled a second time for AVX2. Both versions do the same operations, so they give the same bits.
 */
#include "tensor/twister.h"

#include <math.h>
#include <string.h>

#include "common/avx2.h"
#include "common/fp_env.h"
#include "common/handles.h"
#include "spiraltorch/trace.h"
#include "tensor/values.h"

enum { WORDS = ST_PY_TWISTER_WORDS, LAG = 397, BLOCK = 512, GROUP = 16, HALF_GROUP = GROUP / 2, MIN_WITHOUT_GIL = 4096 };
enum { MIN_FOR_AVX2 = 64 }; /* fewer numbers do not repay asking for the instruction set */

/* Such a function is compiled for the instruction set of its caller. */
#define INLINE static inline __attribute__((always_inline))

/* The same order as in _tensor/twister.py. */
typedef enum distribution { UNIFORM, NORMAL_IN_GROUPS, NORMAL, EXPONENTIAL, BERNOULLI, GAMMA, POISSON, BINOMIAL } distribution;

#define TAU 6.283185307179586

/* ---- words ----------------------------------------------------------------------------------------------------------- */

static inline uint32_t twisted(uint32_t word, uint32_t next) {
    return ((word & 0x80000000U) | (next & 0x7FFFFFFFU)) >> 1 ^ ((0U - (next & 1)) & 0x9908B0DFU);
}

INLINE void regenerate(st_py_twister *g) {
    uint32_t *w = g->words;
    for (int i = 0; i < WORDS - LAG; i++) w[i] = w[i + LAG] ^ twisted(w[i], w[i + 1]);
    for (int i = WORDS - LAG; i < WORDS - 1; i++) w[i] = w[i + LAG - WORDS] ^ twisted(w[i], w[i + 1]);
    w[WORDS - 1] = w[LAG - 1] ^ twisted(w[WORDS - 1], w[0]);
    g->used = 0;
}

static inline uint32_t tempered(uint32_t word) {
    word ^= word >> 11;
    word ^= word << 7 & 0x9D2C5680U;
    word ^= word << 15 & 0xEFC60000U;
    return word ^ word >> 18;
}

/* This keeps next_word small. */
__attribute__((noinline)) static void regenerate_by_call(st_py_twister *g) { regenerate(g); }

static inline uint32_t next_word(st_py_twister *g) {
    if (g->used >= WORDS) regenerate_by_call(g);
    return tempered(g->words[g->used++]);
}

static inline uint64_t next_pair(st_py_twister *g) {
    const uint64_t high = next_word(g);
    return high << 32 | next_word(g);
}

INLINE void draw_words(st_py_twister *g, uint32_t *restrict to, int count) {
    while (count > 0) {
        if (g->used >= WORDS) regenerate(g);
        const uint32_t *from = g->words + g->used;
        const int left = WORDS - (int)g->used, size = count < left ? count : left;
        for (int i = 0; i < size; i++) to[i] = tempered(from[i]);
        g->used += (uint32_t)size, to += size, count -= size;
    }
}

/* ---- uniform numbers ------------------------------------------------------------------------------------------------- */

/* The low 53 bits as a fraction. It converts only signed 32-bit integers, which all vector units can do. */
static inline double fraction_of(uint32_t high, uint32_t low) {
    return (double)(int32_t)(high & 0x1FFFFF) * 0x1p-21 + ((double)(int32_t)(low ^ 0x80000000U) * 0x1p-53 + 0x1p-22);
}

double st_py_twister_uniform(st_py_twister *g) {
    const uint32_t high = next_word(g);
    return fraction_of(high, next_word(g));
}

/* Draws at most BLOCK numbers in [0, 1), with 53 bits from two words or with 24 bits from one. */
INLINE void draw_fractions(st_py_twister *g, int is_double, double *restrict to, int count) {
    uint32_t words[2 * BLOCK];
    draw_words(g, words, is_double ? 2 * count : count);
    /* NOLINTBEGIN(clang-analyzer-core.*): draw_words has written these words */
    if (is_double)
        for (int64_t i = 0; i < count; i++) to[i] = fraction_of(words[2 * i], words[2 * i + 1]);
    else
        for (int i = 0; i < count; i++) to[i] = (double)(int32_t)(words[i] & 0xFFFFFF) * 0x1p-24;
    /* NOLINTEND(clang-analyzer-core.*) */
}

/* ---- normal numbers -------------------------------------------------------------------------------------------------- */

static inline double rounded(double x, int is_double) { return is_double ? x : (double)(float)x; }

/* The logarithm of a positive normal number 2^e m, by the series of 2 atanh((m - 1) / (m + 1)) for m near 1. */
INLINE double logarithm(double x, int is_double) {
    const uint64_t one = 0x3FF0000000000000, root_of_half = 0x3FE6A09E667F3BCD;
    uint64_t bits;
    memcpy(&bits, &x, sizeof bits);
    bits += one - root_of_half;
    const uint64_t of_mantissa = (bits & 0xFFFFFFFFFFFFF) + root_of_half, of_exponent = bits >> 52 | 0x4330000000000000;
    double m, e;
    memcpy(&m, &of_mantissa, sizeof m);
    memcpy(&e, &of_exponent, sizeof e);
    const double s = (m - 1) / (m + 1), z = s * s;
    const double rest = is_double ? 2.0 / 9 + z * (2.0 / 11 + z * (2.0 / 13 + z * (2.0 / 15 + z * (2.0 / 17 + z * (2.0 / 19))))) : 2.0 / 9;
    return (e - (0x1p52 + 1023)) * 0.6931471805599453 + (2 * s + s * z * (2.0 / 3 + z * (2.0 / 5 + z * (2.0 / 7 + z * rest))));
}

typedef struct point {
    double x, y;
} point;

/* The cosine and sine of an angle from 0 to 2 pi, by Taylor's series around the nearest multiple of pi / 2. */
INLINE point on_circle(double angle, int is_double) {
    const int32_t quarters = (int32_t)(angle * (4 / TAU) + 0.5);
    const double r = (angle - quarters * 0x1.921FB544p0) - quarters * 0x1.0B4611A626331p-34, z = r * r;
    const double sine_rest = -1 / 39916800.0 + z * (1 / 6227020800.0 + z * (-1 / 1307674368000.0 + z * (1 / 355687428096000.0)));
    const double cosine_rest = 1 / 479001600.0 + z * (-1 / 87178291200.0 + z * (1 / 20922789888000.0));
    const double ninth = is_double ? 1 / 362880.0 + z * sine_rest : 1 / 362880.0;
    const double tenth = is_double ? -1 / 3628800.0 + z * cosine_rest : -1 / 3628800.0;
    const double sine = r + r * z * (-1 / 6.0 + z * (1 / 120.0 + z * (-1 / 5040.0 + z * ninth)));
    const double cosine = 1 + z * (-0.5 + z * (1 / 24.0 + z * (-1 / 720.0 + z * (1 / 40320.0 + z * tenth))));
    const double sign = 1 - (quarters & 2), odd = sign * (quarters & 1), even = sign - odd;
    return (point){even * cosine - odd * sine, odd * cosine + even * sine};
}

/* Box and Muller's transform of two uniform numbers into two normal ones. For float, the angle is rounded as in PyTorch. */
INLINE point box_muller(double for_radius, double for_angle, int is_double) {
    const double radius = sqrt(-2 * logarithm(1 - for_radius, is_double));
    const point direction = on_circle(rounded(rounded(TAU, is_double) * for_angle, is_double), is_double);
    return (point){radius * direction.x, radius * direction.y};
}

double st_py_twister_normal(st_py_twister *g) {
    g->has_spare = !g->has_spare;
    if (!g->has_spare) return g->spare;
    const double for_angle = st_py_twister_uniform(g);
    const point both = box_muller(st_py_twister_uniform(g), for_angle, 1);
    g->spare = both.y;
    return both.x;
}

/* The first half of each group gives the radii, and the second half the angles. */
INLINE void transform_groups(double *block, int count, int is_double) {
    double first[BLOCK / 2], second[BLOCK / 2];
    const int64_t groups = count / GROUP;
    const size_t size = HALF_GROUP * sizeof(double);
    for (int64_t i = 0; i < groups; i++) {
        memcpy(first + i * HALF_GROUP, block + i * GROUP, size);
        memcpy(second + i * HALF_GROUP, block + i * GROUP + HALF_GROUP, size);
    }
    /* NOLINTBEGIN(clang-analyzer-core.CallAndMessage): the loop above has written these elements */
    for (int64_t i = 0; is_double && i < groups * HALF_GROUP; i++) {
        const point both = box_muller(first[i], second[i], 1);
        first[i] = both.x, second[i] = both.y;
    }
    for (int64_t i = 0; !is_double && i < groups * HALF_GROUP; i++) {
        const point both = box_muller(first[i], second[i], 0);
        first[i] = both.x, second[i] = both.y;
    }
    /* NOLINTEND(clang-analyzer-core.CallAndMessage) */
    for (int64_t i = 0; i < groups; i++) {
        memcpy(block + i * GROUP, first + i * HALF_GROUP, size);
        memcpy(block + i * GROUP + HALF_GROUP, second + i * HALF_GROUP, size);
    }
}

/* ---- filling --------------------------------------------------------------------------------------------------------- */

typedef struct request {
    int distribution, is_double, allows_avx2;
    double a, b;
    void *out;
    const double *first, *second; /* each element's parameters, for GAMMA, POISSON and BINOMIAL */
} request;

INLINE void scale_and_shift(double *block, int count, int is_double, double scale, double shift) {
    if (scale == 1 && shift == 0) return;
    if (is_double)
        for (int i = 0; i < count; i++) block[i] = fma(block[i], scale, shift);
    else
        for (int i = 0; i < count; i++) block[i] = rounded(block[i] * scale + shift, 0);
}

INLINE void draw_block(st_py_twister *g, request r, int64_t start, double *restrict block, int count) {
    const double a = rounded(r.a, r.is_double), b = rounded(r.b, r.is_double);
    switch ((distribution)r.distribution) {
        case UNIFORM: /* in [a, b), even after rounding */
            draw_fractions(g, r.is_double, block, count);
            if (a == 0 && b == 1) break;
            scale_and_shift(block, count, r.is_double, rounded(b - a, r.is_double), a);
            for (int i = 0; i < count; i++) block[i] = block[i] == b ? a : block[i];
            break;
        case NORMAL_IN_GROUPS: /* with the mean a and the standard deviation b, like NORMAL */
            draw_fractions(g, r.is_double, block, count);
            transform_groups(block, count, r.is_double);
            scale_and_shift(block, count, r.is_double, b, a);
            break;
        case NORMAL:
            for (int i = 0; i < count; i++) block[i] = st_py_twister_normal(g);
            scale_and_shift(block, count, 1, r.b, r.a);
            break;
        case EXPONENTIAL: /* with the mean a */
            draw_fractions(g, 1, block, count);
            for (int i = 0; i < count; i++) block[i] = r.a * (0 - logarithm(1 - block[i], 1));
            break;
        case BERNOULLI: /* b with the probability a, or else 0 */
            draw_fractions(g, 1, block, count);
            for (int i = 0; i < count; i++) block[i] = block[i] < r.a ? r.b : 0;
            break;
        case GAMMA:
            for (int i = 0; i < count; i++) block[i] = st_py_twister_gamma(g, r.first[start + i]);
            break;
        case POISSON:
            for (int i = 0; i < count; i++) block[i] = st_py_twister_poisson(g, r.first[start + i]);
            break;
        case BINOMIAL:
            for (int i = 0; i < count; i++) block[i] = st_py_twister_binomial(g, r.first[start + i], r.second[start + i]);
            break;
    }
}

INLINE void fill_range(st_py_twister *g, request r, int64_t start, int64_t end) {
    double block[BLOCK];
    for (; start < end; start += BLOCK) {
        const int count = end - start < BLOCK ? (int)(end - start) : BLOCK;
        draw_block(g, r, start, block, count);
        if (r.is_double) memcpy((double *)r.out + start, block, (size_t)count * sizeof(double));
        for (int i = 0; !r.is_double && i < count; i++) ((float *)r.out)[start + i] = (float)block[i];
    }
}

#if defined(__x86_64__)
__attribute__((target("avx2,fma"))) static void fill_range_avx2(st_py_twister *g, request r, int64_t start, int64_t end) {
    st_trace_note_path("random/avx2");
    fill_range(g, r, start, end);
}
#endif

static void dispatch_range(st_py_twister *g, request r, int64_t start, int64_t end) {
#if defined(__x86_64__)
    if (r.allows_avx2) {
        fill_range_avx2(g, r, start, end);
        return;
    }
#endif
    fill_range(g, r, start, end);
}

static void fill(st_py_twister *g, request r, int64_t count) {
    ST_PY_PLAIN_FLOATS;
    dispatch_range(g, r, 0, count);
    if (r.distribution == NORMAL_IN_GROUPS && count % GROUP != 0) dispatch_range(g, r, count - GROUP, count); /* overlaps the last group */
}

static void fill_integers(st_py_twister *g, int64_t *to, int64_t count, uint64_t low, uint64_t span, int is_wide) {
    for (int64_t i = 0; !is_wide && i < count; i++) to[i] = (int64_t)(low + next_word(g) % (uint32_t)span);
    for (int64_t i = 0; is_wide && i < count; i++) to[i] = (int64_t)(low + (span == 0 ? next_pair(g) : next_pair(g) % span));
}

/* Fisher and Yates's shuffle. Where the remainders of single words would be too uneven, it runs inside out on pairs of words. */
static void fill_permutation(st_py_twister *g, int64_t *to, int64_t count) {
    const int is_wide = count >= (int64_t)(UINT32_MAX / 20);
    for (int64_t i = 0; i < count; i++) to[i] = i;
    for (int64_t i = 0; i < count - !is_wide; i++) {
        /* NOLINTNEXTLINE(clang-analyzer-core.DivideZero): count - i is at least 2, and fits in 32 bits unless is_wide */
        const int64_t other = is_wide ? (int64_t)(next_pair(g) % (uint64_t)(i + 1)) : i + next_word(g) % (uint32_t)(count - i);
        const int64_t moved = to[other];
        to[other] = to[i], to[i] = moved;
    }
}

/* ---- Python. The caller holds the generator's lock. ------------------------------------------------------------------ */

static st_py_twister *open_state(st_py_views *views, PyObject *state) {
    return st_py_views_open(views, state, "state", 1, sizeof(st_py_twister), 1);
}

/* twister_floats(state, out, count, is_double, distribution, a, b[, first[, second]]); `first` and `second` have doubles. */
PyObject *st_py_twister_floats(PyObject *module, PyObject *arguments) {
    PyObject *state, *out, *first = Py_None, *second = Py_None;
    long long count;
    request r = {.out = NULL};
    st_py_views views = {.count = 0};
    if (!PyArg_ParseTuple(arguments, "OOLpidd|OO:twister_floats", &state, &out, &count, &r.is_double, &r.distribution, &r.a, &r.b, &first,
                          &second))
        return NULL;
    if (r.distribution < UNIFORM || r.distribution > BINOMIAL || (r.distribution == NORMAL_IN_GROUPS && count < GROUP))
        return PyErr_Format(PyExc_ValueError, "distribution: %d is unknown, or needs more than %lld elements", r.distribution, count);
    /* The others call a scalar function for each number, which is slow amid AVX2 code. */
    const int is_vectorized = r.distribution != NORMAL && r.distribution < GAMMA;
    if (is_vectorized && count >= MIN_FOR_AVX2) {
        st_py_context *context = st_py_context_enter_here(st_py_state_of(module));
        if (context == NULL) return NULL;
        r.allows_avx2 = st_py_allows_avx2(st_py_context_engine(context));
        st_py_context_drop(context); /* leaving it could run a warning's handler while the generator is locked */
    }
    st_py_twister *g = open_state(&views, state);
    int is_ready = g && (r.out = st_py_views_open(&views, out, "out", count, r.is_double ? sizeof(double) : sizeof(float), 1));
    if (is_ready && r.distribution >= GAMMA) is_ready = !!(r.first = st_py_views_open(&views, first, "first", count, sizeof(double), 0));
    if (is_ready && r.distribution == BINOMIAL)
        is_ready = !!(r.second = st_py_views_open(&views, second, "second", count, sizeof(double), 0));
    if (is_ready) {
        PyThreadState *saved = count >= MIN_WITHOUT_GIL ? PyEval_SaveThread() : NULL;
        fill(g, r, count);
        if (saved != NULL) PyEval_RestoreThread(saved);
    }
    st_py_views_close(&views);
    return is_ready ? Py_NewRef(Py_None) : NULL;
}

/*
 * twister_integers(state, out, count[, low, span, is_wide]): fills `out` with int64 numbers. They are `low` plus the remainder of one word,
 * or of two if `is_wide`; a span of 0 means 2^64. Without these arguments, they are a permutation.
 */
PyObject *st_py_twister_integers(PyObject *module, PyObject *arguments) {
    PyObject *state, *out;
    long long count;
    unsigned long long low = 0, span = 0;
    int is_wide = -1;
    st_py_views views = {.count = 0};
    (void)module;
    if (!PyArg_ParseTuple(arguments, "OOL|KKp:twister_integers", &state, &out, &count, &low, &span, &is_wide)) return NULL;
    st_py_twister *g = open_state(&views, state);
    int64_t *to = g == NULL ? NULL : st_py_views_open(&views, out, "out", count, sizeof(int64_t), 1);
    if (to != NULL) {
        PyThreadState *saved = count >= MIN_WITHOUT_GIL ? PyEval_SaveThread() : NULL;
        if (is_wide < 0)
            fill_permutation(g, to, count);
        else
            fill_integers(g, to, count, low, span, is_wide || span == 0 || span > UINT32_MAX);
        if (saved != NULL) PyEval_RestoreThread(saved);
    }
    st_py_views_close(&views);
    return to != NULL ? Py_NewRef(Py_None) : NULL;
}
