/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * context.h - the one object that a program makes: it holds the threads, the devices and the plans.
 *
 * A context may be used from any number of threads at once, but for st_context_destroy and st_context_reload.
 *
 * Every selection, statistic, filter and sampler for the CPU also accepts NULL for a context, and so do the calls that make or run plans.
 * They then work on the calling thread, read no settings, and leave nothing to free. Calls that change a context, st_tune, and calls for
 * GPUs need one from st_context_create.
 *
 * GPU drivers are loaded by the first call that names a GPU or its caps, passes device memory, lists or adds devices, or lets auto choose
 * for a request so large that a GPU might win. That call can take 100 ms more, and fail with ST_E_MEMORY; the next one then tries again.
 * The host's functions must not use the context meanwhile. Call st_device_count to load them at a time of your choice.
 *
 * After fork the child has a copy of the context, which it uses, destroys or leaves as it likes, whatever threads of the parent did with
 * it at that moment. The first call there that has work for several threads starts the child's own. GPUs whose drivers were
 * loaded, or being loaded, stay the parent's: the child's calls on one fail with ST_E_DEVICE, and auto takes the CPU. Readers that read
 * ahead, and a fractal scheduler that another thread was in, fail with ST_E_STATE, and are closed as ever.
 * A host's functions must be fit for this themselves. A process that forks within one of them may only exec in the child.
 */
#ifndef SPIRALTORCH_CONTEXT_H
#define SPIRALTORCH_CONTEXT_H

#include <stdint.h>

#include "export.h"
#include "host.h"
#include "json_parser.h"
#include "status.h"

#ifdef __cplusplus
extern "C" {
#endif

typedef struct st_context st_context;

/* Sources of plans beside the conservative fallback: rules and the installed table, the table alone, or nothing. */
enum { ST_HEURISTICS_ALL = 0, ST_HEURISTICS_TABLE = 1, ST_HEURISTICS_NONE = 2 };

/* Options of a context. Zero in any field but struct_size means the default. */
typedef struct st_context_options {
    uint32_t struct_size;     /* sizeof(st_context_options) */
    int32_t threads;          /* most threads for one call; 0: ST_NUM_THREADS where it is set, else the CPUs this process may use */
    const st_host *host;      /* copied; NULL: libc and POSIX threads */
    int32_t heuristics;       /* ST_HEURISTICS_* */
    const char *cpu_disable;  /* instruction sets not to use, such as "avx512,avx2,neon"; NULL: ST_CPU_DISABLE where it is set */
    const char *wgpu_library; /* wgpu-native's path, or "none"; NULL: ST_WGPU_LIBRARY where it is set, else where the loader looks */
    const char *cuda_library;  /* the path of NVIDIA's driver, libcuda, or "none"; NULL: ST_CUDA_LIBRARY where it is set, else as above */
    const char *nvrtc_library; /* the path of libnvrtc, which compiles kernels for it, or "none"; NULL: ST_NVRTC_LIBRARY, likewise */
    void *user;                /* handed to stops */
    int32_t (*stops)(void *user); /* whether to stop a call, as below; NULL: none is stopped */
    const char *hip_library;      /* the path of AMD's libamdhip64, or "none"; NULL: ST_HIP_LIBRARY, else one that is loaded, or the newest */
    const char *warnings;         /* where they go unless the host has a `warn`: "stderr" or "none"; NULL: ST_WARNINGS, else "none" */
} st_context_options;

/*
 * Stopping long calls: those that rank, sample, transform or look for neighbours ask options.stops some ten times a second, on the thread
 * that made them; where the host has a parallel_for, on any that does their work, one at a time. Not 0: the call ends with ST_E_STATE, its
 * outputs unspecified, and the context goes on as ever. A kernel that a GPU has begun ends first.
 * stops may call the library, with this context too, but must not destroy it. Where it forks, the call ends so in the child.
 */

/*
 * Makes a context. options may be NULL. The environment is read here and by st_context_reload. Only the drivers' own variables, relative
 * library paths, PYTHONPATH and the locations of transfer.txt and the self-check's cache take effect later, when a GPU is first used.
 * On success *context is owned by the caller, who gives it to st_context_destroy.
 * ST_E_ARGUMENT: context is NULL, struct_size is not known, threads is outside 0..4096, heuristics is none of its values,
 * cpu_disable names an unknown instruction set, warnings is neither of its values; ST_E_MEMORY.
 */
ST_API st_status st_context_create(const st_context_options *options, st_context **context);

/*
 * The same for a context that reads the installed table by a parser of the caller's, now and in st_context_reload: for builds that
 * have none. parser is copied; NULL: the build's own. ST_E_ARGUMENT also says what a parser lacks.
 */
ST_API st_status st_context_create_with_parser(const st_context_options *options, const st_json_parser *parser, st_context **context);

/* Frees a context and what it holds, its threads included. NULL is allowed. No call may be running on it. */
ST_API void st_context_destroy(st_context *context);

/*
 * Reads rules and the installed table again: SPIRAL_HEUR_* of the environment, heur.kdsl and tuner.json of the state folder, as
 * st_context_create did. Plans made before stay valid. On failure (ST_E_ARGUMENT: a NULL, or a variable; ST_E_MEMORY) the context
 * keeps what it had. Not while other calls use the context.
 */
ST_API st_status st_context_reload(st_context *context);

/* The most threads that one call on this context uses; 0 for NULL. Thread-safe. */
ST_API int32_t st_context_threads(const st_context *context);

/* The version of these headers, as a program was compiled with them: 10000 * major + 100 * minor + patch. */
#define ST_VERSION_NUMBER 1300

/* The version of the library that runs, counted in the same way. Thread-safe. */
ST_API int32_t st_version_number(void);

/* The same as text, such as "0.13.0", and a line for each optional feature, such as "threads: yes\n". Static strings. Thread-safe. */
ST_API const char *st_version(void);
ST_API const char *st_features(void);

#ifdef __cplusplus
}
#endif

#endif
