/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * site_packages.c - searches the package directories of pip's installation schemes. With the CLI in PREFIX/bin or PREFIX/Scripts, they are:
 *
 *     PREFIX/lib/python3.13/site-packages    virtual environments, conda, --user; also with lib64, and Debian's dist-packages
 *     PREFIX/Lib/site-packages               the same on Windows
 *     PREFIX/site-packages                   --user on Windows
 *     PREFIX                                 --target
 */
#include "gpu/device/site_packages.h"

#include <dirent.h>
#include <limits.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>
#ifdef __APPLE__
#include <mach-o/dyld.h>
#endif
#ifdef __linux__
#include <sys/auxv.h>
#endif

#ifdef _WIN32
#define SEPARATOR '\\'
#define LIST_SEPARATOR ";"
#else
#define SEPARATOR '/'
#define LIST_SEPARATOR ":"
#endif

typedef struct search {
    const char *file;
    st_site_packages_visitor *visit;
    void *user;
} search;

/* Resolves symbolic links, such as those that pipx makes. Returns 0 on failure. */
static int find_program(char path[PATH_MAX]) {
#if defined(_WIN32)
    char link[PATH_MAX];
    if (st_windows_program_path(link) != 0) return 0;
#elif defined(__APPLE__)
    char link[PATH_MAX];
    if (_NSGetExecutablePath(link, &(uint32_t){sizeof link}) != 0) return 0;
#else
    const char *link = "/proc/self/exe";
#endif
    return realpath(link, path) != NULL;
}

/* Removes the last component of a path, and returns it. */
static const char *pop_name(char *path) {
    char *separator = strrchr(path, SEPARATOR);
    if (separator == NULL) return "";
    *separator = '\0';
    return separator + 1;
}

static int search_directory(const search *wanted, const char *parent, const char *child) {
    char path[PATH_MAX];
    if (snprintf(path, sizeof path, "%s%s/%s", parent, child, wanted->file) >= PATH_MAX) return 0;
    for (char *slash = strchr(path, '/'); slash != NULL; slash = strchr(slash + 1, '/')) *slash = SEPARATOR;
    return access(path, F_OK) == 0 && wanted->visit(path, wanted->user);
}

#ifdef _WIN32
static int search_prefix(const search *wanted, const char *prefix) {
    return search_directory(wanted, prefix, "/Lib/site-packages") || search_directory(wanted, prefix, "/site-packages");
}

/* "C:" and "C:lib" are relative to the working directory. */
static int is_absolute(const char *path) {
    return path[0] == '\\' || (path[0] != '\0' && path[1] == ':' && (path[2] == '\\' || path[2] == '/'));
}
#else
static int search_versions(const search *wanted, const char *prefix, const char *lib) {
    char path[PATH_MAX];
    DIR *directory = snprintf(path, sizeof path, "%s/%s", prefix, lib) < PATH_MAX ? opendir(path) : NULL;
    if (directory == NULL) return 0;
    int ended = 0;
    for (const struct dirent *entry = readdir(directory); entry != NULL && !ended; entry = readdir(directory)) {
        if (strncmp(entry->d_name, "python", strlen("python")) != 0) continue;
        if (snprintf(path, sizeof path, "%s/%s/%s", prefix, lib, entry->d_name) >= PATH_MAX) continue;
        ended = search_directory(wanted, path, "/site-packages") || search_directory(wanted, path, "/dist-packages");
    }
    closedir(directory);
    return ended;
}

static int search_prefix(const search *wanted, const char *prefix) {
    return search_versions(wanted, prefix, "lib") || search_versions(wanted, prefix, "lib64");
}

static int is_absolute(const char *path) { return path[0] == '/'; }
#endif

/* Relative entries are skipped, so that no code is loaded from the directory that holds the user's data. */
static int search_variable(const char *name, const search *wanted) {
    for (const char *rest = getenv(name); rest != NULL && rest[0] != '\0';) {
        char entry[PATH_MAX];
        const size_t length = strcspn(rest, LIST_SEPARATOR);
        if (length < sizeof entry) {
            snprintf(entry, sizeof entry, "%.*s", (int)length, rest);
            if (is_absolute(entry) && search_directory(wanted, entry, "")) return 1;
        }
        rest += length + (rest[length] != '\0');
    }
    return 0;
}

int st_site_packages_search(const char *file, st_site_packages_visitor *visit, void *user) {
    const search wanted = {file, visit, user};
    char path[PATH_MAX];
#ifdef __linux__
    if (getauxval(AT_SECURE) != 0) return 0; /* the caller of a set-user-ID program controls PYTHONPATH, and can link to the program */
#endif
    if (!find_program(path) || strncmp(pop_name(path), "spiraltorch", strlen("spiraltorch")) != 0) return 0;
    const char *scripts = pop_name(path);
    const int is_installed = strcmp(scripts, "bin") == 0 || strcmp(scripts, "Scripts") == 0;
    if (is_installed && (search_prefix(&wanted, path) || search_directory(&wanted, path, ""))) return 1;
    return search_variable("PYTHONPATH", &wanted);
}

#ifdef _WIN32
static int copy_path(const char *path, void *to) { return snprintf(to, PATH_MAX, "%s", path) < PATH_MAX; }

int st_find_dll(const char *name, char path[PATH_MAX]) {
    const search wanted = {name, copy_path, path};
    char program[PATH_MAX];
    if (find_program(program) && *pop_name(program) != '\0' && search_directory(&wanted, program, "")) return 1;
    return search_variable("PATH", &wanted);
}
#endif
