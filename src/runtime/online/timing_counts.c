/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* timing_counts.c - accumulates timing tallies, and encodes their names for Redis. */
#include "online/timing_counts.h"

#include <math.h>
#include <stdio.h>
#include <string.h>

#include "device/choice_fields.h"
#include "rank/call_form.h"
#include "rank/request.h"
#include "spiralk/learned_line.h"

static const double unit = 1 << 20;

/* The limit on the magnitude of ln(nanoseconds per element). e^30 is about 1e13, far beyond any real run in both directions. */
static const double most_ln = 30;

/* The fields that identify a tally come first in st_tally, without padding, so they can be hashed and compared as bytes. */
enum { KEY_BYTES = offsetof(st_tally, runs), BUCKET_BYTES = offsetof(st_tally, choice), BUCKET_WORDS = 6 };
_Static_assert(KEY_BYTES == 8 * sizeof(int32_t) + 2 * sizeof(st_choice), "no padding is compared");
_Static_assert(ST_TALLY_BYTES >= 12 * (BUCKET_WORDS + 2 * ST_FIELDS), "a name has room for any numbers");

int st_tally_compare(const st_tally *a, const st_tally *b) { return memcmp(a, b, KEY_BYTES); }
int st_tally_compare_buckets(const st_tally *a, const st_tally *b) { return memcmp(a, b, BUCKET_BYTES); }

st_tally st_tally_of(const st_plan *plan, int32_t position, int has_lengths) {
    const st_rank_request *request = &plan->request;
    st_tally tally;
    memset(&tally, 0, sizeof tally);
    tally.position = position;
    tally.kind = request->kind | st_form_of(request, has_lengths);
    tally.bytes = (int32_t)st_dtype_size(request->dtype);
    tally.threads = request->threads;
    tally.rows = st_octave(request->rows);
    tally.cols = st_octave(request->cols);
    tally.kept = st_octave(st_request_width(request));
    tally.choice = plan->choice;
    return tally;
}

/* Finds the tally with the same key in the hash table, or inserts one. Returns NULL if all probed slots are taken. */
static st_tally *find_or_insert(st_tally *tallies, uint32_t capacity, const st_tally *key) {
    uint64_t mixed = 0;
    for (size_t i = 0; i < KEY_BYTES; i += sizeof(int32_t)) {
        uint32_t word;
        memcpy(&word, (const char *)key + i, sizeof word);
        mixed = (mixed ^ word) * 0x9e3779b97f4a7c15u;
        mixed ^= mixed >> 29;
    }
    for (uint32_t i = 0; i < 16; i++) {
        st_tally *tally = &tallies[(mixed + i) & (capacity - 1)];
        if (tally->runs == 0) *tally = *key;
        if (st_tally_compare(tally, key) == 0) return tally;
    }
    return NULL;
}

int st_tally_add(st_tally *tallies, uint32_t capacity, const st_tally *key, double element_ns) {
    const double logarithm = fmax(-most_ln, fmin(most_ln, log(element_ns)));
    st_tally *tally = find_or_insert(tallies, capacity, key);
    if (tally == NULL) return 0;
    tally->runs++;
    tally->sum += llrint(logarithm * unit);
    tally->squares += llrint(logarithm * logarithm * unit);
    return 1;
}

static int is_lower(const st_choice *a, const st_choice *b) {
    for (int32_t field = 0; field < ST_FIELDS; field++)
        if (st_choice_get(a, field) != st_choice_get(b, field)) return st_choice_get(a, field) < st_choice_get(b, field);
    return 0;
}

int st_tally_add_pair(st_tally *tallies, uint32_t capacity, const st_tally *key, const st_choice *challenger, double incumbent_ns,
                      double challenger_ns) {
    const int leads = is_lower(challenger, &key->choice);
    st_evidence one = {.pairs = 0};
    st_tally both = *key;
    both.is_paired = 1;
    both.choice = leads ? *challenger : key->choice;
    both.rival = leads ? key->choice : *challenger;
    st_evidence_add(&one, leads ? incumbent_ns : challenger_ns, leads ? challenger_ns : incumbent_ns);
    if (one.pairs == 0) return 1;
    st_tally *tally = find_or_insert(tallies, capacity, &both);
    if (tally == NULL) return 0;
    tally->runs++;
    tally->wins += one.wins;
    tally->sum += llrint(one.gains * unit);
    return 1;
}

/* ---- names ------------------------------------------------------------------------------------------------------------ */

/*
 * "1,4,2,3,16,6" of the bucket, and the Choice's fields in their order; then the rival's, where it is paired. Programs that know no pairs
 * pass over a name with more numbers than those of one Choice.
 */
size_t st_tally_write(const st_tally *tally, char text[ST_TALLY_BYTES]) {
    size_t used = (size_t)snprintf(text, ST_TALLY_BYTES, "%d,%d,%d,%d,%d,%d", (int)tally->kind, (int)tally->bytes, (int)tally->threads,
                                   (int)tally->rows, (int)tally->cols, (int)tally->kept);
    for (int32_t i = 0; i < (tally->is_paired ? 2 : 1) * ST_FIELDS; i++) {
        const int32_t value = st_choice_get(i < ST_FIELDS ? &tally->choice : &tally->rival, i % ST_FIELDS);
        used += (size_t)snprintf(text + used, ST_TALLY_BYTES - used, ",%d", (int)value);
    }
    return used;
}

int st_tally_number(const char *text, size_t length, int64_t *number) {
    const int is_negative = length > 0 && text[0] == '-';
    int64_t read = 0;
    text += is_negative;
    length -= (size_t)is_negative;
    if (length == 0 || length > 18) return 0;
    for (size_t i = 0; i < length; i++) {
        if (text[i] < '0' || text[i] > '9') return 0;
        read = 10 * read + (text[i] - '0');
    }
    *number = is_negative ? -read : read;
    return 1;
}

/* The valid range, as {minimum, maximum}, of each bucket field in a tally's name: kind, bytes, threads, rows, cols and kept. */
static const int32_t bounds[BUCKET_WORDS][2] = {{ST_TOPK, ST_FFT}, {1, 8}, {1, 65536}, {0, 62}, {0, 62}, {0, 62}};

/* Parses comma-separated integers, and returns their count. Returns 0 if the text is malformed, or has more than `most` of them. */
static int32_t read_words(const char *text, size_t length, int32_t *words, int32_t most) {
    const char *end = text + length;
    for (int32_t count = 0; count < most;) {
        const char *comma = memchr(text, ',', (size_t)(end - text));
        int64_t number;
        if (!st_tally_number(text, (size_t)((comma == NULL ? end : comma) - text), &number) || number != (int32_t)number) return 0;
        words[count++] = (int32_t)number;
        if (comma == NULL) return count;
        text = comma + 1;
    }
    return 0;
}

static int read_choice(const int32_t words[ST_FIELDS], st_choice *choice) {
    for (int32_t field = 0; field < ST_FIELDS; field++) {
        const st_choice_field *about = st_choice_field_at(field);
        if (words[field] < about->low || words[field] > about->high) return 0;
        st_choice_set(choice, field, words[field]);
    }
    return 1;
}

int st_tally_read(const char *text, size_t length, st_tally *tally) {
    enum { SINGLE = BUCKET_WORDS + ST_FIELDS, PAIRED = SINGLE + ST_FIELDS };
    int32_t words[PAIRED] = {0};
    const int32_t count = read_words(text, length, words, PAIRED);
    memset(tally, 0, sizeof *tally);
    if (count != SINGLE && count != PAIRED) return 0;
    memcpy(&tally->kind, words, BUCKET_WORDS * sizeof *words);
    words[0] &= ~ST_FORM_FLAGS;
    for (int32_t i = 0; i < BUCKET_WORDS; i++)
        if (words[i] < bounds[i][0] || words[i] > bounds[i][1]) return 0;
    tally->is_paired = count == PAIRED;
    if (!read_choice(words + BUCKET_WORDS, &tally->choice)) return 0;
    return !tally->is_paired || (read_choice(words + SINGLE, &tally->rival) && is_lower(&tally->choice, &tally->rival));
}

/* ---- numbers ---------------------------------------------------------------------------------------------------------- */

double st_tally_mean(const st_tally *tally) { return (double)tally->sum / unit / (double)tally->runs; }

static double variance_of(const st_tally *tally) {
    const double mean = st_tally_mean(tally);
    return (double)tally->squares / unit / (double)tally->runs - mean * mean;
}

double st_tally_bound(const st_tally *tally) { return st_tally_mean(tally) + 2 * sqrt(fmax(0, variance_of(tally)) / (double)tally->runs); }

st_evidence st_tally_evidence(const st_tally *tally, int is_for_rival) {
    const double gains = (double)tally->sum / unit;
    return (st_evidence){
        .pairs = tally->runs, .wins = is_for_rival ? tally->runs - tally->wins : tally->wins, .gains = is_for_rival ? -gains : gains};
}

int st_tally_is_sound(const st_tally *tally) {
    if (tally->runs < 1 || tally->runs > (int64_t)1 << 40 || tally->squares < 0) return 0;
    if (tally->is_paired) return tally->wins >= 0 && tally->wins <= tally->runs && fabs(st_tally_mean(tally)) <= most_ln;
    const double variance = variance_of(tally);
    /* The sums are rounded to fixed point after each run, so the variance of identical times can come out slightly negative. */
    return fabs(st_tally_mean(tally)) <= most_ln && variance >= -1e-3 && variance <= most_ln * most_ln;
}
