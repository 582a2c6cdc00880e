/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* default_context.h - the context that a call uses if it is given NULL. cpu_context.c defines it. */
#ifndef ST_ENGINE_DEFAULT_CONTEXT_H
#define ST_ENGINE_DEFAULT_CONTEXT_H

#include "spiraltorch/context.h"

#ifdef __wasm__ /* JavaScript always passes a context, and the download's size matters */
static inline st_context *st_context_or_default(st_context *context) { return context; }
#else
/* Returns the context, or for NULL the default one, which has only the CPU and one thread, and reads no environment. Thread-safe. */
st_context *st_context_or_default(st_context *context);
#endif

#endif
