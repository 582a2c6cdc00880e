/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * fft_operation.c - the FFT of a value.
 *
 * A transform is linear, so its backward pass is its adjoint: the transform in the other direction, with the same scale factor. In a half
 * spectrum, each frequency between 0 and Nyquist's also stands for its negative. An inverse REAL transform counts those twice, so its
 * adjoint doubles them. The adjoint of a forward one must count them once, so it halves them first.
 */
#include <string.h>

#include "autograd/device/task.h"
#include "autograd/primitive_support.h"
#include "base/fp_env.h"
#include "base/struct_size.h"
#include "engine/context_state.h"
#include "engine/default_context.h"
#include "spectral/fft_request.h"
#include "spiraltorch/value_fft.h"

static st_value *fft_rule(st_value *y, st_value *dy, int32_t input);
static const st_operation fft_operation = {.name = "fft", .rule = fft_rule};

static st_dtype complex_dtype(st_dtype parts) { return parts == ST_F32 ? ST_C64 : ST_C128; }

static int32_t last_axis(const struct st_fft_params *params) { return params->axes[params->axis_count - 1]; }

/* ---- running ---- */

/* Returns 0 if the host has to compute (device/placement.h). */
static int run_on_device(st_tape *tape, const st_fft_request *request, const st_ndarray *from, const st_ndarray *to) {
    const st_ndarray *const arrays[] = {from, to};
    st_task task = st_task_open(tape->resources, to->device);
    task.takes_complex = 1;

    const st_accel_array input = st_task_read(&task, from), output = st_task_write(&task, to, 0);
    ST_TASK_RUN(&task, st_accel_fft, request, input.buffer, input.offset * st_parts_per_element(input.dtype), output.buffer);

    if (task.status == ST_E_MEMORY) task.status = ST_E_UNSUPPORTED; /* the device lacks memory for its tables or scratch */
    return st_task_finish(&task, tape, fft_operation.name) || !st_arrays_fall_back(tape, fft_operation.name, 2, arrays, 0);
}

static void run_on_host(st_tape *tape, const st_fft_request *request, const st_ndarray *from, const st_ndarray *to) {
    st_fft *fft = NULL;
    st_status status = st_fft_create(st_context_or_default(st_context_of(st_tape_workers(tape))), request, "cpu", NULL, &fft);
    if (status == ST_OK) status = st_fft_run(fft, from->data, to->data, NULL, 0);
    if (status != ST_OK) st_tape_adopt_error(tape, fft_operation.name, status);
    st_fft_destroy(fft);
}

static st_view view_of(const st_ndarray *array) {
    st_view view = {.struct_size = sizeof view, .dimensions = array->axes};
    memcpy(view.extents, array->shape, (size_t)array->axes * sizeof *view.extents);
    memcpy(view.strides, array->strides, (size_t)array->axes * sizeof *view.strides);
    return view;
}

/* x has the dtype and the shape that the transform reads. */
static st_value *transform(st_value *x, const struct st_fft_params *params) {
    if (st_is_error_value(x)) return x;
    const st_dtype parts = st_real_dtype(x->tensor.dtype);
    const int writes_real = params->form == ST_FFT_REAL && params->inverse;
    int64_t shape[ST_TENSOR_AXES];
    memcpy(shape, x->tensor.shape, sizeof shape);
    if (params->form == ST_FFT_REAL) shape[last_axis(params)] = writes_real ? params->length : params->length / 2 + 1;

    st_tape *tape = st_tape_for(x->tape, parts);
    st_value *result = st_record_typed(tape, &fft_operation, 1, &x, writes_real ? parts : complex_dtype(parts), x->tensor.axes, shape);
    if (st_is_error_value(result)) return result;
    result->reads = ST_READS_SOME;
    result->params.fft = *params;
    if (st_count_of(result) == 0) return result;

    st_ndarray from, to;
    st_strided_of(x, &from);
    st_strided_of(result, &to);
    st_fft_request request = {.struct_size = sizeof request,
                              .form = params->form,
                              .inverse = params->inverse,
                              .norm = params->norm,
                              .dtype = (int32_t)parts,
                              .threads = params->threads,
                              .allow_infinite = 1,
                              .axis_count = params->axis_count,
                              .input = view_of(&from),
                              .output = view_of(&to)};
    memcpy(request.axes, params->axes, sizeof params->axes);

    if (result->device != NULL && run_on_device(tape, &request, &from, &to)) return st_result_or_error(result);
    run_on_host(tape, &request, &from, &to);
    return st_tape_failed(tape) ? st_abandon_result(result) : st_finish(result);
}

/* ---- the gradient ---- */

/* Multiplies the frequencies between 0 and Nyquist's in the half spectrum of a REAL transform by a factor. */
static st_value *weight_inner_frequencies(st_value *spectrum, const struct st_fft_params *params, double factor) {
    if (st_is_error_value(spectrum)) return spectrum;
    const int64_t length = params->length;
    const st_dtype parts = st_real_dtype(spectrum->tensor.dtype);
    int64_t shape[ST_TENSOR_AXES];
    for (int32_t i = 0; i < spectrum->tensor.axes; i++) shape[i] = i == last_axis(params) ? length / 2 + 1 : 1;

    st_value *weights = st_zeros(st_tape_for(spectrum->tape, parts), parts, spectrum->tensor.axes, shape);
    for (int64_t k = 0; k <= length / 2; k++) st_set_number(weights, (size_t)k, k == 0 || 2 * k == length ? 1 : factor);
    return st_map2(ST_MAP_MUL, spectrum, weights);
}

static st_value *fft_rule(st_value *y, st_value *dy, int32_t input) {
    (void)input;
    struct st_fft_params adjoint = y->params.fft;
    adjoint.inverse = !adjoint.inverse;
    adjoint.norm = ST_FFT_FORWARD - adjoint.norm; /* swaps BACKWARD and FORWARD */

    if (adjoint.form == ST_FFT_COMPLEX) return transform(dy, &adjoint);
    if (adjoint.inverse) return transform(weight_inner_frequencies(dy, &adjoint, 0.5), &adjoint);
    return weight_inner_frequencies(transform(dy, &adjoint), &adjoint, 2);
}

/* ---- the public call ---- */

/* Validates a request for x, and makes its axes nonnegative. */
static st_status check_request(const st_value *x, const st_fft_request *given, st_fft_request *resolved) {
    if (ST_CHECK_INITIALIZED(st_fft_request, given, "request") != ST_OK) return ST_E_ARGUMENT;
    if (given->form != ST_FFT_COMPLEX && given->form != ST_FFT_REAL)
        return st_fail(ST_E_ARGUMENT, "request.form is %d; use ST_FFT_COMPLEX or ST_FFT_REAL", given->form);
    if (given->threads < 0) return st_fail(ST_E_ARGUMENT, "request.threads is %d; give a positive count, or 0", given->threads);

    int64_t lines;
    st_fft_request packed = *given;
    st_view_init(&packed.input, given->input.dimensions, given->input.extents);
    st_view_init(&packed.output, given->output.dimensions, given->output.extents);
    const st_status status = st_fft_request_check(&packed, resolved, &lines);
    if (status != ST_OK) return status;

    const st_view *input = &resolved->input;
    if (input->dimensions != x->tensor.axes || memcmp(input->extents, x->tensor.shape, (size_t)x->tensor.axes * sizeof(int64_t)) != 0)
        return st_fail(ST_E_ARGUMENT, "x has the shape %s; give the request's input these extents", ST_SHAPE_OF(&x->tensor));
    if (st_real_dtype(x->tensor.dtype) != (st_dtype)resolved->dtype)
        return st_fail(ST_E_ARGUMENT, "x has the dtype %s, but request.dtype is %s; convert x", st_tensor_dtype_name(x->tensor.dtype),
                       st_tensor_dtype_name((st_dtype)resolved->dtype));
    if (st_is_complex_dtype(x->tensor.dtype) && !st_fft_reads_complex(resolved))
        return st_fail(ST_E_ARGUMENT, "x is complex, but a forward ST_FFT_REAL transform needs real numbers; use ST_FFT_COMPLEX");
    return ST_OK;
}

st_value *st_value_fft(st_value *x, const st_fft_request *request) {
    ST_PLAIN_FLOATS;
    st_tape *tape;
    st_value *result;
    st_fft_request resolved = {0};
    if (!st_inputs_placed(fft_operation.name, 1, 1, &x, &tape, &result)) return result;
    const st_status status = check_request(x, request, &resolved);
    if (status != ST_OK) return st_tape_adopt_error(tape, fft_operation.name, status);

    struct st_fft_params params = {.form = resolved.form,
                                   .inverse = resolved.inverse,
                                   .norm = resolved.norm,
                                   .threads = resolved.threads,
                                   .axis_count = resolved.axis_count};
    memcpy(params.axes, resolved.axes, sizeof params.axes);
    params.length = (resolved.inverse ? &resolved.output : &resolved.input)->extents[last_axis(&params)];

    st_value *input = st_fft_reads_complex(&resolved) ? st_as_dtype(x, complex_dtype((st_dtype)resolved.dtype)) : x;
    if (st_is_error_value(input)) return input;
    result = transform(input, &params);
    st_release_intermediate(input, x);
    return result;
}
