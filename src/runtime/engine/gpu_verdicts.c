/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * gpu_verdicts.c - the file gpus.txt of the state folder. It has a line for each GPU, the latest first:
 *
 *     passed cuda NVIDIA GeForce RTX 4070<tab>550.54.14, CUDA 12.4
 *     failed wgpu NVIDIA GeForce RTX 4070
 *
 * A line that names a driver holds only for that driver. A failure names none, so only a later pass lifts it.
 * A pass that names none holds for every driver.
 */
#include "engine/gpu_verdicts.h"

#include <stdio.h>

#include "base/fail.h"
#include "base/fp_env.h"
#include "base/memory.h"
#include "base/struct_size.h"
#include "io/lock_file.h"
#include "io/state_folder.h"
#include "spiraltorch/io.h"
#include "table/table.h"
#include "table/table_text.h"

#define FILE_NAME "gpus.txt"

enum { LINE_BYTES = 224, FILE_BYTES = ST_MAX_VERDICTS * LINE_BYTES };

static const char *const words[] = {[ST_VERDICT_PASSED] = "passed", [ST_VERDICT_FAILED] = "failed", [ST_VERDICT_TUNED] = "tuned"};

typedef struct record {
    int32_t verdict;
    char backend[16], name[128], driver[64];
} record;

typedef struct record_list {
    int32_t count;
    record items[ST_MAX_VERDICTS];
} record_list;

static uint64_t key_of(const record *item) { return st_verdict_key(item->backend, item->name); }

static int parse_line(char *line, record *item) {
    char word[8];
    *item = (record){.verdict = ST_VERDICT_NONE};
    char *tab = strchr(line, '\t');
    if (tab != NULL) {
        snprintf(item->driver, sizeof item->driver, "%s", tab + 1);
        *tab = '\0';
    }
    if (sscanf(line, "%7s %15s %127[^\r]", word, item->backend, item->name) < 2) return 0;
    for (int32_t verdict = ST_VERDICT_PASSED; verdict <= ST_VERDICT_TUNED; verdict++)
        if (strcmp(word, words[verdict]) == 0) item->verdict = verdict;
    return item->verdict != ST_VERDICT_NONE;
}

/* A file or a line that cannot be read approves nothing. */
static st_status read_records(const st_host *host, record_list *list) {
    char path[ST_STATE_PATH_BYTES], text[FILE_BYTES + 1], message[ST_MESSAGE_BYTES];
    void *bytes;
    size_t size, count;
    st_message_copy(message);
    const st_status status = st_state_read(host, FILE_NAME, FILE_BYTES, path, &bytes, &size, &count);
    if (status != ST_OK || count > FILE_BYTES) count = 0;
    if (count > 0) memcpy(text, bytes, count);
    text[count] = '\0';
    st_release(host, bytes, size);
    list->count = 0;
    for (char *line = text, *end; list->count < ST_MAX_VERDICTS && (end = strchr(line, '\n')) != NULL; line = end + 1) {
        *end = '\0';
        list->count += parse_line(line, &list->items[list->count]);
    }
    return status == ST_E_MEMORY ? status : st_message_set(ST_OK, message);
}

static void add(st_gpu_verdicts *verdicts, uint64_t key, const char *driver, int32_t verdict) {
    const int32_t known = st_verdict_of(verdicts, key, driver);
    if (verdicts->count == ST_MAX_VERDICTS || (known != ST_VERDICT_NONE && known != ST_VERDICT_OUTDATED)) return;
    verdicts->drivers[verdicts->count] = st_driver_key(driver);
    verdicts->keys[verdicts->count] = key;
    verdicts->verdicts[verdicts->count++] = verdict;
}

/* Tables do not say which devices are software adapters, so those are known by name. Other machines' entries count only if trusted. */
static int is_of_a_local_gpu(const st_table_entry *entry) {
    static const char *const software[] = {"llvmpipe", "SwiftShader", "Basic Render Driver"};
    if (!(entry->from_findings || entry->trusted) || entry->backend[0] == '\0' || strcmp(entry->backend, "cpu") == 0) return 0;
    for (size_t i = 0; i < sizeof software / sizeof software[0]; i++)
        if (strstr(entry->device, software[i]) != NULL) return 0;
    return entry->device[0] != '\0' && strstr(entry->driver, "software") == NULL;
}

st_status st_gpu_verdicts_load(const st_host *host, const st_table *table, st_gpu_verdicts *verdicts) {
    record_list list;
    const st_status status = read_records(host, &list);
    verdicts->count = 0;
    for (int32_t i = 0; i < list.count; i++) add(verdicts, key_of(&list.items[i]), list.items[i].driver, list.items[i].verdict);
    for (int32_t i = 0; table != NULL && i < table->count; i++) {
        const st_table_entry *entry = &table->entries[i];
        const char *driver = entry->trusted ? "" : entry->driver; /* trust covers other machines, and so other drivers */
        if (is_of_a_local_gpu(entry)) add(verdicts, st_verdict_key(entry->backend, entry->device), driver, ST_VERDICT_TUNED);
    }
    return status;
}

static size_t print_line(const record *item, char *line) {
    const int name_length = (int)st_verdict_field_length(item->name), driver_length = (int)st_verdict_field_length(item->driver);
    return (size_t)snprintf(line, LINE_BYTES, "%s %.15s %.*s%s%.*s\n", words[item->verdict], item->backend, name_length, item->name,
                            driver_length > 0 ? "\t" : "", driver_length, item->driver);
}

/* The caller holds the lock, so that no other process writes between the reading and the writing. */
static st_status write_record(const st_host *host, const record *latest) {
    char path[ST_STATE_PATH_BYTES], text[FILE_BYTES];
    record_list list;
    st_status status = read_records(host, &list);
    size_t used = print_line(latest, text), lines = 1;
    for (int32_t i = 0; i < list.count && status == ST_OK; i++) {
        const record *item = &list.items[i];
        const int is_same_gpu = key_of(item) == key_of(latest);
        const int is_outdated = st_driver_key(item->driver) != 0 && st_driver_key(item->driver) != st_driver_key(latest->driver);
        if (is_same_gpu && !is_outdated && latest->verdict == ST_VERDICT_TUNED) return ST_OK;
        if (!is_same_gpu && lines++ < ST_MAX_VERDICTS) used += print_line(item, text + used);
    }
    if (status == ST_OK) status = st_state_path(FILE_NAME, path);
    return status == ST_OK ? st_file_write(host, path, text, used) : status;
}

st_status st_device_record_verdict(const st_device_info *device, int32_t verdict) {
    ST_PLAIN_FLOATS;
    st_device_info info;
    st_host host;
    st_status status = ST_READ_STRUCT(st_device_info, &info, device, "device");
    if (status != ST_OK) return status;
    if (verdict < ST_VERDICT_PASSED || verdict > ST_VERDICT_TUNED)
        return st_fail(ST_E_ARGUMENT, "verdict is %d; use one of ST_VERDICT_*", verdict);
    if (!info.available || info.software || info.caps.backend < ST_BACKEND_WGPU || info.caps.backend > ST_BACKEND_MPS) return ST_OK;
    record latest = {.verdict = verdict};
    snprintf(latest.backend, sizeof latest.backend, "%.15s", info.backend);
    snprintf(latest.name, sizeof latest.name, "%.127s", info.name);
    if (verdict != ST_VERDICT_FAILED) snprintf(latest.driver, sizeof latest.driver, "%.63s", info.driver);
    int lock = -1;
    status = st_host_resolve(NULL, &host);
    if (status == ST_OK) status = st_state_folder_make();
    if (status == ST_OK) status = st_table_lock_installed(&lock);
    if (status == ST_OK) status = write_record(&host, &latest);
    st_lock_give(lock);
    return status;
}
