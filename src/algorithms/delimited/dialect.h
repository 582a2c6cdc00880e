/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* dialect.h - a delimited file's format (its dialect), detected from the first lines and the options before any block is read. */
#ifndef ST_DELIMITED_DIALECT_H
#define ST_DELIMITED_DIALECT_H

#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include "delimited/aligned_rows.h"
#include "delimited/cells.h"
#include "delimited/doubts.h"
#include "spiraltorch/delimited.h"
#include "spiraltorch/host.h"
#include "spiraltorch/status.h"

/*
 * NONE: quotes are ordinary characters. CSV: RFC 4180. TSV: see scalar_records.h. LINE: like TSV, but a quoted field cannot span lines, as
 * in R's whitespace-delimited tables.
 */
enum { ST_QUOTES_NONE = 0, ST_QUOTES_CSV, ST_QUOTES_TSV, ST_QUOTES_LINE };

/* A multi-line TSV field must close within this many bytes. Otherwise its quote is an ordinary character. */
enum { ST_QUOTES_REACH = 4 << 20 };

/* A negative position counts whitespace-delimited words from the end of each line, with -1 for the last. This one is the file's path. */
enum { ST_COLUMN_FILE = INT32_MIN };

static inline int st_counts_from_end(int64_t position) { return position < 0 && position != ST_COLUMN_FILE; }

/* Whether a column option is a position from the end, such as -8. */
static inline int st_is_negative_position(const char *text, size_t length) {
    for (size_t i = 1; i < length; i++)
        if (text[i] < '0' || text[i] > '9') return 0;
    return length > 1 && text[0] == '-';
}

/* Whether a column option has only digits, as a position from the front. */
static inline int st_is_position(const char *text) { return text[strspn(text, "0123456789")] == '\0'; }

/* The rest of a list of columns after its first comma, or NULL. */
static inline const char *st_list_rest(const char *text) {
    const char *const comma = strchr(text, ',');
    return comma != NULL ? comma + 1 : NULL;
}

/*
 * How much of the record a cell covers. FIELD: one field. REST: the rest of a whitespace-delimited line. AS_IT_STANDS: the rest verbatim,
 * with quotes. The others span several words: a time with its offset ([10/Oct/2000:13:55:36 -0700]), a date with its time and offset
 * (2024-05-06 10:00:00,123), the same as the key of a bucket, a duration with its smaller units, or a number with its unit (900 ms).
 */
enum {
    ST_TAKES_FIELD = 0,
    ST_TAKES_REST,
    ST_TAKES_AS_IT_STANDS,
    ST_TAKES_OFFSET,
    ST_TAKES_MOMENT,
    ST_TAKES_BUCKET_TIME,
    ST_TAKES_SPAN,
    ST_TAKES_UNIT
};

enum { ST_DIALECT_COLUMNS = 64, ST_DIALECT_NAME_BYTES = 64, ST_DIALECT_UNIT_BYTES = 32, ST_DIALECT_NOTE_BYTES = 512 };

/* The length of "#Fields:" in a W3C log, and of "#fields" with its tab in Zeek's. */
enum { ST_DIRECTIVE_BYTES = 8 };

/* Detection reads at most this far to get past comments, or to find a field of a log. */
enum { ST_MAX_READ_AHEAD = 16 << 20 };

typedef char st_column_name[ST_DIALECT_NAME_BYTES];

/* Detection has about ten copies of this on the stack at once, within the 64 KB that host.h asks for. Keep large members out of it. */
typedef struct st_dialect {
    int32_t format;      /* ST_TEXT_FORMAT_* */
    char delimiter;      /* ' ' for runs of whitespace; 0 if a record is one field */
    char line_end;       /* '\n', including any carriage returns before it, or a lone '\r' */
    int32_t quotes;      /* ST_QUOTES_* */
    int32_t has_escapes; /* the first lines escape a quote with a backslash; see escaped_quotes.h */
    const char *comment; /* prefix of lines to skip, borrowed from the options or static; or NULL */
    int64_t fields;      /* in line 1. More are an error, and fewer are missing cells. With whitespace, the last takes the rest */
    int32_t has_header;
    size_t directive_length;  /* of the "#Fields: " before the header's names; 0 if there is none */
    int32_t has_spaced_names; /* whitespace separates those names, although the records have another delimiter */
    int32_t is_padded;        /* '|'-delimited fields are padded with spaces, as in database output and Markdown */
    int32_t has_rules;        /* lines are drawn between the records; see detect_drawing.c */
    int32_t bars, outer_bars; /* in the header of a drawn table. The latter is 1 if positions skip the empty field at each end */
    int32_t first_index;      /* of the first record; rules above it take the others */
    int32_t has_row_names;    /* R's tables: the header names all fields but the first */
    int64_t doubtful_header;  /* as in st_delimited_info */
    st_cell_rules cells;
    st_doubt_set watched; /* doubts that apply to this file, but that its first lines did not raise */
    double next_unit;     /* if a unit follows most ranked numbers as a separate word, st_unit_factor of the first; otherwise 0 */

    int32_t quoted_blanks;        /* for ST_DOUBT_SHIFT: st_count_quoted_blanks of the ranked cells in the first lines */
    int32_t listed_addresses;     /* for ST_DOUBT_ADDRESSES: st_count_listed_addresses of the first lines, up to last_position */
    int64_t last_position;        /* the largest position of a named column */
    size_t address_bytes;         /* such a list has a comma within this many bytes from the start of its line */
    int64_t min_width, max_width; /* for ST_DOUBT_WIDTH: the field counts that are usual in the first lines */

    /* The most words of the ranked timestamp, and of the one that is cut into buckets. 0 means any number. */
    int32_t ranked_time_words, bucket_time_words;

    /* The cells of an aligned table are taken by place, or else by counting words, which the alignment then checks. */
    st_alignment alignment;
    int32_t is_placed;
    uint8_t columns_of_words[2 * ST_ALIGNED_COLUMNS]; /* at ST_ALIGNED_COLUMNS + a word's position: 1 + its column, or 0 */
    int64_t usual_words;                              /* for ST_DOUBT_PLACE: of a row whose cells are single words */
    uint64_t number_words;                            /* bit i: word i of all such rows is a number */
    size_t ranked_start, ranked_end;                  /* a ranked cell that touches either is in line; SIZE_MAX on a ragged side */

    int64_t column;          /* 0-based field positions; the only field if no column is named */
    int32_t has_time_column; /* `column` has dates, and time_column their times of day */
    int64_t time_column;
    int32_t show_count, by_count;
    int64_t columns[ST_DIALECT_COLUMNS];   /* the show columns, then the by columns */
    uint8_t takes[ST_DIALECT_COLUMNS + 1]; /* their ST_TAKES_*, then that of `column` */
    st_column_name *names;                 /* of `columns`. Copies share them, so they are those of the last st_columns_find */
    st_column_name column_name;

    size_t first;       /* offset of the first record after the header */
    int64_t first_line; /* its 1-based line number */
    size_t header;      /* location of the header record, without its line break */
    size_t header_length;
    int64_t record_fields;      /* in the first record */
    int32_t counts_empty_lines; /* they take a record number */

    /* As in st_delimited_info. */
    int64_t table_line;
    char column_unit[ST_DIALECT_UNIT_BYTES];
    double sample_interval;
    int32_t time_parts;
    char note[ST_DIALECT_NOTE_BYTES]; /* what was assumed if the evidence was mixed; otherwise "" */
} st_dialect;

/* The column of dialect->alignment in which the word at a position should be, or -1 if that is not known. */
static inline int st_column_of_word(const st_dialect *dialect, int64_t position) {
    const uint64_t at = (uint64_t)(position + ST_ALIGNED_COLUMNS);
    return at < sizeof dialect->columns_of_words ? dialect->columns_of_words[at] - 1 : -1;
}

/* The cell rules that detection starts with. Whether line 1 has names shows in columns of numbers, even if only text is wanted. */
st_cell_rules st_cell_rules_of(const st_delimited_options *options);

/*
 * Detects the dialect from the first `length` bytes of a file in UTF-8 or any 8-bit encoding, without a byte-order mark. ST_CELL_SLACK more
 * bytes must be readable. is_whole: the text is the whole file. file: its name in messages. names: the memory for dialect->names. An empty
 * file gives fields = 0. Returns ST_E_ARGUMENT or ST_E_FORMAT as st_delimited_open does, or ST_E_STATE if more text is needed to finish the
 * first record.
 */
st_status st_dialect_find(const st_delimited_options *options, const char *file, const char *text, size_t length, int is_whole,
                          st_column_name names[ST_DIALECT_COLUMNS], st_dialect *dialect);

#endif
