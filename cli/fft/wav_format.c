/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * wav_format.c - a header of 12 bytes, then chunks: four letters, a size, and that many bytes, filled up to an even number.
 *
 * "fmt " has: format (2 bytes), channels (2), frames a second (4), bytes a second (4), bytes a frame (2), bits (2); the extensible format
 * has the real one at byte 24. Whole numbers stand in the high bits of their bytes, and those of one byte have no sign.
 */
#include "fft/wav_format.h"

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
    if (size < 16) return "its header is cut short";
    uint64_t format = number_at(wav, chunk, 2);
    if (format == EXTENSIBLE && size >= 28) format = number_at(wav, chunk + 24, 4);
    const uint32_t frame = (uint32_t)number_at(wav, chunk + 12, 2), channels = (uint32_t)number_at(wav, chunk + 2, 2);
    if (format != PCM && format != FLOATS)
        return "its sound is compressed; convert it first, as by: ffmpeg -i IN.wav -c:a pcm_s16le OUT.wav";
    if (channels == 0 || frame == 0 || frame % channels != 0) return "its header has no channels, or frames that they do not fill";
    wav->channels = channels;
    wav->rate = (uint32_t)number_at(wav, chunk + 4, 4);
    wav->sample_bytes = frame / channels;
    wav->is_float = format == FLOATS;
    const uint64_t filled = (number_at(wav, chunk + 14, 2) + 7) / 8; /* 24 bits may lie in 4 bytes */
    if (filled != wav->sample_bytes && (filled != 3 || wav->sample_bytes != 4)) return "its header's bits do not fit its frames' bytes";
    if (wav->rate == 0) return "its header has a rate of 0";
    if (wav->is_float ? wav->sample_bytes != 4 && wav->sample_bytes != 8 : wav->sample_bytes > 4)
        return "its samples are neither whole numbers of 8 to 32 bits nor floats of 32 or 64";
    return NULL;
}

/* A recorder that writes to a pipe, or was switched off, leaves 0 or the largest number for the size. */
static void take_samples(const unsigned char *chunk, uint64_t size, size_t left, st_wav *wav) {
    const int is_open = size == 0 || size == UINT32_MAX || (size >= 0x7fff0000 && size <= 0x80000000 && size > left);
    wav->is_cut = !is_open && size > left;
    wav->samples = chunk;
    wav->frames = (is_open || size > left ? left : (size_t)size) / ((size_t)wav->channels * wav->sample_bytes);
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
            take_samples(chunk, size == UINT32_MAX ? long_size : size, left, wav);
            return NULL;
        }
        if (size > left) return "its header is cut short";
        if (memcmp(name, "ds64", 4) == 0 && size >= 16) long_size = number_at(wav, chunk + 8, 8);
        const char *const trouble = memcmp(name, "fmt ", 4) == 0 ? read_format(chunk, size, wav) : NULL;
        if (trouble != NULL) return trouble;
        at += 8 + (size_t)size + (size_t)size % 2;
    }
    return "it ends before its samples begin";
}

double st_wav_sample(const st_wav *wav, size_t frame, uint32_t channel) {
    const uint64_t bits = number_at(wav, wav->samples + (frame * wav->channels + channel) * wav->sample_bytes, wav->sample_bytes);
    if (!wav->is_float) {
        const uint64_t half = ((uint64_t)1 << 8 * wav->sample_bytes) / 2;
        return (double)(wav->sample_bytes == 1 ? bits : bits ^ half) / (double)half - 1;
    }
    const uint32_t low = (uint32_t)bits;
    float narrow;
    double wide;
    memcpy(&narrow, &low, sizeof narrow);
    memcpy(&wide, &bits, sizeof wide);
    return wav->sample_bytes == 4 ? (double)narrow : wide;
}
