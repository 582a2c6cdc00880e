/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* kernel.h - a kernel of kernels/, and how its text is written. The file that launches a kernel defines it. */
#ifndef ST_GPU_PLAN_KERNEL_H
#define ST_GPU_PLAN_KERNEL_H

#include "gpu_plan/gpu_program.h"

/* The bindings of group 0: how many there are, which is the uniform block, and a bit for each that is written. */
typedef struct st_gpu_signature {
    uint32_t count, uniform, written;
} st_gpu_signature;

/* A variant's text under construction. If it does not fit, `length` goes on counting. */
typedef struct st_gpu_text {
    char *bytes;
    size_t capacity, length;
    const st_gpu_variant *variant;
    st_status status;           /* of the first error */
    const char *name, *suffix;  /* for messages and profilers; at first the kernel's name and "" */
    st_gpu_signature signature; /* at first that of gpu_program.h */
} st_gpu_text;

struct st_gpu_kernel {
    const char *name;
    /* The WGSL is what `write` writes, or else only the constant WG, and then `files`. Its parts may use each other in any order. */
    void (*write)(st_gpu_text *text);
    const char *files;
    /* Writes the C++ that follows the translated WGSL, and has the entry point. NULL if the WGSL has that. */
    void (*handwritten)(st_gpu_text *text);
    /* These may be NULL. The self-check tells the forms of a kernel apart, and a trace gets the notes of each launch. */
    uint32_t (*form)(const st_gpu_variant *variant);
    void (*note_paths)(const st_gpu_variant *variant);
};

/* st_gpu_variant.source: what it reads. */
enum {
    ST_GPU_SOURCE_ROWS = 0,   /* a row of the input, or a piece of one */
    ST_GPU_SOURCE_ENTRIES = 1 /* the entries that a row's pieces left in scratch */
};

/* st_gpu_variant.sink: what it leaves. */
enum {
    ST_GPU_SINK_OUTPUTS = 0, /* the row's outputs */
    ST_GPU_SINK_ENTRIES = 1, /* the entries that the row or piece keeps, in scratch */
    ST_GPU_SINK_INDEXED = 2, /* the row's outputs in the order of indices, as they are collected */
    ST_GPU_SINK_ROOM = 3     /* the window's entries in the row's room in scratch, in the order of indices */
};

/* Appends files of kernels/, given by their names without folders, separated by spaces. It expands their directives. */
void st_gpu_put_files(st_gpu_text *text, const char *names);

void st_gpu_put(st_gpu_text *text, const char *string);
void st_gpu_put_constant(st_gpu_text *text, const char *name, uint32_t value);
void st_gpu_put_flag(st_gpu_text *text, const char *name, bool value);

/* For st_gpu_kernel.write: the variant's constants, its keys and its source. The second adds the functions that write outputs. */
void st_gpu_put_selection(st_gpu_text *text);
void st_gpu_put_selection_with_outputs(st_gpu_text *text);

/* Writes a variant's NUL-terminated WGSL to `bytes`, as far as it fits. The result's status is ST_E_CAPACITY if it does not. Pure. */
st_gpu_text st_gpu_write(const st_gpu_variant *variant, char *bytes, size_t capacity);

/* A hash of a variant that is the same in every process. */
uint64_t st_gpu_variant_hash(const st_gpu_variant *variant, uint64_t seed);

/* Ends a text with a NUL, or sets its status. */
void st_gpu_end_text(st_gpu_text *text);

/* The files of kernels/ except those of tensors, followed by one without a name. The build generates this table. */
extern const struct st_gpu_file {
    const char *name, *text;
} st_gpu_files[];

/* The text of a file, or NULL. */
const char *st_gpu_file_text(const char *name);

/* Begins the text that C writes after a file's, for the messages of compilers. */
#define ST_WGSL_GENERATED "// generated.wgsl\n"

#endif
