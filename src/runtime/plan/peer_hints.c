/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * peer_hints.c - readers increment a counter before they load the list pointer (RCU-style). If the writer sees no readers after publishing
 * a list, all later readers get the new one, so the old lists can be freed.
 */
#include "plan/peer_hints.h"

#include <string.h>

#include "base/fail.h"
#include "base/memory.h"
#include "rank/call_form.h"
#include "rank/request.h"
#include "spiralk/learned_line.h"

struct st_hint_list {
    st_hint_list *next; /* an older one */
    size_t size;
    int32_t count;
    st_shared_wish items[];
};

static void free_from(st_hint_list *list, const st_host *host) {
    while (list != NULL) {
        st_hint_list *next = list->next;
        st_release(host, list, list->size);
        list = next;
    }
}

static int is_unchanged(const st_hint_list *list, const st_shared_wish *hints, int32_t count) {
    const size_t compared_bytes = offsetof(st_shared_wish, weight);
    if (list == NULL || list->count != count) return list == NULL && count == 0;
    for (int32_t i = 0; i < count; i++)
        if (memcmp(&list->items[i], &hints[i], compared_bytes) != 0) return 0;
    return 1;
}

st_status st_wish_board_put(st_wish_board *board, const st_host *host, const st_shared_wish *hints, int32_t count) {
    if (is_unchanged(atomic_load(&board->list), hints, count)) return ST_OK;
    const size_t size = sizeof(st_hint_list) + (size_t)count * sizeof *hints;
    st_hint_list *list = st_allocate(host, size);
    if (list == NULL) return st_fail(ST_E_MEMORY, "no memory for what other machines found");
    list->next = NULL;
    list->size = size;
    list->count = count;
    if (count > 0) memcpy(list->items, hints, (size_t)count * sizeof *hints);
    st_hint_list *replaced = atomic_exchange(&board->list, list);
    atomic_fetch_add(&board->edition, 1);
    if (replaced != NULL) {
        replaced->next = board->old;
        board->old = replaced;
    }
    if (atomic_load(&board->readers) != 0) return ST_OK; /* a reader may still use an old list, so a later update frees them */
    free_from(board->old, host);
    board->old = NULL;
    return ST_OK;
}

const st_shared_wish *st_wish_board_present(const st_wish_board *board, int32_t *count) {
    const st_hint_list *list = atomic_load(&board->list);
    *count = list == NULL ? 0 : list->count;
    return list == NULL ? NULL : list->items;
}

int st_wish_board_find(st_wish_board *board, int32_t position, const st_rank_request *resolved, int has_lengths, st_shared_wish *hint) {
    const int32_t rows = st_octave(resolved->rows), cols = st_octave(resolved->cols), kept = st_octave(st_request_width(resolved));
    const int32_t bytes = (int32_t)st_dtype_size(resolved->dtype), kind = resolved->kind | st_form_of(resolved, has_lengths);
    int found = 0;
    if (atomic_load_explicit(&board->list, memory_order_relaxed) == NULL) return 0;
    atomic_fetch_add(&board->readers, 1);
    const st_hint_list *list = atomic_load(&board->list);
    for (int32_t i = 0; i < list->count && !found; i++) {
        const st_shared_wish *one = &list->items[i];
        found = one->cols == cols && one->rows == rows && one->kept == kept && one->kind == kind && one->bytes == bytes &&
                one->threads == resolved->threads && one->position == position;
        if (found) *hint = *one;
    }
    atomic_fetch_sub(&board->readers, 1);
    return found;
}

void st_wish_board_clear(st_wish_board *board, const st_host *host) {
    free_from(atomic_load(&board->list), host);
    free_from(board->old, host);
    atomic_store(&board->list, NULL);
    board->old = NULL;
}
