/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* bench_fft.c - benchmarks FFTs of contiguous complex rows, against FFTW's measured plans if FFTW is installed. */
#include "bench/bench_fft.h"

#include <dlfcn.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "support/clock.h"
#include "support/interrupt.h"

/* The minimum duration of one timing sample, in nanoseconds. Faster transforms are repeated until they take this long. */
enum { LEAST_SAMPLE = 200000 };

/* The maximum number of transforms that are queued on a device before the host waits for them. */
enum { IN_FLIGHT = 16 };

/* The memory estimate of a case, in arrays: the input, the output, the reference result, and about one more for FFTW's own use. */
enum { ARRAYS = 4 };

/* ---- FFTW -------------------------------------------------------------------------------------------------------- */

/*
 * The FFTW symbols that are loaded at run time; see "FFTW Reference" at fftw.org. Its header is not included, so its constants are passed
 * as numbers: FFTW_MEASURE is the flag 0, and FFTW_FORWARD is the sign -1.
 */
typedef struct fftw {
    void *(*plan_many_dft)(int rank, const int *lengths, int lines, void *in, const int *in_sizes, int in_stride, int in_distance,
                           void *out, const int *out_sizes, int out_stride, int out_distance, int sign, unsigned flags);
    void (*execute)(const void *plan);
    void (*destroy_plan)(void *plan);
    int (*init_threads)(void);
    void (*plan_with_nthreads)(int threads);
    const char *version;
} fftw;

/*
 * Looks up the symbol <prefix>_<name>, and stores its address in the pointer that `function` points to. Returns 0 if it is missing. The
 * address is copied with memcpy, because ISO C cannot convert dlsym's void * to a function pointer.
 */
static int find(void *library, const char *prefix, const char *name, void *function) {
    char symbol[64];
    snprintf(symbol, sizeof symbol, "%s_%s", prefix, name);
    void *const found = library ? dlsym(library, symbol) : NULL;
    memcpy(function, &found, sizeof found);
    return found != NULL;
}

/*
 * Loads the FFTW library for the precision of `dtype`, and fills *found. Returns 0 if it is missing, or cannot use that many threads.
 *
 * FFTW's threading library is loaded only if threads > 1. If an earlier case loaded it, its functions are looked up even for one thread,
 * because the earlier thread count must be reset. Neither library is ever unloaded.
 */
static int open_fftw(st_dtype dtype, int32_t threads, fftw *found) {
    const char *prefix = dtype == ST_F64 ? "fftw" : "fftwf";
    memset(found, 0, sizeof *found);
    void *const library = dlopen(dtype == ST_F64 ? "libfftw3.so.3" : "libfftw3f.so.3", RTLD_NOW | RTLD_GLOBAL);
    void *const shared =
        dlopen(dtype == ST_F64 ? "libfftw3_threads.so.3" : "libfftw3f_threads.so.3", threads > 1 ? RTLD_NOW : RTLD_NOW | RTLD_NOLOAD);
    if (!find(library, prefix, "plan_many_dft", &found->plan_many_dft) || !find(library, prefix, "execute", &found->execute) ||
        !find(library, prefix, "destroy_plan", &found->destroy_plan) || !find(library, prefix, "version", &found->version)) {
        return 0;
    }
    const int has_threads = find(shared, prefix, "init_threads", &found->init_threads) && found->init_threads() != 0 &&
                            find(shared, prefix, "plan_with_nthreads", &found->plan_with_nthreads);
    return threads == 1 || has_threads;
}

static const char *fftw_version(void) {
    fftw found;
    return open_fftw(ST_F32, 1, &found) || open_fftw(ST_F64, 1, &found) ? found.version : "";
}

static const st_bench_peer fftw_peer = {.name = "fftw", .about = "measured plans (FFTW_MEASURE)", .version = fftw_version};

/* ---- contenders -------------------------------------------------------------------------------------------------- */

static int wants_fftw(const st_bench_against *against) { return against->all || against->count > 0; /* no other name passes inspection */ }

int st_bench_inspect_transforms(const st_bench_lab *lab, const st_bench_matrix *matrix, const st_bench_against *against) {
    fftw found;
    for (int32_t i = 0; i < against->count; i++) {
        if (strcmp(against->names[i], fftw_peer.name) != 0) {
            return st_cli_usage("bench", "--against: '%s' has no FFT; give fftw, all or none", against->names[i]);
        }
    }
    for (int64_t i = 0; i < matrix->count; i++) {
        const st_bench_case *point = &matrix->cases[i];
        const double bytes = (double)point->rows * (double)point->cols * 2 * (double)st_dtype_size(point->dtype) * ARRAYS;
        if (point->dtype != ST_F32 && point->dtype != ST_F64) {
            return st_cli_usage("bench", "--dtypes: FFTs support f32 and f64, not %s", st_dtype_name(point->dtype));
        }
        if (bytes > 9e18 || (lab->memory > 0 && bytes > (double)lab->memory)) {
            return st_cli_usage("bench", "--shapes: transforms of %lldx%lld do not fit in memory; use fewer rows", (long long)point->rows,
                                (long long)point->cols);
        }
        if (against->count > 0 && !open_fftw(point->dtype, point->threads, &found)) {
            return st_cli_fail("bench", "--against: fftw was not found for %s; install libfftw3, or leave it out",
                               st_dtype_name(point->dtype));
        }
    }
    return 0;
}

int st_bench_gather_transforms(const st_bench_lab *lab, const st_bench_case *point, const st_bench_against *against,
                               st_bench_lineup *lineup) {
    fftw found;
    st_rank_request request;
    st_plan plan;
    const int with_fftw = wants_fftw(against) && open_fftw(point->dtype, point->threads, &found);
    st_rank_request_init(&request, ST_FFT, point->rows, point->cols, 0);
    request.dtype = point->dtype;
    request.threads = point->threads;
    if (st_plan_request(lab->context, &request, lab->device, NULL, &plan) != ST_OK) {
        return st_cli_fail("bench", "%s", st_last_message());
    }
    lineup->count = 2 + with_fftw;
    lineup->list = calloc((size_t)lineup->count, sizeof *lineup->list);
    if (!lineup->list) {
        return st_cli_fail("bench", "not enough memory for a case");
    }
    lineup->list[0] = lineup->list[lineup->count - 1] = (st_bench_contender){.name = "spiraltorch", .plan = plan};
    if (with_fftw) lineup->list[1] = (st_bench_contender){.name = "fftw", .peer = &fftw_peer};
    return 0;
}

/* ---- one case ---------------------------------------------------------------------------------------------------- */

typedef struct transforms {
    const st_bench_case *point;
    size_t numbers; /* real ones, of each array */
    void *input, *output, *right, *workspace;
    uint64_t workspace_bytes;
    st_memory *device_input, *device_output; /* device copies of input and output; NULL if the device has no memory of its own */
    st_fft *fft;
    fftw library;
    void *plan; /* FFTW's */
} transforms;

static int make_fftw_plan(transforms *run) {
    const int length = (int)run->point->cols, lines = (int)run->point->rows;
    if (run->point->cols > INT32_MAX || run->point->rows > INT32_MAX || !open_fftw(run->point->dtype, run->point->threads, &run->library)) {
        return 0;
    }
    if (run->library.plan_with_nthreads) {
        run->library.plan_with_nthreads(run->point->threads);
    }
    run->plan = run->library.plan_many_dft(1, &length, lines, run->input, NULL, 1, length, run->output, NULL, 1, length, -1, 0);
    return run->plan != NULL;
}

static st_status place_on_device(const st_bench_lab *lab, const char *device, uint64_t bytes, transforms *run) {
    st_status status = st_memory_create(lab->context, device, bytes, &run->device_input);
    if (status == ST_E_UNSUPPORTED) {
        return ST_OK;
    }
    status = status == ST_OK ? st_memory_create(lab->context, device, bytes, &run->device_output) : status;
    return status == ST_OK ? st_memory_upload(run->device_input, 0, run->input, bytes) : status;
}

/* Allocates the arrays and plans the transforms. The input is generated after FFTW's planning, which overwrites the arrays. */
static int set_up(const st_bench_lab *lab, const st_bench_case *point, const char *device, int with_fftw, transforms *run) {
    const int64_t extents[] = {point->rows, point->cols};
    st_fft_request request;
    const size_t bytes = run->numbers * (size_t)st_dtype_size(point->dtype), rounded = (bytes + 63) / 64 * 64;
    st_fft_request_init(&request, ST_FFT_COMPLEX, point->dtype, 2, extents);
    request.threads = point->threads;
    request.allow_infinite = 1;
    run->input = aligned_alloc(64, rounded);
    run->output = aligned_alloc(64, rounded);
    run->right = aligned_alloc(64, rounded);
    if (!run->input || !run->output || !run->right) {
        return st_cli_fail("bench", "not enough memory for %lldx%lld; use fewer rows", (long long)point->rows, (long long)point->cols);
    }
    if (with_fftw && !make_fftw_plan(run)) {
        return st_cli_fail("bench", "fftw: cannot plan %lldx%lld; leave it out with --against none", (long long)point->rows,
                           (long long)point->cols);
    }
    if (st_unit_normal(point->dtype, point->rows, 2 * point->cols, run->input) != ST_OK ||
        place_on_device(lab, device, bytes, run) != ST_OK || st_fft_create(lab->context, &request, device, NULL, &run->fft) != ST_OK) {
        return st_cli_fail("bench", "%s", st_last_message());
    }
    run->workspace_bytes = st_fft_workspace(run->fft);
    run->workspace = malloc((size_t)run->workspace_bytes + 1);
    return run->workspace ? 0 : st_cli_fail("bench", "not enough memory for a workspace");
}

static void clear(transforms *run) {
    if (run->plan) {
        run->library.destroy_plan(run->plan);
    }
    st_fft_destroy(run->fft);
    st_memory_destroy(run->device_input);
    st_memory_destroy(run->device_output);
    free(run->workspace);
    free(run->right);
    free(run->output);
    free(run->input);
}

/* Queues `repeats` transforms on the device. Every IN_FLIGHT-th call, including the last, passes no fence and therefore blocks. */
static st_status run_there(const transforms *run, int64_t repeats) {
    const st_memory_place input = {run->device_input, 0}, output = {run->device_output, 0};
    st_status status = ST_OK;
    for (int64_t left = repeats; left > 0 && status == ST_OK; left--) {
        st_fence *fence = NULL;
        status = st_fft_run_on(run->fft, &input, &output, left % IN_FLIGHT == 1 ? NULL : &fence);
        st_fence_destroy(fence);
    }
    return status;
}

/* Runs the transform `repeats` times. Returns the mean time per run in nanoseconds, or -1 on failure. */
static double time_of(const transforms *run, const st_bench_contender *contender, int64_t repeats) {
    const double start = st_cli_now();
    if (!contender->peer && run->device_input) {
        return run_there(run, repeats) == ST_OK ? (st_cli_now() - start) / (double)repeats : -1;
    }
    for (int64_t i = 0; i < repeats; i++) {
        if (contender->peer && run->plan) {
            run->library.execute(run->plan);
        } else if (st_fft_run(run->fft, run->input, run->output, run->workspace, run->workspace_bytes) != ST_OK) {
            return -1;
        }
    }
    return (st_cli_now() - start) / (double)repeats;
}

static double number_at(const transforms *run, const void *numbers, size_t at) {
    return run->point->dtype == ST_F64 ? ((const double *)numbers)[at] : (double)((const float *)numbers)[at];
}

/* Returns whether the output matches the reference result: the relative RMS error must be small enough to be due to rounding. */
static int matches_reference(const transforms *run) {
    const double eps = run->point->dtype == ST_F64 ? 2.3e-16 : 1.2e-7;
    double power = 0, error = 0;
    for (size_t i = 0; i < run->numbers; i++) {
        const double right = number_at(run, run->right, i), off = number_at(run, run->output, i) - right;
        power += right * right;
        error += off * off;
    }
    return sqrt(error / power) <= 5 * eps * sqrt(log2(2 * (double)run->point->cols));
}

/* The CPU's result is what every contender must give. */
static st_status compute_reference(const st_bench_lab *lab, const transforms *run) {
    st_fft_request request;
    st_fft *fft = NULL;
    st_fft_request_init(&request, ST_FFT_COMPLEX, run->point->dtype, 2, (const int64_t[]){run->point->rows, run->point->cols});
    st_status status = st_fft_create(lab->context, &request, "cpu", NULL, &fft);
    if (status == ST_OK) status = st_fft_run(fft, run->input, run->right, NULL, 0);
    st_fft_destroy(fft);
    return status;
}

/* Leaves a contender's result in run->output, after overwriting what earlier runs wrote. Returns 0 on failure. */
static int run_poisoned(const transforms *run, const st_bench_contender *contender) {
    const size_t bytes = run->numbers * (size_t)st_dtype_size(run->point->dtype);
    const int is_on_device = !contender->peer && run->device_output;
    memset(run->output, 0xff, bytes);
    if (run->workspace) memset(run->workspace, 0xff, (size_t)run->workspace_bytes);
    if (is_on_device && st_memory_upload(run->device_output, 0, run->output, bytes) != ST_OK) return 0;
    st_set_buffer_poisoning(1);
    const double ns = time_of(run, contender, 1);
    st_set_buffer_poisoning(0);
    return ns >= 0 && (!is_on_device || st_memory_download(run->device_output, 0, run->output, bytes) == ST_OK);
}

static int check(const st_bench_lab *lab, const transforms *run, const st_bench_lineup *lineup, int64_t *repeats,
                 st_bench_finding *findings) {
    if (compute_reference(lab, run) != ST_OK) return st_cli_fail("bench", "%s", st_last_message());
    for (int32_t i = 0; i < lineup->count; i++) {
        const st_bench_contender *contender = &lineup->list[i];
        if (!run_poisoned(run, contender)) return st_cli_fail("bench", "%s", st_last_message());
        if (!matches_reference(run)) {
            return st_cli_fail("bench", "wrong answer: %s and spiraltorch on the CPU differ in %lldx%lld by more than rounding",
                               contender->peer ? contender->name : contender->plan.kernel, (long long)run->point->rows,
                               (long long)run->point->cols);
        }
        const double ns = time_of(run, contender, 1); /* the first run warmed caches and pages */
        if (ns < 0) return st_cli_fail("bench", "%s", st_last_message());
        repeats[i] = ns < LEAST_SAMPLE ? (int64_t)(LEAST_SAMPLE / (ns < 1 ? 1 : ns)) + 1 : 1;
        findings[i].threads = run->point->threads;
        snprintf(findings[i].how, sizeof findings[i].how, "%s", contender->peer ? fftw_peer.about : "");
    }
    return 0;
}

static int time_all(st_bench_lab *lab, const transforms *run, const st_bench_lineup *lineup, const int64_t *repeats,
                    st_bench_samples *samples) {
    const size_t bytes = run->numbers * (size_t)st_dtype_size(run->point->dtype);
    for (int64_t rep = 0; rep < lab->reps; rep++) {
        const int32_t first = (int32_t)(st_bench_random(&lab->random) % (uint64_t)lineup->count);
        for (int32_t i = 0; i < lineup->count; i++) {
            const int32_t who = (first + i) % lineup->count;
            const int64_t at = who * lab->reps + rep;
            if (st_cli_interrupted()) {
                return 130;
            }
            samples->read_ns[at] = st_bench_read(lab->crew, run->point->threads, run->input, bytes, repeats[0]);
            samples->ns[at] = time_of(run, &lineup->list[who], repeats[who]);
            if (samples->ns[at] < 0) {
                return st_cli_fail("bench", "%s", st_last_message());
            }
        }
        st_progress_add(lab->progress, 1);
    }
    return 0;
}

int st_bench_measure_transforms(st_bench_lab *lab, const st_bench_case *point, const st_bench_lineup *lineup, st_bench_samples *samples,
                                st_bench_finding *findings) {
    transforms run = {.point = point, .numbers = 2 * (size_t)point->rows * (size_t)point->cols};
    int64_t repeats[3] = {1, 1, 1};
    int status = set_up(lab, point, lineup->list[0].plan.device, lineup->count == 3, &run);
    status = status == 0 ? check(lab, &run, lineup, repeats, findings) : status;
    status = status == 0 ? time_all(lab, &run, lineup, repeats, samples) : status;
    clear(&run);
    return status;
}
