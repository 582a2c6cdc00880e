/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* test_planned_tiles.c - products run with the tile that the planner chooses, and no plan changes a bit. */
#include <stdio.h>
#include <string.h>

#include "primitives/gpu/accel_queue.h"
#include "spiraltorch/measure.h"
#include "spiraltorch/plan.h"
#include "twins.h"

typedef struct product {
    twin a, b, out;
    st_rank_request request;
} product;

static product product_of(int64_t batch, int64_t rows, int64_t cols, int64_t terms) {
    product made;
    made.a = random_twin(ST_F32, -1, 1, SHAPE(batch, rows, terms, 1));
    made.b = random_twin(ST_F32, -1, 1, SHAPE(batch, 1, terms, cols));
    made.out = random_twin(ST_F32, 0, 0, SHAPE(batch, rows, 1, cols));
    st_rank_request_init(&made.request, ST_MATMUL, rows, cols, terms);
    made.request.hi = batch;
    return made;
}

static void set_rules(const char *text) { OK(st_context_set_rules(context, "rules", text, strlen(text))); }

/* Multiplies, checks that the first dispatch has the tile of the public plan, and returns that plan. */
static st_plan multiply(const product *x, st_context *planner) {
    const st_accel_array zero = st_accel_real(0);
    st_plan plan;
    OK(st_plan_request(planner, &x->request, st_accel_info(gpu)->id, NULL, &plan));
    OK(st_accel_copy(gpu, &zero, &x->out.array));
    OK(st_accel_finish(gpu));
    OK(st_accel_product(gpu, &(st_accel_product_call){.a = &x->a.array, .b = &x->b.array, .out = &x->out.array}));
    st_accel_variant ran;
    memcpy(&ran, gpu->launches[0].kernel->variant.own, sizeof ran);
    assert_int_equal(ran.threads, plan.choice.wg);
    assert_int_equal(ran.sums, plan.choice.kl);
    assert_int_equal(ran.depth, plan.choice.ctile);
    return plan;
}

static void test_a_rule_selects_each_candidate_and_changes_no_bit(void **state) {
    (void)state;
    /* The second product is cut into pieces. The emulators are too slow for it. */
    const product products[] = {product_of(2, 35, 67, 21), product_of(1, 5, 6, 2100)};
    const int count_of_products = st_accel_info(gpu)->caps.backend == ST_BACKEND_WGPU ? 2 : 1;
    for (const product *x = products; x < products + count_of_products; x++) {
        st_choice choices[16];
        int32_t count = 0;
        set_rules("");
        assert_int_equal(multiply(x, context).source, ST_SOURCE_FALLBACK);
        OK(st_accel_download(gpu, x->out.array.buffer, ST_F32, 0, x->out.count, x->out.memory));
        OK(st_rank_candidates(context, &x->request, st_accel_info(gpu)->id, choices, 16, &count));
        assert_int_equal(count, 7);
        for (int32_t i = 0; i < count; i++) {
            char rules[128];
            snprintf(rules, sizeof rules, "wg: sel(matmul, %d, keep); kl: sel(matmul, %d, keep); ctile: sel(matmul, %d, keep)",
                     choices[i].wg, choices[i].kl, choices[i].ctile);
            set_rules(rules);
            const st_plan plan = multiply(x, context);
            assert_memory_equal(&plan.choice, &choices[i], sizeof plan.choice);
            expect_same(plan.kernel, x->out, 0, 0);
        }
    }
    set_rules("");
}

static void test_another_context_can_plan(void **state) {
    (void)state;
    static const char rules[] = "kl: sel(matmul, 8, keep)";
    const st_context_options options = {.struct_size = sizeof options, .threads = 1, .heuristics = ST_HEURISTICS_NONE};
    const product x = product_of(1, 9, 9, 9);
    st_context *other;
    OK(st_context_create(&options, &other));
    OK(st_context_set_rules(other, "rules", rules, strlen(rules)));
    st_context_plan_matmul_with(context, other);
    assert_int_equal(multiply(&x, other).choice.kl, 8);
    st_context_plan_matmul_with(context, NULL);
    st_context_destroy(other);
    assert_int_equal(multiply(&x, context).choice.kl, 4);
}

static void test_the_tuner_needs_matmul_enabled(void **state) {
    (void)state;
    const st_tuner_options options = {.struct_size = sizeof options, .device = st_accel_info(gpu)->id, .limit_ns = 1e6};
    const st_survey_cell thin = {ST_MATMUL, ST_F32, 0, 2, 8, 16};
    st_survey_finding finding;
    st_tuner *tuner;
    int32_t stopped;
    OK(st_tuner_create(context, &options, &tuner));
    assert_int_equal(st_tuner_measure(tuner, &thin, &finding, &stopped), ST_E_STATE);
    OK(st_tuner_enable_matmul(tuner));
    OK(st_tuner_measure(tuner, &thin, &finding, &stopped));
    assert_true(finding.n > 0 && finding.rival_count == 0 && st_tuner_wrong(tuner) == 0);
    st_tuner_destroy(tuner);
}

static void test_the_tuner_skips_oversized_tiles(void **state) {
    (void)state;
    const st_tuner_options options = {.struct_size = sizeof options, .device = st_accel_info(gpu)->id, .limit_ns = 1e6};
    const st_survey_cell small = {ST_MATMUL, ST_F32, 0, 5, 6, 2};
    st_survey_finding finding;
    st_tuner *tuner;
    int32_t stopped;
    OK(st_tuner_create(context, &options, &tuner));
    OK(st_tuner_enable_matmul(tuner));
    OK(st_tuner_measure(tuner, &small, &finding, &stopped));
    assert_int_equal(finding.rival_count, 1); /* only the two tiles of 32 x 32 ran */
    st_tuner_destroy(tuner);
}

int main(void) {
    const struct CMUnitTest tests[] = {DEVICE_TEST(test_a_rule_selects_each_candidate_and_changes_no_bit),
                                       DEVICE_TEST(test_another_context_can_plan), DEVICE_TEST(test_the_tuner_needs_matmul_enabled),
                                       DEVICE_TEST(test_the_tuner_skips_oversized_tiles)};
    return run_on_device(tests, sizeof tests / sizeof tests[0]);
}
