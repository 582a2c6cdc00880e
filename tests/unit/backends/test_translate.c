/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * test_translate.c - WGSL as C++: each construct, complaints with their lines, and texts that are cut or garbled. That all composed
 * programs translate is test_gpu_program.c's; that the result computes the same is rank_check's, with --backend cuda:0.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "gpu/text/translate.h"

static char text[1 << 16];

/* What stands behind wgsl.h. */
static const char *translated(const char *wgsl) {
    size_t length;
    if (st_gpu_translate(wgsl, text, sizeof text, &length) != ST_OK) fail_msg("%s", st_last_message());
    assert_int_equal(length, strlen(text));
    return text + strlen(st_gpu_file_text("wgsl.h"));
}

static void expect_text(const char *wgsl, const char *expected) {
    const char *const found = translated(wgsl);
    if (strstr(found, expected) == NULL) fail_msg("\"%s\" is not in\n%s", expected, found);
}

static void test_constructs(void **state) {
    (void)state;
    static const char *const pairs[][2] = {
        {"const WORDS = (STEP + 31u) / 32u;\nconst STEP = 64u;",
         "STEP = 64u;\n#line 1 \"generated.wgsl\"\nconstexpr auto WORDS = (STEP + 31u) / 32u;"},
        {"alias Key = vec2<u32>;", "using Key = vec2<u32>;"},
        {"struct Entry {\n    key: Key, // first\n    index: u32,\n}\nalias Key = u32;",
         "struct Entry {\n    Key key;\n    u32 index;\n};"},
        {"var<workgroup> sums: array<atomic<u32>, 4>;", "__shared__ array<atomic<u32>, 4> sums;"},
        {"var<private> lane: u32;", "\nu32 lane{};"},
        {"fn f(a: u32, b: vec2<u32>) -> u32 {\n    return a + b.x;\n}",
         "ST_FN auto f(u32 a, vec2<u32> b) -> u32 {\n    return a + b.x;\n}"},
        {"fn f() {\n}", "ST_FN auto f() -> void {\n}"},
        {"fn f() {\n    let a = 1u; // one\n    var b: u32;\n    var c: u32 = a;\n}",
         "    const auto a = 1u;\n    u32 b{};\n    u32 c = a;\n}"},
        {"fn f() {\n    loop { break; }\n    for (var i = 0u; i < 4u; i++) { }\n}",
         "    for (;;) { break; }\n    for (auto i = 0u; i < 4u; i++) { }"},
        {"fn f(a: vec3<u32>) -> vec2<u32> { return a.xy; }", "return a.xy(); }"},
        {"struct P { a: u32, b: u32, }\nalias Q = P;\nfn f() -> Q { return Q(min(1u, 2u), (3u)); }", "return Q{min(1u, 2u), (3u)}; }"},
        {"@group(0) @binding(0) var<storage, read> input: array<u32>;\n@group(0) @binding(1) var<uniform> numbers: N;\nstruct N { a: u32 "
         "}\n"
         "@compute @workgroup_size(32)\nfn main(@builtin(local_invocation_index) thread: u32) { }",
         "void __launch_bounds__(32) st_main(const u32 *__restrict__ input, const __grid_constant__ N numbers) {\n"
         "    Kernel kernel{input, numbers};\n    kernel.main(local_invocation_index());\n}"},
    };
    for (size_t i = 0; i < sizeof pairs / sizeof pairs[0]; i++) expect_text(pairs[i][0], pairs[i][1]);
}

static void test_complaints_have_lines(void **state) {
    (void)state;
    static const char *const pairs[][2] = {
        {"fn f() {\n    switch (1u) { }\n}", "line 2: 'switch' is not supported"},
        {"fn f() {\n\n    let a = atan2(1u, 2u);\n}", "line 3: 'atan2' is not supported"},
        {"fn f(a: f16) { }", "line 1: 'f16' is not a supported type"},
        {"fn f(a: vec4<u32>) { let b = a.wzyx; }", "'wzyx' is not a swizzle"},
        {"fn f() {\n    if true { }\n}", "line 2: 'if' must be followed by parentheses"},
        {"const A = 1u;\nconst A = 2u;", "line 2: 'A' is declared twice"},
        {"const A = B;\nconst B = A;", "'A' is defined in terms of itself"},
        {"override a = 1u;", "'override' does not begin a supported declaration"},
        {"@group(0) @binding(1) var<storage> input: array<u32>;", "'1' is not the next binding number"},
        {"var<storage> a: u32;", "'u32' is not the expected character"},
        {"fn f() {\n", "ends the text too early"},
        {"fn f() { a); }", "')' closes nothing"},
        {"@vertex fn f() { }", "'vertex'"},
    };
    for (size_t i = 0; i < sizeof pairs / sizeof pairs[0]; i++) {
        size_t length;
        if (st_gpu_translate(pairs[i][0], text, sizeof text, &length) != ST_E_UNSUPPORTED) fail_msg("translated: %s", pairs[i][0]);
        if (strstr(st_last_message(), pairs[i][1]) == NULL) fail_msg("\"%s\" instead of \"%s\"", st_last_message(), pairs[i][1]);
    }
}

static void test_text_that_does_not_fit(void **state) {
    (void)state;
    static const char wgsl[] = "const A = 1u;";
    const size_t needed = strlen(translated(wgsl)) + strlen(st_gpu_file_text("wgsl.h"));
    size_t length = 0;
    char *const exact = malloc(needed + 1);
    assert_int_equal(st_gpu_translate(wgsl, exact, needed, &length), ST_E_CAPACITY);
    assert_int_equal(length, needed);
    assert_int_equal(st_gpu_translate(wgsl, exact, needed + 1, &length), ST_OK);
    free(exact);
}

/* Whatever a text has: a translation or a complaint, within the buffers. */
static void test_garbled_texts(void **state) {
    (void)state;
    static const char wgsl[] =
        "const A = (B + 1u); alias K = vec2<u32>; struct S { k: K, i: u32, } const B = 2u; var<workgroup> w: array<K, A>;\n"
        "fn f(a: S, b: u32) -> K { loop { if (b > 1u) { let c = S(a.k.yx, min(b, 2u)); return c.k; } } } // end\n";
    static const char letters[] = "(){}<>;:,@.=-/ \nau1";
    uint64_t random = 20240607;
    for (int i = 0; i < 5000; i++) {
        char garbled[sizeof wgsl];
        memcpy(garbled, wgsl, sizeof wgsl);
        for (int j = 0; j < 3; j++) {
            random = random * 6364136223846793005u + 1442695040888963407u;
            garbled[(random >> 32) % (sizeof wgsl - 1)] = letters[(random >> 24) % (sizeof letters - (i % 2 == 0))];
        }
        char *const own = strdup(garbled); /* of its own length, for the address sanitizer */
        size_t length;
        const st_status status = st_gpu_translate(own, text, sizeof text, &length);
        assert_true(status == ST_OK || status == ST_E_UNSUPPORTED);
        free(own);
    }
}

int main(void) {
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_constructs), cmocka_unit_test(test_complaints_have_lines),
                                       cmocka_unit_test(test_text_that_does_not_fit), cmocka_unit_test(test_garbled_texts)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
