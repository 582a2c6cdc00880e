/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* inverse_index.c - builds the inverse of an index list, and computes weighted sums of rows. */
#include "autograd/inverse_index.h"

/* ---- inverting an index list ------------------------------------------------------------------------------------------ */

typedef struct use {
    int64_t row, place;
} use;

enum { DIGIT_BITS = 10, DIGITS = 1 << DIGIT_BITS };

/* One pass of a radix sort by row number: a stable counting sort by the DIGIT_BITS bits that start at bit `shift`. */
static void sort_by_digit(size_t count, const use *from, int shift, use *to) {
    size_t starts[DIGITS] = {0}, sum = 0;
    for (size_t i = 0; i < count; i++) starts[from[i].row >> shift & (DIGITS - 1)]++;
    for (size_t digit = 0; digit < DIGITS; digit++) {
        const size_t here = starts[digit];
        starts[digit] = sum;
        sum += here;
    }
    for (size_t i = 0; i < count; i++) to[starts[from[i].row >> shift & (DIGITS - 1)]++] = from[i];
}

int st_inverse_index_find(st_tape *tape, const char *name, size_t count, const int64_t *indices, size_t limit, st_inverse_index *users) {
    *users = (st_inverse_index){0};
    use *uses = st_tape_alloc(tape, name, 2 * (count + 1) * sizeof *uses);
    if (uses == NULL) return 0;
    int64_t *numbers = users->memory = st_tape_alloc(tape, name, (3 * count + 1) * sizeof *numbers);
    if (numbers == NULL) {
        st_tape_free(tape, uses);
        return 0;
    }
    use *sorted = uses, *other = uses + count;
    size_t known = 0;
    for (size_t i = 0; i < count; i++)
        if ((uint64_t)indices[i] < limit) uses[known++] = (use){indices[i], (int64_t)i};
    for (int shift = 0; shift < 63 && limit > 0 && (limit - 1) >> shift > 0; shift += DIGIT_BITS) {
        sort_by_digit(known, sorted, shift, other);
        use *const last = sorted;
        sorted = other;
        other = last;
    }
    *users = (st_inverse_index){.rows = numbers, .starts = numbers + count, .places = numbers + 2 * count + 1, .memory = numbers};
    for (size_t i = 0; i < known; i++) {
        if (i == 0 || sorted[i].row != sorted[i - 1].row) {
            users->rows[users->count] = sorted[i].row;
            users->starts[users->count++] = (int64_t)i;
        }
        users->places[i] = sorted[i].place;
    }
    users->starts[users->count] = (int64_t)known;
    st_tape_free(tape, uses);
    return 1;
}

/* ---- sums of rows ----------------------------------------------------------------------------------------------------- */

enum { TOGETHER = 64 }; /* the maximum number of rows that one call of kernels->combine sums */

typedef struct sums {
    const st_tape *tape;
    const st_inverse_index *users;
    const int64_t *indices;
    const char *from;
    const void *weights;
    size_t cols, rows, share, k;
    char *to;
    int add;
} sums;

static void add_to_rows(void *argument, size_t first, size_t end) {
    const sums *s = argument;
    const size_t bytes = s->cols * s->tape->size;
    st_weighted rows[TOGETHER];
    for (size_t i = first; i < end; i++) {
        char *to = s->to + (size_t)s->users->rows[i] * bytes;
        size_t count = 0;
        for (int64_t at = s->users->starts[i]; at < s->users->starts[i + 1]; at++) {
            const size_t place = (size_t)s->users->places[at];
            rows[count++] =
                (st_weighted){s->from + place / s->share * bytes, s->weights == NULL ? 1 : st_number_at(s->tape, s->weights, place)};
            if (count < TOGETHER && at + 1 < s->users->starts[i + 1]) continue;
            s->tape->kernels->combine(s->cols, count, rows, to, 1);
            count = 0;
        }
    }
}

void st_inverse_index_add(const st_value *value, const st_inverse_index *users, size_t cols, const void *weights, const void *from,
                          size_t share, st_value *table, void *to) {
    sums s = {.tape = value->tape, .users = users, .from = from, .weights = weights, .cols = cols, .share = share, .to = to};
    if (users->count == 0) return;
    for (size_t i = 0; i < users->count; i++) st_touch(table, users->rows[i]);
    const double each = (double)users->starts[users->count] / (double)users->count;
    st_tape_parallel_for(value->tape, users->count, (1 + each) * (double)cols / 8, add_to_rows, &s);
}

static void combine_rows(void *argument, size_t first, size_t end) {
    const sums *s = argument;
    const size_t bytes = s->cols * s->tape->size;
    st_weighted rows[TOGETHER];
    for (size_t i = first; i < end; i++) {
        size_t count = 0;
        int add = s->add;
        for (size_t at = i * s->k; at < (i + 1) * s->k; at++) {
            if ((uint64_t)s->indices[at] < s->rows)
                rows[count++] =
                    (st_weighted){s->from + (size_t)s->indices[at] * bytes, s->weights == NULL ? 1 : st_number_at(s->tape, s->weights, at)};
            if (count < TOGETHER) continue;
            s->tape->kernels->combine(s->cols, count, rows, s->to + i * bytes, add);
            count = 0;
            add = 1;
        }
        if (count > 0 || !add) s->tape->kernels->combine(s->cols, count, rows, s->to + i * bytes, add);
    }
}

void st_rows_combine(const st_tape *tape, size_t count, size_t k, const int64_t *indices, const void *weights, const st_tensor *table,
                     void *out, int add) {
    sums s = {.tape = tape,
              .indices = indices,
              .from = table->elements,
              .weights = weights,
              .cols = table->cols,
              .rows = table->rows,
              .k = k,
              .to = out,
              .add = add};
    st_tape_parallel_for(tape, count, (1 + (double)k) * (double)table->cols / 8, combine_rows, &s);
}
