/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* first_bytes.h - recognizes .npy and WAV input without consuming it. */
#ifndef ST_CLI_IO_FIRST_BYTES_H
#define ST_CLI_IO_FIRST_BYTES_H

enum { ST_SEEN_NPY = 6, ST_SEEN_WAV = -1 };

/* Returns how many bytes of .npy's magic the input begins with (ST_SEEN_NPY: all; a pipe may show fewer), ST_SEEN_WAV, or 0. */
int st_first_bytes_peek(int descriptor);

/* Whether a path names a member of an archive, as in "archive.npz:name". Sets *seen to ST_SEEN_NPY if that is an array, otherwise to 0. */
int st_is_archive_member(const char *path, int *seen);

#endif
