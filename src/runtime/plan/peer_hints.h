/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * peer_hints.h - planner hints from other machines' measurements. One thread occasionally publishes a new list, and planners read the
 * current one without locking. A replaced list is freed once there are no readers.
 */
#ifndef ST_PLAN_PEER_HINTS_H
#define ST_PLAN_PEER_HINTS_H

#include <stdatomic.h>

#include "spiraltorch/choice.h"
#include "spiraltorch/host.h"
#include "spiraltorch/rank.h"
#include "spiraltorch/status.h"

/* A hint (a "wish" in these names): a Choice that won on other machines, which the planner favors in its bucket. */
typedef struct st_shared_wish {
    int32_t position;                               /* of the device */
    int32_t kind, bytes, threads, rows, cols, kept; /* as in st_tally */
    st_choice choice;
    double weight; /* applies only if the whole Choice matches */
} st_shared_wish;

enum { ST_MAX_PEER_HINTS = 512 };

typedef struct st_hint_list st_hint_list;

/* The published list of hints. Initialize it to zero. */
typedef struct st_wish_board {
    st_hint_list *_Atomic list;
    _Atomic int32_t readers;
    _Atomic uint32_t edition; /* changes with each list, which invalidates earlier plans */
    st_hint_list *old;        /* private to the writer */
} st_wish_board;

/* Publishes a copy of a list, unless its Choices are unchanged. Only one thread may publish. Errors: ST_E_MEMORY. */
st_status st_wish_board_put(st_wish_board *board, const st_host *host, const st_shared_wish *hints, int32_t count);

/* Returns the current list. Only for the publishing thread. */
const st_shared_wish *st_wish_board_present(const st_wish_board *board, int32_t *count);

/* Finds the hint for a resolved request on the device at `position`. Returns 0 if there is none. Thread-safe and non-blocking. */
int st_wish_board_find(st_wish_board *board, int32_t position, const st_rank_request *resolved, int has_lengths, st_shared_wish *hint);

/* Frees all lists. There must be no readers. */
void st_wish_board_clear(st_wish_board *board, const st_host *host);

#endif
