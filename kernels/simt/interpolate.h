// SPDX-License-Identifier: AGPL-3.0-or-later
// interpolate.h - quantiles from selected elements, with one thread per row. WGSL has no float64, so only CUDA and HIP have this kernel.
// Its operations are those of src/core/rank/quantile.c in the same order, so the results have the CPU's bits.
// src/backends/gpu/select/quantile_program.c fills in the parameters.

typedef unsigned long long u64;
typedef long long i64;

enum { F32 = 1, F64, F16, BF16, I8, U8, I16, U16, I32, U32, I64, U64 }; // st_dtype
enum {                                                                  // ST_QUANTILE_*
    LINEAR,
    LOWER,
    HIGHER,
    MIDPOINT,
    NEAREST,
    INVERTED_CDF,
    AVERAGED_INVERTED_CDF,
    CLOSEST_OBSERVATION,
    INTERPOLATED_INVERTED_CDF,
    HAZEN,
    WEIBULL,
    MEDIAN_UNBIASED,
    NORMAL_UNBIASED
};

constexpr u64 INFINITY_BITS = 0x7ffull << 52, NAN_BITS = 0xfffull << 51, SIGN_BIT = 1ull << 63;

// Returns a * b, rounded to double. This keeps compilers from fusing it with a later addition (FMA), which would differ from the CPU.
ST_FN double product(double a, double b) {
#ifdef __CUDA_ARCH__
    return __dmul_rn(a, b);
#else // HIP's function of that name is a plain product
    const volatile double rounded = a * b;
    return rounded;
#endif
}

ST_FN double magnitude(double value) { return bitcast<double>(bitcast<u64>(value) & ~SIGN_BIT); }
ST_FN bool is_infinite(double value) { return (bitcast<u64>(value) & ~SIGN_BIT) == INFINITY_BITS; }
ST_FN double power_of_two(int exponent) { return bitcast<double>(u64(exponent + 1023) << 52); }

// ---- elements --------------------------------------------------------------------------------------------------------

struct Dtype {
    u32 code;

    ST_FN u32 bits() const {
        if (code == F64 || code >= I64) return 64;
        if (code == F32 || code >= I32) return 32;
        return code == I8 || code == U8 ? 8 : 16;
    }

    ST_FN u64 load(const void *array, u64 index) const {
        switch (bits()) {
            case 8: return ((const unsigned char *)array)[index];
            case 16: return ((const unsigned short *)array)[index];
            case 32: return ((const u32 *)array)[index];
            default: return ((const u64 *)array)[index];
        }
    }

    ST_FN void store(void *array, u64 index, u64 element) const {
        switch (bits()) {
            case 8: ((unsigned char *)array)[index] = element; break;
            case 16: ((unsigned short *)array)[index] = element; break;
            case 32: ((u32 *)array)[index] = element; break;
            default: ((u64 *)array)[index] = element;
        }
    }

    // The format of F32, F16 or BF16: the number of stored mantissa bits, the exponent bias, and the bit pattern of +infinity.
    ST_FN int mantissa() const {
        if (code == F32) return 23;
        return code == F16 ? 10 : 7;
    }
    ST_FN int bias() const { return code == F16 ? 15 : 127; }
    ST_FN u32 infinity() const { return u32(2 * bias() + 1) << mantissa(); }

    ST_FN double value_of(u64 element) const {
        const u32 unused = 64 - bits();
        if (code == F64) return bitcast<double>(element);
        if (code >= I8) return (code - I8) % 2 == 0 ? double(i64(element << unused) >> unused) : double(element);

        const u64 sign = (element << unused) & SIGN_BIT;
        const u32 rest = element & ((1u << (bits() - 1)) - 1);
        if (rest >= infinity()) return bitcast<double>(sign | (rest == infinity() ? INFINITY_BITS : NAN_BITS));

        const int field = max(int(rest >> mantissa()), 1); // subnormal numbers have the spacing of field 1
        const double size = (rest - (u32(field - 1) << mantissa())) * power_of_two(field - bias() - mantissa());
        return bitcast<double>(sign | bitcast<u64>(size));
    }

    // Returns the bits of `value` in this float dtype, rounded once, to nearest even. If the mantissa rounds up and overflows, the addition
    // carries into the exponent, as it should.
    ST_FN u64 element_of(double value) const {
        const u64 wide = bitcast<u64>(value), sign = (wide & SIGN_BIT) >> (64 - bits());
        if (code == F64) return wide;
        if (value != value) return infinity() | 1u << (mantissa() - 1);

        const int exponent = max(int(wide >> 52 & 0x7ff) - 1023, 1 - bias());
        if (exponent > bias()) return sign | infinity();
        const u32 digits = ::rint(magnitude(value) * power_of_two(mantissa() - exponent));
        return sign | ((u32(exponent - 1 + bias()) << mantissa()) + digits);
    }

    ST_FN bool is_nan(u64 element) const {
        const double value = value_of(element);
        return value != value;
    }
};

// ---- ranks -----------------------------------------------------------------------------------------------------------

ST_FN double plotting_position(double n, double q, double alpha, double beta) {
    return product(n, q) + (alpha + product(q, 1 - alpha - beta)) - 1;
}

// Returns the fractional rank, counted from 0, of quantile q among n elements, as `method` defines it.
ST_FN double position_of(u32 method, double q, double n) {
    const double spread = product(n - 1, q), cdf = product(n, q) - 1;
    switch (method) {
        case LOWER: return ::floor(spread);
        case HIGHER: return ::ceil(spread);
        case MIDPOINT: return (::floor(spread) + ::ceil(spread)) / 2;
        case NEAREST: return ::rint(spread);
        case INVERTED_CDF: return ::ceil(cdf);
        case AVERAGED_INVERTED_CDF: return cdf;
        case CLOSEST_OBSERVATION: return i64(::floor(cdf - 0.5)) % 2 != 0 ? ::ceil(cdf - 0.5) : ::floor(cdf - 0.5) + 1;
        case INTERPOLATED_INVERTED_CDF: return plotting_position(n, q, 0, 1);
        case HAZEN: return plotting_position(n, q, 0.5, 0.5);
        case WEIBULL: return plotting_position(n, q, 0, 0);
        case MEDIAN_UNBIASED: return plotting_position(n, q, 1 / 3.0, 1 / 3.0);
        case NORMAL_UNBIASED: return plotting_position(n, q, 3 / 8.0, 3 / 8.0);
        default: return spread;
    }
}

// The position of a quantile: it is interpolated between the elements of ranks `rank` and rank + 1. `weight` is that of the upper one.
struct Place {
    u32 rank;
    double weight;
};

ST_FN Place place_of(u32 method, double q, u32 n) {
    const double position = position_of(method, q, n), fraction = position - ::floor(position);
    if (position >= n - 1) return {n - 1, 0};
    if (position < 0) return {0, 0};
    if (method == AVERAGED_INVERTED_CDF) return {u32(position), fraction == 0 ? 0.5 : 1};
    return {u32(position), fraction};
}

// ---- interpolation ---------------------------------------------------------------------------------------------------

ST_FN double between_numbers(double a, double b, double weight) {
    const double scale = is_infinite(b - a) ? 2 : 1, low = a / scale, high = b / scale, span = high - low;
    return scale * (weight < 0.5 ? low + product(span, weight) : high - product(span, 1 - weight));
}

// Returns a + (b - a) * weight for 64-bit integers that a double cannot hold exactly. It splits a and b - a into 32-bit halves, which
// convert exactly, and adds the terms by compensated summation.
ST_FN double between_integers(bool is_signed, u64 a, u64 b, double weight) {
    const double upper = is_signed ? double(i32(a >> 32)) : double(u32(a >> 32)), wide = product(u32((b - a) >> 32), 0x1p32);
    const double terms[] = {double(u32(a)), product(wide, weight), product(u32(b - a), weight)};
    double sum = product(upper, 0x1p32), error = ::fma(wide, weight, -terms[1]);

    for (const double term : terms) {
        const double next = sum + term, added = next - sum;
        error += (sum - (next - added)) + (term - added);
        sum = next;
    }
    return sum + error;
}

ST_FN double between(Dtype dtype, u64 below, u64 above, double weight) {
    const double a = dtype.value_of(below), b = dtype.value_of(above);
    if (weight == 0 || weight == 1) return weight == 0 ? a : b;
    if (dtype.code >= I64 && max(magnitude(a), magnitude(b)) >= 0x1p53) return between_integers(dtype.code == I64, below, above, weight);

    // If one neighbor is infinite, so is the result. Between -infinity and +infinity, the nearer one wins, and the midpoint is NaN.
    if (a == b) return a;
    if (is_infinite(a) != is_infinite(b)) return is_infinite(a) ? a : b;
    if (!is_infinite(a)) return between_numbers(a, b, weight);
    if (weight == 0.5) return bitcast<double>(NAN_BITS);
    return weight < 0.5 ? a : b;
}

// ---- rows ------------------------------------------------------------------------------------------------------------

// Returns the number of non-NaN elements of a sorted row, by binary search. NaNs sort last.
ST_FN u32 count_numbers(Dtype dtype, const void *array, u64 first, u32 cols) {
    u32 low = 0, high = cols;
    while (low < high) {
        const u32 middle = low + (high - low) / 2;
        if (dtype.is_nan(dtype.load(array, first + middle))) {
            high = middle;
        } else {
            low = middle + 1;
        }
    }
    return low;
}

struct Parameters { // st_gpu_interpolation
    u32 rows, cols, groups_x, width, method, dtype, result_dtype, has_counts, omits_nan, values_base, row_stride, quantile_stride, count,
        unused;
    struct {
        double q;
        u32 offset, number;
    } quantiles[8];
};

extern "C" __global__ void __launch_bounds__(WG, 1) st_main(const u32 *__restrict__ selected, const __grid_constant__ Parameters given,
                                                            const u32 *, u32 *__restrict__ values, u32 *counts, u32 *, u32 *) {
    const u64 row = (blockIdx.x + u64(blockIdx.y) * given.groups_x) * WG + threadIdx.x, first = row * given.width;
    if (row >= given.rows) return;

    const Dtype dtype = {given.dtype}, result = {given.result_dtype};
    const bool has_counts = given.has_counts, omits_nan = given.omits_nan;

    // n is the number of elements to take the quantiles of, or 0 if the result is NaN.
    u32 n = given.cols;
    if (dtype.code < I8 && !has_counts) {
        if (omits_nan) {
            n = count_numbers(dtype, selected, first, n);
        } else if (dtype.is_nan(dtype.load(selected, first + given.width - 1))) {
            n = 0;
        }
    }

    for (u32 i = 0; i < given.count; i++) {
        u32 offset = given.quantiles[i].offset;
        if (has_counts) {
            const u32 *window = counts + 2 * (first + offset);
            n = omits_nan || window[0] == given.cols ? window[0] : 0;
            offset -= window[1];
        }

        u64 element = result.element_of(bitcast<double>(NAN_BITS));
        if (n > 0) {
            const Place place = place_of(given.method, given.quantiles[i].q, n);
            const u64 index = first + u32(offset + place.rank);
            element = dtype.load(selected, index);
            if (place.weight > 0 || result.code != dtype.code)
                element = result.element_of(between(dtype, element, dtype.load(selected, index + (place.weight > 0)), place.weight));
        }

        result.store(values, given.values_base + row * given.row_stride + u64(given.quantiles[i].number) * given.quantile_stride, element);
    }
}
