/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* pass.c - finds the nodes of a backward pass, and visits them in order. See pass.h. */
#include "autograd/pass.h"

#include <string.h>

#include "autograd/higher_order.h"

enum {
    FIRST_CAPACITY = 32,  /* nodes in the first allocation; the capacity then doubles */
    MOST_NODES = 1 << 30, /* keeps node numbers within 32 bits */
    INDICES_PER_NODE = 4  /* uint32_t entries that are allocated with each node: one in `order`, one in `heap` and two in `slots` */
};

/* 2^64 divided by the golden ratio, for Fibonacci hashing. */
static const uint64_t HASH_MULTIPLIER = UINT64_C(0x9E3779B97F4A7C15);

/* ---- the table of nodes ----------------------------------------------------------------------------------------------- */

/* Returns the hash table's slot for a value, or the empty slot where it would be inserted. Collisions are resolved by linear probing. */
static uint32_t *slot_of(const st_pass *pass, const st_value *value) {
    const size_t mask = 2 * pass->capacity - 1;
    size_t at = (size_t)((uint64_t)(uintptr_t)value * HASH_MULTIPLIER >> 32) & mask;
    while (pass->slots[at] != 0 && pass->nodes[pass->slots[at] - 1].value != value) at = (at + 1) & mask;
    return &pass->slots[at];
}

static st_node *node_of(const st_pass *pass, const st_value *value) {
    const uint32_t slot = value != NULL && pass->capacity > 0 ? *slot_of(pass, value) : 0;
    return slot != 0 ? &pass->nodes[slot - 1] : NULL;
}

st_node *st_pass_find(const st_pass *pass, const st_value *value) {
    st_node *node = pass != NULL ? node_of(pass, value) : NULL;
    return node != NULL && node->is_needed && !node->is_hidden ? node : NULL;
}

int st_pass_hide_untracked(const st_pass *pass, const st_value *value) {
    int hides = 0;
    for (int32_t i = 0; i < value->input_count; i++) {
        const st_value *input = value->inputs[i];
        st_node *node = input != NULL && input->wants_gradient && !st_tracks(value, i) ? node_of(pass, input) : NULL;
        if (node != NULL) node->is_hidden = 1;
        hides |= node != NULL;
    }
    return hides;
}

void st_pass_show_inputs(const st_pass *pass, const st_value *value) {
    for (int32_t i = 0; i < value->input_count; i++) {
        st_node *node = node_of(pass, value->inputs[i]);
        if (node != NULL) node->is_hidden = 0;
    }
}

/* Doubles the capacity. The nodes, `order`, `heap` and `slots` share one allocation. Returns 0 if memory runs out. */
static int grow(st_pass *pass) {
    const size_t old = pass->capacity;
    const size_t capacity = old > 0 ? 2 * old : FIRST_CAPACITY;
    /* At the limit, asking for SIZE_MAX bytes fails, and stores the usual error. */
    st_node *nodes = st_tape_alloc(pass->tape, "backward",
                                   old < MOST_NODES ? capacity * (sizeof *nodes + INDICES_PER_NODE * sizeof(uint32_t)) : SIZE_MAX);
    if (nodes == NULL) return 0;

    uint32_t *order = (uint32_t *)(void *)(nodes + capacity);
    uint32_t *heap = order + capacity;
    if (pass->nodes != NULL) {
        memcpy(nodes, pass->nodes, old * sizeof *nodes);
        memcpy(order, pass->order, old * sizeof *order);
        memcpy(heap, pass->heap, old * sizeof *heap);
    }
    st_tape_free(pass->tape, pass->nodes);

    pass->nodes = nodes;
    pass->order = order;
    pass->heap = heap;
    pass->slots = memset(heap + capacity, 0, 2 * capacity * sizeof *heap);
    pass->capacity = capacity;

    /* Rehash. */
    for (size_t i = 0; i < pass->count; i++) *slot_of(pass, nodes[i].value) = (uint32_t)i + 1;
    return 1;
}

void st_pass_free(st_pass *pass) { st_tape_free(pass->tape, pass->nodes); }

/* ---- finding the nodes ------------------------------------------------------------------------------------------------ */

static int is_newer(const st_pass *pass, uint32_t a, uint32_t b) { return pass->nodes[a].value->number > pass->nodes[b].value->number; }

/*
 * Adds a node for a value to the table and the heap, unless it has one. `ordered` is the number of nodes that have left the heap.
 * `is_zero` says whether this path from the root has a zero derivative.
 */
static void reach(st_pass *pass, size_t ordered, st_value *value, int is_zero) {
    st_node *known = node_of(pass, value);
    if (known != NULL) {
        if (!is_zero) known->is_zero = 0;
        return;
    }
    if ((pass->nodes == NULL || pass->count == pass->capacity) && !grow(pass)) return;

    const uint32_t added = (uint32_t)pass->count;
    const int is_parameter = value->tape == NULL;
    pass->nodes[added] = (st_node){.value = value, .tape = is_parameter ? pass->tape : value->tape, .is_parameter = (int8_t)is_parameter};
    pass->nodes[added].is_zero = (int8_t)is_zero;
    *slot_of(pass, value) = added + 1;
    st_value_retain(value);

    /* Sift the node up in the heap, whose root is the newest value. */
    size_t at = pass->count++ - ordered;
    for (; at > 0 && is_newer(pass, added, pass->heap[(at - 1) / 2]); at = (at - 1) / 2) pass->heap[at] = pass->heap[(at - 1) / 2];
    pass->heap[at] = added;
}

/* Removes and returns the root of the heap, which has `size` entries. */
static uint32_t pop_newest(st_pass *pass, size_t size) {
    uint32_t *heap = pass->heap;
    const uint32_t newest = heap[0];
    const uint32_t moved = heap[--size];

    /* Sift the last entry down from the root. */
    size_t at = 0;
    for (size_t child; (child = 2 * at + 1) < size; at = child) {
        child += child + 1 < size && is_newer(pass, heap[child + 1], heap[child]);
        if (!is_newer(pass, heap[child], moved)) break;
        heap[at] = heap[child];
    }

    heap[at] = moved;
    return newest;
}

/*
 * Finds the values that the root depends on, and lists their nodes in `order`, newest first. Values that are older than all of the pass's
 * inputs cannot lead to one, and are skipped.
 */
static void find_reached(st_pass *pass) {
    uint64_t oldest = pass->input_count > 0 ? UINT64_MAX : 0;
    for (int32_t i = 0; i < pass->input_count; i++)
        if (pass->inputs[i] != NULL && pass->inputs[i]->number < oldest) oldest = pass->inputs[i]->number;

    reach(pass, 0, pass->root, 0);
    for (size_t ordered = 0; ordered < pass->count;) {
        const uint32_t next = pop_newest(pass, pass->count - ordered);
        st_value *value = pass->nodes[next].value;
        pass->order[ordered++] = next;
        if (!value->has_history || value->number <= oldest || value->number < pass->since) continue;

        /* All paths to the value are known by now, because they run through newer values. */
        const int is_zero = pass->nodes[next].is_zero != 0;

        /* The pin fails if an earlier backward pass has freed the value's record. A gradient of 0 does not need that record. */
        if (!st_value_pin(value)) {
            if (!st_pass_accumulates(pass) && !is_zero) st_pass_report_spent(value);
            continue;
        }

        pass->nodes[next].is_pinned = 1;
        for (int32_t i = 0; i < value->input_count; i++) {
            if (!st_tracks(value, i) || value->inputs[i]->number < oldest) continue;
            reach(pass, ordered, value->inputs[i], is_zero || st_is_zero_link(value, i));
        }
    }
}

/* Marks the nodes whose gradients the pass must compute. */
static void find_needed(st_pass *pass) {
    for (int32_t i = 0; i < pass->input_count; i++) {
        st_node *node = node_of(pass, pass->inputs[i]);
        if (node != NULL) node->is_input = 1;
    }

    /* Oldest first, so that a node's inputs are decided before the node. */
    for (size_t i = pass->count; i-- > 0;) {
        st_node *node = &pass->nodes[pass->order[i]];
        const st_value *value = node->value;
        /* A pass that accumulates into all leaves needs every node, except that a recorded pass skips parameters. */
        if (st_pass_accumulates(pass)) {
            node->is_passed = value->has_history;
            node->is_needed = (int8_t)!(pass->records && node->is_parameter);
            node->is_direct = (int8_t)(!value->has_history && !pass->records && value->hooks == NULL && !value->is_staged);
            continue;
        }

        /* Otherwise a node is needed only if it is one of the pass's inputs, or leads to one. */
        if (value->number < pass->since) node->is_input = 1;
        for (int32_t j = 0; node->is_pinned && j < value->input_count && !node->is_passed; j++)
            node->is_passed = (int8_t)(st_tracks(value, j) && !st_is_zero_link(value, j) && st_pass_find(pass, value->inputs[j]) != NULL);
        node->is_needed = (int8_t)(node->is_input || node->is_passed);
    }
}

/* ---- running ---------------------------------------------------------------------------------------------------------- */

/* Releases what a node holds as soon as it has been visited, so that the rest of the pass can reuse the memory. */
static void leave(const st_pass *pass, st_node *node, int had_gradient) {
    st_tape_free(node->tape, node->buffer);
    st_value_drop(node->gradient);
    for (int32_t i = 0; i < node->part_count; i++) st_value_drop(node->parts[i]);
    st_tape_free(node->tape, node->parts);

    /* The value's record is freed after its use, unless the graph is retained. */
    const int spends = had_gradient && node->is_passed && !pass->retains && node->tape->options.held && !st_pass_failed(pass);
    if (node->is_pinned) st_value_unpin(node->value, spends && !node->value->is_lasting);
    node->is_needed = 0; /* a new value may get the same address */
    st_value_drop(node->value);
}

st_status st_pass_run(st_pass *pass) {
    st_tape *tape = pass->tape = pass->root->tape;

    /* Switch the tape to the mode of this pass. The outer mode is restored at the end, because passes can be nested. */
    pass->call = st_call_of(tape);
    const st_call_mode outer = pass->call->mode;
    pass->call->mode = (st_call_mode){.recording = pass->records, .training = outer.training, .pass = pass};

    find_reached(pass);
    find_needed(pass);

    /* Node 0 is the root. After a failure, the remaining nodes are not visited, but must still be released. */
    if (!st_pass_failed(pass) && pass->nodes[0].is_needed) st_pass_seed(pass, &pass->nodes[0]);
    for (size_t i = 0; i < pass->count; i++) {
        st_node *node = &pass->nodes[pass->order[i]];
        leave(pass, node, node->is_needed && !st_pass_failed(pass) && pass->blamed == NULL && st_pass_visit(pass, node));
    }

    pass->call->mode = outer;
    return st_tape_status(tape);
}
