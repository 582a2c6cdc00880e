/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * accel_product.c - plans products for kernels/tensor/product.wgsl.
 *
 * A product with only a few rows or columns is bound by memory. It runs as few_rows.wgsl if its layout allows wide loads, and otherwise
 * as a reduction. Many terms are cut into pieces. None of this depends on the tile, so the tile changes no bit.
 */
#include "engine/planning.h"
#include "gpu_plan/gpu_matmul_model.h"
#include "primitives/cursor.h"
#include "primitives/gpu/accel_job.h"
#include "primitives/map_table.h"

_Static_assert((int)ST_MATMUL_LONGEST_PIECE <= (int)ST_LONGEST_LOOP, "a piece is one loop");

enum { ROWS, COLUMNS, TERMS, BATCHES };

static void find_groups(const st_accel_job *job, st_accel_group groups[4]) {
    uint32_t in_first = 0, in_second = 0;
    for (int axis = 0; axis < ST_TENSOR_AXES; axis++) {
        in_first |= (uint32_t)(job->slots[0].strides[axis] != 0) << axis;
        in_second |= (uint32_t)(job->slots[1].strides[axis] != 0) << axis;
    }
    const uint32_t kept = ST_JOB_AXES & ~job->reduced;
    groups[ROWS] = (st_accel_group){kept & in_first & ~in_second, 0};
    groups[COLUMNS] = (st_accel_group){kept & in_second & ~in_first, 1};
    groups[TERMS] = (st_accel_group){job->reduced, -1};
    groups[BATCHES] = (st_accel_group){kept & ~(in_first ^ in_second), ST_SLOT_OUT};
}

static void swap_factors(st_accel_job *job) {
    const st_accel_job before = *job;
    for (int slot = 0; slot < 2; slot++) {
        job->slots[slot] = before.slots[1 - slot];
        job->variant.slots[slot] = before.variant.slots[1 - slot];
    }
}

static void set_tile(st_accel_job *job, st_accel_tile tile) {
    job->variant.threads = (uint16_t)tile.threads;
    job->variant.sums = (uint8_t)tile.sums;
    job->variant.depth = (uint8_t)tile.depth;
}

/* Takes the tile from the planner, which caches its plans. Halves of the job inherit it. */
static st_status plan_tile(st_accel_job *job, int64_t rows, int64_t columns, int64_t terms, int64_t batch) {
    st_target target = {.position = job->device->position, .caps = job->device->info.caps};
    st_plan plan;
    st_rank_request_init(&target.request, ST_MATMUL, rows, columns, terms);
    target.request.hi = batch;
    target.request.threads = 1;
    const st_status status = st_target_plan(st_accel_planning_context(job->device), &target, &plan, NULL);
    if (status == ST_OK) set_tile(job, (st_accel_tile){plan.choice.wg, plan.choice.kl, plan.choice.ctile});
    return status;
}

static st_status run_as_reduction(st_accel_job *job) {
    job->variant.kernel = ST_ACCEL_KERNEL_REDUCE;
    job->variant.formula = "a * b";
    job->variant.sums = job->variant.depth = 0;
    job->planner = st_plan_reduction;
    return st_plan_reduction(job);
}

/* ---- few rows ---- */

enum { MAX_FEW_ROWS = 8, FEW_ROWS_THREADS = 64, FEW_ROWS_LANES = 16, QUAD = 4 /* elements in a load */, MAX_FEW_ROWS_TERMS = 1 << 16 };

/* Whether a factor consists of floats whose terms can be loaded four at a time. */
static int has_wide_loads(const st_accel_job *job, int slot) {
    const st_accel_slot *factor = &job->slots[slot];
    int is_aligned = factor->offset % QUAD == 0;
    for (int axis = 0; axis < ST_TENSOR_AXES; axis++)
        is_aligned &=
            job->reduced == 1u << axis ? factor->strides[axis] == 1 && job->shape[axis] % QUAD == 0 : factor->strides[axis] % QUAD == 0;
    return is_aligned && job->variant.slots[slot].role == ST_ROLE_INPUT &&
           st_category_of(job->variant.slots[slot].dtype) == ST_CATEGORY_FLOAT;
}

/* A thread's loop must not be longer than there are columns, or a reduction fills the device better. */
static int has_few_rows(const st_accel_job *job, st_accel_group rows, int64_t columns) {
    const int64_t terms = st_job_count(job, job->reduced);
    return st_job_count(job, rows.axes) <= MAX_FEW_ROWS && __builtin_popcount(job->reduced) == 1 &&
           terms >= (int64_t)QUAD * FEW_ROWS_LANES && terms <= st_least(MAX_FEW_ROWS_TERMS, columns * QUAD * FEW_ROWS_LANES) &&
           has_wide_loads(job, 0) && has_wide_loads(job, 1) && !st_job_is_nested(job, rows);
}

static st_status run_few_rows(st_accel_job *job) {
    st_accel_group groups[4];
    find_groups(job, groups);
    const int64_t columns = st_job_count(job, groups[COLUMNS].axes | groups[BATCHES].axes);
    const int64_t sums = st_power_of_two_above(st_job_count(job, groups[ROWS].axes), MAX_FEW_ROWS);
    job->variant.kernel = ST_ACCEL_KERNEL_FEW_ROWS;
    set_tile(job, (st_accel_tile){.threads = FEW_ROWS_THREADS, .sums = (int32_t)sums});
    return st_job_dispatch(job, groups, st_divide_up(columns, FEW_ROWS_THREADS / FEW_ROWS_LANES), 1,
                           (double)columns * (double)st_job_count(job, job->reduced) * ST_ACCESS_WORK / QUAD);
}

/* ---- tiles ---- */

/* Dispatches the terms from `first` to `end`, as `pieces` of `piece` terms side by side. */
static st_status dispatch(st_accel_job *job, const st_accel_group groups[4], int64_t first, int64_t end, int64_t piece) {
    const int64_t rows = st_job_count(job, groups[ROWS].axes), columns = st_job_count(job, groups[COLUMNS].axes);
    const int64_t results = st_job_count(job, ~job->reduced), pieces = st_divide_up(end - first, piece);
    const int64_t matrices = st_job_count(job, groups[BATCHES].axes) * pieces;
    st_accel_job tiled = *job;
    const int64_t side = st_matmul_side(job->variant.threads, job->variant.sums);
    if (side == 128) tiled.variant.depth = 8; /* 16 would exceed 16 KiB of workgroup memory */
    tiled.variant.kind = (uint8_t)st_job_is_nested(job, groups[TERMS]);
    if (job->variant.slots[ST_SLOT_SECOND].role == ST_ROLE_NONE) { /* a bias that is never read saves a variant */
        tiled.variant.slots[ST_SLOT_SECOND] = job->variant.slots[0];
        tiled.slots[ST_SLOT_SECOND] = (st_accel_slot){.buffer = job->slots[0].buffer, .offset = job->slots[0].offset};
    }
    const int64_t args[] = {first,
                            end,
                            piece,
                            pieces,
                            st_job_least_stride(job, 0, job->reduced) < st_job_least_stride(job, 0, groups[ROWS].axes),
                            st_job_least_stride(job, 1, job->reduced) < st_job_least_stride(job, 1, groups[COLUMNS].axes),
                            results};
    for (size_t i = 0; i < sizeof args / sizeof args[0]; i++) tiled.args[i] = (uint32_t)args[i];
    const int64_t workgroups = matrices * st_divide_up(rows, side) * st_divide_up(columns, side);
    return st_job_dispatch(&tiled, groups, workgroups, 1, (double)results * (double)(end - first + ST_ACCESS_WORK));
}

static st_status plan_product(st_accel_job *job) {
    st_accel_group groups[4];
    find_groups(job, groups);
    if (st_job_least_stride(job, ST_SLOT_OUT, groups[ROWS].axes) < st_job_least_stride(job, ST_SLOT_OUT, groups[COLUMNS].axes)) {
        swap_factors(job); /* adjacent threads write adjacent columns */
        find_groups(job, groups);
    }
    const int64_t results = st_job_count(job, ~job->reduced), terms = st_job_count(job, job->reduced);
    const int64_t rows = st_job_count(job, groups[ROWS].axes), columns = st_job_count(job, groups[COLUMNS].axes);
    if (rows <= columns ? has_few_rows(job, groups[ROWS], columns) : has_few_rows(job, groups[COLUMNS], rows)) {
        if (rows > columns) swap_factors(job);
        return run_few_rows(job);
    }
    if (st_matmul_is_thin(rows, columns, terms)) return run_as_reduction(job);
    st_status status = job->variant.threads != 0 ? ST_OK : plan_tile(job, rows, columns, terms, st_job_count(job, groups[BATCHES].axes));
    if (status != ST_OK) return status;
    if ((double)results * (double)st_least(terms, ST_LONGEST_LOOP) > job->device->max_work) return st_job_halve(job, ~job->reduced);

    const int64_t piece = st_matmul_piece(results, terms), pieces = st_divide_up(terms, piece);
    if (pieces > 1 && pieces * results <= ST_MATMUL_MOST_PARTIALS && st_job_has_room(job, pieces)) {
        st_accel_job join;
        status = st_job_divert(job, pieces, &join);
        return status != ST_OK ? status : st_job_join(&join, dispatch(job, groups, 0, terms, piece));
    }
    for (int64_t first = 0; first < terms && status == ST_OK; first += piece) {
        status = dispatch(job, groups, first, st_least(terms, first + piece), piece);
        job->flags = ST_JOB_ADD;
    }
    return status;
}

st_status st_accel_product(st_accelerator *device, const st_accel_product_call *call) {
    const st_accel_tile tile = call->tile;
    if (tile.threads != 0 &&
        ((tile.threads != 64 && tile.threads != 256) || (tile.sums != 4 && tile.sums != 8) || (tile.depth != 8 && tile.depth != 16)))
        return st_fail(ST_E_ARGUMENT, "a tile has 64 or 256 threads, 4 or 8 sums a side, and a depth of 8 or 16");
    st_accel_job job;
    st_job_begin(&job, device, ST_ACCEL_KERNEL_PRODUCT, ST_REDUCE_SUM, ST_F32, plan_product);
    set_tile(&job, tile);
    st_job_read(&job, 0, call->a, 0);
    st_job_read(&job, 1, call->b, 0);
    st_job_read(&job, ST_SLOT_SECOND, call->bias, 0);
    st_job_write(&job, ST_SLOT_OUT, call->out);
    job.reduced = st_job_axes_missing_in(&job, call->out);
    if (call->scale != 0) st_job_set_scale(&job, call->scale);
    job.flags = (call->add ? ST_JOB_ADD : 0u) | (call->bias != NULL ? ST_JOB_BIAS : 0u);
    return st_job_run(&job);
}
