/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* settings.h - what a new context is told: options first, then the environment. */
#ifndef ST_ENGINE_SETTINGS_H
#define ST_ENGINE_SETTINGS_H

#include "spiraltorch/context.h"
#include "spiraltorch/device.h"

enum { ST_MOST_THREADS = 4096 };

/* The backends that auto may use. */
typedef struct st_priorities {
    int32_t count;
    int32_t are_named;   /* 1: by ST_DEVICE_AUTO_PRIORITIES */
    int32_t backends[5]; /* ST_BACKEND_*, in the order in which auto tries them */
} st_priorities;

typedef struct st_settings {
    st_context_options options; /* as they were given, for backends to read; all 0 where there were none */
    int32_t threads;         /* 0: as many as the process may use */
    int32_t heuristics;      /* ST_HEURISTICS_* */
    const char *cpu_disable; /* "" for none; the caller's string, or the environment's */
    int32_t prints_warnings; /* to standard error, unless the host takes them */
    st_priorities priorities;
    /* Rule programs, the environment's strings; NULL where they are not set. */
    const char *rules_all, *rules_over_all, *rules_midk, *rules_bottomk;
    int32_t soft_rules, soft_mode; /* whether soft rules are heard, and softlogic.h's ST_SOFT_* */
    const char *odd_soft;          /* SPIRAL_HEUR_SOFT where it neither switches on nor off, and so means on; else NULL */
    double table_weights[ST_BACKEND_CALLER]; /* by backend, ST_BACKEND_* - 1: what the table's entry is given before it is scored */
} st_settings;

/*
 * Reads options (NULL allowed) and the environment: ST_NUM_THREADS, ST_CPU_DISABLE and ST_WARNINGS where an option leaves them open,
 * ST_DEVICE_AUTO_PRIORITIES, and those of SPIRAL_HEUR_* that options->heuristics leaves something to say. Backends read their own
 * (device/probe.h). A variable that is set but empty counts as not set.
 * ST_E_ARGUMENT names option or variable; rule programs are not looked at here.
 */
st_status st_settings_read(const st_context_options *options, st_settings *settings);

/* Its first step: only the options, ST_NUM_THREADS, ST_CPU_DISABLE and ST_WARNINGS. */
st_status st_cpu_settings_read(const st_context_options *options, st_settings *settings);

#endif
