/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * accel_expression.c - translates the expressions of elementwise_list.h to WGSL, by precedence climbing.
 *
 * Operators become calls, because a 64-bit integer is a pair of words, and because float comparisons must test for NaN by bits:
 *
 *     pick((a > b) | is_nan(a), a, K(2) * EXP(b))
 *     pick(either(is_greater(a, b), is_nan(a)), a, times(number(2.0f), op_EXP(b)))
 */
#include <string.h>

#include "base/fail.h"
#include "primitives/gpu/accel_kernel_text.h"
#include "primitives/map_table.h"

#define SOURCE(NAME, N, CLASS, EXPRESSION, ...) {#NAME, #EXPRESSION, #__VA_ARGS__},
static const struct {
    const char *name, *expression, *derivatives;
} sources[ST_MAP_COUNT] = {ST_ELEMENTWISE_LIST(SOURCE)};

/*
 * The binary operators, with the WGSL functions that implement them for numbers and for truth values. is_test marks those that compare.
 * Longer symbols come before their prefixes.
 */
static const struct {
    const char *symbol;
    int precedence, is_test;
    const char *of_numbers, *of_tests;
} operators[] = {{"|", 1, 0, "bits_or", "either"},  {"^", 2, 0, "bits_xor", "differ"},    {"&", 3, 0, "bits_and", "both"},
                 {"==", 4, 1, "is_equal", NULL},    {"!=", 4, 1, "is_unequal", "differ"}, {"<=", 5, 1, "is_at_most", NULL},
                 {">=", 5, 1, "is_at_least", NULL}, {"<", 5, 1, "is_less", NULL},         {">", 5, 1, "is_greater", NULL},
                 {"+", 6, 0, "plus", NULL},         {"-", 6, 0, "minus", NULL},           {"*", 7, 0, "times", NULL},
                 {"/", 7, 0, "over", NULL}};

enum { OPERATORS = sizeof operators / sizeof operators[0] };

/* Whether the kernel calls an operator of elementwise_list.h, and whether its WGSL function has been written yet. */
enum { UNUSED, NEEDED, WRITTEN };

typedef struct parser {
    const char *at;
    st_accel_text *text;
    int is_float;
    const char *problem;           /* the first one, or NULL */
    uint32_t operands;             /* bit i: slot i is read */
    uint8_t entries[ST_MAP_COUNT]; /* UNUSED, NEEDED or WRITTEN, for each operator */
} parser;

/* Records the first problem, and skips the rest of the input so that parsing ends. */
static void reject(parser *p, const char *problem) {
    if (p->problem == NULL) p->problem = problem;
    p->at += strlen(p->at);
}

static int accept(parser *p, const char *symbol) {
    p->at += strspn(p->at, " ");
    if (strncmp(p->at, symbol, strlen(symbol)) != 0) return 0;
    p->at += strlen(symbol);
    return 1;
}

static void expect(parser *p, const char *symbol) {
    if (!accept(p, symbol)) reject(p, "is malformed");
}

/* Inserts a string at an offset of the text. If it does not fit, only the length grows, which the caller detects as an overflow. */
static void insert(st_accel_text *text, size_t offset, const char *string) {
    const size_t length = strlen(string);
    if (text->length + length < text->capacity) {
        memmove(text->bytes + offset + length, text->bytes + offset, text->length - offset + 1);
        memcpy(text->bytes + offset, string, length);
    }
    text->length += length;
}

/* Translates the inside of K(...). Its literals are copied as text, which is exact and does not depend on the locale. */
static void parse_constant(parser *p) {
    st_accel_text_append(p->text, "number(");
    while (*p->at != ')' && *p->at != '\0') {
        size_t length = strspn(p->at, "0123456789.");
        const int is_literal = length > 0;
        /* An exponent: the 'e', a sign or the first digit, and the other digits. */
        if (is_literal && p->at[length] == 'e') length += 2 + strspn(p->at + length + 2, "0123456789");
        const char *suffix = !is_literal || !p->is_float ? "" : length == strspn(p->at, "0123456789") ? ".0f" : "f";
        length += !is_literal; /* any other character is copied unchanged */
        st_accel_text_append(p->text, "%.*s%s", (int)length, p->at, suffix);
        p->at += length;
    }
    expect(p, ")");
    st_accel_text_append(p->text, ")");
}

static int is_named(const char *name, size_t length, const char *candidate) {
    return strlen(candidate) == length && memcmp(name, candidate, length) == 0;
}

/* The parse functions return 1 for a truth value, and 0 for a number. */
static int parse_binary(parser *p, int lowest);

static int parse_call(parser *p, const char *name, size_t length) {
    if (strncmp(name, "host_", strlen("host_")) == 0) reject(p, "runs only on the CPU");

    /* A call of another operator of the list goes to op_NAME, which write_entry defines later. */
    for (int32_t op = 0; op < ST_MAP_COUNT; op++) {
        if (!is_named(name, length, sources[op].name)) continue;
        if (p->entries[op] == UNUSED) p->entries[op] = NEEDED;
        st_accel_text_append(p->text, "op_");
    }

    st_accel_text_append(p->text, "%.*s(", (int)length, name);
    for (parse_binary(p, 0); accept(p, ","); parse_binary(p, 0)) st_accel_text_append(p->text, ", ");
    expect(p, ")");
    st_accel_text_append(p->text, ")");
    return strncmp(name, "is_", strlen("is_")) == 0 || strncmp(name, "has_", strlen("has_")) == 0;
}

static int parse_unary(parser *p) {
    const char *prefix = accept(p, "-") ? "negative(" : accept(p, "~") ? "bits_not(" : accept(p, "!") ? "!(" : NULL;
    if (prefix != NULL) {
        st_accel_text_append(p->text, "%s", prefix);
        const int is_test = parse_unary(p);
        st_accel_text_append(p->text, ")");
        return is_test;
    }

    if (accept(p, "(")) {
        const int is_test = parse_binary(p, 0);
        expect(p, ")");
        return is_test;
    }

    if (accept(p, "K(")) {
        parse_constant(p);
        return 0;
    }

    /* A name is a call if a parenthesis follows. Otherwise it is an operand: a to f, the result y, or its gradient g. */
    const char *name = p->at;
    const size_t length = strspn(name, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_");
    p->at += length;
    if (length > 0 && accept(p, "(")) return parse_call(p, name, length);

    const int slot = length != 1 ? -1 : *name == 'y' ? ST_OPERAND_Y : *name == 'g' ? ST_OPERAND_G : *name - 'a';
    if (slot < 0 || slot >= ST_ACCEL_OPERANDS) {
        reject(p, "is malformed");
        return 0;
    }
    p->operands |= 1u << slot;
    st_accel_text_append(p->text, "%c", 'a' + slot);
    return 0;
}

/* Parses operands that are joined by operators with a precedence of at least `lowest`. */
static int parse_binary(parser *p, int lowest) {
    const size_t start = p->text->length;
    int is_test = parse_unary(p);
    for (;;) {
        const char *before = p->at;
        int i = 0;
        while (i < OPERATORS && !accept(p, operators[i].symbol)) i++;
        if (i == OPERATORS || operators[i].precedence < lowest) {
            p->at = before;
            return is_test;
        }

        /* The left operand has been written already, so the function's name is inserted before it. */
        const char *function = is_test ? operators[i].of_tests : operators[i].of_numbers;
        insert(p->text, start, "(");
        insert(p->text, start, function != NULL ? function : "");
        st_accel_text_append(p->text, ", ");
        if (parse_binary(p, operators[i].precedence + 1) != is_test || function == NULL) reject(p, "mixes numbers and truth values");
        st_accel_text_append(p->text, ")");
        is_test |= operators[i].is_test;
    }
}

/* Skips to item `count` of a comma-separated list. */
static const char *item_of(const char *list, int count) {
    for (int depth = 0; count > 0 && *list != '\0'; list++) {
        depth += (*list == '(') - (*list == ')');
        count -= *list == ',' && depth == 0;
    }
    return list;
}

/* Writes the WGSL function op_NAME for an operator of the list. */
static void write_entry(parser *p, int32_t op) {
    p->entries[op] = WRITTEN;
    st_accel_text_append(p->text, "fn op_%s(", sources[op].name);
    for (int i = 0; i < st_map_entries[op].operands; i++) st_accel_text_append(p->text, "%s%c: T", i > 0 ? ", " : "", 'a' + i);
    st_accel_text_append(p->text, ") -> T { return ");

    p->at = sources[op].expression;
    parse_binary(p, 0);
    st_accel_text_append(p->text, "; }\n");
}

st_status st_accel_expression_text(const st_accel_variant *variant, st_accel_text *text) {
    static const char *const loads[ST_ACCEL_OPERANDS] = {"let a = load0(at.low.x); ",  "let b = load1(at.low.y); ",
                                                         "let c = load2(at.low.z); ",  "let d = load3(at.low.w); ",
                                                         "let e = load4(at.high.x); ", "let f = load5(at.high.y); "};
    parser p = {.text = text, .is_float = variant->type == ST_F32};
    p.at = variant->formula != NULL            ? variant->formula
           : variant->derivative == ST_FORWARD ? sources[variant->op].expression
                                               : item_of(sources[variant->op].derivatives, variant->derivative);

    /* A scan passes its operands as arguments. Other kernels pass positions, from which the function loads them. */
    const int has_arguments = variant->kernel == ST_ACCEL_KERNEL_SCAN;
    st_accel_text_append(text, "fn evaluate(%s) -> T { ", has_arguments ? "a: T, b: T, c: T" : "at: Places");
    const size_t body = text->length;
    st_accel_text_append(text, "return ");
    if (parse_binary(&p, 0) || (*p.at != '\0' && *p.at != ',')) reject(&p, "is malformed");
    st_accel_text_append(text, "; }\n");

    /* Only now is it known which operands the expression reads. Insert their loads at the start of the body. */
    for (int slot = 0; slot < ST_ACCEL_OPERANDS && !has_arguments; slot++) {
        if (!(p.operands >> slot & 1)) continue;
        if (variant->slots[slot].role == ST_ROLE_NONE) reject(&p, "reads an operand that is missing");
        insert(text, body, loads[slot]);
    }

    /* Define the operators that were called. Each may call further ones. */
    for (const uint8_t *needed; (needed = memchr(p.entries, NEEDED, sizeof p.entries)) != NULL;)
        write_entry(&p, (int32_t)(needed - p.entries));

    if (p.problem == NULL) return ST_OK;
    return st_fail(ST_E_UNSUPPORTED, "%s %s", variant->formula != NULL ? variant->formula : st_map_entries[variant->op].name, p.problem);
}
