/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * detect_punctuation.c - detects that a candidate delimiter is only punctuation in whitespace-delimited lines, such as those of a log.
 *
 * How evenly a character splits the lines does not tell, because a log repeats itself. What tells is its first occurrence in each line. If
 * it is the delimiter, it ends a field there, and a CSV writer would have quoted that field in these cases:
 *
 *     192.0.2.7 "GET /" "Mozilla (KHTML, like Gecko)"    ENCLOSED in quotes or brackets that open in a later word
 *     12:00:00,123 INFO started                          ENCLOSED in a word that is one value
 *
 * There is weaker evidence if a would-be field is a whole record already:
 *
 *     Jun 14 15:16:01 web1 sshd: failed, retrying        BESIDE_COLUMNS: a timestamp or an address, and more words
 *     192.0.2.7, 10.0.0.1 - - [07/Feb/2024] "GET /"      BESIDE_COLUMNS: the same after a list, and then a quote
 *     Jun 14 15:16:01 2024,web1,failed                   SEPARATES: these words are one date
 */
#include <string.h>

#include "delimited/dates.h"
#include "delimited/durations.h"
#include "delimited/first_lines.h"

typedef enum mark_role { ABSENT, SEPARATES, ENCLOSED, BESIDE_COLUMNS, ROLES } mark_role;

static const char opening[] = "\"([{";

static int looks_like_date(const st_dialect *dialect, const char *text, const char *end) {
    while (text < end && st_is_one_of(*text, "[(")) text++;
    while (text < end && st_is_one_of(end[-1], "])")) end--;
    const st_plain_field word = {.text = text, .length = (size_t)(end - text)};
    return st_cell_classify(&dialect->cells, &word) == ST_LOOKS_DATE;
}

/* Whether text has several words, of which one looks like a timestamp or an address, and is more than one date. */
static int has_columns(const st_dialect *dialect, const char *text, const char *end) {
    enum { MIN_WORDS = 4 };
    size_t length = (size_t)(end - text);
    st_trim_blanks(&text, &length);
    st_plain_fields words = st_plain_fields_of(&st_words, text, length);
    st_plain_field word;
    int has_date = 0;
    while ((!has_date || words.count < MIN_WORDS) && words.count < ST_FIRST_COLUMNS && st_plain_fields_next(&words, &word))
        has_date = has_date || looks_like_date(dialect, word.text, word.text + word.length);
    return has_date && words.count >= MIN_WORDS && !st_is_date(text, length);
}

/* Returns where the quotes or brackets that open at `at` close, or NULL. A backslash escapes a quote, as in Apache's logs. */
static const char *find_closing(const char *at, const char *end) {
    static const char closing[] = "\")]}";
    const char wanted = closing[strchr(opening, *at) - opening];
    while (++at < end) {
        if (*at == wanted) return at;
        if (*at == '\\' && at + 1 < end) at++;
    }
    return NULL;
}

/*
 * Whether the digits on both sides of a mark are one time, with the mark as its decimal comma. They are rather two fields if the time
 * has no seconds, the fraction is not in groups of three, or the line ends there: 12:00,200 OK and 12:00:00,5 kg and 12:00:00,123.
 */
static int is_within_value(const char *line, const char *mark, const char *end) {
    const char *start = mark, *stop = mark + 1;
    double seconds;
    while (start > line && st_is_one_of(start[-1], "0123456789:")) start--;
    while (start < mark && (*start == ':' || mark - start > (ptrdiff_t)strlen("hh:mm:ss"))) start++;
    while (stop < end && st_is_digit(*stop)) stop++;
    if (mark - start < (ptrdiff_t)strlen("h:mm:ss") || stop == mark + 1 || (stop - mark - 1) % 3 != 0 || stop == end) return 0;
    const int has_offset = end - stop > 3 && (*stop == '+' || (*stop == '-' && stop[3] == ':')); /* unlike 555-1234 */
    const int ends_value =
        has_offset || st_is_one_of(*stop, " ])Z;|") || (st_is_one_of(*stop, ":-") && stop + 1 < end && !st_is_digit(stop[1]));
    return ends_value && memchr(start, ':', 3) != NULL && st_duration_read(start, (size_t)(stop - start), ',', 0, &seconds);
}

/* Whether a mark is written as in a sentence: directly after a word, and before a space. */
static int is_prose(const char *line, const char *mark, const char *end) {
    return mark > line && mark[-1] != ' ' && mark + 1 < end && mark[1] == ' ';
}

/* IIS writes + for a space, and logfmt has key="value". */
static int may_precede_opening(char c) { return c == ' ' || c == '+' || c == '='; }

/* Returns the first mark of a line that is not enclosed, or NULL. *has_enclosed: an enclosed one precedes it. */
static const char *find_bare_mark(const char *line, const char *end, char mark, int has_numbers, int *has_enclosed) {
    const char *const space = memchr(line, ' ', (size_t)(end - line));
    const char *enclosed_to = line, *at = line;
    if (line < end && *line == '"') at += st_closing_quote(line, (size_t)(end - line), 1); /* a quoted CSV field */
    for (int can_close = 1; at < end; at++) {
        if (can_close && at > enclosed_to && may_precede_opening(at[-1]) && st_is_one_of(*at, opening) && space != NULL && at > space) {
            const char *const closing = find_closing(at, end);
            can_close = closing != NULL; /* searching again would take quadratic time */
            if (can_close) enclosed_to = closing;
        }
        if (*at != mark) continue;
        if (at >= enclosed_to && (has_numbers || !is_within_value(line, at, end))) return at;
        *has_enclosed = 1;
    }
    return NULL;
}

/* Whether the marks from `first` on form a list, after which the line's first quote follows columns within the same would-be field. */
static int precedes_columns(const st_dialect *dialect, const char *line, const char *first, const char *end) {
    const char *const quote = memchr(line, '"', (size_t)(end - line)), *last = first;
    if (quote == NULL || quote < first || quote[-1] != ' ') return 0;
    for (const char *at = first; at < quote; at++) {
        if (*at != *first) continue;
        if (!is_prose(line, at, end)) return 0;
        last = at;
    }
    return has_columns(dialect, last + 1, quote);
}

typedef struct line_marks {
    mark_role role;   /* of the first */
    int is_prose;     /* the first that is not enclosed */
    int are_enclosed; /* all are */
} line_marks;

static line_marks inspect_line(const st_dialect *dialect, const char *line, const char *end, char mark, int has_numbers) {
    int has_enclosed = 0;
    const char *const bare = find_bare_mark(line, end, mark, has_numbers, &has_enclosed);
    if (bare == NULL) return (line_marks){.role = has_enclosed ? ENCLOSED : ABSENT, .are_enclosed = 1};
    line_marks found = {.role = SEPARATES, .is_prose = is_prose(line, bare, end)};
    if (has_enclosed)
        found.role = ENCLOSED;
    else if (!has_numbers && *line != '"' && (has_columns(dialect, line, bare) || precedes_columns(dialect, line, bare, end)))
        found.role = BESIDE_COLUMNS;
    return found;
}

st_punctuation st_punctuation_find(const st_dialect *dialect, const st_plain_text *text, char mark, int is_even, int has_numbers) {
    st_dialect unsplit = *dialect;
    st_first_lines lines;
    int counts[ROLES] = {0}, are_prose = 1, are_enclosed = 1;
    st_punctuation found = {0};
    st_first_lines_split(&unsplit, 0, ST_QUOTES_NONE, text, &lines);
    for (int i = 0; i < lines.count; i++) {
        const char *const line = lines.text + lines.records[i].start, *const end = line + lines.records[i].length;
        /* Comments say nothing about the records, and neither do the indented lines of a stack trace. */
        if (*line == '#' || (st_is_one_of(*line, " \t") && *line != lines.text[lines.records[0].start])) continue;
        const line_marks marks = inspect_line(dialect, line, end, mark, has_numbers);
        if (counts[ABSENT] + counts[SEPARATES] + counts[ENCLOSED] + counts[BESIDE_COLUMNS] == 0) {
            found.is_log = marks.role == ENCLOSED || has_columns(dialect, line, end);
            const int may_name_words = marks.role == ABSENT && memchr(line, ' ', (size_t)(end - line)) != NULL;
            if (!found.is_log && !may_name_words) return found;
        }
        counts[marks.role]++;
        are_prose &= marks.role != BESIDE_COLUMNS || marks.is_prose;
        are_enclosed &= marks.are_enclosed;
    }
    const int within = counts[ENCLOSED] + counts[BESIDE_COLUMNS];
    if (within == 0 || counts[SEPARATES] > (is_even ? 0 : within)) return (st_punctuation){0};
    found.is_punctuation = !is_even || are_prose;
    found.is_doubtful = is_even && !are_enclosed;
    return found;
}
