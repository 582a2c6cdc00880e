/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* decide.c - the Choice that the sources agree on, or a caller's own, becomes the plan. */
#include "plan/decide.h"

#include <math.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "plan/consensus.h"
#include "plan/fallback.h"
#include "rank/call_form.h"
#include "table/identity.h"

const char *st_source_name(int32_t source) {
    static const char *const names[] = {"fallback", "table", "softlogic", "dsl", "caller"};
    return source >= ST_SOURCE_FALLBACK && source <= ST_SOURCE_CALLER ? names[source] : "?";
}

void st_mark_text(const st_mark *mark, char text[ST_MARK_BYTES]) {
    if (mark->number == 0)
        snprintf(text, ST_MARK_BYTES, "%s", mark->place);
    else
        snprintf(text, ST_MARK_BYTES, mark->is_entry ? "%s entry %d" : "%s:%d", mark->place, mark->number);
}

void st_note(st_decision *decision, const char *format, ...) {
    if (decision == NULL || decision->note_count == ST_NOTES) return;
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(decision->notes[decision->note_count++], ST_NOTE_BYTES, format, arguments);
    va_end(arguments);
}

void st_own_device_key(const st_registered *device, uint32_t programs_hash, int32_t form, char key[ST_BUCKET_DEVICE_BYTES]) {
    char identity[256] = "";
    (void)st_spiralk_identity(&device->info, identity); /* which refuses no registered device */
    st_learned_device(identity, device->backend.kernel_hash(device->backend.self), key);
    st_append_programs(key, programs_hash);
    st_append_form(key, ST_BUCKET_DEVICE_BYTES, form);
}

st_status st_device_key(const st_registered *device, const st_device_caps *caps, const char *identity, char key[256]) {
    const st_device_info *info = &device->info;
    if (identity == NULL && st_same_hardware(caps, &info->caps)) {
        char own[256];
        const st_status status = st_spiralk_identity(info, own);
        if (status == ST_OK) st_learned_device(own, device->backend.kernel_hash(device->backend.self), key);
        return status;
    }
    snprintf(key, 256, "%s", identity != NULL ? identity : info->backend);
    return ST_OK;
}

void st_slowed_text(const st_decision *decision, char text[ST_NOTE_BYTES]) {
    char mark[ST_MARK_BYTES];
    text[0] = '\0';
    if (decision->slowed <= 1) return;
    const long long tenths = llround(fmin(decision->slowed, 1e9) * 10);
    st_mark_text(&decision->slowed_by, mark);
    snprintf(text, ST_NOTE_BYTES, "%s makes this plan %lld.%lld times as slow as the default, by estimate", mark, tenths / 10, tenths % 10);
}

double st_model_score(double fallback_ns, double predicted_ns) {
    return fallback_ns > 0 && predicted_ns > 0 ? log(fallback_ns / predicted_ns) : 0;
}

#ifdef ST_SMALL /* for browsers: without rules and tables the fallback holds */
static st_status agree(const st_registered *device, const st_device_caps *caps, const st_rank_request *resolved, const st_sources *sources,
                       st_agreement *agreed, const st_decision *decision) {
    (void)sources;
    (void)decision;
    st_fallback_choice(device, caps, resolved, &agreed->choice);
    st_choice_normalise(&device->backend, resolved, caps, &agreed->choice, NULL);
    agreed->running = agreed->choice;
    agreed->source = ST_SOURCE_FALLBACK;
    return ST_OK;
}
#else
#define agree st_consensus
#endif

st_status st_decide(const st_registered *device, const st_device_caps *caps, const st_rank_request *resolved,
                    const st_sources *sources, const st_choice *chosen, st_plan *plan, st_decision *decision) {
    st_agreement agreed = {.source = ST_SOURCE_CALLER};
    st_status status;
    if ((status = st_kind_check(device, resolved)) != ST_OK) return status;
    if (decision != NULL) memset(decision, 0, sizeof *decision);
    if (decision != NULL) decision->slowed = 1;
    if (chosen != NULL) {
        if ((status = st_choice_legal(device, resolved->kind, chosen)) != ST_OK) return status;
        agreed.choice = *chosen;
        st_choice_normalise(&device->backend, resolved, caps, &agreed.choice, NULL);
        agreed.running = agreed.choice;
    } else if ((status = agree(device, caps, resolved, sources, &agreed, decision)) != ST_OK) {
        return status;
    }
    status = st_plan_of_choice(device, caps, resolved, &agreed.running, agreed.source, plan);
    if (status != ST_OK) return status;
    plan->choice = agreed.choice;
    plan->hands_over = memcmp(&agreed.running, &agreed.choice, sizeof agreed.choice) != 0;
    return ST_OK;
}
