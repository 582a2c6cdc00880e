/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * tuner_state.c - a survey's findings in a file, to go on with later. Lines of text, each led by a checksum of the rest:
 * a signature, a finding each, and the number of findings, so that a file that was cut is known.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/fail.h"
#include "base/fp_env.h"
#include "base/memory.h"
#include "base/show_text.h"
#include "io/source.h"
#include "io/whole_file.h"
#include "tuner/result_lines.h"
#include "tuner/tuner_survey.h"

static const char heading[] = ST_CHECKPOINT_HEADING;

/* ---- writing -------------------------------------------------------------------------------------------------------- */

/* A signature that could not be read back is refused before anything is written. */
static st_status check_names(const st_survey *survey, const char *path, const char *signature) {
    if (survey == NULL || path == NULL || signature == NULL)
        return st_fail(ST_E_ARGUMENT, "%s is NULL", survey == NULL ? "survey" : path == NULL ? "path" : "signature");
    if (strlen(signature) > ST_MOST_LINE / 2 || strchr(signature, '\n') != NULL)
        return st_fail(ST_E_ARGUMENT, "signature is not one line of at most %d bytes", ST_MOST_LINE / 2);
    return ST_OK;
}

st_status st_survey_save(const st_survey *survey, const char *path, const char *signature) {
    ST_PLAIN_FLOATS;
    st_whole_file file;
    int64_t size = 0;
    st_status status = check_names(survey, path, signature);
    if (status == ST_OK) status = st_whole_file_create(&survey->host, path, 1, &file);
    if (status != ST_OK) return status;
    char line[ST_MOST_LINE];
    const int length = snprintf(line, sizeof line, "%s%s", heading, signature);
    status = st_line_write(&file, &size, line, (size_t)length);
    for (int64_t i = 0; i < survey->count && status == ST_OK; i++) status = st_finding_write(&file, &size, &survey->findings[i]);
    return st_lines_finish(&survey->host, &file, size, survey->count, status);
}

/* ---- reading -------------------------------------------------------------------------------------------------------- */

static st_status bad_line(const char *name, int64_t line, const char *what) {
    return st_fail(ST_E_FORMAT, "%s: line %lld %s; the file is damaged; remove it or leave --resume out", name, (long long)line, what);
}

static int is_heading(const char *line, size_t length, const char *signature) {
    const size_t first = sizeof heading - 1;
    return length == first + strlen(signature) && memcmp(line + first, signature, length - first) == 0;
}

/* The part of a signature that begins at *at, up to the next bar; *at is then behind that. */
static size_t next_part(const char *text, size_t bytes, size_t *at) {
    const size_t start = *at;
    while (*at < bytes && text[*at] != '|') ++*at;
    const size_t length = *at - start;
    *at += *at < bytes;
    return length;
}

/* Signatures are parts with bars between: those that are not the same, as "kinds topk there, kinds midk here". */
static void list_differences(const char *there, size_t there_bytes, const char *here, char *text, size_t size) {
    const size_t here_bytes = strlen(here);
    size_t there_at = 0, here_at = 0, length = 0;
    text[0] = '\0';
    while ((there_at < there_bytes || here_at < here_bytes) && length < size - 1) {
        const char *other = there + there_at, *own = here + here_at;
        const size_t other_length = next_part(there, there_bytes, &there_at), own_length = next_part(here, here_bytes, &here_at);
        char shown[2][96];
        if (other_length == own_length && memcmp(other, own, own_length) == 0) continue;
        st_show_text(shown[0], sizeof shown[0], other, other_length);
        st_show_text(shown[1], sizeof shown[1], own, own_length);
        const int put = snprintf(text + length, size - length, "%s%s there, %s here", length > 0 ? "; " : "", shown[0], shown[1]);
        length += (size_t)put < size - length ? (size_t)put : size - 1 - length;
    }
}

st_status st_survey_read_text(st_survey *survey, const char *text, size_t bytes, const char *signature, const char *name) {
    size_t at = 0, length = 0;
    char end[32];
    const char *line = st_line_at(text, bytes, &at, &length);
    if (line == NULL || length < sizeof heading - 1 || memcmp(line, heading, sizeof heading - 1) != 0)
        return bad_line(name, 1, "is not the header of a tuner state file");
    if (!is_heading(line, length, signature)) {
        char differs[320];
        list_differences(line + sizeof heading - 1, length - (sizeof heading - 1), signature, differs, sizeof differs);
        return st_fail(ST_E_STATE, "%s belongs to another run: %s", name, differs);
    }
    for (int64_t number = 2; at < bytes; number++) {
        st_survey_finding finding;
        if ((line = st_line_at(text, bytes, &at, &length)) == NULL) return bad_line(name, number, "is truncated or modified");
        if (at == bytes) {
            const int expected = snprintf(end, sizeof end, "end %lld", (long long)(number - 2));
            if (length == (size_t)expected && memcmp(line, end, length) == 0) return ST_OK;
            return bad_line(name, number, "is not the end that was written");
        }
        if (!st_finding_read(line, length, &finding)) return bad_line(name, number, "is not a valid result");
        const st_status status = st_survey_record(survey, &finding);
        if (status != ST_OK) return status == ST_E_MEMORY ? status : bad_line(name, number, "is not a result of this run");
    }
    return bad_line(name, 2, "is missing");
}

st_status st_survey_load(st_survey *survey, const char *path, const char *signature) {
    ST_PLAIN_FLOATS;
    st_source source;
    void *text = NULL;
    size_t room = 0, bytes = 0;
    st_status status = check_names(survey, path, signature);
    if (status != ST_OK) return status;
    if ((status = st_source_open(path, &source)) != ST_OK) return status;
    status = st_source_read_up_to(&survey->host, &source, (size_t)ST_MOST_FINDING_BYTES + 1, &text, &room, &bytes);
    if (status == ST_OK) status = st_findings_check_size(source.name, bytes);
    if (status == ST_OK) status = st_survey_read_text(survey, text, bytes, signature, source.name);
    st_release(&survey->host, text, room);
    st_source_close(&source);
    return status;
}
