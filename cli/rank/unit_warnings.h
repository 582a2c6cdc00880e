/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* unit_warnings.h - notes about the units assumed for text input. */
#ifndef ST_CLI_RANK_UNIT_WARNINGS_H
#define ST_CLI_RANK_UNIT_WARNINGS_H

#include "rank/rank_job.h"

/* Call after all text is read. is_calculated: the result shows computed numbers, even where cells would otherwise be printed verbatim. */
void st_text_note_units(st_rank_job *job, int is_calculated);

#endif
