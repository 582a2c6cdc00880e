/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * block.h - runs one block of a kernel: a fibre for each thread, all on the calling thread, in an order drawn at random.
 *
 * One block at a time: who calls holds the GPU's lock.
 */
#ifndef ST_TEST_SIMT_BLOCK_H
#define ST_TEST_SIMT_BLOCK_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "machine.h"

enum { SIMT_MOST_THREADS = 1024, SIMT_SHARED_BYTES = 48 << 10, SIMT_HIP_SHARED_BYTES = 64 << 10 };
enum { SIMT_DYNAMIC_SHARED_BYTES = 227 << 10 /* static and dynamic together, on request */ };

/* Threads of a warp: ST_SIMT_LANES, 32 or 64. */
unsigned simt_lanes(void);

/* The seed of all random orders: ST_SIMT_SEED, or another for each process. */
unsigned simt_seed(void);
unsigned simt_random_below(unsigned bound);

/*
 * Runs a block. NULL, or what its threads did that has no meaning: a text that is valid until the next call. The place's block
 * and sizes are set.
 */
const char *simt_run_block(const simt_kernel *kernel, const simt_place *place, void **arguments);

/* ---- memory.c: who touches what ------------------------------------------------------------------------------------- */

/* Memory of the device, which kernels of a context may touch; NULL: those of any. */
void simt_memory_add(uint64_t address, size_t bytes, const void *context);
void simt_memory_remove(uint64_t address);
/* From now on these are kernels, or calls, of this context. */
void simt_memory_seen_from(const void *context);
/* The bytes from the address on that are memory of the device, of one piece; 0: it is none that the context reaches. */
size_t simt_memory_reach(uint64_t address);

/* A block begins: what it shares has no values yet. */
void simt_shared_begin(const simt_kernel *kernel);
/* All threads of a block, or of a warp (its number), have waited for each other: what was written before is seen behind. */
void simt_shared_seen(void);
void simt_shared_seen_by_warp(unsigned warp);
/* What is wrong with an access of a thread; NULL: nothing. */
const char *simt_check_access(const void *at, size_t bytes, int how, unsigned thread, unsigned warp);

/* ---- order.c: accesses whose order nothing decides ------------------------------------------------------------------- */

bool simt_checks_order(void);
/* A launch or a block begins; a block has passed a barrier (SIMT_ORDERS_*); the threads of a warp have waited for each other. */
void simt_order_launch(const simt_kernel *kernel);
void simt_order_block(void);
void simt_order_barrier(unsigned orders);
void simt_order_warp(unsigned warp);
/* What is wrong with an access; NULL: nothing. *code is the place of the access, and becomes that of the fault. */
const char *simt_order_access(const void *at, size_t bytes, int how, unsigned thread, unsigned warp, const void **code, const void *caller);
/* The same for the running thread's last store, before another thread runs. */
const char *simt_order_settle(const void **code);

/* ---- counts.c: what launches do ------------------------------------------------------------------------------------- */

void simt_count_launch(const char *name, unsigned long blocks, unsigned threads);
/* A block of the running launch has ended, after so many barriers. */
void simt_count_barriers(unsigned long barriers);
/* An access of the running launch to device memory. */
void simt_count_access(size_t bytes, int how);

/* ---- changing_input.c ----------------------------------------------------------------------------------------------- */

/* Whether kernels' inputs change at their barriers. Results then mean nothing, and so only the bounds of accesses are checked. */
bool simt_input_changes(void);
void simt_at_barrier(void **arguments);

#endif
