// SPDX-License-Identifier: AGPL-3.0-or-later
// thread_windows.wgsl - for kernels with one thread per row: the row's windows. There is one, or with FLAG_QUANTILES one or two per
// quantile.

struct Window {
    first: u32, // rank
    place: u32, // among the row's outputs
}

fn windows_of_row() -> u32 {
    return select(1u, window_count(), flagged(FLAG_QUANTILES));
}

// Returns the first rank and the output position of window `number`. For a quantile, it also writes the data that interpolation needs.
fn begin_window(part: Part, number: u32, nans: u32) -> Window {
    if (!flagged(FLAG_QUANTILES)) {
        return Window(part.lo, 0u);
    }
    let window = Window(quantile_rank(part, number, nans), number * select(numbers.width, 2u, interpolates()));
    quantile_report(part, number, nans, window.first, window.place);
    return window;
}
