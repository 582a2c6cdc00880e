/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* test_delimited.c - the reader of delimited text: records, quotes, line ends, limits, pipes, threads, and what it refuses. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "delimited/cells.h"
#include "delimited/delimited_internal.h"
#include "failing_host.h"
#include "spiraltorch/delimited.h"
#include "spiraltorch/keys.h"
#include "temporary_file.h"

static char folder[256], path[300];

static int open_folder(void **state) {
    (void)state;
    st_temporary_folder(folder);
    snprintf(path, sizeof path, "%s/table", folder);
    return 0;
}

static int close_folder(void **state) {
    (void)state;
    st_remove_folder(folder);
    return 0;
}

enum { ROOM = 4096 };

/* Appends a number as "record:value", and the texts of show's columns as "|text" each. */
static size_t append(st_delimited *reader, const st_delimited_block *block, int64_t at, int32_t shown, char *out, size_t used) {
    char number[32];
    st_format_exact(block->values[at], block->rests != NULL ? block->rests[at] : 0, number);
    used += (size_t)snprintf(out + used, ROOM - used, "%s%lld:%s", used > 0 ? " " : "", (long long)block->records[at], number);
    for (int32_t i = 0; i < shown; i++) {
        const char *text;
        int64_t length;
        assert_int_equal(st_delimited_text(reader, at, i, &text, &length), ST_OK);
        used += (size_t)snprintf(out + used, ROOM - used, "|%.*s", (int)length, text);
    }
    assert_true(used < ROOM);
    return used;
}

static st_status read_all(const char *from, const st_delimited_options *options, const st_delimited_tuning *tuning, char *out) {
    st_delimited *reader = (st_delimited *)&folder;
    st_delimited_info info = {.struct_size = sizeof info};
    size_t used = 0;
    out[0] = '\0';
    st_status status = st_delimited_open_tuned(NULL, from, options, tuning, &reader);
    if (status != ST_OK) {
        assert_null(reader);
        return status;
    }
    assert_int_equal(st_delimited_get_info(reader, &info), ST_OK);
    st_delimited_block block = {.struct_size = sizeof block, .count = 1};
    while ((status = st_delimited_next(reader, &block)) == ST_OK && block.count > 0)
        for (int64_t i = 0; i < block.count; i++) used = append(reader, &block, i, info.show_count, out, used);
    if (status != ST_OK) { /* a failure stays one */
        char message[600];
        snprintf(message, sizeof message, "%s", st_last_message());
        assert_int_equal(st_delimited_next(reader, &block), status);
        assert_string_equal(st_last_message(), message);
    }
    st_delimited_close(reader);
    return status;
}

typedef struct text_case {
    const char *text, *column, *show;
    const char *wanted; /* NULL: refused */
    const char *says;   /* what the message has */
    st_delimited_options options;
} text_case;

static const text_case cases[] = {
    {"", NULL, NULL, "", NULL, {0}},
    {"\n\r\n\n", NULL, NULL, "", NULL, {0}},
    {"1\n2\n\n3", NULL, NULL, "0:1 1:2 2:3", NULL, {0}},
    {"\xef\xbb\xbf"
     "1\r\n2\r\n3\r\n",
     NULL,
     NULL,
     "0:1 1:2 2:3",
     NULL,
     {0}},
    {"1\r2\r3\r", NULL, NULL, "0:1 1:2 2:3", NULL, {0}},
    {"a,b\r1,x\r2,y", "a", "b", "0:1|x 1:2|y", NULL, {0}},
    /* missing cells count, at a line's end too; empty fields behind the last are none */
    {"a,b,c\n1,x\n2\n,y,3\n4,z,5,,\n", "a", "b,c", "0:1|x| 1:2|| 3:4|z|5", NULL, {0}},
    {"a,b,c\n1,x\n2\n,y,3\n", "c", "a", "2:3|", NULL, {0}},
    {"a,b\n1,2\n3,4,5\n", "a", NULL, NULL, "line 3: has 3 fields, and the header has 2", {0}},
    {"1,2\n3,4\n5,,,6\n", "1", NULL, NULL, "line 3: has 4 fields, and the first line has 2", {0}},
    {"a,b\n1,2\n\n3,x\n", "b", NULL, NULL, "line 4, field 2 (b): \"x\" is not a number", {0}},
    {"a,b\n1,2\n,\n", "b", NULL, NULL, "line 3, field 2 (b): is missing", {.missing = ST_MISSING_REFUSED}},
    /* all that is no number left out, but for what an option reads */
    {"a,b\n1,2\nx,\"y\"\n3,4,5\n\n4,\n5,6\n", "b", NULL, "0:2 4:6", NULL, {.missing = ST_MISSING_ANY}},
    {"b\n2\n\"1,234\"\n", "b", NULL, NULL, "line 3, field 1 (b): \"1,234\" can be read in two ways", {.missing = ST_MISSING_ANY}},
    {"b\n2\n\"1,234,567\"\n", "b", NULL, NULL, "--thousands ,", {.missing = ST_MISSING_ANY}},
    /* more missing cells: text as it stands, numbers in any spelling */
    {"a,b\n1,-999\n2,-999.0\n3,\"gone\"\n4,7\n5,-9990\n", "b", "a", "3:7|4 4:-9990|5", NULL, {.null = "-999, gone"}},
    {"b\n7\n-999\n", "b", NULL, NULL, "line 3, field 1 (b): is missing", {.null = "-999", .missing = ST_MISSING_REFUSED}},
    /* the last field, and between blanks each line's last word */
    {"a,b,c\n1,2,3\n4,5\n7,8,9\n", "-1", "-1,1", "0:3|3|1 2:9|9|7", NULL, {0}},
    {"GET /a b 7\nGET /c 12.5\nx y 8  \n", "-1", "1,-1", "0:7|GET|7 1:12.5|GET|12.5 2:8|x|8", NULL, {0}},
    {"a b 7\nc x\n", "-1", NULL, NULL, "line 2, last field: \"x\"", {0}},
    /* every record, and numbers that go on from another file's */
    {"a,b\nx,\n,\n3,z\n", NULL, "b", "0:0| 1:0| 2:0|z", NULL, {.cells = ST_CELLS_NONE, .header = ST_HEADER_YES}},
    {"a,b\n7,\n,\n8,z\n", "a", "b", "5:7| 7:8|z", NULL, {.first_record = 5}},
    /* quotes of CSV */
    {"n,t\n1,\"a,\"\"b\"\"\n\"\n\"2\",c\n", "n", "t", "0:1|a,\"b\"\n 1:2|c", NULL, {0}},
    {"n,t\r\n1,\"a\"\r\n2,\"b\"\r\r\n3,c\"d\r\n", "n", "t", "0:1|a 1:2|b 2:3|c\"d", NULL, {0}},
    {"n,t\n1,\"a\nb\nc\"\nx,d\n", "n", NULL, NULL, "line 5, field 1 (n): \"x\"", {0}},
    {"n,t\n1,b\n2,\"a\n3,b\n", "n", NULL, NULL, "line 3: a quote opens and never closes", {0}},
    {"n,t\n1,b\n2,\"a\nb\"c\n", "n", NULL, NULL, "line 4: text follows a closing quote", {0}},
    {"n, t\n1, \"a, b\"\n2, \"c\" d\n\"3\", \"e \"\"f\"\"\"\n", "n", "t", "0:1|a, b 1:2| \"c\" d 2:3|e \"f\"", NULL, {0}},
    /* and of TSV */
    {"n\tt\n7\t5\" pipe\n9\t\"Mind\" the gap\n8\t\"plain\"\n", "n", "t", "0:7|5\" pipe 1:9|\"Mind\" the gap 2:8|plain", NULL, {0}},
    {"n\tt\n1\t\"a\tb\"\n2\t\"c\"\"d\"\n", "n", "t", "0:1|a\tb 1:2|c\"d", NULL, {0}},
    {"n\tt\n1\t\"so\n2\the said\"\n3\tx\n", "n", "t", "0:1|\"so 1:2|he said\" 2:3|x", NULL, {0}},
    {"n\tt\n1\t\"so\nhe said\"\n3\tx\n", "n", "t", "0:1|so\nhe said 1:3|x", NULL, {0}},
    {"n\tt\n1\t\"never\n2\tx\n", "n", "t", "0:1|\"never 1:2|x", NULL, {0}},
    {"\"a\"\t\"so\nhe said\"\t7\n\"b\"\tx\t8\n", "3", "2", "0:7|so\nhe said 1:8|x", NULL, {0}},
    /* blanks: the last field takes the rest, unless that is no number and its first word is */
    {"PID  CMD\n  1  init  a\n 22  ps aux\n", "PID", "CMD", "0:1|init  a 1:22|ps aux", NULL, {0}},
    {"a 7\nb 8 late\nc\nd 9 EUR\n", "2", "1", "0:7|a 1:8|b 3:9|d", NULL, {0}},
    {"7 GET  /a b\n8 x\n9\n", "1", "2,2-", "0:7|GET  /a b|GET  /a b 1:8|x|x 2:9||", NULL, {0}},
    {"a [10/Oct/2000:13:55:36 -0700] b\nc [1/Oct/2000:00:00:00 +0000] -\n- - - -\n",
     "2",
     "3",
     "0:971211336|-0700] 1:970358400|+0000]",
     NULL,
     {.cells = ST_CELLS_DATES}},
    {"a,7,\"x, y\",z\nb,8\n", "2", "3-", "0:7|\"x, y\",z 1:8|", NULL, {0}},
    {"# a, \"b\n#c\nn,t\n1,x\n#2,y\n3,\"#4\"\n", "n", "t", "0:1|x 1:3|#4", NULL, {.comment = "#"}},
    /* text in the numbers' place */
    {"a,b\ncat,pet\n\"\",x\n ,x\nNA,\"1\n2\"\n7,\n",
     "1",
     "2",
     "0:0|pet 3:0|1\n2 4:0|",
     NULL,
     {.cells = ST_CELLS_TEXT, .header = ST_HEADER_YES}},
    {"a\tb\ncat\tpet\n", "1", "2", "0:0|b 1:0|pet", NULL, {.cells = ST_CELLS_TEXT, .header = ST_HEADER_NO}},
    {"id,up\n7,8\n8,9\n", "id", "up", "0:0|8 1:0|9", NULL, {.cells = ST_CELLS_TEXT}},
    {"a,b\ncat,pet\n,x\n", "1", NULL, NULL, "line 3, field 1 (a): is missing", {.cells = ST_CELLS_TEXT, .missing = ST_MISSING_REFUSED}},
    {"junk\nmore,junk,\"\nn,t\n1,x\n", "n", "t", "0:1|x", NULL, {.skip_lines = 2}},
};

/* Every case, in one piece and cut at every place, with every instruction set and number of threads. */
static void texts(void **state) {
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        const text_case *test = &cases[i];
        st_delimited_options options = test->options;
        options.struct_size = sizeof options;
        options.column = test->column;
        options.show = test->show;
        st_put_file(path, test->text, strlen(test->text));
        st_processor processor;
        st_processor_detect(&processor);
        for (int run = 0; run < 200; run++) {
            const st_delimited_tuning tuning = {.isa = run % 2 ? st_processor_best(&processor) : ST_ISA_PORTABLE,
                                                .threads = 1 + run / 2 % 3,
                                                .piece_bytes = 1 + (size_t)run / 6};
            char got[ROOM];
            const st_status status = read_all(path, &options, run > 0 ? &tuning : NULL, got);
            if (test->wanted != NULL && status == ST_OK && strcmp(got, test->wanted) == 0) continue;
            if (test->wanted == NULL && status == ST_E_FORMAT && strstr(st_last_message(), test->says) != NULL) continue;
            fail_msg("case %zu, run %d: %d, %s, instead of %s", i, run, status, status == ST_OK ? got : st_last_message(),
                     test->wanted != NULL ? test->wanted : test->says);
        }
    }
}

/* Numbers of every length and kind, which instruction sets read in ways of their own, against st_cell_read. */
static void numbers(void **state) {
    (void)state;
    enum { COUNT = 20000 };
    char *text = malloc(COUNT * 48);
    double *wanted = malloc(COUNT * sizeof *wanted);
    const st_cell_rules rules = {.cells = ST_CELLS_NUMBERS, .decimal = '.'};
    uint64_t seed = 7;
    size_t length = (size_t)sprintf(text, "x,y\n");
    for (int i = 0; i < COUNT; i++) {
        char digits[32 + ST_CELL_SLACK] = "";
        seed = seed * 6364136223846793005u + 1442695040888963407u;
        const int count = 1 + (int)(seed >> 33) % 17, point = (int)(seed >> 40) % 20, has_minus = (int)(seed >> 50) % 2;
        size_t used = 0;
        if (has_minus) digits[used++] = '-';
        for (int d = 0; d < count; d++) {
            if (d == point) digits[used++] = '.';
            digits[used++] = (char)('0' + (seed >> (3 * d)) % 10);
        }
        uint32_t rest;
        assert_int_equal(st_cell_read(&rules, digits, used, &wanted[i], &rest), ST_CELL_NUMBER);
        length += (size_t)sprintf(text + length, "%s,%s%s", i % 3 ? "a" : "", digits, i % 5 ? "\n" : "\r\n");
    }
    st_put_file(path, text, length);
    for (int isa = ST_ISA_PORTABLE; isa <= ST_ISA_AVX512; isa++) {
        st_processor processor;
        st_processor_detect(&processor);
        if (!(processor.isas & 1u << isa)) continue;
        const st_delimited_options options = {.struct_size = sizeof options, .column = "y"};
        const st_delimited_tuning tuning = {.isa = (st_isa)isa, .threads = 2, .piece_bytes = 5000};
        st_delimited *reader;
        st_delimited_block block = {.struct_size = sizeof block};
        int64_t at = 0;
        assert_int_equal(st_delimited_open_tuned(NULL, path, &options, &tuning, &reader), ST_OK);
        while (assert_int_equal(st_delimited_next(reader, &block), ST_OK), block.count > 0)
            for (int64_t i = 0; i < block.count; i++, at++) {
                assert_int_equal(block.records[i], at);
                assert_memory_equal(&block.values[i], &wanted[at], sizeof(double));
            }
        assert_int_equal(at, COUNT);
        st_delimited_close(reader);
    }
    free(text);
    free(wanted);
}

/* A pipe that gives a byte at a time, and one thread whatever was asked for. */
static void dripping_pipe(void **state) {
    (void)state;
    static const char text[] = "n,t\n1,\"a\n,\"\"\"\r\n\n,b\n3,c";
    const st_delimited_options options = {.struct_size = sizeof options, .column = "n", .show = "t", .threads = 3};
    st_test_pipe test;
    char got[ROOM];
    st_pipe_open(&test, text, sizeof text - 1, 1);
    assert_int_equal(read_all(test.path, &options, NULL, got), ST_OK);
    assert_string_equal(got, "0:1|a\n,\" 2:3|c");
    st_pipe_close(&test);
}

/* Keys that are plain, quoted, long, last in their record and absent, with line breaks that make threads guess wrong. */
static void write_keys(int records) {
    static const char *const forms[] = {"k%d,%d,x\n", "\"k%d\",%d,x\r\n", "\"a\n\"\"%d\",%d,y\n", "a key of more than 16 bytes %d,%d\n",
                                        " k%d,%d,\n"};
    FILE *file = fopen(path, "wb");
    assert_non_null(file);
    fputs("key,n,last\n", file);
    for (int i = 0; i < records; i++) fprintf(file, forms[i % 5], i * 7919 % (i / 16 + 1), i);
    assert_int_equal(fclose(file), 0);
}

static void assert_key(st_delimited *reader, const st_key_encoder *encoder, int64_t at, int32_t code) {
    const void *key;
    int64_t size, used = 0;
    assert_int_equal(st_key_encoder_key(encoder, code, &key, &size), ST_OK);
    for (int32_t which = 0; which < 2; which++) {
        const char *text;
        int64_t length;
        uint32_t prefix;
        assert_int_equal(st_delimited_text(reader, at, which, &text, &length), ST_OK);
        memcpy(&prefix, (const char *)key + used, sizeof prefix);
        assert_int_equal(prefix, length);
        assert_int_equal(memcmp((const char *)key + used + sizeof prefix, text, prefix), 0);
        used += (int64_t)sizeof prefix + length;
    }
    assert_int_equal(used, size);
}

static void groups_are_numbered_in_order_of_first_appearance(void **state) {
    (void)state;
    enum { RECORDS = 5000 };
    st_delimited_options options = {.struct_size = sizeof options, .column = "n", .delimiter = ','};
    st_delimited *reader;
    write_keys(RECORDS);
    for (int32_t threads = 1; threads <= 3; threads += 2) {
        st_delimited_block block = {.struct_size = sizeof block};
        int64_t records = 0, groups = 0;
        assert_int_equal(st_key_encoder_open(NULL, &options.encoder), ST_OK);
        options.by = NULL;
        assert_int_equal(st_delimited_open(NULL, path, &options, &reader), ST_E_ARGUMENT);
        options.by = "key,last";
        const st_delimited_tuning tuning = {.piece_bytes = 700, .threads = threads};
        assert_int_equal(st_delimited_open_tuned(NULL, path, &options, &tuning, &reader), ST_OK);
        for (; st_delimited_next(reader, &block) == ST_OK && block.count > 0; records += block.count) {
            for (int64_t i = 0; i < block.count; i++) {
                assert_in_range(block.codes[i], 0, groups);
                groups += block.codes[i] == groups;
                assert_key(reader, options.encoder, i, block.codes[i]);
            }
            assert_int_equal(st_key_encoder_count(options.encoder), groups);
        }
        assert_int_equal(records, RECORDS);
        assert_in_range(groups, 100, RECORDS / 2);
        st_delimited_close(reader);
        st_key_encoder_close(options.encoder);
    }
}

static void ambiguous_cells_are_refused(void **state) {
    (void)state;
    static const char *const files[][2] = {{"n;x\na;900\nb;2.500\n", "line 3, field 2 (x): \"2.500\" can be read in two ways"},
                                           {"n,x\na,5%\nb,0.3\n", "line 3, field 2 (x): \"0.3\" has no %"}};
    for (size_t i = 0; i < sizeof files / sizeof files[0]; i++) {
        FILE *file = fopen(path, "wb");
        assert_non_null(file);
        fputs(files[i][0], file);
        assert_int_equal(fclose(file), 0);

        const st_delimited_options options = {.struct_size = sizeof options, .column = "x"};
        st_delimited_block block = {.struct_size = sizeof block};
        st_delimited *reader;
        assert_int_equal(st_delimited_open(NULL, path, &options, &reader), ST_OK);
        assert_int_equal(st_delimited_next(reader, &block), ST_E_FORMAT);
        assert_non_null(strstr(st_last_message(), files[i][1]));
        st_delimited_close(reader);
    }
}

int main(void) {
#define TEST(name) cmocka_unit_test_setup_teardown(name, open_folder, close_folder)
    const struct CMUnitTest tests[] = {
        TEST(texts),
        TEST(numbers),
        TEST(ambiguous_cells_are_refused),
        TEST(dripping_pipe),
        TEST(groups_are_numbered_in_order_of_first_appearance),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
