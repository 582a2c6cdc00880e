/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* switch_report.h - says in a trace which kernel took over in a call, and what about the data caused it. */
#ifndef ST_CPU_SWITCH_REPORT_H
#define ST_CPU_SWITCH_REPORT_H

#include "cpu/topk/row_history.h"
#include "spiraltorch/rank.h"
#include "spiraltorch/trace.h"

/* Sets next_kernel and reason from a history that has a cause. `family` starts each row that is ranked by itself. */
void st_report_switch(const st_row_history *history, const st_rank_request *request, st_isa isa, st_cpu_family family, st_trace *trace);

#endif
