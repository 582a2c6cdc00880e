/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* struct_compat.h - the spelling of a check in struct_size.h that nearest_request.c uses. */
#ifndef ST_BASE_STRUCT_COMPAT_H
#define ST_BASE_STRUCT_COMPAT_H

#include "base/struct_size.h"

#define ST_SIZED_READ ST_READ_STRUCT

#endif
