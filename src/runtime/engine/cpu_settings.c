/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* cpu_settings.c - the options of a context, and the environment variables for its threads, instruction sets and warnings. */
#include <string.h>

#include "base/environment.h"
#include "base/fail.h"
#include "base/struct_size.h"
#include "engine/settings.h"

/* Digits alone: no sign, no locale, no hexadecimal. */
static st_status read_threads(const char *text, int32_t *threads) {
    const size_t length = strlen(text);
    int32_t value = 0;
    for (size_t i = 0; i < length && value >= 0 && value <= ST_MOST_THREADS; i++)
        value = text[i] >= '0' && text[i] <= '9' ? value * 10 + (text[i] - '0') : -1;
    if (value < 1 || value > ST_MOST_THREADS)
        return st_fail(ST_E_ARGUMENT, "ST_NUM_THREADS is \"%.40s\"; set it to an integer from 1 to %d, or unset it", text,
                       ST_MOST_THREADS);
    *threads = value;
    return ST_OK;
}

static st_status read_warnings(st_settings *settings) {
    const char *name = "options.warnings", *text = settings->options.warnings;
    if (text == NULL) {
        name = "ST_WARNINGS";
        text = st_variable(name);
    }
    if (text == NULL || strcmp(text, "none") == 0) return ST_OK;
    if (strcmp(text, "stderr") != 0) return st_fail(ST_E_ARGUMENT, "%s is \"%.40s\"; use \"stderr\" or \"none\"", name, text);
    settings->prints_warnings = 1;
    return ST_OK;
}

st_status st_cpu_settings_read(const st_context_options *options, st_settings *settings) {
    memset(settings, 0, sizeof *settings);
    if (options != NULL) {
        st_context_options *given = &settings->options;
        const st_status status = ST_READ_STRUCT(st_context_options, given, options, "options");
        if (status != ST_OK) return status;
        if (given->threads < 0 || given->threads > ST_MOST_THREADS)
            return st_fail(ST_E_ARGUMENT, "options.threads is %d; use 0 for the default, or 1 to %d", given->threads, ST_MOST_THREADS);
        if (given->heuristics < ST_HEURISTICS_ALL || given->heuristics > ST_HEURISTICS_NONE)
            return st_fail(ST_E_ARGUMENT, "options.heuristics is %d; use one of ST_HEURISTICS_*", given->heuristics);
        settings->threads = given->threads;
        settings->heuristics = given->heuristics;
        settings->cpu_disable = given->cpu_disable;
    }
    const char *threads = st_variable("ST_NUM_THREADS");
    if (settings->threads == 0 && threads != NULL) {
        const st_status status = read_threads(threads, &settings->threads);
        if (status != ST_OK) return status;
    }
    if (settings->cpu_disable == NULL) settings->cpu_disable = st_variable("ST_CPU_DISABLE");
    if (settings->cpu_disable == NULL) settings->cpu_disable = "";
    return read_warnings(settings);
}
