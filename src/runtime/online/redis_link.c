/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* redis_link.c - a non-blocking socket with hiredis's reply parser. Strings go to a callback as they arrive, and are not stored. */
#define _GNU_SOURCE /* clock.h, memmem */
#include "online/redis_link.h"

#include "base/fail.h"

#ifdef ST_HIREDIS
#include <errno.h>
#include <fcntl.h>
#include <hiredis.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/memory.h"
#include "base/show_text.h"
#include "online/dns_lookup.h"

struct st_redis_link {
    st_host host;
    st_redis_address address;
    int stops[2]; /* a pipe that every wait polls; st_redis_stop writes to stops[1] to interrupt the waits */
    int socket;   /* -1: there is no connection */
    int64_t deadline_ns;
};

/* ---- what comes back -------------------------------------------------------------------------------------------------- */

typedef struct answer {
    const st_redis_command *command;
    const char *password; /* a reply that contains it is replaced by "?", so that it never appears in a message */
    int type;             /* REDIS_REPLY_*; 0: nothing yet */
    int is_wrong;
    long long integer;
    char text[160]; /* a status, or an error */
} answer;

#if HIREDIS_MAJOR >= 1
typedef size_t item_count;
#else
typedef int item_count;
#endif

static void *take_string(const redisReadTask *task, char *text, size_t length) {
    answer *self = task->privdata;
    if (task->parent == NULL) {
        const size_t secret = strlen(self->password);
        const int is_shown = secret == 0 || memmem(text, length, self->password, secret) == NULL;
        self->type = task->type;
        st_show_text(self->text, sizeof self->text, is_shown ? text : "?", is_shown ? length : 1);
    } else if (task->type != REDIS_REPLY_STRING) {
        self->is_wrong = 1;
    } else if (!self->is_wrong) {
        self->command->take(self->command->user, text, length);
    }
    return self;
}

/*
 * Called by hiredis for the header of an array. Returning NULL aborts parsing. That rejects arrays that are unexpected, nested or too long:
 * a header of only twelve bytes can announce a billion items.
 */
static void *take_list(const redisReadTask *task, item_count count) {
    answer *self = task->privdata;
    if (task->parent != NULL || self->command->take == NULL || (uint64_t)count > ST_REDIS_ITEMS) return NULL;
    self->type = REDIS_REPLY_ARRAY;
    self->integer = (long long)count;
    return self;
}

static void *take_integer(const redisReadTask *task, long long number) {
    answer *self = task->privdata;
    self->is_wrong |= task->parent != NULL;
    if (task->parent != NULL) return self;
    self->type = REDIS_REPLY_INTEGER;
    self->integer = number;
    return self;
}

static void *take_nothing(const redisReadTask *task) {
    answer *self = task->privdata;
    self->is_wrong = 1;
    return self;
}

static void keep_nothing(void *reply) { (void)reply; }

static redisReplyObjectFunctions takers = {.createString = take_string,
                                           .createArray = take_list,
                                           .createInteger = take_integer,
                                           .createNil = take_nothing,
                                           .freeObject = keep_nothing};

/* ---- the socket ------------------------------------------------------------------------------------------------------- */

static void hang_up(st_redis_link *link) {
    if (link->socket >= 0) close(link->socket);
    link->socket = -1;
}

/* Whether an idle connection is unusable, because it was closed or has unexpected data. Servers close connections that stay idle. */
static int has_ended(const st_redis_link *link) {
    char byte;
    return recv(link->socket, &byte, 1, MSG_PEEK) >= 0 || (errno != EAGAIN && errno != EWOULDBLOCK);
}

/* Waits until the socket is ready for `events` (POLLIN or POLLOUT). Returns ST_E_IO at the deadline, or after st_redis_stop. */
static st_status wait_for(const st_redis_link *link, short events) {
    for (;;) {
        struct pollfd asked[] = {{.fd = link->socket, .events = events}, {.fd = link->stops[0], .events = POLLIN}};
        const int64_t left_ns = link->deadline_ns - st_clock_ns();
        if (left_ns <= 0) return st_fail(ST_E_IO, "no answer in time");
        const int ready = poll(asked, 2, (int)((left_ns + 999999) / 1000000));
        if (ready < 0 && errno != EINTR) return st_fail(ST_E_IO, "%s", strerror(errno));
        if (ready > 0 && asked[1].revents != 0) return st_fail(ST_E_IO, "the wait was ended");
        if (ready > 0) return ST_OK;
    }
}

static int make_private(int descriptor) {
    return fcntl(descriptor, F_SETFD, FD_CLOEXEC) == 0 && fcntl(descriptor, F_SETFL, O_NONBLOCK) == 0;
}

static st_status connect_to(st_redis_link *link, const struct addrinfo *endpoint) {
    int error = 0;
    socklen_t size = sizeof error;
    link->socket = socket(endpoint->ai_family, endpoint->ai_socktype, endpoint->ai_protocol);
    if (link->socket < 0 || !make_private(link->socket)) return st_fail(ST_E_IO, "%s", strerror(errno));
#ifdef SO_NOSIGPIPE
    (void)setsockopt(link->socket, SOL_SOCKET, SO_NOSIGPIPE, &(int){1}, sizeof(int));
#endif
    if (connect(link->socket, endpoint->ai_addr, endpoint->ai_addrlen) == 0) return ST_OK;
    if (errno != EINPROGRESS) return st_fail(ST_E_IO, "%s", strerror(errno));
    const st_status status = wait_for(link, POLLOUT);
    if (status != ST_OK) return status;
    if (getsockopt(link->socket, SOL_SOCKET, SO_ERROR, &error, &size) != 0) error = errno;
    return error == 0 ? ST_OK : st_fail(ST_E_IO, "%s", strerror(error));
}

#ifndef MSG_NOSIGNAL
#define MSG_NOSIGNAL 0
#endif

static st_status send_all(const st_redis_link *link, const char *bytes, size_t length) {
    while (length > 0) {
        const ssize_t sent = send(link->socket, bytes, length, MSG_NOSIGNAL);
        if (sent > 0) {
            bytes += sent;
            length -= (size_t)sent;
        } else if (sent < 0 && errno != EINTR && errno != EAGAIN && errno != EWOULDBLOCK) {
            return st_fail(ST_E_IO, "%s", strerror(errno));
        }
        const st_status status = length > 0 ? wait_for(link, POLLOUT) : ST_OK;
        if (status != ST_OK) return status;
    }
    return ST_OK;
}

static st_status receive_all(const st_redis_link *link, redisReader *reader) {
    char block[16384];
    void *reply = NULL;
    int64_t total = 0;
    while (reply == NULL) {
        const ssize_t got = recv(link->socket, block, sizeof block, 0);
        if (got == 0) return st_fail(ST_E_IO, "it closed the connection");
        if (got < 0 && errno != EINTR && errno != EAGAIN && errno != EWOULDBLOCK) return st_fail(ST_E_IO, "%s", strerror(errno));
        if (got < 0) {
            const st_status status = wait_for(link, POLLIN);
            if (status != ST_OK) return status;
            continue;
        }
        total += got;
        if (total > ST_REDIS_BYTES) return st_fail(ST_E_IO, "its answer is too long");
        if (st_clock_ns() > link->deadline_ns) return st_fail(ST_E_IO, "no answer in time");
        if (redisReaderFeed(reader, block, (size_t)got) != REDIS_OK || redisReaderGetReply(reader, &reply) != REDIS_OK)
            return st_fail(ST_E_IO, "its answer is not valid Redis protocol");
    }
    return reader->pos < reader->len ? st_fail(ST_E_IO, "it sent unexpected extra data") : ST_OK;
}

/* ---- asking ----------------------------------------------------------------------------------------------------------- */

static st_status exchange(const st_redis_link *link, const st_redis_command *command, answer *got) {
    char *bytes = NULL;
    *got = (answer){.command = command, .password = link->address.password};
    redisReader *reader = redisReaderCreateWithFunctions(&takers);
    if (reader == NULL) return st_fail(ST_E_MEMORY, "no memory to read an answer");
    reader->privdata = got;
    const int length = redisFormatCommandArgv(&bytes, command->count, command->parts, command->lengths);
    st_status status = length < 0 ? st_fail(ST_E_MEMORY, "no memory for a command") : send_all(link, bytes, (size_t)length);
    if (status == ST_OK) status = receive_all(link, reader);
    if (length >= 0) redisFreeCommand(bytes);
    redisReaderFree(reader);
    return status == ST_OK && got->is_wrong ? st_fail(ST_E_IO, "its answer is of another type") : status;
}

/*
 * Sends an AUTH or SELECT command of two or three parts. If the server rejects it, the error message is `refused` and not the server's
 * reply, which might repeat the password.
 */
static st_status greet(const st_redis_link *link, const char *first, const char *second, const char *third, const char *refused) {
    const char *parts[] = {first, second, third};
    const size_t lengths[] = {strlen(first), strlen(second), third == NULL ? 0 : strlen(third)};
    const st_redis_command command = {.count = third == NULL ? 2 : 3, .parts = parts, .lengths = lengths};
    answer got;
    const st_status status = exchange(link, &command, &got);
    return status == ST_OK && got.type != REDIS_REPLY_STATUS ? st_fail(ST_E_IO, "%s", refused) : status;
}

static st_status dial(st_redis_link *link) {
    const st_redis_address *address = &link->address;
    static const char refused[] = "it rejected the user or the password";
    struct addrinfo *endpoints;
    char database[16];
    st_status status = st_name_look_up(address->host, address->port, link->deadline_ns, link->stops[0], &endpoints);
    if (status != ST_OK) return status;
    for (const struct addrinfo *endpoint = endpoints; endpoint != NULL; endpoint = endpoint->ai_next) {
        status = connect_to(link, endpoint);
        if (status == ST_OK) break;
        hang_up(link);
    }
    freeaddrinfo(endpoints);
    if (status == ST_OK && address->password[0] != '\0')
        status = address->user[0] != '\0' ? greet(link, "AUTH", address->user, address->password, refused)
                                          : greet(link, "AUTH", address->password, NULL, refused);
    snprintf(database, sizeof database, "%d", (int)address->database);
    if (status == ST_OK && address->database != 0) status = greet(link, "SELECT", database, NULL, "it has no such database");
    return status;
}

st_status st_redis_ask(st_redis_link *link, const st_redis_command *command, int64_t *integer) {
    answer got = {.type = 0};
    char why[ST_MESSAGE_BYTES], endpoint[96];
    st_status status = ST_OK;
    *integer = 0;
    link->deadline_ns = st_clock_ns() + command->within_ns;
    if (link->socket >= 0 && has_ended(link)) hang_up(link);
    if (link->socket < 0) status = dial(link);
    if (status == ST_OK) status = exchange(link, command, &got);
    *integer = got.integer;
    if (status == ST_OK && got.type == REDIS_REPLY_ERROR) status = st_fail(ST_E_IO, "it says: %s", got.text);
    if (status == ST_OK && got.type != (command->take != NULL ? REDIS_REPLY_ARRAY : REDIS_REPLY_INTEGER))
        status = st_fail(ST_E_IO, "its answer is of another type");
    if (status == ST_OK) return ST_OK;
    hang_up(link);
    st_message_copy(why);
    st_show_text(endpoint, sizeof endpoint, link->address.host, strlen(link->address.host));
    return st_fail(status, "Redis at %s, port %s, key \"%s\": %s", endpoint, link->address.port, command->key, why);
}

/* ---- making and ending ------------------------------------------------------------------------------------------------ */

st_status st_redis_create(const st_host *host, const st_redis_address *address, st_redis_link **out) {
    *out = NULL;
    st_redis_link *link = st_allocate_zeroed(host, sizeof *link);
    if (link == NULL) return st_fail(ST_E_MEMORY, "no memory for a connection");
    link->host = *host;
    link->address = *address;
    link->socket = -1;
    if (pipe(link->stops) != 0) {
        st_release(host, link, sizeof *link);
        return st_fail(ST_E_IO, "no pipe for a connection: %s", strerror(errno));
    }
    (void)make_private(link->stops[0]);
    (void)make_private(link->stops[1]);
    *out = link;
    return ST_OK;
}

void st_redis_destroy(st_redis_link *link) {
    if (link == NULL) return;
    const st_host host = link->host;
    hang_up(link);
    close(link->stops[0]);
    close(link->stops[1]);
    memset(link, 0, sizeof *link);
    st_release(&host, link, sizeof *link);
}

void st_redis_stop(st_redis_link *link) {
    while (write(link->stops[1], "", 1) < 0 && errno == EINTR) {
    }
}

void st_redis_resume(st_redis_link *link) {
    char byte[16];
    while (read(link->stops[0], byte, sizeof byte) > 0) {
    }
}

int st_redis_is_up(const st_redis_link *link) { return link->socket >= 0; }

st_status st_redis_check(const st_redis_address *address) { return st_name_check(address->host, address->port); }

#else
#ifdef _WIN32
#define HOW_TO_GET_HIREDIS "no build for Windows can"
#else /* pip hides what the build said about it */
#define HOW_TO_GET_HIREDIS                                                                                                                 \
    "install hiredis and pkg-config (Debian: libhiredis-dev pkgconf; conda: libhiredis pkg-config), then run 'pip install .' in the "      \
    "source directory again, or CMake"
#endif

static st_status no_hiredis(void) {
    return st_fail(ST_E_UNSUPPORTED, "this build has no hiredis, so it cannot use Redis: " HOW_TO_GET_HIREDIS);
}

st_status st_redis_check(const st_redis_address *address) {
    (void)address;
    return no_hiredis();
}
st_status st_redis_create(const st_host *host, const st_redis_address *address, st_redis_link **link) {
    (void)host;
    *link = NULL;
    return st_redis_check(address);
}
void st_redis_destroy(st_redis_link *link) { (void)link; }
void st_redis_stop(st_redis_link *link) { (void)link; }
void st_redis_resume(st_redis_link *link) { (void)link; }
int st_redis_is_up(const st_redis_link *link) {
    (void)link;
    return 0;
}
st_status st_redis_ask(st_redis_link *link, const st_redis_command *command, int64_t *integer) {
    (void)link, (void)command;
    *integer = 0;
    return no_hiredis();
}
#endif
