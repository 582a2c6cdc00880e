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

// Returns whether the item at position `place`, whose key is `key`, sorts before `limit`, or equals an included limit. The index is fetched
// only if the keys tie, because that can cost a read from scratch.
fn item_before(part: Part, place: u32, key: Key, limit: Limit) -> bool {
    if (key_equal(key, limit.entry.key)) {
        let index = item_index(part, place);
        return (index < limit.entry.index) | (limit.is_included & (index == limit.entry.index));
    }
    return key_before(key, limit.entry.key);
}

// Returns a bit mask of the items in `loaded` for which item_before() is true.
fn step_before(part: Part, at: u32, limit: Limit) -> u32 {
    var mask = 0u;
    @each mask |= select(0u, 1u << $u, item_before(part, at + $u * loaders(), item_key(loaded[$]), limit));
    return mask;
}
