/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * kernel_family.h - the kernels that a service will need next: those of the default plans for the same kind of selection, with other
 * numbers of rows, columns and ranks, as far as these plans stay in one family of methods. It asks the composer, and needs no device.
 */
#ifndef ST_GPU_KERNEL_FAMILY_H
#define ST_GPU_KERNEL_FAMILY_H

#include <stdatomic.h>

#include "gpu/device/gpu_calls.h"

enum { ST_GPU_FAMILY_KERNELS = 64 };

/* A selection that stands for its family. It points to nothing, so it may be copied and kept. */
struct st_gpu_family {
    st_plan plan;
    st_gpu_opened opened;
    st_gpu_layout layout; /* without its pointers */
    st_gpu_row_quantiles quantiles;
    bool counts_nan;     /* it has `quantiles` */
    bool has_self_check; /* whose probes for long rows have kernels of their own */
};

/* Returns false if the plan's fitted Choice is not the default, as after tuning or by a rule. Other shapes then say little about it. */
bool st_gpu_family_of(const st_plan *plan, const st_gpu_opened *opened, const st_gpu_layout *layout, bool has_self_check,
                      st_gpu_family *family);

/* Lists a family's kernels, those of the most similar shapes first, and returns how many. It ends early once *is_canceled is set. */
int32_t st_gpu_family_kernels(const st_gpu_family *family, const atomic_bool *is_canceled, st_gpu_variant kernels[ST_GPU_FAMILY_KERNELS]);

#endif
