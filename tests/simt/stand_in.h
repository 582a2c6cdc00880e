/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * stand_in.h - what the files of the stand-ins for libcuda and libnvrtc share, and those for libamdhip64, which pass on to them.
 *
 * They do the worst that the vendors' documents allow, every time instead of now and then. Work on a stream, copies from and to any memory
 * too, is done when somebody waits for it. CUDA's calls that free memory or unload kernels wait for nothing. A context has memory of its
 * own.
 */
#ifndef ST_TEST_SIMT_STAND_IN_H
#define ST_TEST_SIMT_STAND_IN_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "counts.h"
#include "machine.h"
#include "simt/driver.h"

/* ---- calls.c: how every call begins --------------------------------------------------------------------------------- */

/* CUresult beside those of driver.h. */
enum { INVALID_CONTEXT = 201, NOT_FOUND = 500, LAUNCH_RESOURCES = 701, LAUNCH_FAILED = 719, CAPTURE_INVALIDATED = 901, UNKNOWN = 999 };

enum { MOST_DEVICES = 16, SIMT_CACHE_BYTES = 16 << 10 };

/* What must have happened before a call. */
enum { NOTHING, STARTED, IN_CONTEXT };

/*
 * Locks the GPU and counts the call. 0, or what it returns at once: it was asked to fail, came too early, in a forked child, or
 * after a kernel's fault. `leave` follows in any case.
 */
int enter(const char *name, int needs);
void leave(const int *refusal);
#define CALL(needs)                                                                                                                        \
    const int refusal __attribute__((cleanup(leave))) = enter(__func__, needs);                                                            \
    if (refusal != 0) return refusal

/* From now on calls fail, as after a fault on a GPU; the text says why. */
int break_down(const char *text);
const char *why_broken(void); /* NULL: it is not */

/* ---- device.c ------------------------------------------------------------------------------------------------------- */

int current_device(void);          /* of the calling thread's context; -1: it has none */
const void *current_context(void); /* NULL: it has none */
void choose_device(int device);    /* in HIP a thread's device needs no context */
int device_count(void);
int architecture(void);          /* such as 90: ST_SIMT_ARCHITECTURE, */
int architecture_of(int device); /* which may name one for each device: 70,90 */

/* ---- streams.c ------------------------------------------------------------------------------------------------------ */

/* Work on a stream, followed by what `run` reads of it. */
struct work {
    struct work *next;
    size_t bytes; /* of the whole */
    int (*run)(const struct work *work);
};

/* Puts a copy of the work on a stream; 0, or an error. */
int submit(void *stream, const struct work *work);
/* Does what the stream has to do, or all streams. */
int finish(void *stream);
int finish_all(void);
/* With ST_SIMT_EARLY=1, a stream runs as soon as it gets a kernel, and so ahead of all work that it was not told to wait for. */
void run_early(void *stream);
/* Whether what may wait, or makes things, is refused, because some stream's work is being captured. That spoils the capture. */
bool capture_forbids(void);
/* Whether work is still to be done, or a graph may bring some. What is freed stays until then, so that its use is seen. */
bool work_may_come(void);
unsigned long streams_left(void);
/* What HIP does before it queries or awaits an event: a fault if the event's stream is gone, and an error that spoils its capture. */
int read_stream_of_event(void *event);

/* ---- clock.c -------------------------------------------------------------------------------------------------------- */

/* What kernels have done: how many of them ST_SIMT_CLOCK names, how many sort whole rows, and the host's time for all. */
struct progress {
    uint64_t favored, sorts;
    double ns;
};

void count_kernel(const char *name, double ns);
struct progress progress_so_far(void);
double elapsed_ns(struct progress interval);

/* Any kernel warms the cache, and a copy of its size evicts that. A timing is warm or cold as a whole. */
void evict_cache(void);
void start_timing(void);

/* ---- modules.c, copies.c -------------------------------------------------------------------------------------------- */

/* Loads a kernel that shares no more than so many bytes. */
int load_module(void **module, const void *image, size_t most_shared);
void unload_module(void *module);
unsigned long modules_left(void);
unsigned long memory_left(void);
/* Frees memory of the device, or pinned memory of the host; work that still comes to it is a fault. */
int free_memory(const void *memory, bool pinned);

/* ---- build.c -------------------------------------------------------------------------------------------------------- */

/*
 * Builds a kernel's C++ text as a library, for an architecture (0: any), with definitions such as "-DNAME=1", NULL-ended. The library
 * and what the compiler says, NUL-terminated, are the caller's to free, and NULL where there is none. Returns whether it was built.
 */
bool build(const char *text, int architecture, const char *const *definitions, char **library, size_t *bytes, char **log);

/* Writes the line of a kernel's text that a place in its code stems from, as " (FILE:LINE)"; nothing where it is not known. */
void find_line(const void *code, char *text, size_t bytes);
/* The same for the mangled name of its function. */
void find_function(const void *code, char *text, size_t bytes);

/* Prototypes of all that is exported. */
#pragma GCC visibility push(default)
#define PROTOTYPE(result, member, symbol, hip, arguments) result symbol arguments;
ST_CUDA_FUNCTIONS(PROTOTYPE)
ST_NVRTC_FUNCTIONS(PROTOTYPE)
ST_NVML_FUNCTIONS(PROTOTYPE)
#undef PROTOTYPE
int cuEventElapsedTime(float *milliseconds, void *start, void *end);

/* For tests: what is to fail, as ST_SIMT_FAIL has it, on a GPU that is whole again; how many calls there were since; and how many
   contexts, streams, events, modules and pieces of memory are not given back. How often the host has waited for work, in all. */
void simt_fail(const char *what);
unsigned long simt_calls(void);
unsigned long simt_waits(void);
unsigned long simt_left(void);
/* How often this thread has compiled, loaded, allocated, freed or blocked. `part` is one of the names in calls.c, or NULL for all. */
unsigned long simt_costly_calls(const char *part);
/* Moves the counts of the launches that have run since the last call to *counts. */
void simt_take_counts(simt_counts *counts);
/* The same, but returns only the bytes that all those launches loaded and stored, so that Python need not repeat the struct. */
uint64_t simt_take_bytes_moved(void);
/* From now on, the input of each kernel is overwritten while it runs, or no longer. */
void simt_change_input(int is_on);
/* From now on, kernels whose names begin so do nothing but move the clock; NULL: none. */
void simt_skip(const char *kernel);
#pragma GCC visibility pop

#endif
