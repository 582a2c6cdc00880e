/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * counting_passes.c - radix selection over a row that is read several times: each counting pass learns one more digit of the
 * keys at both ends of the window, until few enough elements lie between; the last pass gathers them.
 *
 * A digit begins at the highest bit in which the keys near an end differ, and where none differs the search is over: so equal and
 * whole numbers need few passes.
 *
 * Several parts of a row go through the same passes, and learn the same from sums over them all: of the elements with each digit,
 * and of the parts that have a bit set, or clear. Elements that equal an end's key rank by index, the order of the parts. Where more of
 * them are met than are wanted, each part says how many it has, in a place of its own, so that the sum tells how many come before.
 */
#include <string.h>

#include "base/checked.h"
#include "base/fail.h"
#include "base/fp_env.h"
#include "base/memory.h"
#include "rank/carried.h"
#include "rank/streaming.h"
#include "rank/window_end.h"
#include "spiraltorch/passes.h"
#include "spiraltorch/rank.h"

enum { BLOCK = 4096, DIGIT_BITS = ST_SCANNER_DIGIT_BITS, DIGITS = 1 << DIGIT_BITS, CANDIDATES = 1 << 18 };

/* What is summed for one end: parts that have each bit set, parts that have it clear, elements with each digit. */
enum { BITS = 64, SET = 0, CLEAR = BITS, DIGIT = 2 * BITS, END_SUMS = 2 * BITS + DIGITS };

/* One end of the window, and what this part knows of the elements with its digits. */
struct end {
    st_window_end at;
    uint64_t set, clear;  /* bits that some of them have set, and clear */
    uint64_t own[DIGITS]; /* this part's counts, before they are summed */
    uint64_t ties;        /* this part's elements that have all digits so far */
    size_t met;           /* in gathering: elements that equal the key, those of the parts before included */
};

enum stage { BEFORE, COUNTING, SHARING, GATHERING, GATHERED, ENDED };

struct st_passes {
    st_host host;
    size_t bytes; /* of this struct, with its sums */
    st_stream_options options;
    st_row_part part;
    st_scanner scanner;
    st_order order;
    enum stage stage;
    size_t candidates;
    uint32_t shift; /* bits of a key below the known digits, the ones being counted included in the known */
    uint32_t digit; /* bits of the digit being counted */
    int64_t pushed;
    struct end ends[2]; /* the first and the last element of the window */
    /* Gathering. exact: the ends' keys are known in full, and of the elements that equal one only those in the window are kept. */
    int exact;
    st_carried *entries;
    size_t entry_bytes, count;
    st_carried block[BLOCK];
    int told; /* the pass is over, and the sums hold what this part has to say, or what all have */
    uint64_t sums[];
};

st_status st_passes_start(const st_host *host, const st_stream_options *options, const st_row_part *part, int64_t candidates,
                          const st_scanner *scanner, st_passes **out) {
    const size_t slots = 2 * (size_t)part->parts, sums = slots > 2 * (size_t)END_SUMS ? slots : 2 * (size_t)END_SUMS;
    const size_t bytes = sizeof(st_passes) + sums * sizeof(uint64_t);
    st_passes *passes = st_allocate_zeroed(host, bytes);
    if (passes == NULL) return st_fail(ST_E_MEMORY, "no memory for counting passes");
    passes->host = *host;
    passes->bytes = bytes;
    passes->options = *options;
    passes->part = *part;
    passes->scanner = *scanner;
    passes->order = st_order_of(options->dtype, options->descending, options->nan_rule);
    passes->shift = passes->order.bits;
    passes->candidates = candidates == 0 ? CANDIDATES : (size_t)candidates;
    passes->ends[0].at.inside = (size_t)options->lo;
    passes->ends[1].at.inside = (size_t)options->hi - (options->hi > options->lo);
    passes->ends[0].at.same = passes->ends[1].at.same = (size_t)options->length;
    *out = passes;
    return ST_OK;
}

static st_status fail_changed(st_passes *passes) {
    passes->stage = ENDED;
    return st_fail(ST_E_STATE, "the elements changed between two passes over them; copy them first");
}

/* The range of keys that share an end's known digits. */
static uint64_t lowest_key(const st_passes *passes, const struct end *end) { return st_window_end_low(&end->at, passes->shift); }
static uint64_t highest_key(const st_passes *passes, const struct end *end) {
    return st_window_end_high(&end->at, passes->shift, passes->order.mask);
}

/* Ends with the same digits so far are counted once. */
static int ends_agree(const st_passes *passes) { return passes->ends[0].at.prefix == passes->ends[1].at.prefix; }
static uint64_t *sums_of(st_passes *passes, int end) { return passes->sums + (ends_agree(passes) ? 0 : end * END_SUMS); }

static size_t between(const st_passes *passes) { return passes->ends[1].at.before + passes->ends[1].at.same - passes->ends[0].at.before; }
static size_t width_of(const st_passes *passes) { return (size_t)(passes->options.hi - passes->options.lo); }

/* How many elements all parts gather. */
static size_t expected(const st_passes *passes) { return passes->exact ? width_of(passes) : between(passes); }

static void start_stage(st_passes *passes, enum stage stage) {
    passes->stage = stage;
    passes->told = 0;
    passes->pushed = 0;
    memset(passes->sums, 0, passes->bytes - sizeof *passes);
}

static void start_counting(st_passes *passes) {
    passes->digit = passes->shift < DIGIT_BITS ? passes->shift : DIGIT_BITS;
    for (int i = 0; i < 2; i++) passes->ends[i].set = passes->ends[i].clear = 0;
    start_stage(passes, COUNTING);
}

static st_status start_gathering(st_passes *passes) {
    size_t bytes;
    start_stage(passes, GATHERING);
    if (passes->part.parts > 1) return ST_OK; /* a part's share of them is not known, and its room grows */
    if (!st_multiply_size(expected(passes), sizeof(st_carried), &bytes) || (passes->entries = st_allocate(&passes->host, bytes)) == NULL) {
        passes->stage = ENDED;
        return st_fail(ST_E_MEMORY, "no memory for the window's %zu elements", width_of(passes));
    }
    passes->entry_bytes = bytes;
    return ST_OK;
}

/* Puts what this part has to say into the sums; the digits are counted there. */
static void tell(st_passes *passes) {
    const int32_t part = passes->part.part;
    for (int i = 0; i < 2 && passes->stage == COUNTING; i++) {
        struct end *end = &passes->ends[ends_agree(passes) ? 0 : i];
        uint64_t *sums = sums_of(passes, i);
        for (uint32_t bit = 0; bit < BITS; bit++) {
            sums[SET + bit] = end->set >> bit & 1;
            sums[CLEAR + bit] = end->clear >> bit & 1;
        }
        memcpy(passes->ends[i].own, sums + DIGIT, sizeof end->own);
    }
    if (passes->stage == SHARING) {
        passes->sums[part] = passes->ends[0].ties;
        passes->sums[passes->part.parts + part] = passes->ends[1].ties;
    } else if (passes->stage == GATHERING) {
        passes->sums[part] = passes->count;
    }
    passes->told = 1;
}

/* Learns one digit of an end from the sums; 0 where they do not add up to what the pass before said. */
static int close_in(const st_passes *passes, struct end *end, const uint64_t *sums) {
    size_t total = 0;
    for (size_t i = 0; i < DIGITS; i++) total += (size_t)sums[DIGIT + i];
    if (total != end->at.same) return 0;
    st_window_end_learn(&end->at, sums + DIGIT, passes->digit);
    end->ties = end->own[end->at.prefix & ((1u << passes->digit) - 1)];
    end->set = end->clear = 0;
    for (uint32_t bit = 0; bit < BITS; bit++) {
        end->set |= (uint64_t)(sums[SET + bit] > 0) << bit;
        end->clear |= (uint64_t)(sums[CLEAR + bit] > 0) << bit;
    }
    return 1;
}

/* Bits that all keys near an end have in common are known: goes down to the highest in which some differ. */
static void skip_common_bits(st_passes *passes) {
    const uint64_t below = ((uint64_t)1 << passes->shift) - 1;
    uint64_t differing = 0;
    for (int i = 0; i < 2; i++) differing |= passes->ends[i].set & passes->ends[i].clear & below;
    uint32_t left = 0;
    while (differing >> left != 0) left++;
    for (int i = 0; i < 2; i++) {
        st_window_end *at = &passes->ends[i].at;
        at->prefix = at->prefix << (passes->shift - left) | (passes->ends[i].set & below) >> left;
    }
    passes->shift = left;
}

/* Ends a counting pass: both ends learn a digit. */
static st_status end_counting(st_passes *passes) {
    const uint64_t *first = sums_of(passes, 0), *last = sums_of(passes, 1);
    if (!close_in(passes, &passes->ends[0], first) || !close_in(passes, &passes->ends[1], last)) return fail_changed(passes);
    passes->shift -= passes->digit;
    skip_common_bits(passes);
    if (passes->shift > 0 && between(passes) - width_of(passes) > passes->candidates) {
        start_counting(passes);
        return ST_OK;
    }
    passes->exact = passes->shift == 0 && between(passes) > width_of(passes);
    if (!passes->exact || passes->part.parts == 1) return start_gathering(passes);
    start_stage(passes, SHARING);
    return ST_OK;
}

/* The parts have said how many elements equal the ends' keys: those of the parts before this one come first. */
static st_status end_sharing(st_passes *passes) {
    for (int i = 0; i < 2; i++) {
        struct end *end = &passes->ends[i];
        const uint64_t *ties = passes->sums + i * passes->part.parts;
        size_t total = 0;
        for (int32_t part = 0; part < passes->part.parts; part++) {
            if (part == passes->part.part) end->met = total;
            total += (size_t)ties[part];
        }
        if (total != end->at.same) return fail_changed(passes);
    }
    return start_gathering(passes);
}

static st_status end_gathering(st_passes *passes) {
    size_t total = 0;
    for (int32_t part = 0; part < passes->part.parts; part++) total += (size_t)passes->sums[part];
    if (total != expected(passes)) return fail_changed(passes);
    passes->stage = GATHERED;
    return ST_OK;
}

/* 0 where a pass stopped short. */
static int is_pass_over(const st_passes *passes) { return passes->stage == SHARING || passes->pushed == passes->part.count; }

static st_status fail_short(st_passes *passes) {
    passes->stage = ENDED;
    return st_fail(ST_E_STATE, "the pass has %lld elements of a stated length of %lld", (long long)passes->pushed,
                   (long long)passes->part.count);
}

st_status st_passes_next(st_passes *passes, int32_t *more) {
    ST_PLAIN_FLOATS;
    if (passes == NULL) return st_fail(ST_E_ARGUMENT, "passes is NULL");
    if (more == NULL) return st_fail(ST_E_ARGUMENT, "more is NULL");
    *more = 0;
    if (passes->stage == ENDED) return st_fail(ST_E_STATE, "passes: it has finished or failed; open another");
    if (passes->stage == GATHERED) return ST_OK;
    st_status status = ST_OK;
    if (passes->stage == BEFORE) {
        if (passes->options.hi == passes->options.lo)
            passes->stage = GATHERED;
        else
            start_counting(passes);
    } else if (!is_pass_over(passes)) {
        return fail_short(passes);
    } else {
        if (!passes->told) tell(passes);
        status = passes->stage == COUNTING ? end_counting(passes) : passes->stage == SHARING ? end_sharing(passes) : end_gathering(passes);
    }
    if (status == ST_OK && passes->stage != GATHERED) *more = passes->stage == SHARING ? ST_PASS_SUMS : ST_PASS_ELEMENTS;
    return status;
}

st_status st_passes_counts(st_passes *passes, uint64_t **counts, int64_t *length) {
    if (passes == NULL) return st_fail(ST_E_ARGUMENT, "passes is NULL");
    if (counts == NULL || length == NULL) return st_fail(ST_E_ARGUMENT, "%s is NULL", counts == NULL ? "counts" : "length");
    *counts = NULL;
    *length = 0;
    if (passes->stage != COUNTING && passes->stage != SHARING && passes->stage != GATHERING)
        return st_fail(ST_E_STATE, "passes: no pass is under way; st_passes_next starts one");
    if (!is_pass_over(passes)) return fail_short(passes);
    if (!passes->told) tell(passes);
    *counts = passes->sums;
    *length = passes->stage == COUNTING ? (ends_agree(passes) ? 1 : 2) * END_SUMS : (passes->stage == SHARING ? 2 : 1) * passes->part.parts;
    return ST_OK;
}

static size_t collect(st_passes *passes, const void *elements, size_t count, uint64_t low, uint64_t high) {
    const uint64_t first = (uint64_t)(passes->part.first + passes->pushed);
    return passes->scanner.collect(&passes->order, elements, count, first, 0, low, high, passes->block);
}

static void count_digits(st_passes *passes, int number, const void *elements, size_t count) {
    struct end *end = &passes->ends[number];
    uint64_t *counts = sums_of(passes, number) + DIGIT;
    const size_t found = collect(passes, elements, count, lowest_key(passes, end), highest_key(passes, end));
    const uint32_t shift = passes->shift - passes->digit;
    for (size_t i = 0; i < found; i++) {
        const uint64_t key = passes->block[i].key;
        counts[key >> shift & ((1u << passes->digit) - 1)]++;
        end->set |= key;
        end->clear |= ~key;
    }
}

/* Counts one block of a pass. The first pass has a kernel of its own, which does not tell which bits the keys have in common. */
static void count_block(st_passes *passes, const void *elements, size_t count) {
    if (passes->shift == passes->order.bits) {
        passes->scanner.histogram(&passes->order, elements, 1, count, passes->shift - passes->digit, passes->sums + DIGIT);
        passes->ends[0].set = passes->ends[0].clear = UINT64_MAX;
    } else {
        count_digits(passes, 0, elements, count);
        if (!ends_agree(passes)) count_digits(passes, 1, elements, count);
    }
}

/* Whether an element that equals an end lies in the window: equal elements rank by index, the order in which they are met. */
static int is_within(st_passes *passes, uint64_t key) {
    struct end *first = &passes->ends[0], *last = &passes->ends[1];
    int within = 1;
    if (key == first->at.prefix) within = first->met++ >= first->at.inside;
    if (key == last->at.prefix) within &= last->met++ <= last->at.inside;
    return within;
}

static st_status gather(st_passes *passes, const void *elements, size_t count) {
    const size_t found = collect(passes, elements, count, lowest_key(passes, &passes->ends[0]), highest_key(passes, &passes->ends[1]));
    for (size_t i = 0; i < found; i++) {
        if (passes->exact && !is_within(passes, passes->block[i].key)) continue;
        if (passes->count == expected(passes)) return fail_changed(passes);
        if ((passes->count + 1) * sizeof(st_carried) > passes->entry_bytes) {
            void *entries = passes->entries;
            const st_status status = st_grow(&passes->host, &entries, &passes->entry_bytes, (passes->count + 1) * sizeof(st_carried));
            passes->entries = entries;
            if (status != ST_OK) {
                passes->stage = ENDED;
                return status;
            }
        }
        passes->entries[passes->count++] = passes->block[i];
    }
    return ST_OK;
}

st_status st_passes_push(st_passes *passes, const void *elements, int64_t count) {
    ST_PLAIN_FLOATS;
    if (passes == NULL) return st_fail(ST_E_ARGUMENT, "passes is NULL");
    if (passes->stage != COUNTING && passes->stage != GATHERING)
        return st_fail(ST_E_STATE, "passes: no pass is under way; st_passes_next starts one");
    if (count < 0) return st_fail(ST_E_ARGUMENT, "count is %lld; it must be at least 0", (long long)count);
    if (count == 0) return ST_OK;
    const size_t size = passes->order.bits / 8;
    if (elements == NULL) return st_fail(ST_E_ARGUMENT, "elements is NULL");
    if ((uintptr_t)elements % size != 0) return st_fail(ST_E_ARGUMENT, "elements is not aligned to its %zu-byte element", size);
    if (count > passes->part.count - passes->pushed)
        return st_fail(ST_E_ARGUMENT, "count: %lld more elements exceed the stated length of %lld", (long long)count,
                       (long long)passes->part.count);
    const char *at = elements;
    st_status status;
    for (int64_t done = 0; done < count;) {
        const size_t part = (size_t)(count - done < BLOCK ? count - done : BLOCK);
        if (passes->shift == passes->order.bits && passes->options.nan_rule == ST_NAN_ERROR) {
            const size_t found = passes->scanner.find_nan(&passes->order, at, 1, part);
            if (found < part) {
                passes->stage = ENDED;
                return st_fail(ST_E_NAN, "element %lld is NaN, and the NaN policy is error",
                               (long long)(passes->part.first + passes->pushed + (int64_t)found));
            }
        }
        if (passes->stage == COUNTING)
            count_block(passes, at, part);
        else if ((status = gather(passes, at, part)) != ST_OK)
            return status;
        at += part * size;
        done += (int64_t)part;
        passes->pushed += (int64_t)part;
    }
    return ST_OK;
}

/* Checks the outputs of the last two calls; either may be NULL. */
static st_status check_outputs(const st_passes *passes, const void *values, const int64_t *indices) {
    if (passes->stage != GATHERED) return st_fail(ST_E_STATE, "passes: st_passes_next has not said that no more is needed");
    if (values != NULL && (uintptr_t)values % (passes->order.bits / 8) != 0)
        return st_fail(ST_E_ARGUMENT, "values is not aligned to its element");
    if (indices != NULL && (uintptr_t)indices % _Alignof(int64_t) != 0)
        return st_fail(ST_E_ARGUMENT, "indices is not aligned to its element");
    return ST_OK;
}

/* How many elements of the row come before all that are gathered. */
static size_t before_gathered(const st_passes *passes) {
    return passes->exact || passes->options.hi == passes->options.lo ? (size_t)passes->options.lo : passes->ends[0].at.before;
}

st_status st_passes_candidates(st_passes *passes, int64_t *count, int64_t *before, void *values, int64_t *indices) {
    ST_PLAIN_FLOATS;
    if (passes == NULL) return st_fail(ST_E_ARGUMENT, "passes is NULL");
    if (count == NULL || before == NULL) return st_fail(ST_E_ARGUMENT, "%s is NULL", count == NULL ? "count" : "before");
    const st_status status = check_outputs(passes, values, indices);
    if (status != ST_OK) return status;
    *count = (int64_t)passes->count;
    *before = (int64_t)before_gathered(passes);
    if (values == NULL && indices == NULL) return ST_OK;
    st_carried_sort(passes->entries, passes->count);
    st_carried_emit(passes->entries, passes->count, passes->order.bits, 0, values, indices);
    return ST_OK;
}

st_status st_passes_finish(st_passes *passes, void *values, int64_t *indices) {
    ST_PLAIN_FLOATS;
    if (passes == NULL) return st_fail(ST_E_ARGUMENT, "passes is NULL");
    const st_status status = check_outputs(passes, values, indices);
    if (status != ST_OK) return status;
    if (passes->part.parts > 1)
        return st_fail(ST_E_STATE, "passes: the window is spread over %d parts; merge their st_passes_candidates", passes->part.parts);
    const size_t width = width_of(passes), lo = (size_t)passes->options.lo - before_gathered(passes);
    passes->stage = ENDED;
    if (width == 0) return ST_OK;
    st_carried_window(passes->entries, passes->count, lo, lo + width, passes->options.order == ST_UNSORTED, 0);
    st_carried_emit(passes->entries + lo, width, passes->order.bits, 0, values, indices);
    return ST_OK;
}

void st_passes_close(st_passes *passes) {
    if (passes == NULL) return;
    const st_host host = passes->host;
    st_release(&host, passes->entries, passes->entry_bytes);
    st_release(&host, passes, passes->bytes);
}
