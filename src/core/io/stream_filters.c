/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* stream_filters.c - streaming decompression and UTF-16 to UTF-8 conversion, in constant memory. */
#include "io/stream_filters.h"

#include <string.h>

#include "base/fail.h"
#include "base/memory.h"
#include "io/decompress.h"

enum { INPUT_BYTES = 64 << 10, PUT_BACK_BYTES = 512 };

/* What every stage begins with. */
typedef struct filter {
    st_stage stage;
    st_host host;
    size_t bytes; /* of the whole stage */
    st_source below;
} filter;

/* A buffer of bytes that were read from the underlying source. */
typedef struct input_block {
    int64_t offset; /* of the next read */
    size_t at, end; /* what is left of `bytes` */
    int is_over;    /* the underlying source has reached its end */
    unsigned char bytes[INPUT_BYTES];
} input_block;

static st_status fill_input(const st_source *below, input_block *input, int stop_file) {
    size_t got = 0;
    const size_t kept = input->end - input->at;
    memmove(input->bytes, input->bytes + input->at, kept);
    input->at = 0;
    input->end = kept;
    const st_status status = st_source_read(below, input->offset, input->bytes + kept, INPUT_BYTES - kept, stop_file, &got);
    input->is_over = got < INPUT_BYTES - kept;
    input->offset += (int64_t)got;
    input->end += got;
    return status;
}

static void restart_input(input_block *input) {
    input->offset = 0;
    input->at = input->end = 0;
    input->is_over = 0;
}

/* A new, zeroed stage goes on top: what was in *source moves below it. Returns NULL if out of memory. */
static void *put_on_top(const st_host *host, size_t bytes, st_stage stage, st_source *source) {
    filter *self = st_allocate_zeroed(host, bytes);
    if (self == NULL) return NULL;
    *self = (filter){stage, *host, bytes, *source};
    source->file = -1;
    source->owned = 0;
    source->can_restart = source->seekable || source->can_restart;
    source->seekable = 0;
    source->base = 0;
    source->size = -1;
    source->stage = &self->stage;
    return self;
}

static void close_filter(st_stage *stage) {
    filter *self = (filter *)stage;
    st_source_close(&self->below);
    const st_host host = self->host;
    st_release(&host, self, self->bytes);
}

/* ---- compressed data ---- */

typedef struct unpack_stage {
    filter base;
    st_decompressor *unpacker;
    int packed;
    uint32_t check;
    int is_inside; /* a gzip member or another compressed stream has started and not yet ended */
    int is_done;   /* nothing may follow */
    input_block input;
} unpack_stage;

/*
 * Starts the next of several concatenated compressed streams, if any input is buffered. Skips zero bytes after a gzip member, because tapes
 * and block devices pad files with them.
 */
static void begin_next(unpack_stage *self) {
    input_block *input = &self->input;
    if (self->packed == ST_PACKED_GZIP)
        while (input->at < input->end && input->bytes[input->at] == 0) input->at++;
    if (input->at == input->end) return;
    if (self->packed != ST_PACKED_ZSTD) st_decompressor_restart(self->unpacker);
    self->is_inside = 1;
}

static st_status read_unpacked(st_stage *stage, void *buffer, size_t bytes, int stop_file, size_t *got) {
    unpack_stage *self = (unpack_stage *)stage;
    input_block *input = &self->input;
    *got = 0;
    while (*got < bytes && !self->is_done) {
        size_t used = input->end - input->at, made = bytes - *got;
        st_status status = ST_OK;
        if (self->is_inside) {
            int is_end = 0;
            status = st_decompressor_run(self->unpacker, input->bytes + input->at, &used, (char *)buffer + *got, &made, &is_end);
            if (status != ST_OK) return status;
            input->at += used;
            *got += made;
            self->is_inside = !is_end;
            self->is_done = is_end && self->packed == ST_PACKED_DEFLATE;
            if (self->is_done && st_decompressor_check(self->unpacker) != self->check)
                return st_fail(ST_E_FORMAT, "%s: its compressed data is damaged (checksum mismatch)", self->base.below.name);
            if (used > 0 || made > 0 || is_end) continue;
            if (input->end - input->at == INPUT_BYTES)
                return st_fail(ST_E_FORMAT, "%s: its compressed data is damaged", self->base.below.name);
        } else {
            begin_next(self);
            if (self->is_inside) continue;
        }
        if (input->is_over && self->is_inside)
            return st_fail(ST_E_FORMAT, "%s: ends within its compressed data; it is truncated", self->base.below.name);
        if (input->is_over) return ST_OK;
        status = fill_input(&self->base.below, input, stop_file);
        if (status != ST_OK) return status;
    }
    return ST_OK;
}

static void restart_unpacked(st_stage *stage) {
    unpack_stage *self = (unpack_stage *)stage;
    st_decompressor_restart(self->unpacker);
    restart_input(&self->input);
    self->is_inside = self->is_done = 0;
}

static void close_unpacked(st_stage *stage) {
    st_decompressor_close(((unpack_stage *)stage)->unpacker);
    close_filter(stage);
}

st_status st_source_decompress(const st_host *host, int packed, uint32_t check, st_source *source) {
    static const st_stage stage = {.read = read_unpacked, .restart = restart_unpacked, .close = close_unpacked};
    st_decompressor *unpacker;
    const st_status status = st_decompressor_open(host, packed, source->name, &unpacker);
    if (status != ST_OK) return status;
    unpack_stage *self = put_on_top(host, sizeof *self, stage, source);
    if (self == NULL) {
        st_decompressor_close(unpacker);
        return st_fail(ST_E_MEMORY, "no memory to unpack %s", source->name);
    }
    self->unpacker = unpacker;
    self->packed = packed;
    self->check = check;
    return ST_OK;
}

/* ---- UTF-16 ---- */

typedef struct utf16_stage {
    filter base;
    int is_big_endian;
    unsigned char rest[4]; /* the UTF-8 bytes of the current character; [rest_at, rest_end) are not yet delivered */
    size_t rest_at, rest_end;
    input_block input;
} utf16_stage;

static unsigned unit_at(const utf16_stage *self, size_t at) {
    const unsigned char *bytes = self->input.bytes + at;
    return self->is_big_endian ? (unsigned)(bytes[0] << 8 | bytes[1]) : (unsigned)(bytes[1] << 8 | bytes[0]);
}

/*
 * Consumes one UTF-16 character, which must be completely buffered, and encodes it as UTF-8 in `text`. Returns the length in bytes. An
 * unpaired surrogate becomes U+FFFD.
 */
static size_t take_character(utf16_stage *self, unsigned char text[4]) {
    input_block *input = &self->input;
    unsigned character = unit_at(self, input->at);
    input->at += 2;
    if (character >= 0xd800 && character < 0xe000) {
        const unsigned next = character < 0xdc00 && input->end - input->at >= 2 ? unit_at(self, input->at) : 0;
        const int is_pair = next >= 0xdc00 && next < 0xe000;
        character = is_pair ? 0x10000 + ((character - 0xd800) << 10) + (next - 0xdc00) : 0xfffd;
        input->at += is_pair ? 2 : 0;
    }
    if (character < 0x80) {
        text[0] = (unsigned char)character;
        return 1;
    }
    const size_t length = character < 0x800 ? 2 : character < 0x10000 ? 3 : 4;
    for (size_t i = length - 1; i > 0; i--, character >>= 6) text[i] = (unsigned char)(0x80 | (character & 0x3f));
    text[0] = (unsigned char)((0xf00u >> length & 0xff) | character);
    return length;
}

static st_status read_utf16(st_stage *stage, void *buffer, size_t bytes, int stop_file, size_t *got) {
    utf16_stage *self = (utf16_stage *)stage;
    input_block *input = &self->input;
    unsigned char *out = buffer;
    *got = 0;
    while (*got < bytes) {
        if (self->rest_at < self->rest_end) {
            out[(*got)++] = self->rest[self->rest_at++];
            continue;
        }
        const size_t left = input->end - input->at;
        if (left < 4 && !input->is_over) {
            const st_status status = fill_input(&self->base.below, input, stop_file);
            if (status != ST_OK) return status;
            continue;
        }
        if (left == 0) return ST_OK;
        const unsigned first = left >= 2 ? unit_at(self, input->at) : 0;
        if (left == 1 || (left == 2 && first >= 0xd800 && first < 0xdc00))
            return st_fail(ST_E_FORMAT, "%s: is UTF-16 that ends within a character; it is truncated", self->base.below.name);
        if (first < 0x80) { /* most of any table */
            out[(*got)++] = (unsigned char)first;
            input->at += 2;
            continue;
        }
        self->rest_at = 0;
        self->rest_end = take_character(self, self->rest);
    }
    return ST_OK;
}

static void restart_utf16(st_stage *stage) {
    utf16_stage *self = (utf16_stage *)stage;
    restart_input(&self->input);
    self->rest_at = self->rest_end = 0;
}

st_status st_source_from_utf16(const st_host *host, int is_big_endian, st_source *source) {
    static const st_stage stage = {.read = read_utf16, .restart = restart_utf16, .close = close_filter};
    utf16_stage *self = put_on_top(host, sizeof *self, stage, source);
    if (self == NULL) return st_fail(ST_E_MEMORY, "no memory to read %s", source->name);
    self->is_big_endian = is_big_endian;
    return ST_OK;
}

/* ---- bytes put back ---- */

typedef struct put_back_stage {
    filter base;
    size_t at, end;
    char bytes[PUT_BACK_BYTES];
} put_back_stage;

static st_status read_put_back(st_stage *stage, void *buffer, size_t bytes, int stop_file, size_t *got) {
    put_back_stage *self = (put_back_stage *)stage;
    const size_t left = self->end - self->at, count = left < bytes ? left : bytes;
    memcpy(buffer, self->bytes + self->at, count);
    self->at += count;
    const st_status status = st_source_read(&self->base.below, 0, (char *)buffer + count, bytes - count, stop_file, got);
    *got += count;
    return status;
}

st_status st_source_put_back(const st_host *host, const void *bytes, size_t count, st_source *source) {
    put_back_stage *self = put_on_top(host, sizeof *self, (st_stage){.read = read_put_back, .close = close_filter}, source);
    if (self == NULL) return st_fail(ST_E_MEMORY, "no memory to read %s", source->name);
    self->end = count < PUT_BACK_BYTES ? count : PUT_BACK_BYTES;
    memcpy(self->bytes, bytes, self->end);
    return ST_OK;
}
