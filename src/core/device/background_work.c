/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* background_work.c - see background_work.h. */
#include "device/background_work.h"

static _Thread_local int is_background;

void st_set_background_work(int is_on) { is_background = is_on; }

int st_is_background_work(void) { return is_background; }
