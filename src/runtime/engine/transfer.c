/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* transfer.c - measuring copies and launches, and keeping what was measured. */
#define _GNU_SOURCE /* clock_gettime */
#include "engine/transfer.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/clock.h"
#include "base/fail.h"
#include "base/memory.h"
#include "io/state_folder.h"
#include "rank/request.h"
#include "spiraltorch/io.h"
#include "spiraltorch/measure.h"

static const char file_name[] = "transfer.txt";
static const char first_line[] = "spiraltorch transfer 2\n";

/* What no machine goes beyond: a file that says so is not believed. */
static const double least_speed = 1e6, most_speed = 1e13, most_launch_ns = 1e9, most_units = 1e5;

enum { MOST_DEVICES = 32, MEASURED_BYTES = 1 << 25, REPETITIONS = 3 };

/* ---- the file ---------------------------------------------------------------------------------------------------- */

enum { KEY_BYTES = 256 };

/* A device as the end of a line: names come from drivers, so what would end a line or a field is replaced. */
static void key_of(const st_device_info *info, char key[KEY_BYTES]) {
    snprintf(key, KEY_BYTES, "%s|%s|%s", info->backend, info->name, info->driver);
    for (char *at = key; *at != '\0'; at++)
        if ((unsigned char)*at < 32 || *at == 127) *at = '?';
}

/* The line at *text, without its end; moves *text behind it. NULL where there is none. */
static const char *next_line(const char **text, size_t *length) {
    const char *line = *text, *end = strchr(line, '\n');
    if (end == NULL) return NULL;
    *length = (size_t)(end - line);
    *text = end + 1;
    return line;
}

int st_transfer_read(const char *text, const st_device_info *info, st_transfer *transfer) {
    char key[KEY_BYTES];
    const char *line;
    size_t length;
    key_of(info, key);
    if (strncmp(text, first_line, sizeof first_line - 1) != 0) return 0;
    text += sizeof first_line - 1;
    while ((line = next_line(&text, &length)) != NULL) {
        unsigned long long numbers[5];
        int used = 0;
        const int read = sscanf(line, "%15llu %15llu %15llu %15llu %15llu %n", &numbers[0], &numbers[1], &numbers[2], &numbers[3], &numbers[4], &used);
        if (read != 5 || used == 0) continue;
        if ((size_t)used > length || length - (size_t)used != strlen(key) || strncmp(line + used, key, strlen(key)) != 0) continue;
        const st_transfer found = {(double)numbers[0], (double)numbers[1], (double)numbers[2], {(double)numbers[3], (double)numbers[4]}};
        if (found.up < least_speed || found.up > most_speed || found.down < least_speed || found.down > most_speed ||
            found.launch_ns > most_launch_ns || found.throughput.units > most_units || found.throughput.bandwidth > most_speed)
            continue;
        *transfer = found;
        return 1;
    }
    return 0;
}

size_t st_transfer_add(const char *text, const st_device_info *info, const st_transfer *transfer, char added[ST_TRANSFER_BYTES]) {
    char key[KEY_BYTES];
    const char *line;
    size_t length;
    key_of(info, key);
    int used = snprintf(added, ST_TRANSFER_BYTES, "%s%.0f %.0f %.0f %.0f %.0f %s\n", first_line, transfer->up, transfer->down,
                        transfer->launch_ns, transfer->throughput.units, transfer->throughput.bandwidth, key);
    if (strncmp(text, first_line, sizeof first_line - 1) != 0) return (size_t)used;
    text += sizeof first_line - 1;
    for (int devices = 1; devices < MOST_DEVICES && (line = next_line(&text, &length)) != NULL; devices++) {
        const int same = length > strlen(key) && strncmp(line + length - strlen(key), key, strlen(key)) == 0;
        if (same || length > KEY_BYTES + 64 || (size_t)used + length + 2 > ST_TRANSFER_BYTES) continue;
        used += snprintf(added + used, ST_TRANSFER_BYTES - (size_t)used, "%.*s\n", (int)length, line);
    }
    return (size_t)used;
}

/* The file's text, "" where there is none that can be read. */
static void load(const st_host *host, char path[ST_STATE_PATH_BYTES], char text[ST_TRANSFER_BYTES]) {
    void *bytes;
    size_t size, count;
    if (st_state_read(host, file_name, ST_TRANSFER_BYTES - 1, path, &bytes, &size, &count) != ST_OK) count = 0;
    if (count > 0) memcpy(text, bytes, count);
    text[count] = '\0';
    st_release(host, bytes, size);
}

int st_transfer_recall(const st_host *host, const st_device_info *info, st_transfer *transfer) {
    char path[ST_STATE_PATH_BYTES], text[ST_TRANSFER_BYTES];
    load(host, path, text);
    return st_transfer_read(text, info, transfer);
}

/* ---- measuring --------------------------------------------------------------------------------------------------- */

static double speed(double ns, double latency_ns) {
    const double rest = ns - latency_ns, bytes_a_second = MEASURED_BYTES / (rest > 1 ? rest : 1) * 1e9;
    return bytes_a_second < least_speed ? least_speed : bytes_a_second > most_speed ? most_speed : bytes_a_second;
}

/* The least of some repetitions each; an upload has ended when a word can be read back after it. */
static st_status time_copies(const st_backend *backend, void *memory, void *block, st_transfer *transfer) {
    const st_backend_memory *calls = backend->memory;
    double best[3] = {1e18, 1e18, 1e18};
    uint32_t word;
    st_status status = ST_OK;
    for (int turn = 0; turn <= REPETITIONS && status == ST_OK; turn++) {
        const int64_t start = st_clock_ns();
        status = calls->upload(backend->self, memory, 0, block, MEASURED_BYTES);
        if (status == ST_OK) status = calls->download(backend->self, memory, 0, &word, sizeof word);
        const int64_t up = st_clock_ns();
        if (status == ST_OK) status = calls->download(backend->self, memory, 0, block, MEASURED_BYTES);
        const int64_t down = st_clock_ns();
        if (status == ST_OK) status = calls->download(backend->self, memory, 0, &word, sizeof word);
        const double took[] = {(double)(up - start), (double)(down - up), (double)(st_clock_ns() - down)};
        for (int i = 0; i < 3 && turn > 0; i++) best[i] = took[i] < best[i] ? took[i] : best[i]; /* the first warms up */
    }
    const double launch = best[2] > most_launch_ns ? most_launch_ns : best[2];
    *transfer = (st_transfer){speed(best[0], best[2]), speed(best[1], best[2]), launch, {0, 0}};
    return status;
}

static st_status measure(const st_host *host, const st_backend *backend, const st_device_info *info, st_transfer *transfer) {
    void *memory = NULL, *block = st_allocate_zeroed(host, MEASURED_BYTES);
    if (block == NULL) return st_fail(ST_E_MEMORY, "no memory to measure copies with");
    st_status status = backend->memory->create(backend->self, MEASURED_BYTES, &memory);
    if (status == ST_OK) {
        status = time_copies(backend, memory, block, transfer);
        backend->memory->destroy(backend->self, memory);
    }
    st_release(host, block, MEASURED_BYTES);
    if (status != ST_OK) return status;
    /* A device with little memory may not have room for this: then it is not known. */
    status = st_throughput_measure(backend, info, &transfer->throughput);
    return status == ST_E_MEMORY || status == ST_E_UNSUPPORTED ? ST_OK : status;
}

void st_transfer_estimate(double link, const st_device_caps *caps, st_transfer *transfer) {
    static const double launch_ns = 30e3; /* a few launches, and one wait */
    *transfer = (st_transfer){link, link, launch_ns, {caps->compute_units, caps->bandwidth}};
}

st_status st_transfer_find(const st_host *host, const st_backend *backend, const st_device_info *info, st_transfer *transfer) {
    char path[ST_STATE_PATH_BYTES], text[ST_TRANSFER_BYTES], added[ST_TRANSFER_BYTES];
    load(host, path, text);
    if (st_transfer_read(text, info, transfer)) return ST_OK;
    if (backend->memory == NULL) return st_fail(ST_E_UNSUPPORTED, "device %s has no memory to copy to", info->id);
    const int32_t was_poisoning = st_set_buffer_poisoning(0); /* it would count as the device's time */
    const st_status status = measure(host, backend, info, transfer);
    st_set_buffer_poisoning(was_poisoning);
    if (status == ST_OK && st_state_folder_make() == ST_OK)
        (void)st_file_write(host, path, added, st_transfer_add(text, info, transfer, added)); /* else it is measured again */
    return status;
}
