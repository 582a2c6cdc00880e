/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* environment.h - access to environment variables, and safe access to those that name files and libraries. */
#ifndef ST_BASE_ENVIRONMENT_H
#define ST_BASE_ENVIRONMENT_H

#include <stdlib.h>

/* Returns the value of a variable, or NULL if it is unset or empty. */
static inline const char *st_variable(const char *name) {
#ifdef ST_BROWSER /* which has no environment */
    (void)name;
    return NULL;
#else
    const char *text = getenv(name);
    return text != NULL && text[0] != '\0' ? text : NULL;
#endif
}

/*
 * Returns the value of a path variable, or NULL if it is unset or empty. Like secure_getenv, also returns NULL in a privileged
 * (set-user-ID) process, so that its caller cannot choose what it opens and runs.
 */
const char *st_path_variable(const char *name);

#endif
