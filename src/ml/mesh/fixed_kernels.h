/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* fixed_kernels.h - the loops between float32 arrays and totals. A `char` pointer holds floats that may be unaligned. */
#ifndef ST_MESH_FIXED_KERNELS_H
#define ST_MESH_FIXED_KERNELS_H

#include <stddef.h>
#include <stdint.h>

#include "base/processor.h"

typedef struct st_fixed_kernels {
    /* Returns the largest magnitude, or infinity if there is a NaN. */
    float (*largest)(size_t count, const float *numbers);
    /* Adds (number - the total as a float) to each total. Returns whether any total changed. */
    int (*collect)(size_t count, uint64_t *totals, const float *numbers);
    /* Returns what `collect` would, and changes nothing. */
    int (*differs)(size_t count, const uint64_t *totals, const float *numbers);
    /* Rounds totals to floats. */
    void (*narrow)(size_t count, const uint64_t *totals, char *numbers);
    /* Moves each total by `fraction` of its distance to `theirs`, rounded to a float. Stores the moves; returns the largest distance. */
    float (*move)(size_t count, uint64_t *totals, const char *theirs, double fraction, char *moves);
    /* Subtracts such moves. */
    void (*move_back)(size_t count, uint64_t *totals, const char *moves);
} st_fixed_kernels;

extern const st_fixed_kernels st_fixed_kernels_portable, st_fixed_kernels_avx2;

const st_fixed_kernels *st_fixed_kernels_for(st_isa isa);

#endif
