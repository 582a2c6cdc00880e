/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* size_units.h - parses sizes with a unit, such as 4.0K or 12MiB. */
#ifndef ST_DELIMITED_SIZE_UNITS_H
#define ST_DELIMITED_SIZE_UNITS_H

#include <stddef.h>
#include <stdint.h>

/*
 * Parses text[0, length) as a number and a unit, with an optional space between them. Returns 1, or 0 if the text is not a size. *value and
 * *rest are as in st_delimited_block.
 *
 *     K M G T P E, also with i or iB; m g t p    powers of 1024
 *     KB MB GB TB PB EB                          powers of 1000
 *     k, kB                                      1000
 *     B                                          1
 */
int st_units_read(const char *text, size_t length, char decimal, double *value, uint32_t *rest);

/*
 * Splits the integer with magnitude `size` into *value, the largest double that does not exceed it, and the remainder *rest. Returns 0 if
 * the integer is below -2^63.
 */
int st_cell_split(int is_negative, uint64_t size, double *value, uint32_t *rest);

#endif
