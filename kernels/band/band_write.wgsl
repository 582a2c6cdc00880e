// SPDX-License-Identifier: AGPL-3.0-or-later
// band_write.wgsl - reads a piece a second time, and writes its matches to the outputs at the offset that band_scan.wgsl computed.

var<workgroup> begin_place: atomic<u32>; // all ones: nothing is to be written

fn band_put(part: Part, place: u32, item: Item, column: u32) {
    band_output(place, item, column);
}

fn serve(part: Part, thread: u32) {
    if (thread == 0u) {
        atomicStore(&begin_place, select(0xffffffffu, scratch[band_piece(part)], band_fits()));
    }
    let first = workgroupUniformLoad(&begin_place);
    if (first != 0xffffffffu) {
        let end = band_sweep(part, first, thread);
        }
}
