/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * argmax.inc - argmax.h's kernel, instantiated per instruction set. The including file includes its vec_*.h, and defines
 * ARGMAX, the function's name.
 *
 * Elements are mapped to scores, of which the greatest comes first in the order. So argmin is argmax with other constants.
 *
 * A contiguous row is read once, in chunks of four vectors, without a branch that depends on the values. Each lane keeps its maximum and
 * the number of the chunk that first reached it. For example, with two lanes and chunks of two vectors:
 *
 *     chunk 0: 3 5, 4 1    chunk 1: 2 9, 8 0    chunk 2: 9 7, 1 6
 *     lane maxima 9 9, from chunks 2 and 1. The earliest is chunk 1, which is searched for the first 9.
 *
 * argmax_format.inc has the functions that compare elements. It is included once per format, so that the lane type is a constant before
 * inlining.
 *
 * Most of a long row is read as several streams (base/streams.h). A strided row is copied to a buffer a piece at a time. Adjacent rows, as
 * along axis 0 of a matrix, are instead processed one per lane.
 */
#include "base/cancellation.h"
#include "base/code_size.h"
#include "base/streams.h"
#include "cpu/argmax/argmax.h"
#include "cpu/fetch.h"
#include "cpu/vector/argmax_vectors.h"
#include "cpu/vector/lanes.h"

enum {
    LANE_NUMBERS = 128, /* the numbers from 0 up that a signed 8-bit lane can hold */
    CHUNK_VECTORS = 4,  /* vectors that are compared in one step */
    CHUNK_BYTES = CHUNK_VECTORS * VECTOR_BYTES,
    SPAN_BYTES = LANE_NUMBERS * CHUNK_BYTES /* a span is a part of a row whose chunk numbers fit in such a lane */
};

/* Streams are read in turns, whose numbers must fit in such a lane too. */
enum {
    TURN_BYTES = 256,                          /* read from one stream in one turn */
    STREAM_BYTES = LANE_NUMBERS * TURN_BYTES,  /* the length of one stream */
    STREAMED_BYTES = ST_STREAMS * STREAM_BYTES /* the part of a row that one call of a stream kernel reads */
};

enum {
    BUFFER_BYTES = 4096,    /* the size of the buffer for a strided row */
    POLL_ELEMENTS = 1 << 20 /* elements between checks for cancellation */
};

/* Returned for a span with NaN that must be read again as mapped floats, because floating-point instructions cannot rank NaN. */
#define HAS_NAN SIZE_MAX

typedef struct scoring {
    vec flip, lowest;        /* XORed into each element; a score that no element is below */
    vec infinity, nan_score; /* for AS_MAPPED_FLOAT */
    int nan_first;
} scoring;

INLINE size_t smaller(size_t a, size_t b) { return a < b ? a : b; }

INLINE void write_result(size_t size, const st_argmax_rows *job, ptrdiff_t row, const char *element, size_t column) {
    if (job->values != NULL) memcpy((char *)job->values + row * job->values_stride * (ptrdiff_t)size, element, size);

    if (job->indices == NULL) return;
    if (job->index_size == sizeof(int64_t))
        ((int64_t *)job->indices)[row * job->indices_stride] = (int64_t)column;
    else
        ((int32_t *)job->indices)[row * job->indices_stride] = (int32_t)column;
}

/* ---- contiguous elements. Offsets and lengths are in bytes. ------------------------------------------------------------------- */

/* The scores of 1, 2 or 4 vectors. The last vector starts at `last`, so it may overlap the others. */
typedef struct chunk {
    vec scores[CHUNK_VECTORS];
    size_t vectors, last;
} chunk;

INLINE size_t offset_in(const chunk *c, size_t i) { return i + 1 == c->vectors ? c->last : smaller(i * VECTOR_BYTES, c->last); }

INLINE size_t first_lane(uint64_t lanes) { return (size_t)__builtin_ctzll(lanes | (uint64_t)1 << 63); }

/* best_in_span for one format, out of line. Never returns HAS_NAN. */
typedef size_t span_kernel(const st_order *order, const char *from, size_t bytes, size_t readable);

/* The offset of the best element in STREAMED_BYTES, or HAS_NAN. */
typedef size_t stream_kernel(const st_order *order, const char *from);

/* ---- long or strided rows ----------------------------------------------------------------------------------------------------- */

INLINE void copy_strided(size_t size, const char *restrict from, ptrdiff_t stride, size_t count, char *restrict to) {
#pragma GCC unroll 4
    for (size_t i = 0; i < count; i++) memcpy(to + i * size, from + (ptrdiff_t)i * stride * (ptrdiff_t)size, size);
}

/* The compiler vectorizes the copies with constant strides. */
INLINE void pack(size_t size, const char *from, ptrdiff_t stride, size_t count, char *to) {
    if (stride == -1)
        copy_strided(size, from, -1, count, to);
    else if (stride == 2)
        copy_strided(size, from, 2, count, to);
    else
        copy_strided(size, from, stride, count, to);
}

/* The longest rows that are faster without vectors. WebAssembly without SIMD only emulates them. */
#if defined(__wasm__) && !defined(__wasm_simd128__)
#define SCALAR_COLUMNS SIZE_MAX
#else
#define SCALAR_COLUMNS 4
#endif

enum {
    SATURATED_BYTES = 512,                     /* the length of the first piece of a saturated row */
    MIN_SATURATED_BYTES = 8 * SATURATED_BYTES, /* shorter rows are not tested */
    SATURATED_COLUMNS = 16                     /* the elements that the test reads */
};

/*
 * Whether the first row starts with an integer at the limit of its type, such as 255 in an image. The other rows probably have one early
 * too, so all start with short pieces, which double. Floats need no such test, as a span ends at a NaN that ranks first.
 */
static int is_saturated(const st_argmax_rows *job) {
    const size_t size = job->order->bits / 8;
    if (job->order->negative_zero != 0 || job->col_stride != 1 || job->columns * size < MIN_SATURATED_BYTES) return 0;

    int found = 0;
    for (size_t c = 0; c < SATURATED_COLUMNS; c++) found |= load_lane(size, (const char *)job->elements + c * size) == job->order->flip;
    return found;
}

INLINE void scalar_rows(size_t size, const st_argmax_rows *job) {
    st_order order = *job->order;
    order.bits = (uint32_t)(8 * size); /* now a constant */
    const ptrdiff_t step = job->col_stride * (ptrdiff_t)size;

    for (size_t r = 0; r < job->rows; r++) {
        const char *row = (const char *)job->elements + (ptrdiff_t)r * job->row_stride * (ptrdiff_t)size;
        uint64_t least = UINT64_MAX;
        size_t column = 0;
        for (size_t c = 0; c < job->columns; c++) {
            const uint64_t key = st_key_of(&order, load_lane(size, row + (ptrdiff_t)c * step));
            column = key < least ? c : column;
            least = key < least ? key : least;
        }

        write_result(size, job, (ptrdiff_t)r, row + (ptrdiff_t)column * step, column);
    }
}

/* Reads each row in pieces. A kernel finds the best element of each piece, and scalar code keeps the best of those. */
INLINE void long_rows(size_t size, const st_argmax_rows *job, span_kernel *best_in, stream_kernel *best_in_streams) {
    if (job->columns <= SCALAR_COLUMNS) {
        scalar_rows(size, job);
        return;
    }

    _Alignas(VECTOR_BYTES) char buffer[BUFFER_BYTES];
    const int is_strided = job->col_stride != 1;
    const ptrdiff_t step = job->col_stride * (ptrdiff_t)size;
    const size_t max_piece = (is_strided ? smaller(BUFFER_BYTES, SPAN_BYTES) : SPAN_BYTES) / size;
    const size_t min_piece = is_saturated(job) ? SATURATED_BYTES / size : max_piece;

    for (size_t r = 0; r < job->rows; r++) {
        const char *row = (const char *)job->elements + (ptrdiff_t)r * job->row_stride * (ptrdiff_t)size;
        uint64_t least = UINT64_MAX;
        size_t column = 0;
        /* The column from which streams are tried. The first span is read without them, because it may have the best possible key. */
        size_t next_streams = best_in_streams == NULL || is_strided ? SIZE_MAX : SPAN_BYTES / size;

        for (size_t first = 0, count; first < job->columns && least > 0; first += count) { /* nothing comes before key 0 */
            const char *from = row + (ptrdiff_t)first * step;

            /* Try the streams. After they meet a NaN, they are not tried for POLL_ELEMENTS. */
            size_t at = HAS_NAN;
            if (first >= next_streams && job->columns - first >= STREAMED_BYTES / size) {
                at = best_in_streams(job->order, from);
                next_streams = at == HAS_NAN ? first + POLL_ELEMENTS : first;
            }

            /* Unless the streams have found an offset, search the next piece with the span kernel. */
            const size_t piece = smaller(min_piece + first, max_piece);
            count = at == HAS_NAN ? smaller(piece, job->columns - first) : STREAMED_BYTES / size;
            if (first % POLL_ELEMENTS + count >= POLL_ELEMENTS && st_is_stopped()) break;
            if (is_strided) {
                pack(size, from, job->col_stride, count, buffer);
                from = buffer;
            }
            at = smaller(at == HAS_NAN ? best_in(job->order, from, count * size, 0) : at, (count - 1) * size);

            const uint64_t key = st_key_of(job->order, load_lane(size, from + at));
            column = key < least ? first + at / size : column;
            least = key < least ? key : least;
        }

        write_result(size, job, (ptrdiff_t)r, row + (ptrdiff_t)column * step, column);
    }
}

/* ---- adjacent rows, one per lane ---------------------------------------------------------------------------------------------- */

enum {
    RUN_COLUMNS = 252, /* the columns of a run. Their numbers, counted from 1, fit in an 8-bit lane */
    SWEEP_COLUMNS = 4, /* the columns that are read in one sweep over a tile */
    TILE_VECTORS = ST_ARGMAX_TILE_ROWS * sizeof(uint64_t) / VECTOR_BYTES /* of a tile with the widest elements */
};

/* The last vector of a tile ends with its last row, so it may overlap the one before. */
typedef struct tile {
    const char *elements;
    size_t bytes, vectors, columns;
    ptrdiff_t step;                              /* bytes between columns */
    vec best[TILE_VECTORS], where[TILE_VECTORS]; /* where: the number of the best column within the run, or 0 */
} tile;

/* sweep_run for one format, out of line. The first run of a tile also initializes its best scores. */
typedef void run_kernel(const st_order *order, tile *t, size_t first, size_t count);

/* Rows [first_row, first_row + rows), at most a tile. They fill a vector, or else the columns are packed. */
INLINE void rank_tile(size_t size, const st_argmax_rows *job, size_t first_row, size_t rows, run_kernel *run) {
    size_t columns[ST_ARGMAX_TILE_ROWS];
    tile t;
    t.elements = (const char *)job->elements + first_row * size;
    t.bytes = rows * size;
    t.vectors = (t.bytes + VECTOR_BYTES - 1) / VECTOR_BYTES;
    t.columns = job->columns;
    t.step = job->col_stride * (ptrdiff_t)size;

    /* After each run, the rows that found a better element convert its number within the run to a column. */
    memset(columns, 0, rows * sizeof *columns);
    for (size_t first = 0; first < job->columns && (first == 0 || !st_is_stopped()); first += RUN_COLUMNS) {
        run(job->order, &t, first, smaller(RUN_COLUMNS, job->columns - first));
        for (size_t r = 0; r < rows; r++) {
            const size_t number = (size_t)load_lane(size, (const char *)t.where + r * size);
            const size_t before = columns[r];
            columns[r] = number > 0 ? first + number - 1 : before;
        }
    }

    const char *const elements = t.elements;
    const ptrdiff_t step = t.step;
    for (size_t r = 0; r < rows; r++)
        write_result(size, job, (ptrdiff_t)(first_row + r), elements + r * size + (ptrdiff_t)columns[r] * step, columns[r]);
}

INLINE void adjacent_rows(size_t size, const st_argmax_rows *given, run_kernel *run) {
    const st_argmax_rows job = *given;
    const size_t lanes = VECTOR_BYTES / size;
    for (size_t first = 0; first < job.rows; first += ST_ARGMAX_TILE_ROWS) {
        /* A last tile that would not fill a vector repeats some rows. */
        const size_t start = first > 0 ? smaller(first, job.rows - lanes) : 0;
        rank_tile(size, &job, start, smaller(ST_ARGMAX_TILE_ROWS, job.rows - start), run);
    }
}

/* Whether to process the rows one per lane. They must fill a vector, or else the columns must follow each other without gaps. */
static int are_adjacent(const st_argmax_rows *job, size_t size) {
    if (job->row_stride != 1 || job->col_stride == 1 || job->rows < ST_ARGMAX_MIN_ROWS) return 0;
    return job->rows * size >= VECTOR_BYTES || job->col_stride == (ptrdiff_t)job->rows;
}

/* ---- the formats -------------------------------------------------------------------------------------------------------------- */

/* Only short rows have a loop over rows per format. The other loops are compiled once per element size. */
typedef struct format_kernels {
    st_argmax_kernel *short_rows;
    span_kernel *span;
    stream_kernel *streams;
    run_kernel *run;
} format_kernels;

/* WebAssembly modules are downloaded, so they have only the general code. */
#if defined(__wasm__)
#define IS_GENERAL_ONLY 1
#else
#define IS_GENERAL_ONLY 0
#endif

#define DEFINE_ROWS(size)                                                                                                                  \
    static void rows_##size(const st_argmax_rows *job, const format_kernels *kernels) {                                                    \
        if (!IS_GENERAL_ONLY && are_adjacent(job, size))                                                                                   \
            adjacent_rows(size, job, kernels->run);                                                                                        \
        else                                                                                                                               \
            long_rows(size, job, kernels->span, kernels->streams);                                                                         \
    }

DEFINE_ROWS(1)
DEFINE_ROWS(2)
DEFINE_ROWS(4)
DEFINE_ROWS(8)

#define NAME(x) x##_integer_8
#define SIZE ((size_t)1)
#define COMPARED AS_INTEGER
#include "cpu/argmax/argmax_format.inc"

#define NAME(x) x##_integer_16
#define SIZE ((size_t)2)
#define COMPARED AS_INTEGER
#include "cpu/argmax/argmax_format.inc"

#define NAME(x) x##_integer_32
#define SIZE ((size_t)4)
#define COMPARED AS_INTEGER
#include "cpu/argmax/argmax_format.inc"

#define NAME(x) x##_integer_64
#define SIZE ((size_t)8)
#define COMPARED AS_INTEGER
#include "cpu/argmax/argmax_format.inc"

#define NAME(x) x##_mapped_16
#define SIZE ((size_t)2)
#define COMPARED AS_MAPPED_FLOAT
#include "cpu/argmax/argmax_format.inc"

#define NAME(x) x##_mapped_32
#define SIZE ((size_t)4)
#define COMPARED AS_MAPPED_FLOAT
#define IS_FALLBACK
#include "cpu/argmax/argmax_format.inc"

#define NAME(x) x##_mapped_64
#define SIZE ((size_t)8)
#define COMPARED AS_MAPPED_FLOAT
#define IS_FALLBACK
#include "cpu/argmax/argmax_format.inc"

#define NAME(x) x##_float_32
#define SIZE ((size_t)4)
#define COMPARED AS_FLOAT
#define EXACT(x) x##_mapped_32
#include "cpu/argmax/argmax_format.inc"

#define NAME(x) x##_float_64
#define SIZE ((size_t)8)
#define COMPARED AS_FLOAT
#define EXACT(x) x##_mapped_64
#include "cpu/argmax/argmax_format.inc"

void ARGMAX(const st_argmax_rows *job) {
    static const format_kernels *const integers[] = {&kernels_integer_8, &kernels_integer_16, &kernels_integer_32, &kernels_integer_64};
    static const format_kernels *const floats[] = {NULL, &kernels_mapped_16, &kernels_float_32, &kernels_float_64};
    static void (*const other_rows[])(const st_argmax_rows *, const format_kernels *) = {rows_1, rows_2, rows_4, rows_8};

    const size_t size = job->order->bits / 8;
    const int size_index = __builtin_ctz((unsigned)size);
    const format_kernels *kernels = (job->order->negative_zero != 0 ? floats : integers)[size_index];

    if (!IS_GENERAL_ONLY && job->col_stride == 1 && job->columns <= SPAN_BYTES / size && !is_saturated(job))
        kernels->short_rows(job);
    else
        other_rows[size_index](job, kernels);
}
