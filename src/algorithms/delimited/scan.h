/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * scan.h - the SIMD scanner: finds field and record boundaries, 64 bytes at a time.
 *
 * A scan writes two arrays. Marks are the offsets of all unquoted delimiters and line breaks. Ends are the indices of the marks that are
 * line breaks. For
 *
 *     a,b\nc,d\n      the marks are 1 3 5 7 and the ends 1 3
 *
 * A field can then be located without touching the rest of its record. Quotes are cheap if each pair encloses a whole field, because a byte
 * is then quoted exactly if an odd number of quotes precedes it. Any other quoting sets has_irregular_quotes, and the slow path in
 * quoted_records.h scans the text again, field by field.
 */
#ifndef ST_DELIMITED_SCAN_H
#define ST_DELIMITED_SCAN_H

#include <stddef.h>
#include <stdint.h>

#include "base/processor.h"
#include "delimited/cells.h"
#include "delimited/doubts.h"

/* This many bytes before the scanned text, and as many after it, must be readable. Their contents do not matter. */
enum { ST_SCAN_SLACK = 64 };

typedef struct st_scan {
    char separator; /* the delimiter; equals line_end if records are not split into fields */
    char line_end;
    int32_t quotes; /* ST_QUOTES_* */
    uint32_t *marks, *ends;
    size_t mark_count, end_count;
    int has_quotes, has_nul;
    int has_quoted_breaks;    /* a line break is inside quotes, so a record may span lines */
    int has_irregular_quotes; /* irregular quoting was found, so marks and ends are invalid */

    /* The state at the last byte of the previous block of 64 bytes, which the next block continues from. */
    uint64_t inside; /* all ones if that byte is inside quotes, and otherwise 0 */
    /* 1 if that byte is an unquoted delimiter or line break; a closing quote; or a carriage return after a closing quote. */
    uint64_t after_mark, after_quote, after_return;
} st_scan;

/* The input and output of parsing one column: where its cells are in the scanned text, and the numbers that were read from them. */
typedef struct st_column {
    const st_cell_rules *cells;
    const uint32_t *marks, *ends; /* the arrays of st_scan, whose first elements stand for a line break before the first record */
    uint32_t fields, position;
    st_doubt_set watched; /* the doubts (see doubts.h) to check for, which no cell has raised yet */
    /* Output arrays with one element per number, and their count. */
    double *values;
    int64_t *records; /* the record number of each number, from 0 within the chunk */
    uint32_t *rests;
    uint32_t *rows; /* for each number, the index in ends[] of the line break before its record */
    int64_t count;
    int64_t record_count; /* includes records without a number */
    int has_rests;        /* some rest is nonzero */
    int has_large;        /* some value has a magnitude of at least 2^63 */
} st_column;

/* Appends the number that the caller has already written to values[count] and rests[count], and notes that it came from `row`. */
static inline void st_column_append(st_column *column, size_t row) {
    column->has_rests |= column->rests[column->count] != 0;
    column->rows[column->count] = (uint32_t)row;
    column->records[column->count++] = column->record_count++;
}

/* Whether a value's magnitude is at least 2^63, so that it may not fit in a 64-bit integer. */
static inline int st_is_large(double value) { return value >= 0x1p63 || value <= -0x1p63; }

typedef struct st_scan_kernels {
    /* Scans text[from, to), continuing from the last call. marks and ends need space for to - from + ST_SCAN_SLACK more elements. */
    void (*scan)(st_scan *scan, const char *text, size_t from, size_t to);
    /*
     * The fast path for parsing numbers. Appends the numbers of the records from `row` on, and stops at the first record that has another
     * number of fields than line 1, lacks a number, or raises a watched doubt. Returns that record's row, or `rows`. Of the numbers in
     * quotes, it takes only short decimals.
     */
    size_t (*read_numbers)(st_column *column, const char *text, size_t row, size_t rows);
} st_scan_kernels;

const st_scan_kernels *st_scan_kernels_for(st_isa isa);

extern const st_scan_kernels st_scan_portable, st_scan_neon, st_scan_avx2, st_scan_avx512;

#endif
