// SPDX-License-Identifier: AGPL-3.0-or-later
// network_staged.wgsl - a workgroup loads its rows into shared memory together, so that the loads of contiguous rows are coalesced.

// The distance between rows in `staged`. It is padded by one to be odd, so that threads reading their own rows avoid bank conflicts.
const STAGED_STRIDE = UNROLL + 1u;

var<workgroup> staged: array<Element, CAPACITY>;

// Loads element `number` of the workgroup's rows, which are numbered as a row-major matrix with UNROLL columns. Returns 0 if that row or
// column does not exist.
fn numbered_load(first_row: u32, number: u32) -> Element {
    let row = first_row + number / UNROLL;
    let column = number % UNROLL;
    if (row >= numbers.rows || column >= numbers.full_cols) {
        return Element();
    }
    return element_in_row(numbers.first_row + row, column);
}

fn rows_load(first_row: u32, thread: u32) {
    @each let element$ = numbered_load(first_row, $u * WG + thread);
    @each staged[($u * WG + thread) / UNROLL * STAGED_STRIDE + ($u * WG + thread) % UNROLL] = element$;
    workgroupBarrier();
}

fn column_load(part: Part, thread: u32, column: u32) -> Element {
    return staged[thread * STAGED_STRIDE + column];
}
