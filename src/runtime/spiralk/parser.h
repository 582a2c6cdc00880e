/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* parser.h - the state of a compilation, shared by statements and expressions. */
#ifndef ST_SPIRALK_PARSER_H
#define ST_SPIRALK_PARSER_H

#include "spiralk/lexer.h"
#include "spiralk/program.h"

/* What a field means in an expression. */
enum {
    ST_SCOPE_HARD,     /* what a statement above has given it */
    ST_SCOPE_CANDIDATE,/* the candidate's */
    ST_SCOPE_REQUEST   /* an error: the value must be known from the request */
};

typedef struct st_parser {
    st_spiralk *program;
    st_lexer lexer;
    st_token token; /* the next one; never a comment, nor a newline within parentheses */
    int32_t line;   /* of the token */
    int32_t parentheses, depth;
    int32_t first;  /* node of the present statement */
    int32_t scope;
    int32_t reads_matmul; /* whether the present statement has read that fact */
    int32_t comments;    /* passed so far */
    int32_t starts_line; /* the token is the first of its line */
    size_t ended;        /* the end of the token before */
    size_t opened[ST_SPIRALK_DEPTH + 1]; /* where the parentheses stand that are open */
    int32_t wanted;      /* the field that a value is read for, whose values may have names; -1: none */
    int32_t keeps;       /* 1: keep may be this value */
    size_t keep_at;      /* where keep last stood; SIZE_MAX: nowhere yet */
    int32_t bare;        /* the field that what was just read is, and nothing more; -1: none */
    size_t bare_at;      /* where it stands */
    int32_t given[ST_LANGUAGE_FIELDS]; /* the node of the value that the latest hard statement gave; -1: none yet */
    st_spiralk_error *error;
} st_parser;

/* Goes to the next token. */
void st_parser_advance(st_parser *parser);

/* Opening and closing parentheses: within them newlines are blanks. ST_E_FORMAT where another token stands there. */
st_status st_parser_open(st_parser *parser);
st_status st_parser_close(st_parser *parser);

/* Refuses the program at a byte of its text. expected may be "", suggestion NULL. Returns ST_E_FORMAT. */
st_status st_parser_refuse(st_parser *parser, size_t at, const char *expected, const char *suggestion, const char *format, ...)
    __attribute__((format(printf, 5, 6)));

/*
 * The same at the present token: "expected ..., found ..."; where that shows that a parenthesis was not closed, at that parenthesis.
 */
st_status st_parser_expected(st_parser *parser, const char *expected);

/* Whether a new statement begins at the present token: within parentheses one of them was not closed. */
int st_parser_begins_statement(const st_parser *parser);

/* Fills line, column, excerpt and caret for a byte of a text. */
void st_parser_place(const char *text, size_t bytes, size_t at, st_spiralk_error *error);

/* Notes what is doubtful at a byte of the text; the program stays as it is. Of many the first are kept. ST_E_MEMORY. */
st_status st_parser_warn(st_parser *parser, size_t at, const char *suggestion, const char *format, ...) __attribute__((format(printf, 4, 5)));

/* Warns of comparisons in a row, which begin and end at these bytes: a < b < c compares 0 or 1 with c. `at`: the second of them. */
st_status st_parser_warn_of_chain(st_parser *parser, size_t start, size_t end, size_t at);

/* Where the condition that was just read is midk or bottomk alone, warns that the kind of the request has another name. */
st_status st_parser_warn_of_truth(st_parser *parser);

/* Compiles an expression into *node: the value of a field (-1: none in particular), whose names may stand in it; keeps 1: keep may, too. */
st_status st_parser_value(st_parser *parser, int32_t field, int32_t keeps, int32_t *node);

/* Adds the node that statements below read where a value may be keep: `before`, which holds then, or -1, which no field has. */
st_status st_parser_kept(st_parser *parser, int32_t value, int32_t before, int32_t *node);

/* Adds a node; operations on numbers alone become their result. */
st_status st_parser_emit(st_parser *parser, int32_t operation, int32_t a, int32_t b, int32_t c, int32_t *node);

static inline int st_is_comparison(const st_token *token) {
    return token->kind == ST_TOKEN_OPERATOR && token->operation >= ST_OP_EQUAL && token->operation <= ST_OP_GREATER_EQUAL;
}

#endif
