/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* tuner_table.c - findings as the entries of a table, in a file or as the installed one. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/fail.h"
#include "base/fp_env.h"
#include "base/memory.h"
#include "base/struct_size.h"
#include "device/choice_fields.h"
#include "io/lock_file.h"
#include "io/state_folder.h"
#include "table/table_text.h"
#include "tuner/result_store.h"
#include "tuner/shape_range.h"
#include "tuner/tuner_survey.h"

static void fill_entry(const st_series *series, const st_survey_band *band, const st_survey_device *device, st_table_entry *entry) {
    *entry = (st_table_entry){.rows = band->rows,
                              .cols_min = band->cols_min,
                              .cols_max = band->cols_max,
                              .k_min = band->k_min,
                              .k_max = band->k_max,
                              .sg = device->sg,
                              .kind = series->kind,
                              .dtype = series->dtype,
                              .bits = (int32_t)st_dtype_size(series->dtype) * 8,
                              .threads = series->threads,
                              .decided = (1u << ST_FIELDS) - 1,
                              .choice = band->choice,
                              .n = band->n};
    if (series->kind == ST_FFT) entry->k_min = entry->k_max = 0;
    snprintf(entry->backend, sizeof entry->backend, "%s", device->backend);
    snprintf(entry->device, sizeof entry->device, "%s", device->device);
    snprintf(entry->driver, sizeof entry->driver, "%s", device->driver);
    snprintf(entry->isa, sizeof entry->isa, "%s", device->isa);
    snprintf(entry->kernel_hash, sizeof entry->kernel_hash, "%s", device->kernel_hash);
    if (band->n == 0) return; /* filled in from neighbours: there are no measurements to tell of */
    entry->mean_log_ns = band->mean_log_ns;
    entry->var_log_ns = band->var_log_ns;
    entry->gain = band->gain;
    entry->gain_error = band->gain_error;
}

/* ---- from findings to entries --------------------------------------------------------------------------------------- */

/* Entries that are the caller's. */
struct entries {
    st_table_entry *items;
    int64_t count;
    size_t bytes;
};

static int compare(int64_t a, int64_t b) { return (a > b) - (a < b); }

static int compare_series(const st_survey_cell *a, const st_survey_cell *b) {
    const int order = a->kind != b->kind ? compare(a->kind, b->kind) : compare(a->dtype, b->dtype);
    return order != 0 ? order : compare(a->threads, b->threads);
}

static int by_cell(const void *left, const void *right) {
    const st_survey_cell *a = &(*(const st_survey_finding *const *)left)->cell, *b = &(*(const st_survey_finding *const *)right)->cell;
    int order = compare_series(a, b);
    if (order == 0) order = compare(a->rows, b->rows);
    if (order == 0) order = compare(a->cols, b->cols);
    return order != 0 ? order : compare(a->k, b->k);
}

/* A survey for each series of sorted findings; surveys has room for as many as there are findings. */
static st_status gather(const st_host *host, const st_survey_finding *const *findings, int64_t count, st_survey **surveys, int32_t *survey_count) {
    st_status status = ST_OK;
    for (int64_t first = 0, next; first < count && status == ST_OK; first = next) {
        for (next = first + 1; next < count && compare_series(&findings[first]->cell, &findings[next]->cell) == 0;) next++;
        status = st_survey_gather(host, findings + first, next - first, &surveys[*survey_count]);
        *survey_count += status == ST_OK;
    }
    return status;
}

/* The entry of a selection claims what was measured: its dtype, contiguous input, and shapes near its own. */
static void fill_selection_entry(const st_survey_finding *finding, const st_shape_range *range, const st_survey_device *device,
                                 st_table_entry *entry) {
    const st_series series = {finding->cell.kind, finding->cell.dtype, finding->cell.threads};
    const st_survey_band band = {.rows = finding->cell.rows,
                                 .cols_min = range->cols_min,
                                 .cols_max = range->cols_max,
                                 .k_min = range->k_min,
                                 .k_max = range->k_max,
                                 .choice = finding->choice,
                                 .n = finding->n,
                                 .mean_log_ns = finding->mean_log_ns,
                                 .var_log_ns = finding->var_log_ns,
                                 .gain = finding->gain,
                                 .gain_error = finding->gain_error};
    fill_entry(&series, &band, device, entry);
    entry->rows_min = range->rows_min;
    entry->rows_max = range->rows_max;
    entry->exact_dtype = entry->contiguous = 1;
}

/* The smallest gain at which no more than `capacity` findings remain. It is 0 if all of them fit. */
static double gain_threshold(const st_survey_finding *const *findings, int64_t count, int64_t capacity) {
    double threshold = 0;
    for (;;) {
        int64_t remaining = 0;
        for (int64_t i = 0; i < count; i++) remaining += findings[i]->gain >= threshold;
        if (remaining <= capacity) return threshold;
        threshold = threshold == 0 ? 0.01 : 2 * threshold;
    }
}

/* How many entries of a device are sure to fit a table's file. */
static int64_t max_entries(const st_survey_device *device) {
    enum { ENTRY_BYTES_WITHOUT_NAMES = 660 };
    const size_t entry_bytes = ENTRY_BYTES_WITHOUT_NAMES + strlen(device->device) + strlen(device->driver);
    const int64_t fitting = (int64_t)(ST_TABLE_MOST_BYTES / entry_bytes);
    return fitting < ST_SURVEY_MAX_BANDS ? fitting : ST_SURVEY_MAX_BANDS;
}

/* Appends an entry for each of the sorted findings. If the table would be too large, those with the smallest gains are left out. */
static void add_selections(const st_survey_finding *const *findings, int64_t count, const st_survey_device *device, struct entries *entries) {
    const int64_t capacity = max_entries(device) - entries->count;
    const double threshold = gain_threshold(findings, count, capacity > 0 ? capacity : 0);
    for (int64_t first = 0, next; first < count; first = next) {
        const st_survey_cell *cell = &findings[first]->cell;
        for (next = first + 1; next < count && compare_series(cell, &findings[next]->cell) == 0 && findings[next]->cell.rows == cell->rows;) next++;
        for (int64_t i = first; i < next; i++) {
            if (findings[i]->gain < threshold) continue;
            const st_shape_range range = st_range_of_finding(findings + first, next - first, i - first);
            fill_selection_entry(findings[i], &range, device, &entries->items[entries->count++]);
        }
    }
}

/* Allocates the entries, with space for `spare` more, and fills in the bands of the surveys, of which there may be none. */
static st_status fill_entries(const st_host *host, st_survey *const *surveys, int32_t survey_count, const st_survey_device *device,
                              const st_survey_model *model, int64_t spare, struct entries *entries) {
    st_survey_band *bands = NULL;
    int64_t count = 0;
    size_t bytes = 0;
    st_status status = survey_count == 0 ? ST_OK : st_survey_bands_of((const st_survey *const *)surveys, survey_count, model, &bands, &count, &bytes);
    if (status != ST_OK) return status;
    entries->bytes = (size_t)(count + spare < ST_SURVEY_MAX_BANDS ? count + spare : ST_SURVEY_MAX_BANDS) * sizeof *entries->items;
    entries->items = st_allocate(host, entries->bytes);
    if (entries->items == NULL && entries->bytes > 0) status = st_fail(ST_E_MEMORY, "no memory for %lld entries", (long long)(count + spare));
    for (int64_t i = 0; i < count && status == ST_OK; i++)
        fill_entry(&surveys[bands[i].series]->series[0], &bands[i], device, &entries->items[i]); /* a survey has one series here */
    entries->count = status == ST_OK ? count : 0;
    st_release(host, bands, bytes);
    return status;
}

/*
 * The entries that findings of one device make, whatever order they come in, which is changed; count is at least 1. The time of an FFT or
 * a matrix product does not depend on the data, so their findings are interpolated into bands.
 */
static st_status make_entries(const st_host *host, const st_survey_finding **findings, int64_t count, const st_survey_device *device,
                              const st_survey_model *model, struct entries *entries) {
    const size_t bytes = (size_t)count * sizeof(st_survey *);
    st_survey **surveys = st_allocate(host, bytes);
    int32_t survey_count = 0;
    int64_t selections = 0;
    if (surveys == NULL) return st_fail(ST_E_MEMORY, "no memory for %lld findings", (long long)count);
    qsort(findings, (size_t)count, sizeof(st_survey_finding *), by_cell);
    while (selections < count && findings[selections]->cell.kind < ST_FFT) selections++;
    st_status status = gather(host, findings + selections, count - selections, surveys, &survey_count);
    if (status == ST_OK) status = fill_entries(host, surveys, survey_count, device, model, selections, entries);
    if (status == ST_OK) add_selections(findings, selections, device, entries);
    for (int32_t i = 0; i < survey_count; i++) st_survey_destroy(surveys[i]);
    st_release(host, surveys, bytes);
    return status;
}

/* Checked copies of what the public calls are given. */
struct arguments {
    st_survey_device device;
    st_survey_model own_model;
    const st_survey_model *model; /* NULL: none */
};

static st_status read_arguments(const st_survey *survey, const st_survey_device *device, const st_survey_model *model, struct arguments *read) {
    if (survey == NULL || device == NULL) return st_fail(ST_E_ARGUMENT, "%s is NULL", survey == NULL ? "survey" : "device");
    st_status status = ST_READ_STRUCT(st_survey_device, &read->device, device, "device");
    if (status == ST_OK && model != NULL) status = ST_READ_STRUCT(st_survey_model, &read->own_model, model, "model");
    if (status != ST_OK) return status;
    if (model != NULL && read->own_model.predict == NULL) return st_fail(ST_E_ARGUMENT, "model.predict is NULL");
    read->model = model == NULL ? NULL : &read->own_model;
    return survey->count > 0 ? ST_OK : st_fail(ST_E_STATE, "nothing was measured, so there is no table to write");
}

st_status st_survey_make_table(const st_survey *survey, const st_survey_device *device, const st_survey_model *model, st_table **table) {
    ST_PLAIN_FLOATS;
    struct arguments read;
    struct entries made = {NULL, 0, 0};
    if (table == NULL) return st_fail(ST_E_ARGUMENT, "table is NULL; give the address of a pointer");
    *table = NULL;
    st_status status = read_arguments(survey, device, model, &read);
    if (status != ST_OK) return status;
    const size_t bytes = (size_t)survey->count * sizeof(st_survey_finding *);
    const st_survey_finding **findings = st_allocate(&survey->host, bytes);
    if (findings == NULL) return st_fail(ST_E_MEMORY, "no memory for %lld findings", (long long)survey->count);
    for (int64_t i = 0; i < survey->count; i++) findings[i] = &survey->findings[i];
    status = make_entries(&survey->host, findings, survey->count, &read.device, read.model, &made);
    if (status == ST_OK) status = st_table_build(&survey->host, made.items, (int32_t)made.count, "tuned", table);
    st_release(&survey->host, made.items, made.bytes);
    st_release(&survey->host, findings, bytes);
    return status;
}

st_status st_survey_table(const st_survey *survey, const st_survey_device *device, const st_survey_model *model, const char *path,
                          int64_t *entries) {
    ST_PLAIN_FLOATS;
    st_table *table;
    if (entries == NULL) return st_fail(ST_E_ARGUMENT, "entries is NULL");
    st_status status = st_survey_make_table(survey, device, model, &table);
    if (status == ST_OK) status = st_table_save(table, ST_MARKS_NONE, path);
    if (status == ST_OK) *entries = table->count;
    st_table_close(table);
    return status;
}

/* ---- the installed table -------------------------------------------------------------------------------------------- */

/* What an installation works on. */
struct installing {
    const st_host *host;
    const struct arguments *read;
    st_finding_store store;
    st_table *before; /* the installed table; NULL: none */
    struct entries made;
    int32_t had_findings; /* of this device, before this survey */
    st_survey_installed done;
};

static int is_of_device(const st_table_entry *entry, const st_survey_device *device) {
    return strcmp(entry->backend, device->backend) == 0 && strcmp(entry->device, device->device) == 0 &&
           strcmp(entry->driver, device->driver) == 0 && strcmp(entry->isa, device->isa) == 0 &&
           strcmp(entry->kernel_hash, device->kernel_hash) == 0;
}

static st_status read_before(struct installing *at, const st_json_parser *parser, int32_t replace) {
    at->store.host = *at->host;
    if (replace) return ST_OK;
    const st_status status = st_table_load_installed(at->host, parser, &at->before, NULL);
    return status == ST_OK ? st_finding_store_read(at->host, &at->store) : status;
}

static st_status make_anew(struct installing *at, const st_survey *survey) {
    const st_survey_device *device = &at->read->device;
    st_status status = ST_OK;
    at->had_findings = st_finding_store_device(&at->store, device) >= 0;
    for (int64_t i = 0; i < survey->count && status == ST_OK; i++) status = st_finding_store_add(&at->store, device, &survey->findings[i]);
    if (status != ST_OK) return status;
    const int32_t own = st_finding_store_device(&at->store, device);
    const size_t bytes = (size_t)at->store.count * sizeof(st_survey_finding *);
    const st_survey_finding **findings = st_allocate(at->host, bytes);
    if (findings == NULL) return st_fail(ST_E_MEMORY, "no memory for %lld findings", (long long)at->store.count);
    for (int64_t i = 0; i < at->store.count; i++)
        if (at->store.items[i].device == own) findings[at->done.findings++] = &at->store.items[i].finding;
    status = make_entries(at->host, findings, at->done.findings, device, at->read->model, &at->made);
    for (int64_t i = 0; i < at->made.count; i++) at->made.items[i].from_findings = 1;
    st_release(at->host, findings, bytes);
    return status;
}

/*
 * From what lies lowest: entries that nobody measured or whose measurements are not kept; those of the new table between its findings;
 * older measurements; what was found. So no guess goes over a measurement.
 */
static int layer_of(const st_table_entry *entry, int is_new) { return entry->n > 0 && entry->kernel_hash[0] != '\0' ? 2 + is_new : is_new; }

/* Entries of the installed table that stay, and the new ones, a layer after the other. Returns their number. */
static int64_t lay_out(const struct installing *at, st_table_entry *entries) {
    const int32_t before = at->before == NULL ? 0 : at->before->count;
    int64_t count = 0;
    for (int layer = 0; layer < 4; layer++) {
        for (int32_t i = 0; i < before; i++) {
            st_table_entry entry = at->before->entries[i];
            if (layer_of(&entry, 0) != layer) continue;
            if (entry.from_findings && is_of_device(&entry, &at->read->device)) {
                if (at->had_findings) continue; /* made anew */
                entry.from_findings = 0;        /* its findings were lost: it stays as it is */
            }
            entries[count++] = entry;
        }
        for (int64_t i = 0; i < at->made.count; i++)
            if (layer_of(&at->made.items[i], 1) == layer) entries[count++] = at->made.items[i];
    }
    return count;
}

/* Saves the last `count` entries; where they are more than a file may have, the lowest go. */
static st_status save_table(struct installing *at, const st_table_entry *entries, int64_t count) {
    int64_t first = count > ST_TABLE_MOST_ENTRIES ? count - ST_TABLE_MOST_ENTRIES : 0;
    st_status status;
    do {
        st_table *table = NULL;
        status = st_table_build(at->host, entries + first, (int32_t)(count - first), "tuned", &table);
        if (status == ST_OK) status = st_table_put_installed(table, ST_MARKS_OWN);
        st_table_close(table);
        if (status != ST_E_CAPACITY || count - first <= at->made.count) break;
        first += (count - first - at->made.count + 7) / 8;
    } while (1);
    at->done.entries = count - first;
    at->done.left_out = first;
    return status;
}

static st_status put_together(struct installing *at) {
    char path[ST_STATE_PATH_BYTES];
    const size_t most = (size_t)at->made.count + (at->before == NULL ? 0 : (size_t)at->before->count), bytes = most * sizeof(st_table_entry);
    st_table_entry *entries = st_allocate(at->host, bytes);
    if (entries == NULL) return st_fail(ST_E_MEMORY, "no memory for %zu entries", most);
    const int64_t count = st_table_drop_hidden(entries, lay_out(at, entries));
    /* Findings first: a table without its last findings is one that was tuned less, and the other way round they would be lost. */
    st_status status = st_state_path(ST_FINDINGS_FILE, path);
    if (status == ST_OK) status = st_finding_store_save(&at->store, path);
    if (status == ST_OK) status = save_table(at, entries, count);
    st_release(at->host, entries, bytes);
    return status;
}

st_status st_survey_install(const st_survey *survey, const st_survey_device *device, const st_survey_model *model, const st_json_parser *parser,
                            int32_t replace, st_survey_installed *installed) {
    ST_PLAIN_FLOATS;
    struct arguments read;
    if (installed == NULL) return st_fail(ST_E_ARGUMENT, "installed is NULL");
    if (replace != 0 && replace != 1) return st_fail(ST_E_ARGUMENT, "replace is %d; use 0 or 1", replace);
    st_status status = ST_CHECK_SIZE(st_survey_installed, installed, "installed");
    if (status == ST_OK) status = read_arguments(survey, device, model, &read);
    if (status != ST_OK) return status;
    struct installing at = {.host = &survey->host, .read = &read, .done = {.struct_size = sizeof at.done}};
    int lock; /* from reading to writing, or what another run installs meanwhile would be lost */
    status = st_state_folder_make();
    if (status == ST_OK) status = st_table_lock_installed(&lock);
    if (status != ST_OK) return status;
    status = read_before(&at, parser, replace);
    if (status == ST_OK) status = make_anew(&at, survey);
    if (status == ST_OK) status = put_together(&at);
    if (status == ST_OK) *installed = at.done;
    st_table_close(at.before);
    st_finding_store_clear(&at.store);
    st_release(at.host, at.made.items, at.made.bytes);
    st_lock_give(lock);
    return status;
}

st_status st_survey_check_install(const st_host *host, const st_json_parser *parser, int32_t replace) {
    ST_PLAIN_FLOATS;
    st_host resolved;
    st_table *table = NULL;
    st_finding_store store;
    st_status status = st_host_resolve(host, &resolved);
    if (status == ST_OK) status = st_table_check_install();
    if (status != ST_OK || replace) return status;
    status = st_table_load_installed(&resolved, parser, &table, NULL);
    st_table_close(table);
    if (status != ST_OK) return status;
    status = st_finding_store_read(&resolved, &store);
    st_finding_store_clear(&store);
    return status;
}
