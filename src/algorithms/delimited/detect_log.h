/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* detect_log.h - detects JSON Lines and logfmt. Such a file is read as a log only if the options name fields, and not positions. */
#ifndef ST_DELIMITED_DETECT_LOG_H
#define ST_DELIMITED_DETECT_LOG_H

#include "delimited/dialect.h"
#include "delimited/log_records.h"

typedef struct st_log {
    st_log_fields fields; /* the show columns, the by columns, and then the numeric column if there is one */
    st_log_set required;  /* all but the file's path */
    st_log_keys keys;     /* of the first records */
    int has_prefixes;     /* text may precede the objects of its JSON lines */
    int is_unnamed_json;  /* the text is read as a table, but only because the options name no fields of its JSON lines */
} st_log;

/*
 * As st_dialect_find, but the text may also be a log, and ST_LOG_SLACK bytes after it must be readable, and zero if it is whole. If it is a
 * log, this sets dialect->format and *log.
 */
st_status st_log_or_dialect_find(const st_delimited_options *options, const char *file, const char *text, size_t length, int is_whole,
                                 st_column_name names[ST_DIALECT_COLUMNS], st_dialect *dialect, st_log *log);

/* Returns ST_E_ARGUMENT if `seen` lacks a required field. The message lists the keys of the first records. */
st_status st_log_check_fields(const st_log *log, const st_dialect *dialect, const char *file, st_log_set seen);

/* Returns ST_E_ARGUMENT, with a message that asks for the name of a field and lists the keys. */
st_status st_log_ask_for_names(const st_log *log, int32_t format, const char *file);

#endif
