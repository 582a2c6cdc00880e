/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * aligned_rows.h - the layout of a table that is aligned with spaces, and functions that cut its rows into cells.
 *
 * An offset in a layout is a horizontal distance from the start of a line, in the unit that ST_PAD_* selects. A gutter is the run of spaces
 * between two columns.
 */
#ifndef ST_DELIMITED_ALIGNED_ROWS_H
#define ST_DELIMITED_ALIGNED_ROWS_H

#include <stddef.h>
#include <stdint.h>
#include <string.h>

enum { ST_ALIGNED_COLUMNS = 128 };

/* The unit in which the writer measured cells to pad them: characters (pandas), terminal cells (R and `column`), or bytes (printf). */
enum { ST_PAD_CHARACTERS = 0, ST_PAD_WIDTHS, ST_PAD_BYTES, ST_PAD_KINDS };

enum { ST_ALIGN_LEFT = 1, ST_ALIGN_RIGHT = 2 };

static inline int st_sides(int is_left, int is_right) { return is_left * ST_ALIGN_LEFT | is_right * ST_ALIGN_RIGHT; }

/* The layout of one column, as measured in the first lines. Cells of later lines may be wider, and extend into a gutter. */
typedef struct st_aligned_column {
    uint16_t gutter, gutter_end; /* the range of offsets of the gutter to the left of the column */
    uint16_t start, end;         /* the range of offsets that its cells cover */
    uint8_t sides;               /* ST_ALIGN_LEFT if all cells begin at `start`, ST_ALIGN_RIGHT if all end at `end`, or both */
    uint8_t grows_left;          /* a word in the gutter more likely belongs to this column than to the previous one */
} st_aligned_column;

typedef struct st_alignment {
    int32_t count;      /* the number of columns; 0 if the table is not aligned */
    int32_t padding;    /* ST_PAD_* */
    uint8_t is_boxed;   /* cells are separated by box-drawing bars such as │, so `columns` is unused */
    uint8_t has_margin; /* row numbers such as "1:" precede the first column's gutter, and are not a column themselves */
    st_aligned_column columns[ST_ALIGNED_COLUMNS];
} st_alignment;

/*
 * Advances the byte offset *at past one character, and returns its width in the unit `padding`. A byte that is not valid UTF-8 counts as a
 * character of width 1, and so does every byte with ST_PAD_BYTES.
 */
uint32_t st_aligned_step(int padding, const char *text, size_t length, size_t *at);

uint32_t st_text_width(int padding, const char *text, size_t length);
static inline uint32_t st_count_characters(const char *text, size_t length) { return st_text_width(ST_PAD_CHARACTERS, text, length); }

/* Whether `text` begins with one of the box-drawing bars │ ┃ ┆ ║, each of which takes three bytes in UTF-8. */
static inline int st_is_box_bar(const char *text) {
    return *text == '\xe2' && (!memcmp(text, "│", 3) || !memcmp(text, "┃", 3) || !memcmp(text, "┆", 3) || !memcmp(text, "║", 3));
}

int st_is_ascii(const char *text, size_t length);

int64_t st_count_words(const char *text, size_t length);

/* Whether the text starts with a space or contains two consecutive spaces. */
int st_has_padding(const char *text, size_t length);

/*
 * Takes a row in *text and *length, and replaces it by its trimmed cell in `column`. Returns 0 if the row does not fit the alignment up to
 * that column and the next, in which case the cell is only a guess.
 */
int st_aligned_cell(const st_alignment *alignment, int64_t column, const char **text, size_t *length);

/*
 * Like st_aligned_cell, but also handles boxed tables, and splits a misaligned row into words if it has exactly one for each column.
 * Returns 0 if the cell is still only a guess.
 */
int st_aligned_field(const st_alignment *alignment, int64_t column, const char **text, size_t *length);

#endif
