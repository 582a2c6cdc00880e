/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* text_options.c - parses the text format options. */
#include "io/text_options.h"

#include <stdint.h>
#include <string.h>

static const char *const headers[] = {"auto", "yes", "no", NULL};    /* as ST_HEADER_* */
static const char *const missing[] = {"skip", "error", "any", NULL}; /* as ST_MISSING_* */
static const char *const totals[] = {"skip", "keep", NULL};
static const char *const decimals[] = {"auto", ".", ",", NULL};
static const char *const types[] = {"number", "date", "dmy", "mdy", "ymd", NULL}; /* the last three from ST_DAY_FIRST on */
static const char *const m_suffixes[] = {"auto", "minutes", "milli", "meters", NULL};
static const char *const epochs[] = {"s", "ms", "us", "ns", NULL};
enum { M_AUTO, M_MINUTES, M_MILLI, M_METERS };

int32_t st_text_setup_options(st_text_setup *text, st_option *options) {
    const st_option own[] = {
        {"column", 'c', ST_OPTION_TEXT, "NAME|N",
         "text: the column with the numbers, by name or 1-based position;\n-1 is the last, -2 the one before", &text->options.column, 0, 0,
         NULL, NULL},
        {"delimiter", 'd', ST_OPTION_TEXT, "D",
         "text: the field delimiter: a character, or tab, comma, semicolon,\npipe or blanks; default: detected", &text->delimiter, 0, 0,
         NULL, NULL},
        {"header", 0, ST_OPTION_WORD, "auto|yes|no", "text: whether the first line is a header; auto detects it", &text->header, 0, 0,
         headers, NULL},
        {"skip-lines", 0, ST_OPTION_NUMBER, "N", "text: number of lines to skip at the start", &text->options.skip_lines, 0, INT64_MAX,
         NULL, NULL},
        {"comment", 0, ST_OPTION_TEXT, "TEXT", "text: skip lines with this prefix, as in --comment '#'", &text->options.comment, 0, 0, NULL,
         NULL},
        {"missing", 0, ST_OPTION_WORD, "skip|error|any",
         "text: skip empty cells, NA, NaN and similar (default); report\nthem as an error; or skip any cell that is not a number",
         &text->missing, 0, 0, missing, &text->has_missing},
        {"null", 0, ST_OPTION_TEXT, "CELL[,...]", "text: more values to treat as missing, such as -999,unknown", &text->options.null, 0, 0,
         NULL, NULL},
        {"total", 0, ST_OPTION_WORD, "skip|keep",
         "text: leave out the rows that look like totals, or take them as\ndata; required if the last or the largest row does",
         &text->keeps_totals, 0, 0, totals, &text->has_total},
        {"decimal", 0, ST_OPTION_WORD, "C", "text: the decimal separator, . or , (default: detected)", &text->decimal, 0, 0, decimals,
         NULL},
        {"thousands", 0, ST_OPTION_TEXT, "C", "text: the thousands separator, as in 1,234", &text->thousands, 0, 0, NULL, NULL},
        {"units", 0, ST_OPTION_FLAG, NULL, "text: read sizes such as 4.0K, 12MiB or 5 Mbps by value\n(K is 1024, KB is 1000)", &text->units,
         0, 0, NULL, NULL},
        {"m-suffix", 0, ST_OPTION_WORD, "minutes|milli|meters",
         "text: what m means in 250m; required if such cells are mixed\nwith bare numbers", &text->m_suffix, 0, 0, m_suffixes, NULL},
        {"type", 0, ST_OPTION_WORD, "number|date|dmy|mdy|ymd",
         "text: the column's type; dmy, mdy and ymd are dates such as\n05/06/24 with the day, the month or the year first", &text->type, 0,
         0, types, NULL},
        {"time-format", 0, ST_OPTION_TEXT, "FORMAT", "text: read dates with the codes of strptime and %f, as in\n'%d.%m.%y %H:%M:%S.%f'",
         &text->options.time_format, 0, 0, NULL, NULL},
    };
    _Static_assert(sizeof own / sizeof own[0] == ST_TEXT_SETUP_OPTIONS, "the header says how many");
    memcpy(options, own, sizeof own);
    return ST_TEXT_SETUP_OPTIONS;
}

int32_t st_text_bucket_options(st_text_setup *text, st_option *options) {
    const st_option own[] = {
        {"bucket", 0, ST_OPTION_TEXT, "LENGTH",
         "text: cut the times in the first column of --by into buckets,\nsuch as 30s, 5m, 1h or 1d, in UTC; they are printed in time order",
         &text->options.bucket, 0, 0, NULL, NULL},
        {"epoch", 0, ST_OPTION_TEXT, "s|ms|us|ns", "text: with --bucket, the unit of Unix times; default: by their digits",
         &text->options.epoch, 0, 0, epochs, NULL},
    };
    _Static_assert(sizeof own / sizeof own[0] == ST_TEXT_BUCKET_OPTIONS, "the header says how many");
    memcpy(options, own, sizeof own);
    return ST_TEXT_BUCKET_OPTIONS;
}

/* Parses the argument of --delimiter: a word such as "tab" or "comma", or one ASCII character. Returns the character, or -1 if invalid. */
static int32_t delimiter_of(const char *text) {
    static const struct {
        const char *word;
        char character;
    } words[] = {{"tab", '\t'},   {"\\t", '\t'},  {"comma", ','},  {"semicolon", ';'}, {"pipe", '|'},
                 {"blanks", ' '}, {"blank", ' '}, {"spaces", ' '}, {"space", ' '}};
    for (size_t i = 0; i < sizeof words / sizeof words[0]; i++) {
        if (strcmp(text, words[i].word) == 0) return words[i].character;
    }
    const unsigned char first = (unsigned char)text[0];
    return first != 0 && text[1] == 0 && first < 128 && (first >= 32 || first == '\t') ? first : -1;
}

static const char *first_given(const st_text_setup *text) {
    const st_delimited_options *options = &text->options;
    return options->column        ? "column"
           : options->show        ? "show"
           : options->by          ? "by"
           : text->delimiter      ? "delimiter"
           : text->header         ? "header"
           : options->skip_lines  ? "skip-lines"
           : options->comment     ? "comment"
           : text->missing        ? "missing"
           : options->null        ? "null"
           : text->has_total      ? "total"
           : text->decimal        ? "decimal"
           : text->thousands      ? "thousands"
           : text->units          ? "units"
           : text->m_suffix       ? "m-suffix"
           : text->type           ? "type"
           : options->time_format ? "time-format"
                                  : NULL;
}

int st_text_setup_check(st_text_setup *text, const char *command) {
    st_delimited_options *options = &text->options;
    options->struct_size = sizeof *options;
    options->header = text->header;
    options->missing = text->missing;
    options->skips_totals = text->has_total && !text->keeps_totals;
    options->decimal = text->decimal ? *decimals[text->decimal] : 0;
    if (options->bucket && !options->by) {
        return st_cli_usage(command, "--bucket: requires a column of times; name it with --by, as in --by time");
    }
    if (options->epoch && !options->bucket) {
        return st_cli_usage(command, "--epoch: describes the times of --bucket; add that, as in --bucket 1m");
    }
    /* With --bucket, an order or a format of dates describes its times, and not the column. */
    const int has_dates = options->bucket ? text->type == 1 : text->type || options->time_format;
    options->cells = has_dates ? ST_CELLS_DATES : text->units ? ST_CELLS_UNITS : ST_CELLS_NUMBERS;
    options->day = text->type > 1 ? text->type - 1 : ST_DAY_AUTO;
    text->given = first_given(text);
    if (options->time_format && options->day != ST_DAY_AUTO) {
        return st_cli_usage(command, "--type: sets the order of dates, and so does --time-format; leave one of them out");
    }
    if (has_dates && text->units) {
        return st_cli_usage(command, "--units: reads sizes, but %s reads dates; leave one of them out",
                            text->type ? "--type date" : "--time-format");
    }
    if (text->m_suffix != M_AUTO && (has_dates || text->units)) {
        return st_cli_usage(command, "--m-suffix: does not apply to the %s; leave one of them out",
                            text->units  ? "sizes of --units"
                            : text->type ? "dates of --type"
                                         : "dates of --time-format");
    }
    if (text->m_suffix == M_MINUTES) options->cells = ST_CELLS_DURATIONS;
    if (text->m_suffix == M_MILLI) options->cells = ST_CELLS_MILLI;
    if (text->m_suffix == M_METERS) options->unit = "m";
    if (options->comment && !*options->comment) {
        return st_cli_usage(command, "--comment: is empty, which matches every line; give the comment prefix, as in --comment '#'");
    }
    if (text->delimiter) {
        options->delimiter = delimiter_of(text->delimiter);
        if (options->delimiter < 0) {
            return st_cli_usage(command, "--delimiter: '%s' is not a single character; give one, or tab, comma, semicolon, pipe or blanks",
                                text->delimiter);
        }
    }
    if (text->thousands) {
        options->thousands = (unsigned char)text->thousands[0];
        const int is_sign = text->thousands[0] && !text->thousands[1] && strchr(",.' _", text->thousands[0]);
        if (!is_sign || options->thousands == options->decimal) {
            return st_cli_usage(command, "--thousands: '%s' %s; give one of , . ' _ or a blank", text->thousands,
                                is_sign ? "is already the decimal separator" : "is not a thousands separator");
        }
    }
    return ST_CLI_OK;
}
