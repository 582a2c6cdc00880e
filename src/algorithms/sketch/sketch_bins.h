/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * sketch_bins.h - maps numbers to a sketch's logarithmic bins, and bins to their counts.
 *
 * A number is rounded to `bits` bits after its leading one, with ties away from zero. The relative error is below 2^-(bits + 1). The
 * rounded number (1 + f / 2^bits) 2^e is 1 + (e + 1074) 2^bits + f bins from the zero bin, upward if it is positive. Subnormal numbers are
 * normalized first, so the error bound also holds for them. With 2 bits:
 *
 *     number    5.4 = 1.0101.. x 2^2     5.5 = 1.011 x 2^2     7.6 = 1.1110.. x 2^2
 *     rounded   5   = 1.01 x 2^2         6   = 1.10 x 2^2      8   = 1.00 x 2^3
 *     distance  4306                     4307                  4309
 *
 * Counts are stored in pages of 512 bins, which are allocated on first use.
 */
#ifndef ST_SKETCH_SKETCH_BINS_H
#define ST_SKETCH_SKETCH_BINS_H

#include <math.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include "base/resources.h"
#include "spiraltorch/sketch.h"

enum {
    ST_SKETCH_MOST_BITS = 16, /* the largest `bits` */
    ST_SKETCH_PAGE = 512,     /* the bins of a page */
    ST_SKETCH_OCTAVES = 2100  /* on each side of zero: 2^-1074 to 2^1024, plus space for the 1 in a distance */
};

/* A sketch's state other than its bin counts. */
typedef struct st_sketch_totals {
    int64_t count; /* all elements, including those counted on the next line */
    int64_t nans, minus_infinities, plus_infinities;
    double least, greatest; /* of the finite elements, never -0; +inf and -inf if there are none */
} st_sketch_totals;

struct st_sketch {
    const st_resources *resources;
    int32_t bits;
    st_sketch_totals totals;
    int64_t first_page, page_count;
    int64_t **pages; /* from first_page on; NULL for an unused page */
};

static inline int64_t st_sketch_finite(const st_sketch_totals *totals) {
    return totals->count - totals->nans - totals->minus_infinities - totals->plus_infinities;
}

/* Bin indices are nonnegative, and ascend with the numbers. */
static inline int64_t st_sketch_zero_bin(int32_t bits) { return (int64_t)ST_SKETCH_OCTAVES << bits; }

/* The bin of a finite number. */
static inline int64_t st_sketch_bin_of(double number, int32_t bits) {
    enum {
        FRACTION_BITS = 52,      /* of a double */
        EXPONENT_BIAS = 1023,    /* of its exponent field */
        SUBNORMAL_OCTAVES = 1074 /* the least positive double is 2^-1074 */
    };
    int64_t word;
    int64_t octaves = SUBNORMAL_OCTAVES - EXPONENT_BIAS; /* from a double's exponent field to e + 1074 */
    memcpy(&word, &number, sizeof word);
    const int64_t sign = word < 0 ? -1 : 0;
    word &= INT64_MAX;

    /* Zero has its own bin, and a subnormal number is normalized. */
    if (__builtin_expect(word < INT64_C(1) << FRACTION_BITS, 0)) {
        if (word == 0) return st_sketch_zero_bin(bits);
        const double normal = (double)word; /* the number times 2^1074 */
        memcpy(&word, &normal, sizeof word);
        octaves -= SUBNORMAL_OCTAVES;
    }

    /* Adding half of the last kept bit rounds. A carry moves on into the exponent. */
    const int64_t distance =
        1 + ((word + (INT64_C(1) << (FRACTION_BITS - 1 - bits))) >> (FRACTION_BITS - bits)) + octaves * (INT64_C(1) << bits);
    return st_sketch_zero_bin(bits) + ((distance ^ sign) - sign); /* branchless, because signs may be random */
}

/* Returns the value that represents a bin. 2^1024 is clamped to the greatest double. */
double st_sketch_number_of(int64_t bin, int32_t bits);

/* Returns a pointer to a bin's count, or NULL if its page is not allocated. */
static inline int64_t *st_sketch_count_at(const st_sketch *sketch, int64_t bin) {
    const uint64_t page = (uint64_t)bin / ST_SKETCH_PAGE - (uint64_t)sketch->first_page;
    if (page >= (uint64_t)sketch->page_count || sketch->pages[page] == NULL) return NULL;
    return &sketch->pages[page][(uint64_t)bin % ST_SKETCH_PAGE];
}

/* The same, but allocates the page if needed. If out of memory, sets the error message and returns NULL. */
int64_t *st_sketch_make_count(st_sketch *sketch, int64_t bin);

/* Advances *bin to the next non-empty bin and returns its count, or 0 at the end. Start with -1. */
int64_t st_sketch_next_bin(const st_sketch *sketch, int64_t *bin);

/* Creates an empty sketch. Can return ST_E_MEMORY. */
st_status st_sketch_make(st_context *context, int32_t bits, st_sketch **sketch);

#endif
