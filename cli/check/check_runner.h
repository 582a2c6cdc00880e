/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* check_runner.h - runs the cases on a thread of their own, so that another can report a driver that hangs or crashes. */
#ifndef ST_CLI_CHECK_RUNNER_H
#define ST_CLI_CHECK_RUNNER_H

#include <pthread.h>

#include "check/check_report.h"

enum { ST_CHECK_MAX_DEVICES = 4 }; /* one for each GPU backend */

typedef struct st_check_devices {
    int count;
    char ids[ST_CHECK_MAX_DEVICES][32];
} st_check_devices;

typedef struct st_check_runner {
    const char *device; /* NULL: the first of `defaults` */
    const char *only;   /* the start of the names of the cases to run; NULL: all */
    int is_default;     /* the user named no device */

    pthread_mutex_t lock; /* guards the rest. It is never held during a call of the library. */
    st_check_report report;
    st_check_devices defaults;      /* what to check if the user names no device; filled only if `device` is NULL */
    char step[ST_CHECK_NAME_BYTES]; /* the case that is running, or what else is being done */
    double step_start;              /* st_cli_now() */
    int done_cases, all_cases;      /* all_cases is -1 until the device is known */
    int is_done;
} st_check_runner;

/* The thread's function. */
void *st_check_run(void *runner);

/* Appends an error for the current step, or after Ctrl-C a skip. The caller holds the lock. */
void st_check_fail_step(st_check_runner *runner, const char *message);

#endif
