/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* choice_json.h - the fields of a Choice, singly or as a JSON object. */
#ifndef ST_CLI_SUPPORT_CHOICE_JSON_H
#define ST_CLI_SUPPORT_CHOICE_JSON_H

#include "spiraltorch/choice.h"
#include "spiraltorch/json.h"

int32_t st_cli_choice_value(const st_choice *choice, const st_choice_field *field);

/* Writes a member of the open object, with one integer for each field; or null if `choice` is NULL. */
void st_choice_json(st_json_writer *json, const char *key, const st_choice *choice);

#endif
