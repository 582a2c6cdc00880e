// SPDX-License-Identifier: AGPL-3.0-or-later
// update.wgsl - optimizer steps. Slot 0 is the gradient, slot 6 the weights, and slots 5 and 4 the state. args holds the numbers of
// st_accel_update_call.

const SGD = 0u;
const MOMENTUM = 1u;
const ADAM = 2u;

fn setting(i: u32) -> f32 {
    return of_bits(parameters.args[i / 4u][i % 4u]);
}

fn blend(old: f32, value: f32, memory: f32, complement: f32) -> f32 {
    return memory * old + complement * value;
}

// Returns the weight decay term pull * weight. If `pull` is 0, the result is 0 even for an infinite weight, where the product would be NaN.
fn l2_term(pull: f32, weight: f32) -> f32 {
    return pull * select(weight, fn_copysign(0.0f, weight), pull == 0.0f);
}

// A fast square root: optimizers do not need fn_sqrt's correct rounding. WGSL does not define sqrt(0), so 0, infinity and NaN pass through.
fn root(a: f32) -> f32 {
    return select(a, sqrt(a), is_finite_nonzero(a));
}

fn run(group: u32, thread: u32) {
    let position = group * WG + thread;
    if (position >= parameters.count) {
        return;
    }
    let at = walk(parameters.first, 0u, position);
    var weight = load6(at.high.z);
    let g = load0(at.low.x) + l2_term(setting(1u), weight);
    var change = g;
    if (KIND == MOMENTUM) {
        var velocity = g;
        if (setting(4u) == 0.0f) {
            velocity += setting(2u) * load5(at.high.y);
        }
        store5(at.high.y, velocity);
        change = select(velocity, g + setting(2u) * velocity, setting(3u) != 0.0f);
    } else if (KIND == ADAM) {
        let mean = blend(load5(at.high.y), g, setting(2u), setting(7u));
        let square = blend(load4(at.high.x), g * g, setting(3u), setting(8u));
        store5(at.high.y, mean);
        store4(at.high.x, square);
        weight *= setting(6u);
        change = mean / (root(square) * setting(5u) + setting(4u));
    } else if (KIND != SGD) { // Adadelta
        let square = blend(load5(at.high.y), g * g, setting(2u), setting(4u));
        let moves = load4(at.high.x);
        change = root(moves + setting(3u)) / root(square + setting(3u)) * g;
        store5(at.high.y, square);
        store4(at.high.x, blend(moves, change * change, setting(2u), setting(4u)));
    }
    store6(at.high.z, weight - setting(0u) * change);
}
