/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* kfd.c - parses the properties files of amdkfd nodes, which have a name and a number on each line. */
#include "simt/native/kfd.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>

enum { MOST_GPUS = 64, MOST_NODES = 256, PATH_BYTES = 300 };

typedef struct property {
    const char *name;
    uint64_t value; /* 0: not there */
} property;

static int read_properties(const char *path, property *properties, int count) {
    char line[128], name[64];
    uint64_t value;
    FILE *file = fopen(path, "re");
    if (file == NULL) return 0;
    while (fgets(line, sizeof line, file) != NULL) {
        if (sscanf(line, "%63s %" SCNu64, name, &value) != 2) continue;
        for (int i = 0; i < count; i++)
            if (strcmp(name, properties[i].name) == 0) properties[i].value = value;
    }
    fclose(file);
    return 1;
}

/* Returns a node's memory bandwidth in bytes per second, or 0 if unknown. GPU memory makes two transfers per clock cycle. */
static double read_bandwidth(const char *node) {
    char path[PATH_BYTES + 40];
    property bank[] = {{"width", 0}, {"mem_clk_max", 0}};
    snprintf(path, sizeof path, "%s/mem_banks/0/properties", node);
    return read_properties(path, bank, 2) ? 2e6 * (double)bank[1].value * (double)bank[0].value / 8 : 0;
}

/* Fills *gpu from a node's properties and returns 1. Returns 0 if the node is not a GPU. */
static int read_gpu(const char *node, const property *properties, st_kfd_gpu *gpu) {
    /*
     * The major version, minor version and stepping have two decimal digits each. The architecture's name writes the last two as one
     * hexadecimal digit each: 90010 is gfx90a, and 110001 is gfx1101.
     */
    const unsigned version = (unsigned)properties[0].value;
    if (version == 0) return 0;
    *gpu = (st_kfd_gpu){.lanes = (int32_t)properties[3].value, .bandwidth = read_bandwidth(node)};
    snprintf(gpu->architecture, sizeof gpu->architecture, "gfx%u%x%x", version / 10000 % 100, version / 100 % 100 & 15, version % 100 & 15);
    gpu->pci = (uint32_t)(properties[5].value << 16 | (properties[6].value & 0xffff));
    if (properties[2].value > 0) gpu->units = (int32_t)(properties[1].value / properties[2].value);
    if (properties[4].value != 0) snprintf(gpu->uuid, sizeof gpu->uuid, "GPU-%016" PRIx64, properties[4].value);
    return 1;
}

int32_t st_kfd_list(const char *folder, st_kfd_gpu *gpus, int32_t most, int32_t *there) {
    char node[PATH_BYTES], path[PATH_BYTES + 40];
    int32_t count = 0;
    *there = access(folder, R_OK) == 0;
    for (int number = 0; number < MOST_NODES && count < most && *there; number++) {
        property properties[] = {{"gfx_target_version", 0}, {"simd_count", 0}, {"simd_per_cu", 0}, {"wave_front_size", 0},
                                 {"unique_id", 0},          {"vendor_id", 0},  {"device_id", 0}};
        if (snprintf(node, sizeof node, "%s/%d", folder, number) >= (int)sizeof node) break;
        snprintf(path, sizeof path, "%s/properties", node);
        if (access(node, F_OK) != 0) break;
        /* In a container, the properties of GPUs that were not assigned to it are unreadable. */
        if (!read_properties(path, properties, 7)) continue;
        count += read_gpu(node, properties, &gpus[count]);
    }
    return count;
}

/*
 * Returns the index of the GPU that one entry of a list of visible devices names, by index or by a prefix of its UUID, or -1 for an invalid
 * entry. An unknown "GPU-..." entry may be a UUID in another format that HIP accepts. It maps to `position`, its own position in the list,
 * so that at least the number of GPUs is right.
 */
static int32_t find_named(const char *name, size_t length, const st_kfd_gpu *gpus, int32_t count, int32_t position) {
    char entry[64], *end;
    if (length == 0 || length >= sizeof entry) return -1;
    memcpy(entry, name, length);
    entry[length] = '\0';
    const long number = strtol(entry, &end, 10);
    if (*end == '\0') return number >= 0 && number < count ? (int32_t)number : -1;
    for (int32_t i = 0; i < count; i++)
        if (strncasecmp(gpus[i].uuid, entry, length) == 0) return i;
    return strncmp(entry, "GPU-", 4) == 0 ? position : -1;
}

int32_t st_kfd_choose(const char *visible, st_kfd_gpu *gpus, int32_t count) {
    st_kfd_gpu all[MOST_GPUS];
    int32_t chosen = 0;
    if (visible == NULL) return count;
    if (count > MOST_GPUS) count = MOST_GPUS;
    memcpy(all, gpus, (size_t)count * sizeof *all);
    while (chosen < count) {
        visible += strspn(visible, " ");
        const size_t entry = strcspn(visible, ", ");
        const int32_t found = find_named(visible, entry, all, count, chosen);
        if (found < 0) break;
        gpus[chosen++] = all[found];
        visible += strcspn(visible, ",");
        if (*visible != ',') break;
        visible++;
    }
    return chosen;
}
