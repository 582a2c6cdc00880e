/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * learn.h - online autotuning (Self-Rewrite, ST_SELF_REWRITE=1): list the learned rules, inspect their evidence, and undo them.
 * docs/tuning/online-autotuning.md explains how rules are learned.
 *
 * These functions work on the files in the state directory, which the environment selects. Call them from one thread at a time, with a
 * context that no other call is using.
 */
#ifndef SPIRALTORCH_LEARN_H
#define SPIRALTORCH_LEARN_H

#include <stdint.h>

#include "choice.h"
#include "context.h"
#include "export.h"
#include "host.h"
#include "status.h"

#ifdef __cplusplus
extern "C" {
#endif

/* The class of requests that a learned result applies to. Ranges are inclusive. */
typedef struct st_learned_for {
    int32_t kind;                                                 /* ST_TOPK and so on */
    int32_t bytes;                                                /* element size */
    int32_t threads;                                              /* threads per call */
    int64_t rows_min, rows_max, cols_min, cols_max, k_min, k_max; /* for ST_FFT: batch size, transform length, and 0 */
    char device[256];                                             /* the string that SpiralK's device("...") is matched against */
} st_learned_for;

/* A learned rule in heur.kdsl. */
typedef struct st_learned_rule {
    uint32_t struct_size;
    int64_t line;     /* 1-based line number */
    const char *text; /* text of the line; valid only during the callback */
    st_learned_for where;
    int64_t learned, undone; /* Unix time in seconds; undone is 0 while the rule is active */
    int64_t pairs;           /* number of paired runs that it was learned from */
    double gain;             /* mean of ln(time before / time after), each clipped to [-1.4, 1.4] */
    double bet;              /* e-value of the sequential sign test */
} st_learned_rule;

/*
 * Calls `show` for each learned rule in heur.kdsl, in file order. host may be NULL.
 * Errors: ST_E_ARGUMENT (show is NULL), ST_E_IO, ST_E_MEMORY.
 */
ST_API st_status st_learned_rules(const st_host *host, void (*show)(void *user, const st_learned_rule *rule), void *user);

/*
 * Undoes the rule on a line. It is commented out, and is not learned again until it would have expired.
 * Errors: ST_E_ARGUMENT (the line has no active learned rule), ST_E_STATE (another process is writing the file), ST_E_FORMAT (the file
 * does not compile), ST_E_IO.
 */
ST_API st_status st_learned_undo(const st_host *host, int64_t line);

/* Events in the life of a rule. Times are Unix time in seconds. */
enum { ST_RULE_LEARNED = 1, ST_RULE_WITHDRAWN = 2, ST_RULE_UNDONE = 3 };
typedef struct st_learned_event {
    uint32_t struct_size;
    int32_t event; /* ST_RULE_*; WITHDRAWN: the rule's configuration had become the slower one */
    int64_t time;
    const char *rule; /* text of the rule; valid only during the callback */
} st_learned_event;

/* Calls `show` for each event still in the log, oldest first. Errors: ST_E_ARGUMENT, ST_E_IO, ST_E_UNSUPPORTED (built without JSON). */
ST_API st_status st_learned_history(const st_host *host, void (*show)(void *user, const st_learned_event *event), void *user);

/* The outcome of a comparison, for the challenger. */
enum { ST_TRIALS_OPEN = 0, ST_TRIALS_WON = 1, ST_TRIALS_LOST = 2 };

/* A logged comparison of two plans. A loser may get another trial. If it wins that, the numbers below begin with it. */
typedef struct st_trials {
    uint32_t struct_size;
    st_learned_for where;
    st_choice incumbent, challenger;
    int64_t pairs, wins; /* paired runs, and how many the challenger won */
    double gain, bet;    /* as in st_learned_rule */
    int32_t outcome;     /* ST_TRIALS_* */
    int64_t decided;     /* 1-based number of the logged pair that decided it; 0: undecided */
    const char *rule;    /* WON: the resulting rule, valid only during the callback; if NULL, `why` gives the reason */
    const char *why;
    int32_t written; /* 1: this replay wrote the rule to heur.kdsl */
} st_trials;

/* adopted: the challenger won, and a learned rule in heur.kdsl selects it now. It is 0 if that rule was rejected, withdrawn or replaced. */
typedef void (*st_trials_reviewer)(void *user, const st_trials *trials, int32_t adopted);

/*
 * Replays a log of paired runs through the online autotuner, and calls `show` for each comparison in the order in which they began. path
 * is the log file, or NULL for the one in the state directory. If apply is 1, the resulting rules are written to heur.kdsl. Unless broken
 * is NULL, it receives the number of malformed lines, which are skipped. The ST_SR_* environment variables apply.
 * Errors: ST_E_ARGUMENT, ST_E_IO, ST_E_UNSUPPORTED (built without JSON), ST_E_MEMORY.
 */
ST_API st_status st_learning_review(st_context *context, const char *path, int32_t apply, st_trials_reviewer show, void *user,
                                    int64_t *broken);

/* Timings of one kernel configuration, shared through Redis by machines that have one of this context's devices. */
typedef struct st_shared_time {
    uint32_t struct_size;
    st_learned_for where;
    st_choice choice;
    int64_t runs;      /* 0 if only paired comparisons were published; there is then no timing */
    double element_ns; /* geometric mean of nanoseconds per input element */
    double weight;     /* weight of the planner hint, used if nothing better is known; derived from pairs. 0: no hint */
} st_shared_time;

/*
 * Queries the Redis server at ST_REDIS_URL, or else REDIS_URL, with a timeout of a few seconds. Calls `show` for each entry, grouped by
 * request class, fastest configuration first. Unless publishers is NULL, it receives the number of processes that contributed.
 * Errors: ST_E_ARGUMENT (also for an invalid URL), ST_E_STATE (no URL is set, or it is "none"), ST_E_IO (no response), ST_E_UNSUPPORTED
 * (built without hiredis), ST_E_MEMORY.
 */
ST_API st_status st_learning_shared(st_context *context, int64_t *publishers, void (*show)(void *user, const st_shared_time *time),
                                    void *user);

#ifdef __cplusplus
}
#endif

#endif
