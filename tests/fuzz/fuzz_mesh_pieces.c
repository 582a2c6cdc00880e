/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * fuzz_mesh_pieces.c - version 3 of the mesh protocol. Two agents that share arrays exchange messages, and the input says how to damage
 * each one, so that damaged messages still carry valid link names. The first byte chooses the options. Then, for each message: a control
 * byte, followed by up to three edits of a 16-bit offset and a byte to add there.
 */
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include "require.h"
#include "spiraltorch/spiraltorch.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

enum { BYTES = 640, EDITS = 3, SAME_SENDER = 4, LOST = 8, SETTLES = 16, RESTARTS = 0xe0 };

typedef struct site {
    st_agent *agent;
    float weights[7], base[2];
    double variance[2];
    void *data[4];
} site;

static void start(site *at, st_context *context, uint64_t id, uint8_t choices) {
    const st_shared_array arrays[] = {{"weights", 7, 0, ST_F32, ST_SHARED_PARAMETER},
                                      {"variance", 2, 0, ST_F64, ST_SHARED_STATISTIC},
                                      {"base", 2, choices & 1 ? id : 0, ST_F32, ST_SHARED_FROZEN},
                                      {"codes", 0, id, ST_F32, ST_SHARED_FROZEN}};
    const st_sharing_options sharing = {
        .struct_size = sizeof sharing, .piece = choices & 2 ? 3 : 0, .takes_back = choices & 4, .rejoins = 1, .share = 1};
    st_agent_options options;
    st_agent_options_init(&options, id);
    options.joins = choices >> (3 + id) & 1;
    options.part = choices & 32 && id == 0 ? 0.3 : 1;
    options.damping = choices & 64 ? 0.01 : 1;
    st_agent_destroy(at->agent);
    *at = (site){
        .weights = {1, 2, choices & 128 ? (float)id : 0}, .variance = {choices & 32 ? 1 : 1e12}, .data = {at->weights, at->variance}};
    require(st_agent_create_shared(context, 4, arrays, at->data, &options, &sharing, &at->agent) == ST_OK);
    if (id == 0) require(st_agent_connect(at->agent, 1) == ST_OK);
}

static void deliver(site *to, const uint8_t *bytes, size_t size, double now) {
    uint8_t *own = malloc(size + (size == 0)); /* so that the sanitizer knows its end */
    require(own != NULL);
    memcpy(own, bytes, size);
    if (st_agent_wants(to->agent, 2)) to->data[2] = to->base;
    to->weights[0] += 0.5F;
    st_status status = st_agent_begin_step(to->agent, to->data, 1, now);
    require(status == ST_OK || status == ST_E_RANGE); /* false values can push a total out of range */
    if (status == ST_OK) {
        status = st_agent_read(to->agent, own, (int64_t)size);
        require(status == ST_OK || status == ST_E_FORMAT || status == ST_E_CAPACITY);
        require(st_agent_end_step(to->agent, to->data) == ST_OK && st_agent_end_wait(to->agent) == ST_OK);
    }
    free(own);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
    static st_context *context;
    const st_context_options alone = {.struct_size = sizeof alone, .threads = 1, .heuristics = ST_HEURISTICS_NONE};
    site sites[2] = {{.agent = NULL}, {.agent = NULL}};
    if (size == 0) return 0;
    if (context == NULL) require(st_context_create(&alone, &context) == ST_OK);
    for (uint64_t id = 0; id < 2; id++) start(&sites[id], context, id, data[0]);
    for (size_t at = 1, from = 0; at < size;) {
        const uint8_t control = data[at++];
        uint8_t message[BYTES] = {0};
        int64_t length = 0;
        if ((control & RESTARTS) == RESTARTS) start(&sites[from], context, from, data[0]);
        if (control & SETTLES) require(st_agent_settle(sites[from].agent, 1e-6) == ST_OK);
        (void)st_agent_write(sites[from].agent, 1 - from, message, BYTES, &length);
        require(length <= st_agent_message_size(sites[from].agent));
        for (int edits = control & EDITS; edits > 0 && at + 2 < size; edits--, at += 3)
            message[(data[at] | data[at + 1] << 8) % BYTES] += data[at + 2];
        if (!(control & LOST))
            deliver(&sites[1 - from], message, (size_t)(length + message[BYTES - 1] * 4 + message[BYTES - 2]) % BYTES, (double)at);
        if (!(control & SAME_SENDER)) from = 1 - from;
    }
    deliver(&sites[1], data, size, (double)size);
    for (int i = 0; i < 2; i++) st_agent_destroy(sites[i].agent);
    return 0;
}
