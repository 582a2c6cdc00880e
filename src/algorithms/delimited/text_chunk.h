/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * text_chunk.h - one chunk of a file: its text, its record boundaries, and the numbers of one column.
 *
 * A chunk ends at the end of a record. An error in a record is stored as the chunk's `trouble`. The reader reports the first error in file
 * order, whichever chunk finished first.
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
    int refuses_missing;
    int skips_unread;                /* skip cells that are not numbers */
    int is_series, allows_cut_lines; /* see st_delimited_options.is_series */
    const char *header_lines;        /* the lines that are skipped if they recur, each with its line break */
    size_t header_lines_length;
    const char *directive; /* the header, if it is a #Fields line; otherwise NULL */
    st_doubt_set watched;  /* the dialect's, without those that earlier chunks raised */
    st_nulls nulls;
    int takes_wide; /* records may have more fields than line 1 */
    const st_scan_kernels *kernels;
    const char *path;               /* the text of ST_COLUMN_FILE */
    struct st_key_encoder *encoder; /* of the `by` fields; NULL: they are not encoded */
    st_bucket_rules buckets;        /* of the first `by` field */
} st_record_rules;

enum {
    ST_TROUBLE_NONE = 0,
    ST_TROUBLE_NUL,
    ST_TROUBLE_LONG, /* trouble_length: offset of an open quote that may be the cause, or 0 */
    ST_TROUBLE_OPEN_QUOTE,
    ST_TROUBLE_AFTER_QUOTE, /* text follows a closing quote */
    ST_TROUBLE_FIELDS,      /* more fields than in line 1 */
    ST_TROUBLE_DIRECTIVE,   /* a #Fields line differs from the header */
    ST_TROUBLE_NO_RECORD,   /* a line of a log is not a record */
    ST_TROUBLE_TIME,        /* a record has no bucket */
    ST_TROUBLE_TEXT,
    ST_TROUBLE_MISSING,
    ST_TROUBLE_AMBIGUOUS
};

/* Maximum records per chunk, as promised by delimited.h. */
enum { ST_PIECE_RECORDS = 65536 };

/* What only the chunks of a structured log have. */
typedef struct st_log_chunk {
    void *values; /* for each number of the column, one st_log_value per field */
    size_t capacity;
    st_log_set seen; /* the fields that some record has */
    int64_t non_records, without_key;
    size_t first_non_record;
} st_log_chunk;

typedef struct st_text_buffer {
    void *bytes;
    size_t capacity;
} st_text_buffer;

/* The keys of a chunk's numbers; see chunk_keys.h. */
typedef struct st_chunk_keys {
    int32_t *codes;  /* by number */
    int64_t pending; /* keys without a code so far. Key i is bytes [offsets[i], offsets[i + 1]) */
    void *bytes;
    int64_t *offsets;
    int32_t *new_rows, *new_codes; /* of the pending keys, unless all are pending */
    void *arrays;                  /* the memory of the four arrays */
    size_t capacity, array_capacity;
    st_text_buffer field;
    int64_t without_time;                /* keys whose bucket is empty, unless the log's without_key counts them */
    char bad_time[ST_MAX_TIMESTAMP + 1]; /* for ST_TROUBLE_TIME: the first trouble_length bytes of the field */
} st_chunk_keys;

typedef struct st_text_chunk {
    void *text;
    size_t room;
    int64_t offset;       /* of the text in the source */
    size_t start, length; /* the start of the first record, and the end of the text */
    int is_last;          /* the source ends here */

    st_scan scan; /* marks[0] and ends[0] are a virtual line break before the first record */
    size_t mark_room, end_room;
    size_t next; /* start of the first record after this chunk */

    int trouble;
    size_t trouble_at;     /* offset whose line the error names */
    size_t trouble_length; /* of the cell at trouble_at; for FIELDS, the field count */
    size_t trouble_row;    /* of that cell */

    int64_t lines; /* up to `next` */
    int64_t missing;
    int64_t unread; /* how many of `missing` were skipped by rules->skips_unread */
    size_t first_unread;
    int64_t repeated_headers;
    int is_cut_in_quotes; /* the source ends within a quoted field of a line that was cut short, which is not among the records */
    int may_be_cut;       /* the file ends, without a line break, in a value that is read */
    st_raised_doubts doubts;
    st_doubt_set watched_records; /* the one of ST_DOUBTS_OF_RECORDS that applies, until a record raises it */
    st_unit_counts units;
    int counts_units, inspects_all; /* the latter: each number needs a check of its unit or of a doubt */
    st_log_chunk log;
    st_chunk_keys keys;
    st_column column;
    void *numbers;
    size_t number_room;
} st_text_chunk;

/* Reads until the text has `wanted` bytes or the source ends. Can return ST_E_IO or ST_E_MEMORY. */
st_status st_text_chunk_fill(st_text_chunk *piece, const st_record_rules *rules, const st_source *source, size_t wanted);

/* Finds the complete records from `start` on. The source's last record needs no line break. Can return ST_E_MEMORY. */
st_status st_text_chunk_find_records(st_text_chunk *piece, const st_record_rules *rules);

/* Records an error for the incomplete record at `next`, which exceeds the length limit. Can return ST_E_MEMORY. */
st_status st_text_chunk_refuse_long(st_text_chunk *piece, const st_record_rules *rules);

/* Drops the records that begin at `stop` or later. */
void st_text_chunk_cut(st_text_chunk *piece, size_t stop);

/* Parses the column's numbers. Can return ST_E_MEMORY. */
st_status st_text_chunk_read_numbers(st_text_chunk *piece, const st_record_rules *rules);

/* Records an error. The numbers before it are not returned either. */
void st_text_chunk_stop(st_text_chunk *piece, int trouble, size_t at, size_t length);

/* Reports a chunk's recorded error, and returns its status. first_line is the line number of the chunk's first record. */
st_status st_text_chunk_fail(const st_text_chunk *piece, const st_record_rules *rules, const char *file, int64_t first_line);

/*
 * Handles a record at offset `at` whose cell has no number, but is `kind` (ST_CELL_*): counts it as missing and returns 1, or records an
 * error and returns 0.
 */
int st_text_chunk_reject(st_text_chunk *piece, const st_record_rules *rules, size_t row, int kind, size_t at, size_t cell_at,
                         size_t length);

/* Checks the range of a number, and keeps its unquoted cell if it is the first to raise a doubt. `raised` has doubts found elsewhere. */
void st_text_chunk_inspect(st_text_chunk *piece, const char *cell, size_t length, double value, size_t at, st_doubt_set raised);

static inline int st_is_comment(const st_record_rules *rules, const char *line, size_t length) {
    const size_t bytes = rules->comment_length;
    return bytes > 0 && length >= bytes && memcmp(line, rules->dialect->comment, bytes) == 0;
}

/* How many lines begin before `place`, counted from the piece's first record on. */
int64_t st_text_chunk_lines(const st_text_chunk *piece, const st_record_rules *rules, size_t place);

/* Gets a record verbatim. `row` is as in column.rows. */
static inline void st_text_chunk_record(const st_text_chunk *piece, const st_record_rules *rules, size_t row, const char **text,
                                        size_t *length) {
    const st_scan *scan = &piece->scan;
    const uint32_t begin = scan->marks[scan->ends[row]] + 1, end = scan->marks[scan->ends[row + 1]];
    const char *const record = (const char *)piece->text + begin;
    size_t size = end - begin;
    while (size > 0 && record[size - 1] == '\r' && rules->dialect->line_end == '\n') size--;
    *text = record;
    *length = size;
}

/* Gets one of its fields with its quotes, or returns 0 if the field is absent. `takes` is ST_TAKES_*. */
int st_text_chunk_field(const st_text_chunk *piece, const st_record_rules *rules, size_t row, int64_t position, int takes,
                        const char **text, size_t *length);

/* For a date and a time in two columns: joins them with a space, followed by ST_CELL_SLACK. Returns the length; 0 if either is missing. */
enum { ST_JOINED_BYTES = 2 * 64 + 1 + ST_CELL_SLACK };
size_t st_text_chunk_join_time(const st_text_chunk *piece, const st_record_rules *rules, size_t row, char joined[ST_JOINED_BYTES]);

/* Gets and parses the ranked cell, and returns ST_CELL_*. The cell is missing if the record is too short. */
int st_text_chunk_number(const st_text_chunk *piece, const st_record_rules *rules, size_t row, const char **cell, size_t *length,
                         double *value, uint32_t *rest);

void st_text_chunk_release(st_text_chunk *piece, const st_host *host);

#endif
