/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* node_names.h - node names, numbered from 0 in order of first appearance. */
#ifndef ST_CLI_EMBED_NODE_NAMES_H
#define ST_CLI_EMBED_NODE_NAMES_H

#include <stddef.h>
#include <stdint.h>

#include "spiraltorch/keys.h"

/* Zero-initialize before use. */
typedef struct st_names {
    st_key_encoder *encoder; /* its keys include the terminating NUL */
    int64_t count, dropped;
} st_names;

/* Returns the number of a name, and adds the name if it is new. Returns -1 if out of memory. */
int64_t st_names_add(st_names *names, const char *text, size_t length);

/* Returns the number of a name, or -1 if it is unknown. If no name has these bytes, one in another encoding may match. */
int64_t st_names_find(const st_names *names, const char *name);

/* The name is valid until another is added. */
const char *st_names_at(const st_names *names, int64_t number);

/* Removes the first `count` names, and renumbers the others from 0. Do not add names afterwards. */
void st_names_drop(st_names *names, int64_t count);

void st_names_free(st_names *names);

/* Formats a name for a message: truncated, and without control characters. Returns shown. */
enum { ST_NAME_SHOWN = 64 };
const char *st_name_show(const char *name, char shown[ST_NAME_SHOWN]);

#endif
