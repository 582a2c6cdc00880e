/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* table_merge.c - merges tuning tables. */
#include <string.h>

#include "base/fail.h"
#include "base/fp_env.h"
#include "base/memory.h"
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

st_status st_table_append(const st_table *earlier, const st_table *added, int32_t trust, st_table **joined) {
    const int32_t earlier_count = earlier == NULL ? 0 : earlier->count;
    const size_t bytes = ((size_t)earlier_count + (size_t)added->count + 1) * sizeof(st_table_entry);
    st_table_entry *entries = st_allocate(&added->host, bytes);
    int64_t count = 0;
    if (entries == NULL) return st_fail(ST_E_MEMORY, "no memory for %d entries", earlier_count + added->count);
    for (int32_t i = 0; i < earlier_count; i++)
        if (!is_hidden_by(added, &earlier->entries[i])) entries[count++] = earlier->entries[i];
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
