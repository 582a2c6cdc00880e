/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* optimiser.h - the internal state of an optimizer. */
#ifndef ST_AUTOGRAD_OPTIMISER_H
#define ST_AUTOGRAD_OPTIMISER_H

#include "autograd/parameters.h"

/* The optimizer state of one parameter: at most two tensors of its shape. */
typedef struct st_remembered {
    st_value *value;
    st_tensor mean, square; /* mean is also the momentum buffer; elements is NULL until allocated */
    st_value *shared[2];    /* the values that own the elements of mean and square, or NULL if the optimizer does */
    int64_t steps;
    void *user;
    st_status (*step)(void *user, double rate, const st_tensor *weights, const st_tensor *gradient, int64_t count, const int64_t *rows);
} st_remembered;

struct st_optimiser {
    const st_resources *resources;
    const st_model *model; /* its new parameters are added automatically; NULL: a fixed list of values */
    st_optimiser_options options;
    st_remembered *memories; /* in the order of the model's parameters */
    size_t count, bytes;
};

/* ST_E_ARGUMENT names the option. */
st_status st_optimiser_check(const st_optimiser_options *options);

/* Adds the parameters that the model has gained since the last step. ST_E_MEMORY. */
st_status st_optimiser_join(st_optimiser *optimiser);

/* The number of state tensors per parameter for this kind of optimizer: 0, 1 (mean) or 2. */
int32_t st_optimiser_tensors(int32_t kind);

/* The block (device/mirror.h) of the mean (0) or the square (1). NULL if there is none, or it is in a value on the CPU. */
void *st_remembered_block(const st_remembered *memory, int32_t which);

/* Allocates zeroed tensors for an empty state. On ST_E_MEMORY it stays empty. */
st_status st_remembered_open(const st_optimiser *optimiser, st_remembered *memory);
void st_remembered_close(const st_optimiser *optimiser, st_remembered *memory);

#endif
