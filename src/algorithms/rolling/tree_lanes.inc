/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * tree_lanes.inc - the merge tree for one lane type. tree_kernels.inc defines NAME, LANE, UNSIGNED_LANE and TYPE.
 *
 * Adjacent windows share their sorting, as in A. Adams, "Fast median filters using separable sorting networks" (2021). A group of G
 * windows has all but G - 1 elements of each in common, so only G of the sorted common elements can have the wanted rank: the candidates
 * C. Each half of the group has H = G / 2 more elements in common, A. With A sorted too, the candidates of that half are
 *
 *     clamp(A[H - 1 - i], C[i], C[H + i])    for i < H
 *
 * They form a bitonic sequence, which log H steps sort. Halving ends with one candidate for each window. For medians of 5, with G = 4:
 *
 *     series    9  4  7  2  8  1  6  5     candidates of all: -inf 2 8 inf
 *     window 0  x  x  x  x  x              windows 0 and 1 add 4 7, and keep 4 7;    window 0 adds 9: clamp(9, 4, 7) = 7
 *     window 1     x  x  x  x  x                                                     window 1 adds 1: clamp(1, 4, 7) = 4
 *     window 2        x  x  x  x  x        windows 2 and 3 add 1 6, and keep 2 6;    window 2 adds 7: 6
 *     window 3           x  x  x  x  x                                               window 3 adds 5: 5
 *
 * Every A is an aligned block of a merge sort of the G elements to the left or to the right of the common ones, so two merge trees serve
 * all levels. The common elements start the next group's left tree. A window costs O(log^2 window) minima and maxima, and no branch.
 */
typedef LANE NAME(lanes) __attribute__((vector_size(VECTOR_BYTES), may_alias));
typedef UNSIGNED_LANE NAME(unsigned_lanes) __attribute__((vector_size(VECTOR_BYTES), may_alias));
#define LANES NAME(lanes)
#define UNSIGNED_LANES NAME(unsigned_lanes)
#define BITS (8 * (int)sizeof(LANE))
#define MAGNITUDE ((LANE)(sign_bit(sizeof(LANE)) - 1))
#define DOUBLE_INFINITY 0x7ff0000000000000          /* the bits of +inf */
#define DOUBLE_NEGATIVE_INFINITY 0xfff0000000000000 /* the bits of -inf */

/* The keys of a block at the lowest level of a tree, which are sorted in registers. tree_kernels.h sizes the trees for this number. */
#define LEAF 8

INLINE vec NAME(extreme_key)(int is_greatest) {
    if (TYPE == ST_F64) return v_splat(8, is_greatest ? DOUBLE_INFINITY : DOUBLE_NEGATIVE_INFINITY);
    return v_splat(sizeof(LANE), sign_bit(sizeof(LANE)) - (uint64_t)is_greatest);
}

/* ---- Networks in registers ---- */

INLINE void NAME(order)(vec *v, int i, int j) {
    const vec low = v_min(TYPE, v[i], v[j]);
#if defined(HAS_MASK_REGISTERS) /* one port has the minima of integers, and a logical instruction takes three operands */
    v[j] = TYPE == ST_F64 ? v_max(TYPE, v[i], v[j]) : v[i] ^ v[j] ^ low;
#else
    v[j] = v_max(TYPE, v[i], v[j]);
#endif
    v[i] = low;
}

/* Sorts a bitonic sequence of up to 16 vectors, which takes up to four levels. */
INLINE void NAME(sort_bitonic)(vec *v, int count) {
    UNROLL for (int level = 3; level >= 0; level--) {
        UNROLL for (int i = 0; i < count; i++) if (1 << level < count && (i >> level & 1) == 0) NAME(order)(v, i, i + (1 << level));
    }
}

/* For 1, 2, 4 or 8 keys. */
INLINE void NAME(sort)(const vec *keys, vec *v, int count) {
    UNROLL for (int i = 0; i < count; i++) v[i] = keys[i];
    UNROLL for (int i = 0; i < ST_SORTING_PAIRS; i++) {
        if (st_needs_sorting_pair(count, i)) NAME(order)(v, st_sorting_pairs[i][0], st_sorting_pairs[i][1]);
    }
}

/* ---- Bitonic sorts in memory ---- */

/*
 * The first log2(radix) steps of sorting n elements into `to`. Narrowing takes 2 * n candidates and the n added elements. It lowers *next,
 * the element that follows the candidates, to the one that follows those that it keeps.
 */
INLINE void NAME(pass)(enum source source, int radix, const vec *a, const vec *b, vec *to, size_t n, vec *next) {
    const size_t step = n / (size_t)radix;
    vec following = source == NARROWED_WITH_NEXT ? *next : v_zero();

    for (size_t first = 0; first < step; first++) {
        vec v[16]; /* for the largest radix */
        UNROLL for (int i = 0; i < radix; i++) {
            const size_t at = first + (size_t)i * step;
            if (source == IN_PLACE)
                v[i] = to[at];
            else if (source == JOINED)
                v[i] = 2 * i < radix ? a[at] : b[n - 1 - at];
            else
                v[i] = v_max(TYPE, a[at], v_min(TYPE, a[n + at], b[n - 1 - at]));
            if (source == NARROWED_WITH_NEXT) following = v_min(TYPE, following, v_max(TYPE, a[n + at], b[n - 1 - at]));
        }

        NAME(sort_bitonic)(v, radix);
        UNROLL for (int i = 0; i < radix; i++) to[first + (size_t)i * step] = v[i];
    }

    if (source == NARROWED_WITH_NEXT) *next = following;
}

NOT_INLINE void NAME(finish_parts)(vec *v, size_t n, size_t parts);

/* n is a power of two from 8 on. The radices leave parts of at least 8. */
INLINE void NAME(sort_from)(enum source source, const vec *a, const vec *b, vec *to, size_t n, vec *next) {
    if (n == 8 && source != JOINED) {
        NAME(pass)(source, 8, a, b, to, 8, next);
    } else if (n == 16 && (VECTOR_BYTES == 64 || source == JOINED)) {
        NAME(pass)(source, 16, a, b, to, 16, next);
    } else if (n == 16) { /* elsewhere that code is large, and short of registers */
        NAME(pass)(source, 2, a, b, to, n, next);
        NAME(finish_parts)(to, 8, 2);
    } else if (n == 32) {
        NAME(pass)(source, 4, a, b, to, n, next);
        NAME(finish_parts)(to, 8, 4);
    } else {
        NAME(pass)(source, 8, a, b, to, n, next);
        NAME(finish_parts)(to, n / 8, 8);
    }
}

NOT_INLINE void NAME(finish_parts)(vec *v, size_t n, size_t parts) {
    for (size_t i = 0; i < parts; i++) NAME(sort_from)(IN_PLACE, NULL, NULL, v + i * n, n, NULL);
}

/* a and b have n / 2 elements each, and at least 8. */
NOT_INLINE void NAME(merge)(const vec *a, const vec *b, vec *to, size_t n) { NAME(sort_from)(JOINED, a, b, to, n, NULL); }

/* ---- From the candidates of a group to those of its windows ---- */

/* Keeps the candidates of the first or second `half` windows in registers, and returns the element that follows them. */
INLINE vec NAME(narrow)(int half, int is_second, const vec *keys, size_t window, const vec *candidates, vec next, vec *kept) {
    vec added[4];
    NAME(sort)(is_second ? keys + window : keys + half - 1, added, half);
    UNROLL for (int i = 0; i < half; i++) {
        kept[i] = v_max(TYPE, candidates[i], v_min(TYPE, candidates[half + i], added[half - 1 - i]));
        next = v_min(TYPE, next, v_max(TYPE, candidates[half + i], added[half - 1 - i]));
    }
    NAME(sort_bitonic)(kept, half);
    return next;
}

/* Finishes the four windows from number `first` of the span on. Without has_above, compilers drop all work for `next`. */
INLINE void NAME(finish_four)(int has_above, size_t window, window_span span, int first, const vec *candidates, vec next) {
    UNROLL for (int pair = 0; pair < 4; pair += 2) {
        vec two[2];
        vec one;
        const vec after_two = NAME(narrow)(2, pair > 0, span.keys + first, window, candidates, next, two);
        UNROLL for (int i = 0; i < 2; i++) {
            const vec after_one = NAME(narrow)(1, i, span.keys + first + pair, window, two, after_two, &one);
            span.below[first + pair + i] = one;
            if (has_above) span.above[first + pair + i] = after_one;
        }
    }
}

INLINE void NAME(finish_eight)(int has_above, size_t window, window_span span, const vec *candidates, vec next) {
    _Pragma("GCC unroll 1") for (int first = 0; first < 8; first += 4) { /* unrolled, this would be a twentieth of the code */
        vec four[4];
        const vec after_four = NAME(narrow)(4, first > 0, span.keys, window, candidates, next, four);
        NAME(finish_four)(has_above, window, span, first, four, after_four);
    }
}

/* Finishes `count` windows, a power of two from 8 on. *next is the element that follows their candidates. */
NOT_INLINE void NAME(descend)(const group_trees *trees, const window_span *span, size_t count, const vec *candidates, const vec *next) {
    if (count == LEAF) {
        if (span->above != NULL)
            NAME(finish_eight)(1, trees->window, *span, candidates, *next);
        else
            NAME(finish_eight)(0, trees->window, *span, candidates, *next);
        return;
    }

    /* Each half of the windows narrows the candidates by its block of the left or the right tree. */
    const size_t half = count / 2;
    const size_t block = st_tree_size(trees->group) - (size_t)__builtin_ctzll(trees->group / half) * (trees->group + 1);
    vec *kept = trees->kept + half;
    for (size_t first = 0; first < count; first += half) {
        const vec *added = (first == 0 ? trees->left + half : trees->right) + block + span->offset;
        window_span part = {span->keys + first, span->offset + first, span->below + first, NULL};
        vec after = *next;

        if (span->above != NULL) {
            part.above = span->above + first;
            NAME(sort_from)(NARROWED_WITH_NEXT, candidates, added, kept, half, &after);
        } else {
            NAME(sort_from)(NARROWED, candidates, added, kept, half, NULL);
        }
        NAME(descend)(trees, &part, half, kept, &after);
    }
}

/* ---- The trees ---- */

/* A merge sort that keeps its levels. No window needs the last blocks of a right tree, nor first blocks longer than `longest_first`. */
NOT_INLINE void NAME(grow)(const vec *keys, size_t group, size_t longest_first, int is_right, vec *tree) {
    for (size_t at = longest_first >= LEAF ? 0 : LEAF; at < group - (is_right ? LEAF : 0); at += LEAF) {
        vec v[LEAF];
        NAME(sort)(keys + at, v, LEAF);
        UNROLL for (int i = 0; i < LEAF; i++) tree[at + (size_t)i] = v[i];
    }

    for (size_t n = 2 * LEAF; n < group; n *= 2, tree += group + 1)
        for (size_t at = longest_first >= n ? 0 : n; at < group - (is_right ? n : 0); at += n)
            NAME(merge)(tree + at, tree + at + n / 2, tree + group + 1 + at, n);
}

/* Sorts fewer than `size` keys, and fills up with the greatest key. */
INLINE void NAME(sort_few)(int size, const vec *keys, size_t count, vec *to) {
    vec v[LEAF];
    UNROLL for (int i = 0; i < size; i++) v[i] = (size_t)i < count && i + 1 < size ? keys[i] : NAME(extreme_key)(1);
    NAME(sort)(v, v, size);
    UNROLL for (int i = 0; i < size; i++) to[i] = v[i];
}

/* The common elements are one block of the next left tree for each bit of their count. These are merged from the shortest on. */
INLINE void NAME(sort_common)(const group_trees *trees, const vec *keys) {
    const size_t count = trees->window + 1 - trees->group;
    size_t rest = count / LEAF * LEAF;
    if (count > rest) NAME(sort_few)(LEAF, keys + rest, count - rest, rest == 0 ? trees->common : trees->partial + (rest & -rest));

    while (rest > 0) {
        const size_t n = rest & -rest;
        rest -= n;
        const vec *block = trees->next_left + (size_t)__builtin_ctzll(n / LEAF) * (trees->group + 1) + rest;
        vec *to = rest == 0 ? trees->common : trees->partial + (rest & -rest);
        /* The shortest block has nothing to be merged with yet. */
        if ((count & (n - 1)) == 0)
            memcpy(to, block, n * sizeof *to);
        else
            NAME(merge)(block, trees->partial + n, to, 2 * n);
    }
}

/* Divides tile->trees among the arrays of group_trees, and pads the common elements with least and greatest keys. */
INLINE group_trees NAME(empty_trees)(const st_tree_tile *tile) {
    const size_t group = tile->group;
    const size_t size = st_tree_size(group);
    vec *const memory = tile->trees;
    vec *const padded = memory + 3 * size + group;
    for (size_t i = 0; i < 4 * group + LEAF; i++) padded[i] = NAME(extreme_key)(i >= group);
    return (group_trees){.window = tile->window,
                         .group = group,
                         .left = memory,
                         .next_left = memory + size,
                         .right = memory + 2 * size,
                         .kept = memory + 3 * size,
                         .common = padded + group,
                         .partial = padded + 3 * group + LEAF};
}

/* Groups of four need no tree, and so few instructions that a call would double their time. */
INLINE void NAME(rank_fours)(int has_above, const st_tree_tile *tile, vec *common, size_t rank, vec *below, vec *above) {
    const vec *const keys = tile->elements;
    const vec *const candidates = common + rank - 3;
    const size_t window = tile->window;
    const size_t count = tile->count;
    for (size_t at = 0; at < count; at += 4) {
        NAME(sort_few)(4, keys + at + 3, window - 3, common);
        NAME(finish_four)(has_above, window, (window_span){keys + at, 0, below + at, above + at}, 0, candidates, candidates[4]);
    }
}

/* Writes the keys of some ranks of every window to tile->ranked. */
NOT_INLINE void NAME(rank_windows)(const st_tree_tile *tile, st_rank_range ranks) {
    const size_t group = tile->group;
    const size_t window = tile->window;
    const vec *keys = tile->elements;
    group_trees trees = NAME(empty_trees)(tile);
    ST_INVARIANT(ranks.first + ranks.count <= window && ranks.count <= ST_MAX_TREE_RANKS);

    if (group == 4) {
        size_t i = 0;
        for (; i + 1 < ranks.count; i += 2) NAME(rank_fours)(1, tile, trees.common, ranks.first + i, tile->ranked[i], tile->ranked[i + 1]);
        if (i < ranks.count) NAME(rank_fours)(0, tile, trees.common, ranks.first + i, tile->ranked[i], tile->ranked[i]);
        return;
    }

    /* A group of LEAF windows needs no trees either: descend finishes it in registers. */
    if (group > LEAF) NAME(grow)(keys - 1, group, 0, 0, trees.next_left);
    for (size_t at = 0; at < tile->count; at += group, keys += group) {
        if (group > LEAF) {
            vec *const spent = trees.left;
            trees.left = trees.next_left;
            trees.next_left = spent;
            NAME(grow)(keys + group - 1, group, window + 1 - group, 0, trees.next_left);
            NAME(grow)(keys + window, group, group, 1, trees.right);
        }

        NAME(sort_common)(&trees, keys + group - 1);
        /* One descent finds two consecutive ranks. */
        for (size_t i = 0; i < ranks.count; i += 2) {
            const vec *candidates = trees.common + ranks.first + i + 1 - group;
            const window_span all = {keys, 0, (vec *)tile->ranked[i] + at, i + 1 < ranks.count ? (vec *)tile->ranked[i + 1] + at : NULL};
            NAME(descend)(&trees, &all, group, candidates, candidates + group);
        }
    }
}

/* ---- Keys ---- */

typedef struct NAME(code) {
    LANES fold, flip; /* a negative float has its magnitude inverted, and an unsigned integer its top bit */
    LANE infinity;    /* greater magnitudes are NaN */
} NAME(code);

INLINE NAME(code) NAME(code_of)(const st_tree_tile *tile) {
    const int is_float = TYPE != ST_I64 && tile->infinity != 0;
    return (NAME(code)){(LANES)v_splat(sizeof(LANE), is_float ? (uint64_t)MAGNITUDE : 0), (LANES)v_splat(sizeof(LANE), tile->flip),
                        is_float ? (LANE)tile->infinity : MAGNITUDE};
}

/* Turns elements into keys, and keys into elements. */
INLINE LANES NAME(recode)(NAME(code) code, LANES v) {
    if (TYPE == ST_F64) return v;
    if (TYPE == ST_I64) return v ^ code.flip;
    return v ^ (v >> (BITS - 1) & code.fold) ^ code.flip;
}

INLINE LANES NAME(pick)(LANES mask, LANES if_set, LANES if_clear) { return (mask & if_set) | (~mask & if_clear); }

/* A mask. A shift is cheaper than a comparison where that would go through a mask register. */
INLINE LANES NAME(is_negative)(LANES v) { return v >> (BITS - 1); }

/* Returns whether any element is NaN. */
INLINE int NAME(make_keys)(const st_tree_tile *tile, int *has_negative_zero) {
    const NAME(code) code = NAME(code_of)(tile);
    const size_t positions = tile->count + tile->window - 1;
    LANES *const elements = tile->elements;
    LANES is_nan = {0};
    LANES is_negative_zero = {0};

    for (size_t i = 0; i < positions; i++) {
        const LANES v = elements[i];
        is_nan |= code.infinity - (v & MAGNITUDE); /* in the top bit */
        is_negative_zero |= v == (LANE)~MAGNITUDE;
        if (TYPE != ST_F64) elements[i] = NAME(recode)(code, v);
    }

    *has_negative_zero = tile->infinity != 0 && v_any((vec)is_negative_zero);
    return v_any((vec)(is_nan < 0));
}

/* ---- Missing elements ---- */

/*
 * Replaces the quantile's share of the missing elements, evenly spread, by the least key, and the others by the greatest. That keeps the
 * quantile within a rank or two of its place in a full window. Counts the missing and the least ones before each position.
 */
NOT_INLINE void NAME(replace_missing)(const st_tree_tile *tile, LANE low_share) {
    const NAME(code) code = NAME(code_of)(tile);
    const int64_t positions = (int64_t)(tile->count + tile->window - 1);
    const LANES least = (LANES)NAME(extreme_key)(0);
    const LANES greatest = (LANES)NAME(extreme_key)(1);
    LANES *const keys = tile->elements;
    LANES *const missing = tile->missing;
    LANES *const lows = tile->lows;

    /* Each lane's positions [start, end) are inside the row. */
    LANE starts[VECTOR_BYTES / sizeof(LANE)];
    LANE ends[VECTOR_BYTES / sizeof(LANE)];
    for (size_t i = 0; i < VECTOR_BYTES / sizeof(LANE); i++) {
        const int64_t column = tile->origin + (int64_t)i * tile->lane_step;
        starts[i] = (LANE)(tile->is_truncated && column < 0 ? -column : 0);
        ends[i] = (LANE)(tile->is_truncated && column + positions > tile->cols ? tile->cols - column : positions);
    }
    const LANES start = (LANES)v_load(starts);
    const LANES end = (LANES)v_load(ends);

    const int is_truncated = tile->is_truncated;
    LANES all = {0};
    LANES low = {0};
    LANES debt = {0};
    missing[0] = lows[0] = all;

    for (int64_t i = 0; i < positions; i++) {
        LANES margin = code.infinity - (NAME(recode)(code, keys[i]) & MAGNITUDE);
        if (is_truncated) margin |= ((LANE)i - start) | (end - (LANE)(i + 1));
        const LANES is_missing = NAME(is_negative)(margin);

        /* As in Bresenham's algorithm, a missing element becomes the least key whenever the accumulated share wraps around. */
        debt -= is_missing & low_share;
        const LANES is_low = NAME(is_negative)(debt);
        debt &= (1 << ST_SHARE_BITS) - 1;

        keys[i] = NAME(pick)(is_missing, NAME(pick)(is_low, least, greatest), keys[i]);
        missing[i + 1] = all -= is_missing;
        lows[i + 1] = low -= is_low;
    }
}

/* Turns each window's count of missing elements into its place, and writes its weight if the quantile has weights. */
INLINE void NAME(find_places)(const st_tree_tile *tile, const st_tree_quantile *quantile) {
    const size_t count = tile->count;
    const size_t window = tile->window;
    const size_t windows = count * (VECTOR_BYTES / sizeof(LANE));
    const int16_t *const table = quantile->places;
    const double *const weights = quantile->weights;
    double *const found_weights = tile->weights;
    LANES *const places = tile->missing;
    LANE *const each = tile->missing;
    for (size_t i = 0; i < count; i++) places[i] = places[i + window] - places[i];

    for (size_t i = 0; weights != NULL && i < windows; i++) {
        KEEP_SCALAR;
        found_weights[i] = weights[each[i]];
    }

    /* For a central quantile, such as the median, the places follow from the counts without a table. */
    if (quantile->is_central) {
        const LANE full = table[0];
        const LANE max_missing = (LANE)quantile->max_missing;
        for (size_t i = 0; i < count; i++) places[i] = full - places[i] + (NAME(is_negative)(max_missing - places[i]) & ST_NO_PLACE);
        return;
    }

    _Pragma("GCC unroll 4") for (size_t i = 0; i < windows; i++) {
        KEEP_SCALAR;
        each[i] = table[each[i]];
    }
}

/* Leaves the elements around each window's quantile in the first two arrays of tile->ranked. */
NOT_INLINE void NAME(pick_ranks)(const st_tree_tile *tile, const st_tree_quantile *quantile) {
    const NAME(code) code = NAME(code_of)(tile);
    const size_t count = tile->count;
    const size_t window = tile->window;
    const size_t ranks = quantile->padded.count;
    const LANES *const lows = tile->lows;
    const LANES *const places = tile->missing;
    const LANES nan = (LANES)v_splat(sizeof(LANE), tile->infinity | tile->infinity >> 1);
    LANES *ranked[ST_MAX_TREE_RANKS];
    for (size_t i = 0; i < ST_MAX_TREE_RANKS; i++) ranked[i] = tile->ranked[i];

    NAME(find_places)(tile, quantile);
    for (size_t i = 0; i < count; i++) {
        const LANES low = lows[i + window] - lows[i];
        LANES place = places[i] + low + low;
        LANES below = NAME(pick)(NAME(is_negative)(place), nan, ranked[0][i]);
        LANES above = below;
        for (size_t rank = 1; rank < ranks; rank++, place -= 2) {
            above = NAME(pick)(NAME(is_negative)(place - 1), above, ranked[rank][i]);
            below = NAME(pick)(NAME(is_negative)(place - 2), below, ranked[rank][i]);
        }
        ranked[0][i] = NAME(recode)(code, below);
        ranked[1][i] = NAME(recode)(code, above);
    }
}

/* ---- Zeros ---- */

/*
 * Zeros of both signs tie, and keep their order, which a network does not. So a shift register records the sign of each zero that enters.
 * If k elements of a window are at most zero, a zero of rank r is the one that entered k - 1 - r zeros ago.
 */
NOT_INLINE void NAME(restore_zeros)(const st_tree_tile *tile, size_t rank, LANES *found) {
    const NAME(code) code = NAME(code_of)(tile);
    const size_t count = tile->count;
    const size_t window = tile->window;
    const size_t words = (window - rank - 1) / BITS + 1;
    const LANES *const keys = tile->elements;

    /* Most tiles have no zero among their results. */
    LANES has_zero = {0};
    LANES age = (LANES){0} - (LANE)(rank + 1);
    for (size_t i = 0; i < count; i++) has_zero |= (NAME(recode)(code, found[i]) & MAGNITUDE) == 0;
    if (!v_any((vec)has_zero)) return;

    UNSIGNED_LANES newest = {0};
    UNSIGNED_LANES *const signs = memset(tile->trees, 0, words * sizeof newest); /* word 0 is `newest` */
    for (size_t i = 0; i < count + window - 1; i++) {
        const LANES element = NAME(recode)(code, keys[i]);
        const LANES is_zero = (element & MAGNITUDE) == 0;
        UNSIGNED_LANES carry = newest >> (BITS - 1);
        newest += (UNSIGNED_LANES)is_zero & (newest + ((UNSIGNED_LANES)element >> (BITS - 1)));
        for (size_t word = 1; word < words; word++) {
            const UNSIGNED_LANES old = signs[word];
            signs[word] = old + ((UNSIGNED_LANES)is_zero & (old + carry));
            carry = old >> (BITS - 1);
        }
        age -= keys[i] <= 0; /* as integers, the keys of both zeros and of all negative numbers */
        if (i + 1 < window) continue;
        const size_t oldest = i + 1 - window;

        /* A window is complete. If its result is a zero, take the sign from bit `age` of the register. */
        LANES bits = (LANES)newest;
        for (size_t word = 1; word < words; word++) bits = NAME(pick)(age >= (LANE)(word * BITS), (LANES)signs[word], bits);
        const LANES zero = (LANES)((UNSIGNED_LANES)bits >> (UNSIGNED_LANES)(age & (BITS - 1)) << (BITS - 1));
        found[oldest] = NAME(pick)((NAME(recode)(code, found[oldest]) & MAGNITUDE) == 0, NAME(recode)(code, zero), found[oldest]);
        age += keys[oldest] <= 0;
    }
}

/* ---- The kernel ---- */

static int NAME(select_quantile)(const st_tree_tile *tile, const st_tree_quantile *quantile) {
    ST_INVARIANT(tile->window >= ST_MIN_TREE_WINDOW && tile->window <= ST_MAX_TREE_WINDOW && tile->count + tile->window < INT16_MAX / 2);
    int has_negative_zero;
    const int has_missing = NAME(make_keys)(tile, &has_negative_zero) | tile->is_truncated;
    const st_rank_range ranks = has_missing ? quantile->padded : quantile->full;

    if (has_missing) NAME(replace_missing)(tile, (LANE)quantile->low_share);
    NAME(rank_windows)(tile, ranks);

    for (size_t i = 0; TYPE != ST_I64 && has_negative_zero && i < ranks.count; i++)
        NAME(restore_zeros)(tile, ranks.first + i, tile->ranked[i]);

    /* Turn the keys of the results back into elements, unless they are the same. */
    if (has_missing) {
        NAME(pick_ranks)(tile, quantile);
    } else if (TYPE != ST_F64 && (tile->infinity | tile->flip) != 0) {
        const NAME(code) code = NAME(code_of)(tile);
        const size_t count = tile->count;
        for (size_t rank = 0; rank < ranks.count; rank++) {
            LANES *const found = tile->ranked[rank];
            for (size_t i = 0; i < count; i++) found[i] = NAME(recode)(code, found[i]);
        }
    }
    return has_missing;
}

#undef LEAF
#undef DOUBLE_NEGATIVE_INFINITY
#undef DOUBLE_INFINITY
#undef MAGNITUDE
#undef BITS
#undef UNSIGNED_LANES
#undef LANES
#undef TYPE
#undef UNSIGNED_LANE
#undef LANE
#undef NAME
