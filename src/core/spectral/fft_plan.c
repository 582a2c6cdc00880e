/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* fft_plan.c - plans a multidimensional FFT: the order of the axes, the batching of lines, and the tables. */
#include <math.h>
#include <stdlib.h>

#include "base/fail.h"
#include "base/memory.h"
#include "spectral/fft_nd.h"
#include "spectral/fft_request.h"

/* Scratch that each thread may have, whatever the data. */
enum { THREAD_BYTES = 4 << 20 };

typedef struct array_side {
    const st_view *view;
    int place, is_complex;
} array_side;

static st_step_side side_of(const st_transform *transform, const array_side *array, int32_t axis) {
    const size_t bytes = array->is_complex ? transform->kernels.number_bytes : transform->kernels.number_bytes / 2;
    return (st_step_side){.place = array->place,
                          .bytes = bytes,
                          .count = (size_t)array->view->extents[axis],
                          .base = (ptrdiff_t)array->view->base * (ptrdiff_t)bytes,
                          .along = (ptrdiff_t)array->view->strides[axis] * (ptrdiff_t)bytes};
}

/*
 * Returns the dimension to batch lines along: the one, other than `axis`, with the smallest sum of absolute input and output strides.
 * Dimensions of extent 1 do not count. Returns -1 if there is none.
 */
static int32_t closest(const st_view *from, const st_view *to, int32_t axis) {
    int32_t best = -1;
    for (int32_t i = 0; i < from->dimensions; i++) {
        if (i == axis || from->extents[i] == 1) continue;
        if (best < 0 || llabs(from->strides[i]) + llabs(to->strides[i]) < llabs(from->strides[best]) + llabs(to->strides[best])) best = i;
    }
    return best;
}

static void arrange_lines(st_transform_step *step, const array_side *from, const array_side *to, int32_t axis) {
    const int32_t lane = closest(from->view, to->view, axis);
    step->lanes = 1;
    step->other_lines = 1;
    if (lane >= 0) {
        step->lanes = (size_t)from->view->extents[lane];
        step->from.lane = (ptrdiff_t)from->view->strides[lane] * (ptrdiff_t)step->from.bytes;
        step->to.lane = (ptrdiff_t)to->view->strides[lane] * (ptrdiff_t)step->to.bytes;
    }
    for (int32_t i = 0; i < from->view->dimensions; i++) {
        if (i == axis || i == lane || from->view->extents[i] == 1) continue;
        step->others[step->other_count] = (size_t)from->view->extents[i];
        step->other_lines *= step->others[step->other_count];
        step->from.others[step->other_count] = (ptrdiff_t)from->view->strides[i] * (ptrdiff_t)step->from.bytes;
        step->to.others[step->other_count++] = (ptrdiff_t)to->view->strides[i] * (ptrdiff_t)step->to.bytes;
    }
}

static int is_contiguous(const st_step_side *side) { return side->along == (ptrdiff_t)side->bytes; }

/*
 * Returns the number of lines per work item: as many as fit in a tile. Interleaved or strided lines get at least 128 bytes per row, so that
 * cache lines are fully used.
 *
 * The tile is normally the Choice's tile_cols. Interleaved real lines ignore the Choice, which is tuned for long lines. Their tile has 8
 * KiB, so that it stays in the L1 cache together with the output of the passes.
 */
static size_t lines_at_once(const st_transform *transform, const st_transform_step *step) {
    const int own_way = step->several && step->kind != ST_LINES_COMPLEX;
    const size_t chip = own_way ? 8192 / transform->kernels.number_bytes : (size_t)step->choice.tile_cols;
    const size_t neighbours = 128 / transform->kernels.number_bytes;
    const size_t within = step->length < chip ? chip / step->length : 1;
    size_t at_once = within;
    if (step->several || !is_contiguous(&step->from) || !is_contiguous(&step->to)) at_once = within > neighbours ? within : neighbours;
    return at_once < step->lanes ? at_once : step->lanes;
}

/* Allocates and fills the table for fold or unfold: exp(-pi i k / half) for k = 0 to half / 2, converted by st_line_mirror_root. */
static st_status fill_table(st_transform *transform, st_transform_step *step) {
    const size_t half = step->length / 2, count = half / 2 + 1;
    const int to_real = step->kind == ST_LINES_TO_REAL;
    st_exact_roots roots;
    step->table_bytes = count * transform->kernels.number_bytes;
    step->table = st_allocate(&transform->resources->host, step->table_bytes);
    if (step->table == NULL) return st_fail(ST_E_MEMORY, "no memory for a transform of %zu numbers", step->length);
    const st_status status = st_exact_roots_create(&transform->resources->host, step->length, &roots);
    for (size_t k = 0; k < count && status == ST_OK; k++)
        st_exact_root_write(st_line_mirror_root(st_exact_root_at(&roots, k), to_real), 0, transform->kernels.is_double, k, step->table);
    st_exact_roots_destroy(&roots);
    return status;
}

static st_status plan_line(st_transform *transform, st_transform_step *step, int inverse, double scale) {
    const int halved = step->kind != ST_LINES_COMPLEX && step->length % 2 == 0 && !step->several;
    const st_line_request request = {
        .length = halved ? step->length / 2 : step->length,
        .inverse = inverse,
        .several = step->several,
        .is_real = step->kind != ST_LINES_COMPLEX && !halved && !step->several,
        .radix = step->choice.radix,
        .on_chip = (size_t)step->choice.tile_cols,
        .scale = scale,
    };
    const st_host *host = &transform->resources->host;
    if (step->several && step->kind != ST_LINES_COMPLEX) return st_real_lines_create(host, &transform->kernels, &request, &step->reals);
    const st_status status = st_line_create(host, &transform->kernels, &request, &step->line);
    return status == ST_OK && halved ? fill_table(transform, step) : status;
}

static st_status plan_short(st_transform *transform, st_transform_step *step, int inverse, double scale) {
    enum { FILLS = 4 };
    const st_line_request request = {.length = step->length,
                                     .inverse = inverse,
                                     .several = step->lanes >= FILLS,
                                     .is_real = step->kind != ST_LINES_COMPLEX,
                                     .scale = scale};
    return st_short_lines_create(&transform->resources->host, &transform->kernels, &request, &step->shorts);
}

#ifdef ST_BROWSER /* the fractional forms need 128-bit long double arithmetic there, and would be 5% of the download */

static st_status plan_ordered(st_transform *transform, const st_fft_request *request, st_transform_step *step) {
    (void)transform;
    (void)step;
    return st_fail(ST_E_UNSUPPORTED, "form: %d; browsers have complex and real transforms", request->form);
}

#else

static st_status plan_ordered(st_transform *transform, const st_fft_request *request, st_transform_step *step) {
    const st_host *host = &transform->resources->host;
    const double order = request->inverse ? -request->order : request->order;
    switch (request->form) {
        case ST_FFT_FRACTIONAL: return st_ordered_fractional(host, &transform->kernels, step->length, order, &step->ordered);
        case ST_FFT_DISCRETE_FRACTIONAL: return st_ordered_discrete(host, &transform->kernels, step->length, order, &step->ordered);
        default:
            return (request->form == ST_FFT_DIFFERINT ? st_ordered_differint : st_ordered_spectral_differint)(
                host, transform->resources->isa, transform->kernels.is_double, step->length, order, request->step, &step->ordered);
    }
}

#endif

static int kind_of(const st_fft_request *request, const array_side *from, const array_side *to) {
    if (request->form > ST_FFT_REAL) return ST_LINES_ORDERED;
    return !from->is_complex ? ST_LINES_FROM_REAL : !to->is_complex ? ST_LINES_TO_REAL : ST_LINES_COMPLEX;
}

static double scale_of(const st_fft_request *request, const st_view *real_side) {
    double numbers = 1;
    for (int32_t i = 0; i < request->axis_count; i++) numbers *= (double)real_side->extents[request->axes[i]];
    if (request->norm == ST_FFT_ORTHO) return 1 / sqrt(numbers);
    return (request->norm == ST_FFT_BACKWARD) == (request->inverse != 0) ? 1 / numbers : 1;
}

/*
 * Whether to transform several lines at once, interleaved with one line per SIMD lane. For complex lines, the Choice decides. For real
 * lines, the length and the layout do:
 *
 * Interleaving suits short lines, whose per-line overhead would exceed their work. It also suits odd lengths, which cannot be packed as
 * half as many complex numbers, and lines that are already interleaved in memory, which need no copy. Of the latter, only long lines of
 * doubles with an even length go one at a time. In other layouts, so do all lines that fill whole registers (a multiple of FILLS).
 */
static int should_interleave(const st_transform_step *step) {
    enum { SHORT = 128, SHORT_ODD = 1 << 14, SHORT_DOUBLE = 512, FILLS = 64, FEW = 4 };
    if (step->kind == ST_LINES_ORDERED || step->lanes < 2 || !st_line_is_smooth(step->length)) return 0;
    if (step->kind == ST_LINES_COMPLEX) return step->choice.mk == ST_MK_WARP;
    if (step->lanes < FEW) return 0;
    const int is_odd = step->length % 2 == 1, is_double = step->from.bytes + step->to.bytes == 3 * sizeof(double);
    if (step->from.lane == (ptrdiff_t)step->from.bytes && step->to.lane == (ptrdiff_t)step->to.bytes)
        return is_odd || !is_double || step->length <= SHORT_DOUBLE;
    return step->length % FILLS != 0 && step->length <= (is_odd ? SHORT_ODD : SHORT);
}

/* Short lines stay in registers whatever the Choice. Real ones of odd length go one by one there, and many are quicker at once. */
static int stays_in_registers(const st_transform *transform, const st_transform_step *step) {
    if (step->kind == ST_LINES_ORDERED || !is_contiguous(&step->from) || !is_contiguous(&step->to)) return 0;
    if (step->kind != ST_LINES_COMPLEX && step->length % 2 == 1 && should_interleave(step)) return 0;
    return st_short_lines_serve(&transform->kernels, step->length);
}

/* Scratch that a step's workers may have beside THREAD_BYTES: twice the data, or what the convolutions of all its lines take. */
static double allowed_bytes(const st_transform *transform, const st_transform_step *step) {
    const double lines = (double)step->lanes * (double)step->other_lines;
    const size_t real_side = step->from.bytes < step->to.bytes ? step->from.bytes : step->to.bytes;
    const size_t each = st_line_is_smooth(step->length) ? 2 * real_side : 5 * transform->kernels.number_bytes;
    return lines * (double)step->length * (double)each - (double)transform->own_bytes;
}

/* Lines at once take two arrays for their passes, and up to four where they are real or are copied. Few long ones go one by one. */
static int has_room_together(const st_transform *transform, const st_transform_step *step) {
    const int lanes_touch = step->from.lane == (ptrdiff_t)step->from.bytes && step->to.lane == (ptrdiff_t)step->to.bytes;
    const int is_plain = step->kind == ST_LINES_COMPLEX && lanes_touch && step->lanes % step->at_once != 1;
    const double piece = (double)step->at_once * (double)step->length * (double)transform->kernels.number_bytes;
    return (is_plain ? 2 : 4) * piece <= allowed_bytes(transform, step) + THREAD_BYTES;
}

/* Threads that take lines of their own: those that get a share, as far as their scratch is allowed. */
static int32_t count_workers(const st_transform *transform, const st_transform_step *step) {
    const int64_t shares = st_transform_shares(transform, step);
    const double allowed = allowed_bytes(transform, step) + (double)transform->threads * THREAD_BYTES;
    const double bytes = (double)st_transform_step_bytes(transform, step);
    int32_t workers = st_transform_line_threads(transform, step) > 1 ? 1
                      : shares < transform->threads                  ? (int32_t)shares
                                                                     : transform->threads;
    while (workers > 1 && workers * bytes > allowed && step->kind != ST_LINES_ORDERED) workers--;
    return workers;
}

/* Plans the step that transforms the axis request->axes[number], reading `from` and writing `to`. */
static st_status add_step(st_transform *transform, const st_fft_request *request, const st_choice *choices, int32_t number,
                          const array_side *from, const array_side *to, double scale) {
    const int32_t axis = request->axes[number];
    st_transform_step *step = &transform->steps[transform->step_count++];
    *step = (st_transform_step){.kind = kind_of(request, from, to), .choice = choices[number]};
    step->from = side_of(transform, from, axis);
    step->to = side_of(transform, to, axis);
    step->length = step->kind == ST_LINES_TO_REAL ? step->to.count : step->from.count;
    arrange_lines(step, from, to, axis);
    const int is_short = stays_in_registers(transform, step);
    step->several = !is_short && should_interleave(step);
    step->at_once = lines_at_once(transform, step);
    if (is_short) return plan_short(transform, step, request->inverse, scale);
    if (step->several && !has_room_together(transform, step)) {
        step->several = 0;
        step->at_once = lines_at_once(transform, step);
    }
    return step->kind == ST_LINES_ORDERED ? plan_ordered(transform, request, step) : plan_line(transform, step, request->inverse, scale);
}

/*
 * Plans an inverse real FFT. The real output is too small for the complex results of the earlier steps, so those go to an intermediate
 * array in the workspace.
 */
static st_status plan_to_real(st_transform *transform, const st_fft_request *request, const st_choice *choices, double scale) {
    const int32_t last = request->axis_count - 1;
    st_view between;
    st_view_init(&between, request->input.dimensions, request->input.extents);
    array_side from = {&request->input, ST_SIDE_INPUT, 1};
    const array_side own = {&between, ST_SIDE_OWN, 1}, to = {&request->output, ST_SIDE_OUTPUT, 0};
    st_status status = ST_OK;
    if (last > 0) {
        transform->own_bytes = transform->kernels.number_bytes;
        for (int32_t i = 0; i < between.dimensions; i++) transform->own_bytes *= (size_t)between.extents[i];
    }
    for (int32_t i = 0; i < last && status == ST_OK; i++) {
        status = add_step(transform, request, choices, i, &from, &own, 1);
        from = own;
    }
    return status == ST_OK ? add_step(transform, request, choices, last, &from, &to, scale) : status;
}

st_status st_transform_plan(const st_resources *resources, const st_fft_request *request, const st_choice *choices,
                            st_transform *transform) {
    const int to_real = request->form == ST_FFT_REAL && request->inverse;
    *transform = (st_transform){.resources = resources, .threads = request->threads};
    for (int i = 0; i < 2; i++) st_line_kernels_find(resources->isa, i, &transform->copies[i]);
    transform->kernels = transform->copies[request->dtype == ST_F64];
    const double scale = scale_of(request, to_real ? &request->output : &request->input);
    st_status status = ST_OK;
    if (to_real) {
        status = plan_to_real(transform, request, choices, scale);
    } else {
        array_side from = {&request->input, ST_SIDE_INPUT, st_fft_reads_complex(request)};
        const array_side to = {&request->output, ST_SIDE_OUTPUT, st_fft_writes_complex(request)};
        for (int32_t i = request->axis_count - 1; i >= 0 && status == ST_OK; i--) {
            status = add_step(transform, request, choices, i, &from, &to, i == 0 ? scale : 1);
            from = to;
        }
    }
    for (int32_t i = 0; i < transform->step_count && status == ST_OK; i++) {
        st_transform_step *step = &transform->steps[i];
        step->workers = count_workers(transform, step);
        const size_t bytes = (size_t)step->workers * st_transform_step_bytes(transform, step);
        if (bytes > transform->worker_bytes) transform->worker_bytes = bytes;
    }
    return status;
}

void st_transform_clear(st_transform *transform) {
    for (int32_t i = 0; i < transform->step_count; i++) {
        st_transform_step *step = &transform->steps[i];
        st_line_destroy(step->line);
        st_real_lines_destroy(step->reals);
        st_short_lines_destroy(step->shorts);
        st_ordered_destroy(step->ordered);
        if (step->table != NULL) st_release(&transform->resources->host, step->table, step->table_bytes);
    }
    transform->step_count = 0;
}
