/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * translate.c - translates WGSL to C++, token by token.
 *
 * Whitespace, names and operators that mean the same in both languages are copied, so the C++ resembles its source:
 *
 *     let at = begin + thread;                       const auto at = begin + thread;
 *     var<workgroup> sums: array<u32, 32>;           __shared__ array<u32, 32> sums;
 *     fn key_of(bits: Element) -> Key {              ST_FN auto key_of(Element bits) -> Key {
 *
 * WGSL declarations may appear in any order, but C++ needs constants and types declared before use. Functions become class members, whose
 * order is free. The first pass locates each declaration, and the second emits them grouped by kind.
 */
#include "gpu/text/translate.h"

#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include "base/fail.h"
#include "gpu/text/wgsl_reader.h"

/* The most @builtin parameters that an entry point may have. */
enum { MOST_BUILTINS = 8 };

struct translation {
    st_wgsl *in;
    char *text; /* the C++ output */
    size_t capacity, length;
    st_wgsl_token builtins[MOST_BUILTINS]; /* the names of the entry point's @builtin parameters */
    uint32_t builtins_count;
};

/* ---- writing -------------------------------------------------------------------------------------------------------- */

static void write_bytes(struct translation *t, const char *bytes, size_t count) {
    if (t->length + count < t->capacity) memcpy(t->text + t->length, bytes, count);
    t->length += count;
}

static void write_text(struct translation *t, const char *text) { write_bytes(t, text, strlen(text)); }

/*
 * Writes the whitespace before a token, without comments. A newline followed by a tab marks a repetition of a template, and becomes a
 * space, so that line numbers stay those of the source file.
 */
static void write_whitespace(struct translation *t, st_wgsl_token token) {
    const char *indent = token.blanks;
    for (const char *c = token.blanks; c < token.at; c++) {
        if (*c != '\n') continue;
        write_text(t, c[1] == '\t' ? " " : "\n");
        indent = c + 1;
    }
    write_bytes(t, indent, strspn(indent, " "));
}

static void write_token(struct translation *t, st_wgsl_token token) {
    write_whitespace(t, token);
    write_bytes(t, token.at, token.length);
}

/* Writes a #line directive, so that the compiler's messages name the WGSL file and its line. */
static void write_line_number(struct translation *t, st_wgsl_origin origin) {
    enum { MAX_FILE_NAME = 64, LINE_BYTES = 128 };
    char line[LINE_BYTES];
    const int length = snprintf(line, sizeof line, "\n#line %d \"%.*s\"\n", origin.line,
                                origin.file_length < MAX_FILE_NAME ? origin.file_length : MAX_FILE_NAME, origin.file);
    write_bytes(t, line, (size_t)length);
}

/* ---- expressions and types ------------------------------------------------------------------------------------------ */

/* Follows a chain of aliases, and returns the name of the underlying type. Any other name is returned unchanged. */
static st_wgsl_token resolve(struct translation *t, st_wgsl_token type) {
    const char *const here = t->in->at;
    const st_wgsl_declaration *declaration = st_wgsl_declaration_of(t->in, type);

    /* The bound on the iterations ends a cycle of aliases. */
    for (uint32_t i = 0; i < t->in->count && declaration != NULL && declaration->kind == ST_WGSL_ALIAS; i++) {
        t->in->at = declaration->name.at + declaration->name.length;
        st_wgsl_expect(t->in, "=");
        type = st_wgsl_next(t->in);
        declaration = st_wgsl_declaration_of(t->in, type);
    }

    t->in->at = here;
    return type;
}

static bool is_struct(struct translation *t, st_wgsl_token name) {
    const st_wgsl_declaration *const declaration = st_wgsl_declaration_of(t->in, resolve(t, name));
    return declaration != NULL && declaration->kind == ST_WGSL_STRUCT;
}

/* Whether a name is a WGSL keyword that the translator does not support, because no kernel uses it. */
static bool is_unknown_word(st_wgsl_token name) {
    static const char *const words[] = {"switch", "case", "default", "continuing", "discard", "override", "const_assert", "ptr"};
    for (size_t i = 0; i < sizeof words / sizeof words[0]; i++)
        if (st_wgsl_is(name, words[i])) return true;
    return false;
}

/* Writes a name in an expression, and fails if it calls an undeclared function. A swizzle such as `.xy` becomes the method call `.xy()`. */
static void write_name(struct translation *t, st_wgsl_token name) {
    const bool member = name.at > t->in->text && name.at[-1] == '.';
    const bool called = *t->in->at == '(';
    write_token(t, name);

    if (member && name.length > 1 && strspn(name.at, "xyzw") == name.length) {
        if (!st_wgsl_is_supplied(t->in, name)) st_wgsl_refuse(t->in, name, "is not a swizzle that wgsl.h supports");
        write_text(t, "()");
    } else if (is_unknown_word(name) || (called && !member && st_wgsl_declaration_of(t->in, name) == NULL)) {
        st_wgsl_refuse(t->in, name, "is not supported");
    }
}

/*
 * A stack of the open parentheses, with one bit for each. The innermost is the lowest bit, and a leading 1 marks the bottom of the stack. A
 * set bit means that the parenthesis was written as a brace: the WGSL constructor `Pair(a, b)` becomes `Pair{a, b}`.
 */
typedef uint64_t paren_stack;
enum { NONE_OPEN = 1, TOP_BIT = 63 /* once the leading 1 is here, the stack is full */ };

static void write_opening(struct translation *t, paren_stack *open, bool brace) {
    const st_wgsl_token token = st_wgsl_next(t->in);
    write_whitespace(t, token);
    write_text(t, brace ? "{" : "(");

    if (*open >> TOP_BIT) st_wgsl_refuse(t->in, token, "is one open parenthesis too many");
    *open = *open << 1 | brace;
}

/* Translates the next piece of an expression: one token, or a name together with the opening parenthesis that follows it. */
static void write_expression(struct translation *t, paren_stack *open) {
    const st_wgsl_token token = st_wgsl_peek(t->in);
    if (st_wgsl_is(token, "(")) {
        write_opening(t, open, false);
        return;
    }

    st_wgsl_next(t->in);
    if (st_wgsl_is_word(token)) {
        write_name(t, token);
        if (*t->in->at == '(') write_opening(t, open, is_struct(t, token));
    } else if (st_wgsl_is(token, ")")) {
        if (*open == NONE_OPEN) st_wgsl_refuse(t->in, token, "closes nothing");
        write_whitespace(t, token);
        write_text(t, *open & 1 ? "}" : ")");
        *open >>= 1;
    } else {
        if (st_wgsl_is(token, "@") || token.length == 0) st_wgsl_refuse(t->in, token, "has no meaning here");
        write_token(t, token);
    }
}

/* Translates a type name, with its template arguments if it has any, as in `array<u32, 32>`. */
static void write_type(struct translation *t) {
    const st_wgsl_token name = st_wgsl_expect_name(t->in);
    if (st_wgsl_declaration_of(t->in, name) == NULL) st_wgsl_refuse(t->in, name, "is not a supported type");
    write_bytes(t, name.at, name.length);
    if (*t->in->at != '<') return;

    /* Copy the template arguments, up to the matching '>'. */
    uint32_t depth = 0;
    do {
        const st_wgsl_token token = st_wgsl_next(t->in);
        write_token(t, token);
        if (st_wgsl_is(token, "<")) depth++;
        if (st_wgsl_is(token, ">")) depth--;
        if (token.length == 0) st_wgsl_refuse(t->in, token, "");
    } while (t->in->status == ST_OK && depth > 0);
}

/* `name: type`, as `type name`. */
static void write_typed(struct translation *t, st_wgsl_token name) {
    st_wgsl_expect(t->in, ":");
    write_type(t);
    write_text(t, " ");
    write_bytes(t, name.at, name.length);
}

/* ---- functions ------------------------------------------------------------------------------------------------------ */

/*
 * A kernel that declares RESIDENT_THREADS gives up registers so that a multiprocessor holds that many of its threads, in at most 16 blocks.
 * Its `while` loops are not unrolled.
 */
static bool limits_registers(struct translation *t) {
    static const char name[] = "RESIDENT_THREADS";
    return st_wgsl_declaration_of(t->in, (st_wgsl_token){name, name, sizeof name - 1}) != NULL;
}

/* Translates the start of a `let`, `var` or `const` declaration, up to but excluding its initializer. */
static void write_local(struct translation *t) {
    const st_wgsl_token word = st_wgsl_next(t->in);
    const st_wgsl_token name = st_wgsl_expect_name(t->in);
    write_whitespace(t, word);
    if (!st_wgsl_is(word, "var")) write_text(t, st_wgsl_is(word, "let") ? "const " : "constexpr ");

    if (!st_wgsl_is(st_wgsl_peek(t->in), ":")) {
        write_text(t, "auto ");
        write_bytes(t, name.at, name.length);
        return;
    }

    write_typed(t, name);
    /* WGSL zeroes a variable that has no initializer, and C++ needs {} for that. */
    if (st_wgsl_is(st_wgsl_peek(t->in), ";")) write_text(t, "{}");
}

/*
 * Translates the next piece of a function body. `begins` tells whether a statement may start at this token. Returns whether one may start
 * at the following token.
 */
static bool write_statement(struct translation *t, paren_stack *open, bool begins) {
    const st_wgsl_token token = st_wgsl_peek(t->in);
    if (begins && (st_wgsl_is(token, "let") || st_wgsl_is(token, "var") || st_wgsl_is(token, "const"))) {
        write_local(t);
    } else if (begins && st_wgsl_is(token, "loop")) {
        write_whitespace(t, st_wgsl_next(t->in));
        write_text(t, "for (;;)");
    } else if (begins && (st_wgsl_is(token, "for") || st_wgsl_is(token, "while") || st_wgsl_is(token, "if"))) {
        write_whitespace(t, st_wgsl_next(t->in));
        if (st_wgsl_is(token, "while") && limits_registers(t)) write_text(t, "_Pragma(\"unroll 1\") ");
        write_bytes(t, token.at, token.length);
        if (!st_wgsl_is(st_wgsl_peek(t->in), "(")) st_wgsl_refuse(t->in, token, "must be followed by parentheses");
        write_opening(t, open, false);
    } else {
        write_expression(t, open);
    }

    return st_wgsl_is(token, "{") || st_wgsl_is(token, "}") || st_wgsl_is(token, ";") || st_wgsl_is(token, "for") ||
           st_wgsl_is(token, "else");
}

static void write_body(struct translation *t) {
    paren_stack open = NONE_OPEN;
    uint32_t depth = 0;
    bool begins = false;

    do {
        const st_wgsl_token token = st_wgsl_peek(t->in);
        if (st_wgsl_is(token, "{")) depth++;
        if (st_wgsl_is(token, "}")) depth--;
        begins = write_statement(t, &open, begins);
    } while (depth > 0 && t->in->status == ST_OK);
}

/* Parses `@builtin(name)` before a parameter of the entry point, and records the name so that write_entry can pass that value. */
static void read_builtin(struct translation *t) {
    st_wgsl_expect(t->in, "@");
    st_wgsl_expect(t->in, "builtin");
    st_wgsl_expect(t->in, "(");

    const st_wgsl_token name = st_wgsl_next(t->in);
    if (!st_wgsl_is_supplied(t->in, name) || t->builtins_count == MOST_BUILTINS)
        st_wgsl_refuse(t->in, name, "is not a supported built-in value");
    else
        t->builtins[t->builtins_count++] = name;
    st_wgsl_expect(t->in, ")");
}

static void write_function(struct translation *t, const st_wgsl_declaration *function) {
    write_text(t, "ST_FN auto ");
    write_bytes(t, function->name.at, function->name.length);

    st_wgsl_expect(t->in, "(");
    write_text(t, "(");
    while (t->in->status == ST_OK && !st_wgsl_is(st_wgsl_peek(t->in), ")")) {
        if (st_wgsl_is(st_wgsl_peek(t->in), "@")) read_builtin(t);
        write_typed(t, st_wgsl_expect_name(t->in));
        if (!st_wgsl_is(st_wgsl_peek(t->in), ",")) break;
        st_wgsl_next(t->in);
        write_text(t, ", ");
    }
    st_wgsl_expect(t->in, ")");

    write_text(t, ") -> ");
    if (st_wgsl_is(st_wgsl_peek(t->in), "-")) {
        st_wgsl_next(t->in);
        st_wgsl_expect(t->in, ">");
        write_type(t);
    } else {
        write_text(t, "void");
    }

    write_body(t);
}

/* ---- declarations in C++ -------------------------------------------------------------------------------------------- */

static void write_members(struct translation *t) {
    st_wgsl_expect(t->in, "{");
    while (t->in->status == ST_OK && !st_wgsl_is(st_wgsl_peek(t->in), "}")) {
        const st_wgsl_token name = st_wgsl_expect_name(t->in);
        write_whitespace(t, name);
        write_typed(t, name);
        write_text(t, ";");
        if (st_wgsl_is(st_wgsl_peek(t->in), ",")) st_wgsl_next(t->in);
    }
}

/* Translates the initializer of a constant or a variable, if it has one, and writes the closing semicolon. */
static void write_value(struct translation *t) {
    paren_stack open = NONE_OPEN;
    while (t->in->status == ST_OK && !st_wgsl_is(st_wgsl_peek(t->in), ";")) write_expression(t, &open);
    write_text(t, ";");
}

/* Translates a buffer binding to a member of the Kernel class if `member` is set, and otherwise to a parameter of the kernel function. */
static void write_binding(struct translation *t, const st_wgsl_declaration *binding, bool member) {
    const st_wgsl_token name = binding->name;
    if (binding->kind == ST_WGSL_UNIFORM) {
        st_wgsl_expect(t->in, ":");
        write_text(t, member ? "const " : "const __grid_constant__ ");
        write_type(t);
        write_text(t, member ? " &" : " ");
    } else {
        st_wgsl_expect(t->in, ":");
        st_wgsl_expect(t->in, "array");
        st_wgsl_expect(t->in, "<");
        if (binding->kind == ST_WGSL_READ_ONLY) write_text(t, "const ");
        write_type(t);
        st_wgsl_expect(t->in, ">");
        /* `__restrict__` also promises that no other thread touches the memory, and threads exchange data through writable bindings. */
        write_text(t, binding->kind == ST_WGSL_READ_ONLY ? " *__restrict__ " : " *");
    }

    write_bytes(t, name.at, name.length);
}

static void write_declaration(struct translation *t, const st_wgsl_declaration *declaration) {
    const st_wgsl_token name = declaration->name;
    const char *const before = t->in->at;
    t->in->at = name.at + name.length;
    write_line_number(t, declaration->origin);

    switch (declaration->kind) {
        case ST_WGSL_CONSTANT:
            write_text(t, "constexpr auto ");
            write_bytes(t, name.at, name.length);
            write_value(t);
            break;
        case ST_WGSL_ALIAS:
            write_text(t, "using ");
            write_bytes(t, name.at, name.length);
            st_wgsl_expect(t->in, "=");
            write_text(t, " = ");
            write_type(t);
            write_text(t, ";");
            break;
        case ST_WGSL_STRUCT:
            write_text(t, "struct ");
            write_bytes(t, name.at, name.length);
            write_text(t, " {");
            write_members(t);
            write_text(t, "\n};");
            break;
        case ST_WGSL_SHARED:
        case ST_WGSL_PRIVATE:
            if (declaration->kind == ST_WGSL_SHARED) write_text(t, "__shared__ ");
            write_typed(t, name);
            if (declaration->kind == ST_WGSL_PRIVATE && st_wgsl_is(st_wgsl_peek(t->in), ";")) write_text(t, "{}");
            write_value(t);
            break;
        case ST_WGSL_UNIFORM:
        case ST_WGSL_READ_ONLY:
        case ST_WGSL_READ_WRITE:
            write_binding(t, declaration, true);
            write_text(t, ";");
            break;
        case ST_WGSL_FUNCTION: write_function(t, declaration); break;
        case ST_WGSL_SUPPLIED: break;
    }

    t->in->at = before;
}

/* Translates a constant, alias or struct, after recursively translating the ones that it refers to. C++ needs those declared first. */
static void write_definition(struct translation *t, st_wgsl_declaration *definition) {
    const char *const before = t->in->at;
    const char *const closing = definition->kind == ST_WGSL_STRUCT ? "}" : ";";
    definition->state = ST_WGSL_BEGUN;

    t->in->at = definition->name.at + definition->name.length;
    for (st_wgsl_token token = st_wgsl_next(t->in); token.length > 0 && !st_wgsl_is(token, closing); token = st_wgsl_next(t->in)) {
        /* A name before ':' or after '.' is a struct member, not a reference to a declaration. */
        st_wgsl_declaration *const used =
            st_wgsl_is(st_wgsl_peek(t->in), ":") || token.at[-1] == '.' ? NULL : st_wgsl_declaration_of(t->in, token);
        if (used == NULL || used->kind > ST_WGSL_STRUCT || used->state == ST_WGSL_WRITTEN) continue;
        if (used->state == ST_WGSL_BEGUN) st_wgsl_refuse(t->in, token, "is defined in terms of itself");
        if (t->in->status == ST_OK) write_definition(t, used);
    }

    definition->state = ST_WGSL_WRITTEN;
    if (t->in->status == ST_OK) write_declaration(t, definition);
    if (t->in->status == ST_OK) t->in->at = before;
}

static void write_kinds(struct translation *t, st_wgsl_kind first, st_wgsl_kind last) {
    for (uint32_t i = 0; i < t->in->count && t->in->status == ST_OK; i++)
        if (t->in->declarations[i].kind >= first && t->in->declarations[i].kind <= last) write_declaration(t, &t->in->declarations[i]);
}

/* ---- the entry point and the translation unit ----------------------------------------------------------------------- */

/* Writes the __global__ function, which builds a Kernel from its parameters and calls its main method. */
static void write_entry(struct translation *t) {
    const char *separator = "";
    paren_stack open = NONE_OPEN;

    write_text(t, "\nextern \"C\" __global__ void __launch_bounds__(");
    t->in->at = t->in->workgroup_size;
    while (t->in->status == ST_OK && !(st_wgsl_is(st_wgsl_peek(t->in), ")") && open == NONE_OPEN)) write_expression(t, &open);
    if (limits_registers(t)) write_text(t, ", clamp(RESIDENT_THREADS / WG, 1u, 16u)");

    write_text(t, ") st_main(");
    /* The kernel's parameters are the bindings. */
    for (uint32_t i = 0; i < t->in->count; i++) {
        const st_wgsl_declaration *const binding = &t->in->declarations[i];
        if (binding->kind < ST_WGSL_UNIFORM || binding->kind > ST_WGSL_READ_WRITE) continue;
        t->in->at = binding->name.at + binding->name.length;
        write_text(t, separator);
        write_binding(t, binding, false);
        separator = ", ";
    }

    write_text(t, ") {\n    Kernel kernel{");
    separator = "";
    for (uint32_t i = 0; i < t->in->count; i++) {
        const st_wgsl_declaration *const binding = &t->in->declarations[i];
        if (binding->kind < ST_WGSL_UNIFORM || binding->kind > ST_WGSL_READ_WRITE) continue;
        write_text(t, separator);
        write_bytes(t, binding->name.at, binding->name.length);
        separator = ", ";
    }

    write_text(t, "};\n    kernel.main(");
    for (uint32_t i = 0; i < t->builtins_count; i++) {
        write_text(t, i > 0 ? "(), " : "");
        write_bytes(t, t->builtins[i].at, t->builtins[i].length);
    }
    write_text(t, t->builtins_count > 0 ? "());\n}\n" : ");\n}\n");
}

st_status st_gpu_translate(const char *wgsl, char *text, size_t capacity, size_t *length) {
    st_wgsl in;
    struct translation t = {.in = &in, .text = text, .capacity = capacity};
    st_wgsl_read(&in, wgsl);

    write_text(&t, st_gpu_file_text("wgsl.h"));
    write_text(&t, "\nnamespace wgsl {\n");
    for (uint32_t i = 0; i < in.count && in.status == ST_OK; i++)
        if (in.declarations[i].kind <= ST_WGSL_STRUCT && in.declarations[i].state == ST_WGSL_LATER)
            write_definition(&t, &in.declarations[i]);
    write_kinds(&t, ST_WGSL_SHARED, ST_WGSL_SHARED);

    write_text(&t, "\n\nstruct Kernel {");
    write_kinds(&t, ST_WGSL_UNIFORM, ST_WGSL_READ_WRITE);
    write_kinds(&t, ST_WGSL_PRIVATE, ST_WGSL_PRIVATE);
    write_kinds(&t, ST_WGSL_FUNCTION, ST_WGSL_FUNCTION);
    write_text(&t, "\n};\n");

    if (in.status == ST_OK && in.workgroup_size != NULL) write_entry(&t);
    write_text(&t, "\n} // namespace wgsl\n");

    if (in.status != ST_OK) return in.status;
    *length = t.length;
    if (t.length >= capacity) return st_fail(ST_E_CAPACITY, "the kernel's C++ text has %zu bytes, the buffer %zu", t.length, capacity);
    text[t.length] = '\0';
    return ST_OK;
}
