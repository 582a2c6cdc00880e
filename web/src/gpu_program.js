// SPDX-License-Identifier: AGPL-3.0-or-later
// gpu_program.js - the compiled dispatches of a plan. The C library generates them and their WGSL (include/spiraltorch/dispatch.h). A program
// owns what its kernels need besides the arrays, so it can be bound to any buffers, and recorded any number of times.
import { ASIDE, BINDINGS, guarded } from './gpu_device.js';

/** ST_OUT_VALUES and ST_OUT_INDICES of include/spiraltorch/rank.h, for those that are wanted. */
export const outputsOf = ({ values, indices }) => (values ? 1 : 0) | (indices ? 2 : 0);
/** The initial contents of the state buffer. Its first words are the fault flags, and the row and column of the first NaN (none yet). */
export const FRESH_STATE = new Uint32Array([0, 0xffffffff, 0xffffffff, 0]);

/** Throws if a run's state locates a NaN, which it does only with nan: 'error'. */
export function checkNan([, row, column]) {
    if (row === 0xffffffff) return;
    throw Object.assign(new RangeError(`row ${row}, column ${column} is NaN, and the NaN policy is error`), { code: 'ST_E_NAN' });
}

/** Plans a request. ready: from Gpu.ready(). bindings: from bindingsOf. The caller frees the plan with gpu_plan_free. */
export function planOf({ instance, context, handle }, { kind, how, dtype, rows, cols, lo, hi }, bindings) {
    const { exports } = instance, { input, lengths, values, indices } = bindings;
    const plan = instance.address(exports.gpu_plan(context, handle, kind, how, dtype.number, rows, cols, lo, hi, outputsOf(bindings), lengths !== undefined));
    exports.gpu_place(plan, ...[input, lengths, values, indices].map((binding) => binding?.skipped ?? 0));
    return plan;
}

/**
 * Reads a plan's dispatches, and starts compiling their pipelines. The data is copied out of WebAssembly memory, because other calls may
 * overwrite that while this one awaits.
 */
function readDispatches(instance, plan, device) {
    const { exports } = instance, parts = [];
    for (let position = 0; position < exports.gpu_count(plan); position++) {
        const [x, y, inputAt, input, valuesAt, values, indicesAt, indices, numbers, numbersBytes, key, keyBytes] =
            instance.take(Uint32Array, exports.gpu_dispatch(plan, position), 12);
        const text = () => instance.takeText(exports.gpu_text(plan, position), -2);
        const kernel = instance.text(exports.gpu_kernel(plan));
        parts.push({ x, y, kernel, numbers: instance.take(Uint8Array, numbers, numbersBytes),
            slices: { input: [inputAt, input], values: [valuesAt, values], indices: [indicesAt, indices] },
            pipeline: device.pipeline(instance.view(Uint32Array, key, keyBytes / 4).join(), kernel, text) });
    }
    return parts;
}

/** A copy of an FFT's twiddle factors. Other plans have none. */
function readTwiddles(instance, plan) {
    const { gpu_twiddles: write } = instance.exports, bytes = write(plan, 0, 0), [address] = instance.lay([bytes]);
    return instance.within(() => instance.take(Uint8Array, address, instance.result(write(plan, address, bytes))));
}

export class Program {
    #twiddles;
    #stride = 0; // between the numbers of two dispatches
    #numbersBytes = 0;

    /**
     * plan: the module's, which may be freed as soon as this returns its promise. rows: how many it has, or the positions of a view. pool:
     * owns the program's buffers.
     */
    static async open({ device, instance }, plan, rows, pool) {
        const { exports } = instance, parts = [];
        let scratchBytes = 0, first = 0;
        do { // even without rows, so that the library checks the plan
            instance.check(exports.gpu_compose(plan, first));
            parts.push(...readDispatches(instance, plan, device));
            scratchBytes = Math.max(scratchBytes, exports.gpu_scratch(plan));
            first += exports.gpu_rows(plan);
        } while (first < rows);
        const twiddles = readTwiddles(instance, plan);
        const pipelines = await Promise.all(parts.map((part) => part.pipeline)).catch((error) => {
            throw device.lost ? device.lostError() : new Error(`gpu: a kernel was refused: ${error.message}`);
        });
        parts.forEach((part, position) => (part.pipeline = pipelines[position]));
        const made = Object.assign(new Program(), { device, gpu: device.device, parts, kernels: [...new Set(parts.map((part) => part.kernel))] });
        await guarded(made.gpu, () => made.#createBuffers(pool, scratchBytes, twiddles));
        return made;
    }

    #createBuffers(pool, scratchBytes, twiddles) {
        const { gpu, parts } = this, { STORAGE, UNIFORM, COPY_SRC, COPY_DST } = GPUBufferUsage;
        const alignment = gpu.limits.minUniformBufferOffsetAlignment;
        this.#numbersBytes = Math.ceil((parts[0]?.numbers.length ?? 0) / 16) * 16;
        this.#stride = Math.ceil(this.#numbersBytes / alignment) * alignment;
        const numbers = new Uint8Array(this.#stride * parts.length);
        parts.forEach((part, position) => numbers.set(part.numbers, position * this.#stride));
        this.numbers = pool.create(numbers.length, UNIFORM | COPY_DST);
        this.scratch = pool.shared('scratch', scratchBytes, STORAGE | COPY_DST);
        this.state = pool.create(FRESH_STATE.byteLength, STORAGE | COPY_SRC | COPY_DST);
        gpu.queue.writeBuffer(this.numbers, 0, numbers);
        gpu.queue.writeBuffer(this.state, 0, FRESH_STATE);
        if (twiddles.length === 0) return;
        this.#twiddles = pool.create(twiddles.length, STORAGE | COPY_DST);
        gpu.queue.writeBuffer(this.#twiddles, 0, twiddles);
    }

    /**
     * Returns a bind group for each dispatch. arrays: input, lengths, values and indices, each as { buffer, offset }. A dispatch's slices
     * count from that offset. The lengths are bound whole, so they also have a size.
     */
    bind(arrays) {
        const { readAside, writeAside, bindings: layout } = this.device;
        const own = { numbers: { buffer: this.numbers, size: this.#numbersBytes }, lengths: arrays.lengths ?? { buffer: this.#twiddles ?? readAside },
            scratch: { buffer: this.scratch }, state: { buffer: this.state } };
        const resourceOf = (name, [start, size]) => {
            if (size > 0) return { buffer: arrays[name].buffer, offset: (arrays[name].offset ?? 0) + start, size };
            return name === 'input' ? { buffer: readAside } : { buffer: writeAside, offset: (BINDINGS[name] - BINDINGS.values) * ASIDE, size: ASIDE };
        };
        return this.parts.map(({ slices }) => this.gpu.createBindGroup({
            layout, entries: Object.entries(BINDINGS).map(([name, binding]) => ({ binding, resource: own[name] ?? resourceOf(name, slices[name]) })) }));
    }

    /** Appends the dispatches, `runs` times, to a compute pass, or in a pass of their own to a command encoder. groups: from bind. */
    record(encoder, groups, runs = 1) {
        const pass = encoder instanceof GPUComputePassEncoder ? encoder : encoder.beginComputePass();
        for (let run = 0; run < runs; run++) {
            this.parts.forEach((part, position) => {
                pass.setPipeline(part.pipeline);
                pass.setBindGroup(0, groups[position], [position * this.#stride]);
                pass.dispatchWorkgroups(part.x, part.y);
            });
        }
        if (pass !== encoder) pass.end();
    }
}
