/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * resident_fft.c - transforms of complex numbers that lie on a device, timed, and compared with the CPU's in double precision. For run.py,
 * which writes cases, one a line: ROWS COLS. The answer to each is a line of JSON.
 */
#include <float.h>
#include <inttypes.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "batches.h"

enum { MOST_CANDIDATES = 64, LOOKED_AT = 16 }; /* the second: lines at both ends that are compared */

struct trial {
    st_context *context;
    const char *device;
    int64_t rows, cols;
    size_t bytes;
    float *numbers;
    st_memory *memories[2];
    const st_fft *fft;
};

static st_fence *begin_transform(const void *argument) {
    const struct trial *trial = argument;
    const st_memory_place from = {trial->memories[0], 0}, to = {trial->memories[1], 0};
    st_fence *fence = NULL;
    if (st_fft_run_on(trial->fft, &from, &to, &fence) != ST_OK) stop("run");
    return fence;
}

static st_fft *transform_of(const struct trial *trial, int32_t dtype, int64_t rows, const char *device, const st_choice *choice) {
    const int64_t extents[] = {rows, trial->cols};
    st_fft_request request;
    st_fft *fft;
    st_fft_request_init(&request, ST_FFT_COMPLEX, dtype, 2, extents);
    if (st_fft_create(trial->context, &request, device, choice, &fft) != ST_OK) stop("make");
    return fft;
}

/* Whether some lines from `first` on are as exact as docs/reference/fft.md has it. */
static int are_right(const struct trial *trial, int64_t first, int64_t lines) {
    const size_t words = (size_t)(2 * lines * trial->cols);
    float *got = malloc(words * sizeof *got);
    double *want = malloc(words * sizeof *want), error = 0, size = 0;
    if (got == NULL || want == NULL) stop("no memory");
    const uint64_t place = (uint64_t)(first * trial->cols) * 8;
    if (st_memory_download(trial->memories[1], place, got, words * sizeof *got) != ST_OK) stop("download");
    for (size_t i = 0; i < words; i++) want[i] = trial->numbers[place / 4 + i];
    st_fft *exact = transform_of(trial, ST_F64, lines, "cpu", NULL);
    if (st_fft_run(exact, want, want, NULL, 0) != ST_OK) stop("the CPU's answer");
    for (size_t i = 0; i < words; i++) {
        error += (got[i] - want[i]) * (got[i] - want[i]);
        size += want[i] * want[i];
    }
    st_fft_destroy(exact);
    free(got);
    free(want);
    return sqrt(error / size) <= FLT_EPSILON * sqrt(log2((double)trial->cols + 1));
}

static void report(struct trial *trial, const char *impl, const char *kernel, const st_choice *choice) {
    const int64_t lines = trial->rows < LOOKED_AT ? trial->rows : LOOKED_AT;
    st_fft *fft = transform_of(trial, ST_F32, trial->rows, trial->device, choice);
    trial->fft = fft;
    time_batch(begin_transform, trial, 1);
    const int right = are_right(trial, 0, lines) && are_right(trial, trial->rows - lines, lines);
    printf("{\"impl\": \"%s\", \"kernel\": \"%s\", \"device\": \"%s\", \"kind\": \"fft\", \"dtype\": \"f32\", \"rows\": %" PRId64
           ", \"cols\": %" PRId64 ", \"k\": 0, \"right\": %s, \"ns\": %.0f}\n",
           impl, kernel, trial->device, trial->rows, trial->cols, right ? "true" : "false",
           right ? time_calls(begin_transform, trial) : 0.0);
    fflush(stdout);
    st_fft_destroy(fft);
}

static void run_case(struct trial *trial, int all) {
    trial->bytes = (size_t)(trial->rows * trial->cols) * 8;
    trial->numbers = malloc(trial->bytes);
    if (trial->numbers == NULL) stop("no memory");
    uint32_t random = 1;
    for (size_t i = 0; i < trial->bytes / 4; i++) {
        random = random * 1664525u + 1013904223u;
        trial->numbers[i] = (float)(random >> 8) * 0x1p-23f - 1;
    }
    for (int i = 0; i < 2; i++)
        if (st_memory_create(trial->context, trial->device, trial->bytes, &trial->memories[i]) != ST_OK) stop("device memory");
    if (st_memory_upload(trial->memories[0], 0, trial->numbers, trial->bytes) != ST_OK) stop("upload");

    st_rank_request request;
    st_plan plan = {.struct_size = sizeof plan};
    st_choice choices[MOST_CANDIDATES];
    int32_t count = 0;
    st_rank_request_init(&request, ST_FFT, trial->rows, trial->cols, 0);
    if (st_plan_request(trial->context, &request, trial->device, NULL, &plan) != ST_OK) stop("plan");
    report(trial, "spiraltorch", plan.kernel, NULL);
    if (all && st_rank_candidates(trial->context, &request, trial->device, choices, MOST_CANDIDATES, &count) != ST_OK) stop("candidates");
    for (int32_t i = 0; i < count && i < MOST_CANDIDATES; i++) {
        char name[128];
        if (st_plan_with_choice(trial->context, &request, trial->device, &choices[i], &plan) != ST_OK) stop("candidate");
        snprintf(name, sizeof name, "spiraltorch:%s wg %d tile_cols %d segments %d", plan.kernel, plan.choice.wg, plan.choice.tile_cols,
                 plan.choice.segments);
        report(trial, name, plan.kernel, &choices[i]);
    }
    for (int i = 0; i < 2; i++) st_memory_destroy(trial->memories[i]);
    free(trial->numbers);
}

int main(int argc, char **argv) {
    char line[256];
    struct trial trial = {.device = argc > 1 ? argv[1] : ""};
    if (argc < 2 || argc > 3 || (argc == 3 && strcmp(argv[2], "--all") != 0)) {
        fprintf(stderr, "usage: resident_fft DEVICE [--all] < CASES\n  --all: every candidate, not the plan alone\n");
        return 2;
    }
    if (st_context_create(NULL, &trial.context) != ST_OK) stop("context");
    while (fgets(line, sizeof line, stdin) != NULL) {
        if (sscanf(line, "%" SCNd64 " %" SCNd64, &trial.rows, &trial.cols) != 2 || trial.rows < 1 || trial.cols < 1) {
            fprintf(stderr, "resident_fft: not a case: %s", line);
            return 2;
        }
        run_case(&trial, argc == 3);
    }
    st_context_destroy(trial.context);
    return 0;
}
