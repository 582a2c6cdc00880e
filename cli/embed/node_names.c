/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* node_names.c - see node_names.h. */
#include "embed/node_names.h"

#include <stdlib.h>
#include <string.h>

#include "spiraltorch/delimited.h"

const char *st_names_at(const st_names *names, int64_t number) {
    const void *name = NULL;
    int64_t size = 0;
    (void)st_key_encoder_key(names->encoder, (int32_t)(names->dropped + number), &name, &size);
    return name;
}

int64_t st_names_add(st_names *names, const char *text, size_t length) {
    if (names->encoder == NULL && st_key_encoder_open(NULL, &names->encoder) != ST_OK) return -1;
    char *name = strndup(text, length);
    if (name == NULL) return -1;
    const st_key_column key = {
        .struct_size = sizeof key, .layout = ST_KEYS_FIXED, .length = 1, .items = name, .item_size = (int64_t)strlen(name) + 1};
    int32_t code = 0;
    const st_status status = st_key_encoder_add(names->encoder, &key, &code);
    free(name);
    names->count = st_key_encoder_count(names->encoder) - names->dropped;
    return status == ST_OK ? code - names->dropped : -1;
}

int64_t st_names_find(const st_names *names, const char *name) {
    const int64_t length = (int64_t)strlen(name);
    int64_t number = st_key_encoder_find(names->encoder, name, length + 1) - names->dropped;
    for (int64_t i = 0; i < names->count && number < 0; i++)
        if (st_delimited_same_name(st_names_at(names, i), (int64_t)strlen(st_names_at(names, i)), name, length)) number = i;
    return number < 0 ? -1 : number;
}

void st_names_drop(st_names *names, int64_t count) {
    names->count -= count;
    names->dropped += count;
}

void st_names_free(st_names *names) {
    st_key_encoder_close(names->encoder);
    memset(names, 0, sizeof *names);
}

const char *st_name_show(const char *name, char shown[ST_NAME_SHOWN]) {
    size_t length = strlen(name), used = 0;
    const int is_cut = length >= ST_NAME_SHOWN;
    if (is_cut) length = ST_NAME_SHOWN - 4;
    while (is_cut && length > 0 && ((unsigned char)name[length] & 0xc0) == 0x80) length--; /* do not split a UTF-8 character */
    for (; used < length; used++) shown[used] = (unsigned char)name[used] < ' ' || name[used] == 127 ? '?' : name[used];
    memcpy(shown + used, is_cut ? "..." : "", is_cut ? 4 : 1);
    return shown;
}
