/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* delimited_internal.h - internal options of the delimited-text reader, for the library and its tests. */
#ifndef ST_DELIMITED_DELIMITED_INTERNAL_H
#define ST_DELIMITED_DELIMITED_INTERNAL_H

#include "base/processor.h"
#include "spiraltorch/delimited.h"

typedef struct st_delimited_tuning {
    /* Allow records with more fields than the first line, if options->column is given. st_text_open sets this. */
    int allows_extra_fields;
    size_t piece_bytes; /* the size of a chunk; if 0, the reader chooses this, `threads` and `isa` itself */
    int32_t threads;    /* at least 1 */
    st_isa isa;
} st_delimited_tuning;

/* The same as st_delimited_open, with internal options. A NULL `tuning` is equivalent to a zeroed struct. */
st_status st_delimited_open_tuned(const st_host *host, const char *path, const st_delimited_options *options,
                                  const st_delimited_tuning *tuning, st_delimited **reader);

#endif
