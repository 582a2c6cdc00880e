/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* percentages.h - parses the percentages given to -p and --each. */
#ifndef ST_CLI_PERCENTAGES_H
#define ST_CLI_PERCENTAGES_H

#include <stdint.h>

/*
 * Parses "50,95,99.9", and also "p50", "99%", "99th", "median", "min" and "max". Writes at most max_count numbers in [0, 100]. Prints
 * errors, and returns an exit status or ST_CLI_OK.
 */
int st_percentages_read(const char *command, const char *text, int32_t max_count, double *percents, int32_t *count);

/* Parses one item that is marked as a percentage, such as "p99", "99%" or "max", but not "99". Returns 1, or 0 if it is none. */
int st_percentage_parse(const char *text, double *percent);

/* Rejects a percentage outside [0, 100] that an option gave as `text`. Prints the error, and returns an exit status or ST_CLI_OK. */
int st_percentage_check(const char *command, const char *option, const char *text, double percent);

#endif
