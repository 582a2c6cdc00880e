// SPDX-License-Identifier: AGPL-3.0-or-later
// reduce_items.wgsl - a step of reduction.wgsl over 64-bit elements, or entries.

fn least_of_step(part: Part, first: u32, thread: u32) -> Key {
    let at = first + thread % RUN;
    @each let key$ = select(Key(0xffffffffu), item_key(item_at(part, at + $u * RUN, part.count)), at + $u * RUN < part.count);
    var least_key = Key(0xffffffffu);
    @each least_key = select(least_key, key$, key_before(key$, least_key));
    return least_key;
}
