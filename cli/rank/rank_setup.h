/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* rank_setup.h - the options that all commands share which read an input and give a result. */
#ifndef ST_CLI_RANK_SETUP_H
#define ST_CLI_RANK_SETUP_H

#include "io/input.h"
#include "support/options.h"
#include "io/text_options.h"
#include "spiraltorch/spiraltorch.h"

enum { ST_SETUP_OPTIONS = 11 + ST_TEXT_SETUP_OPTIONS };

typedef struct st_setup {
    const char *command;
    st_input_options input; /* whole after st_setup_check */
    st_text_setup text;
    const char *prefix;
    const char *dtype; /* the word, until st_setup_check */
    int64_t axis;
    int64_t threads;
    int32_t json;
    int32_t lines; /* text: whole records come out */
    int32_t names; /* of the columns, above lines in a pipe too */
    int32_t axis_given, threads_given, nan_given;
} st_setup;

extern const char st_setup_notes[];

/* Words of options; each ends with NULL. */
extern const char *const st_setup_nan_rules[]; /* of --nan: as ST_NAN_* */
const char *const *st_setup_kinds(void);       /* of --kind: as ST_TOPK and so on, less ST_TOPK */

void st_setup_start(st_setup *setup, const char *command);

/* Writes the shared options, ST_SETUP_OPTIONS at most; returns how many. */
int32_t st_setup_options(st_setup *setup, st_option *options);

/* Reads the command line: any number of inputs, of which more than one must be text. As st_options_read. */
int st_setup_read(st_setup *setup, const st_command *command, int argc, char **argv);

/* After reading: what no single option can check. Prints; returns an exit status or ST_CLI_OK. */
int st_setup_check(st_setup *setup);

/*
 * Opens the input, and makes a context with the threads asked for that has the device: an id, or "auto" (also NULL). Prints. Where text
 * or a small array is ranked, or the CPU is asked for, no GPU is looked for: their drivers take longer to start than these to rank.
 */
int st_setup_open(const st_setup *setup, const char *command, const char *device, st_input *input, st_context **context);

/* 1: under auto the CPU is done with an open input before a GPU's driver has started. */
int st_setup_is_sooner_here(const st_input *input);

/* A host that prints the library's warnings under the command's name, or drops them if `quiet` is set. */
st_host st_setup_host(const char *command, int quiet);

/* The options of a context. If `on_cpu` is set, it looks for no GPU. host may be NULL. */
st_context_options st_setup_context_options(int64_t threads, const st_host *host, int on_cpu);

/*
 * Creates a context, which the caller destroys even on failure. The device of --device (NULL: not given) must be in its list and able to
 * run. Prints; exit status or ST_CLI_OK.
 */
int st_setup_context(const char *command, st_context_options options, const char *device, st_context **context);

/* An array as outer x cols x inner, around one axis; outer and rows are -1 where they are not known. */
typedef struct st_setup_axes {
    int32_t along;
    int64_t outer, cols, inner;
    int64_t rows; /* outer x inner */
} st_setup_axes;

/* Prints; returns an exit status or ST_CLI_OK. */
int st_setup_shape(const st_setup *setup, const st_input *input, st_setup_axes *axes);

/* What no option says, but what the input turned out to be, where that is text. Prints; returns an exit status or ST_CLI_OK. */
int st_setup_text(const st_setup *setup, const st_input *input);

#endif
