/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* test_scan.c - the text scanner of every instruction set: its marks, its count of lines, and the numbers of its fast loop. */
#include <math.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "base/memory.h"
#include "delimited/text_chunk.h"
#include "temporary_file.h"

static st_isa isas[ST_ISA_AVX512 + 1];
static int isa_count;
static uint64_t seed = 20270105;

static uint32_t draw(uint32_t below) {
    seed = seed * 6364136223846793005u + 1442695040888963407u;
    return (uint32_t)(seed >> 33) % below;
}

static uint64_t draw_bits(int count) { return ((uint64_t)draw(1 << 30) << 30 | draw(1 << 30)) >> (60 - count); }

/* ---- numbers ---- */

/*
 * Runs the fast loop on one cell, and returns whether it took it. The cell starts a buffer that has exactly the required slack, filled with
 * characters that would change the number if they counted. If `has_next` is set, another field follows.
 */
static int read_fast(st_isa isa, const char *cell, char point, st_doubt_set watched, int has_next, double *value, uint32_t *rest) {
    const uint32_t length = (uint32_t)strlen(cell), marks[] = {UINT32_MAX, length, length + 1}, ends[] = {0, 1 + (uint32_t)has_next};
    const size_t size = ST_SCAN_SLACK + length + 1 + ST_SCAN_SLACK;
    char *buffer = malloc(size);
    assert_non_null(buffer);
    memset(buffer, "9.,-"[draw(4)], size);
    memcpy(buffer + ST_SCAN_SLACK, cell, length + 1);
    buffer[ST_SCAN_SLACK + length] = '\n';

    const st_cell_rules rules = {.cells = ST_CELLS_NUMBERS, .decimal = point};
    int64_t record;
    uint32_t row;
    st_column column = {.cells = &rules, .marks = marks, .ends = ends, .fields = ends[1], .watched = watched, .records = &record};
    column.values = value;
    column.rests = rest;
    column.rows = &row;
    const size_t rows = st_scan_kernels_for(isa)->read_numbers(&column, buffer + ST_SCAN_SLACK, 0, 1);
    free(buffer);
    return rows == 1;
}

/* Checks a decimal with a point, also with a comma instead, and both in quotes. */
static void check_number(const char *text) {
    /* From 2^53 on, a cell is an exact integer in two parts, which strtod cannot give. */
    double wanted = strtod(text, NULL);
    uint32_t wanted_rest = 0;
    const st_cell_rules rules = {.cells = ST_CELLS_NUMBERS, .decimal = '.'};
    char padded[64 + ST_CELL_SLACK] = "";
    memcpy(padded, text, strlen(text) + 1);
    if (fabs(wanted) >= 0x1p53) assert_int_equal(st_cell_read_any(&rules, padded, strlen(text), &wanted, &wanted_rest), ST_CELL_NUMBER);

    for (int form = 0; form < 4; form++) {
        const int is_quoted = form & 1;
        const char point = form & 2 ? ',' : '.';
        char cell[64];
        snprintf(cell, sizeof cell, is_quoted ? "\"%s\"" : "%s", text);
        if (strchr(cell, '.') != NULL) *strchr(cell, '.') = point;
        for (int i = 0; i < isa_count; i++) {
            double value = -1;
            uint32_t rest = 1;
            const int is_taken = read_fast(isas[i], cell, point, 0, 0, &value, &rest);
            if (!is_taken && is_quoted) continue;
            if (!is_taken || value != wanted || !signbit(value) != !signbit(wanted) || rest != wanted_rest)
                fail_msg("isa %d reads %s as %a and %u, not %a and %u", isas[i], cell, value, rest, wanted, wanted_rest);
        }
    }
}

static void drawn_decimals_agree_with_strtod(void **state) {
    (void)state;
    for (int i = 0; i < 20000; i++) {
        const uint32_t significant = draw(2) ? 15 + draw(7) : draw(34), zeros = significant == 0 || draw(3) == 0 ? 1 + draw(13) : 0;
        const uint32_t count = zeros + significant, point = draw(count + 3), are_nines = draw(16) == 0;
        char text[64], *at = text;
        if (draw(2)) *at++ = '-';
        for (uint32_t place = 0; place <= count; place++) {
            if (place == point) *at++ = '.';
            const uint32_t digit = are_nines ? 9 : draw(10);
            if (place < count) *at++ = (char)('0' + (place < zeros ? 0 : digit));
        }
        *at = '\0';
        check_number(text);
    }
}

/* An odd number of 54 bits, divided by 2^places, is halfway between two doubles. With up to 4 places, it can have 20 digits or fewer. */
static void halfway_cases_round_to_even(void **state) {
    (void)state;
    for (int i = 0; i < 2000; i++) {
        const int places = 1 + (int)draw(4);
        const uint64_t odd = (uint64_t)1 << 53 | draw_bits(53) | 1;
        uint64_t fraction = odd & (((uint64_t)1 << places) - 1);
        for (int place = 0; place < places; place++) fraction *= 5;
        for (int step = -1; step <= 1; step++) {
            char text[64];
            snprintf(text, sizeof text, "%llu.%0*d", (unsigned long long)(odd >> places), places, (int)fraction + step);
            check_number(text);
        }
    }
}

/* Numbers of 17 to 20 digits that are as near as possible to the midpoint of two doubles. The midpoint needs a wider long double. */
static void nearly_halfway_cases_round_to_nearest(void **state) {
    (void)state;
    for (int i = 0; i < 4000; i++) {
        const double low = ldexp((double)((uint64_t)1 << 52 | draw_bits(52)), -3 - (int)draw(80));
        char text[64];
        const int places = 16 + (int)draw(4) - (int)floor(log10(low));
        snprintf(text, sizeof text, "%.*Lf", places, ((long double)low + (long double)nextafter(low, INFINITY)) / 2);
        check_number(text);
    }
}

static void numbers_at_the_limits(void **state) {
    (void)state;
    static const char *const texts[] = {"9007199254740992",       "9007199254740993",       "-9007199254740993",
                                        "9007199254740993.0",     "9007199254740993.001",   "999999999999999.9999",
                                        "18446744073709551615",   "1844674407.3709551617",  "0.18446744073709551616",
                                        "0.00000000000000000000", "-0.0000000000000000000", "1000000000000000000000000.00001"};
    for (size_t i = 0; i < sizeof texts / sizeof texts[0]; i++) check_number(texts[i]);
    check_number("00000000000000000000000000012.5");  /* 31 characters */
    check_number("000000000000000000000000000012.5"); /* one more */
}

/* The fast loop leaves a quoted cell to the general path unless a short parser takes it, so this also shows which numbers those take. */
static void quoted_numbers_stay_in_the_fast_loop(void **state) {
    (void)state;
    static const char *const everywhere[] = {"\"5\"", "\"-12.50\"", "\"5\"\r"};
    static const char *const with_avx2[] = {"\"0.30000000000000004\"", "\"-9.999999999999999999\"", "\"0.00000000001234567890123456789\""};
    static const char *const nowhere[] = {"\"",
                                          "\"\"",
                                          "\"55",
                                          "\"5\"5",
                                          "\"5\"\"\"",
                                          "\"5\r\"",
                                          "\"-\"",
                                          "\".\"",
                                          "\"-.\"",
                                          "\"1.2.3\"",
                                          "\"5-\"",
                                          "\"--5\"",
                                          "\"5/\"",
                                          "\"5:\"",
                                          "\"5\xb5\"",
                                          "\"1,5\"",
                                          "\"1.0000000000000000001\""};
    double value;
    uint32_t rest;
    for (int i = 0; i < isa_count; i++) {
        for (size_t j = 0; j < 3; j++) {
            assert_true(read_fast(isas[i], everywhere[j], '.', 0, 0, &value, &rest));
            assert_int_equal(read_fast(isas[i], with_avx2[j], '.', 0, 0, &value, &rest), isas[i] >= ST_ISA_AVX2);
        }
        for (size_t j = 0; j < sizeof nowhere / sizeof nowhere[0]; j++)
            if (read_fast(isas[i], nowhere[j], '.', 0, 0, &value, &rest)) fail_msg("isa %d takes %s", isas[i], nowhere[j]);

        /* Before a delimiter, a carriage return is part of the field. */
        assert_true(read_fast(isas[i], "\"5\"", '.', 0, 1, &value, &rest));
        assert_false(read_fast(isas[i], "\"5\"\r", '.', 0, 1, &value, &rest));
    }
}

static void doubtful_numbers_leave_the_fast_loop(void **state) {
    (void)state;
    static const struct {
        const char *cell;
        st_doubt_set doubt;
    } cases[] = {{"2.500", ST_DOUBT_BIT(FRACTION)},
                 {"\"2.500\"", ST_DOUBT_BIT(FRACTION)},
                 {"\"0.3\"", ST_DOUBT_BIT(PERCENT)},
                 {"0.30000000000000004", ST_DOUBT_BIT(PERCENT)},
                 {"1e-400", ST_DOUBT_BIT(RANGE)}};
    double value;
    uint32_t rest;
    for (int i = 0; i < isa_count; i++)
        for (size_t j = 0; j < sizeof cases / sizeof cases[0]; j++) {
            assert_true(read_fast(isas[i], cases[j].cell, '.', 0, 0, &value, &rest));
            assert_false(read_fast(isas[i], cases[j].cell, '.', cases[j].doubt, 0, &value, &rest));
            assert_true(read_fast(isas[i], "\"2.25\"", '.', cases[j].doubt, 0, &value, &rest));
        }
}

/* ---- chunks ---- */

enum { MAX_TEXT = 4096 };

/* A table whose first column has ones, and what a scan must find in it. */
typedef struct table {
    char text[MAX_TEXT];
    uint32_t marks[MAX_TEXT];
    size_t length, mark_count;
    int64_t fields, rows, lines;
} table;

static void add(table *made, const char *text) { made->length += (size_t)sprintf(made->text + made->length, "%s", text); }

static void draw_table(table *made, char delimiter) {
    static const char *const cells[] = {"", "", "text that is longer than 16 bytes", "\"a,\t\"\"b\"", "\"\"", "a\"b", "\"a\n\nb\""};
    const uint32_t kinds = 1 + draw(7), has_irregular = draw(2), first_quoted_row = draw(8);
    *made = (table){.fields = 2 + draw(8), .rows = 1 + draw(12)};
    made->lines = made->rows;
    for (int64_t row = 0; row < made->rows; row++)
        for (int64_t field = 0; field < made->fields; field++) {
            uint32_t kind = draw(row < first_quoted_row && kinds > 3 ? 3 : kinds);
            if (kind == 5 && !has_irregular) kind = 0;
            if (field == 0) kind = 0;
            add(made, field == 0 ? "1" : cells[kind]);
            made->lines += kind == 6 ? 2 : 0;
            made->marks[made->mark_count++] = (uint32_t)made->length;
            made->text[made->length++] = field + 1 < made->fields ? delimiter : '\n';
        }
    made->length -= draw(2); /* the last line break is optional */
}

static void check_table(const table *made, const char *path, const st_dialect *dialect, st_isa isa) {
    st_host host;
    st_source source;
    st_text_chunk chunk = {0};
    assert_int_equal(st_host_resolve(NULL, &host), ST_OK);
    const st_record_rules rules = {.host = &host, .dialect = dialect, .limit = MAX_TEXT, .kernels = st_scan_kernels_for(isa)};
    assert_int_equal(st_source_open(path, &source), ST_OK);
    assert_int_equal(st_text_chunk_fill(&chunk, &rules, &source, MAX_TEXT), ST_OK);
    assert_true((char *)chunk.text - (char *)chunk.buffer >= ST_SCAN_SLACK);
    assert_int_equal(st_text_chunk_find_records(&chunk, &rules), ST_OK);
    assert_int_equal(st_text_chunk_read_numbers(&chunk, &rules), ST_OK);

    assert_int_equal(chunk.error, ST_CHUNK_ERROR_NONE);
    assert_int_equal(chunk.scan.mark_count, 1 + made->mark_count);
    assert_memory_equal(chunk.scan.marks + 1, made->marks, made->mark_count * sizeof made->marks[0]);
    assert_int_equal(chunk.column.count, made->rows);
    assert_int_equal(chunk.scan.has_quoted_breaks, made->lines > made->rows);
    assert_int_equal(chunk.lines, made->lines);
    st_text_chunk_release(&chunk, &host);
    st_source_close(&source);
}

/* Quoted fields in TSV, and irregular quotes in CSV, need the scalar scan. */
static void scans_find_marks_and_records_that_span_lines(void **state) {
    (void)state;
    char folder[256], path[300];
    st_temporary_folder(folder);
    snprintf(path, sizeof path, "%s/table", folder);
    for (int i = 0; i < 600; i++) {
        static table made;
        const int is_csv = i % 3 != 0;
        st_dialect dialect = {.delimiter = is_csv ? ',' : '\t', .line_end = '\n', .quotes = is_csv ? ST_QUOTES_CSV : ST_QUOTES_TSV};
        draw_table(&made, dialect.delimiter);
        dialect.fields = made.fields;
        dialect.cells = (st_cell_rules){.cells = ST_CELLS_NUMBERS, .decimal = '.'};
        st_put_file(path, made.text, made.length);
        for (int j = 0; j < isa_count; j++) check_table(&made, path, &dialect, isas[j]);
    }
    st_remove_folder(folder);
}

static void quoted_numbers_without_a_unit_are_counted(void **state) {
    (void)state;
    static const char text[] = "time\r\n\"1.5s\"\r\n\"2s\"\r\n\"3s\"\r\n\"4s\"\r\n\"5\"\r\n\"6\"\n7\r\n";
    char folder[256], path[300];
    st_temporary_folder(folder);
    snprintf(path, sizeof path, "%s/table", folder);
    st_put_file(path, text, sizeof text - 1);

    const st_delimited_options options = {.struct_size = sizeof options, .delimiter = ','};
    st_delimited_block block = {.struct_size = sizeof block};
    st_delimited_info info = {.struct_size = sizeof info};
    st_delimited *reader;
    assert_int_equal(st_delimited_open(NULL, path, &options, &reader), ST_OK);
    assert_int_equal(st_delimited_next(reader, &block), ST_OK);
    assert_int_equal(st_delimited_get_info(reader, &info), ST_OK);
    assert_int_equal(block.count, 7);
    assert_int_equal(info.bare, 3);
    st_delimited_close(reader);
    st_remove_folder(folder);
}

int main(void) {
    st_processor processor;
    st_processor_detect(&processor);
    for (int isa = ST_ISA_PORTABLE; isa <= ST_ISA_AVX512; isa++)
        if (processor.isas & 1u << isa) isas[isa_count++] = (st_isa)isa;

    const struct CMUnitTest tests[] = {
        cmocka_unit_test(drawn_decimals_agree_with_strtod),
        cmocka_unit_test(halfway_cases_round_to_even),
        cmocka_unit_test(nearly_halfway_cases_round_to_nearest),
        cmocka_unit_test(numbers_at_the_limits),
        cmocka_unit_test(quoted_numbers_stay_in_the_fast_loop),
        cmocka_unit_test(doubtful_numbers_leave_the_fast_loop),
        cmocka_unit_test(scans_find_marks_and_records_that_span_lines),
        cmocka_unit_test(quoted_numbers_without_a_unit_are_counted),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
