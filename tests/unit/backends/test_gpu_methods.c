/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* test_gpu_methods.c - the table of methods: a plan's name says what runs, and each method can be chosen, turned off and probed. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

#include "gpu/select/fit.h"
#include "gpu_plan/planner.h"
#include "kernel_names.h"
#include "random_elements.h"
#include "spiraltorch/spiraltorch.h"

enum { MAX_METHODS = 32, MAX_CHOICES = 64 };

static st_gpu_program program;

static st_device_caps h200(void) {
    st_device_caps caps = st_caps_with_shared_mem(st_caps_cuda(32, 1024), 48 << 10);
    caps.compute_units = 132;
    caps.architecture = 90;
    return caps;
}

static st_gpu_limits limits_of(const st_device_caps *caps) {
    const int32_t backend = st_gpu_is_simt(caps->backend) ? caps->backend : 0;
    return (st_gpu_limits){UINT32_MAX,
                           (uint32_t)caps->max_workgroup,
                           (uint32_t)st_caps_shared_budget(caps),
                           65535,
                           (uint32_t)caps->lanes,
                           (uint32_t)caps->compute_units,
                           256,
                           backend,
                           (int32_t)caps->architecture};
}

/* Composes all rows, and returns the method of the last step, or NULL if they need several programs. */
static const st_gpu_method *compose(const st_rank_request *request, const st_choice *choice, const st_device_caps *caps) {
    const uint64_t width = (uint64_t)st_request_width(request);
    const st_gpu_opened opened = {.limits = limits_of(caps)};
    st_gpu_layout layout = {
        .row_stride = request->row_stride, .col_stride = request->col_stride, .values_stride = width, .indices_stride = width};
    layout.output_rows = (uint64_t)request->rows;
    assert_int_equal(st_gpu_compose_some(request, choice, &opened, 1, &layout, &program), ST_OK);
    return layout.output_rows == (uint64_t)request->rows ? program.steps[program.count - 1].method : NULL;
}

static bool runs_handwritten(void) {
    bool found = false;
    for (uint32_t i = 0; i < program.count; i++) found |= program.steps[i].variant.kernel->handwritten != NULL;
    return found;
}

static void note(const st_gpu_method *method, bool *has_run) {
    for (int i = 0; st_gpu_methods[i] != NULL; i++) has_run[i] |= st_gpu_methods[i] == method;
}

static void assert_all_have_run(const bool *has_run) {
    for (int i = 0; st_gpu_methods[i] != NULL; i++)
        if (!has_run[i]) fail_msg("%s never ran", st_gpu_methods[i]->name);
}

static st_rank_request random_request(st_random *random) {
    const int64_t cols = st_random_size(random, (int64_t)2 << st_random_below(random, 22));
    const int64_t k =
        st_random_chance(random, 1, 8) ? cols : st_random_size(random, st_min_i64(cols, (int64_t)2 << st_random_below(random, 14)));
    st_rank_request request, resolved;
    st_rank_request_init(&request, (int32_t)st_random_between(random, ST_TOPK, ST_BOTTOMK), st_random_size(random, (1 << 24) / cols), cols,
                         k);
    request.dtype = (st_dtype)st_random_between(random, ST_F32, ST_U64);
    request.order = st_random_chance(random, 1, 3) ? ST_UNSORTED : ST_SORTED;
    if (st_random_chance(random, 1, 4)) {
        request.row_stride = 1;
        request.col_stride = request.rows;
    }
    assert_int_equal(st_request_check(&request, 1, &resolved), ST_OK);
    return resolved;
}

static void test_the_name_of_each_candidate_says_what_runs(void **state) {
    (void)state;
    const st_device_caps devices[] = {h200(), st_caps_hip(64, 1024), st_caps_wgpu(32, 1, 256)};
    bool has_run[MAX_METHODS] = {};
    st_random random;
    st_random_seed(&random, 1);
    for (int i = 0; i < 1500; i++) {
        const st_device_caps *caps = &devices[i % 3];
        const st_rank_request request = random_request(&random);
        st_choice choices[MAX_CHOICES];
        const int32_t count = st_gpu_candidates(&request, caps, choices, MAX_CHOICES);
        assert_in_range(count, 1, MAX_CHOICES - 1);
        for (const st_choice *choice = choices; choice < choices + count; choice++) {
            const st_gpu_method *method = compose(&request, choice, caps);
            if (method == NULL) continue;
            char name[64], ran[64];
            const bool splits = program.steps[0].numbers.pieces > 1 && method->splits != NULL;
            snprintf(ran, sizeof ran, "%s/%s%s", st_backend_name(caps->backend), method->name, splits ? "_2pass" : "");
            st_gpu_describe(&request, choice, caps, name);
            assert_string_equal(name, ran);
            assert_int_equal(runs_handwritten(), method->backends != 0);
            assert_false(runs_handwritten() && (choice->mkd == ST_MKD_PORTABLE || caps->backend == ST_BACKEND_WGPU));
            note(method, has_run);
        }
    }
    assert_all_have_run(has_run);
}

/* The tuner and Self-Rewrite take their contenders from these families. */
static void test_a_rule_and_the_tuner_can_turn_handwritten_kernels_off(void **state) {
    (void)state;
    static const struct {
        int64_t rows, cols, k;
        const char *rule, *handwritten, *portable;
    } cases[] = {{4096, 8192, 100, "mk: radix", "cuda/vector_radix", "cuda/radix"},
                 {1, 1 << 24, 100000, "mk: radix; u2: 1", "cuda/vector_radix_2pass", "cuda/radix_2pass"}};
    const st_device_caps caps = h200();
    const st_plan_place place = {.struct_size = sizeof place, .caps = &caps};
    st_context *context;
    assert_int_equal(st_context_create(NULL, &context), ST_OK);
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++)
        for (int is_portable = 0; is_portable < 2; is_portable++) {
            const char *wanted = is_portable ? cases[i].portable : cases[i].handwritten;
            char rules[64];
            st_rank_request request;
            st_plan plan;
            st_plan_family families[MAX_CHOICES];
            int32_t count, listed = 0;
            st_rank_request_init(&request, ST_TOPK, cases[i].rows, cases[i].cols, cases[i].k);
            snprintf(rules, sizeof rules, "%s; mkd: %s", cases[i].rule, is_portable ? "portable" : "auto");
            assert_int_equal(st_context_set_rules(context, "test", rules, strlen(rules)), ST_OK);
            assert_int_equal(st_plan_for(context, &request, &place, &plan), ST_OK);
            assert_string_equal(plan.kernel, wanted);
            assert_int_equal(st_plan_families(context, &request, &place, families, MAX_CHOICES, &count), ST_OK);
            for (int32_t j = 0; j < count; j++) listed += strcmp(families[j].kernel, wanted) == 0;
            assert_int_equal(listed, 1);
        }
    st_context_destroy(context);
}

static void test_the_cases_of_check_run_every_method(void **state) {
    (void)state;
    const st_device_caps caps = h200();
    bool has_run[MAX_METHODS] = {};
    st_kernel_case found = {.struct_size = sizeof found};
    int32_t position = 0;
    for (; st_kernel_case_at(position, &found, ST_F32, NULL) == ST_OK; position++) {
        st_rank_request request;
        assert_int_equal(st_request_check(&found.request, 1, &request), ST_OK);
        st_gpu_normalise(&request, &caps, &found.choice, NULL);
        note(compose(&request, &found.choice, &caps), has_run);
    }
    assert_all_have_run(has_run);
    assert_int_equal(st_kernel_case_at(position, &found, ST_F32, NULL), ST_E_RANGE);
    assert_int_equal(st_kernel_case_at(-1, &found, ST_F32, NULL), ST_E_RANGE);
    assert_int_equal(st_kernel_case_at(0, &found, 0, NULL), ST_E_ARGUMENT);
    assert_int_equal(st_kernel_case_at(0, NULL, ST_F32, NULL), ST_E_ARGUMENT);
}

static void test_a_step_gets_the_dynamic_shared_memory_of_its_architecture(void **state) {
    (void)state;
    static const int64_t kib[][2] = {{0, 48},  {61, 48}, {70, 96},  {75, 64},   {80, 163},
                                     {86, 99}, {89, 99}, {90, 227}, {100, 227}, {120, 99}};
    st_device_caps caps = h200();
    for (size_t i = 0; i < sizeof kib / sizeof *kib; i++)
        for (uint32_t excess = 0; excess < 2; excess++) {
            caps.architecture = kib[i][0];
            const st_gpu_limits limits = limits_of(&caps);
            st_gpu_composer composer = {.limits = &limits, .program = &program};
            const st_gpu_variant variant = {
                .kernel = &st_gpu_filter_kernel, .shared_bytes = (uint32_t)(kib[i][1] << 10) + excess, .parts = 1};
            program.count = 0;
            assert_int_equal(st_gpu_add(&composer, &variant, &(st_gpu_numbers){.rows = 1, .pieces = 1}, NULL),
                             excess ? ST_E_CAPACITY : ST_OK);
        }
}

static void test_each_device_has_rates_of_its_backend_with_a_source(void **state) {
    (void)state;
    st_device_caps caps = h200();
    for (caps.backend = ST_BACKEND_WGPU; caps.backend <= ST_BACKEND_MPS; caps.backend++)
        for (caps.architecture = 0; caps.architecture < 200; caps.architecture += 10) {
            const st_gpu_rates *rates = st_gpu_rates_of(&caps);
            assert_int_equal(rates->backend, caps.backend);
            assert_true(strncmp(rates->source, "measured", 8) == 0 || strncmp(rates->source, "simulated", 9) == 0 ||
                        strncmp(rates->source, "assumed", 7) == 0);
        }
    caps.backend = ST_BACKEND_CUDA;
    caps.architecture = -1;
    assert_int_equal(st_caps_check(&caps), ST_E_ARGUMENT);
}

static void test_a_missing_file_is_named(void **state) {
    (void)state;
    static const st_gpu_kernel kernel = {.name = "new", .files = "entry.wgsl entry"};
    char text[4096];
    assert_int_equal(st_gpu_write(&(st_gpu_variant){.kernel = &kernel}, text, sizeof text).status, ST_E_UNSUPPORTED);
    assert_string_equal(st_last_message(), "kernel new: kernels/ has no file entry");
}

int main(void) {
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_the_name_of_each_candidate_says_what_runs),
                                       cmocka_unit_test(test_a_rule_and_the_tuner_can_turn_handwritten_kernels_off),
                                       cmocka_unit_test(test_the_cases_of_check_run_every_method),
                                       cmocka_unit_test(test_a_step_gets_the_dynamic_shared_memory_of_its_architecture),
                                       cmocka_unit_test(test_each_device_has_rates_of_its_backend_with_a_source),
                                       cmocka_unit_test(test_a_missing_file_is_named)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
