/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * self_check.c - runs each probe once, and keeps the verdicts.
 *
 * The disk cache is the directory "self-check" of the state folder, with an empty file for each probe that has passed. Its name is a hash
 * of the library's version, the device, its driver, its compiler, its limits and the probe's number. So nothing is parsed or locked.
 * Failures are not cached. Threads that arrive together may each run a probe, which is harmless.
 */
#include "gpu/check/self_check.h"

#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>
#ifdef __APPLE__
#include <sys/utsname.h>
#endif

#include "base/fail.h"
#include "base/hash64.h"
#include "base/memory.h"
#include "base/philox.h"
#include "device/probe.h"
#include "gpu/fft/twiddle_cache.h"
#include "io/state_folder.h"
#include "spiraltorch/measure.h"

#define CACHE_DIRECTORY "self-check"

enum { NOT_FAILED, FAILING, FAILED };
enum { PLACES = 16 }; /* that a number may have in a set of passes */

void st_gpu_probe_data(uint64_t seed, void *memory, size_t bytes) {
    uint32_t words[4];
    for (size_t at = 0; at < bytes; at += sizeof words) {
        st_philox(seed, at, 0, words);
        memcpy((char *)memory + at, words, bytes - at < sizeof words ? bytes - at : sizeof words);
    }
}

/* ---- the disk cache ---- */

static st_status cache_path(const st_gpu_self *self, const st_gpu_limits *limits, uint64_t number, char path[ST_STATE_PATH_BYTES]) {
    st_device_info info = {.struct_size = sizeof info};
    char key[1024], file[64], compiler[ST_GPU_COMPILER_KEY_BYTES] = "";
    const char *system = "";
#ifdef __APPLE__ /* Metal reports no version, and is updated with the system. */
    struct utsname names;
    if (uname(&names) == 0) system = names.version;
#endif

    /* NVRTC and HIPRTC come with PyTorch, so they change while the driver stays the same. */
    const st_status status = self->calls->compiler_key != NULL ? self->calls->compiler_key(self->device, compiler) : ST_OK;
    if (status != ST_OK) return status;

    self->calls->info(self->device, &info);
    snprintf(key, sizeof key, "%d %llx|%s|%s|%s|%s|%s|%u %u %u", ST_VERSION_NUMBER, (unsigned long long)self->kernel_hash, info.backend,
             info.name, info.driver, compiler, system, limits->lanes, limits->invocations, limits->shared_bytes);
    snprintf(file, sizeof file, CACHE_DIRECTORY "/%016llx", (unsigned long long)st_hash64_of(key, strlen(key), number));
    return st_state_path(file, path);
}

/* If this fails, the next process runs the probe again. */
static void cache_pass(const char *path) {
    char directory[ST_STATE_PATH_BYTES];
    if (st_state_folder_make() != ST_OK || st_state_path(CACHE_DIRECTORY, directory) != ST_OK) return;
    (void)mkdir(directory, 0700);
    const int file = open(path, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
    if (file >= 0) close(file);
}

/* ---- verdicts ---- */

/* The number under which a probe is remembered if it could not run, so that it is neither tried again nor taken for a pass. */
static uint64_t skipped(uint64_t number) { return number ^ ST_PROBE_HASHED >> 1; }

static int has_passed(const st_gpu_checks *checks, uint64_t number) {
    for (const st_gpu_passes *set = &checks->passed; set != NULL; set = atomic_load(&set->next))
        for (uint64_t i = 0; i < PLACES; i++) {
            const uint64_t found = atomic_load(&set->numbers[(number + i) % ST_GPU_PROBES]);
            if (found == 0 || found == number + 1) return found != 0;
        }
    return 0;
}

int st_gpu_has_passed(const st_gpu_self *self, uint64_t number) { return has_passed(&self->checks, number); }

/* Returns NULL if out of memory. */
static st_gpu_passes *next_set(const st_host *host, st_gpu_passes *set) {
    st_gpu_passes *next = atomic_load(&set->next);
    if (next != NULL) return next;
    st_gpu_passes *added = st_allocate_zeroed(host, sizeof *added);
    if (added == NULL || atomic_compare_exchange_strong(&set->next, &next, added)) return added;
    st_release(host, added, sizeof *added); /* another thread was first */
    return next;
}

static void remember_pass(st_gpu_self *self, uint64_t number) {
    for (st_gpu_passes *set = &self->checks.passed; set != NULL; set = next_set(&self->host, set))
        for (uint64_t i = 0; i < PLACES; i++) {
            uint64_t found = 0;
            _Atomic uint64_t *slot = &set->numbers[(number + i) % ST_GPU_PROBES];
            if (atomic_compare_exchange_strong(slot, &found, number + 1) || found == number + 1) return;
        }
}

void st_gpu_forget_passes(st_gpu_self *self) {
    for (st_gpu_passes *set = atomic_exchange(&self->checks.passed.next, NULL), *next; set != NULL; set = next) {
        next = atomic_load(&set->next);
        st_release(&self->host, set, sizeof *set);
    }
}

st_status st_gpu_self_check_status(const st_gpu_self *self) {
    const int32_t state = atomic_load(&self->checks.failure);
    if (state == NOT_FAILED) return ST_OK;
    st_device_info info = {.struct_size = sizeof info};
    self->calls->info(self->device, &info);
    return st_fail(ST_E_DEVICE, "device %s " ST_SELF_CHECK_FAILED ": %s gave a wrong result; run 'spiraltorch check %s' for a report",
                   info.id, state == FAILED ? self->checks.fault : "a kernel", info.id);
}

st_status st_gpu_open(const st_gpu_self *self, st_gpu_opened *opened) {
    const st_status status = self->calls->open(self->device, opened);
    return status == ST_OK ? st_gpu_self_check_status(self) : status;
}

static st_status fail_device(st_gpu_self *self, const char *fault) {
    int32_t state = NOT_FAILED;
    if (atomic_compare_exchange_strong(&self->checks.failure, &state, FAILING)) {
        snprintf(self->checks.fault, sizeof self->checks.fault, "%s", fault);
        atomic_store(&self->checks.failure, FAILED);
    }
    return st_gpu_self_check_status(self);
}

static st_status run_probe(st_gpu_self *self, st_gpu_probe *probe, const void *argument, char fault[ST_PROBE_FAULT_BYTES]) {
    st_gpu_self gpu = {.host = self->host, .calls = self->calls, .device = self->device, .met = atomic_load(&self->met)};
    gpu.checks.is_probe = 1;
    pthread_mutex_init(&gpu.tables_lock, NULL);
    const int32_t was_poisoning = st_set_buffer_poisoning(1);
    const st_status status = probe(&gpu, argument, fault);
    st_set_buffer_poisoning(was_poisoning);
    atomic_fetch_or(&self->met, atomic_load(&gpu.met));
    st_gpu_tables_close(&gpu);
    pthread_mutex_destroy(&gpu.tables_lock);
    return status;
}

static st_status check_first_use(st_gpu_self *self, uint64_t number, st_gpu_probe *probe, const void *argument) {
    char path[ST_STATE_PATH_BYTES], fault[ST_PROBE_FAULT_BYTES] = "";
    st_gpu_opened opened;
    st_status status = st_gpu_open(self, &opened);
    if (status != ST_OK) return status;
    const int has_cache = cache_path(self, &opened.limits, number, path) == ST_OK;
    if (has_cache && access(path, F_OK) == 0) {
        remember_pass(self, number);
        return ST_OK;
    }
    const uint32_t met = atomic_load(&self->met);
    status = run_probe(self, probe, argument, fault);
    if (fault[0] != '\0') return fail_device(self, fault);
    const int ran_its_kernels = atomic_load(&self->met) == met;
    if (ran_its_kernels && status == ST_OK && has_cache) cache_pass(path);
    if (ran_its_kernels && status == ST_OK) remember_pass(self, number);
    if (ran_its_kernels && status == ST_E_UNSUPPORTED) remember_pass(self, skipped(number));
    return status == ST_E_UNSUPPORTED ? ST_OK : status;
}

st_status st_gpu_self_check(st_gpu_self *self, uint64_t number, st_gpu_probe *probe, const void *argument) {
    const st_gpu_checks *checks = &self->checks;
    if (!checks->is_enabled || has_passed(checks, number) || has_passed(checks, skipped(number))) return st_gpu_self_check_status(self);
    char message[ST_MESSAGE_BYTES]; /* a cache that cannot be used sets the thread's message, but is no error */
    st_message_copy(message);
    const st_status status = check_first_use(self, number, probe, argument);
    return status == ST_OK ? st_message_set(ST_OK, message) : status;
}
