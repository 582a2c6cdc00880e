/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* cases.c - what all cases share: their list, their verdicts, random numbers and repeated timing. */
#include "check/cases.h"

#include <math.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include "spiraltorch/measure.h"
#include "support/lcg.h"

void st_check_add(st_check_list *list, const char *name, st_dtype dtype, st_check_function *run, const void *parameters) {
    if (list->count == ST_CHECK_MAX_CASES) abort(); /* the lists are fixed, so any run of the command shows this */
    st_check_case *added = &list->cases[list->count++];
    *added = (st_check_case){.run = run, .parameters = parameters, .dtype = dtype};
    snprintf(added->name, sizeof added->name, "%s%s%s", name, dtype != 0 ? "/" : "", dtype != 0 ? st_dtype_name(dtype) : "");
}

st_status st_check_conclude(st_check_result *result, int verdict, const char *format, ...) {
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(result->detail, sizeof result->detail, format, arguments);
    va_end(arguments);
    result->verdict = verdict;
    return ST_OK;
}

st_status st_check_no_memory(st_check_result *result) { return st_check_conclude(result, ST_CHECK_ERROR, "the host is out of memory"); }

void st_check_compare_floats(st_check_result *result, const float *found, const float *expected, int64_t count, double tolerance) {
    double largest = 0;
    for (int64_t i = 0; i < count; i++) largest = fmax(largest, fabsf(expected[i]));
    for (int64_t i = 0; i < count && result->verdict == ST_CHECK_PASSED; i++)
        if (!(fabsf(found[i] - expected[i]) <= tolerance * largest))
            st_check_conclude(result, ST_CHECK_WRONG, "element %lld is %.9g, expected %.9g", (long long)i, found[i], expected[i]);
}

uint64_t st_check_seed(const st_check_case *self) {
    uint64_t seed = 0;
    for (const char *at = self->name; *at != '\0'; at++) seed = seed * 131 + (unsigned char)*at;
    return seed;
}

uint32_t st_check_random(uint64_t *state) { return (uint32_t)(st_cli_lcg_next(state) >> 32); }

void st_check_fill_uniform(uint64_t *state, int64_t count, float *elements) {
    for (int64_t i = 0; i < count; i++) elements[i] = (float)st_check_random(state) * 0x1p-31f - 1;
}

st_status st_check_best_time(st_check_timed *run, void *work, int max_repetitions, double *ns) {
    enum { MAX_RUNS = 10 };
    const double short_run_ns = 2e6, enough_ns = 50e6;
    double total = 0, elapsed = 0;
    int repetitions = 1;
    const int32_t was_poisoning = st_set_buffer_poisoning(0);
    st_status status = run(work, 1, ns);
    for (int i = 0; i < MAX_RUNS && total < enough_ns && status == ST_OK; i++) {
        status = run(work, repetitions, &elapsed);
        total += elapsed;
        if (elapsed / repetitions < *ns) *ns = elapsed / repetitions;
        if (elapsed < short_run_ns && 2 * repetitions <= max_repetitions) repetitions *= 2;
    }
    st_set_buffer_poisoning(was_poisoning);
    return status == ST_OK ? run(work, 1, &elapsed) : status; /* the caller verifies this run */
}

int st_check_has_time_for_more(const st_check_target *target, double ns) { return ns < (target->is_quick ? 5e6 : 50e6); }
