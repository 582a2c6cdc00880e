// SPDX-License-Identifier: AGPL-3.0-or-later
// queue_bitonic.wgsl - each lane buffers one entry that beats the bound. When any lane gets a second, all are sorted and merged in.

var<private> pending: Entry;

fn queue_begin() {
    queue_clear();
    pending = nothing();
}

fn queue_take(entry: Entry) {
    if (subgroupAny(entry_before(entry, bound) & (pending.index != 0xffffffffu))) {
        queue_end();
    }
    pending = entry_if(entry_before(entry, bound), entry, pending);
}

fn queue_end() {
    queue_merge(sorted_down(pending));
    pending = nothing();
}
