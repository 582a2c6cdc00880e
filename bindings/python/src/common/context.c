/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * context.c - the one context that all calls share: made by the first call, made anew when the number of threads changes, and by
 * the first call in a child of fork, whose devices may be others. The GIL guards all fields but the warnings.
 *
 * It sees no GPUs until a call may need one: looking for them opens their drivers, which takes longer than most programs' calls, and some
 * write to standard error.
 *
 * Calls from a Dask or Spark task get a twin of it with one thread; see thread_setting.h.
 */
#include <sched.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/arguments.h"
#include "common/callbacks.h"
#include "common/fft_plan_cache.h"
#include "common/json_parser.h"
#include "common/signals.h"
#include "common/thread_setting.h"

enum { WARNINGS = 8, WARNING_BYTES = 512 };

/* Starting a GPU's driver takes some 100 ms, in which a CPU ranks so many elements, and most often far more. */
enum { LEAST_FOR_GPU = 16 << 20 };

enum { MAX_CACHED = 256 };

/* Values of sees_gpus. */
enum { NO_GPUS, ALL_GPUS, CUDA_AND_HIP };

struct st_py_context {
    st_context *engine;
    int64_t users; /* calls and objects on it, and one for being the module's */
    const st_py_state *state;
    int32_t forks; /* the state's when it was made: more since then, and it is a parent's */
    int32_t sees_gpus;
    st_py_context *for_tasks; /* the twin with one thread; NULL until a task needs it */
    PyObject *cache;          /* of the context for GPU arrays; else NULL */
    st_py_recent recent;
    st_py_transforms transforms;
    /* The engine warns from any thread, and often one without the GIL, so that the text waits for its call to end. */
    atomic_flag busy;
    atomic_int waiting; /* so many of them */
    char warnings[WARNINGS][WARNING_BYTES];
};

/* The engine says each once: a context of its four rule programs, its table and its learning. */
static void keep_warning(void *user, const char *text) {
    st_py_context *context = user;
    while (atomic_flag_test_and_set(&context->busy)) sched_yield();
    const int waiting = atomic_load(&context->waiting);
    if (waiting < WARNINGS) {
        snprintf(context->warnings[waiting], WARNING_BYTES, "%s", text);
        atomic_store(&context->waiting, waiting + 1);
    }
    atomic_flag_clear(&context->busy);
}

static int is_slow_rule(const char *warning) {
    static const char prefix[] = "slow rule: ";
    return strncmp(warning, prefix, sizeof prefix - 1) == 0;
}

/* A slow rule has its own category, so that programs which turn the engine's other warnings into errors keep working. */
static int emit_warning(const char *text) {
    if (!is_slow_rule(text)) return PyErr_WarnFormat(PyExc_RuntimeWarning, 1, "%s", text);

    /* The text can name a file whose path is not UTF-8. "%s" replaces such bytes, where the format "s" would fail. */
    PyObject *result = st_py_call_with("spiraltorch.planning", "_warn_of_slow_rule", "(N)", PyUnicode_FromFormat("%s", text));
    const int status = result != NULL ? 0 : -1;
    Py_XDECREF(result);
    return status;
}

/* Hands them to Python. -1: one became an exception. */
static int emit_warnings(st_py_context *context) {
    char texts[WARNINGS][WARNING_BYTES];
    int status = 0;
    while (atomic_flag_test_and_set(&context->busy)) sched_yield();
    const int waiting = atomic_exchange(&context->waiting, 0);
    memcpy(texts, context->warnings, (size_t)waiting * sizeof *texts);
    atomic_flag_clear(&context->busy);
    for (int i = 0; i < waiting && status == 0; i++) status = emit_warning(texts[i]);
    return status;
}

static int emit_slow_rule(st_py_context *context) {
    char text[WARNING_BYTES];
    int kept = 0;
    if (context == NULL || atomic_load_explicit(&context->waiting, memory_order_acquire) == 0) return 0;

    while (atomic_flag_test_and_set(&context->busy)) sched_yield();
    const int waiting = atomic_load(&context->waiting);
    for (int i = 0; i < waiting; i++) {
        char *place = is_slow_rule(context->warnings[i]) ? text : context->warnings[kept++];
        memmove(place, context->warnings[i], WARNING_BYTES);
    }
    atomic_store(&context->waiting, kept);
    atomic_flag_clear(&context->busy);

    return kept < waiting ? emit_warning(text) : 0;
}

int st_py_warn_of_slow_rules(const st_py_state *state) {
    if (emit_slow_rule(state->tape_workers != NULL ? state->tape_workers : state->tape_context) < 0) return -1;
    return emit_slow_rule(state->context) < 0 ? -1 : emit_slow_rule(state->gpu_context);
}

int st_py_context_is_gone(const st_py_context *context) { return context->forks != context->state->forks; }

st_py_context *st_py_context_hold(st_py_context *context) {
    context->users++;
    return context;
}

void st_py_context_drop(st_py_context *context) {
    if (--context->users > 0) return;
    if (context->for_tasks != NULL) st_py_context_drop(context->for_tasks);
    if (!st_py_context_is_gone(context)) Py_XDECREF(context->cache); /* else its plans and memory are the parent's */
    st_py_transforms_clear(&context->transforms);
    st_context_destroy(context->engine);
    PyMem_Free(context);
}

/* The path of an installed package's wgpu-native as bytes, or None; NULL with an exception. */
static PyObject *find_wgpu(void) { return st_py_call_with("spiraltorch.wgpu_native", "path", "()"); }

/* Who names the devices that auto may take means them for short calls as well. */
static int names_devices(void) {
    const char *named = getenv("ST_DEVICE_AUTO_PRIORITIES");
    return named != NULL && named[0] != '\0';
}

/* The first number of OMP_NUM_THREADS, which may be a list. It is another library's variable, so anything else gives 0 and no error. */
static long openmp_threads(void) {
    const char *text = getenv("OMP_NUM_THREADS");
    char *end;
    if (text == NULL) return 0;
    const long threads = strtol(text, &end, 10);
    end += strspn(end, " \t");
    return threads > 0 && (*end == '\0' || *end == ',') ? threads : 0;
}

static int user_set_threads(const st_py_state *state) {
    const char *own = getenv("ST_NUM_THREADS");
    return state->threads != 0 || (own != NULL && own[0] != '\0');
}

int32_t st_py_threads(const st_py_state *state) {
    if (user_set_threads(state)) return state->threads;
    const long limit = openmp_threads();
    if (limit <= 1) return (int32_t)limit;
    /* It only lowers the default, which a bare context reports. */
    const st_context_options bare = {
        .struct_size = sizeof bare, .heuristics = ST_HEURISTICS_NONE, .wgpu_library = "none", .cuda_library = "none", .hip_library = "none"};
    st_context *context;
    const int32_t cpus = st_context_create_with_parser(&bare, NULL, &context) == ST_OK ? st_context_threads(context) : 0;
    st_context_destroy(context);
    return limit < cpus ? (int32_t)limit : 0;
}

static st_py_context *make(const st_py_state *state, int sees_gpus, int32_t threads) {
    PyObject *wgpu = sees_gpus == ALL_GPUS ? find_wgpu() : Py_NewRef(Py_None);
    st_py_context *context = wgpu == NULL ? NULL : PyMem_Calloc(1, sizeof *context);
    if (context == NULL) {
        if (wgpu != NULL) PyErr_NoMemory();
        Py_XDECREF(wgpu);
        return NULL;
    }
    atomic_flag_clear(&context->busy);
    context->users = 1;
    context->state = state;
    context->forks = state->forks;
    context->sees_gpus = sees_gpus;
    const st_host host = {.struct_size = sizeof host, .user = context, .warn = keep_warning};
    const char *wgpu_path = wgpu == Py_None ? NULL : PyBytes_AsString(wgpu);
    const st_context_options options = {.struct_size = sizeof options,
                                        .threads = threads,
                                        .host = &host,
                                        .wgpu_library = sees_gpus == ALL_GPUS ? wgpu_path : "none",
                                        .cuda_library = sees_gpus ? NULL : "none",
                                        .hip_library = sees_gpus ? NULL : "none", /* PyTorch may yet bring its own */
                                        .stops = st_py_hear_signals};
    st_py_signals_begin();
    const st_status status = st_context_create_with_parser(&options, st_py_json_parser(), &context->engine);
    Py_DECREF(wgpu);
    if (status != ST_OK) {
        PyMem_Free(context);
        st_py_raise(state, status);
        return NULL;
    }
    return context;
}

/* Gives tensors the threads of a new context. Theirs sees no GPUs, unless the user names devices, so that CPU tensors stay on the CPU. */
static int replace_tape_workers(st_py_state *state, st_py_context *made) {
    st_py_context *const workers = made->sees_gpus && !names_devices() ? make(state, NO_GPUS, st_py_threads(state)) : st_py_context_hold(made);
    if (workers == NULL) return -1;
    if (state->tape_workers != NULL) st_py_context_drop(state->tape_workers);
    state->tape_workers = workers;
    return 0;
}

/* Has calls that begin from now on use another context. */
static int replace(st_py_state *state, int32_t threads) {
    const int32_t before = state->threads;
    state->threads = threads;
    st_py_context *made = make(state, names_devices() || (state->context != NULL && state->context->sees_gpus), st_py_threads(state));
    if (made == NULL || (state->tape_context != NULL && replace_tape_workers(state, made) < 0)) {
        if (made != NULL) st_py_context_drop(made);
        state->threads = before;
        return -1;
    }
    if (state->gpu_context != NULL) st_context_plan_matmul_with(state->gpu_context->engine, made->engine);
    if (state->context != NULL) st_py_context_drop(state->context);
    state->context = made;
    state->generation++;
    return 0;
}

/* Holds *slot, which is first replaced if it is missing or does not see the GPUs that are needed. */
static st_py_context *hold_slot(const st_py_state *state, st_py_context **slot, int needs_gpus, int is_serial) {
    if (*slot == NULL || needs_gpus > (*slot)->sees_gpus) {
        /* This may let another thread on, that makes one too. */
        st_py_context *other = make(state, needs_gpus || names_devices(), is_serial ? 1 : st_py_threads(state));
        if (other == NULL) return NULL;
        if (*slot == NULL || other->sees_gpus > (*slot)->sees_gpus) {
            st_py_context *const made = other;
            other = *slot;
            *slot = made;
        }
        if (other != NULL) st_py_context_drop(other);
    }
    return st_py_context_hold(*slot);
}

static _Thread_local int is_in_task;

PyObject *st_py_set_in_task(PyObject *module, PyObject *flag) {
    (void)module;
    const int before = is_in_task, wanted = PyObject_IsTrue(flag);
    if (wanted < 0) return NULL;
    is_in_task = wanted;
    return PyBool_FromLong(before);
}

static st_py_context *enter(st_py_state *state, int needs_gpus) {
    st_py_context *shared = hold_slot(state, &state->context, needs_gpus, 0);
    if (shared == NULL || !is_in_task || st_context_threads(shared->engine) == 1 || user_set_threads(state)) return shared;
    st_py_context *serial = hold_slot(state, &shared->for_tasks, needs_gpus, 1);
    st_py_context_drop(shared);
    return serial;
}

st_py_context *st_py_context_enter(st_py_state *state) { return enter(state, 1); }

st_py_context *st_py_context_enter_here(st_py_state *state) { return enter(state, 0); }

st_py_context *st_py_context_enter_for(st_py_state *state, const char *device, int64_t rows, int64_t cols) {
    if (device != NULL && strcmp(device, "auto") != 0) return enter(state, strcmp(device, "cpu") != 0);
    if (state->ranked < LEAST_FOR_GPU) state->ranked += rows <= LEAST_FOR_GPU / (cols + 1) ? rows * cols : LEAST_FOR_GPU;
    return enter(state, state->ranked >= LEAST_FOR_GPU);
}

st_py_context *st_py_context_enter_resident(st_py_state *state) {
    if (state->resident_context == NULL) {
        st_py_context *made = make(state, CUDA_AND_HIP, 1);
        if (made == NULL) return NULL;
        made->cache = PyDict_New();
        if (made->cache != NULL && state->resident_context == NULL) /* an allocation may have let another thread on */
            state->resident_context = made;
        else
            st_py_context_drop(made);
    }
    return state->resident_context == NULL ? NULL : st_py_context_hold(state->resident_context);
}

PyObject *st_py_context_cache(st_py_context *context) {
    if (PyDict_Size(context->cache) > MAX_CACHED) PyDict_Clear(context->cache);
    return context->cache;
}

static void close_resident(st_py_state *state) {
    st_py_context *context = state->resident_context;
    state->resident_context = NULL;
    if (context != NULL) st_py_context_drop(context);
}

PyObject *st_py_close_resident(PyObject *module, PyObject *unused) {
    (void)unused;
    close_resident(st_py_state_of(module));
    Py_RETURN_NONE;
}

st_context *st_py_context_engine(const st_py_context *context) { return context->engine; }

st_py_recent *st_py_context_recent(st_py_context *context) { return &context->recent; }

st_py_transforms *st_py_context_transforms(st_py_context *context) { return &context->transforms; }

int st_py_context_leave(st_py_context *context) {
    int status = 0;
    /* An exception that is under way says more: they wait for the next call. */
    if (atomic_load_explicit(&context->waiting, memory_order_acquire) > 0 && PyErr_Occurred() == NULL) status = emit_warnings(context);
    st_py_context_drop(context);
    return status;
}

static int set_threads(st_py_state *state, PyObject *number, int64_t least) {
    int64_t threads;
    if (st_py_read_integer(number, "threads", &threads) < 0) return -1;
    if (threads >= least && threads <= 4096) return replace(state, (int32_t)threads);
    st_py_tensor_error("ArgumentError", "threads: %lld is not in 1 to 4096", (long long)threads);
    return -1;
}

PyObject *st_py_set_num_threads(PyObject *module, PyObject *number) {
    if (set_threads(st_py_state_of(module), number, 1) < 0) return NULL;
    Py_RETURN_NONE;
}

PyObject *st_py_swap_threads(PyObject *module, PyObject *number) {
    st_py_state *state = st_py_state_of(module);
    const int32_t before = state->threads;
    return set_threads(state, number, 0) < 0 ? NULL : PyLong_FromLong(before);
}

PyObject *st_py_get_num_threads(PyObject *module, PyObject *unused) {
    (void)unused;
    st_py_context *context = st_py_context_enter_here(st_py_state_of(module));
    if (context == NULL) return NULL;
    const long threads = st_context_threads(context->engine);
    return st_py_context_leave(context) < 0 ? NULL : PyLong_FromLong(threads);
}

PyObject *st_py_reload(PyObject *module, PyObject *unused) {
    (void)unused;
    st_py_state *state = st_py_state_of(module);
    if (replace(state, state->threads) < 0) return NULL;
    close_resident(state);
    Py_RETURN_NONE;
}

PyObject *st_py_generation(PyObject *module, PyObject *unused) {
    (void)unused;
    return PyLong_FromUnsignedLong(st_py_state_of(module)->generation);
}

void st_py_context_close(st_py_state *state) {
    if (state->gpu_context != NULL) st_context_plan_matmul_with(state->gpu_context->engine, NULL);
    if (state->context != NULL) st_py_context_drop(state->context);
    state->context = NULL;
    close_resident(state);
}
