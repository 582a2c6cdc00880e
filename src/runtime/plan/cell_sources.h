/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* cell_sources.h - plans from rules and tables, shared by the requests of a cell (plan_cells.h). */
#ifndef ST_PLAN_CELL_SOURCES_H
#define ST_PLAN_CELL_SOURCES_H

#include "plan/plan_cells.h"

/* The plan that calls of a resolved request run. memo may be NULL. Errors as st_decide. */
st_status st_decide_in_cell(const st_registered *device, const st_device_caps *caps, const st_rank_request *resolved,
                            const st_sources *sources, const st_cell_memo *memo, st_plan *plan, st_plan_origin *origin);

/* The same without a cache, and with a report of how the plan came about, unless `decision` is NULL. */
st_status st_explain_in_cell(const st_registered *device, const st_device_caps *caps, const st_rank_request *resolved,
                             const st_sources *sources, st_plan *plan, st_decision *decision);

#endif
