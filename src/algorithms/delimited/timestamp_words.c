/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * timestamp_words.c - decides whether the number after a whitespace-delimited timestamp is its UTC offset, or the next column.
 *
 *     2026-01-05 06:00:00 -0700    an offset, because numbers are not written with a leading zero
 *     2026-01-05 06:00:00 -12      a column if it is the one to rank, has a name in the header, or varies from line to line;
 *                                  otherwise an offset, which is reported in a note
 */
#include <string.h>
#include <strings.h>

#include "delimited/first_lines.h"

enum { MAX_OFFSET_HOURS = 14 };

typedef enum word_kind { OTHER_WORD, NUMBER, NUMBER_OR_OFFSET, OFFSET, WORD_KINDS } word_kind;

/* Statistics from the first lines about the candidate word: the one after the time, which may be a UTC offset. */
typedef struct evidence {
    int counts[WORD_KINDS];
    int32_t words; /* the largest number of timestamp words before the candidate word */
    /*
     * The largest number of timestamp words before the ranked number, if that number is inside the timestamp or directly after it;
     * otherwise 0.
     */
    int32_t before_ranked;
    st_plain_field first; /* the first candidate word of the kind NUMBER_OR_OFFSET */
    int varies;           /* a later word of that kind differs from `first` */
    int has_name;         /* some line has no more words than the header, so the header names the candidate word */
} evidence;

static int has_sign(const st_plain_field *word) { return word->length > 1 && (*word->text == '+' || *word->text == '-'); }

static word_kind classify_word(const st_plain_field *word) {
    if (st_number_marks(word, NULL) == ST_MARKS_NOT_A_NUMBER) return OTHER_WORD;
    const int has_minutes = word->length == strlen("+hhmm");
    if (!has_sign(word) || (word->length != strlen("+hh") && !has_minutes)) return NUMBER;
    int value = 0;
    for (size_t i = 1; i < word->length; i++) {
        if (!st_is_digit(word->text[i])) return NUMBER;
        value = 10 * value + (word->text[i] - '0');
    }
    const int hhmm = has_minutes ? value : 100 * value, hours = hhmm / 100, minutes = hhmm % 100;
    if (hours > MAX_OFFSET_HOURS || minutes >= 60 || minutes % 15 != 0) return NUMBER; /* UTC offsets are multiples of 15 minutes */
    return word->text[1] == '0' || (has_minutes && word->text[0] == '+') ? OFFSET : NUMBER_OR_OFFSET;
}

static void count_word(const st_plain_field *word, const char *timestamp_end, int32_t words_before, evidence *found) {
    const char *const after = word->text + word->length;
    word_kind kind = classify_word(word);
    if (kind == OTHER_WORD && word->text < timestamp_end) kind = OFFSET;                               /* +01:00 */
    if (kind == NUMBER_OR_OFFSET && after + 1 < timestamp_end && st_is_digit(after[1])) kind = OFFSET; /* `date` prints the year last */
    found->counts[kind]++;
    if (words_before > found->words) found->words = words_before;
    if (kind != NUMBER_OR_OFFSET) return;
    if (found->first.text == NULL) found->first = *word;
    found->varies |= word->length != found->first.length || memcmp(word->text, found->first.text, word->length) != 0;
}

/*
 * Adds the evidence of one line, whose timestamp starts at word `position`. `ranked` is the position of the ranked number in this line, or
 * -1. dialect->fields must be 0, so that no field takes the rest of the line.
 */
static void inspect_line(const st_dialect *dialect, st_plain_fields fields, int64_t position, int64_t ranked, evidence *found) {
    st_plain_field word = {0};
    while (fields.count <= position && st_plain_fields_next(&fields, &word)) continue;
    if (position < 0 || fields.count <= position || word.is_quoted) return;
    const char *const end = st_cell_date_end(&dialect->cells, word.text, word.text + word.length, fields.record + fields.length, 1);
    int is_counted = 0;
    for (int32_t words = 1; word.text < end && st_plain_fields_next(&fields, &word); words++) {
        const int is_ranked = position + words == ranked && (word.text >= end || classify_word(&word) != OTHER_WORD);
        if (is_ranked && words > found->before_ranked) found->before_ranked = words;
        if (is_counted || (word.text < end && !has_sign(&word))) continue;
        count_word(&word, end, words, found);
        is_counted = 1;
    }
}

static evidence gather_evidence(const st_first_lines *lines, const st_dialect *dialect, int64_t position, int has_ranked) {
    evidence found = {0};
    st_dialect words = *dialect;
    words.fields = 0;
    for (int at = dialect->has_header; at < lines->count; at++) {
        const int64_t ranked = has_ranked ? st_first_lines_position(&words, lines, at, dialect->column) : -1;
        const int64_t first = st_first_lines_position(&words, lines, at, position);
        inspect_line(&words, st_first_lines_fields(&words, lines, at), first, ranked, &found);
        if (dialect->has_header && st_first_lines_width(&words, lines, at) <= dialect->fields) found.has_name = 1;
    }
    return found;
}

/* Whether the header's name for a column ends like "tz", "timezone" or "utc_offset". */
static int is_named_as_zone(const st_first_lines *lines, const st_dialect *dialect, int64_t position) {
    static const char *const endings[] = {"tz", "zone", "utc_offset"};
    st_plain_fields fields = st_first_lines_fields(dialect, lines, 0);
    st_plain_field name = {0};
    while (fields.count <= position && st_plain_fields_next(&fields, &name)) continue;
    for (size_t i = 0; i < sizeof endings / sizeof *endings; i++) {
        const size_t length = strlen(endings[i]);
        if (name.length >= length && strncasecmp(name.text + name.length - length, endings[i], length) == 0) return 1;
    }
    return 0;
}

int32_t st_timestamp_words_find(const st_delimited_options *options, const st_first_lines *lines, int64_t position, st_dialect *dialect) {
    /*
     * A timestamp in the header's last column needs no limit, because that column takes the rest of the line. The exception is a ranked
     * column that is counted from the end, which may then follow the timestamp.
     */
    const int is_last_column = dialect->has_header && position + 1 == dialect->fields;
    if (options->time_format != NULL || position == ST_COLUMN_FILE || (is_last_column && dialect->column >= 0)) return 0;
    const evidence found = gather_evidence(lines, dialect, position, options->column != NULL);
    const int numbers = found.counts[NUMBER], offsets = found.counts[OFFSET];
    const int is_ranked = found.before_ranked > 0 && found.before_ranked <= found.words;
    if (is_ranked || (offsets > 0 && offsets >= numbers)) return found.before_ranked;
    if (numbers > 0) return found.words;
    if (found.counts[NUMBER_OR_OFFSET] == 0) return found.before_ranked;

    const int is_column = found.has_name ? !is_named_as_zone(lines, dialect, position + found.words) : found.varies;
    st_dialect_note(dialect, "%.*s after the time was read as %s; options.time_format overrides this", (int)found.first.length,
                    found.first.text, is_column ? "another column, not a UTC offset" : "a UTC offset");
    return is_column ? found.words : found.before_ranked;
}

const char *st_timestamp_end(const st_dialect *dialect, int takes, const char *text, const char *word_end, const char *end) {
    const int32_t max_words = takes == ST_TAKES_BUCKET_TIME ? dialect->bucket_time_words : dialect->ranked_time_words;
    if (max_words == 1) return word_end;
    const char *limit = max_words == 0 ? end : word_end;
    for (int32_t words = 1; words < max_words; words++) {
        while (limit < end && (*limit == ' ' || *limit == '\t')) limit++;
        while (limit < end && *limit != ' ' && *limit != '\t') limit++;
    }
    return st_cell_date_end(&dialect->cells, text, word_end, limit, takes != ST_TAKES_OFFSET);
}
