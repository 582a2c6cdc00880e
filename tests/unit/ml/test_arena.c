/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* test_arena.c - what a tape takes from its host and gives back, and whose threads it uses. Large values are never touched. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

#include <cmocka.h>

#include "failing_host.h"
#include "spiraltorch/spiraltorch.h"

#include "autograd/tape.h"

#define MIB ((int64_t)1 << 20)

typedef struct fixture {
    st_failing_host host;
    st_context *context;
    st_tape *tape;
    int64_t bytes_before;
} fixture;

/* Replaces the allocator of the failing host, which would fill each block. */
static void *reallocate_untouched(void *user, void *pointer, uint64_t old_size, uint64_t new_size) {
    st_failing_host *host = user;
    if (new_size > 0 && ++host->events == host->fail_at) return NULL;
    host->live_bytes += (int64_t)new_size - (int64_t)old_size;
    if (host->live_bytes > host->peak_bytes) host->peak_bytes = host->live_bytes;
    if (new_size > 0) return realloc(pointer, (size_t)new_size);
    free(pointer);
    return NULL;
}

static void open_fixture(fixture *f, int32_t held, int32_t threads) {
    st_tape_options options;
    st_failing_host_open(&f->host, 0);
    f->host.host.reallocate = reallocate_untouched;
    const st_context_options of_context = {.struct_size = sizeof of_context,
                                           .threads = threads,
                                           .host = &f->host.host,
                                           .heuristics = ST_HEURISTICS_NONE,
                                           .wgpu_library = "none"};
    assert_int_equal(st_context_create(&of_context, &f->context), ST_OK);
    st_tape_options_init(&options);
    options.held = held;
    assert_int_equal(st_tape_create(f->context, &options, &f->tape), ST_OK);
    f->bytes_before = f->host.live_bytes;
}

static void close_fixture(fixture *f) {
    st_tape_destroy(f->tape);
    st_context_destroy(f->context);
    assert_true(st_failing_host_close(&f->host));
}

static int64_t taken(const fixture *f) { return f->host.live_bytes - f->bytes_before; }

/* Allocates `count` blocks, and frees them. Returns the number of host allocations. */
static int64_t step(fixture *f, int count, int64_t bytes) {
    void *blocks[256];
    const int64_t before = f->host.events;
    for (int i = 0; i < count; i++) assert_non_null(blocks[i] = st_tape_try_alloc(f->tape, (size_t)bytes));
    for (int i = 0; i < count; i++) st_tape_free(f->tape, blocks[i]);
    return f->host.events - before;
}

static void test_freed_memory_returns_to_the_host(void **state) {
    (void)state;
    for (int64_t bytes = MIB / 2; bytes <= 128 * MIB; bytes *= 4) {
        fixture f;
        open_fixture(&f, 1, 1);
        step(&f, (int)(128 * MIB / bytes), bytes);
        assert_in_range(taken(&f), 0, ST_ARENA_MIN_CACHE + MIB);
        assert_int_equal(st_tape_trim(f.tape, "cpu"), ST_OK);
        assert_int_equal(taken(&f), 0);
        close_fixture(&f);
    }
}

static void test_blocks_hold_no_much_larger_chunk(void **state) {
    fixture f;
    (void)state;
    open_fixture(&f, 1, 1);
    step(&f, 8, 4 * MIB);
    assert_non_null(st_tape_try_alloc(f.tape, 100));
    assert_int_equal(st_tape_trim(f.tape, "cpu"), ST_OK);
    assert_in_range(taken(&f), 100, 2 * MIB);
    step(&f, 1, 30 * MIB);
    assert_non_null(st_tape_try_alloc(f.tape, 15 * MIB));
    assert_int_equal(st_tape_trim(f.tape, "cpu"), ST_OK);
    assert_in_range(taken(&f), 15 * MIB, 17 * MIB);
    close_fixture(&f);
}

static void test_the_cache_follows_the_program(void **state) {
    fixture f;
    (void)state;
    open_fixture(&f, 1, 1);
    for (int i = 0; i < 4; i++) step(&f, 30, 4 * MIB), step(&f, 1, 60 * MIB);
    assert_int_equal(step(&f, 30, 4 * MIB) + step(&f, 1, 60 * MIB), 0);
    for (int i = 0; i < 3; i++) step(&f, 20, 20 * MIB);
    assert_in_range(taken(&f), 200 * MIB, ST_ARENA_MAX_CACHE + MIB);
    step(&f, 1, 300 * MIB);
    assert_in_range(taken(&f), 0, ST_ARENA_MIN_CACHE + MIB);
    close_fixture(&f);
}

/* Allocates the blocks that are NULL, and frees all but every eighth. Returns the bytes of gaps that this discarded. */
static size_t step_between_survivors(fixture *f, int count, void **blocks) {
    const st_arena *arena = &f->tape->graph->arena;
    for (int i = 0; i < count; i++)
        if (blocks[i] == NULL) assert_non_null(blocks[i] = st_tape_try_alloc(f->tape, MIB));
    const size_t before = arena->discarded;
    for (int i = 0; i < count; i++) {
        if (i % 8 == 0) continue;
        st_tape_free(f->tape, blocks[i]);
        blocks[i] = NULL;
    }
    return arena->discarded - before;
}

static void test_gaps_stay_resident_if_a_step_repeats(void **state) {
    enum { COUNT = 80 };
    void *blocks[COUNT] = {NULL};
    fixture f;
    (void)state;
    open_fixture(&f, 1, 1);
    assert_true(step_between_survivors(&f, COUNT, blocks) > 0);
    for (int i = 0; i < 4; i++) step_between_survivors(&f, COUNT, blocks);
    assert_int_equal(step_between_survivors(&f, COUNT, blocks), 0);
    close_fixture(&f);
}

static void test_growing_blocks_do_not_add_up(void **state) {
    fixture f;
    (void)state;
    open_fixture(&f, 1, 1);
    for (int64_t bytes = 10 * MIB; bytes <= 150 * MIB; bytes += 10 * MIB) step(&f, 1, bytes);
    assert_in_range(f.host.peak_bytes - f.bytes_before, 150 * MIB, 151 * MIB + ST_ARENA_MIN_CACHE);
    close_fixture(&f);
}

static void test_the_cache_yields_if_memory_runs_out(void **state) {
    fixture f;
    (void)state;
    open_fixture(&f, 1, 1);
    step(&f, 1, 20 * MIB);
    f.host.fail_at = f.host.events + 1;
    assert_non_null(st_tape_try_alloc(f.tape, 30 * MIB));
    assert_in_range(taken(&f), 30 * MIB, 31 * MIB);
    assert_null(st_tape_try_alloc(f.tape, SIZE_MAX - 100));
    close_fixture(&f);
}

static void test_a_tape_without_held_values_keeps_a_step(void **state) {
    fixture f;
    (void)state;
    open_fixture(&f, 0, 1);
    step(&f, 3, 100 * MIB);
    assert_int_equal(step(&f, 3, 100 * MIB), 0);
    close_fixture(&f);
}

static void test_growing_steps_do_not_add_up(void **state) {
    fixture f;
    (void)state;
    open_fixture(&f, 0, 1);
    for (int64_t bytes = 10 * MIB; bytes <= 50 * MIB; bytes += MIB) step(&f, 1, bytes);
    assert_in_range(f.host.peak_bytes - f.bytes_before, 50 * MIB, 151 * MIB + ST_ARENA_MIN_CACHE);
    close_fixture(&f);
}

static void test_a_tape_borrows_threads(void **state) {
    fixture own, other;
    (void)state;
    open_fixture(&own, 1, 2);
    open_fixture(&other, 1, 3);
    st_value *x = st_tape_space(own.tape, ST_F32, 2, (int64_t[]){512, 512}, 0);
    st_value_map_into(x, ST_MAP_COPY, 1, &(st_operand){.dtype = ST_F64, .real = 1}, 0);
    const int64_t own_threads = own.host.live_threads;
    assert_null(st_tape_use_threads_of(own.tape, other.context));
    const st_value *product = st_value_matmul(x, x);
    assert_true(product->tensor.data[512 * 512 - 1] == 512);
    assert_true(own.host.live_threads == own_threads && other.host.live_threads == 2);
    assert_ptr_equal(st_tape_use_threads_of(own.tape, NULL), other.context);
    close_fixture(&other);
    assert_true(st_value_matmul(x, x)->tensor.data[0] == 512);
    assert_int_equal(own.host.live_threads, 1);
    close_fixture(&own);
}

static void test_a_failed_operation_frees_its_result(void **state) {
    fixture f;
    (void)state;
    open_fixture(&f, 1, 1);
    st_value *empty = st_tape_space(f.tape, 0, 2, (int64_t[]){64 * MIB, 0}, 0);
    st_value_release(st_value_max(empty, 1));
    assert_int_equal(st_tape_status(f.tape), ST_E_ARGUMENT);
    st_value_release(empty);
    assert_in_range(taken(&f), 0, ST_ARENA_MIN_CACHE + MIB);
    close_fixture(&f);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_freed_memory_returns_to_the_host),
        cmocka_unit_test(test_blocks_hold_no_much_larger_chunk),
        cmocka_unit_test(test_the_cache_follows_the_program),
        cmocka_unit_test(test_gaps_stay_resident_if_a_step_repeats),
        cmocka_unit_test(test_growing_blocks_do_not_add_up),
        cmocka_unit_test(test_the_cache_yields_if_memory_runs_out),
        cmocka_unit_test(test_a_tape_without_held_values_keeps_a_step),
        cmocka_unit_test(test_growing_steps_do_not_add_up),
        cmocka_unit_test(test_a_tape_borrows_threads),
        cmocka_unit_test(test_a_failed_operation_frees_its_result),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
