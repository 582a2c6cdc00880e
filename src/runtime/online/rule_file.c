/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* rule_file.c - updates heur.kdsl under a lock, and retries if it was modified concurrently. */
#include "online/rule_file.h"

#include <errno.h>
#include <string.h>

#include "base/memory.h"
#include "io/lock_file.h"
#include "io/state_folder.h"
#include "io/system_error.h"
#include "io/whole_file.h"
#include "spiraltorch/spiralk.h"

enum { TRIES = 4 };

/* Reads heur.kdsl. The limit is one byte more than the maximum size of a program, so that an oversized file can be detected. */
static st_status read_now(const st_host *host, char path[ST_STATE_PATH_BYTES], void **text, size_t *size, size_t *count) {
    return st_state_read(host, "heur.kdsl", ST_SPIRALK_BYTES + 1, path, text, size, count);
}

static st_status is_as_read(const st_host *host, const void *text, size_t count, int *same) {
    char path[ST_STATE_PATH_BYTES];
    void *again;
    size_t size, length;
    const st_status status = read_now(host, path, &again, &size, &length);
    *same = status == ST_OK && length == count && (count == 0 || (text != NULL && again != NULL && memcmp(text, again, count) == 0));
    st_release(host, again, size);
    return status;
}

static void mark_busy(int *outcomes, size_t count) {
    for (size_t i = 0; i < count; i++) outcomes[i] = ST_EDIT_BUSY;
}

/*
 * Makes one attempt to read, edit and replace the file. If another writer changed the file in the meantime, leaves it untouched and sets
 * the outcomes to ST_EDIT_BUSY.
 */
static st_status edit_once(const st_host *host, const st_rule_edit *edits, size_t edit_count, const st_rule_limits *limits, int64_t now,
                           int *outcomes) {
    char path[ST_STATE_PATH_BYTES], *changed = NULL;
    void *text;
    size_t size, count, changed_size = 0, length = 0;
    int same = 1;
    st_whole_file whole;
    st_status status = read_now(host, path, &text, &size, &count);
    if (status == ST_OK)
        status = st_rule_text_edit(host, text != NULL ? text : "", count, edits, edit_count, limits, now, outcomes, &changed, &changed_size,
                                   &length);
    if (status == ST_OK && changed != NULL && (status = st_whole_file_create(host, path, 0, &whole)) == ST_OK) {
        status = st_whole_file_write(&whole, 0, changed, length);
        if (status == ST_OK) status = is_as_read(host, text, count, &same);
        if (status == ST_OK && same)
            status = st_whole_file_commit(host, &whole, (int64_t)length);
        else
            st_whole_file_discard(host, &whole);
    }
    if (!same) mark_busy(outcomes, edit_count);
    st_release(host, changed, changed_size);
    st_release(host, text, size);
    return status;
}

st_status st_rule_file_edit(const st_host *host, const st_rule_edit *edits, size_t count, const st_rule_limits *limits, int64_t now,
                            int *outcomes) {
    char path[ST_STATE_PATH_BYTES], shown[ST_SHOWN_PATH_BYTES];
    int lock;
    mark_busy(outcomes, count);
    st_status status = st_state_folder_make();
    if (status == ST_OK) status = st_state_path("learning.lock", path);
    if (status != ST_OK) return status;
    const int taken = st_lock_take(path, &lock);
    if (taken == 0) return ST_OK;
    if (taken < 0) return st_fail_system(errno, "%s: cannot lock", st_show_path(shown, path));
    for (int i = 0; i < TRIES && status == ST_OK && outcomes[0] == ST_EDIT_BUSY; i++)
        status = edit_once(host, edits, count, limits, now, outcomes);
    st_lock_give(lock);
    return status;
}

st_status st_rule_file_list(const st_host *host, void (*take)(void *user, const st_learned_line *rule, int64_t number), void *user) {
    char path[ST_STATE_PATH_BYTES];
    void *text;
    size_t size, count;
    const st_status status = read_now(host, path, &text, &size, &count);
    const char *at = text, *end = at + count;
    for (int64_t number = 1; status == ST_OK && at < end; number++) {
        const char *stop = memchr(at, '\n', (size_t)(end - at));
        const char *next = stop != NULL ? stop + 1 : end;
        st_learned_line rule;
        if (stop == NULL) stop = end;
        if (stop > at && stop[-1] == '\r') stop--;
        if (st_learned_read(at, (size_t)(stop - at), &rule)) take(user, &rule, number);
        at = next;
    }
    st_release(host, text, size);
    return status;
}
