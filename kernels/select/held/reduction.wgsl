// SPDX-License-Identifier: AGPL-3.0-or-later
// reduction.wgsl - the first rank of a part: its least key, at the least index. reduce_held.wgsl or reduce_items.wgsl reads them.
//
// A thread keeps only its least key, and the step in which it first saw that. The threads that have the part's least key then read that
// step again, to find the index.

const RUN = 32u;

var<workgroup> least: array<atomic<u32>, KEY_WORDS + 1u>; // the words of the key, and then the position

// Returns whether no thread that is still a candidate has a smaller word.
fn is_least(is_candidate: bool, word: u32, value: u32) -> bool {
    if (is_candidate) {
        atomicMin(&least[word], value);
    }
    workgroupBarrier();
    return is_candidate && atomicLoad(&least[word]) == value;
}

// Returns the position of the first least item of this thread's step that begins at `first`.
fn position_in_step(part: Part, first: u32, thread: u32) -> u32 {
    var position = first + thread % RUN;
    var best = item_key(item_at(part, position, part.count));
    for (var at = position + RUN; at < min(first + RUN * UNROLL, part.count); at += RUN) {
        let key = item_key(item_at(part, at, part.count));
        position = select(position, at, key_before(key, best));
        best = select(best, key, key_before(key, best));
    }
    return position;
}

fn serve(part: Part, thread: u32) {
    if (thread <= KEY_WORDS) {
        atomicStore(&least[thread], 0xffffffffu);
    }
    workgroupBarrier();

    var best_first = thread / RUN * RUN * UNROLL;
    var is_candidate = best_first + thread % RUN < part.count;
    var best = Key(0xffffffffu);
    for (var first = best_first; first < part.count; first += STEP) {
        let key = least_of_step(part, first, thread);
        best_first = select(best_first, first, key_before(key, best));
        best = select(best, key, key_before(key, best));
    }

    for (var word = 0u; word < KEY_WORDS; word++) {
        is_candidate = is_least(is_candidate, word, key_word(best, word));
    }
    var position = 0u;
    if (is_candidate) {
        position = position_in_step(part, best_first, thread);
    }
    let has_won = is_least(is_candidate, KEY_WORDS, position);
    if (has_won || (part.count == 0u && thread == 0u)) {
        leave(part, position);
    }
}
