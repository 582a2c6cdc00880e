/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* interrupt.h - Ctrl-C while the program waits for a pipe: temporary files go, and the program ends with 130. */
#ifndef ST_CLI_INTERRUPT_H
#define ST_CLI_INTERRUPT_H

#include <stdint.h>

/* The handler for commands that only look at st_cli_interrupted; main.c sets it for all. */
void st_interrupt_handle(void);

/*
 * From here on a thread of its own waits for SIGINT and SIGTERM. A signal sets the flag behind st_cli_interrupted;
 * where the main thread is between st_interrupt_wait_begin and _end, and so may wait for ever, the watcher calls
 * clean(argument) and ends the program. Call before any other thread is started; without threads to be had, nothing
 * changes.
 */
void st_interrupt_watch(void);

/* What to clean up; NULL: nothing. Called by the main thread outside of a wait. */
void st_interrupt_clean(void (*clean)(void *argument), void *argument);

void st_interrupt_wait_begin(void);
void st_interrupt_wait_end(void);

/*
 * Like st_interrupt_wait_end, after reading what may be a pipe. It also takes a pending signal, which may be why the pipe has ended. That
 * costs system calls, so it is not for a wait per row.
 */
void st_interrupt_read_end(void);

/*
 * While this is on, the first Ctrl-C does not interrupt. It only cuts the input short, so that the command can print its result so far.
 * A second Ctrl-C interrupts as usual. Needs st_interrupt_watch.
 */
void st_interrupt_allow_cut(int is_on);

/* Whether that has happened. Except on macOS, it sees every signal that was sent before the call. Any thread may call it. */
int32_t st_interrupt_has_cut_input(void);

/* The last step of main after a command gave 130: a program ended by SIGTERM says so to its parent. */
void st_interrupt_pass_on(void);

/* 1 once the person has pressed Ctrl-C; loops look at it and clean up. A second Ctrl-C ends the program at once. */
int st_cli_interrupted(void);

#endif
