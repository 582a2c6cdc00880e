/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* aligned_rows.c - see aligned_rows.h. */
#include "delimited/aligned_rows.h"

#include <string.h>

#include "base/min_max.h"
#include "delimited/scalar_records.h"

/*
 * Returns how many terminal cells a code point takes: 0, 1 or 2. The table covers only the common combining marks, East Asian scripts and
 * emoji. A row with other zero-width or wide characters appears misaligned, which produces a note.
 */
static uint32_t terminal_width(uint32_t code) {
    static const struct {
        uint32_t first, last, width;
    } ranges[] = {{0x300, 0x36f, 0},     {0x591, 0x5bd, 0},     {0x64b, 0x65f, 0},    {0x941, 0x948, 0},     {0x94d, 0x94d, 0},
                  {0xe31, 0xe31, 0},     {0xe34, 0xe3a, 0},     {0xe47, 0xe4e, 0},    {0x1100, 0x115f, 2},   {0x1160, 0x11ff, 0},
                  {0x200b, 0x200f, 0},   {0x2705, 0x2705, 2},   {0x274c, 0x274c, 2},  {0x2b50, 0x2b50, 2},   {0x2e80, 0x3098, 2},
                  {0x3099, 0x309a, 0},   {0x309b, 0xa4cf, 2},   {0xac00, 0xd7a3, 2},  {0xf900, 0xfaff, 2},   {0xfe00, 0xfe0f, 0},
                  {0xfe30, 0xfe6f, 2},   {0xff01, 0xff60, 2},   {0xffe0, 0xffe6, 2},  {0x1f300, 0x1f64f, 2}, {0x1f680, 0x1f6ff, 2},
                  {0x1f7e0, 0x1f7f0, 2}, {0x1f900, 0x1faff, 2}, {0x20000, 0x3fffd, 2}};
    for (size_t i = 0; i < sizeof ranges / sizeof ranges[0] && code >= ranges[i].first; i++)
        if (code <= ranges[i].last) return ranges[i].width;
    return 1;
}

uint32_t st_aligned_step(int padding, const char *text, size_t length, size_t *at) {
    const uint32_t first = (unsigned char)text[(*at)++];
    if (first < 0xc2 || padding == ST_PAD_BYTES) return 1;
    const size_t more = 1 + (size_t)(first >= 0xe0) + (size_t)(first >= 0xf0);
    uint32_t code = first & (0x3fu >> more);
    for (size_t i = *at; i < *at + more; i++) {
        if (i == length || (text[i] & 0xc0) != 0x80) return 1;
        code = code << 6 | (uint32_t)(text[i] & 0x3f);
    }
    *at += more;
    return padding == ST_PAD_WIDTHS ? terminal_width(code) : 1;
}

uint32_t st_text_width(int padding, const char *text, size_t length) {
    uint32_t count = 0;
    for (size_t at = 0; at < length;) count += st_aligned_step(padding, text, length, &at);
    return count;
}

int st_is_ascii(const char *text, size_t length) {
    uint64_t all = 0, word;
    size_t at = 0;
    for (; at + sizeof word <= length; at += sizeof word) {
        memcpy(&word, text + at, sizeof word);
        all |= word;
    }
    for (; at < length; at++) all |= (unsigned char)text[at];
    return (all & 0x8080808080808080u) == 0;
}

int64_t st_count_words(const char *text, size_t length) {
    int64_t count = 0;
    for (size_t at = 0; at < length; at++) count += !st_is_blank(text[at]) && (at == 0 || st_is_blank(text[at - 1]));
    return count;
}

int st_has_padding(const char *text, size_t length) {
    for (size_t at = 0; at < length; at++)
        if (text[at] == ' ' && (at == 0 || text[at - 1] == ' ')) return 1;
    return 0;
}

typedef struct cursor {
    const char *text;
    size_t length, at;
    uint32_t offset;
    int padding;
} cursor;

/* Converts a layout offset to a byte offset in the row, or returns the row's length if it is shorter. The cursor only moves forward. */
static inline size_t seek(cursor *row, uint32_t offset) {
    if (row->padding == ST_PAD_BYTES) return st_min(offset, row->length);
    while (row->at < row->length) {
        size_t next = row->at;
        const uint32_t width = st_aligned_step(row->padding, row->text, row->length, &next);
        if (row->offset >= offset && width > 0) break;
        row->offset += width;
        row->at = next;
    }
    return row->at;
}

/*
 * Sets *cut to the byte offset at which the row is split before `column`, which is in the longest run of spaces in the column's gutter. If
 * a word fills the whole gutter, gives that word to `column` and returns 0. Otherwise returns 1.
 */
static int find_cut(cursor *row, const st_aligned_column *column, size_t *cut) {
    const size_t first = seek(row, column->gutter), end = seek(row, column->gutter_end);
    size_t run = 0, longest = 0;
    *cut = end;
    if (end == row->length) return 1;
    for (size_t at = first; at < end; at++) {
        run = row->text[at] == ' ' ? run + 1 : 0;
        if (run == 0 || run < longest + column->grows_left) continue;
        longest = run;
        *cut = at;
    }
    while (longest == 0 && *cut > 0 && !st_is_blank(row->text[*cut]) && !st_is_blank(row->text[*cut - 1])) --*cut;
    return longest > 0;
}

/*
 * Gets the cell of column `wanted`, and returns whether the row is aligned there. A cell that is too wide pushes all later cells to the
 * right, so this checks every column up to `wanted`, and the next one too.
 */
static int cut_cell(const st_alignment *alignment, int64_t wanted, cursor row, const char **text, size_t *length) {
    int is_aligned = 1;
    size_t cut = 0;
    if (alignment->has_margin) is_aligned = find_cut(&row, alignment->columns, &cut);
    for (int64_t at = 0; at < alignment->count && at <= wanted + 1; at++) {
        const st_aligned_column *const column = &alignment->columns[at];
        const size_t from = cut, start = seek(&row, column->start), end = seek(&row, column->end);
        cut = row.length;
        if (at + 1 < alignment->count) is_aligned &= find_cut(&row, column + 1, &cut);
        if (cut < from) cut = from;
        const char *cell = row.text + from;
        size_t size = cut - from;
        st_trim_blanks(&cell, &size);
        const int sides = st_sides(cell == row.text + start, cell + size == row.text + end);
        is_aligned &= size == 0 || column->sides == 0 || (sides & column->sides) != 0;
        if (at != wanted) continue;
        *text = cell;
        *length = size;
    }
    return is_aligned;
}

static int is_plain_number(const char *text, const char *end) {
    while (text < end && ((*text >= '0' && *text <= '9') || *text == '-' || *text == '.')) text++;
    return text == end;
}

/*
 * Whether a row was written with single spaces and no padding, such as "ann 7 9" appended to an aligned table. Such a row may be short
 * enough to fit in the first column, where it would pass for one cell.
 */
static int is_unpadded_row(const st_alignment *alignment, const char *text, size_t length) {
    if (st_has_padding(text, length)) return 0;
    const int64_t words = st_count_words(text, length);
    if (words != alignment->count) return words > alignment->count && length <= alignment->columns[alignment->count - 1].start;
    if (words > 2) return 1;
    /* Two words may also be one cell, such as a date and a time, so require one of them to be a plain number. */
    const char *const space = memchr(text, ' ', length);
    return space != NULL && (is_plain_number(text, space) || is_plain_number(space + 1, text + length));
}

int st_aligned_cell(const st_alignment *alignment, int64_t column, const char **text, size_t *length) {
    cursor row = {.text = *text, .length = *length, .padding = ST_PAD_BYTES};
    while (row.length > 0 && st_is_blank(row.text[row.length - 1])) row.length--;
    const int may_fit = memchr(row.text, '\t', row.length) == NULL && !is_unpadded_row(alignment, *text, *length);
    if (st_is_ascii(row.text, row.length)) return cut_cell(alignment, column, row, text, length) && may_fit;
    /*
     * The first lines may not reveal the padding unit, for example if they are all ASCII, so try every unit. If none fits, the last
     * iteration repeats the detected unit, whose cell is then the guess.
     */
    for (int i = 0; i <= ST_PAD_KINDS; i++) {
        row.padding = (alignment->padding + i) % ST_PAD_KINDS;
        if (cut_cell(alignment, column, row, text, length) && may_fit) return 1;
    }
    return 0;
}

/* Whether `column` is left-aligned, and the row has a word that begins exactly at the column's start, counted in bytes. */
static int begins_at_column(const st_aligned_column *column, const char *text, size_t length) {
    const size_t start = column->start;
    return column->sides == ST_ALIGN_LEFT && start < length && text[start] != ' ' && (start == 0 || text[start - 1] == ' ');
}

/* The fast path for a row of a left-aligned table in which each cell starts where expected. Returns 0 if st_aligned_cell is needed. */
static int cut_left_aligned(const st_alignment *alignment, int64_t wanted, const char **text, size_t *length) {
    const st_aligned_column *const own = &alignment->columns[wanted], *const last = own + (wanted + 1 < alignment->count);
    const char *const row = *text;
    for (const st_aligned_column *column = alignment->columns; column <= last; column++)
        if (!begins_at_column(column, row, *length)) return 0;
    if (!st_is_ascii(row, last->start)) return 0;
    size_t end = last > own ? last->start : *length;
    while (end > own->start && st_is_blank(row[end - 1])) end--;
    *text = row + own->start;
    *length = end - own->start;
    return 1;
}

static int cut_at_box_bars(const st_alignment *alignment, int64_t wanted, const char **text, size_t *length) {
    const char *const end = *text + *length, *start = wanted == 0 ? *text : end, *stop = end;
    int64_t bars = 0;
    for (const char *at = *text; end - at >= 3; at++) {
        if (!st_is_box_bar(at)) continue;
        if (bars == wanted) stop = at;
        if (++bars == wanted) start = at + 3;
    }
    *text = start;
    *length = (size_t)(stop - start);
    st_trim_blanks(text, length);
    return bars + 1 == alignment->count;
}

int st_aligned_field(const st_alignment *alignment, int64_t column, const char **text, size_t *length) {
    const char *at = *text, *const end = at + *length;
    if (alignment->is_boxed) return cut_at_box_bars(alignment, column, text, length);
    if (cut_left_aligned(alignment, column, text, length) || st_aligned_cell(alignment, column, text, length)) return 1;
    if (st_count_words(at, (size_t)(end - at)) != alignment->count) return 0;
    for (int64_t i = 0; i <= column; i++) {
        while (st_is_blank(*at)) at++;
        *text = at;
        while (at < end && !st_is_blank(*at)) at++;
    }
    *length = (size_t)(at - *text);
    return 1;
}
