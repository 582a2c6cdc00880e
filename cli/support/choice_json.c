/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* choice_json.c - writes the fields of a Choice by name. */
#include "support/choice_json.h"

#include <string.h>

int32_t st_cli_choice_value(const st_choice *choice, const st_choice_field *field) {
    int32_t value;
    memcpy(&value, (const char *)choice + field->offset, sizeof value);
    return value;
}

void st_choice_json(st_json_writer *json, const char *key, const st_choice *choice) {
    st_json_key(json, key);
    if (choice == NULL) {
        st_json_string(json, NULL);
        return;
    }
    st_json_begin_object(json);
    for (int32_t i = 0; i < st_choice_field_count(); i++) {
        const st_choice_field *field = st_choice_field_at(i);
        st_json_member_integer(json, field->name, st_cli_choice_value(choice, field));
    }
    st_json_end_object(json);
}
