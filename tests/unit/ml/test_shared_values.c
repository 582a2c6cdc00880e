/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* test_shared_values.c - views against copies, the caller's memory, gradients that are written to, and changes in place. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "random_elements.h"
#include "spiraltorch/spiraltorch.h"

static st_tape *open_tape(int held) {
    st_tape_options options;
    st_tape *tape;
    st_tape_options_init(&options);
    options.held = options.any = held;
    assert_int_equal(st_tape_create(NULL, &options, &tape), ST_OK);
    return tape;
}

/* A variable with the elements 0, 1, 2 and so on. */
static st_value *count_up(st_tape *tape, int32_t axes, const int64_t *shape) {
    const st_tensor *tensor;
    st_value *x = st_tape_space(tape, 0, axes, shape, 1);
    assert_int_equal(st_value_read(x, &tensor), ST_OK);
    for (int64_t i = 0; i < st_tensor_count(tensor); i++) st_tensor_data(tensor)[i] = (float)i;
    return x;
}

static const float *read_floats(const st_value *value) {
    const st_tensor *tensor;
    if (st_value_read(value, &tensor) != ST_OK) fail_msg("%s", st_last_message());
    return st_tensor_data(tensor);
}

static void end(st_tape *tape, int count, st_value *const *held) {
    for (int i = 0; i < count; i++) st_value_release(held[i]);
    st_tape_destroy(tape);
}

static void assert_same(st_value *const *pair) {
    const st_tensor *first, *second;
    assert_int_equal(st_value_read(pair[0], &first), ST_OK);
    assert_int_equal(st_value_read(pair[1], &second), ST_OK);
    assert_int_equal(st_tensor_axes(first), st_tensor_axes(second));
    for (int32_t axis = 0; axis < st_tensor_axes(first); axis++)
        assert_int_equal(st_tensor_size(first, axis), st_tensor_size(second, axis));
    if (st_tensor_count(first) > 0)
        assert_memory_equal(st_tensor_data(first), st_tensor_data(second), (size_t)st_tensor_count(first) * sizeof(float));
}

/* One of the operations that name elements anew, drawn for a value of this shape; the shape becomes the result's. */
static void name_anew(st_random *random, int64_t shape[4], st_value **pair) {
    const int32_t axis = (int32_t)st_random_between(random, 0, 3);
    const int64_t first = st_random_between(random, 0, shape[axis]), last = st_random_between(random, first, shape[axis]);
    const int64_t step = st_random_between(random, 1, 3), kind = st_random_between(random, 0, 3);
    int32_t order[4] = {0, 1, 2, 3};
    int64_t flat[2] = {shape[0] * shape[1], shape[2] * shape[3]};
    for (int32_t i = 3; i > 0; i--) {
        const int32_t with = (int32_t)st_random_between(random, 0, i), there = order[i];
        order[i] = order[with];
        order[with] = there;
    }
    for (int i = 0; i < 2; i++) {
        st_value *x = pair[i];
        pair[i] = kind == 0   ? st_value_permute(x, 4, order)
                  : kind == 1 ? st_value_slice(x, axis, first, last)
                  : kind == 2 ? st_value_every(x, axis, step)
                              : st_value_reshape(st_value_reshape(x, 2, flat), 4, (int64_t[]){flat[1], 1, flat[0], 1});
    }
    pair[0] = st_value_scale(pair[0], 1); /* a contiguous copy, where the other stays a view */
    if (kind == 0) {
        int64_t old[4];
        memcpy(old, shape, sizeof old);
        for (int i = 0; i < 4; i++) shape[i] = old[order[i]];
    } else if (kind < 3) {
        shape[axis] = kind == 1 ? last - first : (shape[axis] + step - 1) / step;
    } else {
        memcpy(shape, (int64_t[]){flat[1], 1, flat[0], 1}, 4 * sizeof *shape);
    }
}

static void test_views_are_what_copies_are(void **state) {
    st_tape *tapes[2] = {open_tape(0), open_tape(0)};
    st_random random;
    (void)state;
    st_random_seed(&random, 3);
    for (int round = 0; round < 400; round++) {
        int64_t shape[4];
        st_value *x[2], *pair[2];
        for (int axis = 0; axis < 4; axis++) shape[axis] = st_random_between(&random, 1, 6);
        for (int i = 0; i < 2; i++) x[i] = pair[i] = count_up(tapes[i], 4, shape);
        for (int64_t steps = st_random_between(&random, 1, 5); steps > 0; steps--) name_anew(&random, shape, pair);
        assert_same(pair);
        for (int i = 0; i < 2; i++) {
            const st_tensor *gradient;
            assert_int_equal(st_value_backward(st_value_sum(st_value_multiply(pair[i], pair[i]), ST_ALL_AXES)), ST_OK);
            assert_int_equal(st_value_gradient(x[i], &gradient), ST_OK);
            pair[i] = gradient == NULL ? x[i] : st_tape_input(tapes[i], gradient);
        }
        assert_same(pair);
        for (int i = 0; i < 2; i++) st_tape_clear(tapes[i]);
    }
    for (int i = 0; i < 2; i++) st_tape_destroy(tapes[i]);
}

static void test_a_view_sees_what_is_written(void **state) {
    st_tape *tape = open_tape(1);
    st_view view;
    void *elements;
    (void)state;
    st_value *x = count_up(tape, 2, (int64_t[]){3, 4}), *middle = st_value_slice(x, 1, 1, 3), *doubled = st_value_scale(middle, 2);
    assert_true(read_floats(doubled)[5] == 20);
    assert_int_equal(st_value_view(middle, NULL, &elements, &view), ST_OK);
    assert_true(view.dimensions == 2 && view.extents[1] == 2 && view.strides[0] == 4 && view.strides[1] == 1);
    ((float *)elements)[2 * 4 + 1] = -1;
    st_value_changed(middle);
    assert_true(read_floats(x)[10] == -1 && read_floats(middle)[5] == -1 && read_floats(doubled)[5] == 20);
    assert_int_equal(st_value_lend(x), ST_OK); /* from now on nobody need say so */
    ((float *)elements)[0] = -2;
    assert_true(read_floats(middle)[0] == -2);
    st_value *squares = st_value_multiply(middle, middle), *sum = st_value_sum(squares, ST_ALL_AXES);
    st_value_changed(x);
    assert_int_equal(st_value_backward(sum), ST_E_STATE);
    st_tape_clear(tape);
    st_value *apart = st_value_share(middle);
    assert_true(!st_value_wants_gradient(apart) && read_floats(apart)[5] == -1);
    end(tape, 6, (st_value *[]){x, middle, doubled, squares, sum, apart});
}

static void count_release(void *user) { ++*(int *)user; }

static void test_the_callers_memory(void **state) {
    float memory[6] = {0, 1, 2, 3, 4, 5};
    int released = 0;
    st_view view;
    (void)state;
    for (int held = 0; held < 2; held++) {
        st_tape *tape = open_tape(held);
        st_view_init(&view, 2, (int64_t[]){3, 2});
        memcpy(view.strides, (int64_t[]){1, 3}, 2 * sizeof(int64_t)); /* column after column */
        released = 0;
        st_value *x = st_tape_borrow(tape, ST_F32, memory, &view, count_release, &released), *y = st_value_scale(x, 1);
        assert_true(read_floats(y)[1] == 3);
        memory[3] = 7;
        assert_true(read_floats(x)[1] == 7);
        memory[3] = 3;
        view.extents[0] = -1;
        int refused = 0;
        assert_non_null(st_tape_borrow(tape, ST_F32, memory, &view, count_release, &refused));
        assert_true(refused == 1 && released == 0 && st_tape_status(tape) == ST_E_ARGUMENT);
        st_tape_clear(tape);
        if (held) st_value_release(x);
        assert_int_equal(released, 1);
        if (held) st_value_release(y);
        st_tape_destroy(tape);
        assert_int_equal(released, 1);
    }
}

static void test_a_gradient_is_written_to(void **state) {
    st_tape *tape = open_tape(1);
    const st_tensor *gradient;
    (void)state;
    st_value *x = count_up(tape, 1, (int64_t[]){3}), *shared, *again;
    assert_true(st_value_share_gradient(x, &shared) == ST_OK && shared == NULL);
    for (int round = 0; round < 2; round++) {
        st_value *sum = st_value_sum(x, ST_ALL_AXES);
        assert_int_equal(st_value_backward(sum), ST_OK);
        st_value_release(sum);
        if (round == 0) assert_int_equal(st_value_share_gradient(x, &shared), ST_OK);
    }
    assert_true(read_floats(shared)[2] == 2); /* the second was added there */
    ((float *)(uintptr_t)read_floats(shared))[2] = 5;
    assert_int_equal(st_value_gradient(x, &gradient), ST_OK);
    assert_true(st_tensor_data(gradient)[2] == 5);
    assert_true(st_value_share_gradient(x, &again) == ST_OK && again == shared);
    st_value_release(again);
    st_value_forget_gradient(x);
    assert_true(st_value_gradient(x, &gradient) == ST_OK && gradient == NULL && read_floats(shared)[2] == 5);
    st_value_release(x);
    st_value_release(shared);
    st_tape_destroy(tape);
}

static void test_a_variable_gets_other_elements(void **state) {
    (void)state;
    st_tape *tape = open_tape(1);
    st_value *gradient;
    st_value *x = count_up(tape, 2, (int64_t[]){2, 2}), *old = st_value_share(x);
    st_value *twice = st_value_scale(old, 2), *turned = st_value_permute(twice, 2, (int32_t[]){1, 0});
    assert_ptr_equal(st_value_set_data(x, turned), x);
    assert_memory_equal(read_floats(x), ((float[]){0, 4, 2, 6}), 4 * sizeof(float));
    assert_memory_equal(read_floats(old), ((float[]){0, 1, 2, 3}), 4 * sizeof(float));

    /* A step goes through the gaps, to where the source has its elements. */
    st_optimiser_options options;
    st_optimiser *optimiser;
    st_optimiser_options_init(&options, ST_OPTIMISER_PLAIN);
    options.rate = 1;
    assert_int_equal(st_optimiser_create_for(1, &x, &options, &optimiser), ST_OK);
    st_value *products = st_value_multiply(x, old), *loss = st_value_sum(products, ST_ALL_AXES);
    assert_int_equal(st_value_backward(loss), ST_OK);
    assert_int_equal(st_value_share_gradient(x, &gradient), ST_OK);
    assert_int_equal(st_optimiser_step(optimiser), ST_OK);
    assert_memory_equal(read_floats(twice), ((float[]){0, 0, 3, 3}), 4 * sizeof(float));
    st_optimiser_destroy(optimiser);
    end(tape, 8, (st_value *[]){x, x, old, twice, turned, products, loss, gradient});
}

static void test_data_and_gradients_bypass_autograd(void **state) {
    (void)state;
    st_tape *tape;
    st_value *gradient;
    assert_int_equal(st_tape_create_shared(NULL, &tape), ST_OK);
    st_value *x = count_up(tape, 1, (int64_t[]){2}), *counted = count_up(tape, 1, (int64_t[]){4}), *flat = st_value_share(counted);
    st_value *even = st_value_every(flat, 0, 2), *data = st_value_data(x);
    assert_int_equal(st_value_assign_gradient(x, flat), ST_E_ARGUMENT);
    assert_int_equal(st_value_assign_gradient(x, even), ST_OK);
    st_value *squares = st_value_multiply(x, x), *loss = st_value_sum(squares, ST_ALL_AXES);
    assert_ptr_equal(st_value_write(data, data, even, NULL), data);
    st_tape_set_retaining(tape, 1);
    assert_int_equal(st_value_backward(loss), ST_OK);
    assert_memory_equal(read_floats(flat), ((float[]){0, 1, 6, 3}), 4 * sizeof(float));

    /* The gradient follows another dtype, and the earlier graph still reaches it. */
    st_value *wide = st_value_convert(data, ST_F64), *heir = st_value_set_data(x, wide);
    assert_ptr_not_equal(heir, x);
    assert_ptr_equal(st_value_set_data(heir, wide), heir);
    st_tape_set_retaining(tape, 0);
    assert_int_equal(st_value_backward(loss), ST_OK);
    assert_int_equal(st_value_share_gradient(heir, &gradient), ST_OK);
    st_value *narrow = st_value_convert(gradient, ST_F32);
    assert_memory_equal(read_floats(narrow), ((float[]){0, 10}), 2 * sizeof(float));
    st_value_set_data(heir, NULL);
    assert_int_equal(st_tape_status(tape), ST_E_ARGUMENT);
    st_tape_clear(tape);
    end(tape, 13, (st_value *[]){x, counted, flat, even, data, data, squares, loss, wide, heir, heir, gradient, narrow});
}

static void test_zero_derivatives_give_zeros(void **state) {
    (void)state;
    st_tape *tape;
    st_value *slope, *curvature;
    assert_int_equal(st_tape_create_shared(NULL, &tape), ST_OK);
    st_value *x = count_up(tape, 1, (int64_t[]){2}), *y = st_value_relu(x), *loss = st_value_sum(y, ST_ALL_AXES);
    assert_int_equal(st_value_differentiate(loss, NULL, 1, &x, &slope), ST_OK);
    assert_memory_equal(read_floats(slope), ((float[]){0, 1}), 2 * sizeof(float));

    st_value *total = st_value_sum(slope, ST_ALL_AXES);
    assert_int_equal(st_value_differentiate(total, NULL, 1, &x, &curvature), ST_OK);
    assert_memory_equal(read_floats(curvature), ((float[]){0, 0}), 2 * sizeof(float));
    end(tape, 6, (st_value *[]){x, y, loss, slope, total, curvature});
}

static void test_a_storage_moves_with_its_views(void **state) {
    (void)state;
    _Alignas(16) float memory[8];
    const int64_t bytes = 6 * sizeof(float);
    int releases = 0;
    st_tape *tape = open_tape(1);
    st_value *x = count_up(tape, 2, (int64_t[]){2, 3}), *column = st_value_slice(x, 1, 2, 3), *lent = st_value_share(x);
    assert_int_equal(st_value_lend(lent), ST_OK);
    assert_int_equal(st_value_relocate(NULL, memory, bytes, count_release, &releases), ST_E_ARGUMENT);
    assert_int_equal(st_value_relocate(column, memory, 2 * sizeof(float), count_release, &releases), ST_E_ARGUMENT);
    assert_int_equal(st_value_relocate(column, memory + 1, bytes, count_release, &releases), ST_E_ARGUMENT);
    assert_int_equal(st_value_relocate(column, memory, bytes, count_release, &releases), ST_OK);

    memory[5] = 50;
    assert_ptr_equal(read_floats(x), memory);
    assert_memory_equal(read_floats(column), ((float[]){2, 50}), 2 * sizeof(float));
    assert_true(read_floats(lent)[5] == 5 && releases == 3);
    st_value_release(column);
    st_value_release(x);
    assert_int_equal(releases, 4);
    end(tape, 1, &lent);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_views_are_what_copies_are),
        cmocka_unit_test(test_a_view_sees_what_is_written),
        cmocka_unit_test(test_the_callers_memory),
        cmocka_unit_test(test_a_storage_moves_with_its_views),
        cmocka_unit_test(test_a_gradient_is_written_to),
        cmocka_unit_test(test_a_variable_gets_other_elements),
        cmocka_unit_test(test_data_and_gradients_bypass_autograd),
        cmocka_unit_test(test_zero_derivatives_give_zeros),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
