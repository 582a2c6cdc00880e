/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* layers.c - layers that create their own parameters, with PyTorch's names, shapes and initialization. */
#include <math.h>
#include <stdio.h>

#include "autograd/parameters.h"
#include "base/fp_env.h"
#include "spiraltorch/selection.h"

/* One layer's parameters. After the first error, the remaining ones are NULL. */
typedef struct layer {
    st_model *model;
    const char *name;
    st_tape *tape;
} layer;

/* Validates a layer's arguments and initializes *made. On failure, records the error and returns 0; the caller must then return *result. */
static int open_layer(layer *made, st_model *model, const char *kind, const char *name, st_value *x, int32_t least_axes,
                      st_value **result) {
    if (!st_inputs_fused(kind, 1, 1, &x, 1, &made->tape, result)) return 0;
    if (model == NULL || name == NULL) {
        st_tape_set_error(made->tape, kind, ST_E_ARGUMENT, "%s is NULL", model == NULL ? "model" : "name");
        return 0;
    }
    if (x->tensor.axes < least_axes) {
        st_tape_set_error(made->tape, kind, ST_E_ARGUMENT, "x has %d axes; it needs at least %d", x->tensor.axes, least_axes);
        return 0;
    }
    made->model = model;
    made->name = name;
    return 1;
}

static st_value *parameter(const layer *of, const char *what, int32_t initial, double spread, int untrained, int by_rows, int32_t axes,
                           const int64_t *shape) {
    char name[2 * ST_NAME_BYTES];
    st_parameter_options options;
    st_value *made = NULL;
    if (st_tape_failed(of->tape)) return NULL;
    st_parameter_options_init(&options);
    options.dtype = of->tape->options.dtype;
    options.initial = initial;
    options.spread = spread;
    options.untrained = untrained;
    options.by_rows = by_rows;
    snprintf(name, sizeof name, "%.*s.%s", (int)ST_NAME_BYTES, of->name, what);
    const st_status status = st_model_add(of->model, name, &options, axes, shape, &made);
    if (status != ST_OK) st_tape_adopt_error(of->tape, of->name, status);
    return made;
}

st_value *st_layer_linear(st_model *model, const char *name, st_value *x, int64_t outputs) {
    ST_PLAIN_FLOATS;
    layer of;
    st_value *result;
    if (!open_layer(&of, model, "linear", name, x, 1, &result)) return result;
    const int64_t inputs = (int64_t)x->tensor.cols;
    const double spread = 1 / sqrt((double)(inputs > 0 ? inputs : 1));
    st_value *weight = parameter(&of, "weight", ST_INITIAL_UNIFORM, spread, 0, 0, 2, (const int64_t[]){outputs, inputs});
    st_value *bias = parameter(&of, "bias", ST_INITIAL_UNIFORM, spread, 0, 0, 1, &outputs);
    return bias == NULL ? result : st_value_linear(x, weight, bias);
}

st_value *st_layer_conv2d(st_model *model, const char *name, st_value *x, int64_t outputs, int64_t size, int64_t stride, int64_t padding) {
    ST_PLAIN_FLOATS;
    layer of;
    st_value *result;
    if (!open_layer(&of, model, "conv2d", name, x, 4, &result)) return result;
    const int64_t channels = x->tensor.shape[1];
    const double patch = (double)channels * (double)size * (double)size, spread = 1 / sqrt(patch > 1 ? patch : 1);
    st_value *weight = parameter(&of, "weight", ST_INITIAL_UNIFORM, spread, 0, 0, 4, (const int64_t[]){outputs, channels, size, size});
    st_value *bias = parameter(&of, "bias", ST_INITIAL_UNIFORM, spread, 0, 0, 1, &outputs);
    return bias == NULL ? result : st_value_conv2d(x, weight, bias, stride, padding);
}

st_value *st_layer_embedding(st_model *model, const char *name, st_value *indices, int64_t rows, int64_t cols) {
    ST_PLAIN_FLOATS;
    layer of;
    st_value *result;
    if (!open_layer(&of, model, "embedding", name, indices, 0, &result)) return result;
    st_value *weight = parameter(&of, "weight", ST_INITIAL_NORMAL, 1, 0, 1, 2, (const int64_t[]){rows, cols});
    return weight == NULL ? result : st_value_rows(weight, indices);
}

st_value *st_layer_experts(st_model *model, const char *name, st_value *x, st_value *indices, int64_t experts, int64_t outputs) {
    ST_PLAIN_FLOATS;
    layer of;
    st_value *result;
    if (!open_layer(&of, model, "experts", name, x, 1, &result)) return result;
    const int64_t inputs = (int64_t)x->tensor.cols;
    const double spread = 1 / sqrt((double)(inputs > 0 ? inputs : 1));
    st_value *weight = parameter(&of, "weight", ST_INITIAL_UNIFORM, spread, 0, 1, 3, (const int64_t[]){experts, outputs, inputs});
    st_value *bias = parameter(&of, "bias", ST_INITIAL_UNIFORM, spread, 0, 1, 2, (const int64_t[]){experts, outputs});
    return bias == NULL ? result : st_value_expert_linear(x, weight, bias, indices);
}

st_value *st_layer_norm(st_model *model, const char *name, st_value *x) {
    ST_PLAIN_FLOATS;
    layer of;
    st_value *result;
    if (!open_layer(&of, model, "layer_norm", name, x, 1, &result)) return result;
    const int64_t cols = (int64_t)x->tensor.cols;
    st_value *weight = parameter(&of, "weight", ST_INITIAL_ONES, 1, 0, 0, 1, &cols),
             *bias = parameter(&of, "bias", ST_INITIAL_ZEROS, 1, 0, 0, 1, &cols);
    return bias == NULL ? result : st_value_layer_norm(x, weight, bias, 1e-5);
}

st_value *st_layer_rms_norm(st_model *model, const char *name, st_value *x) {
    ST_PLAIN_FLOATS;
    layer of;
    st_value *result;
    if (!open_layer(&of, model, "rms_norm", name, x, 1, &result)) return result;
    const int64_t cols = (int64_t)x->tensor.cols;
    st_value *weight = parameter(&of, "weight", ST_INITIAL_ONES, 1, 0, 0, 1, &cols);
    return weight == NULL ? result : st_value_rms_norm(x, weight, 1e-6);
}

st_value *st_layer_batch_norm(st_model *model, const char *name, st_value *x) {
    ST_PLAIN_FLOATS;
    layer of;
    st_value *result;
    if (!open_layer(&of, model, "batch_norm", name, x, 2, &result)) return result;
    const int64_t *channels = &x->tensor.shape[1];
    st_value *weight = parameter(&of, "weight", ST_INITIAL_ONES, 1, 0, 0, 1, channels);
    st_value *bias = parameter(&of, "bias", ST_INITIAL_ZEROS, 1, 0, 0, 1, channels);
    st_value *mean = parameter(&of, "running_mean", ST_INITIAL_ZEROS, 1, 1, 0, 1, channels);
    st_value *variance = parameter(&of, "running_var", ST_INITIAL_ONES, 1, 1, 0, 1, channels);
    return variance == NULL ? result : st_value_batch_norm(x, weight, bias, mean, variance, 0.1, 1e-5);
}

st_value *st_layer_attention(st_model *model, const char *name, st_value *x, int32_t heads, int32_t causal) {
    ST_PLAIN_FLOATS;
    layer of;
    st_value *result;
    if (!open_layer(&of, model, "attention", name, x, 3, &result)) return result;
    const int64_t width = (int64_t)x->tensor.cols, all = 3 * width;
    const double spread = 1 / sqrt((double)(width > 0 ? width : 1));
    /* Glorot (Xavier) uniform initialization: the bound is sqrt(6 / (inputs + outputs)), with `width` inputs and 3 * width outputs. */
    st_value *weight = parameter(&of, "in_proj_weight", ST_INITIAL_UNIFORM, spread * sqrt(6.0 / 4), 0, 0, 2, (const int64_t[]){all, width});
    st_value *bias = parameter(&of, "in_proj_bias", ST_INITIAL_ZEROS, 1, 0, 0, 1, &all);
    st_value *out_weight = parameter(&of, "out_proj.weight", ST_INITIAL_UNIFORM, spread, 0, 0, 2, (const int64_t[]){width, width});
    st_value *out_bias = parameter(&of, "out_proj.bias", ST_INITIAL_ZEROS, 1, 0, 0, 1, &width);
    if (out_bias == NULL) return result;
    st_value *projected = st_value_linear(x, weight, bias);
    st_value *q = st_value_slice(projected, -1, 0, width), *k = st_value_slice(projected, -1, width, 2 * width),
             *v = st_value_slice(projected, -1, 2 * width, all);
    st_value *attended = st_value_attention(q, k, v, heads, causal);
    result = st_value_linear(attended, out_weight, out_bias);
    if (of.tape->options.held) { /* values are reference-counted, and the caller never sees these intermediates, so release them here */
        st_value *const between[] = {projected, q, k, v, attended};
        for (int i = 0; i < 5; i++) st_value_release(between[i]);
    }
    return result;
}
