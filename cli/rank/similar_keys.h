/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* similar_keys.h - notes about groups whose keys differ only by surrounding whitespace or Unicode normalization form. */
#ifndef ST_CLI_RANK_SIMILAR_KEYS_H
#define ST_CLI_RANK_SIMILAR_KEYS_H

#include "rank/group_table.h"
#include "rank/rank_job.h"

/* Prints a note about the first pair of each kind. Call it once all records are read. Returns an exit status or ST_CLI_OK. */
int st_note_similar_keys(st_rank_job *job, const st_groups *groups);

#endif
