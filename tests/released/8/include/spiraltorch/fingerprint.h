/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* fingerprint.h - detects changes of a value, for caches of what was computed from it. */
#ifndef SPIRALTORCH_FINGERPRINT_H
#define SPIRALTORCH_FINGERPRINT_H

#include "spiraltorch/autograd.h"

#ifdef __cplusplus
extern "C" {
#endif

/*
 * Computes a 64-bit hash that changes when a value gets other memory or another layout, and with each write to its memory through any
 * value, including those of st_value_data. It takes constant time, does not wait for a GPU, and has a meaning only in this process.
 *
 * Memory that was borrowed or lent (shared_values.h) can change without notice. With `reads_lent`, its bytes are hashed too.
 * Errors: ST_E_ARGUMENT if the value is not on a tape, ST_E_MEMORY.
 */
ST_API st_status st_value_fingerprint(st_value *value, int reads_lent, uint64_t *fingerprint);

#ifdef __cplusplus
}
#endif

#endif
