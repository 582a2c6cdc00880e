/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * callback_operation.c - user code in the backward pass: callback nodes and hooks.
 *
 * A callback node is a value without elements. Each of its outputs is a newer value that has the node as its only input, so the pass visits
 * all outputs first. They leave their gradients in the node's `parts`, and the node then calls its function once.
 */
#include <string.h>

#include "autograd/pass.h"
#include "autograd/storage.h"
#include "base/struct_size.h"
#include "spiraltorch/gradient_callbacks.h"

/* User code runs as if no pass were under way, so it may use the tape in any way. */
static st_call_mode suspend(const st_pass *pass) {
    const st_call_mode saved = pass->call->mode;
    pass->call->mode = (st_call_mode){.recording = pass->records, .training = saved.training};
    return saved;
}

static void resume(const st_pass *pass, const st_call_mode *saved, const char *name, st_status status) {
    pass->call->mode = *saved;
    if (status != ST_OK) st_tape_adopt_error(pass->tape, name, status);
}

/* Adds a gradient that user code returned to a node, which may be NULL, and drops the reference. */
static void accept(st_pass *pass, st_node *node, st_value *gradient) {
    if (node != NULL && gradient != NULL && gradient->tape != NULL && gradient->tape->graph != node->tape->graph)
        st_tape_set_error(pass->tape, "callback", ST_E_ARGUMENT, "it returned a gradient on another tape");
    if (node != NULL) st_node_receive(pass, node, gradient, 1);
    st_value_drop(gradient);
}

/* ---- callback nodes --------------------------------------------------------------------------------------------------- */

static void step_node(st_pass *pass, st_node *node) {
    st_value *value = node->value;
    const st_callback *callback = value->kept;
    const size_t count = (size_t)value->params.callback.input_count;
    st_value **gradients = st_tape_alloc(node->tape, "callback", count * (sizeof(void *) + 1));
    if (gradients == NULL) return;
    uint8_t *needed = (uint8_t *)(gradients + count);
    memset(gradients, 0, count * (sizeof(void *) + 1));
    for (int32_t i = 0; i < value->input_count; i++) needed[i] = st_pass_find(pass, value->inputs[i]) != NULL;
    const st_call_mode saved = suspend(pass);
    resume(pass, &saved, "callback", callback->backward(callback->user, value, pass->records, node->parts, needed, gradients));
    for (size_t i = 0; i < count; i++) accept(pass, needed[i] ? st_pass_find(pass, value->inputs[i]) : NULL, gradients[i]);
    st_tape_free(node->tape, gradients);
}

static void release_node(st_value *value) {
    const st_callback *callback = value->kept;
    if (callback->release != NULL) callback->release(callback->user);
}

static void step_output(st_pass *pass, st_node *output) {
    st_node *node = st_pass_find(pass, output->value->inputs[0]);
    if (node->parts == NULL) {
        const size_t count = (size_t)node->value->params.callback.output_count;
        if ((node->parts = st_tape_alloc(node->tape, "callback", count * sizeof(void *))) == NULL) return;
        memset(node->parts, 0, count * sizeof(void *));
        node->part_count = (int32_t)count;
    }
    st_value *gradient = st_node_take(output);
    if (gradient != NULL) st_add_gradient(&node->parts[output->value->params.callback_output.index], gradient);
    st_value_drop(gradient);
}

static const st_operation node_operation = {.name = "callback", .step = step_node, .release = release_node};
static const st_operation output_operation = {.name = "callback", .step = step_output};

const st_callback *st_callback_of(const st_value *value) { return value->operation == &node_operation ? value->kept : NULL; }

static st_value *new_node(const st_callback *callback, int32_t input_count, st_value *const *inputs, int32_t output_count) {
    st_tape *tape;
    st_value *node;
    if (!st_inputs_anywhere("callback", 0, inputs != NULL ? input_count : 0, inputs, &tape, &node)) return node;
    if (ST_CHECK_SIZE(st_callback, callback, "callback") != ST_OK) return st_tape_adopt_error(tape, "callback", ST_E_ARGUMENT);
    if (callback->backward == NULL || output_count < 1 || !tape->options.held)
        return st_tape_set_error(tape, "callback", ST_E_ARGUMENT,
                                 "it needs a backward function, at least one output, and a tape with the option `held`");
    node = st_new_value(tape, "callback", tape->options.dtype, 1, (int64_t[]){0}, NULL);
    if (node == NULL) return st_error_value(tape);
    node->reads = ST_READS_SOME;
    node->params.callback.input_count = input_count;
    node->params.callback.output_count = output_count;
    node->kept = st_tape_alloc(tape, "callback", sizeof *callback);
    if (node->kept != NULL) memcpy(node->kept, callback, sizeof *callback);
    const int is_made = node->kept != NULL && st_connect(node, &node_operation, input_count, inputs, st_call_of(tape)->mode.recording);
    return is_made ? node : st_abandon_result(node);
}

st_value *st_value_callback(const st_callback *callback, int32_t input_count, st_value *const *inputs, int32_t output_count) {
    const int is_valid = ST_CHECK_SIZE(st_callback, callback, "callback") == ST_OK;
    st_value *node = new_node(callback, input_count, inputs, output_count);
    if ((node == NULL || st_is_error_value(node)) && is_valid && callback->release != NULL) callback->release(callback->user);
    return node;
}

st_value *st_value_callback_output(st_value *node, int32_t number, st_value *result) {
    st_tape *tape;
    st_value *output;
    if (!st_inputs_anywhere("callback", 2, 2, (st_value *[]){node, result}, &tape, &output)) return output;
    if (node->operation != &node_operation || number < 0 || number >= node->params.callback.output_count || result->tape == NULL)
        return st_tape_set_error(tape, "callback", ST_E_ARGUMENT, "node is not a callback node with an output %d, or result is on no tape",
                                 number);
    output = st_same_elements("callback", result);
    if (st_is_error_value(output)) return output;
    output->params.callback_output.index = number;
    st_connect(output, &output_operation, 1, &node, 1);
    return output;
}

void st_pass_visit_source(st_pass *pass, st_node *node) {
    st_value *gradient = st_node_take(node);
    if (st_pass_failed(pass)) return;
    const st_call_mode saved = suspend(pass);
    resume(pass, &saved, "differentiate", pass->visit(pass->user, node->value, gradient));
    st_value_drop(gradient);
}

/* ---- hooks ------------------------------------------------------------------------------------------------------------ */

struct st_hook_link {
    st_hook hook;
    _Atomic(st_hook_link *) next;
};

st_status st_value_add_hook(st_value *value, const st_hook *hook) {
    if (ST_CHECK_SIZE(st_hook, hook, "hook") != ST_OK) return ST_E_ARGUMENT;
    if (hook->call == NULL) return st_fail(ST_E_ARGUMENT, "hook: it needs a function to call");
    if (value == NULL || value->tape == NULL || !value->tape->options.held || !value->wants_gradient)
        return st_fail(ST_E_ARGUMENT, "value must require a gradient, and be on a tape with the option `held`");
    st_hook_link *link = st_tape_try_alloc(value->tape, sizeof *link), *found = NULL;
    if (link == NULL) return st_fail(ST_E_MEMORY, "no memory for a hook");
    *link = (st_hook_link){.hook = *hook};
    for (_Atomic(st_hook_link *) *end = &value->hooks; !atomic_compare_exchange_strong(end, &found, link); found = NULL) end = &found->next;
    return ST_OK;
}

static st_value *call_hook(st_pass *pass, const st_hook *hook, st_value *gradient) {
    st_value *replacement = NULL;
    const st_call_mode saved = suspend(pass);
    resume(pass, &saved, "hook", hook->call(hook->user, pass->records, gradient, &replacement));
    return replacement;
}

void st_hooks_run(st_pass *pass, st_node *node) {
    for (const st_hook_link *link = node->value->hooks; link != NULL && !st_pass_failed(pass); link = link->next) {
        st_value *gradient = st_node_take(node), *replacement = gradient != NULL ? call_hook(pass, &link->hook, gradient) : NULL;
        if (replacement != NULL) st_value_drop(gradient);
        accept(pass, node, replacement != NULL ? replacement : gradient);
    }
}

void st_hooks_notify(st_pass *pass, st_node *node) {
    for (const st_hook_link *link = node->value->hooks; link != NULL && !st_pass_failed(pass); link = link->next)
        st_value_drop(call_hook(pass, &link->hook, NULL));
}

void st_hooks_free(st_value *value) {
    for (st_hook_link *link = value->hooks, *next; link != NULL; link = next) {
        next = link->next;
        if (link->hook.release != NULL) link->hook.release(link->hook.user);
        st_tape_free(value->tape, link);
    }
}

/* ---- describing the graph --------------------------------------------------------------------------------------------- */

st_status st_value_node(const st_value *value, st_node_info *info) {
    if (value == NULL || st_is_error_value(value)) return st_fail(ST_E_ARGUMENT, "value is NULL, or the result of a failed operation");
    if (ST_CHECK_SIZE(st_node_info, info, "info") != ST_OK) return ST_E_ARGUMENT;
    const st_operation *operation = value->has_history ? value->operation : NULL;
    const st_hook_link *hooks = value->hooks;
    info->input_count = operation != NULL ? value->input_count : 0;
    info->output = operation == &output_operation ? value->params.callback_output.index : -1;
    info->operation = operation != NULL ? operation->name : NULL;
    info->number = value->number;
    info->holders = value->holders;
    info->hook_user = hooks != NULL ? hooks->hook.user : NULL;
    return ST_OK;
}

st_value *st_value_node_input(const st_value *value, int32_t input) {
    const int exists = value != NULL && value->has_history && input >= 0 && input < value->input_count;
    return exists && st_tracks(value, input) ? value->inputs[input] : NULL;
}

/* ---- garbage collection ----------------------------------------------------------------------------------------------- */

static int visit_users(const st_value *value, int (*visit)(void *user, void *argument), void *argument) {
    int stop = value->operation == &node_operation ? visit(((const st_callback *)value->kept)->user, argument) : 0;
    for (const st_hook_link *link = value->hooks; link != NULL && stop == 0; link = link->next) stop = visit(link->hook.user, argument);
    return stop;
}

/* A value is entered once all of its references have been found among the values entered before. No other thread can reach it then. */
int32_t st_value_visit_callbacks(st_value *value, int (*visit)(void *user, void *argument), void *argument) {
    if (value == NULL || visit == NULL || value->tape == NULL || !value->wants_gradient || value->holders != 1) return 0;
    const uint64_t stamp = st_tape_tick(value->tape);
    value->visit.next = NULL;
    for (st_value *waiting = value; waiting != NULL;) {
        const st_value *entered = waiting;
        const int stop = visit_users(entered, visit, argument);
        if (stop != 0) return stop;
        waiting = entered->visit.next;
        for (int32_t i = 0; i < entered->input_count; i++) {
            st_value *input = entered->inputs[i];
            if (input == NULL || input->tape == NULL || !input->wants_gradient) continue;
            input->visit.references = input->visit.stamp == stamp ? input->visit.references + 1 : 1;
            input->visit.stamp = stamp;
            if (input->visit.references != input->holders) continue;
            input->visit.next = waiting;
            waiting = input;
        }
    }
    return 0;
}
