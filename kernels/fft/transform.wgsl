// SPDX-License-Identifier: AGPL-3.0-or-later
// transform.wgsl - FFTs of 2^levels complex numbers each, in registers and workgroup memory. Each such FFT is called a column.
//
// A line is a one-dimensional slice of the array. If it fits on the chip, it is one column. A longer line, of N numbers, takes several
// dispatches, each a Stockham stage whose columns have R numbers with stride N / R. If the earlier stages computed transforms of length P,
// the inputs are first multiplied by twiddle factors of order P R. So a dispatch reads and writes each number once:
//     column j reads j + r N / R, and writes (j / P) P R + j % P + k P.
//
// A column is transformed in place. A thread holds UNROLL numbers, whose positions differ in the highest bits. It runs the butterfly levels
// of these bits, and then exchanges numbers with other threads to get the next bits, until none is left. The results are in bit-reversed
// order.

// A thread's role. A team (a workgroup or a subgroup) transforms several columns at once. `column` is the one that this thread works on,
// and `member` is the thread's number among those that share that column.
struct Seat {
    column: u32,
    member: u32,
}

var<private> held: array<vec2<f32>, UNROLL>;
var<private> seat: Seat;
var<private> beyond: vec2<f32>; // the extra, last output of a real FFT (the Nyquist frequency)

// Returns the role of thread number `thread` of a team. With `across`, adjacent threads work on adjacent columns. Otherwise they share one.
fn seat_of(thread: u32, across: bool) -> Seat {
    let members = numbers.levels - LEVELS; // 2^members threads share a column
    if (across) {
        let columns = TEAM_LEVELS - members;
        return Seat(thread & ((1u << columns) - 1u), thread >> columns);
    }
    return Seat(thread >> members, thread & ((1u << members) - 1u));
}

struct Column {
    line: u32,
    place: u32, // among the columns of its line
}

fn column_numbered(number: u32) -> Column {
    let levels = numbers.line_levels - numbers.levels;
    if (flagged(FLAG_LINES_ACROSS)) {
        return Column(numbers.first_line + number % numbers.lines, number / numbers.lines);
    }
    return Column(numbers.first_line + (number >> levels), number & ((1u << levels) - 1u));
}

// Returns the twiddle factor exp(-2 pi i index / 2^levels) from a table. `levels` is at most that of a column.
fn root(index: u32, levels: u32) -> vec2<f32> {
    return lists[numbers.roots + (index << (numbers.root_levels - levels))];
}

// Returns the twiddle factor exp(-2 pi i index / N) for a long line of N numbers, as a product from a coarse and a fine table.
fn line_root(index: u32) -> vec2<f32> {
    let levels = numbers.line_levels - numbers.root_levels;
    return times(lists[numbers.roots + (index >> levels)], lists[numbers.fine_roots + (index & ((1u << levels) - 1u))]);
}

fn column_read(number: u32) {
    if (number >= numbers.columns) {
        @each held[$] = vec2(0.0f, 0.0f);
        return;
    }
    let column = column_numbered(number);
    let line = numbers.from_base + element_of_position(column.line, numbers.dimensions, FROM_STRIDES);
    let members = numbers.levels - LEVELS;
    let apart = numbers.line_levels - numbers.levels;
    @each held[$] = number_read(line, column.place + ((seat.member + ($u << members)) << apart));
    if (numbers.done_levels > 0u) {
        let turn = (column.place & ((1u << numbers.done_levels) - 1u)) << (apart - numbers.done_levels);
        @each held[$] = times(held[$], line_root(turn * (seat.member + ($u << members))));
    }
}

fn column_write(number: u32) {
    if (number >= numbers.columns) {
        return;
    }
    let column = column_numbered(number);
    let line = numbers.to_base + element_of_position(column.line, numbers.dimensions, TO_STRIDES);
    let done = numbers.done_levels;
    let place = ((column.place >> done) << (done + numbers.levels)) + (column.place & ((1u << done) - 1u));
    @each number_write(line, place + (result_held($u) << done), held[$]);
    if (flagged(FLAG_WRITE_UNFOLDED) && seat.member == 0u) {
        number_write(line, numbers.to_count - 1u, beyond);
    }
}

// Reverses the LEVELS bits of a register index.
fn reversed(index: u32) -> u32 {
    return (reverseBits(index) >> (31u - LEVELS)) >> 1u;
}

// Loads the team's columns, starting with column number `first`, and transforms them. The results stay in `held`: see result_held().
fn columns_transform(first: u32, thread: u32) {
    seat = seat_of(thread, flagged(FLAG_READ_ACROSS));
    column_read(first + seat.column);
    var left = numbers.levels;
    loop {
        butterflies(min(left, LEVELS));
        if (left <= LEVELS) {
            break;
        }
        left -= LEVELS;
        let place = seat.member & ((1u << left) - 1u);
        @each if ($u > 0u) { held[$] = times(held[$], root(place * reversed($u), left + LEVELS)); }
        exchange(left, thread);
    }
}
