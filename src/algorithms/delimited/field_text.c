/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* field_text.c - finds a field of a record, and removes its quotes, escapes and padding. */
#include "delimited/field_text.h"

#include <string.h>

#include "base/memory.h"
#include "delimited/aligned_rows.h"
#include "delimited/log_chunk.h"
#include "delimited/scalar_records.h"
#include "delimited/unquote.h"

int st_field_find(const st_text_chunk *chunk, const st_record_rules *rules, size_t row, int32_t which, const char **text, size_t *length) {
    double value;
    uint32_t rest;
    if (which == ST_TEXT_NUMBER) return st_text_chunk_number(chunk, rules, row, text, length, &value, &rest) == ST_CELL_NUMBER;
    return st_text_chunk_field(chunk, rules, row, rules->dialect->columns[which], rules->dialect->takes[which], text, length);
}

static st_status log_text(st_log_value field, const st_host *host, st_text_buffer *copy, const char **text, size_t *length) {
    *text = field.text;
    *length = field.length;
    if (field.kind != ST_LOG_ESCAPED) return ST_OK;
    const st_status status = st_grow(host, &copy->bytes, &copy->capacity, field.length);
    if (status != ST_OK) return status;
    *length = st_log_unescape(field.text, field.length, copy->bytes);
    *text = copy->bytes;
    return ST_OK;
}

/* Narrows the rest of a drawn row to its cells, without their padding and the border. */
static void trim_border(const st_dialect *dialect, const char **text, size_t *length) {
    enum { BOX_BAR_BYTES = 3 };
    st_trim_blanks(text, length);
    if (!dialect->outer_bars) return;
    if (*length > 0 && (*text)[*length - 1] == '|')
        *length -= 1;
    else if (*length >= BOX_BAR_BYTES && st_is_box_bar(*text + *length - BOX_BAR_BYTES))
        *length -= BOX_BAR_BYTES;
    st_trim_blanks(text, length);
}

static st_status table_text(const st_text_chunk *chunk, const st_record_rules *rules, size_t row, int32_t which, st_text_buffer *copy,
                            const char **text, size_t *length) {
    const st_dialect *dialect = rules->dialect;
    if (!st_field_find(chunk, rules, row, which, text, length)) {
        *length = 0;
        return ST_OK;
    }
    const int is_key = which >= dialect->show_count;
    if (which != ST_TEXT_NUMBER && dialect->takes[which] == ST_TAKES_AS_IT_STANDS) {
        if (dialect->bars > 0) trim_border(dialect, text, length);
        if (is_key) st_trim_blanks(text, length);
        return ST_OK;
    }
    const int is_quoted =
        which == ST_TEXT_NUMBER ? st_number_unquote(dialect, text, length) : st_field_unquote(dialect->quotes, text, length);
    if (!is_quoted && (is_key || dialect->is_padded)) st_trim_blanks(text, length);
    if (!is_quoted || (!dialect->has_escapes && memchr(*text, '"', *length) == NULL)) return ST_OK;
    const st_status status = st_grow(rules->host, &copy->bytes, &copy->capacity, *length + 1);
    if (status != ST_OK) return status;
    *length = st_field_unescape(*text, *length, dialect->has_escapes, copy->bytes);
    *text = copy->bytes;
    return ST_OK;
}

st_status st_field_text(const st_text_chunk *chunk, const st_record_rules *rules, int64_t at, int32_t which, st_text_buffer *copy,
                        const char **text, size_t *length) {
    const size_t row = chunk->column.rows[at];
    *text = "";
    *length = 0;
    if (which >= 0 && rules->dialect->columns[which] == ST_COLUMN_FILE) {
        *text = rules->path;
        *length = strlen(rules->path);
        return ST_OK;
    }
    if (which == ST_TEXT_RECORD) {
        st_text_chunk_record(chunk, rules, row, text, length);
        return ST_OK;
    }
    if (rules->log != NULL) return log_text(st_log_chunk_value(chunk, rules, at, which), rules->host, copy, text, length);
    if (which != ST_TEXT_NUMBER || !rules->dialect->has_time_column) return table_text(chunk, rules, row, which, copy, text, length);
    const st_status status = st_grow(rules->host, &copy->bytes, &copy->capacity, ST_JOINED_BYTES);
    if (status != ST_OK) return status;
    *length = st_text_chunk_join_time(chunk, rules, row, copy->bytes);
    *text = copy->bytes;
    return ST_OK;
}
