/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * accel_kernel_text.c - assembles a kernel's WGSL from the files of kernels/tensor, and generates what depends on the variant:
 *
 *     WG, KIND, IS_FLAT...        constants
 *     read3(at), write3(at, x)    slot 3's element as Bits, in its own dtype; a half as an f32
 *     load3(at), store3(at, x)    the same as the compute type T
 *     load_four0(at)              four floats of a wide slot with one load; `at` is a multiple of 4
 *     evaluate(places)            the expression of a map or a reduction
 *
 * An empty slot reads as 0 and ignores writes, so that the files need no conditional compilation. Two halves share a word, so a write
 * of one is an atomic update, which leaves the other to any thread.
 */
#include "primitives/gpu/accel_kernel_text.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "base/fail.h"
#include "gpu/text/wgsl_origin.h"
#include "primitives/map_table.h"

extern const char st_primitives_parameters[], st_primitives_bits[], st_primitives_reals[], st_primitives_integers[],
    st_primitives_expression[], st_primitives_map[], st_primitives_dropout[], st_primitives_update[], st_primitives_combine[],
    st_primitives_reduce[], st_primitives_product[], st_primitives_rows[], st_primitives_indices[], st_primitives_gather[],
    st_primitives_scatter[], st_primitives_partials[], st_primitives_partial_norms[], st_primitives_map_pairs[];
extern const char st_primitives_blocks[], st_primitives_random[], st_primitives_attention_scores[], st_primitives_attention_tiles[],
    st_primitives_attention_pieces[], st_primitives_depthwise[], st_primitives_cache_tokens[], st_primitives_gated_row[];
extern const char st_primitives_scatter_sorted[], st_primitives_scan[], st_primitives_few_rows[], st_primitives_complex_parts[];

/* The maximum number of WGSL files that are specific to one kernel. */
enum { MOST_FILES = 4 };

/* The sizes in bytes of the elements that are not one 32-bit word: f16 and bf16, and 64-bit integers. */
enum { HALF_BYTES = 2, LONG_BYTES = 8 };

/* The kernel's parameters keep one word per slot in two vectors, `low` and `high`, of this many words. */
enum { SLOTS_PER_VECTOR = 4 };

static const struct {
    const char *name;
    const char *files[MOST_FILES];
    uint32_t wide; /* a bit mask of the slots that are bound as vectors of four. They are inputs of floats. */
} kernels[] = {
    [ST_ACCEL_KERNEL_MAP] = {"map", .files = {st_primitives_expression, st_primitives_map}},
    [ST_ACCEL_KERNEL_DROPOUT] = {"dropout", .files = {st_primitives_dropout, st_primitives_map, st_primitives_random}},
    [ST_ACCEL_KERNEL_UPDATE] = {"update", .files = {st_primitives_update}},
    [ST_ACCEL_KERNEL_REDUCE] = {"reduce", .files = {st_primitives_expression, st_primitives_combine, st_primitives_reduce}},
    [ST_ACCEL_KERNEL_PRODUCT] = {"product", .files = {st_primitives_blocks, st_primitives_product}},
    [ST_ACCEL_KERNEL_ROWS] = {"rows", .files = {st_primitives_rows}},
    [ST_ACCEL_KERNEL_ATTENTION_TILES] = {"attention", .files = {st_primitives_random, st_primitives_blocks, st_primitives_attention_scores,
                                                                st_primitives_attention_tiles}},
    [ST_ACCEL_KERNEL_ATTENTION_PIECES] = {"decoding attention", .files = {st_primitives_attention_scores, st_primitives_attention_pieces}},
    [ST_ACCEL_KERNEL_DEPTHWISE] = {"depthwise", .files = {st_primitives_depthwise}},
    [ST_ACCEL_KERNEL_CACHE_TOKENS] = {"KV cache", .files = {st_primitives_cache_tokens}},
    [ST_ACCEL_KERNEL_GATED_ROW] = {"gated product", .files = {st_primitives_gated_row}, .wide = 1 << 0 | 1 << 1 | 1 << 2},
    [ST_ACCEL_KERNEL_GATHER] = {"gather", .files = {st_primitives_indices, st_primitives_gather}},
    [ST_ACCEL_KERNEL_SCATTER] = {"scatter", .files = {st_primitives_indices, st_primitives_combine, st_primitives_scatter}},
    [ST_ACCEL_KERNEL_SCATTER_SORTED] = {"sorted scatter",
                                        .files = {st_primitives_indices, st_primitives_combine, st_primitives_scatter_sorted}},
    [ST_ACCEL_KERNEL_SCAN] = {"scan", .files = {st_primitives_expression, st_primitives_scan}},
    [ST_ACCEL_KERNEL_FEW_ROWS] = {"few-row product", .files = {st_primitives_few_rows}, .wide = 1 << 0 | 1 << 1},
};

const char *st_accel_kernel_name(const st_accel_variant *variant) { return kernels[variant->kernel].name; }

static int has_halves(const st_accel_variant *variant, int slot) { return st_accel_size(variant->slots[slot].dtype) == HALF_BYTES; }

static int is_wide(const st_accel_variant *variant, int slot) {
    return variant->slots[slot].role == ST_ROLE_INPUT && (kernels[variant->kernel].wide >> slot & 1);
}

int st_accel_writes_pairs(const st_accel_variant *variant) {
    return kernels[variant->kernel].files[1] == st_primitives_map && has_halves(variant, ST_SLOT_OUT);
}

void st_accel_text_append(st_accel_text *text, const char *format, ...) {
    const size_t room = text->length < text->capacity ? text->capacity - text->length : 0;
    va_list arguments;
    va_start(arguments, format);
    text->length += (size_t)vsnprintf(room > 0 ? text->bytes + text->length : NULL, room, format, arguments);
    va_end(arguments);
}

static int is_float(st_dtype dtype) { return st_category_of(dtype) == ST_CATEGORY_FLOAT; }

/* Appends statements that convert the variable `x` with the functions of bits.wgsl. */
static void append_conversion(st_accel_text *text, st_dtype from, st_dtype to) {
    if (from == to) return;
    if (is_float(from) && (to == ST_BOOL || to == ST_I32)) {
        st_accel_text_append(text, " x = real_to_%s(x);", st_tensor_dtype_name(to));
        return;
    }

    /* Convert between floats and 64-bit integers first, and then narrow to the target. */
    if (is_float(from) && !is_float(to)) st_accel_text_append(text, " x = real_to_i64(x);");
    if (!is_float(from) && is_float(to)) st_accel_text_append(text, " x = %s_to_real(x);", from == ST_U64 ? "u64" : "i64");
    if (to != ST_F32 && st_accel_size(to) != LONG_BYTES) st_accel_text_append(text, " x = to_%s(x);", st_tensor_dtype_name(to));
}

static void append_wide_reader(st_accel_text *text, const st_accel_variant *variant, int slot) {
    const char *name = st_tensor_dtype_name(variant->slots[slot].dtype);
    st_accel_text_append(text, "fn load_four%d(at: u32) -> vec4<f32> { let v = array%d[at / 4u]; return ", slot, slot);
    if (has_halves(variant, slot))
        st_accel_text_append(text,
                             "vec4<f32>(of_bits(decode_%s(v.x)), of_bits(decode_%s(v.x >> 16u)), of_bits(decode_%s(v.y)), "
                             "of_bits(decode_%s(v.y >> 16u))); }\n",
                             name, name, name, name);
    else
        st_accel_text_append(text, "v; }\n");
}

/* Appends readN and loadN for a slot, and load_fourN if it is wide. */
static void append_reader(st_accel_text *text, const st_accel_variant *variant, int slot) {
    const int role = variant->slots[slot].role;
    const int array = role == ST_ROLE_ALIAS ? ST_SLOT_OUT : slot;
    const st_dtype dtype = variant->slots[slot].dtype;
    const st_dtype through = variant->slots[slot].through;

    st_accel_text_append(text, "fn read%d(at: u32) -> Bits { return ", slot);
    if (role == ST_ROLE_NONE)
        st_accel_text_append(text, "Bits(0u, 0u)");
    else if (role == ST_ROLE_NUMBER)
        st_accel_text_append(text, "Bits(parameters.first.%s[%d], parameters.upper.%s[%d])", slot < SLOTS_PER_VECTOR ? "low" : "high",
                             slot % SLOTS_PER_VECTOR, slot < SLOTS_PER_VECTOR ? "low" : "high", slot % SLOTS_PER_VECTOR);
    else if (role == ST_ROLE_RAMP)
        st_accel_text_append(text, "widen(at)");
    else if (is_wide(variant, slot))
        st_accel_text_append(text, "pack(load_four%d(at)[at %% 4u])", slot);
    else if (has_halves(variant, slot))
        st_accel_text_append(text, "Bits(decode_%s(%sarray%d[at / 2u]) >> (at %% 2u * 16u)), 0u)", st_tensor_dtype_name(dtype),
                             role == ST_ROLE_INPUT ? "(" : "atomicLoad(&", array);
    else if (st_accel_size(dtype) == LONG_BYTES)
        st_accel_text_append(text, "array%d[at]", array);
    else
        st_accel_text_append(text, dtype == ST_I8 || dtype == ST_I16 || dtype == ST_I32 ? "widen(array%d[at])" : "Bits(array%d[at], 0u)",
                             array);

    st_accel_text_append(text, "; }\nfn load%d(at: u32) -> T { var x = read%d(at);", slot, slot);
    if (role != ST_ROLE_NONE && role != ST_ROLE_NUMBER) {
        if (through != 0) append_conversion(text, dtype, through);
        append_conversion(text, through != 0 ? through : dtype, variant->type);
    }
    st_accel_text_append(text, " return unpack(x); }\n");
    if (is_wide(variant, slot)) append_wide_reader(text, variant, slot);
}

/* Clearing and then setting bits needs no read, and is also right if several threads write the same number to one element. */
static void append_half_writer(st_accel_text *text, int slot, st_dtype dtype) {
    st_accel_text_append(text, "fn encode%d(x: Bits) -> u32 { return encode_%s(x.x); }\n", slot, st_tensor_dtype_name(dtype));
    st_accel_text_append(text,
                         "fn write_half%d(at: u32, code: u32) { let shift = at %% 2u * 16u; "
                         "atomicAnd(&array%d[at / 2u], ~((code ^ 0xffffu) << shift)); atomicOr(&array%d[at / 2u], code << shift); }\n",
                         slot, slot, slot);
}

/* Appends writeN, convertN and storeN for a slot. Writes to a slot that is not an output do nothing. */
static void append_writer(st_accel_text *text, const st_accel_variant *variant, int slot) {
    const int is_output = variant->slots[slot].role == ST_ROLE_OUTPUT;
    const st_dtype dtype = variant->slots[slot].dtype;
    if (is_output && has_halves(variant, slot)) append_half_writer(text, slot, dtype);

    st_accel_text_append(text, "fn write%d(at: u32, x: Bits) {", slot);
    if (is_output && has_halves(variant, slot))
        st_accel_text_append(text, " write_half%d(at, encode%d(x));", slot, slot);
    else if (is_output)
        st_accel_text_append(text, " array%d[at] = x%s;", slot, st_accel_size(dtype) == LONG_BYTES ? "" : ".x");

    st_accel_text_append(text, " }\nfn convert%d(value: T) -> Bits { var x = pack(value);", slot);
    if (is_output && variant->type == ST_U8) append_conversion(text, ST_I64, ST_U8);
    if (is_output) append_conversion(text, variant->type, dtype);
    st_accel_text_append(text, " return x; }\nfn store%d(at: u32, value: T) { write%d(at, convert%d(value)); }\n", slot, slot, slot);
}

/* The type of the entries of a slot's binding. */
static const char *entry_type(const st_accel_variant *variant, int slot) {
    if (is_wide(variant, slot)) return has_halves(variant, slot) ? "vec2u" : "vec4<f32>";
    if (has_halves(variant, slot) && variant->slots[slot].role == ST_ROLE_OUTPUT) return "atomic<u32>";
    return st_accel_size(variant->slots[slot].dtype) == LONG_BYTES ? "Bits" : "u32";
}

/* Appends the bindings of the arrays, outputs first, and the functions that access each slot. */
static void append_slots(st_accel_text *text, const st_accel_variant *variant) {
    int binding = 2; /* parameters.wgsl has bindings 0 and 1 */
    st_accel_text_append(text, ST_WGSL_GENERATED);
    for (int role = ST_ROLE_OUTPUT; role <= ST_ROLE_INPUT; role++)
        for (int slot = 0; slot < ST_SLOTS; slot++)
            if (variant->slots[slot].role == role)
                st_accel_text_append(text, "@group(0) @binding(%d) var<storage, %s> array%d: array<%s>;\n", binding++,
                                     role == ST_ROLE_OUTPUT ? "read_write" : "read", slot, entry_type(variant, slot));

    for (int slot = 0; slot < ST_SLOTS; slot++) append_reader(text, variant, slot);
    for (int slot = ST_SLOT_THIRD; slot < ST_SLOTS; slot++) append_writer(text, variant, slot);
}

st_status st_accel_kernel_text(const st_accel_variant *variant, st_accel_text *text) {
    const char *const *files = kernels[variant->kernel].files;
    st_accel_text_append(text, "const WG = %uu;\nconst KIND = %uu;\nconst SUMS = %uu;\nconst DEPTH = %uu;\n", variant->threads,
                         variant->kind, variant->sums, variant->depth);
    st_accel_text_append(text, "const IS_FLAT = %s;\n", variant->is_flat ? "true" : "false");

    st_accel_text_append(text, "%s%s%s", st_primitives_parameters, st_primitives_bits,
                         variant->type == ST_F32 ? st_primitives_reals : st_primitives_integers);
    if (variant->formula != NULL && strstr(variant->formula, "complex_") != NULL)
        st_accel_text_append(text, "%s", st_primitives_complex_parts);
    append_slots(text, variant);

    /* The kernel's own files. A map that writes halves uses the variant of map.wgsl that writes pairs. */
    for (int i = 0; i < MOST_FILES && files[i] != NULL; i++)
        st_accel_text_append(text, "%s", i == 1 && st_accel_writes_pairs(variant) ? st_primitives_map_pairs : files[i]);
    if (variant->kernel == ST_ACCEL_KERNEL_REDUCE)
        st_accel_text_append(text, "%s", variant->kind == ST_ACCEL_NORM ? st_primitives_partial_norms : st_primitives_partials);

    st_accel_text_append(text, ST_WGSL_GENERATED);
    const st_status status = files[0] == st_primitives_expression ? st_accel_expression_text(variant, text) : ST_OK;
    if (status != ST_OK || text->length < text->capacity) return status;
    return st_fail(ST_E_UNSUPPORTED, "the text of a %s kernel is too long", st_accel_kernel_name(variant));
}
