/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* reduce_kernels.inc - accumulation and reduction of blocks of the type T. WIDE is its accumulator type. */

enum { PARTIAL_SUMS = 64 / sizeof(T) };

static void add_block(size_t count, const void *restrict from, void *restrict to) {
    for (size_t i = 0; i < count; i++) ((T *)to)[i] = ADD(((T *)to)[i], ((const T *)from)[i]);
}

static void add_partial(size_t count, size_t first, const void *restrict from, void *restrict to) {
    const T *x = from;
    T *sums = to;
    size_t i = 0;
    for (; i < count && (first + i) % PARTIAL_SUMS != 0; i++) sums[(first + i) % PARTIAL_SUMS] += x[i];
    for (; i + PARTIAL_SUMS <= count; i += PARTIAL_SUMS)
        for (size_t lane = 0; lane < PARTIAL_SUMS; lane++) sums[lane] += x[i + lane];
    for (size_t lane = 0; i < count; i++, lane++) sums[lane] += x[i];
}

static void add_total(const void *sums, void *to) {
    T total = 0;
    for (size_t lane = 0; lane < PARTIAL_SUMS; lane++) total += ((const T *)sums)[lane];
    *(T *)to += total;
}

INLINE WIDE wide_sum(WIDE total, WIDE x) { return total + x; }
INLINE WIDE wide_product(WIDE total, WIDE x) { return total * x; }

/* NOLINTBEGIN(bugprone-macro-parentheses): TOTAL is a type */
#define REDUCTION(NAME, TOTAL, FOLD)                                                                                                       \
    INLINE void NAME##_into_lanes(size_t count, const T *x, TOTAL *restrict lanes) {                                                       \
        size_t i = 0;                                                                                                                      \
        for (; i + ST_LANES <= count; i += ST_LANES) {                                                                                     \
            KEEP_LOOP for (size_t lane = 0; lane < ST_LANES; lane++) lanes[lane] = FOLD(lanes[lane], (TOTAL)x[i + lane]);                  \
        }                                                                                                                                  \
        for (size_t lane = 0; lane < count % ST_LANES; lane++) lanes[lane] = FOLD(lanes[lane], (TOTAL)x[i + lane]);                        \
    }                                                                                                                                      \
    INLINE TOTAL NAME##_of_lanes(TOTAL *lanes) {                                                                                           \
        KEEP_LOOP for (size_t lane = 0; lane < 8; lane++) lanes[lane] = FOLD(lanes[lane], lanes[lane + 8]);                                \
        KEEP_LOOP for (size_t lane = 0; lane < 4; lane++) lanes[lane] = FOLD(lanes[lane], lanes[lane + 4]);                                \
        return FOLD(FOLD(lanes[0], lanes[2]), FOLD(lanes[1], lanes[3]));                                                                   \
    }                                                                                                                                      \
    static void NAME##_block(size_t count, const void *from, void *lanes) { NAME##_into_lanes(count, from, lanes); }                       \
    static void NAME##_rows(size_t rows, size_t cols, const void *from, const void *start, void *to) {                                     \
        const TOTAL *first = start;                                                                                                        \
        const T *x = from;                                                                                                                 \
        for (size_t row = 0; row < rows; row++, x += cols) {                                                                               \
            TOTAL lanes[ST_LANES];                                                                                                         \
            if (cols < ST_LANES) {                                                                                                         \
                NAME##_into_lanes(cols, x, memcpy(lanes, first, sizeof lanes));                                                            \
            } else { /* without the copy, which SIMD loads would wait for */                                                               \
                KEEP_LOOP for (size_t lane = 0; lane < ST_LANES; lane++) lanes[lane] = FOLD(first[lane], (TOTAL)x[lane]);                  \
                NAME##_into_lanes(cols - ST_LANES, x + ST_LANES, lanes);                                                                   \
            }                                                                                                                              \
            ((TOTAL *)to)[row] = NAME##_of_lanes(lanes);                                                                                   \
        }                                                                                                                                  \
    }                                                                                                                                      \
    static void NAME##_columns(size_t count, const void *restrict from, void *restrict to) {                                               \
        for (size_t i = 0; i < count; i++) ((TOTAL *)to)[i] = FOLD(((TOTAL *)to)[i], (TOTAL)((const T *)from)[i]);                         \
    }
/* NOLINTEND(bugprone-macro-parentheses) */
#define REDUCTION_SLOTS(KIND, NAME)                                                                                                        \
    .reduce_block[KIND] = NAME##_block, .reduce_rows[KIND] = NAME##_rows, .reduce_columns[KIND] = NAME##_columns,

#define KEEP_LOOP
REDUCTION(sum, WIDE, wide_sum)
REDUCTION(product, WIDE, wide_product)
#undef KEEP_LOOP

#if !defined(IS_COMPLEX)
/* GCC vectorizes selects only in a loop that it has not unrolled yet. */
#define KEEP_LOOP _Pragma("GCC unroll 1")
/* Unlike MAXIMUM and MINIMUM, these compile to max and min instructions in scalar code too, instead of unpredictable branches. */
INLINE T larger(T a, T b) { return pick(is_nan(a), a, a > b ? a : b); }
INLINE T smaller(T a, T b) { return pick(is_nan(a), a, a < b ? a : b); }
REDUCTION(largest, T, larger)
REDUCTION(smallest, T, smaller)

INLINE int is_larger(T x, T best) { return (x > best) | (is_nan(x) & !is_nan(best)); }
INLINE int is_smaller(T x, T best) { return (x < best) | (is_nan(x) & !is_nan(best)); }

/* Reduces a row in pieces with SIMD, and then searches only the piece that has the extreme. */
enum { SEARCH_PIECE = 256 };
#define SEARCH(NAME, BEATS)                                                                                                                \
    static void NAME##_in_row(size_t count, const void *from, int64_t position, void *best, int64_t *index) {                              \
        const T *x = from, *found = position == 0 ? x : NULL;                                                                              \
        T extreme = position == 0 ? x[0] : *(T *)best, lanes[ST_LANES];                                                                    \
        for (size_t at = 0; at < count; at += SEARCH_PIECE) {                                                                              \
            for (size_t lane = 0; lane < ST_LANES; lane++) lanes[lane] = extreme;                                                          \
            NAME##_into_lanes(count - at < SEARCH_PIECE ? count - at : SEARCH_PIECE, x + at, lanes);                                       \
            int improves = 0;                                                                                                              \
            KEEP_LOOP for (size_t lane = 0; lane < ST_LANES; lane++) improves |= BEATS(lanes[lane], extreme);                              \
            if (!improves) continue;                                                                                                       \
            extreme = NAME##_of_lanes(lanes);                                                                                              \
            found = x + at;                                                                                                                \
        }                                                                                                                                  \
        if (found == NULL) return;                                                                                                         \
        while (*found != extreme && !is_nan(*found)) found++;                                                                              \
        *(T *)best = extreme;                                                                                                              \
        *index = position + (found - x);                                                                                                   \
    }                                                                                                                                      \
    static void NAME##_in_columns(size_t count, const void *restrict from, int64_t position, void *restrict to, int64_t *restrict index) { \
        const T *x = from;                                                                                                                 \
        T *best = to;                                                                                                                      \
        if (position == 0) {                                                                                                               \
            memcpy(best, x, count * sizeof(T));                                                                                            \
            memset(index, 0, count * sizeof *index);                                                                                       \
        }                                                                                                                                  \
        for (size_t i = 0; i < count; i++) index[i] += (position - index[i]) & -(int64_t)BEATS(x[i], best[i]);                             \
        NAME##_columns(count, x, best);                                                                                                    \
    }
SEARCH(largest, is_larger)
SEARCH(smallest, is_smaller)
#endif

#if defined(IS_F32)
static int has_far_angle(size_t count, const void *from) {
    int found = 0;
    for (size_t i = 0; i < count; i++) found |= is_far_f32(((const float *)from)[i]);
    return found;
}
#endif
