/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* fractal_scheduler.c - a ring of patches that recycles the oldest, behind one lock, and its fold outside of it. */
#include "zspace/fractal_scheduler.h"

#include <pthread.h>
#include <sched.h>
#include <stdatomic.h>
#include <string.h>

#include "base/checked.h"
#include "base/fail.h"
#include "base/fork_detection.h"
#include "base/fp_env.h"
#include "base/memory.h"
#include "base/resources.h"
#include "base/struct_size.h"

typedef struct slot {
    float *row;        /* the relation, behind room for what stands before it in a file */
    struct slot *next; /* of those that are free */
    st_patch_traits traits;
    int resident; /* in the ring */
    int folding;  /* being read by a fold */
} slot;

/*
 * A slot is free unless it is resident or folding. The ring has at most `capacity`, and the one fold that runs at a time has at
 * most as many; a push first lets go of a resident slot where there are `capacity`. So of 2 * capacity slots one is free for it.
 *
 * Only the rows of free slots are written to, under the mutex, and lent ones, which come into the ring under it. So what a fold
 * reads without the mutex was written before begin_fold held it, and is not written again until end_fold has.
 */
struct st_fractal_scheduler {
    st_context *context;
    size_t rows, cols, capacity;
    _Atomic uint32_t forks; /* st_forks() where the locks are known to be held by threads that are there */
    slot *slots;
    float *memory; /* of the rows that it was made with */

    pthread_mutex_t folds; /* held for a whole fold; taken before `mutex` */
    st_blend blend;
    slot **folded;

    pthread_mutex_t mutex; /* over all below */
    st_fractal_loan *loans;
    slot *free;
    slot **ring; /* patch number n, from 0, is at n % capacity */
    uint64_t pushed, popped, recycled;
};

static size_t resident(const st_fractal_scheduler *scheduler) {
    return (size_t)(scheduler->pushed - scheduler->popped - scheduler->recycled);
}

static slot **place_of(const st_fractal_scheduler *scheduler, uint64_t number) {
    return &scheduler->ring[number % scheduler->capacity];
}

static slot *oldest(const st_fractal_scheduler *scheduler) {
    return *place_of(scheduler, scheduler->popped + scheduler->recycled);
}

/* After a slot has left the ring or a fold. */
static void free_if_unused(st_fractal_scheduler *scheduler, slot *left) {
    if (left->resident || left->folding) return;
    left->next = scheduler->free;
    scheduler->free = left;
}

/* ---- making one --------------------------------------------------------------------------------------------------- */

/* 1 where no size below can overflow; *count is the elements of a relation. */
static int sizes_fit(size_t capacity, size_t rows, size_t cols, size_t *count) {
    size_t floats = 0;
    return capacity <= PTRDIFF_MAX / (2 * sizeof(slot)) && st_multiply_size(rows, cols, count) && *count <= PTRDIFF_MAX / 8 &&
           st_multiply_size(capacity, ST_PATCH_TRAITS + *count, &floats) && floats <= PTRDIFF_MAX / (2 * sizeof(float));
}

static size_t floats_of_row(const st_fractal_scheduler *scheduler) { return ST_PATCH_TRAITS + scheduler->blend.count; }

static size_t rows_bytes(const st_fractal_scheduler *scheduler, size_t count) {
    return count * floats_of_row(scheduler) * sizeof(float);
}

st_status st_fractal_scheduler_create(st_context *context, int64_t capacity, int64_t rows, int64_t cols,
                                      st_fractal_scheduler **out) {
    ST_PLAIN_FLOATS;
    if (out == NULL) return st_fail(ST_E_ARGUMENT, "scheduler: is NULL; give the address of a pointer");
    *out = NULL;
    if (capacity < 1) return st_fail(ST_E_ARGUMENT, "capacity: %lld; a ring has at least 1 patch", (long long)capacity);
    if (rows < 1 || cols < 1)
        return st_fail(ST_E_ARGUMENT, "%s: %lld; a relation has at least 1", rows < 1 ? "rows" : "cols",
                       (long long)(rows < 1 ? rows : cols));
    size_t count = 0;
    if (!sizes_fit((size_t)capacity, (size_t)rows, (size_t)cols, &count))
        return st_fail(ST_E_ARGUMENT, "%lld patches of %lld x %lld floats do not fit in memory", (long long)capacity,
                       (long long)rows, (long long)cols);
    const st_host *host = &st_resources_of(context)->host;
    st_fractal_scheduler *scheduler = st_allocate_zeroed(host, sizeof *scheduler);
    if (scheduler == NULL) return st_fail(ST_E_MEMORY, "no memory for a fractal scheduler");
    scheduler->context = context;
    scheduler->capacity = (size_t)capacity;
    scheduler->rows = (size_t)rows;
    scheduler->cols = (size_t)cols;
    scheduler->blend.count = count;
    atomic_init(&scheduler->forks, st_forks());
    pthread_mutex_init(&scheduler->folds, NULL);
    pthread_mutex_init(&scheduler->mutex, NULL);
    const size_t slots = 2 * scheduler->capacity;
    scheduler->slots = st_allocate_zeroed(host, slots * sizeof *scheduler->slots);
    scheduler->ring = st_allocate(host, slots * sizeof *scheduler->ring);
    scheduler->memory = st_allocate(host, rows_bytes(scheduler, slots));
    scheduler->blend.sums = st_allocate(host, count * sizeof *scheduler->blend.sums);
    if (scheduler->slots == NULL || scheduler->ring == NULL || scheduler->memory == NULL || scheduler->blend.sums == NULL) {
        st_fractal_scheduler_destroy(scheduler);
        return st_fail(ST_E_MEMORY, "no memory for %lld patches of %lld x %lld floats", (long long)capacity, (long long)rows,
                       (long long)cols);
    }
    scheduler->folded = scheduler->ring + capacity;
    for (size_t i = slots; i-- > 0;) {
        scheduler->slots[i].row = scheduler->memory + i * floats_of_row(scheduler);
        free_if_unused(scheduler, &scheduler->slots[i]);
    }
    *out = scheduler;
    return ST_OK;
}

static size_t loan_bytes(size_t count) { return sizeof(st_fractal_loan) + count * sizeof(float *); }

static void release_loan(const st_fractal_scheduler *scheduler, st_fractal_loan *loan) {
    const st_host *host = &st_resources_of(scheduler->context)->host;
    st_release(host, loan->memory, rows_bytes(scheduler, loan->count));
    st_release(host, loan, loan_bytes(loan->count));
}

void st_fractal_scheduler_destroy(st_fractal_scheduler *scheduler) {
    if (scheduler == NULL) return;
    const st_host *host = &st_resources_of(scheduler->context)->host;
    const size_t slots = 2 * scheduler->capacity;
    for (st_fractal_loan *loan = scheduler->loans, *next; loan != NULL; loan = next) {
        next = loan->next;
        release_loan(scheduler, loan);
    }
    pthread_mutex_destroy(&scheduler->mutex);
    pthread_mutex_destroy(&scheduler->folds);
    st_release(host, scheduler->blend.sums, scheduler->blend.count * sizeof *scheduler->blend.sums);
    st_release(host, scheduler->memory, rows_bytes(scheduler, slots));
    st_release(host, scheduler->ring, slots * sizeof *scheduler->ring);
    st_release(host, scheduler->slots, slots * sizeof *scheduler->slots);
    st_release(host, scheduler, sizeof *scheduler);
}

int64_t st_fractal_scheduler_rows(const st_fractal_scheduler *scheduler) {
    return scheduler == NULL ? 0 : (int64_t)scheduler->rows;
}

int64_t st_fractal_scheduler_cols(const st_fractal_scheduler *scheduler) {
    return scheduler == NULL ? 0 : (int64_t)scheduler->cols;
}

st_context *st_fractal_scheduler_context(const st_fractal_scheduler *scheduler) { return scheduler->context; }

/* Whether both locks are free, and so all is as between two calls. */
static int is_whole(st_fractal_scheduler *scheduler) {
    if (pthread_mutex_trylock(&scheduler->folds) != 0) return 0;
    const int whole = pthread_mutex_trylock(&scheduler->mutex) == 0;
    if (whole) {
        atomic_store_explicit(&scheduler->forks, st_forks(), memory_order_release);
        pthread_mutex_unlock(&scheduler->mutex);
    }
    pthread_mutex_unlock(&scheduler->folds);
    return whole;
}

/* A lock that is not free may be another thread's that looks, too: that is over at once, where a thread of the parent never ends. */
st_status st_fractal_check_fork(st_fractal_scheduler *scheduler) {
    enum { LOOKS = 1000 };
    for (int look = 0; look < LOOKS; look++) {
        if (atomic_load_explicit(&scheduler->forks, memory_order_acquire) == st_forks() || is_whole(scheduler)) return ST_OK;
        sched_yield();
    }
    return st_fail(ST_E_STATE, "another thread was using this scheduler as the process was forked; make a new one in the child");
}

/* ---- in and out --------------------------------------------------------------------------------------------------- */

/* Called with the mutex, as the next one. */
static void recycle_oldest(st_fractal_scheduler *scheduler) {
    slot *last = oldest(scheduler);
    scheduler->recycled++;
    last->resident = 0;
    free_if_unused(scheduler, last);
}

/* Makes room for one more patch, and says where it goes. */
static slot *take_slot(st_fractal_scheduler *scheduler, st_patch_traits traits) {
    if (resident(scheduler) == scheduler->capacity) recycle_oldest(scheduler);
    slot *taken = scheduler->free;
    scheduler->free = taken->next;
    taken->resident = 1;
    taken->traits = traits;
    *place_of(scheduler, scheduler->pushed++) = taken;
    return taken;
}

static st_patch_traits traits_of(const float *row) { return (st_patch_traits){row[0], row[1], (uint32_t)row[2]}; }

static float *relation_of(const slot *of) { return of->row + ST_PATCH_TRAITS; }

void st_fractal_push_rows(st_fractal_scheduler *scheduler, const float *patches, size_t count) {
    const size_t floats = floats_of_row(scheduler);
    pthread_mutex_lock(&scheduler->mutex);
    if (count > scheduler->capacity) {
        while (resident(scheduler) > 0) recycle_oldest(scheduler);
        const size_t passing = count - scheduler->capacity;
        scheduler->pushed += passing;
        scheduler->recycled += passing;
        patches += passing * floats;
        count -= passing;
    }
    for (; count > 0; count--, patches += floats)
        memcpy(take_slot(scheduler, traits_of(patches))->row, patches, floats * sizeof *patches);
    pthread_mutex_unlock(&scheduler->mutex);
}

st_fractal_loan *st_fractal_lend(st_fractal_scheduler *scheduler, size_t count) {
    pthread_mutex_lock(&scheduler->mutex);
    st_fractal_loan *loan = scheduler->loans;
    while (loan != NULL && (loan->lent || loan->count != count)) loan = loan->next;
    if (loan != NULL) loan->lent = 1;
    pthread_mutex_unlock(&scheduler->mutex);
    if (loan != NULL) return loan;

    const st_host *host = &st_resources_of(scheduler->context)->host;
    loan = st_allocate_zeroed(host, loan_bytes(count));
    if (loan == NULL) return NULL;
    loan->lent = 1;
    loan->count = count;
    loan->memory = st_allocate(host, rows_bytes(scheduler, count));
    if (loan->memory == NULL) {
        release_loan(scheduler, loan);
        return NULL;
    }
    for (size_t i = 0; i < count; i++) loan->rows[i] = loan->memory + i * floats_of_row(scheduler);
    pthread_mutex_lock(&scheduler->mutex);
    loan->next = scheduler->loans;
    scheduler->loans = loan;
    pthread_mutex_unlock(&scheduler->mutex);
    return loan;
}

void st_fractal_give_back(st_fractal_scheduler *scheduler, st_fractal_loan *loan) {
    if (st_fractal_check_fork(scheduler) != ST_OK) return;
    pthread_mutex_lock(&scheduler->mutex);
    loan->lent = 0;
    pthread_mutex_unlock(&scheduler->mutex);
}

void st_fractal_push_lent(st_fractal_scheduler *scheduler, float **rows, size_t count) {
    pthread_mutex_lock(&scheduler->mutex);
    for (size_t i = 0; i < count; i++) {
        slot *taken = take_slot(scheduler, traits_of(rows[i]));
        float *const before = taken->row;
        taken->row = rows[i];
        rows[i] = before;
    }
    pthread_mutex_unlock(&scheduler->mutex);
}

void st_fractal_patch_init(st_fractal_patch *patch, st_tensor *relation) {
    if (patch != NULL) *patch = (st_fractal_patch){.struct_size = sizeof *patch, .coherence = 1, .relation = relation};
}

st_status st_fractal_push(st_fractal_scheduler *scheduler, const st_fractal_patch *patch) {
    ST_PLAIN_FLOATS;
    if (scheduler == NULL) return st_fail(ST_E_ARGUMENT, "scheduler: is NULL");
    st_patch_traits traits;
    st_status status = st_patch_check_given(patch, scheduler->rows, scheduler->cols, &traits);
    if (status == ST_OK) status = st_fractal_check_fork(scheduler);
    if (status != ST_OK) return status;
    const size_t stride = (size_t)st_tensor_row_stride(patch->relation);
    const float *relation = st_tensor_data(patch->relation);
    /* Outside of the lock; it also brings the relation into this processor's cache, so that the copy under the lock is short. */
    for (size_t row = 0; status == ST_OK && row < scheduler->rows; row++)
        if (!st_all_finite(scheduler->context, relation + row * stride, scheduler->cols))
            status = st_fail(ST_E_ARGUMENT, "patch.relation: row %zu has an element that is infinite or NaN", row);
    if (status != ST_OK) return status;
    pthread_mutex_lock(&scheduler->mutex);
    st_copy_rows(scheduler->rows, scheduler->cols, relation_of(take_slot(scheduler, traits)), scheduler->cols, relation, stride);
    pthread_mutex_unlock(&scheduler->mutex);
    return ST_OK;
}

st_status st_fractal_pop(st_fractal_scheduler *scheduler, st_fractal_patch *patch, int32_t *taken) {
    ST_PLAIN_FLOATS;
    if (scheduler == NULL || taken == NULL) return st_fail(ST_E_ARGUMENT, "%s: is NULL", scheduler == NULL ? "scheduler" : "taken");
    *taken = 0;
    st_status status = st_patch_check(patch, "patch", scheduler->rows, scheduler->cols);
    if (status == ST_OK) status = st_fractal_check_fork(scheduler);
    if (status != ST_OK) return status;
    pthread_mutex_lock(&scheduler->mutex);
    if (resident(scheduler) > 0) {
        slot *last = oldest(scheduler);
        scheduler->popped++;
        st_copy_rows(scheduler->rows, scheduler->cols, st_tensor_data(patch->relation),
                     (size_t)st_tensor_row_stride(patch->relation), relation_of(last), scheduler->cols);
        patch->coherence = last->traits.coherence;
        patch->tension = last->traits.tension;
        patch->depth = last->traits.depth;
        last->resident = 0;
        free_if_unused(scheduler, last);
        *taken = 1;
    }
    pthread_mutex_unlock(&scheduler->mutex);
    return ST_OK;
}

st_status st_fractal_get_counts(st_fractal_scheduler *scheduler, st_fractal_counts *counts) {
    if (scheduler == NULL || counts == NULL)
        return st_fail(ST_E_ARGUMENT, "%s: is NULL", scheduler == NULL ? "scheduler" : "counts");
    st_status status = ST_CHECK_SIZE(st_fractal_counts, counts, "counts");
    if (status == ST_OK) status = st_fractal_check_fork(scheduler);
    if (status != ST_OK) return status;
    pthread_mutex_lock(&scheduler->mutex);
    const st_fractal_counts own = {.struct_size = sizeof own,
                                   .pushed = (int64_t)scheduler->pushed,
                                   .popped = (int64_t)scheduler->popped,
                                   .recycled = (int64_t)scheduler->recycled,
                                   .resident = (int64_t)resident(scheduler)};
    pthread_mutex_unlock(&scheduler->mutex);
    *counts = own;
    return ST_OK;
}

/* ---- folding ------------------------------------------------------------------------------------------------------ */

/* Marks what is in the ring, in its order, and returns how many there are. Marked slots are not written to. */
static size_t begin_fold(st_fractal_scheduler *scheduler) {
    pthread_mutex_lock(&scheduler->mutex);
    const size_t count = resident(scheduler);
    for (size_t i = 0; i < count; i++) {
        scheduler->folded[i] = *place_of(scheduler, scheduler->pushed - count + i);
        scheduler->folded[i]->folding = 1;
    }
    pthread_mutex_unlock(&scheduler->mutex);
    return count;
}

static void end_fold(st_fractal_scheduler *scheduler, size_t count) {
    pthread_mutex_lock(&scheduler->mutex);
    for (size_t i = 0; i < count; i++) {
        scheduler->folded[i]->folding = 0;
        free_if_unused(scheduler, scheduler->folded[i]);
    }
    pthread_mutex_unlock(&scheduler->mutex);
}

st_status st_fractal_fold_coherence_into(st_fractal_scheduler *scheduler, st_fractal_patch *folded) {
    ST_PLAIN_FLOATS;
    if (scheduler == NULL) return st_fail(ST_E_ARGUMENT, "scheduler: is NULL");
    st_status status = st_patch_check(folded, "folded", scheduler->rows, scheduler->cols);
    if (status == ST_OK) status = st_fractal_check_fork(scheduler);
    if (status != ST_OK) return status;
    pthread_mutex_lock(&scheduler->folds);
    const size_t count = begin_fold(scheduler);
    st_blend_clear(&scheduler->blend);
    for (size_t i = 0; i < count; i++)
        st_blend_add(&scheduler->blend, relation_of(scheduler->folded[i]), scheduler->folded[i]->traits);
    end_fold(scheduler, count);
    if (count > 0) st_blend_read(&scheduler->blend, folded);
    pthread_mutex_unlock(&scheduler->folds);
    return count > 0 ? ST_OK : st_fail(ST_E_STATE, "the ring is empty; push a patch before folding");
}

st_status st_fractal_fold_coherence(st_fractal_scheduler *scheduler, st_tensor **relation) {
    ST_PLAIN_FLOATS;
    if (relation == NULL) return st_fail(ST_E_ARGUMENT, "relation: is NULL; give the address of a pointer");
    *relation = NULL;
    if (scheduler == NULL) return st_fail(ST_E_ARGUMENT, "scheduler: is NULL");
    st_fractal_patch folded = {.struct_size = sizeof folded};
    st_status status =
        st_tensor_create(scheduler->context, (int64_t)scheduler->rows, (int64_t)scheduler->cols, &folded.relation);
    if (status == ST_OK) status = st_fractal_fold_coherence_into(scheduler, &folded);
    if (status == ST_OK)
        *relation = folded.relation;
    else
        st_tensor_destroy(folded.relation);
    return status;
}
