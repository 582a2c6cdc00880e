/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* interrupt.c - the flag, its handler, and the watcher for calls that wait. */
#include "support/interrupt.h"

#include <errno.h>
#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <stddef.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "support/options.h"

enum { WORKING, WAITING, ABANDONED };

/* Signals reach a program through nothing but globals. */
static atomic_int caught; /* lock-free, so a handler may set it */
static atomic_int state;
static atomic_int may_cut, has_cut;
static void (*clean_call)(void *argument);
static void *clean_argument;
static sigset_t watched;
static atomic_int is_watching;
static pthread_mutex_t signal_lock = PTHREAD_MUTEX_INITIALIZER;

/*
 * macOS leaves a signal that all threads block with the main thread, and sigpending shows a thread only its own. So there the watcher
 * cannot poll. It blocks in sigwait, and takes all signals itself.
 */
#ifdef __APPLE__
static const int can_poll = 0;
#else
static const int can_poll = 1;
#endif

static const int numbers[] = {SIGINT, SIGTERM, SIGHUP};
static const struct timespec watch_interval = {.tv_nsec = 20L * 1000 * 1000};

static void on_signal(int number) {
    if (caught) {
        signal(number, SIG_DFL);
        raise(number);
    }
    caught = number;
}

int st_cli_interrupted(void) { return caught != 0; }

void st_interrupt_handle(void) {
    sigemptyset(&watched);
    for (size_t i = 0; i < sizeof numbers / sizeof numbers[0]; i++) {
        struct sigaction action, before;
        memset(&action, 0, sizeof action);
        sigemptyset(&action.sa_mask);
        action.sa_handler = on_signal; /* without SA_RESTART: a waiting read returns */
        /* A shell that starts a job in the background has it ignore SIGINT, and nohup SIGHUP; so be it. */
        if (sigaction(numbers[i], NULL, &before) == 0 && before.sa_handler != SIG_IGN) {
            sigaction(numbers[i], &action, NULL);
            sigaddset(&watched, numbers[i]);
        }
    }
}

static void end_at_once(int number) {
    sigset_t one;
    sigemptyset(&one);
    sigaddset(&one, number);
    signal(number, SIG_DFL);
    pthread_sigmask(SIG_UNBLOCK, &one, NULL);
    raise(number);
    _exit(ST_CLI_FAILED);
}

static void end_by(int number) {
    if (number == SIGINT) {
        _exit(ST_CLI_INTERRUPTED);
    }
    end_at_once(number);
}

static int is_pending(int number) {
    sigset_t pending;
    return sigismember(&watched, number) && sigpending(&pending) == 0 && sigismember(&pending, number);
}

/* Waits for a signal, and records it in has_cut or caught. */
static void receive_signal(void) {
    int number = 0;
    if (sigwait(&watched, &number) != 0) {
        return;
    }

    if (number == SIGINT && may_cut && !has_cut) {
        has_cut = 1;
    } else {
        caught = number;
    }
}

/*
 * Receives the signals that are pending.
 *
 * Ctrl-C also ends the writer of a pipe, so a reader that finds the end of its input must know whether a signal came before. A thread that
 * blocked in sigwait would hide a signal from the moment it took it until it recorded it. So no thread blocks there, and both steps hold
 * one lock: under the lock, a signal is either pending or recorded.
 */
static void take_signal(void) {
    if (!can_poll || !is_watching) {
        return;
    }

    pthread_mutex_lock(&signal_lock);
    for (size_t i = 0; i < sizeof numbers / sizeof numbers[0] && !caught; i++) {
        if (is_pending(numbers[i])) {
            receive_signal();
        }
    }
    pthread_mutex_unlock(&signal_lock);
}

static void *watch(void *argument) {
    (void)argument;
    while (!caught) {
        if (can_poll) {
            nanosleep(&watch_interval, NULL);
            take_signal();
        } else {
            receive_signal();
        }
    }

    const int number = caught;
    for (;;) {
        int expected = WAITING;
        if (atomic_compare_exchange_strong(&state, &expected, ABANDONED)) {
            if (clean_call) {
                clean_call(clean_argument);
            }
            end_by(number);
        }
        /* The main thread may be on its way into a wait, past its look at the flag. */
        nanosleep(&watch_interval, NULL);
        if (is_pending(number)) {
            end_at_once(number);
        }
    }
    return NULL;
}

void st_interrupt_watch(void) {
    pthread_t thread;
    pthread_sigmask(SIG_BLOCK, &watched, NULL);
    if (pthread_create(&thread, NULL, watch, NULL) != 0) {
        pthread_sigmask(SIG_UNBLOCK, &watched, NULL);
        return;
    }
    pthread_detach(thread);
    is_watching = 1;
}

void st_interrupt_clean(void (*clean)(void *argument), void *argument) {
    clean_call = clean;
    clean_argument = argument;
}

void st_interrupt_wait_begin(void) { atomic_store(&state, WAITING); }

void st_interrupt_wait_end(void) {
    int expected = WAITING;
    if (!atomic_compare_exchange_strong(&state, &expected, WORKING)) {
        for (;;) {
            pause(); /* the watcher has taken over, and is about to end the program */
        }
    }
}

void st_interrupt_read_end(void) {
    take_signal();
    st_interrupt_wait_end();
}

void st_interrupt_allow_cut(int is_on) { may_cut = is_on; }

int32_t st_interrupt_has_cut_input(void) {
    take_signal();
    return has_cut;
}

void st_interrupt_pass_on(void) {
    if (caught && caught != SIGINT) {
        end_by(caught);
    }
}
