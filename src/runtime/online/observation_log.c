/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* observation_log.c - appends to, rotates and reads the trial log. */
#define _GNU_SOURCE /* O_CLOEXEC */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/fail.h"
#include "base/memory.h"
#include "base/show_text.h"
#include "io/lock_file.h"
#include "io/source.h"
#include "io/state_folder.h"
#include "io/system_error.h"
#include "online/observation.h"

static const char *const files[] = {"observations.1.ndjson", "observations.ndjson"}; /* the older first */

/*
 * Rotates a full log by renaming it. The size is checked again under the lock, because another process may have just rotated the log. If
 * the lock is busy, rotation is left to a later append.
 */
static void rotate(const char *path) {
    char lock_path[ST_STATE_PATH_BYTES], old[ST_STATE_PATH_BYTES];
    struct stat about;
    int lock;
    if (st_state_path("learning.lock", lock_path) != ST_OK || st_state_path(files[0], old) != ST_OK) return;
    if (st_lock_take(lock_path, &lock) != 1) return;
    if (stat(path, &about) == 0 && about.st_size >= ST_LOG_BYTES) (void)rename(path, old);
    st_lock_give(lock);
}

st_status st_log_append(const char *lines, size_t bytes) {
    char path[ST_STATE_PATH_BYTES], shown[ST_SHOWN_PATH_BYTES];
    struct stat about;
    st_status status = st_state_folder_make();
    if (status == ST_OK) status = st_state_path(files[1], path);
    if (status != ST_OK) return status;
    if (stat(path, &about) == 0 && about.st_size >= ST_LOG_BYTES) rotate(path);
    const int file = open(path, O_WRONLY | O_APPEND | O_CREAT | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC, 0600);
    if (file < 0) return st_fail_system(errno, "%s: cannot open", st_show_path(shown, path));
    /*
     * Use a single write, so that lines from other processes cannot be interleaved. If a full disk truncates it, try to end the partial
     * line with a newline. Readers skip that line as invalid.
     */
    const ssize_t written = write(file, lines, bytes);
    const int error = written < 0 ? errno : ENOSPC;
    if (written > 0 && (size_t)written < bytes) (void)!write(file, "\n", 1);
    close(file);
    return written == (ssize_t)bytes ? ST_OK : st_fail_system(error, "%s: cannot write", st_show_path(shown, path));
}

static void parse_line(const st_json_parser *parser, const char *line, size_t length, st_log_callbacks *callbacks) {
    st_observation pair;
    char rule[ST_LEARNED_BYTES];
    int64_t time;
    if (st_observation_read(parser, line, length, &pair)) {
        if (callbacks->pair != NULL) callbacks->pair(callbacks->user, &pair);
        return;
    }
    const int32_t event = st_event_read(parser, line, length, &time, rule);
    callbacks->broken += event == 0;
    if (event != 0 && callbacks->event != NULL) callbacks->event(callbacks->user, time, event, rule);
}

static void parse_lines(const st_json_parser *parser, const char *text, size_t bytes, st_log_callbacks *callbacks) {
    for (size_t at = 0; at < bytes;) {
        const char *end = memchr(text + at, '\n', bytes - at);
        const size_t length = end != NULL ? (size_t)(end - text) - at : bytes - at;
        if (length > 0) parse_line(parser, text + at, length, callbacks);
        at += length + 1;
    }
}

/*
 * Reads one log and passes its lines to the callbacks. is_own is 1 for a log in the configuration directory, which must be a regular file,
 * and 0 for a path from the user, which may also be a pipe.
 */
static st_status read_one(const st_host *host, const st_json_parser *parser, const char *path, int is_own, st_log_callbacks *callbacks) {
    st_source source;
    void *text = NULL;
    size_t size = 0, count = 0;
    st_status status = is_own ? st_source_open_file(path, &source) : st_source_open(path, &source);
    if (status != ST_OK) return status;
    /* Twice the rotation size is allowed, because concurrent writers can make a log grow slightly beyond it. */
    const size_t limit = 2 * (size_t)ST_LOG_BYTES;
    status = st_source_read_up_to(host, &source, limit + 1, &text, &size, &count);
    if (status == ST_OK && count > limit)
        status = st_fail(ST_E_IO, "%s: is over %zu MiB, the limit for a log; split it between lines, and replay each part", source.name,
                         limit >> 20);
    st_source_close(&source);
    if (status == ST_OK) parse_lines(parser, text, count, callbacks);
    st_release(host, text, size);
    return status;
}

st_status st_log_read(const st_host *host, const st_json_parser *parser, const char *path, st_log_callbacks *callbacks) {
    char own[ST_STATE_PATH_BYTES];
    st_status status = ST_OK;
    if (parser == NULL) return st_fail(ST_E_UNSUPPORTED, "this build has no JSON parser: it was built without jansson");
    if (path != NULL) return read_one(host, parser, path, 0, callbacks);
    for (size_t i = 0; i < sizeof files / sizeof files[0] && status == ST_OK; i++) {
        status = st_state_path(files[i], own);
        if (status == ST_OK && access(own, F_OK) == 0) status = read_one(host, parser, own, 1, callbacks);
    }
    return status;
}
