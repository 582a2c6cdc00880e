/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* test_fused.c - the row kernels, dropout and the optimizer steps, against the CPU's fused kernels. */
#include <math.h>
#include <string.h>

#include "autograd/real_kernels.h"
#include "primitives/gpu/accel_queue.h"
#include "twins.h"

static const int64_t shapes[][2] = {{3, 1}, {70, 45}, {3, 300}, {2, 1300}};
enum { SHAPES = sizeof shapes / sizeof shapes[0] };

static const st_real_kernels *host(void) { return st_real_kernels_for(cpu->isa, ST_F32); }
static float *floats(twin x) { return (float *)(void *)x.memory; }

static void compare_softmax(const int64_t shape[2], int logs) {
    const twin x = random_twin(ST_F32, -9, 9, 2, shape), y = random_twin(ST_F32, 0, 1, 2, shape);
    const twin dy = random_twin(ST_F32, -1, 1, 2, shape), dx = random_twin(ST_F32, -1, 1, 2, shape);
    host()->softmax((size_t)shape[0], (size_t)shape[1], x.memory, y.memory, logs);
    host()->softmax_back((size_t)shape[0], (size_t)shape[1], y.memory, dy.memory, dx.memory, 1, logs);
    OK(st_accel_rows(gpu, &(st_accel_rows_call){.kind = ST_ROWS_SOFTMAX + logs, .inputs = {&x.array}, .outputs = {&y.array}}));
    OK(st_accel_rows(gpu, &(st_accel_rows_call){
                              .kind = ST_ROWS_SOFTMAX_BACK + logs, .inputs = {&y.array, &dy.array}, .outputs = {&dx.array}, .add = 1}));
    expect_same("softmax", y, 1e-5, 1e-6 / (1 + (double)shape[1] / 1024));
    expect_same("its gradient", dx, 1e-5, 1e-5);
}

static void test_softmax(void **state) {
    (void)state;
    for (int i = 0; i < 2 * SHAPES; i++) compare_softmax(shapes[i / 2], i % 2);
}

static void test_softmax_with_special_values(void **state) {
    (void)state;
    const twin x = twin_of(ST_F32, (float[]){1e30f, -1e30f, 0, -INFINITY, 5, -INFINITY, 1, NAN, 2}, SHAPE(3, 3));
    const twin y = twin_of(ST_F32, (float[]){1, 0, 0, 0, 1, 0, NAN, NAN, NAN}, SHAPE(3, 3));
    OK(st_accel_rows(gpu, &(st_accel_rows_call){.kind = ST_ROWS_SOFTMAX, .inputs = {&x.array}, .outputs = {&x.array}}));
    memcpy(x.memory, y.memory, 9 * sizeof(float));
    expect_same("softmax", x, 1e-6, 0);
}

static void compare_cross_entropy(const int64_t shape[2]) {
    const int64_t rows = shape[0], columns = shape[1];
    const twin x = random_twin(ST_F32, -9, 9, 2, shape), dx = random_twin(ST_F32, 0, 1, 2, shape);
    const twin labels = random_twin(ST_I64, -3, (double)columns, SHAPE(rows, 1)), dloss = random_twin(ST_F32, 3, 3, SHAPE(1));
    const twin losses = random_twin(ST_F32, 0, 1, SHAPE(rows, 1)), sums = random_twin(ST_F32, 0, 1, SHAPE(rows, 1));
    const twin maxima = random_twin(ST_F32, 0, 1, SHAPE(rows, 1));
    host()->softmax((size_t)rows, (size_t)columns, x.memory, dx.memory, 1);
    for (int64_t row = 0; row < rows; row++) {
        const int64_t label = ((const int64_t *)(const void *)labels.memory)[row];
        float *line = floats(dx) + row * columns;
        floats(losses)[row] = label < 0 ? 0 : -line[label];
        for (int64_t j = 0; j < columns; j++) line[j] = label < 0 ? 0 : (expf(line[j]) - (float)(j == label)) * 1.5f;
    }
    st_accel_rows_call forward = {
        .kind = ST_ROWS_CROSS_ENTROPY, .inputs = {&x.array, &labels.array}, .outputs = {&losses.array, &maxima.array, &sums.array}};
    OK(st_accel_rows(gpu, &forward));
    OK(st_accel_rows(gpu, &(st_accel_rows_call){.kind = ST_ROWS_CROSS_ENTROPY_BACK,
                                                .outputs = {&dx.array},
                                                .number = 0.5,
                                                .inputs = {&x.array, &labels.array, &maxima.array, &dloss.array, &sums.array}}));
    expect_same("losses", losses, 1e-5, 1e-6);
    expect_same("their gradient", dx, 1e-5, 2e-6);

    const twin too_large = twin_of(ST_I64, &columns, SHAPE(1));
    forward.inputs[1] = &too_large.array;
    OK(st_accel_rows(gpu, &forward));
    assert_int_equal(st_accel_finish(gpu), ST_E_RANGE);
}

static void test_cross_entropy(void **state) {
    (void)state;
    for (int i = 0; i < SHAPES; i++) compare_cross_entropy(shapes[i]);
}

static void compare_norm(const int64_t shape[2], int is_centered) {
    const size_t rows = (size_t)shape[0], columns = (size_t)shape[1];
    const twin x = random_twin(ST_F32, -1, 5, 2, shape), y = random_twin(ST_F32, 0, 1, 2, shape);
    const twin dy = random_twin(ST_F32, -1, 1, 2, shape), dx = random_twin(ST_F32, 0, 1, 2, shape);
    const twin weight = random_twin(ST_F32, -2, 2, SHAPE(shape[1])), bias = random_twin(ST_F32, -2, 2, SHAPE(shape[1]));
    const twin means = random_twin(ST_F32, 0, 0, SHAPE(shape[0], 1)), scales = random_twin(ST_F32, 0, 1, SHAPE(shape[0], 1));
    st_row_statistics *statistics = test_malloc(rows * sizeof *statistics);
    host()->norm(rows, columns, is_centered, 1e-2, x.memory, weight.memory, bias.memory, y.memory, statistics);
    host()->norm_back(rows, columns, is_centered, x.memory, weight.memory, statistics, dy.memory, dx.memory, 0, NULL, NULL);
    for (size_t row = 0; row < rows; row++) floats(scales)[row] = (float)(8 * statistics[row].scale * statistics[row].prescale);
    test_free(statistics);
    OK(st_accel_rows(gpu, &(st_accel_rows_call){.kind = ST_ROWS_NORM,
                                                .inputs = {&x.array, &weight.array, &bias.array},
                                                .outputs = {&y.array, &means.array, &scales.array},
                                                .number = 1e-2,
                                                .is_rms = !is_centered}));
    OK(st_accel_rows(gpu, &(st_accel_rows_call){.kind = ST_ROWS_NORM_BACK,
                                                .outputs = {&dx.array},
                                                .is_rms = !is_centered,
                                                .inputs = {&x.array, &weight.array, &means.array, &scales.array, &dy.array}}));
    expect_same("norm", y, 1e-5, 1e-6);
    expect_same("scales", scales, 1e-5, 0);
    expect_same("its gradient", dx, 1e-5, 1e-6);
}

static void test_norms(void **state) {
    (void)state;
    for (int i = 2; i < 2 * SHAPES; i++) compare_norm(shapes[i / 2], i % 2);
}

/* Rows that no workgroup holds in its registers: the longest that is not cut into pieces, and one whose last piece has one column. */
static void test_long_rows(void **state) {
    (void)state;
    for (int is_cut = 0; is_cut < 2; is_cut++) {
        const int64_t shape[2] = {3, 8192 + is_cut};
        const st_accel_counts before = counts_now();
        compare_softmax(shape, 0);
        assert_int_equal(counts_now().dispatches - before.dispatches, 2 + is_cut);
        compare_softmax(shape, 1);
        compare_cross_entropy(shape);
        compare_norm(shape, is_cut);
    }
}

/* Whole pieces are masked, or vanish beside another one's maximum. A NaN in such a piece still reaches all of its row. */
static void test_pieces_with_special_values(void **state) {
    (void)state;
    enum { ROWS = 4, COLUMNS = 9000, COUNT = ROWS * COLUMNS };
    static float elements[ROWS][COLUMNS];
    for (int i = 0; i < COUNT; i++) elements[i / COLUMNS][i % COLUMNS] = i < COLUMNS ? -INFINITY : -3e38f;
    elements[0][5000] = 5;
    elements[1][5000] = elements[2][5000] = 3e38f;
    elements[2][COLUMNS - 1] = NAN;
    elements[3][0] = INFINITY;
    const twin x = twin_of(ST_F32, elements, SHAPE(ROWS, COLUMNS));
    OK(st_accel_rows(gpu, &(st_accel_rows_call){.kind = ST_ROWS_SOFTMAX, .inputs = {&x.array}, .outputs = {&x.array}}));
    for (int i = 0; i < COUNT; i++) floats(x)[i] = i < 2 * COLUMNS ? (float)(i % COLUMNS == 5000) : NAN;
    expect_same("softmax", x, 1e-6, 0);
}

/* Rows on two axes, whose columns are not adjacent, are added to the output. */
static void test_pieces_of_strided_rows(void **state) {
    (void)state;
    enum { ROWS = 6, COLUMNS = 8500 };
    static float row[COLUMNS], expected[COLUMNS];
    const twin x = random_twin(ST_F32, -3, 3, SHAPE(COLUMNS, 3, 2)), y = random_twin(ST_F32, 0, 1, SHAPE(2, 3, COLUMNS));
    const twin turned = strided(x, 0, SHAPE(2, 3, COLUMNS), SHAPE(1, 2, ROWS));
    for (int64_t first = 0; first < y.count; first += COLUMNS) {
        for (int i = 0; i < COLUMNS; i++) row[i] = *element_at(turned, SHAPE(2, 3, COLUMNS), first + i);
        host()->softmax(1, COLUMNS, row, expected, 1);
        for (int i = 0; i < COLUMNS; i++) floats(y)[first + i] += expected[i];
    }
    OK(st_accel_rows(gpu, &(st_accel_rows_call){.kind = ST_ROWS_LOG_SOFTMAX, .inputs = {&turned.array}, .outputs = {&y.array}, .add = 1}));
    expect_same("log softmax", y, 1e-5, 1e-6);
}

/* Rows that repeat one element fit in any binding, whereas their partial results do not. */
static void test_partials_beyond_one_binding(void **state) {
    (void)state;
    enum { ROWS = 2, COLUMNS = 8193 };
    const twin x = strided(random_twin(ST_F32, -3, 3, SHAPE(ROWS)), 0, SHAPE(ROWS, COLUMNS), SHAPE(1, 0));
    const twin labels = random_twin(ST_I64, 0, COLUMNS, SHAPE(ROWS, 1)), losses = random_twin(ST_F32, 0, 1, SHAPE(ROWS, 1));
    const twin maxima = random_twin(ST_F32, 0, 1, SHAPE(ROWS, 1)), sums = random_twin(ST_F32, 0, 1, SHAPE(ROWS, 1));
    gpu->binding_bytes = 512; /* free_twins restores it */
    const uint64_t before = counts_now().dispatches;
    OK(st_accel_rows(gpu, &(st_accel_rows_call){.kind = ST_ROWS_CROSS_ENTROPY,
                                                .inputs = {&x.array, &labels.array},
                                                .outputs = {&losses.array, &maxima.array, &sums.array}}));
    assert_int_equal(counts_now().dispatches - before, 2 * ROWS);
    for (int row = 0; row < ROWS; row++) floats(losses)[row] = logf(COLUMNS);
    expect_same("losses", losses, 1e-6, 0);
}

/* A row has more pieces than a workgroup has threads, and its maximum is in the last one. */
static void test_more_pieces_than_threads(void **state) {
    (void)state;
    enum { COLUMNS = 256 * 2048 + 1 };
    static float row[COLUMNS];
    row[COLUMNS - 1] = 100;
    const twin x = twin_of(ST_F32, row, SHAPE(1, COLUMNS)), label = random_twin(ST_I64, 0, 9, SHAPE(1, 1));
    const twin loss = random_twin(ST_F32, 0, 1, SHAPE(1, 1));
    const twin maximum = random_twin(ST_F32, 0, 1, SHAPE(1, 1)), sum = random_twin(ST_F32, 0, 1, SHAPE(1, 1));
    OK(st_accel_rows(gpu, &(st_accel_rows_call){.kind = ST_ROWS_CROSS_ENTROPY,
                                                .inputs = {&x.array, &label.array},
                                                .outputs = {&loss.array, &maximum.array, &sum.array}}));
    floats(loss)[0] = 100;
    expect_same("loss", loss, 1e-6, 0);
}

static void test_dropout(void **state) {
    (void)state;
    const uint64_t start = 0xfedcba9876543210;
    const twin x = random_twin(ST_F32, 1, 2, SHAPE(50, 80)), out = random_twin(ST_F32, 0, 1, SHAPE(80, 50));
    const twin turned = strided(x, 0, SHAPE(80, 50), SHAPE(1, 80));
    for (int64_t i = 0; i < out.count; i++) {
        uint64_t bits = start + 0x9e3779b97f4a7c15 * (uint64_t)(i + 1);
        bits = (bits ^ bits >> 30) * 0xbf58476d1ce4e5b9;
        bits = (bits ^ bits >> 27) * 0x94d049bb133111eb;
        floats(out)[i] = (bits ^ bits >> 31) >> 32 >= 1u << 30 ? 1.25f * *element_at(turned, SHAPE(80, 50), i) : 0;
    }
    OK(st_accel_dropout(gpu, &turned.array, start, 1u << 30, 1.25, &out.array, 0));
    expect_same("dropout", out, 0, 0);
}

static void test_optimizers(void **state) {
    (void)state;
    enum { COUNT = 3500 };
    const twin w = random_twin(ST_F32, -1, 1, SHAPE(COUNT)), g = random_twin(ST_F32, -1, 1, SHAPE(COUNT));
    const twin m = random_twin(ST_F32, 0, 1, SHAPE(COUNT)), v = random_twin(ST_F32, 0, 1, SHAPE(COUNT));
    host()->adadelta(COUNT, 0.5, 0.9, 0.1, 1e-6, 0.01, w.memory, g.memory, m.memory, v.memory);
    OK(st_accel_update(gpu,
                       &(st_accel_update_call){ST_ACCEL_ADADELTA, {0.5, 0.01, 0.9, 1e-6, 0.1}, &w.array, &g.array, {&m.array, &v.array}}));
    host()->adam(COUNT, &(st_adam){0.1, 0.9, 0.99, 1e-8, 0.2, 0.01, 0.5, 0.25, 0.1, 0.01}, w.memory, g.memory, m.memory, v.memory);
    OK(st_accel_update(gpu,
                       &(st_accel_update_call){
                           ST_ACCEL_ADAM, {0.2, 0.01, 0.9, 0.99, 1e-8, 2, 0.98, 0.1, 0.01}, &w.array, &g.array, {&m.array, &v.array}}));
    host()->descend(COUNT, 0.1, 0, 0.01, 0, 0, w.memory, g.memory, NULL);
    OK(st_accel_update(gpu, &(st_accel_update_call){ST_ACCEL_SGD, {0.1, 0.01}, &w.array, &g.array, {NULL}}));
    for (int i = 0; i < 3; i++) {
        host()->descend(COUNT, 0.1, 0.8, 0.01, i == 2, i == 1, w.memory, g.memory, m.memory);
        OK(st_accel_update(gpu,
                           &(st_accel_update_call){ST_ACCEL_MOMENTUM, {0.1, 0.01, 0.8, i == 2, i == 1}, &w.array, &g.array, {&m.array}}));
    }
    expect_same("weights", w, 1e-5, 1e-6);
    expect_same("first state", m, 1e-5, 1e-6);
    expect_same("second state", v, 1e-5, 1e-6);
}

int main(void) {
    const struct CMUnitTest tests[] = {DEVICE_TEST(test_softmax),
                                       SMALL_BINDINGS(test_softmax),
                                       FEW_POSITIONS(test_softmax, 1300),
                                       DEVICE_TEST(test_softmax_with_special_values),
                                       DEVICE_TEST(test_cross_entropy),
                                       SMALL_BINDINGS(test_cross_entropy),
                                       FEW_POSITIONS(test_cross_entropy, 1300),
                                       DEVICE_TEST(test_norms),
                                       SMALL_BINDINGS(test_norms),
                                       DEVICE_TEST(test_dropout),
                                       SMALL_BINDINGS(test_dropout),
                                       FEW_POSITIONS(test_dropout, 300),
                                       DEVICE_TEST(test_optimizers),
                                       SMALL_BINDINGS(test_optimizers),
                                       DEVICE_TEST(test_long_rows),
                                       DEVICE_TEST(test_pieces_with_special_values),
                                       DEVICE_TEST(test_pieces_of_strided_rows),
                                       DEVICE_TEST(test_partials_beyond_one_binding),
                                       DEVICE_TEST(test_more_pieces_than_threads)};
    return run_on_device(tests, sizeof tests / sizeof tests[0]);
}
