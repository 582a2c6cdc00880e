/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * redis_sync.h - shares kernel timings among machines with identical devices, through Redis.
 *
 * Each device has one Redis hash. Its key is "spiraltorch:1:" (1 is the format version), the device identity as in SpiralK's device("..."),
 * a space, and the kernel hash. Its fields are:
 *     1,4,2,3,16,6,1,0,...:n  :s  :q   runs, sum and sum of squares of a tally (timing_counts.h has the name and the units)
 *     1,4,2,...,2,4,0,...:n  :s  :w    pairs, sum of gains and wins of a paired tally, whose name has two Choices
 *     p:4f1d...                        a publisher, and the sequence number of its last update
 * Updates are atomic and idempotent, so totals stay exact even if messages are lost and retried. Data from peers is untrusted: implausible
 * names and numbers are skipped. Only st_redis_sync_stop is thread-safe.
 */
#ifndef ST_ONLINE_REDIS_SYNC_H
#define ST_ONLINE_REDIS_SYNC_H

#include "device/registry.h"
#include "online/redis_address.h"
#include "online/timing_counts.h"

/* Settings from ST_REDIS_URL or REDIS_URL, ST_KV_BROADCAST and ST_KV_TTL_SEC. */
typedef struct st_sharing {
    int32_t is_on, publishes;
    int64_t ttl; /* seconds until a hash expires after its last update */
    st_redis_address address;
} st_sharing;

typedef struct st_redis_sync st_redis_sync;

/* Creates the state without connecting. host must outlive it. Errors: ST_E_UNSUPPORTED in a build without hiredis, ST_E_IO, ST_E_MEMORY. */
st_status st_redis_sync_create(const st_host *host, const st_sharing *sharing, st_redis_sync **unison);
void st_redis_sync_destroy(st_redis_sync *unison);

/* Shares the timings of the registry's first `count` devices from now on. If one of them is new, the next sync is due at once. */
void st_redis_sync_subscribe(st_redis_sync *unison, const st_registry *registry, int32_t count);

/* Interrupts any wait for Redis. Thread-safe. */
void st_redis_sync_stop(st_redis_sync *unison);

/* Undoes st_redis_sync_stop. */
void st_redis_sync_resume(st_redis_sync *unison);

/* Returns the time of the next sync, in st_clock_ns time. */
int64_t st_redis_sync_due(const st_redis_sync *unison);

/* Makes the next sync due at once, if this process publishes. */
void st_redis_sync_publish_soon(st_redis_sync *unison);

/* Whether the previous update has been published, so that a new one can be queued. */
int st_redis_sync_wants_news(const st_redis_sync *unison);

/* Queues copies of tallies for publishing, skipping those without runs. */
enum { ST_TALLIES = 512 };
void st_redis_sync_give(st_redis_sync *unison, const st_tally tallies[ST_TALLIES]);

/*
 * Publishes the queued update and fetches the totals. A rejected update stays queued, and the fetch still happens. Any failure returns
 * ST_E_IO and backs off exponentially from 1 s to 5 min. If the fetch succeeded, the delay is at most the normal interval.
 */
st_status st_redis_sync_meet(st_redis_sync *unison);

/* Whether the last sync fetched the totals, even if publishing failed. */
int st_redis_sync_has_heard(const st_redis_sync *unison);

/* Publishes the queued update if connected, waiting at most 30 ms. */
void st_redis_sync_part(st_redis_sync *unison);

/*
 * Returns the fetched tallies, sorted by bucket. In each bucket, run tallies come first by ascending st_tally_bound, then paired tallies.
 * Valid until the next sync.
 */
const st_tally *st_redis_sync_heard(const st_redis_sync *unison, int32_t *count, int64_t *publishers);

#endif
