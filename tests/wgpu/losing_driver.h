/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* losing_driver.h - the variable st_test_losing of losing_driver.c, which a test finds with dlsym. Zeroed, it causes no fault. */
#ifndef ST_TEST_LOSING_DRIVER_H
#define ST_TEST_LOSING_DRIVER_H

#include <stdint.h>

typedef struct st_losing {
    int64_t drop;        /* as Metal may: skips this command buffer, counted from 1, and reports nothing; it counts down to 0 */
    int64_t reset;       /* as Mesa does: 1 skips the next submission, and becomes 2. Then submissions and waits fail, but polls succeed. */
    int64_t tells_polls; /* every poll reports that the device is lost */
    int64_t stalls;      /* no poll finds any further work finished */
    int64_t max_bytes;   /* of all allocations together; 0: no limit */
    int64_t bytes, allocations, submissions; /* allocated now, and the calls so far */
} st_losing;

#endif
