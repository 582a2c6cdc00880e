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
 * How double quotes are treated:
 * - NONE: they are ordinary characters.
 * - CSV: as in RFC 4180.
 * - TSV: they count only if they enclose a whole field; see scalar_records.h.
 * - LINE: like TSV, but a quoted field cannot span lines, as in R's whitespace-delimited tables.
 */
enum { ST_QUOTES_NONE = 0, ST_QUOTES_CSV, ST_QUOTES_TSV, ST_QUOTES_LINE };

/* A multi-line TSV field must close within this many bytes. Otherwise its quote is an ordinary character. */
enum { ST_QUOTES_REACH = 4 << 20 };

/*
 * A column's position is its 0-based field index. A negative position counts whitespace-delimited words from the end of each line, with -1
 * for the last. ST_COLUMN_FILE is the position of the pseudo-column "file", whose value is the file's path.
 */
enum { ST_COLUMN_FILE = INT32_MIN };

static inline int st_counts_from_end(int64_t position) { return position < 0 && position != ST_COLUMN_FILE; }

/* Whether a column option is a position from the end, such as -8. */
static inline int st_is_negative_position(const char *text, size_t length) {
    for (size_t i = 1; i < length; i++)
        if (text[i] < '0' || text[i] > '9') return 0;
    return length > 1 && text[0] == '-';
}

/* Whether a column option has only digits, which makes it a position counted from the start of the line, such as 3. */
static inline int st_is_position(const char *text) { return text[strspn(text, "0123456789")] == '\0'; }

/* Returns the part of a comma-separated list of columns that follows its first comma, or NULL if it has no comma. */
static inline const char *st_list_rest(const char *text) {
    const char *const comma = strchr(text, ',');
    return comma != NULL ? comma + 1 : NULL;
}

/*
 * How much of the record a column's cell covers:
 * - FIELD: one field.
 * - REST: the rest of a whitespace-delimited line.
 * - AS_IT_STANDS: the rest of the record exactly as written, including its quotes.
 * - OFFSET: a timestamp and its UTC offset, as in [10/Oct/2000:13:55:36 -0700].
 * - DATE_TIME: a date, its time of day and any UTC offset, as in 2024-05-06 10:00:00,123.
 * - BUCKET_TIME: like DATE_TIME, for the timestamp that options.bucket groups the records by.
 * - DURATION: a duration of several words, as in 1h 30m.
 * - UNIT: a number and its unit, as in 900 ms.
 */
enum {
    ST_TAKES_FIELD = 0,
    ST_TAKES_REST,
    ST_TAKES_AS_IT_STANDS,
    ST_TAKES_OFFSET,
    ST_TAKES_DATE_TIME,
    ST_TAKES_BUCKET_TIME,
    ST_TAKES_DURATION,
    ST_TAKES_UNIT
};

enum { ST_DIALECT_COLUMNS = 64, ST_DIALECT_NAME_BYTES = 64, ST_DIALECT_UNIT_BYTES = 32, ST_DIALECT_NOTE_BYTES = 512 };
enum { ST_NEXT_UNIT_BYTES = 16 };

/* The length of the prefix of a line that names a log's columns: "#Fields:" in a W3C log, or "#fields" and a tab in a Zeek log. */
enum { ST_DIRECTIVE_BYTES = 8 };

/* Detection reads at most this many bytes to get past leading comments, or to find a requested field in a log. */
enum { ST_MAX_READ_AHEAD = 16 << 20 };

typedef char st_column_name[ST_DIALECT_NAME_BYTES];

/*
 * The format of a file. The "ranked" column is the one that options.column selects, and the "first lines" are the records that detection
 * samples (first_lines.h).
 *
 * Detection has about ten copies of this struct on the stack at once, and they must fit in the 64 KB of stack that host.h asks for. Keep
 * large members out of it.
 */
typedef struct st_dialect {
    int32_t format;      /* ST_TEXT_FORMAT_* */
    char delimiter;      /* ' ' means runs of whitespace; 0 means that each record is a single field */
    char line_end;       /* '\n', which includes any carriage returns before it, or '\r' if lines end in a carriage return only */
    int32_t quotes;      /* ST_QUOTES_* */
    int32_t has_escapes; /* the first lines escape a quote with a backslash; see escaped_quotes.h */
    const char *comment; /* lines with this prefix are skipped; NULL if none are. The string is static or belongs to the options */

    /*
     * The expected number of fields, usually that of line 1. A record with more is an error, and a record with fewer has missing cells.
     * In whitespace-delimited text, the last field extends to the end of the line instead.
     */
    int64_t fields;

    int32_t has_header;
    size_t directive_length;  /* the length of the "#Fields: " prefix before the header's names; 0 if there is none */
    int32_t has_spaced_names; /* the names of the #Fields line are separated by whitespace, although the records use another delimiter */
    int32_t is_padded;        /* '|'-delimited fields are padded with spaces, as in database output and Markdown */
    int32_t has_rules;        /* the table has horizontal rules such as +---+, which are skipped; see detect_drawing.c */

    /*
     * In a drawn table, `bars` is the number of vertical bars in the header. outer_bars is 1 if the header also starts and ends with a
     * bar, as in "| a | b |", and the user's positions skip the empty fields outside these two bars.
     */
    int32_t bars, outer_bars;

    int32_t has_row_names;   /* the header has no name for the first field, as in R's tables */
    int64_t doubtful_header; /* the line number of a header that may really be data, or 0; see st_delimited_info */
    st_cell_rules cells;
    st_doubt_set watched; /* the doubts (doubts.h) that detection has no note for, and that the reader checks all lines for */

    /* What makes a bound or a marker ambiguous; see arguments.h. */
    int32_t has_detected_comma; /* cells.decimal is a comma, and no option says so */
    int32_t has_hours;          /* the first durations have clocks with hours, such as 09:00:00, and none such as 09:00 */
    int32_t has_several_units;  /* the first durations have more than one unit */

    /* If the ranked numbers are followed by a unit as a separate word, as in "900 ms": the first of these. Otherwise "". */
    char next_unit[ST_NEXT_UNIT_BYTES];
    int32_t is_unit_implied;     /* the numbers are read in next_unit, which is no part of their cells; see unit_words.h */
    int32_t takes_later_parts;   /* the 50 s of "1 min 50 s" belongs to a ranked 1; see duration_parts.h */
    int32_t takes_earlier_parts; /* the 1 min belongs to a 50 that is counted from the end */
    int32_t takes_minutes_parts; /* the 50s of "1min 50s" belongs to a ranked 1min */
    int32_t doubts_parts;        /* the 12 ms of "3 s 12 ms" may be another column, so such a cell is an error */
    int32_t has_labels;          /* the options say that a word which may be a label is one */

    /* What is normal in the first lines. The reader compares later lines with these values to find shifted fields (shifted_fields.h). */
    int32_t quoted_spaces;        /* for ST_DOUBT_SHIFT: the result of st_count_quoted_spaces for the ranked cells */
    int32_t listed_addresses;     /* for ST_DOUBT_ADDRESSES: the result of st_count_listed_addresses up to last_position */
    int64_t last_position;        /* the largest position of any column that the options select */
    size_t address_bytes;         /* if a line has a list of addresses, its first comma is expected within this many bytes */
    int64_t min_width, max_width; /* for ST_DOUBT_WIDTH: the range of field counts that are considered normal */

    /* The maximum number of words in the ranked timestamp, and in the timestamp that options.bucket groups by. 0 means no limit. */
    int32_t ranked_time_words, bucket_time_words;

    /*
     * The layout of a table that is aligned with spaces. If is_placed is set, cells are cut out at the offsets in `alignment`. Otherwise
     * lines are split into words, and `alignment` is used only to check that each word is in the expected column.
     */
    st_alignment alignment;
    int32_t is_placed;

    /* Maps a word's position to its column in `alignment`. Entry ST_ALIGNED_COLUMNS + position holds column + 1, or 0 if unknown. */
    uint8_t columns_of_words[2 * ST_ALIGNED_COLUMNS];

    int64_t usual_words;   /* for ST_DOUBT_ALIGNMENT: the number of words in a normal row, preferably one with a word for each name */
    uint64_t number_words; /* bit i is set if word i is a number or missing in all sampled rows that have usual_words words */

    /*
     * The offsets in a line at which ranked cells start and end. A cell that matches either offset is aligned, and needs no closer check.
     * The offset is SIZE_MAX for a side on which the cells do not line up.
     */
    size_t ranked_start, ranked_end;

    int64_t column;          /* the 0-based position of the ranked column; 0 if the options select none */
    int32_t has_time_column; /* `column` holds only dates, and their times of day are in time_column */
    int64_t time_column;
    int32_t show_count, by_count;
    int64_t columns[ST_DIALECT_COLUMNS];   /* the positions of the columns of options.show, followed by those of options.by */
    uint8_t takes[ST_DIALECT_COLUMNS + 1]; /* the ST_TAKES_* of each of `columns`; the last entry is for the ranked column */

    /* The names of `columns`. All copies of a dialect share this array, so st_columns_find on any copy overwrites it. */
    st_column_name *names;
    st_column_name column_name;

    size_t first;       /* the byte offset of the first record after the header */
    int64_t first_line; /* its 1-based line number */
    size_t header;      /* the byte offset of the header record; header_length excludes its line break */
    size_t header_length;
    int64_t record_fields;      /* the number of fields in the first record after the header */
    int32_t counts_empty_lines; /* each empty line is a lost sample, and uses up a record number */

    /* These five members are reported in st_delimited_info, which documents them. */
    int64_t table_line;
    char column_unit[ST_DIALECT_UNIT_BYTES];
    double sample_interval;
    int32_t time_parts;
    char note[ST_DIALECT_NOTE_BYTES]; /* tells the user what detection assumed if the evidence was mixed; otherwise "" */
} st_dialect;

/* Returns the column of dialect->alignment that the word at `position` is expected in, or -1 if that is not known. */
static inline int st_column_of_word(const st_dialect *dialect, int64_t position) {
    const uint64_t at = (uint64_t)(position + ST_ALIGNED_COLUMNS);
    return at < sizeof dialect->columns_of_words ? dialect->columns_of_words[at] - 1 : -1;
}

/*
 * Returns the cell rules that detection starts with. They parse numbers even if the options ask only for text, because header detection
 * relies on finding names above numbers.
 */
st_cell_rules st_cell_rules_of(const st_delimited_options *options);

/*
 * Detects the dialect from the first `length` bytes of a file in UTF-8 or any 8-bit encoding, without a byte-order mark. ST_CELL_SLACK more
 * bytes must be readable. is_whole says that the text is the whole file, `file` is the file's name for messages, and `names` is the storage
 * for dialect->names. An empty file gives dialect->fields = 0. `line` is the number of the text's first line.
 *
 * Returns ST_E_ARGUMENT or ST_E_FORMAT as st_delimited_open does, or ST_E_STATE if the caller must try again with more text, for example
 * because the first record is incomplete.
 */
st_status st_dialect_find(const st_delimited_options *options, const char *file, const char *text, size_t length, int is_whole,
                          int64_t line, st_column_name names[ST_DIALECT_COLUMNS], st_dialect *dialect);

#endif
