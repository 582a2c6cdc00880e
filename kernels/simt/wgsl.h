// SPDX-License-Identifier: AGPL-3.0-or-later
// wgsl.h - WGSL's types and functions in CUDA's C++, as far as the kernels use them. Translated kernels follow in the same
// namespace, whose names hide CUDA's.

#ifndef ST_LANES
#define ST_LANES 32u // threads of a warp
#endif
#if defined(__CUDA_ARCH__) && __CUDA_ARCH__ < 700 // parameters that are read in place came with Volta
#undef __grid_constant__
#define __grid_constant__
#endif
#ifndef ST_BARRIER // the emulator tells WGSL's two barriers apart
#define ST_BARRIER(memory) __syncthreads()
#endif
#ifndef ST_CHECKED_INDEX // the emulator reports one beyond an array's end
#define ST_CHECKED_INDEX(index, count) index
#endif
#ifndef ST_DYNAMIC_SHARED // declares the array of SHARED_BYTES that a launch gives to each block; the emulator has its own
#define ST_DYNAMIC_SHARED(type, name) extern __shared__ __attribute__((aligned(16))) type name[]
#endif
#define ST_FN __device__ __forceinline__
#define ST_CONSTANT __host__ __device__ constexpr // what constants may be made of

namespace wgsl {

typedef unsigned int u32;
typedef int i32;
typedef float f32;

// ---- vectors and arrays ----------------------------------------------------------------------------------------------

template <class T> struct vec2 {
    T x, y;
    vec2() = default;
    ST_CONSTANT vec2(T x, T y) : x(x), y(y) {}
    ST_CONSTANT explicit vec2(T all) : x(all), y(all) {}
    ST_CONSTANT vec2 yx() const { return {y, x}; }
};

struct alignas(8) vec2u { // for bindings whose entries one instruction loads
    u32 x, y;
};

template <class T> struct vec3 {
    T x, y, z;
    vec3() = default;
    ST_CONSTANT vec3(T x, T y, T z) : x(x), y(y), z(z) {}
    ST_CONSTANT explicit vec3(T all) : x(all), y(all), z(all) {}
    ST_CONSTANT vec2<T> xy() const { return {x, y}; }
};

template <class T> struct alignas(4 * sizeof(T)) vec4 { // so that one instruction loads it
    T x, y, z, w;
    vec4() = default;
    ST_CONSTANT vec4(T x, T y, T z, T w) : x(x), y(y), z(z), w(w) {}
    ST_CONSTANT explicit vec4(T all) : x(all), y(all), z(all), w(all) {}
    // This copies the components, and selects a value. Selecting an address would make AMD's compiler copy a uniform block to private
    // memory.
    ST_CONSTANT T operator[](u32 i) const {
        const T a = x, b = y, c = z, d = w;
        return i == 0 ? a : i == 1 ? b : i == 2 ? c : d;
    }
};

#define ST_OPERATOR(op)                                                                                                                    \
    template <class T> ST_CONSTANT auto operator op(vec2<T> a, vec2<T> b) { return vec2(a.x op b.x, a.y op b.y); }                         \
    template <class T> ST_CONSTANT auto operator op(vec3<T> a, vec3<T> b) { return vec3(a.x op b.x, a.y op b.y, a.z op b.z); }             \
    template <class T> ST_CONSTANT auto operator op(vec4<T> a, vec4<T> b) { return vec4(a.x op b.x, a.y op b.y, a.z op b.z, a.w op b.w); }
ST_OPERATOR(+)
ST_OPERATOR(-)
ST_OPERATOR(&)
ST_OPERATOR(|)
ST_OPERATOR(^)
ST_OPERATOR(==)
ST_OPERATOR(!=)
#undef ST_OPERATOR
ST_CONSTANT vec2<f32> operator*(f32 a, vec2<f32> b) { return {a * b.x, a * b.y}; }
template <class T> ST_CONSTANT vec4<T> operator*(T a, vec4<T> b) { return {a * b.x, a * b.y, a * b.z, a * b.w}; }
template <class T> ST_FN vec3<T> &operator+=(vec3<T> &a, vec3<T> b) { return a = a + b; }

template <class T, u32 N> struct array {
    T at[N];
    ST_FN T &operator[](u32 i) { return at[ST_CHECKED_INDEX(i, N)]; }
    ST_FN const T &operator[](u32 i) const { return at[ST_CHECKED_INDEX(i, N)]; }
};

ST_CONSTANT bool all(vec2<bool> a) { return a.x && a.y; }
ST_CONSTANT bool any(vec4<bool> a) { return a.x || a.y || a.z || a.w; }
template <class T> ST_CONSTANT T select(T no, T yes, bool condition) { return condition ? yes : no; }
template <class T> ST_CONSTANT vec3<T> select(vec3<T> no, vec3<T> yes, vec3<bool> condition) {
    return {condition.x ? yes.x : no.x, condition.y ? yes.y : no.y, condition.z ? yes.z : no.z};
}

// ---- numbers and their bits ------------------------------------------------------------------------------------------

// min and max return the type of a + b. So min(1, x) with a u32 x returns u32: as in WGSL, a plain literal adopts the other operand's type.
template <class A, class B> ST_CONSTANT auto min(A a, B b) -> decltype(a + b) { return a < b ? a : b; }
template <class A, class B> ST_CONSTANT auto max(A a, B b) -> decltype(a + b) { return a > b ? a : b; }
ST_CONSTANT vec2<u32> min(vec2<u32> a, vec2<u32> b) { return {min(a.x, b.x), min(a.y, b.y)}; }
ST_CONSTANT vec2<u32> max(vec2<u32> a, vec2<u32> b) { return {max(a.x, b.x), max(a.y, b.y)}; }
template <class A, class B, class C> ST_CONSTANT auto clamp(A a, B low, C high) { return min(max(a, low), high); }

template <class To, class From> ST_FN To bitcast(From bits) {
    union {
        From before;
        To after;
    } word = {bits};
    return word.after;
}

// Defines a WGSL math function for f32 only. The deleted template makes a call with an integer fail to compile, instead of converting it.
#define ST_REAL(name, function)                                                                                                            \
    template <class T> T name(T) = delete;                                                                                                 \
    ST_FN f32 name(f32 a) { return function(a); }
ST_REAL(abs, fabsf)
ST_REAL(floor, floorf)
ST_REAL(trunc, truncf)
ST_REAL(round, rintf)
ST_REAL(sqrt, sqrtf)
#undef ST_REAL
ST_FN f32 fma(f32 a, f32 b, f32 c) { return fmaf(a, b, c); }
ST_FN vec4<f32> fma(vec4<f32> a, vec4<f32> b, vec4<f32> c) {
    return {fmaf(a.x, b.x, c.x), fmaf(a.y, b.y, c.y), fmaf(a.z, b.z, c.z), fmaf(a.w, b.w, c.w)};
}

// CUDA's __popc and __clz are not constexpr, so in constant expressions these two functions count the bits with a loop.
ST_CONSTANT u32 countOneBits(u32 a) {
    if (!__builtin_is_constant_evaluated()) return __popc(a);
    u32 count = 0;
    for (; a != 0; a &= a - 1) count++;
    return count;
}
ST_CONSTANT u32 countLeadingZeros(u32 a) {
    if (!__builtin_is_constant_evaluated()) return __clz(a);
    u32 count = 32;
    for (; a != 0; a >>= 1) count--;
    return count;
}
ST_FN vec4<u32> countOneBits(vec4<u32> a) { return {countOneBits(a.x), countOneBits(a.y), countOneBits(a.z), countOneBits(a.w)}; }
ST_FN u32 firstLeadingBit(u32 a) { return 31 - __clz(a); }
ST_FN u32 firstTrailingBit(u32 a) { return __ffs(a) - 1; }
ST_FN u32 countTrailingZeros(u32 a) { return a == 0 ? 32 : __ffs(a) - 1; }
ST_FN u32 reverseBits(u32 a) { return __brev(a); }

// ---- memory that threads share ---------------------------------------------------------------------------------------

template <class T> using atomic = T;
using ::atomicAdd;
using ::atomicAnd;
using ::atomicMax;
using ::atomicMin;
using ::atomicOr;
ST_FN u32 atomicLoad(const u32 *at) { return *(const volatile u32 *)at; }
ST_FN void atomicStore(u32 *at, u32 value) { *(volatile u32 *)at = value; }

ST_FN void workgroupBarrier() { ST_BARRIER(SHARED); }
ST_FN void storageBarrier() { ST_BARRIER(DEVICE); }
template <class T> ST_FN T workgroupUniformLoad(const T *at) {
    workgroupBarrier();
    const T value = *at;
    workgroupBarrier();
    return value;
}

// ---- beyond WGSL -----------------------------------------------------------------------------------------------------

// Loads the element of `bits` bits at base + row * row_stride + column * col_stride. Strides are signed 64-bit integers, high word first,
// as is a 64-bit element. A narrower one is in x.
ST_FN vec2<u32> load_strided(const u32 *from, u32 bits, u32 base, u32 row, vec2<u32> row_stride, u32 column, vec2<u32> col_stride) {
    const auto joined = [](vec2<u32> words) { return (unsigned long long)words.x << 32 | words.y; };
    const long long at = (long long)(base + row * joined(row_stride) + column * joined(col_stride));
    if (bits == 64) return {from[2 * at + 1], from[2 * at]};
    if (bits == 32) return {from[at], 0};
    if (bits == 16) return {((const unsigned short *)from)[at], 0};
    return {((const unsigned char *)from)[at], 0};
}

// ---- subgroups: a subgroup is a warp, all of whose threads take part -------------------------------------------------

typedef decltype(__activemask()) lanes_mask;
constexpr lanes_mask ALL_LANES = ~lanes_mask(0);

ST_FN u32 subgroupShuffle(u32 value, u32 lane) { return __shfl_sync(ALL_LANES, value, lane); }
ST_FN u32 subgroupShuffleUp(u32 value, u32 distance) { return __shfl_up_sync(ALL_LANES, value, distance); }
ST_FN u32 subgroupShuffleXor(u32 value, u32 distance) { return __shfl_xor_sync(ALL_LANES, value, distance); }
ST_FN vec2<u32> subgroupShuffle(vec2<u32> value, u32 lane) { return {subgroupShuffle(value.x, lane), subgroupShuffle(value.y, lane)}; }
ST_FN vec2<u32> subgroupShuffleUp(vec2<u32> value, u32 distance) {
    return {subgroupShuffleUp(value.x, distance), subgroupShuffleUp(value.y, distance)};
}
ST_FN vec2<u32> subgroupShuffleXor(vec2<u32> value, u32 distance) {
    return {subgroupShuffleXor(value.x, distance), subgroupShuffleXor(value.y, distance)};
}
ST_FN vec2<f32> subgroupShuffleXor(vec2<f32> value, u32 distance) {
    return {__shfl_xor_sync(ALL_LANES, value.x, distance), __shfl_xor_sync(ALL_LANES, value.y, distance)};
}
ST_FN u32 subgroupInclusiveAdd(u32 value) {
#pragma unroll
    for (u32 distance = 1; distance < ST_LANES; distance *= 2) {
        const u32 other = subgroupShuffleUp(value, distance);
        if (threadIdx.x % ST_LANES >= distance) value += other;
    }
    return value;
}
// NVRTC 13.0 guards a conditional REDUX by a thread's predicate, such as P3, in place of the uniform UP3, so some lanes drop out.
// The code of 13.5 is exact in the interpreter of bench/gpu/instructions. The versions between them are untested.
#if defined(__CUDA_ARCH__) && __CUDA_ARCH__ >= 800 && 100 * __CUDACC_VER_MAJOR__ + __CUDACC_VER_MINOR__ >= 1305
ST_FN u32 subgroupAdd(u32 value) { return __reduce_add_sync(ALL_LANES, value); }
ST_FN u32 subgroupMin(u32 value) { return __reduce_min_sync(ALL_LANES, value); }
#else
ST_FN u32 subgroupAdd(u32 value) { return subgroupShuffle(subgroupInclusiveAdd(value), ST_LANES - 1); }
ST_FN u32 subgroupMin(u32 value) {
#pragma unroll
    for (u32 distance = 1; distance < ST_LANES; distance *= 2) value = min(value, subgroupShuffleXor(value, distance));
    return value;
}
#endif
ST_FN u32 subgroupBroadcastFirst(u32 value) { return subgroupShuffle(value, 0); }
ST_FN bool subgroupAny(bool value) { return __any_sync(ALL_LANES, value); }
ST_FN vec4<u32> subgroupBallot(bool value) {
    const unsigned long long lanes = __ballot_sync(ALL_LANES, value);
    return {u32(lanes), u32(lanes >> 32), 0, 0};
}

// ---- where a thread is -----------------------------------------------------------------------------------------------

ST_FN vec3<u32> workgroup_id() { return {blockIdx.x, blockIdx.y, blockIdx.z}; }
ST_FN u32 local_invocation_index() { return threadIdx.x; }
ST_FN u32 subgroup_size() { return ST_LANES; }
ST_FN u32 subgroup_invocation_id() { return threadIdx.x % ST_LANES; }

} // namespace wgsl
