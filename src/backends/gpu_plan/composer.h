/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* composer.h - what the files that compose programs share: the request's constants, room in scratch, and adding steps. */
#ifndef ST_GPU_PLAN_COMPOSER_H
#define ST_GPU_PLAN_COMPOSER_H

#include "gpu_plan/kernel.h"
#include "rank/order.h"

typedef struct st_gpu_composer {
    const st_rank_request *request;
    const st_choice *choice;
    const st_gpu_limits *limits;
    const st_gpu_layout *layout;
    st_gpu_program *program;
    const st_gpu_method *method;          /* that is adding steps, or NULL */
    uint64_t binding;                     /* most bytes of a binding */
    uint32_t rows, cols, bits;            /* output rows here; columns of a row; of an element */
    uint32_t range_cols;                  /* columns that one binding of the input holds; cols where the row fits */
    bool has_offsets_64;                  /* as in st_gpu_variant */
    uint32_t windows;                     /* per row, once `rows` counts each of them as a row; else 0 */
    st_gpu_slice input, values, indices; /* what steps that see whole rows are bound to */
    st_gpu_numbers numbers;              /* what all steps are told: one piece a row, kept from the nearer end */
} st_gpu_composer;

/* Sets, from request, Choice, limits and layout, everything but where the outputs are. ST_E_CAPACITY as for st_gpu_compose. */
st_status st_gpu_begin(st_gpu_composer *composer);

/* Sets what holds `rows` rows of the layout's outputs of so many elements. ST_E_CAPACITY: a binding does not. */
st_status st_gpu_set_outputs(st_gpu_composer *composer, uint64_t first_row, uint64_t rows, uint64_t width);

/* Takes room in scratch; *base is its first word. ST_E_CAPACITY where a binding cannot hold it. */
st_status st_gpu_take(st_gpu_composer *composer, uint64_t words, uint32_t *base);

/* Takes the room of all of a program's entries, before any other: sets numbers.plane, in whose first words their bases are. */
st_status st_gpu_take_entries(st_gpu_composer *composer, uint64_t count);

/* Copies an order's constants to where kernels read them. */
void st_gpu_tell_order(const st_order *order, st_gpu_numbers *numbers);

/* Sets in numbers the order of keys, from the row's first rank on or, reversed, from its last, and what is kept of it. */
void st_gpu_set_order(st_gpu_composer *composer, int reversed);

/* The variant of a kernel for this request and the Choice's workgroup; rows to outputs, until that is changed. */
st_gpu_variant st_gpu_variant_of(const st_gpu_composer *composer, const st_gpu_kernel *kernel);

/* The least power of two that is not below value; 2^31 at most. */
uint32_t st_gpu_power_from(uint32_t value);

/* Elements of a step of so many columns for each thread, from 1 to `most`. */
uint32_t st_gpu_unroll(const st_gpu_composer *composer, int32_t step, uint32_t most);
enum { ST_GPU_MOST_UNROLL = 16 };

/* The variant of a kernel that sweeps rows by the Choice's tiles, with up to max_unroll elements for each thread. */
st_gpu_variant st_gpu_sweep_variant(const st_gpu_composer *composer, const st_gpu_kernel *kernel, uint32_t max_unroll);

/* Pieces per row that keep a device of so many compute units busy (0: a large device), and each workgroup's loops short. */
int64_t st_gpu_wanted_pieces(int64_t units, int64_t rows, int64_t cols);

/* The columns of each of so many pieces, of which there are at most `most` and at least 2, of at least `least` columns and of `ch`. */
int64_t st_gpu_piece_cols(int64_t units, int64_t rows, int64_t cols, int32_t ch, int64_t most, int64_t least);

/* 1 where a row is served by several workgroups: the Choice says so, or it is too long for one. Sets such pieces in numbers. */
int st_gpu_cut_row(st_gpu_composer *composer, uint32_t most, uint32_t least, st_gpu_numbers *numbers);

/*
 * Adds a dispatch of rows * pieces groups, bound to what whole rows need. *step, where not NULL, is where to change what is
 * different. ST_E_CAPACITY: too many groups or steps.
 */
st_status st_gpu_add(st_gpu_composer *composer, const st_gpu_variant *variant, const st_gpu_numbers *numbers, st_gpu_step **step);

/* Adds a dispatch of the pieces of every row for each range of columns that one binding holds: one, where the row fits. */
st_status st_gpu_add_ranges(st_gpu_composer *composer, const st_gpu_variant *variant, const st_gpu_numbers *numbers);

/* Adds the dispatch that writes the outputs from scratch or whole rows, and where the row has ranges, those that pick values. */
st_status st_gpu_add_last(st_gpu_composer *composer, const st_gpu_variant *variant, const st_gpu_numbers *numbers);

/*
 * Adds the steps of the method that the table has for these rows in the family `mk`. A method that cannot hold a row passes it on this
 * way, and the Choice keeps its sizes.
 */
st_status st_gpu_compose_as(st_gpu_composer *composer, int32_t mk);

#endif
