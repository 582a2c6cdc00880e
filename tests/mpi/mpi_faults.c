/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * mpi_faults.c - what goes wrong on one process is the same status and message on all, and nobody waits for ever. Needs 3 processes.
 */
#include <math.h>
#include <mpi.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "call.h"
#include "failing_host.h"
#include "patient_mpi.h"
#include "spiraltorch_mpi.h"
#include "whole_lines.h"

enum { ROWS = 4, COLS = 100, K = 5 };

static int rank, failures;
static st_context *context;

/* The linker sends the library's own allocations here: the one of this number fails. */
static int64_t fail_at;
void *__real_malloc(size_t size);
void *__real_calloc(size_t count, size_t size);
void *__wrap_malloc(size_t size);
void *__wrap_calloc(size_t count, size_t size);
static int fails(void) { return fail_at > 0 && --fail_at == 0; }
static size_t allocated; /* the bytes that the library has asked for */

void *__wrap_malloc(size_t size) {
    allocated += size;
    return fails() ? NULL : __real_malloc(size);
}

void *__wrap_calloc(size_t count, size_t size) {
    allocated += count * size;
    return fails() ? NULL : __real_calloc(count, size);
}

/* One call's arguments: good ones, for a test to spoil. */
struct arguments {
    int32_t root;
    int64_t first;
    st_rank_request request;
    st_rank_buffers buffers;
    float input[ROWS][COLS], values[ROWS][COLS * 3];
    int64_t indices[ROWS][COLS * 3], row_list[2], lengths[ROWS];
};

static struct arguments *good_arguments(int32_t kind) {
    static struct arguments given;
    memset(&given, 0, sizeof given);
    given.root = -1;
    given.first = (int64_t)rank * COLS;
    st_rank_request_init(&given.request, kind, ROWS, COLS, K);
    for (int row = 0; row < ROWS; row++)
        for (int column = 0; column < COLS; column++) given.input[row][column] = (float)((column * 37 + row + rank) % 101);
    given.buffers =
        (st_rank_buffers){.struct_size = sizeof given.buffers, .input = given.input, .values = given.values, .indices = given.indices};
    given.row_list[1] = 1;
    return &given;
}

/* Complains unless the call gave this status on this process, with these words in a message that is process 0's, too. */
static void expect(const char *what, st_status got, st_status wanted, const char *words) {
    char own[512], first[512];
    snprintf(own, sizeof own, "%s", got == ST_OK ? "" : st_last_message());
    memcpy(first, own, sizeof first);
    MPI_Bcast(first, sizeof first, MPI_CHAR, 0, MPI_COMM_WORLD);
    if (got == wanted && strstr(own, words) != NULL && strcmp(own, first) == 0) return;
    failures++;
    printf("FAILED: %s on process %d: status %d, not %d: \"%s\" has not \"%s\", or is not \"%s\"\n", what, rank, got, wanted, own, words,
           first);
}

static st_status call(const struct arguments *given) {
    return st_mpi_rank(context, MPI_COMM_WORLD, given->root, &given->request, given->first, &given->buffers);
}

/* Fields on which process 1 disagrees. */
static void check_fields(void) {
    static const char *const names[] = {"root", "kind", "dtype", "index_dtype", "nan_rule", "order", "outputs", "rows", "k", "row_list"};
    for (size_t i = 0; i < sizeof names / sizeof *names; i++) {
        struct arguments *given = good_arguments(ST_TOPK);
        st_rank_request *request = &given->request;
        int32_t *const fields[] = {&given->root,       &request->kind,  &request->dtype,  &request->index_dtype,
                                   &request->nan_rule, &request->order, &request->outputs};
        if (rank == 1 && i < 7) *fields[i] = i == 0 ? 0 : i == 1 ? ST_BOTTOMK : i == 2 ? ST_I32 : i == 3 ? ST_I32 : 1;
        if (rank == 1 && i == 7) request->rows = ROWS - 1;
        if (rank == 1 && i == 8) request->k = -1;
        given->buffers.row_list = given->row_list;
        given->buffers.row_list_count = 2;
        if (rank == 1 && i == 9) given->row_list[0] = 3;
        expect(names[i], call(given), ST_E_ARGUMENT, names[i]);
    }
    static const char *const of_window[] = {"descending", "lo", "hi"};
    for (int i = 0; i < 3; i++) {
        struct arguments *given = good_arguments(ST_WINDOW);
        if (rank == 1 && i == 0) given->request.descending = 1;
        if (rank == 1 && i == 1) given->request.lo = 1;
        if (rank == 1 && i == 2) given->request.hi = 9;
        expect(of_window[i], call(given), ST_E_ARGUMENT, of_window[i]);
    }
}

/* Arguments that one process has wrong, and what only all together can tell. */
static void check_arguments(void) {
    struct arguments *given = good_arguments(ST_TOPK);
    if (rank == 2) given->buffers.values = NULL;
    expect("values", call(given), ST_E_ARGUMENT, "process 2: values is NULL");
    given = good_arguments(ST_TOPK);
    given->root = 0;
    if (rank != 0) given->buffers.values = given->buffers.indices = NULL;
    expect("outputs at the root alone", call(given), ST_OK, "");
    given = good_arguments(ST_TOPK);
    if (rank == 1) given->buffers.values = given->input;
    expect("overlap", call(given), ST_E_ARGUMENT, "process 1: values overlaps input");
    given = good_arguments(ST_TOPK);
    expect("request", st_mpi_rank(context, MPI_COMM_WORLD, -1, rank == 0 ? NULL : &given->request, given->first, &given->buffers),
           ST_E_ARGUMENT, "process 0: request is NULL");
    given->root = 3;
    expect("root", call(given), ST_E_ARGUMENT, "root is 3");
    for (int32_t kind = ST_TOPK; kind <= ST_MIDK; kind++) {
        given = good_arguments(kind);
        given->request.k = 60; /* beyond what is found by merging */
        given->buffers.lengths = given->lengths;
        if (rank == 1) given->lengths[2] = COLS + 1;
        expect("lengths", call(given), ST_E_ARGUMENT, "process 1: lengths[2] is 101");
        given->buffers.lengths = NULL;
        given->buffers.row_list = given->row_list;
        given->buffers.row_list_count = 2;
        given->row_list[1] = ROWS;
        expect("row_list", call(given), ST_E_ARGUMENT, "row_list[1] is 4");
    }
    given = good_arguments(ST_TOPK);
    if (rank == 1) given->first++;
    expect("a gap", call(given), ST_E_ARGUMENT, "first is 101 on process 1");
    if (rank == 1) given->first -= 2;
    expect("columns held twice", call(given), ST_E_ARGUMENT, "first is 99 on process 1");
    given = good_arguments(ST_TOPK);
    given->request.k = 3 * COLS;
    expect("k of the whole", call(given), ST_OK, "");
    given->request.k = 301;
    given->buffers.values = given->buffers.indices; /* which fit no better: k is what is named */
    expect("k", call(given), ST_E_ARGUMENT, "k is 301 but the processes have 300 columns");
    given->request.cols = 0;
    given->request.k = 0;
    expect("no columns at all", call(given), ST_OK, "");
    given->request.k = 1;
    expect("k of nothing", call(given), ST_E_ARGUMENT, "k is 1");
    expect("another's communicator", st_mpi_rank(context, MPI_COMM_NULL, -1, &given->request, 0, &given->buffers), ST_E_ARGUMENT,
           "comm is");
}

/* The lowest row, then column, of the whole, for both ways of ranking. */
static void check_nan(void) {
    for (int32_t kind = ST_TOPK; kind <= ST_MIDK; kind++) {
        struct arguments *given = good_arguments(kind);
        given->request.nan_rule = ST_NAN_ERROR;
        given->request.k = 60;
        expect("no NaN", call(given), ST_OK, "");
        if (rank == 0) given->input[3][0] = NAN;
        if (rank == 1) given->input[2][7] = NAN;
        if (rank == 2) given->input[2][1] = -NAN;
        expect("NaN", call(given), ST_E_NAN, "row 2, column 107 is NaN, and the NaN policy is error");
    }
}

/* With this k, each row is a batch of its own. A fault in a later one is reported as if all rows were merged at once. */
static void check_later_batches(void) {
    struct arguments *given = good_arguments(ST_TOPK);
    given->request.k = 3 * COLS;
    given->request.nan_rule = ST_NAN_ERROR;
    given->buffers.row_list = given->row_list;
    given->buffers.row_list_count = 2;
    given->row_list[0] = 3;
    if (rank == 0) given->input[3][0] = NAN;
    if (rank == 2) given->input[1][5] = NAN;
    expect("a lower row that is listed later", call(given), ST_E_NAN, "row 1, column 205 is NaN");

    given->row_list[1] = ROWS;
    expect("a wrong row after a NaN", call(given), ST_E_ARGUMENT, "row_list[1] is 4");
}

/* Each allocation on one process fails once: the library's own, then the engine's. */
static void check_memory(int of_engine) {
    for (int32_t kind = ST_TOPK; kind <= ST_MIDK; kind++) {
        int64_t n = 0;
        for (int done = 0; !done && n < 200;) {
            struct arguments *given = good_arguments(kind);
            st_failing_host host;
            st_context *healthy = context, *failing = NULL;
            given->request.k = 60;
            given->request.order = ST_UNSORTED;
            st_failing_host_open(&host, 0);
            const st_context_options options = {.struct_size = sizeof options, .threads = 1, .host = &host.host};
            if (st_context_create(&options, &failing) != ST_OK) MPI_Abort(MPI_COMM_WORLD, 2);
            context = failing;
            const int unlucky = rank == ++n % 3;
            if (unlucky && of_engine) host.fail_at = host.events + n;
            if (unlucky && !of_engine) fail_at = n;
            const st_status status = call(given);
            done = unlucky && (of_engine ? host.failures == 0 : fail_at > 0); /* there was no such allocation */
            fail_at = 0;
            MPI_Allreduce(MPI_IN_PLACE, &done, 1, MPI_INT, MPI_MAX, MPI_COMM_WORLD);
            expect("memory", status, done ? ST_OK : ST_E_MEMORY, done ? "" : "no memory");
            context = healthy;
            st_context_destroy(failing);
            failures += !st_failing_host_close(&host);
        }
        if (n < 4) failures++;
    }
}

/* Medians of short rows are merged, and twice the rows take no more memory. */
static void check_growth(void) {
    enum { MANY = 2 * (ST_MPI_BATCH / 8 + 1), SHORT = 5 }; /* the median of 15 columns takes 8 entries */
    static float input[MANY][SHORT], medians[MANY];
    for (int row = 0; row < MANY; row++)
        for (int column = 0; column < SHORT; column++) input[row][column] = (float)(row + (rank * SHORT + column) * 4 % (3 * SHORT));

    const st_rank_buffers buffers = {.struct_size = sizeof buffers, .input = input, .values = medians};
    size_t bytes[2];
    for (int half = 0; half < 2; half++) {
        st_rank_request request;
        st_rank_request_init(&request, ST_MIDK, MANY >> half, SHORT, 1);
        request.outputs = ST_OUT_VALUES;
        allocated = 0;
        expect("many rows", st_mpi_rank(context, MPI_COMM_WORLD, -1, &request, (int64_t)rank * SHORT, &buffers), ST_OK, "");
        bytes[half] = allocated;
    }

    int is_wrong = bytes[0] != bytes[1];
    for (int row = 0; row < MANY; row++) is_wrong |= medians[row] != (float)(row + 7);
    if (is_wrong) printf("FAILED: many rows on process %d: wrong medians, or %zu bytes instead of %zu\n", rank, bytes[0], bytes[1]);
    failures += is_wrong;
}

int main(int argc, char **argv) {
    const st_context_options options = {.struct_size = sizeof options, .threads = 1};
    int size;
    if (st_context_create(&options, &context) != ST_OK) return 2;
    if (st_mpi_rank(context, 0, -1, NULL, 0, NULL) != ST_E_STATE || strstr(st_last_message(), "not initialized") == NULL) return 3;
    MPI_Init(&argc, &argv);
    MPI_Comm_rank(MPI_COMM_WORLD, &rank);
    MPI_Comm_size(MPI_COMM_WORLD, &size);
    if (size != 3) MPI_Abort(MPI_COMM_WORLD, 2);
    write_whole_lines();
    check_fields();
    check_arguments();
    check_nan();
    check_later_batches();
    check_memory(0);
    check_memory(1);
    check_growth();
    MPI_Allreduce(MPI_IN_PLACE, &failures, 1, MPI_INT, MPI_SUM, MPI_COMM_WORLD);
    if (rank == 0) printf("%d failures\n", failures);
    MPI_Finalize();
    failures += st_mpi_rank(context, MPI_COMM_WORLD, -1, NULL, 0, NULL) != ST_E_STATE;
    st_context_destroy(context);
    return failures > 0;
}
