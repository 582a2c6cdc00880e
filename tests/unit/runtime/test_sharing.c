/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* test_sharing.c - contexts with a REDIS_URL: what others found reaches plans, and a broken server holds up nothing. */
#define _GNU_SOURCE /* setenv, usleep and clock.h */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#include <cmocka.h>

#include "base/clock.h"
#include "device/choice_fields.h"
#include "engine/context_state.h"
#include "engine/planning.h"
#include "online/learner_state.h"
#include "online/peer_recommendations.h"
#include "rank/call_form.h"
#include "redis_server.h"
#include "simulated_calls.h"
#include "spiraltorch/fft.h"
#include "spiraltorch/plan.h"
#include "temporary_file.h"

enum { ROWS = 8, COLS = 4096, KEPT = 10 };

static char folder[256], warnings[8][512];
static _Atomic int warning_count;

static void keep_warning(void *user, const char *text) {
    if (strstr(text, "without jansson") != NULL) return;
    const int at = warning_count++;
    (void)user;
    if (at < 8) snprintf(warnings[at], sizeof warnings[at], "%s", text);
}

static int set_up(void **state) {
    (void)state;
    st_temporary_folder(folder);
    setenv("SPIRALTORCH_HOME", folder, 1);
    warning_count = 0;
    return 0;
}

static int tear_down(void **state) {
    (void)state;
    st_remove_folder(folder);
    unsetenv("REDIS_URL");
    unsetenv("ST_REDIS_URL");
    unsetenv("ST_KV_BROADCAST");
    unsetenv("ST_KV_TTL_SEC");
    unsetenv("ST_SELF_REWRITE");
    return 0;
}

static st_context *open_context(void) {
    const st_host host = {.struct_size = sizeof host, .warn = keep_warning};
    const st_context_options options = {.struct_size = sizeof options, .threads = 1, .host = &host};
    st_context *context;
    assert_int_equal(st_context_create(&options, &context), ST_OK);
    return context;
}

static void name_server(int port) {
    char url[64];
    snprintf(url, sizeof url, "redis://:secret@127.0.0.1:%d", port);
    setenv("REDIS_URL", url, 1);
    setenv("ST_KV_BROADCAST", "1", 1);
}

/* The forms of call that have tallies of their own. */
static const int32_t forms[] = {0, ST_FORM_UNSORTED, ST_FORM_LENGTHS, ST_FORM_UNSORTED | ST_FORM_LENGTHS};
enum { FORMS = sizeof forms / sizeof forms[0] };

static st_rank_request request_in_form(int32_t form) {
    st_rank_request request;
    st_rank_request_init(&request, ST_TOPK, ROWS, COLS, KEPT);
    request.order = form & ST_FORM_UNSORTED ? ST_UNSORTED : ST_SORTED;
    return request;
}

/* Calls, each of which must be right. */
static void run_in_form(st_context *context, int32_t form, int calls) {
    static const int64_t lengths[ROWS] = {COLS, COLS, COLS, COLS, COLS, COLS, COLS, COLS - 1};
    static float data[ROWS * COLS];
    float values[ROWS * KEPT];
    int64_t indices[ROWS * KEPT];
    for (int i = 0; i < ROWS * COLS; i++) data[i] = (float)(i * 7919LL % COLS);
    for (int i = 0; i < calls; i++) {
        const st_rank_request request = request_in_form(form);
        st_rank_buffers buffers = {.struct_size = sizeof buffers, .input = data, .values = values, .indices = indices};
        buffers.lengths = form & ST_FORM_LENGTHS ? lengths : NULL;
        assert_int_equal(st_rank(context, &request, &buffers), ST_OK);
        for (int j = 0; j < KEPT; j++) assert_true(form & ST_FORM_UNSORTED ? values[j] >= COLS - KEPT : values[j] == (float)(COLS - 1 - j));
    }
}

static void run(st_context *context, int calls) { run_in_form(context, 0, calls); }

/* ---- broken servers --------------------------------------------------------------------------------------------------- */

/* A context with that server works, and warns at most once. */
static void work_beside(int port, int least_warnings) {
    name_server(port);
    warning_count = 0;
    st_context *context = open_context();
    assert_non_null(context->learner);
    run(context, 2000);
    usleep(50000);
    run(context, 100);
    for (int i = 0; i < 60000 && warning_count < least_warnings; i++) usleep(10000);
    st_context_destroy(context);
    assert_in_range(warning_count, least_warnings, 1);
    for (int i = 0; i < warning_count; i++) {
        assert_non_null(strstr(warnings[i], "Redis at 127.0.0.1"));
        assert_non_null(strstr(warnings[i], "ST_REDIS_URL=none"));
        assert_null(strstr(warnings[i], "secret"));
    }
}

static void broken_servers_hold_up_nothing(void **state) {
    static const char *const answers[] = {
        "+OK\r\n*2\r\n$1\r\nx\r\n", "-ERR unknown command AUTH secret\r\n", "*2000000000\r\n", "+OK\r\n-ERR secret\r\n", ":1\r\n",
        "HTTP/1.1 400\r\n\r\n"};
    (void)state;
    if (strstr(st_features(), "hiredis: no") != NULL) skip();
    work_beside(st_free_port(), 1);
    st_test_mock silent = {.text = NULL};
    st_mock_start(&silent);
    work_beside(silent.port, 0);
    st_mock_end(&silent);
    for (size_t i = 0; i < sizeof answers / sizeof answers[0]; i++) {
        for (int dies = 0; dies < 2; dies++) {
            st_test_mock mock = {.text = answers[i], .length = strlen(answers[i]), .dies = dies, .piece = dies ? 3 : 0, .pause_ms = dies};
            st_mock_start(&mock);
            work_beside(mock.port, 0);
            st_mock_end(&mock);
        }
    }
}

static void wrong_settings(void **state) {
    (void)state;
    setenv("REDIS_URL", "redis://:secret@here:port", 1);
    setenv("ST_KV_BROADCAST", "1", 1);
    setenv("ST_SELF_REWRITE", "1", 1);
    st_context *context = open_context();
    assert_non_null(context->learner); /* trials go on */
    assert_null(context->learner->unison);
    st_context_destroy(context);
    assert_int_equal(warning_count, 1);
    assert_non_null(strstr(warnings[0], "REDIS_URL"));
    assert_null(strstr(warnings[0], "secret"));
    setenv("ST_KV_TTL_SEC", "soon", 1);
    warning_count = 0;
    context = open_context();
    assert_null(context->learner);
    st_context_destroy(context);
    assert_int_equal(warning_count, 1);
    assert_non_null(strstr(warnings[0], "ST_KV_TTL_SEC"));
    unsetenv("ST_SELF_REWRITE");
    unsetenv("REDIS_URL");
    context = open_context(); /* nothing was asked for */
    assert_null(context->learner);
    st_context_destroy(context);
    assert_int_equal(warning_count, 1);
}

/* ---- a real one ------------------------------------------------------------------------------------------------------- */

static void need_redis(st_test_redis *server) {
    if (strstr(st_features(), "hiredis: no") != NULL) skip();
    if (st_redis_server_start(server)) return;
    print_message("no redis-server is installed (Debian: redis-server)\n");
    skip();
}

static st_plan plan_in_form(st_context *context, int32_t form) {
    const st_rank_request request = request_in_form(form);
    st_plan plan;
    assert_int_equal(st_plan_request(context, &request, "cpu", NULL, &plan), ST_OK);
    return plan;
}

static st_plan plan_of(st_context *context) { return plan_in_form(context, 0); }

static void until_met(const st_context *context) {
    for (int i = 0; i < 60000 && atomic_load(&context->learner->meetings) == 0; i++) usleep(10000);
    assert_int_equal(atomic_load(&context->learner->meetings), 1);
}

/* Another machine's pairs: the plan's own Choice, and one that differs in a field and was faster. */
static st_choice tell_of_a_better_one(int port) {
    st_sharing sharing = {.is_on = 1, .publishes = 1, .ttl = 600};
    st_context *context = open_context();
    const st_plan plan = plan_of(context);
    const st_tally key = st_tally_of(&plan, 0, 0);
    st_tally tallies[ST_TALLIES] = {{.runs = 0}};
    st_choice better = plan.choice;
    st_redis_sync *unison;
    better.tile /= 2;
    for (int i = 0; i < 500; i++) assert_true(st_tally_add_pair(tallies, ST_TALLIES, &key, &better, 2000, 1000));
    snprintf(sharing.address.host, sizeof sharing.address.host, "127.0.0.1");
    snprintf(sharing.address.port, sizeof sharing.address.port, "%d", port);
    assert_int_equal(st_redis_sync_create(&context->resources.host, &sharing, &unison), ST_OK);
    st_redis_sync_subscribe(unison, &context->registry, 1);
    st_redis_sync_give(unison, tallies);
    assert_int_equal(st_redis_sync_meet(unison), ST_OK);
    st_redis_sync_destroy(unison);
    st_context_destroy(context);
    return better;
}

static void set_url(int port) {
    char url[64];
    snprintf(url, sizeof url, "redis://127.0.0.1:%d", port);
    setenv("ST_REDIS_URL", url, 1);
}

static void an_applications_server_is_left_alone(void **state) {
    (void)state;
    setenv("REDIS_URL", "redis://:secret@127.0.0.1:1", 1);
    setenv("ST_KV_BROADCAST", "0", 1);
    st_context *context = open_context();
    assert_null(context->learner);
    st_context_destroy(context);

    setenv("ST_SELF_REWRITE", "1", 1);
    context = open_context();
    assert_null(context->learner->unison);
    st_context_destroy(context);
    assert_int_equal(warning_count, 0);
}

static void what_others_found_is_heard(void **state) {
    st_test_redis server;
    st_shared_wish wish;
    (void)state;
    need_redis(&server);
    const st_choice better = tell_of_a_better_one(server.port);
    set_url(server.port);
    st_context *context = open_context();
    const st_choice before = plan_of(context).choice;
    for (int i = 0; i < 60000 && atomic_load(&context->learner->wishes.edition) == 0; i++) usleep(10000);
    const st_plan plan = plan_of(context);
    assert_true(st_wish_board_find(&context->learner->wishes, 0, &plan.request, 0, &wish));
    assert_memory_equal(&wish.choice, &better, sizeof better);
    assert_true(wish.weight > 0.04 && wish.weight <= 0.05);
    assert_int_equal(plan.source, ST_SOURCE_SOFTLOGIC);
    assert_int_equal(plan.choice.tile, better.tile);
    assert_int_not_equal(before.tile, 0);
    st_context_destroy(context);

    /* With trials it is the first challenger after the plan's own proposals; and no hint arrives while they are under way. */
    setenv("ST_SELF_REWRITE", "1", 1);
    context = open_context();
    ST_WAIT_UNTIL(contest_in_state(context->learner, ST_CONTEST_ON) != NULL, (run(context, 20), wait_for_tuner(context->learner)));
    const st_contest *contest = &context->learner->contests.newest->contest;
    int is_there = contest->plan.choice.tile == better.tile;
    for (int i = 0; i < contest->count; i++) is_there |= contest->challengers[i].choice.tile == better.tile;
    assert_true(is_there);
    st_context_destroy(context);
    assert_int_equal(warning_count, 0);
    st_redis_server_end(&server);
}

static void calls_are_told(void **state) {
    st_test_redis server;
    int32_t count = 0;
    int64_t publishers;
    (void)state;
    need_redis(&server);
    set_url(server.port);
    setenv("ST_KV_BROADCAST", "1", 1);
    st_context *context = open_context();
    until_met(context);
    run(context, 1600);
    const pid_t child = fork();
    if (child == 0) { /* it has copies of the connection, and says nothing on it */
        run(context, 1600);
        st_context_destroy(context);
        _exit(0);
    }
    int ended;
    assert_int_equal(waitpid(child, &ended, 0), child);
    assert_true(WIFEXITED(ended) && WEXITSTATUS(ended) == 0);
    st_context_destroy(context); /* tells what was not told yet */
    context = open_context();
    until_met(context);
    const st_tally *heard = st_redis_sync_heard(context->learner->unison, &count, &publishers);
    assert_int_equal(publishers, 1);
    assert_int_equal(count, 1);
    assert_in_range(heard->runs, 99, 101); /* one in sixteen */
    assert_int_equal(heard->cols, 12);
    st_context_destroy(context);
    assert_int_equal(warning_count, 0);
    st_redis_server_end(&server);
}

/* Each form gets another number of calls, by which its tally is known. */
static void each_form_has_its_own_tally(void **state) {
    st_test_redis server;
    int32_t count = 0;
    (void)state;
    need_redis(&server);
    set_url(server.port);
    setenv("ST_KV_BROADCAST", "1", 1);
    st_context *context = open_context();
    until_met(context);
    for (int i = 0; i < FORMS; i++) run_in_form(context, forms[i], 160 * (i + 1));
    st_context_destroy(context);
    context = open_context();
    until_met(context);
    const st_tally *heard = st_redis_sync_heard(context->learner->unison, &count, NULL);
    assert_int_equal(count, FORMS);
    for (int i = 0; i < FORMS; i++) {
        int64_t runs = 0;
        for (int j = 0; j < count; j++) runs += heard[j].kind == (ST_TOPK | forms[i]) ? heard[j].runs : 0;
        assert_in_range(runs, 10 * (i + 1) - 1, 10 * (i + 1) + 1); /* one in sixteen */
    }
    st_context_destroy(context);
    assert_int_equal(warning_count, 0);
    st_redis_server_end(&server);
}

/* Of others' transforms one thread's are heard as challengers alone, since plans of them decide bits. */
static void transforms_are_shared(void **state) {
    enum { LENGTH = 256 };
    static double numbers[2 * LENGTH], output[2 * LENGTH];
    const int64_t length = LENGTH;
    st_test_redis server;
    st_fft_request request;
    st_fft *fft;
    int32_t count = 0, next;
    (void)state;
    need_redis(&server);
    set_url(server.port);
    setenv("ST_KV_BROADCAST", "1", 1);
    st_context *context = open_context();
    until_met(context);
    st_fft_request_init(&request, ST_FFT_COMPLEX, ST_F64, 1, &length);
    assert_int_equal(st_fft_create(context, &request, NULL, NULL, &fft), ST_OK);
    for (int i = 0; i < 1600; i++) assert_int_equal(st_fft_run(fft, numbers, output, NULL, 0), ST_OK);
    st_fft_destroy(fft);
    st_context_destroy(context);
    context = open_context();
    until_met(context);
    const st_tally *heard = st_redis_sync_heard(context->learner->unison, &count, NULL);
    assert_int_equal(count, 1);
    assert_in_range(heard->runs, 99, 101);
    assert_true(heard->kind == ST_FFT && heard->cols == 8 && heard->kept == 0);
    st_tally pairs = *heard;
    pairs.is_paired = 1;
    pairs.wins = pairs.runs;
    pairs.sum = pairs.runs << 20;
    assert_true(st_peer_recommendations_wish(&pairs, 1, 0, &next).weight == 0);
    pairs.threads = 2;
    assert_true(st_peer_recommendations_wish(&pairs, 1, 0, &next).weight > 0);
    st_context_destroy(context);
    assert_int_equal(warning_count, 0);
    st_redis_server_end(&server);
}

/* The program has news, which a full server refuses: its plans follow the others all the same. */
static void a_refused_program_hears(void **state) {
    st_test_redis server;
    (void)state;
    need_redis(&server);
    const st_choice better = tell_of_a_better_one(server.port);
    st_redis_server_order(&server, "CONFIG SET maxmemory 1");
    set_url(server.port);
    setenv("ST_KV_BROADCAST", "1", 1);
    setenv("ST_KV_TTL_SEC", "2", 1);
    st_context *context = open_context();
    for (int i = 0; i < 60000 && warning_count == 0; i++) {
        run(context, 16);
        usleep(10000);
    }
    const int32_t meetings = atomic_load(&context->learner->meetings);
    for (int i = 0; i < 60000 && atomic_load(&context->learner->meetings) == meetings; i++) usleep(10000);
    assert_true(atomic_load(&context->learner->meetings) > meetings);
    assert_int_equal(plan_of(context).choice.tile, better.tile);
    st_context_destroy(context);
    assert_int_equal(warning_count, 1);
    assert_non_null(strstr(warnings[0], "OOM"));
    st_redis_server_end(&server);
}

/* ---- explanations ----------------------------------------------------------------------------------------------------- */

static void put_state(const char *name, const char *text) {
    char path[512];
    snprintf(path, sizeof path, "%s/%s", folder, name);
    st_put_file(path, text, strlen(text));
}

/* With the state folder as it is, the plan that runs has this source and tile, and is the one that is explained. */
static void compare_with_explanation(int32_t source, int32_t tile, int is_shared) {
    static char text[8192];
    char wanted[256], identity[256];
    uint64_t length;
    st_plan explained;
    st_context *context = open_context();
    until_met(context);
    const st_plan plan = plan_of(context);
    assert_int_equal(plan.source, source);
    assert_int_equal(plan.choice.tile, tile);
    st_plan_place place = {.struct_size = sizeof place, .device = "cpu"};
    assert_int_equal(st_plan_identity(context, &plan.request, &place, identity), ST_OK);
    for (int i = 0; i < 2; i++, place.identity = identity) {
        assert_int_equal(st_plan_for(context, &plan.request, &place, &explained), ST_OK);
        assert_int_equal(explained.source, source);
        assert_memory_equal(&explained.choice, &plan.choice, sizeof plan.choice);
        assert_int_equal(st_plan_explain_for(context, &plan.request, &place, 0, text, sizeof text, &length), ST_OK);
        snprintf(wanted, sizeof wanted, "source %s\n", st_source_name(source));
        assert_true(strstr(text, wanted) != NULL && strstr(text, plan.kernel) != NULL);
        assert_int_equal(strstr(text, "other machines' runs") != NULL, is_shared);
    }
    place.identity = "cpu of another kind"; /* which hears nothing of this one's */
    assert_int_equal(st_plan_explain_for(context, &plan.request, &place, 0, text, sizeof text, &length), ST_OK);
    assert_null(strstr(text, "other machines' runs"));
    st_context_destroy(context);
}

static void explanations_name_the_plan_that_runs(void **state) {
    st_test_redis server;
    char text[ST_LEARNED_BYTES];
    (void)state;
    need_redis(&server);
    st_context *context = open_context();
    const st_plan plain = plan_of(context);
    st_learned_line rule = {.choice = plain.choice, .fields = 1 << ST_FIELD_TILE, .weight = 900, .learned = time(NULL), .pairs = 9};
    rule.bucket = st_bucket_of(&plain.request, "", 0);
    assert_int_equal(st_plan_identity(context, &plain.request, &(st_plan_place){.struct_size = sizeof(st_plan_place), .device = "cpu"},
                                      rule.bucket.device),
                     ST_OK);
    st_context_destroy(context);
    set_url(server.port);
    compare_with_explanation(ST_SOURCE_FALLBACK, plain.choice.tile, 0);
    unsetenv("ST_REDIS_URL");
    const st_choice better = tell_of_a_better_one(server.port);
    set_url(server.port);
    compare_with_explanation(ST_SOURCE_SOFTLOGIC, better.tile, 1);
    put_state("heur.kdsl", "soft(tile, 512, 9, 1)\n");
    compare_with_explanation(ST_SOURCE_SOFTLOGIC, 512, 0);
    put_state("heur.kdsl", "tile: 512\n");
    compare_with_explanation(ST_SOURCE_DSL, 512, 0);
    rule.choice.tile = 512;
    st_learned_write(&rule, text);
    put_state("heur.kdsl", text);
    compare_with_explanation(ST_SOURCE_SOFTLOGIC, 512, 0);
    put_state("heur.kdsl", "");
    snprintf(
        text, sizeof text,
        "[{\"rows\": %d, \"cols_min\": 1, \"cols_max\": %d, \"k_max\": %d, \"sg\": %s, \"mk\": %d, \"tile\": 512, \"backend\": \"cpu\", "
        "\"trusted\": true}]",
        ROWS, COLS, KEPT, plain.caps.subgroup ? "true" : "false", (int)plain.choice.mk);
    put_state("tuner.json", text);
    if (strstr(st_features(), "jansson: no") == NULL) compare_with_explanation(ST_SOURCE_TABLE, 512, 0);
    assert_int_equal(warning_count, 0);
    st_redis_server_end(&server);
}

/* ---- whole plans ------------------------------------------------------------------------------------------------------ */

/* Returns the planned Choice, given rules and a hint from other machines. */
static st_choice plan_with_wish(const char *rules, const st_choice *wished) {
    st_wish_board board = {.list = NULL};
    st_shared_wish wish = {.weight = 0.05};
    st_plan made;
    put_state("heur.kdsl", rules);
    st_context *context = open_context();
    const st_plan plan = plan_of(context);
    const st_tally key = st_tally_of(&plan, 0, 0);
    memcpy(&wish, &key, offsetof(st_tally, choice));
    wish.choice = *wished;
    assert_int_equal(st_wish_board_put(&board, &context->resources.host, &wish, 1), ST_OK);
    st_sources sources = st_sources_of(context, 0);
    sources.wishes = &board;
    assert_int_equal(st_decide(&context->registry.items[0], &plan.caps, &plan.request, &sources, NULL, &made, NULL), ST_OK);
    assert_true(memcmp(&made.choice, wished, sizeof *wished) == 0 || memcmp(&made.choice, &plan.choice, sizeof *wished) == 0);
    st_wish_board_clear(&board, &context->resources.host);
    st_context_destroy(context);
    return made.choice;
}

static void plans_of_others_count_whole(void **state) {
    char rules[64];
    st_choice candidates[ST_BACKEND_CANDIDATES];
    int32_t count;
    (void)state;
    st_context *context = open_context();
    const st_plan plain = plan_of(context);
    assert_int_equal(st_rank_candidates(context, &plain.request, "cpu", candidates, ST_BACKEND_CANDIDATES, &count), ST_OK);
    st_context_destroy(context);
    for (int32_t i = 0; i < count; i++) { /* the model holds most of them for slower, and their tile for as good */
        candidates[i].tile = plain.choice.tile / 2;
        (void)plan_with_wish("", &candidates[i]);
    }
    st_choice wished = plain.choice;
    wished.tile /= 2;
    wished.ctile /= 2;
    const st_choice followed = plan_with_wish("", &wished);
    assert_memory_equal(&followed, &wished, sizeof wished);
    assert_int_equal(plan_with_wish("soft(tile, 512, 0.01, 1)\n", &wished).tile, wished.tile);

    /* A rule against one of its fields is against all of it. */
    snprintf(rules, sizeof rules, "ctile: %d\n", (int)plain.choice.ctile);
    assert_int_equal(plan_with_wish(rules, &wished).tile, plain.choice.tile);
    snprintf(rules, sizeof rules, "soft(ctile, %d, 1, 1)\n", (int)plain.choice.ctile);
    assert_int_equal(plan_with_wish(rules, &wished).tile, plain.choice.tile);
}

/* ---- pairs ------------------------------------------------------------------------------------------------------------ */

/* Trials on made-up times, until a challenger has won; returns it. */
static st_choice hold_trials(int32_t form) {
    st_choice first = {.mk = 0};
    setenv("ST_SELF_REWRITE", "1", 1);
    st_context *context = open_context();
    st_learner *learner = context->learner;
    learner->setup.check_winner = NULL; /* it would take real timings */
    until_met(context);
    st_plan plan = plan_in_form(context, form);
    plan.predicted_ns = 1e5;
    for (int i = 0, tried = 0; i < 1000000 && tried < 100; i++) {
        st_turn turn;
        st_learner_begin(learner, &plan, 0, form, &turn);
        if (turn.has_choice && tried++ == 0) first = turn.choice;
        const double ns = turn.has_choice ? 0.7e5 : 1e5;
        if (turn.time_counts > 0) st_learner_end(learner, &turn, ns);
        if (turn.role != ST_TURN_PLAIN) report_trial(learner, &turn, &plan, 1e5, 0.7e5);
        if (i % 100 == 99) usleep(1000);
    }
    st_context_destroy(context);
    unsetenv("ST_SELF_REWRITE");
    return first;
}

static void share_trials(int32_t form) {
    st_test_redis server;
    st_shared_wish wish;
    need_redis(&server);
    set_url(server.port);
    setenv("ST_KV_BROADCAST", "1", 1);
    const st_choice won = hold_trials(form);
    put_state("heur.kdsl", "");
    put_state("observations.ndjson", "");
    st_context *context = open_context();
    until_met(context);
    for (int i = 0; i < FORMS; i++) {
        const st_plan plan = plan_in_form(context, forms[i]);
        const int is_found = st_wish_board_find(&context->learner->wishes, 0, &plan.request, (forms[i] & ST_FORM_LENGTHS) != 0, &wish);
        assert_int_equal(is_found, forms[i] == form);
        if (!is_found) continue;
        assert_memory_equal(&wish.choice, &won, sizeof won);
        assert_true(wish.weight > 0.0179 && wish.weight < 0.0181); /* of 9 pairs, which is what it takes */
    }
    st_context_destroy(context);
    assert_int_equal(warning_count, 0);
    st_redis_server_end(&server);
}

static void trials_reach_calls_of_their_own_form(void **state) {
    (void)state;
    for (int i = 0; i < FORMS; i++) share_trials(forms[i]);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(broken_servers_hold_up_nothing, set_up, tear_down),
        cmocka_unit_test_setup_teardown(wrong_settings, set_up, tear_down),
        cmocka_unit_test_setup_teardown(an_applications_server_is_left_alone, set_up, tear_down),
        cmocka_unit_test_setup_teardown(what_others_found_is_heard, set_up, tear_down),
        cmocka_unit_test_setup_teardown(calls_are_told, set_up, tear_down),
        cmocka_unit_test_setup_teardown(each_form_has_its_own_tally, set_up, tear_down),
        cmocka_unit_test_setup_teardown(transforms_are_shared, set_up, tear_down),
        cmocka_unit_test_setup_teardown(explanations_name_the_plan_that_runs, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_refused_program_hears, set_up, tear_down),
        cmocka_unit_test_setup_teardown(plans_of_others_count_whole, set_up, tear_down),
        cmocka_unit_test_setup_teardown(trials_reach_calls_of_their_own_form, set_up, tear_down),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
