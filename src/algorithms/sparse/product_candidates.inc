/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * product_candidates.inc - selects the best of a row's candidates, which come in any order of columns. The includer defines NAME, REAL and
 * the signed integer type KEY of the same width.
 *
 * Rows have few candidates, so mispredicted branches would dominate. Up to MAX_COUNTED are therefore ranked by comparing all pairs. More
 * are first filtered by the k-th largest of GROUPS group maxima, which is a lower bound of the k-th largest candidate.
 */
#define LANES ((int64_t)(VECTOR_BYTES / sizeof(KEY)))
#define GROUPS 32
#define MAX_COUNTED 48

typedef KEY NAME(keys) __attribute__((vector_size(VECTOR_BYTES), aligned(sizeof(KEY)), may_alias));

/* Keys order like their values. All NaNs have the largest key, and no value has the smallest. */
INLINE KEY NAME(key_of)(REAL value) {
    KEY bits;
    memcpy(&bits, &value, sizeof bits);
    return isnan(value) ? KEY_MAX : bits ^ ((bits >> (8 * sizeof bits - 1)) & KEY_MAX);
}

INLINE REAL NAME(value_of)(KEY key) {
    const KEY bits = key ^ ((key >> (8 * sizeof key - 1)) & KEY_MAX);
    REAL value;
    memcpy(&value, &bits, sizeof value);
    return key == KEY_MAX ? (REAL)NAN : value;
}

/* Writes the sorted position of each candidate. Both arrays are padded to whole vectors. Equal pairs get equal ranks. */
INLINE void NAME(count_ranks)(const KEY *keys, const KEY *columns, int64_t count, KEY *ranks) {
    for (int64_t i = 0; i < count; i += LANES) {
        const NAME(keys) key = *(const NAME(keys) *)(keys + i), column = *(const NAME(keys) *)(columns + i);
        NAME(keys) rank = {0};
        /* A lower column wins a tie, so it competes with a key that is 1 lower. */
        for (int64_t j = 0; j < count; j++) rank -= keys[j] > key + (columns[j] < column);
        *(NAME(keys) *)(ranks + i) = rank;
    }
}

/* Removes candidates that cannot be among the best k <= GROUPS, and returns how many remain. count exceeds GROUPS. */
static int64_t NAME(filter)(KEY *keys, KEY *columns, int64_t count, int64_t k) {
    KEY maxima[GROUPS], bound = KEY_MIN;
    memcpy(maxima, keys, sizeof maxima);
    for (int64_t i = 0; i < GROUPS; i++) keys[count + i] = KEY_MIN;
    for (int64_t i = GROUPS; i < count; i += GROUPS)
        for (int64_t j = 0; j < GROUPS; j++) maxima[j] = keys[i + j] > maxima[j] ? keys[i + j] : maxima[j];
    for (int64_t i = 0; i < GROUPS; i += LANES) {
        const NAME(keys) maximum = *(const NAME(keys) *)(maxima + i);
        NAME(keys) smaller = {0};
        for (int64_t j = 0; j < GROUPS; j++) smaller -= maxima[j] < maximum;
        const NAME(keys) is_bound = smaller <= (KEY)(GROUPS - k), bounds = (maximum & is_bound) | (KEY_MIN & ~is_bound);
        for (int64_t j = 0; j < LANES; j++) bound = bounds[j] > bound ? bounds[j] : bound;
    }
    int64_t kept = 0;
    for (int64_t i = 0; i < count; i++) {
        const KEY key = keys[i];
        keys[kept] = key;
        columns[kept] = columns[i];
        kept += key >= bound;
    }
    return kept;
}

/* Moves the best k of `count` candidates to the front, best first, and returns how many these are. Columns are distinct. */
static int64_t NAME(keep_best)(const st_product_scratch *scratch, int64_t count, int64_t k) {
    KEY *keys = scratch->keys, *columns = scratch->columns;
    if (count > GROUPS && k <= GROUPS) count = NAME(filter)(keys, columns, count, k);
    const int64_t kept = count < k ? count : k;
    if (count <= MAX_COUNTED) {
        KEY ranks[MAX_COUNTED], sorted_keys[MAX_COUNTED], sorted_columns[MAX_COUNTED];
        for (int64_t i = 0; i < LANES; i++) keys[count + i] = columns[count + i] = 0;
        NAME(count_ranks)(keys, columns, count, ranks);
        for (int64_t i = 0; i < count; i++) {
            sorted_keys[ranks[i]] = keys[i];
            sorted_columns[ranks[i]] = columns[i];
        }
        memcpy(keys, sorted_keys, (size_t)kept * sizeof *keys);
        memcpy(columns, sorted_columns, (size_t)kept * sizeof *columns);
        return kept;
    }
    st_wide *entries = scratch->entries;
    for (int64_t i = 0; i < count; i++) entries[i] = (st_wide){(uint64_t)(int64_t)keys[i] ^ INT64_MAX, (uint64_t)columns[i]};
    st_wide_sort_first(entries, (size_t)count, (size_t)kept);
    for (int64_t i = 0; i < kept; i++) {
        keys[i] = (KEY)(int64_t)(entries[i].key ^ INT64_MAX);
        columns[i] = (KEY)entries[i].index;
    }
    return kept;
}

#undef MAX_COUNTED
#undef GROUPS
