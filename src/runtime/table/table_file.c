/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* table_file.c - tables in files, and the one that is installed in the state folder. */
#define _GNU_SOURCE /* unlink */
#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/fail.h"
#include "base/fp_env.h"
#include "base/memory.h"
#include "io/lock_file.h"
#include "io/open_data.h"
#include "io/state_folder.h"
#include "io/system_error.h"
#include "io/whole_file.h"
#include "spiraltorch/io.h"
#include "table/table_text.h"

static const char installed_file[] = "tuner.json";

/* One byte more than a table may have: the parser then says that it is too large. */
enum { READ = ST_TABLE_MOST_BYTES + 1 };

st_status st_table_read_file(const st_host *host, const char *path, st_table **table, st_table_problem *problem) {
    return st_table_read_file_by(host, NULL, path, table, problem);
}

st_status st_table_read_file_by(const st_host *host, const st_json_parser *parser, const char *path, st_table **table,
                                st_table_problem *problem) {
    ST_PLAIN_FLOATS;
    return st_table_load_file(host, parser, path, 0, table, problem);
}

st_status st_table_load_file(const st_host *host, const st_json_parser *parser, const char *path, int keep_trust, st_table **table,
                             st_table_problem *problem) {
    st_host resolved;
    st_source source;
    void *bytes = NULL;
    size_t size = 0, count = 0;
    if (table == NULL) return st_fail(ST_E_ARGUMENT, "table is NULL; give the address of a pointer");
    *table = NULL;
    st_status status = st_host_resolve(host, &resolved);
    if (status != ST_OK) return status;
    if ((status = st_source_open(path, &source)) != ST_OK) return status;
    status = st_source_read_text(&resolved, &source, READ, &bytes, &size, &count);
    if (status == ST_OK) status = st_table_parse(&resolved, parser, bytes, count, source.name, keep_trust, table, problem);
    st_release(&resolved, bytes, size);
    st_source_close(&source);
    return status;
}

st_status st_table_installed_path(char path[4096]) {
    if (path == NULL) return st_fail(ST_E_ARGUMENT, "path is NULL");
    return st_state_path(installed_file, path);
}

st_status st_table_read_installed(const st_host *host, st_table **table, st_table_problem *problem) {
    ST_PLAIN_FLOATS;
    return st_table_load_installed(host, NULL, table, problem);
}

st_status st_table_load_installed(const st_host *host, const st_json_parser *parser, st_table **table, st_table_problem *problem) {
    char path[ST_STATE_PATH_BYTES], shown[ST_SHOWN_PATH_BYTES];
    st_host resolved;
    void *bytes;
    size_t size, count;
    if (table == NULL) return st_fail(ST_E_ARGUMENT, "table is NULL; give the address of a pointer");
    *table = NULL;
    st_status status = st_host_resolve(host, &resolved);
    if (status != ST_OK) return status;
    status = st_state_read(&resolved, installed_file, READ, path, &bytes, &size, &count);
    if (status == ST_OK && bytes != NULL)
        status = st_table_parse(&resolved, parser, bytes, count, st_show_path(shown, path), 1, table, problem);
    st_release(&resolved, bytes, size);
    return status;
}

st_status st_table_save(const st_table *table, int marks, const char *path) {
    st_text_page page = {0};
    st_status status = st_table_write(table, marks, &page);
    if (status != ST_OK) return status;
    const size_t bytes = (size_t)page.length;
    if (bytes > ST_TABLE_MOST_BYTES)
        return st_fail(ST_E_CAPACITY, "the table's text has %zu bytes, more than the %d that can be read; leave entries out", bytes,
                       (int)ST_TABLE_MOST_BYTES);
    char *text = st_allocate(&table->host, bytes);
    if (text == NULL) return st_fail(ST_E_MEMORY, "no memory for a table's text of %zu bytes", bytes);
    page = (st_text_page){.text = text, .capacity = bytes};
    if ((status = st_table_write(table, marks, &page)) == ST_OK) status = st_file_write(&table->host, path, text, bytes);
    st_release(&table->host, text, bytes);
    return status;
}

st_status st_table_put_installed(const st_table *table, int marks) {
    char path[ST_STATE_PATH_BYTES];
    st_status status = st_state_path(installed_file, path);
    if (status == ST_OK) status = st_state_folder_make();
    return status == ST_OK ? st_table_save(table, marks, path) : status;
}

/* Locks a folder, and not the table in it, which may not exist yet, and is replaced by each save. `what` names the table for a message. */
static st_status lock_folder(const char *folder, const char *what, int *lock) {
    static const int64_t minute_ns = 60000000000;
    char shown[ST_SHOWN_PATH_BYTES];
    if (st_lock_take_folder(folder, minute_ns, lock) != 0) return ST_OK;
    return st_fail(ST_E_STATE, "%s: another program has been changing %s for a minute; try again", st_show_path(shown, folder), what);
}

st_status st_table_lock_installed(int *lock) {
    char path[ST_STATE_PATH_BYTES];
    *lock = -1;
    const st_status status = st_state_path("", path);
    return status == ST_OK ? lock_folder(path, "the installed table", lock) : status;
}

st_status st_table_lock_file(const char *path, int *lock) {
    char folder[PATH_MAX];
    if (realpath(path, folder) == NULL) snprintf(folder, sizeof folder, "%s", path); /* a save follows a symbolic link */
    folder[st_path_last_name(folder) - folder] = '\0';
    return lock_folder(folder[0] != '\0' ? folder : ".", "a table in this folder", lock);
}

/* Removes a file of the state folder, where it is there. */
static st_status remove_state(const char *file) {
    char path[ST_STATE_PATH_BYTES], shown[ST_SHOWN_PATH_BYTES];
    const st_status status = st_state_path(file, path);
    if (status != ST_OK) return status;
    if (unlink(path) == 0 || errno == ENOENT || errno == ENOTDIR) return ST_OK;
    return st_fail_system(errno, "%s: cannot remove it", st_show_path(shown, path));
}

static st_status replace_installed(const st_table *table, int32_t trust) {
    const st_status status = st_table_put_installed(table, trust ? ST_MARKS_TRUST : ST_MARKS_NONE);
    return status == ST_OK ? remove_state(ST_FINDINGS_FILE) : status; /* the findings were the old table's */
}

static st_status add_to_installed(const st_table *table, int32_t trust) {
    st_table *earlier = NULL, *joined = NULL;
    st_status status = st_table_load_installed(&table->host, NULL, &earlier, NULL);
    if (status == ST_OK) status = st_table_append(earlier, table, trust, &joined);
    if (status == ST_OK) status = st_table_put_installed(joined, ST_MARKS_OWN);
    st_table_close(joined);
    st_table_close(earlier);
    return status;
}

static st_status install_under_lock(const st_table *table, int32_t trust, st_status (*install)(const st_table *table, int32_t trust)) {
    ST_PLAIN_FLOATS;
    if (table == NULL) return st_fail(ST_E_ARGUMENT, "table is NULL");
    if (trust != 0 && trust != 1) return st_fail(ST_E_ARGUMENT, "trust is %d; use 0 or 1", trust);
    int lock;
    st_status status = st_state_folder_make();
    if (status == ST_OK) status = st_table_lock_installed(&lock);
    if (status != ST_OK) return status;
    status = install(table, trust);
    st_lock_give(lock);
    return status;
}

st_status st_table_install(const st_table *table, int32_t trust) { return install_under_lock(table, trust, replace_installed); }

st_status st_table_add_installed(const st_table *table, int32_t trust) { return install_under_lock(table, trust, add_to_installed); }

st_status st_table_check_install(void) { return st_state_folder_make(); }

st_status st_table_remove_installed(void) {
    int lock;
    st_status status = st_table_lock_installed(&lock);
    if (status != ST_OK) return status;
    status = remove_state(installed_file);
    if (status == ST_OK) status = remove_state(ST_FINDINGS_FILE);
    st_lock_give(lock);
    return status;
}
