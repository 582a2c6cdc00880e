/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* custom_operation.c - custom operations (st_value_apply), defined by users or by higher layers of the library. */
#include "autograd/higher_order.h"
#include "base/fp_env.h"
#include "base/struct_size.h"

typedef struct own_operation {
    st_operation operation; /* first: the value points here */
    st_apply apply;
} own_operation;

static const own_operation *own_of(const st_value *value) { return (const own_operation *)(const void *)value->operation; }

static void back_apply(st_value *value) {
    const st_apply *apply = &own_of(value)->apply;
    const st_tensor *inputs[ST_APPLY_INPUTS] = {NULL};
    st_tensor headers[ST_APPLY_INPUTS], *gradients[ST_APPLY_INPUTS] = {NULL};
    for (int32_t i = 0; i < value->input_count; i++) {
        st_value *input = value->inputs[i];
        inputs[i] = &input->tensor;
        void *to = st_gradient_to_add_to(value, i);
        if (to == NULL) continue;
        gradients[i] = &headers[i];
        st_shape_tensor(gradients[i], inputs[i]->resources, inputs[i]->dtype, inputs[i]->axes, inputs[i]->shape, to);
    }
    if (st_tape_failed(value->tape)) return;
    const st_status status = apply->backward(apply->user, value->input_count, inputs, &value->tensor, &value->gradient, gradients);
    if (status != ST_OK) st_tape_adopt_error(value->tape, apply->name, status);
}

static st_value *apply_rule(st_value *y, st_value *dy, int32_t input) {
    const st_apply *apply = &own_of(y)->apply;
    st_value *inputs[ST_APPLY_INPUTS] = {NULL};
    for (int32_t i = 0; i < y->input_count; i++) inputs[i] = st_input_of(y, i);
    st_value *made = apply->record_backward(apply->user, y->input_count, inputs, y, dy, input);
    if (made == NULL ||
        (made->tape != NULL && made->tape->graph == y->tape->graph && (st_is_error_value(made) || st_same_shape(made, inputs[input]))))
        return made;
    return st_tape_set_error(y->tape, apply->name, ST_E_ARGUMENT, "record_backward gave no value of this tape in the shape of input %d",
                             input);
}

static void release_apply(st_value *value) {
    own_operation *own = (own_operation *)(void *)(uintptr_t)value->operation;
    if (own->apply.release != NULL) own->apply.release(own->apply.user);
    st_tape_free(value->tape, own);
}

st_value *st_value_apply(const st_apply *apply, int32_t count, st_value *const *inputs, st_dtype dtype, int32_t axes,
                         const int64_t *shape) {
    ST_PLAIN_FLOATS;
    st_tape *tape;
    st_value *result;
    const int has_size = ST_CHECK_SIZE(st_apply, apply, "apply") == ST_OK;
    if (!has_size || apply->forward == NULL || apply->name == NULL || inputs == NULL || count < 1 || count > ST_APPLY_INPUTS) {
        if (has_size) st_fail(ST_E_ARGUMENT, "it needs a name and a forward function, and 1 to %d inputs", ST_APPLY_INPUTS);
        for (int32_t i = 0; inputs != NULL && i < count && i < ST_APPLY_INPUTS; i++)
            if (inputs[i] != NULL && inputs[i]->tape != NULL) return st_tape_adopt_error(inputs[i]->tape, "apply", ST_E_ARGUMENT);
        return NULL;
    }
    if (!st_inputs_ready(apply->name, count, count, inputs, UINT32_MAX, &tape, &result)) return result;
    /*
     * Record the result with an operation that has no `release` callback. If that fails, apply->release is called here. Otherwise the
     * result gets the full operation below, and calls apply->release when it is freed.
     */
    const st_operation plain = {.name = apply->name, .back = apply->backward != NULL ? back_apply : NULL};
    own_operation *own = st_tape_alloc(tape, apply->name, sizeof *own);
    if (own != NULL) result = st_record(tape, &plain, count, inputs, dtype, axes, shape);
    if (own == NULL || st_is_error_value(result)) {
        st_tape_free(tape, own);
        if (apply->release != NULL) apply->release(apply->user);
        return st_error_value(tape);
    }
    st_rule *rule = apply->record_backward != NULL ? apply_rule : NULL;
    *own = (own_operation){{.name = apply->name, .back = plain.back, .release = release_apply, .rule = rule}, *apply};
    result->operation = &own->operation;
    const st_tensor *tensors[ST_APPLY_INPUTS];
    for (int32_t i = 0; i < count; i++) tensors[i] = &inputs[i]->tensor;
    const st_status status = apply->forward(apply->user, count, tensors, &result->tensor);
    if (status == ST_OK) return st_finish(result);
    st_tape_adopt_error(tape, apply->name, status);
    return tape->options.held ? st_abandon_result(result) : st_error_value(tape);
}
