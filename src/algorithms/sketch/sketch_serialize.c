/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * sketch_serialize.c - serializes sketches, and parses untrusted bytes. docs/reference/file-formats.md specifies the format:
 *
 *     header | count of the least element's bin | step to the next bin, its count | ... | XXH64 of all before
 *
 * The encoding is canonical, and any other form is rejected, so equal sketches have equal bytes.
 */
#include "base/fail.h"
#include "base/fp_env.h"
#include "base/hash64.h"
#include "sketch/sketch_bins.h"

enum { VERSION = 1, CHECK_BYTES = 8 };

typedef struct sketch_header {
    char magic[8];
    uint32_t version, bits;
    double least, greatest;
    int64_t nans, minus_infinities, plus_infinities;
} sketch_header;

_Static_assert(sizeof(sketch_header) == 56 && __BYTE_ORDER__ == __ORDER_LITTLE_ENDIAN__, "the header is copied as it lies in memory");

static const char magic[8] = {'\x89', 'S', 'T', 'Q', '\r', '\n', '\x1a', '\n'};

/* ---- writing ---------------------------------------------------------------------------------------------------------------------- */

/* Writes a number as LEB128 at `at`, unless bytes is NULL. Returns where it ends. */
static int64_t put_number(uint8_t *bytes, int64_t at, int64_t number) {
    for (; number > 0; number >>= 7, at++)
        if (bytes != NULL) bytes[at] = (uint8_t)((number & 127) | (number > 127 ? 128 : 0));
    return at;
}

/* The same for all bins, behind the header. */
static int64_t put_bins(const st_sketch *sketch, uint8_t *bytes) {
    int64_t at = sizeof(sketch_header), bin = -1, count;
    for (int64_t before = -1; (count = st_sketch_next_bin(sketch, &bin)) != 0; before = bin) {
        if (before >= 0) at = put_number(bytes, at, bin - before);
        at = put_number(bytes, at, count);
    }
    return at;
}

st_status st_sketch_to_bytes(const st_sketch *sketch, void *bytes, int64_t capacity, int64_t *size) {
    ST_PLAIN_FLOATS;
    if (sketch == NULL || size == NULL) return st_fail(ST_E_ARGUMENT, "sketch or size is NULL");
    *size = put_bins(sketch, NULL) + CHECK_BYTES;
    if (bytes == NULL) return ST_OK;
    if (capacity < *size)
        return st_fail(ST_E_CAPACITY, "capacity is %lld; the sketch takes %lld bytes", (long long)capacity, (long long)*size);
    const st_sketch_totals *totals = &sketch->totals;
    sketch_header header = {.version = VERSION,
                            .bits = (uint32_t)sketch->bits,
                            .least = totals->least,
                            .greatest = totals->greatest,
                            .nans = totals->nans,
                            .minus_infinities = totals->minus_infinities,
                            .plus_infinities = totals->plus_infinities};
    memcpy(header.magic, magic, sizeof magic);
    memcpy(bytes, &header, sizeof header);
    const size_t end = (size_t)put_bins(sketch, bytes);
    const uint64_t check = st_hash64_of(bytes, end, 0);
    memcpy((char *)bytes + end, &check, sizeof check);
    return ST_OK;
}

/* ---- reading ---------------------------------------------------------------------------------------------------------------------- */

static st_status damaged(const char *what) { return st_fail(ST_E_FORMAT, "the sketch is damaged: %s", what); }

/* Reads a number from 1 to 2^63 - 1 in its shortest form; 0 for all else. */
static int64_t take_number(const uint8_t **at, const uint8_t *end) {
    int64_t number = 0;
    for (int shift = 0; shift < 63 && *at < end; shift += 7) {
        const int64_t byte = *(*at)++;
        number |= (byte & 127) << shift;
        if (byte < 128) return byte == 0 ? 0 : number;
    }
    return 0;
}

/* Counts elements in; 0 where they are negative or too many. */
static int count_in(st_sketch_totals *totals, int64_t count) {
    return count >= 0 && !__builtin_add_overflow(totals->count, count, &totals->count);
}

static int is_end(double number) { return isfinite(number) && !(number == 0 && signbit(number)); }

static st_status take_bins(st_sketch *sketch, const uint8_t *at, const uint8_t *end) {
    st_sketch_totals *totals = &sketch->totals;
    if (!is_end(totals->least) || !is_end(totals->greatest) || totals->least > totals->greatest)
        return damaged("its minimum or maximum is invalid");
    const int64_t last = st_sketch_bin_of(totals->greatest, sketch->bits);
    for (int64_t bin = st_sketch_bin_of(totals->least, sketch->bits);;) {
        const int64_t count = take_number(&at, end);
        if (count == 0 || !count_in(totals, count)) return damaged("a bin's count is invalid or too large");
        int64_t *counted = st_sketch_make_count(sketch, bin);
        if (counted == NULL) return ST_E_MEMORY;
        *counted = count;
        if (bin == last) break;
        const int64_t step = take_number(&at, end);
        if (step == 0 || step > last - bin) return damaged("its bins do not end at its greatest element");
        bin += step;
        /* The least subnormal numbers lie farther apart than bins do. */
        if (st_sketch_bin_of(st_sketch_number_of(bin, sketch->bits), sketch->bits) != bin) return damaged("no number falls into a bin");
    }
    if (st_sketch_finite(totals) == 1 && totals->least != totals->greatest) return damaged("its one element has two values");
    return at == end ? ST_OK : damaged("bytes follow its last bin");
}

static st_status take_all(st_sketch *sketch, const sketch_header *header, const uint8_t *at, const uint8_t *end) {
    st_sketch_totals *totals = &sketch->totals;
    if (!count_in(totals, header->nans) || !count_in(totals, header->minus_infinities) || !count_in(totals, header->plus_infinities))
        return damaged("its counts of NaN and infinities are too large");
    totals->nans = header->nans;
    totals->minus_infinities = header->minus_infinities;
    totals->plus_infinities = header->plus_infinities;
    if (at == end && header->least == totals->least && header->greatest == totals->greatest) return ST_OK; /* no finite element */
    totals->least = header->least;
    totals->greatest = header->greatest;
    return take_bins(sketch, at, end);
}

st_status st_sketch_from_bytes(st_context *context, const void *bytes, int64_t size, st_sketch **sketch) {
    ST_PLAIN_FLOATS;
    const uint8_t *begin = bytes;
    sketch_header header;
    uint64_t check;
    if (sketch == NULL) return st_fail(ST_E_ARGUMENT, "sketch is NULL; give the address of a pointer");
    *sketch = NULL;
    if (size < 0 || (bytes == NULL && size > 0)) return st_fail(ST_E_ARGUMENT, "bytes is NULL, or size is negative");
    if (size < (int64_t)sizeof magic || memcmp(bytes, magic, sizeof magic) != 0)
        return st_fail(ST_E_FORMAT, "these bytes are not a sketch: the magic number is wrong");
    if (size < (int64_t)sizeof header + CHECK_BYTES) return damaged("its end is missing");
    const uint8_t *end = begin + size - CHECK_BYTES;
    memcpy(&header, bytes, sizeof header);
    memcpy(&check, end, sizeof check);
    if (header.version != VERSION)
        return st_fail(ST_E_FORMAT, "the sketch has version %u, and this release reads version %d; use a later one", header.version,
                       VERSION);
    if (check != st_hash64_of(bytes, (size_t)(end - begin), 0)) return damaged("its checksum does not match; it may be truncated");
    if (header.bits > ST_SKETCH_MOST_BITS) return damaged("its error is too small");
    st_status status = st_sketch_make(context, (int32_t)header.bits, sketch);
    if (status == ST_OK) status = take_all(*sketch, &header, begin + sizeof header, end);
    if (status != ST_OK) {
        st_sketch_close(*sketch);
        *sketch = NULL;
    }
    return status;
}
