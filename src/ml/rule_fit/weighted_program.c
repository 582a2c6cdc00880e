/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* weighted_program.c - locates weights with the lexer, so that comments and layout survive when they are replaced. */
#include "rule_fit/weighted_program.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/fail.h"
#include "base/memory.h"
#include "plan/consensus.h"
#include "rank/kinds.h"
#include "spiralk/lexer.h"
#include "spiralk/softlogic.h"

/* The weight is the third argument of soft(field, value, weight, condition), and the second of penalty_if(condition, weight). */
enum { SOFT_WEIGHT = 2, PENALTY_WEIGHT = 1 };

static int is_word(const st_lexer *lexer, st_token token, const char *word) {
    return token.kind == ST_TOKEN_NAME && token.length == strlen(word) && memcmp(lexer->text + token.start, word, token.length) == 0;
}

static st_token next_token(st_lexer *lexer) {
    st_token token = st_lexer_next(lexer);
    while (token.kind == ST_TOKEN_NEWLINE || token.kind == ST_TOKEN_COMMENT) token = st_lexer_next(lexer);
    return token;
}

/* Moves to the next rule of a valid program, and reads its weight if that is a number with an optional minus sign. */
static void find_weight(st_lexer *lexer, const st_spiralk *compiled, const st_statement *statement, st_weighted_rule *rule) {
    st_token token = next_token(lexer);
    while (token.kind != ST_TOKEN_END && !is_word(lexer, token, rule->is_penalty ? "penalty_if" : "soft")) token = next_token(lexer);
    for (int depth = 0, commas = 0; token.kind != ST_TOKEN_END && commas < (rule->is_penalty ? PENALTY_WEIGHT : SOFT_WEIGHT);) {
        token = next_token(lexer);
        depth += (token.kind == ST_TOKEN_OPEN) - (token.kind == ST_TOKEN_CLOSE);
        commas += depth == 1 && token.kind == ST_TOKEN_COMMA;
    }
    const st_token first = next_token(lexer);
    const int is_negative = first.kind == ST_TOKEN_OPERATOR && first.operation == ST_OP_SUBTRACT;
    const st_token number = is_negative ? next_token(lexer) : first;
    if (number.kind != ST_TOKEN_NUMBER) return;
    const st_token after = next_token(lexer);
    const st_node *node = &compiled->nodes[statement->weight];
    const int is_negated = node->operation != ST_OP_NUMBER;
    if (is_negated) node = &compiled->nodes[node->a];
    if ((after.kind != ST_TOKEN_COMMA && after.kind != ST_TOKEN_CLOSE) || node->operation != ST_OP_NUMBER) return;
    rule->start = first.start;
    rule->length = number.start + number.length - first.start;
    rule->weight = is_negated ? -compiled->numbers[node->a] : compiled->numbers[node->a];
}

/* `blanked` is the text without its learned lines. */
static st_status find_rules(st_weighted_program *program, const char *blanked) {
    if (program->book.count == 0) return ST_OK;
    const st_spiralk *compiled = program->book.texts[0].program;
    st_lexer lexer;
    program->count = compiled->of_kind[ST_STATEMENT_SOFT] + compiled->of_kind[ST_STATEMENT_PENALTY];
    program->rules = st_allocate(program->host, (size_t)program->count * sizeof *program->rules);
    if (program->rules == NULL && program->count > 0) return st_fail(ST_E_MEMORY, "no memory for %d rules", program->count);
    st_lexer_start(&lexer, blanked, program->bytes);
    for (int32_t i = 0, found = 0; i < compiled->statement_count && found < program->count; i++) {
        const st_statement *statement = &compiled->statements[i];
        if (statement->kind == ST_STATEMENT_HARD) continue;
        st_weighted_rule *rule = &program->rules[found++];
        *rule = (st_weighted_rule){.line = statement->line, .is_penalty = statement->kind == ST_STATEMENT_PENALTY, .weight = NAN};
        find_weight(&lexer, compiled, statement, rule);
    }
    return ST_OK;
}

st_status st_weighted_program_open(const st_host *host, const char *text, size_t bytes, st_weighted_program *program) {
    *program = (st_weighted_program){.host = host, .text = text, .bytes = bytes, .scratch = st_allocate(host, ST_SPIRALK_BYTES)};
    if (program->scratch == NULL) return st_fail(ST_E_MEMORY, "no memory for a program");
    if (bytes > ST_SPIRALK_BYTES) return st_fail(ST_E_FORMAT, "a program has at most %d bytes", ST_SPIRALK_BYTES);
    const st_status status = st_weighted_program_compile(program, NULL, &program->book);
    return status == ST_OK ? find_rules(program, program->scratch) : status;
}

void st_weighted_program_close(st_weighted_program *program) {
    st_rule_book_clear(&program->book);
    st_release(program->host, program->rules, (size_t)program->count * sizeof *program->rules);
    st_release(program->host, program->scratch, ST_SPIRALK_BYTES);
}

/* Writes up to three decimals, whatever the locale. Returns the length. */
static size_t weight_text(float weight, char text[32]) {
    const long steps = lroundf(weight * ST_WEIGHT_STEPS);
    int length = snprintf(text, 32, "%s%ld.%03ld", steps < 0 ? "-" : "", labs(steps) / ST_WEIGHT_STEPS, labs(steps) % ST_WEIGHT_STEPS);
    while (text[length - 1] == '0') length--;
    return (size_t)length - (text[length - 1] == '.');
}

static int append(char *out, size_t capacity, size_t *length, const char *text, size_t bytes) {
    if (bytes > capacity - *length) return 0;
    memcpy(out + *length, text, bytes);
    *length += bytes;
    return 1;
}

st_status st_weighted_program_write(const st_weighted_program *program, const float *weights, char *out, size_t capacity, size_t *length) {
    size_t copied = 0;
    int fits = 1;
    *length = 0;
    for (int32_t i = 0; weights != NULL && i < program->count && fits; i++) {
        const st_weighted_rule *rule = &program->rules[i];
        char number[32];
        if (rule->length == 0 || weights[i] == (float)rule->weight) continue;
        fits = append(out, capacity, length, program->text + copied, rule->start - copied) &&
               append(out, capacity, length, number, weight_text(weights[i], number));
        copied = rule->start + rule->length;
    }
    if (fits && append(out, capacity, length, program->text + copied, program->bytes - copied)) return ST_OK;
    return st_fail(ST_E_CAPACITY, "the program with its new weights has more than %zu bytes", capacity);
}

st_status st_weighted_program_compile(const st_weighted_program *program, const float *weights, st_rule_book *book) {
    size_t length = 0;
    *book = (st_rule_book){.soft = 1, .mode = ST_SOFT_SUM};
    st_status status = st_weighted_program_write(program, weights, program->scratch, ST_SPIRALK_BYTES, &length);
    if (status == ST_OK) status = st_rule_book_add_file(program->host, book, "rules", ST_EVERY_KIND, program->scratch, length);
    return status == ST_OK ? st_rule_book_keep_memory(program->host, book, st_consensus_bytes(book)) : status;
}
