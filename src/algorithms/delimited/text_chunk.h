/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * text_chunk.h - one chunk of a file: its text, its record boundaries, and the numbers of one column.
 *
 * A chunk ends at the end of a record. An error in a record is not reported at once, but stored in the chunk's `error`. The reader can then
 * report the first error in file order, whichever thread finished first.
 *
 * The column whose numbers are read is called the ranked column. A `row` is the index of a record in the chunk's scan (see scan.h).
 */
#ifndef ST_DELIMITED_TEXT_CHUNK_H
#define ST_DELIMITED_TEXT_CHUNK_H

#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include "delimited/detect_log.h"
#include "delimited/dialect.h"
#include "delimited/nulls.h"
#include "delimited/scan.h"
#include "delimited/time_buckets.h"
#include "delimited/unit_counts.h"
#include "io/source.h"
#include "spiraltorch/host.h"
#include "spiraltorch/status.h"

/* The parsing rules shared by all chunks. */
typedef struct st_record_rules {
    const st_host *host;
    const st_dialect *dialect;
    const st_log *log;     /* NULL for a table */
    size_t comment_length; /* of dialect->comment; 0 without comments */
    size_t limit;          /* longest record in bytes */
    int rejects_missing;
    int skips_unread;                /* skip cells that are not numbers */
    int skips_totals;                /* see total_rows.h */
    int is_series, allows_cut_lines; /* see st_delimited_options.is_series */
    /* The header and the lines above it, with their line breaks. A record that repeats one of them is skipped. */
    const char *header_lines;
    size_t header_lines_length;
    const char *directive; /* the header, if it is a #Fields line; otherwise NULL */
    st_doubt_set watched;  /* the doubts (see doubts.h) to check for, except those that earlier chunks have already raised */
    st_nulls nulls;
    const st_scan_kernels *kernels;
    const char *path;               /* the text of ST_COLUMN_FILE */
    struct st_key_encoder *encoder; /* of the `by` fields; NULL: they are not encoded */
    st_bucket_rules buckets;        /* of the first `by` field */
} st_record_rules;

enum {
    ST_CHUNK_ERROR_NONE = 0,
    ST_CHUNK_ERROR_NUL,
    /* A record exceeds the length limit. error_length is the offset of an unclosed quote that may be the cause, or 0. */
    ST_CHUNK_ERROR_LONG,
    ST_CHUNK_ERROR_OPEN_QUOTE,
    ST_CHUNK_ERROR_AFTER_QUOTE, /* text follows a closing quote */
    ST_CHUNK_ERROR_FIELDS,      /* more fields than in line 1 */
    ST_CHUNK_ERROR_DIRECTIVE,   /* a #Fields line differs from the header */
    ST_CHUNK_ERROR_NO_RECORD,   /* a line of a log is not a record */
    ST_CHUNK_ERROR_TIME,        /* the timestamp that options.bucket groups by is missing or invalid */
    ST_CHUNK_ERROR_OTHER_UNIT,  /* see ST_CELL_OTHER_UNIT */
    ST_CHUNK_ERROR_TEXT,
    ST_CHUNK_ERROR_MISSING,
    ST_CHUNK_ERROR_AMBIGUOUS
};

/* Maximum records per chunk, as promised by delimited.h. */
enum { ST_CHUNK_RECORDS = 65536 };

/* The additional state of a chunk of a structured log (JSON Lines or logfmt). */
typedef struct st_log_chunk {
    void *values; /* for each number of the column, one st_log_value per field */
    size_t capacity;
    st_log_set seen; /* the requested fields that occur in at least one record */
    int64_t non_records, without_key;
    size_t first_non_record;
} st_log_chunk;

typedef struct st_text_buffer {
    void *bytes;
    size_t capacity;
} st_text_buffer;

/* The group keys of a chunk's numbers; see chunk_keys.h. */
typedef struct st_chunk_keys {
    int32_t *codes;  /* the encoder's code for the key of each number */
    int64_t pending; /* how many keys have no code yet. Pending key i is bytes[offsets[i], offsets[i + 1]) */
    void *bytes;
    int64_t *offsets;
    /* For each pending key, the index of its number, and its code. These are unused if all keys are pending. */
    int32_t *new_rows, *new_codes;
    void *arrays; /* one allocation that holds `offsets`, `codes`, `new_rows` and `new_codes` */
    size_t capacity, array_capacity;
    st_text_buffer field;
    int64_t without_time;                /* records without a usable timestamp, except those that the log's without_key counts */
    char bad_time[ST_MAX_TIMESTAMP + 1]; /* the invalid timestamp of an ST_CHUNK_ERROR_TIME, truncated to error_length bytes */
} st_chunk_keys;

typedef struct st_text_chunk {
    void *buffer; /* holds the text, with ST_SCAN_SLACK bytes on either side */
    size_t capacity;
    void *text;
    int64_t offset;       /* the position of text[0] in the source */
    size_t start, length; /* the offsets in `text` of the first record and of the end */
    int is_last;          /* the source ends here */

    st_scan scan; /* marks[0] and ends[0] are a virtual line break before the first record */
    size_t mark_capacity, end_capacity;
    size_t next; /* the offset in `text` of the first record that is not in this chunk */

    int error;
    size_t error_at;     /* the offset of the error in `text`, from which its line number is computed */
    size_t error_length; /* the length of the bad cell; for ST_CHUNK_ERROR_FIELDS, the record's number of fields */
    size_t error_row;    /* the row of the bad cell */

    int64_t lines; /* the number of lines between `start` and `next`, including a last one without a line break */
    int64_t missing;
    int64_t unread; /* how many of the `missing` cells have text that is not a number; see rules->skips_unread */
    size_t first_unread;
    int64_t repeated_headers, totals; /* lines that were skipped as such */
    /* The source ends inside a quoted field. That truncated last line is not among the chunk's records. */
    int is_cut_in_quotes;
    /* The file ends, without a line break, in a requested unquoted logfmt value, or in a bucket's timestamp without a final Z. */
    int may_be_cut;
    st_raised_doubts doubts;
    /* The one doubt of ST_DOUBTS_OF_RECORDS to check records for; 0 if there is none, or once a record has raised it. */
    st_doubt_set watched_records;
    st_unit_counts units;
    /* Whether the cells' units are counted, and whether every number must be inspected for its unit or for a doubt. */
    int counts_units, inspects_all;
    st_log_chunk log;
    st_chunk_keys keys;
    st_column column;
    void *numbers;
    size_t number_capacity;
} st_text_chunk;

/* Reads until the text has `wanted` bytes or the source ends. Can return ST_E_IO or ST_E_MEMORY. */
st_status st_text_chunk_fill(st_text_chunk *chunk, const st_record_rules *rules, const st_source *source, size_t wanted);

/* Finds the complete records from chunk->start on. The source's last record needs no line break. Can return ST_E_MEMORY. */
st_status st_text_chunk_find_records(st_text_chunk *chunk, const st_record_rules *rules);

/* Stores an error in the chunk for the incomplete record at chunk->next, which exceeds the length limit. Can return ST_E_MEMORY. */
st_status st_text_chunk_reject_long(st_text_chunk *chunk, const st_record_rules *rules);

/* Drops the records that begin at `stop` or later. */
void st_text_chunk_cut(st_text_chunk *chunk, size_t stop);

/* Parses the column's numbers. Can return ST_E_MEMORY. */
st_status st_text_chunk_read_numbers(st_text_chunk *chunk, const st_record_rules *rules);

/* Stores an error (ST_CHUNK_ERROR_*) in the chunk. The reader then returns none of the chunk's numbers, not even those before the error. */
void st_text_chunk_stop(st_text_chunk *chunk, int error, size_t at, size_t length);

/* Reports a chunk's recorded error, and returns its status. first_line is the line number of the chunk's first record. */
st_status st_text_chunk_fail(const st_text_chunk *chunk, const st_record_rules *rules, const char *file, int64_t first_line);

/*
 * Handles a cell that is not a number, and for which parsing returned `kind` (ST_CELL_*). `at` is the offset of its record, and `cell_at`
 * and `length` locate the cell. If the rules tolerate such a cell, counts it as missing and returns 1. Otherwise stores an error in the
 * chunk and returns 0.
 */
int st_text_chunk_reject(st_text_chunk *chunk, const st_record_rules *rules, size_t row, int kind, size_t at, size_t cell_at,
                         size_t length);

/*
 * Checks a parsed number: notes whether it may exceed 64 bits, and raises the watched doubts (see doubts.h) that apply to it. The unquoted
 * `cell` and the offset `at` of its record are saved as the example of each doubt. `raised` has any doubts that the caller has already
 * found.
 */
void st_text_chunk_inspect(st_text_chunk *chunk, const char *cell, size_t length, double value, size_t at, st_doubt_set raised);

static inline int st_is_comment(const st_record_rules *rules, const char *line, size_t length) {
    const size_t bytes = rules->comment_length;
    return bytes > 0 && length >= bytes && memcmp(line, rules->dialect->comment, bytes) == 0;
}

/* Returns the number of line breaks between the start of the chunk's first record and `offset`. */
int64_t st_text_chunk_lines(const st_text_chunk *chunk, const st_record_rules *rules, size_t offset);

/* Gets the text of record `row`, verbatim but without its line break. `row` is as in column.rows. */
static inline void st_text_chunk_record(const st_text_chunk *chunk, const st_record_rules *rules, size_t row, const char **text,
                                        size_t *length) {
    const st_scan *scan = &chunk->scan;
    const uint32_t begin = scan->marks[scan->ends[row]] + 1, end = scan->marks[scan->ends[row + 1]];
    const char *const record = (const char *)chunk->text + begin;
    size_t size = end - begin;
    while (size > 0 && record[size - 1] == '\r' && rules->dialect->line_end == '\n') size--;
    *text = record;
    *length = size;
}

/*
 * Gets the field at `position` of record `row`, including its quotes. Returns 0 if the record lacks that field. `takes` (ST_TAKES_*) says
 * how far the field extends.
 */
int st_text_chunk_field(const st_text_chunk *chunk, const st_record_rules *rules, size_t row, int64_t position, int takes,
                        const char **text, size_t *length);

/*
 * st_text_chunk_join_time joins a date and a time that are in two columns with a space, and appends ST_CELL_SLACK zero bytes. It returns
 * the length of the timestamp, or 0 if either cell is missing.
 */
enum { ST_JOINED_BYTES = 2 * 64 + 1 + ST_CELL_SLACK };
size_t st_text_chunk_join_time(const st_text_chunk *chunk, const st_record_rules *rules, size_t row, char joined[ST_JOINED_BYTES]);

/* Finds and parses the cell of record `row` in the ranked column, and returns ST_CELL_*. A record that is too short has a missing cell. */
int st_text_chunk_number(const st_text_chunk *chunk, const st_record_rules *rules, size_t row, const char **cell, size_t *length,
                         double *value, uint32_t *rest);

void st_text_chunk_release(st_text_chunk *chunk, const st_host *host);

#endif
