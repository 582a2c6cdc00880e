/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* gpu_merges.h - random merges on a device, beside the selection of the whole rows on the CPU. Needs cmocka. */
#ifndef ST_TEST_GPU_MERGES_H
#define ST_TEST_GPU_MERGES_H

#include "spiraltorch/spiraltorch.h"

/* 50 cases, or ST_TEST_MERGES. wait, unless NULL, waits for the default stream. */
void st_check_merges(st_context *context, const char *device, void (*wait)(void));

#endif
