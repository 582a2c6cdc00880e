/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* test_fractal_scheduler.c - a ring recycles its oldest patch, keeps order and counts, and folds as a plain loop does. */
#include <float.h>
#include <math.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "failing_host.h"
#include "random_elements.h"
#include "spiraltorch/fractal.h"

enum { ROWS = 3, COLS = 5, ELEMENTS = ROWS * COLS, MOST = 8 };

static st_fractal_scheduler *scheduler_of(int64_t capacity) {
    st_fractal_scheduler *scheduler;
    assert_int_equal(st_fractal_scheduler_create(NULL, capacity, ROWS, COLS, &scheduler), ST_OK);
    return scheduler;
}

static st_fractal_patch patch_of(float *elements) {
    st_fractal_patch patch;
    st_fractal_patch_init(&patch, NULL);
    assert_int_equal(st_tensor_view(NULL, ROWS, COLS, COLS, elements, &patch.relation), ST_OK);
    return patch;
}

static void assert_counts(st_fractal_scheduler *scheduler, int64_t pushed, int64_t popped, int64_t recycled) {
    st_fractal_counts counts = {.struct_size = sizeof counts};
    assert_int_equal(st_fractal_get_counts(scheduler, &counts), ST_OK);
    assert_int_equal(counts.pushed, pushed);
    assert_int_equal(counts.popped, popped);
    assert_int_equal(counts.recycled, recycled);
    assert_int_equal(counts.resident, pushed - popped - recycled);
}

static void test_the_oldest_gives_way(void **state) {
    (void)state;
    st_fractal_scheduler *scheduler = scheduler_of(3);
    float elements[ELEMENTS];
    st_fractal_patch patch = patch_of(elements);
    int32_t taken = 9;
    assert_int_equal(st_fractal_scheduler_rows(scheduler), ROWS);
    assert_int_equal(st_fractal_scheduler_cols(scheduler), COLS);
    assert_int_equal(st_fractal_pop(scheduler, &patch, &taken), ST_OK);
    assert_int_equal(taken, 0);
    for (uint32_t number = 0; number < 5; number++) {
        for (int i = 0; i < ELEMENTS; i++) elements[i] = (float)(100 * number) + (float)i;
        patch.depth = number;
        patch.tension = (float)number / 2;
        assert_int_equal(st_fractal_push(scheduler, &patch), ST_OK);
    }
    assert_counts(scheduler, 5, 0, 2);
    for (uint32_t number = 2; number < 5; number++) {
        assert_int_equal(st_fractal_pop(scheduler, &patch, &taken), ST_OK);
        assert_int_equal(taken, 1);
        assert_int_equal(patch.depth, number);
        assert_true(patch.tension == (float)number / 2 && patch.coherence == 1);
        for (int i = 0; i < ELEMENTS; i++) assert_true(elements[i] == (float)(100 * number) + (float)i);
    }
    assert_int_equal(st_fractal_pop(scheduler, &patch, &taken), ST_OK);
    assert_int_equal(taken, 0);
    assert_counts(scheduler, 5, 3, 2);
    st_tensor_destroy(patch.relation);
    st_fractal_scheduler_destroy(scheduler);
}

/* The header's formulas, one element after another, over the last `count` patches. */
static void fold_serially(float (*relations)[ELEMENTS], const st_fractal_patch *traits, int count, st_fractal_patch *folded,
                          float *relation) {
    double weight = 0, coherence = 0, tension = 0;
    for (int p = 0; p < count; p++) coherence += traits[p].coherence;
    folded->depth = 0;
    for (int p = 0; p < count; p++) {
        const double own = coherence > 0 ? traits[p].coherence : 1;
        weight += own;
        tension += own * traits[p].tension;
        if (traits[p].depth > folded->depth) folded->depth = traits[p].depth;
    }
    for (int i = 0; i < ELEMENTS; i++) {
        double sum = 0;
        for (int p = 0; p < count; p++) sum += (coherence > 0 ? traits[p].coherence : 1) * (double)relations[p][i];
        relation[i] = (float)(sum / weight);
    }
    folded->coherence = (float)(coherence / count);
    folded->tension = (float)(tension / weight);
}

static float random_weight(st_random *random) {
    static const float extremes[] = {0, 0, 1e-45f, 1e-30f, 1, FLT_MAX};
    if (st_random_chance(random, 1, 2)) return extremes[st_random_below(random, 6)];
    return (float)st_random_below(random, 1000) / 1000;
}

static void test_the_fold_is_the_serial_fold(void **state) {
    (void)state;
    st_random random;
    st_random_seed(&random, 7);
    for (int round = 0; round < 3000; round++) {
        const int64_t capacity = st_random_between(&random, 1, MOST);
        const int pushes = (int)st_random_between(&random, 1, MOST);
        const int kept = pushes < capacity ? pushes : (int)capacity, first = pushes - kept;
        const int all_zero = st_random_chance(&random, 1, 8);
        st_fractal_scheduler *scheduler = scheduler_of(capacity);
        float relations[MOST][ELEMENTS], expected[ELEMENTS], got[ELEMENTS];
        st_fractal_patch traits[MOST], serial = {0}, folded = patch_of(got);
        for (int p = 0; p < pushes; p++) {
            for (int i = 0; i < ELEMENTS; i++) {
                st_random_fill(&random, ST_F32, (st_data)st_random_below(&random, ST_DATA_COUNT), &relations[p][i], 1);
                if (!isfinite(relations[p][i])) relations[p][i] = st_random_chance(&random, 1, 2) ? FLT_MAX : -FLT_MAX;
            }
            traits[p] = patch_of(relations[p]);
            traits[p].coherence = all_zero ? 0 : random_weight(&random);
            traits[p].tension = random_weight(&random);
            traits[p].depth = (uint32_t)st_random_next(&random);
            assert_int_equal(st_fractal_push(scheduler, &traits[p]), ST_OK);
            st_tensor_destroy(traits[p].relation);
        }
        fold_serially(relations + first, traits + first, kept, &serial, expected);
        for (int twice = 0; twice < 2; twice++) {
            memset(got, 0, sizeof got);
            assert_int_equal(st_fractal_fold_coherence_into(scheduler, &folded), ST_OK);
            assert_memory_equal(got, expected, sizeof got);
            assert_true(folded.coherence == serial.coherence && folded.tension == serial.tension);
            assert_int_equal(folded.depth, serial.depth);
        }
        for (int i = 0; i < ELEMENTS; i++) {
            float least = FLT_MAX, greatest = -FLT_MAX;
            for (int p = first; p < pushes; p++) {
                least = fminf(least, relations[p][i]);
                greatest = fmaxf(greatest, relations[p][i]);
            }
            assert_true(got[i] >= least && got[i] <= greatest);
        }
        st_tensor *relation;
        assert_int_equal(st_fractal_fold_coherence(scheduler, &relation), ST_OK);
        assert_memory_equal(st_tensor_data(relation), expected, sizeof expected);
        st_tensor_destroy(relation);
        st_tensor_destroy(folded.relation);
        st_fractal_scheduler_destroy(scheduler);
    }
}

static void test_rows_that_lie_apart(void **state) {
    (void)state;
    st_fractal_scheduler *scheduler = scheduler_of(2);
    float wide[ROWS * 7], other[ROWS * 9] = {0};
    st_fractal_patch patch = {.struct_size = sizeof patch, .coherence = 0.5f}, popped = patch;
    int32_t taken;
    for (int i = 0; i < ROWS * 7; i++) wide[i] = i % 7 < COLS ? (float)i : NAN; /* what lies between rows is not looked at */
    assert_int_equal(st_tensor_view(NULL, ROWS, COLS, 7, wide, &patch.relation), ST_OK);
    assert_int_equal(st_tensor_view(NULL, ROWS, COLS, 9, other, &popped.relation), ST_OK);
    assert_int_equal(st_fractal_push(scheduler, &patch), ST_OK);
    for (int way = 0; way < 2; way++) {
        memset(other, 0, sizeof other);
        if (way == 0) assert_int_equal(st_fractal_fold_coherence_into(scheduler, &popped), ST_OK);
        if (way == 1) assert_int_equal(st_fractal_pop(scheduler, &popped, &taken), ST_OK);
        for (int i = 0; i < ROWS * 9; i++) assert_true(other[i] == (i % 9 < COLS ? (float)(i / 9 * 7 + i % 9) : 0));
    }
    st_tensor_destroy(patch.relation);
    st_tensor_destroy(popped.relation);
    st_fractal_scheduler_destroy(scheduler);
}

static void refused(st_status status, const char *named) {
    assert_int_equal(status, ST_E_ARGUMENT);
    assert_non_null(strstr(st_last_message(), named));
}

static void test_refusals(void **state) {
    (void)state;
    st_fractal_scheduler *scheduler;
    st_tensor *tensor, *small;
    int32_t taken;
    refused(st_fractal_scheduler_create(NULL, 1, 1, 1, NULL), "scheduler");
    refused(st_fractal_scheduler_create(NULL, 0, 1, 1, &scheduler), "capacity");
    refused(st_fractal_scheduler_create(NULL, 1, 0, 1, &scheduler), "rows");
    refused(st_fractal_scheduler_create(NULL, 1, 1, -1, &scheduler), "cols");
    refused(st_fractal_scheduler_create(NULL, INT64_MAX, 1, 1, &scheduler), "do not fit in memory");
    refused(st_fractal_scheduler_create(NULL, 2, INT64_MAX, INT64_MAX, &scheduler), "do not fit in memory");
    refused(st_fractal_scheduler_create(NULL, INT64_MAX / 16, 1, 100, &scheduler), "do not fit in memory");
    assert_null(scheduler);
    assert_int_equal(st_fractal_scheduler_rows(NULL), 0);
    assert_int_equal(st_fractal_scheduler_cols(NULL), 0);
    st_fractal_scheduler_destroy(NULL);

    scheduler = scheduler_of(2);
    float elements[ELEMENTS] = {0};
    st_fractal_patch patch = patch_of(elements);
    assert_int_equal(st_fractal_fold_coherence_into(scheduler, &patch), ST_E_STATE);
    assert_int_equal(st_fractal_fold_coherence(scheduler, &tensor), ST_E_STATE);
    assert_null(tensor);
    const float wrong[] = {NAN, INFINITY, -INFINITY};
    for (int i = 0; i < 3; i++) {
        elements[7] = wrong[i];
        refused(st_fractal_push(scheduler, &patch), "relation: row 1");
        elements[7] = 0;
        patch.coherence = wrong[i];
        refused(st_fractal_push(scheduler, &patch), "coherence");
        patch.coherence = 1;
        patch.tension = wrong[i];
        refused(st_fractal_push(scheduler, &patch), "tension");
        patch.tension = 1;
    }
    patch.coherence = -0.5f;
    refused(st_fractal_push(scheduler, &patch), "coherence: -0.5");
    patch.coherence = 1;
    refused(st_fractal_push(NULL, &patch), "scheduler");
    refused(st_fractal_push(scheduler, NULL), "patch");
    refused(st_fractal_pop(scheduler, &patch, NULL), "taken");
    refused(st_fractal_pop(scheduler, NULL, &taken), "patch");
    refused(st_fractal_fold_coherence_into(NULL, &patch), "scheduler");
    refused(st_fractal_fold_coherence_into(scheduler, NULL), "folded");
    refused(st_fractal_fold_coherence(scheduler, NULL), "relation");
    refused(st_fractal_fold_coherence(NULL, &tensor), "scheduler");
    st_fractal_counts counts = {0};
    refused(st_fractal_get_counts(scheduler, &counts), "struct_size");
    refused(st_fractal_get_counts(scheduler, NULL), "counts");
    st_tensor *whole = patch.relation;
    assert_int_equal(st_tensor_create(NULL, ROWS, COLS - 1, &small), ST_OK);
    patch.relation = small;
    refused(st_fractal_push(scheduler, &patch), "3 x 4; relations are 3 x 5");
    patch.relation = NULL;
    refused(st_fractal_push(scheduler, &patch), "relation");
    patch.relation = whole;
    patch.struct_size = 8;
    refused(st_fractal_push(scheduler, &patch), "struct_size");
    assert_counts(scheduler, 0, 0, 0);
    st_tensor_destroy(small);
    st_tensor_destroy(whole);
    st_fractal_scheduler_destroy(scheduler);
}

static void test_memory(void **state) {
    (void)state;
    st_failing_host failing;
    st_context *context;
    st_fractal_scheduler *scheduler;
    st_failing_host_open(&failing, 0);
    const st_context_options options = {.struct_size = sizeof options, .threads = 1, .host = &failing.host};
    assert_int_equal(st_context_create(&options, &context), ST_OK);
    int refusals = 0;
    for (;; refusals++) {
        failing.fail_at = failing.events + refusals + 1;
        const st_status status = st_fractal_scheduler_create(context, 4, ROWS, COLS, &scheduler);
        if (status == ST_OK) break;
        assert_int_equal(status, ST_E_MEMORY);
        assert_null(scheduler);
    }
    assert_int_equal(refusals, 5);
    float elements[ELEMENTS] = {0};
    st_fractal_patch patch = patch_of(elements);
    const int64_t events = failing.events;
    int32_t taken;
    for (int i = 0; i < 100; i++) {
        assert_int_equal(st_fractal_push(scheduler, &patch), ST_OK);
        assert_int_equal(st_fractal_fold_coherence_into(scheduler, &patch), ST_OK);
        if (i % 3 == 0) assert_int_equal(st_fractal_pop(scheduler, &patch, &taken), ST_OK);
    }
    assert_int_equal(failing.events, events);
    st_tensor_destroy(patch.relation);
    st_fractal_scheduler_destroy(scheduler);
    st_context_destroy(context);
    assert_true(st_failing_host_close(&failing));
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_the_oldest_gives_way), cmocka_unit_test(test_the_fold_is_the_serial_fold),
        cmocka_unit_test(test_rows_that_lie_apart),  cmocka_unit_test(test_refusals),
        cmocka_unit_test(test_memory),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
