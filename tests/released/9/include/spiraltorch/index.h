/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * index.h - an exact vector index with ids, persistence, and concurrent search, insertion and removal.
 *
 * Metrics are defined in nearest.h. Ties go to the vector that was added first. A search sees a snapshot taken when it starts, and never
 * waits for writers. Writes are serialized. The ids of an index are either all integers other than -1, or all strings. Each string id
 * also has an integer id, which all functions except st_index_add, st_index_remove_names and st_index_find use.
 *
 * f32 and f64 vectors of 32 to 32,768 elements are also stored as int8 codes, which take one more byte per element and 16 per vector. A
 * search first scans the codes, and reads only the vectors that a proved error bound cannot exclude. This never changes a result.
 *
 * Removal only marks a vector as deleted. Once a quarter of the vectors are marked, the index is compacted, so time and memory stay
 * proportional to the live vectors.
 */
#ifndef SPIRALTORCH_INDEX_H
#define SPIRALTORCH_INDEX_H

#include <stdint.h>

#include "context.h"
#include "dtype.h"
#include "export.h"
#include "nearest.h"
#include "status.h"

#ifdef __cplusplus
extern "C" {
#endif

typedef struct st_index st_index;

/* Options for st_index_open. All fields except struct_size may be 0. */
typedef struct st_index_options {
    uint32_t struct_size;         /* sizeof(st_index_options) */
    int32_t metric;               /* ST_NEAREST_*; a loaded index uses the metric that it was saved with */
    const char *path;             /* a file written by st_index_save; NULL: start empty */
    int32_t checks;               /* 1: read the whole file and verify its checksums; 0: load large parts lazily */
    int64_t no_first_pass;        /* 1: neither compute nor read int8 codes */
    int64_t creates;              /* 1: atomically create an empty file if path has none; an existing one must have `metric` */
    int32_t (*stops)(void *user); /* polled by a thread that waits for the file's lock; nonzero ends its call with ST_E_STATE */
    void *user;                   /* passed to stops */
} st_index_options;

/*
 * Creates or loads an index. options may be NULL for the defaults. context must outlive the index; if it is NULL, the index uses libc's
 * allocator and only the calling thread. Free *index with st_index_close. If the last save was interrupted, for example by a crash, the
 * file opens with its previous contents. A file with a truncated first part or a corrupt record is rejected.
 *
 * A file of 1 MiB or more is memory-mapped, and stays open. Replace it by renaming, never by overwriting it as cp does. After the
 * file is truncated or overwritten, calls that use the vectors or ids return ST_E_STATE. Calls already in progress, and _get, _find and
 * _name, do not detect this: they may return wrong results or raise SIGBUS.
 *
 * Errors: ST_E_ARGUMENT, ST_E_MEMORY, and ST_E_IO or ST_E_FORMAT for the file.
 */
ST_API st_status st_index_open(st_context *context, const st_index_options *options, st_index **index);

/* Frees an index. No call on it may be in progress. NULL is allowed. */
ST_API void st_index_close(st_index *index);

/*
 * Vectors to add, and their ids. Leave out both strides for contiguous data, or set both: beside another stride, 0 repeats an element.
 * This adds the first 64 columns of a matrix that has 100:
 *
 *     const st_index_vectors vectors = {.struct_size = sizeof vectors, .dtype = ST_F32, .elements = matrix,
 *                                       .count = rows, .cols = 64, .stride = 100, .col_stride = 1};
 */
typedef struct st_index_vectors {
    uint32_t struct_size;     /* sizeof(st_index_vectors) */
    st_dtype dtype;           /* any dtype that st_nearest supports */
    int64_t count, cols;      /* count x cols elements */
    int64_t stride;           /* in elements, between vectors; may be negative or 0, and vectors may overlap */
    int64_t col_stride;       /* in elements, between columns; likewise. If both strides are 0, the data is contiguous */
    const void *elements;     /* the address of element (0, 0), aligned to its element */
    const int64_t *ids;       /* an id per vector, any but -1; NULL: continue from the highest id ever used */
    const char *const *names; /* alternatively, a NUL-terminated string id per vector; NULL: ids are integers */
    int32_t replaces;         /* 1: an existing id is replaced, and counts as newly added; 0: it is an error */
} st_index_vectors;

/*
 * Copies vectors into an index. The first vectors determine its dtype, its dimension and the kind of its ids. Unless ids is NULL, it
 * receives the id of each vector. On failure, nothing is added. Later vectors of another dtype are converted: floats are rounded to
 * nearest, and it is an error if that overflows, or if an integer dtype cannot hold a number exactly. Packed bits are never converted.
 * Errors: ST_E_ARGUMENT (names the field; also for a duplicate id), ST_E_MEMORY. Thread-safe.
 */
ST_API st_status st_index_add(st_index *index, const st_index_vectors *vectors, int64_t *ids);

/*
 * Removes the vectors with the given ids. Unless removed is NULL, it receives the number that existed. Automatically assigned ids are
 * never reused. On failure, nothing is removed. Errors: ST_E_ARGUMENT, ST_E_MEMORY. Thread-safe.
 * An index with a file remembers unknown ids until the next save: it is a conflict if another writer has saved one of them.
 */
ST_API st_status st_index_remove(st_index *index, const int64_t *ids, int64_t count, int64_t *removed);

/*
 * st_index_remove for `count` NUL-terminated string ids, which are copied. Use it if others write to the file, because st_index_find does
 * not know their latest ids. Also returns ST_E_ARGUMENT if the index has integer ids.
 */
ST_API st_status st_index_remove_names(st_index *index, const char *const *names, int64_t count, int64_t *removed);

/*
 * Finds the k nearest vectors of each query. ids and values (the metric's values) are contiguous, queries x k, and sorted nearest first.
 * Either may be NULL. If fewer than k vectors match, results are padded with id -1 and value NaN.
 *
 * Initialize request with st_nearest_request_init, and set the dtype of the queries. Its search and leave_out lists contain ids; unknown
 * ids are ignored. Its rows, metric and database strides are ignored. context supplies the threads; NULL uses the index's context.
 *
 * Errors: ST_E_ARGUMENT (names the field; outputs are unchanged), ST_E_MEMORY. Thread-safe.
 */
ST_API st_status st_index_search(st_context *context, st_index *index, const st_nearest_request *request, const void *queries, int64_t *ids,
                                 double *values);

/*
 * A set of ids that is looked up once, for many searches. It follows its index: an id matches whenever the index has it, also if it is
 * added or replaced later. Any number of threads may use a filter at once, with the index or its snapshots.
 */
typedef struct st_index_filter st_index_filter;

/*
 * Creates a filter from `count` integer ids, or from names if the index has string ids; the other pointer is NULL. They are copied. Free
 * *filter with st_index_filter_close before closing the index. Errors: ST_E_ARGUMENT, ST_E_MEMORY. Thread-safe.
 */
ST_API st_status st_index_filter_open(st_index *index, const int64_t *ids, const char *const *names, int64_t count,
                                      st_index_filter **filter);

/* Frees a filter. No search with it may be in progress. NULL is allowed. */
ST_API void st_index_filter_close(st_index_filter *filter);

/*
 * Additional options of a search. All fields except struct_size may be 0. The ends divide the request's lists into one list per query, as
 * in st_nearest_options. To exclude the entries of a CSR matrix, pass its indices as request->leave_out, and indptr + 1 as leave_out_ends.
 */
typedef struct st_index_search_options {
    uint32_t struct_size;       /* sizeof(st_index_search_options) */
    st_index_filter *search;    /* the ids to search, in place of request->search */
    st_index_filter *leave_out; /* ids to exclude, in addition to request->leave_out */
    const int64_t *search_ends, *leave_out_ends;
} st_index_search_options;

/* st_index_search with options, which may be NULL. */
ST_API st_status st_index_search_with(st_context *context, st_index *index, const st_nearest_request *request,
                                      const st_index_search_options *options, const void *queries, int64_t *ids, double *values);

/*
 * Radius search, as st_within_open defines it, with the request and options of st_index_search_with. st_within_write gives the ids of each
 * query's matches in the order in which they were added. Free *within with st_within_close; it may outlive the index.
 * Errors: ST_E_ARGUMENT (also for a NaN radius), ST_E_MEMORY. Thread-safe.
 */
ST_API st_status st_index_within_open(st_context *context, st_index *index, const st_nearest_request *request,
                                      const st_index_search_options *options, const void *queries, double radius, int64_t *counts,
                                      st_within **within);

/*
 * Saves an index to path. If path is NULL, it saves to the file that the index was opened from or last saved to. Changes are appended to
 * that file, unless a quarter of its vectors have been removed, or a tenth of it consists of small appended parts. In those cases, and for
 * any other path, a new file is written and atomically replaces the old one. On ST_OK all data is on disk; otherwise the file is unchanged,
 * unless the disk also fails to undo the save. A failed save can be repeated. Appending and merging small parts keep a file's format
 * version; other new files have the latest. Later releases can read the format: see docs/reference/file-formats.md. Thread-safe.
 * A save locks the file. If that is the index's own, it first takes in what others have saved, as st_index_refresh does. Errors:
 * - ST_E_STATE: as for st_index_refresh with unsaved changes; the file may lack the index's last save, also after a refresh has followed
 *   it; the lock was not free within a minute; or this thread is in a transaction.
 * - ST_E_FORMAT: the file is corrupt where it must be read or copied.
 * - ST_E_ARGUMENT, ST_E_IO, ST_E_MEMORY.
 */
ST_API st_status st_index_save(st_index *index, const char *path);

/*
 * Saves an index by atomically replacing its file with one that has no removed or replaced vectors, nor their ids, and loads that file.
 * Searches, snapshots and other processes keep reading the old file until they are done with it. The errors are those of st_index_save, and
 * ST_E_STATE if the index has no file. If only the loading fails, the file has been replaced. Thread-safe.
 */
ST_API st_status st_index_compact(st_index *index);

/*
 * Updates an index with what others have saved to its file. Unless changed is NULL, it receives 1 if the index has changed, otherwise 0.
 * Unsaved changes are kept, and their rows come last. The integer ids of unsaved string ids may change; other ids never do.
 * Symbolic links in its path are followed again; a relative path keeps the working directory that it was given in.
 * Searches continue meanwhile, and each sees one complete save, as they also do after a failure. Filters stay valid. Thread-safe. Errors:
 * - ST_E_STATE: the index has no file; the file now has another metric, dtype, dimension or kind of ids; or there is a conflict, which
 *   leaves the index unchanged. That is an id that both sides have changed, and not both by removing it; the message names it. With unsaved
 *   changes, it is also a conflict if the file may lack a save that the index knows, as another index or a restored backup does.
 * - Those of st_index_open.
 */
ST_API st_status st_index_refresh(st_index *index, int32_t *changed);

/* What becomes of an id in a conflict: an error, the file's version, or the index's, which stays unsaved. */
enum { ST_INDEX_FAIL_ON_CONFLICT = 0, ST_INDEX_KEEP_THEIRS = 1, ST_INDEX_KEEP_OURS = 2 };

/* st_index_refresh, which resolves conflicts as `keep` says, and then accepts a file that lacks saves. Can also return ST_E_ARGUMENT. */
ST_API st_status st_index_refresh_with(st_index *index, int32_t keep, int32_t *changed);

/*
 * Begins a transaction: locks the index's file as st_index_save does, and refreshes the index. Later changes cannot conflict. The same
 * thread must end it with st_index_commit, st_index_rollback or st_index_close, which rolls back. Until then, other threads' changes and
 * refreshes wait, and so do other processes' saves. Searches of this index do not wait, and see each change at once.
 * A process that is forked meanwhile can only search the index. If another thread forks, the child has the state from before the
 * transaction. If this thread forks, or the transaction is suspended, the child has its changes until it calls st_index_rollback.
 * To continue the transaction in another thread, use st_index_suspend and st_index_resume.
 * The errors are those of st_index_save, and ST_E_STATE if the index has no file. After an error, no transaction has begun. Thread-safe.
 */
ST_API st_status st_index_begin(st_index *index);

/*
 * Ends this thread's transaction by saving all unsaved changes atomically. On failure, it is rolled back.
 * The errors are those of st_index_save, and ST_E_STATE if this thread has no transaction.
 */
ST_API st_status st_index_commit(st_index *index);

/* Ends this thread's transaction, if it has one, without saving. The index is again as st_index_begin left it. NULL is allowed. */
ST_API void st_index_rollback(st_index *index);

/*
 * Detaches this thread from its transaction, if it has one, so that any thread can resume it. The transaction stays open: all changes and
 * refreshes wait, also those of this thread. st_index_close rolls it back in any thread. NULL is allowed. Thread-safe.
 */
ST_API void st_index_suspend(st_index *index);

/*
 * Makes the suspended transaction this thread's, as if this thread had begun it. It does not wait.
 * Errors: ST_E_ARGUMENT; ST_E_STATE if no transaction is suspended, or if that is a parent process's. Thread-safe.
 */
ST_API st_status st_index_resume(st_index *index);

/* Properties of an index. */
typedef struct st_index_info {
    uint32_t struct_size; /* sizeof(st_index_info) */
    int32_t metric;       /* ST_NEAREST_* */
    st_dtype dtype;       /* 0: nothing was added yet */
    int32_t has_names;    /* 1: ids are strings */
    int64_t count, cols;
} st_index_info;

/* Reads the properties of an index. Errors: ST_E_ARGUMENT. Thread-safe. */
ST_API st_status st_index_get_info(st_index *index, st_index_info *info);

/* Copies the vector with this id to `elements`, which may be NULL. Returns 1 if the id exists, otherwise 0. Thread-safe. */
ST_API int32_t st_index_get(st_index *index, int64_t id, void *elements);

/*
 * Looks up `count` ids in one state of the index. Row i of `elements`, count x cols, receives the vector of ids[i], and found[i] is set to
 * 1. If that id does not exist, the row is unchanged and found[i] is 0. Either output may be NULL.
 * Errors: ST_E_ARGUMENT, ST_E_MEMORY. Thread-safe.
 */
ST_API st_status st_index_get_many(st_index *index, const int64_t *ids, int64_t count, void *elements, uint8_t *found);

/*
 * Sets *count to the number of vectors. Unless ids is NULL, writes their ids in the order in which they were added.
 * Errors: ST_E_ARGUMENT; ST_E_CAPACITY if `capacity` ids are too few, with *count set and no id written. Thread-safe.
 */
ST_API st_status st_index_ids(st_index *index, int64_t *ids, int64_t capacity, int64_t *count);

/* Returns the integer id of a string id, or -1 if it does not exist or memory runs out. Thread-safe. */
ST_API int64_t st_index_find(st_index *index, const char *name);

/* Returns the string id of an integer id, or NULL if there is none. It is valid until the index is modified or closed. Thread-safe. */
ST_API const char *st_index_name(st_index *index, int64_t id);

/*
 * Creates a read-only snapshot. Later changes to the index affect neither its results nor its string ids. The snapshot shares memory with
 * the index, and may outlive it. Errors: ST_E_ARGUMENT, ST_E_MEMORY. Thread-safe.
 */
ST_API st_status st_index_snapshot(st_index *index, st_index **snapshot);

#ifdef __cplusplus
}
#endif

#endif
