/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* warnings.c - warnings about valid but suspicious SpiralK programs. They do not affect evaluation. */
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "base/fail.h"
#include "base/memory.h"
#include "base/struct_size.h"
#include "spiralk/parser.h"

/* Further warnings are dropped. A generated program can have very many, and nobody would read them all. */
enum { MOST_WARNINGS = 16 };

st_status st_parser_warn(st_parser *parser, size_t at, const char *suggestion, const char *format, ...) {
    st_spiralk *program = parser->program;
    void *warnings = program->warnings;
    if (program->warning_count == MOST_WARNINGS) return ST_OK;
    const size_t needed = ((size_t)program->warning_count + 1) * sizeof(st_spiralk_error);
    const st_status status = st_grow(&program->host, &warnings, &program->warning_bytes, needed);
    program->warnings = warnings;
    if (status != ST_OK) return status;
    st_spiralk_error *warning = &program->warnings[program->warning_count++];
    *warning = (st_spiralk_error){.struct_size = sizeof *warning};
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(warning->message, sizeof warning->message, format, arguments);
    va_end(arguments);
    if (suggestion != NULL) snprintf(warning->suggestion, sizeof warning->suggestion, "%s", suggestion);
    st_parser_place(parser->lexer.text, parser->lexer.bytes, at, warning);
    return ST_OK;
}

/* ---- a < b < c ---------------------------------------------------------------------------------------------------- */

/* A fixed-size string builder. On overflow, `length` is set to sizeof text, which marks the string as unusable. */
struct words {
    char text[176];
    size_t length;
};

static void put(struct words *words, const char *text, size_t length) {
    const size_t room = sizeof words->text - 1;
    if (words->length + length > room) {
        words->length = room + 1;
        return;
    }
    memcpy(words->text + words->length, text, length);
    words->length += length;
    words->text[words->length] = '\0';
}

/*
 * Rewrites a chained comparison in the source range [start, end) as a conjunction: "a < b < c" becomes "a < b && b < c". Tokens are
 * separated by one space if the source has whitespace between them.
 */
static void spread_chain(const st_parser *parser, size_t start, size_t end, struct words *words) {
    struct words operand = {.length = 0};
    st_lexer lexer = parser->lexer;
    size_t ended = start;
    int32_t depth = 0, comparisons = 0;
    lexer.at = start;
    while (lexer.at < end) {
        const st_token token = st_lexer_next(&lexer);
        if (token.start >= end || token.kind == ST_TOKEN_END) break;
        if (token.kind == ST_TOKEN_COMMENT || token.kind == ST_TOKEN_NEWLINE) continue;
        const int splits = depth == 0 && st_is_comparison(&token);
        if (splits && comparisons++ > 0) {
            put(words, " && ", 4);
            put(words, operand.text, operand.length);
        }
        if (token.start > ended) {
            put(words, " ", 1);
            if (!splits && operand.length > 0) put(&operand, " ", 1);
        }
        put(words, lexer.text + token.start, token.length);
        if (splits)
            operand.length = 0;
        else
            put(&operand, lexer.text + token.start, token.length);
        depth += (token.kind == ST_TOKEN_OPEN) - (token.kind == ST_TOKEN_CLOSE);
        ended = token.start + token.length;
    }
}

st_status st_parser_warn_of_chain(st_parser *parser, size_t start, size_t end, size_t at) {
    struct words words = {.length = 0};
    spread_chain(parser, start, end, &words);
    return st_parser_warn(parser, at, NULL, "this compares the 0 or 1 of the comparison before it; write %s",
                          words.length < sizeof words.text ? words.text : "a < b && b < c");
}

/* ---- midk for midk_kind ------------------------------------------------------------------------------------------- */

st_status st_parser_warn_of_truth(st_parser *parser) {
    const int is_midk = parser->bare == ST_FIELD_MIDK;
    if (!is_midk && parser->bare != ST_FIELD_BOTTOMK) return ST_OK;
    const char *field = is_midk ? "midk" : "bottomk", *fact = is_midk ? "midk_kind" : "bottomk_kind";
    return st_parser_warn(parser, parser->bare_at, fact, "'%s' is a field, the passes of a plan; the kind of the request is '%s'", field,
                          fact);
}

/* ---- the public form ---------------------------------------------------------------------------------------------- */

int32_t st_spiralk_warning_count(const st_spiralk *program) { return program == NULL ? 0 : program->warning_count; }

st_status st_spiralk_warning_at(const st_spiralk *program, int32_t position, st_spiralk_error *warning) {
    if (program == NULL || warning == NULL) return st_fail(ST_E_ARGUMENT, "%s is NULL", program == NULL ? "program" : "warning");
    const st_status status = ST_CHECK_SIZE(st_spiralk_error, warning, "warning");
    if (status != ST_OK) return status;
    if (position < 0 || position >= program->warning_count)
        return st_fail(ST_E_ARGUMENT, "position is %d; there are %d warnings", position, program->warning_count);
    *warning = program->warnings[position];
    return ST_OK;
}
