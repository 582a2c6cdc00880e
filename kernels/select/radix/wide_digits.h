// SPDX-License-Identifier: AGPL-3.0-or-later
// wide_digits.h - wide_digits.wgsl with the counting of digits.h.

extern "C" __global__ void __launch_bounds__(WG, WG < 1024u ? 1024u / WG : 1u)
    st_main(const u32 *__restrict__ input, const __grid_constant__ Numbers numbers, const u32 *__restrict__ lists, u32 *values,
            u32 *indices, u32 *scratch, u32 *state) {
    Digits digits{{input, numbers, lists, values, indices, scratch, state}, threadIdx.x};
    const vec3<u32> group = {blockIdx.x, blockIdx.y, 0u};
    if (digits.part_is_idle(digits.group_number(group))) return;
    const Part part = digits.part_of(group);
    if (part.hi == part.lo) return;
    const Edges edges = digits.edges_load(part, numbers.digit, threadIdx.x);
    const Reading reading = digits.reading_of(part, digits.progress_of(part, edges, threadIdx.x), threadIdx.x);
    if (reading.of_row) {
        digits.count_part(part, numbers.digit, edges, [&](const Key &key) {
            if (reading.saves) digits.candidate_save(part, key);
        });
    } else {
        digits.candidates_count(part, reading.candidates, edges, threadIdx.x);
    }
    digits.histograms_store(part, edges, threadIdx.x);
    digits.report_reads();
}
