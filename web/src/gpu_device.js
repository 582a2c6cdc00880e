// SPDX-License-Identifier: AGPL-3.0-or-later
// gpu_device.js - a WebGPU device with its compiled kernels, and the buffers that this package creates on it.
import { wrongType } from './arrays.js';

/** ST_BINDING_* of include/spiraltorch/dispatch.h. A selection's LISTS are its lengths, and an FFT's are its twiddle factors. */
export const BINDINGS = { input: 0, numbers: 1, lengths: 2, values: 3, indices: 4, scratch: 5, state: 6 };
const READ_TYPES = { input: 'read-only-storage', numbers: 'uniform', lengths: 'read-only-storage' };
/**
 * The size in bytes of a dummy binding, which replaces a buffer that a dispatch does not use. Each writable binding gets its own range of
 * the dummy buffer, because WebGPU forbids writable bindings to overlap.
 */
export const ASIDE = 256;
/** The capacity of a device's cache of compiled pipelines. When it is full, the oldest is evicted. */
const MOST_PIPELINES = 256;

/** The limits that are requested at the adapter's maximum, for large inputs and faster kernels. The others keep WebGPU's defaults. */
const wanted = ['maxBufferSize', 'maxStorageBufferBindingSize', 'maxComputeInvocationsPerWorkgroup', 'maxComputeWorkgroupSizeX',
    'maxComputeWorkgroupStorageSize'];

export const words = (bytes) => Math.ceil(bytes / 4) * 4;
export const isBuffer = (x) => typeof GPUBuffer === 'function' && x instanceof GPUBuffer;

/** Returns a caller's buffer if kernels can bind its first `bytes`, and throws otherwise. */
export function checkStorage(buffer, bytes, argument) {
    if (!isBuffer(buffer)) throw wrongType(argument, 'a GPUBuffer', buffer);
    if (!(buffer.usage & GPUBufferUsage.STORAGE)) throw new TypeError(`${argument}: its usage must include GPUBufferUsage.STORAGE`);
    if (buffer.size < bytes) throw new RangeError(`${argument}: has ${buffer.size} bytes, and needs ${bytes}`);
    return buffer;
}

/** Runs a function that calls the device, and rejects with what the device refused. */
export async function guarded(gpu, call) {
    gpu.pushErrorScope('validation');
    gpu.pushErrorScope('out-of-memory');
    let result, failures;
    try {
        result = call();
    } finally { // a scope that stayed open would swallow the errors of the device's owner
        failures = Promise.all([gpu.popErrorScope(), gpu.popErrorScope()]).catch(() => []);
    }
    const failure = (await failures).find((error) => error);
    if (failure) throw new RangeError(`gpu: ${failure.message || 'the device has too little memory'}`);
    return result;
}

/** Submits the commands that encode(encoder) records, and rejects with what the device refused. */
export const submit = (gpu, encode) => guarded(gpu, () => {
    const encoder = gpu.createCommandEncoder();
    encode(encoder);
    gpu.queue.submit([encoder.finish()]);
});

/** Rejects with a kernel's error, or with its cause if that is the browser's age. */
async function explain(device, error) {
    const module = device.createShaderModule({
        code: 'var<workgroup> a: atomic<u32>; @compute @workgroup_size(1) fn main() { _ = workgroupUniformLoad(&a) + 1u; }' });
    await device.createComputePipelineAsync({ layout: 'auto', compute: { module, entryPoint: 'main' } }).catch(() => {
        throw new Error('gpu: this browser is too old, and lacks workgroupUniformLoad of atomics; update it (Chrome 137), or use the CPU');
    });
    throw error;
}

/**
 * A GPUDevice, with the layouts, dummy buffers and pipeline cache that its kernels share. If the device is lost, `lost` is set to the
 * reason, and Gpu.ready() opens a new Device unless the application supplied this one.
 */
export class Device {
    #pipelines = new Map();

    static async open(adapter, given) {
        const made = new Device(), limits = {};
        for (const name of wanted) limits[name] = adapter?.limits[name];
        made.device = given ?? await adapter.requestDevice({
            requiredFeatures: adapter.features.has('subgroups') ? ['subgroups'] : [], requiredLimits: limits });
        made.isGiven = given !== undefined;
        made.device.lost.then(({ message }) => {
            made.lost = message || 'no reason given';
        });
        const { device } = made, storage = GPUBufferUsage.STORAGE, types = Object.keys(BINDINGS).map((name) => READ_TYPES[name] ?? 'storage');
        made.bindings = device.createBindGroupLayout({ entries: types.map((type, binding) => ({
            binding, visibility: GPUShaderStage.COMPUTE, buffer: { type, hasDynamicOffset: type === 'uniform' } })) });
        made.layout = device.createPipelineLayout({ bindGroupLayouts: [made.bindings] });
        made.readAside = device.createBuffer({ size: ASIDE, usage: storage });
        made.writeAside = device.createBuffer({ size: 4 * ASIDE, usage: storage });
        return made;
    }

    /** The subgroup size, or 0 if the device has no subgroups or their size can vary. */
    get lanes() {
        const { subgroupMinSize: least, subgroupMaxSize: most } = this.device.adapterInfo ?? {};
        return this.device.features.has('subgroups') && least > 0 && least === most ? least : 0;
    }

    /** Returns a promise of the compute pipeline for `key`, from the cache if possible. On a miss, text() is called for the WGSL source. */
    pipeline(key, label, text) {
        if (!this.#pipelines.has(key)) {
            const own = text(), code = (/subgroup/.test(own) ? 'enable subgroups;\ndiagnostic(off, subgroup_uniformity);\n' : '') + own;
            const made = this.device.createComputePipelineAsync({
                label, layout: this.layout, compute: { module: this.device.createShaderModule({ label, code }), entryPoint: 'main' } })
                .catch((error) => explain(this.device, error));
            made.catch(() => this.#pipelines.delete(key));
            if (this.#pipelines.size === MOST_PIPELINES) this.#pipelines.delete(this.#pipelines.keys().next().value);
            this.#pipelines.set(key, made);
        }
        return this.#pipelines.get(key);
    }

    /** The error of a call that the loss of this device ended. cause: the browser's, which may come before `lost` is set. */
    lostError(cause) {
        const advice = this.isGiven ? ' (call load() again with a new device)' : '';
        return new Error(`gpu: the device was lost: ${this.lost ?? cause.message}${advice}`);
    }

    /** Waits for a mappable buffer, and returns a copy of its bytes. */
    async read(buffer) {
        await buffer.mapAsync(GPUMapMode.READ).catch((error) => {
            throw this.lostError(error);
        });
        const bytes = buffer.getMappedRange().slice(0);
        buffer.unmap();
        return bytes;
    }
}

/** Buffers that are destroyed together. */
export class BufferPool {
    #gpu;
    #all = [];
    #named = new Map();

    constructor({ device }) {
        this.#gpu = device;
    }

    create(bytes, usage) {
        const buffer = this.#gpu.createBuffer({ size: Math.max(words(bytes), 16), usage });
        this.#all.push(buffer);
        return buffer;
    }

    /** Reuses the last buffer of this name if it is large enough. Programs that share a pool must not run at the same time. */
    shared(name, bytes, usage) {
        if (!(this.#named.get(name)?.size >= bytes)) this.#named.set(name, this.create(bytes, usage));
        return this.#named.get(name);
    }

    destroy() {
        for (const buffer of this.#all.splice(0)) buffer.destroy();
        this.#named.clear();
    }
}
