/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* index_file.c - opens and maps the file of an index, and finds out whether another process has changed it. */
#define _GNU_SOURCE /* realpath and F_DUPFD_CLOEXEC */
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "base/fail.h"
#include "base/memory.h"
#include "index/index_history.h"
#include "io/system_error.h"

static int read_source(const void *source, int64_t at, void *to, size_t count) {
    size_t got;
    memset(to, 0, count);
    return st_source_read(source, at, to, count, -1, &got) == ST_OK;
}

st_file_reader st_file_reader_of(const st_source *source) { return (st_file_reader){read_source, source, source->size}; }

/* ---- mapping ---- */

static void close_mapping(const st_host *host, st_index_mapping *mapping) {
    if (mapping->size > 0) (void)munmap(mapping->bytes, mapping->size);
    st_source_close(&mapping->source);
    st_release(host, mapping, sizeof *mapping);
}

/* Returns the end of the last record, or 0 if there is none near the end of the file. */
static int64_t find_settled(const st_source *source) {
    enum { MAX_READS = 16 };
    char bytes[64 * ST_INDEX_ALIGNMENT];
    int64_t end = source->size / ST_INDEX_ALIGNMENT * ST_INDEX_ALIGNMENT;
    for (int reads = 0; reads < MAX_READS && end > 0; reads++) {
        const int64_t first = end > (int64_t)sizeof bytes ? end - (int64_t)sizeof bytes : 0;
        if (!read_source(source, first, bytes, (size_t)(end - first))) return 0;
        for (; end > first; end -= ST_INDEX_ALIGNMENT)
            if (st_part_is_record(bytes + (end - first) - ST_INDEX_ALIGNMENT)) return end;
    }
    return 0;
}

/* Release *mapping even on failure. */
static st_status map_file(const st_host *host, const char *path, st_index_mapping **mapping) {
    char name[ST_SHOWN_PATH_BYTES];
    st_index_mapping *made = *mapping = st_allocate_zeroed(host, sizeof *made);
    if (made == NULL) return st_fail(ST_E_MEMORY, "%s: no memory to open it", st_show_path(name, path));
    st_source *source = &made->source;
    made->holders = 1;
    made->read = st_source_read;
    made->close = close_mapping;
    const st_status status = st_source_open_file(path, source);
    if (status != ST_OK) return status;
    if (!source->owned) { /* standard input */
        source->file = fcntl(source->file, F_DUPFD_CLOEXEC, 0);
        if (source->file < 0) return st_fail_system(errno, "%s: cannot be kept open", source->name);
        source->owned = 1;
        source->base = 0; /* as the mapping */
    }
    if ((uint64_t)source->size > SIZE_MAX) return st_fail(ST_E_MEMORY, "%s: is larger than the address space", source->name);
    if (source->size == 0) return ST_OK;
    made->settled = find_settled(source);
    void *bytes = mmap(NULL, (size_t)source->size, PROT_READ, MAP_SHARED, source->file, 0);
    if (bytes == MAP_FAILED) return st_fail_system(errno, "%s: cannot be mapped", source->name);
    made->bytes = bytes;
    made->size = (size_t)source->size;
    return ST_OK;
}

/* ---- paths ---- */

/* Returns an absolute path with the same symbolic links, or `path` itself if that is absolute or cannot be made so. */
static const char *make_absolute(const char *path, char absolute[PATH_MAX]) {
#ifdef _WIN32
    return st_windows_absolute_path(path, absolute) ? absolute : path;
#else
    const char *rest = path;
    if (path[0] == '/' || path[0] == '\0' || getcwd(absolute, PATH_MAX) == NULL || absolute[0] != '/') return path;
    /* The working directory may be removed later. Its path has no links, so each leading .. drops its last name. */
    while (rest[0] == '/' || strncmp(rest, "./", 2) == 0 || strncmp(rest, "../", 3) == 0) {
        char *const slash = strrchr(absolute, '/');
        if (strncmp(rest, "..", 2) == 0 && slash != NULL) *slash = '\0';
        rest = strchr(rest, '/') + 1;
    }
    const size_t used = strcmp(absolute, "/") == 0 ? 0 : strlen(absolute);
    return (size_t)snprintf(absolute + used, PATH_MAX - used, "/%s", rest) < PATH_MAX - used ? absolute : path;
#endif
}

static st_status copy_path(const st_host *host, const char *name, const char *target, st_index_path *made) {
    char shown[ST_SHOWN_PATH_BYTES];
    if (target == NULL) target = name;
    const size_t name_bytes = strlen(name) + 1, bytes = name_bytes + strlen(target) + 1;
    char *const both = st_allocate(host, bytes);
    if (both == NULL) return st_fail(ST_E_MEMORY, "%s: no memory to open it", st_show_path(shown, name));
    memcpy(both, name, name_bytes);
    memcpy(both + name_bytes, target, bytes - name_bytes);
    *made = (st_index_path){both, both + name_bytes, bytes};
    return ST_OK;
}

st_status st_index_path_create(const st_host *host, const char *path, const char *target, st_index_path *made) {
    char absolute[PATH_MAX];
    return copy_path(host, make_absolute(path, absolute), target, made);
}

/* ---- loading ---- */

st_status st_index_load_mapping(const st_host *host, const st_index_options *options, int64_t large, st_index_state **state,
                                st_index_file *file, st_index_mapping **mapping) {
    char target[PATH_MAX];
    st_status status = ST_OK;
    *file = (st_index_file){0};
    *mapping = NULL;
#if __BYTE_ORDER__ != __ORDER_LITTLE_ENDIAN__
    return st_fail(ST_E_UNSUPPORTED, "index files are little-endian, and are not supported on this big-endian processor");
#endif
    /* An unfinished part looks damaged if a writer replaces it while it is being read. */
    for (int attempts = 2; attempts > 0; attempts--) {
        st_index_mapping_release(host, *mapping);
        status = map_file(host, options->path, mapping);
        if (status == ST_OK) status = st_index_parse(host, *mapping, options, large, state, file);
        if (status != ST_E_FORMAT) break;
    }
    if (status != ST_OK) return status;
    const int is_standard_input = strcmp(options->path, "-") == 0;
    status = is_standard_input ? copy_path(host, "-", NULL, &file->path)
                               : st_index_path_create(host, options->path, realpath(options->path, target), &file->path);
    if (status == ST_OK) return ST_OK;
    st_index_state_release(host, *state);
    st_index_file_forget(host, file);
    return status;
}

st_status st_index_load(const st_host *host, const st_index_options *options, int64_t large, st_index_state **state, st_index_file *file) {
    st_index_mapping *mapping;
    const st_status status = st_index_load_mapping(host, options, large, state, file, &mapping);
    st_index_mapping_release(host, mapping);
    return status;
}

void st_index_adopt(st_index *index, st_index_state *state, st_index_file *file) {
    state->compactions = index->state->compactions + 1;
    st_index_set_state(index, state);
    st_index_file_forget(&index->resources->host, &index->file);
    index->file = *file;
}

void st_index_replace_file(st_index *index, const st_index_file *file) {
    const st_index_path kept = index->file.path;
    index->file.path = file->path;
    st_index_file_forget(&index->resources->host, &index->file);
    index->file = *file;
    index->file.path = kept;
}

st_file_change st_index_compare_file(const st_index *index, const st_source *source) {
    const st_index_file *file = &index->file;
    const st_file_reader reader = st_file_reader_of(source);
    st_part_view part;
    if (file->needs_reload || !st_file_begins_with(source, st_save_point_of(file))) return ST_FILE_OTHER;
    st_part_finding found = st_part_find_frame(&index->state->shape, file->format, &reader, file->end, file->check, &part);
    if (st_part_is_left_by_crash(&reader, file->end, found)) return ST_FILE_SAME;
    if (found != ST_PART_WHOLE || part.record.check != file->failed_check) return ST_FILE_EXTENDED;
    const int64_t end = file->end + part.record.size;
    found = st_part_find_frame(&index->state->shape, file->format, &reader, end, file->failed_check, &part);
    return st_part_is_left_by_crash(&reader, end, found) ? ST_FILE_FAILED_SAVE : ST_FILE_EXTENDED;
}
