/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* kernel_dump.c - writes kernels and their launches to a folder, for a report of a fault. */
#include "gpu/text/kernel_dump.h"

#include <errno.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "base/fail.h"
#include "io/state_folder.h"

enum { STEM_BYTES = 64 };

static char folder[ST_STATE_PATH_BYTES];

static void read_folder(void) {
    const char *setting = getenv("ST_GPU_DUMP");
    if (setting != NULL) snprintf(folder, sizeof folder, "%s", setting);
}

static int is_dumping(void) {
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    pthread_once(&once, read_folder);
    return folder[0] != '\0';
}

static void write_stem(const st_gpu_compiled *kernel, char stem[STEM_BYTES]) {
    snprintf(stem, STEM_BYTES, "%.40s-%08x", kernel->name, (uint32_t)st_gpu_variant_hash(&kernel->variant, 0));
    for (char *space = stem; (space = strchr(space, ' ')) != NULL;) *space = '_';
}

static FILE *open_file(const char *stem, const char *extension, const char *mode) {
    char path[ST_STATE_PATH_BYTES + 2 * STEM_BYTES];
    snprintf(path, sizeof path, "%s/%s.%s", folder, stem, extension);
    return fopen(path, mode);
}

st_status st_dump_text(const st_gpu_compiled *kernel, const char *extension, const char *text) {
    char stem[STEM_BYTES];
    if (!is_dumping()) return ST_OK;
    write_stem(kernel, stem);
    (void)mkdir(folder, 0777);
    FILE *file = open_file(stem, extension, "wb");
    const int is_written = file != NULL && fputs(text, file) >= 0;
    if (file != NULL && fclose(file) == 0 && is_written) return ST_OK;
    return st_fail(ST_E_IO, "ST_GPU_DUMP: cannot write to %.200s (%s); name a writable folder, or unset it", folder, strerror(errno));
}

/* The file is closed before the launch, which may end the process. */
void st_dump_launch(const st_launch *launch, const void *parameters, size_t bytes) {
    char stem[STEM_BYTES];
    FILE *file = is_dumping() ? open_file("launches", "txt", "ab") : NULL;
    if (file == NULL) return;
    write_stem(launch->kernel, stem);
    fprintf(file, "%s workgroups %ux%u threads %u parameters", stem, launch->groups[0], launch->groups[1],
            launch->kernel->variant.workgroup);
    for (size_t i = 0; i < bytes / sizeof(uint32_t); i++) fprintf(file, " %u", ((const uint32_t *)parameters)[i]);
    fputc('\n', file);
    fclose(file);
}
