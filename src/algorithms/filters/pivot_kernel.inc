/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * pivot_kernel.inc - moves a whole line of windows over a tile of ranks, after B. Weiss, "Fast isotropic median filtering" (2025).
 *
 * A window is only a pivot, which is a multiple of 64, and its excess: the wanted rank in the window, less the members below the pivot. To
 * move the line, each element of the window's edge is compared with the pivots, one window in each lane. A window then tests the block of
 * 64 ranks next to its pivot for membership, by their coordinates. That mostly finds the result; if not, the pivot moves on by a block.
 *
 *     pivot 128, excess -2     ranks 64 to 127 have the members 70, 93 and 120     the result is 93, the second below the pivot
 *
 * Equal keys are ranked by position. Where a result changes between two frequent values, as in a mask, the pivot must therefore cross all
 * their ranks in other lines of the tile. Long searches skip such blocks by their first and last positions.
 */
#include "base/bit_select.h"
#include "base/invariant.h"
#include "cpu/vector/lanes.h"

/* Ranks and pivots are stored less RANK_BIAS, to be compared as signed numbers. */
enum { RANK_BIAS = 1 << 15, RANK_LANES = VECTOR_BYTES / 2, BLOCK = 64, MAX_BLOCKS = 1024, MAX_LINE = ST_PIVOT_SIDE + 1 };

/* A search skips blocks after every so many rounds. */
enum { SKIPPING_ROUND = 3 };

/* The membership tests. Boxes have coordinates of one byte with the sign bit flipped, and round windows of two bytes. */
enum { RECTANGLE, CUBOID, DISK, BALL };

INLINE size_t axes_of(int shape) { return shape == CUBOID || shape == BALL ? 3 : 2; }
INLINE size_t coordinate_size(int shape) { return shape >= DISK ? 2 : 1; }

typedef struct pivot_line {
    int16_t pivots[MAX_LINE], excesses[MAX_LINE];  /* by the window's x */
    int16_t nans[MAX_LINE], targets[MAX_LINE];     /* only for a tile with NaN: how many a window has, and its wanted rank */
    int16_t firsts[MAX_BLOCKS], lasts[MAX_BLOCKS]; /* by block: its least and greatest position, less RANK_BIAS */
    uint64_t is_near[MAX_BLOCKS / 64];             /* a bit for each block whose positions reach those of the line */
} pivot_line;

/* ---- Coordinates ---- */

/* A block has the x of its ranks, then their y, then their z. */
INLINE void list_coordinates_as(int shape, const st_pivot_tile *tile) {
    const int32_t pitch = (int32_t)tile->pitch, lines = (int32_t)tile->lines;
    const float per_pitch = 1 / (float)pitch, per_plane = 1 / (float)(pitch * lines);
    const size_t size = coordinate_size(shape), block_bytes = axes_of(shape) * BLOCK * size, keys = tile->keys;
    char *block = tile->coordinates;
    for (size_t first = 0; first < keys; first += BLOCK, block += block_bytes) {
        const int32_t *restrict positions = (const int32_t *)tile->order + first;
        uint8_t *restrict narrow = (uint8_t *)block;
        int16_t *restrict wide = (void *)block;
#pragma GCC unroll 1
        for (size_t i = 0; i < BLOCK; i++) {
            const float middle = (float)positions[i] + 0.5F; /* so far from an integer quotient that rounding cannot cross one */
            const int32_t line = (int32_t)(middle * per_pitch), z = axes_of(shape) == 3 ? (int32_t)(middle * per_plane) : 0;
            const int32_t coordinates[3] = {positions[i] - line * pitch, line - z * lines, z};
            UNROLL for (size_t axis = 0; axis < axes_of(shape); axis++) {
                if (size == 1) narrow[axis * BLOCK + i] = (uint8_t)(coordinates[axis] ^ 0x80);
                if (size == 2) wide[axis * BLOCK + i] = (int16_t)coordinates[axis];
            }
        }
    }
    /* The rest of the last block is at the tile's corner, which no round window has. For boxes it moves beyond the last column. */
    if (size == 1 && keys % BLOCK != 0) memset(block - block_bytes + keys % BLOCK, ST_PIVOT_SIDE ^ 0x80, BLOCK - keys % BLOCK);
}

/* What is the same for all windows of a line. */
typedef struct member_test {
    vec origins[3]; /* a box's first element or a round window's center; along x, of the first window */
    vec limits[3];  /* the sizes, or the squared radius + 1, with the sign bit flipped */
} member_test;

INLINE member_test member_test_of(int shape, const st_pivot_tile *tile, size_t y, size_t z) {
    const size_t size = coordinate_size(shape), corner[3] = {0, y, z};
    member_test test;
    UNROLL for (size_t axis = 0; axis < 3; axis++) {
        test.origins[axis] = v_splat(size, corner[axis] + (shape >= DISK ? tile->sizes[axis] / 2 : 0));
        test.limits[axis] = v_splat(size, (shape >= DISK ? tile->squared_radius + 1 : tile->sizes[axis]) ^ sign_bit(size));
    }
    return test;
}

INLINE vmask both_bytes(vmask a, vmask b) {
#if defined(HAS_MASK_REGISTERS)
    return (vmask){.of_bytes = _kand_mask64(a.of_bytes, b.of_bytes)};
#else
    return a & b;
#endif
}

/* A bit for each rank of a block that window x has. A coordinate before a box wraps around to one beyond it. */
INLINE uint64_t members_of(int shape, const member_test *test, const char *block, size_t x) {
    const size_t size = coordinate_size(shape);
    const vec first_origin = shape >= DISK ? v_sub(2, test->origins[0], v_splat(2, -x)) : v_splat(1, x);
    vmask is_member[2 * BLOCK / VECTOR_BYTES];
    UNROLL for (size_t i = 0; i < size * BLOCK / VECTOR_BYTES; i++) {
        vec_u16 squares = (vec_u16)v_splat(2, sign_bit(2));
        UNROLL for (size_t axis = 0; axis < axes_of(shape); axis++) {
            const vec coordinates = v_load(block + axis * BLOCK * size + i * VECTOR_BYTES);
            const vec offsets = v_sub(size, coordinates, axis == 0 ? first_origin : test->origins[axis]);
            const vmask is_inside = m_less(ST_I8, offsets, test->limits[axis]);
            is_member[i] = axis == 0 ? is_inside : both_bytes(is_member[i], is_inside);
            squares += (vec_u16)offsets * (vec_u16)offsets;
        }
        if (shape >= DISK) is_member[i] = m_less(ST_I16, (vec)squares, test->limits[0]);
    }
    return m_bits_of_64(size, is_member);
}

/* ---- Searching ---- */

static void bound_blocks(const st_pivot_tile *tile, pivot_line *line) {
    for (size_t block = 0; block * BLOCK < tile->keys; block++) {
        const uint32_t *positions = tile->order + block * BLOCK;
        vec least = v_load(positions), greatest = least;
        UNROLL for (size_t i = LANES; i < BLOCK; i += LANES) {
            least = v_min(ST_I32, least, v_load(positions + i));
            greatest = v_max(ST_I32, greatest, v_load(positions + i));
        }
        line->firsts[block] = (int16_t)((int32_t)v_least(ST_I32, least) - RANK_BIAS);
        line->lasts[block] = (int16_t)(~(int32_t)v_least(ST_I32, ~greatest) - RANK_BIAS);
    }
}

/* For the line whose first window has this position. */
NOT_INLINE void mark_near_blocks(const st_pivot_tile *tile, pivot_line *line, size_t position) {
    const size_t end = position + ((tile->sizes[2] - 1) * tile->lines + tile->sizes[1]) * tile->pitch;
    const vec first = v_splat(2, position - RANK_BIAS), last = v_splat(2, end - 1 - RANK_BIAS);
    for (size_t word = 0; word * 64 * BLOCK < tile->keys; word++) {
        vmask is_before[64 / RANK_LANES], is_after[64 / RANK_LANES];
        UNROLL for (size_t i = 0; i < 64 / RANK_LANES; i++) {
            is_before[i] = m_less(ST_I16, v_load(line->lasts + 64 * word + i * RANK_LANES), first);
            is_after[i] = m_less(ST_I16, last, v_load(line->firsts + 64 * word + i * RANK_LANES));
        }
        line->is_near[word] = ~(m_bits_of_64(2, is_before) | m_bits_of_64(2, is_after));
    }
}

/* Moves the pivots of open windows toward their results, up to a block that is near. The result's own block is. */
NOT_INLINE void skip_blocks(pivot_line *line, const uint16_t *open, size_t count) {
    for (size_t i = 0; i < count; i++) {
        const size_t x = open[i], is_below = line->excesses[x] < 0;
        size_t block = (size_t)(line->pivots[x] + RANK_BIAS) / BLOCK - is_below;
        if (line->is_near[block / 64] >> block % 64 & 1) continue;
        size_t word = block / 64;
        uint64_t ahead = line->is_near[word] & (is_below ? ~(UINT64_MAX << block % 64) : UINT64_MAX << block % 64);
        while (ahead == 0) ahead = line->is_near[is_below ? --word : ++word];
        block = 64 * word + (size_t)(is_below ? 64 - __builtin_clzll(ahead) : __builtin_ctzll(ahead));
        line->pivots[x] = (int16_t)((int32_t)(block * BLOCK) - RANK_BIAS);
    }
}

/* Tests one block, and leaves the pivot at the end of it that is nearer to the result. Returns whether the result is in another block. */
INLINE size_t try_block(int shape, const member_test *test, const char *coordinates, pivot_line *line, size_t x, uint32_t *found) {
    const int32_t excess = line->excesses[x], if_below = -(excess < 0), start = line->pivots[x] + (if_below & -BLOCK);
    const size_t first = (size_t)(start + RANK_BIAS);
    const uint64_t members = members_of(shape, test, coordinates + first * axes_of(shape) * coordinate_size(shape), x);
    const int32_t count = (int32_t)count_bits(members), place = excess + (if_below & count), if_upper = -(2 * place >= count);
    const size_t misses = (uint32_t)place >= (uint32_t)count;
#if defined(__BMI2__) /* unlike select_bit, this is defined for a miss */
    found[x] = (uint32_t)(first + _tzcnt_u64(_pdep_u64((uint64_t)1 << (place & 63), members)));
#else
    found[x] = (uint32_t)(first + select_bit(members | misses, (size_t)place & (misses - 1)));
#endif
    line->pivots[x] = (int16_t)(start + (if_upper & BLOCK));
    line->excesses[x] = (int16_t)(place - (if_upper & count));
    return misses;
}

/* Each round tries one block of every window that is still open, so no branch depends on the data. Returns how many were tried. */
INLINE size_t search_as(int shape, const st_pivot_tile *tile, pivot_line *line, size_t y, size_t z, size_t first, size_t end) {
    const member_test test = member_test_of(shape, tile, y, z);
    const char *coordinates = tile->coordinates;
    const size_t position = (z * tile->lines + y) * tile->pitch;
    uint32_t *found = tile->found + position;
    uint16_t open[MAX_LINE];
    size_t count = 0, tried = end - first;
    for (size_t x = first; x < end; x++) {
        open[count] = (uint16_t)x;
        count += try_block(shape, &test, coordinates, line, x, found);
    }
    for (size_t round = 1; count > 0; round++) {
        const size_t windows = count;
        if (round == SKIPPING_ROUND) mark_near_blocks(tile, line, position);
        if (round % SKIPPING_ROUND == 0) skip_blocks(line, open, windows);
        tried += windows;
        count = 0;
        for (size_t i = 0; i < windows; i++) {
            const size_t x = open[i];
            open[count] = (uint16_t)x;
            count += try_block(shape, &test, coordinates, line, x, found);
        }
    }
    return tried;
}

static int shape_of(const st_pivot_tile *tile) { return (tile->squared_radius > 0 ? DISK : RECTANGLE) + (tile->sizes[2] > 1); }

NOT_INLINE size_t search(const st_pivot_tile *tile, pivot_line *line, size_t y, size_t z, size_t first, size_t end) {
    switch (shape_of(tile)) {
        case RECTANGLE: return search_as(RECTANGLE, tile, line, y, z, first, end);
        case CUBOID: return search_as(CUBOID, tile, line, y, z, first, end);
        case DISK: return search_as(DISK, tile, line, y, z, first, end);
        default: return search_as(BALL, tile, line, y, z, first, end);
    }
}

/* ---- Moving ---- */

/* For each of `vectors` vectors of windows, adds the ranks below its pivots that leave, and subtracts those that enter. */
INLINE void count_edge(size_t vectors, const int16_t *ranks, const st_window_edge *edge, const int16_t *pivots, int16_t *excesses) {
    vec limits[2], left[2], entered[2];
    UNROLL for (size_t k = 0; k < vectors; k++) {
        limits[k] = v_load(pivots + k * RANK_LANES);
        left[k] = v_load(excesses + k * RANK_LANES);
        entered[k] = v_zero();
    }
    for (size_t i = 0; i < edge->count; i++) {
        const int16_t *leaving = ranks + edge->leaving[i], *entering = ranks + edge->entering[i];
        UNROLL for (size_t k = 0; k < vectors; k++) {
            left[k] = m_count(2, left[k], m_less(ST_I16, v_load(leaving + k * RANK_LANES), limits[k]));
            entered[k] = m_count(2, entered[k], m_less(ST_I16, v_load(entering + k * RANK_LANES), limits[k]));
        }
    }
    UNROLL for (size_t k = 0; k < vectors; k++) v_store(excesses + k * RANK_LANES, v_sub(2, left[k], entered[k]));
}

NOT_INLINE void move_line(const int16_t *ranks, const st_window_edge *edge, size_t windows, const int16_t *pivots, int16_t *excesses) {
    size_t x = 0;
    for (; x + RANK_LANES < windows; x += 2 * (size_t)RANK_LANES) count_edge(2, ranks + x, edge, pivots + x, excesses + x);
    if (x < windows) count_edge(1, ranks + x, edge, pivots + x, excesses + x);
}

/* Omitted NaNs change the wanted rank. A window that gives NaN may have any. */
NOT_INLINE void retarget(const st_pivot_tile *tile, pivot_line *line, size_t first, size_t end) {
    const int32_t count = (int32_t)tile->count;
    const double q = tile->q;
    if (!tile->omits_nan) return;
    for (size_t x = first; x < end; x++) {
        const int32_t numbers = count - line->nans[x], rank = (int32_t)(numbers * q); /* st_filter_rank, in lanes of 4 bytes */
        const int32_t target = rank - (rank == numbers && rank > 0);
        line->excesses[x] = (int16_t)(line->excesses[x] + target - line->targets[x]);
        line->targets[x] = (int16_t)target;
    }
}

/* Each window of the first line starts from its neighbor. Returns how many blocks were tried. */
static size_t begin_line(const st_pivot_tile *tile, pivot_line *line) {
    const int32_t first_nan = (int32_t)tile->numbers - RANK_BIAS;
    const st_window_edge *edge = &tile->edges[0];
    int32_t target = (int32_t)st_filter_rank(tile->count, tile->q), excess = target, nans = 0;
    int32_t pivot = (int32_t)((size_t)((double)tile->numbers * tile->q) / BLOCK * BLOCK) - RANK_BIAS;
    size_t tried = 0;
    for (size_t i = 0; i < tile->count; i++) {
        excess -= tile->ranks[tile->offsets[i]] < pivot;
        nans += tile->ranks[tile->offsets[i]] >= first_nan;
    }
    for (size_t x = 0; x < tile->extents[0]; x++) {
        for (size_t i = 0; i < edge->count && x > 0; i++) {
            const int32_t leaving = tile->ranks[x - 1 + edge->leaving[i]], entering = tile->ranks[x - 1 + edge->entering[i]];
            excess += (leaving < pivot) - (entering < pivot);
            nans += (leaving < first_nan) - (entering < first_nan);
        }
        line->pivots[x] = (int16_t)pivot;
        line->excesses[x] = (int16_t)excess;
        line->nans[x] = (int16_t)nans;
        line->targets[x] = (int16_t)target;
        if (tile->numbers < tile->keys) retarget(tile, line, x, x + 1);
        tried += search(tile, line, 0, 0, x, x + 1);
        pivot = line->pivots[x];
        excess = line->excesses[x];
        target = line->targets[x];
    }
    return tried;
}

static void prepare_tile(const st_pivot_tile *tile) {
    const size_t keys = tile->keys;
    const uint32_t *order = tile->order;
    int16_t *ranks = tile->ranks;
    ST_INVARIANT(keys <= ST_PIVOT_KEYS && tile->pitch <= ST_PIVOT_SIDE && tile->lines <= ST_PIVOT_SIDE && tile->count <= INT16_MAX);
    memset(tile->order + keys, 0, ST_PIVOT_PADDING * sizeof *order);
    memset(ranks + keys, 0, VECTOR_BYTES);
    for (size_t i = 0; i < keys; i++) {
        ranks[order[i]] = (int16_t)((int32_t)i - RANK_BIAS);
        KEEP_SCALAR;
    }
    switch (shape_of(tile)) {
        case RECTANGLE: list_coordinates_as(RECTANGLE, tile); break;
        case CUBOID: list_coordinates_as(CUBOID, tile); break;
        case DISK: list_coordinates_as(DISK, tile); break;
        default: list_coordinates_as(BALL, tile); break;
    }
}

/* The line goes down the first plane, up the second, and so on. */
static int slide_pivots(const st_pivot_tile *tile) {
    const size_t windows = tile->extents[0];
    const int has_nan = tile->numbers < tile->keys;
    const st_window_edge upward = {.leaving = tile->edges[1].entering, .entering = tile->edges[1].leaving, .count = tile->edges[1].count};
    pivot_line line = {.pivots = {0}};
    int16_t first_nan[MAX_LINE]; /* as pivots, these count the NaNs */
    for (size_t x = 0; x < MAX_LINE; x++) first_nan[x] = (int16_t)((int32_t)tile->numbers - RANK_BIAS);
    prepare_tile(tile);
    bound_blocks(tile, &line);
    /* The first lines may take longer than the others, but not as long as an eighth of the tile. */
    size_t allowed = tile->max_tries * windows * (tile->extents[1] * tile->extents[2] / 8 + 1) + tile->keys / BLOCK;
    size_t tried = begin_line(tile, &line);
    for (size_t y = 0, z = 0; tried <= allowed; allowed += tile->max_tries * windows) {
        uint32_t *found = tile->found + (z * tile->lines + y) * tile->pitch;
        if (has_nan && !tile->omits_nan) {
            const uint32_t nan_rank = (uint32_t)tile->numbers;
            for (size_t x = 0; x < windows; x++) found[x] = line.nans[x] > 0 ? nan_rank : found[x];
        }
        const int goes_up = z % 2 == 1, leaves_plane = y == (goes_up ? 0 : tile->extents[1] - 1);
        if (leaves_plane && z + 1 == tile->extents[2]) return 1;
        /* The offsets of an edge are from the earlier of the two positions. */
        const st_window_edge *edge = &tile->edges[leaves_plane ? 2 : 1];
        if (goes_up && !leaves_plane) {
            edge = &upward;
            y--;
        }
        const int16_t *ranks = tile->ranks + (z * tile->lines + y) * tile->pitch;
        z += (size_t)leaves_plane;
        y += !goes_up && !leaves_plane;
        move_line(ranks, edge, windows, line.pivots, line.excesses);
        if (has_nan) {
            move_line(ranks, edge, windows, first_nan, line.nans);
            retarget(tile, &line, 0, windows);
        }
        tried += search(tile, &line, y, z, 0, windows);
    }
    return 0;
}
