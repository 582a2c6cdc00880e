/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* validity.h - reads Arrow's validity bitmaps. */
#ifndef ST_GROUPS_VALIDITY_H
#define ST_GROUPS_VALIDITY_H

#include <stdint.h>

static inline int st_is_null(const uint8_t *validity, int64_t bit) { return (validity[bit >> 3] >> (bit & 7) & 1) == 0; }

#endif
