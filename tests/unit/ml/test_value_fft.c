/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* test_value_fft.c - st_value_fft on the CPU: its results and errors. test_gradients.c has its gradients. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "spiraltorch/spiraltorch.h"

/* The rows 0, 2, 4, 6 and 1, 3, 5, 7, as a transposed view. */
static st_value *signals(st_tape *tape) {
    const st_operand zero = {.dtype = ST_I64}, one = {.dtype = ST_I64, .integer = 1};
    st_value *pairs = st_value_reshape(st_tape_arange(tape, ST_F32, 8, &zero, &one), 2, (int64_t[]){4, 2});
    return st_value_permute(pairs, 2, (int32_t[]){1, 0});
}

static st_fft_request request_for_signals(int32_t form) {
    st_fft_request request;
    st_fft_request_init(&request, form, ST_F32, 2, (int64_t[]){2, 4});
    return request;
}

static void assert_floats(const st_value *value, size_t count, const float *expected) {
    const st_tensor *tensor;
    assert_int_equal(st_value_read(value, &tensor), ST_OK);
    const float *found = st_tensor_elements(tensor);
    for (size_t i = 0; i < count; i++) assert_float_equal(found[i], expected[i], 1e-5f);
}

static void test_known_spectra(void **state) {
    (void)state;
    st_tape *tape;
    assert_int_equal(st_tape_create(NULL, NULL, &tape), ST_OK);
    st_fft_request request = request_for_signals(ST_FFT_COMPLEX);
    assert_floats(st_value_fft(signals(tape), &request), 16, (float[]){12, 0, -4, 4, -4, 0, -4, -4, 16, 0, -4, 4, -4, 0, -4, -4});

    request = request_for_signals(ST_FFT_REAL);
    st_value *spectra = st_value_fft(signals(tape), &request);
    assert_floats(spectra, 12, (float[]){12, 0, -4, 4, -4, 0, 16, 0, -4, 4, -4, 0});

    st_fft_request_invert(&request);
    assert_floats(st_value_fft(spectra, &request), 8, (float[]){0, 2, 4, 6, 1, 3, 5, 7});
    st_tape_destroy(tape);
}

static void assert_refused(st_dtype dtype, const st_fft_request *request, const char *words) {
    st_tape *tape;
    assert_int_equal(st_tape_create(NULL, NULL, &tape), ST_OK);
    st_value_fft(st_value_convert(signals(tape), dtype), request);
    assert_int_equal(st_tape_status(tape), ST_E_ARGUMENT);
    if (strstr(st_last_message(), words) == NULL) fail_msg("%s", st_last_message());
    st_tape_destroy(tape);
}

static void test_errors(void **state) {
    (void)state;
    st_fft_request request = request_for_signals(ST_FFT_REAL);
    assert_null(st_value_fft(NULL, &request));
    assert_refused(ST_F32, NULL, "request is NULL");
    assert_refused(ST_C64, &request, "needs real numbers");
    assert_refused(ST_I32, &request, "convert x");

    request.threads = -1;
    assert_refused(ST_F32, &request, "request.threads");

    request = request_for_signals(ST_FFT_FRACTIONAL);
    assert_refused(ST_F32, &request, "request.form");

    request = request_for_signals(ST_FFT_COMPLEX);
    request.axes[0] = 2;
    assert_refused(ST_F32, &request, "no axis 2");

    st_fft_request_init(&request, ST_FFT_COMPLEX, ST_F32, 2, (int64_t[]){2, 8});
    assert_refused(ST_F32, &request, "these extents");
}

int main(void) {
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_known_spectra), cmocka_unit_test(test_errors)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
