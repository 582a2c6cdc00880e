/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* topk_kernels.inc - defines KERNELS, the kernels for single rows of kernels.h. The including file has included a vector_*.h. */
#include "cpu/topk/bounds.h"
#include "cpu/topk/emit.h"

#if !defined(VECTOR_PORTABLE)
#include "cpu/topk/byte_select.h"
#endif

const st_cpu_kernels KERNELS = {.collect = collect,
                                .collect_carried = collect_carried,
                                .collect_blocks = collect_blocks,
#if !defined(VECTOR_PORTABLE)
                                .rank_by_bytes = rank_by_bytes,
#endif
                                .copy_range = copy_range,
                                .keys = load_keys,
                                .scattered_keys = scattered_keys,
                                .count = count_keys,
                                .histogram = histogram,
                                .bound = sample_bound,
                                .promising_blocks = promising_blocks,
                                .blocks_up_to = blocks_up_to,
                                .find_nan = find_nan,
                                .emit = emit};
