/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * detect_places.c - decides whether a whitespace-delimited table is read by counting words, or by the places of its columns.
 *
 * Words are counted as long as that gives the cells below the names. It also reads rows that a wide cell has pushed out of line.
 */
#include <string.h>

#include "delimited/first_lines.h"
#include "delimited/shifted_fields.h"

static int may_be_aligned(const st_delimited_options *options, const st_dialect *dialect) {
    return dialect->delimiter == ' ' && dialect->quotes == ST_QUOTES_NONE && options->header != ST_HEADER_NO && !dialect->is_placed;
}

/* Docker and kubectl put two spaces between names, which shows where a name of several words ends. */
OWN_FRAME int try_fixed_width(const st_delimited_options *options, const st_first_lines *lines, st_dialect *dialect) {
    st_dialect placed = *dialect;
    if (!st_fixed_width_find(lines, &placed)) return 0;
    if (!st_columns_stand_in(options, lines, &placed) || !st_columns_are_there(options, lines, &placed)) return 0;
    if (st_columns_are_there(options, lines, dialect) && st_columns_stand_below(options, lines, dialect, &placed)) return 0;
    *dialect = placed;
    return 1;
}

/* Finds the header and the columns, in a dialect that serves only for comparison. */
static int resolve(const st_delimited_options *options, const st_first_lines *lines, st_dialect *dialect) {
    st_header_find(options, lines, st_columns_stand_in(options, lines, dialect), dialect);
    return st_columns_find(options, "", lines, dialect) == ST_OK;
}

/* Whether a cell is the word, followed by a remark that is no part of the number, as in "12 new". */
static int is_number_with_remark(const st_cell_rules *rules, const st_plain_field *word, const st_plain_field *cell) {
    if (word->text != cell->text || word->length + 1 >= cell->length || rules->cells == ST_CELLS_DATES) return 0;
    const char next = cell->text[word->length + 1];
    return (next < '0' || next > '9') && st_cell_kind(rules, *cell) != ST_CELL_NUMBER;
}

/* Whether the word is a number, and the cell is text. An empty cell counts too if the rows are too few to show an alignment. */
static int is_spoiled(const st_cell_rules *rules, const st_plain_field *word, const st_plain_field *cell, int rows) {
    if (st_cell_classify(rules, word) != ST_LOOKS_NUMBER) return 0;
    return cell->length == 0 ? rows < 3 : word->text != cell->text && st_cell_classify(rules, cell) == ST_LOOKS_NAME;
}

/* One of the columns that the options give, under both readings. */
typedef struct request {
    int64_t word, column;
    int takes, is_ranked;
} request;

typedef struct comparison {
    int same, different; /* rows */
    int filled;          /* rows with a cell in the column */
    int is_loose;        /* a row in which the cell differs is not really aligned */
    int spoiled;         /* rows in which the ranked word is a number, and the cell is none */
} comparison;

static comparison compare(const st_first_lines *lines, const st_dialect *words, const st_alignment *alignment, request wanted) {
    comparison found = {0};
    for (int at = 1; at < lines->count; at++) {
        st_plain_field word = st_field_at(wanted.word < 0 ? &st_words : words, lines, at, wanted.word), cell = st_line_at(lines, at);
        if (!st_aligned_cell(alignment, wanted.column, &cell.text, &cell.length)) continue;
        int is_same = cell.length == 0, has_remark = 0;
        if (word.length > 0) {
            const int is_within = word.text >= cell.text && word.text < cell.text + cell.length;
            const int takes_more = wanted.takes == ST_TAKES_AS_IT_STANDS || wanted.takes == ST_TAKES_BUCKET_TIME;
            is_same = word.text == cell.text && (word.length == cell.length || takes_more);
            has_remark = wanted.is_ranked && is_number_with_remark(&words->cells, &word, &cell);
            is_same |= (wanted.word < 0 && is_within) || has_remark;
            found.spoiled += wanted.is_ranked && !is_same && is_spoiled(&words->cells, &word, &cell, lines->count - 1);
        }
        const st_plain_record *const row = &lines->records[at];
        const int is_suspect = (!is_same || has_remark) && words->fields == alignment->count;
        if (is_suspect && st_is_loose_row(words, alignment, lines->text + row->start, row->length, wanted.is_ranked))
            return (comparison){.is_loose = 1};
        found.same += is_same;
        found.different += !is_same;
        found.filled += cell.length > 0;
    }
    return found;
}

/* Whether the words at a position lie outside the column that has the header's word at that position, in some row. */
OWN_FRAME int strays_from_name(const st_first_lines *lines, const st_dialect *from, const st_alignment *alignment, int64_t position) {
    st_dialect words = *from;
    int64_t column = 0;
    words.column = position;
    for (int at = 0; at < lines->count && column < alignment->count;) {
        st_plain_field word, cell = st_line_at(lines, at);
        const int is_in_line = st_aligned_cell(alignment, column, &cell.text, &cell.length);
        const int is_within =
            st_first_lines_ranked(&words, lines, at, &word) && word.text >= cell.text && word.text < cell.text + cell.length;
        if (at > 0 && is_in_line && !is_within) return 1;
        if (at == 0 && !is_within)
            column++;
        else
            at++;
    }
    return 0;
}

static int list_requests(const st_delimited_options *options, const st_dialect *words, const st_dialect *placed, request *requests) {
    int count = 0;
    if (options->column != NULL) requests[count++] = (request){words->column, placed->column, words->takes[ST_DIALECT_COLUMNS], 1};
    if (placed->has_time_column) requests[count++] = (request){words->time_column, placed->time_column, ST_TAKES_FIELD, 0};
    for (int i = 0; i < placed->show_count + placed->by_count; i++)
        if (placed->columns[i] != ST_COLUMN_FILE) requests[count++] = (request){words->columns[i], placed->columns[i], words->takes[i], 0};
    return count;
}

/* Whether every row has as many words as the header. */
static int are_even(const st_first_lines *lines, const st_dialect *words) {
    const int64_t names = st_first_lines_width(words, lines, 0);
    for (int at = 1; at < lines->count; at++)
        if (st_words_at(lines, at) != names) return 0;
    return 1;
}

/* Whether each name has numbers or text in all rows when words are counted, and the ranked one numbers. The last may have free text. */
static int do_words_fit(const st_first_lines *lines, const st_dialect *words) {
    const int64_t names = st_first_lines_width(words, lines, 0);
    uint64_t all = UINT64_MAX, any = 0;
    if (!words->has_header || !st_cells_are_numbers(words->cells.cells) || names < 1 || names > 64) return 0;
    for (int at = 1; at < lines->count; at++) {
        const char *const row = lines->text + lines->records[at].start;
        st_plain_field word;
        if (st_words_at(lines, at) < names) return 0;
        if (!st_first_lines_ranked(words, lines, at, &word) || st_cell_classify(&words->cells, &word) > ST_LOOKS_SIZE) return 0;
        const uint64_t numbers = st_find_number_words(&words->cells, row, lines->records[at].length);
        all &= numbers;
        any |= numbers;
    }
    return ((all ^ any) & (((uint64_t)1 << (names - 1)) - 1)) == 0;
}

/* Whether a cell has several words that are neither one number, as "1 234", nor one with a remark, as "3 (2h ago)". */
static int is_phrase(const st_cell_rules *rules, const st_plain_field *cell) {
    const char *const space = memchr(cell->text, ' ', cell->length);
    if (space == NULL || space[1] == '(' || space[1] == '/') return 0;
    return st_cell_classify(rules, cell) > ST_LOOKS_SIZE && st_number_marks(cell, NULL) == ST_MARKS_NO_NUMBER;
}

static int begins_with_number(const st_cell_rules *rules, st_plain_field cell) {
    const char *const space = memchr(cell.text, ' ', cell.length);
    if (space != NULL) cell.length = (size_t)(space - cell.text);
    return st_cell_classify(rules, &cell) == ST_LOOKS_NUMBER;
}

/* Whether a ranked cell is a phrase, or a number runs into the next cell: across padding, or where other rows have it alone. */
static int do_places_spoil_numbers(const st_first_lines *lines, const st_dialect *placed) {
    for (int column = 0; column < placed->alignment.count; column++) {
        int has_numbers = 0, runs_on = 0;
        for (int at = 1; at < lines->count; at++) {
            st_plain_field cell = st_line_at(lines, at);
            st_aligned_field(&placed->alignment, column, &cell.text, &cell.length);
            has_numbers |= st_cell_classify(&placed->cells, &cell) == ST_LOOKS_NUMBER;
            if (!is_phrase(&placed->cells, &cell)) continue;
            if (column == placed->column) return 1;
            if (!begins_with_number(&placed->cells, cell)) continue;
            if (st_has_padding(cell.text, cell.length)) return 1;
            runs_on = 1;
        }
        if (has_numbers && runs_on) return 1;
    }
    return 0;
}

/* Whether the gutters are there by chance: the words fit the header, and the places do not, or the header makes no room for any cell. */
static int is_aligned_by_chance(const st_first_lines *lines, const st_dialect *words, const st_dialect *placed) {
    if (!do_words_fit(lines, words)) return 0;
    if (are_even(lines, words) && !st_has_padding(lines->text + lines->records[0].start, lines->records[0].length)) return 1;
    return do_places_spoil_numbers(lines, placed);
}

/*
 * Whether the alignment outweighs counting words. A table that is merely padded may have gutters by chance, so the better its words fit
 * the header, the better it must line up.
 */
static int is_convincing(const st_first_lines *lines, const st_dialect *words, const st_alignment_evidence *evidence, int spoiled) {
    const int64_t names = st_first_lines_width(words, lines, 0);
    int is_refuted = 0;
    for (int at = 1; at < lines->count; at++) {
        const char *const row = lines->text + lines->records[at].start;
        const int64_t count = st_words_at(lines, at);
        st_plain_field word;
        is_refuted |= count < names || (count > words->usual_words && st_has_text_for_number(words, row, lines->records[at].length));
        if (st_cells_are_numbers(words->cells.cells) && st_first_lines_ranked(words, lines, at, &word))
            is_refuted |= st_cell_classify(&words->cells, &word) == ST_LOOKS_NAME;
    }
    if (spoiled > 0 && !is_refuted && !(evidence->is_exact && lines->count > 3)) return 0;
    if (evidence->is_exact) return 1;
    return are_even(lines, words) ? evidence->is_tidy && evidence->is_full && lines->count > 4 : evidence->is_tidy || is_refuted;
}

/* Words are counted, but the reader checks that they are below their names. */
static void watch_words(const request *requests, int count, const st_alignment *alignment, st_dialect *dialect) {
    dialect->alignment = *alignment;
    for (int i = 0; i < count; i++)
        if (requests[i].word != -1 && requests[i].word >= -ST_ALIGNED_COLUMNS && requests[i].word < ST_ALIGNED_COLUMNS)
            dialect->columns_of_words[ST_ALIGNED_COLUMNS + requests[i].word] = (uint8_t)(requests[i].column + 1);
}

/* A quick test that spares most logs the search for gutters: a header is indented, or padded with no number as a whole cell. */
static int may_have_names(const st_first_lines *lines, const st_dialect *words) {
    st_plain_fields fields = st_first_lines_fields(words, lines, 0);
    st_plain_field word, before = {0};
    if (fields.record[0] == ' ') return 1;
    if (!st_first_lines_are_aligned(lines)) return 0;
    for (; st_plain_fields_next(&fields, &word); before = word) {
        const int begins_cell = before.text == NULL || word.text > before.text + before.length + 1;
        const int ends_cell = fields.at >= fields.length || fields.record[fields.at] == ' ';
        if (begins_cell && ends_cell && st_cell_classify(&words->cells, &word) == ST_LOOKS_NUMBER) return 0;
    }
    return 1;
}

int st_has_position(const char *text) {
    for (; text != NULL; text = strchr(text, ',')) {
        text += *text == ',';
        if (strspn(text, "-0123456789") == strcspn(text, ",")) return 1;
    }
    return 0;
}

void st_split_column_note(const st_delimited_options *options, const st_first_lines *lines, const st_dialect *resolved,
                          const st_alignment_evidence *evidence, st_dialect *dialect) {
    request requests[ST_DIALECT_COLUMNS + 2];
    const int split = evidence->split_column, count = list_requests(options, resolved, resolved, requests);
    const int is_counted = st_has_position(options->column) || st_has_position(options->show) || st_has_position(options->by);
    const int is_index = split == 0 && evidence->has_index;
    int matters = 0;
    for (int i = 0; i < count; i++) matters |= is_counted ? requests[i].column >= split : is_index && requests[i].column == 1;
    if (!matters) return;
    if (is_index)
        st_dialect_note(dialect, "the first word of each row was taken as its label; if it belongs to the next cell, separate the cells "
                                 "with tabs or commas");
    else
        st_dialect_note(dialect,
                        "fields %d and %d were taken as two columns; if line %lld has one name with a space there, give names "
                        "instead of positions",
                        split + 1, split + 2, (long long)lines->records[0].line);
}

/* Whether no cell of line 1 is a value, and one stands above numbers, although its words may be numbers, as in "week 1". */
static int has_names_above_numbers(const st_first_lines *lines, const st_dialect *placed) {
    st_plain_fields names = st_first_lines_fields(placed, lines, 0);
    st_plain_field name;
    int found = 0;
    while (st_plain_fields_next(&names, &name)) {
        const int looks = st_cell_classify(&placed->cells, &name);
        int numbers = 0, others = 0;
        if (looks == ST_LOOKS_NUMBER || looks == ST_LOOKS_SIZE) return 0;
        for (int at = 1; at < lines->count && name.length > 0; at++) {
            st_plain_field cell = st_line_at(lines, at);
            st_aligned_field(&placed->alignment, names.count - 1, &cell.text, &cell.length);
            const int below = st_cell_classify(&placed->cells, &cell);
            numbers += below == ST_LOOKS_NUMBER || below == ST_LOOKS_SIZE;
            others += below > ST_LOOKS_SIZE;
        }
        found |= numbers > others;
    }
    return found;
}

static void note_record(const st_first_lines *lines, st_dialect *dialect) {
    st_dialect_note(dialect, "line %lld was taken as a record; options.header yes takes it as the header",
                    (long long)lines->records[0].line);
}

/* Decides whether to read by the alignment that was found, or to count words. */
OWN_FRAME void weigh_alignment(const st_delimited_options *options, const st_first_lines *lines, const st_alignment *alignment,
                               st_alignment_evidence evidence, st_dialect *dialect) {
    st_dialect words = *dialect, placed = *dialect;
    request requests[ST_DIALECT_COLUMNS + 2];
    const int has_words = resolve(options, lines, &words);
    const int seems_record = has_words && !words.has_header;
    if (seems_record && !may_have_names(lines, &words)) return;
    placed.alignment = *alignment;
    placed.is_placed = 1;
    placed.fields = placed.alignment.count;
    st_dialect resolved = placed;
    if (!resolve(options, lines, &resolved) || !resolved.has_header) return;
    const int count = list_requests(options, has_words ? &words : &resolved, &resolved, requests);
    const int is_frame = evidence.has_index && evidence.is_exact;
    if (seems_record && has_names_above_numbers(lines, &resolved)) {
        if (evidence.is_tidy && evidence.clear_columns == placed.fields && !do_places_spoil_numbers(lines, &resolved)) {
            *dialect = placed;
            st_split_column_note(options, lines, &resolved, &evidence, dialect);
            return;
        }
        if (words.note[0] == '\0' && st_first_lines_are_aligned(lines) && !is_frame) note_record(lines, dialect);
    }
    if (seems_record && !is_frame) return;
    int differs = !has_words || !words.has_header, spoiled = 0, strays = 0;
    for (int i = 0; i < count; i++) {
        if (requests[i].column >= evidence.clear_columns) return;
        if (!has_words || requests[i].word == -1) continue; /* -1 is always the last word */
        const comparison found = compare(lines, &words, alignment, requests[i]);
        if (found.is_loose) return;
        if (found.different == 0) continue;
        /* A position from the end that never meets the column was meant to count words. */
        if (requests[i].word < 0 && (found.same == 0 || evidence.clear_columns < placed.fields)) return;
        if (found.filled == 0 && words.fields <= st_words_at(lines, 1)) return;
        spoiled += found.spoiled;
        strays |= strays_from_name(lines, &words, alignment, requests[i].word);
        for (int64_t word = 0; word < requests[i].word && !strays; word++) strays = strays_from_name(lines, &words, alignment, word);
        differs = 1;
    }
    /* "first last" above "Ann Lee" may as well be two columns. */
    if (differs && has_words && words.has_header && !strays && are_even(lines, &words)) return;
    const int is_chance = has_words && differs && is_aligned_by_chance(lines, &words, &resolved);
    if (!differs) {
        if (evidence.is_tidy) watch_words(requests, count, alignment, dialect);
    } else if (!has_words || (!is_chance && is_convincing(lines, &words, &evidence, spoiled))) {
        *dialect = placed;
    } else if (!are_even(lines, &words) && words.note[0] == '\0' && (is_chance || lines->count > 3)) {
        st_dialect_note(dialect, "fields were counted as words, but some lie below other names; separate the cells with tabs or commas");
    }
    if (dialect->alignment.count == 0 || are_even(lines, &words)) return;
    const int has_word_names = st_words_at(lines, 0) == placed.fields;
    if (!has_word_names || !do_words_fit(lines, &words)) st_split_column_note(options, lines, &resolved, &evidence, dialect);
}

OWN_FRAME void note_if_headless(const st_delimited_options *options, const st_first_lines *lines, st_dialect *dialect) {
    st_dialect resolved = *dialect;
    if (resolve(options, lines, &resolved) && !resolved.has_header) note_record(lines, dialect);
}

static void try_gutters(const st_delimited_options *options, const st_first_lines *lines, st_dialect *dialect) {
    st_alignment alignment;
    st_alignment_evidence evidence;
    if (!st_alignment_find(options, lines, &dialect->cells, &alignment, &evidence)) return;
    weigh_alignment(options, lines, &alignment, evidence, dialect);
    if (dialect->note[0] == '\0' && st_may_be_pivot_table(lines, &dialect->cells)) note_if_headless(options, lines, dialect);
}

void st_places_try(const st_delimited_options *options, const st_first_lines *lines, st_dialect *dialect) {
    if (options->column == NULL && options->by == NULL) return;
    if (may_be_aligned(options, dialect) && !try_fixed_width(options, lines, dialect)) try_gutters(options, lines, dialect);
}

int st_may_be_indexed_column(const st_delimited_options *options, const st_first_lines *lines, const st_dialect *dialect) {
    if (dialect->fields != 1 || lines->count < 2 || lines->text[lines->records[0].start] != ' ') return 0;
    if (!st_cells_are_numbers(options->cells) || !st_columns_stand_in(options, lines, dialect)) return 0;
    const st_plain_field row = st_line_at(lines, lines->count - 1);
    const int looks = st_cell_classify(&dialect->cells, &row);
    return (looks == ST_LOOKS_NAME || looks == ST_LOOKS_DATE) && st_cell_kind(&dialect->cells, row) == ST_CELL_TEXT;
}

int st_places_find_names(const st_delimited_options *options, const st_plain_text *text, st_first_lines *lines, st_dialect *dialect) {
    st_dialect blanks = *dialect;
    st_first_lines split;
    if (dialect->delimiter != ' ' && options->delimiter != ST_DELIMITER_AUTO) return 0;
    if (dialect->delimiter != ' ') blanks.quotes = ST_QUOTES_NONE, blanks.note[0] = '\0';
    blanks.delimiter = ' ';
    st_first_lines_read(&blanks, text, &split);
    if (split.count == 0 || split.records[0].start != lines->records[0].start) return 0;
    st_places_try(options, &split, &blanks);
    if (blanks.alignment.count == 0) return 0;
    if (dialect->delimiter != ' ' && dialect->fields > 1 && !st_columns_stand_in(options, &split, &blanks)) return 0;
    *lines = split;
    *dialect = blanks;
    return 1;
}
