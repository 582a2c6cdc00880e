/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* decide.h - from a checked request and a device to a plan, with a report of how it came about. */
#ifndef ST_PLAN_DECIDE_H
#define ST_PLAN_DECIDE_H

#include "device/normalise.h"
#include "device/registry.h"
#include "plan/peer_hints.h"
#include "plan/rule_book.h"
#include "spiralk/learned_line.h"
#include "table/tuned_result.h"

/*
 * Whose learned rule a plan hears: the one that the rule book has for its bucket, none, or one that is given.
 * A call with lengths that has no rule of its own hears that of calls without lengths.
 */
enum { ST_LEARNED_OF_BOOK = 0, ST_LEARNED_NONE, ST_LEARNED_GIVEN };

/* What a plan may draw on beside the fallback. */
typedef struct st_sources {
    const st_host *host;
    const st_rule_book *rules;
    const st_table_view *table; /* of the device that is planned for */
    const st_tuned_result *tuned; /* the newest result of st_tune, or NULL; a request that has one gets it as `table` */
    double table_weight;        /* what the table's entry is given before it is scored */
    const char *identity;       /* what device("key") is compared with; NULL: st_device_key's */
    int32_t learned_from;       /* ST_LEARNED_* */
    const st_learned_line *learned;
    st_wish_board *wishes; /* of other machines; NULL: none are heard */
    int32_t position;      /* of the device among them */
    int32_t has_lengths;   /* the plan is for calls with lengths */
} st_sources;

/* A statement of a rule program by its line, or an entry of a table by its number. */
typedef struct st_mark {
    const char *place; /* a name of the sources, which lives as long as they */
    int32_t number;
    int32_t is_entry;
} st_mark;

enum { ST_MARKS = 24, ST_PROPOSALS = 4, ST_NOTES = 16, ST_NOTE_BYTES = 512 };
#define ST_MUCH_SLOWER 1.5 /* the factor from which a slow rule is reported */

/* What one source proposes, already normalised, and how well the device model and the rules like it. */
typedef struct st_proposal {
    int32_t source; /* ST_SOURCE_* */
    st_choice choice;
    double score; /* consensus.h's */
    double rules; /* what of it the soft rules give */
    int32_t mark_count; /* what it rests on; the first ST_MARKS are there */
    st_mark marks[ST_MARKS];
} st_proposal;

/* How a plan came about. proposals[winner] is the plan's. */
typedef struct st_decision {
    int32_t proposal_count, winner;
    uint32_t hard_fields; /* that hard rules decide, a bit each */
    st_proposal proposals[ST_PROPOSALS];
    st_changes changes; /* what normalisation changed in the winner's Choice */
    int32_t note_count;
    char notes[ST_NOTES][ST_NOTE_BYTES]; /* what was not heard as it stands: rules, the table's entry; and why */
    double slowed; /* the expected time over the fallback's, where hard statements make it ST_MUCH_SLOWER; else 1 */
    st_mark slowed_by; /* that of them which costs the most, even if not slowed */
    double hard_factor; /* if slowed: the same factor for the fallback under the hard statements, without what other sources add */
    const char *auto_status; /* why auto compared no devices; or NULL */
} st_decision;

/*
 * What device("key") is compared with: an identity that was given, or the device's with the hash of its kernels; caps that are not its own
 * describe hardware of which the backend is all that is known.
 */
st_status st_device_key(const st_registered *device, const st_device_caps *caps, const char *identity, char key[256]);

/* The key of the device itself, for calls of a form (call_form.h) beside the variables' programs with this hash, or 0 (learned_line.h). */
void st_own_device_key(const st_registered *device, uint32_t programs_hash, int32_t form, char key[ST_BUCKET_DEVICE_BYTES]);

/* "SPIRAL_HEUR_K:1 makes this plan 13.2 times as slow as expected of the fallback"; "" where nothing does. */
void st_slowed_text(const st_decision *decision, char text[ST_NOTE_BYTES]);

/* Adds a note; none where decision is NULL, and none beyond ST_NOTES. */
void st_note(st_decision *decision, const char *format, ...) __attribute__((format(printf, 2, 3)));

/* "heur.kdsl:12" for a line of a program, "tuner.json entry 3" for a table's. */
enum { ST_MARK_BYTES = ST_SHOWN_PATH_BYTES + 24 };
void st_mark_text(const st_mark *mark, char text[ST_MARK_BYTES]);

/* "fallback", "table", "softlogic", "dsl", "caller". */
const char *st_source_name(int32_t source);

/*
 * Plans a resolved request for a device with its caps. chosen NULL: the sources propose; else that Choice is taken, whose
 * (mk, mkd) must be legal (ST_E_ARGUMENT). ST_E_UNSUPPORTED: the device has no kernel for the kind; ST_E_MEMORY, where there are
 * rules or an entry. decision may be NULL, which saves time; it stays empty for a chosen Choice. Reads no file and no environment.
 * This decides the request by itself. The plan that its calls run is st_decide_in_cell's (cell_sources.h).
 */
st_status st_decide(const st_registered *device, const st_device_caps *caps, const st_rank_request *resolved,
                    const st_sources *sources, const st_choice *chosen, st_plan *plan, st_decision *decision);

/*
 * ST_E_UNSUPPORTED where a device has no kernel for a request, whatever the Choice: registered backends may lack transforms, and GPUs have
 * them for f32 alone.
 */
st_status st_kind_check(const st_registered *device, const st_rank_request *request);

/* ST_E_ARGUMENT where (mk, mkd) of a Choice is not legal for a kind on a device. */
st_status st_choice_legal(const st_registered *device, int32_t kind, const st_choice *choice);

/* The last step of st_decide: the plan of a normalized Choice. ST_E_UNSUPPORTED if the device has no kernel for it. */
st_status st_plan_of_choice(const st_registered *device, const st_device_caps *caps, const st_rank_request *resolved,
                            const st_choice *choice, int32_t source, st_plan *plan);

/* The nanoseconds that the backend's model gives a Choice; 0 where it gives no number. */
double st_predict(const st_registered *device, const st_device_caps *caps, const st_rank_request *resolved, const st_choice *choice);

/* ln(fallback_ns / predicted_ns); 0 where one is not known. */
double st_model_score(double fallback_ns, double predicted_ns);

#endif
