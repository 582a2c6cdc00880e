/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* build.c - a kernel's C++ text as a library of this machine, by way of GCC. */
#include <dlfcn.h>
#include <fcntl.h>
#include <spawn.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "block.h"
#include "stand_in.h"

enum { MOST_ARGUMENTS = 64 };

extern char **environ;

/* A whole file, NUL-terminated; NULL: it is not there. */
static char *read_file(const char *path, size_t *bytes) {
    FILE *const file = fopen(path, "rb");
    if (file == NULL) return NULL;
    const long length = fseek(file, 0, SEEK_END) == 0 ? ftell(file) : -1;
    *bytes = (size_t)length;
    char *content = length >= 0 && fseek(file, 0, SEEK_SET) == 0 ? malloc(*bytes + 1) : NULL;
    if (content != NULL && fread(content, 1, *bytes, file) != *bytes) {
        free(content);
        content = NULL;
    }
    if (content != NULL) content[*bytes] = '\0';
    fclose(file);
    return content;
}

/* The most threads of a block: the first argument of the text's last __launch_bounds__. */
static int write_bound(FILE *file, const char *text) {
    static const char words[] = "__launch_bounds__(";
    const char *last = NULL;
    for (const char *at = text; (at = strstr(at, words)) != NULL; at++) last = at + sizeof words - 1;
    if (last == NULL) return fputs("1024", file);
    int depth = 0;
    for (; *last != '\0' && (depth > 0 || (*last != ')' && *last != ',')); last++) {
        depth += *last == '(';
        depth -= *last == ')';
        fputc(*last, file);
    }
    return 0;
}

static bool write_source(const char *path, const char *text) {
    FILE *const file = fopen(path, "w");
    if (file == NULL) return false;
    fputs("#include \"builtins.h\"\n#line 1 \"kernel.cu\"\n", file);
    fputs(text, file);
    fputs("\nSIMT_KERNEL(st_main, (", file);
    write_bound(file, text);
    fputs("))\n", file);
    return fclose(file) == 0;
}

/* Runs a program; what it writes to a stream of its own goes to a file. Whether it succeeded. */
static bool run(const char *const *arguments, int descriptor, const char *path) {
    posix_spawn_file_actions_t actions;
    posix_spawn_file_actions_init(&actions);
    posix_spawn_file_actions_addopen(&actions, descriptor, path, O_WRONLY | O_CREAT | O_TRUNC, 0600);
    pid_t child;
    int status = -1;
    if (posix_spawnp(&child, arguments[0], &actions, NULL, (char *const *)arguments, environ) == 0) waitpid(child, &status, 0);
    posix_spawn_file_actions_destroy(&actions);
    return status == 0;
}

/* The folder that a build, or a question, has for itself. */
static bool make_folder(char folder[256]) {
    const char *const parent = getenv("TMPDIR");
    snprintf(folder, 256, "%s/simt-XXXXXX", parent == NULL ? "/tmp" : parent);
    return mkdtemp(folder) != NULL;
}

/* Prints the first word of what addr2line says with an option. */
static void look_up(const void *code, const char *option, bool has_parentheses, char *text, size_t bytes) {
    char folder[256], answer[300], place[32];
    Dl_info library;
    if (code == NULL || dladdr(code, &library) == 0 || !make_folder(folder)) return;
    snprintf(answer, sizeof answer, "%s/line", folder);
    snprintf(place, sizeof place, "0x%zx", (size_t)((const char *)code - 1 - (const char *)library.dli_fbase));
    const char *const arguments[] = {"addr2line", option, "-e", library.dli_fname, place, NULL};
    size_t length;
    char *const line = run(arguments, STDOUT_FILENO, answer) ? read_file(answer, &length) : NULL;
    if (line != NULL) snprintf(text, bytes, has_parentheses ? " (%.*s)" : "%.*s", (int)strcspn(line, " \n"), line);
    free(line);
    unlink(answer);
    rmdir(folder);
}

void find_line(const void *code, char *text, size_t bytes) { look_up(code, "-s", true, text, bytes); }

void find_function(const void *code, char *text, size_t bytes) { look_up(code, "-f", false, text, bytes); }

bool build(const char *text, int architecture_number, const char *const *definitions, char **library, size_t *bytes, char **log) {
    const char *const compiler = getenv("ST_SIMT_COMPILER");
    char include[] = "-I" SIMT_FOLDER, directory[256], source[300], output[300], messages[300], lanes[32], number[48];
    *library = *log = NULL;
    if (!make_folder(directory)) return false;
    snprintf(source, sizeof source, "%s/kernel.cpp", directory);
    snprintf(output, sizeof output, "%s/kernel.so", directory);
    snprintf(messages, sizeof messages, "%s/messages", directory);
    snprintf(lanes, sizeof lanes, "-DST_LANES=%u", simt_lanes());
    snprintf(number, sizeof number, "-DSIMT_ARCHITECTURE=%d", architecture_number);
    static const char *const options[] = {"-std=c++17",
                                          "-O0",
                                          "-g1",
                                          "-w",
                                          "-fPIC",
                                          "-shared",
                                          "-nostdlib",
                                          "-fvisibility=hidden",
                                          "-fno-exceptions",
                                          "-fno-rtti",
                                          "-fno-ipa-sra",
                                          "-fsanitize=thread,shift-exponent,bounds",
                                          "--param=tsan-distinguish-volatile=1",
                                          "--param=tsan-instrument-func-entry-exit=0"};
    const char *const files[] = {include, lanes, number, source, "-lgcc" /* which counts bits of 64 */, "-lm", "-o", output};
    const char *arguments[MOST_ARGUMENTS] = {compiler == NULL ? "g++" : compiler};
    size_t count = 1;
    for (size_t i = 0; i < sizeof options / sizeof options[0]; i++) arguments[count++] = options[i];
    for (size_t i = 0; i < sizeof files / sizeof files[0]; i++) arguments[count++] = files[i];
    for (size_t i = 0; definitions[i] != NULL && count < MOST_ARGUMENTS - 1; i++) arguments[count++] = definitions[i];
    const bool built = write_source(source, text) && run(arguments, STDERR_FILENO, messages);
    size_t length;
    *log = read_file(messages, &length);
    if (built) *library = read_file(output, bytes);
    if (getenv("ST_SIMT_KEEP") == NULL) unlink(source); /* for who looks for a fault's line */
    unlink(output);
    unlink(messages);
    rmdir(directory);
    return *library != NULL;
}
