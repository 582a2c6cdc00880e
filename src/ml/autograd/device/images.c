/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * images.c - convolutions, max pooling and batch norm on a device.
 *
 * The windows of an image are overlapping strides of a padded copy, so a convolution is one product, with its groups as the batch, and
 * pooling is one reduction. Only depthwise convolutions have a kernel of their own. Input gradients add overlapping windows. For pooling,
 * that takes a dispatch for each position in the window, and for a convolution at most about the square root of that number.
 */
#include <math.h>
#include <string.h>

#include "autograd/device/task.h"
#include "autograd/primitive_support.h"
#include "primitives/cursor.h"

/* How windows slide over the last two axes. */
typedef struct windows {
    int64_t size[2], padding[2], stride;
} windows;

/* Returns x with a border on its last two axes. */
static st_accel_array padded(st_task *task, st_accel_array x, const windows *w, double border) {
    int64_t shape[ST_TENSOR_AXES];
    if (w->padding[0] == 0 && w->padding[1] == 0) return x;
    memcpy(shape, x.shape, sizeof shape);
    for (int32_t i = 0; i < 2; i++) shape[x.axes - 2 + i] += 2 * w->padding[i];
    const st_accel_array all = st_task_scratch(task, x.dtype, x.axes, shape);
    st_accel_array inner = all;
    for (int32_t i = 0; i < 2; i++) inner = st_narrow_axis(inner, x.axes - 2 + i, w->padding[i], x.shape[x.axes - 2 + i], 1);
    st_task_fill(task, border, &all);
    ST_TASK_RUN(task, st_accel_copy, &x, &inner);
    return all;
}

/* Replaces the last two axes of a padded x by (rows of `out`, columns of `out`, rows of a window, columns of a window). */
static st_accel_array windows_of(st_task *task, st_accel_array x, const windows *w, const st_accel_array *out) {
    x = st_task_unsqueeze(task, st_task_unsqueeze(task, x, 0), 0);
    for (int32_t i = 0, axis = x.axes - 4; i < 2 && task->status == ST_OK; i++, axis++) {
        x.shape[axis + 2] = w->size[i];
        x.strides[axis + 2] = x.strides[axis];
        x = st_narrow_axis(x, axis, 0, out->shape[out->axes - 2 + i], w->stride);
    }
    return x;
}

/*
 * Narrows an image to the elements that one position of the window meets, and `count` arrays of the output's shape to the windows in which
 * that position is not in the padding. Returns 0 if there are none.
 */
static int at_position(const windows *w, int64_t position, st_accel_array *image, int32_t count, st_accel_array *outputs) {
    for (int32_t i = 0, axis = image->axes - 2; i < 2; i++, axis++) {
        const int64_t shift = (i == 0 ? position / w->size[1] : position % w->size[1]) - w->padding[i];
        const int64_t first = shift < 0 ? (w->stride - 1 - shift) / w->stride : 0;
        const int64_t inside = (image->shape[axis] - shift + w->stride - 1) / w->stride;
        const int64_t end = inside < outputs->shape[axis] ? inside : outputs->shape[axis];
        if (end <= first) return 0;
        *image = st_narrow_axis(*image, axis, first * w->stride + shift, end - first, w->stride);
        for (int32_t j = 0; j < count; j++) outputs[j] = st_narrow_axis(outputs[j], axis, first, end - first, 1);
    }
    return 1;
}

/* One number per channel, for an array of `axes` axes whose second has the channels. */
static st_accel_array per_channel(st_task *task, st_accel_array x, int64_t channels, int32_t axes) {
    int64_t shape[ST_TENSOR_AXES];
    for (int32_t axis = 0; axis < axes; axis++) shape[axis] = axis == 1 ? channels : 1;
    return st_task_reshape(task, x, axes, shape);
}

/* ---- convolutions ---- */

/* Splits an axis into groups, and the positions within each. */
static st_accel_array by_groups(st_task *task, const st_value *y, st_accel_array x, int32_t axis) {
    x = st_task_unsqueeze(task, x, x.axes - axis);
    x.shape[axis] = y->params.convolution.groups;
    x.shape[axis + 1] /= x.shape[axis];
    x.strides[axis] = x.shape[axis + 1] * x.strides[axis + 1];
    return x;
}

/*
 * The arrays of a convolution from `image` to `out`: (image, group, channel, y, x), and the weight (group, output, channel, row, column).
 * For a transposed convolution, the result is `image`.
 */
typedef struct convolution {
    st_accel_array image, weight, out;
    windows windows;
} convolution;

static convolution convolution_of(st_task *task, const st_value *y, st_accel_array image, st_accel_array weight, st_accel_array out) {
    const int64_t padding = y->params.convolution.padding;
    return (convolution){by_groups(task, y, image, 1),
                         by_groups(task, y, weight, 0),
                         by_groups(task, y, out, 1),
                         {{weight.shape[2], weight.shape[3]}, {padding, padding}, y->params.convolution.stride}};
}

/* A bias on the axes of `out`, which begin with (image, group, channel). */
static st_accel_array bias_for(st_task *task, const st_value *bias, const st_accel_array *out) {
    const int64_t shape[ST_TENSOR_AXES] = {1, out->shape[1], out->shape[2], 1, 1, 1, 1, 1};
    return st_task_reshape(task, st_task_optional(task, bias, 0), out->axes, shape);
}

/* Runs the depthwise kernel if each result reads one plane, and returns whether it did. */
static int convolve_planes(st_task *task, const convolution *c, const st_value *bias, int is_transposed, int add) {
    const st_accel_array *source = is_transposed ? &c->out : &c->image, *out = is_transposed ? &c->image : &c->out;
    if (task->status != ST_OK || source->shape[1] == 1 || source->shape[2] != 1) return 0;
    st_accel_array weight = is_transposed ? st_swap_axes(c->weight, 1, 2) : c->weight;
    weight = st_swap_axes(st_swap_axes(weight, 1, 2), 0, 1); /* the axis of size 1 stands for the images */
    st_accel_depthwise_call call = {source, &weight, out, NULL, c->windows.stride, c->windows.padding[0], is_transposed, add};
    if (!st_accel_takes_depthwise(task->device, &call)) return 0;
    const st_accel_array shift = bias_for(task, bias, out);
    call.bias = bias != NULL ? &shift : NULL;
    ST_TASK_RUN(task, st_accel_depthwise, &call);
    return 1;
}

/* Puts the three arrays on the axes (image, group, output, channel, y, x, row, column). */
static convolution terms_of(st_task *task, convolution c) {
    c.image = st_task_unsqueeze(task, windows_of(task, padded(task, c.image, &c.windows, 0), &c.windows, &c.out), 5);
    c.weight = st_task_unsqueeze(task, st_task_unsqueeze(task, c.weight, 2), 2);
    c.out = st_task_unsqueeze(task, st_task_unsqueeze(task, st_task_unsqueeze(task, c.out, 2), 0), 0);
    return c;
}

static void multiply_windows(st_task *task, convolution c, const st_value *bias, int add) {
    const convolution t = terms_of(task, c);
    const st_accel_array shift = bias_for(task, bias, &t.out);
    st_task_product(
        task, &(st_accel_product_call){.a = &t.weight, .b = &t.image, .out = &t.out, .bias = bias != NULL ? &shift : NULL, .add = add});
}

/* out (+)= conv2d(image, weight) + bias. The bias may be NULL. */
static void convolve(st_task *task, convolution c, const st_value *bias, int add) {
    if (!convolve_planes(task, &c, bias, 0, add)) multiply_windows(task, c, bias, add);
}

static void convolve_for_weight(st_task *task, convolution c, int add) {
    const convolution t = terms_of(task, c);
    st_task_product(task, &(st_accel_product_call){.a = &t.out, .b = &t.image, .out = &t.weight, .add = add});
}

/* How many of the positions 0, stride, 2 stride... are below `size`. */
static int64_t strides_in(const windows *w, int64_t size) { return (size + w->stride - 1) / w->stride; }

static void fill_with_bias(st_task *task, const st_value *bias, const st_accel_array *image) {
    const st_accel_array start = bias_for(task, bias, image);
    ST_TASK_RUN(task, st_accel_copy, &start, image);
}

/*
 * The polyphase decomposition: pixels that are a stride apart meet the same taps, which are a stride apart too. So each such phase of the
 * image is a convolution of `out` with its taps, flipped. With a stride of 2 and 4 taps, image[2 m + 1] = out[m - 1] w[3] + out[m] w[1].
 */
static void back_by_phases(st_task *task, convolution c, const int64_t phases[2], const st_value *bias, int add) {
    const windows *w = &c.windows;
    windows border = {.stride = 1};
    for (int32_t i = 0; i < 2; i++) {
        const int64_t before = strides_in(w, w->size[i]) - 1 - w->padding[i] / w->stride;
        const int64_t after = strides_in(w, c.image.shape[3 + i] + w->padding[i]) - c.out.shape[3 + i];
        const int64_t reach = before > after ? before : after;
        border.padding[i] = reach > 0 ? reach : 0;
    }
    const st_accel_array source = padded(task, c.out, &border, 0);
    for (int64_t phase = 0; phase < phases[0] * phases[1]; phase++) {
        const int64_t first[] = {phase / phases[1], phase % phases[1]};
        convolution part = {.image = source, .weight = st_swap_axes(c.weight, 1, 2), .out = c.image, .windows.stride = 1};
        for (int32_t i = 0, axis = 3; i < 2; i++, axis++) {
            const int64_t first_tap = (first[i] + w->padding[i]) % w->stride, last_window = (first[i] + w->padding[i]) / w->stride;
            const int64_t taps = strides_in(w, w->size[i] - first_tap), pixels = strides_in(w, c.image.shape[axis] - first[i]);
            part.windows.size[i] = taps;
            part.weight = st_narrow_axis(part.weight, axis, first_tap + (taps - 1) * w->stride, taps, -w->stride);
            part.image = st_narrow_axis(part.image, axis, border.padding[i] + last_window - (taps - 1), pixels + taps - 1, 1);
            part.out = st_narrow_axis(part.out, axis, first[i], pixels, w->stride);
        }
        if (part.windows.size[0] > 0 && part.windows.size[1] > 0)
            multiply_windows(task, part, bias, add);
        else if (!add) /* these pixels lie between the windows */
            fill_with_bias(task, bias, &part.out);
    }
}

/* Cuts the window into blocks of stride x stride taps. One block of all windows covers no pixel twice, so one product can add it. */
static void back_by_blocks(st_task *task, convolution c, const int64_t blocks[2], const st_value *bias, int add) {
    const windows *w = &c.windows;
    if (!add) fill_with_bias(task, bias, &c.image);
    st_accel_array sums = padded(task, c.image, w, 0);
    for (int64_t block = 0; block < blocks[0] * blocks[1]; block++) {
        const int64_t first[] = {block / blocks[1] * w->stride, block % blocks[1] * w->stride};
        convolution part = {.image = sums, .weight = c.weight, .out = c.out, .windows.stride = w->stride};
        for (int32_t i = 0, axis = 3; i < 2; i++, axis++) {
            part.windows.size[i] = st_least(w->stride, w->size[i] - first[i]);
            part.weight = st_narrow_axis(part.weight, axis, first[i], part.windows.size[i], 1);
            part.image = st_narrow_axis(part.image, axis, first[i], sums.shape[axis] - first[i], 1);
        }
        const convolution t = terms_of(task, part);
        st_task_product(task, &(st_accel_product_call){.a = &t.weight, .b = &t.out, .out = &t.image, .add = 1});
    }
    for (int32_t i = 0; i < 2; i++) sums = st_narrow_axis(sums, 3 + i, w->padding[i], c.image.shape[3 + i], 1);
    if (sums.buffer != c.image.buffer) ST_TASK_RUN(task, st_accel_copy, &sums, &c.image);
}

/* image (+)= the transpose of the convolution, applied to `out`, + bias, by the method with fewer products. A bias excludes `add`. */
static void convolve_back(st_task *task, convolution c, const st_value *bias, int add) {
    if (convolve_planes(task, &c, bias, 1, add)) return;
    const windows *w = &c.windows;
    const int64_t phases[] = {st_least(w->stride, c.image.shape[3]), st_least(w->stride, c.image.shape[4])};
    const int64_t blocks[] = {strides_in(w, w->size[0]), strides_in(w, w->size[1])};
    if (phases[0] * phases[1] <= blocks[0] * blocks[1])
        back_by_phases(task, c, phases, bias, add);
    else
        back_by_blocks(task, c, blocks, bias, add);
}

static void back_to_bias(st_task *task, st_value *y, const st_accel_array *dy) {
    st_accel_array to;
    int add;
    if (!st_task_gradient(task, y, 2, &to, &add)) return;
    to = per_channel(task, to, dy->shape[1], dy->axes);
    st_task_map(task, "a", ST_OPERANDS(dy), &to, add);
}

static void conv2d(st_task *task, st_value *y, st_value *const *x) {
    const st_accel_array image = st_task_input(task, x[0]), weight = st_task_input(task, x[1]);
    convolve(task, convolution_of(task, y, image, weight, st_task_result(task, y)), x[2], 0);
}

static void back_conv2d(st_task *task, st_value *y) {
    const st_accel_array image = st_task_input(task, y->inputs[0]), weight = st_task_input(task, y->inputs[1]), dy = st_task_dy(task, y);
    st_accel_array to;
    int add;
    if (st_task_gradient(task, y, 0, &to, &add)) convolve_back(task, convolution_of(task, y, to, weight, dy), NULL, add);
    if (st_task_gradient(task, y, 1, &to, &add)) convolve_for_weight(task, convolution_of(task, y, image, to, dy), add);
    back_to_bias(task, y, &dy);
}

static void conv_transpose2d(st_task *task, st_value *y, st_value *const *x) {
    const st_accel_array in = st_task_input(task, x[0]), weight = st_task_input(task, x[1]);
    convolve_back(task, convolution_of(task, y, st_task_result(task, y), weight, in), x[2], 0);
}

static void back_conv_transpose2d(st_task *task, st_value *y) {
    const st_accel_array in = st_task_input(task, y->inputs[0]), weight = st_task_input(task, y->inputs[1]), dy = st_task_dy(task, y);
    st_accel_array to;
    int add;
    if (st_task_gradient(task, y, 0, &to, &add)) convolve(task, convolution_of(task, y, dy, weight, to), NULL, add);
    if (st_task_gradient(task, y, 1, &to, &add)) convolve_for_weight(task, convolution_of(task, y, dy, to, in), add);
    back_to_bias(task, y, &dy);
}

const st_device_kernel st_device_conv2d = {ST_DEVICE_OPERATION("conv2d", .rule = st_conv2d_rule), conv2d, back_conv2d};
const st_device_kernel st_device_conv_transpose2d = {ST_DEVICE_OPERATION("conv_transpose2d", .rule = st_conv_transpose2d_rule),
                                                     conv_transpose2d, back_conv_transpose2d};

/* ---- max pooling: the position of each maximum in its window is saved ---- */

static windows pooling(const st_value *y) {
    const int64_t window = y->params.pooling.window, padding = y->params.pooling.padding;
    return (windows){{window, window}, {padding, padding}, y->params.pooling.stride};
}

/* Adds the two axes of a window to an array of the output's shape. */
static st_accel_array per_window(st_task *task, st_accel_array x) { return st_task_unsqueeze(task, st_task_unsqueeze(task, x, 0), 0); }

static void max_pool2d(st_task *task, st_value *y, st_value *const *x) {
    const windows w = pooling(y);
    const st_accel_array image = padded(task, st_task_input(task, x[0]), &w, -(double)INFINITY), out = st_task_result(task, y);
    const st_accel_array in = windows_of(task, image, &w, &out), values = per_window(task, out);
    const st_accel_array positions = per_window(task, st_task_save(task, y, 0, ST_I32, out.axes, out.shape));
    const st_accel_reduce_call call = {.kind = ST_REDUCE_ARGMAX, .type = ST_F32, .operands = {&in}, .out = &positions, .values = &values};
    ST_TASK_RUN(task, st_accel_reduce, &call);
}

static void back_max_pool2d(st_task *task, st_value *y) {
    static const char formula[] = "WHERE(EQ(a, b), c, K(0))";
    const windows w = pooling(y);
    const st_accel_array dy = st_task_dy(task, y), positions = st_saved_array(y, 0);
    st_accel_array dx;
    int add;
    if (!st_task_gradient(task, y, 0, &dx, &add)) return;
    if (!add) st_task_fill(task, 0, &dx);
    if (w.stride >= w.size[0] && w.padding[0] == 0) { /* the windows do not overlap */
        const st_accel_array to = windows_of(task, dx, &w, &dy), own = st_accel_contiguous(NULL, ST_I64, 2, w.size);
        const st_accel_array chosen = per_window(task, positions), from = per_window(task, dy);
        st_task_map(task, formula, ST_OPERANDS(&chosen, &own, &from), &to, 1);
        return;
    }
    for (int64_t position = 0; position < w.size[0] * w.size[1]; position++) {
        st_accel_array to = dx, from[] = {positions, dy};
        const st_accel_array own = st_accel_integer(position);
        if (at_position(&w, position, &to, 2, from)) st_task_map(task, formula, ST_OPERANDS(&from[0], &own, &from[1]), &to, 1);
    }
}

/* Higher derivatives need the host's list of positions. */
static st_value *max_pool2d_formula(const st_value *y, st_value *const *x) {
    if (!st_count_fallback(y->tape, "max_pool2d")) return st_error_value(y->tape);
    return st_value_move(st_value_max_pool2d_padded(st_value_move(x[0], NULL), y->params.pooling.window, y->params.pooling.stride,
                                                    y->params.pooling.padding),
                         y->device);
}

const st_device_kernel st_device_max_pool2d = {ST_DEVICE_OPERATION("max_pool2d", .formula = max_pool2d_formula), max_pool2d,
                                               back_max_pool2d};

/*
 * ---- batch norm: the inputs are x, the running mean and variance, weight and bias. The means and scales are saved.
 * Those of a batch have the units of ST_ROWS_NORM. ----
 */

static st_accel_array channel_input(st_task *task, const st_value *y, const st_value *x, double otherwise) {
    return per_channel(task, st_task_optional(task, x, otherwise), y->tensor.shape[1], y->tensor.axes);
}

static st_accel_array channel_scratch(st_task *task, const st_value *y) {
    return per_channel(task, st_task_scratch(task, ST_F32, 1, &y->tensor.shape[1]), y->tensor.shape[1], y->tensor.axes);
}

static double per_channel_count(const st_value *y) { return (double)st_count_of(y) / (double)y->tensor.shape[1]; }

/* The first element of each channel. */
static st_accel_array first_elements(st_accel_array x) {
    for (int32_t axis = 0; axis < x.axes; axis++)
        if (axis != 1) x.shape[axis] = 1;
    return x;
}

/* Updates a running statistic by a formula of its value a, the momentum b, and two operands that have one element per channel. */
static void update_running(st_task *task, const st_value *y, st_value *running, const char *formula, st_accel_array c, st_accel_array d) {
    st_ndarray array;
    st_strided_of(running, &array);
    if (array.device != task->device && task->status == ST_OK) task->status = ST_E_UNSUPPORTED;
    const st_accel_array to = st_task_write(task, &array, 1), momentum = st_accel_real(y->params.batch_norm.momentum);
    c = st_task_reshape(task, c, to.axes, to.shape);
    d = st_task_reshape(task, d, to.axes, to.shape);
    st_task_map(task, formula, ST_OPERANDS(&to, &momentum, &c, &d), &to, 0);
}

static void batch_norm(st_task *task, st_value *y, st_value *const *x) {
    const int64_t *channels = &y->tensor.shape[1];
    const st_accel_array in = st_task_input(task, x[0]);
    const st_accel_array means = per_channel(task, st_task_save(task, y, 0, ST_F32, 1, channels), *channels, in.axes);
    const st_accel_array scales = per_channel(task, st_task_save(task, y, 1, ST_F32, 1, channels), *channels, in.axes);
    const st_accel_array weight = channel_input(task, y, x[3], 1), bias = channel_input(task, y, x[4], 0), out = st_task_result(task, y);
    if (y->params.batch_norm.uses_running_statistics) {
        const st_accel_array mean = channel_input(task, y, x[1], 0), variance = channel_input(task, y, x[2], 1);
        const st_accel_array epsilon = st_accel_real(y->params.batch_norm.epsilon);
        st_task_map(task, "(a - b) * (RSQRT(c + d) * e) + f", ST_OPERANDS(&in, &mean, &variance, &epsilon, &weight, &bias), &out, 0);
        if (!y->wants_gradient) return;
        st_task_map(task, "RSQRT(a + b)", ST_OPERANDS(&variance, &epsilon), &scales, 0);
        ST_TASK_RUN(task, st_accel_copy, &mean, &means);
        return;
    }
    const double count = per_channel_count(y);
    const st_accel_array first = first_elements(in), deviations = channel_scratch(task, y), share = st_accel_real(1 / count);
    const st_accel_array root_of_share = st_accel_real(sqrt(1 / count)),
                         min_deviation = st_accel_real(sqrt(y->params.batch_norm.epsilon) / 8);
    st_task_map(task, ST_SHIFTED " * c", ST_OPERANDS(&in, &first, &share), &means, 0);
    st_task_norm(task, ST_CENTERED " * d", ST_OPERANDS(&in, &first, &means, &root_of_share), &deviations, 0);
    st_task_map(task, "K(1) / HYPOT(a, b)", ST_OPERANDS(&deviations, &min_deviation), &scales, 0);
    st_task_map(task, ST_CENTERED " * d * e + f", ST_OPERANDS(&in, &first, &means, &scales, &weight, &bias), &out, 0);
    update_running(task, y, x[1], "a + b * (c + K(8) * d - a)", first, means);
    update_running(task, y, x[2], "a + b * (SQUARE(c) * d - a)", deviations, st_accel_real(count > 1 ? 64 * count / (count - 1) : 64));
    for (int32_t i = 1; i < 3 && task->status == ST_OK; i++)
        if (x[i]->gaps != NULL) st_value_changed(x[i]);
}

static void back_batch_norm(st_task *task, st_value *y) {
    const int64_t channels = y->tensor.shape[1];
    const st_accel_array in = st_task_input(task, y->inputs[0]), dy = st_task_dy(task, y), share = st_accel_real(1 / per_channel_count(y));
    const st_accel_array means = per_channel(task, st_saved_array(y, 0), channels, in.axes), first = first_elements(in);
    const st_accel_array scales = per_channel(task, st_saved_array(y, 1), channels, in.axes);
    const st_accel_array weight = channel_input(task, y, y->input_count > 1 ? y->inputs[1] : NULL, 1);
    const st_accel_array sums[] = {channel_scratch(task, y), channel_scratch(task, y)}; /* the gradients of weight and bias */
    st_accel_array to;
    int add;
    if (y->params.batch_norm.uses_running_statistics)
        st_task_map(task, "a * (b - c) * d", ST_OPERANDS(&dy, &in, &means, &scales), &sums[0], 0);
    else
        st_task_map(task, ST_CENTERED " * d * e", ST_OPERANDS(&in, &first, &means, &scales, &dy), &sums[0], 0);
    st_task_map(task, "a", ST_OPERANDS(&dy), &sums[1], 0);
    for (int32_t i = 0; i < 2; i++) {
        if (!st_task_gradient(task, y, 1 + i, &to, &add)) continue;
        to = per_channel(task, to, channels, in.axes);
        st_task_map(task, "a", ST_OPERANDS(&sums[i]), &to, add);
    }
    if (!st_task_gradient(task, y, 0, &to, &add)) return;
    if (y->params.batch_norm.uses_running_statistics) {
        st_task_map(task, "a * b * c", ST_OPERANDS(&dy, &weight, &scales), &to, add);
        return;
    }
    /* A map has six operands, so the mean is folded into the shift. */
    const st_accel_array slope = channel_scratch(task, y), shift = channel_scratch(task, y), factor = channel_scratch(task, y);
    const st_accel_array eighth = st_accel_real(0.125);
    st_task_map(task, "a * b * c", ST_OPERANDS(&sums[0], &share, &scales), &slope, 0);
    st_task_map(task, "a * b - c * d", ST_OPERANDS(&sums[1], &share, &means, &slope), &shift, 0);
    st_task_map(task, "a * b * c", ST_OPERANDS(&weight, &scales, &eighth), &factor, 0);
    st_task_map(task, "(c - d - " ST_SHIFTED " * e) * f", ST_OPERANDS(&in, &first, &dy, &shift, &slope, &factor), &to, add);
}

/* A saved statistic as a value of the shape (channels, 1). */
static st_value *saved_statistic(const st_value *y, int32_t slot) {
    const st_accel_array saved = st_saved_array(y, slot);
    st_value *value = st_space_on(y->device, y->tape, ST_F32, 2, (int64_t[]){saved.shape[0], 1});
    if (st_is_error_value(value)) return value;
    st_task task = st_task_open(y->tape->resources, y->device);
    const st_accel_array from = st_task_unsqueeze(&task, saved, 0), to = st_task_result(&task, value);
    ST_TASK_RUN(&task, st_accel_copy, &from, &to);
    return st_task_close(&task) == ST_OK ? value : st_tape_adopt_error(y->tape, "batch_norm", task.status);
}

static st_value *batch_norm_formula(const st_value *y, st_value *const *x) {
    return y->params.batch_norm.uses_running_statistics ? st_batch_norm_with(y, x, saved_statistic(y, 0), saved_statistic(y, 1))
                                                        : st_batch_norm_with(y, x, NULL, NULL);
}

const st_device_kernel st_device_batch_norm = {ST_DEVICE_OPERATION("batch_norm", .formula = batch_norm_formula), batch_norm,
                                               back_batch_norm};
