// SPDX-License-Identifier: AGPL-3.0-or-later
// lanes.hpp - instructions that tell a thread where it is, or exchange values between the lanes of a warp.
#pragma once

#include <functional>

#include "reductions.hpp"

// S2R d, name
inline void read_special_register(const Step &step) {
    const auto read = [&, &name = step.operand(1).name](u32 lane) -> u32 {
        const u32 below = (1u << lane) - 1, own = 1u << lane;
        if (name == "SR_TID.X") return step.warp.first_thread + lane;
        if (name == "SR_LANEID") return lane;
        if (name == "SR_CTAID.X") return step.workgroup.x;
        if (name == "SR_CTAID.Y") return step.workgroup.y;
        if (name == "SR_CgaCtaId") return 0; // the rank in a cluster
        if (name == "SR_EQMASK") return own;
        if (name == "SR_LTMASK") return below;
        if (name == "SR_LEMASK") return below | own;
        if (name == "SR_GTMASK") return ~(below | own);
        if (name == "SR_GEMASK") return ~below;
        fail("unknown special register " + name);
    };
    step.write(0, lanewise(read, LANE_NUMBERS));
}

// VOTE [ballot], verdict, predicate
inline void vote(const Step &step) {
    const u32 votes = ballot(step.flags(step.last())) & step.enabled;
    if (step.last() == 2) step.write(0, broadcast(votes));
    step.write(step.last() - 1, broadcast(step.has("ALL") ? votes == step.enabled : votes != 0));
}

// MATCH.ANY d, a
inline void match_lanes(const Step &step) {
    const Words values = step.words(1);
    step.write(0, lanewise([&](u32 own) { return ballot(lanewise(std::equal_to(), values, broadcast(own))) & step.enabled; }, values));
}

// REDUX d, a
inline void reduce_lanes(const Step &step) {
    const Reduction reduce = reduction_of(step);
    const Words values = step.words(1);
    u32 result = 0;
    step.for_enabled([&](u32 lane) { result = lane == step.first_enabled() ? values[lane] : reduce(result, values[lane]); });
    step.write(0, broadcast(result));
}

// SHFL is_in_range, d, a, lane or distance, segment mask << 8 | bound. PTX defines the arithmetic, under shfl.sync.
inline void shuffle(const Step &step) {
    const bool is_up = step.has("UP"), is_down = step.has("DOWN"), is_butterfly = step.has("BFLY");
    const Words values = step.words(2), distances = step.words(3), controls = step.words(4);
    Words results = {}, are_in_range = {};
    step.for_enabled([&](i32 lane) {
        const i32 distance = distances[lane] % LANES, segment_mask = (controls[lane] >> 8) % LANES;
        const i32 segment = lane & segment_mask, bound = segment | (controls[lane] % LANES & ~segment_mask);
        i32 source = segment | (distance & ~segment_mask);
        if (is_up) source = lane - distance;
        if (is_down) source = lane + distance;
        if (is_butterfly) source = lane ^ distance;

        are_in_range[lane] = is_up ? source >= bound : source <= bound;
        results[lane] = values[are_in_range[lane] ? source : lane];
    });
    step.write(0, are_in_range);
    step.write(1, results);
}
