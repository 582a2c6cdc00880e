/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* console.c - command-line arguments, console setup and signal emulation for the CLI. */
#include "windows/wide_paths.h"

#include <shellapi.h>
#include <stdatomic.h>

/* A console outlives the program: its code page is put back. */
static UINT pages_before[2];

static void put_pages_back(void) {
    fflush(NULL);
    SetConsoleOutputCP(pages_before[0]);
    SetConsoleCP(pages_before[1]);
}

int st_windows_is_console(int file) { return GetConsoleMode(st_windows_handle(file), &(DWORD){0}) != 0; }

int st_windows_console_size(int file, struct winsize *size) {
    CONSOLE_SCREEN_BUFFER_INFO screen;
    if (!GetConsoleScreenBufferInfo(st_windows_handle(file), &screen)) return -1;
    size->ws_col = (unsigned short)(screen.srWindow.Right - screen.srWindow.Left + 1);
    return 0;
}

void st_windows_begin(int *argc, char ***argv) {
    static char **texts;
    int count = 0, has_console = 0;
    wchar_t **words = CommandLineToArgvW(GetCommandLineW(), &count);
    texts = words == NULL ? NULL : calloc((size_t)count + 1, sizeof *texts);
    int converted = 0;
    while (texts != NULL && converted < count && (texts[converted] = st_windows_narrow(words[converted])) != NULL) converted++;
    if (texts != NULL && converted == count) *argc = count, *argv = texts;
    LocalFree(words);
    /* wgpu-native loads DLLs by name. This takes the working directory's place in the search. */
    wchar_t system[MAX_PATH];
    if (GetSystemDirectoryW(system, MAX_PATH) > 0) SetDllDirectoryW(system);
    for (int file = 0; file <= 2; file++) {
        DWORD mode;
        const int is_console = GetConsoleMode(st_windows_handle(file), &mode);
        if (!is_console || file > 0) (void)_setmode(file, O_BINARY); /* Ctrl-Z ends what is typed */
        if (is_console && file > 0) SetConsoleMode(st_windows_handle(file), mode | ENABLE_VIRTUAL_TERMINAL_PROCESSING);
        has_console |= is_console && file > 0;
    }
    if (!has_console) return;
    pages_before[0] = GetConsoleOutputCP();
    pages_before[1] = GetConsoleCP();
    atexit(put_pages_back);
    SetConsoleOutputCP(CP_UTF8);
    SetConsoleCP(CP_UTF8);
}

/* ---- signals: the console tells of them on a thread of its own --------------------------------------------------------- */

static void (*handlers[32])(int number);
static atomic_uint pending;
static atomic_int is_blocked;
static HANDLE heard;

static BOOL WINAPI hear(DWORD event) {
    const int number = event == CTRL_C_EVENT || event == CTRL_BREAK_EVENT ? SIGINT : SIGHUP;
    if (handlers[number] == SIG_DFL) return FALSE;
    if (is_blocked) {
        pending |= 1u << number;
        SetEvent(heard);
    } else if (handlers[number] != SIG_IGN) {
        handlers[number](number);
    }
    if (number == SIGHUP) Sleep(3000); /* the process ends when this returns, and may clean up till then */
    return TRUE;
}

int st_windows_sigaction(int number, const struct sigaction *action, struct sigaction *before) {
    if (before != NULL) *before = (struct sigaction){.sa_handler = handlers[number]};
    if (action != NULL) handlers[number] = action->sa_handler;
    if (heard != NULL) return 0;
    heard = CreateEventW(NULL, FALSE, FALSE, NULL);
    return heard != NULL && SetConsoleCtrlHandler(hear, TRUE) ? 0 : -1;
}

void st_windows_block(int blocks) { is_blocked = blocks; }

int st_windows_wait_for_signal(int *number) {
    unsigned taken;
    while ((taken = atomic_exchange(&pending, 0)) == 0) WaitForSingleObject(heard, INFINITE);
    *number = __builtin_ctz(taken);
    return 0;
}

int sigpending(sigset_t *set) { return *set = pending, 0; }
