/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * probe_shapes.c - the composer picks kernels by the shape as well as by the Choice. So a probe is found by composing the shapes of the
 * methods with a selection's dtype, order and sizes, and comparing their kernels with its own.
 */
#include "gpu/check/probe_shapes.h"

#include "gpu/select/fit.h"
#include "gpu_plan/method.h"

static bool has(const st_kernel_set *set, const struct st_kernel_kind *kind) {
    for (const struct st_kernel_kind *other = set->kinds; other < set->kinds + set->count; other++)
        if (other->kernel == kind->kernel && other->source == kind->source && other->sink == kind->sink && other->form == kind->form)
            return true;
    return false;
}

static st_kernel_set without(const st_kernel_set *set, const st_kernel_set *removed) {
    st_kernel_set rest = {};
    for (int i = 0; i < set->count; i++)
        if (!has(removed, &set->kinds[i])) rest.kinds[rest.count++] = set->kinds[i];
    return rest;
}

void st_kernel_set_add(st_kernel_set *set, const st_probed_selection *selection, int64_t rows, st_gpu_program *scratch) {
    st_rank_request request = selection->plan.request;
    const uint64_t width = (uint64_t)st_request_width(&request) * (selection->windows != NULL ? selection->windows->count : 1);
    st_gpu_layout layout = {
        .row_stride = request.cols, .col_stride = 1, .values_stride = width, .indices_stride = width, .windows = selection->windows};
    request.nan_rule = ST_NAN_LAST;
    /* Rows that do not fit one program are split into equal programs and a remainder. */
    for (uint64_t left = (uint64_t)rows; left > 0; left %= layout.output_rows) {
        layout.output_rows = left;
        if (st_gpu_compose_some(&request, &selection->plan.choice, selection->opened, 1, &layout, scratch) != ST_OK) return;
        for (const st_gpu_step *step = scratch->steps; step < scratch->steps + scratch->count; step++) {
            const st_gpu_variant *variant = &step->variant;
            const st_gpu_kernel *kernel = variant->kernel;
            const struct st_kernel_kind kind = {kernel, variant->source, variant->sink, kernel->form != NULL ? kernel->form(variant) : 0};
            if (!has(set, &kind) && set->count < ST_MAX_KERNEL_KINDS) set->kinds[set->count++] = kind;
        }
    }
}

/* Long rows need not be many. Several windows replace a shape's own, which must then be narrow. */
static st_probe_shape shape_for(const st_probed_selection *real, const st_gpu_method *method, const st_gpu_probe_shape *probe) {
    enum { MIN_ROWS = 2, MAX_ROWS = 67, ENOUGH_ELEMENTS = 8192 };
    st_probe_shape shape = {real->plan, {1, {}}};
    st_rank_request *request = &shape.plan.request;
    st_rank_request_init(request, probe->kind, st_clamp(ENOUGH_ELEMENTS / probe->cols, MIN_ROWS, MAX_ROWS), probe->cols, probe->k);
    if (real->windows != NULL) {
        request->kind = ST_WINDOW;
        request->lo = probe->cols / 2;
        request->hi = request->lo + st_request_width(&real->plan.request) % (probe->cols / 2);
        shape.windows = (st_gpu_windows){2, {request->lo, request->lo / 3}};
    }
    request->dtype = real->plan.request.dtype;
    request->order = real->plan.request.order;
    request->nan_rule = ST_NAN_LAST;
    request->threads = 1;
    st_gpu_choose_probe(method, probe, &shape.plan.choice);
    if (real->plan.choice.mkd == ST_MKD_PORTABLE) shape.plan.choice.mkd = ST_MKD_PORTABLE;
    shape.plan.hands_over = 0;
    shape.plan.choice = st_gpu_fit_to(&shape.plan, &real->opened->limits, real->avoided);
    return shape;
}

int st_probe_shape_next(const st_probed_selection *selection, st_kernel_set *missing, st_gpu_program *scratch, st_probe_shape *shape) {
    st_kernel_set fewest = *missing;
    for (const st_gpu_method *const *row = st_gpu_methods; *row != NULL; row++)
        for (const st_gpu_probe_shape *probe = (*row)->probes; probe != NULL && probe->name != NULL && fewest.count > 0; probe++) {
            const st_probe_shape tried = shape_for(selection, *row, probe);
            const st_probed_selection small = {selection->opened, selection->avoided, tried.plan,
                                               tried.windows.count > 1 ? &tried.windows : NULL};
            st_kernel_set kernels = {};
            st_kernel_set_add(&kernels, &small, tried.plan.request.rows, scratch);
            kernels = without(missing, &kernels);
            if (kernels.count >= fewest.count) continue;
            *shape = tried;
            fewest = kernels;
        }
    const int has_found = fewest.count < missing->count;
    *missing = fewest;
    return has_found;
}
