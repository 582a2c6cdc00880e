/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* adapter.c - the functions of temporary_file.h that tests call to get a folder without rules. */
#include <string.h>

#include "temporary_file.h"

/* There are no files, so every folder is empty. */
void st_temporary_folder(char path[256]) { memcpy(path, "/empty", sizeof "/empty"); }
void st_remove_folder(const char *path) { (void)path; }
