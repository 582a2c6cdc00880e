/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* kernel_names.h - tells GPU kernels apart by their names, since each is private to the file that launches it. */
#ifndef ST_TEST_KERNEL_NAMES_H
#define ST_TEST_KERNEL_NAMES_H

#include "gpu_plan/methods/filter_sizes.h"

/* Whether a variant's kernel has one of the names, which spaces separate. */
static inline bool st_is_kernel(const st_gpu_variant *variant, const char *names) {
    const char *name = variant->kernel->name;
    for (const char *at = names; (at = strstr(at, name)) != NULL; at++)
        if ((at == names || at[-1] == ' ') && (at[strlen(name)] == '\0' || at[strlen(name)] == ' ')) return true;
    return false;
}

/* st_gpu_write, for a test that wants only the status and the length. */
static inline st_status st_gpu_source(const st_gpu_variant *variant, char *text, size_t capacity, size_t *length) {
    const st_gpu_text written = st_gpu_write(variant, text, capacity);
    *length = written.length;
    return written.status;
}

/* Whether the method of this name runs a Choice on a WebGPU device with subgroups. */
static inline bool st_runs_method(const st_rank_request *request, const st_choice *choice, const char *name) {
    const st_device_caps caps = st_caps_wgpu(32, 1, 1024);
    return strcmp(st_gpu_method_of(&(st_gpu_call){.request = request, .choice = choice, .caps = &caps})->name, name) == 0;
}

#endif
