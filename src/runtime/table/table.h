/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* table.h - measured tables from inside: building one, and finding an entry without allocating. */
#ifndef ST_PLAN_TABLE_H
#define ST_PLAN_TABLE_H

#include "base/show_text.h"
#include "rank/call_form.h"
#include "rank/kinds.h"
#include "spiraltorch/json_parser.h"
#include "spiraltorch/rank.h"
#include "spiraltorch/table.h"
#include "table/identity.h"

/* An entry's area, as lists of bands hold it. */
typedef struct st_band {
    int64_t cols_min, cols_max, k_min, k_max;
    int64_t reach; /* the largest cols_max of this band and those before it in its list */
    int32_t entry; /* position */
    int32_t source; /* position in st_table.sources */
    int32_t dtype;
} st_band;

/* Bands of one number of rows, by rising cols_min. */
typedef struct st_band_list {
    int64_t rows;
    int32_t first, count;
} st_band_list;

/* Lists that are for the same kind, sg, width and threads, by rising rows. */
typedef struct st_band_group {
    int32_t kind, sg, bits, threads;
    int32_t first, count;
} st_band_group;

enum { ST_TABLE_WIDTHS = 5, ST_TABLE_KINDS = ST_MATMUL + 1 };

struct st_table {
    st_host host;
    char name[ST_SHOWN_PATH_BYTES];
    int64_t unknown;
    char unknown_name[32];
    int32_t has_ignored_timings; /* an entry of its text has a gain or times, but no n */
    int32_t count, list_count, group_count, source_count;
    st_table_entry *entries;
    st_band *bands;
    st_band_list *lists;
    st_band_group *groups;
    int32_t *sources;     /* for each device that entries name, the position of the first entry that does */
    int32_t *source_size; /* how many entries name it */
    /* Groups by (sg, kind, width): the first of each and, behind it, that of the next; inside, by rising threads. */
    int32_t directory[2 * ST_TABLE_KINDS * ST_TABLE_WIDTHS + 1];
};

/* 0 for any width, then 1 to 4 for 8 to 64 bits. */
static inline int32_t st_table_width(int32_t bits) { return bits == 0 ? 0 : bits == 8 ? 1 : bits == 16 ? 2 : bits == 32 ? 3 : 4; }

/* Where the directory has the groups of (sg, kind, bits). */
static inline int32_t st_table_place(int32_t sg, int32_t kind, int32_t bits) {
    return (sg * ST_TABLE_KINDS + kind) * ST_TABLE_WIDTHS + st_table_width(bits);
}

/*
 * Builds a table from entries that are right in themselves; number and struct_size are filled in. ST_E_MEMORY;
 * ST_E_ARGUMENT: more than ST_TABLE_MOST_ENTRIES.
 */
st_status st_table_build(const st_host *host, const st_table_entry *entries, int32_t count, const char *name, st_table **table);

/*
 * Drops entries that are never found, as a later one for the same device, rows, dtype and threads covers them; the others keep their order.
 * Returns how many are left.
 */
int64_t st_table_drop_hidden(st_table_entry *entries, int64_t count);

/*
 * st_table_read_text, by a parser; NULL: the build's own. keep_trust 1: the text is the installed table, where "trusted" has its
 * meaning.
 */
st_status st_table_parse(const st_host *host, const st_json_parser *parser, const char *text, size_t bytes, const char *name, int keep_trust,
                         st_table **table, st_table_problem *problem);

/* st_table_read_file_by, with keep_trust as for st_table_parse. */
st_status st_table_load_file(const st_host *host, const st_json_parser *parser, const char *path, int keep_trust, st_table **table,
                             st_table_problem *problem);

/*
 * Makes a table of the entries of `earlier`, which may be NULL, followed by those of `added` with this trust. An earlier entry is dropped if
 * an added one hides it, whichever of them is trusted. ST_E_CAPACITY, ST_E_MEMORY.
 */
st_status st_table_append(const st_table *earlier, const st_table *added, int32_t trust, st_table **joined);

/* st_table_read_installed, by a parser; NULL: the build's own. */
st_status st_table_load_installed(const st_host *host, const st_json_parser *parser, st_table **table, st_table_problem *problem);

/* A table, seen from one device: how each of the table's sources stands to it. */
typedef struct st_table_view {
    const st_table *table;
    st_device_identity identity;
    uint8_t *standings;
    int32_t measured, hints; /* sources that count as measured, and those that are hints */
    int32_t has_built_in;    /* 1: the table that was compiled into the library fills its gaps */
} st_table_view;

/* Opens a view; table NULL gives one that finds nothing. The table must outlive it. ST_E_MEMORY. */
st_status st_table_view_open(const st_table *table, const st_device_identity *identity, st_table_view *view);
void st_table_view_close(st_table_view *view);

/* What is looked for. threads 0: entries of any number of threads. */
typedef struct st_table_query {
    int32_t kind, dtype, sg, threads;
    int64_t rows, cols, k;
} st_table_query;

/*
 * The entry for a query among those that count as measured, and among the others, of which another backend's is taken only where
 * there is no other; NULL where there is none. A CPU's entries are never found for a GPU, nor a GPU's for a CPU.
 */
typedef struct st_table_result {
    const st_table_entry *measured, *hint;
    int32_t measured_standing, hint_standing; /* ST_STANDING_*; 0 where there is none */
} st_table_result;

/*
 * Finds what a table has for a resolved request on caps of the view's device. An entry matches where kind, width of the
 * dtype and threads are the request's or not said, sg is equal, and rows, columns, k, dtype and strides are within its limits. Of
 * these the nearest in log2(rows) is taken; then one of the very dtype; then the last. Caps that are not the device's own make
 * what it measured a hint. A measurement holds only for its own order, and one with lengths goes before all others in a call that has
 * them. Allocates nothing. Thread-safe.
 */
void st_table_find(const st_table_view *view, const st_rank_request *resolved, int has_lengths, const st_device_caps *caps,
                   st_table_result *result);

/*
 * Returns 1 if st_table_find gives the same for all resolved requests that are like `least`, with columns and k from its own to those of
 * `most`. 0 means that some entry, which need not be the one that is found, ends in that range.
 */
int st_table_is_constant(const st_table_view *view, const st_rank_request *least, const st_rank_request *most, const st_device_caps *caps);

/* Whether an entry's area covers some, but not all, of the columns and k from those of `least` to those of `most`. */
static inline int st_area_cuts(int64_t cols_min, int64_t cols_max, int64_t k_min, int64_t k_max, const st_rank_request *least,
                               const st_rank_request *most) {
    const int covers_some = cols_min <= most->cols && cols_max >= least->cols && k_min <= most->k && k_max >= least->k;
    const int covers_all = cols_min <= least->cols && cols_max >= most->cols && k_min <= least->k && k_max >= most->k;
    return covers_some && !covers_all;
}

/* Like st_table_find for a query, among all entries, whatever device they name: what a generated header answers. NULL: none. */
const st_table_entry *st_table_find_any(const st_table *table, const st_table_query *query);

/*
 * Whether an entry that otherwise matches may be used. A tile suits a product if it fills the device, so an entry for ST_MATMUL holds only
 * for single products with up to four times more or fewer rows. An entry of no kind is not meant for products.
 */
static inline int st_entry_reaches(int32_t kind, int64_t rows, const st_rank_request *resolved) {
    if (!st_is_matmul(resolved->kind)) return 1;
    return kind == ST_MATMUL && resolved->hi == 1 && rows <= 4 * resolved->rows && resolved->rows <= 4 * rows;
}

/* Whether a number of rows is within an entry's optional bounds, where 0 stands for no bound. */
static inline int st_rows_within(int64_t rows, int64_t rows_min, int64_t rows_max) {
    return rows >= rows_min && (rows_max == 0 || rows <= rows_max);
}

/* Whether a request satisfies an entry's field `contiguous`. The row stride of a single row is irrelevant. */
static inline int st_is_contiguous_request(const st_rank_request *resolved) {
    return resolved->col_stride == 1 && (resolved->rows == 1 || resolved->row_stride == resolved->cols);
}

/* -1, 0 or 1: whether rows a are nearer to r than rows b, as near, or further. All from 1 to 2^31. */
int st_rows_nearer(int64_t r, int64_t a, int64_t b);

enum { ST_TABLE_MOST_THREADS = 4096 };
#define ST_TABLE_MOST_ROWS ((int64_t)1 << 31)
#define ST_TABLE_MOST_COLS ((int64_t)1 << 62)

/* A request's rows, within the range that entries can name. */
static inline int64_t st_table_rows_of(const st_rank_request *resolved) {
    if (resolved->rows < 1) return 1;
    return resolved->rows > ST_TABLE_MOST_ROWS ? ST_TABLE_MOST_ROWS : resolved->rows;
}

#endif
