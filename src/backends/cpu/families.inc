/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * families.inc - the kernel families, once per entry type. The includer defines ENTRY, NAME(function), OPERATION(operation)
 * (the entry room's function), SELECT and SORT_FIRST (as in entry_sort.h), MAKE_ENTRY(key, index), ENTRY_KEY(entry),
 * ENTRY_INDEX(entry, mask) and LAST_ENTRY (no entry comes after it).
 *
 * Every family visits a row so that an element seen later has a later index in the order in force: forwards, or backwards
 * where indices are complemented. So once `hi` candidates are known, an equal key can no longer enter, and the bound is
 * one below the last candidate's key.
 */

/* narrow_entry_at, wide_entry_at */
static ENTRY NAME(entry_at)(const st_cpu_row *row, size_t column) {
    return MAKE_ENTRY(st_cpu_key_at(row, column), (row->first + column) ^ row->mask);
}

/* narrow_next_block, wide_next_block: the block that comes after `done` elements in visiting order. */
static size_t NAME(next_block)(const st_cpu_row *row, size_t done, size_t block, size_t *count) {
    *count = block < row->length - done ? block : row->length - done;
    return row->mask == 0 ? done : row->length - done - *count;
}

/*
 * narrow_watched_filter, wide_watched_filter
 * Keeps candidates with keys in [low, high]. The bound is lowered once hi are held, as no later element with the last of their keys
 * enters, and whenever more than `most` are: they are cut back to the best hi. Blocks start short, so that the first bound comes
 * early where there is none yet, or many elements have the key of the one that there is; they grow while few pass it, at once
 * where there was one. A block in which many pass by surprise is cut short, so that the bound falls first.
 * entries has room for most + block. Returns how many are held. `watch` may be NULL.
 */
static size_t NAME(watched_filter)(const st_cpu_row *row, size_t hi, uint64_t low, uint64_t high, size_t block, size_t most, ENTRY *entries,
                                   progress *watch) {
    const int bounded = high < row->order.mask, is_guessed = watch != NULL && watch->is_guessed;
    const size_t first = is_guessed ? first_guessed_block(hi) : first_block(row, hi, bounded);
    if ((watch != NULL && !watch->has_bound) || high == 0) block = short_block(row, block, high == 0 ? CROWDED_PARTS : WATCHED_PARTS);
    size_t held = 0, count, size = block < first ? block : first;
    if (is_guessed && watch->ties_end > size) size = watch->ties_end < block ? (watch->ties_end + 63) / 64 * 64 : block;
    for (size_t done = 0, leg = first_leg(row); goes_on(row, done, &leg); done += count) {
        const size_t from = NAME(next_block)(row, done, size, &count);
        st_collection job = st_cpu_collection(row, from, count, low, high);
        if (count > first) job.limit = 2 * hi + EXCESS;
        size_t found = row->kernels->collect(&job, entries + held);
        if (job.count < count) { /* backward, the elements that were finished are not the next ones */
            block = size = short_block(row, block, CROWDED_PARTS);
            count = job.count;
            if (row->mask != 0) {
                const size_t start = NAME(next_block)(row, done, size, &count);
                found = st_cpu_collect(row, start, count, low, high, entries + held);
            }
        }
        if (watch != NULL && done > 0 && gives_up(watch, row, hi, done, found)) break;
        held += found;
        if (is_guessed) {
            const size_t near = done == 0 ? first : 4 * size; /* the ties that are still missing are probably close */
            size = watch->ties_end > 0 && held < hi && near < block ? near : block;
        } else if (found < count / 8) {
            size = 4 * size < block && !bounded ? 4 * size : block;
        }
        if (done + count == row->length) break;
        uint64_t last = high;
        if (held > most) {
            SELECT(row, entries, held, hi);
            held = hi;
            last = ENTRY_KEY(entries[hi - 1]);
        } else if (held < hi || held - found >= hi) {
            continue; /* none but the block that makes them hi lowers it */
        }
        if (last <= low) break;
        high = last - 1;
    }
    return held;
}

/* narrow_filter, wide_filter: the same, to the end of the row whatever it costs. */
static size_t NAME(filter)(const st_cpu_row *row, size_t hi, uint64_t low, uint64_t high, size_t block, size_t most, ENTRY *entries) {
    return NAME(watched_filter)(row, hi, low, high, block, most, entries, NULL);
}

/* narrow_from_listed, wide_from_listed: the filter on the listed blocks, and on the columns after the last whole block. */
static size_t NAME(from_listed)(const st_cpu_row *row, size_t hi, uint64_t high, size_t block, const uint32_t *list, size_t listed,
                                size_t at_once, size_t most, ENTRY *entries) {
    const size_t whole = row->length / block * block;
    size_t held = 0;
    const size_t some = at_once / block > 0 ? at_once / block : 1, turns = (listed + some - 1) / some;
    for (size_t turn = 0; turn <= turns; turn++) { /* in visiting order; the columns after the blocks are the last item */
        const size_t item = row->mask == 0 ? turn : turns - turn, from = item * some;
        if (item == turns && whole == row->length) continue;
        const st_collection job = st_cpu_collection(row, 0, whole, 0, high);
        held += item == turns ? st_cpu_collect(row, whole, row->length - whole, 0, high, entries + held)
                              : row->kernels->collect_blocks(&job, block, list + from, some < listed - from ? some : listed - from, entries + held);
        if (held <= most) continue;
        SELECT(row, entries, held, hi);
        held = hi;
        const uint64_t last = ENTRY_KEY(entries[hi - 1]);
        if (last == 0) break;
        high = last - 1;
    }
    return held;
}

/*
 * narrow_blocks, wide_blocks
 * Blocks that may hold one of the best are found in one pass, by the least keys of their lanes, and only they are collected from.
 */
static size_t NAME(blocks)(const st_cpu_row *row, size_t hi, size_t block, size_t at_once, size_t most, ENTRY *entries,
                           uint64_t *room) {
    const size_t blocks = row->length / block;
    uint32_t *list = (uint32_t *)(void *)(room + st_cpu_promising_words(blocks));
    uint64_t high;
    size_t listed = row->kernels->promising_blocks(&row->order, row->elements, block, blocks, hi, &high, list, room);
    fetch_next(row, 0);
    if (listed > 2 * hi + 2 || high == 0) at_once = short_block(row, at_once, CROWDED_PARTS); /* they tie, or hold many candidates each */
    const int is_run = listed > 2 && list[listed - 1] - list[0] == listed - 1 && listed > blocks / 8; /* such as a fill value */
    if (listed <= blocks / 2 + 1 && !(is_run && high > 0 && high < row->order.mask))
        return NAME(from_listed)(row, hi, high, block, list, listed, at_once, most, entries);
    /*
     * Most blocks, or a long run of them, are listed, often because they tie with the bound. If few have a strictly better key, those keys
     * are collected first. The search for ties then stops as soon as it has enough, instead of reading the row again.
     */
    const size_t start = row->mask == 0 ? list[0] * block : 0; /* nothing before it reaches the bound */
    st_cpu_row rest = *row;
    rest.elements = (const char *)row->elements + start * (row->order.bits / 8);
    rest.first += start;
    rest.length -= start;
    listed = high > 0 && high < row->order.mask ? row->kernels->blocks_up_to(&row->order, blocks, high - 1, list, room) : blocks;
    if (listed > blocks / 4) return NAME(filter)(&rest, hi, 0, high, at_once, most, entries);
    const size_t held = NAME(from_listed)(row, hi, high - 1, block, list, listed, at_once, most, entries);
    return held >= hi ? held : held + NAME(filter)(&rest, hi - held, high, high, at_once, most - held, entries + held);
}

/*
 * narrow_lanes, wide_lanes
 * The filter with a bound before the first element is collected: from the least keys of blocks, or, where the row is too
 * short or too long for that beside its window, from a sample. The first is exact, and the second nearly always high enough;
 * where it was not, or let too many pass, one follows that fails once in a million rows. Where that does, or where another thread changed the row
 * meanwhile, the row is filtered without.
 */
static size_t NAME(lanes)(const st_cpu_row *row, const st_cpu_selection *selection, size_t most, ENTRY *entries, uint64_t *room) {
    const size_t hi = selection->hi, block = selection->shape.block;
    size_t held = 0;
    if (selection->columns > 0) {
        ST_NOTE_PATH("rank/blocks");
        held = NAME(blocks)(row, hi, selection->columns, block, most, entries, room);
    } else if (selection->sample.groups > 0) {
        int is_crowded;
        ST_NOTE_PATH("rank/sampled_bound");
        const uint64_t bound = sampled_bound(row, selection, room, &is_crowded);
        progress watch = {.budget = 4 * hi + 4 * EXCESS + row->length / 64, .has_bound = 1};
        held = NAME(watched_filter)(row, hi, 0, bound, is_crowded ? short_block(row, block, CROWDED_PARTS) : block, most, entries, &watch);
        if (held < hi || watch.has_given_up) held = NAME(filter)(row, hi, 0, scattered_bound(row, selection, 6, room), block, most, entries);
    }
    return held >= hi ? held : NAME(filter)(row, hi, 0, row->order.mask, block, most, entries);
}

/*
 * narrow_between, wide_between
 * Ranks in the middle: what lies between two keys of a sample is collected. *skipped is how many entries come before. Returns 0
 * where the window was missed, or, with *skipped SIZE_MAX, more lies between than there is room for: many elements with one key, or
 * another thread that changes the row.
 */
static size_t NAME(between)(const st_cpu_row *row, const st_cpu_selection *selection, int is_retry, size_t room, ENTRY *entries,
                            size_t *skipped) {
    uint64_t low, high;
    size_t held = 0, count;
    keys_around(row, selection, is_retry, (uint64_t *)(void *)entries, &low, &high);
    *skipped = low == 0 ? 0 : row->kernels->count(&row->order, row->elements, row->stride, row->length, 0, low - 1);
    if (*skipped > selection->lo) return 0;
    for (size_t done = 0, leg = first_leg(row); goes_on(row, done, &leg); done += count) {
        const size_t from = NAME(next_block)(row, done, selection->shape.block, &count);
        if (held + count > room) {
            *skipped = SIZE_MAX;
            return 0;
        }
        held += st_cpu_collect(row, from, count, low, high, entries + held);
    }
    return *skipped + held >= selection->hi ? held : 0;
}

/* narrow_heap, wide_heap: the root of a heap of the best is the bound. Replacing it counts against the budget of `watch`. */
static size_t NAME(heap)(const st_cpu_row *row, size_t hi, size_t block, ENTRY *entries, progress *watch) {
    ENTRY *candidates = entries + hi;
    uint64_t high = row->order.mask;
    size_t held = 0, count;
    for (size_t done = 0, leg = first_leg(row); goes_on(row, done, &leg); done += count) {
        const size_t from = NAME(next_block)(row, done, block, &count);
        const size_t found = st_cpu_collect(row, from, count, 0, high, candidates);
        for (size_t i = 0; i < found; i++) {
            if (held < hi) {
                entries[held++] = candidates[i];
                if (held == hi) OPERATION(heap_build)(entries, hi);
            } else if (OPERATION(before)(candidates[i], entries[0])) {
                if (gives_up(watch, row, hi, done, 1)) return held;
                OPERATION(heap_replace)(entries, hi, candidates[i]);
            }
        }
        if (held < hi) continue;
        if (ENTRY_KEY(entries[0]) == 0) break;
        high = ENTRY_KEY(entries[0]) - 1;
    }
    return held;
}

/*
 * narrow_bitonic_merge, wide_bitonic_merge
 * Batcher's bitonic merge: entries that fall then rise, or rise then fall, become ascending. size is a power of two.
 */
static void NAME(bitonic_merge)(ENTRY *entries, size_t size) {
    for (size_t distance = size / 2; distance > 0; distance /= 2)
        for (size_t start = 0; start < size; start += 2 * distance)
            for (size_t i = start; i < start + distance; i++) {
                const ENTRY a = entries[i], b = entries[i + distance];
                const int swap = OPERATION(before)(b, a);
                entries[i] = swap ? b : a;
                entries[i + distance] = swap ? a : b;
            }
}

/* narrow_bitonic_sort, wide_bitonic_sort */
static void NAME(bitonic_sort)(ENTRY *entries, size_t size) {
    for (size_t run = 2; run <= size; run *= 2)
        for (size_t start = 0; start < size; start += run) {
            /* Two ascending halves: comparing mirrored pairs leaves two bitonic ones, the lower in front. */
            for (size_t i = 0; i < run / 2; i++) {
                const ENTRY a = entries[start + i], b = entries[start + run - 1 - i];
                const int swap = OPERATION(before)(b, a);
                entries[start + i] = swap ? b : a;
                entries[start + run - 1 - i] = swap ? a : b;
            }
            NAME(bitonic_merge)(entries + start, run / 2);
            NAME(bitonic_merge)(entries + start + run / 2, run / 2);
        }
}

/* narrow_bitonic, wide_bitonic: keeps `size` >= hi best, a power of two, and merges the next `size` elements into them. */
static size_t NAME(bitonic)(const st_cpu_row *row, size_t hi, size_t size, ENTRY *entries) {
    ENTRY *chunk = entries + size;
    size_t held = 0, count;
    for (size_t done = 0, leg = first_leg(row); goes_on(row, done, &leg); done += count) {
        const size_t from = NAME(next_block)(row, done, size, &count);
        ENTRY *into = done == 0 ? entries : chunk;
        const size_t found = st_cpu_collect(row, from, count, 0, row->order.mask, into);
        for (size_t i = found; i < size; i++) into[i] = LAST_ENTRY;
        NAME(bitonic_sort)(into, size);
        held += found;
        if (done == 0) continue;
        for (size_t i = 0; i < size; i++)
            if (OPERATION(before)(chunk[size - 1 - i], entries[i])) entries[i] = chunk[size - 1 - i];
        NAME(bitonic_merge)(entries, size);
    }
    return held < hi ? held : hi;
}

/* narrow_radix, wide_radix: collects the digits that hold ranks [lo, hi); *skipped is how many entries come before them. */
static size_t NAME(radix)(const st_cpu_row *row, size_t lo, size_t hi, ENTRY *entries, uint64_t *counts, size_t *skipped,
                          progress *watch) {
    const uint32_t shift = row->order.bits > ST_DIGIT_BITS ? row->order.bits - ST_DIGIT_BITS : 0;
    memset(counts, 0, ST_DIGITS * sizeof *counts);
    row->kernels->histogram(&row->order, row->elements, row->stride, row->length, shift, counts);
    size_t below = 0;
    uint64_t digit = 0;
    while (below + counts[digit] <= lo && digit < ST_DIGITS - 1) below += counts[digit++];
    const uint64_t low = digit << shift;
    *skipped = below;
    while (below + counts[digit] < hi && digit < ST_DIGITS - 1) below += counts[digit++];
    if (gives_up(watch, row, 0, 0, (size_t)(below + counts[digit] - *skipped))) return 0;
    const uint64_t high = (((digit + 1) << shift) - 1) & row->order.mask;
    return st_cpu_collect(row, 0, row->length, low, high, entries);
}

/* narrow_range, wide_range: select.h's st_cpu_select_range. */
static size_t NAME(range)(const st_cpu_row *row, const st_cpu_range *range, ENTRY *entries) {
    if (range->held > 0) {
        SORT_FIRST(row, entries, range->held, range->wanted, range->spare);
        return range->wanted;
    }
    const size_t most = 2 * range->wanted, held = NAME(filter)(row, range->wanted, range->low, range->high, range->block, most, entries);
    const size_t found = held < range->wanted ? held : range->wanted;
    SORT_FIRST(row, entries, held, found, most + range->block + range->spare - held);
    return found;
}

/* narrow_keep, wide_keep: select.h's st_cpu_keep. */
static void NAME(keep)(const st_cpu_row *row, ENTRY *entries, size_t count, size_t keep) {
    SELECT(row, entries, count, keep);
}

/* narrow_columns, wide_columns: select.h's st_cpu_columns. */
static uint64_t *NAME(columns)(const st_cpu_row *row, ENTRY *entries, size_t count, int unsorted) {
    const uint64_t mask = row->mask;
    uint64_t *columns = (uint64_t *)(void *)entries;
    if (!unsorted && !row->ascending) SORT_FIRST(row, entries, count, count, 0);
    for (size_t i = 0; i < count; i++) columns[i] = ENTRY_INDEX(entries[i], mask);
    size_t ordered = 1;
    while (unsorted && ordered < count && columns[ordered - 1] < columns[ordered]) ordered++;
    if (unsorted && ordered < count)
        row->kernels->sort_narrow(columns, count);
    else if (!unsorted && mask != 0)
        for (size_t a = 0, b = count; a + 1 < b; a++) {
            const uint64_t held = columns[a];
            columns[a] = columns[--b];
            columns[b] = held;
        }
    return columns;
}

/* narrow_from_guess, wide_from_guess: the filter with a bound that the history suggests. Returns 0 if there is none, or it fails. */
static size_t NAME(from_guess)(const st_cpu_row *row, const st_cpu_selection *selection, st_row_history *history, ENTRY *entries) {
    const size_t hi = selection->hi, block = selection->shape.block;
    uint64_t bound;
    if (history->pattern == ST_ROWS_SHUFFLED || !st_history_guess(history, row, hi, &bound)) return 0;
    progress watch = {.budget = st_cpu_budget(ST_CPU_FILTER, row->order.bits / 8, row->length, hi),
                      .is_guessed = 1,
                      .ties_end = history->pattern == ST_ROWS_TIED ? history->column + 1 : 0};
    if (bound == 0) watch.budget = SIZE_MAX; /* the scan ends with the block that completes them */
    const size_t held = NAME(watched_filter)(row, hi, 0, bound, block, selection->layout.entries - block, entries, &watch);
    if (held >= hi && !watch.has_given_up) return held;
    st_history_note_failure(history);
    return 0;
}

/*
 * narrow_finish_in_lanes, wide_finish_in_lanes
 * Takes over from a kernel that holds `held` entries and gave up after `done` elements. Leaves the best of these and the best of the rest
 * of the row at *entries, and returns their number. *capacity is how many entries fit there.
 */
static size_t NAME(finish_in_lanes)(const st_cpu_row *row, size_t hi, size_t done, size_t held, ENTRY **entries, size_t *capacity) {
    st_cpu_row rest = *row;
    rest.length -= done;
    if (row->mask == 0) {
        rest.elements = (const char *)row->elements + (ptrdiff_t)done * row->stride * (ptrdiff_t)(row->order.bits / 8);
        rest.first += done;
    }
    ENTRY *const scratch = *entries, *const others = scratch + carried_entries(hi);
    if (held > hi) SELECT(row, scratch, held, hi);
    size_t kept = 0;
    for (size_t i = 0; i < held && i < hi; i++) { /* a heap may have taken some of the rest already */
        if (ENTRY_INDEX(scratch[i], row->mask) - rest.first >= rest.length) scratch[kept++] = scratch[i];
    }
    *entries = memmove(others - kept, scratch, kept * sizeof *scratch);
    const st_cpu_shape shape = st_cpu_successor(rest.length);
    st_cpu_selection selection = {.shape = shape, .hi = hi, .layout = layout_of(&shape, row->wide, rest.length, hi)};
    plan_first_bound(&rest, &selection);
    *capacity = kept + selection.layout.entries + selection.layout.spare;
    uint64_t *const words = (uint64_t *)(void *)((char *)others + selection.layout.words_at);
    return kept + NAME(lanes)(&rest, &selection, selection.layout.entries - shape.block, others, words);
}

/* narrow_candidates, wide_candidates: runs the family. Leaves entries that include the window, of which *skipped come before them. */
static size_t NAME(candidates)(const st_cpu_row *row, const st_cpu_selection *selection, st_row_history *history, ENTRY *entries,
                               size_t *skipped, progress *watch) {
    const st_cpu_layout *layout = &selection->layout;
    const size_t hi = selection->hi, block = selection->shape.block;
    uint64_t *words = (uint64_t *)(void *)((char *)entries + layout->words_at);
    switch (selection->shape.family) {
        case ST_CPU_HEAP: return NAME(heap)(row, hi, block, entries, watch);
        case ST_CPU_BITONIC: return NAME(bitonic)(row, hi, layout->entries / 2, entries);
        case ST_CPU_RADIX: return NAME(radix)(row, selection->lo, hi, entries, words, skipped, watch);
        case ST_CPU_FILTER:
            ST_NOTE_PATH("rank/filter");
            return NAME(watched_filter)(row, hi, 0, row->order.mask, block, layout->entries - block, entries,
                                        watch->budget < SIZE_MAX ? watch : NULL);
        case ST_CPU_LANES: break;
    }
    if (!ST_SAVES_CODE && selection->by_ends) {
        if (st_collect_window(row, selection, history, entries)) {
            ST_NOTE_PATH("rank/two_ends");
            *skipped = selection->lo;
            return hi - selection->lo;
        }
        /* The search fails on clusters, which bounds from a sample hardly separate. Few narrow entries are faster to select from. */
        if (!row->wide && row->length <= ST_SHORT_COLUMNS) return NAME(filter)(row, hi, 0, row->order.mask, block, layout->entries - block, entries);
    } else if (selection->by_value && selection->picks == 0 && hi - selection->lo > 1) {
        const size_t last = st_find_rank_by_bytes(row, hi - 1, history, entries, layout->bytes);
        const size_t held = last == SIZE_MAX ? 0 : NAME(filter)(row, hi, 0, st_cpu_key_at(row, last), block, layout->entries - block, entries);
        if (held >= hi) return held;
    }
    /* One row in 200 misses its window at first, and none the next time. Where there was no room, wider bounds would let even more through. */
    size_t count = selection->picks > 0 ? NAME(between)(row, selection, 0, layout->entries, entries, skipped) : 0;
    if (count == 0 && selection->picks > 0 && *skipped < SIZE_MAX) count = NAME(between)(row, selection, 1, layout->entries, entries, skipped);
    if (count > 0) ST_NOTE_PATH("rank/two_bounds");
    if (count > 0) return count;
    *skipped = 0;
    return NAME(lanes)(row, selection, layout->entries - block, entries, words);
}

/*
 * narrow_keep_in_order, wide_keep_in_order
 * Keeps the first hi <= count entries in the order that they have, which usually is the row's. There is room for twice `count`.
 * Returns the last of them in rank.
 */
static ENTRY NAME(keep_in_order)(const st_cpu_row *row, ENTRY *entries, size_t count, size_t hi) {
    ENTRY last = entries[0];
    for (size_t i = 1; hi == count && i < count; i++) last = OPERATION(before)(last, entries[i]) ? entries[i] : last;
    if (hi == count) return last;
    ENTRY *const copy = memcpy(entries + count, entries, count * sizeof *entries);
    SELECT(row, copy, count, hi);
    last = copy[hi - 1];
    for (size_t i = 0, kept = 0; i < count; i++) {
        entries[kept] = entries[i];
        kept += !OPERATION(before)(last, entries[i]);
    }
    return last;
}

/* narrow_window, wide_window: select.h's st_cpu_select. */
static size_t NAME(window)(const st_cpu_row *row, const st_cpu_selection *selection, st_row_history *history, void *scratch, void **window) {
    const st_cpu_shape *shape = &selection->shape;
    size_t lo = selection->lo, hi = selection->hi, skipped = 0, capacity = selection->layout.entries + selection->layout.spare;
    ENTRY *entries = scratch;
    if (selection->by_argmax) {
        ST_NOTE_PATH("rank/row_argmax");
        entries[0] = NAME(entry_at)(row, best_column(row));
        *window = entries;
        return 1;
    }
    const size_t column = selection->by_value && hi - lo == 1 ? st_find_rank(row, lo, history, scratch, selection->layout.bytes) : SIZE_MAX;
    if (column != SIZE_MAX) {
        ST_NOTE_PATH("rank/by_value");
        entries[0] = NAME(entry_at)(row, column);
        *window = entries;
        return 1;
    }
    const int may_guess = history != NULL && lo == 0 && (shape->family == ST_CPU_LANES || shape->family == ST_CPU_FILTER);
    size_t count = may_guess ? NAME(from_guess)(row, selection, history, entries) : 0;
    if (count > 0) {
        ST_NOTE_PATH("rank/guessed_bound");
        st_history_note_switch(history, row, ST_SWITCH_GUESSED, !history->is_over_budget);
    } else {
        progress watch = {.budget = history != NULL ? selection->budget : SIZE_MAX};
        count = NAME(candidates)(row, selection, history, entries, &skipped, &watch);
        if (watch.has_given_up) {
            history->is_over_budget = 1;
            st_history_note_switch(history, row, ST_SWITCH_OVER_BUDGET, 0);
            /* To start again costs less than to merge, unless much of the row was read. */
            if (lo > 0 || watch.done < row->length / 8) return st_cpu_select(row, selection, history, scratch, window);
            history->switched_rows++;
            count = NAME(finish_in_lanes)(row, hi, watch.done, count, &entries, &capacity);
        }
    }
    /* `blocks` has fetched the first lines already. */
    fetch_next(row, shape->family == ST_CPU_LANES && selection->columns > 0 && selection->picks == 0 ? FETCHED : 0);
    hi -= skipped;
    lo -= skipped;
    if (hi > count) hi = count;
    if (lo > hi) lo = hi;
    const int keeps_order = row->unsorted && lo == 0 && hi > 0 && 2 * count <= capacity;
    ENTRY last = LAST_ENTRY;
    if (keeps_order) {
        ST_NOTE_PATH("rank/kept_in_order");
        last = NAME(keep_in_order)(row, entries, count, hi);
    } else if (row->ascending && lo == 0) {
        SORT_FIRST(row, entries, count, hi, capacity - count);
    } else {
        SELECT(row, entries, count, hi);
        SELECT(row, entries, hi, lo);
        if (row->ascending) SORT_FIRST(row, entries + lo, hi - lo, hi - lo, capacity - hi);
    }
    if (!keeps_order && hi > 0) last = entries[hi - 1];
    if (may_guess && hi > 0) st_history_note_result(history, row, hi, (size_t)(ENTRY_INDEX(last, row->mask) - row->first));
    *window = entries + lo;
    return hi - lo;
}

#undef ENTRY
#undef NAME
#undef OPERATION
#undef MAKE_ENTRY
#undef SELECT
#undef SORT_FIRST
#undef ENTRY_KEY
#undef ENTRY_INDEX
#undef LAST_ENTRY
