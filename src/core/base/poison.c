/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* poison.c - see poison.h. */
#include "base/poison.h"

#include "base/fail.h"
#include "base/memory.h"
#include "spiraltorch/measure.h"

enum { MAX_BLOCK_BYTES = 1 << 20 };

static _Thread_local int32_t is_poisoning;

int st_is_poisoning(void) { return is_poisoning; }

int32_t st_set_buffer_poisoning(int32_t is_on) {
    const int32_t was_on = is_poisoning;
    is_poisoning = is_on != 0;
    return was_on;
}

st_status st_poison_buffer(const st_host *host, st_upload_function *upload, void *device, void *buffer, uint64_t bytes, uint32_t word) {
    const size_t words = bytes < MAX_BLOCK_BYTES ? (size_t)bytes / sizeof word + 1 : MAX_BLOCK_BYTES / sizeof word;
    const size_t block_bytes = words * sizeof word;
    uint32_t *block = st_allocate(host, block_bytes);
    if (block == NULL) return st_fail(ST_E_MEMORY, "no memory to overwrite a device's buffer");
    for (size_t i = 0; i < words; i++) block[i] = word;
    st_status status = ST_OK;
    for (uint64_t offset = 0; offset < bytes && status == ST_OK; offset += block_bytes) {
        const uint64_t remaining = bytes - offset;
        status = upload(device, buffer, offset, block, remaining < block_bytes ? remaining : block_bytes);
    }
    st_release(host, block, block_bytes);
    return status;
}
