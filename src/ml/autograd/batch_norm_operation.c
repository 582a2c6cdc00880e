/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * batch_norm_operation.c - batch normalization. Statistics are computed in double precision by the corrected two-pass algorithm (Chan,
 * Golub and LeVeque, 1983). A mean is kept in two parts: its value in the tensor's dtype, which is subtracted from every element, and the
 * residual, which matters if the mean is much larger than the deviation.
 */
#include <math.h>

#include "autograd/device/placement.h"
#include "autograd/higher_order.h"
#include "base/fp_env.h"

typedef struct channels {
    const st_tape *tape;
    size_t count;
    st_channel layout;
    const char *x, *dy;
    const st_value *weight, *bias;
    double *means, *scales, *residuals; /* one per channel, in this order in `kept` */
    char *y, *dx;
    double *by_weight, *by_bias;
    int add;   /* accumulate into dx instead of overwriting it */
    int fixed; /* the running statistics were used instead of the batch's, so the mean and variance do not depend on x */
} channels;

static channels channels_of(const st_tape *tape, const st_value *x, double *means) {
    channels c = {.tape = tape, .count = (size_t)x->tensor.shape[1], .x = x->tensor.elements, .means = means};
    const size_t images = (size_t)x->tensor.shape[0];
    c.layout = (st_channel){images, st_count_of(x) / (images * c.count), st_count_of(x) / images};
    c.scales = means + c.count;
    c.residuals = c.scales + c.count;
    return c;
}

static double elements_of(const channels *c) { return (double)(c->layout.runs * c->layout.length); }
static size_t offset_of(const channels *c, size_t channel) { return channel * c->layout.length * c->tape->size; }

static double number_at(const st_value *value, size_t i) {
    return value->tensor.dtype == ST_F32 ? (double)value->tensor.data[i] : ((const double *)value->tensor.elements)[i];
}

static st_channel_norm norm_of(const channels *c, size_t channel) {
    return (st_channel_norm){c->means[channel], c->residuals[channel], c->scales[channel],
                             c->weight != NULL ? number_at(c->weight, channel) : 1, c->bias != NULL ? number_at(c->bias, channel) : 0};
}

static void norm_channels(void *argument, size_t first, size_t end) {
    const channels *c = argument;
    for (size_t channel = first; channel < end; channel++) {
        const st_channel_norm norm = norm_of(c, channel);
        c->tape->kernels->channel_norm(&c->layout, &norm, c->x + offset_of(c, channel), c->y + offset_of(c, channel));
    }
}

static void back_channels(void *argument, size_t first, size_t end) {
    const channels *c = argument;
    for (size_t channel = first; channel < end; channel++) {
        const st_channel_norm norm = norm_of(c, channel);
        const size_t at = offset_of(c, channel);
        double slopes[2];
        c->tape->kernels->channel_slopes(&c->layout, c->x + at, c->dy + at, norm.mean, norm.scale, slopes);
        const double shift = norm.residual * norm.scale, sum = slopes[0], product = slopes[1] - shift * sum;
        const double means[] = {c->fixed ? 0 : (sum - shift * product) / elements_of(c), c->fixed ? 0 : product / elements_of(c)};
        c->by_weight[channel] = product;
        c->by_bias[channel] = sum;
        if (c->dx != NULL) c->tape->kernels->channel_norm_back(&c->layout, &norm, means, c->x + at, c->dy + at, c->dx + at, c->add);
    }
}

static void back_batch_norm(st_value *value) {
    st_tape *tape = value->tape;
    if (st_count_of(value) == 0) return;
    channels c = channels_of(tape, value->inputs[0], value->kept);
    c.weight = value->inputs[1];
    c.fixed = value->params.batch_norm.uses_running_statistics;
    c.dy = value->gradient.elements;
    c.dx = st_gradient_of(value, 0, &c.add);
    c.by_weight = st_tape_alloc(tape, "batch_norm", 2 * c.count * sizeof(double));
    if (c.by_weight == NULL) return;
    c.by_bias = c.by_weight + c.count;
    st_tape_parallel_for(tape, c.count, elements_of(&c), back_channels, &c);
    for (int32_t i = 1; i < 3; i++) {
        int add;
        char *to = st_gradient_of(value, i, &add);
        for (size_t channel = 0; to != NULL && channel < c.count; channel++)
            tape->kernels->fill(1, (i == 1 ? c.by_weight : c.by_bias)[channel], to + channel * tape->size, add);
    }
    st_tape_free(tape, c.by_weight);
}

static const st_operation batch_norm_operation = {.name = "batch_norm", .back = back_batch_norm, .formula = st_batch_norm_formula};

/* Sets a channel's mean and residual, and returns its standard deviation. `prescale` is a power of two. */
static double measure_scaled(const channels *c, size_t channel, double prescale) {
    const char *x = c->x + offset_of(c, channel);
    double moments[2];
    c->tape->kernels->channel_moments(&c->layout, x, prescale, 0, moments);
    const double exact = moments[0] / elements_of(c), mean = c->tape->size == sizeof(float) ? (double)(float)exact : exact;
    c->tape->kernels->channel_moments(&c->layout, x, prescale, mean, moments);
    const double residual = moments[0] / elements_of(c);
    c->means[channel] = mean / prescale;
    c->residuals[channel] = residual / prescale;
    return sqrt(fabs(moments[1] / elements_of(c) - residual * residual)) / prescale;
}

/* Leaves the standard deviations in `scales`. */
static void measure_channels(void *argument, size_t first, size_t end) {
    const channels *c = argument;
    for (size_t channel = first; channel < end; channel++) {
        double deviation = measure_scaled(c, channel, 1);
        if (c->tape->size == sizeof(double) && !isfinite(deviation))
            deviation = measure_scaled(c, channel, 0x1p-560); /* squares overflowed */
        else if (c->tape->size == sizeof(double) && deviation < 0x1p-480 && fabs(c->means[channel]) < 0x1p-400)
            deviation = measure_scaled(c, channel, 0x1p560); /* or underflowed */
        c->scales[channel] = deviation;
    }
}

/* In training, these are the batch's statistics, which also move the running ones. Otherwise they are the running ones. */
static void find_statistics(st_tape *tape, channels *c, st_value *running_mean, st_value *running_variance, double momentum,
                            double epsilon) {
    const double count = elements_of(c);
    if (st_tape_is_training(tape)) st_tape_parallel_for(tape, c->count, count, measure_channels, c);
    for (size_t channel = 0; channel < c->count; channel++) {
        const double mean = number_at(running_mean, channel), variance = number_at(running_variance, channel);
        if (!st_tape_is_training(tape)) {
            c->means[channel] = mean;
            c->residuals[channel] = 0;
            c->scales[channel] = 1 / sqrt(variance + epsilon);
            continue;
        }
        const double deviation = c->scales[channel], own_mean = c->means[channel] + c->residuals[channel];
        /* The running variance estimates the variance of the whole population, so it gets Bessel's correction, count / (count - 1). */
        const double unbiased = deviation * deviation * (count > 1 ? count / (count - 1) : 1);
        char *to_mean = running_mean->tensor.elements, *to_variance = running_variance->tensor.elements;
        tape->kernels->fill(1, mean + momentum * (own_mean - mean), to_mean + channel * tape->size, 0);
        tape->kernels->fill(1, variance + momentum * (unbiased - variance), to_variance + channel * tape->size, 0);
        c->scales[channel] = 1 / hypot(deviation, sqrt(epsilon));
    }
}

st_value *st_value_batch_norm(st_value *x, st_value *weight, st_value *bias, st_value *running_mean, st_value *running_variance,
                              double momentum, double epsilon) {
    ST_PLAIN_FLOATS;
    st_tape *tape;
    st_value *result, *const inputs[] = {x, weight, bias}, *const all[] = {x, running_mean, running_variance, weight, bias};
    if (!st_inputs_fused("batch_norm", 3, 5, all, 0, &tape, &result)) return result;
    if (x->tensor.axes < 2 || (st_count_of(x) == 0 && st_tape_is_training(tape)))
        return st_tape_set_error(tape, "batch_norm", ST_E_ARGUMENT,
                                 "x has %d axes and %zu elements; it needs images and channels, and in training some elements",
                                 x->tensor.axes, st_count_of(x));
    for (int i = 1; i < 5; i++)
        if (all[i] != NULL && st_count_of(all[i]) != (size_t)x->tensor.shape[1])
            return st_tape_set_error(tape, "batch_norm", ST_E_ARGUMENT, "input %d has %zu elements; there are %lld channels", i,
                                     st_count_of(all[i]), (long long)x->tensor.shape[1]);
    if (!(epsilon >= 0) || !(momentum >= 0 && momentum <= 1))
        return st_tape_set_error(tape, "batch_norm", ST_E_ARGUMENT,
                                 "epsilon %g, momentum %g; the first is at least 0, the second from 0 to 1", epsilon, momentum);
    result = st_record(tape, &batch_norm_operation, 3, inputs, 0, x->tensor.axes, x->tensor.shape);
    if (st_is_error_value(result) || st_count_of(x) == 0) return result;
    result->params.batch_norm.uses_running_statistics = !st_tape_is_training(tape);
    result->params.batch_norm.epsilon = epsilon;
    result->params.batch_norm.momentum = momentum;
    const int is_done = result->device != NULL && st_run_on_device(&st_device_batch_norm, result, 5, all);
    result->params.batch_norm.momentum = 0; /* the gradient does not depend on it, and a cumulative average changes it in each call */
    if (is_done) return st_result_or_error(result);
    double *means = result->kept = st_tape_alloc(tape, "batch_norm", 3 * (size_t)x->tensor.shape[1] * sizeof(double));
    if (means == NULL) return st_abandon_result(result);
    channels c = channels_of(tape, x, means);
    find_statistics(tape, &c, running_mean, running_variance, momentum, epsilon);
    for (int i = 1; i < 3 && st_tape_is_training(tape); i++) st_write_back(all[i]);
    c.weight = weight;
    c.bias = bias;
    c.y = result->tensor.elements;
    st_tape_parallel_for(tape, c.count, elements_of(&c) / 2, norm_channels, &c);
    return st_finish(result);
}
