/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* multiselect_32_portable.c - scalar multiselect.inc for 32-bit keys. */
#include <stddef.h>
#include <stdint.h>

#include "base/inline.h"

typedef uint32_t KEY, VECTOR;
enum { WIDTH = 1 };
INLINE VECTOR load_vector(const KEY *from) { return *from; }
INLINE VECTOR vector_of(KEY key) { return key; }
INLINE size_t spread(VECTOR key, VECTOR pivot, KEY *left, KEY *right) {
    *left = key;
    *right = key;
    return key < pivot;
}

#define PICK st_pick_32_portable
#include "cpu/quantiles/multiselect.inc"
