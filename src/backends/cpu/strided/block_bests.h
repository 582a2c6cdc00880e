/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* block_bests.h - the best element in each block of consecutive columns, for rows with any strides. */
#ifndef ST_CPU_BLOCK_BESTS_H
#define ST_CPU_BLOCK_BESTS_H

#include "cpu/strided/matrix_copy.h"
#include "rank/order.h"

typedef struct st_block_scan {
    st_isa isa;
    const st_order *order;
    size_t block;  /* columns: a power of two, at least 2 */
    char *scratch; /* st_block_scan_bytes */
} st_block_scan;

/* The scratch memory for up to so many rows, a multiple of 64. */
size_t st_block_scan_bytes(size_t size, size_t rows, size_t block);

/* Sets element (r, b) of the target to one that ties with the best of block b in row r. The matrix has only whole blocks. */
void st_block_bests(const st_block_scan *scan, st_strided_matrix from, st_matrix_target to);

#endif
