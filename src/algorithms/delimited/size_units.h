/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* size_units.h - parses sizes with a unit, such as 4.0K or 12MiB. */
#ifndef ST_DELIMITED_SIZE_UNITS_H
#define ST_DELIMITED_SIZE_UNITS_H

#include <stddef.h>
#include <stdint.h>

/* What a size counts. One without a name, such as 4.0K, counts the same as the other sizes of its column. */
typedef enum st_size_base { ST_SIZE_UNNAMED = 0, ST_SIZE_BYTES, ST_SIZE_BITS } st_size_base;

/* The st_cell_rules.measure of a column of sizes that are read in bits. All others are read in bytes. */
enum { ST_MEASURE_BIT = 'b' << 16 | 'i' << 8 | 't' };

/*
 * Parses text[0, length) as a number and a unit, with optional whitespace between them, and converts it to `base`. Returns 1, or 0 if the
 * text is not a size. *value and *rest are as in st_delimited_block.
 *
 *     K M G T P E, also with i, iB, ibit or Bytes; m g t p    powers of 1024
 *     KB MB GB TB PB EB, and Kbit to Ebit                     powers of 1000
 *     k, kB, kbit                                             1000
 *     B, bytes, bits                                          1
 *
 * Bytes and bits may be a rate, which ends in /s, /sec or ps. In a rate, b is a bit too: Mbps, Mb/s.
 */
int st_units_read(const char *text, size_t length, char decimal, st_size_base base, double *value, uint32_t *rest);

/* Returns what the unit at the end of a trimmed text counts. */
st_size_base st_size_base_of(const char *text, size_t length);

/*
 * Splits the integer with magnitude `size` into *value, the largest double that does not exceed it, and the remainder *rest. Returns 0 if
 * the integer is below -2^63.
 */
int st_cell_split(int is_negative, uint64_t size, double *value, uint32_t *rest);

#endif
