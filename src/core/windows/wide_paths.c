/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* wide_paths.c - path conversion, following Microsoft's "Naming Files, Paths, and Namespaces". */
#include "windows/wide_paths.h"

#include <wchar.h>
#include <winternl.h>

int st_windows_fail(void) {
    static const struct {
        DWORD error;
        int number;
    } known[] = {{ERROR_FILE_NOT_FOUND, ENOENT},
                 {ERROR_PATH_NOT_FOUND, ENOENT},
                 {ERROR_INVALID_DRIVE, ENOENT},
                 {ERROR_NOT_READY, ENOENT},
                 {ERROR_BAD_NETPATH, ENOENT},
                 {ERROR_BAD_NET_NAME, ENOENT},
                 {ERROR_BAD_PATHNAME, ENOENT},
                 {ERROR_INVALID_NAME, ENAMETOOLONG}, /* forbidden signs were looked for before */
                 {ERROR_FILENAME_EXCED_RANGE, ENAMETOOLONG},
                 {ERROR_DIRECTORY, ENOTDIR},
                 {ERROR_ACCESS_DENIED, EACCES},
                 {ERROR_WRITE_PROTECT, EROFS},
                 {ERROR_SHARING_VIOLATION, ST_E_HELD_OPEN},
                 {ERROR_USER_MAPPED_FILE, ST_E_HELD_OPEN},
                 {ERROR_LOCK_VIOLATION, ST_E_HELD_OPEN},
                 {ERROR_FILE_EXISTS, EEXIST},
                 {ERROR_ALREADY_EXISTS, EEXIST},
                 {ERROR_DISK_FULL, ENOSPC},
                 {ERROR_HANDLE_DISK_FULL, ENOSPC},
                 {ERROR_NOT_ENOUGH_MEMORY, ENOMEM},
                 {ERROR_COMMITMENT_LIMIT, ENOMEM},
                 {ERROR_INVALID_HANDLE, EBADF},
                 {ERROR_BROKEN_PIPE, EPIPE},
                 {ERROR_NO_DATA, EPIPE},
                 {ERROR_OPERATION_ABORTED, EINTR},
                 {ERROR_NO_UNICODE_TRANSLATION, ST_E_NAME_SIGNS}};
    const DWORD error = GetLastError();
    errno = EIO;
    for (size_t i = 0; i < sizeof known / sizeof known[0]; i++)
        if (known[i].error == error) errno = known[i].number;
    return -1;
}

wchar_t *st_windows_widen(const char *text) {
    const int length = MultiByteToWideChar(CP_UTF8, MB_ERR_INVALID_CHARS, text, -1, NULL, 0);
    if (length == 0) return st_windows_fail(), NULL;
    wchar_t *wide = calloc((size_t)length, sizeof *wide);
    if (wide != NULL) MultiByteToWideChar(CP_UTF8, 0, text, -1, wide, length);
    return wide;
}

char *st_windows_narrow(const wchar_t *text) {
    const int length = WideCharToMultiByte(CP_UTF8, 0, text, -1, NULL, 0, NULL, NULL);
    char *narrow = calloc((size_t)length + 1, 1);
    if (narrow != NULL) WideCharToMultiByte(CP_UTF8, 0, text, -1, narrow, length, NULL, NULL);
    return narrow;
}

/* With any ending, and with blanks before that. A file of such a name could be made here, but hardly be removed again. */
static int is_device(const wchar_t *name) {
    static const wchar_t *const devices[] = {L"CON", L"PRN", L"AUX", L"NUL", L"CONIN$", L"CONOUT$"};
    size_t length = wcscspn(name, L".:");
    while (length > 0 && name[length - 1] == ' ') length--;
    for (size_t i = 0; i < sizeof devices / sizeof devices[0]; i++)
        if (length == wcslen(devices[i]) && _wcsnicmp(name, devices[i], length) == 0) return 1;
    const int is_port = length == 4 && (_wcsnicmp(name, L"COM", 3) == 0 || _wcsnicmp(name, L"LPT", 3) == 0);
    return is_port && wcschr(L"123456789\u00b9\u00b2\u00b3", name[3]) != NULL;
}

/* 0, or why no file has this path. A colon would name a hidden stream of another file. */
static int judge(const wchar_t *path, int is_new) {
    const wchar_t *rest = path[0] != 0 && path[1] == ':' ? path + 2 : path, *last = rest + wcslen(rest);
    while (last > rest && last[-1] != '/' && last[-1] != '\\') last--;
    if (is_device(last)) return ST_E_DEVICE_NAME;
    if (is_new && *last != 0 && last[wcsspn(last, L".")] != 0 && wcschr(L". ", last[wcslen(last) - 1]) != NULL) return ST_E_NAME_SIGNS;
    return wcspbrk(rest, L"<>:\"|?*") == NULL ? 0 : is_new ? ST_E_NAME_SIGNS : ENOENT;
}

/* Either slash, dots, and a drive's own folder are resolved. */
static wchar_t *whole(const wchar_t *path) {
    enum { FRONT = 8 };
    const DWORD length = GetFullPathNameW(path, 0, NULL, NULL);
    if (length == 0) return st_windows_fail(), NULL;
    wchar_t *made = calloc(FRONT + length, sizeof *made);
    if (made == NULL) return NULL;
    GetFullPathNameW(path, length, made + FRONT, NULL);
    const int is_shared = made[FRONT] == '\\';
    const wchar_t *front = is_shared ? L"\\\\?\\UNC" : L"\\\\?\\";
    wmemmove(made + wcslen(front), made + FRONT + is_shared, length - (DWORD)is_shared);
    return wmemcpy(made, front, wcslen(front)); /* NOLINT(bugprone-not-null-terminated-result): the path follows */
}

enum { LONGEST_PATH = 32767 };

/* The characters of an open file's path; 0 where it has none. Wine 8 gives more than 260 only as the name of the kernel's object. */
static DWORD path_of(HANDLE handle, wchar_t path[LONGEST_PATH]) {
    const DWORD length = GetFinalPathNameByHandleW(handle, path, LONGEST_PATH, 0);
    if (length > 0 && length < LONGEST_PATH) return length;
    st_windows_fail();
    UNICODE_STRING *name = calloc(LONGEST_PATH, sizeof *path); /* NOLINT(clang-analyzer-unix.MallocSizeof): the characters follow */
    const int is_named = name != NULL && NtQueryObject(handle, ObjectNameInformation, name, LONGEST_PATH * sizeof *path, NULL) == 0 &&
                         name->Length > 8 && wcsncmp(name->Buffer, L"\\??\\", 4) == 0;
    const DWORD count = is_named ? name->Length / sizeof *path : 0;
    if (is_named) wmemcpy(path, name->Buffer, count)[1] = '\\';
    free(name);
    return count;
}

static wchar_t *within(int folder, const wchar_t *name) {
    wchar_t *made = calloc(LONGEST_PATH + wcslen(name) + 2, sizeof *made);
    const DWORD end = made == NULL ? 0 : path_of(st_windows_handle(folder), made);
    if (end == 0) return free(made), NULL;
    if (wcscmp(name, L".") != 0) wcscat(wcscat(made, made[end - 1] == '\\' ? L"" : L"\\"), name);
    return made;
}

wchar_t *st_windows_path(int folder, const char *path, int is_new) {
    wchar_t *given = st_windows_widen(path), *made = NULL;
    if (given == NULL || strncmp(path, "\\\\?\\", 4) == 0 || strncmp(path, "\\\\.\\pipe\\", 9) == 0) return given;
    const int refusal = judge(given, is_new);
    if (refusal == 0) made = folder == ST_HERE ? whole(given) : within(folder, given);
    free(given);
    if (refusal != 0) errno = refusal;
    return made;
}
