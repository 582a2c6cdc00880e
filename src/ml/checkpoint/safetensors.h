/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * safetensors.h - the header of a .safetensors file (https://github.com/huggingface/safetensors). It is an 8-byte little-endian length,
 * followed by a JSON object with one member per tensor and an optional "__metadata__" of strings:
 *
 *     "fc1.weight": {"dtype": "F32", "shape": [256, 784], "data_offsets": [0, 802816]}
 *
 * Offsets are relative to the end of the header. Every byte after the header belongs to exactly one tensor.
 */
#ifndef ST_CHECKPOINT_SAFETENSORS_H
#define ST_CHECKPOINT_SAFETENSORS_H

#include <stddef.h>
#include <stdint.h>

#include "checkpoint/stored_tensor.h"
#include "spiraltorch/host.h"

/*
 * Parses a header's JSON. `behind` is the number of file bytes after it. *tensors receives *count entries, in the header's order;
 * pass *bytes to st_release.
 * Errors: ST_E_FORMAT (gaps, overlaps, wrong sizes or a duplicate name), ST_E_UNSUPPORTED (no JSON parser), ST_E_MEMORY.
 */
st_status st_safetensors_parse(const st_host *host, const char *text, size_t length, uint64_t behind, st_stored_tensor **tensors,
                               size_t *count, size_t *bytes);

/*
 * Serializes a header with its length prefix, padded to a multiple of 8 bytes. *text receives *length bytes; pass *bytes to st_release.
 * ST_E_MEMORY.
 */
st_status st_safetensors_print(const st_host *host, const st_stored_tensor *tensors, size_t count, char **text, size_t *length,
                               size_t *bytes);

#endif
