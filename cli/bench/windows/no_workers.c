/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* no_workers.c - replaces bench_worker.c on Windows. Baselines in other processes need Linux shared memory, so no worker starts. */
#include "bench/bench_remote.h"
#include "bench/bench_worker.h"
#include "support/options.h"

static int refuse(void) {
    return st_cli_fail("bench", "baselines in other processes, such as NumPy and PyTorch, are not supported on Windows");
}

int st_bench_worker_start(const char *command, int64_t seconds, st_progress *progress, st_bench_worker **worker) {
    (void)command, (void)seconds, (void)progress;
    *worker = NULL;
    return refuse();
}

void st_bench_worker_stop(st_bench_worker *worker) { (void)worker; }

int st_bench_worker_ask(st_bench_worker *worker, st_bench_reply *reply, const char *format, ...) {
    return (void)worker, (void)reply, (void)format, refuse();
}

int st_bench_worker_fail(st_bench_worker *worker, const char *format, ...) { return (void)worker, (void)format, refuse(); }

int st_bench_worker_nonsense(st_bench_worker *worker, const char *what) { return (void)worker, (void)what, refuse(); }

st_bench_roster *st_bench_worker_roster(st_bench_worker *worker) { return (void)worker, NULL; }
