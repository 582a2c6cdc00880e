/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* redis_server.h - servers on loopback for one test: a real redis-server, and one that says what the test wants. Needs cmocka. */
#ifndef ST_TEST_REDIS_SERVER_H
#define ST_TEST_REDIS_SERVER_H

#include <pthread.h>
#include <stddef.h>

/* A redis-server with a folder of its own, on a free port. */
typedef struct st_test_redis {
    int process, port;
    char folder[256];
} st_test_redis;

/* 0: no redis-server is installed. */
int st_redis_server_start(st_test_redis *server);
void st_redis_server_end(st_test_redis *server);

/* A command in one line, such as "CONFIG SET maxmemory 1", to which the server must say OK. */
void st_redis_server_order(const st_test_redis *server, const char *command);

/*
 * Answers every connection in the same way: reads, sends `text` in pieces with `pause_ms` between them, and then, where `dies` is 1, hangs
 * up; else it goes on reading. `text` NULL: it never says anything.
 */
typedef struct st_test_mock {
    const char *text;
    size_t length, piece;
    int pause_ms, dies;
    int port; /* from here on its own */
    int listens, stops;
    pthread_t thread;
} st_test_mock;

void st_mock_start(st_test_mock *mock);
void st_mock_end(st_test_mock *mock);

/* A port of loopback on which nobody listens. */
int st_free_port(void);

#endif
