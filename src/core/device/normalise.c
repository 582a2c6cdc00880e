/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* normalise.c - what every backend's normalisation shares. */
#include "device/normalise.h"

#include <stdarg.h>
#include <stdio.h>

#include "device/choice_fields.h"

void st_change_field(st_choice *choice, int32_t field, int32_t to, st_changes *changes, const char *why, ...) {
    const int32_t from = st_choice_get(choice, field);
    if (from == to) return;
    st_choice_set(choice, field, to);
    if (changes == NULL || changes->count == (int32_t)(sizeof changes->items / sizeof changes->items[0])) return;
    st_change *change = &changes->items[changes->count++];
    change->field = field;
    change->from = from;
    change->to = to;
    va_list arguments;
    va_start(arguments, why);
    vsnprintf(change->why, sizeof change->why, why, arguments);
    va_end(arguments);
}

static void into_bounds(st_choice *choice, st_changes *changes) {
    for (int32_t field = 0; field < ST_FIELDS; field++) {
        const st_choice_field *bounds = st_choice_field_at(field);
        const int32_t value = st_choice_get(choice, field);
        const int32_t inside = st_clamp(value, bounds->low, bounds->high);
        st_change_field(choice, field, inside, changes, "%s must be in [%d, %d]", bounds->name, bounds->low, bounds->high);
    }
    if (choice->radix == 1 || choice->radix == 3)
        st_change_field(choice, ST_FIELD_RADIX, 2, changes, "a butterfly has radix 2 or 4");
}

/* midk and bottomk say for one kind what use_2ce says for all, so they win. */
static int32_t passes_of_kind(const st_rank_request *request, const st_choice *choice, const char **field) {
    const int middle = request->kind == ST_MIDK || request->kind == ST_WINDOW;
    *field = middle ? "midk" : "bottomk";
    return middle ? choice->midk : request->kind == ST_BOTTOMK ? choice->bottomk : 0;
}

int32_t st_two_passes(const st_rank_request *request, const st_choice *choice) {
    const char *field;
    const int32_t passes = passes_of_kind(request, choice, &field);
    return passes <= 0 ? choice->use_2ce > 0 : passes > 1;
}

static void settle_passes(const st_rank_request *request, st_choice *choice, st_changes *changes) {
    const char *field;
    const int32_t passes = passes_of_kind(request, choice, &field);
    st_change_field(choice, ST_FIELD_USE_2CE, st_two_passes(request, choice), changes, "%s is %d, which overrides use_2ce",
                    field, passes);
}

/* What selections alone read is 0 for a transform, which exchanges by memory or by lanes. */
static void settle_transform(st_choice *choice, st_changes *changes) {
    static const int32_t unread[] = {ST_FIELD_MKD,  ST_FIELD_USE_2CE, ST_FIELD_KL,   ST_FIELD_CH,
                                     ST_FIELD_TILE, ST_FIELD_CTILE,   ST_FIELD_MIDK, ST_FIELD_BOTTOMK};
    if (choice->mk != ST_MK_WARP) st_change_field(choice, ST_FIELD_MK, ST_MK_SHARED, changes, "FFTs support mk 1 and 2");
    for (size_t i = 0; i < sizeof unread / sizeof unread[0]; i++)
        st_change_field(choice, unread[i], 0, changes, "FFTs do not use it");
}

void st_choice_apply_common_rules(const st_rank_request *request, st_choice *choice, st_changes *changes) {
    into_bounds(choice, changes);
    if (request->kind == ST_FFT)
        settle_transform(choice, changes);
    else
        settle_passes(request, choice, changes);
}

void st_choice_fit(const st_backend *backend, const st_rank_request *request, const st_device_caps *caps, st_choice *choice) {
    st_choice_apply_common_rules(request, choice, NULL);
    backend->normalise(backend->self, request, caps, choice);
}
