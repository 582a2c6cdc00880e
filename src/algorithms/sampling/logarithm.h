/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* logarithm.h - a double-precision natural logarithm that is bit-identical on every machine. */
#ifndef ST_SAMPLING_LOGARITHM_H
#define ST_SAMPLING_LOGARITHM_H

/* Returns the natural logarithm of a finite x > 0, with an error of at most 1.5 units in the last place. */
double st_logarithm(double x);

#endif
