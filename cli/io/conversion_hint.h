/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* conversion_hint.h - for a file in an unsupported format, a shell pipeline that converts it and repeats the user's command. */
#ifndef ST_CLI_IO_CONVERSION_HINT_H
#define ST_CLI_IO_CONVERSION_HINT_H

#include "io/input.h"

/* Keeps the program's arguments, before option parsing reorders them. Call it once; the strings must stay valid. */
void st_conversion_hint_start(int argc, char **argv);

/*
 * If the library's `message` says that the input has an unsupported format, prints an error with the pipeline and returns 1. Returns 0,
 * and prints nothing, for other messages and where no pipeline can be given, as for several files or Parquet from a pipe.
 */
int st_conversion_hint_print(const st_input *input, const char *message);

#endif
