/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * discrete_fractional.c - the discrete fractional Fourier transform, whose orders are additive: C. Candan, M. A. Kutay, H. M. Ozaktas, The
 * discrete fractional Fourier transform, IEEE Transactions on Signal Processing 48 (2000).
 *
 * Its eigenvectors are those of the periodic tridiagonal matrix with 2 cos(2 pi n / N) - 4 on the diagonal and 1 off it, which commutes
 * with the DFT. Order a multiplies eigenvector k, which has k sign changes, by exp(-pi i a k / 2). Splitting into even and odd vectors
 * gives two tridiagonal problems of half the size. For even N, index N replaces index N - 1.
 *
 * The table contains the even vectors as rows, then the odd vectors, then the eigenvalues (even first). Lines are rotated so that their
 * center comes first.
 */
#include <math.h>
#include <string.h>

#include "base/fail.h"
#include "base/memory.h"
#include "spectral/fractional_1d.h"
#include "spectral/tridiagonal.h"

static size_t even_count(size_t length) { return length / 2 + 1; }
static size_t odd_count(size_t length) { return length - even_count(length); }

/* Dot products keep this many partial sums, so that compilers vectorize them. */
enum { LANES = 8 };

/* NOLINTBEGIN(bugprone-macro-parentheses): a type cannot stand in parentheses. */
/*
 * Defines apply_TYPE and run_TYPE for one precision. apply_TYPE computes out = V^T diag(values) V numbers, where the rows of the real
 * matrix V are `vectors`. values, numbers and out are complex.
 */
#define APPLY(TYPE)                                                                                                                        \
    static void apply_##TYPE(size_t count, const TYPE *vectors, const TYPE *values, TYPE *numbers, TYPE *out) {                            \
        memset(out, 0, 2 * count * sizeof *out);                                                                                           \
        for (size_t k = 0; k < count; k++, vectors += count) {                                                                             \
            TYPE sums[2 * LANES] = {0};                                                                                                    \
            size_t i = 0;                                                                                                                  \
            for (; i + LANES <= count; i += LANES)                                                                                         \
                for (size_t lane = 0; lane < 2 * LANES; lane++) sums[lane] += vectors[i + lane / 2] * numbers[2 * i + lane];               \
            for (size_t lane = 0; i < count; i++, lane += 2) {                                                                             \
                sums[lane] += vectors[i] * numbers[2 * i];                                                                                 \
                sums[lane + 1] += vectors[i] * numbers[2 * i + 1];                                                                         \
            }                                                                                                                              \
            TYPE re = 0, im = 0;                                                                                                           \
            for (size_t lane = 0; lane < 2 * LANES; lane += 2) {                                                                           \
                re += sums[lane];                                                                                                          \
                im += sums[lane + 1];                                                                                                      \
            }                                                                                                                              \
            const TYPE a = re * values[2 * k] - im * values[2 * k + 1], b = re * values[2 * k + 1] + im * values[2 * k];                   \
            for (i = 0; i < count; i++) {                                                                                                  \
                out[2 * i] += vectors[i] * a;                                                                                              \
                out[2 * i + 1] += vectors[i] * b;                                                                                          \
            }                                                                                                                              \
        }                                                                                                                                  \
    }                                                                                                                                      \
    /* Splits the line into its even and odd parts about its center, (a + b) / sqrt(2) and (a - b) / sqrt(2) for each mirrored pair. */    \
    /* Then transforms both parts, and recombines them. */                                                                                 \
    static void run_##TYPE(const st_ordered *ordered, const void *from, void *to, void *workspace) {                                       \
        const size_t length = ordered->length, evens = even_count(length), odds = odd_count(length), middle = length / 2;                  \
        const TYPE *x = from, *vectors = ordered->table, *values = vectors + evens * evens + odds * odds;                                  \
        const TYPE half = (TYPE)0.70710678118654752440;                                                                                    \
        TYPE *even = workspace, *odd = even + 2 * evens, *even_out = odd + 2 * odds, *odd_out = even_out + 2 * evens, *y = to;             \
        for (size_t i = 0; i < evens; i++)                                                                                                 \
            for (size_t part = 0; part < 2; part++) {                                                                                      \
                const TYPE a = x[2 * ((middle + i) % length) + part], b = x[2 * ((middle + length - i) % length) + part];                  \
                even[2 * i + part] = i == 0 || 2 * i == length ? a : (a + b) * half;                                                       \
                if (i > 0 && i <= odds) odd[2 * (i - 1) + part] = (a - b) * half;                                                          \
            }                                                                                                                              \
        apply_##TYPE(evens, vectors, values, even, even_out);                                                                              \
        apply_##TYPE(odds, vectors + evens * evens, values + 2 * evens, odd, odd_out);                                                     \
        for (size_t i = 0; i < evens; i++)                                                                                                 \
            for (size_t part = 0; part < 2; part++) {                                                                                      \
                const TYPE a = even_out[2 * i + part], b = i > 0 && i <= odds ? odd_out[2 * (i - 1) + part] : 0;                           \
                const int alone = i == 0 || 2 * i == length;                                                                               \
                y[2 * ((middle + i) % length) + part] = alone ? a : (a + b) * half;                                                        \
                if (!alone) y[2 * ((middle + length - i) % length) + part] = (a - b) * half;                                               \
            }                                                                                                                              \
    }
APPLY(float)
APPLY(double)
#undef APPLY
/* NOLINTEND(bugprone-macro-parentheses) */

typedef struct vector_table {
    const st_ordered *ordered;
    size_t first, count;
} vector_table;

static void keep_vector(void *argument, size_t rank, const double *vector) {
    const vector_table *table = argument;
    for (size_t i = 0; i < table->count; i++) {
        const size_t place = table->first + rank * table->count + i;
        if (table->ordered->is_double)
            ((double *)table->ordered->table)[place] = vector[i];
        else
            ((float *)table->ordered->table)[place] = (float)vector[i];
    }
}

/* Builds the half-size tridiagonal matrix for the even or the odd eigenvectors, and stores its eigenvectors in the table. */
static st_status find_vectors(const st_ordered *ordered, int odd, double *diagonal, double *off_diagonal) {
    const size_t length = ordered->length, evens = even_count(length);
    vector_table table = {ordered, odd ? evens * evens : 0, odd ? odd_count(length) : evens};
    if (table.count == 0) return ST_OK;
    for (size_t i = 0; i < table.count; i++) {
        const size_t n = i + (size_t)odd;
        diagonal[i] = 2 * cos(2 * 3.14159265358979323846 * (double)n / (double)length) - 4;
        /* For an odd length, the last element's neighbor is its own mirror image, so their coupling moves onto the diagonal. */
        if (2 * n + 1 == length) diagonal[i] += odd ? -1 : 1;
        off_diagonal[i] = 1;
        if (!odd && n == 0) off_diagonal[i] *= sqrt(2);
        if (!odd && 2 * (n + 1) == length) off_diagonal[i] *= sqrt(2);
    }
    return st_tridiagonal_vectors(&ordered->host, table.count, diagonal, off_diagonal, keep_vector, &table);
}

static void fill_values(const st_ordered *ordered, double order) {
    const size_t length = ordered->length, evens = even_count(length), odds = odd_count(length), first = evens * evens + odds * odds;
    char *const values = (char *)ordered->table + first * ordered->number_bytes / 2;
    for (size_t i = 0; i < length; i++) {
        const size_t number = i < evens ? 2 * i : 2 * (i - evens) + 1;
        /* `turn` counts quarter turns. Reducing it modulo 4 before multiplying by pi / 2 keeps the angle accurate. */
        const long double turn = fmodl((long double)remainder(order, 4) * (long double)number, 4), angle = acosl(-1) / 2 * turn;
        st_exact_root_write((st_exact_root){cosl(angle), -sinl(angle)}, 0, ordered->is_double, i, values);
    }
}

st_status st_ordered_discrete(const st_host *host, const st_line_kernels *kernels, size_t length, double order, st_ordered **ordered) {
    const size_t evens = even_count(length), odds = odd_count(length), scratch_bytes = 2 * evens * sizeof(double);
    const size_t numbers = evens * evens + odds * odds + 2 * length;
    st_status status = st_ordered_allocate(host, kernels->is_double, length, numbers * kernels->number_bytes / 2, ordered);
    if (status != ST_OK) return status;
    st_ordered *made = *ordered;
    made->number_bytes = kernels->number_bytes;
    made->run = kernels->is_double ? run_double : run_float;
    made->workspace_bytes = 2 * length * kernels->number_bytes;
    double *const scratch = st_allocate(host, scratch_bytes);
    if (scratch == NULL) {
        status = st_fail(ST_E_MEMORY, "no memory for a transform of %zu numbers", length);
    } else {
        status = find_vectors(made, 0, scratch, scratch + evens);
        if (status == ST_OK) status = find_vectors(made, 1, scratch, scratch + evens);
        if (status == ST_OK) fill_values(made, order);
        st_release(host, scratch, scratch_bytes);
    }
    return status;
}
