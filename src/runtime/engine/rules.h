/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* rules.h - the rule programs of the environment, or of the state folder. */
#ifndef ST_ENGINE_RULES_H
#define ST_ENGINE_RULES_H

#include "engine/settings.h"
#include "plan/decide.h"

/* So many of the notes on rules are kept for explanations: one for each program that is refused, and some warnings. */
enum { ST_RULE_NOTES = ST_NOTES };

/* A context's rules, what was wrong with those that it goes without, and what is doubtful in the others. */
typedef struct st_rules {
    st_rule_book book;
    int32_t is_file_ignored; /* heur.kdsl cannot be read, or does not compile */
    int32_t note_count;
    char notes[ST_RULE_NOTES][ST_NOTE_BYTES];
    char passed_over[ST_NOTE_BYTES]; /* why only some learned rules of heur.kdsl apply; "" if all rules do, or it is not there */
} st_rules;

/*
 * Compiles the programs that the settings name, and heur.kdsl in the state folder, if it is there. Beside such programs, only its learned
 * rules are read. A program that cannot be read or is refused is left out, and the host is told so once, as it is of what is doubtful.
 * ST_E_MEMORY; rules are then empty.
 */
st_status st_rules_load(const st_host *host, const st_settings *settings, st_rules *rules);


/* Compiles one program for every kind, as the only one. Errors as st_rule_book_add; rules are then empty. */
st_status st_rules_read(const st_host *host, const st_rule_book *like, const char *name, const char *text, size_t bytes, st_rules *rules);

#endif
