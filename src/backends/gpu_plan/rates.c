/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* rates.c - the table of rates, and the price of a dispatch by its instructions, barriers and bytes. */
#include "gpu_plan/rates.h"

#include <math.h>
#include <stddef.h>

#include "device/caps.h"

/* From docs/benchmarks/gpu-simulated.md. A unit needs several hundred resident threads to be busy, and a lone warp is 17 times as slow. */
#define V100                                                                                                                               \
    .launch_ns = 5000, .barrier_ns = 200, .thread_ns = 6, .instructions_per_ns = 90, .unit_shares = 1.5, .merge_ns = 4000,                 \
    .cached_time = 0.6, .multiply_adds_per_byte = 16

/* A backend's rows are in the order of their architectures. The first row is for software drivers. */
static const st_gpu_rates table[] = {
    {0, 0, "measured on lavapipe", .bandwidth = 1e9, .in_turn_ns = 0.25, .in_turn_with_barriers_ns = 1, V100},
    {ST_BACKEND_WGPU, 0, "assumed: a V100's, with a mid-range bandwidth", .bandwidth = 250e9, V100},
    {ST_BACKEND_CUDA, 70, "simulated: a V100 in GPGPU-Sim", .bandwidth = 900e9, V100},
    {ST_BACKEND_HIP, 0, "assumed: a V100's", .bandwidth = 900e9, V100},
    {ST_BACKEND_MPS, 0, "assumed: a V100's, with a mid-range bandwidth", .bandwidth = 200e9, V100},
};

const st_gpu_rates *st_gpu_rates_of(const st_device_caps *caps) {
    if (st_caps_takes_turns(caps)) return &table[0];
    const st_gpu_rates *found = &table[1];
    for (const st_gpu_rates *row = found; row < table + sizeof table / sizeof *table; row++)
        if (row->backend == caps->backend && (found->backend != row->backend || row->architecture <= caps->architecture)) found = row;
    return found;
}

double st_gpu_bandwidth(const st_device_caps *caps) { return caps->bandwidth > 0 ? caps->bandwidth : st_gpu_rates_of(caps)->bandwidth; }

/* NVML does not report this limit, so it comes from the CUDA Programming Guide, "Compute Capabilities". */
int64_t st_gpu_max_shared_bytes(const st_device_caps *caps) {
    if (caps->backend != ST_BACKEND_CUDA || caps->architecture < 70) return st_caps_shared_budget(caps);
    if (caps->architecture >= 90 && caps->architecture < 120) return 227 << 10;
    if (caps->architecture == 80 || caps->architecture == 87) return 163 << 10;
    if (caps->architecture == 75) return 64 << 10;
    return caps->architecture < 80 ? 96 << 10 : 99 << 10;
}

/* The time of two things that overlap in part. */
static double overlapped(double a, double b) { return sqrt(a * a + b * b); }

double st_gpu_effort_ns(const st_device_caps *caps, const st_gpu_effort *effort) {
    const st_gpu_rates *rates = st_gpu_rates_of(caps);
    const double groups_per_unit = fmax(effort->groups / st_caps_units(caps), 1);
    const double in_turn_ns = effort->barriers > 0 ? rates->in_turn_with_barriers_ns : rates->in_turn_ns;
    if (in_turn_ns > 0) return rates->launch_ns + groups_per_unit * (effort->instructions * in_turn_ns);

    const double thread_ns = effort->instructions / effort->threads * rates->thread_ns / (effort->is_straight ? 2 : 1);
    const double issue_ns = overlapped(thread_ns, groups_per_unit * effort->instructions / rates->instructions_per_ns);
    const double reach = fmin(effort->groups / st_caps_units(caps) * rates->unit_shares, 1);
    const double memory_ns = effort->bytes / (st_gpu_bandwidth(caps) * reach) * 1e9;
    /* Other workgroups run during a barrier, except during those of the last one. */
    return rates->launch_ns + overlapped(issue_ns, memory_ns) + effort->barriers * rates->barrier_ns;
}
