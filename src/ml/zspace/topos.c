/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* topos.c - guards that report what lies outside of a topos, and rewrites that bring it back. */
#include "spiraltorch/topos.h"

#include <float.h>
#include <math.h>
#include <string.h>

#include "base/fail.h"
#include "base/fp_env.h"
#include "base/memory.h"
#include "base/resources.h"
#include "base/show_text.h"
#include "tensor/operands.h"
#include "zspace/ball.h"

struct st_topos {
    const st_resources *resources;
    double curvature, tolerance, saturation;
    int64_t max_depth, max_volume;
    float most, limit; /* what elements are clamped to; what guards let pass */
};

/* The greatest float that is not above a positive number of the float range. */
static float float_below(double value) {
    const float nearest = (float)value;
    return (double)nearest > value ? nextafterf(nearest, 0) : nearest;
}

st_status st_topos_create(st_context *context, double curvature, double tolerance, double saturation, int64_t max_depth,
                          int64_t max_volume, st_topos **topos) {
    ST_PLAIN_FLOATS;
    if (topos == NULL) return st_fail(ST_E_ARGUMENT, "topos is NULL; give the address of a pointer");
    *topos = NULL;
    st_ball ball;
    const st_status status = st_ball_of(curvature, ST_BALL_MARGIN_F32, &ball);
    if (status != ST_OK) return status;
    if (!(saturation >= FLT_MIN && saturation <= FLT_MAX))
        return st_fail(ST_E_ARGUMENT, "saturation: %g is not a positive float", saturation);
    if (!(tolerance >= 0 && tolerance <= saturation))
        return st_fail(ST_E_ARGUMENT, "tolerance: %g is not between 0 and the saturation, %g", tolerance, saturation);
    if (max_depth < 1) return st_fail(ST_E_ARGUMENT, "max_depth: %lld is less than 1", (long long)max_depth);
    if (max_volume < 1) return st_fail(ST_E_ARGUMENT, "max_volume: %lld is less than 1", (long long)max_volume);
    const st_resources *resources = st_resources_of(context);
    st_topos *made = st_allocate(&resources->host, sizeof *made);
    if (made == NULL) return st_fail(ST_E_MEMORY, "no memory for a topos");
    const double limit = saturation + tolerance;
    *made = (st_topos){.resources = resources, .curvature = curvature, .tolerance = tolerance, .saturation = saturation,
                       .max_depth = max_depth, .max_volume = max_volume, .most = float_below(saturation),
                       .limit = float_below(limit < FLT_MAX ? limit : FLT_MAX)};
    *topos = made;
    return ST_OK;
}

void st_topos_destroy(st_topos *topos) {
    if (topos != NULL) st_release(&topos->resources->host, topos, sizeof *topos);
}

double st_topos_curvature(const st_topos *topos) { return topos == NULL ? 0 : topos->curvature; }
double st_topos_tolerance(const st_topos *topos) { return topos == NULL ? 0 : topos->tolerance; }
double st_topos_saturation(const st_topos *topos) { return topos == NULL ? 0 : topos->saturation; }
int64_t st_topos_max_depth(const st_topos *topos) { return topos == NULL ? 0 : topos->max_depth; }
int64_t st_topos_max_volume(const st_topos *topos) { return topos == NULL ? 0 : topos->max_volume; }

/* "weights: ", or nothing. */
typedef struct label_text {
    char text[128];
} label_text;

static const char *show_label(label_text *shown, const char *label) {
    if (label == NULL || *label == '\0') return "";
    const size_t colon = sizeof ": ";
    st_show_text(shown->text, sizeof shown->text - colon, label, strlen(label));
    return strcat(shown->text, ": ");
}

/* ST_E_ARGUMENT where there is no topos, or a size is negative; ST_E_RANGE where it is above `most`. */
static st_status check_size(const st_topos *topos, const char *label, const char *what, int64_t size, int64_t most) {
    label_text shown;
    if (topos == NULL) return st_fail(ST_E_ARGUMENT, "topos is NULL");
    if (size < 0) return st_fail(ST_E_ARGUMENT, "%s%s %lld is negative", show_label(&shown, label), what, (long long)size);
    if (size > most)
        return st_fail(ST_E_RANGE, "%s%s %lld is beyond the topos's %lld", show_label(&shown, label), what, (long long)size,
                       (long long)most);
    return ST_OK;
}

st_status st_topos_guard_depth(const st_topos *topos, const char *label, int64_t depth) {
    return check_size(topos, label, "depth", depth, st_topos_max_depth(topos));
}

st_status st_topos_guard_volume(const st_topos *topos, const char *label, int64_t volume) {
    return check_size(topos, label, "volume", volume, st_topos_max_volume(topos));
}

/* The first element that is beyond the limit or NaN; count where none is. */
static int64_t first_outside(int64_t count, const float *values, float limit) {
    enum { BLOCK = 1024 };
    for (int64_t start = 0; start < count; start += BLOCK) {
        const int64_t end = count - start < BLOCK ? count : start + BLOCK;
        int outside = 0;
        for (int64_t i = start; i < end; i++) outside |= !(fabsf(values[i]) <= limit); /* without a branch, many at once */
        for (int64_t i = start; outside && i < end; i++)
            if (!(fabsf(values[i]) <= limit)) return i;
    }
    return count;
}

static void rewrite(int64_t count, float *values, float most) {
    for (int64_t i = 0; i < count; i++) {
        const float value = fabsf(values[i]) <= FLT_MAX ? values[i] : 0;
        const float below = value > most ? most : value;
        values[i] = below < -most ? -most : below;
    }
}

st_status st_topos_guard_slice(const st_topos *topos, const char *label, int64_t count, const float *values) {
    ST_PLAIN_FLOATS;
    const st_status status = st_topos_guard_volume(topos, label, count);
    if (status != ST_OK) return status;
    if (values == NULL && count > 0) return st_fail(ST_E_ARGUMENT, "values is NULL, but there are elements");
    const int64_t found = first_outside(count, values, topos->limit);
    if (found == count) return ST_OK;
    label_text shown;
    return st_fail(ST_E_RANGE, "%selement %lld is %g, beyond the topos's saturation, %g", show_label(&shown, label),
                   (long long)found, (double)values[found], topos->saturation);
}

st_status st_topos_rewrite_slice(const st_topos *topos, const char *label, int64_t count, float *values) {
    ST_PLAIN_FLOATS;
    const st_status status = st_topos_guard_volume(topos, label, count);
    if (status != ST_OK) return status;
    if (values == NULL && count > 0) return st_fail(ST_E_ARGUMENT, "values is NULL, but there are elements");
    rewrite(count, values, topos->most);
    return ST_OK;
}

static st_status check_volume(const st_topos *topos, const char *label, const st_tensor *tensor) {
    if (!st_operand_has_floats(tensor)) return st_operand_refused("tensor", tensor);
    return st_topos_guard_volume(topos, label, st_tensor_rows(tensor) * st_tensor_cols(tensor)); /* they fit in memory */
}

st_status st_topos_guard_tensor(const st_topos *topos, const char *label, const st_tensor *tensor) {
    ST_PLAIN_FLOATS;
    const st_status status = check_volume(topos, label, tensor);
    if (status != ST_OK) return status;
    const int64_t rows = st_tensor_rows(tensor), cols = st_tensor_cols(tensor);
    const float *row_values = st_tensor_data(tensor);
    for (int64_t row = 0; cols > 0 && row < rows; row++, row_values += st_tensor_row_stride(tensor)) {
        const int64_t col = first_outside(cols, row_values, topos->limit);
        if (col == cols) continue;
        label_text shown;
        return st_fail(ST_E_RANGE, "%srow %lld, column %lld is %g, beyond the topos's saturation, %g",
                       show_label(&shown, label), (long long)row, (long long)col, (double)row_values[col], topos->saturation);
    }
    return ST_OK;
}

st_status st_topos_rewrite_tensor(const st_topos *topos, const char *label, st_tensor *tensor) {
    ST_PLAIN_FLOATS;
    const st_status status = check_volume(topos, label, tensor);
    if (status != ST_OK) return status;
    const int64_t rows = st_tensor_rows(tensor), cols = st_tensor_cols(tensor);
    float *row_values = st_tensor_data(tensor);
    for (int64_t row = 0; cols > 0 && row < rows; row++, row_values += st_tensor_row_stride(tensor))
        rewrite(cols, row_values, topos->most);
    return ST_OK;
}
