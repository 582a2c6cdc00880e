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
 * A strided row is copied to a buffer a piece at a time. Adjacent rows, as along axis 0 of a matrix, are instead processed one per lane.
 */
#include "base/cancellation.h"
#include "cpu/argmax.h"
#include "cpu/fetch.h"
#include "cpu/kernels/argmax_vectors.h"

/* A span is the part of a row whose chunk numbers fit in a signed 8-bit lane. */
enum { CHUNK_VECTORS = 4, CHUNK_BYTES = CHUNK_VECTORS * VECTOR_BYTES, SPAN_BYTES = 128 * CHUNK_BYTES };

/* The buffer for a strided row, and the number of elements between checks for cancellation. */
enum { BUFFER_BYTES = 4096, POLL_ELEMENTS = 1 << 20 };

/* Returned for a span with NaN that must be read again as mapped floats, because floating-point instructions cannot rank NaN. */
#define HAS_NAN SIZE_MAX

typedef struct scoring {
    vec flip, lowest;        /* XORed into each element; a score that no element is below */
    vec infinity, nan_score; /* for AS_MAPPED_FLOAT */
    int nan_first;
} scoring;

INLINE size_t smaller(size_t a, size_t b) { return a < b ? a : b; }

INLINE scoring scoring_of(format f, const st_order *order) {
    const uint64_t top = (uint64_t)1 << (8 * f.size - 1);
    const int descending = (int)(order->flip & 1), nan_first = order->nan_key == 0;
    const uint64_t float_flip = descending ? 0 : top;
    return (scoring){.flip = v_splat(f.size, f.compared == AS_INTEGER ? order->flip ^ (top - 1) : float_flip),
                     .lowest = v_splat(f.size, f.compared == AS_FLOAT ? top | order->infinity : top),
                     .infinity = v_splat(f.size, order->infinity),
                     .nan_score = v_splat(f.size, nan_first ? top - 1 : top),
                     .nan_first = nan_first};
}

/* A mapped float is its magnitude bits with its sign, in two's complement. Both zeros become 0. */
INLINE vec score(format f, const scoring *s, vec bits) {
    bits ^= s->flip;
    if (f.compared != AS_MAPPED_FLOAT) return bits;
    const vec magnitude = bits & ~s->lowest, negative = greater(f, v_zero(), bits);
    return choose(f.size, greater(f, magnitude, s->infinity), s->nan_score, v_sub(f.size, magnitude ^ negative, negative));
}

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

INLINE chunk load_chunk(format f, const scoring *s, const char *from, size_t bytes, size_t vectors) {
    chunk c = {.vectors = vectors, .last = bytes - VECTOR_BYTES};
#pragma GCC unroll 4
    for (size_t i = 0; i < vectors; i++) c.scores[i] = score(f, s, v_load(from + offset_in(&c, i)));
    return c;
}

INLINE vec lane_maxima(format f, const chunk *c) {
    if (c->vectors == 1) return c->scores[0];
    const vec front = maximum(f, c->scores[0], c->scores[1]);
    return c->vectors == 2 ? front : maximum(f, front, maximum(f, c->scores[2], c->scores[3]));
}

INLINE int has_nan(format f, const chunk *c) {
    if (f.compared != AS_FLOAT) return 0;
    const vec front = unordered(f.size, c->scores[0], c->scores[c->vectors > 1]);
    return v_any(c->vectors <= 2 ? front : front | unordered(f.size, c->scores[2], c->scores[3]));
}

INLINE size_t first_lane(uint64_t lanes) { return (size_t)__builtin_ctzll(lanes | (uint64_t)1 << 63); }

/* The offset of the first score that equals *wanted, or of the first NaN if wanted is NULL. */
INLINE size_t search(format f, const chunk *c, const vec *wanted) {
    size_t first = SIZE_MAX;
    uint64_t lanes = 0;
#pragma GCC unroll 4
    for (size_t i = 0; i < c->vectors; i++) {
        const vec found = wanted != NULL ? equal(f, c->scores[i], *wanted) : unordered(f.size, c->scores[i], c->scores[i]);
        if (f.size >= 4) {
            lanes |= lane_bits(f.size, found) << offset_in(c, i) / f.size;
        } else {
            const size_t at = first_set(found);
            first = smaller(first, offset_in(c, i) + at + (c->vectors > 1 ? (at & VECTOR_BYTES) * CHUNK_VECTORS : 0));
        }
    }
    return f.size >= 4 ? first_lane(lanes) * f.size : first;
}

INLINE size_t best_in_chunk(format f, const scoring *s, const chunk *c) {
    if (has_nan(f, c)) return s->nan_first ? search(f, c, NULL) : HAS_NAN;
    const vec best = reduce_maximum(f, lane_maxima(f, c));
    return search(f, c, &best);
}

/* For more than a chunk, but at most 64 elements. Reading these twice has less latency than tracking chunks. */
INLINE size_t best_in_two_passes(format f, const scoring *s, const char *from, size_t bytes) {
    const size_t last = bytes - VECTOR_BYTES;
    const chunk head = load_chunk(f, s, from, CHUNK_BYTES, CHUNK_VECTORS);
    const vec tail = score(f, s, v_load(from + last));
    if (has_nan(f, &head)) return s->nan_first ? search(f, &head, NULL) : HAS_NAN;
    vec best = maximum(f, lane_maxima(f, &head), tail), nans = unordered(f.size, tail, tail);
    for (size_t at = CHUNK_BYTES; at < last; at += VECTOR_BYTES) {
        const vec scores = score(f, s, v_load(from + at));
        best = maximum(f, best, scores);
        nans |= unordered(f.size, scores, scores);
    }
    if (f.compared == AS_FLOAT && v_any(nans)) return HAS_NAN;
    best = reduce_maximum(f, best);
    uint64_t lanes = lane_bits(f.size, equal(f, tail, best)) << last / f.size;
#pragma GCC unroll 4
    for (size_t i = 0; i < CHUNK_VECTORS; i++) lanes |= lane_bits(f.size, equal(f, head.scores[i], best)) << i * VECTOR_BYTES / f.size;
    for (size_t at = CHUNK_BYTES; at < last; at += VECTOR_BYTES)
        lanes |= lane_bits(f.size, equal(f, score(f, s, v_load(from + at)), best)) << at / f.size;
    return first_lane(lanes) * f.size;
}

/* lane_maxima of the whole chunk `c`, which is at `from`. For 16-bit floats, one test for NaN is faster than giving each its score. */
INLINE vec chunk_maxima(format f, const scoring *s, const chunk *c, const char *from) {
    if (f.compared != AS_MAPPED_FLOAT || f.size != 2) return lane_maxima(f, c);
    vec best = s->lowest, largest = v_zero();
#pragma GCC unroll 4
    for (size_t i = 0; i < CHUNK_VECTORS; i++) {
        const vec bits = v_load(from + i * VECTOR_BYTES) ^ s->flip, magnitude = bits & ~s->lowest, number = with_sign_16(magnitude, bits);
        best = i == 0 ? number : maximum(f, best, number);
        largest = i == 0 ? magnitude : maximum(f, largest, magnitude);
    }
    return __builtin_expect(v_any(greater(f, largest, s->infinity)), 0) ? lane_maxima(f, c) : best;
}

INLINE size_t best_in_chunks(format f, const scoring *s, const char *from, size_t bytes) {
    const format numbers = {f.size, AS_INTEGER};
    const size_t last = bytes - CHUNK_BYTES;
    /* Chunks are numbered 0, -1, -2 and so on, so that the earliest has the greatest number. */
    vec best = s->lowest, where = {0}, number = {0};
    for (size_t at = 0;; at = smaller(at + CHUNK_BYTES, last)) {
        const chunk c = load_chunk(f, s, from + at, CHUNK_BYTES, CHUNK_VECTORS);
        if (__builtin_expect(has_nan(f, &c), 0)) return s->nan_first ? at + search(f, &c, NULL) : HAS_NAN;
        st_fetch_ahead(from + at, CHUNK_BYTES);
        const vec maxima = chunk_maxima(f, s, &c, from + at);
        where = choose(f.size, greater(f, maxima, best), number, where);
        best = maximum(f, maxima, best);
        number = v_sub(f.size, number, v_splat(f.size, 1));
        if (at == last) break;
    }
    const vec overall = reduce_maximum(f, best);
    const vec earliest = reduce_maximum(numbers, choose(f.size, equal(f, best, overall), where, number));
    const size_t at = smaller((size_t)(uint8_t)-load_lane(f.size, &earliest) * CHUNK_BYTES, last);
    const chunk c = load_chunk(f, s, from + at, CHUNK_BYTES, CHUNK_VECTORS);
    return at + search(f, &c, &overall);
}

/* The offset of the best element in at most SPAN_BYTES, or HAS_NAN. Can be past the end if another thread modifies the span. */
INLINE size_t best_in_span(format f, const scoring *s, const char *from, size_t bytes, size_t readable) {
    if (bytes > CHUNK_BYTES && (f.size < 4 || bytes > 64 * f.size)) return best_in_chunks(f, s, from, bytes);
    st_fetch_ahead(from, bytes);
    if (bytes > CHUNK_BYTES) return best_in_two_passes(f, s, from, bytes);
    if (bytes > 2 * VECTOR_BYTES) {
        const chunk c = load_chunk(f, s, from, bytes, 4);
        return best_in_chunk(f, s, &c);
    }
    if (bytes >= VECTOR_BYTES) {
        const chunk c = load_chunk(f, s, from, bytes, 2);
        return best_in_chunk(f, s, &c);
    }
    const vec scores = score(f, s, load_partial(from, bytes, readable));
    const chunk c = {.scores = {choose(f.size, leading_bytes(bytes), scores, s->lowest)}, .vectors = 1};
    return best_in_chunk(f, s, &c);
}

/* best_in_span for one format, out of line. Never returns HAS_NAN. */
typedef size_t span_kernel(const st_order *order, const char *from, size_t bytes, size_t readable);

/* Contiguous rows of at most one span each. */
INLINE void short_rows(format f, const st_argmax_rows *given, span_kernel *mapped) {
    const st_argmax_rows job = *given; /* a copy, which the outputs cannot alias */
    const scoring s = scoring_of(f, job.order);
    const size_t bytes = job.columns * f.size, packed_bytes = job.row_stride == (ptrdiff_t)job.columns ? bytes : 0;
    for (size_t r = 0; r < job.rows; r++) {
        const char *row = (const char *)job.elements + (ptrdiff_t)r * job.row_stride * (ptrdiff_t)f.size;
        const size_t readable = (job.rows - r) * packed_bytes;
        size_t at = best_in_span(f, &s, row, bytes, readable);
        if (f.compared == AS_FLOAT && at == HAS_NAN) at = mapped(job.order, row, bytes, readable);
        at = smaller(at, bytes - f.size);
        write_result(f.size, &job, (ptrdiff_t)r, row + at, at / f.size);
    }
}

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

INLINE void long_rows(size_t size, const st_argmax_rows *job, span_kernel *best_in) {
    if (job->columns <= SCALAR_COLUMNS) {
        scalar_rows(size, job);
        return;
    }
    _Alignas(VECTOR_BYTES) char buffer[BUFFER_BYTES];
    const int is_strided = job->col_stride != 1;
    const ptrdiff_t step = job->col_stride * (ptrdiff_t)size;
    const size_t piece = (is_strided ? smaller(BUFFER_BYTES, SPAN_BYTES) : SPAN_BYTES) / size;
    for (size_t r = 0; r < job->rows; r++) {
        const char *row = (const char *)job->elements + (ptrdiff_t)r * job->row_stride * (ptrdiff_t)size;
        uint64_t least = UINT64_MAX;
        size_t column = 0;
        for (size_t first = 0; first < job->columns && least > 0; first += piece) { /* nothing comes before key 0 */
            if (first % POLL_ELEMENTS == POLL_ELEMENTS - piece && st_is_stopped()) break;
            const size_t count = smaller(piece, job->columns - first);
            const char *from = row + (ptrdiff_t)first * step;
            if (is_strided) {
                pack(size, from, job->col_stride, count, buffer);
                from = buffer;
            }
            const size_t at = smaller(best_in(job->order, from, count * size, 0), (count - 1) * size);
            const uint64_t key = st_key_of(job->order, load_lane(size, from + at));
            column = key < least ? first + at / size : column;
            least = key < least ? key : least;
        }
        write_result(size, job, (ptrdiff_t)r, row + (ptrdiff_t)column * step, column);
    }
}

/* ---- adjacent rows, one per lane ---------------------------------------------------------------------------------------------- */

/* Columns whose numbers, counted from 1, fit in an 8-bit lane; and columns that are read in one sweep over a tile. */
enum { RUN_COLUMNS = 252, SWEEP_COLUMNS = 4, TILE_VECTORS = ST_ARGMAX_TILE_ROWS * 8 / VECTOR_BYTES };

/* The last vector of a tile ends with its last row, so it may overlap the one before. */
typedef struct tile {
    const char *elements;
    size_t bytes, vectors, columns;
    ptrdiff_t step;                              /* bytes between columns */
    vec best[TILE_VECTORS], where[TILE_VECTORS]; /* where: the number of the best column within the run, or 0 */
} tile;

/* Compares the rows' best scores with those of `count` columns from `first` on. `number` is that of the first within its run. */
INLINE void sweep(format f, const scoring *s, tile *t, size_t first, size_t count, size_t number, int is_partial) {
    const char *from = t->elements + (ptrdiff_t)first * t->step;
    const size_t last = is_partial ? 0 : t->bytes - VECTOR_BYTES, vectors = is_partial ? 1 : t->vectors;
    const ptrdiff_t step = t->step;
    for (size_t v = 0; v < vectors; v++) {
        vec best = t->best[v], where = t->where[v];
#pragma GCC unroll 4
        for (size_t c = 0; c < count; c++) {
            const char *at = from + (ptrdiff_t)c * step + smaller(v * VECTOR_BYTES, last);
            const vec scores = score(f, s, is_partial ? load_partial(at, t->bytes, (t->columns - first - c) * t->bytes) : v_load(at));
            where = choose(f.size, greater(f, scores, best), v_splat(f.size, number + c), where);
            best = maximum(f, scores, best);
        }
        t->best[v] = best;
        t->where[v] = where;
    }
}

INLINE void sweep_run(format f, const scoring *s, tile *t, size_t first, size_t count, int is_partial) {
    size_t c = 0;
    memset(t->where, 0, t->vectors * sizeof(vec));
    for (; c + SWEEP_COLUMNS <= count; c += SWEEP_COLUMNS) sweep(f, s, t, first + c, SWEEP_COLUMNS, c + 1, is_partial);
    for (; c < count; c++) sweep(f, s, t, first + c, 1, c + 1, is_partial);
    /* Moves the overlapping vector to its rows' place. */
    if (!is_partial) memmove((char *)t->where + t->bytes - VECTOR_BYTES, &t->where[t->vectors - 1], VECTOR_BYTES);
}

/* Rows [first_row, first_row + rows), at most a tile. They fill a vector, or else the columns are packed. */
INLINE void rank_tile(format f, const st_argmax_rows *job, size_t first_row, size_t rows) {
    const scoring s = scoring_of(f, job->order);
    size_t columns[ST_ARGMAX_TILE_ROWS];
    tile t;
    t.elements = (const char *)job->elements + first_row * f.size;
    t.bytes = rows * f.size;
    t.vectors = (t.bytes + VECTOR_BYTES - 1) / VECTOR_BYTES;
    t.columns = job->columns;
    t.step = job->col_stride * (ptrdiff_t)f.size;
    for (size_t v = 0; v < t.vectors; v++) t.best[v] = s.lowest;
    memset(columns, 0, rows * sizeof *columns);
    for (size_t first = 0; first < job->columns && (first == 0 || !st_is_stopped()); first += RUN_COLUMNS) {
        const size_t count = smaller(RUN_COLUMNS, job->columns - first);
        if (t.bytes < VECTOR_BYTES)
            sweep_run(f, &s, &t, first, count, 1);
        else
            sweep_run(f, &s, &t, first, count, 0);
        for (size_t r = 0; r < rows; r++) {
            const size_t number = (size_t)load_lane(f.size, (const char *)t.where + r * f.size), before = columns[r];
            columns[r] = number > 0 ? first + number - 1 : before;
        }
    }
    const char *const elements = t.elements;
    const ptrdiff_t step = t.step;
    for (size_t r = 0; r < rows; r++)
        write_result(f.size, job, (ptrdiff_t)(first_row + r), elements + r * f.size + (ptrdiff_t)columns[r] * step, columns[r]);
}

INLINE void adjacent_rows(format f, const st_argmax_rows *given) {
    const st_argmax_rows job = *given;
    const size_t lanes = VECTOR_BYTES / f.size;
    for (size_t first = 0; first < job.rows; first += ST_ARGMAX_TILE_ROWS) {
        /* A last tile that would not fill a vector repeats some rows. */
        const size_t start = first > 0 ? smaller(first, job.rows - lanes) : 0;
        rank_tile(f, &job, start, smaller(ST_ARGMAX_TILE_ROWS, job.rows - start));
    }
}

static int are_adjacent(const st_argmax_rows *job, size_t size) {
    if (job->row_stride != 1 || job->col_stride == 1 || job->rows < ST_ARGMAX_MIN_ROWS) return 0;
    return job->rows * size >= VECTOR_BYTES || job->col_stride == (ptrdiff_t)job->rows;
}

/* ---- the formats -------------------------------------------------------------------------------------------------------------- */

typedef struct format_kernels {
    st_argmax_kernel *short_rows, *long_rows, *adjacent_rows;
} format_kernels;

/* `exact` names the format that can also compare NaN, which may be the same one. */
#define DEFINE_SPAN(name, size, compared, exact)                                                                                           \
    static size_t span_##name(const st_order *order, const char *from, size_t bytes, size_t readable) {                                    \
        const format f = {size, compared};                                                                                                 \
        const scoring s = scoring_of(f, order);                                                                                            \
        const size_t at = best_in_span(f, &s, from, bytes, readable);                                                                      \
        return (compared) == AS_FLOAT && at == HAS_NAN ? span_##exact(order, from, bytes, readable) : at;                                  \
    }

/* WebAssembly modules are downloaded, so they have only the general code. */
#if defined(__wasm__)
#define DEFINE_EXACT(name, size, compared) DEFINE_SPAN(name, size, compared, name)
#define DEFINE_KERNELS(name, size, compared, exact)                                                                                        \
    static void long_##name(const st_argmax_rows *job) { long_rows(size, job, span_##name); }                                              \
    static const format_kernels name = {long_##name, long_##name, long_##name};
#else
#define DEFINE_EXACT(name, size, compared)                                                                                                 \
    DEFINE_SPAN(name, size, compared, name)                                                                                                \
    static void adjacent_##name(const st_argmax_rows *job) { adjacent_rows((format){size, compared}, job); }

#define DEFINE_KERNELS(name, size, compared, exact)                                                                                        \
    static void short_##name(const st_argmax_rows *job) { short_rows((format){size, compared}, job, span_##exact); }                       \
    static void long_##name(const st_argmax_rows *job) { long_rows(size, job, span_##name); }                                              \
    static const format_kernels name = {short_##name, long_##name, adjacent_##exact};
#endif

DEFINE_EXACT(integer_8, 1, AS_INTEGER)
DEFINE_EXACT(integer_16, 2, AS_INTEGER)
DEFINE_EXACT(integer_32, 4, AS_INTEGER)
DEFINE_EXACT(integer_64, 8, AS_INTEGER)
DEFINE_EXACT(mapped_16, 2, AS_MAPPED_FLOAT)
DEFINE_EXACT(mapped_32, 4, AS_MAPPED_FLOAT)
DEFINE_EXACT(mapped_64, 8, AS_MAPPED_FLOAT)
DEFINE_SPAN(float_32, 4, AS_FLOAT, mapped_32)
DEFINE_SPAN(float_64, 8, AS_FLOAT, mapped_64)

DEFINE_KERNELS(integer_8, 1, AS_INTEGER, integer_8)
DEFINE_KERNELS(integer_16, 2, AS_INTEGER, integer_16)
DEFINE_KERNELS(integer_32, 4, AS_INTEGER, integer_32)
DEFINE_KERNELS(integer_64, 8, AS_INTEGER, integer_64)
DEFINE_KERNELS(mapped_16, 2, AS_MAPPED_FLOAT, mapped_16)
DEFINE_KERNELS(float_32, 4, AS_FLOAT, mapped_32)
DEFINE_KERNELS(float_64, 8, AS_FLOAT, mapped_64)

void ARGMAX(const st_argmax_rows *job) {
    static const format_kernels *const integers[] = {&integer_8, &integer_16, &integer_32, &integer_64};
    static const format_kernels *const floats[] = {NULL, &mapped_16, &float_32, &float_64};
    const size_t size = job->order->bits / 8;
    const format_kernels *kernels = (job->order->negative_zero != 0 ? floats : integers)[__builtin_ctz((unsigned)size)];
    if (are_adjacent(job, size))
        kernels->adjacent_rows(job);
    else if (job->col_stride == 1 && job->columns <= SPAN_BYTES / size)
        kernels->short_rows(job);
    else
        kernels->long_rows(job);
}
