/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* text_options.h - the text format options, shared by all commands that read text. */
#ifndef ST_CLI_IO_TEXT_OPTIONS_H
#define ST_CLI_IO_TEXT_OPTIONS_H

#include "spiraltorch/delimited.h"
#include "support/options.h"

enum { ST_TEXT_SETUP_OPTIONS = 14, ST_TEXT_BUCKET_OPTIONS = 2 };

typedef struct st_text_setup {
    st_delimited_options options; /* complete after st_text_setup_check; strings point into argv */
    const char *given;            /* after st_text_setup_check: the first text-only option given, or NULL */
    const char *delimiter, *thousands;
    int32_t header, missing, decimal, type, units, m_suffix; /* indices into keyword lists, or flags */
    int32_t has_missing;                                     /* --missing was given */
    int32_t keeps_totals, has_total;                         /* the value of --total, and whether it was given */
} st_text_setup;

/* Writes ST_TEXT_SETUP_OPTIONS option definitions that parse into a zeroed `text`. Returns their count. */
int32_t st_text_setup_options(st_text_setup *text, st_option *options);

/* The same for the ST_TEXT_BUCKET_OPTIONS of commands that group. */
int32_t st_text_bucket_options(st_text_setup *text, st_option *options);

/* After parsing, converts keywords to values. Prints errors, and returns an exit status or ST_CLI_OK. */
int st_text_setup_check(st_text_setup *text, const char *command);

#endif
