/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* compose_bitonic.c - the bitonic family, and the two passes of all that keep a row's first ranks in workgroup memory. */
#include <math.h>

#include "gpu/composer.h"

static st_gpu_variant variant_of(const st_gpu_composer *composer, uint32_t kernel, uint32_t capacity) {
    st_gpu_variant variant = st_gpu_sweep_variant(composer, kernel, ST_GPU_MOST_UNROLL);
    variant.capacity = capacity;
    return variant;
}

/* Entries in workgroup memory. 0: what is kept does not fit. */
static uint32_t bitonic_capacity(const st_gpu_composer *composer, uint32_t fits) {
    const uint32_t row = st_gpu_power_from(composer->cols < ST_GPU_BUFFER_ROOM ? ST_GPU_BUFFER_ROOM : composer->cols);
    const uint32_t best = st_gpu_power_from(composer->numbers.kept), tile = (uint32_t)composer->choice->tile;
    const uint64_t wanted = (uint64_t)best + tile;
    if (composer->cols <= fits && row <= wanted) return row < fits ? row : fits;
    if (wanted <= fits) return (uint32_t)wanted;
    return fits >= (uint64_t)best + ST_GPU_BUFFER_ROOM ? fits : 0;
}

st_status st_gpu_add_passes(st_gpu_composer *composer, st_gpu_variant variant) {
    /*
     * Reading cols / pieces columns takes a workgroup as long as merging pieces * kept entries where pieces =
     * sqrt(cols / kept): more of them make the whole longer.
     */
    st_gpu_numbers numbers = composer->numbers;
    const uint32_t kept = numbers.kept, range = composer->range_cols;
    if (!st_gpu_cut_row(composer, (uint32_t)sqrt((double)composer->cols / kept), kept, &numbers))
        return st_gpu_add(composer, &variant, &composer->numbers, NULL);
    if (numbers.piece_cols < kept) {
        /* A merge reads as many entries of each piece as the row keeps, and no binding holds so many columns. */
        composer->range_cols = range;
        return st_gpu_compose_radix(composer);
    }
    st_status status = st_gpu_take_entries(composer, (uint64_t)composer->rows * numbers.all_pieces * kept);
    if (status != ST_OK) return status;
    numbers.plane = composer->numbers.plane;
    variant.sink = ST_GPU_SINK_ENTRIES;
    status = st_gpu_add_ranges(composer, &variant, &numbers);
    if (status != ST_OK) return status;
    numbers.pieces = 1;
    numbers.chunk = UINT32_MAX;
    variant.count_reads = 0;
    variant.source = ST_GPU_SOURCE_ENTRIES;
    variant.sink = ST_GPU_SINK_OUTPUTS;
    return st_gpu_add_last(composer, &variant, &numbers);
}

/* A row is sorted in scratch. */
static st_status compose_room(st_gpu_composer *composer, uint32_t fits) {
    st_status status = st_gpu_take_entries(composer, (uint64_t)composer->rows * composer->cols);
    if (status != ST_OK) return status;
    const st_gpu_variant variant = variant_of(composer, ST_GPU_KERNEL_ROOM_BITONIC, st_gpu_power_from(fits / 2 + 1));
    return st_gpu_add_last(composer, &variant, &composer->numbers);
}

static uint32_t entries_that_fit(const st_gpu_composer *composer) {
    return (composer->limits->shared_bytes - ST_GPU_BUFFER_BYTES) / st_gpu_entry_bytes(composer->bits);
}

int st_gpu_bitonic_merges_pieces(const st_gpu_composer *composer) {
    if (composer->layout->quantiles != NULL || composer->range_cols < composer->numbers.kept) return 0;
    return bitonic_capacity(composer, entries_that_fit(composer)) > 0;
}

st_status st_gpu_compose_bitonic(st_gpu_composer *composer) {
    const uint32_t fits = entries_that_fit(composer);
    const uint32_t capacity = bitonic_capacity(composer, fits);
    if (capacity == 0) {
        /* Radix selection has no need of a whole row in scratch. */
        const uint64_t row = (uint64_t)composer->cols * (composer->bits == 64 ? 12 : 8);
        return composer->range_cols < composer->cols || row > composer->binding ? st_gpu_compose_radix(composer)
                                                                               : compose_room(composer, fits);
    }
    return st_gpu_add_passes(composer, variant_of(composer, ST_GPU_KERNEL_BITONIC, capacity));
}
