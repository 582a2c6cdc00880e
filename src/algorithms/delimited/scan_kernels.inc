/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * scan_kernels.inc - the text scanner for one instruction set. The including file defines:
 *   KERNELS           the name of its table
 *   block             64 bytes of text
 *   load_block(text)  loads them
 *   find(block, a, b) a bit mask of the bytes equal to a or b, with the first byte in bit 0
 *   read_short        optional: a function like st_short_number
 *   write_marks       optional: a replacement for the function below
 */
#include "base/inline.h"
#include "delimited/dialect.h"
#include "delimited/scan.h"

#ifndef read_short
#define read_short(text, length, point, rejected_places, value) ((void)(rejected_places), 0)
#endif

/* Returns the prefix XOR: bit i of the result is set if an odd number of the bits 0 to i is set. */
INLINE uint64_t prefix_xor(uint64_t bits) {
    for (int shift = 1; shift < 64; shift *= 2) bits ^= bits << shift;
    return bits;
}

/*
 * Clears the bits of *marks and *ends that are inside quotes, assuming that opening and closing quotes alternate. That holds if each
 * opening quote starts a field, and each closing quote ends one, except where the two are adjacent and form a doubled quote. Any other
 * quote sets scan->has_irregular_quotes.
 */
INLINE void mask_quoted(st_scan *scan, uint64_t valid, uint64_t quotes, uint64_t returns, uint64_t *marks, uint64_t *ends) {
    const uint64_t inside = prefix_xor(quotes) ^ scan->inside;
    const uint64_t opening = quotes & inside, closing = quotes & ~inside;
    scan->has_quoted_breaks |= (*ends & inside) != 0;
    *marks &= ~inside;
    *ends &= ~inside;
    const uint64_t after_mark = *marks << 1 | scan->after_mark, after_quote = closing << 1 | scan->after_quote;
    const uint64_t return_after = after_quote & returns & ~*marks, after_return = return_after << 1 | scan->after_return;
    const uint64_t wrong =
        (opening & ~(after_mark | after_quote)) | (after_quote & ~(*marks | opening | return_after)) | (after_return & ~*ends);
    scan->has_irregular_quotes |= (wrong & valid) != 0;
    scan->inside = (uint64_t)0 - (inside >> 63);
    scan->after_mark = *marks >> 63;
    scan->after_quote = closing >> 63;
    scan->after_return = return_after >> 63;
}

/*
 * write_marks and write_ends write this many entries at a time, even if fewer bits are set. The next block overwrites the surplus. One
 * round is nearly always enough, so no branch depends on the exact number of fields and lines in a block.
 */
enum { MARKS_AT_ONCE = 12, ENDS_AT_ONCE = 4 };

#ifndef write_marks
/* Writes the offset of each bit of `marks`, for the block at offset `at`. */
INLINE void write_marks(uint32_t *out, uint64_t marks, uint32_t at) {
    const int count = __builtin_popcountll(marks);
    for (int done = 0; done < count; done += MARKS_AT_ONCE)
        for (int i = 0; i < MARKS_AT_ONCE; i++) {
            out[done + i] = at + (uint32_t)__builtin_ctzll(marks | (uint64_t)1 << 63);
            marks &= marks - 1;
        }
}
#endif

/* For each line break in `ends`, writes its index among all marks: `before` for earlier blocks, plus the marks before it in this block. */
INLINE void write_ends(uint32_t *out, uint64_t ends, uint64_t marks, uint32_t before, int count) {
    for (int done = 0; done < count; done += ENDS_AT_ONCE)
        for (int i = 0; i < ENDS_AT_ONCE; i++) {
            out[done + i] = before + (uint32_t)__builtin_popcountll(marks & ((ends & (0 - ends)) - 1));
            ends &= ends - 1;
        }
}

/*
 * Scans the 64 bytes at text + at. Only the bytes whose bits are set in `valid` are part of the text. If the compile-time constant
 * `expects_quotes` is set, the block is not tested for quotes first. The result is the same.
 */
INLINE void scan_block(st_scan *scan, const char *text, size_t at, const uint64_t valid, const char quote, const int expects_quotes) {
    const block bytes = load_block(text + at);
    uint64_t marks = find(bytes, scan->separator, scan->line_end) & valid, ends = find(bytes, scan->line_end, scan->line_end) & valid;
    const uint64_t rare = find(bytes, quote, '\0') & valid;
    if (expects_quotes || __builtin_expect((rare | scan->inside | scan->after_quote | scan->after_return) != 0, 0)) {
        const uint64_t nuls = find(bytes, '\0', '\0') & valid, quotes = rare & ~nuls;
        scan->has_nul |= nuls != 0;
        scan->has_quotes |= quotes != 0;
        if (scan->quotes == ST_QUOTES_CSV)
            mask_quoted(scan, valid, quotes, find(bytes, '\r', '\r'), &marks, &ends);
        else if ((quotes & (marks << 1 | scan->after_mark)) != 0)
            scan->has_irregular_quotes = 1;
    }
    scan->after_mark = marks >> 63;
    const int mark_count = __builtin_popcountll(marks), end_count = __builtin_popcountll(ends);
    write_ends(scan->ends + scan->end_count, ends, marks, (uint32_t)scan->mark_count, end_count);
    write_marks(scan->marks + scan->mark_count, marks, (uint32_t)at);
    scan->mark_count += (size_t)mark_count;
    scan->end_count += (size_t)end_count;
}

static void scan(st_scan *scan, const char *text, size_t from, size_t to) {
    st_scan own = *scan; /* a local copy, so that its members can stay in registers */
    const char quote = scan->quotes != ST_QUOTES_NONE ? '"' : '\0';
    for (; to - from >= 64 && !own.has_quotes; from += 64) scan_block(&own, text, from, ~(uint64_t)0, quote, 0);
    /* After the first quote, a branch on whether a block has one would often be mispredicted. */
    for (; to - from >= 64; from += 64) scan_block(&own, text, from, ~(uint64_t)0, quote, 1);
    if (from < to) scan_block(&own, text, from, ~(uint64_t)0 >> (64 - (to - from)), quote, 1);
    *scan = own;
}

/*
 * Implements read_numbers of st_scan_kernels, the loop that parses nearly all numbers. The last two parameters are compile-time constants.
 * If `checks_all` is set, every number is checked for doubts (see doubts.h). Otherwise only the numbers that read_short rejects are
 * checked, and read_short is told to reject those with exactly `doubtful_places` decimals, such as 2.500 for 3.
 */
INLINE size_t read_watching(st_column *column, const char *text, size_t row, size_t rows, const int checks_all,
                            const uint32_t doubtful_places) {
    const st_doubt_set watched = column->watched & ~ST_DOUBT_BIT(RANGE);
    const st_cell_rules cells = *column->cells;
    const uint32_t fields = column->fields, position = column->position, *marks = column->marks, *ends = column->ends;
    const int is_last_field = position + 1 == fields;
    double *const values = column->values;
    uint32_t *const rests = column->rests;
    uint32_t any_rest = 0;
    int any_large = 0;
    int64_t count = column->count, record = column->record_count;
    for (; row < rows; row++) {
        const uint32_t first = ends[row];
        if (ends[row + 1] - first != fields) break;
        const uint32_t from = marks[first + position] + 1, stop = marks[first + position + 1];
        if (stop == from) break;
        const char *cell = text + from;
        size_t length = stop - from - (text[stop - 1] == '\r');

        /*
         * st_number_unquote strips the quotes around a number in every dialect, if they enclose the whole field. A carriage return after
         * them belongs to the field, unless it is part of the line break.
         */
        const int is_quoted = *cell == '"';
        if (is_quoted) {
            if (length <= 2 || cell[length - 1] != '"' || (!is_last_field && text[stop - 1] == '\r')) break;
            cell++;
            length -= 2;
        }

        rests[count] = 0;
        const int is_short = cells.cells != ST_CELLS_DATES && read_short(cell, length, cells.decimal, doubtful_places, &values[count]);
        if (__builtin_expect(!is_short, 0) && !st_cell_read_short(&cells, cell, length, &values[count])) {
            if (is_quoted) break; /* it may have inner quotes, which the caller decodes */
            if (st_cell_read_any(&cells, cell, length, &values[count], &rests[count]) != ST_CELL_NUMBER) break;
            if (__builtin_expect(st_is_extreme(values[count]), 0)) {
                if (length > 4 && st_doubts_of_cell(column->watched, column->cells, cell, length, values[count]) != 0) break;
                any_large |= st_is_large(values[count]);
            }
        }
        if ((checks_all || !is_short) && watched != 0 && st_may_raise_doubt(watched, &cells, cell, length, values[count]) &&
            st_doubts_of_cell(watched, column->cells, cell, length, values[count]) != 0)
            break;
        any_rest |= rests[count];
        column->rows[count] = (uint32_t)row;
        column->records[count++] = record++;
    }
    column->count = count;
    column->record_count = record;
    column->has_rests |= any_rest != 0;
    column->has_large |= any_large;
    return row;
}

static size_t read_numbers(st_column *column, const char *text, size_t row, size_t rows) {
    const st_doubt_set watched = column->watched & ~ST_DOUBT_BIT(RANGE), points = ST_DOUBT_BIT(FRACTION) | ST_DOUBT_BIT(THOUSANDS);
    if ((watched & ~points) != 0) return read_watching(column, text, row, rows, 1, 0);
    if (watched != 0 && column->cells->decimal == '.') return read_watching(column, text, row, rows, 0, 3);
    return read_watching(column, text, row, rows, 0, 0);
}

const st_scan_kernels KERNELS = {scan, read_numbers};
