/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* fft_probe.c - the self-check of FFTs. It transforms an impulse plus a tone, whose spectrum has a closed form. */
#include <math.h>
#include <stdio.h>

#include "base/fail.h"
#include "base/memory.h"
#include "gpu/check/self_check.h"
#include "gpu/fft/fft_program.h"
#include "gpu/fft/fft_workgroup.h"
#include "spectral/fft_request.h"

enum { POWER_OF_TWO = 512, SMALL_FACTORS = 420, PRIME = 211 };

static const double TAU = 6.283185307179586;

typedef struct fft_probe {
    int64_t length;
    int is_real;
    const st_choice *choice;
} fft_probe;

/* A real signal has the cosine alone, which puts half of the tone into the half spectrum. */
static st_status probe_fft(st_gpu_self *gpu, const void *argument, char fault[ST_PROBE_FAULT_BYTES]) {
    const fft_probe *probe = argument;
    const int64_t length = probe->length, impulse = 37 + probe->choice->mk, tone = 101;
    const size_t bytes = (size_t)length * 4 * sizeof(float);
    float *signal = st_allocate_zeroed(&gpu->host, bytes);
    if (signal == NULL) return st_fail(ST_E_MEMORY, "no memory for a self-check");
    float *spectrum = signal + 2 * length;
    for (int64_t i = 0; i < length; i++) {
        const double angle = TAU * (double)(tone * i) / (double)length;
        signal[probe->is_real ? i : 2 * i] = (float)(cos(angle) / (double)length + (i == impulse));
        if (!probe->is_real) signal[2 * i + 1] = (float)(sin(angle) / (double)length);
    }
    st_fft_request given, request;
    int64_t lines;
    st_fft_request_init(&given, probe->is_real ? ST_FFT_REAL : ST_FFT_COMPLEX, ST_F32, 1, &length);
    st_status status = st_fft_request_check(&given, &request, &lines);
    if (status == ST_OK) status = st_gpu_transform(gpu, &request, probe->choice, signal, spectrum);
    const double amplitude = probe->is_real ? 0.5 : 1;
    for (int64_t i = 0; status == ST_OK && i < request.output.extents[0]; i++) {
        const double angle = -TAU * (double)(impulse * i) / (double)length;
        if (!(fabs(spectrum[2 * i] - cos(angle) - amplitude * (i == tone)) + fabs(spectrum[2 * i + 1] - sin(angle)) < 1e-3))
            snprintf(fault, ST_PROBE_FAULT_BYTES, "the FFT kernel for length %lld", (long long)length);
    }
    st_release(&gpu->host, signal, bytes);
    return status;
}

/* A short complex length that takes the same kernels as a line: mixed radix, Bluestein's or a power of two, in one pass or several. */
static int64_t similar_length(const st_gpu_line *line, uint32_t max_pass_levels) {
    if (line->by_factors) return SMALL_FACTORS;
    int64_t power = POWER_OF_TWO;
    while (line->levels > line->pass_levels && power <= (int64_t)1 << max_pass_levels) power *= 2;
    return st_gpu_is_chirp(line) ? PRIME * (power / POWER_OF_TWO) : power;
}

st_status st_gpu_self_check_fft(st_gpu_self *self, const st_fft_request *request, const st_choice *choices) {
    st_gpu_opened opened;
    st_gpu_transform_shape shape;
    st_status status = st_gpu_open(self, &opened);
    if (status != ST_OK || !self->checks.is_enabled) return status;
    status = st_gpu_transform_shape_of(request, choices, &opened.limits, &shape);
    for (uint32_t i = 0; status == ST_OK && i < shape.count; i++) {
        const st_gpu_line *line = &shape.lines[i];
        const int64_t length = similar_length(line, st_gpu_team_of(&choices[i], &opened.limits).levels);
        const fft_probe probe = {length << line->is_halved, (int)line->is_halved, &choices[i]};
        const uint32_t uses_lanes = choices[i].mk == ST_MK_WARP && !(atomic_load(&self->met) & ST_GPU_FLAG_LANES);
        const uint32_t variant = 4 * line->is_halved + (choices[i].radix == 2 ? 2u : 0u) + uses_lanes;
        status = st_gpu_self_check(self, ST_PROBE_FFT + 8 * (uint64_t)probe.length + variant, probe_fft, &probe);
    }
    return status;
}
