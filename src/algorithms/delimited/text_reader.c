/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* text_reader.c - the text reader of io.h: a wrapper around the delimited-text reader, with one label per number. */
#include <string.h>

#include "base/fail.h"
#include "base/fp_env.h"
#include "base/memory.h"
#include "base/struct_size.h"
#include "delimited/delimited_internal.h"
#include "spiraltorch/delimited.h"
#include "spiraltorch/io.h"

struct st_text_reader {
    st_host host;
    st_delimited *records;
    int has_labels;
    void *values, *labels, *text;
    size_t value_capacity, label_capacity, text_capacity;
    st_status failed; /* the first failure, which every later call repeats */
    char message[ST_MESSAGE_BYTES];
};

static st_status check_label(const st_text_reader *reader) {
    st_delimited_info info = {.struct_size = sizeof info};
    const st_status status = st_delimited_get_info(reader->records, &info);
    if (status != ST_OK || info.show_count <= 1) return status;
    return st_fail(ST_E_ARGUMENT, "options.show: names %d columns; give one", info.show_count);
}

st_status st_text_open(const st_host *host, const char *path, const st_text_options *options, st_text_reader **out) {
    ST_PLAIN_FLOATS;
    st_host resolved;
    st_text_options own = {.struct_size = sizeof own};
    if (out == NULL) return st_fail(ST_E_ARGUMENT, "reader: is NULL; give the address of a st_text_reader *");
    *out = NULL;
    st_status status = st_host_resolve(host, &resolved);
    if (status == ST_OK && options != NULL) status = ST_READ_STRUCT(st_text_options, &own, options, "options");
    if (status != ST_OK) return status;
    if (own.line_limit < 0)
        return st_fail(ST_E_ARGUMENT, "options.line_limit: %lld; give bytes, or 0 for 1 MiB", (long long)own.line_limit);
    const st_delimited_options records = {
        .struct_size = sizeof records,
        .missing = ST_MISSING_REFUSED,
        .threads = 1,
        .line_limit = own.line_limit > 0 ? own.line_limit : 1 << 20,
        .column = own.column,
        .show = own.show,
    };
    st_text_reader *reader = st_allocate_zeroed(&resolved, sizeof *reader);
    if (reader == NULL) return st_fail(ST_E_MEMORY, "no memory for a text reader");
    reader->host = resolved;
    reader->has_labels = own.show != NULL;
    status = st_delimited_open_tuned(host, path, &records, &(st_delimited_tuning){.allows_extra_fields = 1}, &reader->records);
    if (status == ST_OK) status = check_label(reader);
    if (status != ST_OK) {
        st_text_close(reader);
        return status;
    }
    *out = reader;
    return ST_OK;
}

/* Combines each value with its remainder. The sum is rounded only once, so the result is the double nearest to the exact number. */
static st_status copy_values(st_text_reader *reader, const st_delimited_block *block) {
    const st_status status = st_grow(&reader->host, &reader->values, &reader->value_capacity, (size_t)block->count * sizeof(double));
    if (status != ST_OK) return status;
    double *values = reader->values;
    for (int64_t i = 0; i < block->count; i++) values[i] = block->values[i] + block->rests[i];
    return ST_OK;
}

static st_status copy_labels(st_text_reader *reader, int64_t count) {
    size_t used = 0;
    st_status status = st_grow(&reader->host, &reader->labels, &reader->label_capacity, (size_t)count * sizeof(char *));
    for (int64_t i = 0; i < count && status == ST_OK; i++) {
        const char *text;
        int64_t length;
        status = st_delimited_text(reader->records, i, 0, &text, &length);
        if (status == ST_OK) status = st_grow(&reader->host, &reader->text, &reader->text_capacity, used + (size_t)length + 1);
        if (status != ST_OK) break;
        memcpy((char *)reader->text + used, text, (size_t)length);
        used += (size_t)length;
        ((char *)reader->text)[used++] = '\0';
    }
    /* Set the pointers only now, because the text buffer may move while it grows. */
    const char **labels = reader->labels, *label = reader->text;
    for (int64_t i = 0; i < count && status == ST_OK; i++, label += strlen(label) + 1) labels[i] = label;
    return status;
}

static st_status read_block(st_text_reader *reader, st_text_block *block) {
    st_delimited_block records = {.struct_size = sizeof records};
    st_status status = st_delimited_next(reader->records, &records);
    if (status != ST_OK || records.count == 0) return status;
    if (records.rests != NULL) status = copy_values(reader, &records);
    if (status == ST_OK && reader->has_labels) status = copy_labels(reader, records.count);
    if (status != ST_OK) return status;
    block->count = records.count;
    block->values = records.rests != NULL ? reader->values : records.values;
    block->labels = reader->has_labels ? reader->labels : NULL;
    return ST_OK;
}

st_status st_text_next(st_text_reader *reader, st_text_block *block) {
    ST_PLAIN_FLOATS;
    if (reader == NULL || block == NULL) return st_fail(ST_E_ARGUMENT, "%s: is NULL", reader == NULL ? "reader" : "block");
    st_status status = ST_CHECK_SIZE(st_text_block, block, "block");
    if (status != ST_OK) return status;
    st_text_block own = {.struct_size = sizeof own};
    *block = own;
    if (reader->failed != ST_OK) return st_message_set(reader->failed, reader->message);
    status = read_block(reader, &own);
    if (status != ST_OK) {
        reader->failed = status;
        st_message_copy(reader->message);
        return status;
    }
    *block = own;
    return ST_OK;
}

void st_text_close(st_text_reader *reader) {
    if (reader == NULL) return;
    st_delimited_close(reader->records);
    const st_host host = reader->host;
    st_release(&host, reader->values, reader->value_capacity);
    st_release(&host, reader->labels, reader->label_capacity);
    st_release(&host, reader->text, reader->text_capacity);
    st_release(&host, reader, sizeof *reader);
}
