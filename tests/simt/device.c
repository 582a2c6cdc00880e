/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* device.c - GPUs that are this processor: what they say of themselves, and contexts. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "block.h"
#include "stand_in.h"

enum { MOST_PUSHED = 16, VERSION = 12090, MULTIPROCESSORS = 4 };

/* A device's primary context, or one that a program made for itself. */
struct context {
    int device, retained;
    struct context *next; /* of those that programs made */
};

static struct context contexts[MOST_DEVICES], *own_contexts;

static _Thread_local struct {
    const struct context *contexts[MOST_PUSHED];
    int count;
    int chosen; /* by HIP's call, counted from 1 */
} pushed;

static int number_in(const char *variable, int otherwise) {
    const char *const text = getenv(variable);
    return text == NULL || *text == '\0' ? otherwise : atoi(text);
}

int device_count(void) { return number_in("ST_SIMT_DEVICES", 1); }
int architecture(void) { return number_in("ST_SIMT_ARCHITECTURE", 90); }
int current_device(void) { return pushed.count == 0 ? pushed.chosen - 1 : pushed.contexts[pushed.count - 1]->device; }
const void *current_context(void) {
    return pushed.count > 0 ? pushed.contexts[pushed.count - 1] : pushed.chosen > 0 ? &contexts[pushed.chosen - 1] : NULL;
}
void choose_device(int device) { pushed.chosen = device + 1; }

/* ---- starting, and what errors mean --------------------------------------------------------------------------------- */

int cuInit(unsigned flags) {
    CALL(NOTHING);
    if (flags != 0) return ST_CUDA_INVALID_VALUE;
    return device_count() == 0 ? ST_CUDA_NO_DEVICE : 0;
}

static const struct {
    int error;
    const char *name, *text;
} errors[] = {{ST_CUDA_SUCCESS, "CUDA_SUCCESS", "no error"},
              {ST_CUDA_INVALID_VALUE, "CUDA_ERROR_INVALID_VALUE", "invalid argument"},
              {ST_CUDA_OUT_OF_MEMORY, "CUDA_ERROR_OUT_OF_MEMORY", "out of memory"},
              {ST_CUDA_NOT_INITIALIZED, "CUDA_ERROR_NOT_INITIALIZED", "initialization error"},
              {ST_CUDA_NO_DEVICE, "CUDA_ERROR_NO_DEVICE", "no CUDA-capable device is detected"},
              {ST_CUDA_INVALID_IMAGE, "CUDA_ERROR_INVALID_IMAGE", "device kernel image is invalid"},
              {INVALID_CONTEXT, "CUDA_ERROR_INVALID_CONTEXT", "invalid device context"},
              {ST_CUDA_NO_BINARY, "CUDA_ERROR_NO_BINARY_FOR_GPU", "no kernel image is available for execution on the device"},
              {NOT_FOUND, "CUDA_ERROR_NOT_FOUND", "named symbol not found"},
              {ST_CUDA_NOT_READY, "CUDA_ERROR_NOT_READY", "device not ready"},
              {ST_CUDA_ILLEGAL_ADDRESS, "CUDA_ERROR_ILLEGAL_ADDRESS", "an illegal memory access was encountered"},
              {LAUNCH_RESOURCES, "CUDA_ERROR_LAUNCH_OUT_OF_RESOURCES", "too many resources requested for launch"},
              {LAUNCH_FAILED, "CUDA_ERROR_LAUNCH_FAILED", "unspecified launch failure"},
              {ST_CUDA_CAPTURE_UNSUPPORTED, "CUDA_ERROR_STREAM_CAPTURE_UNSUPPORTED", "operation not permitted when stream is capturing"},
              {CAPTURE_INVALIDATED, "CUDA_ERROR_STREAM_CAPTURE_INVALIDATED", "operation failed due to a previous error during capture"},
              {UNKNOWN, "CUDA_ERROR_UNKNOWN", "unknown error"}};

int cuGetErrorName(int error, const char **name) {
    for (size_t i = 0; i < sizeof errors / sizeof errors[0]; i++)
        if (errors[i].error == error) {
            *name = errors[i].name;
            return 0;
        }
    *name = NULL;
    return ST_CUDA_INVALID_VALUE;
}

/* Of a kernel's fault the text says what the kernel did. */
int cuGetErrorString(int error, const char **text) {
    for (size_t i = 0; i < sizeof errors / sizeof errors[0]; i++)
        if (errors[i].error == error) {
            *text = error == LAUNCH_FAILED && why_broken() != NULL ? why_broken() : errors[i].text;
            return 0;
        }
    *text = NULL;
    return ST_CUDA_INVALID_VALUE;
}

int cuDriverGetVersion(int *version) {
    CALL(NOTHING);
    *version = VERSION;
    return 0;
}

/* ---- devices and their contexts ------------------------------------------------------------------------------------- */

/* NVML lists GPUs in the order of the bus. With ST_SIMT_REVERSED=1, CUDA has the opposite one, which no estimate finds. */
static int place_on_bus(int device) { return number_in("ST_SIMT_REVERSED", 0) ? device_count() - 1 - device : device; }

int cuDeviceGetCount(int *count) {
    CALL(STARTED);
    *count = device_count();
    return 0;
}

int cuDeviceGet(int *device, int ordinal) {
    CALL(STARTED);
    if (ordinal < 0 || ordinal >= device_count()) return ST_CUDA_INVALID_VALUE;
    *device = ordinal;
    return 0;
}

int cuDeviceGetUuid_v2(unsigned char uuid[16], int device) {
    CALL(STARTED);
    memset(uuid, 0x51, 16);
    uuid[15] = (unsigned char)place_on_bus(device);
    return 0;
}

int cuDeviceGetAttribute(int *value, int attribute, int device) {
    CALL(STARTED);
    if (device < 0 || device >= device_count()) return ST_CUDA_INVALID_VALUE;
    switch (attribute) {
        case ST_CUDA_MAX_THREADS: *value = SIMT_MOST_THREADS; break;
        case ST_CUDA_SHARED_BYTES: *value = SIMT_SHARED_BYTES; break;
        case ST_CUDA_WARP_SIZE: *value = (int)simt_lanes(); break;
        case ST_CUDA_MULTIPROCESSORS: *value = MULTIPROCESSORS; break;
        case ST_CUDA_L2_BYTES: *value = SIMT_CACHE_BYTES; break;
        case ST_CUDA_MAJOR: *value = architecture_of(place_on_bus(device)) / 10; break;
        case ST_CUDA_MINOR: *value = architecture_of(place_on_bus(device)) % 10; break;
        default: return ST_CUDA_INVALID_VALUE;
    }
    return 0;
}

int cuDevicePrimaryCtxRetain(void **context, int device) {
    CALL(STARTED);
    if (device < 0 || device >= device_count()) return ST_CUDA_INVALID_VALUE;
    contexts[device].device = device;
    contexts[device].retained++;
    *context = &contexts[device];
    return 0;
}

int cuDevicePrimaryCtxRelease_v2(int device) {
    CALL(STARTED);
    if (device < 0 || device >= device_count() || contexts[device].retained == 0) return INVALID_CONTEXT;
    contexts[device].retained--;
    return 0;
}

static bool is_context(const struct context *context) {
    for (int device = 0; device < device_count(); device++)
        if (context == &contexts[device]) return contexts[device].retained > 0;
    const struct context *own = own_contexts;
    while (own != NULL && own != context) own = own->next;
    return own != NULL;
}

int cuCtxPushCurrent_v2(void *context) {
    CALL(STARTED);
    if (!is_context(context) || pushed.count == MOST_PUSHED) return INVALID_CONTEXT;
    pushed.contexts[pushed.count++] = context;
    return 0;
}

int cuCtxPopCurrent_v2(void **context) {
    CALL(STARTED);
    if (pushed.count == 0) return INVALID_CONTEXT;
    const void *const was = pushed.contexts[--pushed.count];
    if (context != NULL) memcpy(context, &was, sizeof was);
    return 0;
}

#pragma GCC visibility push(default)
int cuCtxCreate_v2(void **context, unsigned flags, int device);
int cuCtxDestroy_v2(void *context);
int cuCtxSetCurrent(void *context);
int cuCtxGetCurrent(const void **context);
int cuCtxGetDevice(int *device);
#pragma GCC visibility pop

int cuCtxSetCurrent(void *context) {
    if (pushed.count > 0) pushed.count--;
    return context == NULL ? 0 : cuCtxPushCurrent_v2(context);
}

int cuCtxGetCurrent(const void **context) {
    CALL(STARTED);
    *context = current_context();
    return 0;
}

int cuCtxGetDevice(int *device) {
    CALL(IN_CONTEXT);
    *device = current_device();
    return 0;
}

/* The new one is the thread's current one. */
int cuCtxCreate_v2(void **context, unsigned flags, int device) {
    CALL(STARTED);
    struct context *const made = malloc(sizeof *made);
    if (flags != 0 || device < 0 || device >= device_count() || made == NULL || pushed.count == MOST_PUSHED) {
        free(made);
        return ST_CUDA_INVALID_VALUE;
    }
    *made = (struct context){device, 1, own_contexts};
    own_contexts = made;
    pushed.contexts[pushed.count++] = made;
    *context = made;
    return 0;
}

int cuCtxDestroy_v2(void *context) {
    CALL(STARTED);
    struct context **at = &own_contexts;
    while (*at != NULL && *at != context) at = &(*at)->next;
    if (*at == NULL) return INVALID_CONTEXT;
    *at = (*at)->next;
    if (pushed.count > 0 && pushed.contexts[pushed.count - 1] == context) pushed.count--;
    free(context);
    return 0;
}

unsigned long simt_left(void) {
    unsigned long retained = 0;
    for (int device = 0; device < MOST_DEVICES; device++) retained += (unsigned long)contexts[device].retained;
    for (const struct context *own = own_contexts; own != NULL; own = own->next) retained++;
    return retained + streams_left() + modules_left() + memory_left();
}
