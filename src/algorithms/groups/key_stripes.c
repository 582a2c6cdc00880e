/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * key_stripes.c - encodes few distinct keys on several threads, with one encoder for each stripe of rows.
 *
 * The calling thread encodes a prefix of the rows, and every stripe starts with a copy of that encoder. The keys that the stripes add are
 * then merged in the stripes' order, which is the order of first appearance, and their codes are replaced:
 *
 *     keys    a b | b c a | d c b
 *     local   0 1 | 1 2 0 | 2 3 1        the last stripe's 2 and 3 become 3 and 2
 *     codes   0 1 | 1 2 0 | 3 2 1
 *
 * A stripe that adds no key is finished after one pass. On one thread, the prefix is the whole column.
 */
#include "base/cancellation.h"
#include "base/fast_paths.h"
#include "base/memory.h"
#include "groups/key_encoder.h"
#include "groups/key_source.h"

enum { ROWS_PER_POLL = 1 << 22 };

typedef struct stripe {
    st_key_encoder *encoder;
    size_t added;
    int32_t *merged; /* the final codes of the added keys, if there are any */
} stripe;

typedef struct stripe_job {
    const st_key_source *source;
    st_key_codes *result;
    st_key_encoder *encoder; /* of the prefix, and in the end of all rows */
    int64_t prefix;
    int32_t known; /* the number of keys in the prefix */
    stripe *stripes;
} stripe_job;

/* Returns the next position of a code from `at` on, or else the last. In sorted keys it is far away, so runs are tested at once. */
static int64_t find_code(const int32_t *codes, int64_t at, int64_t length, int32_t code) {
    enum { RUN = 16 };
    for (; at + RUN < length; at += RUN) {
        int32_t matches = 0;
#pragma GCC unroll 1 /* so that it is vectorized instead */
        for (int64_t i = 0; i < RUN; i++) matches |= -(codes[at + i] == code);
        if (matches != 0) break;
    }
    while (at + 1 < length && codes[at] != code) at++;
    return at;
}

/* Encodes the rows [first, end), and writes the first rows of the added keys from first_rows[first] on. */
static st_status encode_rows(const stripe_job *job, st_key_encoder *encoder, int64_t first, int64_t end) {
    int64_t *first_rows = job->result->first_rows + first;
    while (first < end) {
        const st_key_column keys = st_key_slice(job->source, first, end - first < ROWS_PER_POLL ? end : first + ROWS_PER_POLL);
        int32_t *const codes = job->result->codes + first;
        int64_t next = st_key_encoder_count(encoder);
        const st_status status = st_is_stopped() ? st_stopped() : st_key_encoder_add_column(encoder, &keys, first, codes);
        if (status != ST_OK) return status;
        for (int64_t at = 0, count = st_key_encoder_count(encoder); next < count; next++) {
            at = find_code(codes, at, keys.length, (int32_t)next);
            *first_rows++ = first + at;
        }
        first += keys.length;
    }
    return ST_OK;
}

static int64_t start_of(const stripe_job *job, int64_t number) {
    return job->prefix + st_stripe_start(job->source->count - job->prefix, job->source->workers.threads, number);
}

static st_status encode_stripe(void *argument, int64_t item, int32_t worker) {
    const stripe_job *job = argument;
    stripe *own = &job->stripes[item];
    (void)worker;
    const st_status status = st_key_encoder_copy(job->encoder, &own->encoder);
    return status == ST_OK ? encode_rows(job, own->encoder, start_of(job, item), start_of(job, item + 1)) : status;
}

/* The first rows move to the front of their array, so none is overwritten before it is read. */
static st_status merge_stripe(const stripe_job *job, int64_t number) {
    stripe *own = &job->stripes[number];
    st_key_codes *result = job->result;
    own->added = (size_t)(st_key_encoder_count(own->encoder) - job->known);
    if (own->added == 0) return ST_OK;
    own->merged = st_allocate(job->source->host, own->added * sizeof *own->merged);
    if (own->merged == NULL) return st_fail(ST_E_MEMORY, "no memory for %zu more keys", own->added);
    const st_status status = st_key_encoder_merge(job->encoder, own->encoder, (size_t)job->known, own->merged);
    const int64_t *const first_rows = result->first_rows + start_of(job, number);
    for (size_t i = 0; i < own->added && status == ST_OK; i++)
        if (own->merged[i] == result->count) result->first_rows[result->count++] = first_rows[i];
    return status;
}

static st_status replace_codes(void *argument, int64_t item, int32_t worker) {
    const stripe_job *job = argument;
    const int32_t *const merged = job->stripes[item].merged, known = job->known;
    int32_t *const codes = job->result->codes;
    const int64_t end = merged != NULL ? start_of(job, item + 1) : 0;
    (void)worker;
    for (int64_t row = start_of(job, item); row < end; row++)
        if (codes[row] >= known) codes[row] = merged[codes[row] - known];
    return ST_OK;
}

static st_status encode_stripes(stripe_job *job) {
    const st_host *host = job->source->host;
    const st_workers workers = job->source->workers;
    const size_t bytes = (size_t)workers.threads * sizeof *job->stripes;
    job->stripes = st_allocate_zeroed(host, bytes);
    if (job->stripes == NULL) return st_fail(ST_E_MEMORY, "no memory for the encoders of %d threads", workers.threads);
    st_status status = st_run_tasks(workers, workers.threads, encode_stripe, job);
    for (int64_t i = 0; i < workers.threads && status == ST_OK; i++) status = merge_stripe(job, i);
    if (status == ST_OK && job->result->count > job->known) status = st_run_tasks(workers, workers.threads, replace_codes, job);
    for (stripe *each = job->stripes; each < job->stripes + workers.threads; each++) {
        st_key_encoder_close(each->encoder);
        st_release(host, each->merged, each->added * sizeof *each->merged);
    }
    st_release(host, job->stripes, bytes);
    return status;
}

st_status st_encode_key_stripes(const st_key_source *source, int64_t prefix, st_key_codes *result) {
    ST_NOTE_PATH(prefix < source->count ? "keys/stripes" : "keys/one_table");
    stripe_job job = {.source = source, .result = result, .prefix = prefix};
    st_status status = st_key_encoder_open(source->host, &job.encoder);
    if (status == ST_OK) status = encode_rows(&job, job.encoder, 0, prefix);
    result->count = job.known = (int32_t)st_key_encoder_count(job.encoder);
    if (status == ST_OK && prefix < source->count) status = encode_stripes(&job);
    st_key_encoder_close(job.encoder);
    return status;
}
