/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* export.c - writes a graph as Mermaid or DOT, and a run as a trace. Stage names appear only in labels, escaped so that they stay text. */
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "base/fp_env.h"
#include "base/utf8.h"
#include "causal/plan.h"
#include "spiraltorch/json.h"

/* The caller's buffer. `length` keeps counting when it is full. */
typedef struct output {
    char *text;
    uint64_t capacity, length;
} output;

static int32_t put_bytes(void *user, const char *text, uint64_t bytes) {
    output *out = user;
    for (uint64_t i = 0; i < bytes; i++, out->length++)
        if (out->length < out->capacity) out->text[out->length] = text[i];
    return 0;
}

static void put(output *out, const char *text) { put_bytes(out, text, strlen(text)); }

static __attribute__((format(printf, 2, 3))) void put_formatted(output *out, const char *format, ...) {
    char text[64];
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(text, sizeof text, format, arguments);
    va_end(arguments);
    put(out, text);
}

static st_status finish(const output *out, uint64_t *length) {
    *length = out->length;
    if (out->capacity > 0) out->text[out->length < out->capacity ? out->length : out->capacity - 1] = '\0';
    if (out->text == NULL || out->length < out->capacity) return ST_OK;
    return st_fail(ST_E_CAPACITY, "the text needs %llu bytes", (unsigned long long)out->length + 1);
}

/* ---- diagrams ---- */

static int is_alphanumeric(uint32_t code) { return (code >= '0' && code <= '9') || ((code | 32) >= 'a' && (code | 32) <= 'z'); }

/*
 * Mermaid reads Markdown, HTML, math and icon names in labels, and uses U+00B6 and U+FB02 as internal markers. It even finds a `direction`
 * statement inside quotes, so spaces are escaped too. An underscore between letters or digits has no meaning in Markdown.
 */
static int is_plain_in_mermaid(uint32_t before, uint32_t code, uint32_t after) {
    if (code == '_') return is_alphanumeric(before) && is_alphanumeric(after);
    return is_alphanumeric(code) || (code > 0xb6 && code != 0xfb02 && code != 0x2028 && code != 0x2029);
}

static void put_name(output *out, st_causal_format format, const char *name) {
    const unsigned char *text = (const unsigned char *)name;
    uint32_t before = 0, code = 0;
    for (size_t i = 0, length = strlen(name); i < length; before = code) {
        const int size = st_utf8_next(text + i, length - i, &code);
        if (size < 0 || code < ' ' || code == 0x7f) {
            put(out, code == '\n' && size > 0 ? " " : "\xef\xbf\xbd"); /* U+FFFD: the drawn SVG cannot contain these */
        } else if (format == ST_CAUSAL_MERMAID && !is_plain_in_mermaid(before, code, text[i + 1])) {
            put_formatted(out, "#%u;", code);
        } else if (code == '&') {
            put(out, "&amp;");
        } else {
            if (code == '"' || code == '\\') put(out, "\\");
            put_bytes(out, name + i, (uint64_t)size);
        }
        i += (size_t)(size < 0 ? -size : size);
    }
}

/* Required stages are boxes. Optional stages are rounded, and show their effect. */
static void put_node(output *out, st_causal_format format, const st_stage *stage, int32_t number) {
    const int is_dot = format == ST_CAUSAL_DOT, is_required = stage->given.must != 0;
    put_formatted(out, "    s%d%s\"", number, is_dot ? " [label=" : is_required ? "[" : "(");
    put_name(out, format, stage->name);
    if (!is_required) {
        st_json_writer number_writer; /* unlike printf, it ignores the locale */
        put(out, is_dot ? "\\neffect " : "<br>effect ");
        st_json_start(&number_writer, put_bytes, out);
        const int is_moderate = stage->seen.effect >= 0.01 && stage->seen.effect < 1e9;
        st_json_number(&number_writer, is_moderate ? (double)(int64_t)(stage->seen.effect * 1e4 + 0.5) / 1e4 : stage->seen.effect);
    }
    put(out, is_required ? "\"]\n" : is_dot ? "\", style=rounded]\n" : "\")\n");
}

/* An edge is dashed if the stage runs even without that input. */
static void put_edges(output *out, st_causal_format format, const st_causal *causal, int32_t number) {
    const st_stage *stage = causal->stages[number];
    uint64_t inputs = 0;
    for (int32_t i = 0; i < stage->given.input_count; i++) inputs |= stage->inputs[i] >= 0 ? st_bit(stage->inputs[i]) : 0;
    for (; inputs != 0; inputs &= inputs - 1) {
        const int32_t from = st_lowest(inputs);
        const int is_dashed = (causal->optional & ~stage->needs & st_bit(from)) != 0;
        if (format == ST_CAUSAL_DOT)
            put_formatted(out, "    s%d -> s%d%s\n", from, number, is_dashed ? " [style=dashed]" : "");
        else
            put_formatted(out, "    s%d %s s%d\n", from, is_dashed ? "-.->" : "-->", number);
    }
}

st_status st_causal_draw(st_causal *causal, st_causal_format format, char *text, uint64_t capacity, uint64_t *length) {
    ST_PLAIN_FLOATS;
    if (causal == NULL || length == NULL || (text == NULL && capacity > 0)) return st_fail(ST_E_ARGUMENT, "causal, text or length is NULL");
    if ((unsigned)format > ST_CAUSAL_DOT) return st_fail(ST_E_ARGUMENT, "format: %d is not one of st_causal_format", (int)format);
    output out = {.capacity = capacity};
    out.text = text;
    put(&out, format == ST_CAUSAL_DOT ? "digraph {\n    rankdir=LR\n    node [shape=box]\n" : "flowchart LR\n");
    st_graph_lock(causal);
    for (int32_t i = 0; i < causal->count; i++) put_node(&out, format, causal->stages[i], i);
    for (int32_t i = 0; i < causal->count; i++) put_edges(&out, format, causal, i);
    st_graph_unlock(causal);
    if (format == ST_CAUSAL_DOT) put(&out, "}\n");
    return finish(&out, length);
}

/* ---- traces, in Chrome's Trace Event Format. Each stage has its own track, and times are in microseconds. ---- */

static const char *const fate_names[] = {"used",      "failed",        "abandoned", "below threshold", "missing input", "no time",
                                         "displaced", "max abandoned", "no thread", "rejected",        "canceled"};

/* Leaves the event's `args` object open. A phase of "X" is a span, "i" an instant, and "M" metadata. */
static void begin_event(st_json_writer *json, const char *name, const char *phase, int32_t track, int64_t start, int64_t end) {
    st_json_begin_object(json);
    st_json_member_string(json, "name", name);
    st_json_member_string(json, "ph", phase);
    st_json_member_integer(json, "pid", 1);
    st_json_member_integer(json, "tid", track);
    st_json_member_number(json, "ts", (double)start / 1e3);
    if (phase[0] == 'X') st_json_member_number(json, "dur", (double)(end - start) / 1e3);
    if (phase[0] == 'i') st_json_member_string(json, "s", "t");
    st_json_key(json, "args");
    st_json_begin_object(json);
}

static void end_event(st_json_writer *json) {
    st_json_end_object(json);
    st_json_end_object(json);
}

static void name_track(st_json_writer *json, int32_t track, const char *name) {
    begin_event(json, "thread_name", "M", track, 0, 0);
    st_json_member_string(json, "name", name);
    end_event(json);
}

static void trace_stage(st_json_writer *json, const st_step *step, int32_t track) {
    const int is_skipped = step->fate >= ST_CAUSAL_SKIP_THRESHOLD;
    name_track(json, track, step->name);
    begin_event(json, step->name, is_skipped ? "i" : "X", track, step->start, step->end);
    st_json_member_string(json, is_skipped ? "skipped" : "outcome", fate_names[step->fate]);
    st_json_member_number(json, "waited_us", (double)(step->start - step->admitted) / 1e3);
    st_json_member_number(json, "estimated_us", step->latency / 1e3);
    end_event(json);
}

st_status st_causal_plan_trace(st_causal_plan *plan, char *text, uint64_t capacity, uint64_t *length) {
    ST_PLAIN_FLOATS;
    if (plan == NULL || length == NULL || (text == NULL && capacity > 0)) return st_fail(ST_E_ARGUMENT, "plan, text or length is NULL");
    const st_schedule *schedule = &plan->schedule;
    output out = {.capacity = capacity};
    out.text = text;
    st_json_writer json;
    st_json_start(&json, put_bytes, &out);
    st_json_begin_object(&json);
    st_json_key(&json, "traceEvents");
    st_json_begin_array(&json);
    st_graph_plan_lock(plan);
    name_track(&json, 1, "run");
    begin_event(&json, "run", "X", 1, 0, schedule->now);
    st_json_member_number(&json, "deadline_us", (double)schedule->deadline / 1e3);
    st_json_member_boolean(&json, "late", schedule->now > schedule->deadline);
    end_event(&json);
    for (uint64_t ended = schedule->decided & ~schedule->running; ended != 0; ended &= ended - 1)
        trace_stage(&json, &schedule->steps[st_lowest(ended)], st_lowest(ended) + 2);
    st_graph_plan_unlock(plan);
    st_json_end_array(&json);
    st_json_end_object(&json);
    return finish(&out, length);
}
