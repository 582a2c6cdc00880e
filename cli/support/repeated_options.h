/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* repeated_options.h - notes about options that were given several values, of which only the last is used. */
#ifndef ST_CLI_SUPPORT_REPEATED_OPTIONS_H
#define ST_CLI_SUPPORT_REPEATED_OPTIONS_H

#include "support/options.h"

/* One occurrence of an option that takes a value. An entry whose option is NULL is ignored. */
typedef struct st_option_use {
    const st_option *option;
    const char *value; /* points into argv */
    int is_short;      /* written as -k, not as --k */
} st_option_use;

/* Prints one note for each option that has different values among `uses`, unless the command's --quiet flag is set. */
void st_repeated_options_note(const st_command *command, const st_option_use *uses, int count);

#endif
