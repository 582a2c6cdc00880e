/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* allocation_sweep.h - fails each allocation of a call in turn. Needs cmocka. */
#ifndef ST_TEST_ALLOCATION_SWEEP_H
#define ST_TEST_ALLOCATION_SWEEP_H

#include <stddef.h>

#include "spiraltorch/context.h"

typedef struct st_allocation_sweep {
    st_context_options options;                                  /* of each trial's context; the sweep sets the host */
    void (*prepare)(st_context *context);                        /* runs before allocations fail; may be NULL */
    st_status (*call)(st_context *context, const st_host *host); /* frees whatever it opens */
    void *result;                                                /* all that the call writes */
    size_t result_bytes;
} st_allocation_sweep;

/*
 * For every n, fails the call's n-th allocation or thread start, first alone and then with all that follow. The call must give the result
 * of an undisturbed one, or ST_E_MEMORY with a new message. It must then succeed on the same context, and nothing may leak. At least one
 * trial must give ST_E_MEMORY.
 */
void st_sweep_allocations(const st_allocation_sweep *sweep);

#endif
