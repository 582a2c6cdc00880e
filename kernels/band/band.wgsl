// SPDX-License-Identifier: AGPL-3.0-or-later
// band.wgsl - band selection: tests whether an item's key is between two bounds, both included.
//
// Scratch begins with each row's offset in the packed outputs, followed by the total number of matches. From numbers.sink_base on, it holds
// the number of matches of each piece of each row, which band_scan.wgsl later replaces by the piece's offset.

fn in_band(item: Item) -> bool {
    let key = item_key(item);
    let band = numbers.extra[0];
    return !key_before(key, key_of_words(band.x, band.y)) & !key_before(key_of_words(band.z, band.w), key);
}

fn band_piece(part: Part) -> u32 {
    return numbers.sink_base + part.row * numbers.all_pieces + part.piece;
}
