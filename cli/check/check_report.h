/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* check_report.h - what `spiraltorch check` has found, and its Markdown and JSON forms. */
#ifndef ST_CLI_CHECK_REPORT_H
#define ST_CLI_CHECK_REPORT_H

#include "check/cases.h"
#include "spiraltorch/device.h"
#include "spiraltorch/gpu.h"

/* A CPU has at most four instruction sets. The rest is for results that belong to no case. */
enum { ST_CHECK_MAX_RESULTS = 4 * ST_CHECK_MAX_CASES + 8, ST_CHECK_MAX_NOTES = 8 };

typedef struct st_check_report {
    st_device_info device, cpu; /* the device has only its id if it could not be opened */
    int is_quick;
    int is_complete; /* 0: it ended early */
    double seconds;
    int note_count, count;
    char notes[ST_CHECK_MAX_NOTES][ST_CHECK_TEXT_BYTES];
    char compiler[ST_GPU_COMPILER_BYTES];  /* with the architecture; "" except on CUDA and HIP */
    char auto_status[ST_CHECK_TEXT_BYTES]; /* whether auto now uses the device, and how to change that */
    st_check_result results[ST_CHECK_MAX_RESULTS];
} st_check_report;

/* The number of results that are wrong or errors. */
int st_check_failures(const st_check_report *report);

/* Replaces the paths in a message by "(a path)", because they may contain a user's name. */
void st_check_remove_paths(char text[ST_CHECK_TEXT_BYTES]);

/* These print to standard output. The JSON object is the first report's, with the result of all, and the others as "other_devices". */
void st_check_print_markdown(const st_check_report *const *reports, int count);
void st_check_print_json(const st_check_report *const *reports, int count);

#endif
