/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* mirror.c - see mirror.h. */
#include "autograd/device/mirror.h"

#include "autograd/locks.h"
#include "autograd/reserved_pages.h"
#include "base/memory.h"

typedef struct mirror {
    st_lock lock; /* held during transfers */
    _Atomic int state;
    _Atomic bool was_on_host;
    st_accelerator *device;
    st_accel_buffer *buffer; /* NULL until it is needed */
    st_dtype dtype;
    int64_t count;
} mirror;

static mirror *mirror_of(const void *block) { return block != NULL ? atomic_load(st_attachment_of(block)) : NULL; }

/* Parameters are on no tape, and threads with tapes of their own may share them. So this lock does not depend on a graph. */
static int lock(mirror *m) { return st_lock_wait(&m->lock, st_thread_token()); }

/* ---- blocks ---- */

typedef struct block_header {
    _Atomic(void *) attachment; /* must be the first member */
    bool is_reserved;
} block_header;

void *st_block_allocate(const st_host *host, const st_value *like) {
    const size_t size = st_bytes_of(like);
    if (size == 0 || size >= SIZE_MAX - ST_BLOCK_HEADER) return NULL;
    block_header *header = st_lives_on_device(like) && size > ST_MAX_UNRESERVED ? st_reserve_pages(host, size + ST_BLOCK_HEADER) : NULL;
    if (header != NULL)
        header->is_reserved = true;
    else
        header = st_allocate_zeroed(host, size + ST_BLOCK_HEADER);
    return header != NULL ? (char *)header + ST_BLOCK_HEADER : NULL;
}

void st_block_release(const st_host *host, void *block, size_t size) {
    if (block == NULL) return;
    st_mirror_free(host, mirror_of(block));
    block_header *header = (block_header *)st_attachment_of(block);
    if (header->is_reserved)
        st_unreserve_pages(header, size + ST_BLOCK_HEADER);
    else
        st_release(host, header, size + ST_BLOCK_HEADER);
}

void st_mirror_free(const st_host *host, void *attachment) {
    mirror *m = attachment;
    if (m == NULL) return;
    if (m->buffer != NULL) st_accel_give(m->device, m->buffer);
    st_release(host, m, sizeof *m);
}

/* ---- states ---- */

int st_mirror_state(const void *block) {
    const mirror *m = mirror_of(block);
    return m != NULL ? m->state : ST_ON_HOST;
}

bool st_mirror_was_on_host(const void *block) {
    const mirror *m = mirror_of(block);
    return m->was_on_host || (m->state & ST_ON_HOST);
}

void st_mirror_set(void *block, int state) { mirror_of(block)->state = state; }

void st_mirror_outdate(void *block, int all) {
    mirror *m = mirror_of(block);
    if (m != NULL && (all || (m->state & ST_ON_HOST))) m->state = ST_ON_HOST;
}

/* ---- transfers ---- */

static st_status download(mirror *m, const void *block) {
    if (m->state & ST_ON_HOST) return ST_OK;
    m->was_on_host = true;
    const st_status status = st_accel_download(m->device, m->buffer, m->dtype, 0, m->count, (void *)(uintptr_t)block);
    if (status == ST_OK) m->state |= ST_ON_HOST;
    return status;
}

st_status st_mirror_fetch(const void *block) {
    mirror *m = mirror_of(block);
    st_accel_spoil_recording(ST_READS_ON_HOST);
    if (m == NULL) return ST_OK;
    const int is_taken = lock(m);
    const st_status status = download(m, block);
    st_lock_leave(&m->lock, is_taken);
    return status;
}

st_status st_mirror_claim(void *block, int keeps) {
    const st_status status = keeps ? st_mirror_fetch(block) : ST_OK;
    if (status == ST_OK) st_mirror_outdate(block, 1);
    return status;
}

st_status st_mirror_remove(const st_host *host, void *block) {
    const st_status status = st_mirror_fetch(block);
    if (status == ST_OK && block != NULL) st_mirror_free(host, atomic_exchange(st_attachment_of(block), NULL));
    return status;
}

static mirror *attach(const st_host *host, void *block) {
    void *found = mirror_of(block);
    if (found != NULL) return found;
    mirror *made = st_allocate_zeroed(host, sizeof *made);
    if (made == NULL) return NULL;
    made->state = ST_ON_HOST;
    if (atomic_compare_exchange_strong(st_attachment_of(block), &found, made)) return made;
    st_release(host, made, sizeof *made);
    return found;
}

/* Narrow integers are widened on a device, so only those that are stored as they are can share a buffer. */
static int have_same_format(st_dtype a, st_dtype b) {
    const int64_t size = st_tensor_dtype_size(a);
    return a == b || (size == st_accel_size(a) && size == st_accel_size(b) && size == st_tensor_dtype_size(b));
}

static st_status acquire(mirror *m, const st_ndarray *array, int access, st_accel_buffer **replaced) {
    const st_dtype dtype = st_real_dtype(array->dtype);
    st_status status = ST_OK;
    if (m->buffer != NULL && (m->device != array->device || !have_same_format(m->dtype, dtype))) {
        if ((status = download(m, array->block)) != ST_OK) return status;
        if (m->device == array->device)
            *replaced = m->buffer;
        else
            st_accel_give(m->device, m->buffer);
        m->buffer = NULL;
        m->state = ST_ON_HOST;
    }
    if (m->buffer == NULL) {
        m->device = array->device;
        m->dtype = dtype;
        m->count = (int64_t)array->block_bytes / st_tensor_dtype_size(dtype);
        status = st_accel_take(m->device, m->dtype, m->count, access != ST_OVERWRITE, &m->buffer);
        if (status == ST_OK) st_accel_track_copies(m->buffer, &m->state);
    }
    if (status != ST_OK || access != ST_KEEP || (m->state & ST_ON_DEVICE)) return status;
    m->was_on_host = true;
    status = st_accel_upload(m->device, m->buffer, m->dtype, 0, m->count, array->block);
    if (status == ST_OK) m->state |= ST_ON_DEVICE;
    return status;
}

st_status st_mirror_acquire(const st_host *host, const st_ndarray *array, int access, st_accel_buffer **buffer,
                            st_accel_buffer **replaced) {
    mirror *m = attach(host, array->block);
    if (m == NULL) return st_fail(ST_E_MEMORY, "no memory to track a device buffer");
    const int is_taken = lock(m);
    const st_status status = acquire(m, array, access, replaced);
    *buffer = m->buffer;
    st_lock_leave(&m->lock, is_taken);
    return status;
}
