/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * three_stage_topk.c - exact top-k of rows that are sharded over GPUs: select on each, all-gather, and merge.
 *
 *     ST_HIP_LIBRARY=build/release/tests/simt/libsimt.so mpiexec -n 4 three_stage_topk
 *
 * This is the manual's recipe for RCCL, with MPI behind the collectives, so that it runs on the HIP emulator. Each process uses hip:0, and
 * compares its result with st_topk of the whole rows. With --merge-early it merges before the group has ended, which is the mistake that
 * the manual warns of, and fails.
 */
#include <dlfcn.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <mpi.h>
#include <spiraltorch/spiraltorch.h>

enum { ROWS = 3, COLS = 6000, K = 40, SELECTED = ROWS * K, MAX_GPUS = 8 };
static const char device[] = "hip:0";

static _Noreturn void fail(const char *message) {
    fprintf(stderr, "three_stage_topk: %s\n", message);
    MPI_Abort(MPI_COMM_WORLD, 1);
    exit(1);
}

static void require(st_status status) {
    if (status != ST_OK) fail(st_last_message());
}

/* ---- a stream. HIP is loaded at run time, so that this builds without ROCm ---- */

static struct {
    int (*create_stream)(void **stream, unsigned flags);
    int (*download)(void *to, uint64_t from, size_t bytes, void *stream);
    int (*upload)(uint64_t to, const void *from, size_t bytes, void *stream);
    int (*synchronize)(void *stream);
    int (*destroy_stream)(void *stream);
    void *stream;
} hip;

static void require_hip(int error) {
    if (error != 0) fail("a call of HIP failed");
}

static void find(void *library, const char *name, void *function) {
    void *address = dlsym(library, name);
    if (address == NULL) fail(dlerror());
    memcpy(function, &address, sizeof address);
}

static void open_stream(void) {
    const char *path = getenv("ST_HIP_LIBRARY");
    void *library = dlopen(path != NULL ? path : "libamdhip64.so", RTLD_NOW);
    if (library == NULL) fail("cannot load HIP; set ST_HIP_LIBRARY to libamdhip64, or to the emulator tests/simt/libsimt.so of a build");
    find(library, "hipStreamCreateWithFlags", &hip.create_stream);
    find(library, "hipMemcpyDtoHAsync", &hip.download);
    find(library, "hipMemcpyHtoDAsync", &hip.upload);
    find(library, "hipStreamSynchronize", &hip.synchronize);
    find(library, "hipStreamDestroy", &hip.destroy_stream);
    require_hip(hip.create_stream(&hip.stream, 0));
}

/* ---- collectives. With RCCL, call ncclGroupStart, ncclAllGather and ncclGroupEnd instead ---- */

/* Like RCCL's, a group only records its collectives. They go on the stream when it ends. */
typedef struct group {
    int count;
    struct gather {
        uint64_t mine, all; /* device addresses */
        size_t bytes;
    } gathers[2];
} group;

static void all_gather(group *pending, const st_memory *mine, const st_memory *all, size_t bytes) {
    pending->gathers[pending->count++] = (struct gather){st_gpu_address(mine), st_gpu_address(all), bytes};
}

static void end_group(const group *pending, int gpus) {
    static int64_t mine[SELECTED], all[MAX_GPUS * SELECTED];
    for (const struct gather *each = pending->gathers; each < pending->gathers + pending->count; each++) {
        require_hip(hip.download(mine, each->mine, each->bytes, hip.stream));
        require_hip(hip.synchronize(hip.stream));
        MPI_Allgather(mine, (int)each->bytes, MPI_BYTE, all, (int)each->bytes, MPI_BYTE, MPI_COMM_WORLD);
        require_hip(hip.upload(each->all, all, each->bytes * (size_t)gpus, hip.stream));
        require_hip(hip.synchronize(hip.stream));
    }
}

/* ---- the three stages ---- */

/* Values and their indices, in device memory. */
typedef struct selection {
    st_memory *values, *indices;
} selection;

static selection create_selection(st_context *context, int parts) {
    selection made;
    require(st_memory_create(context, device, (uint64_t)parts * sizeof(float[SELECTED]), &made.values));
    require(st_memory_create(context, device, (uint64_t)parts * sizeof(int64_t[SELECTED]), &made.indices));
    return made;
}

static void destroy_selection(selection made) {
    st_memory_destroy(made.values);
    st_memory_destroy(made.indices);
}

/* Stage 1: the top-k of `cols` columns of the whole rows, from `shard` on. */
static void select_locally(st_context *context, const float *shard, int64_t cols, selection mine) {
    const uint64_t row_bytes = (uint64_t)cols * sizeof *shard;
    st_rank_request request;
    st_plan plan;
    st_gpu_prepared *prepared = NULL;
    st_memory *input = NULL;
    st_memory_place scratch = {0};
    uint64_t scratch_bytes = 0;
    st_rank_request_init(&request, ST_TOPK, ROWS, cols, K);
    require(st_plan_request(context, &request, device, NULL, &plan));
    require(st_gpu_prepare(context, &plan, &prepared, &scratch_bytes));
    if (scratch_bytes > 0) require(st_memory_create(context, device, scratch_bytes, &scratch.memory));
    require(st_memory_create(context, device, ROWS * row_bytes, &input));
    for (uint64_t row = 0; row < ROWS; row++) require(st_memory_upload(input, row * row_bytes, shard + row * COLS, row_bytes));
    st_gpu_address(input); /* waits for the uploads */
    const st_memory_buffers local = {
        .struct_size = sizeof local, .input = {input, 0}, .values = {mine.values, 0}, .indices = {mine.indices, 0}};
    require(st_gpu_run_prepared(prepared, &local, &scratch, hip.stream));
    st_memory_destroy(input); /* the run keeps what it needs */
    st_memory_destroy(scratch.memory);
    st_gpu_prepared_destroy(prepared);
}

/* Stages 2 and 3. firsts has the first column of each shard. */
static void gather_and_merge(st_context *context, int gpus, const int64_t *firsts, int merges_early, selection mine, selection best) {
    int64_t widths[MAX_GPUS];
    for (int i = 0; i < gpus; i++) widths[i] = K;
    const st_gpu_merge_request request = {.struct_size = sizeof request,
                                          .kind = ST_TOPK,
                                          .dtype = ST_F32,
                                          .index_dtype = ST_I64,
                                          .parts = gpus,
                                          .rows = ROWS,
                                          .k = K,
                                          .widths = widths,
                                          .first_columns = firsts};
    st_gpu_merge *merge = NULL;
    require(st_gpu_prepare_merge(context, device, &request, &merge));
    const selection all = create_selection(context, gpus);
    const st_gpu_merge_buffers buffers = {sizeof buffers, {all.values, 0}, {all.indices, 0}, {best.values, 0}, {best.indices, 0}};

    group pending = {0};
    all_gather(&pending, mine.values, all.values, sizeof(float[SELECTED]));
    all_gather(&pending, mine.indices, all.indices, sizeof(int64_t[SELECTED]));
    if (merges_early) require(st_gpu_run_merge(merge, &buffers, hip.stream));
    end_group(&pending, gpus);
    if (!merges_early) require(st_gpu_run_merge(merge, &buffers, hip.stream));
    require_hip(hip.synchronize(hip.stream)); /* st_memory_download does not wait for this stream */

    destroy_selection(all);
    st_gpu_merge_destroy(merge);
}

/* The same on every process: a row with many ties, two of distinct numbers, and some NaNs. */
static void fill(float *whole) {
    for (int i = 0; i < ROWS * COLS; i++) {
        const int scrambled = i * 7919 % 100003;
        whole[i] = (float)(i < COLS ? scrambled % 50 : scrambled);
        if (i % 997 == 0) whole[i] = NAN;
    }
}

int main(int argc, char **argv) {
    static float whole[ROWS * COLS];
    uint32_t bits[SELECTED], expected_bits[SELECTED];
    int64_t indices[SELECTED], expected_indices[SELECTED], firsts[MAX_GPUS + 1];
    int me, gpus;
    MPI_Init(&argc, &argv);
    MPI_Comm_rank(MPI_COMM_WORLD, &me);
    MPI_Comm_size(MPI_COMM_WORLD, &gpus);
    const int merges_early = argc == 2 && strcmp(argv[1], "--merge-early") == 0;
    if (gpus > MAX_GPUS || argc != 1 + merges_early) {
        if (me == 0) fprintf(stderr, "usage: mpiexec -n N three_stage_topk [--merge-early], with N up to %d\n", MAX_GPUS);
        MPI_Finalize();
        return 2;
    }
    fill(whole);
    for (int64_t i = 0; i <= gpus; i++) firsts[i] = COLS * i * i / gpus / gpus; /* unequal shards, each of at least K columns */

    st_context *context = NULL;
    require(st_context_create(&(st_context_options){.struct_size = sizeof(st_context_options), .wgpu_library = "none"}, &context));
    const selection mine = create_selection(context, 1), best = create_selection(context, 1);
    open_stream();
    select_locally(context, whole + firsts[me], firsts[me + 1] - firsts[me], mine);
    gather_and_merge(context, gpus, firsts, merges_early, mine, best);
    require(st_memory_download(best.values, 0, bits, sizeof bits));
    require(st_memory_download(best.indices, 0, indices, sizeof indices));
    destroy_selection(mine);
    destroy_selection(best);
    require_hip(hip.destroy_stream(hip.stream));
    st_context_destroy(context);

    require(st_topk(NULL, ST_F32, whole, ROWS, COLS, K, expected_bits, expected_indices));
    const int agrees = memcmp(bits, expected_bits, sizeof bits) == 0 && memcmp(indices, expected_indices, sizeof indices) == 0;
    int agreeing = 0;
    MPI_Allreduce(&agrees, &agreeing, 1, MPI_INT, MPI_SUM, MPI_COMM_WORLD);
    if (me == 0) printf("%d of %d processes have the bits of st_topk\n", agreeing, gpus);
    MPI_Finalize();
    return agreeing == gpus ? 0 : 1;
}
