/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* execution.c - creates, records, submits and polls GPU executions, and retries those that can recover. */
#define _GNU_SOURCE /* clock.h */
#include "gpu/device/execution.h"

#include <string.h>

#include "base/clock.h"
#include "base/fail.h"
#include "base/fork_detection.h"
#include "base/memory.h"
#include "gpu/check/self_check.h"
#include "gpu/select/fit.h"

/* A value for the flags word of the state that no kernel writes. While it is there, the commands have not run. */
#define NOT_RUN UINT32_MAX

static void give(st_gpu_self *self, st_gpu_buffer **buffer) {
    self->calls->give(self->device, *buffer);
    *buffer = NULL;
}

/*
 * Releases the buffers and tables that only the GPU commands use. This is safe once the commands are submitted or, if the caller submits
 * them, once they have finished.
 */
static void release_command_buffers(st_gpu_self *self, st_gpu_execution *execution) {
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
    release_command_buffers(self, execution);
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
    /* Programs run sequentially, so the previous program's scratch buffer is reused if it is large enough. */
    if (program->scratch_bytes > 0 && (execution->scratch == NULL || execution->scratch->bytes < program->scratch_bytes)) {
        const st_status status = self->calls->take(self->device, ST_GPU_USE_STORAGE, program->scratch_bytes, &piece->scratch);
        if (status != ST_OK) return status;
        execution->scratch = piece->scratch;
    }
    if (program->scratch_bytes > 0) bindings->span[ST_GPU_SCRATCH] = (st_gpu_span){execution->scratch->handle, 0, program->scratch_bytes};
    return st_gpu_record(self->calls, self->device, program, bindings, commands, &piece->numbers);
}

/* Writes NOT_RUN to the readback buffer. An empty submission flushes that write, so it precedes the caller's commands. */
static st_status mark_not_run(st_gpu_self *self, const st_gpu_execution *execution) {
    static const uint32_t not_run[ST_GPU_STATE_WORDS] = {NOT_RUN};
    void *commands;
    st_status status = self->calls->upload(self->device, execution->readback->handle, 0, not_run, sizeof not_run);
    if (status == ST_OK) status = self->calls->begin(self->device, &commands);
    return status == ST_OK ? self->calls->submit(self->device, commands, "recording", NULL) : status;
}

/*
 * Takes the state buffer and its readback buffer from the pool. If the caller submits the commands, the readback is a storage buffer, which
 * is never mapped: the caller may submit at any time, and submitting commands that use a mapped buffer would abort the process.
 */
static st_status take_state(st_gpu_self *self, st_gpu_execution *execution) {
    const int32_t use = execution->recorded ? ST_GPU_USE_STORAGE : ST_GPU_USE_READBACK;
    st_status status = st_gpu_state_take(self, &execution->state);
    if (status == ST_OK) status = self->calls->take(self->device, use, ST_GPU_STATE_WORDS * 4, &execution->readback);
    return status == ST_OK && execution->recorded ? mark_not_run(self, execution) : status;
}

/* Records all programs of the execution, followed by a copy of the state buffer to the readback buffer. */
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
    if (status == ST_OK) release_command_buffers(self, execution);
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

/* Records and submits the execution again, avoiding the device features that the last run found to be unreliable. */
static st_status run_again(st_gpu_self *self, st_gpu_execution *execution) {
    st_gpu_opened opened;
    give(self, &execution->readback);
    st_status status = st_gpu_open(self, &opened);
    if (status == ST_OK && execution->check_fallback != NULL) status = execution->check_fallback(self, &opened, execution);
    return status == ST_OK ? record_and_submit(self, &opened, execution) : status;
}

/* Reads the state after the commands have finished, and ends or retries the execution accordingly. */
static st_status end_or_retry(st_gpu_self *self, st_gpu_execution *execution) {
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

/*
 * Waits up to `seconds` for the submitted commands. If they finish, sets *over to 1 and ends or retries the execution; on a timeout, *over
 * is 0. Returns ST_E_STATE, without ending the execution, if the caller has not submitted its recorded commands yet.
 */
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
    return *over ? end_or_retry(self, execution) : ST_OK;
}

/* Waits until the execution ends or the timeout expires. A retry gets only the remainder of the timeout. */
static st_status wait_until_ended(st_gpu_self *self, st_gpu_execution *execution, uint64_t timeout_ns) {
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
    /* After a fork, the lock may be held by a thread that exists only in the parent, so the child must not take it. */
    if (execution->forks != st_forks()) {
        *done = 1;
        return self->calls->check(self->device);
    }
    pthread_mutex_lock(&execution->lock);
    st_status status = execution->status;
    if (!execution->ended)
        status = wait_until_ended(argument, execution, timeout_ns);
    else if (status != ST_OK)
        st_message_set(status, execution->message);
    *done = execution->ended;
    pthread_mutex_unlock(&execution->lock);
    return status;
}

void st_gpu_execution_release(void *self, void *fence) { free_execution(self, fence); }
