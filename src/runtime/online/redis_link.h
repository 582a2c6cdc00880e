/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * redis_link.h - a Redis connection with a deadline on every operation.
 *
 * hiredis formats commands and parses replies, and this module owns the socket. Replies are untrusted: each must be an integer, a status or
 * a flat list of strings, with bounded size. Only st_redis_stop is thread-safe.
 */
#ifndef ST_ONLINE_REDIS_LINK_H
#define ST_ONLINE_REDIS_LINK_H

#include <stddef.h>

#include "online/redis_address.h"
#include "spiraltorch/host.h"

typedef struct st_redis_link st_redis_link;

/* Limits on the size of a reply. */
enum { ST_REDIS_ITEMS = 1 << 17, ST_REDIS_BYTES = 16 << 20 };

/* Returns ST_E_UNSUPPORTED if this build has no hiredis, or cannot resolve the host's name. Uses no network. */
st_status st_redis_check(const st_redis_address *address);

/* Creates a link without connecting. host must outlive it. Errors: ST_E_UNSUPPORTED in a build without hiredis, ST_E_IO, ST_E_MEMORY. */
st_status st_redis_create(const st_host *host, const st_redis_address *address, st_redis_link **link);

/* Closes the connection, if there is one, and frees the link. Does nothing if link is NULL. */
void st_redis_destroy(st_redis_link *link);

/* Interrupts current and future waits. Thread-safe. */
void st_redis_stop(st_redis_link *link);

/* Undoes st_redis_stop. */
void st_redis_resume(st_redis_link *link);

/* Returns 1 if the link is connected and has had no error. */
int st_redis_is_up(const st_redis_link *link);

typedef struct st_redis_command {
    int32_t count; /* number of parts: the command name and its arguments */
    const char **parts;
    const size_t *lengths;
    const char *key;                                           /* for error messages */
    int64_t within_ns;                                         /* total timeout, including connecting */
    void (*take)(void *user, const char *text, size_t length); /* called for each string of a list; NULL if none is expected */
    void *user;
} st_redis_command;

/*
 * Connects if needed and runs a command. *integer is the integer reply or the list length. On a timeout or unexpected reply, closes the
 * connection and returns ST_E_IO; `take` may already have been called. The message includes the key but never the password.
 */
st_status st_redis_ask(st_redis_link *link, const st_redis_command *command, int64_t *integer);

#endif
