/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * chunk_keys.h - encodes the group key of each number in a chunk, which consists of its record's `by` fields, as an integer code.
 *
 * Codes are assigned in order of first appearance, so new keys must be added to the encoder in file order. But most keys are not new. The
 * threads that parse chunks therefore look the keys up, which only reads the encoder, and the calling thread adds the remaining keys when
 * it returns the chunk.
 */
#ifndef ST_DELIMITED_CHUNK_KEYS_H
#define ST_DELIMITED_CHUNK_KEYS_H

#include "delimited/text_chunk.h"

/* Copies the group key of each number of a parsed chunk into chunk->keys. Does nothing without rules->encoder. Can return ST_E_MEMORY. */
st_status st_chunk_keys_copy(st_text_chunk *chunk, const st_record_rules *rules);

/* An optional step after st_chunk_keys_copy: looks up the codes of the keys that the encoder already has, and leaves the others pending. */
void st_chunk_keys_look_up(st_text_chunk *chunk, const st_record_rules *rules);

/* Adds the remaining keys to the encoder, which completes chunk->keys.codes. Can return ST_E_CAPACITY or ST_E_MEMORY. */
st_status st_chunk_keys_add(st_text_chunk *chunk, const st_record_rules *rules);

#endif
