/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* signal.c - reads a whole input, and transforms it in place. */
#include "fft/signal.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "support/options.h"
#include "text/element_numbers.h"

static size_t number_bytes(const st_signal *signal) { return (size_t)st_dtype_size(signal->dtype) * (1 + (size_t)signal->is_complex); }

void st_signal_note(const st_signal *signal, const char *format, ...) {
    va_list arguments;
    va_start(arguments, format);
    if (!signal->quiet) st_cli_print_message(signal->command, format, arguments);
    va_end(arguments);
}

/* ---- reading --------------------------------------------------------------------------------------------------------------- */

/* Grows signal->numbers to hold at least `count` samples. Its capacity, *room, grows by doubling as the data arrives. */
static int reserve(st_signal *signal, int64_t count, int64_t *room) {
    if (count <= *room) return ST_CLI_OK;
    const int64_t wanted = count > *room * 2 ? count : *room * 2;
    void *grown =
        wanted > (int64_t)(SIZE_MAX / 2 / number_bytes(signal)) ? NULL : realloc(signal->numbers, (size_t)wanted * number_bytes(signal));
    if (grown == NULL) return st_signal_no_memory(signal);
    signal->numbers = grown;
    *room = wanted;
    return ST_CLI_OK;
}

static void take(st_signal *signal, const st_input *input, const st_input_block *block, int64_t at) {
    enum { PART = 1024 };
    char *to = (char *)signal->numbers + (size_t)at * number_bytes(signal);
    uint32_t rests[PART];
    if (input->dtype == signal->dtype) {
        memcpy(to, block->elements, (size_t)block->count * number_bytes(signal));
        return;
    }
    for (int64_t done = 0; done < block->count; done += PART)
        st_elements_to_numbers(input->dtype, (const char *)block->elements + done * st_dtype_size(input->dtype),
                               block->count - done < PART ? block->count - done : PART, (double *)(void *)to + done, rests);
}

void st_signal_take_rows(st_signal *signal, double *numbers, int64_t rows, int64_t cols) {
    signal->numbers = numbers;
    signal->dtype = ST_F64;
    signal->dims = rows > 1 ? 2 : 1;
    signal->shape[0] = rows;
    signal->shape[signal->dims - 1] = cols;
}

int st_signal_settle(st_signal *signal, const char *name, int64_t axis) {
    if (axis < -signal->dims || axis >= signal->dims)
        return st_cli_usage(signal->command, "--axis: %lld is outside the %d axes of %s; give one from %d to %d", (long long)axis,
                            signal->dims, name, -signal->dims, signal->dims - 1);
    signal->along = (int32_t)(axis < 0 ? axis + signal->dims : axis);
    signal->outer = signal->inner = 1;
    signal->cols = signal->shape[signal->along];
    for (int32_t i = 0; i < signal->dims; i++)
        *(i < signal->along ? &signal->outer : &signal->inner) *= i == signal->along ? 1 : signal->shape[i];
    return signal->cols > 0 ? ST_CLI_OK : st_cli_fail(signal->command, "%s has no numbers to transform", name);
}

/* Rejects an infinity, or a NaN unless values may be missing. In text, unlike in an array, that is usually an accident. */
static int check_finite(const st_signal *signal, const st_input *input, const st_input_block *block) {
    const double *numbers = block->elements;
    int64_t at = 0, line = 0, length = 0;
    const char *cell = "";
    const int allows_nan = input->options.text.missing != ST_MISSING_REFUSED;
    while (at < block->count && (isfinite(numbers[at]) || (allows_nan && isnan(numbers[at])))) at++;
    if (at == block->count) return ST_CLI_OK;
    if (st_delimited_line(input->text, at, &line) != ST_OK || st_delimited_text(input->text, at, ST_TEXT_NUMBER, &cell, &length) != ST_OK)
        return st_cli_fail(signal->command, "%s", st_last_message());
    return st_cli_fail(signal->command, "%s, line %lld: %.*s is not a finite number, and would spoil all results; replace it%s",
                       input->name, (long long)line, (int)(length < 40 ? length : 40), cell,
                       isnan(numbers[at]) ? ", or interpolate it with --missing skip" : ", or mark it as missing with --null");
}

/* Appends NaN until there are `wanted` numbers. */
static void mark_lost(st_signal *signal, int64_t *count, int64_t wanted) {
    while (*count < wanted) ((double *)signal->numbers)[(*count)++] = (double)NAN;
}

/* Stores each number at the index of its record. */
static int read_text(st_signal *signal, st_input *input) {
    int64_t count = 0, room = 0, numbers = 0;
    for (;;) {
        st_input_block block;
        int status = st_input_next(input, &block);
        if (status == ST_CLI_OK) status = reserve(signal, input->records, &room);
        if (status == ST_CLI_OK) status = check_finite(signal, input, &block);
        if (status != ST_CLI_OK) return status;
        if (block.count == 0) break;
        for (int64_t i = 0; i < block.count; i++) {
            mark_lost(signal, &count, block.records[i]);
            ((double *)signal->numbers)[count++] = ((const double *)block.elements)[i];
        }
        numbers += block.count;
    }
    mark_lost(signal, &count, numbers + input->missing); /* empty lines at the end are not samples */
    st_progress_hide(&input->progress);
    st_input_note_minutes(input);
    if (input->options.text.column != NULL) snprintf(signal->names[0], sizeof signal->names[0], "%s", input->about.column);
    snprintf(signal->units[0], sizeof signal->units[0], "%s", input->about.column_unit);
    signal->dims = 1;
    signal->shape[0] = count;
    return ST_CLI_OK;
}

int st_signal_read(st_signal *signal, st_input *input) {
    int64_t count = 0, room = 0;
    signal->dtype = input->dtype == ST_F32 ? ST_F32 : ST_F64;
    if (input->is_text) return read_text(signal, input);
    signal->is_complex = input->info.is_complex;
    for (;;) {
        st_input_block block;
        int status = st_input_next(input, &block);
        if (status == ST_CLI_OK && block.count == 0) break;
        if (status == ST_CLI_OK) status = reserve(signal, count + block.count, &room);
        if (status != ST_CLI_OK) return status;
        take(signal, input, &block, count);
        count += block.count;
    }
    st_progress_hide(&input->progress);
    signal->dims = input->info.dims;
    memcpy(signal->shape, input->info.shape, sizeof signal->shape);
    return ST_CLI_OK;
}

void st_signal_free(st_signal *signal) {
    free(signal->numbers);
    free(signal->places);
    signal->numbers = signal->places = NULL;
}

/* ---- transforms ------------------------------------------------------------------------------------------------------------ */

/* Gives each real number an imaginary part, from the end, so that none is written over. */
static int make_complex(st_signal *signal) {
    const size_t count = (size_t)(st_signal_rows(signal) * signal->cols), size = number_bytes(signal);
    char *const grown = realloc(signal->numbers, 2 * count * size + 1);
    if (grown == NULL) return st_signal_no_memory(signal);
    for (size_t i = count; i-- > 0;) {
        if (signal->dtype == ST_F64)
            memmove(grown + 2 * i * size, (double[]){((double *)(void *)grown)[i], 0}, 2 * sizeof(double));
        else
            memmove(grown + 2 * i * size, (float[]){((float *)(void *)grown)[i], 0}, 2 * sizeof(float));
    }
    signal->numbers = grown;
    signal->is_complex = 1;
    return ST_CLI_OK;
}

int st_signal_transform(st_signal *signal, st_context *context, const st_signal_change *change) {
    st_fft_request request;
    st_fft *fft = NULL;
    if (!signal->is_complex && change->form < ST_FFT_DIFFERINT && make_complex(signal) != ST_CLI_OK) return ST_CLI_FAILED;
    st_fft_request_init(&request, change->form, (int32_t)signal->dtype, signal->dims, signal->shape);
    request.axes[0] = signal->along;
    request.inverse = change->inverse;
    request.order = change->order;
    request.step = change->step;
    st_status status = st_fft_create(context, &request, change->device, NULL, &fft);
    if (status == ST_OK) status = st_fft_run(fft, signal->numbers, signal->numbers, NULL, 0);
    st_fft_destroy(fft);
    return st_exit_status(signal->command, status);
}

static void reverse(double *numbers, int64_t count) {
    for (int64_t low = 0, high = count - 1; low < high; low++, high--) {
        const double number = numbers[low];
        numbers[low] = numbers[high];
        numbers[high] = number;
    }
}

void st_signal_reverse(st_signal *signal) {
    for (int64_t row = 0; row < signal->outer; row++) reverse((double *)signal->numbers + row * signal->cols, signal->cols);
    if (signal->places == NULL) return;

    const double end = signal->places[signal->cols - 1];
    reverse(signal->places, signal->cols);
    for (int64_t i = 0; i < signal->cols; i++) signal->places[i] = end - signal->places[i];
}

void st_signal_keep_real(st_signal *signal) {
    const size_t count = signal->is_complex ? (size_t)(st_signal_rows(signal) * signal->cols) : 0;
    const size_t size = (size_t)st_dtype_size(signal->dtype);
    for (size_t i = 1; i < count; i++) memcpy((char *)signal->numbers + i * size, (const char *)signal->numbers + 2 * i * size, size);
    signal->is_complex = 0;
}

static double element_at(const st_signal *signal, int64_t at) {
    return signal->dtype == ST_F64 ? ((const double *)signal->numbers)[at] : (double)((const float *)signal->numbers)[at];
}

void st_signal_at(const st_signal *signal, int64_t row, int64_t place, double *real, double *imaginary) {
    const int64_t at = st_signal_place(signal, row, place) * (1 + signal->is_complex);
    *real = element_at(signal, at);
    *imaginary = signal->is_complex ? element_at(signal, at + 1) : 0;
}

int st_signal_line(const st_signal *signal, int64_t row, double *line) {
    const int64_t first = st_signal_place(signal, row, 0);
    for (int64_t i = 0, at = first; i < signal->cols; i++, at += signal->inner) {
        line[i] = element_at(signal, at);
        if (!isfinite(line[i]))
            return st_cli_fail(signal->command, "row %lld, position %lld is %s, which has no frequencies; fill it in", (long long)row,
                               (long long)i, isnan(line[i]) ? "nan" : "infinite");
    }
    return ST_CLI_OK;
}
