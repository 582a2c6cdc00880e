/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* chunk_reader.c - reads a source's chunks in order. */
#include "delimited/chunk_reader.h"

#include <string.h>

#include "base/memory.h"
#include "base/min_max.h"
#include "delimited/chunk_keys.h"

enum {
    /* Chunks per thread in one batch: several, so that the threads finish together and the cost of waking them is amortized. */
    PIECES_A_THREAD = 4,
    /* The most chunks in a batch, unless there are more threads. A larger batch outgrows the last-level cache. */
    MAX_PIECES = 64,
    /* Extra bytes that are read after a chunk's range, enough to complete nearly any record that starts in the range. */
    REST_OF_RECORD = 4096,
    /* How many bytes past its range a chunk with a guessed start is read before the guess is abandoned. */
    MOST_GUESSED = 1 << 20
};

st_status st_chunk_reader_open(st_chunk_reader *reader) {
    const st_host *host = reader->rules->host;
    const size_t threads = (size_t)reader->threads;
    reader->slots = threads > 1 ? (int32_t)st_min(threads * PIECES_A_THREAD, st_max(threads, MAX_PIECES)) : 1;
    reader->slot = st_allocate_zeroed(host, (size_t)reader->slots * sizeof *reader->slot);
    if (reader->slot == NULL) return st_fail(ST_E_MEMORY, "no memory for the text chunks");
    return reader->threads > 1 ? st_pool_create(host, reader->threads, &reader->pool) : ST_OK;
}

void st_chunk_reader_close(st_chunk_reader *reader) {
    st_pool_destroy(reader->pool);
    if (reader->slot == NULL) return;
    for (int32_t i = 0; i < reader->slots; i++) st_text_chunk_release(&reader->slot[i].piece, reader->rules->host);
    st_release(reader->rules->host, reader->slot, (size_t)reader->slots * sizeof *reader->slot);
}

static void begin_at(st_text_chunk *piece, int64_t place) {
    piece->offset = place;
    piece->start = piece->next = piece->length = 0;
    piece->is_last = 0;
    piece->trouble = ST_TROUBLE_NONE;
}

void st_chunk_reader_seek(st_chunk_reader *reader, int64_t place) {
    reader->place = place;
    reader->filled = reader->used = 0;
    begin_at(&reader->slot[0].piece, place);
}

/*
 * Reads and scans text, first `wanted` bytes and then twice as much each time, until all records that start before `stop` are complete.
 * Also stops at the end of the source, at an error, or if the chunk has its maximum number of records. If none of these has happened once
 * the text exceeds `max_length` bytes, gives up and sets *is_complete to 0.
 */
static st_status find_whole_records(const st_chunk_reader *reader, st_text_chunk *piece, size_t wanted, size_t stop, size_t most,
                                    int *is_whole) {
    const st_record_rules *rules = reader->rules;
    *is_whole = 1;
    for (;; wanted = 2 * piece->length) {
        st_status status = st_text_chunk_fill(piece, rules, reader->source, wanted);
        if (status == ST_OK) status = st_text_chunk_find_records(piece, rules);
        const int is_full = piece->scan.end_count == ST_PIECE_RECORDS + 1;
        if (status != ST_OK || piece->next >= stop || piece->is_last || is_full || piece->trouble != ST_TROUBLE_NONE) return status;
        if (piece->length - piece->next > rules->limit) {
            return st_text_chunk_refuse_long(piece, rules);
        }
        if (piece->length > most) {
            *is_whole = 0;
            return ST_OK;
        }
    }
}

static st_status parse(const st_chunk_reader *reader, st_text_chunk *piece) {
    const st_status status = st_text_chunk_read_numbers(piece, reader->rules);
    return status == ST_OK ? st_chunk_keys_copy(piece, reader->rules) : status;
}

/* Reads and parses the next chunk sequentially, starting with the text that the previous chunk left over. */
static st_status read_on(st_chunk_reader *reader, st_text_chunk *piece) {
    char *text = piece->text;
    const size_t left = piece->length - piece->next;
    if (left > 0 && piece->next > 0) memmove(text, text + piece->next, left);
    piece->offset += (int64_t)piece->next;
    piece->start = piece->next = 0;
    piece->length = left;
    int is_whole;
    const st_status status =
        find_whole_records(reader, piece, left > reader->piece_bytes ? left : reader->piece_bytes, 1, SIZE_MAX, &is_whole);
    return status == ST_OK ? parse(reader, piece) : status;
}

/*
 * Reads and parses the records that start in [slot->from, slot->stop). If `is_guess` is set, slot->from is not known to be the start of a
 * record, and the first record is assumed to start at the next beginning of a line.
 */
static st_status read_range(const st_chunk_reader *reader, st_text_chunk_slot *slot, int is_guess) {
    st_text_chunk *piece = &slot->piece;
    begin_at(piece, slot->from - is_guess);
    const size_t stop = (size_t)(slot->stop - piece->offset);
    slot->is_whole = 0;
    if (is_guess) {
        const st_status status = st_text_chunk_fill(piece, reader->rules, reader->source, stop + REST_OF_RECORD);
        if (status != ST_OK) return status;
        const char *text = piece->text, *line_end = memchr(text, reader->rules->dialect->line_end, piece->length);
        piece->start = line_end != NULL ? (size_t)(line_end - text) + 1 : piece->length;
        if (piece->start >= stop) return ST_OK;
    }
    const size_t most = is_guess ? stop + MOST_GUESSED : SIZE_MAX;
    const st_status status = find_whole_records(reader, piece, stop + REST_OF_RECORD, stop, most, &slot->is_whole);
    if (status != ST_OK || !slot->is_whole) return status;
    st_text_chunk_cut(piece, stop);
    return parse(reader, piece);
}

static void read_slot(void *argument, int64_t item, int32_t worker) {
    (void)worker;
    const st_chunk_reader *reader = argument;
    st_text_chunk_slot *slot = &reader->slot[item];
    slot->status = read_range(reader, slot, item > 0);
    if (slot->status != ST_OK) st_message_copy(slot->message);
    if (slot->status == ST_OK && slot->is_whole) st_chunk_keys_look_up(&slot->piece, reader->rules);
}

/*
 * Reads the next batch of chunks in parallel. Returns 0, and reads nothing, if there is no thread pool, the source is not seekable, or
 * fewer than two chunks remain.
 */
static int read_slots(st_chunk_reader *reader) {
    const int64_t step = (int64_t)reader->piece_bytes;
    int64_t pieces = (reader->source->size - reader->place) / step;
    if (reader->pool == NULL || !reader->source->seekable || pieces < 2) return 0;
    if (pieces > reader->slots) pieces = reader->slots;
    for (int64_t i = 0; i < pieces; i++) {
        reader->slot[i].from = reader->place + i * step;
        reader->slot[i].stop = reader->slot[i].from + step;
    }
    reader->filled = (int32_t)pieces;
    reader->used = 0;
    st_pool_run(reader->pool, reader->threads, pieces, read_slot, reader);
    return 1;
}

static st_status take_slot(st_chunk_reader *reader, st_text_chunk_slot *slot) {
    const int64_t begin = slot->piece.offset + (int64_t)slot->piece.start;
    if (begin == reader->place && slot->status != ST_OK) return st_message_set(slot->status, slot->message);
    if (begin == reader->place && slot->is_whole) return ST_OK;
    slot->from = reader->place;
    return read_range(reader, slot, 0);
}

st_status st_chunk_reader_next(st_chunk_reader *reader, st_text_chunk **piece) {
    st_status status;
    /* Skip the chunks of this batch whose whole range was covered by a long record of an earlier chunk. */
    while (reader->used < reader->filled && reader->slot[reader->used].stop <= reader->place) reader->used++;
    if (reader->used == reader->filled && reader->filled > 0) st_chunk_reader_seek(reader, reader->place);
    if (reader->used < reader->filled || read_slots(reader)) {
        st_text_chunk_slot *slot = &reader->slot[reader->used++];
        *piece = &slot->piece;
        status = take_slot(reader, slot);
    } else {
        *piece = &reader->slot[0].piece;
        status = read_on(reader, *piece);
    }
    if (status == ST_OK) reader->place = (*piece)->offset + (int64_t)(*piece)->next;
    return status;
}
