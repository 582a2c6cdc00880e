/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* checks.h - each check decodes one call from a case, makes it, and aborts if the result differs from the oracle's. */
#ifndef ST_FUZZ_CHECKS_H
#define ST_FUZZ_CHECKS_H

#include "fuzz_case.h"

void open_contexts(void);
void close_contexts(void);

/* Chooses one of the open contexts, a dtype and a number of threads, and runs a check with them. */
void run_check(fuzz_case *test, void (*check)(fuzz_case *));

void check_rank(fuzz_case *test);
void check_sort(fuzz_case *test);
void check_rank_axis(fuzz_case *test);
void check_quantiles(fuzz_case *test);
void check_order_statistics(fuzz_case *test);

void check_rankdata(fuzz_case *test);
void check_robust(fuzz_case *test);
void check_weighted(fuzz_case *test);

void check_key_encoding(fuzz_case *test);
void check_group_rank(fuzz_case *test);
void check_group_quantiles(fuzz_case *test);
void check_keyed_rank(fuzz_case *test);
void check_keyed_quantiles(fuzz_case *test);

void check_rolling(fuzz_case *test);
void check_moving(fuzz_case *test);

void check_filter(fuzz_case *test);
void check_clipping(fuzz_case *test);

#endif
