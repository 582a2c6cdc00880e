/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* decoding_operations.c - see spiraltorch/decoding.h. */
#include <string.h>

#include "autograd/device/task.h"
#include "autograd/primitive_support.h"
#include "base/fp_env.h"
#include "spiraltorch/decoding.h"

static int needs_gradients(const st_tape *tape, int32_t count, st_value *const *x) {
    for (int32_t i = 0; i < count && st_call_of(tape)->mode.recording; i++)
        if (x[i] != NULL && x[i]->wants_gradient) return 1;
    return 0;
}

/* ---- the KV cache ---- */

enum { CACHE, QUERY, KEY, VALUE, LENGTH, ROTATION, INPUTS };

/* Returns what is wrong with the arguments, or NULL. */
static const char *check_tokens(const st_tape *tape, st_value *const *x) {
    const st_tensor *cache = &x[CACHE]->tensor, *q = &x[QUERY]->tensor, *k = &x[KEY]->tensor;
    if (x[LENGTH]->tensor.dtype != ST_I64 || st_count_of(x[LENGTH]) != 1) return "length must be one i64";
    for (int i = 0; i < INPUTS; i++) {
        if (i == LENGTH || (i == ROTATION && x[i] == NULL)) continue;
        if (x[i]->tensor.dtype != ST_F32 || x[i]->device != x[CACHE]->device) return "the operands must be f32, and on one device";
        if (i != CACHE && (x[i]->tensor.axes != 2 || x[i]->tensor.shape[0] != q->shape[0]))
            return "q, k, v and rotation need a row per token";
        if (i != CACHE && x[i]->storage != NULL && x[i]->storage == x[CACHE]->storage) return "cache shares memory with another operand";
    }
    if (cache->axes != 4 || cache->shape[1] != 2 || x[CACHE]->gaps != NULL || st_count_of(x[CACHE]) == 0)
        return "cache must be contiguous, key heads x 2 x capacity x width, and not empty";
    if (x[CACHE]->device == NULL && x[LENGTH]->device != NULL) return "length is on a GPU, but cache is not";
    if (k->shape[1] != cache->shape[0] * cache->shape[3] || !st_same_shape(x[KEY], x[VALUE]) || q->cols == 0 || q->cols % k->cols != 0)
        return "k and v must have key heads x width features, and q a multiple of that";
    if (q->shape[0] > cache->shape[2]) return "there are more tokens than the cache's capacity";
    if (x[ROTATION] != NULL && (x[ROTATION]->tensor.cols != cache->cols || cache->cols % 2 != 0))
        return "rotation must have as many columns as a head has features, an even number";
    return needs_gradients(tape, INPUTS, x) ? "it has no gradient; detach the operands" : NULL;
}

static void rotate_head(const float *from, const float *rotation, size_t width, float *to) {
    const size_t half = width / 2;
    for (size_t i = 0; rotation == NULL && i < width; i++) to[i] = from[i];
    for (size_t i = 0; rotation != NULL && i < half; i++) {
        to[i] = from[i] * rotation[i] - from[half + i] * rotation[half + i];
        to[half + i] = from[half + i] * rotation[i] + from[i] * rotation[half + i];
    }
}

static void cache_on_host(st_value *y, st_value *const *x) {
    const st_tensor *cache = &x[CACHE]->tensor;
    const size_t tokens = y->tensor.rows, features = y->tensor.cols, width = cache->cols, capacity = (size_t)cache->shape[2];
    const int64_t length = *(const int64_t *)x[LENGTH]->tensor.elements;
    const size_t first = (length<(int64_t)tokens ? tokens : length>(int64_t) capacity ? capacity : (size_t)length) - tokens;
    for (size_t token = 0; token < tokens; token++) {
        const float *rotation = x[ROTATION] != NULL ? (const float *)x[ROTATION]->tensor.elements + token * width : NULL;
        for (size_t at = token * features; at < (token + 1) * features; at += width)
            rotate_head((const float *)x[QUERY]->tensor.elements + at, rotation, width, (float *)y->tensor.elements + at);
        for (size_t head = 0; head < (size_t)cache->shape[0]; head++) {
            const size_t at = token * x[KEY]->tensor.cols + head * width;
            float *key = (float *)cache->elements + (2 * head * capacity + first + token) * width;
            rotate_head((const float *)x[KEY]->tensor.elements + at, rotation, width, key);
            rotate_head((const float *)x[VALUE]->tensor.elements + at, NULL, width, key + capacity * width);
        }
    }
}

static void cache_on_device(st_task *task, st_value *y, st_value *const *x) {
    st_ndarray whole;
    st_strided_of(x[CACHE], &whole);
    st_accel_cache_call call = {.query = st_task_input(task, x[QUERY]),
                                .key = st_task_input(task, x[KEY]),
                                .value = st_task_input(task, x[VALUE]),
                                .length = st_task_input(task, x[LENGTH]),
                                .rotation = st_task_optional(task, x[ROTATION], 0)};
    call.cache = st_task_write(task, &whole, 1);
    call.out = st_task_result(task, y);
    ST_TASK_RUN(task, st_accel_cache_tokens, &call);
}

static const st_device_kernel cache_kernel = {.operation = {.name = "cache_tokens"}, .forward = cache_on_device};

st_value *st_value_cache_tokens(st_value *cache, st_value *q, st_value *k, st_value *v, st_value *length, st_value *rotation) {
    ST_PLAIN_FLOATS;
    const char *name = cache_kernel.operation.name;
    st_tape *tape;
    st_value *result, *const x[INPUTS] = {cache, q, k, v, length, rotation};
    if (!st_inputs_placed(name, ROTATION, INPUTS, x, &tape, &result)) return result;
    const char *fault = check_tokens(tape, x);
    if (fault != NULL) return st_tape_set_error(tape, name, ST_E_ARGUMENT, "%s", fault);
    result = st_record(tape, &cache_kernel.operation, INPUTS, x, ST_F32, 2, q->tensor.shape);
    if (st_is_error_value(result) || st_count_of(result) == 0) return result;
    if (result->device == NULL || !st_run_on_device(&cache_kernel, result, INPUTS, x)) {
        for (int i = 0; i < INPUTS; i++)
            if (x[i] != NULL && !st_make_dense(x[i])) return st_abandon_result(result);
        cache_on_host(result, x);
    }
    st_value_changed(cache);
    return st_result_or_error(result);
}

/* ---- SwiGLU ---- */

static int can_fuse(const st_tape *tape, st_value *const *x) {
    const st_tensor *in = &x[0]->tensor, *gate = &x[1]->tensor;
    for (int i = 0; i < 3; i++)
        if (x[i]->device == NULL || x[i]->gaps != NULL || st_count_of(x[i]) == 0) return 0;
    return !needs_gradients(tape, 3, x) && in->dtype == ST_F32 && in->axes >= 1 && in->rows == 1 && gate->axes == 2 &&
           in->cols == gate->cols && st_same_shape(x[1], x[2]);
}

/* Returns NULL if the device has no kernel for the operands. */
static st_value *gate_on_device(st_tape *tape, st_value *const *x) {
    static const st_operation operation = {.name = "gated_linear"};
    const st_tensor *in = &x[0]->tensor;
    int64_t shape[ST_TENSOR_AXES];
    memcpy(shape, in->shape, sizeof shape);
    shape[in->axes - 1] = x[1]->tensor.shape[0];
    st_value *y = st_record(tape, &operation, 3, x, ST_F32, in->axes, shape);
    if (st_is_error_value(y)) return y;
    st_task task = st_task_open(tape->resources, y->device);
    const st_accel_array row = st_task_input(&task, x[0]), gate = st_task_input(&task, x[1]);
    const st_accel_array weight = st_task_input(&task, x[2]),
                         out = st_task_reshape(&task, st_task_result(&task, y), 2, (int64_t[]){shape[in->axes - 1], 1});
    ST_TASK_RUN(&task, st_accel_gated_product, &row, &gate, &weight, &out);
    if (st_task_finish(&task, tape, operation.name)) return st_result_or_error(y);
    st_release_intermediate(y, NULL);
    return NULL;
}

st_value *st_value_gated_linear(st_value *x, st_value *gate, st_value *weight) {
    ST_PLAIN_FLOATS;
    st_tape *tape;
    st_value *result, *const inputs[] = {x, gate, weight};
    if (!st_inputs_placed("gated_linear", 3, 3, inputs, &tape, &result)) return result;
    if (can_fuse(tape, inputs) && (result = gate_on_device(tape, inputs)) != NULL) return result;
    const st_scope scope = st_scope_open(tape);
    st_value *opening = st_value_silu(st_value_linear(x, gate, NULL));
    return st_scope_return(tape, scope, st_value_multiply(opening, st_value_linear(x, weight, NULL)));
}
