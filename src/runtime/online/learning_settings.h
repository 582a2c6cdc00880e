/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* learning_settings.h - parses the environment variables ST_SELF_REWRITE, ST_SR_*, ST_REDIS_URL, REDIS_URL and ST_KV_*. */
#ifndef ST_ONLINE_LEARNING_SETTINGS_H
#define ST_ONLINE_LEARNING_SETTINGS_H

#include "online/learner.h"

/* Read whether online autotuning is enabled, and its settings. ST_E_ARGUMENT names the invalid variable. */
st_status st_learning_asked(int32_t *is_on);
st_status st_learning_read(st_learning *learning);

/* The end of each warning about sharing. */
#define ST_SHARING_ADVICE "ST_REDIS_URL=none switches sharing off"

/* The variable that names the server: "ST_REDIS_URL", or else "REDIS_URL". NULL if neither is set, or if that one is "none". */
const char *st_sharing_variable(void);

/*
 * Whether a context is to contact the server. REDIS_URL usually belongs to the application, so it counts only beside ST_KV_TTL_SEC, or an
 * ST_KV_BROADCAST that is not off. If that one is invalid, st_sharing_read says so.
 */
int st_sharing_is_asked(void);

/* Reads the sharing settings, except for the address. ST_E_ARGUMENT names the invalid variable. */
st_status st_sharing_read(st_sharing *sharing);

/* Reads the address, and enables sharing if there is one. The message for ST_E_ARGUMENT never quotes the address. */
st_status st_sharing_read_address(st_sharing *sharing);

#endif
