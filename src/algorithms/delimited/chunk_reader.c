/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* chunk_reader.c - reads a source's chunks in order. */
#include "delimited/chunk_reader.h"

#include <string.h>

#include "base/memory.h"
#include "base/min_max.h"
#include "delimited/chunk_keys.h"

enum {
    /* Chunks per thread in one batch: several, so that the threads finish together and the cost of waking them is amortized. */
    CHUNKS_PER_THREAD = 4,
    /* The most chunks in a batch, unless there are more threads. A larger batch outgrows the last-level cache. */
    MAX_CHUNKS = 64,
    /* Extra bytes that are read after a chunk's range, enough to complete nearly any record that starts in the range. */
    REST_OF_RECORD = 4096,
    /* How many bytes past its range a chunk with a guessed start is read before the guess is abandoned. */
    MAX_OVERRUN = 1 << 20
};

st_status st_chunk_reader_open(st_chunk_reader *reader) {
    const st_host *host = reader->rules->host;
    const size_t threads = (size_t)reader->threads;
    reader->slots = threads > 1 ? (int32_t)st_min(threads * CHUNKS_PER_THREAD, st_max(threads, MAX_CHUNKS)) : 1;
    reader->slot = st_allocate_zeroed(host, (size_t)reader->slots * sizeof *reader->slot);
    if (reader->slot == NULL) return st_fail(ST_E_MEMORY, "no memory for the text chunks");
    return reader->threads > 1 ? st_pool_create(host, reader->threads, &reader->pool) : ST_OK;
}

void st_chunk_reader_close(st_chunk_reader *reader) {
    st_pool_destroy(reader->pool);
    if (reader->slot == NULL) return;
    for (int32_t i = 0; i < reader->slots; i++) st_text_chunk_release(&reader->slot[i].chunk, reader->rules->host);
    st_release(reader->rules->host, reader->slot, (size_t)reader->slots * sizeof *reader->slot);
}

static void begin_at(st_text_chunk *chunk, int64_t offset) {
    chunk->offset = offset;
    chunk->start = chunk->next = chunk->length = 0;
    chunk->is_last = 0;
    chunk->error = ST_CHUNK_ERROR_NONE;
}

void st_chunk_reader_seek(st_chunk_reader *reader, int64_t offset) {
    reader->offset = offset;
    reader->filled = reader->used = 0;
    begin_at(&reader->slot[0].chunk, offset);
}

/*
 * Reads and scans text, first `wanted` bytes and then twice as much each time, until all records that start before `stop` are complete.
 * Also stops at the end of the source, at an error, or if the chunk has its maximum number of records. If none of these has happened once
 * the text exceeds `max_length` bytes, gives up and sets *is_complete to 0.
 */
static st_status find_complete_records(const st_chunk_reader *reader, st_text_chunk *chunk, size_t wanted, size_t stop, size_t max_length,
                                       int *is_complete) {
    const st_record_rules *rules = reader->rules;
    *is_complete = 1;
    for (;; wanted = 2 * chunk->length) {
        st_status status = st_text_chunk_fill(chunk, rules, reader->source, wanted);
        if (status == ST_OK) status = st_text_chunk_find_records(chunk, rules);
        const int is_full = chunk->scan.end_count == ST_CHUNK_RECORDS + 1;
        if (status != ST_OK || chunk->next >= stop || chunk->is_last || is_full || chunk->error != ST_CHUNK_ERROR_NONE) return status;
        if (chunk->length - chunk->next > rules->limit) {
            return st_text_chunk_reject_long(chunk, rules);
        }
        if (chunk->length > max_length) {
            *is_complete = 0;
            return ST_OK;
        }
    }
}

static st_status parse(const st_chunk_reader *reader, st_text_chunk *chunk) {
    const st_status status = st_text_chunk_read_numbers(chunk, reader->rules);
    return status == ST_OK ? st_chunk_keys_copy(chunk, reader->rules) : status;
}

/* Reads and parses the next chunk sequentially, starting with the text that the previous chunk left over. */
static st_status read_sequentially(st_chunk_reader *reader, st_text_chunk *chunk) {
    char *text = chunk->text;
    const size_t left = chunk->length - chunk->next;
    if (left > 0 && chunk->next > 0) memmove(text, text + chunk->next, left);
    chunk->offset += (int64_t)chunk->next;
    chunk->start = chunk->next = 0;
    chunk->length = left;
    int is_complete;
    const st_status status =
        find_complete_records(reader, chunk, left > reader->piece_bytes ? left : reader->piece_bytes, 1, SIZE_MAX, &is_complete);
    return status == ST_OK ? parse(reader, chunk) : status;
}

/*
 * Reads and parses the records that start in [slot->from, slot->stop). If `is_guess` is set, slot->from is not known to be the start of a
 * record, and the first record is assumed to start at the next beginning of a line.
 */
static st_status read_range(const st_chunk_reader *reader, st_text_chunk_slot *slot, int is_guess) {
    st_text_chunk *chunk = &slot->chunk;
    begin_at(chunk, slot->from - is_guess);
    const size_t stop = (size_t)(slot->stop - chunk->offset);
    slot->is_complete = 0;
    if (is_guess) {
        const st_status status = st_text_chunk_fill(chunk, reader->rules, reader->source, stop + REST_OF_RECORD);
        if (status != ST_OK) return status;
        const char *text = chunk->text, *line_end = memchr(text, reader->rules->dialect->line_end, chunk->length);
        chunk->start = line_end != NULL ? (size_t)(line_end - text) + 1 : chunk->length;
        if (chunk->start >= stop) return ST_OK;
    }
    const size_t max_length = is_guess ? stop + MAX_OVERRUN : SIZE_MAX;
    const st_status status = find_complete_records(reader, chunk, stop + REST_OF_RECORD, stop, max_length, &slot->is_complete);
    if (status != ST_OK || !slot->is_complete) return status;
    st_text_chunk_cut(chunk, stop);
    return parse(reader, chunk);
}

static void read_slot(void *argument, int64_t item, int32_t worker) {
    (void)worker;
    const st_chunk_reader *reader = argument;
    st_text_chunk_slot *slot = &reader->slot[item];
    slot->status = read_range(reader, slot, item > 0);
    if (slot->status != ST_OK) st_message_copy(slot->message);
    if (slot->status == ST_OK && slot->is_complete) st_chunk_keys_look_up(&slot->chunk, reader->rules);
}

/*
 * Reads the next batch of chunks in parallel. Returns 0, and reads nothing, if there is no thread pool, the source is not seekable, or
 * fewer than two chunks remain.
 */
static int read_batch(st_chunk_reader *reader) {
    const int64_t step = (int64_t)reader->piece_bytes;
    int64_t chunks = (reader->source->size - reader->offset) / step;
    if (reader->pool == NULL || !reader->source->seekable || chunks < 2) return 0;
    if (chunks > reader->slots) chunks = reader->slots;
    for (int64_t i = 0; i < chunks; i++) {
        reader->slot[i].from = reader->offset + i * step;
        reader->slot[i].stop = reader->slot[i].from + step;
    }
    reader->filled = (int32_t)chunks;
    reader->used = 0;
    st_pool_run(reader->pool, reader->threads, chunks, read_slot, reader);
    return 1;
}

static st_status take_slot(st_chunk_reader *reader, st_text_chunk_slot *slot) {
    const int64_t begin = slot->chunk.offset + (int64_t)slot->chunk.start;
    if (begin == reader->offset && slot->status != ST_OK) return st_message_set(slot->status, slot->message);
    if (begin == reader->offset && slot->is_complete) return ST_OK;
    slot->from = reader->offset;
    return read_range(reader, slot, 0);
}

st_status st_chunk_reader_next(st_chunk_reader *reader, st_text_chunk **chunk) {
    st_status status;
    /* Skip the chunks of this batch whose whole range was covered by a long record of an earlier chunk. */
    while (reader->used < reader->filled && reader->slot[reader->used].stop <= reader->offset) reader->used++;
    if (reader->used == reader->filled && reader->filled > 0) st_chunk_reader_seek(reader, reader->offset);
    if (reader->used < reader->filled || read_batch(reader)) {
        st_text_chunk_slot *slot = &reader->slot[reader->used++];
        *chunk = &slot->chunk;
        status = take_slot(reader, slot);
    } else {
        *chunk = &reader->slot[0].chunk;
        status = read_sequentially(reader, *chunk);
    }
    if (status == ST_OK) reader->offset = (*chunk)->offset + (int64_t)(*chunk)->next;
    return status;
}
