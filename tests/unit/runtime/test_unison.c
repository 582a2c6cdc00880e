/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* test_unison.c - what machines tell each other through a real redis-server; and servers that answer as none should. */
#define _GNU_SOURCE /* clock.h; usleep */
#include "deadline.h"
#include "online/redis_sync.h"

#include <pthread.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

#include "base/clock.h"
#include "base/memory.h"
#include "engine/context_state.h"
#include "online/redis_link.h"
#include "redis_server.h"

enum { TTL = 400 };

static st_host host;
static st_context *context;

static int set_up(void **state) {
    const st_context_options options = {.struct_size = sizeof options, .threads = 1, .heuristics = ST_HEURISTICS_NONE};
    (void)state;
    return st_host_resolve(NULL, &host) != ST_OK || st_context_create(&options, &context) != ST_OK;
}

static int tear_down(void **state) {
    (void)state;
    st_context_destroy(context);
    return 0;
}

static st_redis_sync *meet_at(int port, const st_registry *registry) {
    st_sharing sharing = {.is_on = 1, .publishes = 1, .ttl = TTL};
    st_redis_sync *unison;
    snprintf(sharing.address.host, sizeof sharing.address.host, "127.0.0.1");
    snprintf(sharing.address.port, sizeof sharing.address.port, "%d", port);
    assert_int_equal(st_redis_sync_create(&host, &sharing, &unison), ST_OK);
    st_redis_sync_subscribe(unison, registry, registry->count);
    return unison;
}

static void need_redis(st_test_redis *server) {
    if (strstr(st_features(), "hiredis: no") != NULL) skip();
    if (st_redis_server_start(server)) return;
    print_message("no redis-server is installed (Debian: redis-server)\n");
    skip();
}

/* A tally of the device at position 0, its Choice told apart by `wg`. */
static st_tally tally_of(int32_t wg) {
    st_rank_request request;
    st_plan plan;
    st_rank_request_init(&request, ST_TOPK, 8, 4096, 10);
    assert_int_equal(st_plan_request(context, &request, "cpu", NULL, &plan), ST_OK);
    plan.choice.wg = wg;
    return st_tally_of(&plan, 0, 0);
}

static void the_name_of_a_tally_keeps_the_form_of_its_calls(void **state) {
    (void)state;
    char name[ST_TALLY_BYTES];
    st_tally tally = tally_of(1), read;
    tally.kind |= ST_FORM_UNSORTED | ST_FORM_LENGTHS;
    assert_true(st_tally_read(name, st_tally_write(&tally, name), &read));
    assert_int_equal(st_tally_compare(&tally, &read), 0);
    assert_memory_equal(name, "49,", 3); /* which earlier releases pass over */
    tally.kind = ST_FORM_UNSORTED;
    assert_false(st_tally_read(name, st_tally_write(&tally, name), &read));
}

/* ---- totals ----------------------------------------------------------------------------------------------------------- */

/* 10,000 updates of tallies by each publisher. */
enum { PUBLISHERS = 4, CHOICES = 4, NEWS = 10000 / CHOICES };

typedef struct publisher {
    pthread_t thread;
    st_redis_sync *unison;
    int64_t repeats;
    st_tally sums[CHOICES];
    st_tally tallies[ST_TALLIES];
    _Atomic int64_t ends;
} publisher;

/* Ends waits at any moment, so that answers are lost of which nobody knows whether Redis did what it was asked. */
static void *disturb(void *argument) {
    publisher *self = argument;
    for (unsigned i = 1; !self->ends; i++) {
        usleep(500 + i * 7919 % 3000);
        st_redis_sync_stop(self->unison);
    }
    return NULL;
}

static void *publish(void *argument) {
    publisher *self = argument;
    for (int i = 0; i < NEWS; i++) {
        memset(self->tallies, 0, sizeof self->tallies);
        for (int j = 0; j < CHOICES; j++) {
            st_tally *one = &self->tallies[j];
            *one = self->sums[j];
            one->runs = 1 + (i + j) % 3;
            one->sum = one->runs * (-1000000 - i);
            one->squares = one->runs * 1000000;
            self->sums[j].runs += one->runs;
            self->sums[j].sum += one->sum;
            self->sums[j].squares += one->squares;
        }
        st_redis_sync_give(self->unison, self->tallies);
        for (const int64_t deadline = st_deadline(); !st_redis_sync_wants_news(self->unison); ST_REQUIRE_BEFORE(deadline)) {
            st_redis_sync_part(self->unison);
            if (st_redis_sync_wants_news(self->unison)) break;
            st_redis_sync_resume(self->unison);
            self->repeats++;
            (void)st_redis_sync_meet(self->unison);
        }
    }
    return NULL;
}

static void totals_are_exact(void **state) {
    static publisher all[PUBLISHERS];
    st_test_redis server;
    st_tally sums[CHOICES];
    int32_t count;
    int64_t publishers, repeats = 0;
    (void)state;
    need_redis(&server);
    for (int i = 0; i < PUBLISHERS; i++) {
        all[i].unison = meet_at(server.port, &context->registry);
        for (int j = 0; j < CHOICES; j++) all[i].sums[j] = tally_of(j + 1);
        assert_int_equal(pthread_create(&all[i].thread, NULL, publish, &all[i]), 0);
    }
    pthread_t disturbs[PUBLISHERS];
    for (int i = 0; i < PUBLISHERS; i++) assert_int_equal(pthread_create(&disturbs[i], NULL, disturb, &all[i]), 0);
    for (int j = 0; j < CHOICES; j++) sums[j] = tally_of(j + 1);
    for (int i = 0; i < PUBLISHERS; i++) {
        pthread_join(all[i].thread, NULL);
        all[i].ends = 1;
        pthread_join(disturbs[i], NULL);
        for (int j = 0; j < CHOICES; j++) {
            sums[j].runs += all[i].sums[j].runs;
            sums[j].sum += all[i].sums[j].sum;
            sums[j].squares += all[i].sums[j].squares;
        }
        repeats += all[i].repeats;
        st_redis_sync_destroy(all[i].unison);
    }
    st_redis_sync *listener = meet_at(server.port, &context->registry);
    assert_int_equal(st_redis_sync_meet(listener), ST_OK);
    const st_tally *heard = st_redis_sync_heard(listener, &count, &publishers);
    assert_int_equal(publishers, PUBLISHERS);
    assert_int_equal(count, CHOICES);
    for (int i = 0; i < CHOICES; i++) {
        const st_tally *sum = &sums[heard[i].choice.wg - 1];
        assert_int_equal(heard[i].runs, sum->runs);
        assert_int_equal(heard[i].sum, sum->sum);
        assert_int_equal(heard[i].squares, sum->squares);
    }
    assert_true(repeats > PUBLISHERS); /* more than the first connections */
    st_redis_sync_destroy(listener);
    st_redis_server_end(&server);
}

static void pairs_add_up_whoever_challenged(void **state) {
    static st_tally tallies[ST_TALLIES];
    const st_tally both[] = {tally_of(1), tally_of(2)};
    st_test_redis server;
    int32_t count;
    (void)state;
    need_redis(&server);
    st_redis_sync *unison = meet_at(server.port, &context->registry);
    for (int i = 0; i < 2; i++) { /* the second Choice takes half the time, but for one pair of each; a draw is not counted */
        memset(tallies, 0, sizeof tallies);
        for (int j = 0; j < 6; j++) {
            const double ns[] = {j == 0 ? 50 : j == 1 ? 100 : 200, 100};
            assert_true(st_tally_add_pair(tallies, ST_TALLIES, &both[i], &both[1 - i].choice, ns[i], ns[1 - i]));
        }
        st_redis_sync_give(unison, tallies);
        assert_int_equal(st_redis_sync_meet(unison), ST_OK);
    }
    const st_tally *heard = st_redis_sync_heard(unison, &count, NULL);
    assert_true(count == 1 && heard->is_paired && heard->choice.wg == 1 && heard->rival.wg == 2);
    const st_evidence second = st_tally_evidence(heard, 1);
    assert_true(second.pairs == 10 && second.wins == 8);
    assert_true(second.gains > 6 * 0.6931 && second.gains < 6 * 0.6932); /* ln 2 a pair */
    st_redis_sync_destroy(unison);
    st_redis_server_end(&server);
}

static void devices_never_mix(void **state) {
    static st_registry other;
    st_tally tallies[ST_TALLIES] = {tally_of(1)};
    st_test_redis server;
    int32_t count;
    int64_t publishers;
    (void)state;
    need_redis(&server);
    other = context->registry;
    snprintf(other.items[0].info.name, sizeof other.items[0].info.name, "another processor");
    st_redis_sync *here = meet_at(server.port, &context->registry), *there = meet_at(server.port, &other);
    tallies[0].runs = 10;
    st_redis_sync_give(here, tallies);
    assert_int_equal(st_redis_sync_meet(here), ST_OK);
    assert_int_equal(st_redis_sync_meet(there), ST_OK);
    assert_int_equal(st_redis_sync_heard(here, &count, &publishers)->runs, 10);
    assert_true(count == 1 && publishers == 1);
    (void)st_redis_sync_heard(there, &count, &publishers);
    assert_true(count == 0 && publishers == 0);
    st_redis_sync_destroy(here);
    st_redis_sync_destroy(there);
    st_redis_server_end(&server);
}

/* ---- servers that answer as none should ----------------------------------------------------------------------------------- */

#define NAME "1,4,1,3,12,4,0,0,0,1,1,0,0,0,0,0,0,0,0"
#define FIELD(letter, length, number) "$40\r\n" NAME ":" letter "\r\n$" length "\r\n" number "\r\n"
#define PAIRS(wg, letter, number) "$66\r\n" NAME ",0,0,0," wg ",1,0,0,0,0,0,0,0,0:" letter "\r\n$2\r\n" number "\r\n"

/* What a listener hears of an answer: -1, a fault; else how many tallies. */
static int32_t hears(st_test_mock mock) {
    int32_t count;
    st_mock_start(&mock);
    st_redis_sync *unison = meet_at(mock.port, &context->registry);
    const st_status status = st_redis_sync_meet(unison);
    (void)st_redis_sync_heard(unison, &count, NULL);
    if (status != ST_OK) assert_non_null(strstr(st_last_message(), "Redis at 127.0.0.1"));
    if (status != ST_OK) assert_non_null(strstr(st_last_message(), "key \"spiraltorch:1:cpu "));
    if (status != ST_OK) assert_int_equal(count, 0);
    st_redis_sync_destroy(unison);
    st_mock_end(&mock);
    return status == ST_OK ? count : -1;
}

static int32_t hears_text(const char *text) { return hears((st_test_mock){.text = text, .length = strlen(text)}); }

static void wrong_answers(void **state) {
    (void)state;
    if (strstr(st_features(), "hiredis: no") != NULL) skip();
    assert_int_equal(hears_text("*6\r\n" FIELD("n", "2", "10") FIELD("s", "3", "100") FIELD("q", "3", "900")), 1);
    assert_int_equal(hears_text("*0\r\n"), 0);
    /* Numbers that can't be true. */
    assert_int_equal(hears_text("*6\r\n" FIELD("n", "3", "nan") FIELD("s", "3", "100") FIELD("q", "3", "900")), 0);
    assert_int_equal(hears_text("*6\r\n" FIELD("n", "18", "999999999999999999") FIELD("s", "3", "100") FIELD("q", "3", "900")), 0);
    assert_int_equal(hears_text("*6\r\n" FIELD("n", "2", "-5") FIELD("s", "3", "100") FIELD("q", "3", "900")), 0);
    assert_int_equal(hears_text("*6\r\n" FIELD("n", "1", "1") FIELD("s", "18", "999999999999999999") FIELD("q", "3", "900")), 0);
    assert_int_equal(hears_text("*4\r\n" FIELD("s", "3", "100") FIELD("q", "3", "900")), 0);
    assert_int_equal(hears_text("*3\r\n" FIELD("n", "2", "10") "$1\r\nx\r\n"), 0);
    /* Pairs, and such as can't be. */
    assert_int_equal(hears_text("*6\r\n" PAIRS("2", "n", "10") PAIRS("2", "s", "99") PAIRS("2", "w", "10")), 1);
    assert_int_equal(hears_text("*6\r\n" PAIRS("2", "n", "10") PAIRS("2", "s", "99") PAIRS("2", "w", "11")), 0);
    assert_int_equal(hears_text("*6\r\n" PAIRS("2", "n", "10") PAIRS("2", "s", "99") PAIRS("2", "w", "-1")), 0);
    assert_int_equal(hears_text("*6\r\n" PAIRS("2", "n", "10") PAIRS("2", "s", "99") PAIRS("2", "q", "10")), 0);
    assert_int_equal(hears_text("*6\r\n" PAIRS("1", "n", "10") PAIRS("1", "s", "99") PAIRS("1", "w", "10")), 0);
    assert_int_equal(hears_text("*6\r\n" FIELD("n", "2", "10") FIELD("s", "3", "100") FIELD("w", "1", "9")), 0);
    /* Other types, and other protocols. */
    assert_int_equal(hears_text("+OK\r\n"), -1);
    assert_int_equal(hears_text(":7\r\n"), -1);
    assert_int_equal(hears_text("$-1\r\n"), -1);
    assert_int_equal(hears_text("$2\r\nab\r\n"), -1);
    assert_int_equal(hears_text("*2\r\n:1\r\n:2\r\n"), -1);
    assert_int_equal(hears_text("*1\r\n*1\r\n*1\r\n$1\r\nx\r\n"), -1);
    assert_int_equal(hears_text("-WRONGTYPE what a key\r\n"), -1);
    assert_int_equal(hears_text("*2000000000\r\n"), -1);
    assert_int_equal(hears_text("*0\r\n*0\r\n"), -1);
    assert_int_equal(hears_text("HTTP/1.1 400 Bad Request\r\n\r\n"), -1);
}

static void long_answers(void **state) {
    enum { LONG = 1 << 20 };
    char *text = malloc(20 * (LONG + 32));
    size_t length = (size_t)sprintf(text, "*2\r\n");
    (void)state;
    if (strstr(st_features(), "hiredis: no") != NULL) skip();
    for (int i = 0; i < 20; i++) {
        length += (size_t)sprintf(text + length, "$%d\r\n", (int)LONG);
        memset(text + length, '1', LONG);
        length += LONG;
        length += (size_t)sprintf(text + length, "\r\n");
        if (i == 1) assert_int_equal(hears((st_test_mock){.text = text, .length = length}), 0);
    }
    text[1] = '9';
    assert_int_equal(hears((st_test_mock){.text = text, .length = 10}), -1); /* and then silence */
    free(text);
}

static void servers_that_give_up(void **state) {
    static const char part[] = "*6\r\n" FIELD("n", "2", "10");
    (void)state;
    if (strstr(st_features(), "hiredis: no") != NULL) skip();
    assert_int_equal(hears((st_test_mock){.text = part, .length = sizeof part - 1, .dies = 1}), -1);
    assert_int_equal(hears((st_test_mock){.text = NULL}), -1);
    assert_int_equal(hears((st_test_mock){.text = part, .length = sizeof part - 1, .piece = 1, .pause_ms = 100}), -1);
    st_redis_sync *unison = meet_at(st_free_port(), &context->registry);
    for (int64_t pause_ns = 1000000000; pause_ns <= 2000000000; pause_ns *= 2) {
        const int64_t before = st_clock_ns();
        assert_int_equal(st_redis_sync_meet(unison), ST_E_IO);
        assert_in_range(st_redis_sync_due(unison) - pause_ns, before, st_clock_ns());
    }
    st_redis_sync_destroy(unison);

    /* Closing a context does not wait for a silent server. */
    st_test_mock silent = {.text = NULL};
    st_mock_start(&silent);
    unison = meet_at(silent.port, &context->registry);
    st_redis_sync_stop(unison);
    assert_int_equal(st_redis_sync_meet(unison), ST_E_IO);
    assert_non_null(strstr(st_last_message(), "the wait was ended"));
    st_redis_sync_destroy(unison);
    st_mock_end(&silent);
}

/* ---- servers that take no news ---------------------------------------------------------------------------------------- */

/* Between two commands the server refuses news with a word. The teller hears all the same, and its news count once afterwards. */
static void tell_in_vain(const st_test_redis *server, const char *begins, const char *word, const char *ends) {
    static st_tally tallies[ST_TALLIES];
    int32_t count;
    st_redis_sync *other = meet_at(server->port, &context->registry), *teller = meet_at(server->port, &context->registry);
    tallies[0] = tally_of(1);
    tallies[0].runs = 10;
    st_redis_sync_give(other, tallies);
    assert_int_equal(st_redis_sync_meet(other), ST_OK);
    const int64_t before = st_redis_sync_heard(other, &count, NULL)->runs;
    st_redis_server_order(server, begins);
    st_redis_sync_give(teller, tallies);
    for (int i = 0; i < 12; i++) { /* the pause has grown to its longest by then */
        assert_int_equal(st_redis_sync_meet(teller), ST_E_IO);
        assert_non_null(strstr(st_last_message(), word));
        const st_tally *heard = st_redis_sync_heard(teller, &count, NULL);
        assert_int_equal(count, 1);
        assert_int_equal(heard->runs, before);
    }
    assert_true(st_redis_sync_due(teller) - st_clock_ns() <= (int64_t)TTL / 2 * 1000000000);
    st_redis_server_order(server, ends);
    assert_int_equal(st_redis_sync_meet(teller), ST_OK);
    assert_int_equal(st_redis_sync_heard(teller, &count, NULL)->runs, before + 10);
    st_redis_sync_destroy(teller);
    st_redis_sync_destroy(other);
}

static void refused_news_end_no_listening(void **state) {
    st_test_redis server;
    st_test_mock master = {.text = NULL};
    char follows[64];
    (void)state;
    need_redis(&server);
    tell_in_vain(&server, "CONFIG SET maxmemory 1", "OOM", "CONFIG SET maxmemory 0");
    st_mock_start(&master);
    snprintf(follows, sizeof follows, "REPLICAOF 127.0.0.1 %d", master.port);
    tell_in_vain(&server, follows, "READONLY", "REPLICAOF NO ONE");
    st_mock_end(&master);
    st_redis_server_end(&server);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_name_of_a_tally_keeps_the_form_of_its_calls),
        cmocka_unit_test(totals_are_exact),
        cmocka_unit_test(devices_never_mix),
        cmocka_unit_test(wrong_answers),
        cmocka_unit_test(long_answers),
        cmocka_unit_test(servers_that_give_up),
        cmocka_unit_test(pairs_add_up_whoever_challenged),
        cmocka_unit_test(refused_news_end_no_listening),
    };
    return cmocka_run_group_tests(tests, set_up, tear_down);
}
