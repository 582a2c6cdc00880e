/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* wgsl_texts.c - a struct's fields one by one, and validators as programs. */
#include "wgsl_texts.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

#include "gpu_plan/kernel.h"
#include "workgroup_memory.h"

static size_t wgsl_size(const char *type) {
    return strcmp(type, "vec2<u32>") == 0 ? 8 : strncmp(type, "array<vec4<u32>, ", 17) == 0 ? 16 * strtoul(type + 17, NULL, 10) : 4;
}

void st_assert_twins(const char *text, const st_twin_field *fields, size_t count, size_t size) {
    const char *line = strstr(text, "struct Numbers {\n");
    assert_non_null(line);
    line = strchr(line, '\n') + 1;
    size_t offset = 0;
    for (size_t i = 0; i < count; i++) {
        char name[32], type[32];
        assert_int_equal(sscanf(line, " %31[a-z_]: %31[^\n]", name, type), 2);
        type[strlen(type) - 1] = '\0'; /* the comma */
        assert_string_equal(name, fields[i].name);
        assert_string_equal(type, fields[i].type);
        const size_t align = wgsl_size(type) > 16 ? 16 : wgsl_size(type);
        offset = (offset + align - 1) / align * align;
        assert_int_equal(offset, fields[i].offset);
        offset += wgsl_size(type);
        line = strchr(line, '\n') + 1;
    }
    assert_int_equal(*line, '}');
    assert_int_equal(offset, size);
    assert_int_equal(size % 16, 0);
}

/* Whether a command succeeds. All of them are put together here, of this file's own words. */
static int succeeds(const char *command) { return system(command) == 0; /* NOLINT(cert-env33-c) */ }

int st_has_validator(void) {
    if (succeeds("naga --version > /dev/null 2>&1")) return 1;
    print_message("naga is not on PATH: kernels are compiled where there is a device\n");
    return 0;
}

/* A validator's word on the text, behind lines that it alone wants. */
static void validate(const char *validator, const char *options, const char *before, const char *text, const st_gpu_variant *variant) {
    char path[] = "/tmp/st_kernel_XXXXXX.wgsl", log[sizeof path + 4], command[1024];
    const int file = mkstemps(path, 5);
    const ssize_t head = (ssize_t)strlen(before), length = (ssize_t)strlen(text);
    assert_true(file >= 0 && write(file, before, (size_t)head) == head && write(file, text, (size_t)length) == length && close(file) == 0);
    snprintf(log, sizeof log, "%s.log", path);
    snprintf(command, sizeof command, "%s %s %s > %s 2>&1", validator, path, options, log);
    if (!succeeds(command))
        fail_msg("%s refuses %s (%u bits, source %u, sink %u): see %s", validator, variant->kernel->name, variant->bits, variant->source,
                 variant->sink, log);
    unlink(path);
    unlink(log);
}

/* Tint wants subgroups enabled, which naga refuses, and holds what differs between subgroups for different within one. */
void st_validate_text(const char *text, const st_gpu_variant *variant) {
    static int tint = -1;
    if (tint < 0) {
        tint = succeeds("command -v tint > /dev/null 2>&1");
        if (!tint) print_message("tint is not on PATH: naga alone is asked\n");
    }
    /* naga validates, and then writes what Metal and Direct3D would compile. */
    enum { DIRECT3D_SHARED_BYTES = 32768 };
    const char *kept = st_declared_bytes(text, variant) <= DIRECT3D_SHARED_BYTES ? getenv("ST_TEST_KEEP_HLSL") : NULL;
    char metal[] = "/tmp/st_kernel_XXXXXX.metal", hlsl[512], options[640];
    snprintf(hlsl, sizeof hlsl, "%s/%s_XXXXXX.hlsl", kept != NULL ? kept : "/tmp", variant->kernel->name);
    const int metal_file = mkstemps(metal, 6), hlsl_file = mkstemps(hlsl, 5);
    assert_true(metal_file >= 0 && hlsl_file >= 0);
    snprintf(options, sizeof options, "%s '%s' --metal-version 2.3 --shader-model 60", metal, hlsl);
    validate("naga", options, "", text, variant);
    assert_true(lseek(metal_file, 0, SEEK_END) > 0 && close(metal_file) == 0 && unlink(metal) == 0);
    assert_true(lseek(hlsl_file, 0, SEEK_END) > 0 && close(hlsl_file) == 0 && (kept != NULL || unlink(hlsl) == 0));
    if (tint) validate("tint", "--format=wgsl -o /dev/null", "enable subgroups;\ndiagnostic(off, subgroup_uniformity);\n", text, variant);
}
