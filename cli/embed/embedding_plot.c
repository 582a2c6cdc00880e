/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* embedding_plot.c - extracts a tree from the pairs, for poincare_plot.h to draw. */
#include "embed/embedding_plot.h"

#include "support/options.h"
#include "support/paths.h"

#ifdef ST_PICTURE
#include <stdlib.h>

#include "picture/poincare_plot.h"

int st_embedding_plot_check(const char *command, const char *path) { return st_cli_check_writable(command, path); }

/* Returns the root of a node's tree. This is union-find with path halving: above[i] is an ancestor of i, or i itself for a root. */
static int64_t find_root(int64_t *above, int64_t node) {
    while (above[node] != node) node = above[node] = above[above[node]];
    return node;
}

/*
 * Reduces the pairs to a forest: each node gets its first listed parent that does not create a cycle, or -1 if it has none. Returns the
 * array of parents, which the caller frees, or NULL if out of memory.
 */
static int64_t *choose_parents(const st_edge_list *table) {
    const int64_t count = table->names.count;
    int64_t *parents = malloc(2 * (size_t)count * sizeof *parents);
    if (parents == NULL) return NULL;
    int64_t *above = parents + count;
    for (int64_t i = 0; i < count; i++) {
        parents[i] = -1;
        above[i] = i;
    }
    for (int64_t i = 0; i < table->count; i++) {
        const int64_t child = table->pairs[i].child, parent = table->pairs[i].ancestor;
        if (parents[child] >= 0 || find_root(above, parent) == child) continue;
        parents[child] = parent;
        above[child] = parent;
    }
    return parents;
}

static const char *name_of(void *user, int64_t node, char text[DISK_NAME]) {
    _Static_assert((int)ST_NAME_SHOWN <= (int)DISK_NAME, "a name fits");
    const st_names *names = user;
    return st_name_show(st_names_at(names, node), text);
}

int st_embedding_plot_write(const char *command, const char *path, const st_edge_list *table, const st_tensor *points) {
    char why[PNG_FILE_WHY];
    st_names names = table->names;
    int64_t *parents = choose_parents(table);
    if (parents == NULL) return st_cli_fail(command, "%s: no memory for the plot", path);
    const disk_hierarchy from = {.count = names.count, .parents = parents, .name = name_of, .user = &names};
    const int good = disk_picture_write(path, &from, points, -1, why);
    free(parents);
    return good ? ST_CLI_OK : st_cli_fail(command, "%s", why);
}

#else

int st_embedding_plot_check(const char *command, const char *path) { return st_cli_cannot_plot(command, path); }

int st_embedding_plot_write(const char *command, const char *path, const st_edge_list *table, const st_tensor *points) {
    (void)table;
    (void)points;
    return st_embedding_plot_check(command, path);
}

#endif
