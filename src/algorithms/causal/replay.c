/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * replay.c - the record of a plan, and its replay. A record is little-endian and has no padding:
 *
 *     record_header
 *     record_stage[stages]      the structure of the graph, and its estimates when the plan was compiled
 *     record_recovery[stages]   what speculative calls and probes need. Version 1 lacks this part, and so replays without them
 *     float[...]                for each optional stage, the sorted durations of the required work after it
 *     st_event[...]             the observations in order, each with the stages that other runs blocked at that time
 *     uint64_t                  XXH64 of all the above
 *
 * The first four parts are the snapshot. A compiled plan reads its state from the snapshot just as a replayed plan does, so the two cannot
 * differ. Decisions are not stored; a replay makes them again.
 */
#include <string.h>

#include "base/fp_env.h"
#include "base/hash64.h"
#include "base/memory.h"
#include "causal/plan.h"

enum { VERSION = 2 };
static const char magic[4] = {'\x89', 'S', 'T', 'C'};

typedef struct record_header {
    char magic[4];
    uint32_t version;
    int32_t stages, is_parallel;
    uint64_t snapshot_bytes;
    int64_t waking, deadline;
    uint64_t optional, below_threshold, blocked;
} record_header;

typedef struct record_stage {
    char name[ST_STAGE_NAME_BYTES];
    uint64_t waits, needs;
    double latency, effect, success_rate, influence, rest_guess;
    int64_t rest_count;
} record_stage;

typedef struct record_recovery {
    double fastest, slowest;
    uint16_t may_speculate, is_erratic, is_probed, reserved;
} record_recovery;

_Static_assert(sizeof(record_header) == 64 && sizeof(record_stage) == 192 && sizeof(record_recovery) == 24 && sizeof(st_event) == 40,
               "records have no padding");
_Static_assert(__BYTE_ORDER__ == __ORDER_LITTLE_ENDIAN__, "records are copied to and from memory");

static record_stage *stages_of(record_header *header) { return (record_stage *)(header + 1); }
static record_recovery *recoveries_of(record_header *header) { return (record_recovery *)(stages_of(header) + header->stages); }
static int32_t recovery_count(const record_header *header) { return header->version >= 2 ? header->stages : 0; }
static float *times_of(record_header *header) { return (float *)(recoveries_of(header) + recovery_count(header)); }

static size_t times_offset(const record_header *header) {
    return sizeof *header + (size_t)header->stages * sizeof(record_stage) + (size_t)recovery_count(header) * sizeof(record_recovery);
}

/* Sets the plan's schedule to its snapshot, which must be valid. */
static void open_snapshot(st_causal_plan *plan) {
    record_header *header = plan->record->snapshot;
    st_times *window = plan->record->windows;
    float *times = times_of(header);
    plan->schedule = (st_schedule){.steps = plan->schedule.steps,
                                   .count = header->stages,
                                   .is_parallel = header->is_parallel,
                                   .waking = header->waking,
                                   .deadline = header->deadline,
                                   .optional = header->optional,
                                   .below_threshold = header->below_threshold,
                                   .blocked = header->blocked};
    for (int32_t i = 0; i < header->stages; i++) {
        const record_stage *stage = &stages_of(header)[i];
        st_step *step = &plan->schedule.steps[i];
        *step = (st_step){stage->name,   stage->waits,        stage->needs,     stage->latency,
                          stage->effect, stage->success_rate, stage->influence, .rest_guess = stage->rest_guess};
        if (!(header->optional & st_bit(i))) continue;
        *window = (st_times){.sorted = times, .count = (int32_t)stage->rest_count};
        step->rest = window++;
        times += stage->rest_count;
    }
    for (int32_t i = 0; i < recovery_count(header); i++) {
        const record_recovery *recovery = &recoveries_of(header)[i];
        plan->schedule.steps[i].fastest = recovery->fastest;
        plan->schedule.steps[i].slowest = recovery->slowest;
        if (recovery->may_speculate) plan->schedule.may_speculate |= st_bit(i);
        if (recovery->is_erratic) plan->schedule.erratic |= st_bit(i);
        if (recovery->is_probed) plan->schedule.probed |= st_bit(i);
    }
}

st_status st_record_reserve(st_causal_plan *plan) {
    st_record *record = plan->record;
    const size_t events = record->count + (size_t)plan->schedule.count + 2;
    return st_grow(plan->host, &record->events, &record->events_bytes, events * sizeof(st_event));
}

static st_status allocate_snapshot(st_causal_plan *plan, size_t bytes) {
    plan->record->snapshot = st_allocate_zeroed(plan->host, bytes);
    if (plan->record->snapshot == NULL) return st_fail(ST_E_MEMORY, "no memory for the record of a plan");
    plan->record->snapshot_bytes = bytes;
    return st_record_reserve(plan);
}

st_status st_record_snapshot(st_causal_plan *plan) {
    const st_schedule *schedule = &plan->schedule;
    size_t bytes = times_offset(&(record_header){.version = VERSION, .stages = schedule->count});
    for (int32_t i = 0; i < schedule->count; i++) bytes += (size_t)schedule->steps[i].rest->count * sizeof(float);
    const st_status status = allocate_snapshot(plan, bytes);
    if (status != ST_OK) return status;
    record_header *header = plan->record->snapshot;
    *header = (record_header){.version = VERSION,
                              .stages = schedule->count,
                              .is_parallel = schedule->is_parallel,
                              .snapshot_bytes = bytes,
                              .waking = schedule->waking,
                              .deadline = schedule->deadline,
                              .optional = schedule->optional,
                              .below_threshold = schedule->below_threshold,
                              .blocked = schedule->blocked};
    memcpy(header->magic, magic, sizeof magic);
    float *times = times_of(header);
    for (int32_t i = 0; i < schedule->count; i++) {
        const st_step *step = &schedule->steps[i];
        record_stage *stage = &stages_of(header)[i];
        *stage = (record_stage){"",
                                step->waits,
                                step->needs,
                                step->latency,
                                step->effect,
                                step->success_rate,
                                step->influence,
                                step->rest_guess,
                                step->rest->count};
        memcpy(stage->name, step->name, sizeof stage->name);
        recoveries_of(header)[i] = (record_recovery){.fastest = step->fastest,
                                                     .slowest = step->slowest,
                                                     .may_speculate = (schedule->may_speculate & st_bit(i)) != 0,
                                                     .is_erratic = (schedule->erratic & st_bit(i)) != 0,
                                                     .is_probed = (schedule->probed & st_bit(i)) != 0};
        if (stage->rest_count > 0) memcpy(times, step->rest->sorted, (size_t)stage->rest_count * sizeof *times);
        times += stage->rest_count;
    }
    open_snapshot(plan);
    return ST_OK;
}

st_status st_causal_plan_save(st_causal_plan *plan, void *bytes, uint64_t capacity, uint64_t *length) {
    ST_PLAIN_FLOATS;
    if (plan == NULL || length == NULL || (bytes == NULL && capacity > 0)) return st_fail(ST_E_ARGUMENT, "plan, bytes or length is NULL");
    const st_record *record = plan->record;
    *length = 0;
    if (record == NULL) return st_fail(ST_E_STATE, "this run is not recorded; compile a plan and run that");
    st_graph_plan_lock(plan);
    const size_t body = record->snapshot_bytes + record->count * sizeof(st_event);
    *length = body + sizeof(uint64_t);
    const int fits = bytes != NULL && *length <= capacity;
    if (fits) {
        memcpy(bytes, record->snapshot, record->snapshot_bytes);
        memcpy((char *)bytes + record->snapshot_bytes, record->events, body - record->snapshot_bytes);
    }
    st_graph_plan_unlock(plan);
    if (!fits) return bytes == NULL ? ST_OK : st_fail(ST_E_CAPACITY, "the record needs %llu bytes", (unsigned long long)*length);
    const uint64_t checksum = st_hash64_of(bytes, body, 0);
    memcpy((char *)bytes + body, &checksum, sizeof checksum);
    return ST_OK;
}

/* ---- replay. The checksum detects damage; the other checks keep a forged record from causing undefined behavior. ---- */

static st_status damaged(void) { return st_fail(ST_E_FORMAT, "the record is damaged or incomplete"); }

static st_status read_header(const char *bytes, uint64_t length, record_header *header) {
    uint64_t checksum;
    if (length < sizeof magic || memcmp(bytes, magic, sizeof magic) != 0) return st_fail(ST_E_FORMAT, "this is not the record of a plan");
    if (length < sizeof *header + sizeof checksum || length > SIZE_MAX / 2) return damaged();
    memcpy(header, bytes, sizeof *header);
    if (header->version < 1 || header->version > VERSION)
        return st_fail(ST_E_FORMAT, "the record has version %u; update SpiralTorch to read it", header->version);
    const size_t body = (size_t)length - sizeof checksum;
    memcpy(&checksum, bytes + body, sizeof checksum);
    if (checksum != st_hash64_of(bytes, body, 0) || header->stages < 1 || header->stages > ST_CAUSAL_STAGES) return damaged();
    const int has_valid_sizes = header->snapshot_bytes >= times_offset(header) && header->snapshot_bytes <= body &&
                                (body - header->snapshot_bytes) % sizeof(st_event) == 0;
    const int has_valid_times = header->waking >= 0 && header->deadline >= -ST_LONGEST_NS && header->deadline <= ST_LONGEST_NS;
    const int has_valid_stages =
        header->optional >> (header->stages - 1) <= 1 && __builtin_popcountll(header->optional) <= ST_CAUSAL_OPTIONAL;
    return has_valid_sizes && has_valid_times && has_valid_stages ? ST_OK : damaged();
}

static int is_between_0_and(double value, double most) { return value >= 0 && value <= most; }

static int is_valid_stage(const record_header *header, const record_stage *stage, int32_t number) {
    const int has_valid_edges =
        (stage->waits | stage->needs) < st_bit(number) && (header->is_parallel || stage->waits == st_bit(number) >> 1);
    return has_valid_edges && stage->name[sizeof stage->name - 1] == '\0' && is_between_0_and(stage->effect, 1e300) &&
           is_between_0_and(stage->success_rate, 1) && is_between_0_and(stage->influence, 1e302) &&
           is_between_0_and(stage->latency, 2 * (double)ST_LONGEST_STAGE_NS) &&
           is_between_0_and(stage->rest_guess, 2 * (double)ST_LONGEST_NS) &&
           is_between_0_and((double)stage->rest_count, header->optional & st_bit(number) ? ST_REST_TIMES : 0);
}

static int is_valid_snapshot(record_header *header) {
    const double max_latency = 2 * (double)ST_LONGEST_STAGE_NS;
    size_t count = 0;
    for (int32_t i = 0; i < header->stages; i++) {
        if (!is_valid_stage(header, &stages_of(header)[i], i)) return 0;
        count += (size_t)stages_of(header)[i].rest_count;
    }
    for (int32_t i = 0; i < recovery_count(header); i++) {
        const record_recovery *recovery = &recoveries_of(header)[i];
        if (!is_between_0_and(recovery->slowest, max_latency) || !is_between_0_and(recovery->fastest, max_latency)) return 0;
    }
    if (header->snapshot_bytes != times_offset(header) + count * sizeof(float)) return 0;
    for (size_t i = 0; i < count; i++)
        if (!is_between_0_and(times_of(header)[i], 2 * (double)ST_LONGEST_NS)) return 0;
    return 1;
}

static st_status replay(st_causal_plan *plan, const char *bytes, size_t snapshot_bytes, size_t events) {
    st_status status = allocate_snapshot(plan, snapshot_bytes);
    if (status != ST_OK) return status;
    if (!is_valid_snapshot(memcpy(plan->record->snapshot, bytes, snapshot_bytes))) return damaged();
    open_snapshot(plan);
    for (size_t i = 0; i < events && status == ST_OK; i++) {
        st_event event;
        memcpy(&event, bytes + snapshot_bytes + i * sizeof event, sizeof event);
        status = st_graph_plan_apply(plan, &event);
    }
    return status == ST_OK || status == ST_E_MEMORY ? status : damaged();
}

st_status st_causal_replay(st_context *context, const void *bytes, uint64_t length, int64_t observations, st_causal_plan **plan) {
    ST_PLAIN_FLOATS;
    record_header header = {.version = 0};
    if (plan != NULL) *plan = NULL;
    if (bytes == NULL || plan == NULL) return st_fail(ST_E_ARGUMENT, "bytes or plan is NULL");
    st_status status = read_header(bytes, length, &header);
    if (status != ST_OK) return status;
    const int64_t recorded = (int64_t)((length - sizeof(uint64_t) - header.snapshot_bytes) / sizeof(st_event));
    if (observations < -1 || observations > recorded)
        return st_fail(ST_E_ARGUMENT, "observations: %lld; the record has %lld", (long long)observations, (long long)recorded);
    st_causal_plan *made = st_graph_plan_allocate(&st_resources_of(context)->host, header.stages);
    if (made == NULL) return st_fail(ST_E_MEMORY, "no memory for a plan");
    status = replay(made, bytes, (size_t)header.snapshot_bytes, (size_t)(observations < 0 ? recorded : observations));
    if (status == ST_OK)
        *plan = made;
    else
        st_causal_plan_destroy(made);
    return status;
}
