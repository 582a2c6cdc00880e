/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * detect_punctuation.c - detects that a candidate delimiter is only punctuation in whitespace-delimited lines, such as those of a log.
 *
 * That a character splits the lines evenly proves little, because the lines of a log repeat one pattern. The evidence is instead the first
 * occurrence of the character (the "mark") in each line, which is given a mark_role. In the following lines the comma cannot end a field,
 * because a CSV writer would have quoted that field:
 *
 *     192.0.2.7 "GET /" "Mozilla (KHTML, like Gecko)"    ENCLOSED: it is inside quotes or brackets that open after the first word
 *     12:00:00,123 INFO started                          ENCLOSED: it is inside a time
 *
 * It is weaker evidence if the text that would be one field already looks like a whole log entry:
 *
 *     Jun 14 15:16:01 web1 sshd: failed, retrying        BESIDE_COLUMNS: it follows a timestamp or an IP address, and more words
 *     192.0.2.7, 10.0.0.1 - - [07/Feb/2024] "GET /"      BESIDE_COLUMNS: it is in a list, and such words and a quote follow the list
 *     Jun 14 15:16:01 2024,web1,failed                   SEPARATES: the words before it are just one date, so it is a delimiter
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

/*
 * Whether the text looks like several columns of a log, such as "Jun 14 15:16:01 web1 sshd". It must have at least MIN_WORDS words, one
 * of which looks like a timestamp or an IP address, and must not be just one long date.
 */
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

/* Returns the quote or bracket that closes the one at `at`, or NULL. A backslash escapes the next character, as in Apache's logs. */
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
 * Whether `mark` is the decimal comma of a time, as in "12:00:00,123 INFO". It more likely separates two fields in these cases:
 * - The time has no seconds: "12:00,200 OK".
 * - The number of digits after the mark is not a multiple of three: "12:00:00,5 kg".
 * - The line ends after those digits: "12:00:00,123".
 */
static int is_within_value(const char *line, const char *mark, const char *end) {
    const char *start = mark, *stop = mark + 1;
    double seconds;
    while (start > line && st_is_one_of(start[-1], "0123456789:")) start--;
    while (start < mark && (*start == ':' || mark - start > (ptrdiff_t)strlen("hh:mm:ss"))) start++;
    while (stop < end && st_is_digit(*stop)) stop++;
    if (mark - start < (ptrdiff_t)strlen("h:mm:ss") || stop == mark + 1 || (stop - mark - 1) % 3 != 0 || stop == end) return 0;
    /* A UTC offset may follow, as in +0100 or -07:00. The colon tells a negative one from a phone number such as 555-1234. */
    const int has_offset = end - stop > 3 && (*stop == '+' || (*stop == '-' && stop[3] == ':'));
    const int ends_value =
        has_offset || st_is_one_of(*stop, " ])Z;|") || (st_is_one_of(*stop, ":-") && stop + 1 < end && !st_is_digit(stop[1]));
    return ends_value && memchr(start, ':', 3) != NULL && st_duration_read(start, (size_t)(stop - start), ',', 0, &seconds);
}

/* Whether a mark is written as in a sentence: directly after a word, and before a space. */
static int is_prose(const char *line, const char *mark, const char *end) {
    return mark > line && mark[-1] != ' ' && mark + 1 < end && mark[1] == ' ';
}

/* Whether an opening quote or bracket may follow `c`. Besides a space, that is +, which IIS writes for a space, or the = of key="value". */
static int may_precede_opening(char c) { return c == ' ' || c == '+' || c == '='; }

/*
 * Returns the first `mark` in a line that is not inside quotes, brackets or a time, or NULL if there is none. Times are not checked if
 * has_numbers is set. Sets *has_enclosed if it skipped any enclosed mark.
 */
static const char *find_bare_mark(const char *line, const char *end, char mark, int has_numbers, int *has_enclosed) {
    const char *const space = memchr(line, ' ', (size_t)(end - line));
    const char *enclosed_to = line, *at = line;
    if (line < end && *line == '"') at += st_closing_quote(line, (size_t)(end - line), 1); /* a quoted CSV field */
    for (int can_close = 1; at < end; at++) {
        if (can_close && at > enclosed_to && may_precede_opening(at[-1]) && st_is_one_of(*at, opening) && space != NULL && at > space) {
            const char *const closing = find_closing(at, end);
            can_close = closing != NULL; /* give up after one failed search, since repeating it would take quadratic time */
            if (can_close) enclosed_to = closing;
        }
        if (*at != mark) continue;
        if (at >= enclosed_to && (has_numbers || !is_within_value(line, at, end))) return at;
        *has_enclosed = 1;
    }
    return NULL;
}

/*
 * Whether the marks from `first` up to the line's first quote only punctuate a list, and several log columns follow between the list and
 * that quote. An example is the list of proxies in: 192.0.2.7, 10.0.0.1 - - [07/Feb/2024] "GET /".
 */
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
    mark_role role;   /* the role of the line's first mark */
    int is_prose;     /* the first mark that is not enclosed is written as in a sentence; see is_prose() */
    int are_enclosed; /* the line has no mark that is not enclosed */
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
        /* Skip comments, and lines that are indented unlike line 1, such as those of a stack trace. They do not show the record format. */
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
