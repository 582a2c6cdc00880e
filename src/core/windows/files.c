/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* files.c - POSIX file functions on C runtime descriptors. Files are opened with read, write and delete sharing. */
#include "windows/wide_paths.h"

enum { MOST_AT_ONCE = 1 << 30 };

static int open_path(const wchar_t *path, int flags) {
    const int writes = flags & (O_WRONLY | O_RDWR);
    const DWORD found = GetFileAttributesW(path);
    const int is_there = found != INVALID_FILE_ATTRIBUTES, is_folder = is_there && (found & FILE_ATTRIBUTE_DIRECTORY);
    if (is_folder ? writes : is_there && (flags & O_DIRECTORY)) return errno = is_folder ? EISDIR : ENOTDIR, -1;
    const DWORD rights = (writes != O_WRONLY ? GENERIC_READ : FILE_READ_ATTRIBUTES) | (writes ? GENERIC_WRITE : 0);
    const DWORD how = !(flags & O_CREAT) ? OPEN_EXISTING : flags & O_EXCL ? CREATE_NEW : flags & O_TRUNC ? CREATE_ALWAYS : OPEN_ALWAYS;
    const DWORD kind = is_folder ? FILE_FLAG_BACKUP_SEMANTICS : flags & O_TEMPORARY ? FILE_FLAG_DELETE_ON_CLOSE : FILE_ATTRIBUTE_NORMAL;
    const HANDLE handle = CreateFileW(path, rights, ST_SHARE_ALL, NULL, how, kind, NULL);
    if (handle == INVALID_HANDLE_VALUE) return st_windows_fail();
    const int file = _open_osfhandle((intptr_t)handle, (flags & O_APPEND) | O_NOINHERIT);
    if (file < 0) CloseHandle(handle);
    return file;
}

int openat(int folder, const char *name, int flags, ...) {
    wchar_t *path = st_windows_path(folder, name, flags & O_CREAT);
    const int file = path == NULL ? -1 : open_path(path, flags);
    free(path);
    return file;
}

int open(const char *path, int flags, ...) {
    return strcmp(path, "/dev/null") == 0 ? open_path(L"\\\\.\\NUL", flags) : openat(ST_HERE, path, flags);
}

/* Where Linux tells of the machine, anybody could put a file here. */
FILE *fopen(const char *path, const char *mode) {
    if (strncmp(path, "/proc/", 6) == 0 || strncmp(path, "/sys/", 5) == 0) return errno = ENOENT, NULL;
    const int file = open(path, mode[0] == 'r' ? O_RDONLY : O_WRONLY | O_CREAT | (mode[0] == 'a' ? O_APPEND : O_TRUNC));
    FILE *stream = file < 0 ? NULL : _fdopen(file, (char[]){mode[0], 'b', 0});
    if (stream == NULL && file >= 0) close(file);
    return stream;
}

int mkstemp(char *pattern) {
    int file = -1;
    for (int attempt = 0; attempt < 64 && file < 0 && (attempt == 0 || errno == EEXIST); attempt++) {
        uint32_t number = 0;
        getentropy(&number, sizeof number);
        snprintf(pattern + strlen(pattern) - 6, 7, "%06x", number & 0xffffff);
        file = open(pattern, O_RDWR | O_CREAT | O_EXCL | O_TEMPORARY);
    }
    return file;
}

/* ---- what a file is --------------------------------------------------------------------------------------------------- */

/* Windows counts tenths of microseconds from 1601 on. */
static struct timespec time_of(FILETIME time) {
    const int64_t ticks = (int64_t)((uint64_t)time.dwHighDateTime << 32 | time.dwLowDateTime) - INT64_C(116444736000000000);
    return (struct timespec){ticks / 10000000, (long)(ticks % 10000000 * 100)};
}

static int describe(HANDLE handle, struct stat *about) {
    BY_HANDLE_FILE_INFORMATION facts;
    const DWORD kind = GetFileType(handle);
    if (handle == INVALID_HANDLE_VALUE || kind == FILE_TYPE_UNKNOWN) return errno = EBADF, -1;
    *about = (struct stat){.st_mode = kind == FILE_TYPE_PIPE ? S_IFIFO : S_IFCHR};
    if (kind != FILE_TYPE_DISK) return 0;
    if (!GetFileInformationByHandle(handle, &facts)) return st_windows_fail();
    *about = (struct stat){.st_dev = facts.dwVolumeSerialNumber,
                           .st_ino = (uint64_t)facts.nFileIndexHigh << 32 | facts.nFileIndexLow,
                           .st_size = (int64_t)((uint64_t)facts.nFileSizeHigh << 32 | facts.nFileSizeLow),
                           .st_mtim = time_of(facts.ftLastWriteTime),
                           .st_mtime = time_of(facts.ftLastWriteTime).tv_sec,
                           .st_ctime = time_of(facts.ftCreationTime).tv_sec,
                           .st_mode = facts.dwFileAttributes & FILE_ATTRIBUTE_DIRECTORY ? S_IFDIR | 0700 : S_IFREG | 0600};
    return 0;
}

int fstat(int file, struct stat *about) { return describe(st_windows_handle(file), about); }

static int describe_named(int folder, const char *name, int is_output, struct stat *about) {
    FILE_ATTRIBUTE_TAG_INFO tag;
    wchar_t *path = st_windows_path(folder, name, is_output);
    if (path == NULL) return -1;
    const DWORD kind = FILE_FLAG_BACKUP_SEMANTICS | (is_output ? FILE_FLAG_OPEN_REPARSE_POINT : 0);
    const HANDLE handle = CreateFileW(path, FILE_READ_ATTRIBUTES, ST_SHARE_ALL, NULL, OPEN_EXISTING, kind, NULL);
    const int failed = handle == INVALID_HANDLE_VALUE ? st_windows_fail() : describe(handle, about);
    if (!failed && is_output && GetFileInformationByHandleEx(handle, FileAttributeTagInfo, &tag, sizeof tag) &&
        (tag.FileAttributes & FILE_ATTRIBUTE_REPARSE_POINT) && tag.ReparseTag == IO_REPARSE_TAG_SYMLINK)
        about->st_mode = ST_IS_LINK;
    if (handle != INVALID_HANDLE_VALUE) CloseHandle(handle);
    free(path);
    return failed;
}

int stat(const char *path, struct stat *about) { return describe_named(ST_HERE, path, 0, about); }

/* Whether another program does not let a file be replaced, for a second. */
static int is_held(const char *path) {
    wchar_t *wide = st_windows_path(ST_HERE, path, 0);
    int held = wide != NULL;
    for (DWORD pause = 1; held && pause <= 512; pause *= 2) {
        const HANDLE handle = CreateFileW(wide, DELETE, ST_SHARE_ALL, NULL, OPEN_EXISTING, 0, NULL);
        held = handle == INVALID_HANDLE_VALUE && GetLastError() == ERROR_SHARING_VIOLATION;
        if (handle != INVALID_HANDLE_VALUE) CloseHandle(handle);
        if (held) Sleep(pause);
    }
    free(wide);
    return held;
}

/* A file that is held is refused before the work, and before another output of the same run has been replaced. */
int lstat(const char *path, struct stat *about) {
    if (describe_named(ST_HERE, path, 1, about) != 0) return -1;
    return S_ISREG(about->st_mode) && is_held(path) ? (errno = ST_E_HELD_OPEN, -1) : 0;
}

int fstatat(int folder, const char *name, struct stat *about, int flags) { return (void)flags, describe_named(folder, name, 0, about); }

/* ---- bytes ------------------------------------------------------------------------------------------------------------ */

static DWORD at_once(size_t count) { return count < MOST_AT_ONCE ? (DWORD)count : MOST_AT_ONCE; }

/* Ctrl-C ends a read of the console as if the input were over, before anybody has heard of it. */
ssize_t st_windows_read(int file, void *bytes, size_t count) {
    SetLastError(0);
    const int got = _read(file, bytes, at_once(count));
    return got == 0 && GetLastError() == ERROR_OPERATION_ABORTED ? st_windows_fail() : got;
}

ssize_t st_windows_write(int file, const void *bytes, size_t count) {
    const int wrote = _write(file, bytes, at_once(count));
    return wrote < 0 && errno == EINVAL ? st_windows_fail() : wrote;
}

static OVERLAPPED place_of(int64_t offset) { return (OVERLAPPED){.Offset = (DWORD)offset, .OffsetHigh = (DWORD)(offset >> 32)}; }

/* Reading moves the file's position, where a later reader of standard input begins: it is put back. */
ssize_t pread(int file, void *bytes, size_t count, int64_t offset) {
    const HANDLE handle = st_windows_handle(file);
    OVERLAPPED place = place_of(offset);
    LARGE_INTEGER before;
    DWORD got = 0;
    if (!SetFilePointerEx(handle, (LARGE_INTEGER){.QuadPart = 0}, &before, FILE_CURRENT)) return st_windows_fail();
    const ssize_t answer =
        ReadFile(handle, bytes, at_once(count), &got, &place) || GetLastError() == ERROR_HANDLE_EOF ? (ssize_t)got : st_windows_fail();
    SetFilePointerEx(handle, before, NULL, FILE_BEGIN);
    return answer;
}

ssize_t pwrite(int file, const void *bytes, size_t count, int64_t offset) {
    OVERLAPPED place = place_of(offset);
    DWORD wrote = 0;
    return WriteFile(st_windows_handle(file), bytes, at_once(count), &wrote, &place) ? (ssize_t)wrote : st_windows_fail();
}

int ftruncate(int file, int64_t size) {
    FILE_END_OF_FILE_INFO end = {.EndOfFile.QuadPart = size};
    return SetFileInformationByHandle(st_windows_handle(file), FileEndOfFileInfo, &end, sizeof end) ? 0 : st_windows_fail();
}

int fsync(int file) { return FlushFileBuffers(st_windows_handle(file)) ? 0 : st_windows_fail(); }

void *st_windows_load(int file, size_t bytes) {
    char *memory = VirtualAlloc(NULL, bytes, MEM_RESERVE | MEM_COMMIT, PAGE_READWRITE);
    if (memory == NULL) return st_windows_fail(), NULL;
    ssize_t got = 1;
    for (size_t done = 0; done < bytes && got > 0; done += (size_t)got) got = pread(file, memory + done, bytes - done, (int64_t)done);
    if (got >= 0) return memory;
    st_windows_unload(memory);
    return NULL;
}

int st_windows_unload(void *place) { return VirtualFree(place, 0, MEM_RELEASE) ? 0 : -1; }

/* A lock keeps others from its bytes, so it is of one that no file has. A folder has none: a file in it takes its descriptor. */
int flock(int file, int operation) {
    OVERLAPPED place = place_of(INT64_MAX - 1);
    struct stat about;
    if (operation == LOCK_UN) return UnlockFileEx(st_windows_handle(file), 0, 1, 0, &place) ? 0 : st_windows_fail();
    if (fstat(file, &about) == 0 && S_ISDIR(about.st_mode)) {
        const int inside = openat(file, ".lock", O_RDWR | O_CREAT), failed = inside < 0 || dup2(inside, file) < 0;
        if (inside >= 0) close(inside);
        if (failed) return -1;
    }
    if (LockFileEx(st_windows_handle(file), LOCKFILE_EXCLUSIVE_LOCK | LOCKFILE_FAIL_IMMEDIATELY, 0, 1, 0, &place)) return 0;
    return GetLastError() == ERROR_LOCK_VIOLATION ? (errno = EWOULDBLOCK, -1) : st_windows_fail();
}

int fcntl(int file, int command, ...) {
    if (command == F_DUPFD_CLOEXEC) return dup(file);
    return st_windows_handle(file) != INVALID_HANDLE_VALUE ? 0 : (errno = EBADF, -1);
}
