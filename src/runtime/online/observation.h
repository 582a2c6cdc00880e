/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * observation.h - timed pairs of runs, and their log: observations.ndjson in the configuration directory, with one JSON line per pair.
 *
 * Many processes may append whole lines concurrently. At 4 MiB the log is rotated to observations.1.ndjson, and readers read both files.
 * The log is untrusted input: invalid lines are counted and skipped.
 */
#ifndef ST_ONLINE_OBSERVATION_H
#define ST_ONLINE_OBSERVATION_H

#include <stddef.h>

#include "spiralk/learned_line.h"
#include "spiraltorch/host.h"
#include "spiraltorch/json_parser.h"
#include "spiraltorch/rank.h"

/* A timed pair: the same request was run once with the current Choice (the incumbent) and once with a challenger. */
typedef struct st_observation {
    int64_t time;                        /* seconds since 1970 */
    char device[ST_BUCKET_DEVICE_BYTES]; /* as in st_bucket */
    st_rank_request request;             /* resolved */
    st_choice incumbent, challenger;
    double incumbent_ns, challenger_ns;
    int32_t challenger_first; /* which of them ran first */
    int32_t form;             /* call_form.h; the log has it in `device` */
    int32_t position;         /* the device's index, until the tuner's thread fills in `device`; not in the log */
} st_observation;

/* Returns the bucket that a pair belongs to. */
st_bucket st_observation_bucket(const st_observation *pair);

/* Formats a pair as one line, including the newline, and returns its length. */
enum { ST_OBSERVATION_BYTES = 2048, ST_LOG_BYTES = 4 << 20 };
size_t st_observation_write(const st_observation *pair, char line[ST_OBSERVATION_BYTES]);

/* Parses a line without its newline. Returns 0 if it is not a pair. */
int st_observation_read(const st_json_parser *parser, const char *line, size_t length, st_observation *pair);

/* Changes to a rule, which are also logged. */
enum { ST_EVENT_LEARNED = 1, ST_EVENT_WITHDRAWN, ST_EVENT_UNDONE };

/* Appends an event to the log. Errors as for st_log_append. */
st_status st_log_event(int64_t time, int32_t event, const st_learned_line *rule);

/* Returns 0 if the line is not an event. `rule` must have ST_LEARNED_BYTES. */
int32_t st_event_read(const st_json_parser *parser, const char *line, size_t length, int64_t *time, char *rule);

/* Appends whole lines to the log. Errors: ST_E_IO, ST_E_STATE and those of st_state_folder_make. */
st_status st_log_append(const char *lines, size_t bytes);

/* Callbacks for the lines of a log. Each may be NULL. */
typedef struct st_log_callbacks {
    void *user;
    void (*pair)(void *user, const st_observation *pair);
    void (*event)(void *user, int64_t time, int32_t event, const char *rule);
    int64_t broken; /* count of invalid lines */
} st_log_callbacks;

/*
 * Passes each line to the callbacks, in order. Reads the file `path`, or both default logs if it is NULL. A missing log counts as empty.
 * Errors: ST_E_IO (also for a log of over 8 MiB), ST_E_MEMORY, or ST_E_UNSUPPORTED if parser is NULL.
 */
st_status st_log_read(const st_host *host, const st_json_parser *parser, const char *path, st_log_callbacks *callbacks);

#endif
