/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* observation.c - formats and parses a timed pair as a line of JSON. */
#include "online/observation.h"

#include <string.h>

#include "device/choice_fields.h"
#include "rank/call_form.h"
#include "rank/request.h"
#include "spiraltorch/json.h"
#include "table/text_page.h"

st_bucket st_observation_bucket(const st_observation *pair) {
    st_bucket bucket = st_bucket_of(&pair->request, "", 0);
    memcpy(bucket.device, pair->device, sizeof bucket.device);
    return bucket;
}

/* ---- writing ---------------------------------------------------------------------------------------------------------- */

static void write_choice(st_json_writer *json, const char *key, const st_choice *choice) {
    st_json_key(json, key);
    st_json_begin_object(json);
    for (int32_t field = 0; field < ST_FIELDS; field++)
        if (st_choice_get(choice, field) != 0) st_json_member_integer(json, st_choice_field_at(field)->name, st_choice_get(choice, field));
    st_json_end_object(json);
}

size_t st_observation_write(const st_observation *pair, char line[ST_OBSERVATION_BYTES]) {
    const st_rank_request *request = &pair->request;
    st_text_page page = {.text = line, .capacity = ST_OBSERVATION_BYTES};
    st_json_writer json;
    st_json_start(&json, st_text_page_append, &page);
    st_json_begin_object(&json);
    st_json_member_integer(&json, "schema", 1);
    st_json_member_integer(&json, "time", pair->time);
    st_json_member_string(&json, "device", pair->device);
    st_json_member_string(&json, "kind", st_kind_name(request->kind));
    st_json_member_string(&json, "dtype", st_dtype_name(request->dtype));
    st_json_member_integer(&json, "rows", request->rows);
    st_json_member_integer(&json, "cols", request->cols);
    if (request->kind == ST_WINDOW) {
        st_json_member_integer(&json, "lo", request->lo);
        st_json_member_integer(&json, "hi", request->hi);
        st_json_member_boolean(&json, "descending", request->descending);
    } else {
        st_json_member_integer(&json, "k", request->k);
    }
    st_json_member_integer(&json, "threads", request->threads);
    write_choice(&json, "incumbent", &pair->incumbent);
    write_choice(&json, "challenger", &pair->challenger);
    st_json_member_number(&json, "incumbent_ns", pair->incumbent_ns);
    st_json_member_number(&json, "challenger_ns", pair->challenger_ns);
    st_json_member_string(&json, "first", pair->challenger_first ? "challenger" : "incumbent");
    st_json_end_object(&json);
    st_text_page_append(&page, "\n", 1);
    return (size_t)page.length;
}

/* ---- reading ---------------------------------------------------------------------------------------------------------- */

/* The members of a pair's JSON object. Each value is an index into `names`, and a bit position in the mask of members read so far. */
enum {
    SCHEMA,
    TIME,
    DEVICE,
    KIND,
    DTYPE,
    ROWS,
    COLS,
    LO,
    HI,
    DESCENDING,
    K,
    THREADS,
    INCUMBENT,
    CHALLENGER,
    INCUMBENT_NS,
    CHALLENGER_NS,
    FIRST,
    MEMBERS
};

static const char *const names[MEMBERS] = {"schema",    "time",       "device",       "kind",          "dtype", "rows",
                                           "cols",      "lo",         "hi",           "descending",    "k",     "threads",
                                           "incumbent", "challenger", "incumbent_ns", "challenger_ns", "first"};

static int read_integer(const st_json_value *value, int64_t low, int64_t high, int64_t *number) {
    *number = value->integer;
    return (value->type == ST_JSON_INTEGER || value->type == ST_JSON_BOOLEAN) && *number >= low && *number <= high;
}

static int read_ns(const st_json_value *value, double *ns) {
    *ns = value->type == ST_JSON_INTEGER ? (double)value->integer : value->real;
    return (value->type == ST_JSON_INTEGER || value->type == ST_JSON_REAL) && *ns > 0 && *ns < 1e15;
}

static int read_choice(const st_json_parser *parser, const st_json_value *object, st_choice *choice) {
    st_json_value item = {0};
    if (object->type != ST_JSON_OBJECT) return 0;
    for (int64_t i = 0; i < object->integer; i++) {
        int32_t field = 0;
        int64_t number;
        if (parser->next(parser->user, object, &item) != ST_OK) return 0;
        while (field < ST_FIELDS && strcmp(item.key, st_choice_field_at(field)->name) != 0) field++;
        if (field == ST_FIELDS || !read_integer(&item, st_choice_field_at(field)->low, st_choice_field_at(field)->high, &number)) return 0;
        st_choice_set(choice, field, (int32_t)number);
    }
    return 1;
}

/* Returns the i in [first, last] for which name_of(i) equals a JSON string, or 0 if there is none or the value is not a string. */
static int32_t word(const st_json_value *value, int32_t first, int32_t last, const char *(*name_of)(int32_t)) {
    for (int32_t i = first; i <= last && value->type == ST_JSON_STRING; i++)
        if (strcmp(value->text, name_of(i)) == 0) return i;
    return 0;
}

static int read_device(const st_json_value *value, char device[ST_BUCKET_DEVICE_BYTES]) {
    if (value->type != ST_JSON_STRING || value->bytes >= ST_BUCKET_DEVICE_BYTES) return 0;
    memcpy(device, value->text, (size_t)value->bytes + 1);
    return strpbrk(device, "\"\n\r") == NULL;
}

static int read_member(const st_json_parser *parser, const st_json_value *item, int member, st_observation *pair) {
    const int64_t most = (int64_t)1 << 62;
    st_rank_request *request = &pair->request;
    int64_t number = 0;
    int right = 0;
    switch (member) {
        case SCHEMA: return read_integer(item, 1, 1, &number);
        case TIME: return read_integer(item, 0, most, &pair->time);
        case DEVICE: return read_device(item, pair->device);
        case KIND: return (request->kind = word(item, ST_TOPK, ST_FFT, st_kind_name)) != 0;
        case DTYPE: return (request->dtype = word(item, ST_F32, ST_U64, st_dtype_name)) != 0;
        case ROWS: return read_integer(item, 1, most, &request->rows);
        case COLS: return read_integer(item, 1, most, &request->cols);
        case LO: return read_integer(item, 0, most, &request->lo);
        case HI: return read_integer(item, 0, most, &request->hi);
        case K: return read_integer(item, 0, most, &request->k);
        case INCUMBENT: return read_choice(parser, item, &pair->incumbent);
        case CHALLENGER: return read_choice(parser, item, &pair->challenger);
        case INCUMBENT_NS: return read_ns(item, &pair->incumbent_ns);
        case CHALLENGER_NS: return read_ns(item, &pair->challenger_ns);
        case DESCENDING:
            right = read_integer(item, 0, 1, &number);
            request->descending = (int32_t)number;
            return right;
        case THREADS:
            right = read_integer(item, 1, 4096, &number);
            request->threads = (int32_t)number;
            return right;
        default: /* FIRST */
            pair->challenger_first = item->type == ST_JSON_STRING && strcmp(item->text, "challenger") == 0;
            return pair->challenger_first || (item->type == ST_JSON_STRING && strcmp(item->text, "incumbent") == 0);
    }
}

static int read_members(const st_json_parser *parser, const st_json_value *root, st_observation *pair) {
    const uint32_t window = 1u << LO | 1u << HI | 1u << DESCENDING, all = (1u << MEMBERS) - 1;
    uint32_t seen = 0;
    st_json_value item = {0};
    if (root->type != ST_JSON_OBJECT) return 0;
    for (int64_t i = 0; i < root->integer; i++) {
        int member = 0;
        if (parser->next(parser->user, root, &item) != ST_OK) return 0;
        while (member < MEMBERS && strcmp(item.key, names[member]) != 0) member++;
        if (member == MEMBERS) continue; /* a later version's */
        if (!read_member(parser, &item, member, pair)) return 0;
        seen |= 1u << member;
    }
    return seen == (all & ~(pair->request.kind == ST_WINDOW ? 1u << K : window));
}

int st_observation_read(const st_json_parser *parser, const char *line, size_t length, st_observation *pair) {
    st_json_value root = {0};
    st_json_mistake mistake;
    st_rank_request resolved;
    memset(pair, 0, sizeof *pair);
    if (length >= ST_OBSERVATION_BYTES || parser->parse(parser->user, line, length, &root, &mistake) != ST_OK) return 0;
    st_rank_request_init(&pair->request, ST_TOPK, 0, 0, 0);
    const int right = read_members(parser, &root, pair);
    parser->release(parser->user, &root);
    pair->form = st_form_in(pair->device);
    if (pair->form & ST_FORM_UNSORTED) pair->request.order = ST_UNSORTED;
    pair->request.row_stride = pair->request.cols;
    if (!right || st_planned_request_check(&pair->request, pair->request.threads, &resolved) != ST_OK) return 0;
    pair->request = resolved;
    return pair->request.kind == ST_FFT || st_request_width(&resolved) > 0;
}

/* ---- events ------------------------------------------------------------------------------------------------------------ */

static const char *const events[] = {"", "learned", "withdrawn", "undone"};

st_status st_log_event(int64_t time, int32_t event, const st_learned_line *rule) {
    char text[ST_LEARNED_BYTES], line[ST_OBSERVATION_BYTES];
    st_learned_write(rule, text);
    st_text_page page = {.text = line, .capacity = ST_OBSERVATION_BYTES};
    st_json_writer json;
    st_json_start(&json, st_text_page_append, &page);
    st_json_begin_object(&json);
    st_json_member_integer(&json, "schema", 1);
    st_json_member_integer(&json, "time", time);
    st_json_member_string(&json, "event", events[event]);
    st_json_member_string(&json, "rule", text);
    st_json_end_object(&json);
    st_text_page_append(&page, "\n", 1);
    return st_log_append(line, (size_t)page.length);
}

int32_t st_event_read(const st_json_parser *parser, const char *line, size_t length, int64_t *time, char *rule) {
    st_json_value root = {0}, item = {0};
    st_json_mistake mistake;
    int32_t event = 0, seen = 0;
    if (length >= ST_OBSERVATION_BYTES || parser->parse(parser->user, line, length, &root, &mistake) != ST_OK) return 0;
    for (int64_t i = 0; root.type == ST_JSON_OBJECT && i < root.integer; i++) {
        if (parser->next(parser->user, &root, &item) != ST_OK) break;
        if (strcmp(item.key, "time") == 0 && item.type == ST_JSON_INTEGER) {
            *time = item.integer;
            seen |= 1;
        } else if (strcmp(item.key, "rule") == 0 && item.type == ST_JSON_STRING && item.bytes < ST_LEARNED_BYTES) {
            memcpy(rule, item.text, (size_t)item.bytes + 1);
            seen |= 2;
        } else if (strcmp(item.key, "event") == 0 && item.type == ST_JSON_STRING) {
            for (int32_t known = ST_EVENT_LEARNED; known <= ST_EVENT_UNDONE; known++)
                if (strcmp(item.text, events[known]) == 0) event = known;
        }
    }
    parser->release(parser->user, &root);
    return seen == 3 ? event : 0;
}
