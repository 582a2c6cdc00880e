/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* rules.c - finds the rule programs, and says what is wrong with them. */
#define _GNU_SOURCE /* environ */
#include "engine/rules.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/fail.h"
#include "base/hash64.h"
#include "base/memory.h"
#include "io/state_folder.h"
#include "plan/consensus.h"
#include "rank/kinds.h"

#ifdef __APPLE__ /* where shared libraries do not see environ */
#include <crt_externs.h>
#define environ (*_NSGetEnviron())
#endif

/* Tells the host, and keeps the words for explanations as far as there is room. */
static void tell(const st_host *host, st_rules *rules, const char *format, ...) __attribute__((format(printf, 3, 4)));

static void tell(const st_host *host, st_rules *rules, const char *format, ...) {
    char note[ST_NOTE_BYTES];
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(note, sizeof note, format, arguments);
    va_end(arguments);
    if (rules->note_count < ST_RULE_NOTES) memcpy(rules->notes[rules->note_count++], note, sizeof note);
    host->warn(host->user, note);
}

/* What a program's failure leaves behind: it is told, and kept for explanations. ST_E_MEMORY stays an error. */
static st_status go_on_without(const st_host *host, st_status status, st_rules *rules) {
    if (status == ST_OK || status == ST_E_MEMORY) return status;
    tell(host, rules, "rules ignored: %.490s", st_last_message());
    return ST_OK;
}

/* Warnings of the programs that are heard. */
static void tell_doubts(const st_host *host, st_rules *rules) {
    for (int32_t i = 0; i < rules->book.count; i++) {
        const st_rule_text *text = &rules->book.texts[i];
        for (int32_t j = 0; j < st_spiralk_warning_count(text->program); j++) {
            st_spiralk_error warning = {.struct_size = sizeof warning};
            if (st_spiralk_warning_at(text->program, j, &warning) != ST_OK) continue;
            tell(host, rules, "suspicious rule: %s:%d:%d: %s", text->name, warning.line, warning.column, warning.message);
        }
    }
}

static st_status read_state_file(const st_host *host, st_rules *rules) {
    char path[ST_STATE_PATH_BYTES];
    void *text;
    size_t size, count;
    /* One byte more than a program may have: it is then refused as too long. */
    st_status status = st_state_read(host, "heur.kdsl", ST_SPIRALK_BYTES + 1, path, &text, &size, &count);
    if (status == ST_E_STATE) return ST_OK; /* nowhere for one to be */
    if (status == ST_OK && text != NULL)
        status = rules->book.programs_hash != 0 ? st_rule_book_add_learned(host, &rules->book, path, text, count)
                                                : st_rule_book_add_file(host, &rules->book, path, ST_EVERY_KIND, text, count);
    st_release(host, text, size);
    rules->is_file_ignored = status != ST_OK;
    return status;
}

/* Adds the program of variable number `place` to a hash, which is then not 0. Stored rules have it, so it must never change. */
static uint32_t hash_program(uint32_t hash, size_t place, const char *text) {
    const uint32_t next = (uint32_t)st_hash64_of(text, strlen(text), (uint64_t)hash << 32 | place);
    return next != 0 ? next : 1;
}

/* A program in the environment switches most of the file off, which its author may not know. */
static void note_passed_over(const char *variable, st_rules *rules) {
    char path[ST_STATE_PATH_BYTES], shown[ST_SHOWN_PATH_BYTES];
    if (st_state_path("heur.kdsl", path) != ST_OK || access(path, F_OK) != 0) return;
    st_show_path(shown, path);
    snprintf(rules->passed_over, sizeof rules->passed_over,
             "%s is set, so only the learned rules with the mark \"SPIRAL_HEUR %08x\" apply from %s", variable,
             (unsigned)rules->book.programs_hash, shown);
}

/* Variables that look like ours and are none, as SPIRAL_HEUR_TOPK would be, which nobody reads. */
static void tell_unknown(const st_host *host, st_rules *rules) {
    static const char prefix[] = "SPIRAL_HEUR_";
    static const char *const known[] = {"K",
                                        "K_LAB",
                                        "MIDK",
                                        "BOTTOMK",
                                        "SOFT",
                                        "MODE",
                                        "GEN_WEIGHT",
                                        "GEN_WEIGHT_CPU",
                                        "GEN_WEIGHT_WGPU",
                                        "GEN_WEIGHT_CUDA",
                                        "GEN_WEIGHT_HIP",
                                        "GEN_WEIGHT_MPS"};
    for (char **at = environ; at != NULL && *at != NULL; at++) {
        if (strncmp(*at, prefix, sizeof prefix - 1) != 0) continue;
        const char *name = *at + sizeof prefix - 1;
        const size_t length = strcspn(name, "=");
        int is_known = name[length] == '\0' || name[length + 1] == '\0'; /* empty: not set */
        for (size_t i = 0; i < sizeof known / sizeof known[0]; i++)
            is_known |= strlen(known[i]) == length && memcmp(known[i], name, length) == 0;
        if (!is_known)
            tell(host, rules, "%s%.*s is not read: there is no such variable; SPIRAL_HEUR_K has rules for every kind of request", prefix,
                 length < 64 ? (int)length : 64, name);
    }
}

/* What all ways to load rules end with. */
static st_status finish(const st_host *host, st_status status, st_rules *rules) {
    if (status == ST_OK && (rules->book.count > 0 || rules->book.learned.count > 0))
        status = st_rule_book_keep_memory(host, &rules->book, st_consensus_bytes(&rules->book));
    if (status != ST_OK) st_rule_book_clear(&rules->book);
    return status;
}

st_status st_rules_read(const st_host *host, const st_rule_book *like, const char *name, const char *text, size_t bytes, st_rules *rules) {
    memset(rules, 0, sizeof *rules);
    rules->book.soft = like->soft;
    rules->book.mode = like->mode;
    const st_status status = text == NULL ? ST_OK : st_rule_book_add(host, &rules->book, name, ST_EVERY_KIND, text, bytes);
    if (status == ST_OK) tell_doubts(host, rules);
    return finish(host, status, rules);
}

st_status st_rules_load(const st_host *host, const st_settings *settings, st_rules *rules) {
    /* In rising authority: what speaks of one kind alone is over what speaks of all. */
    const struct {
        const char *name, *text;
        uint32_t kinds;
    } programs[] = {{"SPIRAL_HEUR_K", settings->rules_all, ST_EVERY_KIND},
                    {"SPIRAL_HEUR_K_LAB", settings->rules_over_all, ST_EVERY_KIND},
                    {"SPIRAL_HEUR_MIDK", settings->rules_midk, 1 << ST_MIDK},
                    {"SPIRAL_HEUR_BOTTOMK", settings->rules_bottomk, 1 << ST_BOTTOMK}};
    st_status status = ST_OK;
    const char *named = NULL;
    memset(rules, 0, sizeof *rules);
    rules->book.soft = settings->soft_rules;
    rules->book.mode = settings->soft_mode;
    for (size_t i = 0; status == ST_OK && i < sizeof programs / sizeof programs[0]; i++) {
        if (programs[i].text == NULL) continue;
        if (named == NULL) named = programs[i].name;
        rules->book.programs_hash = hash_program(rules->book.programs_hash, i, programs[i].text);
        status = st_rule_book_add(host, &rules->book, programs[i].name, programs[i].kinds, programs[i].text, strlen(programs[i].text));
        status = go_on_without(host, status, rules);
    }
    if (status == ST_OK) status = go_on_without(host, read_state_file(host, rules), rules);
    if (named != NULL) note_passed_over(named, rules);
    if (status == ST_OK) tell_doubts(host, rules);
    if (status == ST_OK && settings->odd_soft != NULL)
        tell(host, rules, "SPIRAL_HEUR_SOFT is \"%.40s\", which is neither on nor off; soft rules stay on", settings->odd_soft);
    if (status == ST_OK) tell_unknown(host, rules);
    return finish(host, status, rules);
}
