/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* test_learned_line.c - learned rules are valid SpiralK, read back what they were, and nothing else is taken for one. */
#include <locale.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "base/splitmix.h"
#include "device/choice_fields.h"
#include "spiralk/learned_line.h"
#include "spiraltorch/spiralk.h"

static const char example[] =
    "soft(mk, 1, 0.31, topk && eb == 4 && threads == 2 && band(r, 5, 8) && band(c, 32769, 65536) && band(k, 33, 64) "
    "&& device(\"cpu AMD EPYC avx2 6234171a06641f00\") && mkd == 6 && kl == 2) "
    "# learned 2026-12-21T10:15:00Z n 21 gain 0.22 e 143";

static void a_known_line(void **state) {
    (void)state;
    st_learned_line line;
    assert_true(st_learned_read(example, strlen(example), &line));
    assert_int_equal(line.bucket.kind, ST_TOPK);
    assert_int_equal(line.bucket.bytes, 4);
    assert_int_equal(line.bucket.threads, 2);
    assert_int_equal(line.bucket.rows, 3);
    assert_int_equal(line.bucket.cols, 16);
    assert_int_equal(line.bucket.kept, 6);
    assert_string_equal(line.bucket.device, "cpu AMD EPYC avx2 6234171a06641f00");
    assert_int_equal(line.choice.mk, 1);
    assert_int_equal(line.choice.mkd, 6);
    assert_int_equal(line.choice.kl, 2);
    assert_int_equal(line.fields, 1 << ST_FIELD_MK | 1 << ST_FIELD_MKD | 1 << ST_FIELD_KL);
    assert_int_equal(line.weight, 31);
    assert_int_equal(line.learned, 1797848100);
    assert_int_equal(line.pairs, 21);
    assert_true(line.gain == 0.22 && line.bet == 143);
}

static void a_line_of_transforms(void **state) {
    (void)state;
    static const char text[] = "soft(tile_cols, 2048, 0.31, fft && eb == 8 && threads == 1 && band(r, 1, 1) && band(c, 8193, 16384) "
                               "&& device(\"cpu x\") && radix == 4) # learned 2026-12-21T10:15:00Z n 21 gain 0.22 e 143";
    st_learned_line line;
    assert_true(st_learned_read(text, strlen(text), &line));
    assert_int_equal(line.bucket.kind, ST_FFT);
    assert_int_equal(line.bucket.cols, 14);
    assert_int_equal(line.bucket.kept, 0);
    assert_int_equal(line.choice.tile_cols, 2048);
}

static st_learned_line random_line(uint64_t *random) {
    st_learned_line line;
    memset(&line, 0, sizeof line);
    line.bucket.kind = 1 + (int32_t)(st_random_bits(random) % 5);
    line.bucket.bytes = 1 << st_random_bits(random) % 4;
    line.bucket.threads = 1 + (int32_t)(st_random_bits(random) % 4096);
    line.bucket.rows = (int32_t)(st_random_bits(random) % 32);
    line.bucket.cols = (int32_t)(st_random_bits(random) % 60);
    line.bucket.kept = line.bucket.kind == ST_FFT ? 0 : (int32_t)(st_random_bits(random) % 60);
    if (st_random_bits(random) & 1) memcpy(line.bucket.device, "cpu a 'b' c 0", sizeof "cpu a 'b' c 0");
    while (line.fields == 0) line.fields = (uint32_t)(st_random_bits(random) & st_random_bits(random)) & ((1u << ST_FIELDS) - 1);
    for (int32_t field = 0; field < ST_FIELDS; field++)
        if (line.fields >> field & 1)
            st_choice_set(&line.choice, field, (int32_t)(st_random_bits(random) % (uint64_t)(st_choice_field_at(field)->high + 1)));
    line.weight = (int32_t)(st_random_bits(random) % 1000);
    line.learned = 1 + (int64_t)(st_random_bits(random) % 4000000000u);
    line.undone = st_random_bits(random) & 1 ? line.learned + 7 : 0;
    line.pairs = (int64_t)(st_random_bits(random) % 100000);
    line.gain = (double)(st_random_bits(random) % 200) / 100;
    line.bet = (double)(st_random_bits(random) % 1000);
    return line;
}

static void lines_come_back_as_they_were(void **state) {
    (void)state;
    uint64_t random = 1;
    for (int i = 0; i < 3000; i++) {
        const st_learned_line line = random_line(&random);
        char text[ST_LEARNED_BYTES];
        st_learned_line again;
        st_spiralk_error error = {.struct_size = sizeof error};
        st_spiralk *program = NULL;
        const size_t length = st_learned_write(&line, text);
        assert_int_equal(length, strlen(text));
        assert_true(st_learned_read(text, length, &again));
        assert_memory_equal(&again.bucket, &line.bucket, sizeof line.bucket);
        assert_memory_equal(&again.choice, &line.choice, sizeof line.choice);
        assert_int_equal(again.fields, line.fields);
        assert_int_equal(again.weight, line.weight);
        assert_int_equal(again.learned, line.learned);
        assert_int_equal(again.undone, line.undone);
        const st_status status = st_spiralk_compile(NULL, text, length, &program, &error);
        if (line.undone == 0) assert_int_equal(status, ST_OK);
        st_spiralk_free(program);
    }
}

/* A person who changes a line has made it a rule of their own. */
static void changed_lines_are_not_learned_ones(void **state) {
    (void)state;
    const size_t length = strlen(example);
    char text[sizeof example];
    st_learned_line line;
    for (size_t i = 0; i < length; i++) {
        memcpy(text, example, sizeof text);
        text[i] = text[i] == '~' ? '!' : '~';
        const int in_device = i >= (size_t)(strstr(example, "cpu") - example) && i < (size_t)(strstr(example, "\") && mkd") - example);
        assert_int_equal(st_learned_read(text, length, &line), in_device);
        /* Cut short, the last number may be another one. */
        if (i < length - 2) assert_false(st_learned_read(example, i, &line));
    }
    assert_false(st_learned_read("", 0, &line));
}

static void octaves(void **state) {
    (void)state;
    const int64_t sizes[] = {0, 1, 2, 3, 4, 5, 8, 9, 65536, 65537, INT64_MAX};
    const int32_t wanted[] = {0, 0, 1, 2, 2, 3, 3, 4, 16, 17, 63};
    for (size_t i = 0; i < sizeof sizes / sizeof sizes[0]; i++) assert_int_equal(st_octave(sizes[i]), wanted[i]);
}

static void a_decimal_comma_changes_nothing(void **state) {
    (void)state;
    st_learned_line line;
    if (setlocale(LC_ALL, "de_DE.UTF-8") == NULL && setlocale(LC_ALL, "fr_FR.UTF-8") == NULL) {
        print_message("skipped: no locale with a decimal comma is installed here\n");
        skip();
    }
    const int is_read = st_learned_read(example, strlen(example), &line); /* which writes it again, and compares */
    setlocale(LC_ALL, "C");
    assert_true(is_read);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_known_line),
        cmocka_unit_test(a_line_of_transforms),
        cmocka_unit_test(lines_come_back_as_they_were),
        cmocka_unit_test(changed_lines_are_not_learned_ones),
        cmocka_unit_test(octaves),
        cmocka_unit_test(a_decimal_comma_changes_nothing),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
