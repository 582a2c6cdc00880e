/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* redis_sync.c - builds the Redis commands and validates the replies. */
#define _GNU_SOURCE /* clock.h */
#include "online/redis_sync.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/fail.h"
#include "base/memory.h"
#include "base/splitmix.h"
#include "online/redis_link.h"
#include "plan/decide.h"

static const int64_t second_ns = 1000000000, answer_ns = 1000000000, parting_ns = 30000000, longest_pause_ns = 300 * (int64_t)1000000000;

/*
 * The Lua script that adds one update to a device's totals. It ignores an update whose sequence number it has already seen.
 *     KEYS[1]       the device's hash
 *     ARGV[1..3]    the publisher's field, the update's sequence number, and the hash's time to live in seconds
 *     ARGV[4...]    pairs of a field and its increment
 * Redis does not roll back a script that fails midway. So the script checks everything that could fail before it writes, and stores the
 * sequence number after the increments. A hash with over 24,000 fields, mostly from publishers that have exited, is deleted and restarted.
 */
static const char publish_script[] =
    "local kind = redis.call('TYPE', KEYS[1])['ok']\n"
    "if kind ~= 'hash' and kind ~= 'none' then return redis.error_reply('the key of the totals holds something else') end\n"
    "local last = redis.call('HGET', KEYS[1], ARGV[1])\n"
    "if last and (tonumber(last) or 0) >= tonumber(ARGV[2]) then return 0 end\n"
    "for i = 4, #ARGV, 2 do\n"
    "  local now = redis.call('HGET', KEYS[1], ARGV[i])\n"
    "  if now and (#now > 18 or not string.find(now, '^%-?%d+$')) then return redis.error_reply('a total is no number') end\n"
    "end\n"
    "if redis.call('HLEN', KEYS[1]) > 24000 then redis.call('DEL', KEYS[1]) end\n"
    "for i = 4, #ARGV, 2 do redis.call('HINCRBY', KEYS[1], ARGV[i], ARGV[i + 1]) end\n"
    "redis.call('HSET', KEYS[1], ARGV[1], ARGV[2])\n"
    "redis.call('EXPIRE', KEYS[1], ARGV[3])\n"
    "return 1\n";

/*
 * The command that runs the script begins with HEAD parts: "EVAL", the script, "1", the key, and ARGV[1..3]. Each tally adds six more:
 * three fields with their increments. PARTS is the maximum total.
 */
enum { HEAD = 7, PARTS = HEAD + 6 * ST_TALLIES };
enum { KEY_BYTES = ST_BUCKET_DEVICE_BYTES + 16, FIELD_BYTES = ST_TALLY_BYTES + 4, NUMBER_BYTES = 24 };

struct st_redis_sync {
    st_host host;
    st_sharing sharing;
    st_redis_link *link;
    char publisher[24];
    char keys[ST_REGISTRY_MOST][KEY_BYTES]; /* the Redis key of each device's hash; "" if the device's timings are not shared */
    int32_t device_count;                   /* the keys that have been set */
    int64_t number;                         /* the sequence number of the queued update, `news` */
    int32_t news_count;
    st_tally news[ST_TALLIES];
    int64_t due_ns, pause_ns;
    int32_t has_heard; /* at the last meeting */
    int32_t heard_count, raw_count;
    int64_t publishers, publishers_seen;
    st_tally *heard; /* the merged tallies of the last successful fetch */
    st_tally *raw;   /* the fetch in progress, with one entry for each field of a hash */
    size_t heard_bytes, raw_bytes;
    int32_t position; /* that the answer is about */
    st_status trouble;
    const char *parts[PARTS];
    size_t lengths[PARTS];
    char fields[3 * ST_TALLIES][FIELD_BYTES], numbers[3 * ST_TALLIES][NUMBER_BYTES];
};

/* A caller's backends are not shared, because they come and go. */
void st_redis_sync_subscribe(st_redis_sync *unison, const st_registry *registry, int32_t count) {
    for (; unison->device_count < count; unison->device_count++) {
        const st_registered *device = &registry->items[unison->device_count];
        char name[ST_BUCKET_DEVICE_BYTES];
        if (!device->info.available || device->info.caps.backend == ST_BACKEND_CALLER) continue;
        st_own_device_key(device, 0, 0, name); /* timings are pooled, whatever the machines' rules */
        snprintf(unison->keys[unison->device_count], KEY_BYTES, "spiraltorch:1:%s", name);
        unison->due_ns = 0;
    }
}

/* ---- publishing ------------------------------------------------------------------------------------------------------- */

static void add_part(st_redis_sync *unison, int32_t *count, const char *part) {
    unison->parts[*count] = part;
    unison->lengths[(*count)++] = strlen(part);
}

static void add_tally(st_redis_sync *unison, int32_t *count, const st_tally *tally) {
    const char *letters = tally->is_paired ? "nsw" : "nsq";
    const int64_t totals[] = {tally->runs, tally->sum, tally->is_paired ? tally->wins : tally->squares};
    char name[ST_TALLY_BYTES];
    st_tally_write(tally, name);
    for (int32_t i = 0; i < 3; i++) {
        const int32_t at = (*count - HEAD) / 2;
        snprintf(unison->fields[at], FIELD_BYTES, "%s:%c", name, letters[i]);
        snprintf(unison->numbers[at], NUMBER_BYTES, "%lld", (long long)totals[i]);
        add_part(unison, count, unison->fields[at]);
        add_part(unison, count, unison->numbers[at]);
    }
}

/* Publishes the queued tallies of one device. On success, removes them from the queue. */
static st_status publish_device(st_redis_sync *unison, int32_t position, int64_t within_ns) {
    char number[NUMBER_BYTES], ttl[NUMBER_BYTES];
    int32_t count = 0, left = 0;
    int64_t done;
    snprintf(number, sizeof number, "%lld", (long long)unison->number);
    snprintf(ttl, sizeof ttl, "%lld", (long long)unison->sharing.ttl);
    const char *const head[HEAD] = {"EVAL", publish_script, "1", unison->keys[position], unison->publisher, number, ttl};
    for (int32_t i = 0; i < HEAD; i++) add_part(unison, &count, head[i]);
    for (int32_t i = 0; i < unison->news_count; i++)
        if (unison->news[i].position == position) add_tally(unison, &count, &unison->news[i]);
    const st_redis_command command = {
        .count = count, .parts = unison->parts, .lengths = unison->lengths, .key = unison->keys[position], .within_ns = within_ns};
    const st_status status = st_redis_ask(unison->link, &command, &done);
    if (status != ST_OK) return status;
    for (int32_t i = 0; i < unison->news_count; i++)
        if (unison->news[i].position != position) unison->news[left++] = unison->news[i];
    unison->news_count = left;
    return ST_OK;
}

static st_status publish(st_redis_sync *unison, int64_t within_ns) {
    const int64_t end_ns = st_clock_ns() + within_ns;
    st_status status = ST_OK;
    while (unison->news_count > 0 && status == ST_OK) status = publish_device(unison, unison->news[0].position, end_ns - st_clock_ns());
    return status;
}

int st_redis_sync_wants_news(const st_redis_sync *unison) { return unison->sharing.publishes && unison->news_count == 0; }

void st_redis_sync_give(st_redis_sync *unison, const st_tally tallies[ST_TALLIES]) {
    unison->number++;
    unison->news_count = 0;
    for (int32_t i = 0; i < ST_TALLIES; i++)
        if (tallies[i].runs > 0 && unison->keys[tallies[i].position][0] != '\0') unison->news[unison->news_count++] = tallies[i];
}

/* ---- hearing ---------------------------------------------------------------------------------------------------------- */

static void parse_field_value(st_redis_sync *unison, const char *text, size_t length) {
    st_tally *last = &unison->raw[unison->raw_count - 1];
    int64_t number;
    if (!st_tally_number(text, length, &number)) {
        unison->raw_count--;
        return;
    }
    if (last->runs != 0) last->runs = number;
    if (last->sum != 0) last->sum = number;
    if (last->squares != 0) last->squares = number;
    if (last->wins != 0) last->wins = number;
}

/*
 * Parses the name of a hash field, and appends an entry to `raw`. The name's last letter selects a member of the tally, which is set to 1
 * as a marker; parse_field_value then replaces the marker with the field's value. Returns 0 if no entry was appended.
 */
static int parse_field_name(st_redis_sync *unison, const char *text, size_t length) {
    st_tally tally;
    if (length > 2 && text[0] == 'p' && text[1] == ':') unison->publishers_seen++;
    if (length < 3 || text[length - 2] != ':' || !st_tally_read(text, length - 2, &tally)) return 0;
    const char letter = text[length - 1];
    tally.position = unison->position;
    tally.runs = letter == 'n';
    tally.sum = letter == 's';
    tally.squares = letter == 'q' && !tally.is_paired;
    tally.wins = letter == 'w' && tally.is_paired;
    if (tally.runs + tally.sum + tally.squares + tally.wins == 0) return 0;
    void *items = unison->raw;
    unison->trouble = st_grow(&unison->host, &items, &unison->raw_bytes, ((size_t)unison->raw_count + 1) * sizeof tally);
    if (unison->trouble != ST_OK) return 0;
    unison->raw = items;
    unison->raw[unison->raw_count++] = tally;
    return 1;
}

/* The state of parsing an HGETALL reply, in which field names and their values alternate. */
typedef struct reply_state {
    st_redis_sync *unison;
    int is_number, is_known;
} reply_state;

static void take(void *user, const char *text, size_t length) {
    reply_state *self = user;
    if (self->unison->trouble != ST_OK) return;
    if (!self->is_number)
        self->is_known = parse_field_name(self->unison, text, length);
    else if (self->is_known)
        parse_field_value(self->unison, text, length);
    self->is_number = !self->is_number;
}

static int compare(const void *a, const void *b) { return st_tally_compare(a, b); }

static int compare_times(const void *a, const void *b) {
    const st_tally *first = a, *second = b;
    const int buckets = st_tally_compare_buckets(a, b);
    if (buckets != 0) return buckets;
    if (first->is_paired != second->is_paired) return first->is_paired - second->is_paired;
    if (first->is_paired) return st_tally_compare(a, b);
    const double one = st_tally_bound(a), other = st_tally_bound(b);
    return (one > other) - (one < other);
}

/*
 * Merges the three entries of each tally, one per hash field, in place. Drops the tallies that are incomplete or implausible, sorts the
 * others, and returns their number.
 */
static int32_t merge(st_tally *items, int32_t count) {
    int32_t kept = 0;
    if (count > 0) qsort(items, (size_t)count, sizeof *items, compare);
    for (int32_t i = 0; i < count;) {
        st_tally all = items[i];
        int32_t j = i + 1;
        for (; j < count && st_tally_compare(&all, &items[j]) == 0; j++) {
            /* Each entry sets a different member and leaves the others 0, so a bitwise OR combines them. */
            all.runs |= items[j].runs;
            all.sum |= items[j].sum;
            all.squares |= items[j].squares;
            all.wins |= items[j].wins;
        }
        if (j - i == 3 && st_tally_is_sound(&all)) items[kept++] = all;
        i = j;
    }
    if (kept > 0) qsort(items, (size_t)kept, sizeof *items, compare_times);
    return kept;
}

static st_status fetch(st_redis_sync *unison) {
    st_status status = ST_OK;
    unison->raw_count = 0;
    unison->publishers_seen = 0;
    for (int32_t position = 0; position < ST_REGISTRY_MOST && status == ST_OK; position++) {
        const char *key = unison->keys[position];
        int64_t items;
        reply_state state = {.unison = unison};
        if (key[0] == '\0') continue;
        const char *parts[] = {"HGETALL", key};
        const size_t lengths[] = {7, strlen(key)};
        const st_redis_command command = {
            .count = 2, .parts = parts, .lengths = lengths, .key = key, .within_ns = answer_ns, .take = take, .user = &state};
        unison->position = position;
        unison->trouble = ST_OK;
        status = st_redis_ask(unison->link, &command, &items);
        if (status == ST_OK) status = unison->trouble;
    }
    if (status != ST_OK) return status;
    st_tally *old = unison->heard;
    const size_t old_bytes = unison->heard_bytes;
    unison->heard_count = merge(unison->raw, unison->raw_count);
    unison->heard = unison->raw;
    unison->heard_bytes = unison->raw_bytes;
    unison->raw = old;
    unison->raw_bytes = old_bytes;
    unison->publishers = unison->publishers_seen;
    return ST_OK;
}

const st_tally *st_redis_sync_heard(const st_redis_sync *unison, int32_t *count, int64_t *publishers) {
    *count = unison->heard_count;
    if (publishers != NULL) *publishers = unison->publishers;
    return unison->heard;
}

/* ---- meeting ---------------------------------------------------------------------------------------------------------- */

int64_t st_redis_sync_due(const st_redis_sync *unison) { return unison->due_ns; }

void st_redis_sync_publish_soon(st_redis_sync *unison) {
    if (unison->sharing.publishes) unison->due_ns = 0;
}

st_status st_redis_sync_meet(st_redis_sync *unison) {
    char why[ST_MESSAGE_BYTES];
    const int64_t listening_ns = unison->sharing.ttl * second_ns / 2;
    const st_status told = publish(unison, answer_ns);
    st_message_copy(why);
    /* A server that is full, or a replica, refuses news and still answers. */
    const st_status heard = fetch(unison);
    unison->has_heard = heard == ST_OK;
    if (told == ST_OK && heard == ST_OK) {
        unison->pause_ns = second_ns;
        unison->due_ns = st_clock_ns() + listening_ns;
        return ST_OK;
    }
    unison->due_ns = st_clock_ns() + (unison->has_heard && listening_ns < unison->pause_ns ? listening_ns : unison->pause_ns);
    unison->pause_ns = 2 * unison->pause_ns < longest_pause_ns ? 2 * unison->pause_ns : longest_pause_ns;
    return told != ST_OK ? st_fail(told, "%s", why) : heard;
}

int st_redis_sync_has_heard(const st_redis_sync *unison) { return unison->has_heard; }

void st_redis_sync_part(st_redis_sync *unison) {
    if (st_redis_is_up(unison->link)) (void)publish(unison, parting_ns);
}

void st_redis_sync_stop(st_redis_sync *unison) { st_redis_stop(unison->link); }
void st_redis_sync_resume(st_redis_sync *unison) { st_redis_resume(unison->link); }

st_status st_redis_sync_create(const st_host *host, const st_sharing *sharing, st_redis_sync **out) {
    *out = NULL;
    st_redis_sync *unison = st_allocate_zeroed(host, sizeof *unison);
    if (unison == NULL) return st_fail(ST_E_MEMORY, "no memory to share tuning results");
    unison->host = *host;
    unison->sharing = *sharing;
    unison->pause_ns = second_ns;
    const st_status status = st_redis_create(host, &sharing->address, &unison->link);
    if (status != ST_OK) {
        st_release(host, unison, sizeof *unison);
        return status;
    }
    struct timespec now;
    clock_gettime(CLOCK_REALTIME, &now);
    uint64_t seed = (uint64_t)now.tv_sec * 1000000000 + (uint64_t)now.tv_nsec;
    seed ^= st_random_bits(&(uint64_t){(uint64_t)getpid()}) ^ (uint64_t)(uintptr_t)unison << 16;
    snprintf(unison->publisher, sizeof unison->publisher, "p:%016llx", (unsigned long long)st_random_bits(&seed));
    *out = unison;
    return ST_OK;
}

void st_redis_sync_destroy(st_redis_sync *unison) {
    if (unison == NULL) return;
    const st_host host = unison->host;
    st_redis_destroy(unison->link);
    st_release(&host, unison->heard, unison->heard_bytes);
    st_release(&host, unison->raw, unison->raw_bytes);
    memset(unison, 0, sizeof *unison);
    st_release(&host, unison, sizeof *unison);
}
