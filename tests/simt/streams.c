/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* streams.c - queues of work, done when somebody waits for it; events, which are places in them; and work captured as a graph. */
#include <stdlib.h>
#include <string.h>

#include "stand_in.h"

struct stream {
    struct stream *next;
    uint64_t id;      /* that no other one ever has */
    bool is_blocking; /* waits for the default stream, which waits for it */
    struct work *first, *last;
    uint64_t submitted, done;
    struct graph *graph; /* while its work is captured */
    bool is_spoilt;
    struct progress progress; /* of its own kernels */
    int mode;
};

struct event {
    struct event *next;
    struct stream *stream; /* NULL: not recorded, or over */
    uint64_t number;       /* of the last work before it */
    bool is_awaited;       /* somebody asked for it, and it had not come */
    bool is_timed, has_time;
    bool has_lost_stream;     /* it was destroyed */
    struct progress progress; /* of its stream when it came */
};

struct graph {
    struct work *first, *last;
    struct object *objects;
};

/* What a program gives to a graph, to be told when it is gone. */
struct object {
    struct object *next;
    void (*destroy)(void *pointer);
    void *pointer;
};

static struct stream default_stream = {.id = 1, .is_blocking = true};
static struct stream *streams = &default_stream;
static struct event *events;
static unsigned long graphs, waits;
static _Thread_local int thread_mode;

unsigned long simt_waits(void) { return waits; }

/* The default stream is NULL, 1, or 2 as each thread's own, of which there is but one here. */
static struct stream *stream_of(void *stream) { return (uintptr_t)stream <= 2 ? &default_stream : stream; }

/* ---- work ----------------------------------------------------------------------------------------------------------- */

static void append(struct work **first, struct work **last, const struct work *work) {
    struct work *const copy = malloc(work->bytes);
    if (copy == NULL) abort();
    memcpy(copy, work, work->bytes);
    copy->next = NULL;
    if (*first == NULL)
        *first = copy;
    else
        (*last)->next = copy;
    *last = copy;
}

static void enqueue(struct stream *stream, const struct work *work) {
    append(&stream->first, &stream->last, work);
    stream->submitted++;
}

static int run_wait(const struct work *work);

static int do_first(struct stream *stream) {
    struct work *const work = stream->first;
    stream->first = work->next;
    const struct progress before = progress_so_far();
    const int error = why_broken() == NULL ? work->run(work) : LAUNCH_FAILED;
    if (work->run != run_wait) {
        stream->progress.favored += progress_so_far().favored - before.favored;
        stream->progress.sorts += progress_so_far().sorts - before.sorts;
        stream->progress.ns += progress_so_far().ns - before.ns;
    }
    free(work);
    stream->done++;
    return error;
}

static int finish_until(struct stream *stream, uint64_t number) {
    int error = 0;
    while (stream->done < number) {
        const int here = do_first(stream);
        if (error == 0) error = here;
    }
    return error;
}

struct wait {
    struct work work;
    struct stream *stream;
    uint64_t number;
};

static int run_wait(const struct work *work) {
    const struct wait *const wait = (const struct wait *)work;
    return finish_until(wait->stream, wait->number);
}

static void enqueue_wait(struct stream *stream, struct stream *other, uint64_t number) {
    if (other == stream || other->done >= number) return;
    enqueue(stream, &(struct wait){{NULL, sizeof(struct wait), run_wait}, other, number}.work);
}

int submit(void *to, const struct work *work) {
    struct stream *const stream = stream_of(to);
    if (stream->graph != NULL) {
        append(&stream->graph->first, &stream->graph->last, work);
        return 0;
    }
    if (stream == &default_stream) {
        for (struct stream *other = streams; other != NULL; other = other->next)
            if (other->is_blocking) enqueue_wait(stream, other, other->submitted);
    } else if (stream->is_blocking) {
        enqueue_wait(stream, &default_stream, default_stream.submitted);
    }
    enqueue(stream, work);
    return 0;
}

int finish(void *stream) { return finish_until(stream_of(stream), stream_of(stream)->submitted); }

void run_early(void *stream) {
    const char *const setting = getenv("ST_SIMT_EARLY");
    if (setting != NULL && strcmp(setting, "1") == 0 && stream_of(stream)->graph == NULL) finish(stream);
}

bool work_may_come(void) {
    const struct stream *stream = streams;
    while (stream != NULL && stream->first == NULL) stream = stream->next;
    return stream != NULL || graphs > 0;
}

int finish_all(void) {
    int error = 0;
    for (struct stream *stream = streams; stream != NULL; stream = stream->next) {
        const int here = finish(stream);
        if (error == 0) error = here;
    }
    return error;
}

/* ---- streams -------------------------------------------------------------------------------------------------------- */

int cuStreamCreate(void **stream, unsigned flags) {
    CALL(IN_CONTEXT);
    struct stream *const made = calloc(1, sizeof *made);
    static uint64_t last_id = 2;
    if (made == NULL) return ST_CUDA_OUT_OF_MEMORY;
    made->id = ++last_id;
    made->is_blocking = (flags & ST_CUDA_STREAM_NON_BLOCKING) == 0;
    made->next = streams;
    streams = made;
    *stream = made;
    return 0;
}

int cuStreamDestroy_v2(void *stream) {
    CALL(IN_CONTEXT);
    if (stream_of(stream) == &default_stream) return ST_CUDA_INVALID_VALUE;
    const int error = finish_all();
    for (struct event *event = events; event != NULL; event = event->next)
        if (event->stream == stream) {
            event->stream = NULL;
            event->has_lost_stream = true;
        }
    struct stream **at = &streams;
    while (*at != NULL && *at != stream) at = &(*at)->next;
    if (*at == NULL) return ST_CUDA_INVALID_VALUE;
    *at = (*at)->next;
    free(stream);
    return error;
}

int cuStreamSynchronize(void *stream) {
    CALL(IN_CONTEXT);
    if (stream_of(stream)->graph != NULL) {
        stream_of(stream)->is_spoilt = true;
        return ST_CUDA_CAPTURE_UNSUPPORTED;
    }
    waits += stream_of(stream)->first != NULL;
    return finish(stream);
}

int cuStreamGetId(void *stream, unsigned long long *id) {
    CALL(IN_CONTEXT);
    *id = stream_of(stream)->id;
    return 0;
}

int cuStreamWaitEvent(void *stream, void *event, unsigned flags) {
    CALL(IN_CONTEXT);
    (void)flags;
    const struct event *const of = event;
    if (of->stream != NULL) enqueue_wait(stream_of(stream), of->stream, of->number);
    return 0;
}

unsigned long streams_left(void) {
    unsigned long left = graphs;
    for (const struct stream *stream = streams; stream != NULL; stream = stream->next) left += stream != &default_stream;
    for (const struct event *event = events; event != NULL; event = event->next) left++;
    return left;
}

/* ---- events --------------------------------------------------------------------------------------------------------- */

int cuEventCreate(void **event, unsigned flags) {
    CALL(IN_CONTEXT);
    struct event *const made = calloc(1, sizeof *made);
    if (made == NULL) return ST_CUDA_OUT_OF_MEMORY;
    made->is_timed = (flags & ST_CUDA_EVENT_NO_TIMING) == 0;
    made->next = events;
    events = made;
    *event = made;
    return 0;
}

int cuEventDestroy_v2(void *event) {
    CALL(IN_CONTEXT);
    struct event **at = &events;
    while (*at != NULL && *at != event) at = &(*at)->next;
    if (*at == NULL) return ST_CUDA_INVALID_VALUE;
    *at = (*at)->next;
    free(event);
    return 0;
}

struct stamp {
    struct work work;
    struct event *event;
    const struct stream *stream;
};

static int run_stamp(const struct work *work) {
    const struct stamp *const stamp = (const struct stamp *)work;
    struct event *event = events;
    while (event != NULL && event != stamp->event) event = event->next; /* it may have been destroyed */
    start_timing();
    if (event != NULL) event->progress = stamp->stream->progress;
    return 0;
}

int cuEventRecord(void *event, void *stream) {
    CALL(IN_CONTEXT);
    struct event *const here = event;
    here->stream = stream_of(stream);
    here->has_time = here->is_timed && here->stream->graph == NULL; /* a captured event has none */
    if (here->has_time) submit(stream, &(struct stamp){{NULL, sizeof(struct stamp), run_stamp}, here, here->stream}.work);
    here->number = here->stream->submitted;
    here->is_awaited = here->has_lost_stream = false;
    return 0;
}

/* One piece of work is done for each question, so that who asks again and again comes to an end. */
int cuEventQuery(void *event) {
    CALL(IN_CONTEXT);
    struct event *const asked = event;
    if (asked->is_timed && asked->stream != NULL && !asked->has_time) return break_down("a captured event is queried");
    if (asked->is_timed && capture_forbids()) return ST_CUDA_CAPTURE_UNSUPPORTED;
    if (asked->stream == NULL || asked->stream->done >= asked->number) return 0;
    waits += !asked->is_awaited;
    asked->is_awaited = true;
    const int error = do_first(asked->stream);
    return error == 0 ? ST_CUDA_NOT_READY : error;
}

int cuEventSynchronize(void *event) {
    CALL(IN_CONTEXT);
    const struct event *const asked = event;
    if (asked->stream == NULL || asked->stream->done >= asked->number) return 0;
    waits++;
    return finish_until(asked->stream, asked->number);
}

int read_stream_of_event(void *event) {
    enum { CAPTURED_EVENT = 907 };
    CALL(IN_CONTEXT);
    const struct event *const asked = event;
    if (asked->has_lost_stream) return break_down("HIP reads the stream of an event, which was destroyed");
    if (asked->stream == NULL || asked->stream->graph == NULL) return 0;
    asked->stream->is_spoilt = true;
    return CAPTURED_EVENT;
}

int cuEventElapsedTime(float *milliseconds, void *start, void *end) {
    CALL(IN_CONTEXT);
    enum { INVALID_HANDLE = 400 };
    const struct event *const both[] = {start, end};
    for (int i = 0; i < 2; i++) {
        if (!both[i]->has_time) return INVALID_HANDLE;
        if (both[i]->stream != NULL && both[i]->stream->done < both[i]->number) return ST_CUDA_NOT_READY;
    }
    const struct progress first = both[0]->progress, last = both[1]->progress;
    const struct progress interval = {last.favored - first.favored, last.sorts - first.sorts, last.ns - first.ns};
    *milliseconds = (float)(1e-6 * elapsed_ns(interval));
    return 0;
}

/* ---- graphs: what a caller may capture of our work ------------------------------------------------------------------ */

#pragma GCC visibility push(default)
int cuStreamBeginCapture_v2(void *stream, int mode);
int cuStreamEndCapture(void *stream, void **graph);
int cuGraphInstantiateWithFlags(void **executable, void *graph, unsigned long long flags);
int cuGraphLaunch(void *executable, void *stream);
int cuGraphDestroy(void *graph);
#pragma GCC visibility pop

int cuStreamIsCapturing(void *stream, int *status) {
    CALL(IN_CONTEXT);
    *status = stream_of(stream)->graph == NULL ? ST_CUDA_CAPTURE_NONE : stream_of(stream)->is_spoilt ? 2 : 1;
    return 0;
}

int cuThreadExchangeStreamCaptureMode(int *mode) {
    CALL(STARTED);
    const int before = thread_mode;
    thread_mode = *mode;
    *mode = before;
    return 0;
}

bool capture_forbids(void) {
    bool forbids = false;
    for (struct stream *stream = streams; stream != NULL && thread_mode != ST_CUDA_CAPTURE_RELAXED; stream = stream->next)
        if (stream->graph != NULL && stream->mode != ST_CUDA_CAPTURE_RELAXED) forbids = stream->is_spoilt = true;
    return forbids;
}

int cuStreamBeginCapture_v2(void *stream, int mode) {
    CALL(IN_CONTEXT);
    struct stream *const of = stream_of(stream);
    if (of == &default_stream || of->graph != NULL) return ST_CUDA_CAPTURE_UNSUPPORTED;
    of->graph = calloc(1, sizeof *of->graph);
    if (of->graph == NULL) return ST_CUDA_OUT_OF_MEMORY;
    of->is_spoilt = false;
    of->mode = mode;
    graphs++;
    return 0;
}

int cuStreamGetCaptureInfo_v2(void *stream, int *status, unsigned long long *id, void **graph, const void ***nodes, size_t *count) {
    const int error = cuStreamIsCapturing(stream, status);
    if (error != 0) return error;
    *graph = stream_of(stream)->graph;
    if (id != NULL) *id = stream_of(stream)->id;
    if (nodes != NULL) *nodes = NULL;
    if (count != NULL) *count = 0;
    return 0;
}

int cuUserObjectCreate(void **object, void *pointer, void (*destroy)(void *pointer), unsigned references, unsigned flags) {
    CALL(NOTHING);
    struct object *const made = references == 1 && flags == ST_CUDA_OBJECT_NO_SYNC ? malloc(sizeof *made) : NULL;
    if (made == NULL) return ST_CUDA_INVALID_VALUE;
    *made = (struct object){NULL, destroy, pointer};
    *object = made;
    return 0;
}

int cuUserObjectRelease(void *object, unsigned references) {
    CALL(NOTHING);
    const struct object *const of = object;
    if (references != 1) return ST_CUDA_INVALID_VALUE;
    of->destroy(of->pointer);
    free(object);
    return 0;
}

/* The caller's reference becomes the graph's. */
int cuGraphRetainUserObject(void *graph, void *object, unsigned references, unsigned flags) {
    CALL(NOTHING);
    struct graph *const of = graph;
    struct object *const added = object;
    if (references != 1 || flags != ST_CUDA_OBJECT_MOVE) return ST_CUDA_INVALID_VALUE;
    added->next = of->objects;
    of->objects = added;
    return 0;
}

/* Who is told must make no call: here it would wait for itself. */
static void free_graph(struct graph *graph) {
    while (graph->objects != NULL) {
        struct object *const object = graph->objects;
        graph->objects = object->next;
        object->destroy(object->pointer);
        free(object);
    }
    while (graph->first != NULL) {
        struct work *const work = graph->first;
        graph->first = work->next;
        free(work);
    }
    free(graph);
    graphs--;
}

int cuStreamEndCapture(void *stream, void **graph) {
    CALL(IN_CONTEXT);
    struct stream *const of = stream_of(stream);
    struct graph *const captured = of->graph;
    if (captured == NULL) return ST_CUDA_INVALID_VALUE;
    of->graph = NULL;
    *graph = captured;
    if (!of->is_spoilt) return 0;
    free_graph(captured);
    *graph = NULL;
    return CAPTURE_INVALIDATED;
}

/* A graph is run as it is. */
int cuGraphInstantiateWithFlags(void **executable, void *graph, unsigned long long flags) {
    CALL(IN_CONTEXT);
    (void)flags;
    *executable = graph;
    return 0;
}

int cuGraphLaunch(void *executable, void *stream) {
    CALL(IN_CONTEXT);
    const struct graph *const graph = executable;
    for (const struct work *work = graph->first; work != NULL; work = work->next) submit(stream, work);
    return 0;
}

int cuGraphDestroy(void *graph) {
    CALL(IN_CONTEXT);
    free_graph(graph);
    return 0;
}
