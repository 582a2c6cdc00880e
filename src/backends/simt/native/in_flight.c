/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * in_flight.c - tracks library work on callers' streams. Freeing memory or unloading a kernel does not always wait for such work, so an
 * event is recorded after it on each stream. A graph can be replayed at any time, so a CUDA user object reports its destruction instead.
 * ROCm 5.2 has no user objects.
 *
 * HIP needs no such event: hipFree waits for all streams, and a launch holds its module. Nor could it use one: hipEventQuery and
 * hipEventSynchronize read the event's stream even after the caller has destroyed it (ROCm/clr#157), and can invalidate its capture.
 */
#include "simt/native/in_flight.h"

#include "base/memory.h"

/* ---- streams -------------------------------------------------------------------------------------------------------- */

/* They live as long as the device, and the list only grows at its front, so that it is walked without the lock. */
struct st_simt_caller {
    st_simt_caller *next;
    unsigned long long stream; /* its id: a handle may come to name another stream */
    void *event;
};

/* Under the lock: the note of a stream, or one whose work has ended, or a new one. NULL: there is none. */
static st_simt_caller *find_caller(st_simt_device *device, unsigned long long stream) {
    const st_cuda_table *call = &device->library->cuda;
    st_simt_caller *first = atomic_load(&device->callers), *found = first;
    while (found != NULL && found->stream != stream) found = found->next;
    if (found != NULL) return found;
    for (found = first; found != NULL && call->event_query(found->event) != ST_CUDA_SUCCESS;) found = found->next;
    if (found != NULL) return found;
    found = st_allocate_zeroed(&device->host, sizeof *found);
    if (found == NULL || call->event_make(&found->event, ST_CUDA_EVENT_NO_TIMING | ST_CUDA_EVENT_BLOCKING_SYNC) != ST_CUDA_SUCCESS) {
        st_release(&device->host, found, sizeof *found);
        return NULL;
    }
    found->next = first;
    atomic_store(&device->callers, found);
    return found;
}

void st_simt_note_caller(st_simt_device *device, void *stream) {
    const st_cuda_table *call = &device->library->cuda;
    unsigned long long id;
    int is_noted = 0;
    if (device->library->is_hip) return;
    if (call->stream_id(stream, &id) == ST_CUDA_SUCCESS) {
        pthread_mutex_lock(&device->using);
        st_simt_caller *caller = find_caller(device, id);
        if (caller != NULL) {
            caller->stream = id;
            is_noted = call->event_record(caller->event, stream) == ST_CUDA_SUCCESS;
        }
        pthread_mutex_unlock(&device->using);
    }
    if (!is_noted) call->stream_finish(stream);
}

void st_simt_expect_caller(st_simt_device *device) {
    st_simt_visit visit;
    if (device->library->is_hip || atomic_load(&device->callers) != NULL || st_simt_enter(device, &visit) != ST_CUDA_SUCCESS) return;
    pthread_mutex_lock(&device->using);
    find_caller(device, 0);
    pthread_mutex_unlock(&device->using);
    st_simt_leave(device, &visit);
}

void st_simt_finish_callers(st_simt_device *device) {
    for (const st_simt_caller *at = atomic_load(&device->callers); at != NULL; at = at->next) device->library->cuda.event_finish(at->event);
}

/* ---- graphs --------------------------------------------------------------------------------------------------------- */

enum { IN_GRAPH = 0, GRAPH_IS_GONE = 1, DEVICE_IS_GONE = 2 };

struct st_simt_kept {
    st_simt_kept *next;
    st_host host;
    _Atomic int32_t state; /* who comes second frees this */
    st_gpu_self *self;
    st_simt_prepared *prepared;
    st_gpu_memory *memories[ST_SIMT_PLACES]; /* of ours: callers look after their own */
};

/* CUDA calls this on a thread of its own, which may not call CUDA. */
static void note_gone(void *pointer) {
    st_simt_kept *kept = pointer;
    const st_host host = kept->host;
    if (atomic_exchange(&kept->state, GRAPH_IS_GONE) == DEVICE_IS_GONE) st_release(&host, kept, sizeof *kept);
}

static void let_go(st_simt_kept *kept, int graph_is_gone) {
    st_simt_prepared_drop(kept->prepared, !graph_is_gone);
    for (int i = 0; i < ST_SIMT_PLACES; i++) {
        if (kept->memories[i] == NULL) continue;
        if (!graph_is_gone) kept->memories[i]->borrowed = 1; /* from now on it is the graph's */
        st_gpu_memory_drop(kept->self, kept->memories[i]);
    }
}

/* Has CUDA tell *kept of the graph's end; after an error it is gone. */
static int follow_graph(const st_cuda_table *call, void *graph, st_simt_kept *kept) {
    const st_host host = kept->host;
    void *object;
    int error = call->object_make(&object, kept, note_gone, 1, ST_CUDA_OBJECT_NO_SYNC);
    if (error != ST_CUDA_SUCCESS) {
        st_release(&host, kept, sizeof *kept);
    } else if ((error = call->graph_keep(graph, object, 1, ST_CUDA_OBJECT_MOVE)) != ST_CUDA_SUCCESS) {
        atomic_store(&kept->state, DEVICE_IS_GONE); /* nothing is held yet */
        call->object_free(object, 1);
    }
    return error;
}

int st_simt_keep_for_graph(st_gpu_self *self, void *stream, st_simt_prepared *prepared, const st_backend_place places[ST_SIMT_PLACES]) {
    st_simt_device *device = self->device;
    const st_cuda_table *call = &device->library->cuda;
    const int is_hip = device->library->is_hip;
    int captures = ST_CUDA_CAPTURE_ACTIVE;
    void *graph = NULL;
    int error = is_hip ? ST_CUDA_SUCCESS : call->captured_graph(stream, &captures, NULL, &graph, NULL, NULL);
    if (error != ST_CUDA_SUCCESS || captures != ST_CUDA_CAPTURE_ACTIVE) return error; /* of one that is spoilt the launch tells */
    st_simt_kept *kept = st_allocate_zeroed(&device->host, sizeof *kept);
    if (kept == NULL) return ST_CUDA_OUT_OF_MEMORY;
    kept->host = device->host;
    kept->self = self;
    if (!is_hip && (error = follow_graph(call, graph, kept)) != ST_CUDA_SUCCESS) return error;
    st_simt_prepared_hold(prepared);
    kept->prepared = prepared;
    for (int i = 0; i < ST_SIMT_PLACES; i++) {
        st_gpu_memory *memory = places[i].memory;
        if (memory == NULL || memory->borrowed) continue;
        st_gpu_memory_hold(memory);
        kept->memories[i] = memory;
    }
    pthread_mutex_lock(&device->using);
    kept->next = device->kept;
    device->kept = kept;
    pthread_mutex_unlock(&device->using);
    return ST_CUDA_SUCCESS;
}

void st_simt_forget_graphs(st_simt_device *device) {
    st_simt_kept *gone = NULL;
    if (st_simt_is_left_behind(device)) return;
    pthread_mutex_lock(&device->using);
    for (st_simt_kept **at = &device->kept; *at != NULL;) {
        st_simt_kept *kept = *at;
        if (atomic_load(&kept->state) == IN_GRAPH) {
            at = &kept->next;
            continue;
        }
        *at = kept->next;
        kept->next = gone;
        gone = kept;
    }
    pthread_mutex_unlock(&device->using);
    while (gone != NULL) {
        st_simt_kept *kept = gone;
        gone = kept->next;
        let_go(kept, 1);
        st_release(&device->host, kept, sizeof *kept);
    }
}

void st_simt_in_use_close(st_simt_device *device) {
    const int left_behind = st_simt_is_left_behind(device);
    st_simt_forget_graphs(device);
    while (device->kept != NULL) {
        st_simt_kept *kept = device->kept;
        device->kept = kept->next;
        let_go(kept, 0);
        if (atomic_exchange(&kept->state, DEVICE_IS_GONE) == GRAPH_IS_GONE || left_behind || device->library->is_hip)
            st_release(&device->host, kept, sizeof *kept);
    }
    for (st_simt_caller *at = atomic_load(&device->callers), *next; at != NULL; at = next) {
        next = at->next;
        if (!left_behind) device->library->cuda.event_free(at->event);
        st_release(&device->host, at, sizeof *at);
    }
    atomic_store(&device->callers, NULL);
}
