/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* delimited_internal.h - internal options of the delimited-text reader, for its tests. */
#ifndef ST_DELIMITED_DELIMITED_INTERNAL_H
#define ST_DELIMITED_DELIMITED_INTERNAL_H

#include "base/processor.h"
#include "spiraltorch/delimited.h"

typedef struct st_delimited_tuning {
    size_t piece_bytes; /* the size of a chunk */
    int32_t threads;    /* at least 1 */
    st_isa isa;
} st_delimited_tuning;

/* The same as st_delimited_open, with internal options. If `tuning` is NULL, the reader chooses them. */
st_status st_delimited_open_tuned(const st_host *host, const char *path, const st_delimited_options *options,
                                  const st_delimited_tuning *tuning, st_delimited **reader);

#endif
