/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* pass_steps.c - what a backward pass does at one node: it runs a kernel, a rule or a decomposition, and delivers gradients. */
#include "autograd/device/mirror.h"
#include "autograd/locks.h"
#include "autograd/pass.h"
#include "autograd/primitive_support.h"
#include "autograd/region.h"
#include "autograd/storage.h"

/* Returns a counted reference to a new value that was created outside any scope, or NULL for the error value. */
static st_value *reference_to(st_value *made) {
    if (made == NULL || st_is_error_value(made)) return NULL;
    if (!made->tape->options.held) st_value_retain(made); /* the creator's reference belongs to the tape */
    return made;
}

/* ---- sums of gradients ------------------------------------------------------------------------------------------------ */

static st_value *sum_rule(st_value *y, st_value *dy, int32_t input) { return (void)y, (void)input, dy; }
static const st_operation sum_operation = {.name = "add", .rule = sum_rule};

/* a + b, or a copy of a if b is NULL. */
static st_value *sum_of(st_value *a, st_value *b) {
    if (a->device != NULL) return b != NULL ? st_map2(ST_MAP_ADD, a, b) : st_value_convert(a, a->tensor.dtype);
    if (!st_make_dense(a) || (b != NULL && !st_make_dense(b))) return st_error_value(a->tape);
    st_value *sum = st_record(a->tape, &sum_operation, 2, (st_value *[]){a, b}, a->tensor.dtype, a->tensor.axes, a->tensor.shape);
    sum->reads = ST_READS_SOME;
    st_accumulate(a->tape, a->tensor.dtype, st_count_of(sum), a->tensor.elements, sum->tensor.elements, 0);
    if (b != NULL) st_accumulate(a->tape, a->tensor.dtype, st_count_of(sum), b->tensor.elements, sum->tensor.elements, 1);
    return st_finish(sum);
}

void st_add_gradient(st_value **sum, st_value *term) {
    const st_scope scope = st_scope_open(term->tape);
    st_value *before = *sum, *after = before == NULL ? term : sum_of(before, term);
    *sum = st_is_error_value(after) ? NULL : after;
    st_value_retain(*sum);
    st_value_drop(before);
    st_scope_close(term->tape, scope);
}

/* Sums a gradient over the axes along which `input` was broadcast. */
static st_value *fit(st_value *gradient, const st_value *input) {
    if (st_count_of(gradient) != st_count_of(input)) gradient = st_sum_to_shape(gradient, input);
    return st_same_shape(gradient, input) ? gradient : st_shaped_like(gradient, input);
}

/* Whether a value's memory may be taken away from it, because the caller has the only reference. */
static int is_disposable(const st_value *value) {
    return value->tape->options.held && value->holders == 1 && value->storage == NULL && value->owned != NULL;
}

static void add_to_buffer(st_node *node, st_value *gradient, int is_last) {
    st_ndarray from, sum;
    int add;
    if (gradient->device == NULL && !st_make_dense(gradient)) return;
    ST_LOCK_VALUE(node->value);
    if (is_last && is_disposable(gradient) && st_node_adopt(node, gradient->owned)) {
        gradient->owned = NULL;
        return;
    }
    void *to = st_node_gradient(node->tape, node, &add);
    if (to == NULL) return;
    if (gradient->device != NULL) {
        st_strided_of(gradient, &from);
        st_block_like(node->value, to, &sum);
        if (st_device_copy(node->tape, "gradient", &from, &sum, add) || !st_make_dense(gradient)) return;
    }
    st_accumulate(node->tape, gradient->tensor.dtype, st_count_of(gradient), gradient->tensor.elements, to, add);
}

void st_node_receive(st_pass *pass, st_node *node, st_value *gradient, int is_last) {
    if (gradient == NULL || st_pass_failed(pass)) return;
    const st_dtype dtype = node->value->tensor.dtype;
    if (st_is_error_value(gradient) || gradient->tensor.dtype != dtype) {
        st_tape_set_error(node->tape, "backward", ST_E_ARGUMENT, "the gradient of a value of %s has another dtype",
                          st_tensor_dtype_name(dtype));
        return;
    }
    const st_scope scope = st_scope_open(pass->tape);
    st_value *fitted = fit(st_tape_use(node->tape, gradient), node->value);
    if (fitted->device != node->value->device) fitted = st_value_move(fitted, node->value->device);
    if (!st_pass_failed(pass) && pass->records) st_add_gradient(&node->gradient, fitted);
    if (!st_pass_failed(pass) && !pass->records) add_to_buffer(node, fitted, is_last || fitted != gradient);
    st_scope_close(pass->tape, scope);
}

st_value *st_node_take(st_node *node) {
    const st_tensor *like = &node->value->tensor;
    st_value *gradient = node->gradient;
    node->gradient = NULL;
    if (node->buffer == NULL) return gradient;
    gradient = st_new_value(node->tape, "gradient", like->dtype, like->axes, like->shape, node->buffer);
    if (gradient == NULL) return NULL;
    gradient->owned = node->buffer;
    gradient->device = node->value->device;
    node->buffer = NULL;
    return reference_to(gradient);
}

void st_pass_seed(st_pass *pass, st_node *root) {
    const st_tensor *like = &root->value->tensor;
    int add;
    if (pass->records || (pass->recorded_seed != NULL && pass->recorded_seed->device != NULL)) {
        const st_scope scope = st_scope_open(pass->tape);
        st_value *seed = pass->recorded_seed != NULL ? pass->recorded_seed : st_zeros(root->tape, like->dtype, like->axes, like->shape);
        if (pass->recorded_seed == NULL && !st_is_error_value(seed)) st_store_number(like->dtype, seed->tensor.elements, 1);
        st_node_receive(pass, root, seed, 0);
        st_scope_close(pass->tape, scope);
        return;
    }
    double one[2];
    st_store_number(like->dtype, one, 1);
    ST_LOCK_VALUE(root->value);
    void *to = st_host_gradient(root->tape, root, &add);
    if (to != NULL) st_accumulate(root->tape, like->dtype, st_count_of(root->value), pass->seed != NULL ? pass->seed : one, to, add);
}

/* ---- checks ----------------------------------------------------------------------------------------------------------- */

int st_elements_are_finite(const st_value *like, size_t count, const void *elements) {
    const st_dtype dtype = like->tensor.dtype;
    if (elements == NULL || (dtype != ST_F32 && dtype != ST_F64)) return 1;
    return st_real_kernels_for(like->tensor.resources->isa, dtype)->all_finite(count, elements);
}

/* Whether any elements that the backward pass reads have changed since the forward pass. */
static int is_outdated(const st_value *value) {
    if (st_reads_result(value) && st_version_of(value) > value->number) return 1;
    for (int32_t i = 0; i < value->input_count; i++)
        if (value->inputs[i] != NULL && st_version_of(value->inputs[i]) > value->number && st_reads_input(value, i)) return 1;
    return 0;
}

/* An unchecked write (st_value_data) may have outdated the dense copies that the forward pass made. */
static void refresh_dense_copies(const st_value *value) {
    for (int32_t i = 0; i < value->input_count; i++) {
        st_value *input = value->inputs[i];
        if (input != NULL && input->gaps != NULL && input->device == NULL && input->storage->written > value->number &&
            st_reads_input(value, i))
            st_make_dense(input);
    }
}

void st_pass_report_spent(st_value *value) {
    st_tape_set_error(value->tape, "backward", ST_E_STATE,
                      "part of the graph was freed by an earlier backward pass; run the forward pass again");
}

/* Applies the tape's `rewrite` callback to a leaf's gradient. */
static void rewrite_leaf(const st_tape *tape, const st_value *leaf) {
    const int is_sparse = leaf->gradient_state == ST_SOME_ROWS;
    const size_t cols = leaf->tensor.cols;
    if (tape->options.rewrite == NULL || leaf->gradient.data == NULL || leaf->gradient_state == ST_NO_GRADIENT) return;
    for (int64_t i = 0; i < (is_sparse ? leaf->touched->count : 1); i++)
        tape->options.rewrite(tape->options.user, (int64_t)(is_sparse ? cols : st_count_of(leaf)),
                              leaf->gradient.data + (is_sparse ? (size_t)leaf->touched->rows[i] * cols : 0));
}

static void blame_if_not_finite(st_pass *pass, const st_value *value) {
    for (int32_t i = 0; i < value->input_count; i++) {
        const st_node *input = st_pass_find(pass, value->inputs[i]);
        if (input == NULL) continue;
        const void *gradient = input->is_direct ? input->value->gradient.elements : input->buffer;
        if (input->value->device != NULL && st_mirror_fetch(gradient) != ST_OK) continue;
        if (!st_elements_are_finite(input->value, st_count_of(input->value), gradient)) pass->blamed = value->operation->name;
    }
}

/* ---- kernels ---------------------------------------------------------------------------------------------------------- */

/* A kernel touches the gradient members of its result (number -1) and of the leaves among its inputs. Returns that value, or NULL. */
static st_value *guarded(const st_pass *pass, st_value *value, int32_t number) {
    if (number < 0) return value;
    const st_node *input = st_pass_find(pass, value->inputs[number]);
    return input != NULL && !input->value->has_history ? input->value : NULL;
}

static void unlock_step(const st_pass *pass, st_value *value, int32_t end, uint64_t token) {
    for (int32_t i = -1; i < end; i++) {
        st_value *each = guarded(pass, value, i);
        if (each != NULL) st_lock_leave(&each->lock, atomic_load_explicit(&each->lock, memory_order_relaxed) == token);
    }
}

/* Takes all locks or none, so that two kernels that share leaves cannot deadlock. */
static void lock_step(const st_pass *pass, st_value *value, uint64_t token) {
    for (int32_t i = -1; i < value->input_count; i++) {
        st_value *each = guarded(pass, value, i);
        if (each == NULL || st_lock_try(&each->lock, token)) continue;
        unlock_step(pass, value, i, token);
        st_lock_leave(&each->lock, st_lock_wait(&each->lock, token));
        i = -2;
    }
}

static void divert_leaves(const st_pass *pass, const st_value *value, int diverts) {
    for (int32_t i = 0; i < value->input_count; i++) {
        if (value->inputs[i] == NULL || value->inputs[i]->has_history) continue;
        const st_node *input = st_pass_find(pass, value->inputs[i]);
        if (input != NULL && input->value->touched != NULL) input->value->is_diverted = (int8_t)(diverts && !input->is_direct);
    }
}

/* Downloads all that a kernel of the host may read. Returns 0 after storing an error. */
static int prepare_for_host(const st_node *node) {
    st_value *value = node->value;
    if (!st_fall_back(value->tape, value->operation->name, value->input_count, value->inputs, 1) || !st_make_dense(value)) return 0;
    const st_status status = st_mirror_claim(node->buffer, 1);
    if (status != ST_OK) st_tape_adopt_error(value->tape, value->operation->name, status);
    return status == ST_OK;
}

static void step_by_kernel(st_pass *pass, st_node *node) {
    st_value *value = node->value;
    if (value->device != NULL && !value->operation->is_placed && !prepare_for_host(node)) return;
    const st_graph *graph = value->tape->graph;
    const uint64_t token = graph->is_shared ? st_lock_token(graph) : 0;
    if (graph->is_shared) lock_step(pass, value, token);
    void *outer = value->gradient.elements; /* not NULL if a custom operation's kernel started this pass */
    st_gradient_point(value, node->buffer);
    divert_leaves(pass, value, 1);
    value->operation->back(value);
    divert_leaves(pass, value, 0);
    node->buffer = value->gradient.elements; /* NULL after st_gradient_pass */
    st_point_tensor(&value->gradient, outer);
    if (graph->is_shared) unlock_step(pass, value, value->input_count, token);
}

/* ---- rules and decompositions ----------------------------------------------------------------------------------------- */

static void step_by_rule(st_pass *pass, st_value *value, st_value *dy) {
    int32_t last = value->input_count - 1;
    while (last > 0 && st_pass_find(pass, value->inputs[last]) == NULL) last--;
    for (int32_t i = 0; i <= last && !st_pass_failed(pass); i++) {
        st_node *input = st_pass_find(pass, value->inputs[i]);
        if (input == NULL) continue;
        const st_scope scope = st_scope_open(pass->tape);
        st_value *gradient = value->operation->rule(value, dy, i);
        st_node_receive(pass, input, gradient, gradient == dy ? i == last : gradient != NULL && gradient->is_temporary);
        st_scope_close(pass->tape, scope);
    }
}

/* Evaluates the decomposition on aliases of the inputs, and differentiates it with respect to these. */
static void step_by_formula(st_pass *pass, st_value *value, st_value *dy) {
    st_value *aliases[ST_FEW_INPUTS] = {NULL}, *wanted[ST_FEW_INPUTS] = {NULL}, *gradients[ST_FEW_INPUTS] = {NULL};
    const st_scope scope = st_scope_open(pass->tape);
    for (int32_t i = 0; i < value->input_count; i++) {
        if (value->inputs[i] != NULL) aliases[i] = st_shaped_like(st_input_of(value, i), value->inputs[i]);
        if (st_pass_find(pass, value->inputs[i]) != NULL) wanted[i] = aliases[i];
    }
    st_pass inner = {.root = st_pass_failed(pass) ? NULL : value->operation->formula(value, aliases),
                     .recorded_seed = dy,
                     .records = 1,
                     .retains = 1,
                     .input_count = value->input_count,
                     .inputs = wanted,
                     .gradients = gradients};
    if (!st_pass_failed(pass) && inner.root->wants_gradient) {
        st_pass_run(&inner);
        st_pass_free(&inner);
    }
    for (int32_t i = 0; i < value->input_count; i++) {
        if (gradients[i] != NULL) st_node_receive(pass, st_pass_find(pass, value->inputs[i]), gradients[i], 0);
        st_value_drop(gradients[i]);
    }
    st_scope_close(pass->tape, scope);
}

static void propagate(st_pass *pass, st_node *node) {
    st_value *value = node->value;
    const st_operation *operation = value->operation;
    const st_tape_options *options = &node->tape->options;
    if (options->rewrite != NULL && node->buffer != NULL && value->tensor.dtype == ST_F32)
        options->rewrite(options->user, (int64_t)st_count_of(value), node->buffer);
    if (operation->step != NULL) {
        operation->step(pass, node);
    } else if (!pass->records && operation->back != NULL) {
        step_by_kernel(pass, node);
    } else if (operation->rule == NULL && operation->formula == NULL) {
        st_tape_set_error(node->tape, operation->name, ST_E_UNSUPPORTED, "it has no higher-order gradient; set st_apply.record_backward");
    } else if (st_count_of(value) > 0) {
        st_value *dy = st_node_take(node);
        if (dy != NULL) (pass->records && operation->formula != NULL ? step_by_formula : step_by_rule)(pass, value, dy);
        st_value_drop(dy);
    }
    if (pass->blames) blame_if_not_finite(pass, value);
}

/* ---- delivering gradients --------------------------------------------------------------------------------------------- */

/* Returns a reference to zeros for an input that got no gradient. Those behind a zero derivative can be differentiated again. */
static st_value *zero_gradient(const st_pass *pass, const st_node *node) {
    st_value *zeros = reference_to(st_zeros_like(node->tape, node->value));
    if (zeros == NULL || !pass->records || !node->is_zero) return zeros;

    st_value *linked = reference_to(st_link_by_zero(zeros, pass->root));
    st_value_drop(zeros);
    return linked;
}

/* Makes a node's gradient the result for each input that names it. Each result is a value of its own. */
static void deliver_to_inputs(st_pass *pass, st_node *node) {
    st_value *gradient = st_node_take(node);
    int is_used = node->is_passed != 0;
    for (int32_t i = 0; i < pass->input_count; i++) {
        if (pass->inputs[i] != node->value) continue;
        if (gradient == NULL)
            pass->gradients[i] = zero_gradient(pass, node);
        else if (pass->records || is_used)
            pass->gradients[i] = reference_to(pass->records ? st_shaped_like(gradient, node->value) : sum_of(gradient, NULL));
        else
            st_value_retain(pass->gradients[i] = gradient);
        is_used = 1;
    }
    if (node->is_passed) st_node_receive(pass, node, gradient, 1);
    st_value_drop(gradient);
}

/* Replaces a leaf's gradient with its recorded sum with another. */
static void add_recorded(st_value *leaf, st_value *gradient) {
    ST_LOCK_VALUE(leaf);
    st_value *before = leaf->shared_gradient;
    if (before == NULL && leaf->gradient_state != ST_NO_GRADIENT) before = st_gradient_as_copy(leaf);
    if (st_tape_failed(leaf->tape)) return;
    st_value *sum = before != NULL ? sum_of(before, gradient) : sum_of(gradient, NULL);
    if (!st_is_error_value(sum)) st_gradient_attach(leaf, sum);
}

/* Adds to a leaf's gradient. NULL: the kernels have done that. */
static void add_unrecorded(st_node *node, st_value *gradient) {
    ST_LOCK_VALUE(node->value);
    if (gradient != NULL && st_gradient_refresh(node->value) == ST_OK) add_to_buffer(node, gradient, 1);
    st_gradient_publish(node->value);
}

/* Gives a gradient of zeros to a leaf that lies only behind zero derivatives. */
static void receive_zeros(st_pass *pass, st_node *node) {
    const st_scope scope = st_scope_open(pass->tape);
    st_node_receive(pass, node, st_zeros_like(node->tape, node->value), 1);
    st_scope_close(pass->tape, scope);
}

static void deliver_to_leaf(st_pass *pass, st_node *node) {
    st_value *gradient = st_node_take(node);
    if (gradient == NULL && node->is_direct) add_unrecorded(node, NULL);
    if (gradient == NULL) return;
    const st_scope scope = st_scope_open(pass->tape);
    node->is_direct = 1;
    if (pass->records)
        add_recorded(node->value, gradient);
    else
        add_unrecorded(node, gradient);
    st_scope_close(pass->tape, scope);
    st_value_drop(gradient);
    st_hooks_notify(pass, node);
}

/* An empty value has no gradient to propagate, but the loss still depends on its inputs. Their gradients are zeros, not absent. */
static void pass_through_empty(const st_pass *pass, const st_node *node) {
    const st_value *value = node->value;
    for (int32_t i = 0; i < value->input_count; i++) {
        const st_node *input = st_tracks(value, i) ? st_pass_find(pass, value->inputs[i]) : NULL;
        if (input == NULL) continue;
        ST_LOCK_VALUE(input->value);
        st_gradient_rows(input->tape, input->value);
    }
}

int st_pass_visit(st_pass *pass, st_node *node) {
    st_value *value = node->value;
    if (node->is_zero && st_pass_accumulates(pass) && !value->has_history && st_count_of(value) > 0) receive_zeros(pass, node);

    const int has_gradient = node->buffer != NULL || node->gradient != NULL || node->parts != NULL;
    if (value->number < pass->since) {
        st_pass_visit_source(pass, node);
        return has_gradient;
    }
    if (has_gradient && value->hooks != NULL && !pass->has_passed_hooks) st_hooks_run(pass, node);
    if (st_pass_failed(pass)) return 0;
    if (node->is_input) deliver_to_inputs(pass, node);
    if (st_pass_accumulates(pass) && !value->has_history) {
        deliver_to_leaf(pass, node);
        rewrite_leaf(node->tape, value);
    }
    if (st_count_of(value) == 0 && node->is_pinned && !pass->records && value->operation->step == NULL) pass_through_empty(pass, node);
    if (!has_gradient || !node->is_passed) return has_gradient;
    if (!node->is_pinned)
        st_pass_report_spent(value);
    else if (is_outdated(value))
        st_tape_set_error(
            value->tape, value->operation->name, ST_E_STATE,
            "elements that its gradient needs were changed in place; run the forward pass again, or change them after backward");
    else
        refresh_dense_copies(value);
    if (st_pass_failed(pass)) return 1;
    const int hides = st_pass_hide_untracked(pass, value);
    propagate(pass, node);
    if (hides) st_pass_show_inputs(pass, value);
    return 1;
}
