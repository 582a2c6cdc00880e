/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* print_columns.h - prints numbers to standard output: a table with a header on a terminal, tab-separated otherwise. */
#ifndef ST_CLI_FFT_PRINT_COLUMNS_H
#define ST_CLI_FFT_PRINT_COLUMNS_H

#include <stdint.h>

#include "support/terminal.h"

enum { ST_MOST_COLUMNS = 4 };

typedef struct st_columns {
    int32_t count;
    const char *names[ST_MOST_COLUMNS];
    const char *units[ST_MOST_COLUMNS]; /* NULL or "": none */
    int64_t lines;
    void (*write)(const void *of, int64_t line, int32_t column, char text[32]); /* a C string; called twice for a table */
    void (*label)(const void *of, int64_t line, char text[ST_HEADING_BYTES]);   /* replaces column 0 of a table; may be NULL */
    const void *of;
} st_columns;

/* Prints errors, and returns an exit status or ST_CLI_OK. */
int st_columns_print(const st_columns *columns);

#endif
