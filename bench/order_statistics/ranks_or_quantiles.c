/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* ranks_or_quantiles.c - times st_order_statistics over st_quantiles for the same float64 elements, on one thread. Prints Markdown. */
#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "spiraltorch/spiraltorch.h"

enum { ELEMENTS = 2000001, MAX_COUNT = 20, ROUNDS = 7 };

static double input[ELEMENTS];
static uint64_t results[2][ELEMENTS];

static double time_ratio(st_context *context, int64_t cols, int64_t count, int is_table) {
    const int64_t rows = ELEMENTS / cols;
    int64_t ranks[MAX_COUNT];
    double q[MAX_COUNT], least[2] = {HUGE_VAL, HUGE_VAL};
    for (int64_t i = 0; i < count; i++) {
        ranks[i] = (cols - 1) * (i + 1) / (count + 1);
        q[i] = (double)ranks[i] / (double)(cols - 1);
    }
    st_order_statistics_request by_rank;
    st_quantile_request by_quantile;
    st_order_statistics_request_init(&by_rank, rows, cols, count);
    st_quantile_request_init(&by_quantile, rows, cols, count);
    by_rank.dtype = by_quantile.dtype = ST_F64;
    by_rank.row_stride = by_quantile.row_stride = is_table ? 1 : cols;
    by_rank.col_stride = by_quantile.col_stride = is_table ? rows : 1;
    by_quantile.method = ST_QUANTILE_NEAREST;
    for (int turn = 0; turn < 2 * ROUNDS; turn++) {
        const clock_t start = clock();
        const st_status status = turn % 2 == 0 ? st_order_statistics(context, &by_rank, input, ranks, results[0])
                                               : st_quantiles(context, &by_quantile, input, q, results[1]);
        least[turn % 2] = fmin(least[turn % 2], (double)(clock() - start));
        if (status != ST_OK || (turn > 0 && memcmp(results[0], results[1], (size_t)(rows * count) * sizeof(double)) != 0)) {
            fprintf(stderr, "%s\n", status != ST_OK ? st_last_message() : "the results differ");
            exit(1);
        }
    }
    return least[0] / least[1];
}

int main(void) {
    static const int64_t lengths[] = {25, 101, 1001, 20001, 125000, ELEMENTS}, counts[] = {1, 3, MAX_COUNT};
    st_context *context;
    if (st_context_create(&(st_context_options){.struct_size = sizeof(st_context_options), .threads = 1}, &context) != ST_OK) return 1;
    uint64_t state = 1;
    for (size_t i = 0; i < ELEMENTS; i++) {
        state = state * 6364136223846793005U + 1442695040888963407U;
        input[i] = (double)(state >> 11);
    }
    puts("| Length | Rows: 1 rank | 3 | 20 | Columns: 1 rank | 3 | 20 |\n|--:|--:|--:|--:|--:|--:|--:|");
    for (size_t i = 0; i < sizeof lengths / sizeof *lengths; i++) {
        printf("| %lld |", (long long)lengths[i]);
        for (int cell = 0; cell < 6; cell++) printf(" %.2f |", time_ratio(context, lengths[i], counts[cell % 3], cell >= 3));
        puts("");
    }
    st_context_destroy(context);
    return 0;
}
