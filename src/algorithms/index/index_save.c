/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * index_save.c - saves an index, by appending a part to its file or by writing a new file that replaces it. Existing mappings of the old
 * file stay valid.
 *
 * Small parts waste space and slow loading, so a save merges all parts once the small ones are 1 / MERGE_SHARE of the file. Each appended
 * byte thus causes at most MERGE_SHARE more to be written. A merge keeps the file's format, and is skipped if it fails.
 */
#define _GNU_SOURCE /* fchown, ftruncate and fsync under -std=c17 */
#include <errno.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>
#ifdef __linux__
#include <sys/xattr.h>
#endif

#include "base/clock.h"
#include "base/fail.h"
#include "base/fp_env.h"
#include "base/memory.h"
#include "index/index_write.h"
#include "io/lock_file.h"
#include "io/system_error.h"
#include "io/whole_file.h"

enum { MERGE_SHARE = 10, MIN_MERGED_PARTS = 8, MIN_MERGED_BYTES = 1 << 18, LOCK_SECONDS = 60 };

typedef enum rewrite_kind { PLAIN, MERGE, COMPACTION } rewrite_kind;

static st_status write_bytes(void *whole, int64_t at, const void *bytes, size_t count) {
    return st_whole_file_write(whole, at, bytes, count);
}

static st_status sync_file(void *user) {
    const st_whole_file *whole = user;
    return fsync(whole->file) == 0 ? ST_OK : st_fail_system(errno, "%s: cannot flush it to disk", whole->name);
}

/* ---- a whole file ----------------------------------------------------------------------------------------------------------------- */

#ifdef __linux__
static int copy_acl(int from, int to) {
    static const char name[] = "system.posix_acl_access";
    char acl[4096];
    const ssize_t size = fgetxattr(from, name, acl, sizeof acl);
    if (size >= 0) return fsetxattr(to, name, acl, (size_t)size, 0) == 0;
    if (errno != ENODATA) return errno == ENOTSUP;
    return fremovexattr(to, name) == 0 || errno == ENODATA; /* one that it has inherited from its folder */
}
#endif

/*
 * Gives a new file the owner, group and access control list of the open file that it will replace, as far as that is allowed. Returns
 * whether the replacement then goes unnoticed, which it does not if the old file has other hard links.
 */
static int inherit_access(int old, int made) {
#ifdef _WIN32
    (void)old, (void)made; /* a file has its folder's permissions */
    return 1;
#else
    struct stat before, after;
    if (fstat(old, &before) != 0 || fstat(made, &after) != 0) return 0;
    int is_same = (before.st_uid == after.st_uid && before.st_gid == after.st_gid) || fchown(made, before.st_uid, before.st_gid) == 0;
    if (!is_same) (void)!fchown(made, (uid_t)-1, before.st_gid);
#ifdef __linux__
    is_same &= copy_acl(old, made);
#endif
    return is_same && before.st_nlink == 1;
#endif
}

/* Whether a state should be loaded from a new file: to release the file that this replaces or its removed rows, or to get codes. */
static int is_outdated(const st_index_state *state, st_file_format format, int is_own) {
    for (int32_t i = 0; i < state->span_count; i++) {
        const st_index_span *span = &state->spans[i];
        if (span->block->mapping != NULL && (is_own || span->gone > 0)) return 1;
        if (span->block->codes.rows == NULL && format.has_codes && state->shape.wants_codes) return 1;
    }
    return 0;
}

/* Loads an index from the file that it has just written. */
static st_status load_again(st_index *index) {
    const st_host *host = &index->resources->host;
    const st_index_options options = {.path = index->file.path.target, .no_first_pass = !index->state->shape.wants_codes};
    st_index_file file;
    st_index_state *state;
    const st_status status = st_index_load(host, &options, ST_LARGE_PART, &state, &file);
    if (status != ST_OK) return status;
    if (file.check == index->file.check) {
        const st_index_path loaded = file.path;
        file.path = index->file.path; /* it keeps its name, whose links may lead elsewhere by now */
        index->file.path = loaded;
        st_index_adopt(index, state, &file);
        return ST_OK;
    }
    /* Another process was faster to change it. The next refresh must load all of it. */
    index->file.check = ~index->file.check;
    index->file.format.history.saves = index->file.earlier_saves; /* so that an extension of this rewrite passes as a rewrite */
    st_index_state_release(host, state);
    st_index_file_forget(host, &file);
    return ST_OK;
}

/* Writes a new file, and gives it its name. `old` is the index's own file if this replaces it, and otherwise -1. */
static st_status replace_file(const st_index *index, const char *path, int old, rewrite_kind kind, st_index_file *written) {
    const st_host *host = &index->resources->host;
    const st_index_state *state = index->state;
    st_file_format format = old >= 0 ? index->file.format : (st_file_format){0};
    if (old >= 0 && index->file.failed_check != 0) st_file_history_add(&format.history, index->file.failed_check); /* others may know it */
    if (kind != MERGE) {
        format.version = ST_INDEX_VERSION;
        format.has_codes = st_index_has_codes(&state->shape);
    }
    st_whole_file whole;
    st_status status = st_whole_file_create(host, path, 1, &whole);
    if (status != ST_OK) return status;
    const st_index_sink sink = {.write = write_bytes, .user = &whole, .name = whole.name};
    if (old >= 0 && !inherit_access(old, whole.file) && kind == MERGE) status = ST_E_STATE;
    /* The copy has a new checksum, which must not cover up damage in the file that its rows come from. */
    if (status == ST_OK) status = st_index_verify_mapping(state);
    /* A center may be the mean of a single vector, which is a poor center and must not outlast a compaction. */
    if (status == ST_OK) status = st_index_write_file(host, state, format, kind != PLAIN, &sink, written);
    if (status == ST_OK) status = st_index_check_mapping(state);
    if (status == ST_OK) return st_whole_file_commit(host, &whole, written->end);
    st_whole_file_discard(host, &whole);
    return status;
}

/* replace_file, after which the index refers to the new file. */
static st_status write_whole(st_index *index, const char *path, int old, rewrite_kind kind) {
    const st_host *host = &index->resources->host;
    st_index_file written;
    const st_status status = replace_file(index, path, old, kind, &written);
    if (status != ST_OK) return status;
    written.path = index->file.path;
    index->file.path = (st_index_path){0};
    st_index_file_forget(host, &index->file);
    index->file = written;
    if (kind == COMPACTION) return load_again(index); /* later saves would write the old centers */
    if (is_outdated(index->state, written.format, old >= 0)) (void)load_again(index);
    return ST_OK;
}

/* ---- another part ----------------------------------------------------------------------------------------------------------------- */

/* Whether a path still leads to an open file, which *about then describes. */
static int is_at(const char *path, int opened, struct stat *about) {
    struct stat there;
    return stat(path, &there) == 0 && fstat(opened, about) == 0 && there.st_ino == about->st_ino && there.st_dev == about->st_dev;
}

/* Compares the index with the file that it has locked, and describes that in *source. A rename needs no lock, and may have replaced it. */
static st_file_change compare_locked(const st_index *index, int opened, st_source *source) {
    struct stat about;
    if (!is_at(index->file.path.target, opened, &about)) return ST_FILE_OTHER;
    source->size = about.st_size;
    return st_index_compare_file(index, source);
}

static st_status append_part(st_index *index, int opened, const char *name) {
    st_whole_file whole = {.file = opened};
    const st_index_sink sink = {write_bytes, sync_file, &whole, name};
    const off_t end = (off_t)index->file.end;
    memcpy(whole.name, name, sizeof whole.name);
    /* An unfinished part is off the disk first: else a crash could leave its bytes in the new one, which looks like damage. */
    if (lseek(opened, 0, SEEK_END) != end && (ftruncate(opened, end) != 0 || fsync(opened) != 0))
        return st_fail_system(errno, "%s: cannot be written to", name);
    const st_status status = st_index_write_changes(&index->resources->host, index->state, &sink, &index->file);
    if (status != ST_OK && ftruncate(opened, end) == 0) index->file.failed_check = 0;
    return status;
}

static int is_merge_due(const st_index_file *file) {
    return file->small_parts >= MIN_MERGED_PARTS && file->small_bytes >= MIN_MERGED_BYTES && file->small_bytes >= file->end / MERGE_SHARE &&
           file->small_bytes >= 2 * file->unmerged_bytes;
}

/* To the index's own file, which is locked. */
static st_status save_again(st_index *index, int opened, const char *name, rewrite_kind kind) {
    st_index_file *file = &index->file;
    int are_storable;
    st_source source = {.file = opened, .seekable = 1};
    memcpy(source.name, name, sizeof source.name);
    st_file_change change = compare_locked(index, opened, &source);
    if (change == ST_FILE_EXTENDED || change == ST_FILE_OTHER) {
        const st_status status = st_index_catch_up(index, &source, 1, ST_INDEX_FAIL_ON_CONFLICT);
        if (status != ST_OK) return status;
        change = compare_locked(index, opened, &source);
    }
    /* That part may not be on disk, so nothing can follow it. Nor can it be cut off any more, because readers may have mapped it. */
    if (change == ST_FILE_FAILED_SAVE) return write_whole(index, file->path.target, opened, kind);
    if (change != ST_FILE_SAME) return st_fail(ST_E_STATE, "%s: another program has changed it during the save; try again", name);
    const int64_t added = st_index_count_unsaved(index->state, file, &are_storable);
    const int is_bare = file->end == (int64_t)sizeof(st_index_header); /* its header knows no vectors */
    if (kind == COMPACTION || is_bare) return write_whole(index, file->path.target, opened, kind);
    if (added + file->dropped_count == 0) return ST_OK;
    if (file->gone + file->dropped_count >= (file->rows + added + 3) / 4 || !are_storable)
        return write_whole(index, file->path.target, opened, PLAIN);
    if (is_merge_due(file)) {
        if (write_whole(index, file->path.target, opened, MERGE) == ST_OK) return ST_OK;
        file->unmerged_bytes = file->small_bytes;
    }
    return append_part(index, opened, name);
}

/* ---- saving ----------------------------------------------------------------------------------------------------------------------- */

/*
 * Locks a file that is there against others who save to it. -1 in *opened: there is none, or none that must be locked. The lock has no
 * queue, so a waiter tries often enough to get its turn between two saves of a busy writer.
 */
static st_status lock(const char *path, const char *name, int is_own, int *opened) {
    static const struct timespec pause = {.tv_nsec = 50000};
    const int64_t deadline = st_clock_ns() + LOCK_SECONDS * (int64_t)1000000000;
    struct stat about;
    do {
        *opened = -1;
        if (stat(path, &about) != 0 || !S_ISREG(about.st_mode)) return ST_OK;
        const int taken = st_lock_take(path, opened);
        if (taken < 0) return is_own ? st_fail_system(errno, "%s: cannot be written to", name) : ST_OK;
        if (taken > 0 && is_at(path, *opened, &about)) return ST_OK;
        st_lock_give(*opened); /* its last holder has replaced it */
        if (taken == 0) nanosleep(&pause, NULL);
    } while (st_clock_ns() < deadline);
    return st_fail(ST_E_STATE, "%s: another program is writing to it; try again", name);
}

static st_status save_to(st_index *index, const char *path, const char *name, int is_own, rewrite_kind kind) {
    int opened;
    st_status status = lock(path, name, is_own, &opened);
    if (status != ST_OK) return status;
    status = is_own && opened >= 0 ? save_again(index, opened, name, kind) : write_whole(index, path, -1, kind);
    st_lock_give(opened);
    return status;
}

/* Whether a resolved path is the index's file: where its name led last, or leads now. */
static int is_own_file(const st_index_path *own, const char *target) {
    char resolved[PATH_MAX];
    if (own->name == NULL || target == NULL) return 0;
    return strcmp(target, own->target) == 0 || (realpath(own->name, resolved) != NULL && strcmp(target, resolved) == 0);
}

/* Whether a path had no symbolic links, and its file has not become one. This is cheaper than realpath. */
static int is_direct(const st_index_path *own) {
    struct stat about;
    return strcmp(own->name, own->target) == 0 && lstat(own->name, &about) == 0 && !S_ISLNK(about.st_mode);
}

/* Links are resolved once, so that the file that is locked is the one that is replaced, even if a link is switched meanwhile. */
static st_status save(st_index *index, const char *path, rewrite_kind kind) {
    const st_host *host = &index->resources->host;
    char resolved[PATH_MAX], name[ST_SHOWN_PATH_BYTES];
    const st_index_path old = index->file.path;
    if (kind == COMPACTION && old.name == NULL) return st_fail(ST_E_STATE, "the index has no file to compact; save it to one first");
    if (path == NULL && old.name == NULL) return st_fail(ST_E_ARGUMENT, "path: the index has no file yet; name one");
    const int is_named = path != NULL;
    if (!is_named) path = old.name;
    st_show_path(name, path);
    const int has_same_name = old.name != NULL && strcmp(path, old.name) == 0;
    if (has_same_name && is_direct(&old)) return save_to(index, old.target, name, 1, kind);
    const char *target = path[0] == '\0' ? NULL : realpath(path, resolved);
    /* If the name leads to no file, the index keeps its own, unless the caller asks for that name. */
    const int keeps_target = has_same_name && (target == NULL ? !is_named : strcmp(target, old.target) == 0);
    if (keeps_target) return save_to(index, old.target, name, 1, kind);

    /* The new path is allocated first, so that nothing can fail between replacing the file and knowing it. */
    const int is_own = has_same_name || is_own_file(&old, target);
    st_status status = st_index_path_create(host, path, target, &index->file.path);
    if (status != ST_OK) return status;
    status = save_to(index, target != NULL ? target : path, name, is_own, kind);
    const st_index_path unused = status == ST_OK ? old : index->file.path;
    if (status != ST_OK) index->file.path = old;
    st_release(host, unused.name, unused.bytes);
    return status;
}

static st_status lock_and_save(st_index *index, const char *path, rewrite_kind kind) {
#if __BYTE_ORDER__ != __ORDER_LITTLE_ENDIAN__
    return st_fail(ST_E_UNSUPPORTED, "index files are little-endian, and are not supported on this big-endian processor");
#endif
    st_status status = st_index_begin_change(index);
    if (status != ST_OK) return status;
    status = save(index, path, kind);
    st_index_end_change(index);
    return status;
}

st_status st_index_save(st_index *index, const char *path) {
    ST_PLAIN_FLOATS;
    return lock_and_save(index, path, PLAIN);
}

st_status st_index_compact(st_index *index) {
    ST_PLAIN_FLOATS;
    return lock_and_save(index, NULL, COMPACTION);
}
