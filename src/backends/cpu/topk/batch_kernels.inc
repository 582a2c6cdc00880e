/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* batch_kernels.inc - defines the table KERNELS of batch.h. The including file has included a vector_*.h. */
#include "cpu/topk/best_blocks.h"
#include "cpu/topk/threshold_rows.h"

const st_batch_kernels KERNELS = {rank_short_rows, rank_best_blocks, rank_by_threshold, LANES};
