/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* kernel_cache.c - reads, writes and evicts compiled kernels on disk. */
#define _GNU_SOURCE /* declares openat and related functions */
#include "simt/kernel_cache.h"

#include <dirent.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/memory.h"
#include "io/lock_file.h"
#include "io/state_folder.h"
#include "io/whole_file.h"

#ifdef __APPLE__ /* macOS's name for this field predates the POSIX one */
#define st_mtim st_mtimespec
#endif

static const uint64_t MOST_BYTES = (uint64_t)256 << 20, MOST_KERNEL = (uint64_t)16 << 20;
static const int64_t LOCK_TIMEOUT_NS = 2000000000; /* how long to wait for another process to unlock the cache folder */

/* The header of a cache file, which precedes the machine code. */
typedef struct head {
    char magic[8];
    uint64_t bytes, sums[2];
} head;
static const char magic[8] = {'S', 'T', 'k', 'e', 'r', 'n', 'e', '1'};

/* Updates a 128-bit hash, 8 bytes at a time, by multiplying and shifting. It tells texts apart, but is not cryptographic. */
static void update_hash(uint64_t sums[2], const char *bytes, size_t count) {
    while (count > 0) {
        uint64_t word = count; /* on a little-endian CPU, a final partial word ends up padded with zeros */
        const size_t some = count < 8 ? count : 8;
        memcpy(&word, bytes, some);
        sums[0] = (sums[0] ^ word) * 0x9e3779b97f4a7c15u;
        sums[0] ^= sums[0] >> 29;
        sums[1] = (sums[1] + word) * 0xd6e8feb86659fd93u;
        sums[1] ^= sums[1] >> 32;
        bytes += some;
        count -= some;
    }
}

void st_kernel_key(const char *text, const char *made_by, char key[ST_KERNEL_KEY_BYTES]) {
    uint64_t sums[2] = {strlen(text), strlen(made_by)};
    update_hash(sums, text, strlen(text));
    update_hash(sums, made_by, strlen(made_by));
    snprintf(key, ST_KERNEL_KEY_BYTES, "%016" PRIx64 "%016" PRIx64, sums[0], sums[1]);
}

/* Opens the cache folder, and removes any permissions of other users. Returns -1 on failure, or if another user owns the folder. */
static int open_folder(const char *path) {
    struct stat about;
    const int folder = open(path, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    if (folder < 0) return -1;
    if (fstat(folder, &about) == 0 && about.st_uid == geteuid() && ((about.st_mode & 077) == 0 || fchmod(folder, 0700) == 0)) return folder;
    close(folder);
    return -1;
}

/* Opens a cached kernel and fills *about. Returns -1 on failure, or if it is not a regular file that this user owns. */
static int open_kernel(int folder, const char *name, struct stat *about) {
    const int file = openat(folder, name, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
    if (file < 0) return -1;
    if (fstat(file, about) == 0 && S_ISREG(about->st_mode) && about->st_uid == geteuid()) return file;
    close(file);
    return -1;
}

static int read_all(int file, void *target, size_t bytes) {
    char *at = target;
    while (bytes > 0) {
        const ssize_t got = read(file, at, bytes);
        if (got <= 0) return 0;
        at += got;
        bytes -= (size_t)got;
    }
    return 1;
}

static int read_kernel(const st_host *host, int file, uint64_t size, char **bytes, size_t *count) {
    head found;
    uint64_t sums[2] = {0};
    if (size <= sizeof found || size > MOST_KERNEL || !read_all(file, &found, sizeof found)) return 0;
    if (memcmp(found.magic, magic, sizeof magic) != 0 || found.bytes != size - sizeof found) return 0;
    *count = (size_t)found.bytes;
    if ((*bytes = st_allocate(host, *count)) == NULL) return 0;
    if (read_all(file, *bytes, *count)) {
        update_hash(sums, *bytes, *count);
        if (memcmp(sums, found.sums, sizeof sums) == 0) return 1;
    }
    st_release(host, *bytes, *count);
    *bytes = NULL;
    return 0;
}

int st_kernel_cache_find(const st_host *host, const char *path, const char *key, char **bytes, size_t *size) {
    struct stat about;
    int found = 0;
    *bytes = NULL;
    *size = 0;
    const int folder = path == NULL ? -1 : open_folder(path);
    if (folder < 0) return 0;
    const int file = open_kernel(folder, key, &about);
    if (file >= 0) {
        found = read_kernel(host, file, (uint64_t)about.st_size, bytes, size);
        if (found) futimens(file, NULL); /* the modification time records the last use, for LRU eviction */
        close(file);
    }
    close(folder);
    return found;
}

static int is_kernel(const char *name) {
    return strlen(name) == ST_KERNEL_KEY_BYTES - 1 && strspn(name, "0123456789abcdef") == ST_KERNEL_KEY_BYTES - 1;
}

/* Returns the total size of the cached kernels, and stores the file name of the least recently used one in `oldest`. */
static uint64_t add_sizes(DIR *list, char oldest[ST_KERNEL_KEY_BYTES]) {
    uint64_t all = 0;
    struct timespec least = {0};
    struct stat about;
    oldest[0] = '\0';
    rewinddir(list);
    for (const struct dirent *entry = readdir(list); entry != NULL; entry = readdir(list)) {
        if (!is_kernel(entry->d_name) || fstatat(dirfd(list), entry->d_name, &about, AT_SYMLINK_NOFOLLOW) != 0) continue;
        all += (uint64_t)about.st_size;
        const int older =
            about.st_mtim.tv_sec < least.tv_sec || (about.st_mtim.tv_sec == least.tv_sec && about.st_mtim.tv_nsec < least.tv_nsec);
        if (oldest[0] != '\0' && !older) continue;
        least = about.st_mtim;
        memcpy(oldest, entry->d_name, ST_KERNEL_KEY_BYTES);
    }
    return all;
}

/* Deletes the least recently used kernels until `bytes` more fit in the cache. Returns 1 on success, and 0 otherwise. */
static int make_room(int folder, uint64_t bytes) {
    char oldest[ST_KERNEL_KEY_BYTES];
    const int again = openat(folder, ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    DIR *list = again < 0 ? NULL : fdopendir(again);
    int fits = 0;
    if (list == NULL) {
        if (again >= 0) close(again);
        return 0;
    }
    while (!(fits = add_sizes(list, oldest) + bytes <= MOST_BYTES) && oldest[0] != '\0')
        if (unlinkat(folder, oldest, 0) != 0) break;
    closedir(list);
    return fits;
}

static void write_kernel(const st_host *host, const char *folder, const char *key, const char *bytes, size_t size) {
    char path[ST_STATE_PATH_BYTES];
    st_whole_file whole;
    head made = {.bytes = size};
    memcpy(made.magic, magic, sizeof magic);
    update_hash(made.sums, bytes, size);
    const int length = snprintf(path, sizeof path, "%s/%s", folder, key);
    if (length < 0 || length >= (int)sizeof path || st_whole_file_create(host, path, 1, &whole) != ST_OK) return;
    if (st_whole_file_write(&whole, 0, &made, sizeof made) == ST_OK && st_whole_file_write(&whole, sizeof made, bytes, size) == ST_OK)
        (void)st_whole_file_commit(host, &whole, (int64_t)(sizeof made + size));
    else
        st_whole_file_discard(host, &whole);
}

void st_kernel_cache_keep(const st_host *host, const char *path, const char *key, const char *bytes, size_t size) {
    int lock;
    if (path == NULL || size == 0 || size > MOST_KERNEL - sizeof(head)) return;
    if (st_state_folder_make() != ST_OK) return;
    (void)mkdir(path, 0700);
    const int folder = open_folder(path);
    if (folder < 0) return;
    if (st_lock_take_folder(path, LOCK_TIMEOUT_NS, &lock) == 1) {
        if (make_room(folder, size + sizeof(head))) write_kernel(host, path, key, bytes, size);
        st_lock_give(lock);
    }
    close(folder);
}
