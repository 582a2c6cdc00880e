/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* caps_option.c - --caps: hardware that need not be here, as text. */
#include "support/caps_option.h"

#include <string.h>

#include "support/options.h"

static int bad_caps(const char *command, const char *text, const char *part) {
    return st_cli_usage(command,
                        "--caps: '%s' in '%s' is not understood; write BACKEND:LANES[,sg],WORKGROUP[,smem=BYTES][,identity=TEXT], as "
                        "wgpu:32,sg,256 or cuda:32,1024,smem=49152, with cpu, wgpu, cuda, hip or mps",
                        part, text);
}

static int read_caps(const char *command, const char *text, st_device_caps *caps, char identity[256]) {
    static const char mark[] = ",identity=";
    char copy[128];
    const char *given = strstr(text, mark);
    const size_t length = given ? (size_t)(given - text) : strlen(text);
    if (length >= sizeof copy) {
        return bad_caps(command, text, text);
    }
    memcpy(copy, text, length);
    copy[length] = '\0';
    if (given) { /* names of devices have commas */
        given += sizeof mark - 1;
        if (strlen(given) >= 256) {
            return st_cli_usage(command, "--caps: the identity is longer than 255 bytes; give one as plan --identity prints it");
        }
        memcpy(identity, given, strlen(given) + 1);
    }
    int64_t lanes = 0, workgroup = 0, shared = -1, subgroup = 0;
    char *rest = NULL;
    const char *head = strtok_r(copy, ",", &rest);
    const char *backend = head ? head : "";
    char *colon = head ? strchr(copy, ':') : NULL;
    if (colon) {
        *colon = 0;
        if (!st_options_number(colon + 1, 1, 4096, &lanes)) {
            return bad_caps(command, text, colon + 1);
        }
    }
    for (const char *part = strtok_r(NULL, ",", &rest); part; part = strtok_r(NULL, ",", &rest)) {
        if (strcmp(part, "sg") == 0) {
            subgroup = 1;
        } else if (strncmp(part, "smem=", 5) == 0) {
            if (!st_options_number(part + 5, 0, INT64_MAX, &shared)) {
                return bad_caps(command, text, part);
            }
        } else if (workgroup || !st_options_number(part, 1, 1 << 20, &workgroup)) {
            return bad_caps(command, text, part);
        }
    }
    int is_cpu = strcmp(backend, "cpu") == 0;
    if (!is_cpu && (!lanes || !workgroup)) {
        return bad_caps(command, text, text);
    }
    if (is_cpu) {
        *caps = st_caps_cpu();
        caps->lanes = lanes ? (int32_t)lanes : caps->lanes;
        *caps = workgroup ? st_caps_with_max_workgroup(*caps, (int32_t)workgroup) : *caps;
    } else if (strcmp(backend, "wgpu") == 0) {
        *caps = st_caps_wgpu((int32_t)lanes, (int32_t)subgroup, (int32_t)workgroup);
    } else if (strcmp(backend, "cuda") == 0) {
        *caps = st_caps_cuda((int32_t)lanes, (int32_t)workgroup);
    } else if (strcmp(backend, "hip") == 0) {
        *caps = st_caps_hip((int32_t)lanes, (int32_t)workgroup);
    } else if (strcmp(backend, "mps") == 0) {
        *caps = st_caps_mps((int32_t)lanes, (int32_t)workgroup);
    } else {
        return bad_caps(command, text, backend);
    }
    if (subgroup) {
        *caps = st_caps_with_subgroup(*caps, 1);
    }
    if (shared >= 0) {
        *caps = st_caps_with_shared_mem(*caps, shared);
    }
    return ST_CLI_OK;
}

int st_caps_option(const char *command, const char *device, const char *caps, st_plan_target *target) {
    *target = (st_plan_target){.place = {.struct_size = sizeof target->place, .device = device}};
    if (!caps) return ST_CLI_OK;
    if (device) return st_cli_usage(command, "--caps: describes a device, and --device selects an actual one; leave one of them out");
    const int status = read_caps(command, caps, &target->caps, target->identity);
    target->place.caps = &target->caps;
    target->place.identity = *target->identity ? target->identity : NULL;
    return status;
}
