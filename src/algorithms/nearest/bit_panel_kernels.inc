/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * bit_panel_kernels.inc - bit_panel_kernels.h over the operations of vector.h. KERNEL is the kernel's name. The includer also defines
 * look_up(table, nibbles), which replaces each byte of a vector by that entry of a table of 16 bytes, and KEEP_ORDER(sum), which may
 * keep the compiler from reordering the additions.
 */
#include "base/min_max.h"
#include "nearest/bit_panel_kernels.h"

enum {
    VECTORS = 2, /* that one byte of a panel's rows fills */
    PANEL_ROWS = VECTORS * VECTOR_BYTES,
    RUN_BYTES = UINT8_MAX / 8 /* the distance of so many bytes fits a byte lane */
};

#define ONES(n) ((n) % 2 + (n) / 2 % 2 + (n) / 4 % 2 + (n) / 8)
#define FOUR_DISTANCES(a, b) ONES((a) ^ (b)), ONES((a) ^ ((b) + 1)), ONES((a) ^ ((b) + 2)), ONES((a) ^ ((b) + 3))
#define TABLE(nibble) {FOUR_DISTANCES(nibble, 0), FOUR_DISTANCES(nibble, 4), FOUR_DISTANCES(nibble, 8), FOUR_DISTANCES(nibble, 12)}
#define BYTE_1(byte) {TABLE((byte) % 16), TABLE((byte) / 16)}
#define BYTES_4(first) BYTE_1(first), BYTE_1((first) + 1), BYTE_1((first) + 2), BYTE_1((first) + 3)
#define BYTES_16(first) BYTES_4(first), BYTES_4((first) + 4), BYTES_4((first) + 8), BYTES_4((first) + 12)
#define BYTES_64(first) BYTES_16(first), BYTES_16((first) + 16), BYTES_16((first) + 32), BYTES_16((first) + 48)

/* The tables of a query's low and high nibble. They are indexed by the whole byte, which saves splitting it in the inner loop. */
static const uint8_t tables[256][2][16] __attribute__((aligned(64))) = {BYTES_64(0), BYTES_64(64), BYTES_64(128), BYTES_64(192)};

/* A query's distances to a panel's rows, in 16-bit lanes. Keeping even and odd rows apart widens them without a shuffle. */
typedef struct panel_sums {
    vec_u16 even[VECTORS], odd[VECTORS];
} panel_sums;

/* Adds the distances of bytes [at, end), which are at most RUN_BYTES. */
INLINE void add_run(const st_bit_tile *tile, const uint8_t *panel, size_t at, size_t end, panel_sums sums[ST_BIT_TILE]) {
    vec_u8 run[ST_BIT_TILE][VECTORS] = {0};
    for (; at < end; at++) {
        UNROLL for (int half = 0; half < 2; half++) {
            vec nibbles[VECTORS];
            UNROLL for (size_t v = 0; v < VECTORS; v++) {
                const vec_u16 bytes = (vec_u16)v_load(panel + at * PANEL_ROWS + v * VECTOR_BYTES);
                nibbles[v] = (vec)(bytes >> 4 * half & 0x0f0f);
            }
            UNROLL for (size_t q = 0; q < ST_BIT_TILE; q++) {
                UNROLL for (size_t v = 0; v < VECTORS; v++) {
                    vec_u8 sum = run[q][v] + (vec_u8)look_up(tables[tile->queries[q][at]][half], nibbles[v]);
                    if (half == 0) KEEP_ORDER(sum);
                    run[q][v] = sum;
                }
            }
        }
    }

    UNROLL for (size_t q = 0; q < ST_BIT_TILE; q++) {
        UNROLL for (size_t v = 0; v < VECTORS; v++) {
            sums[q].even[v] += (vec_u16)run[q][v] & 0xff;
            sums[q].odd[v] += (vec_u16)run[q][v] >> 8;
        }
    }
}

INLINE int has_hit(const st_bit_tile *tile, const panel_sums sums[ST_BIT_TILE]) {
    vec signs = v_zero();
    UNROLL for (size_t q = 0; q < ST_BIT_TILE; q++) {
        vec least = v_min(ST_I16, (vec)sums[q].even[0], (vec)sums[q].odd[0]);
        UNROLL for (size_t v = 1; v < VECTORS; v++) least = v_min(ST_I16, least, v_min(ST_I16, (vec)sums[q].even[v], (vec)sums[q].odd[v]));
        signs |= v_sub(2, least, v_splat(2, (uint64_t)tile->limits[q]));
    }
    return v_any(signs & v_splat(2, sign_bit(2)));
}

INLINE void write_hits(const panel_sums *sums, uint16_t limit, st_bit_hits *hits) {
    vmask is_hit[VECTORS];
    UNROLL for (size_t v = 0; v < VECTORS; v++) {
        /* The high byte of each distance minus the limit has its sign, and goes back to the byte lane of its row. */
        const vec_u16 signs = (sums->even[v] - limit) >> 8 | ((sums->odd[v] - limit) & 0xff00);
        is_hit[v] = m_less(ST_I8, (vec)signs, v_zero());
        v_store(hits->distances[0] + v * VECTOR_BYTES / 2, (vec)sums->even[v]);
        v_store(hits->distances[1] + v * VECTOR_BYTES / 2, (vec)sums->odd[v]);
    }
    UNROLL for (size_t word = 0; word < PANEL_ROWS / 64; word++) hits->rows[word] = m_bits_of_64(1, is_hit + word * 64 / VECTOR_BYTES);
}

static size_t scan(const st_bit_tile *tile, size_t from, st_bit_hits hits[ST_BIT_TILE]) {
    const size_t bytes = tile->bytes;
    for (; from < tile->panel_count; from++) {
        const uint8_t *const panel = tile->panels + from * PANEL_ROWS * bytes;
        panel_sums sums[ST_BIT_TILE];
        UNROLL for (size_t q = 0; q < ST_BIT_TILE; q++) {
            UNROLL for (size_t v = 0; v < VECTORS; v++) sums[q].even[v] = sums[q].odd[v] = (vec_u16)v_zero();
        }
        for (size_t at = 0; at < bytes; at += RUN_BYTES) add_run(tile, panel, at, st_min(at + RUN_BYTES, bytes), sums);
        if (!has_hit(tile, sums)) continue;

        UNROLL for (size_t q = 0; q < ST_BIT_TILE; q++) write_hits(&sums[q], (uint16_t)tile->limits[q], &hits[q]);
        break;
    }
    return from;
}

const st_bit_panel_kernel KERNEL = {.panel_rows = PANEL_ROWS, .scan = scan};
