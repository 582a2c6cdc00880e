/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * exchange.c - the gossip protocol: which messages an agent sends, and how it handles those it receives.
 *
 *     requester                        responder
 *     HELLO, its link name      ->
 *                               <-     HELLO, both link names
 *     QUESTION 1                ->     applies the update
 *     QUESTION 1 (resent)       ->     detects the duplicate
 *     subtracts the update      <-     ANSWER 1, once per request received
 *     QUESTION 2                ->
 *
 * A message is applied only if it carries both sides' current names for the link. A late message thus has no effect after either side has
 * dropped the link or restarted. The new name tells the other side that this has happened.
 *
 * Between two agents that share arrays, MANIFESTs follow the first HELLO (manifest.c), and requests and responses come in pieces
 * (pieces.c). The MANIFESTs are repeated until each side has decided whether to adopt the other's model (lineage.c).
 */
#include <string.h>

#include "base/fail.h"
#include "base/fp_env.h"
#include "mesh/agent.h"

static int is_same(st_link_name a, st_link_name b) { return a.life == b.life && a.number == b.number; }

/* Whether a statistic is beyond the range of a message that holds a whole vector. */
static int has_large_statistic(const st_agent *agent) {
    uint64_t any = 0;
    for (size_t i = agent->count; i < agent->limbs; i++) any |= agent->values[i];
    return any != 0;
}

static int newest_version(const st_agent *agent) { return agent->arrays != NULL ? ST_EXTENDED_VERSION : 1; }

int64_t st_agent_message_size(const st_agent *agent) {
    if (agent == NULL) return 0;
    const size_t headers = st_header_bytes(newest_version(agent)) + agent->array_count * sizeof(st_manifest_entry);
    return (int64_t)(headers + st_vector_bytes(agent->count, agent->count));
}

/* ---- writing ----------------------------------------------------------------------------------------------------------------- */

/* Whether the requester may begin: to copy values if one side is joining, or else to average them. */
static int may_request(const st_agent *agent, const st_link *link) {
    return st_link_is_agreed(agent, link) && !link->is_refused && (agent->options.joins || link->other_joins || st_link_averages(link));
}

/* Returns the kind of the next message, or -1 if there is none. */
static int kind_for(const st_agent *agent, st_link *link) {
    if (link->is_extended && (link->asks ? !may_request(agent, link) : link->owes_manifest)) return ST_MANIFEST;
    if (!st_link_sends_vectors(link)) {
        if (link->asks) return agent->options.joins && link->other_joins ? ST_MANIFEST : ST_PIECE_REQUEST;
        return st_round_owes(link) ? ST_PIECE_RESPONSE : -1;
    }
    if (agent->count == 0 || (!link->asks && link->owes < 0)) return -1;
    if (link->other.number != 0 && (agent->wanted > 0 || has_large_statistic(agent))) return -1;
    if (link->other.number == 0 || agent->options.joins) return ST_HELLO;
    return link->other_joins ? ST_START : link->asks ? ST_QUESTION : link->owes;
}

/* A question of all numbers has them as they are now, also when it is repeated. Where there is a shadow, both sides must get the same. */
static st_status find_question(const st_agent *agent, st_link *link, st_some_numbers *said) {
    const int has_parts = agent->part < agent->count;
    st_status status = st_link_prepare(agent, link, has_parts ? agent->part : 0, has_parts);
    if (status != ST_OK || !has_parts) return status;
    if (link->exchanges == 0) {
        if (link->said.count == 0) memcpy(link->shadow, agent->values, agent->count * sizeof *agent->values);
        link->said.count = agent->part;
        said->numbers = link->shadow;
        return ST_OK;
    }
    if (link->said.count == 0) status = st_link_choose(agent, link);
    *said = link->said;
    return status;
}

static st_status write_vector(const st_agent *agent, st_link *link, st_message *message, char *payload) {
    const int kind = message->header.kind;
    st_some_numbers said = kind == ST_ANSWER ? link->said : (st_some_numbers){kind == ST_HELLO ? 0 : agent->count, agent->values, NULL};
    const st_status status = kind == ST_QUESTION ? find_question(agent, link, &said) : ST_OK;
    if (status != ST_OK) return status;
    if (said.count > 0) memcpy(payload, said.numbers, said.count * sizeof *said.numbers);
    if (said.count < agent->count && said.places != NULL)
        memcpy(payload + said.count * sizeof *said.numbers, said.places, said.count * sizeof *said.places);
    message->header.count = said.count;
    message->header.residual = link->asks ? link->unsent : link->residual;
    message->size = (size_t)st_vector_bytes(agent->count, said.count);
    link->awaits = link->asks;
    link->owes = -1;
    return ST_OK;
}

static st_status write_payload(st_agent *agent, st_link *link, st_message *message, char *payload) {
    switch (message->header.kind) {
        case ST_MANIFEST:
            message->extension.entries = (uint32_t)agent->array_count;
            message->size = st_manifest_write(agent, payload);
            link->awaits = link->asks;
            link->owes_manifest = 0;
            return ST_OK;
        case ST_PIECE_REQUEST: return st_round_write_request(agent, link, message, payload);
        case ST_PIECE_RESPONSE: st_round_write_response(link, message, payload); return ST_OK;
        default: return write_vector(agent, link, message, payload);
    }
}

static uint8_t flags_for(const st_agent *agent, const st_link *link) {
    uint8_t flags = 0;
    if (link->asks) flags |= ST_ASKS;
    if (agent->options.joins) flags |= ST_JOINS;
    if (link->took_back) flags |= ST_TOOK_BACK;
    if (agent->part < agent->count) flags |= ST_SENDS_PARTS;
    if (agent->arrays != NULL) flags |= ST_KNOWS_VERSION_3;
    return flags;
}

static st_message_header header_for(const st_agent *agent, const st_link *link, int kind) {
    return (st_message_header){
        .magic = {'S', 'T', 'g', 'm'},
        .version = link->is_extended ? ST_EXTENDED_VERSION : 1,
        .kind = (uint8_t)kind,
        .flags = flags_for(agent, link),
        .calm = (uint8_t)st_agent_calm(agent),
        .from = agent->options.id,
        .to = link->id,
        .run = agent->options.run,
        .sender = link->own,
        .addressee = link->other,
        .question = link->exchanges + (uint64_t)link->asks,
        .numbers = agent->count,
        .neighbours = st_agent_count_neighbours(agent),
        .rests = agent->rests,
    };
}

static st_message_extension extension_for(const st_agent *agent, st_link *link) {
    st_message_extension extension = {.revision = agent->revision, .seen = link->manifest.revision};
    if (agent->has_names) extension.traits |= ST_HAS_NAMES;
    if (st_agent_keeps_flow(agent)) extension.traits |= ST_KEEPS_FLOW;
    if (agent->has_trained) extension.traits |= ST_HAS_TRAINED;
    st_lineage_write(agent, link, &extension);
    st_waiting_write(agent, link, &extension);
    return extension;
}

/* Writes a HELLO to another life of the peer, which does not affect the exchange with the current one. Returns its size. */
static int64_t write_probe(const st_agent *agent, st_link *link, void *message) {
    st_message_header header = header_for(agent, link, ST_HELLO);
    header.version = 1;
    header.addressee = link->probed;
    link->probed.number = 0;
    memcpy(message, &header, sizeof header);
    return sizeof header;
}

/* Validates the arguments of a write. Returns NULL for ST_E_ARGUMENT. */
static st_link *begin_write(const st_agent *agent, uint64_t neighbour, int64_t *size) {
    if (agent == NULL || size == NULL) {
        st_fail(ST_E_ARGUMENT, "agent or size is NULL");
        return NULL;
    }
    *size = 0;
    st_link *link = st_link_find(agent, neighbour);
    if (link == NULL) st_fail(ST_E_ARGUMENT, "neighbour: %llu is not linked to this agent; connect first", (unsigned long long)neighbour);
    return link;
}

static st_status refuse_capacity(const st_agent *agent, int64_t capacity) {
    return st_fail(ST_E_CAPACITY, "capacity: %lld bytes; a message may have %lld", (long long)capacity,
                   (long long)st_agent_message_size(agent));
}

st_status st_agent_write_progress(st_agent *agent, uint64_t neighbour, void *message, int64_t capacity, int64_t *size) {
    ST_PLAIN_FLOATS;
    st_link *link = begin_write(agent, neighbour, size);
    if (link == NULL) return ST_E_ARGUMENT;
    if (!st_waiting_owes_report(agent, link)) return ST_OK;
    if (message == NULL || capacity < st_agent_message_size(agent)) return refuse_capacity(agent, capacity);
    const st_message_header header = header_for(agent, link, ST_HELLO);
    const st_message_extension extension = extension_for(agent, link);
    memcpy(message, &header, sizeof header);
    memcpy((char *)message + sizeof header, &extension, sizeof extension);
    *size = sizeof header + sizeof extension;
    return ST_OK;
}

st_status st_agent_write(st_agent *agent, uint64_t neighbour, void *message, int64_t capacity, int64_t *size) {
    ST_PLAIN_FLOATS;
    st_link *link = begin_write(agent, neighbour, size);
    if (link == NULL) return ST_E_ARGUMENT;
    const int kind = kind_for(agent, link);
    if (kind < 0 && link->probed.number == 0) return ST_OK;
    if (message == NULL || capacity < st_agent_message_size(agent)) return refuse_capacity(agent, capacity);
    if (link->probed.number != 0) {
        *size = write_probe(agent, link, message);
        return ST_OK;
    }
    st_message draft = {.header = header_for(agent, link, kind)};
    if (link->is_extended) draft.extension = extension_for(agent, link);
    const size_t start = st_header_bytes(draft.header.version);
    const st_status status = write_payload(agent, link, &draft, (char *)message + start);
    if (status != ST_OK) return status;
    memcpy(message, &draft.header, sizeof draft.header);
    memcpy((char *)message + sizeof draft.header, &draft.extension, start - sizeof draft.header);
    *size = (int64_t)(start + draft.size);
    return ST_OK;
}

/* ---- reading ----------------------------------------------------------------------------------------------------------------- */

static st_status check_for(const st_agent *agent, const st_message_header *header) {
    const unsigned long long from = header->from;
    if (header->flags & ST_KNOWS_VERSION_2 && agent->arrays != NULL)
        return st_fail(ST_E_FORMAT, "agent %llu runs an earlier release of SpiralTorch; run the same release on both", from);
    if (header->run != agent->options.run)
        return st_fail(ST_E_FORMAT, "agent %llu is of run %llu, and this one of %llu", from, (unsigned long long)header->run,
                       (unsigned long long)agent->options.run);
    if (header->to != agent->options.id || header->from == agent->options.id)
        return st_fail(ST_E_FORMAT, "agent %llu wrote to %llu, and this is %llu; give each an id of its own", from,
                       (unsigned long long)header->to, (unsigned long long)agent->options.id);
    if (header->numbers != agent->count)
        return st_fail(ST_E_FORMAT, "agent %llu has %llu numbers, and this one %zu; give all the same model", from,
                       (unsigned long long)header->numbers, agent->count);
    if ((header->flags & (ST_KNOWS_VERSION_3 | ST_SENDS_PARTS)) != ST_KNOWS_VERSION_3 && has_large_statistic(agent))
        return st_fail(ST_E_FORMAT, "agent %llu uses protocol version 1 or sparse messages, which cannot hold a statistic above 2^28",
                       from);
    const int is_whole = header->count == header->numbers || header->flags & ST_SENDS_PARTS;
    if (header->kind == ST_QUESTION ? header->flags & ST_ASKS && is_whole : header->kind != ST_ANSWER || !(header->flags & ST_ASKS))
        return ST_OK;
    return st_fail(ST_E_FORMAT, "a message of agent %llu is damaged", from);
}

static int is_former(const st_link *link, uint64_t life) {
    for (size_t i = 0; i < ST_FORMER_LIVES; i++)
        if (link->former[i] == life) return 1;
    return 0;
}

static int is_for_earlier_life(const st_agent *agent, const st_message_header *header) {
    return header->addressee.life != 0 && header->addressee.life != agent->life;
}

/*
 * Records the peer's name for the link; a new name restarts the link. Returns 0 if the message belongs to a closed link.
 *
 * Lives have no order, so a late message of a life that has ended can displace the current one. This side therefore takes a new name at
 * each change of life, and only probes a life that may have ended. One that knows the new name has not.
 */
static int meet(st_agent *agent, st_link *link, const st_message_header *header) {
    const st_link_name name = header->sender;
    if (is_same(name, link->other)) return 1;
    if (name.life == link->other.life && name.number < link->other.number) return 0;
    const int is_new_life = name.life != link->other.life && link->other.life != 0;
    const int may_have_ended = is_former(link, name.life) || is_for_earlier_life(agent, header);
    if (is_new_life && may_have_ended && !is_same(header->addressee, link->own)) {
        link->probed = name;
        return 0;
    }
    st_link_clear(agent, link, header->flags & ST_TOOK_BACK);
    if (is_new_life) {
        memmove(link->former + 1, link->former, sizeof link->former - sizeof *link->former);
        link->former[0] = link->other.life;
        link->is_returning |= link->has_met;
        link->has_averaged = 0;
        st_link_restart(agent, link);
    }
    link->other = name;
    return 1;
}

static st_status hear_question(st_agent *agent, st_link *link, const st_message_header *header, const char *numbers) {
    if (header->question == link->exchanges + 1) {
        st_status status = st_link_prepare(agent, link, agent->part, agent->part < agent->count || header->flags & ST_SENDS_PARTS);
        if (status == ST_OK) status = st_link_move(agent, link, header, numbers, st_agent_degree(agent, header));
        if (status != ST_OK) return status;
        st_lineage_merge(agent, link);
        link->exchanges++;
    }
    if (header->question != link->exchanges || link->exchanges == 0) return ST_OK;
    st_link_hear_calm(agent, link, header);
    link->owes = ST_ANSWER;
    return ST_OK;
}

static void hear_answer(st_agent *agent, st_link *link, const st_message_header *header, const char *numbers) {
    if (header->question != link->exchanges + 1 || link->flow == NULL) return;
    st_link_move_back(agent, link, header, numbers);
    st_lineage_merge(agent, link);
    link->exchanges++;
    link->said.count = 0;
    link->awaits = 0;
    link->residual = header->residual;
    st_link_hear_calm(agent, link, header);
}

static st_status hear_vector(st_agent *agent, st_link *link, const st_message *message) {
    const st_message_header *header = &message->header;
    const int is_ready = agent->wanted == 0, is_ours = is_same(header->addressee, link->own) && !agent->options.joins && is_ready;
    if (header->kind == ST_START && is_ready && st_agent_copies_from(agent, link)) {
        memset(agent->values, 0, agent->limbs * sizeof *agent->values);
        memcpy(agent->values, message->payload, agent->count * sizeof *agent->values);
        st_agent_finish_joining(agent, link);
        link->awaits = 0;
    }
    if (header->kind == ST_QUESTION && is_ours) return hear_question(agent, link, header, message->payload);
    if (header->kind == ST_ANSWER && is_ours) hear_answer(agent, link, header, message->payload);
    if (!link->asks && link->owes < 0) link->owes = ST_HELLO;
    return ST_OK;
}

static void hear_extension(st_agent *agent, st_link *link, const st_message_extension *extension) {
    link->other_traits = extension->traits;
    if (extension->revision > link->other_revision) link->other_revision = extension->revision;
    if (extension->seen > link->other_seen) link->other_seen = extension->seen;
    st_lineage_read(agent, link, extension);
    st_waiting_read(agent, link, extension);
}

/* The MANIFESTs go on, so that the other side learns of the refusal. Only the first message is an error, and is answered at once. */
static st_status hear_refused(st_link *link, int is_first) {
    link->owes_manifest = !link->asks;
    if (!is_first) return ST_OK;
    link->awaits = 0;
    return st_fail(ST_E_FORMAT,
                   "agent %llu started from other values than this one, and one of them has trained; initialize all with the same seed, or "
                   "set options.joins or sharing.always_averages",
                   (unsigned long long)link->id);
}

static st_status hear_extended(st_agent *agent, st_link *link, const st_message *message, st_manifest *manifest) {
    const int kind = message->header.kind, was_refused = link->is_refused;
    const int is_ours = message->header.version == ST_EXTENDED_VERSION && is_same(message->header.addressee, link->own);
    if (is_ours && kind == ST_MANIFEST) st_manifest_accept(agent, link, message, manifest);
    if (is_ours) hear_extension(agent, link, &message->extension);
    if (link->is_refused) return hear_refused(link, !was_refused);
    if (is_ours && kind == ST_MANIFEST && link->asks && !(agent->options.joins && link->other_joins)) st_round_resend(link);
    const int is_agreed = is_ours && st_link_is_agreed(agent, link);
    if (!link->asks && (!is_agreed || kind == ST_MANIFEST)) link->owes_manifest = 1;
    if (!is_ours || kind == ST_MANIFEST || !(is_agreed || link->asks)) return ST_OK;
    if (link->is_sparse) return kind <= ST_ANSWER ? hear_vector(agent, link, message) : ST_OK;
    if (kind == ST_PIECE_REQUEST) return st_round_read_request(agent, link, message);
    return kind == ST_PIECE_RESPONSE ? st_round_read_response(agent, link, message) : ST_OK;
}

static st_status hear(st_agent *agent, st_link *link, const st_message *message, st_manifest *manifest) {
    const st_message_header *header = &message->header;
    const int is_new = !is_same(header->sender, link->other), other_asks = header->flags & ST_ASKS;
    if (!meet(agent, link, header)) return ST_OK;
    link->was_resumed = 0;
    link->has_met |= !link->is_refused && !is_for_earlier_life(agent, header);
    const int yields = link->asks && other_asks && link->exchanges == 0 && link->id < agent->options.id;
    if (yields) {
        link->asks = 0;
        st_link_clear(agent, link, 0);
    }
    if (is_new || yields) {
        link->is_extended = agent->arrays != NULL && (header->flags & ST_KNOWS_VERSION_3) != 0;
        link->is_sparse = agent->part < agent->count || (header->flags & ST_SENDS_PARTS) != 0;
        if (st_link_sends_vectors(link)) st_agent_want_all(agent);
    }
    if (link->asks == other_asks) return ST_OK;
    const int other_joins = (header->flags & ST_JOINS) != 0;
    if (is_new || other_joins != link->other_joins) link->awaits = 0;
    link->other_joins = other_joins;
    return link->is_extended ? hear_extended(agent, link, message, manifest) : hear_vector(agent, link, message);
}

st_status st_agent_read(st_agent *agent, const void *message, int64_t size) {
    ST_PLAIN_FLOATS;
    st_message parsed;
    st_manifest manifest = {.revision = 0};
    if (agent == NULL) return st_fail(ST_E_ARGUMENT, "agent is NULL");
    if (agent->arrays != NULL && !agent->is_in_step) return st_fail(ST_E_STATE, "call st_agent_begin_step before reading messages");
    if (agent->count == 0) return ST_OK;
    st_status status = st_message_parse(message, size, newest_version(agent), &parsed);
    if (status == ST_OK) status = check_for(agent, &parsed.header);
    if (status == ST_OK && parsed.header.kind == ST_MANIFEST) status = st_manifest_parse(agent, &parsed, &manifest);
    st_link *link = status == ST_OK ? st_link_find(agent, parsed.header.from) : NULL;
    if (status == ST_OK && parsed.header.flags & ST_ASKS) status = st_link_open(agent, parsed.header.from, &link);
    if (status == ST_OK && link != NULL) status = hear(agent, link, &parsed, &manifest);
    st_manifest_free(agent, &manifest);
    agent->refused += status == ST_E_FORMAT;
    st_waiting_review(agent);
    agent->is_settled = st_agent_calm(agent) == ST_SETTLED;
    return status;
}
