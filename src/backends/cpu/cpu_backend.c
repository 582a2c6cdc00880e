/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* cpu_backend.c - the backend interface, filled in for the CPU. */
#include "cpu/cpu_backend.h"

#include <stdio.h>
#include <string.h>

#include "base/fail.h"
#include "base/memory.h"
#include "cpu/cpu_fft_model.h"
#include "cpu/kernels.h"
#include "cpu/model.h"
#include "cpu/run.h"
#include "cpu/argmax/run_argmax.h"
#include "cpu/select.h"
#include "device/caps.h"
#include "rank/workspace.h"

/*
 * Measured tables count for kernels of the same number alone. So it is raised when a change of kernels makes old tables choose
 * worse, as `spiraltorch bench --regret --with table` says, and at no other change: by 0x100, since the lowest byte also takes
 * the instruction set. tests/unit/runtime/test_table_report.c has it too.
 */
static const uint64_t KERNELS = 0x6234171a06642000u;

struct cpu {
    st_host host;
    st_processor processor;
    st_cpu_kernels table;
    st_pickers pickers;
};

static st_status cpu_device(void *self, st_device_info *info) {
    const struct cpu *cpu = self;
    *info = (st_device_info){.struct_size = sizeof *info, .available = 1, .caps = st_caps_of_processor(&cpu->processor, cpu->processor.cpus)};
    snprintf(info->id, sizeof info->id, "cpu");
    snprintf(info->backend, sizeof info->backend, "cpu");
    snprintf(info->name, sizeof info->name, "%s (%s)", cpu->processor.name, st_isa_name(st_processor_best(&cpu->processor)));
    return ST_OK;
}

static int32_t cpu_legal(void *self, int32_t kind, int32_t mk, int32_t mkd) {
    (void)self;
    if (kind == ST_FFT) return st_transform_legal(mk, mkd);
    return kind >= ST_TOPK && kind <= ST_WINDOW && st_cpu_legal(mk, mkd);
}

static char *append(char *end, const char *text) {
    while (*text != '\0') *end++ = *text++;
    *end = '\0';
    return end;
}

/* Every new width gets its name here, and snprintf would take longer than the rest of its planning. The longest name has under 32 bytes. */
static void write_name(st_isa isa, const char *kernel, const char *suffix, char name[64]) {
    char *end = append(append(name, "cpu/"), st_isa_name(isa));
    append(append(append(end, "/"), kernel), suffix);
}

static void cpu_describe(void *self, const st_rank_request *request, const st_choice *choice, const st_device_caps *caps,
                         char name[64]) {
    const struct cpu *cpu = self;
    (void)caps;
    const st_isa isa = cpu->table.isa;
    if (request->kind == ST_FFT) {
        st_transform_describe(request, choice, isa, name);
        return;
    }
    if (ST_HAS_BANDS && st_band_method_of(request, choice, (size_t)request->rows, 0) == ST_BANDS_BY_BLOCKS) {
        write_name(isa, "blocks", "", name);
        return;
    }
    const char *kernel = st_cpu_uses_argmax(request, choice) ? "argmax" : st_cpu_family_name(st_cpu_family_of(choice));
    write_name(isa, kernel, st_cpu_pieces(request, choice) > 1 || st_cpu_searches_by_keys(request, choice) ? "-split" : "", name);
}

static double cpu_estimate(void *self, const st_rank_request *request, const st_choice *choice, const st_device_caps *caps) {
    (void)self;
    return st_cpu_estimate(request, choice, caps);
}

static int32_t cpu_candidates(void *self, const st_rank_request *request, const st_device_caps *caps, st_choice *choices,
                              int32_t capacity) {
    (void)self;
    return st_cpu_candidates(request, caps, choices, capacity);
}

static uint64_t cpu_kernel_hash(void *self) {
    const struct cpu *cpu = self;
    return KERNELS ^ (uint64_t)st_processor_best(&cpu->processor);
}

static void cpu_normalise(void *self, const st_rank_request *request, const st_device_caps *caps, st_choice *choice) {
    (void)self;
    st_cpu_normalise(request, caps, choice);
}

static uint64_t cpu_workspace(void *self, const st_plan *plan, const st_backend_services *services) {
    (void)self;
    (void)services;
    if (plan->request.kind == ST_FFT) return 0; /* st_fft_workspace knows it, for all axes together */
    return st_cpu_run_bytes(&plan->request, &plan->choice);
}

static st_status cpu_run(void *self, const st_plan *plan, const st_rank_buffers *buffers, const st_backend_services *services) {
    const struct cpu *cpu = self;
    return st_cpu_run(&cpu->table, &plan->request, &plan->choice, buffers, services);
}

static st_status cpu_band(void *self, const st_band_request *request, const st_band_buffers *buffers, const st_backend_services *services) {
    const struct cpu *cpu = self;
    return st_cpu_run_band(&cpu->table, request, buffers, services);
}

static void cpu_close(void *self) {
    struct cpu *cpu = self;
    const st_host host = cpu->host;
    st_release(&host, cpu, sizeof *cpu);
}

static void fill_backend(struct cpu *cpu, const st_processor *processor, st_backend *backend) {
    cpu->processor = *processor;
    st_cpu_kernels_fill(processor->isas, &cpu->table);
    cpu->pickers = st_pickers_of(processor->isas);
    /* AVX-512 has splits that take less than buckets do where these wait for their stores. */
    cpu->table.by_buckets = processor->scatters || cpu->table.isa != ST_ISA_AVX512;
    *backend = (st_backend){.struct_size = sizeof *backend,
                            .name = "cpu",
                            .self = cpu,
                            .device = cpu_device,
                            .legal = cpu_legal,
                            .describe = cpu_describe,
                            .estimate = cpu_estimate,
                            .candidates = cpu_candidates,
                            .kernel_hash = cpu_kernel_hash,
                            .normalise = cpu_normalise,
                            .workspace = cpu_workspace,
                            .run = cpu_run,
                            .band = cpu_band};
}

st_status st_cpu_backend_open(const st_host *host, const st_processor *processor, st_backend *backend) {
    struct cpu *cpu = st_allocate_zeroed(host, sizeof *cpu);
    if (cpu == NULL) return st_fail(ST_E_MEMORY, "no memory for the CPU backend");
    cpu->host = *host;
    fill_backend(cpu, processor, backend);
    backend->close = cpu_close;
    return ST_OK;
}

void st_cpu_backend_open_default(const st_processor *processor, st_backend *backend) {
    static struct cpu cpu;
    fill_backend(&cpu, processor, backend);
}

st_scanner st_cpu_scanner(const st_backend *backend) {
    const struct cpu *cpu = backend->self;
    return (st_scanner){cpu->table.collect_carried, cpu->table.find_nan, cpu->table.histogram};
}

st_status st_cpu_rank_bands(const st_backend *backend, const st_band_plan *plan, const st_rank_buffers *buffers,
                            const st_backend_services *services) {
    const struct cpu *cpu = backend->self;
    return st_cpu_run_bands(&cpu->table, plan, buffers, services->pool);
}

st_status st_cpu_order_statistics(const st_backend *backend, const st_order_statistics_request *request, st_wanted_rows rows,
                                  const void *input, const int64_t *ranks, void *values, const st_backend_services *services) {
    const struct cpu *cpu = backend->self;
    return st_cpu_run_statistics(&cpu->table, &cpu->pickers, request, rows, input, ranks, values, services);
}

st_status st_cpu_group_rank(const st_backend *backend, const st_rank_request *request, const st_choice *choice, const st_group_rows *groups,
                            const st_rank_buffers *buffers, const st_backend_services *services) {
    enum { ALIGNMENT = 64 };
    const struct cpu *cpu = backend->self;
    const size_t wanted = st_cpu_in_place_bytes(request, choice), bytes = wanted > SIZE_MAX - ALIGNMENT ? SIZE_MAX : wanted + ALIGNMENT;
    char *scratch = bytes == SIZE_MAX ? NULL : st_allocate_workspace(services->host, request, bytes);
    if (scratch == NULL) return st_fail(ST_E_MEMORY, "no memory for %zu bytes of scratch; use fewer threads", bytes);
    st_rank_buffers with_scratch = *buffers;
    with_scratch.workspace = scratch + (ALIGNMENT - (uintptr_t)scratch % ALIGNMENT) % ALIGNMENT;
    const st_status status = st_cpu_run_in_place(&cpu->table, request, choice, groups, &with_scratch, services->pool);
    st_release(services->host, scratch, bytes);
    return status;
}

st_status st_cpu_group_quantiles(const st_backend *backend, const st_quantile_request *request, const st_group_rows *groups,
                                 const st_quantile_points *points, const void *input, const double *q, void *values,
                                 const st_backend_services *services) {
    const struct cpu *cpu = backend->self;
    return st_cpu_run_group_quantiles(&cpu->table, &cpu->pickers, request, groups, points, input, q, values, services);
}
