/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * gpu_verdicts.h - which GPUs of this machine have passed `spiraltorch check` or were tuned. Auto sends host data only to those, and reads
 * this without loading a driver.
 */
#ifndef ST_ENGINE_GPU_VERDICTS_H
#define ST_ENGINE_GPU_VERDICTS_H

#include <string.h>

#include "base/fnv.h"
#include "spiraltorch/device.h"
#include "spiraltorch/table.h"

/* ST_VERDICT_OUTDATED: the GPU was approved, but with another driver. It is never stored. */
enum { ST_MAX_VERDICTS = 32, ST_VERDICT_NONE = 0, ST_VERDICT_OUTDATED = -1 };

/* In the order of precedence. */
typedef struct st_gpu_verdicts {
    int32_t count;
    uint64_t keys[ST_MAX_VERDICTS];
    uint64_t drivers[ST_MAX_VERDICTS]; /* st_driver_key; 0: the verdict holds for every driver */
    int32_t verdicts[ST_MAX_VERDICTS]; /* ST_VERDICT_* */
} st_gpu_verdicts;

/* Names come from drivers. The file holds them up to the first character that would end a field. */
static inline size_t st_verdict_field_length(const char *text) { return strcspn(text, "\t\r\n"); }

static inline uint64_t st_verdict_key(const char *backend, const char *name) {
    return st_fnv64_extend(st_fnv64(backend, strlen(backend) + 1), name, st_verdict_field_length(name));
}

static inline uint64_t st_driver_key(const char *driver) {
    const size_t length = st_verdict_field_length(driver);
    return length == 0 ? 0 : st_fnv64(driver, length);
}

static inline int32_t st_verdict_of(const st_gpu_verdicts *verdicts, uint64_t key, const char *driver) {
    int32_t verdict = ST_VERDICT_NONE;
    for (int32_t i = 0; i < verdicts->count; i++) {
        if (verdicts->keys[i] != key) continue;
        if (verdicts->drivers[i] == 0 || verdicts->drivers[i] == st_driver_key(driver)) return verdicts->verdicts[i];
        verdict = ST_VERDICT_OUTDATED;
    }
    return verdict;
}

static inline int st_verdict_approves(int32_t verdict) { return verdict == ST_VERDICT_PASSED || verdict == ST_VERDICT_TUNED; }

/* Reads the recorded verdicts, then adds the GPUs of the installed table, which may be NULL. Fails only with ST_E_MEMORY. */
st_status st_gpu_verdicts_load(const st_host *host, const st_table *table, st_gpu_verdicts *verdicts);

#endif
