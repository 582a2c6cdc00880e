/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * fixed_width.c - detects fixed-width columns, which start directly below names that are at least two spaces apart:
 *
 *     BOX ID   MEM USAGE / LIMIT   PIDS
 *     3f4e     12MiB / 7GiB        3
 *     9a8b                         21       <- the middle cell is empty, and 21 is still read as PIDS
 */
#include "delimited/first_lines.h"

/* Whether a byte is a UTF-8 continuation byte. */
static int is_continuation(char c) { return (c & 0xc0) == 0x80; }

static st_aligned_column column_at(uint16_t offset) {
    return (st_aligned_column){
        .gutter = (uint16_t)(offset - (offset > 0)), .gutter_end = offset, .start = offset, .end = offset, .sides = ST_ALIGN_LEFT};
}

/*
 * Starts a column at each name of the header `line`, with offsets counted in characters. Returns 0 if the line has a tab, fewer than two
 * names, or more names than `alignment` can hold.
 */
static int read_names(const char *line, size_t length, st_alignment *alignment) {
    uint32_t offset = 0;
    int spaces = 2; /* the number of spaces directly before `at`, capped at 2 */
    *alignment = (st_alignment){.padding = ST_PAD_CHARACTERS};
    for (size_t at = 0; at < length; at++) {
        if (line[at] == '\t') return 0;
        if (line[at] == ' ') {
            spaces += spaces < 2;
        } else if (!is_continuation(line[at])) {
            if (spaces == 2 && (alignment->count == ST_ALIGNED_COLUMNS || offset > UINT16_MAX)) return 0;
            if (spaces == 2) alignment->columns[alignment->count++] = column_at((uint16_t)offset);
            spaces = 0;
        }
        offset += !is_continuation(line[at]);
    }
    return alignment->count > 1;
}

/* Whether a row fits the columns: it has no tab, no word crosses the start of a column, and any word after two spaces starts a column. */
static int fits_columns(const char *line, size_t length, const st_alignment *alignment) {
    uint32_t offset = 0;
    int next = 0, spaces = 2;
    for (size_t at = 0; at < length; at++) {
        const int starts_column = next < alignment->count && offset == alignment->columns[next].start && !is_continuation(line[at]);
        if (line[at] == '\t' || (starts_column && spaces == 0)) return 0;
        if (line[at] != ' ' && spaces == 2 && !starts_column) return 0;
        next += starts_column;
        if (!is_continuation(line[at])) {
            spaces = line[at] != ' ' ? 0 : spaces + (spaces < 2);
            offset++;
        }
    }
    return 1;
}

int st_fixed_width_find(const st_first_lines *lines, st_dialect *dialect) {
    if (lines->count < 2 || !read_names(lines->text + lines->records[0].start, lines->records[0].length, &dialect->alignment)) return 0;
    for (int at = 1; at < lines->count; at++)
        if (!fits_columns(lines->text + lines->records[at].start, lines->records[at].length, &dialect->alignment)) return 0;
    dialect->fields = dialect->alignment.count;
    dialect->is_placed = 1;
    return 1;
}
