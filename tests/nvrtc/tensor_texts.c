/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* tensor_texts.c - writes typical variants of the tensor kernels into a folder, as NAME.wgsl and as NAME.cu. */
#include <stdio.h>

#include "gpu/text/translate.h"
#include "primitives/gpu/accel_kernel_text.h"

static const char *folder;

static int write_file(const char *name, const char *ending, const char *text) {
    char path[4096];
    snprintf(path, sizeof path, "%s/%s.%s", folder, name, ending);
    FILE *file = fopen(path, "w");
    return file != NULL && (fputs(text, file) >= 0) + (fclose(file) == 0) == 2;
}

/* `slots` has a letter per slot: an f32 (f), bf16 (b) or i64 (i) input, upper case for an output, a number (n), a ramp (r), or a dot. */
static int save(const char *name, st_accel_variant variant, const char *slots) {
    static char wgsl[1 << 16], translated[1 << 17];
    st_accel_text text = {wgsl, sizeof wgsl, 0};
    size_t length;
    if (variant.type == 0) variant.type = ST_F32;
    for (int i = 0; i < ST_SLOTS; i++) {
        const char letter = slots[i];
        if (letter == '.') continue;
        variant.slots[i].role = letter == 'n'   ? ST_ROLE_NUMBER
                                : letter == 'r' ? ST_ROLE_RAMP
                                : letter < 'a'  ? ST_ROLE_OUTPUT
                                                : ST_ROLE_INPUT;
        variant.slots[i].dtype = letter == 'f' || letter == 'F' ? ST_F32 : letter == 'b' || letter == 'B' ? ST_BF16 : ST_I64;
    }
    if (st_accel_kernel_text(&variant, &text) == ST_OK && st_gpu_translate(wgsl, translated, sizeof translated, &length) == ST_OK)
        return write_file(name, "wgsl", wgsl) && write_file(name, "cu", translated);
    fprintf(stderr, "%s: %s\n", name, st_last_message());
    return 0;
}

#define VARIANT(KERNEL, THREADS, ...) ((st_accel_variant){.kernel = ST_ACCEL_KERNEL_##KERNEL, .threads = THREADS, __VA_ARGS__})

int main(int count, char **words) {
    static const char all_reals[] = "POW(SIN(a), b) + FMOD(COS(a), b) + TANH(a) + ATAN2(a, b) + ERF(a) + LOG1P(a) + LOG2(a) + LOG10(b) + "
                                    "HYPOT(a, b) + EXPM1(b) + TRUNC_DIVIDE(a, b) + LOG(a)";
    static const char *const row_slots[] = {"fr....F", "fn....F", "ff....F", "ff....F", "fi...FF", "fiff..F", "fff.FFF", "fffff.F"};
    char name[64];
    if (count != 2) {
        fprintf(stderr, "usage: tensor_texts FOLDER\n");
        return 2;
    }
    folder = words[1];
    int is_ok = save("map-reals", VARIANT(MAP, 256, .formula = all_reals), "fi....F");
    is_ok &= save("map-gelu_gradient", VARIANT(MAP, 256, .op = ST_MAP_GELU, .derivative = 0), "f....fF");
    is_ok &=
        save("map-integers", VARIANT(MAP, 256, .formula = "FLOOR_DIVIDE(a, b) + POW(a, b) * SHIFT_RIGHT(a, b)", .type = ST_I64), "fn....I");
    is_ok &= save("map-halves", VARIANT(MAP, 256, .formula = "a * b"), "bb....B");
    is_ok &= save("dropout", VARIANT(DROPOUT, 256, .kind = 0), "fr....F");
    is_ok &= save("update-adam", VARIANT(UPDATE, 256, .kind = ST_ACCEL_ADAM), "f...FFF");
    is_ok &= save("reduce-dot", VARIANT(REDUCE, 64, .kind = ST_REDUCE_SUM, .formula = "a * b"), "ff...fF");
    is_ok &= save("reduce-argmax", VARIANT(REDUCE, 64, .kind = ST_REDUCE_ARGMAX, .formula = "a"), "f...rFI");
    is_ok &= save("cache_tokens", VARIANT(CACHE_TOKENS, 64, .kind = 1), "ffffiFF");
    is_ok &= save("gated_row", VARIANT(GATED_ROW, 64, .kind = 0), "fff...F");
    is_ok &= save("gated_row-halves", VARIANT(GATED_ROW, 64, .kind = 0), "fbb...F");
    is_ok &= save("gather", VARIANT(GATHER, 256, .kind = 0), "fi....F");
    is_ok &= save("scatter", VARIANT(SCATTER, 64, .kind = ST_REDUCE_SUM), "fi....F");
    is_ok &= save("scatter_sorted", VARIANT(SCATTER_SORTED, 64, .kind = ST_REDUCE_SUM), "fii..FF");
    is_ok &= save("scan-sum", VARIANT(SCAN, 256, .op = ST_MAP_ADD, .derivative = ST_FORWARD), "f.f...F");
    is_ok &= save("scan-integers", VARIANT(SCAN, 256, .op = ST_MAP_MUL, .derivative = ST_FORWARD, .type = ST_I64), "i.i...I");
    is_ok &= save("scan-logsumexp", VARIANT(SCAN, 256, .op = ST_MAP_LOGADDEXP, .derivative = ST_FORWARD), "f.f...F");
    is_ok &= save("scan-linear", VARIANT(SCAN, 256, .op = ST_MAP_ADD_SCALED, .derivative = ST_FORWARD, .kind = 1), "fff..FF");
    is_ok &= save("few_rows-1", VARIANT(FEW_ROWS, 64, .sums = 1), "fb...fF");
    is_ok &= save("few_rows-8", VARIANT(FEW_ROWS, 64, .sums = 8), "fb...fF");
    for (int kind = 0; kind <= ST_ROWS_NORM_BACK; kind++) {
        snprintf(name, sizeof name, "rows-%d", kind);
        is_ok &= save(
            name, VARIANT(ROWS, kind % 2 || kind == ST_ROWS_NORM ? 256 : 32, .kind = (uint8_t)kind, .sums = kind == ST_ROWS_NORM ? 16 : 8),
            row_slots[kind]);
    }
    is_ok &= save("rows-partials", VARIANT(ROWS, 256, .kind = 8, .sums = 8), "f.....F");
    is_ok &= save("rows-pieces", VARIANT(ROWS, 256, .kind = 16, .sums = 8), "f.f...F");
    is_ok &= save("depthwise", VARIANT(DEPTHWISE, 256, .kind = 0), "fff...F");
    is_ok &= save("depthwise-transposed", VARIANT(DEPTHWISE, 256, .kind = 1), "ff....F");
    /* Each pass of attention for 64 features, and for 128 with a bool mask and dropout. */
    static const char *const attention_slots[] = {"fff.nFF", "fff.ffF", "fff.ffF", "ff..ffF", "fffiiFF", "fffiffF", "fffiffF", "ff.iffF"};
    for (int i = 0; i < 8; i++) {
        snprintf(name, sizeof name, "attention-%d%s", i % 4, i < 4 ? "" : "-widest");
        is_ok &= save(name, VARIANT(ATTENTION_TILES, 64, .kind = (uint8_t)(i < 4 ? i : i + 8), .sums = i < 4 ? 2 : 4), attention_slots[i]);
    }
    is_ok &= save("attention-pieces", VARIANT(ATTENTION_PIECES, 128, .sums = 1), "ffffiFF");
    is_ok &= save("attention-merge", VARIANT(ATTENTION_PIECES, 128, .sums = 0), ".....FF");
    /* The tiles that products choose, with one axis of terms and with several. */
    static const st_accel_tile tiles[] = {{256, 8, 8}, {64, 8, 8}, {64, 4, 16}};
    for (int i = 0; i < 6; i++) {
        const st_accel_tile tile = tiles[i / 2];
        snprintf(name, sizeof name, "product-%d-%d-%d%s", tile.threads, tile.sums, tile.depth, i % 2 ? "-nested" : "");
        is_ok &=
            save(name, VARIANT(PRODUCT, (uint16_t)tile.threads, .kind = i & 1, .sums = (uint8_t)tile.sums, .depth = (uint8_t)tile.depth),
                 "ff...fF");
    }
    return !is_ok;
}
