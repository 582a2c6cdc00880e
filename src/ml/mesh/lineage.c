/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * lineage.c - decides whether two agents average their models, one adopts the other's, or they refuse the link.
 *
 * A new agent cannot tell a restart from a cold start, so it averages with other new agents, and trains. Such a group must never be
 * averaged with the model that survived. Every model therefore has a lineage: an id and a time of birth. Averaging gives both models the
 * lower id and the earlier birth, and adopting copies both. Clocks are not synchronized, so messages carry ages. A delay can only make the
 * sender's model look younger than it is.
 *
 * A trained agent offers its model to a neighbor that it knew with another life. After its own restart it no longer knows who was there
 * before, so once it has adopted a model it offers that to every neighbor. No values are averaged on a link until both sides have declined.
 *
 *     0 - 1 - 2 - 3      agents 1, 2 and 3 restart, and average into lineage b, while 0 is in a long step
 *     a   b   b   b      0 knew 1, and offers its model
 *     a   a   b   b      1 restarts its link to 2, which discards the moves in flight, and offers the model in turn
 *     a   a   a   b      and so on
 *
 * If 1 had restarted twice, 2 would know its second life and offer lineage b. When both sides offer, the older lineage wins. If neither is
 * clearly older, they have trained about equally long, and are averaged.
 *
 * Without a restart, the origins of two lineages decide (origin.c). If they differ and either model is trained, the link is refused,
 * because nothing says which model to keep. If they are the same, an agent adopts a model that is clearly further on, which it would
 * otherwise dilute.
 */
#include "mesh/agent.h"

#define CLEARLY_OLDER (1 + 0x1p-6) /* a ratio of ages that clock drift and rounding do not reach */

enum {
    HANDSHAKE_UPDATES = 8, /* by which agents that start together may differ when they meet */
    MAX_WAITS = 8,         /* round trips in which an offered model may still prove to be older */
    MAX_IGNORED_ROUNDS = 4 /* copies from other neighbors, after which a silent source is replaced */
};

/* ---- ages ---- */

/* An age is sent as 1 + milliseconds, in a float with 6 bits of exponent and 10 of fraction, rounded down. */
enum { ONE_AS_FLOAT = 0x3f800000, DROPPED_BITS = 13 };

static uint16_t encode_age(double seconds) {
    const float number = (float)fmin(1 + 1000 * seconds, 0x1p63);
    uint32_t bits;
    memcpy(&bits, &number, sizeof bits);
    return (uint16_t)((bits - ONE_AS_FLOAT) >> DROPPED_BITS);
}

static double decode_age(uint16_t code) {
    const uint32_t bits = ONE_AS_FLOAT + ((uint32_t)code << DROPPED_BITS);
    float number;
    memcpy(&number, &bits, sizeof number);
    return ((double)number - 1) / 1000;
}

static double age_of(const st_agent *agent, st_lineage lineage) { return fmax(agent->now - lineage.born, 0); }

static int is_clearly_older(const st_agent *agent, st_lineage a, st_lineage b) {
    return age_of(agent, a) > CLEARLY_OLDER * age_of(agent, b);
}

void st_lineage_begin(st_agent *agent) { agent->lineage = (st_lineage){.id = (uint32_t)(agent->life >> 32) | 1, .born = agent->now}; }

void st_lineage_merge(st_agent *agent, st_link *link) {
    const st_lineage other = link->other_lineage;
    link->is_returning = 0;
    link->has_averaged = 1;
    agent->is_running |= !agent->progress.is_waiting;
    agent->has_trained |= (link->other_traits & ST_HAS_TRAINED) != 0;
    if (other.id == 0) return;
    if (agent->lineage.id == 0 || other.id < agent->lineage.id) agent->lineage.id = other.id;
    agent->lineage.born = fmin(agent->lineage.born, other.born);
    agent->lineage.updates = fmax(agent->lineage.updates, other.updates);
}

/* ---- offers ---- */

static int knows_of_restart(const st_agent *agent, const st_link *link) {
    return agent->has_trained && (link->is_returning || agent->was_restarted);
}

static unsigned offer_for(const st_agent *agent, const st_link *link) {
    if (!knows_of_restart(agent, link) || agent->options.joins || st_agent_keeps_flow(agent)) return 0;
    return link->is_returning ? ST_OFFERS_MODEL : ST_RELAYS_MODEL;
}

void st_lineage_write(const st_agent *agent, st_link *link, st_message_extension *extension) {
    extension->traits |= (uint16_t)offer_for(agent, link);
    if (!link->has_declined) extension->traits |= ST_MAY_ADOPT;
    if (link->is_returning) extension->traits |= ST_SAW_RESTART;
    if (link->is_refused) extension->traits |= ST_REFUSES;
    if (agent->sharing.always_averages) extension->traits |= ST_ALWAYS_AVERAGES;
    if (agent->sharing.takes_back) extension->traits |= ST_TAKES_BACK;
    if (agent->is_running) extension->traits |= ST_IS_RUNNING;
    extension->updates = agent->lineage.updates;
    extension->lineage = agent->lineage.id;
    extension->age = encode_age(age_of(agent, agent->lineage));
    link->waits += link->is_waiting;
    link->is_waiting = 0;
}

typedef enum verdict { DECLINE, WAIT, ADOPT, REFUSE } verdict;

static int has_same_lineage(const st_agent *agent, const st_link *link) {
    return agent->lineage.id != 0 && agent->lineage.id == link->other_lineage.id;
}

static verdict judge_offer(const st_agent *agent, const st_link *link) {
    const st_lineage own = agent->lineage, other = link->other_lineage;
    if (!agent->may_adopt || !(link->other_traits & ST_ANY_OFFER) || has_same_lineage(agent, link)) return DECLINE;
    if (!agent->has_trained) return ADOPT;
    if (knows_of_restart(agent, link)) {
        if (own.id == 0 || other.id == 0) return DECLINE;
        if (is_clearly_older(agent, other, own)) return ADOPT;
    } else if (link->other_traits & ST_OFFERS_MODEL || other.id == 0 || !is_clearly_older(agent, own, other)) {
        return ADOPT;
    }
    return link->waits < MAX_WAITS ? WAIT : DECLINE;
}

/* Agents that take back average values, which need not start alike. */
static int is_unrelated(const st_agent *agent, const st_link *link) {
    if (agent->sharing.always_averages || agent->sharing.takes_back || link->other_traits & (ST_ALWAYS_AVERAGES | ST_TAKES_BACK)) return 0;
    return !link->has_averaged && (agent->has_trained || link->other_traits & ST_HAS_TRAINED) && st_origin_differs(agent, link);
}

static verdict judge_origin(const st_agent *agent, const st_link *link) {
    if (has_same_lineage(agent, link)) return DECLINE;
    if (is_unrelated(agent, link)) return REFUSE;
    if (agent->sharing.always_averages || st_agent_keeps_flow(agent) || link->other_traits & ST_KEEPS_FLOW) return DECLINE;
    const int is_far_behind = link->other_lineage.updates > 2 * agent->lineage.updates + HANDSHAKE_UPDATES;
    return is_far_behind && !st_origin_differs(agent, link) ? ADOPT : DECLINE;
}

static void refuse(st_agent *agent, st_link *link) {
    if (!link->is_refused) link->is_newcomer = !agent->is_running && (link->asks || link->other_traits & ST_IS_RUNNING);
    st_lineage_drop_source(agent, link);
    link->is_refused = 1;
    link->has_declined = 0;
    link->has_met = 0; /* otherwise the same program would be admitted at its second attempt, as one that has restarted */
    link->progress = (st_link_progress){.state = ST_UNTRACKED};
    link->last_training = (st_last_training){.trained = 0};
}

static void decide(st_agent *agent, st_link *link) {
    const int is_restart = link->is_returning || knows_of_restart(agent, link) || link->other_traits & (ST_SAW_RESTART | ST_ANY_OFFER);
    const verdict found = is_restart ? judge_offer(agent, link) : judge_origin(agent, link);
    if (found == ADOPT) {
        agent->options.joins = agent->is_rejoining = 1;
        link->adoption = is_restart ? ST_AFTER_RESTART : ST_AS_NEWCOMER;
    }
    if (agent->options.joins) return;
    if (found == REFUSE) refuse(agent, link);
    link->is_waiting = found == WAIT;
    link->has_declined = found == DECLINE;
    agent->was_restarted |= link->has_declined && (link->other_traits & ST_OFFERS_MODEL) != 0;
}

void st_lineage_read(st_agent *agent, st_link *link, const st_message_extension *extension) {
    if (link->is_refused || extension->traits & ST_REFUSES) {
        refuse(agent, link);
        return;
    }
    link->other_has_declined |= !(extension->traits & ST_MAY_ADOPT);
    if (link->other_joins) {
        st_lineage_drop_source(agent, link);
        return;
    }
    link->other_lineage.id = extension->lineage;
    link->other_lineage.born = fmin(link->other_lineage.born, agent->now - decode_age(extension->age));
    link->other_lineage.updates = extension->updates;
    const int is_decided = link->has_declined || link->adoption != ST_NO_ADOPTION || (agent->options.joins && !agent->is_rejoining);
    if (!is_decided && st_link_has_current_manifest(link)) decide(agent, link);
}

int st_lineage_is_rejected(const st_agent *agent) {
    int is_newcomer = 0, is_undecided = 0;
    for (size_t i = 0; i < agent->link_count; i++) {
        const st_link *link = &agent->links[i];
        const int has_version_1 = link->other.number != 0 && !link->is_extended;
        is_newcomer |= link->is_newcomer;
        is_undecided |= link->is_open && !link->is_refused && !link->has_declined && !has_version_1 && link->progress.state != ST_GIVEN_UP;
    }
    return is_newcomer && !is_undecided;
}

/* ---- adopting ---- */

int st_agent_copies_from(const st_agent *agent, const st_link *link) {
    return agent->options.joins && (!agent->is_rejoining || link->adoption != ST_NO_ADOPTION);
}

int st_lineage_accepts_piece(st_agent *agent, st_link *link) {
    if (!st_agent_copies_from(agent, link) || link->round.copied != link->round.finished) return 0;
    for (size_t i = 0; i < agent->link_count && link->round.copied == 0; i++) {
        st_round *round = &agent->links[i].round;
        if (round->copied > 0 && ++agent->ignored_rounds < MAX_IGNORED_ROUNDS) return 0;
        round->copied = 0;
    }
    agent->ignored_rounds = 0;
    return 1;
}

/* The pieces that were copied so far stay. The model keeps its own lineage, so it is replaced at the next offer. */
void st_lineage_drop_source(st_agent *agent, st_link *link) {
    if (link->adoption == ST_NO_ADOPTION) return;
    link->adoption = ST_NO_ADOPTION;
    link->round.copied = 0;
    for (size_t i = 0; i < agent->link_count; i++)
        if (agent->links[i].adoption != ST_NO_ADOPTION) return;
    agent->options.joins = agent->is_rejoining = 0;
}

void st_agent_finish_joining(st_agent *agent, st_link *source) {
    const int was_rejoining = agent->is_rejoining, is_restart = source->adoption == ST_AFTER_RESTART;
    agent->has_rejoined |= is_restart && agent->sharing.rejoins;
    agent->was_restarted |= is_restart || (source->other_traits & ST_ANY_OFFER) != 0;
    agent->has_trained |= was_rejoining || (source->other_traits & ST_HAS_TRAINED) != 0;
    agent->is_running |= !agent->progress.is_waiting;
    agent->lineage = source->other_lineage;
    st_origin_adopt(agent, source);
    /* An agent that is only late still has all its own data to go through. */
    if (source->adoption != ST_AS_NEWCOMER) st_waiting_take_over(agent, source->progress.reported);
    agent->options.joins = agent->is_rejoining = source->is_returning = 0;
    source->adoption = ST_NO_ADOPTION;
    source->has_declined = 1;
    for (size_t i = 0; i < agent->link_count && was_rejoining; i++)
        if ((agent->links[i].is_open || agent->links[i].is_suspended) && &agent->links[i] != source)
            st_link_restart(agent, &agent->links[i]);
}
