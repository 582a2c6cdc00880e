/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * detect_drawing.c - detects drawn tables, whose columns are marked by vertical bars, or by the gaps in a horizontal line (a "rule"):
 *
 *     | host | ms |      host | ms      host  ms      +------+----+
 *     |:-----|---:|     ------+----     ----  --      | host | ms |     or the same with box-drawing characters
 *
 * The drawing overrides the "guess", which is the dialect that ordinary detection found. The result is that of the same table in CSV:
 * borders are no columns, and rules are no records.
 */
#include "delimited/first_lines.h"

static int count_bars(st_plain_field line) {
    int count = 0;
    for (size_t at = 0; at < line.length; at++) count += line.text[at] == '|' || st_is_box_bar(line.text + at);
    return count;
}

static int is_rule_line(st_plain_field line, int allows_gaps) {
    int run = 0, is_long = 0;
    st_trim_blanks(&line.text, &line.length);
    for (const char *at = line.text; at < line.text + line.length; at++) {
        const int is_box = at[0] == '\xe2' && (at[1] == '\x94' || at[1] == '\x95'); /* U+2500 to U+257F */
        if (!is_box && strchr(allows_gaps ? "-=:+| " : "-=:+|", *at) == NULL) return 0;
        if (run > 0 && at[0] == '+' && at[-1] == '+') return 0; /* a rule never has two + in a row, so this is data, such as "+++" */
        run = *at == ' ' || *at == '|' ? 0 : run + 1;
        is_long |= run >= (*line.text == '|' ? 2 : 3); /* a shorter run of dashes, as in "|-|-|", is a missing value */
        if (is_box) at += 2;
    }
    return is_long;
}

int st_is_drawing(const st_dialect *dialect, st_plain_field line) {
    if (is_rule_line(line, dialect->bars == 0)) return 1;
    size_t at = 0;
    while (at < line.length && strchr("(│ 0123456789", line.text[at]) != NULL) at++;
    if (at < 2 || at + 3 > line.length || memcmp(line.text + at - 1, " row", 4) != 0 || memchr(line.text, '|', line.length) != NULL)
        return 0;
    return count_bars(line) < dialect->bars || (line.text[0] == '(' && line.text[line.length - 1] == ')');
}

static int is_rule(const st_first_lines *lines, int at, int allows_gaps) {
    return at < lines->count && is_rule_line(st_line_at(lines, at), allows_gaps);
}

/*
 * Makes a column of each run of dashes in an ASCII rule such as "----  --". Returns 0 if there are fewer than two, or if any line has text
 * in a gap of the rule, which then only underlines the names and does not mark columns.
 */
static int split_at_gaps(const st_first_lines *lines, st_plain_field rule, int padding, st_alignment *alignment) {
    *alignment = (st_alignment){.padding = padding};
    if (rule.length > UINT16_MAX || st_count_words(rule.text, rule.length) > ST_ALIGNED_COLUMNS) return 0;
    for (uint16_t offset = 0, end = 0; offset < (uint16_t)rule.length; offset++) {
        if (st_is_blank(rule.text[offset])) continue;
        if (offset == 0 || offset > end) alignment->columns[alignment->count++] = (st_aligned_column){.gutter = end, .gutter_end = offset};
        end = (uint16_t)(offset + 1);
    }
    for (int at = 0; at < lines->count; at++) {
        const st_plain_field row = st_line_at(lines, at);
        for (size_t i = 0, offset = 0; i < row.length && offset < rule.length; offset += st_aligned_step(padding, row.text, row.length, &i))
            if (rule.text[offset] == ' ' && row.text[i] != ' ') return 0;
    }
    return alignment->count > 1;
}

/*
 * Sets the columns of `drawn` from the bars in line 1 or, if it has none, from the gaps in `rule`. Returns 0 if the rows do not fit: with
 * bars, most rows must have a bar too, and with gaps, no row may have text in a gap.
 */
static int split_columns(const st_first_lines *lines, st_plain_field rule, st_dialect *drawn) {
    st_plain_field names = st_line_at(lines, 0);
    int votes = 0, padding = 0;
    st_trim_blanks(&names.text, &names.length);
    drawn->bars = count_bars(names);
    if (drawn->bars == 0) {
        while (padding < ST_PAD_KINDS && !split_at_gaps(lines, rule, padding, &drawn->alignment)) padding++;
        return padding < ST_PAD_KINDS && st_is_ascii(rule.text, rule.length);
    }
    drawn->outer_bars = (*names.text == '|' && names.text[names.length - 1] == '|') || st_is_box_bar(names.text);
    if (memchr(names.text, '|', names.length) != NULL && st_is_ascii(rule.text, rule.length))
        drawn->delimiter = '|', drawn->quotes = ST_QUOTES_CSV, drawn->is_placed = 0;
    else
        drawn->alignment = (st_alignment){.count = drawn->bars + 1, .is_boxed = 1};
    for (int at = 0; at < lines->count; at++)
        if (!st_is_drawing(drawn, st_line_at(lines, at))) votes += count_bars(st_line_at(lines, at)) > 0 ? 1 : -1;
    return votes > 0 && drawn->alignment.count <= ST_ALIGNED_COLUMNS;
}

/*
 * Decides whether line 1 is a header, and removes the rules from `lines`. In a table of box-drawing characters, further lines above the
 * header's rule belong to the header, such as the column types that DuckDB prints.
 */
static void find_rows(const st_delimited_options *options, const st_plain_text *text, st_first_lines *lines, st_dialect *drawn) {
    enum { MAX_HEADER_LINES = 5 };
    int end = 1, kept = 1;
    while (end < MAX_HEADER_LINES && end < lines->count && !is_rule(lines, end, 0) && !st_line_has_value(drawn, lines, end)) end++;
    if (!drawn->alignment.is_boxed || !is_rule(lines, end, 0) || end + 1 == lines->count) end = is_rule(lines, 1, 1);
    /*
     * A rule below line 1 marks it as a header. If line 1 has numbers, that holds only in a table with bars that is not a grid, because a
     * grid has a rule below every row.
     */
    const int is_stated =
        end > 0 && (!st_line_has_value(drawn, lines, 0) || (drawn->bars > 0 && lines->count > 2 && !is_rule(lines, 3, 0)));
    st_header_find(options, lines, is_stated || st_columns_match_a_name(options, lines, drawn), drawn);
    if (drawn->has_header) st_first_lines_extend_header(drawn, text, end, lines);
    for (int at = 1; at < lines->count; at++)
        if (!st_is_drawing(drawn, st_line_at(lines, at))) lines->records[kept++] = lines->records[at];
    lines->count = kept;
}

/*
 * Looks for a rule among the leading lines. The table starts directly below the rule if that is a top border, and otherwise directly above
 * it. Reads the table into `lines` and `drawn`, or returns 0 if there is none. `guess` is NULL if ordinary detection failed.
 */
static int find_drawing(st_plain_text text, const st_dialect *guess, st_first_lines *lines, st_dialect *drawn) {
    st_first_lines_read(drawn, &text, lines);
    int at = 0;
    while (at < ST_MAX_TITLE_LINES && !is_rule(lines, at, 1)) at++;
    if (at == ST_MAX_TITLE_LINES || at + 1 == lines->count) return 0;
    const st_plain_field rule = st_line_at(lines, at);
    const int is_border = at == 0 || (count_bars(st_line_at(lines, at - 1)) == 0 && count_bars(st_line_at(lines, at + 1)) > 0);
    const int titles = at - !is_border, first = titles + is_border;
    /* If the guess found a table that starts earlier, this rule may only separate that table's rows from a total. */
    if (titles > 0 && guess != NULL && guess->header < lines->records[titles].start) return 0;
    text.next = lines->records[first].start;
    text.line = lines->records[first].line;
    if (titles > 0) st_dialect_note(drawn, ST_TABLE_START_NOTE, (long long)text.line);
    st_first_lines_read(drawn, &text, lines);
    drawn->is_placed = 1;
    return split_columns(lines, rule, drawn) && (titles == 0 || !st_line_has_value(drawn, lines, 0));
}

st_status st_drawing_try(const st_delimited_options *options, const char *file, st_plain_text text, st_status guessed,
                         st_first_lines *guessed_lines, st_dialect *guess) {
    st_first_lines lines;
    st_column_name names[ST_DIALECT_COLUMNS] = {""};
    const st_dialect words = {.delimiter = ' ', .line_end = guess->line_end, .comment = guess->comment, .names = names};
    st_dialect drawn = words;
    drawn.cells = st_cell_rules_of(options);
    /*
     * A rule that only underlines the header marks no columns, but must still be skipped. It needs more than three characters, because
     * "---" in a one-column list is a missing value.
     */
    const int is_underlined = guess->has_header && is_rule(guessed_lines, 1, 1) && guessed_lines->records[1].length > 3;
    guess->has_rules = is_underlined && (guess->delimiter == ' ' || guess->fields == 1);
    const int has_shape = strncmp(text.text + text.next, "shape: (", strlen("shape: (")) == 0; /* Polars prints this above a table */
    if (has_shape) st_plain_skip_line(&words, &text);
    const int is_csv = guessed == ST_OK && guess->delimiter != ' ' && guess->delimiter != '|' && guess->fields > 1 && !has_shape;
    if (is_csv || !find_drawing(text, guessed == ST_OK ? guess : NULL, &lines, &drawn)) return guessed;
    if (options->delimiter != ST_DELIMITER_AUTO && options->delimiter != drawn.delimiter) return guessed;
    find_rows(options, &text, &lines, &drawn);
    const st_status status = st_dialect_finish(options, file, &lines, NULL, &drawn);
    if (drawn.has_header && options->header == ST_HEADER_AUTO && st_line_has_value(&drawn, &lines, 0))
        st_dialect_note(&drawn, "line %lld was taken as the header; options.header no takes it as a record", (long long)drawn.table_line);

    drawn.names = memcpy(guess->names, names, sizeof names);
    drawn.has_rules = drawn.is_padded = 1;
    *guess = drawn;
    *guessed_lines = lines;
    return status;
}
