// SPDX-License-Identifier: AGPL-3.0-or-later
// gpu.js - selections and FFTs on WebGPU: opens the device, plans each request, and finds a program that this driver runs correctly. The
// first call fetches the module that contains the kernel sources.
import { atMost31Bits, declaredShape, dtypeOf, howOf, indexTypeOf, kinds, optionsFor, product, ranksOf, rowsOf, shapeOf, whole } from './arrays.js';
import { BufferPool, Device, isBuffer, words } from './gpu_device.js';
import { bindingsOf, Prepared, requestOf } from './gpu_prepared.js';
import { checkNan, planOf, Program } from './gpu_program.js';
import { Run } from './gpu_run.js';
import { snapshot } from './gpu_snapshot.js';
import { tuneCall, tuneRequestOf } from './gpu_tune.js';
import { submitView, viewRequestOf } from './gpu_view.js';
import { byteView, closed, compile, Instance } from './module.js';

/** One for each of the two faults that a driver may show, and one that avoids both. */
const MAX_TRIALS = 3;

/** Requests a WebGPU adapter. Resolves to { adapter, reason: '' }, or to { reason } with an explanation if there is none. */
export async function findAdapter() {
    if (!globalThis.navigator?.gpu) return { reason: 'this runtime has no WebGPU' };
    const adapter = await navigator.gpu.requestAdapter({ powerPreference: 'high-performance' }).catch(() => null);
    return adapter ? { adapter, reason: '' } : { reason: 'no GPU is available to this page' };
}

/** Whether an adapter runs on the CPU. Older browsers say so on the adapter, and a forced SwiftShader only by its name. */
export const isSoftware = (info, adapter) => Boolean(info?.isFallbackAdapter || adapter?.isFallbackAdapter || info?.architecture === 'swiftshader');

/** An entry applies only if its `sg` is the device's, and the device that load() opens often differs in that from a program's own. */
function warnIfSubgroupsDiffer(table, { lanes, device }) {
    const entries = JSON.parse(table.trim()).filter(({ backend }) => backend !== 'cpu'), hasSubgroups = lanes > 0; // trim removes a BOM
    if (entries.length === 0 || entries.some(({ sg }) => Boolean(sg) === hasSubgroups)) return;

    const mismatch = hasSubgroups ? 'without subgroups, and this device has them' : 'with subgroups of one size, which this device lacks';
    const request = device.features.has('subgroups') ? '' : ", or request the device with requiredFeatures: ['subgroups']";
    console.warn(`spiraltorch: the table's GPU entries are ignored, because they were measured ${mismatch}. Run gpu.tune on it${request}.`);
}

/** Makes later plans avoid what a state's flags name. */
const avoid = ({ instance, handle }, flags) => instance.exports.gpu_avoid(handle, flags);

/** An engine's `gpu` object: runs selections on WebGPU. Inputs are arrays, or GPUBuffers that belong to its device. */
export class Gpu {
    #adapter;
    #given;
    #device; // the latest GPUDevice, for what cannot wait
    #opening;
    #wasm;
    #table;
    #rules;
    #instance;
    #context;
    #isClosed = false;
    #isTuning = false;
    /** The number of compute dispatches in the last call. */
    dispatches = 0;
    /** For the report page: the names of the kernels that the last call ran. */
    kernels = [];
    /** A hook for benchmarks and tests: onPlan(ready, plan) is called before each plan is compiled, and may change its configuration. */
    onPlan;

    constructor(adapter, { device, wasm, table, rules = '' } = {}) {
        this.#adapter = adapter;
        this.#given = this.#device = device;
        this.#wasm = wasm;
        this.#table = table;
        this.#rules = rules;
    }

    /** A promise of the GPUDevice in use. GPUBuffers that are passed in must have been created on this device. */
    get device() {
        return this.ready().then(({ device }) => device.device);
    }

    get table() {
        return this.#table ?? '[]';
    }

    topk(x, k, options) {
        return this.#select(kinds.topk, x, 0, whole(k, 'k'), options);
    }

    midk(x, k, options) {
        return this.#select(kinds.midk, x, 0, whole(k, 'k'), options);
    }

    bottomk(x, k, options) {
        return this.#select(kinds.bottomk, x, 0, whole(k, 'k'), options);
    }

    window(x, lo, hi, options) {
        return this.#select(kinds.window, x, whole(lo, 'lo'), whole(atMost31Bits(hi), 'hi'), options);
    }

    async prepare(kind, options) {
        const request = requestOf(kind, options), compiled = await this.#compile(request), { ready } = compiled;
        return new Prepared(compiled, (flags) => avoid(ready, flags), request);
    }

    async tune(kind, options) {
        const request = tuneRequestOf(kind, options);
        if (this.#isTuning) throw new Error('tune: a measurement is in progress; await it first');
        this.#isTuning = true;
        try {
            const { ready, pool, bindings } = await this.#compile(request); // so that all plans avoid this driver's faults
            pool.destroy();
            return await tuneCall(ready, request, bindings, (race) => ready.instance.useTable(ready.context, (this.#table = race.table(this.table))));
        } finally {
            this.#isTuning = false;
        }
    }

    async viewIndex(view, outputs) {
        const request = viewRequestOf(view, outputs);
        this.#note(await submitView(await this.ready(), request));
    }

    async #open() {
        const found = this.#adapter ?? (this.#given ? undefined : (await findAdapter()).adapter);
        this.#adapter = undefined; // an adapter gives one device
        if (!found && !this.#given) throw new Error('gpu: the device was lost, and the browser offers no other');
        const device = await Device.open(found, this.#given), instance = await (this.#instance ??= compile(this.#wasm).then(Instance.create));
        const { limits } = device.device;
        if (!this.#context) {
            this.#context = instance.address(instance.exports.gpu_context(...instance.putText(this.#rules)));
            if (this.#table !== undefined) instance.useTable(this.#context, this.#table);
            warnIfSubgroupsDiffer(this.table, device);
        }
        const context = this.#context;
        const handle = instance.exports.gpu_create(limits.maxComputeInvocationsPerWorkgroup, limits.maxComputeWorkgroupStorageSize,
            limits.maxComputeWorkgroupsPerDimension, limits.minStorageBufferOffsetAlignment, device.lanes,
            Math.min(limits.maxStorageBufferBindingSize, limits.maxBufferSize), isSoftware(device.device.adapterInfo, found));
        const ready = { device, instance, context, handle: instance.address(handle, -2) };
        this.#device = device.device;
        return ready;
    }

    /**
     * The device, the module's instance with its context, and the device as that knows it. The handle of a lost device is never released:
     * it is small, and waiting calls, selections and tuners may still have it.
     */
    async ready() {
        if (this.#isClosed) throw closed();
        for (;;) {
            const opening = (this.#opening ??= this.#open());
            try {
                const opened = await opening;
                if (!opened.device.lost || this.#given) return opened;
            } catch (error) {
                if (this.#opening === opening) this.#opening = undefined;
                throw error;
            }
            if (this.#opening === opening) this.#opening = undefined;
        }
    }

    /** Makes later calls reject. Calls that are already in progress still finish. */
    close() {
        this.#isClosed = true;
    }

    /** Like rowsOf(), but also accepts a GPUBuffer. Unless x gives a dtype or a shape, the buffer is read as one row of f32. */
    #rowsOf(x) {
        const data = isBuffer(x) ? x : x?.data;
        if (!isBuffer(data)) return rowsOf(x);
        const { STORAGE, COPY_SRC } = GPUBufferUsage;
        if (!(data.usage & (STORAGE | COPY_SRC))) throw new RangeError('x: its usage must include GPUBufferUsage.STORAGE or COPY_SRC');
        const shape = declaredShape(x, 'x');
        const dtype = dtypeOf((data === x ? undefined : x.dtype) ?? 'f32', 'x.dtype');
        const length = Array.isArray(shape) ? product(shape) : Math.floor(data.size / dtype.size);
        if (length * dtype.size > data.size) throw new RangeError(`x.shape: ${shape.join(' x ')} needs ${length * dtype.size} bytes, and the buffer has ${data.size}`);
        return { data, dtype, Type: dtype.Type, ...shapeOf(shape, length, 'x') };
    }

    /** Takes a copy of the input before it first waits, because the caller may change the original while the GPU works. */
    async #select(kind, x, first, end, given) {
        const input = this.#rowsOf(x), options = optionsFor(kind, given), how = howOf(options), IndexType = indexTypeOf(options.indices);
        const { dtype, rows, cols } = input, [lo, hi] = ranksOf(kind, first, end, cols), count = rows * (hi - lo);
        const places = { values: { offset: 0, bytes: count * dtype.size }, indices: { offset: 0, bytes: count * IndexType.BYTES_PER_ELEMENT } };
        const selectFrom = async (data) => {
            const { pool, answer } = await this.#compile({ kind, how, dtype, rows, cols, lo, hi, places }, data);
            pool.destroy();
            if (!answer) return { values: new input.Type(0), indices: new IndexType(0) };
            checkNan(answer.state);
            return { values: new input.Type(answer.back, 0, count), indices: new IndexType(answer.back, answer.indicesAt, count) };
        };
        if (!isBuffer(input.data)) {
            const bytes = new Uint8Array(words(input.data.byteLength));
            bytes.set(byteView(input.data));
            return selectFrom(bytes);
        }
        if (this.#isClosed) throw closed();
        if (!this.#device) throw new RangeError('x: is a buffer of another device; pass that device to load() as gpu: { device }');
        const { copy, submitted } = snapshot(this.#device, input.data, rows * cols * dtype.size);
        const outcomes = await Promise.allSettled([submitted, selectFrom(copy)]);
        copy.destroy();
        const failure = outcomes.find(({ status }) => status === 'rejected');
        if (failure) throw failure.reason;
        return outcomes[1].value;
    }

    /**
     * Compiles a request and runs it once, on `input` or on zeros. If the run's state flags a fault of the driver, it tries again with a plan
     * that avoids that. The caller destroys the program's pool.
     */
    async #compile(request, input) {
        for (let trial = 0; trial < MAX_TRIALS; trial++) {
            const ready = await this.ready(), pool = new BufferPool(ready.device), trialPool = new BufferPool(ready.device);
            const bindings = bindingsOf(request.places, ready.device.device.limits);
            let isKept = false;
            try {
                const program = await this.#programOf(ready, request, bindings, pool);
                const answer = program.parts.length > 0 && await (await Run.open(program, trialPool, bindings, request.cols, input)).answer();
                isKept = !answer || answer.state[0] === 0;
                if (isKept) return { ready, program, pool, bindings, answer };
                avoid(ready, answer.state[0]);
            } finally {
                trialPool.destroy();
                if (!isKept) pool.destroy();
            }
        }
        throw new Error("gpu: this device's driver does not run the kernels correctly; use the CPU");
    }

    async #programOf(ready, request, bindings, pool) {
        const plan = planOf(ready, request, bindings);
        this.onPlan?.(ready, plan);
        const opening = Program.open(ready, plan, request.rows, pool);
        ready.instance.exports.gpu_plan_free(plan);
        return this.#note(await opening);
    }

    #note(program) {
        this.dispatches = program.parts.length;
        this.kernels = program.kernels;
        return program;
    }
}
