/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* session.h - the package's one context, and how errors and interrupts leave a call of the library. */
#ifndef ST_R_SESSION_H
#define ST_R_SESSION_H

#define R_NO_REMAP
#include <Rinternals.h>

#include <spiraltorch/spiraltorch.h>

typedef struct library_call {
    struct library_call *outer; /* a condition handler may call the package during another call */
    SEXP continuation;
    int is_unwinding;
} library_call;

/*
 * These bracket one call of the library, and no R function may run between them. end_call raises the library's error, or resumes an
 * interrupt. By then the library has freed its memory, and all that this package allocates belongs to R, so nothing leaks.
 */
st_context *begin_call(library_call *call);
void end_call(library_call *call, st_status status);

/* Frees the context and its threads. */
SEXP close_session(void);

#endif
