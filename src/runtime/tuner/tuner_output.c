/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* tuner_output.c - merges a survey's results into the table that earlier runs left in a file. */
#include <errno.h>
#include <unistd.h>

#include "base/fail.h"
#include "base/fp_env.h"
#include "base/memory.h"
#include "io/lock_file.h"
#include "table/table_text.h"
#include "tuner/tuner_survey.h"

/* *table is NULL if there is no such file. It may be the installed table, so its marks are kept. */
static st_status read_earlier(const st_host *host, const st_json_parser *parser, const char *path, st_table **table) {
    *table = NULL;
    if (path == NULL) return st_fail(ST_E_ARGUMENT, "path is NULL");
    if (access(path, F_OK) != 0 && errno == ENOENT) return ST_OK;
    const st_status status = st_table_load_file(host, parser, path, 1, table, NULL);
    if (status != ST_OK) return status;

    const st_table *earlier = *table;
    if (earlier->unknown > 0)
        return st_fail(ST_E_FORMAT, "%s: merging would drop its field \"%s\", which tables do not have", earlier->name,
                       earlier->unknown_name);
    if (earlier->has_ignored_timings)
        return st_fail(ST_E_FORMAT, "%s: merging would drop the gains or times of its entries without \"n\"", earlier->name);
    return ST_OK;
}

st_status st_survey_check_merge(const st_host *host, const st_json_parser *parser, const char *path) {
    ST_PLAIN_FLOATS;
    st_table *earlier;
    const st_status status = read_earlier(host, parser, path, &earlier);
    st_table_close(earlier);
    return status;
}

st_status st_survey_merge_table(const st_survey *survey, const st_survey_device *device, const st_survey_model *model,
                                const st_json_parser *parser, const char *path, int64_t *entries) {
    ST_PLAIN_FLOATS;
    st_table *earlier = NULL, *made = NULL, *merged = NULL;
    int lock = -1; /* held from reading to writing, or what another run saves meanwhile would be lost */
    if (entries == NULL || path == NULL) return st_fail(ST_E_ARGUMENT, "%s is NULL", entries == NULL ? "entries" : "path");
    st_status status = st_survey_make_table(survey, device, model, &made);
    if (status == ST_OK) status = st_table_lock_file(path, &lock);
    if (status == ST_OK) status = read_earlier(&survey->host, parser, path, &earlier);
    if (status == ST_OK && earlier != NULL) status = st_table_merge(&survey->host, (const st_table *[]){earlier, made}, 2, &merged);

    const st_table *whole = merged != NULL ? merged : made;
    if (status == ST_OK) status = st_table_save(whole, ST_MARKS_OWN, path);
    st_lock_give(lock);
    if (status == ST_OK) *entries = whole->count;
    st_table_close(merged);
    st_table_close(earlier);
    st_table_close(made);
    return status;
}
