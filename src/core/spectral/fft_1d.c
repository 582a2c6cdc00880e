/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* fft_1d.c - chooses the FFT algorithm for a length, and contains the code that the algorithms share. */
#include "spectral/fft_1d.h"

#include "base/dispatch.h"
#include "base/fail.h"
#include "base/memory.h"

void st_line_kernels_find(st_isa isa, int is_double, st_line_kernels *kernels) {
    *kernels = (st_line_kernels){.is_double = is_double, .number_bytes = is_double ? 2 * sizeof(double) : 2 * sizeof(float)};

    /* Collect the kernels from the widest instruction set down. Sets that share their kernels are listed once. */
    const st_transform_kernels *found = NULL;
    for (int set = (int)isa; set >= ST_ISA_PORTABLE; set--) {
        const st_transform_kernels *above = found;
        found = ST_FOR_ISA(set, &st_transform_portable, &st_transform_portable, &st_transform_avx2, &st_transform_avx512);
        if (set == ST_ISA_PORTABLE) found = &st_transform_portable; /* every build has them, for lines too short for wider vectors */
        if (found != above) kernels->each[kernels->count++] = is_double ? &found->f64 : &found->f32;
    }
}

const st_pass_kernels *st_line_kernels_within(const st_line_kernels *kernels, size_t count) {
    size_t i = 0;
    while (i + 1 < kernels->count && kernels->each[i]->lanes > count) i++;
    return kernels->each[i];
}

st_status st_line_allocate(st_line *line, size_t numbers) {
    line->table_bytes = numbers * line->kernels.number_bytes;
    line->table = st_allocate_zeroed(&line->host, line->table_bytes);
    if (line->table == NULL) return st_fail(ST_E_MEMORY, "no memory for a transform of %zu numbers", line->length);
    return ST_OK;
}

st_status st_line_create(const st_host *host, const st_line_kernels *kernels, const st_line_request *request, st_line **line) {
    *line = NULL;
    st_line *made = st_allocate_zeroed(host, sizeof *made);
    if (made == NULL) return st_fail(ST_E_MEMORY, "no memory for a transform of %zu numbers", request->length);

    made->host = *host;
    made->kernels = *kernels;
    made->length = request->length;
    made->inverse = request->inverse;
    made->several = request->several;
    made->scale = request->scale;
    if (request->is_real) made->odd = (st_odd_line){request->length, kernels->is_double, request->inverse};

    st_status status = ST_OK;
    if (!st_line_is_smooth(request->length))
        status = st_line_plan_bluestein(made, request); /* the length has a large prime factor */
    else if (request->length > request->on_chip && !request->several)
        status = st_line_plan_four_step(made, request); /* a single line that does not fit in the cache */
    else
        status = st_line_plan_stockham(made, request);

    if (status == ST_OK)
        *line = made;
    else
        st_line_destroy(made);
    return status;
}

void st_line_destroy(st_line *line) {
    if (line == NULL) return;

    const st_host host = line->host;
    st_line_destroy(line->columns);
    st_line_destroy(line->rows);
    st_line_destroy(line->convolution);
    if (line->table != NULL) st_release(&host, line->table, line->table_bytes);
    st_release(&host, line, sizeof *line);
}

size_t st_line_workspace(const st_line *line, size_t lines, int32_t threads) {
    if (line->columns != NULL) return st_line_four_step_workspace(line, threads);
    if (line->convolution != NULL) return line->convolution->length + st_line_workspace(line->convolution, 1, threads);
    /* Stockham passes alternate between two arrays. A real line of odd length needs a third, for its complex copy. */
    return 2 * line->length * lines + line->odd.length;
}

/* Transforms a real line of odd length through a complex copy at the start of the workspace, `numbers`. */
static void run_odd_passes(const st_line *line, const void *from, void *to, char *numbers) {
    st_odd_line_read(&line->odd, from, 0, line->length, numbers);
    st_line_run_stockham(line, 1, numbers, 1, numbers, 1, numbers + line->length * line->kernels.number_bytes);
    st_odd_line_write(&line->odd, numbers, 0, line->length, to);
}

void st_line_run(const st_line *line, size_t lines, const void *from, ptrdiff_t from_pitch, void *to, ptrdiff_t to_pitch, void *workspace,
                 st_pool *pool, int32_t threads) {
    if (line->columns != NULL)
        st_line_run_four_step(line, from, to, workspace, pool, threads);
    else if (line->convolution != NULL)
        st_line_run_bluestein(line, from, to, workspace, pool, threads);
    else if (line->odd.length > 0)
        run_odd_passes(line, from, to, workspace);
    else
        st_line_run_stockham(line, lines, from, from_pitch, to, to_pitch, workspace);
}
