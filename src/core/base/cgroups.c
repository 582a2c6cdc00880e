/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * cgroups.c - finds the process's cgroup and walks up to the root.
 *
 * /proc/self/cgroup names the process's cgroup, and /proc/self/mountinfo tells where cgroups are mounted:
 *
 *     0::/user.slice/job.scope                                          version 2
 *     4:cpu,cpuacct:/docker/1f                                          version 1, of several controllers
 *     32 23 0:29 / /sys/fs/cgroup rw - cgroup2 cgroup2 rw
 *     33 32 0:30 /docker/1f /sys/fs/cgroup/cpu ro - cgroup cgroup rw,cpu,cpuacct
 *
 * The last line mounts only the subtree /docker/1f, at /sys/fs/cgroup/cpu. Both files give paths relative to the process's cgroup
 * namespace. A cgroup outside the namespace starts with "/..", and its directory may not be derivable from either file. In that case only
 * the mount point is read: it is either an ancestor, whose limits apply, or the container's own cgroup. See Linux's
 * Documentation/admin-guide/cgroup-v2.rst ("Namespace") and scheduler/sched-bwc.rst.
 */
#define _GNU_SOURCE /* strtok_r */
#include "base/cgroups.h"

#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "spiraltorch/measure.h"

#ifdef __wasi__ /* WASI has no cgroups */

int32_t st_cpu_quota(const char *root) {
    (void)root;
    return INT32_MAX;
}

int64_t st_group_memory(const char *root) {
    (void)root;
    return INT64_MAX;
}

#else

enum { LINE = 8192, PATH = 4096 };

/* Reads the next line without its newline, and discards whatever does not fit in `line`. Returns 0 at the end of the file. */
static int next_line(FILE *file, char line[LINE]) {
    if (fgets(line, LINE, file) == NULL) return 0;
    const size_t length = strcspn(line, "\n");
    if (line[length] == '\0')
        for (int c; (c = fgetc(file)) != EOF && c != '\n';) continue;
    line[length] = '\0';
    return 1;
}

static FILE *open_under(const char *root, const char *path, const char *name) {
    char full[PATH];
    const int length = snprintf(full, sizeof full, "%s%s%s", root, path, name);
    return length > 0 && length < PATH ? fopen(full, "re") : NULL;
}

/* Whether a comma-separated list contains `word` as one of its items. */
static int has_word(const char *list, const char *word) {
    const size_t length = strlen(word);
    for (const char *at = list; at != NULL; at = strchr(at, ',')) {
        at += *at == ',';
        if (strncmp(at, word, length) == 0 && (at[length] == ',' || at[length] == '\0')) return 1;
    }
    return 0;
}

/* Reads up to two integers from a cgroup file, and returns how many it read. A file that starts with "max" (no limit) gives 0. */
static int read_numbers(const char *root, const char *folder, const char *name, long long numbers[2]) {
    FILE *file = open_under(root, folder, name);
    if (file == NULL) return 0;
    const int count = fscanf(file, "%lld %lld", &numbers[0], &numbers[1]);
    fclose(file);
    return count < 0 ? 0 : count;
}

/* Returns the CPU quota of one cgroup (version 1 or 2) in CPUs, rounded up, or INT64_MAX if it has none. Ignores its ancestors. */
static int64_t quota_of(const char *root, const char *folder) {
    long long max[2] = {0, 0}, quota[2] = {0, 0}, period[2] = {0, 0};
    if (read_numbers(root, folder, "/cpu.max", max) < 2) {
        if (read_numbers(root, folder, "/cpu.cfs_quota_us", quota) < 1 || read_numbers(root, folder, "/cpu.cfs_period_us", period) < 1)
            return INT64_MAX;
        max[0] = quota[0];
        max[1] = period[0];
    }
    if (max[0] <= 0 || max[1] <= 0) return INT64_MAX;
    return (max[0] - 1) / max[1] + 1;
}

/* Returns the memory limit of one cgroup (version 1 or 2) in bytes, or INT64_MAX if it has none. Ignores its ancestors. */
static int64_t memory_of(const char *root, const char *folder) {
    long long bytes[2] = {0, 0};
    if (read_numbers(root, folder, "/memory.max", bytes) < 1) (void)read_numbers(root, folder, "/memory.limit_in_bytes", bytes);
    return bytes[0] > 0 ? bytes[0] : INT64_MAX;
}

/* A controller's name in cgroups version 1, and the function that reads its limit from one cgroup's folder (INT64_MAX: no limit). */
typedef struct resource {
    const char *controller;
    int64_t (*limit_of)(const char *root, const char *folder);
} resource;

/* Returns the lowest limit of a cgroup and its ancestors. The walk ends at the mount point, the first `top` characters of `folder`. */
static int64_t lowest_limit_upward(const char *root, const resource *asked, char folder[PATH], size_t top) {
    int64_t least = INT64_MAX;
    for (;;) {
        const int64_t here = asked->limit_of(root, folder);
        if (here < least) least = here;
        char *slash = strrchr(folder, '/');
        if (slash == NULL || (size_t)(slash - folder) < top) return least;
        *slash = '\0';
    }
}

/*
 * Returns a cgroup's path relative to its ancestor `above`: "/a/b" below "/a" gives "/b". Returns "" if the two are the same, or if the
 * path is not known to be a descendant.
 */
static const char *below(const char *path, const char *above) {
    const size_t length = strcmp(above, "/") == 0 ? 0 : strlen(above);
    const char *rest = path + length;
    if (strncmp(path, above, length) != 0 || *rest != '/' || strcmp(rest, "/") == 0) return "";
    return strncmp(rest, "/..", 3) == 0 && (rest[3] == '/' || rest[3] == '\0') ? "" : rest;
}

/* Stores the path of this process's cgroup for a version 1 controller, or for version 2 if controller is "". Returns 1 if found. */
static int find_group(const char *root, const char *controller, char path[PATH]) {
    char line[LINE];
    int found = 0;
    FILE *file = open_under(root, "/proc/self/cgroup", "");
    if (file == NULL) return 0;
    while (!found && next_line(file, line)) {
        char *controllers = strchr(line, ':'), *group = controllers == NULL ? NULL : strchr(controllers + 1, ':');
        if (group == NULL) continue;
        *group++ = '\0';
        found = controller[0] == '\0' ? strcmp(line, "0:") == 0 : has_word(controllers + 1, controller);
        if (found && snprintf(path, PATH, "%s", group) >= PATH) found = 0;
    }
    fclose(file);
    return found;
}

/* Decodes the octal escapes of mountinfo in place. The kernel writes a space as \040, and escapes tabs and newlines likewise. */
static void unescape(char *text) {
    char *to = text;
    for (const char *from = text; *from != '\0'; from++) {
        int character = (unsigned char)*from;
        if (character == '\\' && strspn(from + 1, "01234567") >= 3) {
            character = (from[1] - '0') << 6 | (from[2] - '0') << 3 | (from[3] - '0');
            from += 3;
        }
        *to++ = (char)character;
    }
    *to = '\0';
}

/* The least limit that can be seen through one line of mountinfo. */
static int64_t limit_of_mount(const char *root, const resource *asked, char line[LINE]) {
    enum { MOUNT_ROOT = 3, MOUNT_POINT = 4, FIXED = 5 };
    char group[PATH], folder[PATH], *fields[FIXED], *left = line;
    /* After a variable number of optional fields, " - " introduces the file system type, the source and the options. */
    char *type = strstr(line, " - ");
    if (type == NULL) return INT64_MAX;
    *type = '\0';
    type += 3;
    const int second = strncmp(type, "cgroup2 ", 8) == 0;
    if (!second && (strncmp(type, "cgroup ", 7) != 0 || !has_word(strrchr(type, ' ') + 1, asked->controller))) return INT64_MAX;
    for (int i = 0; i < FIXED; i++)
        if ((fields[i] = strtok_r(i == 0 ? line : NULL, " ", &left)) == NULL) return INT64_MAX;
    unescape(fields[MOUNT_ROOT]);
    unescape(fields[MOUNT_POINT]);
    if (!find_group(root, second ? "" : asked->controller, group)) return INT64_MAX;
    const int length = snprintf(folder, sizeof folder, "%s%s", fields[MOUNT_POINT], below(group, fields[MOUNT_ROOT]));
    return length < PATH ? lowest_limit_upward(root, asked, folder, strlen(fields[MOUNT_POINT])) : INT64_MAX;
}

static int64_t least_limit(const char *root, const resource *asked) {
    char line[LINE];
    int64_t least = INT64_MAX;
    FILE *mounts = open_under(root, "/proc/self/mountinfo", "");
    if (mounts == NULL) { /* the usual places of both versions */
        snprintf(line, PATH, "/sys/fs/cgroup/%s", asked->controller);
        return lowest_limit_upward(root, asked, line, strlen("/sys/fs/cgroup"));
    }
    while (next_line(mounts, line)) {
        const int64_t here = limit_of_mount(root, asked, line);
        if (here < least) least = here;
    }
    fclose(mounts);
    return least;
}

int32_t st_cpu_quota(const char *root) {
    const int64_t cpus = least_limit(root, &(resource){"cpu", quota_of});
    return cpus < INT32_MAX ? (int32_t)cpus : INT32_MAX;
}

int64_t st_group_memory(const char *root) { return least_limit(root, &(resource){"memory", memory_of}); }

#endif

uint64_t st_process_memory(void) {
    const long pages = sysconf(_SC_PHYS_PAGES), page = sysconf(_SC_PAGESIZE);
    const int64_t machine = pages > 0 && page > 0 ? (int64_t)pages * page : INT64_MAX, group = st_group_memory("");
    const int64_t least = group < machine ? group : machine;
    return least == INT64_MAX ? 0 : (uint64_t)least;
}
