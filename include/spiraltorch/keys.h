/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * keys.h - selection and quantiles by unsorted keys on the CPU, like GROUP BY in SQL. For groups that are consecutive, see groups.h.
 *
 * st_encode_keys turns keys into codes, which number the distinct keys in order of first appearance. A key encoder does the same for keys
 * that arrive in batches. st_keyed_rank and st_keyed_quantiles then treat the rows with equal codes as one group:
 *
 *     keys    b a b c a        codes  0 1 0 2 1
 *     values  5 2 9 4 7        top 1  9 7 4       in rows 2 4 3
 *
 * Functions that take a context use its threads. No result depends on their number.
 *
 * Columns may come in chunks and have nulls. Their layouts are those of Apache Arrow, so its buffers are read without a copy. In a validity
 * bitmap, row i is null if bit (validity_offset + i) is 0, counting from the least significant bit of each byte. NULL means no nulls.
 */
#ifndef SPIRALTORCH_KEYS_H
#define SPIRALTORCH_KEYS_H

#include <stdint.h>

#include "context.h"
#include "export.h"
#include "host.h"
#include "quantile.h"
#include "rank.h"
#include "status.h"

#ifdef __cplusplus
extern "C" {
#endif

/* What the `items` of a key column are. */
enum {
    ST_KEYS_FIXED = 0,   /* `length` keys of item_size bytes, such as integers */
    ST_KEYS_OFFSETS = 1, /* length + 1 signed offsets of 4 or 8 bytes; key i is bytes [items[i], items[i + 1]) of the only buffer */
    ST_KEYS_VIEWS = 2    /* `length` views of 16 bytes, as in Arrow's string view layout */
};

/* One chunk of keys. No alignment is required of items and of the bytes in buffers. */
typedef struct st_key_column {
    uint32_t struct_size; /* sizeof(st_key_column) */
    int32_t layout;       /* ST_KEYS_* */
    int64_t length;       /* number of rows */
    const void *items;
    int64_t item_size;           /* in bytes */
    const void *const *buffers;  /* the bytes that offsets or views refer to */
    const int64_t *buffer_sizes; /* in bytes */
    int64_t buffer_count;
    const uint8_t *validity;
    int64_t validity_offset;
} st_key_column;

/*
 * Encodes a whole column, whose chunks have one layout and item size. Rows are numbered across the chunks. Keys are equal if their bytes
 * are, and all nulls are one key.
 *
 * codes receives the code of each row, and *key_count the number of distinct keys. first_rows[c] receives the first row with code c. It
 * needs space for one entry per row, and those from *key_count on are unspecified; most are never touched. With many distinct keys that
 * are not integers of a small range, this takes up to 16 bytes per row of temporary memory.
 *
 * Errors: ST_E_ARGUMENT (names the field, or a row whose key is outside the buffers), ST_E_CAPACITY (more than 2^31 - 1 keys), ST_E_MEMORY.
 * Outputs are then unspecified. Thread-safe.
 */
ST_API st_status st_encode_keys(st_context *context, const st_key_column *chunks, int64_t chunk_count, int32_t *codes, int64_t *first_rows,
                                int64_t *key_count);

/*
 * A hash table of up to 2^31 - 1 distinct keys. Keys are equal if their bytes are, and all nulls are one key. The hash function has a
 * random seed, which does not affect the codes. Calls that add keys must not run concurrently with other calls on the same encoder.
 */
typedef struct st_key_encoder st_key_encoder;

/* Creates an empty encoder. host may be NULL. Free *encoder with st_key_encoder_close. Errors: ST_E_ARGUMENT, ST_E_MEMORY. */
ST_API st_status st_key_encoder_open(const st_host *host, st_key_encoder **encoder);

/* Frees an encoder. NULL is allowed. */
ST_API void st_key_encoder_close(st_key_encoder *encoder);

/*
 * Writes the code of each row to codes[0, length), and copies new keys into the encoder. Errors: ST_E_ARGUMENT (names the field, or a row
 * whose key is outside the buffers), ST_E_CAPACITY, ST_E_MEMORY. After an error, the encoder is valid and may hold some of the new keys.
 */
ST_API st_status st_key_encoder_add(st_key_encoder *encoder, const st_key_column *keys, int32_t *codes);

/* Returns the number of distinct keys, or 0 if encoder is NULL. */
ST_API int64_t st_key_encoder_count(const st_key_encoder *encoder);

/* Returns the code of a key of `size` bytes, or -1 if the encoder does not have it or an argument is invalid. */
ST_API int32_t st_key_encoder_find(const st_key_encoder *encoder, const void *key, int64_t size);

/*
 * Returns the bytes of the key with this code, which are valid until the encoder changes. The null key gives NULL and size 0.
 * Errors: ST_E_ARGUMENT.
 */
ST_API st_status st_key_encoder_key(const st_key_encoder *encoder, int32_t code, const void **key, int64_t *size);

/*
 * Numbers the distinct pairs (first[i], second[i]) of `length` rows in order of first appearance, to group by two keys. For more keys,
 * combine the result with the next one. The inputs are codes, from 0 to less than first_count and second_count.
 *
 * codes receives the code of each row, and may be the same array as an input. pairs needs space for 2 * length entries; those at 2 * c and
 * 2 * c + 1 receive the two parts of code c, for each c below *pair_count. Time and memory are linear in the rows.
 *
 * Errors: ST_E_ARGUMENT (names the argument or row), ST_E_CAPACITY (more than 2^31 - 1 pairs), ST_E_MEMORY. Outputs are then unspecified.
 */
ST_API st_status st_encode_pairs(st_context *context, const int32_t *first, int32_t first_count, const int32_t *second,
                                 int32_t second_count, int64_t length, int32_t *codes, int32_t *pairs, int64_t *pair_count);

/*
 * One chunk of values. Rows are numbered across all chunks. Always set the stride, because 0 repeats the first element:
 *
 *     const st_chunk chunk = {.data = values, .length = count, .stride = 1};
 */
typedef struct st_chunk {
    const void *data; /* the first element, aligned to its size */
    int64_t length;
    int64_t stride; /* in elements: 1 if they are contiguous */
    const uint8_t *validity;
    int64_t validity_offset;
} st_chunk;

/*
 * Selects from each group as st_rank does from a row. Initialize the request with st_rank_request_init, passing the number of groups as
 * rows. cols, the strides and outputs are ignored, and index_dtype must be ST_I64. codes has one entry per row: its group, or -1 to skip
 * it.
 *
 * values and indices each receive groups x width contiguous elements; values may be NULL. Indices are row numbers. If a group has too few
 * elements, its output is padded with index -1 and zero bits. A null ranks as NaN does, for integers too, and its value is NaN or 0. The
 * outputs must not overlap each other or the inputs.
 *
 * For a few elements of each of a few long groups, this takes one pass, and memory proportional to the output for each thread. Otherwise it
 * copies the values with their row numbers. Errors: ST_E_ARGUMENT (names the field, chunk or code), ST_E_NAN (with ST_NAN_ERROR; names the
 * first row that is NaN or null), ST_E_MEMORY. Outputs are then unspecified. Thread-safe.
 */
ST_API st_status st_keyed_rank(st_context *context, const st_rank_request *request, const st_chunk *chunks, int64_t chunk_count,
                               const int32_t *codes, void *values, int64_t *indices);

/*
 * Computes quantiles of each group as st_group_quantiles does, from a copy of the values in group order. request->col_stride is ignored.
 * Nulls count as NaN. Where the result would be NaN, an integer result is 0.
 *
 * indices may be NULL. Otherwise it has the layout of values, and receives the first row of the group that equals the quantile, or -1 if
 * that is NaN or the method can interpolate. Other arguments and errors are as for st_keyed_rank. Thread-safe.
 */
ST_API st_status st_keyed_quantiles(st_context *context, const st_quantile_request *request, const st_chunk *chunks, int64_t chunk_count,
                                    const int32_t *codes, const double *q, void *values, int64_t *indices);

/*
 * Codes that are sorted once, for the quantiles of several columns. A grouping takes 12 bytes per row, which include the space for one
 * column in group order, so calls on the same grouping must not run concurrently.
 */
typedef struct st_grouping st_grouping;

/*
 * Checks `length` codes, each of which is -1 or less than `groups`. The codes are borrowed: keep them unchanged until you free *grouping
 * with st_grouping_close. host may be NULL. Errors: ST_E_ARGUMENT (names the argument or code), ST_E_MEMORY.
 */
ST_API st_status st_grouping_open(const st_host *host, const int32_t *codes, int64_t length, int64_t groups, st_grouping **grouping);

/* Frees a grouping. NULL is allowed. */
ST_API void st_grouping_close(st_grouping *grouping);

/*
 * Gives the results and errors of st_keyed_quantiles for the grouping's codes. request->rows must be its number of groups, and the chunks
 * must have its number of rows. Columns may differ in dtype and chunks.
 */
ST_API st_status st_grouping_quantiles(st_context *context, const st_quantile_request *request, const st_chunk *chunks, int64_t chunk_count,
                                       st_grouping *grouping, const double *q, void *values, int64_t *indices);

#ifdef __cplusplus
}
#endif

#endif
