/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* peers.c - an agent's neighbor table, per-link memory, and termination detection. */
#include <math.h>

#include "base/fail.h"
#include "base/fp_env.h"
#include "base/memory.h"
#include "base/struct_size.h"
#include "mesh/agent.h"

st_link *st_link_find(const st_agent *agent, uint64_t id) {
    for (size_t i = 0; i < agent->link_count; i++)
        if (agent->links[i].is_open && agent->links[i].id == id) return &agent->links[i];
    return NULL;
}

/* The place of a link that was dropped: the one to this neighbour, or where there is no other room, any. */
static st_link *find_place(st_agent *agent, uint64_t id) {
    st_link *any = NULL;
    for (size_t i = 0; i < agent->link_count; i++) {
        if (agent->links[i].id == id) return &agent->links[i];
        if (!agent->links[i].is_open && any == NULL) any = &agent->links[i];
    }
    if (agent->link_count < agent->link_room)
        any = &agent->links[agent->link_count++];
    else if (any != NULL)
        st_link_clear(agent, any, 0); /* it may be suspended */
    if (any != NULL) *any = (st_link){.id = id};
    return any;
}

st_status st_link_open(st_agent *agent, uint64_t id, st_link **link) {
    if ((*link = st_link_find(agent, id)) != NULL) return ST_OK;
    if (agent->link_count == agent->link_room && agent->link_room < ST_AGENT_NEIGHBOURS) {
        const size_t room = agent->link_room == 0 ? 4 : 2 * agent->link_room;
        st_link *links = st_allocate(&agent->resources->host, room * sizeof *links);
        if (links == NULL) return st_fail(ST_E_MEMORY, "no memory for a neighbor");
        for (size_t i = 0; i < agent->link_count; i++) links[i] = agent->links[i];
        st_release(&agent->resources->host, agent->links, agent->link_room * sizeof *links);
        agent->links = links;
        agent->link_room = room;
    }
    st_link *made = *link = find_place(agent, id);
    if (made == NULL)
        return st_fail(ST_E_CAPACITY, "agent %llu would exceed the limit of %d neighbors", (unsigned long long)id, ST_AGENT_NEIGHBOURS);
    st_link_restart(agent, made);
    made->is_open = 1;
    made->asks = 0;
    return ST_OK;
}

static void free_said(const st_agent *agent, st_link *link) {
    st_release(&agent->resources->host, link->said.numbers, link->room * sizeof *link->said.numbers);
    st_release(&agent->resources->host, link->said.places, link->room * sizeof *link->said.places);
    link->said = (st_some_numbers){.count = 0};
    link->room = 0;
}

void st_link_clear(st_agent *agent, st_link *link, int take_back) {
    for (size_t i = 0; i < agent->limbs && take_back && link->flow != NULL; i++) agent->values[i] -= link->flow[i];
    st_release(&agent->resources->host, link->flow, agent->limbs * sizeof *link->flow);
    st_release(&agent->resources->host, link->shadow, agent->count * sizeof *link->shadow);
    free_said(agent, link);
    link->flow = link->shadow = NULL;
    st_manifest_free(agent, &link->manifest);
    st_round_free(agent, &link->round);
    st_lineage_drop_source(agent, link);
    link->other_lineage = (st_lineage){.id = 0, .born = INFINITY};
    link->has_declined = link->other_has_declined = link->is_waiting = link->waits = link->is_refused = link->is_newcomer = 0;
    link->is_extended = link->is_sparse = link->owes_manifest = 0;
    link->other_traits = link->other_revision = link->other_seen = 0;
    link->progress = link->told = (st_link_progress){.state = ST_UNTRACKED};
    link->is_suspended = link->was_resumed = 0;
    link->exchanges = 0;
    link->awaits = link->other_joins = link->other_calm = 0;
    link->owes = -1;
    link->probed.number = 0;
    link->residual = INFINITY;
    link->unsent = 0;
}

void st_link_restart(st_agent *agent, st_link *link) {
    st_link_clear(agent, link, 0);
    link->own = (st_link_name){agent->life, ++agent->links_made};
    link->other.number = 0;
}

st_status st_link_prepare(const st_agent *agent, st_link *link, size_t said, int has_shadow) {
    const st_host *host = &agent->resources->host;
    if (link->flow == NULL) link->flow = st_allocate_zeroed(host, agent->limbs * sizeof *link->flow);
    if (link->shadow == NULL && has_shadow) link->shadow = st_allocate_zeroed(host, agent->count * sizeof *link->shadow);
    if (said > link->room) {
        link->room = said;
        link->said.numbers = st_allocate(host, said * sizeof *link->said.numbers);
        link->said.places = said < agent->count ? st_allocate(host, said * sizeof *link->said.places) : NULL;
        if (link->said.numbers == NULL || (said < agent->count && link->said.places == NULL)) free_said(agent, link);
    }
    if (link->flow != NULL && (link->shadow != NULL || !has_shadow) && said <= link->room) return ST_OK;
    return st_fail(ST_E_MEMORY, "no memory for the link to agent %llu", (unsigned long long)link->id);
}

/*
 * A neighbor that was only busy will still apply the request that it has not answered. If this agent forgot the request, it would never
 * subtract that move, and the sum of all values would change. So a dropped link keeps such an exchange, and connecting again completes it.
 * A peer that stays silent then too may be another program by now, which needs a new handshake.
 */
static int should_suspend(const st_link *link) {
    const int has_open_request = link->awaits || link->round.number > link->exchanges;
    return link->asks && has_open_request && st_link_averages(link) && !link->was_resumed;
}

static void suspend(st_link *link) {
    link->is_suspended = 1;
    link->progress = link->told = (st_link_progress){.state = ST_UNTRACKED};
    link->residual = link->round.residual = INFINITY;
    link->other_calm = 0;
}

static void resume(st_link *link) {
    link->is_suspended = 0;
    link->is_open = link->was_resumed = 1;
    st_round_resend(link);
}

st_status st_agent_connect(st_agent *agent, uint64_t neighbour) {
    ST_PLAIN_FLOATS;
    st_link *link = NULL;
    if (agent == NULL) return st_fail(ST_E_ARGUMENT, "agent is NULL");
    if (neighbour == agent->options.id)
        return st_fail(ST_E_ARGUMENT, "neighbour: %llu is this agent's own id", (unsigned long long)neighbour);
    if (st_link_find(agent, neighbour) != NULL) return ST_OK;
    for (size_t i = 0; i < agent->link_count; i++) {
        if (agent->links[i].id != neighbour || !agent->links[i].is_suspended) continue;
        resume(&agent->links[i]);
        return ST_OK;
    }
    const st_status status = st_link_open(agent, neighbour, &link);
    if (link != NULL) link->asks = 1;
    return status;
}

st_status st_agent_drop(st_agent *agent, uint64_t neighbour, int32_t take_back) {
    ST_PLAIN_FLOATS;
    st_link *link = agent != NULL ? st_link_find(agent, neighbour) : NULL;
    if (link == NULL) return st_fail(ST_E_ARGUMENT, "neighbour: %llu is not linked to this agent", (unsigned long long)neighbour);
    if (take_back && !st_agent_keeps_flow(agent)) return st_fail(ST_E_ARGUMENT, "take_back: needs sharing.takes_back at creation");
    if (take_back && agent->arrays != NULL && !agent->is_in_step) return st_fail(ST_E_STATE, "call st_agent_begin_step first");
    if (!take_back && should_suspend(link))
        suspend(link);
    else
        st_link_clear(agent, link, take_back);
    link->is_open = 0;
    link->took_back = take_back != 0;
    st_waiting_review(agent);
    return ST_OK;
}

uint32_t st_agent_count_neighbours(const st_agent *agent) {
    uint32_t count = 0;
    for (size_t i = 0; i < agent->link_count; i++)
        count += agent->links[i].is_open && agent->links[i].other.number != 0 && !agent->links[i].is_refused;
    return count;
}

double st_agent_degree(const st_agent *agent, const st_message_header *header) {
    const uint32_t own = st_agent_count_neighbours(agent);
    return own > header->neighbours ? own : header->neighbours;
}

int st_agent_has_vector_link(const st_agent *agent) {
    int has_one = agent->part < agent->count;
    for (size_t i = 0; i < agent->link_count; i++)
        has_one |= agent->links[i].is_open && agent->links[i].other.number != 0 && st_link_sends_vectors(&agent->links[i]);
    return has_one;
}

/* ---- coming to rest --------------------------------------------------------------------------------------------------------- */

int st_agent_calm(const st_agent *agent) {
    int least = ST_SETTLED - 1, has_heard = 0;
    if (agent->is_settled) return ST_SETTLED;
    if (agent->tolerance < 0) return 0;
    for (size_t i = 0; i < agent->link_count; i++) {
        const st_link *link = &agent->links[i];
        if (!link->is_open || link->is_refused) continue;
        if (!(link->residual <= agent->tolerance)) return 0;
        least = link->other_calm < least ? link->other_calm : least;
        has_heard |= link->other_calm >= ST_SETTLED;
    }
    return has_heard ? ST_SETTLED : least + 1;
}

/* A neighbour that was near rest with this agent, and has gone on, was settled. One that is ahead otherwise was there before this agent. */
void st_link_hear_calm(st_agent *agent, st_link *link, const st_message_header *header) {
    const int32_t ahead = (int32_t)(header->rests - agent->rests);
    const int has_rested = ahead > 0 || (ahead == 0 && header->calm >= ST_SETTLED);
    if (has_rested && (agent->is_settled || (agent->tolerance >= 0 && link->other_calm >= ST_SETTLED / 2))) {
        agent->is_settled = 1;
        link->other_calm = ST_SETTLED;
        return;
    }
    for (size_t i = 0; i < agent->link_count && ahead > 0; i++) agent->links[i].other_calm = 0;
    if (ahead > 0) agent->rests = header->rests;
    link->other_calm = ahead < 0 ? 0 : header->calm;
}

void st_agent_forget_residuals(st_agent *agent) {
    for (size_t i = 0; i < agent->link_count; i++) {
        agent->links[i].residual = agent->links[i].round.residual = INFINITY;
        agent->links[i].other_calm = 0;
    }
}

st_status st_agent_settle(st_agent *agent, double tolerance) {
    ST_PLAIN_FLOATS;
    if (agent == NULL || isnan(tolerance)) return st_fail(ST_E_ARGUMENT, "agent is NULL, or the tolerance is NaN");
    agent->rests += agent->is_settled != 0;
    agent->tolerance = tolerance;
    agent->is_settled = 0;
    if (tolerance >= 0) st_agent_forget_residuals(agent);
    return ST_OK;
}

st_status st_agent_get_info(const st_agent *agent, st_agent_info *info) {
    ST_PLAIN_FLOATS;
    if (agent == NULL || info == NULL) return st_fail(ST_E_ARGUMENT, "agent or info is NULL");
    const st_status status = ST_CHECK_SIZE(st_agent_info, info, "info");
    st_agent_info own = {.struct_size = sizeof own,
                         .is_settled = st_agent_calm(agent) == ST_SETTLED,
                         .numbers = (int64_t)agent->count,
                         .refused = agent->refused,
                         .is_joining = agent->options.joins != 0,
                         .has_rejoined = agent->has_rejoined,
                         .progress = st_waiting_progress(agent),
                         .must_wait = agent->progress.is_waiting,
                         .is_rejected = st_lineage_is_rejected(agent),
                         .has_uneven_finish = st_waiting_has_uneven_finish(agent)};
    for (size_t i = 0; i < agent->link_count; i++) own.neighbours += agent->links[i].is_open;
    if (status == ST_OK) *info = own;
    return status;
}

st_status st_agent_get_neighbour(const st_agent *agent, int32_t index, st_neighbour_info *info) {
    ST_PLAIN_FLOATS;
    if (agent == NULL || info == NULL) return st_fail(ST_E_ARGUMENT, "agent or info is NULL");
    const st_status status = ST_CHECK_SIZE(st_neighbour_info, info, "info");
    int32_t seen = 0;
    for (size_t i = 0; i < agent->link_count && status == ST_OK; i++) {
        const st_link *link = &agent->links[i];
        if (!link->is_open || seen++ != index) continue;
        const int32_t version = link->is_extended ? ST_EXTENDED_VERSION : 1;
        const st_neighbour_info own = {.struct_size = sizeof own,
                                       .id = link->id,
                                       .is_asked = link->asks,
                                       .awaits = link->awaits,
                                       .is_settled = link->other_calm >= ST_SETTLED,
                                       .exchanges = (int64_t)link->exchanges,
                                       .residual = link->residual,
                                       .progress = link->progress.reported,
                                       .version = link->other.number == 0 ? 0 : version,
                                       .is_refused = link->is_refused};
        *info = own;
        return ST_OK;
    }
    return status != ST_OK ? status : st_fail(ST_E_ARGUMENT, "index: %d; the agent has %d neighbors", index, seen);
}
