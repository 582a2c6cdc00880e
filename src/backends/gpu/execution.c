/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* execution.c - creates, records, submits and polls GPU executions, and retries those that can recover. */
#define _GNU_SOURCE /* clock.h under -std=c17 */
#include "gpu/execution.h"

#include <string.h>

#include "base/clock.h"
#include "base/fail.h"
#include "base/fork_detection.h"
#include "base/memory.h"
#include "gpu/fit.h"
#include "gpu/self_check.h"

/* Flags of a state that no device has written yet. */
#define NOT_RUN UINT32_MAX

static void give(st_gpu_self *self, st_gpu_buffer **buffer) {
    self->calls->give(self->device, *buffer);
    *buffer = NULL;
}

/* What the commands alone need goes back to the pool: when they are on the queue, or, recorded, when they are done. */
static void give_commands_buffers(st_gpu_self *self, st_gpu_execution *execution) {
    while (execution->pieces != NULL) {
        st_gpu_piece *piece = execution->pieces;
        give(self, &piece->scratch);
        give(self, &piece->numbers);
        execution->pieces = piece->next;
        st_release(&self->host, piece, sizeof *piece);
    }
    execution->scratch = NULL;
    st_gpu_tables_drop(self, execution->tables);
    execution->tables = NULL;
    give(self, &execution->lists);
    give(self, &execution->state);
}

static void drop_memories(st_gpu_self *self, st_gpu_execution *execution) {
    for (int i = 0; i < ST_GPU_PLACES; i++) {
        if (execution->held[i] != NULL) st_gpu_memory_drop(self, execution->held[i]);
        execution->held[i] = NULL;
    }
}

static void free_execution(st_gpu_self *self, st_gpu_execution *execution) {
    give_commands_buffers(self, execution);
    give(self, &execution->readback);
    drop_memories(self, execution);
    pthread_mutex_destroy(&execution->lock);
    st_release(&self->host, execution, execution->bytes);
}

st_status st_gpu_execution_make(st_gpu_self *self, size_t bytes, const st_backend_place *const *places, int count,
                                st_gpu_execution **made) {
    st_gpu_execution *execution = st_allocate_zeroed(&self->host, bytes);
    if (execution == NULL) return st_fail(ST_E_MEMORY, "no memory for an execution");
    if (pthread_mutex_init(&execution->lock, NULL) != 0) {
        st_release(&self->host, execution, bytes);
        return st_fail(ST_E_MEMORY, "no memory for an execution's lock");
    }
    execution->bytes = bytes;
    execution->forks = st_forks();
    for (int i = 0; i < count; i++) {
        execution->held[i] = places[i]->memory;
        if (execution->held[i] != NULL) st_gpu_memory_hold(execution->held[i]);
    }
    *made = execution;
    return ST_OK;
}

static st_status record_state(st_gpu_self *self, const st_gpu_execution *execution, void *commands) {
    const st_gpu_span state = {execution->state->handle, 0, ST_GPU_STATE_WORDS * 4};
    return self->calls->copy(self->device, commands, "state", &state, execution->readback->handle, 0);
}

st_status st_gpu_execution_add(st_gpu_self *self, st_gpu_execution *execution, const st_gpu_program *program, st_gpu_bindings *bindings,
                               void *commands) {
    st_gpu_piece *piece = st_allocate_zeroed(&self->host, sizeof *piece);
    if (piece == NULL) return st_fail(ST_E_MEMORY, "no memory for an execution");
    piece->next = execution->pieces;
    execution->pieces = piece;
    /* Programs run one after the other: what one worked in serves the next. */
    if (program->scratch_bytes > 0 && (execution->scratch == NULL || execution->scratch->bytes < program->scratch_bytes)) {
        const st_status status = self->calls->take(self->device, ST_GPU_USE_STORAGE, program->scratch_bytes, &piece->scratch);
        if (status != ST_OK) return status;
        execution->scratch = piece->scratch;
    }
    if (program->scratch_bytes > 0) bindings->span[ST_GPU_SCRATCH] = (st_gpu_span){execution->scratch->handle, 0, program->scratch_bytes};
    return self->calls->record(self->device, program, bindings, commands, &piece->numbers);
}

/* Marks the readback as never written; an empty submission sends the mark on its way, before the caller's commands. */
static st_status mark_not_run(st_gpu_self *self, const st_gpu_execution *execution) {
    static const uint32_t not_run[ST_GPU_STATE_WORDS] = {NOT_RUN};
    void *commands;
    st_status status = self->calls->upload(self->device, execution->readback->handle, 0, not_run, sizeof not_run);
    if (status == ST_OK) status = self->calls->begin(self->device, &commands);
    return status == ST_OK ? self->calls->submit(self->device, commands, "recording", NULL) : status;
}

/* What a caller's commands write is never mapped: these might be submitted at that moment, and that would end the process. */
static st_status take_state(st_gpu_self *self, st_gpu_execution *execution) {
    const int32_t use = execution->recorded ? ST_GPU_USE_STORAGE : ST_GPU_USE_READBACK;
    st_status status = st_gpu_state_take(self, &execution->state);
    if (status == ST_OK) status = self->calls->take(self->device, use, ST_GPU_STATE_WORDS * 4, &execution->readback);
    return status == ST_OK && execution->recorded ? mark_not_run(self, execution) : status;
}

/* Appends the whole work to the commands, and how its state comes back. */
static st_status record(st_gpu_self *self, const st_gpu_opened *opened, st_gpu_execution *execution, void *commands) {
    st_status status = take_state(self, execution);
    if (status == ST_OK) status = execution->record(self, opened, execution, commands);
    return status == ST_OK ? record_state(self, execution, commands) : status;
}

static st_status record_and_submit(st_gpu_self *self, const st_gpu_opened *opened, st_gpu_execution *execution) {
    void *commands;
    st_status status = self->calls->begin(self->device, &commands);
    if (status != ST_OK) return status;
    status = record(self, opened, execution, commands);
    status = st_gpu_submit_or_drop(self->calls, self->device, commands, status, "a run", &execution->ticket);
    if (status == ST_OK) give_commands_buffers(self, execution);
    return status;
}

st_status st_gpu_execution_begin(st_gpu_self *self, const st_gpu_opened *opened, st_gpu_execution *execution, void *commands,
                                 void **fence) {
    execution->recorded = commands != NULL;
    execution->timeout = opened->timeout;
    const st_status status = commands != NULL ? record(self, opened, execution, commands) : record_and_submit(self, opened, execution);
    if (status == ST_OK)
        *fence = execution;
    else
        free_execution(self, execution);
    return status;
}

static st_status read_state(st_gpu_self *self, const st_gpu_execution *execution, uint32_t state[ST_GPU_STATE_WORDS]) {
    const void *back;
    if (execution->recorded) return self->calls->download(self->device, execution->readback->handle, 0, state, ST_GPU_STATE_WORDS * 4);
    const st_status status = self->calls->map(self->device, execution->readback, ST_GPU_STATE_WORDS * 4, &back);
    if (status != ST_OK) return status;
    memcpy(state, back, ST_GPU_STATE_WORDS * 4);
    self->calls->unmap(self->device, execution->readback);
    return ST_OK;
}

static st_status end(st_gpu_self *self, st_gpu_execution *execution, st_status status) {
    execution->ended = 1;
    execution->status = status;
    if (status != ST_OK) st_message_copy(execution->message);
    if (!execution->recorded) drop_memories(self, execution);
    return status;
}

/* Once more, without what was met. */
static st_status run_again(st_gpu_self *self, st_gpu_execution *execution) {
    st_gpu_opened opened;
    give(self, &execution->readback);
    st_status status = st_gpu_open(self, &opened);
    if (status == ST_OK && execution->check_fallback != NULL) status = execution->check_fallback(self, &opened, execution);
    return status == ST_OK ? record_and_submit(self, &opened, execution) : status;
}

/* The ticket's commands have ended. */
static st_status judge(st_gpu_self *self, st_gpu_execution *execution) {
    uint32_t state[ST_GPU_STATE_WORDS];
    st_status status = read_state(self, execution, state);
    if (status != ST_OK) return end(self, execution, status);
    if (execution->recorded && state[ST_GPU_STATE_FLAGS] == NOT_RUN) {
        execution->marked = 0;
        return st_fail(ST_E_STATE, "the recorded commands were not submitted yet");
    }
    const uint32_t flags = state[ST_GPU_STATE_FLAGS], met = flags & ~execution->avoided;
    atomic_fetch_or(&self->met, met);
    if (flags != 0 && met == 0) return end(self, execution, st_gpu_cut_loop());
    if (met != 0 && execution->recorded)
        return end(self, execution, st_fail(ST_E_UNSUPPORTED, "the device does not run kernels as it reported; record the plan again"));
    if (met != 0) {
        status = run_again(self, execution);
        return status == ST_OK ? ST_OK : end(self, execution, status);
    }
    if (execution->finds_nan && state[ST_GPU_STATE_NAN_ROW] != UINT32_MAX)
        status = st_fail(ST_E_NAN, "row %u, column %u is NaN, and the NaN policy is error", state[ST_GPU_STATE_NAN_ROW],
                         state[ST_GPU_STATE_NAN_COLUMN]);
    return end(self, execution, status);
}

/* Ends the execution, or runs it again, or finds that the time is over, or that nothing was submitted: *over is 0 then. */
static st_status wait_once(st_gpu_self *self, st_gpu_execution *execution, double seconds, int *over) {
    st_status status = ST_OK;
    if (execution->recorded && !execution->marked) {
        if ((status = self->calls->mark(self->device, &execution->ticket)) != ST_OK) return end(self, execution, status);
        execution->marked = 1;
    }
    if (seconds >= execution->timeout) {
        status = self->calls->finish(self->device, execution->ticket, "a run");
        *over = status == ST_OK;
    } else {
        status = self->calls->wait(self->device, execution->ticket, seconds, over);
    }
    if (status != ST_OK) return end(self, execution, status);
    return *over ? judge(self, execution) : ST_OK;
}

/* What runs again is waited for in the time that is left. */
static st_status wait_again(st_gpu_self *self, st_gpu_execution *execution, uint64_t timeout_ns) {
    const double seconds = (double)timeout_ns * 1e-9;
    const int64_t start = st_clock_ns();
    double left = seconds;
    for (;;) {
        int over = 0;
        const st_status status = wait_once(self, execution, left > 0 ? left : 0, &over);
        if (status != ST_OK || !over || execution->ended) return status;
        left = seconds - (double)(st_clock_ns() - start) * 1e-9;
    }
}

st_status st_gpu_execution_wait(void *argument, void *fence, uint64_t timeout_ns, int32_t *done) {
    st_gpu_execution *execution = fence;
    const st_gpu_self *self = argument;
    if (execution->forks != st_forks()) { /* begun by a parent of this process, and so may be whoever has the lock */
        *done = 1;
        return self->calls->check(self->device);
    }
    pthread_mutex_lock(&execution->lock);
    st_status status = execution->status;
    if (!execution->ended)
        status = wait_again(argument, execution, timeout_ns);
    else if (status != ST_OK)
        st_message_set(status, execution->message);
    *done = execution->ended;
    pthread_mutex_unlock(&execution->lock);
    return status;
}

void st_gpu_execution_release(void *self, void *fence) { free_execution(self, fence); }
