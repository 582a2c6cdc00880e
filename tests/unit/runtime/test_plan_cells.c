/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* test_plan_cells.c - similar requests share a decision, yet rules and tables hold to the column, whatever the earlier calls. */
#include <math.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "base/splitmix.h"
#include "decision.h"
#include "device/choice_fields.h"
#include "engine/tuned_results.h"
#include "plan/cell_sources.h"

static uint64_t seed = 1;

static int64_t below(int64_t limit) { return (int64_t)(st_random_bits(&seed) % (uint64_t)limit); }

/* From 1 to `most`, evenly on a logarithmic scale. */
static int64_t log_uniform(int64_t most) { return llround(pow((double)most, (double)below(10001) / 10000)); }

static st_context *context_with(const char *rules) {
    static st_test_warnings warnings;
    st_set_variable("SPIRAL_HEUR_K", rules);
    st_context *context = st_context_with_warnings(&warnings);
    assert_null(strstr(warnings.text, "rules ignored"));
    return context;
}

static st_plan planned(st_context *context, const st_rank_request *request) {
    st_plan plan;
    assert_int_equal(st_plan_request(context, request, "cpu", NULL, &plan), ST_OK);
    return plan;
}

static st_plan decided_alone(st_context *context, const st_rank_request *request) {
    st_plan plan;
    (void)st_decide_for(context, request, NULL, &plan);
    return plan;
}

static void assert_same_plan(const st_plan *one, const st_plan *other) {
    assert_memory_equal(&one->choice, &other->choice, sizeof one->choice);
    assert_int_equal(one->source, other->source);
    assert_string_equal(one->kernel, other->kernel);
    assert_true(one->predicted_ns == other->predicted_ns);
}

/* ---- a plan depends on its request alone ---- */

static st_rank_request random_request(void) {
    const int64_t cols = log_uniform(1 << 16), rows = (int64_t)1 << 3 * below(3);
    const int64_t k = below(10) == 0 ? cols - below(cols < 3 ? 1 : 3) : log_uniform(cols);
    st_rank_request request = st_request_for(ST_TOPK + (int32_t)below(4), rows, cols, k);
    request.threads = 1;
    if (request.kind == ST_WINDOW) {
        const int64_t margin = log_uniform(cols - k + 1) - 1;
        request.lo = below(2) ? margin : cols - k - margin;
        request.hi = request.lo + k;
    }

    const int64_t strides[][2] = {{cols, 1}, {cols, 1}, {cols + below(99), 1}, {-cols, 1}, {0, 1}, {2 * cols, 2}, {1, 64}, {2, 64}};
    const int64_t *chosen = strides[below(8)];
    request.row_stride = chosen[0];
    request.col_stride = chosen[1];
    return request;
}

static void everyone_gets_the_same_plan_in_any_order(void **state) {
    (void)state;
    enum { COUNT = 20000 };
    static st_rank_request requests[COUNT];
    static st_choice chosen[COUNT];
    st_context *forward = context_with(NULL), *backward = context_with(NULL);
    for (int i = 0; i < COUNT; i++) {
        requests[i] = random_request();
        chosen[i] = planned(forward, &requests[i]).choice;
    }

    int changed = 0;
    for (int i = COUNT - 1; i >= 0; i--) {
        const st_plan plan = planned(backward, &requests[i]), alone = decided_alone(backward, &requests[i]);
        st_plan other = planned(NULL, &requests[i]);
        assert_memory_equal(&plan.choice, &chosen[i], sizeof plan.choice);
        if (getenv("ST_CPU_DISABLE") == NULL) assert_same_plan(&plan, &other); /* only a context reads that variable */
        assert_int_equal(st_plan_for(backward, &requests[i], &(st_plan_place){sizeof(st_plan_place), .device = "cpu"}, &other), ST_OK);
        assert_same_plan(&plan, &other);
        assert_int_equal(st_plan_fallback(backward, &requests[i], "cpu", &other), ST_OK);
        assert_memory_equal(&plan.choice, &other.choice, sizeof plan.choice);
        if (st_choice_same(&plan.choice, &alone.choice)) continue;

        changed++;
        const char *explanation = st_explanation(backward, &requests[i], NULL);
        assert_non_null(strstr(explanation, plan.kernel));
        assert_non_null(strstr(explanation, "similar requests share one plan"));
    }
    assert_in_range(changed, 0, COUNT / 500);
    st_context_destroy(forward);
    st_context_destroy(backward);
}

/* ---- few decisions ---- */

static st_rank_request topk_of(int64_t cols) { return st_request_for(ST_TOPK, 1, cols, 16); }
static st_rank_request sort_of(int64_t cols) { return st_request_for(ST_TOPK, 1, cols, cols); }
static st_rank_request tenth_of(int64_t cols) { return st_request_for(ST_BOTTOMK, 8, cols, cols / 10); }

static st_rank_request slice_of(int64_t cols) {
    st_rank_request request = st_request_for(ST_MIDK, 8, cols, 16);
    request.row_stride = cols + 1;
    return request;
}

static st_rank_request window_of(int64_t cols) {
    st_rank_request request = st_request_for(ST_WINDOW, 1, cols, 0);
    request.lo = cols * 9 / 10;
    request.hi = request.lo + 16;
    return request;
}

/* How many of 4,096 widths need a decision. */
static int count_decisions(const char *rules, st_rank_request (*request_of)(int64_t cols)) {
    st_context *context = context_with(rules);
    const st_sources sources = st_sources_of(context, 0);
    int count = 0;
    for (int64_t cols = 4097; cols <= 8192; cols++) {
        const st_rank_request request = request_of(cols);
        st_target target;
        st_plan plan;
        st_plan_origin origin;
        assert_int_equal(st_target_find(context, &request, "cpu", NULL, &target), ST_OK);
        const st_plan_key key = st_plan_key_of(&target.request, 0, &target.caps);
        const st_cell_memo memo = st_plan_cache_cells(context->plans, &key);
        assert_int_equal(st_decide_in_cell(context->registry.items, &target.caps, &target.request, &sources, &memo, &plan, &origin), ST_OK);
        count += !origin.is_cached;
    }
    st_context_destroy(context);
    return count;
}

static void new_widths_seldom_need_a_decision(void **state) {
    (void)state;
    static const char *const programs[] = {
        "c == 5003", "c >= 50 * k", "log2(c) > 12.5", "c % 4000 < 2000", "k > 99 && c % 2", "device(\"none\") && c % 2", "cpu || c % 2"};
    if (!ST_HAS_CELLS) skip();
    st_rank_request (*const shapes[])(int64_t) = {topk_of, sort_of, tenth_of, slice_of, window_of};
    for (size_t i = 0; i < sizeof shapes / sizeof shapes[0]; i++) assert_in_range(count_decisions(NULL, shapes[i]), 1, 100);
    for (size_t i = 0; i < sizeof programs / sizeof programs[0]; i++) {
        char rules[256];
        snprintf(rules, sizeof rules, "mk: sel(%s, radix, keep); soft(kl, 2, 1, mk == radix && (%s))", programs[i], programs[i]);
        assert_in_range(count_decisions(rules, topk_of), 1, 100);
    }
    assert_in_range(count_decisions("soft(tile, c, c, k > 99)", topk_of), 1, 100);
}

/* ---- rules hold to the column ---- */

static void append(char *text, const char *more, size_t bytes) {
    const size_t used = strlen(text);
    memcpy(text + used, more, bytes);
    text[used + bytes] = '\0';
}

/* Appends a random expression. In a form, @ stands for an operand. Its numbers are near the columns and k that the test asks about. */
static void append_expression(char *text, int depth) {
    static const char *const leaves[] = {"c", "c", "k", "(c - 2100)", "(2300 - c)", "(k - 27)", "0", "1", "7", "27", "100", "2222", "-3"};
    static const char *const forms[] = {"(@ + @)",      "(@ - @)",        "(@ * @)",       "(@ / @)",  "(@ % @)",   "(@ < @)",
                                        "(@ >= @)",     "(@ == @)",       "(@ != @)",      "(@ && @)", "(@ || @)",  "(!@)",
                                        "(-@)",         "log2(@)",        "floor(@ / 9)",  "ceil(@)",  "min(@, @)", "max(@, @)",
                                        "sel(@, @, @)", "clamp(@, @, @)", "band(@, @, @)", "(@ <= @)", "(@ > @)"};
    const char *form = depth == 0 ? leaves[below(sizeof leaves / sizeof *leaves)] : forms[below(sizeof forms / sizeof *forms)];
    for (; *form != '\0'; form++) {
        if (*form == '@' && depth > 0)
            append_expression(text, (int)below(depth));
        else
            append(text, form, 1);
    }
}

/* The CPU leaves `ch` as it is, and its cost model ignores it, so only the rules decide it. */
static void random_rules_hold_to_the_column(void **state) {
    (void)state;
    static const char *const programs[] = {"ch: sel(@, 7, keep)",
                                           "ch: clamp(@, 0, 2)",
                                           "ch: sel(@, keep, 5); kl: 1 + (ch == 5)",
                                           "soft(ch, 7, 1, @)",
                                           "soft(ch, 7, clamp(@, -1, 1), 1)",
                                           "soft(ch, 1 + (@ > 0), 1, 1)",
                                           "soft(ch, 7, 1, 1); penalty_if(ch == 7 && @, 2)"};
    st_context *context = context_with(NULL);
    for (int round = 0; round < 3000; round++) {
        const char *program = programs[round % (int)(sizeof programs / sizeof *programs)], *hole = strchr(program, '@');
        char text[4096] = "";
        append(text, program, (size_t)(hole - program));
        append_expression(text, 3);
        append(text, hole + 1, strlen(hole + 1));
        if (st_context_set_rules(context, "random", text, strlen(text)) != ST_OK) fail_msg("%s: %s", text, st_last_message());

        for (int i = 0; i < 12; i++) {
            static const int64_t near[] = {2100, 2200, 2222, 2300};
            const int64_t cols = i % 2 ? near[below(4)] + below(3) - 1 : 2049 + below(512);
            const st_rank_request request = st_request_for(ST_TOPK, 1, cols, 25 + below(4));
            const st_plan plan = planned(context, &request), alone = decided_alone(context, &request);
            if (plan.choice.ch != alone.choice.ch || plan.choice.kl != alone.choice.kl)
                fail_msg("%s, for c %lld and k %lld", text, (long long)cols, (long long)request.k);
        }
    }
    st_context_destroy(context);
}

/* ---- tables hold to the column ---- */

static st_table *table_of(const st_context *context, int64_t cols_min, int64_t cols_max, int64_t k_min, int64_t k_max, const char *form) {
    const st_device_identity *here = &context->tables.views[0].identity;
    st_table_entry entry = {.rows = 1, .cols_min = cols_min, .cols_max = cols_max, .k_min = k_min, .k_max = k_max, .n = 9, .gain = 1};
    st_table *table;
    entry.sg = here->caps.subgroup;
    entry.decided = 1 << ST_FIELD_MK;
    entry.choice.mk = ST_MK_RADIX;
    snprintf(entry.device, sizeof entry.device, "%.100s%s", here->device, form);
    snprintf(entry.backend, sizeof entry.backend, "%s", here->backend);
    snprintf(entry.isa, sizeof entry.isa, "%s", here->isa);
    snprintf(entry.kernel_hash, sizeof entry.kernel_hash, "%s", here->kernel_hash);
    assert_int_equal(st_table_build(&context->resources.host, &entry, 1, "test", &table), ST_OK);
    return table;
}

static void assert_radix_only_in(st_context *context, int64_t cols_min, int64_t cols_max, int64_t k_min, int64_t k_max) {
    for (int64_t cols = 4990; cols < 5030; cols++)
        for (int64_t k = 96; k < 104; k++) {
            const st_rank_request request = st_request_for(ST_TOPK, 1, cols, k);
            const int is_inside = cols >= cols_min && cols <= cols_max && k >= k_min && k <= k_max;
            assert_int_equal(planned(context, &request).choice.mk == ST_MK_RADIX, is_inside);
        }
}

static void a_table_holds_to_the_column(void **state) {
    (void)state;
    static const int64_t areas[][4] = {{5005, 5011, 0, 999}, {1, 9999, 99, 100}, {5003, 5003, 101, 101}};
    st_context *context = context_with(NULL);
    for (int i = 0; i < 3; i++) {
        st_table *table = table_of(context, areas[i][0], areas[i][1], areas[i][2], areas[i][3], "");
        assert_int_equal(st_context_set_table(context, table, 0), ST_OK);
        assert_radix_only_in(context, areas[i][0], areas[i][1], areas[i][2], areas[i][3]);
        st_table_close(table);
    }
    st_context_destroy(context);
}

static void a_result_of_st_tune_holds_for_its_shape_alone(void **state) {
    (void)state;
    if (!ST_HAS_TUNED_RESULTS) skip();
    st_context *context = context_with(NULL);
    const st_rank_request request = st_request_for(ST_TOPK, 1, 5003, 100);
    st_target target;
    assert_radix_only_in(context, 0, 0, 0, 0);
    assert_int_equal(st_target_find(context, &request, "cpu", NULL, &target), ST_OK);
    assert_int_equal(st_tuned_add(context, &target, table_of(context, 1, 9999, 0, 999, "")), ST_OK);
    assert_radix_only_in(context, 5003, 5003, 100, 100);
    st_context_destroy(context);
}

/* ---- lengths ---- */

static int runs_radix(st_context *context, int has_lengths, int has_plan) {
    static float input[5000], values[16];
    static int64_t indices[16];
    const int64_t length = 4000;
    const st_rank_buffers buffers = {sizeof buffers, .input = input, .values = values, .indices = indices,
                                     .lengths = has_lengths ? &length : NULL};
    const st_rank_request request = topk_of(5000);
    const st_plan plan = planned(context, &request);
    st_trace trace = {.struct_size = sizeof trace};
    assert_int_equal(st_trace_begin(&trace), ST_OK);
    assert_int_equal(has_plan ? st_execute_rank(context, &plan, &buffers) : st_rank(context, &request, &buffers), ST_OK);
    st_trace_end();
    return strstr(trace.kernel, "radix") != NULL;
}

static void assert_radix_only_with_lengths(st_context *context) {
    for (int i = 0; i < 4; i++) assert_int_equal(runs_radix(context, i % 2, i / 2), i % 2);
}

static void calls_with_lengths_get_what_is_meant_for_them(void **state) {
    (void)state;
    st_context *context = context_with(NULL);
    st_table *table = table_of(context, 1, 9999, 0, 999, " lengths");
    assert_int_equal(st_context_set_table(context, table, 0), ST_OK);
    assert_radix_only_with_lengths(context);
    assert_int_equal(st_context_set_table(context, NULL, 0), ST_OK);
    st_table_close(table);

    const st_rank_request request = topk_of(5000);
    char key[256], rule[512];
    assert_int_equal(st_plan_identity(context, &request, &(st_plan_place){sizeof(st_plan_place), .device = "cpu"}, key), ST_OK);
    snprintf(rule, sizeof rule, "mk: sel(device(\"%s lengths\"), radix, keep)", key);
    assert_int_equal(st_context_set_rules(context, "test", rule, strlen(rule)), ST_OK);
    assert_radix_only_with_lengths(context);
    st_context_destroy(context);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(everyone_gets_the_same_plan_in_any_order, st_forget_heuristics),
        cmocka_unit_test_setup(new_widths_seldom_need_a_decision, st_forget_heuristics),
        cmocka_unit_test_setup(random_rules_hold_to_the_column, st_forget_heuristics),
        cmocka_unit_test_setup(a_table_holds_to_the_column, st_forget_heuristics),
        cmocka_unit_test_setup(a_result_of_st_tune_holds_for_its_shape_alone, st_forget_heuristics),
        cmocka_unit_test_setup(calls_with_lengths_get_what_is_meant_for_them, st_forget_heuristics),
    };
    return cmocka_run_group_tests(tests, st_open_state_folder, st_close_state_folder);
}
