/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* test_slow_rules.c - a context warns once of a hard statement that makes a plan much slower, and of nothing else that does. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "spiraltorch/spiraltorch.h"

static st_context *context;
static char warning[1024];
static int warning_count;

static void keep_warning(void *user, const char *text) {
    (void)user;
    snprintf(warning, sizeof warning, "%s", text);
    warning_count++;
}

static int close_context(void **state) {
    (void)state;
    st_context_destroy(context);
    context = NULL;
    return 0;
}

static void open_context(const char *rules) {
    static const st_host host = {.struct_size = sizeof host, .warn = keep_warning};
    const st_context_options options = {.struct_size = sizeof options, .threads = 1, .host = &host, .heuristics = ST_HEURISTICS_NONE};
    close_context(NULL);
    assert_int_equal(st_context_create(&options, &context), ST_OK);
    assert_int_equal(st_context_set_rules(context, "mine", rules, strlen(rules)), ST_OK);
    warning_count = 0;
}

static st_rank_request request_of(int64_t cols, int64_t k) {
    st_rank_request request;
    st_rank_request_init(&request, ST_TOPK, 8, cols, k);
    return request;
}

static st_plan plan_of(int64_t cols, int64_t k, const char *device) {
    const st_rank_request request = request_of(cols, k);
    st_plan plan;
    assert_int_equal(st_plan_request(context, &request, device, NULL, &plan), ST_OK);
    return plan;
}

static double estimate_of(int64_t cols, int64_t k) {
    const st_rank_request request = request_of(cols, k);
    st_rules_cost cost = {.struct_size = sizeof cost};
    assert_int_equal(st_plan_rules_cost(context, &request, NULL, &cost), ST_OK);
    return cost.factor;
}

static void a_slow_statement_wins_and_warns_once(void **state) {
    (void)state;
    for (int is_auto = 0; is_auto < 2; is_auto++) {
        const char *device = is_auto ? "auto" : "cpu";
        open_context("kl: keep\nmk: sel(k > 16, bitonic, keep)");
        plan_of(65536, 8, device);
        assert_int_equal(warning_count, 0);

        assert_non_null(strstr(plan_of(65536, 64, device).kernel, "bitonic"));
        assert_int_equal(warning_count, 1);
        assert_ptr_equal(strstr(warning, "slow rule: mine:2 makes this plan "), warning);
        assert_non_null(strstr(warning, "8 x 65536"));
        assert_non_null(strstr(warning, "soft("));

        plan_of(65536, 64, device);
        plan_of(32768, 32, device);
        assert_int_equal(warning_count, 1);
    }
}

/* Finding auto's device leaves the plan in the cache, where the call then finds it. */
static void only_a_plan_for_a_call_warns(void **state) {
    (void)state;
    const st_rank_request request = request_of(65536, 64);
    char text[8192];
    uint64_t length;
    st_plan plan;
    open_context("mk: sel(k > 16, bitonic, keep); kl: 2");
    assert_int_equal(st_plan_for(context, &request, NULL, &plan), ST_OK);
    assert_int_equal(st_plan_explain(context, &request, NULL, NULL, 0, text, sizeof text, &length), ST_OK);
    plan_of(64, 8, "auto");
    assert_int_equal(warning_count, 0);

    plan_of(65536, 64, "auto");
    assert_int_equal(warning_count, 1);
    *strstr(warning, " (") = '\0';
    assert_non_null(strstr(text, warning + strlen("slow rule: ")));
}

static void the_warning_begins_at_a_factor_of_four(void **state) {
    (void)state;
    static const char *const rules[] = {"mk: bitonic", "mk: radix", "mk: shared; mkd: heap"};
    int below = 0, above = 0;
    for (size_t i = 0; i < sizeof rules / sizeof rules[0]; i++) {
        for (int64_t k = 1; k <= 4096; k *= 2) {
            open_context(rules[i]);
            const double estimate = estimate_of(8192, k);
            plan_of(8192, k, "cpu");
            assert_int_equal(warning_count, estimate >= 4);
            below += estimate > 2 && estimate < 4;
            above += estimate >= 4 && estimate < 8;
        }
    }
    assert_true(below > 0 && above > 0);
}

/* bench/tuning/slow_rule_warning.py measures such calls. */
static void the_estimate_follows_what_the_kernels_do(void **state) {
    (void)state;
    st_rank_request request;
    st_plan plan;
    open_context("u2: 1");
    st_rank_request_init(&request, ST_TOPK, 1, 1 << 18, 2048); /* a top-k's split counts nothing */
    request.dtype = ST_F64;
    assert_int_equal(st_plan_request(context, &request, "cpu", NULL, &plan), ST_OK);
    assert_int_equal(warning_count, 0);

    open_context("mk: shared; mkd: heap; ctile: 512");
    st_rank_request_init(&request, ST_MIDK, 8, 32768, 256); /* too little of a row is left for the heap to hand over */
    assert_int_equal(st_plan_request(context, &request, "cpu", NULL, &plan), ST_OK);
    assert_int_equal(warning_count, 1);
}

static void a_slow_soft_rule_never_warns(void **state) {
    (void)state;
    int is_blamed = 0;
    open_context("soft(mk, bitonic, 9, 1)");
    assert_non_null(strstr(plan_of(65536, 64, "cpu").kernel, "bitonic"));
    assert_int_equal(warning_count, 0);

    /* Nor does it beside a hard statement that costs a little, to which the explanation attributes the whole factor. */
    for (int64_t cols = 4096; cols <= 1 << 20; cols *= 4) { /* where that happens depends on the instruction set */
        for (int64_t k = 1; k <= cols; k *= 2) {
            open_context("u2: 1");
            if (estimate_of(cols, k) >= 4) continue;
            open_context("u2: 1; soft(mk, bitonic, 9, 1)");
            is_blamed |= estimate_of(cols, k) >= 4;
            plan_of(cols, k, "cpu");
            assert_int_equal(warning_count, 0);
        }
    }
    assert_true(is_blamed);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(a_slow_statement_wins_and_warns_once, close_context),
        cmocka_unit_test_teardown(only_a_plan_for_a_call_warns, close_context),
        cmocka_unit_test_teardown(the_warning_begins_at_a_factor_of_four, close_context),
        cmocka_unit_test_teardown(the_estimate_follows_what_the_kernels_do, close_context),
        cmocka_unit_test_teardown(a_slow_soft_rule_never_warns, close_context),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
