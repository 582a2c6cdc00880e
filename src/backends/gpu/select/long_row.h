/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* long_row.h - a row on host memory that no buffer of the device holds. */
#ifndef ST_GPU_LONG_ROW_H
#define ST_GPU_LONG_ROW_H

#include "gpu/select/gpu_rows.h"
#include "gpu/device/gpu_run.h"

/*
 * Submits the steps of a program for one row, the first of `rows`: before each, the columns that it reads go up. bindings are those
 * of the program but for the input; pack is ST_GPU_PACK_BYTES of scratch. A program that reads a row twice brings it up twice.
 */
st_status st_gpu_submit_long_row(st_gpu_self *self, const st_gpu_rows *rows, const st_gpu_program *program,
                                 const st_gpu_bindings *bindings, void *pack);

#endif
