/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * fuzz_safetensors.c - any bytes as the header of a model file, the first of them saying how many follow it. What is read covers each of
 * those once, and reads back the same after it was written.
 */
#include <stdint.h>
#include <string.h>

#include "base/memory.h"
#include "checkpoint/safetensors.h"
#include "failing_host.h"
#include "require.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
    st_failing_host failing;
    st_stored_tensor *tensors = NULL, *again = NULL;
    size_t count = 0, bytes = 0, again_count = 0, again_bytes = 0, length = 0, text_bytes = 0;
    char *text = NULL;
    if (size == 0) return 0;
    const uint64_t behind = (uint64_t)data[0] * 4;
    st_failing_host_open(&failing, 0);
    const st_host *host = &failing.host;
    if (st_safetensors_parse(host, (const char *)data + 1, size - 1, behind, &tensors, &count, &bytes) == ST_OK) {
        uint64_t total = 0;
        for (size_t i = 0; i < count; i++) {
            require(tensors[i].end <= behind && tensors[i].axes <= ST_TENSOR_AXES && strlen(tensors[i].name) < sizeof tensors[i].name);
            for (size_t j = 0; j < i; j++) require(tensors[j].end <= tensors[i].begin || tensors[i].end <= tensors[j].begin);
            total += tensors[i].end - tensors[i].begin;
        }
        require(total == behind);
        require(st_safetensors_print(host, tensors, count, &text, &length, &text_bytes) == ST_OK && length % 8 == 0);
        require(st_safetensors_parse(host, text + 8, length - 8, behind, &again, &again_count, &again_bytes) == ST_OK);
        require(count == again_count);
        for (size_t i = 0; i < count; i++) require(tensors[i].end == again[i].end && tensors[i].dtype == again[i].dtype);
        st_release(host, text, text_bytes);
        st_release(host, again, again_bytes);
        st_release(host, tensors, bytes);
    } else {
        require(tensors == NULL);
        for (const char *at = st_last_message(); *at != '\0'; at++) require((unsigned char)*at >= 0x20 && *at != 0x7f);
    }
    require(st_failing_host_close(&failing));
    return 0;
}
