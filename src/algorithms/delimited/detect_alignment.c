/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * detect_alignment.c - finds the columns of an aligned table from its gutters: the places that are blank in all of the first lines.
 *
 *            city  sold out                 when
 *     0  New York         7  2024-05-06 10:00:00
 *     1      Rome        12  2024-05-07 11:30:00
 *
 * Gutters cut the lines into strips. A strip may lack cells, as "sold" does, or a name, as the dates do. It then joins a neighbor.
 */
#include <string.h>

#include "delimited/dates.h"
#include "delimited/first_lines.h"
#include "delimited/name_encodings.h"

enum { MAX_PLACES = 4096, MAX_STRIPS = 4 * ST_ALIGNED_COLUMNS, SAMPLED = 8 };

enum { INDEX_NAMES = -1 }; /* in place of a line's number */

enum { IN_NAME = 1, IN_OPTION = 2 }; /* the latter: within a name that an option gives */

typedef struct sheet {
    const st_first_lines *lines;
    const st_cell_rules *rules;
    int padding;
    int rows; /* that are not left out */
    uint8_t is_left_out[ST_FIRST_RECORDS];
    uint8_t header[MAX_PLACES + 1]; /* IN_* */
    uint8_t filled[MAX_PLACES + 1]; /* how many rows have a character at each place */
    uint32_t header_end;
    int is_frame; /* it has an index and is padded as by pandas, so a name without cells is no sign of chance */
} sheet;

typedef struct strip {
    uint16_t start, end;
    uint16_t name, name_end, cell, cell_end; /* an end is 0 if there is nothing */
    int16_t cells, gapped;                   /* the latter have two spaces in a row, and are no dates */
    int16_t numbers, codes, dates;           /* among the first SAMPLED cells. Codes are digits with punctuation */
    uint8_t sides;                           /* ST_ALIGN_* of the cells */
    int16_t joined_left, joined_right;       /* cells that are one space from the next word on that side */
} strip;

static st_plain_field line_of(const sheet *in, int at) {
    const st_plain_record *const record = at == INDEX_NAMES ? &in->lines->index_names : &in->lines->records[at];
    return (st_plain_field){.text = in->lines->text + record->start, .length = record->length};
}

/* Adds `amount` to the places at which line `at` has a character. Returns the end of the last. */
static uint32_t mark_line(const sheet *in, int at, uint8_t *places, int amount) {
    const st_plain_field row = line_of(in, at);
    uint32_t place = 0, end = 0;
    for (size_t i = 0; i < row.length && place < MAX_PLACES;) {
        const int is_space = row.text[i] == ' ';
        for (uint32_t width = st_aligned_step(in->padding, row.text, row.length, &i); width > 0 && place < MAX_PLACES; width--, place++)
            if (!is_space) places[place] = (uint8_t)(places[place] + amount);
        if (!is_space) end = place;
    }
    return end;
}

/* Marks where the header has the words of a name, so that they stay together. */
static void mark_name(sheet *in, int line, const char *name, size_t size) {
    const st_plain_field row = line_of(in, line);
    uint32_t place = 0;
    st_trim_blanks(&name, &size);
    for (size_t at = 0; size > 0 && at + size <= row.length; place += st_aligned_step(in->padding, row.text, row.length, &at)) {
        const int is_whole = (at == 0 || row.text[at - 1] == ' ') && (at + size == row.length || row.text[at + size] == ' ');
        if (!is_whole || !st_names_match(row.text + at, size, name, size, 1)) continue;
        const uint32_t end = place + st_count_places(in->padding, row.text + at, size);
        if (end <= in->header_end) memset(in->header + place, IN_NAME | IN_OPTION, end - place);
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

static void leave_out(sheet *in, int at) {
    mark_line(in, at, in->filled, -1);
    in->is_left_out[at] = 1;
    in->rows--;
}

/* Whether most rows have a character below the word of the header that has `place`, which is its first or last. */
static int is_above_cells(const sheet *in, int place, int step) {
    for (; place >= 0 && in->header[place] != 0; place += step)
        if (2 * in->filled[place] > in->rows) return 1;
    return 0;
}

/* Leaves out the few rows that close the gutter between two names, such as a footer, or a row with a cell that is too wide. */
static void open_gutter(sheet *in, uint32_t start, uint32_t end) {
    uint32_t best = start;
    for (uint32_t place = start; place < end; place++)
        if (in->filled[place] < in->filled[best]) best = place;
    const int closing = in->filled[best];
    if (closing == 0 || (end - start > 1 ? 3 : 10) * closing > in->rows) return;
    if (end - start == 1 && !(is_above_cells(in, (int)start - 1, -1) && is_above_cells(in, (int)end, 1))) return;
    for (int at = 1; at < in->lines->count; at++) {
        uint8_t row[MAX_PLACES] = {0};
        if (!in->is_left_out[at]) mark_line(in, at, row, 1);
        if (row[best] != 0) leave_out(in, at);
    }
}

/* Whether all lines are as wide as the header, with their trailing spaces, as pandas prints them. */
static int are_equally_wide(const sheet *in) {
    for (int at = 1; at < in->lines->count; at++) {
        const st_plain_field row = line_of(in, at);
        if (!in->is_left_out[at] && st_count_places(in->padding, row.text, row.length) != in->header_end) return 0;
    }
    return 1;
}

/* Whether cells end to the left of the header's first word, as those of an index do. If a row has none, two spaces must follow them. */
static int has_cells_before(const sheet *in, const char *header) {
    int has_cells = 0;
    for (uint32_t place = 0; place + 1 < in->header_end && header[place] == ' ' && header[place + 1] == ' '; place++) {
        has_cells |= in->filled[place] == in->rows;
        if (in->filled[place + 1] == 0 && (has_cells || (in->filled[place] > 0 && in->filled[place + 2] == 0))) return 1;
    }
    return 0;
}

/* Returns 0 if the lines are not those of an aligned table. */
static int fill_sheet(sheet *in, const st_delimited_options *options) {
    const st_plain_field header = line_of(in, 0);
    const int64_t names = st_words_at(in->lines, 0);
    in->header_end = mark_line(in, 0, in->header, IN_NAME);
    if (in->header_end == MAX_PLACES) return 0;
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
        if (is_unpadded || memchr(row.text, '\t', row.length) != NULL) leave_out(in, at);
    }
    for (uint32_t place = 1, gap = 0; place < in->header_end; place++) {
        if (in->header[place] == 0 && in->header[place - 1] != 0) gap = place;
        if (in->header[place] != 0 && in->header[place - 1] == 0 && gap > 0) open_gutter(in, gap, place);
    }
    in->is_frame = has_cells_before(in, header.text) && are_equally_wide(in);
    return 2 * in->rows >= in->lines->count - 1;
}

/* ---- strips ---- */

/* Adds the cell of row `at`. */
static void add_cell(const sheet *in, int at, strip *to) {
    size_t first = 0, stop = 0, i = 0;
    const st_plain_field row = line_of(in, at);
    uint32_t place = 0, start = 0, end = 0;
    if (st_is_ascii(row.text, to->start < row.length ? to->start : row.length)) i = place = to->start;
    while (i < row.length && place < to->end) {
        const size_t here = i;
        const uint32_t from = place;
        place += st_aligned_step(in->padding, row.text, row.length, &i);
        if (from < to->start || row.text[here] == ' ' || place == from) continue;
        if (end == 0) first = here, start = from;
        stop = i;
        end = place;
    }
    if (end == 0) return;
    if (to->cells++ == 0) to->cell = (uint16_t)start, to->cell_end = (uint16_t)end, to->sides = ST_ALIGN_LEFT | ST_ALIGN_RIGHT;
    if (start != to->cell) to->sides &= ST_ALIGN_RIGHT;
    if (end != to->cell_end || end >= MAX_PLACES) to->sides &= ST_ALIGN_LEFT;
    if (start < to->cell) to->cell = (uint16_t)start;
    if (end > to->cell_end) to->cell_end = (uint16_t)end;
    if (st_has_padding(row.text + first, stop - first) && !st_is_date(row.text + first, stop - first)) to->gapped++;
    if (first > 1 && row.text[first - 2] != ' ') to->joined_left++;
    if (stop + 1 < row.length && row.text[stop + 1] != ' ') to->joined_right++;
    if (to->cells > SAMPLED) return;
    const int looks = st_cell_classify(in->rules, &(st_plain_field){.text = row.text + first, .length = stop - first});
    if (looks <= ST_LOOKS_SIZE) to->numbers++;
    if (looks == ST_LOOKS_DATE) to->codes++;
    if (looks == ST_LOOKS_DATE && st_is_date(row.text + first, stop - first)) to->dates++;
}

static strip read_strip(const sheet *in, uint32_t start, uint32_t end) {
    strip found = {.start = (uint16_t)start, .end = (uint16_t)end};
    for (uint32_t place = start; place < end; place++) {
        if (in->header[place] == 0) continue;
        if (found.name_end == 0) found.name = (uint16_t)place;
        found.name_end = (uint16_t)(place + 1);
    }
    for (int at = 1; at < in->lines->count; at++)
        if (!in->is_left_out[at]) add_cell(in, at, &found);
    return found;
}

static int has_name(const strip *of) { return of->name_end > 0; }

static int count_sampled(const strip *of) { return of->cells < SAMPLED ? of->cells : SAMPLED; }

static int has_numbers(const strip *of) { return of->cells > 0 && of->numbers == count_sampled(of); }

static int has_words(const strip *of) { return of->cells > 0 && of->numbers == 0 && of->codes == 0; }

/* The sides on which the name lines up with all cells. */
static int name_sides(const strip *of) {
    if (!has_name(of)) return 0;
    return of->sides & st_sides(of->name == of->cell, of->name_end == of->cell_end);
}

static int sides_of(const strip *of) { return name_sides(of) != 0 ? name_sides(of) : of->sides; }

/* Splits two columns of numbers if the second reaches below the name of the first, as in macOS's df. Returns 1 if it adds a strip. */
static int split_strip(const sheet *in, strip *own) {
    uint16_t gutter = own->cell, space = own->name;
    while (in->filled[gutter] != 0) gutter++;
    while (in->header[space] != 0) space++;
    if (own->gapped == 0 || gutter >= space || space >= own->name_end) return 0;
    strip left = read_strip(in, own->start, gutter), right = read_strip(in, gutter, own->end);
    if (!has_name(&left) || !has_numbers(&left) || !has_numbers(&right)) return 0;
    left.name_end = space;
    right.start = right.name = (uint16_t)(space + 1); /* so that the gutter has a space in the header too */
    own[0] = left;
    own[1] = right;
    return 1;
}

/* Everything from the last name on is one strip. Returns their number, or 0 if they are too many. */
static int cut_strips(const sheet *in, strip *strips) {
    int count = 0;
    for (uint32_t place = 0; place < in->header_end; place++) {
        const uint32_t start = place;
        while (in->header[place] != 0 || in->filled[place] != 0) place++;
        if (place == start) continue;
        if (count == MAX_STRIPS) return 0;
        strips[count++] = read_strip(in, start, place >= in->header_end ? MAX_PLACES : place);
        if (count < MAX_STRIPS) count += split_strip(in, &strips[count - 1]);
    }
    return count;
}

enum { STAYS = 0, JOINS_LEFT, JOINS_RIGHT };

/* For a strip that is one space from both neighbors: columns grow away from the side on which they are aligned. */
static int choose_side(const strip *left, const strip *right) {
    if (sides_of(left) == ST_ALIGN_RIGHT) return JOINS_RIGHT;
    if (sides_of(right) == ST_ALIGN_LEFT || sides_of(left) == ST_ALIGN_LEFT) return JOINS_LEFT;
    return JOINS_RIGHT;
}

/* For words of the header without cells. A name that an option gives is complete. */
static int place_name(const sheet *in, const strip *left, const strip *own, const strip *right) {
    const int sides = left != NULL && in->is_frame ? name_sides(left) : 0;
    /* Cells as wide as their name fit both sides. The last column then shows how the frame is aligned. */
    const int is_left_complete = sides == ST_ALIGN_RIGHT || ((sides & ST_ALIGN_RIGHT) != 0 && in->filled[in->header_end - 1] > 0);
    const int may_left = left != NULL && has_name(left) && left->name_end + 1 == own->name && !is_left_complete;
    const int may_right = right != NULL && has_name(right) && own->name_end + 1 == right->name;
    const int is_left = may_left && (in->header[left->name_end - 1] & IN_OPTION) == 0;
    const int is_right = may_right && (in->header[right->name] & IN_OPTION) == 0;
    if (is_left && is_right) return choose_side(left, right);
    if (is_left || is_right) return is_left ? JOINS_LEFT : JOINS_RIGHT;
    if (may_left && may_right) return choose_side(left, right);
    /* The name is on one side of a wide column, and the cells are on the other. */
    if (right != NULL && !has_name(right)) return JOINS_RIGHT;
    return left != NULL && !has_name(left) && !may_right ? JOINS_LEFT : STAYS;
}

/* Whether two rows begin with the same word. */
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

/* Whether a single space parts words from the next strip in all lines that have both, as it would within one column. */
static int may_be_one(const sheet *in, const strip *own, const strip *right) {
    const int is_joined = own->cells <= right->cells ? own->joined_right == own->cells : right->joined_left == right->cells;
    if (!has_words(own) || right->cells == 0 || !is_joined) return 0;
    if (has_name(own)) return has_name(right) && own->name_end + 1 == right->name;
    return own->cells == in->rows && has_words(right) && (name_sides(right) & ST_ALIGN_RIGHT) != 0;
}

/* For words of cells without a name. At the start of all rows they are an index, unless they begin a timestamp. */
static int place_cells(const sheet *in, const strip *left, const strip *own, const strip *right) {
    const int is_left = left != NULL && own->joined_left == own->cells;
    const int is_right = right != NULL && own->joined_right == own->cells;
    if (is_right && ((own->codes > 0 && right->codes > 0) || read_strip(in, own->start, right->end).dates > 0)) return JOINS_RIGHT;
    /* R's row names are unique, and pandas puts two spaces between its index and a text. */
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
    /* Cells may have several spaces in a row. Before the first name, this is another level of the index. */
    if (!has_name(left) || has_numbers(own) || right == NULL || left->cells == 0 || right->cells == 0) return STAYS;
    return choose_side(left, right);
}

/* Replaces the strips from `first` to `last` by one. Returns the new count. */
static int merge_strips(const sheet *in, strip *strips, int count, int first, int last) {
    strips[first] = read_strip(in, strips[first].start, strips[last].end);
    memmove(&strips[first + 1], &strips[last + 1], (size_t)(count - last - 1) * sizeof *strips);
    return count - (last - first);
}

/* Returns the last strip of a date that begins with a word in strip `first`, as "Fri Jan  1 04:09:31 2027" does; otherwise `first`. */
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

/* Returns the number of columns. */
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
        if (own->cells == 0) side = place_name(in, left, own, right);
        if (!has_name(own)) side = place_cells(in, left, own, right);
        if (side == STAYS) {
            at++;
            continue;
        }
        at -= side == JOINS_LEFT;
        count = merge_strips(in, strips, count, at, at + 1);
    }
    return count;
}

/* Whether a name has two spaces in a row, and so is the names of columns that no gutter separates. */
static int has_two_names(const sheet *in, const strip *of) {
    for (uint32_t place = of->name; place + 1 < of->name_end; place++)
        if (in->header[place] == 0 && in->header[place + 1] == 0) return 1;
    return 0;
}

/* Whether a column's cells are aligned on one side, or by their decimal points. A few cells must also end below their name. */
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

/* Takes data.table's row numbers, such as "1:", off a first column that an option names. They get no column, so positions stay. */
static void split_off_row_numbers(const sheet *in, const strip *first, st_alignment *alignment) {
    const char *const row = st_line_at(in->lines, 1).text;
    const size_t colon = strspn(row, " 0123456789");
    if (colon >= first->name || (in->header[first->name] & IN_OPTION) == 0 || row[colon] != ':' || in->filled[colon + 1] != 0) return;
    const strip numbers = read_strip(in, 0, (uint32_t)colon + 1), cells = read_strip(in, (uint32_t)colon + 2, first->end);
    alignment->columns[0] = to_column(&numbers, &cells);
    alignment->has_margin = 1;
}

/* Returns a score that is higher the more lines up, or 0 if there are no columns. */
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
    if (plain.cells == ST_CELLS_DATES) plain.cells = ST_CELLS_NUMBERS; /* or a date would look like a number */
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
