/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* tensors.c - tensors of floats and of complex numbers, a linear model, and a solver. */
#include <stdio.h>

#include "show.h"

void show_tensor(const char *name, const st_tensor *tensor) {
    printf("%s: %lld x %lld\n", name, (long long)st_tensor_rows(tensor), (long long)st_tensor_cols(tensor));
    for (int64_t row = 0; row < st_tensor_rows(tensor); row++)
        show_float(" ", st_tensor_data(tensor) + row * st_tensor_row_stride(tensor), st_tensor_cols(tensor));
}

static float ramp(void *user, int64_t row, int64_t col) { return *(const float *)user * (float)(row * 3 + col); }

static void use_real(st_context *context) {
    float data[] = {1, 2, 3, 0, 4, 5, 6, 0}, half = 0.5f;
    st_tensor *view = NULL, *made = NULL, *out = NULL, *turned = NULL, *square = NULL, *row = NULL;
    double norm = 0, error = 0;
    MUST(st_tensor_view(context, 2, 3, 4, data, &view));
    MUST(st_tensor_from_function(context, 2, 3, ramp, &half, &made));
    MUST(st_tensor_create(context, 2, 3, &out));
    MUST(st_tensor_create(context, 3, 2, &turned));
    MUST(st_tensor_create(context, 2, 2, &square));
    MUST(st_tensor_create(context, 1, 3, &row));
    MUST(st_tensor_add(view, made, out));
    show_tensor("add", out);
    MUST(st_tensor_subtract(view, made, out));
    show_tensor("subtract", out);
    MUST(st_tensor_scale(view, 2, out));
    show_tensor("scale", out);
    MUST(st_tensor_add_scaled(view, made, 2, out));
    show_tensor("add scaled", out);
    MUST(st_tensor_sum_axis0(view, row));
    MUST(st_tensor_add_row(view, row, out));
    show_tensor("add the sum", out);
    MUST(st_tensor_transpose(made, turned));
    MUST(st_tensor_matmul(view, turned, square));
    show_tensor("product", square);
    MUST(st_tensor_squared_l2_norm(view, &norm));
    MUST(st_mean_squared_error(view, made, &error));
    show_double("norm, error", (double[]){norm, error}, 2);
    st_tensor_destroy(view);
    st_tensor_destroy(made);
    st_tensor_destroy(out);
    st_tensor_destroy(turned);
    st_tensor_destroy(square);
    st_tensor_destroy(row);
}

static void use_complex(st_context *context) {
    const float pairs[] = {1, 2, 3, 4, 5, 6, 7, 8};
    st_complex_tensor *a = NULL, *out = NULL;
    st_tensor *flat = NULL;
    MUST(st_complex_tensor_from_data(context, 2, 2, pairs, &a));
    MUST(st_complex_tensor_create(context, 2, 2, &out));
    MUST(st_complex_tensor_matmul(a, a, out));
    show_float("complex", st_complex_tensor_data(out), 2 * st_complex_tensor_rows(out) * st_complex_tensor_cols(out));
    MUST(st_complex_tensor_to_tensor(a, &flat));
    show_tensor("pairs", flat);
    st_tensor_destroy(flat);
    st_complex_tensor_destroy(a);
    st_complex_tensor_destroy(out);
}

static void use_model(st_context *context) {
    const float inputs[] = {0, 1, 2, 3}, targets[] = {1, 3, 5, 7};
    st_tensor *x = NULL, *y = NULL, *said = NULL;
    st_linear_model *model = NULL;
    MUST(st_tensor_from_data(context, 4, 1, inputs, &x));
    MUST(st_tensor_from_data(context, 4, 1, targets, &y));
    MUST(st_tensor_create(context, 4, 1, &said));
    MUST(st_linear_model_create(context, 1, 1, &model));
    for (int step = 0; step < 1000; step++) MUST(st_linear_model_train_batch(model, x, y, 0.1f));
    MUST(st_linear_model_forward(model, x, said));
    const double close = (double)st_tensor_data(said)[3] - 7, weight = (double)*st_tensor_data(st_linear_model_weights(model)) - 2,
                 bias = (double)*st_tensor_data(st_linear_model_bias(model)) - 1;
    show_one("learnt", close * close + weight * weight + bias * bias < 1e-6);
    st_linear_model_destroy(model);
    st_tensor_destroy(x);
    st_tensor_destroy(y);
    st_tensor_destroy(said);
}

static st_status diagonal(void *user, const double *from, double *to) {
    for (int i = 0; i < 3; i++) to[i] = ((const double *)user)[i] * from[i];
    return ST_OK;
}

void use_tensors(void) {
    double numbers[] = {1, 2, 4}, x[3] = {0};
    const double b[] = {1, 1, 1};
    st_context *context = NULL;
    st_conjugate_gradient *solver = NULL;
    st_solving solving = {.struct_size = sizeof solving};
    MUST(st_context_create(NULL, &context));
    use_real(context);
    use_complex(context);
    use_model(context);
    MUST(st_conjugate_gradient_create(context, 3, 1e-12, 100, &solver));
    MUST(st_conjugate_gradient_solve(solver, diagonal, NULL, numbers, b, x, &solving));
    show_double("solved", x, 3);
    show_one("in time", solving.iterations > 0 && solving.residual <= 1e-12);
    st_conjugate_gradient_destroy(solver);
    st_context_destroy(context);
}
