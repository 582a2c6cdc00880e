/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * consensus.h - what rules, the measured table and the fallback agree on.
 *
 * Hard statements decide their fields. Of what is proposed for the others the highest score holds; of equal ones C, then F, then A.
 *
 *   F, the fallback                      what the soft rules give it
 *   C, the table's entry                 its measured gain, the prior weight of the table, and what the rules give it
 *   A, what the soft rules like best     ln(F's time / its own) by the device model, and what the rules give it
 *
 * Times are those under the hard statements. Where these, or normalisation, change what was measured, C's gain changes as the model
 * expects. Equal Choices have equal gains: F's, which is 0, before C's, before the model's. In A, fields are put back to F's, mk and
 * mkd together, while that raises its score. So soft rules cost at most a factor of e to the sum of their weights' sizes, as far as
 * the model can tell, and a measurement outweighs a guess.
 *
 * If the installed table has no measurement, C comes from the built-in table (choose.h), unless a hint from other machines wins without it.
 *
 * Where the table has nothing that was measured on this very device, the entry it has from elsewhere is heard with the soft rules:
 * wishes for the fields that it gives, of ST_HINT_WEIGHT in all. What other machines with this very device found (peer_hints.h) takes
 * its place until there is a learned rule: one whole Choice, scored like A with as much weight at most, which is A if it scores higher.
 */
#ifndef ST_PLAN_CONSENSUS_H
#define ST_PLAN_CONSENSUS_H

#include "plan/decide.h"

#define ST_HINT_WEIGHT 0.05

/* Bytes that evaluating a book's rules takes: those of the block that st_consensus and cell_sources.c take from it. */
size_t st_consensus_bytes(const st_rule_book *book);

typedef struct st_agreement {
    st_choice choice;  /* to plan with, normalized */
    st_choice running; /* the same, unless its kernel hands over to the filter (gpu_plan/substitutes.h) */
    int32_t source;    /* ST_SOURCE_* */
} st_agreement;

/*
 * decision may be NULL. Allocates where there are rules or an entry, and the book keeps no memory for them or another plan has it;
 * ST_E_MEMORY.
 */
st_status st_consensus(const st_registered *device, const st_device_caps *caps, const st_rank_request *resolved,
                       const st_sources *sources, st_agreement *agreed, st_decision *decision);

#endif
