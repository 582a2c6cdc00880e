// SPDX-License-Identifier: AGPL-3.0-or-later
// step_items.wgsl - a step of the filter's sweep over any items: strided or 64-bit elements, or entries. Bit u is item at + u * loaders().

const IN_LOAD = 1u;

var<private> loaded: array<Item, UNROLL>;

struct Limit {
    entry: Entry,
    is_included: bool,
}

fn limit_of(part: Part, entry: Entry, is_included: bool) -> Limit {
    return Limit(entry, is_included);
}

fn loads_of(part: Part) -> u32 {
    return part.count;
}

fn skew_of(part: Part) -> u32 {
    return 0u;
}

fn load_step(part: Part, at: u32) {
    @each loaded[$] = item_at(part, at + $u * loaders(), part.count);
}

// Returns whether the item at position `place` passes if its key ties with that of `limit`.
fn tie_passes(part: Part, place: u32, limit: Limit) -> bool {
    let index = item_index(part, min(place, part.count - 1u));
    return (index < limit.entry.index) | (limit.is_included & (index == limit.entry.index));
}

// Returns a bit mask of the items in `loaded` that sort before `limit`, or equal an included limit. Indices are fetched only if a key ties,
// because that can cost reads from scratch. One branch serves all items: with one for each, SwiftShader's compiler can run out of memory.
fn step_before(part: Part, at: u32, limit: Limit) -> u32 {
    var mask = 0u;
    var ties = 0u;
    @each mask |= select(0u, 1u << $u, key_before(item_key(loaded[$]), limit.entry.key));
    @each ties |= select(0u, 1u << $u, key_equal(item_key(loaded[$]), limit.entry.key));
    if (ties != 0u) {
        @each mask |= select(0u, ties & (1u << $u), tie_passes(part, at + $u * loaders(), limit));
    }
    return mask;
}
