/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* entries.c - growable lists of numbers, and their text as length-prefixed strings. */
#include "text/entries.h"

#include <stdlib.h>
#include <string.h>

#include "support/options.h"

/*
 * Reallocates one of a list's parallel arrays to `room` items. `array` is the address of its pointer. Returns 0, or -1 if out of memory. If
 * growing a later array fails, this one stays larger than list->room, which is harmless.
 */
static int grow(void *array, int64_t room, size_t size) {
    void *old, *grown;
    memcpy(&old, array, sizeof old);
    grown = room > PTRDIFF_MAX / (int64_t)size ? NULL : realloc(old, (size_t)room * size);
    if (!grown) return -1;
    memcpy(array, &grown, sizeof grown);
    return 0;
}

int st_entries_reserve(st_entries *list, int64_t room) {
    if (room <= list->room) return 0;
    room = room > 2 * list->room ? room : 2 * list->room;
    if (grow(&list->values, room, sizeof *list->values) != 0 || grow(&list->records, room, sizeof *list->records) != 0) return -1;
    if (list->rests && grow(&list->rests, room, sizeof *list->rests) != 0) return -1;
    if (list->texts && grow(&list->texts, room, sizeof *list->texts) != 0) return -1;
    list->room = room;
    return 0;
}

int st_entries_add(st_entries *list, double value, uint32_t rest, int64_t record) {
    const int64_t at = list->count;
    if (rest && !list->rests) {
        list->rests = calloc((size_t)list->room, sizeof *list->rests);
        if (!list->rests) return -1;
    }
    list->values[at] = value;
    list->records[at] = record;
    if (list->rests) list->rests[at] = rest;
    if (list->texts) list->texts[at] = NULL;
    list->count++;
    return 0;
}

int st_entries_set_text(st_entries *list, int64_t at, char *text) {
    if (!list->texts) list->texts = calloc((size_t)list->room, sizeof *list->texts);
    if (!list->texts) {
        free(text);
        return -1;
    }
    list->texts[at] = text;
    return 0;
}

void st_entries_move(st_entries *list, int64_t to, int64_t from) {
    if (to == from) return;
    list->values[to] = list->values[from];
    list->records[to] = list->records[from];
    if (list->rests) list->rests[to] = list->rests[from];
    if (list->texts) {
        free(list->texts[to]);
        list->texts[to] = list->texts[from];
        list->texts[from] = NULL;
    }
}

void st_entries_cut(st_entries *list, int64_t count) {
    for (int64_t i = count; list->texts && i < list->count; i++) {
        free(list->texts[i]);
        list->texts[i] = NULL;
    }
    list->count = count < list->count ? count : list->count;
}

int st_entries_have(const st_entries *list, int64_t record) {
    for (int64_t i = 0; i < list->count; i++)
        if (list->records[i] == record) return 1;
    return 0;
}

void st_entries_free(st_entries *list) {
    st_entries_cut(list, 0);
    free(list->values);
    free(list->records);
    free(list->rests);
    free(list->texts);
    memset(list, 0, sizeof *list);
}

/* ---- texts -------------------------------------------------------------------------------------------------------- */

static inline int append(st_texts *piece, const char *text, int64_t length) {
    const uint32_t head = (uint32_t)length; /* the length fits, because the reader limits a record to 64 MiB */
    const size_t needed = piece->used + sizeof head + (size_t)length;
    if (!piece->bytes || needed > piece->room) {
        char *grown = realloc(piece->bytes, 2 * needed);
        if (!grown) return -1;
        piece->bytes = grown;
        piece->room = 2 * needed;
    }
    memcpy(piece->bytes + piece->used, &head, sizeof head);
    if (length > 0) memcpy(piece->bytes + piece->used + sizeof head, text, (size_t)length);
    piece->used = needed;
    return 0;
}

int st_texts_append(st_texts *piece, const char *text, int64_t length) { return append(piece, text, length); }

int st_texts_add(st_texts *piece, st_input *input, int64_t at, const st_texts_wanted *wanted) {
    for (int32_t i = 0; i < wanted->count; i++) {
        const char *text = NULL;
        int64_t length = 0;
        const int status = st_input_text(input, at, wanted->which[i], &text, &length);
        if (status != ST_CLI_OK) return status;
        if (append(piece, text, length) != 0)
            return st_cli_fail(input->options.command, "out of memory for a record of %lld bytes", (long long)length);
    }
    return ST_CLI_OK;
}

char *st_texts_copy(st_input *input, int64_t at, const st_texts_wanted *wanted, int *status) {
    st_texts piece = {0};
    *status = st_texts_add(&piece, input, at, wanted);
    char *copy = *status == ST_CLI_OK ? realloc(piece.bytes, piece.used > 0 ? piece.used : 1) : NULL;
    if (copy) return copy;
    if (*status == ST_CLI_OK) *status = st_cli_fail(input->options.command, "out of memory for the text of the selected records");
    free(piece.bytes);
    return NULL;
}

const char *st_texts_next(const char **at, int64_t *length) {
    uint32_t head;
    memcpy(&head, *at, sizeof head);
    const char *text = *at + sizeof head;
    *length = head;
    *at = text + head;
    return text;
}
