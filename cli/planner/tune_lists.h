/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* tune_lists.h - the options of `spiraltorch tune`, and the survey that their lists ask for. */
#ifndef ST_CLI_TUNE_LISTS_H
#define ST_CLI_TUNE_LISTS_H

#include "io/array_file.h"
#include "spiraltorch/measure.h"
#include "spiraltorch/tune.h"

enum { MOST_ENTRIES = 64, MOST_SERIES = 16 };

typedef struct settings {
    const char *shapes, *k, *kinds, *dtypes, *threads, *device, *out, *picture;
    st_array_file file;
    int64_t budget, seed;
    int32_t resume, install, replace, json;
    int32_t has_out; /* 0: `out` is the default, into which results are merged */
} settings;

typedef struct plan_lists {
    st_survey_options options; /* points into the arrays below */
    int32_t kinds[MOST_SERIES], threads[MOST_SERIES];
    st_dtype dtypes[MOST_SERIES];
    int64_t shapes[2 * MOST_ENTRIES], k[MOST_ENTRIES];
} plan_lists;

/* Parses the lists. threads is the list of thread counts, or NULL if they do not matter. Prints errors, and returns an exit status. */
int st_tune_read_lists(const settings *chosen, const char *threads, plan_lists *lists);

/* Enables matmul in the tuner if the lists have it. Prints errors, and returns an exit status. */
int st_tune_enable_kinds(const plan_lists *lists, st_tuner *tuner);

#endif
