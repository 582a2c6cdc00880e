/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * beside_fftw.c - compares transforms from C with FFTW, interleaved on one thread: the cases of transforms.py, many short rows, and
 * single short transforms. FFTW estimates its plans for the large cases, and measures the others. Prints the best times, and checks
 * the results. `transforms.py --from-c` builds this program and summarizes the short cases.
 *
 *   cc -O2 bench/fft/beside_fftw.c -Iinclude build/release/libspiraltorch.so -Wl,-rpath,build/release \
 *      -lfftw3 -lfftw3f -lm -o build/beside_fftw
 *   ST_CPU_DISABLE=avx512 build/beside_fftw [WORD]    # Debian's libfftw3-dev has no AVX-512. WORD: the cells whose line has it
 */
#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include <fftw3.h>
#include <spiraltorch/spiraltorch.h>

typedef struct cell {
    const char *group;
    int32_t dimensions, first_axis, axis_count;
    int64_t extents[3];
} cell;

static const cell cells[] = {
    {"large", 2, 1, 1, {64, 512}},  {"large", 2, 1, 1, {4, 16384}},      {"large", 1, 0, 1, {1 << 20}},   {"large", 1, 0, 1, {100003}},
    {"large", 2, 0, 2, {512, 512}}, {"large", 3, 0, 3, {128, 128, 128}}, {"large", 2, 0, 1, {4096, 256}}, {"large", 1, 0, 1, {65537}},
    {"rows", 2, 1, 1, {4096, 8}},   {"rows", 2, 1, 1, {4096, 16}},       {"single", 1, 0, 1, {2}},        {"single", 1, 0, 1, {4}},
    {"single", 1, 0, 1, {8}},       {"single", 1, 0, 1, {12}},           {"single", 1, 0, 1, {13}},       {"single", 1, 0, 1, {15}},
    {"single", 1, 0, 1, {16}},
};

/* One transform, as both have it. */
typedef struct contest {
    st_fft_request request;
    st_fft *ours;
    fftw_plan of_doubles;
    fftwf_plan of_floats;
    void *input, *outputs[2];
    size_t read, written; /* real numbers */
} contest;

static double now(void) {
    struct timespec time;
    clock_gettime(CLOCK_MONOTONIC, &time);
    return (double)time.tv_sec + 1e-9 * (double)time.tv_nsec;
}

static void plan_fftw(contest *both, const cell *shape) {
    fftw_iodim along[3], lines[3];
    int rank = 0, others = 0;
    for (int32_t i = 0; i < shape->dimensions; i++) {
        const fftw_iodim side = {(int)shape->extents[i], (int)both->request.input.strides[i], (int)both->request.output.strides[i]};
        if (i >= shape->first_axis && i < shape->first_axis + shape->axis_count)
            along[rank++] = side;
        else
            lines[others++] = side;
    }
    const unsigned flags = strcmp(shape->group, "large") == 0 ? FFTW_ESTIMATE : FFTW_MEASURE;
    const int is_real = both->request.form == ST_FFT_REAL;
    void *const in = both->input, *out = both->outputs[1];
    if (both->request.dtype == ST_F64)
        both->of_doubles = is_real ? fftw_plan_guru_dft_r2c(rank, along, others, lines, in, out, flags)
                                   : fftw_plan_guru_dft(rank, along, others, lines, in, out, FFTW_FORWARD, flags);
    else
        both->of_floats = is_real ? fftwf_plan_guru_dft_r2c(rank, along, others, lines, in, out, flags)
                                  : fftwf_plan_guru_dft(rank, along, others, lines, in, out, FFTW_FORWARD, flags);
}

static void prepare(contest *both, st_context *context, const cell *shape, int32_t form, int32_t dtype) {
    st_fft_request *request = &both->request;
    int64_t halved[3];
    memcpy(halved, shape->extents, sizeof halved);
    const int32_t last = shape->first_axis + shape->axis_count - 1;
    if (form == ST_FFT_REAL) halved[last] = halved[last] / 2 + 1;
    st_fft_request_init(request, form, dtype, shape->dimensions, shape->extents);
    st_view_init(&request->output, shape->dimensions, halved);
    request->axis_count = shape->axis_count;
    for (int32_t i = 0; i < shape->axis_count; i++) request->axes[i] = shape->first_axis + i;
    both->read = (size_t)(request->input.strides[0] * shape->extents[0]) * (form == ST_FFT_REAL ? 1 : 2);
    both->written = (size_t)(request->output.strides[0] * halved[0]) * 2;
    both->input = fftw_malloc(both->read * sizeof(double));
    for (int i = 0; i < 2; i++) both->outputs[i] = fftw_malloc(both->written * sizeof(double));
    if (!both->input || !both->outputs[0] || !both->outputs[1] || st_fft_create(context, request, "cpu", NULL, &both->ours) != ST_OK) {
        fprintf(stderr, "beside_fftw: no transform: %s\n", st_last_message());
        exit(1);
    }
    plan_fftw(both, shape);
    for (size_t i = 0; i < both->read; i++) {
        const double number = sin((double)i * (double)i);
        if (dtype == ST_F64)
            ((double *)both->input)[i] = number;
        else
            ((float *)both->input)[i] = (float)number;
    }
}

static double time_one(const contest *both, int is_theirs, size_t repeats) {
    const double start = now();
    for (size_t i = 0; i < repeats; i++) {
        if (!is_theirs)
            st_fft_run(both->ours, both->input, both->outputs[0], NULL, 0);
        else if (both->of_doubles != NULL)
            fftw_execute(both->of_doubles);
        else
            fftwf_execute(both->of_floats);
    }
    return (now() - start) / (double)repeats;
}

static int agree(const contest *both) {
    const int is_double = both->request.dtype == ST_F64;
    double difference = 0, size = 0, numbers[2];
    for (size_t i = 0; i < both->written; i++) {
        for (int j = 0; j < 2; j++) numbers[j] = is_double ? ((double *)both->outputs[j])[i] : (double)((float *)both->outputs[j])[i];
        difference += (numbers[0] - numbers[1]) * (numbers[0] - numbers[1]);
        size += numbers[1] * numbers[1];
    }
    return sqrt(difference / size) < (is_double ? 1e-14 : 1e-5);
}

/* Prints a cell's line, and returns our time over FFTW's. */
static double measure(st_context *context, const cell *shape, int32_t form, int32_t dtype, const char *name) {
    contest both = {.ours = NULL};
    double least[2] = {HUGE_VAL, HUGE_VAL};
    prepare(&both, context, shape, form, dtype);
    const double end = now() + 0.2;
    for (int turn = 0; turn < 10 || now() < end; turn++)
        least[turn % 2] = fmin(least[turn % 2], time_one(&both, turn % 2, 1 + 20000 / both.read));
    if (!agree(&both)) {
        fprintf(stderr, "beside_fftw: %s: results differ by more than rounding\n", name);
        exit(1);
    }
    printf("%-44s %12.4f %12.4f %8.2f\n", name, least[0] * 1e6, least[1] * 1e6, least[0] / least[1]);
    st_fft_destroy(both.ours);
    fftw_destroy_plan(both.of_doubles);
    fftwf_destroy_plan(both.of_floats);
    fftw_free(both.input);
    for (int i = 0; i < 2; i++) fftw_free(both.outputs[i]);
    return least[0] / least[1];
}

int main(int argc, char **argv) {
    const st_context_options options = {.struct_size = sizeof options, .threads = 1};
    st_context *context = NULL;
    double logarithms[2] = {0, 0}, counts[2] = {0, 0}; /* of a group, and of all */
    if (st_context_create(&options, &context) != ST_OK) return 1;
    printf("%-44s %12s %12s %8s\n", "", "ours us", "FFTW us", "of FFTW");
    const cell *const end = cells + sizeof cells / sizeof *cells;
    for (const cell *shape = cells; shape < end; shape++) {
        for (int kind = 0; kind < 4; kind++) {
            char name[96];
            int used = snprintf(name, sizeof name, "%s %s %s ", shape->group, kind / 2 ? "f64" : "f32", kind % 2 ? "complex" : "real");
            for (int32_t i = 0; i < shape->dimensions; i++)
                used += snprintf(name + used, sizeof name - (size_t)used, "%s%lld", i > 0 ? "x" : "", (long long)shape->extents[i]);
            snprintf(name + used, sizeof name - (size_t)used, ", from axis %d", shape->first_axis);
            if (argc > 1 && strstr(name, argv[1]) == NULL) continue;
            const double ratio = measure(context, shape, kind % 2 ? ST_FFT_COMPLEX : ST_FFT_REAL, kind / 2 ? ST_F64 : ST_F32, name);
            for (int i = 0; i < 2; i++) logarithms[i] += log(ratio), counts[i]++;
        }
        if (counts[0] == 0 || (shape + 1 < end && strcmp(shape[1].group, shape->group) == 0)) continue;
        printf("%-70s %8.2f\n\n", "geometric mean", exp(logarithms[0] / counts[0]));
        logarithms[0] = counts[0] = 0;
    }
    if (counts[1] > 0) printf("%-70s %8.2f\n", "geometric mean of all", exp(logarithms[1] / counts[1]));
    st_context_destroy(context);
    return 0;
}
