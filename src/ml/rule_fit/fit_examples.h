/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* fit_examples.h - tuning results as training examples: the plans of each request, their times, and the rules that each plan satisfies. */
#ifndef ST_RULE_FIT_FIT_EXAMPLES_H
#define ST_RULE_FIT_FIT_EXAMPLES_H

#include "device/registry.h"
#include "rule_fit/weighted_program.h"
#include "spiraltorch/rule_fit.h"
#include "tuner/result_store.h"

/* The winner, its rivals, the fallback, and a few unmeasured plans that the planner picked. */
enum { ST_FIT_OPTIONS = 16 };

/* One plan for a request. */
typedef struct st_fit_option {
    uint64_t behavior;  /* equal for Choices that differ only in fields without an effect */
    double log_regret;  /* ln(its time / the best measured time) */
    double fixed_score; /* its predicted gain, plus the weights that are not fitted */
    int32_t is_measured;
    int32_t is_allowed;  /* 0: it contradicts a hard statement */
    size_t first, count; /* the fitted rules that it satisfies, in st_fit_examples.satisfied */
} st_fit_option;

typedef struct st_fit_example {
    const st_survey_finding *finding;
    st_rank_request request; /* resolved */
    uint64_t shape_hash;
    int32_t stratum; /* the narrowest rule that distinguishes an example of its shape, or the number of rules */
    int32_t is_held_out, count;
    double worst; /* log regret of the slowest rival */
    st_fit_option options[ST_FIT_OPTIONS];
} st_fit_example;

typedef struct st_fit_examples {
    const st_context *context;
    const st_registered *device;
    const st_weighted_program *program;
    st_finding_store store;
    st_fit_example *items;
    int64_t count, held_out;
    int32_t *satisfied; /* indices of rules */
    size_t satisfied_count;
    /* By rule: how many training examples it *distinguishes*, which have both options that satisfy it and options that do not. */
    int32_t *distinguished;
    int32_t *tallies; /* by rule; all 0 between calls */
    void *workspace;  /* for evaluating the program */
    size_t item_bytes, satisfied_bytes, workspace_bytes;
} st_fit_examples;

/*
 * Reads the findings of a device, and holds out a quarter of their shapes. Close the examples even on failure. The program must outlive
 * them. Errors as st_spiralk_fit.
 */
st_status st_fit_examples_open(const st_context *context, const st_rule_fit_options *options, const st_weighted_program *program,
                               st_fit_examples *examples);
void st_fit_examples_close(st_fit_examples *examples);

/* The share of the training examples that some rule with a nonzero weight distinguishes. */
double st_fit_examples_share(st_fit_examples *examples, const float *weights);

/*
 * Runs the real planner with these rules and no table, on the held-out or the training examples. On training examples, a plan without a
 * measurement becomes another option, so that the loss accounts for it from then on. Errors: ST_E_MEMORY.
 */
st_status st_fit_examples_regret(st_fit_examples *examples, const st_rule_book *rules, int32_t held_out, st_rule_regret *regret);

#endif
