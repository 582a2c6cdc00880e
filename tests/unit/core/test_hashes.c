/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* test_hashes.c - known values of SplitMix64 and FNV-1a, on which seeded results, stored checksums and mesh messages depend. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/fnv.h"
#include "base/splitmix.h"

static void test_splitmix(void **state) {
    (void)state;
    static const uint64_t expected[] = {0xe220a8397b1dcdafU, 0x6e789e6aa1b965f4U, 0x06c45d188009454fU};
    uint64_t generator = 0;
    for (uint64_t i = 0; i < 3; i++) {
        assert_int_equal(st_random_bits(&generator), expected[i]);
        assert_int_equal(st_random_bits_at(0, i), expected[i]);
    }
}

static void test_fnv(void **state) {
    (void)state;
    assert_int_equal(st_fnv32("foobar", 6), 0xbf9cf968U);
    assert_int_equal(st_fnv64("foobar", 6), 0x85944171f73967e8U);
    assert_int_equal(st_fnv64_extend(st_fnv64("foo", 3), "bar", 3), 0x85944171f73967e8U);
    assert_int_equal(st_fnv32("\xff", 1), 0x7a0b824eU); /* bytes are unsigned */
    assert_int_equal(st_fnv64("\xff", 1), 0xaf64724c8602eb6eU);
}

int main(void) {
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_splitmix), cmocka_unit_test(test_fnv)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
