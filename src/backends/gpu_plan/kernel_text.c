/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* kernel_text.c - a variant's text: constants, then the files that its kernel is made of. */
#include <ctype.h>
#include <stdio.h>
#include <string.h>

#include "base/fail.h"
#include "base/hash64.h"
#include "gpu_plan/kernel.h"

static void put(st_gpu_text *writer, const char *bytes, size_t count) {
    if (writer->length + count < writer->capacity) memcpy(writer->bytes + writer->length, bytes, count);
    writer->length += count;
}

void st_gpu_put(st_gpu_text *text, const char *string) { put(text, string, strlen(string)); }

void st_gpu_put_constant(st_gpu_text *text, const char *name, uint32_t value) {
    char line[64];
    put(text, line, (size_t)snprintf(line, sizeof line, "const %s = %uu;\n", name, value));
}

void st_gpu_put_flag(st_gpu_text *text, const char *name, bool value) {
    char line[64];
    put(text, line, (size_t)snprintf(line, sizeof line, "const %s = %s;\n", name, value ? "true" : "false"));
}

static void put_number(st_gpu_text *writer, uint32_t number) {
    char digits[16];
    put(writer, digits, (size_t)snprintf(digits, sizeof digits, "%u", number));
}

/* A line with its every $ replaced by a number, and its every $$ by that of its partner. */
static void put_numbered(st_gpu_text *writer, const char *line, size_t length, uint32_t number, uint32_t partner) {
    for (size_t i = 0; i < length; i++)
        if (line[i] != '$') {
            put(writer, line + i, 1);
        } else if (i + 1 < length && line[i + 1] == '$') {
            put_number(writer, partner);
            i++;
        } else {
            put_number(writer, number);
        }
}

/* A line once for each comparator of Batcher's merge exchange network (Knuth, TAOCP 3, 5.2.2 M), with its two inputs as $ and $$. */
static void put_network(st_gpu_text *writer, const char *line, size_t length, uint32_t inputs) {
    const size_t start = writer->length;
    uint32_t top = 1;
    while (2 * top < inputs) top *= 2;
    for (uint32_t p = top; p > 0; p /= 2)
        for (uint32_t q = 2 * top; q > p; q /= 2) {
            const uint32_t distance = q == 2 * top ? p : q - p, bit = q == 2 * top ? 0 : p;
            for (uint32_t i = 0; i + distance < inputs; i++) {
                if ((i & p) != bit) continue;
                if (writer->length > start) put(writer, "\t", 1);
                put_numbered(writer, line, length, i, i + distance);
            }
        }
}

/* "@apart D " or "": the D, a digit, else 0. */
static uint32_t distance_of(const char *line) {
    static const char apart[] = "@apart ";
    return strncmp(line, apart, sizeof apart - 1) == 0 ? (uint32_t)(line[sizeof apart - 1] - '0') : 0;
}

/*
 * A text line by line; a line behind "@each " is written once for each element that a thread reads in a step of a sweep, behind
 * "@compact " in a step of a compaction, behind "@queue " for each entry of a lane's queue, behind "@each 4 " a digit's times, behind
 * "@apart 2 " for each two elements, $ and $$, whose numbers differ by 2 in one bit, and behind "@network " for each comparator that
 * sorts them. WGSL has no way to ask for loads side by side, or for arrays in registers, but to write them so.
 * Repetitions begin with a tab, so that wgsl_origin.h can count the file's lines.
 */
static void put_text(st_gpu_text *writer, const char *text) {
    const st_gpu_variant *variant = writer->variant;
    static const char each[] = "@each ", compact[] = "@compact ", queue[] = "@queue ", network[] = "@network ";
    while (*text != '\0') {
        const char *end = strchr(text, '\n');
        const size_t length = end == NULL ? strlen(text) : (size_t)(end - text) + 1, indent = strspn(text, " ");
        const char *line = text + indent;
        const uint32_t apart = distance_of(line);
        const size_t start = writer->length;
        uint32_t times = 1;
        if (apart > 0) {
            times = variant->unroll;
            line += sizeof "@apart 2 " - 1;
        } else if (strncmp(line, each, sizeof each - 1) == 0 && isdigit((unsigned char)line[sizeof each - 1])) {
            times = (uint32_t)(line[sizeof each - 1] - '0');
            line += sizeof "@each 4 " - 1;
        } else if (strncmp(line, each, sizeof each - 1) == 0) {
            times = variant->unroll;
            line += sizeof each - 1;
        } else if (strncmp(line, compact, sizeof compact - 1) == 0) {
            times = variant->compact;
            line += sizeof compact - 1;
        } else if (strncmp(line, queue, sizeof queue - 1) == 0) {
            times = variant->queue;
            line += sizeof queue - 1;
        } else if (strncmp(line, network, sizeof network - 1) == 0) {
            times = 0;
            line += sizeof network - 1;
            put_network(writer, line, (size_t)(text + length - line), variant->unroll);
        }
        for (uint32_t i = 0; i < times; i++) {
            if (apart > 0 && ((i & apart) != 0 || i + apart >= times)) continue;
            if (writer->length > start) put(writer, "\t", 1);
            put_numbered(writer, line, (size_t)(text + length - line), i, i + apart);
        }
        if (writer->length == start) put(writer, "\n", 1);
        text += length;
    }
}

/* The name ends at a space, too. */
const char *st_gpu_file_text(const char *name) {
    const size_t length = strcspn(name, " ");
    const struct st_gpu_file *file = st_gpu_files;
    while (file->name != nullptr && (strncmp(file->name, name, length) != 0 || file->name[length] != '\0')) file++;
    return file->text;
}

void st_gpu_put_files(st_gpu_text *text, const char *names) {
    for (size_t length; (length = strcspn(names, " ")) > 0; names += length + (names[length] == ' ')) {
        const char *file = st_gpu_file_text(names);
        if (file != nullptr)
            put_text(text, file);
        else
            text->status = st_fail(ST_E_UNSUPPORTED, "kernel %s: kernels/ has no file %.*s", text->name, (int)length, names);
    }
}

void st_gpu_put_selection(st_gpu_text *text) {
    const st_gpu_variant *variant = text->variant;
    const bool merges = variant->source == ST_GPU_SOURCE_ENTRIES;
    text->suffix = merges ? "_merge" : variant->sink == ST_GPU_SINK_ENTRIES ? "_pieces" : "";
    st_gpu_put_constant(text, "WG", variant->workgroup);
    st_gpu_put_constant(text, "UNROLL", variant->unroll);
    st_gpu_put_constant(text, "LANES", variant->lanes);
    st_gpu_put_constant(text, "BITS", variant->bits);
    st_gpu_put_constant(text, "CAPACITY", variant->capacity);
    st_gpu_put_constant(text, "STEP", variant->unroll * variant->workgroup);
    st_gpu_put_constant(text, "COMPACT", variant->compact);
    st_gpu_put_constant(text, "QUEUE", variant->queue);
    st_gpu_put_constant(text, "PARTS", variant->parts);
    st_gpu_put_flag(text, "COUNT_READS", variant->count_reads);
    st_gpu_put_flag(text, "WINDOWED", variant->windowed);
    st_gpu_put_files(text, variant->bits == 64 ? "numbers.wgsl keys_two.wgsl parts.wgsl" : "numbers.wgsl keys_one.wgsl parts.wgsl");
    st_gpu_put_files(text, variant->offsets_64 ? "offsets_64.wgsl" : "offsets_32.wgsl");
    st_gpu_put_files(text, merges ? "source_entries.wgsl" : "source_rows.wgsl");
}

void st_gpu_put_selection_with_outputs(st_gpu_text *text) {
    st_gpu_put_selection(text);
    if (text->variant->sink == ST_GPU_SINK_OUTPUTS || text->variant->sink == ST_GPU_SINK_INDEXED) st_gpu_put_files(text, "outputs.wgsl");
}

uint64_t st_gpu_variant_hash(const st_gpu_variant *variant, uint64_t seed) {
    for (const char *letter = variant->kernel->name; *letter != '\0'; letter++) seed = seed * 31 + (unsigned char)*letter;
    return st_hash64_of(&variant->workgroup, sizeof *variant - offsetof(st_gpu_variant, workgroup), seed);
}

void st_gpu_end_text(st_gpu_text *text) {
    if (text->length < text->capacity)
        text->bytes[text->length] = '\0';
    else if (text->status == ST_OK)
        text->status = st_fail(ST_E_CAPACITY, "the kernel's text has %zu bytes, the buffer %zu", text->length, text->capacity);
}

st_gpu_text st_gpu_write(const st_gpu_variant *variant, char *bytes, size_t capacity) {
    enum { WRITTEN = 1 << ST_GPU_VALUES | 1 << ST_GPU_INDICES | 1 << ST_GPU_SCRATCH | 1 << ST_GPU_STATE };
    const st_gpu_kernel *kernel = variant->kernel;
    st_gpu_text text = {bytes, capacity, 0, variant, ST_OK, kernel->name, "", {ST_GPU_BINDINGS, ST_GPU_NUMBERS, WRITTEN}};
    if (kernel->write != nullptr)
        kernel->write(&text);
    else
        st_gpu_put_constant(&text, "WG", variant->workgroup);
    if (kernel->files != nullptr) st_gpu_put_files(&text, kernel->files);
    st_gpu_end_text(&text);
    return text;
}
