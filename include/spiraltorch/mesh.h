/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * mesh.h - decentralized (gossip) averaging and training: the Ameba mesh. Each agent communicates only with its neighbors.
 *
 * An agent has no sockets, clock or threads. The application delivers its messages over any transport. They may be lost, delayed or
 * duplicated.
 *
 *     st_agent_connect(agent, neighbor);                        on one side of each link
 *     ...
 *     st_optimiser_step(optimiser);
 *     for each received message:   st_agent_read(agent, message, size);
 *     st_agent_step(agent);
 *     for each neighbor:           st_agent_write(agent, neighbor, message, capacity, &size), and send it
 *
 * The algorithm is pairwise averaging (Boyd, Ghosh, Prabhakar, Shah 2006). The agent that opened the link sends a request with its values.
 * The other agent moves toward them by difference / (1 + d), where d is the larger of the two agents' neighbor counts. It responds with
 * that update, which the first agent subtracts. A request is resent until it is answered, and is applied only once. Values are
 * fixed-point, with a resolution of 2^-32 and a magnitude of up to 2^28, so their sum is conserved exactly.
 *
 * Only one thread at a time may use an agent. Messages are treated as untrusted and cannot corrupt memory, but there is no defense against
 * a peer that sends false values.
 */
#ifndef SPIRALTORCH_MESH_H
#define SPIRALTORCH_MESH_H

#include <stdint.h>

#include "context.h"
#include "export.h"
#include "model.h"
#include "status.h"
#include "tensor.h"
#include "topos.h"

#ifdef __cplusplus
extern "C" {
#endif

typedef struct st_agent st_agent;

/* The maximum number of neighbors of an agent. Each neighbor costs 8 to 40 bytes per element. */
enum { ST_AGENT_NEIGHBOURS = 256 };

/* Initialize with st_agent_options_init. Each comment gives the default first. */
typedef struct st_agent_options {
    uint32_t struct_size;
    uint64_t id;  /* must differ from the ids of its neighbors */
    uint64_t run; /* 0; messages with a different run id are rejected */
    /*
     * 1: all agents converge to the global mean. Below 1, each agent stays closer to its own start and to nearby agents. Its value x
     * converges to where b (x - start) equals the sum of (neighbor - x), with b = (1 - damping) / damping. Must be the same for all
     * agents.
     */
    double damping;
    double part;           /* 1; if less, send only this fraction of the elements, by top-k (Koloskova, Stich, Jaggi 2019) */
    int32_t joins;         /* 0; 1: start from the value of the first neighbor that has one */
    const st_topos *topos; /* NULL, or a guard whose saturation bounds each element of an update; must outlive the agent */
} st_agent_options;

/* Sets the default options. Thread-safe. */
ST_API void st_agent_options_init(st_agent_options *options, uint64_t id);

/*
 * st_agent_create creates an agent whose initial value is `start` (f32 or f64). st_agent_create_for creates one for all parameters of a
 * model, including running statistics. The model must outlive the agent. Models create their parameters lazily, so such an agent neither
 * sends nor receives until the first st_agent_step. Free *agent with st_agent_destroy.
 * Errors: ST_E_ARGUMENT (names the option), ST_E_RANGE (an element is too large or not finite), ST_E_MEMORY.
 */
ST_API st_status st_agent_create(st_context *context, const st_tensor *start, const st_agent_options *options, st_agent **agent);
ST_API st_status st_agent_create_for(st_model *model, const st_agent_options *options, st_agent **agent);
ST_API void st_agent_destroy(st_agent *agent); /* NULL is allowed */

/*
 * Opens a link on which this agent sends the requests. If both sides connect, the one with the lower id sends them.
 * Errors: ST_E_ARGUMENT (the id is the agent's own), ST_E_CAPACITY, ST_E_MEMORY.
 */
ST_API st_status st_agent_connect(st_agent *agent, uint64_t neighbour);

/*
 * Closes a link. If take_back is 0, updates received over it are kept, which is right for models. If it is 1, they are undone, so the
 * remaining agents converge to the mean of their own values (flow updating: Jesus, Baquero, Almeida 2015). A neighbor that reconnects then
 * undoes its side too. With 0, an agent that shares arrays keeps an unanswered request, which the neighbor may still apply. The next
 * st_agent_connect then completes that exchange, so that the sum is conserved. Errors: ST_E_ARGUMENT (no such link).
 */
ST_API st_status st_agent_drop(st_agent *agent, uint64_t neighbour, int32_t take_back);

/*
 * Call st_agent_step after st_optimiser_step. It adds the change in the parameters since the last call to the agent's value, then copies
 * that value to the parameters. For an agent without a model, call st_agent_add instead; change has as many elements as `start`. Errors:
 * - ST_E_RANGE: a change is not finite, or makes an element too large. Nothing is modified.
 * - ST_E_STATE: the model has gained parameters, or the agent needs the other of these two functions.
 * - ST_E_ARGUMENT, ST_E_MEMORY, and ST_E_DEVICE for a model on a GPU, whose parameters each step downloads.
 */
ST_API st_status st_agent_step(st_agent *agent);
ST_API st_status st_agent_add(st_agent *agent, const st_tensor *change);

/*
 * Copies the agent's value to a tensor with the same number of elements. *residual receives the largest difference from any neighbor at
 * their last exchange, or infinity before the first exchange. Either output may be NULL. Errors: ST_E_ARGUMENT.
 */
ST_API st_status st_agent_value(const st_agent *agent, st_tensor *value, double *residual);

/* Returns the maximum size of a message in bytes. */
ST_API int64_t st_agent_message_size(const st_agent *agent);

/*
 * Writes the next message for a neighbor, or sets *size to 0 if there is none. The requesting side always has a message: a new request, or
 * the one that is still unanswered. The application decides how often to resend it.
 * Errors: ST_E_ARGUMENT (no such link), ST_E_CAPACITY (nothing is modified), ST_E_MEMORY.
 */
ST_API st_status st_agent_write(st_agent *agent, uint64_t neighbour, void *message, int64_t capacity, int64_t *size);

/*
 * Processes a received message. An unknown sender becomes a neighbor, and a restarted sender is treated as a new one. Errors:
 * - ST_E_FORMAT: the message is truncated, or has the wrong size, version, run or recipient. The error names the sender. The message is
 *   counted as rejected, and has no other effect. This error also reports a link that is refused; see sharing.always_averages.
 * - ST_E_CAPACITY: too many neighbors.
 * - ST_E_MEMORY.
 */
ST_API st_status st_agent_read(st_agent *agent, const void *message, int64_t size);

/* Reads a message's sender id and incarnation number, which changes on each restart. life may be NULL. Errors: ST_E_FORMAT. Thread-safe. */
ST_API st_status st_agent_sender(const void *message, int64_t size, uint64_t *id, uint64_t *life);

/*
 * Announces that this agent has finished training; a negative tolerance withdraws that. `is_settled` becomes 1 once all agents within 32
 * hops have finished, and no two neighbors differ by more than their tolerance. Keep delivering messages until the neighbors have settled
 * too.
 */
ST_API st_status st_agent_settle(st_agent *agent, double tolerance);

typedef struct st_agent_info {
    uint32_t struct_size; /* sizeof(st_agent_info) */
    int32_t neighbours, is_settled;
    int64_t numbers;
    int64_t refused;      /* messages rejected so far */
    int32_t is_joining;   /* it is waiting for a neighbor's values */
    int32_t has_rejoined; /* it has adopted a neighbor's values because of sharing.rejoins */
    double progress;      /* updates / sharing.share, or what it has taken over from a neighbor */
    int32_t must_wait;    /* it is ahead of a neighbor: keep exchanging messages, and do not train, until this is 0 */
    int32_t is_rejected;  /* a link was refused, and this agent is the newcomer on it, so it should stop */
    /*
     * 1 if this agent or a present or former neighbor has stopped training, while another of them went on for over 16 steps. Unless their
     * data is IID, the model then forgets the data of the one that stopped. Only agents with a share count. Read this after settling.
     */
    int32_t has_uneven_finish;
} st_agent_info;

typedef struct st_neighbour_info {
    uint32_t struct_size; /* sizeof(st_neighbour_info) */
    uint64_t id;
    int32_t is_asked, awaits; /* is_asked: this agent sends the requests; awaits: the last one is unanswered */
    int32_t is_settled;
    int64_t exchanges;
    double residual;
    double progress;    /* as it last reported; 0 with version 1 */
    int32_t version;    /* of the protocol on this link; 0 until the neighbor has answered */
    int32_t is_refused; /* its model is unrelated. Nothing is averaged, and neither waiting nor settling depends on it */
} st_neighbour_info;

/* Read the status of an agent, or of its neighbor at a 0-based index. Errors: ST_E_ARGUMENT. */
ST_API st_status st_agent_get_info(const st_agent *agent, st_agent_info *info);
ST_API st_status st_agent_get_neighbour(const st_agent *agent, int32_t index, st_neighbour_info *info);

/* ---- agents that share arrays in place ---------------------------------------------------------------------------------------- */

/*
 * These agents suit large models, and training on several machines. Two of them use version 3 of the protocol: they keep in step, match
 * arrays by name, send float32 in pieces of bounded size, and skip frozen arrays. With any other agent, or if either has part < 1, messages
 * hold all arrays as one vector in the given order.
 *
 *     updates = 1;                                              after each optimizer update
 *     do {
 *         st_agent_begin_step(agent, data, updates, seconds);
 *         for each received message:   st_agent_read(agent, message, size);
 *         for each neighbor:           st_agent_write(...) and send, until the size is 0 or the neighbor's `awaits` is set
 *         for each neighbor:           st_agent_write_progress(...) and send, unless the size is 0
 *         st_agent_end_step(agent, data);
 *         st_agent_get_info(agent, &info);
 *         updates = 0;
 *     } while (info.must_wait && !info.is_rejected);            and block for a moment, or until a message arrives
 *
 * An agent must wait while it is two strides ahead of a neighbor, whose stride is its advance between its last two reports. Its first
 * training step also waits for each link's handshake. An agent that is late catches up while the others go at half speed. One that joins or
 * was restarted takes over its neighbor's progress instead. One that does not train follows its neighbors, and holds up nobody.
 *
 * Outside a step, st_agent_read and taking back return ST_E_STATE.
 */

/* The maximum number of elements in a piece. */
enum { ST_AGENT_PIECE = 1 << 17 };

enum {
    ST_SHARED_PARAMETER = 0,
    ST_SHARED_STATISTIC = 1, /* not clipped by `topos`; up to 2^80 while no neighbor needs whole vectors */
    ST_SHARED_FROZEN = 2     /* not read, written or sent until st_agent_begin_step receives its data */
};

typedef struct st_shared_array {
    const char *name;  /* NULL in all arrays or in none. Arrays are matched by name if both agents have names, else by position */
    int64_t count;     /* elements; 0 is allowed for a frozen array, which is then only compared */
    uint64_t checksum; /* for a frozen array: any digest of its contents that all agents compute alike */
    st_dtype dtype;    /* ST_F32 or ST_F64 */
    int32_t role;
} st_shared_array;

/* All fields except struct_size default to 0. */
typedef struct st_sharing_options {
    uint32_t struct_size; /* sizeof(st_sharing_options) */
    int32_t piece;        /* elements per message; 0 means ST_AGENT_PIECE */
    int32_t takes_back;   /* 1 allows take_back in st_agent_drop, for 8 more bytes per element and neighbor */
    /*
     * 1: adopt the values of a neighbor that has trained, uses neither takes_back nor damping, and either knew this id before a restart or
     * was restarted itself. If two agents offer their models to each other, the older model wins. `joins` implies this.
     */
    int32_t rejoins;
    /*
     * The number of updates that advance this agent's progress by 1, such as the batches of its epoch. Neighbors keep their progress in
     * step, so this is also its weight in the joint objective. An agent that trains needs a share, or never_waits.
     */
    double share;
    double patience;     /* the seconds for which it waits for a neighbor that makes no progress; 0 means 60 */
    int32_t never_waits; /* 1: must_wait stays 0, so a faster agent weighs more. Use it for agents that take turns in one thread */
    /*
     * 1: never adopt a model, and average with any neighbor. It excludes `joins` and `rejoins`.
     * 0: a link is refused if either agent has trained and their initial values differ by more than 1%, unless one of them is joining, was
     * restarted, or has always_averages or takes_back. With the same initial values, the agent adopts a model that has had over twice its
     * own updates, unless either uses takes_back or damping.
     */
    int32_t always_averages;
} st_sharing_options;

/*
 * Creates an agent for 1 to 65,536 contiguous arrays, whose initial values are at data[i]. It keeps none of these pointers. `sharing` may
 * be NULL. Free *agent with st_agent_destroy. Errors: those of st_agent_create; ST_E_RANGE if an array exceeds topos's max_volume.
 */
ST_API st_status st_agent_create_shared(st_context *context, int32_t count, const st_shared_array *arrays, void *const *data,
                                        const st_agent_options *options, const st_sharing_options *sharing, st_agent **agent);

/*
 * st_agent_begin_step adds the changes made to the arrays since the last step. `updates` is the number of optimizer updates behind them,
 * and `now` is in seconds on any monotonic clock. It measures patience and the ages of models, so take short steps also while waiting or
 * settling. A step without updates continues a wait.
 * st_agent_end_step writes the agent's value to the arrays; leave them alone in between.
 * data[i] is NULL for an array that is still frozen. Once its data is given, it is shared like a parameter, by all agents.
 * Errors, after which nothing is modified:
 * - ST_E_RANGE: an element is too large or not finite.
 * - ST_E_STATE: there are updates although must_wait is set, the calls do not alternate, or the agent shares no arrays.
 * - ST_E_ARGUMENT, also if updates have changed the arrays of an agent that has neither a share nor never_waits.
 */
ST_API st_status st_agent_begin_step(st_agent *agent, void *const *data, int64_t updates, double now);
ST_API st_status st_agent_end_step(st_agent *agent, void *const *data);

/*
 * Writes a short report of this agent's progress, or sets *size to 0 if the neighbor knows enough to catch up with it. Call it at the end
 * of each step, after st_agent_write, and whatever `awaits` says. Otherwise a neighbor may wait for this agent while it takes no steps, as
 * at a barrier. A lost report is not repeated. Errors: ST_E_ARGUMENT (no such link), ST_E_CAPACITY (nothing is modified).
 */
ST_API st_status st_agent_write_progress(st_agent *agent, uint64_t neighbour, void *message, int64_t capacity, int64_t *size);

/*
 * st_agent_expect says whether a neighbor is still expected that has no link yet, such as a first caller. The first training step then
 * waits for it too, within its patience. st_agent_end_wait clears must_wait, for example when the application is interrupted.
 * Errors: ST_E_ARGUMENT.
 */
ST_API st_status st_agent_expect(st_agent *agent, int32_t expects);
ST_API st_status st_agent_end_wait(st_agent *agent);

/*
 * Returns 1 if a frozen array differs from a neighbor's, or a neighbor needs it. Unless its count is 0, exchanges pause until
 * st_agent_begin_step receives its data. Returns 0 for any other index.
 */
ST_API int32_t st_agent_wants(const st_agent *agent, int32_t index);

/* ---- a simulated network of agents in one process ---------------------------------------------------------------------------- */

typedef struct st_mesh st_mesh;

/* Fault injection. If all fields except struct_size are 0, the network is reliable. */
typedef struct st_mesh_options {
    uint32_t struct_size; /* sizeof(st_mesh_options) */
    uint64_t seed;
    double loss, doubles, late; /* probabilities, each below 1, of message loss, duplication and delay */
    int32_t longest_delay;      /* in rounds; 0 means 1 */
} st_mesh_options;

/* Creates a simulated network. options may be NULL. Free *mesh with st_mesh_destroy. Errors: ST_E_ARGUMENT, ST_E_MEMORY. */
ST_API st_status st_mesh_create(st_context *context, const st_mesh_options *options, st_mesh **mesh);
ST_API void st_mesh_destroy(st_mesh *mesh); /* NULL is allowed; does not free the agents */

/*
 * Adds an agent. The caller still owns it, and must keep it alive until it is removed or the mesh is destroyed.
 * Errors: ST_E_ARGUMENT (duplicate id, or an agent that shares arrays), ST_E_MEMORY.
 */
ST_API st_status st_mesh_register(st_mesh *mesh, st_agent *agent);

/*
 * st_mesh_connect calls st_agent_connect, and st_mesh_seed calls st_agent_add. st_mesh_sleep takes an agent offline for a number of
 * rounds. All return ST_E_ARGUMENT if the agent is not in the mesh.
 */
ST_API st_status st_mesh_connect(st_mesh *mesh, uint64_t id, uint64_t neighbour);
ST_API st_status st_mesh_seed(st_mesh *mesh, uint64_t id, const st_tensor *gradient);
ST_API st_status st_mesh_sleep(st_mesh *mesh, uint64_t id, int64_t rounds);

/* Simulates the failure of an agent: its neighbors call st_agent_drop. */
ST_API st_status st_mesh_remove(st_mesh *mesh, uint64_t id, int32_t take_back);

/* Runs one round: a request and a response on each link. Errors: those of st_agent_write and st_agent_read. */
ST_API st_status st_mesh_round(st_mesh *mesh);

/*
 * Runs rounds until no two neighbors differ by more than the tolerance and no update is in flight. Unless rounds is NULL, it receives the
 * number of rounds. Errors: ST_E_CONVERGENCE (not converged after most_rounds).
 */
ST_API st_status st_mesh_run(st_mesh *mesh, double tolerance, int64_t most_rounds, int64_t *rounds);

#ifdef __cplusplus
}
#endif

#endif
