/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* entries.h - lists of selected numbers, each with its record number and the text to print with it. */
#ifndef ST_CLI_ENTRIES_H
#define ST_CLI_ENTRIES_H

#include <stddef.h>
#include <stdint.h>

#include "io/input.h"

/* Parallel arrays. A zeroed struct is an empty list. */
typedef struct st_entries {
    int64_t count, room;
    double *values;
    int64_t *records;
    uint32_t *rests; /* the amount to add to each value for the exact number; NULL if all are 0 */
    char **texts;    /* each from st_texts_copy, or NULL; the array is NULL until needed */
} st_entries;

/* Grows the capacity, by doubling, to at least `room`. Returns 0, or -1 if out of memory, with the list unchanged. */
int st_entries_reserve(st_entries *list, int64_t room);

/* Appends an entry without text. Capacity must be reserved. Returns 0, or -1 if out of memory. */
int st_entries_add(st_entries *list, double value, uint32_t rest, int64_t record);

/* Sets the text of entry `at`, and takes ownership of it. Returns 0, or frees the text and returns -1 if out of memory. */
int st_entries_set_text(st_entries *list, int64_t at, char *text);

/* Overwrites entry `to` with entry `from`, which becomes vacant. */
void st_entries_move(st_entries *list, int64_t to, int64_t from);

/* Truncates the list to at most `count` entries, and frees the text of those that are removed. */
void st_entries_cut(st_entries *list, int64_t count);

/* Whether the list has an entry for this record. */
int st_entries_have(const st_entries *list, int64_t record);

void st_entries_free(st_entries *list);

/* ---- texts -------------------------------------------------------------------------------------------------------- */

enum { ST_MAX_TEXTS = 130 };

/* The fields to print with a number, as values of st_delimited_text's `which`. */
typedef struct st_texts_wanted {
    int32_t count;
    int32_t which[ST_MAX_TEXTS];
} st_texts_wanted;

/* Several strings in one growable, reusable buffer. A zeroed struct is empty. Release it with free(piece.bytes). */
typedef struct st_texts {
    char *bytes;
    size_t used, room;
} st_texts;

/* Appends one string. Returns 0, or -1 if out of memory. */
int st_texts_append(st_texts *piece, const char *text, int64_t length);

/* Appends the fields of number `at` of the current block. Prints errors, and returns an exit status or ST_CLI_OK. */
int st_texts_add(st_texts *piece, st_input *input, int64_t at, const st_texts_wanted *wanted);

/* The same in a new buffer, which the caller frees. On failure, prints the error, sets *status, and returns NULL. */
char *st_texts_copy(st_input *input, int64_t at, const st_texts_wanted *wanted, int *status);

/* Returns the next string, not NUL-terminated, and advances *at. Start with *at at the buffer's first byte. */
const char *st_texts_next(const char **at, int64_t *length);

#endif
