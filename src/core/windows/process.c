/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* process.c - system information and environment variables. */
#include "windows/wide_paths.h"

#include <bcrypt.h>

#include "base/hash64.h"

long sysconf(int name) {
    SYSTEM_INFO system;
    MEMORYSTATUSEX memory = {.dwLength = sizeof memory};
    DWORD_PTR own = 0, all;
    GetSystemInfo(&system);
    if (name == _SC_PAGESIZE) return (long)system.dwPageSize;
    if (name == _SC_PHYS_PAGES) return GlobalMemoryStatusEx(&memory) ? (long)(memory.ullTotalPhys / system.dwPageSize) : -1;
    GetProcessAffinityMask(GetCurrentProcess(), &own, &all); /* none, where its threads are in several groups of 64 */
    return own != 0 ? __builtin_popcountll(own) : (long)system.dwNumberOfProcessors;
}

int getentropy(void *bytes, size_t count) {
    return BCryptGenRandom(NULL, bytes, (ULONG)count, BCRYPT_USE_SYSTEM_PREFERRED_RNG) == 0 ? 0 : -1;
}

/* Sleep rounds up to the 15.6 ms system tick, which exceeds the run time of most GPU kernels. No timer resolves under a millisecond. */
int st_windows_sleep(const struct timespec *time) {
    enum { UNITS_PER_MILLISECOND = 10000, UNITS_PER_SECOND = 10000000 };
    const int64_t units = (int64_t)time->tv_sec * UNITS_PER_SECOND + time->tv_nsec / 100;
    const LARGE_INTEGER relative = {.QuadPart = -units};
    HANDLE timer = NULL;
    if (units >= UNITS_PER_MILLISECOND) timer = CreateWaitableTimerExW(NULL, NULL, CREATE_WAITABLE_TIMER_HIGH_RESOLUTION, TIMER_ALL_ACCESS);
    if (timer != NULL && SetWaitableTimer(timer, &relative, 0, NULL, NULL, FALSE))
        WaitForSingleObject(timer, INFINITE);
    else
        Sleep((DWORD)(units / UNITS_PER_MILLISECOND));
    if (timer != NULL) CloseHandle(timer);
    return 0;
}

void st_windows_name_machine(char name[17]) {
    wchar_t own[MAX_COMPUTERNAME_LENGTH + 1] = {0};
    GetComputerNameW(own, &(DWORD){MAX_COMPUTERNAME_LENGTH + 1});
    snprintf(name, 17, "%016llx", (unsigned long long)st_hash64_of(own, sizeof own, 0));
}

char *strndup(const char *text, size_t most) {
    const size_t length = strnlen(text, most);
    char *copy = calloc(length + 1, 1);
    return copy == NULL ? NULL : memcpy(copy, text, length);
}

/* Takes a text over, and gives one that stays for good: each different one is kept once. */
static char *keep(char *text) {
    static SRWLOCK lock = SRWLOCK_INIT;
    static struct kept {
        struct kept *next;
        char *text;
    } *all;
    AcquireSRWLockExclusive(&lock);
    struct kept *found = all;
    while (found != NULL && strcmp(found->text, text) != 0) found = found->next;
    if (found == NULL && (found = malloc(sizeof *found)) != NULL) {
        *found = (struct kept){all, text};
        all = found;
    }
    ReleaseSRWLockExclusive(&lock);
    if (found == NULL || found->text != text) free(text);
    return found == NULL ? NULL : found->text;
}

/* The C library's is in the user's code page, and misses what others in the process have set. */
char *getenv(const char *name) {
    wchar_t *key = st_windows_widen(name);
    const DWORD length = key == NULL ? 0 : GetEnvironmentVariableW(key, NULL, 0);
    wchar_t *value = length == 0 ? NULL : calloc(length, sizeof *value);
    char *text = value != NULL && GetEnvironmentVariableW(key, value, length) < length ? st_windows_narrow(value) : NULL;
    free(value);
    free(key);
    return text == NULL ? NULL : keep(text);
}

int setenv(const char *name, const char *value, int replaces) {
    if (!replaces && getenv(name) != NULL) return 0;
    wchar_t *key = st_windows_widen(name), *text = st_windows_widen(value);
    const int is_set = key != NULL && text != NULL && _wputenv_s(key, text) == 0;
    free(key);
    free(text);
    return is_set ? 0 : -1;
}

#undef strerror
char *st_windows_strerror(int number) {
    static char held[] = "another program holds it open; close it there";
    static char device[] = "Windows keeps CON, NUL, AUX, PRN, COM1, LPT1 and similar names for devices; give another name";
    static char signs[] = "Windows allows none of < > : \" | ? * in a name, and no dot or space at its end";
    return number == ST_E_HELD_OPEN ? held : number == ST_E_DEVICE_NAME ? device : number == ST_E_NAME_SIGNS ? signs : strerror(number);
}
