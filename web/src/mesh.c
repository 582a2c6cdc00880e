/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* mesh.c - WebAssembly exports for mesh.js: an agent that shares named float32 arrays. Ids are passed as BigInts. */
#include <stdlib.h>
#include <string.h>

#include "exports.h"
#include "spiraltorch/spiraltorch.h"

/* An agent draws its incarnation number from st_fresh_seed. The module has no source of randomness, so JavaScript supplies it. */
static uint64_t supplied_seed;

uint64_t st_fresh_seed(void) { return supplied_seed; }

/* names: one after the other, each ending in a 0 byte. joins: 1 always, 0 never, -1 the default. Returns NULL on failure. */
WEB_EXPORT(agent_open)
st_agent *web_agent_open(int32_t count, const char *names, const int32_t *lengths, void *const *data, uint64_t id, uint64_t run,
                         uint64_t seed, int32_t joins, double share, double damping, double patience, int32_t waits) {
    st_shared_array *arrays = calloc((size_t)count + 1, sizeof *arrays);
    if (arrays == NULL) return NULL;
    for (int32_t i = 0; i < count; i++, names += strlen(names) + 1)
        arrays[i] = (st_shared_array){.name = names, .count = lengths[i], .dtype = ST_F32};
    st_agent_options options;
    st_agent_options_init(&options, id);
    options.run = run;
    options.joins = joins > 0;
    options.damping = damping;
    const st_sharing_options sharing = {.struct_size = sizeof sharing,
                                        .rejoins = joins < 0,
                                        .share = share,
                                        .patience = patience,
                                        .never_waits = !waits,
                                        .always_averages = joins == 0};
    st_agent *agent = NULL;
    supplied_seed = seed;
    (void)st_agent_create_shared(NULL, count, arrays, data, &options, &sharing, &agent);
    free(arrays);
    return agent;
}

WEB_EXPORT(agent_close) void web_agent_close(st_agent *agent) { st_agent_destroy(agent); }

WEB_EXPORT(agent_connect) st_status web_agent_connect(st_agent *agent, uint64_t id) { return st_agent_connect(agent, id); }

WEB_EXPORT(agent_drop) st_status web_agent_drop(st_agent *agent, uint64_t id) { return st_agent_drop(agent, id, 0); }

WEB_EXPORT(agent_settle) st_status web_agent_settle(st_agent *agent, double tolerance) { return st_agent_settle(agent, tolerance); }

WEB_EXPORT(agent_begin_step) st_status web_agent_begin_step(st_agent *agent, void *const *data, int32_t updates, double now) {
    return st_agent_begin_step(agent, data, updates, now);
}

WEB_EXPORT(agent_end_step) st_status web_agent_end_step(st_agent *agent, void *const *data) { return st_agent_end_step(agent, data); }

WEB_EXPORT(agent_expect) st_status web_agent_expect(st_agent *agent, int32_t expects) { return st_agent_expect(agent, expects); }

WEB_EXPORT(agent_end_wait) st_status web_agent_end_wait(st_agent *agent) { return st_agent_end_wait(agent); }

WEB_EXPORT(agent_message_size) double web_agent_message_size(const st_agent *agent) { return (double)st_agent_message_size(agent); }

/* Returns the size of the message, or a status below 0. `message` holds agent_message_size bytes. */
WEB_EXPORT(agent_write) double web_agent_write(st_agent *agent, uint64_t id, void *message) {
    int64_t size = 0;
    const st_status status = st_agent_write(agent, id, message, st_agent_message_size(agent), &size);
    return status == ST_OK ? (double)size : status;
}

WEB_EXPORT(agent_write_progress) double web_agent_write_progress(st_agent *agent, uint64_t id, void *message) {
    int64_t size = 0;
    const st_status status = st_agent_write_progress(agent, id, message, st_agent_message_size(agent), &size);
    return status == ST_OK ? (double)size : status;
}

WEB_EXPORT(agent_read) st_status web_agent_read(st_agent *agent, const void *message, uint32_t size) {
    return st_agent_read(agent, message, size);
}

/* Writes is_settled, is_joining, has_rejoined, progress, must_wait, is_rejected and has_uneven_finish. */
WEB_EXPORT(agent_status) void web_agent_status(const st_agent *agent, double *fields) {
    st_agent_info info = {.struct_size = sizeof info};
    (void)st_agent_get_info(agent, &info);
    const double all[] = {info.is_settled, info.is_joining,  info.has_rejoined,     info.progress,
                          info.must_wait,  info.is_rejected, info.has_uneven_finish};
    memcpy(fields, all, sizeof all);
}

/* Writes awaits, is_settled, exchanges, residual and is_refused. Returns 0 if there is no such neighbor. */
WEB_EXPORT(agent_link) int32_t web_agent_link(const st_agent *agent, uint64_t id, double *fields) {
    st_neighbour_info info = {.struct_size = sizeof info};
    for (int32_t i = 0; st_agent_get_neighbour(agent, i, &info) == ST_OK; i++) {
        if (info.id != id) continue;
        const double all[] = {info.awaits, info.is_settled, (double)info.exchanges, info.residual, info.is_refused};
        memcpy(fields, all, sizeof all);
        return 1;
    }
    return 0;
}
