/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * pace.c - keeps fast agents from outweighing slow ones, and notices when one stops training before the others.
 *
 * Gossip conserves the sum of all local changes, so an agent's weight in the joint objective is its pace, in updates per second. To give
 * it the weight `share` instead, each change is multiplied by the agent's load, share / pace, divided by the largest load in the mesh.
 * The factor is at most 1, so no agent takes larger steps than its optimizer chose.
 *
 *     share   pace     load    factor   weight per second
 *     1       500/s    0.002   0.2      100
 *     1       100/s    0.010   1        100
 *
 * Every message reports the largest load that its sender knows. A report expires unless its owner keeps training. It carries the owner's
 * count of steps, and only a higher count renews it, so agents cannot keep a paused peer's report alive by echoing it.
 *
 * Scaling cannot compensate for an agent that has stopped: the others pull the model toward their own data. That is noticed without a
 * clock, because an agent's clock may stand still while it settles. Time is counted in ticks instead, and a tick is any sign of training: a
 * local update, a change in a neighbor's pace, or a renewed report. An agent has stopped early if the others have added many more ticks
 * than usual since its last sign. If all stop together, so do the ticks.
 */
#include "mesh/agent.h"

#define DECAY 0.97       /* per step, of the sums that give the pace */
#define LONGEST_GAP 4.0  /* in usual intervals; the rest of a longer gap was a pause */
#define JITTER 0.05      /* seconds that never count as a pause */
#define LIFETIME 8.0     /* of a report, in its owner's usual intervals */
#define LEAST_LIFETIME 1 /* seconds */
#define MAX_MISSED 16.0  /* usual intervals, after which an agent has stopped training */

enum { STEPS_FOR_GAPS = 4, STEPS_FOR_PACE = 32 };

static void note_training(st_pace *pace, st_activity *activity) {
    pace->ticks++;
    if (activity->last > 0) {
        double gap = pace->ticks - activity->last;
        if (activity->interval > 0) gap = fmin(gap, LONGEST_GAP * activity->interval);
        activity->gaps = DECAY * activity->gaps + 1;
        activity->interval += (gap - activity->interval) / activity->gaps;
    }
    activity->last = pace->ticks;
}

static int has_stopped(const st_pace *pace, const st_activity *activity) {
    /* One tick of each interval was the agent's own, and no longer comes. If the others are slower, count their steps. */
    const double usual_ticks_of_others = fmax(activity->interval - 1, 1);
    return activity->interval > 0 && pace->ticks - activity->last > MAX_MISSED * usual_ticks_of_others;
}

int st_pace_has_uneven_finish(const st_agent *agent) {
    int is_uneven = has_stopped(&agent->pace, &agent->pace.activity);
    /* Dropped links count too: the data of an agent that has left is forgotten in the same way. */
    for (size_t i = 0; i < agent->link_count; i++) is_uneven |= has_stopped(&agent->pace, &agent->links[i].activity);
    return is_uneven;
}

void st_pace_record(st_agent *agent, double updates) {
    st_pace *pace = &agent->pace;
    note_training(pace, &pace->activity);
    if (pace->own.stamp > 0) {
        double gap = fmax(pace->now - pace->updated_at, 0);
        if (pace->own.stamp > STEPS_FOR_GAPS) gap = fmin(gap, fmax(LONGEST_GAP * updates * pace->seconds / pace->updates, JITTER));
        pace->seconds = DECAY * pace->seconds + gap;
        pace->updates = DECAY * pace->updates + updates;
        pace->own.load = agent->sharing.share * pace->seconds / pace->updates;
        pace->own.expires = pace->now + fmax(LIFETIME * updates * pace->seconds / pace->updates, LEAST_LIFETIME);
    }
    pace->own.owner = agent->life;
    pace->own.stamp++;
    pace->updated_at = pace->now;
}

double st_pace_of(const st_agent *agent) {
    const st_pace *pace = &agent->pace;
    return pace->own.stamp > STEPS_FOR_PACE && pace->now < pace->own.expires && pace->seconds > 0 ? pace->updates / pace->seconds : 0;
}

static st_load_report largest_report(const st_pace *pace) {
    st_load_report most = pace->now < pace->own.expires ? pace->own : (st_load_report){.expires = pace->now};
    for (size_t i = 0; i < ST_LOAD_REPORTS; i++)
        if (pace->now < pace->reports[i].expires && pace->reports[i].load > most.load) most = pace->reports[i];
    return most;
}

double st_pace_scale(const st_agent *agent) {
    const double own = agent->pace.own.load, most = largest_report(&agent->pace).load;
    return own > 0 && most > own ? own / most : 1;
}

void st_pace_write(const st_agent *agent, st_message_extension *extension) {
    const st_load_report most = largest_report(&agent->pace);
    extension->pace = st_pace_of(agent);
    extension->load = most.load;
    extension->load_seconds = most.expires - agent->pace.now;
    extension->load_owner = most.owner;
    extension->load_stamp = most.stamp;
}

void st_pace_read(st_agent *agent, st_link *link, const st_message_extension *extension) {
    st_pace *pace = &agent->pace;
    if (link->heard > 0 && pace->now > link->heard_at) link->gap = fmax(pace->now - link->heard_at, link->gap / 2);
    link->heard++;
    link->heard_at = pace->now;

    /* Each update changes the pace. An agent whose clock stands still repeats its last one, instead of sending 0. */
    const int sender_has_trained = extension->pace > 0 && extension->pace != link->other_pace;
    if (sender_has_trained) note_training(pace, &link->activity);
    link->other_pace = extension->pace;

    if (extension->load == 0 || extension->load_owner == agent->life) return;
    st_load_report *slot = &pace->reports[0];
    for (size_t i = 1; i < ST_LOAD_REPORTS && slot->owner != extension->load_owner; i++) {
        st_load_report *each = &pace->reports[i];
        if (each->owner == extension->load_owner || (slot->owner != 0 && (each->owner == 0 || each->expires < slot->expires))) slot = each;
    }
    if (slot->owner == extension->load_owner && slot->stamp >= extension->load_stamp) return;

    /* Behind a relay, only the reports show that someone still trains. */
    if (!sender_has_trained && slot->owner == extension->load_owner) pace->ticks++;

    /* On a slow link, a report must last until the next message. */
    const double expires = pace->now + extension->load_seconds + 2 * link->gap;
    *slot = (st_load_report){.owner = extension->load_owner, .stamp = extension->load_stamp, .load = extension->load, .expires = expires};
}
