/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * detect_drawing.c - detects drawn tables, whose columns are marked by vertical bars, or by the gaps in a horizontal line (a "rule"):
 *
 *     | host | ms |      host | ms      host  ms      +------+----+
 *     |:-----|---:|     ------+----     ----  --      | host | ms |     or the same with box-drawing characters
 *
 * The drawing overrides the "guess", which is the dialect that ordinary detection found. Releases up to 0.8.0 had only the guess, which
 * counts the space outside an outer bar as a field, a box-drawing bar as a word, and a rule as a record. To stay compatible with them,
 * rules still use up record indices, and a position keeps selecting the guess's column if that column has numbers.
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

/*
 * Whether a position in the options selects a different column under `guess` than under `drawn`. If so, replaces the guess's notes about
 * the layout by notes that name both columns. Also returns 1, without a note, if options.show or options.by selects the last word.
 */
static int moves_positions(const st_delimited_options *options, const st_first_lines *lines, const st_dialect *drawn, int is_resolved,
                           st_dialect *guess) {
    static const char *const names[] = {"column", "show", "by"};
    const char *const lists[] = {options->column, options->show, options->by};
    int noted = -1, has_last_word = 0;
    for (int i = -1; i < guess->show_count + guess->by_count; i++) { /* -1 is the ranked column */
        const int option = (i >= 0) + (i >= guess->show_count);
        const int64_t stated = i < 0 ? drawn->column : drawn->columns[i];
        const int64_t taken = st_locate(lines, guess, i < 0 ? guess->column : guess->columns[i], drawn, stated);
        has_last_word |= i >= 0 && guess->columns[i] == -1; /* the last word may be only a part of the last drawn cell */
        if ((is_resolved && taken == stated) || option == noted || !st_has_position(lists[option])) continue;
        if (noted < 0) guess->note[0] = '\0', guess->cells = st_cell_rules_of(options);
        st_position_note(names[option], lines, drawn, taken, is_resolved ? stated : -1, guess);
        noted = option;
    }
    if (noted >= 0) st_number_marks_find(options, lines, guess); /* restores the notes on the number format, which were cleared above */
    return noted >= 0 || has_last_word;
}

/*
 * Whether the guess reads the ranked column successfully, so that existing scripts may depend on its result. Sets *texts as
 * st_finds_numbers does.
 */
static int is_guess_usable(const st_delimited_options *options, const st_first_lines *lines, const st_dialect *drawn,
                           const st_dialect *guess, int *texts) {
    const int rejects_text = st_cells_are_numbers(options->cells) && options->missing != ST_MISSING_ANY && options->null == NULL;
    const st_plain_field name = st_field_at(guess, lines, 0, guess->column);
    const int ranks_name = guess->first <= lines->records[0].start && st_cell_classify(&guess->cells, &name) == ST_LOOKS_NAME;
    if (st_finds_numbers(options, lines, guess, texts)) return !(ranks_name && rejects_text);
    /* A column between two bars that has only missing cells so far may have numbers later. */
    return *texts == 0 && guess->delimiter == '|' && guess->column > 0 && guess->column < drawn->bars;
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
    const size_t after_names = lines.after_first;
    find_rows(options, &text, &lines, &drawn);
    const st_status status = st_dialect_finish(options, file, &lines, NULL, &drawn);
    int guessed_texts = 0, texts = 0;
    const int had_numbers = guessed == ST_OK && is_guess_usable(options, &lines, &drawn, guess, &guessed_texts);
    text.next = had_numbers && guess->first <= drawn.first ? guess->first : after_names;
    const int ranked_names = had_numbers && guess->first <= lines.records[0].start && st_line_has_value(&drawn, &lines, 0);
    /*
     * Use the drawing unless the guess works and differs in one of these ways: a position selects another column, only the guess finds the
     * columns, or the guess has fewer text cells. For example, the guess reads "12 new" as the number 12, but the drawn cell is text.
     */
    if (status == ST_OK) st_finds_numbers(options, &lines, &drawn, &texts);
    if (!had_numbers || !(moves_positions(options, &lines, &drawn, status == ST_OK, guess) || status != ST_OK || texts > guessed_texts)) {
        drawn.names = memcpy(guess->names, names, sizeof names);
        *guess = drawn;
        guessed = status;
    }
    if (ranked_names && drawn.has_header && options->header == ST_HEADER_AUTO)
        st_dialect_note(guess, "line %lld was taken as the header; options.header no takes it as a record", (long long)drawn.table_line);
    for (st_plain_record line; st_plain_next(&words, &text, &line) == ST_PLAIN_RECORD && line.start < drawn.first;)
        guess->first_index += !options->is_series;
    if (guess->first > drawn.first) { /* the guess mistook rows of the table for a title or a header */
        guess->header = drawn.header;
        guess->header_length = drawn.header_length;
        guess->has_header = drawn.has_header;
    }
    guess->first = drawn.first;
    guess->first_line = drawn.first_line;
    guess->bars = drawn.bars;
    guess->has_rules = guess->is_padded = 1;
    *guessed_lines = lines;
    return guessed;
}
