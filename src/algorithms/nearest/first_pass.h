/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * first_pass.h - the int8 first pass: a search of rows that have codes (int8_codes.h), which reads few of the rows themselves.
 *
 * A kernel scans the codes chunk by chunk. A row becomes a query's candidate unless its upper bound is below the limit that the query's
 * k-th best value gives. From time to time, the k most promising candidates are compared exactly, which raises the limit and eliminates
 * most others. At the end, the rest are compared in the order of their bounds. In a radius search, the radius gives the limit.
 *
 * If a chunk yields too many candidates, as near-duplicates do, they are discarded, and the float32 filter of search_state.h takes that
 * chunk and a few more. The pause grows exponentially while attempts fail. Both stages offer their rows to the same k best, and each row
 * goes to one of them, so the choice never affects the result.
 */
#ifndef ST_NEAREST_FIRST_PASS_H
#define ST_NEAREST_FIRST_PASS_H

#include "nearest/search_state.h"

/* Consecutive rows whose codes have the same center. */
struct st_coded_rows {
    const uint8_t *codes;
    const float *center;
};

/* Rows of an index. Each has contiguous elements. */
struct st_stored_rows {
    const char *vectors;      /* one row after the other */
    const char *const *table; /* alternatively, the address of each of fewer than 2^31 rows */
    const double *squares;    /* their squared norms, or NULL; only cosine uses them */
    st_coded_rows coded;      /* NULL pointers unless st_first_pass_pays */
};

/* st_nearest_add for such rows. Defined in search.c. */
st_status st_nearest_add_stored(st_nearest_search *search, int64_t first, int64_t rows, const st_stored_rows *stored);

/* Fewer rows do not repay quantizing the queries. */
enum { ST_MIN_CODED_ROWS = 512 };

/* Whether a search of this many rows in all can use codes, and is expected to be faster with them. */
int st_first_pass_pays(const st_nearest_search *search, int64_t rows);

/*
 * Lays out one thread's workspace for a part that has codes, and returns its size, a multiple of 64. memory is aligned to 64 bytes, or NULL
 * to get only the size.
 */
size_t st_first_pass_lay_out(const st_part *part, char *memory, st_searcher *searcher);

/* Quantizes the searcher's group of queries. */
void st_first_pass_begin(st_searcher *searcher);

/* Scans the next chunk of rows from [*at, end), and advances *at. Returns 0 instead if the float32 filter should take the next chunk. */
int st_first_pass_scan(st_searcher *searcher, int64_t *at, int64_t end);

/* Compares the remaining candidates of a searcher's query exactly. `with` provides the workspace, and may be another searcher. */
void st_first_pass_settle(st_searcher *searcher, size_t query, st_searcher *with);

#endif
