/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* shifted_fields.c - see shifted_fields.h. */
#include "delimited/shifted_fields.h"

#include <ctype.h>
#include <stdio.h>
#include <string.h>

/*
 * The reader looks for the first comma of an address list up to this many bytes after the offset at which the address usually starts. An
 * IPv6 address has up to 45 characters.
 */
enum { ADDRESS_MARGIN = 64 };

int32_t st_count_quoted_spaces(const char *record, const char *cell, int32_t *quotes) {
    int32_t blanks = 0, count = 0;
    for (const char *at = memchr(record, '"', (size_t)(cell - record)); at != NULL && at < cell; at++) {
        count += *at == '"' && (at == record || at[-1] != '\\');
        blanks += count & (*at == ' ') & (at[1] != ' ');
    }
    *quotes = count;
    return blanks;
}

/* How quoted strings before a field affect its position in the first lines. */
typedef struct shifts {
    int32_t blanks;      /* st_count_quoted_spaces of the first line that has a quote before the field; -1 if no line has one */
    int32_t most_closed; /* the largest number of quoted strings before the field, among lines in which it is outside quotes */
    int vary;
} shifts;

static shifts find_shifts(const st_first_lines *lines, const st_dialect *dialect, int64_t position) {
    shifts found = {.blanks = -1};
    for (int at = dialect->has_header; at < lines->count; at++) {
        const st_plain_field field = st_field_at(dialect, lines, at, position);
        int32_t quotes;
        if (field.length == 0) continue;
        const int32_t blanks = st_count_quoted_spaces(st_line_at(lines, at).text, field.text, &quotes);
        if (quotes == 0) continue;
        if (found.blanks < 0) found.blanks = blanks;
        found.vary |= blanks != found.blanks;
        if (quotes % 2 == 0 && quotes / 2 > found.most_closed) found.most_closed = quotes / 2;
    }
    return found;
}

/* Adds the note for `doubt`, which says that the field at `position` may be shifted. Always returns 1. */
static int doubt_field(st_doubt doubt, int64_t position, st_dialect *dialect) {
    char field[32];
    snprintf(field, sizeof field, "field %lld", (long long)(position < 0 ? position : position + 1));
    st_dialect_doubt(dialect, doubt, field);
    return 1;
}

/* Adds a note if quoted strings with varying numbers of words precede a selected column in the first lines. Returns whether it did. */
static int note_quoted_texts(const st_delimited_options *options, const st_first_lines *lines, st_dialect *dialect) {
    if (options->column != NULL && dialect->column >= 0) {
        const shifts found = find_shifts(lines, dialect, dialect->column);
        if (found.vary && found.most_closed > 0) return doubt_field(ST_DOUBT_SHIFT, dialect->column, dialect);
        dialect->quoted_spaces = found.blanks;
        /*
         * Checking later lines takes time, so do it only if two or more quoted strings precede the column. The first one in an access log
         * is the request, such as "GET / HTTP/1.1", which has three words in every valid line.
         */
        if (found.most_closed > 1 && st_cells_are_numbers(options->cells)) st_dialect_doubt(dialect, ST_DOUBT_SHIFT, "");
    }
    for (int i = 0; i < dialect->show_count + dialect->by_count; i++) {
        if (dialect->columns[i] < 0) continue;
        const shifts found = find_shifts(lines, dialect, dialect->columns[i]);
        if (found.vary && found.most_closed > 0) return doubt_field(ST_DOUBT_SHIFT, dialect->columns[i], dialect);
    }
    return 0;
}

/* ---- lists of addresses ---- */

/* Whether the text starts like an IPv4 or IPv6 address. IPv6 needs "::" or seven colons, so a time such as 10:00:01 does not match. */
static int starts_with_address(const char *text, const char *end) {
    int dots = 0, colons = 0;
    if (text < end && *text == '[') text++; /* as in [::1]:80 */
    for (const char *at = text; at < end && (isxdigit((unsigned char)*at) || *at == '.' || *at == ':'); at++) {
        if (*at == ':' && at > text && at[-1] == ':') return 1;
        dots += *at == '.';
        colons += *at == ':';
    }
    return dots == 3 || colons == 7;
}

/* A comma counts if there is an address on either side of it, because proxies also put "unknown" and host names in these lists. */
int32_t st_count_listed_addresses(const char *record, size_t length, int64_t position) {
    const char *word = record, *const end = record + length;
    int32_t count = 0;
    for (size_t at = 1; at + 1 < length && position > 0; at++) {
        if (record[at] != ' ' || record[at - 1] == ' ') continue;
        const char *const next = record + at + 1;
        position--;
        count += record[at - 1] == ',' && (starts_with_address(word, end) || starts_with_address(next, end));
        word = next;
    }
    return count;
}

/*
 * Returns how many extra words from address lists are passed on the way to the field at `position` in line `at`. These are the ones before
 * the field, or those after it if the position counts from the end.
 */
static int32_t count_addresses_passed(const st_first_lines *lines, const st_dialect *words, int at, int64_t position) {
    const char *const record = lines->text + lines->records[at].start;
    const size_t length = lines->records[at].length;
    const int32_t before = st_count_listed_addresses(record, length, st_first_lines_position(words, lines, at, position));
    return position >= 0 ? before : st_count_listed_addresses(record, length, INT64_MAX) - before;
}

/* Adds a note if address lists of varying length shift the field at `position` in the first lines. Returns whether it did. */
static int note_address_lists(const st_first_lines *lines, const st_dialect *words, int64_t position, st_dialect *dialect) {
    const int32_t first = count_addresses_passed(lines, words, dialect->has_header, position);
    for (int at = dialect->has_header + 1; at < lines->count; at++)
        if (count_addresses_passed(lines, words, at, position) != first) return doubt_field(ST_DOUBT_ADDRESSES, position, dialect);
    return 0;
}

/*
 * Makes the reader check later lines for address lists. That takes time, so it is done only if the last of the first lines has an address
 * before a selected column, or starts with the "-" that stands for an empty list.
 */
static void watch_address_lists(const st_first_lines *lines, const st_dialect *words, st_dialect *dialect) {
    st_plain_fields fields = st_first_lines_fields(words, lines, lines->count - 1);
    st_plain_field word;
    dialect->listed_addresses = st_count_listed_addresses(fields.record, fields.length, dialect->last_position);
    while (fields.count < dialect->last_position && st_plain_fields_next(&fields, &word)) {
        const char *const end = word.text + word.length;
        const int is_empty_list = fields.count == 1 && word.length == 1 && *word.text == '-'; /* logged if there was no proxy */
        if (word.length == 0 || !(is_empty_list || starts_with_address(word.text + (*word.text == '"'), end))) continue;
        dialect->address_bytes = (size_t)(word.text - fields.record) + ADDRESS_MARGIN;
        st_dialect_doubt(dialect, ST_DOUBT_ADDRESSES, "");
    }
}

/* ---- numbers of fields ---- */

/* Sets the range of normal field counts from the first lines, and makes the reader check each record against it. */
static void watch_widths(const st_first_lines *lines, st_dialect *dialect) {
    int frequency, short_records = 0;
    const int64_t usual = st_first_lines_usual_count(dialect, lines, dialect->has_header, &frequency);
    const int records = lines->count - dialect->has_header;
    for (int at = dialect->has_header; frequency < records && at < lines->count; at++)
        short_records += st_first_lines_width(dialect, lines, at) < dialect->fields;
    /* Some writers omit empty fields at the end of a record. If many records are short and their counts vary, short ones are normal. */
    const int is_ragged = short_records > 2 && records - frequency > 2 && 4 * (records - frequency) > records;
    const int may_be_full = is_ragged || dialect->has_header;
    dialect->min_width = is_ragged ? 1 : usual;
    dialect->max_width = may_be_full && usual < dialect->fields ? dialect->fields : usual;
    st_dialect_doubt(dialect, ST_DOUBT_WIDTH, "");
}

/* Returns the ST_LOOKS_* class of the last word in line `at`. */
static int classify_last_word(const st_first_lines *lines, const st_dialect *words, int at) {
    const st_plain_field last = st_field_at(words, lines, at, -1);
    return st_cell_classify(&words->cells, &last);
}

/*
 * Adds a note if a whitespace-delimited line has an unusual number of words, and returns whether it did. The word count is meaningful only
 * if at least 75% of the lines share it, and all lines end in a number or a missing value, and so not in free text.
 */
static int note_word_counts(const st_first_lines *lines, const st_dialect *words, st_dialect *dialect) {
    int frequency;
    for (int at = dialect->has_header; at < lines->count; at++)
        if (classify_last_word(lines, words, at) > ST_LOOKS_NUMBER) return 0;
    const int64_t usual = st_first_lines_usual_count(words, lines, dialect->has_header, &frequency);
    if (4 * frequency < 3 * (lines->count - dialect->has_header)) return 0;
    for (int at = dialect->has_header; at < lines->count; at++) {
        char example[96];
        const int64_t count = st_first_lines_width(words, lines, at);
        if (count == usual || count <= dialect->last_position) continue;
        snprintf(example, sizeof example, "line %lld: has %lld fields instead of %lld", (long long)lines->records[at].line,
                 (long long)count, (long long)usual);
        st_dialect_doubt(dialect, ST_DOUBT_WIDTH, example);
        return 1;
    }
    return 0;
}

/* ---- cells of several words ---- */

uint64_t st_find_number_words(const st_cell_rules *rules, const char *record, size_t length) {
    st_plain_fields fields = st_plain_fields_of(&st_words, record, length);
    st_plain_field word;
    uint64_t found = 0;
    while (fields.count < 64 && st_plain_fields_next(&fields, &word))
        found |= (uint64_t)(st_cell_classify(rules, &word) <= ST_LOOKS_SIZE) << (fields.count - 1);
    return found;
}

/*
 * Sets dialect->usual_words to the number of names if any row has that many words, and otherwise to the most frequent word count. Then sets
 * dialect->number_words from the rows that have usual_words words.
 */
static void find_usual_words(const st_first_lines *lines, const st_dialect *words, st_dialect *dialect) {
    enum { ENOUGH = 16 };
    int frequency, rows = 0;
    dialect->usual_words = st_first_lines_usual_count(words, lines, 1, &frequency);
    for (int at = 1; at < lines->count; at++)
        if (st_words_at(lines, at) == dialect->fields) dialect->usual_words = dialect->fields;
    dialect->number_words = UINT64_MAX;
    for (int at = 1; at < lines->count && rows < ENOUGH; at++) {
        const char *const record = lines->text + lines->records[at].start;
        if (st_words_at(lines, at) != dialect->usual_words) continue;
        dialect->number_words &= st_find_number_words(&dialect->cells, record, lines->records[at].length);
        rows++;
    }
    /*
     * With only a few such rows, the last column may be free text that happens to be a number in all of them. Treat it as text if most
     * rows have a different word count, or if a row with more words ends in text.
     */
    int is_text = rows < ENOUGH && 2 * rows < lines->count - 1;
    for (int at = 1; at < lines->count && rows < ENOUGH && !is_text; at++)
        is_text = st_words_at(lines, at) > dialect->usual_words && classify_last_word(lines, words, at) > ST_LOOKS_SIZE;
    const int64_t text_start = (dialect->fields < dialect->usual_words ? dialect->fields : dialect->usual_words) - 1;
    if (is_text && text_start >= 0 && text_start < 64) dialect->number_words &= ((uint64_t)1 << text_start) - 1;
}

int st_has_text_for_number(const st_dialect *dialect, const char *record, size_t length) {
    return (dialect->number_words & ~st_find_number_words(&dialect->cells, record, length)) != 0;
}

int st_is_loose_row(const st_dialect *dialect, const st_alignment *alignment, const char *record, size_t length, int is_ranked) {
    /*
     * The words fit the header if the usual row has one for each name. They also do if each name is one aligned column, even if the last
     * column has several words in every row.
     */
    const int words_fit = dialect->usual_words == dialect->fields || dialect->alignment.count == dialect->fields;
    if (!words_fit || st_count_words(record, length) < dialect->fields) return 0;
    int is_loose = !st_has_padding(record, length), loses_number = is_ranked;
    for (int column = 0; column < alignment->count; column++) {
        st_plain_field cell = {.text = record, .length = length};
        st_aligned_cell(alignment, column, &cell.text, &cell.length);
        is_loose |= column + 1 < alignment->count && st_has_padding(cell.text, cell.length);
        const int has_numbers = alignment->count == dialect->fields && column < 64 && (dialect->number_words >> column & 1) != 0;
        loses_number = loses_number || (has_numbers && st_cell_classify(&dialect->cells, &cell) > ST_LOOKS_SIZE);
    }
    return is_loose && loses_number && !st_has_text_for_number(dialect, record, length);
}

/*
 * Whether a row's word count suggests that its cells are shifted. Too few words do so only in an aligned table. Extra words may just be
 * free text in the last column, so they do so only if the row has text where the usual rows have a number.
 */
static int seems_shifted(const st_dialect *dialect, const char *record, size_t length) {
    const int64_t count = st_count_words(record, length);
    if (count == dialect->usual_words || count <= dialect->last_position) return 0;
    if (count < dialect->usual_words) return dialect->alignment.count > 0;
    return st_has_text_for_number(dialect, record, length);
}

static int ranked_aligned_column(const st_dialect *dialect) {
    const int is_counted = dialect->cells.cells == ST_CELLS_NONE && dialect->by_count > 0;
    const int64_t position = is_counted ? dialect->columns[dialect->show_count] : dialect->column;
    if (!dialect->is_placed) return st_column_of_word(dialect, position);
    return position >= 0 ? (int)position : -1;
}

int st_is_row_misplaced(const st_dialect *dialect, const char *record, size_t length) {
    const int column = ranked_aligned_column(dialect);
    st_plain_field cell = {.text = record, .length = length};
    if (column < 0) return st_count_words(record, length) != dialect->usual_words;
    if (dialect->is_placed) return !st_aligned_field(&dialect->alignment, column, &cell.text, &cell.length);
    return !st_aligned_cell(&dialect->alignment, column, &cell.text, &cell.length) && seems_shifted(dialect, record, length);
}

static void watch_alignment(st_dialect *dialect) {
    const int column = ranked_aligned_column(dialect);
    if (column < 0) return;
    const st_aligned_column *const own = &dialect->alignment.columns[column];
    dialect->ranked_start = (own->sides & ST_ALIGN_LEFT) != 0 ? own->start : SIZE_MAX;
    dialect->ranked_end = (own->sides & ST_ALIGN_RIGHT) != 0 ? own->end : SIZE_MAX;
    st_dialect_doubt(dialect, ST_DOUBT_ALIGNMENT, "");
}

/* Adds a note for the first row whose cells seem shifted. This is for tables that have a header but no detected alignment. */
static void note_shifted_row(const st_first_lines *lines, st_dialect *dialect) {
    for (int at = 1; at < lines->count; at++) {
        const st_plain_record *const row = &lines->records[at];
        char example[96];
        if (!seems_shifted(dialect, lines->text + row->start, row->length)) continue;
        snprintf(example, sizeof example, "line %lld: has %lld words", (long long)row->line, (long long)st_words_at(lines, at));
        st_dialect_doubt(dialect, ST_DOUBT_ALIGNMENT, example);
        return;
    }
}

void st_shifted_fields_note(const st_delimited_options *options, const st_first_lines *lines, st_dialect *dialect) {
    if (dialect->delimiter == 0 || lines->count <= dialect->has_header) return;
    if (dialect->is_placed) {
        watch_alignment(dialect);
        return;
    }
    if (dialect->delimiter != ' ') {
        if (dialect->fields > 1) watch_widths(lines, dialect);
        return;
    }
    st_dialect words = *dialect;
    words.fields = 0; /* no limit, so that every word is a field and the last one does not extend over the rest of the line */
    int64_t min_position = dialect->column;
    dialect->last_position = dialect->column;
    for (int i = 0; i < dialect->show_count + dialect->by_count; i++) {
        const int64_t position = dialect->columns[i];
        if (position > dialect->last_position) dialect->last_position = position;
        if (position < min_position && position != ST_COLUMN_FILE) min_position = position;
    }
    const int has_names = dialect->has_header && dialect->quotes == ST_QUOTES_NONE;
    if (has_names) find_usual_words(lines, &words, dialect);
    if (has_names && dialect->alignment.count > 0) {
        watch_alignment(dialect);
        return;
    }
    /* The table is padded, but has too many columns for st_alignment. Compare later rows with the ranked cell of the first row instead. */
    if (has_names && dialect->fields > ST_ALIGNED_COLUMNS && st_first_lines_are_aligned(lines)) {
        const st_plain_field cell = st_field_at(&words, lines, 1, dialect->column);
        dialect->ranked_start = (size_t)(cell.text - st_line_at(lines, 1).text);
        dialect->ranked_end = dialect->ranked_start + cell.length;
        st_dialect_doubt(dialect, ST_DOUBT_ALIGNMENT, "");
    }
    if (dialect->quotes == ST_QUOTES_NONE) {
        if (note_quoted_texts(options, lines, dialect) || note_address_lists(lines, &words, dialect->last_position, dialect)) return;
        if (min_position < 0 && note_address_lists(lines, &words, min_position, dialect)) return;
        watch_address_lists(lines, &words, dialect);
    }
    if (dialect->column > 0 && note_word_counts(lines, &words, dialect)) return;
    if (has_names && dialect->last_position > 0) note_shifted_row(lines, dialect);
}
