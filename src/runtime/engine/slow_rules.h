/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * slow_rules.h - the warning about a hard statement that makes a plan much slower than the default. A context gives it once.
 *
 * Plans are also made to compare devices and to explain a request, which must not warn, and calls then find them in the plan cache. So the
 * planner only notes that it has made a slow plan. From then until the warning, the plans that callers get are examined.
 */
#ifndef ST_ENGINE_SLOW_RULES_H
#define ST_ENGINE_SLOW_RULES_H

#include "engine/planning.h"

enum { ST_SLOW_RULE_NONE = 0, ST_SLOW_RULE_NOTED, ST_SLOW_RULE_WARNED };

/* Call with each plan that has just been decided. Thread-safe. */
void st_slow_rule_note(const st_context *context, const st_target *target, const st_plan *plan);

/* Warns if the target's plan is slow, unless the context already has. Front ends recognize the prefix "slow rule: ". Thread-safe. */
void st_slow_rule_warn(const st_context *context, const st_target *target, const st_plan *plan);

#endif
