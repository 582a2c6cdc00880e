/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * encode_keys.c - st_encode_keys. A sample of the rows gives the range of integer keys, an estimate of the number of distinct keys, and
 * their skew. These choose among dense_keys.c, key_stripes.c, key_buckets.c and skewed_keys.c. All give the same codes, so a misleading
 * sample only costs time.
 */
#include <math.h>

#include "base/cancellation.h"
#include "base/fp_env.h"
#include "base/memory.h"
#include "base/method_switches.h"
#include "base/resources.h"
#include "base/sample_offset.h"
#include "base/struct_size.h"
#include "groups/integer_keys.h"
#include "groups/key_encoder.h"
#include "groups/key_source.h"

enum { ROWS_PER_THREAD = 1 << 16 }; /* the rows that make another thread worthwhile */

/* Integers are encoded so quickly that, with fewer rows, sampling and merging cost more than threads save. */
enum { MIN_SHARED_INTEGERS = 1 << 18 };

static int64_t sampled_row(const st_key_source *source, int64_t probes, int64_t number, uint64_t *state) {
    const int64_t step = source->count / probes;
    return number * step + (int64_t)st_sample_offset(state, step < INT32_MAX ? (size_t)step : INT32_MAX);
}

/* ---- The range of integers ---- */

typedef struct extremes {
    int64_t low, high; /* low > high if there are only nulls */
} extremes;

static const extremes NO_KEYS = {INT64_MAX, INT64_MIN};

INLINE extremes widen(extremes found, extremes other) {
    if (other.low < found.low) found.low = other.low;
    if (other.high > found.high) found.high = other.high;
    return found;
}

INLINE extremes widen_by_keys(size_t size, const st_key_column *keys, extremes found) {
    for (size_t i = 0; i < (size_t)keys->length; i++) {
        const int64_t key = (int64_t)st_integer_key(size, keys->items, i);
        if (keys->validity == NULL || !st_is_null(keys->validity, keys->validity_offset + (int64_t)i))
            found = widen(found, (extremes){key, key});
    }
    return found;
}

static extremes widen_by_rows(const st_key_source *source, int64_t first, int64_t end, extremes found) {
    while (first < end) {
        const st_key_column keys = st_key_slice(source, first, end);
        switch (keys.item_size) {
            case 1: found = widen_by_keys(1, &keys, found); break;
            case 2: found = widen_by_keys(2, &keys, found); break;
            case 4: found = widen_by_keys(4, &keys, found); break;
            default: found = widen_by_keys(8, &keys, found); break;
        }
        first += keys.length;
    }
    return found;
}

/* The range of the extremes, with a margin at each end for the keys that a sample misses. Its span is 0 if it is too wide for a table. */
static st_dense_range range_of(const st_key_source *source, extremes found, int has_margin) {
    enum {
        CELLS_PER_ROW = 2,   /* a table may have this many cells for each row */
        FREE_CELLS = 1024,   /* and this many more */
        MAX_CELLS = 1 << 30, /* the widest range for a table, however many the rows are */
        MARGIN_DIVISOR = 16, /* each margin is a sixteenth of the width */
        MIN_MARGIN = 16      /* plus this many keys */
    };

    const uint64_t width = found.low > found.high ? 0 : (uint64_t)found.high - (uint64_t)found.low;
    const uint64_t margin = has_margin ? width / MARGIN_DIVISOR + MIN_MARGIN : 0;
    if (width > MAX_CELLS || width > (uint64_t)source->count * CELLS_PER_ROW + FREE_CELLS) return (st_dense_range){0, 0};
    return (st_dense_range){(uint64_t)found.low - margin, width + 1 + 2 * margin};
}

enum {
    RANGE_PROBES = 256,                  /* the rows that are sampled for the range */
    MIN_PROBED_ROWS = 16 * RANGE_PROBES, /* a shorter column is read in full instead */
    RANGE_STRIPES = 256,                 /* the most parts into which threads divide the pass for the exact range */
    ROWS_PER_CHECK = 1 << 14             /* that pass checks for cancellation and for too wide a range after this many rows */
};

typedef struct range_job {
    const st_key_source *source;
    int64_t stripes;
    extremes found[RANGE_STRIPES];
} range_job;

/* Returns ST_E_RANGE as soon as the range is too wide, so that rare outliers do not cost a whole pass. */
static st_status find_extremes(void *argument, int64_t item, int32_t worker) {
    range_job *job = argument;
    const int64_t count = job->source->count;
    const int64_t end = st_stripe_start(count, job->stripes, item + 1);
    extremes found = NO_KEYS;
    (void)worker;

    for (int64_t first = st_stripe_start(count, job->stripes, item); first < end; first += ROWS_PER_CHECK) {
        if (st_is_stopped()) return st_stopped();
        found = widen_by_rows(job->source, first, end - first < ROWS_PER_CHECK ? end : first + ROWS_PER_CHECK, found);
        if (range_of(job->source, found, 0).span == 0) return ST_E_RANGE;
    }

    job->found[item] = found;
    return ST_OK;
}

static st_status exact_extremes(const st_key_source *source, extremes *found) {
    range_job job;
    job.source = source;
    job.stripes = source->workers.threads < RANGE_STRIPES ? source->workers.threads : RANGE_STRIPES;
    const st_status status = st_run_tasks(source->workers, job.stripes, find_extremes, &job);

    *found = NO_KEYS;
    for (int64_t i = 0; i < job.stripes && status == ST_OK; i++) *found = widen(*found, job.found[i]);
    return status;
}

/* Sorted keys have their extremes at the ends. */
static extremes sampled_extremes(const st_key_source *source) {
    extremes found = widen_by_rows(source, source->count - 1, source->count, widen_by_rows(source, 0, 1, NO_KEYS));
    uint64_t state = 0;
    for (int64_t i = 0; i < RANGE_PROBES; i++) {
        const int64_t row = sampled_row(source, RANGE_PROBES, i, &state);
        found = widen_by_rows(source, row, row + 1, found);
    }
    return found;
}

static int can_index_table(const st_key_source *source) { return st_has_integer_keys(source) && st_is_allowed("keys/dense"); }

/* Returns a range that probably has all keys. Its span is 0 if they are not integers of a small range. */
static st_dense_range guess_range(const st_key_source *source) {
    if (!can_index_table(source)) return (st_dense_range){0, 0};
    if (source->count < MIN_PROBED_ROWS) return range_of(source, widen_by_rows(source, 0, source->count, NO_KEYS), 0);
    return range_of(source, sampled_extremes(source), 1);
}

/* For integers. ST_E_RANGE if their range is too wide. */
static st_status encode_in_exact_range(const st_key_source *source, st_key_codes *result) {
    extremes found;
    const st_status status = exact_extremes(source, &found);
    if (status != ST_OK) return status;

    const st_dense_range range = range_of(source, found, 0);
    return range.span == 0 ? ST_E_RANGE : st_encode_dense_keys(source, range, result);
}

/* ---- The number of distinct keys ---- */

enum {
    KEY_PROBES = 4096, /* the rows that are sampled */
    PROBE_BATCH = 64,  /* the probes that are prefetched and encoded together */
    FREQUENT = 8       /* a key that the sample has this many times counts as frequent */
};

/* One thread takes no sample of a short column, so threads must make up for its cost. */
enum {
    MIN_FULLY_SAMPLED = 700000,   /* a column with fewer rows is short */
    SHORT_PROBES = KEY_PROBES / 4 /* the rows that are sampled from a short column */
};

/* An invalid key counts as null here. */
static entry key_at(const st_key_source *source, int64_t row) {
    const st_key_column slice = st_key_slice(source, row, row + 1);
    entry key;
    return read_key(slice.layout, slice.layout == ST_KEYS_FIXED ? 0 : (size_t)slice.item_size, &slice, 0, &key) ? key : null_key();
}

/* Estimates the number of runs of equal keys. */
static double estimate_runs(const st_key_source *source, int64_t probes) {
    int64_t starts = 1;
    uint64_t state = 0;
    for (int64_t i = 0; i < probes; i++) {
        const int64_t row = sampled_row(source, probes, i, &state);
        starts += row > 0 && !are_equal(key_at(source, row - 1), key_at(source, row));
    }
    return (double)starts * (double)source->count / (double)probes;
}

/* Counts how often the keys of a sample occur, up to FREQUENT times. */
static st_status count_sample(const st_key_source *source, int64_t probes, st_key_encoder *encoder, uint8_t *counts) {
    uint64_t state = 0;
    for (int64_t first = 0; first < probes; first += PROBE_BATCH) {
        entry keys[PROBE_BATCH];
        int32_t codes[PROBE_BATCH];
        int64_t rows[PROBE_BATCH];
        for (int64_t i = 0; i < PROBE_BATCH; i++) {
            rows[i] = sampled_row(source, probes, first + i, &state);
            __builtin_prefetch(st_key_slice(source, rows[i], rows[i] + 1).items);
        }

        for (size_t i = 0; i < PROBE_BATCH; i++) keys[i] = key_at(source, rows[i]);
        const st_status status = st_key_encoder_add_entries(encoder, keys, PROBE_BATCH, codes);
        if (status != ST_OK) return status;

        for (size_t i = 0; i < PROBE_BATCH; i++)
            if (counts[codes[i]] < FREQUENT) counts[codes[i]]++;
    }
    return ST_OK;
}

typedef struct key_sample {
    int64_t probes, keys;              /* 0 until it is taken */
    int64_t frequencies[FREQUENT + 1]; /* the number of keys that occur once, twice and so on */
} key_sample;

/* Does nothing if the sample has been taken. */
static st_status take_sample(const st_key_source *source, key_sample *sample) {
    if (sample->probes > 0) return ST_OK;

    uint8_t counts[KEY_PROBES] = {0};
    st_key_encoder *encoder;
    sample->probes = source->count < MIN_FULLY_SAMPLED ? SHORT_PROBES : KEY_PROBES;
    st_status status = st_key_encoder_open(source->host, &encoder);
    if (status == ST_OK) status = count_sample(source, sample->probes, encoder, counts);
    sample->keys = st_key_encoder_count(encoder);
    st_key_encoder_close(encoder);

    for (int64_t i = 0; i < sample->keys; i++) sample->frequencies[counts[i]]++;
    return status;
}

/*
 * The bias-corrected Chao1 estimator (Chao, 1984), from the number of keys that a sample has once and twice. The sample is evenly spread,
 * so sorted keys all look distinct. There are no more keys than runs, however.
 *
 * Chao1 is far too low for a power law, which has many more keys three times than equal frequencies would give. The number of keys then
 * grows as a power of the rows (Heaps' law), whose exponent is the share of the keys that occur once.
 */
static double estimate_keys(const st_key_source *source, const key_sample *sample) {
    enum {
        MIN_THRICE = 8,        /* a power law is assumed only if this many keys occur three times */
        MIN_ONCE_PER_TWICE = 4 /* and more than this many keys occur once for each that occurs twice */
    };
    const double once = (double)sample->frequencies[1];
    const double twice = (double)sample->frequencies[2];
    const double thrice = (double)sample->frequencies[3];
    const double keys = (double)sample->keys;

    const int is_power_law = thrice >= MIN_THRICE && once > MIN_ONCE_PER_TWICE * twice && once * thrice > 2 * twice * twice;
    double estimate = keys + once * (once - 1) / (2 * (twice + 1));
    if (is_power_law) estimate = keys * pow((double)source->count / (double)sample->probes, once / keys);

    /* If most probes look distinct, the keys may be sorted, and the runs limit their number. */
    return once > (double)sample->probes / 2 ? fmin(estimate, estimate_runs(source, sample->probes)) : estimate;
}

/*
 * Whether some keys are frequent, and the others form a long tail. Under Zipf's law, over four times as many keys occur once as twice. The
 * share of the former estimates that of the rows whose keys the sample lacks (Good, 1953).
 */
static int is_skewed(const st_key_source *source, const key_sample *sample) {
    enum {
        TAIL_ONCE_PER_TWICE = 3,    /* in a tail, more than this many keys occur once for each that occurs twice */
        PROBES_PER_TAIL_KEY = 256,  /* and more than one probe in this many has a key that occurs once */
        PROBES_PER_FREQUENT = 4,    /* at least one probe in this many must have a frequent key */
        MAX_RARE_WORD_PERCENT = 60, /* the most probes whose keys occur once, if keys are words. With more, their copies would not fit */
        MAX_RARE_PERCENT = 45,      /* the same for other keys */
        RUN_PROBES = 256,           /* the rows that are sampled to estimate the runs of equal keys */
        MAX_RUN = 8                 /* from this mean length of a run on, the keys count as sorted */
    };

    const int64_t once = sample->frequencies[1];
    int64_t frequent_rows = sample->probes;
    for (int64_t times = 1; times < FREQUENT; times++) frequent_rows -= times * sample->frequencies[times];

    const int has_tail = once > TAIL_ONCE_PER_TWICE * sample->frequencies[2] && once > sample->probes / PROBES_PER_TAIL_KEY;
    const int64_t max_percent = st_has_word_keys(source) ? MAX_RARE_WORD_PERCENT : MAX_RARE_PERCENT;
    if (!has_tail || frequent_rows < sample->probes / PROBES_PER_FREQUENT || 100 * once > max_percent * sample->probes) return 0;
    return estimate_runs(source, RUN_PROBES) * MAX_RUN > (double)source->count; /* if sorted, the first rows lack the frequent keys */
}

/* ---- Choosing the algorithm ---- */

/* With more distinct keys than these, buckets are faster than hash tables of all keys. */
enum {
    MAX_SERIAL_KEYS = 350000, /* on one thread */
    MAX_STRIPE_KEYS = 60000   /* on several threads, whose tables share the last-level cache */
};

/* One table encodes up to so many words at one or two nanoseconds a row, which leaves threads little to gain. */
enum { MAX_SERIAL_WORDS = 1 << 14 };

/* Stripes have two serial parts: the prefix, and merging the keys that it lacks from every stripe. */
enum {
    PREFIX_PER_KEY = 12,     /* the rows of the prefix for each distinct key */
    PREFIXES_PER_STRIPE = 8, /* the prefix may take an eighth of a stripe's time */
    MERGE_COST = 5,          /* merging a key takes as long as encoding this many rows */
    MERGES_PER_STRIPE = 4    /* all merging may take a quarter of a stripe's time */
};

/* Returns the prefix for so many stripes, or 0 if their serial parts would be too long. */
static int64_t prefix_for(int64_t rows, double keys, int32_t stripes) {
    if (stripes == 1) return rows;
    const double share = (double)rows / stripes;
    const double prefix = fmin(PREFIX_PER_KEY * keys, share / PREFIXES_PER_STRIPE);
    const double lacking = keys * exp(-prefix / keys);

    return lacking * stripes * MERGE_COST > share / MERGES_PER_STRIPE ? 0 : (int64_t)prefix;
}

/* Each stripe copies or adds every key, at the cost of a hundred rows of words or more. Only long columns or few keys make up for that. */
static int is_too_short_to_share(const st_key_source *source, double keys) {
    enum {
        LONG_COLUMN = 750000, /* this many rows are always enough to share */
        ROWS_PER_KEY = 512    /* and so are this many rows for each distinct key */
    };
    return st_has_word_keys(source) && keys <= MAX_SERIAL_WORDS && (double)source->count < fmin(LONG_COLUMN, ROWS_PER_KEY * keys);
}

static st_status encode_many_keys(const st_key_source *source, st_key_codes *result) {
    return st_is_allowed("keys/buckets") ? st_encode_key_buckets(source, result) : st_encode_key_stripes(source, source->count, result);
}

/* If the keys fit the cache, buckets take BUCKET_COST times the work of stripes, so fewer stripes may be just as fast. */
static st_status encode_by_hash(const st_key_source *source, key_sample *sample, st_key_codes *result) {
    enum { BUCKET_COST = 3 };
    const int32_t threads = source->workers.threads;
    if (st_is_forced("keys/buckets")) return st_encode_key_buckets(source, result);
    /* One thread takes no sample of a column with at most twice MAX_SERIAL_KEYS rows. */
    if (threads == 1 && source->count / 2 <= MAX_SERIAL_KEYS) return st_encode_key_stripes(source, source->count, result);

    const st_status status = take_sample(source, sample);
    if (status != ST_OK) return status;
    const double keys = estimate_keys(source, sample);
    if (keys > (threads == 1 ? MAX_SERIAL_KEYS : MAX_STRIPE_KEYS)) return encode_many_keys(source, result);
    if (is_too_short_to_share(source, keys)) return st_encode_key_stripes(source, source->count, result);

    /* Take the most stripes whose serial parts are short enough. */
    for (st_key_source fewer = *source; fewer.workers.threads > threads / BUCKET_COST; fewer.workers.threads--) {
        const int64_t prefix = prefix_for(source->count, keys, fewer.workers.threads);
        if (prefix > 0 && st_is_allowed("keys/stripes")) return st_encode_key_stripes(&fewer, prefix, result);
    }
    return encode_many_keys(source, result);
}

/* ST_E_RANGE if the keys are not skewed, or too few to pay for the sample. */
static st_status try_skewed(const st_key_source *source, key_sample *sample, st_key_codes *result) {
    enum {
        MIN_ROWS = 1 << 18,       /* the fewest rows for which several threads take a sample */
        MIN_FORCED_ROWS = 1 << 16 /* the fewest rows for which ST_METHODS can force this method */
    };
    const int is_serial = source->workers.threads == 1;
    if (source->count >= MIN_FORCED_ROWS && st_is_forced("keys/skewed")) return st_encode_skewed_keys(source, result);
    if (!st_is_allowed("keys/skewed") || source->count < (is_serial ? 2 * MAX_SERIAL_KEYS : MIN_ROWS)) return ST_E_RANGE;

    const st_status status = take_sample(source, sample);
    if (status != ST_OK) return status;

    /* One thread has nothing to merge, and two have little, so they are best served by whole tables, unless there are many keys. */
    const double max_keys = st_has_word_keys(source) ? (double)MAX_SERIAL_WORDS : (double)MAX_SERIAL_KEYS;
    const int merges_little = is_serial || (source->workers.threads == 2 && st_has_word_keys(source));
    if (merges_little && estimate_keys(source, sample) <= max_keys) return ST_E_RANGE;
    return is_skewed(source, sample) ? st_encode_skewed_keys(source, result) : ST_E_RANGE;
}

/* Each algorithm returns ST_E_RANGE to pass the keys on to the next. */
st_status st_encode_source(const st_key_source *source, st_key_codes *result) {
    enum { SMALL_SPAN = 1 << 14 }; /* a table with up to this many cells is always cheap */
    const st_dense_range guess = guess_range(source);
    /* A large table takes several passes if threads share it. Otherwise it is at least as fast as a cache of the frequent keys. */
    const int is_cheap = guess.span <= SMALL_SPAN || st_affords_private_tables(source, guess);
    const int prefers_table = guess.span > 0 && (is_cheap || !st_has_word_keys(source));

    key_sample sample = {0};
    st_status status = prefers_table ? st_encode_dense_keys(source, guess, result) : ST_E_RANGE;
    if (status == ST_E_RANGE) status = try_skewed(source, &sample, result);
    if (status == ST_E_RANGE && guess.span > 0 && !prefers_table) status = st_encode_dense_keys(source, guess, result);
    if (status == ST_E_RANGE && guess.span > 0) status = encode_in_exact_range(source, result);
    return status == ST_E_RANGE ? encode_by_hash(source, &sample, result) : status;
}

/* A sample would underestimate both the range and the number of the keys in a long tail. */
st_status st_encode_rare_keys(const st_key_source *source, st_key_codes *result) {
    const st_status status = can_index_table(source) ? encode_in_exact_range(source, result) : ST_E_RANGE;
    return status == ST_E_RANGE ? encode_many_keys(source, result) : status;
}

/* ---- Arguments ---- */

st_workers st_key_workers(const st_resources *resources, int64_t rows) {
    return st_workers_for(st_workers_of(resources, 0), rows, ROWS_PER_THREAD);
}

static st_status check_chunks(const st_key_column *chunks, int64_t chunk_count, int64_t *firsts) {
    enum { MAX_BYTES_PER_ROW = 32 }; /* this many bytes for each row must fit a ptrdiff_t */
    firsts[0] = 0;
    for (int64_t i = 0; i < chunk_count; i++) {
        if (ST_CHECK_SIZE(st_key_column, &chunks[i], "") != ST_OK) {
            char message[ST_MESSAGE_BYTES];
            st_message_copy(message);
            return st_fail(ST_E_ARGUMENT, "chunks[%lld]%s", (long long)i, message);
        }
        const st_status status = st_key_column_check(&chunks[i]);
        if (status != ST_OK) return status;

        if (chunks[i].layout != chunks->layout || chunks[i].item_size != chunks->item_size)
            return st_fail(ST_E_ARGUMENT, "chunks[%lld] has another layout or item_size than chunks[0]", (long long)i);
        if (chunks[i].length > PTRDIFF_MAX / MAX_BYTES_PER_ROW - firsts[i])
            return st_fail(ST_E_ARGUMENT, "chunks: their total length is too large");
        firsts[i + 1] = firsts[i] + chunks[i].length;
    }
    return ST_OK;
}

static st_status encode_chunks(const st_resources *resources, const st_key_column *chunks, int64_t chunk_count, const int64_t *firsts,
                               st_key_codes *result) {
    st_stoppable call;
    if (firsts[chunk_count] == 0) return ST_OK;
    if (result->codes == NULL || result->first_rows == NULL) return st_fail(ST_E_ARGUMENT, "codes or first_rows is NULL");

    const int64_t rows = firsts[chunk_count];
    st_key_source source = {&resources->host, st_key_workers(resources, rows), chunks, firsts, chunk_count, rows};
    if (st_has_integer_keys(&source) && rows < MIN_SHARED_INTEGERS) source.workers.threads = 1;

    st_stoppable_begin(&call, &resources->stops);
    return st_stoppable_end(&call, st_encode_source(&source, result));
}

st_status st_encode_keys(st_context *context, const st_key_column *chunks, int64_t chunk_count, int32_t *codes, int64_t *first_rows,
                         int64_t *key_count) {
    ST_PLAIN_FLOATS;
    if (key_count == NULL) return st_fail(ST_E_ARGUMENT, "key_count is NULL");
    *key_count = 0;
    if (chunk_count < 0 || chunk_count > PTRDIFF_MAX / 2 / (int64_t)sizeof *chunks)
        return st_fail(ST_E_ARGUMENT, "chunk_count is %lld, which is negative or too large", (long long)chunk_count);
    if (chunk_count > 0 && chunks == NULL) return st_fail(ST_E_ARGUMENT, "chunks is NULL");

    const st_resources *resources = st_resources_of(context);
    const size_t bytes = ((size_t)chunk_count + 1) * sizeof(int64_t);
    int64_t *firsts = st_allocate(&resources->host, bytes);
    if (firsts == NULL) return st_fail(ST_E_MEMORY, "no memory for %lld chunks", (long long)chunk_count);

    st_key_codes result = {.count = 0};
    result.codes = codes;
    result.first_rows = first_rows;
    st_status status = check_chunks(chunks, chunk_count, firsts);
    if (status == ST_OK) status = encode_chunks(resources, chunks, chunk_count, firsts, &result);

    st_release(&resources->host, firsts, bytes);
    if (status == ST_OK) *key_count = result.count;
    return status;
}
