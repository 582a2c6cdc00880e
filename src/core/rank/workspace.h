/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* workspace.h - allocates the scratch memory of a selection. */
#ifndef ST_RANK_WORKSPACE_H
#define ST_RANK_WORKSPACE_H

#include "base/memory.h"
#include "rank/request.h"

/*
 * Like st_allocate, for a resolved request and bytes > 0. A narrow window usually touches only a few pages of each thread's scratch, which
 * is sized for the worst case. If only the sum over many threads is large, huge pages are not requested: with 64 threads, clearing them
 * takes longer than the selection on one.
 */
static inline void *st_allocate_workspace(const st_host *host, const st_rank_request *resolved, size_t bytes) {
    enum { HUGE_PAGE = 2 << 20, MAX_NARROW_WINDOW = 2048 };
    const int is_sparse = st_request_width(resolved) <= MAX_NARROW_WINDOW && (int64_t)(bytes / HUGE_PAGE) < resolved->threads;
    return is_sparse ? host->reallocate(host->user, NULL, 0, bytes) : st_allocate(host, bytes);
}

#endif
