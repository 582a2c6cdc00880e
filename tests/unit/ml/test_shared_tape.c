/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* test_shared_tape.c - one tape for all dtypes and many threads, with callbacks and recorded writes. */
#include <pthread.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "autograd/tape.h"
#include "failing_host.h"
#include "spiraltorch/spiraltorch.h"

/* A shared tape, and the references that one thread must release. */
typedef struct work {
    st_tape *tape;
    int count;
    st_value *held[64];
} work;

static st_value *keep(work *w, st_value *value) { return w->held[w->count++] = value; }

static void release_all(work *w) {
    while (w->count > 0) st_value_release(w->held[--w->count]);
}

static work open_work(void) {
    work w = {.count = 0};
    assert_int_equal(st_tape_create_shared(NULL, &w.tape), ST_OK);
    st_tape_set_recording(w.tape, 1);
    return w;
}

static void close_work(work *w) {
    assert_int_equal(st_tape_status(w->tape), ST_OK);
    release_all(w);
    st_tape_destroy(w->tape);
}

static void *elements_of(const st_value *value) {
    const st_tensor *tensor;
    return st_value_read(value, &tensor) == ST_OK ? st_tensor_elements(tensor) : NULL;
}

/* An f32 matrix with the elements 1, 2, ..., 7, 1, 2, ... */
static st_value *matrix(work *w, int64_t rows, int64_t cols, int variable) {
    st_value *x = keep(w, st_tape_space(w->tape, ST_F32, 2, (int64_t[]){rows, cols}, variable));
    float *numbers = elements_of(x);
    for (int64_t i = 0; numbers != NULL && i < rows * cols; i++) numbers[i] = (float)(i % 7 + 1);
    return x;
}

static st_value *total(work *w, st_value *x) { return keep(w, st_value_sum(x, ST_ALL_AXES)); }

static void *gradient_of(work *w, st_value *x) {
    st_value *gradient = NULL;
    return st_value_copy_gradient(x, &gradient) == ST_OK && gradient != NULL ? elements_of(keep(w, gradient)) : NULL;
}

static void test_views_of_every_dtype(void **state) {
    work w = open_work();
    (void)state;
    for (st_dtype dtype = ST_F32; dtype <= ST_C128; dtype++) {
        const size_t size = (size_t)st_tensor_dtype_size(dtype);
        st_value *x = keep(&w, st_tape_space(w.tape, dtype, 2, (int64_t[]){2, 3}, 0));
        unsigned char *bytes = elements_of(x);
        for (size_t i = 0; i < 6 * size; i++) bytes[i] = (unsigned char)(i + 1);
        st_value *turned = keep(&w, st_value_permute(keep(&w, st_value_flip(x, 1, (int32_t[]){1})), 2, (int32_t[]){1, 0}));
        const unsigned char *found = elements_of(keep(&w, st_value_expand(turned, 3, (int64_t[]){2, 3, 2})));
        assert_non_null(found);
        for (size_t i = 0; i < 12; i++) assert_memory_equal(found + i * size, bytes + (i % 2 * 3 + 2 - i % 6 / 2) * size, size);
        release_all(&w);
    }
    close_work(&w);
}

/* In f16, 2048 + 1 is 2048, so a sum of 4096 ones must be formed in a wider type. */
static void test_gradient_of_an_expanded_half(void **state) {
    work w = open_work();
    const st_tensor *seed;
    (void)state;
    st_value *x = keep(&w, st_tape_space(w.tape, ST_F16, 0, NULL, 1));
    st_value *ones = keep(&w, st_tape_space(w.tape, ST_F16, 1, (int64_t[]){4096}, 0));
    for (int i = 0; i < 4096; i++) ((uint16_t *)elements_of(ones))[i] = 0x3C00;
    assert_int_equal(st_value_read(ones, &seed), ST_OK);
    assert_int_equal(st_value_backward_from(keep(&w, st_value_expand(x, 1, (int64_t[]){4096})), seed), ST_OK);
    assert_int_equal(*(uint16_t *)gradient_of(&w, x), 0x6C00);
    close_work(&w);
}

/* ---- writes and callbacks ---------------------------------------------------------------------------------------------- */

/* y = 2 x; y[1] = y[0] * y[0]; y[0] = 0, after the product saved it. The sum of y is then that of 4 x[0]^2. */
static st_value *overwritten(work *w, st_value *x) {
    st_value *y = keep(w, st_value_scale(x, 2)), *first = keep(w, st_value_slice(y, 0, 0, 1));
    st_value *square = keep(w, st_value_multiply(first, first));
    y = keep(w, st_value_write(y, keep(w, st_value_slice(y, 0, 1, 2)), square, NULL));
    first = keep(w, st_value_rebase(first, y));
    return keep(w, st_value_write(y, first, keep(w, st_tape_number(w->tape, 0)), NULL));
}

static void test_a_write_keeps_what_was_saved(void **state) {
    work w = open_work();
    (void)state;
    st_value *x = matrix(&w, 2, 2, 1), *y = overwritten(&w, x);
    assert_memory_equal(elements_of(y), ((float[]){0, 0, 4, 16}), 4 * sizeof(float));
    assert_int_equal(st_value_backward(total(&w, y)), ST_OK);
    assert_memory_equal(gradient_of(&w, x), ((float[]){8, 16, 0, 0}), 4 * sizeof(float));
    st_value_write(x, x, y, NULL);
    assert_int_equal(st_tape_status(w.tape), ST_E_ARGUMENT);
    st_tape_clear(w.tape);
    close_work(&w);
}

typedef struct calls {
    int count, released;
    st_status outcome;
} calls;

static void count_release(void *user) { ((calls *)user)->released++; }

/* The backward pass of (a, b) -> (b, a). */
static st_status swap_back(void *user, st_value *node, int32_t records, st_value *const *given, const uint8_t *needed, st_value **found) {
    (void)node, (void)records;
    ((calls *)user)->count++;
    for (int i = 0; i < 2; i++)
        if (needed[i]) st_value_hold(found[i] = given[1 - i]);
    return ST_OK;
}

static st_status triple(void *user, int32_t records, st_value *gradient, st_value **replacement) {
    const calls *of = user;
    (void)records;
    if (gradient != NULL) *replacement = st_value_scale(gradient, 3);
    return of->outcome == ST_OK ? ST_OK : st_apply_message(of->outcome, "no thanks");
}

/* The sum of 5 b + a, through one node with two outputs. */
static st_value *swapped(work *w, calls *node_calls, st_value *a, st_value *b) {
    const st_callback swap = {.struct_size = sizeof swap, .user = node_calls, .backward = swap_back, .release = count_release};
    st_value *node = keep(w, st_value_callback(&swap, 2, (st_value *[]){a, b}, 2));
    st_value *first = keep(w, st_value_callback_output(node, 0, b)), *second = keep(w, st_value_callback_output(node, 1, a));
    return total(w, keep(w, st_value_add(keep(w, st_value_scale(first, 5)), second)));
}

static void test_callbacks_and_a_failing_hook(void **state) {
    work w = open_work();
    calls node_calls = {0}, hook_calls = {.outcome = ST_E_RANGE};
    (void)state;
    st_value *a = matrix(&w, 1, 2, 1), *b = matrix(&w, 1, 2, 1);
    assert_int_equal(st_value_add_hook(b, &(st_hook){sizeof(st_hook), &hook_calls, triple, count_release}), ST_OK);
    assert_int_equal(st_value_backward(swapped(&w, &node_calls, a, b)), ST_E_RANGE);
    assert_string_equal(st_last_message(), "hook: no thanks");
    st_tape_clear(w.tape);
    assert_null(gradient_of(&w, b));
    st_value_forget_gradient(a);
    hook_calls.outcome = ST_OK;
    assert_int_equal(st_value_backward(swapped(&w, &node_calls, a, b)), ST_OK);
    assert_true(((float *)gradient_of(&w, a))[1] == 1 && ((float *)gradient_of(&w, b))[1] == 15);
    close_work(&w);
    assert_true(node_calls.count == 2 && node_calls.released == 2 && hook_calls.released == 1);
}

/* Leaves room for `spare` bytes in the arena, and lets no further host allocation succeed. Returns whether the step ran. */
static int step_with_little_memory(int64_t spare) {
    st_failing_host failing;
    st_context *context;
    calls node_calls = {0};
    work w = {.count = 0};
    st_failing_host_open(&failing, 0);
    const st_context_options options = {
        .struct_size = sizeof options, .threads = 1, .host = &failing.host, .heuristics = ST_HEURISTICS_NONE, .wgpu_library = "none"};
    assert_int_equal(st_context_create(&options, &context), ST_OK);
    assert_int_equal(st_tape_create_shared(context, &w.tape), ST_OK);
    st_value *x = matrix(&w, 2, 2, 1);
    st_arena *arena = &w.tape->graph->arena;
    while (arena->used + (size_t)spare < arena->busy.bytes) assert_non_null(st_arena_alloc(arena, 1));
    failing.fail_from = 1;
    const st_status status = st_value_backward_recorded(swapped(&w, &node_calls, overwritten(&w, x), x), NULL);
    failing.fail_from = 0;
    assert_true(status == ST_OK || status == ST_E_MEMORY);
    st_tape_clear(w.tape);
    if (status == ST_OK) assert_memory_equal(gradient_of(&w, x), ((float[]){13, 21, 5, 5}), 4 * sizeof(float));
    st_value_forget_gradient(x);
    close_work(&w);
    st_context_destroy(context);
    assert_true(node_calls.released == 1 && st_failing_host_close(&failing));
    return status == ST_OK;
}

static void test_running_out_of_memory_at_every_point(void **state) {
    int64_t spare = 0;
    (void)state;
    while (!step_with_little_memory(spare)) spare += 64;
    assert_true(spare > 8192);
}

/* ---- threads ----------------------------------------------------------------------------------------------------------- */

enum { THREADS = 4, ROUNDS = 60, SIZE = 12 };

typedef struct model {
    st_tape *tape;
    st_value *weight, *turned, *table, *input, *rows, *shared;
    float expected[SIZE * SIZE];
} model;

/* All numbers are small integers, so sums are exact in any order. */
static st_value *loss_of(work *w, const model *m) {
    st_value *x = keep(w, st_value_add(keep(w, st_value_rows(m->table, m->rows)), keep(w, st_value_flip(m->input, 1, (int32_t[]){0}))));
    return total(w, keep(w, st_value_add(keep(w, st_value_matmul(x, m->turned)), keep(w, st_value_matmul(m->shared, m->weight)))));
}

/* Returns NULL if all was right. Each thread also makes an error of its own, which no other may see. */
static void *train(void *argument) {
    const model *m = argument;
    work w = {.tape = m->tape};
    int is_right = 1;
    st_tape_set_retaining(w.tape, 1);
    for (int round = 0; round < ROUNDS; round++) {
        st_value *gradient = NULL;
        st_tape_set_recording(w.tape, 1);
        st_value *loss = loss_of(&w, m);
        is_right &= st_value_backward(loss) == ST_OK && gradient_of(&w, m->weight) != NULL;
        st_tape_set_recording(w.tape, round % 2);
        is_right &= st_value_differentiate(loss, NULL, 1, &m->weight, &gradient) == ST_OK;
        const float *found = elements_of(keep(&w, gradient));
        for (int i = 0; i < SIZE * SIZE; i++) is_right &= found != NULL && found[i] == m->expected[i];
        st_value_slice(m->weight, 5, 0, 1);
        is_right &= st_tape_status(w.tape) == ST_E_ARGUMENT;
        st_tape_clear(w.tape);
        release_all(&w);
    }
    return is_right ? NULL : argument;
}

static void test_threads_share_a_model(void **state) {
    work w = open_work();
    pthread_t threads[THREADS];
    float table_gradient[SIZE * SIZE];
    (void)state;
    model m = {.tape = w.tape, .weight = matrix(&w, SIZE, SIZE, 1), .table = matrix(&w, SIZE, SIZE, 1), .input = matrix(&w, 2, SIZE, 0)};
    m.turned = keep(&w, st_value_permute(m.weight, 2, (int32_t[]){1, 0}));
    m.shared = keep(&w, st_value_scale(keep(&w, st_value_slice(m.table, 0, 0, 2)), 2));
    m.rows = keep(&w, st_tape_space(w.tape, ST_I64, 1, (int64_t[]){2}, 0));
    memcpy(elements_of(m.rows), (int64_t[]){7, 3}, 2 * sizeof(int64_t));
    assert_int_equal(st_value_lend(m.weight), ST_OK);
    st_tape_set_retaining(w.tape, 1);
    assert_int_equal(st_value_backward(loss_of(&w, &m)), ST_OK);
    st_tape_set_retaining(w.tape, 0);
    memcpy(m.expected, gradient_of(&w, m.weight), sizeof m.expected);
    memcpy(table_gradient, gradient_of(&w, m.table), sizeof table_gradient);

    m.input = matrix(&w, 2, SIZE, 0); /* the threads race to create its storage */
    for (int i = 0; i < THREADS; i++) assert_int_equal(pthread_create(&threads[i], NULL, train, &m), 0);
    for (int i = 0; i < THREADS; i++) {
        void *failure;
        assert_int_equal(pthread_join(threads[i], &failure), 0);
        assert_null(failure);
    }
    const float *of_weight = gradient_of(&w, m.weight), *of_table = gradient_of(&w, m.table), passes = THREADS * ROUNDS + 1;
    for (int i = 0; i < SIZE * SIZE; i++) assert_true(of_weight[i] == passes * m.expected[i] && of_table[i] == passes * table_gradient[i]);
    close_work(&w);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_views_of_every_dtype),
        cmocka_unit_test(test_gradient_of_an_expanded_half),
        cmocka_unit_test(test_a_write_keeps_what_was_saved),
        cmocka_unit_test(test_callbacks_and_a_failing_hook),
        cmocka_unit_test(test_running_out_of_memory_at_every_point),
        cmocka_unit_test(test_threads_share_a_model),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
