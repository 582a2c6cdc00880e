// SPDX-License-Identifier: AGPL-3.0-or-later
// sort.wgsl - a bitonic sort of the candidates in workgroup memory.

fn buffer_order(low: u32, high: u32) {
    if (buffer_before(high, low)) {
        let key = buffer_keys[low];
        let index = buffer_indices[low];
        buffer_keys[low] = buffer_keys[high];
        buffer_indices[low] = buffer_indices[high];
        buffer_keys[high] = key;
        buffer_indices[high] = index;
    }
}

// Bitonic merge: sorts each block of 2^top slots among the `count` slots from `first` on. Each block must be a bitonic sequence.
fn buffer_merge(first: u32, count: u32, top: u32, thread: u32) {
    for (var log = top; log > 0u; log--) {
        let half = 1u << (log - 1u);
        let pairs = ((count + 2u * half - 1u) >> log) << (log - 1u);
        for (var pair = thread; pair < pairs; pair += WG) {
            let low = (pair & ~(half - 1u)) + pair;
            if (low + half < count) {
                buffer_order(first + low, first + low + half);
            }
        }
        workgroupBarrier();
    }
}

// Bitonic sort of each run of 2^top entries among the `count` entries from slot `first` on. All threads must pass the same arguments.
// `count` need not be a power of two. Each merge begins by comparing mirrored slots, so every comparator moves the greater entry to the
// higher slot. Slots past `count` thus act as if they held infinity, and their comparisons are skipped.
fn buffer_sort_runs(first: u32, count: u32, top: u32, thread: u32) {
    workgroupBarrier();
    for (var log = 1u; log <= top && (1u << (log - 1u)) < count; log++) {
        let half = 1u << (log - 1u);
        let pairs = ((count + 2u * half - 1u) >> log) << (log - 1u);
        for (var pair = thread; pair < pairs; pair += WG) {
            let low = (pair & ~(half - 1u)) + pair;
            let high = (low | (2u * half - 1u)) - (low & (half - 1u));
            if (high < count) {
                buffer_order(first + low, first + high);
            }
        }
        workgroupBarrier();
        buffer_merge(first, count, log - 1u, thread);
    }
}

fn buffer_sort(first: u32, count: u32, thread: u32) {
    buffer_sort_runs(first, count, 32u, thread);
}
