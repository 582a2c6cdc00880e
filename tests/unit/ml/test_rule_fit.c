/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* test_rule_fit.c - st_spiralk_fit when memory or the output runs out. tests/cli/test_kdsl_fit.py checks what it learns. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "failing_host.h"
#include "spiraltorch/spiraltorch.h"
#include "temporary_file.h"

static const char rules[] = "soft(mk, radix, 9, 1) # too slow\n";
static char folder[256], findings[300];

/* Saves results for four shapes, in each of which the fallback wins and radix takes e times as long. */
static int save_findings(void **state) {
    const int32_t kind = ST_TOPK, threads = 1;
    const st_dtype dtype = ST_F32;
    const int64_t shapes[] = {1, 50000, 1, 60000, 1, 70000, 1, 80000}, k = 4;
    const st_survey_options options = {sizeof options, 1, 1, 1, 4, 1, &kind, &dtype, &threads, shapes, &k, 1 << 30};
    const st_context_options plain = {.struct_size = sizeof plain, .threads = 1, .heuristics = ST_HEURISTICS_NONE};
    st_survey_device device = {.struct_size = sizeof device};
    st_context *context = NULL;
    st_survey *survey = NULL;
    char signature[256];
    (void)state;
    st_temporary_folder(folder);
    snprintf(findings, sizeof findings, "%s/state", folder);
    assert_int_equal(st_context_create(&plain, &context), ST_OK);
    assert_int_equal(st_survey_create(NULL, &options, &survey), ST_OK);
    for (int i = 0; i < 4; i++) {
        st_plan plan;
        assert_int_equal(st_plan_rank(context, kind, 1, shapes[2 * i + 1], k, NULL, &plan), ST_OK);
        st_survey_finding finding = {sizeof finding, {kind, dtype, 1, 1, shapes[2 * i + 1], k}, plan.choice, .n = 8, .rival_count = 1};
        finding.rivals[0] = (st_survey_rival){plan.choice, 1};
        finding.rivals[0].choice.mk = ST_MK_RADIX;
        finding.rivals[0].choice.mkd = ST_MKD_AUTO;
        assert_int_equal(st_survey_record(survey, &finding), ST_OK);
    }
    assert_int_equal(st_survey_device_of(context, "cpu", &device), ST_OK);
    snprintf(signature, sizeof signature, "test|%s|%s|", device.device, device.kernel_hash);
    assert_int_equal(st_survey_save(survey, findings, signature), ST_OK);
    st_survey_destroy(survey);
    st_context_destroy(context);
    return 0;
}

static int remove_findings(void **state) {
    (void)state;
    st_remove_folder(folder);
    return 0;
}

static st_status fit_with(const st_host *host, uint64_t capacity, st_rule_fit *fit) {
    const st_context_options plain = {.struct_size = sizeof plain, .threads = 1, .host = host, .heuristics = ST_HEURISTICS_NONE};
    const st_rule_fit_options options = {.struct_size = sizeof options, .findings = findings, .device = "cpu"};
    st_context *context = NULL;
    char out[64];
    st_status status = st_context_create(&plain, &context);
    if (status == ST_OK) status = st_spiralk_fit(context, rules, strlen(rules), &options, out, capacity, fit);
    st_context_destroy(context);
    return status;
}

static void a_short_output_is_an_error(void **state) {
    st_rule_fit fit = {.struct_size = sizeof fit};
    (void)state;
    assert_int_equal(fit_with(NULL, 20, &fit), ST_E_CAPACITY);
    assert_int_equal(fit.length, 0);
}

static void failed_allocations_leak_nothing(void **state) {
    (void)state;
    for (int64_t fail_at = 1, failures = 1; failures > 0; fail_at++) {
        st_failing_host failing;
        st_rule_fit fit = {.struct_size = sizeof fit};
        st_failing_host_open(&failing, fail_at);
        const st_status status = fit_with(&failing.host, 64, &fit);
        failures = failing.failures;
        assert_true(status == ST_OK || (status == ST_E_MEMORY && failures > 0));
        if (status == ST_OK) assert_true(fit.improved && fit.before.regret > 2.7 && fit.after.regret == 1);
        assert_true(st_failing_host_close(&failing));
    }
}

int main(void) {
    const struct CMUnitTest tests[] = {cmocka_unit_test(a_short_output_is_an_error), cmocka_unit_test(failed_allocations_leak_nothing)};
    return cmocka_run_group_tests(tests, save_findings, remove_findings);
}
