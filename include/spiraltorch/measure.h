/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * measure.h - what a tuner or a benchmark runs: data to measure with, plans on data that lies where they run, and the race
 * between the candidates for one cell of a survey (tune.h).
 */
#ifndef SPIRALTORCH_MEASURE_H
#define SPIRALTORCH_MEASURE_H

#include <stdint.h>

#include "context.h"
#include "dtype.h"
#include "export.h"
#include "rank.h"
#include "status.h"
#include "tune.h"

#ifdef __cplusplus
extern "C" {
#endif

/* ---- data --------------------------------------------------------------------------------------------------------- */

/*
 * Bytes of memory that this process may use: the machine's, or on Linux the least limit of the process's control group and those above it
 * (versions 1 and 2), where that is less. What is in use is not taken off. 0: not known. Reads the system's files each time. Thread-safe.
 */
ST_API uint64_t st_process_memory(void);

/*
 * Stores a number of about unit size as one element, rounded. Integers are scaled so that -16 and 16 (8 bits: -8 and 8) are the ends of
 * their range; larger numbers saturate, and NaN counts as 0. An unknown dtype stores nothing. Thread-safe.
 */
ST_API void st_unit_store(st_dtype dtype, double number, void *element);

/*
 * Fills rows x cols contiguous elements with normally distributed numbers of mean 0 and deviation 1, stored by st_unit_store:
 * the same each time, and in every row others. ST_E_ARGUMENT: an unknown dtype, a negative size, or elements NULL. Thread-safe.
 */
ST_API st_status st_unit_normal(st_dtype dtype, int64_t rows, int64_t cols, void *elements);

/* ---- one request's plans --------------------------------------------------------------------------------------------- */

/*
 * A request's input, and room for its answers, where its plans run: in the memory of their device where that has its own, so
 * that what is timed is the device's work and not the copies; else on the host. One thread at a time.
 */
typedef struct st_trial st_trial;

/*
 * Opens a trial of a plan's request, which must be contiguous and ask for values and 64-bit indices of at least one element. The
 * input is not written, and must stay until the trial is closed. *trial is the caller's, for st_trial_close, before
 * st_context_destroy. ST_E_ARGUMENT; ST_E_DEVICE; ST_E_MEMORY.
 */
ST_API st_status st_trial_open(st_context *context, const st_plan *plan, const void *input, st_trial **trial);

/*
 * Runs a plan `repetitions` times (at least 1), one run after the other, and waits for the last; *ns is the time of all. The
 * plan may have another Choice than that of st_trial_open, but must be for the same request and device (ST_E_ARGUMENT); else as
 * st_execute_rank. On a device with memory of its own, the first run of a kernel compiles it.
 */
ST_API st_status st_trial_run(st_trial *trial, const st_plan *plan, int64_t repetitions, double *ns);

/* Copies the answer of the last run: packed values and indices, each rows x width. ST_E_ARGUMENT; ST_E_DEVICE. */
ST_API st_status st_trial_answer(const st_trial *trial, void *values, int64_t *indices);

/* NULL is allowed. */
ST_API void st_trial_close(st_trial *trial);

/*
 * Turn this on for a run whose answer you verify, and off for timing. While it is on, this thread's calls first overwrite the GPU memory
 * that they allocate or reuse, and st_trial_run its outputs and scratch. A kernel that the driver skips then cannot pass with an earlier
 * run's answer. It is off in a new thread. Returns the previous setting, 0 or 1, and cannot fail.
 */
ST_API int32_t st_set_buffer_poisoning(int32_t is_on);

/* ---- a survey's cells ------------------------------------------------------------------------------------------------ */

/* Measures the cells of a survey on one device, on normally distributed data or the caller's. One thread at a time. */
typedef struct st_tuner st_tuner;

/* The callbacks may be NULL; they are called in the thread that measures. */
typedef struct st_tuner_options {
    uint32_t struct_size;  /* sizeof(st_tuner_options) */
    int32_t leaves_out;    /* 1: cells whose races would take longer than the limit, by the device model, are not run */
    const char *device;    /* an id, or "auto" (also NULL); copied */
    uint64_t seed;         /* of the order in which candidates take turns */
    double limit_ns;       /* time of one race, after which its rounds are cut short; 0: no limit */
    void *user;
    int32_t (*stops)(void *user);                   /* asked between runs; not 0: the race ends here */
    void (*wrong)(void *user, const char *message); /* a candidate whose answer is wrong takes no part: its kernel, fields, and where */
    void (*rejected)(void *user, const char *message); /* a plan that led a race was not confirmed: the request, the plan, and why */
    double admission_ns; /* time for compiling a GPU's candidates for a selection; 0: no limit */
    void (*untried)(void *user, const char *message); /* that time left candidates out: the request, and how many */
    int64_t for_tensors; /* 1: selections are raced as a GPU's tensors run them; see st_plan_place */
} st_tuner_options;

/* *tuner is the caller's, for st_tuner_destroy, before st_context_destroy. ST_E_ARGUMENT; ST_E_DEVICE; ST_E_MEMORY. */
ST_API st_status st_tuner_create(st_context *context, const st_tuner_options *options, st_tuner **tuner);
ST_API void st_tuner_destroy(st_tuner *tuner);

/*
 * Races the candidates for a cell against the fallback, the plan that is made without rules and without a table; each answer is compared
 * with that plan's bit for bit, and that with a plain sort's where the cell is small or two differ. On a GPU, it is always
 * compared with the CPU's. Verified runs have st_set_buffer_poisoning on. Transforms (ST_FFT) are compared within their rounding errors,
 * and the fallback's with the definition. *finding is for st_survey_record; its n is 0 where the race was
 * stopped (*stopped 1), where the cell was left out, or where the fallback is wrong or cannot run. Cells with the same
 * rows, cols and dtype share their data: measure them one after the other. ST_E_ARGUMENT; ST_E_MEMORY; ST_E_DEVICE.
 *
 * Selections on a GPU are timed by its own clock if it has one, and each run starts with a cold cache.
 *
 * Another plan than the fallback is reported only once it is confirmed. It must be faster in a second, paired comparison, which gives the
 * finding's statistics. A selection must also take at most 1.25 times the fallback's time on contrasting kinds of data. If it takes more
 * only at a nearby shape, the finding has a gain of 0, which limits its entry to the measured shape, and `rejected` is told so.
 */
ST_API st_status st_tuner_measure(st_tuner *tuner, const st_survey_cell *cell, st_survey_finding *finding, int32_t *stopped);

/*
 * Makes the tuner measure on rows x cols contiguous elements instead of generated data. They are not copied, and must stay unchanged until
 * the tuner is destroyed. From then on, an FFT, a matrix product or a cell of another shape or dtype is an error.
 * Errors: ST_E_ARGUMENT.
 */
ST_API st_status st_tuner_set_data(st_tuner *tuner, st_dtype dtype, int64_t rows, int64_t cols, const void *elements);

/*
 * Makes the tuner measure selections in `order`, ST_SORTED or ST_UNSORTED, and with `lengths` unless that is NULL. Lengths are as in
 * st_rank_buffers, for the rows of st_tuner_set_data, which must come first; they are not copied. Call this before any cell is measured.
 *
 * *device replaces that of st_survey_device_of for the survey's table. Its name ends in " unsorted", " lengths" or both, which limits the
 * entries to such calls. From then on, an FFT or a matrix product is an error. Errors: ST_E_ARGUMENT.
 */
ST_API st_status st_tuner_set_form(st_tuner *tuner, int32_t order, const int64_t *lengths, st_survey_device *device);

/*
 * Lets the tuner measure cells of ST_MATMUL, which otherwise fail with ST_E_STATE. Every tile's product is compared with the fallback's bit
 * for bit. This links the tensor kernels into a program, so builds with ST_BUILD_ML=OFF do not have it. Errors: ST_E_ARGUMENT,
 * ST_E_UNSUPPORTED if the tuner's device is not a GPU.
 */
ST_API st_status st_tuner_enable_matmul(st_tuner *tuner);

/*
 * What tuning gains for a cell. DEFAULT, CURRENT: the winner is the plan that calls already use, which is the fallback or another one.
 * FASTER: the winner is faster beyond doubt. UNCLEAR: it is another plan, but not measurably faster; or the same plan, but
 * candidates were left untried.
 */
enum { ST_GAIN_DEFAULT = 0, ST_GAIN_CURRENT = 1, ST_GAIN_FASTER = 2, ST_GAIN_UNCLEAR = 3 };

/* "Before" is the plan that the context makes now, with its rules and tables. "After" is the winner of the cell's race. */
typedef struct st_tuner_gain {
    st_survey_cell cell;
    int32_t verdict; /* ST_GAIN_* */
    int32_t source;  /* ST_SOURCE_* of the plan before */
    char kernel_before[64], kernel_after[64];
    st_choice before, after;
    double before_ns, after_ns; /* per call */
    double speedup, low, high;  /* before_ns / after_ns, and its 99% confidence interval */
} st_tuner_gain;

/*
 * Picks the `capacity` cells of a survey that promise the largest gains, and times both plans of each in fresh, interleaved pairs. Writes
 * the results to gains, and their number to *count. A comparison that confirmed a winner against the plan before is reported, not repeated.
 * If the `stops` callback ends the work, *stopped is 1 and *count may be smaller.
 * Errors: ST_E_ARGUMENT, ST_E_MEMORY, ST_E_DEVICE.
 */
ST_API st_status st_tuner_gains(st_tuner *tuner, const st_survey *survey, st_tuner_gain *gains, int32_t capacity, int32_t *count,
                                int32_t *stopped);

/* Formats gains as a table for people to read. text, capacity and length work as in st_plan_explain. Thread-safe. */
ST_API st_status st_tuner_gains_text(const st_tuner_gain *gains, int32_t count, char *text, uint64_t capacity, uint64_t *length);

/* Candidates whose answers were wrong so far. */
ST_API int64_t st_tuner_wrong(const st_tuner *tuner);

/* The nanoseconds that the device model predicts, or 0: st_survey_model's predict, with a tuner as user. */
ST_API double st_tuner_predict(void *tuner, const st_survey_cell *cell, const st_choice *choice);

/* On a GPU, default plans run a case's kernels; and they differ enough between dtypes to be checked for each. */
enum { ST_CASE_DEFAULT = 1, ST_CASE_ALL_DTYPES = 2 };

/* A small selection that runs one of the library's kernels, with st_plan_with_choice. `spiraltorch check` runs them all. */
typedef struct st_kernel_case {
    uint32_t struct_size; /* sizeof(st_kernel_case), set by the caller */
    uint32_t backends;    /* a bit for each ST_BACKEND_* that has the kernel */
    const char *name;     /* static, such as "topk/filter" */
    st_rank_request request;
    st_choice choice;
    uint32_t flags; /* ST_CASE_* */
} st_kernel_case;

/*
 * Writes the case at a position from 0, for elements of a dtype. `input` is NULL, or the request's contiguous rows, already filled. Some of
 * them are then overwritten with data that sends the kernel down its rare paths.
 * Errors: ST_E_RANGE beyond the last case, ST_E_ARGUMENT. Thread-safe.
 */
ST_API st_status st_kernel_case_at(int32_t position, st_kernel_case *found, st_dtype dtype, void *input);

#ifdef __cplusplus
}
#endif

#endif
