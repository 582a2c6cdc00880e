/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* detect_log.h - detects JSON Lines and logfmt. Such a file is read as a log only if the options select all fields by name. */
#ifndef ST_DELIMITED_DETECT_LOG_H
#define ST_DELIMITED_DETECT_LOG_H

#include "delimited/dialect.h"
#include "delimited/log_records.h"

typedef struct st_log {
    st_log_fields fields; /* the fields of options.show, then those of options.by, and last that of options.column, if it is set */
    st_log_set required;  /* the fields that must occur in some record: all except the pseudo-field "file", which is the file's path */
    st_log_keys keys;     /* the keys found in the first records, for error messages */
    int has_prefixes;     /* a line may have text, such as a container's name, before its JSON object */
    int is_unnamed_json;  /* the text looks like JSON Lines, but is read as a table because the options do not select fields by name */
} st_log;

/*
 * Like st_dialect_find, but also detects logs. For a log, it sets dialect->format and fills in *log. ST_LOG_SLACK bytes after the text must
 * be readable, and they must be zero if is_whole is set.
 */
st_status st_log_or_dialect_find(const st_delimited_options *options, const char *file, const char *text, size_t length, int is_whole,
                                 int64_t line, st_column_name names[ST_DIALECT_COLUMNS], st_dialect *dialect, st_log *log);

/* Returns ST_E_ARGUMENT if a field of log->required is not in the set `seen`. The message lists the keys of the first records. */
st_status st_log_check_fields(const st_log *log, const st_dialect *dialect, const char *file, st_log_set seen);

/* Always returns ST_E_ARGUMENT, with a message that tells the user to select a field by name, and lists the keys of the first records. */
st_status st_log_ask_for_names(const st_log *log, int32_t format, const char *file);

#endif
