/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * detect_alignment.c - finds the columns of an aligned table from its gutters: the offsets at which all of the first lines have a space.
 *
 *            city  sold out                 when
 *     0  New York         7  2024-05-06 10:00:00
 *     1      Rome        12  2024-05-07 11:30:00
 *
 * The gutters cut the lines into vertical strips. A column whose name or cells contain spaces may be cut into several strips. Above, "sold"
 * is a strip with a name but no cells, and the dates are a strip with cells but no name. Each such strip is joined to a neighbor.
 */
#include <string.h>

#include "delimited/dates.h"
#include "delimited/first_lines.h"
#include "delimited/name_encodings.h"

enum { MAX_WIDTH = 4096, MAX_STRIPS = 4 * ST_ALIGNED_COLUMNS, SAMPLED = 8 };

enum { INDEX_NAMES = -1 }; /* a pseudo line index that selects lines->index_names */

/* Flags for an offset in the header. IN_NAME: it is part of a name. IN_OPTION: that name is also given in one of the options. */
enum { IN_NAME = 1, IN_OPTION = 2 };

/* The first lines, with the offsets at which they have text. */
typedef struct sheet {
    const st_first_lines *lines;
    const st_cell_rules *rules;
    int padding;
    int rows; /* the number of rows below the header, not counting the excluded ones */
    uint8_t is_excluded[ST_FIRST_RECORDS];
    uint8_t header[MAX_WIDTH + 1]; /* the IN_* flags of each offset */
    uint8_t filled[MAX_WIDTH + 1]; /* for each offset, the number of rows that have a character other than a space there */
    uint32_t header_end;

    /* The table looks like a pandas data frame: it has an index and equally wide lines. A name without cells is then an empty column. */
    int is_frame;
} sheet;

/* A range of offsets between two gutters. It is a column or a part of one. */
typedef struct strip {
    uint16_t start, end;
    uint16_t name, name_end, cell, cell_end; /* the ranges that the name and the cells cover; an end is 0 if there is no name or no cell */
    int16_t cells, gapped;                   /* the number of nonempty cells, and of those with two consecutive spaces, except dates */
    int16_t numbers, codes, dates;           /* counts among the first SAMPLED cells. A code is any ST_LOOKS_DATE cell, such as 10.0.0.1 */
    uint8_t sides;                           /* ST_ALIGN_* flags for the sides on which all cells line up */
    int16_t joined_left, joined_right;       /* the number of cells that are only one space from the neighboring word on that side */
} strip;

static st_plain_field line_of(const sheet *in, int at) {
    const st_plain_record *const record = at == INDEX_NAMES ? &in->lines->index_names : &in->lines->records[at];
    return (st_plain_field){.text = in->lines->text + record->start, .length = record->length};
}

/* Adds `amount` to offsets[x] for each offset x at which line `at` has a non-space character. Returns the offset after the last one. */
static uint32_t mark_line(const sheet *in, int at, uint8_t *offsets, int amount) {
    const st_plain_field row = line_of(in, at);
    uint32_t offset = 0, end = 0;
    for (size_t i = 0; i < row.length && offset < MAX_WIDTH;) {
        const int is_space = row.text[i] == ' ';
        for (uint32_t width = st_aligned_step(in->padding, row.text, row.length, &i); width > 0 && offset < MAX_WIDTH; width--, offset++)
            if (!is_space) offsets[offset] = (uint8_t)(offsets[offset] + amount);
        if (!is_space) end = offset;
    }
    return end;
}

/* Flags each occurrence of `name` in a header line, including its inner spaces, so that a name such as "sold out" stays in one strip. */
static void mark_name(sheet *in, int line, const char *name, size_t size) {
    const st_plain_field row = line_of(in, line);
    uint32_t offset = 0;
    st_trim_blanks(&name, &size);
    for (size_t at = 0; size > 0 && at + size <= row.length; offset += st_aligned_step(in->padding, row.text, row.length, &at)) {
        const int is_whole = (at == 0 || row.text[at - 1] == ' ') && (at + size == row.length || row.text[at + size] == ' ');
        if (!is_whole || !st_names_match(row.text + at, size, name, size, 1)) continue;
        const uint32_t end = offset + st_text_width(in->padding, row.text + at, size);
        if (end <= in->header_end) memset(in->header + offset, IN_NAME | IN_OPTION, end - offset);
    }
}

static void mark_options(sheet *in, int line, const st_delimited_options *options) {
    const char *const lists[] = {options->column, options->show, options->by};
    for (size_t i = 0; i < sizeof lists / sizeof lists[0]; i++) {
        for (const char *text = lists[i]; text != NULL; text = st_list_rest(text)) {
            const size_t length = strcspn(text, ",");
            if (strspn(text, "0123456789") < length) mark_name(in, line, text, length);
            if (text[length] == ',') mark_name(in, line, text, strlen(text));
        }
    }
}

static void exclude_row(sheet *in, int at) {
    mark_line(in, at, in->filled, -1);
    in->is_excluded[at] = 1;
    in->rows--;
}

/*
 * Whether a word of the header has cells below it, that is, most rows have a character at one of its offsets. The word is scanned from its
 * first offset if `step` is 1, and from its last if `step` is -1.
 */
static int is_above_cells(const sheet *in, int offset, int step) {
    for (; offset >= 0 && in->header[offset] != 0; offset += step)
        if (2 * in->filled[offset] > in->rows) return 1;
    return 0;
}

/*
 * Restores the gutter in the gap [start, end) between two words of the header, by excluding the few rows that fill it, such as a footer or
 * a row with an overlong cell. Up to a third of the rows may be excluded, or a tenth if the gap is a single space.
 */
static void open_gutter(sheet *in, uint32_t start, uint32_t end) {
    uint32_t best = start;
    for (uint32_t offset = start; offset < end; offset++)
        if (in->filled[offset] < in->filled[best]) best = offset;
    const int closing = in->filled[best];
    if (closing == 0 || (end - start > 1 ? 3 : 10) * closing > in->rows) return;
    if (end - start == 1 && !(is_above_cells(in, (int)start - 1, -1) && is_above_cells(in, (int)end, 1))) return;
    for (int at = 1; at < in->lines->count; at++) {
        uint8_t row[MAX_WIDTH] = {0};
        if (!in->is_excluded[at]) mark_line(in, at, row, 1);
        if (row[best] != 0) exclude_row(in, at);
    }
}

/* Whether all rows, including their trailing spaces, are exactly as wide as the header. pandas prints data frames that way. */
static int are_equally_wide(const sheet *in) {
    for (int at = 1; at < in->lines->count; at++) {
        const st_plain_field row = line_of(in, at);
        if (!in->is_excluded[at] && st_text_width(in->padding, row.text, row.length) != in->header_end) return 0;
    }
    return 1;
}

/*
 * Whether the rows have an unnamed index column, which ends to the left of the header's first word. One space after the index is enough if
 * every row has a label. If some rows have none, two spaces are required.
 */
static int has_cells_before(const sheet *in, const char *header) {
    int has_cells = 0;
    for (uint32_t offset = 0; offset + 1 < in->header_end && header[offset] == ' ' && header[offset + 1] == ' '; offset++) {
        has_cells |= in->filled[offset] == in->rows;
        if (in->filled[offset + 1] == 0 && (has_cells || (in->filled[offset] > 0 && in->filled[offset + 2] == 0))) return 1;
    }
    return 0;
}

/*
 * Records the offsets at which the header and the rows have text, and excludes rows that do not follow the alignment. Returns 0 if the
 * header is too wide, or if more than half of the rows were excluded.
 */
static int fill_sheet(sheet *in, const st_delimited_options *options) {
    const st_plain_field header = line_of(in, 0);
    const int64_t names = st_words_at(in->lines, 0);
    in->header_end = mark_line(in, 0, in->header, IN_NAME);
    if (in->header_end == MAX_WIDTH) return 0;
    if (header.length > 2 && memcmp(header.text, "# ", 2) == 0) in->header[0] = 0;
    uint32_t last_word = in->header_end;
    while (last_word > 0 && in->header[last_word - 1] != 0) last_word--;
    mark_line(in, INDEX_NAMES, in->header, IN_NAME);
    mark_options(in, INDEX_NAMES, options);
    mark_options(in, 0, options);
    for (int at = 1; at < in->lines->count; at++) {
        const st_plain_field row = line_of(in, at);
        const uint32_t end = mark_line(in, at, in->filled, 1);
        in->rows++;
        const int64_t words = st_has_padding(row.text, row.length) ? 0 : st_count_words(row.text, row.length);
        const int is_unpadded = (words == names && end < in->header_end) || (words > names && end <= last_word);
        if (is_unpadded || memchr(row.text, '\t', row.length) != NULL) exclude_row(in, at);
    }
    for (uint32_t offset = 1, gap = 0; offset < in->header_end; offset++) {
        if (in->header[offset] == 0 && in->header[offset - 1] != 0) gap = offset;
        if (in->header[offset] != 0 && in->header[offset - 1] == 0 && gap > 0) open_gutter(in, gap, offset);
    }
    in->is_frame = has_cells_before(in, header.text) && are_equally_wide(in);
    return 2 * in->rows >= in->lines->count - 1;
}

/* ---- strips ---- */

/* Adds the cell that row `at` has within the strip `to`, if any, to the strip's counts and bounds. */
static void add_cell(const sheet *in, int at, strip *to) {
    size_t first = 0, stop = 0, i = 0;
    const st_plain_field row = line_of(in, at);
    uint32_t offset = 0, start = 0, end = 0;
    if (st_is_ascii(row.text, to->start < row.length ? to->start : row.length)) i = offset = to->start;
    while (i < row.length && offset < to->end) {
        const size_t here = i;
        const uint32_t from = offset;
        offset += st_aligned_step(in->padding, row.text, row.length, &i);
        if (from < to->start || row.text[here] == ' ' || offset == from) continue;
        if (end == 0) first = here, start = from;
        stop = i;
        end = offset;
    }
    if (end == 0) return;
    if (to->cells++ == 0) to->cell = (uint16_t)start, to->cell_end = (uint16_t)end, to->sides = ST_ALIGN_LEFT | ST_ALIGN_RIGHT;
    if (start != to->cell) to->sides &= ST_ALIGN_RIGHT;
    if (end != to->cell_end || end >= MAX_WIDTH) to->sides &= ST_ALIGN_LEFT;
    if (start < to->cell) to->cell = (uint16_t)start;
    if (end > to->cell_end) to->cell_end = (uint16_t)end;
    if (st_has_padding(row.text + first, stop - first) && !st_is_date(row.text + first, stop - first)) to->gapped++;
    if (first > 1 && row.text[first - 2] != ' ') to->joined_left++;
    if (stop + 1 < row.length && row.text[stop + 1] != ' ') to->joined_right++;
    if (to->cells > SAMPLED) return;
    const int kind = st_cell_classify(in->rules, &(st_plain_field){.text = row.text + first, .length = stop - first});
    if (kind <= ST_LOOKS_SIZE) to->numbers++;
    if (kind == ST_LOOKS_DATE) to->codes++;
    if (kind == ST_LOOKS_DATE && st_is_date(row.text + first, stop - first)) to->dates++;
}

static strip read_strip(const sheet *in, uint32_t start, uint32_t end) {
    strip found = {.start = (uint16_t)start, .end = (uint16_t)end};
    for (uint32_t offset = start; offset < end; offset++) {
        if (in->header[offset] == 0) continue;
        if (found.name_end == 0) found.name = (uint16_t)offset;
        found.name_end = (uint16_t)(offset + 1);
    }
    for (int at = 1; at < in->lines->count; at++)
        if (!in->is_excluded[at]) add_cell(in, at, &found);
    return found;
}

static int has_name(const strip *of) { return of->name_end > 0; }

static int count_sampled(const strip *of) { return of->cells < SAMPLED ? of->cells : SAMPLED; }

static int has_numbers(const strip *of) { return of->cells > 0 && of->numbers == count_sampled(of); }

static int has_words(const strip *of) { return of->cells > 0 && of->numbers == 0 && of->codes == 0; }

/* Returns the ST_ALIGN_* flags for the sides on which a strip's name lines up with all of its cells. */
static int name_sides(const strip *of) {
    if (!has_name(of)) return 0;
    return of->sides & st_sides(of->name == of->cell, of->name_end == of->cell_end);
}

static int sides_of(const strip *of) { return name_sides(of) != 0 ? name_sides(of) : of->sides; }

/*
 * Splits a strip that holds two numeric columns. They have no gutter if the second column's numbers extend below the first column's name,
 * as in the output of df on macOS. Returns 1 if it stored the second column in own[1], and otherwise 0.
 */
static int split_strip(const sheet *in, strip *own) {
    uint16_t gutter = own->cell, space = own->name;
    while (in->filled[gutter] != 0) gutter++;
    while (in->header[space] != 0) space++;
    if (own->gapped == 0 || gutter >= space || space >= own->name_end) return 0;
    strip left = read_strip(in, own->start, gutter), right = read_strip(in, gutter, own->end);
    if (!has_name(&left) || !has_numbers(&left) || !has_numbers(&right)) return 0;
    left.name_end = space;
    right.start = right.name = (uint16_t)(space + 1); /* start after the space between the names, so that the gutter includes it */
    own[0] = left;
    own[1] = right;
    return 1;
}

/*
 * Cuts the lines into strips at their gutters. The strip with the header's last word extends to the end of the lines. Returns the number of
 * strips, or 0 if there are more than MAX_STRIPS.
 */
static int cut_strips(const sheet *in, strip *strips) {
    int count = 0;
    for (uint32_t offset = 0; offset < in->header_end; offset++) {
        const uint32_t start = offset;
        while (in->header[offset] != 0 || in->filled[offset] != 0) offset++;
        if (offset == start) continue;
        if (count == MAX_STRIPS) return 0;
        strips[count++] = read_strip(in, start, offset >= in->header_end ? MAX_WIDTH : offset);
        if (count < MAX_STRIPS) count += split_strip(in, &strips[count - 1]);
    }
    return count;
}

enum { STAYS = 0, JOINS_LEFT, JOINS_RIGHT };

/*
 * Chooses the neighbor for text between the strips `left` and `right` that could belong to either. A left-aligned column grows to the right
 * and a right-aligned one grows to the left, so the text joins a neighbor that grows toward it.
 */
static int choose_side(const strip *left, const strip *right) {
    if (sides_of(left) == ST_ALIGN_RIGHT) return JOINS_RIGHT;
    if (sides_of(right) == ST_ALIGN_LEFT || sides_of(left) == ST_ALIGN_LEFT) return JOINS_LEFT;
    return JOINS_RIGHT;
}

/*
 * Returns JOINS_LEFT, JOINS_RIGHT or STAYS for a strip that has header text but no cells, such as "sold" in "sold out". It joins a name
 * that is one space away, but preferably not a name that an option gives, since that one is known to be complete.
 */
static int choose_side_for_name(const sheet *in, const strip *left, const strip *own, const strip *right) {
    const int sides = left != NULL && in->is_frame ? name_sides(left) : 0;
    /*
     * In a data frame, a right-aligned name cannot continue to the right. A name exactly as wide as its cells could be aligned on either
     * side, and counts as right-aligned if the cells of the last column reach the end of the header.
     */
    const int is_left_complete = sides == ST_ALIGN_RIGHT || ((sides & ST_ALIGN_RIGHT) != 0 && in->filled[in->header_end - 1] > 0);
    const int may_left = left != NULL && has_name(left) && left->name_end + 1 == own->name && !is_left_complete;
    const int may_right = right != NULL && has_name(right) && own->name_end + 1 == right->name;
    const int is_left = may_left && (in->header[left->name_end - 1] & IN_OPTION) == 0;
    const int is_right = may_right && (in->header[right->name] & IN_OPTION) == 0;
    if (is_left && is_right) return choose_side(left, right);
    if (is_left || is_right) return is_left ? JOINS_LEFT : JOINS_RIGHT;
    if (may_left && may_right) return choose_side(left, right);
    /* Join a neighbor that has no name. In a wide column, a left-aligned name and right-aligned cells, or the reverse, form two strips. */
    if (right != NULL && !has_name(right)) return JOINS_RIGHT;
    return left != NULL && !has_name(left) && !may_right ? JOINS_LEFT : STAYS;
}

/* Whether any two rows begin with the same word. */
static int does_first_word_recur(const sheet *in) {
    for (int at = 2; at < in->lines->count; at++) {
        size_t size = 0;
        const st_plain_field row = line_of(in, at);
        while (size < row.length && row.text[size] == ' ') size++;
        while (size < row.length && row.text[size] != ' ') size++;
        for (int before = 1; before < at && size < row.length; before++) {
            const st_plain_field other = line_of(in, before);
            if (other.length > size && memcmp(row.text, other.text, size + 1) == 0) return 1;
        }
    }
    return 0;
}

/*
 * Whether the text strip `own` and its neighbor `right` may be one column, as with "first name" above "Annie Lee". That needs exactly one
 * space between them in all lines that have both.
 */
static int may_be_one(const sheet *in, const strip *own, const strip *right) {
    const int is_joined = own->cells <= right->cells ? own->joined_right == own->cells : right->joined_left == right->cells;
    if (!has_words(own) || right->cells == 0 || !is_joined) return 0;
    if (has_name(own)) return has_name(right) && own->name_end + 1 == right->name;
    return own->cells == in->rows && has_words(right) && (name_sides(right) & ST_ALIGN_RIGHT) != 0;
}

/*
 * Returns JOINS_LEFT, JOINS_RIGHT or STAYS for a strip that has cells but no name. A leftmost strip with a cell in every row usually stays,
 * as the table's index. The date of "2024-05-06 10:00:00" always joins its time.
 */
static int choose_side_for_cells(const sheet *in, const strip *left, const strip *own, const strip *right) {
    const int is_left = left != NULL && own->joined_left == own->cells;
    const int is_right = right != NULL && own->joined_right == own->cells;
    if (is_right && ((own->codes > 0 && right->codes > 0) || read_strip(in, own->start, right->end).dates > 0)) return JOINS_RIGHT;
    /*
     * A leftmost word that repeats and is one space from the next word, like "New" in "New York" and "New Delhi", is not an index. R's row
     * names are unique, and pandas puts two spaces between its index and a text column.
     */
    if (left == NULL && is_right && may_be_one(in, own, right) && does_first_word_recur(in)) return JOINS_RIGHT;
    const int may_be_index = own->cells == in->rows && ((own->sides & ST_ALIGN_LEFT) != 0 || has_numbers(own));
    if (left == NULL) return is_right && !may_be_index && !has_numbers(right) ? JOINS_RIGHT : STAYS;
    if (is_left && is_right) {
        const int ends_in_number = has_numbers(left) && (!has_name(left) || (name_sides(left) & ST_ALIGN_RIGHT) != 0);
        const int is_left_complete = ends_in_number || name_sides(left) == ST_ALIGN_RIGHT;
        if (is_left_complete) return JOINS_RIGHT;
        return has_numbers(right) ? JOINS_LEFT : choose_side(left, right);
    }
    if (is_left) return JOINS_LEFT;
    if (is_right && (own->cells == in->rows || !has_numbers(right))) return JOINS_RIGHT;
    /*
     * The strip is not attached to either neighbor. It may still be part of a text cell that contains consecutive spaces. But if the strip
     * to its left has no name either, it is another level of the index, and stays.
     */
    if (!has_name(left) || has_numbers(own) || right == NULL || left->cells == 0 || right->cells == 0) return STAYS;
    return choose_side(left, right);
}

/* Merges strips[first] through strips[last] into one. Returns the new number of strips. */
static int merge_strips(const sheet *in, strip *strips, int count, int first, int last) {
    strips[first] = read_strip(in, strips[first].start, strips[last].end);
    memmove(&strips[first + 1], &strips[last + 1], (size_t)(count - last - 1) * sizeof *strips);
    return count - (last - first);
}

/*
 * If strip `first` starts a date of several words whose first word is not a number, such as "Fri Jan  1 04:09:31 2027", returns the index
 * of the date's last strip. Otherwise returns `first`.
 */
static int find_date_end(const sheet *in, const strip *strips, int count, int first) {
    enum { MAX_WORDS = 6 };
    int found = first, names = has_name(&strips[first]);
    if (strips[first].cells == 0 || strips[first].numbers > 0) return first;
    for (int last = first + 1; last < count && last < first + MAX_WORDS && strips[last].cells > 0; last++) {
        names += has_name(&strips[last]);
        if (names > 1) break;
        const strip all = read_strip(in, strips[first].start, strips[last].end);
        if (all.dates == count_sampled(&all)) found = last;
    }
    return found;
}

/* Joins strips into columns: first the words of dates, then the strips that lack a name or cells. Returns the number of columns. */
static int join_strips(const sheet *in, strip *strips, int count) {
    for (int at = 0; at < count; at++) {
        const int last = find_date_end(in, strips, count, at);
        if (last > at) count = merge_strips(in, strips, count, at, last);
    }
    for (int at = 0; at < count;) {
        const strip *const own = &strips[at];
        const strip *const left = at > 0 ? own - 1 : NULL;
        const strip *const right = at + 1 < count ? own + 1 : NULL;
        int side = STAYS;
        if (own->cells == 0) side = choose_side_for_name(in, left, own, right);
        if (!has_name(own)) side = choose_side_for_cells(in, left, own, right);
        if (side == STAYS) {
            at++;
            continue;
        }
        at -= side == JOINS_LEFT;
        count = merge_strips(in, strips, count, at, at + 1);
    }
    return count;
}

/* Whether a strip's name contains two consecutive spaces, which suggests two columns that the cells left no gutter between. */
static int has_two_names(const sheet *in, const strip *of) {
    for (uint32_t offset = of->name; offset + 1 < of->name_end; offset++)
        if (in->header[offset] == 0 && in->header[offset + 1] == 0) return 1;
    return 0;
}

/*
 * Whether a named column looks deliberately aligned. It does if it is empty, if its name lines up with its cells, or if more than three
 * cells line up on one side. Weaker evidence counts only if no cell extends past the end of the name: two or three cells that line up, or
 * several numbers, which may be aligned at their decimal points.
 */
static int is_tidy(const strip *of) {
    if (of->cells == 0 || name_sides(of) != 0) return 1;
    if (of->sides != 0 && of->cells > 3) return 1;
    return of->cells > 1 && (of->sides != 0 || has_numbers(of)) && of->name_end >= of->cell_end;
}

static st_aligned_column to_column(const strip *left, const strip *own) {
    st_aligned_column column = {.start = own->cell, .end = own->cell_end, .sides = (uint8_t)sides_of(own)};
    if (own->cells == 0) column.start = own->start, column.end = own->name_end;
    if (left == NULL) return column;
    column.gutter = left->end;
    column.gutter_end = own->start;
    column.grows_left = has_numbers(left) || (!has_numbers(own) && choose_side(left, own) == JOINS_RIGHT);
    if (name_sides(own) == ST_ALIGN_LEFT)
        column.gutter = (uint16_t)(own->start - 1);
    else if (name_sides(left) == ST_ALIGN_RIGHT)
        column.gutter_end = (uint16_t)(left->end + 1);
    return column;
}

/*
 * R's data.table prints row numbers such as "1:" before the first column. If an option names that column, moves them out of it into a
 * margin. The margin is not a column, so the positions of the columns do not change.
 */
static void split_off_row_numbers(const sheet *in, const strip *first, st_alignment *alignment) {
    const char *const row = st_line_at(in->lines, 1).text;
    const size_t colon = strspn(row, " 0123456789");
    if (colon >= first->name || (in->header[first->name] & IN_OPTION) == 0 || row[colon] != ':' || in->filled[colon + 1] != 0) return;
    const strip numbers = read_strip(in, 0, (uint32_t)colon + 1), cells = read_strip(in, (uint32_t)colon + 2, first->end);
    alignment->columns[0] = to_column(&numbers, &cells);
    alignment->has_margin = 1;
}

/*
 * Finds the columns for one padding unit, and returns a score for comparing units, or 0 if there is no table. The score counts the names
 * that line up with their cells, and the number of rows that fit breaks ties.
 */
static int find_columns(sheet *in, const st_delimited_options *options, st_alignment *alignment, st_alignment_evidence *evidence) {
    strip strips[MAX_STRIPS];
    if (!fill_sheet(in, options)) return 0;
    const int count = join_strips(in, strips, cut_strips(in, strips));
    if (count < 2 || count > ST_ALIGNED_COLUMNS) return 0;
    *alignment = (st_alignment){.count = count, .padding = in->padding};
    *evidence =
        (st_alignment_evidence){.is_exact = 1, .is_tidy = 1, .is_full = 1, .has_index = !has_name(&strips[0]), .clear_columns = count};
    evidence->split_column = ST_ALIGNED_COLUMNS;
    int score = in->rows;
    for (int at = count - 1; at >= 0; at--) {
        const strip *const own = &strips[at];
        const int is_stray = at > 0 && !has_name(own) && has_name(own - 1);
        alignment->columns[at] = to_column(at > 0 ? own - 1 : NULL, own);
        const int is_free_text =
            !has_name(own) || (at + 1 == count && memchr(in->header + own->name, 0, own->name_end - own->name) == NULL);
        if (is_stray || has_two_names(in, own) || (!is_free_text && 2 * own->gapped > own->cells)) evidence->clear_columns = at;
        if (at + 1 < count && may_be_one(in, own, own + 1)) evidence->split_column = at;
        evidence->is_tidy &= has_name(own) ? is_tidy(own) : !is_stray && own->sides != 0;
        evidence->is_exact &= has_name(own) ? name_sides(own) != 0 || (in->is_frame && own->cells == 0) : !is_stray;
        evidence->is_exact &= 2 * own->gapped <= own->cells;
        evidence->is_full &= own->cells == in->rows;
        score += ST_FIRST_RECORDS * (name_sides(own) != 0);
    }
    split_off_row_numbers(in, strips, alignment);
    return score;
}

int st_alignment_find(const st_delimited_options *options, const st_first_lines *lines, const st_cell_rules *rules, st_alignment *alignment,
                      st_alignment_evidence *evidence) {
    int is_ascii = 1, is_padded = 0, best = 0;
    for (int at = 0; at < lines->count; at++) {
        is_ascii = is_ascii && st_is_ascii(lines->text + lines->records[at].start, lines->records[at].length);
        is_padded = is_padded || st_has_padding(lines->text + lines->records[at].start, lines->records[at].length);
    }
    if (lines->count < 2 || !is_padded || memchr(lines->text + lines->records[0].start, '\t', lines->records[0].length) != NULL) return 0;
    st_cell_rules plain = *rules;
    /* With ST_CELLS_DATES, dates parse successfully and would be classified as numbers, but strips must tell the two apart. */
    if (plain.cells == ST_CELLS_DATES) plain.cells = ST_CELLS_NUMBERS;
    for (int padding = 0; padding < (is_ascii ? 1 : ST_PAD_KINDS); padding++) {
        sheet in = {.lines = lines, .rules = &plain, .padding = padding};
        st_alignment found;
        st_alignment_evidence its;
        const int score = find_columns(&in, options, &found, &its);
        if (score <= best) continue;
        best = score;
        *alignment = found;
        *evidence = its;
    }
    return best > 0;
}
