/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * waiting.c - keeps agents in step, by making a fast one wait for its neighbors (bounded staleness).
 *
 * Gossip conserves the sum of all local changes, so an agent's weight in the joint objective is its number of updates. Its progress is
 * updates / share, and every message reports it. A neighbor's stride is its advance between its last two reports. After a training step,
 * an agent waits while it is two strides ahead of a neighbor:
 *
 *     the neighbor's reports    stride    the agent waits from
 *     0.10, 0.11                0.01      0.13
 *     0.11, 0.15                0.04      0.23      on a slow link, the lead widens by itself
 *
 * A stride at most halves from one report to the next. Otherwise two agents on a slow link can fall into a cycle of long and short strides,
 * in which they mostly wait. An agent that is not ahead never waits, so the hindmost one can always go on.
 *
 * Between exchanges, an agent reports its progress by itself once it is two of its strides beyond its last report. So a neighbor can always
 * catch up with it, even if it now waits for that neighbor by other means, such as a barrier. Each such report at least doubles the stride,
 * so a silent neighbor gets few of them.
 *
 * If a neighbor is behind when it is first heard, that lag is excused. The excuse shrinks by half of the neighbor's advance, so it catches
 * up while this agent goes at half its speed.
 *
 * An agent that does not train follows its foremost neighbor, as far as the hindmost allows. So it holds up nobody by itself, but keeps
 * the agents on its two sides in step.
 */
#include "base/fail.h"
#include "base/fp_env.h"
#include "mesh/agent.h"

#define MAX_LEAD 2.0     /* in strides */
#define ROUNDING 0x1p-20 /* of a stride: a lead that is so close to the limit has reached it */
#define MAX_MISSED 16.0  /* steps, after which an agent has stopped early */

/* ---- progress ---- */

/* Updates are counted apart from the base, so that `share` of them make exactly 1. */
double st_waiting_progress(const st_agent *agent) {
    const st_own_progress *own = &agent->progress;
    return own->updates > 0 ? own->base + own->updates / agent->sharing.share : own->base;
}

void st_waiting_take_over(st_agent *agent, double progress) {
    if (progress <= st_waiting_progress(agent)) return;
    agent->progress.base = progress;
    agent->progress.updates = 0;
}

/* A follower's advance may be a mere rounding error, so a stride is at least the step of those that it follows. */
static double stride_of(const st_link_progress *other) { return fmax(other->stride, other->step); }

static double limit_of(const st_link_progress *other) { return other->reported + other->excused + MAX_LEAD * stride_of(other); }

static int has_reached_limit(double progress, const st_link_progress *other) {
    return progress > other->reported && progress >= limit_of(other) - ROUNDING * stride_of(other);
}

static void follow(st_agent *agent) {
    double foremost = 0, limit = INFINITY;
    if (!agent->progress.is_following) return;
    for (size_t i = 0; i < agent->link_count; i++) {
        const st_link_progress *other = &agent->links[i].progress;
        foremost = fmax(foremost, other->reported);
        if (other->state == ST_TRACKED) limit = fmin(limit, limit_of(other));
    }
    st_waiting_take_over(agent, fmin(foremost, limit));
}

static void record_training(st_agent *agent, double updates) {
    st_own_progress *own = &agent->progress;
    own->updates += updates;
    own->step = updates / agent->sharing.share;
    own->last.trained = own->last.foremost = st_waiting_progress(agent);
    for (size_t i = 0; i < agent->link_count; i++) {
        const st_link_progress *other = &agent->links[i].progress;
        if (other->state == ST_TRACKED) own->last.foremost = fmax(own->last.foremost, other->reported + stride_of(other));
    }
}

/* ---- waiting ---- */

static int is_held_by(const st_agent *agent, const st_link *link) {
    const st_link_progress *other = &link->progress;
    if (!link->is_open || link->is_refused || other->state == ST_GIVEN_UP) return 0;
    if (other->state == ST_TRACKED) return has_reached_limit(st_waiting_progress(agent), other);
    /* A running agent does not wait for a newcomer's handshake. Version 1 has no progress to wait for. */
    const int has_version_1 = link->other.number != 0 && !link->is_extended;
    return agent->options.joins || (!agent->is_running && !has_version_1);
}

/* Whether a first training step still lacks a neighbor that has no link. A caller that was refused may come back corrected. */
static int lacks_company(const st_agent *agent) {
    int has_refused = 0, has_accepted = 0;
    for (size_t i = 0; i < agent->link_count; i++) {
        has_refused |= agent->links[i].is_refused;
        has_accepted |= agent->links[i].is_open && !agent->links[i].is_refused;
    }
    return !agent->is_running && (agent->progress.expects || (has_refused && !has_accepted));
}

void st_waiting_review(st_agent *agent) {
    follow(agent);
    if (!agent->progress.is_waiting || lacks_company(agent)) return;
    for (size_t i = 0; i < agent->link_count; i++)
        if (is_held_by(agent, &agent->links[i])) return;
    agent->progress.is_waiting = 0;
    agent->is_running |= agent->link_count > 0;
}

static void give_up_on_the_stalled(st_agent *agent) {
    const double long_ago = agent->now - agent->sharing.patience;
    if (agent->progress.waits_since > long_ago) return;
    for (size_t i = 0; i < agent->link_count; i++) {
        st_link *link = &agent->links[i];
        if (is_held_by(agent, link) && link->progress.advanced_at <= long_ago) link->progress.state = ST_GIVEN_UP;
    }
    agent->is_running = 1;
}

void st_waiting_begin_step(st_agent *agent, double updates) {
    st_own_progress *own = &agent->progress;
    if (own->is_waiting) {
        give_up_on_the_stalled(agent);
    } else if (updates > 0 && agent->sharing.share > 0) {
        record_training(agent, updates);
        own->is_following = 0;
        own->is_waiting = !agent->sharing.never_waits;
        own->waits_since = agent->now;
    } else {
        own->is_following = 1;
    }
    st_waiting_review(agent);
}

st_status st_agent_expect(st_agent *agent, int32_t expects) {
    ST_PLAIN_FLOATS;
    if (agent == NULL) return st_fail(ST_E_ARGUMENT, "agent is NULL");
    agent->progress.expects = expects != 0;
    st_waiting_review(agent);
    return ST_OK;
}

st_status st_agent_end_wait(st_agent *agent) {
    ST_PLAIN_FLOATS;
    if (agent == NULL) return st_fail(ST_E_ARGUMENT, "agent is NULL");
    agent->progress.is_waiting = 0;
    return ST_OK;
}

/* ---- reports ---- */

static double largest_step(const st_agent *agent) {
    double step = agent->progress.step;
    for (size_t i = 0; i < agent->link_count; i++) step = fmax(step, agent->links[i].progress.step);
    return step;
}

static double next_stride(const st_link_progress *known, double advance) {
    return known->state == ST_TRACKED ? fmax(advance, known->stride / 2) : 0;
}

int st_waiting_owes_report(const st_agent *agent, const st_link *link) {
    return link->is_extended && st_link_averages(link) && has_reached_limit(st_waiting_progress(agent), &link->told);
}

void st_waiting_write(const st_agent *agent, st_link *link, st_message_extension *extension) {
    extension->progress = st_waiting_progress(agent);
    extension->step = agent->progress.is_following ? largest_step(agent) : agent->progress.step;
    extension->last = agent->progress.last;

    /* Repeat what st_waiting_read does on the other side. An excused lag only adds to the limit, and is left out. */
    st_link_progress *told = &link->told;
    const double advance = extension->progress - told->reported;
    if (!st_link_averages(link)) return;
    if (advance > 0) told->stride = next_stride(told, advance);
    told->reported = extension->progress;
    told->step = extension->step;
    told->state = ST_TRACKED;
}

void st_waiting_read(st_agent *agent, st_link *link, const st_message_extension *extension) {
    st_link_progress *other = &link->progress;
    const double advance = extension->progress - other->reported;
    if (link->is_refused || advance < 0) return;
    other->reported = extension->progress;
    other->step = extension->step;
    if (extension->last.trained > link->last_training.trained) link->last_training = extension->last;
    if (extension->traits & ST_SAW_RESTART) st_waiting_take_over(agent, other->reported);

    /* Until both sides have agreed to average, the neighbor may still take over this agent's progress. */
    if (!st_link_averages(link) || (advance == 0 && other->state != ST_UNTRACKED)) return;
    const double lag = fmax(st_waiting_progress(agent) - other->reported, 0);
    const int was_tracked = other->state == ST_TRACKED;
    other->stride = next_stride(other, advance);
    other->excused = was_tracked ? fmin(fmax(other->excused - advance / 2, 0), lag) : lag;
    other->advanced_at = agent->now;
    other->state = ST_TRACKED;
}

/* Dropped links count too: the data of an agent that has left is forgotten in the same way. */
int st_waiting_has_uneven_finish(const st_agent *agent) {
    double first_stop = INFINITY, last_stop = 0;
    for (size_t i = 0; i <= agent->link_count; i++) {
        const st_last_training last = i < agent->link_count ? agent->links[i].last_training : agent->progress.last;
        if (last.trained > 0) first_stop = fmin(first_stop, last.foremost);
        last_stop = fmax(last_stop, last.trained);
    }
    return last_stop - first_stop > MAX_MISSED * largest_step(agent);
}
