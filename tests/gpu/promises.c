/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * promises.c - tries on a device what drivers do not promise, and the library does: host memory may change once an upload has returned; on
 * CUDA memory and plans may go while runs use them, and pointers that kernels cannot reach are refused. For run.py: a line for each.
 */
#include <dlfcn.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "spiraltorch/spiraltorch.h"

enum { TURNS = 20 };

static void stop(const char *what) {
    fprintf(stderr, "%s: %s\n", what, st_last_message());
    exit(1);
}

static void need(st_status status, const char *what) {
    if (status != ST_OK) stop(what);
}

static int tell(const char *what, int holds) {
    printf("%s: %s\n", what, holds ? "yes" : "NO");
    return holds;
}

static st_memory *make(st_context *context, const char *device, uint64_t bytes) {
    st_memory *memory;
    need(st_memory_create(context, device, bytes, &memory), "device memory");
    return memory;
}

static int uploaded_memory_may_change(st_context *context, const char *device) {
    static const size_t sizes[] = {64, 4096, 1 << 18, 1 << 22, (1 << 24) + 4};
    int holds = 1;
    for (size_t i = 0; i < sizeof sizes / sizeof sizes[0]; i++) {
        unsigned char *const bytes = malloc(sizes[i]);
        st_memory *const memory = make(context, device, sizes[i]);
        if (bytes == NULL) stop("memory");
        for (int turn = 0; turn < TURNS; turn++) {
            memset(bytes, turn, sizes[i]);
            need(st_memory_upload(memory, 0, bytes, sizes[i]), "upload");
            memset(bytes, 0xff, sizes[i]);
            need(st_memory_download(memory, 0, bytes, sizes[i]), "download");
            for (size_t at = 0; at < sizes[i]; at++) holds &= bytes[at] == turn;
        }
        st_memory_destroy(memory);
        free(bytes);
    }
    return tell("uploaded memory may change", holds);
}

/* ---- CUDA ------------------------------------------------------------------------------------------------------------ */

/* The driver's own calls. */
static struct {
    int (*retain)(void **context, int device), (*push)(void *context), (*pop)(void **context), (*release)(int device);
    int (*finish)(void *stream), (*make_context)(void **context, unsigned flags, int device), (*free_context)(void *context);
    int (*allocate)(uint64_t *address, size_t bytes);
} cuda;

static void find(void *library, const char *name, void *function) {
    void *const symbol = library == NULL ? NULL : dlsym(library, name);
    if (symbol == NULL) {
        fprintf(stderr, "no %s in CUDA's driver\n", name);
        exit(1);
    }
    memcpy(function, &symbol, sizeof symbol);
}

static void open_driver(void) {
    const char *const named = getenv("ST_CUDA_LIBRARY");
    void *const library = dlopen(named == NULL || named[0] == '\0' ? "libcuda.so.1" : named, RTLD_NOW);
    find(library, "cuDevicePrimaryCtxRetain", &cuda.retain);
    find(library, "cuDevicePrimaryCtxRelease_v2", &cuda.release);
    find(library, "cuCtxPushCurrent_v2", &cuda.push);
    find(library, "cuCtxPopCurrent_v2", &cuda.pop);
    find(library, "cuStreamSynchronize", &cuda.finish);
    find(library, "cuCtxCreate_v2", &cuda.make_context);
    find(library, "cuCtxDestroy_v2", &cuda.free_context);
    find(library, "cuMemAlloc_v2", &cuda.allocate);
}

enum { ROWS = 64, COLS = 20000, K = 64 };

/* Runs a plan on the default stream, and at once destroys what it uses; new memory gets the addresses, and other content. */
static void run_and_drop(st_context *context, const st_plan *plan, const float *input, st_memory *indices) {
    static const unsigned char other[1 << 16] = {1};
    uint64_t bytes;
    st_gpu_prepared *prepared;
    need(st_gpu_prepare(context, plan, &prepared, &bytes), "a prepared plan");
    const uint64_t sizes[] = {ROWS * COLS * sizeof(float), ROWS * K * sizeof(float), bytes};
    st_memory *memories[3];
    for (int i = 0; i < 3; i++) memories[i] = make(context, plan->device, sizes[i]);
    need(st_memory_upload(memories[0], 0, input, sizes[0]), "upload");
    if (st_gpu_address(memories[0]) == 0) stop("an address");
    const st_memory_buffers buffers = {
        .struct_size = sizeof buffers, .input = {memories[0], 0}, .values = {memories[1], 0}, .indices = {indices, 0}};
    const st_memory_place scratch = {memories[2], 0};
    need(st_gpu_run_prepared(prepared, &buffers, &scratch, NULL), "a run");
    for (int i = 0; i < 3; i++) st_memory_destroy(memories[i]);
    st_gpu_prepared_destroy(prepared);
    for (int i = 0; i < 3; i++) {
        memories[i] = make(context, plan->device, sizes[i]);
        need(st_memory_upload(memories[i], 0, other, sizes[i] < sizeof other ? sizes[i] : sizeof other), "upload");
    }
    for (int i = 0; i < 3; i++) st_memory_destroy(memories[i]);
}

static int runs_keep_what_they_use(st_context *context, const char *device, int ordinal) {
    static float input[ROWS * COLS], values[ROWS * K];
    static int64_t want[ROWS * K], got[ROWS * K];
    st_rank_request request;
    st_plan plan;
    void *primary;
    int holds = 1;
    for (int i = 0; i < ROWS * COLS; i++) input[i] = (float)((int64_t)i * 7919 % 1000003);
    need(st_topk(context, ST_F32, input, ROWS, COLS, K, values, want), "the CPU's answer");
    st_rank_request_init(&request, ST_TOPK, ROWS, COLS, K);
    need(st_plan_request(context, &request, device, NULL, &plan), "a plan");
    st_memory *const indices = make(context, device, sizeof want);
    if (cuda.retain(&primary, ordinal) != 0 || cuda.push(primary) != 0) stop("CUDA's context");
    for (int turn = 0; turn < TURNS; turn++) {
        run_and_drop(context, &plan, input, indices);
        if (cuda.finish(NULL) != 0) stop("the default stream");
        need(st_memory_download(indices, 0, got, sizeof got), "download");
        holds &= memcmp(got, want, sizeof want) == 0;
    }
    cuda.pop(&primary);
    cuda.release(ordinal);
    st_memory_destroy(indices);
    return tell("memory and plans may go while runs use them", holds);
}

/* Whether kernels find the largest of four numbers in `memory`. */
static int kernels_reach(st_context *context, const char *device, st_memory *memory) {
    const float input[] = {1, 2, 7, 3};
    int64_t index = -1;
    st_rank_request request;
    st_plan plan;
    st_rank_request_init(&request, ST_TOPK, 1, 4, 1);
    need(st_plan_request(context, &request, device, nullptr, &plan), "a plan");
    st_memory *const values = make(context, device, sizeof(float)), *const indices = make(context, device, sizeof index);
    const st_memory_buffers buffers = {.struct_size = sizeof buffers, .input = {memory, 0}, .values = {values, 0}, .indices = {indices, 0}};
    need(st_memory_upload(memory, 0, input, sizeof input), "upload");
    need(st_gpu_rank_on(context, &plan, &buffers, nullptr), "a run");
    need(st_memory_download(indices, 0, &index, sizeof index), "download");
    st_memory_destroy(values);
    st_memory_destroy(indices);
    return index == 2;
}

/* It is the driver that says whether the primary context reaches the memory of another. */
static int other_contexts_are_reached_or_refused(st_context *context, const char *device, int ordinal) {
    void *own;
    uint64_t address = 0;
    st_memory *memory;
    if (cuda.make_context(&own, 0, ordinal) != 0 || cuda.allocate(&address, 4096) != 0) stop("a context of our own");
    const st_status status = st_gpu_wrap(context, device, (void *)(uintptr_t)address, 4096, &memory);
    const int holds = status == ST_OK ? tell("pointers of other contexts are reached", kernels_reach(context, device, memory))
                                      : tell("pointers of other contexts are refused", status == ST_E_ARGUMENT);
    if (status == ST_OK) st_memory_destroy(memory);
    cuda.free_context(own); /* and its memory */
    return holds;
}

int main(int argc, char **argv) {
    st_context *context;
    if (argc != 2) {
        fprintf(stderr, "usage: promises DEVICE\n");
        return 2;
    }
    need(st_context_create(NULL, &context), "context");
    int holds = uploaded_memory_may_change(context, argv[1]);
    if (strncmp(argv[1], "cuda:", 5) == 0) {
        const int ordinal = atoi(argv[1] + 5);
        open_driver();
        holds &= runs_keep_what_they_use(context, argv[1], ordinal);
        holds &= other_contexts_are_reached_or_refused(context, argv[1], ordinal);
    }
    st_context_destroy(context);
    return !holds;
}
