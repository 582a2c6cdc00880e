/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* node_names.c - an open-addressing hash table of names, at most half full. */
#include "embed/node_names.h"

#include <stdlib.h>
#include <string.h>

#include "spiraltorch/delimited.h"

static uint64_t hash_of(const char *text, size_t length) {
    uint64_t hash = 0xcbf29ce484222325u; /* FNV-1a */
    for (size_t i = 0; i < length; i++) hash = (hash ^ (unsigned char)text[i]) * 0x100000001b3u;
    return hash ^ hash >> 32;
}

const char *st_names_at(const st_names *names, int64_t number) { return names->text + names->starts[number]; }

/* Where the name is, or would be. */
static size_t find_slot(const st_names *names, const char *text, size_t length) {
    size_t slot = hash_of(text, length) & (names->slot_count - 1);
    for (; names->slots[slot] != 0; slot = (slot + 1) & (names->slot_count - 1)) {
        const char *other = st_names_at(names, names->slots[slot] - 1);
        if (strncmp(other, text, length) == 0 && other[length] == '\0') break;
    }
    return slot;
}

static void fill_slots(st_names *names) {
    if (names->slot_count > 0) memset(names->slots, 0, names->slot_count * sizeof *names->slots);
    for (int64_t i = 0; i < names->count; i++) {
        const char *name = st_names_at(names, i);
        names->slots[find_slot(names, name, strlen(name))] = i + 1;
    }
}

/* Makes room for one more name. */
static int reserve(st_names *names, size_t length) {
    if (names->used + length + 1 > names->room) {
        const size_t room = 2 * (names->room + length) + 4096;
        char *text = realloc(names->text, room);
        if (text == NULL) return 0;
        names->text = text;
        names->room = room;
    }
    if (names->count < names->most) return 1;
    const int64_t most = names->most > 0 ? 2 * names->most : 256;
    size_t *starts = realloc(names->starts, (size_t)most * sizeof *starts);
    if (starts == NULL) return 0;
    names->starts = starts;
    int64_t *slots = malloc(2 * (size_t)most * sizeof *slots);
    if (slots == NULL) return 0;
    free(names->slots);
    names->slots = slots;
    names->slot_count = 2 * (size_t)most;
    names->most = most;
    fill_slots(names);
    return 1;
}

int64_t st_names_add(st_names *names, const char *text, size_t length) {
    if (!reserve(names, length)) return -1;
    const size_t slot = find_slot(names, text, length);
    if (names->slots[slot] != 0) return names->slots[slot] - 1;
    names->starts[names->count] = names->used;
    memcpy(names->text + names->used, text, length);
    names->text[names->used + length] = '\0';
    names->used += length + 1;
    names->slots[slot] = ++names->count;
    return names->count - 1;
}

int64_t st_names_find(const st_names *names, const char *text, size_t length) {
    int64_t number = names->slot_count > 0 ? names->slots[find_slot(names, text, length)] - 1 : -1;
    for (int64_t i = 0; i < names->count && number < 0; i++)
        if (st_delimited_same_name(st_names_at(names, i), (int64_t)strlen(st_names_at(names, i)), text, (int64_t)length)) number = i;
    return number;
}

void st_names_drop(st_names *names, int64_t count) {
    names->count -= count;
    memmove(names->starts, names->starts + count, (size_t)names->count * sizeof *names->starts);
    fill_slots(names);
}

void st_names_free(st_names *names) {
    free(names->text);
    free(names->starts);
    free(names->slots);
    memset(names, 0, sizeof *names);
}

const char *st_name_show(const char *name, char shown[ST_NAME_SHOWN]) {
    size_t length = strlen(name), used = 0;
    const int is_cut = length >= ST_NAME_SHOWN;
    if (is_cut) length = ST_NAME_SHOWN - 4;
    while (is_cut && length > 0 && ((unsigned char)name[length] & 0xc0) == 0x80) length--; /* not within a character of UTF-8 */
    for (; used < length; used++) shown[used] = (unsigned char)name[used] < ' ' || name[used] == 127 ? '?' : name[used];
    memcpy(shown + used, is_cut ? "..." : "", is_cut ? 4 : 1);
    return shown;
}
