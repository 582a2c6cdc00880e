/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* test_key_encoder.c - keys.h: the encoder against a linear search. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "dirty_host.h"
#include "failing_host.h"
#include "random_elements.h"
#include "spiraltorch/spiraltorch.h"

static st_random generator;

static int64_t below(int64_t end) { return (int64_t)st_random_below(&generator, (uint64_t)end); }

static void expect_error(st_status status, st_status expected, const char *text) {
    assert_int_equal(status, expected);
    if (strstr(st_last_message(), text) == NULL) fail_msg("\"%s\" does not contain \"%s\"", st_last_message(), text);
}

static int is_null(const uint8_t *validity, int64_t bit) { return (validity[bit / 8] >> bit % 8 & 1) == 0; }

enum { KEYS = 500, MAX_KEY = 40, FIRST_BIT = 5 };

/* The same keys in every layout. The buffer has its exact size, so that a sanitizer sees any read beyond it. */
typedef struct strings {
    char *buffer;
    int64_t size, wide[KEYS + 1];
    int32_t narrow[KEYS + 1], views[KEYS][4];
    uint8_t validity[KEYS / 8 + 2];
} strings;

/* Keys are mostly zero bytes, so many differ only in their length or in one byte. fixed_size 0: any size. */
static void make_strings(strings *made, int64_t fixed_size) {
    memset(made, 0, sizeof *made);
    for (int i = 0; i < KEYS; i++) made->wide[i + 1] = made->wide[i] + (fixed_size != 0 ? fixed_size : below(MAX_KEY));
    made->size = made->wide[KEYS];
    made->buffer = malloc((size_t)made->size);
    assert_non_null(made->buffer);
    for (int64_t i = 0; i < made->size; i++) made->buffer[i] = (char)(below(16) == 0 ? 16 + below(2) : 0);
    for (size_t i = 0; i < sizeof made->validity; i++) made->validity[i] = (uint8_t)(below(256) | below(256) | below(256));
    for (int i = 0; i < KEYS; i++) {
        const int32_t size = made->views[i][0] = (int32_t)(made->wide[i + 1] - made->wide[i]);
        made->narrow[i + 1] = (int32_t)made->wide[i + 1];
        made->views[i][3] = made->narrow[i];
        if (size <= 12) memcpy(&made->views[i][1], made->buffer + made->wide[i], (size_t)size);
    }
}

static st_key_column column_of(const strings *keys, int layout, const void *items, int64_t item_size) {
    return (st_key_column){sizeof(st_key_column), layout, KEYS,           items,    item_size, (const void *const *)&keys->buffer,
                           &keys->size,           1,      keys->validity, FIRST_BIT};
}

static int are_equal(const strings *keys, int a, int b) {
    const int nulls = is_null(keys->validity, FIRST_BIT + a) + is_null(keys->validity, FIRST_BIT + b);
    const int64_t size = keys->wide[a + 1] - keys->wide[a];
    if (nulls > 0) return nulls == 2;
    return size == keys->wide[b + 1] - keys->wide[b] &&
           memcmp(keys->buffer + keys->wide[a], keys->buffer + keys->wide[b], (size_t)size) == 0;
}

static void check_codes(st_key_encoder *encoder, const strings *keys, st_key_column column) {
    int32_t codes[KEYS], count = 0;
    assert_int_equal(st_key_encoder_add(encoder, &column, codes), ST_OK);
    for (int i = 0; i < KEYS; i++) {
        const void *key;
        int64_t size;
        int first = 0;
        while (!are_equal(keys, first, i)) first++;
        assert_int_equal(codes[i], first == i ? count++ : codes[first]);
        assert_int_equal(st_key_encoder_key(encoder, codes[i], &key, &size), ST_OK);
        assert_int_equal(key == NULL, is_null(keys->validity, FIRST_BIT + i));
        if (key == NULL) continue;
        assert_int_equal(size, keys->wide[i + 1] - keys->wide[i]);
        assert_memory_equal(key, keys->buffer + keys->wide[i], (size_t)size);
        assert_int_equal(st_key_encoder_find(encoder, keys->buffer + keys->wide[i], size), codes[i]);
    }
    assert_int_equal(st_key_encoder_count(encoder), count);
    assert_int_equal(st_key_encoder_find(encoder, "absent", 6), -1);
    assert_int_equal(st_key_encoder_find(encoder, keys->buffer, -1), -1);
    assert_int_equal(st_key_encoder_find(encoder, NULL, 1), -1);
}

static void test_all_layouts_give_the_same_codes(void **state) {
    (void)state;
    static strings keys;
    st_random_seed(&generator, 1);
    for (int64_t size = 0; size < 35; size++) {
        st_key_encoder *encoder;
        assert_int_equal(st_key_encoder_open(&st_dirty_host, &encoder), ST_OK);
        make_strings(&keys, size % 7 == 0 ? 0 : size);
        check_codes(encoder, &keys, column_of(&keys, ST_KEYS_VIEWS, keys.views, 16));
        check_codes(encoder, &keys, column_of(&keys, ST_KEYS_OFFSETS, keys.narrow, 4));
        check_codes(encoder, &keys, column_of(&keys, ST_KEYS_OFFSETS, keys.wide, 8));
        if (size % 7 != 0) check_codes(encoder, &keys, column_of(&keys, ST_KEYS_FIXED, keys.buffer, size));
        free(keys.buffer);
        st_key_encoder_close(encoder);
    }
}

static void test_corrupt_offsets_and_views_stay_inside_the_buffers(void **state) {
    (void)state;
    static strings keys;
    static const int32_t wrong[] = {-1, INT32_MIN, INT32_MAX, 1 << 20};
    int32_t codes[KEYS];
    st_key_encoder *encoder;
    st_random_seed(&generator, 2);
    assert_int_equal(st_key_encoder_open(&st_dirty_host, &encoder), ST_OK);
    for (int round = 0; round < 48; round++) {
        make_strings(&keys, 20);
        memset(keys.validity, 0xff, sizeof keys.validity);
        keys.narrow[below(KEYS + 1)] = keys.views[below(KEYS)][round % 3 == 0 ? 0 : round % 3 + 1] = wrong[round % 4];
        const st_key_column offsets = column_of(&keys, ST_KEYS_OFFSETS, keys.narrow, 4),
                            views = column_of(&keys, ST_KEYS_VIEWS, keys.views, 16);
        expect_error(st_key_encoder_add(encoder, &offsets, codes), ST_E_ARGUMENT, "outside the buffers");
        expect_error(st_key_encoder_add(encoder, &views, codes), ST_E_ARGUMENT, "outside the buffers");
        st_key_column invalid[5];
        for (int i = 0; i < 5; i++) invalid[i] = round % 2 ? offsets : views;
        invalid[0].buffer_count = round % 2 ? 0 : -1;
        invalid[1].buffers = NULL;
        invalid[2].buffer_sizes = NULL;
        invalid[3].buffer_count = invalid[4].buffer_count = 1;
        invalid[3].buffer_sizes = &(int64_t){-1};
        invalid[4].buffers = &(const void *){NULL};
        for (int i = 0; i < 5; i++) expect_error(st_key_encoder_add(encoder, &invalid[i], codes), ST_E_ARGUMENT, "keys.buffer");
        free(keys.buffer);
    }
    st_key_encoder_close(encoder);
}

static void test_the_empty_key_needs_no_bytes(void **state) {
    (void)state;
    static const void *const buffer = "a";
    const st_key_column column = {sizeof column, ST_KEYS_OFFSETS, 2, (int32_t[]){0, 1, 1}, 4, &buffer, &(int64_t){1}, .buffer_count = 1};
    int32_t codes[2];
    st_key_encoder *encoder;
    assert_int_equal(st_key_encoder_open(&st_dirty_host, &encoder), ST_OK);
    assert_int_equal(st_key_encoder_find(encoder, NULL, 0), -1);
    assert_int_equal(st_key_encoder_add(encoder, &column, codes), ST_OK);
    assert_int_equal(st_key_encoder_find(encoder, NULL, 0), 1);
    st_key_encoder_close(encoder);
}

/* Enough keys for batched lookups, as integers and as keys of 24 bytes. Each allocation fails once. */
static void test_many_keys_with_failing_memory(void **state) {
    (void)state;
    enum { DISTINCT = 18000, LENGTH = 4 * DISTINCT };
    static int64_t keys[LENGTH];
    static int32_t codes[LENGTH];
    for (int64_t i = 0; i < LENGTH; i++) keys[i] = i % DISTINCT << 32;
    for (int64_t words = 1; words <= 3; words += 2) {
        const st_key_column column = {sizeof column, ST_KEYS_FIXED, LENGTH / words, keys, .item_size = 8 * words};
        for (int64_t fail_at = 1, failed = 1; failed; fail_at++) {
            st_failing_host failing;
            st_key_encoder *encoder;
            st_failing_host_open(&failing, fail_at);
            st_status status = st_key_encoder_open(&failing.host, &encoder);
            if (status == ST_OK) status = st_key_encoder_add(encoder, &column, codes);
            failed = failing.failures > 0;
            assert_int_equal(status, failed ? ST_E_MEMORY : ST_OK);
            for (int64_t i = 0; !failed && i < column.length; i++) assert_int_equal(codes[i], i % (DISTINCT / words));
            st_key_encoder_close(encoder);
            assert_true(st_failing_host_close(&failing));
        }
    }
}

/* The host fills new memory with the bytes of the last key, which must not be mistaken for a cached one. */
static void test_the_cache_starts_empty_for_each_column(void **state) {
    (void)state;
    enum { LENGTH = 70000 };
    static uint64_t items[LENGTH];
    static int32_t codes[LENGTH];
    st_failing_host filling;
    st_key_encoder *encoder;
    st_key_column column = {sizeof column, ST_KEYS_FIXED, 1, "earlier", .item_size = 8};
    st_failing_host_open(&filling, 0);
    assert_int_equal(st_key_encoder_open(&filling.host, &encoder), ST_OK);
    assert_int_equal(st_key_encoder_add(encoder, &column, codes), ST_OK);
    items[LENGTH - 1] = UINT64_C(0xcdcdcdcdcdcdcdcd);
    column.length = LENGTH;
    column.items = items;
    assert_int_equal(st_key_encoder_add(encoder, &column, codes), ST_OK);
    assert_true(codes[0] == 1 && codes[LENGTH - 1] == 2);
    st_key_encoder_close(encoder);
    assert_true(st_failing_host_close(&filling));
}

/*
 * Long columns with few keys go through a cache, in which some of these collide. The second column starts with a key whose code is not 0,
 * and has more keys than the cache holds.
 */
static void test_long_columns_match_their_short_pieces(void **state) {
    (void)state;
    enum { FEW = 2000, DISTINCT = 40000, LENGTH = 70000, PIECE = 1000 };
    static uint64_t distinct[DISTINCT];
    static char items[LENGTH * 8];
    static int32_t codes[LENGTH], expected[LENGTH];
    st_random_seed(&generator, 4);
    for (int i = 0; i < DISTINCT; i++) distinct[i] = (uint64_t)(i < 2 ? i : below(INT64_MAX));
    for (int64_t size = 1; size <= 8; size *= 2) {
        st_key_encoder *at_once, *by_pieces;
        assert_int_equal(st_key_encoder_open(&st_dirty_host, &at_once), ST_OK);
        assert_int_equal(st_key_encoder_open(&st_dirty_host, &by_pieces), ST_OK);
        for (int64_t keys = FEW; keys <= DISTINCT; keys += DISTINCT - FEW) {
            st_key_column column = {sizeof column, ST_KEYS_FIXED, LENGTH, items, .item_size = size};
            for (int64_t i = 0; i < LENGTH; i++) memcpy(items + i * size, &distinct[below(keys)], (size_t)size);
            assert_int_equal(st_key_encoder_add(at_once, &column, codes), ST_OK);
            column.length = PIECE;
            for (int64_t first = 0; first < LENGTH; first += PIECE) {
                column.items = items + first * size;
                assert_int_equal(st_key_encoder_add(by_pieces, &column, expected + first), ST_OK);
            }
            assert_memory_equal(codes, expected, sizeof codes);
        }
        st_key_encoder_close(at_once);
        st_key_encoder_close(by_pieces);
    }
}

int main(void) {
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_all_layouts_give_the_same_codes),
                                       cmocka_unit_test(test_corrupt_offsets_and_views_stay_inside_the_buffers),
                                       cmocka_unit_test(test_the_empty_key_needs_no_bytes),
                                       cmocka_unit_test(test_many_keys_with_failing_memory),
                                       cmocka_unit_test(test_the_cache_starts_empty_for_each_column),
                                       cmocka_unit_test(test_long_columns_match_their_short_pieces)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
