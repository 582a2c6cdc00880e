/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* test_cells.c - what a field of a table says: numbers, missing words, separators, units, dates. */
#include <math.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "delimited/cells.h"
#include "spiraltorch/delimited.h"

/* NaN and the sign of zero count here. */
static int are_same(double a, double b) {
    uint64_t left, right;
    memcpy(&left, &a, sizeof left);
    memcpy(&right, &b, sizeof right);
    return left == right;
}

/* Whatever stands behind a cell must not matter: here digits, the worst of it. */
static int read_cell(const st_cell_rules *rules, const char *text, double *value, uint32_t *rest) {
    char padded[128];
    const size_t length = strlen(text);
    assert_true(length + ST_CELL_SLACK <= sizeof padded);
    for (size_t i = 0; i < sizeof padded; i++) padded[i] = i < length ? text[i] : '7';
    return st_cell_read(rules, padded, length, value, rest);
}

struct row {
    const char *text;
    int64_t kind;
    double value;
    uint32_t rest;
};

static void check_rows(const st_cell_rules *rules, const struct row *rows, size_t count) {
    for (size_t i = 0; i < count; i++) {
        double value = 42;
        uint32_t rest = 43;
        const int kind = read_cell(rules, rows[i].text, &value, &rest);
        if (kind != rows[i].kind) fail_msg("\"%s\" is of kind %d, not %d", rows[i].text, kind, (int)rows[i].kind);
        if (kind != ST_CELL_NUMBER) continue;
        if (!are_same(value, rows[i].value) || rest != rows[i].rest)
            fail_msg("\"%s\" is %.17g + %u, not %.17g + %u", rows[i].text, value, rest, rows[i].value, rows[i].rest);
    }
}

#define CHECK(rules, rows) check_rows(rules, rows, sizeof(rows) / sizeof(rows)[0])

static const double infinite = (double)INFINITY;

static void plain_numbers(void **state) {
    (void)state;
    static const st_cell_rules rules = {ST_CELLS_NUMBERS, '.', 0, 0, 0, 0, NULL};
    const struct row rows[] = {
        {"0", 0, 0, 0},
        {"-0", 0, -0.0, 0},
        {"7", 0, 7, 0},
        {" 12.50\t", 0, 12.5, 0},
        {"-.5", 0, -0.5, 0},
        {"+5.", 0, 5, 0},
        {"1e3", 0, 1000, 0},
        {"12345678", 0, 12345678, 0},
        {"123456789.123456789", 0, 123456789.123456789, 0},
        {"0.30000000000000004", 0, 0.30000000000000004, 0},
        {"00000000000000000000012", 0, 12, 0},
        {"inf", 0, infinite, 0},
        {"-Infinity", 0, -infinite, 0},
        {"", ST_CELL_MISSING, 0, 0},
        {"  ", ST_CELL_MISSING, 0, 0},
        {"NA", ST_CELL_MISSING, 0, 0},
        {" N/A ", ST_CELL_MISSING, 0, 0},
        {"#N/A", ST_CELL_MISSING, 0, 0},
        {"NULL", ST_CELL_MISSING, 0, 0},
        {"null", ST_CELL_MISSING, 0, 0},
        {"None", ST_CELL_MISSING, 0, 0},
        {"\\N", ST_CELL_MISSING, 0, 0},
        {"none", ST_CELL_TEXT, 0, 0},
        {"n/a", ST_CELL_MISSING, 0, 0},
        {"<NA>", ST_CELL_MISSING, 0, 0},
        {"-", ST_CELL_MISSING, 0, 0},
        {" -- ", ST_CELL_MISSING, 0, 0},
        {".", ST_CELL_MISSING, 0, 0},
        {"#DIV/0!", ST_CELL_MISSING, 0, 0},
        {"-------", ST_CELL_MISSING, 0, 0},
        {"--5", ST_CELL_TEXT, 0, 0},
        {"4.0K", ST_CELL_TEXT, 0, 0},
        {"1.2.3", ST_CELL_TEXT, 0, 0},
        {"1 234", ST_CELL_TEXT, 0, 0},
        {"2024-05-06", ST_CELL_TEXT, 0, 0},
        {"x", ST_CELL_TEXT, 0, 0},
        {"1,234", ST_CELL_AMBIGUOUS, 0, 0},
        {"-12,345", ST_CELL_AMBIGUOUS, 0, 0},
        {"1,234.5", 0, 1234.5, 0},
        {"1,234,567.25", 0, 1234567.25, 0},
        {"1,234,567", ST_CELL_TEXT, 0, 0},
        {"12,34.5", ST_CELL_TEXT, 0, 0},
        {"1,5", ST_CELL_TEXT, 0, 0},
        {"0,123", ST_CELL_TEXT, 0, 0},
        {"1234,567", ST_CELL_TEXT, 0, 0},
        {"1\xc2\xa0"
         "234.5",
         0, 1234.5, 0},
    };
    CHECK(&rules, rows);
    double value = 0;
    uint32_t rest = 1;
    assert_int_equal(read_cell(&rules, "NaN", &value, &rest), ST_CELL_NUMBER);
    assert_true(isnan(value) && rest == 0);
}

static void measured_numbers(void **state) {
    (void)state;
    const st_cell_rules percent = {ST_CELLS_NUMBERS, '.', 0, '%', 0, 0, NULL}, dollar = {ST_CELLS_NUMBERS, '.', ',', '$', 0, 0, NULL};
    const st_cell_rules euro = {ST_CELLS_NUMBERS, ',', '.', 0xe282ac, 0, 0, NULL},
                        code = {ST_CELLS_NUMBERS, '.', 0, 'E' << 16 | 'U' << 8 | 'R', 0, 0, NULL};
    static const struct row percents[] = {{"12.5%", 0, 12.5, 0},
                                          {"-3 %", 0, -3, 0},
                                          {"7", 0, 7, 0},
                                          {"9007199254740993%", 0, 0x1p53, 1},
                                          {"$5", ST_CELL_TEXT, 0, 0},
                                          {"%", ST_CELL_TEXT, 0, 0},
                                          {"1,234%", ST_CELL_AMBIGUOUS, 0, 0}};
    static const struct row dollars[] = {{"$1,234.50", 0, 1234.5, 0}, {"-$45.10", 0, -45.1, 0},       {"$-45.10", 0, -45.1, 0},
                                         {"$ .5", 0, 0.5, 0},         {"--$5", ST_CELL_TEXT, 0, 0},   {"-$-5", ST_CELL_TEXT, 0, 0},
                                         {"5%", ST_CELL_TEXT, 0, 0},  {"$5 EUR", ST_CELL_TEXT, 0, 0}, {"$", ST_CELL_TEXT, 0, 0}};
    static const struct row euros[] = {{"1.234,50 \u20ac", 0, 1234.5, 0}, {"\u2212\u20ac\u00a07,5", 0, -7.5, 0}, {"-7", 0, -7, 0}};
    static const struct row codes[] = {{"EUR 12", 0, 12, 0}, {"12 EUR", 0, 12, 0}, {"12 USD", ST_CELL_TEXT, 0, 0}};
    static const struct row none[] = {{"\u22125", 0, -5, 0}, {"5%", ST_CELL_TEXT, 0, 0}, {"41ms", ST_CELL_TEXT, 0, 0}};
    const st_cell_rules plain = {ST_CELLS_NUMBERS, '.', 0, 0, 0, 0, NULL};
    CHECK(&percent, percents);
    CHECK(&dollar, dollars);
    CHECK(&euro, euros);
    CHECK(&code, codes);
    CHECK(&plain, none);
}

static void large_integers(void **state) {
    (void)state;
    static const st_cell_rules rules = {ST_CELLS_NUMBERS, '.', 0, 0, 0, 0, NULL};
    static const struct row rows[] = {
        {"9007199254740992", 0, 0x1p53, 0},
        {"9007199254740993", 0, 0x1p53, 1},
        {"-9007199254740993", 0, -0x1p53 - 2, 1},
        {"740245381351497735", 0, 740245381351497728.0, 7},
        {"9223372036854775807", 0, 0x1p63 - 1024, 1023},
        {"-9223372036854775807", 0, -0x1p63, 1},
        {"-9223372036854775808", 0, -0x1p63, 0},
        {"-9223372036854775809", 0, -0x1p63, 0}, /* beyond 64 bits: the nearest double */
        {"18446744073709551615", 0, 0x1p64 - 2048, 2047},
        {"18446744073709551616", 0, 0x1p64, 0},
        {"9007199254740993.0", 0, 0x1p53, 1},
        {"9007199254740993.0000000000000000", 0, 0x1p53, 1},
        {"9007199254740992.5", 0, 0x1p53, 0},
        {"9007199254740992.51", 0, 0x1p53, 1},
        {"9007199254740993.5", 0, 0x1p53 + 2, 0},
        {"-740245381351497735.2", 0, -740245381351497856.0, 121},
        {"1.2345678901234568e+18", 0, 1.2345678901234568e+18, 0}, /* as programs write doubles */
    };
    CHECK(&rules, rows);
    for (size_t i = 0; i < 4; i++) {
        char text[32];
        st_format_exact(rows[i].value, rows[i].rest, text);
        assert_string_equal(text, rows[i].text);
    }
}

static void separators(void **state) {
    (void)state;
    static const st_cell_rules english = {ST_CELLS_NUMBERS, '.', ',', 0, 0, 0, NULL}, german = {ST_CELLS_NUMBERS, ',', '.', 0, 0, 0, NULL};
    static const st_cell_rules comma = {ST_CELLS_NUMBERS, ',', 0, 0, 0, 0, NULL}, french = {ST_CELLS_NUMBERS, ',', ' ', 0, 0, 0, NULL};
    static const st_cell_rules swiss = {ST_CELLS_NUMBERS, '.', '\'', 0, 0, 0, NULL};
    const struct row in_english[] = {
        {"1,234", 0, 1234, 0},
        {"-1,234,567.25", 0, -1234567.25, 0},
        {"999", 0, 999, 0},
        {"1234.5", 0, 1234.5, 0},
        {"740,245,381,351,497,735", 0, 740245381351497728.0, 7},
        {"1,234e2", 0, 123400, 0},
        {"12,34", ST_CELL_TEXT, 0, 0},
        {"1234,567", ST_CELL_TEXT, 0, 0},
        {"1,,234", ST_CELL_TEXT, 0, 0},
        {",234", ST_CELL_TEXT, 0, 0},
        {"1,234,", ST_CELL_TEXT, 0, 0},
        {"0,123", ST_CELL_TEXT, 0, 0},
        {"1.234,567", ST_CELL_TEXT, 0, 0},
    };
    const struct row in_german[] = {{"1.234,5", 0, 1234.5, 0},   {"3,75", 0, 3.75, 0},    {"1.234", 0, 1234, 0},
                                    {"1.234e-01", 0, 0.1234, 0}, {"-1.5E3", 0, -1500, 0}, {"1.5", ST_CELL_TEXT, 0, 0}};
    const struct row with_comma[] = {{"3,75", 0, 3.75, 0},
                                     {"1,234", 0, 1.234, 0},
                                     {"0,30000000000000000000004", 0, 0.3, 0},
                                     {"1,5e-300", 0, 1.5e-300, 0},
                                     {"1.234", ST_CELL_AMBIGUOUS, 0, 0},
                                     {"1.5", ST_CELL_TEXT, 0, 0}};
    const struct row in_french[] = {{"1 234,5", 0, 1234.5, 0},
                                    {"1\xc2\xa0"
                                     "234\xe2\x80\xaf"
                                     "567",
                                     0, 1234567, 0},
                                    {"12\xa0"
                                     "345,5",
                                     0, 12345.5, 0},
                                    {"12 34", ST_CELL_TEXT, 0, 0}};
    const struct row in_swiss[] = {{"1'234.5", 0, 1234.5, 0},
                                   {"1\xe2\x80\x99"
                                    "234",
                                    0, 1234, 0}};
    CHECK(&english, in_english);
    CHECK(&german, in_german);
    CHECK(&comma, with_comma);
    CHECK(&french, in_french);
    CHECK(&swiss, in_swiss);
}

static void sizes(void **state) {
    (void)state;
    static const st_cell_rules rules = {ST_CELLS_UNITS, '.', 0, 0, 0, 0, NULL}, commas = {ST_CELLS_UNITS, ',', 0, 0, 0, 0, NULL};
    static const struct row rows[] = {
        {"4.0K", 0, 4096, 0},
        {"12MiB", 0, 12 * 1048576.0, 0},
        {"12 MiB", 0, 12 * 1048576.0, 0},
        {"15Gi", 0, 15 * 1073741824.0, 0},
        {"1.1G", 0, 1.1 * 1073741824.0, 0},
        {"72.8MB", 0, 72800000, 0},
        {"1.2kB", 0, 1200, 0},
        {"1KB", 0, 1000, 0},
        {"4.1k", 0, 4100, 0},
        {"0B", 0, 0, 0},
        {"512B", 0, 512, 0},
        {"512", 0, 512, 0},
        {"1T", 0, 0x1p40, 0},
        {"1PB", 0, 1e15, 0},
        {"2EiB", 0, 0x1p61, 0},
        {"9007199254740993B", 0, 0x1p53, 1},
        {"9007199254740.993KB", 0, 0x1p53, 0},
        {"20E", 0, 20 * 0x1p60, 0},
        {"1e3", 0, 1000, 0},
        {"-1.5K", 0, -1536, 0},
        {"K", ST_CELL_TEXT, 0, 0},
        {"B", ST_CELL_TEXT, 0, 0},
        {"4iB", ST_CELL_TEXT, 0, 0},
        {"4i", ST_CELL_TEXT, 0, 0},
        {"560m", 0, 560 * 1048576.0, 0},
        {"1.5g", 0, 1.5 * 1073741824.0, 0},
        {"5mB", ST_CELL_TEXT, 0, 0},
        {"4KK", ST_CELL_TEXT, 0, 0},
        {"1e3K", ST_CELL_TEXT, 0, 0},
        {"", ST_CELL_MISSING, 0, 0},
    };
    static const struct row in_german[] = {{"4,5K", 0, 4608, 0}, {"4,5KB", 0, 4500, 0}, {"4.5K", ST_CELL_TEXT, 0, 0}};
    CHECK(&rules, rows);
    CHECK(&commas, in_german);
}

static void dates(void **state) {
    (void)state;
    static const st_cell_rules rules = {ST_CELLS_DATES, '.', 0, 0, 0, 0, NULL};
    static const struct row rows[] = {
        {"1970-01-01", 0, 0, 0},
        {"2024-02-29", 0, 1709164800, 0},
        {"20240229", 0, 1709164800, 0},
        {"2024-02", 0, 1706745600, 0},
        {"2024-05-06T07:08:09Z", 0, 1714979289, 0},
        {"2024-05-06 07:08:09", 0, 1714979289, 0},
        {"2024-05-06 07:08", 0, 1714979280, 0},
        {"20240506T070809Z", 0, 1714979289, 0},
        {"2024-05-06T07:08:09.25+02:00", 0, 1714972089, 250000000},
        {"2024-05-06 07:08:09,123 -0530", 0, 1714999089, 123000000},
        {"2024-05-06T07:08:09.123456789000+02", 0, 1714972089, 123456789},
        {"2024-05-06 07:08:09 UTC", 0, 1714979289, 0},
        {"2024-05-06T07:08:09GMT", 0, 1714979289, 0},
        {"1969-12-31T23:59:59.5Z", 0, -1, 500000000},
        {"0001-01-01", 0, -62135596800, 0},
        {"9999-12-31T23:59:59.999999999", 0, 253402300799, 999999999},
        {"2016-12-31T23:59:60Z", 0, 1483228800, 0},
        {"2016-12-31T24:00", 0, 1483228800, 0},
        {"NA", ST_CELL_MISSING, 0, 0},
        {"2023-02-29", ST_CELL_TEXT, 0, 0},
        {"1900-02-29", ST_CELL_TEXT, 0, 0},
        {"2024-13-01", ST_CELL_TEXT, 0, 0},
        {"0000-01-01", ST_CELL_TEXT, 0, 0},
        {"2024", ST_CELL_TEXT, 0, 0},
        {"2024-05-06T24:01", ST_CELL_TEXT, 0, 0},
        {"2024-05-06T07:08:09.", ST_CELL_TEXT, 0, 0},
        {"2024-05-06T07:08:09.1234567891", ST_CELL_TEXT, 0, 0}, /* would be rounded */
        {"2024-05-06T07:08:09 CET", 0, 1714975689, 0},
        {"2024-05-06T07:08:09 CST", ST_CELL_TEXT, 0, 0},
        {"2024-05-06T07:08:09 IST", ST_CELL_TEXT, 0, 0},
        {"2024-05-06T07:08:09+2", ST_CELL_TEXT, 0, 0},
        /* as others write them */
        {"2024/05/06", 0, 1714953600, 0},
        {"2024-5-6", 0, 1714953600, 0},
        {"2024/5/6 7:08", 0, 1714979280, 0},
        {"06-May-2024", 0, 1714953600, 0},
        {"6 may 2024 07:08:09", 0, 1714979289, 0},
        {"06/September/2024", 0, 1725580800, 0},
        {"[10/Oct/2000:13:55:36 -0700]", 0, 971211336, 0},
        {"10/Oct/2000:13:55:36.5", 0, 971186136, 500000000},
        {"13/06/2024", 0, 1718236800, 0},
        {"06/13/2024", 0, 1718236800, 0},
        {"05/05/2024", 0, 1714867200, 0},
        {"05/06/2024", ST_CELL_AMBIGUOUS, 0, 0},
        {"06.05.2024", ST_CELL_AMBIGUOUS, 0, 0},
        {"13/13/2024", ST_CELL_TEXT, 0, 0},
        {"31-Feb-2024", ST_CELL_TEXT, 0, 0},
        {"06-Mai-2024", ST_CELL_TEXT, 0, 0},
        {"05/06-2024", ST_CELL_TEXT, 0, 0},
        {"05/06/24", ST_CELL_AMBIGUOUS, 0, 0},
        {"24-05-06", ST_CELL_AMBIGUOUS, 0, 0},
        {"May 6", ST_CELL_TEXT, 0, 0},
        {"May 6, 2024", 0, 1714953600, 0},
        {"2024-05-06 13:05 PM", ST_CELL_TEXT, 0, 0},
        {"2024-05-06 07:08:09:12", ST_CELL_TEXT, 0, 0},
        {"5 6 2024", ST_CELL_TEXT, 0, 0},
        {"2024/13/01", ST_CELL_TEXT, 0, 0},
        {"1.2.3.4", ST_CELL_TEXT, 0, 0},
    };
    CHECK(&rules, rows);
    const st_cell_rules day_first = {ST_CELLS_DATES, '.', 0, 0, ST_DAY_FIRST, 0, NULL},
                        month_first = {ST_CELLS_DATES, '.', 0, 0, ST_MONTH_FIRST, 0, NULL};
    static const struct row days[] = {
        {"05/06/2024", 0, 1717545600, 0}, {"06/13/2024", ST_CELL_TEXT, 0, 0}, {"2024/05/06", 0, 1714953600, 0}};
    static const struct row months[] = {{"05/06/2024", 0, 1714953600, 0}, {"13/06/2024", ST_CELL_TEXT, 0, 0}};
    CHECK(&day_first, days);
    CHECK(&month_first, months);
}

static void dates_are_written(void **state) {
    (void)state;
    static const st_cell_rules rules = {ST_CELLS_DATES, '.', 0, 0, 0, 0, NULL};
    static const char *const texts[] = {"1970-01-01",           "2024-02-29",
                                        "2024-05-06T07:08:09Z", "1969-12-31T23:59:59.5Z",
                                        "0001-01-01",           "9999-12-31T23:59:59.999999999Z",
                                        "1600-03-01",           "2000-12-31T00:00:00.000001Z"};
    char text[32];
    double value;
    uint32_t rest;
    for (size_t i = 0; i < sizeof texts / sizeof texts[0]; i++) {
        assert_int_equal(read_cell(&rules, texts[i], &value, &rest), ST_CELL_NUMBER);
        assert_int_equal(st_format_date(value, rest, text), strlen(texts[i]));
        assert_string_equal(text, texts[i]);
    }
    for (int64_t day = -719162; day < 2932897; day += 7) { /* through all years: read back as the same day */
        st_format_date((double)day * 86400, 0, text);
        assert_int_equal(read_cell(&rules, text, &value, &rest), ST_CELL_NUMBER);
        assert_true(value == (double)day * 86400 && rest == 0);
    }
    assert_int_equal(st_format_date(86399.75, 0, text), 23);
    assert_string_equal(text, "1970-01-01T23:59:59.75Z");
    st_format_date(86399.5, 500000000, text);
    assert_string_equal(text, "1970-01-02");
    st_format_date(1e300, 0, text);
    assert_string_equal(text, "1e+300");
    st_format_date((double)NAN, 0, text);
    assert_string_equal(text, "nan");
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(plain_numbers),
        cmocka_unit_test(measured_numbers),
        cmocka_unit_test(large_integers),
        cmocka_unit_test(separators),
        cmocka_unit_test(sizes),
        cmocka_unit_test(dates),
        cmocka_unit_test(dates_are_written),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
