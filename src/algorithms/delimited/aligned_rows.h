/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* aligned_rows.h - the layout of a table that is aligned with spaces, and its cells. A place is a distance from a line's start. */
#ifndef ST_DELIMITED_ALIGNED_ROWS_H
#define ST_DELIMITED_ALIGNED_ROWS_H

#include <stddef.h>
#include <stdint.h>
#include <string.h>

enum { ST_ALIGNED_COLUMNS = 128 };

/* What a writer counts when it pads: pandas counts characters, R and `column` their widths on a terminal, and printf bytes. */
enum { ST_PAD_CHARACTERS = 0, ST_PAD_WIDTHS, ST_PAD_BYTES, ST_PAD_KINDS };

enum { ST_ALIGN_LEFT = 1, ST_ALIGN_RIGHT = 2 };

static inline int st_sides(int is_left, int is_right) { return is_left * ST_ALIGN_LEFT | is_right * ST_ALIGN_RIGHT; }

/* A column as the first lines show it. Later cells may be wider, and reach into a gutter. */
typedef struct st_aligned_column {
    uint16_t gutter, gutter_end; /* the blank places before it */
    uint16_t start, end;         /* of its cells */
    uint8_t sides;               /* ST_ALIGN_*: all cells touch `start`, `end` or both */
    uint8_t grows_left;          /* words in the gutter more likely belong to this column than to the one before */
} st_aligned_column;

typedef struct st_alignment {
    int32_t count;      /* 0 if the table is not aligned */
    int32_t padding;    /* ST_PAD_* */
    uint8_t is_boxed;   /* st_aligned_field splits at box lines, and `columns` is unused */
    uint8_t has_margin; /* row numbers stand before the first column's gutter */
    st_aligned_column columns[ST_ALIGNED_COLUMNS];
} st_alignment;

/* Advances *at past one character, and returns how many places that takes. A byte that is not UTF-8 takes one. */
uint32_t st_aligned_step(int padding, const char *text, size_t length, size_t *at);

uint32_t st_count_places(int padding, const char *text, size_t length);
static inline uint32_t st_count_characters(const char *text, size_t length) { return st_count_places(ST_PAD_CHARACTERS, text, length); }

/* Whether text begins with one of the vertical lines │ ┃ ┆ ║, which have three bytes each. */
static inline int st_is_box_bar(const char *text) {
    return *text == '\xe2' && (!memcmp(text, "│", 3) || !memcmp(text, "┃", 3) || !memcmp(text, "┆", 3) || !memcmp(text, "║", 3));
}

int st_is_ascii(const char *text, size_t length);

int64_t st_count_words(const char *text, size_t length);

/* Whether a line has two spaces in a row, or begins with one. */
int st_has_padding(const char *text, size_t length);

/* Narrows a row to its trimmed cell in a column. Returns 0 if the row is out of line there: the cell is then only a guess. */
int st_aligned_cell(const st_alignment *alignment, int64_t column, const char **text, size_t *length);

/* The same, but a row that is out of line is split into words if it has one for each column. Returns 0 if the cell is still a guess. */
int st_aligned_field(const st_alignment *alignment, int64_t column, const char **text, size_t *length);

#endif
