/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * last_plan.c - caches each thread's last validated plan.
 *
 * Callers typically plan once and run many times, and validation takes a third as long as ranking a short row. It depends only on the
 * request, the Choice and the device name, so its result is reused while these are unchanged.
 */
#include "engine/last_plan.h"

#include <stddef.h>
#include <string.h>

#include "base/inline.h"
#include "engine/planning.h"

typedef struct last_plan {
    uint64_t context; /* its number; 0: nothing is remembered */
    st_plan given, revised;
    int32_t position;
    uint64_t workspace;
} last_plan;

static _Thread_local last_plan last;

/* Compares bytes [from, to) of two plans, in which the struct has no gap: nobody has written what is in gaps. */
INLINE int are_same(const st_plan *one, const st_plan *other, size_t from, size_t to) {
    return memcmp((const char *)one + from, (const char *)other + from, to - from) == 0;
}

static int is_last(const st_context *context, const st_plan *plan) {
    enum {
        KINDS = offsetof(st_plan, request.struct_size),
        KINDS_END = offsetof(st_plan, request.threads) + sizeof(int32_t),
        SIZES = offsetof(st_plan, request.rows),
        SIZES_END = offsetof(st_plan, choice) + sizeof(st_choice)
    };
    return last.context == context->number && plan->struct_size == sizeof *plan && are_same(plan, &last.given, KINDS, KINDS_END) &&
           are_same(plan, &last.given, SIZES, SIZES_END) && strcmp(plan->device, last.given.device) == 0;
}

st_status st_last_plan_revise(const st_context *context, const st_plan *plan, st_plan *revised, int32_t *position, uint64_t *workspace) {
    if (plan == NULL) return st_plan_revise(context, plan, revised, position); /* which refuses it */
    if (is_last(context, plan)) {
        *revised = last.revised;
        revised->source = plan->source;
        revised->predicted_ns = plan->predicted_ns;
        revised->automatic = plan->automatic;
        revised->hands_over = plan->hands_over;
        *position = last.position;
        *workspace = last.workspace;
        return ST_OK;
    }
    const st_status status = st_plan_revise(context, plan, revised, position);
    if (status != ST_OK) return status;
    *workspace = st_plan_workspace(context, &context->registry.items[*position], revised);
    if (*workspace != ST_WORKSPACE_ASKED) last = (last_plan){context->number, *plan, *revised, *position, *workspace};
    return ST_OK;
}
