/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * sort_buckets.inc - sorting many narrow entries by way of buckets, where there is room for as many more, once per instruction
 * set. The includer has included sort_split.inc.
 *
 * Entries are counted by the bits that tell them apart first, and moved once, into buckets of some hundred where they lie
 * evenly; each bucket is then sorted as it stands. That takes two thirds of what splits take. Where a sample says that many
 * crowd in one bucket, all are sorted by splits, as is such a bucket that the sample has missed.
 */

/* Fewer entries are sorted as fast by splits; more buckets would not stay in the first cache while they are filled. */
enum { BUCKET = 256, LEAST_BUCKETED = (LANES == 4 ? 16 : 128) * BUCKET, MOST_BUCKETS = 4096 };

/*
 * Entries whose places are known before the first of them is moved. A processor that must know where each entry goes before it
 * reads the next counter, lest they be the same memory, moves one in the time of four.
 */
enum { PLACED = 128 };

/*
 * Whether entries are spread over buckets, by a sample, and in no order: a counter that is added to again and again is
 * waited for each time.
 */
static int is_spread(const st_narrow *entries, size_t count, st_narrow least, int shift, size_t buckets) {
    enum { MOST_TOGETHER = MOST_SAMPLES / 8 };
    st_narrow sample[MOST_SAMPLES];
    int rising = 0;
    for (size_t i = 0; i < MOST_SAMPLES; i++) {
        sample[i] = entries[count / MOST_SAMPLES * i];
        rising += i > 0 && sample[i] > sample[i - 1];
    }
    if (rising < MOST_TOGETHER || rising > MOST_SAMPLES - MOST_TOGETHER) return 0;
    sort_base(sample, sample, MOST_SAMPLES);
    for (size_t i = MOST_TOGETHER; i < MOST_SAMPLES; i++)
        if ((sample[i] - least) >> shift == (sample[i - MOST_TOGETHER] - least) >> shift) return 0;
    /* Floats of both signs fill few of the buckets. Uniform entries would have about half of the second term in collisions. */
    size_t collisions = 0;
    for (size_t i = 1; i < MOST_SAMPLES; i++) collisions += (sample[i] - least) >> shift == (sample[i - 1] - least) >> shift;
    return collisions <= MOST_TOGETHER + MOST_SAMPLES * MOST_SAMPLES / buckets;
}

/* A loop of its own, so that it is vectorized. */
INLINE void find_buckets(const st_narrow *entries, size_t count, st_narrow least, int shift, uint32_t *buckets) {
    for (size_t i = 0; i < count; i++) buckets[i] = (uint32_t)((entries[i] - least) >> shift);
}

/* Returns 0 where they crowd, and are left as they are. */
NOT_INLINE int sort_first_by_buckets(st_narrow *entries, size_t count, size_t k, st_narrow *room) {
    uint32_t ends[MOST_BUCKETS]; /* indices of narrow entries have 32 bits, so there are no more entries */
    const size_t most = count / BUCKET < MOST_BUCKETS ? count / BUCKET : MOST_BUCKETS;
    st_narrow least = entries[0], greatest = entries[0];
    for (size_t i = 1; i < count; i++) {
        least = entries[i] < least ? entries[i] : least;
        greatest = entries[i] > greatest ? entries[i] : greatest;
    }
    int shift = 0;
    while ((greatest - least) >> shift >= most) shift++;
    const size_t buckets = (size_t)((greatest - least) >> shift) + 1;
    if (!is_spread(entries, count, least, shift, buckets)) return 0;
    memset(ends, 0, buckets * sizeof *ends);
    uint32_t places[PLACED];
    for (size_t i = 0; i < count; i += PLACED) {
        const size_t some = count - i < PLACED ? count - i : PLACED;
        find_buckets(entries + i, some, least, shift, places);
#pragma GCC unroll 4
        for (size_t j = 0; j < some; j++) ends[places[j]]++;
    }
    uint32_t start = 0;
    for (size_t b = 0; b < buckets; b++) {
        const uint32_t size = ends[b];
        ends[b] = start;
        start += size;
    }
    for (size_t i = 0; i < count; i += PLACED) {
        if (i % ST_MANY_ENTRIES == ST_MANY_ENTRIES - PLACED && st_is_stopped()) return 1;
        const size_t some = count - i < PLACED ? count - i : PLACED;
        find_buckets(entries + i, some, least, shift, places);
#pragma GCC unroll 4
        for (size_t j = 0; j < some; j++) places[j] = ends[places[j]]++;
#pragma GCC unroll 4
        for (size_t j = 0; j < some; j++) room[places[j]] = entries[i + j];
    }
    size_t from = 0;
    for (size_t b = 0; from < k; b++) {
        const size_t size = ends[b] - from;
        if (size <= SPARE) {
            sort_by_words(room + from, entries + from, size, room + from);
        } else {
            if (st_is_stopped()) return 1; /* there are many thousand such: what follows are entries yet, if not these */
            move(room + from, entries + from, size); /* and what lies there serves as the spare buffer */
            sort_range(entries + from, entries + from, size, size, room + from + size, budget_of(size), NULL, 0);
        }
        from = ends[b];
    }
    move(room + from, entries + from, count - from);
    return 1;
}

static void sort_first_apart(st_narrow *entries, size_t count, size_t k, st_narrow *room, int by_buckets) {
    if (suits_network(count) && k >= count - count / 4)
        sort_by_words(entries, entries, count, room);
    else if (!by_buckets || count < LEAST_BUCKETED || k < count / 2 || !sort_first_by_buckets(entries, count, k, room))
        sort_first_of(entries, entries, count, k, room + count, budget_of(count));
}
