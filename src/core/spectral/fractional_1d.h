/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* fractional_1d.h - fractional-order transforms and derivatives of one contiguous line. */
#ifndef ST_SPECTRAL_FRACTIONAL_1D_H
#define ST_SPECTRAL_FRACTIONAL_1D_H

#include "spectral/fft_1d.h"

typedef struct st_ordered {
    st_host host;
    int is_double;
    size_t length, number_bytes; /* number_bytes: element size; elements are real for derivatives */
    st_line *forward, *back;     /* the plans of the forward and inverse FFTs; NULL if the method needs none */
    void *table;
    size_t table_bytes, workspace_bytes;
    int32_t quarters; /* FRACTIONAL: quarter turns applied first, as `forward` or `back` FFTs */
    int turns;        /* FRACTIONAL: whether a fractional rotation remains */
    int32_t whole;    /* DIFFERINT: a small integer order */
    void (*run)(const struct st_ordered *ordered, const void *from, void *to, void *workspace);
} st_ordered;

enum { ST_DISCRETE_MOST = 4096 };

/* `kernels` must match the line's precision. Free *ordered with st_ordered_destroy, even after a failure. Errors: ST_E_MEMORY. */
st_status st_ordered_fractional(const st_host *host, const st_line_kernels *kernels, size_t length, double order, st_ordered **ordered);
st_status st_ordered_discrete(const st_host *host, const st_line_kernels *kernels, size_t length, double order, st_ordered **ordered);
st_status st_ordered_differint(const st_host *host, st_isa isa, int is_double, size_t length, double order, double step,
                               st_ordered **ordered);
st_status st_ordered_spectral_differint(const st_host *host, st_isa isa, int is_double, size_t length, double order, double step,
                                        st_ordered **ordered);
void st_ordered_destroy(st_ordered *ordered);

/* For the constructors: allocates the struct with a table of table_bytes. Errors: ST_E_MEMORY. */
st_status st_ordered_allocate(const st_host *host, int is_double, size_t length, size_t table_bytes, st_ordered **ordered);
st_status st_ordered_line(st_ordered *ordered, const st_line_kernels *kernels, size_t length, int inverse, double scale, st_line **line);

#endif
