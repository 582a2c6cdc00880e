/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * tune.h - which Choice is fastest, by measuring. st_tune does all of it for one plan.
 *
 * The rest is for writing a tuner: a race between the candidates for one request, and a survey of many requests, whose findings become the
 * entries of a table. There the caller measures, and equal measurements give equal results. docs/tuning/autotuner.md has the method.
 */
#ifndef SPIRALTORCH_TUNE_H
#define SPIRALTORCH_TUNE_H

#include <stdint.h>

#include "choice.h"
#include "context.h"
#include "dtype.h"
#include "export.h"
#include "host.h"
#include "json_parser.h"
#include "rank.h"
#include "status.h"

#ifdef __cplusplus
extern "C" {
#endif

/* ---- one plan ----------------------------------------------------------------------------------------------------- */

/*
 * Times the kernels that can run a plan, on its device and on the input and lengths of `buffers`, and replaces *plan with the fastest. The
 * results of a plan stay the same, but its workspace may change. The outputs of `buffers` are not used. `seconds`, above 0, is the time to
 * aim for. Small inputs take less, and inputs that are slow to select from take more.
 *
 * A faster plan is rejected, with a warning that says why, if it takes over 1.25 times the default's time on other kinds of data of the
 * same shape. If it does so only at a nearby shape, it wins, but its stored result applies to this shape alone.
 *
 * From then on, the context plans this request with the winner. It keeps its rules and its table, and rules can override the winner. The
 * result is also stored in the configuration directory. A request that already has a result, there or in the context's table, is not
 * measured again. If the result cannot be stored, the call still succeeds, and warns (see st_context_options.warnings).
 *
 * The plan must be for ST_TOPK, ST_MIDK or ST_BOTTOMK of contiguous rows, sorted or not. Thread-safe, also while other threads use the
 * context, but their work disturbs the timings. After an error, *plan is unchanged:
 * - ST_E_ARGUMENT: names the argument. context must not be NULL.
 * - ST_E_UNSUPPORTED: another kind, strides, or a row_list.
 * - ST_E_DEVICE: the plan's device is absent, or its default kernel gives no correct answer to compare with.
 * - ST_E_MEMORY, or ST_E_STATE if the call was canceled.
 */
ST_API st_status st_tune(st_context *context, st_plan *plan, const st_rank_buffers *buffers, double seconds);

/* ---- a race ------------------------------------------------------------------------------------------------------- */

/* Answers of a call of the race: go on; that candidate's answer is wrong; it cannot run this; end the race here. */
enum { ST_RACE_RIGHT = 0, ST_RACE_WRONG = 1, ST_RACE_REFUSED = 2, ST_RACE_STOP = 3 };

enum { ST_RACE_MOST = 64 };

/*
 * How the race learns of its candidates. check runs a candidate once and compares all of its output with the reference, bit
 * for bit; it comes before any timing, and a candidate that is wrong or refuses is never timed. measure runs one that was
 * right `repetitions` times (at least 1) and may refuse or stop. Both write the nanoseconds of the runs alone, above 0.
 */
typedef struct st_race_calls {
    uint32_t struct_size; /* sizeof(st_race_calls) */
    void *user;
    int32_t (*check)(void *user, int32_t candidate, double *ns);
    int32_t (*measure)(void *user, int32_t candidate, int64_t repetitions, double *ns);
} st_race_calls;

typedef struct st_race_options {
    uint32_t struct_size; /* sizeof(st_race_options) */
    int32_t candidates;   /* 1 to ST_RACE_MOST; candidate 0 is the incumbent */
    uint64_t seed;        /* of the order in which candidates take turns */
    double limit_ns;      /* time in measure after which rounds are cut short; 0: no limit */
} st_race_options;

/* How far a candidate came. */
enum { ST_RACE_OUT_WRONG = 1, ST_RACE_OUT_REFUSED = 2, ST_RACE_OUT_SLOW = 3, ST_RACE_FINAL = 4 };

typedef struct st_race_standing {
    int32_t state;      /* ST_RACE_OUT_* or ST_RACE_FINAL; 0: the race was stopped before */
    int32_t samples;    /* taken in the rounds before the final */
    double log_ns;      /* their lower median, of ln(nanoseconds of one run); of the check alone where samples is 0 */
} st_race_standing;

typedef struct st_race_result {
    uint32_t struct_size;  /* sizeof(st_race_result), set by the caller */
    int32_t winner;        /* a position; the incumbent's, 0, unless another is faster beyond doubt */
    int32_t stopped;       /* 1: a call said ST_RACE_STOP; the rest means nothing */
    int32_t wrong;         /* candidates whose answer was wrong */
    int64_t n;             /* the winner's samples in the final */
    double mean_log_ns;    /* mean of ln(nanoseconds of one run) over these */
    double var_log_ns;     /* their variance, n - 1 in the denominator */
    double gain;           /* ln(incumbent's time / winner's), trimmed mean over pairs; 0 where the incumbent won */
    double gain_error;     /* its standard error; where the incumbent won, that of the incumbent against itself */
    double noise;          /* a gain below this is no gain: what the incumbent against itself showed */
    int64_t measurements;  /* calls of measure */
} st_race_result;

/*
 * Runs a race: every candidate is checked; rounds of samples in random order halve the field; the two best then run against
 * the incumbent, and the incumbent against itself, in blocks of random order. standings has options->candidates places, or is
 * NULL. ST_E_ARGUMENT; ST_E_STATE: the incumbent is wrong or refuses, so there is nothing to compare with. Allocates nothing.
 * Thread-safe, as far as the calls are.
 */
ST_API st_status st_race(const st_race_options *options, const st_race_calls *calls, st_race_standing *standings,
                         st_race_result *result);

/* The most calls of measure that a race of so many candidates makes; 0 outside 1 to ST_RACE_MOST. */
ST_API int64_t st_race_most_measurements(int32_t candidates);

/* ---- a survey ----------------------------------------------------------------------------------------------------- */

typedef struct st_survey st_survey;
struct st_table; /* table.h */

/* The lists are copied. Every series, a kind with a dtype and a number of threads, goes through the same shapes and k. */
typedef struct st_survey_options {
    uint32_t struct_size; /* sizeof(st_survey_options) */
    int32_t kind_count, dtype_count, thread_count; /* at least 1 */
    int32_t shape_count;  /* 0: a grid of shapes, made finer where neighbours differ */
    int32_t k_count;      /* 0: a grid of k, in the same way */
    const int32_t *kinds; /* ST_TOPK, ST_MIDK, ST_BOTTOMK, ST_FFT (k 0; ST_F32 and ST_F64 only), ST_MATMUL (ST_F32 only) */
    const st_dtype *dtypes;
    const int32_t *threads; /* 0: whatever the call's, as on a GPU */
    const int64_t *shapes; /* shape_count pairs of rows, cols */
    const int64_t *k;      /* those above a shape's columns are left out for it, except for ST_MATMUL */
    int64_t most_bytes;    /* the grid leaves cells out whose input and two sets of outputs take more */
} st_survey_options;

/* One request to be measured. */
typedef struct st_survey_cell {
    int32_t kind;
    st_dtype dtype;
    int32_t threads;
    int64_t rows, cols, k;
} st_survey_cell;

enum { ST_SURVEY_RIVALS = 8 };

/* A Choice that was not the winner's, and how far it was behind: ln(its time / the winner's). */
typedef struct st_survey_rival {
    st_choice choice;
    double behind;
} st_survey_rival;

/* The result of a race for a cell. n 0: nothing, the cell is not to be asked for again. */
typedef struct st_survey_finding {
    uint32_t struct_size; /* sizeof(st_survey_finding) */
    st_survey_cell cell;
    st_choice choice;     /* the winner's */
    int64_t n;
    double mean_log_ns, var_log_ns, gain, gain_error, noise; /* as in st_race_result */
    int32_t rival_count;  /* the nearest first */
    st_survey_rival rivals[ST_SURVEY_RIVALS];
} st_survey_finding;

/*
 * Makes a survey. ST_E_ARGUMENT names the field: an empty or too long list, a number out of range, or nothing to measure;
 * ST_E_MEMORY. host NULL: libc. *survey is the caller's, for st_survey_destroy. One thread at a time.
 */
ST_API st_status st_survey_create(const st_host *host, const st_survey_options *options, st_survey **survey);
ST_API void st_survey_destroy(st_survey *survey);

/*
 * The next cell to measure, coarse steps first, then where neighbours differ most; *more is 0 where none is left. Cells with the
 * same rows, cols and dtype follow each other. The order depends on what was recorded, and on nothing else. ST_E_MEMORY.
 */
ST_API st_status st_survey_next(st_survey *survey, st_survey_cell *cell, int32_t *more);

/* Cells recorded so far with a winner, and cells that the coarse steps have in all. */
ST_API void st_survey_counts(const st_survey *survey, int64_t *recorded, int64_t *coarse);

/* Keeps a finding; a cell's later finding replaces its earlier one. ST_E_ARGUMENT: no cell of this survey, or a value no race gives. */
ST_API st_status st_survey_record(st_survey *survey, const st_survey_finding *finding);

/* The finding of a position in the order of recording; ST_E_ARGUMENT beyond the end. */
ST_API st_status st_survey_at(const st_survey *survey, int64_t position, st_survey_finding *finding);

/*
 * Writes what was recorded to a file, whole or not at all, and reads it back into a fresh survey with the same options.
 * signature is one line of text that says what the findings belong to (device, options). ST_E_IO; ST_E_MEMORY; loading:
 * ST_E_STATE where the signature is another; ST_E_FORMAT names the line: state files are not trusted.
 */
ST_API st_status st_survey_save(const st_survey *survey, const char *path, const char *signature);
ST_API st_status st_survey_load(st_survey *survey, const char *path, const char *signature);

/* Where findings are made, as the entries of a table say it; strings are NUL-terminated, "" where there is none. */
typedef struct st_survey_device {
    uint32_t struct_size;  /* sizeof(st_survey_device), set by the caller */
    int32_t sg;            /* 1: lanes exchange registers */
    char backend[16];      /* "cpu", "cuda" */
    char device[128];      /* the device's own name */
    char driver[64];
    char isa[16];          /* on a CPU, the instruction set */
    char kernel_hash[20];  /* 16 hexadecimal digits: the backend's, see backend.h */
} st_survey_device;

/* Fills *found for a device that can run: an id, or "auto" (also NULL). ST_E_ARGUMENT, ST_E_DEVICE. Thread-safe. */
ST_API st_status st_survey_device_of(const st_context *context, const char *device, st_survey_device *found);

/*
 * A device model: predict gives the nanoseconds that a Choice should take for a request, or 0 where it cannot say. Between two
 * findings it says where one winner's kernel comes to an end of its use; how high the steps are, the findings say.
 */
typedef struct st_survey_model {
    uint32_t struct_size; /* sizeof(st_survey_model) */
    void *user;
    double (*predict)(void *user, const st_survey_cell *cell, const st_choice *choice);
} st_survey_model;

/*
 * Writes the findings as a table, whole or not at all. A selection gets one entry, for contiguous input of its dtype, and for shapes within
 * a factor of sqrt(2) of its own; with a gain of 0, for its own shape alone. FFTs and matrix products get bands of columns and k that leave
 * no gap between the cells, equal neighbours joined, and those that differ by no more than 1 % too. model NULL: there is none. *entries is
 * their number.
 * ST_E_ARGUMENT; ST_E_STATE: nothing was recorded; ST_E_CAPACITY: more entries than a table holds; ST_E_IO; ST_E_MEMORY.
 */
ST_API st_status st_survey_table(const st_survey *survey, const st_survey_device *device, const st_survey_model *model,
                                 const char *path, int64_t *entries);

/* The same as a table in memory: *table is the caller's, for st_table_close. */
ST_API st_status st_survey_make_table(const st_survey *survey, const st_survey_device *device, const st_survey_model *model,
                                      struct st_table **table);

/*
 * Like st_survey_table, but merges into the table at `path` as st_table_merge does, if there is one. *entries counts all its entries. parser
 * NULL: the build's own. Errors as st_survey_table and st_table_read_file; ST_E_FORMAT also if the file has fields that a table does not
 * keep. The file is then unchanged. st_survey_check_merge finds the errors of reading, before minutes are spent on measuring.
 *
 * Calls for one file, from any process, take turns by a lock on its folder. ST_E_STATE: another has held that for a minute.
 */
ST_API st_status st_survey_merge_table(const st_survey *survey, const st_survey_device *device, const st_survey_model *model,
                                       const st_json_parser *parser, const char *path, int64_t *entries);
ST_API st_status st_survey_check_merge(const st_host *host, const st_json_parser *parser, const char *path);

/* What an installation came to. */
typedef struct st_survey_installed {
    uint32_t struct_size; /* sizeof(st_survey_installed), set by the caller */
    int64_t findings;     /* of this device, this survey's and those before it: the table is made from them */
    int64_t entries;      /* of the installed table, with those of other devices, and those without findings */
    int64_t left_out;     /* of the latter, that were more than a table holds */
} st_survey_installed;

/*
 * Adds the findings to those that lie beside the installed table (tuner.findings in the state folder), makes this device's bands anew from
 * all of them, and installs the table, each file whole or not at all; a cell's later finding replaces its earlier one, unless its noise would
 * have hidden that one's gain. What findings were not kept of, such as a table from elsewhere, stays beneath. replace 1: what was installed
 * before is gone, its findings too. Other processes that install wait for each other, up to a minute: ST_E_STATE.
 * parser reads the installed table; NULL: the build's own. Errors as st_survey_table and st_table_read_installed.
 */
ST_API st_status st_survey_install(const st_survey *survey, const st_survey_device *device, const st_survey_model *model,
                                   const st_json_parser *parser, int32_t replace, st_survey_installed *installed);

/*
 * Whether st_survey_install can work here, before minutes are spent on measuring: that the state folder can be written, and, unless
 * replace is 1, that the installed table and its findings can be read. Errors as there.
 */
ST_API st_status st_survey_check_install(const st_host *host, const st_json_parser *parser, int32_t replace);

#ifdef __cplusplus
}
#endif

#endif
