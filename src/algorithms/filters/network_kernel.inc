/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * network_kernel.inc - runs the instructions of network.h. It is included for each type of key, with KEY_TYPE as the lane type, and
 * NAMED(name) making the names distinct. With IS_SCALAR, it orders single keys of 8 bytes instead of vectors.
 */

#if defined(IS_SCALAR)
#define ITEM int64_t
INLINE ITEM NAMED(least)(ITEM a, ITEM b) { return b < a ? b : a; }
INLINE ITEM NAMED(greatest)(ITEM a, ITEM b) { return b < a ? a : b; }
#else
#define ITEM vec
INLINE ITEM NAMED(least)(ITEM a, ITEM b) { return v_min(KEY_TYPE, a, b); }
INLINE ITEM NAMED(greatest)(ITEM a, ITEM b) { return v_max(KEY_TYPE, a, b); }
#endif

INLINE ITEM NAMED(load)(const char *from) {
    ITEM item;
    memcpy(&item, from, sizeof item);
    return item;
}

INLINE void NAMED(store)(char *to, ITEM item) { memcpy(to, &item, sizeof item); }

INLINE void NAMED(order)(ITEM *items, size_t i, size_t j) {
    const ITEM a = items[i], b = items[j];
    items[i] = NAMED(least)(a, b);
#if defined(HAS_OWN_OTHER)
    items[j] = v_other(a, b, items[i]);
#else
    items[j] = NAMED(greatest)(a, b);
#endif
}

INLINE void NAMED(sort)(ITEM *items, size_t n) {
    UNROLL_RUN for (size_t i = 0; i < sorting_pairs(n); i++) {
        const uint8_t *pair = sorting_pair(n, i);
        if (pair[1] < n) NAMED(order)(items, pair[0], pair[1]);
    }
}

/* Halves the sequence until its parts have an odd length. */
INLINE void NAMED(sort_bitonic)(ITEM *items, size_t n) {
    const size_t levels = (size_t)__builtin_ctzll(n), odd = n >> levels, parts = (size_t)1 << levels;
    ST_INVARIANT(n > 1 && odd <= 5);
    UNROLL_RUN for (size_t level = 1; level <= levels; level++) {
        /* NOLINTNEXTLINE(clang-analyzer-core.DivideZero): n has `levels` factors of two */
        UNROLL_RUN for (size_t i = 0; i < n; i++) if (i / (n >> level) % 2 == 0) NAMED(order)(items, i, i + (n >> level));
    }
    UNROLL_RUN for (size_t i = 0; i < parts; i++) NAMED(sort)(items + i * odd, odd);
}

/* These take the operands of an instruction, and return the next instruction. The greatest key pads a count of n - 1 to n. */
INLINE const uint32_t *NAMED(run_sort)(size_t n, size_t count, const uint32_t *operands, const char *keys, char *slots) {
    char *to = slots + operands[0], *last_to = count < n ? slots : to + (n - 1) * ST_NETWORK_WIDTH;
    const char *last = count < n ? slots : keys + operands[n];
#pragma GCC unroll 1
    for (size_t at = 0; at < ST_NETWORK_WIDTH; at += sizeof(ITEM)) {
        FORGET(at);
        const char *from = keys + at;
        ITEM items[ST_NETWORK_RUN] RUN_INITIALIZER;
        FORGET(from);
        UNROLL_RUN for (size_t i = 0; i < n; i++) items[i] = NAMED(load)(i + 1 < n ? from + operands[1 + i] : last + at);
        NAMED(sort)(items, n);
        UNROLL_RUN for (size_t i = 0; i + 1 < n; i++) NAMED(store)(to + at + i * ST_NETWORK_WIDTH, items[i]);
        NAMED(store)(last_to + at, items[n - 1]);
    }
    return operands + 1 + count;
}

INLINE const uint32_t *NAMED(run_merge)(size_t n, const uint32_t *operands, char *slots) {
    const size_t first = operands[0], step = operands[1], clamps = operands[2];
    const uint32_t *ceilings = operands + 3 + (clamps & ST_HAS_FLOORS ? 2 * n : n);
#pragma GCC unroll 1
    for (size_t at = 0; at < ST_NETWORK_WIDTH; at += sizeof(ITEM)) {
        FORGET(at);
        char *from = slots + at;
        ITEM items[ST_NETWORK_RUN] RUN_INITIALIZER;
        FORGET(from);
        UNROLL_RUN for (size_t i = 0; i < n; i++) items[i] = NAMED(load)(from + operands[3 + i]);
        if (clamps & ST_HAS_FLOORS) {
            UNROLL_RUN for (size_t i = 0; i < n; i++) items[i] = NAMED(greatest)(items[i], NAMED(load)(from + operands[3 + n + i]));
        }
        if (clamps & ST_HAS_CEILINGS) {
            UNROLL_RUN for (size_t i = 0; i < n; i++) items[i] = NAMED(least)(items[i], NAMED(load)(from + ceilings[i]));
        }
        NAMED(sort_bitonic)(items, n);
        char *to = from + first;
        UNROLL_RUN for (size_t i = 0; i < n; i++) {
            NAMED(store)(to, items[i]);
            if (i + 1 < n) to += step;
            FORGET(to);
        }
    }
    return ceilings + (clamps & ST_HAS_CEILINGS ? n : 0);
}

INLINE const uint32_t *NAMED(run_reduce)(const uint32_t *operands, const char *slots, char *base) {
    const uint32_t *pair = operands + 3, *end = pair + 2 * (size_t)operands[2];
    char *to = base + operands[0];
    ITEM least[ST_NETWORK_WIDTH / sizeof(ITEM)];
    UNROLL for (size_t i = 0; i < ST_NETWORK_WIDTH / sizeof(ITEM); i++) least[i] = NAMED(load)(slots + operands[1] + i * sizeof(ITEM));
#pragma GCC unroll 1
    for (; pair != end; pair += 2) {
        const char *a = slots + pair[0], *b = slots + pair[1];
        UNROLL for (size_t i = 0; i < ST_NETWORK_WIDTH / sizeof(ITEM); i++) {
            least[i] = NAMED(least)(least[i], NAMED(greatest)(NAMED(load)(a + i * sizeof(ITEM)), NAMED(load)(b + i * sizeof(ITEM))));
        }
    }
    UNROLL for (size_t i = 0; i < ST_NETWORK_WIDTH / sizeof(ITEM); i++) NAMED(store)(to + i * sizeof(ITEM), least[i]);
    return end;
}

static void NAMED(run_network)(const uint32_t *code, const char *keys, char *slots, char *results) {
    const size_t size = lane_size(KEY_TYPE);
    const vec greatest = v_splat(size, KEY_TYPE == ST_F64 ? DOUBLE_INFINITY : sign_bit(size) - 1);
    UNROLL for (size_t i = 0; i < SLOT_VECTORS; i++) v_store(slots + i * VECTOR_BYTES, greatest);
    for (;;) {
        const size_t instruction = *code++;
        switch (instruction) {
            case ST_REDUCE: code = NAMED(run_reduce)(code, slots, slots); break;
            case ST_OUTPUT: code = NAMED(run_reduce)(code, slots, results); break;
#if !UNROLLS_RUNS
            case ST_END: return;
            default:
                if (instruction > ST_MERGE)
                    code = NAMED(run_merge)(instruction - ST_MERGE, code, slots);
                else
                    code = NAMED(run_sort)(instruction - ST_SORT, instruction - ST_SORT, code, keys, slots);
#else
            case ST_SORT + 1: code = NAMED(run_sort)(1, 1, code, keys, slots); break;
            case ST_SORT + 2: code = NAMED(run_sort)(2, 2, code, keys, slots); break;
            case ST_SORT + 3: code = NAMED(run_sort)(3, 3, code, keys, slots); break;
            case ST_SORT + 4: code = NAMED(run_sort)(4, 4, code, keys, slots); break;
            case ST_SORT + 5: code = NAMED(run_sort)(5, 5, code, keys, slots); break;
            case ST_SORT + 6: code = NAMED(run_sort)(6, 6, code, keys, slots); break;
            case ST_SORT + 7: code = NAMED(run_sort)(7, 7, code, keys, slots); break;
            case ST_SORT + 8: code = NAMED(run_sort)(8, 8, code, keys, slots); break;
            case ST_SORT + 9: code = NAMED(run_sort)(9, 9, code, keys, slots); break;
            case ST_SORT + 10: /* these are rare, and their code would be a sixth of all */
            case ST_SORT + 11: code = NAMED(run_sort)(11, instruction - ST_SORT, code, keys, slots); break;
            case ST_SORT + 12:
            case ST_SORT + 13: code = NAMED(run_sort)(13, instruction - ST_SORT, code, keys, slots); break;
            case ST_SORT + 14:
            case ST_SORT + 15: code = NAMED(run_sort)(15, instruction - ST_SORT, code, keys, slots); break;
            case ST_SORT + 16: code = NAMED(run_sort)(16, 16, code, keys, slots); break;
            case ST_MERGE + 2: code = NAMED(run_merge)(2, code, slots); break;
            case ST_MERGE + 3: code = NAMED(run_merge)(3, code, slots); break;
            case ST_MERGE + 4: code = NAMED(run_merge)(4, code, slots); break;
            case ST_MERGE + 5: code = NAMED(run_merge)(5, code, slots); break;
            case ST_MERGE + 6: code = NAMED(run_merge)(6, code, slots); break;
            case ST_MERGE + 8: code = NAMED(run_merge)(8, code, slots); break;
            case ST_MERGE + 10: code = NAMED(run_merge)(10, code, slots); break;
            case ST_MERGE + 12: code = NAMED(run_merge)(12, code, slots); break;
            case ST_MERGE + 16: code = NAMED(run_merge)(16, code, slots); break;
            default: return; /* ST_END */
#endif
        }
    }
}

#undef ITEM
#undef IS_SCALAR
#undef KEY_TYPE
#undef NAMED
