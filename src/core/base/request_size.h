/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* request_size.h - the spelling of a check in struct_size.h that nearest_request.c uses. */
#ifndef ST_BASE_REQUEST_SIZE_H
#define ST_BASE_REQUEST_SIZE_H

#include "base/struct_size.h"

#define ST_CHECK_REQUEST_SIZE(type, request) ST_CHECK_INITIALIZED(type, request, "request")

#endif
