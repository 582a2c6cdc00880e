// SPDX-License-Identifier: AGPL-3.0-or-later
// factors.wgsl - a mixed-radix Stockham FFT in workgroup memory, for lengths N that have no prime factor over 7.
//
// Each stage reads one half of `chip` and writes the other, so it needs only one barrier. Let r be the stage's radix, and P the product of
// the earlier ones. Butterfly j reads input q from j + q N / r, multiplies it by the twiddle factor exp(-2 pi i q (j % P) / (P r)), and
// writes output k to (j - j % P) r + j % P + k P.

const HALF = HELD / 2u;

var<workgroup> chip: array<vec2<f32>, HELD>;

// Multiplies by -i.
fn quarter(a: vec2<f32>) -> vec2<f32> {
    return vec2(a.y, -a.x);
}

struct Butterfly {
    reads: u32, // the index in `chip` of the first input
    apart: u32, // the stride between inputs
    turn: u32,  // input q is multiplied by root of unity number q * turn
    writes: u32, // the index in `chip` of the first output
    done: u32,  // the stride between outputs
}

fn number_turned(butterfly: Butterfly, q: u32) -> vec2<f32> {
    return times(chip[butterfly.reads + q * butterfly.apart], lists[numbers.roots + q * butterfly.turn]);
}

// Writes the symmetric outputs k and `other` (radix - k) of a butterfly: even - i * odd, and even + i * odd.
fn put_both(butterfly: Butterfly, k: u32, other: u32, even: vec2<f32>, odd: vec2<f32>) {
    chip[butterfly.writes + k * butterfly.done] = even + quarter(odd);
    chip[butterfly.writes + other * butterfly.done] = even - quarter(odd);
}

fn butterfly_two(b: Butterfly) {
    let first = chip[b.reads];
    let second = number_turned(b, 1u);
    chip[b.writes] = first + second;
    chip[b.writes + b.done] = first - second;
}

fn butterfly_four(b: Butterfly) {
    let first = chip[b.reads];
    let second = number_turned(b, 1u);
    let third = number_turned(b, 2u);
    let fourth = number_turned(b, 3u);
    put_both(b, 1u, 3u, first - third, second - fourth);
    chip[b.writes] = first + third + (second + fourth);
    chip[b.writes + 2u * b.done] = first + third - (second + fourth);
}

// sin(2 pi / 3). Likewise below, SIN_n and COS_n are those of 2 pi / n, and SIN_n_m and COS_n_m those of 2 pi m / n.
const SIN_3 = 0.8660254f;

fn butterfly_three(b: Butterfly) {
    let first = chip[b.reads];
    let second = number_turned(b, 1u);
    let third = number_turned(b, 2u);
    chip[b.writes] = first + (second + third);
    put_both(b, 1u, 2u, first - 0.5f * (second + third), SIN_3 * (second - third));
}

const COS_5 = 0.30901699f;
const COS_5_2 = -0.80901699f;
const SIN_5 = 0.95105652f;
const SIN_5_2 = 0.58778525f;

fn butterfly_five(b: Butterfly) {
    let first = chip[b.reads];
    let second = number_turned(b, 1u);
    let third = number_turned(b, 2u);
    let fourth = number_turned(b, 3u);
    let fifth = number_turned(b, 4u);
    let near = second + fifth;
    let far = third + fourth;
    let near_odd = second - fifth;
    let far_odd = third - fourth;
    chip[b.writes] = first + near + far;
    put_both(b, 1u, 4u, first + COS_5 * near + COS_5_2 * far, SIN_5 * near_odd + SIN_5_2 * far_odd);
    put_both(b, 2u, 3u, first + COS_5_2 * near + COS_5 * far, SIN_5_2 * near_odd - SIN_5 * far_odd);
}

const COS_7 = 0.6234898f;
const COS_7_2 = -0.22252093f;
const COS_7_3 = -0.90096887f;
const SIN_7 = 0.78183148f;
const SIN_7_2 = 0.97492791f;
const SIN_7_3 = 0.43388374f;

fn butterfly_seven(b: Butterfly) {
    let first = chip[b.reads];
    let second = number_turned(b, 1u);
    let third = number_turned(b, 2u);
    let fourth = number_turned(b, 3u);
    let fifth = number_turned(b, 4u);
    let sixth = number_turned(b, 5u);
    let seventh = number_turned(b, 6u);
    let near = second + seventh;
    let middle = third + sixth;
    let far = fourth + fifth;
    let near_odd = second - seventh;
    let middle_odd = third - sixth;
    let far_odd = fourth - fifth;
    chip[b.writes] = first + near + middle + far;
    put_both(b, 1u, 6u, first + COS_7 * near + COS_7_2 * middle + COS_7_3 * far,
             SIN_7 * near_odd + SIN_7_2 * middle_odd + SIN_7_3 * far_odd);
    put_both(b, 2u, 5u, first + COS_7_2 * near + COS_7_3 * middle + COS_7 * far,
             SIN_7_2 * near_odd - SIN_7_3 * middle_odd - SIN_7 * far_odd);
    put_both(b, 3u, 4u, first + COS_7_3 * near + COS_7 * middle + COS_7_2 * far,
             SIN_7_3 * near_odd - SIN_7 * middle_odd + SIN_7_2 * far_odd);
}

// Maps the workgroup's element number `i` to its line (x) and its position in that line (y). With `across`, consecutive values of `i` go to
// consecutive lines. Otherwise they go to consecutive positions of one line.
fn place_numbered(i: u32, length: u32, lines: u32, across: bool) -> vec2<u32> {
    if (across) {
        return vec2(i % lines, i / lines);
    }
    return vec2(i / length, i % length);
}

@compute @workgroup_size(WG)
fn main(@builtin(workgroup_id) group: vec3<u32>, @builtin(local_invocation_index) thread: u32) {
    let length = numbers.from_count;
    let first = group_number(group) * (HALF / length);
    if (first >= numbers.lines) {
        return;
    }
    let lines = min(HALF / length, numbers.lines - first);
    for (var i = thread; i < lines * length; i += WG) {
        let place = place_numbered(i, length, lines, flagged(FLAG_READ_ACROSS));
        let line = element_of_position(numbers.first_line + first + place.x, numbers.dimensions, FROM_STRIDES);
        chip[place.x * length + place.y] = number_read(numbers.from_base + line, place.y);
    }
    var half = 0u;
    var done = 1u;
    for (var factor = 0u; factor < numbers.levels; factor++) {
        let radix = (extra_of(FACTORS + factor / 8u) >> (factor % 8u * 4u)) & 15u;
        let each = length / radix;
        workgroupBarrier();
        for (var i = thread; i < lines * each; i += WG) {
            let j = i % each;
            let turn = j % done;
            let line = i / each * length;
            let butterfly = Butterfly(half + line + j, each, turn * (each / done), HALF - half + line + (j - turn) * radix + turn, done);
            if (radix == 4u) {
                butterfly_four(butterfly);
            } else if (radix == 2u) {
                butterfly_two(butterfly);
            } else if (radix == 3u) {
                butterfly_three(butterfly);
            } else if (radix == 5u) {
                butterfly_five(butterfly);
            } else {
                butterfly_seven(butterfly);
            }
        }
        half = HALF - half;
        done *= radix;
    }
    workgroupBarrier();
    for (var i = thread; i < lines * numbers.to_count; i += WG) {
        let place = place_numbered(i, numbers.to_count, lines, flagged(FLAG_WRITE_ACROSS));
        let line = element_of_position(numbers.first_line + first + place.x, numbers.dimensions, TO_STRIDES);
        let column = half + place.x * length;
        var number = chip[column + place.y % length];
        if (flagged(FLAG_WRITE_UNFOLDED)) {
            number = pair_unfolded(place.y, number, chip[column + (length - place.y) % length]);
        }
        number_write(numbers.to_base + line, place.y, number);
    }
}
