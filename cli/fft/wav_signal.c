/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* wav_signal.c - reads a .wav file as a signal with one row per channel, and its sample rate. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "fft/signal.h"
#include "io/wav_format.h"
#include "support/interrupt.h"
#include "support/options.h"

/* Memory grows with what has really come. *bytes is the caller's whatever the answer. */
static int read_all(const st_signal *signal, const st_input *input, FILE *file, unsigned char **bytes, size_t *count) {
    for (size_t room = 1 << 16;; room *= 2) {
        unsigned char *grown = realloc(*bytes, room);
        if (grown == NULL) return st_signal_no_memory(signal);
        *bytes = grown;
        st_interrupt_wait_begin();
        *count += fread(grown + *count, 1, room - *count, file);
        st_interrupt_read_end();
        if (st_cli_interrupted()) return ST_CLI_INTERRUPTED;
        if (ferror(file)) return st_cli_fail(signal->command, "%s: cannot be read: %s", input->name, strerror(errno));
        if (*count < room) return ST_CLI_OK;
    }
}

static int take(st_signal *signal, const st_input *input, const unsigned char *bytes, size_t count) {
    st_wav wav;
    const char *const trouble = st_wav_parse(bytes, count, &wav);
    if (trouble != NULL) return st_cli_fail(signal->command, "%s: %s", input->name, trouble);
    if (wav.is_cut) st_signal_note(signal, "%s is shorter than its header says; using the %zu frames that it has", input->name, wav.frames);
    if (wav.full_scale > 0)
        st_signal_note(signal, "%s has floats, although its header says integers; they were read with a full scale of %.0f", input->name,
                       wav.full_scale);
    if (wav.may_be_float)
        st_signal_note(signal,
                       "%s was read as integers, as its header says, but its samples look like floats; if they are, set its "
                       "format tag to 3",
                       input->name);
    if (wav.shift > 0)
        st_signal_note(signal, "%s has its %u-bit samples in the low bits of %u bytes; they were scaled as %u-bit values", input->name,
                       wav.valid_bits, wav.sample_bytes, wav.valid_bits);
    double *const numbers = calloc(wav.frames * wav.channels + 1, sizeof *numbers);
    if (numbers == NULL) return st_signal_no_memory(signal);
    for (uint32_t channel = 0; channel < wav.channels; channel++)
        for (size_t frame = 0; frame < wav.frames; frame++) numbers[channel * wav.frames + frame] = st_wav_sample(&wav, frame, channel);
    st_signal_take_rows(signal, numbers, wav.channels, (int64_t)wav.frames);
    signal->rate = wav.rate;
    signal->is_in_seconds = 1;
    return ST_CLI_OK;
}

int st_signal_read_wav(st_signal *signal, const st_input *input) {
    unsigned char *bytes = NULL;
    size_t count = 0;
    FILE *file = strcmp(input->options.path, "-") == 0 ? stdin : fopen(input->options.path, "rb");
    if (file == NULL) return st_cli_fail(signal->command, "%s: cannot open: %s", input->name, strerror(errno));
    int status = read_all(signal, input, file, &bytes, &count);
    if (file != stdin) fclose(file);
    if (status == ST_CLI_OK) status = take(signal, input, bytes, count);
    free(bytes);
    return status;
}
