/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * agent.h - the internals of a gossip agent. Values are unsigned fixed-point numbers, so hostile input wraps around without undefined
 * behavior.
 */
#ifndef ST_MESH_AGENT_H
#define ST_MESH_AGENT_H

#include "base/resources.h"
#include "mesh/fixed.h"
#include "mesh/fixed_kernels.h"
#include "mesh/message.h"
#include "spiraltorch/mesh.h"

#define ST_AGENT_UNIT 0x1p-32

/* An agent is settled if all agents within ST_SETTLED hops have converged. */
enum { ST_SETTLED = 32, ST_FORMER_LIVES = 4 };

/* A sparse vector of values and indices. It is dense if count equals the agent's element count. */
typedef struct st_some_numbers {
    size_t count;
    uint64_t *numbers;
    uint32_t *places;
} st_some_numbers;

/* One of the arrays of st_agent_create_shared. */
typedef struct st_agent_array {
    uint64_t name, checksum;
    size_t first, first_high, count; /* where its totals start; where their second limbs start, if it is a statistic */
    uint8_t is_double, is_statistic;
    uint8_t is_frozen, is_wanted; /* it is not shared so far; a neighbor needs it to be */
    uint8_t is_loaded;            /* its totals are in use */
    uint8_t has_origin;
    st_sketch origin; /* of its initial values, or those of the model that the agent has adopted */
} st_agent_array;

/* A neighbor's arrays, matched with this agent's. */
typedef struct st_manifest {
    uint32_t revision;   /* 0: none has arrived */
    size_t count;        /* of the neighbor's arrays */
    uint32_t *own_index; /* by the neighbor's index; array_count for an empty array that has no match */
    uint8_t *traits;     /* of the neighbor's array, by this agent's index */
    st_sketch *origins;  /* likewise */
} st_manifest;

typedef struct st_piece {
    int state;
    uint32_t mode, runs; /* this and the rest: the responder's response, kept for resending */
    double residual;
    char *response;
    size_t size, capacity;
} st_piece;

/* The latest exchange in pieces. */
typedef struct st_round {
    uint64_t number; /* from 1 */
    st_piece *pieces;
    size_t count, finished, copied;
    size_t next, last_sent;
    double residual; /* the largest so far */
} st_round;

/* An agent's own progress (waiting.c). */
typedef struct st_own_progress {
    double base, updates; /* the progress that it last took over, and its updates since */
    double step;          /* the advance by its last training step */
    st_last_training last;
    int is_following, is_waiting;
    int expects;        /* see st_agent_expect */
    double waits_since; /* on the agent's clock */
} st_own_progress;

/* What an agent knows of a neighbor's progress. It does not wait for one that it has given up, until that advances again. */
typedef struct st_link_progress {
    enum { ST_UNTRACKED, ST_TRACKED, ST_GIVEN_UP } state;
    double reported, step; /* as in st_message_extension */
    double stride, excused;
    double advanced_at; /* on the agent's clock */
} st_link_progress;

/* Where a model comes from (lineage.c). */
typedef struct st_lineage {
    uint32_t id;    /* 0: unknown, because the model is that of an agent with version 1 */
    double born;    /* on this agent's clock */
    double updates; /* the most that any one agent has made to it */
} st_lineage;

/* Why an agent adopts a neighbor's model, unless it was created to join. */
typedef enum st_adoption { ST_NO_ADOPTION, ST_AFTER_RESTART, ST_AS_NEWCOMER } st_adoption;

typedef struct st_link {
    uint64_t id;
    int is_open;                      /* 0: dropped; unless it is suspended, only the way it was closed is remembered */
    int asks, took_back;              /* flags for this side */
    st_link_name own, other;          /* other.number is 0 until it is known */
    uint64_t former[ST_FORMER_LIVES]; /* the peer's earlier incarnations, whose late messages are not applied */
    st_link_name probed;              /* another incarnation that is owed a HELLO, in case it has not ended; or number 0 */
    int other_joins, other_calm;
    uint64_t exchanges; /* completed exchanges; the current request has the next number */
    int awaits;         /* requester: a request is unanswered */
    int owes;           /* responder: the kind of message to send next, or -1 */
    double residual, unsent;
    uint64_t *flow;       /* the sum of all updates over this link */
    uint64_t *shadow;     /* for sparse messages: the requester's values as both sides know them */
    st_some_numbers said; /* the last response or sparse request, kept for resending */
    size_t room;          /* capacity of `said` */

    /* Version 3. */
    int is_extended;   /* both sides know it */
    int is_sparse;     /* either side sends sparse messages, so whole vectors are exchanged instead of pieces */
    int has_met;       /* the peer has written to this life of the agent, and not only to an earlier one */
    int has_averaged;  /* with this life of the peer; outlasts a dropped link */
    int is_returning;  /* the peer had another life before, and this one has not been averaged with */
    int owes_manifest; /* responder */
    uint32_t other_traits, other_revision, other_seen;
    st_manifest manifest;
    st_round round;
    st_link_progress progress;
    st_link_progress told;          /* what the peer knows of this agent's progress, if no message was lost */
    int is_suspended, was_resumed;  /* it was dropped with an open request (peers.c); the peer has been silent since it was reopened */
    st_last_training last_training; /* outlasts a dropped link and a restart of the peer */
    st_lineage other_lineage;
    int has_declined, other_has_declined; /* to adopt the model of the opposite side */
    st_adoption adoption;                 /* of this neighbor's model, while that is being copied */
    int is_refused, is_newcomer;          /* the two models are unrelated; this agent is the one that has to go */
    int is_waiting, waits;                /* the latest offer was left open; in how many round trips it was */
} st_link;

struct st_agent {
    const st_resources *resources;
    st_context *context, *own_context; /* for selections */
    st_agent_options options;
    st_model *model;
    uint64_t life, links_made;
    size_t count, part; /* elements in total, and per message */
    size_t limbs;       /* count, and the second limbs of statistics, which come last */
    uint64_t *values;
    double *last; /* the model's parameters after the last step */
    float *sizes; /* for sparse messages: magnitudes of the differences */
    int64_t *chosen;
    st_link *links;
    size_t link_count, link_room;
    double tolerance; /* negative: still training */
    int is_settled;
    uint32_t rests; /* how often it has settled and then resumed */
    int64_t refused;

    /* For st_agent_create_shared; `arrays` is NULL otherwise. */
    st_sharing_options sharing;
    const st_fixed_kernels *kernels;
    st_agent_array *arrays;
    size_t array_count, wanted; /* wanted: the nonempty arrays that are */
    uint32_t revision;
    int has_names, has_stepped, is_in_step;
    int has_changed, has_trained; /* its own arrays have changed; its model has, perhaps by a neighbor's training */
    int is_running;               /* its first wait is over, or it has exchanged values without one */
    int may_adopt, is_rejoining, has_rejoined;
    int was_restarted;  /* as far as its neighbors can tell */
    int ignored_rounds; /* copies from other neighbors since the latest piece that it accepted */
    st_lineage lineage;
    double now; /* seconds, on the caller's clock */
    st_own_progress progress;
};

/* The totals of an array from element `first` on, within the agent's values or a link's flow. */
static inline st_totals st_array_totals(uint64_t *limbs, const st_agent_array *array, size_t first) {
    return (st_totals){limbs + array->first + first, array->is_statistic ? limbs + array->first_high + first : NULL};
}

/* Whether the agent itself needs the flow of its links. */
static inline int st_agent_keeps_flow(const st_agent *agent) {
    return agent->arrays == NULL || agent->sharing.takes_back || agent->options.damping < 1;
}

/* ---- agent.c ---- */

/* Allocates an agent without values. Pass the final status to st_agent_hand_over, which destroys the agent on failure. */
st_status st_agent_open(st_context *context, const st_agent_options *options, st_agent **agent);
st_status st_agent_hand_over(st_status status, st_agent **agent);

/* Allocates `count` totals, of which `wide` have a second limb. ST_E_ARGUMENT, ST_E_MEMORY. */
st_status st_agent_allocate_totals(st_agent *agent, size_t count, size_t wide);

/* Returns a change as a topos bounds it. A change within the bounds keeps all its digits. */
double st_agent_bounded(const st_topos *topos, double change);

/* ---- arrays.c ---- */

/* Asks the caller for a frozen array. Does nothing for other arrays. */
void st_agent_want(st_agent *agent, st_agent_array *array);

/* Asks for all nonempty frozen arrays, which a whole vector includes. */
void st_agent_want_all(st_agent *agent);

/* ---- waiting.c ---- */

double st_waiting_progress(const st_agent *agent);

/* Raises the agent's progress to this one. */
void st_waiting_take_over(st_agent *agent, double progress);

/* Begins a step at agent->now. With updates, it is a training step. Without, it continues the wait if there is one. */
void st_waiting_begin_step(st_agent *agent, double updates);

/* Follows the neighbors, or ends the wait, as far as the links now allow. */
void st_waiting_review(st_agent *agent);

/* Whether a neighbor that went as far as this agent would have to wait, because it does not know how far that is. */
int st_waiting_owes_report(const st_agent *agent, const st_link *link);

void st_waiting_write(const st_agent *agent, st_link *link, st_message_extension *extension);
void st_waiting_read(st_agent *agent, st_link *link, const st_message_extension *extension);

/* Whether this agent or a neighbor has stopped training while another went on. */
int st_waiting_has_uneven_finish(const st_agent *agent);

/* ---- origin.c ---- */

/* Sketches an array's initial values. */
void st_origin_record(st_agent_array *array, const void *data);

/* Whether the agent's initial values differ by more than 1% from those in a link's manifest. */
int st_origin_differs(const st_agent *agent, const st_link *link);

/* Takes the origin of a model that the agent has adopted. */
void st_origin_adopt(st_agent *agent, const st_link *source);

/* ---- peers.c ---- */

/* Returns the open link to a neighbor, or NULL. */
st_link *st_link_find(const st_agent *agent, uint64_t id);

/* Finds or creates the link to a neighbor. ST_E_CAPACITY, ST_E_MEMORY. */
st_status st_link_open(st_agent *agent, uint64_t id, st_link **link);

/* Resets a link's exchange state, and frees its memory. */
void st_link_clear(st_agent *agent, st_link *link, int take_back);

/* Clears a link and gives it a new name, so that both sides discard the messages in flight. */
void st_link_restart(st_agent *agent, st_link *link);

/* Allocates a link's buffers: the flow, `said` elements, and optionally the shadow. ST_E_MEMORY. */
st_status st_link_prepare(const st_agent *agent, st_link *link, size_t said, int has_shadow);

/* Returns 0 while the agent is training or differs from a neighbor. Otherwise 1 + the minimum over its neighbors, up to ST_SETTLED. */
int st_agent_calm(const st_agent *agent);

/* Takes note of how close a neighbor is to having settled. */
void st_link_hear_calm(st_agent *agent, st_link *link, const st_message_header *header);

/* Discards the residuals of all links, including those of unfinished exchanges. */
void st_agent_forget_residuals(st_agent *agent);

/* Return the number of neighbors that have answered, and the larger of that and the sender's. */
uint32_t st_agent_count_neighbours(const st_agent *agent);
double st_agent_degree(const st_agent *agent, const st_message_header *header);

/* Whether a link exchanges whole vectors, which have no second limbs and include frozen arrays; whether any link does or will. */
static inline int st_link_sends_vectors(const st_link *link) { return !link->is_extended || link->is_sparse; }
int st_agent_has_vector_link(const st_agent *agent);

/* ---- lineage.c ---- */

/* Whether neither side will adopt the other's model over a link, so that they may average. */
static inline int st_link_averages(const st_link *link) { return link->has_declined && link->other_has_declined; }

/* Starts a new lineage at the time agent->now. */
void st_lineage_begin(st_agent *agent);

/* Records that the agent's values have been averaged with a neighbor's. */
void st_lineage_merge(st_agent *agent, st_link *link);

/* Write and read the lineage and the offer. Reading may make the agent join, or refuse the link. */
void st_lineage_write(const st_agent *agent, st_link *link, st_message_extension *extension);
void st_lineage_read(st_agent *agent, st_link *link, const st_message_extension *extension);

/* Whether the agent is the newcomer on a refused link, and no other link can still bring it a model. */
int st_lineage_is_rejected(const st_agent *agent);

/* Whether the agent is joining and accepts this neighbor's values. Call st_agent_finish_joining once it has them all. */
int st_agent_copies_from(const st_agent *agent, const st_link *link);
void st_agent_finish_joining(st_agent *agent, st_link *source);

/* Whether to apply a copied piece. All pieces of an adopted model come from one exchange with one neighbor. */
int st_lineage_accepts_piece(st_agent *agent, st_link *link);

/* Stops adopting from a neighbor. If there is no other source, the agent stops rejoining. */
void st_lineage_drop_source(st_agent *agent, st_link *link);

/* ---- manifest.c ---- */

static inline int st_link_has_current_manifest(const st_link *link) {
    return link->manifest.revision != 0 && link->manifest.revision == link->other_revision;
}

/* Whether both sides have each other's current manifest, and this agent wants no array. */
int st_link_is_agreed(const st_agent *agent, const st_link *link);

/* Writes the agent's entries, and returns their size in bytes. */
size_t st_manifest_write(const st_agent *agent, char *payload);

/* Matches a MANIFEST's arrays with the agent's. ST_E_FORMAT, ST_E_MEMORY. st_manifest_accept moves the result to the link if it is new. */
st_status st_manifest_parse(const st_agent *agent, const st_message *message, st_manifest *manifest);
void st_manifest_accept(st_agent *agent, st_link *link, const st_message *message, st_manifest *manifest);
void st_manifest_free(const st_agent *agent, st_manifest *manifest);

/* ---- pieces.c ---- */

/* Write the next piece to `payload`, and describe it in `message`. A response needs st_round_owes. ST_E_MEMORY. */
st_status st_round_write_request(st_agent *agent, st_link *link, st_message *message, char *payload);
void st_round_write_response(st_link *link, st_message *message, char *payload);
int st_round_owes(st_link *link);

/* Process a piece. ST_E_FORMAT, ST_E_MEMORY: no total changes. */
st_status st_round_read_request(st_agent *agent, st_link *link, const st_message *message);
st_status st_round_read_response(st_agent *agent, st_link *link, const st_message *message);

/* Marks the unanswered pieces as unsent. */
void st_round_resend(st_link *link);
void st_round_free(const st_agent *agent, st_round *round);

/* ---- averaging.c ---- */

/* The damping term: how much a difference is reduced per unit of flow over the link. */
static inline double st_agent_leaning(const st_agent *agent) { return (1 - agent->options.damping) / agent->options.damping; }

/* Puts the values that differ most from the shadow in link->said, and updates the shadow. ST_E_MEMORY. */
st_status st_link_choose(const st_agent *agent, st_link *link);

/* Moves toward a request's values, and stores the update in link->said. On ST_E_MEMORY nothing changes. */
st_status st_link_move(st_agent *agent, st_link *link, const st_message_header *header, const char *numbers, double neighbours);

/* Subtracts the update in a response. */
void st_link_move_back(st_agent *agent, st_link *link, const st_message_header *header, const char *numbers);

#endif
