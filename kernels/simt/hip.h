// SPDX-License-Identifier: AGPL-3.0-or-later
// hip.h - defines the CUDA names that HIP's run-time compiler lacks or treats differently. It is prepended to a CUDA kernel's source.

#define __grid_constant__

// The second argument is dropped: in CUDA it counts blocks per multiprocessor, but in HIP it would count warps per execution unit.
#undef __launch_bounds__
#define __launch_bounds__(threads, ...) __attribute__((amdgpu_flat_work_group_size(1, threads)))

// The threads of an AMD wavefront run in lockstep, so HIP's versions take no mask. Its ballots have 64 bits, even with 32 lanes.
#define __shfl_sync(mask, value, lane) __shfl(value, lane)
#define __shfl_up_sync(mask, value, distance) __shfl_up(value, distance)
#define __shfl_xor_sync(mask, value, distance) __shfl_xor(value, distance)
#define __ballot_sync(mask, value) __ballot(value)
#define __any_sync(mask, value) __any(value)
#define __activemask() __ballot(1)
#define __syncwarp() __builtin_amdgcn_fence(__ATOMIC_ACQ_REL, "wavefront"), __builtin_amdgcn_wave_barrier()
