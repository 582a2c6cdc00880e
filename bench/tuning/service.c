/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * service.c - a simulated service with a chosen mix of selections, for service.py. It prints one JSON object with the CPU times of its
 * calls in microseconds, planning and trials included. Its total adds the tuner's thread, and opening and closing the context. The
 * environment sets the rules and turns Self-Rewrite on.
 *
 *     service MIX CALLS THREADS
 *
 *     fixed     8 x 4,096, k = 16
 *     width     3,000 to 4,000 columns
 *     batch     1 to 16 rows, and four values of k
 *     lengths   3,000 to 4,000 columns, of which every other call uses an eighth
 *     slices    24 requests of about 200,000 elements, whose widths vary by 20%; 1 call in 5 is a slice of columns
 *     mixed     about 270 buckets
 *     many      about 1,600 buckets
 *     late      one shape, after 400 calls of `mixed`
 */
#define _GNU_SOURCE /* erand48 and usleep */
#include <math.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include <spiraltorch/spiraltorch.h>

enum { POOL = 1 << 20, MAX_OFFSET = 1 << 16, MAX_ROWS = 64, MAX_OUTPUTS = 1 << 14, MAX_THREADS = 64 };
enum { EARLY_CALLS = 400, CALLS_PER_PAUSE = 32, CALLS_PER_CHECK = 17 };

typedef enum mix { FIXED, WIDTH, BATCH, LENGTHS, SLICES, MIXED, MANY, LATE, MIXES } mix;
static const char *const mix_names[MIXES] = {"fixed", "width", "batch", "lengths", "slices", "mixed", "many", "late"};

static struct service {
    st_context *context;
    mix mix;
    long calls, threads;
    float floats[POOL];
    double doubles[POOL];
    double *micros; /* one per call */
} service;

typedef struct worker {
    pthread_t thread;
    long number;
    double other_micros; /* spent outside the calls */
    double values[MAX_OUTPUTS];
    int64_t indices[MAX_OUTPUTS], expected[MAX_OUTPUTS], lengths[MAX_ROWS];
} worker;

static void require(int is_true, const char *why) {
    if (is_true) return;
    fprintf(stderr, "service: %s\n", why);
    exit(1);
}

static void require_ok(st_status status) { require(status == ST_OK, st_last_message()); }

static double cpu_micros(clockid_t clock) {
    struct timespec now;
    clock_gettime(clock, &now);
    return 1e6 * (double)now.tv_sec + 1e-3 * (double)now.tv_nsec;
}

static long uniform(unsigned short *seed, long low, long high) { return low + (long)(erand48(seed) * (double)(high - low + 1)); }
static long log_uniform(unsigned short *seed, double low, double high) { return (long)ceil(low * pow(high / low, erand48(seed))); }

static st_rank_request next_request(unsigned short *seed, long call) {
    static const long usual_k[] = {10, 20, 50, 100};
    const mix now = service.mix == LATE && call < EARLY_CALLS ? MIXED : service.mix;
    long rows = 8, cols = 4096, k = 16;
    if (now == WIDTH || now == LENGTHS) {
        cols = uniform(seed, 3000, 4000);
    } else if (now == BATCH) {
        rows = uniform(seed, 1, 16);
        k = usual_k[uniform(seed, 0, 3)];
    } else if (now == SLICES) {
        rows = 8L << uniform(seed, 0, 3);
        cols = uniform(seed, 160000, 240000) / rows;
        k = usual_k[uniform(seed, 0, 2)];
    } else if (now == LATE) {
        rows = 40;
        cols = 2000;
        k = 300;
    } else if (now == MIXED || now == MANY) {
        rows = log_uniform(seed, 0.5, now == MIXED ? 32 : 16);
        cols = log_uniform(seed, 512, 16384);
        k = log_uniform(seed, now == MIXED ? 0.5 : 1, 256);
    }

    st_rank_request request;
    st_rank_request_init(&request, (now == MANY || now == SLICES) && uniform(seed, 0, 1) ? ST_BOTTOMK : ST_TOPK, rows, cols, k);
    if (now == SLICES && uniform(seed, 0, 4) == 0) request.row_stride = 250000 / rows;
    if (now == MANY && uniform(seed, 0, 1)) request.dtype = ST_F64;
    if (now == MANY && uniform(seed, 0, 1)) request.order = ST_UNSORTED;
    request.threads = 1;
    return request;
}

/* Compares a call's indices with those of the NULL context, which has no rules. */
static void verify(worker *self, const st_rank_request *request, st_rank_buffers buffers) {
    buffers.indices = self->expected;
    require_ok(st_rank(NULL, request, &buffers));
    require(memcmp(self->indices, self->expected, (size_t)(request->rows * request->k) * sizeof(int64_t)) == 0, "a result is wrong");
}

static void *serve(void *argument) {
    worker *self = argument;
    unsigned short seed[3] = {7, (unsigned short)self->number, 1};
    st_rank_buffers buffers = {.struct_size = sizeof buffers, .values = self->values, .indices = self->indices};
    if (service.mix == LENGTHS) buffers.lengths = self->lengths;

    for (long call = self->number, turn = 0; call < service.calls; call += service.threads, turn++) {
        const st_rank_request request = next_request(seed, call);
        const long offset = uniform(seed, 0, MAX_OFFSET);
        buffers.input = request.dtype == ST_F64 ? (void *)(service.doubles + offset) : (void *)(service.floats + offset);
        for (int row = 0; row < request.rows; row++) self->lengths[row] = call % 2 ? request.cols : request.cols / 8;

        const double start = cpu_micros(CLOCK_THREAD_CPUTIME_ID);
        require_ok(st_rank(service.context, &request, &buffers));
        service.micros[call] = cpu_micros(CLOCK_THREAD_CPUTIME_ID) - start;
        self->other_micros -= service.micros[call];

        if (turn % CALLS_PER_CHECK == 0) verify(self, &request, buffers);
        if (turn % CALLS_PER_PAUSE == 0) usleep(100); /* a service is not always busy */
    }
    self->other_micros += cpu_micros(CLOCK_THREAD_CPUTIME_ID);
    return NULL;
}

static int ascending(const void *left, const void *right) {
    const double a = *(const double *)left, b = *(const double *)right;
    return (a > b) - (a < b);
}

static void print_times(const char *name, double *micros, long count) {
    double sum = 0;
    for (long i = 0; i < count; i++) sum += micros[i];
    qsort(micros, (size_t)count, sizeof *micros, ascending);
    printf("\"%s\": {\"mean\": %.2f, \"p99\": %.2f, \"p99.9\": %.2f}, ", name, sum / (double)count, micros[count * 99 / 100],
           micros[count * 999 / 1000]);
}

static void read_arguments(int count, char **arguments) {
    require(count == 4, "usage: service fixed|width|batch|lengths|slices|mixed|many|late CALLS THREADS");
    while (service.mix < MIXES && strcmp(mix_names[service.mix], arguments[1]) != 0) service.mix++;
    service.calls = strtol(arguments[2], NULL, 10);
    service.threads = strtol(arguments[3], NULL, 10);
    require(service.mix < MIXES, "MIX is not one of fixed, width, batch, lengths, slices, mixed, many and late");
    require(service.calls >= 2, "CALLS must be at least 2");
    require(service.threads >= 1 && service.threads <= MAX_THREADS, "THREADS must be from 1 to 64");
}

int main(int count, char **arguments) {
    static worker workers[MAX_THREADS];
    unsigned short seed[3] = {1, 2, 3};
    read_arguments(count, arguments);
    service.micros = calloc((size_t)service.calls, sizeof *service.micros);
    require(service.micros != NULL, "no memory for so many calls");
    for (long i = 0; i < POOL; i++) {
        service.doubles[i] = erand48(seed);
        service.floats[i] = (float)service.doubles[i];
    }

    const double start = cpu_micros(CLOCK_PROCESS_CPUTIME_ID);
    require_ok(st_context_create(NULL, &service.context));
    for (long i = 0; i < service.threads; i++) {
        workers[i].number = i;
        require(pthread_create(&workers[i].thread, NULL, serve, &workers[i]) == 0, "cannot start a thread");
    }
    for (long i = 0; i < service.threads; i++) pthread_join(workers[i].thread, NULL);
    st_context_destroy(service.context);
    double total = cpu_micros(CLOCK_PROCESS_CPUTIME_ID) - start;
    for (long i = 0; i < service.threads; i++) total -= workers[i].other_micros;

    const long half = service.calls / 2;
    printf("{");
    print_times("first half", service.micros, half);
    print_times("second half", service.micros + half, service.calls - half);
    printf("\"process\": {\"total\": %.0f}}\n", total);
    free(service.micros);
    return 0;
}
