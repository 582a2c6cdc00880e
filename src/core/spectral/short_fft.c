/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* short_fft.c - selects the kernel for a short FFT and builds its tables. */
#include "spectral/short_fft.h"

#include "base/fail.h"
#include "base/memory.h"

struct st_short_lines {
    st_host host;
    st_short_kernel kernel;
    st_short_pass pass;
};

/* Those of the widest registers that have such kernels, or of the narrowest. */
static const st_short_kernels *kernels_for(const st_line_kernels *kernels, int widest) {
    const st_short_kernels *found = NULL;
    for (size_t i = 0; i < kernels->count && (found == NULL || !widest); i++) found = kernels->each[i]->short_lines;
    return found;
}

int st_short_lines_serve(const st_line_kernels *kernels, size_t length) {
    return length >= 2 && length <= ST_SHORT_MOST && kernels_for(kernels, 0) != NULL;
}

/* roots: of the whole length, which has `step` numbers for each complex one of the kernel. */
static void fill_tables(const st_exact_roots *roots, size_t step, int is_double, st_short_pass *pass) {
    const size_t length = roots->order / step, first = st_short_first_radix(length), second = length / first;
    void *const table = &pass->table;
    for (size_t j = 0; j < length; j++)
        st_exact_root_write(st_exact_root_at(roots, j * step), pass->inverse, is_double, ST_SHORT_TWIDDLES + j, table);
    for (size_t j = 0; j < first; j++)
        st_exact_root_write(st_exact_root_at(roots, j * second * step), 1, is_double, ST_SHORT_FIRST + j, table);
    for (size_t j = 0; j < second; j++)
        st_exact_root_write(st_exact_root_at(roots, j * first * step), 1, is_double, ST_SHORT_SECOND + j, table);
    for (size_t k = 0; k <= length / 2 && step == 2; k++)
        st_exact_root_write(st_line_mirror_root(st_exact_root_at(roots, k), pass->inverse), 0, is_double, ST_SHORT_MIRROR + k, table);
}

st_status st_short_lines_create(const st_host *host, const st_line_kernels *kernels, const st_line_request *request,
                                st_short_lines **lines) {
    const st_short_kernels *all = kernels_for(kernels, request->several);
    const size_t length = request->length;
    const int is_halved = request->is_real && length % 2 == 0, is_odd = request->is_real && !is_halved;
    st_exact_roots roots;
    st_short_lines *made = *lines = st_allocate_zeroed(host, sizeof *made);
    if (made == NULL) return st_fail(ST_E_MEMORY, "no memory for a transform of %zu numbers", length);
    made->host = *host;
    made->kernel = !is_halved ? all->of_complex[length] : request->inverse ? all->to_reals[length / 2] : all->from_reals[length / 2];
    if (is_odd) made->kernel = st_short_odd_kernel(length, request->inverse, kernels->is_double);
    made->pass.scale = request->scale;
    made->pass.inverse = request->inverse;
    const st_status status = st_exact_roots_create(host, length, &roots);
    if (status != ST_OK) return status;
    fill_tables(&roots, is_halved ? 2 : 1, kernels->is_double || is_odd, &made->pass);
    st_exact_roots_destroy(&roots);
    return ST_OK;
}

void st_short_lines_destroy(st_short_lines *lines) {
    if (lines == NULL) return;
    const st_host host = lines->host;
    st_release(&host, lines, sizeof *lines);
}

void st_short_lines_run(const st_short_lines *lines, size_t count, const void *from, ptrdiff_t from_pitch, void *to, ptrdiff_t to_pitch) {
    lines->kernel(&lines->pass, count, from, from_pitch, to, to_pitch);
}
