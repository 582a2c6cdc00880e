// SPDX-License-Identifier: AGPL-3.0-or-later
// locate.wgsl - finds a range of entries that holds two ranks, and few entries beyond them, by histograms over buckets.wgsl.
//
// A level takes two passes over a source: one for the extent of its keys, and one that counts. Usually one level is enough. If a bucket
// at an end holds too many entries beyond that end's rank, the next level looks only at this bucket.

const FROM_SAMPLE = 0u;
const FROM_PART = 1u;
const FROM_LIST = 2u;

struct Source {
    kind: u32,
    count: u32,
}

struct Extent {
    least: Key,
    greatest: Key,
    ones: u32,  // the bits that are 1 in some key,
    zeros: u32, // and those that are 0 in some
}

const MAX_GRID = 1u << 23u; // an octave of float32

// Indices into `cells`, the workgroup variables through which threads share counts and results. All cells start at 0.
const CELL_EXTENT = 0u; // four: the complement of the least key's words, and the greatest key's; or ones and zeros for the second words
const CELL_FIRST_BUCKET = 4u;
const CELL_FIRST_START = 5u;
const CELL_LAST_BUCKET = 6u;
const CELL_LAST_START = 7u;
const CELL_LAST_END = 8u;
const CELL_VERDICT = 9u;
const CELL_LISTED = 10u;
const CELL_BEFORE = 11u;
const CELL_NANS = 12u;
const CELL_DRAWN_NANS = 13u;
const CELL_FIRST_NAN = 14u; // these two are the complements of columns
const CELL_FIRST_EQUAL = 15u;
const CELL_OTHER_END = 16u; // four: a key's words, its index, and the entries before it. Few rows need these, so they get no registers.
const CELLS = 20u;

// Bits of a verdict.
const LOW_END = 1u;  // the bucket of the first rank has too many entries before it,
const HIGH_END = 2u; // or that of the last one after it
const BOTH_ENDS = 3u;
const ONE_BUCKET = 4u;    // holds both ranks
const CROWDED_END = 8u;   // one of these buckets has over CROWD entries,
const CROWDED_INSIDE = 16u; // or any from one to the other
const TOP_BUCKET = 32u;     // the last rank's bucket has all entries with the greatest key
const CROWD = 128u;

// Whether ties may get buckets of their own (buckets.wgsl). A narrow window of a short row is too small for a bucket of over CROWD entries,
// so there they would only cost time.
const SPREADS_TIES = SAMPLED || CAPACITY > CROWD;

// Limits the loop in locate(). An entry has at most 96 bits (key and index), and each level resolves at least 6 bits of one of the two
// ends. So the limit is reached only if the input changes during the call.
const MAX_LEVELS = 48u;

// A scanner is a thread that sums this many consecutive bins for the prefix sum. An odd number avoids bank conflicts between scanners.
const SCANNER_BINS = 9u;
const SCANNERS = (BINS + SCANNER_BINS - 1u) / SCANNER_BINS;
const PADDED_BINS = SCANNERS * SCANNER_BINS;
const SCANNER_GROUPS = (SCANNERS + 7u) / 8u;
const PADDED_SCANNERS = SCANNER_GROUPS * 8u;

var<workgroup> cells: array<atomic<u32>, CELLS>;
var<workgroup> bins: array<atomic<u32>, PADDED_BINS>;
var<workgroup> scanner_sums: array<u32, PADDED_SCANNERS>;
var<workgroup> group_sums: array<atomic<u32>, SCANNER_GROUPS>;

const HELD_STEP = COMPACT * WG;

var<private> held: array<Entry, COMPACT>;
var<private> is_held: bool; // count_nans() has made the first pass over the source of the next locate()

// The results of locate(). If they were returned in one struct with its verdict, WGSL's uniformity analysis would treat the verdict as
// non-uniform too.
var<private> buckets: Buckets;
var<private> bounds: Range;
var<private> bounded: bool;  // whether the last level excluded the entries outside `bounds`
var<private> skipped: u32; // the number of excluded entries that come before bounds.low

// Used in the second round, which sorts by column, and whose keys are complemented indices. All entries with keys from this one on may be
// ties that the first round selected, so they can be dense. 0 if there are none.
var<private> tied_columns: u32;

// Loads the source's entries at, at + WG, at + 2 WG, ... into `held`. A source that fits in the registers is loaded only in the first pass.
// Returns a bit mask of the entries of `held` that exist and, if `bounded` is set, are within `bounds`.
fn hold(part: Part, source: Source, at: u32, is_first_pass: bool) -> u32 {
    if (is_first_pass || source.count > HELD_STEP) {
        if (source.kind == FROM_LIST) {
            @compact if (at + $u * WG < source.count) { held[$] = slot_load(part, sorted_slots() + at + $u * WG, LIST_SPILLS); }
        } else {
            @compact var place$ = at + $u * WG;
            if (source.kind == FROM_SAMPLE) {
                @compact if (at + $u * WG < source.count) { place$ = sampled_place(part, place$); }
            }
            @compact var item$: Item;
            @compact if (at + $u * WG < source.count) { item$ = item_at(part, place$, part.count); }
            @compact if (at + $u * WG < source.count) { held[$] = Entry(item_key(item$), item_index(part, place$)); }
        }
    }
    var live = (1u << min((source.count - at - 1u) / WG + 1u, COMPACT)) - 1u;
    if (bounded) {
        @compact live &= ~select(1u << $u, 0u, range_holds(bounds, held[$]));
    }
    return live;
}

// Raises cells[cell] to at least `value`. It reads the cell first, since most threads would not change it and can skip the atomicMax.
// Returns a lower bound on the cell's new value: other threads may have raised it further.
fn raise(cell: u32, value: u32) -> u32 {
    let seen = atomicLoad(&cells[cell]);
    if (value > seen) {
        atomicMax(&cells[cell], value);
    }
    return max(seen, value);
}

// Returns the least (x) and the greatest (y) index that an entry of this part can have.
fn indices_of(part: Part) -> vec2<u32> {
    let columns = select(vec2(part.first, part.first + part.count - 1u), vec2(0u, part.length - 1u), SOURCE_ENTRIES);
    return select(columns, vec2(~columns.y, ~columns.x), flagged(FLAG_REVERSED));
}

// Returns `extent` extended to include `key`. A key equal to `tied_key` does not raise the maximum, as ties get buckets of their own.
fn widened(extent: Extent, key: Key, tied_key: Key) -> Extent {
    return Extent(min(extent.least, key), max(extent.greatest, select(key, Key(0u), key_equal(key, tied_key))),
                  extent.ones | key_word(key, 0u), extent.zeros | ~key_word(key, 0u));
}

fn add_grid_bits(cell: u32, bits: u32) {
    if ((bits & (MAX_GRID - 1u) & ~atomicLoad(&cells[cell])) != 0u) {
        atomicOr(&cells[cell], bits);
    }
}

// Finds the least and the greatest key of the source's entries within `bounds`, fits `buckets` to them, and clears the histogram.
fn fit_buckets(part: Part, source: Source, is_first_pass: bool, octaves: u32, for_sort: bool, thread: u32) {
    // `octaves` is 0 while locate() subdivides one bucket. Ties then get no buckets of their own, so that each level makes steady progress.
    let is_cut = SPREADS_TIES && for_sort && octaves != 0u && bounds.high.index != 0xffffffffu;
    let tied_key = select(Key(0u), bounds.high.key, is_cut);
    let finds_grid = SAMPLED && BITS == 32u && for_sort;
    var extent = Extent(Key(0xffffffffu), Key(0u), 0u, 0u);
    for (var at = thread; at < source.count; at += HELD_STEP) {
        let live = hold(part, source, at, is_first_pass);
        @compact if ((live & (1u << $u)) != 0u) { extent = widened(extent, held[$].key, tied_key); }
    }
    if (thread < source.count) {
        raise(CELL_EXTENT, ~key_word(extent.least, 0u));
        raise(CELL_EXTENT + 2u, key_word(extent.greatest, 0u));
        if (KEY_WORDS == 2u) {
            raise(CELL_EXTENT + 1u, ~key_word(extent.least, 1u));
            raise(CELL_EXTENT + 3u, key_word(extent.greatest, 1u));
        } else if (finds_grid) {
            add_grid_bits(CELL_EXTENT + 1u, extent.ones);
            add_grid_bits(CELL_EXTENT + 3u, extent.zeros);
        }
    }
    for (var first = 0u; first < PADDED_BINS; first += WG) {
        if (first + thread < PADDED_BINS) {
            atomicStore(&bins[first + thread], 0u);
        }
    }
    for (var group = thread; group < SCANNER_GROUPS; group += WG) {
        atomicStore(&group_sums[group], 0u);
        atomicStore(&cells[CELL_VERDICT], 0u);
    }
    workgroupBarrier();
    var least = Key(~atomicLoad(&cells[CELL_EXTENT]));
    var greatest = Key(atomicLoad(&cells[CELL_EXTENT + 2u]));
    var grid = 0u;
    if (KEY_WORDS == 2u) {
        least = key_of_words(key_word(least, 0u), ~atomicLoad(&cells[CELL_EXTENT + 1u]));
        greatest = key_of_words(key_word(greatest, 0u), atomicLoad(&cells[CELL_EXTENT + 3u]));
    } else if (finds_grid) {
        grid = firstTrailingBit((atomicLoad(&cells[CELL_EXTENT + 1u]) & atomicLoad(&cells[CELL_EXTENT + 3u])) | MAX_GRID);
    }
    greatest = max(greatest, least); // if there are only ties
    var indices = indices_of(part);
    let tie_bits = bit_length(bounds.high.index - indices.x);
    // The indices in `bounds` only break ties with the bounds' keys. So they narrow the range of indices only if all keys are equal.
    if (key_equal(least, greatest)) {
        indices.x = max(indices.x, select(0u, bounds.low.index, key_equal(least, bounds.low.key)));
        indices.y = min(indices.y, select(0xffffffffu, bounds.high.index, key_equal(least, bounds.high.key)));
    }
    let has_ties = is_cut && !key_equal(least, tied_key);
    buckets = buckets_for(least, greatest, grid, indices, octaves, SAMPLED && !TWO_SIDED && source.kind == FROM_LIST, has_ties);
    buckets.tie_down = max(tie_bits + 1u, LOG_BINS) - LOG_BINS;
}

// Scans one scanner's bins, whose entries have the ranks [start, end). If ranks.x or ranks.y is among these, its bucket and the verdict
// bits go to `cells`. With `for_sort`, each bin is also rewritten as (entries before it << 16) | its count.
// The whole workgroup waits for this function, so it loads all bins up front, and does not branch per bin.
fn scan_bins(scanner: u32, start: u32, end: u32, ranks: vec2<u32>, slack: u32, for_sort: bool) {
    let base = scanner * SCANNER_BINS;
    @each 9 let count$ = atomicLoad(&bins[base + $u]);
    var run = start;
    @each 9 let before$ = run; run += count$;
    var most = 0u;
    if (for_sort) {
        @each 9 atomicStore(&bins[base + $u], (before$ << 16u) | (count$ & 0xffffu));
        if (end - start > CROWD) {
            @each 9 most = max(most, select(0u, count$, before$ - ranks.x <= ranks.y - ranks.x));
        }
    }
    var verdict = select(0u, CROWDED_INSIDE, most > CROWD);
    var found = vec3(0u); // a rank's bucket, its start and its count
    let has_first = ranks.x >= start;
    var searches_first = has_first && ranks.x != 0u; // bucket 0 will do for rank 0, even if it is empty
    if (ranks.y < end) {
        @each 9 found = select(found, vec3(base + $u, before$, count$), before$ <= ranks.y);
        atomicStore(&cells[CELL_LAST_BUCKET], found.x);
        atomicStore(&cells[CELL_LAST_START], found.y);
        atomicStore(&cells[CELL_LAST_END], found.y + found.z);
        verdict |= select(0u, HIGH_END, found.y + found.z - 1u - ranks.y > slack) | select(0u, CROWDED_END, found.z > CROWD);
        verdict |= select(0u, TOP_BUCKET, SPREADS_TIES && for_sort && is_top_bucket(buckets, found.x));
        if (ranks.x >= found.y) {
            verdict |= ONE_BUCKET;
            searches_first = false;
        } else {
            found = vec3(0u);
        }
    }
    if (searches_first) {
        @each 9 found = select(found, vec3(base + $u, before$, count$), before$ <= ranks.x);
    }
    if (has_first) {
        atomicStore(&cells[CELL_FIRST_BUCKET], found.x);
        atomicStore(&cells[CELL_FIRST_START], found.y);
        verdict |= select(0u, LOW_END, ranks.x - found.y > slack) | select(0u, CROWDED_END, found.z > CROWD);
    }
    if (verdict != 0u) {
        atomicOr(&cells[CELL_VERDICT], verdict);
    }
}

fn publish_sum(scanner: u32, sum: u32) {
    scanner_sums[scanner] = sum;
    if (sum != 0u) {
        atomicAdd(&group_sums[scanner / 8u], sum);
    }
}

// Exclusive prefix sum: returns the total that the scanners before `scanner` passed to publish_sum().
fn scanner_start(scanner: u32) -> u32 {
    var start = 0u;
    for (var group = 0u; group + 1u < SCANNER_GROUPS; group++) {
        start += select(0u, atomicLoad(&group_sums[group]), group < scanner / 8u);
    }
    for (var i = 0u; i < 7u; i++) {
        start += select(0u, scanner_sums[(scanner & ~7u) + i], i < scanner % 8u);
    }
    return start;
}

// Builds the histogram of the source over `buckets`, and stores the buckets of ranks.x and ranks.y in `cells`. Returns the verdict: the
// bits LOW_END, HIGH_END and so on, which are defined above.
fn count_buckets(part: Part, source: Source, ranks: vec2<u32>, slack: u32, for_sort: bool, thread: u32) -> u32 {
    for (var at = thread; at < source.count; at += HELD_STEP) {
        let live = hold(part, source, at, false);
        @compact if ((live & (1u << $u)) != 0u) { atomicAdd(&bins[bucket_of(buckets, held[$])], 1u); }
    }
    workgroupBarrier();
    for (var scanner = thread; scanner < PADDED_SCANNERS; scanner += WG) {
        var sum = 0u;
        if (scanner < SCANNERS) {
            for (var i = 0u; i < SCANNER_BINS; i++) {
                sum += atomicLoad(&bins[scanner * SCANNER_BINS + i]);
            }
        }
        publish_sum(scanner, sum);
        if (scanner < 4u) {
            atomicStore(&cells[CELL_EXTENT + scanner], 0u);
        }
    }
    workgroupBarrier();
    for (var scanner = thread; scanner < SCANNERS; scanner += WG) {
        let start = scanner_start(scanner);
        let end = start + scanner_sums[scanner];
        if (start <= ranks.y && end > ranks.x) {
            scan_bins(scanner, start, end, ranks, slack, for_sort);
        }
    }
    return workgroupUniformLoad(&cells[CELL_VERDICT]);
}

// Saves the low or the high end of the range that the last level found in CELL_OTHER_END, while the next levels refine the opposite end.
fn put_aside(is_low: bool) {
    let range = bucket_range(buckets, atomicLoad(&cells[select(CELL_LAST_BUCKET, CELL_FIRST_BUCKET, is_low)]), bounds);
    var end = range.high;
    if (is_low) {
        end = range.low;
    }
    atomicStore(&cells[CELL_OTHER_END], key_word(end.key, 0u));
    atomicStore(&cells[CELL_OTHER_END + KEY_WORDS - 1u], key_word(end.key, 1u));
    atomicStore(&cells[CELL_OTHER_END + 2u], end.index);
    atomicStore(&cells[CELL_OTHER_END + 3u], skipped + atomicLoad(&cells[CELL_FIRST_START]));
}

// Narrows down where ranks.x and ranks.y are in `source`, until the bucket of each has at most `slack` entries outside these ranks. All
// entries of `source` must be within `bounds` on entry. Returns the verdict of the last level.
// Without `for_sort`, it sets `bounds` to a range that contains both ranks. With `for_sort`, the last level covers both ranks, and its
// histogram stays in `bins` for the bucket sort.
fn locate(part: Part, source: Source, ranks: vec2<u32>, slack: u32, octaves: u32, for_sort: bool, thread: u32) -> u32 {
    var ends = BOTH_ENDS;  // the ends that the current level refines
    var both_unsettled = false;
    var squeezes = true;   // not while a bucket is being split, so that each level makes steady progress
    var verdict = 0u;
    let is_loaded = QUANTILES && is_held;
    is_held = false;
    if (!is_loaded) {
        @compact held[$] = Entry(); // tells compilers that earlier ones need no registers
    }
    bounded = is_loaded && bounded;
    skipped = 0u;
    for (var level = 0u; level < MAX_LEVELS; level++) {
        fit_buckets(part, source, level == 0u && !is_loaded, select(0u, octaves, squeezes), for_sort, thread);
        if (LOADS_EARLY && !for_sort && level == 0u) {
            load_first_step(part, thread);
        }
        let wanted = vec2(select(ranks.x, ranks.y, ends == HIGH_END), select(ranks.y, ranks.x, ends == LOW_END));
        verdict = count_buckets(part, source, wanted - vec2(skipped), slack, for_sort, thread);
        let unsettled = verdict & ends;
        if (unsettled == 0u && ends == BOTH_ENDS) {
            break;
        }
        // Only the high end is unsettled, and it is in the bucket of the greatest key, which is then probably full of ties. Retry with that
        // key as the upper bound, so that fit_buckets() spreads the ties over buckets by index.
        if (SPREADS_TIES && for_sort && level == 0u && (verdict & (BOTH_ENDS | TOP_BUCKET)) == (HIGH_END | TOP_BUCKET)) {
            bounds.high = Entry(buckets.greatest, indices_of(part).y);
            bounded = bounded || (SAMPLED && buckets.has_ties); // the ties of a sample's bound are now beyond it
            continue;
        }
        let has_parted = (verdict & ONE_BUCKET) == 0u;
        let is_high = has_parted && unsettled == HIGH_END;
        if (has_parted) {
            // If both ends need refining, the low end goes first. The high end follows after the next level that covers both ends.
            both_unsettled = unsettled == BOTH_ENDS;
            ends = select(LOW_END, HIGH_END, is_high);
            put_aside(is_high);
        }
        bounds = bucket_range(buckets, atomicLoad(&cells[select(CELL_FIRST_BUCKET, CELL_LAST_BUCKET, is_high)]), bounds);
        skipped += atomicLoad(&cells[select(CELL_FIRST_START, CELL_LAST_START, is_high)]);
        bounded = true;
        squeezes = unsettled == 0u;
        if (!has_parted && unsettled == 0u) {
            let other_key = key_of_words(atomicLoad(&cells[CELL_OTHER_END]), atomicLoad(&cells[CELL_OTHER_END + KEY_WORDS - 1u]));
            let other_end = Entry(other_key, atomicLoad(&cells[CELL_OTHER_END + 2u]));
            if (ends == LOW_END) {
                bounds.high = other_end;
            } else {
                bounds.low = other_end;
                skipped = atomicLoad(&cells[CELL_OTHER_END + 3u]);
            }
            ends = BOTH_ENDS;
            if (!for_sort && !both_unsettled) {
                return verdict;
            }
        }
    }
    if (!for_sort) {
        let high = bucket_range(buckets, atomicLoad(&cells[CELL_LAST_BUCKET]), bounds).high;
        bounds = Range(bucket_range(buckets, atomicLoad(&cells[CELL_FIRST_BUCKET]), bounds).low, high);
    }
    return verdict;
}
