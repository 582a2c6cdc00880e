/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* compiled_kernels.c - a hash table of a device's kernels, which drops the least recently used. */
#include "gpu/device/compiled_kernels.h"

#include "base/fail.h"
#include "base/fp_env.h"
#include "base/memory.h"
#include "gpu/text/kernel_dump.h"

void st_gpu_kernels_open(const st_host *host, const st_gpu_compiler *compiler, void *device, st_gpu_kernels *kernels) {
    kernels->host = *host;
    kernels->compiler = compiler;
    kernels->device = device;
    pthread_mutex_init(&kernels->lock, nullptr);
    pthread_cond_init(&kernels->compiled, nullptr);
}

void st_gpu_kernels_clear(st_gpu_kernels *kernels, void (*unload)(void *device, const st_gpu_compiled *kernel)) {
    for (int i = 0; i < ST_GPU_KERNEL_BUCKETS; i++)
        for (st_gpu_compiled *kernel; (kernel = kernels->buckets[i]) != nullptr;) {
            kernels->buckets[i] = kernel->next;
            if (unload != nullptr) unload(kernels->device, kernel);
            st_release(&kernels->host, kernel, sizeof *kernel);
        }
    kernels->evictable = 0;
}

void st_gpu_kernels_close(st_gpu_kernels *kernels) {
    pthread_mutex_destroy(&kernels->lock);
    pthread_cond_destroy(&kernels->compiled);
}

/* The link to a variant's kernel, or else the end of its bucket. It requires the lock, as do the next two. */
static st_gpu_compiled **link_to(st_gpu_kernels *kernels, const st_gpu_variant *variant) {
    uint64_t words[sizeof *variant / 8], hash = 0;
    memcpy(words, variant, sizeof words);
    for (size_t i = 0; i < sizeof words / 8; i++) hash = (hash + words[i]) * 0x9e3779b97f4a7c15U;
    st_gpu_compiled **link = &kernels->buckets[(hash >> 56) % ST_GPU_KERNEL_BUCKETS];
    while (*link != nullptr && memcmp(&(*link)->variant, variant, sizeof *variant) != 0) link = &(*link)->next;
    return link;
}

static st_gpu_compiled *unlink_kernel(st_gpu_kernels *kernels, st_gpu_compiled *kernel) {
    *link_to(kernels, &kernel->variant) = kernel->next;
    kernels->evictable--;
    return kernel;
}

static st_gpu_compiled *unlink_oldest(st_gpu_kernels *kernels) {
    st_gpu_compiled *oldest = nullptr;
    for (int i = 0; i < ST_GPU_KERNEL_BUCKETS; i++)
        for (st_gpu_compiled *kernel = kernels->buckets[i]; kernel != nullptr; kernel = kernel->next)
            if (kernel->users == 0 && !kernel->is_kept && (oldest == nullptr || kernel->asked < oldest->asked)) oldest = kernel;
    return oldest != nullptr ? unlink_kernel(kernels, oldest) : nullptr;
}

static st_status compile(const st_gpu_kernels *kernels, st_gpu_compiled *kernel) {
    char *bytes = st_allocate(&kernels->host, ST_GPU_MAX_WGSL);
    if (bytes == nullptr) return st_fail(ST_E_MEMORY, "no memory for the text of a kernel");
    const st_gpu_text wgsl = st_gpu_write(&kernel->variant, bytes, ST_GPU_MAX_WGSL);
    kernel->name = wgsl.name;
    kernel->signature = wgsl.signature;
    st_status status = wgsl.status == ST_OK ? st_dump_text(kernel, "wgsl", bytes) : wgsl.status;
    if (status == ST_OK) status = kernels->compiler->compile(kernels->device, &wgsl, kernel);
    st_release(&kernels->host, bytes, ST_GPU_MAX_WGSL);
    return status;
}

/* It requires the lock, which it releases meanwhile. The entry is there first, so that other threads wait for it. */
static st_status add(st_gpu_kernels *kernels, const st_gpu_variant *variant, st_gpu_compiled **link) {
    st_gpu_compiled *kernel = st_allocate(&kernels->host, sizeof *kernel);
    if (kernel == nullptr) return st_fail(ST_E_MEMORY, "no memory to keep track of a kernel");
    *kernel = (st_gpu_compiled){.variant = *variant, .users = 1};
    *link = kernel;
    st_gpu_compiled *oldest = ++kernels->evictable > ST_GPU_MAX_KERNELS ? unlink_oldest(kernels) : nullptr;

    pthread_mutex_unlock(&kernels->lock);
    if (oldest != nullptr) kernels->compiler->evict(kernels->device, oldest);
    st_release(&kernels->host, oldest, sizeof *oldest);
    const st_status status = compile(kernels, kernel);
    pthread_mutex_lock(&kernels->lock);

    kernel->users--;
    kernel->is_ready = true;
    kernels->compilations += status == ST_OK;
    if (status != ST_OK) st_release(&kernels->host, unlink_kernel(kernels, kernel), sizeof *kernel);
    pthread_cond_broadcast(&kernels->compiled);
    return status;
}

st_status st_gpu_kernel_take(st_gpu_kernels *kernels, const st_gpu_variant *variant, bool keep, st_gpu_compiled **kernel) {
    st_status status = ST_OK;
    *kernel = nullptr;
    pthread_mutex_lock(&kernels->lock);
    while (*kernel == nullptr && status == ST_OK) {
        st_gpu_compiled **link = link_to(kernels, variant), *found = *link;
        if (found == nullptr) {
            status = add(kernels, variant, link);
        } else if (!found->is_ready) {
            pthread_cond_wait(&kernels->compiled, &kernels->lock); /* the other thread may fail, and remove the entry */
        } else {
            kernels->evictable -= keep && !found->is_kept;
            found->is_kept |= keep;
            found->users += !keep;
            found->asked = ++kernels->clock;
            *kernel = found;
        }
    }
    pthread_mutex_unlock(&kernels->lock);
    return status;
}

void st_gpu_kernel_give(st_gpu_kernels *kernels, st_gpu_compiled *kernel) {
    pthread_mutex_lock(&kernels->lock);
    kernel->users--;
    pthread_mutex_unlock(&kernels->lock);
}

/* ---- side by side ---- */

enum { MAX_COMPILATIONS = 8 }; /* further kernels are compiled when they are taken */

typedef struct compilation {
    st_gpu_kernels *kernels;
    const st_gpu_variant *variant;
    void *thread;
    bool has_thread, has_stalled;
    st_status status;
    char message[ST_MESSAGE_BYTES];
} compilation;

static void run_compilation(void *argument) {
    ST_PLAIN_FLOATS;
    compilation *job = argument;
    st_gpu_compiled *kernel;
    job->status = st_gpu_kernel_take(job->kernels, job->variant, false, &kernel);
    st_message_copy(job->message);
    if (kernel == nullptr) return;
    job->has_stalled = !kernel->is_from_disk;
    st_gpu_kernel_give(job->kernels, kernel);
}

static uint32_t find_missing(st_gpu_kernels *kernels, const st_gpu_variant *const *variants, uint32_t count, compilation *jobs) {
    uint32_t found = 0;
    pthread_mutex_lock(&kernels->lock);
    for (uint32_t i = 0; i < count && found < MAX_COMPILATIONS; i++) {
        bool is_missing = *link_to(kernels, variants[i]) == nullptr;
        for (uint32_t j = 0; j < found; j++) is_missing &= memcmp(jobs[j].variant, variants[i], sizeof *variants[i]) != 0;
        if (is_missing) jobs[found++] = (compilation){.kernels = kernels, .variant = variants[i]};
    }
    pthread_mutex_unlock(&kernels->lock);
    return found;
}

st_status st_gpu_kernels_compile(st_gpu_kernels *kernels, const st_gpu_variant *const *variants, uint32_t count, bool *has_stalled) {
    const st_host *host = &kernels->host;
    compilation jobs[MAX_COMPILATIONS];
    const uint32_t missing = find_missing(kernels, variants, count, jobs);
    for (uint32_t i = 1; i < missing && st_host_has_large_stacks(host); i++)
        jobs[i].has_thread = host->start_thread(host->user, &jobs[i].thread, run_compilation, &jobs[i]) == 0;

    st_status status = ST_OK;
    *has_stalled = false;
    for (compilation *job = jobs; job < jobs + missing; job++) {
        if (job->has_thread)
            host->join_thread(host->user, job->thread);
        else if (status == ST_OK)
            run_compilation(job);
        if (status == ST_OK && job->status != ST_OK) status = st_message_set(job->status, job->message);
        *has_stalled |= job->has_stalled;
    }
    return status;
}
