/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* heap.c - one sweep, with a heap in shared memory for each subgroup. One of its lanes sifts, while the others wait. */
#include "gpu_plan/methods/methods.h"

enum { PER_THREAD = 2800, PER_ELEMENT = 60, PER_LEVEL = 33 };
enum { HEAP_BYTES = 16 /* beside its entries, and an inbox with an entry for each thread */, USUAL_LANES = 32 };

static const st_gpu_kernel kernel = {.name = "heap", .write = st_gpu_put_buffer, .files = "visits.wgsl heap.wgsl entry.wgsl"};

static int64_t shared_bytes(const st_gpu_call *call) {
    return ST_GPU_BUFFER_BYTES + HEAP_BYTES + (st_gpu_kept_for_bytes(call->request) + call->choice->wg) * st_gpu_entry_size(call->request);
}

static void add_effort(const st_gpu_call *call, double cols, st_gpu_effort *effort) {
    const double lanes = call->caps->lanes, kept = (double)st_gpu_kept(call->request);
    const double heaps = fmax(effort->threads / lanes, 1), insertions = heaps * st_gpu_insertions(cols / heaps, kept);
    effort->instructions =
        effort->threads * PER_THREAD + cols * PER_ELEMENT + insertions * lanes * PER_LEVEL * fmax(st_gpu_levels(kept), 1);
}

static double estimate(const st_gpu_call *call) { return st_gpu_first_ranks_ns(call, add_effort); }

/* An inbox holds all that a step can bring. Where that does not fit, steps get shorter, and then heaps fewer. */
static st_status compose(st_gpu_composer *composer) {
    st_gpu_variant variant = st_gpu_sweep_variant(composer, &kernel, ST_GPU_MAX_LOADS);
    const uint32_t threads = variant.workgroup, kept = composer->numbers.kept, room = composer->limits->shared_bytes - ST_GPU_BUFFER_BYTES;
    variant.lanes = composer->limits->lanes > 0 ? composer->limits->lanes : USUAL_LANES;
    while (threads % variant.lanes != 0) variant.lanes /= 2;
    for (;;) {
        const uint64_t heaps = threads / variant.lanes, inboxes = (uint64_t)threads * variant.unroll;
        const uint64_t fits = (room - heaps * HEAP_BYTES) / st_gpu_entry_bytes(composer->bits);
        if (heaps * kept + inboxes <= fits) {
            const uint64_t rounded = heaps * st_gpu_power_from(kept) + inboxes;
            variant.capacity = (uint32_t)(rounded <= fits ? rounded : fits);
            return st_gpu_add_passes(composer, variant);
        }
        if (variant.unroll > 1)
            variant.unroll /= 2;
        else if (heaps > 1)
            variant.lanes = threads % (2 * variant.lanes) == 0 ? 2 * variant.lanes : threads;
        else
            return st_gpu_compose_as(composer, ST_MK_SHARED);
    }
}

static const st_gpu_probe_shape probes[] = {
    {"topk/heap", ST_TOPK, 8, 3001, 17, .flags = ST_CASE_ALL_DTYPES},
    {"topk/heap-2pass", ST_BOTTOMK, 4, 20011, 17, .flags = ST_PROBE_TWO_PASSES},
    {},
};

const st_gpu_method st_gpu_heap_method = {
    .name = "shared_heap",
    .mk = ST_MK_SHARED,
    .mkd = ST_MKD_HEAP,
    .traits = ST_METHOD_FIRST_RANKS | ST_METHOD_SERIAL,
    .splits = st_gpu_first_ranks_split,
    .shared_bytes = shared_bytes,
    .estimate = estimate,
    .compose = compose,
    .effects = {"a heap for each subgroup in shared memory"},
    .probes = probes,
};
