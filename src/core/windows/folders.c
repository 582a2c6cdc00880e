/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* folders.c - POSIX directory functions: listing, creating, renaming and removing entries. */
#include <wchar.h>

#include "windows/wide_paths.h"

struct st_windows_folder {
    int file;
    HANDLE search; /* NULL: it has not begun */
    struct dirent entry;
};

DIR *fdopendir(int file) {
    DIR *folder = calloc(1, sizeof *folder);
    if (folder != NULL) folder->file = file;
    return folder;
}

DIR *opendir(const char *path) {
    const int file = open(path, O_RDONLY | O_DIRECTORY);
    DIR *folder = file < 0 ? NULL : fdopendir(file);
    if (folder == NULL && file >= 0) close(file);
    return folder;
}

struct dirent *readdir(DIR *folder) {
    WIN32_FIND_DATAW found;
    if (folder->search == NULL) {
        wchar_t *pattern = st_windows_path(folder->file, "x", 0);
        if (pattern == NULL) return NULL;
        pattern[wcslen(pattern) - 1] = '*'; /* which no path may have */
        folder->search = FindFirstFileW(pattern, &found);
        free(pattern);
    } else if (!FindNextFileW(folder->search, &found)) {
        return NULL;
    }
    if (folder->search == INVALID_HANDLE_VALUE) return NULL;
    WideCharToMultiByte(CP_UTF8, 0, found.cFileName, -1, folder->entry.d_name, sizeof folder->entry.d_name, NULL, NULL);
    return &folder->entry;
}

void rewinddir(DIR *folder) {
    if (folder->search != NULL && folder->search != INVALID_HANDLE_VALUE) FindClose(folder->search);
    folder->search = NULL;
}

int dirfd(DIR *folder) { return folder->file; }

int closedir(DIR *folder) {
    const int file = folder->file;
    rewinddir(folder);
    free(folder);
    return close(file);
}

int st_windows_mkdir(const char *path) {
    wchar_t *wide = st_windows_path(ST_HERE, path, 1);
    const int failed = wide == NULL ? -1 : CreateDirectoryW(wide, NULL) ? 0 : st_windows_fail();
    free(wide);
    return failed;
}

/* What a user may do is known once it is tried. */
int access(const char *path, int mode) { return (void)mode, stat(path, &(struct stat){0}); }

char *realpath(const char *path, char resolved[PATH_MAX]) {
    const int file = open(path, O_RDONLY);
    if (file < 0) return NULL;
    wchar_t *wide = st_windows_path(file, ".", 0);
    const int fits = wide != NULL && WideCharToMultiByte(CP_UTF8, 0, wide, -1, resolved, PATH_MAX, NULL, NULL) > 0;
    free(wide);
    close(file);
    return fits ? resolved : (errno = ENAMETOOLONG, NULL);
}

int st_windows_absolute_path(const char *path, char absolute[PATH_MAX]) {
    wchar_t *wide = st_windows_path(ST_HERE, path, 1);
    const int fits = wide != NULL && WideCharToMultiByte(CP_UTF8, 0, wide, -1, absolute, PATH_MAX, NULL, NULL) > 0;
    free(wide);
    return fits;
}

/* From Windows 10 on NTFS replaces a file that is open for others, if they have allowed its removal. */
static int rename_as_posix(const wchar_t *from, const wchar_t *to) {
    enum { RENAME_WITH_FLAGS = 22, REPLACES = 1, AS_POSIX = 2 }; /* FileRenameInfoEx, and its flags */
    const size_t name_bytes = wcslen(to) * sizeof *to;
    FILE_RENAME_INFO *request = calloc(1, sizeof *request + name_bytes);
    const HANDLE handle = CreateFileW(from, DELETE, ST_SHARE_ALL, NULL, OPEN_EXISTING, 0, NULL);
    int is_done = request != NULL && handle != INVALID_HANDLE_VALUE;
    if (is_done) {
        memcpy(request, &(DWORD){REPLACES | AS_POSIX}, sizeof(DWORD));
        request->FileNameLength = (DWORD)name_bytes;
        /* NOLINTNEXTLINE(bugprone-not-null-terminated-result): the request has the length */
        memcpy((char *)request + offsetof(FILE_RENAME_INFO, FileName), to, name_bytes);
        is_done = SetFileInformationByHandle(handle, RENAME_WITH_FLAGS, request, (DWORD)(sizeof *request + name_bytes));
    }
    if (handle != INVALID_HANDLE_VALUE) CloseHandle(handle);
    free(request);
    return is_done;
}

/* Other file systems let such a file be renamed: it goes aside, and is removed when its last reader has closed it. */
static int replace_in_two_steps(const wchar_t *from, const wchar_t *to) {
    wchar_t *aside = calloc(wcslen(from) + sizeof ".old", sizeof *aside);
    int is_done = aside != NULL && MoveFileExW(to, wcscat(wcscpy(aside, from), L".old"), 0);
    if (is_done) {
        is_done = MoveFileExW(from, to, MOVEFILE_WRITE_THROUGH);
        if (is_done)
            DeleteFileW(aside);
        else
            MoveFileExW(aside, to, 0);
    }
    free(aside);
    return is_done;
}

/* Virus scanners and indexers hold files for a moment: it is tried for a second. One that is held is refused as if one had no right. */
static int replace(const wchar_t *from, const wchar_t *to) {
    for (DWORD pause = 1;; pause *= 2) {
        if (MoveFileExW(from, to, MOVEFILE_REPLACE_EXISTING | MOVEFILE_WRITE_THROUGH)) return 0;
        st_windows_fail();
        const DWORD found = GetFileAttributesW(to);
        if (errno == EACCES && !(found & (FILE_ATTRIBUTE_READONLY | FILE_ATTRIBUTE_DIRECTORY))) errno = ST_E_HELD_OPEN;
        if (errno != ST_E_HELD_OPEN || pause > 512) return -1;
        if (rename_as_posix(from, to) || replace_in_two_steps(from, to)) return 0;
        Sleep(pause);
    }
}

int renameat(int from_folder, const char *from, int to_folder, const char *to) {
    wchar_t *old_path = st_windows_path(from_folder, from, 0), *new_path = old_path == NULL ? NULL : st_windows_path(to_folder, to, 1);
    const int failed = new_path == NULL ? -1 : replace(old_path, new_path);
    free(old_path);
    free(new_path);
    return failed;
}

int st_windows_rename_exclusively(int folder, const char *from, const char *to) {
    wchar_t *old_path = st_windows_path(folder, from, 0), *new_path = old_path == NULL ? NULL : st_windows_path(folder, to, 1);
    int failed = -1;
    if (new_path != NULL) failed = MoveFileExW(old_path, new_path, MOVEFILE_WRITE_THROUGH) ? 0 : st_windows_fail();
    free(old_path);
    free(new_path);
    return failed;
}

int rename(const char *from, const char *to) { return renameat(ST_HERE, from, ST_HERE, to); }

int unlinkat(int folder, const char *name, int flags) {
    wchar_t *path = st_windows_path(folder, name, 0);
    const int failed = path == NULL ? -1 : DeleteFileW(path) ? 0 : st_windows_fail();
    free(path);
    return (void)flags, failed;
}

int unlink(const char *path) { return unlinkat(ST_HERE, path, 0); }
