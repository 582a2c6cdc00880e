/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* compile.c - compiles a variant's C++ with NVRTC or HIPRTC, unless it is in the disk cache. */
#define _GNU_SOURCE /* clock_gettime */
#include "simt/native/compile.h"

#include <stdio.h>
#include <string.h>

#include "base/clock.h"
#include "base/fail.h"
#include "base/memory.h"
#include "gpu/device/device_memory.h"
#include "gpu/text/kernel_dump.h"
#include "simt/interop.h"
#include "simt/kernel_cache.h"
#include "simt/kernel_source.h"

/* A block of host memory. */
struct block {
    char *bytes;
    size_t size;
};

static st_status allocate(const st_simt_device *device, size_t size, const char *what, struct block *block) {
    *block = (struct block){st_allocate(&device->host, size), size};
    return block->bytes != NULL ? ST_OK : st_fail(ST_E_MEMORY, "no memory for %s of a kernel", what);
}

static void release(const st_simt_device *device, struct block *block) {
    st_release(&device->host, block->bytes, block->size);
    *block = (struct block){0};
}

/* A kernel's entry point, as profilers show it: "st_" and its name, with an underscore for whatever C allows in no name. */
enum { ENTRY_BYTES = 80 };

static void name_entry(const char *name, const char *suffix, char entry[ENTRY_BYTES]) {
    snprintf(entry, ENTRY_BYTES, "st_%.60s%s", name, suffix);
    for (char *c = entry; *c != '\0'; c++)
        if (strchr("abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789", *c) == NULL) *c = '_';
}

/* Writes the C++ of a kernel, and tries again if the first buffer is too small. */
static st_status write_text(const st_simt_device *device, const char *entry, const st_gpu_text *wgsl, struct block *text) {
    static const char format[] = "#define st_main %s\n%s";
    const char *const first = device->library->is_hip ? st_gpu_file_text("hip.h") : "";
    const size_t ahead = (size_t)snprintf(NULL, 0, format, entry, first);

    enum { FIRST_CAPACITY = 1 << 16 }; /* bytes */
    size_t length = FIRST_CAPACITY;
    st_status status = ST_E_CAPACITY;
    while (status == ST_E_CAPACITY) {
        const size_t size = length + 1;
        release(device, text);
        status = allocate(device, ahead + size, "the text", text);
        if (status != ST_OK) break;

        snprintf(text->bytes, ahead + 1, format, entry, first);
        const st_gpu_text source = st_simt_source(wgsl, text->bytes + ahead, size);
        status = source.status;
        length = source.length;
    }
    return status;
}

/*
 * The compilation target. For CUDA, it is the device's own architecture if NVRTC supports that. Otherwise it is PTX for the newest older
 * architecture that NVRTC supports, and the driver compiles that PTX for the device.
 */
struct target {
    int architecture; /* such as 90 */
    int ptx;
    char option[160];
    char lanes[24]; /* HIP only: the option that defines the warp size, 32 or 64 */
};

static st_status choose_target(const st_simt_device *device, struct target *target) {
    const st_nvrtc_table *call = &device->compiler->call;
    const int own = 10 * device->major + device->minor;
    enum { MAX_ARCHITECTURES = 64 };
    int known[MAX_ARCHITECTURES];
    int count = 0;
    *target = (struct target){.ptx = 0};

    if (device->library->is_hip) {
        snprintf(target->option, sizeof target->option, "--offload-arch=%s", device->architecture);
        snprintf(target->lanes, sizeof target->lanes, "-DST_LANES=%uu", device->opened.limits.lanes);
        return ST_OK;
    }

    if (call->architecture_count(&count) != 0 || count > MAX_ARCHITECTURES || call->architectures(known) != 0) count = 0;
    for (int i = 0; i < count; i++)
        if (known[i] <= own && known[i] > target->architecture) target->architecture = known[i];
    if (target->architecture == 0)
        return st_fail(ST_E_UNSUPPORTED,
                       "NVRTC %d.%d has no code for %s, of compute capability %d.%d; an older version has (ST_NVRTC_LIBRARY)",
                       device->compiler->major, device->compiler->minor, device->info.name, device->major, device->minor);

    target->ptx = target->architecture != own;
    snprintf(target->option, sizeof target->option, "--gpu-architecture=%s_%d", target->ptx ? "compute" : "sm", target->architecture);
    return ST_OK;
}

/* Everything besides a kernel's text that decides its machine code. Cached kernels and passed self-checks are both stored under it. */
static void write_compiler_key(const st_simt_device *device, const struct target *target, char key[ST_GPU_COMPILER_KEY_BYTES]) {
    /* HIPRTC reports 9.0 in both ROCm 6.4 and 7.2, and the name of PyTorch's library has no full version. */
    char hip[24] = "";
    if (device->library->is_hip) snprintf(hip, sizeof hip, " hip %d", device->hip_version);
    snprintf(key, ST_GPU_COMPILER_KEY_BYTES, "%s %s %snvrtc %d.%d%s%s", target->option, ST_SIMT_OPTION, target->lanes,
             device->compiler->major, device->compiler->minor, device->library->version, hip);
}

st_status st_simt_compiler_key(const void *device, char key[ST_GPU_COMPILER_KEY_BYTES]) {
    struct target target;
    const st_status status = choose_target(device, &target);
    if (status == ST_OK) write_compiler_key(device, &target, key);
    return status;
}

/*
 * Returns ST_E_UNSUPPORTED for a failed compilation. The message quotes the first line of the log that contains "error", or else the log's
 * first line. Without a log, it quotes the text of the error code.
 */
static st_status fail_with_log(const st_simt_device *device, void *program, const char *name, int error) {
    const st_nvrtc_table *call = &device->compiler->call;
    struct block log = {0};
    size_t bytes = 0;
    const char *line = call->error_text(error);

    if (call->log_bytes(program, &bytes) == 0 && bytes > 1 && allocate(device, bytes + 1, "the log", &log) == ST_OK &&
        call->log(program, log.bytes) == 0) {
        log.bytes[bytes] = '\0';
        const char *found = strstr(log.bytes, "error");
        /* Back up to the start of the line, which has the file name and line number. */
        for (line = found != NULL ? found : log.bytes; line > log.bytes && line[-1] != '\n';) line--;
    }

    const st_status status =
        st_fail(ST_E_UNSUPPORTED, "kernel %s: %s failed to compile it: %.*s", name, device->compiler->name, (int)strcspn(line, "\n"), line);
    release(device, &log);
    return status;
}

/* A kernel's C++, and what goes with it. */
struct source {
    const char *name;
    char entry[ENTRY_BYTES];
    struct target target;
    struct block text;
    char key[ST_KERNEL_KEY_BYTES]; /* in the disk cache */
};

/* The caller releases the text, even after an error. */
static st_status make_source(const st_simt_device *device, const st_gpu_text *wgsl, struct source *source) {
    char made_by[ST_GPU_COMPILER_KEY_BYTES];
    *source = (struct source){.name = wgsl->name};
    name_entry(wgsl->name, wgsl->suffix, source->entry);
    st_status status = choose_target(device, &source->target);
    if (status == ST_OK) status = write_text(device, source->entry, wgsl, &source->text);
    if (status != ST_OK) return status;
    write_compiler_key(device, &source->target, made_by);
    st_kernel_key(source->text.bytes, made_by, source->key);
    return ST_OK;
}

static bool find_code(const st_simt_device *device, const struct source *source, struct block *code) {
    return st_kernel_cache_find(&device->host, device->library->cache, source->key, &code->bytes, &code->size);
}

static void keep_code(const st_simt_device *device, const struct source *source, const struct block *code) {
    st_kernel_cache_keep(&device->host, device->library->cache, source->key, code->bytes, code->size);
}

/* `cancellation` may be NULL. */
static st_status compile(const st_simt_device *device, const struct source *source, const st_simt_cancellation *cancellation,
                         struct block *code) {
    const st_nvrtc_table *call = &device->compiler->call;
    const struct target *target = &source->target;
    const char *const name = source->name;
    const char *const options[] = {target->option, ST_SIMT_OPTION, target->lanes};
    const char *const compiler = device->compiler->name;

    void *program = NULL;
    int error = call->program_make(&program, source->text.bytes, name, 0, NULL, NULL);
    if (error != 0) return st_fail(ST_E_MEMORY, "kernel %s: %s cannot begin: %s", name, compiler, call->error_text(error));

    if (cancellation != NULL && device->compiler->set_flow_callback != NULL)
        device->compiler->set_flow_callback(program, cancellation->cancels, cancellation->payload);
    error = call->compile(program, target->lanes[0] == '\0' ? 2 : 3, options);
    st_status status = error == 0 ? ST_OK : fail_with_log(device, program, name, error);

    size_t bytes = 0;
    if (status == ST_OK) {
        error = target->ptx ? call->ptx_bytes(program, &bytes) : call->cubin_bytes(program, &bytes);
        if (error == 0) status = allocate(device, bytes, "the code", code);
        if (error == 0 && status == ST_OK) error = target->ptx ? call->ptx(program, code->bytes) : call->cubin(program, code->bytes);
        if (error != 0) status = st_fail(ST_E_UNSUPPORTED, "kernel %s: %s gives no code: %s", name, compiler, call->error_text(error));
    }

    call->program_free(&program);
    return status;
}

static int load(const st_simt_device *device, const char *entry, const struct block *code, st_gpu_compiled *kernel) {
    const st_cuda_table *call = &device->library->cuda;
    void **module = &kernel->handles[ST_SIMT_MODULE], **function = &kernel->handles[ST_SIMT_FUNCTION];
    st_simt_visit visit;
    int error = st_simt_enter(device, &visit);
    if (error != ST_CUDA_SUCCESS) return error;

    error = call->module_load(module, code->bytes);
    if (error == ST_CUDA_SUCCESS) {
        error = call->module_function(function, *module, entry);
        /* CUDA gives a block more than 48 KiB only on request. */
        if (error == ST_CUDA_SUCCESS && kernel->variant.shared_bytes > 0 && !device->library->is_hip)
            error = call->function_set(*function, ST_CUDA_FUNCTION_DYNAMIC_SHARED, (int)kernel->variant.shared_bytes);
        if (error != ST_CUDA_SUCCESS) call->module_unload(*module);
    }

    st_simt_leave(device, &visit);
    return error;
}

/* CUDA_ERROR_INVALID_PTX and CUDA_ERROR_UNSUPPORTED_PTX_VERSION */
enum { INVALID_PTX = 218, UNSUPPORTED_PTX_VERSION = 222 };

/* Whether the driver rejected the compiled code itself. If that code came from the cache, compiling it again may help. */
static int is_image_error(int error) {
    return error == ST_CUDA_INVALID_IMAGE || error == ST_CUDA_NO_BINARY || error == INVALID_PTX || error == UNSUPPORTED_PTX_VERSION;
}

st_status st_simt_compile(void *argument, const st_gpu_text *wgsl, st_gpu_compiled *kernel) {
    st_simt_device *device = argument;
    const char *name = wgsl->name;
    struct source source;
    struct block code = {0};
    int error = ST_CUDA_NOT_READY; /* until a load has been attempted */
    const int64_t start = st_clock_ns();

    st_status status = make_source(device, wgsl, &source);
    if (status == ST_OK) status = st_dump_text(kernel, "cu", source.text.bytes);

    if (status == ST_OK && find_code(device, &source, &code)) {
        error = load(device, source.entry, &code, kernel);
        kernel->is_from_disk = error == ST_CUDA_SUCCESS;
        release(device, &code);
    }

    /* Compile if the cache has no code, or if the driver rejected the cached code. */
    if (status == ST_OK && (error == ST_CUDA_NOT_READY || is_image_error(error))) {
        status = compile(device, &source, NULL, &code);
        if (status == ST_OK && (error = load(device, source.entry, &code, kernel)) == ST_CUDA_SUCCESS) keep_code(device, &source, &code);
    }

    if (status == ST_OK && is_image_error(error))
        status = st_fail(ST_E_UNSUPPORTED, "kernel %s: the driver rejects what %s %d.%d compiled; use one of the driver's version%s", name,
                         device->compiler->name, device->compiler->major, device->compiler->minor,
                         device->library->is_hip ? "" : " (ST_NVRTC_LIBRARY)");
    else if (status == ST_OK)
        status = st_simt_answer(device, error, name);

    release(device, &source.text);
    release(device, &code);
    device->compile_ns += st_clock_ns() - start;
    return status;
}

static bool is_cached(const st_simt_device *device, const struct source *source) {
    struct block code;
    const bool is_found = find_code(device, source, &code);
    release(device, &code);
    return is_found;
}

bool st_simt_compile_to_cache(const st_simt_device *device, const st_gpu_variant *variant, const st_simt_cancellation *cancellation) {
    struct source source = {0};
    struct block bytes, code = {0};
    if (allocate(device, ST_GPU_MAX_WGSL, "the text", &bytes) != ST_OK) return false;
    const st_gpu_text wgsl = st_gpu_write(variant, bytes.bytes, bytes.size);
    const bool has_source = wgsl.status == ST_OK && make_source(device, &wgsl, &source) == ST_OK;
    if (has_source && !is_cached(device, &source) && compile(device, &source, cancellation, &code) == ST_OK)
        keep_code(device, &source, &code);
    const bool is_there = has_source && is_cached(device, &source);
    release(device, &code);
    release(device, &source.text);
    release(device, &bytes);
    return is_there;
}

int64_t st_simt_compile_ns(const st_backend *backend) {
    const st_simt_device *device = ((const st_gpu_self *)backend->self)->device;
    return device->compile_ns;
}

st_status st_simt_describe_compiler(const st_backend *backend, char text[ST_GPU_COMPILER_BYTES]) {
    st_simt_device *device = ((const st_gpu_self *)backend->self)->device;
    struct target target;
    st_status status = st_simt_device_open(device);
    if (status == ST_OK) status = choose_target(device, &target);
    if (status != ST_OK) return status;

    char architecture[sizeof device->architecture];
    if (device->library->is_hip)
        memcpy(architecture, device->architecture, sizeof architecture);
    else if (target.ptx)
        snprintf(architecture, sizeof architecture, "sm_%d%d, through PTX for compute_%d", device->major, device->minor,
                 target.architecture);
    else
        snprintf(architecture, sizeof architecture, "sm_%d", target.architecture);

    const st_simt_compiler *compiler = device->compiler;
    snprintf(text, ST_GPU_COMPILER_BYTES, "%s %d.%d for %s", compiler->name, compiler->major, compiler->minor, architecture);
    return ST_OK;
}
