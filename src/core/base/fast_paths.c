/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* fast_paths.c - see fast_paths.h and method_switches.h. */
#include "base/fast_paths.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/fail.h"
#include "base/method_switches.h"

atomic_int st_open_path_logs;

/* Every log is the first member of some thread's `own`, so the switches reach the pool's workers with it. A space follows each switch. */
static _Thread_local struct switched_log {
    st_path_log log;
    char switches[256];
} own;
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
    for (size_t i = 0; i < ST_MAX_LOGGED_PATHS; i++) atomic_store(&own.log.names[i], NULL);
    current = &own.log;
    atomic_fetch_add(&st_open_path_logs, 1);
}

/* One name may have several addresses. */
static int is_repeated(size_t position) {
    for (size_t i = 0; i < position; i++)
        if (strcmp(own.log.names[i], own.log.names[position]) == 0) return 1;
    return 0;
}

void st_close_path_log(char *text, size_t size) {
    atomic_fetch_sub(&st_open_path_logs, 1);
    current = NULL;
    for (size_t i = 0, used = 0; i < ST_MAX_LOGGED_PATHS && own.log.names[i] != NULL; i++) {
        const size_t length = strlen(own.log.names[i]);
        if (is_repeated(i) || used + (used > 0) + length >= size) continue;
        if (used > 0) text[used++] = ' ';
        memcpy(text + used, own.log.names[i], length + 1);
        used += length;
    }
}

/* The paths that have a switch. A family's last resort has none. */
static const char switchable[] =
    " rolling/repeating rolling/periodic rolling/tree rolling/networks rolling/lane_ranks rolling/lane_mads rolling/gapped_times "
    "rolling/gapped_groups filter/small_median filter/network filter/folded_network filter/tree_lines filter/histogram filter/pivots "
    "filter/nan_repair filter/staged quantile/small quantile/extremes quantile/bucket_filter quantile/network quantile/sampling "
    "quantile/window quantile/copied quantile/buckets keys/dense keys/dense_pairs keys/skewed keys/buckets keys/stripes groups/sorted "
    "groups/ranges groups/heavy_group groups/frequent_singles groups/heaps groups/frequent_heaps groups/batched_ranks "
    "groups/batched_quantiles groups/gathered_rows groups/gathered_columns groups/shared_sort nearest/tree nearest/blocks "
    "nearest/handover nearest/bit_panels robust/weighted_search ";

/* Returns where a name stands in a list between one of the `marks` and a space, or NULL. */
static const char *find_name(const char *list, const char *marks, const char *name, size_t length) {
    for (; (list = strpbrk(list, marks)) != NULL; list++)
        if (strncmp(list + 1, name, length) == 0 && list[1 + length] == ' ') return list;
    return NULL;
}

st_status st_read_switches(void) {
    const char *word = getenv("ST_METHODS");
    if (snprintf(own.switches, sizeof own.switches, "%s ", word == NULL ? "" : word) >= (int)sizeof own.switches)
        return st_fail(ST_E_ARGUMENT, "ST_METHODS is too long; use at most %zu characters", sizeof own.switches - 2);
    for (word = own.switches; *(word += strspn(word, " ")) != '\0'; word += strcspn(word, " ")) {
        const size_t length = strcspn(word, " ");
        if ((*word != '-' && *word != '+') || find_name(switchable, " ", word + 1, length - 1) == NULL)
            return st_fail(ST_E_ARGUMENT, "ST_METHODS: \"%.*s\" is not + or - and a name from fast_paths.c, as in -rolling/tree",
                           (int)length, word);
    }
    return ST_OK;
}

int st_switched(const char *method, int is_best) {
    const char *found = current == NULL ? NULL : find_name(((struct switched_log *)current)->switches, "+-", method, strlen(method));
    return found == NULL ? is_best : *found == '+';
}
