/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * test_buckets.c - the map of kernels/select/filter/buckets.wgsl by itself, for float32. Whole selections meet the seams between its linear
 * stretches too rarely.
 */
#include <stdio.h>
#include <string.h>

#include "gpu_plan/kernel.h"
#include "own_kernel.h"
#include "primitives/gpu/accel_queue.h"
#include "twins.h"

enum { THREADS = 64, GROUPS = 32, TEXT_BYTES = 1 << 14 };

/* What the map needs of the filter. */
static const char surroundings[] =
    "struct Unused { words: array<vec4<u32>, 32>, }\n"
    "@group(0) @binding(0) var<uniform> unused: Unused;\n"
    "@group(0) @binding(1) var<storage, read_write> faults: array<u32>;\n"
    "alias Key = u32;\n"
    "const KEY_WORDS = 1u;\n"
    "const BINS = 256u;\n"
    "const ROUNDS = 1u;\n"
    "struct Entry { key: Key, index: u32, }\n"
    "struct Range { low: Entry, high: Entry, }\n"
    "struct Order { flip: vec2<u32>, negative_zero: vec2<u32>, infinity: vec2<u32>, }\n"
    "var<private> numbers: Order;\n"
    "var<private> bounds: Range;\n"
    "var<private> tied_columns: u32;\n"
    "fn key_word(key: Key, word: u32) -> u32 { return key; }\n"
    "fn key_of_words(high: u32, low: u32) -> Key { return high; }\n"
    "fn key_equal(a: Key, b: Key) -> bool { return a == b; }\n"
    "fn precedes(a: Entry, b: Entry) -> bool { return a.key < b.key || (a.key == b.key && a.index < b.index); }\n";

/*
 * Each thread fits a map to two keys near round numbers, so that seams often fall on the edges of buckets. It counts the entries around
 * each seam for which the map and its inverse disagree, also about the next key, or after which the next key's bucket falls.
 */
static const char trial[] =
    "var<private> state: u32;\n"
    "fn draw(count: u32) -> u32 { state = state * 747796405u + 2891336453u; return (state >> 12u) % count; }\n"
    "fn draw_key() -> u32 { let octave = draw(4u) + draw(2u) * draw(500u); return ((octave * 4u + draw(4u) + 4u) << 21u) + draw(4u); }\n"
    "fn holds(range: Range, entry: Entry) -> bool { return !precedes(entry, range.low) && !precedes(range.high, entry); }\n"
    "@compute @workgroup_size(64)\n"
    "fn main(@builtin(workgroup_id) group: vec3<u32>, @builtin(local_invocation_index) thread: u32) {\n"
    "    numbers = Order(vec2(0x80000000u), vec2(0x80000000u), vec2(0x7f800000u));\n"
    "    bounds = Range(Entry(0u, 0u), Entry(0xffffffffu, 0xffffffffu));\n"
    "    tied_columns = 0u;\n"
    "    state = (group.x * 64u + thread) * 0x9e3779b9u;\n"
    "    let a = draw_key();\n"
    "    let b = select(draw_key(), a + draw(300u), thread % 8u == 0u);\n"
    "    let map = buckets_for(min(a, b), max(a, b), 0u, vec2(0u, 999u), select(3u, 15u, thread % 2u == 1u), thread % 3u != 0u, false);\n"
    "    var count = 0u;\n"
    "    for (var i = 0u; i < 32u; i++) {\n"
    "        var seam = select(map.least, map.greatest - 2u * octave_keys(), i % 4u == 1u);\n"
    "        seam = select(seam, map.greatest, i % 4u == 2u);\n"
    "        seam = select(seam, 0x80000000u + select(map.gap, 0u - map.gap, i % 8u == 3u), i % 4u == 3u);\n"
    "        let entry = Entry(clamp(seam + draw(5u) - 3u, map.least, map.greatest), draw(1000u));\n"
    "        let next = Entry(min(entry.key + 1u, map.greatest), entry.index);\n"
    "        let bucket = bucket_of(map, entry);\n"
    "        let range = bucket_range(map, bucket, bounds);\n"
    "        let is_right = holds(range, entry) && holds(range, next) == (bucket_of(map, next) == bucket);\n"
    "        count += select(1u, 0u, is_right && bucket <= bucket_of(map, next));\n"
    "    }\n"
    "    faults[group.x * 64u + thread] = count;\n"
    "}\n";

static void test_a_bucket_has_the_entries_of_its_range(void **state) {
    (void)state;
    static char wgsl[TEXT_BYTES];
    assert_true(snprintf(wgsl, sizeof wgsl, "%s%s%s", surroundings, trial, st_gpu_file_text("buckets.wgsl")) < TEXT_BYTES);
    const twin faults = random_twin(ST_I32, 1, 1, SHAPE((int64_t)GROUPS * THREADS));
    const size_t bytes = (size_t)faults.count * sizeof(int32_t);
    OK(enqueue_own_kernel(gpu, wgsl, GROUPS, THREADS, faults.array.buffer, bytes));
    memset(faults.memory, 0, bytes);
    expect_same("faults", faults, 0, 0);
}

int main(void) {
    const struct CMUnitTest tests[] = {DEVICE_TEST(test_a_bucket_has_the_entries_of_its_range)};
    return run_on_device(tests, sizeof tests / sizeof tests[0]);
}
