/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* kfd.h - AMD's GPUs as Linux lists them, by amdkfd, the part of the driver that computes. Nothing is started. */
#ifndef ST_BACKENDS_SIMT_NATIVE_KFD_H
#define ST_BACKENDS_SIMT_NATIVE_KFD_H

#include <stdint.h>

/* The kernel's folder: a folder for each node, of which some are processors. */
#define ST_KFD_NODES "/sys/class/kfd/kfd/topology/nodes"

typedef struct st_kfd_gpu {
    char architecture[16]; /* such as "gfx90a" */
    char uuid[24];         /* "GPU-" and 16 digits; "" where it has none */
    int32_t units, lanes;  /* compute units; threads of a warp */
    uint32_t pci;          /* vendor << 16 | device; 0: not known */
    double bandwidth;      /* of its memory, bytes a second; 0: not known */
} st_kfd_gpu;

/* The GPUs of a folder of nodes in the order of their numbers, which is HIP's, up to `most`; *there is 0 where there is no such folder. */
int32_t st_kfd_list(const char *folder, st_kfd_gpu *gpus, int32_t most, int32_t *there);

/*
 * Leaves the GPUs that a list such as ROCR_VISIBLE_DEVICES names, in its order, and returns how many: numbers, or the beginnings of UUIDs.
 * A number that none has ends the list. NULL: all.
 */
int32_t st_kfd_choose(const char *visible, st_kfd_gpu *gpus, int32_t count);

#endif
