/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * search_state.h - the state of a search, of the database part that it scans, and of each thread.
 *
 * Rows rank by v(q, x), the double-precision sum defined in nearest.h, but v is computed for very few rows. A float32 tile gives c(q, x),
 * which approximates a score s(q, x). Ascending s gives the same order as v:
 *   l2      s = (scale^2 v - |q'|^2) / 2 = |x'|^2 / 2 - q' x'    q' and x' are centered and scaled
 *   dot     s = -scale v                 = -b' - q' x'           q' and x' are scaled; b is a product's bias, and 0 for neighbors
 *   cosine  s = -v                       = -q' x'                q' and x' have norm 1
 * The error is bounded: |c - s| <= e. If k rows have c + e <= B, the k nearest are among those with c - e <= B. A shortlist therefore
 * accepts values below its limit, B + e, and B decreases as rows arrive. The survivors, usually few more than k, are compared by v. With
 * few queries, c is computed from unpacked rows, and for l2 from differences. Then s = scale^2 v / 2, and e grows with s.
 *
 * Rows of an index also have int8 codes, which give a cheaper bound of the same kind: see first_pass.h. Many queries against few rows
 * need no shortlists: see few_rows.c. Many queries in few dimensions skip most rows: see tree_search.c.
 */
#ifndef ST_NEAREST_SEARCH_STATE_H
#define ST_NEAREST_SEARCH_STATE_H

#include <stdatomic.h>

#include "base/resources.h"
#include "nearest/exact_kernels.h"
#include "nearest/filter_kernels.h"
#include "nearest/nearest_request.h"
#include "nearest/row_lists.h"
#include "rank/order.h"

typedef struct st_coded_rows st_coded_rows;
typedef struct st_stored_rows st_stored_rows;
typedef struct st_first_pass st_first_pass;

/* A query's best rows so far, at most k, as keys of v and row numbers. Once there are k, they form a heap with the worst on top. */
typedef struct st_best {
    st_wide *rows;
    size_t count;
} st_best;

/* A row within a query's radius, with the key of its v. */
typedef struct st_found {
    uint64_t query, index, key;
} st_found;

typedef struct st_found_list {
    st_found *rows;
    size_t count, bytes;
} st_found_list;

/* A per-query filter with a byte for each query and row. A row passes if its byte is nonzero, or with `excludes` if it is zero. */
typedef struct st_row_mask {
    const uint8_t *bytes;
    int excludes;
} st_row_mask;

struct st_nearest_search {
    const st_resources *resources;
    const st_exact_kernels *exact;
    const st_filter_kernel *filter;
    /* st_narrow_select and st_narrow_sort, by the SIMD kernels of top-k. */
    void (*select)(st_narrow *entries, size_t count, size_t k);
    void (*sort)(st_narrow *entries, size_t count);
    st_nearest_request request;
    st_searched searched;
    st_row_list *own_search, *own_leave_out; /* per query; NULL if it has none */
    st_row_mask masks[2];                    /* the first mask_count are in use */
    size_t mask_count;
    uint8_t *is_listed;                       /* see st_is_listed; NULL if no query can be */
    int keeps_nan;                            /* a row whose v is NaN ranks last; otherwise it is dropped */
    size_t enough_copies;                     /* further duplicates of a row cannot be in any result */
    st_order order;                           /* of v */
    size_t k, cols, padded;                   /* padded: cols rounded up to a multiple of the exact sums' lanes */
    int is_wide;                              /* float32 cannot represent the rows exactly */
    int64_t element_size, query_element_size; /* in bytes */
    st_dtype query_dtype;
    const char *queries; /* the caller's, or the copy */
    void *copy;
    st_best *best;                    /* of each query */
    st_wide *best_rows;               /* k for each query, followed by space for 2 k to sort in */
    const st_nearest_arrays *outputs; /* if set, a tree keeps the best rows there, and the two above are NULL */
    size_t copy_bytes, best_bytes, rows_bytes;
    size_t rows_seen;     /* about how many rows of earlier parts were searched */
    uint64_t coded_pairs; /* the pairs of a query and a row that the int8 first pass has decided */
    int broken;
    int is_within; /* radius search: collect all rows whose key is at most this one, unranked */
    uint64_t max_key;
    double radius;
    st_found_list found;
    atomic_int lacks_memory; /* a thread could not store its matches */
};

/* The key by which a value v ranks. */
static inline uint64_t st_key_of_value(const st_nearest_search *search, double value) {
    uint64_t bits;
    memcpy(&bits, &value, sizeof bits);
    return st_key_of(&search->order, bits);
}

/* Whether the queries have filters of their own. */
static inline int st_has_own_rows(const st_nearest_search *search) {
    return search->own_search != NULL || search->own_leave_out != NULL || search->mask_count > 0;
}

/* Whether a query is restricted to so few rows that it visits them directly. */
static inline int st_is_listed(const st_nearest_search *search, size_t query) {
    return search->is_listed != NULL && search->is_listed[query];
}

static inline int st_has_wide_vectors(const st_nearest_search *search) { return search->is_wide || st_is_wide(search->query_dtype); }

/* Runs work on the search's threads. Returns 0 if the call was stopped. */
static inline int st_run_items(const st_nearest_search *search, int64_t items, void (*work)(void *, int64_t, int32_t), void *argument) {
    return st_pool_run_stoppable(search->resources->pool, search->request.threads, items, work, argument);
}

/* Rows [first, end) of a database, and the plan for scanning them. */
typedef struct st_part {
    st_nearest_search *search;
    const char *rows, *bias;    /* both start at row `first`; bias is NULL, or has one element per row */
    const char *const *table;   /* NULL, or the address of each row, in place of `rows` */
    const double *squares;      /* NULL, or each row's squared norm from the exact kernels */
    const st_coded_rows *coded; /* NULL without the int8 first pass */
    int64_t first, end;
    double *centre; /* subtracted from all vectors */
    float scale;    /* a power of two */
    /* The centering and scaling left for the kernel to do. Wide rows are centered and scaled before they reach it. */
    float *kernel_centre, kernel_scale;
    size_t chunk;       /* rows packed into panels at a time */
    size_t group;       /* the number of queries that a thread answers together */
    size_t capacity;    /* of a shortlist */
    int64_t ranges;     /* if above 1, there is one group, and threads divide this many row ranges */
    int64_t range_rows; /* rows per range */
    int is_for_few;     /* few queries: rows are compared in place, without centering */
    int has_few_rows;   /* few_rows.c searches the part */
    int has_tree;       /* tree_search.c does */
    int is_scattered;   /* see scan_order.h */
    /* The size of a searcher's panels, if they hold packed bits; otherwise 0. */
    size_t bit_panel_bytes;
} st_part;

/* The address of row `number` of a part. stride is that of the request, in bytes. */
static inline const char *st_part_row(const st_part *part, uint32_t number, int64_t stride) {
    return part->table != NULL ? part->table[number] : part->rows + (int64_t)number * stride;
}

/* A duplicated row, and a lower bound on its count. */
typedef struct st_repeated {
    uint32_t number, copies;
} st_repeated;

enum { ST_REPEATED = 64 };

/* Packing panels always pays off for more queries than this. */
enum { ST_FEW_QUERIES = 24 };

/* How one of few queries meets the rows. */
typedef enum st_query_form {
    ST_QUERY_FLOATS,   /* as q' */
    ST_QUERY_INTEGERS, /* as int16_t, for exact integer sums with 8-bit rows */
    ST_QUERY_ORIGIN    /* as zeros: rows are centered on the query in double precision, before conversion to float */
} st_query_form;

/* Whether a query takes part in the scan, or why it does not. */
typedef enum st_query_role {
    ST_SCANNED,
    ST_LISTED,       /* see st_is_listed */
    ST_TIED_AT_ZERO, /* it is all zeros, so its product or cosine with every finite row is 0 */
    ST_TIED_AT_NAN   /* it has a NaN */
} st_query_role;

/* One thread's workspace: a group of queries, and a chunk of rows. */
typedef struct st_searcher {
    const st_part *part;
    size_t first, count;    /* its queries; count is 0 until it has some */
    const st_narrow *order; /* NULL if they are consecutive; otherwise the low halves have their offsets from `first` */
    double tree_scale;      /* while it traverses a tree, whose values and error bounds differ, that tree's scale; otherwise 0 */
    float *queries;         /* -q' in tiles, with the values of one dimension contiguous */
    float query_scale;      /* for dot */
    double *lengths;        /* |q'| */
    double *bounds;         /* B */
    double *errors;         /* the absolute part of each query's error bound */
    double relative;        /* the relative part of the bound */
    st_shortlist *lists;
    st_query_role *roles;
    st_best *best;   /* shared with the search, or private in a tree and if several threads answer one query */
    st_wide *sorted; /* in a tree, space for 2 k rows */
    float *panels, *offsets;
    uint32_t *numbers; /* the row numbers of the current chunk, relative to part->first */
    int64_t *rows;
    st_repeated repeated[ST_REPEATED]; /* indexed by a hash of the row; copies is 0 in a free slot */
    double longest, highest;           /* the chunk's greatest norm |x'|, and the greatest magnitude of its offsets */
    uint32_t *outliers;                /* rows that tiles cannot compare: huge, infinite or NaN */
    size_t outlier_count;
    uint32_t *outlier_masks;   /* for few queries: a bit per query and row of the chunk, in one word per block of filter->cols rows */
    float *gathered;           /* buffer for ST_FILTER_COLS rows that are not stored as floats */
    double *wide;              /* as many rows of doubles if rows are wide; otherwise one */
    void *packed;              /* a contiguous copy of one vector */
    double *query;             /* the current query, for exact sums */
    double *rescaled;          /* for cosine, space for that query and one row */
    size_t taken;              /* its number in the search */
    st_first_pass *first_pass; /* NULL unless the part is coded */
    uint64_t coded_pairs;      /* its share of the search's */
    st_few_rows few_rows;      /* if the part has few rows */
    size_t tiled_rows;         /* how many of them are searched */
    st_found_list found;
    st_query_form forms[ST_FEW_QUERIES];
    float factors[ST_FEW_QUERIES]; /* q' = factor * q */
    int has_sampled;               /* it has taken its first chunk, which is a sample for duplicates */
    int has_ties;                  /* its last chunk had many duplicates, or has overflowed a shortlist */
} st_searcher;

/* The number in the search of a query of the searcher's group. */
static inline size_t st_query_number(const st_searcher *searcher, size_t query) {
    return searcher->first + (searcher->order != NULL ? (uint32_t)searcher->order[query] : query);
}

/* A part, and one searcher for each thread. */
typedef struct st_workspace {
    st_part part;
    st_searcher *searchers;
    char *memory;
    size_t bytes;
} st_workspace;

/* Reserves `count` elements of `size` bytes at offset *used of a workspace, up to a whole cache line. memory may be NULL to measure it. */
static inline void *st_take_space(char *memory, size_t *used, size_t count, size_t size) {
    const size_t at = *used;
    *used += (count * size + 63) / 64 * 64;
    return memory == NULL ? NULL : memory + at;
}

/* exact_rows.c ------------------------------------------------------------------------------------------------------------- */

/* Returns row `number` of the part as doubles, either in place or converted into `space`. */
const double *st_wide_row_at(const st_searcher *searcher, uint32_t number, double *space);

/*
 * Gets rows for a kernel, either in place or in searcher->gathered. They are already centered and scaled if they are wide, or if origin
 * differs from the part's center. origin may be NULL.
 */
void st_rows_at(const st_searcher *searcher, const uint32_t *numbers, size_t count, const double *origin, const float **rows);

/* Returns one element for a sample. The row counts from the database's first, not from the part's. */
double st_part_element(const st_part *part, int64_t row, size_t col);

/* Returns the bias added to a row's product. */
double st_bias_at(const st_part *part, uint32_t number);

/* Loads a query into searcher->query. Returns its squared norm for cosine, and 0 for the other metrics, which need none. */
double st_take_query(st_searcher *searcher, size_t query);

/*
 * Computes v for the listed rows of the part and the query that st_take_query loaded, and passes each row to st_keep_row. `squares` is the
 * value that st_take_query returned.
 */
void st_compare_exactly(st_searcher *searcher, double squares, const uint32_t *numbers, size_t count, st_best *best);

/* The squared norm of doubles. If it underflows, it is the least positive number, so that only a vector of zeros has the norm 0. */
double st_squared_norm(const st_exact_kernels *exact, size_t cols, const double *vector);

/* Inserts a row into `best` if that has fewer than k rows, or in place of its worst row if the new one is better. */
void st_offer(st_best *best, size_t k, st_wide row);

/* Keeps a row for the searcher's current query, if its filters allow the row and it is among the best or within the radius. */
void st_keep_row(st_searcher *searcher, st_wide row, st_best *best);

/* per_query_rows.c ---------------------------------------------------------------------------------------------------------------- */

/* Prepares the per-query lists and masks, if any, for the queries from `first` on. Can return ST_E_MEMORY. */
st_status st_own_rows_open(st_nearest_search *search, const st_nearest_options *options, int64_t first);
void st_own_rows_close(st_nearest_search *search);

/* Whether a query's own lists and masks allow a row. */
int st_is_own_row(const st_nearest_search *search, size_t query, int64_t row);

/* Keeps those of `count` shortlist entries of a part whose rows a query's own lists and masks allow, and returns their count. */
size_t st_keep_own_entries(const st_part *part, size_t query, st_narrow *entries, size_t count);

/*
 * Writes the numbers in the part of up to `most` rows of [*at, end) that all filters allow for a query, in ascending order, and returns
 * their count. Advances *at. It may return 0 before the end. `most` is at most ST_MAX_DIRECT_ROWS.
 */
enum { ST_MAX_DIRECT_ROWS = 256 };
size_t st_next_own_rows(const st_part *part, size_t query, int64_t *at, int64_t end, size_t most, uint32_t *numbers);

/* direct_search.c ------------------------------------------------------------------------------------------------------------------ */

/* Returns the role of the query that st_take_query loaded, by its elements. It is never ST_LISTED. */
st_query_role st_role_of_query(const st_searcher *searcher);

/* Searches rows [first, end) for a query that is not scanned. best is NULL in a radius search. */
void st_search_directly(st_searcher *searcher, size_t query, st_query_role role, int64_t first, int64_t end, st_best *best);

/* range_search.c ------------------------------------------------------------------------------------------------------------------ */

/* Records a row for the searcher's current query, if it is within the radius. */
void st_keep_found(st_searcher *searcher, st_wide row);

/* Moves what a searcher has found to the search. */
void st_collect_found(st_searcher *searcher);

/* tree_search.c ----------------------------------------------------------------------------------------------------------------- */

/* Whether the shape of a request allows a tree over so many rows. */
int st_may_use_tree(const st_nearest_request *request, int64_t rows);

/* Searches a part and sets *status. Returns 0 instead, with the search unchanged, if a tree would not pay or has no memory. */
int st_search_by_tree(const st_part *rows, st_status *status);

/* unresolved_rows.c ------------------------------------------------------------------------------------------------------------- */

/* Estimates the share of the part's searched rows that an l2 scan cannot tell from a query's nearest, and so compares exactly. */
double st_unresolved_share(const st_part *part);

/* search.c ------------------------------------------------------------------------------------------------------------------ */

/* Finds all rows within a radius. Call st_nearest_close even on failure. */
st_status st_search_within(const st_resources *resources, const st_nearest_request *request, const st_nearest_options *options,
                           const void *queries, const void *database, double radius, st_nearest_search **search);

/* Copies the best rows of a searcher's next `count` queries into its private lists, and those of its group back. */
void st_load_best(st_searcher *searcher, size_t count, int is_first_block);
void st_save_best(const st_searcher *searcher);

/* parallel_search.c -------------------------------------------------------------------------------------------------------------------- */

/*
 * Searches database rows for all queries. bias and squares (squared norms) are each NULL, or have one element per row. After a failure the
 * search is unusable.
 */
st_status st_search_rows(st_nearest_search *search, int64_t first, int64_t rows, const void *data, const void *bias, const double *squares);

/* The same without a bias, for rows of an index. */
st_status st_search_stored_rows(st_nearest_search *search, int64_t first, int64_t rows, const st_stored_rows *stored);

/* Plans workspace->part, whose rows are set, and allocates its searchers. Returns 0 without memory. */
int st_open_workspace(st_workspace *workspace);

/* Collects what the searchers found, and frees them. If the call was stopped, marks the search as broken and returns ST_E_STATE. */
st_status st_close_workspace(st_workspace *workspace, int is_stopped);

/* Scans rows [first_row, end_row) for a group of queries, into searcher->best. */
void st_scan_group(st_searcher *searcher, size_t first, size_t count, int64_t first_row, int64_t end_row);

/* The rows of a part that the search's list includes. */
size_t st_count_searched(const st_part *part);

/* pack_panels.c ------------------------------------------------------------------------------------------------------------------- */

/* Returns the power of two that scales `greatest` into [0.5, 1), limited to 2^-120 to 2^120. Returns 1 unless it is positive and finite. */
float st_scale_for(double greatest);

/* Estimates the part's center and scale from a sample of its rows, using a searcher's workspace. May also set is_for_few. */
void st_choose_frame(st_part *part, const st_searcher *searcher);

/*
 * Takes the next chunk of rows from [*at, end), advances *at, and returns their count. Skips a row that duplicates k earlier rows, since it
 * cannot be in any result.
 */
size_t st_take_chunk(st_searcher *searcher, int64_t *at, int64_t end);

/* Whether two rows of a part have the same bits. */
int st_are_equal_rows(const st_part *part, uint32_t one, uint32_t other);

/* What to prefetch while these rows are packed into a panel. */
uintptr_t st_address_ahead(const st_nearest_search *search, const float *const *rows);

/* Packs a chunk's rows into panels. */
void st_fill_panels(st_searcher *searcher, size_t count);

/* shortlists.c -------------------------------------------------------------------------------------------------------------- */

/* Assigns queries [first, first + count) to the searcher, with empty shortlists. */
void st_take_group(st_searcher *searcher, size_t first, size_t count);

/* Runs the tile kernel on the packed rows of the current chunk and all queries of the group, which updates their shortlists. */
void st_search_chunk(st_searcher *searcher, size_t rows);

/* Compares the remaining candidates of a searcher's query by v. `with` provides the workspace, and may be another searcher. */
void st_settle_list(st_searcher *searcher, size_t query, st_searcher *with);

/* few_queries.c ------------------------------------------------------------------------------------------------------------- */

/* The number of queries up to which unpacked rows are faster than panels. */
size_t st_max_few_queries(const st_nearest_search *search);

/* Chooses the form of the query in searcher->query. */
st_query_form st_form_of_query(const st_searcher *searcher);

/* The absolute error that rounding a query of norm |q'| = length adds to its values. It is 0 unless the query may be rounded. */
double st_rounded_query_error(const st_nearest_search *search, double length);

/* Compares the chunk's unpacked rows with all queries of the group. */
void st_search_few(st_searcher *searcher, size_t rows);

/* hamming.c ----------------------------------------------------------------------------------------------------------------- */

/* Sets bit_panel_bytes and rounds the chunk up to whole panels, if a Hamming search may use them. */
void st_plan_bit_panels(st_part *part);

/* Compares ascending rows of the part with a query of the search by Hamming distance, and keeps the best. */
void st_compare_bits(st_searcher *searcher, size_t query, const uint32_t *numbers, size_t count, st_best *best);

/* The same for the chunk's rows and all queries of the group. */
void st_search_bits(st_searcher *searcher, size_t rows);

/* Moves the rows that st_search_bits has left in the shortlist of a searcher's query to its best. */
void st_settle_bits(st_searcher *searcher, size_t query);

#endif
