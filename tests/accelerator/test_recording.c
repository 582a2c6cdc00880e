/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* test_recording.c - recording.h and fingerprint.h, as a C program uses them. */
#include <string.h>

#include "spiraltorch/spiraltorch.h"
#include "twins.h"

enum { COUNT = 64 };

static const char *device(void) { return st_accel_info(gpu)->id; }

static void fill(st_value *value, double number) {
    OK(st_value_map_into(value, ST_MAP_COPY, 1, &(st_operand){.dtype = ST_F64, .real = number}, 0));
}

static st_value *filled(st_tape *tape, double number) {
    st_value *value = st_tape_space_on(tape, device(), ST_F32, SHAPE(1, COUNT));
    fill(value, number);
    OK(st_value_upload(value));
    return value;
}

static float *elements_of(const st_value *value) {
    const st_tensor *tensor;
    OK(st_value_read(value, &tensor));
    return st_tensor_elements(tensor);
}

static st_tape *new_tape(void) {
    st_tape *tape;
    OK(st_tape_create(context, NULL, &tape));
    return tape;
}

static void a_replay_reads_the_current_elements(void **state) {
    (void)state;
    st_tape *tape = new_tape();
    st_value *x = filled(tape, 1), *weight = filled(tape, 2);
    st_recording *recording;
    st_recording_info info = {.struct_size = sizeof info};
    OK(st_recording_begin(tape, device(), &recording));
    const st_value *y = st_value_scale(st_value_linear(x, weight, NULL), 0.5);
    OK(st_recording_end(recording, &info));
    assert_false(info.writes_older || info.has_dropout);
    assert_true(elements_of(y)[0] == COUNT);

    fill(weight, 6);
    OK(st_recording_replay(recording, 0));
    assert_true(elements_of(y)[0] == 3 * COUNT);

    elements_of(x)[0] = 11;
    st_value_changed(x);
    assert_int_equal(st_recording_replay(recording, 0), ST_E_STATE);
    OK(st_value_upload(x));
    OK(st_recording_replay(recording, 0));
    assert_true(elements_of(y)[0] == 3 * (COUNT + 10));

    st_tape_clear(tape);
    assert_int_equal(st_recording_replay(recording, 0), ST_E_STATE);
    st_recording_destroy(recording);
    st_tape_destroy(tape);
}

static void the_hash_tells_whether_the_work_is_the_same(void **state) {
    (void)state;
    st_tape *tape = new_tape();
    st_value *x = filled(tape, 0);
    st_recording_info infos[3];
    for (int i = 0; i < 3; i++) {
        st_recording *recording;
        infos[i].struct_size = sizeof infos[i];
        OK(st_recording_begin(tape, device(), &recording));
        fill(x, i < 2 ? 1 : 2);
        OK(st_recording_end(recording, &infos[i]));
        assert_true(infos[i].writes_older);
        st_recording_destroy(recording);
    }
    assert_true(infos[0].hash == infos[1].hash && infos[1].hash != infos[2].hash);
    st_tape_destroy(tape);
}

static void a_shift_gives_the_mask_of_a_later_draw(void **state) {
    (void)state;
    st_tape *tape = new_tape();
    st_value *x = filled(tape, 1);
    st_recording *recording;
    st_recording_info info = {.struct_size = sizeof info};
    st_tape_set_training(tape, 1);
    OK(st_recording_begin(tape, device(), &recording));
    const st_value *y = st_value_dropout_with(x, 0.5, 3);
    OK(st_recording_end(recording, &info));
    assert_true(info.has_dropout);
    const float *later = elements_of(st_value_dropout_with(x, 0.5, 7));
    assert_memory_not_equal(elements_of(y), later, COUNT * sizeof(float));
    OK(st_recording_replay(recording, 4));
    assert_memory_equal(elements_of(y), later, COUNT * sizeof(float));
    st_recording_destroy(recording);
    st_tape_destroy(tape);
}

static void misuse_is_reported(void **state) {
    (void)state;
    st_tape *tape = new_tape();
    st_value *x = filled(tape, 1);
    st_recording *recording, *second;
    assert_int_equal(st_recording_begin(tape, "cpu", &recording), ST_E_ARGUMENT);
    assert_int_equal(st_recording_begin(tape, device(), NULL), ST_E_ARGUMENT);
    assert_int_equal(st_recording_replay(NULL, 0), ST_E_ARGUMENT);
    assert_int_equal(st_value_upload(NULL), ST_E_ARGUMENT);
    st_recording_destroy(NULL);

    OK(st_recording_begin(tape, device(), &recording));
    assert_int_equal(st_recording_begin(tape, device(), &second), ST_E_STATE);
    assert_int_equal(st_recording_replay(recording, 0), ST_E_STATE);
    assert_int_equal(st_recording_end(recording, &(st_recording_info){0}), ST_E_ARGUMENT);
    assert_true(elements_of(st_value_scale(x, 2))[0] == 2);
    assert_int_equal(st_recording_end(recording, NULL), ST_E_UNSUPPORTED);
    assert_non_null(strstr(st_last_message(), "reads"));
    assert_int_equal(st_recording_end(recording, NULL), ST_E_ARGUMENT);
    assert_int_equal(st_recording_replay(recording, 0), ST_E_STATE);
    st_recording_destroy(recording);

    for (int i = 0; i < 2; i++) { /* destroying one that has not ended frees the thread for the next */
        OK(st_recording_begin(tape, device(), &recording));
        st_recording_destroy(recording);
    }
    st_tape_destroy(tape);
}

static void a_fingerprint_changes_with_writes_only(void **state) {
    (void)state;
    st_tape *tape = new_tape();
    st_value *x = filled(tape, 1);
    uint64_t first, after_read, after_write;
    OK(st_value_fingerprint(x, 1, &first));
    assert_true(elements_of(st_value_scale(x, 2))[0] == 2);
    OK(st_value_fingerprint(x, 1, &after_read));
    fill(x, 2);
    OK(st_value_fingerprint(x, 1, &after_write));
    assert_true(first == after_read && first != after_write);
    assert_int_equal(st_value_fingerprint(NULL, 0, &first), ST_E_ARGUMENT);
    st_tape_destroy(tape);
}

int main(void) {
    const struct CMUnitTest tests[] = {DEVICE_TEST(a_replay_reads_the_current_elements),
                                       DEVICE_TEST(the_hash_tells_whether_the_work_is_the_same),
                                       DEVICE_TEST(a_shift_gives_the_mask_of_a_later_draw), DEVICE_TEST(misuse_is_reported),
                                       DEVICE_TEST(a_fingerprint_changes_with_writes_only)};
    return run_on_device(tests, sizeof tests / sizeof tests[0]);
}
