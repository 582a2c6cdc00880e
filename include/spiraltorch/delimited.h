/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * delimited.h - a streaming reader for CSV, TSV, whitespace-separated columns, plain lists of numbers, JSON Lines and logfmt.
 *
 * The reader detects the dialect from the first lines, and returns the numbers of one column in blocks. Other columns and whole records of
 * the current block are parsed only on request. Files are treated as untrusted. No function needs a context. `host` supplies the host
 * services; NULL means libc.
 *
 * JSON Lines and logfmt are detected if all columns are given by name. A nested key's name is its path, as in http.route. Names are
 * case-sensitive and have at most 255 bytes; at most 64 can be given. Lines that are not records are skipped and counted, unless missing
 * cells are rejected. So are records nested more than 256 deep. JSON objects may follow a prefix, if most of the first ones do.
 */
#ifndef SPIRALTORCH_DELIMITED_H
#define SPIRALTORCH_DELIMITED_H

#include <stdint.h>

#include "export.h"
#include "host.h"
#include "status.h"

#ifdef __cplusplus
extern "C" {
#endif

typedef struct st_delimited st_delimited;
struct st_key_encoder; /* see keys.h */

/* Option values. To use any other delimiter, pass the character itself. */
enum { ST_DELIMITER_AUTO = 0, ST_DELIMITER_BLANKS = ' ' };
enum { ST_HEADER_AUTO = 0, ST_HEADER_YES = 1, ST_HEADER_NO = 2 };
/*
 * Cell types:
 * - NUMBERS: plain numbers. Durations are detected automatically.
 * - UNITS: sizes such as 4.0K or 12MiB, and rates such as 5 MB/s or 941 Mbps. They are in bytes, or in the unit "bit" if the first is.
 * - DATES: dates and times.
 * - TEXT: any text. Each nonempty cell is returned with the value 0; read it with st_delimited_text.
 * - NONE: no column is parsed. Every record is returned with the value 0.
 * - DURATIONS: durations such as 1h30m or 00:12:30, in seconds.
 */
enum { ST_CELLS_NUMBERS = 0, ST_CELLS_UNITS = 1, ST_CELLS_DATES = 2, ST_CELLS_TEXT = 3, ST_CELLS_NONE = 4, ST_CELLS_DURATIONS = 5 };
/* Numbers with an optional suffix m for thousandths, as Kubernetes writes CPU quantities: 250m is 0.25. */
enum { ST_CELLS_MILLI = 6 };
/* The order of day and month in a date such as 05/06/2024. ST_YEAR_FIRST is for two-digit years, as in 24-06-05. */
enum { ST_DAY_AUTO = 0, ST_DAY_FIRST = 1, ST_MONTH_FIRST = 2, ST_YEAR_FIRST = 3 };
/* Flags for the parts that a timestamp has. Two-digit years are 1969 to 2068, and a missing year is ST_ASSUMED_YEAR, a leap year. */
enum { ST_TIME_HAS_CENTURY = 1, ST_TIME_HAS_YEAR = 2, ST_TIME_HAS_DAY = 4, ST_TIME_HAS_CLOCK = 8, ST_TIME_HAS_ZONE = 16 };
enum { ST_ASSUMED_YEAR = 2000 };
/* Skip missing cells, or reject them. ST_MISSING_ANY also skips non-numeric cells and records with more fields than the first line. */
enum { ST_MISSING_LEFT_OUT = 0, ST_MISSING_REFUSED = 1, ST_MISSING_ANY = 2 };
/* The formats of st_delimited_info. */
enum { ST_TEXT_FORMAT_TABLE = 0, ST_TEXT_FORMAT_JSON_LINES = 1, ST_TEXT_FORMAT_LOGFMT = 2 };

typedef struct st_delimited_options {
    uint32_t struct_size; /* sizeof(st_delimited_options) */
    int32_t delimiter;    /* ST_DELIMITER_*, or an ASCII character */
    int32_t header;       /* ST_HEADER_* */
    int32_t cells;        /* ST_CELLS_*: how to parse the column; see above */
    int32_t missing;      /* ST_MISSING_* */
    int32_t decimal;      /* decimal separator, '.' or ','; 0: detect */
    int32_t thousands;    /* thousands separator; 0: none */
    int32_t threads;      /* 0: ST_NUM_THREADS, or the number of processors */
    int64_t skip_lines;   /* number of leading lines to skip */
    int64_t line_limit;   /* maximum record length in bytes; 0: 64 MiB */
    const char *comment;  /* skip lines with this prefix; NULL: none */
    const char *column;   /* the column to read: a header name, a 1-based position, or a negative one from the end (of each
                             line, in whitespace-separated text); NULL: lines have only one field. With ST_CELLS_DATES, also a
                             date column and a time column, separated by a comma */
    const char *show;     /* comma-separated names or positions of columns to return as text; NULL: none. Unless a column has
                             that name, "9-" means the raw record from field 9 on, and "file" means the file's path */
    const char *by;       /* more text columns, given like `show`, to group by; unquoted spaces around their text are removed */
    const char *null;     /* comma-separated extra markers for missing values; numbers match in any spelling; NULL: none */
    int64_t first_record; /* number of the first record, for a file that continues earlier files */
    int32_t day;          /* ST_DAY_AUTO (detect from the first lines), ST_DAY_FIRST, ST_MONTH_FIRST or ST_YEAR_FIRST */
    const char *unit;     /* unit of the numbers, such as info.unit of another file, or "m" for meters; NULL: detect */
    /*
     * With ST_CELLS_DATES: the format of the timestamps, in the codes of strptime; NULL: detect. The codes are %Y %y %m %b %B %h %d %e %j
     * %a %A %H %k %I %l %p %M %S %z %Z %s %F %D %T %R %r %n %t %%, and %f for a fraction of a second. Names are English.
     */
    const char *time_format;
    /*
     * Nonzero: records are consecutive samples. Unless missing cells are rejected, a line that was cut short is then a missing record, and
     * so is an empty line in a file with one column, unless one follows every record. If they are rejected, such a line is an error.
     */
    int32_t is_series;
    /*
     * For a pipe that may never end; may be NULL. It is polled while reading, from any thread. Once it returns nonzero, which it must keep
     * doing, the input ends after the last complete line.
     */
    int32_t (*is_cut)(void);
    int32_t is_part; /* nonzero: the file is one of several. A field that no record of a log has is then a late note, not an error */
    /*
     * With `by`: an encoder of keys.h that numbers the groups, mostly on the reader's threads; NULL: none. A key is the text of each field,
     * preceded by its length as a uint32_t. The encoder is borrowed, and st_delimited_next adds the keys of the block that it returns.
     */
    struct st_key_encoder *encoder;
    /*
     * With `encoder`: a length such as "5m", in whole seconds; NULL: none. The first column of `by` then has times, which `day` and
     * `time_format` describe. In keys, each is replaced by the start of its bucket, as 2024-03-01T12:05:00Z, or by "" if it is missing.
     * Buckets count from Monday, 2000-01-03, in UTC.
     */
    const char *bucket;
    const char *epoch; /* with `bucket`: the unit of Unix times, "s", "ms", "us" or "ns"; NULL: by their digits, with a late note */

    int32_t nan_is_missing; /* nonzero: a cell such as nan or NaN is missing, like NA; 0: it is a number */
    /*
     * Nonzero: skip the rows of a table that look like totals, and count them. Such a row has a digit and a word like Total or Sum, and no
     * other word of over three letters. It takes a record number, except in a series.
     */
    int32_t skips_totals;
} st_delimited_options;

/* The detected format, and running counts. The reader owns the strings, which are valid until it is closed. */
typedef struct st_delimited_info {
    uint32_t struct_size;
    int32_t delimiter; /* ST_DELIMITER_BLANKS, or the character */
    int32_t has_header;
    int32_t can_rewind;       /* 0 for a pipe */
    int32_t show_count;       /* number of columns in `show` */
    int32_t by_count;         /* number of columns in `by` */
    const char *column;       /* name of the numeric column; without a header, its position, or "value" if it is the only one */
    const char *const *names; /* names of the show_count + by_count text columns */
    const char *header;       /* the raw header record, without its line ending; NULL: none */
    int64_t header_length;
    const char *note;     /* explains an ambiguous detection and names the option that overrides it; "" if there was none */
    int64_t size;         /* file size in bytes; -1: unknown */
    int64_t bytes;        /* bytes read so far */
    int64_t records;      /* records read so far */
    int64_t missing;      /* records skipped so far because they have no number in the numeric column */
    const char *line_end; /* line ending of the first line: "\n", "\r\n" or "\r" */
    int64_t fields;       /* maximum number of fields in a record; 0: the file has no records */
    int64_t unread;       /* how many of `missing` would be errors without ST_MISSING_ANY */
    int64_t first_unread; /* line number of the first such record; 0: none */
    int64_t beyond;       /* integers wider than 64 bits so far; they compare equal if they round to the same double */
    int32_t cells;        /* ST_CELLS_*: the option's value, unless durations were detected in a column of numbers */
    const char *unit;     /* the unit of all numbers, such as "ms", "%" or "EUR"; "": unknown */
    /* Counts of nonzero durations and sizes so far: */
    int64_t bare;      /* numbers without a unit, read in `unit` if there is one, otherwise as seconds or bytes */
    int64_t converted; /* cells with a different unit, excluding `millis` */
    int64_t millis;    /* sizes with a lowercase m: read as MiB, but may mean thousandths */
    int64_t words;     /* whitespace-separated timestamps followed by an ignored time zone */
    /* Nonzero durations so far that have a unit: */
    int64_t lone_m;      /* a number and m, as in 250m: read as minutes, but may mean thousandths or meters */
    int64_t other_spans; /* all others, which show that the column holds durations */
    /*
     * With ST_CELLS_NONE and `by`: the line number of a header that may really be data, because the rows below it are text too. Otherwise
     * 0. If its key recurs in the first 100 records, the line is read as data instead.
     */
    int64_t doubtful_header;
    int64_t table_line;       /* line number of the header, or else of the first record */
    int64_t position;         /* 1-based position of the numeric column; 0: it counts from the end of each line */
    int64_t repeated_headers; /* lines so far that repeat a line of the header, and were skipped; they are not records */
    const char *column_unit;  /* for display, in UTF-8: the unit of the values, from the cells, a row of units or the preamble; or "" */
    double sample_interval;   /* seconds from one record to the next, if the header gives them; otherwise 0 */
    int32_t time_parts;       /* with ST_CELLS_DATES: the ST_TIME_HAS_* flags of the first timestamp */
    const char *late_note;    /* like `note`, for doubtful cells that detection did not see; it grows while the file is read */
    int32_t format;           /* ST_TEXT_FORMAT_*. A log has no delimiter, header or position */
    int64_t non_records;      /* lines of a log so far that are neither records nor empty */
    int64_t first_non_record; /* line number of the first; 0: none */
    int64_t without_key;      /* numbers so far with an empty key: a log lacks a field of `by` or has null, or a time is missing */
    int64_t totals;           /* rows so far that options.skips_totals skipped */
} st_delimited_info;

/* A block of numbers, in file order. The pointers are valid until the next call of st_delimited_next, _rewind or _close. */
typedef struct st_delimited_block {
    uint32_t struct_size;
    int64_t count;          /* 0 at the end of the file */
    const double *values;   /* rounded down if the number is not exactly representable as a double */
    const uint32_t *rests;  /* remainders: the low part of a 64-bit integer, or the nanoseconds of a date (whose value is Unix time
                               in seconds). NULL: all 0. Comparing (value, rest) pairs gives the exact order */
    const int64_t *records; /* 0-based record numbers; records with missing cells count, but empty lines and the header do not */
    const int32_t *codes;   /* the group of each number, from options.encoder; NULL without one */
    int32_t ends_in_total;  /* the last number is in a row that looks like a total (see skips_totals), and is not the first record */
    int32_t key_is_total;   /* with ends_in_total and `codes`: the word that makes it look so is in a column of `by` */
    /*
     * The element with the largest magnitude so far among the file's first 100 records, where a total may also be; the first of equal ones.
     * -1: it is in another block, or all are 0.
     */
    int64_t largest;
    int32_t largest_is_total;     /* that element's row looks like a total */
    int32_t largest_key_is_total; /* like key_is_total, for that row */
} st_delimited_block;

/*
 * Opens a file; "-" is standard input. Free *reader with st_delimited_close. Errors:
 * - ST_E_ARGUMENT: an invalid option, or an ambiguous marker in `null`. Also an unknown column, or several columns and none selected; the
 *   message then lists the columns.
 * - ST_E_FORMAT: the first lines are malformed, or the column's first number may be a year that names it (set skip_lines and header).
 * - ST_E_IO, ST_E_MEMORY.
 */
ST_API st_status st_delimited_open(const st_host *host, const char *path, const st_delimited_options *options, st_delimited **reader);

/* Reads the format and the counts so far. Errors: ST_E_ARGUMENT (a NULL argument or an unknown struct_size). */
ST_API st_status st_delimited_get_info(const st_delimited *reader, st_delimited_info *info);

/*
 * Reads the next block, of at most 65,536 numbers. ST_E_FORMAT names the file, line and field. Its causes are a non-numeric cell, more
 * fields than the first line has, a line over the limit, an unclosed quote, or a cell with two readings: 1,234; 2.500 where numbers may
 * have decimal commas; 0.3 among percentages; 2 V below 900 mV; or 2 GB below 900 KB without ST_CELLS_UNITS. ST_E_ARGUMENT at the end of
 * a log names a field that no record has. After an error, every later call returns the same error.
 */
ST_API st_status st_delimited_next(st_delimited *reader, st_delimited_block *block);

/* Selects the text for st_delimited_text: the whole record, or the numeric field. Values from 0 select a column of `show` or `by`. */
enum { ST_TEXT_RECORD = -1, ST_TEXT_NUMBER = -2 };

/*
 * Returns text for element `at` of the current block: an unquoted field, or the raw record without its line ending. The text is not
 * NUL-terminated, and is valid until the next call on the reader. A field beyond the end of the record is empty.
 * Errors: ST_E_ARGUMENT, ST_E_MEMORY.
 */
ST_API st_status st_delimited_text(st_delimited *reader, int64_t at, int32_t which, const char **text, int64_t *length);

/* Returns the 1-based line on which the record of element `at` of the current block begins. Errors: ST_E_ARGUMENT. */
ST_API st_status st_delimited_line(const st_delimited *reader, int64_t at, int64_t *line);

/*
 * Parses a NUL-terminated string like a cell of the numeric column, so that a bound can be given in the file's own notation.
 * Errors: ST_E_ARGUMENT if the text is not a number, is a missing value, or is ambiguous. It is also ambiguous if it is like 1.125 beside a
 * detected decimal comma, like 12:00 among cells such as 09:00:00, or a bare number among durations with several units.
 */
ST_API st_status st_delimited_parse(const st_delimited *reader, const char *text, double *value, uint32_t *rest);

/* Rewinds to the first record. Errors: ST_E_STATE (the input is a pipe), ST_E_IO. */
ST_API st_status st_delimited_rewind(st_delimited *reader);

/* Closes the reader, even in the middle of a file. NULL is allowed. */
ST_API void st_delimited_close(st_delimited *reader);

/*
 * Returns 1 if two names are the same text, and otherwise 0. Each may be UTF-8, precomposed or decomposed, or else Windows-1252. Column
 * names are matched this way. Lengths are in bytes.
 */
ST_API int32_t st_delimited_same_name(const char *a, int64_t a_length, const char *b, int64_t b_length);

/*
 * Writes the decomposed UTF-8 form that st_delimited_same_name compares, without a NUL, for use as a hash key. Returns its length in bytes.
 * If that exceeds capacity, the output is incomplete. Returns -1 if an argument is NULL or negative; decomposed may be NULL at capacity 0.
 */
ST_API int64_t st_delimited_decompose_name(const char *name, int64_t length, char *decomposed, int64_t capacity);

/*
 * Formats a number from a block in its shortest round-trip form, and returns the length. The output matches st_format_element for a
 * double, except that 64-bit integers of 2^53 and above are written in full.
 */
ST_API int32_t st_format_exact(double value, uint32_t rest, char text[32]);

/*
 * Formats an ST_CELLS_DATES value as ISO 8601 in UTC, with as many fractional digits as needed: 2024-05-06T07:08:09.5Z. Midnight is
 * written as just the date. `value` may have a fraction, as when it is interpolated. Outside the years 0001 to 9999, it is written as a
 * number.
 */
ST_API int32_t st_format_date(double value, uint32_t rest, char text[32]);

#ifdef __cplusplus
}
#endif

#endif
