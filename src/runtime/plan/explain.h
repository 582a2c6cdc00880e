/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* explain.h - a decision as one screen of text, or as JSON. */
#ifndef ST_PLAN_EXPLAIN_H
#define ST_PLAN_EXPLAIN_H

#include "plan/decide.h"
#include "table/text_page.h"

/*
 * Adds notes to a decision for disabled soft rules, programs with rules for other devices, and a table without a matching entry. Sources
 * that were rejected or exceeded their budget are noted where that happens.
 */
void st_note_unheard(const st_registered *device, const st_plan *plan, const st_sources *sources, st_decision *decision);

/* The text ends with a newline; the JSON is one object without one. */
void st_explain_text(const st_registered *device, const st_plan *plan, const st_decision *decision, st_text_page *page);
st_status st_explain_json(const st_plan *plan, const st_decision *decision, st_text_page *page);

/* "843 ns", "12.5 us", "3.2 ms", "1.7 s". */
void st_time_text(double ns, char text[32]);

#endif
