/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * sort_cases.inc - what test_sort_avx2.c and test_sort_avx512.c check of their instruction set's select, sort, sort_first
 * and sort_first_apart: every short length, any rank, guard pages and canaries at both ends, and an adversary's orders.
 *
 * The includer defines SORT_ISA, SORT_CALL(operation), WIDTH, and has main return run_sort_cases().
 *
 * The adversary runs the same splits in a model: sort_split.inc over vectors that are arrays. Its entries are numbers of
 * places, and which comes first is decided only when a place is sampled: those that are take the least ranks not yet given.
 * So every split is as lopsided as can be, and the budget of splits runs out; the model says whether it did.
 */
enum { MOST = 20000 };

static uint32_t rank_of[MOST + 1];
static uint32_t ranks_given, sorts_of_rest;
static const uint32_t not_given = UINT32_MAX;

/* Places without a rank come after those with one, in the order of their numbers. */
static int model_before(st_narrow a, st_narrow b) {
    const uint32_t left = a <= MOST ? rank_of[a] : not_given, right = b <= MOST ? rank_of[b] : not_given;
    return left != right ? left < right : a < b;
}

static int model_order(const void *a, const void *b) {
    const st_narrow left = *(const st_narrow *)a, right = *(const st_narrow *)b;
    return model_before(right, left) - model_before(left, right);
}

static void model_sort_rest(st_narrow *entries, size_t count) {
    sorts_of_rest++;
    qsort(entries, count, sizeof *entries, model_order);
}

/* Samples are sorted where they are, in a buffer of their own; that is how they are told from ranges. */
static const st_narrow *range_start, *range_end;

static void sort_by_words(const st_narrow *from, st_narrow *to, size_t count, st_narrow *room) {
    (void)room;
    if (from == to && (to < range_start || to >= range_end)) {
        for (size_t i = 0; i < count; i++)
            if (rank_of[to[i]] == not_given) rank_of[to[i]] = ranks_given++;
    } else if (from != to) {
        memcpy(to, from, count * sizeof *to);
    }
    qsort(to, count, sizeof *to, model_order);
}

typedef struct {
    st_narrow lanes[WIDTH];
} model_vector;

static model_vector load_vector(const st_narrow *from) {
    model_vector v;
    memcpy(&v, from, sizeof v);
    return v;
}

static model_vector vector_of(st_narrow entry) {
    model_vector v;
    for (int i = 0; i < WIDTH; i++) v.lanes[i] = entry;
    return v;
}

static size_t spread(model_vector v, model_vector pivots, st_narrow *left, st_narrow *right) {
    st_narrow lower[WIDTH], upper[WIDTH];
    size_t below = 0, above = 0;
    for (int i = 0; i < WIDTH; i++) {
        if (model_before(v.lanes[i], pivots.lanes[i]))
            lower[below++] = v.lanes[i];
        else
            upper[above++] = v.lanes[i];
    }
    memcpy(left, lower, below * sizeof *lower);
    memcpy(right + below, upper, above * sizeof *upper);
    return below;
}

enum { LANES = 2 * WIDTH };
static size_t network_rows(size_t count) { return count; }

#define VECTOR model_vector
#define st_narrow_before model_before
#define st_narrow_sort model_sort_rest
#include "cpu/kernels/sort_split.inc"
#undef st_narrow_before
#undef st_narrow_sort

enum shape {
    RANDOM,
    SMALL_NUMBERS,
    EQUAL,
    TWO_VALUED,
    ASCENDING,
    DESCENDING,
    ORGAN_PIPE,
    SAWTOOTH,
    GREATEST,
    ALL_GREATEST,
    PACKED,
    CROWDED,
    MASKED,
    SHAPES
};
static const char *const shape_names[] = {"random",    "small numbers", "equal",      "two-valued",
                                          "ascending", "descending",    "organ pipe", "sawtooth",
                                          "often the greatest", "all the greatest", "packed entries", "crowded", "masked"};

static st_guarded pages, room_pages;
static st_random rng;
static st_narrow input[MOST], sorted[MOST];

static st_narrow number_of(enum shape shape, size_t i, size_t count) {
    switch (shape) {
        case SMALL_NUMBERS: return st_random_below(&rng, 5);
        case EQUAL: return 12345;
        case TWO_VALUED: return st_random_chance(&rng, 1, 2) ? 0 : UINT64_MAX;
        case ASCENDING: return i;
        case DESCENDING: return count - i;
        case ORGAN_PIPE: return i < count / 2 ? i : count - i;
        case SAWTOOTH: return i % 64;
        case GREATEST: return st_random_chance(&rng, 3, 4) ? UINT64_MAX : st_random_next(&rng);
        case ALL_GREATEST: return UINT64_MAX;
        case CROWDED: return st_random_chance(&rng, 1, 50) ? st_random_next(&rng) : (st_random_next(&rng) >> (20 + st_random_below(&rng, 30)));
        case MASKED: return (st_random_chance(&rng, 1, 10) ? st_random_below(&rng, 1000) : 1000) << 32 | i; /* in the order of a row */
        case PACKED: return st_random_below(&rng, 4) << 32 | (uint32_t)~i; /* keys with ties, as from a row's far end */
        default: return st_random_next(&rng);
    }
}

static int ascending(const void *a, const void *b) {
    const st_narrow left = *(const st_narrow *)a, right = *(const st_narrow *)b;
    return (left > right) - (left < right);
}

static void lay_out(enum shape shape, size_t count) {
    for (size_t i = 0; i < count; i++) sorted[i] = input[i] = number_of(shape, i, count);
    qsort(sorted, count, sizeof *sorted, ascending);
}

static void skip_without_isa(void) {
    st_processor processor;
    st_processor_detect(&processor);
    if (processor.isas & (1u << SORT_ISA)) return;
    print_message("skipped: this CPU, or this build, has no %s\n", st_isa_name(SORT_ISA));
    skip();
}

static void complain(const char *what, const char *shape, size_t count, size_t k) {
    print_message("%s %s: %s, count %zu, k %zu\n", st_isa_name(SORT_ISA), what, shape, count, k);
    fail();
}

/* Each runs on a copy of `input`, whose sorted form is in `sorted`. */
static st_narrow *place_input(size_t bytes) {
    st_narrow *entries = st_guarded_place(&pages, bytes, st_random_chance(&rng, 1, 2));
    memcpy(entries, input, bytes);
    return entries;
}

static void check_sort(const char *shape, size_t count) {
    const size_t bytes = count * sizeof(st_narrow);
    st_narrow *entries = place_input(bytes);
    SORT_CALL(sort)(entries, count);
    if (!st_guarded_intact(&pages, entries, bytes)) complain("sort writes beyond", shape, count, 0);
    if (memcmp(entries, sorted, bytes) != 0) complain("sort", shape, count, 0);
}

static void check_select(const char *shape, size_t count, size_t k) {
    const size_t bytes = count * sizeof(st_narrow), front = k < count ? k : count;
    st_narrow *entries = place_input(bytes);
    SORT_CALL(select)(entries, count, k);
    if (!st_guarded_intact(&pages, entries, bytes)) complain("select writes beyond", shape, count, k);
    if (k > 0 && k < count && entries[k - 1] != sorted[k - 1]) complain("select's last", shape, count, k);
    qsort(entries, front, sizeof *entries, ascending);
    qsort(entries + front, count - front, sizeof *entries, ascending);
    if (memcmp(entries, sorted, bytes) != 0) complain("select", shape, count, k);
}

static void check_sort_first(const char *shape, size_t count, size_t k) {
    const size_t bytes = count * sizeof(st_narrow);
    st_narrow *entries = place_input(bytes);
    SORT_CALL(sort_first)(entries, count, k);
    if (!st_guarded_intact(&pages, entries, bytes)) complain("sort_first writes beyond", shape, count, k);
    if (memcmp(entries, sorted, k * sizeof *entries) != 0) complain("sort_first", shape, count, k);
}

static void check_sort_first_apart(const char *shape, size_t count, size_t k) {
    const size_t bytes = count * sizeof(st_narrow);
    st_narrow *room = st_guarded_place(&room_pages, bytes, st_random_chance(&rng, 1, 2)), *entries = place_input(bytes);
    SORT_CALL(sort_first_apart)(entries, count, k, room, st_random_chance(&rng, 1, 2));
    if (!st_guarded_intact(&pages, entries, bytes)) complain("sort_first_apart writes beyond", shape, count, k);
    if (!st_guarded_intact(&room_pages, room, bytes)) complain("sort_first_apart writes beyond its room", shape, count, k);
    if (memcmp(entries, sorted, k * sizeof *entries) != 0) complain("sort_first_apart", shape, count, k);
}

static void check_all(const char *shape, size_t count) {
    const size_t ranks[] = {0, 1, count / 2, count - (count > 0), count, st_random_below(&rng, count + 1)};
    check_sort(shape, count);
    for (size_t i = 0; i < sizeof ranks / sizeof ranks[0]; i++) {
        if (ranks[i] > count) continue;
        check_select(shape, count, ranks[i]);
        check_sort_first(shape, count, ranks[i]);
        check_sort_first_apart(shape, count, ranks[i]);
    }
    check_select(shape, count, count + 1);
}

static void test_shapes(void **state) {
    static const size_t longer[] = {1000, 1024, 2047, 2048, 2049, 4096, 5003, MOST};
    (void)state;
    skip_without_isa();
    for (int shape = 0; shape < SHAPES; shape++) {
        for (size_t count = 0; count <= 600; count++) {
            lay_out((enum shape)shape, count);
            check_all(shape_names[shape], count);
        }
        for (size_t i = 0; i < sizeof longer / sizeof longer[0]; i++) {
            lay_out((enum shape)shape, longer[i]);
            check_all(shape_names[shape], longer[i]);
        }
    }
}

/* Up to the base nothing is split, so what a network does with zeros and ones it does with all numbers (0-1 principle). */
static void test_zeros_and_ones(void **state) {
    (void)state;
    skip_without_isa();
    for (size_t count = 2; count <= BASE; count++)
        for (int i = 0; i < 40; i++) {
            const size_t ones = i < 20 ? st_random_below(&rng, count + 1) : count / 2;
            const size_t from = st_random_below(&rng, count);
            memset(input, 0, count * sizeof *input);
            for (size_t j = 0; j < ones; j++) input[i % 2 ? (from + j) % count : st_random_below(&rng, count)] = 1;
            memcpy(sorted, input, count * sizeof *sorted);
            qsort(sorted, count, sizeof *sorted, ascending);
            check_sort("zeros and ones", count);
        }
}

enum operation { SORT, SELECT, SORT_FIRST };

/* Lays the order in `input` that makes one operation's splits the worst; returns whether its budget ran out. */
static int defeat_pivots(enum operation operation, size_t count, size_t k) {
    static st_narrow places[MOST];
    for (size_t i = 0; i < count; i++) places[i] = i;
    memset(rank_of, 0xff, sizeof rank_of);
    ranks_given = sorts_of_rest = 0;
    range_start = places;
    range_end = places + count;
    if (operation == SORT) sort_entries(places, count);
    if (operation == SELECT) select_entries(places, count, k);
    if (operation == SORT_FIRST) sort_first_entries(places, count, k);
    for (size_t i = 0; i < count; i++) places[i] = i;
    qsort(places, count, sizeof *places, model_order);
    for (size_t i = 0; i < count; i++) {
        input[places[i]] = i << 32 | places[i];
        sorted[i] = input[places[i]];
    }
    return sorts_of_rest > 0;
}

static void test_adversary(void **state) {
    static const size_t counts[] = {8191, MOST};
    (void)state;
    skip_without_isa();
    for (size_t i = 0; i < sizeof counts / sizeof counts[0]; i++) {
        const size_t count = counts[i];
        assert_true(defeat_pivots(SORT, count, 0));
        check_all("defeats sort", count);
        for (size_t k = count - 1; k >= count / 2; k -= count / 5) {
            assert_true(defeat_pivots(SELECT, count, k));
            check_select("defeats select", count, k);
            assert_true(defeat_pivots(SORT_FIRST, count, k));
            check_sort_first("defeats sort_first", count, k);
        }
    }
}

static int set_up(void **state) {
    (void)state;
    st_random_seed(&rng, 57721);
    if (st_guarded_open(&room_pages, MOST * sizeof(st_narrow)) != 0) return -1;
    return st_guarded_open(&pages, MOST * sizeof(st_narrow));
}

static int tear_down(void **state) {
    (void)state;
    st_guarded_close(&pages);
    st_guarded_close(&room_pages);
    return 0;
}

static int run_sort_cases(void) {
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_shapes), cmocka_unit_test(test_zeros_and_ones),
                                       cmocka_unit_test(test_adversary)};
    return cmocka_run_group_tests(tests, set_up, tear_down);
}
