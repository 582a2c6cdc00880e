/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * network.c - see network.h.
 *
 * The inputs that all windows of a group have are sorted once, and those that can no longer have the rank are dropped. Each half of the
 * group then merges in what its own windows have in common, and so on down to single windows.
 */
#include "filters/network.h"

#include <string.h>

#include "base/fail.h"
#include "base/memory.h"

/* While building, comparators refer to values, not slots: the inputs, followed by each comparator's minimum and maximum. */
typedef struct builder {
    const st_host *host;
    st_network *network;
    st_status status;
} builder;

/* Values in ascending order, `step` entries apart. */
typedef struct run {
    const uint32_t *values;
    size_t length, step;
} run;

/* The state of a group of windows. */
typedef struct candidates {
    run sorted;     /* the common inputs that may have the rank */
    size_t rank;    /* of the result, among these and the unseen inputs */
    size_t unseen;  /* per window */
    uint64_t group; /* the windows; 0 before the first group */
} candidates;

static void compare(builder *all, uint32_t first, uint32_t second, uint32_t ordered[2]) {
    st_network *network = all->network;
    void *memory = network->comparators;
    ordered[0] = (uint32_t)(network->inputs + 2 * network->count);
    ordered[1] = ordered[0] + 1;
    if (all->status == ST_OK) all->status = st_grow(all->host, &memory, &network->bytes, (network->count + 1) * sizeof(st_comparator));
    if (all->status != ST_OK) return;
    network->comparators = memory;
    network->comparators[network->count++] = (st_comparator){first, second, ordered[0], ordered[1]};
}

static run every_other(run whole, size_t first) {
    return (run){whole.values + first * whole.step, (whole.length + 1 - first) / 2, 2 * whole.step};
}

/* Batcher's odd-even merge, for any lengths. `spare` is a stack of scratch entries, here and below. */
static void merge(builder *all, run a, run b, uint32_t *merged, uint32_t *spare) {
    const size_t length = a.length + b.length;
    if (a.length == 0 || b.length == 0) {
        for (size_t i = 0; i < length; i++) merged[i] = a.length == 0 ? b.values[i * b.step] : a.values[i * a.step];
    } else if (length == 2) {
        compare(all, a.values[0], b.values[0], merged);
    } else {
        const size_t odds = a.length / 2 + b.length / 2, evens = length - odds;
        uint32_t *even = spare, *odd = spare + evens;
        merge(all, every_other(a, 0), every_other(b, 0), even, spare + length);
        merge(all, every_other(a, 1), every_other(b, 1), odd, spare + length);
        merged[0] = even[0];
        for (size_t i = 0; i < odds && i + 1 < evens; i++) compare(all, odd[i], even[i + 1], merged + 2 * i + 1);
        if (length % 2 == 0) merged[length - 1] = evens == odds ? odd[odds - 1] : even[evens - 1];
    }
}

/* Sorts values that consist of sorted runs. Run i is from starts[i] to starts[i + 1]. */
static void merge_runs(builder *all, uint32_t *values, const uint32_t *starts, size_t runs, uint32_t *spare) {
    if (runs < 2) return;
    const size_t half = runs / 2, first = starts[0], middle = starts[half], length = starts[runs] - first;
    merge_runs(all, values, starts, half, spare);
    merge_runs(all, values, starts + half, runs - half, spare);
    merge(all, (run){values + first, middle - first, 1}, (run){values + middle, starts[runs] - middle, 1}, spare, spare + length);
    memcpy(values + first, spare, length * sizeof *values);
}

/* Moves inputs of the same windows together, and divides them into runs of about equal length. */
static void form_runs(st_network *network) {
    st_network_input *input = network->input;
    for (size_t first = 0, end = 0; first < network->inputs;) {
        for (size_t i = end; i < network->inputs; i++) {
            const st_network_input next = input[i];
            if (next.windows != input[first].windows) continue;
            input[i] = input[end];
            input[end++] = next;
        }
        for (size_t runs = (end - first + ST_NETWORK_RUN - 1) / ST_NETWORK_RUN; runs > 0; runs--) {
            input[first].run = (uint32_t)((end - first) / runs);
            first += input[first].run;
        }
    }
}

/* Finds the results of `windows` windows from `first` on, given the candidates of the group that contains them. */
static void select_group(builder *all, size_t first, size_t windows, candidates outer, uint32_t *spare) {
    const st_network_input *input = all->network->input;
    const uint64_t group = UINT64_MAX >> (64 - windows) << first;
    uint32_t *starts = spare + outer.unseen;
    size_t added = 0, runs = 0;
    for (size_t i = 0; i < all->network->inputs; i += input[i].run) {
        if ((input[i].windows & group) != group || (outer.group != 0 && (input[i].windows & outer.group) == outer.group)) continue;
        starts[runs++] = (uint32_t)added;
        for (size_t k = 0; k < input[i].run; k++) spare[added++] = (uint32_t)(i + k);
    }
    starts[runs] = (uint32_t)added;
    merge_runs(all, spare, starts, runs, starts + runs + 1);
    const size_t length = outer.sorted.length + added, unseen = outer.unseen - added;
    uint32_t *merged = spare + added;
    merge(all, outer.sorted, (run){spare, added, 1}, merged, merged + length);
    const size_t begin = outer.rank > unseen ? outer.rank - unseen : 0, end = outer.rank < length ? outer.rank + 1 : length;
    const candidates inner = {{merged + begin, end - begin, 1}, outer.rank - begin, unseen, group};
    if (windows == 1) {
        all->network->results[first] = merged[begin];
        return;
    }
    select_group(all, first, windows / 2, inner, merged + length);
    select_group(all, first + windows / 2, windows / 2, inner, merged + length);
}

/* Counts the reads of each value, and removes the comparators that no result depends on. */
static void prune(st_network *network, uint32_t *reads) {
    st_comparator *comparators = network->comparators;
    for (size_t i = 0; i < network->outputs; i++) reads[network->results[i]]++;
    for (size_t i = network->count; i-- > 0;) {
        if (reads[comparators[i].low] + reads[comparators[i].high] == 0) continue;
        reads[comparators[i].first]++;
        reads[comparators[i].second]++;
    }
    size_t kept = 0;
    for (size_t i = 0; i < network->count; i++)
        if (reads[comparators[i].low] + reads[comparators[i].high] > 0) comparators[kept++] = comparators[i];
    network->count = kept;
}

/* Replaces values by slots. A slot is reused after the last read of its value. */
static void assign_slots(st_network *network, uint32_t *reads, uint32_t *slot_of, uint32_t *unused) {
    size_t unused_count = 0;
    for (size_t i = 0; i < network->inputs; i++) slot_of[i] = (uint32_t)(i * ST_NETWORK_WIDTH);
    network->slots = network->inputs;
    for (size_t i = 0; i < network->count; i++) {
        st_comparator *next = &network->comparators[i];
        const uint32_t operands[] = {next->first, next->second}, results[] = {next->low, next->high};
        for (int k = 0; k < 2; k++)
            if (--reads[operands[k]] == 0) unused[unused_count++] = slot_of[operands[k]];
        for (int k = 0; k < 2; k++)
            slot_of[results[k]] = unused_count > 0 ? unused[--unused_count] : (uint32_t)(network->slots++ * ST_NETWORK_WIDTH);
        for (int k = 0; k < 2; k++)
            if (reads[results[k]] == 0) unused[unused_count++] = slot_of[results[k]];
        *next = (st_comparator){slot_of[operands[0]], slot_of[operands[1]], slot_of[results[0]], slot_of[results[1]]};
    }
    for (size_t i = 0; i < network->outputs; i++) network->results[i] = slot_of[network->results[i]];
}

st_status st_network_build(const st_host *host, size_t count, size_t rank, st_network *network) {
    /* Each of up to 7 nested groups holds two lists of a window's length, and a sort needs about five more. */
    const size_t stack_bytes = (20 * count + 256) * sizeof(uint32_t);
    builder all = {host, network, ST_OK};
    uint32_t *stack = st_allocate_zeroed(host, stack_bytes);
    if (stack == NULL) return st_fail(ST_E_MEMORY, "no memory to build a selection network");
    form_runs(network);
    select_group(&all, 0, network->outputs, (candidates){{stack, 0, 1}, rank, count, 0}, stack);
    st_release(host, stack, stack_bytes);
    if (all.status != ST_OK) return all.status;
    const size_t values = network->inputs + 2 * network->count, table_bytes = 3 * values * sizeof(uint32_t);
    uint32_t *tables = st_allocate_zeroed(host, table_bytes);
    if (tables == NULL) return st_fail(ST_E_MEMORY, "no memory to build a selection network");
    prune(network, tables);
    assign_slots(network, tables, tables + values, tables + 2 * values);
    st_release(host, tables, table_bytes);
    return ST_OK;
}

void st_network_close(const st_host *host, st_network *network) { st_release(host, network->comparators, network->bytes); }
