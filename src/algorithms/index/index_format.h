/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * index_format.h - the index file format. It is little-endian, and every section is aligned to 64 bytes.
 *
 *   file    header, part, part, ...                    each save appends a part
 *   part    head, vectors, squares, ids, places, text, removed, codes, starts, centers, record
 *
 *   vectors   rows x cols elements
 *   squares   for cosine only: each vector's squared norm, in double precision
 *   ids       one int64 per vector
 *   places    for string ids: the offset of each name in `text`, which holds the NUL-terminated names
 *   removed   the int64 ids of vectors in earlier parts that were removed; in the first part, stamps
 *   codes     one int8 code per vector, as nearest/int8_codes.h defines it
 *   starts    the int64 first row of each run of codes; they ascend from 0
 *   centers   cols floats per run
 *
 * The last three exist only if the header has_codes. Version 1 has no codes, and its ids are in [0, 2^63 - 2]. In version 2, an id is any
 * int64 but -1. All parts of a file have its version.
 *
 * The first part is created with the file, by an atomic rename. For later parts, the record is a commit marker, written after the rest is
 * on disk. A crash therefore leaves at most one incomplete part, with zeros for unwritten data, and that part is ignored. Anything else is
 * corruption. Complete parts never change, so readers may map them. Parts are merged by writing a new file.
 *
 * A rewrite's first record has the history of the file that it replaces in `earlier`, and an appended record has its writer's id there.
 * The first part has nothing to remove, so its `removed` section lists stamps (index_history.h), oldest first, as pairs of a writer's id
 * and a negated save number.
 */
#ifndef ST_INDEX_INDEX_FORMAT_H
#define ST_INDEX_INDEX_FORMAT_H

#include "index/index_state.h"

enum { ST_INDEX_ALIGNMENT = 64, ST_INDEX_VERSION = 2 };

/* Each `check` is the XXH64 of the preceding fields of its struct. */
typedef struct st_index_header {
    char magic[8];
    uint32_t version;
    st_dtype dtype; /* 0 if nothing was added yet, and no part follows */
    int32_t metric;
    int32_t has_names;
    int64_t cols;
    int64_t has_codes;
    uint64_t salt; /* if dtype is 0, since there is no record to hold it: see index_history.h. Otherwise 0 */
    int64_t zero;
    uint64_t check;
} st_index_header;

typedef struct st_part_head {
    char magic[8];
    int64_t rows, text_bytes, removed;
    int64_t next_id; /* the next automatic id */
    int32_t ascends; /* 1 if all ids so far are ascending */
    int32_t runs;    /* of codes */
    uint64_t before; /* `check` of the previous record, or of the header */
    uint64_t check;
} st_part_head;

typedef struct st_part_record {
    char magic[8];
    int64_t size;  /* of the part, this record included */
    uint64_t body; /* the XXH64 of the part up to this record */
    uint64_t head; /* `check` of the head */
    union {
        st_file_history earlier; /* in the first part */
        int64_t writer;          /* in later parts; 0 in files without writer ids */
    };
    uint64_t check;
} st_part_record;

/* A zero-copy view of a part in memory. */
typedef struct st_part_view {
    st_part_head head;
    st_part_record record;
    int64_t removed_offset; /* of that section, in the part */
    const char *begin, *vectors, *text;
    const double *squares; /* NULL if absent */
    const int64_t *ids, *removed;
    const uint64_t *places; /* NULL if absent */
    const uint8_t *codes;   /* NULL if absent */
    const int64_t *starts;
    const float *centers;
    uint32_t version;
} st_part_view;

/*
 * Build an index's header, and check that bytes are a header that this release reads. The check returns ST_E_FORMAT, with a message that
 * starts with `name`.
 */
st_index_header st_index_header_of(const st_row_shape *shape, st_file_format format);
st_status st_index_header_read(const char *name, const char *bytes, int64_t size, st_index_header *header);

/* Return the row layout and the format of a file with this header. */
st_row_shape st_row_shape_of(const st_index_header *header);
st_file_format st_file_format_of(const st_index_header *header);

/* Whether a format version can store an id. */
static inline int st_version_has_id(uint32_t version, int64_t id) { return version == 1 ? id >= 0 && id < INT64_MAX : id != -1; }

void st_part_head_seal(st_part_head *head); /* fills magic and check */
void st_part_record_seal(st_part_record *record);

typedef enum st_part_finding {
    ST_PART_WHOLE,
    ST_PART_UNFINISHED, /* the file ends here or before the record's end, or the record is all zeros */
    ST_PART_HEADLESS,   /* the head is all zeros: unfinished, unless a record follows */
    ST_PART_DAMAGED
} st_part_finding;

/* Inspects the part at offset `at` of a file of `size` bytes. *part is valid only if the part is complete. */
st_part_finding st_part_find(const st_row_shape *shape, st_file_format format, const char *file, int64_t size, int64_t at, uint64_t before,
                             st_part_view *part);

/* Reads bytes of a file that may shrink at any time. `read` returns 0 on failure, and gives zeros for what is after the end. */
typedef struct st_file_reader {
    int (*read)(const void *user, int64_t at, void *to, size_t count);
    const void *user;
    int64_t size;
} st_file_reader;

/* Returns a reader of an open file. Defined in index_file.c. */
st_file_reader st_file_reader_of(const st_source *source);

/* st_part_find by the head and the record only. Of *part, it sets only these and removed_offset. */
st_part_finding st_part_find_frame(const st_row_shape *shape, st_file_format format, const st_file_reader *reader, int64_t at,
                                   uint64_t before, st_part_view *part);

/* Whether a file has no more from byte `at` on than a crash leaves, given what was found there. */
int st_part_is_left_by_crash(const st_file_reader *reader, int64_t at, st_part_finding found);

/* Describes a complete part as a block that cannot be written to. `bytes` is the part's `begin`. */
st_index_block st_part_block(const st_row_shape *shape, const st_part_view *part, char *bytes);

/* Records that a complete part follows the known ones of a file. Its stamps are left to the caller. */
void st_index_file_add_part(st_index_file *file, const st_part_head *head, const st_part_record *record);

/* Appends a stamp to a list, unless it is absent or corrupt. Can return ST_E_MEMORY. */
st_status st_stamp_list_add(const st_host *host, st_stamp_list *list, st_save_stamp stamp);

/* The stamp of a part other than the first, which st_index_file_add_part has just added to a file. */
static inline st_save_stamp st_appended_stamp(const st_index_file *file, const st_part_record *record) {
    return (st_save_stamp){record->writer, file->format.history.saves};
}

/* Whether these 64 bytes are the record of a part. */
int st_part_is_record(const char *bytes);

/* Whether a part's checksum is correct and its contents are consistent. */
int st_part_is_sound(const st_part_view *part);

#endif
