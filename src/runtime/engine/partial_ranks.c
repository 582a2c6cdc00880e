/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* partial_ranks.c - streams, counting passes and merges: checked here, run by the CPU's kernels. */
#include <stddef.h>

#include "base/checked.h"
#include "base/fail.h"
#include "base/fp_env.h"
#include "cpu/cpu_backend.h"
#include "engine/context_state.h"
#include "engine/default_context.h"
#include "rank/request.h"
#include "rank/streaming.h"

static const st_backend *cpu_of(const st_context *context) { return &context->registry.items[ST_BACKEND_CPU - 1].backend; }

st_status st_stream_open(st_context *context, const st_stream_options *options, st_stream **stream) {
    ST_PLAIN_FLOATS;
    context = st_context_or_default(context);
    if (stream == NULL) return st_fail(ST_E_ARGUMENT, "stream is NULL; give the address of a pointer");
    *stream = NULL;
    const st_status status = st_stream_check(options);
    if (status != ST_OK) return status;
    const st_scanner scanner = st_cpu_scanner(cpu_of(context));
    return st_stream_start(&context->resources.host, options, &scanner, stream);
}

static st_status open_passes(st_context *context, const st_stream_options *options, const st_row_part *part, int64_t candidates,
                             st_passes **passes) {
    if (options->length < options->hi)
        return st_fail(ST_E_ARGUMENT, "options.length is %lld; passes need the row's length, at least hi, which is %lld",
                       (long long)options->length, (long long)options->hi);
    if (candidates < 0) return st_fail(ST_E_ARGUMENT, "candidates is %lld; it must be at least 0", (long long)candidates);
    const st_scanner scanner = st_cpu_scanner(cpu_of(context));
    return st_passes_start(&context->resources.host, options, part, candidates, &scanner, passes);
}

st_status st_passes_open(st_context *context, const st_stream_options *options, int64_t candidates, st_passes **passes) {
    ST_PLAIN_FLOATS;
    context = st_context_or_default(context);
    if (passes == NULL) return st_fail(ST_E_ARGUMENT, "passes is NULL; give the address of a pointer");
    *passes = NULL;
    const st_status status = st_stream_check(options);
    if (status != ST_OK) return status;
    const st_row_part whole = {.count = options->length, .parts = 1};
    return open_passes(context, options, &whole, candidates, passes);
}

st_status st_passes_open_part(st_context *context, const st_stream_options *options, int32_t part, int32_t parts, int64_t first,
                              int64_t count, int64_t candidates, st_passes **passes) {
    ST_PLAIN_FLOATS;
    int64_t end;
    context = st_context_or_default(context);
    if (passes == NULL) return st_fail(ST_E_ARGUMENT, "passes is NULL; give the address of a pointer");
    *passes = NULL;
    const st_status status = st_stream_check(options);
    if (status != ST_OK) return status;
    if (parts < 1) return st_fail(ST_E_ARGUMENT, "parts is %d; it must be at least 1", parts);
    if (part < 0 || part >= parts) return st_fail(ST_E_ARGUMENT, "part is %d but parts is %d; it must be in [0, parts)", part, parts);
    if (count < 0 || count > options->length)
        return st_fail(ST_E_ARGUMENT, "count is %lld but options.length is %lld; it must be in [0, length]", (long long)count,
                       (long long)options->length);
    if (first < 0 || !st_add_i64(first, count, &end))
        return st_fail(ST_E_ARGUMENT, "first is %lld; it must be at least 0, and its elements below 2^63", (long long)first);
    const st_row_part held = {first, count, part, parts};
    return open_passes(context, options, &held, candidates, passes);
}

st_status st_rank_merge(st_context *context, const st_merge_request *request, void *values, int64_t *indices) {
    ST_PLAIN_FLOATS;
    context = st_context_or_default(context);
    st_merge_request checked;
    const st_status status = st_merge_check(request, values, indices, &checked);
    if (status != ST_OK || checked.k == 0) return status;
    return st_merge_partials(&context->resources.host, &checked, values, indices);
}
