/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* dirty_host.h - an allocator that exposes reads of uninitialized memory and writes beyond a block, without a sanitizer. */
#ifndef ST_TEST_DIRTY_HOST_H
#define ST_TEST_DIRTY_HOST_H

#include "spiraltorch/host.h"

/* New memory has no zero byte. Releasing a block aborts if the bytes next to it have changed, or if its size is wrong. */
extern const st_host st_dirty_host;

#endif
