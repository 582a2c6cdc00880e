/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* gradient_cases.inc - the operations of test_gradients.c. tests/structure/test_operations.py checks that each has a case here. */

static st_value *whole_numbers(st_tape *tape, int32_t axes, const int64_t *shape, const int64_t *numbers, st_tensor **tensor) {
    if (*tensor == NULL) assert_int_equal(st_tensor_create_shaped(NULL, ST_I64, axes, shape, numbers, tensor), ST_OK);
    return st_tape_input(tape, *tensor);
}

static st_tensor *labels, *indices, *mask, *columns, *experts;

static st_value *add(st_tape *t, st_value **x) { return (void)t, st_value_add(x[0], x[1]); }
static st_value *subtract(st_tape *t, st_value **x) { return (void)t, st_value_subtract(x[0], x[1]); }
static st_value *multiply(st_tape *t, st_value **x) { return (void)t, st_value_multiply(x[0], x[1]); }
static st_value *multiply_self(st_tape *t, st_value **x) { return (void)t, st_value_multiply(x[0], x[0]); }
static st_value *divide(st_tape *t, st_value **x) { return (void)t, st_value_divide(x[0], x[1]); }
static st_value *maximum(st_tape *t, st_value **x) { return (void)t, st_value_maximum(x[0], x[1]); }
static st_value *minimum(st_tape *t, st_value **x) { return (void)t, st_value_minimum(x[0], x[1]); }
static st_value *raise(st_tape *t, st_value **x) { return (void)t, st_value_pow(x[0], x[1]); }
static st_value *cube(st_tape *t, st_value **x) { return st_value_pow(x[0], st_tape_number(t, 3)); }
static st_value *raise_one(st_tape *t, st_value **x) { return st_value_pow(st_tape_number(t, 1.5), x[0]); }
static st_value *less(st_tape *t, st_value **x) { return (void)t, st_value_where(st_value_less(x[0], x[1]), x[0], x[1]); }
static st_value *less_equal(st_tape *t, st_value **x) { return (void)t, st_value_where(st_value_less_equal(x[0], x[1]), x[1], x[0]); }
static st_value *equal(st_tape *t, st_value **x) {
    return (void)t, st_value_where(st_value_equal(st_value_maximum(x[0], x[1]), x[0]), x[0], st_value_scale(x[1], 2));
}
static st_value *where(st_tape *t, st_value **x) {
    return st_value_where(whole_numbers(t, 2, (int64_t[]){3, 1}, (int64_t[]){1, 0, 2}, &mask), x[0], x[1]);
}
static st_value *scale(st_tape *t, st_value **x) { return (void)t, st_value_scale(x[0], -1.5); }
static st_value *exponential(st_tape *t, st_value **x) { return (void)t, st_value_exp(x[0]); }
static st_value *logarithm(st_tape *t, st_value **x) { return (void)t, st_value_log(x[0]); }
static st_value *root(st_tape *t, st_value **x) { return (void)t, st_value_sqrt(x[0]); }
static st_value *hyperbolic(st_tape *t, st_value **x) { return (void)t, st_value_tanh(x[0]); }
static st_value *logistic(st_tape *t, st_value **x) { return (void)t, st_value_sigmoid(x[0]); }
static st_value *rectified(st_tape *t, st_value **x) { return (void)t, st_value_relu(x[0]); }
static st_value *marked(st_tape *t, st_value **x) { return (void)t, st_value_tanh(st_value_piecewise_linear(x[0])); }
static st_value *gelu_tanh(st_tape *t, st_value **x) { return (void)t, st_value_gelu_tanh(x[0]); }
static st_value *gelu(st_tape *t, st_value **x) { return (void)t, st_value_gelu(x[0]); }
static st_value *silu(st_tape *t, st_value **x) { return (void)t, st_value_silu(x[0]); }
static st_value *sine(st_tape *t, st_value **x) { return (void)t, st_value_sin(x[0]); }
static st_value *cosine(st_tape *t, st_value **x) { return (void)t, st_value_cos(x[0]); }
static st_value *absolute(st_tape *t, st_value **x) { return (void)t, st_value_abs(x[0]); }
static st_value *clamp(st_tape *t, st_value **x) { return (void)t, st_value_clamp(x[0], -1.2, 0.7); }
static st_value *map(st_tape *t, st_value **x) {
    return st_value_map(t, ST_MAP_LERP, 3, (st_operand[]){{.value = x[0]}, {.dtype = ST_I64, .integer = 2}, {.value = x[1]}}, 0);
}
static st_value *scan_and_reduce(st_tape *t, st_value **x) {
    st_value *joined = st_value_join(2, (st_value *[]){x[0], st_value_convert(st_value_to(x[1], "cpu"), ST_C128)}, -1);
    st_value *products = st_value_reduce(st_value_scan(joined, ST_REDUCE_PROD, 1, 1), ST_REDUCE_MEAN, 2, (int32_t[]){0, 2}, 0);
    return (void)t, st_value_convert(products, st_result_type(1, &(st_operand){.value = x[0]}, ST_F32));
}
/* A real transform of an odd length, a complex one, and an inverse real one of an even length, whose input is not Hermitian. */
static st_value *transforms(st_tape *t, st_value **x) {
    const st_dtype dtype = st_result_type(1, &(st_operand){.value = x[0]}, ST_F32);
    st_fft_request request;
    st_fft_request_init(&request, ST_FFT_REAL, dtype, 2, (int64_t[]){3, 5});
    request.norm = ST_FFT_FORWARD;
    st_value *spectra = st_value_fft(x[0], &request);

    st_fft_request_init(&request, ST_FFT_COMPLEX, dtype, 2, (int64_t[]){3, 3});
    request.norm = ST_FFT_ORTHO;
    st_value *twice = st_value_fft(spectra, &request);

    st_fft_request_init(&request, ST_FFT_REAL, dtype, 2, (int64_t[]){3, 4});
    st_fft_request_invert(&request);
    request.axis_count = 2;
    request.axes[0] = 0;
    request.axes[1] = 1;
    return (void)t, st_value_fft(twice, &request);
}
static st_value *sort_take_and_put(st_tape *t, st_value **x) {
    st_value *order, *sorted = st_value_sort(x[0], 1, 0, 1, 4, &order);
    const st_indexing along = {.struct_size = sizeof along, .axis = 0, .count = 1, .along = 1, .indices = &order};
    st_value *taken = st_value_take(st_value_put(st_value_exp(x[0]), &along, &(st_operand){.value = sorted}, ST_REDUCE_SUM), &along);
    return (void)t, st_value_sort_windows(taken, 1, 2, (int64_t[]){1, 0}, 2, &order);
}
static st_value *reshape(st_tape *t, st_value **x) {
    return (void)t, st_value_add(st_value_reshape(x[0], 2, (int64_t[]){4, -1}), st_value_reshape(x[0], 2, (int64_t[]){4, 6}));
}
static st_value *permute(st_tape *t, st_value **x) { return (void)t, st_value_permute(x[0], 3, (int32_t[]){2, 0, 1}); }
static st_value *permute_more(st_tape *t, st_value **x) {
    return (void)t, st_value_add(st_value_permute(x[0], 4, (int32_t[]){3, 1, 0, 2}), st_value_permute(x[0], 4, (int32_t[]){3, 1, 0, 2}));
}
static st_value *slice(st_tape *t, st_value **x) { return (void)t, st_value_slice(x[0], 1, 1, 3); }
static st_value *every(st_tape *t, st_value **x) { return (void)t, st_value_every(x[0], 2, 3); }
static st_value *concatenate(st_tape *t, st_value **x) { return (void)t, st_value_concatenate(5, x, 1); }
static st_value *rows(st_tape *t, st_value **x) {
    return st_value_rows(x[0], whole_numbers(t, 2, (int64_t[]){2, 3}, (int64_t[]){4, 0, 4, 2, 1, 4}, &indices));
}
static st_value *sum(st_tape *t, st_value **x) { return (void)t, st_value_sum(x[0], 1); }
static st_value *sum_all(st_tape *t, st_value **x) { return (void)t, st_value_sum(x[0], ST_ALL_AXES); }
static st_value *mean(st_tape *t, st_value **x) { return (void)t, st_value_mean(x[0], -1); }
static st_value *largest(st_tape *t, st_value **x) { return (void)t, st_value_max(x[0], 0); }
static st_value *largest_rows(st_tape *t, st_value **x) { return (void)t, st_value_rows(x[0], st_value_argmax(x[0], 0)); }
static st_value *matmul(st_tape *t, st_value **x) { return (void)t, st_value_matmul(x[0], x[1]); }
static st_value *transposed_a(st_tape *t, st_value **x) { return (void)t, st_value_matmul_turned(x[0], 1, x[1], 0); }
static st_value *transposed_b(st_tape *t, st_value **x) { return (void)t, st_value_matmul_turned(x[0], 0, x[1], 1); }
static st_value *transposed_both(st_tape *t, st_value **x) { return (void)t, st_value_matmul_turned(x[0], 1, x[1], 1); }
static st_value *gated_linear(st_tape *t, st_value **x) { return (void)t, st_value_gated_linear(x[0], x[1], x[2]); }
static st_value *linear(st_tape *t, st_value **x) { return (void)t, st_value_linear(x[0], x[1], x[2]); }
static st_value *conv2d(st_tape *t, st_value **x) { return (void)t, st_value_conv2d(x[0], x[1], x[2], 2, 1); }
static st_value *grouped(st_tape *t, st_value **x) { return (void)t, st_value_grouped_conv2d(x[0], x[1], x[2], 2, 1, 2); }
static st_value *depthwise(st_tape *t, st_value **x) { return (void)t, st_value_grouped_conv2d(x[0], x[1], x[2], 2, 1, 17); }
static st_value *grouped_transpose(st_tape *t, st_value **x) {
    return (void)t, st_value_grouped_conv_transpose2d(x[0], x[1], x[2], 2, 1, 1, 2);
}
static st_value *conv_transpose2d(st_tape *t, st_value **x) {
    return (void)t,
           st_value_add(st_value_conv_transpose2d(x[0], x[1], x[2], 3, 1, 1), st_value_conv_transpose2d(x[0], x[1], NULL, 3, 1, 1));
}
static st_value *conv_transpose2d_by_one(st_tape *t, st_value **x) { return (void)t, st_value_conv_transpose2d(x[0], x[1], NULL, 1, 1, 0); }
static st_value *recurrent(st_tape *t, st_value **x) { return (void)t, st_value_recurrent(x[0], x[1], x[2], x[3], ST_RECURRENT_TANH, 1); }
static st_value *recurrent_relu(st_tape *t, st_value **x) {
    return (void)t, st_value_recurrent(x[0], x[1], x[2], x[3], ST_RECURRENT_RELU, 0);
}
static st_value *lstm(st_tape *t, st_value **x) { return (void)t, st_value_recurrent(x[0], x[1], x[2], x[3], ST_RECURRENT_LSTM, 0); }
static st_value *lstm_transposed(st_tape *t, st_value **x) {
    return (void)t, st_value_recurrent(x[0], x[1], NULL, x[2], ST_RECURRENT_LSTM, 1);
}
static st_value *gru(st_tape *t, st_value **x) { return (void)t, st_value_recurrent(x[0], x[1], x[2], x[3], ST_RECURRENT_GRU, 0); }
static st_value *padded_pool(st_tape *t, st_value **x) { return (void)t, st_value_max_pool2d_padded(x[0], 3, 2, 1); }
static st_value *max_pool2d(st_tape *t, st_value **x) { return (void)t, st_value_max_pool2d(x[0], 3, 2); }
static st_value *attention(st_tape *t, st_value **x) { return (void)t, st_value_attention(x[0], x[1], x[2], 2, 0); }
static st_value *causal_attention(st_tape *t, st_value **x) { return (void)t, st_value_attention(x[0], x[1], x[2], 3, 1); }
static st_value *grouped_attention(st_tape *t, st_value **x) {
    const st_attention_options options = {sizeof options, .scale = 0.7, .is_causal = 1, .diagonal = 1, .dropout = 0.25, .draw = 3};
    return (void)t, st_value_scaled_attention(x[0], x[1], x[2], NULL, NULL, &options);
}
static st_value *self_attention(st_tape *t, st_value **x) { return (void)t, st_value_attention(x[0], x[0], x[0], 1, 1); }
static st_value *softmax(st_tape *t, st_value **x) { return (void)t, st_value_softmax(x[0]); }
static st_value *log_softmax(st_tape *t, st_value **x) { return (void)t, st_value_log_softmax(x[0]); }
static st_value *softmax_along(st_tape *t, st_value **x) {
    return (void)t, st_value_add(st_value_softmax_along(x[0], 1, 0), st_value_softmax_along(x[0], -3, 1));
}
static st_value *layer_norm(st_tape *t, st_value **x) { return (void)t, st_value_layer_norm(x[0], x[1], x[2], 1e-5); }
static st_value *rms_norm(st_tape *t, st_value **x) { return (void)t, st_value_rms_norm(x[0], x[1], 1e-6); }
static st_value *batch_norm(st_tape *t, st_value **x) {
    return (void)t, st_value_batch_norm(x[0], x[1], x[2], st_value_scale(x[1], 0), st_value_scale(x[1], 0), 0.1, 1e-5);
}
static st_value *dropout(st_tape *t, st_value **x) { return (void)t, st_value_dropout(x[0], 0.3); }
static st_value *dropout_with(st_tape *t, st_value **x) { return (void)t, st_value_dropout_with(x[0], 0.3, UINT64_MAX); }
static st_value *cross_entropy(st_tape *t, st_value **x) {
    return st_value_cross_entropy(x[0], whole_numbers(t, 1, (int64_t[]){5}, (int64_t[]){3, 0, -1, 6, 2}, &labels));
}
static st_value *binary_cross_entropy(st_tape *t, st_value **x) {
    return (void)t, st_value_binary_cross_entropy(x[0], st_value_sigmoid(st_value_scale(x[0], 0)));
}
static st_value *likelihood(st_tape *t, st_value **x) {
    return (void)t, st_value_binary_cross_entropy_of_probabilities(st_value_scale(x[0], 0.45), st_value_sigmoid(st_value_scale(x[0], 0)));
}
static st_value *soft_labels(st_tape *t, st_value **x) { return (void)t, st_value_binary_cross_entropy(x[0], st_value_sigmoid(x[1])); }
static st_value *soft_likelihood(st_tape *t, st_value **x) {
    return (void)t, st_value_binary_cross_entropy_of_probabilities(st_value_sigmoid(x[0]), st_value_sigmoid(x[1]));
}
static st_value *fours(st_tape *t, st_value **x) { return (void)t, st_value_max_pool2d(x[0], 2, 2); }
static st_value *running_norm(st_tape *t, st_value **x) {
    st_value *same = st_value_add(st_value_scale(x[1], 0), st_tape_number(t, 0.7));
    st_tape_set_training(t, 0);
    st_tape_set_recording(t, 1);
    return st_value_batch_norm(x[0], x[1], x[2], same, same, 0.1, 1e-5);
}
static st_value *mean_squared_error(st_tape *t, st_value **x) { return (void)t, st_value_mean_squared_error(x[0], x[1]); }

static st_value *gather(st_tape *t, st_value **x) {
    return st_value_gather(x[0], whole_numbers(t, 2, (int64_t[]){3, 4}, (int64_t[]){4, 0, 4, -1, 2, 1, 1, 1, 0, -1, 3, 4}, &columns));
}
static st_value *select_window(st_tape *t, st_value **x) {
    st_rank_request request;
    (void)t;
    st_rank_request_init(&request, ST_WINDOW, 0, 0, 0);
    request.lo = 2;
    request.hi = 6;
    return st_value_select(x[0], &request, NULL);
}
static st_value *select_along(st_tape *t, st_value **x) {
    st_rank_request request;
    (void)t;
    st_rank_request_init(&request, ST_MIDK, 0, 0, 2);
    request.order = ST_UNSORTED;
    return st_value_select_along(x[0], 1, &request, NULL);
}
static st_value *topk(st_tape *t, st_value **x) {
    st_value *places;
    (void)t;
    st_value *best = st_value_topk(x[0], 3, &places);
    return st_value_multiply(best, st_value_gather(x[1], places));
}
static st_value *soft_topk(st_tape *t, st_value **x) { return (void)t, st_value_soft_topk(x[0], 4, 1.5); }
static st_value *sparsemax(st_tape *t, st_value **x) { return (void)t, st_value_soft_topk(x[0], 1, 1); }
static st_value *linear_topk(st_tape *t, st_value **x) { return (void)t, st_value_linear_topk(x[0], x[1], x[2], 3, NULL); }
static st_value *weighted_rows(st_tape *t, st_value **x) {
    return st_value_weighted_rows(x[0], whole_numbers(t, 2, (int64_t[]){3, 4}, (int64_t[]){4, 0, 4, -1, 2, 1, 1, 1, 0, -1, 3, 4}, &columns),
                                  x[1]);
}
static st_value *expert_linear(st_tape *t, st_value **x) {
    return st_value_expert_linear(x[0], x[1], x[2],
                                  whole_numbers(t, 2, (int64_t[]){5, 2}, (int64_t[]){3, 0, 0, 2, -1, 2, 2, 2, 0, 3}, &experts));
}
/* Inputs are from -2 to 2, and points lie within the ball of radius 1.25. */
static st_value *near_origin(st_value *x) { return st_value_scale(x, 0.25); }
static st_value *poincare_add(st_tape *t, st_value **x) {
    return (void)t, st_value_poincare_add(near_origin(x[0]), near_origin(x[1]), -0.64);
}
static st_value *poincare_exp(st_tape *t, st_value **x) { return (void)t, st_value_poincare_exp(near_origin(x[0]), x[1], -0.64); }
static st_value *poincare_exp_little(st_tape *t, st_value **x) {
    return (void)t, st_value_poincare_exp(near_origin(x[0]), st_value_scale(x[1], 0.01), -0.64);
}
static st_value *poincare_exp_origin(st_tape *t, st_value **x) { return (void)t, st_value_poincare_exp(NULL, x[0], -0.64); }
static st_value *poincare_log(st_tape *t, st_value **x) {
    return (void)t, st_value_poincare_log(near_origin(x[0]), near_origin(x[1]), -0.64);
}
static st_value *poincare_log_origin(st_tape *t, st_value **x) { return (void)t, st_value_poincare_log(NULL, near_origin(x[0]), -0.64); }
static st_value *poincare_distance(st_tape *t, st_value **x) {
    return (void)t, st_value_poincare_distance(near_origin(x[0]), near_origin(x[1]), -0.64);
}
static st_value *poincare_linear(st_tape *t, st_value **x) {
    return (void)t, st_value_poincare_linear(near_origin(x[0]), x[1], near_origin(x[2]), -0.64);
}
static st_value *ranking_loss(st_tape *t, st_value **x) {
    static const int64_t starts[] = {0, 5, 6, 10}, positives[] = {2, 0, 1}, rows[] = {0, 3, 5, 1, 2, 4, 5, 0, 4, 3};
    const st_ranking_lists lists = {.struct_size = sizeof lists, .count = 3, .starts = starts, .positives = positives, .rows = rows};
    return st_value_ranking_loss(t, near_origin(x[0]), -0.64, &lists);
}

static st_status own_cube(void *user, int32_t count, const st_tensor *const *inputs, st_tensor *output) {
    (void)user;
    (void)count;
    for (int64_t i = 0; i < st_tensor_count(output); i++)
        if (st_tensor_dtype(output) == ST_F32) {
            const float x = st_tensor_data(inputs[0])[i];
            st_tensor_data(output)[i] = x * x * x;
        } else {
            const double x = ((double *)st_tensor_elements(inputs[0]))[i];
            ((double *)st_tensor_elements(output))[i] = x * x * x;
        }
    return ST_OK;
}

static st_status back_cube(void *user, int32_t count, const st_tensor *const *inputs, const st_tensor *output, const st_tensor *gradient,
                           st_tensor *const *gradients) {
    (void)user;
    (void)count;
    (void)output;
    for (int64_t i = 0; i < st_tensor_count(output); i++)
        if (st_tensor_dtype(output) == ST_F32) {
            const float x = st_tensor_data(inputs[0])[i];
            st_tensor_data(gradients[0])[i] += 3 * x * x * st_tensor_data(gradient)[i];
        } else {
            const double x = ((double *)st_tensor_elements(inputs[0]))[i];
            ((double *)st_tensor_elements(gradients[0]))[i] += 3 * x * x * ((double *)st_tensor_elements(gradient))[i];
        }
    return ST_OK;
}

static st_value *record_cube(void *user, int32_t count, st_value *const *inputs, st_value *output, st_value *gradient, int32_t input) {
    (void)user, (void)count, (void)output;
    return st_value_multiply(gradient, st_value_scale(st_value_multiply(inputs[input], inputs[input]), 3));
}

static st_value *apply(st_tape *t, st_value **x) {
    static const st_apply own = {
        .struct_size = sizeof own, .name = "cube", .forward = own_cube, .backward = back_cube, .record_backward = record_cube};
    (void)t;
    return st_value_apply(&own, 1, x, 0, 2, (int64_t[]){3, 4});
}

static st_value *expand(st_tape *t, st_value **x) { return (void)t, st_value_expand(x[0], 4, (int64_t[]){2, -1, 5, 4}); }
static st_value *flip(st_tape *t, st_value **x) { return (void)t, st_value_flip(x[0], 2, (int32_t[]){0, -1}); }
static st_value *diagonal(st_tape *t, st_value **x) { return (void)t, st_value_diagonal(st_value_flip(x[0], 1, (int32_t[]){2}), -1, 2, 0); }
static st_value *unfold(st_tape *t, st_value **x) { return (void)t, st_value_unfold(x[0], 1, 3, 2); }
static st_value *as_strided(st_tape *t, st_value **x) {
    const st_view view = {.struct_size = sizeof view, .dimensions = 2, .base = 5, .extents = {3, 4}, .strides = {-2, 1}};
    return (void)t, st_value_as_strided(st_value_flip(st_value_scale(x[0], 2), 1, (int32_t[]){0}), &view);
}
static st_value *reinterpret(st_tape *t, st_value **x) {
    st_dtype real;
    (void)t;
    st_value_view(x[0], &real, NULL, NULL);
    st_value *numbers = st_value_reinterpret(st_value_scale(x[0], 2), real == ST_F32 ? ST_C64 : ST_C128);
    return st_value_reinterpret(st_value_expand(st_value_flip(numbers, 1, (int32_t[]){1}), 3, (int64_t[]){2, 3, 4}), real);
}

static const operation operations[] = {
    {"add", add, {{3, 2, 3, 4}, {2, 3, 1}}, 2, 0},
    {"add numbers", add, {{0}, {2, 3, 5}}, 2, 0},
    {"subtract", subtract, {{2, 1, 4}, {2, 3, 4}}, 2, 0},
    {"multiply", multiply, {{4, 2, 1, 3, 1}, {3, 2, 1, 5}}, 2, 0},
    {"multiply self", multiply_self, {{2, 3, 4}}, 1, 0},
    {"divide", divide, {{2, 3, 4}, {1, 4}}, 2, 1},
    {"maximum", maximum, {{2, 3, 4}, {2, 3, 4}}, 2, 0},
    {"minimum", minimum, {{2, 3, 4}, {1, 4}}, 2, 0},
    {"pow", raise, {{2, 30, 10}, {2, 30, 1}}, 2, 1},
    {"pow of a number", raise_one, {{1, 700}}, 1, 0},
    {"pow by a number", cube, {{1, 700}}, 1, 0},
    {"less", less, {{2, 3, 4}, {1, 4}}, 2, 0},
    {"less_equal", less_equal, {{2, 3, 4}, {1, 4}}, 2, 0},
    {"equal", equal, {{2, 3, 4}, {1, 4}}, 2, 0},
    {"where", where, {{2, 3, 4}, {1, 4}}, 2, 0},
    {"scale", scale, {{1, 70}}, 1, 0},
    {"exp", exponential, {{1, 70}}, 1, 0},
    {"log", logarithm, {{1, 70}}, 1, 1},
    {"sqrt", root, {{1, 70}}, 1, 1},
    {"tanh", hyperbolic, {{1, 70}}, 1, 0},
    {"sigmoid", logistic, {{1, 70}}, 1, 0},
    {"relu", rectified, {{1, 70}}, 1, 0},
    {"piecewise_linear", marked, {{1, 70}}, 1, 0},
    {"gelu", gelu, {{1, 70}}, 1, 0},
    {"gelu_tanh", gelu_tanh, {{1, 70}}, 1, 0},
    {"silu", silu, {{1, 70}}, 1, 0},
    {"sin", sine, {{1, 700}}, 1, 0},
    {"cos", cosine, {{1, 700}}, 1, 0},
    {"abs", absolute, {{1, 70}}, 1, 0},
    {"clamp", clamp, {{1, 70}}, 1, 0},
    {"map", map, {{2, 3, 4}, {2, 3, 1}}, 2, 0},
    {"scan and reduce", scan_and_reduce, {{3, 2, 3, 2}, {3, 2, 3, 1}}, 2, 0},
    {"transforms", transforms, {{2, 3, 5}}, 1, 0},
    {"sort, take and put", sort_take_and_put, {{2, 5, 5}}, 1, 0},
    {"reshape", reshape, {{3, 2, 3, 4}}, 1, 0},
    {"permute", permute, {{3, 9, 3, 17}}, 1, 0},
    {"permute more", permute_more, {{4, 2, 3, 4, 5}}, 1, 0},
    {"slice", slice, {{3, 2, 4, 3}}, 1, 0},
    {"expand", expand, {{3, 3, 1, 4}}, 1, 0},
    {"flip", flip, {{3, 2, 3, 4}}, 1, 0},
    {"diagonal", diagonal, {{3, 4, 2, 5}}, 1, 0},
    {"unfold", unfold, {{2, 2, 8}}, 1, 0},
    {"as_strided", as_strided, {{2, 3, 4}}, 1, 0},
    {"reinterpret", reinterpret, {{3, 3, 4, 2}}, 1, 0},
    {"every", every, {{4, 2, 3, 7, 2}}, 1, 0},
    {"concatenate", concatenate, {{2, 2, 1}, {2, 2, 3}, {2, 2, 0}, {2, 2, 2}, {2, 2, 1}}, 5, 0},
    {"rows", rows, {{2, 5, 3}}, 1, 0},
    {"sum", sum, {{3, 2, 5, 3}}, 1, 0},
    {"sum of all", sum_all, {{3, 2, 5, 3}}, 1, 0},
    {"mean", mean, {{3, 2, 5, 33}}, 1, 0},
    {"max", largest, {{3, 4, 5, 3}}, 1, 0},
    {"argmax", largest_rows, {{2, 5, 3}}, 1, 0},
    {"matmul", matmul, {{2, 7, 5}, {2, 5, 9}}, 2, 0},
    {"matmul of stacks", matmul, {{3, 4, 2, 5}, {3, 4, 5, 3}}, 2, 0},
    {"matmul by one", matmul, {{3, 4, 2, 5}, {2, 5, 3}}, 2, 0},
    {"matmul of one", matmul, {{2, 2, 5}, {3, 4, 5, 3}}, 2, 0},
    {"matmul_turned a", transposed_a, {{3, 2, 5, 7}, {3, 2, 5, 4}}, 2, 0},
    {"matmul_turned a of one", transposed_a, {{2, 5, 7}, {3, 2, 5, 4}}, 2, 0},
    {"matmul_turned b", transposed_b, {{3, 2, 7, 5}, {3, 2, 4, 5}}, 2, 0},
    {"matmul_turned b of one", transposed_b, {{3, 2, 7, 5}, {2, 4, 5}}, 2, 0},
    {"matmul_turned both", transposed_both, {{3, 2, 5, 7}, {3, 2, 4, 5}}, 2, 0},
    {"gated_linear", gated_linear, {{2, 3, 4}, {2, 5, 4}, {2, 5, 4}}, 3, 0},
    {"linear", linear, {{3, 2, 3, 4}, {2, 5, 4}, {1, 5}}, 3, 0},
    {"conv2d", conv2d, {{4, 9, 2, 6, 5}, {4, 3, 2, 3, 2}, {1, 3}}, 3, 0},
    {"conv2d in groups", grouped, {{4, 2, 4, 4, 3}, {4, 6, 2, 3, 2}, {1, 6}}, 3, 0},
    {"conv2d, depthwise", depthwise, {{4, 2, 17, 3, 2}, {4, 17, 1, 3, 2}, {1, 17}}, 3, 0},
    {"conv_transpose2d in groups", grouped_transpose, {{4, 2, 4, 3, 2}, {4, 4, 3, 3, 2}, {1, 6}}, 3, 0},
    {"conv_transpose2d", conv_transpose2d, {{4, 9, 2, 3, 2}, {4, 2, 3, 4, 2}, {1, 3}}, 3, 0},
    {"conv_transpose2d, stride 1", conv_transpose2d_by_one, {{4, 2, 2, 4, 5}, {4, 2, 3, 3, 3}}, 2, 0},
    {"recurrent", recurrent, {{3, 4, 2, 3}, {2, 3, 3}, {1, 3}, {2, 2, 3}}, 4, 0},
    {"recurrent, relu", recurrent_relu, {{3, 4, 2, 3}, {2, 3, 3}, {1, 3}, {2, 2, 3}}, 4, 0},
    {"recurrent, LSTM", lstm, {{3, 4, 2, 12}, {2, 12, 3}, {1, 12}, {2, 2, 6}}, 4, 0},
    {"recurrent, LSTM turned", lstm_transposed, {{3, 4, 2, 12}, {2, 12, 3}, {2, 2, 6}}, 3, 0},
    {"recurrent, GRU", gru, {{3, 4, 2, 9}, {2, 9, 3}, {1, 9}, {2, 2, 3}}, 4, 0},
    {"max_pool2d_padded", padded_pool, {{4, 2, 2, 7, 6}}, 1, 0},
    {"max_pool2d", max_pool2d, {{4, 2, 2, 7, 6}}, 1, 0},
    {"attention", attention, {{3, 2, 3, 8}, {3, 2, 5, 8}, {3, 2, 5, 8}}, 3, 0},
    {"attention, causal", causal_attention, {{3, 1, 3, 6}, {3, 1, 5, 6}, {3, 1, 5, 6}}, 3, 0},
    {"scaled_attention", grouped_attention, {{4, 2, 4, 3, 2}, {4, 2, 2, 5, 2}, {4, 2, 2, 5, 3}}, 3, 0},
    {"attention to itself", self_attention, {{3, 1, 70, 3}}, 1, 0},
    {"softmax", softmax, {{2, 3, 21}}, 1, 0},
    {"softmax along columns", softmax_along, {{3, 2, 3, 17}}, 1, 0},
    {"softmax along a transposed axis", softmax_along, {{3, 2, 3, 4}}, 1, 0},
    {"log_softmax", log_softmax, {{2, 3, 21}}, 1, 0},
    {"layer_norm", layer_norm, {{3, 3, 5, 21}, {1, 21}, {1, 21}}, 3, 0},
    {"rms_norm", rms_norm, {{2, 11, 21}, {1, 21}}, 2, 0},
    {"batch_norm", batch_norm, {{4, 4, 3, 2, 2}, {1, 3}, {1, 3}}, 3, 0},
    {"dropout", dropout, {{2, 9, 9}}, 1, 0},
    {"dropout_with", dropout_with, {{2, 9, 9}}, 1, 0},
    {"cross_entropy", cross_entropy, {{2, 5, 7}}, 1, 0},
    {"binary_cross_entropy", binary_cross_entropy, {{2, 5, 7}}, 1, 0},
    {"binary_cross_entropy of probabilities", likelihood, {{2, 5, 7}}, 1, 1},
    {"mean_squared_error", mean_squared_error, {{2, 5, 7}, {2, 5, 7}}, 2, 0},
    {"apply", apply, {{2, 3, 4}}, 1, 0},
    {"gather", gather, {{2, 3, 5}}, 1, 0},
    {"select_along", select_along, {{3, 2, 5, 3}}, 1, 0},
    {"select", select_window, {{3, 2, 3, 9}}, 1, 0},
    {"topk", topk, {{2, 3, 9}, {2, 3, 9}}, 2, 0},
    {"soft_topk", soft_topk, {{2, 5, 21}}, 1, 0},
    {"soft_topk, sparsemax", sparsemax, {{2, 5, 21}}, 1, 0},
    {"linear_topk", linear_topk, {{3, 2, 3, 5}, {2, 40, 5}, {1, 40}}, 3, 0},
    {"weighted_rows", weighted_rows, {{2, 5, 67}, {2, 3, 4}}, 2, 0},
    {"expert_linear", expert_linear, {{2, 5, 7}, {3, 4, 3, 7}, {2, 4, 3}}, 3, 0},
    {"poincare_add", poincare_add, {{3, 2, 3, 3}, {3, 2, 3, 3}}, 2, 0},
    {"poincare_add, one to all", poincare_add, {{2, 5, 3}, {1, 3}}, 2, 0},
    {"poincare_exp", poincare_exp, {{2, 5, 3}, {2, 5, 3}}, 2, 0},
    {"poincare_exp, short ways", poincare_exp_little, {{2, 5, 3}, {2, 5, 3}}, 2, 0},
    {"poincare_exp, from the origin", poincare_exp_origin, {{2, 5, 3}}, 1, 0},
    {"poincare_log", poincare_log, {{2, 5, 3}, {2, 5, 3}}, 2, 0},
    {"poincare_log, from one", poincare_log, {{1, 3}, {2, 5, 3}}, 2, 0},
    {"poincare_log, from the origin", poincare_log_origin, {{2, 5, 3}}, 1, 0},
    {"poincare_distance", poincare_distance, {{2, 5, 3}, {2, 5, 3}}, 2, 0},
    {"poincare_linear", poincare_linear, {{2, 5, 3}, {2, 4, 3}, {1, 4}}, 3, 0},
    {"ranking_loss", ranking_loss, {{2, 6, 3}}, 1, 0},
    {"expert_linear, a row for each", expert_linear, {{3, 5, 2, 7}, {3, 4, 3, 7}, {2, 4, 3}}, 3, 0},
    {"binary_cross_entropy by its targets", soft_labels, {{2, 5, 7}, {2, 5, 7}}, 2, 0},
    {"binary_cross_entropy of probabilities by its targets", soft_likelihood, {{2, 5, 7}, {2, 5, 7}}, 2, 0},
    {"max_pool2d of fours", fours, {{4, 2, 2, 6, 4}}, 1, 0},
    {"batch_norm by running statistics", running_norm, {{4, 4, 3, 2, 2}, {1, 3}, {1, 3}}, 3, 0},
};
