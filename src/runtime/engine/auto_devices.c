/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* auto_devices.c - which of the discovered devices auto may pick. */
#include <stdio.h>
#include <string.h>

#include "base/fail.h"
#include "device/caps.h"
#include "engine/automatic.h"

enum { CPU = ST_BACKEND_CPU - 1 };

#ifdef ST_BROWSER /* where no other device runs what a context is asked for */
#define st_transfer_find(host, backend, info, transfer) ((void)(host), ST_E_DEVICE)
#define st_transfer_recall(host, info, transfer) 0
enum { HAS_VERDICTS = 0 };
#else
enum { HAS_VERDICTS = 1 };
#endif

/* What a device did not tell, and measuring did. */
static void learn_caps(const st_throughput *throughput, st_device_caps *caps) {
    if (caps->compute_units == 0) caps->compute_units = (int32_t)throughput->units;
    if (caps->bandwidth <= 0) caps->bandwidth = throughput->bandwidth;
}

/* A GPU that CUDA or HIP serves as well is not measured by way of WebGPU, unless the order of backends is the user's own. */
static const st_device_info *twin_of(const st_registry *registry, const st_registered *item) {
    for (int32_t position = 0; position < registry->count && item->info.caps.backend == ST_BACKEND_WGPU; position++) {
        const st_device_info *other = &registry->items[position].info;
        if (!other->available || other->software) continue;
        if (other->caps.backend == ST_BACKEND_CUDA && strcmp(other->name, item->info.name) == 0) return other;
        if (other->caps.backend == ST_BACKEND_HIP && item->pci != 0 && registry->items[position].pci == item->pci) return other;
    }
    return NULL;
}

/* Where a backend first stands among the priorities; -1: nowhere. Metal's devices are WebGPU's, too. */
static int32_t priority_of(const st_priorities *order, int32_t backend) {
    for (int32_t i = 0; i < order->count; i++)
        if (order->backends[i] == backend || (backend == ST_BACKEND_MPS && order->backends[i] == ST_BACKEND_WGPU)) return i;
    return -1;
}

static int32_t verdict_of(const st_automatic *automatic, const st_device_info *info) {
    if (!HAS_VERDICTS || automatic->order.are_named || info->caps.backend == ST_BACKEND_CPU) return ST_VERDICT_PASSED;
    return st_verdict_of(&automatic->verdicts, st_verdict_key(info->backend, info->name), info->driver);
}

static int is_approved(const st_automatic *automatic, const st_device_info *info) {
    return st_verdict_approves(verdict_of(automatic, info));
}

static void explain_verdict(const st_automatic *automatic, st_device_info *info) {
    char reason[sizeof info->reason];
    const int32_t verdict = verdict_of(automatic, info);
    const char *cause = "";
    if (verdict == ST_VERDICT_FAILED) cause = "its last check failed, so ";
    if (verdict == ST_VERDICT_OUTDATED) cause = "its driver has changed, so ";
    snprintf(reason, sizeof reason, "%sauto skips it until 'spiraltorch check %s' passes, or ST_DEVICE_AUTO_PRIORITIES names it", cause,
             info->id);
    memcpy(info->reason, reason, sizeof reason);
}

/* Measures and adds a device if it is approved. Returns 0 if it cannot be reached. */
static int consider(st_automatic *automatic, const st_host *host, st_registered *item, int32_t position) {
    st_auto_device *device = &automatic->devices[automatic->count];
    char why[ST_MESSAGE_BYTES];
    if (!is_approved(automatic, &item->info)) {
        /* Measuring runs kernels, which may hang such a GPU. Calls that name it still profit from an earlier measurement. */
        if (st_transfer_recall(host, &item->info, &device->transfer)) learn_caps(&device->transfer.throughput, &item->info.caps);
        explain_verdict(automatic, &item->info);
        return 1;
    }
    if (position != CPU && item->link > 0) {
        st_transfer_estimate(item->link, &item->info.caps, &device->transfer);
    } else if (position != CPU && st_transfer_find(host, &item->backend, &item->info, &device->transfer) != ST_OK) {
        st_message_copy(why);
        snprintf(item->info.reason, sizeof item->info.reason, "auto skips it: %.150s", why);
        st_warn_of_self_check(host, why);
        return 0;
    }
    if (position != CPU) learn_caps(&device->transfer.throughput, &item->info.caps);
    device->position = position;
    automatic->count++;
    return 1;
}

static void explain(st_registry *registry, const st_priorities *order, const st_gpu_verdicts *verdicts) {
    for (int32_t position = 0; position < registry->count; position++) {
        st_device_info *info = &registry->items[position].info;
        if (info->reason[0] != '\0') continue;
        const int32_t verdict = HAS_VERDICTS ? st_verdict_of(verdicts, st_verdict_key(info->backend, info->name), info->driver) : 0;
        const char *failure = verdict == ST_VERDICT_FAILED ? "; its last check failed" : ""; /* --accelerate-gpu looks for these words */
        if (info->software)
            snprintf(info->reason, sizeof info->reason, "a software adapter, which auto never picks%s", failure);
        else if (priority_of(order, info->caps.backend) < 0)
            snprintf(info->reason, sizeof info->reason, "not in ST_DEVICE_AUTO_PRIORITIES, so auto skips it%s", failure);
        else if (verdict == ST_VERDICT_FAILED)
            snprintf(info->reason, sizeof info->reason, "in ST_DEVICE_AUTO_PRIORITIES, so auto may pick it%s", failure);
    }
}

void st_automatic_settle(st_automatic *automatic, const st_host *host, st_registry *registry) {
    const st_priorities *order = &automatic->order;
    automatic->count = 0;
    automatic->for_memory = -1;
    for (int32_t i = 0; i < order->count; i++)
        for (int32_t position = 0; position < registry->count; position++) {
            st_registered *item = &registry->items[position];
            if (priority_of(order, item->info.caps.backend) != i || !item->info.available || item->info.software) continue;
            const st_device_info *twin = order->are_named ? NULL : twin_of(registry, item);
            if (twin != NULL && is_approved(automatic, twin))
                snprintf(item->info.reason, sizeof item->info.reason, "the same GPU as %s, which auto uses instead", twin->id);
            else if (consider(automatic, host, item, position) && twin == NULL && automatic->for_memory < 0)
                automatic->for_memory = position;
        }
    explain(registry, order, &automatic->verdicts);
}
