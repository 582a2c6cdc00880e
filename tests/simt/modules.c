/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* modules.c - kernels' libraries, and launches. */
#include <dlfcn.h>
#include <elf.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <time.h>
#include <unistd.h>

#include "block.h"
#include "stand_in.h"

struct module {
    void *library;
    int file;
    const simt_kernel *kernel;
    size_t dynamic_bytes, max_dynamic_bytes; /* of shared memory: what it uses, and what a launch may ask for */
    bool is_gone;
    struct module *next; /* of those that are gone */
};

static unsigned long modules;
static struct module *gone;

unsigned long modules_left(void) { return modules; }

/* ---- loading -------------------------------------------------------------------------------------------------------- */

/* A library ends with the table of its sections. 0: it is none. */
static size_t library_bytes(const char *image) {
    Elf64_Ehdr header;
    if (memcmp(image, ELFMAG, SELFMAG) != 0) return 0;
    memcpy(&header, image, sizeof header);
    return (size_t)header.e_shoff + (size_t)header.e_shnum * header.e_shentsize;
}

/* The file stays open while the library is: its path is what libraries are told apart by, and where a fault's line is looked up. */
static bool open_library(const char *image, size_t bytes, struct module *module) {
    char path[64];
    module->file = memfd_create("kernel", MFD_CLOEXEC);
    if (module->file < 0) return false;
    snprintf(path, sizeof path, "/proc/%d/fd/%d", (int)getpid(), module->file);
    module->library = write(module->file, image, bytes) == (ssize_t)bytes ? dlopen(path, RTLD_NOW | RTLD_LOCAL) : NULL;
    if (module->library == NULL) close(module->file);
    return module->library != NULL;
}

static void close_library(const struct module *module) {
    dlclose(module->library);
    close(module->file);
}

/* Text is PTX, which a driver compiles. */
static bool open_text(const char *text, struct module *module) {
    static const char *const none[] = {NULL};
    char *image, *log;
    size_t bytes;
    const bool opened = build(text, 0, none, &image, &bytes, &log) && open_library(image, bytes, module);
    free(image);
    free(log);
    return opened;
}

static size_t shared_bytes_of(const simt_kernel *kernel) { return (size_t)(kernel->shared_end - kernel->shared); }

static int fits(const simt_kernel *kernel, size_t dynamic_bytes, size_t most_shared) {
    if (kernel == NULL) return ST_CUDA_INVALID_IMAGE;
    if (shared_bytes_of(kernel) - dynamic_bytes > most_shared) return ST_CUDA_INVALID_IMAGE; /* the compiler refuses it */
    const int built_for = (int)kernel->architecture;
    const int own = architecture_of(current_device());
    const bool runs = built_for == 0 || (built_for / 10 == own / 10 && built_for <= own);
    return runs && kernel->lanes == simt_lanes() ? 0 : ST_CUDA_NO_BINARY;
}

int load_module(void **module, const void *image, size_t most_shared) {
    if (capture_forbids()) return ST_CUDA_CAPTURE_UNSUPPORTED;
    const size_t bytes = library_bytes(image);
    struct module opened;
    if (!(bytes == 0 ? open_text(image, &opened) : open_library(image, bytes, &opened))) return ST_CUDA_INVALID_IMAGE;
    opened.kernel = dlsym(opened.library, "simt_entry");
    const unsigned *dynamic_bytes = dlsym(opened.library, "simt_dynamic_bytes");
    opened.dynamic_bytes = dynamic_bytes != NULL ? *dynamic_bytes : 0;
    const int error = fits(opened.kernel, opened.dynamic_bytes, most_shared);
    struct module *const made = error == 0 ? malloc(sizeof *made) : NULL;
    if (made == NULL) {
        close_library(&opened);
        return error == 0 ? ST_CUDA_OUT_OF_MEMORY : error;
    }
    *made = opened;
    made->is_gone = false;
    made->max_dynamic_bytes = most_shared - (shared_bytes_of(made->kernel) - made->dynamic_bytes);
    modules++;
    *module = made;
    return 0;
}

int cuModuleLoadData(void **module, const void *image) {
    CALL(IN_CONTEXT);
    return load_module(module, image, SIMT_SHARED_BYTES);
}

/* Nothing says that this waits for kernels that still run. */
void unload_module(void *module) {
    struct module *unloaded = module;
    unloaded->is_gone = true;
    unloaded->next = gone;
    gone = unloaded;
    modules--;
    while (gone != NULL && !work_may_come()) {
        unloaded = gone;
        gone = unloaded->next;
        close_library(unloaded);
        free(unloaded);
    }
}

int cuModuleUnload(void *module) {
    CALL(IN_CONTEXT);
    unload_module(module);
    return 0;
}

int cuModuleGetFunction(void **function, void *module, const char *name) {
    CALL(IN_CONTEXT);
    if (strcmp(name, ((const struct module *)module)->kernel->name) != 0) return NOT_FOUND;
    *function = module;
    return 0;
}

int cuFuncSetAttribute(void *function, int attribute, int value) {
    CALL(IN_CONTEXT);
    struct module *module = function;
    const size_t static_bytes = shared_bytes_of(module->kernel) - module->dynamic_bytes;
    if (attribute != ST_CUDA_FUNCTION_DYNAMIC_SHARED || value < 0 || static_bytes + (size_t)value > SIMT_DYNAMIC_SHARED_BYTES)
        return ST_CUDA_INVALID_VALUE;
    module->max_dynamic_bytes = (size_t)value;
    return 0;
}

/* ---- launches ------------------------------------------------------------------------------------------------------- */

enum { ALIGNMENT = 16, MOST_ARGUMENTS = 32 };

struct launch {
    struct work work;
    const struct module *module;
    const simt_kernel *kernel;
    const void *context;
    simt_place place; /* its sizes */
    size_t first;     /* where the arguments begin; each takes a multiple of ALIGNMENT */
};

static size_t room_of(unsigned bytes) { return ((size_t)bytes + ALIGNMENT - 1) / ALIGNMENT * ALIGNMENT; }

static double thread_ns(void) {
    struct timespec now;
    clock_gettime(CLOCK_THREAD_CPUTIME_ID, &now);
    return 1e9 * (double)now.tv_sec + (double)now.tv_nsec;
}

static _Atomic(const char *) skipped;

void simt_skip(const char *kernel) { skipped = kernel; }

/* Blocks run one by one, from any one on, up or down. */
static int run_launch(const struct work *work) {
    const struct launch *const launch = (const struct launch *)work;
    void *arguments[MOST_ARGUMENTS];
    char *at = (char *)work + launch->first;
    if (launch->module->is_gone) return break_down("a kernel runs whose module was unloaded before");
    const char *const prefix = skipped;
    if (prefix != NULL && strncmp(launch->kernel->name, prefix, strlen(prefix)) == 0) {
        count_kernel(launch->kernel->name, 0);
        return 0;
    }
    simt_memory_seen_from(launch->context);
    for (unsigned i = 0; i < launch->kernel->bytes[0]; at += room_of(launch->kernel->bytes[++i])) arguments[i] = at;
    simt_place place = launch->place;
    const unsigned count = place.blocks.x * place.blocks.y, start = simt_random_below(count), step = simt_random_below(2) ? 1 : count - 1;
    const double start_ns = thread_ns();
    simt_order_launch(launch->kernel);
    simt_count_launch(launch->kernel->name, count, place.threads.x);
    for (unsigned i = 0, block = start; i < count; i++, block = (unsigned)(((uint64_t)block + step) % count)) {
        place.block = (simt_dim3){block % place.blocks.x, block / place.blocks.x, 0};
        const char *const fault = simt_run_block(launch->kernel, &place, arguments);
        if (fault != NULL) return break_down(fault);
    }
    count_kernel(launch->kernel->name, thread_ns() - start_ns);
    return 0;
}

int cuLaunchKernel(void *function, unsigned grid_x, unsigned grid_y, unsigned grid_z, unsigned block_x, unsigned block_y, unsigned block_z,
                   unsigned shared_bytes, void *stream, void **arguments, void **extra) {
    CALL(IN_CONTEXT);
    const struct module *const module = function;
    const simt_kernel *const kernel = module->kernel;
    if (grid_x == 0 || grid_y == 0 || grid_y > 65535 || grid_z != 1 || block_x == 0 || block_y != 1 || block_z != 1)
        return ST_CUDA_INVALID_VALUE;
    if (shared_bytes < module->dynamic_bytes || shared_bytes > module->max_dynamic_bytes) return ST_CUDA_INVALID_VALUE;
    if (extra != NULL || kernel->bytes[0] > MOST_ARGUMENTS) return ST_CUDA_INVALID_VALUE;
    if (block_x > kernel->most_threads || block_x > SIMT_MOST_THREADS) return LAUNCH_RESOURCES;
    size_t bytes = room_of(sizeof(struct launch));
    for (unsigned i = 1; i <= kernel->bytes[0]; i++) bytes += room_of(kernel->bytes[i]);
    struct launch *const launch = calloc(1, bytes);
    if (launch == NULL) return ST_CUDA_OUT_OF_MEMORY;
    *launch = (struct launch){.work = {NULL, bytes, run_launch},
                              .module = module,
                              .kernel = kernel,
                              .context = current_context(),
                              .place = {.threads = {block_x, 1, 1}, .blocks = {grid_x, grid_y, 1}},
                              .first = room_of(sizeof(struct launch))};
    char *at = (char *)launch + launch->first;
    for (unsigned i = 0; i < kernel->bytes[0]; at += room_of(kernel->bytes[++i])) memcpy(at, arguments[i], kernel->bytes[i + 1]);
    const int error = submit(stream, &launch->work);
    free(launch);
    if (error == 0) run_early(stream);
    return error;
}
