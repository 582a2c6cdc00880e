/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* time_buckets.h - turns a timestamp into the key of its bucket: the bucket's start, as 2024-03-01T12:05:00Z. */
#ifndef ST_DELIMITED_TIME_BUCKETS_H
#define ST_DELIMITED_TIME_BUCKETS_H

#include "delimited/doubts.h"
#include "spiraltorch/status.h"

enum { ST_MAX_TIMESTAMP = 96 };

typedef struct st_bucket_rules {
    int64_t seconds;          /* the length of a bucket; 0 if there are no buckets */
    int64_t ticks_per_second; /* the unit of numeric timestamps, such as 1000 for ms; 0 to infer it from each number's magnitude */
    st_cell_rules dates;
} st_bucket_rules;

/* A cache of the previous timestamp and its bucket, which the next timestamp usually shares. Start with a zeroed struct. */
typedef struct st_bucket {
    char timestamp[ST_MAX_TIMESTAMP + ST_CELL_SLACK];
    size_t timestamp_length;
    st_doubt_set doubts; /* the assumptions that parsing the timestamp needed, such as its time zone */
    int64_t start;
    char key[32];
    size_t key_length;
} st_bucket;

/* Parses options->bucket, and the options that describe the timestamps, into `rules`. Can return ST_E_ARGUMENT. */
st_status st_bucket_rules_read(const st_delimited_options *options, st_bucket_rules *rules);

/* Finds the bucket of the timestamp in an unquoted field, and returns ST_CELL_*. bucket->key is valid only for ST_CELL_NUMBER. */
int st_bucket_find(const st_bucket_rules *rules, const char *text, size_t length, st_bucket *bucket);

/* Returns the part of an error message that explains why st_bucket_find rejected a field, and how to fix it. */
const char *st_bucket_explain(const st_bucket_rules *rules, const char *text, size_t length);

#endif
