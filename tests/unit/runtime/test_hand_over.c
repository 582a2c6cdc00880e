/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* A rule's heap or k-way merge hands over to a GPU's filter if it would be far slower. What was measured, or chosen by a caller, never
 * does. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "decision.h"
#include "device/choice_fields.h"
#include "engine/planning.h"
#include "gpu_plan/planner.h"
#include "gpu_plan/substitutes.h"
#include "spiraltorch/spiraltorch.h"

static st_test_warnings warnings;

/* The plan for the top 1,024 of 8 x 65,536 on a CUDA device, under a rule or none. */
static st_plan plan_under(const char *rule, st_decision *decision) {
    const st_device_caps caps = st_caps_cuda(32, 1024);
    const st_rank_request request = st_request_for(ST_TOPK, 8, 65536, 1024);
    st_plan plan;
    st_set_variable("SPIRAL_HEUR_K", rule);
    st_context *context = st_context_with_warnings(&warnings);
    *decision = st_decide_for(context, &request, &caps, &plan);
    st_context_destroy(context);
    return plan;
}

static void expect_own_kernel(const st_plan *plan, int32_t mkd) {
    const st_choice running = st_gpu_running_choice(plan);
    assert_int_equal(plan->choice.mkd, mkd);
    assert_memory_equal(&running, &plan->choice, sizeof running);
    assert_null(strstr(plan->kernel, "filter"));
    assert_true(plan->predicted_ns == st_gpu_estimate(&plan->request, &plan->choice, &plan->caps));
}

static void test_slow_rules_run_the_default_filter(void **state) {
    (void)state;
    static const char *const rules[] = {"mk: 1; mkd: heap; tile: 2048", "mk: 1; mkd: kway; tile: 2048",
                                        "soft(mkd, 1, 20, 1); soft(tile, 2048, 20, 1)"};
    static const int32_t strategies[] = {ST_MKD_HEAP, ST_MKD_KWAY, ST_MKD_HEAP};
    st_decision decision;
    const st_plan usual = plan_under(NULL, &decision);
    for (int i = 0; i < 3; i++) {
        const st_plan plan = plan_under(rules[i], &decision);
        const st_choice running = st_gpu_running_choice(&plan);
        assert_true(plan.choice.mkd == strategies[i] && plan.choice.tile == 2048);
        assert_memory_equal(&running, &usual.choice, sizeof running);
        assert_string_equal(plan.kernel, usual.kernel);
        assert_true(plan.predicted_ns == usual.predicted_ns && decision.slowed == 1);
        assert_non_null(strstr(decision.notes[0], i == 1 ? "mkd kway hands over to the filter" : "mkd heap hands over to the filter"));
    }
}

/* Over all shapes, the limit is twice the filter's estimate, and there are shapes on each side of it. */
static void test_the_limit(void **state) {
    (void)state;
    const st_device_caps caps = st_caps_cuda(32, 1024);
    int counts[2] = {0, 0};
    st_set_variable("SPIRAL_HEUR_K", "mk: 1; mkd: kway");
    st_context *context = st_context_with_warnings(&warnings);
    for (int64_t cols = 16; cols < 100000; cols += cols / 8) {
        st_rank_request request = st_request_for(ST_TOPK, 1, cols, 4);
        request.dtype = ST_F64; /* a team would hold shorter keys, and always win */
        st_plan plan;
        st_choice filter;
        assert_int_equal(st_plan_request(context, &request, NULL, &caps, &plan), ST_OK);
        (void)st_gpu_should_hand_over(&plan.request, &caps, &plan.choice, &filter);
        const int is_slow = st_gpu_estimate(&plan.request, &plan.choice, &caps) > 2 * st_gpu_estimate(&plan.request, &filter, &caps);
        assert_int_equal(st_gpu_hands_over(&plan), is_slow);
        assert_int_equal(st_plan_request(context, &request, NULL, &caps, &plan), ST_OK); /* from the cache */
        assert_int_equal(plan.hands_over, is_slow);
        counts[is_slow]++;
    }
    st_context_destroy(context);
    assert_true(counts[0] > 0 && counts[1] > 0);
}

static void test_a_caller_s_choice_stays(void **state) {
    (void)state;
    st_decision decision;
    st_plan plan = plan_under("mk: 1; mkd: heap", &decision);
    assert_true(st_gpu_hands_over(&plan));
    plan.source = ST_SOURCE_CALLER;
    assert_false(st_gpu_hands_over(&plan));
    plan = plan_under(NULL, &decision);
    plan.choice.mkd = ST_MKD_HEAP;
    assert_false(st_gpu_hands_over(&plan));
}

static void test_a_measured_heap_stays(void **state) {
    (void)state;
    static const char entry[] =
        "[{\"rows\": 8, \"cols_min\": 1, \"cols_max\": 100000, \"k_max\": 2000, \"sg\": true, \"backend\": \"cuda\", "
        "\"mk\": 1, \"mkd\": 1, \"n\": 9, \"gain\": 0.3}]";
    st_decision decision;
    if (strstr(st_features(), "jansson: no") != NULL) {
        print_message("skipped: this build has no jansson, and reads no tables\n");
        skip();
    }
    st_install_table_text(entry, 1);
    st_plan plan = plan_under(NULL, &decision);
    expect_own_kernel(&plan, ST_MKD_HEAP);
    plan = plan_under("mkd: heap; tile: 1024", &decision);
    expect_own_kernel(&plan, ST_MKD_HEAP);
    plan = plan_under("mkd: kway", &decision); /* which nobody measured */
    assert_true(st_gpu_hands_over(&plan));
}

/* The plan under a learned rule for one field, which outweighs the cost model, and under a hard rule or none. */
static st_plan plan_learned(int32_t field, st_choice choice, const char *rule) {
    const st_device_caps caps = st_caps_cuda(32, 1024);
    st_rank_request request = st_request_for(ST_TOPK, 8, 65536, 1024);
    st_plan plan;
    request.threads = 1;
    st_set_variable("SPIRAL_HEUR_K", rule);
    st_context *context = st_context_with_warnings(&warnings);
    const st_learned_line line = {.bucket = st_bucket_of(&request, "a GPU", 1), .choice = choice, .fields = 1U << field, .weight = 2000};
    st_sources sources = st_sources_of(context, ST_BACKEND_CUDA - 1);
    sources.identity = line.bucket.device;
    sources.learned_from = ST_LEARNED_GIVEN;
    sources.learned = &line;
    assert_int_equal(st_decide(&context->registry.items[ST_BACKEND_CUDA - 1], &caps, &request, &sources, NULL, &plan, NULL), ST_OK);
    st_context_destroy(context);
    return plan;
}

static void test_a_learned_heap_stays(void **state) {
    (void)state;
    st_plan plan = plan_learned(ST_FIELD_MKD, (st_choice){.mkd = ST_MKD_HEAP}, NULL);
    expect_own_kernel(&plan, ST_MKD_HEAP);
    /* These learned rules say nothing about the hard rule's kernel. */
    plan = plan_learned(ST_FIELD_MKD, (st_choice){.mkd = ST_MKD_HEAP}, "mkd: kway");
    assert_true(st_gpu_hands_over(&plan));
    plan = plan_learned(ST_FIELD_WG, (st_choice){.wg = 128}, "mkd: heap");
    assert_true(plan.choice.wg == 128 && st_gpu_hands_over(&plan));
}

int main(void) {
    const struct CMUnitTest tests[] = {cmocka_unit_test_setup(test_slow_rules_run_the_default_filter, st_forget_heuristics),
                                       cmocka_unit_test_setup(test_the_limit, st_forget_heuristics),
                                       cmocka_unit_test_setup(test_a_caller_s_choice_stays, st_forget_heuristics),
                                       cmocka_unit_test_setup(test_a_measured_heap_stays, st_forget_heuristics),
                                       cmocka_unit_test_setup(test_a_learned_heap_stays, st_forget_heuristics)};
    return cmocka_run_group_tests(tests, st_open_state_folder, st_close_state_folder);
}
