/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* state_folder.h - where the program keeps what it learns about this machine: $SPIRALTORCH_HOME, or ~/.spiraltorch. */
#ifndef ST_IO_STATE_FOLDER_H
#define ST_IO_STATE_FOLDER_H

#include <stddef.h>

#include "spiraltorch/host.h"
#include "spiraltorch/status.h"

enum { ST_STATE_PATH_BYTES = 4096 };

/*
 * The path of a file in the state folder, as the environment names it now; nothing need be there. ST_E_STATE: neither
 * SPIRALTORCH_HOME nor HOME is set; ST_E_ARGUMENT: the path is too long.
 */
st_status st_state_path(const char *file, char path[ST_STATE_PATH_BYTES]);

/*
 * The first `most` bytes of a file in the state folder, whose path is left in `path`: *count of the *size bytes at *bytes, which
 * st_release gets whatever the answer. *bytes stays NULL where there is no such file. UTF-16 is converted to UTF-8.
 * ST_E_IO, ST_E_FORMAT, ST_E_MEMORY, and as st_state_path.
 */
st_status st_state_read(const st_host *host, const char *file, size_t most, char path[ST_STATE_PATH_BYTES], void **bytes,
                        size_t *size, size_t *count);

/* Makes the state folder where it is missing, for this user alone, and sees that files can be written there. ST_E_IO, and as st_state_path. */
st_status st_state_folder_make(void);

#endif
