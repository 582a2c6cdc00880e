/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * message.h - the wire format, which is little-endian.
 *
 * Version 1 is a header followed by `count` values, as 64-bit fixed-point numbers. If count is less than `numbers`, the message is
 * sparse, and their 32-bit indices follow.
 *
 *     HELLO            no values; the two sides exchange their names for the link
 *     START            all values, for an agent that is joining
 *     QUESTION         the requester's values, or those that have changed most
 *     ANSWER           the update that the responder applied
 *
 * Every link begins with a HELLO of version 1, because agents that know only that version reject any other. If both sides set
 * ST_KNOWS_VERSION_3, later messages have an extension after the header. Sparse links keep the kinds above. These are new, with count 0:
 *
 *     MANIFEST         `entries` of st_manifest_entry: the sender's arrays
 *     PIECE_REQUEST    `entries` of st_run, then the values of each run (none with ST_FETCH)
 *     PIECE_RESPONSE   the same runs, with the moves that the responder applied (its values with ST_COPY)
 *
 * A HELLO with the extension serves as a report of progress between exchanges (waiting.c).
 */
#ifndef ST_MESH_MESSAGE_H
#define ST_MESH_MESSAGE_H

#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include "spiraltorch/status.h"

enum { ST_HELLO, ST_START, ST_QUESTION, ST_ANSWER, ST_MANIFEST, ST_PIECE_REQUEST, ST_PIECE_RESPONSE };

enum { ST_EXTENDED_VERSION = 3 };

/* Flags about the sender. */
enum {
    ST_ASKS = 1,      /* it is the requester */
    ST_JOINS = 2,     /* it has no value yet */
    ST_TOOK_BACK = 4, /* it undid the previous link's flow */
    ST_SENDS_PARTS = 8,
    ST_KNOWS_VERSION_2 = 16, /* it would train without reporting progress, and is rejected */
    ST_KNOWS_VERSION_3 = 32
};

/* One side's name for a link: the agent's incarnation, and a link counter that starts at 1. */
typedef struct st_link_name {
    uint64_t life, number;
} st_link_name;

typedef struct st_message_header {
    char magic[4]; /* "STgm" */
    uint8_t version, kind, flags, calm;
    uint64_t from, to, run;
    st_link_name sender, addressee;
    uint64_t question; /* request sequence number, from 1 */
    uint64_t numbers, count;
    uint32_t neighbours;
    uint32_t rests; /* how often the sender has settled before; `calm` refers to the next time */
    double residual;
} st_message_header;

/* Traits of the sender. */
enum {
    ST_HAS_NAMES = 1,
    ST_KEEPS_FLOW = 2,
    ST_HAS_TRAINED = 4,
    ST_SAW_RESTART = 8,   /* it knew the recipient's id with another life */
    ST_OFFERS_MODEL = 16, /* it saw that, and has a trained model for the recipient to adopt */
    ST_ALWAYS_AVERAGES = 32,
    ST_RELAYS_MODEL = 64, /* it offers a trained model because it was restarted itself */
    ST_MAY_ADOPT = 128,   /* it has not yet declined the recipient's model, so the recipient must not ask for moves */
    ST_TAKES_BACK = 256,
    ST_IS_RUNNING = 512,
    ST_REFUSES = 1024, /* it has found the two models unrelated */
    ST_ANY_OFFER = ST_OFFERS_MODEL | ST_RELAYS_MODEL
};

/* What a piece holds: values to move toward, or the moves; values to adopt; a request for such values. */
enum { ST_MOVE, ST_COPY, ST_FETCH };

/* An agent's last training step: its progress after that step, and the foremost progress that it knew of then. 0: there was none. */
typedef struct st_last_training {
    double trained, foremost;
} st_last_training;

typedef struct st_message_extension {
    uint32_t revision, seen; /* of the sender's manifest, from 1; of the recipient's, as the sender has it */
    uint16_t traits, age;    /* age and lineage: of the sender's model (lineage.c) */
    uint32_t entries;
    uint32_t piece, pieces, mode, lineage;
    double updates;        /* behind the sender's model (lineage.c) */
    double progress, step; /* step: the advance by its last training step, or by that of an agent that it follows (waiting.c) */
    st_last_training last;
} st_message_extension;

/* Traits of an array. ST_IS_MATCHED is not sent. */
enum { ST_IS_DOUBLE = 1, ST_IS_STATISTIC = 2, ST_IS_FROZEN = 4, ST_HAS_ORIGIN = 8, ST_IS_MATCHED = 128 };
enum { ST_MOST_ARRAYS = 1 << 16, ST_SKETCH_BUCKETS = 7 };

/* A summary of an array's initial values (origin.c). */
typedef struct st_sketch {
    float norm, buckets[ST_SKETCH_BUCKETS];
} st_sketch;

typedef struct st_manifest_entry {
    uint64_t name, checksum; /* name: its 64-bit FNV-1a hash */
    uint32_t count, traits;
    st_sketch origin;
} st_manifest_entry;

enum { ST_AS_F32, ST_AS_FIXED, ST_AS_F64 };

/* Consecutive elements of an array, which is named by its index in the requester's manifest. */
typedef struct st_run {
    uint32_t array, first, count, format;
} st_run;

static inline st_run st_run_at(const char *payload, size_t i) {
    st_run run;
    memcpy(&run, payload + i * sizeof run, sizeof run);
    return run;
}

static inline size_t st_run_bytes(st_run run) { return (size_t)run.count * (run.format == ST_AS_F32 ? sizeof(float) : sizeof(uint64_t)); }

/* The bytes of the values and indices in a message of the first four kinds. */
static inline uint64_t st_vector_bytes(uint64_t numbers, uint64_t count) {
    return count * (sizeof(int64_t) + (count < numbers ? sizeof(uint32_t) : 0));
}

static inline size_t st_header_bytes(int version) { return sizeof(st_message_header) + (version > 1 ? sizeof(st_message_extension) : 0); }

/* A parsed message. The extension is all zeros in version 1. */
typedef struct st_message {
    st_message_header header;
    st_message_extension extension;
    const char *payload;
    size_t size; /* of the payload */
} st_message;

/* Parses a message of version 1 or `newest`, with all checks that need no agent. The payload points into `bytes`. ST_E_FORMAT. */
st_status st_message_parse(const void *bytes, int64_t size, int newest, st_message *message);

#endif
