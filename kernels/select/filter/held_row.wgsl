// SPDX-License-Identifier: AGPL-3.0-or-later
// held_row.wgsl - the first k ranks, in index order, of a row that fits in a workgroup's registers. It needs no sample, sort or scratch.
//
//     1. Each thread holds UNROLL keys of up to 32 bits. Threads beyond the row's length have none.
//     2. A radix selection over these registers finds the k-th key. It ends early if all entries of a bin are winners.
//     3. Each thread gets a bit for each of UNROLL neighboring columns. One prefix sum over these bits gives the winners their places, and
//        decides which of the entries with the k-th key are among them.
//
// RUN threads load neighboring columns, so step 3 transposes their bits. With RUN and UNROLL of 4:
//
//     thread 0 holds columns   0 4  8 12      and places columns    0  1  2  3
//     thread 1                 1 5  9 13                            4  5  6  7
//
// Columns beyond the row's end get the greatest key. They lose every tie by their index, so they are never among the k.

const RESIDENT_THREADS = 1024u; // threads of this kernel that should fit on a multiprocessor
const RUN = min(UNROLL, 16u);
const TURNS = UNROLL / RUN; // 1 or 2: the loads of a run that one thread places

// A scanner is a thread that sums 16 bins for the prefix sum. The histogram is followed by 32 spare bins, one for each of 32 adjacent
// threads. A key outside the range being searched is counted after that range's bins, at the latest in a spare bin, and ignored.
const LOG_SCANNERS = min(31u - countLeadingZeros(WG), 7u);
const SCANNERS = 1u << LOG_SCANNERS;
const DIGIT_BITS = LOG_SCANNERS + 4u;
const BINS = 16u * SCANNERS;
const BLOCKS = (WG + 63u) / 64u; // blocks of 64 threads

var<workgroup> bins: array<atomic<u32>, 17u * SCANNERS>; // later the threads' bits, and then the winners' columns
var<workgroup> thread_sums: array<u32, WG>;
var<workgroup> group_sums: array<atomic<u32>, 9u * BLOCKS>; // the sums of each 8 threads, followed by those of each 64
var<workgroup> found_bin: atomic<u32>;
var<workgroup> found_winners: atomic<u32>; // the entries of that bin that are among the k
var<workgroup> found_losers: atomic<u32>;  // the entries of that bin that are not

var<private> keys: array<u32, UNROLL>;

// The search state: the k-th key is in [low, low + span]. Of the entries with keys in this range, the first `winners` are among the top k,
// and the other `losers` are not.
struct Edge {
    low: u32,
    span: u32,
    winners: u32,
    losers: u32,
}

fn clear_sums(thread: u32) {
    if (thread < 9u * BLOCKS) {
        atomicStore(&group_sums[thread], 0u);
    }
}

fn publish_sum(thread: u32, sum: u32) {
    thread_sums[thread] = sum;
    if (sum != 0u) {
        atomicAdd(&group_sums[thread / 8u], sum);
        atomicAdd(&group_sums[8u * BLOCKS + thread / 64u], sum);
    }
}

// Exclusive prefix sum: returns the total that the threads before `thread` passed to publish_sum(). `threads` is how many took part.
fn sum_before(thread: u32, threads: u32) -> u32 {
    var sum = 0u;
    @each 7 sum += select(0u, thread_sums[(thread & ~7u) + $u], $u < thread % 8u);
    @each 7 sum += select(0u, atomicLoad(&group_sums[thread / 64u * 8u + $u]), $u < thread / 8u % 8u);
    for (var block = 0u; (block + 1u) * 64u < threads; block++) {
        sum += select(0u, atomicLoad(&group_sums[8u * BLOCKS + block]), block < thread / 64u);
    }
    return sum;
}

// Converts the raw elements in `keys` to keys that sort like those of key_of(), with fewer instructions. A float is first converted from
// sign and magnitude to two's complement, which makes -0 equal to +0. A wrapping addition then moves the NaNs of both signs to the end of
// the order where NaN belongs, and a clamp gives them all the same key.
fn make_keys() {
    let sign_bit = numbers.negative_zero.x; // 0 for integers
    let last_positive = sign_bit - 1u;
    let direction = 1u - 2u * (numbers.flip.x & 1u);
    let first_nan = 2u * numbers.infinity.x + 1u;

    var rotation = numbers.flip.x;
    var least = 0u;
    var greatest = MASK;
    if (sign_bit != 0u && key_of_nan() == 0u) {
        rotation = ~numbers.infinity.x;
        least = MASK - first_nan;
    } else if (sign_bit != 0u) {
        rotation = numbers.infinity.x;
        greatest = first_nan;
    }

    @each keys[$] = select(keys[$], sign_bit - keys[$], keys[$] > last_positive);
    @each keys[$] = clamp((keys[$] * direction + rotation) & MASK, least, greatest);
}

// Loads this thread's UNROLL elements into `keys`, and converts them to keys. A run of RUN adjacent threads loads RUN * UNROLL consecutive
// columns, of which `first` is the first.
fn load_keys(part: Part, first: u32, thread: u32) {
    let column = first + thread % RUN;
    let is_full = first + RUN * UNROLL <= part.count;

    if (is_full && is_contiguous()) {
        // The mask changes nothing, as no binding has 2^30 words. But it rules out overflow, so compilers use one address register for all
        // loads.
        let word = ((part.base + column) / PER_WORD) & 0x3fffffffu;
        @each keys[$] = (input[word + $u * RUN / PER_WORD] >> ((part.base + column) % PER_WORD * BITS)) & MASK;
        reads += UNROLL;
    } else {
        @each keys[$] = item_at(part, column + $u * RUN, part.count);
    }

    make_keys();
    if (!is_full) {
        let present = (part.count + RUN - 1u - column) / RUN;
        @each keys[$] = select(MASK, keys[$], $u < present);
    }
}

// Returns the key's histogram bin. A key outside the edge's range gets a bin after those of the range, at most `spare`.
fn bin_of(key: u32, edge: Edge, shift: u32, spare: u32) -> u32 {
    return min((key - edge.low) >> shift, spare);
}

// Finds the histogram bin that contains the entry of rank `rank` (from 0), and stores it in found_bin. found_winners gets the number of
// that bin's entries up to and including that rank, and found_losers the number of the others.
fn find_bin(rank: u32, thread: u32) {
    var sum = 0u;
    if (thread < SCANNERS) {
        // The XOR makes adjacent threads visit their 16 bins in different orders, which avoids bank conflicts.
        for (var i = 0u; i < 16u; i++) {
            sum += atomicLoad(&bins[(thread * 16u + thread / 2u % 16u) ^ i]);
        }
        publish_sum(thread, sum);
    }
    workgroupBarrier();

    if (sum == 0u) {
        return;
    }
    let rest = rank - sum_before(thread, SCANNERS);
    // Only one scanner's bins contain the rank.
    if (rest < sum) {
        var before = 0u;
        var found = vec3(0u); // the bin, its start and its end
        for (var i = 0u; i < 16u; i++) {
            let end = before + atomicLoad(&bins[thread * 16u + i]);
            found = select(found, vec3(i, before, end), before <= rest);
            before = end;
        }

        atomicStore(&found_bin, thread * 16u + found.x);
        atomicStore(&found_winners, rest + 1u - found.y);
        atomicStore(&found_losers, found.z - rest - 1u);
    }
}

fn find_edge(k: u32, has_keys: bool, thread: u32) -> Edge {
    // Atomic additions to one address are serialized. So a thread guesses a frequent key (such as 0 after a ReLU) from three of its keys,
    // and adds all copies of that key with a single atomic.
    let usual = select(keys[UNROLL - 1u], keys[0], keys[0] == keys[UNROLL / 2u]);
    var copies = 0u;
    if (has_keys && (usual == keys[0] || usual == keys[UNROLL / 2u])) {
        @each copies += select(0u, 1u, keys[$] == usual);
    }

    let spare = BINS + thread % 32u;
    var edge = Edge(0u, MASK, k, 0u);
    var shift = BITS;
    loop {
        shift -= min(shift, DIGIT_BITS);

        for (var first = 0u; first < BINS; first += WG) {
            atomicStore(&bins[select((first + thread) % BINS, first + thread, BINS % WG == 0u)], 0u);
        }
        atomicStore(&bins[spare], 0u);
        clear_sums(thread);
        workgroupBarrier();

        if (copies != 0u) {
            @each atomicAdd(&bins[select(bin_of(keys[$], edge, shift, spare), spare, keys[$] == usual)], 1u);
            atomicAdd(&bins[bin_of(usual, edge, shift, spare)], copies);
        } else if (has_keys) {
            @each atomicAdd(&bins[bin_of(keys[$], edge, shift, spare)], 1u);
        }
        workgroupBarrier();

        find_bin(edge.winners - 1u, thread);
        let losers = workgroupUniformLoad(&found_losers);
        edge = Edge(edge.low + (atomicLoad(&found_bin) << shift), (1u << shift) - 1u, atomicLoad(&found_winners), losers);
        if (losers == 0u || shift == 0u) {
            break;
        }
    }
    return edge;
}

// Returns a bit mask of this thread's keys that are at most `last`, in the bit order that transposed() expects.
fn keys_up_to(last: u32) -> u32 {
    var mask = 0u;
    @each mask |= select(0u, 1u << ($u % TURNS * RUN + $u / TURNS), keys[$] <= last);
    return mask;
}

// Transposes the masks from keys_up_to(), which the threads have stored at bins[at + thread]. Returns a mask of this thread's UNROLL
// consecutive columns, as in the diagram at the top of this file.
fn transposed(at: u32, thread: u32) -> u32 {
    var mask = 0u;
    for (var i = 0u; i < RUN; i++) {
        mask |= ((atomicLoad(&bins[at + thread / RUN * RUN + i]) >> (thread % RUN)) & (1u | ((TURNS - 1u) << RUN))) << i;
    }
    return mask;
}

// Returns a bit mask (x) of the top-k entries among this thread's UNROLL consecutive columns, and the output position (y) of the first.
fn find_winners(part: Part, thread: u32) -> vec2<u32> {
    let first = thread / RUN * RUN * UNROLL;
    let has_keys = first < part.count;
    if (has_keys) {
        load_keys(part, first, thread);
    }
    let edge = find_edge(part.hi, has_keys, thread);

    let has_ties = has_keys && edge.losers != 0u;
    clear_sums(thread);
    if (has_keys) {
        atomicStore(&bins[thread], keys_up_to(edge.low + edge.span));
    }
    if (has_ties) {
        atomicStore(&bins[WG + thread], select(0u, keys_up_to(edge.low - 1u), edge.low != 0u));
    }
    workgroupBarrier();

    var winners = 0u;
    var tied = 0u;
    if (has_keys) {
        winners = transposed(0u, thread);
    }
    if (has_ties) {
        tied = winners & ~transposed(WG, thread);
        winners &= ~tied;
    }

    // One prefix sum counts both the sure winners (low 16 bits) and the ties with the k-th key (high 16 bits).
    publish_sum(thread, countOneBits(winners) | (countOneBits(tied) << 16u));
    workgroupBarrier();
    if ((winners | tied) == 0u) {
        return vec2(0u);
    }

    let before = sum_before(thread, WG);
    let tied_before = min(before >> 16u, edge.winners);

    // Ties win in index order, up to edge.winners of them. At most one thread has both winning and losing ties, and needs this loop.
    var losers = select(0u, tied, countOneBits(tied) > edge.winners - tied_before);
    for (var place = tied_before; place < edge.winners && losers != 0u; place++) {
        losers &= losers - 1u;
    }
    return vec2(winners | (tied & ~losers), (before & 0xffffu) + tied_before);
}

// Returns the index in `bins` at which output `number` is staged. It skips one word in 17, because threads whose columns are all winners
// would otherwise write to the same memory bank.
fn staged_at(number: u32) -> u32 {
    return number + number / 16u;
}

// Writes the `count` columns staged in `bins` to the outputs, from position `start` on. Adjacent threads write adjacent words, even for
// 64-bit indices, so the stores are coalesced.
fn output_staged(part: Part, start: u32, count: u32, thread: u32) {
    if (flagged(FLAG_VALUES)) {
        let at = numbers.values_base + part.output_row * numbers.values_stride + start;
        for (var number = thread; number < count; number += 4u * WG) {
            @each 4 let value$ = element_of(part, atomicLoad(&bins[staged_at(min(number + $u * WG, count - 1u))]));
            @each 4 if (number + $u * WG < count) { value_store(at + number + $u * WG, value$); }
        }
    }

    if (flagged(FLAG_INDICES)) {
        let wide = select(0u, 1u, flagged(FLAG_WIDE_INDICES));
        let at = (numbers.indices_base + part.output_row * numbers.indices_stride + start) << wide;
        var staged = staged_at(thread >> wide);
        for (var word = thread; word < (count << wide); word += WG) {
            indices[at + word] = select(0u, atomicLoad(&bins[staged]), (thread & wide) == 0u);
            staged += staged_at(WG >> wide);
        }
    }
}

fn serve(part: Part, thread: u32) {
    // If the whole row is wanted, or none of it, there is nothing to select.
    let is_cut = part.hi < part.count && part.hi > 0u;
    var winners = 0u;
    var place = 0u;
    if (is_cut) {
        let found = find_winners(part, thread);
        winners = found.x;
        place = found.y;
    }

    // Stage the winners' columns in `bins`, BINS at a time, and write them out.
    let end = place + countOneBits(winners);
    for (var start = 0u; start < part.hi; start += BINS) {
        let count = min(part.hi - start, BINS);
        for (var number = thread; !is_cut && number < count; number += WG) {
            atomicStore(&bins[staged_at(number)], start + number);
        }

        while (place < min(end, start + BINS)) {
            atomicStore(&bins[staged_at(place % BINS)], thread * UNROLL + firstTrailingBit(winners));
            winners &= winners - 1u;
            place++;
        }

        workgroupBarrier();
        output_staged(part, start, count, thread);
        workgroupBarrier();
    }

    output_filler(part, thread);
}
