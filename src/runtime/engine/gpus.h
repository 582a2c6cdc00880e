/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* gpus.h - the GPUs of a context. */
#ifndef ST_ENGINE_GPUS_H
#define ST_ENGINE_GPUS_H

#include "device/probe.h"

enum { ST_PROBES = 3 }; /* backends in the list of gpus.c */

/* What each backend was told, kept for devices that are added later. */
typedef struct st_gpus {
    void *settings[ST_PROBES];
    int self_checks; /* ST_SELF_CHECK */
} st_gpus;

/*
 * Reads every backend's settings, and loads no driver. ST_E_ARGUMENT names an option or a variable; ST_E_MEMORY. st_gpus_close is due in
 * any case.
 */
st_status st_gpus_open(const st_host *host, const st_context_options *options, st_gpus *gpus);
void st_gpus_close(const st_host *host, st_gpus *gpus);

/* Loads the drivers, and adds their devices to the registry. After ST_E_MEMORY, the registry may hold some of them. */
st_status st_gpus_find(const st_host *host, const st_gpus *gpus, st_registry *registry);

/* If the backend's GPU has had to fall back to other kernels, adds that to info->reason. Thread-safe. */
void st_gpus_note_fallback(const st_backend *backend, st_device_info *info);

/* The findings about a backend's GPU (gpu_plan/substitutes.h), or 0 if it has none. Thread-safe. */
uint32_t st_gpus_findings(const st_backend *backend);

/* The settings of one backend. */
const void *st_gpus_settings(const st_gpus *gpus, const st_probe *probe);

#endif
