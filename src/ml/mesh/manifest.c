/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * manifest.c - two agents match their arrays, and compare the frozen ones.
 *
 * A manifest lists an agent's arrays. Its revision grows whenever a frozen array starts being shared, or the agent adopts a model
 * and its origin. Each message names the sender's revision and the latest one it has seen of the recipient; values are exchanged only while
 * both are up to date. An array that one side shares, or whose checksums differ, is wanted on the other side too, so the decision spreads
 * through the mesh.
 */
#include "base/fail.h"
#include "base/memory.h"
#include "mesh/agent.h"

int st_link_is_agreed(const st_agent *agent, const st_link *link) {
    return st_link_has_current_manifest(link) && link->other_seen == agent->revision && agent->wanted == 0;
}

static uint32_t traits_of(const st_agent_array *array) {
    uint32_t traits = 0;
    if (array->is_double) traits |= ST_IS_DOUBLE;
    if (array->is_statistic) traits |= ST_IS_STATISTIC;
    if (array->is_frozen) traits |= ST_IS_FROZEN;
    if (array->has_origin) traits |= ST_HAS_ORIGIN;
    return traits;
}

size_t st_manifest_write(const st_agent *agent, char *payload) {
    for (size_t i = 0; i < agent->array_count; i++) {
        const st_agent_array *array = &agent->arrays[i];
        const st_manifest_entry entry = {.name = array->name,
                                         .checksum = array->checksum,
                                         .count = (uint32_t)array->count,
                                         .traits = traits_of(array),
                                         .origin = array->origin};
        memcpy(payload + i * sizeof entry, &entry, sizeof entry);
    }
    return agent->array_count * sizeof(st_manifest_entry);
}

void st_manifest_free(const st_agent *agent, st_manifest *manifest) {
    st_release(&agent->resources->host, manifest->own_index, manifest->count * sizeof *manifest->own_index);
    st_release(&agent->resources->host, manifest->traits, agent->array_count);
    st_release(&agent->resources->host, manifest->origins, agent->array_count * sizeof *manifest->origins);
    *manifest = (st_manifest){.revision = 0};
}

static st_manifest_entry entry_at(const st_message *message, size_t i) {
    st_manifest_entry entry;
    memcpy(&entry, message->payload + i * sizeof entry, sizeof entry);
    return entry;
}

/* Returns the index of the array that matches an entry, or array_count. The search starts at *next, after the previous match. */
static size_t find_array(const st_agent *agent, st_manifest_entry entry, int by_name, size_t *next) {
    for (size_t tried = 0; tried < agent->array_count && (by_name || entry.count > 0); tried++) {
        const size_t i = (*next + tried) % agent->array_count;
        if (by_name ? agent->arrays[i].name != entry.name : agent->arrays[i].count == 0) continue;
        *next = i + 1;
        return agent->arrays[i].count == entry.count ? i : agent->array_count;
    }
    return agent->array_count;
}

static st_status match(const st_agent *agent, const st_message *message, st_manifest *manifest) {
    const int by_name = agent->has_names && (message->extension.traits & ST_HAS_NAMES) != 0;
    size_t next = 0, elements = 0;
    for (size_t i = 0; i < manifest->count; i++) {
        const st_manifest_entry entry = entry_at(message, i);
        const size_t own = find_array(agent, entry, by_name, &next);
        manifest->own_index[i] = (uint32_t)own;
        if (own == agent->array_count && entry.count == 0) continue;
        if (own == agent->array_count || manifest->traits[own] != 0)
            return st_fail(ST_E_FORMAT, "array %zu of agent %llu, with %u elements, matches none here by %s; give all the same model", i,
                           (unsigned long long)message->header.from, entry.count, by_name ? "name and size" : "position and size");
        manifest->traits[own] = (uint8_t)(entry.traits | ST_IS_MATCHED);
        manifest->origins[own] = entry.origin;
        elements += entry.count;
    }
    if (elements == agent->count) return ST_OK;
    return st_fail(ST_E_FORMAT, "a message of agent %llu is damaged", (unsigned long long)message->header.from);
}

st_status st_manifest_parse(const st_agent *agent, const st_message *message, st_manifest *manifest) {
    const st_host *host = &agent->resources->host;
    *manifest = (st_manifest){.revision = message->extension.revision, .count = message->extension.entries};
    manifest->own_index = st_allocate(host, manifest->count * sizeof *manifest->own_index);
    manifest->traits = st_allocate_zeroed(host, agent->array_count);
    manifest->origins = st_allocate(host, agent->array_count * sizeof *manifest->origins);
    const st_status status = manifest->own_index != NULL && manifest->traits != NULL && manifest->origins != NULL
                                 ? match(agent, message, manifest)
                                 : st_fail(ST_E_MEMORY, "no memory for the arrays of agent %llu", (unsigned long long)message->header.from);
    if (status != ST_OK) st_manifest_free(agent, manifest);
    return status;
}

void st_manifest_accept(st_agent *agent, st_link *link, const st_message *message, st_manifest *manifest) {
    if (manifest->revision <= link->manifest.revision) return;
    for (size_t i = 0; i < manifest->count; i++) {
        if (manifest->own_index[i] == agent->array_count) continue;
        const st_manifest_entry entry = entry_at(message, i);
        st_agent_array *array = &agent->arrays[manifest->own_index[i]];
        if (!(entry.traits & ST_IS_FROZEN) || entry.checksum != array->checksum) st_agent_want(agent, array);
    }
    st_manifest_free(agent, &link->manifest);
    link->manifest = *manifest;
    *manifest = (st_manifest){.revision = 0};
}
