/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* fuzz_case.h - one input of fuzz_selection: the choices that its bytes encode, its memory, and the report of a mismatch. */
#ifndef ST_FUZZ_CASE_H
#define ST_FUZZ_CASE_H

#include <stddef.h>
#include <stdint.h>

#include "spiraltorch/spiraltorch.h"

#define COUNT_OF(array) ((int64_t)(sizeof(array) / sizeof *(array)))

enum { MAX_THREADS = 4, MAX_BLOCKS = 64 };

typedef struct fuzz_case {
    const uint8_t *next, *end; /* the unread bytes */
    uint64_t random;           /* seeded by the first bytes */
    int64_t max_elements;      /* of choose_elements; at least 16 */
    st_context *context;
    st_dtype dtype;
    int32_t threads;
    void *blocks[MAX_BLOCKS];
    int block_count;
} fuzz_case;

void case_open(fuzz_case *test, const uint8_t *data, size_t size);
void case_close(fuzz_case *test);

/* Returns exactly this much zeroed memory, so that AddressSanitizer sees any access beyond it. case_close frees it. */
void *case_allocate(fuzz_case *test, int64_t count, size_t size);

static inline int64_t min_of(int64_t a, int64_t b) { return a < b ? a : b; }
static inline int64_t max_of(int64_t a, int64_t b) { return a > b ? a : b; }

/* Arguments are chosen by the input, which libFuzzer mutates, and pseudorandomly once it is used up. Bounds are inclusive. */
int64_t choose(fuzz_case *test, int64_t low, int64_t high);
int choose_one_in(fuzz_case *test, int64_t cases);

/* From 1 to max, with all magnitudes equally likely, and often next to a power of two. */
int64_t choose_size(fuzz_case *test, int64_t max);

/* The number of elements of a case. Most cases are small, because the large ones take nearly all of the time. */
int64_t choose_elements(fuzz_case *test);

/* Elements and other long arrays are always pseudorandom. */
uint64_t draw_bits(fuzz_case *test);
int64_t draw(fuzz_case *test, int64_t low, int64_t high);

/* Appends to the description that a mismatch prints. */
__attribute__((format(printf, 1, 2))) void describe(const char *format, ...);
__attribute__((format(printf, 1, 2), noreturn)) void mismatch(const char *format, ...);

/* Aborts on any other status. Returns whether the call succeeded. */
int expect_status(st_status status, st_status expected);

#endif
