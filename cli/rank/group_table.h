/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* group_table.h - numbers the groups of text input in order of first appearance, with the library's key encoder. */
#ifndef ST_CLI_RANK_GROUP_TABLE_H
#define ST_CLI_RANK_GROUP_TABLE_H

#include <stddef.h>
#include <stdint.h>

#include "rank/running_topk.h"
#include "spiraltorch/keys.h"

/* The most records that are looked up at once. Batches hide the cache misses of a large table. */
enum { ST_GROUP_BATCH = 256 };

/* Returns the size of the batch that starts with number `first` of a block. */
static inline int st_group_batch_size(const st_input_block *block, int64_t first) {
    return block->count - first < ST_GROUP_BATCH ? (int)(block->count - first) : ST_GROUP_BATCH;
}

/* A zeroed struct has no groups. */
typedef struct st_groups {
    st_key_encoder *encoder;
    int64_t count;
    st_texts batch;           /* the names of the current batch */
    st_running_topk *keepers; /* by group, after st_groups_reserve_keepers */
    int64_t keeper_capacity;
} st_groups;

/* A group's key fields, for st_texts_next. */
typedef struct st_group_name {
    const char *fields;
    size_t bytes;
} st_group_name;

/*
 * Writes the groups of up to ST_GROUP_BATCH numbers of the input's current block, starting with number `first`, and adds new groups. Prints
 * errors, and returns an exit status or ST_CLI_OK.
 */
int st_groups_of_records(st_groups *groups, st_input *input, int64_t first, int count, int32_t *numbers);

/* Adds a group unless it exists. Returns 0, or -1 if out of memory. */
int st_groups_add(st_groups *groups, const char *name, size_t bytes);

/* Returns the number of the group with this name, or -1. */
int32_t st_groups_look_up(const st_groups *groups, const char *name, size_t bytes);

/* The name is valid until a group is added. */
st_group_name st_groups_name(const st_groups *groups, int64_t number);

/*
 * Grows an array of *capacity items of `size` bytes to at least one item per group, and zeroes the new items. Returns the array, or NULL if
 * out of memory, in which case the old one remains valid.
 */
void *st_groups_grow(const st_groups *groups, void *items, size_t size, int64_t *capacity);

/* Gives every group a keeper. Returns 0, or -1 if out of memory. */
int st_groups_reserve_keepers(st_groups *groups);

void st_groups_free(st_groups *groups);

#endif
