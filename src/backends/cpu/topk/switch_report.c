/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* switch_report.c - the reason comes from a sample of the first row that switched. */
#include "cpu/topk/switch_report.h"

#include <stdio.h>

#include "rank/window.h"

enum { SAMPLES = 512 };

/* Shares of a sample, from 0 to 1. */
typedef struct profile {
    double nan, most_frequent;
    double rising, falling; /* of the steps from one sample to the next, where neither is NaN */
    double best;            /* with the key that ranks first of all possible */
    size_t distinct;
} profile;

static profile profile_of(const st_row_history *history, const st_rank_request *request) {
    const st_order order = st_order_of(request->dtype, 0, ST_NAN_GREATEST);
    const st_order wanted = st_order_of(request->dtype, st_window_of(request, history->length).descending, request->nan_rule);
    const size_t count = history->length < SAMPLES ? history->length : SAMPLES;
    const double each = 1 / (double)count;
    uint64_t keys[SAMPLES];
    profile found = {0};
    size_t numbers = 0;
    for (size_t i = 0; i < count; i++) {
        const size_t step = history->length / count, start = i * step + history->length % count * i / count;
        const size_t column = step <= UINT32_MAX ? st_cpu_sampled(start, step) : start;
        const uint64_t bits =
            st_element_bits((const char *)history->elements + (ptrdiff_t)column * request->col_stride * (order.bits / 8), order.bits);
        found.best += st_key_of(&wanted, bits) == 0 ? each : 0;
        if ((bits & order.mask >> 1) > order.infinity) {
            found.nan += each;
        } else {
            keys[numbers++] = st_key_of(&order, bits);
        }
    }
    for (size_t i = 1; i < numbers; i++) {
        found.rising += keys[i] > keys[i - 1] ? each : 0;
        found.falling += keys[i] < keys[i - 1] ? each : 0;
    }
    st_narrow_sort(keys, numbers);
    for (size_t i = 0, run = 0; i < numbers; i++) {
        run = i > 0 && keys[i] == keys[i - 1] ? run + 1 : 1;
        found.distinct += run == 1;
        if ((double)run * each > found.most_frequent) found.most_frequent = (double)run * each;
    }
    return found;
}

/*
 * Returns 0 if nothing in the sample explains the switch. Ties and NaN add no candidates to the filter or the heap, and order does not
 * matter to radix select or to batches.
 */
static int describe_data(const profile *data, st_switch_cause cause, st_cpu_family family, char *text, size_t capacity) {
    const int has_running_bound = cause == ST_SWITCH_OVER_BUDGET && family != ST_CPU_RADIX;
    const int has_order = (has_running_bound || cause == ST_SWITCH_GUESSED) && data->rising + data->falling > 0.25;
    /* NaN that ranks last matters only to batches, unless it is most of the row. */
    const int has_nan = data->nan >= 0.02 && (cause == ST_SWITCH_UNBATCHED || data->best > 0 || data->nan >= 0.5);
    if (!has_running_bound && has_nan) return snprintf(text, capacity, "%.0f%% of the elements are NaN", 100 * data->nan);
    if (has_order && data->falling == 0) return snprintf(text, capacity, "rows are ascending");
    if (has_order && data->rising == 0) return snprintf(text, capacity, "rows are descending");
    if (has_running_bound) return 0;
    if (data->most_frequent >= 0.99) return snprintf(text, capacity, "nearly all elements are equal");
    if (data->best >= 0.02) return snprintf(text, capacity, "%.0f%% of the elements are at the limit of the dtype", 100 * data->best);
    if (data->most_frequent >= 0.5) return snprintf(text, capacity, "%.0f%% of the elements are equal", 100 * data->most_frequent);
    if (data->most_frequent >= 0.05 && data->distinct <= 32)
        return snprintf(text, capacity, "rows have about %zu distinct values", data->distinct);
    return 0;
}

static const char *describe_cause(st_switch_cause cause, st_cpu_family family) {
    switch (cause) {
        case ST_SWITCH_GUESSED: return "the k-th value can be guessed, since rows are sorted or many elements tie with it";
        case ST_SWITCH_UNBATCHED: return "rows have NaN, or equal or nearly equal values near the k-th";
        default: break;
    }
    return family == ST_CPU_RADIX ? "too many candidates: many elements share their leading bits with the k-th"
                                  : "too many candidates: k is large for this kernel, or later elements rank better than earlier ones";
}

void st_report_switch(const st_row_history *history, const st_rank_request *request, st_isa isa, st_cpu_family family, st_trace *trace) {
    const char *const next = history->cause == ST_SWITCH_GUESSED       ? "guessed-filter"
                             : history->cause == ST_SWITCH_OVER_BUDGET ? st_cpu_family_name(ST_CPU_LANES)
                                                                       : st_cpu_family_name(family);
    snprintf(trace->next_kernel, sizeof trace->next_kernel, "cpu/%s/%s%s", st_isa_name(isa), next,
             history->cause == ST_SWITCH_UNBATCHED ? "-unbatched" : "");
    const profile data = profile_of(history, request);
    if (!describe_data(&data, history->cause, family, trace->reason, sizeof trace->reason))
        snprintf(trace->reason, sizeof trace->reason, "%s", describe_cause(history->cause, family));
}
