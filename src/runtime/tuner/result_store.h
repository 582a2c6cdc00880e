/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * result_store.h - the tuning results of all devices, stored next to the installed table. The table's bands are rebuilt from them, so
 * results from several runs combine. docs/tuning/tables.md describes the format.
 */
#ifndef ST_TUNER_RESULT_STORE_H
#define ST_TUNER_RESULT_STORE_H

#include <stddef.h>

#include "spiraltorch/host.h"
#include "spiraltorch/tune.h"

typedef struct st_stored_finding {
    int32_t device; /* index into devices */
    st_survey_finding finding;
} st_stored_finding;

typedef struct st_finding_store {
    st_host host;
    int32_t device_count;
    int64_t count;
    st_survey_device *devices;
    st_stored_finding *items;
    size_t device_bytes, item_bytes;
} st_finding_store;

/* Parses a store; `name` is used in messages. Clear the store even on failure. Errors: ST_E_FORMAT (with the line), ST_E_MEMORY. */
st_status st_finding_store_read_text(st_finding_store *store, const char *text, size_t bytes, const char *name);

/* Reads the store in the configuration directory. A missing file counts as empty. Errors as above, plus ST_E_STATE and ST_E_IO. */
st_status st_finding_store_read(const st_host *host, st_finding_store *store);

/*
 * Reads a store from any path, or a survey's checkpoint, whose results must have been measured on `device` (ST_E_STATE). Clear the store
 * even on failure. Other errors as above.
 */
st_status st_finding_store_read_file(const st_host *host, const char *path, const st_survey_device *device, st_finding_store *store);

/*
 * Adds a result. It replaces an earlier one for the same grid point, unless it is too noisy to detect that one's gain. Errors: ST_E_MEMORY.
 */
st_status st_finding_store_add(st_finding_store *store, const st_survey_device *device, const st_survey_finding *finding);

/* Returns the index of the device with the same name, driver, instruction set and kernels, or -1 if there is none. */
int32_t st_finding_store_device(const st_finding_store *store, const st_survey_device *device);

/* Writes the store to a file atomically. Errors: ST_E_IO, ST_E_MEMORY. */
st_status st_finding_store_save(const st_finding_store *store, const char *path);

void st_finding_store_clear(st_finding_store *store);

/*
 * Finds a grid point's result in the store of the configuration directory. finding->n is 0 if there is none, or the store is unreadable.
 * Errors: ST_E_MEMORY.
 */
st_status st_find_stored(const st_host *host, const st_survey_device *device, const st_survey_cell *cell, st_survey_finding *finding);

/* Adds a result to that store, and leaves the installed table as it is. Errors as st_survey_install. */
st_status st_store_finding(const st_host *host, const st_survey_device *device, const st_survey_finding *finding);

#endif
