// SPDX-License-Identifier: AGPL-3.0-or-later
// butterflies.wgsl - up to three levels of FFT butterflies, in a thread's registers.

const HALF_ROOT = 0.70710678f; // sqrt(1 / 2)

// Multiplies a complex number by the twiddle factor exp(-pi i eighths / 4), for `eighths` from 0 to 3.
fn turned(number: vec2<f32>, eighths: u32) -> vec2<f32> {
    // Radix-4 butterflies need no multiplication for the factors 1 and -i, unlike two levels of radix-2 butterflies.
    if (RADIX == 4u && eighths == 0u) {
        return number;
    }
    if (RADIX == 4u && eighths == 2u) {
        return vec2(number.y, -number.x);
    }
    let quarter = eighths >= 2u;
    let x = select(1.0f, HALF_ROOT, eighths % 2u == 1u);
    let y = select(0.0f, -HALF_ROOT, eighths % 2u == 1u);
    return times(number, select(vec2(x, y), vec2(y, -x), quarter));
}

// Runs `levels` (at most 3) levels of decimation-in-frequency butterflies on `held`. Each level replaces two registers, whose indices
// differ in one bit, by their sum and their twiddled difference. The results are in bit-reversed order.
fn butterflies(levels: u32) {
    if (levels > 2u) {
        @apart 4 let sum$ = held[$] + held[$$];
        @apart 4 held[$$] = turned(held[$] - held[$$], $u);
        @apart 4 held[$] = sum$;
    }
    if (levels > 1u) {
        @apart 2 let sum$ = held[$] + held[$$];
        @apart 2 held[$$] = turned(held[$] - held[$$], $u % 2u * 2u);
        @apart 2 held[$] = sum$;
    }
    if (levels > 0u) {
        @apart 1 let sum$ = held[$] + held[$$];
        @apart 1 held[$$] = held[$] - held[$$];
        @apart 1 held[$] = sum$;
    }
}
