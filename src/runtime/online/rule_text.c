/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* rule_text.c - edits the learned lines of a rule text, and preserves all others. */
#include <stdlib.h>
#include <string.h>

#include "base/fail.h"
#include "base/memory.h"
#include "online/rule_file.h"
#include "plan/rule_book.h"

/* One line of the rule text, including its newline. It is either a learned rule or a hand-written line. */
typedef struct line {
    const char *text;
    size_t length;
    int64_t learned; /* the Unix time at which the rule was learned; 0 for a hand-written line */
    int is_new;      /* written anew from `rule` */
    int gone;
    st_learned_line rule;
} line;

/* A learned line, for sorting. */
struct age {
    int64_t learned;
    size_t at;
};

typedef struct lines {
    const st_host *host;
    line *items;
    size_t count;
    size_t bytes;     /* of items */
    struct age *ages; /* the learned ones, oldest first */
    size_t age_count;
} lines;

/*
 * Splits the text into lines, and parses the learned ones. Every `line` has space for a parsed rule, which makes it large, but even a
 * hand-written program of 4096 statements needs only a few megabytes.
 */
static st_status split_lines(lines *all, const char *text, size_t bytes, size_t new_lines) {
    size_t breaks = 1 + new_lines;
    for (size_t i = 0; i < bytes; i++) breaks += text[i] == '\n';
    all->bytes = breaks * (sizeof *all->items + sizeof *all->ages);
    all->items = st_allocate(all->host, all->bytes);
    if (all->items == NULL) return st_fail(ST_E_MEMORY, "no memory for the learned rules");
    all->ages = (struct age *)(all->items + breaks);
    for (size_t at = 0; at < bytes;) {
        const char *end = memchr(text + at, '\n', bytes - at);
        const size_t length = end != NULL ? (size_t)(end - text) + 1 - at : bytes - at;
        line *item = &all->items[all->count++];
        *item = (line){.text = text + at, .length = length};
        size_t bare = length - (size_t)(end != NULL);
        bare -= bare > 0 && item->text[bare - 1] == '\r';
        if (st_learned_read(item->text, bare, &item->rule)) item->learned = item->rule.learned;
        at += length;
    }
    return ST_OK;
}

static int is_of(const line *item, const st_bucket *bucket) {
    return item->learned != 0 && !item->gone && st_bucket_compare(&item->rule.bucket, bucket) == 0;
}

/* Returns the bucket's active rule, or NULL if it has none. */
static line *find(const lines *all, const st_bucket *bucket) {
    for (size_t i = 0; i < all->count; i++)
        if (all->items[i].rule.undone == 0 && is_of(&all->items[i], bucket)) return &all->items[i];
    return NULL;
}

/* Removes the learned lines that have expired: active rules as well as those that the user has undone. */
static void expire(lines *all, const st_rule_limits *limits, int64_t now) {
    for (size_t i = 0; i < all->count; i++)
        if (all->items[i].learned != 0 && now - all->items[i].learned > limits->expiry) all->items[i].gone = 1;
}

/*
 * Whether the user has undone a rule for the same bucket and Choice as a new rule. The new rule has a complete Choice, but a parsed line
 * has only the fields that it names, so only those fields are compared.
 */
static int is_barred(const lines *all, const st_learned_line *rule) {
    for (size_t i = 0; i < all->count; i++) {
        const st_learned_line *undone = &all->items[i].rule;
        if (undone->undone != 0 && is_of(&all->items[i], &rule->bucket) && st_learned_matches(undone, &rule->choice)) return 1;
    }
    return 0;
}

/*
 * Adds a rule, which replaces the bucket's active rule, and returns an ST_EDIT_* value. The bucket's undone rules stay in the text, so that
 * they block their Choices until they expire.
 */
static int add(lines *all, const st_learned_line *rule, const st_rule_limits *limits, int64_t now) {
    line *old = find(all, &rule->bucket);
    if (is_barred(all, rule)) return ST_EDIT_BARRED;
    if (old != NULL && now - old->learned < limits->cooldown && now >= old->learned) return ST_EDIT_COOLING;
    if (old != NULL) old->gone = 1;
    all->items[all->count++] = (line){.learned = rule->learned, .is_new = 1, .rule = *rule};
    return ST_EDIT_DONE;
}

static int undo(lines *all, const st_bucket *bucket, int64_t now) {
    line *found = find(all, bucket);
    if (found == NULL) return ST_EDIT_NONE;
    found->rule.undone = now;
    found->is_new = 1;
    return ST_EDIT_DONE;
}

static int withdraw(lines *all, const st_bucket *bucket, st_learned_line *withdrawn) {
    line *found = find(all, bucket);
    if (found == NULL) return ST_EDIT_NONE;
    found->gone = 1;
    if (withdrawn != NULL) *withdrawn = found->rule;
    return ST_EDIT_DONE;
}

static int by_age(const void *a, const void *b) {
    const struct age *one = a, *other = b;
    if (one->learned != other->learned) return one->learned < other->learned ? -1 : 1;
    return one->at < other->at ? -1 : one->at > other->at;
}

static void list_ages(lines *all) {
    for (size_t i = 0; i < all->count; i++)
        if (all->items[i].learned != 0 && !all->items[i].gone) all->ages[all->age_count++] = (struct age){all->items[i].learned, i};
    if (all->age_count > 0) qsort(all->ages, all->age_count, sizeof *all->ages, by_age);
}

static size_t write_line(const line *item, char text[ST_LEARNED_BYTES]) {
    if (!item->is_new) return item->length;
    return st_learned_write(&item->rule, text) + 1;
}

/* Removes the oldest learned lines until the rest are within the limits on lines and bytes. Returns how many were removed. */
static size_t drop_oldest(const lines *all, const st_rule_limits *limits) {
    char text[ST_LEARNED_BYTES];
    size_t bytes = 0, kept = all->age_count;
    for (size_t i = 0; i < all->age_count; i++) bytes += write_line(&all->items[all->ages[i].at], text);
    while (kept > 0 && (kept > (size_t)limits->lines || bytes > ST_LEARNED_FILE_BYTES)) {
        line *oldest = &all->items[all->ages[all->age_count - kept--].at];
        bytes -= write_line(oldest, text);
        oldest->gone = 1;
    }
    return all->age_count - kept;
}

/*
 * Concatenates the remaining lines into `to`, and returns the length in bytes. If the text before a new rule does not end in a newline, one
 * is inserted.
 */
static size_t join(const lines *all, char *to) {
    size_t used = 0;
    for (size_t i = 0; i < all->count; i++) {
        const line *item = &all->items[i];
        if (item->gone) continue;
        if (!item->is_new) {
            memcpy(to + used, item->text, item->length);
            used += item->length;
            continue;
        }
        if (used > 0 && to[used - 1] != '\n') to[used++] = '\n';
        used += st_learned_write(&item->rule, to + used);
        to[used++] = '\n';
    }
    return used;
}

static int compiles(const st_host *host, const char *text, size_t length, st_status *status) {
    st_rule_book book = {.count = 0};
    *status = st_rule_book_add(host, &book, "heur.kdsl", 0, text, length);
    st_rule_book_clear(&book);
    return *status == ST_OK;
}

/*
 * Writes the final text to `to`. While the planner would reject that text, for example as too long, removes the older half of the remaining
 * learned lines and tries again. `gone` is the number of oldest lines that have already been removed.
 */
static st_status settle(const lines *all, size_t gone, char *to, size_t *length) {
    st_status status;
    *length = join(all, to);
    while (!compiles(all->host, to, *length, &status)) {
        if (status == ST_E_MEMORY || gone == all->age_count) return status;
        for (size_t half = (all->age_count - gone + 1) / 2; half > 0; half--) all->items[all->ages[gone++].at].gone = 1;
        *length = join(all, to);
    }
    return ST_OK;
}

static int apply(lines *all, const st_rule_edit *edit, const st_rule_limits *limits, int64_t now) {
    int outcome = ST_EDIT_DONE;
    if (edit->add != NULL) outcome = add(all, edit->add, limits, now);
    if (edit->withdraw != NULL) outcome = withdraw(all, edit->withdraw, edit->withdrawn);
    if (edit->undo != NULL) outcome = undo(all, edit->undo, now);
    return outcome;
}

st_status st_rule_text_edit(const st_host *host, const char *text, size_t bytes, const st_rule_edit *edits, size_t count,
                            const st_rule_limits *limits, int64_t now, int *outcomes, char **changed, size_t *size, size_t *length) {
    lines all = {.host = host};
    *changed = NULL;
    *size = *length = 0;
    for (size_t i = 0; i < count; i++) outcomes[i] = ST_EDIT_DONE;
    st_status status = split_lines(&all, text, bytes, count);
    if (status != ST_OK) return status;
    expire(&all, limits, now);
    for (size_t i = 0; i < count; i++) outcomes[i] = apply(&all, &edits[i], limits, now);
    list_ages(&all);
    const size_t gone = drop_oldest(&all, limits), most = bytes + (all.age_count + 1) * ST_LEARNED_BYTES;
    char *made = st_allocate(host, most);
    status = made == NULL ? st_fail(ST_E_MEMORY, "no memory for the learned rules") : settle(&all, gone, made, length);
    st_release(host, all.items, all.bytes);
    if (status != ST_OK || made == NULL || (*length == bytes && memcmp(made, text, bytes) == 0)) {
        st_release(host, made, most);
        return status;
    }
    *changed = made;
    *size = most;
    return ST_OK;
}
