/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * scan.h - the SIMD scanner: finds field and record boundaries, 64 bytes at a time.
 *
 * A scan writes two arrays. Marks are the offsets of all unquoted delimiters and line breaks. Ends are the indices of the marks that are
 * line breaks. For
 *
 *     a,b\nc,d\n      the marks are 1 3 5 7 and the ends 1 3
 *
 * A field can then be located without touching the rest of its record. Quotes are cheap if each pair encloses a whole field, because their
 * parity tells what is quoted. Any other quoting sets needs_care, and quoted_records.h produces the same marks field by field.
 */
#ifndef ST_DELIMITED_SCAN_H
#define ST_DELIMITED_SCAN_H

#include <stddef.h>
#include <stdint.h>

#include "base/processor.h"
#include "delimited/cells.h"
#include "delimited/doubts.h"

/* This many bytes after the scanned text must be readable. Their contents do not matter. */
enum { ST_SCAN_SLACK = 64 };

typedef struct st_scan {
    char separator; /* equals line_end if a record is one field */
    char line_end;
    int32_t quotes; /* ST_QUOTES_* */
    uint32_t *marks, *ends;
    size_t mark_count, end_count;
    int has_quotes, has_nul;
    int needs_care; /* irregular quoting was found, so marks and ends are invalid */

    /* State of the last byte, carried into bit 0 of the next 64 bytes. */
    uint64_t inside; /* all ones inside quotes */
    uint64_t after_mark, after_quote, after_return;
} st_scan;

/* The column to parse, and the records that contain it. */
typedef struct st_column {
    const st_cell_rules *cells;
    const uint32_t *marks, *ends; /* from a scan, after a virtual line break before the first record */
    uint32_t fields, position;
    st_doubt_set watched; /* the doubts that no cell has raised yet */
    /* Output arrays with one element per number, and their count. */
    double *values;
    int64_t *records; /* numbered from 0 within the chunk */
    uint32_t *rests;
    uint32_t *rows; /* index in ends[] of the line break before its record */
    int64_t count;
    int64_t record_count; /* includes records without a number */
    int has_rests;        /* some rest is nonzero */
    int has_large;        /* some magnitude is at least 2^63 */
} st_column;

/* Keeps the number that was parsed into element `count` of values and rests. */
static inline void st_column_append(st_column *column, size_t row) {
    column->has_rests |= column->rests[column->count] != 0;
    column->rows[column->count] = (uint32_t)row;
    column->records[column->count++] = column->record_count++;
}

/* Whether an integer of this magnitude may exceed 64 bits. */
static inline int st_is_large(double value) { return value >= 0x1p63 || value <= -0x1p63; }

typedef struct st_scan_kernels {
    /* Scans text[from, to), continuing from the last call. marks and ends need space for to - from + ST_SCAN_SLACK more elements. */
    void (*scan)(st_scan *scan, const char *text, size_t from, size_t to);
    /*
     * Parses records from `row` on while each has as many fields as line 1 and an unquoted number that raises no watched doubt. Returns
     * the first row that does not, or `rows`.
     */
    size_t (*read_numbers)(st_column *column, const char *text, size_t row, size_t rows);
} st_scan_kernels;

const st_scan_kernels *st_scan_kernels_for(st_isa isa);

extern const st_scan_kernels st_scan_portable, st_scan_neon, st_scan_avx2, st_scan_avx512;

#endif
