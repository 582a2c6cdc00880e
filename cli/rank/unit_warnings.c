/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* unit_warnings.c - reports which unit was assumed, and the unit of the result. */
#include "rank/unit_warnings.h"

#include <string.h>

static const char *plural(int64_t count) { return count == 1 ? "" : "s"; }

void st_text_note_units(st_rank_job *job, int is_calculated) {
    const st_input *input = &job->input;
    const st_input_units *units = &input->units;
    if (units->words > 0)
        st_job_note(job, "the time zone name after %lld time%s was ignored, and UTC was assumed; write an offset instead, such as +0200",
                    (long long)units->words, plural(units->words));
    if (input->cells == ST_CELLS_UNITS && units->other_spans == 0) {
        if (units->millis > 0 && units->bare > 0 && units->converted == 0)
            st_job_note(job, "m was taken as MiB, although other numbers have no unit; if it means thousandths, as for CPU shares, use "
                             "--m-suffix milli");
        return;
    }
    if (job->each != ST_EACH_COUNT) st_input_note_minutes(input);
    const char *unit = *input->unit && strcmp(input->unit, "s") != 0 ? input->unit : "seconds";
    if (units->bare > 0)
        st_job_note(job, "%lld number%s without a unit among durations %s taken as %s", (long long)units->bare, plural(units->bare),
                    units->bare == 1 ? "was" : "were", unit);
    const int has_numbers = input->about.cells == ST_CELLS_NUMBERS && !input->options.lines;
    if (units->converted > 0 && (is_calculated || has_numbers) && job->each != ST_EACH_COUNT)
        st_job_note(job, "the answer is in %s, to which %lld cell%s %s converted", unit, (long long)units->converted,
                    plural(units->converted), units->converted == 1 ? "was" : "were");
}
