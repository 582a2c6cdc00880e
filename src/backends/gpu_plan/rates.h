/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* rates.h - how fast each architecture of GPUs is, and what a dispatch therefore costs. */
#ifndef ST_GPU_PLAN_RATES_H
#define ST_GPU_PLAN_RATES_H

#include "spiraltorch/device.h"

typedef struct st_gpu_rates {
    int32_t backend;
    int64_t architecture; /* the first that the row is for, as in st_device_caps */
    const char *source;   /* begins with "measured", "simulated" or "assumed" */
    double bandwidth;     /* in bytes per second, for a device whose caps do not say */
    double launch_ns, barrier_ns;
    double thread_ns;           /* between the instructions of a lone thread, stalls included */
    double instructions_per_ns; /* of a full compute unit */
    double unit_shares;         /* of the bandwidth, that a unit gets while others are idle */
    double merge_ns;            /* for entries to pass through scratch to a dispatch that waits for each load */
    double cached_time;         /* of a read from the L2 cache, over that from memory */
    double multiply_adds_per_byte;
    double in_turn_ns, in_turn_with_barriers_ns; /* of an instruction, where one core runs a workgroup's threads in turn */
} st_gpu_rates;

/* The row of the newest architecture of the backend that is not newer than the device's, or else its first row. */
const st_gpu_rates *st_gpu_rates_of(const st_device_caps *caps);

/* Bytes that a device reads in a second: what the caps say, or else its rates. */
double st_gpu_bandwidth(const st_device_caps *caps);

/* The most shared memory that a workgroup can have if it is dynamic (st_gpu_variant.shared_bytes). */
int64_t st_gpu_max_shared_bytes(const st_device_caps *caps);

/* The work of a dispatch. */
typedef struct st_gpu_effort {
    double groups, threads;        /* workgroups, and the threads of each */
    double instructions, barriers; /* of one workgroup; an instruction counts once for each thread that it occupies */
    double bytes;                  /* that all workgroups load and store */
    bool is_straight;              /* it has no loops or dependent loads, so a thread issues twice as fast */
} st_gpu_effort;

/* The nanoseconds of a dispatch, with its launch. */
double st_gpu_effort_ns(const st_device_caps *caps, const st_gpu_effort *effort);

#endif
