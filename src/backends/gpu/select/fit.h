/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* fit.h - what executions on host memory and on device memory share: the Choice as this device can run it, and its answer. */
#ifndef ST_GPU_FIT_H
#define ST_GPU_FIT_H

#include "gpu/device/gpu_run.h"

/* Bytes rounded up to whole words, as copies and bindings count them. */
static inline uint64_t st_gpu_words(uint64_t bytes) { return (bytes + 3) / 4 * 4; }

/*
 * A plan's Choice, fitted to the opened device: its subgroups may be none, or of another width than the list of devices said. It
 * avoids what runs met before, and `avoided` says which of ST_GPU_FLAG_* that is: a run that comes back with another is
 * worth a second try.
 */
st_choice st_gpu_fit_to(const st_plan *plan, const st_gpu_limits *limits, uint32_t avoided);

/*
 * Composes a program for layout->output_rows rows, or, where they do not fit or take too long, half as many, and so on: the layout
 * says how many it became. packed: the buffers are made for these rows, one after the other, and their sizes in the layout follow. With
 * one row left, or on WebGPU if strided rows would take too many dispatches, ST_E_UNSUPPORTED and the reason; others as st_gpu_compose.
 */
st_status st_gpu_compose_some(const st_rank_request *request, const st_choice *choice, const st_gpu_opened *opened, int packed,
                              st_gpu_layout *layout, st_gpu_program *program);

/* Takes a pool's buffer for ST_GPU_STATE and fills it for a new execution. */
st_status st_gpu_state_take(st_gpu_self *self, st_gpu_buffer **state);

/* The pooled buffers of one submission, by binding number. That of ST_GPU_NUMBERS is for st_gpu_record to fill. */
typedef struct st_gpu_cargo {
    st_gpu_buffer *buffers[ST_GPU_BINDINGS];
    st_gpu_bindings bindings;
} st_gpu_cargo;

/* Takes and binds a buffer for each nonzero size (a multiple of 4), and a new state. Give them back even after a failure. */
st_status st_gpu_cargo_take(st_gpu_self *self, const uint64_t bytes[ST_GPU_BINDINGS], st_gpu_cargo *cargo);
void st_gpu_cargo_give(const st_gpu_self *self, const st_gpu_cargo *cargo);

/* Records copies of the values, the indices and the state, one after the other, into a readback. */
st_status st_gpu_cargo_read_back(const st_gpu_self *self, const st_gpu_cargo *cargo, void *commands, const st_gpu_buffer *readback);

/* What a run fails with whose state has ST_GPU_FLAG_LOOPS although it was avoided. */
st_status st_gpu_cut_loop(void);

/* Records one program and submits it. `what` prefixes an error's message; ticket may be NULL. */
st_status st_gpu_submit_program(const st_gpu_self *self, const st_gpu_program *program, const st_gpu_bindings *bindings, const char *what,
                                st_gpu_ticket *ticket);

#endif
