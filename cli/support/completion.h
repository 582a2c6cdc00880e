/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* completion.h - generates completion scripts for bash, zsh and fish from the commands' option tables. */
#ifndef ST_CLI_SUPPORT_COMPLETION_H
#define ST_CLI_SUPPORT_COMPLETION_H

typedef struct st_command_entry {
    const char *name; /* NULL ends a list */
    int (*run)(int argc, char **argv);
    const char *about;
    const char *const *words; /* the possible first operands, ending with NULL; or NULL */
    int has_subcommands;      /* each of the words has its own options */
} st_command_entry;

/* The shells, ending with NULL. */
extern const char *const st_completion_shells[];

/* Runs `spiraltorch completion`, which is one of `commands`. Returns ST_CLI_*. */
int st_completion_command(int argc, char **argv, const st_command_entry *commands);

#endif
