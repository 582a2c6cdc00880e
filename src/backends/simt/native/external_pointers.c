/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* external_pointers.c - support for pointers and streams that the caller created with CUDA or HIP. */
#include <math.h>

#include "base/fail.h"
#include "gpu/device/device_memory.h"
#include "simt/interop.h"
#include "simt/native/simt_device.h"

/* The driver's attributes of a pointer: its memory type, its device, and the address range of its allocation. */
struct origin {
    unsigned type;
    int ordinal, is_reached; /* the device's ordinal; whether kernels in our context can access the memory */
    uint64_t start, bytes;
};

enum { ON_DEVICE = 2, ALIGNMENT = 256 };

/* Memory of another context is the device's as well. The driver says whether our kernels reach it; if not, they would end CUDA. */
static int ask_cuda(const st_cuda_table *call, uint64_t address, struct origin *origin) {
    int attributes[] = {ST_CUDA_POINTER_MEMORY_TYPE, ST_CUDA_POINTER_ORDINAL, ST_CUDA_POINTER_RANGE_START, ST_CUDA_POINTER_RANGE_SIZE};
    int reach = ST_CUDA_POINTER_ON_DEVICE;
    uint64_t reached = 0;
    void *values[] = {&origin->type, &origin->ordinal, &origin->start, &origin->bytes}, *reached_value[] = {&reached};
    const int error = call->pointer_attributes(4, attributes, values, address);
    origin->is_reached = call->pointer_attributes(1, &reach, reached_value, address) == ST_CUDA_SUCCESS && reached != 0;
    return error;
}

/*
 * HIP's attributes have sizes in 32 bits, number the types of memory by the version, and in ROCm 5 read through a pointer that is not
 * known. So the range is asked first; what the host reaches, unless it is managed, is the host's.
 */
static int ask_hip(const st_simt_library *library, uint64_t address, struct origin *origin) {
    int attributes[] = {ST_CUDA_POINTER_ORDINAL, ST_CUDA_POINTER_ON_HOST, ST_CUDA_POINTER_IS_MANAGED};
    uint64_t on_host = 0;
    uint32_t is_managed = 0;
    size_t bytes = 0;
    void *values[] = {&origin->ordinal, &on_host, &is_managed};
    if (library->hip.address_range(&origin->start, &bytes, address) != ST_CUDA_SUCCESS) return ST_CUDA_SUCCESS;
    const int error = library->cuda.pointer_attributes(3, attributes, values, address);
    origin->type = on_host == 0 || is_managed != 0 ? ON_DEVICE : 0;
    origin->bytes = bytes;
    origin->is_reached = 1;
    return error;
}

static int ask(const st_simt_device *device, const void *pointer, struct origin *origin) {
    const st_simt_library *library = device->library;
    st_simt_visit visit;
    *origin = (struct origin){0};
    int error = st_simt_enter(device, &visit);
    if (error != ST_CUDA_SUCCESS) return error;
    error = library->is_hip ? ask_hip(library, (uintptr_t)pointer, origin) : ask_cuda(&library->cuda, (uintptr_t)pointer, origin);
    st_simt_leave(device, &visit);
    return error;
}

static st_status check_ordinal(const st_simt_device *device, int owner, int own) {
    if (owner == own) return ST_OK;
    return st_fail(ST_E_ARGUMENT, "pointer belongs to %s device %d, and %s is device %d", device->library->name, owner, device->info.id,
                   own);
}

/* Opens a device, unless the pointer is another's: a CUDA context takes hundreds of megabytes on a GPU that may not be the program's. */
static st_status open_for(st_simt_device *device, const void *pointer) {
    int attributes[] = {ST_CUDA_POINTER_MEMORY_TYPE, ST_CUDA_POINTER_ORDINAL}, own = 0;
    struct origin origin = {0};
    void *values[] = {&origin.type, &origin.ordinal};
    const int is_known = !device->library->is_hip && atomic_load(&device->state) == ST_SIMT_CLOSED &&
                         device->library->cuda.pointer_attributes(2, attributes, values, (uintptr_t)pointer) == ST_CUDA_SUCCESS &&
                         origin.type == ON_DEVICE && st_simt_find_ordinal(device, &own) == ST_CUDA_SUCCESS;
    const st_status status = is_known ? check_ordinal(device, origin.ordinal, own) : ST_OK;
    return status == ST_OK ? st_simt_device_open(device) : status;
}

int st_simt_owns(const st_backend *backend, const void *pointer) {
    st_simt_device *device = ((st_gpu_self *)backend->self)->device;
    struct origin origin;
    return open_for(device, pointer) == ST_OK && ask(device, pointer, &origin) == ST_CUDA_SUCCESS && origin.type == ON_DEVICE &&
           origin.ordinal == device->ordinal;
}

static st_status check_pointer(st_simt_device *device, const void *pointer, uint64_t bytes) {
    const uint64_t address = (uint64_t)(uintptr_t)pointer;
    struct origin origin;
    st_status status = open_for(device, pointer);
    if (status == ST_OK) status = st_simt_answer(device, ask(device, pointer, &origin), "a caller's pointer");
    if (status != ST_OK) return status;
    if (origin.type != ON_DEVICE)
        return st_fail(ST_E_ARGUMENT, "pointer is not device memory; copy it there, or use st_execute_rank%s",
                       device->library->is_hip ? ". If another libamdhip64.so made it, name that one in ST_HIP_LIBRARY" : "");
    if ((status = check_ordinal(device, origin.ordinal, device->ordinal)) != ST_OK) return status;
    if (!origin.is_reached)
        return st_fail(
            ST_E_ARGUMENT,
            "pointer belongs to a CUDA context that the program made for itself, and kernels of %s cannot reach it; allocate it in "
            "the device's primary context, as cudaMalloc does",
            device->info.id);
    if (address < origin.start || address - origin.start > origin.bytes || bytes > origin.bytes - (address - origin.start))
        return st_fail(ST_E_ARGUMENT, "bytes is %llu, which extends past the end of the allocation", (unsigned long long)bytes);
    atomic_store(&device->knows_caller, 1);
    return ST_OK;
}

/* Checks what a caller cannot know: that we number the GPUs as the driver does, and share its copy of HIP, and so its streams. */
static st_status check_trusted(st_simt_device *device, const void *pointer, uint64_t bytes) {
    const st_status status = st_simt_device_open(device);
    if (status != ST_OK) return status;
    if (device->ordinal != device->number) return check_pointer(device, pointer, bytes);
    return device->library->is_hip && !atomic_load(&device->knows_caller) ? check_pointer(device, pointer, 1) : ST_OK;
}

st_status st_simt_wrap(const st_backend *backend, void *pointer, uint64_t bytes, int is_trusted, void **memory) {
    st_gpu_self *self = backend->self;
    const uint64_t address = (uint64_t)(uintptr_t)pointer;
    const st_status status = is_trusted ? check_trusted(self->device, pointer, bytes) : check_pointer(self->device, pointer, bytes);
    if (status != ST_OK) return status;
    /*
     * Kernels read whole words, and often several at once, so the binding starts at an aligned address. The driver aligns allocations at
     * least as strictly, so that address is still inside the allocation.
     */
    const uint64_t start = address / ALIGNMENT * ALIGNMENT;
    const st_gpu_memory made = {.users = 1,
                                .buffer = (void *)(uintptr_t)start,
                                .bytes = (address - start + bytes + 3) / 4 * 4,
                                .first = address - start,
                                .borrowed = 1};
    return st_gpu_memory_keep(self, made, memory);
}

uint64_t st_simt_address(const st_backend *backend, const void *handle) {
    st_simt_device *device = ((st_gpu_self *)backend->self)->device;
    const st_gpu_memory *memory = handle;
    st_gpu_ticket ticket;
    int done;
    if (st_simt_mark(device, &ticket, "a copy") != ST_OK || st_simt_wait(device, ticket, INFINITY, &done) != ST_OK) return 0;
    return (uint64_t)(uintptr_t)memory->buffer + memory->first;
}

st_status st_simt_finish_stream(const st_backend *backend, void *stream) {
    st_simt_device *device = ((st_gpu_self *)backend->self)->device;
    const st_cuda_table *call = &device->library->cuda;
    st_simt_visit visit;
    int captures = ST_CUDA_CAPTURE_NONE;
    const st_status status = st_simt_device_open(device);
    if (status != ST_OK) return status;
    int error = st_simt_enter(device, &visit);
    if (error == ST_CUDA_SUCCESS) {
        error = call->stream_captures(stream, &captures);
        if (error == ST_CUDA_SUCCESS && captures == ST_CUDA_CAPTURE_NONE) error = call->stream_finish(stream);
        st_simt_leave(device, &visit);
    }
    if (captures != ST_CUDA_CAPTURE_NONE)
        return st_fail(ST_E_STATE,
                       "stream captures a graph, and this plan was not prepared: call st_gpu_prepare before, and st_gpu_run_prepared here");
    return st_simt_answer(device, error, "a caller's stream");
}
