/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* lexer.c - tokens of the rule language. */
#include "spiralk/lexer.h"

#include <string.h>

#include "base/utf8.h"
#include "spiralk/names.h"

/* Characters are compared as they are, so that no locale has a say. */
static int is_digit(char c) { return c >= '0' && c <= '9'; }
static int is_letter(char c) { return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || c == '_'; }
static int is_blank(char c) { return c == ' ' || c == '\t' || c == '\v' || c == '\f'; }

int st_line_ends_at(const char *text, size_t bytes, size_t at) {
    return text[at] == '\n' || (text[at] == '\r' && (at + 1 == bytes || text[at + 1] != '\n'));
}

void st_lexer_start(st_lexer *lexer, const char *text, size_t bytes) {
    *lexer = (st_lexer){.text = text, .bytes = bytes, .line = 1};
    lexer->at = st_utf8_marks_length(text, bytes);
}

/* The character `ahead` of the lexer's place; NUL beyond the end, which starts no token. */
static char peek(const st_lexer *lexer, size_t ahead) {
    return ahead < lexer->bytes - lexer->at ? lexer->text[lexer->at + ahead] : '\0';
}

static size_t number_length(const st_lexer *lexer) {
    size_t length = 0;
    while (is_digit(peek(lexer, length))) length++;
    if (peek(lexer, length) == '.') {
        length++;
        while (is_digit(peek(lexer, length))) length++;
    }
    if (peek(lexer, length) == 'e' || peek(lexer, length) == 'E') {
        size_t exponent = length + 1;
        if (peek(lexer, exponent) == '+' || peek(lexer, exponent) == '-') exponent++;
        if (is_digit(peek(lexer, exponent))) {
            length = exponent;
            while (is_digit(peek(lexer, length))) length++;
        }
    }
    return length;
}

static st_token number_token(const st_lexer *lexer, st_token token) {
    token.kind = ST_TOKEN_NUMBER;
    token.length = number_length(lexer);
    size_t length = token.length;
    while (is_letter(peek(lexer, length)) || is_digit(peek(lexer, length)) || peek(lexer, length) == '.') length++;
    if (length > token.length) {
        token.kind = ST_TOKEN_BAD;
        token.length = length;
        token.complaint = "is not a number";
    }
    return token;
}

static st_token string_token(const st_lexer *lexer, st_token token) {
    size_t length = 1;
    while (length < lexer->bytes - lexer->at && peek(lexer, length) != '"' && peek(lexer, length) != '\n' && peek(lexer, length) != '\r') length++;
    token.kind = ST_TOKEN_STRING;
    if (peek(lexer, length) == '"') {
        token.length = length + 1;
        return token;
    }
    token.kind = ST_TOKEN_BAD;
    token.length = 1;
    token.complaint = "opens a string that is not closed on its line";
    return token;
}

/* Operators that are words in other languages. */
static st_token name_token(const st_lexer *lexer, st_token token) {
    static const char *const words[][2] = {
        {"and", "is not an operator; write &&"}, {"or", "is not an operator; write ||"}, {"not", "is not an operator; write !"}};
    token.kind = ST_TOKEN_NAME;
    while (is_letter(peek(lexer, token.length)) || is_digit(peek(lexer, token.length))) token.length++;
    for (size_t i = 0; i < sizeof words / sizeof words[0]; i++) {
        if (strlen(words[i][0]) != token.length || memcmp(lexer->text + token.start, words[i][0], token.length) != 0) continue;
        token.kind = ST_TOKEN_BAD;
        token.complaint = words[i][1];
    }
    return token;
}

static const struct {
    char text[3];
    st_token_kind kind;
    st_operation operation;
} symbols[] = {
    /* Those of two characters come first. */
    {"||", ST_TOKEN_OPERATOR, ST_OP_OR},          {"&&", ST_TOKEN_OPERATOR, ST_OP_AND},
    {"==", ST_TOKEN_OPERATOR, ST_OP_EQUAL},       {"!=", ST_TOKEN_OPERATOR, ST_OP_UNEQUAL},
    {"<=", ST_TOKEN_OPERATOR, ST_OP_LESS_EQUAL},  {">=", ST_TOKEN_OPERATOR, ST_OP_GREATER_EQUAL},
    {"<", ST_TOKEN_OPERATOR, ST_OP_LESS},         {">", ST_TOKEN_OPERATOR, ST_OP_GREATER},
    {"+", ST_TOKEN_OPERATOR, ST_OP_ADD},          {"-", ST_TOKEN_OPERATOR, ST_OP_SUBTRACT},
    {"*", ST_TOKEN_OPERATOR, ST_OP_MULTIPLY},     {"/", ST_TOKEN_OPERATOR, ST_OP_DIVIDE},
    {"%", ST_TOKEN_OPERATOR, ST_OP_REMAINDER},    {"!", ST_TOKEN_NOT, ST_OP_NOT},
    {"(", ST_TOKEN_OPEN, 0},                      {")", ST_TOKEN_CLOSE, 0},
    {",", ST_TOKEN_COMMA, 0},                     {":", ST_TOKEN_COLON, 0},
    {";", ST_TOKEN_SEMICOLON, 0},                 {"\n", ST_TOKEN_NEWLINE, 0},
    {"\r", ST_TOKEN_NEWLINE, 0}, /* st_lexer_next has passed over those that a newline follows */
};

/* Characters that editors, web pages and keyboards put in place of ASCII's. */
static const struct {
    uint32_t code;
    const char *complaint;
} lookalikes[] = {
    {0x00a0, "is a no-break space; write a plain one"}, {0x3000, "is a full-width space; write a plain one"},
    {0x201c, "is not a valid quote; write \""},                {0x201d, "is not a valid quote; write \""},
    {0x2264, "is not an operator; write <="},                          {0x2265, "is not an operator; write >="},
    {0x2260, "is not an operator; write !="},                          {0x2212, "is not an operator; write -"},
    {0x00d7, "is not an operator; write *"},                           {0x00f7, "is not an operator; write /"},
    {0x3001, "is a full-width character; write ,"},                {0x3002, "is a full-width character; write ;"},
};

static const char *complaint_of(const char *here, char next, uint32_t code) {
    for (size_t i = 0; i < sizeof lookalikes / sizeof lookalikes[0]; i++)
        if (code == lookalikes[i].code) return lookalikes[i].complaint;
    switch (*here) {
        case '/': return next == '/' ? "does not begin a comment; write #" : "does not begin a comment; write # on every line";
        case '=': return "is not an operator; write == to compare, and : to set a field";
        case '&': return "is not an operator; write &&";
        case '|': return "is not an operator; write ||";
        case '?': return "is not an operator; write sel(condition, a, b)";
        case '\'': return "does not open a string; write it in double quotes";
        default: return "has no meaning here";
    }
}

/* Comments of other languages, which would be read as a division by nothing. */
static int is_foreign_comment(const st_lexer *lexer) { return peek(lexer, 0) == '/' && (peek(lexer, 1) == '/' || peek(lexer, 1) == '*'); }

static st_token other_token(const st_lexer *lexer, st_token token) {
    const int is_foreign = is_foreign_comment(lexer);
    for (size_t i = 0; i < sizeof symbols / sizeof symbols[0] && !is_foreign; i++) {
        const size_t length = strlen(symbols[i].text);
        if (peek(lexer, 0) != symbols[i].text[0] || (length == 2 && peek(lexer, 1) != symbols[i].text[1])) continue;
        token.kind = symbols[i].kind;
        token.operation = (int32_t)symbols[i].operation;
        token.length = length;
        return token;
    }
    uint32_t code = 0;
    const char *here = lexer->text + lexer->at;
    const int length = st_utf8_next((const unsigned char *)here, lexer->bytes - lexer->at, &code);
    token.kind = ST_TOKEN_BAD;
    token.length = is_foreign ? 2 : (size_t)(length < 0 ? -length : length);
    token.complaint = complaint_of(here, peek(lexer, 1), length < 0 ? 0 : code);
    /* Full-width forms of '!' to '~' stand in their order. */
    if (length > 0 && code >= 0xff01 && code <= 0xff5e) token.plain = (char)('!' + (code - 0xff01));
    return token;
}

/* Blanks, and the carriage return of a line that ends in two characters. */
static void skip_blanks(st_lexer *lexer) {
    while (lexer->at < lexer->bytes && (is_blank(lexer->text[lexer->at]) || (peek(lexer, 0) == '\r' && peek(lexer, 1) == '\n'))) lexer->at++;
}

st_token st_lexer_next(st_lexer *lexer) {
    skip_blanks(lexer);
    st_token token = {.kind = ST_TOKEN_END, .start = lexer->at};
    if (lexer->at == lexer->bytes) return token;
    const char first = peek(lexer, 0);
    if (first == '#') {
        token.kind = ST_TOKEN_COMMENT;
        while (lexer->at + token.length < lexer->bytes && !st_line_ends_at(lexer->text, lexer->bytes, lexer->at + token.length)) token.length++;
    } else if (is_letter(first)) {
        token = name_token(lexer, token);
    } else if (is_digit(first) || (first == '.' && is_digit(peek(lexer, 1)))) {
        token = number_token(lexer, token);
    } else if (first == '"') {
        token = string_token(lexer, token);
    } else {
        token = other_token(lexer, token);
    }
    lexer->at += token.length;
    lexer->line += token.kind == ST_TOKEN_NEWLINE;
    return token;
}
