/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* reloading.c - loads the library, calls it without a context, and unloads it. Prints the bytes that each round loses. Needs glibc. */
#include <dlfcn.h>
#include <malloc.h>
#include <stdio.h>
#include <string.h>

#include <spiraltorch/spiraltorch.h>

enum { WARM_ROUNDS = 10, ROUNDS = 20 }; /* the first rounds fill malloc's caches */

static long bytes_in_use(void) {
    const struct mallinfo2 info = mallinfo2();
    return (long)(info.uordblks + info.hblkhd);
}

int main(int argc, char **argv) {
    const float x[5] = {4, 1, 3, 9, 5};
    long before = 0;
    for (int i = 0; argc == 2 && i < WARM_ROUNDS + ROUNDS; i++) {
        st_status (*topk)(st_context *, st_dtype, const void *, int64_t, int64_t, int64_t, void *, int64_t *);
        float top = 0;
        if (i == WARM_ROUNDS) before = bytes_in_use();
        void *library = dlopen(argv[1], RTLD_NOW);
        if (library == NULL) return 1;
        const void *address = dlsym(library, "st_topk");
        memcpy(&topk, &address, sizeof topk);
        if (topk(NULL, ST_F32, x, 1, 5, 1, &top, NULL) != ST_OK || top != 9) return 1;
        dlclose(library);
    }
    printf("%ld\n", (bytes_in_use() - before) / ROUNDS);
    return argc != 2;
}
