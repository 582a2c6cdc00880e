/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* table_merge.c - merges tuning tables. */
#include <string.h>

#include "base/fail.h"
#include "base/fp_env.h"
#include "base/memory.h"
#include "rank/call_form.h"
#include "table/table.h"

/* Whether the optional limits of `later` admit every request that those of `entry` do. */
static int is_as_general(const st_table_entry *later, const st_table_entry *entry) {
    const int reaches_as_far = later->rows_max == 0 || (entry->rows_max != 0 && later->rows_max >= entry->rows_max);
    return reaches_as_far && later->rows_min <= entry->rows_min && later->exact_dtype <= entry->exact_dtype &&
           later->contiguous <= entry->contiguous && (later->n == 0 || entry->n > 0);
}

/* Whether `later` makes `entry` redundant: it is for the same device and kind, and takes precedence for every request `entry` matches. */
static int hides(const st_table_entry *later, const st_table_entry *entry) {
    return later->cols_min <= entry->cols_min && later->cols_max >= entry->cols_max && later->k_min <= entry->k_min &&
           later->k_max >= entry->k_max && later->rows == entry->rows && later->sg == entry->sg && later->kind == entry->kind &&
           later->dtype == entry->dtype && later->bits == entry->bits && later->threads == entry->threads &&
           strcmp(later->backend, entry->backend) == 0 && strcmp(later->device, entry->device) == 0 &&
           strcmp(later->driver, entry->driver) == 0 && strcmp(later->isa, entry->isa) == 0 &&
           strcmp(later->kernel_hash, entry->kernel_hash) == 0 && is_as_general(later, entry);
}

int64_t st_table_drop_hidden(st_table_entry *entries, int64_t count) {
    int64_t kept = 0;
    for (int64_t i = 0; i < count; i++) {
        int is_hidden = 0;
        for (int64_t later = i + 1; later < count && !is_hidden; later++) {
            is_hidden = hides(&entries[later], &entries[i]) && entries[later].trusted == entries[i].trusted;
        }
        if (!is_hidden) {
            entries[kept++] = entries[i]; /* safe in place: kept <= i, and the loops only read entries after i from now on */
        }
    }
    return kept;
}

/* Whether the tuner generated an entry to fill a gap between its measurements: it has a kernel hash, but no samples. */
static int is_filled_in(const st_table_entry *entry) { return entry->kernel_hash[0] != '\0' && entry->n == 0; }

/*
 * Concatenates the entries of all tables, and returns their number. Entries that only fill gaps come first, because later entries take
 * precedence.
 */
static int64_t lay_out(const st_table *const *tables, int32_t table_count, st_table_entry *entries) {
    int64_t count = 0;
    for (int filled_in = 1; filled_in >= 0; filled_in--) {
        for (int32_t i = 0; i < table_count; i++) {
            for (int32_t j = 0; j < tables[i]->count; j++) {
                if (is_filled_in(&tables[i]->entries[j]) == filled_in) {
                    entries[count++] = tables[i]->entries[j];
                }
            }
        }
    }
    return count;
}

static st_status build_joined(const st_host *host, const st_table_entry *entries, int64_t count, st_table **joined) {
    if (count <= ST_TABLE_MOST_ENTRIES) return st_table_build(host, entries, (int32_t)count, "merged tables", joined);
    return st_fail(ST_E_CAPACITY, "together they have %lld entries; a table may have %d", (long long)count, ST_TABLE_MOST_ENTRIES);
}

static int is_hidden_by(const st_table *table, const st_table_entry *entry) {
    for (int32_t i = 0; i < table->count; i++)
        if (hides(&table->entries[i], entry)) return 1;
    return 0;
}

/* Whether a trusted entry applies to all calls of `entry`, columns and k aside, but would lose them because `entry` names their dtype. */
static int loses_by_dtype(const st_table_entry *trusted, const st_table_entry *entry) {
    if (trusted->rows != entry->rows || trusted->sg != entry->sg || !is_as_general(trusted, entry)) return 0;
    if (entry->dtype == 0 || trusted->dtype == entry->dtype || trusted->exact_dtype) return 0;
    const int32_t form = st_form_in(trusted->device), entry_form = st_form_in(entry->device);
    const int has_form = form == entry_form || (form == 0 && trusted->n == 0 && entry_form == ST_FORM_UNSORTED);
    const int has_kind = trusted->kind == entry->kind || (trusted->kind == 0 && entry->kind != ST_MATMUL);
    const int has_backend = trusted->backend[0] == '\0' || strcmp(trusted->backend, entry->backend) == 0;
    return has_form && has_kind && has_backend && (trusted->bits == 0 || trusted->bits == entry->bits) &&
           (trusted->threads == 0 || trusted->threads == entry->threads);
}

enum { MOST_PARTS = 4 };

/* Writes the parts of an entry that lie outside the columns and k of `hole`, which overlaps it. Returns their number. */
static int parts_around(st_table_entry rest, const st_table_entry *hole, st_table_entry parts[MOST_PARTS]) {
    int count = 0;
    if (rest.cols_min < hole->cols_min) {
        parts[count] = rest;
        parts[count++].cols_max = hole->cols_min - 1;
        rest.cols_min = hole->cols_min;
    }
    if (rest.cols_max > hole->cols_max) {
        parts[count] = rest;
        parts[count++].cols_min = hole->cols_max + 1;
        rest.cols_max = hole->cols_max;
    }
    if (rest.k_min < hole->k_min) {
        parts[count] = rest;
        parts[count++].k_max = hole->k_min - 1;
    }
    if (rest.k_max > hole->k_max) {
        parts[count] = rest;
        parts[count++].k_min = hole->k_max + 1;
    }
    return count;
}

/* Cuts the columns and k of `hole` out of the entries from `first` on. Returns the new count, and stops once no table can hold that many.
 */
static int64_t cut_out(const st_table_entry *hole, st_table_entry *entries, int64_t first, int64_t count) {
    for (int64_t i = count - 1; i >= first && count <= ST_TABLE_MOST_ENTRIES; i--) {
        const st_table_entry cut = entries[i];
        if (cut.cols_max < hole->cols_min || cut.cols_min > hole->cols_max || cut.k_max < hole->k_min || cut.k_min > hole->k_max) continue;
        entries[i] = entries[--count];
        count += parts_around(cut, hole, &entries[count]);
    }
    return count;
}

st_status st_table_append(const st_table *earlier, const st_table *added, int32_t trust, st_table **joined) {
    const int32_t earlier_count = earlier == NULL ? 0 : earlier->count;
    const size_t bytes = (ST_TABLE_MOST_ENTRIES + MOST_PARTS + (size_t)earlier_count + (size_t)added->count) * sizeof(st_table_entry);
    st_table_entry *entries = st_allocate(&added->host, bytes);
    int64_t count = 0;
    if (entries == NULL) return st_fail(ST_E_MEMORY, "no memory for %d entries", earlier_count + added->count);
    for (int32_t i = 0; i < earlier_count; i++) {
        const st_table_entry *entry = &earlier->entries[i];
        const int64_t first = count;
        if (is_hidden_by(added, entry)) continue;
        entries[count++] = *entry;
        for (int32_t j = 0; trust && j < added->count; j++)
            if (loses_by_dtype(&added->entries[j], entry)) count = cut_out(&added->entries[j], entries, first, count);
    }
    for (int32_t i = 0; i < added->count; i++, count++) {
        entries[count] = added->entries[i];
        entries[count].trusted = trust;
        entries[count].from_findings = 0;
    }
    const st_status status = build_joined(&added->host, entries, count, joined);
    st_release(&added->host, entries, bytes);
    return status;
}

st_status st_table_merge(const st_host *host, const st_table *const *tables, int32_t count, st_table **merged) {
    ST_PLAIN_FLOATS;
    st_host resolved;
    int64_t most = 0;
    if (merged == NULL) {
        return st_fail(ST_E_ARGUMENT, "merged is NULL; give the address of a pointer");
    }
    *merged = NULL;
    if (tables == NULL || count < 1) {
        return st_fail(ST_E_ARGUMENT, "%s", tables == NULL ? "tables is NULL" : "count is less than 1");
    }
    for (int32_t i = 0; i < count; i++) {
        if (tables[i] == NULL) {
            return st_fail(ST_E_ARGUMENT, "tables[%d] is NULL", i);
        }
        most += tables[i]->count;
    }
    st_status status = st_host_resolve(host, &resolved);
    if (status != ST_OK) {
        return status;
    }
    const size_t bytes = ((size_t)most + 1) * sizeof(st_table_entry); /* + 1 avoids allocating 0 bytes if all tables are empty */
    st_table_entry *entries = st_allocate(&resolved, bytes);
    if (entries == NULL) {
        return st_fail(ST_E_MEMORY, "no memory for %lld entries", (long long)most);
    }
    const int64_t kept = st_table_drop_hidden(entries, lay_out(tables, count, entries));
    status = build_joined(&resolved, entries, kept, merged);
    st_release(&resolved, entries, bytes);
    return status;
}
