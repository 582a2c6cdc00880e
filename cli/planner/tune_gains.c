/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* tune_gains.c - measures and prints the times before and after tuning. */
#include "planner/tune_gains.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "io/sink_forms.h"
#include "support/choice_json.h"
#include "support/options.h"

enum { SHOWN_REJECTIONS = 10 };

void st_tune_gains_reject(st_tune_gains *gains, const char *message) {
    char **grown = (char **)realloc((void *)gains->rejections, ((size_t)gains->rejection_count + 1) * sizeof *grown);
    char *copy = grown != NULL ? strdup(message) : NULL;
    if (grown != NULL) gains->rejections = grown;
    if (copy != NULL) grown[gains->rejection_count++] = copy;
    gains->is_out_of_memory |= copy == NULL;
}

void st_tune_gains_free(st_tune_gains *gains) {
    for (int64_t i = 0; i < gains->rejection_count; i++) free(gains->rejections[i]);
    free((void *)gains->rejections);
    free(gains->list);
}

int st_tune_gains_measure(st_tuner *tuner, const st_survey *survey, int32_t most, st_tune_gains *gains) {
    int32_t stopped = 0;
    gains->list = calloc((size_t)most, sizeof *gains->list);
    if (gains->list == NULL || gains->is_out_of_memory) return st_cli_fail("tune", "not enough memory");
    if (st_tuner_gains(tuner, survey, gains->list, most, &gains->count, &stopped) != ST_OK)
        return st_cli_fail("tune", "%s", st_last_message());
    return stopped ? ST_CLI_INTERRUPTED : ST_CLI_OK;
}

int st_tune_gains_blame_rules(const st_tune_gains *gains) {
    for (int32_t i = 0; i < gains->count; i++) {
        const st_tuner_gain *gain = &gains->list[i];
        if (gain->verdict == ST_GAIN_FASTER && (gain->source == ST_SOURCE_DSL || gain->source == ST_SOURCE_SOFTLOGIC)) return 1;
    }
    return 0;
}

static st_rank_request request_of(const st_survey_cell *cell) {
    st_rank_request request;
    st_rank_request_init(&request, cell->kind, cell->rows, cell->cols, cell->k);
    request.dtype = cell->dtype;
    request.threads = cell->threads;
    return request;
}

/* ln(the default's time / the winner's). A winner that is kept for its own shape alone has a stored gain of 0, and the default as a rival.
 */
static double measured_gain(st_context *tuned, st_context *by_default, const st_survey_finding *finding, const char *device) {
    const st_rank_request request = request_of(&finding->cell);
    st_plan winner, plan;
    if (finding->gain > 0 || by_default == NULL) return finding->gain;
    if (st_plan_with_choice(tuned, &request, device, &finding->choice, &winner) != ST_OK) return 0;
    if (st_plan_request(by_default, &request, NULL, &winner.caps, &plan) != ST_OK) return 0;

    for (const st_survey_rival *rival = finding->rivals; rival < finding->rivals + finding->rival_count; rival++)
        if (rival->behind > 0 && memcmp(&rival->choice, &plan.choice, sizeof plan.choice) == 0) return rival->behind;
    return 0;
}

double st_tune_sum_gains(st_context *tuned, const st_survey *survey, const char *device, int64_t *changed) {
    const st_context_options bare = {.struct_size = sizeof bare,
                                     .threads = st_context_threads(tuned),
                                     .heuristics = ST_HEURISTICS_NONE,
                                     .wgpu_library = "none",
                                     .cuda_library = "none",
                                     .hip_library = "none"};
    st_context *by_default = NULL;
    (void)st_context_create(&bare, &by_default); /* without memory for it, only the stored gains count */

    double sum = 0;
    st_survey_finding finding = {.struct_size = sizeof finding};
    for (int64_t i = 0; st_survey_at(survey, i, &finding) == ST_OK; i++) {
        const double gain = measured_gain(tuned, by_default, &finding, device);
        *changed += gain > 0;
        sum += gain;
    }
    st_context_destroy(by_default);
    return sum;
}

int st_tune_is_overruled(st_context *by_table, st_context *by_all, const st_survey_cell *cell, const char *device) {
    const st_rank_request request = request_of(cell);
    st_plan tabled, planned;
    return st_plan_request(by_table, &request, device, NULL, &tabled) == ST_OK &&
           st_plan_request(by_all, &request, device, NULL, &planned) == ST_OK &&
           (strcmp(tabled.kernel, planned.kernel) != 0 || tabled.predicted_ns != planned.predicted_ns);
}

static void print_rejections(const st_tune_gains *gains) {
    const long long count = gains->rejection_count;
    if (count == 0) return;
    printf("\nrejected or restricted %lld %s that led a race:\n", count, count == 1 ? "plan" : "plans");
    for (int64_t i = 0; i < count && i < SHOWN_REJECTIONS; i++) printf("  %s\n", gains->rejections[i]);
    if (count > SHOWN_REJECTIONS) printf("  and %lld more; --json lists them all\n", count - SHOWN_REJECTIONS);
}

static void print_heading(const st_tune_gains *gains, int64_t cells) {
    int has_gain = 0;
    for (int32_t i = 0; i < gains->count; i++) has_gain |= gains->list[i].verdict == ST_GAIN_FASTER;
    if (has_gain)
        printf("\nthe %d of %lld grid points with the largest gains:", gains->count, (long long)cells);
    else
        printf("\n%d of %lld grid points, none with a clear gain:", gains->count, (long long)cells);
}

int st_tune_gains_print(const st_tune_gains *gains, int64_t cells) {
    uint64_t length = 0;
    print_rejections(gains);
    (void)st_tuner_gains_text(gains->list, gains->count, NULL, 0, &length);
    char *text = malloc((size_t)length + 1);
    if (text == NULL) return st_cli_fail("tune", "not enough memory");
    const st_status status = st_tuner_gains_text(gains->list, gains->count, text, length + 1, &length);
    if (status == ST_OK && gains->count < cells) print_heading(gains, cells);
    if (status == ST_OK) printf("\n%s", text);
    free(text);
    return status == ST_OK ? ST_CLI_OK : st_cli_fail("tune", "%s", st_last_message());
}

static void write_side(st_json_writer *json, const char *name, const char *kernel, const st_choice *choice, double ns) {
    st_sink_member_object(json, name);
    st_json_member_string(json, "kernel", kernel);
    st_json_member_number(json, "ns", ns);
    st_choice_json(json, "choice", choice);
    st_json_end_object(json);
}

void st_tune_gains_json(const st_tune_gains *gains, st_json_writer *json) {
    static const char *const verdicts[] = {"default", "current", "faster", "unclear"};
    st_sink_member_array(json, "rejected");
    for (int64_t i = 0; i < gains->rejection_count; i++) st_json_string(json, gains->rejections[i]);
    st_json_end_array(json);
    st_sink_member_array(json, "gains");
    for (int32_t i = 0; i < gains->count; i++) {
        const st_tuner_gain *gain = &gains->list[i];
        st_json_begin_object(json);
        st_json_member_string(json, "kind", st_kind_name(gain->cell.kind));
        st_json_member_string(json, "dtype", st_dtype_name(gain->cell.dtype));
        st_json_member_integer(json, "rows", gain->cell.rows);
        st_json_member_integer(json, "cols", gain->cell.cols);
        st_json_member_integer(json, "k", gain->cell.k);
        st_json_member_integer(json, "threads", gain->cell.threads);
        st_json_member_string(json, "verdict", verdicts[gain->verdict]);
        write_side(json, "before", gain->kernel_before, &gain->before, gain->before_ns);
        write_side(json, "after", gain->kernel_after, &gain->after, gain->after_ns);
        st_json_member_number(json, "speedup", gain->speedup);
        st_json_member_number(json, "low", gain->low);
        st_json_member_number(json, "high", gain->high);
        st_json_end_object(json);
    }
    st_json_end_array(json);
}
