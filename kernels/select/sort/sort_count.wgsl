// SPDX-License-Identifier: AGPL-3.0-or-later
// sort_count.wgsl - a piece counts one digit of its keys (wide_sort.wgsl).

fn serve(whole: Part, thread: u32) {
    let part = sorted_piece(whole);
    for (var bin = thread; bin < 256u; bin += WG) {
        atomicStore(&histogram[bin], 0u);
    }
    workgroupBarrier();
    for (var at = thread; at < part.count; at += STEP) {
        @each var item$ = Item();
        @each if (at + $u * WG < part.count) { item$ = item_at(part, at + $u * WG, part.count); }
        @each if (at + $u * WG < part.count) { atomicAdd(&histogram[key_digit(item_key(item$), numbers.digit)], 1u); }
    }
    workgroupBarrier();
    for (var bin = thread; bin < 256u; bin += WG) {
        count_store(counts_at(part, part.piece) + bin, atomicLoad(&histogram[bin]));
    }
}
