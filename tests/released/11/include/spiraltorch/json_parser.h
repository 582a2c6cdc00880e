/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * json_parser.h - the interface for an application-supplied JSON parser, for builds without Jansson. The library validates the parsed data
 * in the same way with either parser.
 */
#ifndef SPIRALTORCH_JSON_PARSER_H
#define SPIRALTORCH_JSON_PARSER_H

#include <stdint.h>

#include "export.h"
#include "status.h"

#ifdef __cplusplus
extern "C" {
#endif

enum {
    ST_JSON_NULL = 1,
    ST_JSON_BOOLEAN = 2,
    ST_JSON_INTEGER = 3, /* a number with no fraction or exponent */
    ST_JSON_REAL = 4,
    ST_JSON_STRING = 5,
    ST_JSON_ARRAY = 6,
    ST_JSON_OBJECT = 7
};

/* A parsed value. The parser owns the strings, which must stay valid until release is called. */
typedef struct st_json_value {
    int32_t type;     /* ST_JSON_* */
    int64_t integer;  /* INTEGER: the value; BOOLEAN: 0 or 1; ARRAY, OBJECT: the number of items */
    double real;      /* REAL */
    const char *text; /* STRING: NUL-terminated UTF-8 with no embedded NUL */
    uint64_t bytes;   /* STRING: the length, excluding the NUL */
    const char *key;  /* NUL-terminated UTF-8 key of an object member; otherwise NULL */
    const void *self; /* private to the parser: identifies this value */
    void *place;      /* private to the parser: iterator state between calls of next; initially NULL */
} st_json_value;

/* Describes a parse error. */
typedef struct st_json_mistake {
    int32_t line, column; /* 1-based; 0: unknown */
    char what[160];       /* the NUL-terminated error message, such as: duplicate object key near '"rows"' */
} st_json_mistake;

/*
 * A parser. All callbacks are required, and each receives `user`. They are called one at a time, on the thread that reads the JSON.
 * - parse: parses one array or object according to RFC 8259. The text is not NUL-terminated, and is nested at most 8 levels deep. On
 *   invalid input, it fills *mistake and returns ST_E_FORMAT. It must also reject invalid UTF-8, U+0000 and lone surrogates in strings,
 *   duplicate keys, integers beyond 64 bits, reals that overflow, NaN and infinities.
 * - next: advances *item to the next item of the array or object `whole`, in document order. On entry, *item is the previous item, or is
 *   zeroed. It is called once for each item.
 * - release: frees the result of a successful parse.
 *
 * parse and next return ST_E_MEMORY if they run out of memory.
 */
typedef struct st_json_parser {
    uint32_t struct_size; /* sizeof(st_json_parser) */
    void *user;
    st_status (*parse)(void *user, const char *text, uint64_t bytes, st_json_value *root, st_json_mistake *mistake);
    st_status (*next)(void *user, const st_json_value *whole, st_json_value *item);
    void (*release)(void *user, st_json_value *root);
} st_json_parser;

#ifdef __cplusplus
}
#endif

#endif
