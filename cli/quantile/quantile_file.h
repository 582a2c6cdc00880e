/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * quantile_file.h - writes quantiles as a .npy file, whose shape and dtype are known only at the end. Functions print errors, and return an
 * exit status or ST_CLI_OK.
 */
#ifndef ST_CLI_QUANTILE_FILE_H
#define ST_CLI_QUANTILE_FILE_H

#include "quantile/quantile_output.h"

int st_quantile_file_row(st_quantile_out *out, const void *values, const uint32_t *rests);
int st_quantile_file_finish(st_quantile_out *out);

#endif
