/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* adapter.c - the functions of include/adapter.h, and those of temporary_file.h that tests call to get a folder without rules. */
#include <string.h>

#include "spiraltorch/context.h"
#include "temporary_file.h"

#undef st_context_create
st_status st_context_create(const st_context_options *options, st_context **context);

st_status st_test_context_create(const st_context_options *options, st_context **context) {
    if (options == NULL || options->struct_size != sizeof *options) return st_context_create(options, context);
    st_context_options with_every_set = *options;
    with_every_set.cpu_disable = NULL;
    return st_context_create(&with_every_set, context);
}

/* There are no files, so every folder is empty. */
void st_temporary_folder(char path[256]) { memcpy(path, "/empty", sizeof "/empty"); }
void st_remove_folder(const char *path) { (void)path; }
