/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* chunk_keys.c - see chunk_keys.h. */
#include "delimited/chunk_keys.h"

#include <string.h>

#include "base/memory.h"
#include "base/min_max.h"
#include "base/show_text.h"
#include "delimited/field_text.h"
#include "delimited/log_chunk.h"
#include "groups/key_encoder.h"

/* A field of up to this size is copied with one fixed-size move, which may run past its end. */
enum { SHORT_FIELD = 16 };

static st_status reserve_arrays(st_chunk_keys *keys, const st_host *host, size_t count) {
    const size_t bytes = (count + 1) * sizeof *keys->offsets + 3 * count * sizeof *keys->codes;
    const st_status status = st_grow(host, &keys->arrays, &keys->array_capacity, bytes);
    if (status != ST_OK) return status;
    keys->offsets = keys->arrays;
    keys->codes = (int32_t *)(void *)(keys->offsets + count + 1);
    keys->new_rows = keys->codes + count;
    keys->new_codes = keys->new_rows + count;
    return ST_OK;
}

/*
 * The fast path for finding the field at `position` in the record of the chunk's number `at`. Returns 1 and the field's text if a delimiter
 * follows it, it needs no unquoting or trimming, and SHORT_FIELD bytes can be read from its start. Otherwise returns 0.
 */
static int find_plain_field(const st_text_chunk *chunk, int64_t at, int64_t position, const char **text, size_t *length) {
    const uint32_t row = chunk->column.rows[at], first = chunk->scan.ends[row];
    if (position + 1 >= (int64_t)(chunk->scan.ends[row + 1] - first)) return 0;
    const uint32_t start = chunk->scan.marks[first + position] + 1;
    *text = (const char *)chunk->text + start;
    *length = chunk->scan.marks[first + position + 1] - start;
    if (start + SHORT_FIELD > chunk->length) return 0;
    /* Spaces and tabs come before the quote in ASCII, so one comparison for each end excludes them all. */
    return *length == 0 || ((unsigned char)**text > '"' && (unsigned char)(*text)[*length - 1] > ' ');
}

static int may_be_plain(const st_record_rules *rules, int32_t which) {
    const st_dialect *dialect = rules->dialect;
    return rules->log == NULL && dialect->delimiter != ST_DELIMITER_BLANKS && !dialect->is_padded && dialect->columns[which] >= 0 &&
           dialect->takes[which] == ST_TAKES_FIELD;
}

/* Whether the log record of the chunk's number `at` lacks a `by` field, and so is already counted in log.without_key. */
static int lacks_log_key(const st_text_chunk *chunk, const st_record_rules *rules, int64_t at) {
    const st_dialect *dialect = rules->dialect;
    for (int32_t i = dialect->show_count; rules->log != NULL && i < dialect->show_count + dialect->by_count; i++)
        if (dialect->columns[i] != ST_COLUMN_FILE && st_log_chunk_value(chunk, rules, at, i).kind < ST_LOG_BARE) return 1;
    return 0;
}

/*
 * Replaces *text, the timestamp in the record of the chunk's number `at`, by the key of its time bucket. The key is empty if the timestamp
 * is missing or invalid and the rules tolerate that. If they do not, records an error in the chunk and returns 0.
 */
static int take_bucket(st_text_chunk *chunk, const st_record_rules *rules, int64_t at, st_bucket *bucket, const char **text,
                       size_t *length) {
    const uint32_t *const marks = chunk->scan.marks, *const ends = &chunk->scan.ends[chunk->column.rows[at]];
    const size_t record = (uint32_t)(marks[ends[0]] + 1);
    const int kind = st_bucket_find(&rules->buckets, *text, *length, bucket);
    if (kind == ST_CELL_NUMBER) {
        for (st_doubt_set raised = bucket->doubts & ~chunk->doubts.set; raised != 0; raised &= raised - 1) {
            chunk->doubts.offsets[__builtin_ctz(raised)] = record;
            st_show_text(chunk->doubts.examples[__builtin_ctz(raised)], ST_DOUBT_EXAMPLE_BYTES, *text, *length);
        }
        chunk->doubts.set |= bucket->doubts;
        chunk->may_be_cut |= *text + *length == (const char *)chunk->text + chunk->length && (*text)[*length - 1] != 'Z';
        *text = bucket->key;
        *length = bucket->key_length;
        return 1;
    }
    /* A log that is still being written may end in the middle of a timestamp. */
    const int is_cut = marks[ends[1]] == chunk->length;
    if (!rules->rejects_missing && (kind == ST_CELL_MISSING || is_cut || (kind == ST_CELL_TEXT && rules->skips_unread))) {
        chunk->keys.without_time += !lacks_log_key(chunk, rules, at);
        *length = 0;
        return 1;
    }
    st_text_chunk_stop(chunk, ST_CHUNK_ERROR_TIME, record, st_min(*length, sizeof chunk->keys.bad_time));
    memcpy(chunk->keys.bad_time, *text, chunk->error_length);
    return 0;
}

st_status st_chunk_keys_copy(st_text_chunk *chunk, const st_record_rules *rules) {
    if (rules->encoder == NULL || chunk->error != ST_CHUNK_ERROR_NONE) return ST_OK;
    const st_dialect *dialect = rules->dialect;
    const int32_t first = dialect->show_count, last = first + dialect->by_count;
    st_chunk_keys *keys = &chunk->keys;
    st_status status = reserve_arrays(keys, rules->host, (size_t)chunk->column.count);
    if (status != ST_OK) return status;
    size_t used = 0;
    st_bucket bucket = {0};
    keys->offsets[0] = keys->without_time = 0;
    for (int64_t at = 0; at < chunk->column.count; at++) {
        for (int32_t which = first; which < last; which++) {
            const char *text;
            size_t length;
            const int is_plain = may_be_plain(rules, which) && find_plain_field(chunk, at, dialect->columns[which], &text, &length);
            if (!is_plain && (status = st_field_text(chunk, rules, at, which, &keys->field, &text, &length)) != ST_OK) return status;
            if (which == first && rules->buckets.seconds > 0 && !take_bucket(chunk, rules, at, &bucket, &text, &length)) return ST_OK;
            const uint32_t prefix = (uint32_t)length;
            const size_t needed = used + sizeof prefix + length + SHORT_FIELD;
            if (needed > keys->capacity && (status = st_grow(rules->host, &keys->bytes, &keys->capacity, needed)) != ST_OK) return status;
            char *to = (char *)keys->bytes + used;
            memcpy(to, &prefix, sizeof prefix);
            if (is_plain && length <= SHORT_FIELD)
                memcpy(to + sizeof prefix, text, SHORT_FIELD);
            else
                memcpy(to + sizeof prefix, text, length);
            used += sizeof prefix + length;
        }
        keys->offsets[at + 1] = (int64_t)used;
    }
    keys->pending = chunk->column.count;
    return ST_OK;
}

void st_chunk_keys_look_up(st_text_chunk *chunk, const st_record_rules *rules) {
    if (rules->encoder == NULL || chunk->error != ST_CHUNK_ERROR_NONE || st_key_encoder_count(rules->encoder) == 0) return;
    st_chunk_keys *keys = &chunk->keys;
    char *bytes = keys->bytes;
    st_key_encoder_look_up(rules->encoder, bytes, keys->offsets, (size_t)chunk->column.count, keys->codes);
    int64_t pending = 0;
    for (int32_t at = 0; at < chunk->column.count; at++) {
        if (keys->codes[at] >= 0) continue;
        const int64_t size = keys->offsets[at + 1] - keys->offsets[at];
        memmove(bytes + keys->offsets[pending], bytes + keys->offsets[at], (size_t)size);
        keys->offsets[pending + 1] = keys->offsets[pending] + size;
        keys->new_rows[pending++] = at;
    }
    keys->pending = pending;
}

st_status st_chunk_keys_add(st_text_chunk *chunk, const st_record_rules *rules) {
    st_chunk_keys *keys = &chunk->keys;
    if (rules->encoder == NULL || keys->pending == 0) return ST_OK;
    const void *const bytes = keys->bytes;
    const st_key_column column = {.struct_size = sizeof column,
                                  .layout = ST_KEYS_OFFSETS,
                                  .length = keys->pending,
                                  .items = keys->offsets,
                                  .item_size = sizeof *keys->offsets,
                                  .buffers = &bytes,
                                  .buffer_sizes = &keys->offsets[keys->pending],
                                  .buffer_count = 1};
    if (keys->pending == chunk->column.count) return st_key_encoder_add(rules->encoder, &column, keys->codes);
    const st_status status = st_key_encoder_add(rules->encoder, &column, keys->new_codes);
    for (int64_t i = 0; i < keys->pending && status == ST_OK; i++) keys->codes[keys->new_rows[i]] = keys->new_codes[i];
    return status;
}
