/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * argmax_format.inc - the parts of argmax.inc that compare elements, for one format. The including file defines:
 *   NAME(x)          x with the suffix of the format
 *   SIZE, COMPARED   the members of the format
 *   EXACT(x)         only for AS_FLOAT: x with the suffix of the format that can also compare NaN, which was included before
 *   IS_FALLBACK      only for such a format, if no dtype starts with it
 */
#define FORMAT ((format){SIZE, COMPARED})
#ifndef EXACT
#define EXACT NAME
#define IS_EXACT
#endif

INLINE scoring NAME(scoring_of)(const st_order *order) {
    const uint64_t top = (uint64_t)1 << (8 * SIZE - 1);
    const int descending = (int)(order->flip & 1), nan_first = order->nan_key == 0;
    /* NOLINTNEXTLINE(clang-analyzer-deadcode.DeadStores): only some formats read it */
    const uint64_t float_flip = descending ? 0 : top;
    return (scoring){.flip = v_splat(SIZE, COMPARED == AS_INTEGER ? order->flip ^ (top - 1) : float_flip),
                     .lowest = v_splat(SIZE, COMPARED == AS_FLOAT ? top | order->infinity : top),
                     .infinity = v_splat(SIZE, order->infinity),
                     .nan_score = v_splat(SIZE, nan_first ? top - 1 : top),
                     .nan_first = nan_first};
}

/* A mapped float is its magnitude bits with its sign, in two's complement. Both zeros become 0. */
INLINE vec NAME(score)(const scoring *s, vec bits) {
    bits ^= s->flip;
    if (COMPARED != AS_MAPPED_FLOAT) return bits;
    const vec magnitude = bits & ~s->lowest, negative = greater(FORMAT, v_zero(), bits);
    return choose(SIZE, greater(FORMAT, magnitude, s->infinity), s->nan_score, v_sub(SIZE, magnitude ^ negative, negative));
}

INLINE chunk NAME(load_chunk)(const scoring *s, const char *from, size_t bytes, size_t vectors) {
    chunk c = {.vectors = vectors, .last = bytes - VECTOR_BYTES};
#pragma GCC unroll 4
    for (size_t i = 0; i < vectors; i++) c.scores[i] = NAME(score)(s, v_load(from + offset_in(&c, i)));
    return c;
}

INLINE vec NAME(lane_maxima)(const chunk *c) {
    if (c->vectors == 1) return c->scores[0];
    const vec front = maximum(FORMAT, c->scores[0], c->scores[1]);
    return c->vectors == 2 ? front : maximum(FORMAT, front, maximum(FORMAT, c->scores[2], c->scores[3]));
}

INLINE int NAME(has_nan)(const chunk *c) {
    if (COMPARED != AS_FLOAT) return 0;
#if defined(HAS_MASK_REGISTERS)
    const vmask a = m_unordered(lane_type(FORMAT), c->scores[0], c->scores[c->vectors > 1]);
    const vmask b = c->vectors <= 2 ? a : m_unordered(lane_type(FORMAT), c->scores[2], c->scores[3]);
    return SIZE == 4 ? !_kortestz_mask16_u8(a.of_4, b.of_4) : !_kortestz_mask8_u8(a.of_8, b.of_8);
#else
    const vec front = unordered(SIZE, c->scores[0], c->scores[c->vectors > 1]);
    return v_any(c->vectors <= 2 ? front : front | unordered(SIZE, c->scores[2], c->scores[3]));
#endif
}

/* The offset of the first score that equals *wanted, or of the first NaN if wanted is NULL. */
INLINE size_t NAME(search)(const chunk *c, const vec *wanted) {
    size_t first = SIZE_MAX;
    uint64_t lanes = 0;
#pragma GCC unroll 4
    for (size_t i = 0; i < c->vectors; i++) {
        const vec found = wanted != NULL ? equal(FORMAT, c->scores[i], *wanted) : unordered(SIZE, c->scores[i], c->scores[i]);
        if (SIZE >= 4) {
            lanes |= (wanted != NULL ? equal_bits(FORMAT, c->scores[i], *wanted) : v_lane_bits(SIZE, found)) << offset_in(c, i) / SIZE;
        } else {
            const size_t at = first_set(found);
            first = smaller(first, offset_in(c, i) + at + (c->vectors > 1 ? (at & VECTOR_BYTES) * CHUNK_VECTORS : 0));
        }
    }
    return SIZE >= 4 ? first_lane(lanes) * SIZE : first;
}

INLINE size_t NAME(best_in_chunk)(const scoring *s, const chunk *c) {
    if (NAME(has_nan)(c)) return s->nan_first ? NAME(search)(c, NULL) : HAS_NAN;
    const vec best = reduce_maximum(FORMAT, NAME(lane_maxima)(c));
    return NAME(search)(c, &best);
}

/* For more than a chunk, but at most 64 elements. Reading these twice has less latency than tracking chunks. */
INLINE size_t NAME(best_in_two_passes)(const scoring *s, const char *from, size_t bytes) {
    const size_t last = bytes - VECTOR_BYTES;
    const chunk head = NAME(load_chunk)(s, from, CHUNK_BYTES, CHUNK_VECTORS);
    const vec tail = NAME(score)(s, v_load(from + last));
    if (NAME(has_nan)(&head)) return s->nan_first ? NAME(search)(&head, NULL) : HAS_NAN;
    vec best = maximum(FORMAT, NAME(lane_maxima)(&head), tail), nans = unordered(SIZE, tail, tail);
    for (size_t at = CHUNK_BYTES; at < last; at += VECTOR_BYTES) {
        const vec scores = NAME(score)(s, v_load(from + at));
        best = maximum(FORMAT, best, scores);
        nans |= unordered(SIZE, scores, scores);
    }
    if (COMPARED == AS_FLOAT && v_any(nans)) return HAS_NAN;
    best = reduce_maximum(FORMAT, best);
    uint64_t lanes = (uint64_t)v_lane_bits(SIZE, equal(FORMAT, tail, best)) << last / SIZE;
#pragma GCC unroll 4
    for (size_t i = 0; i < CHUNK_VECTORS; i++)
        lanes |= (uint64_t)v_lane_bits(SIZE, equal(FORMAT, head.scores[i], best)) << i * VECTOR_BYTES / SIZE;
    for (size_t at = CHUNK_BYTES; at < last; at += VECTOR_BYTES)
        lanes |= (uint64_t)v_lane_bits(SIZE, equal(FORMAT, NAME(score)(s, v_load(from + at)), best)) << at / SIZE;
    return first_lane(lanes) * SIZE;
}

/* lane_maxima of the whole chunk `c`, which is at `from`. For 16-bit floats, one test for NaN is faster than giving each its score. */
INLINE vec NAME(chunk_maxima)(const scoring *s, const chunk *c, const char *from) {
    if (COMPARED != AS_MAPPED_FLOAT || SIZE != 2) return NAME(lane_maxima)(c);
    vec best = s->lowest, largest = v_zero();
#pragma GCC unroll 4
    for (size_t i = 0; i < CHUNK_VECTORS; i++) {
        const vec bits = v_load(from + i * VECTOR_BYTES) ^ s->flip, magnitude = bits & ~s->lowest, number = with_sign_16(magnitude, bits);
        best = i == 0 ? number : maximum(FORMAT, best, number);
        largest = i == 0 ? magnitude : maximum(FORMAT, largest, magnitude);
    }
    return __builtin_expect(v_any(greater(FORMAT, largest, s->infinity)), 0) ? NAME(lane_maxima)(c) : best;
}

/* The first step in which a lane reached `overall`. Steps are numbered 0, -1, -2 and so on to `end`, so the earliest has the greatest. */
INLINE size_t NAME(first_step)(vec best, vec overall, vec where, vec end) {
    const vec earliest = reduce_maximum((format){SIZE, AS_INTEGER}, choose(SIZE, equal(FORMAT, best, overall), where, end));
    return (uint8_t)-load_lane(SIZE, &earliest);
}

INLINE size_t NAME(best_in_chunks)(const scoring *s, const char *from, size_t bytes) {
    const size_t last = bytes - CHUNK_BYTES;
    vec best = s->lowest, where = {0}, number = {0};
    for (size_t at = 0;; at = smaller(at + CHUNK_BYTES, last)) {
        const chunk c = NAME(load_chunk)(s, from + at, CHUNK_BYTES, CHUNK_VECTORS);
        if (__builtin_expect(NAME(has_nan)(&c), 0)) return s->nan_first ? at + NAME(search)(&c, NULL) : HAS_NAN;
        st_fetch_ahead(from + at, CHUNK_BYTES);
        const vec maxima = NAME(chunk_maxima)(s, &c, from + at);
        where = choose(SIZE, greater(FORMAT, maxima, best), number, where);
        best = maximum(FORMAT, maxima, best);
        number = v_sub(SIZE, number, v_splat(SIZE, 1));
        if (at == last) break;
    }
    const vec overall = reduce_maximum(FORMAT, best);
    const size_t at = smaller(NAME(first_step)(best, overall, where, number) * CHUNK_BYTES, last);
    const chunk c = NAME(load_chunk)(s, from + at, CHUNK_BYTES, CHUNK_VECTORS);
    return at + NAME(search)(&c, &overall);
}

/* The offset of the best element in at most SPAN_BYTES, or HAS_NAN. Can be past the end if another thread modifies the span. */
INLINE size_t NAME(best_in_span)(const scoring *s, const char *from, size_t bytes, size_t readable) {
    if (bytes > CHUNK_BYTES && (SIZE < 4 || bytes > 64 * SIZE)) return NAME(best_in_chunks)(s, from, bytes);
    st_fetch_ahead(from, bytes);
    if (bytes > CHUNK_BYTES) return NAME(best_in_two_passes)(s, from, bytes);
    if (bytes > 2 * VECTOR_BYTES) {
        const chunk c = NAME(load_chunk)(s, from, bytes, 4);
        return NAME(best_in_chunk)(s, &c);
    }
    if (bytes >= VECTOR_BYTES) {
        const chunk c = NAME(load_chunk)(s, from, bytes, 2);
        return NAME(best_in_chunk)(s, &c);
    }
    const vec scores = NAME(score)(s, load_partial(from, bytes, readable));
    const chunk c = {.scores = {choose(SIZE, leading_bytes(bytes), scores, s->lowest)}, .vectors = 1};
    return NAME(best_in_chunk)(s, &c);
}

static __attribute__((noinline)) size_t NAME(span)(const st_order *order, const char *from, size_t bytes, size_t readable) {
    const scoring s = NAME(scoring_of)(order);
    const size_t at = NAME(best_in_span)(&s, from, bytes, readable);
    return COMPARED == AS_FLOAT && at == HAS_NAN ? EXACT(span)(order, from, bytes, readable) : at;
}

#if !IS_GENERAL_ONLY && !defined(IS_FALLBACK)
/* A stream_kernel. It works like best_in_chunks on each stream, in steps of one turn. */
static size_t NAME(streams)(const st_order *order, const char *from) {
    const scoring s = NAME(scoring_of)(order);
    vec best[ST_STREAMS], where[ST_STREAMS] = {{0}}, number = {0}, overall = s.lowest;
    for (size_t i = 0; i < ST_STREAMS; i++) best[i] = s.lowest;
    for (size_t at = 0; at < STREAM_BYTES; at += TURN_BYTES, number = v_sub(SIZE, number, v_splat(SIZE, 1)))
        for (size_t i = 0; i < ST_STREAMS; i++) {
            vec maxima = best[i];
#pragma GCC unroll 4
            for (size_t offset = 0; offset < TURN_BYTES; offset += CHUNK_BYTES) {
                const char *const next = from + i * STREAM_BYTES + at + offset;
                const chunk c = NAME(load_chunk)(&s, next, CHUNK_BYTES, CHUNK_VECTORS);
                if (__builtin_expect(NAME(has_nan)(&c), 0)) return HAS_NAN;
                maxima = maximum(FORMAT, NAME(chunk_maxima)(&s, &c, next), maxima);
            }
            where[i] = choose(SIZE, greater(FORMAT, maxima, best[i]), number, where[i]);
            best[i] = maxima;
        }
    for (size_t i = 0; i < ST_STREAMS; i++) overall = maximum(FORMAT, best[i], overall);
    overall = reduce_maximum(FORMAT, overall);
    size_t winner = 0;
    while (winner < ST_STREAMS - 1 && !v_any(equal(FORMAT, best[winner], overall))) winner++;
    const size_t turn = NAME(first_step)(best[winner], overall, where[winner], number);
    const size_t at = smaller(winner * STREAM_BYTES + turn * TURN_BYTES, STREAMED_BYTES - TURN_BYTES); /* even if the row has changed */
    return at + NAME(span)(order, from + at, TURN_BYTES, 0);
}

/*
 * Packed rows of one or two vectors, as many at a time as there are lanes, which share one reduction. Returns the rows that it has done: it
 * leaves the last ones, whose vectors would reach beyond the input, and stops at a NaN.
 */
INLINE size_t NAME(row_groups)(const scoring *s, const st_argmax_rows *job, size_t vectors) {
    const size_t lanes = VECTOR_BYTES / (SIZE < 4 ? 4 : SIZE), bytes = job->columns * SIZE, read = vectors == 1 ? VECTOR_BYTES : bytes;
    const vec valid = leading_bytes(smaller(bytes, VECTOR_BYTES));
    size_t first = 0;
    for (; first + 2 * lanes <= job->rows; first += lanes) {
        const char *const from = (const char *)job->elements + first * bytes, *row = from;
        vec best[LANES], nans = v_zero();
        for (size_t at = 0; at < lanes * bytes; at += VECTOR_BYTES) {
            st_fetch_ahead(from + at, 1);
            if (COMPARED == AS_FLOAT) nans = v_mark_nans(lane_type(FORMAT), nans, v_load(from + at), v_load(from + at));
        }
        if (v_any(nans)) break;
        UNROLL for (size_t r = 0; r < lanes; r++, row += bytes) { /* each row's maxima, by lane */
            const chunk c = NAME(load_chunk)(s, row, read, vectors);
            best[r] = vectors == 1 ? v_select(valid, c.scores[0], s->lowest) : NAME(lane_maxima)(&c);
        }
        UNROLL for (int level = 0; level < LANE_BITS; level++) { /* which leaves the maximum of row r in lane r */
            UNROLL for (size_t i = 0; i < LANES / 2; i++) {
                if (i >= lanes / 2 >> level) continue;
                const vec a = best[2 * i], b = best[2 * i + 1];
                best[i] = maximum(FORMAT, v_fold(SIZE, level, a, b, 0), v_fold(SIZE, level, a, b, 1));
            }
        }
        const vec bests = best[0];
        row = from;
        for (size_t r = 0; r < lanes; r++, row += bytes) {
            const chunk c = NAME(load_chunk)(s, row, read, vectors);
            const vec wanted = v_splat(SIZE, load_lane(SIZE, (const char *)&bests + r * SIZE));
            const size_t at = smaller(NAME(search)(&c, &wanted), bytes - SIZE); /* even if the row has changed */
            write_result(SIZE, job, (ptrdiff_t)(first + r), row + at, at / SIZE);
        }
    }
    return first;
}

/* Contiguous rows of at most one span each. */
static void NAME(short_rows)(const st_argmax_rows *given) {
    const st_argmax_rows job = *given; /* a copy, which the outputs cannot alias */
    const scoring s = NAME(scoring_of)(job.order);
    const size_t bytes = job.columns * SIZE, packed_bytes = job.row_stride == (ptrdiff_t)job.columns ? bytes : 0;
    size_t r = 0;
    if (!ST_SAVES_CODE && SIZE >= 4 && packed_bytes > 0 && bytes <= 2 * VECTOR_BYTES)
        r = bytes <= VECTOR_BYTES ? NAME(row_groups)(&s, &job, 1) : NAME(row_groups)(&s, &job, 2);
    for (; r < job.rows; r++) {
        const char *row = (const char *)job.elements + (ptrdiff_t)r * job.row_stride * (ptrdiff_t)SIZE;
        const size_t readable = (job.rows - r) * packed_bytes;
        size_t at = NAME(best_in_span)(&s, row, bytes, readable);
        if (COMPARED == AS_FLOAT && at == HAS_NAN) at = EXACT(span)(job.order, row, bytes, readable);
        at = smaller(at, bytes - SIZE);
        write_result(SIZE, &job, (ptrdiff_t)r, row + at, at / SIZE);
    }
}
#endif

#if !IS_GENERAL_ONLY && defined(IS_EXACT)
/* Compares the rows' best scores with those of `count` columns from `first` on. `number` is that of the first within its run. */
INLINE void NAME(sweep)(const scoring *s, tile *t, size_t first, size_t count, size_t number, int is_partial) {
    const char *from = t->elements + (ptrdiff_t)first * t->step;
    const size_t last = is_partial ? 0 : t->bytes - VECTOR_BYTES, vectors = is_partial ? 1 : t->vectors;
    const ptrdiff_t step = t->step;
    const size_t bytes = t->bytes, readable = (t->columns - first) * bytes;
    for (size_t v = 0; v < vectors; v++) {
        vec best = t->best[v], where = t->where[v];
#pragma GCC unroll 4
        for (size_t c = 0; c < count; c++) {
            const char *at = from + (ptrdiff_t)c * step + smaller(v * VECTOR_BYTES, last);
            const vec scores = NAME(score)(s, is_partial ? load_partial(at, bytes, readable - c * bytes) : v_load(at));
            where = choose(SIZE, greater(FORMAT, scores, best), v_splat(SIZE, number + c), where);
            best = maximum(FORMAT, scores, best);
        }
        t->best[v] = best;
        t->where[v] = where;
    }
}

INLINE void NAME(sweep_run)(const scoring *s, tile *t, size_t first, size_t count, int is_partial) {
    size_t c = 0;
    memset(t->where, 0, t->vectors * sizeof(vec));
    for (; c + SWEEP_COLUMNS <= count; c += SWEEP_COLUMNS) NAME(sweep)(s, t, first + c, SWEEP_COLUMNS, c + 1, is_partial);
    for (; c < count; c++) NAME(sweep)(s, t, first + c, 1, c + 1, is_partial);
    /* Moves the overlapping vector to its rows' place. */
    if (!is_partial) memmove((char *)t->where + t->bytes - VECTOR_BYTES, &t->where[t->vectors - 1], VECTOR_BYTES);
}

static void NAME(run)(const st_order *order, tile *restrict t, size_t first, size_t count) {
    const scoring s = NAME(scoring_of)(order);
    if (first == 0)
        for (size_t v = 0; v < t->vectors; v++) t->best[v] = s.lowest;
    if (t->bytes < VECTOR_BYTES)
        NAME(sweep_run)(&s, t, first, count, 1);
    else
        NAME(sweep_run)(&s, t, first, count, 0);
}
#endif

#if IS_GENERAL_ONLY && !defined(IS_FALLBACK)
static const format_kernels NAME(kernels) = {NULL, NAME(span), NULL, NULL};
#elif !defined(IS_FALLBACK)
static const format_kernels NAME(kernels) = {NAME(short_rows), NAME(span), NAME(streams), EXACT(run)};
#endif

#undef FORMAT
#undef NAME
#undef SIZE
#undef COMPARED
#undef EXACT
#undef IS_EXACT
#undef IS_FALLBACK
