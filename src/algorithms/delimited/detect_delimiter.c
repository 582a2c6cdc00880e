/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* detect_delimiter.c - detects the delimiter from how evenly each candidate splits the first lines, and from the numbers that result. */
#include <string.h>

#include "delimited/durations.h"
#include "delimited/first_lines.h"
#include "delimited/unit_affixes.h"

/* The result of splitting the first lines at one candidate delimiter. */
typedef struct split_result {
    int64_t fields;     /* the number of fields in line 1 */
    int is_even;        /* all lines have as many fields as line 1, or all others have exactly one more, as in R's tables */
    int is_nearly_even; /* all lines but a few outliers have the same number of fields */
    int is_loose;       /* no line has more fields than line 1, and most lines have at least two */
    int is_common;      /* most lines contain the delimiter */
    int is_present;     /* at least one line contains the delimiter */
    int is_ruled_out;   /* many quoted fields do not end at the delimiter, as those of "a";"b" do not at a comma */
    int64_t numbers, cells;
    int64_t numbers_with_comma, texts_with_comma;
    int has_quoted_comma; /* at least one quoted field contains a comma */
} split_result;

/* Whether offset `at` is the end of the text, a line break, or one of the candidate delimiters: tab, comma, semicolon or bar. */
static int may_end_field(const char *text, size_t length, size_t at) {
    return at >= length || (text[at] != '\0' && strchr("\t,;|\r\n", text[at]) != NULL);
}

/* Given that line 1 has a tab: whether further lines exist and none of them has one. The tab is then part of a value, not a delimiter. */
OWN_FRAME int has_lone_tab(st_dialect *dialect, const st_plain_text *from) {
    st_first_lines lines;
    st_first_lines_split(dialect, 0, ST_QUOTES_NONE, from, &lines);
    for (int i = 1; i < lines.count; i++)
        if (memchr(lines.text + lines.records[i].start, '\t', lines.records[i].length) != NULL) return 0;
    return lines.count > 1;
}

/* Whether line 1 has a tab outside quoted fields. The delimiter is not known yet, so any candidate may precede or follow such a field. */
static int has_tab(const st_dialect *dialect, const st_plain_text *from) {
    const char *text = from->text;
    int begins = 1;
    for (size_t at = from->next; at < from->length && text[at] != dialect->line_end; at++) {
        if (begins && text[at] == '"') {
            const size_t close = st_closing_quote(text, from->length, at + 1);
            if (close < from->length && may_end_field(text, from->length, close + 1)) at = close;
        }
        if (text[at] == '\t') return 1;
        begins = may_end_field(text, from->length, at);
    }
    return 0;
}

static int looks_like_number(const st_dialect *dialect, const st_plain_field *field) {
    const int kind = st_cell_classify(&dialect->cells, field);
    return kind == ST_LOOKS_NUMBER || kind == ST_LOOKS_SIZE || kind == ST_LOOKS_MEASURED;
}

static void count_numbers(const st_dialect *dialect, const st_first_lines *lines, int at, split_result *found) {
    st_plain_fields fields = st_first_lines_fields(dialect, lines, at);
    st_plain_field field;
    while (fields.count < ST_FIRST_COLUMNS && st_plain_fields_next(&fields, &field)) {
        const int is_number = looks_like_number(dialect, &field);
        const int has_comma = memchr(field.text, ',', field.length) != NULL;
        found->numbers += is_number;
        found->cells++;
        found->numbers_with_comma += is_number && has_comma;
        found->texts_with_comma += !is_number && has_comma;
        found->has_quoted_comma |= field.is_quoted && has_comma;
    }
}

/*
 * Whether only a few of the first records have a quoting error. If so, the file is just damaged, whereas a wrong delimiter causes such an
 * error in most lines that have quotes.
 */
static int are_bad_quotes_few(const st_dialect *dialect, st_plain_text text) {
    int count = 0, bad = 0;
    for (st_plain_record record; count < ST_FIRST_RECORDS; count++) {
        const int found = st_plain_next(dialect, &text, &record);
        if (found == ST_PLAIN_END || found == ST_PLAIN_CUT) break;
        if (found == ST_PLAIN_RECORD) continue;
        bad++;
        st_plain_skip_line(dialect, &text);
    }
    return st_are_few(bad, count);
}

/*
 * Whether all lines but a few outliers have the same number of fields, at least two. Line 1 may be an outlier only if it contains a number.
 * Otherwise it is probably a header, which the real delimiter would split like the rows.
 */
static int is_nearly_even(const st_dialect *dialect, const st_first_lines *lines) {
    int frequency;
    split_result first = {0};
    const int64_t usual = st_first_lines_usual_count(dialect, lines, 0, &frequency);
    if (usual < 2 || !st_are_few(lines->count - frequency, lines->count)) return 0;
    /* Line 1 lacks the candidate but has a space. With "3 web" above "4 web,db", the delimiter of all lines is whitespace. */
    if (dialect->fields == 1 && memchr(lines->text + lines->records[0].start, ' ', lines->records[0].length) != NULL) return 0;
    count_numbers(dialect, lines, 0, &first);
    return usual == dialect->fields || first.numbers > 0;
}

OWN_FRAME split_result try_split(st_dialect *dialect, const st_plain_text *text, char delimiter) {
    st_first_lines lines;
    split_result found = {.fields = 1};
    int is_even = 1, is_loose = 1, is_short = 1; /* is_short: line 1 has one field fewer than all other lines */
    int several = 0;
    st_first_lines_split(dialect, delimiter, ST_QUOTES_CSV, text, &lines);
    const int has_bad_quote = lines.stopped == ST_PLAIN_OPEN_QUOTE || lines.stopped == ST_PLAIN_TEXT_AFTER_QUOTE;
    found.is_ruled_out = has_bad_quote && !are_bad_quotes_few(dialect, *text);
    /* Reading stopped at a damaged line. Read again in a mode that tolerates stray quotes, so that the later lines count too. */
    if (has_bad_quote && !found.is_ruled_out) st_first_lines_split(dialect, delimiter, ST_QUOTES_LINE, text, &lines);
    for (int i = 0; i < lines.count; i++) {
        const int64_t count = st_first_lines_width(dialect, &lines, i);
        if (i == 0) found.fields = count;
        several += count > 1;
        is_even = is_even && count == found.fields;
        is_loose = is_loose && (count <= found.fields || st_first_lines_filled(dialect, &lines, i) <= found.fields);
        is_short = is_short && (i == 0 || st_first_lines_filled(dialect, &lines, i) == found.fields + 1);
        count_numbers(dialect, &lines, i, &found);
    }
    found.is_present = several > 0;
    found.is_common = 2 * several > lines.count;
    if (found.is_ruled_out) return found;
    found.is_nearly_even = found.is_common && is_nearly_even(dialect, &lines);
    found.is_even = !has_bad_quote && found.fields > 1 && (is_even || (is_short && lines.count > 1));
    found.is_loose = found.fields > 1 && is_loose && found.is_common;
    return found;
}

/* Whether line 1 has unquoted commas, and none of them is between two digits. This holds for "name,price", but not for "ann 1,5". */
static int has_commas_between_names(const st_dialect *dialect, const st_plain_text *text) {
    const char *line = text->text + text->next, *const end = text->text + text->length;
    int count = 0, is_quoted = 0;
    for (const char *at = line; at < end && (is_quoted || *at != dialect->line_end); at++) {
        is_quoted ^= *at == '"';
        if (*at != ',' || is_quoted) continue;
        if (at > line && at[-1] >= '0' && at[-1] <= '9' && at + 1 < end && at[1] >= '0' && at[1] <= '9') return 0;
        count++;
    }
    return count > 0;
}

/* Whether each of the first lines has at least two whitespace-separated words. */
OWN_FRAME int have_several_words(st_dialect *dialect, const st_plain_text *text) {
    st_first_lines lines;
    st_first_lines_split(dialect, ' ', ST_QUOTES_NONE, text, &lines);
    for (int i = 0; i < lines.count; i++) {
        if (st_first_lines_width(dialect, &lines, i) < 2) return 0;
    }
    return lines.count > 0;
}

static int has_physical_unit(const char *text, size_t length) {
    char bare[ST_MEASURED_BYTES];
    uint64_t measure;
    const st_plain_field number = {.text = bare, .length = st_measure_take(text, length, bare, &measure)};
    return number.length > 0 && st_measure_is_physical(measure) && st_number_marks(&number, NULL) != ST_MARKS_NOT_A_NUMBER;
}

/* Whether each whole line is one value of the requested type, even if it has spaces or commas: "2024-01-05 10:00:00", "1 234" or "5 kg". */
OWN_FRAME int is_list_of_cells(st_dialect *dialect, const st_plain_text *text) {
    st_first_lines lines;
    int found = 0, missing = 0;
    st_first_lines_split(dialect, 0, ST_QUOTES_NONE, text, &lines);
    for (int i = 0; i < lines.count; i++) {
        const st_plain_field line = st_line_at(&lines, i);
        if (line.length > 1 && memcmp(line.text, "- ", 2) == 0) return 0; /* the dash may be a list bullet, and not a minus sign */
        const int kind = st_cell_kind(&dialect->cells, line);
        found += kind == ST_CELL_NUMBER || st_duration_has_words(line.text, line.length) || has_physical_unit(line.text, line.length);
        missing += kind == ST_CELL_MISSING;
    }
    return found > 0 && found + missing >= lines.count - 1; /* one line, such as a header, need not be a value */
}

/*
 * Whether the comma is the delimiter even though numbers may contain commas too. It must split the lines evenly, and there must be either a
 * quoted field with a comma, as in ann,"1,5", or a header such as name,price.
 */
static int is_comma_delimited(st_dialect *dialect, const st_plain_text *text) {
    const split_result found = try_split(dialect, text, ',');
    return found.is_even && (found.has_quoted_comma || has_commas_between_names(dialect, text));
}

/* Whether whitespace splits the lines evenly, or nearly so, into cells that are nearly all numbers, some with a comma, as in "1 2,5". */
static int are_fractions(st_dialect *dialect, const st_plain_text *text) {
    const split_result found = try_split(dialect, text, ' ');
    return (found.is_even || found.is_nearly_even) && st_are_few(found.cells - found.numbers, found.numbers_with_comma);
}

/* Whether the text is tab-delimited although line 1 has no tab, because that line is a truncated record with just a number. */
static int lacks_first_tab(st_dialect *dialect, const st_plain_text *text) {
    return memchr(text->text + text->next, '\t', text->length - text->next) != NULL && try_split(dialect, text, '\t').is_nearly_even;
}

/*
 * Returns whether `mark` is only punctuation, as st_punctuation_find does, except that the answer is no in two cases. A plain list of
 * numbers has no words to punctuate. And if a numeric column is selected, a doubtful case is left for st_whitespace_try to decide.
 */
static st_punctuation find_punctuation(const st_delimited_options *options, const st_plain_text *text, char mark, const split_result *split,
                                       const st_dialect *dialect) {
    const int has_numbers = st_cells_are_numbers(options->cells);
    if (!split->is_present || (has_numbers && options->column == NULL)) return (st_punctuation){0};
    const st_punctuation found = st_punctuation_find(dialect, text, mark, split->is_even, has_numbers);
    return has_numbers && found.is_doubtful ? (st_punctuation){0} : found;
}

static void note_unsplit(st_dialect *dialect, char mark) {
    st_dialect_note(dialect, "\"%c\" was taken as part of the values; options.delimiter %c splits lines at it", mark, mark);
}

/*
 * Returns the delimiter of lines that no candidate splits evenly, such as a table together with its preamble. That is the comma, unless the
 * quotes rule it out, and fit another delimiter.
 */
static char last_resort(st_dialect *dialect, const st_plain_text *text) {
    if (memchr(text->text + text->next, '"', text->length - text->next) == NULL || !try_split(dialect, text, ',').is_ruled_out) return ',';
    for (const char *other = ";|\t"; *other != '\0'; other++) {
        const split_result found = try_split(dialect, text, *other);
        if (found.is_present && !found.is_ruled_out) return *other;
    }
    return ',';
}

static char choose(const st_delimited_options *options, const st_plain_text *text, st_dialect *dialect) {
    static const char candidates[] = {',', ';', '|'};
    const int is_list = options->column == NULL;
    /*
     * If the options say that numbers contain commas, the comma is never the delimiter of a one-column list. In a table, it is only the
     * last resort, unless there is clear evidence for it.
     */
    const int is_in_numbers = options->decimal == ',' || options->thousands == ',';
    const int comma_in_numbers = is_in_numbers && !(!is_list && is_comma_delimited(dialect, text));
    split_result best = {0}, loose = {0};
    char chosen = 0, loosely = 0, doubted = 0;
    int is_split = 0, is_log = 0, is_doubtful = 0, has_comma = 0;
    if (has_tab(dialect, text) && !has_lone_tab(dialect, text)) return '\t';
    if (!is_list && lacks_first_tab(dialect, text)) return '\t';
    /* A first line such as "price, net" splits evenly with the numbers below it, and may still be the header of one column. */
    if (is_in_numbers && !comma_in_numbers && st_is_column_of_numbers(options, dialect, text)) return 0;
    for (size_t i = 0; i < sizeof candidates; i++) {
        if (comma_in_numbers && is_list && candidates[i] == ',') continue;
        const split_result found = try_split(dialect, text, candidates[i]);
        const st_punctuation punctuation = find_punctuation(options, text, candidates[i], &found, dialect);
        has_comma |= candidates[i] == ',' && found.is_present;
        is_log |= punctuation.is_punctuation && punctuation.is_log;
        if (punctuation.is_punctuation && punctuation.is_doubtful && doubted == 0) doubted = candidates[i];
        if (punctuation.is_punctuation) continue;
        /* Prefer this candidate to the comma if it leaves nearly all commas inside numbers, as ";" does in 7,5;ann;2021-03-04. */
        const int yields = chosen == ',' && (comma_in_numbers || st_are_few(found.texts_with_comma, found.numbers_with_comma));
        is_split |= found.fields > 1 && found.is_common && !(comma_in_numbers && candidates[i] == ',');
        const int competes = found.is_even || found.is_nearly_even || (found.is_loose && chosen != 0 && found.fields > best.fields);
        if (competes && (chosen == 0 || yields || found.numbers * best.cells > best.numbers * found.cells)) {
            best = found;
            chosen = candidates[i];
            is_doubtful = punctuation.is_doubtful;
        }
        if (found.is_loose && (loosely == 0 || found.fields > loose.fields)) {
            loose = found;
            loosely = candidates[i];
        }
    }
    /* In a list of dates such as "Mar 1, 2024", the comma is part of each value. */
    if (has_comma && is_list && options->cells == ST_CELLS_DATES && is_list_of_cells(dialect, text)) return 0;
    /* The commas may be decimal commas in whitespace-delimited numbers. A header such as "a,b" rules that out, even above "0 7, 100". */
    const int may_be_decimal = chosen == ',' && !comma_in_numbers && (is_list || !has_commas_between_names(dialect, text));
    if (may_be_decimal && options->thousands != ' ' && best.numbers < best.cells && are_fractions(dialect, text)) return ' ';
    if (chosen != 0 && !(comma_in_numbers && chosen == ',')) {
        if (is_doubtful) st_dialect_note(dialect, "fields were split at \"%c\"; options.delimiter blanks splits at whitespace", chosen);
        return chosen;
    }
    if (doubted != 0) note_unsplit(dialect, doubted);
    if (is_log && !is_split) return ' ';
    const int may_be_blanks = !is_split && !(is_list && is_list_of_cells(dialect, text));
    if (may_be_blanks && options->thousands != ' ' && have_several_words(dialect, text)) return ' ';
    if (comma_in_numbers && !is_list && !is_split && st_is_column_of_numbers(options, dialect, text)) return 0;
    if (chosen != 0) return chosen;
    if (loosely != 0) return loosely;
    return comma_in_numbers && is_list ? 0 : last_resort(dialect, text);
}

/* ---- Files with irregular lines ---- */

/*
 * Whether line `at` has several fields, and uses commas as in 7,5;Doe, Jo. At least one number must contain a comma, and in a text field a
 * space must follow the first comma.
 */
static int has_decimal_commas(const st_dialect *dialect, const st_first_lines *lines, int at) {
    st_plain_fields fields = st_first_lines_fields(dialect, lines, at);
    st_plain_field field;
    int has_number = 0;
    while (fields.count < ST_FIRST_COLUMNS && st_plain_fields_next(&fields, &field)) {
        const char *const comma = memchr(field.text, ',', field.length);
        if (comma == NULL || (comma + 1 < field.text + field.length && comma[1] == ' ')) continue;
        if (!looks_like_number(dialect, &field)) return 0;
        has_number = 1;
    }
    return has_number && fields.count > 1;
}

/* Whether splitting at `delimiter` gives most lines the same number of fields, and gives most lines numbers with decimal commas. */
OWN_FRAME int keeps_numbers_intact(st_dialect *dialect, const st_plain_text *text, char delimiter) {
    st_first_lines lines;
    int frequency, votes = 0;
    if (memchr(text->text + text->next, delimiter, text->length - text->next) == NULL) return 0;
    st_first_lines_split(dialect, delimiter, ST_QUOTES_LINE, text, &lines);
    st_first_lines_usual_count(dialect, &lines, 0, &frequency);
    for (int at = 0; at < lines.count; at++) votes += has_decimal_commas(dialect, &lines, at);
    return 2 * votes > lines.count && 2 * frequency > lines.count;
}

/*
 * Returns the delimiter to use after the comma was chosen. Decimal commas can split a file more evenly than its real delimiter does, so
 * that "30,75;ann" would be read as 30. Another delimiter therefore wins if it keeps such numbers intact in most lines, unless a header or
 * a quoted field shows that commas delimit. Adds a note in both of these cases.
 */
static char reconsider_comma(const st_plain_text *text, st_dialect *dialect) {
    for (const char *other = "\t;|"; *other != '\0'; other++) {
        if (!keeps_numbers_intact(dialect, text, *other)) continue;
        if (!is_comma_delimited(dialect, text)) {
            st_note_commas_in_numbers(dialect);
            return *other;
        }
        st_note_split_at_commas(dialect);
        break;
    }
    return ',';
}

/*
 * Whether the text may be a one-column list of keys such as "red;blue", whose ";" or "|" is not a delimiter. That is assumed if the options
 * only group by column 1, no line has a comma, and splitting at `delimiter` gives uneven lines, such as one with more fields than line 1.
 */
static int may_be_list_of_keys(const st_delimited_options *options, const st_plain_text *text, char delimiter, st_dialect *dialect) {
    const int counts_first_column = options->column == NULL && options->by != NULL && strcmp(options->by, "1") == 0;
    if (!counts_first_column || options->missing == ST_MISSING_ANY || (delimiter != ';' && delimiter != '|')) return 0;
    const split_result found = try_split(dialect, text, delimiter);
    return !found.is_even && !found.is_loose && !try_split(dialect, text, ',').is_present;
}

static char detect(const st_delimited_options *options, const st_plain_text *text, st_dialect *dialect) {
    const char chosen = choose(options, text, dialect);
    if (chosen == ',' && options->decimal != '.') return reconsider_comma(text, dialect);
    if (!may_be_list_of_keys(options, text, chosen, dialect)) return chosen;
    note_unsplit(dialect, chosen);
    return ',';
}

void st_separator_find(const st_delimited_options *options, const st_plain_text *text, st_dialect *dialect) {
    const char delimiter = options->delimiter != ST_DELIMITER_AUTO ? (char)options->delimiter : detect(options, text, dialect);
    dialect->delimiter = delimiter;
    dialect->quotes = delimiter == '\t' ? ST_QUOTES_TSV : ST_QUOTES_CSV;
    if (delimiter != ' ') return;
    /* In whitespace-delimited text, quotes count only if line 1 starts with one, as in R's tables. Otherwise they are ordinary text. */
    st_plain_text copy = *text;
    st_plain_record record;
    dialect->quotes = ST_QUOTES_NONE;
    const int found = st_plain_next(dialect, &copy, &record);
    if (found == ST_PLAIN_RECORD && text->text[record.start] == '"') dialect->quotes = ST_QUOTES_LINE;
}
