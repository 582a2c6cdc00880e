/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* test_resident_tuning.c - the tuner and Self-Rewrite on device memory, with an emulated GPU whose clock has a favorite (clock.c). */
#define _GNU_SOURCE                 /* setenv, usleep */
#include "engine/resident_tuning.h" /* first, because its parameters would shadow the fixture's globals */

#include "ranking_there.h"

#include "base/default_json_parser.h"
#include "base/poison.h"
#include "base/splitmix.h"
#include "counts.h"
#include "engine/context_state.h"
#include "engine/measuring.h"
#include "engine/memories.h"
#include "engine/verification.h"
#include "gpu/device/gpu_run.h"
#include "resident_loop.h"
#include "simt/native/simt_device.h"
#include "simulated_calls.h"

static const char bad_rule[] = "soft(mk, bitonic, 9, topk)\n";
static char warning[512];
static _Atomic int has_warned;

static void keep_warning(void *user, const char *text) {
    (void)user;
    if (strstr(text, "slow rule: ") == text) return;
    snprintf(warning, sizeof warning, "%s", text);
    has_warned = 1;
}

static const st_host host = {.struct_size = sizeof host, .warn = keep_warning};
static const st_context_options on_emulator = {.struct_size = sizeof on_emulator,
                                               .host = &host,
                                               .threads = 1,
                                               .wgpu_library = "none",
                                               .cuda_library = ST_SIMT_LIBRARY,
                                               .nvrtc_library = ST_SIMT_LIBRARY};
static unsigned long (*costly_calls)(const char *part);
static void (*skip_kernel)(const char *kernel);

static resident_loop start(int32_t order, int has_lengths) {
    resident_loop loop = {device, 2, 300, 8, order, has_lengths, .options = &on_emulator};
    open_loop(&loop);
    return loop;
}

static int leave_home(void **state) {
    st_remove_folder(home);
    fail_call(NULL);
    return end_hip(state);
}

static void assert_kernel(st_plan plan, const char *family) {
    if (strstr(plan.kernel, family) == NULL) fail_msg("%s runs instead of %s", plan.kernel, family);
}

/* Whether the name of the next call's first kernel begins so. */
static int runs(const resident_loop *loop, void (*call)(const resident_loop *), const char *kernel) {
    static simt_counts counts;
    void (*take_counts)(simt_counts *);
    find(&take_counts, "simt_take_counts");
    take_counts(&counts);
    call(loop);
    take_counts(&counts);
    return strncmp(counts.of[0].name, kernel, strlen(kernel)) == 0;
}

static int runs_radix(const resident_loop *loop, void (*call)(const resident_loop *)) { return runs(loop, call, "st_radix"); }

/* ---- Self-Rewrite ----------------------------------------------------------------------------------------------------- */

/* Whether the loop's bucket has had all its trials. */
static int is_resting(const resident_loop *loop) { return contest_in_state(loop->context->learner, ST_CONTEST_RESTING) != NULL; }

static void learn_radix(int32_t order, int has_lengths, const char *rules) {
    enter_home(rules, "1");
    setenv("ST_SIMT_CLOCK", "radix+", 1);
    resident_loop loop = start(order, has_lengths);
    const st_plan before = loop.plan;
    assert_false(runs_radix(&loop, call_unprepared));
    const unsigned long compilations = costly_calls("Compile");
    ST_WAIT_UNTIL(has_switched(&loop), (call_unprepared(&loop), usleep(100)));
    assert_kernel(current_plan(&loop, order, has_lengths), "radix");
    ST_WAIT_UNTIL(runs_radix(&loop, call_unprepared), usleep(100));
    assert_int_equal(costly_calls("Compile"), compilations);
    close_loop(&loop);

    setenv("ST_SELF_REWRITE", "0", 1);
    loop = start(order, has_lengths);
    assert_true(runs_radix(&loop, call_unprepared));
    assert_null(strstr(current_plan(&loop, !order, has_lengths).kernel, "radix"));
    assert_kernel(current_plan(&loop, order, !has_lengths), has_lengths ? before.kernel : "radix");
    close_loop(&loop);
}

static void a_loop_under_a_bad_rule_ends_on_the_best_family(void **state) {
    (void)state;
    learn_radix(ST_SORTED, 0, bad_rule);
}

static void unsorted_calls_with_lengths_learn_their_own_rule(void **state) {
    (void)state;
    learn_radix(ST_UNSORTED, 1, "");
}

static st_gpu_prepared *prepared;
static st_memory_place scratch;
static void *stream;

static void in_context(void) {
    void *context;
    assert_int_equal(cuda.context_retain(&context, 0), 0);
    assert_int_equal(cuda.context_push(context), 0);
}

static void prepare(const resident_loop *loop) {
    uint64_t bytes;
    require_ok(st_gpu_prepare(loop->context, &loop->plan, &prepared, &bytes));
    scratch.memory = memory_with(loop, NULL, (int64_t)bytes);
    (void)st_gpu_address(loop->buffers.input.memory);
    in_context();
    assert_int_equal(cuda.stream_make(&stream, ST_CUDA_STREAM_NON_BLOCKING), 0);
}

static void unprepare(void) {
    void *context;
    assert_int_equal(cuda.stream_free(stream), 0);
    st_gpu_prepared_destroy(prepared);
    st_memory_destroy(scratch.memory);
    cuda.context_pop(&context);
    cuda.context_release(0);
}

static void launch(const resident_loop *loop) {
    const unsigned long before = costly_calls(NULL);
    require_ok(st_gpu_run_prepared(prepared, &loop->buffers, &scratch, stream));
    assert_int_equal(costly_calls(NULL), before);
}

static void call_prepared(const resident_loop *loop) {
    launch(loop);
    assert_int_equal(cuda.stream_finish(stream), 0);
    check_answer(loop);
}

/* As Python does: the host runs ahead of the GPU, and sizes the scratch for each call. */
static void call_tuned(const resident_loop *loop) {
    const uint64_t bytes = st_gpu_allow_tuning(prepared);
    if (bytes > st_memory_bytes(scratch.memory)) {
        st_memory_destroy(scratch.memory);
        scratch.memory = memory_with(loop, NULL, (int64_t)bytes);
    }
    launch(loop);
    call_prepared(loop);
}

static void prepared_calls_neither_wait_nor_compile_nor_allocate(void **state) {
    (void)state;
    enter_home(bad_rule, "1");
    setenv("ST_SIMT_CLOCK", "radix", 1);
    const resident_loop loop = start(ST_SORTED, 0);
    const uint64_t *const calls_seen = (const uint64_t *)&loop.context->learner->calls;
    prepare(&loop);
    for (int i = 0; i < 20; i++) call_prepared(&loop);
    assert_int_equal(*calls_seen, 0); /* a caller's own plan takes no part */
    ST_WAIT_UNTIL(has_switched(&loop), (call_tuned(&loop), usleep(100)));
    ST_WAIT_UNTIL(runs_radix(&loop, call_tuned), usleep(100));
    unprepare();
    close_loop(&loop);
    assert_int_equal(left(), 0);
}

/* Unprepared calls would otherwise run behind the thread's work. With one verified row, the thread also runs plans only to compile them. */
static void the_thread_leaves_the_librarys_stream_alone(void **state) {
    (void)state;
    enter_home(bad_rule, "1");
    setenv("ST_SIMT_CLOCK", "radix", 1);
    const resident_loop loop = start(ST_SORTED, 0);
    const st_gpu_self *gpu = loop.context->registry.items[ST_BACKEND_CUDA - 1].backend.self;
    const st_simt_device *shared = gpu->device;
    st_resident_limit_verification(loop.context, 1);
    call_unprepared(&loop);
    uint64_t tickets = shared->submitted;
    call_unprepared(&loop);
    const uint64_t tickets_per_call = shared->submitted - tickets;
    tickets = shared->submitted;
    require_ok(st_execute_exactly_on(loop.context, &loop.plan, &loop.buffers, NULL, NULL));
    const uint64_t tickets_per_run = shared->submitted - tickets;
    const unsigned long allocated = costly_calls("Alloc");
    for (const int64_t deadline = st_deadline(); !has_switched(&loop); ST_REQUIRE_BEFORE(deadline)) {
        tickets = shared->submitted;
        call_unprepared(&loop);
        usleep(1000);
        const uint64_t submitted = shared->submitted - tickets;
        assert_true(submitted == tickets_per_call || submitted == tickets_per_call + 2 * tickets_per_run); /* with a pair */
    }
    assert_int_equal(costly_calls("Alloc"), allocated);
    assert_true(shared->background->stream != shared->stream);
    close_loop(&loop);
    assert_int_equal(left(), 0);
}

static void calls_find_the_scratch_of_background_work(void **state) {
    (void)state;
    enter_home("", "0");
    const resident_loop loop = start(ST_SORTED, 0);
    const st_gpu_self *gpu = loop.context->registry.items[ST_BACKEND_CUDA - 1].backend.self;
    st_gpu_buffer *buffer;
    require_ok(gpu->calls->begin_background(gpu->device));
    require_ok(gpu->calls->take(gpu->device, ST_GPU_USE_STORAGE, 1 << 20, &buffer));
    gpu->calls->give(gpu->device, buffer);
    gpu->calls->end_background(gpu->device);
    const unsigned long allocated = costly_calls("Alloc");
    require_ok(gpu->calls->take(gpu->device, ST_GPU_USE_STORAGE, 1 << 20, &buffer));
    assert_int_equal(costly_calls("Alloc"), allocated);
    gpu->calls->give(gpu->device, buffer);
    close_loop(&loop);
    assert_int_equal(left(), 0);
}

/* Most of the time, a capture in the strictest mode is open while the learner's thread works. */
static void captures_take_no_part_and_are_not_disturbed(void **state) {
    (void)state;
    enter_home(bad_rule, "1");
    setenv("ST_SIMT_CLOCK", "radix", 1);
    const resident_loop loop = start(ST_SORTED, 0);
    prepare(&loop);
    for (const int64_t deadline = st_deadline(); !has_switched(&loop); ST_REQUIRE_BEFORE(deadline)) {
        void *graph;
        for (int i = 0; i < 3; i++) call_tuned(&loop);
        assert_int_equal(begin_capture(stream, 0), 0);
        launch(&loop);
        usleep(3000);
        assert_int_equal(end_capture(stream, &graph), 0);
        assert_int_equal(run_graph(graph, stream), 0);
        assert_int_equal(cuda.stream_finish(stream), 0);
        check_answer(&loop);
        assert_int_equal(free_graph(graph), 0);
    }
    assert_kernel(current_plan(&loop, ST_SORTED, 0), "radix");
    unprepare();
    close_loop(&loop);
}

static void an_old_rocm_is_left_alone(void **state) {
    (void)state;
    enter_home(bad_rule, "1");
    resident_loop loop = {device, 2, 300, 8, .options = &on_emulator};
    has_warned = 0;
    for (int is_new = 0; is_new < 2; is_new++) {
        st_device_info info = {.struct_size = sizeof info};
        require_ok(st_context_create(&on_emulator, &loop.context));
        require_ok(st_device_at(loop.context, ST_BACKEND_HIP - 1, &info));
        const st_gpu_self *gpu = loop.context->registry.items[ST_BACKEND_HIP - 1].backend.self;
        st_simt_library *library = ((st_simt_device *)gpu->device)->library;
        st_gpu_opened opened;
        library->is_emulator = 0;
        snprintf(library->version, sizeof library->version, "%s", is_new ? "7.10.0" : "7.2.70200");
        require_ok(gpu->calls->open(gpu->device, &opened));
        assert_int_equal(opened.breaks_captures, !is_new);
        st_context_destroy(loop.context);
    }
    open_loop(&loop);
    const st_gpu_self *gpu = loop.context->registry.items[ST_BACKEND_HIP - 1].backend.self;
    ((st_simt_device *)gpu->device)->opened.breaks_captures = 1;
    ST_WAIT_UNTIL(has_warned || has_switched(&loop), call_unprepared(&loop));
    assert_non_null(strstr(warning, "newer than 7.2"));
    close_loop(&loop);
}

static void a_wrong_candidate_never_runs(void **state) {
    (void)state;
    enter_home(bad_rule, "1");
    setenv("ST_SIMT_CLOCK", "radix", 1);
    const resident_loop loop = start(ST_SORTED, 0);
    skip_kernel("st_kway");
    ST_WAIT_UNTIL(has_switched(&loop), (call_unprepared(&loop), usleep(100)));
    close_loop(&loop);
    skip_kernel(NULL);
    assert_non_null(strstr(warning, "kway gave different results"));
}

/* Lets the loop's bucket open its contest without running anything, and makes the challenger of a family its only one, or its winner. */
static void stage(const resident_loop *loop, const char *family, int has_won) {
    st_learner *learner = loop->context->learner;
    st_turn turn = {.role = ST_TURN_PLAIN};
    ST_WAIT_UNTIL(turn.role == ST_TURN_CHECK, st_learner_begin(learner, &loop->plan, ST_BACKEND_CUDA - 1, ST_FORM_RESIDENT, &turn));
    pthread_mutex_lock(&learner->mutex);
    st_contest_entry *entry = learner->contests.newest;
    st_contest *contest = &entry->contest;
    const st_backend *backend = &loop->context->registry.items[contest->key.position].backend;
    char name[64] = "";
    for (int32_t i = 0; i < contest->count && strstr(name, family) == NULL; i++) {
        contest->challengers[0] = contest->challengers[i];
        backend->describe(backend->self, &loop->plan.request, &contest->challengers[0].choice, &loop->plan.caps, name);
    }
    contest->challengers[0].is_checked = 1; /* as if for another shape */
    contest->at = 0;
    contest->count = 1;
    if (has_won) st_contest_adopt(learner, entry);
    pthread_mutex_unlock(&learner->mutex);
    assert_non_null(strstr(name, family));
}

static void a_challenger_that_is_wrong_for_another_shape_is_dropped(void **state) {
    (void)state;
    enter_home(bad_rule, "1");
    const resident_loop loop = start(ST_SORTED, 0);
    stage(&loop, "/radix", 0);
    skip_kernel("st_radix");
    ST_WAIT_UNTIL(is_resting(&loop), (call_unprepared(&loop), usleep(100)));
    skip_kernel(NULL);
    assert_false(has_switched(&loop));
    close_loop(&loop);
}

static void a_winner_that_is_wrong_for_another_shape_loses_its_rule(void **state) {
    (void)state;
    enter_home(bad_rule, "1");
    resident_loop loop = start(ST_SORTED, 0), narrower = loop;
    st_rank_request request = loop.plan.request;
    request.cols = request.row_stride = 290;
    require_ok(st_plan_request(loop.context, &request, device, NULL, &narrower.plan));
    stage(&loop, "/radix", 1);
    ST_WAIT_UNTIL(runs_radix(&loop, call_unprepared), usleep(100));
    skip_kernel("st_radix");
    has_warned = 0;
    for (const int64_t deadline = st_deadline(); !has_warned; ST_REQUIRE_BEFORE(deadline))
        require_ok(st_execute_rank_on(loop.context, &narrower.plan, &loop.buffers, NULL));
    skip_kernel(NULL);
    ST_WAIT_UNTIL(!has_switched(&loop), (call_unprepared(&loop), usleep(100))); /* calls of the first shape suffice */
    close_loop(&loop);
    loop = start(ST_SORTED, 0);
    assert_kernel(loop.plan, "bitonic");
    close_loop(&loop);
}

/* Whether the next call runs the filter, which has another kernel once its rows fill the GPU. */
static int runs_filter(const resident_loop *loop) { return runs(loop, call_unprepared, "st_filter"); }

static void a_call_with_more_rows_than_are_verified_does_not_compile(void **state) {
    (void)state;
    enter_home(bad_rule, "1");
    resident_loop loop = {device, 72, 300, 40, .options = &on_emulator}; /* a smaller k would run team_row */
    open_loop(&loop);
    st_resident_limit_verification(loop.context, 1);
    assert_false(runs_filter(&loop));
    stage(&loop, "filter", 1);
    const unsigned long compilations = costly_calls("Compile");
    ST_WAIT_UNTIL(runs_filter(&loop), usleep(50000));
    assert_int_equal(costly_calls("Compile"), compilations);
    close_loop(&loop);
}

/* The learner alone, since a hundred runs on the emulator take minutes. Times are as those of clock.c. */
static void equal_times_are_hardly_ever_adopted(void **state) {
    (void)state;
    int adoptions = 0;
    uint64_t noise = 1;
    for (int run = 0; run < 100; run++) {
        enter_home("", "1");
        const resident_loop loop = start(ST_SORTED, 0);
        st_learner *learner = loop.context->learner;
        learner->random = (uint64_t)run; /* this makes the outcome the same every time */
        int pairs = 0;
        for (const int64_t deadline = st_deadline(); !is_resting(&loop); ST_REQUIRE_BEFORE(deadline)) {
            st_turn turn;
            st_learner_begin(learner, &loop.plan, ST_BACKEND_CUDA - 1, ST_FORM_RESIDENT, &turn);
            if (turn.role == ST_TURN_CHECK) st_learner_checked(learner, &turn, 0, 0, ST_CHECK_SAME);
            if (turn.role != ST_TURN_PAIR) continue;
            double ns[ST_SIDES_OF_PAIR];
            for (int i = 0; i < ST_SIDES_OF_PAIR; i++) ns[(turn.first + i) % 2] = 16e3 + (double)(st_random_bits(&noise) % 8000);
            report_trial(learner, &turn, &loop.plan, ns[ST_RUNNER], ns[ST_CHALLENGER]);
            pairs++;
        }
        assert_true(pairs > 8);
        adoptions += has_switched(&loop);
        close_loop(&loop);
        st_remove_folder(home);
    }
    print_message("%d runs adopted a plan\n", adoptions);
    assert_in_range(adoptions, 0, 1);
    enter_home("", "0");
}

/* ---- the tuner -------------------------------------------------------------------------------------------------------- */

/* The clock does not depend on a kernel's work, so only the runs that are verified need to do it. */
static st_status time_quickly(void *user, st_trial *trial, const st_plan *plan, int64_t repetitions, double *ns) {
    (void)user;
    skip_kernel(st_is_poisoning() ? NULL : "st_");
    const st_status status = st_trial_time(trial, plan, repetitions, ns);
    skip_kernel(NULL);
    return status;
}

/* Tunes the loop's call, installs the result, and returns the finding. */
static st_survey_finding tune(const resident_loop *loop, double admission_ns) {
    const st_tuner_options options = {.struct_size = sizeof options, .device = loop->device, .admission_ns = admission_ns};
    const st_survey_cell cell = {ST_TOPK, ST_F32, 0, loop->rows, loop->cols, loop->k};
    const st_survey_options lists = {
        sizeof lists, 1, 1, 1, 1, 1, &cell.kind, &cell.dtype, &cell.threads, (int64_t[]){cell.rows, cell.cols}, &cell.k, 1 << 20};
    st_survey_device named = {.struct_size = sizeof named};
    st_survey_installed installed = {.struct_size = sizeof installed};
    st_survey_finding finding;
    st_survey *survey;
    st_tuner *tuner;
    int32_t stopped;
    require_ok(st_tuner_create(loop->context, &options, &tuner));
    tuner->timer = time_quickly;
    refused(st_tuner_set_form(tuner, loop->order, loop->lengths, &named), ST_E_ARGUMENT, "lengths need data");
    refused(st_tuner_set_form(tuner, 2, NULL, &named), ST_E_ARGUMENT, "order is 2");
    require_ok(st_tuner_set_data(tuner, ST_F32, loop->rows, loop->cols, loop->input));
    refused(st_tuner_set_form(tuner, loop->order, (int64_t[]){0, 301}, &named), ST_E_ARGUMENT, "lengths[1] is 301");
    require_ok(st_tuner_set_form(tuner, loop->order, loop->has_lengths ? loop->lengths : NULL, &named));
    require_ok(st_tuner_measure(tuner, &cell, &finding, &stopped));
    assert_int_equal(st_tuner_wrong(tuner), 0);
    require_ok(st_survey_create(NULL, &lists, &survey));
    require_ok(st_survey_record(survey, &finding));
    if (st_own_json_parser() != NULL) require_ok(st_survey_install(survey, &named, NULL, NULL, 0, &installed));
    st_survey_destroy(survey);
    st_tuner_destroy(tuner);
    return finding;
}

static void the_tuner_follows_the_clock_on_a_cold_cache(void **state) {
    (void)state;
    enter_home("", "0");
    setenv("ST_SIMT_CLOCK", "radix/kway", 1);
    const resident_loop loop = start(ST_UNSORTED, 1);
    assert_int_equal(tune(&loop, 3600e9).choice.mk, ST_MK_RADIX);
    require_ok(st_context_reload(loop.context));
    if (st_own_json_parser() != NULL) {
        assert_true(runs_radix(&loop, call_unprepared));
        assert_kernel(current_plan(&loop, ST_UNSORTED, 0), loop.plan.kernel);
        assert_int_equal(current_plan(&loop, ST_SORTED, 1).source, ST_SOURCE_FALLBACK);
        const st_survey_finding hurried = tune(&loop, 1);
        assert_int_equal(hurried.choice.mk, ST_MK_RADIX);
        assert_int_equal(hurried.rival_count, 2); /* the default, and one more */
    }
    close_loop(&loop);
    assert_int_equal(left(), 0);
}

static void the_tuner_hardly_ever_prefers_an_equal_plan(void **state) {
    (void)state;
    const char *is_long = getenv("ST_TEST_LONG");
    const int count = is_long != NULL && is_long[0] == '1' ? 100 : 10;
    int adoptions = 0;
    enter_home("", "0");
    setenv("ST_SIMT_CLOCK", "none", 1);
    const resident_loop loop = start(ST_UNSORTED, 1);
    for (int run = 0; run < count; run++) adoptions += tune(&loop, 0).gain > 0;
    print_message("%d of %d runs adopted a plan\n", adoptions, count);
    assert_in_range(adoptions, 0, count / 100);
    close_loop(&loop);
}

static void a_late_race_admits_only_one_rival_and_needs_no_clock(void **state) {
    (void)state;
    enter_home("", "0");
    setenv("ST_SIMT_CLOCK", "none", 1);
    const resident_loop loop = start(ST_SORTED, 0);
    fail_call("cuEventElapsedTime:1=801");
    const st_survey_finding finding = tune(&loop, 1);
    assert_int_equal(finding.rival_count, 1);
    assert_true(finding.n > 0 && finding.mean_log_ns > 0);
    close_loop(&loop);
}

static void a_winners_checks_find_their_kernels_compiled(void **state) {
    (void)state;
    enter_home("", "0");
    setenv("ST_SIMT_CLOCK", "none", 1);
    const resident_loop loop = start(ST_SORTED, 0);
    st_plan winner;
    char reason[ST_REASON_BYTES];
    require_ok(st_plan_with_choice(loop.context, &loop.plan.request, device, &(st_choice){.mk = ST_MK_RADIX}, &winner));
    st_robustness_check check = {.context = loop.context, .plan = &winner, .range = {2, 3, 200, 600, 6, 40}, .timer = time_quickly};
    require_ok(st_compile_plan(loop.context, &loop.plan)); /* as the race does */
    require_ok(st_compile_plan(loop.context, &winner));
    const unsigned long for_the_race = costly_calls("Compile");
    st_compile_in_range(&check);
    const unsigned long for_the_range = costly_calls("Compile");
    assert_true(for_the_range > for_the_race);
    require_ok(st_verify_in_range(&check, reason));
    require_ok(st_check_robustness(&check, reason));
    assert_int_equal(costly_calls("Compile"), for_the_range);
    close_loop(&loop);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(a_loop_under_a_bad_rule_ends_on_the_best_family, leave_home),
        cmocka_unit_test_setup_teardown(unsorted_calls_with_lengths_learn_their_own_rule, begin_hip, leave_home),
        cmocka_unit_test_teardown(prepared_calls_neither_wait_nor_compile_nor_allocate, leave_home),
        cmocka_unit_test_teardown(the_thread_leaves_the_librarys_stream_alone, leave_home),
        cmocka_unit_test_teardown(calls_find_the_scratch_of_background_work, leave_home),
        cmocka_unit_test_teardown(captures_take_no_part_and_are_not_disturbed, leave_home),
        cmocka_unit_test_setup_teardown(an_old_rocm_is_left_alone, begin_hip, leave_home),
        cmocka_unit_test_teardown(a_wrong_candidate_never_runs, leave_home),
        cmocka_unit_test_teardown(a_challenger_that_is_wrong_for_another_shape_is_dropped, leave_home),
        cmocka_unit_test_teardown(a_winner_that_is_wrong_for_another_shape_loses_its_rule, leave_home),
        cmocka_unit_test_teardown(a_call_with_more_rows_than_are_verified_does_not_compile, leave_home),
        cmocka_unit_test_teardown(equal_times_are_hardly_ever_adopted, leave_home),
        cmocka_unit_test_teardown(the_tuner_follows_the_clock_on_a_cold_cache, leave_home),
        cmocka_unit_test_teardown(the_tuner_hardly_ever_prefers_an_equal_plan, leave_home),
        cmocka_unit_test_teardown(a_late_race_admits_only_one_rival_and_needs_no_clock, leave_home),
        cmocka_unit_test_teardown(a_winners_checks_find_their_kernels_compiled, leave_home),
    };
    find(&costly_calls, "simt_costly_calls");
    find(&skip_kernel, "simt_skip");
    return cmocka_run_group_tests(tests, set_up, NULL);
}
