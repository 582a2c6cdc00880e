/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* settings.c - options and environment variables of a context. */
#include "engine/settings.h"

#include <math.h>
#include <stdio.h>
#include <string.h>

#include "base/environment.h"
#include "base/fail.h"
#include "base/parse_boolean.h"
#include "device/caps.h"
#include "spiralk/softlogic.h"
#include "spiraltorch/number.h"

static int32_t backend_of(const char *name, size_t length) {
    for (int32_t backend = ST_BACKEND_CPU; backend <= ST_BACKEND_MPS; backend++) {
        const char *known = st_backend_name(backend);
        if (strlen(known) == length && memcmp(known, name, length) == 0) return backend;
    }
    return 0;
}

static st_status read_priorities(const char *text, st_priorities *priorities) {
    static const char separators[] = ", ";
    for (const char *at = text; *(at += strspn(at, separators)) != '\0';) {
        const size_t length = strcspn(at, separators);
        const int32_t backend = backend_of(at, length);
        if (backend == 0)
            return st_fail(ST_E_ARGUMENT, "ST_DEVICE_AUTO_PRIORITIES: \"%.*s\" is not a backend; use wgpu, cuda, hip, mps and cpu",
                           (int)(length < 40 ? length : 40), at);
        int known = 0;
        for (int32_t i = 0; i < priorities->count; i++) known |= priorities->backends[i] == backend;
        if (!known) priorities->backends[priorities->count++] = backend;
        at += length;
    }
    if (priorities->count == 0)
        return st_fail(ST_E_ARGUMENT, "ST_DEVICE_AUTO_PRIORITIES names no backend; use a list such as \"wgpu,cpu\", or unset it");
    return ST_OK;
}

static st_status read_weight(const char *name, double *weight) {
    const char *text = st_variable(name);
    double read = 0;
    if (text == NULL) return ST_OK;
    if (st_parse_element(text, ST_F64, &read) != ST_OK || !(fabs(read) <= 1e6))
        return st_fail(ST_E_ARGUMENT, "%s is \"%.40s\"; set it to a number such as 0.1 (at most 1e6 in size), or unset it", name, text);
    *weight = read;
    return ST_OK;
}

/* What decides between rules, for a context that hears any. */
static st_status read_rules(st_settings *settings) {
    settings->rules_all = st_variable("SPIRAL_HEUR_K");
    settings->rules_over_all = st_variable("SPIRAL_HEUR_K_LAB");
    settings->rules_midk = st_variable("SPIRAL_HEUR_MIDK");
    settings->rules_bottomk = st_variable("SPIRAL_HEUR_BOTTOMK");
    const char *soft = st_variable("SPIRAL_HEUR_SOFT"), *mode = st_variable("SPIRAL_HEUR_MODE");
    const int switched = soft == NULL ? ST_SWITCH_ON : st_switch_of(soft);
    settings->soft_rules = switched != ST_SWITCH_OFF;
    settings->odd_soft = switched == ST_SWITCH_UNKNOWN ? soft : NULL;
    settings->soft_mode = mode == NULL ? ST_SOFT_SUM : st_soft_mode_of(mode);
    if (settings->soft_mode < 0)
        return st_fail(ST_E_ARGUMENT, "SPIRAL_HEUR_MODE is \"%.40s\"; use sum, normalize, softmax or prob, or unset it", mode);
    return ST_OK;
}

/* What the installed table's entries are given, for a context that reads it. */
static st_status read_table_weights(st_settings *settings) {
    static const char *const names[] = {"CPU", "WGPU", "CUDA", "HIP", "MPS"}; /* in the order of ST_BACKEND_* */
    double weight = 0.1;
    st_status status = read_weight("SPIRAL_HEUR_GEN_WEIGHT", &weight);
    if (status != ST_OK) return status;
    for (size_t i = 0; i < sizeof settings->table_weights / sizeof settings->table_weights[0]; i++) {
        char name[40];
        settings->table_weights[i] = weight;
        if (i >= sizeof names / sizeof names[0]) continue;
        snprintf(name, sizeof name, "SPIRAL_HEUR_GEN_WEIGHT_%s", names[i]);
        if ((status = read_weight(name, &settings->table_weights[i])) != ST_OK) return status;
    }
    return ST_OK;
}

st_status st_settings_read(const st_context_options *options, st_settings *settings) {
    st_status status = st_cpu_settings_read(options, settings);
    if (status != ST_OK) return status;
    if (settings->heuristics == ST_HEURISTICS_ALL) status = read_rules(settings);
    if (status == ST_OK && settings->heuristics != ST_HEURISTICS_NONE) status = read_table_weights(settings);
    if (status != ST_OK) return status;
    const char *priorities = st_variable("ST_DEVICE_AUTO_PRIORITIES");
    settings->priorities.are_named = priorities != NULL;
    if (priorities != NULL) return read_priorities(priorities, &settings->priorities);
    settings->priorities =
        (st_priorities){.backends = {ST_BACKEND_WGPU, ST_BACKEND_CUDA, ST_BACKEND_HIP, ST_BACKEND_MPS, ST_BACKEND_CPU}, .count = 5};
    return ST_OK;
}
