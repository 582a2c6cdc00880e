/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * argument_notes.h - notes about numbers on the command line that are parsed like cells, and so depend on what was detected in the input.
 * Each note says how the argument `text` of `option` was read, and how to state that. The input must be text, and still open.
 */
#ifndef ST_CLI_RANK_ARGUMENT_NOTES_H
#define ST_CLI_RANK_ARGUMENT_NOTES_H

#include "rank/rank_job.h"

/* Prints a note for a number such as 1,125 if a decimal comma was detected, and for a date such as 05/06/2024 if its order was. */
void st_note_detected_notation(st_rank_job *job, const char *option, const char *text);

/* Prints a note for a bare number, or a time such as 12:00, among durations. Zero and the infinities are the same in every unit. */
void st_note_detected_unit(st_rank_job *job, const char *option, const char *text);

/* Prints both kinds of note for each number of --null. */
void st_note_null_numbers(st_rank_job *job);

#endif
