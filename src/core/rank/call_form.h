/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * call_form.h - the form of a selection: whether it is unsorted, and whether its rows have lengths. Each form has its own tuning results.
 *
 * Files record the form as a suffix of the device's name, as in "NVIDIA H100 unsorted lengths".
 */
#ifndef ST_RANK_CALL_FORM_H
#define ST_RANK_CALL_FORM_H

#include <string.h>

#include "spiraltorch/rank.h"

/* Flags above the bits of a kind, so that one number can hold both. */
enum { ST_FORM_UNSORTED = 16, ST_FORM_LENGTHS = 32, ST_FORM_FLAGS = ST_FORM_UNSORTED | ST_FORM_LENGTHS };

static inline int32_t st_form_of(const st_rank_request *resolved, int has_lengths) {
    if (resolved->kind > ST_WINDOW) return 0;
    return (resolved->order == ST_UNSORTED ? ST_FORM_UNSORTED : 0) | (has_lengths ? ST_FORM_LENGTHS : 0);
}

static inline const char *st_form_suffix(int32_t form) {
    static const char *const suffixes[] = {"", " unsorted", " lengths", " unsorted lengths"};
    return suffixes[(form & ST_FORM_FLAGS) / ST_FORM_UNSORTED];
}

/* Appends the suffix to a name in `size` bytes, and shortens the name if both do not fit. */
static inline void st_append_form(char *name, size_t size, int32_t form) {
    const char *suffix = st_form_suffix(form);
    const size_t bytes = strlen(suffix) + 1, length = strlen(name);
    memcpy(name + (length + bytes > size ? size - bytes : length), suffix, bytes);
}

/* The form that a name's suffix stands for. */
static inline int32_t st_form_in(const char *name) {
    const size_t length = strlen(name);
    for (int32_t form = ST_FORM_FLAGS; form > 0; form -= ST_FORM_UNSORTED) {
        const char *suffix = st_form_suffix(form);
        if (length >= strlen(suffix) && strcmp(name + length - strlen(suffix), suffix) == 0) return form;
    }
    return 0;
}

#endif
