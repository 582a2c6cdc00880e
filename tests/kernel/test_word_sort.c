/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* test_word_sort.c - each instruction set's sorter against qsort: every length of a network, and entries whose 32-bit words tie. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "cpu/kernels.h"

enum { MAX_WORDS = 40000, GUARD_WORDS = 8, KINDS = 13 };

static const uint64_t guard = 0x5555aaaa5555aaaa;
static uint64_t random_state = 1;

static uint64_t random_word(void) {
    random_state = random_state * 6364136223846793005U + 1442695040888963407U;
    return random_state ^ random_state >> 32;
}

/* A 32-bit word has about the first 22 bits in which entries differ. */
static uint64_t word_of_kind(int kind, size_t position) {
    const uint64_t r = random_word();
    switch (kind) {
        case 0: return r;
        case 1: return r % 3 << 62 | r >> 50;                                      /* long runs of ties */
        case 2: return r % 300 << 50 | r >> 50;                                    /* short runs */
        case 3: return r % 2 << 63 | r % 3 << 36 | r >> 60;                        /* three rounds of words */
        case 4: return r % 5 << 32 | position;                                     /* ties that are already in order */
        case 5: return UINT64_MAX - r % 2;                                         /* words like the padding */
        case 6: return r % 4 == 0 ? r : UINT64_MAX - (r >> 44);                    /* ties next to the padding */
        case 7: return ((uint64_t)1 << 63) - 500 + r % 1000;                       /* a narrow range in which every bit differs */
        case 8: return (r % 2 << 63 | (r >> 40) << 32) + (r % 3 << 61) + position; /* gaps, as between floats of both signs */
        case 9: return r % 4000 << 48 | position;                                  /* keys with even low bits, as of bfloat16 */
        case 10: return r % 97 == 0 ? r : ((uint64_t)1 << 62) + (r >> 30);         /* a tight cluster with outliers */
        case 11: return (uint64_t)(position / 3) << 31 | (position % 3 != 1);      /* many short runs with equal entries */
        default: return UINT64_MAX - position;
    }
}

static int compare_words(const void *a, const void *b) {
    const uint64_t left = *(const uint64_t *)a;
    const uint64_t right = *(const uint64_t *)b;
    return (left > right) - (left < right);
}

static void check(const st_cpu_kernels *kernels, int kind, size_t count) {
    static uint64_t input[MAX_WORDS];
    static uint64_t sorted[MAX_WORDS];
    static uint64_t spare[MAX_WORDS];
    static uint64_t guarded[MAX_WORDS + 2 * GUARD_WORDS];
    uint64_t *const words = guarded + GUARD_WORDS;
    const size_t bytes = count * sizeof *words;
    const size_t k = 1 + random_word() % count;
    for (size_t i = 0; i < count + 2 * GUARD_WORDS; i++) guarded[i] = guard;
    for (size_t i = 0; i < count; i++) input[i] = word_of_kind(kind, i);
    qsort(memcpy(sorted, input, bytes), count, sizeof *sorted, compare_words);

    kernels->sort_narrow(memcpy(words, input, bytes), count);
    assert_memory_equal(words, sorted, bytes);
    kernels->sort_first_narrow(memcpy(words, input, bytes), count, k);
    assert_memory_equal(words, sorted, k * sizeof *words);
    kernels->sort_first_apart_narrow(memcpy(words, input, bytes), count, count - k / 4, spare, 1);
    assert_memory_equal(words, sorted, (count - k / 4) * sizeof *words);
    kernels->select_narrow(memcpy(words, input, bytes), count, k);
    assert_true(k == count || words[k - 1] == sorted[k - 1]);
    qsort(words, k, sizeof *words, compare_words);
    qsort(words + k, count - k, sizeof *words, compare_words);
    assert_memory_equal(words, sorted, bytes);
    for (size_t i = 0; i < GUARD_WORDS; i++) assert_true(guarded[i] == guard && words[count + i] == guard);
}

static void test_against_qsort(void **state) {
    static const size_t edges[] = {4, 5, 16, 17, 32, 33, 64, 65, 128, 192, 1023, 1024, 1025, 1536, 2049, 3073, 4096, 4097, MAX_WORDS};
    st_processor processor;
    (void)state;
    st_processor_detect(&processor);
    if (processor.isas >> ST_ISA_SIMD128 == 0) {
        print_message("skipped: this CPU has no vector kernels\n");
        skip();
    }
    for (int isa = ST_ISA_SIMD128; isa <= ST_ISA_AVX512; isa++) {
        st_cpu_kernels kernels;
        if (!(processor.isas >> isa & 1)) continue;
        st_cpu_kernels_fill(processor.isas & ((2U << isa) - 1), &kernels);
        for (size_t count = 1; count <= 1100; count++) check(&kernels, (int)(random_word() % KINDS), count);
        for (size_t i = 0; i < sizeof edges / sizeof edges[0]; i++) {
            for (int kind = 0; kind < KINDS; kind++) check(&kernels, kind, edges[i]);
        }
    }
}

int main(void) {
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_against_qsort)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
