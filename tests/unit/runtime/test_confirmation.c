/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* test_confirmation.c - the tuner reports only confirmed winners. The kernels really run, but their timings are simulated. */
#define _GNU_SOURCE /* setenv */
#include <math.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "base/default_json_parser.h"
#include "engine/measuring.h"
#include "engine/planning.h"
#include "spiraltorch/spiraltorch.h"
#include "temporary_file.h"
#include "tuner/probe_data.h"

enum { ROWS = 4, COLS = 2000, K = 8 };
static const st_survey_cell cell = {ST_TOPK, ST_F32, 1, ROWS, COLS, K};

/* The default takes 100 us, and most other plans 130 us. `favorite` and `second` name the kernels that are faster. */
typedef struct machine {
    st_context *context;
    st_tuner *tuner;
    st_plan fallback;
    const char *favorite, *second;
    double favorite_ns;
    st_probe_data weak_data; /* on which the favorite takes weak_ns; ST_PROBE_KINDS: none */
    int64_t weak_cols;       /* likewise for rows of at least this length; 0: none */
    double weak_ns;
    int64_t lucky_samples;   /* if not 0, the favorite loses its lead after this many samples */
    int64_t unlucky_samples; /* it gains its lead only after this many */
    int64_t samples, stop_after, interrupt_every;
    int rejections;
    char rejection[ST_MESSAGE_BYTES]; /* the first */
} machine;

/* Recognizes the data by the result that the trial's last run selected from it. */
static int ran_on(const machine *here, const st_trial *trial, const st_rank_request *request, st_probe_data kind) {
    static float input[4 * ROWS * COLS], values[2][4 * ROWS * K];
    static int64_t indices[2][4 * ROWS * K];
    if (kind == ST_PROBE_KINDS || request->cols != COLS) return 0;
    st_probe_data_fill(kind, ST_F32, ROWS, COLS, input);
    assert_int_equal(st_topk(here->context, ST_F32, input, ROWS, COLS, K, values[0], indices[0]), ST_OK);
    assert_int_equal(st_trial_answer(trial, values[1], indices[1]), ST_OK);
    const size_t count = (size_t)ROWS * K;
    return memcmp(indices[0], indices[1], count * sizeof(int64_t)) == 0 &&
           memcmp((const void *)values[0], (const void *)values[1], count * sizeof(float)) == 0;
}

static double favorite_time(machine *here, const st_trial *trial, const st_plan *plan) {
    if (++here->samples <= here->unlucky_samples) return 1.6e5;
    if (here->lucky_samples != 0 && here->samples > here->lucky_samples) return 1.05e5;
    if (here->interrupt_every != 0 && here->samples % here->interrupt_every == 0) return 10 * here->favorite_ns;
    const int is_weak =
        ran_on(here, trial, &plan->request, here->weak_data) || (here->weak_cols != 0 && plan->request.cols >= here->weak_cols);
    return is_weak ? here->weak_ns : here->favorite_ns;
}

static st_status simulate(void *user, st_trial *trial, const st_plan *plan, int64_t repetitions, double *ns) {
    machine *here = user;
    st_plan fallback;
    const st_status status = st_trial_run(trial, plan, 1, ns);
    assert_int_equal(st_plan_fallback(here->context, &plan->request, "cpu", &fallback), ST_OK);
    *ns = 1.3e5;
    if (memcmp(&plan->choice, &fallback.choice, sizeof plan->choice) == 0)
        *ns = 1e5;
    else if (strstr(plan->kernel, here->favorite) != NULL)
        *ns = favorite_time(here, trial, plan);
    else if (here->second != NULL && strstr(plan->kernel, here->second) != NULL)
        *ns = 0.8e5;
    *ns *= (double)repetitions;
    return status;
}

static void listen(void *user, const char *message) {
    machine *here = user;
    if (here->rejections++ == 0) snprintf(here->rejection, sizeof here->rejection, "%s", message);
}

static int32_t stops(void *user) {
    const machine *here = user;
    return here->stop_after != 0 && here->samples >= here->stop_after;
}

static int set_up(void **state) {
    static machine here;
    static float data[ROWS * COLS];
    const st_context_options context_options = {.struct_size = sizeof context_options, .threads = 1, .heuristics = ST_HEURISTICS_NONE};
    const st_tuner_options options = {.struct_size = sizeof options, .device = "cpu", .user = &here, .stops = stops, .rejected = listen};
    st_rank_request request;
    here = (machine){.favorite = "heap", .favorite_ns = 0.5e5, .weak_data = ST_PROBE_KINDS, .weak_ns = 1.3e5};
    for (int i = 0; i < ROWS * COLS; i++) data[i] = (float)(i * 7919 % 4001);
    st_cell_request(&cell, &request);
    assert_int_equal(st_context_create(&context_options, &here.context), ST_OK);
    assert_int_equal(st_plan_fallback(here.context, &request, "cpu", &here.fallback), ST_OK);
    assert_int_equal(st_tuner_create(here.context, &options, &here.tuner), ST_OK);
    assert_int_equal(st_tuner_set_data(here.tuner, ST_F32, ROWS, COLS, data), ST_OK);
    here.tuner->timer = simulate;
    *state = &here;
    return 0;
}

static int tear_down(void **state) {
    machine *here = *state;
    st_tuner_destroy(here->tuner);
    st_context_destroy(here->context);
    return 0;
}

static st_survey_finding measure(machine *here) {
    st_survey_finding finding;
    int32_t stopped = 1;
    here->rejections = 0;
    here->samples = 0;
    assert_int_equal(st_tuner_measure(here->tuner, &cell, &finding, &stopped), ST_OK);
    assert_true(stopped == 0 && finding.n > 0);
    return finding;
}

static void assert_rejected(machine *here, const char *reason) {
    const st_survey_finding finding = measure(here);
    assert_memory_equal(&finding.choice, &here->fallback.choice, sizeof finding.choice);
    assert_true(finding.gain == 0 && (here->lucky_samples != 0 || fabs(finding.mean_log_ns - log(1e5)) < 1e-9));
    assert_int_equal(here->rejections, 1);
    assert_non_null(strstr(here->rejection, "topk f32 4x2000 k 8, 1 thread: "));
    assert_non_null(strstr(here->rejection, here->favorite));
    if (strstr(here->rejection, reason) == NULL) fail_msg("\"%s\" lacks \"%s\"", here->rejection, reason);
}

static void a_robust_winner_is_confirmed(void **state) {
    machine *here = *state;
    here->weak_data = ST_PROBE_ASCENDING;
    here->weak_ns = 1.2e5; /* within the limit */
    const st_survey_finding finding = measure(here);
    assert_true(finding.choice.mkd == ST_MKD_HEAP && fabs(finding.gain - log(2)) < 1e-9);
    assert_int_equal(here->rejections, 0);
}

static void interruptions_reject_nothing(void **state) {
    machine *here = *state;
    here->interrupt_every = 7;
    assert_int_equal(measure(here).choice.mkd, ST_MKD_HEAP);
}

static void a_winner_that_is_slow_on_any_kind_of_data_is_rejected(void **state) {
    machine *here = *state;
    for (here->weak_data = 0; here->weak_data < ST_PROBE_KINDS; here->weak_data++) {
        char reason[ST_REASON_BYTES];
        snprintf(reason, sizeof reason, "speedup 2.00x (2.00 to 2.00), but 1.30x the default's time on %s",
                 st_probe_data_name(here->weak_data));
        assert_rejected(here, reason);
    }
    here->weak_data = ST_PROBE_ASCENDING;
    assert_true(measure(here).noise == 0); /* so that it replaces an earlier result for the cell */
}

static void a_winner_that_is_slow_at_a_nearby_shape_keeps_its_own(void **state) {
    machine *here = *state;
    here->weak_cols = 2829; /* beyond the entry's range */
    assert_true(measure(here).gain > 0 && here->rejections == 0);

    here->weak_cols = 2828;
    const st_survey_finding finding = measure(here);
    assert_true(finding.choice.mkd == ST_MKD_HEAP && finding.gain == 0 && finding.noise == 0);
    assert_int_equal(here->rejections, 1);
    assert_non_null(strstr(here->rejection, "at the nearby shape 3x2828 k 6; it is kept for the measured shape only"));

    /* The nearby shape fails on an earlier kind of data than the measured one does. */
    here->weak_data = ST_PROBE_CONSTANT;
    assert_rejected(here, st_probe_data_name(ST_PROBE_CONSTANT));
}

/* Reports take the gain from there. */
static void a_winner_for_its_own_shape_has_the_confirmed_gain_with_its_rivals(void **state) {
    machine *here = *state;
    here->weak_cols = 2828;
    here->second = "/"; /* all other plans beat the default, and would fill the list */
    const st_survey_finding finding = measure(here);
    const st_survey_rival *last = &finding.rivals[finding.rival_count - 1];
    assert_true(finding.gain == 0 && finding.rival_count == ST_SURVEY_RIVALS);
    assert_memory_equal(&last->choice, &here->fallback.choice, sizeof last->choice);
    assert_true(fabs(last->behind - log(2)) < 1e-9);
}

/* This is what st_tune passes on as warnings. */
static void a_tuner_can_report_only_plans_that_are_slow_at_their_own_shape(void **state) {
    machine *here = *state;
    here->tuner->reports_only_weak_plans = 1;
    here->weak_cols = 2828;
    assert_true(measure(here).choice.mkd == ST_MKD_HEAP && here->rejections == 0);

    here->favorite_ns = 0.98e5;
    assert_true(measure(here).choice.mkd != ST_MKD_HEAP && here->rejections == 0);

    here->favorite_ns = 0.5e5;
    here->weak_data = ST_PROBE_NORMAL;
    assert_rejected(here, st_probe_data_name(ST_PROBE_NORMAL));
}

/* The number of the favorite's samples in the race alone. */
static int64_t samples_of_race(machine *here) {
    st_survey_finding finding;
    int32_t stopped = 0;
    int64_t last = 0;
    for (here->lucky_samples = 1; here->rejections == 0; last = here->lucky_samples++) {
        here->samples = 0;
        assert_in_range(here->lucky_samples, 1, 200);
        assert_int_equal(st_tuner_measure(here->tuner, &cell, &finding, &stopped), ST_OK);
    }
    return last;
}

static void a_lucky_winner_is_rejected(void **state) {
    machine *here = *state;
    here->lucky_samples = samples_of_race(here);
    assert_rejected(here, "speedup 0.95x (0.95 to 0.95), slower");
}

static void a_tiny_gain_is_rejected(void **state) {
    machine *here = *state;
    here->favorite_ns = 0.98e5;
    assert_rejected(here, "speedup 1.02x");
}

static void the_runner_up_replaces_a_rejected_winner(void **state) {
    machine *here = *state;
    here->weak_data = ST_PROBE_ASCENDING;
    here->second = "filter";
    const st_survey_finding finding = measure(here);
    assert_true(finding.choice.mkd != ST_MKD_HEAP && fabs(finding.gain - log(1.25)) < 1e-9);
    assert_int_equal(here->rejections, 1);
}

static void a_stopped_confirmation_gives_no_result(void **state) {
    machine *here = *state;
    (void)measure(here);
    const int64_t all = here->samples;
    for (here->stop_after = 1; here->stop_after < all - 1; here->stop_after += 9) {
        st_survey_finding finding;
        int32_t stopped = 0;
        here->samples = 0;
        assert_int_equal(st_tuner_measure(here->tuner, &cell, &finding, &stopped), ST_OK);
        assert_true(stopped == 1 && finding.n == 0 && here->rejections == 0);
    }
}

static st_survey *survey_of(st_survey_finding finding) {
    const int64_t shape[] = {ROWS, COLS};
    const st_survey_options options = {sizeof options, 1, 1, 1, 1, 1, &cell.kind, &cell.dtype, &cell.threads, shape, &cell.k, 1 << 20};
    st_survey *survey = NULL;
    assert_int_equal(st_survey_create(NULL, &options, &survey), ST_OK);
    assert_int_equal(st_survey_record(survey, &finding), ST_OK);
    return survey;
}

/* Tunes and installs. The machine's context is then a new one that reads the table. Returns the mkd of its plan for `cols`. */
static int32_t install(machine *here, int64_t cols) {
    const st_context_options options = {.struct_size = sizeof options, .threads = 1, .heuristics = ST_HEURISTICS_TABLE};
    const st_tuner before = *here->tuner;
    st_survey *survey = survey_of(measure(here));
    st_survey_device device = {.struct_size = sizeof device};
    st_survey_installed installed = {.struct_size = sizeof installed};
    st_tuner_options same = before.options;
    st_plan plan;
    same.device = "cpu";
    assert_int_equal(st_survey_device_of(here->context, "cpu", &device), ST_OK);
    assert_int_equal(st_survey_install(survey, &device, NULL, NULL, 0, &installed), ST_OK);
    st_survey_destroy(survey);
    tear_down((void *[]){here});
    assert_int_equal(st_context_create(&options, &here->context), ST_OK);
    assert_int_equal(st_tuner_create(here->context, &same, &here->tuner), ST_OK);
    assert_int_equal(st_tuner_set_data(here->tuner, ST_F32, ROWS, COLS, before.data), ST_OK);
    here->tuner->timer = simulate;
    assert_int_equal(st_plan_rank(here->context, ST_TOPK, ROWS, cols, K, NULL, &plan), ST_OK);
    return plan.choice.mkd;
}

static int64_t heap_plans(const machine *here) {
    st_choice choices[ST_RACE_MOST];
    int32_t count = 0, heaps = 0;
    assert_int_equal(st_rank_candidates(here->context, &here->fallback.request, "cpu", choices, ST_RACE_MOST, &count), ST_OK);
    for (int32_t i = 0; i < count; i++) heaps += choices[i].mkd == ST_MKD_HEAP;
    return heaps;
}

static void an_installed_plan_is_never_replaced_by_a_slower_one(void **state) {
    machine *here = *state;
    char folder[256];
    if (st_own_json_parser() == NULL) skip();
    st_temporary_folder(folder);
    setenv("SPIRALTORCH_HOME", folder, 1);
    assert_int_equal(install(here, COLS + 1), ST_MKD_HEAP);
    here->unlucky_samples = 3 * heap_plans(here); /* it drops out of the race */
    assert_int_equal(install(here, COLS + 1), ST_MKD_HEAP);
    here->unlucky_samples = 0;
    here->weak_cols = 2828;
    here->second = "filter";
    assert_int_equal(install(here, COLS), ST_MKD_HEAP);
    assert_int_equal(install(here, COLS + 1), here->fallback.choice.mkd); /* unconfirmed, it keeps only its own shape */
    here->favorite_ns = 0.9e5;
    assert_int_not_equal(install(here, COLS), ST_MKD_HEAP);
    st_remove_folder(folder);
}

static void the_closing_table_shows_the_confirmation(void **state) {
    machine *here = *state;
    st_survey *survey = survey_of(measure(here));
    st_tuner_gain gain;
    int32_t count = 0, stopped = 0;
    here->favorite_ns = 1.05e5;
    assert_int_equal(st_tuner_gains(here->tuner, survey, &gain, 1, &count, &stopped), ST_OK);
    assert_true(count == 1 && gain.verdict == ST_GAIN_FASTER && fabs(gain.speedup - 2) < 1e-9);
    st_survey_destroy(survey);
}

static void probe_data_has_its_properties(void **state) {
    (void)state;
    enum { LENGTH = 100000, COUNT = 3 * LENGTH }; /* more than one period */
    static double data[COUNT];
    for (st_probe_data kind = 0; kind < ST_PROBE_KINDS; kind++) {
        int rises = 0, falls = 0, ties = 0, nans = 0;
        st_probe_data_fill(kind, ST_F64, 3, LENGTH, data);
        for (int i = 1; i < COUNT; i++) {
            rises += data[i] > data[i - 1];
            falls += data[i] < data[i - 1];
            ties += data[i] == data[i - 1];
            nans += isnan(data[i]) != 0;
        }
        static const int percent[ST_PROBE_KINDS][4] = {[ST_PROBE_ASCENDING] = {100, 0, 0, 0}, [ST_PROBE_DESCENDING] = {0, 100, 0, 0},
                                                       [ST_PROBE_NORMAL] = {50, 50, 0, 0},    [ST_PROBE_FEW_VALUES] = {37, 37, 25, 0},
                                                       [ST_PROBE_SPARSE] = {1, 1, 98, 0},     [ST_PROBE_NAN] = {32, 32, 0, 20},
                                                       [ST_PROBE_CONSTANT] = {0, 0, 100, 0}};
        const int found[4] = {rises, falls, ties, nans};
        for (int i = 0; i < 4; i++) assert_true(fabs(100.0 * found[i] / COUNT - percent[kind][i]) < 0.9);
    }
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_robust_winner_is_confirmed, set_up, tear_down),
        cmocka_unit_test_setup_teardown(interruptions_reject_nothing, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_winner_that_is_slow_on_any_kind_of_data_is_rejected, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_winner_that_is_slow_at_a_nearby_shape_keeps_its_own, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_winner_for_its_own_shape_has_the_confirmed_gain_with_its_rivals, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_tuner_can_report_only_plans_that_are_slow_at_their_own_shape, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_lucky_winner_is_rejected, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_tiny_gain_is_rejected, set_up, tear_down),
        cmocka_unit_test_setup_teardown(the_runner_up_replaces_a_rejected_winner, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_stopped_confirmation_gives_no_result, set_up, tear_down),
        cmocka_unit_test_setup_teardown(an_installed_plan_is_never_replaced_by_a_slower_one, set_up, tear_down),
        cmocka_unit_test_setup_teardown(the_closing_table_shows_the_confirmation, set_up, tear_down),
        cmocka_unit_test(probe_data_has_its_properties),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
