/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * network.c - see network.h. The sharing of work follows A. Adams, "Fast median filters using separable sorting networks" (2021).
 *
 * The keys that all windows of a group have are sorted once. Each half of the group then merges in what its own windows have in common, and
 * so on down to single windows. The windows of a box also share their sorted lines, and the blocks of 2, 4, ... lines, down the strip.
 *
 * A sorted list keeps only the keys that can still have the wanted rank. A merge drops the others before it sorts: the maxima of a and the
 * reversed b are all but the least keys, in the shape of a V. If the V is cut into pieces of n, their minima are the next n keys, as a
 * bitonic sequence. For the ranks 3 and 4 of a = 1 4 6 9 and b = 2 3 8:
 *
 *     a             1 4 6 9
 *     b reversed    8 3 2
 *     maxima        8 4 6 9     1, 3 and 2 are gone
 *     minima        6 4         of 8 4 and 6 9
 *
 * A bitonic sequence of r x s keys is sorted by sorting its s columns and then its r rows, which are all bitonic. That takes more
 * comparisons than an odd-even merge, but it loads and stores each key twice instead of once for each layer.
 */
#include "filters/network.h"

#include "base/fail.h"
#include "base/invariant.h"
#include "base/memory.h"
#include "base/min_max.h"

/* The number of the empty list, and the slot of the greatest key. */
enum { EMPTY = 0, GREATEST = 0 };

/* So few keys are sorted sooner than their sorted lines are merged. Of a whole window, only so few are sorted completely. */
enum { FEW_KEYS = 8, FEW_OF_WINDOW = 4 };

/* A sorted set of keys that one or more windows have. Lists are numbered in the order in which they are computed. */
typedef struct list {
    uint32_t size;       /* with the keys that were dropped */
    uint32_t parts[2];   /* the lists that it merges, or EMPTY */
    uint32_t source;     /* without parts: its first key in `sources` */
    uint32_t readers;    /* the merges that still need it */
    uint32_t slot, next; /* while it has slots: the first, and the list with the next higher ones */
} list;

typedef struct builder {
    const st_host *host;
    const st_network_strip *strip;
    st_network *network;
    st_status status;
    list *lists;
    size_t list_count, list_bytes;
    uint32_t *sources; /* offsets of keys. For a box: all of the strip's, line by line */
    size_t source_count;
    uint32_t *blocks; /* for a box: the list of 2^level lines from each line on, level by level; EMPTY until it is needed */
    size_t words, outputs;
} builder;

/* ---- The length of a list ---- */

/* How many of `size` keys are below the result for certain. */
static size_t dropped(const builder *all, size_t size) {
    const size_t unseen = all->strip->count - size;
    return all->strip->rank > unseen ? all->strip->rank - unseen : 0;
}

static size_t kept(const builder *all, size_t size) { return st_min(size, all->strip->rank + 1) - dropped(all, size); }

/* The slots of a list. A merge is padded to a length that the instructions can divide. */
static size_t length_of(const builder *all, const list *sorted) {
    if (sorted->parts[0] == EMPTY) return sorted->size;
    const size_t length = kept(all, sorted->size);
    size_t unit = 1;
    while (length > 6 * unit) unit *= 2;
    return (length + unit - 1) / unit * unit;
}

/* How many of n keys the first instruction of a bitonic sort takes. */
static size_t radix_of(size_t n) {
    if (n <= ST_NETWORK_RUN) return st_max(n, 1);
    size_t radix = 2;
    while (radix < ST_NETWORK_RUN && n % (2 * radix) == 0 && 2 * radix * radix < n) radix *= 2;
    return radix;
}

static size_t operations_of(const builder *all, const list *sorted) {
    static const uint8_t comparisons[ST_NETWORK_RUN + 1] = {0, 0, 1, 3, 5, 9, 12, 16, 19, 26, 35, 35, 46, 46, 56, 56, 60};
    const size_t n = length_of(all, sorted);
    if (sorted->parts[0] == EMPTY) return 2 * (size_t)comparisons[n] + 2 * n;
    size_t operations = kept(all, all->lists[sorted->parts[0]].size) + kept(all, all->lists[sorted->parts[1]].size);
    for (size_t rest = n; rest > 1; rest /= radix_of(rest)) operations += n;
    for (size_t sorted_length = 1; sorted_length < n; sorted_length *= 2) operations += n;
    return operations;
}

/* ---- Which lists there are ---- */

static uint32_t add_list(builder *all, list added) {
    void *memory = all->lists;
    if (all->status == ST_OK) all->status = st_grow(all->host, &memory, &all->list_bytes, (all->list_count + 64) * sizeof added);
    if (all->status != ST_OK) return EMPTY;
    all->lists = memory;
    all->lists[all->list_count] = added;
    return (uint32_t)all->list_count++;
}

static uint32_t merged(builder *all, uint32_t a, uint32_t b) {
    if (a == EMPTY || b == EMPTY) return a == EMPTY ? b : a;
    all->lists[a].readers++;
    all->lists[b].readers++;
    return add_list(all, (list){.size = all->lists[a].size + all->lists[b].size, .parts = {a, b}});
}

static uint32_t sorted_keys(builder *all, size_t source, size_t count) {
    if (count == 0) return EMPTY;
    if (count <= (count == all->strip->count ? FEW_OF_WINDOW : ST_NETWORK_RUN))
        return add_list(all, (list){.size = (uint32_t)count, .source = (uint32_t)source});
    size_t half = count / 2;
    if (half > FEW_KEYS && half < ST_NETWORK_RUN) half |= 1; /* the kernels pad even counts in this range */
    const uint32_t first = sorted_keys(all, source, half);
    return merged(all, first, sorted_keys(all, source + half, count - half));
}

static size_t lines_of_keys(const st_network_strip *strip) { return strip->lines + strip->height - 1; }
static size_t level_of(size_t lines) { return (size_t)(63 - __builtin_clzll(lines)); }

/* Whole lines of a box. */
static uint32_t sorted_lines(builder *all, size_t first, size_t lines) {
    if (lines == 0) return EMPTY;
    const size_t columns = all->strip->columns, level = level_of(lines), block = (size_t)1 << level;
    if (block < lines) {
        if (lines * columns <= ST_NETWORK_RUN) return sorted_keys(all, first * columns, lines * columns);
        const uint32_t upper = sorted_lines(all, first, block);
        return merged(all, upper, sorted_lines(all, first + block, lines - block));
    }
    uint32_t *known = &all->blocks[level * lines_of_keys(all->strip) + first];
    if (*known != EMPTY) return *known;
    if (lines == 1 || lines * columns <= FEW_KEYS) return *known = sorted_keys(all, first * columns, lines * columns);
    const uint32_t upper = sorted_lines(all, first, lines / 2);
    return *known = merged(all, upper, sorted_lines(all, first + lines / 2, lines / 2));
}

/* The keys that all of `windows` windows from `top` on have, without those of the group twice as large if these are a half of one. */
static uint32_t sorted_common(builder *all, size_t top, size_t windows) {
    const st_network_strip *strip = all->strip;
    const int is_half = windows < strip->group;
    const size_t shift = is_half ? top % (2 * windows) : 0; /* from the top of that group */
    if (strip->footprint == NULL) {
        if (!is_half) return sorted_lines(all, top + windows - 1, strip->height + 1 - windows);
        return sorted_lines(all, shift == 0 ? top + windows - 1 : top + strip->height - windows, windows);
    }
    const size_t first = all->source_count;
    for (size_t y = 0; y < strip->height; y++) {
        for (size_t x = 0; x < strip->columns; x++) {
            if (strip->footprint[y * strip->columns + x] < windows) continue;
            if (is_half && y + shift < strip->height && strip->footprint[(y + shift) * strip->columns + x] >= 2 * windows) continue;
            all->sources[all->source_count++] = (uint32_t)((top + y) * strip->pitch + strip->offsets[x]);
        }
    }
    return sorted_keys(all, first, all->source_count - first);
}

static void add_windows(builder *all, size_t top, size_t windows, uint32_t outer) {
    const uint32_t common = merged(all, outer, sorted_common(all, top, windows));
    if (windows == 1) return;
    add_windows(all, top, windows / 2, common);
    add_windows(all, top + windows / 2, windows / 2, common);
}

static void add_strip(builder *all) {
    const st_network_strip *strip = all->strip;
    for (size_t y = 0; y < lines_of_keys(strip) && strip->footprint == NULL; y++)
        for (size_t x = 0; x < strip->columns; x++) all->sources[all->source_count++] = (uint32_t)(y * strip->pitch + strip->offsets[x]);
    add_list(all, (list){.size = 0});
    for (size_t top = 0; top < strip->lines; top += strip->group) add_windows(all, top, strip->group, EMPTY);
}

/* ---- Slots ---- */

/* Takes the lowest free slots that suffice, to stay in the cache. EMPTY heads the chain of the lists that have slots. */
static void take_slots(builder *all, uint32_t number) {
    list *sorted = &all->lists[number], *before = &all->lists[EMPTY];
    const size_t length = length_of(all, sorted);
    size_t slot = GREATEST + 1;
    while (before->next != EMPTY && all->lists[before->next].slot < slot + length) {
        before = &all->lists[before->next];
        slot = before->slot + length_of(all, before);
    }
    sorted->slot = (uint32_t)slot;
    sorted->next = before->next;
    before->next = number;
    all->network->slots = st_max(all->network->slots, slot + length);
}

static void free_slots(builder *all, uint32_t number) {
    list *before = &all->lists[EMPTY];
    while (before->next != number) before = &all->lists[before->next];
    before->next = all->lists[number].next;
}

/* The slot of the least key that a list keeps. A merge has dropped the lower ones. */
static size_t first_kept(const builder *all, const list *sorted) {
    return sorted->slot + (sorted->parts[0] == EMPTY ? dropped(all, sorted->size) : 0);
}

/* ---- Instructions ---- */

static void emit(builder *all, size_t word) {
    ST_INVARIANT((all->words + 1) * sizeof(uint32_t) <= all->network->bytes);
    all->network->code[all->words++] = (uint32_t)word;
}

static void emit_slot(builder *all, size_t slot) { emit(all, slot * ST_NETWORK_WIDTH); }

/* The V of a merge. Element i is the greater of a[i - a_start] and b[b_length - 1 - i], where these exist. */
typedef struct valley {
    size_t a, b;     /* the first slots */
    size_t a_start;  /* the elements before this one are from b alone */
    size_t b_length; /* those from this one on are from a alone */
    size_t length;
} valley;

static valley valley_of(const builder *all, const list *sorted) {
    const list *a = &all->lists[sorted->parts[0]], *b = &all->lists[sorted->parts[1]];
    const size_t below = dropped(all, sorted->size) - dropped(all, a->size) - dropped(all, b->size);
    const size_t a_length = kept(all, a->size), b_length = kept(all, b->size);
    const size_t pairs = st_min(below, b_length);
    return (valley){.a = first_kept(all, a) + below - pairs,
                    .b = first_kept(all, b),
                    .a_start = b_length - pairs,
                    .b_length = b_length,
                    .length = a_length + b_length - below};
}

/* The two slots of which an element is the maximum. They may be the same. */
typedef struct slot_pair {
    size_t first, second;
} slot_pair;

static slot_pair element_of(const valley *v, size_t i) {
    if (i >= v->length) return (slot_pair){GREATEST, GREATEST};
    const size_t a = v->a + i - v->a_start, b = v->b + v->b_length - 1 - i;
    return (slot_pair){i < v->a_start ? b : a, i < v->b_length ? b : a};
}

/* The least of every step-th element from i on. The last one is often a single slot, and then saves a maximum. */
static void emit_reduce(builder *all, size_t code, size_t to, const valley *v, size_t i, size_t step) {
    size_t pairs = (v->length - 1 - i) / step + 1;
    const slot_pair last = element_of(v, i + (pairs - 1) * step);
    pairs -= last.first == last.second;
    emit(all, code);
    emit(all, to);
    emit_slot(all, last.first == last.second ? last.first : GREATEST);
    emit(all, pairs);
    for (; pairs > 0; pairs--, i += step) {
        const slot_pair pair = element_of(v, i);
        emit_slot(all, pair.first);
        emit_slot(all, pair.second);
    }
}

/* Element i of a bitonic sequence of n is min(max(slot, floor), ceiling). */
typedef struct clamp {
    size_t slot, floor, ceiling;
} clamp;

/* If that cannot express it, an instruction first computes the ceiling in the slot `spare`. */
static clamp clamp_of(builder *all, const valley *v, size_t i, size_t n, size_t spare) {
    const slot_pair first = element_of(v, i), second = element_of(v, i + n);
    if (i + 2 * n >= v->length && second.first == second.second) return (clamp){first.first, first.second, second.first};
    if (i + 2 * n >= v->length && first.first == first.second) return (clamp){second.first, second.second, first.first};
    emit_reduce(all, ST_REDUCE, spare * ST_NETWORK_WIDTH, v, i + n, n);
    return (clamp){first.first, first.second, spare};
}

/* Sorts a bitonic sequence into the n slots from `to` on. It comes from the V, or is already there if that is NULL. */
static void emit_bitonic(builder *all, const valley *v, size_t to, size_t n) {
    const size_t radix = radix_of(n), step = n / radix;
    for (size_t column = 0; column < step; column++) {
        clamp elements[ST_NETWORK_RUN];
        size_t clamps = 0;
        for (size_t i = 0, at = column; i < radix; i++, at += step) {
            elements[i] = v != NULL ? clamp_of(all, v, at, n, to + at) : (clamp){to + at, to + at, GREATEST};
            if (elements[i].floor != elements[i].slot) clamps |= ST_HAS_FLOORS;
            if (elements[i].ceiling != GREATEST) clamps |= ST_HAS_CEILINGS;
        }
        emit(all, ST_MERGE + radix);
        emit_slot(all, to + column);
        emit_slot(all, step);
        emit(all, clamps);
        for (size_t i = 0; i < radix; i++) emit_slot(all, elements[i].slot);
        for (size_t i = 0; i < radix && (clamps & ST_HAS_FLOORS); i++) emit_slot(all, elements[i].floor);
        for (size_t i = 0; i < radix && (clamps & ST_HAS_CEILINGS); i++) emit_slot(all, elements[i].ceiling);
    }
    for (size_t row = 0; row < radix && step > 1; row++) emit_bitonic(all, NULL, to + row * step, step);
}

static void emit_list(builder *all, uint32_t number) {
    const list *sorted = &all->lists[number];
    const int is_window = sorted->size == all->strip->count, has_parts = sorted->parts[0] != EMPTY;
    const size_t length = length_of(all, sorted);
    take_slots(all, number);
    const valley v = has_parts ? valley_of(all, sorted) : (valley){.a = first_kept(all, sorted), .length = 1};
    if (!has_parts) {
        emit(all, ST_SORT + length);
        emit_slot(all, sorted->slot);
        for (size_t i = 0; i < length; i++) emit(all, all->sources[sorted->source + i]);
    }
    if (is_window) {
        emit_reduce(all, ST_OUTPUT, all->outputs++ * all->strip->pitch, &v, 0, 1);
        free_slots(all, number);
    } else if (has_parts && length == 1) { /* for a minimum or a maximum */
        emit_reduce(all, ST_REDUCE, (size_t)sorted->slot * ST_NETWORK_WIDTH, &v, 0, 1);
    } else if (has_parts) {
        emit_bitonic(all, &v, sorted->slot, length);
    }
    for (int i = 0; i < 2 && has_parts; i++)
        if (--all->lists[sorted->parts[i]].readers == 0) free_slots(all, sorted->parts[i]);
}

static st_status emit_lists(builder *all) {
    /* For each key of a list: 2 words as an element of the V, and for up to 4/3 slots, 4 in a reduction and 3 + 2 + 3 * 3 in merges. */
    enum { MAX_WORDS_PER_KEY = 26 };
    st_network *network = all->network;
    for (uint32_t i = EMPTY + 1; i < all->list_count; i++) {
        void *memory = network->code;
        const size_t max_words = all->words + (size_t)MAX_WORDS_PER_KEY * all->lists[i].size + 1;
        const st_status status = st_grow(all->host, &memory, &network->bytes, max_words * sizeof(uint32_t));
        if (status != ST_OK) return status;
        network->code = memory;
        emit_list(all, i);
    }
    ST_INVARIANT(all->outputs == all->strip->lines && all->lists[EMPTY].next == EMPTY);
    emit(all, ST_END);
    return ST_OK;
}

st_status st_network_build(const st_host *host, const st_network_strip *strip, double max_operations, st_network *network) {
    const size_t sources = strip->footprint == NULL ? lines_of_keys(strip) * strip->columns : strip->lines * strip->count;
    const size_t table_bytes = (sources + (level_of(strip->height) + 1) * lines_of_keys(strip)) * sizeof(uint32_t);
    builder all = {.host = host, .strip = strip, .network = network, .status = ST_OK, .sources = st_allocate_zeroed(host, table_bytes)};
    if (all.sources == NULL) return st_fail(ST_E_MEMORY, "no memory to build a selection network");
    all.blocks = all.sources + sources;
    add_strip(&all);
    size_t operations = 0;
    for (size_t i = EMPTY + 1; i < all.list_count; i++) operations += operations_of(&all, &all.lists[i]);
    network->operations = (double)operations / (double)strip->lines;
    if (all.status == ST_OK && network->operations <= max_operations) all.status = emit_lists(&all);
    st_release(host, all.lists, all.list_bytes);
    st_release(host, all.sources, table_bytes);
    return all.status;
}

void st_network_close(const st_host *host, st_network *network) { st_release(host, network->code, network->bytes); }
