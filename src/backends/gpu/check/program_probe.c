/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * program_probe.c - the composer picks kernels by the number of rows and by their strides too. So a probe is composed for as many rows as
 * it takes to get the same kernels, in each of three small layouts, and its dispatches then end after the first few rows.
 */
#include "gpu/check/program_probe.h"

#include "gpu/select/fit.h"
#include "gpu_plan/kernel.h"
#include "rank/request.h"

enum { MIN_ROWS = 2, MAX_ROWS = 67, ENOUGH_ELEMENTS = 8192 };
enum { PACKED, EVERY_SECOND, TRANSPOSED, LAYOUTS };

uint64_t st_program_hash(const st_gpu_program *program) {
    uint64_t hash = 0;
    for (uint32_t i = 0; i < program->count; i++) hash = st_gpu_variant_hash(&program->steps[i].variant, hash);
    return hash;
}

static int64_t rows_to_run(int64_t cols, uint64_t composed_rows) {
    int64_t rows = ENOUGH_ELEMENTS / cols;
    if (rows < MIN_ROWS) rows = MIN_ROWS;
    if (rows > MAX_ROWS) rows = MAX_ROWS;
    return (uint64_t)rows < composed_rows ? rows : (int64_t)composed_rows;
}

/* One thread per row, and a layout with windows, serve all of a row's quantiles. */
static st_gpu_windows windows_of(const st_rank_request *request, const st_gpu_layout *layout, const st_gpu_program *program) {
    const st_gpu_row_quantiles *quantiles = layout->quantiles;
    if (quantiles == NULL) return layout->windows != NULL ? *layout->windows : (st_gpu_windows){1, {request->lo}};
    const int serves_all = layout->windows != NULL || program->steps[program->count - 1].method->traits & ST_METHOD_THREAD_PER_ROW;
    st_gpu_windows windows = {.count = serves_all ? quantiles->windows : 1};
    for (uint32_t i = 0; i < windows.count; i++) windows.first_ranks[i] = quantiles->first_ranks[serves_all ? i : quantiles->window];
    return windows;
}

static void lay_out(int kind, st_program_probe *probe) {
    st_rank_request *request = &probe->request;
    st_gpu_layout *layout = &probe->layout;
    const int64_t step = kind == EVERY_SECOND ? 2 : 1;
    const uint64_t size = (uint64_t)st_dtype_size(request->dtype), rows = (uint64_t)request->rows;
    layout->row_stride = request->row_stride = kind == TRANSPOSED ? 1 : step * request->cols;
    layout->col_stride = request->col_stride = kind == TRANSPOSED ? request->rows + 1 : step;
    layout->values_stride = layout->indices_stride = (uint64_t)st_request_width(request) * probe->windows.count;
    layout->input_bytes = st_gpu_words((kind == TRANSPOSED ? rows + 1 : rows * (uint64_t)step) * (uint64_t)request->cols * size);
    layout->values_bytes = st_gpu_words(rows * layout->values_stride * size);
    layout->indices_bytes = rows * layout->indices_stride * sizeof(int64_t);
}

static void keep_first_rows(st_gpu_program *program, uint64_t composed_rows, uint64_t rows, uint32_t max_groups) {
    for (st_gpu_step *step = program->steps; step < program->steps + program->count; step++) {
        const uint64_t groups = ((uint64_t)step->groups[0] * step->groups[1] * rows + composed_rows - 1) / composed_rows;
        step->numbers.rows = (uint32_t)(step->numbers.rows / composed_rows * rows);
        step->numbers.groups_x = step->groups[0] = (uint32_t)(groups < max_groups ? groups : max_groups);
        step->groups[1] = (uint32_t)((groups + step->groups[0] - 1) / step->groups[0]);
    }
}

typedef struct search {
    st_rank_request request;
    const st_choice *choice;
    const st_gpu_opened *opened;
    st_gpu_program *program;
    uint64_t hash;
} search;

static int has_the_kernels(const search *s, st_gpu_layout layout, uint64_t rows) {
    layout.output_rows = rows;
    if (st_gpu_compose(&s->request, s->choice, &s->opened->limits, &layout, s->program) != ST_OK) return 0;
    return st_program_hash(s->program) == s->hash;
}

int st_program_probe_of(const st_rank_request *request, const st_choice *choice, const st_gpu_opened *opened, const st_gpu_layout *layout,
                        st_gpu_program *program, st_program_probe *probe) {
    if (request->cols > ST_PROBE_MAX_COLS) return 0;
    const int32_t has_offsets_64 = program->steps[0].variant.offsets_64;
    search s = {*request, choice, opened, program, st_program_hash(program)};
    s.request.outputs = ST_OUT_VALUES | ST_OUT_INDICES;
    s.request.index_dtype = ST_I64;
    *probe = (st_program_probe){.request = s.request, .windows = windows_of(request, layout, program)};
    probe->request.rows = rows_to_run(request->cols, layout->output_rows);
    probe->counts_nans = layout->quantiles != NULL;

    st_gpu_row_quantiles quantiles = {0}; /* at given ranks, with values as outputs */
    if (layout->quantiles != NULL) quantiles = *layout->quantiles;
    quantiles.method = ST_GPU_RANKS_GIVEN;
    quantiles.flags |= ST_GPU_NUMBERS_COUNTS;
    for (int kind = 0; kind < LAYOUTS; kind++) {
        lay_out(kind, probe);
        st_gpu_layout small = probe->layout;
        small.count_reads = layout->count_reads;
        small.has_offsets_64 = has_offsets_64;
        small.windows = layout->windows;
        small.quantiles = probe->counts_nans ? &quantiles : NULL;
        uint64_t rows = layout->output_rows;
        if (small.input_bytes > st_gpu_most_bound(&opened->limits) || small.indices_bytes > st_gpu_most_bound(&opened->limits)) continue;
        if (!has_the_kernels(&s, small, rows)) continue;
        /* Fewer rows need less scratch. */
        while (rows / 2 >= (uint64_t)probe->request.rows && has_the_kernels(&s, small, rows / 2)) rows /= 2;
        has_the_kernels(&s, small, rows);
        keep_first_rows(program, rows, (uint64_t)probe->request.rows, opened->limits.groups);
        return 1;
    }
    return 0;
}
