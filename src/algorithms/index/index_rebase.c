/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * index_rebase.c - reapplies an index's unsaved changes to a newer state of its file: a three-way merge by id.
 *
 * The unsaved changes are the file's `dropped` ids and the rows after its `known` ones; a replacement is both. The other side has changed
 * an id if the newer state differs there from the base. States are compared, and not parts, because the file may have been rewritten.
 * Removing an id that the base lacks is a change too, which conflicts if the other side has added it.
 */
#include <stdio.h>
#include <string.h>

#include "base/fail.h"
#include "base/memory.h"
#include "base/show_text.h"
#include "index/index_write.h"

typedef struct row {
    const st_index_state *state; /* NULL if there is no such row */
    st_index_place place;
} row;

typedef struct rebase {
    const st_host *host;
    const st_index_state *ours, *base, *theirs;
    int32_t keep; /* as in st_index_refresh_with */
    row *removed; /* of theirs */
    row *added;   /* of ours */
    int64_t removed_count, added_count, conflicts;
    size_t text_bytes;
    row first_conflict;
    int64_t base_known;
    st_key_table *unseen; /* the ids that plan_logged_removal has counted; the log may repeat them */
} rebase;

static st_index_block *block_of(row of) { return of.state->spans[of.place.span].block; }
static int64_t id_of(row of) { return block_of(of)->ids[of.place.at]; }
static const char *name_of(row of) { return st_index_block_name(block_of(of), of.place.at); }
static const char *vector_of(row of) { return st_index_vector(&of.state->shape, block_of(of), of.place.at); }

/* The live row of a state that has the id of another row. */
static row find(const st_index_state *state, row like) {
    st_index_place place = {0, 0};
    const int exists = state != NULL && (like.state->shape.has_names ? st_index_find_name(state, name_of(like), &place)
                                                                     : st_index_find_id(state, id_of(like), &place));
    return (row){exists ? state : NULL, place};
}

/* Plans the change of one id from `before` to `after`, one of which may be absent. */
static void plan_change(rebase *plan, row before, row after) {
    const row own = after.state != NULL ? after : before, other = find(plan->theirs, own);
    if (after.state == NULL && other.state == NULL) return; /* both sides removed it */
    const int are_both_there = before.state != NULL && other.state != NULL;
    const int is_conflict = are_both_there ? memcmp(vector_of(before), vector_of(other), plan->ours->shape.row_bytes) != 0
                                           : before.state != NULL || other.state != NULL;
    if (is_conflict && plan->conflicts++ == 0) plan->first_conflict = own;
    if (is_conflict && plan->keep != ST_INDEX_KEEP_OURS) return;
    if (other.state != NULL) plan->removed[plan->removed_count++] = other;
    if (after.state == NULL) return;
    plan->added[plan->added_count++] = after;
    if (plan->ours->shape.has_names) plan->text_bytes += strlen(name_of(after)) + 1;
}

/* The row that an id had in the file, if any saved row was removed since. The base may have unsaved rows too. */
static row find_saved(const rebase *plan, row like) {
    const row found = find(plan->base, like);
    return found.state != NULL && found.state->spans[found.place.span].first + found.place.at < plan->base_known ? found : (row){0};
}

/* Plans the removal of one of their rows, unless plan_changes covers its id. */
static void plan_logged_removal(rebase *plan, row other) {
    const uint64_t key = (uint64_t)id_of(other);
    if (find(plan->ours, other).state != NULL || find_saved(plan, other).state != NULL) return;
    if (st_key_table_newest(plan->unseen, key) >= 0) return;
    st_key_table_add(plan->unseen, key, plan->conflicts);
    if (plan->conflicts++ == 0) plan->first_conflict = other;
    if (plan->keep == ST_INDEX_KEEP_OURS) plan->removed[plan->removed_count++] = other;
}

static st_status plan_logged_removals(rebase *plan, const st_removal_log *log) {
    row other = {.state = plan->theirs};
    const st_status status = st_key_table_create(plan->host, plan->conflicts + (int64_t)st_removal_log_count(log), &plan->unseen);
    if (status != ST_OK) return status;
    const int are_ids_unrelated = log->used.ids_predate_vectors && plan->theirs->shape.has_names;
    for (size_t i = 0; i < log->used.ids && !are_ids_unrelated; i++)
        if (st_index_find_id(plan->theirs, log->ids[i], &other.place)) plan_logged_removal(plan, other);
    for (size_t at = 0; at < log->used.text_bytes; at += strlen(log->names + at) + 1)
        if (st_index_find_name(plan->theirs, log->names + at, &other.place)) plan_logged_removal(plan, other);
    st_key_table_release(plan->host, plan->unseen);
    return ST_OK;
}

static void plan_changes(rebase *plan, const st_index_file *file) {
    for (int64_t i = 0; i < file->dropped_count; i++) {
        row before = {.state = plan->base};
        if (st_index_find_id(plan->base, file->dropped[i], &before.place) && find(plan->ours, before).state == NULL)
            plan_change(plan, before, (row){0});
    }
    for (int64_t number = file->known; number < plan->ours->rows; number++) {
        const row after = {plan->ours, st_index_place_of(plan->ours, number)};
        if (!st_index_is_gone(plan->ours, after.place)) plan_change(plan, find_saved(plan, after), after);
    }
}

static st_status fail_conflict(const rebase *plan, const char *name) {
    char id[208], shown[200], more[48] = "";
    const row first = plan->first_conflict;
    if (first.state->shape.has_names)
        snprintf(id, sizeof id, "\"%s\"", st_show_text(shown, sizeof shown, name_of(first), strlen(name_of(first))));
    else
        snprintf(id, sizeof id, "%lld", (long long)id_of(first));
    if (plan->conflicts > 1) snprintf(more, sizeof more, " and %lld more", (long long)plan->conflicts - 1);
    return st_fail(ST_E_STATE,
                   "%s: another program has changed it since, and both changed id %s%s; refresh with keep \"theirs\" or \"ours\", which "
                   "keeps all other unsaved changes",
                   name, id, more);
}

/* Does all that can fail before the plan is applied to `next`, a copy of their state. */
static st_status prepare(const rebase *plan, st_index_state *next, st_index_file *file) {
    int64_t least = next->next_id;
    for (int64_t i = 0; i < plan->added_count && !next->shape.has_names && next->ascends; i++) {
        const int64_t id = id_of(plan->added[i]);
        next->ascends = id >= least && id < INT64_MAX;
        if (next->ascends) least = id + 1;
    }
    if (next->shape.has_names && next->next_id > INT64_MAX - plan->added_count)
        return st_fail(ST_E_STATE, "automatic ids have reached %lld; save to another file", (long long)next->next_id);
    st_status status = st_index_need_table(plan->host, next, plan->added_count);
    for (int64_t i = 0; i < plan->removed_count && status == ST_OK; i++)
        status = st_index_block_need_marks(plan->host, block_of(plan->removed[i]));
    void *dropped = NULL;
    if (status == ST_OK && plan->removed_count > 0)
        status = st_grow(plan->host, &dropped, &file->dropped_bytes, (size_t)plan->removed_count * sizeof *file->dropped);
    file->dropped = dropped;
    return status == ST_OK && plan->added_count > 0 ? st_index_reserve_rows(plan->host, next, plan->added_count, plan->text_bytes) : status;
}

static void apply(const rebase *plan, st_index_state *next, st_index_file *file) {
    for (int64_t i = 0; i < plan->removed_count; i++) {
        if (st_index_is_gone(next, plan->removed[i].place)) continue; /* a corrupt file may have a name twice */
        file->dropped[file->dropped_count++] = id_of(plan->removed[i]);
        st_index_mark(next, plan->removed[i].place);
    }
    for (int64_t i = 0; i < plan->added_count; i++) {
        const st_index_span *last = &next->spans[next->span_count - 1];
        st_index_block_copy_rows(&next->shape, block_of(plan->added[i]), plan->added[i].place.at, 1, last->block, last->count + i);
        if (next->shape.has_names) last->block->ids[last->count + i] = next->next_id++;
    }
    if (plan->added_count > 0) st_index_commit_rows(next, plan->added_count);
    if (next->next_id < plan->ours->next_id) next->next_id = plan->ours->next_id;
}

static st_status build(const rebase *plan, st_index_state **state, st_index_file *file) {
    st_index_state *next;
    st_status status = st_index_state_copy(plan->host, *state, &next);
    if (status != ST_OK) return status;
    next->change++;
    status = prepare(plan, next, file);
    if (status != ST_OK) {
        st_index_state_release(plan->host, next);
        return status;
    }
    apply(plan, next, file);
    file->base = *state;
    file->base_known = file->known;
    if (file->dropped_count == 0) st_index_file_drop_base(plan->host, file);
    *state = next;
    return ST_OK;
}

st_status st_index_rebase(st_index *index, const char *name, int32_t keep, st_index_state **state, st_index_file *file) {
    const st_host *host = &index->resources->host;
    const st_index_file *own = &index->file;
    const size_t changes =
        (size_t)(own->dropped_count + st_index_count_unsaved(index->state, own, NULL)) + st_removal_log_count(&index->removals);
    if (changes == 0) return ST_OK;
    st_status status = st_index_need_table(host, *state, 0);
    if (status == ST_OK) status = st_index_need_table(host, index->state, 0);
    if (status == ST_OK && own->base != NULL) status = st_index_need_table(host, own->base, 0);
    if (status != ST_OK) return status;
    row *const rows = st_allocate(host, 2 * changes * sizeof *rows);
    if (rows == NULL) return st_fail(ST_E_MEMORY, "%s: no memory to merge its changes", name);
    rebase plan = {.host = host,
                   .ours = index->state,
                   .base = own->base,
                   .base_known = own->base_known,
                   .theirs = *state,
                   .keep = keep,
                   .removed = rows,
                   .added = rows + changes};
    plan_changes(&plan, own);
    status = plan_logged_removals(&plan, &index->removals);
    if (status == ST_OK && plan.conflicts > 0 && keep == ST_INDEX_FAIL_ON_CONFLICT) status = fail_conflict(&plan, name);
    if (status == ST_OK) status = build(&plan, state, file);
    if (status == ST_OK) st_removal_log_prune(&index->removals, *state);
    st_release(host, rows, 2 * changes * sizeof *rows);
    return status;
}
