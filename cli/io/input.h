/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * input.h - INPUT, whatever it is: an array or text, a file or a pipe, read in blocks and, where it can be, more than
 * once.
 */
#ifndef ST_CLI_INPUT_H
#define ST_CLI_INPUT_H

#include <stddef.h>
#include <stdint.h>

#include "io/possible_totals.h"
#include "spiraltorch/delimited.h"
#include "spiraltorch/spiraltorch.h"
#include "support/options.h"
#include "support/progress.h"

typedef struct st_input_options {
    const char *command; /* for error messages */
    const char *path;    /* "-": standard input */
    const char *const *paths; /* path, and more that are read with it as one table of text; NULL ends them. NULL: there are none */
    int32_t lines;            /* whole records come out, which must be alike in all files */
    int32_t format;      /* a position in st_input_formats */
    st_dtype dtype;      /* --dtype; 0: not given */
    int64_t cols;        /* --cols; 0: not given */
    st_delimited_options text; /* how text is read */
    const char *column_word, *show_word; /* what the command calls --column and --show; NULL: so */
    const char *text_given;    /* an option that speaks of text alone, without its dashes; NULL: none is given */
    int32_t again; /* text from a pipe is copied into a file first, so that it can be read more than once */
    int32_t takes_complex; /* arrays of complex numbers are read, too: see info.is_complex */
    int32_t takes_wav;     /* a .wav file is told by is_wav, and left to the caller */
    int32_t defers_text;   /* text is made ready to be read again and again, but no reader is opened */
    int32_t describes_raw; /* dtype and cols are for raw binary alone: .npy is read as it says of itself */
    int32_t allows_partial;  /* Ctrl-C ends text from a pipe early, and the command goes on with what it has read */
    const char *time_column; /* another column that the command needs; NULL: none */
    const char *array_hint;  /* what the command takes, for an input that is no array; NULL: no hint */
    int32_t refuses_totals;  /* a record that may be a total is an error; see possible_totals.h */
    int32_t selects;         /* it is one only if it is selected, so the command checks input.totals.rows once all is read */
    int32_t ranks_groups;    /* --each */
    int32_t quiet;
} st_input_options;

enum { ST_INPUT_FORMAT_AUTO, ST_INPUT_FORMAT_NPY, ST_INPUT_FORMAT_RAW, ST_INPUT_FORMAT_TEXT };
extern const char *const st_input_formats[]; /* "auto", "npy", "raw", "text", NULL */

/* As st_delimited_info has them. */
typedef struct st_input_units {
    int64_t bare, converted, millis, words, lone_m, other_spans;
} st_input_units;

typedef struct st_input {
    st_input_options options;
    const char *name; /* the path, or "standard input" */
    int32_t is_text, is_wav;
    int32_t again; /* 1: a file, which can be read more than once */
    int64_t records, missing; /* of text so far; and those without a number */
    int64_t unread, first_unread; /* of `missing`, as st_delimited_info has them */
    const char *unread_in;        /* several files: the one that first_unread is a line of */
    int64_t beyond;               /* integers that 64 bits do not hold */
    int64_t repeated_headers;     /* nonzero once a note has reported one */
    int32_t noted_files;          /* files whose notes are all printed */
    size_t noted_bytes;           /* how much of the current file's late_note is printed */
    st_input_units units;
    int32_t cells; /* how text is read, and in which unit: as the first file says that has one */
    char unit[16];
    st_possible_totals totals;
    st_dtype dtype;
    st_array_info info; /* arrays only */
    st_array_reader *array;
    st_delimited *text;
    st_delimited_info about; /* of text, as it stood when it was opened */
    st_progress progress;

    /* Of several files, which input_files.h reads as one. */
    int32_t file; /* the present one's place in options.paths */
    struct {
        int64_t missing, unread, beyond, bytes;
        st_input_units units;
    } before;     /* in the files before it */
    void *kept; /* strings of `about` */
} st_input;

/* Part of the input, in order. */
typedef struct st_input_block {
    int64_t count; /* 0: the end */
    const void *elements;
    const uint32_t *rests;  /* text: what to add to each for the exact number; NULL: all 0 */
    const int64_t *records; /* text: which record each belongs to, from 0 */
    const int32_t *groups;  /* text with --by: the group of each, as a code of options.text.encoder, which the input owns */
} st_input_block;

/*
 * Opens the input; ends with st_input_close whatever the answer. All calls that can fail print the error and return an
 * exit status, or ST_CLI_OK.
 */
int st_input_open(st_input *input, const st_input_options *options);
void st_input_close(st_input *input);

/* The next block; valid until the next call. */
int st_input_next(st_input *input, st_input_block *block);

/* `count` elements from element `first` on; arrays in a file alone. Not mixed with st_input_next. */
int st_input_read_at(st_input *input, int64_t first, int64_t count, void *elements);

/* Text that belongs to number `at` of the present block, as st_delimited_text gives it. */
int st_input_text(st_input *input, int64_t at, int32_t which, const char **text, int64_t *length);

/* Begins text in a file again from the start. what: what the bar on the terminal calls it. */
int st_input_rewind(st_input *input, const char *what);

/* The same as st_input_fail, with columns called as the command's options call them; and a note in the same way. */
int st_input_fail_text(const st_input *input, st_status status);
void st_input_note(const st_input *input, const char *file, const char *note);

/* Prints a note that this line of `file` (NULL: the first file) was read as a header, although it may be a record. */
void st_input_note_header(st_input *input, const char *file, int64_t line);

/* Once all is read: prints a note if m was the only unit, and was read as minutes without an option that says so. */
void st_input_note_minutes(const st_input *input);

/* Returns the base unit of a column of durations as far as it has been read: "s", "ms", "us" or "ns". Returns NULL for any other input. */
const char *st_input_time_unit(const st_input *input);

/* Has all further files read in the unit of this one. */
void st_input_take_unit(st_input *input, const st_delimited_info *info);

/* Copies standard input, which is a pipe, into a file without a name that takes its place. */
int st_input_copy_pipe(const st_input *input);

/* Prints the library's last message and returns the exit status for it: 2 for an argument, else 1. */
int st_input_fail(const char *command, st_status status);

/* The same, but ST_OK prints nothing and gives ST_CLI_OK. */
static inline int st_exit_status(const char *command, st_status status) {
    return status == ST_OK ? ST_CLI_OK : st_input_fail(command, status);
}

/* The position of the first NaN of `count` elements `stride` apart; -1: none. */
int64_t st_input_first_nan(st_dtype dtype, const void *elements, int64_t count, int64_t stride);

#endif
