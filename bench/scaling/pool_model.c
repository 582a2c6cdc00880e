/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* pool_model.c - see pool_model.h. */
#include "pool_model.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#if defined(ST_HAS_VALGRIND)
#include <valgrind/valgrind.h>
#else
#define VALGRIND_MONITOR_COMMAND(command) ((void)(command))
#endif

typedef void item_function(void *argument, int64_t item, int32_t worker);

static struct {
    FILE *log;       /* Callgrind's; NULL: the clock is read */
    int32_t threads; /* 0: the model is off */
    int is_in_region;
    int64_t last_reading, reading_cost;
    call_work work;
} model;

/* ---- Measuring ---- */

/* Callgrind answers this command in its log, with a line "events-1: INSTRUCTIONS". Returns -1 without an answer. */
static int64_t read_instructions(void) {
    static char answer[1 << 14];
    static const char label[] = "events-1: ";
    VALGRIND_MONITOR_COMMAND("status internal");
    clearerr(model.log);
    answer[fread(answer, 1, sizeof answer - 1, model.log)] = 0;
    const char *line = strstr(answer, label);
    return line == NULL ? -1 : strtoll(line + strlen(label), NULL, 10);
}

static int64_t read_cpu_time(void) {
    struct timespec now;
    clock_gettime(CLOCK_THREAD_CPUTIME_ID, &now);
    return now.tv_sec * 1000000000LL + now.tv_nsec;
}

/* Returns the work since the last call. */
static int64_t lap(void) {
    const int64_t before = model.last_reading;
    model.last_reading = model.log != NULL ? read_instructions() : read_cpu_time();
    const int64_t work = model.last_reading - before - model.reading_cost;
    return work > 0 ? work : 0;
}

static void calibrate(void) {
    int64_t least = INT64_MAX;
    model.reading_cost = 0;
    lap();
    for (int i = 0; i < 8; i++) {
        const int64_t cost = lap();
        if (cost < least) least = cost;
    }
    model.reading_cost = least;
}

int model_count_instructions(const char *log) {
    model.log = fopen(log, "r");
    return model.log != NULL && read_instructions() > 0;
}

static void end_serial_part(void) {
    const int64_t work = lap();
    model.work.serial += work;
    model.work.total += work;
}

void model_begin(int32_t threads) {
    model.threads = threads;
    model.work = (call_work){0};
    calibrate();
}

call_work model_end(void) {
    end_serial_part();
    model.threads = 0;
    return model.work;
}

/* ---- Scheduling ---- */

typedef struct worker {
    int64_t next, end; /* the items that it has left */
    int64_t load;
} worker;

static worker *least_loaded(worker *workers, int32_t count) {
    worker *least = workers;
    for (worker *other = workers + 1; other < workers + count; other++)
        if (other->load < least->load) least = other;
    return least;
}

/* Takes the later half of another worker's items. */
static void steal(worker *thief, worker *workers, int32_t count) {
    worker *victim = workers;
    while (victim->next == victim->end && victim + 1 < workers + count) victim++;
    thief->end = victim->end;
    thief->next = victim->end = victim->next + (victim->end - victim->next) / 2;
}

static void run_region(int32_t count, int64_t items, item_function *work, void *argument) {
    enum { MAX_READINGS = 512 };
    worker workers[MAX_MODELED_THREADS];
    for (int32_t i = 0; i < count; i++) workers[i] = (worker){items * i / count, items * (i + 1) / count, 0};
    const int64_t batch = items / MAX_READINGS + 1;
    int64_t busiest = 0;
    end_serial_part();
    model.is_in_region = 1;
    for (int64_t done = 0; done < items;) {
        worker *idle = least_loaded(workers, count);
        if (idle->next == idle->end) steal(idle, workers, count);
        for (int64_t i = 0; i < batch && idle->next < idle->end; i++, done++) work(argument, idle->next++, (int32_t)(idle - workers));
        const int64_t cost = lap();
        idle->load += cost;
        model.work.total += cost;
        if (idle->load > busiest) busiest = idle->load;
    }
    model.is_in_region = 0;
    model.work.busiest += busiest;
}

/* ---- The wrappers ---- */

/* NOLINTBEGIN(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp): the linker chooses these names */
void __real_st_pool_run(void *pool, int32_t workers, int64_t items, item_function *work, void *argument);
void __wrap_st_pool_run(void *pool, int32_t workers, int64_t items, item_function *work, void *argument);
int __real_st_pool_run_stoppable(void *pool, int32_t workers, int64_t items, item_function *work, void *argument);
int __wrap_st_pool_run_stoppable(void *pool, int32_t workers, int64_t items, item_function *work, void *argument);

/* As in the pool, a region inside another is run by its caller alone. */
static void run_modeled(const void *pool, int32_t workers, int64_t items, item_function *work, void *argument) {
    if (workers > model.threads) workers = model.threads;
    if (workers > items) workers = (int32_t)items;
    if (pool == NULL || workers < 2 || model.is_in_region)
        __real_st_pool_run(NULL, 1, items, work, argument);
    else
        run_region(workers, items, work, argument);
}

void __wrap_st_pool_run(void *pool, int32_t workers, int64_t items, item_function *work, void *argument) {
    if (model.threads == 0)
        __real_st_pool_run(pool, workers, items, work, argument);
    else
        run_modeled(pool, workers, items, work, argument);
}

int __wrap_st_pool_run_stoppable(void *pool, int32_t workers, int64_t items, item_function *work, void *argument) {
    if (model.threads == 0) return __real_st_pool_run_stoppable(pool, workers, items, work, argument);
    run_modeled(pool, workers, items, work, argument);
    return 1;
}
/* NOLINTEND(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp) */
