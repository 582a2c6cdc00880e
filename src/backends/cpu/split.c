/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * split.c - the search for a window in one row: a sample says between which two keys the window should lie, and one pass
 * counts the keys before them and collects those between. The counts say whether the window is all there. Where it is not, or
 * where too many elements lie between the two keys, radix counting finds its first and its last key. Of elements with these keys
 * only those whose turn by index it is are collected.
 */
#include "cpu/split.h"

#include <math.h>
#include <stdatomic.h>
#include <string.h>

#include "base/checked.h"
#include "rank/window_end.h"

/* Elements that a worker takes at a time, and that it collects into its buffer at a time. */
enum { ITEM = 16384, CHUNK = 8192 };

/* The sample has single elements. Neighbors would be cheaper to read, but in a time series they are too alike to count separately. */
enum { LEAST_SAMPLE = 2048, SAMPLE_BITS = 14, MOST_SAMPLE = 1 << SAMPLE_BITS, SAMPLE_ITEM = 512 };

/* Elements of the row for each survivor's place beyond the window's own. */
enum { SLACK_OF = 8 };

/*
 * What an item of the row leaves behind. Of a range of keys: elements before it, and between its ends. Of the window's first
 * and last key: how many elements equal them, which is then turned into how many in earlier items do.
 */
struct counts {
    union {
        size_t before, first;
    };
    union {
        size_t between, last;
    };
};

struct search {
    const st_cpu_row *row;
    const st_cpu_split *split;
    st_pool *pool;
    char *scratch;
    size_t lo, hi;
    uint64_t low, high;        /* the keys of the present pass */
    _Atomic size_t held;       /* survivors; beyond the capacity, those that found no place */
    size_t spacing;            /* of the sample */
    uint32_t shift, digit;     /* bits of a key below the known digits, and of the digit being counted */
    st_window_end ends[2];
    size_t turn[2][2]; /* of elements equal to low and to high, those from [0] to [1] in the row's order are collected */
};

static size_t round_up(size_t bytes) { return bytes > SIZE_MAX - 63 ? SIZE_MAX : (bytes + 63) / 64 * 64; }
static size_t items_of(size_t length) { return length / ITEM + (length % ITEM != 0); }

st_cpu_split st_cpu_split_of(int wide, size_t cols, size_t width, int workers) {
    st_cpu_split split = {.wide = wide, .workers = workers, .bytes = SIZE_MAX};
    size_t bytes, total;
    if (!st_add_size(width, cols / SLACK_OF + MOST_SAMPLE, &split.capacity)) return split;
    if (split.capacity > cols) split.capacity = cols;
    const size_t digits = 2 * ST_DIGITS * sizeof(uint64_t);
    if (!st_multiply_size(split.capacity, st_cpu_entry_size(wide), &bytes)) return split;
    split.counts_at = round_up(bytes);
    if (!st_add_size(split.counts_at, round_up((items_of(cols) + 1) * sizeof(struct counts)), &split.buffers_at)) return split;
    if (!st_add_size(split.buffers_at, (size_t)workers * CHUNK * st_cpu_entry_size(wide), &split.digits_at)) return split;
    if (!st_add_size(split.digits_at, (size_t)workers * digits, &total) || total > SIZE_MAX - 64) return split;
    split.bytes = total;
    return split;
}

/* ---- the row, and the parts of the scratch memory --------------------------------------------------------------------- */

static const char *element_at(const st_cpu_row *row, size_t at) {
    return (const char *)row->elements + (ptrdiff_t)at * row->stride * (ptrdiff_t)(row->order.bits / 8);
}

static size_t count(const st_cpu_row *row, size_t from, size_t count, uint64_t low, uint64_t high) {
    return row->kernels->count(&row->order, element_at(row, from), row->stride, count, low, high);
}

static uint64_t key_at(const st_cpu_row *row, const void *entries, size_t at) {
    return row->wide ? ((const st_wide *)entries)[at].key : ((const st_narrow *)entries)[at] >> 32;
}

static size_t end_of_item(const struct search *search, int64_t item) {
    const size_t from = (size_t)item * ITEM, length = search->row->length;
    return length - from < ITEM ? length : from + ITEM;
}

static struct counts *counts_of(const struct search *search) {
    return (struct counts *)(void *)(search->scratch + search->split->counts_at);
}

static char *buffer_of(const struct search *search, int32_t worker) {
    return search->scratch + search->split->buffers_at + (size_t)worker * CHUNK * st_cpu_entry_size(search->row->wide);
}

/* A worker's digit counts for one end of the window. */
static uint64_t *digits_of(const struct search *search, int32_t worker, int end) {
    return (uint64_t *)(void *)(search->scratch + search->split->digits_at) + ((size_t)worker * 2 + (size_t)end) * ST_DIGITS;
}

/* Adds entries to the survivors, as far as there is room: all places below min(held, capacity) are always filled. */
static void keep_entries(struct search *search, const char *entries, size_t found) {
    if (found == 0) return;
    const size_t entry = st_cpu_entry_size(search->row->wide), capacity = search->split->capacity;
    const size_t at = atomic_fetch_add_explicit(&search->held, found, memory_order_relaxed);
    if (at >= capacity) return;
    memcpy(search->scratch + at * entry, entries, (found < capacity - at ? found : capacity - at) * entry);
}

static size_t held_of(struct search *search) {
    const size_t held = atomic_load_explicit(&search->held, memory_order_relaxed);
    return held < search->split->capacity ? held : search->split->capacity;
}

/* Returns 0 where the call is stopped, as do all that make passes: then nobody reads what the pass was to leave. */
static int pass(struct search *search, size_t items, void (*work)(void *argument, int64_t item, int32_t worker)) {
    return st_pool_run_stoppable(search->pool, search->split->workers, (int64_t)items, work, search);
}

/* ---- a range of keys ---------------------------------------------------------------------------------------------- */

static void collect_item(void *argument, int64_t item, int32_t worker) {
    struct search *search = argument;
    const size_t end = end_of_item(search, item);
    struct counts counts = {{0}, {0}};
    char *buffer = buffer_of(search, worker);
    for (size_t from = (size_t)item * ITEM, length; from < end; from += length) {
        length = end - from < CHUNK ? end - from : CHUNK;
        if (search->low > 0) counts.before += count(search->row, from, length, 0, search->low - 1);
        if (atomic_load_explicit(&search->held, memory_order_relaxed) >= search->split->capacity) {
            counts.between += count(search->row, from, length, search->low, search->high);
            continue;
        }
        const size_t found = st_cpu_collect(search->row, from, length, search->low, search->high, buffer);
        counts.between += found;
        keep_entries(search, buffer, found);
    }
    counts_of(search)[item] = counts;
}

/* Collects keys from low to high; *before and *between are exact even where not all find room. */
static int collect_range(struct search *search, size_t *before, size_t *between) {
    const size_t items = items_of(search->row->length);
    atomic_store(&search->held, 0);
    if (!pass(search, items, collect_item)) return 0;
    *before = *between = 0;
    for (size_t i = 0; i < items; i++) {
        *before += counts_of(search)[i].before;
        *between += counts_of(search)[i].between;
    }
    return 1;
}

/* ---- the sample --------------------------------------------------------------------------------------------------- */

/* Writes the keys of one element in each stretch of `spacing`, at a place that no period in the data follows. */
static void sample_item(void *argument, int64_t item, int32_t worker) {
    const struct search *search = argument;
    const st_cpu_row *row = search->row;
    const size_t first = (size_t)item * SAMPLE_ITEM;
    (void)worker;
    row->kernels->scattered_keys(&row->order, element_at(row, first * search->spacing), row->stride, search->spacing, SAMPLE_ITEM,
                                 (uint64_t *)(void *)search->scratch + first);
}

/* Makes distinct words for the selection kernel: the leading bits of each key's distance from the least key, and then its position. */
static void number_keys(const uint64_t *keys, size_t count, st_narrow *words) {
    uint64_t least = UINT64_MAX, greatest = 0;
    for (size_t i = 0; i < count; i++) {
        least = keys[i] < least ? keys[i] : least;
        greatest = keys[i] > greatest ? keys[i] : greatest;
    }
    const int spare = __builtin_clzll((greatest - least) | 1), dropped = spare < SAMPLE_BITS ? SAMPLE_BITS - spare : 0;
    for (size_t i = 0; i < count; i++) words[i] = (keys[i] - least) >> dropped << SAMPLE_BITS | i;
}

/*
 * Of a sample of s elements, the number that come before an element whose rank is the fraction p of the row has the standard
 * deviation sqrt(s p (1 - p)); three of them are left. So 3 n sqrt(p (1 - p) / s) elements too many are collected at an
 * end. With each of them as dear as one element of the sample, the sum of both is least at this s.
 */
static size_t sample_size(const struct search *search) {
    const double length = (double)search->row->length, lo = (double)search->lo / length, hi = (double)search->hi / length;
    const double spread = sqrt(lo * (1 - lo)) + sqrt(hi * (1 - hi)), size = cbrt(1.5 * length * spread * 1.5 * length * spread);
    return size < LEAST_SAMPLE ? LEAST_SAMPLE : size > MOST_SAMPLE ? MOST_SAMPLE : (size_t)size;
}

/* Sets low and high so that the window very likely lies between them. */
static int guess_range(struct search *search) {
    const size_t length = search->row->length;
    const size_t sample = sample_size(search) / SAMPLE_ITEM * SAMPLE_ITEM;
    uint64_t *keys = (uint64_t *)(void *)search->scratch;
    st_narrow *words = keys + sample; /* the capacity is more than twice the sample */
    search->spacing = length / sample;
    if (!pass(search, sample / SAMPLE_ITEM, sample_item)) return 0;
    number_keys(keys, sample, words);
    const double share = (double)sample / (double)length;
    const double first = (double)search->lo * share, last = (double)search->hi * share;
    const double below = first - 3 * sqrt(first * (1 - first / (double)sample)) - 2;
    const double above = last + 3 * sqrt(last * (1 - last / (double)sample)) + 2;
    size_t kept = sample;
    search->low = 0;
    search->high = search->row->order.mask;
    if (above < (double)sample) {
        kept = (size_t)above + 1;
        search->row->kernels->select_narrow(words, sample, kept);
        search->high = keys[words[kept - 1] % MOST_SAMPLE];
    }
    if (below >= 1) {
        search->row->kernels->select_narrow(words, kept, (size_t)below);
        const uint64_t low = keys[words[(size_t)below - 1] % MOST_SAMPLE];
        search->low = low < search->high ? low : search->high; /* dropped bits may have put them out of order */
    }
    return 1;
}

/* ---- radix counting ------------------------------------------------------------------------------------------------ */

static int ends_agree(const struct search *search) { return search->ends[0].prefix == search->ends[1].prefix; }

static void count_digits_item(void *argument, int64_t item, int32_t worker) {
    struct search *search = argument;
    const size_t end = end_of_item(search, item);
    const uint32_t shift = search->shift - search->digit;
    const uint64_t mask = search->row->order.mask;
    if (search->shift == search->row->order.bits) {
        const size_t from = (size_t)item * ITEM;
        search->row->kernels->histogram(&search->row->order, element_at(search->row, from), search->row->stride, end - from, shift,
                                        digits_of(search, worker, 0));
        return;
    }
    char *buffer = buffer_of(search, worker);
    for (size_t from = (size_t)item * ITEM, length; from < end; from += length) {
        length = end - from < CHUNK ? end - from : CHUNK;
        for (int i = 0; i < (ends_agree(search) ? 1 : 2); i++) {
            uint64_t *digits = digits_of(search, worker, i);
            const size_t found = st_cpu_collect(search->row, from, length, st_window_end_low(&search->ends[i], search->shift),
                                         st_window_end_high(&search->ends[i], search->shift, mask), buffer);
            for (size_t j = 0; j < found; j++) digits[key_at(search->row, buffer, j) >> shift & ((1u << search->digit) - 1)]++;
        }
    }
}

/* Adds all workers' counts for an end up. */
static const uint64_t *digits_of_all(const struct search *search, int end) {
    uint64_t *all = digits_of(search, 0, end);
    for (int32_t worker = 1; worker < search->split->workers; worker++)
        for (size_t digit = 0; digit < ST_DIGITS; digit++) all[digit] += digits_of(search, worker, end)[digit];
    return all;
}

/* Narrows low and high, digit by digit, until the keys between them have room, or are the window's first and last. */
static int count_digits(struct search *search) {
    const size_t digits = (size_t)search->split->workers * 2 * ST_DIGITS * sizeof(uint64_t);
    search->ends[0] = (st_window_end){.inside = search->lo, .same = search->row->length};
    search->ends[1] = (st_window_end){.inside = search->hi - 1, .same = search->row->length};
    search->shift = search->row->order.bits;
    do {
        search->digit = search->shift < ST_DIGIT_BITS ? search->shift : ST_DIGIT_BITS;
        memset(search->scratch + search->split->digits_at, 0, digits);
        if (!pass(search, items_of(search->row->length), count_digits_item)) return 0;
        const uint64_t *first = digits_of_all(search, 0), *last = ends_agree(search) ? first : digits_of_all(search, 1);
        st_window_end_learn(&search->ends[0], first, search->digit);
        st_window_end_learn(&search->ends[1], last, search->digit);
        search->shift -= search->digit;
    } while (search->shift > 0 &&
             search->ends[1].before + search->ends[1].same - search->ends[0].before > search->split->capacity);
    search->low = st_window_end_low(&search->ends[0], search->shift);
    search->high = st_window_end_high(&search->ends[1], search->shift, search->row->order.mask);
    return 1;
}

/* ---- elements with the window's first or last key -------------------------------------------------------------------- */

static void count_equal_item(void *argument, int64_t item, int32_t worker) {
    const struct search *search = argument;
    const size_t from = (size_t)item * ITEM, length = end_of_item(search, item) - from;
    (void)worker;
    counts_of(search)[item] = (struct counts){{count(search->row, from, length, search->low, search->low)},
                                              {count(search->row, from, length, search->high, search->high)}};
}

/* Turns counts into how many come in earlier items, and all of them behind the last. */
static struct counts add_up(struct counts *counts, size_t items) {
    struct counts sum = {{0}, {0}};
    for (size_t i = 0; i < items; i++) {
        const struct counts here = counts[i];
        counts[i] = sum;
        sum.first += here.first;
        sum.last += here.last;
    }
    counts[items] = sum;
    return sum;
}

/* Elements [from, to) in rank order of `all` with one key, as places in the order in which the row has them. */
static void set_turn(const struct search *search, size_t turn[2], size_t from, size_t to, size_t all) {
    if (to > all) to = all;
    if (from > to) from = to;
    turn[0] = search->row->mask == 0 ? from : all - to;
    turn[1] = search->row->mask == 0 ? to : all - from;
}

/* Collects those of the item's elements with this key whose turn it is; `met` come in earlier items, `end` with this one. */
static void collect_equal(struct search *search, int64_t item, char *buffer, uint64_t key, size_t met, size_t end,
                          const size_t turn[2]) {
    if (met >= turn[1] || end <= turn[0]) return;
    const size_t end_of_elements = end_of_item(search, item), entry = st_cpu_entry_size(search->row->wide);
    for (size_t from = (size_t)item * ITEM, length; from < end_of_elements && met < turn[1]; from += length) {
        length = end_of_elements - from < CHUNK ? end_of_elements - from : CHUNK;
        const size_t found = st_cpu_collect(search->row, from, length, key, key, buffer);
        const size_t first = met < turn[0] ? turn[0] - met : 0, last = found < turn[1] - met ? found : turn[1] - met;
        if (first < last) keep_entries(search, buffer + first * entry, last - first);
        met += found;
    }
}

static void collect_exactly_item(void *argument, int64_t item, int32_t worker) {
    struct search *search = argument;
    const struct counts *here = &counts_of(search)[item], *next = here + 1;
    const size_t end = end_of_item(search, item);
    char *buffer = buffer_of(search, worker);
    collect_equal(search, item, buffer, search->low, here->first, next->first, search->turn[0]);
    if (search->low == search->high) return;
    collect_equal(search, item, buffer, search->high, here->last, next->last, search->turn[1]);
    if (search->high - search->low < 2) return;
    for (size_t from = (size_t)item * ITEM, length; from < end; from += length) {
        length = end - from < CHUNK ? end - from : CHUNK;
        keep_entries(search, buffer, st_cpu_collect(search->row, from, length, search->low + 1, search->high - 1, buffer));
    }
}

/* Collects the window and nothing else: low and high are its first and last key, which so many elements come before. */
static int collect_exactly(struct search *search, size_t before_low, size_t before_high) {
    const size_t items = items_of(search->row->length);
    if (!pass(search, items, count_equal_item)) return 0;
    const struct counts all = add_up(counts_of(search), items);
    const int one_key = search->low == search->high;
    set_turn(search, search->turn[0], search->lo - before_low, one_key ? search->hi - before_low : all.first, all.first);
    set_turn(search, search->turn[1], 0, search->hi - before_high, all.last);
    atomic_store(&search->held, 0);
    return pass(search, items, collect_exactly_item);
}

/* ---- the search ------------------------------------------------------------------------------------------------------- */

/*
 * For a range of several keys that contains the window but overflows, usually because its ends have many ties. Counts those, and drops each
 * end that the window does not reach. Sets *before_high if low and high are now the window's first and last key; otherwise it is SIZE_MAX.
 */
static int drop_tied_ends(struct search *search, size_t *before, size_t *between, size_t *before_high) {
    const size_t items = items_of(search->row->length);
    if (!pass(search, items, count_equal_item)) return 0;
    const struct counts ties = add_up(counts_of(search), items);
    size_t start = *before, end = start + *between;
    const size_t after_low = start + ties.first, at_high = end - ties.last;
    const int has_low = search->lo < after_low, has_high = at_high < search->hi;
    *before_high = SIZE_MAX;
    if (ties.first + ties.last > *between) return 1; /* the row has changed */
    if (search->hi <= after_low) {
        search->high = search->low;
        end = after_low;
        *before_high = start;
    } else if (search->lo >= at_high) {
        search->low = search->high;
        *before_high = start = at_high;
    } else if (has_low && has_high) {
        *before_high = at_high;
    } else if (search->high - search->low > 1) {
        search->low += (uint64_t)!has_low;
        search->high -= (uint64_t)!has_high;
        start = has_low ? start : after_low;
        end = has_high ? end : at_high;
    }
    *before = start;
    *between = end - start;
    return 1;
}

/* Collects elements with the window among them; *before come before these. */
static int collect_window(struct search *search, size_t *before) {
    const size_t capacity = search->split->capacity;
    size_t between;
    if (search->row->length > capacity && !guess_range(search)) return 0;
    if (!collect_range(search, before, &between)) return 0;
    const int missed = *before > search->lo || between < search->hi - *before;
    if (!missed && between <= capacity) return 1;
    size_t before_high = *before;
    if (!missed && search->low != search->high && !drop_tied_ends(search, before, &between, &before_high)) return 0;
    if (missed || (before_high == SIZE_MAX && between > capacity)) {
        if (!count_digits(search)) return 0;
        *before = search->ends[0].before;
        before_high = search->ends[1].before;
        between = before_high + search->ends[1].same - *before;
    }
    if (between <= capacity) return collect_range(search, before, &between);
    const size_t before_low = *before;
    *before = search->lo;
    return collect_exactly(search, before_low, before_high);
}

size_t st_cpu_split_select(const st_cpu_row *row, const st_cpu_split *split, st_pool *pool, size_t lo, size_t hi, void *scratch,
                           void **window) {
    struct search search = {.row = row, .split = split, .pool = pool, .scratch = scratch, .lo = lo, .hi = hi, .high = row->order.mask};
    size_t before;
    if (!collect_window(&search, &before)) return 0;
    /* Where another thread changed the input between passes, there may be fewer than the counts say. */
    const size_t held = held_of(&search);
    size_t last = hi > before ? hi - before : 0, first = lo > before ? lo - before : 0;
    if (last > held) last = held;
    if (first > last) first = last;
    st_cpu_keep(row, scratch, held, last);
    st_cpu_keep(row, scratch, last, first);
    *window = search.scratch + first * st_cpu_entry_size(row->wide);
    return last - first;
}
