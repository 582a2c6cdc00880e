/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* products.c - matmul and linear layers on a device. Batches and transposes are all strides of one product. */
#include "autograd/device/task.h"
#include "autograd/higher_order.h"

static st_accel_array transposed(st_accel_array x) { return st_swap_axes(x, x.axes - 2, x.axes - 1); }

/* out (+)= a @ b, for stacks of matrices. Batch axes that `out` lacks are summed. */
static void multiply(st_task *task, st_accel_array a, st_accel_array b, st_accel_array out, int add) {
    a = st_task_unsqueeze(task, a, 1);
    b = st_task_unsqueeze(task, transposed(b), 2);
    out = st_task_unsqueeze(task, out, 0);
    st_task_product(task, &(st_accel_product_call){.a = &a, .b = &b, .out = &out, .add = add});
}

/* ---- matmul ---- */

static st_accel_array factor(const st_value *y, int32_t input, st_accel_array x) {
    return y->params.matmul.is_transposed[input] ? transposed(x) : x;
}

static void matmul(st_task *task, st_value *y, st_value *const *x) {
    const st_accel_array a = factor(y, 0, st_task_input(task, x[0])), b = factor(y, 1, st_task_input(task, x[1]));
    multiply(task, a, b, st_task_result(task, y), 0);
}

static void back_matmul(st_task *task, st_value *y) {
    const st_accel_array dy = st_task_dy(task, y);
    st_accel_array to;
    int add;
    if (st_task_gradient(task, y, 0, &to, &add))
        multiply(task, dy, transposed(factor(y, 1, st_task_input(task, y->inputs[1]))), factor(y, 0, to), add);
    if (st_task_gradient(task, y, 1, &to, &add))
        multiply(task, transposed(factor(y, 0, st_task_input(task, y->inputs[0]))), dy, factor(y, 1, to), add);
}

const st_device_kernel st_device_matmul = {ST_DEVICE_OPERATION("matmul", .rule = st_matmul_rule), matmul, back_matmul};

/* ---- linear: x is (..., 1, inputs), the weight (outputs, inputs), and y (..., outputs, 1) ---- */

static void linear(st_task *task, st_value *y, st_value *const *x) {
    const st_accel_array in = st_task_unsqueeze(task, st_task_input(task, x[0]), 1), weight = st_task_input(task, x[1]);
    const st_accel_array bias = st_task_unsqueeze(task, st_task_optional(task, x[2], 0), 0);
    const st_accel_array out = st_task_unsqueeze(task, st_task_result(task, y), 0);
    st_task_product(task, &(st_accel_product_call){.a = &in, .b = &weight, .out = &out, .bias = x[2] != NULL ? &bias : NULL});
}

static void back_linear(st_task *task, st_value *y) {
    const st_accel_array rows = st_task_dy(task, y), dy = st_task_unsqueeze(task, rows, 0);
    st_accel_array to;
    int add;
    if (st_task_gradient(task, y, 0, &to, &add)) {
        const st_accel_array weight = st_task_input(task, y->inputs[1]), dx = st_task_unsqueeze(task, to, 1);
        st_task_product(task, &(st_accel_product_call){.a = &dy, .b = &weight, .out = &dx, .add = add});
    }
    if (st_task_gradient(task, y, 1, &to, &add)) {
        const st_accel_array in = st_task_unsqueeze(task, st_task_input(task, y->inputs[0]), 1);
        st_task_product(task, &(st_accel_product_call){.a = &dy, .b = &in, .out = &to, .add = add});
    }
    if (st_task_gradient(task, y, 2, &to, &add)) st_task_map(task, "a", ST_OPERANDS(&rows), &to, add);
}

const st_device_kernel st_device_linear = {ST_DEVICE_OPERATION("linear", .rule = st_linear_rule), linear, back_linear};
