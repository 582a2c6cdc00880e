/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* text_stream.c - emulates open_memstream with a temporary file, because the Windows C runtime has only file streams. */
#include "windows/wide_paths.h"

FILE *open_memstream(char **text, size_t *size) {
    wchar_t folder[MAX_PATH + 2];
    char *narrow = GetTempPathW(MAX_PATH + 2, folder) != 0 ? st_windows_narrow(folder) : NULL, path[PATH_MAX];
    snprintf(path, sizeof path, "%sspiraltorch-XXXXXX", narrow != NULL ? narrow : "");
    free(narrow);
    *text = NULL;
    *size = 0;
    const int file = mkstemp(path);
    FILE *stream = file < 0 ? NULL : _fdopen(file, "w+b");
    if (stream == NULL && file >= 0) close(file);
    return stream;
}

int st_windows_close_text(FILE *stream, char **text, size_t *size) {
    const int64_t length = fflush(stream) == 0 && !ferror(stream) ? _ftelli64(stream) : -1;
    *text = length < 0 ? NULL : calloc((size_t)length + 1, 1);
    *size = *text == NULL || fseek(stream, 0, SEEK_SET) != 0 ? 0 : fread(*text, 1, (size_t)length, stream);
    return fclose(stream) == 0 && (int64_t)*size == length ? 0 : EOF;
}
