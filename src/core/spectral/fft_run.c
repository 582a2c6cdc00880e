/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* fft_run.c - executes a planned multidimensional FFT. */
#include <string.h>

#include "spectral/fft_nd.h"

enum { ALIGNMENT = 64 };

static size_t rounded(size_t bytes) { return (bytes + ALIGNMENT - 1) / ALIGNMENT * ALIGNMENT; }

/* The strides of a matrix in bytes: between its rows, and between the elements of a row. */
typedef struct matrix_steps {
    ptrdiff_t row, number;
} matrix_steps;

/*
 * Copies a strided matrix row by row. One side is the caller's array, which is accessed fastest if the rows are its contiguous direction.
 * The other side is a work buffer in the L1 cache, where the order matters little.
 */
#define COPY(TYPE)                                                                                                                         \
    for (size_t row = 0; row < rows; row++, from += from_steps.row, to += to_steps.row) {                                                  \
        const char *in = from;                                                                                                             \
        char *out = to;                                                                                                                    \
        for (size_t i = 0; i < numbers; i++, in += from_steps.number, out += to_steps.number) memcpy(out, in, sizeof(TYPE));               \
    }
static void copy_matrix(const st_transform *transform, size_t rows, size_t numbers, size_t bytes, const char *from, matrix_steps from_steps,
                        char *to, matrix_steps to_steps) {
    const ptrdiff_t size = (ptrdiff_t)bytes;
    const st_pass_kernels *const kernels = st_line_kernels_within(&transform->copies[bytes == 16], rows < numbers ? rows : numbers);
    if (bytes > 4 && from_steps.number == size && to_steps.row == size) {
        kernels->transpose(rows, numbers, from, from_steps.row / size, to, to_steps.number / size);
    } else if (bytes > 4 && from_steps.row == size && to_steps.number == size) {
        kernels->transpose(numbers, rows, from, from_steps.number / size, to, to_steps.row / size);
    } else if (bytes == 4) {
        COPY(float)
    } else if (bytes == 8) {
        COPY(double)
    } else {
        COPY(double[2])
    }
}
#undef COPY

static int is_contiguous(const st_step_side *side) { return side->along == (ptrdiff_t)side->bytes; }
static int lanes_touch(const st_step_side *side) { return side->lane == (ptrdiff_t)side->bytes; }

int32_t st_transform_line_threads(const st_transform *transform, const st_transform_step *step) {
    if (step->several || step->choice.wg < 2) return 1;
    return step->choice.wg < transform->threads ? step->choice.wg : transform->threads;
}

/* Returns the number of work items of a step. Each is a batch of up to step->at_once lines. */
static int64_t pieces_of(const st_transform_step *step) {
    return (int64_t)(step->other_lines * ((step->lanes + step->at_once - 1) / step->at_once));
}

int64_t st_transform_shares(const st_transform *transform, const st_transform_step *step) {
    const int64_t pieces = pieces_of(step), shares = (int64_t)transform->threads * (step->choice.segments < 1 ? 1 : step->choice.segments);
    return shares < pieces ? shares : pieces;
}

/* A worker's memory: lines that were copied together, before and after; half of a real line as complex numbers; what the lines need. */
typedef struct worker_memory {
    char *before, *after, *line, *rest;
} worker_memory;

/* Raises a number of lines to the minimum that the step's kernels need. Interleaved lines must fill at least one SIMD register. */
static size_t at_least(const st_transform_step *step, size_t lines) {
    const size_t least = step->reals != NULL ? ST_REAL_LINES_LEAST : step->several ? 2 : 1;
    return lines < least ? least : lines;
}

/* Bytes of a line that was copied together, whose results take its place. */
static size_t copied_bytes(const st_transform_step *step) {
    const size_t in = step->from.count * step->from.bytes, out = step->to.count * step->to.bytes;
    return in > out ? in : out;
}

/* Lines of a side that transform_together copies: all, or those of a last piece that fill no register. */
static size_t copied_lines(const st_transform_step *step, const st_step_side *side) {
    const size_t last = (step->lanes - 1) % step->at_once + 1;
    return !lanes_touch(side) ? at_least(step, step->at_once) : last < at_least(step, last) ? at_least(step, last) : 0;
}

/* Computes the sizes in bytes of the four buffers of worker_memory, in the order of its members. */
static void measure_memory(const st_transform *transform, const st_transform_step *step, size_t parts[4]) {
    const size_t lines = at_least(step, step->at_once), bytes = transform->kernels.number_bytes;
    const int is_copied = !is_contiguous(&step->from) || !is_contiguous(&step->to);
    if (step->several) {
        parts[0] = rounded(copied_lines(step, &step->from) * step->from.count * step->from.bytes);
        parts[1] = rounded(copied_lines(step, &step->to) * step->to.count * step->to.bytes);
    } else {
        parts[0] = is_copied ? rounded(lines * copied_bytes(step)) : 0;
        parts[1] = 0;
    }
    /* Passes are quicker on aligned memory than on the output. A long line is read and written once, and works there. */
    parts[2] = step->table != NULL && step->line->pass_count > 0 ? rounded(step->length / 2 * bytes) : 0;
    if (step->shorts != NULL)
        parts[3] = 0;
    else if (step->ordered != NULL)
        parts[3] = rounded(step->ordered->workspace_bytes);
    else if (step->reals != NULL)
        parts[3] = rounded(st_real_lines_workspace(step->reals, lines) * bytes);
    else
        parts[3] = rounded(st_line_workspace(step->line, step->several ? lines : 1, st_transform_line_threads(transform, step)) * bytes);
}

size_t st_transform_step_bytes(const st_transform *transform, const st_transform_step *step) {
    size_t parts[4];
    measure_memory(transform, step, parts);
    return parts[0] + parts[1] + parts[2] + parts[3];
}

typedef struct step_run {
    const st_transform *transform;
    const st_transform_step *step;
    const char *from;
    char *to, *workers;
    int32_t line_threads;
    int64_t pieces, shares;
    size_t memory[4];
} step_run;

static void run_line(const step_run *run, const void *from, void *to, char *rest) {
    st_line_run(run->step->line, 1, from, 1, to, 1, rest, run->transform->resources->pool, run->line_threads);
}

static void transform_line(const step_run *run, const char *from, char *to, const worker_memory *memory) {
    const st_transform_step *step = run->step;
    const st_pass_kernels *kernels = run->transform->kernels.each[0];
    char *const half = run->memory[2] > 0 ? memory->line : to;
    if (step->kind == ST_LINES_ORDERED) {
        step->ordered->run(step->ordered, from, to, memory->rest);
    } else if (step->table == NULL) {
        run_line(run, from, to, memory->rest);
    } else if (step->kind == ST_LINES_FROM_REAL) {
        run_line(run, from, half, memory->rest);
        kernels->unfold(step->length / 2, half, step->table, to);
    } else {
        kernels->fold(step->length / 2, from, step->table, half);
        run_line(run, half, to, memory->rest);
    }
}

/*
 * Transforms a batch of lines one at a time. Strided lines are gathered into a contiguous buffer, and scattered back afterward. The whole
 * batch is copied at once, because adjacent lines share cache lines.
 */
static void transform_each(const step_run *run, size_t lines, const char *from, char *to, const worker_memory *memory) {
    const st_step_side *in = &run->step->from, *out = &run->step->to;
    const ptrdiff_t size = (ptrdiff_t)copied_bytes(run->step);
    const int gathers = !is_contiguous(in), scatters = !is_contiguous(out);
    if (gathers)
        copy_matrix(run->transform, in->count, lines, in->bytes, from, (matrix_steps){in->along, in->lane}, memory->before,
                    (matrix_steps){(ptrdiff_t)in->bytes, size});
    for (ptrdiff_t i = 0; i < (ptrdiff_t)lines; i++)
        transform_line(run, gathers ? memory->before + i * size : from + i * in->lane,
                       scatters ? memory->before + i * size : to + i * out->lane, memory);
    if (scatters)
        copy_matrix(run->transform, out->count, lines, out->bytes, memory->before, (matrix_steps){(ptrdiff_t)out->bytes, size}, to,
                    (matrix_steps){out->along, out->lane});
}

/* Transforms a batch of lines at once, interleaved element by element. A batch that is too small is padded with lines of zeros. */
static void transform_together(const step_run *run, size_t lines, const char *from, char *to, const worker_memory *memory) {
    const st_transform_step *step = run->step;
    const st_step_side *in = &step->from, *out = &step->to;
    const ptrdiff_t in_bytes = (ptrdiff_t)in->bytes, out_bytes = (ptrdiff_t)out->bytes, width = (ptrdiff_t)at_least(step, lines);
    const int is_few = lines < (size_t)width, gathers = !lanes_touch(in) || is_few, scatters = !lanes_touch(out) || is_few;
    if (gathers) {
        if (is_few) memset(memory->before, 0, (size_t)(width * in_bytes) * in->count);
        copy_matrix(run->transform, lines, in->count, in->bytes, from, (matrix_steps){in->lane, in->along}, memory->before,
                    (matrix_steps){in_bytes, width * in_bytes});
    }
    const void *const source = gathers ? memory->before : from;
    void *const results = scatters ? memory->after : to;
    const ptrdiff_t in_pitch = gathers ? width : in->along / in_bytes, out_pitch = scatters ? width : out->along / out_bytes;
    if (step->reals != NULL)
        st_real_lines_run(step->reals, (size_t)width, source, in_pitch, results, out_pitch, memory->rest);
    else
        st_line_run(step->line, (size_t)width, source, in_pitch, results, out_pitch, memory->rest, NULL, 1);
    if (scatters)
        copy_matrix(run->transform, lines, out->count, out->bytes, memory->after, (matrix_steps){out_bytes, width * out_bytes}, to,
                    (matrix_steps){out->lane, out->along});
}

static void transform_piece(const step_run *run, int64_t item, int32_t worker) {
    const st_transform_step *step = run->step;
    const size_t pieces = (step->lanes + step->at_once - 1) / step->at_once;
    const size_t first = (size_t)item % pieces * step->at_once, left = step->lanes - first;
    ptrdiff_t from = (ptrdiff_t)first * step->from.lane, to = (ptrdiff_t)first * step->to.lane;
    size_t other = (size_t)item / pieces;
    for (int32_t i = step->other_count - 1; i >= 0; i--) {
        const ptrdiff_t place = (ptrdiff_t)(other % step->others[i]);
        from += place * step->from.others[i];
        to += place * step->to.others[i];
        other /= step->others[i];
    }
    const size_t *parts = run->memory;
    char *const own = run->workers + (size_t)worker * (parts[0] + parts[1] + parts[2] + parts[3]);
    const worker_memory memory = {own, own + parts[0], own + parts[0] + parts[1], own + parts[0] + parts[1] + parts[2]};
    const size_t lines = left < step->at_once ? left : step->at_once;
    if (step->shorts != NULL)
        st_short_lines_run(step->shorts, lines, run->from + from, step->from.lane, run->to + to, step->to.lane);
    else if (!step->several)
        transform_each(run, lines, run->from + from, run->to + to, &memory);
    else
        transform_together(run, lines, run->from + from, run->to + to, &memory);
}

/* Runs one share, a contiguous range of the work items. If they do not divide evenly, the first shares get one more item each. */
static void transform_share(void *argument, int64_t share, int32_t worker) {
    const step_run *run = argument;
    const int64_t each = run->pieces / run->shares, over = run->pieces % run->shares;
    const int64_t first = share * each + (share < over ? share : over), end = first + each + (share < over);
    for (int64_t piece = first; piece < end && (piece == first || !st_is_stopped()); piece++) transform_piece(run, piece, worker);
}

size_t st_transform_workspace(const st_transform *transform) { return rounded(transform->own_bytes) + transform->worker_bytes; }

int st_transform_is_brief(const st_transform *transform) {
    return transform->step_count == 1 && transform->steps[0].shorts != NULL && pieces_of(&transform->steps[0]) == 1;
}

void st_transform_run_brief(const st_transform *transform, const void *input, void *output) {
    const st_transform_step *step = &transform->steps[0];
    st_short_lines_run(step->shorts, step->lanes, (const char *)input + step->from.base, step->from.lane, (char *)output + step->to.base,
                       step->to.lane);
}

void st_transform_run(const st_transform *transform, const void *input, void *output, void *workspace) {
    int goes_on = 1;
    for (int32_t i = 0; i < transform->step_count && goes_on; i++) {
        const st_transform_step *step = &transform->steps[i];
        const char *const from[] = {input, output, workspace};
        char *const to[] = {NULL, output, workspace};
        const int32_t line_threads = st_transform_line_threads(transform, step);
        step_run run = {.transform = transform,
                        .step = step,
                        .from = from[step->from.place] + step->from.base,
                        .to = to[step->to.place] + step->to.base,
                        .workers = (char *)workspace + rounded(transform->own_bytes),
                        .line_threads = line_threads,
                        .pieces = pieces_of(step),
                        .shares = st_transform_shares(transform, step)};
        measure_memory(transform, step, run.memory);
        /* Threads that share a line's work go through the lines together. */
        st_pool *const pool = line_threads == 1 ? transform->resources->pool : NULL;
        goes_on = st_pool_run_stoppable(pool, step->workers, run.shares, transform_share, &run);
    }
}
