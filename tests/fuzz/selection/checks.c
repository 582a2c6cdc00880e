/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* checks.c - the choices that all checks share: an instruction set, a dtype and a number of threads. */
#include "checks.h"

enum { INSTRUCTION_SETS = 4 };

static st_context *contexts[INSTRUCTION_SETS];
static const char *const disabled[INSTRUCTION_SETS] = {" ", "avx512", "avx512,avx2", "avx512,avx2,neon"};

void open_contexts(void) {
    for (int i = 0; i < INSTRUCTION_SETS; i++) {
        const st_context_options options = {.struct_size = sizeof options, .threads = MAX_THREADS, .cpu_disable = disabled[i]};
        expect_status(st_context_create(&options, &contexts[i]), ST_OK);
    }
}

void close_contexts(void) {
    for (int i = 0; i < INSTRUCTION_SETS; i++) st_context_destroy(contexts[i]);
}

void run_check(fuzz_case *test, void (*check)(fuzz_case *)) {
    const int64_t isa = choose(test, 0, INSTRUCTION_SETS - 1);
    test->context = contexts[isa];
    test->dtype = (st_dtype)choose(test, ST_F32, ST_U64);
    if (choose_one_in(test, 3)) test->dtype = (st_dtype)choose(test, ST_F32, ST_F64);
    test->threads = (int32_t)choose(test, 0, MAX_THREADS);
    describe("cpu_disable \"%s\", %s, threads %d", disabled[isa], st_dtype_name(test->dtype), test->threads);
    check(test);
}
