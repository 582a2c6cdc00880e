/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * cell_ends.c - decides whether a whitespace-delimited cell is one word, several words, or the rest of the line.
 *
 *     PID CMD                7 GET /a           web1 2024-05-06 10:00:00
 *     1   sh -c ls           10 my file.txt     web2 2024-05-07 11:30:00
 *
 * With a header, the last column takes the rest of the line (left). Without a header, the rest goes to the last field that all lines have,
 * or to a text column that has only numbers before it (middle). In the ranked column, which is the one whose numbers are read, a date
 * includes the time after it (right), unless an option names that as a column, and a number includes its unit (see unit_words.h).
 */

#include <stdio.h>
#include <strings.h>

#include "base/fail.h"
#include "delimited/duration_parts.h"
#include "delimited/durations.h"
#include "delimited/first_lines.h"
#include "delimited/shifted_fields.h"
#include "delimited/unit_symbols.h"
#include "delimited/unit_words.h"

static int may_be_durations(int32_t cells) { return cells == ST_CELLS_NUMBERS || cells == ST_CELLS_DURATIONS; }

/* Whether the options name a column to the right of `position`. A column that is counted from the end of the line is assumed to be. */
static int has_later_column(const st_dialect *dialect, int64_t position) {
    int found = dialect->column > position || st_counts_from_end(dialect->column);
    for (int i = 0; i < dialect->show_count + dialect->by_count; i++)
        found |= dialect->columns[i] > position || st_counts_from_end(dialect->columns[i]);
    return found;
}

/* Whether the column at `position` is one of the `show` or `by` columns. */
static int is_shown(const st_dialect *dialect, int64_t position) {
    int found = 0;
    for (int i = 0; i < dialect->show_count + dialect->by_count; i++) found |= dialect->columns[i] == position;
    return found;
}

/* Whether line `at` has a word that looks like a timestamp or an IP address. Log records have one; stack traces usually do not. */
static int has_timestamp(const st_first_lines *lines, const st_dialect *dialect, int at) {
    st_plain_fields fields = st_first_lines_fields(dialect, lines, at);
    st_plain_field field;
    while (fields.count < ST_FIRST_COLUMNS && st_plain_fields_next(&fields, &field))
        if (st_cell_classify(&dialect->cells, &field) == ST_LOOKS_DATE) return 1;
    return 0;
}

/*
 * Returns the smallest number of fields among the lines that have all the requested columns, or the former dialect->fields if no line has
 * them. `is_counted` means that records are only counted, and no numbers are read. In that case, if the file looks like a log, lines
 * without a timestamp are ignored. Leaves dialect->fields at 0.
 */
static int64_t count_fields(const st_first_lines *lines, st_dialect *dialect, int is_counted) {
    const int64_t most = dialect->fields;
    int64_t least = 0;
    dialect->fields = 0; /* so that no field takes the rest of the line while the words are counted */
    const int is_log = is_counted && has_timestamp(lines, dialect, 0);
    for (int at = 0; at < lines->count; at++) {
        const int64_t count = st_first_lines_width(dialect, lines, at);
        int has_columns = count > dialect->column;
        for (int i = 0; i < dialect->show_count + dialect->by_count; i++) has_columns = has_columns && count > dialect->columns[i];
        if (has_columns && (least == 0 || count < least) && (!is_log || has_timestamp(lines, dialect, at))) least = count;
    }
    return least > 0 ? least : most;
}

/*
 * Whether the column at `position` is free text that may contain spaces, such as the file name in "10 my file.txt". It is if all columns
 * before it have only numbers, its first word is usually not a number, and the word after that is a number or a date in at most half of the
 * cases.
 */
static int is_text_after_numbers(const st_first_lines *lines, const st_dialect *dialect, int64_t position) {
    const st_cell_rules rules = {.cells = ST_CELLS_NUMBERS, .decimal = dialect->cells.decimal};
    int texts = 0, others = 0, numbers_after = 0;
    for (int at = 0; at < lines->count; at++) {
        st_plain_fields fields = st_first_lines_fields(dialect, lines, at);
        st_plain_field field;
        while (fields.count <= position + 1 && st_plain_fields_next(&fields, &field)) {
            const int kind = st_cell_classify(&rules, &field);
            const int is_number = kind <= ST_LOOKS_SIZE || kind == ST_LOOKS_MEASURED;
            if (fields.count <= position && !is_number) return 0;
            texts += fields.count == position + 1 && kind != ST_LOOKS_NUMBER;
            others += fields.count == position + 1 && kind == ST_LOOKS_NUMBER;
            numbers_after += fields.count == position + 2 && (is_number || kind == ST_LOOKS_DATE);
        }
    }
    return texts > others && 2 * numbers_after <= texts;
}

/* Whether one unit follows the ranked numbers, but other lines show that it is a label, as "7 night" does below "8 day". */
static bool ends_in_labels(const st_first_lines *lines, const st_dialect *dialect) {
    st_plain_field unit = {0}, other = {0}, cell;
    for (int at = 0; at < lines->count; at++) {
        const st_plain_field line = st_line_at(lines, at);
        if (!st_first_lines_ranked(dialect, lines, at, &cell) || st_cell_classify(&dialect->cells, &cell) != ST_LOOKS_NUMBER) continue;
        const st_plain_field word = st_next_word(cell.text + cell.length, line.text + line.length);
        st_plain_field *const first = st_unit_seconds(word) != 0 ? &unit : &other;
        if (first->length == 0) *first = word;
        if (first == &unit && (word.length != unit.length || memcmp(word.text, unit.text, word.length) != 0)) return false;
    }
    return unit.length > 0 && st_is_label_beside(dialect, unit, other);
}

/*
 * Whether the ranked cell takes the rest of the line. It does if, in most lines, the rest parses as one value of several words, such as
 * "2024-05-06 10:00:00" or "10 Hours". In the last column, it also does if its first word is a number in at most half of the lines.
 */
static int number_takes_rest(const st_first_lines *lines, const st_dialect *dialect, int is_last) {
    const int is_number = may_be_durations(dialect->cells.cells);
    int read = 0, others = 0, numbers = 0;
    for (int at = 0; at < lines->count; at++) {
        const char *end = lines->text + lines->records[at].start + lines->records[at].length;
        st_plain_field word;
        if (!st_first_lines_ranked(dialect, lines, at, &word)) continue;
        st_plain_field all = {.text = word.text, .length = (size_t)(end - word.text)};
        st_trim_blanks(&all.text, &all.length);
        const int is_read = all.length > word.length && (is_number ? st_duration_has_words(all.text, all.length)
                                                                   : st_cell_kind(&dialect->cells, all) == ST_CELL_NUMBER);
        read += is_read;
        others += !is_read;
        numbers += st_cell_classify(&dialect->cells, &word) == ST_LOOKS_NUMBER;
    }
    return (read > others && !(is_number && ends_in_labels(lines, dialect))) || (is_last && 2 * numbers <= read + others);
}

/*
 * Whether the ranked durations have several words in some lines and one word in others, as in "1min 2s a" and "7s b". If every line has
 * several, they may just as well be separate columns.
 */
static int has_multiword_durations(const st_first_lines *lines, const st_dialect *dialect) {
    int longer = 0, single = 0;
    for (int at = 0; at < lines->count; at++) {
        const char *end = lines->text + lines->records[at].start + lines->records[at].length;
        st_plain_field word;
        double value;
        if (!st_first_lines_ranked(dialect, lines, at, &word)) continue;
        const size_t rest = (size_t)(end - word.text);
        const int is_longer = st_duration_end(word.text, rest, word.length) > word.length;
        const int has_digit_next = rest > word.length + 1 && word.text[word.length + 1] >= '0' && word.text[word.length + 1] <= '9';
        longer += is_longer;
        single += !is_longer && !has_digit_next && st_duration_read(word.text, word.length, '.', 0, &value);
    }
    return longer > 0 && single > 0;
}

/* The words that follow the ranked numbers of the first lines, which may be their units, as in "900 ms". */
typedef struct next_words {
    int numbers, words;   /* lines that have a nonzero ranked number, and those among them that have a word after it */
    int units;            /* the words that are units of the kind that is counted */
    int first_line;       /* the first line with such a word */
    st_plain_field first; /* that word */
    unsigned kinds;       /* the ST_UNIT_* that all those are */
    int differ;           /* they are not all the same unit */
    int are_clear;        /* some of them cannot be a label */
    int are_no_codes;     /* some of them cannot be a code */
    st_plain_field rival; /* the first unit of another kind, if there is one */
    unsigned shapes;      /* the st_code_shape of the units */
    unsigned codes;       /* that of the other words */
    int short_words;      /* the other words that are as short as a code */
    int have_labels;      /* some units have more words after them */
    int have_fractions;   /* some numbers have one, so they are no counts */
    int are_symbols;      /* some units begin no phrase, such as ms */
    int are_unaligned;    /* some numbers are not aligned as `uniq -c` aligns them */
    int has_durations;    /* some cells are durations by themselves, as 900ms is */
} next_words;

static void add_word(st_plain_field word, int line, next_words *found) {
    enum { CODE_BYTES = 2 };
    const unsigned kinds = found->kinds & st_units_shared_kinds(found->units > 0 ? found->first : word, word);
    const unsigned shape = word.length <= CODE_BYTES ? st_code_shape(word.text, word.length) : 0;
    found->words++;
    if (kinds == 0) {
        found->codes |= shape;
        found->short_words += shape != 0;
        if (found->units > 0 && found->rival.length == 0 && st_units_shared_kinds(word, word) != 0) found->rival = word;
        return;
    }
    if (found->units++ == 0) found->first = word, found->first_line = line;
    found->kinds = kinds;
    found->differ |= !st_units_are_equal(found->first, word);
    found->are_clear |= !st_may_be_label(word);
    found->are_no_codes |= shape == 0;
    found->are_symbols |= word.length <= strlen("sec") && st_code_shape(word.text, word.length) == 0;
    found->shapes |= shape;
}

/* Whether a number is aligned as by `uniq -c`, which pads it to 7 characters in GNU's version, and to 4 in that of BSD and macOS. */
static bool is_aligned_count(st_plain_field line, st_plain_field number) {
    const size_t width = (size_t)(number.text - line.text) + number.length;
    return width == 7 || width == 4 || (width > 4 && number.text == line.text);
}

/* Counts the units of the first kind that appears, among `kinds`. */
static next_words count_next_words(const st_first_lines *lines, const st_dialect *dialect, unsigned kinds) {
    const st_cell_rules plain = {.cells = ST_CELLS_NUMBERS, .decimal = dialect->cells.decimal};
    next_words found = {.kinds = kinds};
    for (int at = dialect->has_header; at < lines->count && 2 * (found.words - found.units) < lines->count; at++) {
        const char *end = lines->text + lines->records[at].start + lines->records[at].length;
        st_plain_field cell;
        double value;
        uint32_t rest;
        if (!st_first_lines_ranked(dialect, lines, at, &cell) || cell.is_quoted || cell.length == 0) continue;
        found.has_durations |= st_duration_read(cell.text, cell.length, plain.decimal, 0, &value);
        if (!st_is_digit(cell.text[cell.length - 1]) || st_cell_classify(&plain, &cell) != ST_LOOKS_NUMBER) continue;

        const st_plain_field word = st_next_word(cell.text + cell.length, end);
        const char *stop = word.text + word.length;
        const bool is_zero = st_cell_read(&plain, cell.text, cell.length, &value, &rest) == ST_CELL_NUMBER && value == 0;
        if (is_zero && st_part_take(cell.text, &stop, end, plain.decimal) != ST_PART_FITS) continue;

        const int units = found.units;
        found.numbers++;
        if (word.length > 0) add_word(word, at, &found);
        found.have_labels |= found.units > units && st_words_at(lines, at) > 2;
        found.have_fractions |= memchr(cell.text, plain.decimal, cell.length) != nullptr;
        found.are_unaligned |= !is_aligned_count(st_line_at(lines, at), cell);
    }
    return found;
}

/*
 * A line such as "3 errors" or "5 ok" among ms and s is an exception. But uk beside us and hr shows that all are labels, since it looks
 * like them. Beside units that are never converted without an option, such as m and w, that takes a tenth of the words.
 */
static bool are_units(const next_words *found) {
    const bool are_alike = !found->are_no_codes && (found->shapes & ~found->codes) == 0;
    const bool are_codes = are_alike && (found->are_clear || 10 * found->short_words >= found->words);
    return 2 * found->units > found->numbers && !are_codes;
}

/*
 * Whether the options make the word after the ranked number a label: they group by it, or show it as for a count. In "900 ms foo", the
 * label that is shown is foo, unless the numbers may be counts, and are aligned as by `uniq -c` or the options ask for labels.
 */
static int is_label(const st_delimited_options *options, const st_first_lines *lines, const st_dialect *dialect, const next_words *found) {
    const int64_t words = st_words_at(lines, found->first_line);
    const int64_t ranked = dialect->column < 0 ? words + dialect->column : dialect->column;
    const bool asks_for_labels = options->delimiter == ST_DELIMITER_BLANKS;
    const bool are_counts = !found->have_fractions && !found->are_symbols && (!found->are_unaligned || asks_for_labels);
    const bool are_measured = found->have_fractions && found->are_symbols && !asks_for_labels;
    const bool may_be_count = ranked == 0 && (found->have_labels ? are_counts : !are_measured);
    for (int i = may_be_count ? 0 : dialect->show_count; i < dialect->show_count + dialect->by_count; i++)
        if (dialect->columns[i] + (dialect->columns[i] < 0 ? words : 0) == ranked + 1) return 1;
    return 0;
}

/* Whether a word is s, ms, us or ns, which a column of plain numbers can have as its unit. */
static int is_seconds_symbol(const char *word) {
    int scale;
    return st_duration_scale(word, &scale) && strlen(word) <= strlen("\u00b5s") && word[strlen(word) - 1] == 's';
}

/* Whether the reader converts the durations of the next words as it does those of CSV cells, without an implied unit. */
static int converts_durations(const st_delimited_options *options, const st_dialect *dialect, const next_words *found) {
    if ((found->kinds & ST_UNIT_DURATION) == 0) return 0;
    if (options->cells == ST_CELLS_DURATIONS || options->cells == ST_CELLS_MILLI) return 1;
    /* Letters that differ may be labels, so their unit stays implied, and the reader refuses to convert them. */
    if (found->differ && !found->are_clear && !found->has_durations && dialect->takes[ST_DIALECT_COLUMNS] != ST_TAKES_REST) return 0;
    if (is_seconds_symbol(dialect->next_unit)) return 1;
    const int are_detected = options->cells == ST_CELLS_NUMBERS && options->unit == NULL;
    return are_detected && (found->differ || found->has_durations || dialect->takes[ST_DIALECT_COLUMNS] == ST_TAKES_REST);
}

/* Whether the duration in [start, stop) ends in a unit that is shorter than a second. */
static bool is_subsecond(const char *start, const char *stop) {
    const double seconds = st_last_unit_seconds(start, stop);
    return seconds > 0 && seconds < 1;
}

/* Whether a missing value, such as a dash, stands before the ranked word of line `at`, which is counted from the end. */
static bool follows_gap(const st_first_lines *lines, const st_dialect *dialect, int at) {
    if (dialect->column >= 0) return false;
    st_plain_field ranked;
    if (!st_first_lines_ranked(dialect, lines, at, &ranked)) return false;
    const st_plain_field word = st_word_before(st_line_at(lines, at).text, ranked.text);
    return word.length > 0 && st_cell_is_missing(word.text, word.length);
}

/* Whether the header has a name for each word of line `at`, or for each of its `run` durations, as "name total wait" has. */
static bool has_name_for_each(const st_first_lines *lines, const st_dialect *dialect, int at, int run) {
    if (!dialect->has_header) return false;
    const int64_t unnamed = st_words_at(lines, at) - st_words_at(lines, 0);
    const st_plain_field next = st_field_at(dialect, lines, 0, dialect->column + 1);
    return unnamed == 0 || (unnamed == run && (next.length < strlen("unit") || memcmp(next.text + 1, "nit", strlen("nit")) != 0));
}

/*
 * Decides whether durations beside the ranked one are its parts, as in "1 min 50 s", or other columns, as in "10.5 s 12 ms". They are
 * columns if most lines have them, and one is no part, or the header or an option names them. A position from the end means the part that
 * it names if every line has one before it. Returns whether a first line has parts. The ranked cells must be single words.
 */
static bool find_parts(const st_delimited_options *options, const st_first_lines *lines, const next_words *found, st_dialect *dialect) {
    const char decimal = dialect->cells.decimal;
    int durations = 0, earlier = 0, earlier_parts = 0, named = 0, subseconds = 0;
    int later[ST_PART_CLOCK + 1] = {0}, longest[ST_PART_CLOCK + 1] = {0};
    for (int at = dialect->has_header; at < lines->count; at++) {
        const st_plain_field line = st_line_at(lines, at);
        const char *const end = line.text + line.length;
        st_plain_field cell;
        if (!st_first_lines_ranked(dialect, lines, at, &cell)) continue;
        const st_plain_field unit = st_next_word(cell.text + cell.length, end);
        if (st_unit_seconds(unit) == 0) continue;

        const char *stop = unit.text + unit.length;
        durations++;
        const st_part part = st_part_take(cell.text, &stop, end, decimal);
        const int run = st_parts_count(cell.text, end);
        later[part]++;
        if (run > longest[part]) longest[part] = run;
        subseconds += part == ST_PART_FITS && is_subsecond(cell.text, stop);
        earlier += st_part_before(line.text, cell.text) != nullptr || (st_unit_seconds(unit) < 1 && follows_gap(lines, dialect, at));
        earlier_parts += st_parts_start(line.text, cell.text, end, decimal) < cell.text;
        named += has_name_for_each(lines, dialect, at, run) || is_shown(dialect, dialect->column + 2);
    }
    const bool has_longer_parts = longest[ST_PART_FITS] > longest[ST_PART_COLUMN]; /* as "1 min 50 s 4 s" below "70 s 3 s" */
    const int followed = durations - later[ST_PART_NONE];
    bool are_columns =
        (2 * followed > durations && later[ST_PART_COLUMN] > 0 && !has_longer_parts) || (followed == durations && named == durations);

    /* Milliseconds in line after line are a column, as in "30 days 12 ms". After seconds, they may be either, and the options must say. */
    if (!are_columns && subseconds == followed && 2 * followed > durations && (followed == durations || !found->differ)) {
        are_columns = found->differ || st_unit_seconds(found->first) != 1 || named == durations ||
                      (options->cells == ST_CELLS_NUMBERS && options->delimiter == ST_DELIMITER_BLANKS);
        dialect->doubts_parts = !are_columns && options->cells == ST_CELLS_NUMBERS;
    }
    dialect->takes_later_parts = !are_columns && later[ST_PART_CLOCK] == 0;
    dialect->takes_earlier_parts = dialect->column < 0 && earlier < durations && earlier == earlier_parts;
    return (dialect->takes_later_parts && later[ST_PART_FITS] > 0) || (dialect->takes_earlier_parts && earlier > 0);
}

/* If the words after the ranked numbers are their units, sets dialect->next_unit, and extends the cells over them (see unit_words.h). */
static void find_units(const st_delimited_options *options, const st_first_lines *lines, st_dialect *dialect) {
    uint8_t *takes = &dialect->takes[ST_DIALECT_COLUMNS];
    const uint8_t before = *takes;
    if (!st_cells_are_numbers(options->cells) || options->cells == ST_CELLS_DATES || before > ST_TAKES_REST) return;
    *takes = ST_TAKES_FIELD;
    next_words found = count_next_words(lines, dialect, ST_UNIT_DURATION | ST_UNIT_SIZE | ST_UNIT_SYMBOL);
    if (!are_units(&found) && found.rival.length > 0) /* the first unit may be the exception */
        found = count_next_words(lines, dialect, st_units_shared_kinds(found.rival, found.rival));

    /* The parts of a duration are in several units, and are no labels. But "100 m 12 s" may be a distance, which the reader refuses. */
    const bool are_meters = options->unit != NULL && strcmp(options->unit, "m") == 0;
    const bool are_durations = are_units(&found) && (found.kinds & ST_UNIT_DURATION) != 0 && may_be_durations(options->cells);
    const bool has_only_m = !found.differ && found.first.length == 1 && found.first.text[0] == 'm';
    if (are_durations && !are_meters && find_parts(options, lines, &found, dialect) && !has_only_m) found.differ = found.are_clear = 1;
    dialect->doubts_parts &= before == ST_TAKES_FIELD; /* spelled units that end the line are one duration */
    *takes = before;
    if (!are_units(&found)) return;

    const int reads_sizes = options->cells == ST_CELLS_UNITS && (found.kinds & ST_UNIT_SIZE) != 0;
    if (!reads_sizes && is_label(options, lines, dialect, &found)) return;

    dialect->has_labels = options->cells == ST_CELLS_NUMBERS && options->delimiter == ST_DELIMITER_BLANKS && !found.are_clear;
    if (options->unit != NULL && !reads_sizes)
        snprintf(dialect->next_unit, sizeof dialect->next_unit, "%s", options->unit);
    else
        snprintf(dialect->next_unit, sizeof dialect->next_unit, "%.*s", (int)found.first.length, found.first.text);
    dialect->is_unit_implied = !reads_sizes && (dialect->doubts_parts || !converts_durations(options, dialect, &found));
    if (before == ST_TAKES_FIELD) *takes = ST_TAKES_UNIT;
}

/* Whether an option names the word after the ranked one, or for a position from the end, another word of the duration [start, stop). */
static bool names_a_part(const st_first_lines *lines, const st_dialect *dialect, int at, const char *start, const char *stop) {
    if (dialect->column >= 0) {
        const bool is_next_last = dialect->has_header && dialect->column + 2 == dialect->fields; /* then its name means a later word */
        return !is_next_last && is_shown(dialect, dialect->column + 1);
    }
    const char *const record = st_line_at(lines, at).text;
    const int64_t words = st_words_at(lines, at), first = st_count_words(record, (size_t)(start - record));
    for (int64_t position = first; position < first + st_count_words(start, (size_t)(stop - start)); position++)
        if (position != words + dialect->column && (is_shown(dialect, position) || is_shown(dialect, position - words))) return true;
    return false;
}

/*
 * Extends ranked words such as 1min over their other parts, on any line, if the column has durations. It does not if a first line shows
 * that another column of them is adjacent: one is no part, or has a name, or all are as short as milliseconds. A position from the end
 * also means one word after a missing value, with the delimiter "blanks", or if all lines have parts, and a header or milliseconds too.
 */
static void find_minutes_parts(const st_delimited_options *options, const st_first_lines *lines, st_dialect *dialect) {
    uint8_t *const takes = &dialect->takes[ST_DIALECT_COLUMNS];
    const char decimal = dialect->cells.decimal;
    int durations = *takes == ST_TAKES_UNIT, followed = 0, subseconds = 0;
    if (*takes != ST_TAKES_FIELD && !(*takes == ST_TAKES_UNIT && dialect->takes_later_parts)) return;
    if (dialect->column < 0 && options->delimiter == ST_DELIMITER_BLANKS) return;
    for (int at = dialect->has_header; at < lines->count; at++) {
        const st_plain_field line = st_line_at(lines, at);
        const char *const end = line.text + line.length;
        st_plain_field word = st_field_at(dialect, lines, at, dialect->column);
        if (dialect->column < 0 && !st_first_lines_ranked(dialect, lines, at, &word)) continue; /* which counts words, not fields */
        if (word.length == 0 || !st_is_digit(word.text[0]) || st_last_unit_seconds(word.text, word.text + word.length) == 0) continue;
        durations++;
        if (follows_gap(lines, dialect, at)) return;
        if (dialect->column < 0 && st_duration_word_before(line.text, word.text).length > 0) {
            const char *const start = st_minutes_start(line.text, word.text, word.text + word.length, decimal);
            if (start == word.text) return;
            word = st_next_word(start, end);
        }
        const char *const word_end = word.text + word.length, *stop = word_end;
        if (st_part_take(word.text, &stop, end, decimal) == ST_PART_NONE) continue;
        const char *const last = st_minutes_end(word.text, word_end, end, decimal);
        const bool has_name = dialect->has_header && st_words_at(lines, at) <= st_words_at(lines, 0);
        if (last == word_end || has_name || names_a_part(lines, dialect, at, word.text, last)) return;
        followed++;
        subseconds += is_subsecond(word.text, stop);
    }
    if (dialect->column < 0 && followed == durations && (dialect->has_header || subseconds > 0)) return;
    dialect->takes_minutes_parts = durations > 0 && (followed == 0 || subseconds < followed);
    if (dialect->takes_minutes_parts) *takes = ST_TAKES_UNIT;
}

/*
 * A separate "-" before a number usually stands for an empty field of a log. But if other lines have a "+" in that position, both are
 * probably signs that the reader would miss, so this raises a doubt or has the reader watch for one (see doubts.h).
 */
static void note_signs(const st_first_lines *lines, st_dialect *dialect) {
    st_doubt_set signs = 0;
    for (int at = dialect->has_header; at < lines->count; at++) {
        st_plain_field cell;
        if (st_first_lines_ranked(dialect, lines, at, &cell)) signs |= st_doubts_of_sign(lines->text + lines->records[at].start, cell.text);
    }
    if ((signs & ST_DOUBT_BIT(MINUS)) != 0) st_dialect_doubt(dialect, ST_DOUBT_PLUS, (signs & ST_DOUBT_BIT(PLUS)) != 0 ? "+" : "");
    if (signs == ST_DOUBT_BIT(PLUS)) st_dialect_doubt(dialect, ST_DOUBT_MINUS, "");
}

/* Whether the word at `position` is a number or a missing value in each of the first lines that has such a word. */
static int has_only_numbers(const st_first_lines *lines, const st_dialect *dialect, int64_t position) {
    for (int at = 0; at < lines->count; at++) {
        const st_plain_field field = st_field_at(dialect, lines, at, position);
        if (st_cell_classify(&dialect->cells, &field) > ST_LOOKS_NUMBER) return 0;
    }
    return 1;
}

/*
 * Limits how many words a timestamp may span, so that it does not swallow the next column. This applies to the ranked timestamp, and to the
 * one that options->bucket groups by.
 */
static void limit_timestamps(const st_delimited_options *options, const st_first_lines *lines, st_dialect *dialect) {
    uint8_t *const ranked = &dialect->takes[ST_DIALECT_COLUMNS], *const key = &dialect->takes[dialect->show_count];
    if (options->cells == ST_CELLS_DATES && !dialect->has_time_column && *ranked != ST_TAKES_AS_IT_STANDS) {
        dialect->ranked_time_words = st_timestamp_words_find(options, lines, dialect->column, dialect);
        if (dialect->ranked_time_words > 0 && *ranked == ST_TAKES_REST) *ranked = ST_TAKES_DATE_TIME;
    }
    if (options->bucket != NULL && dialect->by_count > 0 && *key != ST_TAKES_AS_IT_STANDS) {
        *key = ST_TAKES_BUCKET_TIME;
        dialect->bucket_time_words = st_timestamp_words_find(options, lines, dialect->columns[dialect->show_count], dialect);
    }
}

void st_cell_ends_find(const st_delimited_options *options, const st_first_lines *lines, st_dialect *dialect) {
    const int count = dialect->show_count + dialect->by_count;
    dialect->next_unit[0] = '\0';
    dialect->is_unit_implied = dialect->has_labels = dialect->doubts_parts = 0;
    dialect->takes_later_parts = dialect->takes_earlier_parts = dialect->takes_minutes_parts = 0;
    if (dialect->is_placed) find_units(options, lines, dialect);
    if (dialect->delimiter != ' ' || dialect->is_placed) return;
    const int64_t most = dialect->fields;
    const int is_counted = options->cells == ST_CELLS_NONE;
    int64_t fields = dialect->has_header ? most : count_fields(lines, dialect, is_counted);
    /*
     * When records are only counted, a requested column of numbers must not take the rest of the line just because it is the last word of
     * one short line, such as the log entry of a malformed request.
     */
    if (is_counted && fields < most && is_shown(dialect, fields - 1) && has_only_numbers(lines, dialect, fields - 1)) fields++;
    for (int i = 0; i <= count; i++) {
        const int at = i < count ? i : ST_DIALECT_COLUMNS;
        const int64_t position = i < count ? dialect->columns[i] : dialect->column;
        int takes_rest = position >= 0 && position + 1 == fields;
        if (position >= 0 && !dialect->has_header && st_cells_are_numbers(options->cells) && !has_later_column(dialect, position)) {
            if (i < dialect->show_count) takes_rest = takes_rest || is_text_after_numbers(lines, dialect, position);
            if (i == count) takes_rest = number_takes_rest(lines, dialect, takes_rest);
        }
        if (dialect->takes[at] != ST_TAKES_FIELD || (i == count && dialect->has_time_column)) continue;
        if (takes_rest) dialect->takes[at] = ST_TAKES_REST;
        if (takes_rest || i < count) continue;
        if (options->cells == ST_CELLS_DATES)
            dialect->takes[at] = dialect->has_header || is_shown(dialect, position + 1) ? ST_TAKES_OFFSET : ST_TAKES_DATE_TIME;
        if (may_be_durations(options->cells) && !dialect->has_header && position >= 0 && has_multiword_durations(lines, dialect))
            dialect->takes[at] = ST_TAKES_DURATION;
    }
    limit_timestamps(options, lines, dialect);
    find_units(options, lines, dialect);
    if (may_be_durations(options->cells)) find_minutes_parts(options, lines, dialect);
    if (st_cells_are_numbers(options->cells)) note_signs(lines, dialect);
    dialect->fields = fields;
}

/* ---- units that have no name in the header, as in "a 900 ms ok" below "name time status" ---- */

static bool names_a_unit(st_plain_field name) {
    for (size_t at = 0; at + strlen("unit") <= name.length; at++)
        if (strncasecmp(name.text + at, "unit", strlen("unit")) == 0) return true;
    return name.length == strlen("uom") && strncasecmp(name.text, "uom", name.length) == 0;
}

/*
 * Whether units follow the numbers in words->column, and the header seems to have no name for them. The extra words of the lines may
 * instead be text in the last column. They are if some line with a unit has no extra word, or has its last number at `ranked`. That is the
 * position of the ranked column if a name gave it, and otherwise -1.
 */
static bool has_unnamed_unit(const st_first_lines *lines, const st_dialect *words, int64_t ranked) {
    const next_words found = count_next_words(lines, words, ST_UNIT_DURATION | ST_UNIT_SIZE | ST_UNIT_SYMBOL);
    const int64_t names = st_first_lines_width(words, lines, 0), position = words->column + 1;
    if (!are_units(&found) || names_a_unit(st_field_at(words, lines, 0, position - words->has_row_names))) return false;

    /* Of the powers of units, only areas and volumes are common, such as m2 and cm3. A word such as s3 begins a text. */
    const char *const unit_end = found.first.text + found.first.length;
    if (found.first.length > 1 && st_is_digit(unit_end[-1]) && unit_end[-2] >= 'A' && !st_is_one_of(unit_end[-2], "m^")) return false;

    int longer = 0, fitting = 0, even_lines;
    for (int at = 1; at < lines->count; at++) {
        const st_plain_field line = st_line_at(lines, at), word = st_field_at(words, lines, at, position);
        if (st_units_shared_kinds(found.first, st_next_word(word.text, word.text + word.length)) == 0) continue;
        const bool is_last_number =
            ranked > position && ranked < 64 && st_find_number_words(&words->cells, line.text, line.length) >> ranked == 1;
        const bool fits = st_first_lines_width(words, lines, at) <= names || is_last_number;
        fitting += fits;
        longer += !fits;
    }

    /* A unit that may be a label, as the state S of ps, must be in all lines, and these must be equally long. */
    st_first_lines_usual_count(words, lines, 1, &even_lines);
    const bool is_clear =
        (found.are_clear || found.first.text[0] == 's') && (found.differ || !st_is_everyday_word(found.first.text, found.first.length));
    const bool is_unit = is_clear || (!found.differ && found.units == found.numbers && even_lines == lines->count - 1);
    return is_unit && longer > fitting && (fitting == 0 || position + 1 == names);
}

/* Whether a first line is longer than the header, and has a ranked duration of several parts, such as "1min 50s" or "1 min 50 s". */
static bool has_unnamed_parts(const st_first_lines *lines, const st_dialect *dialect) {
    for (int at = 1; at < lines->count && dialect->takes[ST_DIALECT_COLUMNS] == ST_TAKES_UNIT; at++) {
        st_plain_field cell;
        if (st_words_at(lines, at) <= st_words_at(lines, 0) || !st_first_lines_ranked(dialect, lines, at, &cell)) continue;
        const st_plain_field first = st_next_word(cell.text, cell.text + cell.length);
        if (first.length > 0 && st_count_words(cell.text, cell.length) > 1 + st_is_digit(first.text[first.length - 1])) return true;
    }
    return false;
}

/* Whether a `list` of options, which gave the `count` `positions`, selects one in [first, last] by name. */
static bool has_name_within(const char *list, const int64_t *positions, int count, int64_t first, int64_t last) {
    for (int i = 0; i < count && list != nullptr; i++, list = st_list_rest(list))
        if (strspn(list, "-0123456789") != strcspn(list, ",") && positions[i] >= first && positions[i] <= last) return true;
    return false;
}

st_status st_unnamed_units_check(const st_delimited_options *options, const char *file, const st_first_lines *lines,
                                 const st_dialect *dialect) {
    if (dialect->delimiter != ' ' || !dialect->has_header || dialect->alignment.count > 0) return ST_OK;
    st_dialect words = *dialect;
    words.fields = words.takes[ST_DIALECT_COLUMNS] = 0;
    const bool is_named = has_name_within(options->column, &dialect->column, !dialect->has_row_names, 0, INT64_MAX);
    for (words.column = 0; words.column + 1 < dialect->fields && words.column < ST_ALIGNED_COLUMNS; words.column++) {
        /* If the extra word was taken for a row name, the names up to the unit are wrong, and the later ones are right. */
        int64_t first = words.column + 1, last = INT64_MAX;
        if (dialect->has_row_names) {
            last = first;
            first = 0;
        }
        bool is_shifted = has_name_within(options->column, &dialect->column, 1, first, last) ||
                          has_name_within(options->show, dialect->columns, dialect->show_count, first, last) ||
                          has_name_within(options->by, dialect->columns + dialect->show_count, dialect->by_count, first, last);
        for (int i = 0; i < dialect->show_count + dialect->by_count; i++)
            is_shifted |= dialect->takes[i] == ST_TAKES_REST && !dialect->has_row_names;
        if (!is_shifted) continue;

        const bool has_parts = words.column == dialect->column && has_unnamed_parts(lines, dialect);
        if (has_parts || has_unnamed_unit(lines, &words, is_named ? dialect->column : -1))
            return st_fail(ST_E_FORMAT,
                           "%s, line %lld: has no name for the %s after field %lld, so names select the wrong words; %s, or count from the "
                           "end: -1 is the last word",
                           file, (long long)lines->records[0].line, has_parts ? "parts of a duration" : "unit", (long long)words.column + 1,
                           has_parts ? "separate the cells with tabs" : "add the name \"unit\" there");
    }
    return ST_OK;
}
