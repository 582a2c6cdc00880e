/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* rule_book.c - programs are compiled once, when a book is made, and the memory to evaluate them in is kept. */
#include "plan/rule_book.h"

#include <stdatomic.h>
#include <string.h>

#include "base/fail.h"
#include "base/memory.h"
#include "rank/call_form.h"
#include "spiralk/lexer.h"
#include "spiralk/program.h"

struct st_rule_memory {
    st_host host;
    size_t bytes;
    _Atomic(void *) block; /* NULL while a plan has it */
};

/* device("key") tests a prefix, so a key may stop anywhere in the suffix of a form. */
static int names_lengths(const st_spiralk *program) {
    const char *suffix = st_form_suffix(ST_FORM_LENGTHS);
    for (const st_node *node = program->nodes; node < program->nodes + program->node_count; node++) {
        if (node->operation != ST_OP_DEVICE) continue;
        const char *end = program->keys + node->a + node->b;
        for (size_t bytes = 1; bytes <= strlen(suffix) && bytes <= (size_t)node->b; bytes++)
            if (memcmp(end - bytes, suffix, bytes) == 0) return 1;
    }
    return 0;
}

st_status st_rule_book_add(const st_host *host, st_rule_book *book, const char *name, uint32_t kinds, const char *text, size_t bytes) {
    st_spiralk_error error = {.struct_size = sizeof error};
    st_rule_text *added = &book->texts[book->count];
    char shown[ST_SHOWN_PATH_BYTES];
    st_show_path(shown, name);
    const st_status status = st_spiralk_compile(host, text, bytes, &added->program, &error);
    if (status == ST_E_FORMAT) return st_fail(status, "%s:%d:%d: %s", shown, error.line, error.column, error.message);
    if (status != ST_OK) return status;
    memcpy(added->name, shown, sizeof added->name);
    added->kinds = kinds;
    book->names_lengths |= names_lengths(added->program);
    book->count++;
    return ST_OK;
}

/* Whether a text has blanks and comments alone. */
static int is_remark(const char *text, size_t bytes) {
    for (size_t at = 0; at < bytes; at++) {
        if (text[at] == '#')
            while (at < bytes && !st_line_ends_at(text, bytes, at)) at++;
        else if (text[at] != ' ' && text[at] != '\t' && text[at] != '\n' && text[at] != '\r')
            return 0;
    }
    return 1;
}

st_status st_rule_book_add_learned(const st_host *host, st_rule_book *book, const char *name, char *text, size_t bytes) {
    st_show_path(book->learned_name, name);
    return st_learned_index_take(host, text, bytes, &book->learned);
}

st_status st_rule_book_add_file(const st_host *host, st_rule_book *book, const char *name, uint32_t kinds, char *text, size_t bytes) {
    st_status status = st_rule_book_add_learned(host, book, name, text, bytes);
    /* What is left beside learned lines need not be a program. */
    if (status == ST_OK && !(book->learned.count > 0 && is_remark(text, bytes))) status = st_rule_book_add(host, book, name, kinds, text, bytes);
    if (status != ST_OK) st_learned_index_clear(&book->learned);
    return status;
}

void st_rule_book_clear(st_rule_book *book) {
    st_learned_index_clear(&book->learned);
    for (int32_t i = 0; i < book->count; i++) st_spiralk_free(book->texts[i].program);
    book->count = book->names_lengths = 0;
    if (book->memory == NULL) return;
    const st_host host = book->memory->host;
    st_release(&host, atomic_load(&book->memory->block), book->memory->bytes);
    st_release(&host, book->memory, sizeof *book->memory);
    book->memory = NULL;
}

st_status st_rule_book_keep_memory(const st_host *host, st_rule_book *book, size_t bytes) {
    st_rule_memory *memory = st_allocate(host, sizeof *memory);
    void *block = st_allocate_zeroed(host, bytes);
    if (memory == NULL || block == NULL) {
        st_release(host, block, bytes);
        st_release(host, memory, sizeof *memory);
        return st_fail(ST_E_MEMORY, "no memory to evaluate the rules");
    }
    memory->host = *host;
    memory->bytes = bytes;
    atomic_init(&memory->block, block);
    book->memory = memory;
    return ST_OK;
}

void *st_rule_memory_take(const st_rule_book *book, const st_host *host, size_t bytes) {
    void *block = book->memory == NULL || book->memory->bytes != bytes ? NULL : atomic_exchange(&book->memory->block, NULL);
    return block != NULL ? block : st_allocate(host, bytes);
}

void st_rule_memory_give(const st_rule_book *book, const st_host *host, void *block, size_t bytes) {
    void *none = NULL;
    if (book->memory != NULL && book->memory->bytes == bytes && atomic_compare_exchange_strong(&book->memory->block, &none, block)) return;
    st_release(host, block, bytes);
}
