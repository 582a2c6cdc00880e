/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* values.c - statuses, dtypes, numbers as text, JSON, capabilities and Choices: what needs no context. */
#include <stdio.h>
#include <string.h>

#include "show.h"

static int32_t to_text(void *user, const char *text, uint64_t bytes) {
    strncat(user, text, (size_t)bytes);
    return 0;
}

static void use_json(void) {
    char text[512] = "";
    const float element = 0.1f;
    st_json_writer json;
    st_json_start(&json, to_text, text);
    st_json_begin_object(&json);
    st_json_key(&json, "list");
    st_json_begin_array(&json);
    st_json_string(&json, "a \"word\"");
    st_json_integer(&json, -7);
    st_json_boolean(&json, 1);
    st_json_number(&json, 0.5);
    st_json_element(&json, ST_F32, &element);
    st_json_end_array(&json);
    st_json_member_string(&json, "s", "x");
    st_json_member_integer(&json, "i", 3);
    st_json_member_boolean(&json, "b", 0);
    st_json_member_number(&json, "n", 1e300);
    st_json_end_object(&json);
    MUST(st_json_finish(&json));
    show_text("json", text);
}

/* Hints may become better ones: what is promised of them is their bounds. */
static void use_caps(void) {
    int32_t tile = 0, ctile = 0;
    st_device_caps caps =
        st_caps_with_shared_mem(st_caps_with_max_workgroup(st_caps_with_subgroup(st_caps_wgpu(32, 0, 64), 1), 256), 16384);
    const int64_t numbers[] = {caps.backend, caps.lanes, caps.subgroup, caps.max_workgroup, caps.shared_mem};
    show_int("caps", numbers, 5);
    const int64_t backends[] = {st_caps_cpu().backend, st_caps_cuda(32, 1024).backend, st_caps_hip(64, 1024).backend,
                                st_caps_mps(32, 1024).backend};
    show_int("backends", backends, 4);
    const int32_t workgroup = st_caps_recommended_workgroup(&caps, 100);
    st_caps_recommended_tiles(&caps, 100000, &tile, &ctile);
    const int32_t loop = st_caps_preferred_k_loop(&caps, 100), two = st_caps_prefers_two_stage(&caps, 1, 1000000, 10);
    const int64_t sound[] = {workgroup % 32 == 0 && workgroup <= 256,
                             tile >= 64 && tile <= 65536,
                             ctile >= 64 && ctile <= 65536,
                             st_caps_recommended_sweep_tile(&caps, 100000) == tile,
                             st_caps_recommended_compaction_tile(&caps, 100000) == ctile,
                             loop >= 1 && loop <= 32,
                             two == 0 || two == 1};
    show_int("hints within bounds", sound, 7);
}

void use_values(void) {
    char text[32];
    double number = 0;
    const double third = 1.0 / 3;
    show_text("status", st_status_name(ST_E_CAPACITY));
    show_one("version and features", st_version()[0] != '\0' && strstr(st_features(), "threads: ") != NULL);
    show_text("dtype", st_dtype_name(ST_BF16));
    show_one("bytes", (double)st_dtype_size(ST_F64));
    show_one("from its name", st_dtype_from_name("uint8") == ST_U8);
    show_one("length", st_format_element(ST_F64, &third, text));
    show_text("element", text);
    MUST(st_parse_element("2.5e3", ST_F64, &number));
    show_one("parsed", number);
    REFUSED(st_parse_element("a word", ST_F64, &number));
    show_one("with a message", st_last_message()[0] != '\0');
    use_json();
    use_caps();
    for (int32_t i = 0; i < 13; i++) {
        const st_choice_field *field = st_choice_field_at(i);
        printf("field %s (%s) from %d at %u\n", field->name, field->spelling, (int)field->low, (unsigned)field->offset);
    }
    show_one("13 fields at least", st_choice_field_count() >= 13);
}
