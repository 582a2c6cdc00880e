/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* test_dialect.c - how a file is written, found from its first lines: small texts, and what each of them is. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "delimited/dialect.h"
#include "spiraltorch/status.h"

/* A text, in memory that ends with it and its slack. */
static st_status find(const st_delimited_options *options, const char *text, size_t length, int is_whole, st_dialect *dialect) {
    static st_column_name names[ST_DIALECT_COLUMNS];
    char *copy = malloc(length + ST_CELL_SLACK);
    assert_non_null(copy);
    memcpy(copy, text, length);
    memset(copy + length, '7', ST_CELL_SLACK); /* digits that must not be read as the file's */
    const st_status status = st_dialect_find(options, "list", copy, length, is_whole, 1, names, dialect);
    free(copy);
    return status;
}

/*
 * What was found, as "; header 2 fields, column 1": the delimiter ("tab", "blanks", "none"), what line 1 is ("header", "record",
 * "names", which is R's header), and the position of the column.
 */
static void describe(const st_dialect *dialect, char *text, size_t size) {
    char delimiter[8] = {dialect->delimiter};
    const char *line_1 = dialect->has_row_names ? "names" : dialect->has_header ? "header" : "record";
    if (dialect->delimiter == ' ') strcpy(delimiter, "blanks");
    if (dialect->delimiter == '\t') strcpy(delimiter, "tab");
    if (dialect->delimiter == 0) strcpy(delimiter, "none");
    snprintf(text, size, "%s %s %lld, %lld", delimiter, line_1, (long long)dialect->fields, (long long)dialect->column + 1);
}

typedef struct example {
    const char *text, *column, *found;
    const char *note; /* a piece of it; NULL: there is none */
} example;

static void check(const example *examples, size_t count, const st_delimited_options *others) {
    for (size_t i = 0; i < count; i++) {
        st_delimited_options options = *others;
        st_dialect dialect;
        char found[200];
        options.struct_size = sizeof options;
        options.column = examples[i].column;
        const st_status status = find(&options, examples[i].text, strlen(examples[i].text), 1, &dialect);
        if (status == ST_OK)
            describe(&dialect, found, sizeof found);
        else
            snprintf(found, sizeof found, "%s", st_last_message());
        if (strcmp(found, examples[i].found) != 0) fail_msg("\"%s\": found \"%s\", not \"%s\"", examples[i].text, found, examples[i].found);
        const char *note = status == ST_OK ? dialect.note : "";
        if (examples[i].note == NULL ? note[0] != '\0' : strstr(note, examples[i].note) == NULL)
            fail_msg("\"%s\": note \"%s\", not \"%s\"", examples[i].text, note, examples[i].note != NULL ? examples[i].note : "");
    }
}

#define CHECK(examples, ...) check(examples, sizeof(examples) / sizeof(examples)[0], &(st_delimited_options){__VA_ARGS__})

static void test_separators(void **state) {
    (void)state;
    static const example examples[] = {
        {"name\tscore\nann\t7\n", "score", "tab header 2, 2", NULL},
        {"a,b\tc,d\n1,2\t3,4\n", "2", "tab header 2, 2", NULL},
        {"\"a\tb\",c\n1,2\n", "c", ", header 2, 2", NULL},
        {"\"a\t7\nb\t8\n", "2", "tab record 2, 2", NULL},
        {"name,score\nann,7\n", "score", ", header 2, 2", NULL},
        {"name;score\nann;7\nbob;9\n", "score", "; header 2, 2", NULL},
        {"name|score\nann|7\nbob|9\n", "score", "| header 2, 2", NULL},
        {"x;y\n1,5;2,5\n3,75;4,5\n", "1", "; header 2, 1", NULL},
        {"1,5;2,5\n3,75;4,5\n", "1", "; record 2, 1", NULL},
        {"a,b;1\nc,d;2\n", "2", "; record 2, 2", NULL},
        {"7,5;ann;2021-03-04\n9,5;bob;2020-11-30\n", "1", "; record 3, 1", NULL},
        {"1,2;3\n4,5;6\n", "2", "; record 2, 2", NULL},
        {"1,a;b\n4,c;d\n", "1", ", record 2, 1", NULL},
        {"\"a,b\";1\n\"c,d\";2\n", "2", "; record 2, 2", NULL},
        {"a;b;c\n1;2;3\n4;5\n", "2", "; header 3, 2", NULL},
        {"a,b,c\n1,2,3\n4,5,\n6\n", "3", ", header 3, 3", NULL},
        {"      3 apples\n     12 green pears\n", "1", "blanks record 2, 1", NULL},
        {"1.000e+00 2.000e+00\n3.000e+00 4.000e+00\n", "2", "blanks record 2, 2", NULL},
        {"PID TIME COMMAND\n1 0:01 init\n22 0:00 sh -c ls\n", "TIME", "blanks header 3, 2", "0:01 was read as minutes and seconds"},
        {"3\n1\n2\n", NULL, ", record 1, 1", NULL},
        {"  3  \n 12\n", NULL, ", record 1, 1", NULL},
        {"1 2,5\n2 3,5\n", "2", "blanks record 2, 2", NULL},
        {"a b,5\nc d,6\n", "2", ", record 2, 2", NULL},
        {"ms\n1\n2\n", NULL, ", header 1, 1", NULL},
        {"response time\n1\n2\n", NULL, ", header 1, 1", NULL},
        {"3,\n1,\n", NULL, ", record 2, 1", NULL},
        {"sep=;\na;b\n1;2\n", "b", "; header 2, 2", NULL},
    };
    CHECK(examples, .delimiter = 0);
    static const example said[] = {{"a:b\n1:2\n", "b", ": header 2, 2", NULL}};
    CHECK(said, .delimiter = ':');
    static const example tabs[] = {{"3\n1\t2\n", "1", "tab record 1, 1", NULL}};
    CHECK(tabs, .delimiter = '\t');
    static const example decimals[] = {{"1,5\n2,7\n", NULL, "none record 1, 1", NULL},
                                       {"1,5 2,5\n3,0 4,5\n", "2", "blanks record 2, 2", NULL}};
    CHECK(decimals, .decimal = ',');
    static const example quoted[] = {
        {"name,score\nann,\"1,234.50\"\n", "score", ", header 2, 2", NULL},
        {"full name,top score\nann lee,\"1,234\"\n", "top score", ", header 2, 2", NULL},
        {"full name,top score\nann lee,900\n", "top score", ", header 2, 2", NULL},
        {"ann lee,\"1,234\"\nbob ray,900\n", "2", ", record 2, 2", NULL},
        {"1,234 ann\n5,678 bob\n", "1", "blanks record 2, 1", NULL},
    };
    CHECK(quoted, .thousands = ',');
}

static void test_headers(void **state) {
    (void)state;
    static const example examples[] = {
        {"ann,7\nbob,9\n", "2", ", record 2, 2", NULL},
        {"4.0K\tlogs/a\n0\tlogs/b\n512\tlogs/c\n", "1", "tab record 2, 1", NULL},
        {"ann,\nbob,7\n", "2", ", record 2, 2", NULL},
        {"ann,-\nbob,7\n", "2", ", record 2, 2", NULL},
        {",a,b\n0,1,2\n", "a", ", header 3, 2", NULL},
        {",0,1\n0,5,7\n1,6,8\n", "1", ", header 3, 3", "1 was taken as the name of field 3"},
        {"0,1,2\n0.5,0.25,7.5\n", "2", ", header 3, 3", "2 was taken as the name of field 3"},
        {"0,1\n0,2\n1,2\n", "2", ", record 2, 2", NULL},
        {"country,2021,2022\nA,10,20\nB,30,5\n", "3", ", header 3, 3", NULL},
        {"country,2021,2022\nA,10,20\nB,30,5\n", "2022", ", header 3, 3", NULL},
        {"2021,2022\n2003,2009\n1999,2010\n", "1", ", record 2, 1", NULL},
        {"country,1/22/20,1/23/20\nA,10,20\n", "3", ", header 3, 3", NULL},
        {"2024-01-05,3\n2024-01-06,4\n", "2", ", record 2, 2", NULL},
        {"country,2022\nA,10\nB,30\n", "2",
         "list, line 1: 2022 may be the name of its column; add options.skip_lines 0 options.header yes if it is, or options.skip_lines 0 "
         "options.header no if it is a value",
         NULL},
        {"id,7,note\n5,8,9\n6,9,10\n", "1", ", header 3, 1", "options.header no"},
        {"7,x,9\n5,8,9\n6,9,10\n", "1", ", record 3, 1", "options.header yes"},
        {"7,note\n5,8\n", "note", ", header 2, 2", NULL},
        {"nan\n1\n", NULL, ", record 1, 1", NULL},
        {"4.0K\n12M\n", NULL, ", record 1, 1", NULL},
        {"x\n", NULL, ", header 1, 1", NULL},
        {"1\n", NULL, ", record 1, 1", NULL},
    };
    CHECK(examples, .header = 0);
    static const example yes[] = {{"7,8\n5,8\n", "1", ", header 2, 1", NULL}, {"7,8\n5,8\n", "8", ", header 2, 2", NULL}};
    CHECK(yes, .header = ST_HEADER_YES);
    static const example no[] = {{"a,b\n5,8\n", "1", ", record 2, 1", NULL}};
    CHECK(no, .header = ST_HEADER_NO);
}

static void test_row_names(void **state) {
    (void)state;
    static const example examples[] = {
        {"\"a\" \"b\"\n\"x y\" 3 4\n\"z\" 5 6\n", "a", "blanks names 3, 2", "options.header no"},
        {"a,b\nx,3,4\nz,5,6\n", "b", ", names 3, 3", "options.header no"},
        {"a b\n1 3 4\n2 5 6\n", "b", "blanks names 3, 3", "options.header no"},
        {"count name\n3 red apples\n4 green pears\n", "count", "blanks header 2, 1", NULL},
        {"         total used\nMem:        42    7\nSwap:        0\n", "used", "blanks names 3, 3", NULL},
        {"     a b\n0    1 x y\n1    2 z\n", "a", "blanks names 3, 2", NULL},
        {"  PID CMD\n    1 init\n12345 ls -l\n", "PID", "blanks header 2, 1", NULL},
        {"BOX ID  IMAGE  CPU\n  1234  nginx  50\n  1235  redis  70\n", "CPU", "blanks header 3, 3", NULL},
        {"BOX ID  IMAGE  CPU\n1234 nginx 50\n1235 redis 70\n", "CPU", "blanks header 4, 4", "is not aligned with field 4"},
        {"BOX ID  IMAGE  CPU\n1234    nginx  50\n1235    redis  70\n", "3", "blanks header 4, 3", NULL},
        {"  a b\n1 2\n3 4\n", "a", "blanks header 2, 1", NULL},
        {"item,price\nlamp,1,234\ndesk,2,300\n", "price", ", header 2, 2", NULL},
        {"wert\n1,5\n12,25\n", "wert", ", header 1, 1", NULL},
        {"wert\n1.234,50\n2.234,50\n", "wert", ", header 1, 1", NULL},
        {"x\n1,5\n2,7\n", "x", ", names 2, 2", "options.header no"},
        {"a,b\nx,3,\nz,5,\n", "b", ", header 2, 2", NULL},
        {"# a b\n1.0 2.0\n3.0 4.0\n", "b", "blanks header 2, 2", NULL},
    };
    CHECK(examples, .header = 0);
}

static void test_columns(void **state) {
    (void)state;
    static const example examples[] = {
        {"#chrom,pos\nx,3\n", "chrom", ", header 2, 1", NULL},
        {"#chrom,pos\nx,3\n", "#chrom", ", header 2, 1", NULL},
        {"\"a \"\"b\"\"\", c \n1,2\n", "a \"b\"", ", header 2, 1", NULL},
        {"a, c \n1,2\n", "c", ", header 2, 2", NULL},
        {"a,b,a\n1,2,3\n", "a", "options.column: list has two columns named \"a\", 1 and 3; give the position", NULL},
        {"a,b\n1,2\n", "c", "options.column: list has no column \"c\"; it has: a, b", NULL},
        {"a,b\n1,2\n", "3", "options.column: there is no field 3, line 1 of list has 2: a, b", NULL},
        {"a,b\n1,2\n", "0", "options.column: positions count from 1 to 2147483647; use 1 for the first field", NULL},
        {"a,b\n1,2\n", "", "options.column: is empty; give a name of the header, or a position from 1", NULL},
        {"5,6\n1,2\n", "c",
         "options.column: list has no column \"c\", because line 1 was taken as a record: 5, 6; give a position from 1, or options.header "
         "yes",
         NULL},
        {"a,b\n1,2\n", NULL, "options.column: list has several fields per line: a, b; say which has the numbers, by name or position",
         NULL},
        {"1,234\n5,678\n", NULL,
         "options.column: list has several fields per line: 1, 234; say which has the numbers, by name or position; if the commas are part "
         "of the "
         "numbers, options.decimal , or options.thousands , reads them",
         NULL},
        {"", "a", "options.column: list is empty and has no columns", NULL},
        {"", "1", "none record 0, 1", NULL},
        {"\n\n", NULL, "none record 0, 1", NULL},
        {"\"a,b\n1,2\n", "1", "list, line 1: a quote opens and never closes", NULL},
    };
    CHECK(examples, .header = 0);
}

static void test_titles(void **state) {
    (void)state;
    static const example examples[] = {
        {"Report,,\n,,\na,b,c\n1,2,3\n", "b", ", header 3, 2", "begin at line 3"},
        {"# from a logger\n# today\na;b\n1;2\n", "b", "; header 2, 2", "begin at line 3"},
        {"Details,,Values\na,b,c\n1,2,3\n", "c", ", header 3, 3", "options.skip_lines"},
        {"a,b\nann,7\nbob,9\n", "bob", "options.column: list has no column \"bob\"; it has: a, b", NULL},
        {"a,b\nann,7\nbob,9\n", "ann", "options.column: list has no column \"ann\"; it has: a, b", NULL},
        {"total 48\n-rw-r--r-- 1 root 512 Dec 20\n-rw-r--r-- 1 root 4096 Dec 21\n", "4", "blanks record 6, 4", "begin at line 2"},
        {"up 1 day, 2 users, load 0.1, 0.2\n\n  PID %CPU CMD\n    1  0.5 init\n   22 12.5 sh -c ls\n", "%CPU", "blanks header 3, 2",
         "line 3"},
        {"a,b\nann,7\n\nbob,9\n", "7", "options.column: there is no field 7, line 1 of list has 2: a, b", NULL},
        {"a,B\n1,2\n", "b", ", header 2, 2", NULL},
        {"a,b,B\n1,2,3\n", "B", ", header 3, 3", NULL},
    };
    CHECK(examples, .header = 0);
}

/* A first line that is no word may be a number that went wrong: it is not left out unsaid. */
static void test_doubtful_headers(void **state) {
    (void)state;
    static const char said[] = "line 1 was taken as the header; options.header no takes it as a record";
    static const example examples[] = {
        {"12h\n2\n3\n", "1", ", header 1, 1", said},         {"1O5\n2\n3\n", "1", ", header 1, 1", said},
        {"2024-05-06\n2\n", "1", ", header 1, 1", said},     {"h12\n2\n3\n", "1", ", header 1, 1", NULL},
        {"\"12h\"\n2\n3\n", "1", ", header 1, 1", NULL},     {"host,12h\na,2\nb,3\n", "2", ", header 2, 2", NULL},
        {"12h,24h\n1,2\n3,4\n", "1", ", header 2, 1", said},
    };
    CHECK(examples, .header = 0);
}

static void test_lists_of_columns(void **state) {
    (void)state;
    const char *text = "city, state,\"city, state\",name,2022\na,b,c,d,7\n";
    st_delimited_options options = {.struct_size = sizeof options, .column = "2022", .show = "city, state,name,4,city", .by = "2"};
    st_dialect dialect;
    assert_int_equal(find(&options, text, strlen(text), 1, &dialect), ST_OK);
    assert_int_equal(dialect.column, 4);
    assert_string_equal(dialect.column_name, "2022");
    assert_int_equal(dialect.show_count, 4);
    assert_int_equal(dialect.by_count, 1);
    static const int64_t positions[] = {2, 3, 3, 0, 1};
    static const char *const names[] = {"city, state", "name", "name", "city", "state"};
    for (int i = 0; i < 5; i++) {
        assert_int_equal(dialect.columns[i], positions[i]);
        assert_string_equal(dialect.names[i], names[i]);
    }
    options.show = "name,weight";
    assert_int_equal(find(&options, text, strlen(text), 1, &dialect), ST_E_ARGUMENT);
    assert_non_null(strstr(st_last_message(), "options.show: list has no column \"weight\"; it has: city, state, \"city, state\", name"));
}

static void test_decimal_commas(void **state) {
    (void)state;
    static const struct {
        const char *text;
        char decimal, thousands;
    } examples[] = {
        {"a;b\n1,5;2\n", ',', '.'},          {"a;b\n1,234;2\n", '.', 0},           {"a;b\n1,234;2,5\n", ',', '.'},
        {"a;b\n1,234.5;2,5\n", '.', 0},      {"a;b\n1.234,5;2,5\n", ',', '.'},     {"a;b\n1,234,567;2\n", '.', 0},
        {"a;b\n0,125;\n", ',', '.'},         {"a;b\n1.5;2,5\n", '.', 0},           {"a;b\n1,5;2.5\n", ',', '.'},
        {"a;b\n1\u00a0234,5;2\n", ',', ' '}, {"a;b\n12 345,5;2\n", ',', ' '},      {"a;b\nx, y;2\n", '.', 0},
        {"a\tb\n1,5\t2\n", '.', 0},          {"a;b\n1.500;2,5\n", ',', '.'},       {"a;b\n1.500;2.5\n", '.', 0},
        {"a;b\n0.500;2,5\n", '.', 0},        {"a\tb\n1.500.000\t2\n", ',', '.'},   {"a;b\n1,5 \u20ac;2\n", ',', '.'},
        {"a;b\n1.5e-01;2,5\n", '.', 0},      {"a;b\n1.5e-01;2\n3,5;\n", ',', '.'},
    };
    for (size_t i = 0; i < sizeof examples / sizeof examples[0]; i++) {
        const st_delimited_options options = {.struct_size = sizeof options, .column = "1"};
        st_dialect dialect;
        assert_int_equal(find(&options, examples[i].text, strlen(examples[i].text), 1, &dialect), ST_OK);
        if (dialect.cells.decimal != examples[i].decimal || dialect.cells.thousands != examples[i].thousands)
            fail_msg("\"%s\": %c %c", examples[i].text, dialect.cells.decimal, dialect.cells.thousands);
    }
}

/* A point before three digits goes by the rest of the file, and a note says so. In doubt, the reader refuses the cell. */
static void test_doubtful_points(void **state) {
    (void)state;
    static const example examples[] = {
        {"a;b\n1.500;2,5\n", "a", "; header 2, 1", "1.500 was read with . as the thousands separator"},
        {"a;b\n1.500;1.234,5\n", "a", "; header 2, 1", NULL},
        {"a;b\n1.500;7\n", "a", "; header 2, 1", NULL},
        {"a;b\n1.500;2.5\n", "a", "; header 2, 1", NULL},
        {"a,b\n1.500,7\n", "a", ", header 2, 1", NULL},
    };
    CHECK(examples, .header = 0);
    static const example said[] = {{"a;b\n1.500;7\n", "a", "; header 2, 1", NULL}};
    CHECK(said, .decimal = ',');
    CHECK(said, .decimal = '.');
}

static void test_measures(void **state) {
    (void)state;
    static const struct {
        const char *text;
        uint64_t measure;
    } examples[] = {{"a,b\n5%,7\n", '%'},
                    {"a,b\n,$3\n$5,7\n", '$'},
                    {"a,b\n5,7%\n", 0},
                    {"a,b\n5 ms,7%\n", 'm' << 8 | 's'},
                    {"a,b\n\u20ac 5,7\n", 0xe282ac},
                    {"a,b\n5K,7\n", 0}};
    for (size_t i = 0; i < sizeof examples / sizeof examples[0]; i++) {
        const st_delimited_options options = {.struct_size = sizeof options, .column = "a"};
        st_dialect dialect;
        assert_int_equal(find(&options, examples[i].text, strlen(examples[i].text), 1, &dialect), ST_OK);
        if (dialect.cells.measure != examples[i].measure)
            fail_msg("\"%s\": %llx", examples[i].text, (unsigned long long)dialect.cells.measure);
    }
    static const example lines[] = {
        {"web1 41ms\nweb2 870ms\n", "2", "blanks record 2, 2", NULL},
        {"ann;12,50 EUR\nbob;13,00 EUR\n", "2", "; record 2, 2", NULL},
        {"land,2021 GDP,2022 GDP\nDE,12,13\n", "2", ", header 3, 2", NULL},
    };
    CHECK(lines, .header = 0);
}

/* Names and cells with single blanks in them, and empty cells: columns go by their place in the line. */
static void test_places(void **state) {
    (void)state;
    static const example examples[] = {
        {"BOX ID  IMAGE  CPU\n1234    nginx  50\n1235    redis  70\n", "CPU", "blanks header 3, 3", NULL},
        {"BOX ID  IMAGE  CPU %\n1234    nginx  50\n1235           70\n", "CPU %", "blanks header 3, 3", NULL},
        {"BOX  RUNS          AGE\nweb  12            3d\ndb   1 (3h ago)   4d\n", "AGE", "blanks header 3, 3", NULL},
        {"BOX  RUNS          AGE\nweb  12            3d\ndb   1 (3h ago)   4d\n", "RUNS", "blanks header 3, 2", NULL},
        {"FILE  SIZE USED\n/a    12G  3G\n/b    1.5T 30G\n", "USED", "blanks header 3, 3", NULL},
        {"  PID CMD\n    1 init\n12345 ls -l\n", "PID", "blanks header 2, 1", NULL},
    };
    CHECK(examples, .header = 0);
}

/* Marks that stand in values of a log part its fields by chance. */
static void test_logs(void **state) {
    (void)state;
    static const char either[] = "fields were split at \",\"; options.delimiter blanks splits at whitespace";
    static const example examples[] = {
        {"10:00:01,123 took 41 ms\n10:00:02,456 took 870 ms\n", "3", "blanks record 4, 3", NULL},
        {"x 7 (X11; Linux)\ny 8 curl\nz 9 curl\n", "2", "blanks record 3, 2", NULL},
        {"a b (c, d) 7\ne f (g, h) 8\n", "5", "blanks record 5, 5", NULL},
        {"a b c, d\ne f g, h\n", "4",
         "options.column: there is no field 4, line 1 of list has 2: a b c, d; options.delimiter blanks splits it at whitespace", NULL},
        {"ann lee,7\nbob ray,8\n", "3", "options.column: there is no field 3, line 1 of list has 2: ann lee, 7", NULL},
        {"web1 38.00 10:00:01,523\nweb2 87.90 10:00:01,456\n", "2", "blanks record 3, 2", NULL},
        {"10:00:01,523 web1 38.00\n10:00:01,456 web2 87.90\n", "-1", "blanks record 3, 0", NULL},
        {"1 ap,db\n2 eu,web\n", "1", "blanks record 2, 1", NULL},
        {"7 x,5\n8 y,6\n", "1", "blanks record 2, 1", NULL},
        {"a 7 x,5\nb 8 y,6\n", "2", ", record 2, 2", either},
        {"a 7 x, 5\nb 8 y, 6\n", "2", ", record 2, 2", either},
        {"a 7 x, 5, 9\nb 8 y, 6, 8\n", "2", ", record 3, 2", NULL},
        {"a 7 x,b\nc 8 y,6\n", "2", ", header 2, 2", NULL},
        {"page 7 of 9,5,12\npage 8 of 9,6,13\n", "2", ", record 3, 2", either},
        {"page 7 of 9,5,ann,12,2.5\npage 8 of 9,6,bob,13,3.5\n", "2", ", record 5, 2", NULL},
        {"web1 1,200\nweb2 12,050\n", "2", "blanks record 2, 2", NULL},
        {"web1 1,200\nweb2 12,150\n", "2", ", record 2, 2", either},
        {"7 a\tb\n9 c d\n", "1", "blanks record 3, 1", NULL},
        {"1 2\t3\n4 5\t6\n", "3", "blanks record 3, 3",
         "fields were split at whitespace, because a tab gives no such column; options.delimiter overrides this"},
    };
    CHECK(examples, .delimiter = 0);
}

/* Lines of words that are as many as they like, and columns that some of them lack. */
static void test_uneven_lines(void **state) {
    (void)state;
    static const example examples[] = {
        {"a b 1\na b 2\nx\n", "3", "blanks record 3, 3", NULL},
        {"12 /a\n7\n9 /c d\n", "1", "blanks record 1, 1", NULL},
        {"7 worker up\n8 404 410 3\n9 5\n", "1", "blanks record 2, 1", NULL},
        {"total 48\n-rw-r--r-- 1 ann ann 512 Dec 20\n-rw-r--r-- 3 ann ann 96 Dec 21\n", "2", "blanks record 7, 2", "begin at line 2"},
        {"web,85,unknown,unknown\ndb,7,3,4\n", "2", ", record 4, 2", "options.header yes"},
        {"web,85,unknown,unknown\ndb,7,3,4\n", "85", ", header 4, 2", "options.header no"},
    };
    CHECK(examples, .delimiter = 0);
}

/* What columns take of lines between blanks: "show" has the first, "by" the second of columns[]. */
static void test_takes(void **state) {
    (void)state;
    static const struct {
        const char *text, *column, *show, *by;
        int takes[3]; /* ST_TAKES_* of column, show and by */
    } examples[] = {
        {"7 GET /a\n8 GET /b c\n", "1", "2", NULL, {ST_TAKES_FIELD, ST_TAKES_REST, 0}},
        {"7 GET /a\n8 GET /b c\n", "1", "2", "3", {ST_TAKES_FIELD, ST_TAKES_FIELD, ST_TAKES_REST}},
        {"7 GET /a\n8 GET /b c\n", "1", NULL, "2", {ST_TAKES_FIELD, ST_TAKES_FIELD, 0}},
        {"7 web 5 up\n8 db 6 down\n", "1", "2", NULL, {ST_TAKES_FIELD, ST_TAKES_FIELD, 0}},
        {"a 7 GET /a\nb 8 GET /b c\n", "2", "3", NULL, {ST_TAKES_FIELD, ST_TAKES_FIELD, 0}},
        {"7 8 9\n8 9 10\n", "1", "2-", NULL, {ST_TAKES_FIELD, ST_TAKES_AS_IT_STANDS, 0}},
        {"a 7\nb 8 x\n", "2", "1", NULL, {ST_TAKES_FIELD, ST_TAKES_FIELD, 0}},
        {"a 10 Hours\nb 2 Days\n", "2", "1", NULL, {ST_TAKES_REST, ST_TAKES_FIELD, 0}},
        {"a 10 Hours\nb 2 Days\n", "2", "3", NULL, {ST_TAKES_UNIT, ST_TAKES_REST, 0}},
        {"a $ 7\nb -\n", "2", "1", NULL, {ST_TAKES_REST, ST_TAKES_FIELD, 0}},
        {"N CMD\n7 ls -l\n", "N", "CMD", NULL, {ST_TAKES_FIELD, ST_TAKES_REST, 0}},
        {"a,7,x\nb,8,y\n", "2", "3", "2-", {ST_TAKES_FIELD, ST_TAKES_FIELD, ST_TAKES_AS_IT_STANDS}},
    };
    for (size_t i = 0; i < sizeof examples / sizeof examples[0]; i++) {
        const st_delimited_options options = {
            .struct_size = sizeof options, .column = examples[i].column, .show = examples[i].show, .by = examples[i].by};
        st_dialect dialect;
        if (find(&options, examples[i].text, strlen(examples[i].text), 1, &dialect) != ST_OK)
            fail_msg("\"%s\": %s", examples[i].text, st_last_message());
        const int found[] = {dialect.takes[ST_DIALECT_COLUMNS], dialect.takes[0], dialect.takes[1]};
        if (memcmp(found, examples[i].takes, sizeof found) != 0)
            fail_msg("\"%s\": %d, %d, %d", examples[i].text, found[0], found[1], found[2]);
    }
}

/* Where the first record begins, and its line. */
static void test_first_record(void **state) {
    (void)state;
    static const struct {
        const char *text, *rest;
        int64_t line;
        st_delimited_options options;
    } examples[] = {
        {"a,b\n1,2\n", "1,2\n", 2, {.column = "b"}},
        {"a,b\r\n1,2\r\n", "1,2\r\n", 2, {.column = "b"}},
        {"a,b\r\r\n1,2\r\r\n", "1,2\r\r\n", 2, {.column = "b"}},
        {"a,b\r1,2\r3,4", "1,2\r3,4", 2, {.column = "b"}},
        {"a,b\r\"1\n2\",2\r", "\"1\n2\",2\r", 2, {.column = "b"}},
        {"\n\n1,2\n", "1,2\n", 3, {.column = "1"}},
        {"\"a\nx\",b\n1,2\n", "1,2\n", 3, {.column = "b"}},
        {"Report\n\na,b\n1,2\n", "1,2\n", 4, {.column = "b", .skip_lines = 1}},
        {"# from \"a\n# logger\na,b\n#x\n1,2\n", "#x\n1,2\n", 4, {.column = "b", .comment = "#"}},
        {"a,b", "", 2, {.column = "b"}},
    };
    for (size_t i = 0; i < sizeof examples / sizeof examples[0]; i++) {
        const char *text = examples[i].text;
        st_dialect dialect;
        if (find(&examples[i].options, text, strlen(text), 1, &dialect) != ST_OK) fail_msg("\"%s\": %s", text, st_last_message());
        assert_string_equal(text + dialect.first, examples[i].rest);
        assert_int_equal(dialect.first_line, examples[i].line);
    }
}

static void test_text_that_goes_on(void **state) {
    (void)state;
    const st_delimited_options options = {.struct_size = sizeof options, .column = "b"};
    const char *text = "\"a\nx\",b\r\n1,2\n";
    const size_t line = strlen("\"a\nx\",b\r\n");
    for (size_t length = 0; length <= strlen(text); length++) {
        st_dialect dialect;
        const st_status status = find(&options, text, length, 0, &dialect);
        assert_int_equal(status, length < line ? ST_E_STATE : ST_OK);
        if (status == ST_OK) assert_int_equal(dialect.first, line);
    }
}

static void test_options(void **state) {
    (void)state;
    static const st_delimited_options wrong[] = {
        {.delimiter = '7'}, {.delimiter = '"'}, {.delimiter = 300}, {.delimiter = '\n'},
        {.header = 3},      {.cells = -1},      {.missing = 3},     {.decimal = ';'},
        {.thousands = '.'}, {.thousands = '1'}, {.skip_lines = -1}, {.decimal = ',', .thousands = ','},
    };
    for (size_t i = 0; i < sizeof wrong / sizeof wrong[0]; i++) {
        st_dialect dialect;
        assert_int_equal(find(&wrong[i], "1\n", 2, 1, &dialect), ST_E_ARGUMENT);
        assert_int_equal(strncmp(st_last_message(), "options.", 8), 0);
    }
}

static void test_decomposed_names(void **state) {
    (void)state;
    char out[8] = "xxxxxxx";
    assert_int_equal(st_delimited_decompose_name("a\xc3\xbc", 3, NULL, 0), 4);
    assert_int_equal(st_delimited_decompose_name("a\xc3\xbc", 3, out, 3), 4);
    assert_int_equal(out[3], 'x');
    assert_int_equal(st_delimited_decompose_name("a\xfc", 2, out, 4), 4); /* Windows-1252 */
    assert_string_equal(out, "au\xcc\x88xxx");
    assert_int_equal(st_delimited_decompose_name(NULL, 0, out, 4), -1);
    assert_int_equal(st_delimited_decompose_name("a", 1, NULL, 4), -1);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_separators),
        cmocka_unit_test(test_headers),
        cmocka_unit_test(test_row_names),
        cmocka_unit_test(test_columns),
        cmocka_unit_test(test_doubtful_headers),
        cmocka_unit_test(test_lists_of_columns),
        cmocka_unit_test(test_decimal_commas),
        cmocka_unit_test(test_first_record),
        cmocka_unit_test(test_text_that_goes_on),
        cmocka_unit_test(test_titles),
        cmocka_unit_test(test_options),
        cmocka_unit_test(test_doubtful_points),
        cmocka_unit_test(test_measures),
        cmocka_unit_test(test_logs),
        cmocka_unit_test(test_uneven_lines),
        cmocka_unit_test(test_takes),
        cmocka_unit_test(test_places),
        cmocka_unit_test(test_decomposed_names),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
