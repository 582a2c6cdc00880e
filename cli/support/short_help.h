/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* short_help.h - what -h prints: one screen of 80 columns and 24 lines, with examples first. */
#ifndef ST_CLI_SUPPORT_SHORT_HELP_H
#define ST_CLI_SUPPORT_SHORT_HELP_H

#include "support/options.h"

/* Prints the usage, the first examples that fit, and the most common options to standard output. */
void st_short_help(const st_command *command);

#endif
