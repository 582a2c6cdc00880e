/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* options.h - a command's options as a table: read from the command line, and printed by --help. */
#ifndef ST_CLI_OPTIONS_H
#define ST_CLI_OPTIONS_H

#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include "spiraltorch/dtype.h"

/* What an option takes, and the type of what `target` points to. */
enum {
    ST_OPTION_FLAG,   /* nothing; int32_t, set to 1 */
    ST_OPTION_TEXT,   /* any text; const char *, into argv */
    ST_OPTION_NUMBER, /* a whole number in [low, high]; int64_t */
    ST_OPTION_WORD    /* one of `words`; int32_t, its position */
};

typedef struct st_option {
    const char *name;  /* without the dashes */
    char letter;       /* the short form, 0 for none */
    int32_t kind;      /* ST_OPTION_* */
    const char *value; /* the value's name in --help; NULL for a flag */
    const char *about; /* one sentence for --help; lines may be broken with \n */
    void *target;
    int64_t low, high;        /* ST_OPTION_NUMBER */
    const char *const *words; /* ST_OPTION_WORD: ends with NULL. Other kinds: values for completion, or NULL */
    int32_t *given;           /* set to 1 where the option is present; may be NULL */
} st_option;

typedef struct st_command {
    const char *name;     /* "topk": argv[0] of the command */
    const char *usage;    /* what follows the name: "-k K [options] INPUT" */
    const char *about;    /* a paragraph, broken into lines, ending with \n */
    const char *notes;    /* printed after the options; may be NULL */
    const char *examples; /* lines, each indented and ended by \n */
    const st_option *options;
    int32_t option_count;
    const char *operand;  /* "INPUT", the name of what is no option; NULL: none is taken */
    int32_t operands_low; /* how many operands are needed, and the most that are taken */
    int32_t operands_high;
} st_command;

/*
 * What functions of the program return: success, an exit status once the error is printed, or that the command ends here though
 * nothing went wrong, as after --help or where nobody reads its output any more.
 */
enum { ST_CLI_OK = 0, ST_CLI_FAILED = 1, ST_CLI_USAGE = 2, ST_CLI_INTERRUPTED = 130, ST_CLI_DONE = -1 };

/*
 * Reads argv[1..]: --name VALUE, --name=VALUE, -k VALUE, -kVALUE, -k=VALUE; options and operands in any order; "--"
 * ends the options; "-" is an operand. A repeated option adds up if its placeholder is LIST or has ",...", and otherwise the
 * last wins. A value may begin with a dash. Writes up to
 * operands_high operands, and NULL beyond those given. operands NULL: any number is taken, and argv[1], argv[2], ... become the operands,
 * with a NULL behind the last. Returns ST_CLI_OK, or the exit status; ST_CLI_DONE once --help
 * (-h) is printed, ST_CLI_USAGE once an error is.
 */
int st_options_read(const st_command *command, int argc, char **argv, const char **operands);

/* What -k is if it is not given, unless a row is shorter. */
enum { ST_DEFAULT_K = 10 };

/* Prints the command's help to standard output. */
void st_options_help(const st_command *command);

/* From now on, st_options_help passes the command to `receiver` instead of printing. NULL restores printing. */
void st_options_divert_help(void (*receiver)(const st_command *command, void *argument), void *argument);

/* A whole number in [low, high] in decimal; 1 where text is one. */
int st_options_number(const char *text, int64_t low, int64_t high, int64_t *number);

/* Reads the name of a dtype, unless text is NULL. Returns ST_CLI_OK, or ST_CLI_USAGE once the error is printed. */
int st_options_dtype(const char *command, const char *option, const char *text, st_dtype *dtype);

/* The word of a NULL-ended list that text is most likely meant to be; NULL where none is near. */
const char *st_options_nearest(const char *text, const char *const *words);

/*
 * Prints "spiraltorch COMMAND: ..." as one line on standard error (command NULL: "spiraltorch: ..."). Returns
 * ST_CLI_USAGE.
 */
int st_cli_usage(const char *command, const char *format, ...) __attribute__((format(printf, 2, 3)));

/* The same for what is no mistake of usage. Returns ST_CLI_FAILED. */
int st_cli_fail(const char *command, const char *format, ...) __attribute__((format(printf, 2, 3)));

/* Prints such a line for a function that has variable arguments itself. Control characters become question marks. */
void st_cli_print_message(const char *command, const char *format, va_list arguments) __attribute__((format(printf, 2, 0)));

/* While this is on, only the first error is printed, since several threads may fail for one cause. */
void st_cli_limit_errors(int is_on);

#endif
