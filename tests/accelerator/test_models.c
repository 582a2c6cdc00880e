/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* test_models.c - values and models of the C API on a GPU (value_devices.h), against the same on the CPU. */
#include <math.h>
#include <string.h>

#include "spiraltorch/spiraltorch.h"
#include "twins.h"

enum { ROWS = 3, POSITIONS = 4, WORDS = 7, STEPS = 4 };

static const char *device(void) { return st_accel_info(gpu)->id; }

static st_status forbid(void *user, const char *operation) {
    strncpy(user, operation, 31);
    return ST_E_UNSUPPORTED;
}

static st_value *filled(st_tape *tape, const char *where, st_dtype dtype, double number, int32_t axes, const int64_t *shape) {
    st_value *value = st_tape_space_on(tape, where, dtype, axes, shape);
    st_value_map_into(value, ST_MAP_COPY, 1, &(st_operand){.dtype = ST_F64, .real = number}, 0);
    return value;
}

/* Trains a small transformer, which is on places[i] in step i. Its tokens stay on the CPU. */
static void train(const char *const places[STEPS], double losses[STEPS]) {
    int64_t words[ROWS * POSITIONS] = {0, 1, 2, 3, 4, 5, 6, 0, 1, 1, 2, 5};
    char fallback[32] = "";
    st_tensor *tokens;
    st_tape *tape;
    st_model *model;
    st_optimiser *optimizer;
    st_optimiser_options options;
    st_optimiser_options_init(&options, ST_OPTIMISER_MOMENTUM);
    options.rate = 0.3;
    options.largest_norm = 0.5;
    OK(st_tensor_view_shaped(context, ST_I64, SHAPE(ROWS, POSITIONS), words, &tokens));
    OK(st_tape_create(context, NULL, &tape));
    OK(st_model_create(context, 1, &model));
    OK(st_optimiser_create(model, &options, &optimizer));
    st_tape_on_fallback(tape, forbid, fallback);
    for (int step = 0; step < STEPS; step++) {
        st_tape_clear(tape);
        OK(st_model_to(model, places[step]));
        st_value *labels = st_tape_input(tape, tokens), *x = st_layer_embedding(model, "words", labels, WORDS, 8);
        x = st_value_add(x, st_layer_attention(model, "attention", st_layer_norm(model, "norm", x), 2, 1));
        st_value *loss = st_value_cross_entropy(st_layer_linear(model, "out", st_value_gelu(x), WORDS), labels);
        OK(st_value_backward(loss));
        OK(st_optimiser_step(optimizer));
        OK(st_value_number(loss, &losses[step]));
        assert_string_equal(st_value_device(loss), places[step]);
    }
    st_tape_destroy(tape);
    st_optimiser_destroy(optimizer);
    st_model_destroy(model);
    st_tensor_destroy(tokens);
}

static void a_model_trains_as_on_the_cpu_and_moves_between_steps(void **state) {
    double found[STEPS], expected[STEPS];
    (void)state;
    train((const char *[]){"cpu", "cpu", "cpu", "cpu"}, expected);
    train((const char *[]){device(), "cpu", device(), device()}, found);
    for (int step = 0; step < STEPS; step++) assert_true(fabs(found[step] - expected[step]) < 1e-4 * expected[step]);
    assert_true(expected[STEPS - 1] < expected[0]);
    assert_int_equal(counts_now().used_bytes, 0);
}

static void reading_downloads_and_writing_uploads(void **state) {
    st_tape *tape;
    const st_tensor *tensor;
    st_device_counts before = {.struct_size = sizeof before}, after = before;
    void *elements;
    double sum;
    (void)state;
    OK(st_tape_create(context, NULL, &tape));
    st_value *x = st_value_scale(filled(tape, device(), ST_F32, 2, SHAPE(5)), 3);
    assert_int_equal(st_value_view(x, NULL, &elements, NULL), ST_E_DEVICE);
    OK(st_tape_counts(tape, device(), &before));
    for (int i = 0; i < 2; i++) OK(st_value_read(x, &tensor));
    OK(st_tape_counts(tape, device(), &after));
    assert_int_equal(after.waits - before.waits, 1);
    assert_true(st_tensor_data(tensor)[4] == 6);
    st_tensor_data(tensor)[0] = 100;
    st_value_changed(x);
    OK(st_value_number(st_value_sum(x, ST_ALL_AXES), &sum));
    assert_true(sum == 124);
    OK(st_tape_finish(tape, device()));
    st_tape_destroy(tape);
}

static void fallbacks_are_counted_or_forbidden(void **state) {
    st_tape *tape;
    st_device_counts counts = {.struct_size = sizeof counts};
    char fallback[32] = "";
    double sum;
    (void)state;
    OK(st_tape_create(context, NULL, &tape));
    st_value *x = filled(tape, device(), ST_F32, 2, SHAPE(2, 4)), *shares = st_value_soft_topk(x, 1, 1);
    OK(st_value_number(st_value_sum(shares, ST_ALL_AXES), &sum));
    OK(st_tape_counts(tape, device(), &counts));
    assert_true(fabs(sum - 2) < 1e-5 && counts.fallbacks == 1);
    assert_string_equal(st_value_device(shares), device());
    st_tape_on_fallback(tape, forbid, fallback);
    st_value_soft_topk(x, 1, 1);
    assert_int_equal(st_tape_status(tape), ST_E_UNSUPPORTED);
    assert_string_equal(fallback, "soft_topk");
    st_tape_destroy(tape);
}

static void mistakes_are_named(void **state) {
    st_tape *tape;
    st_model *model;
    st_value *weight;
    (void)state;
    OK(st_tape_create(context, NULL, &tape));
    st_value_add(filled(tape, device(), ST_F32, 1, SHAPE(2)), filled(tape, "cpu", ST_F32, 1, SHAPE(2)));
    assert_int_equal(st_tape_status(tape), ST_E_DEVICE);
    assert_non_null(strstr(st_last_message(), "add: the operands are on two devices"));
    st_tape_clear(tape);
    st_value_to(st_tape_number(tape, 1), "wgpu:99");
    assert_int_equal(st_tape_status(tape), ST_E_DEVICE);
    st_tape_clear(tape);

    OK(st_model_create(context, 1, &model));
    OK(st_model_add(model, "weight", NULL, SHAPE(3), &weight));
    OK(st_model_to(model, device()));
    assert_int_equal(st_value_backward(st_value_sum(st_value_sqrt(st_tape_use(tape, weight)), ST_ALL_AXES)), ST_E_RANGE);
    assert_non_null(strstr(st_last_message(), "it comes from sqrt"));
    st_tape_destroy(tape);
    st_model_destroy(model);
}

static void deliver(st_agent *sender, uint64_t id, st_agent *recipient) {
    char message[1024];
    int64_t size;
    OK(st_agent_write(sender, id, message, sizeof message, &size));
    OK(st_agent_read(recipient, message, size));
}

/* A step on the GPU takes a parameter from 0 to -1, and a neighbor that is still at 0 takes it halfway back. */
static void an_agent_reads_and_writes_parameters_on_the_gpu(void **state) {
    st_tape *tape;
    st_model *models[2];
    st_value *weights[2];
    st_agent *agents[2];
    st_optimiser *optimizer;
    st_optimiser_options plain;
    st_parameter_options zeros;
    double sum;
    (void)state;
    st_parameter_options_init(&zeros);
    zeros.initial = ST_INITIAL_ZEROS;
    for (int i = 0; i < 2; i++) {
        st_agent_options options;
        st_agent_options_init(&options, (uint64_t)i + 1);
        OK(st_model_create(context, 1, &models[i]));
        OK(st_model_add(models[i], "weight", &zeros, SHAPE(4), &weights[i]));
        OK(st_agent_create_for(models[i], &options, &agents[i]));
    }
    st_optimiser_options_init(&plain, ST_OPTIMISER_PLAIN);
    plain.rate = 1;
    OK(st_model_to(models[0], device()));
    OK(st_optimiser_create(models[0], &plain, &optimizer));
    OK(st_tape_create(context, NULL, &tape));
    OK(st_value_backward(st_value_sum(st_tape_use(tape, weights[0]), ST_ALL_AXES)));
    OK(st_optimiser_step(optimizer));
    st_tape_clear(tape);
    for (int i = 0; i < 2; i++) OK(st_agent_step(agents[i]));
    OK(st_agent_connect(agents[0], 2));
    for (int exchange = 0; exchange < 2; exchange++) { /* the first is a handshake */
        deliver(agents[0], 2, agents[1]);
        deliver(agents[1], 1, agents[0]);
    }
    OK(st_agent_step(agents[0]));
    OK(st_value_number(st_value_sum(st_tape_use(tape, weights[0]), ST_ALL_AXES), &sum));
    if (sum != -2) fail_msg("the sum is %g", sum);
    st_tape_destroy(tape);
    st_optimiser_destroy(optimizer);
    for (int i = 0; i < 2; i++) {
        st_agent_destroy(agents[i]);
        st_model_destroy(models[i]);
    }
}

int main(void) {
    const struct CMUnitTest tests[] = {
        DEVICE_TEST(a_model_trains_as_on_the_cpu_and_moves_between_steps),
        DEVICE_TEST(reading_downloads_and_writing_uploads),
        DEVICE_TEST(fallbacks_are_counted_or_forbidden),
        DEVICE_TEST(mistakes_are_named),
        DEVICE_TEST(an_agent_reads_and_writes_parameters_on_the_gpu),
    };
    return run_on_device(tests, sizeof tests / sizeof *tests);
}
