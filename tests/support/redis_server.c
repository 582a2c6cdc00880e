/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* redis_server.c - a process or a thread that answers on loopback. */
#define _GNU_SOURCE /* pipe2, usleep */
#include "redis_server.h"

#include <arpa/inet.h>
#include <fcntl.h>
#include <poll.h>
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>

#include "temporary_file.h"

static int listen_somewhere(int *port) {
    struct sockaddr_in place = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    socklen_t size = sizeof place;
    const int listens = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    assert_true(listens >= 0);
    assert_int_equal(bind(listens, (struct sockaddr *)&place, sizeof place), 0);
    assert_int_equal(listen(listens, 16), 0);
    assert_int_equal(getsockname(listens, (struct sockaddr *)&place, &size), 0);
    *port = ntohs(place.sin_port);
    return listens;
}

int st_free_port(void) {
    int port;
    close(listen_somewhere(&port));
    return port;
}

/* ---- the real one ----------------------------------------------------------------------------------------------------- */

/* A socket that is connected to a port; -1: nobody listens there. */
static int call_up(int port) {
    const struct sockaddr_in place = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK), .sin_port = htons((uint16_t)port)};
    const int asks = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (connect(asks, (const struct sockaddr *)&place, sizeof place) == 0) return asks;
    close(asks);
    return -1;
}

static int answers(int port) {
    const int asks = call_up(port);
    if (asks >= 0) close(asks);
    return asks >= 0;
}

void st_redis_server_order(const st_test_redis *server, const char *command) {
    char answer[4] = "";
    const int asks = call_up(server->port);
    assert_true(asks >= 0 && dprintf(asks, "%s\r\n", command) > 0);
    assert_int_equal(recv(asks, answer, 3, MSG_WAITALL), 3);
    assert_string_equal(answer, "+OK");
    close(asks);
}

int st_redis_server_start(st_test_redis *server) {
    char port[16];
    st_temporary_folder(server->folder);
    server->port = st_free_port();
    snprintf(port, sizeof port, "%d", server->port);
    server->process = fork();
    assert_true(server->process >= 0);
    if (server->process == 0) {
        prctl(PR_SET_PDEATHSIG, SIGKILL); /* it ends with a test that fails, too */
        const int nowhere = open("/dev/null", O_RDWR);
        dup2(nowhere, 1);
        dup2(nowhere, 2);
        /* Debian's redis-tools has the server under another name, and starts no service. */
        static const char *const names[] = {"redis-server", "redis-check-rdb"};
        for (int i = 0; i < 2; i++)
            execlp(names[i], "redis-server", "--port", port, "--bind", "127.0.0.1", "--dir", server->folder, "--save", "", "--appendonly",
                   "no", (char *)NULL);
        _exit(127);
    }
    int ended;
    for (int i = 0; i < 30000 && !answers(server->port); i++) {
        usleep(20000);
        if (waitpid(server->process, &ended, WNOHANG) != server->process) continue;
        st_remove_folder(server->folder);
        assert_true(WIFEXITED(ended) && WEXITSTATUS(ended) == 127); /* no such program */
        return 0;
    }
    assert_true(answers(server->port));
    return 1;
}

void st_redis_server_end(st_test_redis *server) {
    kill(server->process, SIGKILL);
    waitpid(server->process, NULL, 0);
    st_remove_folder(server->folder);
}

/* ---- the mock --------------------------------------------------------------------------------------------------------- */

/* Waits for `events` on a connection; 0: the test is over. */
static int may_go_on(const st_test_mock *mock, int asks, short events, int timeout) {
    struct pollfd both[] = {{.fd = asks, .events = events}, {.fd = mock->stops, .events = POLLIN}};
    return poll(both, 2, timeout) >= 0 && both[1].revents == 0;
}

static int say(const st_test_mock *mock, int asks) {
    for (size_t sent = 0; sent < mock->length;) {
        const size_t left = mock->length - sent, piece = mock->piece > 0 && mock->piece < left ? mock->piece : left;
        if (!may_go_on(mock, asks, POLLOUT, -1)) return 0;
        const ssize_t taken = send(asks, mock->text + sent, piece, MSG_NOSIGNAL | MSG_DONTWAIT);
        if (taken < 0) return 1; /* who asked has hung up */
        sent += (size_t)taken;
        if (mock->pause_ms > 0 && !may_go_on(mock, asks, 0, mock->pause_ms)) return 0;
    }
    return 1;
}

static void *serve(void *argument) {
    const st_test_mock *mock = argument;
    char block[65536];
    while (may_go_on(mock, mock->listens, POLLIN, -1)) {
        const int asks = accept(mock->listens, NULL, NULL);
        while (asks >= 0 && may_go_on(mock, asks, POLLIN, -1) && recv(asks, block, sizeof block, 0) > 0)
            if (mock->text != NULL && (!say(mock, asks) || mock->dies)) break;
        if (asks >= 0) close(asks);
    }
    return NULL;
}

static int stop_writers[2];

void st_mock_start(st_test_mock *mock) {
    mock->listens = listen_somewhere(&mock->port);
    assert_int_equal(pipe2(stop_writers, O_CLOEXEC), 0);
    mock->stops = stop_writers[0];
    assert_int_equal(pthread_create(&mock->thread, NULL, serve, mock), 0);
}

void st_mock_end(st_test_mock *mock) {
    assert_int_equal(write(stop_writers[1], "", 1), 1);
    pthread_join(mock->thread, NULL);
    close(stop_writers[0]);
    close(stop_writers[1]);
    close(mock->listens);
}
