/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* default_json_parser.c - implements st_json_parser with Jansson. */
#include "base/default_json_parser.h"

#include <stddef.h>

#include "base/fail.h"
#include "base/struct_size.h"

#ifdef ST_JANSSON

#include <jansson.h>
#include <stdio.h>

static void show(const json_t *json, st_json_value *value) {
    value->self = json;
    value->text = NULL;
    switch (json_typeof(json)) {
        case JSON_OBJECT:
            value->type = ST_JSON_OBJECT;
            value->integer = (int64_t)json_object_size(json);
            break;
        case JSON_ARRAY:
            value->type = ST_JSON_ARRAY;
            value->integer = (int64_t)json_array_size(json);
            break;
        case JSON_STRING:
            value->type = ST_JSON_STRING;
            value->text = json_string_value(json);
            value->bytes = json_string_length(json);
            break;
        case JSON_INTEGER:
            value->type = ST_JSON_INTEGER;
            value->integer = json_integer_value(json);
            break;
        case JSON_REAL:
            value->type = ST_JSON_REAL;
            value->real = json_real_value(json);
            break;
        case JSON_NULL: value->type = ST_JSON_NULL; break;
        default: value->type = ST_JSON_BOOLEAN; value->integer = json_is_true(json);
    }
}

static st_status parse(void *user, const char *text, uint64_t bytes, st_json_value *root, st_json_mistake *mistake) {
    json_error_t error;
    (void)user;
    const json_t *json = json_loadb(text, (size_t)bytes, JSON_REJECT_DUPLICATES, &error);
    if (json != NULL) {
        show(json, root);
        return ST_OK;
    }
    if (json_error_code(&error) == json_error_out_of_memory) return ST_E_MEMORY;
    mistake->line = error.line;
    mistake->column = error.column;
    snprintf(mistake->what, sizeof mistake->what, "%s", error.text);
    return ST_E_FORMAT;
}

/* Casts away const, because some Jansson functions take a non-const pointer even though they only read the value. */
static json_t *json_of(const st_json_value *value) { return (json_t *)(uintptr_t)value->self; }

/*
 * Advances *item to the next child of `whole`. item->place is the cursor: the index of the next element for an array, and a Jansson
 * iterator for an object.
 */
static st_status next(void *user, const st_json_value *whole, st_json_value *item) {
    json_t *json = json_of(whole);
    (void)user;
    if (whole->type == ST_JSON_ARRAY) {
        const uintptr_t position = (uintptr_t)item->place;
        item->place = (void *)(position + 1);
        show(json_array_get(json, position), item);
        return ST_OK;
    }
    item->place = item->place == NULL ? json_object_iter(json) : json_object_iter_next(json, item->place);
    item->key = json_object_iter_key(item->place);
    show(json_object_iter_value(item->place), item);
    return ST_OK;
}

static void release(void *user, st_json_value *root) {
    (void)user;
    json_decref(json_of(root));
}

const st_json_parser *st_own_json_parser(void) {
    static const st_json_parser jansson = {sizeof jansson, NULL, parse, next, release};
    return &jansson;
}

#else

const st_json_parser *st_own_json_parser(void) { return NULL; }

#endif

st_status st_json_parser_read(const st_json_parser *given, st_json_parser *parser) {
    const st_status status = ST_READ_STRUCT(st_json_parser, parser, given, "parser");
    if (status != ST_OK) return status;
    if (parser->parse == NULL || parser->next == NULL || parser->release == NULL)
        return st_fail(ST_E_ARGUMENT, "parser.%s is NULL", parser->parse == NULL ? "parse" : parser->next == NULL ? "next" : "release");
    return ST_OK;
}
