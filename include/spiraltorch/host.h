/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* host.h - what the library asks of the program around it: memory, threads, and a place for warnings. */
#ifndef SPIRALTORCH_HOST_H
#define SPIRALTORCH_HOST_H

#include <stdint.h>

#include "export.h"

#ifdef __cplusplus
extern "C" {
#endif

/*
 * The services of a host program. Every pointer may be NULL: then the library uses libc's realloc and POSIX threads, and
 * handles warnings as st_context_options.warnings says. All callbacks may be called from any thread, and must be safe for that.
 *
 * The library calculates with rounding to nearest, denormals as they are, and no traps, whatever its caller does. The caller's
 * floating-point state is set aside meanwhile, so these callbacks, and all others that a program gives it, run in that plain one. Host
 * threads may begin in any state. The flags that fetestexcept reads may be raised, as by any function of C.
 *
 * reallocate(user, pointer, old_size, new_size): realloc with sizes, in bytes. pointer NULL allocates; new_size 0 frees
 *   and returns NULL. Memory is aligned for any C type. Returns NULL on failure, leaving the old block as it was.
 * start_thread(user, thread, main, argument): starts a thread that runs main(argument), and stores its handle in
 *   *thread. Returns 0, or anything else where no thread can be had: the work then goes to fewer threads. The library's own threads
 *   have the signals blocked that are sent to a process, so that they reach the program's; a host's should, too.
 * join_thread(user, thread): waits for that thread to end. start_thread and join_thread are given together or not at all.
 * warn(user, text): one line for the person who runs the program.
 * parallel_for(user, tasks, task, argument): calls task(argument, i) once for each i from 0 to before `tasks`, on any threads at once or
 *   one after the other, and returns, on the thread that called it, when all have returned. So a program's own job system does the work
 *   that a call shares out, with the same answers. start_thread is left with what goes on between calls: reading ahead, and learning.
 *
 * Threads need stacks of 64 KB, the caller's as well. One that calls for a GPU, or tunes (tune.h), needs 1 MB. So with a
 * host's own start_thread, a call compiles its GPU kernels itself, one after the other, and none are compiled ahead.
 */
typedef struct st_host {
    uint32_t struct_size; /* sizeof(st_host) */
    void *user;
    void *(*reallocate)(void *user, void *pointer, uint64_t old_size, uint64_t new_size);
    int32_t (*start_thread)(void *user, void **thread, void (*main)(void *), void *argument);
    void (*join_thread)(void *user, void *thread);
    void (*warn)(void *user, const char *text);
    void (*parallel_for)(void *user, int64_t tasks, void (*task)(void *argument, int64_t i), void *argument);
} st_host;

#ifdef __cplusplus
}
#endif

#endif
