/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* calls.c - how every call of the stand-ins begins: one at a time, counted, and failing where a test wants it to. */
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "block.h"
#include "stand_in.h"

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static unsigned long calls, calls_of_name;
static enum { NOT_STARTED, HERE, IN_PARENT } started; /* where cuInit was called */
static char broken[512];

/* What is to fail: the n-th call of all, or of a name; with which error. */
static struct {
    char name[64];
    unsigned long number;
    int error;
    bool is_read;
} wanted;

/* NAME, NAME:N or N, from 1 on; and =ERROR behind it. */
static void read_wanted(const char *text) {
    memset(&wanted, 0, sizeof wanted);
    wanted.is_read = true;
    if (text == NULL || *text == '\0') return;
    wanted.number = 1;
    wanted.error = UNKNOWN;
    const size_t name = strcspn(text, ":=");
    const char *rest = text + name;
    if (*text >= '0' && *text <= '9')
        wanted.number = strtoul(text, NULL, 10);
    else
        snprintf(wanted.name, sizeof wanted.name, "%.*s", (int)name, text);
    if (*rest == ':') wanted.number = strtoul(rest + 1, (char **)&rest, 10);
    if (*rest == '=') wanted.error = atoi(rest + 1);
}

static int wanted_error(const char *name) {
    if (!wanted.is_read) read_wanted(getenv("ST_SIMT_FAIL"));
    calls++;
    if (wanted.number == 0) return 0;
    if (wanted.name[0] == '\0') return calls == wanted.number ? wanted.error : 0;
    return strcmp(name, wanted.name) == 0 && ++calls_of_name == wanted.number ? wanted.error : 0;
}

static void leave_behind(void) {
    if (started == HERE) started = IN_PARENT;
}

static const char *const costly[] = {"Compile", "ModuleLoad", "Alloc", "EventCreate", "Free", "Synchronize"};
enum { COSTLY = sizeof costly / sizeof costly[0] };
static _Thread_local unsigned long costly_calls[COSTLY];

unsigned long simt_costly_calls(const char *part) {
    unsigned long sum = 0;
    for (int i = 0; i < COSTLY; i++) sum += part == NULL || strcmp(part, costly[i]) == 0 ? costly_calls[i] : 0;
    return sum;
}

int enter(const char *name, int needs) {
    for (int i = 0; i < COSTLY; i++) costly_calls[i] += strstr(name, costly[i]) != NULL;
    pthread_mutex_lock(&lock);
    const int error = wanted_error(name);
    if (error != 0) return error;
    const bool starts = strcmp(name, "cuInit") == 0;
    if (starts && started == NOT_STARTED && pthread_atfork(NULL, NULL, leave_behind) == 0) started = HERE;
    if ((needs != NOTHING || starts) && started != HERE) return ST_CUDA_NOT_INITIALIZED;
    if (needs == IN_CONTEXT && broken[0] != '\0') return LAUNCH_FAILED;
    if (needs == IN_CONTEXT && current_device() < 0) return INVALID_CONTEXT;
    simt_memory_seen_from(current_context());
    return 0;
}

void leave(const int *refusal) {
    (void)refusal;
    pthread_mutex_unlock(&lock);
}

int break_down(const char *text) {
    snprintf(broken, sizeof broken, "%s (ST_SIMT_SEED=%u)", text, simt_seed());
    fprintf(stderr, "simt: %s\n", broken);
    return LAUNCH_FAILED;
}

const char *why_broken(void) { return broken[0] == '\0' ? NULL : broken; }

void simt_fail(const char *what) {
    pthread_mutex_lock(&lock);
    read_wanted(what);
    calls = calls_of_name = 0;
    if (broken[0] != '\0') finish_all(); /* of the broken one's work nothing runs any more */
    broken[0] = '\0';
    pthread_mutex_unlock(&lock);
}

unsigned long simt_calls(void) { return calls; }
