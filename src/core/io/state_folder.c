/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* state_folder.c - the state folder's place, from the environment. */
#define _GNU_SOURCE /* mkdir and access */
#include "io/state_folder.h"

#include <errno.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/environment.h"
#include "base/fail.h"
#include "base/show_text.h"
#include "io/open_data.h"
#include "io/system_error.h"

#ifdef _WIN32
#define HOME "USERPROFILE" /* which Python takes for ~, too */
#else
#define HOME "HOME"
#endif

static st_status join(const char *file, char path[ST_STATE_PATH_BYTES]) {
    const char *state = st_path_variable("SPIRALTORCH_HOME"), *home = st_path_variable(HOME);
    int length;
    if (state != NULL)
        length = snprintf(path, ST_STATE_PATH_BYTES, "%s%s", state, file);
    else if (home != NULL)
        length = snprintf(path, ST_STATE_PATH_BYTES, "%s/.spiraltorch%s", home, file);
    else
        return st_fail(ST_E_STATE, "the state folder cannot be located: neither SPIRALTORCH_HOME nor " HOME " is set; set one");
    if (length < 0 || length >= ST_STATE_PATH_BYTES)
        return st_fail(ST_E_ARGUMENT, "the state folder's path has %d bytes or more; set SPIRALTORCH_HOME to a shorter one",
                       ST_STATE_PATH_BYTES);
    return ST_OK;
}

st_status st_state_path(const char *file, char path[ST_STATE_PATH_BYTES]) {
    char tail[64];
    snprintf(tail, sizeof tail, "/%s", file);
    return join(tail, path);
}

st_status st_state_read(const st_host *host, const char *file, size_t most, char path[ST_STATE_PATH_BYTES], void **bytes,
                        size_t *size, size_t *count) {
    st_source source;
    *bytes = NULL;
    *size = *count = 0;
    st_status status = st_state_path(file, path);
    if (status != ST_OK) return status;
    if (access(path, F_OK) != 0 && (errno == ENOENT || errno == ENOTDIR)) return ST_OK;
    if ((status = st_source_open_file(path, &source)) != ST_OK) return status;
    status = st_source_read_text(host, &source, most, bytes, size, count);
    st_source_close(&source);
    return status;
}

st_status st_state_folder_make(void) {
    char path[ST_STATE_PATH_BYTES], shown[ST_SHOWN_PATH_BYTES];
    struct stat about;
    const st_status status = join("", path);
    if (status != ST_OK) return status;
    if (mkdir(path, 0700) != 0 && errno != EEXIST)
        return st_fail_system(errno, "%s: cannot make the state folder", st_show_path(shown, path));
    if (stat(path, &about) == 0 && !S_ISDIR(about.st_mode))
        return st_fail(ST_E_IO, "%s: must be the state folder, but is not a folder; set SPIRALTORCH_HOME to another",
                       st_show_path(shown, path));
    if (access(path, W_OK | X_OK) == 0) return ST_OK;
    return st_fail_system(errno, "%s: cannot write in the state folder", st_show_path(shown, path));
}
