/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * chunk_reader.h - reads and parses a source chunk by chunk, on one or more threads.
 *
 * Threads read chunks at evenly spaced offsets, and each guesses that its first record starts after the next line break. The guess is wrong
 * if that line break is inside quotes, which shows when the previous chunk ends at a different offset. In that rare case the chunk is read
 * again from the right offset. The records are therefore the same for any number of threads.
 */
#ifndef ST_DELIMITED_CHUNK_READER_H
#define ST_DELIMITED_CHUNK_READER_H

#include <stddef.h>
#include <stdint.h>

#include "base/fail.h"
#include "base/pool.h"
#include "delimited/text_chunk.h"
#include "io/source.h"

/* The size of a chunk: small enough that its text, its field offsets and its numbers fit in a core's private cache. */
enum { ST_CHUNK_BYTES = 128 << 10 };

typedef struct st_text_chunk_slot {
    st_text_chunk chunk;
    int64_t from, stop; /* the chunk has the records that start in this range of the source */
    int is_complete;    /* 0 if its last record is incomplete, or no first record was found */
    st_status status;
    char message[ST_MESSAGE_BYTES];
} st_text_chunk_slot;

typedef struct st_chunk_reader {
    const st_record_rules *rules;
    const st_source *source;
    size_t piece_bytes;
    st_pool *pool; /* NULL to use only the calling thread, as a pipe requires */
    int32_t threads;
    int64_t offset;              /* source offset of the next record */
    int32_t slots, filled, used; /* how many slots exist, how many the last batch filled, and how many of those are consumed */
    st_text_chunk_slot *slot;
} st_chunk_reader;

/*
 * Allocates the array reader->slot, and creates a thread pool if reader->threads is more than 1. Set rules, source, threads and piece_bytes
 * first. Can return ST_E_MEMORY.
 */
st_status st_chunk_reader_open(st_chunk_reader *reader);
void st_chunk_reader_close(st_chunk_reader *reader);

/* Makes the next chunk start at `offset`, which must be the start of a record. The source must be seekable or restartable. */
void st_chunk_reader_seek(st_chunk_reader *reader, int64_t offset);

/*
 * Gets the next chunk, which is valid until the next call. At the end of the source, the chunk has no records and no error. Can return
 * ST_E_IO or ST_E_MEMORY.
 */
st_status st_chunk_reader_next(st_chunk_reader *reader, st_text_chunk **chunk);

#endif
