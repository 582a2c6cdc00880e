// SPDX-License-Identifier: AGPL-3.0-or-later
// attention_scores.wgsl - what the attention kernels share: their operands, and the masking of scores.
//
// The axis groups are 0: batches and key heads, 1: the query heads of a group, 2: queries, 3: keys. Features are contiguous, and are in no
// group. Slots 0 to 3 are the queries, keys, values and the mask. Slot 4 is the number of keys that exist in a forward pass, and dy in a
// backward pass. A job may cover only some of the call's queries and keys.
//
// args[1]: the features of a key, those of a value, the call's keys, and the first of these in the job. args[2].x: the job's query i sees
// its keys up to i + this, if all keys exist.

const PASS = KIND & 3u; // ST_ATTENTION_* of accelerator.h
const HAS_BOOL_MASK = (KIND & 4u) != 0u;
const HAS_DROPOUT = (KIND & 8u) != 0u;

const FORWARD = 0u;
const TO_QUERIES = 1u;
const TO_KEYS = 2u;
const TO_VALUES = 3u;

// The lowest finite float32. Running maxima start here, not at -infinity, because a masked score (-infinity) minus -infinity would be NaN.
const MIN_SCORE = -3.4028234e38f;

struct Visible {
    keys: u32,     // of the job's
    diagonal: i32, // query i sees the keys up to i + diagonal
}

fn find_visible() -> Visible {
    let total = parameters.args[1].z;
    var present = total;
    if (PASS == FORWARD) {
        let given = read4(parameters.first.high.x);
        present = select(select(total, 0u, given.y >= SIGN_BIT), min(given.x, total), given.y == 0u);
    }
    let first = min(parameters.args[1].w, present);
    return Visible(min(parameters.counts.w, present - first), bitcast<i32>(parameters.args[2].x) - i32(total - present));
}

fn is_visible(visible: Visible, query: u32, key: u32) -> bool {
    return query < parameters.counts.z && key < visible.keys && i32(key) - i32(query) <= visible.diagonal;
}

fn pair_at(head: Places, query: u32, key: u32) -> Places {
    return stepped(stepped(head, parameters.slowest[2], query), parameters.slowest[3], key);
}

// Scales the dot product of a query and a key, and applies the mask. opaque() fixes the rounding, so that all passes get bit-identical
// scores, and a backward pass never finds one above the maximum that the forward pass saved.
fn masked_score(product: f32, mask_at: u32) -> f32 {
    let score = opaque(product * the_scale());
    if (HAS_BOOL_MASK) {
        return select(lowest(), score, read3(mask_at).x != 0u);
    }
    return opaque(score + load3(mask_at));
}

fn exp_below(score: f32, largest: f32) -> f32 {
    return select(fn_exp(minus(score, largest)), 0.0f, bits_of(score) == (INFINITY_BITS | SIGN_BIT));
}

// Returns 1 / sum, the softmax's normalizing factor. If all keys of a query are masked, the sum is 0, and this returns 0 to give a 0
// output.
fn share_of(sum: f32) -> f32 {
    return select(over(1.0f, sum), 0.0f, size_bits(sum) == 0u);
}

fn each_exp_below(a: vec4<f32>, b: vec4<f32>) -> vec4<f32> {
    return vec4<f32>(exp_below(a.x, b.x), exp_below(a.y, b.y), exp_below(a.z, b.z), exp_below(a.w, b.w));
}

fn each_max(a: vec4<f32>, b: vec4<f32>) -> vec4<f32> {
    return vec4<f32>(max(a.x, b.x), max(a.y, b.y), max(a.z, b.z), max(a.w, b.w));
}

fn each_product(a: vec4<f32>, b: vec4<f32>) -> vec4<f32> {
    return vec4<f32>(a.x * b.x, a.y * b.y, a.z * b.z, a.w * b.w);
}
