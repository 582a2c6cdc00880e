/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* row_streams.h - orders the rows of a chunk so that a kernel that follows their list reads several streams (base/streams.h). */
#ifndef ST_NEAREST_ROW_STREAMS_H
#define ST_NEAREST_ROW_STREAMS_H

#include <stdint.h>

#include "base/streams.h"

/*
 * Sets `numbers` to the rows minus `first`, taking one row of each stream in turn. Rows that do not fill a round come last. With four
 * streams, rows 0 to 9 become 0 2 4 6, 1 3 5 7, 8 9.
 */
static inline void st_interleave_rows(const int64_t *rows, size_t count, int64_t first, uint32_t *numbers) {
    const size_t length = count / ST_STREAMS;
    for (size_t at = 0; at < length; at++)
        for (size_t stream = 0; stream < ST_STREAMS; stream++) *numbers++ = (uint32_t)(rows[stream * length + at] - first);
    for (size_t i = ST_STREAMS * length; i < count; i++) *numbers++ = (uint32_t)(rows[i] - first);
}

#endif
