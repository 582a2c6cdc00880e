/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * fuzz_mesh.c - two agents talk, and the input says where to damage each message: for each, a count, then so many places and bytes to
 * add there. So messages have the right names of the link, which no fuzzer would guess. The input itself is read as one, too.
 */
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include "require.h"
#include "spiraltorch/spiraltorch.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void hear(st_agent *agent, const uint8_t *bytes, size_t size) {
    uint8_t *own = malloc(size + (size == 0)); /* whose end the sanitizer knows */
    require(own != NULL);
    memcpy(own, bytes, size);
    const st_status status = st_agent_read(agent, own, (int64_t)size);
    require(status == ST_OK || status == ST_E_FORMAT || status == ST_E_CAPACITY);
    free(own);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
    static st_context *context;
    const st_context_options alone = {.struct_size = sizeof alone, .threads = 1, .heuristics = ST_HEURISTICS_NONE};
    float numbers[2][6] = {{1, 2, 3, 4, 5, 6}, {9, 0, -1, 7, 5, 2}};
    st_agent *agents[2];
    if (size == 0) return 0;
    if (context == NULL) require(st_context_create(&alone, &context) == ST_OK);
    for (int i = 0; i < 2; i++) {
        st_agent_options options;
        st_tensor *start;
        st_agent_options_init(&options, (uint64_t)i);
        options.part = data[0] >> i & 1 ? 0.3 : 1;
        options.joins = data[0] >> (2 + i) & 1;
        options.damping = data[0] & 16 ? 0.01 : 1;
        require(st_tensor_view(context, 1, 6, 6, numbers[i], &start) == ST_OK &&
                st_agent_create(context, start, &options, &agents[i]) == ST_OK);
        st_tensor_destroy(start);
    }
    require(st_agent_connect(agents[0], 1) == ST_OK);
    for (size_t at = 1, turn = 0; at < size; turn++) {
        uint8_t message[256] = {0};
        int64_t length = 0;
        st_agent_write(agents[turn % 2], turn % 2 == 0, message, sizeof message, &length);
        for (int changes = data[at++] % 4; changes > 0 && at + 1 < size; changes--, at += 2)
            message[data[at]] = (uint8_t)(message[data[at]] + data[at + 1]);
        hear(agents[turn % 2 == 0], message, (uint8_t)(length + message[255]));
    }
    hear(agents[1], data, size);
    st_agent_destroy(agents[0]);
    st_agent_destroy(agents[1]);
    return 0;
}
