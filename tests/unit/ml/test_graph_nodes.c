/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* test_graph_nodes.c - what gradient checkpointing and the copies of `view` need to know of values, and st_value_redirect. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "spiraltorch/spiraltorch.h"

static int open_tape(void **state) {
    st_tape *tape;
    const st_status status = st_tape_create_shared(NULL, &tape);
    *state = tape;
    return status;
}

static int close_tape(void **state) {
    st_tape_destroy(*state);
    return 0;
}

static st_value *variable(st_tape *tape, float number) {
    void *element;
    st_value *x = st_tape_space(tape, ST_F32, 0, NULL, 1);
    assert_int_equal(st_value_view(x, NULL, &element, NULL), ST_OK);
    *(float *)element = number;
    return x;
}

static void release_all(int count, st_value *const *values) {
    for (int i = 0; i < count; i++) st_value_release(values[i]);
}

static st_node_info node_of(const st_value *value) {
    st_node_info info = {.struct_size = sizeof info};
    assert_int_equal(st_value_node(value, &info), ST_OK);
    return info;
}

static void test_a_node_is_described(void **state) {
    st_value *x = variable(*state, 3), *constant = st_tape_number(*state, 2), *y = st_value_multiply(x, constant);
    const st_node_info leaf = node_of(x), product = node_of(y);
    assert_true(leaf.operation == NULL && leaf.input_count == 0 && leaf.holders == 2 && leaf.hook_user == NULL);
    assert_true(product.operation != NULL && product.input_count == 2 && product.output == -1 && product.number > leaf.number);
    assert_ptr_equal(st_value_node_input(y, 0), x);
    for (int32_t input = -1; input < 3; input++) assert_true(input == 0 || st_value_node_input(y, input) == NULL);
    assert_null(st_value_node_input(NULL, 0));
    assert_int_equal(st_value_node(NULL, &(st_node_info){.struct_size = sizeof(st_node_info)}), ST_E_ARGUMENT);
    assert_int_equal(st_value_node(x, &(st_node_info){.struct_size = 0}), ST_E_ARGUMENT);
    release_all(3, (st_value *[]){x, constant, y});
}

typedef struct source {
    st_value *value;
    double gradient;
} source;

static st_status note_source(void *user, st_value *value, st_value *gradient) {
    source *found = user;
    assert_null(found->value);
    found->value = value;
    return st_value_number(gradient, &found->gradient);
}

static void test_a_redirected_gradient_reaches_the_original(void **state) {
    st_value *x = variable(*state, 3), *original = st_value_multiply(x, x), *start = st_tape_number(*state, 0);
    st_value *twin = st_value_multiply(x, x), *y = st_value_multiply(twin, twin), *row = st_value_reshape(twin, 1, (int64_t[]){1});
    assert_int_equal(st_value_redirect(original, twin), ST_E_ARGUMENT);
    assert_int_equal(st_value_redirect(twin, start), ST_E_ARGUMENT);
    assert_int_equal(st_value_redirect(row, original), ST_E_ARGUMENT);
    assert_int_equal(st_value_redirect(twin, NULL), ST_E_ARGUMENT);
    assert_int_equal(st_value_redirect(twin, original), ST_OK);
    assert_int_equal(node_of(x).holders, 3);

    source found = {.value = NULL};
    assert_int_equal(st_value_differentiate_since(y, start, note_source, &found), ST_OK);
    assert_ptr_equal(found.value, original);
    assert_true(found.gradient == 18);
    release_all(6, (st_value *[]){x, original, start, twin, y, row});
}

static void test_a_storage_counts_its_sharers_and_unchecked_writes(void **state) {
    st_storage_info before = {.struct_size = sizeof before}, after = before;
    st_value *x = variable(*state, 3);
    assert_int_equal(st_value_storage(x, &before), ST_OK);
    st_value *data = st_value_data(x);
    st_value_changed(data);
    assert_int_equal(st_value_lend(data), ST_OK);
    assert_int_equal(st_value_storage(x, &after), ST_OK);
    assert_true(before.sharers == 1 && after.sharers == 2 && !before.is_lent && after.is_lent);
    assert_true(after.version == before.version && after.written > before.written);
    release_all(2, (st_value *[]){x, data});
}

static st_node_reads reads_of(const st_value *value) {
    st_node_reads reads = {.struct_size = sizeof reads};
    assert_int_equal(st_value_node_reads(value, &reads), ST_OK);
    return reads;
}

static void test_a_node_tells_what_its_gradient_depends_on(void **state) {
    st_value *x = variable(*state, 3), *constant = st_tape_number(*state, 2), *product = st_value_multiply(x, constant);
    st_value *twice = st_value_scale(x, 2), *thrice = st_value_scale(x, 3), *power = st_value_exp(x), *copy = st_value_convert(x, ST_F32);
    assert_ptr_equal(st_value_node_operand(product, 1), constant);
    for (int32_t input = -2; input < 3; input++) assert_true(input == 1 || st_value_node_operand(product, input) == NULL);
    assert_ptr_equal(st_value_node_operand(power, -1), power);
    assert_true(st_value_node_operand(x, -1) == NULL && st_value_node_operand(NULL, 0) == NULL);

    assert_true(reads_of(twice).settings == reads_of(thrice).settings && reads_of(twice).settings != reads_of(power).settings);
    assert_true(reads_of(thrice).number_count == 2 && reads_of(thrice).numbers[0] == 3 && reads_of(product).number_count == 0);
    assert_true(reads_of(copy).passes_to == 0 && reads_of(twice).passes_to == -1 && reads_of(x).passes_to == -1);
    assert_int_equal(st_value_node_reads(NULL, &(st_node_reads){.struct_size = sizeof(st_node_reads)}), ST_E_ARGUMENT);
    assert_int_equal(st_value_node_reads(x, &(st_node_reads){.struct_size = 0}), ST_E_ARGUMENT);
    release_all(7, (st_value *[]){x, constant, product, twice, thrice, power, copy});
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_node_is_described),
        cmocka_unit_test(test_a_node_tells_what_its_gradient_depends_on),
        cmocka_unit_test(test_a_redirected_gradient_reaches_the_original),
        cmocka_unit_test(test_a_storage_counts_its_sharers_and_unchecked_writes),
    };
    return cmocka_run_group_tests(tests, open_tape, close_tape);
}
