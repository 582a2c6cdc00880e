/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * fuzz_dialect.c - any bytes as the first lines of a file. The first three bytes choose the options. What is found lies within the text,
 * messages and notes are clean, and the records that follow are cut without reading outside it.
 */
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include "delimited/scalar_records.h"
#include "require.h"

static void require_clean(const char *text) {
    for (; *text != '\0'; text++) require((unsigned char)*text >= 0x20 && *text != 0x7f);
}

static void check_found(const st_dialect *dialect, size_t length) {
    require(dialect->first <= length && dialect->first_line >= 1);
    require(dialect->header + dialect->header_length <= dialect->first);
    require(dialect->show_count + dialect->by_count <= ST_DIALECT_COLUMNS);
    require(dialect->fields >= 0 && dialect->fields <= (int64_t)length + 1);
    for (int i = 0; i < dialect->show_count + dialect->by_count; i++) {
        require(dialect->columns[i] >= 0 && dialect->columns[i] < dialect->fields);
        require_clean(dialect->names[i]);
    }
    require(dialect->column >= 0 && (dialect->column < dialect->fields || dialect->fields == 0));
    require_clean(dialect->column_name);
    require_clean(dialect->note);
    require_clean(dialect->column_unit);
}

static void read_records(const st_dialect *dialect, const char *content, size_t length, int is_whole) {
    st_plain_text text = {.text = content, .length = length, .is_whole = is_whole, .next = dialect->first, .line = dialect->first_line};
    st_plain_record record;
    size_t reached = dialect->first;
    while (st_plain_next(dialect, &text, &record) == ST_PLAIN_RECORD) {
        st_plain_fields fields = st_plain_fields_of(dialect, content + record.start, record.length);
        st_plain_field field;
        require(record.start >= reached && record.start + record.length <= text.next && text.next <= length);
        reached = text.next;
        while (st_plain_fields_next(&fields, &field)) {
            require(field.text >= content + record.start && field.text + field.length <= content + record.start + record.length);
            /* A short line of fixed-width columns has all of them, empty. */
            require(dialect->is_placed ? fields.count <= dialect->alignment.count : (size_t)fields.count <= record.length + 1);
        }
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t bytes) {
    static const char delimiters[] = {0, 0, 0, 0, ',', ';', '\t', ' '};
    static const char *const columns[] = {NULL, "1", "2", "a", "b", "3", "x y", "a\"b"};
    static const char *const lists[] = {NULL, "1", "b,2", "a, b,c"};
    static const char decimals[] = {0, 0, '.', ','}, thousands[] = {0, 0, ',', ' '};
    if (bytes < 3) return 0;
    const st_delimited_options options = {
        .delimiter = delimiters[data[0] % 8],
        .column = columns[data[0] / 8 % 8],
        .show = lists[data[0] / 64],
        .header = data[1] % 3,
        .cells = data[1] / 4 % 3,
        .decimal = decimals[data[1] / 16 % 4],
        .thousands = thousands[data[1] / 64],
        .skip_lines = data[2] % 4,
        .comment = data[2] / 4 % 2 != 0 ? "#" : NULL,
        .by = lists[data[2] / 8 % 4],
    };
    const int is_whole = data[2] / 32 % 2;
    const size_t length = bytes - 3;
    char *text = calloc(1, length + ST_CELL_SLACK);
    st_dialect *dialect = malloc(sizeof *dialect);
    require(text != NULL && dialect != NULL);
    memcpy(text, data + 3, length);
    st_column_name names[ST_DIALECT_COLUMNS] = {0};
    const st_status status = st_dialect_find(&options, "list", text, length, is_whole, 1, names, dialect);
    if (status == ST_OK) {
        check_found(dialect, length);
        read_records(dialect, text, length, is_whole);
    } else {
        require(status == ST_E_ARGUMENT || status == ST_E_FORMAT || (status == ST_E_STATE && !is_whole));
        require_clean(st_last_message());
    }
    free(text);
    free(dialect);
    return 0;
}
