/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * loader.c - runs a program for macOS on Linux, for the same kind of processor: loader PROGRAM [ARGUMENT...]. It maps the file's segments,
 * and follows its lists of pointers to move and of symbols to bind, as Apple's <mach-o/loader.h> describes them. For our own files alone:
 * nothing is checked.
 */
#include "loader.h"

#include <fcntl.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

struct command {
    uint32_t kind, bytes;
};
struct section {
    char name[16], segment[16];
    uint64_t address, bytes;
    uint32_t offset, alignment, relocations, relocation_count, flags, reserved[3];
};
struct segment {
    struct command command;
    char name[16];
    uint64_t address, bytes, offset, file_bytes;
    uint32_t most_rights, rights, count, flags;
    struct section sections[];
};
struct lists {
    struct command command;
    struct {
        uint32_t offset, bytes;
    } moves, bindings, weak_bindings, lazy_bindings;
};

enum { HEADER_BYTES = 32, SEGMENT = 0x19, LISTS = 0x22, MAIN = 0x28, INITIALISERS = 9, THREAD_DATA = 0x11, THREAD_ZEROS = 0x12 };
static const uint64_t base = UINT64_C(1) << 32; /* where programs expect to be */
static const size_t most_bytes = 1 << 30;

static char *image;
static const struct segment *segments[16];

static uint64_t read_number(const uint8_t **at) {
    uint64_t number = 0;
    for (int shift = 0, more = 1; more; shift += 7) {
        number |= (uint64_t)(**at & 127) << shift;
        more = *(*at)++ >> 7;
    }
    return number;
}

static uint64_t *word_at(uint64_t address) { return (uint64_t *)(void *)(image + (address - base)); }

static void move_pointers(const uint8_t *at, const uint8_t *end) {
    for (uint64_t address = 0; at < end && *at != 0;) {
        const unsigned code = *at >> 4, small = *at & 15;
        at++;
        if (code == 2) address = segments[small]->address + read_number(&at);
        if (code == 3 || code == 4) address += code == 3 ? read_number(&at) : 8 * small;
        if (code < 5) continue;
        uint64_t times = code == 5 ? small : code == 7 ? 1 : read_number(&at);
        for (const uint64_t gap = code >= 7 ? read_number(&at) : 0; times > 0; times--, address += 8 + gap)
            *word_at(address) += (uintptr_t)image - base;
    }
}

static void missing(void) {
    fputs("loader: a function was called that nothing stands for; ST_LOADER_LISTS=1 names all such\n", stderr);
    abort();
}

static void bind_symbols(const uint8_t *at, const uint8_t *end) {
    for (uint64_t address = 0, target = 0, addend = 0; at < end;) {
        const unsigned code = *at >> 4, small = *at & 15;
        at++;
        if (code == 2) read_number(&at); /* the library: there is one */
        if (code == 4) {
            target = (uintptr_t)system_symbol((const char *)at);
            if (target == 0 && getenv("ST_LOADER_LISTS") != NULL) fprintf(stderr, "loader: no %s\n", at);
            if (target == 0) target = (uintptr_t)missing;
            at += strlen((const char *)at) + 1;
        }
        if (code == 6) addend = read_number(&at);
        if (code == 7) address = segments[small]->address + read_number(&at);
        if (code == 8) address += read_number(&at);
        if (code < 9) continue;
        uint64_t times = code == 12 ? read_number(&at) : 1;
        for (const uint64_t gap = code == 9 ? 0 : code == 11 ? 8 * small : read_number(&at); times > 0; times--, address += 8 + gap)
            *word_at(address) = target + addend;
    }
}

/* Tells the system of threads' variables; or runs what comes before main. */
static void visit_sections(int count, unsigned kind) {
    uint64_t first = UINT64_MAX, end = 0;
    for (int i = 0; i < count; i++)
        for (const struct section *at = segments[i]->sections; at < segments[i]->sections + segments[i]->count; at++) {
            const unsigned type = at->flags & 255;
            for (uint64_t done = 0; kind == INITIALISERS && type == kind && done < at->bytes; done += 8)
                ((void (*)(void))(uintptr_t)*word_at(at->address + done))();
            if (kind != THREAD_DATA || (type != THREAD_DATA && type != THREAD_ZEROS)) continue;
            if (at->address < first) first = at->address;
            end = at->address + at->bytes;
        }
    if (end > 0) system_set_thread_variables((const char *)word_at(first), end - first);
}

int main(int argc, char **argv) {
    const int descriptor = argc < 2 ? -1 : open(argv[1], O_RDONLY);
    const uint8_t *file = mmap(NULL, most_bytes, PROT_READ, MAP_PRIVATE, descriptor, 0);
    /* NOLINTNEXTLINE(clang-analyzer-security.MmapWriteExec): one mapping holds the code and the data */
    image = mmap(NULL, most_bytes, PROT_READ | PROT_WRITE | PROT_EXEC, MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
    if (file == MAP_FAILED || image == MAP_FAILED) return fputs("usage: loader PROGRAM [ARGUMENT...]\n", stderr), 2;
    const struct lists *lists = NULL;
    const uint8_t *at = file + HEADER_BYTES;
    uint64_t entry = 0;
    int count = 0;
    for (uint32_t left = ((const uint32_t *)(const void *)file)[4]; left > 0; left--) {
        const struct segment *command = (const void *)at;
        const uint32_t kind = command->command.kind & 0x7fffffff;
        if (kind == SEGMENT) segments[count++] = command;
        if (kind == SEGMENT && command->file_bytes > 0) memcpy(word_at(command->address), file + command->offset, command->file_bytes);
        if (kind == LISTS) lists = (const void *)at;
        if (kind == MAIN) memcpy(&entry, at + sizeof(struct command), sizeof entry);
        at += command->command.bytes;
    }
    if (lists == NULL || entry == 0) return fputs("loader: no program, or one with chained fixups\n", stderr), 2;
    move_pointers(file + lists->moves.offset, file + lists->moves.offset + lists->moves.bytes);
    bind_symbols(file + lists->bindings.offset, file + lists->bindings.offset + lists->bindings.bytes);
    bind_symbols(file + lists->lazy_bindings.offset, file + lists->lazy_bindings.offset + lists->lazy_bindings.bytes);
    __builtin___clear_cache(image, image + segments[1]->bytes);
    visit_sections(count, THREAD_DATA);
    visit_sections(count, INITIALISERS);
    return ((int (*)(int, char **))(uintptr_t)(image + entry))(argc - 1, argv + 1);
}
