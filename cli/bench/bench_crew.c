/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* bench_crew.c - threads for peers and for the read limit, awake before the clock starts; and the read limit itself. */
#include <pthread.h>
#include <sched.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#if defined(__x86_64__) && defined(__APPLE__)
#include <sys/sysctl.h>
#elif defined(__x86_64__)
#include <cpuid.h>
#endif

#include "bench/bench.h"
#include "support/clock.h"

typedef struct member {
    st_bench_crew *crew;
    pthread_t thread;
    int32_t worker;
} member;

struct st_bench_crew {
    pthread_mutex_t mutex;
    pthread_cond_t wake;
    uint64_t posted; /* number of the job below; guarded by mutex, as the job is */
    int32_t workers;
    int32_t closing;
    st_bench_job *job;
    void *argument;
    atomic_int ready, done;
    _Atomic uint64_t started; /* number of the job whose clock runs */
    int32_t threads;
    member members[];
};

/* A short wait in place; with more threads than CPUs the others must get to run. */
static void pause_briefly(unsigned *turns) {
    if (++*turns % 256 == 0) {
        sched_yield();
    }
}

static void *serve(void *argument) {
    const member *self = argument;
    st_bench_crew *crew = self->crew;
    uint64_t seen = 0;
    for (;;) {
        pthread_mutex_lock(&crew->mutex);
        while (crew->posted == seen && !crew->closing) {
            pthread_cond_wait(&crew->wake, &crew->mutex);
        }
        const int closing = crew->closing;
        seen = crew->posted;
        const int32_t workers = crew->workers;
        st_bench_job *job = crew->job;
        void *what = crew->argument;
        pthread_mutex_unlock(&crew->mutex);
        if (closing) {
            return NULL;
        }
        if (self->worker >= workers) {
            continue;
        }
        unsigned turns = 0;
        atomic_fetch_add(&crew->ready, 1);
        while (atomic_load(&crew->started) != seen) {
            pause_briefly(&turns);
        }
        job(what, self->worker, workers);
        atomic_fetch_add(&crew->done, 1);
    }
}

st_bench_crew *st_bench_crew_start(int32_t threads) {
    st_bench_crew *crew = calloc(1, sizeof *crew + (size_t)threads * sizeof(member));
    if (!crew) {
        return NULL;
    }
    pthread_mutex_init(&crew->mutex, NULL);
    pthread_cond_init(&crew->wake, NULL);
    for (crew->threads = 1; crew->threads < threads; crew->threads++) {
        member *next = &crew->members[crew->threads];
        next->crew = crew;
        next->worker = crew->threads;
        if (pthread_create(&next->thread, NULL, serve, next) != 0) {
            st_bench_crew_stop(crew);
            return NULL;
        }
    }
    return crew;
}

void st_bench_crew_stop(st_bench_crew *crew) {
    if (!crew) {
        return;
    }
    pthread_mutex_lock(&crew->mutex);
    crew->closing = 1;
    pthread_cond_broadcast(&crew->wake);
    pthread_mutex_unlock(&crew->mutex);
    for (int32_t i = 1; i < crew->threads; i++) {
        pthread_join(crew->members[i].thread, NULL);
    }
    pthread_cond_destroy(&crew->wake);
    pthread_mutex_destroy(&crew->mutex);
    free(crew);
}

double st_bench_crew_run(st_bench_crew *crew, int32_t workers, st_bench_job *job, void *argument) {
    if (workers > crew->threads) {
        workers = crew->threads;
    }
    if (workers <= 1) {
        const double start = st_cli_now();
        job(argument, 0, 1);
        return st_cli_now() - start;
    }
    unsigned turns = 0;
    pthread_mutex_lock(&crew->mutex);
    atomic_store(&crew->ready, 0);
    atomic_store(&crew->done, 0);
    crew->job = job;
    crew->argument = argument;
    crew->workers = workers;
    const uint64_t number = ++crew->posted;
    pthread_cond_broadcast(&crew->wake);
    pthread_mutex_unlock(&crew->mutex);
    while (atomic_load(&crew->ready) < workers - 1) {
        pause_briefly(&turns);
    }
    const double start = st_cli_now();
    atomic_store(&crew->started, number);
    job(argument, 0, workers);
    while (atomic_load(&crew->done) < workers - 1) {
        pause_briefly(&turns);
    }
    return st_cli_now() - start;
}

/* ---- the read limit: a sum over the bytes, in the widest registers ----------------------------------------------- */

/*
 * Four sums at once, in lanes as wide as a register: a compiler keeps wider ones in memory, and reads no faster than they are
 * stored. The bytes are divided into `streams` parts, and 256 bytes of each are read in turn.
 */
#define READ_WITH(name, attributes, width)                                                                             \
    typedef uint64_t name##_lanes __attribute__((vector_size(width), may_alias, aligned(1)));                          \
    attributes static uint64_t name(const unsigned char *memory, size_t bytes, size_t streams) {                       \
        name##_lanes a = {0}, b = {0}, c = {0}, d = {0};                                                               \
        const size_t length = bytes / 256 / streams * 256, step = streams == 1 ? 256 : length;                         \
        const size_t whole = streams * length;                                                                         \
        for (size_t first = 0; first < step; first += 256) {                                                           \
            for (size_t at = first; at < whole; at += step) {                                                          \
                const name##_lanes *block = (const name##_lanes *)(const void *)(memory + at);                         \
                for (int i = 0; i < 256 / (width); i += 4) {                                                           \
                    a += block[i];                                                                                     \
                    b += block[i + 1];                                                                                 \
                    c += block[i + 2];                                                                                 \
                    d += block[i + 3];                                                                                 \
                }                                                                                                      \
            }                                                                                                          \
        }                                                                                                              \
        a += b + c + d;                                                                                                \
        uint64_t total = 0;                                                                                            \
        for (int i = 0; i < (width) / 8; i++) {                                                                        \
            total += a[i];                                                                                             \
        }                                                                                                              \
        for (size_t at = whole; at < bytes; at++) {                                                                    \
            total += memory[at];                                                                                       \
        }                                                                                                              \
        return total;                                                                                                  \
    }

READ_WITH(read_portable, , 16)
#if defined(__x86_64__)
READ_WITH(read_avx2, __attribute__((target("avx2"))), 32)
READ_WITH(read_avx512, __attribute__((target("avx512f"))), 64)

#if defined(__APPLE__)
/* By the system: __builtin_cpu_supports calls a library that not all compilers bring. */
static int has(const char *name) {
    int there = 0;
    size_t size = sizeof there;
    return sysctlbyname(name, &there, &size, NULL, 0) == 0 && there != 0;
}
static int has_avx2(void) { return has("hw.optional.avx2_0"); }
static int has_avx512(void) { return has("hw.optional.avx512f"); }
#else
/* By CPUID, for the same reason. registers: the bits of XCR0 that say that the system keeps them. */
static int has(unsigned feature, unsigned registers) {
    unsigned a, b, c, d, kept;
    if (!__get_cpuid(1, &a, &b, &c, &d) || !(c & bit_OSXSAVE)) return 0;
    __asm__ __volatile__("xgetbv" : "=a"(kept), "=d"(d) : "c"(0));
    return (kept & registers) == registers && __get_cpuid_count(7, 0, &a, &b, &c, &d) && (b & feature);
}
static int has_avx2(void) { return has(bit_AVX2, 0x06); }
static int has_avx512(void) { return has(bit_AVX512F, 0xe6); }
#endif
#endif

typedef struct read_job {
    const unsigned char *memory;
    size_t bytes, streams;
    int64_t repeats;
    uint64_t (*read)(const unsigned char *memory, size_t bytes, size_t streams);
} read_job;

/* Streams of 128 KiB are faster than longer ones. What does not fill a round of turns is read as one stream. */
static uint64_t read_streams(const read_job *job, size_t first, size_t last) {
    const size_t block = job->streams << 17, end = last - (last - first) % (256 * job->streams);
    uint64_t total = 0;
    for (size_t at = first; at < end; at += block) total += job->read(job->memory + at, end - at < block ? end - at : block, job->streams);
    return total + job->read(job->memory + end, last - end, 1);
}

static void read_part(void *argument, int32_t worker, int32_t workers) {
    const read_job *job = argument;
    const size_t blocks = job->bytes / 256;
    const size_t share = blocks / (size_t)workers * 256;
    const size_t first = share * (size_t)worker;
    const size_t last = worker == workers - 1 ? job->bytes : first + share;
    for (int64_t i = 0; i < job->repeats; i++) {
        uint64_t total = job->streams == 1 ? job->read(job->memory + first, last - first, 1) : read_streams(job, first, last);
        __asm__ volatile("" : "+r"(total) : : "memory"); /* or the sum would be dropped, or taken once for all repeats */
    }
}

double st_bench_read(st_bench_crew *crew, int32_t threads, const void *memory, size_t bytes, int64_t repeats) {
    read_job job = {memory, bytes, 1, repeats, read_portable};
#if defined(__x86_64__)
    static _Thread_local int bits; /* asked once: in a virtual machine CPUID takes long, and stirs the caches */
    if (bits == 0) bits = has_avx512() ? 512 : has_avx2() ? 256 : 128;
    if (bits > 128) job.read = bits == 512 ? read_avx512 : read_avx2;
#endif
    /* A second thread for less than 64 KiB costs more than it reads: the limit is the faster way. */
    const size_t useful = bytes / 65536;
    const int32_t workers = useful < (size_t)threads ? (useful > 0 ? (int32_t)useful : 1) : threads;
    double best = st_bench_crew_run(crew, workers, read_part, &job);
    /* One stream does not reach the bandwidth of memory, and the best number depends on the CPU. */
    for (job.streams = 4; job.streams <= 8 && useful > 0; job.streams *= 2) {
        const double ns = st_bench_crew_run(crew, workers, read_part, &job);
        if (ns < best) best = ns;
    }
    return best / (double)repeats;
}
