/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* group_table.h - the groups of text input, which its reader numbers in order of first appearance. */
#ifndef ST_CLI_RANK_GROUP_TABLE_H
#define ST_CLI_RANK_GROUP_TABLE_H

#include <stddef.h>
#include <stdint.h>

#include "rank/running_topk.h"
#include "spiraltorch/keys.h"

/* The groups (distinct --by keys) seen so far in the input. A zero-initialized struct is a valid, empty table. */
typedef struct st_groups {
    const st_key_encoder *encoder; /* the input's */
    int64_t count;
    int64_t *codes;           /* the encoder's, by group, if the groups were renumbered; otherwise NULL */
    st_running_topk *keepers; /* by group, after st_groups_reserve_keepers */
    int64_t keeper_capacity;
} st_groups;

/* A group's key fields, for st_texts_next. */
typedef struct st_group_name {
    const char *fields;
    size_t bytes;
} st_group_name;

/* Takes over the groups that the input has met so far. Call it after reading a block. */
void st_groups_update(st_groups *groups, const st_input *input);

/* Returns the number of the group with this name, or -1. */
int32_t st_groups_look_up(const st_groups *groups, const char *name, size_t bytes);

/* The name is valid until the next block is read. */
st_group_name st_groups_name(const st_groups *groups, int64_t number);

/*
 * Grows an array of *capacity items of `size` bytes to at least one item per group, and zeroes the new items. Returns the array, or NULL if
 * out of memory, in which case the old one remains valid.
 */
void *st_groups_grow(const st_groups *groups, void *items, size_t size, int64_t *capacity);

/*
 * Sorts indices by the time bucket that begins the key fields of each, and then by index. An empty time comes last. Returns 0, or -1 if out
 * of memory.
 */
int st_sort_by_time(int64_t *indices, int64_t count, const char *(*fields_of)(const void *argument, int64_t index), const void *argument);

/* Gives every group a keeper. Returns 0, or -1 if out of memory. */
int st_groups_reserve_keepers(st_groups *groups);

void st_groups_free(st_groups *groups);

#endif
