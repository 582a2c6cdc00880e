// SPDX-License-Identifier: AGPL-3.0-or-later
// gpu_view.js - the ND indexer on WebGPU: writes the element and the segment of each position of a strided view (include/spiraltorch/view.h).
import { integer, optionsOf, product, wrongType } from './arrays.js';
import { BufferPool, checkStorage, submit } from './gpu_device.js';
import { outputsOf, Program } from './gpu_program.js';

function integers(list, argument, least) {
    if (!Array.isArray(list)) throw wrongType(argument, 'an array with a number for each axis', list);
    return Array.from(list, (value, axis) => integer(value, `${argument}[${axis}]`, least));
}

/** Validates the arguments of viewIndex(). The library checks which elements the view reaches. */
export function viewRequestOf(view, outputs) {
    const given = optionsOf(view, ['shape', 'strides', 'base'], 'view'), shape = integers(given.shape, 'view.shape', 0);
    const strides = integers(given.strides ?? shape.map((_, axis) => product(shape.slice(axis + 1))), 'view.strides');
    if (strides.length !== shape.length) throw new RangeError(`view.strides: has ${strides.length} axes, and view.shape has ${shape.length}`);
    const { elements, segments, segmentLength } = optionsOf(outputs, ['elements', 'segments', 'segmentLength'], 'outputs'), positions = product(shape);
    if (elements === undefined && segments === undefined) throw new TypeError('outputs: expected a GPUBuffer as elements, as segments, or for both');
    if (elements === segments) throw new RangeError('outputs.segments: is also outputs.elements; give two buffers');
    if (segments === undefined && segmentLength !== undefined) throw new TypeError('outputs.segmentLength: has no effect without outputs.segments');
    const arrayOf = (buffer, name) => (buffer === undefined ? undefined : { buffer: checkStorage(buffer, 4 * positions, `outputs.${name}`) });
    return { shape, strides, positions, base: integer(given.base ?? 0, 'view.base'),
        arrays: { indices: arrayOf(elements, 'elements'), values: arrayOf(segments, 'segments') },
        segmentLength: integer(segmentLength ?? Math.max(shape.at(-1) ?? 1, 1), 'outputs.segmentLength', 1) };
}

/** Submits the kernel, and resolves to its program. ready: from Gpu.ready(). */
export async function submitView(ready, { shape, strides, positions, base, arrays, segmentLength }) {
    const { instance, handle, device } = ready, gpu = device.device, sizes = BigInt64Array.from([...shape, ...strides], BigInt);
    const outputs = outputsOf(arrays), pool = new BufferPool(device);
    const plan = instance.exports.gpu_plan_view(handle, shape.length, instance.put(sizes, instance.lay([sizes.byteLength])[0]), base, segmentLength, outputs);
    const opening = Program.open(ready, instance.address(plan, -2), positions, pool);
    instance.exports.gpu_plan_free(plan);
    try {
        const program = await opening;
        await submit(gpu, (encoder) => program.record(encoder, program.bind(arrays)));
        if (device.lost) throw device.lostError();
        return program;
    } finally {
        pool.destroy(); // submitted work keeps its buffers until it is done
    }
}
