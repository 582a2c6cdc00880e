/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * index_state.h - multiversion state, which lets an index change during concurrent searches.
 *
 * Rows are stored in append-only blocks. A state lists the visible rows, and is immutable: each change creates a new one. A search holds a
 * reference to a state. A block is freed with the last state that uses it.
 *
 *     state 7    rows 0 to 5     rows 6 to 8
 *     state 8    rows 0 to 5     rows 6 to 12       change 8 added four rows, where state 7 does not look,
 *                   block A         block B
 *     marks      0 0 8 0 0 0     none               and removed row 2, which state 7 still has: the mark is above 7
 *
 * A block may also have the rows' int8 codes, for the first pass of a search: see index_codes.c.
 *
 * Only one thread at a time changes an index. Only that thread appends to blocks and tables, and sets marks.
 *
 * A rollback or a failed merge abandons states. The state before them can still be read, but they have used the free rows and the marks of
 * its blocks. So the next change first detaches it: it gets views of its blocks, with marks of their own, and new lookup tables.
 */
#ifndef ST_INDEX_INDEX_STATE_H
#define ST_INDEX_INDEX_STATE_H

#include <pthread.h>
#include <stdatomic.h>

#include "base/resources.h"
#include "index/key_table.h"
#include "io/source.h"
#include "nearest/int8_codes.h"
#include "spiraltorch/index.h"

/* The layout of a row. */
typedef struct st_row_shape {
    st_dtype dtype; /* 0 until the first row is added */
    int32_t metric; /* ST_NEAREST_* */
    int32_t has_names;
    int32_t wants_codes; /* new blocks get codes if their rows suit them */
    int64_t cols;
    size_t row_bytes; /* of a vector */
} st_row_shape;

/* The number of the change that removed a row, or 0 if the row is live. */
typedef _Atomic uint64_t st_mark;

/* The bytes of a file in memory, kept as long as blocks point into them. */
typedef struct st_index_mapping st_index_mapping;
struct st_index_mapping {
    atomic_int holders;
    char *bytes;
    size_t size;
    int64_t settled;  /* bytes that no writer removes. Reading an unfinished part after them may raise SIGBUS */
    st_source source; /* the file; only its name if there is none */
    /* Reads the file itself, as st_source_read does. NULL if there is none; `settled` is then unused. */
    st_status (*read)(const st_source *source, int64_t at, void *to, size_t count, int stop_file, size_t *got);
    void (*close)(const st_host *host, st_index_mapping *mapping); /* frees the bytes and this struct */
    int64_t end;                                                   /* of the last part that a block points into */
    uint64_t check;                                                /* of that part's record, which depends on all bytes before it */
};

/* The int8 codes of a block. Rows from starts[i] to the next start form run i, and share center i. The first run starts at row 0. */
typedef struct st_index_codes {
    uint8_t *rows;   /* NULL if the block has no codes */
    int64_t *starts; /* strictly ascending */
    float *centers;
    int64_t run_room;     /* capacity in runs */
    _Atomic int64_t runs; /* includes runs that start after the rows of an older state */
} st_index_codes;

typedef struct st_index_block {
    atomic_int holders;
    int64_t room;                /* capacity in rows */
    size_t text_room, text_used; /* bytes of all names */
    char *vectors;
    const char **table;           /* in a scattered block, the address of each vector in the mapping, in place of `vectors` */
    double *squares;              /* each vector's squared norm for cosine; otherwise NULL */
    _Atomic int64_t checked_rows; /* so many leading rows are known to have the norm 0 only if they are all zeros */
    int64_t *ids;
    uint64_t *places; /* offset of each name in text; NULL without names */
    char *text;       /* NUL-terminated names */
    st_index_codes codes;
    _Atomic(st_mark *) marks;     /* one per row; NULL until a row is removed */
    st_index_mapping *mapping;    /* NULL if it owns its vectors; otherwise it is read-only and full */
    struct st_index_block *owner; /* of the rows of a view, which is also read-only and full; otherwise NULL */
    size_t bytes;                 /* of the allocation, which begins with this struct */
} st_index_block;

static inline const char *st_index_vector(const st_row_shape *shape, const st_index_block *block, int64_t row) {
    return block->table != NULL ? block->table[row] : block->vectors + (size_t)row * shape->row_bytes;
}

/* Rows [first, first + count) of a state: the first `count` rows of a block. count is at least 1. */
typedef struct st_index_span {
    st_index_block *block;
    int64_t first, count;
    int64_t gone; /* how many of them are removed */
} st_index_span;

typedef struct st_index_state {
    atomic_int holders;
    int32_t ascends;      /* ids ascend with the rows, so lookups need no hash table */
    uint64_t change;      /* the last change that it includes */
    uint64_t compactions; /* how often the rows have been renumbered */
    st_row_shape shape;
    int64_t rows, gone; /* all rows, and how many of them are removed */
    int64_t next_id;
    _Atomic(st_key_table *) table; /* rows by id, or by the hash of a name; NULL until needed */
    /* A merge leaves removed rows whose ids are out of order. If the others ascend, only the rows from tail_first on need a table. */
    st_key_table *tail; /* their offsets from tail_first, by id; or NULL */
    int64_t tail_first;
    size_t bytes;
    int32_t span_count;
    st_index_span spans[];
} st_index_state;

/* A summary of the saves that led to a file, across its rewrites; see index_history.h. */
typedef struct st_file_history {
    uint64_t first_saves[2]; /* the checks of their records; 0 if there were fewer */
    uint64_t saves;
} st_file_history;

static inline void st_file_history_add(st_file_history *history, uint64_t check) {
    if (history->saves < 2) history->first_saves[history->saves] = check;
    history->saves++;
}

/* The writer id and the sequence number of a save. A file's saves are numbered from 1. */
typedef struct st_save_stamp {
    int64_t writer; /* random and negative; 0 if there is no stamp */
    uint64_t number;
} st_save_stamp;

/* Stamps, oldest first. Free them with st_release. */
typedef struct st_stamp_list {
    st_save_stamp *stamps;
    int64_t count;
    size_t bytes;
} st_stamp_list;

/* Identifies a save and all saves before it, by the last stamp and other fields of st_index_file at that time. */
typedef struct st_save_point {
    st_file_history history;
    st_save_stamp stamp;
    int64_t end;
    uint64_t check;
} st_save_point;

/* What a file says about the layout of its parts, besides the shape of the rows, and about its history. */
typedef struct st_file_format {
    uint32_t version;
    int32_t has_codes;
    st_file_history history; /* up to the last part that st_index_file_add_part has seen */
} st_file_format;

/* The location of an index's file. Both strings are in one allocation. */
typedef struct st_index_path {
    char *name;         /* absolute, with its symbolic links, which may be switched later; NULL without a file */
    const char *target; /* what they led to at the last load or save */
    size_t bytes;
} st_index_path;

/* What is known of the file that an index was read from or saved to. */
typedef struct st_index_file {
    st_index_path path;
    st_file_format format;
    int64_t end;                      /* end of its last complete part */
    uint64_t check;                   /* of that part's record; or of the header */
    st_stamp_list stamps;             /* of the saves up to `end`, whatever the file has by now */
    int32_t needs_reload;             /* the index has rewritten it, and has yet to load the result */
    uint64_t failed_check;            /* of the record of a part that a failed save may have left after `end`; or 0 */
    st_save_stamp failed_stamp;       /* of that part */
    uint64_t earlier_saves;           /* how many saves came before its first part; 0 unless it is a rewrite */
    int64_t rows, gone;               /* rows in all of its parts, and how many of them later parts remove */
    int64_t small_parts, small_bytes; /* the appended parts below ST_LARGE_PART */
    int64_t unmerged_bytes;           /* small_bytes when a merge last failed */
    int64_t known;                    /* how many of the index's leading rows it contains */
    int64_t *dropped;                 /* ids of its vectors that were removed since */
    int64_t dropped_count;
    size_t dropped_bytes;
    st_index_state *base; /* a reference to the state before the first of them was removed; NULL if there are none */
    int64_t base_known;   /* `known` of that state */
} st_index_file;

/* The state that an index needs to share its file with other writers. */
typedef struct st_index_writer {
    int64_t id;                      /* for its stamps; 0: the next save draws a new one */
    st_save_point last_save;         /* all zeros if there is none */
    int32_t is_save_missing;         /* a refresh has followed a file that may lack last_save */
    int64_t held_ns, released_at_ns; /* how long it has held the lock since its last pause, and until when */
} st_index_writer;

/* The ids that callers have removed since the last save, whether or not the index had them: the file may. */
typedef struct st_removal_log {
    int64_t *ids;
    char *names; /* consecutive NUL-terminated strings */
    size_t ids_bytes, names_bytes;
    size_t distinct; /* the number of entries when duplicates were last dropped */
    struct st_removal_extent {
        size_t ids, names, text_bytes;
        int64_t automatic_first, automatic_end; /* the latest run of unsaved automatic ids */
        int32_t ids_predate_vectors;            /* if so, they cannot be the numbers of string ids */
    } used;
} st_removal_log;

typedef struct st_index_transaction st_index_transaction;

struct st_index {
    st_context *context;
    const st_resources *resources; /* the context's resources */
    _Atomic uint32_t state_lock;   /* briefly locks `state`: 0, or the holder's fork count + 1 */
    st_index_state *state;
    int32_t is_snapshot;
    int32_t checks;                           /* as in st_index_options */
    const st_index *origin;                   /* itself, or the index that it is a snapshot of; only compared, since that may be closed */
    st_stops stops;                           /* as in st_index_options */
    _Atomic(const void *) transaction_thread; /* identifies the thread that has a transaction; the index if that is suspended; or NULL */
    _Atomic(st_index_state *) committed;      /* the state from before the open transaction, which owns it; or NULL */
    pthread_mutex_t mutex;                    /* guards is_changing, and is held only briefly */
    pthread_cond_t change_ended;              /* signaled when is_changing is cleared */
    uint32_t forks;                           /* fork count of the process that owns these two */
    int32_t is_changing;                      /* the writer lock, which any thread may release; guards all fields below */
    int32_t is_torn;                          /* the process was forked during a change */
    uint64_t detach_as;                       /* if nonzero, the next change detaches the state, and sets its `compactions` to this */
    st_index_file file;
    st_index_writer writer;
    st_removal_log removals;
    st_index_transaction *transaction;          /* NULL if none is open */
    void (*abort_transaction)(st_index *index); /* set with it, so that builds without files need not link it */
};

/* ---- index_blocks.c ----------------------------------------------------------------------------------------------------------- */

/*
 * Creates a block for this many rows and bytes of names. `runs` is the number of runs in the blocks that will be copied to it. The caller
 * holds one reference. Can return ST_E_MEMORY.
 *
 * Unless `mapping` is NULL, the block is scattered, and takes a reference to it. Copying rows to it leaves their vectors where they are.
 */
st_status st_index_block_create(const st_host *host, const st_row_shape *shape, int64_t room, size_t text_room, int64_t runs,
                                st_index_mapping *mapping, st_index_block **block);
void st_index_block_release(const st_host *host, st_index_block *block); /* NULL is allowed */

/* Creates a view of a span's rows, with a copy of their marks up to a change. Can return ST_E_MEMORY. */
st_status st_index_block_create_view(const st_host *host, const st_index_span *span, uint64_t change, st_index_block **view);

/* Allocates a block's marks if it has none. Can return ST_E_MEMORY. */
st_status st_index_block_need_marks(const st_host *host, st_index_block *block);

/* Returns a row's name, or "" if a corrupt file lacks it. */
const char *st_index_block_name(const st_index_block *block, int64_t row);

/*
 * Copies `count` rows, without their marks, from row `from` of a block to the end of another, at row `to`. That must have enough capacity.
 * Codes are computed if only the target has them.
 */
void st_index_block_copy(const st_row_shape *shape, const st_index_block *source, int64_t from, int64_t count, st_index_block *target,
                         int64_t to);

/* The same, except for the codes. */
void st_index_block_copy_rows(const st_row_shape *shape, const st_index_block *source, int64_t from, int64_t count, st_index_block *target,
                              int64_t to);

/* Sets a row's name. `bytes` includes the NUL, and the block must have enough capacity. */
void st_index_block_set_name(st_index_block *block, int64_t row, const char *name, size_t bytes);

/* ---- index_codes.c ------------------------------------------------------------------------------------------------------------ */

/* Whether new blocks of this shape have codes. */
static inline int st_index_has_codes(const st_row_shape *shape) {
    return shape->wants_codes && st_codes_suit(shape->dtype, shape->metric, shape->cols);
}

/* The most runs that encoding gives a block of this many rows. */
int64_t st_index_most_runs(int64_t rows);

/* Describes a block's vectors for the encoder. */
st_code_source st_index_code_source(const st_row_shape *shape, const st_index_block *block);

/*
 * Computes the codes of the `count` rows from `first` on, which are the last of a block that has codes. `before` is the block whose rows
 * precede those of this one, or NULL.
 */
void st_index_encode(const st_row_shape *shape, const st_index_block *before, st_index_block *block, int64_t first, int64_t count);

/* The part of st_index_block_copy that concerns codes. The vectors must have been copied. */
void st_index_copy_codes(const st_row_shape *shape, const st_index_block *source, int64_t from, int64_t count, st_index_block *target,
                         int64_t to);

/* Returns the center of a row that has a code, and lowers *end to the end of its run. */
const float *st_index_center_at(const st_row_shape *shape, const st_index_block *block, int64_t row, int64_t *end);

/* Adds a span's rows to a search, with their codes if they have any. Returns the status of st_nearest_add. */
st_status st_index_search_span(st_nearest_search *search, const st_index_state *state, const st_index_span *span);

/* ---- index_snapshots.c ----------------------------------------------------------------------------------------------------------- */

/* Returns a reference to the current state. Release it with st_index_state_release. */
st_index_state *st_index_hold_state(st_index *index);
void st_index_state_release(const st_host *host, st_index_state *state);

/* Creates an empty state for this many spans. If out of memory, sets the error message and returns NULL. */
st_index_state *st_index_state_make(const st_host *host, int32_t spans);

/* Copies a state, sharing its blocks, with capacity for one more span. Can return ST_E_MEMORY. */
st_status st_index_state_copy(const st_host *host, const st_index_state *state, st_index_state **copy);

/*
 * Begins a change by taking the writer lock, unless this thread's transaction holds it. Returns ST_E_STATE if the index is read-only,
 * ST_E_MEMORY, or an error of st_index_check_mapping.
 */
st_status st_index_begin_change(st_index *index);
st_status st_index_begin_reload(st_index *index); /* the same without that check */
void st_index_end_change(st_index *index);

/* Whether this thread has a transaction, and so keeps the writer lock after st_index_end_change. */
int st_index_is_in_transaction(const st_index *index);

/* In a child that was forked during a transaction, makes searches see the state from before it. Elsewhere, does nothing. */
void st_index_leave_parents_transaction(st_index *index);

/* During a change, publishes a new state, and takes ownership of it. */
void st_index_set_state(st_index *index, st_index_state *state);

/* ---- index_rows.c --------------------------------------------------------------------------------------------------------------- */

/* A row's location: its span, and its position in the span. */
typedef struct st_index_place {
    int32_t span;
    int64_t at;
} st_index_place;

/* Locates a row, which must exist in the state. */
st_index_place st_index_place_of(const st_index_state *state, int64_t row);

/* Whether the row at a place was removed. */
static inline int st_index_is_gone(const st_index_state *state, st_index_place place) {
    const st_mark *marks = atomic_load_explicit(&state->spans[place.span].block->marks, memory_order_acquire);
    const uint64_t mark = marks == NULL ? 0 : atomic_load_explicit(&marks[place.at], memory_order_relaxed);
    return mark != 0 && mark <= state->change;
}

/* Creates or grows a state's lookup table, if it needs one, with capacity for `more` rows. Can return ST_E_MEMORY. */
st_status st_index_need_table(const st_host *host, st_index_state *state, int64_t more);

/* Lets the ids of an unpublished state be out of order from row `first` on. Replaces its tail. Can return ST_E_MEMORY. */
st_status st_index_start_tail(const st_host *host, st_index_state *state, int64_t first, int64_t more);

/* The key of a row in a table. */
uint64_t st_index_key_of(const st_index_state *state, st_index_place place);

/*
 * Finds the live row with an id or a name, and returns 1, or 0 if there is none. On entry *place is the previous result or {0, 0}, which
 * speeds up ids that come in order. The state must have its lookup table if it needs one.
 */
int st_index_find_id(const st_index_state *state, int64_t id, st_index_place *place);
int st_index_find_name(const st_index_state *state, const char *name, st_index_place *place);

/* ---- index_add.c ---- */

/*
 * Gives the last span of an unpublished state capacity for `count` more rows and `text` bytes of names. If it adds a span, that is empty
 * until st_index_commit_rows. Can return ST_E_MEMORY.
 */
st_status st_index_reserve_rows(const st_host *host, st_index_state *next, int64_t count, size_t text);

/* Adds the `count` rows that were written after the last span to the state and its lookup table, and computes their codes. */
void st_index_commit_rows(st_index_state *next, int64_t count);

/* ---- index_convert.c ---- */

/*
 * Writes validated vectors contiguously, in another dtype. Floats are rounded once, to nearest even. Returns ST_E_ARGUMENT, naming the
 * element, if a finite number would become infinite or an integer dtype cannot hold a number exactly.
 */
st_status st_index_convert(const st_resources *resources, const st_index_vectors *vectors, st_dtype dtype, char *to);

/* ---- index_compact.c ------------------------------------------------------------------------------------------------------------ */

/* Marks a live row as removed by its state's change. The row's block must have marks. */
void st_index_mark(st_index_state *state, st_index_place place);

/* Before removing `count` rows, reserves space to record those that are in the index's file. Can return ST_E_MEMORY. */
st_status st_index_expect_dropped(st_index *index, int64_t count);

/* Marks a row of the index's next state, and records it if it is in the file. */
void st_index_drop(st_index *index, st_index_state *state, st_index_place place);

/* At the end of a change, compacts the index if a quarter of its rows are removed. Does nothing if out of memory. */
void st_index_compact_rows(st_index *index);

/* ---- index_remove.c ---- */

/* Notes that the ids in [first, end) were assigned automatically. */
void st_removal_log_note_automatic(st_removal_log *log, int64_t first, int64_t end);

/* Drops the entries of ids that a state has. If there are entries, the state must have its lookup table. */
void st_removal_log_prune(st_removal_log *log, const st_index_state *state);
void st_removal_log_clear(const st_host *host, st_removal_log *log);

static inline size_t st_removal_log_count(const st_removal_log *log) { return log->used.ids + log->used.names; }

/* ---- index_load.c ------------------------------------------------------------------------------------------------------------- */

void st_index_mapping_release(const st_host *host, st_index_mapping *mapping); /* NULL is allowed */

/* Call before reading a state's rows. Returns ST_E_STATE if their mapped file was truncated or overwritten, or ST_E_IO. */
st_status st_index_check_mapping(const st_index_state *state);

/* Verifies the checksums of a state's mapped parts, which loading may have skipped. Returns ST_E_FORMAT if one is corrupt. */
st_status st_index_verify_mapping(const st_index_state *state);

/* A part of at least this many bytes becomes a block of its own. A search scans this much in about 0.1 ms. */
enum { ST_LARGE_PART = 1 << 20 };

/*
 * Builds *state from the bytes of an index file, and describes them in *file, which gets no path. options->path is ignored, and large is
 * normally ST_LARGE_PART. Blocks may take references to the mapping. Can return ST_E_FORMAT or ST_E_MEMORY. On success, free *file with
 * st_index_file_forget.
 */
st_status st_index_parse(const st_host *host, st_index_mapping *mapping, const st_index_options *options, int64_t large,
                         st_index_state **state, st_index_file *file);

void st_index_file_forget(const st_host *host, st_index_file *file);

/* Releases file->base, once the file has no dropped ids. */
void st_index_file_drop_base(const st_host *host, st_index_file *file);

/* ---- index_file.c ------------------------------------------------------------------------------------------------------------- */

/* st_index_parse for the file at options->path. st_index_file_forget frees *file. Can also return ST_E_IO. */
st_status st_index_load(const st_host *host, const st_index_options *options, int64_t large, st_index_state **state, st_index_file *file);

/* The same, and *mapping has the file that was read, whatever the path leads to by now. Release it even on failure. */
st_status st_index_load_mapping(const st_host *host, const st_index_options *options, int64_t large, st_index_state **state,
                                st_index_file *file, st_index_mapping **mapping);

/* Makes a path independent of the working directory. `target` is its realpath, or NULL if it has none. Can return ST_E_MEMORY. */
st_status st_index_path_create(const st_host *host, const char *path, const char *target, st_index_path *made);

typedef enum st_file_change {
    ST_FILE_SAME,        /* nothing follows the known parts, except what a crash or a save in progress leaves */
    ST_FILE_FAILED_SAVE, /* the same, but for one complete part that this index failed to sync and then to remove */
    ST_FILE_EXTENDED,    /* more follows them */
    ST_FILE_OTHER        /* it does not begin with them */
} st_file_change;

/* Compares an open file with what an index knows of it. */
st_file_change st_index_compare_file(const st_index *index, const st_source *source);

/* During a change, replaces the state and the file by what st_index_load gave, and takes ownership of both. */
void st_index_adopt(st_index *index, st_index_state *state, st_index_file *file);

/* During a change, replaces what is known of the file, but keeps the index's path. Takes ownership of *file. */
void st_index_replace_file(st_index *index, const st_index_file *file);

/* ---- index_rebase.c ---- */

/*
 * Applies an index's unsaved changes to a newer *state and *file, which have none. The caller still owns both, and must publish them on
 * success. `keep` is as in st_index_refresh_with. Can return ST_E_STATE for a conflict, or ST_E_MEMORY; the index is then unchanged.
 */
st_status st_index_rebase(st_index *index, const char *name, int32_t keep, st_index_state **state, st_index_file *file);

/* ---- index_replay.c ---- */

/*
 * During a change, applies the complete and valid parts that follow the known ones in an open file, and keeps the unsaved changes. The
 * errors are those of st_index_rebase, and ST_E_IO.
 */
st_status st_index_replay(st_index *index, const st_source *source, int32_t keep);

/* ---- index_refresh.c ---- */

typedef enum st_catch_up_reason { ST_FOR_REFRESH, ST_FOR_TRANSACTION, ST_FOR_SAVE } st_catch_up_reason;

/*
 * During a change, merges what others have saved to the open file, and keeps the unsaved changes. A refresh follows the path's links
 * again. Otherwise the index keeps its path, and the file is its target.
 */
st_status st_index_catch_up(st_index *index, const st_source *source, st_catch_up_reason reason, int32_t keep);

/* ---- index_save.c ---- */

/* Atomically creates the file of an empty index, unless the path has one. Can return ST_E_ARGUMENT, ST_E_IO or ST_E_MEMORY. */
st_status st_index_create_file(const st_host *host, const char *path, int32_t metric);

#endif
