/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* group_table.c - see group_table.h. */
#include "rank/group_table.h"

#include <stdlib.h>
#include <string.h>

#include "support/options.h"

static int add_names(st_groups *groups, const void *names, const int64_t *offsets, int count, int32_t *numbers) {
    const st_key_column column = {.struct_size = sizeof column,
                                  .layout = ST_KEYS_OFFSETS,
                                  .length = count,
                                  .items = offsets,
                                  .item_size = sizeof *offsets,
                                  .buffers = &names,
                                  .buffer_sizes = &offsets[count],
                                  .buffer_count = 1};
    if (groups->encoder == NULL && st_key_encoder_open(NULL, &groups->encoder) != ST_OK) return -1;
    const st_status status = st_key_encoder_add(groups->encoder, &column, numbers);
    groups->count = st_key_encoder_count(groups->encoder);
    return status == ST_OK ? 0 : -1;
}

int st_groups_of_records(st_groups *groups, st_input *input, int64_t first, int count, int32_t *numbers) {
    int64_t offsets[ST_GROUP_BATCH + 1];
    st_texts_wanted columns = {.count = input->about.by_count};
    for (int32_t i = 0; i < columns.count; i++) columns.which[i] = input->about.show_count + i;
    groups->batch.used = 0;
    offsets[0] = 0;
    for (int i = 0; i < count; i++) {
        const int status = st_texts_add(&groups->batch, input, first + i, &columns);
        if (status != ST_CLI_OK) return status;
        offsets[i + 1] = (int64_t)groups->batch.used;
    }
    if (add_names(groups, groups->batch.bytes, offsets, count, numbers) == 0) return ST_CLI_OK;
    st_cli_fail(input->options.command, "out of memory for %lld groups", (long long)groups->count);
    return ST_CLI_FAILED;
}

int st_groups_add(st_groups *groups, const char *name, size_t bytes) {
    int32_t number;
    return add_names(groups, name, (const int64_t[]){0, (int64_t)bytes}, 1, &number);
}

int32_t st_groups_look_up(const st_groups *groups, const char *name, size_t bytes) {
    return st_key_encoder_find(groups->encoder, name, (int64_t)bytes);
}

st_group_name st_groups_name(const st_groups *groups, int64_t number) {
    const void *fields = NULL;
    int64_t bytes = 0;
    (void)st_key_encoder_key(groups->encoder, (int32_t)number, &fields, &bytes);
    return (st_group_name){fields, (size_t)bytes};
}

void *st_groups_grow(const st_groups *groups, void *items, size_t size, int64_t *capacity) {
    if (items != NULL && groups->count <= *capacity) return items;
    const int64_t grown = groups->count + groups->count / 4 + ST_GROUP_BATCH;
    char *moved = realloc(items, (size_t)grown * size);
    if (moved == NULL) return NULL;
    memset(moved + (size_t)*capacity * size, 0, (size_t)(grown - *capacity) * size);
    *capacity = grown;
    return moved;
}

int st_groups_reserve_keepers(st_groups *groups) {
    st_running_topk *keepers = st_groups_grow(groups, groups->keepers, sizeof *keepers, &groups->keeper_capacity);
    if (keepers != NULL) groups->keepers = keepers;
    return keepers != NULL ? 0 : -1;
}

void st_groups_free(st_groups *groups) {
    for (int64_t i = 0; i < groups->keeper_capacity; i++) st_entries_free(&groups->keepers[i].entries);
    free(groups->keepers);
    free(groups->batch.bytes);
    st_key_encoder_close(groups->encoder);
    memset(groups, 0, sizeof *groups);
}
