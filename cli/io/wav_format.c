/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * wav_format.c - a 12-byte header, then chunks: a four-character id, a size, and that many bytes, padded to an even length.
 *
 * "fmt " contains: format (2 bytes), channels (2), frames per second (4), bytes per second (4), bytes per frame (2), bits (2). The
 * extensible format has the valid bits at byte 18 and the real format at byte 24. One-byte integers are unsigned. Integers that do not fill
 * their bytes belong in the high bits. Some recorders (ALSA's S24_LE) use the low bits, which only the samples reveal.
 *
 * Cool Edit and Audition write floats under the integer format tag: as 24 bits in 4 bytes, or as 32 bits with a two-byte extension whose
 * value is 1.
 */
#include "io/wav_format.h"

#include <string.h>

enum { PCM = 1, FLOATS = 3, EXTENSIBLE = 0xfffe };

static uint64_t number_at(const st_wav *wav, const unsigned char *bytes, uint32_t count) {
    uint64_t number = 0;
    for (uint32_t i = 0; i < count; i++) number = number << 8 | bytes[wav->is_big_endian ? i : count - 1 - i];
    return number;
}

int st_wav_begins(const void *bytes, size_t count) {
    if (count < 12 || memcmp((const char *)bytes + 8, "WAVE", 4) != 0) return 0;
    return memcmp(bytes, "RIFF", 4) == 0 || memcmp(bytes, "RIFX", 4) == 0 || memcmp(bytes, "RF64", 4) == 0;
}

static const char *read_format(const unsigned char *chunk, uint64_t size, st_wav *wav) {
    if (size < 16) return "its header is truncated";
    uint64_t format = number_at(wav, chunk, 2);
    const int is_extensible = format == EXTENSIBLE && size >= 28;
    if (is_extensible) format = number_at(wav, chunk + 24, 4);
    wav->valid_bits = (uint32_t)number_at(wav, chunk + (is_extensible ? 18 : 14), 2);
    wav->has_float_mark = !is_extensible && size >= 20 && number_at(wav, chunk + 16, 2) == 2 && number_at(wav, chunk + 18, 2) == 1;
    const uint32_t frame = (uint32_t)number_at(wav, chunk + 12, 2), channels = (uint32_t)number_at(wav, chunk + 2, 2);
    if (format != PCM && format != FLOATS)
        return "its sound is compressed; convert it first, as by: ffmpeg -i IN.wav -c:a pcm_s16le OUT.wav";
    if (channels == 0 || frame == 0 || frame % channels != 0) return "its header has no channels, or a frame size that does not match them";
    wav->channels = channels;
    wav->rate = (uint32_t)number_at(wav, chunk + 4, 4);
    wav->sample_bytes = frame / channels;
    wav->is_float = format == FLOATS;
    const uint64_t filled = (number_at(wav, chunk + 14, 2) + 7) / 8; /* 24 bits may lie in 4 bytes */
    if (filled != wav->sample_bytes && (filled != 3 || wav->sample_bytes != 4))
        return "its header's bits per sample do not fit its frame size";
    if (wav->rate == 0) return "its header has a rate of 0";
    if (wav->is_float ? wav->sample_bytes != 4 && wav->sample_bytes != 8 : wav->sample_bytes > 4)
        return "its samples are neither integers of 8 to 32 bits nor floats of 32 or 64";
    return NULL;
}

/* Whether the bytes are a sequence of chunks, each with a printable name, that ends with the file. */
static int are_chunks(const st_wav *wav, const unsigned char *bytes, size_t count) {
    size_t at = 0;
    while (at + 8 <= count) {
        const uint64_t size = number_at(wav, bytes + at + 4, 4);
        for (size_t i = 0; i < 4; i++)
            if (bytes[at + i] < ' ' || bytes[at + i] > '~') return 0;
        if (size > count - at - 8) return 0;
        at += 8 + (size_t)size + (size_t)size % 2;
    }
    return at > 0;
}

/* Samples are in the low bits if some use the bits that should be padding, and all have only zeros or a sign extension above them. */
static uint32_t find_shift(const st_wav *wav) {
    const uint32_t width = 8 * wav->sample_bytes;
    if (wav->is_float || wav->sample_bytes == 1 || wav->valid_bits == 0 || wav->valid_bits >= width) return 0;
    const uint32_t padding = width - wav->valid_bits;
    const uint64_t negative = ((uint64_t)2 << padding) - 1; /* the sign bit and its extension */
    uint64_t used = 0;
    for (size_t i = 0; i < wav->frames * wav->channels; i++) {
        const uint64_t bits = number_at(wav, wav->samples + i * wav->sample_bytes, wav->sample_bytes), top = bits >> (wav->valid_bits - 1);
        if (top > 1 && top != negative) return 0;
        used |= bits;
    }
    return used % ((uint64_t)1 << padding) != 0 ? padding : 0;
}

/*
 * Recognizes floats under the format tag of integers. Integers between -0.4 and 0 of full scale, which nearly all sound has, would be
 * floats beyond 2^25 or NaN. A square wave may have none, so the samples alone raise only a doubt.
 */
static void find_floats(st_wav *wav) {
    enum { BIAS = 127, MAX_EXPONENT = BIAS + 24, MANY_EXPONENTS = 4 };
    if (wav->is_float || wav->sample_bytes != 4) return;
    unsigned char seen[MAX_EXPONENT + 1] = {0};
    uint64_t used = 0, largest = 0;
    int exponents = 0;
    for (size_t i = 0; i < wav->frames * wav->channels; i++) {
        const uint64_t bits = number_at(wav, wav->samples + 4 * i, 4), exponent = bits >> 23 & 0xff;
        if (exponent > MAX_EXPONENT) return;
        if (exponent == 0) continue;
        exponents += !seen[exponent];
        seen[exponent] = 1;
        used |= bits;
        if (exponent > largest) largest = exponent;
    }
    if (used >> 31 == 0) return; /* no negative sample */
    wav->is_float = wav->has_float_mark || (wav->valid_bits == 24 && used % 256 != 0);
    wav->may_be_float = !wav->is_float && exponents >= MANY_EXPONENTS;
    if (wav->is_float) wav->full_scale = largest <= BIAS ? 1 : wav->valid_bits == 24 ? 0x1p23 : 0x1p15;
}

/* A recorder that writes to a pipe, or was switched off, leaves 0 or the largest number for the size. */
static void take_samples(const unsigned char *chunk, uint64_t size, size_t left, st_wav *wav) {
    const int is_open = size == 0 || size == UINT32_MAX || (size >= 0x7fff0000 && size <= 0x80000000 && size > left);
    wav->is_cut = !is_open && size > left;
    wav->samples = chunk;
    wav->frames = (is_open || size > left ? left : (size_t)size) / ((size_t)wav->channels * wav->sample_bytes);
    find_floats(wav);
    wav->shift = find_shift(wav);
}

const char *st_wav_parse(const unsigned char *bytes, size_t count, st_wav *wav) {
    uint64_t long_size = UINT32_MAX; /* RF64 has that of the samples in a chunk of its own */
    *wav = (st_wav){.samples = NULL};
    if (!st_wav_begins(bytes, count)) return "it does not begin as a .wav file does";
    wav->is_big_endian = bytes[3] == 'X';
    for (size_t at = 12; at + 8 <= count;) {
        const unsigned char *const name = bytes + at, *chunk = name + 8;
        const uint64_t size = number_at(wav, name + 4, 4);
        const size_t left = count - at - 8;
        if (memcmp(name, "data", 4) == 0) {
            if (wav->channels == 0) return "its samples come before the header that describes them";
            const uint64_t length = size == UINT32_MAX ? long_size : size;
            if (length > 0 || !are_chunks(wav, chunk, left)) {
                take_samples(chunk, length, left, wav);
                return NULL;
            }
            wav->samples = chunk; /* empty, unless another data chunk follows */
            at += 8;
            continue;
        }
        if (size > left) return "its header is truncated";
        if (memcmp(name, "ds64", 4) == 0 && size >= 16) long_size = number_at(wav, chunk + 8, 8);
        const char *const trouble = memcmp(name, "fmt ", 4) == 0 ? read_format(chunk, size, wav) : NULL;
        if (trouble != NULL) return trouble;
        at += 8 + (size_t)size + (size_t)size % 2;
    }
    return wav->samples != NULL ? NULL : "it ends before its samples begin";
}

double st_wav_sample(const st_wav *wav, size_t frame, uint32_t channel) {
    const uint64_t bits = number_at(wav, wav->samples + (frame * wav->channels + channel) * wav->sample_bytes, wav->sample_bytes);
    if (!wav->is_float) {
        const uint64_t half = ((uint64_t)1 << 8 * wav->sample_bytes) / 2;
        const uint64_t aligned = (bits << wav->shift) & (2 * half - 1);
        return (double)(wav->sample_bytes == 1 ? aligned : aligned ^ half) / (double)half - 1;
    }
    const uint32_t low = (uint32_t)bits;
    float narrow;
    double wide;
    memcpy(&narrow, &low, sizeof narrow);
    memcpy(&wide, &bits, sizeof wide);
    if (wav->full_scale > 0) return (double)narrow / wav->full_scale;
    return wav->sample_bytes == 4 ? (double)narrow : wide;
}
