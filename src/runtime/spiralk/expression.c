/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* expression.c - expressions to nodes, by descent with a bound on its depth. */
#include <math.h>
#include <string.h>

#include "base/decimal.h"
#include "base/memory.h"
#include "spiralk/operate.h"
#include "spiralk/parser.h"

enum { LOOSEST = 0, TIGHTEST = 4 };

/* ---- nodes ---- */

static st_status add_node(st_parser *parser, const st_node *made, int32_t *node) {
    st_spiralk *program = parser->program;
    void *nodes = program->nodes;
    const st_status status =
        st_grow(&program->host, &nodes, &program->node_bytes, ((size_t)program->node_count + 1) * sizeof(st_node));
    program->nodes = nodes;
    if (status != ST_OK) return status;
    *node = program->node_count++;
    program->nodes[*node] = *made;
    return ST_OK;
}

static st_status add_number(st_parser *parser, double value, int32_t *node) {
    st_spiralk *program = parser->program;
    void *numbers = program->numbers;
    const st_status status =
        st_grow(&program->host, &numbers, &program->number_bytes, ((size_t)program->number_count + 1) * sizeof(double));
    program->numbers = numbers;
    if (status != ST_OK) return status;
    const int32_t position = program->number_count++;
    program->numbers[position] = value;
    return add_node(parser, &(st_node){.operation = ST_OP_NUMBER, .a = position}, node);
}

/*
 * Whether all operands are numbers of the present statement, which then stand at the end of the nodes and of the numbers,
 * the first of them at *first. Numbers of statements above are values of fields, and stay.
 */
static int are_numbers(const st_parser *parser, const st_node *made, int32_t *first) {
    const st_spiralk *program = parser->program;
    const int32_t operands[3] = {made->a, made->b, made->c}, count = st_operands(made->operation);
    for (int32_t i = 0; i < count; i++)
        if (operands[i] < parser->first || program->nodes[operands[i]].operation != ST_OP_NUMBER) return 0;
    *first = operands[0];
    return count > 0;
}

st_status st_parser_emit(st_parser *parser, int32_t operation, int32_t a, int32_t b, int32_t c, int32_t *node) {
    st_spiralk *program = parser->program;
    const st_node made = {operation, a, b, c};
    int32_t first;
    if (!are_numbers(parser, &made, &first)) return add_node(parser, &made, node);
    int64_t work = 0;
    double *numbers = &program->numbers[program->nodes[first].a];
    const int32_t count = st_operands(operation);
    numbers[0] = st_operate(operation, numbers[0], count > 1 ? numbers[1] : 0, count > 2 ? numbers[2] : 0, &work);
    program->number_count -= count - 1;
    program->node_count -= count - 1;
    *node = first;
    return ST_OK;
}

/* ---- numbers ---- */

static const char *const operand_words = "a number, a name, a function or '('";

/* Puts a number in the place of the present token. */
static st_status put_number(st_parser *parser, double value, int32_t *node) {
    st_parser_advance(parser);
    return add_number(parser, value, node);
}

static st_status read_number(st_parser *parser, int32_t *node) {
    double value = 0;
    const st_token token = parser->token;
    /* The lexer takes nothing but numerals; a value beyond the doubles is read as infinity. */
    if (!st_read_double(parser->lexer.text + token.start, token.length, &value) || !isfinite(value))
        return st_parser_refuse(parser, token.start, "a number of at most 1.7976931348623157e308", NULL,
                                "this number is too large; use at most 1.7976931348623157e308");
    return put_number(parser, value, node);
}

/* ---- words that stand for a value ---- */

static const char keep_words[] =
    "'keep' leaves a field undecided: it is the whole value of a hard statement, or a branch of its sel";

static st_status read_keep(st_parser *parser, int32_t *node) {
    if (!parser->keeps) return st_parser_refuse(parser, parser->token.start, operand_words, NULL, "%s", keep_words);
    parser->keep_at = parser->token.start;
    return put_number(parser, NAN, node);
}

st_status st_parser_kept(st_parser *parser, int32_t value, int32_t before, int32_t *node) {
    if (before < 0) {
        const st_status status = add_number(parser, -1, &before);
        if (status != ST_OK) return status;
    }
    return add_node(parser, &(st_node){.operation = ST_OP_KEPT, .a = value, .b = before}, node); /* never folded: `value` is the statement's */
}

/* The field that the present name is compared with, as in warp == mk; -1: none. */
static int32_t compared_field(const st_parser *parser) {
    st_lexer ahead = parser->lexer;
    const st_token comparison = st_lexer_next(&ahead);
    if (!st_is_comparison(&comparison)) return -1;
    const st_token other = st_lexer_next(&ahead);
    return other.kind == ST_TOKEN_NAME ? st_field_of_name(ahead.text + other.start, other.length) : -1;
}

/* The number that a name stands for: a value of the field that is read for or compared with. -1: it is no such name. */
static int32_t named_value(const st_parser *parser) {
    const char *name = parser->lexer.text + parser->token.start;
    const size_t length = parser->token.length;
    for (int32_t field = 0; field < ST_LANGUAGE_FIELDS; field++) {
        const int32_t value = st_names_of(field) == NULL ? -1 : st_value_of_name(field, name, length);
        if (value >= 0 && (field == parser->wanted || field == compared_field(parser))) return value;
    }
    return -1;
}

/* Refuses a name that is none, or a value's in a place where no such value is wanted. */
static st_status refuse_name(st_parser *parser) {
    const st_token token = parser->token;
    const char *name = parser->lexer.text + token.start, *names = parser->wanted < 0 ? NULL : st_names_of(parser->wanted);
    const int shown = token.length < 40 ? (int)token.length : 40;
    st_lexer ahead = parser->lexer;
    const int is_call = st_lexer_next(&ahead).kind == ST_TOKEN_OPEN;
    if (names != NULL && !is_call) {
        const char *near = st_near_value(parser->wanted, name, token.length);
        if (near != NULL)
            return st_parser_refuse(parser, token.start, names, near, "unknown value '%.*s'; did you mean '%s'?", shown, name, near);
    }
    for (int32_t field = 0; field < ST_FIELDS && !is_call; field++)
        if (st_names_of(field) != NULL && st_value_of_name(field, name, token.length) >= 0)
            return st_parser_refuse(parser, token.start, names != NULL ? names : operand_words, NULL,
                                    "'%.*s' is a value of %s, and is valid only where that is set or compared%s%s", shown, name,
                                    st_choice_field_at(field)->name, names != NULL ? "; expected one of " : "", names != NULL ? names : "");
    const char *near = st_near_name(name, token.length, is_call ? ST_NEAR_FUNCTIONS : ST_NEAR_FACTS | ST_NEAR_FIELDS);
    if (near != NULL)
        return st_parser_refuse(parser, token.start, operand_words, near, "unknown name '%.*s'; did you mean '%s'?", shown,
                                name, near);
    return st_parser_refuse(parser, token.start, operand_words, NULL, "unknown name '%.*s'; expected %s%s", shown, name,
                            names != NULL ? "a number, an expression, or one of " : "", names != NULL ? names : operand_words);
}

/* ---- fields, calls ---- */

/* What the kind of a request is called, where a field has nearly that name; "" elsewhere. */
static const char *fact_meant(int32_t field) {
    return field == ST_FIELD_MIDK ? "midk_kind" : field == ST_FIELD_BOTTOMK ? "bottomk_kind" : "";
}

static st_status read_field(st_parser *parser, int32_t field, int32_t *node) {
    const st_token token = parser->token;
    const char *name = parser->lexer.text + token.start, *fact = fact_meant(field);
    const int length = (int)token.length;
    const char *hint = *fact != '\0' ? "; the kind of the request is " : "";
    if (parser->scope == ST_SCOPE_REQUEST)
        return st_parser_refuse(parser, token.start, "a value that is known from the request", *fact != '\0' ? fact : NULL,
                                "field '%.*s' cannot be read here: the value and the weight of a rule are known from "
                                "the request; move it into the condition%s%s",
                                length, name, hint, fact);
    if (parser->scope == ST_SCOPE_CANDIDATE && field == ST_FIELD_ALGO)
        return st_parser_refuse(parser, token.start, "mk or mkd", NULL,
                                "a candidate has no 'algo', which can only be set; read mk or mkd");
    if (parser->scope == ST_SCOPE_HARD && parser->given[field] < 0)
        return st_parser_refuse(parser, token.start, "a field that is set above", *fact != '\0' ? fact : NULL,
                                "field '%.*s' is not set yet; a hard statement reads only fields that are set above it%s%s",
                                length, name, hint, fact);
    st_parser_advance(parser);
    parser->bare = field;
    parser->bare_at = token.start;
    if (parser->scope == ST_SCOPE_HARD) {
        *node = parser->given[field];
        return ST_OK;
    }
    return add_node(parser, &(st_node){.operation = ST_OP_FIELD, .a = field}, node);
}

/* The text in device("..."): kept without its quotes. */
static st_status read_key(st_parser *parser, int32_t *node) {
    st_spiralk *program = parser->program;
    const st_token token = parser->token;
    if (token.kind != ST_TOKEN_STRING) return st_parser_expected(parser, "a string in double quotes");
    const int32_t length = (int32_t)token.length - 2;
    void *keys = program->keys;
    const st_status status =
        st_grow(&program->host, &keys, &program->key_bytes, (size_t)program->key_count + (size_t)length + 1);
    program->keys = keys;
    if (status != ST_OK) return status;
    memcpy(program->keys + program->key_count, parser->lexer.text + token.start + 1, (size_t)length);
    const st_node made = {.operation = ST_OP_DEVICE, .a = program->key_count, .b = length};
    program->key_count += length;
    st_parser_advance(parser);
    return add_node(parser, &made, node);
}

/* Calls, parentheses and signs alone lead deeper: each enters once, and leaves where it succeeds. */
static st_status enter(st_parser *parser) {
    if (parser->depth++ < ST_SPIRALK_DEPTH) return ST_OK;
    return st_parser_refuse(parser, parser->token.start, "", NULL, "parentheses, calls and signs are nested more than %d deep",
                            ST_SPIRALK_DEPTH);
}

/*
 * An operand of a call. What sel chooses from, and what min, max and their like bring into bounds, is a value as the call is; band
 * compares its first operand, `compared` if that is a field, with the others.
 */
static st_status read_argument(st_parser *parser, int32_t function, int32_t position, int32_t *compared, int32_t *node) {
    const int32_t wanted = parser->wanted;
    st_status status;
    switch (function) {
        case ST_OP_SELECT:
            if (position > 0) return st_parser_value(parser, wanted, parser->keeps, node);
            status = st_parser_value(parser, -1, 0, node);
            return status == ST_OK ? st_parser_warn_of_truth(parser) : status;
        case ST_OP_BAND:
            status = st_parser_value(parser, *compared, 0, node);
            if (position == 0) *compared = parser->bare;
            return status;
        case ST_OP_LOG2: return st_parser_value(parser, -1, 0, node);
        default: return st_parser_value(parser, wanted, 0, node);
    }
}

static st_status read_call(st_parser *parser, int32_t function, int32_t *node) {
    int32_t operands[3] = {0, 0, 0}, compared = -1;
    const int32_t count = function == ST_OP_DEVICE ? 1 : st_operands(function);
    const st_token name = parser->token;
    st_status status = enter(parser);
    if (status != ST_OK) return status;
    st_parser_advance(parser);
    if (parser->token.kind != ST_TOKEN_OPEN)
        return st_parser_refuse(parser, name.start, st_function_form(function), NULL, "'%.*s' is a function; write %s",
                                (int)name.length, parser->lexer.text + name.start, st_function_form(function));
    if ((status = st_parser_open(parser)) != ST_OK) return status;
    for (int32_t i = 0; i < count; i++) {
        if (i > 0) {
            if (parser->token.kind == ST_TOKEN_CLOSE)
                return st_parser_refuse(parser, parser->token.start, st_function_form(function), NULL,
                                        "'%.*s' has %d of its %d arguments; write %s", (int)name.length,
                                        parser->lexer.text + name.start, i, count, st_function_form(function));
            if (parser->token.kind != ST_TOKEN_COMMA) return st_parser_expected(parser, "',' or an operator");
            st_parser_advance(parser);
        }
        status = function == ST_OP_DEVICE ? read_key(parser, node) : read_argument(parser, function, i, &compared, &operands[i]);
        if (status != ST_OK) return status;
    }
    if (parser->token.kind == ST_TOKEN_COMMA)
        return st_parser_refuse(parser, parser->token.start, st_function_form(function), NULL,
                                "'%.*s' has too many arguments; write %s", (int)name.length,
                                parser->lexer.text + name.start, st_function_form(function));
    if ((status = st_parser_close(parser)) != ST_OK) return status;
    parser->depth--;
    parser->bare = -1;
    if (function == ST_OP_DEVICE) return ST_OK;
    return st_parser_emit(parser, function, operands[0], operands[1], operands[2], node);
}

static st_status read_name(st_parser *parser, int32_t *node) {
    const st_token token = parser->token;
    const char *name = parser->lexer.text + token.start;
    if (parser->parentheses > 0 && st_parser_begins_statement(parser)) return st_parser_expected(parser, operand_words);
    const int32_t value = named_value(parser);
    if (value >= 0) return put_number(parser, value, node);
    if (token.length == 4 && memcmp(name, "keep", 4) == 0) return read_keep(parser, node);
    const int32_t fact = st_fact_of_name(name, token.length);
    if (fact >= 0) {
        *node = fact;
        parser->reads_matmul |= fact == ST_FACT_MATMUL;
        st_parser_advance(parser);
        return ST_OK;
    }
    const int32_t field = st_field_of_name(name, token.length);
    if (field >= 0) return read_field(parser, field, node);
    const int32_t function = st_function_of_name(name, token.length);
    return function >= 0 ? read_call(parser, function, node) : refuse_name(parser);
}

/* ---- operators ---- */

/* How tightly a binary operator binds; below LOOSEST for what is none. */
static int32_t tightness(const st_token *token) {
    if (token->kind != ST_TOKEN_OPERATOR) return LOOSEST - 1;
    switch (token->operation) {
        case ST_OP_OR: return LOOSEST;
        case ST_OP_AND: return 1;
        case ST_OP_ADD:
        case ST_OP_SUBTRACT: return 3;
        case ST_OP_MULTIPLY:
        case ST_OP_DIVIDE:
        case ST_OP_REMAINDER: return TIGHTEST;
        default: return 2;
    }
}

static st_status read_operand(st_parser *parser, int32_t *node);
static st_status read_binary(st_parser *parser, int32_t least, int32_t *node);

/* What stands behind ! or a minus: no field's value, and no keep. */
static st_status read_signed(st_parser *parser, int is_minus, int32_t *node) {
    int32_t operand;
    const int32_t wanted = parser->wanted, keeps = parser->keeps;
    parser->wanted = -1;
    parser->keeps = 0;
    st_parser_advance(parser);
    st_status status = read_operand(parser, &operand);
    parser->wanted = wanted;
    parser->keeps = keeps;
    if (status == ST_OK && !is_minus) status = st_parser_warn_of_truth(parser);
    parser->bare = -1;
    return status == ST_OK ? st_parser_emit(parser, is_minus ? ST_OP_NEGATE : ST_OP_NOT, operand, 0, 0, node) : status;
}

static st_status read_operand(st_parser *parser, int32_t *node) {
    const st_token token = parser->token;
    const int is_minus = token.kind == ST_TOKEN_OPERATOR && token.operation == ST_OP_SUBTRACT;
    st_status status;
    parser->bare = -1;
    if (token.kind == ST_TOKEN_NUMBER) return read_number(parser, node);
    if (token.kind == ST_TOKEN_NAME) return read_name(parser, node);
    if (token.kind == ST_TOKEN_STRING)
        return st_parser_refuse(parser, token.start, operand_words, NULL, "a string is allowed only in device(\"key\")");
    if (token.kind != ST_TOKEN_OPEN && token.kind != ST_TOKEN_NOT && !is_minus) return st_parser_expected(parser, operand_words);
    if ((status = enter(parser)) != ST_OK) return status;
    if (token.kind == ST_TOKEN_OPEN) {
        if ((status = st_parser_open(parser)) == ST_OK) status = read_binary(parser, LOOSEST, node);
        if (status == ST_OK) status = st_parser_close(parser);
    } else {
        status = read_signed(parser, is_minus, node);
    }
    parser->depth--;
    return status;
}

/* What stands on the right of an operator: a comparison with a field is with a value of that field. */
static st_status read_right(st_parser *parser, const st_token *operator, int32_t binds, int32_t *node) {
    const int32_t wanted = parser->wanted, keeps = parser->keeps;
    parser->wanted = st_is_comparison(operator) ? parser->bare : -1;
    parser->keeps = 0;
    st_parser_advance(parser);
    const st_status status = binds == TIGHTEST ? read_operand(parser, node) : read_binary(parser, binds + 1, node);
    parser->wanted = wanted;
    parser->keeps = keeps;
    return status;
}

/* Comparisons of one sort that follow each other without parentheses: people mean that all hold. */
struct chain {
    size_t start, second; /* of the first operand, and of the second comparison */
    int32_t count, sort;  /* sort: ST_OP_EQUAL, ST_OP_UNEQUAL, or ST_OP_LESS for all that order */
};

static st_status end_chain(st_parser *parser, struct chain *chain) {
    const int is_one = chain->count > 1 && chain->sort >= 0;
    chain->count = 0;
    return is_one ? st_parser_warn_of_chain(parser, chain->start, parser->ended, chain->second) : ST_OK;
}

static void add_to_chain(struct chain *chain, const st_token *comparison) {
    const int32_t sort = comparison->operation > ST_OP_UNEQUAL ? (int32_t)ST_OP_LESS : comparison->operation;
    if (chain->count++ == 0) chain->sort = sort;
    if (chain->count == 2) chain->second = comparison->start;
    if (chain->sort != sort) chain->sort = -1;
}

static st_status read_binary(st_parser *parser, int32_t least, int32_t *node) {
    struct chain chain = {.start = parser->token.start};
    st_status status = read_operand(parser, node);
    for (int32_t binds; status == ST_OK && (binds = tightness(&parser->token)) >= least;) {
        int32_t right;
        const st_token operator = parser->token;
        const int32_t left = *node, joins = binds <= 1; /* && and || */
        if (parser->keep_at != SIZE_MAX && parser->keep_at >= chain.start)
            return st_parser_refuse(parser, parser->keep_at, operand_words, NULL, "%s", keep_words);
        if (st_is_comparison(&operator)) add_to_chain(&chain, &operator);
        if (joins) status = end_chain(parser, &chain);
        if (joins && status == ST_OK) status = st_parser_warn_of_truth(parser);
        if (status == ST_OK) status = read_right(parser, &operator, binds, &right);
        if (joins && status == ST_OK) status = st_parser_warn_of_truth(parser);
        parser->bare = -1;
        if (status == ST_OK) status = st_parser_emit(parser, operator.operation, left, right, 0, node);
    }
    return status == ST_OK ? end_chain(parser, &chain) : status;
}

st_status st_parser_value(st_parser *parser, int32_t field, int32_t keeps, int32_t *node) {
    const int32_t wanted = parser->wanted, kept = parser->keeps;
    parser->wanted = field;
    parser->keeps = keeps;
    const st_status status = read_binary(parser, LOOSEST, node);
    parser->wanted = wanted;
    parser->keeps = kept;
    return status;
}
