/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* input.c - opens INPUT as what it is, and reads it. */
#include "io/input.h"

#include <errno.h>
#include <fcntl.h>
#include <math.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "io/conversion_hint.h"
#include "io/first_bytes.h"
#include "io/input_files.h"
#include "io/reading_notes.h"
#include "io/spill.h"
#include "support/interrupt.h"
#include "support/options.h"

const char *const st_input_formats[] = {"auto", "npy", "raw", "text", NULL};

/*
 * The library names fields of its options ("options.skip_lines"), which here are options of the command ("--skip-lines"); a command
 * may call the columns otherwise. options: NULL where it does not.
 */
static void spell_options(const st_input_options *options, const char *message, char *text, size_t size) {
    static const char field[] = "options.";
    size_t used = 0;
    for (const char *at = message; *at && used + 3 < size;) {
        if (strncmp(at, field, sizeof field - 1) != 0) {
            text[used++] = *at++;
            continue;
        }
        text[used++] = '-';
        text[used++] = '-';
        at += sizeof field - 1;
        const char *word = options == NULL ? NULL
                           : strncmp(at, "column:", 7) == 0 ? options->column_word
                           : strncmp(at, "show:", 5) == 0   ? options->show_word
                                                            : NULL;
        if (word != NULL && used + strlen(word) + 1 < size) {
            memcpy(text + used, word, strlen(word));
            used += strlen(word);
            at += strcspn(at, ":");
        }
        for (; ((*at >= 'a' && *at <= 'z') || *at == '_') && used + 1 < size; at++) {
            text[used++] = *at == '_' ? '-' : *at;
        }
    }
    text[used] = 0;
}

static int fail_with(const char *command, const st_input *input, st_status status) {
    char text[2048];
    if (input != NULL && st_conversion_hint_print(input, st_last_message())) {
        return ST_CLI_FAILED;
    }
    spell_options(input != NULL ? &input->options : NULL, st_last_message(), text, sizeof text);
    int code = st_cli_fail(command, "%s", text);
    return status == ST_E_ARGUMENT ? ST_CLI_USAGE : code;
}

int st_input_fail(const char *command, st_status status) { return fail_with(command, NULL, status); }

int st_input_fail_text(const st_input *input, st_status status) {
    return fail_with(input->options.command, input, status);
}

void st_input_note(const st_input *input, const char *file, const char *note) {
    char text[1024];
    spell_options(&input->options, note, text, sizeof text);
    st_cli_fail(input->options.command, "%s%s%s", file ? file : "", file ? ": " : "", text);
}

void st_input_note_header(st_input *input, const char *file, int64_t line) {
    char note[128];
    if (input->options.quiet) {
        return;
    }
    snprintf(note, sizeof note, "line %lld was taken as the header; --header no takes it as a record", (long long)line);
    st_progress_hide(&input->progress);
    st_input_note(input, file, note);
}

/* ---- opening --------------------------------------------------------------------------------------------------------
 */

static int open_array(st_input *input, int is_raw, int is_npy) {
    st_array_options options = {.struct_size = sizeof options, .format = is_raw ? ST_FORMAT_RAW : ST_FORMAT_NPY};
    options.cols = is_raw ? input->options.cols : 0;
    options.dtype = is_raw || input->options.dtype == ST_BF16 ? input->options.dtype : 0;
    options.takes_complex = input->options.takes_complex;
    st_interrupt_wait_begin();
    st_status status = st_array_open(NULL, input->options.path, &options, &input->array);
    st_interrupt_read_end();
    if (status != ST_OK) {
        input->array = NULL;
        if (status == ST_E_FORMAT && !is_raw && !is_npy && input->options.array_hint != NULL) {
            return st_cli_fail(input->options.command, "%s; %s", st_last_message(), input->options.array_hint);
        }
        return st_input_fail(input->options.command, status);
    }
    input->info.struct_size = sizeof input->info;
    status = st_array_get_info(input->array, &input->info);
    if (status != ST_OK) {
        return st_input_fail(input->options.command, status);
    }
    input->dtype = input->info.dtype;
    input->again = input->info.seekable;
    return ST_CLI_OK;
}

enum { CUT_POLL_MS = 50 };

int st_input_copy_pipe(const st_input *input) {
    char block[1 << 16];
    st_spill spill;
    int failed = 0;
    st_spill_start(&spill, NULL);
    while (!failed && !st_cli_interrupted() && !st_interrupt_has_cut_input()) {
        if (poll(&(struct pollfd){.fd = STDIN_FILENO, .events = POLLIN}, 1, CUT_POLL_MS) == 0) {
            continue;
        }
        st_interrupt_wait_begin();
        const ssize_t count = read(STDIN_FILENO, block, sizeof block);
        st_interrupt_read_end();
        if (count == 0) {
            break;
        }
        if (count > 0) {
            failed = st_spill_add(&spill, block, (size_t)count) != 0;
        } else if (errno != EINTR && errno != EAGAIN) {
            failed = 1;
        }
    }
    failed = failed || st_spill_to_standard_input(&spill) != 0;
    const int cause = errno;
    st_spill_end(&spill);
    if (st_cli_interrupted()) {
        return ST_CLI_INTERRUPTED;
    }
    return failed ? st_cli_fail(input->options.command, "standard input: cannot be stored in TMPDIR for another pass: %s",
                                strerror(cause))
                  : ST_CLI_OK;
}

const char *st_input_time_unit(const st_input *input) {
    static const char *const units[] = {"s", "ms", "us", "ns"};
    if (!input->is_text) return NULL;
    if (input->cells == ST_CELLS_DURATIONS) return "s";
    if (strcmp(input->unit, "\u00b5s") == 0 || strcmp(input->unit, "\u03bcs") == 0) return "us";
    for (size_t i = 0; i < sizeof units / sizeof units[0]; i++)
        if (strcmp(input->unit, units[i]) == 0) return units[i];
    return NULL;
}

void st_input_take_unit(st_input *input, const st_delimited_info *info) {
    input->cells = info->cells;
    snprintf(input->unit, sizeof input->unit, "%s", info->unit);
}

static int open_text(st_input *input) {
    st_delimited_options *options = &input->options.text;
    if (options->by && !options->encoder && st_key_encoder_open(NULL, &options->encoder) != ST_OK) {
        return st_input_fail(input->options.command, ST_E_MEMORY);
    }
    st_interrupt_wait_begin();
    st_status status = st_delimited_open(NULL, input->options.path, options, &input->text);
    st_interrupt_read_end();
    if (status != ST_OK) {
        input->text = NULL;
        return st_input_fail_text(input, status);
    }
    input->about.struct_size = sizeof input->about;
    status = st_delimited_get_info(input->text, &input->about);
    if (status != ST_OK) {
        return st_input_fail(input->options.command, status);
    }
    if (*input->about.note && !input->options.quiet) {
        st_input_note(input, NULL, input->about.note);
    }
    st_input_take_unit(input, &input->about);
    input->dtype = ST_F64;
    input->again = input->about.can_rewind;
    return st_input_has_files(&input->options) ? st_input_files_check(input) : ST_CLI_OK;
}

static int check_text(const st_input *input) {
    const st_input_options *options = &input->options;
    if (options->dtype) {
        return st_cli_usage(options->command,
                            "--dtype: %s is text, whose numbers are f64; leave --dtype out, or read raw "
                            "binary with --dtype and --cols together",
                            input->name);
    }
    if (options->cols) {
        return st_cli_usage(options->command,
                            "--cols: %s is text, one row of numbers; leave --cols out, or read raw binary "
                            "with --dtype and --cols together",
                            input->name);
    }
    return ST_CLI_OK;
}

static int check_array(const st_input *input, int is_raw) {
    const st_input_options *options = &input->options;
    const char *what = is_raw ? "raw binary" : "a .npy file";
    if (st_input_has_files(options)) {
        return st_cli_usage(options->command, "'%s': one INPUT too many, after '%s', which is %s; only text files can be read as one table",
                            options->paths[1], options->paths[0], what);
    }
    if (options->text_given) {
        return st_cli_usage(options->command, "--%s: applies to text, but %s is %s; leave it out", options->text_given, input->name,
                            what);
    }
    if (is_raw && !options->dtype) {
        return st_cli_usage(options->command,
                            "--dtype: is required for raw binary; add one, such as --dtype f32");
    }
    if (is_raw && !options->cols) {
        return st_cli_usage(options->command, "--cols: is required for raw binary; add --cols N");
    }
    if (!is_raw && options->cols) {
        return st_cli_usage(options->command, "--cols: %s is a .npy file, which has its own shape; leave --cols out",
                            input->name);
    }
    return ST_CLI_OK;
}

/* The pipe has been read, so Ctrl-C interrupts again. A signal that is already pending still counts as a cut. */
static void end_cutting(void) {
    st_interrupt_has_cut_input();
    st_interrupt_allow_cut(0);
}

static int open_found(st_input *input, int seen) {
    const st_input_options *options = &input->options;
    int format = options->format;
    if (seen == ST_SEEN_WAV && options->takes_wav) {
        input->is_wav = 1;
        return options->text_given ? st_cli_usage(options->command, "--%s: applies to text, but %s is a .wav file; leave it out",
                                                  options->text_given, input->name)
                                   : ST_CLI_OK;
    }
    if (format == ST_INPUT_FORMAT_AUTO) {
        /* A pipe may show its first byte alone. No text begins with it; but raw data may. */
        int is_npy = seen == ST_SEEN_NPY || (seen > 0 && !options->cols);
        int is_raw = options->dtype != 0 || options->cols != 0;
        format = is_npy ? ST_INPUT_FORMAT_NPY : is_raw ? ST_INPUT_FORMAT_RAW : ST_INPUT_FORMAT_TEXT;
    }
    if (format == ST_INPUT_FORMAT_TEXT) {
        input->is_text = 1;
        int status = check_text(input);
        if (options->allows_partial && !input->again && !st_input_has_files(options)) {
            input->options.text.is_cut = st_interrupt_has_cut_input;
            st_interrupt_allow_cut(1);
        }
        if (status == ST_CLI_OK && options->again && !input->again) {
            status = st_input_copy_pipe(input);
            end_cutting();
        }
        return status == ST_CLI_OK && !options->defers_text ? open_text(input) : status;
    }
    int is_raw = format == ST_INPUT_FORMAT_RAW;
    if (!is_raw && options->describes_raw) {
        input->options.cols = 0;
        input->options.dtype = options->dtype == ST_BF16 ? ST_BF16 : 0; /* which .npy has no name for */
    }
    int status = check_array(input, is_raw);
    if (status == ST_CLI_OK) {
        status = open_array(input, is_raw, seen == ST_SEEN_NPY);
    }
    if (status == ST_CLI_OK && options->dtype && options->dtype != input->dtype) {
        return st_cli_usage(options->command, "--dtype: %s holds %s, not %s; leave --dtype out", input->name,
                            st_dtype_name(input->dtype), st_dtype_name(options->dtype));
    }
    return status;
}

static void start_progress(st_input *input, int status) {
    if (status != ST_CLI_OK || (input->array == NULL && input->text == NULL)) {
        return;
    }
    int64_t size = st_dtype_size(input->dtype), total = input->about.size;
    if (!input->is_text) {
        total = input->info.elements < 0 || input->info.elements > INT64_MAX / size ? -1 : input->info.elements * size;
    }
    const char *unit = input->is_text && total < 0 ? " numbers" : "B";
    st_progress_start(&input->progress, input->options.quiet, "reading", unit, total);
}

int st_input_open(st_input *input, const st_input_options *options) {
    memset(input, 0, sizeof *input);
    input->options = *options;
    if (st_input_has_files(options)) {
        input->file = st_input_files_first(options);
        input->options.path = options->paths[input->file];
        input->options.text.is_part = 1;
    }
    options = &input->options;
    int is_standard = strcmp(options->path, "-") == 0;
    input->name = is_standard ? "standard input" : options->path;
    int descriptor = is_standard ? STDIN_FILENO : -1;
    if (st_input_begins_with_pipe(options)) { /* which is text, and is opened once */
        input->is_text = 1;
        int status = check_text(input);
        status = status == ST_CLI_OK ? open_text(input) : status;
        start_progress(input, status);
        return status;
    }
    if (!is_standard) {
        st_interrupt_wait_begin(); /* opening a named pipe waits for its writer */
        descriptor = open(options->path, O_RDONLY | O_CLOEXEC);
        st_interrupt_read_end();
        int seen = 0;
        if (descriptor < 0 && errno == ENOENT && st_is_archive_member(options->path, &seen)) {
            int status = open_found(input, seen);
            start_progress(input, status);
            return status;
        }
        if (descriptor < 0) {
            return st_cli_fail(options->command, "%s: cannot open: %s", options->path, strerror(errno));
        }
    }
    struct stat about;
    int known = fstat(descriptor, &about) == 0;
    if (known && S_ISDIR(about.st_mode)) {
        if (!is_standard) {
            close(descriptor);
        }
        return st_cli_fail(options->command, "%s: is a folder; name a file, or - for standard input", input->name);
    }
    int is_file = known && (S_ISREG(about.st_mode) || S_ISBLK(about.st_mode));
    input->again = is_file;
    if (known && S_ISFIFO(about.st_mode) && !is_standard) {
        /*
         * Opened a second time it would wait for a second writer, and closed it would lose the first: it becomes the
         * input.
         */
        if (dup2(descriptor, STDIN_FILENO) < 0) {
            int status = st_cli_fail(options->command, "%s: cannot open: %s", options->path, strerror(errno));
            close(descriptor);
            return status;
        }
        input->options.path = "-";
    }
    int status = open_found(input, st_first_bytes_peek(descriptor));
    if (!is_standard) {
        close(descriptor);
    }
    start_progress(input, status);
    return status;
}

static void close_readers(st_input *input) {
    st_array_close(input->array);
    st_delimited_close(input->text);
    input->array = NULL;
    input->text = NULL;
}

void st_input_close(st_input *input) {
    st_progress_hide(&input->progress);
    close_readers(input);
    st_input_files_end(input);
    st_key_encoder_close(input->options.text.encoder);
    input->options.text.encoder = NULL;
    free(input->totals.rows);
    input->totals.rows = NULL;
}

/* ---- reading --------------------------------------------------------------------------------------------------------
 */

static int fail_reading(st_input *input, st_status status) {
    st_progress_hide(&input->progress);
    if (st_cli_interrupted()) {
        return ST_CLI_INTERRUPTED;
    }
    return st_input_fail_text(input, status);
}

/* Counts what a block of text has, together with the files before. */
static st_status count_text(st_input *input, const st_delimited_block *text) {
    st_delimited_info info = {.struct_size = sizeof info};
    st_status status = st_delimited_get_info(input->text, &info);
    if (status != ST_OK) {
        return status;
    }
    input->records = info.records;
    input->missing = input->before.missing + info.missing;
    input->unread = input->before.unread + info.unread;
    input->beyond = input->before.beyond + info.beyond;
    const st_input_units *before = &input->before.units;
    input->units = (st_input_units){before->bare + info.bare, before->converted + info.converted, before->millis + info.millis,
                                    before->words + info.words, before->lone_m + info.lone_m,
                                    before->other_spans + info.other_spans};
    if (input->before.unread == 0 && info.unread > 0) {
        input->first_unread = info.first_unread;
        input->unread_in = st_input_has_files(&input->options) ? input->options.paths[input->file] : NULL;
    }
    if (input->repeated_headers == 0 && info.repeated_headers > 0 && !input->options.quiet) {
        input->repeated_headers = info.repeated_headers;
        st_progress_hide(&input->progress);
        st_input_note(input, NULL, "lines that repeat the header were skipped");
    }
    st_reading_notes_print(input, &info, text->count == 0);
    int64_t known = input->before.bytes + info.bytes - input->progress.done;
    st_progress_add(&input->progress, input->about.size < 0 ? text->count : known);
    return ST_OK;
}

/* Whether m is the only unit so far, so that nothing shows that it means minutes. */
static int has_guessed_minutes(const st_input *input) {
    return input->units.lone_m > 0 && input->units.other_spans == 0 && input->options.text.cells != ST_CELLS_DURATIONS;
}

void st_input_note_minutes(const st_input *input) {
    if (has_guessed_minutes(input) && !input->options.quiet) {
        st_input_note(input, NULL, "m was read as minutes; use --m-suffix milli or --m-suffix meters if it means one of those");
    }
}

static int fail_m_suffix(st_input *input) {
    st_progress_hide(&input->progress);
    return st_cli_fail(input->options.command,
                       "%s: column %s mixes bare numbers with numbers that end in m; say what m means: --m-suffix minutes, "
                       "--m-suffix milli (250m is 0.25) or --m-suffix meters",
                       input->name, input->about.column);
}

/* The next block of this file, or of the first after it that has one. */
static int next_text(st_input *input, st_input_block *block) {
    st_delimited_block text = {.struct_size = sizeof text};
    for (int is_open = 1; is_open && text.count == 0;) {
        st_interrupt_wait_begin();
        st_status status = st_delimited_next(input->text, &text);
        st_interrupt_read_end();
        if (status == ST_OK) {
            status = count_text(input, &text);
        }
        if (status != ST_OK) {
            return fail_reading(input, status);
        }
        if (has_guessed_minutes(input) && input->units.bare > 0) {
            return fail_m_suffix(input);
        }
        int code = st_possible_totals_watch(input, &text);
        if (code == ST_CLI_OK && text.count == 0) {
            code = st_input_files_next(input, &is_open);
        }
        if (code != ST_CLI_OK || st_cli_interrupted()) {
            return code != ST_CLI_OK ? code : ST_CLI_INTERRUPTED;
        }
    }
    if (text.count == 0) {
        end_cutting();
    }
    block->count = text.count;
    block->elements = text.values;
    block->rests = text.rests;
    block->records = text.records;
    block->groups = text.codes;
    return ST_CLI_OK;
}

int st_input_next(st_input *input, st_input_block *block) {
    memset(block, 0, sizeof *block);
    if (st_cli_interrupted()) {
        return ST_CLI_INTERRUPTED;
    }
    if (input->is_text) {
        return next_text(input, block);
    }
    st_interrupt_wait_begin();
    st_status status = st_array_next(input->array, &block->elements, &block->count);
    st_interrupt_read_end();
    if (status != ST_OK) {
        return fail_reading(input, status);
    }
    if (st_cli_interrupted()) {
        return ST_CLI_INTERRUPTED;
    }
    st_progress_add(&input->progress, block->count * st_dtype_size(input->dtype));
    return ST_CLI_OK;
}

int st_input_read_at(st_input *input, int64_t first, int64_t count, void *elements) {
    st_interrupt_wait_begin();
    st_status status = st_array_read_at(input->array, first, count, elements);
    st_interrupt_wait_end();
    if (status != ST_OK) {
        return fail_reading(input, status);
    }
    if (st_cli_interrupted()) {
        return ST_CLI_INTERRUPTED;
    }
    st_progress_add(&input->progress, count * st_dtype_size(input->dtype));
    return ST_CLI_OK;
}

int st_input_text(st_input *input, int64_t at, int32_t which, const char **text, int64_t *length) {
    st_status status = st_delimited_text(input->text, at, which, text, length);
    return status == ST_OK ? ST_CLI_OK : fail_reading(input, status);
}

int st_input_rewind(st_input *input, const char *what) {
    if (st_input_has_files(&input->options)) {
        int code = st_input_files_rewind(input);
        if (code != ST_CLI_OK) {
            return code;
        }
    } else {
        st_interrupt_wait_begin();
        st_status status = st_delimited_rewind(input->text);
        st_interrupt_read_end();
        if (status != ST_OK) {
            return fail_reading(input, status);
        }
    }
    st_progress_restart(&input->progress, input->options.quiet, what, input->progress.unit, input->about.size);
    return ST_CLI_OK;
}

/* ---- NaN ------------------------------------------------------------------------------------------------------------
 */

static int is_nan(st_dtype dtype, const unsigned char *element) {
    if (dtype == ST_F32) {
        float value;
        memcpy(&value, element, sizeof value);
        return isnan(value) != 0;
    }
    if (dtype == ST_F64) {
        double value;
        memcpy(&value, element, sizeof value);
        return isnan(value) != 0;
    }
    uint16_t bits;
    if (dtype != ST_F16 && dtype != ST_BF16) {
        return 0;
    }
    memcpy(&bits, element, sizeof bits);
    return (bits & 0x7fff) > (dtype == ST_F16 ? 0x7c00 : 0x7f80);
}

int64_t st_input_first_nan(st_dtype dtype, const void *elements, int64_t count, int64_t stride) {
    int64_t step = stride * st_dtype_size(dtype);
    const unsigned char *at = elements;
    for (int64_t i = 0; i < count; i++, at += step) {
        if (is_nan(dtype, at)) {
            return i;
        }
    }
    return -1;
}
