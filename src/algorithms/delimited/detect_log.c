/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* detect_log.c - decides between a table and a structured log, and detects the format of a log's numbers. */
#include "delimited/detect_log.h"

#include <stdio.h>
#include <string.h>

#include "base/fail.h"
#include "base/show_text.h"
#include "delimited/first_lines.h"
#include "io/unsupported_formats.h"

enum { SAMPLE_BYTES = 64 };

/* The result of parsing the start of a text in one log format. A record is a line that parses in that format. */
typedef struct log_sample {
    int32_t format;
    int lines, records; /* the number of lines, capped at ST_FIRST_RECORDS, and the number of records among these */
    int allows_prefixes;
    int plain, prefixed; /* the number of records without and with text before their JSON object, among all lines that were read */
    int first_prefix;    /* the number of words before the object in the first prefixed record */
    int64_t first_line;  /* the line number of the first record */
    st_log_set seen;
    st_log_keys keys;
    int listed; /* the number of records whose keys were added to `keys` */
    /* The first values of the last requested field, normally the ranked one. Each is stored as a line, for st_number_marks_find. */
    st_first_lines samples;
    char sample_text[ST_FIRST_RECORDS * SAMPLE_BYTES + ST_CELL_SLACK];
} log_sample;

static int has_mostly_records(const log_sample *found) { return 2 * found->records > found->lines; }

static int is_position(const char *name, size_t length) { return strspn(name, "-0123456789") >= length; }

/* Adds a requested field to `log`. Returns 0 if the name is really a position or is too long, or if there are too many fields. */
static int add_name(st_log *log, const char *name, size_t length) {
    st_trim_blanks(&name, &length);
    if (is_position(name, length) || length > ST_LOG_MAX_NAME || log->fields.count == ST_LOG_MAX_FIELDS) return 0;
    st_log_fields_add(&log->fields, name, length);
    return 1;
}

static int add_list(st_log *log, const char *list) {
    for (size_t length; list != NULL; list = list[length] == ',' ? list + length + 1 : NULL)
        if (!add_name(log, list, length = strcspn(list, ","))) return 0;
    return 1;
}

/* Adds the fields that the options select to `log`. Returns 0 if they select any by position, or lack a field that is needed. */
static int read_names(const st_delimited_options *options, st_log *log, int32_t *show_count) {
    log->fields.reads_sizes = options->cells == ST_CELLS_UNITS;
    if (!add_list(log, options->show)) return 0;
    *show_count = log->fields.count;
    if (!add_list(log, options->by)) return 0;
    if (options->column == NULL) return options->cells == ST_CELLS_NONE && log->fields.count > 0;
    return add_name(log, options->column, strlen(options->column));
}

static void add_sample(log_sample *found, const st_log_value *value) {
    st_first_lines *const samples = &found->samples;
    if (value->kind < ST_LOG_BARE || value->length > SAMPLE_BYTES || samples->count == ST_FIRST_RECORDS) return;
    const size_t start = (size_t)samples->count * SAMPLE_BYTES;
    samples->records[samples->count++] =
        (st_plain_record){.start = start, .length = st_log_unescape(value->text, value->length, found->sample_text + start)};
}

static int count_words(const char *at, const char *end) {
    int count = 0;
    for (; at < end; at++) count += (unsigned char)*at > ' ' && (at + 1 == end || (unsigned char)at[1] <= ' ');
    return count;
}

/*
 * Parses one line in found->format, adds what it contains to `found`, and returns whether it is a record. Prose or a table's cell can
 * contain a key=value pair too, so a logfmt line counts only if it has at least two pairs, or a requested field.
 */
static int read_line(const st_log *log, const char *at, const char *end, log_sample *found) {
    st_log_value values[ST_LOG_MAX_FIELDS] = {0};
    st_json_shape shape;
    st_log_keys keys = found->keys, *const wanted = found->listed < ST_FIRST_RECORDS ? &keys : NULL;
    st_log_set seen = 0;
    shape.count = shape.misses = 0;
    const int is_json = found->format == ST_TEXT_FORMAT_JSON_LINES;
    const char *const object = found->allows_prefixes ? st_json_skip_prefix(at, end) : at;
    const int count = is_json      ? st_json_line_read(&log->fields, object, end, &shape, wanted, values)
                      : *at == '{' ? 0
                                   : st_logfmt_line_read(&log->fields, at, end, wanted, values);
    for (int i = 0; count > 0 && i < log->fields.count; i++) seen |= (st_log_set)(values[i].kind != ST_LOG_ABSENT) << i;
    if (count < (is_json || seen != 0 ? 1 : 2)) return 0;
    found->plain += object == at;
    if (object != at && found->prefixed++ == 0) found->first_prefix = count_words(at, object);
    found->seen |= seen;
    found->keys = keys;
    found->listed += wanted != NULL;
    if (log->fields.count > 0) add_sample(found, &values[log->fields.count - 1]);
    return 1;
}

/* Parses the first lines. With reads_all, continues until every requested field has occurred and found->samples is full. */
static void read_lines(const st_log *log, const st_dialect *lines, st_plain_text text, int reads_all, log_sample *found) {
    st_plain_record line;
    found->samples.text = found->sample_text;
    while (st_plain_next(lines, &text, &line) == ST_PLAIN_RECORD) {
        const char *const end = text.text + line.start + line.length;
        const int is_record = read_line(log, st_log_line_start(text.text + line.start, end), end, found);
        if (is_record && found->first_line == 0) found->first_line = line.line;
        if (found->lines < ST_FIRST_RECORDS) {
            found->lines++;
            found->records += is_record;
        } else if (!reads_all || (found->samples.count == ST_FIRST_RECORDS && __builtin_popcountll(found->seen) == log->fields.count)) {
            return;
        }
    }
}

/*
 * Parses the start of the text in `format`. If JSON lines with a prefix are outnumbered by those without one, the former are probably
 * messages that quote an object, so the text is parsed again with prefixes disallowed.
 */
static void sample_log(const st_log *log, const st_dialect *lines, st_plain_text text, int32_t format, int reads_all, log_sample *found) {
    *found = (log_sample){.format = format, .allows_prefixes = log->has_prefixes && format == ST_TEXT_FORMAT_JSON_LINES};
    read_lines(log, lines, text, reads_all, found);
    if (found->prefixed == 0 || found->prefixed >= found->plain) return;
    *found = (log_sample){.format = format};
    read_lines(log, lines, text, reads_all, found);
}

/*
 * Chooses between JSON Lines and logfmt, and leaves the winner's result in `found`. The format that finds more of the requested fields
 * wins. Ties are broken by the number of sampled values, and then by the number of records.
 */
static void choose_format(const st_log *log, const st_dialect *lines, const st_plain_text *text, int reads_all, log_sample *found) {
    sample_log(log, lines, *text, ST_TEXT_FORMAT_JSON_LINES, reads_all, found);
    const int fields = __builtin_popcountll(found->seen), samples = found->samples.count, records = found->records;
    /* The text before a JSON object may be logfmt, as in: level=info data={"a":1}. logfmt then wins a tie in fields and values. */
    const int is_prefixed = found->prefixed > 0;
    if (has_mostly_records(found) && fields > 0 && !is_prefixed) return;
    sample_log(log, lines, *text, ST_TEXT_FORMAT_LOGFMT, reads_all, found);
    const int more_fields = __builtin_popcountll(found->seen) - fields, more_samples = found->samples.count - samples;
    const int lead = more_fields != 0 ? more_fields : more_samples != 0 ? more_samples : found->records - records;
    const int wins_tie = is_prefixed && fields > 0 && more_fields == 0 && more_samples == 0;
    if (lead <= 0 && !wins_tie) sample_log(log, lines, *text, ST_TEXT_FORMAT_JSON_LINES, reads_all, found);
}

/* Fills in the dialect of a log, in which each line counts as a single field, and sets log->required and log->has_prefixes. */
static void describe(const st_delimited_options *options, const log_sample *found, int32_t show_count, st_log *log, st_dialect *dialect) {
    const int text_count = log->fields.count - (options->column != NULL);
    log->has_prefixes = found->prefixed > 0;
    dialect->format = found->format;
    dialect->fields = dialect->record_fields = 1;
    dialect->show_count = show_count;
    dialect->by_count = text_count - show_count;
    dialect->cells = st_cell_rules_of(options);
    for (int i = 0; i < log->fields.count; i++) {
        const char *const name = log->fields.names[i];
        const int is_path = i < text_count && (found->seen >> i & 1) == 0 && strcmp(name, "file") == 0;
        st_show_text(i < text_count ? dialect->names[i] : dialect->column_name, ST_DIALECT_NAME_BYTES, name, strlen(name));
        if (is_path) dialect->columns[i] = ST_COLUMN_FILE;
        log->required |= (st_log_set)!is_path << i;
    }
    st_number_marks_find(options, &found->samples, dialect);
    if (!st_cells_are_numbers(options->cells)) dialect->cells.cells = options->cells;
}

st_status st_log_check_fields(const st_log *log, const st_dialect *dialect, const char *file, st_log_set seen) {
    if ((log->required & ~seen) == 0) return ST_OK;
    const int field = 63 - __builtin_clzll(log->required & ~seen), text_count = dialect->show_count + dialect->by_count;
    const char *option = "column", *name = dialect->column_name;
    if (field < text_count) {
        option = field < dialect->show_count ? "show" : "by";
        name = dialect->names[field];
    }
    return st_fail(ST_E_ARGUMENT, "options.%s: %s has no record with the field \"%s\"; its first records have: %s", option, file, name,
                   log->keys.list);
}

st_status st_log_ask_for_names(const st_log *log, int32_t format, const char *file) {
    return st_fail(ST_E_ARGUMENT, "options.column: %s is %s; name its fields, as in options.column NAME; its first records have: %s", file,
                   format == ST_TEXT_FORMAT_LOGFMT ? "a logfmt file" : "a file of JSON lines", log->keys.list);
}

/*
 * Whether a text that could not be read as a table is probably a log. `dialect` is what table detection found before it failed, and `kind`
 * is the result of st_records_kind, which judges the start of the text.
 */
static int is_likely_log(const log_sample *found, int kind, const st_dialect *dialect) {
    /* A JSON array may also have one object on each line, but most of those lines end in a comma, and so are not valid records. */
    if (kind == ST_RECORDS_JSON) return has_mostly_records(found);
    if (kind != ST_RECORDS_TABLE || found->seen != 0) return 1;
    /*
     * The cells of a delimited table may hold key=value pairs, so such a table is not taken for logfmt. Commas indicate a table only if
     * there is a header, because a log may have them in its timestamps, as in 10:00:01,523.
     */
    const int has_cells = dialect->delimiter == ',' ? dialect->has_header : dialect->delimiter != ' ';
    return has_mostly_records(found) && !(has_cells && found->format == ST_TEXT_FORMAT_LOGFMT);
}

/*
 * Whether lines that end in a JSON object are really the rows of a table with a JSON column, such as "id payload" above: 7 {"a":1}. That
 * needs a header above the first object. With whitespace, the header must end at the object's column, or the ranked column must precede it.
 */
static int has_json_column(const st_delimited_options *options, const log_sample *found, int is_table, const st_dialect *dialect) {
    if (found->prefixed == 0 || !dialect->has_header || found->first_line <= dialect->table_line) return 0;
    if (dialect->delimiter != ' ') return is_table || dialect->delimiter == '\t' || found->seen == 0;
    return is_table && (dialect->fields <= found->first_prefix + 1 || (options->column != NULL && dialect->column < found->first_prefix));
}

/*
 * Whether line 1 and most of the first lines are JSON records, and some have a requested field. The text is then a log, even if it could
 * also be read as a table.
 */
OWN_FRAME int is_clearly_json(const st_delimited_options *options, const char *content, size_t length, int is_whole, st_log *log) {
    const st_dialect lines = {.line_end = '\n'};
    const st_plain_text text = {.text = content, .length = length, .is_whole = is_whole, .line = 1};
    log_sample found;
    int32_t show_count;
    *log = (st_log){.has_prefixes = 1};
    if (options->delimiter != ST_DELIMITER_AUTO || options->header == ST_HEADER_YES || options->skip_lines != 0 || options->comment != NULL)
        return 0;
    if (!read_names(options, log, &show_count)) return 0;
    sample_log(log, &lines, text, ST_TEXT_FORMAT_JSON_LINES, 0, &found);
    return found.first_line == 1 && has_mostly_records(&found) && found.seen != 0;
}

/* Decides whether the text is a log or a table. `table` is the status of st_dialect_find, and is returned if the text is not a log. */
OWN_FRAME st_status find_log(const st_delimited_options *options, const char *file, const char *content, size_t length, int is_whole,
                             int64_t line, int is_json, st_status table, st_dialect *dialect, st_log *log) {
    const char *const line_end = memchr(content, '\n', length);
    const int is_table = table == ST_OK && !is_json, kind = st_records_kind(content, length);
    memset(log, 0, sizeof *log);
    /* dialect->line_end is still 0 if st_dialect_find rejected an option. */
    if (table == ST_E_STATE || dialect->line_end == 0 || options->delimiter != ST_DELIMITER_AUTO || options->header == ST_HEADER_YES)
        return table;
    st_dialect lines = {.line_end = line_end != NULL ? '\n' : dialect->line_end, .comment = options->comment, .names = dialect->names};
    st_plain_text text = {.text = content, .length = length, .is_whole = is_whole, .line = line};
    for (int64_t i = 0; i < options->skip_lines && st_plain_skip_line(&lines, &text); i++) continue;
    log_sample found;
    int32_t show_count = 0;
    const int has_names = read_names(options, log, &show_count);
    if (is_table && !has_names) {
        sample_log(log, &lines, text, ST_TEXT_FORMAT_JSON_LINES, 0, &found);
        log->is_unnamed_json = has_mostly_records(&found);
        log->keys = found.keys;
        return table;
    }
    if (is_table && dialect->delimiter != ' ' && kind == ST_RECORDS_TABLE) return table;
    log->has_prefixes = has_names || (options->column == NULL && options->by == NULL && options->show == NULL);
    choose_format(log, &lines, &text, !is_table, &found);
    if (!is_json && has_json_column(options, &found, is_table, dialect)) return table;
    const int is_log = is_json || (is_table ? has_mostly_records(&found) && found.seen != 0 : is_likely_log(&found, kind, dialect));
    if (!is_log) return table;
    if (found.lines == 0 && !is_whole) return st_fail(ST_E_STATE, "%s: line 1 does not end in the text read so far", file);
    if (is_table) choose_format(log, &lines, &text, 1, &found);
    log->keys = found.keys;
    if (!has_names) return st_log_ask_for_names(log, found.format, file);
    if (found.samples.count == 0 && !is_whole && length < ST_MAX_READ_AHEAD)
        return st_fail(ST_E_STATE, "%s: no record has the field in the text read so far", file);
    *dialect = lines;
    dialect->first = text.next;
    dialect->first_line = dialect->table_line = text.line;
    describe(options, &found, show_count, log, dialect);
    /*
     * A missing field is normally reported only at the end of the file. But a name with a comma is usually a list of names, and a caller
     * that first tries it as a single name needs to know now that there is no such field.
     */
    const int is_list = options->column != NULL && strchr(options->column, ',') != NULL;
    return (is_whole || is_list) && !options->is_part ? st_log_check_fields(log, dialect, file, found.seen) : ST_OK;
}

st_status st_log_or_dialect_find(const st_delimited_options *options, const char *file, const char *content, size_t length, int is_whole,
                                 int64_t line, st_column_name names[ST_DIALECT_COLUMNS], st_dialect *dialect, st_log *log) {
    /*
     * On long JSON lines, table detection can take longer than reading the whole file. So for a text that is clearly JSON, st_dialect_find
     * gets only line 1, which is enough for it to validate the options.
     */
    const char *const line_end = memchr(content, '\n', length);
    const int is_json = line_end != NULL && is_clearly_json(options, content, length, is_whole, log);
    const st_status table = st_dialect_find(options, file, content, is_json ? (size_t)(line_end + 1 - content) : length,
                                            is_json || is_whole, line, names, dialect);
    return find_log(options, file, content, length, is_whole, line, is_json, table, dialect, log);
}
