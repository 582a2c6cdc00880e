/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * streams.h - how a pass over much memory is ordered, so that one core reaches the memory's bandwidth.
 *
 * A hardware prefetcher keeps only a few cache lines of one sequential stream in flight. A pass therefore divides its input into
 * ST_STREAMS parts, and reads a few hundred bytes of each in turn. On Zen 3 that is half again as fast as one stream, and software
 * prefetches slow it down. The parts must be long: 4 KiB gain nothing, and 64 KiB nearly all. Other CPUs have not been measured.
 */
#ifndef ST_BASE_STREAMS_H
#define ST_BASE_STREAMS_H

#include <stddef.h>

enum {
    ST_STREAMS = 4,                /* the parts that are read in turn */
    ST_MIN_STREAM_BYTES = 16 << 10 /* the shortest part for which that is worthwhile */
};

/* Whether a pass over `bytes` contiguous bytes should read them as ST_STREAMS streams. */
static inline int st_is_streamed(size_t bytes) { return bytes >= (size_t)ST_STREAMS * ST_MIN_STREAM_BYTES; }

#endif
