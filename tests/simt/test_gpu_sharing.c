/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* test_gpu_sharing.c - sharing timings through Redis loads no GPU driver, and a GPU that is discovered later gets its timings. */
#define _GNU_SOURCE /* setenv, RTLD_NOLOAD */
#include <dlfcn.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>

#include "deadline.h"
#include "engine/context_state.h"
#include "engine/planning.h"
#include "online/learner_state.h"
#include "redis_server.h"
#include "spiraltorch/spiraltorch.h"

enum { CUDA = ST_BACKEND_CUDA - 1 };

static st_context *open_context(const st_host *host) {
    const st_context_options options = {.struct_size = sizeof options,
                                        .threads = 1,
                                        .host = host,
                                        .wgpu_library = "none",
                                        .hip_library = "none",
                                        .cuda_library = ST_SIMT_LIBRARY,
                                        .nvrtc_library = ST_SIMT_LIBRARY};
    st_context *context = NULL;
    return st_context_create(&options, &context) == ST_OK ? context : NULL;
}

static void name_server(int port) {
    char url[64];
    snprintf(url, sizeof url, "redis://127.0.0.1:%d", port);
    setenv("ST_REDIS_URL", url, 1);
}

static st_status plan_on_gpu(st_context *context, st_plan *plan) {
    st_rank_request request;
    st_rank_request_init(&request, ST_TOPK, 8, 65536, 10);
    return st_plan_request(context, &request, "cuda:0", NULL, plan);
}

/* Acts as another machine, on which a smaller workgroup won its trials. */
static st_status publish_a_winner(int port) {
    static st_tally tallies[ST_TALLIES];
    st_sharing sharing = {.is_on = 1, .publishes = 1, .ttl = 3600, .address.host = "127.0.0.1"};
    st_context *context = open_context(NULL);
    st_redis_sync *sync;
    st_plan plan;
    snprintf(sharing.address.port, sizeof sharing.address.port, "%d", port);
    st_status status = plan_on_gpu(context, &plan);
    if (status == ST_OK) status = st_redis_sync_create(&context->resources.host, &sharing, &sync);
    if (status != ST_OK) return status;
    const st_tally key = st_tally_of(&plan, CUDA, 0);
    st_choice winner = plan.choice;
    winner.wg /= 2;
    for (int i = 0; i < 500; i++) (void)st_tally_add_pair(tallies, ST_TALLIES, &key, &winner, 2000, 1000);
    st_redis_sync_subscribe(sync, &context->registry, context->registry.count);
    st_redis_sync_give(sync, tallies);
    ST_WAIT_UNTIL(st_redis_sync_meet(sync) == ST_OK, usleep(10000));
    return ST_OK;
}

static void assert_hint_arrives(st_context *context, const st_plan *plan) {
    st_shared_wish wish;
    ST_WAIT_UNTIL(st_wish_board_find(&context->learner->wishes, CUDA, &plan->request, 0, &wish), usleep(1000));
    assert_int_equal(wish.choice.wg, plan->choice.wg / 2);
}

static void test_a_gpu_subscribes_when_it_is_discovered(void **state) {
    static const float input[] = {1, 5, 2, 4, 3};
    st_test_redis server = {.port = 0};
    st_plan plan;
    int64_t index;
    int ended;
    (void)state;
    if (strstr(st_features(), "hiredis: no") != NULL || !st_redis_server_start(&server)) {
        print_message("needs hiredis and redis-server\n");
        skip();
    }
    const pid_t child = fork(); /* a driver is never unloaded from a process */
    if (child == 0) _exit(publish_a_winner(server.port) != ST_OK);
    assert_int_equal(waitpid(child, &ended, 0), child);
    assert_int_equal(ended, 0);

    name_server(server.port);
    setenv("ST_KV_TTL_SEC", "100000", 1); /* so that no periodic read brings the timings */
    st_context *context = open_context(NULL);
    ST_WAIT_UNTIL(atomic_load(&context->learner->meetings) > 0, usleep(1000));
    assert_int_equal(st_topk(context, ST_F32, input, 1, 5, 1, NULL, &index), ST_OK);
    assert_null(dlopen(ST_SIMT_LIBRARY, RTLD_NOW | RTLD_NOLOAD));
    assert_int_equal(plan_on_gpu(context, &plan), ST_OK);
    assert_int_equal(st_plan_fallback(context, &plan.request, "cuda:0", &plan), ST_OK);
    assert_hint_arrives(context, &plan);

    /* Both of these start a new learner, after the discovery. */
    assert_int_equal(st_context_set_table(context, NULL, 0), ST_OK);
    assert_hint_arrives(context, &plan);
    assert_int_equal(st_context_reload(context), ST_OK);
    assert_hint_arrives(context, &plan);
    st_context_destroy(context);
    st_redis_server_end(&server);
}

static _Atomic(st_context *) warning_context;
static atomic_int listed_devices;

static void list_devices(void *user, const char *text) {
    (void)user, (void)text;
    ST_WAIT_UNTIL(atomic_load(&warning_context) != NULL, usleep(1000));
    atomic_store(&listed_devices, st_device_count(atomic_load(&warning_context)));
}

static void test_the_warning_about_a_server_may_discover_gpus(void **state) {
    (void)state;
    if (strstr(st_features(), "hiredis: no") != NULL) skip();
    name_server(st_free_port());
    atomic_store(&warning_context, open_context(&(st_host){.struct_size = sizeof(st_host), .warn = list_devices}));
    ST_WAIT_UNTIL(atomic_load(&listed_devices) != 0, usleep(1000));
    assert_int_equal(atomic_load(&listed_devices), ST_OWN_BACKENDS);
    st_context_destroy(atomic_load(&warning_context));
}

int main(void) {
    /* The first test needs a process that has not loaded the emulator. */
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_a_gpu_subscribes_when_it_is_discovered),
                                       cmocka_unit_test(test_the_warning_about_a_server_may_discover_gpus)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
