/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * causal.h - deadline-aware pipelines (the causal graph compiler). A graph has required stages, and optional stages that improve the
 * result if time permits.
 *
 * In a parallel graph, each stage starts as soon as its inputs are ready. In a serial graph, stages run one at a time in the order in which
 * they were added, and required stages run on the calling thread. An optional stage runs on a thread from the context's host. If it is
 * still running when the required stages must start, it is abandoned and the run continues without it. Before each optional stage, the
 * scheduler picks the set of remaining stages with the greatest total effect whose typical latencies fit: their critical path in a
 * parallel graph, and their sum in a serial one. Latencies are learned from earlier runs. This is imprecise computation (Liu et al. 1991).
 *
 * A stage's influence is its effect plus the effects of the optional stages that need it, each weighted by its recent success rate. A stage
 * whose influence is below skip_threshold is skipped. If failures are the cause, it is still probed at least once in 32 runs or 2.5
 * seconds.
 *
 * A stage that seems too slow still starts, speculatively, with the time and threads that no other stage needs. If it needs more than that,
 * it is probed every 2.5 seconds: one run plans with the latency that the stage had when it was healthy.
 *
 * Add all stages from one thread before the first run. After that, any number of threads may run the graph, also in a forked child.
 */
#ifndef SPIRALTORCH_CAUSAL_H
#define SPIRALTORCH_CAUSAL_H

#include <stdint.h>

#include "context.h"
#include "export.h"
#include "status.h"

#ifdef __cplusplus
extern "C" {
#endif

typedef struct st_causal st_causal;           /* the stages and their latency statistics */
typedef struct st_causal_call st_causal_call; /* one call of a stage; valid until the stage returns */
typedef struct st_causal_plan st_causal_plan; /* the decisions of one run */

/* The maximum numbers of stages and of optional stages, and the input number that denotes the run's own input. */
enum { ST_CAUSAL_STAGES = 64, ST_CAUSAL_OPTIONAL = 12, ST_CAUSAL_INPUT = -1 };

/* Initialize with st_causal_stage_init, which zeroes all options. */
typedef struct st_causal_stage {
    uint32_t struct_size;
    int32_t must;          /* 1: the stage is required, and runs even if the deadline has passed */
    const char *name;      /* up to 127 bytes; copied */
    double effect;         /* the quality lost by skipping the stage, in any additive unit; at least 0 */
    int64_t expected_ns;   /* estimated latency until it has been timed; 0: unknown */
    int64_t output_bytes;  /* size of the output buffer, which is zeroed and aligned for any type. With 0, writing to it fails the stage */
    int32_t needed;        /* the stage is skipped unless its first `needed` inputs are available */
    int32_t input_count;   /* up to ST_CAUSAL_STAGES */
    const int32_t *inputs; /* earlier stages, or ST_CAUSAL_INPUT; copied */
    void *user;            /* must stay valid until st_causal_destroy returns */
    /*
     * Runs the stage. The input from a skipped stage is NULL. Other stages may read the inputs concurrently. Any status but ST_OK, such as
     * an error from a topos guard (topos.h), counts as skipping an optional stage, and ends the run if the stage is required. Use
     * st_apply_message to attach a message.
     */
    st_status (*run)(void *user, st_causal_call *call, const void *const *inputs, void *output);
    /* Frees what an output points to. Called for each call of `run`, even a failed one, once no stage of that run is active. May be NULL.
     */
    void (*release)(void *user, void *output);
} st_causal_stage;

/* Initialize with st_causal_options_init. Each comment gives the default first. */
typedef struct st_causal_options {
    uint32_t struct_size;
    int32_t threads;       /* 8, up to 1024: limit on concurrent optional stages over all runs, abandoned ones included */
    double skip_threshold; /* 0; optional stages with less influence are skipped */
    int64_t input_bytes;   /* 0; size of a run's input, which is copied */
    void *user;
    void (*release)(void *user, void *input); /* NULL, or frees what an input points to; called once per run, even a failed one */
    int64_t waking_ns;                        /* 200,000; safety margin on top of learned latencies, for the calling thread to wake up */
} st_causal_options;

/* Set the defaults. Thread-safe. */
ST_API void st_causal_stage_init(st_causal_stage *stage);
ST_API void st_causal_options_init(st_causal_options *options);

/*
 * Creates an empty serial graph. context and options may be NULL. Free *causal with st_causal_destroy before destroying the context.
 * Optional stages that would exceed options->threads are skipped. Errors: ST_E_ARGUMENT (names the option), ST_E_MEMORY.
 */
ST_API st_status st_causal_create(st_context *context, const st_causal_options *options, st_causal **causal);

/*
 * The same for a parallel graph. An optional stage waits for a thread as long as it can still finish in time. A required stage that
 * overlaps others takes an idle thread, or runs on the calling thread if there is none.
 */
ST_API st_status st_causal_create_parallel(st_context *context, const st_causal_options *options, st_causal **causal);

/* Waits for abandoned stages, then frees the graph. No run may be in progress. NULL is allowed. */
ST_API void st_causal_destroy(st_causal *causal);

/*
 * Adds a stage, and writes its zero-based number to *number, which may be NULL. Errors:
 * - ST_E_ARGUMENT, naming the stage and field: a duplicate name, an input not yet added, a negative or NaN effect, or too many stages.
 * - ST_E_STATE: the graph has already run or been compiled.
 * - ST_E_MEMORY.
 */
ST_API st_status st_causal_add(st_causal *causal, const st_causal_stage *stage, int32_t *number);

/*
 * An optional stage is skipped while `count` abandoned calls of it are still running. The default is 1 in a serial graph. In a parallel
 * graph it is half of options->threads, and at least 2. Errors: ST_E_ARGUMENT (count is below 1, or the stage is required).
 */
ST_API st_status st_causal_set_max_abandoned(st_causal *causal, int32_t number, int32_t count);

/* The outcome of a run. In the bit masks, bit i stands for stage i. */
typedef struct st_causal_report {
    uint32_t struct_size;               /* sizeof(st_causal_report) */
    int32_t late;                       /* 1: the run missed its deadline */
    int64_t ns;                         /* elapsed time */
    uint64_t used, left_behind, failed; /* left_behind: abandoned. Stages in none of the masks were skipped */
} st_causal_report;

/*
 * Runs the graph with a deadline of ceiling_ns from now. The last stage must be required. Its output is copied to `output`, and the caller
 * owns anything that it points to. report may be NULL. With a ceiling of 0 or less, only the required stages run, and the run is late.
 * Errors: ST_E_ARGUMENT, ST_E_MEMORY, or the status and message of a required stage that failed. If a stage has ST_CAUSAL_INPUT among its
 * inputs and options.input_bytes is 0, an input other than NULL is an ST_E_ARGUMENT.
 */
ST_API st_status st_causal_run(st_causal *causal, int64_t ceiling_ns, const void *input, void *output, st_causal_report *report);

/*
 * For use inside a stage. st_causal_time_left returns the nanoseconds until the stage is abandoned, or until the deadline for a required
 * stage. It never returns less than 0. st_causal_extend extends the deadline of this run only, unless the stage is already abandoned.
 */
ST_API int64_t st_causal_time_left(st_causal_call *call);
ST_API void st_causal_extend(st_causal_call *call, int64_t more_ns);

/* Changes a stage's effect. Errors: ST_E_ARGUMENT. */
ST_API st_status st_causal_adapt(st_causal *causal, int32_t number, double effect);

typedef struct st_causal_seen {
    uint32_t struct_size; /* sizeof(st_causal_seen) */
    double effect;
    int64_t runs, used, left_behind, failed; /* runs: how many reached the stage. Those not in the other counts skipped it */
    int64_t median_ns, slow_ns;              /* median and maximum latency of the last 64 calls */
    char message[512];                       /* message of the last failure, or "" */
    double influence;                        /* what is compared with skip_threshold */
} st_causal_seen;

/* Reads a stage's statistics. Errors: ST_E_ARGUMENT. */
ST_API st_status st_causal_look(st_causal *causal, int32_t number, st_causal_seen *seen);

typedef enum st_causal_format { ST_CAUSAL_MERMAID = 0, ST_CAUSAL_DOT = 1 } st_causal_format;

/* Writes the graph as a Mermaid flowchart or in Graphviz's DOT language. See st_causal_plan_trace for the buffer and the errors. */
ST_API st_status st_causal_draw(st_causal *causal, st_causal_format format, char *text, uint64_t capacity, uint64_t *length);

/* ---- plans. Their times count from the start of the run. A plan with a graph is thread-safe, also while it runs. ---- */

/*
 * Compiles a plan for one run. The plan copies what the graph has learned and records every observation, so its decisions depend on nothing
 * else. Free *plan with st_causal_plan_destroy before destroying the graph. Errors: ST_E_ARGUMENT, ST_E_MEMORY.
 */
ST_API st_status st_causal_compile(st_causal *causal, int64_t ceiling_ns, st_causal_plan **plan);

/* Frees a plan that is not running. NULL is allowed. */
ST_API void st_causal_plan_destroy(st_causal_plan *plan);

/* What becomes of a stage in a run. From ST_CAUSAL_SKIP_THRESHOLD on, the stage is skipped. */
typedef enum st_causal_fate {
    ST_CAUSAL_FATE_USED = 0,
    ST_CAUSAL_FATE_FAILED = 1,
    ST_CAUSAL_FATE_ABANDONED = 2,
    ST_CAUSAL_SKIP_THRESHOLD = 3,     /* its influence is below skip_threshold */
    ST_CAUSAL_SKIP_INPUT = 4,         /* an input that it needs is missing */
    ST_CAUSAL_SKIP_TIME = 5,          /* it does not fit before the deadline */
    ST_CAUSAL_SKIP_DISPLACED = 6,     /* other stages make better use of the time */
    ST_CAUSAL_SKIP_MAX_ABANDONED = 7, /* too many abandoned calls of it are still running */
    ST_CAUSAL_SKIP_THREAD = 8,        /* no thread became available in time */
    ST_CAUSAL_SKIP_REJECTED = 9,      /* see ST_CAUSAL_OBSERVE_REJECTED */
    ST_CAUSAL_SKIP_CANCELED = 10      /* a required stage failed */
} st_causal_fate;

typedef struct st_causal_step {
    const char *name; /* valid as long as the plan */
    int32_t fate;     /* st_causal_fate */
    int32_t is_final; /* 1: this has happened. 0: it is expected */
    int64_t start_ns, end_ns;
    double influence;
} st_causal_step;

/* What has happened so far, and what follows if every remaining stage takes its estimated latency. */
typedef struct st_causal_forecast {
    uint32_t struct_size;                   /* sizeof(st_causal_forecast) */
    int32_t count, order_count;             /* the number of stages, and of those that are not skipped */
    int64_t observations;                   /* how many have been recorded */
    int64_t ceiling_ns, latency_ns;         /* the deadline with its extensions, and the end of the last stage */
    double influence;                       /* the total effect of the optional stages that are used, weighted by their success rates */
    int32_t order[ST_CAUSAL_STAGES];        /* the stages that are not skipped, by start time */
    st_causal_step steps[ST_CAUSAL_STAGES]; /* by stage number */
} st_causal_forecast;

/* Reads a plan. Errors: ST_E_ARGUMENT. */
ST_API st_status st_causal_plan_read(st_causal_plan *plan, st_causal_forecast *forecast);

typedef enum st_causal_observation {
    ST_CAUSAL_OBSERVE_USED = 0,      /* the stage ended after ns. Report the stages that it waits for first */
    ST_CAUSAL_OBSERVE_FAILED = 1,    /* likewise, but it failed */
    ST_CAUSAL_OBSERVE_ABANDONED = 2, /* likewise, but the optional stage was abandoned */
    ST_CAUSAL_OBSERVE_LATENCY = 3,   /* the stage takes ns in this run, instead of its estimated latency */
    ST_CAUSAL_OBSERVE_REJECTED = 4,  /* the optional stage is skipped. If it has started, stages that start later do not get its output */
    ST_CAUSAL_OBSERVE_EXTENSION = 5  /* the deadline moves by ns, which may be negative before the run. `number` is ignored */
} st_causal_observation;

/*
 * Adapts the decisions that are still open to an observation about stage `number`. This affects only this plan. A run reports the ends of
 * its stages itself, so the first three observations are for plans that are not run. st_causal_observe is for use inside a stage, and has
 * no effect once that stage is abandoned. Errors leave the plan unchanged: ST_E_ARGUMENT, ST_E_STATE (the stage cannot end now),
 * ST_E_MEMORY.
 */
ST_API st_status st_causal_plan_adapt(st_causal_plan *plan, st_causal_observation observation, int32_t number, int64_t ns);
ST_API st_status st_causal_observe(st_causal_call *call, st_causal_observation observation, int32_t number, int64_t ns);

/* st_causal_run for a compiled plan, whose clock starts now. A plan runs once. Errors: those of st_causal_run, and ST_E_STATE. */
ST_API st_status st_causal_plan_run(st_causal_plan *plan, const void *input, void *output, st_causal_report *report);

/*
 * Writes the stages that have ended as JSON in the Trace Event Format, which Perfetto opens. The text is NUL-terminated, and *length is
 * always set to its full length without the NUL. text NULL with capacity 0 only asks for the length.
 * Errors: ST_E_ARGUMENT, ST_E_CAPACITY (the text is truncated).
 */
ST_API st_status st_causal_plan_trace(st_causal_plan *plan, char *text, uint64_t capacity, uint64_t *length);

/*
 * Writes the plan's record: the learned state, the observations, and what other runs occupied. It contains no inputs or outputs. *length is
 * always set. bytes NULL with capacity 0 only asks for it. Errors: ST_E_ARGUMENT, ST_E_CAPACITY, ST_E_STATE (the plan has no record).
 */
ST_API st_status st_causal_plan_save(st_causal_plan *plan, void *bytes, uint64_t capacity, uint64_t *length);

/*
 * Rebuilds a plan from a record, as it was after the given number of observations; -1 means all. This reads no clock and needs no graph.
 * The plan can be read and adapted by one thread at a time, but not run. context may be NULL.
 * Errors: ST_E_ARGUMENT, ST_E_FORMAT (the record is damaged, or from a newer version), ST_E_MEMORY.
 */
ST_API st_status st_causal_replay(st_context *context, const void *bytes, uint64_t length, int64_t observations, st_causal_plan **plan);

/* ---- the scheduler behind st_causal_run, for programs that run stages with their own threads or clock ---- */

typedef enum st_causal_outcome {
    ST_CAUSAL_USED = 0,
    ST_CAUSAL_FAILED = 1,
    ST_CAUSAL_LEFT_BEHIND = 2, /* abandoned; ns is ignored. The call counts as running until RETURNED or GAVE_UP is recorded */
    ST_CAUSAL_RETURNED = 3,    /* an abandoned stage has completed */
    ST_CAUSAL_GAVE_UP = 4,     /* the stage stopped early because it ran out of time */
    ST_CAUSAL_NO_THREAD = 5    /* the optional stage never started; only for st_causal_plan_advance */
} st_causal_outcome;

/* Like st_causal_compile, but faster: the plan has no record, and follows what the graph learns meanwhile. */
ST_API st_status st_causal_begin(st_causal *causal, int64_t ceiling_ns, st_causal_plan **plan);

/* The end of a stage. */
typedef struct st_causal_ending {
    uint32_t struct_size; /* sizeof(st_causal_ending) */
    int32_t number;
    int32_t outcome;      /* USED or FAILED; for an optional stage also LEFT_BEHIND or NO_THREAD */
    int64_t start_ns, ns; /* when it started, after any wait for a thread, and how long it ran */
    const char *message;  /* describes a failure, or is NULL */
} st_causal_ending;

/* The min_budget_ns of a speculative call. Start it only on a thread that other stages can spare, or else report ST_CAUSAL_NO_THREAD. */
#define ST_CAUSAL_NEVER_WAIT (INT64_C(1) << 61)

/* What to do next. The arrays are set only for the stages in `start`, and are 0 for required ones. */
typedef struct st_causal_actions {
    uint32_t struct_size;                    /* sizeof(st_causal_actions) */
    uint64_t start;                          /* the stages to start now */
    uint64_t used, left_behind, failed;      /* so far; only the outputs of `used` are available */
    int64_t reserve_ns[ST_CAUSAL_STAGES];    /* abandon the stage this long before the deadline */
    int64_t min_budget_ns[ST_CAUSAL_STAGES]; /* stop waiting for a thread this long before that */
} st_causal_actions;

/*
 * Drives a run. Call it with ending NULL to begin, and then once for each stage that was in actions->start. The run is over when all of
 * them have ended. The graph learns from the endings. Report the later end of an abandoned call with st_causal_record.
 * Errors: ST_E_ARGUMENT, ST_E_STATE (the plan has no graph or has already begun, or the stage is not running).
 */
ST_API st_status st_causal_plan_advance(st_causal_plan *plan, int64_t now_ns, const st_causal_ending *ending, st_causal_actions *actions);

/*
 * Reports an end that no plan sees: that of an abandoned call, as ST_CAUSAL_RETURNED or ST_CAUSAL_GAVE_UP. ns is how long the call ran, and
 * message describes a failure, or is NULL. Errors: ST_E_ARGUMENT.
 */
ST_API st_status st_causal_record(st_causal *causal, int32_t number, st_causal_outcome outcome, int64_t ns, const char *message);

#ifdef __cplusplus
}
#endif

#endif
