/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* loader.h - what the two halves of the loader of macOS programs know of each other. */
#ifndef ST_TEST_MACOS_LOADER_H
#define ST_TEST_MACOS_LOADER_H

#include <stddef.h>

/* What stands for a symbol of libSystem, such as "_malloc"; NULL: nothing does. */
void *system_symbol(const char *name);

/* What each thread's own variables begin as. */
void system_set_thread_variables(const char *first, size_t bytes);

#endif
