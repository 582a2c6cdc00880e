// SPDX-License-Identifier: AGPL-3.0-or-later
// hip.h - CUDA's names that HIP's run-time compiler lacks, or gives another meaning. The text of a kernel for CUDA follows.

#define __grid_constant__

// Its second number is of a multiprocessor's blocks in CUDA, of a processor's warps in HIP.
#undef __launch_bounds__
#define __launch_bounds__(threads, ...) __attribute__((amdgpu_flat_work_group_size(1, threads)))

// A warp's threads run in step, so that these functions need no mask; a ballot has 64 bits for 32 lanes, too.
#define __shfl_sync(mask, value, lane) __shfl(value, lane)
#define __shfl_up_sync(mask, value, distance) __shfl_up(value, distance)
#define __shfl_xor_sync(mask, value, distance) __shfl_xor(value, distance)
#define __ballot_sync(mask, value) __ballot(value)
#define __any_sync(mask, value) __any(value)
#define __activemask() __ballot(1)
#define __syncwarp() __builtin_amdgcn_fence(__ATOMIC_ACQ_REL, "wavefront"), __builtin_amdgcn_wave_barrier()
