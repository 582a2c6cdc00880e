/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * result_store.c - the store uses the line format of result_lines.h: a header, each device followed by its results, and finally the result
 * count. A device's fields are tab-separated; tabs in a name become spaces.
 */
#include "tuner/result_store.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/fail.h"
#include "base/memory.h"
#include "base/show_text.h"
#include "io/lock_file.h"
#include "io/source.h"
#include "io/state_folder.h"
#include "rank/kinds.h"
#include "table/table_text.h"
#include "tuner/result_lines.h"
#include "tuner/tuner_survey.h"

static const char heading[] = "spiraltorch findings 1";

/* ---- devices -------------------------------------------------------------------------------------------------------- */

static void make_plain(char *text) {
    for (; *text != '\0'; text++) {
        if ((unsigned char)*text < ' ') {
            *text = ' ';
        }
    }
}

/* Returns a copy of a device in which control characters are replaced by spaces, so that it fits on one tab-separated line. */
static st_survey_device plain_device(const st_survey_device *device) {
    st_survey_device plain = *device;
    make_plain(plain.backend);
    make_plain(plain.device);
    make_plain(plain.driver);
    make_plain(plain.isa);
    make_plain(plain.kernel_hash);
    return plain;
}

int32_t st_finding_store_device(const st_finding_store *store, const st_survey_device *device) {
    const st_survey_device plain = plain_device(device);
    for (int32_t i = 0; i < store->device_count; i++) {
        const st_survey_device *known = &store->devices[i];
        if (strcmp(known->backend, plain.backend) == 0 && strcmp(known->device, plain.device) == 0 &&
            strcmp(known->driver, plain.driver) == 0 && strcmp(known->isa, plain.isa) == 0 &&
            strcmp(known->kernel_hash, plain.kernel_hash) == 0) {
            return i;
        }
    }
    return -1;
}

static st_status add_device(st_finding_store *store, const st_survey_device *device, int32_t *position) {
    void *devices = store->devices;
    const size_t needed = ((size_t)store->device_count + 1) * sizeof *store->devices;
    const st_status status = st_grow(&store->host, &devices, &store->device_bytes, needed);
    store->devices = devices;
    if (status != ST_OK) {
        return status;
    }
    *position = store->device_count++;
    store->devices[*position] = plain_device(device);
    return ST_OK;
}

/* Copies the next tab-separated field to `text`, and advances *at past the field and its tab. Returns 0 if the field does not fit. */
static int take_text(const char **at, const char *end, char *text, size_t size) {
    const char *tab = memchr(*at, '\t', (size_t)(end - *at));
    const size_t length = (size_t)((tab != NULL ? tab : end) - *at);
    if (length >= size) {
        return 0;
    }
    memcpy(text, *at, length);
    text[length] = '\0';
    *at += length + (tab != NULL);
    return 1;
}

/*
 * Parses a device line. Its tab-separated fields are the word "device", subgroup support (0 or 1), the backend, the instruction set, the
 * kernel hash, the driver and the device's name. Returns 0 if the line is not of this form.
 */
static int read_device(const char *line, size_t length, st_survey_device *device) {
    static const char head[] = "device\t";
    const char *at = line + sizeof head - 1, *end = line + length;
    char sg[2];
    *device = (st_survey_device){.struct_size = sizeof *device};
    if (length < sizeof head - 1 || memcmp(line, head, sizeof head - 1) != 0 || !take_text(&at, end, sg, sizeof sg)) {
        return 0;
    }
    device->sg = sg[0] == '1';
    return take_text(&at, end, device->backend, sizeof device->backend) && take_text(&at, end, device->isa, sizeof device->isa) &&
           take_text(&at, end, device->kernel_hash, sizeof device->kernel_hash) &&
           take_text(&at, end, device->driver, sizeof device->driver) && take_text(&at, end, device->device, sizeof device->device) &&
           at == end;
}

/* ---- findings ------------------------------------------------------------------------------------------------------- */

static st_status append(st_finding_store *store, int32_t device, const st_survey_finding *finding) {
    void *items = store->items;
    const st_status status = st_grow(&store->host, &items, &store->item_bytes, ((size_t)store->count + 1) * sizeof *store->items);
    store->items = items;
    if (status != ST_OK) {
        return status;
    }
    store->items[store->count++] = (st_stored_finding){device, *finding};
    return ST_OK;
}

/*
 * Whether a later measurement of a cell found no gain, but was too noisy to detect the gain that an earlier one found. It then does not
 * contradict the earlier result, which is kept.
 */
static int is_blind_to(const st_survey_finding *later, const st_survey_finding *earlier) {
    return later->gain <= 0 && earlier->gain > 0 && later->noise >= earlier->gain;
}

st_status st_finding_store_add(st_finding_store *store, const st_survey_device *device, const st_survey_finding *finding) {
    int32_t position = st_finding_store_device(store, device);
    if (position < 0) {
        const st_status status = add_device(store, device, &position);
        if (status != ST_OK) {
            return status;
        }
    }
    for (int64_t i = 0; i < store->count; i++) {
        if (store->items[i].device == position && st_cell_same(&store->items[i].finding.cell, &finding->cell)) {
            if (!is_blind_to(finding, &store->items[i].finding)) {
                store->items[i].finding = *finding;
            }
            return ST_OK;
        }
    }
    return append(store, position, finding);
}

void st_finding_store_clear(st_finding_store *store) {
    const st_host host = store->host;
    st_release(&host, store->devices, store->device_bytes);
    st_release(&host, store->items, store->item_bytes);
    *store = (st_finding_store){.host = host};
}

/* ---- reading -------------------------------------------------------------------------------------------------------- */

static st_status bad_line(const char *name, int64_t line, const char *what) {
    return st_fail(ST_E_FORMAT, "%s: line %" PRId64 " %s", name, line, what);
}

static int is_cell(const st_survey_cell *cell) {
    const int is_fft = cell->kind == ST_FFT;
    return ((cell->kind >= ST_TOPK && cell->kind <= ST_BOTTOMK) || is_fft || st_is_matmul(cell->kind)) && st_dtype_size(cell->dtype) > 0 &&
           cell->threads >= 0 && cell->threads <= ST_TABLE_MOST_THREADS && cell->rows >= 1 && cell->rows <= ST_TABLE_MOST_ROWS &&
           cell->k >= !is_fft && cell->k <= (is_fft ? 0 : st_largest_k(cell->kind, cell->cols)) && cell->cols >= 1 &&
           cell->cols <= ST_TABLE_MOST_ROWS;
}

/*
 * Parses a line between the header and the end line, which is either a device or a result. *device is the index of the current device: a
 * device line sets it, and a result is stored under it.
 */
static st_status read_line(st_finding_store *store, const char *line, size_t length, int32_t *device, const char *name, int64_t number) {
    st_survey_device found;
    st_survey_finding finding;
    if (read_device(line, length, &found)) {
        return add_device(store, &found, device);
    }
    if (*device < 0 || !st_finding_read(line, length, &finding) || !is_cell(&finding.cell) || finding.n < 1 ||
        !st_finding_is_sound(&finding)) {
        return bad_line(name, number, "is not a valid result");
    }
    return append(store, *device, &finding);
}

/* Reads the lines from offset `at`, which follows the first one. `device` is the index of the device until a line names one, or -1. */
static st_status read_lines(st_finding_store *store, const char *text, size_t bytes, size_t at, int32_t device, const char *name) {
    size_t length = 0;
    for (int64_t number = 2; at < bytes; number++) {
        const char *line = st_line_at(text, bytes, &at, &length);
        if (line == NULL) {
            return bad_line(name, number, "is truncated or modified");
        }
        if (at == bytes) {
            char end[32];
            const int expected = snprintf(end, sizeof end, "end %" PRId64, store->count);
            const int is_end = length == (size_t)expected && memcmp(line, end, length) == 0;
            return is_end ? ST_OK : bad_line(name, number, "is not the end that was written");
        }
        const st_status status = read_line(store, line, length, &device, name, number);
        if (status != ST_OK) {
            return status;
        }
    }
    return bad_line(name, 2, "is missing");
}

st_status st_finding_store_read_text(st_finding_store *store, const char *text, size_t bytes, const char *name) {
    size_t at = 0, length = 0;
    const char *line = st_line_at(text, bytes, &at, &length);
    if (line == NULL || length != sizeof heading - 1 || memcmp(line, heading, length) != 0) {
        return bad_line(name, 1, "is not a header that this version supports");
    }
    return read_lines(store, text, bytes, at, -1, name);
}

/* Whether a checkpoint's signature has `part` between two bars. The CLI and the Python package order their parts differently. */
static int has_part(const char *signature, size_t length, const char *part) {
    char wanted[160];
    const size_t bytes = (size_t)snprintf(wanted, sizeof wanted, "|%s|", part);
    for (size_t at = 0; at + bytes <= length; at++) {
        if (memcmp(signature + at, wanted, bytes) == 0) {
            return 1;
        }
    }
    return 0;
}

static st_status read_either(st_finding_store *store, const char *text, size_t bytes, const st_survey_device *device, const char *name) {
    size_t at = 0, length = 0;
    int32_t position = -1;
    const char *line = st_line_at(text, bytes, &at, &length);
    if (line == NULL) {
        return st_fail(ST_E_FORMAT, "%s: has no tuning results; give a tuner.findings or a tuner.json.state", name);
    }
    if (length < strlen(ST_CHECKPOINT_HEADING) || memcmp(line, ST_CHECKPOINT_HEADING, strlen(ST_CHECKPOINT_HEADING)) != 0) {
        return st_finding_store_read_text(store, text, bytes, name);
    }
    if (!has_part(line, length, device->device) || !has_part(line, length, device->kernel_hash)) {
        return st_fail(ST_E_STATE, "%s: was measured on another device or with other kernels; tune again", name);
    }
    const st_status status = add_device(store, device, &position);
    return status == ST_OK ? read_lines(store, text, bytes, at, position, name) : status;
}

st_status st_finding_store_read_file(const st_host *host, const char *path, const st_survey_device *device, st_finding_store *store) {
    st_source source;
    void *text = NULL;
    size_t size = 0, count = 0;
    *store = (st_finding_store){.host = *host};
    st_status status = st_source_open(path, &source);
    if (status != ST_OK) {
        return status;
    }
    status = st_source_read_up_to(host, &source, (size_t)ST_MOST_FINDING_BYTES + 1, &text, &size, &count);
    if (status == ST_OK) {
        status = st_findings_check_size(source.name, count);
    }
    if (status == ST_OK) {
        status = read_either(store, text != NULL ? text : "", count, device, source.name);
    }
    st_release(host, text, size);
    st_source_close(&source);
    return status;
}

st_status st_finding_store_read(const st_host *host, st_finding_store *store) {
    char path[ST_STATE_PATH_BYTES], shown[ST_SHOWN_PATH_BYTES];
    void *text = NULL;
    size_t size = 0, count = 0;
    *store = (st_finding_store){.host = *host};
    st_status status = st_state_read(host, ST_FINDINGS_FILE, (size_t)ST_MOST_FINDING_BYTES + 1, path, &text, &size, &count);
    if (status == ST_OK && text != NULL) {
        status = st_findings_check_size(st_show_path(shown, path), count);
    }
    if (status == ST_OK && text != NULL) {
        status = st_finding_store_read_text(store, text, count, st_show_path(shown, path));
    }
    st_release(host, text, size);
    return status;
}

/* ---- writing -------------------------------------------------------------------------------------------------------- */

static st_status write_device(const st_finding_store *store, int32_t position, const st_whole_file *file, int64_t *size) {
    const st_survey_device *device = &store->devices[position];
    char line[ST_MOST_LINE];
    const int length = snprintf(line, sizeof line, "device\t%d\t%s\t%s\t%s\t%s\t%s", device->sg != 0, device->backend, device->isa,
                                device->kernel_hash, device->driver, device->device);
    st_status status = st_line_write(file, size, line, (size_t)length);
    for (int64_t i = 0; i < store->count && status == ST_OK; i++) {
        if (store->items[i].device == position) {
            status = st_finding_write(file, size, &store->items[i].finding);
        }
    }
    return status;
}

st_status st_finding_store_save(const st_finding_store *store, const char *path) {
    st_whole_file file;
    int64_t size = 0;
    st_status status = st_whole_file_create(&store->host, path, 1, &file);
    if (status != ST_OK) {
        return status;
    }
    status = st_line_write(&file, &size, heading, sizeof heading - 1);
    for (int32_t i = 0; i < store->device_count && status == ST_OK; i++) {
        status = write_device(store, i, &file, &size);
    }
    return st_lines_finish(&store->host, &file, size, store->count, status);
}

/* ---- single results ------------------------------------------------------------------------------------------------- */

st_status st_find_stored(const st_host *host, const st_survey_device *device, const st_survey_cell *cell, st_survey_finding *finding) {
    st_finding_store store;
    const st_status status = st_finding_store_read(host, &store);
    const int32_t position = status == ST_OK ? st_finding_store_device(&store, device) : -1;
    finding->n = 0;
    for (int64_t i = 0; i < store.count; i++) {
        if (store.items[i].device == position && st_cell_same(&store.items[i].finding.cell, cell)) {
            *finding = store.items[i].finding;
        }
    }
    st_finding_store_clear(&store);
    return status == ST_E_MEMORY ? status : ST_OK;
}

st_status st_store_finding(const st_host *host, const st_survey_device *device, const st_survey_finding *finding) {
    char path[ST_STATE_PATH_BYTES];
    st_finding_store store = {.host = *host};
    int lock = -1;
    st_status status = st_state_folder_make();
    if (status == ST_OK) status = st_state_path(ST_FINDINGS_FILE, path);
    if (status == ST_OK) status = st_table_lock_installed(&lock);
    if (status == ST_OK) status = st_finding_store_read(host, &store);
    if (status == ST_OK) status = st_finding_store_add(&store, device, finding);
    if (status == ST_OK) status = st_finding_store_save(&store, path);
    st_finding_store_clear(&store);
    st_lock_give(lock);
    return status;
}
