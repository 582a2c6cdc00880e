/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* integer_keys.h - reads fixed keys of 1, 2, 4 or 8 bytes as signed integers. */
#ifndef ST_GROUPS_INTEGER_KEYS_H
#define ST_GROUPS_INTEGER_KEYS_H

#include "rank/element_bits.h"
#include "rank/validity.h"

/* Returns the sign-extended bits. The items need no alignment. */
INLINE uint64_t st_integer_key(size_t size, const void *items, size_t index) {
    const uint64_t sign = UINT64_C(1) << (8 * size - 1);
    return (st_load_bits(size, (const char *)items + index * size) ^ sign) - sign;
}

#endif
