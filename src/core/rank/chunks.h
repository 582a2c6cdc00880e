/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* chunks.h - validates the chunks of a column. */
#ifndef ST_RANK_CHUNKS_H
#define ST_RANK_CHUNKS_H

#include "spiraltorch/keys.h"

/* The dtype must be valid. *rows receives the sum of the lengths. ST_E_ARGUMENT names the chunk and its field. */
st_status st_chunks_check(const st_chunk *chunks, int64_t chunk_count, st_dtype dtype, int64_t *rows);

#endif
