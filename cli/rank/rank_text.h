/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * rank_text.h - methods for ranking text. Each fills job->text_out, and does not finish it. They print errors, and return an exit status or
 * ST_CLI_OK.
 */
#ifndef ST_CLI_RANK_RANK_TEXT_H
#define ST_CLI_RANK_RANK_TEXT_H

#include "rank/group_table.h"
#include "rank/rank_job.h"

/* Handles every kind of selection and every text format. */
int st_job_text(st_rank_job *job);

/* Ranks groups by the aggregate in job->each. */
int st_job_groups(st_rank_job *job);

/* Whether the window is too far from both ends for a running top-k, so that several passes are needed. */
int st_job_is_middle(const st_rank_job *job);

/* Selects such a window, as for MidK. */
int st_job_middle(st_rank_job *job);

/* Writes what was kept of each group, or else of the one row, from rank `lo` on, and then the notes. */
int st_text_give(const st_running_topk_rules *rules, int64_t lo, st_running_topk *row, st_groups *groups);

/* After reading, reports how many records had no number. */
void st_text_note_missing(st_rank_job *job);

/* The same, and also reports an input without numbers. */
void st_text_notes(st_rank_job *job);

#endif
