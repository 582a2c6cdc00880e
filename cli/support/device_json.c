/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* device_json.c - writes a device as a JSON object. */
#include "support/device_json.h"

void st_device_write_json(st_json_writer *json, const st_device_info *info) {
    st_json_begin_object(json);
    st_json_member_string(json, "id", info->id);
    st_json_member_string(json, "backend", info->backend);
    st_json_member_string(json, "name", info->name);
    st_json_member_string(json, "driver", info->driver);
    st_json_member_boolean(json, "available", info->available);
    st_json_member_boolean(json, "software", info->software);
    st_json_member_string(json, "reason", info->reason);
    st_json_key(json, "caps");
    st_json_begin_object(json);
    st_json_member_integer(json, "lanes", info->caps.lanes);
    st_json_member_boolean(json, "subgroup", info->caps.subgroup);
    st_json_member_integer(json, "max_workgroup", info->caps.max_workgroup);
    st_json_member_integer(json, "shared_mem", info->caps.shared_mem);
    st_json_member_integer(json, "compute_units", info->caps.compute_units);
    st_json_member_integer(json, "architecture", info->caps.architecture);
    st_json_member_integer(json, "l2_cache", info->caps.l2_cache);
    st_json_member_integer(json, "l3_cache", info->caps.l3_cache);
    st_json_end_object(json);
    st_json_end_object(json);
}
