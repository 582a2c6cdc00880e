/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* faulty_driver.h - the variable st_test_skipping of faulty_driver.c, which a test finds with dlsym. A run is one command encoder. */
#ifndef ST_TEST_FAULTY_DRIVER_H
#define ST_TEST_FAULTY_DRIVER_H

typedef struct st_skipping {
    long dispatch;    /* the one that is skipped in each run, from 1; 0: none. Initially ST_TEST_SKIP. */
    long spared_runs; /* so many runs that reach it are left intact first. Initially ST_TEST_SPARE. */
    long skipped;     /* dispatches so far */
} st_skipping;

#endif
