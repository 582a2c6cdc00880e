/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* choice_json.h - a Choice as a JSON object. */
#ifndef ST_CLI_SUPPORT_CHOICE_JSON_H
#define ST_CLI_SUPPORT_CHOICE_JSON_H

#include "spiraltorch/choice.h"
#include "spiraltorch/json.h"

/* Writes a member of the open object, with one integer for each field. */
void st_choice_json(st_json_writer *json, const char *key, const st_choice *choice);

#endif
