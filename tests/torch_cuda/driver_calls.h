/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* driver_calls.h - how a shim calls the driver that ST_CUDA_LIBRARY names, and defines a function that always succeeds. */
#ifndef ST_TEST_TORCH_CUDA_DRIVER_CALLS_H
#define ST_TEST_TORCH_CUDA_DRIVER_CALLS_H

#include <dlfcn.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include "simt/driver.h"

typedef int (*driver_function)(void);

static inline driver_function find(const char *name) {
    static void *driver;
    if (driver == NULL) driver = dlopen(getenv("ST_CUDA_LIBRARY"), RTLD_NOW);
    if (driver == NULL) abort();
    void *const symbol = dlsym(driver, name);
    driver_function function;
    memcpy(&function, &symbol, sizeof function);
    return function;
}

/* On the two supported processors, integers and pointers travel in the same registers, so that one type serves all functions. */
typedef int (*word_function)(uintptr_t, uintptr_t, uintptr_t, uintptr_t, uintptr_t, uintptr_t);
#define WORDS(a, b, c, d, e, f, ...) (uintptr_t)(a), (uintptr_t)(b), (uintptr_t)(c), (uintptr_t)(d), (uintptr_t)(e), (uintptr_t)(f)
#define CALL(name, ...)                                                                                                                    \
    __extension__({                                                                                                                        \
        static word_function function;                                                                                                     \
        if (function == NULL) function = (word_function)(void (*)(void))find(#name);                                                       \
        function(WORDS(__VA_ARGS__, 0, 0, 0, 0, 0, 0));                                                                                    \
    })

#define SUCCEEDS(name, arguments, body)                                                                                                    \
    int name arguments {                                                                                                                   \
        body;                                                                                                                              \
        return 0;                                                                                                                          \
    }

#endif
