/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * test_gpu_transforms.c - transforms as CUDA and HIP run them, translated to C++, on a GPU that is this processor: it reports races, what
 * is read before it was written, and accesses outside of memory.
 */
#define _GNU_SOURCE /* setenv */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

#include <cmocka.h>

#include "gpu_transforms.h"

static void check(const st_transform_gpu *gpu, const st_fft_request *request, const st_choice *choice, st_random *random) {
    const double error = st_transform_error(gpu, request, choice, 0, random);
    if (!(error <= 1)) fail_msg("mk %d, form %d: the error is %g", choice->mk, request->form, error);
}

static void check_device(const char *id, const char *library) {
    const st_context_options options = {.struct_size = sizeof options,
                                        .threads = 1,
                                        .heuristics = ST_HEURISTICS_NONE,
                                        .wgpu_library = "none",
                                        .cuda_library = library,
                                        .nvrtc_library = library};
    st_context *context;
    st_transform_gpu gpu;
    st_random random;
    st_random_seed(&random, 1);
    assert_int_equal(st_context_create(&options, &context), ST_OK);
    assert_true(st_transform_gpu_open(context, id, &gpu));
    for (int32_t mk = ST_MK_SHARED; mk <= ST_MK_WARP; mk++) {
        const st_choice choice = {.mk = mk, .wg = 64, .tile_cols = 256, .radix = 4, .segments = 1};
        static const int64_t extents[][2] = {{5, 256}, {3, 4096}, {3, 100}};
        for (int i = 0; i < 3; i++) {
            st_fft_request request;
            st_fft_request_init(&request, i == 2 ? ST_FFT_REAL : ST_FFT_COMPLEX, ST_F32, 2, extents[i]);
            check(&gpu, &request, &choice, &random);
            st_turn_transform(&request);
            check(&gpu, &request, &choice, &random);
        }

        st_fft_request broadcast; /* each line repeats one number */
        st_fft_request_init(&broadcast, ST_FFT_REAL, ST_F32, 2, extents[2]);
        broadcast.input.strides[1] = 0;
        check(&gpu, &broadcast, &choice, &random);
    }
    st_context_destroy(context);
}

static void test_cuda(void **state) {
    (void)state;
    check_device("cuda:0", ST_SIMT_LIBRARY);
}

static void test_hip(void **state) {
    (void)state;
    assert_int_equal(setenv("ST_HIP_LIBRARY", ST_SIMT_LIBRARY, 1), 0);
    check_device("hip:0", "none");
}

int main(void) {
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_cuda), cmocka_unit_test(test_hip)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
