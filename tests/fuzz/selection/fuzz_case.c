/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* fuzz_case.c - see fuzz_case.h. */
#include "fuzz_case.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/splitmix.h"

enum { SEED_BYTES = 4 };

static char description[2048];

void case_open(fuzz_case *test, const uint8_t *data, size_t size) {
    *test = (fuzz_case){.next = data, .end = data + size, .max_elements = INT64_MAX};
    for (int i = 0; i < SEED_BYTES && test->next < test->end; i++) test->random = test->random << 8 | *test->next++;
    description[0] = '\0';
}

void case_close(fuzz_case *test) {
    while (test->block_count > 0) free(test->blocks[--test->block_count]);
}

void *case_allocate(fuzz_case *test, int64_t count, size_t size) {
    void *block = test->block_count < MAX_BLOCKS ? calloc((size_t)max_of(count, 1), size) : NULL;
    if (block == NULL) mismatch("the fuzz target cannot allocate %ld elements", count);
    return test->blocks[test->block_count++] = block;
}

uint64_t draw_bits(fuzz_case *test) { return st_random_bits(&test->random); }

int64_t draw(fuzz_case *test, int64_t low, int64_t high) { return low + st_draw_below(&test->random, high - low + 1); }

int64_t choose(fuzz_case *test, int64_t low, int64_t high) {
    uint64_t number = 0;
    for (int64_t rest = high - low; rest > 0; rest >>= 8)
        number = number << 8 | (test->next < test->end ? *test->next++ : draw_bits(test) & 0xff);
    return low + (int64_t)(number % (uint64_t)(high - low + 1));
}

/* Never for a zero byte, which libFuzzer inserts often. */
int choose_one_in(fuzz_case *test, int64_t cases) { return choose(test, 1, cases) == cases; }

int64_t choose_size(fuzz_case *test, int64_t max) {
    if (max <= 1) return 1;
    const int64_t power = (int64_t)1 << choose(test, 0, 63 - __builtin_clzll((uint64_t)max));
    if (choose_one_in(test, 4)) return min_of(max_of(power + choose(test, -1, 1), 1), max);
    return choose(test, power, min_of(2 * power - 1, max));
}

int64_t choose_elements(fuzz_case *test) {
    static const int8_t exponents[] = {3,  5,  6,  7,  8,  8,  9,  9,  9,  10, 10, 10, 10, 11, 11, 11,
                                       11, 12, 12, 12, 12, 13, 13, 13, 14, 14, 15, 15, 16, 16, 17, 18};
    int64_t last = COUNT_OF(exponents) - 1;
    while ((int64_t)2 << exponents[last] > test->max_elements) last--;
    const int64_t power = (int64_t)1 << exponents[choose(test, 0, last)];
    return choose(test, power, 2 * power - 1);
}

void describe(const char *format, ...) {
    const size_t length = strlen(description);
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(description + length, sizeof description - length, format, arguments);
    va_end(arguments);
}

void mismatch(const char *format, ...) {
    va_list arguments;
    va_start(arguments, format);
    fprintf(stderr, "fuzz_selection: %s\nmismatch: ", description);
    vfprintf(stderr, format, arguments);
    fputc('\n', stderr);
    va_end(arguments);
    abort();
}

int expect_status(st_status status, st_status expected) {
    if (status != expected) mismatch("status %d instead of %d; the last message is \"%s\"", status, expected, st_last_message());
    return status == ST_OK;
}
