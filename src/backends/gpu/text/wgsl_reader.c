/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* wgsl_reader.c - tokenizes WGSL and indexes its declarations. */
#include "gpu/text/wgsl_reader.h"

#include <stdio.h>
#include <string.h>

#include "base/fail.h"
#include "base/fnv.h"
#include "gpu/text/translate.h"

static bool is_word(char c) { return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '_'; }

bool st_wgsl_is_word(st_wgsl_token token) { return is_word(*token.at); }

bool st_wgsl_is(st_wgsl_token token, const char *text) { return strlen(text) == token.length && memcmp(token.at, text, token.length) == 0; }

st_wgsl_token st_wgsl_next(st_wgsl *in) {
    st_wgsl_token token = {in->at, in->at, 0};
    while (*token.at == ' ' || *token.at == '\n' || *token.at == '\t' || *token.at == '\r' || strncmp(token.at, "//", 2) == 0)
        token.at += *token.at == '/' ? strcspn(token.at, "\n") : 1;
    while (is_word(token.at[token.length])) token.length++;
    if (token.length == 0 && *token.at != '\0') token.length = 1;
    in->at = token.at + token.length;
    return token;
}

st_wgsl_token st_wgsl_peek(st_wgsl *in) {
    const char *const here = in->at;
    const st_wgsl_token token = st_wgsl_next(in);
    in->at = here;
    return token;
}

void st_wgsl_refuse(st_wgsl *in, st_wgsl_token token, const char *complaint) {
    if (in->status == ST_OK) {
        st_wgsl_origin origin = st_wgsl_first_origin(in->text);
        st_wgsl_advance(&origin, in->text, token.at);
        in->status = st_fail(ST_E_UNSUPPORTED, "%.*s, line %d: '%.*s' %s", origin.file_length, origin.file, origin.line,
                             (int)(token.length < 64 ? token.length : 64), token.length == 0 ? "" : token.at,
                             token.length == 0 ? "ends the text too early" : complaint);
    }
    in->at += strlen(in->at);
}

void st_wgsl_expect(st_wgsl *in, const char *text) {
    const st_wgsl_token token = st_wgsl_next(in);
    if (!st_wgsl_is(token, text)) st_wgsl_refuse(in, token, "is not the expected character");
}

st_wgsl_token st_wgsl_expect_name(st_wgsl *in) {
    const st_wgsl_token token = st_wgsl_next(in);
    if (!is_word(*token.at) || (*token.at >= '0' && *token.at <= '9')) st_wgsl_refuse(in, token, "is not a name");
    return token;
}

/* ---- declarations --------------------------------------------------------------------------------------------------- */

/* Returns the hash table slot of a name, or the empty slot for inserting it. A slot holds a declaration's index plus 1, or 0 if empty. */
static uint32_t *slot_of(st_wgsl *in, st_wgsl_token name) {
    const uint32_t hash = st_fnv32(name.at, name.length);
    for (uint32_t slot = hash % ST_WGSL_SLOTS;; slot = (slot + 1) % ST_WGSL_SLOTS) {
        if (in->slots[slot] == 0) return &in->slots[slot];
        const st_wgsl_token *other = &in->declarations[in->slots[slot] - 1].name;
        if (other->length == name.length && memcmp(other->at, name.at, name.length) == 0) return &in->slots[slot];
    }
}

st_wgsl_declaration *st_wgsl_declaration_of(st_wgsl *in, st_wgsl_token name) {
    const uint32_t number = *slot_of(in, name);
    return number == 0 ? NULL : &in->declarations[number - 1];
}

bool st_wgsl_is_supplied(st_wgsl *in, st_wgsl_token name) {
    const st_wgsl_declaration *const declaration = st_wgsl_declaration_of(in, name);
    return declaration != NULL && declaration->kind == ST_WGSL_SUPPLIED;
}

/* Registers every word of kernels/simt/wgsl.h as a predefined name. A kernel may redeclare such a name. */
static void find_supplied(st_wgsl *in) {
    in->at = st_gpu_file_text("wgsl.h");
    for (st_wgsl_token token = st_wgsl_next(in); token.length > 0; token = st_wgsl_next(in)) {
        uint32_t *const slot = slot_of(in, token);
        if (*slot != 0 || !is_word(*token.at) || in->count == ST_WGSL_MOST_DECLARATIONS) continue;
        in->declarations[in->count] = (st_wgsl_declaration){.kind = ST_WGSL_SUPPLIED, .name = token};
        *slot = ++in->count;
    }
    in->at = in->text;
}

static void declare(st_wgsl *in, st_wgsl_kind kind, st_wgsl_token name) {
    uint32_t *const slot = slot_of(in, name);
    if (*slot != 0 && !st_wgsl_is_supplied(in, name)) st_wgsl_refuse(in, name, "is declared twice");
    if (in->count == ST_WGSL_MOST_DECLARATIONS) st_wgsl_refuse(in, name, "is one declaration too many");
    if (in->status != ST_OK) return;
    st_wgsl_advance(&in->origin, in->counted, name.at);
    in->counted = name.at;
    in->declarations[in->count] = (st_wgsl_declaration){kind, name, in->origin, ST_WGSL_LATER};
    *slot = ++in->count;
}

/* Skips to the end of a declaration: just past the first `closing` token, ";" or "}", that leaves no brace open. */
static void skip_past(st_wgsl *in, const char *closing) {
    uint32_t depth = 0;
    st_wgsl_token token;
    do {
        token = st_wgsl_next(in);
        if (st_wgsl_is(token, "{")) depth++;
        if (st_wgsl_is(token, "}")) depth--;
    } while (token.length > 0 && (depth > 0 || !st_wgsl_is(token, closing)));
    if (token.length == 0) st_wgsl_refuse(in, token, "");
}

/* Parses the address space that follows `var`, such as `<storage, read>`, and returns the kind of declaration that it implies. */
static st_wgsl_kind address_space(st_wgsl *in) {
    st_wgsl_expect(in, "<");
    const st_wgsl_token space = st_wgsl_next(in);
    st_wgsl_kind kind = ST_WGSL_READ_ONLY;
    if (st_wgsl_is(space, "workgroup"))
        kind = ST_WGSL_SHARED;
    else if (st_wgsl_is(space, "private"))
        kind = ST_WGSL_PRIVATE;
    else if (st_wgsl_is(space, "uniform"))
        kind = ST_WGSL_UNIFORM;
    else if (!st_wgsl_is(space, "storage"))
        st_wgsl_refuse(in, space, "is not a supported address space");
    if (st_wgsl_is(st_wgsl_peek(in), ",")) {
        st_wgsl_next(in);
        kind = st_wgsl_is(st_wgsl_next(in), "read_write") ? ST_WGSL_READ_WRITE : ST_WGSL_READ_ONLY;
    }
    st_wgsl_expect(in, ">");
    return kind;
}

static void read_attribute(st_wgsl *in, uint32_t *bindings) {
    const st_wgsl_token name = st_wgsl_next(in);
    if (st_wgsl_is(name, "compute")) return;
    if (!st_wgsl_is(name, "workgroup_size") && !st_wgsl_is(name, "binding") && !st_wgsl_is(name, "group"))
        st_wgsl_refuse(in, name, "is not a supported attribute");
    st_wgsl_expect(in, "(");
    if (st_wgsl_is(name, "workgroup_size")) in->workgroup_size = in->at;
    if (st_wgsl_is(name, "binding")) {
        char digits[8];
        snprintf(digits, sizeof digits, "%u", (*bindings)++);
        if (!st_wgsl_is(st_wgsl_peek(in), digits)) st_wgsl_refuse(in, st_wgsl_peek(in), "is not the next binding number");
    }
    while (!st_wgsl_is(st_wgsl_peek(in), ")") && st_wgsl_peek(in).length > 0) st_wgsl_next(in);
    st_wgsl_expect(in, ")");
}

void st_wgsl_read(st_wgsl *in, const char *text) {
    *in = (st_wgsl){.text = text, .at = text, .counted = text, .origin = st_wgsl_first_origin(text)};
    find_supplied(in);
    uint32_t bindings = 0;
    for (st_wgsl_token token = st_wgsl_next(in); token.length > 0; token = st_wgsl_next(in)) {
        if (st_wgsl_is(token, "@")) {
            read_attribute(in, &bindings);
        } else if (st_wgsl_is(token, "const") || st_wgsl_is(token, "alias")) {
            declare(in, st_wgsl_is(token, "const") ? ST_WGSL_CONSTANT : ST_WGSL_ALIAS, st_wgsl_expect_name(in));
            skip_past(in, ";");
        } else if (st_wgsl_is(token, "var")) {
            const st_wgsl_kind kind = address_space(in);
            declare(in, kind, st_wgsl_expect_name(in));
            skip_past(in, ";");
        } else if (st_wgsl_is(token, "struct") || st_wgsl_is(token, "fn")) {
            declare(in, st_wgsl_is(token, "fn") ? ST_WGSL_FUNCTION : ST_WGSL_STRUCT, st_wgsl_expect_name(in));
            skip_past(in, "}");
        } else {
            st_wgsl_refuse(in, token, "does not begin a supported declaration");
        }
    }
}
