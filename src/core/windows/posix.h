/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * posix.h - the subset of POSIX that the library and the CLI need on Windows. It is included before every source file. Paths and
 * environment variables are UTF-8. Headers that Windows lacks are empty stubs (cmake/st_windows.cmake).
 */
#ifndef ST_WINDOWS_POSIX_H
#define ST_WINDOWS_POSIX_H

/* Include the system headers first, so that the macros below do not affect them. */
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <pthread.h>
#include <signal.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#define tell st_tell /* io.h has a function of that name */

/* ---- files.c ---------------------------------------------------------------------------------------------------------- */

#undef PATH_MAX
#define PATH_MAX 4096
#define O_CLOEXEC 0 /* no handle is inherited */
#define O_NOCTTY 0
#define O_NOFOLLOW 0
#define O_NONBLOCK 0
#define O_DIRECTORY 0x1000000
#define AT_SYMLINK_NOFOLLOW 0
#define S_ISLNK(mode) ((mode) == ST_IS_LINK)
#define S_ISSOCK(mode) 0
enum { ST_IS_LINK = 0xa000, LOCK_EX = 1, LOCK_NB = 2, LOCK_UN = 4, F_GETFD = 1, F_SETFD = 2, F_DUPFD_CLOEXEC = 3, FD_CLOEXEC = 1 };

/* errno values that POSIX lacks. */
enum { ST_E_HELD_OPEN = EBUSY, ST_E_DEVICE_NAME = ENOTTY, ST_E_NAME_SIGNS = EILSEQ };

struct st_windows_stat {
    uint64_t st_dev, st_ino;
    int64_t st_size;
    struct timespec st_mtim;
    time_t st_mtime, st_ctime;
    uint32_t st_mode, st_uid;
};

#undef stat
#undef fstat
#undef ftruncate
#define stat st_windows_stat
#define lstat st_windows_lstat
#define fstat st_windows_fstat
#define fstatat st_windows_fstatat
#define open st_windows_open
#define openat st_windows_openat
#define fopen st_windows_fopen
#define mkstemp st_windows_mkstemp
#define read st_windows_read
#define write st_windows_write
#define pread st_windows_pread
#define pwrite st_windows_pwrite
#define ftruncate st_windows_ftruncate
#define fsync st_windows_fsync
#define flock st_windows_flock
#define fcntl st_windows_fcntl
#define fchmod(file, mode) 0 /* a new file inherits its directory's permissions */
#define futimens(file, times) (void)0
#define geteuid() 0u
int stat(const char *path, struct stat *about);
int lstat(const char *path, struct stat *about); /* for output paths: rejects invalid file names */
int fstat(int file, struct stat *about);
int fstatat(int folder, const char *name, struct stat *about, int flags);
int open(const char *path, int flags, ...);
int openat(int folder, const char *name, int flags, ...);
FILE *fopen(const char *path, const char *mode);
int mkstemp(char *pattern); /* the file is deleted on close */
ssize_t st_windows_read(int file, void *bytes, size_t count);
ssize_t st_windows_write(int file, const void *bytes, size_t count);
ssize_t pread(int file, void *bytes, size_t count, int64_t offset);
ssize_t pwrite(int file, const void *bytes, size_t count, int64_t offset);
int ftruncate(int file, int64_t size);
int fsync(int file);
int flock(int file, int operation); /* exclusive, and never waits */
int fcntl(int file, int command, ...);

/* Files are read rather than mapped, because Windows cannot truncate or replace a mapped file. */
enum { PROT_READ = 1, MAP_SHARED = 1 };
#define MAP_FAILED NULL
#define mmap(place, bytes, rights, flags, file, offset) st_windows_load(file, bytes)
#define munmap(place, bytes) st_windows_unload(place)
void *st_windows_load(int file, size_t bytes);
int st_windows_unload(void *place);

/* ---- text_stream.c ---------------------------------------------------------------------------------------------------- */

/* The text becomes available after st_windows_close_text, which replaces fclose. */
#define open_memstream st_windows_open_text
FILE *open_memstream(char **text, size_t *size);
int st_windows_close_text(FILE *stream, char **text, size_t *size);

/* ---- folders.c -------------------------------------------------------------------------------------------------------- */

struct st_windows_entry {
    char d_name[1024];
};

#define DIR struct st_windows_folder
#define dirent st_windows_entry
#define opendir st_windows_opendir
#define fdopendir st_windows_fdopendir
#define readdir st_windows_readdir
#define rewinddir st_windows_rewinddir
#define dirfd st_windows_dirfd
#define closedir st_windows_closedir
#define mkdir(path, mode) st_windows_mkdir(path)
#define access st_windows_access
#define realpath st_windows_realpath
#define rename st_windows_rename
#define renameat st_windows_renameat
#define unlink st_windows_unlink
#define unlinkat st_windows_unlinkat
DIR *opendir(const char *path);
DIR *fdopendir(int file);
struct dirent *readdir(DIR *folder);
void rewinddir(DIR *folder);
int dirfd(DIR *folder);
int closedir(DIR *folder);
int st_windows_mkdir(const char *path);
int access(const char *path, int mode);
char *realpath(const char *path, char resolved[PATH_MAX]);
int st_windows_absolute_path(const char *path, char absolute[PATH_MAX]); /* keeps links; returns 0 on failure */
int rename(const char *from, const char *to);
int renameat(int from_folder, const char *from, int to_folder, const char *to);
int st_windows_rename_exclusively(int folder, const char *from, const char *to); /* fails with EEXIST if `to` exists */
int unlink(const char *path);
int unlinkat(int folder, const char *name, int flags);

/* ---- pipes.c ---------------------------------------------------------------------------------------------------------- */

struct pollfd {
    int fd;
    short events, revents;
};

enum { POLLIN = 1 };
#define pipe(files) _pipe(files, 4096, O_BINARY | O_NOINHERIT)
#define poll st_windows_poll
#define recv(socket, bytes, count, flags) (-1) /* no file is a socket */
int poll(struct pollfd *files, unsigned count, int milliseconds);

/* Waits for the first bytes of a pipe without consuming them. Returns -1 on failure. */
ssize_t st_windows_peek(int file, void *bytes, size_t most);

/* ---- process.c -------------------------------------------------------------------------------------------------------- */

enum { _SC_PAGESIZE = 1, _SC_PHYS_PAGES, _SC_NPROCESSORS_ONLN };
#undef pthread_atfork
#define sysconf st_windows_sysconf
#define getenv st_windows_getenv
#define setenv st_windows_setenv
#define unsetenv(name) st_windows_setenv(name, "", 1)
#define getentropy st_windows_getentropy
#define strndup st_windows_strndup
#define strerror st_windows_strerror
#define nanosleep(time, left) st_windows_sleep(time)
#define timegm _mkgmtime
#define gmtime_r(time, parts) (gmtime_s(parts, time) == 0 ? (parts) : NULL)
#define pthread_atfork(before, parent, child) ((void)(before), (void)(parent), (void)(child), 0) /* nothing forks */
#define aligned_alloc(alignment, bytes) malloc(bytes)                                            /* only benchmarks ask for over 16 bytes */
long sysconf(int name);
char *getenv(const char *name);
int setenv(const char *name, const char *value, int replaces);
int getentropy(void *bytes, size_t count);
char *strerror(int number);
char *strndup(const char *text, size_t most);
int st_windows_sleep(const struct timespec *time);

/* Writes a 16-digit ID that distinguishes this machine from others sharing a directory. */
void st_windows_name_machine(char name[17]);

/* ---- libraries.c ------------------------------------------------------------------------------------------------------ */

/* A name without a directory is searched for beside the program and in the system directory, never in the working directory or PATH. */
enum { RTLD_NOW = 1, RTLD_LOCAL = 2, RTLD_GLOBAL = 4, RTLD_NODELETE = 8, RTLD_NOLOAD = 16 };
#define RTLD_DEFAULT NULL /* the program's own exports */
#define dlopen st_windows_dlopen
#define dlsym st_windows_dlsym
#define dlclose st_windows_dlclose
#define dlerror st_windows_dlerror
void *dlopen(const char *name, int flags);
void *dlsym(void *library, const char *name);
int dlclose(void *library);
char *dlerror(void);

/* Writes the path of the running program. Returns -1 on failure. */
int st_windows_program_path(char path[PATH_MAX]);

/* ---- console.c, for the CLI only -------------------------------------------------------------------------------------- */

/* Converts the arguments and the console to UTF-8, and puts the standard streams in binary mode. */
void st_windows_begin(int *argc, char ***argv);

struct winsize {
    unsigned short ws_col;
};

#define isatty st_windows_is_console
#define ioctl(file, request, size) st_windows_console_size(file, size)
int st_windows_is_console(int file);
int st_windows_console_size(int file, struct winsize *size);

/* Ctrl-C and Ctrl-Break raise SIGINT, and closing the window raises SIGHUP. The signal mask is shared by all threads. */
#undef SIGHUP
#undef SIGPIPE
#undef SIG_BLOCK
#undef SIG_UNBLOCK
#undef pthread_sigmask
enum { SIGHUP = 1, SIGPIPE = 13, SIGXFSZ = 25, SIG_BLOCK = 0, SIG_UNBLOCK = 1 };
#define sigset_t uint32_t

struct sigaction {
    void (*sa_handler)(int number);
    sigset_t sa_mask;
};

#define sigemptyset(set) (void)(*(set) = 0)
#define sigaddset(set, number) (void)(*(set) |= 1u << (number))
#define sigismember(set, number) (*(set) >> (number) & 1)
#define sigaction(number, action, before) st_windows_sigaction(number, action, before)
#define pthread_sigmask(how, set, before) st_windows_block((how) == SIG_BLOCK)
#define sigwait(set, number) st_windows_wait_for_signal(number)
#define sigpending st_windows_sigpending
#define signal(number, handler) (void)0
#define raise(number) _exit(128 + (number))
#define pause() st_windows_wait_for_signal(&(int){0})
int st_windows_sigaction(int number, const struct sigaction *action, struct sigaction *before);
void st_windows_block(int blocks);
int st_windows_wait_for_signal(int *number);
int sigpending(sigset_t *set);

#endif
