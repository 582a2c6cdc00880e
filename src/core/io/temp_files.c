/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* temp_files.c - names and locks temporary files, and removes stale ones. */
#define _GNU_SOURCE /* declares fdopendir, fstatat and flock */
#include "io/temp_files.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "io/lock_file.h"

/*
 * The cleanup reads at most MOST_NAMES directory entries, which limits it to a millisecond or two even in a folder with a million files.
 * SYSTEM is the length of the system ID in a file name. DAY is in seconds.
 */
enum { MOST_NAMES = 4096, SYSTEM = 16, DAY = 24 * 60 * 60 };

/*
 * The writer of ".spiraltorch-SYSTEM-NUMBER.part" holds a lock on it. ".spiraltorch-NUMBER.tmp" is not locked.
 */
static const char FRONT[] = ".spiraltorch-", LOCKED[] = ".part", UNLOCKED[] = ".tmp";
enum { FRONT_LENGTH = sizeof FRONT - 1 };

/*
 * Stores an ID for the scope of file locks, and returns 1 on success. On Linux it is the start of the boot ID, without dashes. Containers
 * on one kernel share both that ID and their locks. On Windows it identifies the machine.
 */
static int name_system(char system[SYSTEM + 1]) {
#ifdef _WIN32
    return st_windows_name_machine(system), 1;
#else
    FILE *file = fopen("/proc/sys/kernel/random/boot_id", "re");
    int length = 0;
    if (file == NULL) return 0;
    for (int c; length < SYSTEM && (c = fgetc(file)) != EOF && c != '\n';)
        if (c != '-') system[length++] = (char)c;
    system[length] = '\0';
    fclose(file);
    return length == SYSTEM;
#endif
}

int st_temporary_lock(int file) {
    char system[SYSTEM + 1];
    if (!name_system(system)) return -1;
    if (flock(file, LOCK_EX | LOCK_NB) == 0) return 1;
    return errno == EWOULDBLOCK ? 0 : -1;
}

/*
 * The name need not be unpredictable, only unlikely to exist. Exclusive ownership comes from O_EXCL or from linkat, both of which fail if
 * the name is taken.
 */
void st_temporary_name(char name[ST_TEMPORARY_NAME_BYTES], int locked, const void *salt, int attempt) {
    struct timespec now;
    char system[SYSTEM + 1];
    clock_gettime(CLOCK_REALTIME, &now);
    uint64_t mixed = (uint64_t)now.tv_sec * 1000000000u + (uint64_t)now.tv_nsec + ((uint64_t)getpid() << 40) + (uint64_t)attempt;
    mixed ^= (uint64_t)(uintptr_t)salt << 16;
    mixed = (mixed ^ (mixed >> 31)) * 0x9e3779b97f4a7c15u;
    if (locked && name_system(system))
        snprintf(name, ST_TEMPORARY_NAME_BYTES, "%s%s-%016llx%s", FRONT, system, (unsigned long long)mixed, LOCKED);
    else
        snprintf(name, ST_TEMPORARY_NAME_BYTES, "%s%016llx%s", FRONT, (unsigned long long)mixed, UNLOCKED);
}

static int ends_in(const char *name, const char *end) {
    const size_t length = strlen(name), wanted = strlen(end);
    return length > wanted && strcmp(name + length - wanted, end) == 0;
}

static int is_old(const struct stat *about, int64_t now) {
    const time_t changed = about->st_mtime > about->st_ctime ? about->st_mtime : about->st_ctime;
    return now - (int64_t)changed > DAY;
}

static int is_same(const struct stat *a, const struct stat *b) { return a->st_dev == b->st_dev && a->st_ino == b->st_ino; }

/*
 * Deletes a temporary file if its writer is gone. That is certain if the file was created on this system and we can lock it. If the file
 * cannot be opened or locked, or was not created with a lock on this system, it must be a day old. A file that another process has locked
 * always stays.
 *
 * While we hold the lock, no writer owns the file and no other cleanup deletes it, so the name still refers to the same file between the
 * last check and unlinkat.
 */
static void remove_if_stale(int folder, const char *name, int64_t now) {
    struct stat named, opened;
    char system[SYSTEM + 1];
    if (fstatat(folder, name, &named, AT_SYMLINK_NOFOLLOW) != 0 || !S_ISREG(named.st_mode) || named.st_uid != geteuid()) return;
    const int file = openat(folder, name, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
    const int locked = file < 0 ? -1 : st_temporary_lock(file);
    const int is_ours = ends_in(name, LOCKED) && name_system(system) && strncmp(name + FRONT_LENGTH, system, SYSTEM) == 0;
    const int left = locked != 0 && ((locked > 0 && is_ours) || is_old(&named, now));
    const int is_same_file =
        fstatat(folder, name, &named, AT_SYMLINK_NOFOLLOW) == 0 && (file < 0 || (fstat(file, &opened) == 0 && is_same(&named, &opened)));
    if (left && is_same_file) (void)unlinkat(folder, name, 0);
    st_lock_give(file);
}

void st_leftovers_remove(int folder, int64_t now) {
    const int again = openat(folder, ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    DIR *names = again < 0 ? NULL : fdopendir(again);
    if (names == NULL) {
        if (again >= 0) close(again);
        return;
    }
    const struct dirent *entry;
    for (int i = 0; i < MOST_NAMES && (entry = readdir(names)) != NULL; i++)
        if (strncmp(entry->d_name, FRONT, FRONT_LENGTH) == 0 && (ends_in(entry->d_name, LOCKED) || ends_in(entry->d_name, UNLOCKED)))
            remove_if_stale(folder, entry->d_name, now);
    closedir(names);
}
