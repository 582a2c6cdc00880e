/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * self_check.h - guards against faulty drivers. Before a kernel, or a kind of them, first runs on a device, a small probe is compared with
 * the CPU. After one wrong result, the device refuses all work. Probes that pass are cached on disk for each driver version.
 */
#ifndef ST_GPU_SELF_CHECK_H
#define ST_GPU_SELF_CHECK_H

#include "gpu/device/gpu_run.h"
#include "gpu_plan/substitutes.h"

/* The first number of each group of probes. The numbers of selections and row kernels are hashes with the top bit set. */
enum { ST_PROBE_BAND = 0, ST_PROBE_TENSOR = 16, ST_PROBE_FFT = 256 };
#define ST_PROBE_HASHED ((uint64_t)1 << 63)

/*
 * Runs a probe on `gpu`, which shares the device but no other state, and runs no probes itself. If the result is wrong, it names the
 * kernel in `fault`, which is empty before, and returns ST_OK.
 */
typedef st_status st_gpu_probe(st_gpu_self *gpu, const void *argument, char fault[ST_PROBE_FAULT_BYTES]);

/* Returns ST_E_DEVICE if the device has failed a probe. Thread-safe, as are all functions here. */
st_status st_gpu_self_check_status(const st_gpu_self *self);

/* Opens the device, unless it has failed a probe. */
st_status st_gpu_open(const st_gpu_self *self, st_gpu_opened *opened);

/*
 * Runs a probe on the open device, unless the probe of this number has passed before. Errors: ST_E_DEVICE if this or any other probe has
 * failed, and those of the probe except ST_E_UNSUPPORTED: the caller's own kernel then either runs, or reports that itself.
 * If the probe has to fall back to other kernels, it does not count as passed, and self->met says what to avoid from then on.
 */
st_status st_gpu_self_check(st_gpu_self *self, uint64_t number, st_gpu_probe *probe, const void *argument);

/* Whether the probe of this number has run and given the right result. One that returned ST_E_UNSUPPORTED has not. */
int st_gpu_has_passed(const st_gpu_self *self, uint64_t number);

/* The findings about a device, as gpu_plan/substitutes.h defines them. */
static inline uint32_t st_gpu_findings(const st_gpu_self *self) {
    const int checks_lanes = self->checks.is_enabled && !atomic_load(&self->checks.skipped_lanes);
    return atomic_load(&self->met) | (checks_lanes ? 0U : ST_GPU_UNCHECKED_LANES);
}

/* Frees the memory of the verdicts, when the device is closed. */
void st_gpu_forget_passes(st_gpu_self *self);

/* Fills memory with random bytes. Each probe has its own seed, so that it cannot pass by what another has left in a pooled buffer. */
void st_gpu_probe_data(uint64_t seed, void *memory, size_t bytes);

typedef struct st_gpu_selection {
    const st_plan *plan;
    st_gpu_layout layout;              /* as for st_gpu_compose_some, with all output rows */
    int is_packed;                     /* likewise */
    int64_t chunk;                     /* how many rows run at a time; 0: all */
    st_gpu_program *scratch;           /* overwritten */
    const st_gpu_variant *next_kernel; /* that the call runs afterward, and that can be compiled meanwhile; or NULL */
} st_gpu_selection;

/*
 * Fits a plan's Choice to the device, and compiles and checks the kernels that it will run. Avoids *avoided, to which self->met is added.
 * If it could not try the very kernels of a lane queue, st_gpu_findings says so afterward.
 */
st_status st_gpu_fit_and_check(st_gpu_self *self, const st_gpu_opened *opened, const st_gpu_selection *selection, uint32_t *avoided,
                               st_choice *choice);

/* The self-checks for a band, and for an FFT. */
st_status st_gpu_self_check_band(st_gpu_self *self, st_dtype dtype, int two_passes);
st_status st_gpu_self_check_fft(st_gpu_self *self, const st_fft_request *request, const st_choice *choices);

#endif
