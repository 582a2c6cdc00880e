/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * pass.h - one backward pass.
 *
 * A pass first finds the values that its root depends on, and gives each a node. If it differentiates with respect to selected inputs, it
 * then keeps only the nodes that lead to one of them:
 *
 *     loss = f(g(w), h(p)), input w:    reached from loss: f, g, h, w, p      of these, leading to w: f, g, w
 *
 * It visits the nodes in descending order of creation. Each gradient is therefore complete at its visit, and its terms are always added in
 * the same order. Gradients in flight belong to the nodes, not to the values, so passes may be nested or run on several threads.
 *
 * An unrecorded pass keeps gradients in plain buffers, and calls each operation's `back`, or its `rule` if it has no `back`. A recorded
 * pass keeps them as values, and calls `rule`, or differentiates the `formula` in a nested pass.
 */
#ifndef ST_AUTOGRAD_PASS_H
#define ST_AUTOGRAD_PASS_H

#include "autograd/tape.h"
#include "spiraltorch/gradient_callbacks.h"

struct st_node {
    st_value *value;    /* the node holds it until its visit */
    st_tape *tape;      /* the value's, or the root's for a parameter */
    void *buffer;       /* the gradient in an unrecorded pass, or NULL */
    st_value *gradient; /* the gradient in a recorded pass, or NULL */
    st_value **parts;   /* for a callback node: the gradient of each output, or NULL */
    int32_t part_count;
    int8_t is_pinned;    /* the pass has pinned the value's record (st_value_pin) */
    int8_t is_parameter; /* the value is on no tape */
    int8_t is_input;     /* one of the pass's inputs */
    int8_t is_passed;    /* its gradient goes on to other nodes */
    int8_t is_direct;    /* a leaf into whose own gradient the kernels accumulate */
    int8_t is_needed;    /* the pass computes its gradient */
    int8_t is_zero;      /* the root depends on it only through zero derivatives (zero_derivatives.c) */
    int8_t is_hidden;    /* the operation that is being visited does not track it */
};

struct st_pass {
    /* Set by the caller. */
    st_value *root;
    const void *seed;        /* the root's gradient, contiguous, in an unrecorded pass; NULL: 1 */
    st_value *recorded_seed; /* the same in a recorded pass */
    int records;             /* record the backward pass itself, for higher-order gradients */
    int retains;             /* keep the graph for another backward pass */
    int blames;              /* stop at the first operation that gives a non-finite gradient, and name it in `blamed` */
    int32_t input_count;     /* 0: accumulate into all leaves, unless `since` is set */
    st_value *const *inputs;
    st_value **gradients; /* receives a reference for each input that the root depends on */
    int has_passed_hooks; /* the seed is a gradient that the root's hooks have seen */
    uint64_t since;       /* if not 0, the inputs are the values older than this, and `visit` receives their gradients */
    st_status (*visit)(void *user, st_value *source, st_value *gradient);
    void *user;

    const char *blamed;
    st_tape *tape;
    st_call *call; /* the tape's */
    size_t count, capacity;
    st_node *nodes;
    uint32_t *order; /* node numbers, newest value first */
    uint32_t *heap;  /* the nodes that are not yet in `order` */
    uint32_t *slots; /* a hash table from values to node numbers plus 1, with 2 * capacity entries */
};

/* ---- pass.c ---- */

/* Runs a pass, and returns the tape's status. Call st_pass_free afterward. */
st_status st_pass_run(st_pass *pass);
void st_pass_free(st_pass *pass);
static inline int st_pass_accumulates(const st_pass *pass) { return pass->input_count == 0 && pass->since == 0; }
static inline int st_pass_failed(const st_pass *pass) { return pass->call->status != ST_OK; }

/* Returns the node of a value whose gradient the pass needs, and NULL for other values. Both arguments may be NULL. */
st_node *st_pass_find(const st_pass *pass, const st_value *value);

/* Hides from st_pass_find the inputs of a value that began to require a gradient after its operation. Returns whether there are any. */
int st_pass_hide_untracked(const st_pass *pass, const st_value *value);
void st_pass_show_inputs(const st_pass *pass, const st_value *value);

/* ---- pass_steps.c ---- */

/* Gives the root its gradient. */
void st_pass_seed(st_pass *pass, st_node *root);

/* Runs a node's hooks, delivers its gradient if it is an input or a leaf, and propagates it. Returns whether it had a gradient. */
int st_pass_visit(st_pass *pass, st_node *node);

/* Stores the error that a value's record was freed. */
void st_pass_report_spent(st_value *value);

/* Removes a node's gradient, and returns it as a value, to be dropped by the caller. Returns NULL if there is none or memory runs out. */
st_value *st_node_take(st_node *node);

/*
 * Adds a gradient to that of a node, after summing it over the axes along which the node's value was broadcast. If `is_last` is set and
 * the caller has the only reference, the node may take the gradient's memory instead of copying it.
 */
void st_node_receive(st_pass *pass, st_node *node, st_value *gradient, int is_last);

/* Sets *sum, which may be NULL, to *sum + term. Both have one shape and dtype. *sum is a counted reference. */
void st_add_gradient(st_value **sum, st_value *term);

/* Whether `count` elements of a value's dtype are finite. Only f32 and f64 are checked. elements may be NULL. */
int st_elements_are_finite(const st_value *like, size_t count, const void *elements);

/* ---- gradients.c. The caller holds the lock of a leaf. ---- */

/* Return the block for a gradient, as st_gradient_for does. Only st_host_gradient prepares it for a write by the host. */
void *st_leaf_gradient(st_tape *tape, st_value *leaf, int *add);
void *st_node_gradient(st_tape *tape, st_node *node, int *add);
void *st_host_gradient(st_tape *tape, st_node *node, int *add);

/* Copy the gradient of a leaf on a tape to a block on its device, or to a new value. */
void st_gradient_copy(st_value *leaf, void *block);
st_value *st_gradient_as_copy(st_value *value);

/*
 * Makes a value without repeated elements the leaf's gradient, and takes a reference. Kernels need a contiguous gradient, and on a GPU a
 * whole block, so any other is staged: call st_gradient_refresh before reading leaf->gradient. After writing to any gradient, call
 * st_gradient_publish. Errors are stored on the tape.
 */
void st_gradient_attach(st_value *leaf, st_value *gradient);
st_status st_gradient_refresh(st_value *leaf);
st_status st_gradient_publish(st_value *leaf);

/* Makes a buffer of the tape's memory the node's gradient. Returns 0 if the node has one already. */
int st_node_adopt(st_node *node, void *buffer);

/* Makes value->gradient a tensor of the value's shape. */
void st_gradient_point(st_value *value, void *elements);

/* ---- callback_operation.c ---- */

/* Passes a node's gradient through the hooks of its value, or tells them that the gradient was accumulated into the leaf. */
void st_hooks_run(st_pass *pass, st_node *node);
void st_hooks_notify(st_pass *pass, st_node *node);
void st_hooks_free(st_value *value);

/* Calls the pass's `visit` for a node. */
void st_pass_visit_source(st_pass *pass, st_node *node);

/* The callback of a node of st_value_callback; NULL for any other value. */
const st_callback *st_callback_of(const st_value *value);

#endif
