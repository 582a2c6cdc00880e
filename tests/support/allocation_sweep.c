/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* allocation_sweep.c - see allocation_sweep.h. */
#include "allocation_sweep.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "base/fail.h"
#include "failing_host.h"

enum { MARKER = 0x5a };

static const char STALE_MESSAGE[] = "the message of an earlier call";

typedef struct trial {
    int64_t nth; /* 0: nothing fails */
    int persists;
    st_status status;
    int64_t failures;
} trial;

static st_status call_afresh(const st_allocation_sweep *sweep, st_context *context, const st_host *host) {
    memset(sweep->result, MARKER, sweep->result_bytes);
    st_fail(ST_E_STATE, "%s", STALE_MESSAGE);
    return sweep->call(context, host);
}

static void require(int holds, const char *problem, const trial *run) {
    if (holds) return;
    fail_msg("%s, with allocation %lld failing%s: %s, \"%s\"", problem, (long long)run->nth, run->persists ? " and all after it" : "",
             st_status_name(run->status), st_last_message());
}

/* The undisturbed trial fills `expected`. */
static void run_trial(const st_allocation_sweep *sweep, trial *run, void *expected) {
    st_failing_host failing;
    st_context *context;
    st_context_options options = sweep->options;
    st_failing_host_open(&failing, 0);
    options.struct_size = sizeof options;
    options.host = &failing.host;
    assert_int_equal(st_context_create(&options, &context), ST_OK);
    if (sweep->prepare != NULL) sweep->prepare(context);

    if (run->nth > 0) *(run->persists ? &failing.fail_from : &failing.fail_at) = failing.events + run->nth;
    run->status = call_afresh(sweep, context, &failing.host);
    run->failures = failing.failures;
    failing.fail_at = failing.fail_from = 0;
    if (run->nth == 0) memcpy(expected, sweep->result, sweep->result_bytes);
    if (run->status == ST_OK) {
        require(memcmp(sweep->result, expected, sweep->result_bytes) == 0, "a wrong result", run);
    } else {
        require(run->status == ST_E_MEMORY && run->failures > 0, "a wrong status", run);
        require(strcmp(st_last_message(), STALE_MESSAGE) != 0, "no message", run);
    }

    require(call_afresh(sweep, context, &failing.host) == ST_OK, "the next call failed", run);
    require(memcmp(sweep->result, expected, sweep->result_bytes) == 0, "a wrong result of the next call", run);
    st_context_destroy(context);
    require(st_failing_host_close(&failing), "a leak, or a release of the wrong size", run);
}

void st_sweep_allocations(const st_allocation_sweep *sweep) {
    int64_t errors = 0;
    void *expected = test_malloc(sweep->result_bytes);
    run_trial(sweep, &(trial){.nth = 0}, expected);
    memset(sweep->result, MARKER, sweep->result_bytes);
    assert_memory_not_equal(sweep->result, expected, sweep->result_bytes);
    for (int persists = 0; persists <= 1; persists++) {
        for (trial run = {.nth = 1, .persists = persists, .failures = 1}; run.failures > 0; run.nth++) {
            run_trial(sweep, &run, expected);
            errors += run.status == ST_E_MEMORY;
        }
    }
    test_free(expected);
    assert_true(errors > 0);
}
