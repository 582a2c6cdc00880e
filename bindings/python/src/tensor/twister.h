/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* twister.h - the Mersenne Twister MT19937 (Matsumoto and Nishimura, 1998), with the conversions of PyTorch's CPU generator. */
#ifndef ST_PY_TWISTER_H
#define ST_PY_TWISTER_H

#include <stdint.h>

enum { ST_PY_TWISTER_WORDS = 624 };

/* _tensor/twister.py owns the memory, seeds it and stores it. */
typedef struct st_py_twister {
    uint32_t words[ST_PY_TWISTER_WORDS];
    uint32_t used;      /* at least ST_PY_TWISTER_WORDS if no word is left */
    uint32_t has_spare; /* st_py_twister_normal makes two numbers at a time */
    double spare;
} st_py_twister;

/* A uniform number in [0, 1) from two words, and a standard normal number. */
double st_py_twister_uniform(st_py_twister *g);
double st_py_twister_normal(st_py_twister *g);

/* rejection_sampling.c. The results are NaN for NaN parameters. */
double st_py_twister_gamma(st_py_twister *g, double concentration);
double st_py_twister_poisson(st_py_twister *g, double rate);
double st_py_twister_binomial(st_py_twister *g, double trials, double probability);

#endif
