/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* defaults.c - the Choices that are worth measuring for a selection, and the one to run without a measurement. */
#include <string.h>

#include "gpu_plan/methods/methods.h"
#include "gpu_plan/planner.h"

enum { MAX_CANDIDATES = 64 };

static st_choice choice_of(const st_gpu_method *general, const st_rank_request *request, const st_device_caps *caps, int32_t use_2ce) {
    st_choice choice = {.mk = general->mk, .mkd = general->mkd, .use_2ce = use_2ce};
    choice.wg = st_caps_recommended_workgroup(caps, request->rows);
    choice.kl = st_caps_preferred_k_loop(caps, st_gpu_kept(request));
    st_caps_recommended_tiles(caps, request->cols, &choice.tile, &choice.ctile);
    const st_gpu_call call = {.request = request, .choice = &choice, .caps = caps};
    size_t rows = 0;
    while (st_gpu_methods[rows] != nullptr && !st_caps_takes_turns(caps)) rows++;
    while (rows > 0) { /* the method that is asked first has the last word */
        const st_gpu_method *method = st_gpu_methods[--rows];
        if (method->size != nullptr && st_gpu_is_eligible(method, &choice, caps)) method->size(&call, &choice);
    }
    return choice;
}

st_choice st_gpu_sized_choice(const st_gpu_method *general, const st_rank_request *request, const st_device_caps *caps, int32_t use_2ce) {
    st_choice choice = choice_of(general, request, caps, use_2ce);
    st_gpu_selection_normalise(request, caps, &choice, nullptr);
    return choice;
}

/* The Choice that a method proposes, if it does. */
static bool proposal_of(const st_gpu_method *method, const st_rank_request *request, const st_device_caps *caps, st_choice *choice) {
    if (method->propose == nullptr || st_caps_takes_turns(caps) || !st_gpu_selection_legal(request->kind, method->mk, method->mkd))
        return false;
    *choice = choice_of(method, request, caps, 0);
    if (!st_gpu_is_eligible(method, choice, caps)) return false;
    if (!method->propose(&(st_gpu_call){.request = request, .choice = choice, .caps = caps}, choice)) return false;
    st_gpu_selection_normalise(request, caps, choice, nullptr);
    return true;
}

/* Whether there are few enough rows for a second pass to help. With four or more per compute unit, one pass keeps the GPU busy. */
static int may_gain_from_two_passes(const st_rank_request *request, const st_device_caps *caps) {
    return request->rows < 4 * (int64_t)st_caps_units(caps);
}

/*
 * Removes the candidates whose estimated time exceeds `hopeless` times the best estimate, and returns how many remain. This is for software
 * drivers, which run a workgroup's threads one after another. Compiling a kernel there takes seconds, so such candidates are not worth
 * measuring.
 */
static int32_t drop_slow_candidates(const st_rank_request *request, const st_device_caps *caps, st_choice *choices, int32_t count) {
    static const double hopeless = 5;
    double ns[MAX_CANDIDATES], least = INFINITY;
    int32_t kept = 0;
    for (int32_t i = 0; i < count; i++) least = fmin(least, ns[i] = st_gpu_estimate(request, &choices[i], caps));
    for (int32_t i = 0; i < count; i++)
        if (ns[i] <= hopeless * least) choices[kept++] = choices[i];
    return kept;
}

static int32_t add_candidate(st_choice choice, st_choice *found, int32_t count) {
    for (int32_t i = 0; i < count; i++)
        if (memcmp(&found[i], &choice, sizeof choice) == 0) return count;
    if (count < MAX_CANDIDATES) found[count++] = choice;
    return count;
}

/* Each general method in one pass and two, with two sizes of workgroups; and where a handwritten kernel runs, the same without it. */
int32_t st_gpu_selection_candidates(const st_rank_request *request, const st_device_caps *caps, st_choice *choices, int32_t capacity) {
    const int in_turn = st_caps_takes_turns(caps), passes = caps->compute_units == 0 || may_gain_from_two_passes(request, caps) ? 2 : 1;
    st_choice found[MAX_CANDIDATES], choice;
    const st_gpu_call call = {.request = request, .choice = &choice, .caps = caps};
    int32_t count = 0;
    for (const st_gpu_method *const *row = st_gpu_methods; *row != nullptr; row++) {
        if (proposal_of(*row, request, caps, &choice)) count = add_candidate(choice, found, count);
        if ((*row)->serves != nullptr || !st_gpu_selection_legal(request->kind, (*row)->mk, (*row)->mkd)) continue;
        for (int32_t use_2ce = 0; use_2ce < passes; use_2ce++) {
            count = add_candidate(st_gpu_sized_choice(*row, request, caps, use_2ce), found, count);
            choice = choice_of(*row, request, caps, use_2ce);
            choice.wg = in_turn ? 2 * choice.wg : st_clamp(choice.wg / 2, 1, INT32_MAX);
            st_gpu_selection_normalise(request, caps, &choice, nullptr);
            count = add_candidate(choice, found, count);
        }
    }
    for (int32_t i = 0, usual = count; i < usual; i++) {
        choice = found[i];
        const bool is_resized = i > 0 && found[i - 1].mk == choice.mk && found[i - 1].use_2ce == choice.use_2ce;
        if (is_resized || st_gpu_method_of(&call)->backends == 0) continue;
        choice.mkd = ST_MKD_PORTABLE;
        st_gpu_selection_normalise(request, caps, &choice, nullptr);
        count = add_candidate(choice, found, count);
    }
    if (in_turn) count = drop_slow_candidates(request, caps, found, count);
    for (int32_t i = 0; i < count && i < capacity; i++) choices[i] = found[i];
    return count;
}

/* Replaces *best by `other` if that is faster, or slower by less than margin_ns. */
static void take_if_faster(const st_rank_request *request, const st_device_caps *caps, st_choice other, double margin_ns, st_choice *best) {
    if (st_gpu_estimate(request, &other, caps) < st_gpu_estimate(request, best, caps) + margin_ns) *best = other;
}

/*
 * A method in one pass, or in two if that saves a tenth, which pays for another kernel and its scratch. Two passes win a near tie if
 * long rows would leave units idle, since the bandwidth is often a guess. The result is another family if this one does not fit.
 */
static st_choice best_passes(const st_gpu_method *general, const st_rank_request *request, const st_device_caps *caps) {
    enum { LONG_ROW = 1 << 17, MAX_VOCABULARY = 1 << 19 };
    st_choice best = st_gpu_sized_choice(general, request, caps, 0);
    if (!may_gain_from_two_passes(request, caps)) return best;
    const double tenth_ns = st_gpu_estimate(request, &best, caps) / 10;
    const int leaves_units_idle = request->rows < st_caps_units(caps) && request->cols > LONG_ROW;
    double margin_ns = leaves_units_idle ? tenth_ns : -tenth_ns;
    /* With more rows than units, the filter's workgroups shrink. Its second pass then costs a growing batch two more compilations. */
    if (general == &st_gpu_filter_method && request->rows > st_caps_units(caps) && request->cols <= MAX_VOCABULARY) margin_ns *= 2;
    take_if_faster(request, caps, st_gpu_sized_choice(general, request, caps, 1), margin_ns, &best);
    return best;
}

st_choice st_gpu_default_of(const st_gpu_method *general, const st_rank_request *request, const st_device_caps *caps) {
    const bool may_split = general == &st_gpu_filter_method || general == &st_gpu_radix_method;
    st_choice best = may_split ? best_passes(general, request, caps) : st_gpu_sized_choice(general, request, caps, 0), proposed;
    for (const st_gpu_method *const *row = st_gpu_methods; *row != nullptr; row++)
        if ((*row)->mk == general->mk && proposal_of(*row, request, caps, &proposed))
            take_if_faster(request, caps, proposed, best.mk == general->mk ? 0 : INFINITY, &best);
    return best;
}

/*
 * The model chooses among the four families that win somewhere in a simulator, so the estimate has no step where the kernel changes.
 * Lane queues win near ties, since they have a fraction of the filter's code to compile and to fetch.
 */
st_choice st_gpu_selection_fallback(const st_rank_request *request, const st_device_caps *caps) {
    enum { NEAR_TIE_NS = 1200, MAX_COLS_PER_LANE = 256 /* in longer rows, the queues at best tie with the filter */ };
    const st_choice filter = st_gpu_default_of(&st_gpu_filter_method, request, caps);
    if (st_gpu_is_empty(request)) return filter;
    st_choice best = st_gpu_default_of(&st_gpu_radix_method, request, caps);
    if (filter.mk == ST_MK_SHARED) take_if_faster(request, caps, filter, 0, &best);
    take_if_faster(request, caps, st_gpu_default_of(&st_gpu_bitonic_method, request, caps), 0, &best);
    if (request->cols > (int64_t)caps->lanes * MAX_COLS_PER_LANE) return best;
    const st_choice lanes = st_gpu_default_of(&st_gpu_warp_heap_method, request, caps);
    if (lanes.mk == ST_MK_WARP) take_if_faster(request, caps, lanes, NEAR_TIE_NS, &best);
    return best;
}
