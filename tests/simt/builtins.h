/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * builtins.h - CUDA's built-in names for a kernel that the processor runs.
 *
 * GCC is told -fsanitize=thread, and calls a function before each access to memory. These functions are here instead of in a
 * library, and tell the machine, which knows what may be touched and by whom.
 */
#include "machine.h"

#define __host__
#define __device__
#define __global__
#define __grid_constant__
#define __forceinline__ inline
#define __noinline__ __attribute__((noinline))
#define __launch_bounds__(...)
#define __shared__ static __attribute__((section("simt_shared"))) // as in CUDA, within a function, too
// Here the array is static, and the driver is told how much of the block's memory a launch must supply.
#define ST_DYNAMIC_SHARED(type, name)                                                                                                      \
    extern "C" __attribute__((visibility("default"))) const unsigned simt_dynamic_bytes = SHARED_BYTES;                                    \
    __shared__ type name[SHARED_BYTES / sizeof(type)]
#define SIMT_HOOK __attribute__((visibility("hidden"), no_sanitize("thread", "undefined"), optimize("O2")))

typedef __SIZE_TYPE__ size_t;
typedef simt_dim3 dim3;

#define threadIdx simt_here.thread
#define blockIdx simt_here.block
#define blockDim simt_here.threads
#define gridDim simt_here.blocks

static simt_place simt_here;
static const simt_machine *simt;

// ---- what GCC calls --------------------------------------------------------------------------------------------------

extern "C" {
SIMT_HOOK void __tsan_init() {}
#define SIMT_TELL(at, bytes, how)                                                                                                          \
    if (((size_t)at ^ (size_t)__builtin_frame_address(0)) >= SIMT_STACK_BYTES)                                                             \
    simt->access(at, bytes, how, __builtin_return_address(0), __builtin_return_address(1))
#define SIMT_ACCESS(name, bytes, how)                                                                                                      \
    SIMT_HOOK void __tsan_##name##bytes(void *at) { SIMT_TELL(at, bytes, how); }
#define SIMT_ACCESSES(bytes)                                                                                                               \
    SIMT_ACCESS(read, bytes, SIMT_READ)                                                                                                    \
    SIMT_ACCESS(write, bytes, SIMT_WRITE)                                                                                                  \
    SIMT_ACCESS(volatile_read, bytes, SIMT_ATOMIC | SIMT_READ)                                                                             \
    SIMT_ACCESS(volatile_write, bytes, SIMT_ATOMIC | SIMT_WRITE)                                                                           \
    SIMT_ACCESS(unaligned_read, bytes, SIMT_READ)                                                                                          \
    SIMT_ACCESS(unaligned_write, bytes, SIMT_WRITE)
SIMT_ACCESSES(1)
SIMT_ACCESSES(2)
SIMT_ACCESSES(4)
SIMT_ACCESSES(8)
SIMT_ACCESSES(16)
SIMT_HOOK void __tsan_read_range(void *at, unsigned long bytes) { SIMT_TELL(at, bytes, SIMT_READ); }
SIMT_HOOK void __tsan_write_range(void *at, unsigned long bytes) { SIMT_TELL(at, bytes, SIMT_WRITE); }
SIMT_HOOK void __ubsan_handle_shift_out_of_bounds(void *, void *, void *) {
    simt->fault("shifts by more bits than there are", __builtin_return_address(0));
}
SIMT_HOOK void __ubsan_handle_out_of_bounds(void *, void *) {
    simt->fault("reads or writes beyond an array's end", __builtin_return_address(0));
}
}

// For kernels/simt/wgsl.h. GCC's own check passes over an array at the end of a struct, and allows a reference just behind any array.
SIMT_HOOK unsigned simt_refuse_index(const void *code) {
    simt->fault("reads or writes beyond an array's end", code);
    return 0;
}
#define ST_CHECKED_INDEX(index, count) ((index) < (count) ? (index) : simt_refuse_index(__builtin_return_address(0)))

// ---- vectors ---------------------------------------------------------------------------------------------------------

struct alignas(8) uint2 {
    unsigned x, y;
};
struct alignas(16) uint4 {
    unsigned x, y, z, w;
};
inline uint2 make_uint2(unsigned x, unsigned y) { return {x, y}; }
inline uint4 make_uint4(unsigned x, unsigned y, unsigned z, unsigned w) { return {x, y, z, w}; }
template <class T> inline T __ldg(const T *at) { return *at; }
template <class T> inline T __ldcg(const T *at) { return *at; }
template <class T> inline void __stcs(T *at, T value) { *at = value; }

// ---- bits ------------------------------------------------------------------------------------------------------------

inline int __popc(unsigned a) { return __builtin_popcount(a); }
inline int __popcll(unsigned long long a) { return __builtin_popcountll(a); }
inline int __clz(int a) { return a == 0 ? 32 : __builtin_clz(a); }
inline int __clzll(long long a) { return a == 0 ? 64 : __builtin_clzll(a); }
inline int __ffs(int a) { return __builtin_ffs(a); }
inline int __ffsll(long long a) { return __builtin_ffsll(a); }
inline unsigned __brev(unsigned a) {
    unsigned reversed = 0;
    for (int i = 0; i < 32; i++, a >>= 1) reversed = reversed << 1 | (a & 1);
    return reversed;
}
inline unsigned min(unsigned a, unsigned b) { return a < b ? a : b; }
inline unsigned max(unsigned a, unsigned b) { return a > b ? a : b; }
inline int min(int a, int b) { return a < b ? a : b; }
inline int max(int a, int b) { return a > b ? a : b; }

// ---- floats, from libm -----------------------------------------------------------------------------------------------

extern "C" float fabsf(float), floorf(float), truncf(float), rintf(float), sqrtf(float), fmaf(float, float, float);
extern "C" double floor(double), ceil(double), rint(double), fma(double, double, double);

// ---- memory that threads share ---------------------------------------------------------------------------------------

#define SIMT_ATOMIC_FUNCTION(name, result)                                                                                                 \
    SIMT_HOOK inline unsigned name(unsigned *at, unsigned value) {                                                                         \
        simt->access(at, sizeof *at, SIMT_ATOMIC | SIMT_READ | SIMT_WRITE | SIMT_UPDATE * __LINE__, __builtin_return_address(0), nullptr); \
        const unsigned old = *at;                                                                                                          \
        *at = result;                                                                                                                      \
        return old;                                                                                                                        \
    }
SIMT_ATOMIC_FUNCTION(atomicAdd, old + value)
SIMT_ATOMIC_FUNCTION(atomicSub, old - value)
SIMT_ATOMIC_FUNCTION(atomicExch, value)
SIMT_ATOMIC_FUNCTION(atomicAnd, old &value)
SIMT_ATOMIC_FUNCTION(atomicOr, old | value)
SIMT_ATOMIC_FUNCTION(atomicXor, old ^ value)
SIMT_ATOMIC_FUNCTION(atomicMin, old < value ? old : value)
SIMT_ATOMIC_FUNCTION(atomicMax, old > value ? old : value)

// Kernels are not optimized, so each of their functions has a frame.
SIMT_HOOK __attribute__((noinline)) inline unsigned simt_barrier(unsigned value, unsigned orders) {
    void **frame = (void **)__builtin_frame_address(0);
    unsigned long path = 0;
    for (; frame[0] > frame && ((size_t)frame[0] ^ (size_t)frame) < SIMT_STACK_BYTES; frame = (void **)frame[0])
        path = path * 1000003 + (size_t)frame[1];
    return simt->barrier(value, orders, path);
}
#define ST_BARRIER(memory) simt_barrier(0, SIMT_ORDERS_##memory) // for kernels/simt/wgsl.h
inline void __syncthreads() { simt_barrier(0, SIMT_ORDERS_ALL); }
inline int __syncthreads_count(int value) { return simt_barrier(value, SIMT_ORDERS_ALL); }
inline int __syncthreads_and(int value) { return simt_barrier(value == 0, SIMT_ORDERS_ALL) == 0; }
inline void __threadfence() {}
inline void __threadfence_block() {}

// ---- warps -----------------------------------------------------------------------------------------------------------

#if ST_LANES == 64
typedef unsigned long long simt_mask;
#else
typedef unsigned simt_mask;
#endif
enum { warpSize = ST_LANES };

// Only whole warps are known, so that a mask that leaves threads out is a fault.
SIMT_HOOK inline unsigned long long simt_exchange(simt_mask mask, int how, unsigned long long value, unsigned with) {
    if (mask != simt_mask(~0ull)) simt->fault("names a part of a warp, which this machine cannot run", __builtin_return_address(0));
    return simt->exchange(how, value, with);
}
// Bits are exchanged, whatever they mean.
template <class T> inline T simt_shuffle(simt_mask mask, int how, T value, unsigned with) {
    unsigned long long bits = 0;
    __builtin_memcpy(&bits, &value, sizeof value);
    bits = simt_exchange(mask, how, bits, with);
    __builtin_memcpy(&value, &bits, sizeof value);
    return value;
}
template <class T> inline T __shfl_sync(simt_mask mask, T value, int lane) { return simt_shuffle(mask, SIMT_OF_LANE, value, lane); }
template <class T> inline T __shfl_up_sync(simt_mask mask, T value, unsigned by) {
    return simt_shuffle(mask, SIMT_OF_LANE_BELOW, value, by);
}
template <class T> inline T __shfl_down_sync(simt_mask mask, T value, unsigned by) {
    return simt_shuffle(mask, SIMT_OF_LANE_ABOVE, value, by);
}
template <class T> inline T __shfl_xor_sync(simt_mask mask, T value, int with) { return simt_shuffle(mask, SIMT_OF_LANE_XOR, value, with); }
inline simt_mask __ballot_sync(simt_mask mask, int value) { return simt_exchange(mask, SIMT_BALLOT, value != 0, 0); }
inline int __any_sync(simt_mask mask, int value) { return __ballot_sync(mask, value) != 0; }
inline int __all_sync(simt_mask mask, int value) { return __ballot_sync(mask, !value) == 0; }
inline simt_mask __activemask() { return simt_mask(~0ull); }
inline void __syncwarp(simt_mask mask = simt_mask(~0ull)) { simt_exchange(mask, SIMT_SYNC, 0, 0); }

// ---- HIP's own names, of which kernels/simt/hip.h makes CUDA's ---------------------------------------------------------

template <class T> inline T __shfl(T value, int lane) { return __shfl_sync(simt_mask(~0ull), value, lane); }
template <class T> inline T __shfl_up(T value, unsigned by) { return __shfl_up_sync(simt_mask(~0ull), value, by); }
template <class T> inline T __shfl_xor(T value, int with) { return __shfl_xor_sync(simt_mask(~0ull), value, with); }
inline unsigned long long __ballot(int value) { return __ballot_sync(simt_mask(~0ull), value); }
inline int __any(int value) { return __any_sync(simt_mask(~0ull), value); }
inline void simt_wave_barrier() { __syncwarp(); }
#define __builtin_amdgcn_fence(order, scope) void()
#define __builtin_amdgcn_wave_barrier() simt_wave_barrier()

// ---- the kernel, for the machine -------------------------------------------------------------------------------------

template <unsigned... I> struct simt_numbers {};
template <class... A, unsigned... I> SIMT_HOOK inline void simt_call(void (*kernel)(A...), void **arguments, simt_numbers<I...>) {
    kernel(*(A *)arguments[I]...);
}
template <class... A> SIMT_HOOK inline void simt_call(void (*kernel)(A...), void **arguments) {
    simt_call(kernel, arguments, simt_numbers<__integer_pack(sizeof...(A))...>());
}

template <class F> struct simt_arguments;
template <class... A> struct simt_arguments<void(A...)> {
    static constexpr unsigned bytes[] = {sizeof...(A), sizeof(A)...};
};

extern "C" {
extern SIMT_HOOK char __start_simt_shared[] __attribute__((weak)), __stop_simt_shared[] __attribute__((weak));
extern SIMT_HOOK char __ehdr_start[], _end[];
}

#define SIMT_NAME(expanded) #expanded

// Behind the text: its kernel, and the most threads that a block of it has.
#define SIMT_KERNEL(kernel, threads)                                                                                                       \
    SIMT_HOOK void simt_run(void **arguments) { simt_call(kernel, arguments); }                                                            \
    extern "C" __attribute__((visibility("default"))) const simt_kernel simt_entry = {simt_run,                                            \
                                                                                      simt_arguments<decltype(kernel)>::bytes,             \
                                                                                      &simt_here,                                          \
                                                                                      &simt,                                               \
                                                                                      threads,                                             \
                                                                                      ST_LANES,                                            \
                                                                                      SIMT_ARCHITECTURE,                                   \
                                                                                      __start_simt_shared,                                 \
                                                                                      __stop_simt_shared,                                  \
                                                                                      SIMT_NAME(kernel),                                   \
                                                                                      __ehdr_start,                                        \
                                                                                      _end};

// Translated kernels are in this namespace, others in none.
namespace wgsl {}
using namespace wgsl;
