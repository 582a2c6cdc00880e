/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* learning_settings.c - environment variables and defaults for online autotuning. */
#include "online/learning_settings.h"

#include <string.h>

#include "base/environment.h"
#include "base/fail.h"
#include "base/parse_boolean.h"
#include "spiraltorch/number.h"

static st_status read_number(const char *name, double low, double high, double *number) {
    const char *text = st_variable(name);
    double read = 0;
    char ends[2][32];
    if (text == NULL) return ST_OK;
    if (st_parse_element(text, ST_F64, &read) == ST_OK && read >= low && read <= high) {
        *number = read;
        return ST_OK;
    }
    st_format_element(ST_F64, &low, ends[0]);
    st_format_element(ST_F64, &high, ends[1]);
    return st_fail(ST_E_ARGUMENT, "%s is \"%.40s\"; set it to a number from %s to %s, or unset it", name, text, ends[0], ends[1]);
}

static st_status read_whole(const char *name, int64_t low, int64_t high, int64_t *number) {
    double read = (double)*number;
    const st_status status = read_number(name, (double)low, (double)high, &read);
    *number = (int64_t)read;
    if (status == ST_OK && (double)*number != read)
        return st_fail(ST_E_ARGUMENT, "%s is \"%.40s\"; set it to an integer, or unset it", name, st_variable(name));
    return status;
}

st_status st_learning_asked(int32_t *is_on) { return st_switch_variable("ST_SELF_REWRITE", ST_SWITCH_OFF, is_on); }

st_status st_learning_read(st_learning *learning) {
    int64_t days = 30, lines = 2000;
    *learning = (st_learning){.least_pairs = 5, .least_gain = 0.05, .limits = {.cooldown = 3600}};
    st_status status = read_whole("ST_SR_MIN_SAMPLES", 1, 1000000, &learning->least_pairs);
    if (status == ST_OK) status = read_number("ST_SR_IMPROVE_PCT", 0, 10, &learning->least_gain);
    if (status == ST_OK) status = read_whole("ST_SR_COOLDOWN_SEC", 0, 1000000000, &learning->limits.cooldown);
    if (status == ST_OK) status = read_whole("ST_SR_EXPIRY_DAYS", 1, 10000, &days);
    if (status == ST_OK) status = read_whole("ST_SR_MAX_LINES", 1, 2000, &lines);
    learning->limits.expiry = days * 86400;
    learning->limits.lines = (int32_t)lines;
    return status;
}

const char *st_sharing_variable(void) {
    const char *name = st_variable("ST_REDIS_URL") != NULL ? "ST_REDIS_URL" : "REDIS_URL";
    const char *url = st_variable(name);
    return url == NULL || strcmp(url, "none") == 0 ? NULL : name;
}

int st_sharing_is_asked(void) {
    int32_t publishes = 0;
    if (st_sharing_variable() == NULL) return 0;
    if (st_variable("ST_REDIS_URL") != NULL || st_variable("ST_KV_TTL_SEC") != NULL) return 1;
    return st_switch_variable("ST_KV_BROADCAST", ST_SWITCH_OFF, &publishes) != ST_OK || publishes;
}

st_status st_sharing_read(st_sharing *sharing) {
    memset(sharing, 0, sizeof *sharing);
    sharing->ttl = 600;
    const st_status status = st_switch_variable("ST_KV_BROADCAST", ST_SWITCH_OFF, &sharing->publishes);
    return status == ST_OK ? read_whole("ST_KV_TTL_SEC", 2, 10000000, &sharing->ttl) : status;
}

st_status st_sharing_read_address(st_sharing *sharing) {
    const char *name = st_sharing_variable();
    const st_status status = name == NULL ? ST_OK : st_redis_address_read(name, st_variable(name), &sharing->address);
    sharing->is_on = name != NULL && status == ST_OK;
    sharing->publishes = sharing->publishes && sharing->is_on;
    return status;
}
