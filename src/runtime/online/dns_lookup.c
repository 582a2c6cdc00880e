/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* dns_lookup.c - uses glibc's asynchronous getaddrinfo_a, because getaddrinfo has no timeout and can block for 30 seconds. */
#define _GNU_SOURCE /* getaddrinfo_a, clock.h */
#include "online/dns_lookup.h"

#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>

#include "base/clock.h"
#include "base/fail.h"

static int is_numeric(const char *host, const char *port, struct addrinfo **found) {
    const struct addrinfo hints = {.ai_socktype = SOCK_STREAM, .ai_flags = AI_NUMERICHOST | AI_NUMERICSERV};
    return getaddrinfo(strcmp(host, "localhost") == 0 ? "127.0.0.1" : host, port, &hints, found) == 0;
}

#ifdef ST_HAS_GETADDRINFO_A
typedef struct lookup {
    struct gaicb request;
    struct addrinfo hints;
    char host[256], port[8];
} lookup;

/* Whether to go on waiting. */
static int has_time(int64_t deadline_ns, int stop) {
    struct pollfd asked = {.fd = stop, .events = POLLIN};
    return st_clock_ns() < deadline_ns && poll(&asked, 1, 0) == 0;
}

static st_status ask(const char *host, const char *port, int64_t deadline_ns, int stop, struct addrinfo **found) {
    /* Use calloc, not the context's allocator: a request that cannot be canceled may outlive the context. */
    lookup *self = calloc(1, sizeof *self);
    if (self == NULL) return st_fail(ST_E_MEMORY, "no memory to look up a name");
    struct gaicb *list[] = {&self->request};
    const struct timespec step = {.tv_nsec = 10000000};
    snprintf(self->host, sizeof self->host, "%s", host);
    snprintf(self->port, sizeof self->port, "%s", port);
    self->hints = (struct addrinfo){.ai_socktype = SOCK_STREAM, .ai_flags = AI_NUMERICSERV};
    self->request = (struct gaicb){.ar_name = self->host, .ar_service = self->port, .ar_request = &self->hints};
    if (getaddrinfo_a(GAI_NOWAIT, list, 1, NULL) != 0) {
        free(self);
        return st_fail(ST_E_IO, "its name can't be looked up now");
    }
    while (gai_error(&self->request) == EAI_INPROGRESS && has_time(deadline_ns, stop))
        gai_suspend((const struct gaicb *const *)list, 1, &step);
    /* glibc may still write to a request that it could not cancel, so `self` is deliberately leaked in that case. */
    if (gai_error(&self->request) == EAI_INPROGRESS && gai_cancel(&self->request) == EAI_NOTCANCELED)
        return st_fail(ST_E_IO, "its name was not found in time");
    const int error = gai_error(&self->request);
    *found = error == 0 ? self->request.ar_result : NULL;
    free(self);
    if (error == EAI_CANCELED) return st_fail(ST_E_IO, "its name was not found in time");
    return error == 0 ? ST_OK : st_fail(ST_E_IO, "its name is not known: %s", gai_strerror(error));
}

st_status st_name_check(const char *host, const char *port) {
    (void)host, (void)port;
    return ST_OK;
}
#else
static st_status ask(const char *host, const char *port, int64_t deadline_ns, int stop, struct addrinfo **found) {
    (void)deadline_ns, (void)stop, (void)found;
    return st_name_check(host, port);
}

st_status st_name_check(const char *host, const char *port) {
    struct addrinfo *found;
    if (!is_numeric(host, port, &found))
        return st_fail(ST_E_UNSUPPORTED, "this build cannot resolve the name \"%.80s\" with a timeout; give a numeric address", host);
    freeaddrinfo(found);
    return ST_OK;
}
#endif

st_status st_name_look_up(const char *host, const char *port, int64_t deadline_ns, int stop, struct addrinfo **found) {
    *found = NULL;
    return is_numeric(host, port, found) ? ST_OK : ask(host, port, deadline_ns, stop, found);
}
