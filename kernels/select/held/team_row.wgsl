// SPDX-License-Identifier: AGPL-3.0-or-later
// team_row.wgsl - the first few ranks of short rows, as in expert routing. A team of RUN threads holds a row, and k is at most RUN.
//
//     1. An element becomes one word: its key, followed by its column. Ordering two words is a min and a max.
//     2. Each thread sorts its words by a network. Compilers drop the comparisons that the first QUEUE words do not depend on.
//     3. In each of k rounds, the team finds its least first word, whose owner drops it.
//
// A key of 32 bits leaves no room for a column. The word then has the key's distance from the row's least key. Each thread's own least key
// bounds the k-th, and usually so closely that the distances fit. If not, they lose their low bits, which matters only if the k-th word
// then ties with a different key. In that case the rounds are repeated on the low bits.

const RUN = WG / PARTS;
const COLUMN_BITS = 32u - countLeadingZeros(RUN * UNROLL - 1u);
const SURE_ROUNDS = (QUEUE - BITS / 32u) / 2u + 1u; // with a smaller k, there is another kernel
const MAX_DISTANCE = 0xffffffffu >> COLUMN_BITS;

var<workgroup> winner_keys: array<u32, WG>;
var<workgroup> winner_columns: array<u32, WG>;

var<private> words: array<u32, UNROLL + 1u>; // and then the greatest word. With 32 bits, their columns lack the thread's number.

struct Rounds {
    column: u32, // of the round that has this thread's number in its team
    last: u32,   // the word of round k, counting from 1,
    next: u32,   // and with 32 bits, that of one more
}

fn order_words(first: u32, second: u32) {
    let least = min(words[first], words[second]);
    words[second] = max(words[first], words[second]);
    words[first] = least;
}

// Returns the team's least word, and removes it.
fn take_least(thread: u32) -> u32 {
    let own = words[0] | select(0u, thread % RUN, BITS == 32u);
    let least = team_min(own, thread);
    @each words[$] = select(words[$], words[$u + 1u], own == least);
    return least;
}

fn play_round(number: u32, before: Rounds, thread: u32) -> Rounds {
    let word = take_least(thread);
    return Rounds(select(before.column, word, number == thread % RUN), before.next, word);
}

fn play_rounds(thread: u32) -> Rounds {
    words[UNROLL] = 0xffffffffu;
    @network order_words($u, $$u);
    var rounds = Rounds();
    @queue if ($u < SURE_ROUNDS || $u < numbers.width + BITS / 32u) { rounds = play_round($u, rounds, thread); }
    rounds.column &= (1u << COLUMN_BITS) - 1u;
    return rounds;
}

// Returns whether the row has different keys among the `count` from `low` on. A count of 0 stands for 2^32.
fn has_different_keys(low: u32, count: u32, thread: u32) -> bool {
    let last = low + min(count - 1u, ~low);
    var below_last = 0xffffffffu;
    @each below_last = min(below_last, last - keys[$]);
    return low + team_min(least_distance(low), thread) != last - team_min(below_last, thread);
}

// Returns the column of one of the k winners, in no certain order.
fn winner_of_wide_keys(thread: u32) -> u32 {
    let own = least_distance(0u);
    let low = team_min(own, thread);
    let span = ~team_min(~own, thread) - low;
    let shift = COLUMN_BITS - min(countLeadingZeros(min(span, 0xfffffffeu) + 1u), COLUMN_BITS);
    @each words[$] = (min((keys[$] - low) >> shift, MAX_DISTANCE) << COLUMN_BITS) + $u * RUN;
    var rounds = play_rounds(thread);

    let last = rounds.last >> COLUMN_BITS;
    let is_tied = shift != 0u && last == (rounds.next >> COLUMN_BITS);
    let tied = low + (last << shift);
    // The greatest distance also stands for all that are beyond it.
    let count = select(1u << shift, 0u, last == MAX_DISTANCE);
    if (!is_any(is_tied)) {
        return rounds.column;
    }
    if (is_any(has_different_keys(tied, count, thread) & is_tied)) {
        @each words[$] = (select(min(keys[$] - tied, MAX_DISTANCE - 1u) + 1u, 0u, keys[$] < tied) << COLUMN_BITS) + $u * RUN;
        rounds = play_rounds(thread);
    }
    return rounds.column;
}

// Returns the place of this thread's winner among those of its team: by key and column, or by column alone.
fn place_of(part: Part, column: u32, thread: u32) -> u32 {
    var key = select(0xffffffffu, 0u, flagged(FLAG_UNSORTED));
    if (!flagged(FLAG_UNSORTED) && column < part.count && thread % RUN < numbers.width) {
        key = key_of(element_of(part, column));
    }
    winner_keys[thread] = key;
    winner_columns[thread] = column;
    workgroupBarrier();

    var place = 0u;
    let first = thread / RUN * RUN;
    for (var other = first; other < first + numbers.width; other++) {
        place += select(0u, 1u, (winner_keys[other] < key) | ((winner_keys[other] == key) & (winner_columns[other] < column)));
    }
    return place;
}

// A team without a row has only padding. It takes part in all steps, since these involve other teams.
@compute @workgroup_size(WG)
fn main(@builtin(workgroup_id) group: vec3<u32>, @builtin(local_invocation_index) thread: u32) {
    let number = group_number(group) * PARTS + thread / RUN;
    let is_idle = part_is_idle(number);
    var part = part_numbered(min(number, numbers.rows - 1u));
    part.count = select(part.count, 0u, is_idle);
    begin_teams(thread);
    load_keys(part, 0u, thread);

    var column = 0u;
    if (BITS == 32u) {
        column = winner_of_wide_keys(thread);
    } else {
        @each words[$] = keys[$] + thread % RUN + $u * RUN;
        column = play_rounds(thread).column;
    }

    var place = thread % RUN;
    if (BITS == 32u || flagged(FLAG_UNSORTED)) {
        place = place_of(part, column, thread);
    }
    if (thread % RUN < numbers.width && column < part.count) {
        output_column(part, place, column);
    } else if (thread % RUN < numbers.width && !is_idle) {
        output_nothing(part, place);
    }
    report_held();
}
