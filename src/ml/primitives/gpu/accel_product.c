/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * accel_product.c - plans products for kernels/primitives/product.wgsl.
 *
 * A product with only a few rows or columns is bound by memory, and runs as a reduction. Many terms are cut into pieces. How that is done
 * depends on the shape alone, so the tile changes no bit.
 */
#include "primitives/cursor.h"
#include "primitives/gpu/accel_job.h"

enum {
    THIN = 4,               /* rows or columns */
    FEW_RESULTS = 1 << 16,  /* too few to fill a GPU: long sums are cut finely, and the pieces run side by side */
    SHORT_PIECE = 512,      /* terms */
    MOST_PARTIALS = 1 << 22 /* elements */
};

/* The most multiply-adds in one dispatch: a fraction of a second on an integrated GPU. */
static const double MOST_WORK = 8e9;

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

static int64_t side_of(st_accel_tile tile) { return (tile.threads == 256 ? 16 : 8) * tile.sums; }

/* The largest tile that is mostly inside the result, and that leaves two workgroups for each compute unit. */
static st_accel_tile choose_tile(const st_accelerator *device, int64_t rows, int64_t columns, int64_t matrices) {
    static const st_accel_tile tiles[] = {{256, 8, 8}, {64, 8, 8}, {64, 4, 16}};
    const int64_t units = device->info.software ? 1 : device->opened.limits.units > 0 ? device->opened.limits.units : 16;
    for (int i = 0; i < 2; i++) {
        const int64_t side = side_of(tiles[i]), count = st_divide_up(rows, side) * st_divide_up(columns, side);
        if (4 * rows * columns >= 3 * count * side * side && count * matrices >= 2 * units) return tiles[i];
    }
    return tiles[2];
}

static st_status run_as_reduction(st_accel_job *job) {
    job->variant.kernel = ST_ACCEL_KERNEL_REDUCE;
    job->variant.formula = "a * b";
    job->variant.sums = job->variant.depth = 0;
    job->planner = st_plan_reduction;
    return st_plan_reduction(job);
}

/* Dispatches the terms from `first` to `end`, as `pieces` of `piece` terms side by side. */
static st_status dispatch(st_accel_job *job, const st_accel_group groups[4], int64_t first, int64_t end, int64_t piece) {
    const int64_t rows = st_job_count(job, groups[ROWS].axes), columns = st_job_count(job, groups[COLUMNS].axes);
    const int64_t results = st_job_count(job, ~job->reduced), pieces = st_divide_up(end - first, piece);
    const int64_t matrices = st_job_count(job, groups[BATCHES].axes) * pieces;
    st_accel_job tiled = *job;
    st_accel_tile tile = {job->variant.threads, job->variant.sums, job->variant.depth};
    if (tile.threads == 0) tile = choose_tile(job->device, rows, columns, matrices);
    const int64_t side = side_of(tile);
    tiled.variant.threads = (uint16_t)tile.threads;
    tiled.variant.sums = (uint8_t)tile.sums;
    tiled.variant.depth = (uint8_t)(side == 128 ? 8 : tile.depth); /* 16 would exceed 16 KiB of workgroup memory */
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
    if (terms <= 1 || st_job_count(job, groups[ROWS].axes) <= THIN || st_job_count(job, groups[COLUMNS].axes) <= THIN)
        return run_as_reduction(job);
    if ((double)results * (double)st_least(terms, ST_LONGEST_LOOP) > MOST_WORK) return st_job_halve(job, ~job->reduced);

    st_status status = ST_OK;
    int64_t piece = results <= FEW_RESULTS && terms > 4 * SHORT_PIECE ? SHORT_PIECE : ST_LONGEST_LOOP;
    while (piece < ST_LONGEST_LOOP && st_divide_up(terms, piece) * results > MOST_PARTIALS) piece *= 2;
    const int64_t pieces = st_divide_up(terms, piece);
    if (pieces > 1 && pieces * results <= MOST_PARTIALS && st_job_has_room(job, pieces)) {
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
    job.variant.threads = (uint16_t)tile.threads;
    job.variant.sums = (uint8_t)tile.sums;
    job.variant.depth = (uint8_t)tile.depth;
    st_job_read(&job, 0, call->a, 0);
    st_job_read(&job, 1, call->b, 0);
    st_job_read(&job, ST_SLOT_SECOND, call->bias, 0);
    st_job_write(&job, ST_SLOT_OUT, call->out);
    job.reduced = st_job_axes_missing_in(&job, call->out);
    if (call->scale != 0) st_job_set_scale(&job, call->scale);
    job.flags = (call->add ? ST_JOB_ADD : 0u) | (call->bias != NULL ? ST_JOB_BIAS : 0u);
    return st_job_run(&job);
}
