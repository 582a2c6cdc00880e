/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * rule_fit.h - learns the weights of a SpiralK program's soft rules from the autotuner's results, on a hypergrad tape (hypergrad.h).
 * docs/tuning/spiralk.md describes the method. Builds with ST_BUILD_ML=OFF do not have it.
 */
#ifndef SPIRALTORCH_RULE_FIT_H
#define SPIRALTORCH_RULE_FIT_H

#include <stdint.h>

#include "context.h"
#include "export.h"
#include "status.h"

#ifdef __cplusplus
extern "C" {
#endif

/* What became of a rule. */
typedef struct st_fitted_rule {
    uint32_t struct_size;
    int32_t line;         /* 1-based */
    const char *kept;     /* why the weight was not fitted, as a static string; NULL if it was */
    double before, after; /* the weights; NaN if the weight is not a plain number */
} st_fitted_rule;

typedef struct st_rule_fit_options {
    uint32_t struct_size; /* sizeof(st_rule_fit_options) */
    const char *findings; /* a tuner.findings file or a tuner's checkpoint; NULL: the findings of the installed table */
    const char *device;   /* the device that they were measured on: an id, or "auto" (also NULL) */
    void *user;
    void (*show)(void *user, const st_fitted_rule *rule); /* called for each soft rule and penalty, in line order; may be NULL */
} st_rule_fit_options;

/* How well the planner does on the held-out findings with one program. */
typedef struct st_rule_regret {
    double regret;      /* geometric mean of (time of its plan / time of the best measured plan) */
    int64_t unmeasured; /* findings that have no time for its plan, which is charged the time of their worst rival */
} st_rule_regret;

typedef struct st_rule_fit {
    uint32_t struct_size;       /* sizeof(st_rule_fit), set by the caller */
    int32_t improved;           /* 0: the program is unchanged */
    int64_t training, held_out; /* numbers of findings */
    st_rule_regret before, after, without_rules;
    uint64_t length; /* of the new program, in bytes */
} st_rule_fit;

/*
 * Fits the weights of a program of `bytes` bytes. Writes the program with its new weights to `out`, without a NUL; a capacity of
 * ST_SPIRALK_BYTES is always enough. Everything but the weights is preserved. The result is deterministic. The context's own rules and
 * tables are neither used nor changed.
 * Errors: ST_E_FORMAT (the program or the findings are invalid), ST_E_STATE (no findings for this device and its kernels, fewer than 4
 * shapes, or soft rules are off or not in mode "sum"), ST_E_CAPACITY, ST_E_ARGUMENT, ST_E_DEVICE, ST_E_IO, ST_E_MEMORY.
 */
ST_API st_status st_spiralk_fit(st_context *context, const char *text, uint64_t bytes, const st_rule_fit_options *options, char *out,
                                uint64_t capacity, st_rule_fit *result);

#ifdef __cplusplus
}
#endif

#endif
