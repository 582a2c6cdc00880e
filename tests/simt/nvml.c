/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* nvml.c - how GPUs are listed without starting CUDA. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "stand_in.h"

enum { INVALID_ARGUMENT = 2, MISSING = 6 };

static int handles[MOST_DEVICES];

static int number_of(const void *device) { return (int)((const int *)device - handles); }

static int put(char *text, unsigned bytes, const char *value) {
    return snprintf(text, bytes, "%s", value) < (int)bytes ? 0 : INVALID_ARGUMENT;
}

int nvmlInit_v2(void) {
    CALL(NOTHING);
    return 0;
}

int nvmlShutdown(void) {
    CALL(NOTHING);
    return 0;
}

const char *nvmlErrorString(int error) {
    return error == MISSING ? "Not Found" : error == INVALID_ARGUMENT ? "Invalid Argument" : "Unknown Error";
}

int nvmlDeviceGetCount_v2(unsigned *count) {
    CALL(NOTHING);
    *count = (unsigned)device_count();
    return 0;
}

int nvmlDeviceGetHandleByIndex_v2(unsigned index, void **device) {
    CALL(NOTHING);
    if (index >= (unsigned)device_count()) return INVALID_ARGUMENT;
    *device = &handles[index];
    return 0;
}

/* As cuDeviceGetUuid_v2 has it. */
static void write_uuid(int number, char uuid[48]) { snprintf(uuid, 48, "GPU-51515151-5151-5151-5151-5151515151%02x", (unsigned)number); }

int nvmlDeviceGetUUID(void *device, char *uuid, unsigned bytes) {
    CALL(NOTHING);
    char text[48];
    write_uuid(number_of(device), text);
    return put(uuid, bytes, text);
}

int nvmlDeviceGetHandleByUUID(const char *uuid, void **device) {
    CALL(NOTHING);
    for (int i = 0; i < device_count(); i++) {
        char text[48];
        write_uuid(i, text);
        if (strcmp(uuid, text) != 0) continue;
        *device = &handles[i];
        return 0;
    }
    return MISSING;
}

int nvmlDeviceGetName(void *device, char *name, unsigned bytes) {
    CALL(NOTHING);
    (void)device;
    return put(name, bytes, "SIMT software GPU");
}

int nvmlSystemGetDriverVersion(char *version, unsigned bytes) {
    CALL(NOTHING);
    return put(version, bytes, "software 1");
}

int nvmlSystemGetCudaDriverVersion_v2(int *version) {
    CALL(NOTHING);
    const char *const major = getenv("ST_SIMT_CUDA"); /* such as 13 */
    *version = major == NULL ? 12090 : 1000 * atoi(major);
    return 0;
}

/* The last one that is named counts for all behind it. */
int architecture_of(int device) {
    const char *next = getenv("ST_SIMT_ARCHITECTURE");
    int own = architecture();
    for (int i = 0; i < device && next != NULL && (next = strchr(next, ',')) != NULL; i++) own = atoi(++next);
    return own;
}

int nvmlDeviceGetCudaComputeCapability(void *device, int *major, int *minor) {
    CALL(NOTHING);
    const int own = architecture_of(number_of(device));
    *major = own / 10;
    *minor = own % 10;
    return 0;
}

/* A small GPU's facts, so that plans are made for one. */
#define FACT(function, value)                                                                                                              \
    int function(void *device, unsigned *result) {                                                                                         \
        CALL(NOTHING);                                                                                                                     \
        (void)device;                                                                                                                      \
        *result = value;                                                                                                                   \
        return 0;                                                                                                                          \
    }
FACT(nvmlDeviceGetNumGpuCores, 512)
FACT(nvmlDeviceGetMemoryBusWidth, 128)
FACT(nvmlDeviceGetMaxPcieLinkGeneration, 4)
FACT(nvmlDeviceGetMaxPcieLinkWidth, 16)

int nvmlDeviceGetMaxClockInfo(void *device, int clock, unsigned *mhz) {
    CALL(NOTHING);
    const char *const step = getenv("ST_SIMT_MHZ_STEP"); /* by which each GPU on the bus is faster than the one before */
    *mhz = clock == 2 ? 7000 : (unsigned)(1500 + (step == NULL ? 0 : atoi(step) * number_of(device)));
    return 0;
}
