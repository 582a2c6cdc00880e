// SPDX-License-Identifier: AGPL-3.0-or-later
// transform_sides.wgsl - the FFT's loads and stores, with the conversions for real, inverse and zero-padded transforms.

fn cell_read(at: u32) -> Cell {
    if (SOURCE == SIDE_INPUT) {
        return input[at];
    }
    if (SOURCE == SIDE_VALUES) {
        return values[at];
    }
    return scratch[at];
}

fn cell_write(at: u32, cell: Cell) {
    if (SINK == SIDE_VALUES) {
        values[at] = cell;
    } else {
        scratch[at] = cell;
    }
}

// Preprocessing for an inverse real FFT, which is computed as a complex FFT of half the length, M = numbers.from_count. Returns input n of
// that FFT, 2 (E + i O), from the spectrum's values n and M - n. Here E and O are value n of the transforms of the even and the odd
// samples, and the spectrum's value n is E + w O, with w = exp(-pi i n / M).
fn pair_folded(line: u32, n: u32) -> vec2<f32> {
    var low = pair_read(line, n);
    var high = conjugate(pair_read(line, numbers.from_count - n));
    if (n == 0u) {
        low.y = 0.0f;
        high.y = 0.0f;
    }
    let odd = times(low - high, conjugate(lists[numbers.halves + n]));
    return low + high + vec2(-odd.y, odd.x);
}

// Postprocessing for a real FFT, which is computed as a complex FFT of half the length, M. Returns value k of the real input's spectrum,
// given outputs k (`number`) and M - k (`mirrored`) of the complex FFT.
fn pair_unfolded(k: u32, number: vec2<f32>, mirrored: vec2<f32>) -> vec2<f32> {
    let odd = times(number - conjugate(mirrored), lists[numbers.halves + k]);
    return 0.5f * (number + conjugate(mirrored) + vec2(odd.y, -odd.x));
}

// Returns value n of a Hermitian spectrum of odd length, of which only the first half is stored. The second half is its mirrored conjugate.
fn pair_mirrored(line: u32, n: u32) -> vec2<f32> {
    if (n > numbers.from_count / 2u) {
        return conjugate(pair_read(line, numbers.from_count - n));
    }
    return vec2(pair_read(line, n).x, select(pair_read(line, n).y, 0.0f, n == 0u));
}

// Returns input n of the line that starts at word `line`, with the preprocessing that the flags ask for. Past the line's end it returns 0.
fn number_read(line: u32, n: u32) -> vec2<f32> {
    if (n >= numbers.from_count) {
        return vec2(0.0f, 0.0f);
    }
    var number: vec2<f32>;
    if (flagged(FLAG_READ_FOLDED)) {
        number = pair_folded(line, n);
    } else if (flagged(FLAG_READ_MIRRORED)) {
        number = pair_mirrored(line, n);
    } else {
        number = pair_read(line, n);
    }
    if (flagged(FLAG_READ_SWAPPED)) {
        number = number.yx;
    }
    if (flagged(FLAG_READ_FACTORS)) {
        number = times(number, lists[numbers.from_factors + n]);
    }
    return number;
}

fn number_write(line: u32, place: u32, found: vec2<f32>) {
    var n = place;
    if (flagged(FLAG_WRITE_BACKWARDS)) {
        n = (0u - n) & ((1u << numbers.line_levels) - 1u);
    }
    if (n >= numbers.to_count) {
        return;
    }
    var number = found;
    if (flagged(FLAG_WRITE_FACTORS)) {
        number = times(number, lists[numbers.to_factors + n]);
    }
    if (flagged(FLAG_WRITE_SWAPPED)) {
        number = number.yx;
    }
    pair_write(line, n, numbers.scale * number);
}
