/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * struct_size.h - checks the struct_size with which a caller's struct begins.
 *
 * Only sizeof is valid: a program must be built with the headers of the library's minor version, which the SONAME enforces. The check
 * catches a struct that was never initialized, and a binding whose copy of the layout is out of date.
 */
#ifndef ST_BASE_STRUCT_SIZE_H
#define ST_BASE_STRUCT_SIZE_H

#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include "base/fail.h"

/* Returns ST_E_ARGUMENT if the argument `name` is NULL or has another size. The message ends with `remedy`. */
static inline st_status st_check_size(const void *given, size_t size, const char *name, const char *remedy) {
    uint32_t given_size;
    if (given == NULL) {
        st_fail(ST_E_ARGUMENT, "%s is NULL", name);
        return ST_E_ARGUMENT;
    }
    memcpy(&given_size, given, sizeof given_size);
    if (given_size == size) return ST_OK;
    st_fail(ST_E_ARGUMENT, "%s.struct_size is %u; %s", name, given_size, remedy);
    return ST_E_ARGUMENT;
}

/* For a struct whose size the caller sets. */
#define ST_CHECK_SIZE(type, given, name) st_check_size(given, sizeof(type), name, "set it to sizeof(" #type ")")

/* For a struct that `type`_init fills. */
#define ST_CHECK_INITIALIZED(type, given, name) st_check_size(given, sizeof(type), name, "start from " #type "_init")

/* Checks the size, and on success copies the caller's struct to *own. */
#define ST_READ_STRUCT(type, own, given, name) (ST_CHECK_SIZE(type, given, name) == ST_OK ? (*(own) = *(given), ST_OK) : ST_E_ARGUMENT)

#endif
