/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* kernel_source.c - translates a kernel's WGSL, and appends what is handwritten. */
#include "simt/kernel_source.h"

#include <stdio.h>

#include "gpu/text/translate.h"

static void put_copy(st_gpu_text *text) { st_gpu_put_files(text, "strided_copy.h"); }

st_gpu_variant st_simt_copy_variant(void) {
    static const st_gpu_kernel kernel = {.name = "strided_copy", .handwritten = put_copy};
    return (st_gpu_variant){.kernel = &kernel, .workgroup = 256};
}

st_gpu_text st_simt_source(const st_gpu_text *wgsl, char *bytes, size_t capacity) {
    const st_gpu_variant *variant = wgsl->variant;
    st_gpu_text text = *wgsl;
    text.bytes = bytes;
    text.capacity = capacity;
    text.status = st_gpu_translate(wgsl->bytes, bytes, capacity, &text.length);
    if ((text.status != ST_OK && text.status != ST_E_CAPACITY) || variant->kernel->handwritten == nullptr) return text;

    char head[80]; /* the namespace also holds the translated code */
    snprintf(head, sizeof head, "\nnamespace wgsl {\nconstexpr u32 SHARED_BYTES = %uu;\n", variant->shared_bytes);
    st_gpu_put(&text, head);
    variant->kernel->handwritten(&text);
    st_gpu_put(&text, "}\n");
    st_gpu_end_text(&text);
    return text;
}
