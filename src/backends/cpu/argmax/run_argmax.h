/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* run_argmax.h - runs requests for the first rank alone with argmax.h's kernel, on the context's threads. */
#ifndef ST_CPU_RUN_ARGMAX_H
#define ST_CPU_RUN_ARGMAX_H

#include "base/pool.h"
#include "base/processor.h"
#include "spiraltorch/backend.h"

/* Whether a Choice runs a request with the argmax kernel. */
int st_cpu_uses_argmax(const st_rank_request *request, const st_choice *choice);

/* How many rows the kernel processes together, and therefore on one thread. */
int64_t st_cpu_argmax_block(const st_rank_request *request);

/* Workspace bytes, a multiple of 64. */
size_t st_cpu_argmax_bytes(const st_rank_request *request, const st_choice *choice);

/* Runs such a request on checked buffers without lengths or a row list. Does not apply ST_NAN_ERROR. */
st_status st_cpu_run_argmax(st_isa isa, const st_rank_request *request, const st_choice *choice, const st_rank_buffers *buffers,
                            st_pool *pool);

#endif
