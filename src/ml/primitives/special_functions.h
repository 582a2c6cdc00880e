/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* special_functions.h - special functions that libm lacks, in double precision. */
#ifndef ST_PRIMITIVES_SPECIAL_FUNCTIONS_H
#define ST_PRIMITIVES_SPECIAL_FUNCTIONS_H

/* The inverse of erf. NaN outside [-1, 1]. */
double st_erfinv(double y);

/* log |gamma(x)|. Unlike libm's lgamma, it writes no global variable, so threads can call it. */
double st_lgamma(double x);

/* The derivative number order + 1 of st_lgamma; order 0 is the digamma function. NaN if order is not an integer from 0 to 170. */
double st_polygamma(double x, double order);

#endif
