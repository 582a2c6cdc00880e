/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* first_ranks.c - the one or two passes of the kernels that keep a row's first ranks: lane queues, heaps, k-way and bitonic merges. */
#include "gpu_plan/methods/methods.h"

void st_gpu_put_buffer(st_gpu_text *text) {
    st_gpu_put_selection_with_outputs(text);
    st_gpu_put_files(text, "histogram.wgsl buffer.wgsl sort.wgsl");
    st_gpu_put_files(text, text->variant->sink == ST_GPU_SINK_OUTPUTS ? "sink_outputs.wgsl" : "sink_entries.wgsl");
}

void st_gpu_put_queue(st_gpu_text *text) {
    st_gpu_put_selection_with_outputs(text);
    st_gpu_put_files(text, text->variant->sink == ST_GPU_SINK_OUTPUTS ? "queue_outputs.wgsl" : "queue_entries.wgsl");
    st_gpu_put_files(text, "visits.wgsl queue.wgsl");
}

/* With this many, reading cols / pieces columns takes a workgroup as long as merging pieces * kept entries. More make the whole longer. */
static double max_pieces(double cols, double kept) { return floor(sqrt(cols / fmax(kept, 1))); }

bool st_gpu_first_ranks_split(const st_gpu_call *call) {
    const int64_t kept = st_gpu_kept(call->request);
    return st_gpu_cuts_rows(call, (int64_t)max_pieces((double)call->request->cols, (double)kept), kept);
}

double st_gpu_first_ranks_ns(const st_gpu_call *call, void (*add)(const st_gpu_call *call, double cols, st_gpu_effort *effort)) {
    const st_rank_request *request = call->request;
    const double cols = (double)request->cols, kept = (double)st_gpu_kept(request);
    st_gpu_effort last = st_gpu_for_each_row(call);
    if (!call->choice->use_2ce || cols <= kept) {
        add(call, cols, &last);
        return st_gpu_effort_ns(call->caps, &last);
    }
    const double wanted = (double)st_gpu_wanted_pieces(call->caps->compute_units, request->rows, request->cols);
    const double pieces = fmax(fmin(wanted, max_pieces(cols, kept)), 2);
    st_gpu_effort first = {.groups = last.groups * pieces, .threads = last.threads, .bytes = st_gpu_input_bytes(request)};
    last.bytes = st_gpu_output_bytes(request);
    add(call, cols / pieces, &first);
    add(call, pieces * kept, &last);
    return st_gpu_effort_ns(call->caps, &first) + st_gpu_effort_ns(call->caps, &last) + st_gpu_rates_of(call->caps)->merge_ns;
}

st_status st_gpu_add_passes(st_gpu_composer *composer, st_gpu_variant variant) {
    st_gpu_numbers numbers = composer->numbers;
    const uint32_t kept = numbers.kept, range = composer->range_cols;
    if (!st_gpu_cut_row(composer, (uint32_t)max_pieces(composer->cols, kept), kept, &numbers))
        return st_gpu_add(composer, &variant, &composer->numbers, NULL);
    if (numbers.piece_cols < kept) {
        /* A merge reads as many entries of each piece as the row keeps, and no binding holds so many columns. */
        composer->range_cols = range;
        return st_gpu_compose_as(composer, ST_MK_RADIX);
    }
    st_status status = st_gpu_take_entries(composer, (uint64_t)composer->rows * numbers.all_pieces * kept);
    if (status != ST_OK) return status;
    numbers.plane = composer->numbers.plane;
    variant.sink = ST_GPU_SINK_ENTRIES;
    status = st_gpu_add_ranges(composer, &variant, &numbers);
    if (status != ST_OK) return status;
    numbers.pieces = 1;
    numbers.chunk = UINT32_MAX;
    variant.count_reads = 0;
    variant.source = ST_GPU_SOURCE_ENTRIES;
    variant.sink = ST_GPU_SINK_OUTPUTS;
    return st_gpu_add_last(composer, &variant, &numbers);
}
