/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * rule_file.h - edits the learned rules in heur.kdsl, preserving hand-written rules and concurrent edits.
 *
 * A writer locks learning.lock, reads the file, edits the lines marked as learned, and replaces the file atomically. If the file changed in
 * the meantime, it retries. All other lines are preserved byte for byte.
 */
#ifndef ST_ONLINE_RULE_FILE_H
#define ST_ONLINE_RULE_FILE_H

#include <stddef.h>

#include "spiralk/learned_line.h"
#include "spiraltorch/host.h"
#include "spiraltorch/status.h"

typedef struct st_rule_limits {
    int64_t cooldown; /* minimum seconds before a bucket's rule may be replaced: ST_SR_COOLDOWN_SEC */
    int64_t expiry;   /* seconds until a rule or an undo expires: ST_SR_EXPIRY_DAYS */
    int32_t lines;    /* maximum number of learned rules: ST_SR_MAX_LINES */
} st_rule_limits;

enum { ST_LEARNED_FILE_BYTES = 128 << 10 }; /* limit for learned lines: half the maximum program size */

/* A change to the rule of one bucket; NULL members are skipped. Expired rules are always removed. */
typedef struct st_rule_edit {
    const st_learned_line *add; /* replaces the rule of its bucket */
    const st_bucket *withdraw;  /* removes this bucket's rule */
    const st_bucket *undo;      /* comments out this bucket's rule, which blocks relearning it */
    st_learned_line *withdrawn; /* receives the withdrawn rule */
} st_rule_edit;

enum {
    ST_EDIT_DONE = 0,
    ST_EDIT_BUSY,    /* another writer holds the lock, or the file kept changing during the edit; try again later */
    ST_EDIT_COOLING, /* the rule was not added, because the bucket's current rule is newer than the cooldown period */
    ST_EDIT_BARRED,  /* the user undid this rule */
    ST_EDIT_NONE     /* the bucket has no active rule to withdraw or undo */
};

/*
 * Applies `count` edits, at least 1, to heur.kdsl in the current configuration directory, in order and with one write. Sets each one's
 * outcome to an ST_EDIT_* value; if one is BUSY, all are. `now` is Unix time in seconds. If the hand-written part does not compile, returns
 * ST_E_FORMAT and leaves the file unchanged. Other errors: ST_E_IO, ST_E_MEMORY, ST_E_STATE.
 */
st_status st_rule_file_edit(const st_host *host, const st_rule_edit *edits, size_t count, const st_rule_limits *limits, int64_t now,
                            int *outcomes);

/* Calls `take` for each learned rule in heur.kdsl, including undone ones, in order and with its 1-based line number. */
st_status st_rule_file_list(const st_host *host, void (*take)(void *user, const st_learned_line *rule, int64_t number), void *user);

/*
 * Like st_rule_file_edit, but in memory, for tests and dry runs. *changed is the new text of *length bytes, or NULL if nothing changed.
 * Free it with st_release and *size.
 */
st_status st_rule_text_edit(const st_host *host, const char *text, size_t bytes, const st_rule_edit *edits, size_t count,
                            const st_rule_limits *limits, int64_t now, int *outcomes, char **changed, size_t *size, size_t *length);

#endif
