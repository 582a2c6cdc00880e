/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* request_size.h - checks the struct_size of a request that an _init function fills. Such a struct never grows. */
#ifndef ST_BASE_REQUEST_SIZE_H
#define ST_BASE_REQUEST_SIZE_H

#include <stddef.h>
#include <stdint.h>

#include "base/fail.h"

/* Evaluates to ST_OK, or to ST_E_ARGUMENT with a message that names `type`_init. The request must not be NULL. */
#define ST_CHECK_REQUEST_SIZE(type, request) st_check_request_size((request)->struct_size, sizeof(type), #type)

static inline st_status st_check_request_size(uint32_t given, size_t expected, const char *type) {
    return given == expected ? ST_OK : st_fail(ST_E_ARGUMENT, "request.struct_size is %u; start from %s_init", given, type);
}

#endif
