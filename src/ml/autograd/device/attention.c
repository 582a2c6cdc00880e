/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* attention.c - attention on a device. Each query's softmax statistics are saved, from which the backward pass recomputes the weights. */
#include "autograd/attention.h"

#include "autograd/device/task.h"
#include "autograd/higher_order.h"

static st_accel_array by_heads(const st_value *y, st_accel_array x) {
    st_split_heads(y, &x.axes, x.shape, x.strides);
    return x;
}

/* q, k or v, with contiguous features. */
static st_accel_array operand(st_task *task, const st_value *y, const st_value *x) {
    const st_accel_array array = by_heads(y, st_task_input(task, x));
    if (array.strides[3] == 1 || array.shape[3] == 1) return array;
    const st_accel_array copy = st_task_scratch(task, array.dtype, 4, array.shape);
    ST_TASK_RUN(task, st_accel_copy, &array, &copy);
    return copy;
}

typedef struct operands {
    st_accel_array query, key, value, mask;
} operands;

/* Fills in `arrays`, and returns a call that points to them. */
static st_accel_attention_call call_of(st_task *task, const st_value *y, st_value *const *x, const st_value *mask, operands *arrays) {
    const struct st_dropout_params *dropout = &y->params.attention.dropout;
    arrays->query = operand(task, y, x[ST_ATTENTION_Q]);
    arrays->key = operand(task, y, x[ST_ATTENTION_K]);
    arrays->value = operand(task, y, x[ST_ATTENTION_V]);
    arrays->mask = st_task_optional(task, mask, 0);
    return (st_accel_attention_call){.query = &arrays->query,
                                     .key = &arrays->key,
                                     .value = &arrays->value,
                                     .mask = mask != NULL ? &arrays->mask : NULL,
                                     .scale = y->params.attention.scale,
                                     .diagonal = y->params.attention.diagonal,
                                     .dropout = {st_dropout_start(y->tape->options.seed, dropout->draw),
                                                 dropout->below <= UINT32_MAX ? (uint32_t)dropout->below : UINT32_MAX, dropout->factor}};
}

static void attention(st_task *task, st_value *y, st_value *const *x) {
    operands arrays;
    st_accel_attention_call call = call_of(task, y, x, x[ST_ATTENTION_MASK], &arrays);
    const st_accel_array out = by_heads(y, st_task_result(task, y)), length = st_task_optional(task, x[ST_ATTENTION_LENGTH], 0);
    const st_accel_array statistics =
        st_task_save(task, y, 0, ST_F32, 4, (int64_t[]){out.shape[0], out.shape[1], out.shape[2], ST_ATTENTION_STATISTICS});
    call.length = x[ST_ATTENTION_LENGTH] != NULL ? &length : NULL;
    call.statistics = &statistics;
    call.keeps_statistics = y->wants_gradient != 0;
    call.out = &out;
    ST_TASK_RUN(task, st_accel_attention, &call);
}

static void back_attention(st_task *task, st_value *y) {
    operands arrays;
    st_accel_attention_call call =
        call_of(task, y, y->inputs, y->input_count > ST_ATTENTION_MASK ? y->inputs[ST_ATTENTION_MASK] : NULL, &arrays);
    const st_accel_array dy = by_heads(y, st_task_dy(task, y)), result = by_heads(y, st_task_input(task, y));

    /* The statistics are completed in a copy, since another thread may run a backward pass through the same graph. */
    const st_accel_array saved = st_saved_array(y, 0), statistics = st_task_scratch(task, ST_F32, 4, saved.shape);
    const st_accel_array from = st_narrow_axis(saved, 3, 0, ST_ATTENTION_STATISTICS - 1, 1);
    const st_accel_array to = st_narrow_axis(statistics, 3, 0, ST_ATTENTION_STATISTICS - 1, 1);
    const st_accel_array dots = st_narrow_axis(statistics, 3, ST_ATTENTION_STATISTICS - 1, 1, 1);
    ST_TASK_RUN(task, st_accel_copy, &from, &to);
    st_task_map(task, "a * b", ST_OPERANDS(&dy, &result), &dots, 0);

    st_accel_array gradient;
    call.dy = &dy;
    call.statistics = &statistics;
    call.out = &gradient;
    for (int32_t input = ST_ATTENTION_Q; input <= ST_ATTENTION_V; input++) {
        if (!st_task_gradient(task, y, input, &gradient, &call.add)) continue;
        gradient = by_heads(y, gradient);
        call.pass = ST_ATTENTION_TO_QUERIES + input;
        ST_TASK_RUN(task, st_accel_attention, &call);
    }
}

const st_device_kernel st_device_attention = {ST_DEVICE_OPERATION("attention", .formula = st_attention_formula), attention, back_attention};
