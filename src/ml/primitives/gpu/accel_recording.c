/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* accel_recording.c - records dispatches, and queues them again. See accel_recording.h. */
#include "primitives/gpu/accel_recording.h"

#include <string.h>

#include "base/fork_detection.h"
#include "base/fp_env.h"
#include "base/memory.h"
#include "base/struct_size.h"
#include "primitives/gpu/accel_job.h"
#include "tuner/hash_bytes.h"

typedef struct step {
    st_launch launch;
    st_accel_parameters parameters; /* without the number of its check */
    double work;
    st_fault checks_for;
    uint32_t flags;        /* ST_JOB_*; 0 for a selection or an FFT */
    st_gpu_tables *tables; /* a reference, or NULL */
} step;

enum { OWN, OLDER, CONSTANT };

typedef struct pin {
    st_accel_buffer *buffer;
    int kind, is_written;
} pin;

struct st_recording {
    st_accelerator *device;
    uint64_t number, hash;
    const char *obstacle; /* why it cannot be replayed, or NULL */
    int is_complete, has_dropout, checks_for[ST_FAULT_DRIVER];
    uint32_t hazards; /* of all steps */
    step *steps;
    pin *pins;
    size_t step_count, step_bytes, pin_count, pin_bytes;
    st_gpu_buffer *uniforms; /* the parameters of all steps, for their bindings */
    st_accel_buffer *idle[ST_SIZE_CLASSES];
};

static _Thread_local st_recording *current;
static const char NO_MEMORY[] = "there is no memory to record it";

int st_accel_is_recording(void) { return current != NULL; }

void st_accel_spoil_recording(const char *obstacle) {
    if (current != NULL && current->obstacle == NULL) current->obstacle = obstacle;
}

/* A self-check has an accelerator of its own on the same GPU. */
st_recording *st_recording_on(const st_accelerator *device) {
    if (current == NULL || current->device == device) return current;
    if (current->device->gpu != device->gpu) st_accel_spoil_recording("it uses a second GPU");
    return NULL;
}

/* ---- buffers ---- */

/* Returns NULL if memory runs out. If threads take turns at a buffer, it is pinned more than once, which does no harm. */
static pin *pin_buffer(st_recording *recording, st_accel_buffer *buffer, int kind) {
    if (buffer->pinned_by == recording->number) return &recording->pins[buffer->pin];
    void *pins = recording->pins;
    if (st_grow(&recording->device->host, &pins, &recording->pin_bytes, (recording->pin_count + 1) * sizeof(pin)) != ST_OK) {
        recording->obstacle = NO_MEMORY;
        return NULL;
    }
    recording->pins = pins;
    buffer->pins++;
    buffer->pinned_by = recording->number;
    buffer->pin = recording->pin_count++;
    recording->pins[buffer->pin] = (pin){.buffer = buffer, .kind = kind};
    return &recording->pins[buffer->pin];
}

static void note_use(st_recording *recording, st_accel_buffer *buffer, int writes) {
    pin *found = pin_buffer(recording, buffer, buffer->taken_by == recording->number ? OWN : OLDER);
    if (found == NULL) return;
    const uintptr_t address = (uintptr_t)buffer;
    found->is_written |= writes;
    if (found->kind == OLDER) recording->hash = st_hash_bytes(recording->hash, &address, sizeof address);
}

st_accel_buffer **st_recording_idle(st_recording *recording, int32_t size_class) { return &recording->idle[size_class]; }

void st_recording_adopt(st_recording *recording, st_accel_buffer *buffer) {
    if (pin_buffer(recording, buffer, OWN) != NULL) buffer->taken_by = recording->number;
}

st_recording *st_recording_that_owns(const st_accel_buffer *buffer) {
    return current != NULL && buffer->taken_by == current->number ? current : NULL;
}

st_status st_recording_take_constant(st_recording *recording, st_dtype dtype, int64_t count, const void *host, st_accel_buffer **buffer) {
    current = NULL; /* a buffer of its own may be overwritten by earlier steps */
    const st_status status = st_accel_pool_take(recording->device, dtype, count, 1, buffer);
    current = recording;
    if (status != ST_OK) return status;
    recording->hash = st_hash_bytes(recording->hash, host, (size_t)(count * st_tensor_dtype_size(dtype)));
    const int is_pinned = pin_buffer(recording, *buffer, CONSTANT) != NULL;
    st_accel_pool_give(recording->device, *buffer); /* the pin keeps it */
    return is_pinned ? ST_OK : st_fail(ST_E_MEMORY, "no memory to record an upload");
}

/* ---- steps ---- */

static step *add_step(st_recording *recording) {
    void *steps = recording->steps;
    if (recording->obstacle != NULL) return NULL;
    if (st_grow(&recording->device->host, &steps, &recording->step_bytes, (recording->step_count + 1) * sizeof(step)) != ST_OK) {
        recording->obstacle = NO_MEMORY;
        return NULL;
    }
    recording->steps = steps;
    return memset(&recording->steps[recording->step_count++], 0, sizeof(step));
}

void st_recording_add_launch(st_recording *recording, const st_launch *launch, const st_accel_parameters *parameters, double work,
                             const st_accel_uses *uses) {
    step *made = add_step(recording);
    if (made == NULL) return;
    *made = (step){
        .launch = *launch, .parameters = *parameters, .work = work, .flags = uses->is_job ? parameters->flags : 0, .tables = uses->tables};
    st_gpu_tables_hold(recording->device->gpu, uses->tables);
    recording->hazards |= uses->hazards;
    if (made->flags & ST_JOB_CHECKS) {
        made->checks_for = recording->device->tracker.checks[parameters->flags >> ST_JOB_CHECK_SHIFT].fault;
        made->parameters.flags &= (1u << ST_JOB_CHECK_SHIFT) - 1;
        recording->checks_for[made->checks_for] = 1;
    }
    st_accel_parameters hashed = made->parameters;
    if (made->flags & ST_JOB_RANDOM) {
        hashed.args[0] = hashed.args[1] = 0;
        recording->has_dropout = 1;
    }
    uint64_t facts[3 + ST_LAUNCH_SPANS] = {(uintptr_t)launch->kernel, launch->groups[0], launch->groups[1]};
    for (int i = 0; i < ST_LAUNCH_SPANS; i++) facts[3 + i] = launch->spans[i].offset;
    for (int i = 0; i < uses->count; i++) note_use(recording, uses->buffers[i], i < uses->written);
    recording->hash = st_hash_bytes(st_hash_bytes(recording->hash, facts, sizeof facts), &hashed, sizeof hashed);
}

/* ---- beginning and ending ---- */

st_status st_accel_record(st_accelerator *device, st_recording **recording) {
    static _Atomic uint64_t recordings;
    if (current != NULL) return st_fail(ST_E_STATE, "this thread is already recording; call st_recording_end first");
    if ((*recording = st_allocate_zeroed(&device->host, sizeof **recording)) == NULL)
        return st_fail(ST_E_MEMORY, "no memory for a recording");
    current = *recording;
    current->device = device;
    current->number = atomic_fetch_add(&recordings, 1) + 1;
    return ST_OK;
}

st_status st_recording_end(st_recording *recording, st_recording_info *info) {
    ST_PLAIN_FLOATS;
    if (recording == NULL || recording != current) return st_fail(ST_E_ARGUMENT, "recording is not the one that this thread has begun");
    if (info != NULL && ST_CHECK_SIZE(st_recording_info, info, "info") != ST_OK) return ST_E_ARGUMENT;
    current = NULL;
    if (recording->obstacle != NULL)
        return st_fail(recording->obstacle == NO_MEMORY ? ST_E_MEMORY : ST_E_UNSUPPORTED, "%s", recording->obstacle);
    recording->is_complete = 1;
    if (info == NULL) return ST_OK;
    *info = (st_recording_info){.struct_size = sizeof *info, .has_dropout = (uint8_t)recording->has_dropout, .hash = recording->hash};
    for (size_t i = 0; i < recording->pin_count; i++)
        if (recording->pins[i].kind == OLDER && recording->pins[i].is_written) info->writes_older = 1;
    return ST_OK;
}

static void release_device_objects(st_recording *recording) {
    st_accelerator *device = recording->device;
    for (uint32_t i = 0; i < device->queued; i++) device->launches[i].bindings = NULL; /* they may be this recording's */
    for (size_t i = 0; i < recording->step_count; i++) {
        const step *each = &recording->steps[i];
        if (each->launch.bindings != NULL) device->calls->unbind(device->driver, each->launch.bindings);
        st_gpu_tables_drop(device->gpu, each->tables);
    }
    device->calls->give(device->driver, recording->uniforms);
    for (size_t i = 0; i < recording->pin_count; i++) {
        st_accel_buffer *buffer = recording->pins[i].buffer;
        if (--buffer->pins == 0 && buffer->is_given) st_accel_pool_give(device, buffer);
    }
}

void st_recording_destroy(st_recording *recording) {
    if (recording == NULL) return;
    st_accelerator *device = recording->device;
    if (current == recording) current = NULL;
    if (device->forks == st_forks()) {
        pthread_mutex_lock(&device->lock);
        release_device_objects(recording);
        pthread_mutex_unlock(&device->lock);
    }
    st_release(&device->host, recording->steps, recording->step_bytes);
    st_release(&device->host, recording->pins, recording->pin_bytes);
    st_release(&device->host, recording, sizeof *recording);
}

/* ---- replaying ---- */

static int is_outdated(const st_recording *recording) {
    for (size_t i = 0; i < recording->pin_count; i++) {
        const st_accel_buffer *buffer = recording->pins[i].buffer;
        if (recording->pins[i].kind == OLDER && (buffer->is_given || (buffer->copies != NULL && !(*buffer->copies & ST_ON_DEVICE))))
            return 1;
    }
    return 0;
}

/* Creates the driver's bindings of the steps whose parameters never change. */
static st_status bind_steps(st_recording *recording) {
    st_accelerator *device = recording->device;
    const size_t block = sizeof(st_accel_parameters), bytes = recording->step_count * block;
    if (recording->uniforms != NULL || device->calls->bind == NULL || bytes == 0) return ST_OK;
    st_accel_parameters *all = st_allocate(&device->host, bytes);
    if (all == NULL) return st_fail(ST_E_MEMORY, "no memory for the parameters of a recording");
    for (size_t i = 0; i < recording->step_count; i++) all[i] = recording->steps[i].parameters;
    st_status status = device->calls->take(device->driver, ST_GPU_USE_UNIFORM, bytes, &recording->uniforms);
    if (status == ST_OK) status = device->calls->upload(device->driver, recording->uniforms->handle, 0, all, bytes);
    st_release(&device->host, all, bytes);
    for (size_t i = 0; i < recording->step_count && status == ST_OK; i++) {
        step *each = &recording->steps[i];
        if (!(each->flags & (ST_JOB_CHECKS | ST_JOB_RANDOM)))
            status = device->calls->bind(device->driver, &each->launch, (st_gpu_span){recording->uniforms->handle, i * block, block});
    }
    return status;
}

/* For faults, a replay is one call, with one check of each kind. Their numbers go to `checks`. */
static st_status track_faults(const st_recording *recording, uint32_t checks[ST_FAULT_DRIVER]) {
    st_accelerator *device = recording->device;
    st_provenance sources = {0};
    const int is_full = device->tracker.check_count + ST_FAULT_DRIVER > ST_CHECKS; /* a wait in between would renumber the checks */
    st_status status = is_full ? st_accel_wait(device, &(st_gpu_span){0}, NULL, NULL) : ST_OK;
    for (int fault = ST_FAULT_INDEX; fault < ST_FAULT_DRIVER && status == ST_OK; fault++)
        if (recording->checks_for[fault]) status = st_faults_add_check(device, (st_fault)fault, &sources, &checks[fault]);
    if (status != ST_OK) return status;
    for (size_t i = 0; i < recording->pin_count; i++)
        if (recording->pins[i].kind == OLDER) st_faults_read(device, recording->pins[i].buffer, &sources);
    for (size_t i = 0; i < recording->pin_count; i++) {
        const pin *each = &recording->pins[i];
        if (!each->is_written || each->buffer->is_given) continue;
        if (each->kind == OWN) each->buffer->provenance = (st_provenance){0}; /* as if it were a new result */
        st_faults_write(device, each->buffer, &sources);
        if (each->buffer->copies != NULL) *each->buffer->copies = ST_ON_DEVICE;
    }
    return ST_OK;
}

static st_status replay_step(st_accelerator *device, const step *recorded, const uint32_t *checks, uint64_t shift) {
    st_accel_parameters parameters = recorded->parameters;
    parameters.flags |= checks[recorded->checks_for] << ST_JOB_CHECK_SHIFT;
    if (recorded->flags & ST_JOB_RANDOM) {
        const uint64_t start = st_dropout_start(parameters.args[0] | (uint64_t)parameters.args[1] << 32, shift);
        parameters.args[0] = (uint32_t)start;
        parameters.args[1] = (uint32_t)(start >> 32);
    }
    return st_accel_enqueue(device, &recorded->launch, &parameters, recorded->work, &(st_accel_uses){.tables = recorded->tables});
}

st_status st_recording_replay(st_recording *recording, uint64_t shift) {
    ST_PLAIN_FLOATS;
    if (recording == NULL) return st_fail(ST_E_ARGUMENT, "recording is NULL; create one with st_recording_begin");
    if (!recording->is_complete || current != NULL) return st_fail(ST_E_STATE, "a replay needs st_recording_end to have succeeded");
    st_accelerator *device = recording->device;
    uint32_t checks[ST_FAULT_DRIVER] = {0};
    st_status status = st_accel_lock(device);
    if (status != ST_OK) return status;
    if (is_outdated(recording)) status = st_fail(ST_E_STATE, "a tensor that it uses was replaced, or written by the CPU");
    if (recording->hazards & atomic_load(&device->gpu->met)) status = st_fail(ST_E_STATE, "the driver has failed a kernel that it uses");
    if (status == ST_OK) status = bind_steps(recording);
    if (status == ST_OK) status = track_faults(recording, checks);
    for (size_t i = 0; i < recording->step_count && status == ST_OK; i++) status = replay_step(device, &recording->steps[i], checks, shift);
    for (size_t i = 0; i < recording->pin_count; i++) recording->pins[i].buffer->batch = device->batch;
    return st_accel_unlock(device, status);
}
