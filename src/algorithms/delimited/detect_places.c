/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * detect_places.c - decides whether a whitespace-delimited table is split into words, or cut at the fixed offsets of its aligned columns.
 *
 * Splitting into words is preferred as long as it yields the cells that are below the selected names, because it also works for rows that
 * an overlong cell has pushed out of alignment. Offsets are needed if cells are empty or contain spaces, such as "New York".
 */
#include <string.h>

#include "delimited/first_lines.h"
#include "delimited/shifted_fields.h"

static int may_be_aligned(const st_delimited_options *options, const st_dialect *dialect) {
    return dialect->delimiter == ' ' && dialect->quotes == ST_QUOTES_NONE && options->header != ST_HEADER_NO && !dialect->is_placed;
}

/*
 * Tries the layout of Docker and kubectl, which put two or more spaces between names, so that a name such as "MEM USAGE" is unambiguous.
 * Switches `dialect` to it and returns 1 if it has the selected names, and splitting into words would not give the same cells.
 */
OWN_FRAME int try_fixed_width(const st_delimited_options *options, const st_first_lines *lines, st_dialect *dialect) {
    st_dialect fixed_width = *dialect;
    if (!st_fixed_width_find(lines, &fixed_width)) return 0;
    if (!st_columns_match_a_name(options, lines, &fixed_width) || !st_columns_exist(options, lines, &fixed_width)) return 0;
    if (st_columns_exist(options, lines, dialect) && st_columns_are_aligned(options, lines, dialect, &fixed_width)) return 0;
    *dialect = fixed_width;
    return 1;
}

/* Detects the header and looks up the selected columns in a trial copy of the dialect. Returns whether all columns were found. */
static int resolve(const st_delimited_options *options, const st_first_lines *lines, st_dialect *dialect) {
    st_header_find(options, lines, st_columns_match_a_name(options, lines, dialect), dialect);
    return st_columns_find(options, "", lines, dialect) == ST_OK;
}

/* Whether the aligned `cell` starts with `word`, and continues with a remark that is not part of the number, as in "12 new". */
static int is_number_with_remark(const st_cell_rules *rules, const st_plain_field *word, const st_plain_field *cell) {
    if (word->text != cell->text || word->length + 1 >= cell->length || rules->cells == ST_CELLS_DATES) return 0;
    const char next = cell->text[word->length + 1];
    return (next < '0' || next > '9') && st_cell_kind(rules, *cell) != ST_CELL_NUMBER;
}

/*
 * Whether cutting at offsets would lose a number: `word` is a number, but the aligned `cell` is text that starts elsewhere. An empty cell
 * counts as a loss only if there are fewer than three rows, which is too few to trust the alignment.
 */
static int loses_number(const st_cell_rules *rules, const st_plain_field *word, const st_plain_field *cell, int rows) {
    if (st_cell_classify(rules, word) != ST_LOOKS_NUMBER) return 0;
    return cell->length == 0 ? rows < 3 : word->text != cell->text && st_cell_classify(rules, cell) == ST_LOOKS_NAME;
}

/* A column that the options select: `word` is its position if lines are split into words, and `column` its position in the alignment. */
typedef struct request {
    int64_t word, column;
    int takes, is_ranked;
} request;

/* How the words of a selected column compare with its aligned cells. */
typedef struct comparison {
    int same, different; /* the number of rows in which the word and the aligned cell agree, and in which they differ */
    int filled;          /* the number of rows whose aligned cell is not empty */
    int is_loose;        /* a row in which they differ fits the alignment only by chance; see st_is_loose_row */
    int lost_numbers;    /* the number of rows in which the ranked word is a number, but the aligned cell is not */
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
            found.lost_numbers += wanted.is_ranked && !is_same && loses_number(&words->cells, &word, &cell, lines->count - 1);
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

/* Finds the aligned column that contains the header's word at `position`. Returns whether some row has its word at `position` elsewhere. */
OWN_FRAME int strays_from_name(const st_first_lines *lines, const st_dialect *from, const st_alignment *alignment, int64_t position) {
    st_dialect words = *from;
    int64_t column = 0;
    words.column = position;
    for (int at = 0; at < lines->count && column < alignment->count;) {
        st_plain_field word, cell = st_line_at(lines, at);
        const int is_aligned = st_aligned_cell(alignment, column, &cell.text, &cell.length);
        const int is_within =
            st_first_lines_ranked(&words, lines, at, &word) && word.text >= cell.text && word.text < cell.text + cell.length;
        if (at > 0 && is_aligned && !is_within) return 1;
        if (at == 0 && !is_within)
            column++;
        else
            at++;
    }
    return 0;
}

static int list_requests(const st_delimited_options *options, const st_dialect *words, const st_dialect *fixed_width, request *requests) {
    int count = 0;
    if (options->column != NULL) requests[count++] = (request){words->column, fixed_width->column, words->takes[ST_DIALECT_COLUMNS], 1};
    if (fixed_width->has_time_column) requests[count++] = (request){words->time_column, fixed_width->time_column, ST_TAKES_FIELD, 0};
    for (int i = 0; i < fixed_width->show_count + fixed_width->by_count; i++)
        if (fixed_width->columns[i] != ST_COLUMN_FILE)
            requests[count++] = (request){words->columns[i], fixed_width->columns[i], words->takes[i], 0};
    return count;
}

/* Whether every row has exactly as many words as the header. */
static int are_even(const st_first_lines *lines, const st_dialect *words) {
    const int64_t names = st_first_lines_width(words, lines, 0);
    for (int at = 1; at < lines->count; at++)
        if (st_words_at(lines, at) != names) return 0;
    return 1;
}

/*
 * Whether splitting into words gives a consistent table. Every row must have a word for each name, the ranked word must be numeric or
 * missing, and no column may mix numbers with text. The last column is exempt from that last rule, because it may be free text.
 */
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

/* Whether a cell is text of several words. One number such as "1 234" does not count, nor do "3 (2h ago)" and "12MiB / 7GiB". */
static int is_phrase(const st_cell_rules *rules, const st_plain_field *cell) {
    const char *const space = memchr(cell->text, ' ', cell->length);
    if (space == NULL || space[1] == '(' || space[1] == '/') return 0;
    return st_cell_classify(rules, cell) > ST_LOOKS_SIZE && st_number_marks(cell, NULL) == ST_MARKS_NOT_A_NUMBER;
}

static int begins_with_number(const st_cell_rules *rules, st_plain_field cell) {
    const char *const space = memchr(cell.text, ' ', cell.length);
    if (space != NULL) cell.length = (size_t)(space - cell.text);
    return st_cell_classify(rules, &cell) == ST_LOOKS_NUMBER;
}

/*
 * Whether cutting at offsets seems to merge numbers with neighboring cells. There are three signs of that:
 * - A ranked cell is a phrase (is_phrase).
 * - A phrase starts with a number and contains padding, as in "12   east".
 * - A phrase starts with a number, as in "12 east", and other rows have a plain number in that column.
 */
static int do_offsets_merge_cells(const st_first_lines *lines, const st_dialect *fixed_width) {
    for (int column = 0; column < fixed_width->alignment.count; column++) {
        int has_numbers = 0, runs_on = 0;
        for (int at = 1; at < lines->count; at++) {
            st_plain_field cell = st_line_at(lines, at);
            st_aligned_field(&fixed_width->alignment, column, &cell.text, &cell.length);
            has_numbers |= st_cell_classify(&fixed_width->cells, &cell) == ST_LOOKS_NUMBER;
            if (!is_phrase(&fixed_width->cells, &cell)) continue;
            if (column == fixed_width->column) return 1;
            if (!begins_with_number(&fixed_width->cells, cell)) continue;
            if (st_has_padding(cell.text, cell.length)) return 1;
            runs_on = 1;
        }
        if (has_numbers && runs_on) return 1;
    }
    return 0;
}

/*
 * Whether the gutters are a coincidence. That is assumed if splitting into words gives a consistent table, and either cutting at offsets
 * would merge cells, or the header has no padding and every row has exactly one word for each name.
 */
static int is_aligned_by_chance(const st_first_lines *lines, const st_dialect *words, const st_dialect *fixed_width) {
    if (!do_words_fit(lines, words)) return 0;
    if (are_even(lines, words) && !st_has_padding(lines->text + lines->records[0].start, lines->records[0].length)) return 1;
    return do_offsets_merge_cells(lines, fixed_width);
}

/*
 * Whether the evidence for the alignment is strong enough to override splitting into words. Any padded table may have gutters by chance, so
 * the better the words fit the header, the more exactly the columns must line up. `lost_numbers` is the sum of comparison.lost_numbers.
 */
static int is_convincing(const st_first_lines *lines, const st_dialect *words, const st_alignment_evidence *evidence, int lost_numbers) {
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
    if (lost_numbers > 0 && !is_refuted && !(evidence->is_exact && lines->count > 3)) return 0;
    if (evidence->is_exact) return 1;
    return are_even(lines, words) ? evidence->is_tidy && evidence->is_full && lines->count > 4 : evidence->is_tidy || is_refuted;
}

/* Keeps splitting lines into words, but records each selected word's aligned column, so that the reader can check later rows against it. */
static void watch_words(const request *requests, int count, const st_alignment *alignment, st_dialect *dialect) {
    dialect->alignment = *alignment;
    for (int i = 0; i < count; i++)
        if (requests[i].word != -1 && requests[i].word >= -ST_ALIGNED_COLUMNS && requests[i].word < ST_ALIGNED_COLUMNS)
            dialect->columns_of_words[ST_ALIGNED_COLUMNS + requests[i].word] = (uint8_t)(requests[i].column + 1);
}

/*
 * Whether line 1 may be the header of an aligned table. It must be indented, or else be padded and have no cell that is just a number. This
 * quick test rules out the first line of most logs.
 */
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

/*
 * Whether line 1 looks like a header when it is cut at offsets: none of its cells is a number, and at least one is above a mostly numeric
 * column. This recognizes names such as "week 1", which look like data when they are split into words.
 */
static int has_names_above_numbers(const st_first_lines *lines, const st_dialect *fixed_width) {
    st_plain_fields names = st_first_lines_fields(fixed_width, lines, 0);
    st_plain_field name;
    int found = 0;
    while (st_plain_fields_next(&names, &name)) {
        const int kind = st_cell_classify(&fixed_width->cells, &name);
        int numbers = 0, others = 0;
        if (kind == ST_LOOKS_NUMBER || kind == ST_LOOKS_SIZE) return 0;
        for (int at = 1; at < lines->count && name.length > 0; at++) {
            st_plain_field cell = st_line_at(lines, at);
            st_aligned_field(&fixed_width->alignment, names.count - 1, &cell.text, &cell.length);
            const int below = st_cell_classify(&fixed_width->cells, &cell);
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

/* Decides whether to cut cells at the offsets of `alignment` or to keep splitting lines into words, and updates `dialect` accordingly. */
OWN_FRAME void weigh_alignment(const st_delimited_options *options, const st_first_lines *lines, const st_alignment *alignment,
                               st_alignment_evidence evidence, st_dialect *dialect) {
    st_dialect words = *dialect, fixed_width = *dialect;
    request requests[ST_DIALECT_COLUMNS + 2];
    const int has_words = resolve(options, lines, &words);
    const int seems_record = has_words && !words.has_header;
    if (seems_record && !may_have_names(lines, &words)) return;
    fixed_width.alignment = *alignment;
    fixed_width.is_placed = 1;
    fixed_width.fields = fixed_width.alignment.count;
    st_dialect resolved = fixed_width;
    if (!resolve(options, lines, &resolved) || !resolved.has_header) return;
    const int count = list_requests(options, has_words ? &words : &resolved, &resolved, requests);
    const int is_frame = evidence.has_index && evidence.is_exact;
    if (seems_record && has_names_above_numbers(lines, &resolved)) {
        if (evidence.is_tidy && evidence.clear_columns == fixed_width.fields && !do_offsets_merge_cells(lines, &resolved)) {
            *dialect = fixed_width;
            st_split_column_note(options, lines, &resolved, &evidence, dialect);
            return;
        }
        if (words.note[0] == '\0' && st_first_lines_are_aligned(lines) && !is_frame) note_record(lines, dialect);
    }
    if (seems_record && !is_frame) return;
    int differs = !has_words || !words.has_header, lost_numbers = 0, strays = 0;
    for (int i = 0; i < count; i++) {
        if (requests[i].column >= evidence.clear_columns) return;
        if (!has_words || requests[i].word == -1) continue; /* position -1 means the last word, whatever the alignment is */
        const comparison found = compare(lines, &words, alignment, requests[i]);
        if (found.is_loose) return;
        if (found.different == 0) continue;
        /* Keep counting words for a position from the end if its word never matches the aligned cell, or if some columns are uncertain. */
        if (requests[i].word < 0 && (found.same == 0 || evidence.clear_columns < fixed_width.fields)) return;
        if (found.filled == 0 && words.fields <= st_words_at(lines, 1)) return;
        lost_numbers += found.lost_numbers;
        strays |= strays_from_name(lines, &words, alignment, requests[i].word);
        for (int64_t word = 0; word < requests[i].word && !strays; word++) strays = strays_from_name(lines, &words, alignment, word);
        differs = 1;
    }
    /* Keep the words if every row has one for each name, in the same aligned column. "first last" above "Ann Lee" may be two columns. */
    if (differs && has_words && words.has_header && !strays && are_even(lines, &words)) return;
    const int is_chance = has_words && differs && is_aligned_by_chance(lines, &words, &resolved);
    if (!differs) {
        if (evidence.is_tidy) watch_words(requests, count, alignment, dialect);
    } else if (!has_words || (!is_chance && is_convincing(lines, &words, &evidence, lost_numbers))) {
        *dialect = fixed_width;
    } else if (!are_even(lines, &words) && words.note[0] == '\0' && (is_chance || lines->count > 3)) {
        st_dialect_note(dialect, "fields were counted as words, but some lie below other names; separate the cells with tabs or commas");
    }
    if (dialect->alignment.count == 0 || are_even(lines, &words)) return;
    const int has_word_names = st_words_at(lines, 0) == fixed_width.fields;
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

void st_aligned_table_try(const st_delimited_options *options, const st_first_lines *lines, st_dialect *dialect) {
    if (options->column == NULL && options->by == NULL) return;
    if (may_be_aligned(options, dialect) && !try_fixed_width(options, lines, dialect)) try_gutters(options, lines, dialect);
}

int st_may_be_indexed_column(const st_delimited_options *options, const st_first_lines *lines, const st_dialect *dialect) {
    if (dialect->fields != 1 || lines->count < 2 || lines->text[lines->records[0].start] != ' ') return 0;
    if (!st_cells_are_numbers(options->cells) || !st_columns_match_a_name(options, lines, dialect)) return 0;
    const st_plain_field row = st_line_at(lines, lines->count - 1);
    const int kind = st_cell_classify(&dialect->cells, &row);
    return (kind == ST_LOOKS_NAME || kind == ST_LOOKS_DATE) && st_cell_kind(&dialect->cells, row) == ST_CELL_TEXT;
}

int st_aligned_table_find_names(const st_delimited_options *options, const st_plain_text *text, st_first_lines *lines,
                                st_dialect *dialect) {
    st_dialect blanks = *dialect;
    st_first_lines split;
    if (dialect->delimiter != ' ' && options->delimiter != ST_DELIMITER_AUTO) return 0;
    if (dialect->delimiter != ' ') blanks.quotes = ST_QUOTES_NONE, blanks.note[0] = '\0';
    blanks.delimiter = ' ';
    st_first_lines_read(&blanks, text, &split);
    if (split.count == 0 || split.records[0].start != lines->records[0].start) return 0;
    st_aligned_table_try(options, &split, &blanks);
    if (blanks.alignment.count == 0) return 0;
    if (dialect->delimiter != ' ' && dialect->fields > 1 && !st_columns_match_a_name(options, &split, &blanks)) return 0;
    *lines = split;
    *dialect = blanks;
    return 1;
}
