/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * fft_twiddles.c - chooses the GPU algorithm for each axis and computes its tables: roots of unity, and Bluestein's chirp and filter (see
 * spectral/fft_bluestein.c).
 */
#include <string.h>

#include "base/fail.h"
#include "base/memory.h"
#include "gpu/fft/fft_program.h"
#include "gpu/fft/fft_workgroup.h"
#include "gpu_plan/gpu_fft_model.h"
#include "spectral/exact_roots.h"
#include "spectral/fft_1d.h"

/* The longest line, in complex numbers. Word offsets must fit in 32 bits, even for Bluestein's convolution of twice the length. */
enum { MOST_LENGTH = 1 << 28 };

static uint32_t levels_from(uint64_t length) {
    uint32_t levels = 0;
    while ((uint64_t)1 << levels < length) levels++;
    return levels;
}

st_status st_gpu_transform_shape_of(const st_fft_request *request, const st_choice *choices, const st_gpu_limits *limits,
                                    st_gpu_transform_shape *shape) {
    const st_view *real_side = request->form == ST_FFT_REAL && request->inverse ? &request->output : &request->input;
    memset(shape, 0, sizeof *shape);
    shape->count = (uint32_t)request->axis_count;
    for (int32_t i = 0; i < request->axis_count; i++) {
        st_gpu_line *line = &shape->lines[i];
        const int64_t numbers = real_side->extents[request->axes[i]];
        line->is_halved = request->form == ST_FFT_REAL && i == request->axis_count - 1 && numbers % 2 == 0;
        const int64_t length = line->is_halved ? numbers / 2 : numbers;
        if (length > MOST_LENGTH)
            return st_fail(ST_E_UNSUPPORTED, "axes: axis %d has %lld numbers, too many for the GPU's 32-bit indices", request->axes[i],
                           (long long)numbers);
        const st_gpu_team team = st_gpu_team_of(&choices[i], limits);
        const uint32_t levels = levels_from((uint64_t)length), most = team.levels > 0 ? team.levels : 1;
        const int is_power = (int64_t)1 << levels == length;
        line->length = (uint32_t)length;
        line->by_factors = !is_power && team.lanes == 0 && 2 * length <= (int64_t)1 << most && st_gpu_has_small_factors(length);
        if (line->by_factors) continue;
        line->levels = is_power ? levels : levels_from(2 * (uint64_t)length - 1);
        const uint32_t passes = line->levels <= most ? 1 : (line->levels + most - 1) / most;
        line->pass_levels = (line->levels + passes - 1) / passes;
    }
    return ST_OK;
}

static uint32_t roots_of(const st_gpu_line *line) { return line->by_factors ? line->length : 1u << line->pass_levels; }

st_gpu_line_tables st_gpu_line_tables_of(const st_gpu_transform_shape *shape, uint32_t number) {
    st_gpu_line_tables tables = {.end = 0};
    /* The first axis whose st_gpu_line equals this one's. Such axes share one set of tables. */
    uint32_t same = 0;
    while (memcmp(&shape->lines[same], &shape->lines[number], sizeof shape->lines[0]) != 0) same++;
    for (uint32_t i = 0; i <= same; i++) {
        const st_gpu_line *line = &shape->lines[i];
        const uint32_t fine = line->levels > line->pass_levels ? 1u << (line->levels - line->pass_levels) : 0;
        uint32_t earlier = 0;
        while (memcmp(&shape->lines[earlier], line, sizeof *line) != 0) earlier++;
        if (earlier < i) continue;
        tables.roots = tables.end;
        tables.fine_roots = tables.roots + roots_of(line);
        tables.chirp = tables.fine_roots + fine;
        tables.filter = tables.chirp + (st_gpu_is_chirp(line) ? line->length : 0);
        tables.halves = tables.filter + (st_gpu_is_chirp(line) ? 1u << line->levels : 0);
        tables.end = tables.halves + (line->is_halved ? line->length + 1 : 0);
    }
    return tables;
}

uint64_t st_gpu_transform_table_bytes(const st_gpu_transform_shape *shape) {
    uint32_t end = 0;
    for (uint32_t i = 0; i < shape->count; i++) {
        const uint32_t own = st_gpu_line_tables_of(shape, i).end;
        if (own > end) end = own;
    }
    return (uint64_t)end * 8;
}

/* Writes exp(-2 pi i k / order) for k in [0, count) to the table, as pairs of floats. */
static st_status fill_roots(const st_host *host, uint32_t order, uint32_t count, char *table) {
    st_exact_roots roots;
    const st_status status = st_exact_roots_create(host, order, &roots);
    if (status != ST_OK) return status;
    for (uint32_t i = 0; i < count; i++) st_exact_root_write(st_exact_root_at(&roots, i), 0, 0, i, table);
    st_exact_roots_destroy(&roots);
    return ST_OK;
}

/* Replaces Bluestein's filter, of `padded` complex numbers, by its FFT. This runs on the CPU in double precision. */
static st_status transform_filter(const st_host *host, uint32_t padded, double *filter) {
    const st_line_request request = {.length = padded, .radix = 4, .on_chip = padded, .scale = 1};
    st_line_kernels kernels;
    st_line *line = NULL;
    st_line_kernels_find(ST_ISA_PORTABLE, 1, &kernels);
    st_status status = st_line_create(host, &kernels, &request, &line);
    if (status != ST_OK) return status;
    const size_t scratch_bytes = st_line_workspace(line, 1, 1) * 16;
    void *scratch = st_allocate(host, scratch_bytes);
    if (scratch == NULL)
        status = st_fail(ST_E_MEMORY, "no memory for a transform of %u numbers", padded);
    else
        st_line_run(line, 1, filter, 1, filter, 1, scratch, NULL, 1);
    st_release(host, scratch, scratch_bytes);
    st_line_destroy(line);
    return status;
}

static st_status fill_chirp(const st_host *host, const st_gpu_line *line, char *chirp, float *filter) {
    const uint32_t length = line->length, padded = 1u << line->levels;
    const size_t bytes = (size_t)padded * 16;
    st_exact_roots roots;
    double *exact = st_allocate_zeroed(host, bytes);
    if (exact == NULL) return st_fail(ST_E_MEMORY, "no memory for a transform of %u numbers", length);
    st_status status = st_exact_roots_create(host, (size_t)2 * length, &roots);
    for (uint64_t n = 0, square = 0; status == ST_OK && n < length; n++) {
        const st_exact_root root = st_exact_root_at(&roots, (size_t)square);
        const st_exact_root scaled = {root.re / padded, root.im / padded};
        st_exact_root_write(root, 0, 0, (size_t)n, chirp);
        st_exact_root_write(scaled, 1, 1, (size_t)n, exact);
        if (n > 0) st_exact_root_write(scaled, 1, 1, (size_t)(padded - n), exact);
        square = (square + 2 * n + 1) % ((uint64_t)2 * length); /* (n + 1)^2 modulo the order of the roots */
    }
    if (status == ST_OK) status = transform_filter(host, padded, exact);
    for (size_t i = 0; status == ST_OK && i < (size_t)2 * padded; i++) filter[i] = (float)exact[i];
    st_exact_roots_destroy(&roots);
    st_release(host, exact, bytes);
    return status;
}

st_status st_gpu_transform_tables(const st_host *host, const st_gpu_transform_shape *shape, void *tables) {
    st_status status = ST_OK;
    /* The end of the tables filled so far. An axis whose tables end at or before it shares those of an earlier axis. */
    uint32_t done = 0;
    for (uint32_t i = 0; i < shape->count && status == ST_OK; i++) {
        const st_gpu_line *line = &shape->lines[i];
        const st_gpu_line_tables own = st_gpu_line_tables_of(shape, i);
        char *const all = tables;
        if (own.end <= done) continue;
        done = own.end;
        status = fill_roots(host, roots_of(line), roots_of(line), all + (size_t)own.roots * 8);
        if (status == ST_OK && own.chirp > own.fine_roots)
            status = fill_roots(host, 1u << line->levels, own.chirp - own.fine_roots, all + (size_t)own.fine_roots * 8);
        if (status == ST_OK && st_gpu_is_chirp(line))
            status = fill_chirp(host, line, all + (size_t)own.chirp * 8, (float *)tables + (size_t)own.filter * 2);
        if (status == ST_OK && line->is_halved) status = fill_roots(host, 2 * line->length, line->length + 1, all + (size_t)own.halves * 8);
    }
    return status;
}
