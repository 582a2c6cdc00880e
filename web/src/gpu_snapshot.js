// SPDX-License-Identifier: AGPL-3.0-or-later
// gpu_snapshot.js - copies a caller's GPU buffer, which the caller may then overwrite while a selection waits.
import { submit, words } from './gpu_device.js';

/** Copies words from a buffer that lacks COPY_SRC. Each invocation takes few, because some drivers end long loops early. */
const COPY_WORDS = 16, COPY_INVOCATIONS = 128, COPY_KERNEL = `
@group(0) @binding(0) var<storage, read> source: array<u32>;
@group(0) @binding(1) var<storage, read_write> copy: array<u32>;
@compute @workgroup_size(${COPY_INVOCATIONS})
fn main(@builtin(workgroup_id) group: vec3u, @builtin(local_invocation_index) lane: u32) {
    let first = group.x * ${COPY_WORDS * COPY_INVOCATIONS} + lane;
    let end = min(first + ${COPY_WORDS * COPY_INVOCATIONS}, arrayLength(&source));
    for (var at = first; at < end; at += ${COPY_INVOCATIONS}) { copy[at] = source[at]; }
}`;
/** Bytes per dispatch of that kernel: the largest binding that all devices allow. */
const COPY_BYTES = 128 << 20;
const copyPipelines = new WeakMap();

function encodeCopy(gpu, encoder, source, copy, bytes) {
    if (source.usage & GPUBufferUsage.COPY_SRC) return encoder.copyBufferToBuffer(source, 0, copy, 0, bytes);
    if (!copyPipelines.has(gpu)) {
        const module = gpu.createShaderModule({ code: COPY_KERNEL });
        copyPipelines.set(gpu, gpu.createComputePipeline({ layout: 'auto', compute: { module, entryPoint: 'main' } }));
    }
    const pipeline = copyPipelines.get(gpu), pass = encoder.beginComputePass();
    pass.setPipeline(pipeline);
    for (let offset = 0; offset < bytes; offset += COPY_BYTES) {
        const size = Math.min(bytes - offset, COPY_BYTES);
        const entries = [source, copy].map((buffer, binding) => ({ binding, resource: { buffer, offset, size } }));
        pass.setBindGroup(0, gpu.createBindGroup({ layout: pipeline.getBindGroupLayout(0), entries }));
        pass.dispatchWorkgroups(Math.ceil(size / (4 * COPY_WORDS * COPY_INVOCATIONS)));
    }
    pass.end();
}

/**
 * Submits a copy of a buffer's first bytes at once, so that it precedes the caller's later writes in the queue. A selection cannot be
 * submitted that early: it may have to wait for the module and its kernels, and must run again if the driver misbehaves.
 */
export function snapshot(gpu, source, bytes) {
    let copy;
    const submitted = submit(gpu, (encoder) => {
        copy = gpu.createBuffer({ size: Math.max(words(bytes), 16), usage: GPUBufferUsage.STORAGE | GPUBufferUsage.COPY_DST });
        encodeCopy(gpu, encoder, source, copy, words(bytes));
    });
    return { copy, submitted };
}
