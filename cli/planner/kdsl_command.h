/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* kdsl_command.h - what the parts of the command kdsl share. */
#ifndef ST_CLI_KDSL_COMMAND_H
#define ST_CLI_KDSL_COMMAND_H

#include "spiraltorch/spiraltorch.h"
#include "support/program_text.h"

/* A page of the language, for --help. */
extern const char st_kdsl_notes[];

/*
 * Prints why a program could not be used: for ST_E_FORMAT FILE:LINE:COLUMN, the message of *error, the line and a caret
 * under the place, else the library's last message. Returns ST_CLI_FAILED.
 */
int st_kdsl_fail(const char *command, const st_program_text *text, st_status status, const st_spiralk_error *error);

/* Prints what is doubtful in a program on standard error, each with its place, the line and a caret. */
void st_kdsl_warn(const char *command, const st_program_text *text, const st_spiralk *program);

/* The same as a member "warnings" of the object that is being written; none where there is nothing to say. */
void st_kdsl_warn_json(st_json_writer *json, const st_spiralk *program);

/* kdsl eval; argv[0] is "eval". */
int st_kdsl_eval(int argc, char **argv);

/* kdsl fit; argv[0] is "fit". */
int st_kdsl_fit(int argc, char **argv);

#endif
