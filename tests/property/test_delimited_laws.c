/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * test_delimited_laws.c - the reader of delimited text against a plain one, on random text of the characters that matter: with every
 * instruction set and several threads, in pieces of any size, it gives the same numbers, texts and mistakes.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "delimited/delimited_internal.h"
#include "delimited/scalar_records.h"
#include "spiraltorch/delimited.h"
#include "temporary_file.h"

enum { MOST_TEXT = 400, ROOM = 8192, TEXTS = 1000 };

typedef struct law {
    char text[MOST_TEXT + ST_CELL_SLACK + 1];
    size_t length;
    st_delimited_options options;
    char numbers[ROOM]; /* "record:value|column 1|record" each, up to the first mistake */
    int64_t wrong_line; /* 0: none */
} law;

static uint64_t seed = 20261221;

static uint32_t draw(uint32_t below) {
    seed = seed * 6364136223846793005u + 1442695040888963407u;
    return (uint32_t)(seed >> 33) % below;
}

/* A first line that says how the others are written, and then anything. */
static void make_text(law *it) {
    static const char *const first[] = {"1,2\n", "1\t2\n", "1 2\n", "3\n", "1,2\r\n", "\"1\",2,3\n", "1\t\"a b\"\r\n", "1,2\r"};
    static const char *const parts[] = {"1",
                                        "2",
                                        "7",
                                        ",",
                                        "\t",
                                        " ",
                                        "\n",
                                        "\r\n",
                                        "\r",
                                        "\"",
                                        "\"",
                                        "\"\"",
                                        "#",
                                        ",\"",
                                        "\"\n",
                                        "1,2\n",
                                        "1\t2\n",
                                        "\t\"1",
                                        "\n1",
                                        "\n2",
                                        "\n1,\"a\"\n",
                                        "\n1\t\"2",
                                        "\n7",
                                        "\n",
                                        "\n#",
                                        "\\\"",
                                        "\n1,\"a\\\"\"\n",
                                        "\n1,\"\\\\\\\",\n\"\n",
                                        "\n1\t\"\\\"\t\"\n",
                                        "\n1,\"a\\\"\n",
                                        "x"};
    memset(it, 0, sizeof *it);
    const char *line = first[draw(sizeof first / sizeof first[0])];
    it->options.struct_size = sizeof it->options;
    it->options.delimiter = strchr(line, '\t') != NULL ? '\t' : strchr(line, ' ') != NULL ? ' ' : ',';
    it->options.header = ST_HEADER_NO;
    it->options.column = "1";
    it->options.show = strchr(line, '2') != NULL ? "2" : "1";
    it->options.comment = draw(4) == 0 ? "#" : NULL;
    it->length = (size_t)sprintf(it->text, "%s", line);
    /* In half of the texts quotes are rare, so that mistakes do not end them all early. */
    const uint32_t count = draw(40), has_quotes = draw(2), most = sizeof parts / sizeof parts[0] - draw(2);
    for (uint32_t i = 0; i < count; i++) {
        const char *part = parts[draw(most)];
        const int is_rare = (strchr(part, '"') != NULL && !has_quotes) || part[0] == 'x' ||
                            (strchr(part, '#') != NULL && it->options.comment == NULL) ||
                            (strpbrk(part, ", \t") != NULL && strchr(part, (char)it->options.delimiter) == NULL);
        if (is_rare && draw(20) > 0) continue;
        it->length += (size_t)sprintf(it->text + it->length, "%s", part);
    }
}

static size_t write_text(char *out, size_t used, const char *text, size_t length) {
    return used + (size_t)snprintf(out + used, ROOM - used, "|%.*s", (int)length, text);
}

/* The fields of a record: the number's own in cell[0] and the shown one in cell[1]; returns how many there are up to the last with text. */
static int64_t take_fields(const st_dialect *dialect, const char *record, size_t length, char cell[2][MOST_TEXT + ST_CELL_SLACK],
                           size_t lengths[2]) {
    st_plain_fields fields = st_plain_fields_of(dialect, record, length);
    st_plain_field field;
    int64_t filled = 0;
    lengths[0] = lengths[1] = 0;
    while (st_plain_fields_next(&fields, &field)) {
        char copy[MOST_TEXT + ST_CELL_SLACK] = "";
        const size_t copied = st_plain_field_copy(&field, copy);
        if (strspn(copy, " \t") < copied) filled = fields.count;
        if (fields.count - 1 == dialect->column) lengths[0] = st_plain_field_copy(&field, cell[0]);
        if (fields.count - 1 == dialect->columns[0]) lengths[1] = st_plain_field_copy(&field, cell[1]);
    }
    return filled;
}

/* Between blanks, quotes around a number alone mean nothing. */
static int read_in_quotes(const st_dialect *dialect, const char *cell, size_t length, double *value, uint32_t *rest) {
    if (length < 2 || cell[0] != '"' || memchr(cell + 1, '"', length - 1) != cell + length - 1) return ST_CELL_TEXT;
    return st_cell_read(&dialect->cells, cell + 1, length - 2, value, rest);
}

/* What scalar_records.h makes of the text. Returns 0 where the first lines have no dialect. */
static int read_plainly(law *it) {
    st_dialect dialect;
    st_column_name names[ST_DIALECT_COLUMNS];
    if (st_dialect_find(&it->options, "text", it->text, it->length, 1, 1, names, &dialect) != ST_OK) return 0;
    st_plain_text text = {it->text, it->length, 1, dialect.first, dialect.first_line};
    st_plain_record record;
    size_t used = 0;
    int found;
    for (int64_t number = 0; (found = st_plain_next(&dialect, &text, &record)) == ST_PLAIN_RECORD; number++) {
        char cell[2][MOST_TEXT + ST_CELL_SLACK] = {"", ""}, shown[32];
        size_t lengths[2];
        double value;
        uint32_t rest;
        const char *start = it->text + record.start;
        it->wrong_line = record.line;
        if (take_fields(&dialect, start, record.length, cell, lengths) > dialect.fields) return 1;
        int kind = st_cell_read(&dialect.cells, cell[0], lengths[0], &value, &rest);
        if (kind == ST_CELL_TEXT && dialect.quotes == ST_QUOTES_NONE) kind = read_in_quotes(&dialect, cell[0], lengths[0], &value, &rest);
        if (kind != ST_CELL_NUMBER && kind != ST_CELL_MISSING) return 1;
        it->wrong_line = 0;
        if (kind == ST_CELL_MISSING) continue;
        st_format_exact(value, rest, shown);
        used += (size_t)snprintf(it->numbers + used, ROOM - used, "%s%lld:%s", used > 0 ? ";" : "", (long long)number, shown);
        used = write_text(it->numbers, used, cell[1], lengths[1]);
        used = write_text(it->numbers, used, start, record.length);
    }
    if (found != ST_PLAIN_END) it->wrong_line = -1;
    return 1;
}

static void check(const law *it, const char *path, const st_delimited_tuning *tuning) {
    st_delimited *reader;
    st_delimited_block block = {.struct_size = sizeof block};
    char got[ROOM] = "", line[32];
    size_t used = 0;
    st_status status = st_delimited_open_tuned(NULL, path, &it->options, tuning, &reader);
    while (status == ST_OK && (status = st_delimited_next(reader, &block)) == ST_OK && block.count > 0)
        for (int64_t i = 0; i < block.count; i++) {
            char shown[32];
            st_format_exact(block.values[i], block.rests != NULL ? block.rests[i] : 0, shown);
            used += (size_t)snprintf(got + used, ROOM - used, "%s%lld:%s", used > 0 ? ";" : "", (long long)block.records[i], shown);
            for (int32_t which = 0; which >= ST_TEXT_RECORD; which--) {
                const char *text;
                int64_t length;
                assert_int_equal(st_delimited_text(reader, i, which, &text, &length), ST_OK);
                used = write_text(got, used, text, (size_t)length);
            }
        }
    st_delimited_close(reader);
    snprintf(line, sizeof line, ", line %lld", (long long)it->wrong_line);
    /* What stands before a mistake may be handed out, or not. */
    const int is_right = it->wrong_line == 0 ? status == ST_OK && strcmp(got, it->numbers) == 0
                                             : status == ST_E_FORMAT && strncmp(got, it->numbers, used) == 0 &&
                                                   (it->wrong_line < 0 || strstr(st_last_message(), line) != NULL);
    if (is_right) return;
    print_error("text:\n%s\nisa %d, threads %d, pieces of %zu\ngot:\n%s\nwanted:\n%s%s\n", it->text, tuning->isa, tuning->threads,
                tuning->piece_bytes, got, it->numbers, it->wrong_line != 0 ? line : "");
    fail_msg("%s", status != ST_OK ? st_last_message() : "no failure");
}

static void texts(void **state) {
    (void)state;
    char folder[256], path[300];
    int checked = 0, wrong = 0;
    st_temporary_folder(folder);
    snprintf(path, sizeof path, "%s/text", folder);
    st_processor processor;
    st_processor_detect(&processor);
    for (int i = 0; i < TEXTS; i++) {
        law it;
        make_text(&it);
        if (!read_plainly(&it)) continue;
        checked++;
        wrong += it.wrong_line != 0;
        st_put_file(path, it.text, it.length);
        for (int isa = ST_ISA_PORTABLE; isa <= ST_ISA_AVX512; isa++)
            for (int32_t threads = 1; threads <= 3; threads += 2) {
                /* Drawn for missing instruction sets too, so that every processor tests the same texts. */
                const st_delimited_tuning tuning = {
                    .isa = (st_isa)isa, .threads = threads, .piece_bytes = 1 + draw(threads > 1 ? 30 : 100)};
                if (processor.isas & 1u << isa) check(&it, path, &tuning);
            }
    }
    st_remove_folder(folder);
    print_message("%d of %d texts have a dialect, %d of them a mistake\n", checked, TEXTS, wrong);
    assert_true(checked > TEXTS / 2 && wrong > checked / 10 && wrong < checked / 10 * 9);
}

int main(void) {
    const struct CMUnitTest tests[] = {cmocka_unit_test(texts)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
