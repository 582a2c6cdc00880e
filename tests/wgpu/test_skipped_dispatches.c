/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* test_skipped_dispatches.c - faulty_driver.c skips each dispatch of a plan in turn, and no tuner may accept that plan. */
#define _GNU_SOURCE /* setenv */
#include <dlfcn.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "engine/context_state.h"
#include "engine/measuring.h"
#include "engine/planning.h"
#include "faulty_driver.h"
#include "online/learner_state.h"
#include "spiraltorch/spiraltorch.h"
#include "temporary_file.h"

#define DEVICE "wgpu:0"

/* One dispatch, a pass for each digit of a top-k and of a median, and a radix sort. */
static const st_survey_cell selections[] = {
    {ST_MIDK, ST_F32, 1, 4, 3000, 4},
    {ST_TOPK, ST_F32, 1, 1, 20000, 200},
    {ST_MIDK, ST_F32, 1, 1, 40000, 1},
    {ST_TOPK, ST_U8, 1, 1, 20000, 20000},
};
enum { SELECTIONS = sizeof selections / sizeof selections[0], MAX_ELEMENTS = 40000 };

static st_context *context;
static st_skipping *skipping;
static char home[256], complaint[ST_MESSAGE_BYTES];

static void keep_complaint(void *user, const char *message) {
    (void)user;
    snprintf(complaint, sizeof complaint, "%s", message);
}

static void open_context(void) {
    static const st_host host = {.struct_size = sizeof host, .warn = keep_complaint};
    st_context_options options = {.struct_size = sizeof options, .threads = 1, .host = &host};
#ifdef ST_FAULTY_DRIVER
    options.wgpu_library = ST_FAULTY_DRIVER;
#endif
    const char *driver = getenv("ST_TEST_WGPU");
    if (options.wgpu_library == NULL || driver == NULL || strcmp(driver, "llvmpipe") != 0) skip();
    skipping = dlsym(dlopen(options.wgpu_library, RTLD_NOW), "st_test_skipping");
    *skipping = (st_skipping){0};
    st_memory *memory = NULL;
    assert_int_equal(st_context_create(&options, &context), ST_OK);
    assert_int_equal(st_memory_create(context, DEVICE, 4, &memory), ST_OK); /* opening the device takes a dispatch */
    st_memory_destroy(memory);
}

static int set_up(void **state) {
    (void)state;
    st_temporary_folder(home);
    return setenv("SPIRALTORCH_HOME", home, 1) | setenv("ST_SELF_CHECK", "0", 1);
}

static int tear_down(void **state) {
    (void)state;
    st_context_destroy(context);
    context = NULL;
    st_remove_folder(home);
    return unsetenv("ST_SELF_REWRITE");
}

/* A rule selects the plan. That enters it in a race on the caller's data, however slow the cost model predicts it to be. */
static st_plan plan_of(int selection) {
    const char *rule = selection == 0 ? "mk: 3; u2: 0; wg: 32; tile: 64; ctile: 64" : "mk: 3; u2: 1; wg: 32; tile: 64; ctile: 64";
    st_rank_request request;
    st_plan plan;
    st_cell_request(&selections[selection], &request);
    assert_int_equal(st_context_set_rules(context, "test", rule, strlen(rule)), ST_OK);
    assert_int_equal(st_plan_request(context, &request, DEVICE, NULL, &plan), ST_OK);
    return plan;
}

static int is_same(const st_choice *a, const st_choice *b) { return memcmp(a, b, sizeof *a) == 0; }

/* ---- the offline tuner ---- */

typedef struct race {
    st_plan victim; /* the device refuses all other candidates */
    int runs;
} race;

/* The victim is the fastest. Only the first runs are real, and the fallback's are intact. */
static st_status simulate(void *user, st_trial *trial, const st_plan *plan, int64_t repetitions, double *ns) {
    enum { REAL_RUNS = 4 };
    race *r = user;
    st_plan fallback;
    assert_int_equal(st_plan_fallback(context, &plan->request, DEVICE, &fallback), ST_OK);
    const int is_fallback = is_same(&plan->choice, &fallback.choice);
    const int is_in_race = plan->request.cols == r->victim.request.cols;
    if (is_in_race && !is_fallback && !is_same(&plan->choice, &r->victim.choice)) return ST_E_UNSUPPORTED;
    skipping->spared_runs = is_fallback;
    const st_status status = r->runs++ < REAL_RUNS ? st_trial_run(trial, plan, 1, ns) : ST_OK;
    skipping->spared_runs = 0;
    *ns = (is_fallback ? 2e5 : 1e5) * (double)repetitions;
    return status;
}

static st_survey_finding measure(st_tuner_options options, st_trial_timer timer, const st_survey_cell *cell) {
    st_tuner *tuner;
    st_survey_finding finding;
    int32_t stopped;
    options.struct_size = sizeof options;
    options.device = DEVICE;
    options.wrong = keep_complaint;
    complaint[0] = '\0';
    assert_int_equal(st_tuner_create(context, &options, &tuner), ST_OK);
    tuner->timer = timer;
    if (timer != NULL) {
        static float data[MAX_ELEMENTS];
        assert_int_equal(st_unit_normal(cell->dtype, cell->rows, cell->cols, data), ST_OK);
        assert_int_equal(st_tuner_set_data(tuner, cell->dtype, cell->rows, cell->cols, data), ST_OK);
    }
    assert_int_equal(st_tuner_enable_matmul(tuner), ST_OK);
    if (st_tuner_measure(tuner, cell, &finding, &stopped) != ST_OK) fail_msg("%s", st_last_message());
    st_tuner_destroy(tuner);
    return finding;
}

static void test_the_race_of_selections(void **state) {
    (void)state;
    open_context();
    for (int i = 0; i < SELECTIONS; i++) {
        long dispatch = 0;
        do {
            race r = {.victim = plan_of(i)};
            *skipping = (st_skipping){.dispatch = ++dispatch};
            const st_survey_finding finding = measure((st_tuner_options){.user = &r}, simulate, &selections[i]);
            assert_int_equal(is_same(&finding.choice, &r.victim.choice), skipping->skipped == 0);
            assert_int_equal(strstr(complaint, r.victim.kernel) != NULL, skipping->skipped > 0);
        } while (skipping->skipped > 0);
        assert_true(dispatch > 1);
    }
}

static int32_t stops_after_two_candidates(void *user) {
    int *runs = user;
    return skipping->skipped > 0 || ++*runs > 3; /* the fallback is verified and timed, and then the next is verified */
}

/* The victim is the next candidate, and then the fallback itself, whose scratch still holds the right numbers. */
static void race_kernels(st_survey_cell cell) {
    open_context();
    for (long spared_runs = 2; spared_runs >= 0; spared_runs -= 2) {
        long dispatch = 0;
        do {
            *skipping = (st_skipping){.dispatch = ++dispatch, .spared_runs = spared_runs};
            measure((st_tuner_options){.user = &(int){0}, .stops = stops_after_two_candidates}, NULL, &cell);
            assert_int_equal(strstr(complaint, "wrong answer: wgpu/") != NULL, skipping->skipped > 0);
        } while (skipping->skipped > 0);
        assert_true(dispatch > 2);
    }
}

static void test_the_race_of_ffts(void **state) {
    (void)state;
    race_kernels((st_survey_cell){ST_FFT, ST_F32, 1, 2, 1 << 14, 0});
}

static void test_the_race_of_products(void **state) {
    (void)state;
    race_kernels((st_survey_cell){ST_MATMUL, ST_F32, 1, 32, 32, 4096});
}

/* ---- the online tuner ---- */

/* Calls a plan, with its own run intact. Returns its bucket's contest, with the learner locked, or NULL if trials have not begun. */
static st_contest *call(const st_plan *plan) {
    static float input[MAX_ELEMENTS], values[MAX_ELEMENTS];
    static int64_t indices[MAX_ELEMENTS];
    const st_rank_buffers buffers = {.struct_size = sizeof buffers, .input = input, .values = values, .indices = indices};
    assert_int_equal(st_unit_normal(plan->request.dtype, plan->request.rows, plan->request.cols, input), ST_OK);
    skipping->spared_runs = 1;
    assert_int_equal(st_execute_rank(context, plan, &buffers), ST_OK);
    pthread_mutex_lock(&context->learner->mutex);
    for (st_contest_entry *entry = context->learner->contests.newest; entry != NULL; entry = entry->older) {
        st_contest *contest = &entry->contest;
        const st_rank_request *request = &contest->plan.request;
        if (contest->state >= ST_CONTEST_ON && request->cols == plan->request.cols && request->k == plan->request.k) return contest;
    }
    return NULL;
}

/* The plan challenges itself, so that every buffer holds just what the skipped dispatch would have written. */
static st_challenger challenge(const st_plan *plan) {
    st_learner *learner = context->learner;
    assert_non_null(learner);
    st_challenger challenger = {.choice = plan->choice};
    for (int is_entered = 0; !challenger.is_checked; pthread_mutex_unlock(&learner->mutex)) {
        atomic_store(&learner->all_ns, is_entered ? INT64_MAX / 2 : INT64_MIN / 2); /* the budget for trials */
        st_contest *contest = call(plan);
        if (contest == NULL) continue;
        if (is_entered) challenger = contest->challengers[0];
        contest->challengers[0] = challenger;
        contest->at = 0;
        contest->count = is_entered = 1;
        contest->state = ST_CONTEST_ON;
    }
    return challenger;
}

static void test_self_rewrite(void **state) {
    (void)state;
    setenv("ST_SELF_REWRITE", "1", 1);
    open_context();
    for (int i = 0; i < SELECTIONS; i++) {
        const st_plan plan = plan_of(i);
        long dispatch = 0;
        do {
            *skipping = (st_skipping){.dispatch = ++dispatch};
            complaint[0] = '\0';
            const st_challenger challenger = challenge(&plan);
            assert_true(skipping->skipped > 0 ? challenger.is_out : complaint[0] == '\0');
            if (dispatch == 1) assert_non_null(strstr(complaint, plan.kernel));
        } while (skipping->skipped > 0);
    }
}

int main(void) {
    const struct CMUnitTest tests[] = {cmocka_unit_test_setup_teardown(test_the_race_of_selections, set_up, tear_down),
                                       cmocka_unit_test_setup_teardown(test_the_race_of_ffts, set_up, tear_down),
                                       cmocka_unit_test_setup_teardown(test_the_race_of_products, set_up, tear_down),
                                       cmocka_unit_test_setup_teardown(test_self_rewrite, set_up, tear_down)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
