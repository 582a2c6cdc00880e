/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * fuzz_selection.c - compares top-k, quantiles, ranks, robust statistics, groups, rolling windows, filters and clipping with a sort.
 *
 * An input is a recipe, not data: its bytes choose a function, its arguments, and patterns that expand to as many as 2^19 elements. So a
 * few bytes reach the sampled, blocked and threaded algorithms. Only the public interface is called. The parts are in selection/.
 */
#include "selection/checks.h"

int LLVMFuzzerInitialize(int *count, char ***arguments);
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerInitialize(int *count, char ***arguments) {
    (void)count;
    (void)arguments;
    open_contexts();
    return 0;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
    static void (*const checks[])(fuzz_case *) = {
        check_rank,
        check_quantiles,
        check_order_statistics,
        check_group_rank,
        check_group_quantiles,
        check_keyed_rank,
        check_keyed_quantiles,
        check_rolling,
        check_moving,
        check_filter,
        check_clipping,
        check_rank, /* it has the most kernels */
        check_sort,
        check_rank_axis,
        check_rankdata,
        check_robust,
        check_key_encoding,
        check_weighted,
    };

    fuzz_case test;
    case_open(&test, data, size);
    run_check(&test, checks[choose(&test, 0, COUNT_OF(checks) - 1)]);
    case_close(&test);
    return 0;
}
