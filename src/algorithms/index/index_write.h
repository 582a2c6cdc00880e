/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* index_write.h - encodes the rows of a state as the parts of an index file. */
#ifndef ST_INDEX_INDEX_WRITE_H
#define ST_INDEX_INDEX_WRITE_H

#include "index/index_format.h"

/* Where the bytes go, in ascending order and without gaps. */
typedef struct st_index_sink {
    st_status (*write)(void *user, int64_t at, const void *bytes, size_t count);
    st_status (*sync)(void *user); /* called before and after a part's record is written; may be NULL */
    void *user;
    const char *name;            /* for messages */
    const st_save_stamp *stamps; /* the last is that of this save; only a first part stores the others */
    int64_t stamp_count;
} st_index_sink;

/*
 * Writes a header, and all live rows as one part. *file then describes these, and has no path or stamps. If `recodes` is set or rows
 * have been removed, the int8 codes are computed again, with centers that depend only on the live rows. Can return ST_E_MEMORY or a sink's
 * error.
 */
st_status st_index_write_file(const st_host *host, const st_index_state *state, st_file_format format, int recodes,
                              const st_index_sink *sink, st_index_file *file);

/* Appends what a file lacks of a state as a part, and updates *file: on failure, only failed_check and failed_stamp. Same errors. */
st_status st_index_write_changes(const st_host *host, const st_index_state *state, const st_index_sink *sink, st_index_file *file);

/* Counts the live rows that a file lacks. Unless are_storable is NULL, it receives whether the file's format can store their ids. */
int64_t st_index_count_unsaved(const st_index_state *state, const st_index_file *file, int *are_storable);

#endif
