/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* memories.h - memory on the devices of a context, and the executions begun on it. */
#ifndef ST_ENGINE_MEMORIES_H
#define ST_ENGINE_MEMORIES_H

#include "engine/context_state.h"
#include "spiraltorch/fft.h"
#include "spiraltorch/memory.h"

/* Both keep their context, which may be destroyed before them. */
struct st_memory {
    st_context *context;
    int32_t position; /* of the device in the registry */
    void *handle;     /* the backend's */
    uint64_t bytes;
};

struct st_fence {
    st_context *context;
    int32_t position;
    void *handle;
    const st_backend_memory *calls; /* that wait for the handle, and release it */
};

/* Wraps a backend's handle, or on failure destroys it. ST_E_MEMORY. */
st_status st_memory_open(st_context *context, int32_t position, void *handle, uint64_t bytes, st_memory **memory);

/* Makes the fence of an execution that is to begin; without a handle it is one that had nothing to do. ST_E_MEMORY. */
st_status st_fence_open(st_context *context, int32_t position, st_fence **fence);

/*
 * Gives the caller the fence of an execution that has begun, or waits for it where *fence is not asked for. status: how beginning it went;
 * on failure there is no fence.
 */
st_status st_fence_hand_over(st_fence *made, st_status status, st_fence **fence);

/*
 * Checks places and strides for a resolved request on the device at a position, and fills what its backend is given;
 * output_rows 0 or width 0 asks for nothing. ST_E_ARGUMENT names the field.
 */
st_status st_memory_buffers_check(const st_context *context, int32_t position, const st_rank_request *resolved,
                                  const st_memory_buffers *buffers, st_backend_buffers *checked);

/* Checks a list of `count` numbers of 32 bits each. ST_E_ARGUMENT names it. */
st_status st_memory_list_check(const st_context *context, int32_t position, const char *name, const st_memory_place *place, int64_t count,
                               st_backend_place *checked);

/* Checks that bytes [low, high) from a place's offset lie in its memory, aligned for elements of `size` bytes. ST_E_ARGUMENT names it. */
st_status st_memory_place_check(const st_context *context, int32_t position, const char *name, const st_memory_place *place, int64_t low,
                                int64_t high, int64_t size, st_backend_place *checked);

/* st_execute_rank_on with exactly this plan. If `timer` is not NULL, the device must be a built-in GPU. */
struct st_gpu_timer;
st_status st_execute_exactly_on(st_context *context, const st_plan *plan, const st_memory_buffers *buffers, struct st_gpu_timer *timer,
                                st_fence **fence);

/* Checks a band's places; rows is at least 1. */
st_status st_band_places_check(const st_context *context, int32_t position, const st_band_request *resolved,
                               const st_band_places *places, st_backend_band *checked);

#endif
