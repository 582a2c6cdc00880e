/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* device_memory.c - buffers as memory: made, shared, and copied to and from at any offset. */
#include "gpu/device/device_memory.h"

#include <string.h>

#include "base/fail.h"
#include "base/memory.h"
#include "base/poison.h"
#include "gpu/check/self_check.h"

void st_gpu_memory_hold(st_gpu_memory *memory) { atomic_fetch_add(&memory->users, 1); }

void st_gpu_memory_drop(st_gpu_self *self, st_gpu_memory *memory) {
    if (atomic_fetch_sub(&memory->users, 1) > 1) return;
    if (!memory->borrowed) self->calls->free(self->device, memory->buffer);
    st_release(&self->host, memory, sizeof *memory);
}

st_status st_gpu_memory_keep(st_gpu_self *self, st_gpu_memory made, void **memory) {
    st_gpu_memory *kept = st_allocate(&self->host, sizeof *kept);
    if (kept == NULL) return st_fail(ST_E_MEMORY, "no memory to keep track of device memory");
    *kept = made;
    *memory = kept;
    return ST_OK;
}

st_status st_gpu_memory_create(void *argument, uint64_t bytes, void **memory) {
    st_gpu_self *self = argument;
    st_gpu_memory made = {.users = 1, .bytes = st_gpu_words(bytes)};
    st_gpu_opened opened;
    st_status status = st_gpu_open(self, &opened);
    if (status == ST_OK) status = self->calls->make(self->device, made.bytes, &made.buffer);
    if (status == ST_E_CAPACITY) return st_fail(ST_E_MEMORY, "%s", st_last_message());
    if (status != ST_OK) return status;
    if (st_is_poisoning())
        status = st_poison_buffer(&self->host, self->calls->upload, self->device, made.buffer, made.bytes, ST_POISON_WORD);
    if (status == ST_OK) status = st_gpu_memory_keep(self, made, memory);
    if (status != ST_OK) self->calls->free(self->device, made.buffer);
    return status;
}

void st_gpu_memory_destroy(void *self, void *memory) { st_gpu_memory_drop(self, memory); }

st_status st_gpu_memory_needs(const char *missing, const char *use) {
    return missing == NULL ? ST_OK : st_fail(ST_E_UNSUPPORTED, "%s: the buffer was made without %s", use, missing);
}

st_status st_gpu_place_check(const st_backend_place *place, uint64_t size, const char *use) {
    if (st_gpu_place_offset(place) % size == 0) return ST_OK;
    return st_fail(ST_E_ARGUMENT, "%s: the pointer is not aligned to its %llu-byte element", use, (unsigned long long)size);
}

/* Bytes of one word, whose others must stay as they are: another thread may be writing those. */
static st_status patch(st_gpu_self *self, const st_gpu_memory *memory, uint64_t offset, const void *source, uint64_t bytes) {
    char word[4];
    st_status status = st_gpu_memory_needs(memory->no_download, "an upload that is not a multiple of 4");
    if (status != ST_OK) return status;
    pthread_mutex_lock(&self->patches);
    status = self->calls->download(self->device, memory->buffer, offset / 4 * 4, word, sizeof word);
    if (status == ST_OK) {
        memcpy(word + offset % 4, source, (size_t)bytes);
        status = self->calls->upload(self->device, memory->buffer, offset / 4 * 4, word, sizeof word);
    }
    pthread_mutex_unlock(&self->patches);
    return status;
}

/* A range as the bytes before the first whole word, whole words, and the rest. */
struct parts {
    uint64_t head, middle, tail;
};

static struct parts parts_of(uint64_t offset, uint64_t bytes) {
    const uint64_t before = (4 - offset % 4) % 4, head = before < bytes ? before : bytes;
    return (struct parts){head, (bytes - head) / 4 * 4, (bytes - head) % 4};
}

st_status st_gpu_memory_upload(void *argument, void *target, uint64_t offset, const void *source, uint64_t bytes) {
    st_gpu_self *self = argument;
    const st_gpu_memory *memory = target;
    offset += memory->first;
    const struct parts parts = parts_of(offset, bytes);
    const char *from = source;
    st_status status = self->calls->check(self->device);
    if (status == ST_OK) status = st_gpu_memory_needs(memory->no_upload, "an upload");
    if (status == ST_OK && parts.head > 0) status = patch(self, memory, offset, from, parts.head);
    if (status == ST_OK && parts.middle > 0)
        status = self->calls->upload(self->device, memory->buffer, offset + parts.head, from + parts.head, parts.middle);
    if (status == ST_OK && parts.tail > 0)
        status = patch(self, memory, offset + parts.head + parts.middle, from + parts.head + parts.middle, parts.tail);
    return status;
}

/* Bytes of one word. */
static st_status pick(st_gpu_self *self, const st_gpu_memory *memory, uint64_t offset, void *target, uint64_t bytes) {
    char word[4];
    const st_status status = self->calls->download(self->device, memory->buffer, offset / 4 * 4, word, sizeof word);
    if (status == ST_OK) memcpy(target, word + offset % 4, (size_t)bytes);
    return status;
}

st_status st_gpu_memory_download(void *argument, void *source, uint64_t offset, void *target, uint64_t bytes) {
    st_gpu_self *self = argument;
    const st_gpu_memory *memory = source;
    offset += memory->first;
    const struct parts parts = parts_of(offset, bytes);
    char *to = target;
    st_status status = self->calls->check(self->device);
    if (status == ST_OK) status = st_gpu_memory_needs(memory->no_download, "a download");
    if (status == ST_OK && parts.head > 0) status = pick(self, memory, offset, to, parts.head);
    if (status == ST_OK && parts.middle > 0)
        status = self->calls->download(self->device, memory->buffer, offset + parts.head, to + parts.head, parts.middle);
    if (status == ST_OK && parts.tail > 0)
        status = pick(self, memory, offset + parts.head + parts.middle, to + parts.head + parts.middle, parts.tail);
    return status;
}
