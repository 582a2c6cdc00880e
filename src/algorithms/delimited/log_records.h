/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * log_records.h - parses one line of a structured log, JSON Lines or logfmt, and picks out the named fields.
 *
 * A line is passed as [at, end). *end is its line break or a NUL, and ST_LOG_SLACK more bytes must be readable. If a key occurs twice in a
 * record, the last value counts.
 */
#ifndef ST_DELIMITED_LOG_RECORDS_H
#define ST_DELIMITED_LOG_RECORDS_H

#include <stddef.h>
#include <stdint.h>

enum { ST_LOG_SLACK = 32, ST_LOG_MAX_FIELDS = 64, ST_LOG_MAX_NAME = 255, ST_LOG_MAX_DEPTH = 256 };

/* A set of fields, with bit i for field i. */
typedef uint64_t st_log_set;

/* The fields to pick out. A nested key's name is its path, joined by dots: http.route. */
typedef struct st_log_fields {
    int count;
    bool reads_sizes; /* with ST_CELLS_UNITS */
    st_log_set by_length[ST_LOG_MAX_NAME + 1];
    char names[ST_LOG_MAX_FIELDS][ST_LOG_MAX_NAME + 1];
} st_log_fields;

/*
 * BARE is a number, an unquoted word, or a JSON object or array. STRING is the text between quotes, and ESCAPED is such a text that
 * contains backslash escapes.
 */
typedef enum st_log_kind { ST_LOG_ABSENT = 0, ST_LOG_NULL, ST_LOG_BARE, ST_LOG_STRING, ST_LOG_ESCAPED } st_log_kind;

typedef struct st_log_value {
    const char *text;
    uint32_t length;
    st_log_kind kind;
} st_log_value;

/* Collects the distinct keys of records for a message, as "a, b.c, d". Start with a zeroed struct. */
typedef struct st_log_keys {
    char list[240];
    int is_full;
} st_log_keys;

/*
 * st_json_shape holds the text between the values of the previous JSON record: its keys and punctuation. A logger repeats that text in most
 * records, which can then be validated by comparing bytes. The shape points into the previous record, so set `count` to 0 if the text
 * moves. Initialize both `count` and `misses` to 0.
 */
enum { ST_JSON_MAX_STEPS = 128 };
typedef struct st_json_shape {
    int count;
    int misses; /* lines that did not match the shape, minus lines that did */
    struct st_json_step {
        const char *gap; /* the text before a value; in the last step, the text that ends the line */
        size_t length;
        st_log_set fields; /* the requested fields that get this value */
        int max_depth;     /* how many levels of objects and arrays the value may have */
    } steps[ST_JSON_MAX_STEPS];
} st_json_shape;

/*
 * These two parse a line into values[0, fields->count), which the caller must zero first. They return 0 if the line is not a record, and
 * `values` is then undefined. Otherwise st_json_line_read returns 1, and st_logfmt_line_read returns the number of pairs. Unless `keys` is
 * NULL, the line's keys are added to it.
 */
int st_json_line_read(const st_log_fields *fields, const char *at, const char *end, st_json_shape *shape, st_log_keys *keys,
                      st_log_value *values);
int st_logfmt_line_read(const st_log_fields *fields, const char *at, const char *end, st_log_keys *keys, st_log_value *values);

/*
 * Returns the start of a line's content. Skips whitespace, byte-order marks, and the NUL bytes that a log starts with if it was truncated
 * while its writer had it open.
 */
const char *st_log_line_start(const char *at, const char *end);

/*
 * Returns the first opening brace of a line if the text before it can be a prefix that another program added, such as a file name, a
 * container name or a timestamp. Otherwise returns `at`.
 */
const char *st_json_skip_prefix(const char *at, const char *end);

/* Adds a name of at most ST_LOG_MAX_NAME bytes to a list with fewer than ST_LOG_MAX_FIELDS. */
void st_log_fields_add(st_log_fields *fields, const char *name, size_t length);

void st_log_keys_add(st_log_keys *keys, const char *key, size_t length);

/* Decodes JSON's escapes and \' into `copy`, which needs `length` bytes, and returns the bytes written. Other escapes are kept. */
size_t st_log_unescape(const char *text, size_t length, char *copy);

#endif
