/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* changing_input.c - plays another stream that overwrites a kernel's input, its first argument, while the kernel runs. */
#include <string.h>

#include "block.h"
#include "stand_in.h"

static bool changes;

void simt_change_input(int is_on) { changes = is_on != 0; }

bool simt_input_changes(void) { return changes; }

/* The input becomes random bits, equal elements, or a few values, or stays as it is. */
void simt_at_barrier(void **arguments) {
    static const uint32_t masks[] = {UINT32_MAX, 0, 0x80000001};
    if (!changes) return;
    const unsigned kind = simt_random_below(6);
    uint32_t *words;
    memcpy((void *)&words, arguments[0], sizeof words);
    const size_t count = kind < 3 ? simt_memory_reach((uint64_t)(uintptr_t)words) / sizeof *words : 0;
    const uint32_t common = simt_random_below(1U << 31) * 2;
    uint32_t bits = common + 1;
    for (size_t i = 0; i < count; i++) {
        bits = bits * 1664525 + 1013904223;
        words[i] = common ^ (bits & masks[kind]);
    }
}
