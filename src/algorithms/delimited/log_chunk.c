/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* log_chunk.c - turns the lines of a structured log into numbers, and keeps the values of their text fields. */
#include "delimited/log_chunk.h"

#include <string.h>

#include "base/memory.h"
#include "delimited/quoted_records.h"

enum { LINES_AT_ONCE = 1024, MAX_ESCAPED_NUMBER = 256 };

st_status st_log_chunk_find_lines(st_text_chunk *chunk, const st_record_rules *rules, size_t end) {
    const char *const text = chunk->text, *at = text + chunk->start;
    st_scan *const scan = &chunk->scan;
    for (; scan->end_count <= ST_CHUNK_RECORDS && (at = memchr(at, scan->line_end, (size_t)(text + end - at))) != NULL; at++) {
        const st_status status = scan->end_count % LINES_AT_ONCE == 1 ? st_text_chunk_reserve(chunk, rules, LINES_AT_ONCE) : ST_OK;
        if (status != ST_OK) return status;
        scan->ends[scan->end_count++] = (uint32_t)scan->mark_count;
        scan->marks[scan->mark_count++] = (uint32_t)(at - text);
    }
    return ST_OK;
}

st_log_value st_log_chunk_value(const st_text_chunk *chunk, const st_record_rules *rules, int64_t at, int32_t which) {
    const int count = rules->log->fields.count;
    const st_log_value value = ((const st_log_value *)chunk->log.values)[at * count + (which == ST_TEXT_NUMBER ? count - 1 : which)];
    return value.kind >= ST_LOG_BARE ? value : (st_log_value){.text = "", .kind = value.kind};
}

/* Parses the numeric field into the next element of the column, and returns ST_CELL_*. `at` is the record's offset. */
static int read_number(st_text_chunk *chunk, const st_record_rules *rules, const st_log_value *field, size_t at) {
    const st_dialect *const dialect = rules->dialect;
    const st_cell_rules *const cells = &dialect->cells;
    const st_cell_rules json = {.cells = ST_CELLS_NUMBERS, .decimal = '.', .nan_is_missing = cells->nan_is_missing};
    double *const value = &chunk->column.values[chunk->column.count];
    uint32_t *const rest = &chunk->column.rests[chunk->column.count];
    char copy[MAX_ESCAPED_NUMBER + ST_CELL_SLACK];
    const char *cell = field->text;
    size_t length = field->length;
    *value = 0;
    *rest = 0;
    if (cells->cells == ST_CELLS_NONE) return ST_CELL_NUMBER;
    if (field->kind < ST_LOG_BARE || length == 0) return ST_CELL_MISSING;
    if (field->kind == ST_LOG_ESCAPED && length <= MAX_ESCAPED_NUMBER) {
        length = st_log_unescape(cell, length, copy);
        memset(copy + length, 0, ST_CELL_SLACK);
        cell = copy;
    }
    /* An unquoted JSON number always uses a decimal point, even if the numbers inside strings use a decimal comma. */
    const int is_json_number = field->kind == ST_LOG_BARE && dialect->format == ST_TEXT_FORMAT_JSON_LINES && cells->cells != ST_CELLS_DATES;
    const int kind =
        cells->cells == ST_CELLS_TEXT ? ST_CELL_NUMBER : st_cell_read(is_json_number ? &json : cells, cell, length, value, rest);
    if (rules->nulls.count > 0 && st_nulls_have(&rules->nulls, cell, length, kind, *value, *rest)) return ST_CELL_MISSING;
    if (kind != ST_CELL_NUMBER || cells->cells == ST_CELLS_TEXT) return kind;
    if (chunk->counts_units) st_unit_counts_add_cell(&chunk->units, dialect, cell, length, *value);
    if (chunk->inspects_all || st_is_extreme(*value)) st_text_chunk_inspect(chunk, cell, length, *value, at, 0);
    return (chunk->doubts.set & ST_DOUBTS_REFUSED) != 0 ? ST_CELL_AMBIGUOUS : kind;
}

/* Appends the number of a parsed log record to the column, or counts it as missing. Returns 0 after recording an error in the chunk. */
static int take_record(st_text_chunk *chunk, const st_record_rules *rules, size_t row, const st_log_value *values, size_t at) {
    const st_dialect *const dialect = rules->dialect;
    const int count = rules->log->fields.count;
    const st_log_value *const field = &values[count - 1];
    st_log_set seen = 0;
    for (int i = 0; i < count; i++) seen |= (st_log_set)(values[i].kind != ST_LOG_ABSENT) << i;
    chunk->log.seen |= seen;
    const int kind = read_number(chunk, rules, field, at);
    if (kind != ST_CELL_NUMBER) {
        const size_t cell_at = field->kind != ST_LOG_ABSENT ? (size_t)(field->text - (const char *)chunk->text) : at;
        return st_text_chunk_reject(chunk, rules, row, kind, at, cell_at, field->length);
    }
    int lacks_key = 0;
    for (int i = dialect->show_count; i < dialect->show_count + dialect->by_count; i++)
        lacks_key |= values[i].kind < ST_LOG_BARE && dialect->columns[i] != ST_COLUMN_FILE;
    chunk->log.without_key += lacks_key;
    st_column_append(&chunk->column, row);
    return 1;
}

/* Whether an unquoted value reaches the end of the file, with no line break after it. It may be truncated: 12 may be the start of 1234. */
static int ends_in_field(const st_text_chunk *chunk, const st_record_rules *rules, const st_log_value *values) {
    for (int i = 0; i < rules->log->fields.count; i++)
        if (values[i].kind == ST_LOG_BARE && values[i].text + values[i].length == (const char *)chunk->text + chunk->length) return 1;
    return 0;
}

st_status st_log_chunk_read(st_text_chunk *chunk, const st_record_rules *rules, size_t rows) {
    const st_log_fields *const fields = &rules->log->fields;
    const size_t record_bytes = (size_t)fields->count * sizeof(st_log_value);
    const char *const text = chunk->text;
    const uint32_t *const line_ends = chunk->scan.marks;
    const int is_json = rules->dialect->format == ST_TEXT_FORMAT_JSON_LINES;
    const int has_nul = memchr(text + chunk->start, '\0', chunk->next - chunk->start) != NULL;
    st_json_shape shape;
    shape.count = shape.misses = 0;
    chunk->log = (st_log_chunk){.values = chunk->log.values, .capacity = chunk->log.capacity};
    const st_status status = st_grow(rules->host, &chunk->log.values, &chunk->log.capacity, (rows + 1) * record_bytes);
    for (size_t row = 0; row < rows && status == ST_OK; row++) {
        const size_t at = (uint32_t)(line_ends[row] + 1);
        const char *const end = text + line_ends[row + 1], *const start = text[at] == '{' ? text + at : st_log_line_start(text + at, end);
        const size_t length = (size_t)(end - start);
        if (line_ends[row + 1] - at > rules->limit + (end > text + at && end[-1] == '\r')) {
            st_text_chunk_stop(chunk, ST_CHUNK_ERROR_LONG, at, 0);
            break;
        }
        if (length == 0 || (rules->comment_length > 0 && st_is_comment(rules, text + at, line_ends[row + 1] - at))) continue;
        st_log_value *const values = (st_log_value *)chunk->log.values + chunk->column.count * fields->count;
        memset(values, 0, record_bytes);
        const char *const object = rules->log->has_prefixes ? st_json_skip_prefix(start, end) : start;
        const int is_record = !(has_nul && memchr(start, '\0', length) != NULL) &&
                              (is_json ? st_json_line_read(fields, object, end, &shape, NULL, values)
                                       : *start != '{' && st_logfmt_line_read(fields, start, end, NULL, values));
        if (is_record) {
            if (row + 1 == rows && !is_json) chunk->may_be_cut = ends_in_field(chunk, rules, values);
            if (!take_record(chunk, rules, row, values, at)) break;
        } else if (rules->rejects_missing) {
            st_text_chunk_stop(chunk, ST_CHUNK_ERROR_NO_RECORD, at, 0);
            break;
        } else if (chunk->log.non_records++ == 0) {
            chunk->log.first_non_record = at;
        }
    }
    return status;
}
