/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* cases.h - the cases of `spiraltorch check`. Each computes something on a device, and compares it with plain C or times it. */
#ifndef ST_CLI_CHECK_CASES_H
#define ST_CLI_CHECK_CASES_H

#include <stdint.h>

#include "spiraltorch/context.h"
#include "spiraltorch/dtype.h"

enum { ST_CHECK_NAME_BYTES = 64, ST_CHECK_TEXT_BYTES = 384 };

/* ST_CHECK_ERROR: a call failed. ST_CHECK_SKIPPED: the case's kernel did not run. */
enum { ST_CHECK_PASSED, ST_CHECK_SKIPPED, ST_CHECK_WRONG, ST_CHECK_ERROR };

typedef struct st_check_result {
    char name[ST_CHECK_NAME_BYTES]; /* such as "topk/filter/f32"; the first part is the group */
    int verdict;                    /* ST_CHECK_* */
    char kernel[64];                /* empty if no single kernel is planned */
    char shape[48];
    char detail[ST_CHECK_TEXT_BYTES]; /* the mismatch, the error, why it was skipped, or a remark */
    /* Timings have a `ns` above 0. The others are 0 if they do not apply. */
    double ns, predicted_ns, cpu_ns, bytes, flops;
} st_check_result;

/* The timing that measures the bandwidth. It counts the bytes read and written, and the others those read. */
#define ST_CHECK_COPY "time/copy"

/* Where cases run. */
typedef struct st_check_target {
    st_context *context;
    const char *device; /* an id */
    int32_t backend;    /* ST_BACKEND_* */
    int is_cpu, is_software, is_quick;
    int is_named; /* --only picks the cases, so --quick leaves out no family */
} st_check_target;

typedef struct st_check_case st_check_case;

/* Writes the result, whose verdict is ST_CHECK_PASSED before. A status other than ST_OK is reported as ST_CHECK_ERROR. */
typedef st_status st_check_function(const st_check_target *target, const st_check_case *self, st_check_result *result);

struct st_check_case {
    char name[ST_CHECK_NAME_BYTES];
    st_check_function *run;
    const void *parameters;
    st_dtype dtype;
};

enum { ST_CHECK_MAX_CASES = 512, ST_CHECK_MAX_REPETITIONS = 32 };

typedef struct st_check_list {
    int count;
    st_check_case cases[ST_CHECK_MAX_CASES];
} st_check_list;

/* Appends a case. Unless dtype is 0, its name ends the case's. */
void st_check_add(st_check_list *list, const char *name, st_dtype dtype, st_check_function *run, const void *parameters);

/* These append the cases for a target, whose context they do not use. Builds may lack those for filters, FFTs or tensors. */
void st_check_add_selections(const st_check_target *target, st_check_list *list);
void st_check_add_selection_timings(st_check_list *list);
void st_check_add_statistics(const st_check_target *target, st_check_list *list);
void st_check_add_filters(const st_check_target *target, st_check_list *list);
void st_check_add_tensors(const st_check_target *target, st_check_list *list);
void st_check_add_layers(const st_check_target *target, st_check_list *list);
void st_check_add_transforms(const st_check_target *target, st_check_list *list);
void st_check_add_tensor_timings(st_check_list *list);

/* ---- for the cases ---- */

/* Sets the verdict and the detail. Returns ST_OK. */
st_status st_check_conclude(st_check_result *result, int verdict, const char *format, ...) __attribute__((format(printf, 3, 4)));

/* Concludes that the host is out of memory. */
st_status st_check_no_memory(st_check_result *result);

/* Concludes that the result is wrong if an element is off by more than `tolerance` times the largest expected magnitude. */
void st_check_compare_floats(st_check_result *result, const float *found, const float *expected, int64_t count, double tolerance);

/* A case's random state follows from its name, so it has the same data alone, and cannot pass by results that another left behind. */
uint64_t st_check_seed(const st_check_case *self);
uint32_t st_check_random(uint64_t *state);

/* Fills an array with numbers from -1 to 1. */
void st_check_fill_uniform(uint64_t *state, int64_t count, float *elements);

/* Runs work so many times, waits once, and stores how long that took. */
typedef st_status st_check_timed(void *work, int repetitions, double *ns);

/*
 * Stores the time of one repetition in the best of up to 10 runs, after one that compiles. There are fewer runs if they are slow. Short
 * work is repeated up to max_repetitions times in a run, so that waiting for the device does not dominate.
 */
st_status st_check_best_time(st_check_timed *run, void *work, int max_repetitions, double *ns);

/* Whether a timing that took `ns` should be repeated with 4 to 8 times the work. */
int st_check_has_time_for_more(const st_check_target *target, double ns);

#endif
