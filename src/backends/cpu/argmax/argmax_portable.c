/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* argmax_portable.c - argmax.inc for any CPU. */
#include "cpu/vector/vector_portable.h"

#define ARGMAX st_argmax_portable
#include "cpu/argmax/argmax.inc"
