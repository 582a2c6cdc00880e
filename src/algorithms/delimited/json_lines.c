/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * json_lines.c - parses a line that holds one JSON object.
 *
 * The whole structure is validated, so that a line that was truncated or overwritten is not mistaken for a record. Unquoted words are not
 * validated, which admits the NaN and Infinity that Python writes.
 *
 * As a fast path, a line is first compared with the shape of the previous one: its keys and punctuation (see st_json_shape). That may often
 * fail, for example if keys change their order. In that case, each object or array that holds no requested field is treated as a single
 * value of the shape, and only its syntax is checked.
 */
#include "delimited/log_scan.h"

/* A path length that marks a path that no field name can match, because it is too long or leads through an array. */
enum { NO_PATH = ST_LOG_MAX_NAME + 1 };

/* Objects and arrays without a requested field are skipped once shape mismatches outnumber matches by this many lines. */
enum { MAX_MISSES = 3 };

/* An object or array whose closing bracket has not been reached yet. */
typedef struct container {
    const char *start;
    st_log_set fields; /* the requested fields whose value is this whole container */
    size_t path_length;
    char closer;
} container;

typedef struct parser {
    const st_log_fields *fields;
    const char *end;
    char path[3 * NO_PATH]; /* the keys that lead to the current value, joined by dots */
    size_t path_length;
    st_log_set named; /* the requested fields whose name is this path */
    int depth;
    container open[ST_LOG_MAX_DEPTH];
} parser;

INLINE const char *skip_space(const char *at, const char *end) {
    while ((unsigned char)*at <= ' ' && at < end) at++;
    return at;
}

/* Whether a character can be part of a number or an unquoted word: a letter, a digit, a plus, a minus or a point. */
INLINE int is_in_word(char c) {
    static const uint64_t members[4] = {0x03ff680000000000u, 0x07fffffe07fffffeu};
    return (int)(members[(unsigned char)c / 64] >> (unsigned char)c % 64 & 1);
}

/* Reads a string, a number or a word. Returns the position after it, or NULL. */
INLINE const char *read_scalar(const char *at, const char *end, st_log_value *value) {
    if (*at == '"') return st_log_read_string(at, end, value);
    value->text = at;
    at += st_digits_count(st_digits_load(at, 8, 1));
    while (is_in_word(*at)) at++;
    value->length = (uint32_t)(at - value->text);
    value->kind = value->length == 4 && memcmp(value->text, "null", 4) == 0 ? ST_LOG_NULL : ST_LOG_BARE;
    return value->length > 0 ? at : NULL;
}

INLINE int opens_container(char c) { return (c | ' ') == '{'; }

/* Reads the key at `at` and the colon after it. Returns the position of the value, or NULL if the text is malformed. */
INLINE const char *read_key(const char *at, const char *end, st_log_value *key) {
    if (*at != '"' || (at = st_log_read_string(at, end, key)) == NULL) return NULL;
    at = skip_space(at, end);
    return *at == ':' ? skip_space(at + 1, end) : NULL;
}

/* Reads an object or array of at most max_depth levels as one value. Returns the position after it, or NULL. */
static const char *read_subtree(const char *at, const char *end, int max_depth, st_log_value *value) {
    char outer[ST_LOG_MAX_DEPTH], closer = 0;
    const char *const start = at;
    st_log_value ignored;
    for (int depth = 0;;) {
        int is_first = 0;
        if (depth == 0 || opens_container(*at)) {
            if (depth == max_depth) return NULL;
            outer[depth++] = closer;
            closer = *at == '{' ? '}' : ']';
            is_first = 1;
            at++;
        } else if ((at = read_scalar(at, end, &ignored)) == NULL) {
            return NULL;
        }
        for (; *(at = skip_space(at, end)) == closer; is_first = 0) {
            at++;
            closer = outer[--depth];
            if (depth > 0) continue;
            *value = (st_log_value){start, (uint32_t)(at - start), ST_LOG_BARE};
            return at;
        }
        if (!is_first && *at++ != ',') return NULL;
        at = skip_space(at, end);
        if (closer == '}' && (at = read_key(at, end, &ignored)) == NULL) return NULL;
    }
}

/* Reads a scalar, or an object or array of at most max_depth levels. Returns the position after it, or NULL. */
INLINE const char *read_value(const char *at, const char *end, int max_depth, st_log_value *value) {
    return opens_container(*at) ? read_subtree(at, end, max_depth, value) : read_scalar(at, end, value);
}

/* ---- a record with the shape of the last one ---- */

/* Whether a and b have the same `length` bytes. `length` must not be 0. Up to seven bytes past the end of each may be read. */
INLINE int are_equal(const char *a, const char *b, size_t length) {
    for (; length > 8; a += 8, b += 8, length -= 8)
        if (st_load_characters(a) != st_load_characters(b)) return 0;
    return (st_load_characters(a) ^ st_load_characters(b)) << (64 - 8 * length) == 0;
}

static int read_known(const st_json_shape *shape, const char *at, const char *end, st_log_value *values) {
    for (const struct st_json_step *step = shape->steps, *const last = step + shape->count - 1;; step++) {
        st_log_value value;
        if (step->length > (size_t)(end - at) || !are_equal(at, step->gap, step->length)) return 0;
        at += step->length;
        if (step == last) return at == end;
        if ((at = read_value(at, end, step->max_depth, &value)) == NULL) return 0;
        st_log_store(values, step->fields, value);
    }
}

/* ---- any record ---- */

static void extend_path(parser *state, const st_log_value *key) {
    size_t length = state->open[state->depth - 1].path_length;
    state->path_length = NO_PATH;
    if (length + key->length >= sizeof state->path || length >= NO_PATH) return;
    if (state->depth > 1) state->path[length++] = '.';
    if (key->kind == ST_LOG_ESCAPED) {
        length += st_log_unescape(key->text, key->length, state->path + length);
    } else {
        memcpy(state->path + length, key->text, key->length);
        length += key->length;
    }
    if (length < NO_PATH) state->path_length = length;
}

/* Moves to the value of the next member or element. Returns NULL if the text is malformed. */
static const char *begin_member(parser *state, const char *at) {
    st_log_value key;
    state->path_length = NO_PATH;
    state->named = 0;
    if (state->open[state->depth - 1].closer == ']') return at;
    if ((at = read_key(at, state->end, &key)) == NULL) return NULL;
    extend_path(state, &key);
    state->named = st_log_fields_named(state->fields, state->path, state->path_length);
    return at;
}

/* Whether a requested field may be nested inside the current value. */
static int leads_to_field(const parser *state) {
    const size_t length = state->path_length;
    for (int i = 0; i < state->fields->count && length < NO_PATH; i++)
        if (state->fields->names[i][length] == '.' && memcmp(state->fields->names[i], state->path, length) == 0) return 1;
    return state->depth == 0;
}

/* Closes the containers that end at `at`, and returns the position after them. */
static const char *close_containers(parser *state, const char *at, st_log_value *values) {
    while (state->depth > 0 && *at == state->open[state->depth - 1].closer) {
        const container *const closed = &state->open[--state->depth];
        st_log_store(values, closed->fields, (st_log_value){closed->start, (uint32_t)(at + 1 - closed->start), ST_LOG_BARE});
        at = skip_space(at + 1, state->end);
    }
    return at;
}

static int read_any(const st_log_fields *fields, const char *at, const char *end, st_json_shape *shape, st_log_keys *keys,
                    st_log_value *values) {
    parser state; /* not initialized here, because it is too large to zero for every line */
    state.fields = fields;
    state.end = end;
    state.path_length = state.named = 0;
    state.depth = 0;
    const char *gap = at;
    const int skips = keys == NULL && shape->misses >= MAX_MISSES;
    int steps = 0, can_repeat = 1;
    while (at != NULL) {
        if (keys != NULL && *at != '{' && state.path_length < NO_PATH) st_log_keys_add(keys, state.path, state.path_length);
        const int is_skipped = skips && opens_container(*at) && !leads_to_field(&state);
        if (opens_container(*at) && !is_skipped) {
            if (state.depth == ST_LOG_MAX_DEPTH) return 0;
            const char closer = *at == '{' ? '}' : ']';
            state.open[state.depth++] = (container){at, state.named, state.path_length, closer};
            can_repeat &= state.named == 0;
            at = skip_space(at + 1, end);
            if (*at != closer) {
                at = begin_member(&state, at);
                continue;
            }
        } else {
            st_log_value value;
            const int max_depth = is_skipped ? ST_LOG_MAX_DEPTH - state.depth : 0;
            can_repeat &= steps + 1 < ST_JSON_MAX_STEPS;
            if (can_repeat) shape->steps[steps++] = (struct st_json_step){gap, (size_t)(at - gap), state.named, max_depth};
            if ((gap = read_value(at, end, max_depth, &value)) == NULL) return 0;
            st_log_store(values, state.named, value);
            at = skip_space(gap, end);
        }
        at = close_containers(&state, at, values);
        if (state.depth == 0) break;
        at = *at == ',' ? begin_member(&state, skip_space(at + 1, end)) : NULL;
    }
    if (at != end) return 0;
    shape->steps[steps] = (struct st_json_step){gap, (size_t)(end - gap), 0, 0};
    shape->count = can_repeat ? steps + 1 : 0;
    return 1;
}

int st_json_line_read(const st_log_fields *fields, const char *at, const char *end, st_json_shape *shape, st_log_keys *keys,
                      st_log_value *values) {
    if (*at != '{') return 0;
    if (shape->count > 0 && keys == NULL) {
        if (read_known(shape, at, end, values)) {
            shape->misses -= shape->misses > 0 && shape->misses < MAX_MISSES;
            return 1;
        }
        memset(values, 0, (size_t)fields->count * sizeof *values);
    }
    shape->count = 0;
    shape->misses += shape->misses < MAX_MISSES;
    return read_any(fields, at, end, shape, keys, values);
}
