/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* fast_paths.c - see fast_paths.h. */
#include "base/fast_paths.h"

#include <string.h>

atomic_int st_open_path_logs;

static _Thread_local st_path_log own;
static _Thread_local st_path_log *current;

st_path_log *st_current_path_log(void) { return current; }

st_path_log *st_swap_path_log(st_path_log *log) {
    st_path_log *const previous = current;
    current = log;
    return previous;
}

void st_log_path(const char *name) {
    st_path_log *const log = current;
    for (size_t i = 0; log != NULL && i < ST_MAX_LOGGED_PATHS; i++) {
        const char *found = atomic_load(&log->names[i]);
        if (found == NULL && atomic_compare_exchange_strong(&log->names[i], &found, name)) return;
        if (found == name) return;
    }
}

void st_open_path_log(void) {
    for (size_t i = 0; i < ST_MAX_LOGGED_PATHS; i++) atomic_store(&own.names[i], NULL);
    current = &own;
    atomic_fetch_add(&st_open_path_logs, 1);
}

/* One name may have several addresses. */
static int is_repeated(size_t position) {
    for (size_t i = 0; i < position; i++)
        if (strcmp(own.names[i], own.names[position]) == 0) return 1;
    return 0;
}

void st_close_path_log(char *text, size_t size) {
    atomic_fetch_sub(&st_open_path_logs, 1);
    current = NULL;
    for (size_t i = 0, used = 0; i < ST_MAX_LOGGED_PATHS && own.names[i] != NULL; i++) {
        const size_t length = strlen(own.names[i]);
        if (is_repeated(i) || used + (used > 0) + length >= size) continue;
        if (used > 0) text[used++] = ' ';
        memcpy(text + used, own.names[i], length + 1);
        used += length;
    }
}
