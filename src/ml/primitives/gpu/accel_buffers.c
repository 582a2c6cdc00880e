/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * accel_buffers.c - the pool of an accelerator's buffers, and copies to and from the host.
 *
 * There are four size classes per power of two, each with a free list, and the limit on idle memory follows the peak of used memory. So a
 * training loop allocates nothing after its first steps. The backends' own pool has a fixed limit, and every free on CUDA waits.
 *
 * Batches of varying length overflow that limit. From then on, an array may take an idle buffer of up to twice its class. Before, it may
 * not, because parameters and optimizer state would hold the surplus for good. Nor may it once the device has been full, because the
 * surplus of a live array cannot be reclaimed.
 */
#include <string.h>

#include "base/fork_detection.h"
#include "base/memory.h"
#include "base/poison.h"
#include "primitives/cursor.h"
#include "primitives/gpu/accel_recording.h"

/* The pool is emptied before it would hold more than twice the peak and this. */
static const uint64_t SPARE_BYTES = (uint64_t)256 << 20;

/* Copies are staged in pieces of this many elements. */
enum { PIECE = 1 << 22 };

/* Drivers copy multiples of this many bytes, at such offsets. */
enum { WORD = 4 };

static st_status no_storage(st_dtype dtype) { return st_fail(ST_E_UNSUPPORTED, "GPUs hold no %s tensors", st_tensor_dtype_name(dtype)); }

enum { CLASSES_PER_DOUBLING = 4 };

/* Rounds *bytes up to 4, 5, 6 or 7 times a power of two, and returns the number of that size. */
static int32_t size_class_of(uint64_t *bytes) {
    const uint64_t last = (*bytes > ST_BINDING_ALIGNMENT ? *bytes : ST_BINDING_ALIGNMENT) - 1;
    const int shift = 61 - __builtin_clzll(last);
    *bytes = ((last >> shift) + 1) << shift;
    return CLASSES_PER_DOUBLING * shift + (int32_t)(last >> shift & 3);
}

void st_accel_pool_empty(st_accelerator *device) {
    for (int i = 0; i < ST_SIZE_CLASSES; i++)
        while (device->idle[i] != NULL) {
            st_accel_buffer *buffer = device->idle[i];
            device->idle[i] = buffer->next;
            *(buffer->newer != NULL ? &buffer->newer->older : &device->allocated) = buffer->older;
            if (buffer->older != NULL) buffer->older->newer = buffer->newer;
            device->counts.reserved_bytes -= buffer->bytes;
            device->calls->free(device->driver, buffer->handle);
            st_release(&device->host, buffer, sizeof *buffer);
        }
}

static st_status trim(st_accelerator *device) {
    const st_status status = st_accel_flush(device);
    if (status == ST_OK) st_accel_pool_empty(device);
    return status;
}

/* A driver may keep freed memory until the work that used it is done. */
static st_status reclaim(st_accelerator *device) {
    st_gpu_ticket ticket;
    device->was_full = true;
    st_status status = trim(device);
    if (status == ST_OK) status = device->calls->mark(device->driver, &ticket);
    return status == ST_OK ? device->calls->finish(device->driver, ticket, "freeing memory") : status;
}

static st_status allocate(st_accelerator *device, uint64_t bytes, int32_t size_class, st_accel_buffer **out) {
    st_accel_counts *counts = &device->counts;
    const bool overflows = counts->reserved_bytes > 2 * counts->peak_bytes + SPARE_BYTES;
    device->sizes_vary |= overflows;
    st_status status = overflows ? trim(device) : ST_OK;
    if (status != ST_OK) return status;
    st_accel_buffer *buffer = st_allocate(&device->host, sizeof *buffer);
    if (buffer == NULL) return st_fail(ST_E_MEMORY, "no memory to keep track of a buffer");
    *buffer = (st_accel_buffer){.bytes = bytes, .size_class = size_class};
    status = device->calls->make(device->driver, bytes, &buffer->handle);
    if (status == ST_E_MEMORY && (status = reclaim(device)) == ST_OK) status = device->calls->make(device->driver, bytes, &buffer->handle);
    if (status != ST_OK) {
        st_release(&device->host, buffer, sizeof *buffer);
        if (status != ST_E_MEMORY) return status;
        return st_fail(ST_E_MEMORY, "device %s is out of memory: %llu bytes were requested, and tensors hold %llu", device->info.id,
                       (unsigned long long)bytes, (unsigned long long)counts->reserved_bytes);
    }
    buffer->older = device->allocated;
    if (buffer->older != NULL) buffer->older->newer = buffer;
    device->allocated = buffer;
    counts->buffers++;
    counts->reserved_bytes += bytes;
    *out = buffer;
    return ST_OK;
}

/* Uploads overtake the launches that are still queued, so those that use the buffer go first. Gives the buffer back on failure. */
static st_status poison(st_accelerator *device, st_accel_buffer **taken) {
    st_accel_buffer *buffer = *taken;
    st_status status = buffer->batch == device->batch ? st_accel_flush(device) : ST_OK;
    if (status == ST_OK)
        status = st_poison_buffer(&device->host, device->calls->upload, device->driver, buffer->handle, buffer->bytes, ST_POISON_WORD);
    if (status == ST_OK) return ST_OK;
    st_accel_pool_give(device, buffer);
    *taken = NULL;
    return status;
}

/* Removes the smallest idle buffer that suits from its list. Returns NULL if there is none. */
static st_accel_buffer *take_idle(st_accelerator *device, int32_t min_class, int32_t max_class, int for_upload) {
    for (int32_t size_class = min_class; size_class <= max_class; size_class++)
        for (st_accel_buffer **link = &device->idle[size_class]; *link != NULL; link = &(*link)->next) {
            st_accel_buffer *buffer = *link;
            if (for_upload && buffer->batch == device->batch) continue;
            *link = buffer->next;
            return buffer;
        }
    return NULL;
}

st_status st_accel_pool_take(st_accelerator *device, st_dtype dtype, int64_t count, int for_upload, st_accel_buffer **buffer) {
    const uint64_t size = (uint64_t)st_accel_size(dtype), max_bytes = device->opened.buffer_bytes / ST_VECTOR_BYTES * ST_VECTOR_BYTES;
    *buffer = NULL;
    if (size == 0) return no_storage(dtype);
    if ((uint64_t)count > max_bytes / size)
        return st_fail(ST_E_MEMORY,
                       "device %s is out of memory: a tensor of %lld elements exceeds its largest buffer, of %llu bytes; "
                       "use a smaller batch and accumulate gradients, or compute the tensor in chunks",
                       device->info.id, (long long)count, (unsigned long long)max_bytes);
    uint64_t bytes = (uint64_t)count * size;
    const int32_t size_class = size_class_of(&bytes);
    st_recording *recording = st_recording_on(device);
    st_accel_buffer **link = recording != NULL ? st_recording_idle(recording, size_class) : NULL;
    if (link != NULL && *link != NULL) { /* it still counts as used */
        *buffer = *link;
        *link = (*buffer)->next;
        (*buffer)->is_given = 0;
        (*buffer)->array_bytes = (uint64_t)count * size;
        return ST_OK;
    }
    if (bytes > max_bytes) bytes = max_bytes;
    /* A recording keeps its buffers, and reuses each only within its class. */
    const bool takes_larger = device->sizes_vary && !device->was_full && recording == NULL;
    *buffer = take_idle(device, size_class, size_class + (takes_larger ? CLASSES_PER_DOUBLING : 0), for_upload);
    if (*buffer == NULL) {
        const st_status status = allocate(device, bytes, size_class, buffer);
        if (*buffer == NULL) return status;
    }
    (*buffer)->array_bytes = (uint64_t)count * size;
    (*buffer)->used_bytes = bytes;
    device->counts.used_bytes += bytes;
    if (device->counts.used_bytes > device->counts.peak_bytes) device->counts.peak_bytes = device->counts.used_bytes;
    if (recording != NULL) st_recording_adopt(recording, *buffer);
    return recording == NULL && st_is_poisoning() ? poison(device, buffer) : ST_OK;
}

void st_accel_pool_give(st_accelerator *device, st_accel_buffer *buffer) {
    if (buffer == NULL) return;
    st_accel_buffer **list = &device->idle[buffer->size_class];
    buffer->provenance = (st_provenance){0};
    buffer->copies = NULL;
    buffer->is_given = buffer->pins > 0;
    if (buffer->is_given) {
        st_recording *recording = buffer->pins == 1 ? st_recording_that_owns(buffer) : NULL;
        if (recording == NULL) return;
        list = st_recording_idle(recording, buffer->size_class);
    } else {
        device->counts.used_bytes -= buffer->used_bytes;
    }
    buffer->next = *list;
    *list = buffer;
}

void st_accel_track_copies(st_accel_buffer *buffer, _Atomic int *copies) { buffer->copies = copies; }

st_status st_accel_take(st_accelerator *device, st_dtype dtype, int64_t count, int for_upload, st_accel_buffer **buffer) {
    *buffer = NULL;
    const st_status status = st_accel_lock(device);
    return status != ST_OK ? status : st_accel_unlock(device, st_accel_pool_take(device, dtype, count, for_upload, buffer));
}

void st_accel_give(st_accelerator *device, st_accel_buffer *buffer) {
    if (buffer == NULL) return;
    if (device->forks != st_forks()) { /* the memory is the parent's */
        st_release(&device->host, buffer, sizeof *buffer);
        return;
    }
    pthread_mutex_lock(&device->lock);
    st_accel_pool_give(device, buffer);
    pthread_mutex_unlock(&device->lock);
}

st_status st_accel_trim(st_accelerator *device) {
    const st_status status = st_accel_lock(device);
    if (status != ST_OK) return status;
    device->sizes_vary = false;
    return st_accel_unlock(device, trim(device));
}

/* ---- copies ---- */

/* A driver may stage an upload in the device's memory, so it can run out as an allocation does. */
static st_status upload_bytes(st_accelerator *device, void *handle, uint64_t offset, const void *memory, uint64_t bytes) {
    st_status status = device->calls->upload(device->driver, handle, offset, memory, bytes);
    if (status == ST_E_MEMORY && (status = reclaim(device)) == ST_OK)
        status = device->calls->upload(device->driver, handle, offset, memory, bytes);
    device->counts.uploaded += bytes;
    return status;
}

static st_status upload(st_accelerator *device, st_accel_buffer *buffer, st_dtype dtype, int64_t offset, int64_t count, const char *host) {
    const int64_t size = st_accel_size(dtype);
    const int is_whole = offset == 0 && (uint64_t)(count * size) >= buffer->array_bytes;
    const size_t staging_bytes = st_accel_stored_as(dtype) == dtype ? 0 : (size_t)(st_least(count, PIECE) * size);
    void *staging = st_allocate(&device->host, staging_bytes);
    if (staging_bytes > 0 && staging == NULL) return st_fail(ST_E_MEMORY, "no memory to convert elements for an upload");
    st_status status = buffer->batch == device->batch ? st_accel_flush(device) : ST_OK;
    if (status == ST_OK && count * size % WORD != 0) {
        uint16_t last[2] = {0};
        memcpy(last, host + --count * size, sizeof last[0]);
        status = upload_bytes(device, buffer->handle, (uint64_t)((offset + count) * size), last, sizeof last);
    }
    for (int64_t done = 0, some; done < count && status == ST_OK; done += some) {
        const void *from = host + done * st_tensor_dtype_size(dtype);
        some = staging != NULL ? st_least(count - done, PIECE) : count;
        if (staging != NULL) device->convert(device->isa, some, dtype, from, st_accel_stored_as(dtype), staging);
        status = upload_bytes(device, buffer->handle, (uint64_t)((offset + done) * size), staging != NULL ? staging : from,
                              (uint64_t)(some * size));
    }
    st_release(&device->host, staging, staging_bytes);
    /* Uploaded elements depend on no kernel, but those that remain of an earlier result keep its faults. */
    if (status == ST_OK && (is_whole || !buffer->provenance.is_written))
        buffer->provenance = (st_provenance){.waits = UINT64_MAX, .is_written = 1};
    return status;
}

st_status st_accel_upload(st_accelerator *device, st_accel_buffer *buffer, st_dtype dtype, int64_t offset, int64_t count,
                          const void *host) {
    if (st_accel_size(dtype) == 0) return no_storage(dtype);
    if (offset * st_accel_size(dtype) % WORD != 0) return st_fail(ST_E_ARGUMENT, "an upload of two-byte elements needs an even offset");
    st_status status = st_accel_lock(device);
    if (status != ST_OK) return status;
    st_recording *recording = st_recording_that_owns(buffer);
    if (recording == NULL) return st_accel_unlock(device, upload(device, buffer, dtype, offset, count, host));

    st_accel_array from = st_accel_contiguous(NULL, dtype, 1, &count), to = st_accel_contiguous(buffer, dtype, 1, &count);
    to.offset = offset;
    status = st_recording_take_constant(recording, dtype, count, host, &from.buffer);
    if (status == ST_OK) status = upload(device, from.buffer, dtype, 0, count, host);
    return st_accel_unlock(device, status) == ST_OK ? st_accel_copy(device, &from, &to) : status;
}

typedef struct download_piece {
    st_accelerator *device;
    st_dtype dtype;
    int64_t count;
    char *to;
    int64_t skipped; /* bytes of the first word */
} download_piece;

static void store_piece(void *argument, const void *memory) {
    const download_piece *piece = argument;
    if (st_accel_stored_as(piece->dtype) == piece->dtype)
        memcpy(piece->to, (const char *)memory + piece->skipped, (size_t)(piece->count * st_accel_size(piece->dtype)));
    else
        piece->device->convert(piece->device->isa, piece->count, st_accel_stored_as(piece->dtype), memory, piece->dtype, piece->to);
}

st_status st_accel_download(st_accelerator *device, st_accel_buffer *buffer, st_dtype dtype, int64_t offset, int64_t count, void *host) {
    const int64_t size = st_accel_size(dtype);
    if (size == 0) return no_storage(dtype);
    if (st_recording_on(device) != NULL) st_accel_spoil_recording(ST_READS_ON_HOST);
    st_status status = st_accel_lock(device);
    if (status != ST_OK) return status;
    for (int64_t done = 0; done < count && status == ST_OK; done += PIECE) {
        const int64_t start = (offset + done) * size, skipped = start % WORD;
        download_piece piece = {device, dtype, st_least(count - done, PIECE), (char *)host + done * st_tensor_dtype_size(dtype), skipped};
        const int64_t words = (skipped + piece.count * size + WORD - 1) / WORD;
        const st_gpu_span span = {buffer->handle, (uint64_t)(start - skipped), (uint64_t)(words * WORD)};
        status = st_accel_wait(device, &span, store_piece, &piece);
        if (status == ST_OK) status = st_faults_report(device, buffer);
        device->counts.downloaded += span.bytes;
    }
    return st_accel_unlock(device, status);
}
