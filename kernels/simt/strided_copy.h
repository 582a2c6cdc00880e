// SPDX-License-Identifier: AGPL-3.0-or-later
// strided_copy.h - copies between a strided array and a packed one, with one thread per element. WGSL has neither 64-bit addresses nor
// stores of single bytes, so only CUDA and HIP have this kernel. src/backends/simt/native/strided_copy.c fills in the parameters.

typedef unsigned long long u64;

struct Parameters { // as in strided_copy.c
    u32 groups_x, scatters, narrows_lengths, max_length, size, axis_count;
    struct {
        u64 length, stride;
    } axes[8]; // the innermost comes first
};

template <typename Element> ST_FN void copy_element(const void *source, u64 from, void *target, u64 to) {
    ((Element *)target)[(long long)to] = ((const Element *)source)[(long long)from];
}

extern "C" __global__ void __launch_bounds__(WG, 1) st_main(const u32 *__restrict__ source, const __grid_constant__ Parameters given,
                                                            const u32 *, u32 *__restrict__ target, u32 *, u32 *, u32 *) {
    const u64 packed = (blockIdx.x + u64(blockIdx.y) * given.groups_x) * WG + threadIdx.x;
    u64 rest = packed, strided = 0; // modulo 2^64, since strides may be negative
    for (u32 axis = 0; axis < given.axis_count; axis++) {
        const u64 length = given.axes[axis].length, stride = given.axes[axis].stride, outer = rest / length;
        strided += (rest - outer * length) * stride;
        rest = outer;
    }
    if (rest > 0) return;        // beyond the last element
    if (given.narrows_lengths) { // from 64 bits to [0, max_length]
        const long long length = ((const long long *)source)[(long long)strided];
        const u64 positive = length > 0 ? length : 0;
        target[packed] = positive < given.max_length ? u32(positive) : given.max_length;
        return;
    }
    const u64 from = given.scatters ? packed : strided, to = given.scatters ? strided : packed;
    switch (given.size) {
        case 1: return copy_element<unsigned char>(source, from, target, to);
        case 2: return copy_element<unsigned short>(source, from, target, to);
        case 4: return copy_element<u32>(source, from, target, to);
        default: return copy_element<u64>(source, from, target, to);
    }
}
