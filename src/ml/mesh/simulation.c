/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* simulation.c - a simulated network of agents in one process. Messages are queued until their delivery time, counted in half rounds. */
#include <math.h>
#include <string.h>

#include "base/fail.h"
#include "base/fp_env.h"
#include "base/memory.h"
#include "base/splitmix.h"
#include "base/struct_size.h"
#include "mesh/agent.h"

typedef struct letter {
    struct letter *next;
    uint64_t to;
    int64_t due, size;
    char bytes[];
} letter;

typedef struct member {
    struct member *next;
    st_agent *agent;
    int64_t wakes;
} member;

struct st_mesh {
    const st_host *host;
    st_mesh_options options;
    member *members;
    letter *letters, **end;
    char *draft; /* room for the longest message */
    size_t draft_bytes;
    int64_t time;
    uint64_t draws;
};

/* From 0 to below 1. */
static double draw(st_mesh *mesh) { return (double)(st_random_bits_at(mesh->options.seed, mesh->draws++) >> 11) * 0x1p-53; }

st_status st_mesh_create(st_context *context, const st_mesh_options *options, st_mesh **mesh) {
    ST_PLAIN_FLOATS;
    st_mesh_options own = {.struct_size = sizeof own};
    if (mesh == NULL) return st_fail(ST_E_ARGUMENT, "mesh is NULL; give the address of a pointer");
    *mesh = NULL;
    const st_status status = options != NULL ? ST_READ_STRUCT(st_mesh_options, &own, options, "options") : ST_OK;
    if (status != ST_OK) return status;
    if (!(own.loss >= 0 && own.loss < 1 && own.doubles >= 0 && own.doubles < 1 && own.late >= 0 && own.late < 1) || own.longest_delay < 0)
        return st_fail(ST_E_ARGUMENT, "options: loss, doubles and late must be in [0, 1), and longest_delay at least 0");
    const st_host *host = &st_resources_of(context)->host;
    st_mesh *made = *mesh = st_allocate(host, sizeof *made);
    if (made == NULL) return st_fail(ST_E_MEMORY, "no memory for a mesh");
    *made = (st_mesh){.host = host, .options = own, .end = &made->letters};
    return ST_OK;
}

void st_mesh_destroy(st_mesh *mesh) {
    if (mesh == NULL) return;
    for (letter *each = mesh->letters, *next; each != NULL; each = next) {
        next = each->next;
        st_release(mesh->host, each, sizeof *each + (size_t)each->size);
    }
    for (member *each = mesh->members, *next; each != NULL; each = next) {
        next = each->next;
        st_release(mesh->host, each, sizeof *each);
    }
    st_release(mesh->host, mesh->draft, mesh->draft_bytes);
    st_release(mesh->host, mesh, sizeof *mesh);
}

/* ---- members ------------------------------------------------------------------------------------------------------------------ */

/* Where the list points to the member of this id, or its end. */
static member **place_of(st_mesh *mesh, uint64_t id) {
    member **place = &mesh->members;
    while (*place != NULL && (*place)->agent->options.id != id) place = &(*place)->next;
    return place;
}

/* NULL with a message. */
static member *find(st_mesh *mesh, uint64_t id) {
    member *found = mesh != NULL ? *place_of(mesh, id) : NULL;
    if (found == NULL) st_fail(ST_E_ARGUMENT, "the mesh has no agent %llu; register it first", (unsigned long long)id);
    return found;
}

st_status st_mesh_register(st_mesh *mesh, st_agent *agent) {
    ST_PLAIN_FLOATS;
    if (mesh == NULL || agent == NULL) return st_fail(ST_E_ARGUMENT, "mesh or agent is NULL");
    if (agent->arrays != NULL) return st_fail(ST_E_ARGUMENT, "agent: it shares arrays, so only its owner can deliver its messages");
    member **place = place_of(mesh, agent->options.id);
    if (*place != NULL) return st_fail(ST_E_ARGUMENT, "the mesh has an agent %llu already", (unsigned long long)agent->options.id);
    if ((*place = st_allocate(mesh->host, sizeof **place)) == NULL) return st_fail(ST_E_MEMORY, "no memory for an agent of a mesh");
    **place = (member){.agent = agent};
    return ST_OK;
}

st_status st_mesh_connect(st_mesh *mesh, uint64_t id, uint64_t neighbour) {
    ST_PLAIN_FLOATS;
    const member *own = find(mesh, neighbour) != NULL ? find(mesh, id) : NULL;
    return own != NULL ? st_agent_connect(own->agent, neighbour) : ST_E_ARGUMENT;
}

st_status st_mesh_seed(st_mesh *mesh, uint64_t id, const st_tensor *gradient) {
    ST_PLAIN_FLOATS;
    const member *own = find(mesh, id);
    return own != NULL ? st_agent_add(own->agent, gradient) : ST_E_ARGUMENT;
}

st_status st_mesh_sleep(st_mesh *mesh, uint64_t id, int64_t rounds) {
    ST_PLAIN_FLOATS;
    member *own = find(mesh, id);
    if (own == NULL) return ST_E_ARGUMENT;
    if (rounds < 0 || rounds > INT32_MAX) return st_fail(ST_E_ARGUMENT, "rounds: %lld; give 0 to %d", (long long)rounds, INT32_MAX);
    own->wakes = mesh->time + 2 * rounds;
    return ST_OK;
}

/* Takes the letters out of the list for which `is_done` says so. */
static st_status sift(st_mesh *mesh, int (*is_done)(st_mesh *mesh, const letter *each, uint64_t id, st_status *status), uint64_t id) {
    st_status status = ST_OK;
    for (mesh->end = &mesh->letters; *mesh->end != NULL;) {
        letter *each = *mesh->end;
        if (status != ST_OK || !is_done(mesh, each, id, &status)) {
            mesh->end = &each->next;
            continue;
        }
        *mesh->end = each->next;
        st_release(mesh->host, each, sizeof *each + (size_t)each->size);
    }
    return status;
}

static int is_from(st_mesh *mesh, const letter *each, uint64_t id, st_status *status) {
    uint64_t from = 0;
    (void)mesh;
    *status = st_agent_sender(each->bytes, each->size, &from, NULL);
    return from == id;
}

st_status st_mesh_remove(st_mesh *mesh, uint64_t id, int32_t take_back) {
    ST_PLAIN_FLOATS;
    member *own = find(mesh, id);
    if (own == NULL) return ST_E_ARGUMENT;
    *place_of(mesh, id) = own->next;
    st_release(mesh->host, own, sizeof *own);
    for (const member *each = mesh->members; each != NULL; each = each->next)
        if (st_link_find(each->agent, id) != NULL) st_agent_drop(each->agent, id, take_back);
    return sift(mesh, is_from, id);
}

/* ---- rounds ------------------------------------------------------------------------------------------------------------------- */

static st_status post(st_mesh *mesh, st_agent *agent, uint64_t to) {
    const size_t bytes = (size_t)st_agent_message_size(agent);
    int64_t size = 0;
    if (bytes > mesh->draft_bytes) {
        st_release(mesh->host, mesh->draft, mesh->draft_bytes);
        mesh->draft = st_allocate(mesh->host, bytes);
        mesh->draft_bytes = mesh->draft != NULL ? bytes : 0;
    }
    if (mesh->draft == NULL) return st_fail(ST_E_MEMORY, "no memory for a message");
    const st_status status = st_agent_write(agent, to, mesh->draft, (int64_t)bytes, &size);
    if (status != ST_OK || size == 0 || draw(mesh) < mesh->options.loss) return status;
    for (int copies = draw(mesh) < mesh->options.doubles ? 2 : 1; copies > 0; copies--) {
        letter *made = *mesh->end = st_allocate(mesh->host, sizeof *made + (size_t)size);
        if (made == NULL) return st_fail(ST_E_MEMORY, "no memory for a message");
        const int64_t delay = draw(mesh) < mesh->options.late ? 1 + (int64_t)(draw(mesh) * mesh->options.longest_delay) : 0;
        *made = (letter){.to = to, .due = mesh->time + 2 * delay, .size = size};
        memcpy(made->bytes, mesh->draft, (size_t)size);
        mesh->end = &made->next;
    }
    return ST_OK;
}

static int deliver(st_mesh *mesh, const letter *each, uint64_t unused, st_status *status) {
    const member *to = each->due <= mesh->time ? *place_of(mesh, each->to) : NULL;
    (void)unused;
    if (to != NULL && to->wakes <= mesh->time) *status = st_agent_read(to->agent, each->bytes, each->size);
    return each->due <= mesh->time;
}

/* is_ending: questions are only repeated. */
static st_status run_round(st_mesh *mesh, int is_ending) {
    st_status status = ST_OK;
    for (int asks = 1; asks >= 0; asks--, mesh->time++) {
        for (const member *each = mesh->members; each != NULL; each = each->next)
            for (size_t i = 0; i < each->agent->link_count && each->wakes <= mesh->time && status == ST_OK; i++) {
                const st_link *link = &each->agent->links[i];
                if (link->is_open && link->asks == asks && !(is_ending && asks && !link->awaits))
                    status = post(mesh, each->agent, link->id);
            }
        if (status == ST_OK) status = sift(mesh, deliver, 0);
    }
    return status;
}

st_status st_mesh_round(st_mesh *mesh) {
    ST_PLAIN_FLOATS;
    return mesh == NULL ? st_fail(ST_E_ARGUMENT, "mesh is NULL") : run_round(mesh, 0);
}

/* The largest difference over a link, less what damping takes off; *awaits: a question is out. */
static double largest_difference(st_mesh *mesh, int *awaits) {
    double most = 0;
    *awaits = 0;
    for (const member *each = mesh->members; each != NULL; each = each->next)
        for (const st_link *link = each->agent->links; link != NULL && link < each->agent->links + each->agent->link_count; link++) {
            const st_agent *own = each->agent;
            const member *other = link->is_open && link->asks ? *place_of(mesh, link->id) : NULL;
            if (other == NULL) continue;
            if (other->agent->count != own->count || own->count == 0 || own->options.joins || other->agent->options.joins) return INFINITY;
            *awaits |= link->awaits;
            for (size_t i = 0; i < own->count; i++) {
                const double flow = link->flow != NULL ? (double)(int64_t)link->flow[i] : 0;
                const double size = fabs((double)(int64_t)(other->agent->values[i] - own->values[i]) - st_agent_leaning(own) * flow);
                most = size > most ? size : most;
            }
        }
    return most * ST_AGENT_UNIT;
}

st_status st_mesh_run(st_mesh *mesh, double tolerance, int64_t most_rounds, int64_t *rounds) {
    ST_PLAIN_FLOATS;
    int awaits;
    if (mesh == NULL || !(tolerance > 0)) return st_fail(ST_E_ARGUMENT, "mesh is NULL, or the tolerance is not over 0");
    for (int64_t round = 0;; round++) {
        const double most = largest_difference(mesh, &awaits);
        if (rounds != NULL) *rounds = round;
        if (most <= tolerance && !awaits) return ST_OK;
        if (round >= most_rounds)
            return st_fail(ST_E_CONVERGENCE, "after %lld rounds neighbors differ by %g, above the tolerance of %g", (long long)round, most,
                           tolerance);
        const st_status status = run_round(mesh, most <= tolerance);
        if (status != ST_OK) return status;
    }
}
