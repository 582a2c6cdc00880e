/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * index_history.h - tells whether a file contains a save, or is a restored backup or another index.
 *
 * Until the file is rewritten, the save's record is in its place, and its checksum covers all bytes before it. Across rewrites, a version
 * vector decides. Each writer has a random id, and stamps its saves with that. A rewrite keeps the last stamp of each writer:
 *
 *     save number   1    2    3    4    5            stamps of the rewrite
 *     file          -    A    B    A    B rewrites   (A, 4) (B, 5)
 *     backup        -    A    C    C    C rewrites   (A, 2) (C, 5)      copied after save 2
 *
 * A writer saves only to a file that contains its previous save, so (B, 5) proves (B, 3) and all saves before that. The backup proves
 * neither (B, 3) nor (A, 4). A writer draws a new id whenever its saves might not form one chain: after a fork, a failed save, or a switch
 * to another history. A missing stamp can cause a needless error, but never a wrong merge.
 *
 * A copy, which is a save to another path, is stamped like a rewrite, so that it can be renamed over the original. It gets the stamps that
 * the index has taken in. The original may have more by then, for saves that the copy lacks.
 *
 * If the index knows no stamps, a copy starts a history and has none, so that equal indexes give equal files. Nor have saves whose
 * writer's id is 0. For these, a rewrite keeps the checksums of the first two saves, which must match, and the number of saves, which
 * must not have decreased.
 *
 * A rebuild from the same source would thus pass for the first save of the file that it replaces, and a backup of that file for its
 * successor. So it gets a random salt, which changes its checksum. Files that are only ever replaced need none, and stay reproducible.
 */
#ifndef ST_INDEX_INDEX_HISTORY_H
#define ST_INDEX_INDEX_HISTORY_H

#include "index/index_format.h"

/* Returns the last known save of a file. */
st_save_point st_save_point_of(const st_index_file *file);

/* Whether an open file is the one that a save left, possibly with more appended. */
int st_file_begins_with(const st_source *source, st_save_point save);

/* Whether an open file, which `file` describes, provably contains a save. */
int st_file_contains(const st_source *source, const st_index_file *file, st_save_point save);

/* Returns the history that an index of this shape starts with when it replaces another index's open file. */
st_file_history st_history_for_replacement(const st_source *replaced, const st_row_shape *shape);

/* Returns the stamp of a writer's save that follows a history. */
st_save_stamp st_next_stamp(st_index_writer *writer, const st_file_history *history);

/* Sets the history of a rewrite or a copy of the index's file, and fills an empty list with its stamps. Can return ST_E_MEMORY. */
st_status st_continue_history(st_index *index, int is_rewrite, st_file_history *history, st_stamp_list *list);

/* Returns ST_E_STATE, with a message that the file may lack saves and how to go on. */
st_status st_fail_missing_saves(const char *name);

#endif
